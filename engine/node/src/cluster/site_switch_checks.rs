//! What can be observed from a member's data directory before that member takes the venue over.
//!
//! Invariants: nothing is changed. What cannot be read or reached counts as not observed.
//! Not here: the decision (gavel-history); the first start (split_brain_guard.rs).

use super::split_brain_guard::ask_histories;
use super::start_member::peer_options;
use crate::disk::log_behind_archive_check;
use gavel_config::{Settings, expand};
use gavel_contract::MemberRole;
use gavel_history::data_directory::{REHEARSAL, members_file, stored_config};
use gavel_io::peers::ClusterKey;
use gavel_pipeline::Given;
use gavel_replication::Roster;
use gavel_types::{NodeId, Stamp};
use std::path::{Path, PathBuf};

/// A member as it was last started.
pub struct Survivor {
    settings: Settings,
    node: NodeId,
    roster: Roster,
}

fn expanded(path: &Path) -> PathBuf {
    let meant = path.to_str().and_then(|it| expand(it, |name| std::env::var(name).ok()).ok());
    meant.unwrap_or_else(|| path.into())
}

impl Survivor {
    /// `None` if the data directory does not name its cluster and the members. Also for a
    /// rehearsal, which takes nothing from the venue.
    #[must_use]
    pub fn read(data: &Path) -> Option<Self> {
        if data.join(REHEARSAL).exists() {
            return None;
        }
        let mut settings = stored_config::settings(data)?;
        settings.data_dir = data.into();
        if let Some(archive) = &mut settings.archive {
            archive.dir = expanded(&archive.dir);
        }
        let cluster = settings.cluster.as_ref()?;
        let roster = members_file::read(data, cluster).ok()?;
        Some(Self { node: cluster.plan.node, roster, settings })
    }

    /// The other members' order ports, as HOST:PORT.
    #[must_use]
    pub fn order_ports(&self) -> Vec<String> {
        let others = self.roster.entries().filter(|it| it.stays() && it.node != self.node);
        others.map(|it| it.orders.to_string()).collect()
    }

    /// The other voters that answer under the cluster's key, if they are enough to elect a primary.
    #[must_use]
    pub fn running_majority(&self) -> Option<Vec<u8>> {
        let cluster = self.settings.cluster.as_ref()?;
        let key = ClusterKey::read(&expanded(&cluster.key)).ok()?;
        let configuration = Given::of(&self.settings.plan).instruments();
        let answers =
            ask_histories(peer_options(cluster, &self.roster, key, configuration)).ok()?;
        let voters = self.roster.nodes(|it| it.stays() && it.role != MemberRole::Learner);
        // A node with an empty data directory tells generation 0, and has no vote.
        let running = answers.filter(|(node, _, generation)| voters.has(*node) && *generation > 0);
        let mut ids = Vec::from_iter(running.map(|(node, ..)| node.0));
        ids.sort_unstable();
        (2 * ids.len() > voters.len()).then_some(ids)
    }

    /// The last record of the member's archive, to which other members may have written too.
    #[must_use]
    pub fn last_archived(&self) -> Option<Stamp> {
        log_behind_archive_check::end(&self.settings, None).filter(|it| it.is_own).map(|it| it.last)
    }
}
