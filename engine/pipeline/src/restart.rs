//! Recovery: loads the newest valid snapshot and replays the log after it.
//!
//! | snapshots                  | log                        | result                       |
//! |----------------------------|----------------------------|------------------------------|
//! | newest is valid            | complete from there        | load it, replay the rest     |
//! | newest is damaged          | complete from an older one | use the older one, report it |
//! | none is valid              | complete from the start    | replay all, report it        |
//! | none is valid              | starts later               | refuse                       |
//! | other build or instruments | -                          | refuse                       |
//! | limits were raised since   | complete                   | replay under the old limits  |
//!
//! Inputs -> outputs: files, a log, a machine factory -> a machine at the end of the log, and the
//! reports that replay regenerated.
//! Invariants: a machine whose snapshot fails any check is discarded. Nothing on disk is changed.
//! Limits: one machine at a time.
//! Not here: validating the log (the journal), the report store (the shadow).

mod cluster_member;
mod install_peer_snapshot;

use crate::apply_batch::Batch;
use crate::config_compatibility::{Difference, Given};
use crate::snapshot::{self, BadSnapshot};
use alloc::vec::Vec;
pub(crate) use cluster_member::MemberLog;
pub use cluster_member::Vouched;
use gavel_contract::{
    BadState, Clock, Codec, FileStore, LogReader, OrderMachine, Outbox, Plan, StoreFault,
};
use gavel_journal::recovery::{self, Breach, LogPoint, Recovered, Refusal};
use gavel_session::Sessioned;
use gavel_types::{Index, LogRecord, Nanos, Regime};
pub(crate) use install_peer_snapshot::take_received;

/// A snapshot that was not used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PassedOver {
    /// The index of the snapshot's last record.
    pub index: Index,
    pub why: BadSnapshot,
}

impl core::fmt::Display for PassedOver {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "the snapshot of record {} is not used: {}", self.index, self.why)
    }
}

/// How long each part of a start took.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StartTimes {
    /// Allocating the machine, rings and windows.
    pub memory: Nanos,
    /// Reading, checking and decompressing the snapshot.
    pub reading: Nanos,
    /// Rebuilding the machine's state from the snapshot.
    pub restoring: Nanos,
    /// Reading and applying the log after the snapshot.
    pub replaying: Nanos,
}

/// The snapshot that recovery used, those that it skipped, and its timings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restart {
    /// The index of the snapshot that was used.
    pub snapshot: Option<Index>,
    /// The damaged snapshots that were skipped, newest first.
    pub passed_over: Vec<PassedOver>,
    pub times: StartTimes,
}

/// The state loaded from the newest valid snapshot, or the empty state if there is none.
#[derive(Debug)]
pub struct Loaded<M> {
    pub machine: Sessioned<M>,
    /// The point from which the log is replayed.
    pub point: LogPoint,
    /// The snapshot used, and the recovery times.
    pub restart: Restart,
}

/// Loads the newest valid snapshot.
///
/// # Errors
/// [`StartRefusal`] if the newest undamaged snapshot is for another build or configuration.
pub fn load<M: OrderMachine, F: FileStore, C: Codec>(
    plan: &Plan,
    new_machine: &mut impl FnMut() -> M,
    files: &mut F,
    codec: &mut C,
    clock: &impl Clock,
) -> Result<Loaded<M>, StartRefusal> {
    let mut restart = Restart::default();
    let mut made = || {
        let began = clock.now().mono;
        let machine = Sessioned::new(&plan.session, new_machine());
        (machine, clock.now().mono.since(began))
    };
    let (mut machine, took) = made();
    restart.times.memory.0 += took;
    let mut point = LogPoint::ORIGIN;
    let given = Given::of(plan);
    for index in snapshot::list(files).map_err(StartRefusal::Files)? {
        match snapshot::restore(files, codec, index, &given, &mut machine, clock) {
            Ok(read) => {
                point = read.contents.header.point;
                restart.snapshot = Some(index);
                restart.times.reading = read.reading;
                restart.times.restoring = read.restoring;
                break;
            }
            Err(why) if why.is_damage() => {
                restart.passed_over.push(PassedOver { index, why });
                let (another, took) = made();
                machine = another;
                restart.times.memory.0 += took;
            }
            Err(why) => return Err(StartRefusal::Snapshot(PassedOver { index, why })),
        }
    }
    Ok(Loaded { machine, point, restart })
}

impl<M: OrderMachine> Loaded<M> {
    /// Applies the log after the snapshot. `out` receives the regenerated reports, and must never
    /// be full.
    ///
    /// # Errors
    /// [`StartRefusal`].
    pub fn replay(
        &mut self,
        plan: &Plan,
        log: &mut impl LogReader,
        out: &mut impl Outbox,
        clock: &impl Clock,
    ) -> Result<Recovered, StartRefusal> {
        let began = clock.now().mono;
        let replayed = replay(plan, log, &self.point, &mut self.machine, out);
        self.restart.times.replaying = Nanos(clock.now().mono.since(began));
        replayed.map_err(|refusal| match refusal {
            StartRefusal::Log(refusal) => self.restart.refusal_of(refusal),
            other => other,
        })
    }
}

impl Restart {
    /// Converts the log's refusal, taking the skipped snapshots into account.
    fn refusal_of(&self, refusal: Refusal) -> StartRefusal {
        match refusal {
            Refusal::Broken { breach: Breach::Truncated, .. } => StartRefusal::Member,
            Refusal::FirstMissing { .. } | Refusal::SnapshotMissing { .. } => {
                StartRefusal::NoSnapshot { refusal, passed_over: self.passed_over.clone() }
            }
            other => StartRefusal::Log(other),
        }
    }
}

/// Applies the log from a point on to the machine.
fn replay<M: OrderMachine>(
    plan: &Plan,
    log: &mut impl LogReader,
    from: &LogPoint,
    machine: &mut Sessioned<M>,
    out: &mut impl Outbox,
) -> Result<Recovered, StartRefusal> {
    let given = Given::of(plan);
    let mut refusal = None;
    let mut batch = Batch::new();
    let segment_bytes = plan.journal.segment_bytes;
    let recovered = recovery::scan(log, segment_bytes, from, &mut |record: &LogRecord| {
        admit(&given, record, machine, &mut refusal);
        if refusal.is_none() {
            batch.push(record, machine, out);
        }
    })?;
    if let Some(refusal) = refusal {
        return Err(refusal);
    }
    batch.finish(machine, out);
    try_limits(&given, machine).map(|()| recovered)
}

/// Checks a record against the configuration, and keeps the first mismatch in `refusal`. Replay
/// under another configuration could produce other outcomes.
fn admit<M: OrderMachine>(
    given: &Given,
    record: &LogRecord,
    machine: &mut Sessioned<M>,
    refusal: &mut Option<StartRefusal>,
) {
    if refusal.is_none()
        && let Err(difference) = given.admit(record, machine)
    {
        *refusal = Some(StartRefusal::Configuration { index: record.stamp.index, difference });
    }
}

/// Checks that the recovered state is valid under the configured limits, which the next record will
/// put in force.
fn try_limits<M: OrderMachine>(
    given: &Given,
    machine: &mut Sessioned<M>,
) -> Result<(), StartRefusal> {
    let before = *machine.regime();
    if !before.has_limits() || before.limits == given.limits() {
        return Ok(());
    }
    let tried = machine.govern(&Regime { limits: given.limits(), ..before });
    tried.map_err(|why| StartRefusal::Limits { why })?;
    machine.govern(&before).expect("a machine goes back to where it was");
    Ok(())
}

/// Why a node must not serve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartRefusal {
    /// The log is damaged or unreadable.
    Log(Refusal),
    /// The log is a cluster member's, but the node was started as a single node.
    Member,
    /// A member that is to run alone may have lost records to damage; other members have them.
    Lacking {
        /// The last record in its log.
        last: Index,
        /// The last record that its log may have had.
        had: Index,
    },
    /// The snapshot files cannot be listed.
    Files(StoreFault),
    /// An undamaged snapshot is incompatible with this build or configuration.
    Snapshot(PassedOver),
    /// The log's first records are gone, and no valid snapshot covers them.
    NoSnapshot {
        /// The journal's error, which names the missing part.
        refusal: Refusal,
        /// The damaged snapshots that were skipped.
        passed_over: Vec<PassedOver>,
    },
    /// The log was written under another configuration. Replay could contradict reports that
    /// clients already have.
    Configuration {
        /// The AdminStart record that holds the log's configuration.
        index: Index,
        difference: Difference,
    },
    /// The configured limits conflict with the recovered state.
    Limits { why: BadState },
}

impl From<Refusal> for StartRefusal {
    fn from(refusal: Refusal) -> Self {
        Self::Log(refusal)
    }
}

impl core::fmt::Display for StartRefusal {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Log(refusal) => refusal.fmt(f),
            Self::Member => f.write_str(
                "this node is a member of a cluster, and the others may have records that it lacks, \
                 or serve at this moment: start it with its [cluster] configuration",
            ),
            Self::Lacking { last, had } => write!(
                f,
                "the log ends at record {last}, and reached up to record {had} at most before some \
                 of it was damaged: another member has the rest. Start that one alone, or this one \
                 in its cluster"
            ),
            Self::Files(fault) => write!(f, "its snapshots cannot be listed: {fault}"),
            Self::Snapshot(PassedOver { index, why }) => {
                write!(f, "the snapshot of record {index} cannot be used: {why}")
            }
            Self::NoSnapshot { refusal, passed_over } => {
                refusal.fmt(f)?;
                passed_over.iter().try_for_each(|passed| {
                    f.write_str("; ")?;
                    passed.fmt(f)
                })
            }
            Self::Configuration { index, difference } => {
                write!(f, "record {index} of the log {difference}")
            }
            Self::Limits { why } => write!(
                f,
                "the limits cannot be raised so far: {why}. Raise book.orders_max by less, or \
                 start with the previous limits and give the symbol a smaller qty_max (gavel \
                 venue instrument change)"
            ),
        }
    }
}

impl core::error::Error for StartRefusal {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{negotiate, plan};
    use gavel_book::Book;
    use gavel_contract::{Discard, Machine, StepResult, SymbolSpec};
    use gavel_session::reference_data::Draft;
    use gavel_types::*;

    #[test]
    fn a_trial_of_new_limits_leaves_no_work_of_newer_rules() {
        let mut plan = plan();
        let symbol = SymbolId(1);
        let zero = Price(0);
        plan.book.symbols = vec![SymbolSpec {
            symbol,
            name: "A".into(),
            tick: Price(1),
            lot: Qty(1),
            price_min: Price(1),
            price_max: Price(9),
            qty_max: Qty(9),
            qty_scale: 0,
            stp: StpInstruction::Allow,
            protection: zero,
        }];
        let given = Given::of(&plan);
        let limits = VenueLimits { orders_max: 8, ..given.limits() };
        let regime = Regime { rules: RulesVersion(4), limits };
        let start = AdminStart {
            incarnation: 1,
            configuration: 0,
            idle_expiry_ms: 0,
            regime: regime.stored(),
        };
        // Newer rules would cancel this bid, which lies above the band.
        let bid = NewOrder::limit(ClOrdId(1), symbol, Side::Buy, Qty(1), Price(9));
        let high = Price(5);
        let action = BandAction::Reject;
        let reserved = [0; 3];
        let band =
            SetBands { request_id: 0, low: zero, high, dynamic: zero, symbol, action, reserved };
        let mut commands = vec![
            Command::admin_start(SessionSlot::NONE, SeqNo(0), &start),
            negotiate(0),
            Command::new_order(SessionSlot(0), SeqNo(1), &bid),
        ];
        commands.extend(Draft::default().bands(&band).commands(1, None, b""));
        let mut machine = Sessioned::new(&plan.session, Book::new(&plan.book));
        for (index, command) in (1..).map(Index).zip(commands) {
            let stamp = Stamp { index, term: Term(1), time: Nanos(1) };
            let mut progress = machine.apply(&LogRecord { stamp, command }, &mut Discard);
            while progress == StepResult::Paused {
                progress = machine.resume(&mut Discard);
            }
        }
        let before = machine.machine().due();
        try_limits(&given, &mut machine).unwrap();
        assert_eq!((machine.machine().due(), *machine.regime()), (before, regime));
        machine.govern(&given.regime()).and_then(|()| machine.govern(&regime)).unwrap();
        assert_ne!(machine.machine().due(), before, "a trial under newer rules leaves work");
    }
}
