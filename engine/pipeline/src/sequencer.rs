//! The sequencer: the one writer of the log. Gives every command its index, term and time.
//!
//! Inputs -> outputs: `control`, the calendar's due phase changes, `gateway_to_sequencer`, in that
//! order, and a timer record when the executor's machine wants one -> the same `LogRecord` to
//! journal and executor. For the sequencer in a cluster see cluster_member.rs.
//! Invariants: indexes are consecutive; times never fall; a record goes to all readers or to none;
//! a timer record is logged only once its requested time has come, or to report a stall that ends
//! near that time, so a log without timers has none.
//! Limits: [`COMMANDS_PER_CYCLE`] a duty cycle; [`LogPosition::INDEX_MAX`] records.
//! Not here: interpreting commands.
//!
//! *Log time* is UTC unless UTC is behind the log, because the clock was set back or ran ahead
//! earlier. Log time then advances at half the speed of monotonic time until UTC has caught up. A
//! timer takes at most twice as long, whatever the size of the clock step. A forward step is
//! followed only once it has lasted (clock_step_guard.rs).
//!
//! A record's time is never before its command's *receive time*. A message may arrive after the
//! sequencer's tile has read the clock, so a later receive time counts as a newer reading. One that
//! is ahead by more than a small clock step is lowered to log time instead. Rules before version 6
//! log no receive time, because older builds must be able to read their records.

mod clock_step_guard;
mod cluster_member;

use crate::connection_events::spoken_for;
use crate::counters::Occupancy;
use crate::trading_hours::Calendar;
use alloc::boxed::Box;
pub use clock_step_guard::StepGuard;
use cluster_member::Member;
pub use cluster_member::{MemberLinks, MemberTail, RestartCause, RestartRequest, TailLimits};
use gavel_contract::{AT_ONCE, Agent, ClusterTiming, NEVER, Now, TradingHours};
use gavel_link::{Counter, CounterWriter, LogPosition, Reader, Writer, counter};
use gavel_replication::regime_of;
use gavel_types::limits::STALL_NS_MIN;
use gavel_types::{Command, CommandKind, Feature, Index, LogRecord, Nanos, Stamp, Term};

/// Most commands stamped in one duty cycle.
pub const COMMANDS_PER_CYCLE: usize = 256;
/// The transfers of the admin API after which waiting clients have a turn. If none waits, the duty
/// cycle ends, so that the gateway can read.
const TRANSFERS_PER_TURN: u8 = 32;

/// The longest time between two duty cycles (ns). A much longer one is a stall of the thread.
const IDLE_NS_MAX: u64 = STALL_NS_MIN / 10;

/// The position at which the log continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NextRecord {
    /// Index of the next record.
    pub next: Index,
    /// Term of the next record.
    pub term: Term,
    /// Time of the last record.
    pub time: Nanos,
}

/// The sequencer's rings.
#[derive(Debug)]
pub struct SequencerLinks {
    /// Commands of the node itself.
    pub control: Reader<Command>,
    /// Commands of clients.
    pub gateway: Reader<Command>,
    /// To the journal.
    pub journal: Writer<LogRecord>,
    /// To the executor.
    pub executor: Writer<LogRecord>,
    /// From the executor: when a timer record is wanted (log time). Each message overrides the
    /// previous one.
    pub ticks: Reader<Nanos>,
}

impl SequencerLinks {
    #[inline(always)]
    fn have_input(&self) -> bool {
        !(self.gateway.is_empty() && self.control.is_empty() && self.ticks.is_empty())
    }
}

/// Stamps commands.
#[derive(Debug)]
pub struct Sequencer {
    steps: StepGuard,
    links: SequencerLinks,
    end: NextRecord,
    /// Log time now: never before the last record's.
    time: Nanos,
    /// The latest receive time to which log time may advance in this duty cycle.
    time_max: Nanos,
    /// The rules of the last term that this node began have receive times.
    logs_receive_times: bool,
    /// The monotone time of the previous duty cycle; None before the first.
    mono: Option<Nanos>,
    /// When the next timer record is due, or `NEVER`.
    tick_at: Nanos,
    /// A timer record was logged since the executor last named that time.
    has_ticked: bool,
    /// When a stall began that the log does not show yet (log time).
    stalled_at: Option<Nanos>,
    calendar: Calendar,
    /// When the calendar is next checked (log time).
    calendar_at: Nanos,
    /// The replication state of a cluster member; None on a single node.
    member: Option<Box<Member>>,
    /// Entries taken from the gateway's ring.
    taken: u64,
    /// The transfers of the control ring since the clients last had a turn.
    transfers: u8,

    /// For the gateway: `taken`, and the index of the last record that the executor was given.
    published: [(CounterWriter, Counter); 2],
    /// When the next duty cycle is due without new input (monotone).
    timer_at: Nanos,
}

impl Sequencer {
    /// A sequencer that continues the log at `end`.
    #[must_use]
    pub fn new(links: SequencerLinks, end: NextRecord) -> Self {
        let (calendar, calendar_at) = Calendar::new(&[], end.time);
        let time = end.time;
        let mono = None;
        let tick_at = NEVER;
        Self {
            links,
            end,
            time,
            time_max: time,
            logs_receive_times: false,
            mono,
            tick_at,
            has_ticked: false,
            stalled_at: None,
            calendar,
            calendar_at,
            member: None,
            taken: 0,
            transfers: 0,
            published: [counter(), counter()],
            steps: StepGuard::default(),
            timer_at: AT_ONCE,
        }
    }

    /// Configures the guard against clock steps from a cluster's timing.
    pub(crate) fn guarding_steps(self, timing: &ClusterTiming) -> Self {
        Self { steps: StepGuard::new(timing), ..self }
    }

    /// The guard against steps of the clock.
    pub fn step_guard(&mut self) -> &mut StepGuard {
        &mut self.steps
    }

    /// Adds trading hours.
    #[must_use]
    pub fn with_hours(self, hours: &[TradingHours]) -> Self {
        let (calendar, calendar_at) = Calendar::new(hours, self.end.time);
        Self { calendar, calendar_at, ..self }
    }

    /// Logs no more phase changes for trading hours: the venue's calendars have replaced them.
    pub fn end_hours(&mut self) {
        self.calendar.clear();
        self.calendar_at = NEVER;
    }

    /// The sequencer of a cluster's member, which follows until it is told to lead.
    #[must_use]
    pub fn of_member(
        links: SequencerLinks,
        end: NextRecord,
        member: MemberLinks,
        tail: MemberTail,
    ) -> Self {
        let member = Some(Box::new(Member::new(member, tail)));
        Self { member, ..Self::new(links, end) }
    }

    /// The last record that the executor was given.
    #[must_use]
    pub fn given(&self) -> Index {
        self.member.as_ref().map_or(self.progress().0, |member| member.given.index)
    }

    /// Until the monotone time `until`, a member's executor gets committed records only, also while
    /// this node leads.
    pub fn execute_committed_only(&mut self, until: Nanos) {
        self.member.iter_mut().for_each(|member| member.executes_ahead_from = until);
    }

    /// The index of the last record, and how many entries were taken from the gateway's ring.
    #[must_use]
    #[inline]
    pub fn progress(&self) -> (Index, u64) {
        (Index(self.end.next.0 - 1), self.taken)
    }

    /// The entries that were taken from the gateway's ring, and the index of [`Self::given`].
    pub(crate) fn counters(&self) -> [Counter; 2] {
        self.published.each_ref().map(|(_, reader)| reader.clone())
    }

    /// Occupancy of the rings to the journal and to the executor.
    #[must_use]
    pub fn occupancy(&self) -> [Occupancy; 2] {
        [Occupancy::of(&self.links.journal), Occupancy::of(&self.links.executor)]
    }

    #[inline]
    fn pop_gateway(&mut self) -> Option<Command> {
        let command = self.links.gateway.pop();
        self.taken += u64::from(command.is_some());
        command
    }

    #[inline]
    fn has_room(&self) -> bool {
        self.links.journal.has_room(1) && self.links.executor.has_room(1)
    }

    /// True if a command waits to be stamped, other than a timer record.
    #[inline]
    fn has_commands(&self) -> bool {
        !self.links.gateway.is_empty()
            || !self.links.control.is_empty()
            || self.stalled_at.is_some()
            || self.time >= self.calendar_at
    }

    /// The report of a stall, or else the next control command, or else the next due phase change
    /// from the calendar.
    #[inline(always)]
    fn next_own(&mut self) -> Option<Command> {
        if let Some(received) = self.stalled_at {
            self.stalled_at = None;
            return Some(Command { received, ..Command::tick() });
        }
        if let Some(kind) = self.links.control.peek().map(|it| it.kind)
            && (kind != CommandKind::Transfer.code() || !self.gives_clients_a_turn())
        {
            return self.links.control.pop();
        }
        if self.time >= self.calendar_at {
            match self.calendar.take(self.time) {
                Ok(command) => return Some(command),
                Err(next) => self.calendar_at = next,
            }
        }
        None
    }

    #[cold]
    fn gives_clients_a_turn(&mut self) -> bool {
        self.transfers = (self.transfers + 1) % (TRANSFERS_PER_TURN + 1);
        self.transfers == 0
    }

    /// Phase changes due by the log's last timestamp are already logged, perhaps by another leader.
    fn follow_calendar(&mut self) {
        self.calendar_at = self.calendar.go_on(self.end.time);
    }

    /// Runs one duty cycle of a single node.
    fn stamp_alone(&mut self) -> usize {
        let mut stamped = 0;
        while self.has_commands() && stamped < COMMANDS_PER_CYCLE && self.has_room() {
            if let Some(command) = self.next_own() {
                self.append(command);
                stamped += 1;
            } else if let run @ 1.. = self.stamp_run(COMMANDS_PER_CYCLE - stamped, None) {
                stamped += run;
            } else {
                break;
            }
        }
        if self.is_tick_due() && self.has_room() {
            self.has_ticked = true;
            self.append(Command::tick());
            stamped += 1;
        }
        stamped
    }

    /// Stamps up to `most` of the gateway's commands straight into the readers' rings, and returns
    /// how many. In a cluster the run ends where the gateway names a term.
    fn stamp_run(&mut self, most: usize, replicator: Option<&mut Writer<LogRecord>>) -> usize {
        let SequencerLinks { gateway, journal, executor, .. } = &mut self.links;
        let NextRecord { next, term, .. } = self.end;
        let stamped = gateway.take_run(most, |commands| {
            let mut count = executor.room_for(journal.room_for(commands.len()));
            if let Some(replicator) = &replicator {
                let fitting = &commands[..replicator.room_for(count)];
                count = fitting.iter().take_while(|it| spoken_for(it).is_none()).count();
            }
            let last = Index(next.0 + count as u64 - 1);
            assert!(last <= LogPosition::INDEX_MAX, "the log ends where indexes do");
            let time = time_of(&commands[..count], self.time, self.time_max);
            self.time = time;
            let received_max = if self.logs_receive_times { time } else { Nanos(0) };
            let record_of = |(nth, command): (usize, &Command)| LogRecord {
                stamp: Stamp { index: Index(next.0 + nth as u64), term, time },
                command: Command { received: command.received.min(received_max), ..*command },
            };
            if let [lone] = &commands[..count] {
                if let Some(replicator) = replicator {
                    replicator.push(record_of((0, lone)));
                }
                journal.push(record_of((0, lone)));
                executor.push(record_of((0, lone)));
                return 1;
            }
            let records = commands[..count].iter().enumerate().map(record_of);
            if let Some(replicator) = replicator {
                replicator.extend(records.clone());
            }
            journal.extend(records.clone());
            executor.extend(records);
            count
        });
        if stamped > 0 {
            self.end = NextRecord { next: Index(next.0 + stamped as u64), term, time: self.time };
            self.taken += stamped as u64;
        }
        stamped
    }

    /// Runs one duty cycle of a cluster member.
    fn take_part(&mut self) -> usize {
        let Some(mut member) = self.member.take() else { return 0 };
        member.executes_ahead = self.mono >= Some(member.executes_ahead_from);
        let work = member.take_part(self);
        assert!(self.member.replace(member).is_none(), "its place has stayed empty");
        work
    }

    /// SAFETY 21: the clock may step back, log time does not.
    fn look_at_clocks(&mut self, now: Now) {
        let passed = now.mono.since(self.mono.unwrap_or(now.mono));
        self.mono = Some(now.mono);
        let utc = self.steps.utc(now);
        self.time = utc.max(Nanos(self.time.0 + passed / 2));
        self.time_max = Nanos(utc.0.saturating_add(self.steps.step_max_ns()));
        if passed > STALL_NS_MIN {
            self.note_stall(passed);
        }
    }

    /// Has a stall reported before any other record, if an auction may end before the requests that
    /// have arrived meanwhile are read.
    #[cold]
    fn note_stall(&mut self, stall_ns: u64) {
        self.look_at_ticks();
        let follows = self.member.as_ref().is_some_and(|member| member.follows());
        let is_timer_near = self.tick_at.since(self.time) <= stall_ns;
        if self.logs_receive_times && is_timer_near && !follows {
            self.stalled_at = Some(Nanos(self.time.0.saturating_sub(stall_ns)));
        }
    }

    /// True if a timer record is due. After it, none is until the executor requests one.
    #[inline]
    fn is_tick_due(&mut self) -> bool {
        self.look_at_ticks();
        self.time >= self.tick_at && !self.has_ticked
    }

    /// When a duty cycle that ends at `now` must be followed by another, without new input. Log
    /// time is no faster than monotone time, unless the clock is set.
    fn next_timer(&self, now: Nanos) -> Nanos {
        let member = self.member.as_deref();
        if member.is_some_and(Member::is_polling) || self.steps.is_holding() {
            return AT_ONCE;
        }
        if member.is_some_and(Member::follows) {
            return Nanos(now.0 + IDLE_NS_MAX);
        }
        let tick_at = if self.has_ticked { NEVER } else { self.tick_at };
        match tick_at.min(self.calendar_at).since(self.time) {
            ns @ 1.. if self.stalled_at.is_none() => Nanos(now.0 + ns.min(IDLE_NS_MAX)),
            _ => AT_ONCE,
        }
    }

    /// Takes the executor's latest timer record request.
    #[inline]
    fn look_at_ticks(&mut self) {
        while let Some(tick_at) = self.links.ticks.pop() {
            self.tick_at = tick_at;
            self.has_ticked = false;
        }
    }

    /// Notes that a record of the leader is the next of the log.
    #[inline]
    fn follow(&mut self, Stamp { index, term, time }: Stamp) {
        assert!(index == self.end.next, "indexes have no gap");
        self.end = NextRecord { next: index.next(), term, time };
        // If this node becomes leader, its timestamps must not go backwards (SAFETY 21).
        self.time = self.time.max(time);
    }

    /// Gives a command the next place in the log.
    #[inline]
    fn stamp(&mut self, command: Command) -> LogRecord {
        assert!(self.end.next <= LogPosition::INDEX_MAX, "the log ends where indexes do");
        self.time = time_of(&[command], self.time, self.time_max);
        self.end.time = self.time;
        let stamp = Stamp { index: self.end.next, term: self.end.term, time: self.end.time };
        self.end.next = self.end.next.next();
        let received_max = if self.logs_receive_times { stamp.time } else { Nanos(0) };
        let received = command.received.min(received_max);
        let record = LogRecord { stamp, command: Command { received, ..command } };
        if let Some(regime) = regime_of(&record) {
            self.logs_receive_times = regime.rules.has(Feature::ReceiveTimes);
        }
        record
    }

    fn append(&mut self, command: Command) {
        let record = self.stamp(command);
        self.links.journal.push(record);
        self.links.executor.push(record);
    }
}

/// The time for these commands' records: `time`, or their latest receive time if that lies between
/// `time` and `time_max`.
#[inline]
fn time_of(commands: &[Command], time: Nanos, time_max: Nanos) -> Nanos {
    let latest = match commands {
        [lone] => time.max(lone.received),
        _ => commands.iter().fold(time, |latest, it| latest.max(it.received)),
    };
    if latest <= time_max { latest } else { time }
}

impl Agent for Sequencer {
    fn name(&self) -> &'static str {
        "sequencer"
    }

    #[inline(always)]
    fn due_at(&mut self, now: Nanos) -> Nanos {
        if self.links.have_input() {
            return AT_ONCE;
        }
        self.member.as_ref().map_or(NEVER, |member| member.due_at(now)).min(self.timer_at)
    }

    /// Only a follower's records come from the replicator.
    #[inline(always)]
    fn has_feedback(&mut self, now: Nanos) -> bool {
        self.member.as_ref().is_some_and(|it| it.follows() && it.due_at(now) == AT_ONCE)
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        if self.member.as_ref().is_some_and(|member| member.follows()) {
            // A follower resets log time to its last record, so that a wrong clock reading has no
            // effect once the clock is corrected.
            self.time = self.end.time;
            self.stalled_at = None;
        } else if !self.links.have_input()
            && now.mono < self.timer_at
            && let Some(member) = self.member.as_mut().filter(|it| it.awaits_only_commit())
        {
            member.look_at_commit();
            member.tell_decided(self.end.next);
            self.timer_at = if member.is_polling() { AT_ONCE } else { self.timer_at };
            return 0;
        }
        self.look_at_clocks(now);
        let work = if self.member.is_some() { self.take_part() } else { self.stamp_alone() };
        if self.taken != self.published[0].0.at() {
            let given = self.given().0;
            self.published[1].0.raise(given);
            self.published[0].0.raise(self.taken);
        }
        self.timer_at = self.next_timer(now.mono);
        work
    }
}

#[cfg(test)]
mod tests;
