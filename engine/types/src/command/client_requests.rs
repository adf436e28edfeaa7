//! The bodies of clients' orders, queries and memos.

use crate::limits::{COMMAND_BODY_BYTES, MEMO_BYTES};
use crate::{
    Account, ClOrdId, MassActionScope, MassActionType, MdReqId, Nanos, OrdType, OrderId, Price,
    Qty, Side, StpInstruction, SymbolId, TimeInForce,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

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
        /// Zero, or what [`Self::with_mark`] has set.
        reserved: [u8; 3],
        /// CashOrderQty (FIX tag 152) of a fill-or-kill market order: the most that a buy may cost,
        /// the least that a sale must bring, in units of 10^-9 of the quote currency; 0 if none.
        /// In a funded instrument, any market order may have it in place of a quantity.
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
        /// Zero, or what [`Self::with_mark`] has set.
        reserved: u8,
        /// StopPx (FIX tag 99): the new stop price of an untriggered stop order; 0 keeps the old
        /// one. [`Price::explicit`] gives the value for any price, 0 too.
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
        /// Zero, or what [`Self::with_mark`] has set.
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
        /// Zero, except in an `InstrumentQuery`.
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
        /// Zero, or what [`Self::with_mark`] has set.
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
body! {
    /// Bytes that a client keeps in the log. The machine reads only two flags. They come back as
    /// a report of the session, in order with its other reports.
    Memo {
        bytes: [u8; MEMO_BYTES],
    }
}

impl CancelOrder {
    /// In place of an OrderID: OrigClOrdID must be an order's present ClOrdID, and not a former
    /// one. A client sets it once it has withdrawn the order that the cancel was meant for.
    pub const PRESENT_ID_ONLY: OrderId = OrderId(u64::MAX);
}

impl Memo {
    /// Flag in the first byte of a FIX session's memo: the session is closed after a rollback. The
    /// machine notes that for operators.
    pub const FIX_CLOSED: u8 = 8;
    /// As [`Self::FIX_CLOSED`]: the firm's Logon was accepted.
    pub const FIX_OPEN: u8 = 16;
}

impl NewOrder {
    /// True if the order ends before any later request is handled.
    #[must_use]
    pub fn is_immediate(&self) -> bool {
        self.stop_px == Price::NULL
            && (self.ord_type == OrdType::Market
                || matches!(self.time_in_force, TimeInForce::Ioc | TimeInForce::Fok))
    }

    /// True if the order could trade more, at a worse price or sooner than a later replace allows.
    #[must_use]
    pub fn exceeds(&self, later: &ReplaceOrder) -> bool {
        later.lowers(self.qty, self.price, self.stop_px)
    }

    /// A Day limit order without an account, and with no other option.
    #[must_use]
    pub const fn limit(
        cl_ord_id: ClOrdId,
        symbol: SymbolId,
        side: Side,
        qty: Qty,
        price: Price,
    ) -> Self {
        Self {
            cl_ord_id,
            price,
            qty,
            min_qty: Qty(0),
            display_qty: Qty(0),
            stop_px: Price::NULL,
            expire_time: Nanos(0),
            stp_id: 0,
            symbol,
            account: Account(0),
            side,
            ord_type: OrdType::Limit,
            time_in_force: TimeInForce::Day,
            stp: StpInstruction::Default,
            exec_inst: 0,
            reserved: [0; 3],
            budget: 0,
        }
    }
}

impl ReplaceOrder {
    /// As [`NewOrder::exceeds`].
    #[must_use]
    pub fn exceeds(&self, later: &Self) -> bool {
        later.lowers(self.qty, self.price, self.stop_px.optional().unwrap_or(Price::NULL))
    }

    /// This replace with the lower quantity, and the less aggressive prices, of the two.
    #[must_use]
    pub fn tightened_by(self, other: &Self) -> Self {
        let stop_px = self.stop_px.optional();
        let takes_price =
            self.price == Price::NULL || other.lowers(Qty(0), self.price, Price::NULL);
        let takes_stop_px = stop_px.is_none_or(|it| other.lowers(Qty(0), Price::NULL, it));
        Self {
            qty: self.qty.min(other.qty),
            price: if takes_price { other.price } else { self.price },
            stop_px: if takes_stop_px { other.stop_px } else { self.stop_px },
            ..self
        }
    }

    /// True if an order with these terms could make a trade that the replaced one could not.
    fn lowers(&self, qty: Qty, price: Price, stop_px: Price) -> bool {
        let is_beyond = |a: Price, b: Price| match self.side {
            _ if a == Price::NULL || b == Price::NULL => false,
            Side::Buy => a > b,
            Side::Sell => a < b,
        };
        let own_stop_px = self.stop_px.optional().unwrap_or(Price::NULL);
        qty > self.qty || is_beyond(price, self.price) || is_beyond(own_stop_px, stop_px)
    }
}
