//! Request latency by stage: timestamps are sampled at each hop and joined off the hot path.
//!
//! Every record whose index is a multiple of the stride is sampled. An agent reads the clock once,
//! at the end of a duty cycle that handled such a record, so orders carry no stamps. Sampling by
//! index, not by time, weighs a burst by its orders. The stride is a power of three, to stay out of
//! step with batches and with alternating orders and cancels.
//!
//! The gateway knows no indexes. It counts commands, and the sequencer publishes the offset between
//! the two numberings. The few requests in flight while that offset changes are not sampled.
//!
//! Invariants: the stages of a sample add up to its total, which begins at the receive timestamp.
//! Limits: [`SAMPLES_PER_TICK_MAX`].

use gavel_api::histogram::Histogram;
use gavel_api::model::StageLatency;
use gavel_io::clock::SystemClock;
use gavel_link::{Recent, RecentWriter, recent};
use gavel_types::{Index, Nanos};
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

const STAGES: [&str; 9] =
    ["total", "gateway", "sequencer", "match", "submit", "journal", "commit", "release", "egress"];
/// The points at which a request is timestamped: gateway, sequencer, executor, journal (submitted,
/// durable), replicator, egress.
const HOPS: usize = 7;
/// Most samples per tick of the monitor: about 2,000 a second.
const SAMPLES_PER_TICK_MAX: u64 = 200;
/// Capacity of each hop's table of spans, and of its queue of spans that wait to be joined.
const SPANS_MAX: usize = 2_048;
/// Percentiles cover the last one to two windows of this length.
const WINDOW_NS: u64 = 10_000_000_000;
/// Longer latencies are clamped to this value in percentiles.
const LATENCY_NS_MAX: u64 = 600_000_000_000;

/// The records, or commands, that one duty cycle handled.
#[derive(Clone, Copy, Debug, Default)]
struct Span {
    first: u64,
    last: u64,
    /// Index minus the gateway's count, modulo 2^64.
    offset: u64,
    stride: u64,
    began: Nanos,
    ended: Nanos,
}

const SPAN_WORDS: usize = 6;

impl Span {
    fn from_words([first, last, offset, stride, began, ended]: [u64; SPAN_WORDS]) -> Self {
        Self { first, last, offset, stride, began: Nanos(began), ended: Nanos(ended) }
    }
}

struct Sampling {
    /// Written by the monitor.
    stride: AtomicU64,
    /// Written by the sequencer.
    offset: AtomicU64,
    /// Written by the replicator. A standby answers no request, so it samples none.
    is_standby: AtomicBool,
}

/// Records the timestamps of one hop, on the hot thread.
pub(super) struct Stamper {
    spans: RecentWriter,
    /// The number of spans so far, which is also the tag of the last.
    pushed: u64,
    sampling: Arc<Sampling>,
    clock: SystemClock,
    position: u64,
    offset: u64,
    stride: u64,
    /// The next index to be sampled.
    next: u64,
}

pub(crate) fn links(clock: &SystemClock) -> ([Stamper; HOPS], Latency) {
    let sampling =
        Arc::new(Sampling { stride: 1.into(), offset: 0.into(), is_standby: false.into() });
    let mut hops = Vec::new();
    let stampers = std::array::from_fn(|_| {
        let spans = recent(SPANS_MAX, SPAN_WORDS);
        hops.push(Hop { table: spans.reader().clone(), taken: 0, spans: VecDeque::new() });
        let sampling = Arc::clone(&sampling);
        let clock = clock.clone();
        Stamper { spans, pushed: 0, sampling, clock, position: 0, offset: 0, stride: 1, next: 0 }
    });
    let stages = std::array::from_fn(|_| Stage::new());
    (stampers, Latency { hops, sampling, stages, applied: None, window_began: Nanos(0) })
}

impl Stamper {
    /// Records that the gateway has forwarded `commands` commands in total, of which the new ones
    /// arrived at `received`.
    #[inline]
    pub(crate) fn read(&mut self, commands: u64, received: Nanos) {
        if commands != self.position {
            self.stamp(
                commands,
                commands.wrapping_add(self.sampling.offset.load(Relaxed)),
                received,
            );
        }
    }

    /// Records that the sequencer is at index `last` and has taken `taken` commands from the
    /// gateway.
    #[inline]
    pub(super) fn sequenced(&mut self, last: Index, taken: u64, now: Nanos) {
        let offset = last.0.wrapping_sub(taken);
        if offset != self.offset {
            self.offset = offset;
            self.position = last.0;
            self.sampling.offset.store(offset, Relaxed);
        }
        self.reached(last, now);
    }

    #[inline]
    pub(crate) fn reached(&mut self, index: Index, now: Nanos) {
        if index.0 != self.position {
            self.stamp(index.0, index.0, now);
        }
    }

    /// Records that egress has sent the reports of this range of records. Records without a report
    /// are skipped.
    #[inline]
    pub(crate) fn sent(&mut self, (first, last): (Index, Index), now: Nanos) {
        self.position = self.position.max(first.0 - 1);
        self.reached(last, now);
    }

    /// Loads the stride that the monitor has last set.
    pub(crate) fn refresh(&mut self) {
        self.stride = self.sampling.stride.load(Relaxed);
        self.next = 0;
    }

    /// Tells all hops whether this node is a standby.
    pub(super) fn set_standby(&self, is_standby: bool) {
        if self.sampling.is_standby.load(Relaxed) != is_standby {
            self.sampling.is_standby.store(is_standby, Relaxed);
        }
    }

    /// As [`Stamper::reached`], for a caller that has read the clock at the end of the duty cycle.
    #[inline]
    pub(super) fn reached_at(&mut self, index: Index, began: Nanos, ended: Nanos) {
        let first = std::mem::replace(&mut self.position, index.0) + 1;
        if first != index.0 + 1 && self.is_sampled(index.0) {
            self.push(first, index.0, began, ended);
        }
    }

    #[inline(always)]
    fn stamp(&mut self, last: u64, index: u64, began: Nanos) {
        let first = std::mem::replace(&mut self.position, last) + 1;
        if self.is_sampled(index) {
            self.push_until_now(first, index, began);
        }
    }

    #[inline(never)]
    fn push_until_now(&mut self, first: u64, index: u64, began: Nanos) {
        self.push(first, index, began, self.clock.mono());
    }

    #[inline]
    fn is_sampled(&self, index: u64) -> bool {
        index >= self.next && !self.sampling.is_standby.load(Relaxed)
    }

    /// Pushes the span from `first` to the present position, which is the record at `index`.
    #[inline(always)]
    fn push(&mut self, first: u64, index: u64, began: Nanos, ended: Nanos) {
        let Self { offset, stride, position: last, .. } = *self;
        if stride > 1 {
            self.next = (index - index % stride).saturating_add(stride);
        }
        self.put([first, last, offset, stride, began.0, ended.0]);
    }

    #[inline(always)]
    fn put(&mut self, words: [u64; SPAN_WORDS]) {
        self.pushed += 1;
        self.spans.put_array(self.pushed, self.pushed, words);
    }
}

struct Hop {
    table: Recent,
    /// The tag of the last span that was taken from the table.
    taken: u64,
    spans: VecDeque<Span>,
}

impl Hop {
    fn drain(&mut self) {
        let mut words = [[0; 8]; SPAN_WORDS];
        // A higher tag means that the hop has overwritten spans.
        while let Some(tag) =
            self.table.read(self.taken + 1, &mut words).filter(|it| *it > self.taken)
        {
            self.taken = tag;
            let span = Span::from_words(words.map(u64::from_le_bytes));
            // The log may have been truncated.
            while self.spans.pop_back_if(|older| older.last >= span.first).is_some() {}
            if self.spans.len() == SPANS_MAX {
                self.spans.pop_front();
            }
            self.spans.push_back(span);
        }
    }

    /// Finds the span that contains `position` and drops earlier spans, so calls must be in
    /// ascending order.
    fn find(&mut self, position: u64) -> Option<Span> {
        while self.spans.pop_front_if(|span| span.last < position).is_some() {}
        self.spans.front().copied().filter(|span| span.first <= position)
    }
}

/// Joins the hops' timestamps into latency histograms, on the monitor's side.
pub(super) struct Latency {
    hops: Vec<Hop>,
    sampling: Arc<Sampling>,
    stages: [Stage; STAGES.len()],
    /// The applied index at the last tick.
    applied: Option<Index>,
    window_began: Nanos,
}

impl Latency {
    /// Joins the stamps that have come in, and fits the stride to the load.
    pub(crate) fn tick(&mut self, applied: Index, now: Nanos) {
        let records = applied.0 - self.applied.replace(applied).unwrap_or(applied).0;
        let mut stride = 1;
        while records / stride > SAMPLES_PER_TICK_MAX {
            stride *= 3;
        }
        self.sampling.stride.store(stride, Relaxed);
        if now.since(self.window_began) >= WINDOW_NS {
            self.window_began = now;
            self.stages.iter_mut().for_each(Stage::rotate);
        }
        // Drain egress, the last hop, first: the other hops' timestamps for its records are then
        // already in their tables.
        self.hops.iter_mut().rev().for_each(Hop::drain);
        while let Some(sent) = self.hops[HOPS - 1].spans.pop_front() {
            let stride = stride.max(sent.stride);
            for index in (sent.first.next_multiple_of(stride)..=sent.last).step_by(stride as usize)
            {
                let durations = self.join(index, &sent).into_iter().flatten();
                self.stages
                    .iter_mut()
                    .zip(durations)
                    .for_each(|(stage, ns)| stage.record(ns, stride));
            }
        }
    }

    /// Returns the stage durations of one record. Matching, writing and replicating overlap, so
    /// each stage is charged only the time that it adds.
    fn join(&mut self, index: u64, sent: &Span) -> Option<[u64; STAGES.len()]> {
        let sequenced = self.hops[1].find(index)?;
        let read = self.hops[0].find(index.wrapping_sub(sequenced.offset))?;
        let matched = self.hops[2].find(index)?;
        // Some acknowledgement rules do not wait for this node's disk, and a single node has no
        // replicator.
        let [submitted, durable, replicated] = [3, 4, 5].map(|hop| {
            let span = self.hops[hop].find(index).filter(|span| span.began <= sent.ended);
            span.unwrap_or(matched).ended
        });
        let decoded = read.ended;
        let sequenced = sequenced.ended;
        let matched = matched.ended;
        let ends =
            [decoded, sequenced, matched, submitted, durable, replicated, sent.began, sent.ended];
        let mut durations = [sent.ended.since(read.began); STAGES.len()];
        let mut time = read.began;
        for (duration, end) in durations[1..].iter_mut().zip(ends) {
            let end = end.min(sent.ended).max(time);
            *duration = end.since(time);
            time = end;
        }
        Some(durations)
    }

    pub(crate) fn report(&self) -> Vec<StageLatency> {
        self.stages.iter().zip(STAGES).map(|(stage, name)| stage.report(name)).collect()
    }
}

struct Stage {
    all: Histogram,
    /// Two overlapping windows, the older first, each with the sum of its values.
    windows: [(hdrhistogram::Histogram<u64>, f64); 2],
}

impl Stage {
    fn new() -> Self {
        let window = hdrhistogram::Histogram::new_with_max(LATENCY_NS_MAX, 2);
        let window = (window.expect("the bounds are valid"), 0.0);
        Self { all: Histogram::default(), windows: [window.clone(), window] }
    }

    fn record(&mut self, ns: u64, weight: u64) {
        self.all.record(ns, weight);
        for (window, sum_ns) in &mut self.windows {
            window.saturating_record_n(ns, weight);
            *sum_ns += ns as f64 * weight as f64;
        }
    }

    fn rotate(&mut self) {
        self.windows.swap(0, 1);
        self.windows[1].0.reset();
        self.windows[1].1 = 0.0;
    }

    fn report(&self, name: &str) -> StageLatency {
        let (window, sum_ns) = &self.windows[0];
        let us = |quantile| match window.len() {
            0 => 0.0,
            _ => window.value_at_quantile(quantile) as f64 / 1e3,
        };
        StageLatency {
            stage: name.into(),
            requests: window.len(),
            mean_us: sum_ns / window.len().max(1) as f64 / 1e3,
            p50_us: us(0.5),
            p99_us: us(0.99),
            p999_us: us(0.999),
            max_us: window.max() as f64 / 1e3,
            histogram_ns: self.all,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_hops_get_the_time_that_they_add() {
        let (mut stampers, mut latency) = links(&SystemClock::new());
        let hops = [
            (2, 100, 110),
            (9, 110, 130),
            (9, 130, 200),
            (9, 130, 140),
            (9, 280, 290),
            (9, 440, 450),
            (9, 500, 540),
        ];
        for (stamper, (at, began, ended)) in stampers.iter_mut().zip(hops) {
            stamper.put([at, at, 7, 1, began, ended]);
        }
        latency.tick(Index(9), Nanos(0));
        let sums: Vec<_> = latency.report().iter().map(|stage| stage.histogram_ns.sum).collect();
        assert_eq!(sums, [440, 10, 20, 70, 0, 90, 160, 50, 40]);
    }

    #[test]
    fn under_load_few_requests_are_sampled_and_weighted_to_the_full_count() {
        let clock = SystemClock::new();
        let (mut stampers, mut latency) = links(&clock);
        latency.tick(Index(0), Nanos(0));
        latency.tick(Index(8_101), Nanos(0));
        stampers.iter_mut().for_each(Stamper::refresh);
        let [gateway, sequencer, executor, _, journal, _, egress] = &mut stampers;
        sequencer.sequenced(Index(8_101), 0, clock.mono());
        for count in 1..=8_100 {
            let index = Index(8_101 + count);
            let now = clock.mono();
            gateway.read(count, now);
            sequencer.sequenced(index, count, now);
            executor.reached(index, now);
            journal.reached(index, now);
            egress.sent((index, index), now);
        }
        assert!(stampers.iter().all(|stamper| stamper.pushed <= SAMPLES_PER_TICK_MAX));
        latency.tick(Index(16_201), Nanos(0));
        assert_eq!(latency.report()[0].requests, 8_100);
    }
}
