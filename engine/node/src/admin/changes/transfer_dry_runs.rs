//! Tries transfers on the committed state. A table that is too long for one request is tried in
//! several, of which each continues the dry run of the one before.
//!
//! Limits: [`DRY_RUNS_MAX`] dry runs are kept, each for [`KEPT`] after its latest request.

use crate::admin::service::Service;
use crate::observe::executor_queries::Query;
use gavel_api::model::Consistency;
use gavel_api::{Problem, lock};
use gavel_book::TransferDryRun;
use gavel_contract::{Clock, TransferOutcome};
use gavel_types::Transfer;
use std::time::{Duration, Instant};

const DRY_RUNS_MAX: usize = 8;
const KEPT: Duration = Duration::from_secs(120);

impl Service {
    /// Returns the name under which the dry run can be continued, and each transfer's outcome.
    pub(super) fn try_transfers(
        &self,
        transfers: &[Transfer],
        continues: Option<&str>,
    ) -> Result<(String, Vec<TransferOutcome>), Problem> {
        self.reader.catch_up(Consistency::Linearizable)?;
        // A fill may be answered before its commit, which the shadow follows.
        self.reader.executed(Query::Position, Consistency::Linearizable)?;
        let mut dry_run = TransferDryRun::default();
        if let Some(name) = continues {
            let kept = lock(&self.dry_runs).extract_if(.., |it| it.0 == name).next();
            let detail =
                "This node no longer has the earlier part of that dry run. Begin it again.";
            dry_run = kept.ok_or_else(|| Problem::conflict("expired", detail))?.2;
        }
        let transfers = transfers.to_vec();
        let (dry_run, outcomes) = self.reader.committed(move |machine| {
            let outcomes = transfers.iter().map(|it| match machine.admit_transfer(it, true) {
                Ok(admitted) => dry_run.transfer(machine.machine(), &admitted),
                Err(voided) => voided,
            });
            let outcomes = Vec::from_iter(outcomes);
            (dry_run, outcomes)
        })?;
        let name = self.clock.now().utc.0.to_string();
        let mut kept = lock(&self.dry_runs);
        kept.insert(0, (name.clone(), Instant::now(), dry_run));
        kept.truncate(DRY_RUNS_MAX);
        Ok((name, outcomes))
    }

    pub(in crate::admin) fn forget_dry_runs(&self) {
        lock(&self.dry_runs).retain(|(_, used_at, _)| used_at.elapsed() < KEPT);
    }
}
