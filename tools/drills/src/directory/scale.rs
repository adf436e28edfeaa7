//! `gavel lab directory-scale`: many watchers, leases or keys, while a bystander writes and reads.
//! Its keys are under /scale/.

use super::bench::pipeline;
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_directory_client::etcd::{
    DeleteRequest, GrantRequest, PutRequest, RangeRequest, WatchCreate,
};
use gavel_directory_client::{Api, Call, Config, Directory};
use hdrhistogram::Histogram;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Writes that every watcher must see.
const EVENTS: u32 = 100;
/// Longest wait for the next event.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Subject {
    /// Watchers of one prefix, each of which must get 100 events in order.
    Watchers,
    /// Leases with a key each, which all end at one moment.
    Leases,
    /// Keys with values of 64 bytes.
    Keys,
}

#[derive(Debug, clap::Args)]
pub struct ScaleArgs {
    subject: Subject,
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    count: u32,
}

/// Returns the figures, and whether every event, lease or key was as expected.
pub fn run(args: &ScaleArgs, config: &Config) -> Result<(Value, Outcome)> {
    ensure!(config.api != Api::Etcd, "this check needs the binary protocol: leave out --etcd");
    let mut directory = Directory::new(config.clone());
    let mut bystander = Directory::new(config.clone());
    directory.delete(DeleteRequest::prefix("/scale/"))?;
    let subject = args.subject;
    let count = args.count;
    let check = std::thread::spawn(move || match subject {
        Subject::Watchers => watchers(&mut directory, count),
        Subject::Leases => leases(&mut directory, count),
        Subject::Keys => keys(&mut directory, count),
    });
    let mut latency_us = Histogram::<u64>::new(3)?;
    while !check.is_finished() {
        let began = Instant::now();
        bystander.put("/scale/bystander", "")?;
        bystander.get("/scale/bystander")?;
        latency_us.record(began.elapsed().as_micros() as u64)?;
        pause(Duration::from_millis(1));
    }
    let mut found = check.join().map_err(|_| anyhow!("the check panicked"))??;
    found["bystander_us"] =
        json!({"p99": latency_us.value_at_quantile(0.99), "max": latency_us.max()});
    let outcome = Outcome::success_if(found["wrong"] == 0);
    Ok((found, outcome))
}

fn put(number: u32, lease: i64) -> Call {
    Call::Put(PutRequest { lease, ..PutRequest::new(format!("/scale/k/{number:08}"), [b'v'; 64]) })
}

fn watchers(directory: &mut Directory, count: u32) -> Result<Value> {
    let mut seen = BTreeMap::new();
    for _ in 0..count {
        seen.insert(directory.watch(WatchCreate::prefix("/scale/k/"))?, 0);
    }
    let began = Instant::now();
    let mut events = 0;
    let mut wrong = 0;
    pipeline(directory, (0..EVENTS).map(|_| put(0, 0)))?;
    while events < u64::from(count) * u64::from(EVENTS) {
        let response = directory.next_events(TIMEOUT).context("events are missing")?;
        let version = seen.get_mut(&response.watch_id).context("an unknown watcher")?;
        for event in response.events {
            *version += 1;
            events += 1;
            wrong += u64::from(event.kv.version != *version);
        }
    }
    Ok(json!({
        "events": events, "wrong": wrong, "delivered_ms": began.elapsed().as_millis() as u64,
    }))
}

fn leases(directory: &mut Directory, count: u32) -> Result<Value> {
    let base = directory.grant(Duration::ZERO)? << 32 & i64::MAX;
    let lead = Duration::from_secs(3) + Duration::from_micros(200) * count;
    let moment = Instant::now() + lead;
    let calls = (0..count).flat_map(|number| {
        let ttl_ms = moment.saturating_duration_since(Instant::now()).as_millis() as u64 + 1;
        let id = base + i64::from(number);
        [Call::Grant(GrantRequest { id, ttl: 0, ttl_ms }), put(number, id)]
    });
    let filters = vec![gavel_directory::etcd::Filter::NOPUT];
    directory.watch(WatchCreate { filters, ..WatchCreate::prefix("/scale/k/") })?;
    pipeline(directory, calls).with_context(|| format!("granting all leases within {lead:?}"))?;
    let mut ended = 0;
    let mut early = 0;
    while ended < count as usize {
        let events = directory.next_events(lead + TIMEOUT).context("leases do not end")?.events;
        ended += events.len();
        early += if Instant::now() < moment { events.len() } else { 0 };
    }
    Ok(json!({"ended": ended, "wrong": early, "last_late_ms": moment.elapsed().as_millis() as u64}))
}

fn keys(directory: &mut Directory, count: u32) -> Result<Value> {
    let began = Instant::now();
    pipeline(directory, (0..count).map(|number| put(number, 0)))?;
    let written_ms = began.elapsed().as_millis() as u64;
    let began = Instant::now();
    let found =
        directory.range(RangeRequest { count_only: true, ..RangeRequest::prefix("/scale/k/") })?;
    let wrong = found.count.abs_diff(count.into());
    let counted_ms = began.elapsed().as_millis() as u64;
    Ok(json!({
        "keys": found.count, "wrong": wrong, "written_ms": written_ms, "counted_ms": counted_ms,
    }))
}
