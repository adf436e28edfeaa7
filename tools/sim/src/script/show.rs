//! The commands that print the cluster's state.

use super::command::Stop;
use super::words::Words;
use super::world::World;
use gavel_raft::memory::{Cargo, Entry, Envelope, Host, Payload};
use gavel_raft::{Body, NodeSet, PeerState, Role};
use gavel_types::NodeId;

/// Nodes, separated by commas.
pub(super) fn list(nodes: NodeSet) -> String {
    nodes.to_string().replace(' ', ",")
}

pub(super) fn or_none(value: Option<impl ToString>) -> String {
    value.map_or(String::from("none"), |value| value.to_string())
}

/// A node's role in a word.
pub(super) fn role(role: Role) -> &'static str {
    match role {
        Role::Follower => "follower",
        Role::PreCandidate => "pre-candidate",
        Role::Candidate => "candidate",
        Role::Leader => "leader",
    }
}

/// The name of a leader's replication state for a member.
pub(super) fn pace(pace: PeerState) -> &'static str {
    match pace {
        PeerState::Probe => "probe",
        PeerState::Replicate => "replicate",
        PeerState::Snapshot => "snapshot",
    }
}

/// A node's log as run-length encoded terms: `1x3,2`.
pub(super) fn log(host: &Host) -> String {
    let base = host.raft.log().base().index.0 as usize;
    let show = |run: &[Entry]| match run.len() {
        1 => run[0].term.0.to_string(),
        count => format!("{}x{count}", run[0].term.0),
    };
    let entries = host.entries.get(base..).unwrap_or_default();
    let runs: Vec<String> = entries.chunk_by(|a, b| a.term == b.term).map(show).collect();
    if runs.is_empty() { String::from("empty") } else { runs.join(",") }
}

/// A named read's result: its index, `failed` or `waiting`.
pub(super) fn read(world: &World, name: &str) -> Option<String> {
    let (node, context) = *world.reads.get(name)?;
    let answer = world
        .cluster
        .host(node)
        .and_then(|host| host.reads.iter().find(|answer| answer.context == context).copied());
    Some(match answer {
        None => String::from("waiting"),
        Some(answer) => answer.index.map_or(String::from("failed"), |index| index.to_string()),
    })
}

pub(super) fn run(world: &World, name: &str, words: &mut Words<'_>) -> Result<String, Stop> {
    let lines: Vec<String> = match name {
        "wire" => {
            let meant = super::command::filter(words)?.take(&mut world.cluster.wire.clone());
            meant.iter().map(message).collect()
        }
        "reads" => {
            let line = |it: &String| format!("{it}: {}", read(world, it).unwrap_or_default());
            world.reads.keys().map(line).collect()
        }
        _ => {
            let named = words.nodes()?;
            let nodes = if named.is_empty() { world.everybody() } else { named };
            nodes.iter().flat_map(|id| of_node(world, name, id)).collect()
        }
    };
    Ok(lines.join("\n"))
}

fn of_node(world: &World, name: &str, id: NodeId) -> Vec<String> {
    let Some(host) = world.cluster.host(id) else { return vec![format!("{id}: down")] };
    let raft = &host.raft;
    let of_peer = |other: NodeId| {
        let peer = raft.peer(other)?;
        let pace = pace(peer.state);
        let flying = peer.in_flight();
        let received = peer.received;
        let durable = peer.durable;
        let next = peer.next;
        let progress = format!("received={received} durable={durable} next={next}");
        Some(format!("{id}: {other} {pace} {progress} in-flight={flying}"))
    };
    match name {
        "status" => {
            let term = raft.term();
            let commit = raft.commit();
            let last = raft.log().last().index;
            let role = role(raft.role());
            let leader = or_none(raft.leader());
            vec![format!("{id}: {role} term={term} leader={leader} commit={commit} last={last}")]
        }
        "log" => vec![format!("{id}: {}", log(host))],
        "config" => vec![format!("{id}: {}", raft.config())],
        _ => raft.config().members().without(NodeSet::one(id)).iter().filter_map(of_peer).collect(),
    }
}

/// One message, as scripts show it.
fn message(envelope: &Envelope) -> String {
    let Envelope { from, to, cargo } = envelope;
    let mut text = format!("{from}->{to} {}", envelope.kind());
    let Cargo::Raft(msg, entries) = cargo else { return text };
    text += &format!(" term={}", msg.term);
    text += &match msg.body {
        Body::PreVote { next_term, last } => {
            format!(" for={next_term} last={}/{}", last.index, last.term)
        }
        Body::PreVoteAnswer { granted, .. } | Body::VoteAnswer { granted, .. } => {
            format!(" granted={}", if granted { "yes" } else { "no" })
        }
        Body::Vote { last, .. } => format!(" last={}/{}", last.index, last.term),
        Body::Append(append) => {
            let prev = append.prev;
            let last = append.last;
            let commit = append.commit;
            let configs =
                entries.iter().filter(|e| matches!(e.payload, Payload::Config(_))).count();
            let config = if configs > 0 { " config" } else { "" };
            format!(" prev={}/{} last={last} commit={commit}{config}", prev.index, prev.term)
        }
        Body::AppendAck(progress) => {
            format!(" received={} durable={}", progress.received, progress.durable)
        }
        Body::AppendReject { prev, last, .. } => format!(" prev={prev} last={last}"),
        Body::Heartbeat { round, commit, .. } => format!(" round={round} commit={commit}"),
        Body::HeartbeatAck { round, .. } => format!(" round={round}"),
        Body::Snapshot { mark } => format!(" at={}/{}", mark.index, mark.term),
        Body::ReadAnswer { index: at, .. } => format!(" index={}", or_none(at)),
        Body::TimeoutNow | Body::LeaseReleased | Body::Read { .. } | Body::TermOver => {
            String::new()
        }
    };
    text
}
