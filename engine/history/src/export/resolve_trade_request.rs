//! Resolves a request for trades into a [`Selection`], and builds the error about missing trades.
//!
//! Limits: a message lists at most `GAPS_NAMED_MAX` ranges of missing trades.

use super::cursors::NamedCursor;
use super::parse_date;
use super::trade_store_scan::{Days, Missing, Selection};
use gavel_api::Problem;
use gavel_api::model::TradeQuery;
use gavel_book::Book;
use gavel_contract::VenueMachine;
use gavel_pipeline::trades::{Collector, SymbolNames};
use gavel_session::Sessioned;
use gavel_types::{CalendarId, FirmId, Index, Nanos, SymbolId, Table, TradingDay, Transition};
use gavel_venue::VenueState;

/// Most ranges of missing trades that a message lists.
const GAPS_NAMED_MAX: usize = 4;

/// The refusal of a request that needs missing trades.
pub fn lacks(missing: &[Missing], remedy: &str) -> Problem {
    Problem::conflict("trades_missing", format!("This node lacks {}. {remedy}", named(missing)))
}

/// Lists the ranges. Adjacent ones with the same cause count as one.
pub fn named(missing: &[Missing]) -> String {
    let mut missing = missing.to_vec();
    missing.dedup_by(|next, Missing { gap, damage }| {
        let goes_on = gap.to == next.gap.from && *damage == next.damage;
        if goes_on {
            gap.ids = *gap.ids.start()..=*next.gap.ids.end();
            (gap.to, gap.days[1]) = (next.gap.to, next.gap.days[1]);
        }
        goes_on
    });
    let mut all: Vec<_> = missing.iter().take(GAPS_NAMED_MAX).map(Missing::to_string).collect();
    if let rest @ 1.. = missing.len() - all.len() {
        all.push(format!("and {rest} more ranges"));
    }
    all.join("; ")
}

/// The ids of all instruments: those in the book, then former ones that the reference data still
/// lists.
fn symbols(machine: &Sessioned<Book>) -> impl Iterator<Item = SymbolId> {
    let entered = machine.reference_data().ids(Table::Instrument).map(|id| SymbolId(id as u32));
    let former = entered.filter(|symbol| !machine.machine().has_symbol(*symbol));
    (0..).map_while(|nth| machine.machine().nth_symbol(nth)).chain(former)
}

/// The instrument with this name, or else with this id. `id:ID` also finds one that has left the
/// reference data.
pub fn find_symbol(
    machine: &Sessioned<Book>,
    names: &SymbolNames,
    name: &str,
) -> Result<SymbolId, Problem> {
    let named = |name: &str| symbols(machine).find(|it| names.of(machine, *it).as_str() == name);
    let is_defined = |symbol: SymbolId| {
        machine.machine().has_symbol(symbol)
            || machine.reference_data().instrument(symbol).is_some()
    };
    let symbol = VenueState::resolve(name, named, is_defined)?;
    let was_defined = || name.starts_with("id:") && symbols(machine).any(|later| later > symbol);
    if is_defined(symbol) || was_defined() {
        Ok(symbol)
    } else {
        Err(VenueState::unknown_symbol(name))
    }
}

fn firm_named(machine: &Sessioned<Book>, name: &str) -> Option<FirmId> {
    let reference_data = machine.reference_data();
    let mut firms = reference_data.ids(Table::Firm).map(|id| FirmId(id as u32));
    firms.find(|firm| reference_data.firm(*firm).is_some_and(|it| it.name.as_str() == name))
}

/// The words by which later pages select the same instrument and firm. Each is `id:ID`, with
/// zeros before the id if that word is a name.
pub fn id_words(
    machine: &Sessioned<Book>,
    names: &SymbolNames,
    selection: &Selection,
) -> [Option<String>; 2] {
    let spellings = |id: u32| (0..).map(move |width| format!("id:{id:0width$}"));
    let symbol = selection.symbol.and_then(|id| {
        spellings(id.0)
            .find(|word| find_symbol(machine, names, word).ok().is_none_or(|it| it == id))
    });
    let firm = selection
        .firm
        .and_then(|id| spellings(id.0).find(|word| firm_named(machine, word).is_none()));
    [symbol, firm]
}

/// The firm that a name, `id:ID` or `name:NAME` means, even if it was removed. The name comes
/// first, because a firm may be called `id:1`.
fn find_firm(machine: &Sessioned<Book>, name: &str) -> Result<FirmId, Problem> {
    let reference_data = machine.reference_data();
    let named = |name: &str| firm_named(machine, name);
    let numbered = name.strip_prefix("id:").and_then(|id| id.parse().ok()).map(FirmId);
    let found = named(name)
        .or_else(|| numbered.filter(|firm| reference_data.firm(*firm).is_some()))
        .or_else(|| named(name.strip_prefix("name:")?));
    found.ok_or_else(|| {
        Problem::not_found(format!("There is no firm {name:?}. `gavel venue show` lists them."))
    })
}

/// Each instrument's trading day at `now`, or only that of `symbol`.
pub fn current_days(machine: &Sessioned<Book>, symbol: Option<SymbolId>, now: Nanos) -> Days {
    let mut days = Collector::default();
    let wanted = symbols(machine).take_while(|_| symbol.is_none()).chain(symbol);
    Days::Current(wanted.map(|symbol| (symbol, days.day(machine, symbol, now))).collect())
}

pub fn select(
    machine: &Sessioned<Book>,
    names: &SymbolNames,
    query: &TradeQuery,
    now: Nanos,
) -> Result<Selection, Problem> {
    let text = query.after.as_deref().unwrap_or("0");
    let cursor = NamedCursor::parse(text).ok_or_else(|| {
        let remedy = "Take it from the column `cursor`; 0 is the beginning";
        Problem::invalid(format!("{text:?} is no cursor. {remedy}."))
    })?;
    let after = cursor.at;
    let applied = machine.applied();
    let until = query.until.map_or(machine.applied(), Index);
    if let beyond = after.index.max(until)
        && beyond > applied
    {
        let rollbacks = machine.rollbacks();
        let why = match (cursor.remedy(rollbacks), cursor.remedy_if_unknown(rollbacks)) {
            (Some(remedy), _) => format!("The venue was rolled back. {remedy}"),
            (None, Some(remedy)) => format!(
                "Unless the cursor is another venue's or this node is behind, its history was \
                 rolled back. {remedy}"
            ),
            (None, None) => "The cursor is another venue's, this node is behind, or the venue was \
                             rolled back."
                .into(),
        };
        let detail = format!("Record {beyond} is beyond this node's last, {applied}. {why}");
        return Err(Problem::conflict("cursor_ahead", detail));
    }
    cursor.check(machine.rollbacks())?;
    let symbol = query.symbol.as_ref().map(|name| find_symbol(machine, names, name)).transpose()?;
    let firm = query.firm.as_ref().map(|name| find_firm(machine, name)).transpose()?;
    let has_calendars = machine.reference_data().ids(Table::Calendar).next().is_some();
    let days = match query.day.as_deref() {
        None if query.after.is_some() => Days::All,
        None | Some("current") if has_calendars => current_days(machine, symbol, now),
        None | Some("current" | "all") => Days::All,
        Some(text) => Days::On(parse_date(text).ok_or_else(|| {
            Problem::invalid(format!("{text:?} is no day. Write YYYY-MM-DD, current or all."))
        })?),
    };
    let has_bust_rows = query.has_bust_rows.unwrap_or(query.after.is_some());
    Ok(Selection { days, symbol, firm, after, until, has_bust_rows, days_back: days_back(machine) })
}

/// [`Selection::days_back`]. Zones differ, a night comes before its date, and a bust after it.
fn days_back(machine: &Sessioned<Book>) -> u16 {
    let reference_data = machine.reference_data();
    let leads =
        all_transitions(machine).map(|it| it.day.0.saturating_sub(TradingDay::utc(it.at()).0));
    let lead = leads.max().map_or(0, |days| if days > 1 { days + 1 } else { 1 });
    lead + u16::from(reference_data.settings().unwrap_or_default().bust_hours.div_ceil(24))
}

/// The transitions of every calendar.
pub(super) fn all_transitions(machine: &Sessioned<Book>) -> impl Iterator<Item = Transition> {
    let reference_data = machine.reference_data();
    reference_data
        .ids(Table::Schedule)
        .flat_map(|id| reference_data.schedule(CalendarId(id as u32)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_pipeline::trades::{Cursor, Gap};

    #[test]
    fn adjacent_chunks_of_a_lost_file_are_named_as_one_range() {
        let chunk = |first: u64, last: u64| {
            let [from, to] = [first - 1, last].map(|index| Cursor::end_of(Index(index)));
            let gap = Gap { from, to, ids: first..=last, days: [TradingDay(1); 2] };
            Missing { gap, damage: Some("the file is missing".into()) }
        };
        let text = named(&[chunk(1, 2), chunk(3, 4), chunk(7, 8)]);
        assert_eq!(text, format!("{}; {}", chunk(1, 4), chunk(7, 8)));
    }
}
