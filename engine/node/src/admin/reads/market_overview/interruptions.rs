//! What interrupts trading, with the book's note of its start and the audit trail's of its author.
//!
//! Invariants: what this node does not know is null. The end of a timed call is never read.

use gavel_api::model::{Interruption, Note};
use gavel_book::{Book, Cause, InterruptionStart, SymbolSummary};
use gavel_contract::VenueMachine;
use gavel_session::Sessioned;
use gavel_session::reference_data::{AuditCause, ReferenceData};
use gavel_session::symbol_move::MoveState;
use gavel_types::{Index, Listing, TradingPhase};
use gavel_venue::{instant, snake_case};
use std::collections::BTreeMap;

/// The kinds of interruption, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Halted,
    Killed,
    TimedCall,
    Moving,
    Suspended,
    Stopped,
}

pub(super) type Found = (Kind, Option<InterruptionStart>);

pub(super) fn of_symbol(
    machine: &Sessioned<Book>,
    summary: &SymbolSummary,
    listing: Listing,
) -> Vec<Found> {
    let book = machine.machine();
    let symbol = summary.symbol;
    let interruptions = book.symbol_interruptions(symbol);
    let is_halted = summary.phase == TradingPhase::Halt;
    // The halt of a suspended instrument may be older, and then it is an interruption of its own.
    let halt = interruptions.halt.filter(|_| is_halted);
    let by_guard = halt.is_some_and(|it| !matches!(it.cause, Cause::Operator(_)));
    let has_call = summary.phase.is_collecting()
        && book.symbol_state(symbol).is_some_and(|it| it.has_timed_call);
    let all = [
        (is_halted && (listing == Listing::Listed || by_guard)).then_some((Kind::Halted, halt)),
        summary.is_killed.then_some((Kind::Killed, interruptions.kill)),
        has_call.then_some((Kind::TimedCall, interruptions.call)),
        (machine.move_state(symbol).0 == MoveState::Frozen).then_some((Kind::Moving, None)),
        (listing == Listing::Suspended).then_some((Kind::Suspended, halt.filter(|_| !by_guard))),
    ];
    all.into_iter().flatten().filter(|_| listing != Listing::Delisted).collect()
}

pub(super) fn of_venue(book: &Book) -> Vec<Found> {
    let controls = book.venue_controls();
    let interruptions = book.venue_interruptions();
    let killed = controls.is_killed.then_some((Kind::Killed, interruptions.kill));
    killed
        .into_iter()
        .chain(controls.is_stopped.then_some((Kind::Stopped, interruptions.halt)))
        .collect()
}

/// The audit trail's notes of some records.
pub(super) struct Authors(BTreeMap<Index, Option<Note>>);

impl Authors {
    /// Reads the trail once, and only if an operator has caused one of these interruptions.
    pub(super) fn find<'a>(
        reference_data: &ReferenceData,
        all: impl Iterator<Item = &'a Found>,
    ) -> Self {
        let mut notes: BTreeMap<_, _> = all.filter_map(|it| Some((record(it.1?)?, None))).collect();
        let last = notes.keys().next_back().copied();
        for entry in reference_data.audit(0).take_while(|it| Some(it.stamp.index) <= last) {
            let Some(note) = notes.get_mut(&entry.stamp.index) else { continue };
            *note = match entry.cause {
                AuditCause::Change(bytes) => serde_json::from_slice(&bytes).ok(),
                AuditCause::Request { key_id: key @ 1.., .. } => {
                    Some(Note { user: format!("key {key}"), ..Note::default() })
                }
                AuditCause::Request { .. } | AuditCause::Refused { .. } => None,
            };
        }
        Self(notes)
    }

    pub(super) fn explain(&self, found: &[Found]) -> Vec<Interruption> {
        let explain = |&(kind, onset): &Found| {
            let note = onset.and_then(|it| self.0.get(&record(it)?)?.as_ref());
            Interruption {
                kind: snake_case(&kind),
                cause: onset.map(|it| match it.cause {
                    Cause::Operator(_) => "operator".into(),
                    cause => snake_case(&cause),
                }),
                since: onset.map(|it| instant(it.time)),
                user: note.map(|it| it.user.clone()),
                reason: note.and_then(|it| it.reason.clone()),
            }
        };
        found.iter().map(explain).collect()
    }
}

fn record(onset: InterruptionStart) -> Option<Index> {
    if let Cause::Operator(index) = onset.cause { Some(index) } else { None }
}
