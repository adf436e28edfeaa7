//! The one way to read the venue's state. A method's name says how fresh its answer is.
//!
//! | methods | read | wait for |
//! |---|---|---|
//! | `cached_venue` | this node's copy of the reference data, a moment old | nothing |
//! | `is_primary`, `rules` | the hot agents' last samples | nothing |
//! | `executed` | one row of the executor's state | its next turn |
//! | `committed`, `committed_*` | all that this node knows to be committed | the shadow |
//!
//! After `catch_up`, the last two show all that any node has acknowledged.
//!
//! Invariants: every wait has a deadline; the monitor is not locked while waiting.

use super::shadow_query_server::Asker;
use super::table_freshness::Freshness;
use crate::cluster::replicator_handle::ReplicatorHandle;
use crate::observe::Examiner;
use crate::observe::executor_queries::Queries;
use crate::observe::metrics_collector::Monitor;
use crate::start::Start;
use gavel_api::model::Replication;
use gavel_contract::SymbolSpec;
use gavel_io::clock::SystemClock;
use gavel_link::Watermark;
use gavel_pipeline::Handles;
use gavel_types::RulesVersion;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard};

pub(crate) struct StateReader {
    pub(crate) start: Start,
    pub(crate) examiner: Arc<Examiner>,
    /// The handle for requests to the replicator; `None` on a single node.
    pub(crate) replicator: Option<Arc<ReplicatorHandle>>,
    pub(crate) clock: SystemClock,
    pub(super) asker: Asker,
    pub(super) freshness: Freshness,
    pub(crate) queries: Arc<Mutex<Queries>>,
    pub(crate) applied: Watermark,
    pub(crate) commit: Watermark,
    /// The `[[symbol]]` entries of the configuration.
    pub(crate) configured: Arc<[SymbolSpec]>,
    /// Set once [`Self::has_been_in_use`] has been true.
    pub(super) is_in_use: AtomicBool,
}

impl StateReader {
    pub(super) fn new(
        examiner: Arc<Examiner>,
        replicator: Option<Arc<ReplicatorHandle>>,
        handles: &Handles,
        asker: Asker,
    ) -> Self {
        let (clock, queries) = {
            let readers = &examiner.monitor().readers;
            (readers.clock.clone(), Arc::clone(&readers.queries))
        };
        Self {
            start: examiner.start.clone(),
            configured: examiner.start.settings.plan.book.symbols.as_slice().into(),
            examiner,
            replicator,
            clock,
            asker,
            freshness: Freshness::default(),
            queries,
            applied: handles.applied.clone(),
            commit: handles.commit.clone(),
            is_in_use: false.into(),
        }
    }

    /// Locks the monitor and drains all pending samples into it.
    pub(crate) fn monitor(&self) -> MutexGuard<'_, Monitor> {
        self.examiner.monitor()
    }

    pub(crate) fn replication(&self) -> Replication {
        self.examiner.replication()
    }

    /// Whether this node was the primary at the last sample.
    pub(crate) fn is_primary(&self) -> bool {
        self.monitor().replication(&self.start).primary
    }

    /// True if the matching rules in force have the reference data.
    pub(crate) fn has_reference_data(&self) -> bool {
        self.monitor().readers.executor.last.counts.has_reference_data
    }

    /// The matching rules in force; 0 until the log names them.
    pub(crate) fn rules(&self) -> RulesVersion {
        self.monitor().readers.executor.last.counts.rules
    }

    /// True if the matching rules in force are new enough for every kind of change.
    pub(crate) fn has_supported_rules(&self) -> bool {
        self.has_reference_data() && self.rules() >= RulesVersion::OLDEST_SUPPORTED
    }
}
