//! A node's own counters, from `/metrics` of its admin API.

use crate::results::Stage;
use anyhow::{Result, anyhow, ensure};
use gavel_api::client::Client;
use std::collections::HashMap;

/// The hops of an order, as the node's metrics name them.
const STAGES: [&str; 8] =
    ["gateway", "sequencer", "match", "submit", "journal", "commit", "release", "egress"];

/// A reading of a node's metrics, by series.
pub(crate) struct Counters(HashMap<String, f64>);

impl Counters {
    pub(crate) fn scrape(client: &Client) -> Result<Self> {
        let response = client.send("GET /metrics", &[], "").map_err(|error| anyhow!(error))?;
        ensure!(response.status == 200, "/metrics answers with status {}", response.status);
        let series = response.body.lines().filter_map(|line| {
            let (name, value) = line.rsplit_once(' ')?;
            Some((name.to_owned(), value.parse().ok()?))
        });
        Ok(Self(series.collect()))
    }

    /// CPU time of the node's process.
    pub(crate) fn cpu_us(&self) -> Option<f64> {
        self.0.get("process_cpu_seconds_total").map(|seconds| seconds * 1e6)
    }

    /// How much each counter has grown.
    pub(crate) fn since(mut self, before: &Self) -> Self {
        self.0.iter_mut().for_each(|(name, value)| *value -= before.0.get(name).unwrap_or(&0.0));
        self
    }

    pub(crate) fn value(&self, series: &str) -> Option<f64> {
        self.0.get(&format!("gavel_{series}")).copied()
    }

    pub(crate) fn stages(&self) -> Vec<Stage> {
        let stage = |name: &str| {
            let part =
                |part| self.value(&format!("order_latency_seconds_{part}{{stage=\"{name}\"}}"));
            let count = part("count").filter(|count| *count > 0.0)?;
            Some(Stage { name: name.into(), mean_us: part("sum")? / count * 1e6 })
        };
        STAGES.into_iter().filter_map(stage).collect()
    }
}
