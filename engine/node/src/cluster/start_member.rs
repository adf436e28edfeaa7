//! Starts a cluster member: its vote file, peer network and replicator.
//!
//! Inputs -> outputs: the `[cluster]` section, a data directory -> the agents of a member.
//! Invariants: the port for other nodes is open from before the first message until the process
//! ends (SAFETY 13).
//! Not here: what a cluster does (replication); a single node (run/recover.rs).

use super::fail_stop::NodeReplicator;
use super::replicator_handle::ReplicatorHandle;
use super::{peer_network_maintenance, roster_updates, split_brain_guard};
use crate::disk::concrete_node_types::{Node, NodePorts};
use crate::events::event;
use crate::exit::{self, Failure};
use gavel_config::ClusterSettings;
use gavel_contract::{Egress, Ingress, LogReader, OrderMachine, Plan};
use gavel_history::data_directory::{
    REHEARSAL, members_file, stored_config, truncated_records, vote_file,
};
use gavel_io::atomic_file::{Care, replace};
use gavel_io::clock::{SystemClock, lease_clocks};
use gavel_io::close_sockets_on_kill::MemoryHolder;
use gavel_io::file_store::DataFiles;
use gavel_io::peers::{ClusterKey, PeerNet, PeerOptions, REHEARSAL_BITS, listen_address};
use gavel_io::storage::TailingReader;
use gavel_io::thread_wakeup::Unparker;
use gavel_io::zstd_codec::Zstd;
use gavel_pipeline::{Given, MemberPorts, NewMachine, ReplicatorInputs, StartMode, Supplier};
use gavel_raft::Incarnation;
use gavel_replication::{Replicator, Roster};
use std::os::fd::RawFd;
use std::path::Path;
use std::sync::Arc;

type NodeSupplier = Supplier<TailingReader, DataFiles, Zstd>;

/// What a member has beside its hot agents.
pub(crate) struct Member {
    /// A file descriptor that is readable when a peer has sent something.
    pub(crate) readiness: Vec<RawFd>,
    /// The agent that reads the log and snapshots from disk for lagging peers, until its thread is
    /// started, and what wakes that thread.
    pub(crate) supplier: Option<(NodeSupplier, Arc<Unparker>)>,
    /// Set when this process must restart.
    pub(crate) must_restart: gavel_pipeline::RestartRequest,
    /// The handle for requests to the replicator.
    pub(crate) control: Arc<ReplicatorHandle>,
    /// The state of the connections to the other nodes.
    pub(crate) peers: Arc<gavel_io::peers::AddressBook>,
    /// A process that shares the node's memory, so that a killed node's sockets close at once.
    pub(crate) memory: Option<MemoryHolder>,
}

/// The agents that a single node has too, the replicator, and the member's other parts.
type Assembled<M, I, E> = (Node<M, I, E>, NodeReplicator, Member);

/// Recovers the log up to its commit index, and assembles a member's agents.
///
/// # Errors
/// [`Failure`] with the exit status and what to tell the operator.
pub(crate) fn assemble<M: OrderMachine, I: Ingress, E: Egress>(
    cluster: &ClusterSettings,
    (data, plan): (&Path, &Plan),
    make: NewMachine<M>,
    (log, supply): (&mut impl LogReader, TailingReader),
    incarnation: u64,
    clock: &SystemClock,
    (ports, xdp): (NodePorts<I, E>, Option<gavel_io::xdp::Device>),
) -> Result<Assembled<M, I, E>, Failure> {
    let key = ClusterKey::read(&cluster.key).map_err(Failure::usage)?;
    let flipped = if data.join(REHEARSAL).exists() { REHEARSAL_BITS } else { 0 };
    let configuration = Given::of(plan).instruments() ^ flipped;
    let options = |roster: &Roster| peer_options(cluster, roster, key.clone(), configuration);
    split_brain_guard::refuse_second(data, options).map_err(Failure::directory)?;
    let (votes, vote) = vote_file::open(data).map_err(Failure::directory)?;
    let last_vote = vote_file::vouched_by(data, &vote).map_err(Failure::directory)?;
    let has_joined = last_vote.as_ref().is_some_and(|it| it.term.0 > 0 || it.generation.0 > 0);
    let roster = members_file::open(data, cluster, has_joined).map_err(Failure::directory)?;
    check_directory(data, cluster).map_err(Failure::directory)?;
    let archive = truncated_records::open(data).map_err(Failure::directory)?;
    let codec = Zstd::new().map_err(Failure::usage)?;
    let files = DataFiles::new(data, 0);
    let more = MemberPorts { supply, files, codec };
    let mode = StartMode::Member { cluster: &cluster.plan, ports: more, vote: last_vote };
    let mut node = gavel_pipeline::assemble(plan, make, log, incarnation, clock, ports, mode)
        .map_err(|why| {
            Failure::new(exit::RECOVERY, stored_config::refusal(data, &plan.book, &why))
        })?;
    let mut member = node.member.take().expect("the node was assembled as a member");
    if member.found.unsure != Default::default() {
        event!(
            DiskDamage,
            "the log is damaged after record {}. This node gets the rest from the primary, and \
             does not lead until then. Check this disk",
            member.found.last
        );
    }
    let mut peers =
        PeerNet::new(&options(&roster)).map_err(|fault| Failure::new(exit::ADDRESS, fault))?;
    xdp.into_iter().for_each(|device| peers.bypass(device));
    let former = vote_file::read_vouched(data, vote_file::FORMER);
    if let Some(former) = former.map_err(Failure::directory)? {
        member.found.comes_from(former);
    }
    let waker = roster_updates::start(data, roster, member.roster, &peers);
    member.links.roster.updates.set_waker(waker.map_err(Failure::usage)?);
    let supplier_thread = Arc::<Unparker>::default();
    member.links.supply.asks.set_waker(supplier_thread.waker());
    member.links.snapshots.asks.set_waker(supplier_thread.waker());
    let named = member.found.belong(&vote.body);
    if vote_file::is_still_outside(data, &vote.body) {
        member.found.belong(&[]);
    }
    let body = member.found.vote(&vote.body);
    let inputs = ReplicatorInputs {
        vote: &body,
        vote_seq: vote.seq,
        disk: named.unwrap_or_else(|| vote_file::new_disk_id(&vote)),
        // No data directory sees four billion starts, so saturating is harmless.
        incarnation: Incarnation(u32::try_from(incarnation).unwrap_or(u32::MAX)),
        seed: seed(incarnation),
        roster: &roster,
    };
    let votes = votes.with_marks(node.handles.durable.clone(), member.marks.clone());
    let start = member.found.start(&inputs);
    let readiness = peers.readiness();
    let address_book = peers.address_book();
    peer_network_maintenance::watch(peers.peer_watch());
    let replicator = Replicator::new(&cluster.plan, &start, member.links, peers, votes, archive);
    let control =
        ReplicatorHandle::new(member.control, replicator.read_index(), replicator.history_handle());
    let member = Member {
        readiness,
        supplier: Some((member.supplier, supplier_thread)),
        must_restart: member.must_restart,
        control,
        peers: Arc::new(address_book),
        memory: hold_memory(),
    };
    Ok((node, replicator, member))
}

/// Marks a data directory without a log as a rehearsal's, if its node has never been in a cluster
/// and one of its own peers is a rehearsal. Returns true if it has: the node must then restart.
pub(crate) fn join_rehearsal(data: &Path) -> Result<bool, String> {
    if !peer_network_maintenance::peers().is_some_and(|peers| peers.has_dialled_rehearsal()) {
        return Ok(false);
    }
    let marker = data.join(REHEARSAL);
    let vote = vote_file::read_vouched(data, vote_file::NAME);
    if marker.exists() || !vote.is_ok_and(|vote| vote.is_none_or(|it| it.term.0 == 0)) {
        return Ok(false);
    }
    replace(&marker, b"", Care::Durable)
        .map_err(|error| format!("{}: {error}", marker.display()))?;
    event!(ConfigSuspect, "a peer is a rehearsal, so this empty node restarts as part of it");
    Ok(true)
}

/// Refuses a data directory that has voted as another node, or in another cluster.
fn check_directory(data: &Path, cluster: &ClusterSettings) -> Result<(), String> {
    let has_voted =
        vote_file::read_vouched(data, vote_file::NAME)?.is_some_and(|vote| vote.term.0 > 0);
    let Some(before) = stored_config::cluster(data).filter(|_| has_voted) else { return Ok(()) };
    if (&before.name, before.plan.node) == (&cluster.name, cluster.plan.node) {
        return Ok(());
    }
    Err(format!(
        "{} belongs to node {} of cluster {:?}, and the configuration says node {} of {:?}. Correct \
         cluster.node and cluster.name, or give this node an empty data directory",
        data.display(),
        before.plan.node,
        before.name,
        cluster.plan.node,
        cluster.name
    ))
}

/// Starts the process that holds the node's memory at exit. A failure is only logged.
fn hold_memory() -> Option<MemoryHolder> {
    let held = MemoryHolder::start();
    if let Err(error) = &held {
        event!(
            HostLimit,
            "cannot start the process that holds this node's memory at exit ({error}): failover \
             after a kill takes some tens of milliseconds longer. Raise the process limit \
             (ulimit -u, pids.max)"
        );
    }
    held.ok()
}

pub(super) fn peer_options(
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
        refused: |refusal| event!(PeerRefused, "{refusal}"),
    }
}

/// A random seed from the clocks and the process id, which differs for each start of each node.
fn seed(incarnation: u64) -> u64 {
    let now = lease_clocks();
    now.raw.0.rotate_left(17) ^ now.boot.0 ^ u64::from(std::process::id()) << 32 ^ incarnation
}
