//! Which node to connect to next, and when.
//!
//! ```text
//! a session is lost --> the node that was named, or the next in turn --> ... --> a pause --> ...
//!                       \_________ each node once, without a pause _________/
//! ```
//!
//! Inputs -> outputs: how each connection ended in; an address and a pause out.
//! Invariants: between two pauses no address is tried twice, so neither a loop of Redirects nor a
//! redirect to a dead node keeps a client busy. The exception is a newly elected node that names
//! itself, which is tried once more.
//! Limits: [`NODES_MAX`] addresses.
//! Not here: sockets, clocks, sessions.

use crate::config::ClientConfig;
use crate::event::DisconnectReason;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// Most addresses that are tried in turn, those learned from nodes included: a cluster has no more.
const NODES_MAX: usize = 31;

/// How long the first connection to one of several nodes may take to be made: each that takes too
/// long allows the next one twice as much.
const PATIENCE: Duration = Duration::from_millis(100);
const PATIENCE_MAX: Duration = Duration::from_secs(5);

/// A node that did not answer is left out for so many times as long as was waited for it.
const SILENCE_FACTOR: u32 = 8;

/// With several nodes a pause is at most this part of the time without a session: an election that
/// took 100 ms is noticed 6 ms later at most.
const AWAY_PART: u32 = 16;

/// A session that was lost sooner is not worth another attempt without a pause.
const LASTING: Duration = Duration::from_millis(10);

/// Whom a client lets nodes of a cluster send it to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Follow {
    /// To the addresses in [`ClientConfig::addrs`]. Where a node names another one, these are tried
    /// in turn.
    #[default]
    Configured,
    /// Anywhere. Addresses that nodes name are then tried in turn as well, so that one of a
    /// cluster's is enough to begin with.
    Any,
}

struct Node {
    addr: SocketAddr,
    /// How long a connection to it may take to be made.
    patience: Duration,
    /// It did not answer, and is left out until then.
    silent_until: Option<Instant>,
    /// How often it was asked since the last pause.
    asked: u32,
}

impl Node {
    fn new(addr: SocketAddr) -> Self {
        Self { addr, patience: PATIENCE, silent_until: None, asked: 0 }
    }

    fn is_due(&self, now: Instant) -> bool {
        self.asked == 0 && self.silent_until.is_none_or(|until| until <= now)
    }
}

/// The way to the node that leads.
pub(crate) struct Route {
    nodes: Vec<Node>,
    follow: Follow,
    /// Whose turn it is.
    turn: usize,
    /// Whose turn it is to be asked while another one is silent.
    beside: usize,
    /// Whom to ask instead.
    named: Option<usize>,
    /// The address tried last.
    at: Option<usize>,
    backoff: Backoff,
}

/// Pauses between attempts: doubling, up to a quarter more or less by chance, so that clients that
/// lost one engine do not come back in step.
struct Backoff {
    min_ms: u32,
    max_ms: u32,
    next_ms: u32,
    random: u64,
}

impl Backoff {
    fn pause(&mut self, longest: Option<Duration>) -> Duration {
        let base_us = u64::from(self.next_ms) * 1_000;
        self.next_ms = self.next_ms.saturating_mul(2).clamp(1, self.max_ms.max(1));
        let longest_us = longest.map_or(u64::MAX, |longest| longest.as_micros() as u64);
        let base_us = base_us.min(longest_us.max(u64::from(self.min_ms) * 1_000));
        // xorshift64 (Marsaglia 2003).
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        Duration::from_micros(base_us * 3 / 4 + self.random % (base_us / 2 + 1))
    }
}

/// How a connection ended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ended {
    pub(crate) reason: DisconnectReason,
    /// For how long it had carried the session; None if it never did.
    pub(crate) served: Option<Duration>,
    /// For how long there has been no session.
    pub(crate) away: Duration,
}

impl Route {
    /// Begins at the first of the addresses.
    ///
    /// # Panics
    /// If there is none.
    pub(crate) fn new(config: &ClientConfig, follow: Follow) -> Self {
        assert!(!config.addrs.is_empty(), "a client has somewhere to go");
        let seed = config.session.0.iter().fold(0u64, |seed, byte| {
            seed.wrapping_mul(0x100_0000_01b3).wrapping_add(u64::from(*byte))
        });
        let (min_ms, max_ms) = (config.backoff_min_ms, config.backoff_max_ms);
        let mut nodes = Vec::with_capacity(NODES_MAX.max(config.addrs.len()));
        nodes.extend(config.addrs.iter().copied().map(Node::new));
        Self {
            nodes,
            follow,
            turn: 0,
            beside: 0,
            named: None,
            at: None,
            backoff: Backoff { min_ms, max_ms, next_ms: min_ms, random: seed | 1 },
        }
    }

    /// The address that was asked last.
    pub(crate) fn address(&self) -> Option<SocketAddr> {
        self.at.map(|at| self.nodes[at].addr)
    }

    /// The connect timeout; unlimited if there is no other address.
    pub(crate) fn patience(&self) -> Duration {
        match self.at {
            Some(at) if self.nodes.len() > 1 => self.nodes[at].patience,
            _ => Duration::MAX,
        }
    }

    /// Whom to connect to now.
    pub(crate) fn next(&mut self, now: Instant) -> SocketAddr {
        let at = self.named.take().unwrap_or_else(|| {
            let (turn, count) = (self.turn, self.nodes.len());
            let mut in_turn = (turn..turn + count).map(|n| n % count);
            let due = in_turn.find(|at| self.nodes[*at].is_due(now));
            let at = due.unwrap_or(turn % count);
            self.turn = at + 1;
            at
        });
        self.nodes[at].asked += 1;
        self.at = Some(at);
        self.nodes[at].addr
    }

    /// The connection to the address asked last is over, or could not be made: how long to wait
    /// before the next attempt.
    pub(crate) fn after(&mut self, ended: &Ended, now: Instant) -> Duration {
        let Some(at) = self.at else { return Duration::ZERO };
        let reason = ended.reason;
        if ended.served.is_some() {
            self.rest();
            self.backoff.next_ms = self.backoff.min_ms;
            self.nodes[at].patience = PATIENCE;
            // Try the lost node last: the others may know the new leader.
            let says_who = matches!(reason, DisconnectReason::NewLeader(_));
            self.nodes[at].asked = u32::from(self.nodes.len() > 1 && !says_who);
        }
        let is_ready = match reason {
            DisconnectReason::Redirected(to) | DisconnectReason::NewLeader(to) => {
                self.named = self.known(to).filter(|to| {
                    let node = &self.nodes[*to];
                    node.is_due(now) || *to == at && node.asked == 1
                });
                self.named.is_some() || self.is_anybody_due(now)
            }
            // It leads, and has not missed the last connection yet.
            DisconnectReason::AlreadyEstablished => {
                self.named = Some(at);
                false
            }
            DisconnectReason::Io(ErrorKind::TimedOut)
            | DisconnectReason::AnswerTimeout
            | DisconnectReason::KeepaliveTimeout => {
                self.leave_out(at, now);
                self.is_anybody_due(now)
            }
            _ => self.is_anybody_due(now),
        };
        let is_fleeting = ended.served.is_some_and(|served| served < LASTING);
        if is_ready && !is_fleeting { Duration::ZERO } else { self.pause(ended.away) }
    }

    /// True if there is more than one node to go to.
    pub(crate) fn has_others(&self) -> bool {
        self.nodes.len() > 1
    }

    /// Whom to ask while the node at the last address is silent: each of the others in turn.
    pub(crate) fn beside(&mut self) -> Option<SocketAddr> {
        let (here, count) = (self.address()?, self.nodes.len());
        let mut in_turn = (self.beside..self.beside + count).map(|n| n % count);
        let at = in_turn.find(|at| self.nodes[*at].addr != here)?;
        self.beside = at + 1;
        Some(self.nodes[at].addr)
    }

    /// One that was asked so is where the client is connected to now.
    pub(crate) fn arrive(&mut self, addr: SocketAddr) {
        self.at = self.nodes.iter().position(|node| node.addr == addr);
        let at = self.at.expect("only known nodes are asked");
        self.nodes[at].asked += 1;
        self.named = None;
    }

    fn is_anybody_due(&self, now: Instant) -> bool {
        self.nodes.iter().any(|node| node.is_due(now))
    }

    /// Adds a node, unless it is known or there are [`NODES_MAX`].
    pub(crate) fn add(&mut self, addr: SocketAddr) {
        if self.nodes.len() < NODES_MAX && self.nodes.iter().all(|node| node.addr != addr) {
            self.nodes.push(Node::new(addr));
        }
    }

    /// The next attempt goes to the address that was asked last.
    pub(crate) fn stay(&mut self) {
        self.named = self.at;
    }

    /// Where an address stands among the nodes, if it may be asked.
    fn known(&mut self, addr: SocketAddr) -> Option<usize> {
        let at = self.nodes.iter().position(|node| node.addr == addr);
        let may_learn = self.follow == Follow::Any && self.nodes.len() < NODES_MAX;
        if at.is_none() && may_learn {
            self.nodes.push(Node::new(addr));
            return Some(self.nodes.len() - 1);
        }
        at
    }

    fn leave_out(&mut self, at: usize, now: Instant) {
        let node = &mut self.nodes[at];
        node.silent_until = Some(now + SILENCE_FACTOR * node.patience);
        node.patience = (2 * node.patience).min(PATIENCE_MAX);
    }

    fn pause(&mut self, away: Duration) -> Duration {
        self.rest();
        let longest = (self.nodes.len() > 1).then_some(away / AWAY_PART);
        self.backoff.pause(longest)
    }

    /// From here on every node may be asked once more.
    fn rest(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.asked = 0);
    }
}

#[cfg(test)]
mod tests;
