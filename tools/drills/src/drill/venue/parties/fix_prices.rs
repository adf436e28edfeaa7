//! A FIX session's subscriptions to market data, and the levels and trades that they bring.

use crate::drill::fix_engine::Engine;
use crate::drill::fix_message::Message;
use crate::drill::venue::site::INSTRUMENTS;
use crate::drill::venue::truth::{Levels, Truth};
use gavel_client::feed::CROSS_NUMBERS;
use gavel_types::SymbolId;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The wait before a rejected subscription is tried again.
const RETRY: Duration = Duration::from_millis(500);

#[derive(Default)]
struct Subscription {
    /// The MDReqID; `None` while there is no request.
    id: Option<String>,
    /// `None` before the first snapshot.
    levels: Option<Levels>,
    /// When and why the last request was rejected.
    rejected: Option<(Instant, String)>,
    /// How often the gateway has said that trades may be missing.
    gaps: usize,
}

pub(in crate::drill::venue) struct Prices {
    /// MarketDepth; 0 for the full book.
    depth: usize,
    wants_increments: bool,
    subscriptions: [Subscription; INSTRUMENTS.len()],
    /// The number of requests so far.
    asked: u64,
    /// The trades that came as consecutive ones, by MDReqID and the number of gaps before them.
    pub(super) runs: BTreeMap<(String, usize), Vec<String>>,
}

impl Prices {
    pub(super) fn new(depth: usize, wants_increments: bool) -> Self {
        let (subscriptions, asked, runs) = Default::default();
        Self { depth, wants_increments, subscriptions, asked, runs }
    }

    /// Asks for each instrument that the engine's connection has no subscription to.
    pub(super) fn subscribe(&mut self, engine: &mut Engine) {
        if !engine.is_logged_on() {
            self.subscriptions = Default::default();
            return;
        }
        let depth = self.depth;
        let update = u8::from(self.wants_increments);
        for (it, (name, _)) in self.subscriptions.iter_mut().zip(INSTRUMENTS) {
            if it.id.is_none() && it.rejected.as_ref().is_none_or(|it| it.0.elapsed() > RETRY) {
                self.asked += 1;
                let id = it.id.insert(format!("m{}", self.asked));
                let what = format!("267=3|269=0|269=1|269=2|146=1|55={name}|");
                engine.send("V", format!("262={id}|263=1|264={depth}|265={update}|{what}"));
            }
        }
    }

    /// Applies a snapshot, an increment or a reject.
    pub(super) fn take(&mut self, message: &Message) {
        let id = Some(message.get(262));
        let Some(it) = self.subscriptions.iter_mut().find(|it| it.id.as_deref() == id) else {
            return;
        };
        let (levels, first_tag) = match (message.get(35), &mut it.levels) {
            ("W", levels) => (levels.insert(Levels::new()), "|269="),
            ("X", Some(levels)) => (levels, "|279="),
            ("X", None) => return,
            _ => {
                let rejected = Some((Instant::now(), message.get(58).into()));
                *it = Subscription { rejected, ..Subscription::default() };
                return;
            }
        };
        for entry in message.to_string().split(first_tag).skip(1) {
            let entry = Message::from(format!("{first_tag}{entry}|").as_str());
            let level = format!("269={}|270={}", entry.get(269), entry.get(270));
            if entry.get(269) == "2" {
                it.gaps += usize::from(entry.get(58) == "Earlier trades may be missing");
                let is_single = entry.get(278).parse().is_ok_and(|id: u64| id < CROSS_NUMBERS);
                if is_single && entry.get(279) == "0" {
                    let print = [278, 270, 271].map(|tag| format!("{tag}={}|", entry.get(tag)));
                    let run = self.runs.entry((message.get(262).into(), it.gaps));
                    run.or_default().push(print.concat());
                }
            } else if entry.get(279) == "2" {
                levels.remove(&level);
            } else {
                levels.insert(level, format!("271={}|346={}", entry.get(271), entry.get(346)));
            }
        }
    }

    /// Describes the first trade or level that is not the reference book's.
    pub(in crate::drill::venue) fn difference(&self, truth: &Truth) -> Option<String> {
        self.wrong_trade(truth).or_else(|| self.wrong_level(truth))
    }

    fn wrong_trade(&self, truth: &Truth) -> Option<String> {
        self.runs.values().find_map(|run| {
            let mut logged = truth.prints.values().flatten().skip_while(|it| **it != run[0]);
            let mut pairs = run.iter().map(|told| (told, logged.next()));
            let (told, right) = pairs.find(|(told, right)| Some(*told) != *right)?;
            Some(format!("has the trade {told} in its market data, and the log {right:?}"))
        })
    }

    fn wrong_level(&self, truth: &Truth) -> Option<String> {
        self.subscriptions.iter().zip(INSTRUMENTS).zip(1..).find_map(|((it, (name, _)), id)| {
            let Some(told) = &it.levels else {
                let why = it.rejected.as_ref().map_or("none comes", |it| &it.1);
                return Some(format!("has no snapshot of {name}: {why}"));
            };
            let right = truth.levels(SymbolId(id), self.depth);
            let level =
                told.keys().chain(right.keys()).find(|it| told.get(*it) != right.get(*it))?;
            let told = told.get(level);
            let right = right.get(level);
            Some(format!("has {level} of {name} as {told:?}, and the book as {right:?}"))
        })
    }
}
