//! How full each table that all firms use is, from the rows of a machine's tables.
//!
//! Not here: reading the rows (table_rows.rs); when a table is a health issue
//! (gavel-admin).

use gavel_api::model::{self, LedgerSummary, SharedTable, TableUse};
use gavel_book::{Book, Usage};
use gavel_contract::{AssetTotals, Ledger, LedgerStatus};
use gavel_session::{Session, Sessioned};
use gavel_types::limits::{
    ASSETS_MAX, AUDIT_BYTES_MAX, FIRMS_MAX, REFERENCE_DATA_ROWS_MAX, firm_accounts_max,
};
use gavel_types::{
    Account, Balance, Feature, FirmEntry, FirmId, Money, Nanos, QuotaEntry, Sharing, SymbolId,
    TradingDay, VenueLimits,
};
use gavel_venue::VenueState;
use gavel_venue::fix_sessions::FIX_SESSIONS_MAX;
use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

/// The counts that a machine has at hand, without a scan.
#[derive(Clone, Copy, Default)]
pub(crate) struct Counts {
    limits: VenueLimits,
    book: Usage,
    ledger: LedgerStatus,
    rows: usize,
    scoped: usize,
    pub(super) quotes: u32,
    /// The date of the newest audit entry, and the bytes of that date's entries.
    audit: (TradingDay, usize),
    is_undecided: bool,
}

/// The counts that are added up over the rows of sessions, firms and symbols.
#[derive(Default)]
pub(super) struct Tally {
    /// By firm: sessions that cannot be evicted, connections and live orders.
    held: BTreeMap<FirmId, [u64; 3]>,
    /// The number of levels in the fullest ladder (list of price levels), and its symbol.
    fullest: Option<(u32, SymbolId)>,
    firms: u64,
    active_firms: u64,
    /// Each asset, what the fee account has of it, and what is owed.
    assets: Vec<(AssetTotals, i128, i128)>,
    /// The number of accounts that owe, and the last of them.
    debtors: (u32, Option<Account>),
    pub(super) quotas: Vec<TableUse>,
}

impl Counts {
    pub(crate) fn of(machine: &Sessioned<Book>) -> Self {
        let reference_data = machine.reference_data();
        let is_undecided =
            reference_data.settings().is_some_and(|it| it.sharing == Sharing::Undecided);
        Self {
            limits: machine.regime().limits,
            book: machine.machine().usage(),
            ledger: Ledger::status(machine.machine()),
            rows: reference_data.rows(),
            scoped: machine.machine().scoped_limits().len(),
            quotes: machine.machine().protected_orders(),
            audit: reference_data.audit_bytes(),
            is_undecided: is_undecided && machine.has(Feature::Quotas),
        }
    }
}

impl Tally {
    pub(super) fn add_session(&mut self, session: &Session, is_pinned: bool, orders: u32) {
        let [sessions, connections, live] = self.held.entry(session.firm).or_default();
        *sessions += u64::from(is_pinned);
        *connections += u64::from(session.conn.is_some());
        *live += u64::from(orders);
    }

    /// Adds a firm's use of its quotas. All sessions must have been added before.
    pub(super) fn add_firm(&mut self, id: FirmId, entry: &FirmEntry, quotas: &QuotaEntry) {
        self.firms += 1;
        self.active_firms += u64::from(!entry.has_left);
        let set = [
            (SharedTable::Sessions, quotas.sessions),
            (SharedTable::Connections, quotas.connections),
            (SharedTable::Orders, quotas.orders),
        ];
        let held = self.held.get(&id).copied().unwrap_or_default();
        for ((table, quota), used) in
            set.into_iter().zip(held).filter(|((_, quota), _)| *quota != 0)
        {
            let of = Some(entry.name.as_str().into());
            self.quotas.push(TableUse { table, used, capacity: quota.into(), of });
        }
    }

    pub(super) fn add_symbol(&mut self, symbol: SymbolId, levels: u32) {
        self.fullest = self.fullest.max((levels > 0).then_some((levels, symbol)));
    }

    pub(super) fn add_asset(&mut self, totals: AssetTotals, fees: &Balance) {
        self.assets.push((totals, fees.available.get() + fees.held.get(), 0));
    }

    /// Adds a balance that owes. They come after the assets, ascending by account.
    pub(super) fn add_debt(&mut self, debt: &Balance) {
        self.debtors.0 += u32::from(self.debtors.1.replace(debt.account) != Some(debt.account));
        if let Some((.., owed)) = self.assets.get_mut(usize::from(debt.asset.id.0) - 1) {
            *owed -= debt.available.get();
        }
    }

    pub(super) fn ledger(&self, counts: &Counts) -> LedgerSummary {
        let assets =
            self.assets.iter().map(|&(AssetTotals { asset, supply, reserved }, fees, owed)| {
                let name = asset.name.as_str().into();
                let decimals = asset.decimals;
                let [supply, fees, reserved, owed] = [supply, fees, reserved, owed]
                    .map(|it| Money::new(it).decimal(decimals).to_string());
                model::AssetTotals { name, decimals, supply, fees, reserved, owed }
            });
        LedgerSummary {
            assets: assets.collect(),
            debtors: self.debtors.0,
            unreconciled: counts.ledger.is_unreconciled,
        }
    }

    /// True if the venue has several firms, and no operator has chosen yet whether default quotas
    /// limit them.
    pub(super) fn is_undecided(&self, counts: &Counts) -> bool {
        counts.is_undecided && self.active_firms > 1
    }

    /// The use of every table but the connections, which the gateway counts.
    pub(crate) fn tables(&self, counts: &Counts, venue: &VenueState) -> Vec<TableUse> {
        let Counts { limits, book, ledger, rows, audit: (day, bytes), .. } = *counts;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let audit = if day >= TradingDay::utc(Nanos(now.as_nanos() as u64)) { bytes } else { 0 };
        let levels = self.fullest.map_or(0, |(levels, _)| levels);
        let all: [(_, u64, u64); _] = [
            (
                SharedTable::Sessions,
                self.held.values().map(|it| it[0]).sum(),
                limits.sessions_max.into(),
            ),
            (SharedTable::Orders, book.orders.into(), limits.orders_max.into()),
            (SharedTable::Levels, levels.into(), limits.levels_max.into()),
            (SharedTable::Pages, book.pages.into(), limits.pages_max.into()),
            (SharedTable::Positions, book.positions.into(), limits.positions_max.into()),
            (SharedTable::ScopedLimits, counts.scoped as u64, limits.positions_max.into()),
            (SharedTable::Accounts, book.accounts.into(), limits.accounts_max.into()),
            (
                SharedTable::FirmAccounts,
                book.firm_accounts.into(),
                firm_accounts_max(limits.accounts_max).into(),
            ),
            (SharedTable::Instruments, book.symbols.into(), limits.symbols_max.into()),
            (SharedTable::Firms, self.firms, FIRMS_MAX.into()),
            (SharedTable::FixSessions, venue.fix.len() as u64, FIX_SESSIONS_MAX as u64),
            (SharedTable::Rows, rows as u64, REFERENCE_DATA_ROWS_MAX as u64),
            (SharedTable::AuditTrail, audit.min(AUDIT_BYTES_MAX) as u64, AUDIT_BYTES_MAX as u64),
        ];
        let named = |(table, used, capacity)| {
            let fullest = self.fullest.filter(|_| table == SharedTable::Levels);
            TableUse { table, used, capacity, of: fullest.map(|(_, symbol)| venue.label(symbol)) }
        };
        let of_ledger = [
            (SharedTable::Assets, ledger.assets, ASSETS_MAX),
            (SharedTable::Balances, ledger.balances, limits.balances_max),
            (SharedTable::TransferIds, ledger.ids, limits.transfer_ids_max),
            (SharedTable::Senders, ledger.senders, limits.senders_max()),
            (SharedTable::Reservations, ledger.reservations, limits.reservations_max()),
        ];
        let of_ledger = of_ledger.map(|(table, used, most)| (table, used.into(), most.into()));
        all.into_iter()
            .chain(of_ledger.into_iter().filter(|_| ledger.assets > 0))
            .map(named)
            .collect()
    }
}
