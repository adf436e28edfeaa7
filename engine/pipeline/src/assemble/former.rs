//! `assemble_former_member()`: starts a former cluster member as a single node.
//!
//! `assemble()` refuses a member's directory, because other members may hold more records or be
//! serving. The caller must have the operator's confirmation that every other member is stopped and
//! that this log is the one to keep (SAFETY 16). The whole log is then applied, including
//! uncommitted records.
//!
//! Inputs -> outputs: as `assemble()`, plus the content of the node's last vote.
//! Invariants: new records get terms that the cluster never used.
//! Not here: the operator's confirmation (gavel-node).

use super::{Assembled, Found, Ports, Rest, Restore, admin_start, go_on, midnight, put_together};
use crate::egress::{Egress, EgressStart};
use crate::restart::{Loaded, MemberLog, Vouched, load};
use crate::sequencer::{NextRecord, Sequencer};
use crate::wires::Wires;
use alloc::vec;
use gavel_contract::{
    Clock, Codec, Egress as EgressPort, FileStore, Ingress, LogReader, LogStore, Machine, Plan,
};
use gavel_replication::first_term;
use gavel_types::Term;
use gavel_wire::server::TermRun;

/// Recovers all of a member's log, and makes the agents of a single node. Every later start of this
/// node must use this function too, because its log has a cluster's terms and perhaps truncations.
///
/// # Errors
/// [`StartRefusal`], as `assemble()`.
pub fn assemble_former_member<M, S, I, E, R, F, C, N>(
    plan: &Plan,
    mut new_machine: N,
    log: &mut impl LogReader,
    incarnation: u64,
    clock: &impl Clock,
    ports: Ports<S, I, E, R, F, C>,
    vote: Vouched,
) -> Assembled<M, S, I, E, R, F, C, N>
where
    M: Machine,
    S: LogStore,
    I: Ingress,
    E: EgressPort,
    R: LogReader,
    F: FileStore,
    C: Codec,
    N: FnMut() -> M,
{
    let Ports { store, log: tailing, mut files, mut codec, ingress, egress: egress_port } = ports;
    let mut loaded = load(plan, &mut new_machine, &mut files, &mut codec, clock)?;
    let (wires, marks) = Wires::former(plan);
    let start = EgressStart { sender_term: Term(0), term_runs: vec![] };
    let mut egress = Egress::new(plan, wires.egress, egress_port, start);
    go_on(&mut egress, &loaded.machine);
    let restore = &mut Restore(&mut egress);
    let MemberLog { recovered, applied, .. } =
        loaded.replay_member(plan, log, (Some(vote), true), 1, restore, clock)?;
    let Loaded { machine, restart, .. } = loaded;
    let start = recovered.start(incarnation)?;
    // If the log's term is above the last vote's, an earlier start already ran alone: keep that
    // term. Otherwise begin a new history.
    let term = match applied.term > vote.term {
        true => applied.term,
        false => first_term(vote.term, clock.now().utc),
    };
    egress.restore_runs(machine.term_runs());
    egress.lead_alone(TermRun { term, first_index: applied.index.next() });
    let end = NextRecord { next: applied.index.next(), term, time: applied.time };
    let sequencer = Sequencer::new(wires.sequencer, end).with_hours(&plan.hours);
    let ports = Ports { store, log: tailing, files, codec, ingress, egress };
    let rest = Rest {
        gateway: wires.gateway,
        journal: wires.journal,
        executor: wires.executor,
        shadow: wires.shadow,
        outside: wires.outside,
        ring_bytes: wires.bytes,
    };
    let midnight = midnight(clock.now().utc);
    let found = Found { machine, restart, recovered, applied: start.durable, start, midnight };
    let mut assembly = put_together(plan, new_machine, ports, sequencer, rest, found);
    assembly.journal.tell_marks(marks);
    assembly.handles.control.push(admin_start(plan, incarnation));
    Ok(assembly)
}
