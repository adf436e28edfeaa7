//! The faults that are injected into a single node and its clients. The node must tolerate all.
//!
//! Not here: their injection (fault_schedule.rs).

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// The host fails between two duty cycles.
    CrashNode,
    /// The host fails right after some call of a port.
    CrashAtCall,
    /// The node shuts down in order, and restarts.
    StopNode,
    /// A write fails: the process must end.
    WriteFails,
    /// Nothing completes on the disk for a while.
    SlowDisk,
    /// No segment can be made for a while.
    FullDisk,
    /// The network drops a connection.
    CutConnection,
    /// A client crashes, and restarts with or without its checkpoint.
    ClientDies,
    /// A client neither reads nor writes for a while.
    ClientStalls,
    /// An agent gets no turn for a while.
    AgentSleeps,
    /// UTC steps, forwards or backwards.
    ClockSteps,
    /// A call to the store of snapshots and reports fails.
    FileCallFails,
    /// A bit flips in the newest snapshot, while an older one is intact.
    SnapshotRots,
}

impl Fault {
    /// Every fault, with its name in results and in `--without`.
    pub const NAMED: [(Self, &'static str); 13] = [
        (Self::CrashNode, "crash_node"),
        (Self::CrashAtCall, "crash_at_call"),
        (Self::StopNode, "stop_node"),
        (Self::WriteFails, "write_fails"),
        (Self::SlowDisk, "slow_disk"),
        (Self::FullDisk, "full_disk"),
        (Self::CutConnection, "cut_connection"),
        (Self::ClientDies, "client_dies"),
        (Self::ClientStalls, "client_stalls"),
        (Self::AgentSleeps, "agent_sleeps"),
        (Self::ClockSteps, "clock_steps"),
        (Self::FileCallFails, "file_call_fails"),
        (Self::SnapshotRots, "snapshot_rots"),
    ];

    #[must_use]
    pub fn name(self) -> &'static str {
        Self::NAMED.iter().find(|(fault, _)| *fault == self).expect("every fault has a name").1
    }
}
