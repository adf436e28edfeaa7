//! What the tests of several agents share: a small machine, reports, a log with a shadow.

mod clients;
mod cluster_member;
mod fake_machine;
mod log_and_shadow;

pub(crate) use clients::{Heard, Net};
pub(crate) use cluster_member::{MemberRig, alone, orders, turns};
pub(crate) use fake_machine::{Tally, report};
pub(crate) use log_and_shadow::{LogRig, negotiate, order, plan};

use gavel_contract::{Discard, Machine, SessionPlan, StepResult};
use gavel_types::{Index, LogRecord, Nanos, SessionUuid, Stamp, Term};

/// The id of test session `n`.
pub(crate) fn uuid(n: u64) -> SessionUuid {
    let mut bytes = [0x5E; 16];
    bytes[..8].copy_from_slice(&n.to_le_bytes());
    SessionUuid(bytes)
}

/// Sessions that have sent no message yet.
pub(crate) fn sessions(count: u64) -> Vec<gavel_session::Session> {
    let plan = SessionPlan { sessions_max: count as u32, ..plan().session };
    let mut machine = gavel_session::Sessioned::new(&plan, Tally::default());
    for n in 0..count {
        let stamp = Stamp { index: Index(n + 1), term: Term(1), time: Nanos(n) };
        let record = LogRecord { stamp, command: negotiate(n) };
        let progress = machine.apply(&record, &mut Discard);
        assert_eq!(progress, StepResult::Done);
    }
    machine.sessions().to_vec()
}
