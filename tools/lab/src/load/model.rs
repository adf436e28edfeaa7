//! Replays a load run on an in-process machine, in the order in which the node answered the
//! messages. This replay is the *uninterrupted run*, with which the real one is compared.
//!
//! Inputs -> outputs: every session's answered messages -> each session's report digest, and the
//! book digest.
//! Invariants: it shares only the machine's code with the node: no log, no network, no recovery. So
//! a difference shows that one of those lost, repeated or changed something.
//! Limits: all messages of the run are kept in memory.
//! Not here: whether the machine itself is right (its own tests, and `gavel lab replay`).

use super::ledger::{Answered, Counts, Ledger};
use super::market::Market;
use super::report_digest::ReportDigest;
use gavel_book::reference_book::ReferenceBook;
use gavel_contract::{Conventions, Machine, OrderMachine, Plan};
use gavel_session::Sessioned;
use gavel_types::{
    AckRule, Command, ConnId, Index, KeyRole, LogRecord, Nanos, NegotiateSession, Report, SeqNo,
    SessionSlot, SessionUuid, Stamp, Term,
};
use gavel_wire::frame::split_server;
use gavel_wire::server::{
    Envelope, MAX_SERVER_FRAME_BYTES, NoticeBody, ServerMessage, decode, decode_notice,
    encode_report,
};
use sha2::{Digest, Sha256};

/// What the sessions of a run sent and received.
pub struct Transcript {
    pub(super) sessions: Vec<(SessionUuid, Ledger)>,
    pub(super) market: Market,
    pub(super) has_known_ids: bool,
    pub counts: Counts,
    /// True if the venue took reports back. The run cannot be replayed then.
    pub has_rolled_back: bool,
}

/// The comparison of a run with an uninterrupted run of the same messages.
pub struct Findings {
    pub counts: Counts,
    pub faults: Vec<String>,
    /// Sessions whose report stream is not that of the uninterrupted run.
    pub streams_bad: u64,
    /// The book digest of the uninterrupted run.
    pub expected_digest: u64,
    /// sha256 over all sessions' report streams.
    pub reports_digest: String,
}

impl Transcript {
    /// The first contradictions among each session's own reports.
    #[must_use]
    pub fn faults(&self) -> Vec<String> {
        self.sessions.iter().flat_map(|(_, ledger)| &ledger.faults).cloned().collect()
    }

    /// The venue's optional matching behaviours, as far as its rejects have shown them.
    #[must_use]
    pub fn conventions(&self) -> Conventions {
        let seen = || self.sessions.iter().map(|(_, ledger)| ledger.conventions);
        Conventions {
            refuse_replace_that_trades: seen().any(|it| it.refuse_replace_that_trades),
            refuse_replace_to_filled: seen().any(|it| it.refuse_replace_to_filled),
            ..Conventions::default()
        }
    }

    /// Replays the messages, and compares the reports with those received. `by_reference` chooses
    /// the reference book for that, instead of production's.
    #[must_use]
    pub fn replay(&self, plan: &Plan, by_reference: bool) -> Findings {
        let expected = match by_reference {
            true => run(plan, ReferenceBook::new(&plan.book), self),
            false => run(plan, gavel_book::Book::new(&plan.book), self),
        };
        let mut streams_bad = 0;
        let mut faults = self.faults();
        let mut all = Sha256::new();
        for ((uuid, ledger), digest) in self.sessions.iter().zip(expected.reports) {
            all.update(ledger.digest.value());
            if ledger.digest.value() != digest.value() {
                streams_bad += 1;
                faults.push(format!("session {uuid}: another run gives other reports"));
            }
        }
        let balances = self.sessions.iter().map(|(_, ledger)| ledger.match_balance);
        if !self.has_known_ids && balances.fold(0, u64::wrapping_add) != 0 {
            faults.push("a trade was not reported to both sides under one TrdMatchID".into());
        }
        let counts = self.counts;
        let expected_digest = expected.book_digest;
        let reports_digest = gavel_text::hex(&all.finalize());
        Findings { counts, faults, streams_bad, expected_digest, reports_digest }
    }
}

/// The digests of the uninterrupted run.
struct Uninterrupted {
    book_digest: u64,
    /// The digest of each session's reports, in the order of the transcript's sessions.
    reports: Vec<ReportDigest>,
}

/// Applies all sessions' messages to `book`, in log order.
fn run<M: OrderMachine>(plan: &Plan, book: M, transcript: &Transcript) -> Uninterrupted {
    let sessions = &transcript.sessions;
    let mut machine = Sessioned::new(&plan.session, book);
    let mut index = 0;
    let mut apply = |machine: &mut Sessioned<M>, command: Command| {
        index += 1;
        let stamp = Stamp { index: Index(index), term: Term(1), time: Nanos(0) };
        let mut reports = Vec::new();
        machine.apply_whole(&LogRecord { stamp, command }, &mut reports);
        reports
    };
    for (uuid, _) in sessions {
        let body = NegotiateSession {
            uuid: *uuid,
            conn: ConnId(0),
            timestamp: Nanos(0),
            key_id: 0,
            role: KeyRole::Trade,
            reserved: [0; 7],
        };
        apply(&mut machine, Command::negotiate(SessionSlot::NONE, SeqNo(0), &body));
    }
    let mut all: Vec<(u32, &Answered)> = Vec::new();
    for (slot, (_, ledger)) in sessions.iter().enumerate() {
        all.extend(ledger.answered.iter().map(|one| (slot as u32, one)));
    }
    all.sort_by_key(|(_, one)| one.index);
    let mut hashes = vec![ReportDigest::new(transcript.has_known_ids); sessions.len()];
    for (slot, one) in all {
        one.message.log((SessionSlot(slot), one.seq), &transcript.market, |command| {
            digest_all(&apply(&mut machine, command), &mut hashes);
        });
        // A large mass cancel ends in steps, for each of which a node writes a Tick.
        while machine.due() == Nanos(0) {
            digest_all(&apply(&mut machine, Command::tick()), &mut hashes);
        }
    }
    Uninterrupted { book_digest: machine.book_digest(), reports: hashes }
}

/// Encodes and decodes reports as a client would receive them, and adds each to its session's
/// digest.
fn digest_all(reports: &[Report], hashes: &mut [ReportDigest]) {
    let sender_term = Term(1);
    let commit = Index(0);
    let envelope = Envelope { sender_term, commit, rule: AckRule::Local };
    let mut frame = [0; MAX_SERVER_FRAME_BYTES];
    for parts in reports.chunk_by(|report, _| !report.is_last_part()) {
        let bytes = encode_report(parts, &envelope, &mut frame);
        let whole = split_server(&frame[..bytes]).ok().flatten();
        let message = whole.and_then(|frame| decode(&frame).ok());
        let Some(ServerMessage::Sequenced(report)) = message else {
            unreachable!("what was encoded here is a report");
        };
        let digest = &mut hashes[parts[0].session.0 as usize];
        match whole.map(|frame| decode_notice(&frame)) {
            Some(Ok(NoticeBody::MassQuoteAck(ack))) => digest.add_ack(report.number, &ack),
            _ => digest.add(report.number, report.body),
        }
    }
}
