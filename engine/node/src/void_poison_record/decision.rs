//! The decision to void a record: how it is made, kept in a data directory, and told to peers.

use super::Diagnosis;
use crate::cluster::peer_rpc::{self, LONG_PATIENCE, Others};
use crate::poison::crash_report;
use anyhow::{Context, Result, bail, ensure};
use gavel_config::Settings;
use gavel_history::data_directory::vote_file;
use gavel_io::atomic_file::{Care, replace};
use gavel_raft::NodeSet;
use gavel_replication::state::membership;
use gavel_types::{Body, Feature, Index, LogRecord, NodeId, Stamp, Term};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};
use zerocopy::{FromBytes, IntoBytes};

/// The file with the Void record that an operator has decided on.
const PENDING: &str = "void-pending";
/// The file with the Void records that this node has put into its log.
const DONE: &str = "voided";
const TOPIC: &[u8] = b"voided records\n";
/// How often a silent majority is asked. A node is also silent for a moment while it starts.
const ATTEMPTS: usize = 3;

/// What an operator asks for.
#[derive(Clone, Copy, Debug)]
pub struct VoidRequest {
    /// The operator's statement that members which cannot be reached serve no clients.
    pub others_are_down: bool,
    pub is_dry_run: bool,
}

/// A Void record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Decision(pub(super) LogRecord);

impl Decision {
    /// The stamp of the poison record.
    pub(super) fn voids(&self) -> Stamp {
        let Ok(Body::Void(void)) = self.0.command.parse() else { unreachable!("it was checked") };
        Stamp { term: void.term, ..self.0.stamp }
    }

    pub(super) fn list(bytes: &[u8]) -> impl Iterator<Item = Self> {
        let (records, _) = bytes.as_chunks::<{ size_of::<LogRecord>() }>();
        let records = records.iter().filter_map(|stored| LogRecord::from_stored(stored));
        records.filter(|it| matches!(it.command.parse(), Ok(Body::Void(_)))).map(Self)
    }

    pub(super) fn pending(data: &Path) -> Option<Self> {
        Self::list(&read(data, PENDING)).next()
    }

    pub(super) fn drop_pending(data: &Path) {
        // A decision that stays is harmless: it names a record that the log lacks.
        let _ = fs::remove_file(data.join(PENDING));
    }

    pub(super) fn is_done(&self, data: &Path) -> bool {
        Self::list(&read(data, DONE)).any(|done| done == *self)
    }

    pub(super) fn last_done(data: &Path) -> Option<Self> {
        Self::list(&read(data, DONE)).last()
    }

    pub(super) fn note_done(&self, data: &Path) -> io::Result<()> {
        let all = [&read(data, DONE), self.0.as_bytes()].concat();
        replace(&data.join(DONE), &all, Care::Durable)
    }
}

fn read(data: &Path, name: &str) -> Vec<u8> {
    fs::read(data.join(name)).unwrap_or_default()
}

/// What the other members say.
#[derive(Default)]
pub(super) struct PeerView {
    /// The term and the index of the record that each executor has begun last.
    begun: Vec<(NodeId, Term, Index)>,
    pub(super) done: Vec<Decision>,
    pub(super) pending: Vec<Decision>,
    others: Option<Others>,
}

impl PeerView {
    /// Empty on a single node, and if the cluster's key cannot be read.
    pub(super) fn ask(data: &Path, settings: &Settings, patience: Duration) -> Self {
        let cluster = settings.cluster.as_ref().filter(|_| vote_file::is_member(data));
        let others = cluster.and_then(|cluster| Others::of(data, cluster, &settings.plan).ok());
        let mut view = Self::default();
        for (node, answer) in others.iter().flat_map(|it| it.ask(TOPIC, &[], patience)) {
            let Ok(([term, index, done], rest)) = <[u64; 3]>::read_from_prefix(&answer) else {
                continue;
            };
            view.begun.push((node, Term(term), Index(index)));
            view.done.extend(Decision::list(rest).take(done as usize));
            view.pending.extend(Decision::list(rest).skip(done as usize));
        }
        Self { others, ..view }
    }

    /// True if enough voters to serve clients may be running, and have not said how far they are.
    /// A witness applies no records, so its answer tells nothing.
    fn has_silent_majority(&self) -> bool {
        let Some(others) = &self.others else { return false };
        let has_answered = |node| self.begun.iter().any(|(it, ..)| *it == node);
        let silent: NodeSet =
            others.voters.filter(|node| !has_answered(node) || others.witnesses.has(node));
        2 * others.possibly_running(silent).len() > others.voters.len()
    }

    /// Answers the other members from now on.
    pub(super) fn answer(data: &Path) {
        let data = PathBuf::from(data);
        peer_rpc::answer(TOPIC, move |_| {
            let begun = crash_report::last_begun();
            let done = read(&data, DONE);
            let head = [begun.term.0, begun.index.0, Decision::list(&done).count() as u64];
            [head.as_bytes(), &done, &read(&data, PENDING)].concat()
        });
    }

    /// The members that have gone past a record without voiding it, each with its furthest record.
    fn beyond(&self, record: Stamp) -> impl Iterator<Item = (NodeId, Index)> {
        self.begun.iter().filter_map(move |&(node, term, index)| {
            let is_later = index > record.index || term > record.term;
            (is_later && !term.is_of_other_history(record.term)).then_some((node, index))
        })
    }

    /// True if a majority of the voters has gone past a record without voiding it.
    pub(super) fn is_majority_beyond(&self, record: Stamp) -> bool {
        self.others.as_ref().is_some_and(|Others { voters, .. }| {
            2 * self.beyond(record).filter(|(node, _)| voters.has(*node)).count() > voters.len()
        })
    }

    /// Refuses to void a record if that would undo what a running member has answered.
    pub(super) fn check(&self, voided: Stamp) -> Result<()> {
        let Some((node, index)) = self.beyond(voided).next() else { return Ok(()) };
        bail!(
            "node {node} has gone on to record {index}, so record {} is not voided. Start this \
             node, with the build of node {node}",
            voided.index
        )
    }
}

/// Decides to void a diagnosed record, unless it is a dry run. The node on this data directory, and
/// then each other member, does it at its next start, or at once if it waits at that record.
///
/// # Errors
/// If voiding could lose more than the record, or the decision cannot be written.
pub fn decide(
    data: &Path,
    settings: &Settings,
    diagnosis: &Diagnosis,
    request: VoidRequest,
) -> Result<()> {
    let index = diagnosis.record.stamp.index;
    let restore = format!(
        "Instead, run `gavel data set-aside` on every node, and then `gavel data restore {0}/old \
         {0} --until {1} --as-venue` here",
        data.display(),
        index.0 - 1
    );
    ensure!(
        diagnosis.can_be_voided,
        "voiding needs version {} of the matching rules. {restore}",
        Feature::RecoveryHalts.since()
    );
    ensure!(!has_later_members(data, index), "the members have changed since. {restore}");
    let symbol = diagnosis.instrument.as_ref().map(|(symbol, _)| *symbol).unwrap_or_default();
    // A member with another build may have finished the record and answered it, and cannot always
    // be asked.
    let failure =
        gavel_session::Poison { symbol, quarantine: diagnosis.quarantine(), is_rollback: true };
    // The record may be an emergency stop, and firms may be locked out: the venue starts closed.
    let decision = Decision(failure.void(&diagnosis.record, true));
    let mut views = (0..ATTEMPTS).map(|_| PeerView::ask(data, settings, LONG_PATIENCE));
    let peers = views.find(|it| request.others_are_down || !it.has_silent_majority());
    let peers = peers.context(
        "a majority of the members does not answer, and may be trading beyond that record. If \
         you know that they do not, add --others-are-down",
    )?;
    peers.check(decision.voids())?;
    let mut known = peers.done.iter().chain(&peers.pending);
    if known.any(|other| other.voids() == decision.voids() && *other != decision) {
        bail!("another member has a different decision on record {index}. Start this node");
    }
    if request.is_dry_run {
        return Ok(());
    }
    let path = data.join(PENDING);
    let written = replace(&path, decision.0.as_bytes(), Care::Durable);
    // The node must be able to read the file, whatever the operator's user and umask.
    let readable = || fs::set_permissions(&path, fs::Permissions::from_mode(0o644));
    written.and_then(|()| readable()).with_context(|| format!("cannot write {}", path.display()))
}

/// True if the vote file has a membership from this record or a later one.
pub(super) fn has_later_members(data: &Path, index: Index) -> bool {
    let vote = vote_file::read(&data.join(vote_file::NAME)).ok();
    let members = vote.and_then(|vote| membership(&vote.body)?.config);
    members.is_some_and(|members| members.index >= index)
}
