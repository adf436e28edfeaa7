//! Reads another session's reports for a drop copy.

use super::Units;
use crate::codec::{Put, tag};
use crate::session_state::log_records::{self, Parts};
use crate::session_state::{Execution, Order, Orders, Reader, orders_in};
use crate::{Instruments, Report};
use gavel_types::{OrderId, Stamp};
use std::collections::HashMap;

/// Tracks the orders of one session, FIX or binary. It may begin at any of the session's reports.
///
/// An order entered before the first report read is incomplete, unless a checkpoint supplies it:
/// its ClOrdID is the node's number, and its AvgPx covers only the fills read, as Text (58) says.
/// Pass in memos only for a FIX session; a binary client's memos have an unknown format.
#[derive(Debug, Default)]
pub(crate) struct Copier {
    reader: Reader,
    checkpoint: Parts,
    has_checkpoint: bool,
    pub(super) orders: Orders,
    /// The scale with which each live binary order was entered. A new scale cancels the order, but
    /// perhaps only in a later record.
    scales: HashMap<OrderId, u8>,
    /// The accounts that fills have told of live orders.
    accounts: HashMap<OrderId, u32>,
    /// The order of the last report, in the units of that report.
    shown: Option<Order>,
}

impl Copier {
    /// The account of the next report's order: `told`, or if that is 0, that of an earlier fill.
    pub(super) fn account_of(&mut self, report: &Report, told: u32) -> u32 {
        let Some((order, _)) = report.execution() else { return told };
        self.accounts.extend((told != 0).then_some((order.order_id, told)));
        self.accounts.get(&order.order_id).copied().unwrap_or(0)
    }

    /// Takes the session's next report; returns what a drop copy may send for it. An order without
    /// FIX fields is shown in `units`, or else in those of `instruments`.
    pub(crate) fn read(
        &mut self,
        units: Option<Units>,
        stamp: Stamp,
        report: &Report,
        instruments: &Instruments,
    ) -> Option<Execution<'_>> {
        match report {
            Report::Memo(memo) if !log_records::is_checkpoint(memo) => {
                _ = self.reader.on_memo(memo)
            }
            Report::Memo(_) if self.has_checkpoint => {}
            Report::Memo(memo) => {
                orders_in(self.checkpoint.push(memo)?)
                    .into_iter()
                    .for_each(|it| self.orders.adopt(it));
                self.checkpoint = Parts::default();
                self.has_checkpoint = true;
            }
            _ => {
                let orders = &mut self.orders;
                let execution = self.reader.on_report(report, |request| {
                    orders.apply(stamp.time, report, request.map(|(_, asked)| asked), instruments)
                });
                let execution = execution.filter(|_| !matches!(report, Report::Status(_)))?;
                let order = execution.order;
                let id = execution.order.state.order_id;
                let entered = self.scales.get(&id).copied();
                if !order.is_live() {
                    self.scales.remove(&id);
                    self.accounts.remove(&id);
                }
                let Some(units) = units.filter(|_| !order.has_request()) else {
                    return Some(execution);
                };
                let is_trade = matches!(report, Report::Trade(..) | Report::Bust(..));
                let scale = entered.filter(|_| !is_trade).unwrap_or(units.scale);
                self.scales.extend(order.is_live().then_some((id, scale)));
                let mut echo = Vec::new();
                echo.words(tag::SYMBOL, units.name.as_str());
                let order = self.shown.insert(Order { echo: echo.into(), scale, ..order.clone() });
                return Some(Execution { order, ..execution });
            }
        }
        None
    }
}
