//! What the tests of several agents share: a small machine, reports, a log with a shadow.

mod fake_machine;
mod log;
mod member;
mod net;

pub(crate) use fake_machine::{Tally, report};
pub(crate) use log::{LogRig, negotiate, order, plan};
pub(crate) use member::{MemberRig, alone, orders, turns};
pub(crate) use net::{Heard, Net};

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
