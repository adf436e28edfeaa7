//! Counts what orders and idle time cost a node.
//!
//! The tiles poll. For a traced order they take turns, each until it is idle, so no count depends
//! on a race. Packets are counted while the nodes run freely, because the kernel's timers cannot be
//! stopped.

use crate::Counts;
use crate::cluster::{Cluster, Setup, TRANSPORTS, Tiles};
use crate::tracer::{Background, Burst, Node, StoppedClock, Target, name_of};
use anyhow::{Context, Result, ensure};
use gavel_benches::orders::Flow;
use gavel_client::Encryption;
use gavel_io::cpu;
use gavel_lab::load::Sessions;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

/// The traced orders. The cheapest one counts, because a timer may have been due during the others.
const TRIALS: usize = 3;
const UNTRACED_ORDERS: usize = 1_000;
/// The sessions that send an order at once.
const SESSIONS: u8 = 32;
/// Ticks of the peer network before the counts. In them the members find out that datagrams arrive.
/// They also outlast the members' probes of each other's order ports: the kernel completes such a
/// handshake 200 ms after the probing thread was stopped, and the gateway then accepts it.
const FIRST_TICKS: usize = 5;
/// The idle time that is traced. It holds one tick of the peer network and ten heartbeats; a whole
/// second takes minutes to step through.
const IDLE_TIME: Duration = Duration::from_millis(100);
const IDLE_STEPS: u32 = 50;
/// An order is answered within this many turns of each node.
const TURNS_MAX: usize = 20;
/// After so many turns at one moment, an agent that runs without work is only polling.
const CONTROL_TURNS_MAX: usize = 32;
/// The time in which the members find out that datagrams bypass the kernel.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The members must bear with being traced, which can take seconds.
const PATIENCE: &str = "lease_ms = 30_000
election_ms = 30_000
election_ms_max = 30_000
";
const ROLES: [&str; 2] = ["primary", "standby"];

/// Counts under the names of their rows.
type Rows = Vec<(String, Counts)>;

/// Counts all cases whose name contains `only`.
pub(crate) fn count(gaveld: &Path, only: &str) -> Result<Rows> {
    // A step is several times as fast if tracer and nodes share a CPU.
    cpu::pin_current(*cpu::allowed_cpus().first().context("no CPU")?)?;
    let timing = &format!("heartbeat_ms = 100\n{PATIENCE}");
    let tiles = Tiles::One("yield");
    let encryption = Encryption::Plaintext;
    let usual = Setup { gaveld, transport: "epoll", nodes: 3, tiles, timing, encryption };
    let appliance = |name| Setup { transport: "xdp", tiles: Tiles::Named(name), ..usual };
    type Count = fn(&mut Traced) -> Result<Rows>;
    let mut cases =
        Vec::from_iter(TRANSPORTS.map(|transport| {
            (transport, Setup { transport, ..usual }, 1, order_and_idle as Count)
        }));
    cases.extend([
        ("single node", Setup { nodes: 1, ..usual }, 1, order_and_idle as Count),
        ("epoll with TLS", Setup { encryption: Encryption::Always, ..usual }, 1, orders),
        ("32 orders at once", usual, SESSIONS, orders),
        ("appliance of 4 cores", appliance("appliance-trial-4"), 1, orders),
        ("appliance of 8 cores", appliance("appliance-trial-8"), 1, orders),
        // With the default interval of heartbeats.
        ("idle 100 ms", Setup { timing: PATIENCE, ..usual }, 1, idle_time),
    ]);
    let mut rows = Vec::new();
    for (case, setup, sessions, count) in cases.into_iter().filter(|case| case.0.contains(only)) {
        let found =
            Traced::start(setup, sessions).and_then(|mut it| count(&mut it)).context(case)?;
        rows.extend(found.into_iter().map(|(role, counts)| (format!("{case}, {role}"), counts)));
    }
    Ok(rows)
}

/// Nodes whose background threads are stopped, and sessions with the primary.
struct Traced {
    flows: Vec<Flow>,
    /// The primary's is first.
    processes: Vec<u32>,
    targets: Vec<Target>,
    backgrounds: Vec<Background>,
    _cluster: Cluster,
}

impl Traced {
    fn start(setup: Setup<'_>, sessions: u8) -> Result<Self> {
        let cluster = Cluster::start(setup)?;
        let flows = (1..=sessions).map(|number| cluster.session(number));
        let mut flows = flows.collect::<Result<Vec<_>>>()?;
        let flow = &mut flows[0];
        let processes = cluster.processes(flow)?;
        let began = Instant::now();
        flow.one_at_a_time(UNTRACED_ORDERS, drop)?;
        while setup.transport == "xdp" && !bypasses(flow, &processes)? {
            ensure!(began.elapsed() < TIMEOUT, "the appends do not bypass the kernel");
        }
        let backgrounds = processes.iter().copied().map(Background::stop);
        let backgrounds = backgrounds.collect::<Result<Vec<_>>>()?;
        for _ in 0..FIRST_TICKS {
            backgrounds.iter().try_for_each(Background::tick)?;
            flow.one_at_a_time(100, drop)?;
        }
        let targets = processes.iter().copied().map(Target::find).collect::<Result<_>>()?;
        Ok(Self { flows, processes, targets, backgrounds, _cluster: cluster })
    }

    fn stop_nodes(&self) -> Result<Vec<Node>> {
        self.targets.iter().map(Target::stop_when_idle).collect()
    }

    /// What each node does for one resting order of each session.
    fn trace_orders(&mut self) -> Result<Vec<Vec<WakeUp>>> {
        // The timers that have expired during the last trial run now.
        let warm_up = (100 / self.flows.len()).next_multiple_of(2);
        self.flows.iter_mut().try_for_each(|flow| flow.one_at_a_time(warm_up, drop))?;
        let mut nodes = self.stop_nodes()?;
        for flow in &mut self.flows {
            ensure!(flow.submit(Instant::now())?, "the session has no room");
            flow.flush();
        }
        let clock = StoppedClock::now()?;
        let mut wake_ups: Vec<_> = nodes.iter().map(|_| Vec::new()).collect();
        for (turn, at) in (0..nodes.len()).cycle().enumerate() {
            ensure!(turn < TURNS_MAX * nodes.len(), "the traced order gets no answer");
            let bursts = nodes[at].run_until_idle(&clock)?;
            wake_ups[at].extend((!bursts.is_empty()).then_some(bursts));
            self.flows.iter_mut().try_for_each(|flow| flow.poll(&mut drop).map(drop))?;
            if self.flows.iter().all(|flow| flow.waiting() == 0) {
                break;
            }
        }
        drop(nodes);
        self.flows.iter_mut().try_for_each(|flow| flow.one_at_a_time(1, drop))?;
        Ok(wake_ups)
    }
}

/// The bursts of a node's tiles, from finding packets until all are idle.
type WakeUp = Vec<Burst>;

fn orders(traced: &mut Traced) -> Result<Rows> {
    let is_lone = traced.flows.len() == 1;
    let packets = is_lone.then(|| per_order(&mut traced.flows[0], &traced.processes, packets_of));
    let packets = packets.transpose()?;
    let trials = (0..TRIALS).map(|_| traced.trace_orders()).collect::<Result<Vec<_>>>()?;
    let row = |(at, role): (usize, &str)| {
        let counts = trials.iter().map(|trial| of_order(&trial[at], is_lone));
        let least = counts.min_by_key(|it| (it.system_calls.len(), it.instructions));
        let packets = packets.as_ref().map_or(0.0, |packets| packets[at]);
        (role.to_owned(), Counts { packets, ..least.unwrap_or_default() })
    };
    Ok(ROLES.into_iter().take(traced.processes.len()).enumerate().map(row).collect())
}

fn order_and_idle(traced: &mut Traced) -> Result<Rows> {
    let mut rows = orders(traced)?;
    let mut nodes = traced.stop_nodes()?;
    let clock = StoppedClock::now()?;
    settle(&mut nodes, &clock)?;
    for (node, role) in nodes.iter_mut().zip(ROLES) {
        rows.push((format!("idle {role}"), sum(&[&node.run_first_tile(&clock)?])));
    }
    Ok(rows)
}

/// The lesser counts of two periods, because work that is due once a second may fall into one.
fn idle_time(traced: &mut Traced) -> Result<Rows> {
    let mut nodes = traced.stop_nodes()?;
    let mut clock = StoppedClock::now()?;
    settle(&mut nodes, &clock)?;
    let mut rows = idle_period(traced, &mut nodes, &mut clock)?;
    for ((_, least), (_, next)) in rows.iter_mut().zip(idle_period(traced, &mut nodes, &mut clock)?)
    {
        least.instructions = least.instructions.min(next.instructions);
        least.largest_turn = least.largest_turn.min(next.largest_turn);
    }
    Ok(rows)
}

/// The work of timers in [`IDLE_TIME`] without orders, beyond that of idle turns.
fn idle_period(traced: &Traced, nodes: &mut [Node], clock: &mut StoppedClock) -> Result<Rows> {
    let idle = nodes.iter_mut().map(|node| Ok(node.run_first_tile(clock)?.instructions));
    let idle = idle.collect::<Result<Vec<_>>>()?;
    let mut turns = vec![Vec::new(); nodes.len()];
    traced.backgrounds.iter().try_for_each(Background::tick)?;
    for _ in 0..IDLE_STEPS {
        clock.advance(IDLE_TIME / IDLE_STEPS);
        turns.iter_mut().zip(settle(nodes, clock)?).for_each(|(all, more)| all.extend(more));
    }
    let row = |((role, turns), idle): ((&str, Vec<u64>), u64)| {
        let instructions = turns.iter().map(|turn| turn.saturating_sub(idle)).sum();
        let largest_turn = turns.into_iter().max().unwrap_or(0);
        (role.to_owned(), Counts { instructions, largest_turn, ..Counts::default() })
    };
    Ok(ROLES.into_iter().zip(turns).zip(idle).map(row).collect())
}

/// Steps nodes of one tile until none has work. Returns the instructions of each node's turns.
fn settle(nodes: &mut [Node], clock: &StoppedClock) -> Result<Vec<Vec<u64>>> {
    let mut turns = vec![Vec::new(); nodes.len()];
    let mut idle_in_a_row = 0;
    for at in (0..nodes.len()).cycle().take((TURNS_MAX + CONTROL_TURNS_MAX) * nodes.len()) {
        let burst = nodes[at].run_first_tile(clock)?;
        // A tile yields after each control frame too, but reads UTC for it.
        let may_have_frames = burst.clock_readings > 1 && turns[at].len() < CONTROL_TURNS_MAX;
        idle_in_a_row = if burst.has_worked() || may_have_frames { 0 } else { idle_in_a_row + 1 };
        turns[at].extend(burst.turns);
        if idle_in_a_row == nodes.len() {
            return Ok(turns);
        }
    }
    anyhow::bail!("the nodes keep each other busy")
}

fn of_order(wake_ups: &[WakeUp], is_lone: bool) -> Counts {
    let bursts = Vec::from_iter(wake_ups.iter().flatten());
    let mut counts = Counts { wake_ups: wake_ups.len() as u64, ..sum(&bursts) };
    counts.hops = (bursts.len() - wake_ups.len()) as u64;
    if let (true, [first, later @ ..]) = (is_lone, wake_ups) {
        counts.to_first_send = sends(first).first().copied().unwrap_or(0);
        counts.to_report = later.last().and_then(|last| sends(last).pop()).unwrap_or(0);
    }
    counts
}

/// The instructions of all tiles from a wake-up to each of its sends.
fn sends(wake_up: &[Burst]) -> Vec<u64> {
    let (mut sends, mut before) = (Vec::new(), 0);
    for burst in wake_up {
        sends.extend(burst.sends().map(|instructions| before + instructions));
        before += burst.instructions;
    }
    sends
}

fn sum(bursts: &[&Burst]) -> Counts {
    let calls = bursts.iter().flat_map(|burst| &burst.system_calls);
    let code_lines = BTreeSet::from_iter(bursts.iter().flat_map(|burst| &burst.code_lines));
    Counts {
        system_calls: calls.map(|(number, _)| name_of(*number)).collect(),
        clock_readings: bursts.iter().map(|burst| burst.clock_readings).sum(),
        code_lines: code_lines.len() as u64,
        instructions: bursts.iter().map(|burst| burst.instructions).sum(),
        ..Counts::default()
    }
}

/// True if the primary's kernel sends next to no TCP segments for an order.
fn bypasses(flow: &mut Flow, processes: &[u32]) -> Result<bool> {
    Ok(per_order(flow, processes, kernel_segments_of)?[0] < 0.1)
}

/// How much a counter of each process grows with one order, to one decimal.
fn per_order(flow: &mut Flow, processes: &[u32], of: fn(u32) -> Result<u64>) -> Result<Vec<f64>> {
    let read = || processes.iter().copied().map(of).collect::<Result<Vec<_>>>();
    let before = read()?;
    flow.one_at_a_time(UNTRACED_ORDERS, drop)?;
    let growth = read()?.into_iter().zip(before).map(|(after, before)| after - before);
    Ok(growth.map(|it| (10.0 * it as f64 / UNTRACED_ORDERS as f64).round() / 10.0).collect())
}

/// The packets that the interfaces in a process's namespace have received and sent.
fn packets_of(process: u32) -> Result<u64> {
    const COLUMNS: [usize; 2] = [1, 9];
    let text = fs::read_to_string(format!("/proc/{process}/net/dev"))?;
    let mut packets = 0;
    for (_, counters) in text.lines().filter_map(|line| line.split_once(':')) {
        for column in COLUMNS {
            packets +=
                counters.split_whitespace().nth(column).unwrap_or_default().parse::<u64>()?;
        }
    }
    Ok(packets)
}

fn kernel_segments_of(process: u32) -> Result<u64> {
    let text = fs::read_to_string(format!("/proc/{process}/net/snmp"))?;
    let mut rows = text.lines().filter(|line| line.starts_with("Tcp:")).map(|line| line.split(' '));
    let (names, values) = rows.next().zip(rows.next()).context("no counters of TCP")?;
    let (_, sent) = names.zip(values).find(|it| it.0 == "OutSegs").context("no OutSegs")?;
    Ok(sent.parse()?)
}
