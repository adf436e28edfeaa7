//! Exit statuses of a node, each with one meaning, and the error that carries one.

/// Stopped because it was asked to.
pub const OK: u8 = 0;
/// The command line or the configuration is wrong.
pub const USAGE: u8 = 2;
/// The data directory cannot be used: permissions, another process, not enough room.
pub const DIRECTORY: u8 = 3;
/// Recovery refused the log: serving from it could lose or repeat an order.
pub const RECOVERY: u8 = 4;
/// The address cannot be listened on.
pub const ADDRESS: u8 = 5;
/// A write or sync of the log failed while running: never retried (ARCHITECTURE.md, invariant
/// 7). Or a member has stopped before its disk had the records that it had confirmed.
pub const STORAGE: u8 = 6;

/// Why a node did not start, or ended.
#[derive(Debug)]
pub struct Failure {
    /// Exit status.
    pub code: u8,
    /// The message for the operator.
    pub what: String,
}

impl Failure {
    pub(crate) fn new(code: u8, what: impl std::fmt::Display) -> Self {
        Self { code, what: what.to_string() }
    }

    pub(crate) fn usage(what: impl std::fmt::Display) -> Self {
        Self::new(USAGE, what)
    }

    pub(crate) fn directory(what: impl std::fmt::Display) -> Self {
        Self::new(DIRECTORY, what)
    }
}

/// Explains a failure to spawn a thread, for which the OS says only "Resource temporarily
/// unavailable".
pub(crate) fn no_thread(error: std::io::Error) -> Failure {
    let what = format!(
        "a thread cannot be started: {error}. Raise the limit on threads (ulimit -u, systemd \
         TasksMax, docker --pids-limit), or on memory (ulimit -v, -l)"
    );
    Failure::usage(what)
}
