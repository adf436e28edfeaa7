//! Prepares the venue of a replay: its configuration, and the check for an empty book.
//!
//! Inputs -> outputs: a configuration file -> one for a private node that replays a day.
//! Invariants: the venue's matching rules and limits apply. Keys, throttles and trading hours are
//! left out: a replay is one session without a key, at full speed, at any hour.
//! Not here: advice for rejects (refusal.rs).

use crate::outcome;
use anyhow::{Result, ensure};
use gavel_client::{Client, Event, SequencedBody};
use gavel_config::Settings;
use gavel_lab::config;
use gavel_types::{FeedChannel, SymbolId};
use std::time::Duration;
use tempfile::NamedTempFile;

/// The shortest delay, because a whole day is replayed within seconds.
const ARCHIVE_DELAY_S: i64 = 1;

/// The configuration sections that apply to a replay.
const SECTIONS: &[&str] = &[
    "node",
    "retransmit",
    "journal",
    "snapshots",
    "reports",
    "trades",
    "rings",
    "book",
    "conventions",
    "symbol",
];

/// Writes the private node's configuration to a temporary file: that at `path`, or the defaults,
/// with the topology, the feed and the archive that the flags ask for.
///
/// # Errors
/// If the file at `path` is invalid, with the line number.
pub(super) fn configuration(args: &super::ReplayArgs) -> Result<NamedTempFile> {
    let text = config::read(args.config.as_deref())?;
    let mut venue = for_a_replay(&text, args.topology.as_deref())?;
    if args.itch_out.is_some() {
        super::itch::configure(&mut venue)?;
    }
    if let Some(folder) = &args.archive_out {
        let archive = config::section(&mut venue, "archive")?;
        archive.insert("dir".to_owned(), std::path::absolute(folder)?.display().to_string().into());
        archive.insert("delay_s".to_owned(), ARCHIVE_DELAY_S.into());
    }
    let text = toml::to_string(&venue)?;
    ensure_on_itch(args, &Settings::parse("--config", &text)?)?;
    config::temporary(&text)
}

/// Refuses `--itch-out` for a symbol whose messages would not be in the file.
fn ensure_on_itch(args: &super::ReplayArgs, settings: &Settings) -> Result<()> {
    let specs = settings.plan.book.symbols.iter();
    for spec in specs.filter(|spec| spec.symbol.0 == args.symbol && args.itch_out.is_some()) {
        if let Some(why) = FeedChannel::obstacle(&spec.definition(), &spec.name) {
            anyhow::bail!("--itch-out: ITCH cannot hold symbol {}: {why}", spec.name);
        }
    }
    Ok(())
}

fn for_a_replay(text: &str, topology: Option<&str>) -> Result<toml::Table> {
    let mut venue: toml::Table = text.parse()?;
    // `sessions_max` is kept, because the retransmission memory is divided by it.
    let sessions_max = venue.get("sessions").and_then(|sessions| sessions.get("sessions_max"));
    let sessions_max = sessions_max.cloned();
    venue.retain(|section, _| SECTIONS.contains(&section));
    if let Some(sessions_max) = sessions_max {
        config::section(&mut venue, "sessions")?.insert("sessions_max".to_owned(), sessions_max);
    }
    if let Some(topology) = topology {
        config::section(&mut venue, "node")?.insert("topology".to_owned(), topology.into());
    }
    Ok(venue)
}

/// True if the symbol's book shows no orders.
///
/// # Errors
/// If the node does not answer.
pub(super) fn has_no_orders(
    client: &mut Client,
    symbol: SymbolId,
    within: Duration,
) -> Result<bool> {
    client.submit(&gavel_lab::requests::query(1, symbol, 1))?;
    let mut is_empty = true;
    let mut hear = |event: Event<'_>| {
        if let Event::Report(report) = event
            && let SequencedBody::MarketData(book) = &report.body
        {
            is_empty = book.asks.iter().chain(book.bids.iter()).next().is_none();
        }
    };
    let answered = client.poll_until(within, &mut hear, |client| client.in_flight() == 0);
    ensure!(answered.map_err(outcome::judge)?, "the node does not show its book");
    Ok(is_empty)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replay_keeps_the_matching_rules_and_drops_keys_and_throttles() {
        let text = "[sessions]\nsessions_max = 9\nkeys = 'k'\nthrottle_per_s = 1\n\
            [orders]\nconnections_max = 1\n[conventions]\nrequeue_on_decrease = true\n\
            [book]\norders_max = 77\n[[symbol]]\nid = 5\nname = 'A'\ntick = '0.5'\nlot = 2\n\
            price_min = '1'\nprice_max = '9'\nqty_max = 8\nstp = 'cancel-both'\n";
        let venue = Settings::parse("venue.toml", text).unwrap();
        let replay =
            Settings::parse("replay.toml", &for_a_replay(text, None).unwrap().to_string()).unwrap();
        assert_eq!(replay.plan.book, venue.plan.book);
        assert_eq!((replay.keys, replay.plan.session.throttle_per_s), (None, 0));
        assert_eq!(replay.plan.session.sessions_max, 9);
        assert!(!replay.plan.session.needs_credentials);
    }
}
