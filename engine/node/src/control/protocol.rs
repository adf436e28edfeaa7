//! The control socket: local operators query a cluster member and send it commands.
//!
//! ```text
//! gavel cluster status DIR --one line of JSON--> DIR/control --> replicator
//!                          <-one line of JSON--
//! ```
//!
//! Inputs -> outputs: a data directory and a [`Request`] -> an [`Answer`].
//! Invariants: access requires write permission on the data directory.
//! Limits: [`LINE_BYTES_MAX`]; one caller at a time, for [`PATIENCE`] at most.
//! Not here: what the answers mean (gavel-replication).

use crate::diagnosis::{Diagnosis, Finding};
use crate::members::{self, Change, Member};
use crate::verification::Verification;
use gavel_replication::{
    ControlAnswer, ControlEnds, ControlRequest, CopyRule, Impairment, MemberStatus,
    ROUNDS_OWED_MAX, ReadIndex, RuleRefusal, TransferRefusal,
};
use gavel_types::{NodeId, SetAck};
use serde::{Deserialize, Serialize};
use std::fs::{self, File, Permissions};
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// The socket's name in the data directory.
pub const SOCKET: &str = "control";
/// Longest line of a request or an answer.
pub const LINE_BYTES_MAX: u64 = 64 << 10;
/// How long either side waits for the other.
pub const PATIENCE: Duration = Duration::from_secs(2);
/// The suffix of every refusal whose cause is temporary.
pub const TRY_AGAIN: &str = "try again";
/// The interval at which the replicator's answer ring is polled.
const LOOK: Duration = Duration::from_micros(50);

/// A request on the control socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Asks for the member's status.
    Status,
    /// Asks for the member's health findings. Slower than `Status`: it waits for fresh samples.
    Findings,
    /// Transfer leadership to the given node, or else to the one with the longest log.
    Transfer(Option<u8>),
    /// Set the acknowledgement rule: how many copies an order needs. 0 means a majority.
    Rule {
        /// Copies on disk.
        durable: u8,
        /// Copies in memory.
        held: u8,
    },
    /// Change the members.
    Members(Change),
    /// Answer as for `Members`, and change nothing.
    CheckMembers(Change),
    /// Ask the primary to hand over to this node.
    Promote,
    /// While set, this node leads only if no other node can.
    Maintenance(bool),
    /// Compare the state of all members: [`Status::verification`] has the result.
    Verify,
    /// Raise the matching rules to the newest version, if every member supports it.
    UpgradeRules,
}

/// An answer on the control socket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(clippy::large_enum_variant, reason = "one answer exists at a time")]
pub enum Answer {
    /// The member's status.
    Status(Status),
    /// The member's health findings, most severe first.
    Findings(Vec<Finding>),
    /// A handover to the node with this id has begun.
    Transferring(u8),
    /// The request was accepted: the status shows when it has taken effect.
    Proposed,
    /// The request was refused for this reason, and nothing was changed.
    Refused(String),
}

/// The status of a cluster member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The member's node id.
    pub node: u8,
    /// leader, follower, candidate or pre-candidate.
    pub role: String,
    pub term: u64,
    /// The leader, if known.
    pub leader: Option<u8>,
    /// When an order counts as acknowledged: the rule in force.
    pub ack: String,
    /// The index of the record that set the rule; 0 if the rule comes from the configuration.
    #[serde(default)]
    pub ack_since: u64,
    /// The named rule (local, held or quorum) whose guarantee equals that of the rule in force.
    #[serde(default)]
    pub promise: String,
    /// Under the guarantee of `local`: the most orders that may be lost.
    #[serde(default)]
    pub local_records_max: u64,
    /// Under the guarantee of `local`: the greatest age of an order that may be lost (ms).
    #[serde(default)]
    pub local_ms_max: u64,
    /// How many nodes vote.
    #[serde(default)]
    pub voters: usize,
    /// The index of the last record in the member's log.
    pub last: u64,
    /// The index of the last record on the member's disk.
    pub durable: u64,
    /// The commit index, as far as the member knows.
    pub commit: u64,
    /// True if the member is the leader and answers clients.
    pub serves: bool,
    /// False if the member cannot write its log; it then does not lead.
    pub writes: bool,
    /// True if part of the member's log was damaged and is being fetched again.
    pub unsure: bool,
    /// The other members, as the leader sees them.
    pub peers: Vec<Peer>,
    /// All members with their roles and addresses, removed ones included.
    #[serde(default)]
    pub members: Vec<Member>,
    /// True in maintenance, when the member leads only if no other node can.
    #[serde(default)]
    pub maintenance: bool,
    /// Why the member avoids leading although it is not in maintenance.
    #[serde(default)]
    pub impaired: Option<String>,
    /// The version of the matching rules in the member's log.
    #[serde(default)]
    pub matching_rules: u32,
    /// The newest version of the matching rules that the member supports.
    #[serde(default)]
    pub matching_rules_max: u32,
    /// A connected member that runs an older build.
    #[serde(default)]
    pub old_build: Option<u8>,
    /// A connected member whose build can read fewer formats than this build.
    #[serde(default)]
    pub earlier_build: Option<u8>,
    /// The members' digests at one record.
    #[serde(default)]
    pub verification: Box<Verification>,
}

/// A member, as the leader sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peer {
    /// The peer's node id.
    pub node: u8,
    /// True if the peer is a voter.
    pub votes: bool,
    /// True if the peer answers heartbeats.
    pub answers: bool,
    /// The index of the last record on the peer's disk.
    pub durable: u64,
    /// The number of records that the peer has not received yet.
    pub behind: u64,
}

impl Status {
    fn new(status: &MemberStatus) -> Self {
        let peers = status.peers.iter().flatten().map(|peer| Peer {
            node: peer.node.0,
            votes: peer.is_voter,
            answers: peer.unanswered <= ROUNDS_OWED_MAX,
            durable: peer.durable.0,
            behind: status.last.0.saturating_sub(peer.received.0),
        });
        let role = match status.role {
            gavel_raft::Role::Follower => "follower",
            gavel_raft::Role::PreCandidate => "pre-candidate",
            gavel_raft::Role::Candidate => "candidate",
            gavel_raft::Role::Leader => "leader",
        };
        Self {
            node: status.node.0,
            role: role.into(),
            term: status.term.0,
            leader: status.leader.map(|leader| leader.0),
            ack: status.rule.rule.to_string(),
            ack_since: status.rule.index.0,
            promise: CopyRule::from(status.promise).to_string(),
            local_records_max: status.bounds.records,
            local_ms_max: status.bounds.age_ns / 1_000_000,
            voters: status.voters,
            last: status.last.0,
            durable: status.durable.0,
            commit: status.commit.0,
            serves: status.is_open,
            writes: status.is_fit,
            unsure: status.is_unsure,
            peers: peers.collect(),
            members: status.roster.entries().map(Member::from).collect(),
            verification: Box::new((&status.verification).into()),
            maintenance: status.in_maintenance,
            impaired: status.impairment.map(explain),
            matching_rules: status.matching_rules.0,
            matching_rules_max: status.matching_rules_max.0,
            old_build: status.old_build.map(|node| node.0),
            earlier_build: status.earlier_build.map(|node| node.0),
        }
    }
}

pub(crate) fn explain(impairment: Impairment) -> String {
    String::from(match impairment {
        Impairment::DiskStalled => "its disk is far behind the other members'",
        Impairment::ClockOff => "its clock is beyond cluster.clock_offset_ms_max from the others'",
        Impairment::HardToReach => "its answers are lost or late (a bad link, or too little CPU)",
        Impairment::TileStalled => "one of its hot threads does not run",
    })
}

fn refused(why: TransferRefusal) -> Answer {
    Answer::Refused(match why {
        TransferRefusal::NotLeader(leader) => not_leader(leader),
        TransferRefusal::UnderWay(heir) => {
            format!("a handover to node {} is under way", heir.0)
        }
        TransferRefusal::CannotLead => {
            "that node cannot lead: it has to be another one, that votes and holds a copy of the \
             log, and is healthy and not in maintenance"
                .into()
        }
    })
}

pub(crate) fn not_leader(leader: Option<NodeId>) -> String {
    match leader {
        Some(leader) => format!("this node does not lead: node {} does, ask there", leader.0),
        None => {
            "this node does not lead, and knows no node that does: an election may be under way"
                .into()
        }
    }
}

fn rule_refused(why: RuleRefusal) -> Answer {
    Answer::Refused(match why {
        RuleRefusal::NotLeader(leader) => not_leader(leader),
        RuleRefusal::Bad(why) => why.to_string(),
        RuleRefusal::Busy => {
            "another change of the rule, of the members or of the leader is under way: try again"
                .into()
        }
        RuleRefusal::OldRules(node) => format!(
            "node {node} does not answer, or lacks the primary's newest matching rules: start it \
             with the new build, or remove it"
        ),
        RuleRefusal::OldBuild(node) => format!(
            "node {} runs a build that does not know this command, or has only just connected: \
             upgrade it first, or try again",
            node.0
        ),
    })
}

/// A blocking handle to the replicator, for threads that are not hot.
#[derive(Debug)]
pub(crate) struct Replicator {
    ends: Mutex<ControlEnds>,
    pub(crate) reads: ReadIndex,
}

impl Replicator {
    pub(crate) fn new(ends: ControlEnds, reads: ReadIndex) -> Arc<Self> {
        Arc::new(Self { ends: Mutex::new(ends), reads })
    }

    /// Sends a request and waits for the answer; `None` if the replicator does not respond.
    fn ask(&self, request: ControlRequest) -> Option<ControlAnswer> {
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        // Discard late answers to earlier requests.
        while ends.answers.pop().is_some() {}
        if !ends.requests.has_room(1) {
            return None;
        }
        ends.requests.push(request);
        let until = Instant::now() + PATIENCE;
        while Instant::now() < until {
            if let Some(answer) = ends.answers.pop() {
                return Some(answer);
            }
            thread::park_timeout(LOOK);
        }
        None
    }

    pub(crate) fn answer(&self, request: Request) -> Answer {
        let status = || match self.ask(ControlRequest::Status)? {
            ControlAnswer::Status(status) => Some(Status::new(&status)),
            _ => None,
        };
        if let Some(why) = crate::preconditions::objection(request, status) {
            return Answer::Refused(why);
        }
        let asked = match request {
            Request::Status => ControlRequest::Status,
            // The control socket answers this one itself.
            Request::Findings => return Answer::Refused("ask the control socket".into()),
            Request::Transfer(to) => ControlRequest::Transfer(to.map(NodeId)),
            Request::CheckMembers(change) => ControlRequest::CheckMembers(change.into()),
            Request::Members(change) => ControlRequest::Members(change.into()),
            Request::Verify => ControlRequest::Verify,
            Request::UpgradeRules => ControlRequest::UpgradeRules,
            Request::Promote => ControlRequest::Promote,
            Request::Maintenance(is_on) => ControlRequest::Maintenance(is_on),
            Request::Rule { durable, held } => {
                ControlRequest::Rule(SetAck { durable, held, reserved: [0; 6] }.into())
            }
        };
        match self.ask(asked) {
            Some(ControlAnswer::Status(status)) => Answer::Status(Status::new(&status)),
            Some(ControlAnswer::Transferring(to)) => Answer::Transferring(to.0),
            Some(ControlAnswer::Refused(why)) => refused(why),
            Some(ControlAnswer::Proposed) => Answer::Proposed,
            Some(ControlAnswer::RuleRefused(why)) => rule_refused(why),
            Some(ControlAnswer::MembersRefused(why)) => Answer::Refused(members::explain(why)),
            Some(ControlAnswer::Resigned) | None => {
                Answer::Refused("the node is stopping, or does not keep up".into())
            }
        }
    }

    /// Tells the replicator that another hot thread has stalled, so that a primary hands over.
    pub(crate) fn report_stall(&self) {
        let _ = self.ask(ControlRequest::TileStalled);
    }

    /// Called before the process exits. A leader hands over, so that clients need not wait for an
    /// election. The lease is given up in any case (SAFETY 13).
    pub(crate) fn step_down(&self) {
        if let Some(ControlAnswer::Transferring(_)) = self.ask(ControlRequest::Transfer(None)) {
            let until = Instant::now() + PATIENCE;
            while Instant::now() < until {
                match self.ask(ControlRequest::Status) {
                    Some(ControlAnswer::Status(status))
                        if status.role == gavel_raft::Role::Leader => {}
                    _ => break,
                }
            }
        }
        let _ = self.ask(ControlRequest::Resign);
    }
}

/// A path to the socket that always fits the system's limit of 108 bytes. It goes through the
/// directory's file descriptor, which must stay open while the path is used.
fn short_path(directory: &File) -> PathBuf {
    format!("/proc/self/fd/{}/{SOCKET}", directory.as_raw_fd()).into()
}

/// Serves requests until the process ends.
///
/// # Errors
/// If the socket cannot be made, or the system refuses a thread.
pub(crate) fn serve(
    data: &Path,
    replicator: Arc<Replicator>,
    diagnosis: Arc<Diagnosis>,
) -> io::Result<()> {
    let directory = File::open(data)?;
    let path = short_path(&directory);
    match fs::remove_file(&path) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let listener = UnixListener::bind(&path)?;
    fs::set_permissions(&path, Permissions::from_mode(0o600))?;
    thread::Builder::new().name("gavel-control".into()).spawn(move || {
        for caller in listener.incoming().flatten() {
            // A caller that disconnects is not an error.
            let _ = hear(&caller, &replicator, &diagnosis);
        }
    })?;
    Ok(())
}

fn hear(mut caller: &UnixStream, replicator: &Replicator, diagnosis: &Diagnosis) -> io::Result<()> {
    caller.set_read_timeout(Some(PATIENCE))?;
    caller.set_write_timeout(Some(PATIENCE))?;
    let mut line = String::new();
    BufReader::new(caller.take(LINE_BYTES_MAX)).read_line(&mut line)?;
    let answer = match serde_json::from_str(&line) {
        Ok(Request::Findings) => Answer::Findings(diagnosis.findings()),
        Ok(request) => replicator.answer(request),
        Err(error) => Answer::Refused(format!("no request that this node knows: {error}")),
    };
    let text = serde_json::to_string(&answer)?;
    caller.write_all(text.as_bytes())?;
    caller.write_all(b"\n")
}

/// Asks the node that runs on this data directory.
///
/// # Errors
/// If no node runs there, it is not a cluster member, or it does not answer.
pub fn ask(data: &Path, request: Request) -> io::Result<Answer> {
    let directory = File::open(data)?;
    let mut node = UnixStream::connect(short_path(&directory))?;
    node.set_read_timeout(Some(2 * PATIENCE))?;
    node.set_write_timeout(Some(PATIENCE))?;
    let text = serde_json::to_string(&request)?;
    node.write_all(text.as_bytes())?;
    node.write_all(b"\n")?;
    let mut line = String::new();
    BufReader::new(node.take(LINE_BYTES_MAX)).read_line(&mut line)?;
    Ok(serde_json::from_str(&line)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_replication::control_links;

    #[test]
    fn the_control_socket_answers_invalid_requests_and_works_under_a_long_path() {
        let dir = tempfile::tempdir().expect("a directory");
        let data = dir.path().join("d".repeat(120)).join("e".repeat(120));
        fs::create_dir_all(&data).expect("a long path");
        assert!(ask(&data, Request::Status).is_err(), "nobody is there");
        let (ends, mut links) = control_links();
        serve(&data, Replicator::new(ends, ReadIndex::default()), Arc::default())
            .expect("a socket");
        let mode = fs::metadata(data.join(SOCKET)).expect("a socket").permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "for its owner only");
        // A stand-in for the replicator.
        thread::spawn(move || {
            loop {
                match links.requests.pop() {
                    Some(ControlRequest::Transfer(to)) => {
                        let why = TransferRefusal::NotLeader(to);
                        links.answers.push(ControlAnswer::Refused(why));
                    }
                    Some(_) => links.answers.push(ControlAnswer::Resigned),
                    None => thread::yield_now(),
                }
            }
        });
        let Answer::Refused(why) = ask(&data, Request::Transfer(Some(2))).expect("an answer")
        else {
            panic!("it does not lead");
        };
        assert!(why.contains("node 2 does"), "{why}");
        let directory = File::open(&data).expect("a directory");
        for nonsense in ["", "\n", "{}\n", "\"stop\"\n", "\u{0}\u{0}\n"] {
            let mut caller = UnixStream::connect(short_path(&directory)).expect("a socket");
            caller.write_all(nonsense.as_bytes()).expect("it listens");
            caller.shutdown(std::net::Shutdown::Write).expect("no more");
            let mut said = String::new();
            caller.read_to_string(&mut said).expect("an answer");
            assert!(said.contains("no request"), "{nonsense:?}: {said}");
        }
    }
}
