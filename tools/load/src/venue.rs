//! A private node or cluster, which is started for one run.

use crate::args::Scenario;
use crate::funding::{ASSETS, fund};
use crate::interrupt::Cleanup;
use crate::metrics::Counters;
use anyhow::{Context, Result};
use gavel_client::feed::FeedConfig;
use gavel_config::Settings;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::config;
use gavel_lab::node::own_binary;
use gavel_types::FeedChannel;
use rustix::process::Pid;
use std::fs;
use std::net::SocketAddr;
use toml::{Table, Value};

/// Sessions per MiB of retransmission memory. A node refuses to start with less memory than that.
const SESSIONS_PER_POOL_MIB: u64 = 8;

pub(crate) struct Venue {
    cleanup: Cleanup,
    pub(crate) nodes: PrivateCluster,
    /// The settings of the reference book.
    pub(crate) settings: Settings,
    _dir: tempfile::TempDir,
}

impl Venue {
    pub(crate) fn start(scenario: &Scenario, wrong_fills: bool) -> Result<Self> {
        let mut table = configuration(scenario)?;
        let settings = Settings::parse("the configuration with --symbols", &table.to_string())?;
        if wrong_fills {
            let conventions = config::section(&mut table, "conventions")?;
            let key = conventions.entry("requeue_on_decrease").or_insert(false.into());
            *key = (key.as_bool() == Some(false)).into();
        }
        let parent = scenario.logs();
        let dir = tempfile::Builder::new().prefix("nodes-").tempdir_in(parent);
        let dir = dir.with_context(|| format!("making a directory in {}", parent.display()))?;
        let cleanup = Cleanup::of(dir.path());
        let config = dir.path().join("nodes.toml");
        fs::write(&config, table.to_string())?;
        let binary = scenario.binary.clone().map_or_else(own_binary, Ok)?;
        let data = Some(dir.path().join("data"));
        let hosts = scenario.network.hosts(scenario.nodes)?;
        let nodes = scenario.nodes;
        let ack = scenario.ack.clone();
        let setup = ClusterSetup { nodes, ack, dir: data, config: Some(config) };
        let nodes = PrivateCluster::start_venue(&binary, &setup, hosts, "")?;
        let venue = Self { cleanup, nodes, settings, _dir: dir };
        let processes = venue.nodes.addrs().into_iter().filter_map(|addr| venue.process(addr));
        processes.for_each(|process| venue.cleanup.add(process));
        if let Some(accounts) = scenario.funded {
            fund(&venue.nodes, &venue.settings.plan.book.symbols, accounts).context("--funded")?;
        }
        Ok(venue)
    }

    pub(crate) fn process(&self, addr: SocketAddr) -> Option<Pid> {
        Pid::from_raw(self.nodes.process(addr)?.cast_signed())
    }

    /// Fails for a node that was killed, or whose admin API is off or asks for credentials.
    pub(crate) fn counters(&self, addr: SocketAddr) -> Result<Counters> {
        self.nodes.with_admin(addr, Counters::scrape)
    }

    /// Both channels of the feed; none if it is off.
    pub(crate) fn feed(&self) -> Vec<FeedConfig> {
        FeedChannel::BOTH.into_iter().filter_map(|channel| self.nodes.feed(channel)).collect()
    }
}

/// The user's configuration, with generated symbols and room for the sessions that were asked for.
pub(crate) fn configuration(scenario: &Scenario) -> Result<Table> {
    let mut table: Table = config::read(scenario.config.as_deref())?.parse()?;
    // `[xdp]` names the interfaces of a real host; here --network chooses them.
    table.remove("xdp");
    if scenario.feed {
        gavel_lab::feed::enable(&mut table)?;
    }
    let limits = Settings::parse("--config", &table.to_string())?.plan;
    let pool_mib = (limits.retransmit.pool_bytes >> 20) as u32;
    // The fee account has balances too.
    let balances = scenario.funded.map_or(0, |accounts| (accounts + 1) * ASSETS.len() as u64);
    for (section, key, limit, needed) in [
        ("sessions", "sessions_max", limits.session.sessions_max, scenario.sessions),
        ("retransmit", "pool_mib", pool_mib, scenario.sessions.div_ceil(SESSIONS_PER_POOL_MIB)),
        ("book", "symbols_max", limits.book.symbols_max, scenario.symbols.unwrap_or(0)),
        ("book", "balances_max", limits.book.balances_max, balances),
    ] {
        if needed > u64::from(limit) {
            // A limit that the user wrote stays.
            config::section(&mut table, section)?.entry(key).or_insert((needed as i64).into());
        }
    }
    if let Some(symbols) = scenario.symbols {
        let symbol = |id: i64| {
            let name = format!("S{id}");
            Value::Table(toml::toml! {
                id = id
                name = name
                tick = "0.01"
                lot = 1
                price_min = "0.01"
                price_max = "100000"
                qty_max = 1_000_000
            })
        };
        table.insert("symbol".into(), Value::Array((1..=symbols as i64).map(symbol).collect()));
    }
    Ok(table)
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::{Args, FromArgMatches};

    #[test]
    fn default_limits_grow_with_sessions_and_symbols() {
        let line = "run --sessions 1024 --symbols 2000 --out out".split(' ');
        let matches = Scenario::augment_args(clap::Command::new("run")).get_matches_from(line);
        let table = configuration(&Scenario::from_arg_matches(&matches).unwrap()).unwrap();
        let plan = Settings::parse("generated", &table.to_string()).unwrap().plan;
        assert_eq!((plan.session.sessions_max, plan.book.symbols.len()), (1_024, 2_000));
    }
}
