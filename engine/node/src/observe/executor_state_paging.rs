//! Sessions, accounts and symbols, copied out of the executor a few rows at a time.
//!
//! Invariants: a duty cycle copies at most [`ROWS_PER_CYCLE`] rows, however large the venue; so
//! the rows of one scan may be from slightly different moments.
//! Limits: one scan a second, and one when the API needs current tables.

use super::api_conversions::definition;
use super::table_usage::{Counts, Tally};
use gavel_api::model::{self, BlockedFirm, Limits, Member, Symbol, Venue};
use gavel_book::{Book, Controls, GuardNotes, SymbolSummary};
use gavel_contract::{AssetTotals, Ledger, OrderMachine, VenueMachine};
use gavel_link::{Reader, Writer, touched_ring};
use gavel_session::{Session, Sessioned};
use gavel_types::{
    Account, AssetId, Balance, Decimal, DefineSymbol, FirmEntry, FirmId, Nanos, ProtectionReport,
    QuotaEntry, RiskLimits, ScopedLimits, SessionSlot,
};
use gavel_venue::{VenueState, quantity, quote_limits, shown_product, snake_case};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

const ROWS_PER_CYCLE: usize = 4;
const RING_SLOTS: usize = 512;
/// For how long a day that has ended without its auction is a health issue.
const DROPPED_SHOWN_S: u64 = 3_600;
const SCAN_INTERVAL_NS: u64 = 1_000_000_000;

#[derive(Clone, Copy)]
enum Row {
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
    End {
        began: Nanos,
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

/// Copies table rows into a ring, on the executor's thread.
pub(super) struct Scanner {
    rows: Writer<Row>,
    wanted: Arc<AtomicU64>,
    began: Nanos,
    /// The next row of the scan that is under way.
    cursor: Option<(Table, usize)>,
    /// When the last finished scan began.
    finished: Nanos,
}

/// Assembles the scanner's rows into tables, on the monitor's side.
pub(crate) struct Tables {
    rows: Reader<Row>,
    /// Requests a scan that begins at this time or later.
    wanted: Arc<AtomicU64>,
    partial: Venue,
    tally: Tally,
    /// The last whole scan, and when it began.
    pub(crate) venue: Arc<Venue>,
    pub(crate) began: Nanos,
}

pub(super) fn links() -> (Scanner, Tables) {
    let began = Nanos(0);
    let (writer, rows) = touched_ring(
        RING_SLOTS,
        Row::End { began, venue: Controls::default(), counts: Counts::default() },
    );
    let wanted = Arc::new(AtomicU64::new(1));
    let scanner =
        Scanner { rows: writer, wanted: Arc::clone(&wanted), began, cursor: None, finished: began };
    (
        scanner,
        Tables {
            rows,
            wanted,
            partial: Venue::default(),
            tally: Tally::default(),
            venue: Arc::default(),
            began,
        },
    )
}

impl Scanner {
    pub(super) fn begin_if_due(&mut self, now: Nanos) {
        let is_due = now.since(self.began) >= SCAN_INTERVAL_NS;
        if self.cursor.is_none() && (is_due || self.wanted.load(Relaxed) > self.began.0) {
            self.began = now;
            self.cursor = Some((Table::Sessions, 0));
        }
    }

    #[inline]
    pub(super) fn advance(&mut self, machine: &Sessioned<Book>) {
        if self.cursor.is_some() && self.rows.has_room(ROWS_PER_CYCLE) {
            (0..ROWS_PER_CYCLE).for_each(|_| self.copy_row(machine));
        }
    }

    #[inline]
    pub(crate) fn is_awaited(&self) -> bool {
        self.cursor.is_some() && self.wanted.load(Relaxed) > self.finished.0
    }

    #[cold]
    fn copy_row(&mut self, machine: &Sessioned<Book>) {
        let Some((table, nth)) = self.cursor else { return };
        let book = machine.machine();
        let row = match table {
            Table::Sessions => machine.sessions().get(nth).map(|&session| {
                let slot = SessionSlot(nth as u32);
                Row::Session {
                    slot,
                    session,
                    orders: book.live_orders(slot),
                    controls: book.session_controls(slot),
                    is_pinned: machine.is_pinned(slot),
                }
            }),
            Table::Accounts => book.account_controls(nth).map(|(id, own)| Row::Account(id, own)),
            Table::Scoped => {
                // The accounts' limits come before the firms'.
                let own = book.scoped_limits().get(nth).filter(|it| it.holder.firm == FirmId::NONE);
                let scale =
                    |symbol| book.symbol_state(symbol).map_or(0, |it| it.definition.qty_scale);
                own.map(|it| Row::Scoped(*it, scale(it.symbol)))
            }
            Table::Protections => book.nth_protection(nth).map(Row::Protection),
            Table::Firms => {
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
            Table::Assets => book
                .totals(AssetId(nth as u16 + 1))
                .map(|it| Row::Asset(it, book.balance(Account::FEES, it.asset.id))),
            Table::Debts => book.debt(nth).map(Row::Debt),
            Table::Symbols => book.symbol_summary(nth).and_then(|summary| {
                let definition = book.symbol_settings(summary.symbol)?.definition;
                let notes = book.guard_notes(summary.symbol);
                Some(Row::Symbol(summary, definition, notes, book.fullest_ladder(summary.symbol)))
            }),
        };
        self.cursor = match (row, table) {
            (Some(row), _) => {
                self.rows.push(row);
                Some((table, nth + 1))
            }
            (None, Table::Sessions) => Some((Table::Accounts, 0)),
            (None, Table::Accounts) => Some((Table::Scoped, 0)),
            (None, Table::Scoped) => Some((Table::Protections, 0)),
            (None, Table::Protections) => Some((Table::Firms, 0)),
            (None, Table::Firms) => Some((Table::Assets, 0)),
            (None, Table::Assets) => Some((Table::Debts, 0)),
            (None, Table::Debts) => Some((Table::Symbols, 0)),
            (None, Table::Symbols) => {
                self.finished = self.began;
                let venue = book.venue_controls();
                let counts = Counts::of(machine);
                self.rows.push(Row::End { began: self.began, venue, counts });
                None
            }
        };
    }
}

impl Tables {
    pub(super) fn request_scan(&self, now: Nanos) {
        self.wanted.fetch_max(now.0, Relaxed);
    }

    /// Takes in the rows that have arrived.
    pub(crate) fn drain(&mut self, key_names: &BTreeMap<u64, String>, in_force: &VenueState) {
        while let Some(row) = self.rows.pop() {
            match row {
                Row::Session { session, .. } if !session.is_negotiated() => {}
                Row::Session { slot, session, orders, controls, is_pinned } => {
                    self.tally.add_session(&session, is_pinned, orders);
                    self.partial.sessions.push(model::Session {
                        id: session.uuid.to_string(),
                        slot: slot.0,
                        name: key_names.get(&session.key_id).cloned(),
                        role: snake_case(&session.role),
                        connection: session.conn.map(|conn| conn.0),
                        orders,
                        messages_in: session.expected_seq.0 - 1,
                        reports_out: session.next_number.0 - 1,
                        cancel_on_disconnect: session.cod_type != 0,
                        stopped: controls.is_stopped,
                        killed: controls.is_killed,
                        limits: limits(&controls.limits),
                    })
                }
                Row::Account(account, controls) => self.partial.members.push(Member {
                    account: account.0,
                    killed: controls.is_killed,
                    limits: limits(&controls.limits),
                }),
                Row::Firm(
                    id,
                    entry,
                    Controls { is_stopped: stopped, is_killed: killed, .. },
                    quotas,
                    has_own_kill_switch,
                ) => {
                    let name = || entry.name.as_str().into();
                    self.partial.own_kill_switches.extend(has_own_kill_switch.then(name));
                    self.tally.add_firm(id, &entry, &quotas);
                    let firm = || BlockedFirm { name: name(), stopped, killed };
                    self.partial.blocked_firms.extend((stopped || killed).then(firm));
                }
                Row::Scoped(limits, scale) => {
                    let own = self.partial.scoped_limits.entry(limits.holder.account.0);
                    own.or_default().push(in_force.shown_scope(&limits, scale));
                }
                Row::Protection(it) => {
                    let shown = model::Protection {
                        of_venue: quote_limits(&it.of_venue),
                        in_force: quote_limits(&it.limits),
                        trip: it.trip,
                        tripped: it.is_tripped(),
                    };
                    self.partial.protections.insert(it.account.0, shown);
                }
                Row::Symbol(summary, rules, notes, levels) => {
                    let name = || in_force.label(summary.symbol);
                    self.partial.calls_overdue.extend(notes.is_overdue.then(name));
                    self.partial.disjoint_ranges.extend(summary.allows_no_price.then(name));
                    self.partial.auctions_dropped.extend(has_just_dropped(&notes).then(name));
                    self.tally.add_symbol(summary.symbol, levels);
                    self.partial.symbols.push(symbol(&summary, &rules, in_force))
                }
                Row::Asset(totals, fees) => self.tally.add_asset(totals, &fees),
                Row::Debt(balance) => self.tally.add_debt(&balance),
                Row::End { began, venue, counts } => {
                    let tally = std::mem::take(&mut self.tally);
                    self.partial.tables = tally.tables(&counts, in_force);
                    self.partial.quotas_undecided = tally.is_undecided(&counts);
                    self.partial.ledger = tally.ledger(&counts);
                    self.partial.quotas = tally.quotas;
                    self.partial.quotes = counts.quotes;
                    self.partial.closed = in_force.is_closed;
                    self.partial.quarantined =
                        in_force.quarantined.keys().map(|it| in_force.label(*it)).collect();
                    self.partial.blocked_sessions =
                        in_force.blocked_sessions.iter().map(ToString::to_string).collect();
                    self.partial.stopped = venue.is_stopped;
                    self.partial.killed = venue.is_killed;
                    self.venue = Arc::new(std::mem::take(&mut self.partial));
                    self.began = began;
                }
            }
        }
    }
}

fn has_just_dropped(notes: &GuardNotes) -> bool {
    let now_s = || std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    notes.dropped_at_s != 0 && now_s() < u64::from(notes.dropped_at_s) + DROPPED_SHOWN_S
}

fn symbol(summary: &SymbolSummary, rules: &DefineSymbol, in_force: &VenueState) -> Symbol {
    let SymbolSummary { symbol, phase, is_killed, orders, levels, .. } = *summary;
    Symbol {
        id: symbol.0,
        name: in_force.name(symbol).map(String::from),
        phase: snake_case(&phase),
        orders,
        levels,
        killed: is_killed,
        definition: definition(rules),
        ticks: in_force.symbol_settings(symbol).and_then(|it| shown_product(it).ticks),
        lot_size: quantity(rules.lot.0, rules.qty_scale),
        state: snake_case(&in_force.listing(symbol)),
        calendar: in_force.calendar_of(symbol).and_then(|calendar| calendar.name.clone()),
    }
}

pub(crate) fn limits(limits: &RiskLimits) -> Limits {
    let decimal = |units: u64| (units != 0).then(|| Decimal(units.into()).to_string());
    Limits {
        qty_max: limits.qty_max.0,
        notional_max: decimal(limits.notional_max),
        position_max: limits.position_max.0,
        collar: decimal(limits.collar.0.unsigned_abs()),
        orders_max: limits.orders_max,
        rate_per_s: limits.rate_per_s,
        rate_burst: limits.rate_burst,
        duplicate_ms: limits.duplicate_ms,
    }
}
