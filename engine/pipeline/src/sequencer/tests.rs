//! The sequencer of a single node.

use super::*;
use gavel_link::ring;
use gavel_types::{AdminStart, CommandKind, RulesVersion, SeqNo, SessionSlot};

fn admin(incarnation: u64) -> Command {
    Command::admin_start(
        SessionSlot::NONE,
        SeqNo(0),
        &AdminStart { incarnation, configuration: 0, idle_expiry_ms: 0, regime: <_>::default() },
    )
}

fn at(utc: u64) -> Now {
    Now { mono: Nanos(utc), utc: Nanos(utc) }
}

const START: NextRecord = NextRecord { next: Index(7), term: Term(2), time: Nanos(100) };

#[test]
fn a_client_does_not_wait_for_a_whole_batch_of_transfers() {
    let (mut control_in, control) = ring(64);
    let (mut gateway_in, gateway) = ring(4);
    let (journal, mut journal_out) = ring(128);
    let (executor, _executor_out) = ring(256);
    let (_ticks_in, ticks) = ring(1);
    let links = SequencerLinks { control, gateway, journal, executor, ticks };
    gateway_in.push(admin(1));
    for _ in 0..64 {
        control_in.push(Command { kind: CommandKind::Transfer.code(), ..admin(2) });
    }
    let mut sequencer = Sequencer::new(links, START);
    assert_eq!(sequencer.duty_cycle(at(150)), 65);
    let place = core::iter::from_fn(|| journal_out.pop()).position(|it| it.command == admin(1));
    assert_eq!(place, Some(TRANSFERS_PER_TURN.into()));

    for _ in 0..64 {
        control_in.push(Command { kind: CommandKind::Transfer.code(), ..admin(2) });
    }
    let cycles = [(); 3].map(|()| sequencer.duty_cycle(at(150)));
    assert_eq!(cycles, [0, 32, 32], "the gateway may find a client between the runs");
}

#[test]
fn control_goes_first_and_every_reader_sees_the_same_log() {
    let (mut control_in, control) = ring(4);
    let (mut gateway_in, gateway) = ring(4);
    let (journal, mut journal_out) = ring(8);
    let (executor, mut executor_out) = ring(8);
    let (_ticks_in, ticks) = ring(1);
    let links = SequencerLinks { control, gateway, journal, executor, ticks };
    let mut sequencer = Sequencer::new(links, START);
    gateway_in.push(admin(2));
    control_in.push(admin(1));

    assert_eq!(sequencer.duty_cycle(at(150)), 2);

    for (index, incarnation) in [(7, 1), (8, 2)] {
        let record = journal_out.pop().unwrap();
        assert_eq!(record.stamp.index, Index(index));
        assert_eq!(record.stamp.term, Term(2));
        assert_eq!(record.command, admin(incarnation));
        assert_eq!(executor_out.pop(), Some(record));
    }
}

#[test]
fn a_full_output_ring_stalls_the_sequencer_and_log_time_never_falls() {
    let (_control_in, control) = ring(4);
    let (mut gateway_in, gateway) = ring(4);
    let (journal, mut journal_out) = ring(1);
    let (executor, mut executor_out) = ring(8);
    let (_ticks_in, ticks) = ring(1);
    let links = SequencerLinks { control, gateway, journal, executor, ticks };
    let mut sequencer = Sequencer::new(links, START);
    gateway_in.push(admin(1));
    gateway_in.push(admin(2));
    assert_eq!(sequencer.duty_cycle(at(90)), 1);
    assert_eq!(sequencer.duty_cycle(at(200)), 0);
    assert_eq!(executor_out.waiting(), 1, "a record goes to all readers or to none");
    assert_eq!(journal_out.pop().unwrap().stamp.time, Nanos(100));
    assert_eq!(sequencer.duty_cycle(at(200)), 1);
    assert_eq!(journal_out.pop().unwrap().stamp.time, Nanos(200));
    assert_eq!(executor_out.pop().unwrap().stamp.index, Index(7));
    assert_eq!(executor_out.pop().unwrap().stamp.index, Index(8));
}

#[test]
fn a_tick_is_logged_when_it_is_wanted_and_once() {
    let (_control_in, control) = ring(4);
    let (_gateway_in, gateway) = ring(4);
    let (journal, mut journal_out) = ring(8);
    let (executor, mut executor_out) = ring(8);
    let (mut ticks_in, ticks) = ring(4);
    let links = SequencerLinks { control, gateway, journal, executor, ticks };
    let mut sequencer = Sequencer::new(links, START);
    assert_eq!(sequencer.duty_cycle(at(1 << 40)), 0, "nobody wants one");
    ticks_in.push(Nanos(1 << 41));
    ticks_in.push(Nanos((1 << 40) + 5));
    assert_eq!(sequencer.duty_cycle(at((1 << 40) + 4)), 0, "not before its time");
    assert_eq!(sequencer.duty_cycle(at((1 << 40) + 5)), 1, "the last word counts");
    let record = journal_out.pop().unwrap();
    assert_eq!(record.command, Command::tick());
    assert_eq!(executor_out.pop(), Some(record));
    assert_eq!(sequencer.duty_cycle(at(1 << 42)), 0, "once");
    ticks_in.push(Nanos(7));
    // The clock stepped back; the log's time has not.
    assert_eq!(sequencer.duty_cycle(at(3)), 1);
    assert_eq!(journal_out.pop().unwrap().stamp.time, Nanos(1 << 42));
}

#[test]
fn while_the_clock_is_behind_ticks_come_at_half_speed() {
    let (_control_in, control) = ring(4);
    let (_gateway_in, gateway) = ring(4);
    let (journal, mut journal_out) = ring(8);
    let (executor, _executor_out) = ring(8);
    let (mut ticks_in, ticks) = ring(4);
    let links = SequencerLinks { control, gateway, journal, executor, ticks };
    // The previous process's clock was a year ahead.
    let year = 365 * 86_400_000_000_000;
    let mut sequencer = Sequencer::new(links, NextRecord { time: Nanos(year), ..START });
    let mut at =
        |mono: u64, utc: u64| sequencer.duty_cycle(Now { mono: Nanos(mono), utc: Nanos(utc) });
    assert_eq!(at(50, 0), 0);
    ticks_in.push(Nanos(year + 1_000));
    assert_eq!(at(2_048, 1_998), 0, "999 passed");
    assert_eq!(at(2_050, 2_000), 1);
    assert_eq!(journal_out.pop().unwrap().stamp.time, Nanos(year + 1_000));
    ticks_in.push(Nanos(year + 2_000));
    // UTC is ahead again, and stays so.
    let later = 60_000_000_000;
    assert_eq!(at(2_051, year + 2_001), 0);
    assert_eq!(at(2_051 + later, year + 2_001 + later), 1);
    assert_eq!(journal_out.pop().unwrap().stamp.time, Nanos(year + 2_001 + later));
}

#[test]
fn a_single_nodes_clock_that_is_ahead_for_a_moment_fires_no_timer() {
    const SECOND: u64 = 1_000_000_000;
    let (_control_in, control) = ring(4);
    let (mut gateway_in, gateway) = ring(4);
    let (journal, mut journal_out) = ring(8);
    let (executor, _executor_out) = ring(8);
    let (mut ticks_in, ticks) = ring(4);
    let links = SequencerLinks { control, gateway, journal, executor, ticks };
    let mut sequencer = Sequencer::new(links, START);
    ticks_in.push(Nanos(3_600 * SECOND));
    assert_eq!(sequencer.duty_cycle(at(SECOND)), 0);
    gateway_in.push(admin(1));
    assert_eq!(sequencer.duty_cycle(Now { utc: Nanos(86_400 * SECOND), ..at(2 * SECOND) }), 1);
    assert_eq!(journal_out.pop().unwrap().stamp.time, Nanos(2 * SECOND));
    assert_eq!(sequencer.duty_cycle(at(3 * SECOND)), 0);
}

// Otherwise a client's order could trade in a trading day that has already ended.
#[test]
fn due_phase_changes_are_logged_before_client_commands() {
    const DAY: u64 = 86_400_000_000_000;
    let (mut control_in, control) = ring(4);
    let (mut gateway_in, gateway) = ring(4);
    let (journal, mut journal_out) = ring(16);
    let (executor, _executor_out) = ring(16);
    let (_ticks_in, ticks) = ring(4);
    let links = SequencerLinks { control, gateway, journal, executor, ticks };
    let hours = TradingHours {
        symbol: gavel_types::SymbolId(3),
        begins_s: 0,
        ends_s: 0,
        utc_offset_s: 0,
        weekdays: 0x7F,
    };
    let end = NextRecord { time: Nanos(DAY / 2), ..START };
    let mut sequencer = Sequencer::new(links, end).with_hours(&[hours]);
    control_in.push(admin(1));
    gateway_in.push(admin(2));
    // The node was off at midnight.
    assert_eq!(sequencer.duty_cycle(at(DAY + 5)), 4);
    let kinds = core::iter::from_fn(|| journal_out.pop()).map(|record| record.command.kind);
    let start = CommandKind::AdminStart.code();
    let phase = CommandKind::SetPhase.code();
    assert_eq!(kinds.collect::<Vec<u8>>(), [start, phase, phase, start]);
    assert_eq!(sequencer.duty_cycle(at(2 * DAY - 1)), 0, "an idle log stays idle");
    assert_eq!(sequencer.duty_cycle(at(2 * DAY)), 2);
}

/// The record's time and the receive time that are logged for a command when the clock reads 150.
fn logged_times(rules: RulesVersion, received: u64) -> (u64, u64) {
    let (mut control_in, control) = ring(4);
    let (mut gateway_in, gateway) = ring(4);
    let (journal, mut journal_out) = ring(8);
    let (executor, _executor_out) = ring(8);
    let (_ticks_in, ticks) = ring(1);
    let links = SequencerLinks { control, gateway, journal, executor, ticks };
    let mut sequencer = Sequencer::new(links, START);
    let regime = gavel_types::Regime { rules, ..<_>::default() }.stored();
    let start = AdminStart { incarnation: 1, configuration: 0, idle_expiry_ms: 0, regime };
    control_in.push(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
    let command = Command { received: Nanos(received), ..Command::tick() };
    gateway_in.push(command);
    assert_eq!(sequencer.duty_cycle(at(150)), 2);
    let record = core::iter::from_fn(|| journal_out.pop()).last().unwrap();
    assert_eq!(sequencer.stamp(command).command, record.command, "alone as in a run");
    (record.stamp.time.0, record.command.received.0)
}

#[test]
fn receive_times_are_logged_from_version_6_of_the_rules() {
    assert_eq!(logged_times(RulesVersion(5), 140), (150, 0));
    assert_eq!(logged_times(RulesVersion(6), 140), (150, 140));
}

#[test]
fn a_receive_time_is_never_after_its_records_time() {
    assert_eq!(logged_times(RulesVersion::CURRENT, 160), (160, 160));
    assert_eq!(logged_times(RulesVersion::CURRENT, 37_000_000_000), (150, 150));
}

/// The receive times of the records that follow a stall from 10 s to 17 s, with one client waiting.
fn logged_after_stall(rules: RulesVersion, timer_s: u64) -> alloc::vec::Vec<u64> {
    const SECOND: u64 = 1_000_000_000;
    let (mut control_in, control) = ring(4);
    let (mut gateway_in, gateway) = ring(4);
    let (journal, mut journal_out) = ring(8);
    let (executor, _executor_out) = ring(8);
    let (mut ticks_in, ticks) = ring(1);
    let links = SequencerLinks { control, gateway, journal, executor, ticks };
    let mut sequencer = Sequencer::new(links, START);
    let regime = gavel_types::Regime { rules, ..<_>::default() }.stored();
    let start = AdminStart { incarnation: 1, configuration: 0, idle_expiry_ms: 0, regime };
    control_in.push(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
    assert_eq!(sequencer.duty_cycle(at(10 * SECOND)), 1);
    ticks_in.push(Nanos(timer_s * SECOND));
    gateway_in.push(Command { kind: CommandKind::Cancel.code(), ..Command::tick() });
    sequencer.duty_cycle(at(17 * SECOND));
    let records = core::iter::from_fn(|| journal_out.pop()).skip(1);
    records.map(|it| it.command.received.0 / SECOND).collect()
}

#[test]
fn a_stall_is_reported_before_any_request_if_a_timer_is_near() {
    assert_eq!(logged_after_stall(RulesVersion::CURRENT, 20), [10, 0]);
    assert_eq!(logged_after_stall(RulesVersion::CURRENT, 25), [0]);
    assert_eq!(logged_after_stall(RulesVersion(5), 20), [0]);
}
