//! Bodies of reports that are addressed to a connection and have no sequence number.

use crate::limits::REPORT_BODY_BYTES;
use crate::{
    ConnId, EstablishmentRejectCode, Index, Nanos, NegotiationRejectCode, ReportNo, SeqNo,
    SessionSlot, SessionUuid, TerminationCode,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

body! {
    /// The session was created.
    NegotiationAccepted {
        /// The client's name for the session.
        uuid: SessionUuid,
        /// The connection that gets the answer.
        conn: ConnId,
        /// The client's timestamp, echoed.
        timestamp: Nanos,
        /// The session's slot. Reports of an earlier session in that slot are discarded.
        slot: SessionSlot,
        /// Must be zero.
        reserved: [u8; 4],
    }
}
body! {
    /// The session id is not accepted.
    NegotiationRefused {
        /// The client's name for the session.
        uuid: SessionUuid,
        /// The connection that gets the answer.
        conn: ConnId,
        /// The client's timestamp, echoed.
        timestamp: Nanos,
        code: NegotiationRejectCode,
        /// Must be zero.
        reserved: [u8; 7],
    }
}
body! {
    /// The session is bound to the connection.
    EstablishmentAccepted {
        /// The client's name for the session.
        uuid: SessionUuid,
        /// The connection.
        conn: ConnId,
        /// The client's timestamp, echoed.
        timestamp: Nanos,
        /// Number of the next report of the session.
        next_number: ReportNo,
        /// The sequence number that the machine expects next from the client.
        expected_seq: SeqNo,
        /// The sequence number with which the client says it will begin.
        client_next_seq: SeqNo,
        /// Keep-alive interval that is in force (ms).
        keepalive_ms: u32,
        /// 1 if the client has finished sending: it may only fetch reports.
        finished: u8,
        /// 1 if both the rules in force and the client's schema version have memos.
        takes_memos: u8,
        /// See [`Self::has_firm_orders`], [`Self::has_firm_queries`] and
        /// [`Self::reads_receive_times`].
        reserved: [u8; 2],
    }
}
body! {
    /// The session is not bound to the connection.
    EstablishmentRefused {
        /// The client's name for the session.
        uuid: SessionUuid,
        /// The connection that gets the answer.
        conn: ConnId,
        /// The client's timestamp, echoed.
        timestamp: Nanos,
        code: EstablishmentRejectCode,
        /// Must be zero.
        reserved: [u8; 7],
        /// Number of the session's next report, 0 if there is no such session.
        next_number: ReportNo,
        /// The client's next expected sequence number, 0 if there is no such session.
        expected_seq: SeqNo,
        /// The index of the Establish record; 0 if the gateway refused without logging it.
        log_index: Index,
    }
}
body! {
    /// The connection is to be closed; it gets no reports after this one.
    ConnectionClosed {
        /// The connection.
        conn: ConnId,
        /// The Terminate code to send, if the connection still works.
        code: TerminationCode,
        /// Must be zero.
        reserved: [u8; 7],
    }
}
body! {
    /// The client's FinishedSending is logged.
    FlowFinished {
        /// The connection.
        conn: ConnId,
        /// The client's name for the session.
        uuid: SessionUuid,
        /// The number of the session's next report; all lower ones precede the FinishedSending.
        next_number: ReportNo,
    }
}

impl EstablishmentAccepted {
    /// True if the rules in force have the requests for a firm's orders.
    #[must_use]
    pub fn has_firm_orders(&self) -> bool {
        self.reserved[0] >= 1
    }

    /// True if the rules in force also have the request for a firm's limits.
    #[must_use]
    pub fn has_firm_queries(&self) -> bool {
        self.reserved[0] >= 2
    }

    /// True if the client's schema version has receive times.
    #[must_use]
    pub fn reads_receive_times(&self) -> bool {
        self.reserved[1] == 1
    }
}
