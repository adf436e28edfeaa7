//! Runs a node's archiver, and watches it from the main thread.
//!
//! Invariants: only the archiver's thread and the folder's own (`watch_folder`) touch the
//! archive's folder, so a hanging file system stalls nothing else. They are never joined.
//! Limits: a stopping node waits at most [`DRAIN_TIME`] for its last records to be archived.

use super::archive_after_rollback::AfterRollback;
use super::background_agent_thread::{self, AfterWork};
use crate::disk::concrete_node_types::Node;
use crate::events::event;
use crate::exit::{Failure, no_thread};
use crate::observe::health_issues::Diagnosis;
use crate::venue::{StateReader, VenueWriter, archive_stop};
use gavel_api::lock;
use gavel_api::model::{Archive, ArchiveGap};
use gavel_config::{ArchiveSettings, Settings};
use gavel_contract::{Egress, Ingress, OrderMachine};
use gavel_history::archive::folder::{OwnFolder, digest};
use gavel_history::archive::head_text;
use gavel_history::data_directory::ARCHIVE_HEAD;
use gavel_io::clock::SystemClock;
use gavel_io::disk_space_and_clock_status::disk_bytes;
use gavel_io::file_store::DataFiles;
use gavel_io::storage::{LogDirectory, TailingReader};
use gavel_io::zstd_codec::Zstd;
use gavel_link::{FlagWriter, Reader, Watermark};
use gavel_pipeline::archive::{
    ArchiveHandles, ArchivePlan, ArchivePorts, ArchiveStatus, Archiver, Author, FILE_RECORDS_MAX,
    HoldHandles, Trouble,
};
use gavel_types::NodeId;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

/// How long a stopping node waits for its last records to be archived.
const DRAIN_TIME: Duration = Duration::from_secs(10);
/// The pause after a failure.
const RETRY: Duration = Duration::from_secs(1);
/// The archive counts as stalled if records wait for twice `archive.delay_s` plus this time.
const STALL_MARGIN: Duration = Duration::from_secs(10);
/// The interval at which the free space of the archive's disk is read.
const DISK_EVERY: Duration = Duration::from_secs(5);
/// The capacity of the ring that carries records from the shadow to the archiver (8 MiB).
const FEED_SLOTS: usize = 1 << 16;

/// A node's archive, as its main thread knows it.
pub(crate) struct Archiving {
    /// The agent, until its thread is started.
    archiver: Option<Archiver<TailingReader, DataFiles, Zstd, OwnFolder>>,
    /// What the watching threads need, until they are started.
    unwatched: Option<(HoldHandles, AfterRollback, Receiver<()>)>,
    /// Tells the folder's thread that the archiver has refused the folder.
    refusals: SyncSender<()>,
    news: Reader<ArchiveStatus>,
    drain: FlagWriter,
    stops_orders: Arc<AtomicBool>,
    folder: Arc<Mutex<FolderFacts>>,
    status: ArchiveStatus,
    commit: Watermark,
    /// When the archive last gained a file, or was last seen to hold every committed record.
    level_at: Instant,
    /// When this process started. Gaps from before then are not logged again.
    began: SystemTime,
    settings: ArchiveSettings,
    memo: PathBuf,
}

/// What the folder's thread has found.
#[derive(Clone, Default)]
struct FolderFacts {
    /// The free and the total bytes of the folder's disk.
    disk: (u64, u64),
    /// True once an attempt has shown that no rollback explains why the folder is refused.
    is_foreign: bool,
    /// Why the folder could not be fitted to a rollback.
    failure: Option<String>,
}

/// Reads the disk's free space, and fits a refused folder to the node's history.
fn watch_folder(
    mut after_rollback: AfterRollback,
    (state, refusals): (&StateReader, &Receiver<()>),
    facts: &Mutex<FolderFacts>,
) -> ! {
    loop {
        // Not under the lock: the folder may hang.
        let disk = disk_bytes(&after_rollback.folder).unwrap_or_default();
        lock(facts).disk = disk;
        let fitted = refusals.recv_timeout(DISK_EVERY).ok().map(|()| after_rollback.fit(state));
        let is_foreign = matches!(fitted, Some(Ok(false)));
        let failure = fitted.and_then(Result::err).map(|why| format!("{why:#}"));
        *lock(facts) = FolderFacts { disk, is_foreign, failure };
        // The archiver needs this long for its next attempt.
        std::thread::sleep(RETRY);
    }
}

impl Archiving {
    /// Adds an archiver to a node that has not run yet, if its settings name a folder.
    pub(super) fn attach<M: OrderMachine, I: Ingress, E: Egress>(
        node: &mut Node<M, I, E>,
        all: &Settings,
        directory: &LogDirectory,
    ) -> Result<Option<Self>, Failure> {
        let Some(settings) = all.archive.clone() else { return Ok(None) };
        let plan = ArchivePlan {
            delay_ns: u64::from(settings.delay_s) * 1_000_000_000,
            retry_ns: RETRY.as_nanos() as u64,
            hold_bytes: u64::from(settings.hold_mib) << 20,
            snapshot_records: settings.snapshot_records,
            snapshot_ns: u64::from(settings.snapshot_hours) * 3_600_000_000_000,
            file_records: FILE_RECORDS_MAX,
            feed_slots: FEED_SLOTS,
        };
        let author = Author {
            disk: directory.node_id(),
            cluster: all.cluster.as_ref().map_or(0, |cluster| digest(cluster.name.as_bytes())),
            node: all.cluster.as_ref().map_or(NodeId(0), |cluster| cluster.plan.node),
            folder: digest(PathBuf::from_iter(&settings.dir).as_os_str().as_encoded_bytes()),
        };
        let ports = ArchivePorts {
            log: directory.tailing_reader().map_err(Failure::directory)?,
            files: DataFiles::new(&all.data_dir, 0),
            codec: Zstd::new().map_err(Failure::usage)?,
            folder: OwnFolder::new(&settings.dir, &all.data_dir, author.disk),
        };
        let (archiver, handles) = Archiver::new(node, (&all.plan, plan), author, ports);
        let ArchiveHandles { status: news, drain, vouched, hold } = handles;
        let after_rollback = AfterRollback {
            folder: settings.dir.clone(),
            data: all.data_dir.clone(),
            plan: all.plan.clone(),
            author,
            vouched,
        };
        let (refusals, refused) = sync_channel(0);
        Ok(Some(Self {
            archiver: Some(archiver),
            unwatched: Some((hold, after_rollback, refused)),
            refusals,
            news,
            drain,
            stops_orders: Arc::default(),
            folder: Arc::default(),
            status: ArchiveStatus::default(),
            commit: node.handles.commit.clone(),
            level_at: Instant::now(),
            began: SystemTime::now(),
            settings,
            memo: all.data_dir.join(ARCHIVE_HEAD),
        }))
    }

    /// Starts the archiver's thread, which runs until the process ends.
    pub(super) fn start(&mut self, clock: &SystemClock) -> Result<(), Failure> {
        let Some(archiver) = self.archiver.take() else { return Ok(()) };
        let (unparker, stop) = (Arc::default(), Arc::default());
        background_agent_thread::start(archiver, AfterWork::Yield, unparker, clock.clone(), stop)
            .map_err(no_thread)
    }

    /// Starts the threads that watch the archive's folder, and the log that waits for the archive.
    pub(super) fn watch(&mut self, handle: &Arc<VenueWriter>) -> Result<(), Failure> {
        let Some((hold, after_rollback, refused)) = self.unwatched.take() else { return Ok(()) };
        archive_stop::start(Arc::clone(handle), hold, Arc::clone(&self.stops_orders))
            .map_err(no_thread)?;
        let state = Arc::clone(&handle.reader);
        let facts = Arc::clone(&self.folder);
        let run = move || watch_folder(after_rollback, (&state, &refused), &facts);
        let thread = std::thread::Builder::new().name("gavel-arch-disk".into());
        thread.spawn(run).map(drop).map_err(no_thread)
    }

    /// Reads the archiver's status, logs new gaps, and updates the node's figures of the archive.
    pub(super) fn poll(&mut self, diagnosis: &Diagnosis) {
        self.take_news();
        if self.is_refused() {
            // The thread may be busy with the last refusal.
            let _ = self.refusals.try_send(());
        }
        let mut shown = self.shown();
        if shown.lag_entries == 0 {
            self.level_at = Instant::now();
        }
        let patience = 2 * Duration::from_secs(self.settings.delay_s.into()) + STALL_MARGIN;
        shown.stalled = self.level_at.elapsed() > patience;
        diagnosis.note_archive(shown);
    }

    /// Waits for the archiver to store the last records. The log must have stopped growing.
    pub(super) fn drain(&mut self) {
        self.drain.set(true);
        let began = Instant::now();
        let mut troubled_at = None;
        // If the archiver is failing, wait only as long as two more attempts take.
        let has_time = |since: Option<Instant>| since.is_none_or(|at| at.elapsed() < 2 * RETRY);
        while !self.status.is_drained && began.elapsed() < DRAIN_TIME && has_time(troubled_at) {
            std::thread::park_timeout(Duration::from_millis(2));
            self.take_news();
            troubled_at = self.status.trouble.as_ref().and(troubled_at.or(Some(Instant::now())));
        }
        let Archive { index, lag_entries, error, .. } = self.shown();
        // A standby may know of committed records that its own log lacks.
        if lag_entries > 0 && !self.status.is_drained {
            let why = error.unwrap_or_else(|| "The folder is too slow.".into());
            event!(
                ArchiveIncomplete,
                "the archive lacks the records after {index}; the next start adds them, so keep \
                 the data directory. {why}"
            );
        }
    }

    fn is_refused(&self) -> bool {
        matches!(self.status.trouble, Some(Trouble::Foreign(_) | Trouble::Cut(_)))
    }

    fn take_news(&mut self) {
        while let Some(status) = self.news.pop() {
            let before = self.status.head;
            let now = status.head;
            if let Some(head) = now.filter(|_| now != before) {
                self.level_at = Instant::now();
                let gap = head.header.gap;
                let gaps = before.map_or(0, |it| it.header.gaps);
                let recorded = SystemTime::UNIX_EPOCH + Duration::from_nanos(gap.recorded.0);
                if head.header.gaps > gaps && recorded >= self.began {
                    let first = gap.first;
                    let last = gap.last;
                    let folder = self.settings.dir.display();
                    event!(ArchiveGap, "the archive in {folder} lacks records {first} to {last}");
                }
            }
            self.status = status;
        }
    }

    fn shown(&self) -> Archive {
        let header = self.status.head.map(|head| head.header);
        let index = header.map_or(0, |header| header.last.index.0);
        let gap = header.filter(|header| header.gaps > 0).map(|header| header.gap);
        let FolderFacts { disk, is_foreign, failure } = lock(&self.folder).clone();
        let (disk_free_bytes, disk_size_bytes) = disk;
        let error = match failure.filter(|_| self.is_refused()) {
            Some(why) => Some(format!("The folder does not fit this node's log yet: {why}.")),
            None if !is_foreign && self.is_refused() => None,
            None => self.status.trouble.as_ref().map(|trouble| self.explain(trouble)),
        };
        Archive {
            dir: self.settings.dir.display().to_string(),
            index,
            lag_entries: self.commit.read().index.0.saturating_sub(index),
            head: self.status.head.as_ref().map(head_text),
            error,
            stalled: false,
            stops_orders: self.stops_orders.load(Ordering::Relaxed),
            disk_free_bytes,
            disk_size_bytes,
            gaps: header.map_or(0, |header| header.gaps),
            last_gap: gap.map(|gap| ArchiveGap {
                first: gap.first.0,
                last: gap.last.0,
                recorded: gap.recorded.0 as f64 / 1e9,
            }),
        }
    }

    /// Says why the archiver has failed, and what the operator can do.
    fn explain(&self, trouble: &Trouble) -> String {
        match trouble {
            Trouble::Fault(what) => {
                format!(
                    "It failed in {what}. Check the folder's mount, space and owner; restore a damaged file from a copy."
                )
            }
            Trouble::Foreign(what) => format!(
                "The folder holds the archive of another venue or history: {what}. Move that \
                 archive away, or name another folder in archive.dir."
            ),
            Trouble::Cut(what) => format!(
                "The folder is not as this node left it: {what}. Mount it, or restore its files; \
                 to go on with what it holds, remove {}.",
                self.memo.display()
            ),
            Trouble::Lost(what) => format!("A gap is about to be recorded: {what}."),
        }
    }
}
