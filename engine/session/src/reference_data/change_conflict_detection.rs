//! Remembers when each part of the venue changed last. A drafted change is refused as *outdated*
//! only if reference data entry, or a definition, band or limit that it overwrites, has changed
//! since.
//!
//! Inputs -> outputs: applied changes and requests -> whether a drafted change is outdated.
//! Invariants: an emergency stop overwrites no definition, band or limit, so no client's request
//! outdates it. Nothing is remembered before version 5 of the rules.
//! Limits: settings are hashed to [`SUBJECTS`] counters; a collision may refuse a valid change.

use gavel_contract::{BadState, StateSink, StateSource};
use gavel_types::{
    Body, KillScope, OperatorAction, OperatorCommand, RiskScope, Table, VenueCommand, VenueStep,
};
use zerocopy::IntoBytes;

const SUBJECTS: usize = 2_048;

/// A setting that a request or a step replaces as a whole.
#[derive(Clone, Copy)]
enum Subject {
    Definition,
    Bands,
    AccountLimits,
    FirmLimits,
}

/// When each part of the venue last changed, as a *revision*: the number of an audit entry.
#[derive(Clone, Debug)]
pub(super) struct Revisions {
    /// The last change of anything in the venue.
    pub(super) any: u64,
    /// The last change of the reference data's entries, apart from busts.
    pub(super) entries: u64,
    subjects: [u64; SUBJECTS],
}

impl Revisions {
    /// A table in which everything has last changed at this revision.
    pub(super) fn at(revision: u64) -> Self {
        Self { any: revision, entries: revision, subjects: [revision; SUBJECTS] }
    }

    /// Writes the revisions to a snapshot. If all subjects have the same one, it is written once.
    pub(super) fn save(&self, out: &mut impl StateSink) {
        let is_uniform = self.subjects.iter().all(|it| *it == self.subjects[0]);
        out.put([self.any, self.entries, is_uniform.into()].as_bytes());
        out.put(self.subjects[..if is_uniform { 1 } else { SUBJECTS }].as_bytes());
    }

    pub(super) fn restore(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        let mut head = [0_u64; 3];
        from.take(head.as_mut_bytes())?;
        self.any = head[0];
        self.entries = head[1];
        let saved = if head[2] == 1 { 1 } else { SUBJECTS };
        from.take(self.subjects[..saved].as_mut_bytes())?;
        let first = self.subjects[0];
        self.subjects[saved..].fill(first);
        Ok(())
    }

    /// True if something that these steps depend on has changed after `revision`.
    pub(super) fn outdate(&self, revision: u64, steps: &[VenueCommand]) -> bool {
        self.entries > revision
            || steps.iter().filter_map(counter_of).any(|at| self.subjects[at] > revision)
    }

    pub(super) fn note_change(&mut self, revision: u64, steps: &[VenueCommand]) {
        self.any = revision;
        for step in steps {
            if Table::from_code(step.table).is_some_and(|table| table != Table::Bust) {
                self.entries = revision;
            }
            counter_of(step).into_iter().for_each(|at| self.subjects[at] = revision);
        }
    }

    pub(super) fn note_request(&mut self, revision: u64, request: &Body<'_>) {
        self.any = revision;
        let at = match request {
            Body::DefineSymbol(it) => counter(Subject::Definition, it.symbol.0),
            Body::SetBands(it) => counter(Subject::Bands, it.symbol.0),
            Body::SetRisk(it) if it.scope == RiskScope::Account => {
                counter(Subject::AccountLimits, it.target)
            }
            _ => return,
        };
        self.subjects[at] = revision;
    }
}

fn counter(subject: Subject, id: u32) -> usize {
    (id as usize * 4 + subject as usize) % SUBJECTS
}

/// The index of the counter for the setting that a step overwrites.
fn counter_of(step: &VenueCommand) -> Option<usize> {
    let limited =
        || step.read::<OperatorCommand>().filter(|it| it.action == OperatorAction::SetLimits);
    let subject = match step.step {
        VenueStep::Define
        | VenueStep::Redefine
        | VenueStep::Specify
        | VenueStep::Split
        | VenueStep::Limit
        | VenueStep::Position => Subject::Definition,
        VenueStep::Bands | VenueStep::AuctionRules => Subject::Bands,
        VenueStep::Control if limited()?.scope == KillScope::Account => Subject::AccountLimits,
        VenueStep::Protect => Subject::AccountLimits,
        VenueStep::FirmControl if limited().is_some() => Subject::FirmLimits,
        _ => return None,
    };
    Some(counter(subject, step.id as u32))
}
