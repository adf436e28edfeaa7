//! How much the gateway may take from its clients, and from each of them.
//!
//! The log fixes the order of commands, so a quiet client waits for all that was taken before its
//! order. The gateway therefore takes only about as much as the executor applies in one duty cycle
//! (the *quantum*), and leaves the rest of a flood in its sender's socket.
//!
//! Inputs -> outputs: each frame's *weight* (estimated work), the progress of sequencer and
//! executor -> the weight that a duty cycle and a connection's turn may take.
//! Invariants: nothing is taken while 1.5 quanta or more wait for the executor. The quantum adapts
//! to the work that commands really caused, since an order's weight does not count its trades.
//! Limits: [`QUANTUM_MAX`].
//! Not here: whose turn it is (arrival_order.rs); refusing a message (session_rate_limit.rs).

use super::ShadowLagThrottle;
use crate::executor::WORK_PER_CYCLE;
use alloc::collections::VecDeque;
use gavel_link::{Counter, Watermark};
use gavel_types::{Body, Command, ConnId, InstrumentQuery, Nanos};

/// The largest quantum, in units of *weight*: an estimate of work, in which a plain order is 1.
pub(super) const QUANTUM_MAX: usize = 256;
/// The weight of a logon, a retransmission or a change of a setting, beyond that of its frame.
pub(super) const SESSION_WEIGHT: usize = 47;
/// The weight of a request that may end many orders, beyond that of its frame.
pub(super) const MASS_WEIGHT: usize = 63;
/// A depth query weighs 1 more for every this many price levels that it asks for.
const LEVELS_PER_WEIGHT: usize = 8;
/// However many others wait, backlogged connections get the budget of a cycle divided by this.
const BACKLOG_PARTS: usize = 8;
/// While nothing limits the budget, progress is read only once in so much weight. It lies in cache
/// lines that other agents write, and a lone order should not wait for them.
const UNMEASURED_MAX: usize = QUANTUM_MAX / 8;
/// One turn may take the whole quantum once no other connection has sent for this long (ns).
const ALONE_NS: u64 = 1_000_000_000;

/// How far sequencer, executor and shadow have come.
#[derive(Debug)]
pub(crate) struct Progress {
    /// How many commands the sequencer has taken from the gateway's ring.
    pub(crate) taken: Counter,
    /// The index of the last record that the sequencer has given to the executor. It is raised
    /// before `taken`.
    pub(crate) given: Counter,
    pub(crate) applied: Watermark,
    /// The executor's total work so far, without timer records, in the units of [`WORK_PER_CYCLE`].
    pub(crate) worked: Counter,
    pub(crate) shadow_lag: ShadowLagThrottle,
}

/// The commands that the gateway has taken from clients between two readings of the progress.
#[derive(Clone, Copy, Debug, Default)]
struct Batch {
    weight: usize,
    /// How many commands the gateway had pushed into its ring in all, after the last of them.
    pushed: u64,
    /// A log index at or after the batch's last command; `None` until the sequencer has taken that.
    last: Option<u64>,
}

#[derive(Debug)]
pub(super) struct InputBudget {
    /// The progress of sequencer and executor. If it is `None`, only the rings bound the backlog.
    progress: Option<Progress>,
    /// What was taken since the progress was last read, and the weight at which it is read again.
    newest: Batch,
    measure_at: usize,
    /// The earlier batches that are not applied yet, oldest first, and their weight.
    batches: VecDeque<Batch>,
    unapplied: usize,
    quantum: usize,
    /// The value of [`Progress::worked`] when a batch was last found to be applied.
    worked: u64,
    /// The weight that this duty cycle may take, and has taken.
    budget: usize,
    spent: usize,
    /// The value of `spent` that ends the current turn.
    turn_end: usize,
    /// The connection that last sent a command, and the time until which it must share the quantum
    /// because another was active.
    last_sender: (ConnId, Nanos),
}

impl InputBudget {
    pub(super) fn new() -> Self {
        Self {
            progress: None,
            newest: Batch::default(),
            measure_at: 0,
            batches: VecDeque::with_capacity(2 * QUANTUM_MAX),
            unapplied: 0,
            quantum: QUANTUM_MAX,
            worked: 0,
            budget: 0,
            spent: 0,
            turn_end: 0,
            last_sender: (ConnId::NONE, Nanos(0)),
        }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.batches.capacity() * size_of::<Batch>()
    }

    pub(super) fn pace_by(&mut self, progress: Progress) {
        self.progress = Some(progress);
    }

    /// Call it when the node begins or ceases to lead.
    pub(super) fn on_new_role(&mut self) {
        self.measure_at = 0;
        if let Some(progress) = &mut self.progress {
            progress.shadow_lag.reset();
        }
    }

    #[inline]
    pub(super) fn begin_cycle(&mut self, is_leading: bool, now: Nanos) {
        self.spent = 0;
        self.budget = QUANTUM_MAX;
        if self.newest.weight >= self.measure_at {
            self.measure(is_leading, now);
        }
    }

    /// Fits the budget to the progress. A node that does not lead logs nothing, so it waits for no
    /// executor.
    #[inline(never)]
    fn measure(&mut self, is_leading: bool, now: Nanos) {
        let newest = core::mem::take(&mut self.newest);
        if !is_leading {
            self.batches.clear();
            self.unapplied = 0;
        } else if newest.weight > 0 && self.progress.is_some() {
            self.batches.push_back(newest);
            self.unapplied += newest.weight;
        }
        if !self.batches.is_empty() {
            self.retire();
        }
        let mut room = (self.quantum + self.quantum / 2).saturating_sub(self.unapplied);
        if is_leading && let Some(Progress { applied, shadow_lag, .. }) = &mut self.progress {
            room = room.min(shadow_lag.allowance(applied.read().index, newest.weight, now));
        }
        self.budget = room.min(self.quantum);
        let is_unlimited = self.budget == QUANTUM_MAX && room >= QUANTUM_MAX + UNMEASURED_MAX;
        self.measure_at = if is_unlimited { UNMEASURED_MAX } else { 0 };
    }

    /// Forgets the batches that are applied, and fits the quantum to the work that they caused.
    fn retire(&mut self) {
        let Some(progress) = &self.progress else { return };
        let taken = progress.taken.read();
        let given = progress.given.read();
        let unplaced = self.batches.iter_mut().rev().take_while(|batch| batch.last.is_none());
        unplaced.filter(|batch| batch.pushed <= taken).for_each(|batch| batch.last = Some(given));
        let applied = progress.applied.read().index.0;
        let mut weight = 0;
        while let Some(batch) = self.batches.front()
            && batch.last.is_some_and(|last| last <= applied)
        {
            weight += batch.weight;
            self.batches.pop_front();
        }
        if weight == 0 {
            return;
        }
        self.unapplied -= weight;
        let worked = progress.worked.read();
        let work = worked - core::mem::replace(&mut self.worked, worked);
        let fitting = (weight as u64 * WORK_PER_CYCLE / work.max(1)) as usize;
        // The quantum rises slowly, because a cheap batch may lie between two costly ones.
        let highest = (self.quantum + self.quantum / 4 + 1).min(QUANTUM_MAX);
        let lowest = if work > WORK_PER_CYCLE { 1 } else { self.quantum };
        self.quantum = fitting.clamp(lowest, highest);
    }

    /// Ends a duty cycle. `pushed` is how many commands the gateway has pushed so far in all.
    #[inline]
    pub(super) fn end_cycle(&mut self, pushed: u64) {
        self.newest.weight += self.spent;
        self.newest.pushed = pushed;
    }

    /// Raises a budget that this cycle has used up, so that backlogged connections do not starve.
    pub(super) fn reserve_for_backlogs(&mut self) {
        self.budget = self.budget.max(self.spent + self.budget.div_ceil(BACKLOG_PARTS));
    }

    #[inline]
    pub(super) fn has_budget(&self) -> bool {
        self.spent < self.budget
    }

    /// The weight that this duty cycle has taken so far.
    #[inline]
    pub(super) fn spent(&self) -> usize {
        self.spent
    }

    /// True while more than one connection is active.
    #[inline]
    pub(super) fn is_shared(&self, now: Nanos) -> bool {
        now < self.last_sender.1
    }

    /// The most weight for one turn of a backlogged connection.
    pub(super) fn backlog_turn(&self, now: Nanos) -> usize {
        if self.is_shared(now) { self.quantum.div_ceil(2) } else { self.quantum }
    }

    /// Begins a turn that ends with this weight, or with the cycle's budget.
    #[inline]
    pub(super) fn begin_turn(&mut self, weight: usize) {
        self.turn_end = self.budget.min(self.spent + weight);
    }

    pub(super) fn end_turn(&mut self) {
        self.turn_end = self.spent;
    }

    #[inline]
    pub(super) fn is_turn_over(&self) -> bool {
        self.spent >= self.turn_end
    }

    #[inline]
    pub(super) fn spend(&mut self, weight: usize) {
        self.spent += weight;
    }

    /// Notes that a connection has sent a command.
    #[inline]
    pub(super) fn note_sender(&mut self, conn: ConnId, now: Nanos) {
        if conn != self.last_sender.0 {
            self.last_sender = (conn, Nanos(now.0 + ALONE_NS));
        }
    }
}

/// The weight that a costly command has in addition to that of an ordinary frame.
pub(super) fn extra_weight(command: &Command) -> usize {
    match command.parse() {
        Ok(Body::MarketData(query)) => match InstrumentQuery::of(query) {
            Some(InstrumentQuery { symbol: None, .. }) => 2 * QUANTUM_MAX,
            _ => usize::from(query.depth) / LEVELS_PER_WEIGHT,
        },
        Ok(Body::OpenOrders(asked)) if asked.order_id.0 == 0 => 2 * QUANTUM_MAX,
        // Even for one account, a page may read a thousand balances.
        Ok(Body::Balances(_)) => QUANTUM_MAX,
        Ok(
            Body::MassAction(_)
            | Body::FirmCancel(_)
            | Body::QuoteCancel(_)
            | Body::KillSwitch(_)
            | Body::Kill(_)
            | Body::SetPhase(_),
        ) => MASS_WEIGHT,
        Ok(
            Body::Negotiate(_)
            | Body::Establish(_)
            | Body::DefineSymbol(_)
            | Body::SetBands(_)
            | Body::Protection(_)
            | Body::SetRisk(_),
        ) => SESSION_WEIGHT,
        _ => 0,
    }
}
