//! The exit status of a tool, and which errors lead to which status.

use gavel_client::{ClientError, DisconnectReason};
use gavel_types::{EstablishmentRejectCode, NegotiationRejectCode};
use std::process::ExitCode;

/// An error that shows that the node violated a guarantee. It gives exit status 1, not 2.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Broken {
    /// The node's log lacks reports that it had sent.
    RolledBack,
    /// The node broke a rule of the session.
    Protocol(&'static str),
}

impl std::fmt::Display for Broken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::RolledBack => f.write_str(
                "the venue was rolled back: the node's log lacks reports that it had sent",
            ),
            Self::Protocol(rule) => write!(f, "the node broke the session: {rule}"),
        }
    }
}

impl std::error::Error for Broken {}

/// Converts a client error, so that a protocol violation becomes [`Broken`] and a refused session
/// names the configuration key behind it.
pub fn judge(error: ClientError) -> anyhow::Error {
    match error {
        ClientError::Fatal(DisconnectReason::Protocol(rule)) => Broken::Protocol(rule).into(),
        ClientError::Fatal(reason) => match in_the_way(&reason) {
            Some(key) => anyhow::Error::from(ClientError::Fatal(reason)).context(key),
            None => ClientError::Fatal(reason).into(),
        },
        other => other.into(),
    }
}

/// Explains a refused session by the node's configuration.
fn in_the_way(reason: &DisconnectReason) -> Option<&'static str> {
    match reason {
        DisconnectReason::NegotiationRejected(NegotiationRejectCode::NoRoom) => Some(
            "the node has no room for another session (sessions.sessions_max, or the firm's \
             share). `gavel trade --cancel-only` can cancel the orders that keep sessions alive",
        ),
        DisconnectReason::NegotiationRejected(NegotiationRejectCode::Credentials)
        | DisconnectReason::EstablishmentRejected(EstablishmentRejectCode::Credentials) => Some(
            "the node requires an authorised key: give --key one that `gavel venue key show` lists \
             (in plain text it must be allowed that). A venue without keys takes only root and the \
             node's user, on its own host. The node's event `logon_refused` has the cause",
        ),
        DisconnectReason::EstablishmentRejected(EstablishmentRejectCode::KeepaliveInterval) => {
            Some(
                "the node refuses this keep-alive interval (sessions.keepalive_min_ms, \
                 keepalive_max_ms)",
            )
        }
        _ => None,
    }
}

/// Exit status of `gavel`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Status 0: the work is done, and every check has passed.
    Success,
    /// Status 1: a check failed, or a figure fell short.
    Failure,
    /// Status 2: the work could not be done.
    CouldNotRun,
}

impl Outcome {
    /// The outcome of a verb that failed with this error.
    #[must_use]
    pub fn of(error: &anyhow::Error) -> Self {
        if error.is::<Broken>() { Self::Failure } else { Self::CouldNotRun }
    }

    /// [`Outcome::Success`] if `has_passed`, else [`Outcome::Failure`].
    #[must_use]
    pub fn success_if(has_passed: bool) -> Self {
        if has_passed { Self::Success } else { Self::Failure }
    }
}

impl From<Outcome> for ExitCode {
    fn from(outcome: Outcome) -> Self {
        Self::from(match outcome {
            Outcome::Success => 0,
            Outcome::Failure => 1,
            Outcome::CouldNotRun => 2,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_violated_guarantee_is_status_1_and_an_unreachable_node_status_2() {
        let fatal = ClientError::Fatal(DisconnectReason::Protocol("a rule"));
        assert_eq!(Outcome::of(&judge(fatal).context("polling")), Outcome::Failure);
        assert_eq!(Outcome::of(&Broken::RolledBack.into()), Outcome::Failure);
        let attempts = 3;
        let last = DisconnectReason::PeerClosed;
        let gone = ClientError::GaveUp { attempts, last };
        assert_eq!(Outcome::of(&judge(gone)), Outcome::CouldNotRun);
        let full = DisconnectReason::NegotiationRejected(NegotiationRejectCode::NoRoom);
        let full = judge(ClientError::Fatal(full));
        assert_eq!(Outcome::of(&full), Outcome::CouldNotRun);
        assert!(full.to_string().contains("sessions.sessions_max"), "{full:#}");
    }
}
