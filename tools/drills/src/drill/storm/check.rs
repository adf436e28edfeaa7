//! Checks that a complete history is one that a single order book could have produced.
//!
//! The log indexes in the reports give the order of operations, so the check needs no search and
//! takes O(n log n).
//!
//! - Exactly once: each request has one answer, in session order, at an index of its own. The
//!   reports are numbered without gap or repeat and are exactly those of a replay.
//! - Real time: what was received before an operation was sent is ordered before it. Hence
//!   nothing is observed before it was sent. Equal times count as concurrent.
//! - Reads: each equals the replayed book at its index.
//! - Primaries: no report left a primary after a report of a higher term had arrived.
//!
//! The book here was written from the venue's rules, without sight of the engine's code.

use std::collections::{BTreeMap, HashMap};

use super::history::{Action, History, Outcome, Read, Report, Request, Session};

#[cfg(test)]
mod tests;

/// Returns the first violation found. Sessions are named by their position, from 0.
pub(super) fn check(history: &History) -> Result<(), String> {
    let mut steps = Vec::new();
    for (at, session) in history.sessions.iter().enumerate() {
        check_reports(&session.reports)
            .and_then(|()| place_requests(at, session, &mut steps))
            .map_err(|fault| format!("session {at}: {fault}"))?;
    }
    steps.sort_by_key(|step| step.index);
    if let Some([a, b]) = steps.windows(2).find(|pair| pair[0].index == pair[1].index) {
        return Err(format!("two requests at one index: {} and {}", a.name(), b.name()));
    }
    check_real_time(history, &steps)?;
    replay(history, &steps)?;
    check_primaries(history)
}

/// A request, at the index that its answer claims.
struct Step<'a> {
    index: u64,
    session: usize,
    request: &'a Request,
}

impl Step<'_> {
    fn name(&self) -> String {
        format!("request {} of session {} at index {}", self.request.id, self.session, self.index)
    }
}

fn all_reports(history: &History) -> impl Iterator<Item = &Report> {
    history.sessions.iter().flat_map(|session| &session.reports)
}

fn check_reports(reports: &[Report]) -> Result<(), String> {
    let mut last = 0;
    for (due, report) in (1..).zip(reports) {
        if report.number != due {
            return Err(format!("gap or repeat: number {due} was due, got {report:?}"));
        } else if report.index < last {
            return Err(format!("the index goes back from {last}: {report:?}"));
        } else if report.received_ns < report.not_before_ns {
            return Err(format!("received before it was sent: {report:?}"));
        }
        last = report.index;
    }
    Ok(())
}

/// Pairs the n-th request with the n-th answer.
fn place_requests<'a>(
    at: usize,
    session: &'a Session,
    steps: &mut Vec<Step<'a>>,
) -> Result<(), String> {
    let mut answered = 0;
    for report in &session.reports {
        let id = match report.outcome {
            Outcome::Accepted { id } | Outcome::Cancelled { id } | Outcome::TooLate { id } => id,
            Outcome::Filled { .. } => continue,
            Outcome::Unexpected => return Err(format!("unexpected report: {report:?}")),
        };
        let Some(request) = session.requests.get(answered).filter(|next| next.id == id) else {
            let fault = match session.requests.iter().position(|request| request.id == id) {
                None => "answered but never sent",
                Some(position) if position < answered => "answered twice",
                Some(_) => "answered ahead of an earlier request",
            };
            return Err(format!("request {id} was {fault}: {report:?}"));
        };
        steps.push(Step { index: report.index, session: at, request });
        answered += 1;
    }
    session.requests.get(answered).map_or(Ok(()), |lost| Err(format!("never answered: {lost:?}")))
}

fn check_real_time(history: &History, steps: &[Step<'_>]) -> Result<(), String> {
    let mut seen: Vec<(u64, u64)> = all_reports(history)
        .map(|report| (report.received_ns, report.index))
        .chain(history.reads.iter().map(|read| (read.received_ns, read.index)))
        .collect();
    seen.sort_unstable();
    // Keep the moments at which the highest index seen rose.
    seen.dedup_by(|next, kept| next.1 <= kept.1);
    let highest_before = |ns| seen[..seen.partition_point(|&(at, _)| at < ns)].last().copied();
    for step in steps {
        let sent = step.request.sent_ns;
        if let Some((at, index)) = highest_before(sent).filter(|seen| seen.1 >= step.index) {
            return Err(format!(
                "real time: {} was sent at {sent} ns, but index {index} was seen at {at} ns",
                step.name()
            ));
        }
    }
    for &Read { node, sent_ns, received_ns, index, .. } in &history.reads {
        let name = || format!("the read of index {index} on node {node}, sent at {sent_ns} ns");
        if received_ns < sent_ns {
            return Err(format!("received before it was sent: {}", name()));
        }
        if let Some((at, newer)) = highest_before(sent_ns).filter(|seen| seen.1 > index) {
            return Err(format!(
                "stale read: index {newer} was seen at {at} ns, before {}",
                name()
            ));
        }
    }
    Ok(())
}

fn check_primaries(history: &History) -> Result<(), String> {
    // For each term: the earliest arrival time of its reports, and the latest of their earliest
    // possible send times.
    let mut terms = BTreeMap::new();
    for report in all_reports(history) {
        let (first, last) = terms.entry(report.sender_term).or_insert((u64::MAX, 0));
        *first = report.received_ns.min(*first);
        *last = report.not_before_ns.max(*last);
    }
    let mut left = 0;
    let mut lower = 0;
    for (term, (first, last)) in terms {
        if left > first {
            let lower = gavel_types::Term(lower);
            let term = gavel_types::Term(term);
            return Err(format!(
                "two primaries: a report left term {lower} at {left} ns or later, \
                 but one of term {term} had arrived at {first} ns"
            ));
        }
        (left, lower) = (left, lower).max((last, term));
    }
    Ok(())
}

fn replay(history: &History, steps: &[Step<'_>]) -> Result<(), String> {
    let mut reads: Vec<&Read> = history.reads.iter().collect();
    reads.sort_by_key(|read| read.index);
    let mut reads = reads.into_iter().peekable();
    let mut pending = Pending(history.sessions.iter().map(|s| s.reports.as_slice()).collect());
    let mut book = Book::default();
    for step in steps {
        while let Some(read) = reads.next_if(|read| read.index < step.index) {
            book.compare(read)?;
        }
        let id = step.request.id;
        match step.request.action {
            Action::Order { is_buy, price, qty } => {
                pending.take(step, step.session, Outcome::Accepted { id })?;
                book.enter(step, is_buy, price, qty, &mut pending)?;
            }
            Action::Cancel { order } => {
                let was_live = book.cancel((step.session, order)).is_some();
                let due =
                    if was_live { Outcome::Cancelled { id } } else { Outcome::TooLate { id } };
                pending.take(step, step.session, due)?;
            }
        }
    }
    for (at, reports) in pending.0.iter().enumerate() {
        if let Some(report) = reports.first() {
            return Err(format!("session {at}: extra report: {report:?}"));
        }
    }
    reads.try_for_each(|read| book.compare(read))
}

/// A session's position and the id of one of its orders.
type Owner = (usize, u64);

/// For each session, the reports that the replay has not yet produced.
struct Pending<'a>(Vec<&'a [Report]>);

impl Pending<'_> {
    fn take(&mut self, step: &Step<'_>, at: usize, due: Outcome) -> Result<(), String> {
        let got = self.0[at].split_off_first();
        let fault = match got {
            Some(report) if report.index == step.index && report.outcome == due => return Ok(()),
            Some(report) if report.index == step.index => "wrong",
            Some(report) if report.index < step.index => "extra",
            _ => "missing",
        };
        Err(format!("session {at}: {fault} report: {} gives {due:?}, got {got:?}", step.name()))
    }

    /// Takes the two fills of a trade, in either order.
    fn trade(&mut self, step: &Step<'_>, maker: Owner, price: u64, qty: u64) -> Result<(), String> {
        let taker = (step.session, step.request.id);
        let mut fills = [taker, maker].map(|(at, id)| (at, Outcome::Filled { id, price, qty }));
        if self.0[maker.0].first().is_some_and(|report| report.outcome == fills[1].1) {
            fills.reverse();
        }
        fills.into_iter().try_for_each(|(at, fill)| self.take(step, at, fill))
    }
}

#[derive(Default)]
struct Level {
    total: u128,
    /// Owner and open quantity, by the index of the order.
    queue: BTreeMap<u64, (Owner, u64)>,
}

#[derive(Default)]
struct Book {
    bids: BTreeMap<u64, Level>,
    asks: BTreeMap<u64, Level>,
    /// The side (true for a buy), price and log index of each resting order.
    live: HashMap<Owner, (bool, u64, u64)>,
}

impl Book {
    fn enter(
        &mut self,
        step: &Step<'_>,
        is_buy: bool,
        limit: u64,
        mut open: u64,
        pending: &mut Pending<'_>,
    ) -> Result<(), String> {
        while open > 0 {
            let best = if is_buy {
                self.asks.range_mut(..=limit).next()
            } else {
                self.bids.range_mut(limit..).next_back()
            };
            let Some((&price, level)) = best else { break };
            let Some(oldest) = level.queue.values_mut().next() else { break };
            let maker = oldest.0;
            let qty = oldest.1.min(open);
            pending.trade(step, maker, price, qty)?;
            open -= qty;
            oldest.1 -= qty;
            level.total -= u128::from(qty);
            if oldest.1 == 0 {
                self.cancel(maker);
            }
        }
        if open > 0 {
            let owner = (step.session, step.request.id);
            if self.live.insert(owner, (is_buy, limit, step.index)).is_some() {
                return Err(format!("{} reuses the id of a live order", step.name()));
            }
            let side = if is_buy { &mut self.bids } else { &mut self.asks };
            let level = side.entry(limit).or_default();
            level.total += u128::from(open);
            level.queue.insert(step.index, (owner, open));
        }
        Ok(())
    }

    /// Returns the open quantity, if the order was live.
    fn cancel(&mut self, owner: Owner) -> Option<u64> {
        let (is_buy, price, index) = self.live.remove(&owner)?;
        let side = if is_buy { &mut self.bids } else { &mut self.asks };
        let level = side.get_mut(&price)?;
        let (_, open) = level.queue.remove(&index)?;
        level.total -= u128::from(open);
        if level.queue.is_empty() {
            side.remove(&price);
        }
        Some(open)
    }

    fn compare(&self, read: &Read) -> Result<(), String> {
        let total = |(&price, level): (&u64, &Level)| (price, level.total);
        let bids: Vec<_> = self.bids.iter().rev().map(total).collect();
        let asks: Vec<_> = self.asks.iter().map(total).collect();
        for (side, due, got) in [("bids", bids, &read.bids), ("asks", asks, &read.asks)] {
            if !got.iter().map(|&(price, qty)| (price, u128::from(qty))).eq(due.iter().copied()) {
                return Err(format!(
                    "wrong read: node {} shows the {side} {got:?} at index {}, not {due:?}",
                    read.node, read.index
                ));
            }
        }
        Ok(())
    }
}
