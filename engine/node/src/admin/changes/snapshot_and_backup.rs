//! Snapshots and backups on request.

use crate::admin::service::Service;
use crate::poll_with_deadline::{CHANGE_TIMEOUT, OPERATION_TIMEOUT, wait};
use gavel_api::model::Applied;
use gavel_api::{Problem, unix_seconds};
use gavel_history::backup;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Instant, SystemTime};

impl Service {
    pub(in crate::admin) fn take_snapshot(&self, dry_run: bool) -> Result<Applied, Problem> {
        let view = self.examiner.replication();
        let began = Instant::now();
        let wanted = view.commit_index.min(view.durable_index);
        let newest = || self.snapshot.read().index.0;
        let changed = newest() < wanted;
        let mut is_asked = false;
        let progress = || {
            // The shadow snapshots its own current state, so it must catch up first.
            if !is_asked && self.shadowed.read().index.0 >= wanted {
                is_asked = true;
                self.wants_snapshot.store(true, Relaxed);
            }
            match &self.examiner.diagnosis.facts().snapshot_failure {
                _ if newest() >= wanted => Some(Ok(())),
                Some((at, why)) if *at > began || began.elapsed() > CHANGE_TIMEOUT => {
                    Some(Err(Problem::conflict("snapshot_failed", format!("No snapshot: {why}."))))
                }
                _ => None,
            }
        };
        if changed && !dry_run {
            let outcome = wait(OPERATION_TIMEOUT, progress);
            outcome.ok_or_else(|| Problem::unconfirmed("The snapshot is not written yet."))??;
        }
        let index = newest().max(wanted);
        let summary = format!("A snapshot holds the state up to record {index}.");
        Ok(Applied { index: Some(index), ..Applied::new(changed, summary) })
    }

    pub(in crate::admin) fn back_up(&self, dry_run: bool) -> Result<Applied, Problem> {
        let parent = self.examiner.loaded().settings.backup_dir.clone().ok_or_else(|| {
            Problem::conflict(
                "not_configured",
                "Set admin.backup_dir and reload the configuration.",
            )
        })?;
        if let Some(why) = crate::cluster::staleness::why_stale(&self.start.settings.data_dir) {
            let detail =
                format!("{why} Back up another member, or use `gavel data backup --allow-stale`.");
            return Err(Problem::conflict("not_current", detail));
        }
        let path = parent.join(format!("backup-{:.0}", unix_seconds(SystemTime::now()) * 1e3));
        let mut applied = Applied::new(true, format!("A backup is in {}.", path.display()));
        if !dry_run {
            // Lower the priority of this thread, which ends with the backup. Failure is harmless.
            let _ = gavel_io::cpu::step_back();
            let manifest = backup::create(&self.start.settings.data_dir, None, &path, None)
                .map_err(|error| Problem::conflict("backup_failed", format!("{error:#}")))?;
            if let Some(why) = &manifest.stale {
                let detail = format!("The backup in {} is not whole. {why}", path.display());
                return Err(Problem::conflict("not_current", detail));
            }
            applied.index = Some(manifest.index);
        }
        Ok(Applied { path: Some(path.display().to_string()), ..applied })
    }
}
