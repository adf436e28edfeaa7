//! Handles messages on an established connection: delivers reports in order and matches them to
//! requests.
//!
//! Not here: putting reports in order (inflow.rs), the handshake (handshake.rs).

use super::finish::Finish;
use super::{Close, Initiator, Now};
use crate::acknowledged::Acknowledged;
use crate::answer::{answer_in, answer_of, is_of_quote};
use crate::event::Event;
use crate::inflow::{Refusal, Turn};
use gavel_types::{IntakeState, Nanos, SeqNo, SessionUuid};
use gavel_wire::frame::split_server;
use gavel_wire::server::{self, NoticeBody, Sequenced, SequencedBody, ServerMessage};

impl Initiator {
    /// As [`Client::receive_times`](crate::Client::receive_times).
    pub fn receive_times(&mut self) -> crate::ReceiveTimes {
        self.receive_times.get_or_insert_default().clone()
    }

    pub(super) fn on_flow(
        &mut self,
        now: Now,
        message: &ServerMessage<'_>,
        frame: &[u8],
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<(), Close> {
        match message {
            ServerMessage::Sequenced(report) => {
                self.on_report(now, report, frame, sink)?;
                self.deliver_ripe(now, sink)
            }
            ServerMessage::Sequence { next } => {
                self.inflow.on_sequence(*next);
                Ok(())
            }
            ServerMessage::UnsequencedHeartbeat => Ok(()),
            ServerMessage::PastFill(fill) => self.past_fills.on_fill(fill),
            ServerMessage::FillsEnd(end) => self.past_fills.on_end(now.mono, end),
            ServerMessage::Retransmission { uuid, timestamp, next, count } => {
                self.check_resend(*uuid, *timestamp)?;
                if self.inflow.on_granted(now.mono, *next, *count) {
                    Ok(())
                } else {
                    Err(Close::Protocol("an unrequested retransmission"))
                }
            }
            ServerMessage::RetransmitReject { uuid, timestamp, oldest, code } => {
                self.check_resend(*uuid, *timestamp)?;
                match self.inflow.on_refused(now.mono, *oldest, *code) {
                    Refusal::Later => Ok(()),
                    Refusal::Senseless => Err(Close::RetransmitRefused),
                    Refusal::Lost { from, until } => {
                        self.counters.history_lost += until.0 - from.0;
                        sink(Event::HistoryLost { from, until });
                        self.deliver_ripe(now, sink)
                    }
                }
            }
            ServerMessage::FinishedReceiving { uuid, next } => {
                // FinishedReceiving has no RequestTimestamp, so only the session id is checked.
                self.check_answer(*uuid, self.opened_at, self.opened_at)?;
                // This message is not sequenced and may overtake reports below `next`, so they are
                // not counted as missing.
                if !matches!(self.finish, Finish::Done { .. }) {
                    self.finish = Finish::Done { until: *next };
                    sink(Event::Finished { until: *next });
                }
                Ok(())
            }
            ServerMessage::IntakeStatus { state, reason } => {
                sink(match state {
                    IntakeState::Stopped => Event::IntakeStopped(*reason),
                    IntakeState::Open => Event::IntakeResumed,
                });
                Ok(())
            }
            _ => Err(Close::Protocol("an answer without a request")),
        }
    }

    /// Checks the session id and timestamp of an answer to a retransmit request. An unrequested
    /// answer passes here, and is rejected by `Inflow`.
    fn check_resend(&self, uuid: SessionUuid, timestamp: Nanos) -> Result<(), Close> {
        match self.inflow.waiting_since() {
            Some(_) => self.check_answer(uuid, timestamp, self.requested_at),
            None => Ok(()),
        }
    }

    fn on_report(
        &mut self,
        now: Now,
        report: &Sequenced<'_>,
        frame: &[u8],
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<(), Close> {
        match self.inflow.on_report(now.mono, report, frame) {
            Turn::Deliver => {}
            Turn::Early => return Ok(()),
            Turn::Duplicate => {
                self.counters.duplicates += 1;
                return Ok(());
            }
            Turn::Stale => {
                self.counters.stale_terms += 1;
                return Ok(());
            }
            Turn::Dropped => {
                self.counters.early_dropped += 1;
                return Ok(());
            }
        }
        let notice = notice_in(report, frame);
        let answer = notice.as_ref().map_or_else(|| answer_of(&report.body), answer_in);
        if self.inflow.is_answer(report.number) {
            if let SequencedBody::NotApplied(burnt) = &report.body {
                self.pending.release_until(SeqNo(burnt.from.0.saturating_add(burnt.count)));
            } else if let Some(answer) = answer {
                match self.pending.release(answer) {
                    Ok((seq, name)) => {
                        self.history.push(Acknowledged { seq, name, report: self.inflow.last() });
                    }
                    Err(_) if self.pending.awaits_mass_quote_ack() && is_of_quote(&report.body) => {
                    }
                    Err(_) => return Err(Close::Protocol("a report answers no message under way")),
                }
            }
        } else if let Some(answer) = answer {
            self.history.push_retransmitted(answer, self.inflow.last());
        }
        self.counters.delivered += 1;
        match notice {
            Some(body) => {
                self.queue_notice(report, body, frame);
                if self.marks_notices {
                    sink(Event::Report(*report));
                }
            }
            None => {
                self.order_ids.on_report(report.number, &report.body);
                if let (Some(kept), SequencedBody::Trade(_)) = (&self.settlements, &report.body) {
                    kept.keep(report.number, frame);
                }
                if let Some(times) = &self.receive_times {
                    times.keep(report.number, frame);
                }
                sink(Event::Report(*report));
            }
        }
        Ok(())
    }

    /// Delivers the buffered reports once the gap before them is closed.
    fn deliver_ripe(&mut self, now: Now, sink: &mut impl FnMut(Event<'_>)) -> Result<(), Close> {
        let Some(ripe) = self.inflow.take_ripe() else { return Ok(()) };
        let mut at = 0;
        let mut outcome = Ok(());
        while let Ok(Some(frame)) = split_server(&ripe[at..]) {
            let whole = &ripe[at..at + frame.whole_bytes];
            at += frame.whole_bytes;
            let Ok(ServerMessage::Sequenced(report)) = server::decode(&frame) else {
                unreachable!("what waits was decoded when it came");
            };
            outcome = self.on_report(now, &report, whole, sink);
            if outcome.is_err() {
                break;
            }
        }
        self.inflow.give_back(ripe);
        outcome
    }
}

/// The notice that a frame holds, if `report` is its stand-in.
#[inline]
fn notice_in(report: &Sequenced<'_>, frame: &[u8]) -> Option<NoticeBody> {
    let SequencedBody::BusinessReject(_) = report.body else { return None };
    server::decode_notice(&split_server(frame).ok()??).ok()
}
