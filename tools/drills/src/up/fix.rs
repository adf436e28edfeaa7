//! The FIX gateways of `gavel cluster up`.

use super::UpArgs;
use anyhow::Result;
use gavel_lab::cluster::PrivateCluster;
use gavel_lab::config;
use gavel_lab::gateways::PrivateGateways;
use std::net::SocketAddr;
use std::path::Path;
use tempfile::NamedTempFile;

/// The nodes' `sessions_max` unless their configuration names one. A FIX session takes one slot.
const SESSIONS_MAX: i64 = 1_280;
/// The sessions for which one MiB of `retransmit.pool_mib` is enough.
const SESSIONS_PER_MIB: i64 = 8;

fn is_wanted(args: &UpArgs) -> bool {
    args.fix || args.fix_config.is_some()
}

/// A copy of the nodes' configuration with room for a thousand FIX sessions; `None` if no change is
/// needed. A cluster that has had gateways before gets the copy too, since `sessions_max` cannot be
/// lowered.
pub(super) fn with_room(args: &UpArgs, base: Option<&Path>) -> Result<Option<NamedTempFile>> {
    let has_had = args.dir.as_ref().is_some_and(|dir| dir.join("gateway-1.log").exists());
    if !is_wanted(args) && !has_had {
        return Ok(None);
    }
    widened(&config::read(base)?).as_deref().map(config::temporary).transpose()
}

/// The configuration with `sessions_max` raised as far as `retransmit.pool_mib` allows. `None` if
/// the user has set `sessions_max`.
fn widened(text: &str) -> Option<String> {
    let mut all = text.parse::<toml::Table>().ok()?;
    let retransmit = config::section(&mut all, "retransmit").ok()?;
    let pool_mib = retransmit.entry("pool_mib").or_insert((SESSIONS_MAX / SESSIONS_PER_MIB).into());
    let most = pool_mib.as_integer()?.saturating_mul(SESSIONS_PER_MIB).min(SESSIONS_MAX);
    let sessions = config::section(&mut all, "sessions").ok()?;
    let named = sessions.insert("sessions_max".into(), most.into());
    named.is_none().then(|| all.to_string())
}

/// Starts the gateways if they are asked for, and prints their addresses.
pub(super) fn start(args: &UpArgs, cluster: &PrivateCluster) -> Result<PrivateGateways> {
    if !is_wanted(args) {
        return Ok(PrivateGateways::default());
    }
    let binary = std::env::current_exe()?;
    let config = args.fix_config.as_deref();
    let gateways = PrivateGateways::start(&binary, cluster, config)?;
    for (gateway, id) in gateways.0.iter().zip(1..) {
        let fix = gateway.fix;
        let process = gateway.process();
        let events = gateway.events();
        let metrics = gateway.metrics;
        let events = events.display();
        println!("gateway {id}  FIX on {fix}  process {process}  events in {events}");
        println!("  its sessions: gavel fix sessions --gateway {metrics}");
    }
    if config.is_none() {
        println!(
            "The gateways take any SenderCompID to the TargetCompID GAVEL, without a password."
        );
    }
    Ok(gateways)
}

/// The ` key=value` pairs that describe `node`'s gateway, for the node's line in `--ready-file`.
pub(super) fn ready_words(gateways: &PrivateGateways, node: SocketAddr) -> String {
    let Some(it) = gateways.0.iter().find(|it| it.node == node) else { return String::new() };
    format!(" fix={} fix_metrics={} fix_process={}", it.fix, it.metrics, it.process())
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_config::Settings;

    #[test]
    fn the_nodes_accept_the_room_that_is_made_for_sessions() {
        for (text, most) in [("", 1_280), ("[retransmit]\npool_mib = 32", 256)] {
            let text = widened(text).unwrap();
            Settings::parse("nodes.toml", &text).unwrap();
            assert!(text.contains(&format!("sessions_max = {most}")), "{text}");
        }
        assert_eq!(widened("[sessions]\nsessions_max = 32"), None);
    }
}
