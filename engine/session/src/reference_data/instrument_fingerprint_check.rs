//! Checks a request's fingerprint: that its instrument has the name and the scale that the sender
//! meant.
//!
//! Inputs -> outputs: a marked request -> it goes on, or a BusinessReject.
//! Invariants: rules before version 5 ignore marks, as members of an older build do.

use crate::Sessioned;
use gavel_contract::OrderMachine;
use gavel_types::{
    Body, BusinessRejectReason, Command, Feature, Name, RejectedMessage, SecurityMark, SymbolId,
    planted,
};
use gavel_wire::client::refusal;

impl<M: OrderMachine> Sessioned<M> {
    /// Returns the rejection for a request whose mark does not fit its instrument.
    #[inline(always)]
    pub(crate) fn check_mark(&self, command: &Command, body: &Body<'_>) -> Option<RejectedMessage> {
        let (symbol, mark) = match body {
            Body::NewOrder(it) if it.reserved != [0; 3] => (it.symbol, it.mark()),
            Body::Replace(it) if it.reserved != 0 => (it.symbol, it.mark()),
            Body::Reduce(it) if it.reserved != [0; 3] => (it.symbol, it.mark()),
            Body::MassAction(it) | Body::QuoteCancel(it) => (it.symbol, it.mark()),
            Body::OpenOrders(it) | Body::FirmCancel(it) => (it.symbol, it.mark),
            _ => return None,
        };
        self.compare_mark(command, symbol, mark)
    }

    /// Leaves an unknown symbol to the inner machine, which has its own rejects for that.
    #[inline(never)]
    pub(crate) fn compare_mark(
        &self,
        command: &Command,
        symbol: SymbolId,
        mark: SecurityMark,
    ) -> Option<RejectedMessage> {
        if !self.has(Feature::Fingerprints) || planted!(self, MarkIgnored) {
            return None;
        }
        let qty_scale = self.machine.symbol_state(symbol)?.definition.qty_scale;
        let present_name = || {
            let entry = self.reference_data.instrument(symbol);
            SecurityMark::of_name(&Name::cut(entry.as_ref().map_or("", |it| it.name.as_str())))
        };
        let name = mark.name_part();
        let (reason, ref_tag) = if name != SecurityMark::NONE && name != present_name() {
            (BusinessRejectReason::UnknownSymbol, SecurityMark::TAG_NAME)
        } else if mark.qty_scale().is_some_and(|meant| meant != qty_scale) {
            (BusinessRejectReason::ValueIncorrect, SecurityMark::TAG_SCALE)
        } else {
            return None;
        };
        Some(RejectedMessage { ref_tag, ..refusal(command, reason) })
    }
}
