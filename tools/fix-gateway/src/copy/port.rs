//! The two ends of a drop copy's reader: the nodes that it asks, and the connection that it feeds.
//!
//! Invariants: a request is repeated until a node answers it or the connection ends.
//! Limits: [`BATCH_ITEMS`], [`PATIENCE`].

use super::Item;
use crate::gateway::{Gateway, Trouble};
use crate::register::Entry;
use crate::reports::{Stored, decode};
use gavel_api::Problem;
use gavel_api::client::encode;
use gavel_api::model::{FixFills, ReportsFrom};
use gavel_types::SessionUuid;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::mpsc::SyncSender;
use std::time::{Duration, Instant};

const BATCH_ITEMS: usize = 1_024;
const RETRY: Duration = Duration::from_millis(100);
/// After this time without an answer the drop copy counts as stalled.
const STALL: Duration = Duration::from_secs(2);
/// The time for which the nodes are asked for trades that some lack, before those count as lost.
const PATIENCE: Duration = Duration::from_secs(10);

/// The drop copy's connection has ended.
pub(super) struct Over;

pub(super) struct Port<'a> {
    gateway: &'a Gateway,
    name: &'a str,
    batch: Vec<Item>,
    batches: SyncSender<Vec<Item>>,
    is_over: Arc<AtomicBool>,
}

impl<'a> Port<'a> {
    pub(super) fn new(
        gateway: &'a Gateway,
        entry: &'a Entry,
        batches: SyncSender<Vec<Item>>,
        is_over: Arc<AtomicBool>,
    ) -> Self {
        Self { gateway, name: entry.name(), batch: Vec::new(), batches, is_over }
    }

    /// Queues an item. It waits while the connection is behind.
    pub(super) fn push(&mut self, item: Item) -> Result<(), Over> {
        self.batch.push(item);
        if self.batch.len() < BATCH_ITEMS { Ok(()) } else { self.flush() }
    }

    pub(super) fn flush(&mut self) -> Result<(), Over> {
        self.batches.send(std::mem::take(&mut self.batch)).map_err(|_| Over)
    }

    /// The cursor at the start of the current day. In a venue without a calendar, `wants_kept`
    /// gives the start of all stored trades.
    pub(super) fn day(&self, wants_kept: bool) -> Result<FixFills, Over> {
        let (name, day) = (encode(self.name), if wants_kept { "kept" } else { "current" });
        self.insist(|_| self.gateway.nodes.read(&format!("fix/sessions/{name}/fills?day={day}")))
    }

    pub(super) fn fills(&self, after: &str) -> Result<FixFills, Over> {
        let path = format!("fix/sessions/{}/fills?after={after}", encode(self.name));
        let read = |more: &str| self.gateway.nodes.read(&format!("{path}{more}"));
        self.insist(|waited| match read("") {
            Err(why) if why.code == "trades_missing" && waited > PATIENCE => read("&partial=true"),
            other => other,
        })
    }

    /// Reads a page of a session's reports. A page that is asked for by log index may begin before
    /// that index.
    pub(super) fn reports(&self, of: SessionUuid, from: ReportsFrom) -> Result<Vec<Stored>, Over> {
        let (query, first) = match from {
            ReportsFrom::Number(number) => (format!("from={number}"), number),
            ReportsFrom::After(index) => (format!("after={index}"), 0),
        };
        self.insist(|_| {
            let page = self.gateway.nodes.read(&format!("session/{of}/reports?{query}"))?;
            decode(&page, first)
                .ok_or_else(|| Problem::malformed("A page of reports is malformed."))
        })
    }

    /// Repeats a request until it succeeds. The closure gets the time since the first try.
    fn insist<T>(&self, ask: impl Fn(Duration) -> Result<T, Problem>) -> Result<T, Over> {
        let (began, stalled) = (Instant::now(), &self.gateway.counts.stalled_copies);
        let mut trouble = None;
        let outcome = loop {
            if self.is_over.load(SeqCst) {
                break Err(Over);
            }
            match ask(began.elapsed()) {
                Ok(answer) => break Ok(answer),
                Err(why) if began.elapsed() > STALL => {
                    stalled.fetch_add(trouble.is_none().into(), SeqCst);
                    let what = format!("The drop copy {} is stalled. {why}", self.name);
                    trouble.get_or_insert_with(Trouble::default).begin(what);
                }
                Err(_) => {}
            }
            std::thread::sleep(RETRY);
        };
        if let Some(mut trouble) = trouble {
            stalled.fetch_sub(1, SeqCst);
            trouble.end(&format!("The drop copy {} waits no more.", self.name));
        }
        outcome
    }
}
