//! Finds the emergency controls among the records that a restore gives up: kill switches, stops of
//! order entry, mass cancels, limits, phases, calendars, suspensions, delistings, freezes, keys and
//! FIX sessions that are withdrawn, and instruments that have moved to another cluster.
//!
//! Invariants: no record is applied, so a poison record cannot hide one. A control counts even if
//! the venue has refused it, or a later record has lifted it. What cannot be read counts as one.
//! Limits: [`NAMED_MAX`], [`PARTS_MAX`].

use super::records_to_keep::Selection;
use crate::sources::{Source, merge};
use gavel_api::model::Note;
use gavel_types::{
    Body, FixEntry, Index, InstrumentEntry, KeyEntry, KillAction, Listing, LogRecord, MoveStep,
    OperatorAction, OperatorCommand, ROW_BYTES, SessionControl, SetPhase, Table, TradingPhase,
    VenueCommand, VenueStep,
};
use serde::Serialize;

/// Most controls that are described. Further ones are only counted.
const NAMED_MAX: usize = 100;
/// Most parts of one change that are described.
const PARTS_MAX: usize = 3;

/// The emergency controls that a restore undoes.
#[derive(Clone, Debug, Default, Serialize)]
pub struct LostControls {
    pub count: u64,
    /// A sentence for each of the first ones.
    pub first: Vec<String>,
}

/// The change of the venue whose steps are being read.
struct Change {
    note: Vec<u8>,
    may_have_control: bool,
}

/// A pass over the records of one history, in their order.
struct Scan<'a> {
    lost: &'a mut LostControls,
    /// The first record that is not read yet.
    next: Index,
    change: Change,
}

impl<'a> Scan<'a> {
    fn new(lost: &'a mut LostControls, first: Index) -> Self {
        Self { lost, next: first, change: Change::unseen() }
    }

    fn read(&mut self, record: &LogRecord) {
        let index = record.stamp.index;
        self.skip_to(index);
        if index == self.next {
            self.lost.read(record, &mut self.change);
            self.next = index.next();
        }
    }

    /// Reads what is intact of a source's further records.
    fn read_rest(&mut self, source: &Source) {
        for extent in source.extents() {
            if extent.last.index >= self.next {
                // Damage after the restored state must not prevent a restore. It shows as a gap.
                let _ = source.read(extent, |record| self.read(record));
            }
        }
        self.skip_to(source.reach.index.next());
    }

    fn skip_to(&mut self, index: Index) {
        if index > self.next {
            self.lost.add_gap(self.next, index);
            self.change = Change::unseen();
            self.next = index;
        }
    }
}

impl LostControls {
    /// Reads the records after the restored ones, and those of an older history that is undone.
    pub(super) fn of(sources: &[Source], Selection { leg, end, undone, .. }: &Selection) -> Self {
        let mut lost = Self::default();
        let mut scan = Scan::new(&mut lost, leg.last.next());
        let later = leg.last.next()..=leg.chain.last.index;
        if !later.is_empty() {
            // After an error, the longest source is read on alone.
            let _ = merge(sources, &leg.chain, &later, &mut |records| {
                records.iter().for_each(|record| scan.read(record));
                Ok(())
            });
        }
        if let Some(longest) = sources.iter().find(|it| it.reach == *end) {
            scan.read_rest(longest);
        }
        if let Some((nth, first)) = *undone {
            Scan::new(&mut lost, first).read_rest(&sources[nth]);
        }
        lost
    }

    fn add_gap(&mut self, first: Index, end: Index) {
        self.add(first, &format!("No source has the records up to {} intact.", end.0 - 1));
    }

    fn add(&mut self, index: Index, what: &str) {
        self.count += 1;
        if self.first.len() < NAMED_MAX {
            self.first.push(format!("record {index}: {what}"));
        }
    }

    fn read(&mut self, record: &LogRecord, change: &mut Change) {
        let what = match record.command.parse() {
            Ok(Body::Venue(step)) => change.read(step),
            Ok(Body::Operator(it)) if stops(it.action) => {
                Some(format!("{:?} for {:?} {}.", it.action, it.scope, it.target))
            }
            Ok(Body::Kill(it)) if it.action != KillAction::Reinstate => {
                Some(format!("{:?} for {:?} {}.", it.action, it.scope, it.target))
            }
            Ok(Body::KillSwitch(it)) if it.is_on => {
                let slot = record.command.session.0;
                Some(format!("A firm's own kill switch, from the session in slot {slot}."))
            }
            Ok(Body::Move(it)) if it.step == MoveStep::Release => Some(format!(
                "Instrument {} has moved to another cluster. Delist it here, or its orders trade \
                 at both.",
                it.symbol
            )),
            Ok(Body::SetRisk(it)) => Some(format!("Limits for {:?} {}.", it.scope, it.target)),
            Ok(Body::SetPhase(it)) if it.phase != TradingPhase::Continuous => {
                Some(format!("{:?} for instrument {}.", it.phase, it.symbol))
            }
            _ => None,
        };
        what.iter().for_each(|what| self.add(record.stamp.index, what));
    }
}

impl std::fmt::Display for LostControls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "later emergency controls may be undone ({}): {}",
            self.count,
            self.first.join(" ")
        )
    }
}

impl Change {
    /// A change whose first steps may lie before the records that are read.
    fn unseen() -> Self {
        Self { note: Vec::new(), may_have_control: true }
    }

    /// Returns the change's summary at its last step, if it may have a control.
    fn read(&mut self, step: &VenueCommand) -> Option<String> {
        match step.step {
            VenueStep::Begin => *self = Self { note: Vec::new(), may_have_control: false },
            VenueStep::Note => {
                self.note.extend(&step.payload[..usize::from(step.part).min(ROW_BYTES)]);
            }
            VenueStep::Commit if std::mem::take(&mut self.may_have_control) => {
                let note = serde_json::from_slice::<Note>(&self.note);
                return Some(note.map_or_else(
                    |_| "A change that has begun before the restored state.".into(),
                    describe,
                ));
            }
            _ => self.may_have_control |= is_control(step),
        }
        None
    }
}

/// A change's summary, and its first parts if it has several.
fn describe(Note { summary, changes, .. }: Note) -> String {
    let parts = changes.iter().filter(|it| **it != summary && !it.starts_with('{')).take(PARTS_MAX);
    parts.fold(summary.clone(), |all, part| format!("{all} {part}"))
}

fn stops(action: OperatorAction) -> bool {
    !matches!(action, OperatorAction::Start | OperatorAction::Release)
}

fn is_control(step: &VenueCommand) -> bool {
    let is_first_row = step.part == 0;
    match (step.step, Table::from_code(step.table).filter(|_| is_first_row)) {
        (VenueStep::Control | VenueStep::FirmControl, _) => {
            step.read().is_some_and(|it: OperatorCommand| stops(it.action))
        }
        (VenueStep::SessionControl, _) => {
            step.read().is_some_and(|it: SessionControl| stops(it.action))
        }
        (VenueStep::Phase, _) => {
            step.read().is_some_and(|it: SetPhase| it.phase != TradingPhase::Continuous)
        }
        (VenueStep::Limit | VenueStep::Protect, _)
        | (VenueStep::Put, Some(Table::Freeze | Table::Calendar)) => true,
        (VenueStep::Remove, Some(Table::Fix | Table::Key)) => true,
        (VenueStep::Put, Some(Table::Key)) => step.read().is_some_and(|it: KeyEntry| it.is_revoked),
        (VenueStep::Put, Some(Table::Instrument)) => {
            step.read().is_some_and(|it: InstrumentEntry| it.listing != Listing::Listed)
        }
        (VenueStep::Put | VenueStep::Revise, Some(Table::Fix)) => {
            step.read().is_some_and(|it: FixEntry| it.is_disabled)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{
        Command, KillSwitch, MoveCommand, Nanos, SeqNo, SessionSlot, Stamp, SymbolId, Term,
    };

    #[test]
    fn the_release_of_an_instrument_to_another_cluster_is_named() {
        let mut lost = LostControls::default();
        for step in [MoveStep::Freeze, MoveStep::Thaw, MoveStep::Release] {
            let command = Command::move_symbol(&MoveCommand::new(SymbolId(4), 1, step, 0));
            lost.read(&LogRecord { stamp: Stamp::default(), command }, &mut Change::unseen());
        }
        assert!(lost.count == 1 && lost.first[0].contains("Instrument 4 has moved"), "{lost}");
    }

    #[test]
    fn a_firms_own_kill_switch_is_named_and_its_release_is_not() {
        let mut lost = LostControls::default();
        for (index, is_on) in [(7, true), (8, false)] {
            let stamp = Stamp { index: Index(index), term: Term(1), time: Nanos(1) };
            let command =
                Command::kill_switch(SessionSlot(3), SeqNo(1), &KillSwitch::new(1, is_on));
            lost.read(&LogRecord { stamp, command }, &mut Change::unseen());
        }
        assert_eq!(lost.first, ["record 7: A firm's own kill switch, from the session in slot 3."]);
    }
}
