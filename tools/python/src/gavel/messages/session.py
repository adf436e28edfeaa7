"""The messages of the session layer.

generate.py writes this file from the schema. Do not edit it.
"""

from dataclasses import dataclass

from gavel.codec import (
    U8,
    U16,
    U32,
    U64,
    Block,
    Bytes32,
    Bytes64,
    Flag,
    IpAddress,
    Message,
    Money,
    Price,
    Text12,
    Uuid,
)
from gavel.messages.codes import (
    AckRule,
    CancelOnDisconnectType,
    EstablishmentRejectCode,
    FlowType,
    IntakeReason,
    IntakeState,
    NegotiationRejectCode,
    RetransmitRejectCode,
    Side,
    TerminationCode,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Negotiate(Message):
    """Registers a session id; once per session."""

    TEMPLATE = 1
    session_id: Uuid  # the client's name for the session
    timestamp: U64  # the client's clock; echoed in the answer
    client_flow: FlowType  # Idempotent; any other is refused
    public_key: Bytes32  # Ed25519; all zero: no credentials
    signature: Bytes64  # of the challenge; all zero: no credentials


@dataclass(frozen=True, slots=True, kw_only=True)
class NegotiationResponse(Message):
    """The session id is known now."""

    TEMPLATE = 2
    session_id: Uuid  # the client's name for the session
    request_timestamp: U64  # Timestamp of the request
    server_flow: FlowType  # Recoverable


@dataclass(frozen=True, slots=True, kw_only=True)
class NegotiationReject(Message):
    """The session id is not accepted."""

    TEMPLATE = 3
    session_id: Uuid  # the client's name for the session
    request_timestamp: U64  # Timestamp of the request
    code: NegotiationRejectCode


@dataclass(frozen=True, slots=True, kw_only=True)
class Establish(Message):
    """Binds a session to this connection."""

    TEMPLATE = 5
    session_id: Uuid  # the client's name for the session
    timestamp: U64  # the client's clock; echoed in the answer
    keepalive_interval: U32  # ms; neither side is silent for longer
    next_seq_no: U64  # number of the first message that the client will send
    # when the session's live orders are cancelled
    cancel_on_disconnect_type: CancelOnDisconnectType
    cod_timeout_window: U64  # ms from disconnect to cancel; reconnecting in time keeps the orders
    last_term: U64  # LogTerm of the last report that the client has; 0 if none
    last_index: U64  # its LogIndex; 0 if none
    last_seq_num: U64  # its MsgSeqNum; 0 if none
    public_key: Bytes32  # Ed25519; all zero: no credentials
    signature: Bytes64  # of the challenge; all zero: no credentials


@dataclass(frozen=True, slots=True, kw_only=True)
class TermRun(Block):
    """An entry of a repeating group."""

    run_term: U64  # a term
    first_index: U64  # index of its first record


@dataclass(frozen=True, slots=True, kw_only=True)
class EstablishmentAck(Message):
    """The session is bound; TermRuns is the history of the log, oldest first."""

    TEMPLATE = 6
    session_id: Uuid  # the client's name for the session
    request_timestamp: U64  # Timestamp of the request
    keepalive_interval: U32  # ms; neither side is silent for longer
    next_seq_no: U64  # number of the session's next report
    next_expected_seq_no: U64  # number that the engine expects next from the client
    term_runs: tuple[TermRun, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class EstablishmentReject(Message):
    """The session is not bound; TermRuns is the history of the log."""

    TEMPLATE = 7
    session_id: Uuid  # the client's name for the session
    request_timestamp: U64  # Timestamp of the request
    code: EstablishmentRejectCode
    next_seq_no: U64  # number of the session's next report; 0: there is no such session
    next_expected_seq_no: U64  # number expected next of the client; 0: there is no such session
    log_index: U64  # the log's newest record; 0: refused without asking the log
    term_runs: tuple[TermRun, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Sequence(Message):
    """Opens a flow and is its heartbeat."""

    TEMPLATE = 8
    next_seq_no: U64  # number of the sender's next sequenced message


@dataclass(frozen=True, slots=True, kw_only=True)
class UnsequencedHeartbeat(Message):
    """A sign of life."""

    TEMPLATE = 10


@dataclass(frozen=True, slots=True, kw_only=True)
class RetransmitRequest(Message):
    """Asks for reports again; one request in flight."""

    TEMPLATE = 11
    session_id: Uuid  # the client's name for the session
    timestamp: U64  # the client's clock; echoed in the answer
    from_seq_no: U64  # first number
    count: U64  # how many numbers


@dataclass(frozen=True, slots=True, kw_only=True)
class Retransmission(Message):
    """The requested reports follow."""

    TEMPLATE = 12
    session_id: Uuid  # the client's name for the session
    request_timestamp: U64  # Timestamp of the request
    next_seq_no: U64  # number of the first message that follows
    count: U64  # how many numbers


@dataclass(frozen=True, slots=True, kw_only=True)
class RetransmitReject(Message):
    """The requested reports are not available."""

    TEMPLATE = 13
    session_id: Uuid  # the client's name for the session
    request_timestamp: U64  # Timestamp of the request
    oldest_seq_no: U64  # oldest number that can be asked for
    code: RetransmitRejectCode


@dataclass(frozen=True, slots=True, kw_only=True)
class Terminate(Message):
    """Ends the connection."""

    TEMPLATE = 14
    session_id: Uuid  # the client's name for the session
    code: TerminationCode


@dataclass(frozen=True, slots=True, kw_only=True)
class FinishedSending(Message):
    """The client will send no more application messages."""

    TEMPLATE = 15
    session_id: Uuid  # the client's name for the session
    last_seq_no: U64  # number of its last one; 0 if it sent none


@dataclass(frozen=True, slots=True, kw_only=True)
class FinishedReceiving(Message):
    """The client's flow is finished."""

    TEMPLATE = 16
    session_id: Uuid  # the client's name for the session
    next_seq_no: U64  # reports below this number were made before the end


@dataclass(frozen=True, slots=True, kw_only=True)
class IntakeStatus(Message):
    """Whether application messages are read now."""

    TEMPLATE = 21
    status: IntakeState
    reason: IntakeReason


@dataclass(frozen=True, slots=True, kw_only=True)
class Challenge(Message):
    """First on every connection, if the engine asks for credentials."""

    TEMPLATE = 22
    nonce: Bytes32  # never used before; good for this connection


@dataclass(frozen=True, slots=True, kw_only=True)
class Redirect(Message):
    """This node does not lead: connect to the one that does; last on a connection."""

    TEMPLATE = 23
    session_id: Uuid  # the client's name for the session
    primary_address: IpAddress  # where clients reach the node that leads
    primary_port: U16
    primary_term: U64  # its term
    generation: U32  # the cluster's generation; ignore a node that names an older one


@dataclass(frozen=True, slots=True, kw_only=True)
class NewLeaderEvent(Message):
    """This node does not lead any more; last on a connection."""

    TEMPLATE = 24
    session_id: Uuid  # the client's name for the session
    primary_address: IpAddress  # where clients reach the node that leads
    primary_port: U16
    primary_term: U64  # its term
    generation: U32  # the cluster's generation; ignore a node that names an older one
    term_runs: tuple[TermRun, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class AckRuleRequest(Message):
    """From the client, before Establish; holds for this connection."""

    TEMPLATE = 25
    # reports wait for this rule where the cluster's own is weaker; Memory accepts reports of orders
    # that are on no disk yet
    ack_rule: AckRule


@dataclass(frozen=True, slots=True, kw_only=True)
class TradeCaptureReportRequest(Message):
    """Asks for a page of the firm's fills of the day; takes no number."""

    TEMPLATE = 26
    request_id: U64
    cursor_index: U64  # 0 for the first page; then that of the last TradeCaptureReportEnd
    cursor_position: U32


@dataclass(frozen=True, slots=True, kw_only=True)
class TradeCaptureReport(Message):
    """A fill of any of the firm's sessions; has no MsgSeqNum."""

    TEMPLATE = 27
    request_id: U64
    session_id: Uuid  # the session that entered the order
    order_id: U64
    cl_ord_id: U64
    exec_id: U64  # that of the fill's ExecutionReportTrade
    trd_match_id: U64
    transact_time: U64
    last_px: Price
    last_qty: U64
    security_id: U32
    account: U32
    side: Side
    qty_scale: U8
    is_aggressor: Flag
    is_busted: Flag
    fee_asset: Text12  # empty unless the instrument is funded
    fee_asset_id: U16
    fee: Money


@dataclass(frozen=True, slots=True, kw_only=True)
class TradeCaptureReportEnd(Message):
    """Follows a page of fills, which may be empty."""

    TEMPLATE = 28
    request_id: U64
    cursor_index: U64  # asks for the next page; unchanged if the node is busy
    cursor_position: U32
    is_last: Flag
    has_gap: Flag  # the node lacks some of the day's trades, so fills may be missing
