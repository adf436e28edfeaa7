//! Checks a whole change before any of it is applied.
//!
//! Inputs -> outputs: the steps of a change and the present state -> a [`ChangeRefusal`], or none.
//! Invariants: checking changes nothing. A dry run and a Commit apply the same checks.

use super::slot_release::kept_by;
use super::{accounts_in, gathered, transitions_in};
use crate::Sessioned;
use crate::symbol_move::MoveState;
use gavel_contract::{Additions, Amendment, OrderMachine};
use gavel_types::limits::{
    CALENDARS_MAX, CHANGE_STEPS_MAX, EMERGENCY_ROWS_MAX, FIRMS_MAX, REFERENCE_DATA_ROWS_MAX,
};
use gavel_types::{
    Account, AccountRange, Asset, BustEntry, BustSide, DefineSymbol, Feature, FirmEntry, FirmId,
    FixEntry, InstrumentEntry, KeyEntry, Listing, Product, Quarantine, Ranges, SetBands,
    SettingsEntry, SplitEntry, SteeringResult, SymbolId, Table, TradeFunds, TradingPhase,
    TrdMatchId, VenueCommand, VenueStep,
};
use zerocopy::{FromBytes, IntoBytes, TryFromBytes};

/// Why a change was refused. Nothing of it was applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeRefusal {
    /// Something that the change depends on has changed since the revision that it was made for.
    Outdated,
    /// Some steps of the change are not in the log, because the leader changed.
    Incomplete,
    /// The change has more than [`CHANGE_STEPS_MAX`] steps.
    TooLarge,
    /// The reference data would have more than [`REFERENCE_DATA_ROWS_MAX`] rows, or the further
    /// rows that are reserved for emergency stops are used up.
    ReferenceDataFull,
    /// A step is malformed, or its id is out of range.
    Invalid { step: VenueStep, id: u64 },
    /// The inner machine refuses a step. `id` is its symbol, account, session slot or firm.
    Refused { step: VenueStep, id: u64, why: SteeringResult },
    /// The symbol is moving between clusters, or has left this one.
    Moving(SymbolId),
    /// A step asks for a phase that a suspended or delisted symbol may not have.
    NotListed(SymbolId),
    /// A poison record has frozen the symbol, so its orders cannot be touched.
    Frozen(SymbolId),
    /// The trade is busted already.
    Busted(TrdMatchId),
}

/// The combined effect that the steps checked so far would have.
#[derive(Default)]
struct Tally<'a> {
    additions: Additions,
    /// Rows added, less those removed.
    rows: i64,
    /// How many of `rows` belong to emergency stops, which may use the reference data's reserved
    /// rows.
    emergency_rows: i64,
    previous: Option<&'a VenueCommand>,
    /// The symbol and the listing of the last instrument entry among the steps.
    listing: Option<(SymbolId, Listing)>,
}

impl<M: OrderMachine> Sessioned<M> {
    /// Checks the steps of a [`super::Draft`] against the present state.
    ///
    /// # Errors
    /// Why a Commit would refuse them now.
    pub fn check_change(&self, steps: &[VenueCommand]) -> Result<(), ChangeRefusal> {
        if steps.len() > CHANGE_STEPS_MAX {
            return Err(ChangeRefusal::TooLarge);
        }
        let mut tally = Tally::default();
        for (at, step) in steps.iter().enumerate() {
            match step.step {
                VenueStep::Put if clashes(step, &steps[..at]) => return Err(invalid(step)),
                VenueStep::Put | VenueStep::Remove => self.check_row(step, &mut tally)?,
                VenueStep::Bust => self.check_bust(step, &steps[..at], &mut tally)?,
                VenueStep::Revise => {
                    let is_fix = self.has(Feature::Revocation)
                        && (step.table, step.part) == (Table::Fix.code(), 0);
                    let is_known = self.reference_data.rows.first(Table::Fix, step.id).is_some();
                    (is_fix && is_known && is_valid(step)).ok_or(invalid(step))?;
                }
                VenueStep::SessionControl
                    if self.has(Feature::EmergencyControls) && steps.len() == 1 =>
                {
                    self.check_session_control(step)?;
                }
                VenueStep::CountAccount | VenueStep::CountFirm
                    if !self.has(Feature::BoundedWork) =>
                {
                    return Err(invalid(step));
                }
                VenueStep::Data if self.has(Feature::Products) => {}
                VenueStep::Unblock if self.has(Feature::RecoveryHalts) => {}
                _ => self.check_command(step, &steps[..at], &mut tally)?,
            }
            tally.previous = Some(step);
        }
        let rows = self.reference_data.rows.len() as i64 + tally.rows;
        match tally.rows > tally.emergency_rows && rows > REFERENCE_DATA_ROWS_MAX as i64 {
            true => Err(ChangeRefusal::ReferenceDataFull),
            false => Ok(()),
        }
    }

    /// Checks that a Bust step follows its entry, and that its money can be moved back, once.
    fn check_bust(
        &self,
        step: &VenueCommand,
        before: &[VenueCommand],
        tally: &mut Tally<'_>,
    ) -> Result<(), ChangeRefusal> {
        let is_row = |it: &VenueCommand, part| {
            (it.step, it.table, it.id, it.part)
                == (VenueStep::Put, Table::Bust.code(), step.id, part)
        };
        match before {
            [.., seller] if is_row(seller, 2) => Ok(()),
            _ if before.iter().any(|it| (it.step, it.id) == (step.step, step.id)) => {
                Err(ChangeRefusal::Busted(TrdMatchId(step.id)))
            }
            [.., buyer, seller, funds] if is_row(funds, 3) => {
                let account =
                    |row: &VenueCommand| row.read().map_or(Account(0), |it: BustSide| it.account);
                let funds: TradeFunds = funds.read().unwrap_or_default();
                let decimals = |id| self.reference_data.asset(id).map(|it| it.decimals);
                if let [1, base, quote, ..] = step.payload
                    && [funds.base, funds.quote].map(decimals) != [Some(base), Some(quote)]
                {
                    return Err(ChangeRefusal::Outdated);
                }
                let reverse = Amendment::Reverse(funds, [buyer, seller].map(account));
                self.check_amendment(step, &reverse, tally)
            }
            _ => Err(invalid(step)),
        }
    }

    /// Most rows of the reference data, including any that the rules reserve for emergency stops.
    pub(super) fn rows_max(&self) -> usize {
        let reserve = if self.has(Feature::EmergencyControls) { EMERGENCY_ROWS_MAX } else { 0 };
        if M::HAS_VENUE { REFERENCE_DATA_ROWS_MAX + reserve } else { 0 }
    }

    /// True for an emergency stop's row: a bust, quotas, a freeze, a halt, a suspension or a
    /// delisting.
    fn is_stop(&self, table: Table, row: &VenueCommand) -> bool {
        let stops = |entry: InstrumentEntry| {
            entry.listing != Listing::Listed
                && self.machine.symbol_state(SymbolId(row.id as u32)).is_some()
        };
        row.step == VenueStep::Put
            && (matches!(table, Table::Bust | Table::Shares | Table::Freeze)
                || is_of_halt(table)
                || table == Table::Instrument && row.read().is_some_and(stops))
    }

    fn check_row(&self, row: &VenueCommand, tally: &mut Tally<'_>) -> Result<(), ChangeRefusal> {
        let table = Table::from_code(row.table)
            .filter(|it| *it != Table::Splits)
            .filter(|it| *it < Table::Shares || self.has(Feature::Quotas))
            .filter(|it| *it != Table::Freeze || self.has(Feature::LedgerCorrections))
            .filter(|it| *it != Table::GivenReference || self.has(Feature::GivenReferences))
            .filter(|it| !is_of_halt(*it) || self.has(Feature::CalendarHalts));
        let table = table.ok_or(invalid(row))?;
        let rows = &self.reference_data.rows;
        let is_put = row.step == VenueStep::Put;
        let follows = tally.previous.is_some_and(|it| {
            (it.step, it.table, it.id) == (row.step, row.table, row.id)
                && it.part.checked_add(1) == Some(row.part)
        });
        if is_put && !is_valid(row) || row.part != 0 && !(is_put && follows) {
            return Err(invalid(row));
        }
        let former = || rows.entry(table, row.id).take(if row.part == 0 { usize::MAX } else { 0 });
        if table == Table::Bust && is_put && former().next().is_some() {
            return Err(ChangeRefusal::Busted(TrdMatchId(row.id)));
        }
        if let Some(BustEntry { symbol, .. }) =
            row.read().filter(|_| table == Table::Bust && is_put && row.part == 0)
            && self.move_state(symbol).0 != MoveState::Open
        {
            return Err(ChangeRefusal::Moving(symbol));
        }
        let added = i64::from(is_put) - former().len() as i64;
        tally.rows += added;
        tally.emergency_rows += if self.is_stop(table, row) { added } else { 0 };
        if rows.len() as i64 + tally.rows > self.rows_max() as i64 {
            return Err(ChangeRefusal::ReferenceDataFull);
        }
        if table == Table::Instrument {
            let listing = row.read::<InstrumentEntry>().map_or(Listing::Listed, |it| it.listing);
            tally.listing = Some((SymbolId(row.id as u32), listing));
            kept_by(row)
                .into_iter()
                .try_for_each(|it| self.check_amendment(row, &Amendment::Keep(it), tally))?;
        }
        if table == Table::Accounts {
            let firm = FirmId(row.id as u32);
            let lost = former().flat_map(accounts_in).map(|it| Amendment::Disown(it, firm));
            let gained = accounts_in(row).map(|it| Amendment::Own(it, firm));
            lost.chain(gained).try_for_each(|it| self.check_amendment(row, &it, tally))?;
        }
        amendment_of_row(row).map_or(Ok(()), |it| self.check_amendment(row, &it, tally))
    }

    fn check_command(
        &self,
        step: &VenueCommand,
        before: &[VenueCommand],
        tally: &mut Tally<'_>,
    ) -> Result<(), ChangeRefusal> {
        let held = (step.step == VenueStep::Position).then_some(SymbolId(step.id as u32));
        if let Some(symbol) = symbol_of(step).or(held) {
            if self.move_state(symbol).0 != MoveState::Open {
                return Err(ChangeRefusal::Moving(symbol));
            }
            let resumes = step.step == VenueStep::Resume && self.has(Feature::CalendarHalts);
            if step.step == VenueStep::Align || resumes {
                return Ok(());
            }
            if step.step != VenueStep::Phase && self.quarantine(symbol) == Quarantine::Frozen {
                return Err(ChangeRefusal::Frozen(symbol));
            }
        }
        let amendment = amendment_of(step, before).ok_or(invalid(step))?;
        if let Amendment::Split(split) = &amendment {
            tally.rows += self.rows_of_split(split)?;
        }
        if let Amendment::Phase(asked) = amendment {
            let stored = tally.listing.filter(|(symbol, _)| *symbol == asked.symbol);
            let listing =
                stored.map_or_else(|| self.reference_data.listing(asked.symbol), |it| it.1);
            if !allows(listing, asked.phase) {
                return Err(ChangeRefusal::NotListed(asked.symbol));
            }
        }
        self.check_amendment(step, &amendment, tally)
    }

    fn check_amendment(
        &self,
        step: &VenueCommand,
        amendment: &Amendment,
        tally: &mut Tally<'_>,
    ) -> Result<(), ChangeRefusal> {
        let refused = |why| ChangeRefusal::Refused { step: step.step, id: step.id, why };
        self.machine.check_amendment(amendment, &mut tally.additions).map_err(refused)
    }
}

fn invalid(step: &VenueCommand) -> ChangeRefusal {
    ChangeRefusal::Invalid { step: step.step, id: step.id }
}

fn is_of_halt(table: Table) -> bool {
    matches!(table, Table::CalendarHalt | Table::SymbolHalt)
}

/// True if an instrument with this listing may be put into the phase.
pub(super) fn allows(listing: Listing, phase: TradingPhase) -> bool {
    match listing {
        Listing::Listed => true,
        Listing::Suspended => matches!(phase, TradingPhase::Halt | TradingPhase::Closed),
        Listing::Delisted => phase == TradingPhase::Closed,
    }
}

/// The symbol whose definition, bands, phase or reference price a step sets.
pub(super) fn symbol_of(step: &VenueCommand) -> Option<SymbolId> {
    use VenueStep::{
        Align, AuctionRules, Bands, Define, Phase, Redefine, Resume, Sift, Specify, Split,
    };
    let gives_reference = step.step == VenueStep::Reprice
        && step.read().is_some_and(|it: gavel_types::Reprice| it.of == gavel_types::Centre::Given);
    let is_own = matches!(
        step.step,
        Define | Redefine | Specify | Sift | Split | Bands | AuctionRules | Phase | Align | Resume
    );
    (is_own || gives_reference).then_some(SymbolId(step.id as u32))
}

/// What a step asks the inner machine to change; `None` if nothing, or if the step is malformed.
pub(super) fn amendment_of(step: &VenueCommand, before: &[VenueCommand]) -> Option<Amendment> {
    Some(match step.step {
        VenueStep::Define => Amendment::Define { definition: step.read()?, cancels: false },
        VenueStep::Redefine => Amendment::Define { definition: step.read()?, cancels: true },
        VenueStep::Bands => {
            let ranges = Ranges::try_read_from_bytes(&step.payload[size_of::<SetBands>()..]);
            Amendment::Bands(step.read()?, ranges.ok()?)
        }
        VenueStep::Specify => Amendment::Specify {
            definition: step.read()?,
            product: product_of(step, before)?,
            cancels: step.part == 1,
        },
        VenueStep::Sift => Amendment::PreCancel(step.read()?, product_of(step, before)?),
        VenueStep::AuctionRules => Amendment::AuctionRules(SymbolId(step.id as u32), step.read()?),
        VenueStep::Limit => Amendment::Limit(step.read()?),
        VenueStep::Protect => Amendment::Protect(Account(step.id.try_into().ok()?), step.read()?),
        VenueStep::Position => Amendment::Position(step.read()?),
        VenueStep::Split => Amendment::Split(step.read()?),
        VenueStep::Reprice => Amendment::Reprice(step.read()?),
        VenueStep::Reconcile => Amendment::Reconcile,
        VenueStep::Open => Amendment::Open { symbol: None, by_auction: step.part == 1 },
        VenueStep::OpenSymbol => {
            Amendment::Open { symbol: Some(SymbolId(step.id as u32)), by_auction: step.part == 1 }
        }
        VenueStep::Phase => Amendment::Phase(step.read()?),
        VenueStep::Control => Amendment::Control(step.read()?),
        VenueStep::FirmControl => Amendment::FirmControl(step.read()?),
        VenueStep::CountAccount => Amendment::CountAccount(Account(step.id.try_into().ok()?)),
        VenueStep::CountFirm => Amendment::CountFirm(FirmId(step.id.try_into().ok()?)),
        _ => return None,
    })
}

/// True if an earlier Put of the change has this asset's name or id, or a part of this range.
fn clashes(row: &VenueCommand, before: &[VenueCommand]) -> bool {
    let mut alike = before.iter().filter(|it| (it.step, it.table) == (row.step, row.table));
    match amendment_of_row(row) {
        Some(Amendment::Asset(new)) => alike
            .any(|it| it.read().is_some_and(|it: Asset| it.name == new.name || it.id == new.id)),
        Some(Amendment::Range(_, Some(new))) => {
            let mut others = alike.filter(|it| it.id != row.id);
            others.any(|it| it.read().is_some_and(|it: AccountRange| it.overlaps(&new)))
        }
        _ => false,
    }
}

/// What the Put or Remove of an asset, a firm's fees or its range asks of the inner machine.
pub(super) fn amendment_of_row(row: &VenueCommand) -> Option<Amendment> {
    let firm = FirmId(row.id as u32);
    let put = Some(row).filter(|it| it.step == VenueStep::Put);
    Some(match Table::from_code(row.table)? {
        Table::Asset => Amendment::Asset(put.and_then(VenueCommand::read).unwrap_or_default()),
        Table::Fees => Amendment::Fees(firm, put.and_then(VenueCommand::read)),
        Table::Range => Amendment::Range(firm, put.and_then(VenueCommand::read)),
        _ => return None,
    })
}

/// The product of a Specify or a Sift, from the Data among the steps `before` it.
#[must_use]
pub fn product_of(step: &VenueCommand, before: &[VenueCommand]) -> Option<Product> {
    fn part<T: FromBytes + IntoBytes>(before: &[VenueCommand], back: u32) -> Option<T> {
        let steps = before[before.len().checked_sub(back as usize)?..].iter();
        let data = steps.take_while(|it| it.step == VenueStep::Data);
        if back == 0 { Some(T::new_zeroed()) } else { gathered(data) }
    }
    let [contract, ticks] =
        <[u32; 2]>::read_from_bytes(&step.payload[size_of::<DefineSymbol>()..]).ok()?;
    Some(Product { contract: part(before, contract)?, ticks: part(before, ticks)? })
}

/// True if a row's id, part number and payload are valid for its table.
pub(super) fn is_valid(row: &VenueCommand) -> bool {
    let is_up_to = |most: u32| (1..=u64::from(most)).contains(&row.id);
    let Some(table) = Table::from_code(row.table) else { return false };
    match (table, row.part) {
        (Table::Settings, 0) => {
            row.id == 0
                && row.read::<SettingsEntry>().is_some_and(|it| it.calendar.0 <= CALENDARS_MAX)
        }
        (Table::Instrument, 0) => {
            let entry = row.read::<InstrumentEntry>();
            u32::try_from(row.id).is_ok() && entry.is_some_and(|it| it.calendar.0 <= CALENDARS_MAX)
        }
        (Table::Calendar, _) => is_up_to(CALENDARS_MAX),
        (Table::Schedule, _) => {
            let mut transitions = transitions_in(row);
            is_up_to(CALENDARS_MAX)
                && transitions.all(|it| it.is_some_and(|it| it.phase != TradingPhase::Halt))
        }
        (Table::Firm, 0) => is_up_to(FIRMS_MAX) && row.read::<FirmEntry>().is_some(),
        (Table::Accounts, _) | (Table::Shares | Table::Fees, 0) => is_up_to(FIRMS_MAX),
        (Table::Range, 0) => {
            is_up_to(FIRMS_MAX) && row.read().is_some_and(|it: AccountRange| it.is_valid())
        }
        (Table::Freeze, 0) => is_up_to(u32::MAX),
        (Table::CalendarHalt, 0) => is_up_to(CALENDARS_MAX),
        (Table::SymbolHalt | Table::GivenReference, 0) => u32::try_from(row.id).is_ok(),
        (Table::Asset, 0) => row.read().is_some_and(|it: Asset| row.id == u64::from(it.id.0)),
        (Table::Key, 0) => {
            row.id != 0 && row.read::<KeyEntry>().is_some_and(|it| it.firm.0 <= FIRMS_MAX)
        }
        (Table::Fix, 0) => {
            row.read::<FixEntry>().is_some_and(|it| it.firm.0 <= FIRMS_MAX && !it.role.may_steer())
        }
        (Table::Key | Table::Fix | Table::Ticks, _) => true,
        (Table::Splits, _) => row.read().is_some_and(|it: SplitEntry| it.new.min(it.old) > 0),
        (Table::Bust, 0) => row.read::<BustEntry>().is_some(),
        (Table::Bust, 1 | 2) => row.read::<BustSide>().is_some(),
        (Table::Bust, 3) => row.read().is_some_and(|it: TradeFunds| it.is_valid()),
        _ => false,
    }
}
