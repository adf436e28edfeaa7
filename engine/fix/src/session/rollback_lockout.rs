//! Keeps a session closed after a rollback of the venue, until its firm or an operator confirms.
//!
//! ```text
//! Open --rollback--> Closed --its code-----> Agreed --Logon with 141=Y--> Confirmed --> Open
//!                       '-------- a Logon after an operator's numbers --------^
//! ```
//!
//! Invariants: a closed session takes no message of the firm, and none from before the confirming
//! Logon is ever asked for. The record that opens the session also gives the firm its News message.
//! Each Logon repeats that message until the firm is known to have accepted the venue's numbers.

use super::connection::Connected;
use super::rollback_detection::SETTLED_NS;
use super::{Connection, Session};
use crate::codec::{Message, msg_type, tag, time_text};
use crate::logon::NUMBER_MAX;
use crate::session_config::VOID_PERIODS_MAX;
use crate::session_state::log_records::{Asked, Closure, Entry, Restart, Stage};
use crate::session_state::{Class, Fold};
use crate::{Logon, Rollback, Void};
use gavel_types::{Nanos, planted};
use xxhash_rust::xxh3::xxh3_64;

/// How the Logout of a closed session begins.
pub(crate) const CLOSED_TEXT: &str = "The venue was rolled back, and may have lost orders and \
    fills. The session is closed until you or the venue's operator confirm that";

/// How the News message begins. Logs keep this text, and the session looks for it.
const NEWS_TEXT: &str = "The venue was rolled back.";

/// The lowest code that confirms a closure. No code is a valid HeartBtInt, so no engine that was
/// logged on sends one by itself.
const CODE_MIN: u64 = 100_000;

/// How far the venue's MsgSeqNum jumps if nobody has said which one the firm expects.
const JUMP: u64 = 100_000_000;

impl Session {
    /// Passes on the venue's newest rollback, as the nodes name it. Returns true if
    /// the firm was let in before that was known: the caller then [expels](Self::expel) it.
    pub fn set_rollback(&mut self, rollback: Rollback) -> bool {
        let is_new = rollback.at > std::mem::replace(&mut self.evidence.named, rollback).at;
        let Connection::Open(peer) = &mut self.connection else { return false };
        if !is_new || peer.leaving.is_some() {
            return false;
        }
        let closure = self.evidence.closure(&self.history.fold, rollback.at);
        if closure.is_closed() {
            self.evidence.lost = self.evidence.lost.max(rollback.at);
        } else if closure.at >= rollback.at {
            // The firm had confirmed before the nodes noted the rollback and listed it as closed.
            self.link.push_record(&peer.record(Entry::Closure(closure)));
        }
        closure.is_closed()
    }
}

impl Connected<'_> {
    /// Finds and logs the session's closure at a Logon. `goes_on` says that no reset is due.
    pub(super) fn closure_at(&mut self, logon: &Logon, goes_on: bool) -> Closure {
        let fold = &self.history.fold;
        if planted!(*self.config, RollbackIgnored) {
            return Closure::default();
        }
        let mut closure = self.evidence.closure(fold, self.now.utc);
        if closure.is_closed() && self.is_newcomer(logon) {
            closure.stage = Stage::Open;
        } else if !closure.is_closed() && self.evidence.is_forgotten(fold, self.now.utc) {
            // The firm may not have confirmed, so no gateway may ask it for an old message.
            closure.at = self.evidence.named.at;
            self.peer.next_in = 0;
        }
        let expects_more = goes_on && logon.expects > Some(fold.store.next());
        if !closure.is_closed() && expects_more && self.continues_numbers(logon.number) {
            closure = self.new_closure();
        }
        if closure.is_closed()
            && [logon.target_sub_id, Some(logon.heartbeat_s)].contains(&Some(code(closure)))
        {
            closure.stage = Stage::Agreed;
        }
        if closure != fold.closure {
            self.note(Entry::Closure(closure));
        }
        closure
    }

    /// True if this is the session's first Logon in the log, and the lost history had none either.
    fn is_newcomer(&self, logon: &Logon) -> bool {
        let fold = &self.history.fold;
        let is_unseen = fold.is_exact && fold.began.0 == 0 && self.evidence.lost.0 == 0;
        let added_after_ns = self.config.defined_at.since(self.evidence.named.at);
        // After a reset, an engine that has traded in the lost history has the number 1 too.
        let may_have_reset = logon.resets || self.config.resets_on_logon || self.reset_time.0 > 0;
        // A session that is added soon after the rollback may replace one of the lost history.
        let is_unused = logon.number == 1 && !may_have_reset;
        is_unseen && !fold.closure.is_closed() && (is_unused || added_after_ns > SETTLED_NS)
    }

    /// Closes the session if this Logout shows that the firm has received more than the log has
    /// sent, as after the start of an old image. Returns true if it does.
    pub(super) fn closes_at_logout(&mut self, logout: &Message<'_>, number: u64) -> bool {
        let is_low = logout.get(tag::TEXT).is_some_and(|it| it.starts_with(b"MsgSeqNum too low"));
        // A Logout with the number 2 comes from an engine that has reset only its own numbers.
        let closes =
            is_low && number > 2 && self.peer.leaving.is_none() && self.continues_numbers(number);
        if closes {
            self.note(Entry::Closure(self.new_closure()));
        }
        closes
    }

    /// True if the firm's MsgSeqNum is not too low, and the firm has not just missed a reset.
    fn continues_numbers(&self, number: u64) -> bool {
        (2..=number).contains(&self.peer.next_in) && !self.peer.is_in_doubt
    }

    fn new_closure(&self) -> Closure {
        let fold = &self.history.fold;
        fold.closure.next(self.now.utc.max(fold.began).max(fold.closure.at))
    }

    /// The reset with which this Logon opens a closed session; `None` if nobody has confirmed.
    pub(super) fn confirmation(&self, logon: &Logon, closure: Closure) -> Option<Restart> {
        let fold = &self.history.fold;
        let numbers = self.numbers.filter(|it| it.at > closure.at.max(fold.began));
        let is_added = self.config.defined_at > closure.at;
        // A refused Logon counts too, because an engine may reset its numbers at the Logout.
        let is_unseen = fold.is_exact && fold.began.0 == 0 && fold.logon_time.0 == 0;
        let is_first = is_unseen && (logon.number == 1 || is_added);
        let is_by_firm = logon.resets && closure.stage == Stage::Agreed;
        let is_after_loss = !fold.has_numbers();
        let expects = logon.expects.unwrap_or(1);
        let safe = if is_after_loss { self.history.safe_next_out() } else { 1 };
        let next_out = match numbers.and_then(|it| it.next_out).or(logon.expects) {
            _ if logon.number == 1 => 1,
            Some(given) => given.max(expects).max(safe).min(NUMBER_MAX),
            None if fold.blocks > 0 => {
                fold.store.next().max(safe).max(self.history.blocks_end()) + JUMP
            }
            None => fold.store.next().max(safe) + JUMP,
        };
        let is_valid = logon.objection.is_none() && expects <= next_out;
        let at = self.now.utc.max(self.reset_time).max(fold.began);
        let at = self.numbers.map_or(at, |numbers| numbers.at.max(at));
        (is_valid && (is_first || is_by_firm || numbers.is_some())).then_some(Restart {
            at,
            next_out: Some(next_out),
            is_after_loss,
        })
    }

    /// Logs the News message that says which reports stand. The reset that follows sends it, after
    /// the reports that the firm is not known to have.
    pub(super) fn tell_what_stands(&mut self, closure: Closure) {
        // The nodes name the time of a rollback in whole microseconds.
        let is_new = |it: &Void| it.until.0 / 1_000 > closure.settled.0 / 1_000;
        let periods = self.evidence.named.void.into_iter().rev().flatten();
        let periods: Vec<_> = periods.filter(is_new).collect();
        let mut sentences: Vec<_> = periods.iter().map(named_void).collect();
        if periods.len() == VOID_PERIODS_MAX {
            sentences.push("Ask the venue about earlier periods.".into());
        }
        if periods.is_empty() {
            sentences.push(self.unnamed_void());
        } else if self.repeat_since(periods[0].until) {
            // The lost history may have gone on after this one began, as at a site that is cut off.
            sentences.push(format!(
                "A report from {} on that you received before your Logon of {} stands only if it \
                 is sent again after that Logon.",
                time_text(periods[0].until),
                time_text(self.now.utc)
            ));
        } else {
            let advice = "You may lack later reports, or have void ones: reconcile with the venue.";
            sentences.push(advice.into());
        }
        // No log knows what a lost history has told the firm.
        self.tell(&format!(
            "{NEWS_TEXT} {} If you were told of another rollback in the lost time, \
             the reports that it voided may stand again: reconcile them with the venue. Your \
             earlier messages are not asked for.",
            sentences.join(" ")
        ));
    }

    /// Repeats the reports from this time on that count as received: an old image may have given
    /// them numbers that the firm had seen already. Returns false if some may not be kept.
    fn repeat_since(&mut self, since: Nanos) -> bool {
        let history = self.history;
        let Fold { store, began, .. } = &history.fold;
        let has_older = store.at_or_after(0).is_some_and(|it| it.time < since);
        let mut is_whole = *began < since && (has_older || !store.lacks_older());
        for stored in store.received().filter(|it| it.time >= since) {
            if stored.class == Class::Lost {
                is_whole = false;
            } else if stored.message().kind != msg_type::NEWS {
                self.repeat(&stored);
            }
        }
        is_whole
    }

    /// The sentence about what is void, if only the session's own records can tell.
    fn unnamed_void(&self) -> String {
        let Fold { store, began, is_exact, .. } = &self.history.fold;
        let received = store.received().last().map(|it| it.time);
        let until = received.or((!store.lacks_older()).then_some(*began));
        match until.filter(|_| *is_exact) {
            None => "Ask the venue which of your reports are void.".into(),
            Some(Nanos(0)) => {
                "Earlier reports are void, unless they are sent again since this Logon.".into()
            }
            Some(time) => format!(
                "Reports after {} are void, unless they are sent again since this Logon. Ask the \
                 venue whether earlier ones are void too, or have not reached you.",
                time_text(time)
            ),
        }
    }

    /// True if the firm is not known to have the News message about a rollback.
    pub(super) fn may_lack_news(&self) -> bool {
        let headline = format!("148={NEWS_TEXT}");
        let fold = &self.history.fold;
        fold.closure.at.0 > 0
            && fold.store.owed().any(|it| it.message().body.starts_with(headline.as_bytes()))
    }

    /// Sends the status of each live order. Ends the closure if the Logon shows that the venue's
    /// number is not too low for the firm.
    pub(super) fn tell_orders(&mut self, logon: &Logon, closure: Closure) {
        let history = self.history;
        for order in history.fold.orders.live() {
            let asked = Asked { route: &order.route, ..Asked::default() };
            self.note(Entry::Status(asked, order.state.order_id));
        }
        self.peer.closure = Some(closure);
        if logon.number == 1 || logon.expects > Some(0) {
            self.end_closure();
        }
    }

    /// Called when the firm has accepted the venue's numbers, so that it asks for what it lacks.
    pub(super) fn end_closure(&mut self) {
        if self.peer.leaving.is_none()
            && let Some(closure) = self.peer.closure.take()
        {
            self.note(Entry::Closure(Closure { stage: Stage::Open, ..closure }));
        }
    }
}

/// The sentence about a void period that the nodes name.
fn named_void(period: &Void) -> String {
    let from = time_text(period.from);
    let until = time_text(period.until);
    let id = period.last_exec_id.0;
    format!("Reports and News from {from} to before {until} are void, except ExecIDs up to {id}.")
}

/// The six digits that confirm this closure. A code that is left in an engine's settings does not
/// confirm the next one.
fn code(closure: Closure) -> u64 {
    CODE_MIN + xxh3_64(&closure.at.0.to_le_bytes()) % (9 * CODE_MIN)
}

/// The text of the Logout that refuses this Logon of a closed session.
pub(super) fn refusal(logon: &Logon, closure: Closure) -> String {
    let step = if closure.stage == Stage::Agreed {
        "You have confirmed. Now log on with ResetSeqNumFlag (141) and your usual HeartBtInt".into()
    } else {
        let code = code(closure);
        format!("To do so, log on with TargetSubID (57) or HeartBtInt (108) set to {code}")
    };
    let objection = logon.objection.map(|text| format!(". {text}")).unwrap_or_default();
    format!("{CLOSED_TEXT}. {step}{objection}")
}
