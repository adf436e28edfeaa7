//! Invariants of the reports of plain orders in continuous trading, which need no second book.

use gavel_types::{
    ExecId, ExecTrade, OrdStatus, OrderId, OrderState, Qty, Report, ReportBody, ReportNo, Stamp,
    TrdMatchId,
};

/// The last ids in the reports of a book that began empty.
#[derive(Clone, Copy, Default)]
pub(crate) struct ReportInvariants {
    execs: u64,
    matches: u64,
    mass_reports: u64,
}

impl ReportInvariants {
    /// Checks the invariants of one record's reports.
    pub(crate) fn check(&mut self, stamp: Stamp, reports: &[Report]) {
        let mut aggressor: Option<ExecTrade> = None;
        for report in reports {
            assert_eq!(report.stamp, stamp, "a report carries its record's stamp");
            assert_eq!(report.number, ReportNo(0), "the session layer numbers reports");
            let parsed = report.parse().expect("a report is well formed");
            let exec = match parsed {
                ReportBody::New(r) => Some((r.exec_id, r.order)),
                ReportBody::Trade(r) => Some((r.exec_id, r.order)),
                ReportBody::Canceled(r) => Some((r.exec_id, r.order)),
                ReportBody::Replaced(r) => Some((r.exec_id, r.order)),
                ReportBody::Rejected(r) => Some((r.exec_id, r.order)),
                _ => None,
            };
            if let Some((exec_id, order)) = exec {
                self.execs += 1;
                assert_eq!(exec_id, ExecId(self.execs), "ExecIDs count");
                check_quantities(&order);
            }
            if let ReportBody::MassAction(mass) = parsed {
                self.mass_reports += 1;
                assert_eq!(mass.report_id, self.mass_reports, "mass action reports count");
                assert!(core::ptr::eq(report, &reports[reports.len() - 1]), "it comes last");
                assert_eq!(mass.total_affected as usize, reports.len() - 1);
            }
            if let ReportBody::Status(status) = parsed
                && status.order.ord_status != OrdStatus::Rejected
            {
                check_quantities(&status.order);
            }
            if let ReportBody::Trade(trade) = parsed {
                match aggressor.take() {
                    None => {
                        self.matches += 1;
                        assert_eq!(trade.order.detail, b'Y', "the aggressor's report comes first");
                        aggressor = Some(*trade);
                    }
                    Some(first) => check_match(&first, trade),
                }
                assert_eq!(trade.trd_match_id, TrdMatchId(self.matches), "TrdMatchIDs count");
            } else {
                assert!(aggressor.is_none(), "a match's reports are adjacent");
            }
        }
        assert!(aggressor.is_none(), "a match has two reports");
    }
}

fn check_quantities(order: &OrderState) {
    let qty = order.qty.0;
    let leaves = order.leaves_qty.0;
    let cum = order.cum_qty.0;
    match order.ord_status {
        OrdStatus::New => assert_eq!((leaves, cum), (qty, 0)),
        OrdStatus::PartiallyFilled => {
            assert!(leaves > 0 && cum > 0);
            assert_eq!(leaves + cum, qty, "what is left and what has filled make the whole");
        }
        OrdStatus::Filled => assert_eq!((leaves, cum), (0, qty)),
        OrdStatus::Canceled => assert!(leaves == 0 && cum < qty),
        OrdStatus::Rejected => assert_eq!((leaves, cum, order.order_id), (0, 0, OrderId(0))),
        OrdStatus::Expired => panic!("nothing expires yet"),
    }
}

fn check_match(aggressor: &ExecTrade, maker: &ExecTrade) {
    assert_eq!(maker.order.detail, b'N', "the maker's report comes second");
    assert_eq!(aggressor.trd_match_id, maker.trd_match_id, "a match has one number");
    assert_eq!(aggressor.last_px, maker.last_px);
    assert_eq!(aggressor.last_qty, maker.last_qty);
    assert_eq!(aggressor.order.side, maker.order.side.opposite());
    assert_eq!(aggressor.order.symbol, maker.order.symbol);
    assert_eq!(maker.last_px, maker.order.price, "a trade is at the maker's price");
    assert!(maker.last_qty > Qty(0));
}
