//! The uninterrupted run: an in-process machine applies the same messages in the order in which the
//! engine answered them.
//!
//! Inputs -> outputs: every session's answered messages -> each session's report digest, and the
//! book digest.
//! Invariants: it shares only the machine's code with the node: no log, no network, no recovery. So
//! a difference shows that one of those lost, repeated or changed something.
//! Limits: memory for the messages of the run.
//! Not here: whether the machine itself is right (its own tests, and `gavel lab replay`).

use super::ledger::{Answered, digest_report};
use gavel_contract::{Machine, OrderMachine, Plan};
use gavel_session::Sessioned;
use gavel_types::{
    AckRule, Command, ConnId, Index, KeyRole, LogRecord, Nanos, NegotiateSession, Report, SeqNo,
    SessionSlot, SessionUuid, Stamp, Term,
};
use gavel_wire::frame::split_server;
use gavel_wire::server::{Envelope, MAX_SERVER_FRAME_BYTES, ServerMessage, decode, encode_report};
use sha2::{Digest, Sha256};

/// The digests of the uninterrupted run.
pub(crate) struct Uninterrupted {
    pub(crate) book_digest: u64,
    /// The digest of each session's reports, in the order in which the sessions were given.
    pub(crate) reports: Vec<Sha256>,
}

/// Applies all sessions' messages to `book`, in log order.
pub(crate) fn run<M: OrderMachine>(
    plan: &Plan,
    book: M,
    sessions: &[(SessionUuid, &[Answered])],
) -> Uninterrupted {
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
    for (slot, (_, answered)) in sessions.iter().enumerate() {
        all.extend(answered.iter().map(|one| (slot as u32, one)));
    }
    all.sort_by_key(|(_, one)| one.index);
    let mut hashes = vec![Sha256::new(); sessions.len()];
    for (slot, one) in all {
        let command = one.message.command(SessionSlot(slot), one.seq);
        digest_all(&apply(&mut machine, command), &mut hashes);
    }
    Uninterrupted { book_digest: machine.book_digest(), reports: hashes }
}

/// Encodes and decodes reports as a client would receive them, and adds each to its session's
/// digest.
fn digest_all(reports: &[Report], hashes: &mut [Sha256]) {
    let (sender_term, commit) = (Term(1), Index(0));
    let envelope = Envelope { sender_term, commit, rule: AckRule::Local };
    let mut frame = [0; MAX_SERVER_FRAME_BYTES];
    for parts in reports.chunk_by(|report, _| !report.is_last_part()) {
        let bytes = encode_report(parts, &envelope, &mut frame);
        let whole = split_server(&frame[..bytes]).ok().flatten();
        let message = whole.and_then(|frame| decode(&frame).ok());
        let Some(ServerMessage::Sequenced(report)) = message else {
            unreachable!("what was encoded here is a report");
        };
        digest_report(&mut hashes[parts[0].session.0 as usize], report.number, &report.body);
    }
}
