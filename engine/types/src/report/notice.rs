//! Notices: sequenced reports that only clients of schema version 3 and later get.

use crate::limits::REPORT_BODY_BYTES;
use crate::{
    Account, ClOrdId, ExecId, Listing, Name, OrderId, Price, Product, Qty, Report, SessionSlot,
    Side, Stamp, StpInstruction, SymbolId, TradingPhase, TrdMatchId,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

body! {
    /// SecurityDefinition: an instrument as it is now. It answers a request, or follows a change
    /// of its definition, name, listing or phase.
    InstrumentNotice {
        tick: Price,
        price_min: Price,
        price_max: Price,
        lot: Qty,
        qty_max: Qty,
        protection: Price,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        qty_scale: u8,
        stp: StpInstruction,
        phase: TradingPhase,
        listing: Listing,
        /// Symbol (FIX tag 55); empty if it has no name.
        name: Name<32>,
    }
}
body! {
    /// A piece of the [`Product`] that follows an [`InstrumentNotice`].
    ProductPart {
        bytes: [u8; REPORT_BODY_BYTES],
    }
}
body! {
    /// SecurityListEnd: follows the instruments that answer a request.
    InstrumentsEnd {
        /// SecurityReqID (FIX tag 320).
        request_id: u64,
        /// The number of instruments in the answer; 0 if the requested one is unknown.
        count: u64,
    }
}
body! {
    /// ExecutionReport Trade Cancel: an operator has busted one of the order's fills. The order
    /// itself is unchanged.
    ExecBust {
        order_id: OrderId,
        /// ClOrdID (FIX tag 11) at the time of the fill.
        cl_ord_id: ClOrdId,
        /// ExecID (FIX tag 17) of this report.
        exec_id: ExecId,
        /// ExecRefID (FIX tag 19): the fill's ExecID.
        exec_ref_id: ExecId,
        trd_match_id: TrdMatchId,
        last_px: Price,
        last_qty: Qty,
        symbol: SymbolId,
        account: Account,
        side: Side,
        /// Must be zero.
        reserved: [u8; 7],
    }
}

impl InstrumentNotice {
    /// The most parts of an instrument's report.
    pub const PARTS_MAX: usize = 1 + size_of::<Product>().div_ceil(REPORT_BODY_BYTES);

    /// The parts of the instrument's report. The zeros at the end of its product take none.
    pub fn parts(
        &self,
        product: &Product,
        stamp: Stamp,
        to: SessionSlot,
    ) -> impl Iterator<Item = Report> {
        let pieces = product.as_bytes().chunks(REPORT_BODY_BYTES);
        let last = pieces.clone().rposition(|it| *it != [0; REPORT_BODY_BYTES][..it.len()]);
        let parts = last.map_or(1, |last| last as u8 + 2);
        let further = pieces.map(move |piece| {
            let mut bytes = [0; REPORT_BODY_BYTES];
            bytes[..piece.len()].copy_from_slice(piece);
            Report::product(stamp, to, &ProductPart { bytes })
        });
        let all = core::iter::once(Report::instrument(stamp, to, self)).chain(further);
        (0..parts).zip(all).map(move |(part, report)| Report { part, parts, ..report })
    }

    /// The tick of which this price must be a multiple.
    #[must_use]
    pub fn tick_at(&self, product: &Product, price: Price) -> Price {
        product.ticks.tick_at(price).unwrap_or(self.tick)
    }

    /// The lowest legal price above this one, if there is any.
    #[must_use]
    pub fn price_above(&self, product: &Product, price: Price) -> Option<Price> {
        let from = price.0.checked_add(1)?.max(self.price_min.0);
        let gap = (-from).checked_rem_euclid(self.tick_at(product, Price(from)).0)?;
        match Price(from.checked_add(gap)?) {
            Price(0) if product.contract.funding.is_funded() => self.price_above(product, Price(0)),
            found => (found <= self.price_max).then_some(found),
        }
    }

    /// The highest legal price below this one, if there is any.
    #[must_use]
    pub fn price_below(&self, product: &Product, price: Price) -> Option<Price> {
        let from = price.0.checked_sub(1)?.min(self.price_max.0);
        let gap = from.checked_rem_euclid(self.tick_at(product, Price(from)).0)?;
        match Price(from.checked_sub(gap)?) {
            Price(0) if product.contract.funding.is_funded() => self.price_below(product, Price(0)),
            found => (found >= self.price_min).then_some(found),
        }
    }
}

impl Product {
    /// Reads a product from all parts of its instrument's report.
    #[must_use]
    pub fn from_parts(parts: &[Report]) -> Self {
        let mut product = Self::default();
        let pieces = product.as_mut_bytes().chunks_mut(REPORT_BODY_BYTES);
        for (piece, part) in pieces.zip(parts.iter().skip(1)) {
            piece.copy_from_slice(&part.body[..piece.len()]);
        }
        product
    }
}
