//! Answers a Logon: applies due resets of the sequence numbers, and handles gaps on either side.

use super::Close;
use super::connection::{Connected, Gap};
use super::delivery_tracking::Receipts;
use super::rollback_lockout::refusal;
use crate::Logon;
use crate::codec::{Put, Version, msg_type, tag};
use crate::logon::{CLOCK_ERROR_MAX_NS, NUMBER_MAX};
use crate::session_state::log_records::{Entry, Greeting, Outgoing, POSS_RESEND, Restart, Stage};
use crate::session_state::{Class, Stored};
use gavel_types::{
    Account, ClOrdId, MassAction, MassActionScope, MassActionType, SymbolId, planted,
};
use gavel_wire::client::Application;

impl Connected<'_> {
    /// Answers a Logon with a Logon or a Logout. The session must have caught up with the log.
    pub(super) fn greet(&mut self, logon: &Logon) {
        let mut numbers = self.numbers_for(logon);
        let mut closure = self.closure_at(logon, numbers.1.is_none());
        if closure.is_closed() {
            numbers = (logon.number, self.confirmation(logon, closure));
            if numbers.1.is_none() {
                return self.keep_closed(logon, &refusal(logon, closure));
            }
            self.tell_what_stands(closure);
        } else if closure.stage == Stage::Confirmed {
            numbers.1 = Some(self.renumbering(numbers.1));
        } else if numbers.1.is_some_and(|it| it.next_out.is_some()) && self.may_lack_news() {
            // The reset repeats the News message, but discards the status reports that followed it.
            closure.stage = Stage::Confirmed;
            self.note(Entry::Closure(closure));
        }
        self.answer_logon(logon, numbers);
        if !logon.resets
            && self.has_reset_early(logon)
            && numbers.1.is_some_and(|it| it.next_out == Some(1))
        {
            self.note(Entry::MadeEarly(self.next_reset_time));
        }
        if closure.stage != Stage::Open && self.peer.leaving.is_none() {
            self.tell_orders(logon, closure);
        }
    }

    /// The reset that is due, or else one that keeps the numbers. Either puts the owed reports
    /// behind the answer to the Logon, so that a firm which accepts that answer cannot skip them.
    fn renumbering(&self, due: Option<Restart>) -> Restart {
        let fold = &self.history.fold;
        let due = due.unwrap_or(Restart { at: fold.began, next_out: None, is_after_loss: false });
        Restart { next_out: Some(due.next_out.unwrap_or(fold.store.next())), ..due }
    }

    /// Refuses a Logon after a rollback that nobody has confirmed.
    fn keep_closed(&mut self, logon: &Logon, text: &str) {
        let mut body = Vec::new();
        body.words(tag::TEXT, text);
        self.note(Entry::Greeting(Greeting {
            restart: None,
            message: Outgoing { kind: msg_type::LOGOUT, route: b"", body: &body },
            logon_time: logon.sent.min(self.now.utc),
            tells_of_loss: false,
        }));
        self.on_refused(Close::RolledBack);
    }

    /// Answers the Logon of an open session. `due` and `restart` are as from [`Self::numbers_for`].
    fn answer_logon(&mut self, logon: &Logon, (due, restart): (u64, Option<Restart>)) {
        let next_in = if due == 0 { logon.number } else { due };
        let is_unproven = due == 0 || logon.resets && !self.history.fold.has_numbers();
        let next_out = restart.and_then(|it| it.next_out).unwrap_or(self.history.fold.store.next());
        let objection = match logon.expects {
            _ if logon.objection.is_some() => logon.objection.map(str::to_owned),
            _ if logon.number < next_in => Some(too_low(next_in, logon.number)),
            Some(expected) if expected > next_out => Some(format!(
                "NextExpectedMsgSeqNum too high, sending {next_out} but received {expected}"
            )),
            _ => None,
        };
        let mut body = Vec::new();
        if let Some(text) = objection {
            // An engine counts the Logout as the message that it expects, whatever its number.
            self.set_doubt(true);
            self.peer.next_in = next_in;
            self.peer.unproven = is_unproven.then_some(next_in);
            let message =
                Outgoing { kind: msg_type::LOGOUT, route: b"", body: body.words(tag::TEXT, &text) };
            self.note_greeting(logon, restart, message);
            let is_too_low = logon.objection.is_none() && logon.number < next_in;
            return self.on_refused(if is_too_low { Close::TooLow } else { Close::LogonRefused });
        }
        let renumbers = self.peer.is_in_doubt && !planted!(*self.config, DoubtIgnored)
            || self.history.fold.store.may_bust_skipped_fill();
        let restart = if renumbers { Some(self.renumbering(restart)) } else { restart };
        let is_reset = restart.is_some_and(|it| it.next_out.is_some());
        let is_agreed = logon.resets || !is_reset && logon.number == next_in;
        if restart.is_some() && !is_agreed {
            self.set_doubt(true);
        }
        let peer = &mut *self.peer;
        peer.receipts = if is_reset { Receipts::urgent() } else { Receipts::default() };
        peer.next_in = next_in + u64::from(logon.number == next_in);
        peer.unproven = is_unproven.then_some(peer.next_in);
        peer.began = restart.map_or(peer.began, |it| it.at);
        peer.reset_time = self.reset_time;
        peer.was_reset_by_logon = logon.resets || self.config.resets_on_logon;
        peer.gap = Gap::default();
        peer.prices.on_missed(0);
        peer.outflow.await_greeting(logon.expects.filter(|number| *number > 0));
        body.number(tag::ENCRYPT_METHOD, 0).number(tag::HEART_BT_INT, logon.heartbeat_s);
        if logon.resets {
            body.flag(tag::RESET_SEQ_NUM_FLAG, true);
        }
        if logon.expects.is_some() && logon.version != Version::Fix42 {
            body.number(tag::NEXT_EXPECTED_MSG_SEQ_NUM, peer.next_in);
        }
        if logon.version == Version::Fixt11 {
            body.code(tag::DEFAULT_APPL_VER_ID, b'9');
        }
        self.note_greeting(
            logon,
            restart,
            Outgoing { kind: msg_type::LOGON, route: b"", body: &body },
        );
        if logon.number > next_in {
            // A firm that uses NextExpectedMsgSeqNum resends without being asked.
            let is_told = logon.expects.is_some() && logon.version != Version::Fix42;
            self.hold(logon.number, b"", !is_told);
        }
    }

    /// Ends the connection of a refused Logon. Answering it has stopped the node's timer for cancel
    /// on disconnect, and repeated tries could keep the orders alive for ever. So the orders that
    /// the timer would cancel are cancelled here.
    fn on_refused(&mut self, close: Close) {
        let fold = &self.history.fold;
        let config = self.config;
        let cancels =
            if fold.has_left { config.cancels_after_logout } else { config.cancels_after_loss };
        if cancels {
            self.link.push_application(Application::MassAction(MassAction {
                cl_ord_id: ClOrdId(1),
                symbol: SymbolId(0),
                account: Account(0),
                action: MassActionType::CancelOrders,
                scope: MassActionScope::AllOrders,
                side: 0,
                reserved: [0; 5],
            }));
        }
        self.begin_leaving(match close {
            _ if !fold.has_left => close,
            Close::RolledBack => Close::RolledBackAfterLogout,
            _ => Close::RefusedAfterLogout,
        });
        self.peer.leaving.iter_mut().for_each(|leaving| leaving.awaits_reply = false);
    }

    fn note_greeting(&mut self, logon: &Logon, restart: Option<Restart>, message: Outgoing<'_>) {
        let fold = &self.history.fold;
        let tells_of_loss = !fold.has_numbers() || fold.store.lacks_undelivered();
        self.counts.history_lost += u64::from(tells_of_loss);
        // A firm whose clock was ahead must not be locked out when it corrects it.
        let logon_time = logon.sent.min(self.now.utc);
        self.note(Entry::Greeting(Greeting { restart, message, logon_time, tells_of_loss }));
    }

    /// The MsgSeqNum that the Logon should have, or 0 if any is accepted, and the reset of the
    /// numbers that is due with it.
    fn numbers_for(&self, logon: &Logon) -> (u64, Option<Restart>) {
        let fold = &self.history.fold;
        let numbers = self.numbers.filter(|it| it.at > fold.began.max(self.reset_time));
        let at = self.now.utc.max(self.reset_time).max(fold.began);
        let at = numbers.map_or(at, |numbers| numbers.at.max(at));
        let is_after_loss = !fold.has_numbers();
        let restart = |next_out| Some(Restart { at, next_out, is_after_loss });
        let valid = |number: Option<u64>| number.map(|number| number.clamp(1, NUMBER_MAX));
        let safe_next_out = self.history.safe_next_out().max(valid(logon.expects).unwrap_or(0));
        match numbers {
            _ if logon.resets && logon.objection.is_none() => (1, restart(Some(1))),
            _ if self.config.resets_on_logon => (1, restart(Some(1))),
            _ if !fold.is_exact => {
                // History is lost. Accept the Logon's MsgSeqNum: a resend could double an order.
                let may_ask = !self.evidence.is_forgotten(fold, self.now.utc);
                let known = if may_ask && fold.next_in <= logon.number { fold.next_in } else { 0 };
                (known, restart(Some(safe_next_out)))
            }
            Some(numbers) => {
                // A number that the operator has not set is 1 if a scheduled reset is due, and else
                // stays.
                let first = (self.reset_time > fold.began && fold.began.0 > 0).then_some(1);
                let next_in = valid(numbers.next_in).or(first).unwrap_or(fold.next_in);
                // After lost history, the old outbound numbers cannot go on, so they jump to a safe
                // one.
                let jumped = is_after_loss.then_some(safe_next_out);
                (next_in, restart(valid(numbers.next_out).or(first).or(jumped)))
            }
            None if fold.began.0 == 0 => (fold.next_in, restart(None)),
            None if self.reset_time > fold.began => (1, restart(Some(1))),
            None if self.has_reset_late(logon) || self.has_reset_early(logon) => {
                (1, restart(Some(1)))
            }
            None if fold.next_in == 0 => (0, restart(Some(safe_next_out))),
            None => (fold.next_in, None),
        }
    }

    /// True if the engine has made the next scheduled reset, because its clock is ahead. If it were
    /// refused, its tries would raise its number until it got in, without its queued orders.
    fn has_reset_early(&self, logon: &Logon) -> bool {
        let fold = &self.history.fold;
        (1..=CLOCK_ERROR_MAX_NS).contains(&self.next_reset_time.since(self.now.utc))
            && logon.number < fold.next_in
            && self.reset_time <= fold.began
            && !self.config.resets_on_logon
    }

    /// True if an engine that had missed the reset has now made its own. Its Logon has a higher
    /// number than 1 if it has queued orders meanwhile.
    fn has_reset_late(&self, logon: &Logon) -> bool {
        let fold = &self.history.fold;
        let is_soon = self.now.utc.since(self.reset_time) <= CLOCK_ERROR_MAX_NS;
        fold.awaits_reset && (logon.number == 1 || is_soon && logon.number < fold.next_in)
    }

    /// Begins sending at `number`, the MsgSeqNum of the answer to the Logon. `stranded` are reports
    /// from before lost history, which are sent again with PossResend.
    pub(super) fn on_greeted(&mut self, number: u64, stranded: &[Stored]) {
        self.peer.outflow.begin(number);
        for stored in stranded.iter().filter(|stored| stored.class == Class::Report) {
            self.repeat(stored);
        }
    }

    /// Sends a report again under a new number, with PossResend.
    pub(super) fn repeat(&mut self, stored: &Stored) {
        let message = self.history.fold.busts.message(stored).unwrap_or(stored.message());
        let route = [POSS_RESEND, message.route].concat();
        self.note(Entry::Send(Outgoing { route: &route, ..message }));
    }
}

pub(super) fn too_low(expected: u64, received: u64) -> String {
    format!("MsgSeqNum too low, expecting {expected} but received {received}")
}
