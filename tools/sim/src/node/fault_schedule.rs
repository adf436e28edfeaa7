//! Injects the faults of a single node.
//!
//! Inputs -> outputs: random numbers -> a fault, applied to the world and recorded.
//! Invariants: every fault ends, or a later restart repairs it.
//! Limits: the longest durations below.
//! Not here: the rates and weights of faults (profile.rs).

use crate::node::faults::Fault;
use crate::node::world::World;
use crate::shared::timeline::Happened;
use gavel_contract::{FileName, StoreFaultKind};
use gavel_types::Nanos;

const SLOW_DISK_NS: u64 = 3_000_000_000;
const FULL_DISK_NS: u64 = 800_000_000;
const DEAD_CLIENT_NS: u64 = 500_000_000;
const STALLED_CLIENT_NS: u64 = 5_000_000_000;
const SLEEP_NS: u64 = 1_500_000_000;
const CLOCK_STEP_NS: u64 = 2_000_000_000;
const STOP_NS: u64 = 600_000_000;
/// The most file calls before an injected failure happens.
const FAILING_CALLS: u64 = 40;
/// The most I/O calls before an injected crash happens.
const CRASH_CALLS: u64 = 24;

impl World {
    /// Draws and injects one of the profile's faults.
    pub(crate) fn inject_fault(&mut self) {
        let (number, random) = self.schedule.next_fault();
        // Use the fault's own random stream, so that leaving the fault out changes no other random
        // draw.
        let usual = std::mem::replace(&mut self.random, random);
        // Most gaps are short, so that faults overlap. The mean is the profile's.
        let steps = self.steps;
        let most = 4 * self.profile.fault_one_in_steps;
        self.next_fault_at = steps + 1 + (self.random.below(most) >> self.random.below(4));
        let weights = self.profile.faults.iter().map(|(_, weight)| *weight).collect::<Vec<_>>();
        let (fault, _) = self.profile.faults[self.random.weighted(&weights)];
        if self.reduction.has_fault(number, fault.name()) && self.inject(fault) {
            self.schedule.record(number, fault.name());
            let what = format!("fault {number}: {}", fault.name());
            self.checkers.borrow_mut().timeline.note(Happened::Fault { what });
        }
        self.random = usual;
    }

    /// Draws a future time within the bound, usually far below it.
    fn soon(&mut self, bound_ns: u64) -> Nanos {
        let bound = bound_ns >> (2 * self.random.below(4));
        Nanos(self.time.0 + 1 + self.random.below(bound))
    }

    /// Injects the fault; false if it has no target.
    fn inject(&mut self, fault: Fault) -> bool {
        let client = self.random.index(self.clients.len());
        match fault {
            Fault::CrashNode if self.node.is_some() => self.crash(),
            Fault::CrashAtCall => {
                let calls = self.random.below(CRASH_CALLS);
                let Some(node) = &self.node else { return false };
                node.crash.set(calls);
            }
            Fault::StopNode => {
                let at = self.soon(STOP_NS);
                let Some(node) = &mut self.node else { return false };
                node.assembly.handles.stop.set(true);
                self.stop_at = at;
            }
            Fault::WriteFails if self.node.is_some() => {
                self.disk.fail_write_after(self.random.below(3));
            }
            Fault::SlowDisk => {
                self.stalled_until = self.soon(SLOW_DISK_NS);
                self.disk.set_stalled(true);
            }
            Fault::FullDisk => {
                self.full_until = self.soon(FULL_DISK_NS);
                self.disk.set_full(u32::MAX);
                // Only a lossy profile may lose stored reports to a full disk.
                self.disk.set_files_full(self.profile.is_lossy);
            }
            Fault::FileCallFails => {
                let calls = self.random.below(FAILING_CALLS);
                self.disk.fail_file_call_after(calls, StoreFaultKind::Io);
            }
            Fault::SnapshotRots => {
                let Some(index) = self.snapshots.may_rot(&self.disk) else { return false };
                let name = FileName::Snapshot(index);
                let bytes = self.disk.file_bytes(name).map_or(0, |bytes| bytes.len() as u64);
                let at = self.random.below(bytes);
                let bit = self.random.below(8) as u8;
                self.snapshots.rot(index);
                return self.disk.flip_file_bit(name, at, bit);
            }
            Fault::CutConnection => return self.clients[client].cut(&self.net),
            Fault::ClientDies => {
                let for_ns = self.soon(DEAD_CLIENT_NS).since(self.time);
                if self.random.one_in(2) {
                    self.clients[client].doom(for_ns);
                } else {
                    let until = Nanos(self.time.0 + for_ns);
                    self.clients[client].die(until, &self.net, &mut self.random);
                }
            }
            Fault::ClientStalls => {
                let until = self.soon(STALLED_CLIENT_NS);
                self.clients[client].stall(until);
            }
            Fault::AgentSleeps => {
                let until = self.soon(SLEEP_NS);
                let agent = self.random.index(self.asleep_until.len());
                self.asleep_until[agent] = until;
            }
            Fault::ClockSteps => {
                let step = self.random.below(2 * CLOCK_STEP_NS) as i64 - CLOCK_STEP_NS as i64;
                self.skew_ns += step;
            }
            Fault::CrashNode | Fault::WriteFails => return false,
        }
        true
    }
}
