//! Tests of a member's sequencer as leader and as follower, through its rings.

use super::*;
use crate::connection_events::speak_for;
use crate::sequencer::SequencerLinks;
use gavel_contract::{Agent, Now};
use gavel_link::{Reader, ring, watermark};
use gavel_types::{AdminStart, Nanos, SeqNo, SessionSlot};

/// A command that is identified by `name`.
fn command(name: u64) -> Command {
    let regime = gavel_types::Regime::default();
    let start = AdminStart {
        incarnation: name,
        configuration: 0,
        idle_expiry_ms: 0,
        regime: regime.stored(),
    };
    Command::admin_start(SessionSlot::NONE, SeqNo(0), &start)
}

fn record(index: u64, term: u64) -> LogRecord {
    let stamp = Stamp { index: Index(index), term: Term(term), time: Nanos(index) };
    LogRecord { stamp, command: command(index) }
}

/// The leader's limit on uncommitted records.
const UNCOMMITTED: u64 = 512;
/// Slots of the ring from the replicator.
const INPUTS: usize = 2_048;

struct Rig {
    sequencer: Sequencer,
    inputs: Writer<FromReplicator>,
    gateway: Writer<Command>,
    commit: WatermarkWriter,
    stamped: Reader<LogRecord>,
    journal: Reader<LogRecord>,
    executor: Reader<LogRecord>,
    truncations: Reader<LogTruncation>,
    runs: Reader<TermRun>,
    decided: gavel_link::Watermark,
    must_restart: crate::RestartRequest,
    _control: Writer<Command>,
    _ticks: Writer<Nanos>,
}

impl Rig {
    /// A member with an empty log, and a ring of `executor_depth` slots to the executor.
    fn new(executor_depth: usize) -> Self {
        let (control_in, control) = ring(4);
        let (gateway_in, gateway) = ring(1 << 16);
        let (ticks_in, ticks) = ring(4);
        let (journal, journal_out) = ring(1 << 16);
        let (executor, executor_out) = ring(executor_depth);
        let (records, stamped) = ring(1 << 16);
        let (inputs_in, inputs) = ring(INPUTS);
        let (commit_in, commit) = watermark(LogPosition::default());
        let (decided_in, decided) = watermark(LogPosition::default());
        let (must_restart_in, must_restart) = crate::RestartRequest::new();
        let (truncations_in, truncations) = ring(4);
        let (runs_in, runs) = ring(4);
        let links = SequencerLinks { control, gateway, journal, executor, ticks };
        let member = MemberLinks {
            replicator: SequencerEnds { records, inputs, commit },
            truncations: truncations_in,
            runs: runs_in,
            decided: decided_in,
            must_restart: must_restart_in,
        };
        let end = NextRecord { next: Index(1), term: Term(0), time: Nanos(0) };
        let tail = MemberTail {
            applied: Stamp::default(),
            records: VecDeque::new(),
            generation: 0,
            commit: Index(0),
            limits: TailLimits::new(2 * UNCOMMITTED as usize, INPUTS),
        };
        Self {
            sequencer: Sequencer::of_member(links, end, member, tail),
            inputs: inputs_in,
            gateway: gateway_in,
            commit: commit_in,
            stamped,
            journal: journal_out,
            executor: executor_out,
            truncations,
            runs,
            decided,
            must_restart,
            _control: control_in,
            _ticks: ticks_in,
        }
    }

    fn cycle(&mut self) -> usize {
        self.sequencer.duty_cycle(Now { mono: Nanos(0), utc: Nanos(1_000_000) })
    }

    fn settle(&mut self) {
        for _ in 0..10_000 {
            if self.cycle() == 0 {
                return;
            }
        }
        panic!("it never settles");
    }

    fn committed(&mut self, index: u64) {
        self.commit.raise(LogPosition { generation: 0, index: Index(index) });
    }
}

fn stamps(reader: &mut Reader<LogRecord>) -> Vec<(u64, u64)> {
    let records = core::iter::from_fn(|| reader.pop());
    records.map(|record| (record.stamp.index.0, record.stamp.term.0)).collect()
}

#[test]
fn a_follower_writes_verbatim_and_executes_once_committed() {
    let mut rig = Rig::new(64);
    (1..=4).for_each(|index| rig.inputs.push(FromReplicator::Append(record(index, 2))));
    rig.gateway.push(command(9));
    rig.settle();
    let written: Vec<_> = core::iter::from_fn(|| rig.journal.pop()).collect();
    assert_eq!(written, (1..=4).map(|index| record(index, 2)).collect::<Vec<_>>());
    assert_eq!(stamps(&mut rig.executor), []);
    rig.committed(3);
    rig.settle();
    assert_eq!(stamps(&mut rig.executor), [(1, 2), (2, 2), (3, 2)]);
    assert_eq!(rig.decided.read(), LogPosition { generation: 0, index: Index(3) });
    assert_eq!(rig.runs.pop(), Some(TermRun { term: Term(2), first_index: Index(1) }));
    assert_eq!(stamps(&mut rig.stamped), [], "only a leader's records are shipped");
}

#[test]
fn a_truncation_removes_unexecuted_records_and_reaches_the_journal() {
    let mut rig = Rig::new(64);
    (1..=5).for_each(|index| rig.inputs.push(FromReplicator::Append(record(index, 2))));
    rig.committed(2);
    rig.settle();
    rig.inputs.push(FromReplicator::Cut { keep: Index(3), generation: 1 });
    rig.inputs.push(FromReplicator::Append(record(4, 3)));
    rig.settle();
    let truncation =
        LogTruncation { after_records: 5, last: record(3, 2).stamp, behind_snapshot: false };
    assert_eq!((rig.truncations.pop(), rig.truncations.pop()), (Some(truncation), None));
    assert_eq!(rig.decided.read(), LogPosition { generation: 1, index: Index(2) });
    rig.committed(4);
    rig.settle();
    assert_eq!(stamps(&mut rig.executor), [(1, 2), (2, 2), (3, 2), (4, 3)]);
}

// SAFETY 1: otherwise the follower would execute records that are about to be truncated.
#[test]
fn commit_takes_effect_only_after_an_earlier_truncation() {
    let mut rig = Rig::new(1_024);
    let many = COMMANDS_PER_CYCLE as u64;
    (1..=many).for_each(|index| rig.inputs.push(FromReplicator::Append(record(index, 2))));
    rig.cycle();
    // More inputs than one duty cycle takes, with the truncation last.
    for index in many + 1..=2 * many {
        rig.inputs.push(FromReplicator::Append(record(index, 2)));
    }
    rig.inputs.push(FromReplicator::Cut { keep: Index(1), generation: 1 });
    (2..=3).for_each(|index| rig.inputs.push(FromReplicator::Append(record(index, 3))));
    rig.committed(3);
    rig.cycle();
    assert_eq!(stamps(&mut rig.executor), []);
    rig.settle();
    assert_eq!(stamps(&mut rig.executor), [(1, 2), (2, 3), (3, 3)]);
}

#[test]
fn truncating_executed_records_requests_a_restart() {
    let mut rig = Rig::new(64);
    rig.inputs.push(FromReplicator::Lead { term: Term(2) });
    (1..=3).for_each(|name| rig.inputs.push(FromReplicator::Propose(command(name))));
    rig.settle();
    rig.inputs.push(FromReplicator::Follow);
    rig.inputs.push(FromReplicator::Cut { keep: Index(3), generation: 1 });
    rig.settle();
    assert_eq!(rig.must_restart.cause(), None, "what was executed is still there");
    rig.inputs.push(FromReplicator::Cut { keep: Index(2), generation: 2 });
    rig.inputs.push(FromReplicator::Append(record(3, 3)));
    rig.settle();
    assert_eq!(rig.must_restart.cause(), Some(crate::RestartCause::Executed));
    assert_eq!(stamps(&mut rig.journal).len(), 3, "nothing follows");
}

// Waiting would deadlock: the executor's reports need `release`, which needs that record.
#[test]
fn a_new_leaders_first_record_does_not_wait_for_the_executor() {
    let mut rig = Rig::new(4);
    (1..=9).for_each(|index| rig.inputs.push(FromReplicator::Append(record(index, 2))));
    rig.settle();
    rig.inputs.push(FromReplicator::Lead { term: Term(3) });
    rig.inputs.push(FromReplicator::Propose(command(0)));
    rig.gateway.push(speak_for(Term(3)));
    rig.gateway.push(command(1));
    rig.settle();
    assert_eq!(stamps(&mut rig.stamped), [(10, 3)]);
    assert_eq!(stamps(&mut rig.executor), [(1, 2), (2, 2), (3, 2), (4, 2)]);
    rig.settle();
    assert_eq!(stamps(&mut rig.executor), [(5, 2), (6, 2), (7, 2), (8, 2)]);
    rig.settle();
    assert_eq!(stamps(&mut rig.stamped), [(11, 3)], "clients wait until it has caught up");
    assert_eq!(stamps(&mut rig.executor), [(9, 2), (10, 3), (11, 3)]);
}

#[test]
fn a_command_is_stamped_only_in_the_term_that_accepted_it() {
    let mut rig = Rig::new(64);
    rig.inputs.push(FromReplicator::Lead { term: Term(2) });
    rig.gateway.push(speak_for(Term(2)));
    rig.gateway.push(command(20));
    rig.settle();
    assert_eq!(stamps(&mut rig.stamped), [], "the first record of a reign is the replicator's");
    rig.inputs.push(FromReplicator::Propose(command(1)));
    rig.settle();
    rig.inputs.push(FromReplicator::Follow);
    rig.inputs.push(FromReplicator::Lead { term: Term(5) });
    rig.inputs.push(FromReplicator::Propose(command(2)));
    // The gateway learns of term 5 late.
    rig.gateway.push(command(21));
    rig.settle();
    rig.gateway.push(command(22));
    rig.gateway.push(speak_for(Term(5)));
    rig.gateway.push(command(50));
    // The gateway learns of term 7 before the sequencer does.
    rig.gateway.push(speak_for(Term(7)));
    rig.gateway.push(command(70));
    rig.settle();
    rig.inputs.push(FromReplicator::Follow);
    rig.settle();
    rig.inputs.push(FromReplicator::Lead { term: Term(7) });
    rig.inputs.push(FromReplicator::Propose(command(3)));
    rig.settle();
    let stamped: Vec<_> = core::iter::from_fn(|| rig.stamped.pop()).collect();
    let commands: Vec<_> = stamped.iter().map(|record| record.command).collect();
    let [one, two, three] = [[1, 20], [2, 50], [3, 70]].map(|names| names.map(command));
    let end = [END_OF_TERM.command];
    assert_eq!(commands, [&one[..], &end, &two, &end, &three].concat());
}

#[test]
fn a_leader_that_nobody_follows_holds_back_its_clients() {
    let mut rig = Rig::new(1 << 16);
    rig.inputs.push(FromReplicator::Lead { term: Term(2) });
    rig.inputs.push(FromReplicator::Propose(command(0)));
    rig.gateway.push(speak_for(Term(2)));
    (0..UNCOMMITTED + 9).for_each(|name| rig.gateway.push(command(name)));
    rig.settle();
    assert_eq!(stamps(&mut rig.stamped).len() as u64, UNCOMMITTED);
    rig.committed(5);
    rig.settle();
    assert_eq!(stamps(&mut rig.stamped).len(), 5);
    rig.committed(UNCOMMITTED);
    rig.settle();
    assert_eq!(stamps(&mut rig.stamped).len(), 5, "nothing was dropped");
}

// With too small a tail, the follower would deadlock waiting for `commit`.
#[test]
fn a_follower_with_a_lagging_commit_index_does_not_deadlock() {
    let mut rig = Rig::new(1 << 15);
    let mut last = 0;
    for _ in 0..10 {
        while rig.inputs.has_room(1) {
            last += 1;
            rig.inputs.push(FromReplicator::Append(record(last, 2)));
        }
        // `commit` lags by the most that is possible.
        rig.committed(last.saturating_sub(2 * UNCOMMITTED));
        for _ in 0..3 {
            rig.cycle();
        }
    }
    rig.committed(last);
    rig.settle();
    assert_eq!(stamps(&mut rig.executor).len() as u64, last);
}
