//! The profiles of a single node: load, faults and limits.
//!
//! Inputs -> outputs: a name -> a [`Profile`]; a profile and a seed -> the node's `Plan`.
//! Invariants: every fault is within the fault model, so every violation is a bug.
//! Not here: scheduling (world.rs).

use crate::node::faults::Fault;
use crate::shared::flow::SYMBOLS;
use crate::shared::habits::Habits;
use gavel_contract::{
    AckRule, BookPlan, JournalPlan, Plan, ReportStorePlan, RetransmitPlan, RingPlan, SessionPlan,
    SnapshotPlan, SymbolSpec,
};
use gavel_types::Random;
use gavel_types::{Price, Qty, StpInstruction, SymbolId};

/// The chunk size of the retransmission windows.
const CHUNK_BYTES: usize = 8 << 10;

/// The load and faults of a single node's run.
#[derive(Clone, Copy, Debug)]
pub struct Profile {
    /// The name for `--profile`.
    pub name: &'static str,
    /// The description that `--list` prints.
    pub about: &'static str,
    /// Clients, one session each.
    pub clients: usize,
    /// The least number of submitted messages.
    pub commands: u64,
    /// The least virtual duration.
    pub seconds: u64,
    /// The mean number of steps between two faults.
    pub fault_one_in_steps: u64,
    /// The faults, with their relative weights.
    pub faults: &'static [(Fault, u32)],
    /// Longest period without submissions (ns).
    pub quiet_ns: u64,
    /// Longest jump of time while all actors are idle (ns).
    pub jump_ns: u64,
    pub habits: Habits,
    /// Rings, sockets and windows are as small as they may be.
    pub is_tight: bool,
    /// True if reports may be declared lost: the report store is small, and file calls may fail.
    pub is_lossy: bool,
    /// How many of the clients use TLS.
    pub tls_clients: usize,
}

/// The clients' habits in a one-minute run.
const LIVELY: Habits = Habits {
    leaves_one_in: 300,
    away_ns: 1_000_000_000,
    finishes_one_in: 800,
    cod_window_ms: 1_000,
    is_forgotten: false,
    reads_notices: false,
    knows_memory: false,
    quotes: false,
};

/// Every fault but the last, `FileCallFails`, which only a profile that may lose reports can have.
const LOSSLESS_FAULTS: &[(Fault, u32)] = ALL_FAULTS.split_at(ALL_FAULTS.len() - 1).0;

const ALL_FAULTS: &[(Fault, u32)] = &[
    (Fault::CrashNode, 2),
    (Fault::CrashAtCall, 6),
    (Fault::StopNode, 1),
    (Fault::WriteFails, 1),
    (Fault::SlowDisk, 4),
    (Fault::FullDisk, 3),
    (Fault::CutConnection, 6),
    (Fault::ClientDies, 5),
    (Fault::ClientStalls, 4),
    (Fault::AgentSleeps, 6),
    (Fault::ClockSteps, 2),
    (Fault::SnapshotRots, 2),
    (Fault::FileCallFails, 6),
];

/// The first profile. The others name only what they change in it.
const STORM: Profile = Profile {
    name: "storm",
    about: "everything that may happen to one node",
    clients: 4,
    commands: 5_000,
    seconds: 60,
    fault_one_in_steps: 8_000,
    faults: LOSSLESS_FAULTS,
    quiet_ns: 1_500_000_000,
    jump_ns: 20_000_000,
    habits: LIVELY,
    is_tight: false,
    is_lossy: false,
    tls_clients: 0,
};

/// All profiles; the first is the default.
pub const PROFILES: &[Profile] = &[
    STORM,
    Profile {
        name: "calm",
        about: "no faults: any order of agents, completions and bytes",
        faults: &[],
        ..STORM
    },
    Profile {
        name: "crash",
        about: "crashes close upon each other, at any port call",
        clients: 3,
        fault_one_in_steps: 3_000,
        faults: &[
            (Fault::CrashNode, 1),
            (Fault::CrashAtCall, 8),
            (Fault::WriteFails, 1),
            (Fault::SnapshotRots, 1),
        ],
        ..STORM
    },
    Profile {
        name: "clients",
        about: "clients die, stall, and lose their connections",
        clients: 6,
        fault_one_in_steps: 3_000,
        faults: &[
            (Fault::CutConnection, 6),
            (Fault::ClientDies, 6),
            (Fault::ClientStalls, 4),
            (Fault::CrashAtCall, 1),
            (Fault::SnapshotRots, 1),
        ],
        ..STORM
    },
    Profile {
        name: "single",
        about: "one client, so that its messages alone say what the book must be",
        clients: 1,
        fault_one_in_steps: 6_000,
        habits: Habits { finishes_one_in: 0, cod_window_ms: 0, ..LIVELY },
        ..STORM
    },
    Profile {
        name: "tight",
        about: "as storm, with the smallest rings, sockets and windows, and files that fail",
        clients: 5,
        faults: ALL_FAULTS,
        is_tight: true,
        is_lossy: true,
        ..STORM
    },
    Profile {
        name: "tls",
        about: "as storm, with four of six clients in TLS",
        clients: 6,
        tls_clients: 4,
        ..STORM
    },
    Profile {
        name: "day",
        about: "24 hours: sessions come, go, finish, are forgotten; crashes every hour or so",
        clients: 8,
        seconds: 24 * 60 * 60,
        fault_one_in_steps: 30_000,
        quiet_ns: 600_000_000_000,
        jump_ns: 2_500_000_000,
        habits: Habits {
            leaves_one_in: 40,
            away_ns: 3 * 60 * 60 * 1_000_000_000,
            finishes_one_in: 100,
            cod_window_ms: 10_000,
            is_forgotten: true,
            reads_notices: false,
            knows_memory: false,
            quotes: false,
        },
        ..STORM
    },
    Profile {
        name: "countdown",
        about: "short worlds, so that each of their storage calls can fail in turn",
        clients: 2,
        commands: 300,
        seconds: 1,
        faults: &[(Fault::CrashNode, 1), (Fault::StopNode, 1)],
        is_lossy: true,
        ..STORM
    },
];

impl Profile {
    #[must_use]
    pub fn named(name: &str) -> Option<&'static Self> {
        PROFILES.iter().find(|profile| profile.name == name)
    }

    /// The session limit. Finished sessions and those with live orders keep their slots for long.
    fn sessions_max(&self) -> u32 {
        match (self.is_tight, self.habits.is_forgotten) {
            (_, true) => 256,
            (true, false) => 16,
            (false, false) => 32,
        }
    }

    /// True if a run is so short that it needs a shorter snapshot interval.
    fn is_short(&self) -> bool {
        self.commands < 1_000
    }

    /// A simulated book is small, so two seeds in three have short steps. A single client's book is
    /// compared with one that gets no timer records, so its work must end within its records.
    fn step_reports(&self, seed: u64) -> u32 {
        let nth = if self.clients == 1 { 0 } else { seed % 3 };
        [BookPlan::STEP_REPORTS, 4, 32][nth as usize]
    }

    /// Draws the node's limits.
    #[must_use]
    pub fn plan(&self, seed: u64, random: &mut Random) -> Plan {
        let mut depth = |least: u64, doublings: u64| {
            let doublings = if self.is_tight { 0 } else { random.below(doublings + 1) };
            (least << doublings) as usize
        };
        let ring = RingPlan {
            gateway_to_sequencer: depth(128, 3),
            control_to_sequencer: 8,
            sequencer_to_journal: depth(4, 8),
            sequencer_to_executor: depth(4, 8),
            executor_to_egress: depth(256, 3),
            gateway_to_egress: depth(128, 3),
            egress_to_gateway: 64,
        };
        let orders_max = if self.is_tight { 64 } else { 1_024 };
        Plan {
            starts_closed: false,
            is_recovered: false,
            book: BookPlan {
                symbols: (1..=SYMBOLS).map(symbol).collect(),
                levels_max: 64,
                step_reports: self.step_reports(seed),
                sessions_max: self.sessions_max(),
                ..BookPlan::for_orders(orders_max)
            },
            hours: Vec::new(),
            session: SessionPlan {
                sessions_max: self.sessions_max(),
                connections_max: 12,
                keepalive_min_ms: 100,
                keepalive_max_ms: 10_000,
                establish_timeout_ms: 2_000,
                cod_window_max_ms: 10_000,
                idle_expiry_ms: if self.habits.is_forgotten { 3_600_000 } else { 0 },
                throttle_per_s: if random.one_in(4) { 1 << random.between(6, 12) } else { 0 },
                throttle_burst: random.between(1, 200) as u32,
                needs_credentials: false,
            },
            retransmit: RetransmitPlan {
                pool_bytes: {
                    let least = 2 * self.sessions_max() as usize * CHUNK_BYTES;
                    if self.is_tight { least } else { least << random.below(2) }
                },
                chunk_bytes: CHUNK_BYTES,
                lag_max_bytes: if self.is_tight { 8 << 10 } else { 32 << 10 },
            },
            journal: JournalPlan {
                segment_bytes: (32 << 10) << random.below(2),
                block_bytes_max: 4_096 << random.below(4),
                blocks_in_flight_max: random.between(1, 8) as usize,
                seal_after_ms: random.between(1, 50) as u32,
                full_retry_ms: random.between(1, 50) as u32,
            },
            snapshot: SnapshotPlan {
                every_records: if self.is_short() { 60 } else { random.between(40, 600) },
                keep: random.between(1, 3) as u32,
                retry_ms: random.between(1, 50) as u32,
                scrub_bytes_per_s: 0,
            },
            reports: ReportStorePlan {
                bytes_max: if self.is_lossy { 96 << 10 } else { 64 << 20 },
                gather_bytes_max: (64 << 10) << random.below(4),
                pages: random.between(1, 8) as usize,
            },
            feed: None,
            trades_bytes_max: if self.is_lossy { 16 << 10 } else { 64 << 20 },
            ring,
            ack: AckRule::Local,
            lease_ms: 0,
            members: Vec::new(),
        }
    }

    /// Draws the size of a socket's buffer.
    #[must_use]
    pub fn socket_bytes(&self, random: &mut Random) -> usize {
        // Only a full socket leaves a record of TLS unsent, or cuts it.
        match (self.is_tight, self.tls_clients) {
            (true, _) => 2 << 10,
            (false, 0) => 4_096 << random.below(5),
            (false, _) => 1_024 << random.below(4),
        }
    }
}

fn symbol(n: u32) -> SymbolSpec {
    SymbolSpec {
        symbol: SymbolId(n),
        name: format!("SYM{n}"),
        tick: Price(10),
        lot: Qty(1),
        price_min: Price(10),
        price_max: Price(100_000),
        qty_max: Qty(1_000),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
    }
}
