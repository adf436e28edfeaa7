//! The nodes that a verb of `gavel cluster` is given, and sending a change to their leader.
//!
//! Inputs -> outputs: a data directory, a folder of them, or URLs -> the answers of the admin API.
//! Limits: [`BUSY_MAX`].

use crate::admin_api::answer::parse;
use crate::admin_api::client::{Node, QUICK, TIMEOUT};
use crate::admin_api::{ChangeArgs, UserArgs};
use crate::pause::pause;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::client::UNTIL_HEADER;
use gavel_api::model::{Replication, Status};
use gavel_api::{Problem, SOCKET_FILE, unix_socket};
use gavel_history::data_directory::vote_file;
use gavel_history::recovery::survivor;
use gavel_node::TRY_AGAIN;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// How long a change is retried while the primary is newly elected or busy.
const BUSY_MAX: Duration = Duration::from_secs(5);
const BUSY_PAUSE: Duration = Duration::from_millis(100);

const NO_LEADER: &str = "no node there leads: an election may be under way";

/// When the node is to answer a change.
#[derive(Clone, Copy)]
pub(super) enum Until {
    Accepted,
    /// The node may take this much longer than a request usually can.
    InForce(Duration),
}

/// The nodes that the command line names.
pub(super) struct Target<'a> {
    /// A member's data directory, a folder of such directories, or admin URLs with commas.
    pub(super) name: &'a str,
    pub(super) user: &'a UserArgs,
}

impl Target<'_> {
    /// The URL or the data directory of each member. A folder is read anew at each call.
    pub(super) fn places(&self) -> Result<Vec<String>> {
        let dir = Path::new(self.name);
        if self.name.contains([':', ',']) && !dir.exists() {
            return Ok(Node::places(Some(self.name.into())).into_iter().flatten().collect());
        }
        Ok(data_directories(dir)?.iter().map(|it| it.to_string_lossy().into()).collect())
    }

    /// The status of the member at `place`.
    pub(super) fn status(&self, place: &str) -> Result<Status> {
        let status: Status = parse(&self.connect(place, QUICK)?.read("status?quick=true")?)?;
        ensure!(status.replication.cluster.is_some(), "it has no [cluster]: use `gavel status`");
        require_this_release(&status.replication)?;
        Ok(status)
    }

    fn view(&self, place: &str) -> Result<Replication> {
        let view = parse(&self.connect(place, QUICK)?.read("replication_status?quick=true")?)?;
        require_this_release(&view)?;
        Ok(view)
    }

    /// The leader's place and view. A single member is returned as it is, even if it does not
    /// lead: its answers name the leader.
    pub(super) fn leader(&self, places: &[String]) -> Result<(String, Replication)> {
        if let [only] = places {
            let silent = || format!("the node on {only} cannot be asked");
            return Ok((only.clone(), self.view(only).with_context(silent)?));
        }
        let mut answers = Vec::new();
        let mut failures = Vec::new();
        for place in places {
            match self.view(place) {
                Ok(view) => answers.push((place.clone(), view)),
                Err(error) => failures.push(error.context(format!("{place} cannot be asked"))),
            }
        }
        let is_silence = answers.is_empty();
        let leaders = answers.into_iter().filter(|(_, view)| view.role == "leader");
        // Take the highest term, because a deposed leader may still report itself as leader.
        let newest = leaders.max_by_key(|(_, view)| view.term);
        newest.ok_or_else(|| match failures.into_iter().next() {
            Some(failure) if is_silence => failure,
            Some(failure) => anyhow!("{NO_LEADER}. {failure:#}"),
            None => anyhow!(NO_LEADER),
        })
    }

    /// Makes a change at the leader by `POST /admin/ROUTE`. Returns the leader's view before the
    /// change, and its answer.
    pub(super) fn change(
        &self,
        route: &str,
        body: &Value,
        args: &ChangeArgs,
        until: Until,
    ) -> Result<(Replication, Value)> {
        let (until, timeout) = match until {
            Until::Accepted => ("accepted", TIMEOUT),
            Until::InForce(longer) => ("in-force", TIMEOUT + longer),
        };
        let request = format!("POST /admin/{route}");
        let is_temporary = |it: &Problem| it.detail.trim_end_matches('.').ends_with(TRY_AGAIN);
        let is_denial = |error: &anyhow::Error| {
            error.downcast_ref::<Problem>().is_some_and(|it| matches!(it.status, 401 | 403))
        };
        let places = self.places()?;
        let began = Instant::now();
        loop {
            let may_retry = began.elapsed() < BUSY_MAX;
            match self.leader(&places) {
                Ok((place, before)) => {
                    let node = self.connect(&place, timeout)?;
                    match node.change_with(&request, body, args, &[(UNTIL_HEADER, until)]) {
                        Err(error)
                            if may_retry && error.downcast_ref().is_some_and(is_temporary) => {}
                        answer => return Ok((before, answer?)),
                    }
                }
                Err(error) if may_retry && places.len() > 1 && !is_denial(&error) => {}
                Err(error) => return Err(error),
            }
            pause(BUSY_PAUSE);
        }
    }

    /// Uses a data directory's socket unless the command line has credentials. A token in the
    /// environment does not count, because the node may have no port.
    fn connect(&self, place: &str, timeout: Duration) -> Result<Node> {
        let dir = Path::new(place);
        let has_credentials = self.user.token_file.is_some() || self.user.cert.is_some();
        if !has_credentials && unix_socket::connect(dir, SOCKET_FILE).is_ok() {
            return Node::on_socket(dir, timeout);
        }
        Node::among(vec![Some(place.into())], self.user, timeout)
    }
}

/// Refuses a member of 0.5.0, whose status lacks what the verbs report and wait for.
fn require_this_release(view: &Replication) -> Result<()> {
    ensure!(
        view.cluster.is_none() || view.matching_rules_max > 0,
        "node {} runs an earlier release: use the `gavel` of that release",
        view.node
    );
    Ok(())
}

/// The members' data directories for `dir`: itself, or those that `gavel cluster up` created in it.
fn data_directories(dir: &Path) -> Result<Vec<PathBuf>> {
    let is_member = |dir: &Path| dir.join(vote_file::NAME).exists();
    if is_member(dir) {
        return Ok(vec![dir.to_owned()]);
    }
    let entries = dir.read_dir().with_context(|| format!("{} cannot be read", dir.display()))?;
    let mut found: Vec<_> =
        entries.flatten().map(|it| it.path()).filter(|it| is_member(it)).collect();
    found.sort();
    ensure!(
        !found.is_empty(),
        "no member of a cluster runs on {}: name the data directory of a node that has a [cluster] \
         section, on the host where it runs, or its admin URL",
        dir.display()
    );
    let names: BTreeSet<_> =
        found.iter().filter_map(|dir| Some(survivor::question(dir).ok()?.cluster)).collect();
    ensure!(
        names.len() <= 1,
        "{} holds nodes of the clusters {names:?}: name one node's data directory",
        dir.display()
    );
    Ok(found)
}
