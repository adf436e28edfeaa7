//! The types that Gavel's crates share: numbers, orders, commands, reports and log records.
//!
//! Inputs -> outputs: none; this crate defines types, a seeded generator and [`planted!`].
//! Invariants: a newtype for every number that could be mistaken for another; every type that goes
//! into a ring, onto the wire or to disk has a fixed layout, checked at compile time; little endian
//! only.
//! Limits: see [`limits`].
//! Not here: behaviour. No matching, no encoding, no I/O, no clock.
//! Source: FIX 5.0 SP2 for order terms and code values; the Raft paper for index and term.
#![no_std]
#![forbid(unsafe_code)]

mod command;
mod decimal;
mod event;
mod feed;
mod feed_zone;
pub mod limits;
mod mark;
mod money;
mod number;
mod order;
mod place;
mod planted;
mod product;
mod random;
mod ranges;
mod reason;
mod record;
mod regime;
mod register;
mod report;
mod session;
mod share;

pub use command::{
    AdminStart, BadCommand, Body, CancelOrder, Command, CommandKind, DefineSymbol,
    DisconnectSession, EstablishSession, FinishSending, InstrumentQuery, Kill, MarketDataQuery,
    MassAction, Memo, MoveCommand, MoveStep, NegotiateSession, NewOrder, Opening, OperatorAction,
    OperatorCommand, OrderSelection, OrderStatusQuery, Participant, ReduceOrder, RejectedMessage,
    ReplaceOrder, RiskLimits, SetAck, SetBands, SetPhase, SetRisk, SkipSequence, VenueCommand,
    VenueStep, routing,
};
pub use command::{BalanceQuery, Transfer, TransferKind, TransferResult};
pub use command::{Centre, FeedCommand, HolderId, Reprice, ScopedLimits, SetPosition, Split};
pub use decimal::Decimal;
pub use event::{Event, EventKind};
pub use feed::{
    CrossType, FEED_MESSAGE_BYTES_MAX, FeedChannel, FeedMessage, FeedSession, ITCH_NAME_BYTES,
    ITCH_PRICE_MAX, ITCH_PRICE_UNIT, ImbalanceSide, SystemEventCode, TradingState,
};
pub use feed_zone::FeedZone;
pub use mark::SecurityMark;
pub use money::{AccountRange, Asset, Fees, Funding, FundingFault, Money, TradeFunds};
pub use number::{
    Account, AssetId, CalendarId, ClOrdId, ConnId, ExecId, FirmId, Index, MdReqId, Nanos, NodeId,
    OrderId, Price, Qty, ReportNo, SeqNo, SessionSlot, SessionUuid, SymbolId, Term, TradingDay,
    TrdMatchId,
};
pub use order::{
    BandAction, KillAction, KillScope, MassActionRejectReason, MassActionResponse, MassActionScope,
    MassActionType, OrdStatus, OrdType, RiskScope, Side, SteeringResult, StpInstruction,
    TimeInForce, TradingPhase, exec_inst,
};
pub use place::{LogId, LogPosition, TermRun};
pub use planted::never_planted;
pub use product::{Contract, Product, TICK_ROWS_MAX, TickRow, TickTable};
pub use random::{Random, Xorshift};
pub use ranges::{Ranges, Width};
pub use reason::{
    BusinessRejectReason, CancelReason, CancelRejectReason, DisconnectCause,
    EstablishmentRejectCode, NegotiationRejectCode, OrderRejectReason, TerminationCode,
};
pub use record::{LogRecord, Stamp};
pub use regime::{NamedLimit, Regime, RulesVersion, StoredRegime, VenueLimits};
pub use register::{
    BustEntry, BustSide, FirmEntry, FixEntry, Imbalances, InstrumentEntry, KeyEntry, Listing, Name,
    ROW_BYTES, SessionControl, SettingsEntry, SharesEntry, Sharing, Table, Turn,
};
pub use report::{
    BadReport, Balance, BalancesEnd, BusinessReject, CancelReject, ConnectionClosed,
    EstablishmentAccepted, EstablishmentRefused, ExecBust, ExecCanceled, ExecNew, ExecRejected,
    ExecReplaced, ExecRestated, ExecStatus, ExecTrade, ExecTriggered, FlowFinished,
    InstrumentNotice, InstrumentsEnd, MarketDataPart, MassActionReport, MdLevel,
    NegotiationAccepted, NegotiationRefused, NotAppliedRange, OpenOrder, OpenOrderPart,
    OpenOrdersEnd, OrderState, ProductPart, Report, ReportBody, ReportKind, Settlement,
    SteeringReport, TransferReport,
};
pub use session::{
    AckRule, ExecType, FlowType, Identity, IntakeReason, IntakeState, KeyRole, RetransmitRejectCode,
};
pub use share::Share;

// Names of earlier releases. Client programs import them, so they stay.
pub use session::{AckRule as AckRuleCode, KeyRole as Role};

const _: () = assert!(cfg!(target_endian = "little"), "layouts are little endian");
