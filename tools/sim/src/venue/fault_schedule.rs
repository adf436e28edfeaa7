//! The faults of a venue. Datagrams are always lost, doubled and delayed, clocks always drift, and
//! every crash tears or loses the writes in flight.
//!
//! Inputs -> outputs: random numbers -> a fault, applied to the world.
//! Invariants: every fault ends, or the operator repairs it. A disk is lost or damaged only while
//! the cluster is healthy and can spare it.
//! Limits: [`FAULT_NS`], [`GAP_NS`].
//! Not here: which classes a profile has (profile.rs).

use super::cascades::ISOLATION_NS;
use super::clocks::JUMP_NS_MAX;
use super::member::{AGENTS, Process};
use super::world::{MS, World};
use crate::shared::check::Verdict;
use gavel_contract::{CopyRule, FileName, LogReader, StoreFaultKind};
use gavel_raft::NodeSet;
use gavel_replication::ControlRequest;
use gavel_types::{Nanos, Term};

/// Longest fault, and longest time between two.
const FAULT_NS: u64 = 3_000 * MS;
const GAP_NS: u64 = 5_000 * MS;
/// The most port calls before an armed crash or failure happens.
const CALLS: u64 = 40;

/// A set of faults that a profile enables together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    /// One node, link or client is affected for a while.
    Single,
    /// Several nodes are affected at once. With this class, faults also overlap.
    Correlated,
    /// All nodes crash while their disks are behind.
    Blackout,
    /// A client crashes, and may lose its checkpoint.
    ClientLoss,
    /// Durable data is lost.
    DiskLoss,
    Members,
    /// A member's state goes wrong.
    Divergence,
    /// The primary is impaired, and must be replaced.
    Grey,
    /// Members fail one of their duties, and go on with the others.
    Partial,
    /// Nobody reaches a standby's order address when the primary hands over.
    Unreachable,
    /// An order kills every process that applies it.
    Poison,
    /// An order kills only the processes of some members, whose builds have a bug.
    Builds,
    /// Members begin with the first matching rules.
    Upgrade,
    /// Limits and leases are changed node by node.
    Settings,
    /// Old images, lost writes, rot in a running node, slow transfers, paused virtual machines.
    Hardware,
    /// The cluster is restored from a backup.
    Restore,
    /// A new cluster is founded from the log of a member that lags.
    Anew,
    /// A standby's log is damaged in a way that recovery must notice.
    Damage,
    /// Several faults follow each other closely.
    Cascade,
    /// A host stops with all its clocks. This is beyond the fault model.
    Freeze,
    /// The clocks that measure leases jump. This is beyond the fault model.
    ClockJump,
    /// No fault: an operator changes the market, and clients read notices.
    Operators,
    /// No fault: the venue has a feed, and the firms send orders of every kind.
    Feed,
    /// No fault: the operator and the firms use products, scoped limits and auction orders.
    Products,
    /// No fault: instruments are funded, and a custodian moves money.
    Ledger,
    /// No fault: elections, heartbeats and leases have a node's default timings.
    Shipped,
    /// No fault: clients send mass quotes, and set and reset their protection.
    Quotes,
}

/// A scheduled event. The numbers are indexes into the list of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Timed {
    Fault,
    Reconnect(usize, usize),
    RepairDisk(usize),
    Resign(usize),
    End(usize),
    Isolate(usize),
    JumpAhead(usize),
    EndMaintenance(usize),
    Replaced(usize, Term),
    Disk(super::disks::Step),
    GoOnFrom(usize),
    Partial(super::partial_failures::Step),
}

/// A fault's targets and duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Hit {
    /// The index of the member, which is usually the primary.
    pub(super) at: usize,
    /// The index of a different member.
    pub(super) other: usize,
    pub(super) client: usize,
    pub(super) ns: u64,
    pub(super) until: u64,
    /// Random bits for the fault's own choices.
    pub(super) draw: u64,
}

/// A fault's name, class, weight and action. The action returns None if it is impossible now.
type Fault = (&'static str, Class, u32, fn(&mut World, Hit) -> Option<()>);

const FAULTS: &[Fault] = &[
    ("crash", Class::Single, 4, World::crash),
    ("crash_at_call", Class::Single, 6, World::crash_at_call),
    ("stop", Class::Single, 2, World::stop),
    ("pause", Class::Single, 3, World::pause),
    ("suspend", Class::Single, 2, World::suspend),
    ("agent_sleeps", Class::Single, 4, World::starve),
    ("isolate", Class::Single, 6, |world, hit| world.split(hit, 1 << hit.at)),
    ("partial", Class::Single, 2, World::disconnect),
    ("false_suspicion", Class::Single, 2, |world, hit| {
        world.disconnect(Hit { until: world.time() + MS, ..hit })
    }),
    ("one_way", Class::Single, 3, World::one_way),
    ("lossy_link", Class::Single, 2, World::lose_packets),
    ("disk_stall", Class::Single, 3, World::stall_disk),
    ("full_disk", Class::Single, 3, World::fill_disk),
    ("write_fails", Class::Single, 1, World::fail_write),
    ("file_call_fails", Class::Single, 2, World::fail_file_call),
    ("clock_steps", Class::Single, 2, World::step_clock),
    ("transfer", Class::Single, 2, |world, hit| world.ask(hit.at, ControlRequest::Transfer(None))),
    ("promote", Class::Single, 1, |world, hit| world.ask(hit.other, ControlRequest::Promote)),
    ("maintenance", Class::Single, 1, World::maintain),
    ("rule_change", Class::Single, 6, World::change_rule),
    ("cut_connection", Class::Single, 2, World::cut_client),
    ("client_stalls", Class::Single, 1, World::stall_client),
    ("split", Class::Correlated, 2, |world, hit| world.split(hit, hit.draw)),
    ("crash_all", Class::Correlated, 1, World::crash_all),
    ("client_dies", Class::ClientLoss, 2, World::kill_client),
    ("wipe", Class::DiskLoss, 5, World::wipe),
    ("rot", Class::DiskLoss, 4, World::rot_log),
    ("snapshot_rots", Class::DiskLoss, 2, World::rot_snapshot),
    ("diverge", Class::Divergence, 30, World::diverge),
    ("impair", Class::Grey, 1, World::impair),
    ("upgrade", Class::Upgrade, 10, World::upgrade_member),
    ("upgrade_rules", Class::Upgrade, 30, |world, hit| {
        world.ask(hit.at, ControlRequest::UpgradeRules)
    }),
    ("destroy", Class::Members, 6, World::destroy),
    ("member_change", Class::Members, 50, World::change_members),
    ("raise_limit", Class::Settings, 12, World::raise_limit),
    ("change_lease", Class::Settings, 4, World::change_lease),
    ("reset_all_links", Class::Settings, 4, World::reset_links),
    ("old_image", Class::Hardware, 25, World::old_image),
    ("lost_write", Class::Hardware, 25, World::lose_write),
    ("live_rot", Class::Hardware, 15, World::rot_live),
    ("slow_transfer", Class::Hardware, 15, World::slow_transfer),
    ("machine_pause", Class::Hardware, 25, World::pause_machine),
    ("restore", Class::Restore, 60, World::back_up_or_restore),
    ("old_members_return", Class::Restore, 30, World::bring_old_members_back),
    ("begin_anew", Class::Anew, 30, World::begin_anew),
    ("misdirected", Class::Damage, 25, World::misdirect_write),
    ("lost_tail", Class::Damage, 25, World::lose_tail),
    ("flaps", Class::Cascade, 10, World::flap),
    ("transfer_cut", Class::Cascade, 15, World::cut_transfer),
    ("lost_change", Class::Cascade, 25, World::lose_change),
    ("usurp", Class::Cascade, 15, World::usurp),
    ("interregnum", Class::Cascade, 15, World::interregnum),
    ("crash_unsynced", Class::Cascade, 10, World::crash_unsynced),
    ("stop_host", Class::Freeze, 50, World::stop_host),
    ("clock_jump", Class::ClockJump, 40, World::jump_clocks),
    ("jump_in_hold_back", Class::ClockJump, 20, World::jump_in_hold_back),
    ("blackout", Class::Blackout, 12, World::black_out),
    ("duty_fails", Class::Partial, 1, World::fail_duty),
    ("poison", Class::Poison, 12, |world, _| world.plant_poison(NodeSet::EMPTY)),
    ("poison_some", Class::Builds, 24, World::poison_some),
    ("standby_unreachable", Class::Unreachable, 1, World::cut_off_standby),
];

/// The names of all faults of venues.
pub fn fault_names() -> impl Iterator<Item = &'static str> {
    FAULTS.iter().map(|(name, ..)| *name)
}

impl World {
    pub(super) fn happen(&mut self, timed: Timed) -> Verdict {
        match timed {
            Timed::Fault if self.profile.faults.is_empty() => {}
            Timed::Fault => self.fault(),
            Timed::Reconnect(one, other) => self.setting.wires.set_cut(one + 1, other + 1, false),
            Timed::RepairDisk(at) => {
                self.set_stalled(at, false);
                self.members[at].disk.set_full(0);
                self.members[at].disk.set_files_full(false);
            }
            Timed::Resign(at) => _ = self.ask(at, ControlRequest::Resign),
            Timed::End(at) => self.end(at, 100 * MS),
            Timed::Isolate(at) => self.partition(1 << at, self.time() + ISOLATION_NS),
            Timed::JumpAhead(at) => self.jump(at, JUMP_NS_MAX as i64),
            Timed::EndMaintenance(at) => _ = self.ask(at, ControlRequest::Maintenance(false)),
            Timed::Replaced(at, term) => return self.check_replaced(at, term),
            Timed::Disk(step) => return self.take_step(step),
            Timed::Partial(step) => return self.take_partial_step(step),
            Timed::GoOnFrom(at) => self.go_on_from(at),
        }
        Ok(())
    }

    fn fault(&mut self) {
        let (number, mut random) = self.schedule.next_fault();
        let time = self.time();
        // Most gaps are far below the bound, so that faults overlap.
        let gap_ns = random.below(GAP_NS) >> (2 * random.below(3));
        self.agenda.push((time + gap_ns, Timed::Fault));
        let has = |class| self.profile.has(class);
        let weights: Vec<_> = FAULTS.iter().map(|it| if has(it.1) { it.2 } else { 0 }).collect();
        let (name, _, _, inflict) = FAULTS[random.weighted(&weights)];
        let hosts = self.members.len();
        let ns = 1 + (random.below(FAULT_NS) >> random.below(4));
        let any = random.index(hosts);
        let spares_primary = random.one_in(3);
        let at = self.primary().filter(|_| !spares_primary).map_or(any, |(at, _)| at);
        let other = (at + 1 + random.index(hosts - 1)) % hosts;
        let client = random.index(self.clients.len());
        let hit = Hit { at, other, client, ns, until: time + ns, draw: random.word() };
        let may_come = has(Class::Correlated) || (time > self.faults_end && self.is_whole());
        if may_come && self.reduction.has_fault(number, name) && inflict(self, hit).is_some() {
            self.faults_end = self.faults_end.max(hit.until + 500 * MS);
            self.schedule.record(number, name);
            self.note(format!("fault {number}: {name}, node {}, {} ms", at + 1, ns / MS));
        }
    }

    /// Sometimes pauses a minority for longer than a new cluster waits for it.
    pub(super) fn disturb_founding(&mut self) {
        if self.profile.has(Class::Correlated) && self.random.one_in(8) {
            let until = self.time() + 2 * FAULT_NS;
            let voters = self.profile.voters;
            for member in self.members.iter_mut().take(voters).skip(voters / 2 + 1) {
                member.paused_until = member.paused_until.max(until);
            }
            self.note("a minority pauses while the cluster is founded".into());
        }
    }

    fn process(&mut self, at: usize) -> Option<&mut Process> {
        self.members[at].process.as_mut()
    }

    pub(super) fn ask(&mut self, at: usize, request: ControlRequest) -> Option<()> {
        self.members[at].ask(request).then_some(())
    }

    fn crash(&mut self, hit: Hit) -> Option<()> {
        self.process(hit.at)?;
        self.end(hit.at, hit.ns);
        Some(())
    }

    fn crash_at_call(&mut self, hit: Hit) -> Option<()> {
        self.process(hit.at).map(|process| process.crash.set(1 + hit.draw % CALLS))
    }

    fn crash_all(&mut self, hit: Hit) -> Option<()> {
        (0..self.members.len()).for_each(|at| self.end(at, (hit.draw >> at) % hit.ns));
        Some(())
    }

    /// Stalls every disk and then ends every process, so that the newest orders are on no disk.
    fn black_out(&mut self, hit: Hit) -> Option<()> {
        let end = self.time() + hit.ns / 8;
        for at in 0..self.members.len() {
            self.set_stalled(at, true);
            self.agenda.extend([(end, Timed::End(at)), (end + MS, Timed::RepairDisk(at))]);
        }
        Some(())
    }

    /// Stops a member as SIGTERM does: it hands over, gives up its lease, and exits.
    fn stop(&mut self, Hit { at, .. }: Hit) -> Option<()> {
        self.ask(at, ControlRequest::Transfer(None))?;
        let time = self.time();
        self.agenda
            .extend([(time + 50 * MS, Timed::Resign(at)), (time + 100 * MS, Timed::End(at))]);
        Some(())
    }

    pub(super) fn pause(&mut self, hit: Hit) -> Option<()> {
        let is_running = self.members[hit.at].paused_until <= self.time();
        is_running.then(|| self.members[hit.at].paused_until = hit.until)
    }

    /// Suspends a host: the process pauses, and so does its raw clock.
    fn suspend(&mut self, hit: Hit) -> Option<()> {
        self.pause(hit).map(|()| self.setting.wires.suspend(hit.at + 1, hit.ns))
    }

    fn starve(&mut self, hit: Hit) -> Option<()> {
        self.process(hit.at).map(|it| it.asleep_until[hit.draw as usize % AGENTS] = hit.until)
    }

    /// Silently partitions the members whose bits are set in `side` from the others.
    pub(super) fn split(&mut self, hit: Hit, side: u64) -> Option<()> {
        self.partition(side, hit.until);
        Some(())
    }

    pub(super) fn partition(&self, side: u64, until: u64) {
        for from in 0..self.members.len() {
            for to in (0..self.members.len()).filter(|to| (side >> from ^ side >> to) & 1 == 1) {
                self.setting.wires.block(from + 1, to + 1, until);
            }
        }
    }

    /// Closes all connections between a member and its peers.
    pub(super) fn reset_links(&mut self, hit: Hit) -> Option<()> {
        let mut others = (0..self.members.len()).filter(|other| *other != hit.at);
        others.try_for_each(|other| self.disconnect(Hit { other, ..hit }))
    }

    fn one_way(&mut self, hit: Hit) -> Option<()> {
        let one = hit.at + 1;
        let other = hit.other + 1;
        let (from, to) = if hit.draw & 1 == 0 { (one, other) } else { (other, one) };
        self.setting.wires.block(from, to, hit.until);
        Some(())
    }

    /// Closes the connections between two members, and notifies both.
    fn disconnect(&mut self, hit: Hit) -> Option<()> {
        self.setting.wires.set_cut(hit.at + 1, hit.other + 1, true);
        self.agenda.push((hit.until, Timed::Reconnect(hit.at, hit.other)));
        Some(())
    }

    fn lose_packets(&mut self, hit: Hit) -> Option<()> {
        self.setting.wires.set_lossy(hit.at + 1, hit.until);
        Some(())
    }

    pub(super) fn set_stalled(&self, at: usize, is_stalled: bool) {
        self.members[at].disk.set_stalled(is_stalled);
        self.members[at].votes.borrow_mut().is_stalled = is_stalled;
    }

    pub(super) fn stall_disk(&mut self, hit: Hit) -> Option<()> {
        self.process(hit.at)?;
        self.set_stalled(hit.at, true);
        self.agenda.push((hit.until, Timed::RepairDisk(hit.at)));
        Some(())
    }

    fn fill_disk(&mut self, hit: Hit) -> Option<()> {
        self.process(hit.at)?;
        self.members[hit.at].disk.set_full(u32::MAX);
        self.members[hit.at].disk.set_files_full(true);
        self.agenda.push((hit.until, Timed::RepairDisk(hit.at)));
        Some(())
    }

    fn fail_write(&mut self, hit: Hit) -> Option<()> {
        self.process(hit.at)?;
        self.members[hit.at].disk.fail_write_after(hit.draw % 3);
        Some(())
    }

    fn fail_file_call(&mut self, hit: Hit) -> Option<()> {
        self.process(hit.at)?.node.shadow.machine()?;
        self.members[hit.at].disk.fail_file_call_after(hit.draw % CALLS, StoreFaultKind::Io);
        Some(())
    }

    fn step_clock(&mut self, hit: Hit) -> Option<()> {
        self.members[hit.at].skew_ns = (hit.draw % (4_000 * MS)) as i64 - (2_000 * MS) as i64;
        Some(())
    }

    fn maintain(&mut self, hit: Hit) -> Option<()> {
        self.agenda.push((hit.until, Timed::EndMaintenance(hit.at)));
        self.ask(hit.at, ControlRequest::Maintenance(true))
    }

    fn change_rule(&mut self, hit: Hit) -> Option<()> {
        let first = self.profile.rule;
        let most = self.profile.voters as u8 / 2 + 1;
        let counted = CopyRule::of(most + (hit.draw >> 8 & 1) as u8, most + 1).ok()?;
        let is_first = self.process(hit.at)?.replicator.status().rule.rule == first;
        let other = if hit.draw & 1 == 0 { counted } else { CopyRule::QUORUM };
        self.ask(hit.at, ControlRequest::Rule(if is_first { other } else { first }))
    }

    fn cut_client(&mut self, hit: Hit) -> Option<()> {
        let (client, place) = &mut self.clients[hit.client];
        client.cut(&self.members[*place].net).then_some(())
    }

    fn stall_client(&mut self, hit: Hit) -> Option<()> {
        self.clients[hit.client].0.stall(Nanos(hit.until));
        Some(())
    }

    fn kill_client(&mut self, hit: Hit) -> Option<()> {
        self.clients[hit.client].0.doom(hit.ns);
        Some(())
    }

    /// Ends a member's process, if the cluster can spare its disk.
    pub(super) fn lose_disk(&mut self, hit: Hit) -> Option<()> {
        self.can_spare_a_disk().then(|| self.crash(hit))??;
        self.operator.is_healing = true;
        Some(())
    }

    fn wipe(&mut self, hit: Hit) -> Option<()> {
        self.lose_disk(hit)?;
        self.members[hit.at].install(&self.setting, self.operator.members);
        Some(())
    }

    /// Destroys a host, which never returns.
    fn destroy(&mut self, hit: Hit) -> Option<()> {
        self.lose_disk(hit).map(|()| self.members[hit.at].starts_at = None)
    }

    fn rot_log(&mut self, hit: Hit) -> Option<()> {
        self.lose_disk(hit)?;
        let member = &mut self.members[hit.at];
        let segments = member.disk.reader().segments().ok()?;
        let info = segments.iter().rev().nth((hit.draw >> 40) as usize % 4)?;
        member.disk.flip_bit(info.segment, hit.draw.checked_rem(info.bytes)?, 0);
        member.is_damaged = true;
        Some(())
    }

    fn rot_snapshot(&mut self, hit: Hit) -> Option<()> {
        self.lose_disk(hit)?;
        let member = &mut self.members[hit.at];
        let names = member.disk.file_names();
        let name = names.into_iter().rfind(|name| matches!(name, FileName::Snapshot(_)))?;
        let at = hit.draw.checked_rem(member.disk.file_bytes(name)?.len() as u64)?;
        member.is_damaged = true;
        member.disk.flip_file_bit(name, at, 0).then_some(())
    }
}
