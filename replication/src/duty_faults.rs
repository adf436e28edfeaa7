//! The ways in which a running member can fail a duty, and how much each harms a leader's clients.
//!
//! Not here: finding them, and what follows from them (health.rs).

/// Why a member makes no progress in one of its duties. The numbers are bits in a ping.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DutyFault {
    DiskFull = 0,
    /// Records or a vote wait to be stored, and no write completes.
    StorageStalled = 1,
    /// A hot thread does not run.
    TileStalled = 2,
    /// The clock differs from the voters' median by more than the bound.
    ClockOff = 3,
    /// The order address is gone, or its interface is down or has no carrier.
    OrderLinkDown = 4,
    /// A majority of the voters cannot connect to the order address.
    OrdersUnreachable = 5,
    /// The shadow hangs or has stopped.
    ShadowStalled = 6,
    /// No line of a channel of the feed can send.
    FeedDown = 7,
    /// The node leads, and each answer to its heartbeats comes after the lease that it would give.
    NoLease = 8,
}

impl DutyFault {
    const ALL: [Self; 9] = [
        Self::DiskFull,
        Self::StorageStalled,
        Self::TileStalled,
        Self::ClockOff,
        Self::OrderLinkDown,
        Self::OrdersUnreachable,
        Self::ShadowStalled,
        Self::FeedDown,
        Self::NoLease,
    ];

    fn harm(self) -> Harm {
        match self {
            // With one of these a node does not lead at all (fitness.rs), so it is not compared.
            Self::DiskFull | Self::TileStalled | Self::ClockOff => Harm::None,
            // Only a leader can have it, so any other member would seem healthier.
            Self::NoLease => Harm::None,
            Self::FeedDown => Harm::NoFeed,
            Self::ShadowStalled => Harm::NoHistory,
            Self::StorageStalled | Self::OrderLinkDown | Self::OrdersUnreachable => Harm::NoTrading,
        }
    }
}

/// What clients would lack if a member led, least harm first. The numbers are sent in pings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Harm {
    #[default]
    None = 0,
    NoFeed = 1,
    /// Resends, drop copies and operators' reads get no answer.
    NoHistory = 2,
    NoTrading = 3,
}

impl Harm {
    pub(crate) fn from_code(code: u8) -> Self {
        match code {
            0 => Self::None,
            1 => Self::NoFeed,
            2 => Self::NoHistory,
            _ => Self::NoTrading,
        }
    }
}

/// A set of [`DutyFault`]s. A member is healthy while its set is empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DutyFaults(pub(crate) u16);

impl DutyFaults {
    /// Adds the fault if `is_present`.
    pub fn add_if(&mut self, fault: DutyFault, is_present: bool) {
        self.0 |= u16::from(is_present) << fault as u16;
    }

    #[must_use]
    pub fn has(self, fault: DutyFault) -> bool {
        (self.0 >> fault as u16) & 1 == 1
    }

    pub fn iter(self) -> impl Iterator<Item = DutyFault> {
        DutyFault::ALL.into_iter().filter(move |fault| self.has(*fault))
    }

    /// True unless a fault keeps the member from storing records.
    #[must_use]
    pub fn can_store(self) -> bool {
        !self.has(DutyFault::DiskFull) && !self.has(DutyFault::StorageStalled)
    }

    pub(crate) fn harm(self) -> Harm {
        self.iter().map(DutyFault::harm).max().unwrap_or_default()
    }
}

/// Counts the checks for which work has waited without progress. It counts checks and not time, so
/// that a pause of the whole process is no stall.
#[derive(Clone, Copy, Debug, Default)]
pub struct StallCounter {
    progress: u64,
    checks: u64,
}

impl StallCounter {
    /// Takes a number that changes with all progress. Returns the checks since the last change.
    pub fn check(&mut self, progress: u64, has_work: bool) -> u64 {
        let is_stalled = has_work && progress == self.progress;
        self.checks = if is_stalled { self.checks + 1 } else { 0 };
        self.progress = progress;
        self.checks
    }
}
