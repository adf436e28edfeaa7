//! What enters the log: commands, 112 bytes each, one body layout per kind.
//!
//! A command is what a client (or the node itself) asked for, before it has an index or a time.
//! Everything that consumes a client or server sequence number is a command (SAFETY 17), so
//! rejected malformed messages and skipped numbers are commands too.

use crate::limits::COMMAND_BODY_BYTES;
use crate::order_codes::code;
use crate::{Nanos, SeqNo, SessionSlot};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// Kind of a command. Values are part of the log format: never reuse one.
    CommandKind {
        /// A node starts or becomes leader: every session is disconnected (SAFETY 21).
        AdminStart = 1,
        /// FIXP Negotiate.
        Negotiate = 2,
        /// FIXP Establish.
        Establish = 3,
        /// The session lost its connection.
        Disconnect = 4,
        /// The client skipped sequence numbers: answered by NotApplied.
        Skip = 5,
        /// An application message that the gateway refused: answered by BusinessMessageReject.
        Rejected = 6,
        /// Advances log time, so that timers fire when no other command arrives.
        Tick = 7,
        /// FIXP FinishedSending: the client will send no more application messages.
        Finish = 8,
        /// Changes the cluster's acknowledgement rule.
        SetAck = 9,
        /// Takes the place of a poison record; from version 6 of the rules on.
        Void = 10,
        /// NewOrderSingle.
        NewOrder = 16,
        /// OrderCancelRequest.
        Cancel = 17,
        /// OrderCancelReplaceRequest.
        Replace = 18,
        /// MarketDataRequest.
        MarketData = 19,
        /// OrderMassActionRequest.
        MassAction = 20,
        /// OrderStatusRequest.
        OrderStatus = 21,
        /// OrderReduceRequest.
        Reduce = 22,
        /// Memo; from version 4 of the rules on.
        Memo = 23,
        /// OpenOrdersRequest; from version 5 of the rules on.
        OpenOrders = 24,
        /// FirmCancelRequest; from version 5 of the rules on.
        FirmCancel = 25,
        /// TransferRequest, or a transfer of the admin API; from version 5 of the rules on.
        Transfer = 26,
        /// BalanceRequest; from version 5 of the rules on.
        Balances = 27,
        /// A text about the admin API's next transfers; from version 6 of the rules on.
        TransferText = 28,
        /// LimitsRequest; from version 6 of the rules on.
        Limits = 29,
        /// SecurityDefinitionRequest: adds a symbol, or changes one.
        DefineSymbol = 32,
        /// SecurityStatusRequest: moves a symbol to a phase.
        SetPhase = 33,
        /// PriceBandsRequest.
        SetBands = 34,
        /// PartyRiskLimitsRequest.
        SetRisk = 35,
        /// PartyActionRequest: a kill switch.
        Kill = 36,
        /// A command of the admin API.
        Operator = 37,
        /// A step of a symbol's move between clusters.
        Move = 38,
        /// A step of a change of the venue.
        Venue = 39,
        /// A change of the feed's session.
        Feed = 40,
        /// The next bytes of a stream of commands of any length: the directory's log.
        Fragment = 48,
        /// Entries of the next MassQuote. It and the next four are from version 6 of the rules on.
        QuoteEntries = 49,
        /// MassQuote.
        MassQuote = 50,
        /// QuoteCancel.
        QuoteCancel = 51,
        /// ProtectionRequest.
        Protection = 52,
        /// KillSwitchRequest.
        KillSwitch = 53,
    }
}

/// One command. `client_seq` is 0 for kinds that consume no client sequence number.
#[derive(Clone, Copy, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub struct Command {
    /// The command's session, or [`SessionSlot::NONE`].
    pub session: SessionSlot,
    /// A [`CommandKind`] code.
    pub kind: u8,
    /// Must be zero.
    pub reserved: u8,
    /// The used bytes of `body`; the rest is zero.
    pub len: u16,
    /// The client's sequence number.
    pub client_seq: SeqNo,
    /// One of the body structs of this module.
    pub body: [u8; COMMAND_BODY_BYTES],
    /// When the node received the client's message (UTC); 0 if there is no such time. In the log it
    /// is never after the record's time, and it is 0 before version 6 of the rules. In a timer
    /// record it is the beginning of a stall that has just ended.
    pub received: Nanos,
}

const _: () = assert!(size_of::<Command>() == 112);
const _: () = assert!(align_of::<Command>() == 8);

/// The error for an invalid command: an unknown kind or a field outside its enumeration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadCommand {
    /// The kind's code as found.
    pub kind: u8,
}

macro_rules! body {
    ($(#[$doc:meta])* $name:ident { $($(#[$fdoc:meta])* $field:ident: $ty:ty),+ $(,)? }) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
        )]
        #[repr(C)]
        pub struct $name { $($(#[$fdoc])* pub $field: $ty),+ }

        const _: () = assert!(size_of::<$name>() <= COMMAND_BODY_BYTES);
        const _: () = assert!(align_of::<$name>() <= 8);
    };
}

mod admin_api;
mod client_requests;
mod feed_session_rollover;
mod firm_orders;
mod ledger;
mod limits_and_adjustments;
mod market_admin;
mod order_fields_of_any_kind;
mod quotes;
mod session;
mod symbol_move;
mod venue_change;
mod void_poison_record;
pub use admin_api::{OperatorAction, OperatorCommand, RiskLimits};
pub use client_requests::{
    CancelOrder, MarketDataQuery, MassAction, Memo, NewOrder, OrderStatusQuery, ReduceOrder,
    ReplaceOrder,
};
pub use feed_session_rollover::FeedCommand;
pub use firm_orders::{LimitsQuery, OrderSelection, Participant};
pub use ledger::{
    BalanceQuery, Transfer, TransferField, TransferKind, TransferResult, TransferText,
};
pub use limits_and_adjustments::{Centre, HolderId, Reprice, ScopedLimits, SetPosition, Split};
pub use market_admin::{DefineSymbol, Kill, SetBands, SetPhase, SetRisk};
pub use order_fields_of_any_kind::Opening;
pub use quotes::{
    KillSwitch, MassQuote, ProtectionAction, ProtectionLimits, ProtectionRequest, QuoteEntries,
    QuoteEntry, QuoteSide, quote_option,
};
pub use session::{
    AdminStart, DisconnectSession, EstablishSession, FinishSending, NegotiateSession,
    RejectedMessage, SetAck, SkipSequence,
};
pub use symbol_move::{MoveCommand, MoveStep, routing};
pub use venue_change::{InstrumentQuery, VenueCommand, VenueStep};
pub use void_poison_record::{Quarantine, VoidRecord};

/// A command's body, typed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Body<'a> {
    /// A node starts or becomes leader.
    AdminStart(&'a AdminStart),
    /// FIXP Negotiate.
    Negotiate(&'a NegotiateSession),
    /// FIXP Establish.
    Establish(&'a EstablishSession),
    /// The connection is gone.
    Disconnect(&'a DisconnectSession),
    /// FIXP FinishedSending.
    Finish(&'a FinishSending),
    /// A change of the acknowledgement rule.
    SetAck(&'a SetAck),
    /// A poison record is voided.
    Void(&'a VoidRecord),
    /// The client skipped sequence numbers.
    Skip(&'a SkipSequence),
    /// The gateway refused a message.
    Rejected(&'a RejectedMessage),
    /// Advances log time.
    Tick,
    /// NewOrderSingle.
    NewOrder(&'a NewOrder),
    /// OrderCancelRequest.
    Cancel(&'a CancelOrder),
    /// OrderCancelReplaceRequest.
    Replace(&'a ReplaceOrder),
    /// MarketDataRequest.
    MarketData(&'a MarketDataQuery),
    /// OrderMassActionRequest.
    MassAction(&'a MassAction),
    /// OrderStatusRequest.
    OrderStatus(&'a OrderStatusQuery),
    /// OrderReduceRequest.
    Reduce(&'a ReduceOrder),
    /// Memo.
    Memo(&'a Memo),
    /// OpenOrdersRequest.
    OpenOrders(&'a OrderSelection),
    /// FirmCancelRequest.
    FirmCancel(&'a OrderSelection),
    /// TransferRequest.
    Transfer(&'a Transfer),
    /// BalanceRequest.
    Balances(&'a BalanceQuery),
    /// LimitsRequest.
    Limits(&'a LimitsQuery),
    /// A text about the admin API's next transfers.
    TransferText(&'a TransferText),
    /// SecurityDefinitionRequest.
    DefineSymbol(&'a DefineSymbol),
    /// SecurityStatusRequest.
    SetPhase(&'a SetPhase),
    /// PriceBandsRequest.
    SetBands(&'a SetBands),
    /// PartyRiskLimitsRequest.
    SetRisk(&'a SetRisk),
    /// PartyActionRequest.
    Kill(&'a Kill),
    /// A command of the admin API.
    Operator(&'a OperatorCommand),
    /// A step of a symbol's move.
    Move(&'a MoveCommand),
    /// A step of a change of the venue.
    Venue(&'a VenueCommand),
    /// A change of the feed's session.
    Feed(&'a FeedCommand),
    /// Entries of the next MassQuote.
    QuoteEntries(&'a QuoteEntries),
    /// MassQuote.
    MassQuote(&'a MassQuote),
    /// QuoteCancel: a mass action for the session's quotes alone.
    QuoteCancel(&'a MassAction),
    /// ProtectionRequest.
    Protection(&'a ProtectionRequest),
    /// KillSwitchRequest.
    KillSwitch(&'a KillSwitch),
    /// Part of a byte stream; [`Command::len`] bytes of it count.
    Fragment(&'a [u8; COMMAND_BODY_BYTES]),
}

macro_rules! constructors {
    ($($(#[$doc:meta])* $fn_name:ident($kind:ident, $body:ty)),+ $(,)?) => {
        impl Command {
            $($(#[$doc])*
            #[must_use]
            #[inline]
            pub fn $fn_name(session: SessionSlot, client_seq: SeqNo, body: &$body) -> Self {
                Self::from_parts(CommandKind::$kind, session, client_seq, body.as_bytes())
            })+
        }
    };
}

constructors! {
    /// A node starts or becomes leader.
    admin_start(AdminStart, AdminStart),
    /// FIXP Negotiate.
    negotiate(Negotiate, NegotiateSession),
    /// FIXP Establish.
    establish(Establish, EstablishSession),
    /// The connection is gone.
    disconnect(Disconnect, DisconnectSession),
    /// FIXP FinishedSending.
    finish(Finish, FinishSending),
    /// The client skipped sequence numbers.
    skip(Skip, SkipSequence),
    /// The gateway refused a message.
    rejected(Rejected, RejectedMessage),
    /// A poison record is voided.
    void(Void, VoidRecord),
    /// NewOrderSingle.
    new_order(NewOrder, NewOrder),
    /// OrderCancelRequest.
    cancel(Cancel, CancelOrder),
    /// OrderCancelReplaceRequest.
    replace(Replace, ReplaceOrder),
    /// MarketDataRequest.
    market_data(MarketData, MarketDataQuery),
    /// OrderMassActionRequest.
    mass_action(MassAction, MassAction),
    /// OrderStatusRequest.
    order_status(OrderStatus, OrderStatusQuery),
    /// OrderReduceRequest.
    reduce(Reduce, ReduceOrder),
    /// Memo.
    memo(Memo, Memo),
    /// OpenOrdersRequest.
    open_orders(OpenOrders, OrderSelection),
    /// FirmCancelRequest.
    firm_cancel(FirmCancel, OrderSelection),
    /// TransferRequest.
    transfer(Transfer, Transfer),
    /// BalanceRequest.
    balances(Balances, BalanceQuery),
    /// LimitsRequest.
    limits(Limits, LimitsQuery),
    /// SecurityDefinitionRequest.
    define_symbol(DefineSymbol, DefineSymbol),
    /// SecurityStatusRequest.
    set_phase(SetPhase, SetPhase),
    /// PriceBandsRequest.
    set_bands(SetBands, SetBands),
    /// PartyRiskLimitsRequest.
    set_risk(SetRisk, SetRisk),
    /// PartyActionRequest.
    kill(Kill, Kill),
    /// Entries of the next MassQuote. They take no sequence number.
    quote_entries(QuoteEntries, QuoteEntries),
    /// MassQuote.
    mass_quote(MassQuote, MassQuote),
    /// QuoteCancel.
    quote_cancel(QuoteCancel, MassAction),
    /// ProtectionRequest.
    protection(Protection, ProtectionRequest),
    /// KillSwitchRequest.
    kill_switch(KillSwitch, KillSwitch),
}

impl Command {
    /// The size of a command up to the end of its body.
    pub const BASE_BYTES: usize = core::mem::offset_of!(Self, received);

    /// Reads a command that was stored with or without the fields after its body. Missing fields
    /// are zero. `None` for any other length.
    #[must_use]
    #[inline]
    pub fn from_stored(bytes: &[u8]) -> Option<Self> {
        if bytes.len() != Self::BASE_BYTES {
            return Self::read_from_bytes(bytes).ok();
        }
        let mut command = Self::new_zeroed();
        command.as_mut_bytes()[..Self::BASE_BYTES].copy_from_slice(bytes);
        Some(command)
    }

    /// A command that only advances log time.
    #[must_use]
    pub fn tick() -> Self {
        Self::from_parts(CommandKind::Tick, SessionSlot::NONE, SeqNo(0), &[])
    }

    /// A command that changes the acknowledgement rule.
    #[must_use]
    pub fn set_ack(body: &SetAck) -> Self {
        Self::from_parts(CommandKind::SetAck, SessionSlot::NONE, SeqNo(0), body.as_bytes())
    }

    /// A command of the admin API.
    #[must_use]
    pub fn operator(body: &OperatorCommand) -> Self {
        Self::from_parts(CommandKind::Operator, SessionSlot::NONE, SeqNo(0), body.as_bytes())
    }

    /// A step of a symbol's move.
    #[must_use]
    pub fn move_symbol(body: &MoveCommand) -> Self {
        Self::from_parts(CommandKind::Move, SessionSlot::NONE, SeqNo(0), body.as_bytes())
    }

    /// A step of a change of the venue.
    #[must_use]
    pub fn venue(body: &VenueCommand) -> Self {
        Self::from_parts(CommandKind::Venue, SessionSlot::NONE, SeqNo(0), body.as_bytes())
    }

    /// A text about the admin API's next transfers.
    #[must_use]
    pub fn transfer_text(body: &TransferText) -> Self {
        Self::from_parts(CommandKind::TransferText, SessionSlot::NONE, SeqNo(0), body.as_bytes())
    }

    /// A change of the feed's session.
    #[must_use]
    pub fn feed(body: &FeedCommand) -> Self {
        Self::from_parts(CommandKind::Feed, SessionSlot::NONE, SeqNo(0), body.as_bytes())
    }

    /// A command that carries the next bytes of a byte stream.
    ///
    /// # Panics
    /// If `bytes` is longer than [`COMMAND_BODY_BYTES`].
    #[must_use]
    pub fn fragment(bytes: &[u8]) -> Self {
        Self::from_parts(CommandKind::Fragment, SessionSlot::NONE, SeqNo(0), bytes)
    }

    #[inline]
    fn from_parts(kind: CommandKind, session: SessionSlot, client_seq: SeqNo, body: &[u8]) -> Self {
        let mut command = Self {
            session,
            kind: kind.code(),
            reserved: 0,
            len: body.len() as u16,
            client_seq,
            body: [0; COMMAND_BODY_BYTES],
            received: Nanos(0),
        };
        command.body[..body.len()].copy_from_slice(body);
        command
    }

    /// True if `len` fits the body, and the body is zero after `len` bytes.
    #[inline]
    #[must_use]
    pub fn is_padded(&self) -> bool {
        // A mask, because the CPU cannot predict the end of a loop over the padding.
        static MASKS: [[u8; COMMAND_BODY_BYTES]; 2] = [[0; _], [0xFF; _]];
        let Some(padding) = COMMAND_BODY_BYTES.checked_sub(self.len.into()) else { return false };
        let mask = &MASKS.as_flattened()[padding..][..COMMAND_BODY_BYTES];
        let words = self.body.as_chunks().0.iter().zip(mask.as_chunks().0);
        words.fold(0, |all, (a, b)| all | u64::from_ne_bytes(*a) & u64::from_ne_bytes(*b)) == 0
    }

    /// The body, typed.
    ///
    /// # Errors
    /// [`BadCommand`] if the kind is unknown or a field is outside its enumeration; that is a log
    /// of another version, or a bug: no client input reaches this unchecked.
    #[expect(clippy::inline_always, reason = "so that a caller's match and this one become one")]
    #[inline(always)]
    pub fn parse(&self) -> Result<Body<'_>, BadCommand> {
        let bad = BadCommand { kind: self.kind };
        macro_rules! view {
            ($variant:ident, $ty:ty) => {
                <$ty>::try_ref_from_prefix(&self.body)
                    .map(|(body, _)| Body::$variant(body))
                    .map_err(|_| bad)
            };
        }
        match CommandKind::from_code(self.kind).ok_or(bad)? {
            CommandKind::AdminStart => view!(AdminStart, AdminStart),
            CommandKind::Negotiate => view!(Negotiate, NegotiateSession),
            CommandKind::Establish => view!(Establish, EstablishSession),
            CommandKind::Disconnect => view!(Disconnect, DisconnectSession),
            CommandKind::Finish => view!(Finish, FinishSending),
            CommandKind::SetAck => view!(SetAck, SetAck),
            CommandKind::Void => view!(Void, VoidRecord),
            CommandKind::Skip => view!(Skip, SkipSequence),
            CommandKind::Rejected => view!(Rejected, RejectedMessage),
            CommandKind::Tick => Ok(Body::Tick),
            CommandKind::NewOrder => view!(NewOrder, NewOrder),
            CommandKind::Cancel => view!(Cancel, CancelOrder),
            CommandKind::Replace => view!(Replace, ReplaceOrder),
            CommandKind::MarketData => view!(MarketData, MarketDataQuery),
            CommandKind::MassAction => view!(MassAction, MassAction),
            CommandKind::OrderStatus => view!(OrderStatus, OrderStatusQuery),
            CommandKind::Reduce => view!(Reduce, ReduceOrder),
            CommandKind::Memo => view!(Memo, Memo),
            CommandKind::OpenOrders => view!(OpenOrders, OrderSelection),
            CommandKind::FirmCancel => view!(FirmCancel, OrderSelection),
            CommandKind::Transfer => view!(Transfer, Transfer),
            CommandKind::Balances => view!(Balances, BalanceQuery),
            CommandKind::Limits => view!(Limits, LimitsQuery),
            CommandKind::TransferText => view!(TransferText, TransferText),
            CommandKind::DefineSymbol => view!(DefineSymbol, DefineSymbol),
            CommandKind::SetPhase => view!(SetPhase, SetPhase),
            CommandKind::SetBands => view!(SetBands, SetBands),
            CommandKind::SetRisk => view!(SetRisk, SetRisk),
            CommandKind::Kill => view!(Kill, Kill),
            CommandKind::Operator => view!(Operator, OperatorCommand),
            CommandKind::Move => view!(Move, MoveCommand),
            CommandKind::Venue => view!(Venue, VenueCommand),
            CommandKind::Feed => view!(Feed, FeedCommand),
            CommandKind::QuoteEntries => view!(QuoteEntries, QuoteEntries),
            CommandKind::MassQuote => view!(MassQuote, MassQuote),
            CommandKind::QuoteCancel => view!(QuoteCancel, MassAction),
            CommandKind::Protection => view!(Protection, ProtectionRequest),
            CommandKind::KillSwitch => view!(KillSwitch, KillSwitch),
            CommandKind::Fragment => Ok(Body::Fragment(&self.body)),
        }
    }
}

impl core::fmt::Debug for Command {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "Command {{ session: {}, client_seq: {}, ", self.session, self.client_seq)?;
        if self.received != Nanos(0) {
            write!(f, "received: {}, ", self.received)?;
        }
        match self.parse() {
            Ok(body) => write!(f, "{body:?} }}"),
            Err(bad) => write!(f, "{bad:?} }}"),
        }
    }
}
