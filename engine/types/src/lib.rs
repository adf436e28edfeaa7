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

mod auction_rules;
mod book_event;
mod command;
mod decimal;
mod feed;
mod feed_time_zone;
mod instrument_fingerprint;
pub mod limits;
mod log_position;
mod log_record;
mod money;
mod numeric_newtypes;
mod order_codes;
mod past_fills;
mod planted_bugs;
mod price_ranges;
mod product_terms;
mod quota;
mod random;
mod reason_codes;
mod reference_data;
mod report;
mod rule_version_features;
mod rules_and_limits;
mod session_codes;
mod venue_fingerprint;

pub use auction_rules::{AuctionRules, PriceRule};
pub use book_event::{Event, EventKind};
pub use command::{
    AdminStart, BadCommand, Body, CancelOrder, Command, CommandKind, DefineSymbol,
    DisconnectSession, EstablishSession, FinishSending, InstrumentQuery, Kill, MarketDataQuery,
    MassAction, Memo, MoveCommand, MoveStep, NegotiateSession, NewOrder, Opening, OperatorAction,
    OperatorCommand, OrderSelection, OrderStatusQuery, Participant, ReduceOrder, RejectedMessage,
    ReplaceOrder, RiskLimits, SetAck, SetBands, SetPhase, SetRisk, SkipSequence, VenueCommand,
    VenueStep, routing,
};
pub use command::{BalanceQuery, LimitsQuery, Transfer, TransferKind, TransferResult};
pub use command::{Centre, FeedCommand, HolderId, Reprice, ScopedLimits, SetPosition, Split};
pub use command::{
    KillSwitch, MassQuote, ProtectionAction, ProtectionLimits, ProtectionRequest, QuoteEntries,
    QuoteEntry, QuoteSide, quote_option,
};
pub use command::{Quarantine, VoidRecord};
pub use command::{TransferField, TransferText};
pub use decimal::Decimal;
pub use feed::{
    CrossType, FEED_MESSAGE_BYTES_MAX, FeedChannel, FeedMessage, FeedSession, ITCH_NAME_BYTES,
    ITCH_PRICE_MAX, ITCH_PRICE_UNIT, ImbalanceSide, SystemEventCode, TradingState,
};
pub use feed_time_zone::FeedZone;
pub use instrument_fingerprint::SecurityMark;
pub use log_position::{LogId, LogPosition, TermRun};
pub use log_record::{LogRecord, Stamp};
pub use money::{AccountRange, Asset, Fees, Funding, FundingFault, Money, TradeFunds};
pub use numeric_newtypes::{
    Account, AssetId, CalendarId, ClOrdId, ConnId, ExecId, FirmId, Index, MdReqId, Nanos, NodeId,
    OrderId, Price, Qty, ReportNo, SeqNo, SessionSlot, SessionUuid, SymbolId, Term, TradingDay,
    TrdMatchId,
};
pub use order_codes::{
    BandAction, KillAction, KillScope, MassActionRejectReason, MassActionResponse, MassActionScope,
    MassActionType, OrdStatus, OrdType, RiskScope, Side, SteeringResult, StpInstruction,
    TimeInForce, TradingPhase, exec_inst,
};
pub use past_fills::{FillsCursor, FillsEnd, FillsQuery, PastFill};
pub use planted_bugs::never_planted;
pub use price_ranges::{Ranges, Width};
pub use product_terms::{Contract, Product, TICK_ROWS_MAX, TickRow, TickTable};
pub use quota::Quota;
pub use random::{Random, Xorshift};
pub use reason_codes::{
    BusinessRejectReason, CancelReason, CancelRejectReason, DisconnectCause,
    EstablishmentRejectCode, NegotiationRejectCode, OrderRejectReason, TerminationCode,
};
pub use reference_data::{
    BustEntry, BustSide, FirmEntry, FixEntry, Imbalances, InstrumentEntry, KeyEntry, Listing, Name,
    QuotaEntry, ROW_BYTES, SessionControl, SettingsEntry, Sharing, SplitEntry, Table, Transition,
};
pub use report::{
    AuctionCause, BadReport, Balance, BalancesEnd, BusinessReject, CancelReject, ConnectionClosed,
    EstablishmentAccepted, EstablishmentRefused, ExecBust, ExecCanceled, ExecNew, ExecRejected,
    ExecReplaced, ExecRestated, ExecStatus, ExecTrade, ExecTriggered, FlowFinished,
    InstrumentNotice, InstrumentStatus, InstrumentsEnd, LimitsInForce, LimitsPart, MarketDataPart,
    MassActionReport, MdLevel, NegotiationAccepted, NegotiationRefused, NotAppliedRange, OpenOrder,
    OpenOrderPart, OpenOrdersEnd, OrderState, PartyLimits, ProductPart, Report, ReportBody,
    ReportKind, Settlement, SteeringReport, TransferReport,
};
pub use report::{MassQuoteAck, MassQuoteAckPart, ProtectionReport, QuoteRejectReason, TripCause};
pub use rule_version_features::Feature;
pub use rules_and_limits::{NamedLimit, Regime, RulesVersion, StoredRegime, VenueLimits};
pub use session_codes::{
    AckRule, ExecType, FlowType, Identity, IntakeReason, IntakeState, KeyRole, RetransmitRejectCode,
};
pub use venue_fingerprint::{BadFingerprint, VenueFingerprint};

// Names of earlier releases. Client programs import them, so they stay.
pub use session_codes::{AckRule as AckRuleCode, KeyRole as Role};

const _: () = assert!(cfg!(target_endian = "little"), "layouts are little endian");
