//! Reads a machine's sessions, accounts, firms, assets and symbols as rows of a fixed size.
//!
//! Invariants: a step reads one row, and does not allocate. The rows of one party are found by its
//! key, so they cost the same in a venue of any size.
//! Not here: which thread reads (executor_state_paging.rs, `venue`); the API's documents
//! (table_documents.rs).

use super::executor_queries::Owner;
use super::table_usage::Counts;
use gavel_book::{Book, Controls, GuardNotes, SymbolSummary};
use gavel_contract::{AssetTotals, Ledger, OrderMachine, VenueMachine};
use gavel_session::{Session, Sessioned};
use gavel_types::{
    Account, AssetId, Balance, DefineSymbol, FirmEntry, FirmId, ProtectionReport, QuotaEntry,
    ScopedLimits, SessionSlot, SymbolId,
};

/// The rows that a request concerns. Each selection also has the venue's own controls and counts.
#[derive(Clone, Copy)]
pub(crate) enum Selection {
    All,
    Sessions,
    /// The limits of all accounts and sessions.
    Limits,
    Ledger,
    Symbols,
    Venue,
    Session(Owner),
    Account(Account),
    /// An account with its scoped limits and its protection.
    AccountLimits(Account),
    Firm(FirmId),
    Symbol(SymbolId),
}

#[derive(Clone, Copy)]
pub(crate) enum Row {
    Session {
        slot: SessionSlot,
        session: Session,
        orders: u32,
        controls: Controls,
        is_pinned: bool,
    },
    Account(Account, Controls),
    /// An account's limits in one scope, and the scale of their quantities.
    Scoped(ScopedLimits, u8),
    Protection(ProtectionReport),
    /// The last field is true if the firm has turned its own kill switch on.
    Firm(FirmId, FirmEntry, Controls, QuotaEntry, bool),
    /// The last field is the number of levels of its fullest ladder.
    Symbol(SymbolSummary, DefineSymbol, GuardNotes, u32),
    /// An asset, and the fee account's balance in it.
    Asset(AssetTotals, Balance),
    Debt(Balance),
    /// The last row of every selection.
    End {
        venue: Controls,
        counts: Counts,
    },
}

#[derive(Clone, Copy)]
enum Table {
    Sessions,
    Accounts,
    Scoped,
    Protections,
    Firms,
    Assets,
    Debts,
    Symbols,
}

/// A position in a selection.
#[derive(Clone, Copy)]
pub(crate) struct Cursor {
    selection: Selection,
    /// The tables that are not finished.
    tables: &'static [Table],
    /// The next row of the first of them; `None` before that table is begun.
    nth: Option<usize>,
}

/// All rows of a selection, at once.
pub(crate) fn read(machine: &Sessioned<Book>, selection: Selection) -> Vec<Row> {
    let mut cursor = Cursor::new(selection);
    let mut rows = Vec::new();
    while !matches!(rows.last(), Some(Row::End { .. })) {
        rows.extend(cursor.step(machine));
    }
    rows
}

impl Cursor {
    pub(super) fn new(selection: Selection) -> Self {
        Self { selection, tables: selection.tables(), nth: None }
    }

    /// The next row; `None` for a step that only finds the end of a table.
    pub(super) fn step(&mut self, machine: &Sessioned<Book>) -> Option<Row> {
        let [table, later @ ..] = self.tables else {
            let venue = machine.machine().venue_controls();
            return Some(Row::End { venue, counts: Counts::of(machine) });
        };
        let nth = self.nth.or_else(|| self.selection.first(*table, machine));
        let row = nth.and_then(|nth| table.row(machine, nth)).filter(|it| self.selection.has(it));
        self.nth = nth.filter(|_| row.is_some()).map(|nth| nth + 1);
        if row.is_none() {
            self.tables = later;
        }
        row
    }
}

impl Selection {
    /// In the order that `Tally` needs: sessions before firms, and assets before debts.
    fn tables(self) -> &'static [Table] {
        use Table::{Accounts, Assets, Debts, Firms, Protections, Scoped, Sessions, Symbols};
        match self {
            Self::All => &[Sessions, Accounts, Scoped, Protections, Firms, Assets, Debts, Symbols],
            Self::Limits => &[Sessions, Accounts, Scoped, Protections],
            Self::Ledger => &[Assets, Debts],
            Self::Venue => &[],
            Self::Sessions | Self::Session(_) => &[Sessions],
            Self::Account(_) => &[Accounts],
            Self::AccountLimits(_) => &[Accounts, Scoped, Protections],
            Self::Firm(_) => &[Firms],
            Self::Symbols | Self::Symbol(_) => &[Symbols],
        }
    }

    /// Where the selected rows of a table begin. They follow each other.
    fn first(self, table: Table, machine: &Sessioned<Book>) -> Option<usize> {
        let book = machine.machine();
        match (self, table) {
            (Self::Session(owner), _) => owner.slot(machine).map(|slot| slot.0 as usize),
            (Self::AccountLimits(account), Table::Scoped) => {
                let is_before = |it: &ScopedLimits| {
                    it.holder.firm == FirmId::NONE && it.holder.account < account
                };
                Some(book.scoped_limits().partition_point(is_before))
            }
            (Self::AccountLimits(account), Table::Protections) => book.protection_rank(account),
            (Self::Account(account) | Self::AccountLimits(account), _) => {
                book.account_rank(account)
            }
            (Self::Firm(firm), _) => (firm.0 as usize).checked_sub(1),
            (Self::Symbol(symbol), _) => book.symbol_rank(symbol),
            _ => Some(0),
        }
    }

    fn has(self, row: &Row) -> bool {
        match (self, row) {
            (Self::Session(Owner::Slot(own)), Row::Session { slot, .. }) => own == *slot,
            (Self::Session(Owner::Uuid(own)), Row::Session { session, .. }) => own == session.uuid,
            (Self::Account(own) | Self::AccountLimits(own), Row::Account(id, _)) => own == *id,
            (Self::AccountLimits(own), Row::Scoped(limits, _)) => own == limits.holder.account,
            (Self::AccountLimits(own), Row::Protection(it)) => own == it.account,
            (Self::Firm(own), Row::Firm(id, ..)) => own == *id,
            (Self::Symbol(own), Row::Symbol(summary, ..)) => own == summary.symbol,
            _ => true,
        }
    }
}

impl Table {
    fn row(self, machine: &Sessioned<Book>, nth: usize) -> Option<Row> {
        let book = machine.machine();
        match self {
            Self::Sessions => machine.sessions().get(nth).map(|&session| {
                let slot = SessionSlot(nth as u32);
                Row::Session {
                    slot,
                    session,
                    orders: book.live_orders(slot),
                    controls: book.session_controls(slot),
                    is_pinned: machine.is_pinned(slot),
                }
            }),
            Self::Accounts => book.account_controls(nth).map(|(id, own)| Row::Account(id, own)),
            Self::Scoped => {
                // The accounts' limits come before the firms'.
                let own = book.scoped_limits().get(nth).filter(|it| it.holder.firm == FirmId::NONE);
                let scale =
                    |symbol| book.symbol_state(symbol).map_or(0, |it| it.definition.qty_scale);
                own.map(|it| Row::Scoped(*it, scale(it.symbol)))
            }
            Self::Protections => book.nth_protection(nth).map(Row::Protection),
            Self::Firms => {
                // Firms are numbered without a gap, and none is ever removed.
                let firm = FirmId(nth as u32 + 1);
                machine.reference_data().firm(firm).map(|it| {
                    Row::Firm(
                        firm,
                        it,
                        book.firm_controls(firm).0,
                        machine.reference_data().quotas(firm),
                        book.has_own_kill_switch(firm),
                    )
                })
            }
            Self::Assets => book
                .totals(AssetId(nth as u16 + 1))
                .map(|it| Row::Asset(it, book.balance(Account::FEES, it.asset.id))),
            Self::Debts => book.debt(nth).map(Row::Debt),
            Self::Symbols => book.symbol_summary(nth).and_then(|summary| {
                let definition = book.symbol_settings(summary.symbol)?.definition;
                let notes = book.guard_notes(summary.symbol);
                Some(Row::Symbol(summary, definition, notes, book.fullest_ladder(summary.symbol)))
            }),
        }
    }
}
