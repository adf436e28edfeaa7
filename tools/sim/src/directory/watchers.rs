//! Watchers that stall, ask for progress, and resume at other nodes. Every response is checked as
//! it is read: it must hold exactly the next whole revisions of the watched range.

use super::MS;
use super::check::History;
use super::host::Link;
use super::world::Turn;
use crate::shared::check::{Verdict, Violation};
use gavel_directory::etcd::{
    Empty, Event, EventType, Filter, WatchCreate, WatchRequest, WatchResponse,
};
use gavel_directory::protocol::{Call, Reply};
use gavel_directory::random_calls::RandomCalls;

#[derive(Default)]
pub(super) struct Watcher {
    /// The watch request. Its start revision is the next one that the watcher must receive.
    request: Option<WatchCreate>,
    link: Option<Link>,
    stalled_until: u64,
}

/// The events that a watch must deliver up to revision `last`.
fn owed(request: &WatchCreate, history: &History, last: i64) -> Vec<Event> {
    let all = (request.start_revision..=last).flat_map(|revision| history.events(revision));
    all.filter(|event| request.span().contains(&event.kv.key))
        .filter(|event| request.filters.is_empty() || event.kind == EventType::PUT)
        .map(|it| Event { prev_kv: it.prev_kv.clone().filter(|_| request.prev_kv), ..it.clone() })
        .collect()
}

fn draw(turn: &mut Turn<'_>) -> WatchCreate {
    let random = &mut *turn.random;
    let revision = turn.history.revision();
    let mut calls = RandomCalls { seed: random.word(), revision, leases: 0 };
    let (key, range_end) = calls.span();
    let start_revision = [calls.near(2), revision + 10, turn.history.compacted][random.index(3)];
    let filters = Vec::from_iter(random.one_in(5).then_some(Filter::NODELETE));
    let prev_kv = random.one_in(2);
    WatchCreate { key, range_end, start_revision, filters, prev_kv, ..WatchCreate::default() }
}

impl Watcher {
    pub(super) fn is_current(&self, history: &History) -> bool {
        self.request.iter().all(|request| owed(request, history, history.revision()).is_empty())
    }

    pub(super) fn turn(&mut self, turn: &mut Turn<'_>) -> Verdict {
        let Some((link, process)) = self.link.and_then(|it| Some((it, it.process(turn.hosts)?)))
        else {
            let request = self.request.get_or_insert_with(|| draw(turn)).clone();
            let link = *self.link.insert(Link::open(turn.hosts, turn.random));
            if let Some(process) = link.process(turn.hosts) {
                process.submit(link.channel, Call::Watch(WatchRequest::Create(request)));
            }
            return Ok(());
        };
        match if turn.is_storm { turn.random.below(1_000) } else { u64::MAX } {
            0 | 1 => self.request = None,
            2 => self.stalled_until = turn.time + turn.random.below(3_000 * MS),
            3..10 => process.submit(link.channel, Call::Watch(WatchRequest::Progress(Empty {}))),
            _ => {}
        }
        if self.stalled_until <= turn.time
            && let Some(response) = process.receive(link.channel)
        {
            match response.reply {
                Reply::Watch(response) => self.check(&response, turn.history)?,
                // A watch from the current revision timed out at a node that has not caught up.
                _ => self.request = None,
            }
        }
        if self.request.is_none() {
            process.service.close(link.channel);
            self.link = None;
        }
        Ok(())
    }

    fn check(&mut self, response: &WatchResponse, history: &mut History) -> Verdict {
        let Some(request) = &mut self.request else { return Ok(()) };
        let last = response.events.last().map_or(response.header.revision, |it| it.kv.mod_revision);
        let is_right = match (response.created, response.canceled) {
            (true, is_refused) => is_refused != request.span().contains(&request.key),
            (false, true) => {
                history.sights.see("a watch is compacted");
                (request.start_revision + 1..=history.compacted)
                    .contains(&response.compact_revision)
            }
            (false, false) => response.events == owed(request, history, last),
        };
        if !is_right {
            return Err(Violation::new("watch", format!("{request:?} got {response:?}")));
        }
        if !response.created || request.start_revision == 0 {
            request.start_revision = last + 1;
        }
        self.request.take_if(|_| response.canceled);
        Ok(())
    }
}
