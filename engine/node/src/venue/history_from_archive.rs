//! Makes stored reports and trades again from the node's archive, when no other member has them.
//! The result answers the shadow's requests as another member would.
//!
//! Invariants: the archive is read on a thread of its own, because its folder may hang. It is
//! replayed once for each search of the shadow.
//! Limits: [`LOOK_BACK_NS`], [`ARCHIVE_POLL`]; the memory of one machine, and a copy of the stores
//! under TMPDIR.

use crate::events::event;
use crate::start::resource_checks;
use anyhow::{Context, Error, Result, ensure};
use gavel_config::Settings;
use gavel_history::Moment;
use gavel_history::sources::{Chain, LOOK_BACK_NS, Leg, Replay, Source, despite_damage};
use gavel_types::{Index, Stamp};
use std::path::Path;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tempfile::TempDir;

/// How often the thread looks whether the archive has the last record that is needed.
const ARCHIVE_POLL: Duration = Duration::from_secs(1);

/// A replay's stores, and the folder that holds them.
type Stores = (Replay, TempDir);

#[derive(Default)]
pub(super) struct ArchivedHistory {
    /// The last record of the newest search for which a replay was begun.
    begun_for: Option<Index>,
    replaying: Option<JoinHandle<Result<Stores>>>,
    stores: Option<Stores>,
}

impl ArchivedHistory {
    /// Discards a finished replay. If the history between two records is still `denied`, begins to
    /// replay those records, unless that was done before.
    pub(super) fn prepare(&mut self, settings: &Settings, denied: Option<[Index; 2]>) {
        self.stores = None;
        let Some([after, last]) = denied else {
            self.begun_for = None;
            return;
        };
        let Some(archive) = &settings.archive else { return };
        if self.replaying.is_some() || self.begun_for == Some(last) {
            return;
        }
        let folder = archive.dir.clone();
        let settings = settings.clone();
        let thread = thread::Builder::new().name("gavel-backfill".into());
        self.replaying = thread.spawn(move || replay(&folder, &settings, [after, last])).ok();
        self.begun_for = self.replaying.is_some().then_some(last);
    }

    /// True from the end of a replay until it is discarded.
    pub(super) fn is_ready(&mut self) -> bool {
        match self.replaying.take_if(|it| it.is_finished()).and_then(|it| it.join().ok()) {
            Some(Ok(stores)) => self.stores = Some(stores),
            Some(Err(why)) => event!(
                TradesLost,
                "absent reports and trades cannot be made from the archive: {why:#}"
            ),
            None => {}
        }
        self.stores.is_some()
    }

    /// Answers a request. One of a later search discards the replay, which does not reach so far.
    pub(super) fn give(&mut self, request: &[u8]) -> Option<Vec<u8>> {
        let answer = self.stores.as_mut()?.0.give_history(request);
        if answer.is_none() {
            self.stores = None;
        }
        answer
    }
}

fn replay(archive: &Path, settings: &Settings, [after, last]: [Index; 2]) -> Result<Stores> {
    let data = &settings.data_dir;
    let newest = loop {
        match Source::own_head(archive, data) {
            Ok(head) if head.last.index >= last => break head.last,
            _ => thread::park_timeout(ARCHIVE_POLL),
        }
    };
    let is_early = |it: &Stamp| it.index <= after || it.time.0 + LOOK_BACK_NS <= newest.time.0;
    let sources = [Source::of_own_archive(archive, data, is_early)?];
    despite_damage(&sources, || {
        let newest = Chain::ending_with(&sources, sources[0].reach);
        let mut chains = std::iter::successors(Some(newest), |it| it.before(&sources, &sources));
        let leg = chains.find_map(|chain| Leg::to(&sources, &chain, last, Moment::END));
        let leg = leg.with_context(|| format!("it lacks record {last}"))?;
        resource_checks::room_for_a_machine(&settings.plan).map_err(Error::msg)?;
        let legs = leg.with_earlier(&sources, &settings.plan)?;
        ensure!(legs.iter().any(|leg| leg.records() > 0), "it begins at record {last}");
        let folder = tempfile::tempdir().context("no temporary directory: set TMPDIR")?;
        let place = (&settings.plan, folder.path());
        let replay = Leg::replay_all(&legs, &sources, place, &mut |replay, records| {
            replay.apply(records, &mut |_| ()).map_err(Error::msg)
        })?;
        Ok((replay, folder))
    })
}
