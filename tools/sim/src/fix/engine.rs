//! A firm's FIX engine, which behaves as common engines do. It checks the venue's MsgSeqNums.
//!
//! | checker | rule |
//! |---|---|
//! | numbers | no number falls in either direction, and no message of the firm is rejected |
//! | ledger | a number has the same content whichever gateway sends it |
//! | liveness | a ResendRequest is served |
//! | rollback | after a restore, only a Logon that resets the numbers is let in |

use super::copies::Copies;
use super::desk::{Desk, ROLLED_BACK};
use super::wire::{Message, Socket, arriving, frame};
use super::world::Turn;
use super::{DROP_COPY, MS};
use crate::shared::check::{Verdict, Violation};
use gavel_fix::Config;
use gavel_types::Nanos;
use std::collections::{BTreeMap, HashMap};

const HEARTBEAT_NS: u64 = 1_000 * MS;
/// The engine gives up a connection on which it hears nothing for this long.
const SILENCE_NS: u64 = 2_500 * MS;
/// The longest that a gap may stay open on a connection that works.
const GAP_NS: u64 = 4_000 * MS;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Away { until: Nanos },
    LoggingOn,
    LoggedOn,
    LoggingOut,
}

pub(super) struct Engine {
    id: usize,
    config: Config,
    pub(super) desk: Desk,
    pub(super) copies: Copies,
    state: State,
    pub(super) socket: Option<Socket>,
    unread: Vec<u8>,
    next_out: u64,
    next_in: u64,
    /// The application messages since the last reset: when each was first sent, and its fields.
    sent: BTreeMap<u64, (Nanos, String)>,
    /// A fingerprint of each message received since the last sequence reset, by MsgSeqNum.
    ledger: HashMap<u64, u64>,
    early: BTreeMap<u64, Message>,
    /// When the engine asked for the resend of the gap that is still open.
    gap_since: Option<Nanos>,
    heard: Nanos,
    spoke: Nanos,
    /// If true, Logons carry ResetSeqNumFlag. The answer to a Logon clears it.
    pub(super) wants_reset: bool,
    /// If true, the next application message is corrupted when it is sent.
    pub(super) garbles: bool,
    uses_next_expected: bool,
    /// The venue was restored, and no Logon has been answered since.
    pub(super) must_confirm: bool,
    /// The code that confirms the last restore. It stays in all later Logons, as a setting would.
    code: Option<u64>,
}

/// A UTCTimestamp. Runs are shorter than an hour, and begin at `START_UTC_NS`.
fn time_text(time: Nanos) -> String {
    let ms = time.0 / MS;
    format!("20260621-12:{:02}:{:02}.{:03}", ms / 60_000 % 60, ms / 1_000 % 60, ms % 1_000)
}

impl Engine {
    pub(super) fn new(id: usize, config: Config, desk: Desk, uses_next_expected: bool) -> Self {
        Self {
            id,
            config,
            desk,
            copies: Copies::default(),
            state: State::Away { until: Nanos(0) },
            socket: None,
            unread: Vec::new(),
            next_out: 1,
            next_in: 1,
            sent: BTreeMap::new(),
            ledger: HashMap::new(),
            early: BTreeMap::new(),
            gap_since: None,
            heard: Nanos(0),
            spoke: Nanos(0),
            wants_reset: false,
            garbles: false,
            uses_next_expected,
            must_confirm: false,
            code: None,
        }
    }

    /// True if the firm is logged on, and knows of no gap.
    pub(super) fn is_in_step(&self) -> bool {
        self.state == State::LoggedOn && self.gap_since.is_none()
    }

    /// Opens a connection, if it is time for that, and sends the Logon.
    pub(super) fn connect(&mut self, time: Nanos) -> Option<Socket> {
        if !matches!(self.state, State::Away { until } if until <= time) {
            return None;
        }
        (self.socket, self.state, self.heard) = (Some(Socket::default()), State::LoggingOn, time);
        let code = self.code.map(|code| format!("57={code}|")).unwrap_or_default();
        let mut logon = format!("A|{code}98=0|108=1|");
        if self.wants_reset {
            self.reset();
            logon += "141=Y|";
        }
        if self.uses_next_expected {
            logon += &format!("789={}|", self.next_in);
        }
        if self.config.version == gavel_fix::Version::Fixt11 {
            logon += "1137=9|";
        }
        self.send(time, &logon);
        self.socket.clone()
    }

    pub(super) fn reset(&mut self) {
        (self.next_in, self.next_out) = (1, 1);
        self.sent.clear();
        self.ledger.clear();
        self.desk.on_reset();
        self.copies.was_reset = true;
    }

    pub(super) fn hang_up(&mut self, until: Nanos) {
        if let Some(socket) = self.socket.take() {
            let mut wire = socket.borrow_mut();
            wire.is_closed |= !wire.is_dead;
        }
        (self.state, self.gap_since) = (State::Away { until }, None);
        self.unread.clear();
        self.early.clear();
    }

    pub(super) fn log_out(&mut self, time: Nanos) {
        self.socket.iter().for_each(|socket| socket.borrow_mut().has_logout = true);
        self.send(time, "5|");
        self.state = State::LoggingOut;
    }

    /// Sends a ResendRequest for the last `count` messages, although the engine has received them.
    pub(super) fn ask_again(&mut self, time: Nanos, count: u64) {
        self.send(time, &format!("2|7={}|16=0|", self.next_in.saturating_sub(count).max(1)));
    }

    /// Sends a message whose `fields` begin with the value of MsgType. While the firm is not
    /// logged on, an application message is only numbered and stored for a resend.
    fn send(&mut self, time: Nanos, fields: &str) {
        let number = self.next_out;
        self.next_out += 1;
        let is_application = matches!(fields.as_bytes()[0], b'D'..=b'H');
        if is_application {
            self.sent.insert(number, (time, fields.to_owned()));
        }
        if !is_application || self.state == State::LoggedOn {
            let is_damaged = is_application && std::mem::take(&mut self.garbles);
            self.write(time, (number, None), fields, is_damaged);
        }
    }

    fn write(
        &mut self,
        time: Nanos,
        (number, first): (u64, Option<Nanos>),
        fields: &str,
        is_damaged: bool,
    ) {
        let (kind, rest) = fields.split_at(2);
        let again = first.map_or(String::new(), |first| format!("43=Y|122={}|", time_text(first)));
        let Config { version, sender, target, .. } = &self.config;
        let now = time_text(time);
        let text = format!("35={kind}34={number}|49={sender}|52={now}|56={target}|{again}{rest}");
        let mut bytes = frame(*version, &text);
        bytes[30] ^= u8::from(is_damaged);
        self.spoke = time;
        if let Some(mut wire) =
            self.socket.as_ref().map(|it| it.borrow_mut()).filter(|it| !it.is_dead)
        {
            wire.to_gateway.append(&mut bytes);
        }
    }

    /// Sends the application messages from `from` on again, and gap fills for the others.
    fn resend(&mut self, time: Nanos, mut from: u64) {
        while from < self.next_out {
            let next = self.sent.range(from..).next().map(|(number, it)| (*number, it.clone()));
            let (first, fields, next) = match next {
                Some((number, (first, fields))) if number == from => (first, fields, from + 1),
                _ => {
                    let next = next.map_or(self.next_out, |it| it.0);
                    (time, format!("4|123=Y|36={next}|"), next)
                }
            };
            self.write(time, (from, Some(first)), &fields, false);
            from = next;
        }
    }

    pub(super) fn turn(&mut self, turn: &mut Turn<'_>, may_trade: bool) -> Verdict {
        let time = turn.now.utc;
        self.read(turn)?;
        if self.socket.is_some() && time.since(self.heard) > SILENCE_NS {
            turn.see(self.id, "a firm gives up a silent gateway");
            self.hang_up(time);
        }
        if self.gap_since.is_some_and(|since| time.since(since) > GAP_NS + time.since(self.heard)) {
            let what = format!("firm {} waits for message {} in vain", self.id, self.next_in);
            return Err(Violation::new("liveness", what));
        }
        let is_logged_on = self.state == State::LoggedOn;
        let rarity = if is_logged_on { 20 } else { 200 };
        if may_trade && (is_logged_on || !self.wants_reset) && turn.random.one_in(rarity) {
            for _ in 0..turn.random.between(1, 4) {
                let request = self.desk.request(turn.random, &time_text(time));
                self.send(time, &request);
            }
        }
        if is_logged_on && time.since(self.spoke) >= HEARTBEAT_NS {
            self.send(time, "0|");
        }
        Ok(())
    }

    fn read(&mut self, turn: &mut Turn<'_>) -> Verdict {
        let Some(socket) = self.socket.clone() else { return Ok(()) };
        let mut unread = std::mem::take(&mut self.unread);
        let mut wire = socket.borrow_mut();
        let count = arriving(wire.to_firm.len(), turn.random);
        unread.extend(wire.to_firm.drain(..count));
        let has_ended = wire.is_closed && wire.to_firm.is_empty();
        drop(wire);
        let mut rest = &unread[..];
        while self.socket.is_some()
            && let Some(message) = Message::take(&mut rest)
        {
            self.heard = turn.now.utc;
            turn.note_received(self.id, &message);
            self.receive(message, turn)?;
        }
        if self.socket.is_some() {
            self.unread = rest.to_vec();
        }
        if has_ended {
            self.hang_up(Nanos(turn.now.utc.0 + turn.random.below(300 * MS)));
        }
        Ok(())
    }

    fn receive(&mut self, message: Message, turn: &mut Turn<'_>) -> Verdict {
        let (time, number) = (turn.now.utc, message.number(34));
        let wrong = |checker, what| Err(Violation::new(checker, format!("{what}: {message}")));
        if self.must_confirm && message.get(58).starts_with(ROLLED_BACK) {
            turn.see(self.id, "a session is closed after a restore");
            let code = message.get(58).rsplit(' ').next().and_then(|word| word.parse().ok());
            (self.code, self.wants_reset) = (code.or(self.code), true);
            self.hang_up(Nanos(time.0 + turn.random.below(1_000 * MS)));
            return Ok(());
        }
        if std::mem::take(&mut self.must_confirm) && message.get(141) != "Y" {
            return wrong("rollback", "the firm has not confirmed the restore".into());
        }
        if number < self.next_in && message.get(43) != "Y" {
            return wrong("numbers", format!("expected {}", self.next_in));
        }
        // After lost history a gateway may lack an order's ClOrdID and Account, so compare only the
        // ExecID then.
        let content = if self.desk.loses_history { message.number(17) } else { message.content() };
        if message.get(35) != "4" && *self.ledger.entry(number).or_insert(content) != content {
            return wrong("ledger", "this number had another content".into());
        }
        match message.get(35) {
            "A" => self.on_logon(&message, turn),
            "2" => self.resend(time, message.number(7)),
            "3" | "j" => return wrong("numbers", "a valid message is rejected".into()),
            "5" if !matches!(message.get(58), "" | "Maintenance") => {
                return wrong("numbers", "the firm is logged out".into());
            }
            "5" => {
                self.next_in += u64::from(number == self.next_in);
                if self.state != State::LoggingOut {
                    self.send(time, "5|");
                }
                self.hang_up(Nanos(time.0 + turn.random.below(2_000 * MS)));
                return Ok(());
            }
            _ => {}
        }
        if number > self.next_in && self.gap_since.is_none() {
            self.gap_since = Some(time);
            if !(self.uses_next_expected && message.get(35) == "A") {
                self.send(time, &format!("2|7={}|16=0|", self.next_in));
            }
        }
        self.early.insert(number, message);
        self.take_in_turn(turn)
    }

    fn on_logon(&mut self, logon: &Message, turn: &mut Turn<'_>) {
        let time = turn.now.utc;
        (self.state, self.wants_reset) = (State::LoggedOn, false);
        if (1..self.next_out).contains(&logon.number(789)) {
            self.resend(time, logon.number(789));
        }
        for order in self.desk.take_doubtful() {
            turn.see(self.id, "an order is sent with PossResend");
            self.send(time, &order.replacen("D|", "D|97=Y|", 1));
        }
    }

    fn take_in_turn(&mut self, turn: &mut Turn<'_>) -> Verdict {
        while let Some(first) = self.early.first_entry().filter(|it| *it.key() <= self.next_in) {
            let (number, message) = first.remove_entry();
            if number < self.next_in {
                continue;
            }
            self.next_in += 1;
            match message.get(35) {
                "4" => self.next_in = message.number(36),
                "1" => self.send(turn.now.utc, &format!("0|112={}|", message.get(112))),
                "8" | "9" | "B" if self.id == DROP_COPY => {
                    self.copies.on_message(&message, turn)?
                }
                "8" | "9" | "B" => self.desk.on_message(&message, turn)?,
                _ => {}
            }
        }
        self.gap_since = self.gap_since.filter(|_| !self.early.is_empty());
        Ok(())
    }
}
