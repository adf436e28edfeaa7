//! A client's configuration, and the checkpoint from which it resumes after a restart.

use crate::key::Key;
use gavel_types::{Index, ReportNo, SeqNo, SessionUuid, Term};
use gavel_wire::client::LastReport;
use std::net::SocketAddr;

/// A client's configuration.
///
/// ```
/// use gavel_client::ClientConfig;
/// use gavel_types::SessionUuid;
///
/// let config = ClientConfig::new("127.0.0.1:9010".parse().unwrap(), SessionUuid([7; 16]));
/// assert_eq!(config.in_flight_max, 1_024);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientConfig {
    /// The engine's addresses, one for each node of a cluster. Tried in order unless a node
    /// redirects.
    pub addrs: Vec<SocketAddr>,
    /// The session's UUID, chosen by the client and never used by another client.
    pub session: SessionUuid,
    /// Keep-alive interval to ask for (ms).
    pub keepalive_ms: u32,
    /// The checkpoint at which an earlier process of this client stopped, if there is one.
    pub resume: Option<Checkpoint>,
    /// The client's key, if the engine requires one.
    pub key: Option<Key>,
    /// When the engine cancels the session's live orders: 0 never, 1 when the connection is lost, 2
    /// when the client closes it, 3 either.
    pub cod_type: u8,
    /// The delay before that cancellation (ms); a session that reconnects in time keeps its orders.
    pub cod_window_ms: u64,
    /// Most acknowledgements that are remembered, so that a rollback can list the lost ones.
    pub acknowledged_max: usize,
    /// Most messages that may wait for their answer; one more is refused with
    /// [`SubmitError::Full`](crate::SubmitError::Full).
    pub in_flight_max: usize,
    /// Most reports that one RetransmitRequest asks for.
    pub retransmit_max: u64,
    /// Memory for live reports that arrive during a retransmission (bytes). What does not fit is
    /// asked for again.
    pub early_bytes: usize,
    /// If the engine does not answer Negotiate, Establish or RetransmitRequest within this time,
    /// the client reconnects (ms).
    pub answer_timeout_ms: u32,
    /// The first backoff after every address has failed (ms); it doubles each time. With several
    /// addresses it is also capped at a fraction of the time without a session.
    pub backoff_min_ms: u32,
    /// The longest backoff (ms).
    pub backoff_max_ms: u32,
    /// [`Client::poll`](crate::Client::poll) fails after this long without an established session
    /// (ms).
    pub give_up_after_ms: u32,
}

impl ClientConfig {
    /// A client of one engine, with every limit at its default. For a cluster, put the addresses of
    /// all its nodes into `addrs`.
    #[must_use]
    pub fn new(addr: SocketAddr, session: SessionUuid) -> Self {
        Self {
            addrs: vec![addr],
            session,
            keepalive_ms: 5_000,
            resume: None,
            key: None,
            cod_type: 0,
            cod_window_ms: 0,
            acknowledged_max: 65_536,
            in_flight_max: 1_024,
            retransmit_max: 65_536,
            early_bytes: 256 << 10,
            answer_timeout_ms: 10_000,
            backoff_min_ms: 1,
            backoff_max_ms: 100,
            give_up_after_ms: 60_000,
        }
    }
}

/// A session's position. An application saves it to resume after its own crash without receiving
/// every report again.
///
/// A client that resumes from a checkpoint is sent every report after `last`, and is told in a
/// NotApplied report which numbers below `next_seq` never reached the engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// Number of the next message that the client will send.
    pub next_seq: SeqNo,
    /// The last report that the application was given; all 0 if none was.
    pub last: LastReport,
}

impl Checkpoint {
    /// Length of [`Checkpoint::to_bytes`].
    pub const BYTES: usize = 32;

    /// Serializes the checkpoint as four little-endian u64.
    #[must_use]
    pub fn to_bytes(&self) -> [u8; Self::BYTES] {
        let LastReport { term, index, number } = self.last;
        let mut bytes = [0; Self::BYTES];
        let fields = [self.next_seq.0, term.0, index.0, number.0];
        for (place, field) in bytes.as_chunks_mut().0.iter_mut().zip(fields) {
            *place = field.to_le_bytes();
        }
        bytes
    }

    /// Parses the output of [`Checkpoint::to_bytes`]; `None` if the values are inconsistent.
    #[must_use]
    pub fn from_bytes(bytes: &[u8; Self::BYTES]) -> Option<Self> {
        let mut fields = [0; 4];
        for (field, place) in fields.iter_mut().zip(bytes.as_chunks::<8>().0) {
            *field = u64::from_le_bytes(*place);
        }
        let [next_seq, term, index, number] = fields;
        let last = LastReport { term: Term(term), index: Index(index), number: ReportNo(number) };
        let whole = (number == 0) == (term == 0) && (number == 0) == (index == 0);
        (next_seq > 0 && whole).then_some(Self { next_seq: SeqNo(next_seq), last })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checkpoint_round_trips_through_bytes() {
        let last = LastReport { term: Term(2), index: Index(900), number: ReportNo(41) };
        for checkpoint in [
            Checkpoint { next_seq: SeqNo(17), last },
            Checkpoint { next_seq: SeqNo(1), last: LastReport::default() },
        ] {
            assert_eq!(Checkpoint::from_bytes(&checkpoint.to_bytes()), Some(checkpoint));
        }
    }

    #[test]
    fn impossible_checkpoints_are_refused() {
        assert_eq!(Checkpoint::from_bytes(&[0; 32]), None);
        let half = LastReport { term: Term(0), index: Index(9), number: ReportNo(1) };
        let bytes = Checkpoint { next_seq: SeqNo(3), last: half }.to_bytes();
        assert_eq!(Checkpoint::from_bytes(&bytes), None);
    }
}
