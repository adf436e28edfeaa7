//! Self-trade prevention: what happens where an aggressor would trade with an order of its own.
//!
//! Source: RULES.md, "The aggressor", 2, and "Owner".

use super::ReferenceBook;
use super::order::{Order, Owner};
use gavel_types::{Account, CancelReason, StpInstruction};

/// Whether the aggressor continues to match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Aggressor {
    GoesOn,
    /// The aggressor was cancelled and reported.
    IsGone,
}

impl ReferenceBook {
    /// The self-trade prevention to apply between the two orders; `None` if they may trade.
    pub(super) fn prevention(&self, order: &Order, other: &Order) -> Option<StpInstruction> {
        let how = match order.stp {
            StpInstruction::Default => {
                let of_firm = self.preventions.get(&self.firm(order.account)).copied();
                of_firm.unwrap_or(self.symbol(order.symbol).terms.stp)
            }
            said => said,
        };
        let is_in_force = how != StpInstruction::Allow;
        (is_in_force && self.owner(order) == self.owner(other)).then_some(how)
    }

    fn owner(&self, order: &Order) -> Owner {
        let firm = self.firm(order.account);
        if order.stp_id != 0 {
            Owner::Smp(order.stp_id, firm)
        } else if self.preventions.contains_key(&firm) {
            Owner::Firm(firm)
        } else if order.account != Account(0) {
            Owner::Account(order.account)
        } else {
            Owner::Session(order.session)
        }
    }

    /// Applies self-trade prevention to the aggressor and the resting order at index `at`.
    pub(super) fn prevent(
        &mut self,
        order: &mut Order,
        at: usize,
        how: StpInstruction,
    ) -> Aggressor {
        match how {
            StpInstruction::CancelResting => {
                self.end_own(at);
                Aggressor::GoesOn
            }
            StpInstruction::CancelAggressor => self.end_aggressor(order),
            StpInstruction::CancelBoth => {
                self.end_own(at);
                self.end_aggressor(order)
            }
            StpInstruction::Decrement => self.decrement(order, at),
            StpInstruction::Default | StpInstruction::Allow => {
                unreachable!("the symbol's default is an instruction, and Allow prevents nothing")
            }
        }
    }

    /// Reduces both orders by the quantity that they would have traded. Reports the resting one
    /// first.
    fn decrement(&mut self, order: &mut Order, at: usize) -> Aggressor {
        let mut resting = self.live[at].clone();
        let by = order.open().min(resting.displayed);
        if resting.is_all_or_none() || resting.open() == by {
            self.end_own(at);
        } else {
            resting.qty -= by;
            resting.displayed -= by;
            self.restated(&resting);
            self.put_back(at, resting);
        }
        if order.open() == by {
            return self.end_aggressor(order);
        }
        order.qty -= by;
        order.displayed -= by;
        self.restated(order);
        Aggressor::GoesOn
    }

    fn end_own(&mut self, at: usize) {
        let resting = self.live.remove(at);
        self.canceled(&resting, CancelReason::SelfTrade, resting.cl_ord_id);
    }

    fn end_aggressor(&mut self, order: &Order) -> Aggressor {
        self.canceled(order, CancelReason::SelfTrade, order.cl_ord_id);
        Aggressor::IsGone
    }
}
