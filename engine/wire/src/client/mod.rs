//! What clients send: messages, their decoder (for the gateway) and their encoders (for clients).
//!
//! Inputs -> outputs: a [`Frame`](crate::frame::Frame) in, a [`ClientMessage`] out; a message in, a
//! frame's bytes out.
//! Invariants: a frame in the application range (100 and up) always decodes. An invalid one becomes
//! [`Application::Refused`], which takes a client sequence number like any other (SAFETY 17). Only
//! session messages can be faults.
//! Limits: [`crate::frame::MAX_CLIENT_FRAME_BYTES`].
//! Not here: client sequence numbers (implicit, see [`crate::acceptor`]); checks that depend on a
//! symbol or on the book (the machine).
//! Source: FIXP 1.1; FIX 5.0 SP2 for the fields of orders.

mod ack_rule;
mod admin;
mod decode;
mod encode;
mod firm_orders;
mod firm_queries;
mod ledger;
mod memo;
mod order_validation;
mod quotes;
mod security_list_request;

pub use ack_rule::{
    decode_ack_rule_request, encode_ack_rule_request, encode_memory_request, is_memory_request,
};
pub use admin::{
    encode_define_symbol, encode_kill, encode_set_bands, encode_set_phase, encode_set_risk,
};
pub use decode::decode;
pub(crate) use decode::order_command;
pub use encode::{
    encode_application, encode_cancel, encode_establish, encode_finished_sending,
    encode_market_data, encode_mass_action, encode_negotiate, encode_new_order,
    encode_order_status, encode_reduce, encode_replace, encode_retransmit_request, encode_sequence,
    encode_terminate, encode_unsequenced_heartbeat,
};
pub use firm_orders::{encode_firm_cancel, encode_open_orders};
pub use firm_queries::{encode_fills, encode_limits};
pub use ledger::{encode_balances, encode_transfer};
pub use memo::encode_memo;
pub use order_validation::{check_form, check_form_with_protection};
pub use quotes::{
    MASS_QUOTE_TEMPLATE, encode_kill_switch, encode_mass_quote, encode_protection,
    encode_quote_cancel, quote_entries,
};

use crate::template::{self as wire, Template};
use gavel_types::{
    BalanceQuery, BusinessReject, BusinessRejectReason, CancelOrder, Command, CommandKind,
    DefineSymbol, FillsQuery, FlowType, Index, InstrumentNotice, Kill, KillSwitch, LimitsQuery,
    MarketDataQuery, MassAction, MassActionScope, MassQuote, Memo, Nanos, NewOrder, OrderSelection,
    OrderStatusQuery, ProtectionRequest, ReduceOrder, RejectedMessage, ReplaceOrder, ReportNo,
    SecurityMark, SeqNo, SessionSlot, SessionUuid, SetBands, SetPhase, SetRisk, Term,
    TerminationCode, Transfer,
};

/// A message of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientMessage {
    /// Registers a new session id.
    Negotiate(Negotiate),
    /// Binds a session to this connection.
    Establish(Establish),
    /// Number of the next application message; also the heartbeat of the client's flow.
    Sequence { next_seq: SeqNo },
    /// A heartbeat without a sequence number.
    UnsequencedHeartbeat,
    /// Asks for missed reports to be sent again.
    RetransmitRequest(RetransmitRequest),
    /// The client ends the session's connection.
    Terminate { uuid: SessionUuid, code: TerminationCode },
    /// The client will send no more application messages.
    FinishedSending {
        uuid: SessionUuid,
        /// The sequence number of the client's last application message.
        last_seq: SeqNo,
    },
    /// A message that takes a client sequence number.
    Application(Application),
    /// Bytes to keep in the log. It takes a client sequence number too.
    Memo(Memo),
    /// OpenOrdersRequest, which takes a number too.
    OpenOrders(OrderSelection),
    /// FirmCancelRequest, which takes a number too.
    FirmCancel(OrderSelection),
    /// TransferRequest, which takes a number too.
    Transfer(Transfer),
    /// BalanceRequest, which takes a number too.
    Balances(BalanceQuery),
    /// LimitsRequest, which takes a number too.
    Limits(LimitsQuery),
    /// TradeCaptureReportRequest. It takes no number, and is not logged.
    Fills(FillsQuery),
    /// MassQuote, which takes a number. [`quote_entries`] reads its entries.
    MassQuote(MassQuote),
    /// QuoteCancel, which takes a number.
    QuoteCancel(MassAction),
    /// ProtectionRequest, which takes a number.
    Protection(ProtectionRequest),
    /// KillSwitchRequest, which takes a number.
    KillSwitch(KillSwitch),
}

/// The message that is logged instead of a memo or a request for a firm's orders, money, limits or
/// quotes, if the rules in force or the client's version lack it. `None` for any other message.
#[must_use]
pub fn refuse_newer(ref_template: u16, message: &ClientMessage) -> Option<ClientMessage> {
    let ref_id = match message {
        ClientMessage::Memo(_) => 0,
        ClientMessage::OpenOrders(it) | ClientMessage::FirmCancel(it) => it.request_id,
        ClientMessage::Transfer(it) => it.number,
        ClientMessage::Balances(it) => it.request_id,
        ClientMessage::Limits(it) => it.request_id,
        ClientMessage::MassQuote(it) => it.quote_id,
        ClientMessage::QuoteCancel(it) => it.cl_ord_id.0,
        ClientMessage::Protection(it) => it.request_id,
        ClientMessage::KillSwitch(it) => it.request_id,
        _ => return None,
    };
    let reason = BusinessRejectReason::UnsupportedMessageType;
    let why = RejectedMessage { ref_template, reason, reserved: 0, ref_tag: 0, ref_id };
    Some(ClientMessage::Application(Application::Refused(why)))
}

/// The first bytes of the session id in an Establish that asks only which history a node serves. A
/// rehearsal closes such a connection, so that no tool prefers it to the venue.
pub const HISTORY_PROBE_PREFIX: [u8; 8] = *b"history?";

/// A client's proof of identity: a challenge signed with Ed25519. All zero if none is offered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Credentials {
    /// The signer's public key.
    pub public_key: [u8; 32],
    pub signature: [u8; 64],
}

impl Credentials {
    /// The all-zero value, which means that no credentials are offered.
    pub const NONE: Self = Self { public_key: [0; 32], signature: [0; 64] };
}

/// FIXP Negotiate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Negotiate {
    /// The session id that the client chose.
    pub uuid: SessionUuid,
    /// The client's timestamp (UTC), to be echoed.
    pub timestamp: Nanos,
    /// The delivery guarantee of the client's flow.
    pub client_flow: FlowType,
    pub credentials: Credentials,
}

/// The last report that a client has; all 0 if none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LastReport {
    /// The term of the log record that produced the report.
    pub term: Term,
    /// The index of the log record that produced the report.
    pub index: Index,
    pub number: ReportNo,
}

/// FIXP Establish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Establish {
    pub uuid: SessionUuid,
    /// The client's timestamp (UTC), to be echoed.
    pub timestamp: Nanos,
    /// Keep-alive interval asked for (ms).
    pub keepalive_ms: u32,
    /// Number of the first message that the client will send.
    pub next_seq: SeqNo,
    /// When the session's orders are cancelled on disconnect (0 = never).
    pub cod_type: u8,
    /// How long the session has to reconnect before its orders are cancelled (ms).
    pub cod_window_ms: u64,
    /// The last report that the client received (SAFETY 18).
    pub last: LastReport,
    pub credentials: Credentials,
}

/// FIXP RetransmitRequest. The range is not validated here: it may be empty, past the end or
/// overflowing, and is then answered by RetransmitReject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetransmitRequest {
    pub uuid: SessionUuid,
    /// The client's timestamp (UTC), to be echoed.
    pub timestamp: Nanos,
    /// The number of the first report to retransmit.
    pub from: ReportNo,
    pub count: u64,
}

/// A message that takes a client sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Application {
    /// NewOrderSingle (D).
    NewOrder(NewOrder),
    /// OrderCancelRequest (F).
    Cancel(CancelOrder),
    /// OrderCancelReplaceRequest (G).
    Replace(ReplaceOrder),
    /// OrderMassActionRequest (CA).
    MassAction(MassAction),
    /// OrderStatusRequest (H).
    OrderStatus(OrderStatusQuery),
    /// MarketDataRequest (V), or SecurityListRequest (x) if it is an
    /// [`InstrumentQuery`](gavel_types::InstrumentQuery).
    MarketData(MarketDataQuery),
    /// OrderReduceRequest.
    Reduce(ReduceOrder),
    /// SecurityDefinitionRequest (c).
    DefineSymbol(DefineSymbol),
    /// SecurityStatusRequest (e).
    SetPhase(SetPhase),
    /// PriceBandsRequest.
    SetBands(SetBands),
    /// PartyRiskLimitsRequest (CL).
    SetRisk(SetRisk),
    /// PartyActionRequest (DH).
    Kill(Kill),
    /// An invalid or refused message, to be answered by BusinessMessageReject.
    Refused(RejectedMessage),
}

impl Application {
    /// Marks a new order, a replace, a reduce, or a mass cancel of one instrument, with the
    /// definition from which it was made. The node rejects the request if its SecurityID stands for
    /// another name or scale by then. Other messages stay as they are.
    #[must_use]
    pub fn marked(self, instrument: &InstrumentNotice) -> Self {
        let mark = SecurityMark::of(instrument);
        match self {
            Self::NewOrder(it) => Self::NewOrder(it.with_mark(mark)),
            Self::Replace(it) => Self::Replace(it.with_mark(mark)),
            Self::Reduce(it) => Self::Reduce(it.with_mark(mark)),
            Self::MassAction(it) if it.scope == MassActionScope::Security => {
                Self::MassAction(it.with_mark(mark))
            }
            other => other,
        }
    }

    /// The log command for this message.
    #[must_use]
    pub fn command(&self, session: SessionSlot, client_seq: SeqNo) -> Command {
        match self {
            Self::NewOrder(body) => Command::new_order(session, client_seq, body),
            Self::Cancel(body) => Command::cancel(session, client_seq, body),
            Self::Replace(body) => Command::replace(session, client_seq, body),
            Self::MassAction(body) => Command::mass_action(session, client_seq, body),
            Self::OrderStatus(body) => Command::order_status(session, client_seq, body),
            Self::MarketData(body) => Command::market_data(session, client_seq, body),
            Self::Reduce(body) => Command::reduce(session, client_seq, body),
            Self::DefineSymbol(body) => Command::define_symbol(session, client_seq, body),
            Self::SetPhase(body) => Command::set_phase(session, client_seq, body),
            Self::SetBands(body) => Command::set_bands(session, client_seq, body),
            Self::SetRisk(body) => Command::set_risk(session, client_seq, body),
            Self::Kill(body) => Command::kill(session, client_seq, body),
            Self::Refused(body) => Command::rejected(session, client_seq, body),
        }
    }
}

/// The template id of the application message for a command kind; `None` if there is none.
#[must_use]
pub const fn template_of(kind: CommandKind) -> Option<u16> {
    Some(match kind {
        CommandKind::NewOrder => wire::NewOrderSingle::ID,
        CommandKind::Cancel => wire::OrderCancelRequest::ID,
        CommandKind::Replace => wire::OrderCancelReplaceRequest::ID,
        CommandKind::MassAction => wire::OrderMassActionRequest::ID,
        CommandKind::OrderStatus => wire::OrderStatusRequest::ID,
        CommandKind::MarketData => wire::MarketDataRequest::ID,
        CommandKind::Reduce => wire::OrderReduceRequest::ID,
        CommandKind::Memo => wire::Memo::ID,
        CommandKind::OpenOrders => wire::OpenOrdersRequest::ID,
        CommandKind::FirmCancel => wire::FirmCancelRequest::ID,
        CommandKind::Transfer => wire::TransferRequest::ID,
        CommandKind::Balances => wire::BalanceRequest::ID,
        CommandKind::Limits => wire::LimitsRequest::ID,
        CommandKind::DefineSymbol => wire::SecurityDefinitionRequest::ID,
        CommandKind::SetPhase => wire::SecurityStatusRequest::ID,
        CommandKind::SetBands => wire::PriceBandsRequest::ID,
        CommandKind::SetRisk => wire::PartyRiskLimitsRequest::ID,
        CommandKind::Kill => wire::PartyActionRequest::ID,
        CommandKind::MassQuote => wire::MassQuote::ID,
        CommandKind::QuoteCancel => wire::QuoteCancel::ID,
        CommandKind::Protection => wire::ProtectionRequest::ID,
        CommandKind::KillSwitch => wire::KillSwitchRequest::ID,
        CommandKind::AdminStart
        | CommandKind::QuoteEntries
        | CommandKind::Negotiate
        | CommandKind::Establish
        | CommandKind::Disconnect
        | CommandKind::Skip
        | CommandKind::Rejected
        | CommandKind::Tick
        | CommandKind::Finish
        | CommandKind::Operator
        | CommandKind::Move
        | CommandKind::Venue
        | CommandKind::Feed
        | CommandKind::Void
        | CommandKind::TransferText
        | CommandKind::Fragment
        | CommandKind::SetAck => return None,
    })
}

/// Builds the refusal of a valid application message that will not be executed.
///
/// # Panics
/// If the command is not a client's application message, which is a bug.
#[must_use]
pub fn refusal(command: &Command, reason: BusinessRejectReason) -> RejectedMessage {
    let ref_template = CommandKind::from_code(command.kind)
        .and_then(template_of)
        .expect("only a client's application message is refused");
    // As on the wire, every body begins with the message's id, such as the ClOrdID.
    let name = command.body.first_chunk::<8>().map(|bytes| u64::from_le_bytes(*bytes));
    let ref_id = name.expect("a body holds a name");
    RejectedMessage { ref_template, reason, reserved: 0, ref_tag: 0, ref_id }
}

/// BusinessMessageReject, the answer to a message that was refused.
#[must_use]
pub fn business_reject(ref_seq: SeqNo, why: &RejectedMessage) -> BusinessReject {
    let RejectedMessage { ref_template, reason, ref_tag, ref_id, .. } = *why;
    BusinessReject { ref_seq, ref_id, ref_tag, ref_template, reason, reserved: 0 }
}

/// Why a client's session message, or a server's message, cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecodeFault {
    /// The template id is unknown for this direction.
    Template { template: u16 },
    /// The block or its groups are too short or too long for the template and version.
    Size { template: u16 },
    /// A field holds a value that its type does not have.
    Value {
        template: u16,
        /// The field, as the schema names it.
        field: &'static str,
    },
}

impl core::fmt::Display for DecodeFault {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Template { template } => write!(f, "template {template} is unknown here"),
            Self::Size { template } => {
                write!(f, "the block or groups of template {template} have a wrong size")
            }
            Self::Value { template, field } => {
                write!(f, "{field} of template {template} holds a value outside its enumeration")
            }
        }
    }
}
