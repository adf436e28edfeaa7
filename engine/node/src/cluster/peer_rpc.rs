//! Requests from one member to another outside the consensus protocol, under the cluster's key. A
//! caller needs no running node, so a member can ask before its recovery, and so can a tool.
//!
//! A request begins with its *topic*. An empty answer means that the peer has none, which is also
//! what an older build says to a topic that it does not know.
//!
//! Limits: [`PATIENCE`], [`LONG_PATIENCE`].

use super::peer_network_maintenance::peers;
use super::start_member::peer_options;
use gavel_api::lock;
use gavel_config::ClusterSettings;
use gavel_contract::{MemberRole, Plan};
use gavel_history::data_directory::{REHEARSAL, members_file};
use gavel_io::peers::{ClusterKey, PeerOptions, REHEARSAL_BITS, connect_for_calls};
use gavel_pipeline::Given;
use gavel_raft::NodeSet;
use gavel_types::NodeId;
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::path::Path;
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// The wait for answers that a peer has at hand. A silent host delays its caller by this much.
pub(crate) const PATIENCE: Duration = Duration::from_millis(300);
/// The same wait if no trading depends on it. It suffices for a member at a distant site.
pub(crate) const LONG_PATIENCE: Duration = Duration::from_secs(3);

/// Requests for stored reports and trades have no topic, because older builds send them too.
pub(crate) const HISTORY: &[u8] = b"";

type Handler = Arc<dyn Fn(Vec<u8>) -> Vec<u8> + Send + Sync>;

static HANDLERS: Mutex<Vec<(&'static [u8], Handler)>> = Mutex::new(Vec::new());

/// Has `handler` answer the requests of a topic, which it gets without that prefix. It may block.
/// Does nothing until the process has a peer network.
pub(crate) fn answer(
    topic: &'static [u8],
    handler: impl Fn(Vec<u8>) -> Vec<u8> + Send + Sync + 'static,
) {
    let Some(peers) = peers() else { return };
    lock(&HANDLERS).push((topic, Arc::new(handler)));
    peers.answer_calls(|mut request| {
        let handlers = lock(&HANDLERS).clone();
        let matching = handlers.iter().filter(|(topic, _)| request.starts_with(topic));
        let Some((topic, handler)) = matching.max_by_key(|(topic, _)| topic.len()) else {
            return Vec::new();
        };
        handler(request.split_off(topic.len()))
    });
}

/// The other members, as a data directory lists them.
pub(crate) struct Others {
    options: Arc<PeerOptions>,
    /// The members that have a vote, this one included.
    pub(crate) voters: NodeSet,
    pub(crate) witnesses: NodeSet,
}

impl Others {
    pub(crate) fn of(data: &Path, cluster: &ClusterSettings, plan: &Plan) -> Result<Self, String> {
        let key = ClusterKey::read(&cluster.key).map_err(|why| why.to_string())?;
        let flipped = if data.join(REHEARSAL).exists() { REHEARSAL_BITS } else { 0 };
        let configuration = Given::of(plan).instruments() ^ flipped;
        let roster = members_file::read(data, cluster)?;
        Ok(Self {
            options: Arc::new(peer_options(cluster, &roster, key, configuration)),
            voters: roster.nodes(|it| it.stays() && it.role != MemberRole::Learner),
            witnesses: roster.nodes(|it| it.role == MemberRole::Witness),
        })
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.options.others.iter().map(|(node, _)| *node)
    }

    /// Those of `nodes` that may be running. Only a port that refuses a connection proves that its
    /// node is not.
    pub(crate) fn possibly_running(&self, nodes: NodeSet) -> NodeSet {
        let is_refused = |at: SocketAddr| {
            let connected = TcpStream::connect_timeout(&at, LONG_PATIENCE);
            connected.is_err_and(|why| why.kind() == ErrorKind::ConnectionRefused)
        };
        let mut running = NodeSet::EMPTY;
        for (node, address) in self.options.others.iter().filter(|(node, _)| nodes.has(*node)) {
            if !address.to_string().to_socket_addrs().is_ok_and(|mut all| all.all(is_refused)) {
                running.insert(*node);
            }
        }
        running
    }

    /// Asks all at once, whatever their history. Returns the answers that are not empty and come
    /// within `patience`.
    pub(crate) fn ask(
        &self,
        topic: &[u8],
        request: &[u8],
        patience: Duration,
    ) -> Vec<(NodeId, Vec<u8>)> {
        let (answered, answers) = mpsc::channel();
        for &(node, address) in &self.options.others {
            let own = Arc::clone(&self.options);
            let answered = answered.clone();
            let request = [topic, request].concat();
            let call = move || {
                let answer = connect_for_calls(&own, node, &address)?.call(&request).ok()?;
                answered.send((node, answer)).ok()
            };
            // A peer that cannot be asked counts as silent.
            let _ = thread::Builder::new().name(format!("gavel-ask-{node}")).spawn(call);
        }
        drop(answered);
        let deadline = Instant::now() + patience;
        let next = || answers.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok();
        std::iter::from_fn(next).filter(|(_, answer)| !answer.is_empty()).collect()
    }
}
