//! The thread that carries the shadow's requests for stored reports and trades to the other
//! members or to the archive, and makes health issues of what the stores lack.
//!
//! Invariants: no hot thread takes part. An empty answer means "ask again later".
//! Limits: [`BYTES_PER_S`], [`MAKE_UP`], [`POLL`], [`RETRY`], [`SHADOW_TIMEOUT`].
//! Not here: what is asked, and of whom (gavel-pipeline); the connection (gavel-io).

use super::history_from_archive::ArchivedHistory;
use super::reader::StateReader;
use super::shadow_query_server::Committed;
use crate::cluster::{peer_network_maintenance, peer_rpc};
use gavel_api::lock;
use gavel_api::model::ClusterRole;
use gavel_api::model::{HealthIssue, Severity};
use gavel_io::cpu;
use gavel_io::file_store::DataFiles;
use gavel_io::peers::CallLink;
use gavel_pipeline::{HistoryStage, HistoryState, snapshot};
use gavel_raft::NodeSet;
use gavel_types::{Index, NodeId};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, thread};

/// The rate of a fetch: a GiB in 32 seconds, and a quarter of a link of 1 Gbit/s.
const BYTES_PER_S: f64 = 32.0 * 1_024.0 * 1_024.0;
/// The longest delay, as by a slow sync, that later exchanges make up for.
const MAKE_UP: Duration = Duration::from_millis(500);
/// The interval at which the shadow's state is read, and the pause after a call that failed.
const POLL: Duration = Duration::from_millis(50);
/// That pause once no member has given anything for a while.
const RETRY: Duration = Duration::from_millis(500);
/// The longest wait for a shadow, which may be writing a snapshot.
const SHADOW_TIMEOUT: Duration = Duration::from_secs(2);

struct Fetcher {
    reader: Arc<StateReader>,
    /// `None` until the stores are open.
    state: Option<HistoryState>,
    link: Option<(NodeId, CallLink)>,
    archived: ArchivedHistory,
}

/// Starts the thread on the caller's CPUs, and begins to answer other members.
pub(super) fn start(reader: &Arc<StateReader>) -> io::Result<()> {
    let fetcher = Fetcher {
        reader: Arc::clone(reader),
        state: None,
        link: None,
        archived: ArchivedHistory::default(),
    };
    if peer_network_maintenance::peers().is_some() {
        let giver = Arc::clone(reader);
        peer_rpc::answer(peer_rpc::HISTORY, move |request| {
            // A request names records by their indexes, which the newer history uses again.
            if giver.is_superseded() {
                return Vec::new();
            }
            on_shadow(&giver, move |shadow| shadow.give_history(&request)).unwrap_or_default()
        });
        // A member must not seem whole before its shadow has opened the stores. Without a snapshot
        // it can lack nothing, because the log regenerates everything.
        if has_snapshot(reader) {
            let summary = "This node has yet to check whether it lacks stored reports or trades.";
            let action = "Wait. Until then, do not reseed or remove another member.";
            let issue = HealthIssue::new(Severity::Warning, "history_fetching", summary, action);
            reader.examiner.diagnosis.note(|facts| facts.of_history = vec![issue]);
        }
    }
    thread::Builder::new().name("gavel-history".into()).spawn(move || fetcher.run()).map(drop)
}

fn has_snapshot(reader: &StateReader) -> bool {
    let mut files = DataFiles::new(&reader.start.settings.data_dir, 0);
    !snapshot::list(&mut files).is_ok_and(|all| all.is_empty())
}

fn on_shadow<T: Send + 'static>(
    reader: &StateReader,
    work: impl FnOnce(&mut dyn Committed) -> Option<T> + Send + 'static,
) -> Option<T> {
    reader.shadow_at(Index(0), SHADOW_TIMEOUT, work).ok()?
}

impl Fetcher {
    fn run(mut self) {
        cpu::shorten_slice();
        let mut due = Instant::now();
        loop {
            let state = *lock(&self.reader.asker.history);
            let state = state.inspect(|state| self.show(*state)).unwrap_or_default();
            let began = Instant::now();
            let has_request = state.has_request || self.archived.is_ready();
            due = match has_request.then(|| self.exchange()).flatten() {
                Some(bytes) => {
                    let forgone = began.duration_since(due).saturating_sub(MAKE_UP);
                    due + forgone + Duration::from_secs_f64(bytes as f64 / BYTES_PER_S)
                }
                None => {
                    self.link = None;
                    began
                        + if matches!(state.stage, HistoryStage::Waiting(_)) { RETRY } else { POLL }
                }
            };
            thread::park_timeout(due.duration_since(Instant::now()));
        }
    }

    fn show(&mut self, state: HistoryState) {
        if self.state.replace(state) != Some(state) {
            self.reader.examiner.diagnosis.note(|facts| facts.of_history = issues(&state));
        }
    }

    /// Carries one request and its answer. Returns the answer's size, if it was of use.
    fn exchange(&mut self) -> Option<usize> {
        let status = self.reader.replicator.as_ref()?.status()?;
        let mut peers = NodeSet::EMPTY;
        for member in status.members.iter().filter(|it| it.node != status.node) {
            if !member.is(ClusterRole::Witness) && member.state != "removed" {
                peers.insert(NodeId(member.node));
            }
        }
        // The archive is asked like one more member, under this node's own id.
        let own = NodeId(status.node);
        if self.archived.is_ready() {
            peers.insert(own);
        }
        let next = on_shadow(&self.reader, move |shadow| {
            Some(shadow.history_request(peers).ok_or_else(|| shadow.denied_history()))
        })?;
        let settings = &self.reader.start.settings;
        let (node, request) =
            next.map_err(|denied| self.archived.prepare(settings, denied)).ok()?;
        let answer = match node == own {
            true => Ok(self.archived.give(&request).unwrap_or_default()),
            false => self.call(node, &request),
        };
        if answer.as_ref().is_err_and(|why| why.kind() == io::ErrorKind::Unsupported) {
            return on_shadow(&self.reader, |shadow| {
                shadow.note_outdated_giver();
                None
            });
        }
        let answer = answer.ok().filter(|answer| !answer.is_empty());
        let bytes = answer.as_ref().map_or(0, Vec::len);
        on_shadow(&self.reader, move |shadow| {
            shadow.take_history(answer.as_deref()).then_some(bytes)
        })
    }

    fn call(&mut self, node: NodeId, request: &[u8]) -> io::Result<Vec<u8>> {
        let link = match self.link.take().filter(|(linked, _)| *linked == node) {
            Some((_, link)) => link,
            None => peer_network_maintenance::peers()
                .ok_or(io::ErrorKind::NotConnected)?
                .connect_for_calls(node)?,
        };
        self.link.insert((node, link)).1.call(request)
    }
}

fn issues(state: &HistoryState) -> Vec<HealthIssue> {
    let lack = match state.stage {
        HistoryStage::Whole => None,
        HistoryStage::Fetching => Some((
            "history_fetching",
            "This node lacks stored reports or trades, and fetches them from the others.".into(),
            "Wait. Until it has them, do not reseed or remove another member.",
        )),
        HistoryStage::Waiting(nodes) => {
            let nodes: Vec<String> = nodes.iter().map(|node| format!("node {node}")).collect();
            let summary = format!(
                "This node lacks stored reports or trades, and cannot get them from: {}. Clients \
                 that ask it for them wait up to 30 seconds, and are then told that they are lost.",
                if nodes.is_empty() { "any member".into() } else { nodes.join(", ") }
            );
            let action = "If this node's disk is full, free space. Otherwise such a member may \
                          have the last copy: start or upgrade it. Reseed or remove it only if \
                          its data is lost.";
            Some(("history_missing", summary, action))
        }
    };
    let evicted = state.evicted_today.map(|id| {
        let summary = format!(
            "Trades of the current trading day, up to id {id}, no longer fit into the store. This \
             node cannot export or bust them."
        );
        ("trades_evicted", summary, "Raise trades.store_mib. Export them from the archive.")
    });
    let absent = state.absent_today.map(|id| {
        let summary = format!(
            "Trades or busts up to trade {id}, which may be of the current trading day, are absent \
             from the store, and no other node has them. They cannot be exported or busted."
        );
        let action = "`gavel venue trades` names them. Export them from the archive, or from a \
                      rehearsal of an earlier backup, and keep that backup.";
        ("trades_absent", summary, action)
    });
    let issue = |(code, summary, action): (&str, String, &str)| {
        HealthIssue::new(Severity::Warning, code, summary, action)
    };
    lack.into_iter().chain(evicted).chain(absent).map(issue).collect()
}
