//! What a session tells the gateway's process about itself.

/// Why a session's connection ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Close {
    #[error("the firm logged out")]
    Logout,
    #[error("the gateway logged the firm out")]
    LoggedOut,
    #[error("the session's scheduled reset is due")]
    Schedule,
    #[error("the Logon was refused")]
    LogonRefused,
    #[error("the Logon was refused; the firm had logged out before")]
    RefusedAfterLogout,
    #[error("the firm's MsgSeqNum is too low")]
    TooLow,
    #[error("the firm broke the session's rules")]
    Protocol,
    #[error("the firm did not answer a TestRequest")]
    Silent,
    #[error("the firm reads too slowly")]
    SlowReader,
    #[error("no primary answers")]
    NoPrimary,
    #[error("another gateway has had the session")]
    TakenOver,
    #[error("the node has lost reports of the session")]
    HistoryLost,
    #[error("the venue has blocked the session, or still needs `gavel cluster upgrade`")]
    NotUpgraded,
    #[error("the venue was rolled back, and nobody has confirmed that for the session")]
    RolledBack,
    #[error("the venue was rolled back, and nobody has confirmed that for the session")]
    RolledBackAfterLogout,
}

impl Close {
    /// A word for the label of a metric.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Logout => "logout",
            Self::LoggedOut => "logged_out",
            Self::Schedule => "schedule",
            Self::LogonRefused | Self::RefusedAfterLogout => "logon_refused",
            Self::TooLow => "too_low",
            Self::Protocol => "protocol",
            Self::Silent => "silent",
            Self::SlowReader => "slow_reader",
            Self::NoPrimary => "no_primary",
            Self::TakenOver => "taken_over",
            Self::HistoryLost => "history_lost",
            Self::NotUpgraded => "not_upgraded",
            Self::RolledBack | Self::RolledBackAfterLogout => "rolled_back",
        }
    }

    /// True for an orderly end of the session, and false for a loss of its connection. Cancel on
    /// disconnect tells them apart.
    #[must_use]
    pub const fn is_logout(self) -> bool {
        matches!(
            self,
            Self::Logout | Self::Schedule | Self::RefusedAfterLogout | Self::RolledBackAfterLogout
        )
    }
}

/// A session's state, and its counts at this gateway.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Status {
    pub is_logged_on: bool,
    /// True if this connection's Logon reset the sequence numbers, on request or by configuration.
    pub was_reset_by_logon: bool,
    /// The next MsgSeqNum of the firm and of the venue, as far as this gateway has read the log.
    pub next_in: u64,
    pub next_out: u64,
    pub live_orders: u64,
    /// How many messages are still to be sent to the firm.
    pub unsent: u64,
    pub received: u64,
    /// All messages sent, including those in `resent`.
    pub sent: u64,
    /// Messages that got a Reject or a BusinessMessageReject.
    pub rejected: u64,
    pub garbled: u64,
    pub resent: u64,
    /// How often the firm was told that messages or numbers are lost.
    pub history_lost: u64,
}
