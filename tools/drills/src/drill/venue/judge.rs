//! The judge: compares what every party was told with the committed log.
//!
//! The log grows even at a quiet point, because orders expire and days end. So the judge reads it
//! twice. A party must have all that the first reading gives, and nothing beyond the second.

use super::clearing::{self, Row};
use super::parties::{Parties, SILENCE_MAX};
use super::site::{PATIENCE, Site};
use super::statement::{Statement, difference};
use super::truth::{CLEARING, Truth};
use super::{itch, money};
use crate::pause::Wait;
use anyhow::Result;
use gavel_api::lock;
use std::time::{Duration, Instant};

const WAIT: Wait = Wait { within: PATIENCE, every: Duration::from_millis(20) };
/// How long the parties listen between two comparisons of price levels.
const LEVELS_PAUSE: Duration = Duration::from_millis(200);

/// Waits until all is delivered, and describes each party's first disagreement with the log.
pub(super) fn quiet_point(
    site: &Site,
    parties: &mut Parties,
    truth: &mut Truth,
) -> Result<Vec<String>> {
    site.note("quiet point");
    parties.settle()?;
    let mut found = await_levels(site, parties, truth)?;
    let owed: Vec<_> = parties.sessions.iter().map(|it| truth.of(it.name()).len()).collect();
    parties.listen_until(|all| {
        all.sessions.iter().zip(&owed).all(|(it, owed)| it.told().len() >= *owed)
            && all.subscribers.iter().all(|it| it.has_reached(truth))
    })?;
    let behind = parties.subscribers.iter().filter(|it| !it.has_reached(truth));
    found.extend(behind.map(|it| it.describe_lag()));

    let trades_owed = truth.of(CLEARING).len();
    let listings = &mut truth.money.listings;
    let (trades, positions) = std::thread::scope(|scope| {
        scope.spawn(|| {
            for source in sources(site) {
                match money::list(site, source) {
                    Ok(listing) => listings.push(listing),
                    Err(error) => found.push(format!("{error:#}")),
                }
            }
        });
        (trade_exports(site), exports(site, "positions --day all"))
    });
    read_log(site, truth)?;
    found.extend(truth.wrong_money(&lock(&site.custody)));

    for (session, owed) in parties.sessions.iter().zip(owed) {
        let name = session.name();
        let unanswered = session.unanswered();
        let differs = difference(session.told(), truth.of(name), owed);
        let waits = (unanswered > 0).then(|| format!("has no answer to {unanswered} requests"));
        let all = [session.complaint().map(String::from), differs, waits];
        found.extend(all.into_iter().flatten().map(|what| format!("{name} {what}")));
    }
    found.extend(parties.subscribers.iter_mut().filter_map(|it| it.difference(truth)));
    let mut compare = |name: String, told: Result<Vec<Statement>>, logged: &[Statement], owed| {
        found.extend(match told {
            Ok(told) => difference(&told, logged, owed).map(|what| format!("{name} {what}")),
            Err(error) => Some(format!("{error:#}")),
        });
    };
    for (name, told) in trades {
        compare(name, told, truth.of(CLEARING), trades_owed);
    }
    for (name, told) in lock(&site.restarted).drain(..) {
        let logged = truth.of(&name);
        compare(name, Ok(told), logged, logged.len());
    }
    // Sums cannot be compared if an auction has traded between the two readings of the log.
    if truth.of(CLEARING).len() == trades_owed {
        let logged = truth.positions();
        for (name, rows) in positions {
            let told = rows.map(|rows| {
                let mut told: Vec<_> = rows.iter().map(Row::position).collect();
                told.sort_by(|one, other| one.subject.cmp(&other.subject));
                told
            });
            compare(name, told, &logged, logged.len());
        }
    }
    found.extend(itch::check(site, truth).err().map(|error| format!("{error:#}")));
    found.extend(truth.feed_untruth.clone());
    found.extend(truth.unmeant.clone());
    found.extend(truth.ids.reused.clone());
    found.extend(truth.moved.wrong.clone());
    Ok(found)
}

/// Reads the log until the FIX sessions have the reference book's levels. Returns the differences
/// that stay. FIX market data names no record, so it can be compared only with a book at rest.
fn await_levels(site: &Site, parties: &mut Parties, truth: &mut Truth) -> Result<Vec<String>> {
    read_log(site, truth)?;
    let began = Instant::now();
    loop {
        let sessions = parties.sessions.iter();
        let found: Vec<_> = sessions
            .filter_map(|it| Some(format!("{} {}", it.name(), it.prices()?.difference(truth)?)))
            .collect();
        if found.is_empty() || began.elapsed() > SILENCE_MAX {
            return Ok(found);
        }
        read_log(site, truth)?;
        let until = Instant::now() + LEVELS_PAUSE;
        parties.listen_until(|_| Instant::now() >= until)?;
    }
}

/// Reads the archive up to the primary's present commit index.
pub(super) fn read_log(site: &Site, truth: &mut Truth) -> Result<()> {
    let committed = WAIT.find("a primary", || Ok(site.primary()))?.commit_index;
    WAIT.until("the archive", || Ok(truth.read(&site.dir.join("archive"))?.0 >= committed))
}

/// The flags that name each running node, and the archive.
fn sources(site: &Site) -> impl Iterator<Item = String> {
    let nodes = site.running().into_iter().map(|folder| format!("--admin ./{folder}"));
    nodes.chain(["--archive archive".into()])
}

/// The rows of a verb of `gavel venue` from each running node and the archive, with the commands.
fn exports(site: &Site, verb: &str) -> Vec<(String, Result<Vec<Row>>)> {
    let all = sources(site).map(|source| {
        // A node that falls behind gets a snapshot, and refuses until it has its reports again.
        let text = site.insist(&format!("venue {verb} {source} --format jsonl"));
        (format!("`gavel venue {verb} {source}`"), text.and_then(|it| clearing::rows(&it)))
    });
    all.collect()
}

/// The trades and busts as each node, the archive and the clearing job have them.
fn trade_exports(site: &Site) -> Vec<(String, Result<Vec<Statement>>)> {
    let trades = |rows: &[Row]| rows.iter().map(Row::trade).collect::<Vec<_>>();
    let job = ("the clearing job".into(), site.clear().map(|()| trades(&lock(&site.cleared))));
    let all = exports(site, "trades --after 0").into_iter();
    all.map(|(name, rows)| (name, rows.map(|it| trades(&it)))).chain([job]).collect()
}
