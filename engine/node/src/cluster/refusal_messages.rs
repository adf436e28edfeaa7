//! The replicator's refusals, as sentences that say why and what to do.

use gavel_raft::limits::{MEMBERS_MAX, NODES_MAX};
use gavel_replication::{MemberRefusal, RuleRefusal, TransferRefusal};
use gavel_types::NodeId;

/// The suffix of every refusal whose cause is temporary.
pub const TRY_AGAIN: &str = "try again";

fn not_leader(leader: Option<NodeId>) -> String {
    match leader {
        Some(leader) => format!("this node does not lead: node {} does, ask there", leader.0),
        None => {
            "this node does not lead, and knows no node that does: an election may be under way"
                .into()
        }
    }
}

pub(crate) fn transfer(why: TransferRefusal) -> String {
    match why {
        TransferRefusal::NotLeader(leader) => not_leader(leader),
        TransferRefusal::UnderWay(heir) => {
            format!("a handover to node {} is under way", heir.0)
        }
        TransferRefusal::CannotLead => {
            "that node cannot lead: it has to be another one, that votes and holds a copy of the \
             log, and is healthy and not in maintenance"
                .into()
        }
    }
}

pub(crate) fn rule(why: RuleRefusal) -> String {
    match why {
        RuleRefusal::NotLeader(leader) => not_leader(leader),
        RuleRefusal::Bad(why) => why.to_string(),
        RuleRefusal::Busy => {
            "another change of the rule, of the members or of the leader is under way: try again"
                .into()
        }
        RuleRefusal::NotUpgraded => {
            "memory needs version 5 of the matching rules: run `gavel cluster upgrade` first".into()
        }
        RuleRefusal::CannotStore(node) => {
            format!("node {node} cannot store records: see `gavel status` there, or remove it")
        }
        RuleRefusal::OldRules(node) => format!(
            "node {node} does not answer, or lacks the primary's newest matching rules: start it \
             with the new build, or remove it"
        ),
    }
}

pub(crate) fn members(refusal: MemberRefusal) -> String {
    match refusal {
        MemberRefusal::NotLeader(leader) => not_leader(leader),
        MemberRefusal::Busy => format!("the primary is new, or is handing over: {TRY_AGAIN}"),
        MemberRefusal::JustConnected(node) => {
            format!("node {node} has only just connected: {TRY_AGAIN}")
        }
        MemberRefusal::BadId(node) => {
            format!("{node} is not a node id: ids lie between 1 and {}", NODES_MAX - 1)
        }
        MemberRefusal::BadAddress(address) => {
            format!("{address} cannot be reached: give the host and port of the new node")
        }
        MemberRefusal::AddressTaken(address, node) => {
            format!("node {node} already uses {address}: every node needs two ports of its own")
        }
        MemberRefusal::IdTaken(node) => format!(
            "node {node} is already a member: take another id, or remove it first. A member whose \
             disk was lost needs no command: start it with an empty data directory"
        ),
        MemberRefusal::Unknown(node) => {
            format!("node {node} is not a member: `gavel cluster status` lists the members")
        }
        MemberRefusal::TooMany => {
            format!("a cluster has at most {MEMBERS_MAX} members: remove one first")
        }
        MemberRefusal::WitnessRole => {
            "a member cannot become a witness or stop being one: remove it and add it again".into()
        }
        MemberRefusal::LastVoter => {
            "no voter with a copy of the log would be left: add another voter first".into()
        }
        MemberRefusal::NoMajority { voters, live } => format!(
            "the majority would be lost: voters ({voters}) need {} copies, and only ({live}) \
             answer and can store one. Bring back or remove the failed members first",
            voters.len() / 2 + 1
        ),
        MemberRefusal::Rule(rule) => format!(
            "the rule {rule} asks for more copies than would be left: change it first with `gavel \
             cluster rule`"
        ),
    }
}
