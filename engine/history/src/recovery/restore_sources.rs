//! Opens the sources of a restore, and checks that they are of one venue.

use super::look_back::recent_part;
use crate::archive::StoredArchive;
use crate::backup::files::Target;
use crate::backup::manifest::{Damaged, Manifest, is_packed, is_store};
use crate::data_directory::{node_kind, stored_config};
use crate::sources::{Source, Venue, compare_venues, plan_for};
use crate::span::Moment;
use anyhow::{Result, ensure};
use gavel_contract::Plan;
use gavel_raft::ClusterGeneration;
use gavel_types::{Index, Term};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What to restore.
#[derive(Clone)]
pub struct Request {
    /// Backups, archives and data directories. The replay begins in the first that it can.
    pub sources: Vec<PathBuf>,
    /// The last record to keep.
    pub until: Moment,
    /// The node's configuration, in place of those that the sources keep.
    pub config: Option<PathBuf>,
    /// Unless this is set, the restored node leaves the archive, the feed and the directory alone.
    pub is_venue: bool,
    /// True if nothing is to match until an operator opens the venue.
    pub is_closed: bool,
    /// Is told how many records were replayed, and how many there are in all.
    pub progress: Arc<dyn Fn(u64, u64) + Send + Sync>,
}

impl Request {
    /// The backup that is to be unpacked as it is, if nothing else is asked for.
    pub(super) fn whole_backup(&self) -> Option<&Path> {
        let [source] = &self.sources[..] else { return None };
        let is_whole = self.until == Moment::END && self.config.is_none();
        let has_poison = || Manifest::read(source).is_ok_and(|it| it.poison.is_some());
        (is_whole && is_packed(source) && !has_poison()).then_some(source)
    }
}

/// The sources of a restore, in the order in which the operator has named them.
pub(super) struct Sources {
    pub(super) all: Vec<Source>,
    /// The manifests of the backups, each with its source's position.
    pub(super) manifests: Vec<(usize, Manifest)>,
    /// The text of the newest configuration; `None` if there are only archives.
    pub(super) configuration: Option<String>,
    /// A plan under which the records of every source can be replayed.
    pub(super) plan: Plan,
    pub(super) is_rehearsal: bool,
}

impl Sources {
    /// Opens each source. Backups are unpacked into `scratch`.
    pub(super) fn open(request: &Request, scratch: &Path) -> Result<Self> {
        let mut all = Vec::new();
        let mut manifests = Vec::new();
        let mut venues = Vec::new();
        let mut configurations = Vec::new();
        for (nth, folder) in request.sources.iter().enumerate() {
            let (source, manifest) =
                open_one(folder, &scratch.join(format!("source-{nth}")), request.until, &all)?;
            let kept = request.config.is_none() && source.folder.join(stored_config::NAME).exists();
            let kept =
                kept.then(|| stored_config::configuration(&source.folder, None)).transpose()?;
            let mut venue = Venue::of(&source, kept.as_ref().map(|it| &it.1));
            venue.is_rehearsal |= manifest.as_ref().is_some_and(|it| it.rehearsal);
            venues.push(venue);
            configurations.extend(kept.map(|it| (source.reach, it)));
            manifests.extend(manifest.map(|it| (nth, it)));
            all.push(source);
        }
        compare_venues(&all, &venues)?;
        let newest = match &request.config {
            Some(file) => Some(stored_config::configuration(scratch, Some(file))?),
            None => configurations.into_iter().rev().max_by_key(|it| it.0).map(|it| it.1),
        };
        let (configuration, settings) = newest.unzip();
        let plan = plan_for(&all, settings)?;
        let is_rehearsal = venues.iter().any(|it| it.is_rehearsal);
        Ok(Self { all, manifests, configuration, plan, is_rehearsal })
    }

    /// The manifest of the source at this position, if it is a backup.
    pub(super) fn manifest(&self, nth: usize) -> Option<&Manifest> {
        self.manifests.iter().find(|it| it.0 == nth).map(|it| &it.1)
    }

    /// The newest term and the newest history that any source knows.
    pub(super) fn newest(&self) -> (Term, ClusterGeneration) {
        let votes = self.all.iter().filter_map(|it| it.vote).map(|it| (it.term.0, it.generation.0));
        let backups = self.manifests.iter().map(|(_, it)| (it.term, it.history));
        let logs = self.all.iter().map(|it| (it.reach.term.0, 0));
        let known = votes.chain(backups).chain(logs);
        let (term, history) = known.fold((0, 0), |a, b| (a.0.max(b.0), a.1.max(b.1)));
        (Term(term), ClusterGeneration(history))
    }
}

fn open_one(
    folder: &Path,
    unpacked: &Path,
    until: Moment,
    earlier: &[Source],
) -> Result<(Source, Option<Manifest>)> {
    let name = folder.display();
    let nothing =
        || format!("{name} is no complete backup, no archive, and no data directory with records");
    ensure!(folder.is_dir(), nothing());
    let manifest = is_packed(folder).then(|| Manifest::read(folder)).transpose()?;
    let mut damaged_stores = Vec::new();
    if let Some(manifest) = &manifest {
        let mut target = Target::new(unpacked)?;
        for entry in &manifest.files {
            match target.unpack(folder, entry) {
                Err(why) if why.is::<Damaged>() && is_store(&entry.name) => {
                    // The file may not have been created.
                    let _ = std::fs::remove_file(unpacked.join(&entry.name));
                    damaged_stores.push((entry.name.clone(), why));
                }
                done => done?,
            }
        }
        target.keep()?;
    }
    let data = if manifest.is_some() { unpacked } else { folder };
    ensure!(
        !node_kind::is_hosted(data),
        "{name} is of a directory node, which is restored only from one whole backup. `--check` \
         tries that"
    );
    let mut source = Source::of_log(data)?;
    if source.reach.index == Index(0) && StoredArchive::is_in(folder) {
        source = recent_part(folder, until, earlier)?;
    }
    // A node that has started on an empty disk leaves such a directory, and the runbook names all.
    let is_empty_log = !earlier.is_empty() && data.join("meta").is_file();
    ensure!(source.reach.index > Index(0) || is_empty_log, nothing());
    source.name = name.to_string();
    for (file, why) in &damaged_stores {
        source.note_unusable_store(file, why);
    }
    Ok((source, manifest))
}
