//! Starts a cluster member: its vote file, peer network and replicator.
//!
//! Inputs -> outputs: the `[cluster]` section, a data directory -> the agents of a member.
//! Invariants: the port for other nodes is open from before the first message until the process
//! ends (SAFETY 13); a replicator that must stop ends the process.
//! Not here: what a cluster does (replication); a single node (boot.rs).

pub(crate) mod changes;
pub(crate) mod network;
pub(crate) mod orphans;
pub(crate) mod roster;
pub(crate) mod setup;
pub(crate) mod stalls;
mod votes;

use crate::boot::{Failure, Make, Node, NodePorts};
use crate::{control, events, exit, say, written_under};
use gavel_config::ClusterSettings;
use gavel_contract::{Agent, Egress, Ingress, LogReader, Now, OrderMachine, Plan};
use gavel_io::clock::{SystemClock, lease_clocks};
use gavel_io::codec::Zstd;
use gavel_io::files::DataFiles;
use gavel_io::memory_holder::MemoryHolder;
use gavel_io::peers::{ClusterKey, PeerNet, PeerOptions, listen_address};
use gavel_io::signals;
use gavel_io::storage::TailingReader;
use gavel_io::{cpu, hot_alloc};
use gavel_pipeline::{
    Difference, Given, MemberPorts, ReplicatorInputs, StartMode, Supplier, Vouched,
};
use gavel_raft::Incarnation;
use gavel_replication::{Replicator, ReplicatorFault, Roster};
use orphans::OrphanFiles;
use std::os::fd::RawFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use votes::{Vote, VoteFile};

pub(crate) use votes::{NAME as VOTE, is_member};

type NodeReplicator = Replicator<PeerNet, VoteFile, OrphanFiles>;

/// What a member runs beside a single node's agents.
pub(crate) struct Member {
    /// The replicator, which runs on a hot tile.
    pub(crate) replicator: FailStop,
    /// A file descriptor that is readable when a peer has sent something.
    pub(crate) readiness: RawFd,
    /// The supplier, which runs on a thread that may block.
    pub(crate) supplier: Supplier<TailingReader, DataFiles, Zstd>,
    /// Set when this process must restart.
    pub(crate) must_restart: gavel_pipeline::RestartRequest,
    /// The handle for requests to the replicator.
    pub(crate) control: Arc<control::Replicator>,
    /// The state of the connections to the other nodes.
    pub(crate) peers: gavel_io::peers::AddressBook,
    /// A helper process that holds this node's memory at exit, so that peers notice a kill at once.
    pub(crate) memory: Option<MemoryHolder>,
}

/// Recovers the log up to its commit index, and assembles a member's agents.
///
/// # Errors
/// [`Failure`] with the exit status and what to tell the operator.
pub(crate) fn assemble<M: OrderMachine, I: Ingress, E: Egress>(
    cluster: &ClusterSettings,
    (data, plan): (&Path, &Plan),
    make: Make<M>,
    (log, supply): (&mut impl LogReader, TailingReader),
    incarnation: u64,
    clock: &SystemClock,
    (ports, xdp): (NodePorts<I, E>, Option<gavel_io::xdp::Device>),
) -> Result<(Node<M, I, E>, Member), Failure> {
    let key = ClusterKey::read(&cluster.key).map_err(|error| Failure::new(exit::USAGE, error))?;
    let (votes, vote) = votes::open(data).map_err(|fault| Failure::new(exit::DIRECTORY, fault))?;
    let roster = roster::open(data, cluster, vote.seq > 0)
        .map_err(|why| Failure::new(exit::DIRECTORY, why))?;
    setup::check_directory(data, cluster).map_err(|what| Failure::new(exit::DIRECTORY, what))?;
    let archive = orphans::open(data).map_err(|error| Failure::new(exit::DIRECTORY, error))?;
    let codec = Zstd::new().map_err(|error| Failure::new(exit::USAGE, error))?;
    let files = DataFiles::new(data, 0);
    let (more, last_vote) = (MemberPorts { supply, files, codec }, vouched(data, &vote)?);
    let mode = StartMode::Member { cluster: &cluster.plan, ports: more, vote: last_vote };
    let assembled = gavel_pipeline::assemble(plan, make, log, incarnation, clock, ports, mode);
    let mut node = assembled.map_err(|refusal| {
        let changed = written_under::changed(data, &plan.book);
        let what = format!("the log in {}: {refusal}{changed}", data.display());
        Failure::new(exit::RECOVERY, what)
    })?;
    let mut member = node.member.take().expect("the node was assembled as a member");
    if member.found.unsure != Default::default() {
        say::event!(
            DiskDamage,
            "the log is damaged after record {}. This node gets the rest from the primary, and \
             does not lead until then. Check this disk",
            member.found.last
        );
    }
    let configuration = Given::of(plan).instruments();
    let mut peers = PeerNet::new(&peer_options(cluster, &roster, key, configuration))
        .map_err(|fault| Failure::new(exit::ADDRESS, fault))?;
    xdp.into_iter().for_each(|device| peers.bypass(device));
    let former = read_vouched(data, crate::alone::VOTE);
    if let Some(former) = former.map_err(|what| Failure::new(exit::DIRECTORY, what))? {
        member.found.comes_from(former);
    }
    roster::start(data, roster, member.roster, &peers)
        .map_err(|error| Failure::new(exit::USAGE, error))?;
    let named = member.found.belong(&vote.body);
    if setup::is_still_outside(data, &vote.body) {
        member.found.belong(&[]);
    }
    let body = member.found.vote(&vote.body);
    let life = ReplicatorInputs {
        vote: &body,
        vote_seq: vote.seq,
        disk: named.unwrap_or_else(|| votes::name_disk(&vote)),
        // No data directory sees four billion starts, so saturating is harmless.
        incarnation: Incarnation(u32::try_from(incarnation).unwrap_or(u32::MAX)),
        seed: seed(incarnation),
        roster: &roster,
    };
    let votes = votes.with_marks(node.handles.durable.clone(), member.marks.clone());
    let start = member.found.start(&life);
    let (readiness, address_book) = (peers.readiness(), peers.address_book());
    network::watch(peers.peer_watch());
    let replicator = Replicator::new(&cluster.plan, &start, member.links, peers, votes, archive);
    let control = control::Replicator::new(member.control, replicator.read_index());
    let member = Member {
        replicator: FailStop(replicator),
        readiness,
        supplier: member.supplier,
        must_restart: member.must_restart,
        control,
        peers: address_book,
        memory: hold_memory(),
    };
    Ok((node, member))
}

/// Starts the process that holds the node's memory at exit. A failure is only logged.
fn hold_memory() -> Option<MemoryHolder> {
    let held = MemoryHolder::start();
    if let Err(error) = &held {
        say::event!(
            HostLimit,
            "cannot start the process that holds this node's memory at exit ({error}): failover \
             after a kill takes some tens of milliseconds longer. Raise the process limit \
             (ulimit -u, pids.max)"
        );
    }
    held.ok()
}

fn peer_options(
    cluster: &ClusterSettings,
    roster: &Roster,
    key: ClusterKey,
    configuration: u64,
) -> PeerOptions {
    let own = cluster.own();
    let others = roster.entries().filter(|peer| peer.node != own.id && peer.stays());
    let others: Vec<_> = others.map(|peer| (peer.node, peer.address)).collect();
    let addresses: Vec<_> = others.iter().map(|(_, address)| *address).collect();
    PeerOptions {
        id: own.id,
        listen: cluster.listen.unwrap_or_else(|| listen_address(&own.address, &addresses)),
        others,
        cluster: cluster.name.clone(),
        key,
        configuration,
        refused: |refusal| say::event!(PeerRefused, "{refusal}"),
    }
}

/// The log's durable mark in this vote file; None if the file does not exist.
///
/// # Errors
/// If it cannot be read.
pub(crate) fn read_vouched(data: &Path, name: &str) -> Result<Option<Vouched>, String> {
    let path = data.join(name);
    if !path.exists() {
        return Ok(None);
    }
    let vote = votes::read(&path).map_err(|fault| fault.to_string())?;
    vouched(data, &vote).map_err(|failure| failure.what)
}

/// The log's durable mark in the newest vote.
fn vouched(data: &Path, vote: &Vote) -> Result<Option<Vouched>, Failure> {
    if vote.seq == 0 {
        return Ok(None);
    }
    let Some(vouched) = Vouched::of(vote.mark, &vote.body) else {
        let what = format!(
            "the vote file in {} was written by another version of Gavel: start the build that \
             wrote it",
            data.display()
        );
        return Err(Failure::new(exit::DIRECTORY, what));
    };
    Ok(Some(vouched))
}

/// A random seed from the clocks and the process id, which differs for each start of each node.
fn seed(incarnation: u64) -> u64 {
    let now = lease_clocks();
    now.raw.0.rotate_left(17) ^ now.boot.0 ^ u64::from(std::process::id()) << 32 ^ incarnation
}

/// The replicator on its tile: a fault ends the process at once.
pub(crate) struct FailStop(pub(crate) NodeReplicator);

impl Agent for FailStop {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    #[inline]
    fn duty_cycle(&mut self, now: Now) -> usize {
        let work = self.0.duty_cycle(now);
        if let Some(fault) = self.0.fault() {
            hot_alloc::mark_cold();
            say::event!(ReplicationFailed, "{}", words(fault));
            events::finish();
            std::process::exit(i32::from(status_of(fault)));
        }
        work
    }
}

/// The exit status for a fault. A log that does not fit the configuration gets the same status as
/// at startup.
fn status_of(fault: &ReplicatorFault) -> u8 {
    match fault {
        ReplicatorFault::LargerLimits { .. }
        | ReplicatorFault::OtherInstruments(_)
        | ReplicatorFault::UnreadableRecord(_) => exit::RECOVERY,
        _ => exit::STORAGE,
    }
}

fn words(fault: &ReplicatorFault) -> String {
    match fault {
        ReplicatorFault::Vote(fault) => format!(
            "{fault}. A member that cannot write its vote must stop, or it could vote twice. \
             Check the disk, then restart"
        ),
        ReplicatorFault::NewerRules(version) => format!(
            "the cluster's log has version {version} of the matching rules, which this node does \
             not support. Upgrade it, or raise cluster.matching_rules_max"
        ),
        ReplicatorFault::LargerLimits { logged, own } => {
            format!("the cluster's log {}", Difference::Smaller { logged: *logged, given: *own })
        }
        ReplicatorFault::OtherInstruments(index) => format!(
            "record {index} of the cluster's log was written under other instruments or \
             conventions. Give this node the [[symbol]] list and [conventions] of the others"
        ),
        ReplicatorFault::UnreadableRecord(index) => format!(
            "record {index} of the cluster's log cannot be read by this build. Upgrade this node \
             to the primary's version; if it has that, run `gavel journal verify` on the primary"
        ),
        ReplicatorFault::Contradiction(node) => format!(
            "node {node} violates the consensus protocol: it would truncate committed records, \
             or two nodes lead. Stop it, and check whether two clusters share a name and a key"
        ),
    }
}

/// Restarts this process with exec, which keeps its pid: state can be rebuilt only by recovery.
/// Returns only if exec fails.
pub(crate) fn begin_anew(memory: Option<MemoryHolder>, cpus: &[usize]) -> Failure {
    // Stop the memory holder: the new process needs that memory.
    drop(memory);
    signals::ignore_requests();
    let mut args = std::env::args_os();
    let name = args.next().unwrap_or_default();
    // exec keeps this thread's affinity, and the next start needs the tiles' CPUs too. If this call
    // fails, the next start reports the missing CPUs.
    let _ = cpu::confine_current(cpus);
    let binary = match std::env::current_exe() {
        Ok(path) if path.exists() => path,
        // An upgrade has replaced the binary. Run the old one: only an operator's restart may
        // change the version.
        Ok(_) => "/proc/self/exe".into(),
        Err(_) => name.clone().into(),
    };
    let error = Command::new(binary).arg0(name).args(args).exec();
    Failure::new(exit::RECOVERY, format!("the node cannot restart itself: {error}"))
}
