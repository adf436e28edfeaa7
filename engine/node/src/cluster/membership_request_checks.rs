//! Checks an operator's request against what the leader knows of its members, before the
//! replicator acts on it.
//!
//! Invariants: a failed check is repeated for [`GRACE`], so that a member's momentary lag causes no
//! refusal.
//! Not here: what the replicator refuses by itself, such as a request to a standby.

use gavel_api::model::{ClusterRole, Replication};
use gavel_replication::ControlRequest;
use gavel_types::{NodeId, SetAck};
use std::time::{Duration, Instant};

/// How long a member may take to answer and to catch up.
const GRACE: Duration = Duration::from_millis(500);
const POLL: Duration = Duration::from_millis(1);

/// The reason to refuse the request, if it is known that it cannot succeed.
pub(crate) fn objection(
    request: ControlRequest,
    status: impl Fn() -> Option<Replication>,
) -> Option<String> {
    if !matches!(request, ControlRequest::Transfer(Some(_)) | ControlRequest::Rule(_)) {
        return None;
    }
    let began = Instant::now();
    let mut commit = None;
    loop {
        let status = status().filter(|status| status.role == "leader")?;
        let why = match request {
            ControlRequest::Transfer(Some(NodeId(node))) => {
                let commit = *commit.get_or_insert(status.commit_index);
                unfit_role(&status, node).or_else(|| late(&status, node, commit))?
            }
            ControlRequest::Rule(rule) => {
                let SetAck { durable, held, .. } = rule.into();
                too_few(&status, durable.max(held).into())?
            }
            _ => return None,
        };
        if began.elapsed() >= GRACE {
            return Some(why);
        }
        std::thread::park_timeout(POLL);
    }
}

fn unfit_role(status: &Replication, node: u8) -> Option<String> {
    let why = match status.member(node).map(|member| (member.state.as_str(), member.role)) {
        Some(("active", Some(ClusterRole::Voter))) => return None,
        None => "it is not a member. `gavel cluster status` lists the members",
        Some(("removed" | "leaving", _)) => "it is removed from the cluster",
        Some((_, Some(ClusterRole::Learner))) => {
            "it is a learner. Run `gavel cluster promote` first"
        }
        Some((_, Some(ClusterRole::Witness))) => "it is a witness, which holds no log",
        Some(_) => "it is joining and has no vote yet",
    };
    Some(format!("node {node} cannot lead: {why}"))
}

fn late(status: &Replication, node: u8, commit: u64) -> Option<String> {
    let peer = status.peers.iter().find(|peer| peer.node == node)?;
    let why = match (!peer.silent, peer.match_index >= commit) {
        (true, true) => return None,
        (false, _) => "it does not answer",
        (true, false) => "it has not caught up",
    };
    Some(format!("node {node} cannot lead: {why}. Node {} stays the primary", status.node))
}

/// The reason to refuse an acknowledgement rule if fewer than `copies` voters are up.
fn too_few(status: &Replication, copies: usize) -> Option<String> {
    let up = 1 + status.peers.iter().filter(|peer| peer.voter && peer.is_up()).count();
    (up < copies && copies <= status.voters).then(|| {
        format!(
            "the rule needs {copies} voters and only {up} answer and can store records, so no \
             order would be acknowledged. Bring the others back first"
        )
    })
}
