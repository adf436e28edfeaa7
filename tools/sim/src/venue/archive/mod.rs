//! The order archive of a venue: the production archiver on every host, and its folders' faults.
//!
//! A seed decides whether the hosts share a folder, and how much log they keep for it. Folders fail
//! and hang on a schedule of their own, beside the profile's faults.
//! Not here: the invariants (check.rs).

mod check;
mod folder;

use super::bugs::Planted;
use super::member::{HostPorts, Member};
use super::world::{MS, Setting, World};
use crate::shared::countdown::Countdown;
use crate::shared::crash::CrashPoint;
use crate::shared::machine::SimBook;
use crate::shared::ports::{PortContext, SimFiles};
use folder::{Folder, Mounted};
use gavel_contract::{Agent, Now};
use gavel_journal::simulated_disk::MemoryReader;
use gavel_pipeline::Assembly;
use gavel_pipeline::archive::{
    ArchiveFiles, ArchiveHandles, ArchivePlan, ArchivePorts, ArchiveStatus, Archiver, Author,
    Reader,
};
use gavel_pipeline::snapshot::Plain;
use gavel_types::Random;
use std::cell::RefCell;
use std::rc::Rc;

/// A limit on the log that is kept for the archive, so high that no run reaches it.
const UNBOUNDED_BYTES: u64 = 1 << 40;

/// What all hosts' archives have in common.
pub(crate) struct Archives {
    plan: ArchivePlan,
    shared: Option<Folder>,
    /// The archives' faults have a random stream of their own, so that they do not change the
    /// profile's faults.
    random: RefCell<Random>,
}

impl Archives {
    pub(crate) fn new(seed: u64, segment_bytes: u64) -> Self {
        let mut random = Random::new(!seed).split();
        let plan = ArchivePlan {
            delay_ns: random.between(100, 1_500) * MS,
            retry_ns: 50 * MS,
            hold_bytes: random.pick(&[0, 8 * segment_bytes, UNBOUNDED_BYTES, UNBOUNDED_BYTES]),
            snapshot_records: random.between(1_500, 6_000),
            snapshot_ns: 40_000 * MS,
            file_records: random.between(20, 400),
            feed_slots: 16 << random.below(6),
        };
        let shared = random.one_in(2).then(Folder::default);
        Self { plan, shared, random: random.into() }
    }
}

/// The archive of one host.
#[derive(Default)]
pub(super) struct HostArchive {
    own: Folder,
    /// The archiver's saved state, which is stored on the host's disk and lost with that disk.
    memo: Rc<RefCell<Option<Vec<u8>>>>,
    /// The number of the host's disk. It rises when the disk is replaced.
    disk: u64,
    /// Until this time (ns) the folder fails, or hangs.
    fails_until: u64,
    hangs_until: u64,
    /// The last status that the host's archiver has published.
    status: ArchiveStatus,
    /// True if a fault has taken records from this host's log, so that its archive may have a gap.
    is_excused: bool,
}

impl HostArchive {
    /// Forgets the archiver's saved state, after the host's disk was replaced or reverted.
    pub(super) fn lose_disk(&mut self) {
        self.is_excused |= self.disk > 0;
        self.memo = Rc::default();
        self.disk += 1;
    }

    pub(super) fn describe(&self) -> String {
        let last = self.status.head.map_or(0, |head| head.header.last.index.0);
        format!("{last} archived, trouble {:?}", self.status.trouble)
    }

    fn folder<'a>(&'a self, setting: &'a Setting) -> &'a Folder {
        setting.archives.shared.as_ref().unwrap_or(&self.own)
    }
}

/// The archiver of a running process.
pub(super) struct Archiving(Archiver<MemoryReader, SimFiles, Plain, Mounted>, ArchiveHandles);

impl Member {
    pub(super) fn attach_archiver(
        &mut self,
        node: &mut Assembly<SimBook, HostPorts>,
        setting: &Setting,
        crash: &CrashPoint,
    ) -> Archiving {
        let Self { archive, disk, id, .. } = self;
        archive.status = ArchiveStatus::default();
        archive.is_excused |= self.is_damaged;
        let countdown = Countdown::new(None);
        let checkers = setting.checkers.clone();
        let context = PortContext { crash: crash.clone(), countdown, checkers, mutation: None };
        let folder = Mounted {
            folder: archive.folder(setting).clone(),
            memo: Rc::clone(&archive.memo),
            draft: Vec::new(),
            crash: crash.clone(),
            random: setting.archives.random.borrow_mut().split(),
        };
        let files = SimFiles::new(disk, context);
        let ports = ArchivePorts { log: disk.reader(), files, codec: Plain, folder };
        let disk = archive.disk << 8 | u64::from(id.0);
        let author = Author { disk, cluster: 1, node: *id, folder: 1 };
        let plans = (&setting.plan, setting.archives.plan);
        let (mut archiver, mut handles) = Archiver::new(node, plans, author, ports);
        // The log is reused past the bound, so that archives get gaps.
        handles.hold.elsewhere.raise(u64::MAX);
        if let Some(Planted::Archiver(mutation)) = setting.planted {
            archiver.plant(mutation);
        }
        Archiving(archiver, handles)
    }

    /// Simulates a power loss: the host's own archive folder loses the files that were not durable.
    pub(super) fn crash_archive(&mut self) {
        let stored = &mut *self.archive.own.0.borrow_mut();
        stored.files.truncate(stored.settled);
    }

    /// Runs the archiver's duty cycle, unless its folder hangs.
    pub(super) fn archive_turn(&mut self, now: Now, setting: &Setting) -> usize {
        let time = setting.wires.now.get();
        let archive = &mut self.archive;
        let Some(process) = self.process.as_mut().filter(|_| time >= archive.hangs_until) else {
            return 0;
        };
        let one_in = if time < archive.fails_until { archive.fails_until % 8 + 1 } else { 0 };
        archive.folder(setting).0.borrow_mut().fails_one_in = one_in;
        let Archiving(archiver, handles) = &mut process.archiving;
        let work = archiver.duty_cycle(now);
        while let Some(status) = handles.status.pop() {
            archive.status = status;
        }
        work
    }
}

impl World {
    /// After a void, lets an archiver continue a folder whose last record stands, as its node does.
    /// Only the node can set undone records aside, so a folder that has some stays refused.
    pub(super) fn vouch_for_archive(&mut self, at: usize) -> Option<()> {
        let member = Some(&mut self.members[at]).filter(|it| it.voids_known > 0)?;
        let files = member.archive.folder(&self.setting).clone();
        let mut reader = Reader { files, codec: Plain };
        let newest = reader.files.newest().ok().filter(|number| *number > 0)?;
        let last = reader.head(newest).ok()?.header.last;
        let vouched = &mut member.process.as_mut()?.archiving.1.vouched;
        let stands = last.index.0 > 0 && self.history.has(last.into());
        stands.then(|| vouched.raise(newest.max(vouched.at())))
    }

    /// While faults are injected, now and then makes a host's folder fail or hang for some seconds.
    /// Afterwards tells the archivers to write without delay. Otherwise they might never all be up
    /// to date at once, because the members' periodic comparison of states keeps adding records.
    pub(super) fn disturb_archives(&mut self) {
        if !self.is_storm {
            let processes = self.members.iter_mut().filter_map(|member| member.process.as_mut());
            processes.for_each(|process| process.archiving.1.drain.set(true));
        }
        let time = self.time();
        let random = self.setting.archives.random.get_mut();
        if !self.is_storm || self.profile.faults.is_empty() || !random.one_in(10_000) {
            return;
        }
        let at = random.index(self.members.len());
        let archive = &mut self.members[at].archive;
        let until = time + random.below(12_000 * MS);
        let hangs = random.one_in(2);
        *if hangs { &mut archive.hangs_until } else { &mut archive.fails_until } = until;
        self.note(format!(
            "the archive of node {} {}",
            at + 1,
            if hangs { "hangs" } else { "fails" }
        ));
    }
}
