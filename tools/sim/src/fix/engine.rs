//! A firm's FIX engine, which behaves as common engines do. It checks the venue's MsgSeqNums.
//!
//! | checker | rule |
//! |---|---|
//! | numbers | no number falls in either direction, and no message of the firm is rejected |
//! | receipt | the venue does not ask again for an order that it has accepted |
//! | ledger | a number has the same content whichever gateway sends it |
//! | liveness | a ResendRequest is served |
//! | rollback | after a restore, only a Logon that resets the numbers is let in |
//!
//! An engine is *astray* while its day and the venue's may differ. Numbers may fall then, and only
//! what reaches the desk is judged.

use super::copies::Copies;
use super::desk::{Desk, ROLLED_BACK, STALE};
use super::message::{Message, frame};
use super::prices::Screen;
use super::wire::{Socket, arriving};
use super::world::Turn;
use super::{DROP_COPY, MS};
use crate::shared::check::{Verdict, Violation};
use gavel_fix::Config;
use gavel_types::{Nanos, Random};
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

/// The end of a day on which the engine and the venue do not agree.
#[derive(Clone, Copy)]
struct Astray {
    /// When the engine resets its numbers, unless it has done so or never will.
    own_end: Option<Nanos>,
    /// The engine resets only the numbers of the messages that it sends.
    is_halfway: bool,
    /// When both days have ended, and when the firm's operator resorts to ResetSeqNumFlag.
    until: Nanos,
    cured_at: Nanos,
}

pub(super) struct Engine {
    /// How far the engine's clock is ahead of the venue's.
    ahead_ms: i64,
    astray: Option<Astray>,
    /// The engine has been astray, so it may have asked for the messages of its last day again.
    was_astray: bool,
    id: usize,
    config: Config,
    pub(super) desk: Desk,
    pub(super) copies: Copies,
    pub(super) screen: Option<Screen>,
    state: State,
    pub(super) socket: Option<Socket>,
    unread: Vec<u8>,
    next_out: u64,
    next_in: u64,
    /// The application messages since the last reset: when each was first sent, and its fields.
    sent: BTreeMap<u64, (Nanos, String)>,
    /// The MsgSeqNum of the last order since that reset that the venue has accepted.
    accepted: u64,
    /// A fingerprint of each message received since the last sequence reset, by MsgSeqNum.
    ledger: HashMap<u64, u64>,
    early: BTreeMap<u64, Message>,
    /// The gap that the engine has asked for: since when, and the number after it.
    gap: Option<(Nanos, u64)>,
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

impl Engine {
    pub(super) fn new(
        id: usize,
        config: Config,
        desk: Desk,
        uses_next_expected: bool,
        ahead_ms: i64,
    ) -> Self {
        Self {
            ahead_ms,
            astray: None,
            was_astray: false,
            id,
            config,
            desk,
            copies: Copies::default(),
            screen: None,
            state: State::Away { until: Nanos(0) },
            socket: None,
            unread: Vec::new(),
            next_out: 1,
            next_in: 1,
            sent: BTreeMap::new(),
            accepted: 0,
            ledger: HashMap::new(),
            early: BTreeMap::new(),
            gap: None,
            heard: Nanos(0),
            spoke: Nanos(0),
            wants_reset: false,
            garbles: false,
            uses_next_expected,
            must_confirm: false,
            code: None,
        }
    }

    /// A UTCTimestamp by the engine's clock. A run stays within the day of `START_UTC_NS`.
    fn time_text(&self, time: Nanos) -> String {
        let ms = (time.0 / MS).wrapping_add_signed(self.ahead_ms);
        let hour = ms / 3_600_000 % 24;
        let minute = ms / 60_000 % 60;
        let second = ms / 1_000 % 60;
        format!("20260621-{hour}:{minute:02}:{second:02}.{:03}", ms % 1_000)
    }

    /// Chooses how the engine's day ends, and returns when the venue's does.
    pub(super) fn plan_day_end(&mut self, time: Nanos, random: &mut Random) -> Nanos {
        let after = |ms| Nanos(time.0 + ms * MS);
        let own_ms = random.pick(&[0, 2_900, 3_000, 3_100, 6_000]);
        self.astray = Some(Astray {
            own_end: (!random.one_in(4)).then_some(after(own_ms)),
            is_halfway: random.one_in(5),
            until: after(own_ms.max(3_000) + 500),
            cured_at: after(random.between(7_000, 14_000)),
        });
        self.was_astray = true;
        self.copies.may_repeat = true;
        after(3_000)
    }

    fn end_day(&mut self, turn: &mut Turn<'_>) {
        let (time, Some(astray)) = (turn.now.utc, &mut self.astray) else { return };
        self.wants_reset |= astray.cured_at < time && self.socket.is_none();
        if astray.own_end.take_if(|it| *it <= time).is_some() {
            let next_in = if astray.is_halfway { self.next_in } else { 1 };
            self.log_out(time, true);
            self.reset();
            self.next_in = next_in;
        }
    }

    /// True if the firm is logged on, and knows of no gap.
    pub(super) fn is_in_step(&self) -> bool {
        self.state == State::LoggedOn && self.early.is_empty() && self.astray.is_none()
    }

    /// Opens a connection, if it is time for that, and sends the Logon.
    pub(super) fn connect(&mut self, time: Nanos) -> Option<Socket> {
        if !matches!(self.state, State::Away { until } if until <= time) {
            return None;
        }
        self.socket = Some(Socket::default());
        self.state = State::LoggingOn;
        self.heard = time;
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
        self.next_in = 1;
        self.next_out = 1;
        self.accepted = 0;
        self.sent.clear();
        self.ledger.clear();
        self.desk.on_reset();
        self.copies.may_repeat = true;
    }

    pub(super) fn hang_up(&mut self, until: Nanos) {
        if let Some(socket) = self.socket.take() {
            let mut wire = socket.borrow_mut();
            wire.is_closed |= !wire.is_dead;
        }
        self.state = State::Away { until };
        self.gap = None;
        self.unread.clear();
        self.early.clear();
    }

    /// Sends a Logout. With `hangs_up`, the engine reads nothing after that.
    pub(super) fn log_out(&mut self, time: Nanos, hangs_up: bool) {
        self.send(time, "5|");
        self.state = State::LoggingOut;
        if hangs_up {
            self.hang_up(Nanos(time.0 + 100 * MS));
        }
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
        let again =
            first.map_or(String::new(), |first| format!("43=Y|122={}|", self.time_text(first)));
        let Config { version, sender, target, .. } = &self.config;
        let now = self.time_text(time);
        let text = format!("35={kind}34={number}|49={sender}|52={now}|56={target}|{again}{rest}");
        let mut bytes = frame(version.begin_string(), &text);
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
        self.end_day(turn);
        self.read(turn)?;
        if self.socket.is_some() && time.since(self.heard) > SILENCE_NS {
            turn.see(self.id, "a firm gives up a silent gateway");
            self.hang_up(time);
        }
        if self.gap.is_some_and(|(since, _)| time.since(since) > GAP_NS + time.since(self.heard)) {
            let what = format!("firm {} waits for message {} in vain", self.id, self.next_in);
            return Err(Violation::new("liveness", what));
        }
        let is_logged_on = self.state == State::LoggedOn;
        let rarity = if is_logged_on { 20 } else { 200 };
        let may_queue = !self.wants_reset && self.astray.is_none();
        if may_trade && (is_logged_on || may_queue) && turn.random.one_in(rarity) {
            for _ in 0..turn.random.between(1, 4) {
                let request = self.desk.request(turn.random, &self.time_text(time));
                self.send(time, &request);
            }
        }
        if is_logged_on && self.astray.is_some_and(|it| it.until < time) && turn.random.one_in(50) {
            self.send(time, "1|112=AGREED|");
        }
        self.subscribe(time);
        if is_logged_on && time.since(self.spoke) >= HEARTBEAT_NS {
            self.send(time, "0|");
        }
        Ok(())
    }

    fn subscribe(&mut self, time: Nanos) {
        let screen = self.screen.as_mut().filter(|_| self.state == State::LoggedOn);
        if let Some(request) = screen.and_then(|it| it.request(time)) {
            self.send(time, &request);
        }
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
            // An engine ignores a garbled message, and finds the gap at the next one.
            if message.get(35) != "X" || !turn.random.one_in(500) {
                self.receive(message, turn)?;
            }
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
        let time = turn.now.utc;
        let number = message.number(34);
        let wrong = |checker, what| Err(Violation::new(checker, format!("{what}: {message}")));
        if self.must_confirm && message.get(58).starts_with(ROLLED_BACK) {
            turn.see(self.id, "a session is closed after a restore");
            let code = message.get(58).rsplit(' ').next().and_then(|word| word.parse().ok());
            self.code = code.or(self.code);
            self.wants_reset = true;
            self.hang_up(Nanos(time.0 + turn.random.below(1_000 * MS)));
            return Ok(());
        }
        if std::mem::take(&mut self.must_confirm) && message.get(141) != "Y" {
            return wrong("rollback", "the firm has not confirmed the restore".into());
        }
        if self.was_astray && message.get(58).starts_with("End of the session") {
            // A gateway that was paused over the reset may answer a TestRequest before it says so.
            let until = time;
            let cured_at = Nanos(time.0 + 4_000 * MS);
            self.astray.get_or_insert(Astray { own_end: None, is_halfway: false, until, cured_at });
        }
        if self.astray.is_some() {
            self.ledger.clear();
        }
        let is_low = number < self.next_in && message.get(43) != "Y";
        if is_low && self.astray.is_some() && message.get(35) != "5" {
            turn.see(self.id, "an engine finds the venue's number too low");
            self.send(time, "5|58=MsgSeqNum too low|");
            self.hang_up(Nanos(time.0 + 100 * MS));
            return Ok(());
        }
        if is_low && self.astray.is_none() {
            return wrong("numbers", format!("expected {}", self.next_in));
        }
        // After lost history a gateway may lack an order's ClOrdID and Account, so compare only the
        // ExecID then.
        let content = if self.desk.loses_history { message.number(17) } else { message.content() };
        if message.get(35) != "4" && *self.ledger.entry(number).or_insert(content) != content {
            return wrong("ledger", "this number had another content".into());
        }
        self.check_receipt(&message)?;
        match message.get(35) {
            "A" => self.on_logon(&message, turn),
            "2" => self.resend(time, message.number(7)),
            "j" if self.was_astray && message.get(58).starts_with(STALE) => {}
            "3" | "j" => return wrong("numbers", "a valid message is rejected".into()),
            "5" if self.astray.is_none() && !matches!(message.get(58), "" | "Maintenance") => {
                return wrong("numbers", "the firm is logged out".into());
            }
            "5" => {
                // Like QuickFIX, the engine counts a Logout whatever its number.
                self.next_in += 1;
                if self.state != State::LoggingOut {
                    self.send(time, "5|");
                }
                self.hang_up(Nanos(time.0 + turn.random.below(2_000 * MS)));
                return Ok(());
            }
            _ => {}
        }
        if number > self.next_in && self.gap.is_none() {
            self.gap = Some((time, number));
            if !(self.uses_next_expected && message.get(35) == "A") {
                self.send(time, &format!("2|7={}|16=0|", self.next_in));
            }
        }
        self.early.insert(number, message);
        self.take_in_turn(turn)
    }

    fn check_receipt(&mut self, message: &Message) -> Verdict {
        match message.get(35) {
            _ if self.was_astray || self.desk.loses_history => {}
            "8" if message.get(150) == "0" && message.get(97) != "Y" => {
                let name = format!("D|11={}|", message.get(11));
                let mut later = self.sent.range(self.accepted..);
                let order = later.find(|(_, (_, fields))| fields.starts_with(&name));
                self.accepted = order.map_or(self.accepted, |(number, _)| *number);
            }
            "A" | "2"
                if (1..=self.accepted).contains(&(message.number(7) + message.number(789))) =>
            {
                let what = format!("message {} was accepted: {message}", self.accepted);
                return Err(Violation::new("receipt", what));
            }
            _ => {}
        }
        Ok(())
    }

    fn on_logon(&mut self, logon: &Message, turn: &mut Turn<'_>) {
        self.desk.on_logon();
        let time = turn.now.utc;
        self.state = State::LoggedOn;
        self.wants_reset = false;
        if (1..self.next_out).contains(&logon.number(789)) {
            self.resend(time, logon.number(789));
        }
        self.screen.iter_mut().for_each(Screen::on_logon);
        self.copies.on_logon();
        self.subscribe(time);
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
            let is_flagged = message.get(97) == "Y" || self.was_astray && message.get(43) == "Y";
            match message.get(35) {
                "0" if message.get(112) == "AGREED" => {
                    _ = self.astray.take_if(|it| it.until < turn.now.utc)
                }
                "W" | "X" => {
                    turn.sights().see("a firm gets market data");
                    self.screen.iter_mut().try_for_each(|it| it.on_message(&message))?;
                }
                "4" => {
                    self.next_in = message.number(36);
                    self.screen
                        .iter_mut()
                        .filter(|_| message.get(43) == "Y")
                        .for_each(Screen::on_skip);
                }
                "1" => self.send(turn.now.utc, &format!("0|112={}|", message.get(112))),
                "8" | "9" | "B" if self.id == DROP_COPY => {
                    self.copies.on_message(&message, is_flagged, turn)?
                }
                "8" | "9" | "B" | "j" => self.desk.on_message(&message, is_flagged, turn)?,
                _ => {}
            }
        }
        // Like QuickFIX, the engine asks anew for a second gap once the first is closed.
        self.gap.take_if(|(_, end)| *end <= self.next_in);
        Ok(())
    }
}
