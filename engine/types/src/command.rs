//! What enters the log: commands, 104 bytes each, one body layout per kind.
//!
//! A command is what a client (or the node itself) asked for, before it has an index or a time.
//! Everything that consumes a client or server sequence number is a command (SAFETY 17), so
//! rejected malformed messages and skipped numbers are commands too.

use crate::limits::COMMAND_BODY_BYTES;
use crate::order::code;
use crate::{
    Account, ClOrdId, MassActionScope, MassActionType, MdReqId, Nanos, OrdType, OrderId, Price,
    Qty, SeqNo, SessionSlot, Side, StpInstruction, SymbolId, TimeInForce,
};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, TryFromBytes};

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
        /// The next bytes of a stream of commands of any length: the directory's log.
        Fragment = 48,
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
}

const _: () = assert!(size_of::<Command>() == 104);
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

mod opening;
mod operator;
mod session;
mod steering;
mod symbol_move;
mod venue;
pub use opening::Opening;
pub use operator::{OperatorAction, OperatorCommand, RiskLimits};
pub use session::{
    AdminStart, DisconnectSession, EstablishSession, FinishSending, NegotiateSession,
    RejectedMessage, SetAck, SkipSequence,
};
pub use steering::{DefineSymbol, Kill, SetBands, SetPhase, SetRisk};
pub use symbol_move::{MoveCommand, MoveStep, routing};
pub use venue::{InstrumentQuery, VenueCommand, VenueStep};

body! {
    /// NewOrderSingle (D).
    NewOrder {
        /// ClOrdID (FIX tag 11).
        cl_ord_id: ClOrdId,
        /// Price (FIX tag 44); [`Price::NULL`] for a market order.
        price: Price,
        /// OrderQty (FIX tag 38).
        qty: Qty,
        /// MinQty (FIX tag 110); 0 if none.
        min_qty: Qty,
        /// DisplayQty (FIX tag 1138); 0 if the whole order is displayed.
        display_qty: Qty,
        /// StopPx (FIX tag 99); [`Price::NULL`] if none.
        stop_px: Price,
        /// ExpireTime (FIX tag 126); 0 if none.
        expire_time: Nanos,
        /// SelfMatchPreventionID (FIX tag 2362); 0 if none.
        stp_id: u64,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// Account (FIX tag 1).
        account: Account,
        /// Side (FIX tag 54).
        side: Side,
        /// OrdType (FIX tag 40).
        ord_type: OrdType,
        /// TimeInForce (FIX tag 59).
        time_in_force: TimeInForce,
        /// SelfMatchPreventionInstruction (FIX tag 2964).
        stp: StpInstruction,
        /// ExecInst (FIX tag 18): a set of [`crate::exec_inst`] bits, 0 if none.
        exec_inst: u8,
        /// Must be zero.
        reserved: [u8; 3],
        /// CashOrderQty (FIX tag 152) of a fill-or-kill market order: the most that a buy may cost,
        /// the least that a sale must bring, in units of 10^-9 of the quote currency; 0 if none.
        budget: u64,
    }
}
body! {
    /// OrderCancelRequest (F). Names the order by OrderID if not 0, else by OrigClOrdID.
    CancelOrder {
        /// ClOrdID (FIX tag 11): the id of this request.
        cl_ord_id: ClOrdId,
        /// OrigClOrdID (FIX tag 41).
        orig_cl_ord_id: ClOrdId,
        /// OrderID (FIX tag 37); 0 if the order is named by `orig_cl_ord_id`.
        order_id: OrderId,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// Side (FIX tag 54).
        side: Side,
        /// Must be zero.
        reserved: [u8; 3],
    }
}
body! {
    /// OrderCancelReplaceRequest (G). As in FIX, `qty` is the total, including the filled quantity.
    ReplaceOrder {
        /// ClOrdID (FIX tag 11): the order's new id.
        cl_ord_id: ClOrdId,
        /// OrigClOrdID (FIX tag 41).
        orig_cl_ord_id: ClOrdId,
        /// OrderID (FIX tag 37); 0 if the order is named by `orig_cl_ord_id`.
        order_id: OrderId,
        /// Price (FIX tag 44).
        price: Price,
        /// OrderQty (FIX tag 38).
        qty: Qty,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// Side (FIX tag 54).
        side: Side,
        /// TimeInForce (FIX tag 59).
        time_in_force: TimeInForce,
        /// ExecInst (FIX tag 18): [`crate::exec_inst::REQUEUE`] or 0.
        exec_inst: u8,
        /// Must be zero.
        reserved: u8,
        /// StopPx (FIX tag 99): the new stop price of an untriggered stop order; 0 keeps the old
        /// one.
        stop_px: Price,
    }
}
body! {
    /// OrderReduceRequest: lowers an order's open quantity and keeps its time priority. Names the
    /// order by OrderID if not 0, else by OrigClOrdID.
    ReduceOrder {
        /// ClOrdID (FIX tag 11): the id of this request.
        cl_ord_id: ClOrdId,
        /// OrigClOrdID (FIX tag 41).
        orig_cl_ord_id: ClOrdId,
        /// OrderID (FIX tag 37); 0 if the order is named by `orig_cl_ord_id`.
        order_id: OrderId,
        /// The quantity to remove; at most the open quantity is removed.
        by: Qty,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// Side (FIX tag 54).
        side: Side,
        /// Must be zero.
        reserved: [u8; 3],
    }
}
body! {
    /// MarketDataRequest (V): the top of one book at this point of the log.
    MarketDataQuery {
        /// MDReqID (FIX tag 262).
        md_req_id: MdReqId,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// MarketDepth (FIX tag 264): levels per side, 1 to 64.
        depth: u8,
        /// Zero, except in an [`InstrumentQuery`].
        reserved: [u8; 3],
    }
}
body! {
    /// OrderMassActionRequest (CA): cancels the session's live orders that match its fields.
    MassAction {
        /// ClOrdID (FIX tag 11): the id of this request.
        cl_ord_id: ClOrdId,
        /// SecurityID (FIX tag 48); used only if the scope is one symbol.
        symbol: SymbolId,
        /// Account (FIX tag 1); 0 for every account.
        account: Account,
        /// MassActionType (FIX tag 1373).
        action: MassActionType,
        /// MassActionScope (FIX tag 1374).
        scope: MassActionScope,
        /// Side (FIX tag 54): a [`Side`] code; 0 for both sides.
        side: u8,
        /// Must be zero.
        reserved: [u8; 5],
    }
}
body! {
    /// OrderStatusRequest (H). Names the order by OrderID if not 0, else by ClOrdID.
    OrderStatusQuery {
        /// ClOrdID (FIX tag 11).
        cl_ord_id: ClOrdId,
        /// OrderID (FIX tag 37); 0 if the order is named by `cl_ord_id`.
        order_id: OrderId,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// Side (FIX tag 54).
        side: Side,
        /// Must be zero.
        reserved: [u8; 3],
    }
}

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
}

impl Command {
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
        };
        command.body[..body.len()].copy_from_slice(body);
        command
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
            CommandKind::DefineSymbol => view!(DefineSymbol, DefineSymbol),
            CommandKind::SetPhase => view!(SetPhase, SetPhase),
            CommandKind::SetBands => view!(SetBands, SetBands),
            CommandKind::SetRisk => view!(SetRisk, SetRisk),
            CommandKind::Kill => view!(Kill, Kill),
            CommandKind::Operator => view!(Operator, OperatorCommand),
            CommandKind::Move => view!(Move, MoveCommand),
            CommandKind::Venue => view!(Venue, VenueCommand),
            CommandKind::Fragment => Ok(Body::Fragment(&self.body)),
        }
    }
}

impl core::fmt::Debug for Command {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "Command {{ session: {}, client_seq: {}, ", self.session, self.client_seq)?;
        match self.parse() {
            Ok(body) => write!(f, "{body:?} }}"),
            Err(bad) => write!(f, "{bad:?} }}"),
        }
    }
}
