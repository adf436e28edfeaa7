//! Commands of the session layer: connections, sequence numbers and identity.

use crate::limits::COMMAND_BODY_BYTES;
use crate::{
    BusinessRejectReason, ConnId, DisconnectCause, Index, KeyRole, Nanos, ReportNo, SeqNo,
    SessionUuid, StoredRegime, Term, TerminationCode,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

body! {
    /// A leader begins its term on this node.
    AdminStart {
        /// The node's process incarnation, and the bits of [`AdminStart::FLAGS`].
        incarnation: u64,
        /// The digest of the configuration that affects reports: instruments and limits. A node
        /// with another digest must not replay this log; 0 = not recorded.
        configuration: u64,
        /// From this record on, a session without connection and live orders expires after this
        /// long (ms); 0 = never. It is logged so that it may change between two starts.
        idle_expiry_ms: u64,
        /// The limits and rules for the following records. All zero in older logs, whose body ends
        /// before this field.
        regime: StoredRegime,
    }
}

impl AdminStart {
    /// Set from version 5 of the rules on if a cluster's term begins under the acknowledgement rule
    /// `quorum`. The log does not show a rule that only the configuration gives.
    pub const UNDER_QUORUM: u64 = 1 << 63;
    /// Closes the venue if the record is the first after a rollback; from version 6 of the rules
    /// on.
    pub const CLOSED: u64 = 1 << 62;
    /// Set from version 6 of the rules on if the last leader has handed the lead to this one.
    pub const HANDOVER: u64 = 1 << 61;
    /// Set from version 6 of the rules on if a cluster has elected this leader without a handover.
    pub const FAILOVER: u64 = 1 << 60;
    /// The bits of `incarnation` that are not part of its number.
    pub const FLAGS: u64 = Self::UNDER_QUORUM | Self::CLOSED | Self::HANDOVER | Self::FAILOVER;
}

body! {
    /// How many members of the cluster must have an order before its report may leave, from this
    /// record on.
    SetAck {
        /// Members that must have the order on disk; 0 for a majority; 255 for none if `held` is 0.
        durable: u8,
        /// Members that must have received it, including those with it on disk; 0 for a majority.
        held: u8,
        /// Must be zero.
        reserved: [u8; 6],
    }
}
body! {
    /// FIXP Negotiate: creates a session with this id.
    NegotiateSession {
        /// The client's name for the session.
        uuid: SessionUuid,
        /// The connection that gets the answer.
        conn: ConnId,
        /// The client's timestamp (UTC), echoed.
        timestamp: Nanos,
        /// Id of the client's verified key; 0 if authentication is off.
        key_id: u64,
        /// The key's role.
        role: KeyRole,
        /// Must be zero.
        reserved: [u8; 7],
    }
}
body! {
    /// FIXP Establish: binds the session to this connection.
    EstablishSession {
        /// The session.
        uuid: SessionUuid,
        /// The connection.
        conn: ConnId,
        /// The client's timestamp (UTC), echoed.
        timestamp: Nanos,
        /// Number of the first message that the client will send.
        next_seq: SeqNo,
        /// Last report that the client has: its term, 0 if none.
        last_term: Term,
        /// Last report that the client has: its index, 0 if none.
        last_index: Index,
        /// Last report that the client has: its number, 0 if none.
        last_number: ReportNo,
        /// Keep-alive interval that the client asks for (ms).
        keepalive_ms: u32,
        /// Cancel-on-disconnect type (0 = off).
        cod_type: u8,
        /// The key's role.
        role: KeyRole,
        /// 1 if the client's schema version has notices, such as busts; else 0.
        reads_notices: u8,
        /// 1 if the client's schema version has receive times; else 0. Older builds ignore it.
        reserved: u8,
        /// Cancel-on-disconnect window (ms).
        cod_window_ms: u64,
        /// Id of the client's verified key; 0 if authentication is off.
        key_id: u64,
    }
}

impl EstablishSession {
    /// True if the client speaks version 6 of the schema, or a later one.
    #[must_use]
    pub const fn has_schema_6(&self) -> bool {
        self.reserved == 1
    }
}

body! {
    /// The session's connection is gone.
    DisconnectSession {
        /// The connection that was bound to the session, or was awaiting its Establish answer.
        conn: ConnId,
        /// The cause, as recorded in the log.
        cause: DisconnectCause,
        /// The Terminate code to send, if the connection still works.
        code: TerminationCode,
        /// The code in the client's Terminate, if it sent one.
        said: TerminationCode,
        /// Must be zero.
        reserved: [u8; 5],
    }
}
body! {
    /// FIXP FinishedSending: the client will send no more application messages.
    FinishSending {
        /// The connection that carries the session.
        conn: ConnId,
        /// The sequence number of the client's last message. Missing earlier ones are skipped for
        /// good.
        last_seq: SeqNo,
    }
}
body! {
    /// The client skipped the sequence numbers from `client_seq` up to but excluding `until`. They
    /// can never be used again.
    SkipSequence {
        /// First number that is not skipped.
        until: SeqNo,
    }
}
body! {
    /// An application message that the gateway could not turn into a command.
    RejectedMessage {
        /// The SBE template id of the client's message.
        ref_template: u16,
        /// BusinessRejectReason (FIX tag 380).
        reason: BusinessRejectReason,
        /// Must be zero.
        reserved: u8,
        /// RefTagID (FIX tag 371): the tag of the invalid field, 0 if none in particular.
        ref_tag: u32,
        /// BusinessRejectRefID (FIX tag 379): the message's ClOrdID or MDReqID, 0 if it could not
        /// be read.
        ref_id: u64,
    }
}
