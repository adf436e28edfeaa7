//! Turns the rows of a machine's tables into the admin API's documents.

use super::api_conversions::definition;
use super::table_rows::Row;
use super::table_usage::Tally;
use gavel_api::model::{self, BlockedFirm, Limits, Member, Symbol, Venue};
use gavel_book::{Controls, GuardNotes, SymbolSummary};
use gavel_types::{Decimal, DefineSymbol, RiskLimits};
use gavel_venue::{VenueState, quantity, quote_limits, shown_product, snake_case};
use std::collections::BTreeMap;

/// For how long a day that has ended without its auction is a health issue.
const DROPPED_SHOWN_S: u64 = 3_600;

/// The venue as far as these rows show it. Its lists and sums leave out all other rows.
pub(super) fn venue(
    rows: Vec<Row>,
    key_names: &BTreeMap<u64, String>,
    in_force: &VenueState,
) -> Venue {
    let mut venue = Venue::default();
    let mut tally = Tally::default();
    for row in rows {
        match row {
            Row::Session { session, .. } if !session.is_negotiated() => {}
            Row::Session { slot, session, orders, controls, is_pinned } => {
                tally.add_session(&session, is_pinned, orders);
                venue.sessions.push(model::Session {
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
            Row::Account(account, controls) => venue.members.push(Member {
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
                venue.own_kill_switches.extend(has_own_kill_switch.then(name));
                tally.add_firm(id, &entry, &quotas);
                let firm = || BlockedFirm { name: name(), stopped, killed };
                venue.blocked_firms.extend((stopped || killed).then(firm));
            }
            Row::Scoped(limits, scale) => {
                let own = venue.scoped_limits.entry(limits.holder.account.0);
                own.or_default().push(in_force.shown_scope(&limits, scale));
            }
            Row::Protection(it) => {
                let shown = model::Protection {
                    of_venue: quote_limits(&it.of_venue),
                    in_force: quote_limits(&it.limits),
                    trip: it.trip,
                    tripped: it.is_tripped(),
                };
                venue.protections.insert(it.account.0, shown);
            }
            Row::Symbol(summary, rules, notes, levels) => {
                let name = || in_force.label(summary.symbol);
                venue.calls_overdue.extend(notes.is_overdue.then(name));
                venue.disjoint_ranges.extend(summary.allows_no_price.then(name));
                venue.auctions_dropped.extend(has_just_dropped(&notes).then(name));
                tally.add_symbol(summary.symbol, levels);
                venue.symbols.push(symbol(&summary, &rules, in_force))
            }
            Row::Asset(totals, fees) => tally.add_asset(totals, &fees),
            Row::Debt(balance) => tally.add_debt(&balance),
            Row::End { venue: controls, counts } => {
                venue.tables = tally.tables(&counts, in_force);
                venue.quotas_undecided = tally.is_undecided(&counts);
                venue.ledger = tally.ledger(&counts);
                venue.quotas = std::mem::take(&mut tally.quotas);
                venue.quotes = counts.quotes;
                venue.closed = in_force.is_closed;
                venue.quarantined =
                    in_force.quarantined.keys().map(|it| in_force.label(*it)).collect();
                venue.blocked_sessions =
                    in_force.blocked_sessions.iter().map(ToString::to_string).collect();
                venue.stopped = controls.is_stopped;
                venue.killed = controls.is_killed;
            }
        }
    }
    venue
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
