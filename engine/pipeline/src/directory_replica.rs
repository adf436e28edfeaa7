//! A member without order entry: the same sequencer, journal, executor and shadow, for a service
//! that has its own client protocol (the directory).
//!
//! Inputs -> outputs: an [`Assembly`] -> a [`Replica`], and the agents that run beside it.
//! Invariants: the machine is given committed records only, so a deposed leader need not restart.
//! Limits: the machine must make no reports.

use crate::connection_events::speak_for;
use crate::{Assembly, Executor, Handles, PortTypes, Sequencer, Shadow, SpeakerLinks};
use alloc::collections::VecDeque;
use gavel_contract::{
    Agent, Deadline, Egress, Ingress, IngressEvent, Leadership, Now, OrderMachine, Received,
    ReplicatedLog, Sent,
};
use gavel_journal::Journal;
use gavel_link::{Flag, Writer};
use gavel_replication::{ReadIndex, ReadTicket};
use gavel_types::{Command, ConnId, Index, Nanos, Term};

/// Most read requests that are tracked separately. Further ones share an answer.
const TICKETS_MAX: usize = 1_024;

/// The order port of a member that takes no orders.
#[derive(Clone, Copy, Debug)]
pub struct NoOrders;

impl Ingress for NoOrders {
    fn poll(&mut self, _: Now) -> Option<IngressEvent> {
        None
    }

    fn cutoff(&self) -> Nanos {
        Nanos(0)
    }

    fn time(&self) -> Nanos {
        Nanos(0)
    }

    fn utc_of(&self, time: Nanos) -> Nanos {
        time
    }

    fn recv(&mut self, _: ConnId, _: &mut [u8]) -> Received {
        Received::Closed
    }

    fn release(&mut self, _: ConnId) {}
}

impl Egress for NoOrders {
    fn send(&mut self, _: ConnId, _: &[u8], _: Deadline) -> Sent {
        Sent::Closed
    }

    fn finish(&mut self, _: ConnId) {}
}

/// The parts of a member that a service runs.
pub struct ReplicaParts<M, P: PortTypes> {
    pub replica: Replica<M>,
    pub sequencer: Sequencer,
    pub journal: Journal<P::Store>,
    pub shadow: Shadow<M, P::Log, P::Files, P::Codec>,
    pub handles: Handles,
}

/// The executor, with the links that gateway and egress would have.
pub struct Replica<M> {
    executor: Executor<M>,
    commands: Writer<Command>,
    speaker: SpeakerLinks,
    is_disk_full: Flag,
    leadership: Leadership,
    /// True once this node has held a lease. A cluster's first member commits alone, but gets no
    /// lease before enough voters have joined.
    has_had_lease: bool,
    reads: ReadIndex,
    requested: u64,
    tickets: VecDeque<(u64, ReadTicket)>,
    answered: (u64, Index),
}

impl<M, P: PortTypes> Assembly<M, P> {
    /// Replaces a member's gateway and egress by a [`Replica`].
    pub fn into_replica(self, reads: ReadIndex) -> ReplicaParts<M, P> {
        let Self { gateway, mut sequencer, journal, executor, egress, shadow, handles, .. } = self;
        sequencer.execute_committed_only(gavel_session::NEVER);
        let replica = Replica {
            executor,
            commands: gateway.into_commands(),
            speaker: egress.into_speaker(),
            is_disk_full: handles.intake.clone(),
            leadership: Leadership::default(),
            has_had_lease: false,
            reads,
            requested: 0,
            tickets: VecDeque::new(),
            answered: (0, Index(0)),
        };
        ReplicaParts { replica, sequencer, journal, shadow, handles }
    }
}

impl<M> Replica<M> {
    /// How many commands and read requests wait for the other agents, roughly.
    #[must_use]
    pub fn outstanding(&self) -> usize {
        self.commands.depth() - self.commands.free() + self.tickets.len()
    }
}

impl<M: OrderMachine> ReplicatedLog for Replica<M> {
    type Machine = M;

    fn poll(&mut self, now: Now) -> usize {
        while self.speaker.runs.pop().is_some() {}
        while self.commands.has_room(1)
            && let Some(standing) = self.speaker.standing.pop()
        {
            let term = standing.term;
            let leads = standing.leads_from.is_some();
            if leads {
                self.commands.push(speak_for(term));
            }
            let leader = standing.leader.zip(standing.leader_orders);
            self.leadership = Leadership { term, leader, leads };
        }
        self.has_had_lease |= self.speaker.lease.until().0 > 0;
        self.executor.duty_cycle(now)
    }

    fn leadership(&self) -> Leadership {
        if self.leadership.leads && !self.has_had_lease {
            return Leadership { leader: None, leads: false, ..self.leadership };
        }
        self.leadership
    }

    fn applied(&self) -> (Term, Index) {
        let machine = self.executor.machine();
        (machine.term_runs().last().map_or(Term(0), |run| run.term), machine.applied())
    }

    fn machine(&mut self) -> &mut M {
        self.executor.inner_mut()
    }

    fn room(&self) -> usize {
        self.commands.free()
    }

    fn is_disk_full(&self) -> bool {
        self.is_disk_full.is_set()
    }

    fn append(&mut self, command: Command) {
        assert!(self.leadership.leads, "only a leader appends");
        self.commands.push(command);
    }

    fn request_read(&mut self) -> u64 {
        self.requested += 1;
        if self.tickets.len() == TICKETS_MAX {
            self.tickets.pop_back();
        }
        self.tickets.push_back((self.requested, self.reads.ask()));
        self.requested
    }

    fn read_index(&mut self) -> (u64, Index) {
        while let Some(&(number, ticket)) = self.tickets.front()
            && let Some(index) = self.reads.poll(ticket)
        {
            self.answered = (number, index);
            self.tickets.pop_front();
        }
        self.answered
    }
}
