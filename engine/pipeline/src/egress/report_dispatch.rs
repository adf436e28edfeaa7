//! What egress does with each kind of report.

use super::connection::LinkState;
use super::resend_window::Windows;
use super::send_scheduler::PROMPT_REPORTS;
use super::{Egress, REPORTS_PER_CYCLE, SpeakerLinks};
use crate::connection_events::FromEgress;
use crate::counters::ReportCounts;
use gavel_contract::Egress as Port;
use gavel_types::{
    ConnId, EstablishmentAccepted, Index, Nanos, Report, ReportBody, ReportKind, ReportNo,
    SessionSlot, planted,
};
use gavel_wire::server::{self, Stamps};

/// Reports have left the cache while they waited, so they are prefetched this far ahead.
const PREFETCH_REPORTS: usize = 8;

impl<P: Port> Egress<P> {
    /// The counters of reports, and the bytes sent.
    #[must_use]
    pub fn counts(&self) -> (&ReportCounts, u64) {
        (&self.counts, self.port.sent_bytes)
    }

    /// The first and the last record whose reports the last duty cycle took.
    #[must_use]
    #[inline]
    pub fn released(&self) -> Option<(Index, Index)> {
        self.released
    }

    #[inline(always)]
    pub(super) fn take_reports(&mut self, now: Nanos) -> usize {
        let release = self.links.release.index();
        self.release_max = self.release_max.max(release);
        if self.links.speaker.as_ref().is_some_and(SpeakerLinks::have_news) {
            self.hear_standing();
            self.hear_runs();
        }
        // Read after `release`, so that the stamps show every released record as having met its
        // rule.
        let stamps = self.stamps(release);
        let release = if planted!(self, ReleaseIgnored) {
            gavel_link::LogPosition::INDEX_MAX
        } else {
            release
        };
        self.released = None;
        // ARCHITECTURE.md, invariant 2: nothing passes `release`.
        let is_released = |report: &&Report| report.stamp.index <= release;
        let Some(report) = self.links.reports.peek().filter(is_released) else { return 0 };
        let first = report.stamp.index;
        if self.links.reports.waiting() > 1 {
            return self.take_runs((first, release), &stamps, now);
        }
        let lone = *report;
        self.links.reports.pop();
        self.take(&lone, &stamps, now);
        self.released = Some((first, first));
        1
    }

    /// Takes the reports from the record `first` on, as far as `release`.
    #[inline(never)]
    fn take_runs(
        &mut self,
        (first, release): (Index, Index),
        stamps: &Stamps,
        now: Nanos,
    ) -> usize {
        let is_released = |report: &&Report| report.stamp.index <= release;
        let mut taken = 0;
        // The ring leaves `self` for a moment, so that its reports can be read in place.
        let stand_in = self.stand_in.take().expect("the stand-in is put back below");
        let mut ring = core::mem::replace(&mut self.links.reports, stand_in);
        let mut take = |run: &[Report]| {
            let mut count = 0;
            while let Some(report) = run.get(count).filter(is_released) {
                gavel_simd::prefetch_whole(run, count + PREFETCH_REPORTS);
                if let Some(ahead) = run.get(count + PREFETCH_REPORTS / 2)
                    && ahead.session != report.session
                {
                    self.windows.prefetch_end(ahead.session);
                }
                self.take(report, stamps, now);
                self.released = Some((first, report.stamp.index));
                count += 1;
            }
            count
        };
        while !ring.is_empty()
            && let run @ 1.. = ring.take_run(REPORTS_PER_CYCLE - taken, &mut take)
        {
            taken += run;
        }
        self.stand_in = Some(core::mem::replace(&mut self.links.reports, ring));
        taken
    }

    #[inline(always)]
    fn take(&mut self, report: &Report, stamps: &Stamps, now: Nanos) {
        if report.stamp.index < self.live_from {
            self.restore(report);
            return;
        }
        if report.is_sequenced() {
            self.counts.count(report);
            if stamps.is_only_in_memory(report.stamp.index) {
                self.await_disk(report.session, Some(report.number));
            }
            self.store(report, stamps);
            let before = if self.record.0 == report.stamp.index { self.record.1 } else { 0 };
            self.record = (report.stamp.index, before + 1);
            match self.carrier(report.session) {
                Some(at) if is_notice(report) => self.defer_shuffled(at, report.stamp),
                Some(at) if before < PROMPT_REPORTS => self.mark(at),
                Some(at) => self.defer(at),
                None => {}
            }
        } else {
            self.take_unsequenced(report, stamps, now);
        }
    }

    /// Takes the machine's answer to a session's request.
    #[inline(never)]
    fn take_unsequenced(&mut self, report: &Report, stamps: &Stamps, now: Nanos) {
        self.hear_gateway(now);
        match report.parse().expect("the machine makes only reports that can be read") {
            // The session was created by a symbol's move or the admin API, and has no connection.
            ReportBody::NegotiationAccepted(body) if body.conn == ConnId::NONE => {
                self.restore(report)
            }
            ReportBody::NegotiationAccepted(body) => {
                self.begin(body.slot, report.stamp.index);
                let at = self.open_for_answer(body.conn);
                self.say(at, |out| server::negotiation_response(body, out));
                let event = FromEgress::Negotiated { conn: body.conn, accepted: true };
                self.links.events.push(event);
            }
            ReportBody::NegotiationRefused(body) if body.conn == ConnId::NONE => {}
            ReportBody::NegotiationRefused(body) => {
                let at = self.open_for_answer(body.conn);
                self.say(at, |out| server::negotiation_reject(body, out));
                let event = FromEgress::Negotiated { conn: body.conn, accepted: false };
                self.links.events.push(event);
            }
            ReportBody::EstablishmentAccepted(body) => {
                self.establish(report.session, body, now);
                self.await_commit(report.session, None);
                if stamps.is_only_in_memory(report.stamp.index) {
                    self.await_disk(report.session, None);
                }
            }
            ReportBody::EstablishmentRefused(body) => {
                self.hear_runs();
                let at = self.open_for_answer(body.conn);
                let runs = core::mem::take(&mut self.start.term_runs);
                self.say(at, |out| server::establishment_reject(body, &runs, out));
                self.start.term_runs = runs;
                self.links.events.push(FromEgress::EstablishRefused { conn: body.conn });
            }
            ReportBody::ConnectionClosed(body) => {
                let at = self.open_for_answer(body.conn);
                self.close(at, now, body.code);
            }
            ReportBody::FlowFinished(body) => {
                if let Some(at) = self.open(body.conn) {
                    self.say(at, |out| server::finished_receiving(body, out));
                }
            }
            other => unreachable!("{other:?} is sequenced"),
        }
    }

    /// Starts a new session in the slot, discarding the previous session's reports, sent or not.
    pub(super) fn begin(&mut self, slot: SessionSlot, index: Index) {
        self.begun[slot.0 as usize] = index;
        self.transfers[slot.0 as usize] = Index(0);
        if self.windows.next(slot) == ReportNo(1) {
            return;
        }
        for at in 0..self.conns.len() as u32 {
            if self.conns[at as usize].live.is_some_and(|(carried, _)| carried == slot) {
                self.unbind(at);
                self.cut_off(at, false);
            }
        }
        self.windows.begin(slot, ReportNo(1));
    }

    fn establish(&mut self, slot: SessionSlot, body: &EstablishmentAccepted, now: Nanos) {
        self.hear_runs();
        let at = self.open_for_answer(body.conn);
        let runs = core::mem::take(&mut self.start.term_runs);
        self.say(at, |out| server::establishment_ack(body, &runs, out));
        self.start.term_runs = runs;
        assert!(
            self.windows.next(slot) == body.next_number,
            "egress and machine agree on the next number"
        );
        let cursor = self.windows.end(slot);
        let link = &mut self.conns[at as usize];
        link.uuid = body.uuid;
        link.reads_receive_times = body.reads_receive_times();
        link.live = Some((slot, cursor));
        if !link.takes_memory && !self.on_disk.contains(&at) {
            self.on_disk.push(at);
        }
        if link.state == LinkState::Open {
            let every = u64::from(body.keepalive_ms) * 1_000_000;
            self.beat_every[at as usize] = every;
            self.beat_at[at as usize] = Nanos(now.0 + every);
            self.beats.note(self.beat_at[at as usize]);
            self.slots_used = self.slots_used.max(at as usize + 1);
            self.carriers[slot.0 as usize] = Some(at);
        }
        self.links.events.push(FromEgress::Established {
            conn: body.conn,
            slot,
            keepalive_ms: body.keepalive_ms,
            client_next_seq: body.client_next_seq,
            ended_at: (body.finished == 1).then_some(body.expected_seq),
            takes_memos: body.takes_memos == 1,
            has_firm_orders: body.has_firm_orders(),
            has_firm_queries: body.has_firm_queries(),
            expected_seq: body.expected_seq,
        });
    }

    /// Encodes a sequenced report into its session's window, once all its parts are here.
    #[inline(always)]
    pub(super) fn store(&mut self, report: &Report, stamps: &Stamps) {
        if report.parts == 1 && report.kind < ReportKind::Instrument.code() {
            append(&mut self.windows, core::slice::from_ref(report), stamps);
        } else {
            self.store_part(report, stamps);
        }
    }

    /// Stores a notice, or a part of a longer report.
    #[inline(never)]
    fn store_part(&mut self, report: &Report, stamps: &Stamps) {
        assert!(self.parts.len() == usize::from(report.part), "parts are adjacent and in order");
        self.parts.push(*report);
        if !report.is_last_part() {
            return;
        }
        match ReportKind::from_code(report.kind) {
            Some(ReportKind::Transfer) => {
                self.transfers[report.session.0 as usize] = report.stamp.index;
                self.await_commit(report.session, Some(report.number));
            }
            Some(
                ReportKind::Instrument
                | ReportKind::Product
                | ReportKind::Settlement
                | ReportKind::Balance,
            ) => self.windows.note_newer(report.session, report.number),
            Some(
                ReportKind::InstrumentStatus
                | ReportKind::Limits
                | ReportKind::MassQuoteAck
                | ReportKind::Protection,
            ) => {
                self.windows.note_of_version_6(report.session, report.number);
            }
            _ => {}
        }
        append(&mut self.windows, &self.parts, stamps);
        self.parts.clear();
    }
}

/// True for an instrument's status or definition, by which all subscribers learn of a halt or an
/// opening.
#[inline]
fn is_notice(report: &Report) -> bool {
    const KINDS: [ReportKind; 3] =
        [ReportKind::Instrument, ReportKind::Product, ReportKind::InstrumentStatus];
    report.kind >= ReportKind::Instrument.code() && KINDS.iter().any(|it| it.code() == report.kind)
}

#[inline(always)]
fn append(windows: &mut Windows, parts: &[Report], stamps: &Stamps) {
    let Report { session, number, stamp, .. } = &parts[0];
    windows.append(
        *session,
        *number,
        #[inline(always)]
        |out| {
            let bytes = server::encode_newest(parts, &stamps.envelope(stamp.index), out);
            if stamps.is_only_in_memory(stamp.index) {
                server::restamp(out, stamps, false);
            }
            bytes
        },
    );
}
