//! What operators and FIX gateways read of FIX sessions, at any node: their definitions, a drop
//! copy's fills, and stored reports.
//!
//! Invariants: every answer holds committed records only. A firm's fills name no other firm's
//! session.
//! Limits: [`PAGE_TRADES_MAX`], [`PAGE_CHUNKS_MAX`], [`PAGE_BYTES_MAX`], [`SHADOW_WAIT`].
//! Not here: FIX itself.

use crate::admin::service::Service;
use crate::feed::name_of;
use crate::observe::api_conversions::old_rules;
use crate::observe::executor_queries::Owner;
use crate::observe::table_rows;
use crate::poll_with_deadline::{CHANGE_TIMEOUT, wait};
use base64::Engine;
use gavel_api::model::{
    Consistency, FeedPosition, FillsFrom, FixDay, FixFeed, FixFill, FixFills, FixRollback,
    FixSession, FixSessionState, FixSessions, FixTable, FixTerms, ReportPage, ReportsFrom,
    VoidPeriod,
};
use gavel_api::{Problem, lock};
use gavel_book::Book;
use gavel_contract::{Clock, OrderMachine, VenueMachine};
use gavel_history::export::resolve_trade_request::{lacks, named};
use gavel_history::export::trade_store_scan::{Days, Selection, Store};
use gavel_pipeline::trades::{Cursor, Filter, StoredTrades, Trade};
use gavel_session::Sessioned;
use gavel_types::{
    CalendarId, ConnId, Feature, FeedChannel, FeedSession, FirmId, Index, Nanos, ReportNo,
    SessionUuid, Side, SymbolId, Table, Term, TradingDay,
};
use gavel_venue::VenueState;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;
use std::time::Duration;

/// Most trades in a page of fills, and most chunks of the trade store that are read for one page.
const PAGE_TRADES_MAX: usize = 2_048;
const PAGE_CHUNKS_MAX: usize = 256;
/// A page of reports takes whole chunks of the report store until it has at least this many bytes.
const PAGE_BYTES_MAX: usize = 256 << 10;
/// Longest wait for the shadow. A gateway then asks another node.
pub(super) const SHADOW_WAIT: Duration = Duration::from_secs(1);
/// Longest wait for the shadow to tell the reference data's revision; then the executor's is used.
const REVISION_WAIT: Duration = Duration::from_millis(20);
const DAY_NS: u64 = 86_400_000_000_000;
/// Terms from this one on are times in microseconds. Older builds jumped to lower ones.
const TIMED_TERMS: u64 = 1 << 50;

/// The position of each channel of the feed; none while the feed has no session.
pub(super) fn feed_positions(machine: &Sessioned<Book>) -> Vec<FeedPosition> {
    let feed = machine.feed();
    let channels = FeedChannel::BOTH.into_iter().filter(|_| feed.session != FeedSession::NONE);
    let position = |(it, next)| FeedPosition { session: name_of(feed.session, it), next };
    channels.zip(feed.next).map(position).collect()
}

impl Service {
    pub(in crate::admin) fn read_fix_sessions(
        &self,
        how: Consistency,
    ) -> Result<FixSessions, Problem> {
        self.reader.catch_up(how)?;
        let symbols = Arc::clone(&self.reader.configured);
        let now = self.clock.now().utc;
        self.reader.committed(move |machine| {
            let venue = VenueState::of(machine, &symbols);
            let known = machine.sessions().iter().filter_map(|it| it.uuid.fix_id());
            let ids: BTreeSet<_> = known.chain(venue.fix.keys().copied()).collect();
            let mut sessions: Vec<_> =
                ids.into_iter().map(|id| state(machine, &venue, id, now)).collect();
            sessions.sort_by_cached_key(|it| it.definition.as_ref().map(|it| it.name.clone()));
            venue.has_reference_data.then_some(FixSessions { sessions }).ok_or_else(old_rules)
        })?
    }

    pub(in crate::admin) fn read_closed_fix_sessions(&self) -> Result<Vec<String>, Problem> {
        let ids = self.reader.closed_fix_sessions(CHANGE_TIMEOUT)?;
        Ok(ids.into_iter().map(|id| SessionUuid::of_fix(id).to_string()).collect())
    }

    pub(in crate::admin) fn read_fix_table(
        &self,
        known: Option<u64>,
        how: Consistency,
    ) -> Result<FixTable, Problem> {
        let mut venue = self.reader.cached_venue();
        if how != Consistency::Stale {
            self.reader.catch_up(how)?;
            if self.last_change().is_none_or(|it| it > venue.revision) {
                venue = self.reader.committed_venue(Consistency::Stale)?;
            }
        }
        if venue.settings.is_none() {
            self.reader.committed_reference_data(Consistency::Linearizable)?;
            return Err(Problem::conflict("busy", "The venue is not founded yet."));
        }
        // Until a rollback is noted, revisions are used again. Adding the revision's time keeps a
        // gateway from mistaking a new revision for one that it knows.
        let revision = venue.revision + venue.revised_at.0 / 1_000;
        let sessions = (known != Some(revision)).then(|| {
            let sessions = venue.fix.iter().map(|(id, it)| {
                (*id, FixTerms { definition: venue.fix_definition(it), ..it.terms.clone() })
            });
            sessions.collect()
        });
        let fingerprint = self.reader.start.identity.fingerprint();
        Ok(FixTable {
            revision,
            requires_keys: venue.requires_keys(),
            has_tls: venue.rules.has(gavel_types::Feature::Tls),
            fingerprint: fingerprint.map(|it| it.to_string()),
            sessions,
        })
    }

    pub(in crate::admin) fn read_fix_feed(&self) -> Result<FixFeed, Problem> {
        self.reader.catch_up(Consistency::Linearizable)?;
        self.reader.committed_within(SHADOW_WAIT, |machine, _| FixFeed {
            is_upgraded: machine.regime().rules.has(Feature::CompleteMarketData),
            is_whole: !machine.feed_is_catching_up(),
            positions: feed_positions(machine),
        })
    }

    /// The venue's newest rollback. FIX logons wait for this, so if the shadow is busy its
    /// last answer is repeated. A restore restarts the node, so no answer is from before one.
    pub(in crate::admin) fn read_rollback(&self) -> Result<Option<FixRollback>, Problem> {
        let known = lock(&self.rollback).clone();
        let asked =
            self.reader.committed_within(REVISION_WAIT, |machine, _| newest_rollback(machine));
        let newest = match (asked, known) {
            (Ok(newest), _) => newest,
            (Err(_), Some(known)) => return Ok(known),
            (Err(_), None) => self.first_rollback()?,
        };
        Ok(lock(&self.rollback).insert(newest).clone())
    }

    /// The newest rollback for the first request. A shadow that lags knows it too, unless the terms
    /// show one in the part of the log that it has yet to read.
    fn first_rollback(&self) -> Result<Option<FixRollback>, Problem> {
        let term = Term(self.reader.replication().term);
        let older = self.reader.shadow_at(Index(0), SHADOW_WAIT, move |state| {
            let reached = state.machine().term_runs().last()?.term;
            (reached <= term && !term.is_of_other_history(reached))
                .then(|| newest_rollback(state.machine()))
        })?;
        let newest = || self.reader.committed_within(SHADOW_WAIT, |it, _| newest_rollback(it));
        older.map_or_else(newest, Ok)
    }

    /// A revision after which no entry of the reference data has changed. FIX logons wait for this,
    /// so if the shadow is busy it is taken from the counters that the executor publishes next.
    fn last_change(&self) -> Option<u64> {
        let asked =
            self.reader.committed_within(REVISION_WAIT, |machine, _| machine.changed_at().1);
        asked.ok().or_else(|| {
            let since = self.examiner.await_samples();
            let monitor = self.examiner.monitor();
            monitor
                .is_current(since)
                .then_some(monitor.readers.executor.last.counts.entry_changed_at)
        })
    }

    /// Ends the connections that gateways have for these FIX sessions. A gateway checks the firm's
    /// credentials again before it sends anything on a new one.
    pub(in crate::admin) fn disconnect_fix(&self, ids: &[u64]) -> Result<(), Problem> {
        if ids.is_empty() {
            return Ok(());
        }
        let late = || {
            Problem::unconfirmed(
                "The change is made, but a session with the old credentials may still be logged \
                 on. Run `gavel fix disconnect`.",
            )
        };
        let connections = || -> Option<BTreeSet<_>> {
            let mut open = BTreeSet::new();
            for id in ids {
                let session = table_rows::Selection::Session(Owner::Uuid(SessionUuid::of_fix(*id)));
                let found = self.examiner.look_up(session).ok()?.sessions;
                open.extend(found.iter().filter_map(|it| it.connection));
            }
            Some(open)
        };
        let open = connections().ok_or_else(late)?;
        for connection in &open {
            let push = || {
                let ring = &mut self.examiner.monitor().readers.disconnects;
                ring.has_room(1).then(|| ring.push(ConnId(*connection)))
            };
            wait(CHANGE_TIMEOUT, push).ok_or_else(late)?;
        }
        let are_closed =
            || open.is_empty() || connections().is_some_and(|it| it.is_disjoint(&open));
        wait(CHANGE_TIMEOUT, || are_closed().then_some(())).ok_or_else(late)
    }

    pub(in crate::admin) fn read_fills(
        &self,
        name: &str,
        from: &FillsFrom,
    ) -> Result<FixFills, Problem> {
        self.reader.refuse_if_superseded()?;
        let (id, firm) =
            self.reader.cached_venue().fix_session(name).map(|(id, it)| (id, it.firm))?;
        let at = if let FillsFrom::DayAt(at) = from { Nanos(*at) } else { self.clock.now().utc };
        // A drop copy without a firm covers the whole venue.
        let firm = (firm != FirmId::NONE).then_some(firm);
        let wants_day = !matches!(from, FillsFrom::After(..));
        let (until, (sessions, foreign), days, (stored, is_fetching)) = self
            .reader
            .committed_stores(SHADOW_WAIT, move |state| {
                let machine = state.machine();
                // Refuse a disabled or removed session, whose gateway may not know of that yet.
                machine
                    .reference_data()
                    .fix_session(&SessionUuid::of_fix(id))
                    .filter(|it| !it.is_disabled)?;
                let sessions = trading_sessions(machine, firm);
                let is_foreign = |of: FirmId| of != FirmId::NONE && firm.is_some_and(|it| it != of);
                let foreign = machine.sessions().iter().filter(|it| is_foreign(it.firm));
                let foreign: HashSet<_> = foreign.map(|it| it.uuid.0).collect();
                let days = if wants_day { days_at(machine, at) } else { Vec::new() };
                let trades = (state.trades().cloned(), state.lacks_history());
                Some((machine.applied(), (sessions, foreign), days, trades))
            })?
            .ok_or_else(|| Problem::conflict("disabled", format!("{name} is disabled.")))?;
        let mut store = self.trade_store(stored)?;
        let (after, is_partial) = match from {
            FillsFrom::After(after, is_partial) => (parse_cursor(after, until)?, *is_partial),
            FillsFrom::Day(true) if days.is_empty() => {
                let before = store.stored.kept_from(TradingDay::utc(at), is_fetching);
                let cursor = before.min(Cursor::end_of(until)).to_string();
                return Ok(FixFills { cursor, ..FixFills::default() });
            }
            _ => return Ok(start_of(days, at, &mut store, until)),
        };
        let days = Days::All;
        let symbol = None;
        let has_bust_rows = true;
        let days_back = 0;
        let selection = Selection { days, symbol, firm, after, until, has_bust_rows, days_back };
        let mut fills = Vec::new();
        let mut room = PAGE_TRADES_MAX;
        let scanned = selection.scan(&mut store, PAGE_CHUNKS_MAX, |trade, is_bust| {
            fills.extend(fills_of(trade, firm, is_bust));
            room -= 1;
            if room == 0 { Break(()) } else { Continue(()) }
        });
        hide_foreign_names(&mut fills, &foreign);
        let mut missing = scanned.missing;
        self.report_damage(&missing);
        missing.retain(|it| it.gap.from < scanned.cursor);
        if !missing.is_empty() && !is_partial {
            return Err(lacks(&missing, "Ask another node."));
        }
        Ok(FixFills {
            fills,
            cursor: scanned.cursor.to_string(),
            whole_until: scanned.cursor.index.0.saturating_sub((!scanned.is_finished).into()),
            finished: scanned.is_finished,
            missing: (!missing.is_empty()).then(|| named(&missing)),
            sessions,
            ..FixFills::default()
        })
    }

    pub(in crate::admin) fn read_reports(
        &self,
        id: &str,
        from: ReportsFrom,
    ) -> Result<ReportPage, Problem> {
        let uuid: SessionUuid = id
            .parse()
            .map_err(|_| Problem::not_found(format!("{id:?} is no UUID of a session.")))?;
        let from = match from {
            ReportsFrom::Number(number) => gavel_pipeline::ReportsFrom::Number(ReportNo(number)),
            ReportsFrom::After(index) => gavel_pipeline::ReportsFrom::After(Index(index)),
        };
        let frames = self.stored_frames((uuid, from), PAGE_BYTES_MAX, SHADOW_WAIT)?;
        let is_binary = uuid.fix_id().is_none();
        let units = if is_binary { self.units_in(&frames, SHADOW_WAIT)? } else { Vec::new() };
        Ok(ReportPage { frames: base64::prelude::BASE64_STANDARD.encode(frames), units })
    }

    /// Whole chunks of a session's stored reports, until they have this many bytes.
    pub(super) fn stored_frames(
        &self,
        (uuid, mut from): (SessionUuid, gavel_pipeline::ReportsFrom),
        bytes: usize,
        wait: Duration,
    ) -> Result<Vec<u8>, Problem> {
        self.reader.committed_stores(wait, move |state| {
            let slot = state.machine().slot(&uuid);
            let mut frames = vec![];
            while frames.len() < bytes
                && let Some(chunk) = slot.and_then(|slot| state.reports(slot, from))
            {
                frames.extend(chunk.frames);
                from = gavel_pipeline::ReportsFrom::Number(chunk.end);
            }
            frames
        })
    }
}

/// Under old matching rules, an account passed to another firm with its resting orders, which may
/// still trade. Their session and ClOrdID belong to the former firm.
fn hide_foreign_names(fills: &mut [FixFill], foreign_sessions: &HashSet<[u8; 16]>) {
    for fill in fills.iter_mut().filter(|it| foreign_sessions.contains(&it.session)) {
        fill.session = [0; 16];
        fill.cl_ord_id = fill.order_id;
    }
}

/// The id and the next report number of each session of `firm`, or of the venue, that may trade.
fn trading_sessions(machine: &Sessioned<Book>, firm: Option<FirmId>) -> Vec<([u8; 16], u64)> {
    let of_firm = machine.sessions().iter().filter(|it| {
        let is_copy = || {
            machine
                .reference_data()
                .fix_session(&it.uuid)
                .is_some_and(|entry| !entry.role.may_trade())
        };
        it.is_negotiated() && firm.is_none_or(|firm| it.firm == firm) && !is_copy()
    });
    of_firm.map(|it| (it.uuid.0, it.next_number.0)).collect()
}

fn newest_rollback(machine: &Sessioned<Book>) -> Option<FixRollback> {
    // Older matching rules keep no list of rollbacks, but there too a history's first term is the
    // time at which it began.
    let jump = machine.term_runs().windows(2).rfind(|it| it[1].term.follows_rollback(it[0].term));
    let jump_us = jump.map(|it| it[1].term.0).filter(|term| *term >= TIMED_TERMS);
    let listed_us = machine.rollbacks().last().map(|it| it.name);
    let time_ns = listed_us.or(jump_us)?.saturating_mul(1_000);
    let void = machine.void_periods().map(|it| VoidPeriod {
        from_ns: it.from.0,
        until_ns: it.until.0,
        last_exec_id: it.last_exec_id.0,
    });
    let closed = listed_us.map(|_| machine.closed_fix_sessions().map(|(id, _)| id).collect());
    Some(FixRollback {
        time_ns,
        under_old_rules: listed_us.is_none(),
        void: void.collect(),
        closed,
    })
}

fn state(machine: &Sessioned<Book>, venue: &VenueState, id: u64, now: Nanos) -> FixSessionState {
    let uuid = SessionUuid::of_fix(id);
    let slot = machine.slot(&uuid);
    let session = slot.map(|slot| &machine.sessions()[slot.0 as usize]).filter(|it| !it.is_dormant);
    let away = session.filter(|it| it.conn.is_none());
    let definition = venue.fix.get(&id).map(|it| venue.fix_definition(it));
    FixSessionState {
        definition: definition.map(|it| FixSession { password_hash: None, ..it }),
        session: uuid.to_string(),
        connected: session.is_some() && away.is_none(),
        away_s: away.map(|it| now.0.saturating_sub(it.away_since.0) / 1_000_000_000),
        live_orders: slot.map_or(0, |slot| machine.machine().live_orders(slot)),
        next_report: session.map_or(1, |it| it.next_number.0),
    }
}

/// The instruments' trading days at an instant; none in a venue without a calendar.
fn days_at(machine: &Sessioned<Book>, at: Nanos) -> Vec<FixDay> {
    let reference_data = machine.reference_data();
    if reference_data.ids(Table::Calendar).next().is_none() {
        return Vec::new();
    }
    let defined = (0..).map_while(|nth| machine.machine().nth_symbol(nth));
    let registered = reference_data.ids(Table::Instrument).map(|id| SymbolId(id as u32));
    let mut followers = BTreeMap::<CalendarId, BTreeSet<u32>>::new();
    for symbol in defined.chain(registered) {
        followers.entry(reference_data.calendar_of(symbol)).or_default().insert(symbol.0);
    }
    let days = followers.into_iter().map(|(calendar, symbols)| {
        let past = reference_data.schedule(calendar).take_while(|transition| transition.at() <= at);
        let first = past.filter(|transition| transition.begins_day).last();
        FixDay {
            day: reference_data.trading_day(calendar, at).0,
            begins_ns: first.map_or(at.0 - at.0 % DAY_NS, |it| it.at().0),
            symbols: symbols.into_iter().collect(),
        }
    });
    days.collect()
}

/// The empty page that tells where to begin reading `days` or, without any, the UTC day of `at`.
fn start_of(days: Vec<FixDay>, at: Nanos, store: &mut Store, until: Index) -> FixFills {
    let day = days.iter().map(|it| TradingDay(it.day)).min().unwrap_or(TradingDay::utc(at));
    let day_begins_ns = days.iter().map(|it| it.begins_ns).min().unwrap_or(at.0 - at.0 % DAY_NS);
    let cursor = before_day(&store.stored, day).min(Cursor::end_of(until));
    // Orders come before their day's first trade, and may share a chunk's extent with older trades.
    let reports_from = Some(record_before(store, Nanos(day_begins_ns)).min(cursor.index).0);
    let cursor = cursor.to_string();
    let at_ns = Some(at.0);
    FixFills { cursor, day_begins_ns, days, at_ns, reports_from, ..FixFills::default() }
}

/// The record of a late trade before `time` or, without one, that at which the store begins.
fn record_before(Store { stored, files, codec }: &mut Store, time: Nanos) -> Index {
    let mut pieces: Vec<_> = stored.pieces(Cursor::START).collect();
    let mut found = pieces.first().map_or(Index(0), |piece| piece.extent().from.index);
    pieces.retain(|piece| !piece.extent().ids.is_empty());
    let mut rest = pieces.as_slice();
    while let (earlier, [piece, later @ ..]) = rest.split_at(rest.len() / 2) {
        let rows = piece.read(files, codec).unwrap_or_default();
        let last = rows.iter().rfind(|row| !row.is_bust && row.time < time);
        (found, rest) = last.map_or((found, earlier), |row| (row.index, later));
    }
    found
}

/// A cursor before every trade of `day` or later, those that the store lacks included.
fn before_day(stored: &StoredTrades, day: TradingDay) -> Cursor {
    let days = day..=TradingDay(u16::MAX);
    let mut pieces = stored.pieces(Cursor::START).peekable();
    let mut before = pieces.peek().map_or(Cursor::START, |piece| piece.extent().from);
    for piece in pieces.take_while(|piece| !piece.may_have(&days, &Filter::default())) {
        before = piece.extent().to;
    }
    let gaps = stored.gaps(Cursor::START);
    let lacking = gaps.iter().find(|gap| gap.days[1] >= day);
    let last_lost = gaps.first().filter(|gap| gap.from == Cursor::START).map(|gap| gap.to);
    let before = before.max(last_lost.unwrap_or(Cursor::START));
    lacking.map_or(before, |gap| gap.from.min(before))
}

fn parse_cursor(text: &str, until: Index) -> Result<Cursor, Problem> {
    let after: Cursor =
        text.parse().map_err(|_| Problem::invalid(format!("{text:?} is no cursor.")))?;
    if after.index > until {
        let detail = format!("Record {} is beyond this node's last, {until}.", after.index);
        return Err(Problem::conflict("cursor_ahead", detail));
    }
    Ok(after)
}

/// The firm's sides of a trade, or without a firm both, in the order of their ExecIDs.
fn fills_of(trade: &Trade, firm: Option<FirmId>, bust: bool) -> impl Iterator<Item = FixFill> {
    let first = usize::from(trade.sides[1].exec_id.0 < trade.sides[0].exec_id.0);
    let is_wanted = move |at: &usize| firm.is_none_or(|firm| trade.sides[*at].firm == firm);
    [first, 1 - first].into_iter().filter(is_wanted).map(move |at| {
        let side = &trade.sides[at];
        let quote = Some(trade.assets[1]).filter(|it| it.id.0 != 0);
        FixFill {
            index: trade.index.0,
            nth: trade.nth,
            bust,
            time_ns: trade.time.0,
            day: Some(trade.day.0),
            trade_id: trade.id.0,
            session: side.session.0,
            order_id: side.order_id.0,
            cl_ord_id: side.cl_ord_id.0,
            exec_id: side.exec_id.0,
            account: side.account.0,
            symbol: trade.symbol.0,
            symbol_name: Some(trade.symbol_name.as_str().into()),
            qty_scale: Some(trade.qty_scale),
            buy: at == 0,
            aggressor: trade.aggressor() == Some([Side::Buy, Side::Sell][at]),
            auction: !bust && trade.aggressor().is_none(),
            price: trade.price.0,
            qty: trade.qty.0,
            cum_qty: trade.cum_qty[at].0,
            leaves_qty: trade.leaves_qty[at].0,
            fee: quote.map(|it| trade.funds.fees[at].decimal(it.decimals).to_string()),
            fee_asset: quote.map(|it| it.name.as_str().into()),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fill_of_another_firms_session_names_neither_it_nor_its_cl_ord_id() {
        let fill = |session| FixFill { session, cl_ord_id: 7, order_id: 9, ..FixFill::default() };
        let mut fills = [fill([1; 16]), fill([2; 16])];
        hide_foreign_names(&mut fills, &[[2; 16]].into());
        assert_eq!(fills.map(|it| (it.session, it.cl_ord_id)), [([1; 16], 7), ([0; 16], 9)]);
    }
}
