//! Which node to connect to next, and when.
//!
//! ```text
//! a session is lost --> the node that was named, or the next in turn --> ... --> a pause --> ...
//!                       \_________ each node once, without a pause _________/
//! ```
//!
//! Inputs -> outputs: how each connection ended -> the next address, and the pause before trying
//! it.
//! Invariants: between two pauses no address is tried twice, so neither a loop of Redirects nor a
//! redirect to a dead node keeps a client busy. The exception is a newly elected node that names
//! itself, which is tried once more.
//! Limits: [`NODES_MAX`] addresses.
//! Not here: sockets, clocks, sessions.

use crate::config::ClientConfig;
use crate::event::DisconnectReason;
use gavel_types::Random;
use std::hash::{BuildHasher, RandomState};
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// Most addresses that are tried in turn, those learned from nodes included: a cluster has no more.
const NODES_MAX: usize = 31;

/// The initial connect timeout for each of several nodes. It doubles with each timeout of that
/// node.
const TIMEOUT: Duration = Duration::from_millis(100);
const TIMEOUT_MAX: Duration = Duration::from_secs(5);

/// A node that did not answer is skipped for this multiple of its connect timeout.
const SILENCE_FACTOR: u32 = 8;

/// With several nodes, a pause is at most the time without a session divided by this: an election
/// that took 100 ms is noticed at most 6 ms later.
const AWAY_PART: u32 = 16;

/// If a session is lost sooner than this after it was established, the client pauses before it
/// reconnects.
const LASTING: Duration = Duration::from_millis(10);

/// Which redirects from a cluster's nodes a client follows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Follow {
    /// Only those to addresses in [`ClientConfig::addrs`]. If a node names another address, the
    /// configured ones are tried in turn.
    #[default]
    Configured,
    /// All of them. Addresses that nodes name join those that are tried in turn, so one address of
    /// a cluster is enough to begin with.
    Any,
}

struct Node {
    addr: SocketAddr,
    /// The node's connect timeout.
    patience: Duration,
    /// After a timeout, the node is skipped until this time.
    silent_until: Option<Instant>,
    /// Connection attempts to the node since the last pause.
    asked: u32,
}

impl Node {
    fn new(addr: SocketAddr) -> Self {
        Self { addr, patience: TIMEOUT, silent_until: None, asked: 0 }
    }

    fn is_due(&self, now: Instant) -> bool {
        self.asked == 0 && self.silent_until.is_none_or(|until| until <= now)
    }
}

/// Chooses the nodes to connect to, in search of the leader.
pub(crate) struct Route {
    nodes: Vec<Node>,
    follow: Follow,
    /// The next position in the round-robin order of connection attempts.
    turn: usize,
    /// The next position in the round-robin order of probes.
    beside: usize,
    /// A node to try next, out of turn, such as the target of a redirect.
    named: Option<usize>,
    /// The address tried last.
    at: Option<usize>,
    backoff: Backoff,
}

/// Exponential backoff with a jitter of 25% either way, so that clients that lost the same engine
/// do not reconnect in step.
struct Backoff {
    min_ms: u32,
    max_ms: u32,
    next_ms: u32,
    random: Random,
}

impl Backoff {
    fn pause(&mut self, longest: Option<Duration>) -> Duration {
        let base_us = u64::from(self.next_ms) * 1_000;
        self.next_ms = self.next_ms.saturating_mul(2).clamp(1, self.max_ms.max(1));
        let longest_us = longest.map_or(u64::MAX, |longest| longest.as_micros() as u64);
        let base_us = base_us.min(longest_us.max(u64::from(self.min_ms) * 1_000));
        Duration::from_micros(base_us * 3 / 4 + self.random.below(base_us / 2 + 1))
    }
}

/// How a connection ended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ended {
    pub(crate) reason: DisconnectReason,
    /// How long the connection had carried the session; `None` if it never did.
    pub(crate) served: Option<Duration>,
    /// For how long there has been no session.
    pub(crate) away: Duration,
}

impl Route {
    /// Begins at the first of the addresses.
    ///
    /// # Panics
    /// If there is no address.
    pub(crate) fn new(config: &ClientConfig, follow: Follow) -> Self {
        assert!(!config.addrs.is_empty(), "a client has somewhere to go");
        // The seed is new each time, so that no session is always the first to reconnect.
        let seed = RandomState::new().hash_one(config.session.0);
        let min_ms = config.backoff_min_ms;
        let max_ms = config.backoff_max_ms;
        let mut nodes = Vec::with_capacity(NODES_MAX.max(config.addrs.len()));
        nodes.extend(config.addrs.iter().copied().map(Node::new));
        Self {
            nodes,
            follow,
            turn: 0,
            beside: 0,
            named: None,
            at: None,
            backoff: Backoff { min_ms, max_ms, next_ms: min_ms, random: Random::new(seed) },
        }
    }

    /// The address that was tried last.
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

    /// The address to connect to now.
    pub(crate) fn next(&mut self, now: Instant) -> SocketAddr {
        let at = self.named.take().unwrap_or_else(|| {
            let turn = self.turn;
            let count = self.nodes.len();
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

    /// Records that the last connection has ended or failed, and returns how long to wait before
    /// the next attempt.
    pub(crate) fn after(&mut self, ended: &Ended, now: Instant) -> Duration {
        let Some(at) = self.at else { return Duration::ZERO };
        let reason = ended.reason;
        if ended.served.is_some() {
            self.rest();
            self.backoff.next_ms = self.backoff.min_ms;
            self.nodes[at].patience = TIMEOUT;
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
            // The node is the leader, and has not noticed yet that the previous connection is gone.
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

    /// The next node to probe while the current one is silent: each of the others in turn.
    pub(crate) fn beside(&mut self) -> Option<SocketAddr> {
        let here = self.address()?;
        let count = self.nodes.len();
        let mut in_turn = (self.beside..self.beside + count).map(|n| n % count);
        let at = in_turn.find(|at| self.nodes[*at].addr != here)?;
        self.beside = at + 1;
        Some(self.nodes[at].addr)
    }

    /// Records that the client has moved to a probed node.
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

    /// Replaces the nodes. The one tried last and the one to try next stay.
    pub(crate) fn replace(&mut self, addrs: &[SocketAddr]) {
        let kept = [self.at, self.named].map(|at| at.map(|at| self.nodes[at].addr));
        self.nodes.retain(|node| addrs.contains(&node.addr) || kept.contains(&Some(node.addr)));
        addrs.iter().for_each(|addr| self.add(*addr));
        [self.at, self.named] =
            kept.map(|addr| self.nodes.iter().position(|node| Some(node.addr) == addr));
    }

    /// Directs the next attempt to the address that was tried last.
    pub(crate) fn stay(&mut self) {
        self.named = self.at;
    }

    /// The index of the node with this address. An unknown address is added under [`Follow::Any`],
    /// if there is room; otherwise `None`.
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
        node.patience = (2 * node.patience).min(TIMEOUT_MAX);
    }

    fn pause(&mut self, away: Duration) -> Duration {
        self.rest();
        let longest = (self.nodes.len() > 1).then_some(away / AWAY_PART);
        self.backoff.pause(longest)
    }

    /// Starts a new round, in which every node may be tried once more.
    fn rest(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.asked = 0);
    }
}

#[cfg(test)]
mod tests;
