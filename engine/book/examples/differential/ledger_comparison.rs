//! Gives both ledgers the same transfers, rollbacks and limits, and compares all that they show.

use super::coverage::Coverage;
use super::driver::Pair;
use gavel_book::TransferDryRun;
use gavel_contract::{AssetTotals, Ledger, LedgerStatus, Machine};
use gavel_types::{
    Account, AssetId, Balance, Body, LogRecord, OrderRejectReason, Qty, Random, Report, ReportBody,
    Stamp, Transfer,
};

/// Seeds are funded in turns of fifty: 50 to 99, 150 to 199, and so on.
pub(crate) fn is_funded(seed: u64) -> bool {
    seed % 100 >= 50
}

#[derive(Debug, PartialEq)]
struct View {
    status: LedgerStatus,
    totals: Vec<AssetTotals>,
    balances: Vec<Balance>,
    reservations: Vec<Transfer>,
    changed: Vec<Balance>,
    /// The first balance with a slot from some places on.
    following: [Option<Balance>; 2],
}

fn view(ledger: &mut dyn Ledger) -> View {
    let mut balances = Vec::new();
    let mut reservations = Vec::new();
    ledger.for_each_balance(&mut |it| balances.push(*it));
    balances.sort_by_key(|it| (it.account, it.asset.id));
    ledger.for_each_reservation(&mut |it| reservations.push(*it));
    reservations.sort_by_key(|it| (it.id.0, it.number));
    let totals = (1..).map_while(|id| ledger.totals(AssetId(id))).collect();
    let changed = std::iter::from_fn(|| ledger.next_changed()).collect();
    let following = [(1, 2), (4, 0)].map(|it| ledger.balance_from(Account(it.0), AssetId(it.1)));
    View { status: ledger.status(), totals, balances, reservations, changed, following }
}

impl Pair {
    pub(crate) fn compare_ledgers(&mut self, cause: &dyn std::fmt::Debug, coverage: &mut Coverage) {
        let fast = view(&mut self.fast);
        let naive = view(&mut self.naive);
        for (fast, naive) in fast.balances.iter().zip(&naive.balances) {
            assert_eq!(fast, naive, "{cause:?}");
        }
        assert_eq!(fast, naive, "{cause:?}");
        coverage.note_if(fast.status.debts > 0, "Debt");
        coverage.note_if(fast.status.balances > self.limits.balances_max, "Place of a bust");
        coverage.note_if(fast.changed.iter().any(Balance::is_zero), "Change to zero");
    }

    pub(crate) fn transfer(&mut self, asked: &Transfer, coverage: &mut Coverage) {
        let debts = self.fast.status().debts;
        let foreseen = TransferDryRun::default().transfer(&self.fast, asked);
        let outcome = self.fast.transfer(asked);
        assert_eq!(outcome, foreseen, "the dry run of {asked:?}");
        assert_eq!(outcome, self.naive.transfer(asked), "{asked:?}");
        coverage.note(&format!("Transfer {:?}", outcome.result));
        coverage.note_if(outcome.is_frozen, "Transfer frozen");
        coverage.note_if(outcome.is_repeat, "Transfer repeated");
        coverage.note_if(self.fast.status().debts > debts, "Transfer forced");
        self.compare_ledgers(asked, coverage);
    }

    /// At times begins a history, skips ids, raises a limit, or begins or ends a watch.
    pub(crate) fn disturb(&mut self, stamp: Stamp, random: &mut Random, coverage: &mut Coverage) {
        match random.below(1_500) {
            0..3 => {
                self.fast.begin_history(stamp.time.0 / 1_000 + 1);
                self.naive.begin_history(stamp.time.0 / 1_000 + 1);
                return coverage.note("New history");
            }
            3 => self.limits.balances_max = self.plan.balances_max,
            4 => self.limits.transfer_ids_max = self.plan.transfer_ids_max,
            5..12 => self.is_watched ^= true,
            12..15 => {
                let terms = 1 + random.below(3);
                self.fast.skip_lost_ids(stamp.time.0 / 1_000, terms);
                self.naive.skip_lost_ids(stamp.time.0 / 1_000, terms);
                return coverage.note("Failover");
            }
            _ => return,
        }
        self.govern();
    }
}

impl Coverage {
    fn note_if(&mut self, is_met: bool, what: &str) {
        if is_met {
            self.note(what);
        }
    }

    pub(crate) fn settled(&mut self, record: &LogRecord, reports: &[Report]) {
        let is_by_amount =
            matches!(record.command.parse(), Ok(Body::NewOrder(it)) if it.qty == Qty(0));
        for report in reports {
            match report.parse() {
                Ok(ReportBody::New(_)) if is_by_amount => self.note("Amount accepted"),
                Ok(ReportBody::Rejected(it)) if is_by_amount => {
                    let why = OrderRejectReason::from_code(it.order.detail).expect("it has one");
                    self.note(&format!("Amount {why:?}"));
                }
                Ok(ReportBody::Settlement(it)) => {
                    self.note(&format!("Settled with {} decimals", it.quote.decimals));
                    self.note_if(it.fee.get() < 0, "Settled with a rebate");
                    self.note_if(it.size.get().min(it.value.get()) > 0, "Settled below 0");
                    self.note_if(it.value.get() > u64::MAX.into(), "Settled beyond 64 bits");
                }
                _ => {}
            }
        }
    }
}
