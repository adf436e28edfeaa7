//! Tests of moments that random faults hardly ever hit, each in a venue without other faults.

use super::PROFILES;
use super::member::{REPLICATOR, SHADOW};
use super::world::{MS, World};
use crate::shared::outcome::Setup;
use gavel_contract::{AT_ONCE, Agent};
use gavel_replication::{ControlRequest, MemberChange};

const SEEDS: u64 = 12;

/// A new venue at the moment when it first serves, and its primary.
fn founded(seed: u64) -> (World, usize) {
    let calm = PROFILES.iter().find(|profile| profile.faults.is_empty()).unwrap();
    let mut world = World::new(&Setup { seed, ..Setup::default() }, calm, None);
    let primary = until(&mut world, primary_of);
    (world, primary)
}

fn primary_of(world: &World) -> Option<usize> {
    world.primary().map(|(at, _)| at)
}

#[track_caller]
fn until<T>(world: &mut World, find: impl Fn(&World) -> Option<T>) -> T {
    let deadline = world.time() + 20_000 * MS;
    loop {
        if let Some(found) = find(world) {
            return found;
        }
        assert!(world.time() < deadline, "it never happened");
        world.round().unwrap();
    }
}

// Raft 5.4; SAFETY 11: the first order of a new cluster is as safe as any other.
#[test]
fn a_new_cluster_outlives_its_founder() {
    for seed in 1..=SEEDS {
        let (mut world, founder) = founded(seed);
        world.end(founder, 0);
        world.members[founder].starts_at = None;
        let goal = world.history.committed.len() + 50;
        until(&mut world, |world| (world.history.committed.len() > goal).then_some(()));
    }
}

// A read must be confirmed by peers, not by a lease alone (Raft thesis 6.4; SAFETY 9).
#[test]
fn a_leader_whose_clock_stood_still_answers_no_read_by_its_lease() {
    let (mut world, at) = founded(1);
    let reads = world.members[at].process.as_ref().unwrap().replicator.read_index();
    let ticket = reads.ask();
    let now = world.now(at);
    for _ in 0..100 {
        world.members[at].turn(REPLICATOR, now, &world.setting);
    }
    assert!(world.holds_lease(at));
    assert_eq!(reads.poll(ticket), None, "no peer has confirmed the read");
    until(&mut world, |_| reads.poll(ticket));
}

// SAFETY 11: leases do not overlap, even if a member is paused after reading its clocks and
// finishes its duty cycle with that old reading.
#[test]
fn a_member_may_stop_in_a_cycle_just_after_reading_its_clocks() {
    for seed in 1..=SEEDS {
        let (mut world, _) = founded(seed);
        for _ in 0..10 {
            let at = world.random.index(world.members.len());
            let now = world.now(at);
            let clocks = world.setting.wires.clocks(at + 1);
            let wakes = world.time() + world.random.below(1_500 * MS);
            world.members[at].paused_until = wakes;
            until(&mut world, |world| (world.time() >= wakes).then_some(()));
            world.setting.wires.stale_reading.set(Some(clocks));
            world.members[at].turn(REPLICATOR, now, &world.setting);
            world.setting.wires.stale_reading.set(None);
            world.check_member(at).unwrap();
            until(&mut world, primary_of);
        }
    }
}

#[test]
fn a_leader_keeps_its_lease_when_datagrams_suddenly_stop_in_either_direction() {
    for seed in 1..=SEEDS {
        let (mut world, at) = founded(seed);
        until(&mut world, |world| world.is_whole().then_some(()));
        let (outbound, inbound) = [(true, false), (false, true), (true, true)][seed as usize % 3];
        for peer in (1..=3).filter(|peer| *peer != at + 1) {
            if outbound {
                world.setting.wires.drop_datagrams(at + 1, peer);
            }
            if inbound {
                world.setting.wires.drop_datagrams(peer, at + 1);
            }
        }
        let end = world.time() + 2_000 * MS;
        until(&mut world, |world| {
            assert!(world.holds_lease(at), "seed {seed}");
            (world.time() >= end).then_some(())
        });
    }
}

#[test]
fn frames_that_a_cycle_leaves_are_due_before_other_timers() {
    let left_due_at = |seed| {
        let (mut world, leader) = founded(seed);
        let steady = world.time() + 3_000 * MS;
        until(&mut world, |world| (world.is_whole() && world.time() >= steady).then_some(()));
        let at = (leader + 1) % 3;
        let now = world.now(at);
        // Only the leader runs, so its heartbeats queue up.
        for _ in 0..150 {
            let now = world.now(leader);
            world.members[leader].turn(REPLICATOR, now, &world.setting);
            world.setting.wires.advance(MS);
        }
        let replicator = &mut world.members[at].process.as_mut().unwrap().replicator;
        replicator.duty_cycle(now);
        let due_at = replicator.due_at(now.mono);
        (due_at != AT_ONCE).then_some(due_at.0)
    };
    assert_eq!((1..=SEEDS).filter_map(left_due_at).min(), Some(1));
}

#[test]
fn a_member_is_not_removed_while_another_may_lack_history() {
    let (mut world, at) = founded(1);
    until(&mut world, |world| world.is_whole().then_some(()));
    let lacking = (at + 1) % 3;
    let leaving = world.members[(at + 2) % 3].id;
    let process = world.members[lacking].process.as_mut().unwrap();
    process.asleep_until[SHADOW] = u64::MAX;
    process.node.shadow.fetch_history();
    let pass_time = |world: &mut World| {
        let end = world.time() + 2_000 * MS;
        until(world, |world| (world.time() >= end).then_some(()));
    };
    let is_removed = |world: &World| {
        world.primary().is_some_and(|(_, it)| !it.replicator.raft().config().members().has(leaving))
    };
    pass_time(&mut world);
    world.ask(at, ControlRequest::Members(MemberChange::Remove(leaving))).unwrap();
    pass_time(&mut world);
    assert!(!is_removed(&world));
    world.members[lacking].process.as_mut().unwrap().asleep_until[SHADOW] = 0;
    until(&mut world, |world| is_removed(world).then_some(()));
}

#[test]
fn a_member_notices_that_trades_of_the_day_are_evicted() {
    let (mut world, at) = founded(1);
    let small = (at + 1) % 3;
    world.setting.plan.trades_bytes_max = 1;
    world.setting.plan.snapshot.every_records = 100;
    world.end(small, 0);
    let evicted = |world: &World, at: usize| {
        world.members[at].process.as_ref()?.node.shadow.history_state()?.evicted_today
    };
    until(&mut world, |world| evicted(world, small));
    assert_eq!(evicted(&world, at), None);
}
