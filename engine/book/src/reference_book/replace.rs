//! OrderCancelReplaceRequest: the same order under new terms.
//!
//! Invariants: a refused replace changes nothing, except that a band breach may halt trading. A
//! replace keeps the OrderID, the filled quantity and the session's entry order.
//! Source: RULES.md, "A replace".

use super::cancel::Request;
use super::order::{Order, some_price};
use super::price_level_capacity::Ladder;
use super::{ReferenceBook, ensure};
use crate::tables::auction_order_placement::Call;
use gavel_types::{
    CancelReason, CancelRejectReason as No, Feature, OrderRejectReason, Price, ReplaceOrder,
    SessionSlot, TimeInForce, TradingPhase, exec_inst,
};

/// The effect of a replace. It is decided first, because some checks depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    /// The new quantity is no more than the filled quantity, so the order ends.
    Ends,
    KeepsItsPlace,
    GoesInAgain,
}

impl ReferenceBook {
    /// Returns false if the replace is refused. Only a mass quote may replace a quote.
    pub(super) fn try_replace(
        &mut self,
        session: SessionSlot,
        asked: &ReplaceOrder,
        is_by_mass_quote: bool,
    ) -> bool {
        let request = Request {
            cl_ord_id: asked.cl_ord_id,
            orig_cl_ord_id: asked.orig_cl_ord_id,
            order_id: asked.order_id,
            symbol: asked.symbol,
            side: asked.side,
            response_to: b'2',
        };
        let Some(at) = self.meant(session, &request) else {
            self.release_id(session, asked.cl_ord_id, None);
            return false;
        };
        let old = self.live[at].clone();
        let is_busy = self.is_busy(old.symbol);
        let mut new = under_new_terms(&old, asked);
        let outcome = self.outcome(&old, &new, asked);
        if outcome == Outcome::GoesInAgain {
            new.stake = self.new_stake(&new);
        }
        let checked = ensure(is_by_mass_quote || !old.is_quote(), No::Unsupported)
            .and(ensure(!self.is_about_to_end(&old), No::TooLateToCancel))
            .and_then(|()| self.check_replace(&old, &new, asked, outcome));
        if let Err(reason) = checked {
            self.release_id(session, asked.cl_ord_id, Some(old.id));
            self.refuse_order(&request, &old, reason);
            return false;
        }
        if outcome != Outcome::Ends && new.cl_ord_id != old.cl_ord_id {
            self.remember(&old, None);
        }
        match outcome {
            Outcome::Ends => {
                self.live.remove(at);
                self.canceled(&old, CancelReason::ReplacedToFilled, asked.cl_ord_id);
            }
            Outcome::KeepsItsPlace => {
                let mut kept = Order {
                    qty: old.qty,
                    displayed: old.displayed,
                    hidden: old.hidden,
                    deferral: old.deferral,
                    ..new.clone()
                };
                if new.qty < old.qty {
                    kept.shrink(old.qty - new.qty);
                }
                self.replaced(&kept, old.cl_ord_id);
                self.live[at] = kept;
            }
            Outcome::GoesInAgain => {
                self.live.remove(at);
                self.replaced(&new, old.cl_ord_id);
                if is_busy {
                    self.defer(new, self.must_not_trade(&old));
                } else {
                    self.go_in(new);
                }
            }
        }
        true
    }

    fn outcome(&self, old: &Order, new: &Order, asked: &ReplaceOrder) -> Outcome {
        if asked.qty.0 <= old.cum {
            return Outcome::Ends;
        }
        let is_no_larger = if self.plan.conventions.requeue_on_decrease {
            new.qty == old.qty
        } else {
            new.qty <= old.qty
        };
        let keeps_its_place = (new.price, new.stop_px) == (old.price, old.stop_px)
            && is_no_larger
            && asked.exec_inst & exec_inst::REQUEUE == 0
            && (new.may_rest() || new.waits())
            && !new.is_all_or_none();
        if keeps_its_place { Outcome::KeepsItsPlace } else { Outcome::GoesInAgain }
    }

    /// Checks in the order of RULES.md.
    fn check_replace(
        &mut self,
        old: &Order,
        new: &Order,
        asked: &ReplaceOrder,
        outcome: Outcome,
    ) -> Result<(), No> {
        let symbol = *self.symbol(old.symbol);
        ensure(terms_go_together(old, asked), No::Unsupported)?;
        let takes_name =
            |o: &Order| o.id != old.id && o.session == old.session && o.cl_ord_id == new.cl_ord_id;
        ensure(!self.live.iter().any(takes_name), No::DuplicateClOrdId)?;
        let is_correct = asked.qty.0 <= symbol.terms.qty_max
            && asked.qty.0.is_multiple_of(symbol.terms.lot)
            && !(self.plan.conventions.refuse_replace_to_filled && outcome == Outcome::Ends);
        ensure(is_correct, No::IncorrectQuantity)?;
        ensure(symbol.is_legal_if_any(new.price), No::InvalidPriceIncrement)?;
        ensure(symbol.is_legal_if_any(new.stop_px), No::InvalidPriceIncrement)?;
        if outcome != Outcome::GoesInAgain {
            return Ok(());
        }
        ensure(self.has_few_slices(new), No::IncorrectQuantity)?;
        ensure(symbol.is_large_enough(new, self.rules), No::IncorrectQuantity)?;
        let coming = self.coming_phase(old.symbol);
        let has_instruction = new.is_passive() || new.is_all_or_none();
        let may_collect = (new.may_rest() || new.is_stop())
            && !(has_instruction && self.has(Feature::ReplaceLikeEntry));
        ensure(new.has_phase(coming, may_collect), No::ExchangeClosed)?;
        if !symbol.is_within_static_band(new.price) {
            ensure(!self.is_blocked_before_band(new), No::Killed)?;
            if symbol.would_halt()
                && (!self.has(Feature::StrictBands) || self.check_new_terms(old, new).is_ok())
            {
                self.band_was_left(old.symbol);
            }
            return Err(No::PriceExceedsBand);
        }
        self.check_new_terms(old, new)?;
        self.note_accepted(new, false);
        Ok(())
    }

    fn must_not_trade(&self, order: &Order) -> bool {
        let conventions = &self.plan.conventions;
        order.is_passive() && !conventions.post_only_on_entry_only
            || conventions.refuse_replace_that_trades
    }

    /// The checks after that of the static band.
    fn check_new_terms(&mut self, old: &Order, new: &Order) -> Result<(), No> {
        self.pass_risk(new, false).map_err(refused_by_risk)?;
        if self.must_not_trade(new)
            && self.coming_phase(old.symbol) == TradingPhase::Continuous
            && !new.waits()
        {
            ensure(self.best_in_reach(new).is_none(), No::PostOnly)?;
        }
        if let Some((ladder, price)) = Ladder::wanted_by(new) {
            ensure(self.has_room_for(new, (ladder, price), Some(old.id)), No::BookFull)?;
        }
        ensure(self.affords_replace(old, new), No::RiskNotional)
    }
}

/// The order as it would be re-entered, with its whole open quantity displayed.
fn under_new_terms(old: &Order, asked: &ReplaceOrder) -> Order {
    let keeps_time = asked.time_in_force == TimeInForce::Gtd;
    Order {
        cl_ord_id: asked.cl_ord_id,
        price: some_price(asked.price),
        stop_px: asked.stop_px.optional().or(old.stop_px),
        qty: asked.qty.0,
        displayed: asked.qty.0.saturating_sub(old.cum),
        hidden: 0,
        time_in_force: asked.time_in_force,
        expire_time: old.expire_time.filter(|_| keeps_time),
        deferral: None,
        ..old.clone()
    }
}

/// The first check: the request's fields are supported for this kind of order.
fn terms_go_together(old: &Order, asked: &ReplaceOrder) -> bool {
    let time_goes = match asked.time_in_force {
        asked if old.call != Call::None => asked == old.time_in_force,
        TimeInForce::Day | TimeInForce::Gtc => true,
        TimeInForce::Ioc => !old.is_stop(),
        TimeInForce::Gtd => old.time_in_force == TimeInForce::Gtd,
        TimeInForce::Fok => false,
    };
    let has_price = asked.price != Price::NULL;
    let has_stop_px = asked.stop_px != Price(0);
    asked.exec_inst & !exec_inst::REQUEUE == 0
        && time_goes
        && (!has_stop_px || old.is_stop())
        && has_price == old.price.is_some()
}

fn refused_by_risk(reason: OrderRejectReason) -> No {
    match reason {
        OrderRejectReason::Killed => No::Killed,
        OrderRejectReason::RiskRate => No::RiskRate,
        OrderRejectReason::RiskQty => No::RiskQty,
        OrderRejectReason::RiskNotional => No::RiskNotional,
        OrderRejectReason::RiskPosition => No::RiskPosition,
        OrderRejectReason::RiskCollar => No::RiskCollar,
        other => unreachable!("{other:?} is for new orders only"),
    }
}
