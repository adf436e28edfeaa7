//! The venue's reference data: names, calendars, firms, keys, FIX sessions and busts, in the state.
//!
//! ```text
//! Draft --records--> Begin, steps (staged), Commit --check all--> apply all --> audit entry
//! ```
//!
//! Inputs -> outputs: Venue records -> entries, amendments of the inner machine, notices, and a
//! [`ChangeReceipt`].
//! Invariants: a change applies whole, within its Commit record, or not at all. A new leader drops
//! a change that has no Commit yet. Nothing here allocates but the readers that return owned data.
//! Limits: [`REFERENCE_DATA_ROWS_MAX`], [`EMERGENCY_ROWS_MAX`], [`CHANGE_STEPS_MAX`],
//! [`NOTE_BYTES_MAX`], [`AUDIT_BYTES_MAX`].
//! Not here: time zones, files and the uniqueness of names. The node checks those before it drafts
//! a change, and the change's revision makes sure that no other entry changed meanwhile.

mod audit_text;
mod audit_trail;
mod change_builder;
mod change_commit;
mod change_conflict_detection;
mod change_validation;
mod client_notices;
mod contract_expiry;
pub(crate) mod halt_publication;
mod instrument_fingerprint_check;
pub(crate) mod permissions;
mod phase_transitions;
mod quotas;
mod row_store;
mod session_risk_controls;
pub(crate) mod slot_release;
mod snapshot;
mod split_history;

pub(crate) use audit_text::AuditText;
pub use audit_trail::{AuditCause, AuditEntry};
pub use change_builder::Draft;
pub use change_commit::ChangeReceipt;
pub use change_validation::{ChangeRefusal, product_of};
pub(crate) use client_notices::Notices;
pub(crate) use permissions::TAG_ACCOUNT;
pub(crate) use phase_transitions::Transitions;
pub(crate) use quotas::OrderQuotas;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use audit_trail::Trail;
use change_commit::Staged;
use change_conflict_detection::Revisions;
use gavel_types::limits::{
    AUDIT_BYTES_MAX, CHANGE_STEPS_MAX, EMERGENCY_ROWS_MAX, NOTE_BYTES_MAX, REFERENCE_DATA_ROWS_MAX,
};
use gavel_types::{
    Account, AccountRange, Asset, AssetId, BustEntry, BustSide, CalendarId, Fees, FirmEntry,
    FirmId, FixEntry, Index, InstrumentEntry, KeyEntry, Listing, Nanos, Quota, QuotaEntry,
    ROW_BYTES, SessionUuid, SettingsEntry, Sharing, Stamp, SymbolId, Table, TickTable, TradeFunds,
    TradingDay, Transition, TrdMatchId, VenueCommand,
};
use row_store::Rows;
use zerocopy::{FromBytes, IntoBytes, TryFromBytes};

/// The entries in force, the audit trail, and the change that is being logged.
#[derive(Debug)]
pub struct ReferenceData {
    rows: Rows,
    trail: Trail,
    staged: Staged,
    revisions: Box<Revisions>,
    /// True if a firm has an entry: orders' accounts are checked only then.
    pub(crate) has_firms: bool,
    /// The number of firms that have not left the venue.
    active_firms: usize,
    receipt: Option<ChangeReceipt>,
}

impl ReferenceData {
    /// An empty reference data; without `has_room`, one that stays empty and takes no memory.
    pub(crate) fn new(has_room: bool) -> Self {
        let room = |most: usize| if has_room { most } else { 0 };
        Self {
            rows: Rows::new(room(REFERENCE_DATA_ROWS_MAX + EMERGENCY_ROWS_MAX)),
            trail: Trail::new(room(AUDIT_BYTES_MAX)),
            staged: Staged::new(room(CHANGE_STEPS_MAX), room(NOTE_BYTES_MAX)),
            revisions: Box::new(Revisions::at(0)),
            has_firms: false,
            active_firms: 0,
            receipt: None,
        }
    }

    /// An empty reference data with the room that [`Self::copy_entries`] needs.
    #[must_use]
    pub fn for_copy() -> Self {
        let rows = Rows::for_copy(REFERENCE_DATA_ROWS_MAX + EMERGENCY_ROWS_MAX);
        Self { rows, ..Self::new(false) }
    }

    /// Copies the revision and a few more entries of `other`, without allocating. Returns true once
    /// the copy equals `other` as it is now.
    pub fn copy_entries(&mut self, other: &Self) -> bool {
        self.trail.last = other.trail.last;
        self.rows.copy_part(&other.rows)
    }

    /// Rises with every change and every administrative request: the number of the newest audit
    /// entry.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.trail.last
    }

    /// Adds an entry to the audit trail that the machine itself has caused.
    pub(crate) fn add_note(&mut self, stamp: Stamp, note: &[u8]) {
        self.add_note_by(stamp, 0, note);
    }

    /// As [`Self::add_note`], for a note that a client causes. A full trail drops the entries of
    /// its most talkative authors first.
    pub(crate) fn add_note_by(&mut self, stamp: Stamp, author: u64, note: &[u8]) {
        self.trail.add_change(stamp, Some(author), note);
        self.revisions.note_change(self.trail.last, &[]);
    }

    /// Adds a rollback to the audit trail, whose numbers leap to `now_us`. The new history begins
    /// with the record `first`.
    pub(crate) fn add_rollback(&mut self, stamp: Stamp, first: Index, now_us: u64, text: &[u8]) {
        self.trail.add_rollback(stamp, first, now_us, text);
        self.revisions.note_change(self.trail.last, &[]);
    }

    /// The steps of the change that has no Commit yet.
    #[must_use]
    pub fn staged_steps(&self) -> &[VenueCommand] {
        &self.staged.steps
    }

    /// The number of rows in use. A *row* is the fixed-size unit in which entries are stored.
    #[must_use]
    pub fn rows(&self) -> usize {
        self.rows.len()
    }

    /// The date (UTC) of the newest audit entry, and the bytes that the entries of that date take.
    #[must_use]
    pub fn audit_bytes(&self) -> (TradingDay, usize) {
        self.trail.latest_day
    }

    /// The outcome of the last Commit that this process applied to its end.
    #[must_use]
    pub fn receipt(&self) -> Option<ChangeReceipt> {
        self.receipt
    }

    /// The kept audit entries after the one with this number, oldest first.
    pub fn audit(&self, after: u64) -> impl Iterator<Item = AuditEntry> + '_ {
        self.trail.after(after)
    }

    /// The ids of a table's entries, ascending.
    pub fn ids(&self, table: Table) -> impl Iterator<Item = u64> + '_ {
        self.rows.table(table).filter(|row| row.part == 0).map(|row| row.id)
    }

    /// `None` until the venue is founded. From then on its calendars replace the trading hours of
    /// the nodes' configuration.
    #[must_use]
    pub fn settings(&self) -> Option<SettingsEntry> {
        self.first(Table::Settings, 0)
    }

    #[must_use]
    pub fn instrument(&self, symbol: SymbolId) -> Option<InstrumentEntry> {
        self.first(Table::Instrument, symbol.0.into())
    }

    /// As [`Self::instrument`]. `guess` is the entry's likely position among the rows.
    fn instrument_at(&self, symbol: SymbolId, guess: &mut usize) -> Option<InstrumentEntry> {
        self.rows.first_at(Table::Instrument, symbol.0.into(), guess)?.read()
    }

    #[must_use]
    pub fn listing(&self, symbol: SymbolId) -> Listing {
        self.instrument(symbol).map_or(Listing::Listed, |entry| entry.listing)
    }

    /// The calendar that a symbol follows: the one in its entry, or else the venue's default.
    #[must_use]
    pub fn calendar_of(&self, symbol: SymbolId) -> CalendarId {
        self.calendar_at(symbol, &mut 0)
    }

    /// The calendar that a symbol follows. `guess` is its entry's likely position among the rows.
    fn calendar_at(&self, symbol: SymbolId, guess: &mut usize) -> CalendarId {
        let own = self.instrument_at(symbol, guess).map(|entry| entry.calendar);
        own.unwrap_or_else(|| self.settings().unwrap_or_default().calendar)
    }

    /// A tick table that operators have defined.
    #[must_use]
    pub fn tick_table(&self, id: u64) -> Option<TickTable> {
        gathered(self.rows.entry(Table::Ticks, id))
    }

    /// A calendar's definition; empty if there is no such calendar.
    #[must_use]
    pub fn calendar_text(&self, calendar: CalendarId) -> String {
        text(self.rows.entry(Table::Calendar, calendar.0.into()))
    }

    /// A calendar's transitions, ascending.
    pub fn schedule(&self, calendar: CalendarId) -> impl Iterator<Item = Transition> + '_ {
        self.rows.entry(Table::Schedule, calendar.0.into()).flat_map(transitions_in).flatten()
    }

    /// A calendar's last transition up to `now`.
    #[must_use]
    pub fn transition_at(&self, calendar: CalendarId, now: Nanos) -> Option<Transition> {
        self.schedule(calendar).take_while(|transition| transition.at() <= now).last()
    }

    /// The trading day of a calendar's last transition up to `now`; without such a transition, the
    /// date in UTC.
    #[must_use]
    pub fn trading_day(&self, calendar: CalendarId, now: Nanos) -> TradingDay {
        self.transition_at(calendar, now).map_or(TradingDay::utc(now), |transition| transition.day)
    }

    #[must_use]
    pub fn firm(&self, firm: FirmId) -> Option<FirmEntry> {
        self.first(Table::Firm, firm.0.into())
    }

    /// The quotas that are set for a firm.
    #[must_use]
    pub fn quotas(&self, firm: FirmId) -> QuotaEntry {
        self.first(Table::Shares, firm.0.into()).unwrap_or_default()
    }

    /// True if a firm gets the default quota of each table for which it has no quota of its own.
    #[must_use]
    pub fn has_default_quotas(&self) -> bool {
        self.active_firms > 1 && self.settings().is_some_and(|it| it.sharing == Sharing::On)
    }

    /// A firm's quota of one shared table. `set` reads that table's field of a [`QuotaEntry`].
    pub(crate) fn quota(&self, firm: FirmId, set: fn(&QuotaEntry) -> u32) -> Quota {
        Quota::of(set(&self.quotas(firm)), firm != FirmId::NONE && self.has_default_quotas())
    }

    /// Recomputes `has_firms` and `active_firms` from the firms' entries.
    fn count_firms(&mut self) {
        let firms = || self.rows.table(Table::Firm).filter_map(VenueCommand::read::<FirmEntry>);
        self.has_firms = firms().next().is_some();
        self.active_firms = firms().filter(|it| !it.has_left).count();
    }

    /// A firm's accounts, in the order in which they were stored.
    pub fn accounts(&self, firm: FirmId) -> impl Iterator<Item = Account> + '_ {
        self.rows.entry(Table::Accounts, firm.0.into()).flat_map(accounts_in)
    }

    /// The range of accounts that a firm owns beside those.
    #[must_use]
    pub fn range(&self, firm: FirmId) -> Option<AccountRange> {
        self.first(Table::Range, firm.0.into())
    }

    /// The fee rates that a firm has of its own.
    #[must_use]
    pub fn fees(&self, firm: FirmId) -> Option<Fees> {
        self.first(Table::Fees, firm.0.into())
    }

    #[must_use]
    pub fn asset(&self, id: AssetId) -> Option<Asset> {
        self.first(Table::Asset, id.0.into())
    }

    /// True if the calendar that a symbol follows is halted as a whole.
    fn is_calendar_halted(&self, symbol: SymbolId) -> bool {
        self.rows.first(Table::CalendarHalt, self.calendar_of(symbol).0.into()).is_some()
    }

    /// The reference price that an instrument's entry was last given.
    #[must_use]
    pub fn given_reference(&self, symbol: SymbolId) -> Option<gavel_types::Price> {
        self.first(Table::GivenReference, symbol.0.into())
    }

    /// True if no money may leave the account.
    #[must_use]
    pub fn is_frozen(&self, account: Account) -> bool {
        self.rows.first(Table::Freeze, account.0.into()).is_some()
    }

    /// What a busted trade had moved, and its base and quote asset, if its instrument was funded.
    /// The amounts are in the units of the bust's own record.
    #[must_use]
    pub fn bust_funds(&self, trade: TrdMatchId) -> Option<(TradeFunds, [Asset; 2])> {
        let funds: TradeFunds = self.rows.entry(Table::Bust, trade.0).nth(3)?.read()?;
        Some((funds, [self.asset(funds.base)?, self.asset(funds.quote)?]))
    }

    #[must_use]
    pub fn key(&self, key_id: u64) -> Option<KeyEntry> {
        self.first(Table::Key, key_id)
    }

    /// The text of a key's entry: its name and other facts that the machine does not read.
    #[must_use]
    pub fn key_text(&self, key_id: u64) -> String {
        text(self.rows.entry(Table::Key, key_id).skip(1))
    }

    /// The reference data's entry of the FIX session that a binary session carries.
    #[must_use]
    pub fn fix_session(&self, session: &SessionUuid) -> Option<FixEntry> {
        self.first(Table::Fix, session.fix_id()?)
    }

    /// The text of a FIX session's entry: its settings, which the machine does not read.
    #[must_use]
    pub fn fix_text(&self, fix_id: u64) -> String {
        text(self.rows.entry(Table::Fix, fix_id).skip(1))
    }

    /// A busted trade, with its buyer and its seller.
    #[must_use]
    pub fn bust(&self, trade: TrdMatchId) -> Option<(BustEntry, [BustSide; 2])> {
        let mut rows = self.rows.entry(Table::Bust, trade.0);
        Some((rows.next()?.read()?, [rows.next()?.read()?, rows.next()?.read()?]))
    }

    fn first<T: TryFromBytes>(&self, table: Table, id: u64) -> Option<T> {
        self.rows.first(table, id)?.read()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.rows.memory_bytes()
            + self.trail.capacity
            + self.staged.memory_bytes()
            + size_of::<Revisions>()
    }
}

/// The value that the payloads of consecutive rows or steps hold; `None` if they are too few.
fn gathered<'a, T: FromBytes + IntoBytes>(
    mut rows: impl Iterator<Item = &'a VenueCommand>,
) -> Option<T> {
    let mut value = T::new_zeroed();
    for part in value.as_mut_bytes().chunks_mut(ROW_BYTES) {
        part.copy_from_slice(&rows.next()?.payload[..part.len()]);
    }
    Some(value)
}

fn text<'a>(rows: impl Iterator<Item = &'a VenueCommand>) -> String {
    let bytes: Vec<u8> = rows.flat_map(|row| row.payload).collect();
    String::from_utf8_lossy(&bytes).trim_end_matches('\0').into()
}

fn accounts_in(row: &VenueCommand) -> impl Iterator<Item = Account> + '_ {
    let (words, _) = row.payload.as_chunks::<{ size_of::<Account>() }>();
    words
        .iter()
        .flat_map(|word| Account::read_from_bytes(word))
        .filter(|account| *account != Account(0))
}

/// The transitions of a row, without its padding; `None` for an invalid one.
fn transitions_in(row: &VenueCommand) -> impl Iterator<Item = Option<Transition>> + '_ {
    let (slots, _) = row.payload.as_chunks::<{ size_of::<Transition>() }>();
    let used = slots.iter().filter(|it| it.iter().any(|b| *b != 0));
    used.map(|bytes| Transition::try_read_from_bytes(bytes).ok())
}
