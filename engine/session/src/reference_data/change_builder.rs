//! Builds the records of one change of the venue.
//!
//! Inputs -> outputs: entries and commands, in the order in which they are to apply -> records.
//! Invariants: a draft is only data; the machine checks it when its Commit is applied.
//! Not here: which changes make sense together, such as unique names (gavel-venue).

use alloc::vec::Vec;
use gavel_types::limits::NOTE_BYTES_MAX;
use gavel_types::{
    Account, AccountRange, Asset, AuctionRules, BustEntry, BustSide, CalendarId, Command,
    DefineSymbol, Fees, FirmEntry, FirmId, FixEntry, InstrumentEntry, KeyEntry, KillScope, Name,
    OperatorAction, OperatorCommand, Price, Product, QuotaEntry, ROW_BYTES, Ranges, Reprice,
    RiskLimits, ScopedLimits, SessionControl, SessionUuid, SetBands, SetPhase, SetPosition,
    SettingsEntry, Split, SymbolId, Table, TickTable, TradeFunds, TradingPhase, Transition,
    TrdMatchId, VenueCommand, VenueStep,
};
use zerocopy::IntoBytes;

/// A Commit that names this revision is never refused as outdated.
pub(super) const ANY_REVISION: u64 = u64::MAX;

/// The steps of a change. A new symbol's steps must come after its definition and before any other
/// definition. An instrument's entry must precede the steps that depend on it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Draft {
    steps: Vec<VenueCommand>,
    /// The tick tables among the steps, and where each begins.
    tables: Vec<(TickTable, usize)>,
}

impl Draft {
    #[must_use]
    pub fn steps(&self) -> &[VenueCommand] {
        &self.steps
    }

    /// The change's records. With a `revision`, it is refused if what it depends on has changed
    /// since. The audit trail keeps the first [`NOTE_BYTES_MAX`] bytes of the note.
    #[must_use]
    pub fn commands(&self, request_id: u64, revision: Option<u64>, note: &[u8]) -> Vec<Command> {
        self.commands_by(0, request_id, revision, note)
    }

    /// As [`Draft::commands`], with an `author`. A full audit trail trims its busiest authors
    /// first.
    #[must_use]
    pub fn commands_by(
        &self,
        author: u64,
        request_id: u64,
        revision: Option<u64>,
        note: &[u8],
    ) -> Vec<Command> {
        let note =
            note[..note.len().min(NOTE_BYTES_MAX)].chunks(ROW_BYTES).map(|bytes| VenueCommand {
                part: bytes.len() as u16,
                ..VenueCommand::new(VenueStep::Note, 0, bytes)
            });
        let mut steps = Vec::from([VenueCommand::new(VenueStep::Begin, request_id, &[])]);
        steps.extend(note.chain(self.steps.iter().copied()));
        let facts = [revision.unwrap_or(ANY_REVISION), steps.len() as u64 - 1, author];
        steps.push(VenueCommand::new(VenueStep::Commit, request_id, facts.as_bytes()));
        steps.iter().map(Command::venue).collect()
    }

    pub fn settings(&mut self, entry: &SettingsEntry) -> &mut Self {
        self.put(Table::Settings, 0, &[entry.as_bytes()])
    }

    /// Stores an instrument's entry. It changes neither phase nor orders.
    pub fn instrument(&mut self, symbol: SymbolId, entry: &InstrumentEntry) -> &mut Self {
        self.put(Table::Instrument, symbol.0.into(), &[entry.as_bytes()])
    }

    /// Stores a calendar's definition.
    pub fn calendar(&mut self, calendar: CalendarId, text: &str) -> &mut Self {
        self.put(Table::Calendar, calendar.0.into(), &[text.as_bytes()])
    }

    /// Replaces a calendar's transitions. Past transitions do not fire, but [`Draft::align`] reads
    /// them.
    pub fn schedule(&mut self, calendar: CalendarId, transitions: &[Transition]) -> &mut Self {
        self.put(Table::Schedule, calendar.0.into(), &[transitions.as_bytes()])
    }

    pub fn firm(&mut self, firm: FirmId, entry: &FirmEntry) -> &mut Self {
        self.put(Table::Firm, firm.0.into(), &[entry.as_bytes()])
    }

    /// Replaces the quotas that are set for a firm.
    pub fn quotas(&mut self, firm: FirmId, entry: &QuotaEntry) -> &mut Self {
        if *entry == QuotaEntry::default() {
            return self.remove(Table::Shares, firm.0.into());
        }
        self.put(Table::Shares, firm.0.into(), &[entry.as_bytes()])
    }

    /// Replaces a firm's accounts.
    pub fn accounts(&mut self, firm: FirmId, accounts: &[Account]) -> &mut Self {
        self.put(Table::Accounts, firm.0.into(), &[accounts.as_bytes()])
    }

    /// Sets or removes a firm's range of accounts.
    pub fn range(&mut self, firm: FirmId, range: Option<&AccountRange>) -> &mut Self {
        self.put(Table::Range, firm.0.into(), range.map(IntoBytes::as_bytes).as_slice())
    }

    /// Sets or removes a firm's own fee rates.
    pub fn fees(&mut self, firm: FirmId, fees: Option<&Fees>) -> &mut Self {
        self.put(Table::Fees, firm.0.into(), fees.map(IntoBytes::as_bytes).as_slice())
    }

    /// Adds an asset with the next id, or changes one. A change must precede all definitions.
    pub fn asset(&mut self, asset: &Asset) -> &mut Self {
        self.put(Table::Asset, asset.id.0.into(), &[asset.as_bytes()])
    }

    /// Freezes an account, or ends its freeze.
    pub fn freeze(&mut self, account: Account, is_frozen: bool) -> &mut Self {
        self.flag(Table::Freeze, account.0.into(), is_frozen)
    }

    /// Notes whether a calendar is halted as a whole. It changes no phase.
    pub fn calendar_halt(&mut self, calendar: CalendarId, is_halted: bool) -> &mut Self {
        self.flag(Table::CalendarHalt, calendar.0.into(), is_halted)
    }

    /// Notes whether a symbol's halt outlasts that of its calendar. It changes no phase.
    pub fn symbol_halt(&mut self, symbol: SymbolId, is_own: bool) -> &mut Self {
        self.flag(Table::SymbolHalt, symbol.0.into(), is_own)
    }

    /// Notes the reference price that an instrument's entry gives. It changes no price.
    pub fn given_reference(&mut self, symbol: SymbolId, price: Price) -> &mut Self {
        self.put(Table::GivenReference, symbol.0.into(), &[price.as_bytes()])
    }

    /// Stores a row without content, or removes it.
    fn flag(&mut self, table: Table, id: u64, is_on: bool) -> &mut Self {
        let row: &[u8] = if is_on { &[0] } else { &[] };
        self.put(table, id, &[row])
    }

    /// Lets withdrawals pass again after a rollback.
    pub fn reconcile(&mut self) -> &mut Self {
        self.step(VenueStep::Reconcile, 0, &[])
    }

    /// Opens a venue that has started closed, or ends one symbol's quarantine.
    pub fn open(&mut self, symbol: Option<SymbolId>, by_auction: bool) -> &mut Self {
        let step = match symbol {
            Some(symbol) => VenueCommand::new(VenueStep::OpenSymbol, symbol.0.into(), &[]),
            None => VenueCommand::new(VenueStep::Open, 0, &[]),
        };
        self.steps.push(VenueCommand { part: by_auction.into(), ..step });
        self
    }

    /// Ends the blocks that voided records have put on sessions.
    pub fn unblock_sessions(&mut self) -> &mut Self {
        self.step(VenueStep::Unblock, 0, &[])
    }

    /// Stores a key, and text about it that the machine keeps but does not read.
    pub fn key(&mut self, key_id: u64, entry: &KeyEntry, text: &str) -> &mut Self {
        self.put(Table::Key, key_id, &[entry.as_bytes(), text.as_bytes()])
    }

    /// Stores a FIX session, and text about it that the machine keeps but does not read.
    pub fn fix_session(&mut self, fix_id: u64, entry: &FixEntry, text: &str) -> &mut Self {
        self.put(Table::Fix, fix_id, &[entry.as_bytes(), text.as_bytes()])
    }

    /// Replaces a FIX session's rights, and keeps its text. This works in a full reference data
    /// too.
    pub fn fix_rights(&mut self, fix_id: u64, entry: &FixEntry) -> &mut Self {
        let step = VenueCommand::new(VenueStep::Revise, fix_id, entry.as_bytes());
        self.steps.push(VenueCommand { table: Table::Fix.code(), ..step });
        self
    }

    /// Busts a trade. `funds` are what it has moved. A second bust of a trade is refused.
    pub fn bust(
        &mut self,
        trade: TrdMatchId,
        entry: &BustEntry,
        [buyer, seller]: &[BustSide; 2],
        funds: Option<&TradeFunds>,
    ) -> &mut Self {
        let funds = funds.map_or(&[][..], IntoBytes::as_bytes);
        self.put(
            Table::Bust,
            trade.0,
            &[entry.as_bytes(), buyer.as_bytes(), seller.as_bytes(), funds],
        );
        self.step(VenueStep::Bust, trade.0, &[])
    }

    /// Has the bust that was added last refused, unless its assets still have these decimals.
    pub fn expect_decimals(&mut self, [base, quote]: [Asset; 2]) -> &mut Self {
        let bust = self.steps.last_mut().expect("a bust was added");
        bust.payload[..3].copy_from_slice(&[1, base.decimals, quote.decimals]);
        self
    }

    pub fn remove(&mut self, table: Table, id: u64) -> &mut Self {
        let step = VenueCommand::new(VenueStep::Remove, id, &[]);
        self.steps.push(VenueCommand { table: table.code(), ..step });
        self
    }

    /// Adds or changes a symbol. `cancels` allows it to cancel live orders that do not fit.
    pub fn define(&mut self, definition: &DefineSymbol, cancels: bool) -> &mut Self {
        let step = if cancels { VenueStep::Redefine } else { VenueStep::Define };
        self.step(step, definition.symbol.0.into(), definition.as_bytes())
    }

    /// As [`Draft::define`], with a product. The orders that still fit keep their places.
    pub fn specify(&mut self, asked: &DefineSymbol, product: &Product, cancels: bool) -> &mut Self {
        let Product { contract, ticks } = product;
        let known = self.tables.iter().find(|(table, _)| table == ticks).map(|(_, at)| *at);
        let table = known
            .or_else(|| self.data(ticks.as_bytes()).inspect(|at| self.tables.push((*ticks, *at))));
        let back = [self.data(contract.as_bytes()), table]
            .map(|at| at.map_or(0, |at| (self.steps.len() - at) as u32));
        let payload = [asked.as_bytes(), back.as_bytes()].concat();
        let step = VenueCommand::new(VenueStep::Specify, asked.symbol.0.into(), &payload);
        self.steps.push(VenueCommand { part: cancels.into(), ..step });
        self
    }

    /// Cancels some of the orders that such a [`Draft::specify`] would.
    pub fn pre_cancel(&mut self, asked: &DefineSymbol, product: &Product) -> &mut Self {
        self.specify(asked, product, true);
        self.steps.last_mut().expect("it was just added").step = VenueStep::Sift;
        self
    }

    /// Makes a draft of one pre-cancel the sequel of another. The audit trail then notes only the
    /// first.
    #[must_use]
    pub fn sequel(mut self) -> Self {
        self.steps.iter_mut().filter(|it| it.step == VenueStep::Sift).for_each(|it| it.part = 0);
        self
    }

    /// Adds bytes for a later step, unless all are zero, and returns where they begin.
    fn data(&mut self, bytes: &[u8]) -> Option<usize> {
        let at = bytes.iter().any(|byte| *byte != 0).then_some(self.steps.len())?;
        bytes.chunks(ROW_BYTES).for_each(|part| _ = self.step(VenueStep::Data, 0, part));
        Some(at)
    }

    /// Stores a tick table. It changes no instrument.
    pub fn tick_table(&mut self, id: u64, table: &TickTable) -> &mut Self {
        self.put(Table::Ticks, id, &[table.as_bytes()])
    }

    /// Replaces a holder's limits in one scope. Those of an unknown symbol are dropped.
    pub fn limit(&mut self, limits: &ScopedLimits) -> &mut Self {
        self.step(VenueStep::Limit, limits.symbol.0.into(), limits.as_bytes())
    }

    /// Replaces the venue's limits of an account's market-maker protection.
    pub fn protect(
        &mut self,
        account: Account,
        limits: &gavel_types::ProtectionLimits,
    ) -> &mut Self {
        self.step(VenueStep::Protect, account.0.into(), limits.as_bytes())
    }

    pub fn position(&mut self, position: &SetPosition) -> &mut Self {
        self.step(VenueStep::Position, position.symbol.0.into(), position.as_bytes())
    }

    /// Cancels a symbol's orders, and converts its reference price, positions and scoped limits.
    pub fn split(&mut self, split: &Split) -> &mut Self {
        self.split_with_key(split, &Name::default())
    }

    /// As [`Draft::split`]. The reference data keeps `key` with the split.
    pub fn split_with_key(&mut self, split: &Split, key: &Name<32>) -> &mut Self {
        let both = [split.as_bytes(), key.as_bytes()].concat();
        self.step(VenueStep::Split, split.symbol.0.into(), &both)
    }

    pub fn reprice(&mut self, reprice: &Reprice) -> &mut Self {
        self.step(VenueStep::Reprice, reprice.symbol.0.into(), reprice.as_bytes())
    }

    pub fn bands(&mut self, bands: &SetBands) -> &mut Self {
        self.ranges(bands, &Ranges::default())
    }

    /// Replaces a symbol's bands and its ranges.
    pub fn ranges(&mut self, bands: &SetBands, ranges: &Ranges) -> &mut Self {
        let both = [bands.as_bytes(), ranges.as_bytes()].concat();
        self.step(VenueStep::Bands, bands.symbol.0.into(), &both)
    }

    pub fn auction_rules(&mut self, symbol: SymbolId, rules: AuctionRules) -> &mut Self {
        self.step(VenueStep::AuctionRules, symbol.0.into(), rules.as_bytes())
    }

    /// Sets a phase, and the reference price if one is given.
    pub fn phase(
        &mut self,
        symbol: SymbolId,
        phase: TradingPhase,
        reference: Option<Price>,
    ) -> &mut Self {
        let reference = reference.unwrap_or(Price::NULL);
        let asked = SetPhase { request_id: 0, reference, symbol, phase, reserved: [0; 3] };
        self.step(VenueStep::Phase, symbol.0.into(), asked.as_bytes())
    }

    /// Moves a listed symbol to the phase that its calendar has when the change applies; without a
    /// calendar, to Continuous.
    pub fn align(&mut self, symbol: SymbolId, ends_halt: bool) -> &mut Self {
        let step = VenueCommand::new(VenueStep::Align, symbol.0.into(), &[]);
        self.steps.push(VenueCommand { part: ends_halt.into(), ..step });
        self
    }

    /// As [`Draft::align`], and ends a halt. A crossed book gets a timed call before Continuous.
    pub fn resume(&mut self, symbol: SymbolId) -> &mut Self {
        self.step(VenueStep::Resume, symbol.0.into(), &[])
    }

    /// Adds an operator's action: stop or start order entry, set or release a kill switch, mass
    /// cancel, or set limits. Only SetLimits reads `limits`.
    pub fn control(
        &mut self,
        (scope, target): (KillScope, u32),
        action: OperatorAction,
        limits: RiskLimits,
    ) -> &mut Self {
        let command =
            OperatorCommand { request_id: 0, limits, target, scope, action, reserved: [0; 2] };
        self.step(VenueStep::Control, target.into(), command.as_bytes())
    }

    /// As [`Draft::control`], for a firm.
    pub fn firm_control(
        &mut self,
        firm: FirmId,
        action: OperatorAction,
        limits: RiskLimits,
    ) -> &mut Self {
        self.control((KillScope::Account, firm.0), action, limits);
        self.steps.last_mut().expect("it was just added").step = VenueStep::FirmControl;
        self
    }

    /// Begins to count an account's orders and positions.
    pub fn count_account(&mut self, account: Account) -> &mut Self {
        self.step(VenueStep::CountAccount, account.0.into(), &[])
    }

    /// Begins to count a firm's orders and positions.
    pub fn count_firm(&mut self, firm: FirmId) -> &mut Self {
        self.step(VenueStep::CountFirm, firm.0.into(), &[])
    }

    /// As [`Draft::control`], for a session that need not exist yet. It must be the only step.
    pub fn session_control(
        &mut self,
        session: SessionUuid,
        action: OperatorAction,
        limits: RiskLimits,
    ) -> &mut Self {
        let control = SessionControl { limits, session, action, reserved: [0; 7] };
        self.step(VenueStep::SessionControl, 0, control.as_bytes())
    }

    fn step(&mut self, step: VenueStep, id: u64, bytes: &[u8]) -> &mut Self {
        self.steps.push(VenueCommand::new(step, id, bytes));
        self
    }

    /// Replaces an entry. Each piece begins a new row; an entry without bytes is removed.
    fn put(&mut self, table: Table, id: u64, pieces: &[&[u8]]) -> &mut Self {
        if pieces.iter().all(|piece| piece.is_empty()) {
            return self.remove(table, id);
        }
        for (part, bytes) in pieces.iter().flat_map(|piece| piece.chunks(ROW_BYTES)).enumerate() {
            let step = VenueCommand::new(VenueStep::Put, id, bytes);
            // In an entry that is too long, the part number repeats, so the machine refuses the
            // entry instead of cutting it.
            let part = u16::try_from(part).unwrap_or(u16::MAX);
            self.steps.push(VenueCommand { part, table: table.code(), ..step });
        }
        self
    }
}
