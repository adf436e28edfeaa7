//! Events for what changes in a cluster: a new leader, no leader, a silent peer, a node's health.
//!
//! Inputs -> outputs: the member's status, every [`EVERY`] -> events.
//! Invariants: a trouble is logged once, when it has lasted [`TROUBLE_LOOKS`].
//! Limits: a leader that comes and goes between two looks shows only in the term.

use crate::control::{self, Answer, Request, Status};
use crate::events::{self, Kind};
use crate::say;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

const EVERY: Duration = Duration::from_secs(1);
/// More than an election or a restart takes.
const TROUBLE_LOOKS: u64 = 5;

const NO_LEADER: &str = "no leader is known. A majority must run, and reach each other by TCP and UDP \
    at the addresses in cluster.peers. A new cluster needs all of its nodes, at most one of them with a \
    log. If the others have a leader, it cannot reach this node, or another node has this id";

/// Watches the member on this directory until the process ends.
pub(crate) fn log_changes(data: &Path) {
    let (data, mut seen) = (data.to_owned(), Seen::default());
    let spawned = std::thread::Builder::new().name("gavel-changes".into()).spawn(move || {
        loop {
            std::thread::park_timeout(EVERY);
            let Ok(Answer::Status(status)) = control::ask(&data, Request::Status) else { continue };
            let peers: Vec<_> = status.peers.iter().map(|peer| (peer.node, peer.answers)).collect();
            let leader = seen.leader(status.leader, status.term);
            let health = health(seen.status.replace(status.clone()).as_ref(), &status);
            for (kind, message) in leader.into_iter().chain(seen.peers(&peers)).chain(health) {
                events::emit(kind, &message);
            }
        }
    });
    if let Err(error) = spawned {
        say::event!(HostLimit, "no thread to log changes of the leader: {error}");
    }
}

fn health(before: Option<&Status>, now: &Status) -> Vec<(Kind, String)> {
    let mut events = Vec::new();
    if before.and_then(|it| it.impaired.as_ref()) != now.impaired.as_ref() {
        events.push(match &now.impaired {
            Some(why) => (Kind::Impaired, format!("this node avoids leading: {why}")),
            None => (Kind::Recovered, "this node may lead again".into()),
        });
    }
    let Some(before) = before else { return events };
    if (1..now.matching_rules).contains(&before.matching_rules) {
        let message = format!("the matching rules are at version {}", now.matching_rules);
        events.push((Kind::RulesUpgraded, message));
    }
    let (old, new) = (&before.verification, &now.verification);
    if new.differing.is_empty() && (!old.differing.is_empty() || new.mismatches > old.mismatches) {
        events.push((Kind::Verified, format!("no member differs at record {}", new.index)));
    }
    events
}

#[derive(Default)]
struct Seen {
    status: Option<Status>,
    /// With its term.
    leader: Option<(u8, u64)>,
    /// Looks in a row without a leader, and without an answer of each peer.
    leaderless: u64,
    silent: BTreeMap<u8, u64>,
}

impl Seen {
    fn leader(&mut self, leader: Option<u8>, term: u64) -> Option<(Kind, String)> {
        let before = std::mem::replace(&mut self.leader, leader.map(|node| (node, term)));
        let Some(node) = leader else {
            self.leaderless += 1;
            return (self.leaderless == TROUBLE_LOOKS).then(|| (Kind::NoLeader, NO_LEADER.into()));
        };
        self.leaderless = 0;
        (before != self.leader)
            .then(|| (Kind::Leader, format!("node {node} leads, in term {term}")))
    }

    /// Only a leader has peers; each comes with whether it answers.
    fn peers(&mut self, peers: &[(u8, bool)]) -> Vec<(Kind, String)> {
        let (before, mut events) = (std::mem::take(&mut self.silent), Vec::new());
        for (node, answers) in peers.iter().copied() {
            let looks = before.get(&node).copied().unwrap_or(0);
            self.silent.insert(node, if answers { 0 } else { looks + 1 });
            if answers && looks >= TROUBLE_LOOKS {
                events.push((Kind::PeerBack, format!("node {node} answers again")));
            } else if !answers && looks + 1 == TROUBLE_LOOKS {
                let message = format!(
                    "node {node} does not answer. Check that it runs, that its address in \
                     cluster.peers is right, and that TCP and UDP reach it"
                );
                events.push((Kind::PeerSilent, message));
            }
        }
        events
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_trouble_is_no_event_and_a_long_one_is_one() {
        let (mut seen, mut kinds) = (Seen::default(), Vec::new());
        for (is_well, looks) in [(false, TROUBLE_LOOKS - 1), (true, 3), (false, 50), (true, 3)] {
            for _ in 0..looks {
                let leader = seen.leader(is_well.then_some(1), 7);
                kinds.extend(leader.into_iter().chain(seen.peers(&[(2, is_well)])).map(|it| it.0));
            }
        }
        assert_eq!(
            kinds,
            [Kind::Leader, Kind::NoLeader, Kind::PeerSilent, Kind::Leader, Kind::PeerBack]
        );
    }
}
