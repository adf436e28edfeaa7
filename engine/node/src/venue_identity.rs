//! The venue's TLS identity: one file, which is the same in every member's data directory.
//!
//! A single node makes it at its first start. A member that lacks it asks the others over their
//! encrypted links. If all answer that they have none, the member with the lowest id makes it.
//!
//! Invariants: no node replaces the file. While a member is silent, or runs a build without TLS,
//! no identity is made, because that member may have one.
//! Limits: [`ASK_EVERY`], and [`ASK_LATER_EVERY`] after [`QUICK_ASKS`].
//! Not here: what the file holds (gavel-tls).

use crate::cluster::peer_rpc::{self, LONG_PATIENCE, Others};
use crate::events::event;
use crate::exit::{Failure, no_thread};
use gavel_api::lock;
use gavel_api::model::{HealthIssue, Severity};
use gavel_config::{ClusterSettings, Settings};
use gavel_io::atomic_file::{Care, replace};
use gavel_tls::Identity;
use gavel_types::{NodeId, VenueFingerprint};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::Duration;

/// The file's name in the data directory.
pub const FILE: &str = "identity.pem";

const TOPIC: &[u8] = b"identity";
/// The answer of a member that has none.
const NONE: &[u8] = b"none";
const ASK_EVERY: Duration = Duration::from_millis(50);
const QUICK_ASKS: u32 = 100;
const ASK_LATER_EVERY: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct VenueIdentity {
    pub(crate) own: Arc<OnceLock<Identity>>,
    trouble: Mutex<Option<Trouble>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Trouble {
    Missing(String),
    Differs(NodeId),
    /// This node has it, and that member has not shown the same yet.
    Unconfirmed(NodeId),
}

impl VenueIdentity {
    /// Reads the file. A single node makes it if there is none.
    pub(crate) fn open(&self, settings: &Settings) -> Result<(), Failure> {
        let path = settings.data_dir.join(FILE);
        let identity = match gavel_text::read(&path) {
            Ok(pem) => Identity::from_pem(&pem),
            Err(_) if path.symlink_metadata().is_err_and(|it| it.kind() == ErrorKind::NotFound) => {
                if settings.cluster.is_none() {
                    self.ensure(settings);
                }
                return Ok(());
            }
            Err(why) => Err(why.to_string()),
        };
        let identity = identity.map_err(|why| {
            Failure::usage(format!(
                "{}, the venue's identity: {why}. Put your copy there. If you remove the file, a \
                 member fetches it from the others, and a single node makes a new one, which firms \
                 must then be told",
                path.display()
            ))
        })?;
        self.own.get_or_init(|| identity);
        Ok(())
    }

    /// Answers the other members, and starts a thread that runs until all have shown the same
    /// identity.
    pub(crate) fn start(self: &Arc<Self>, settings: &Settings) -> Result<(), Failure> {
        if settings.cluster.is_none() && self.own.get().is_some() {
            return Ok(());
        }
        *lock(&self.trouble) =
            settings.cluster.as_ref().map(|it| Trouble::Unconfirmed(it.plan.node));
        let own = Arc::clone(&self.own);
        peer_rpc::answer(TOPIC, move |_| own.get().map_or(NONE, |it| it.pem().as_bytes()).into());
        let own = Arc::clone(self);
        let settings = settings.clone();
        let run = move || {
            let mut asks = 0;
            while !own.ensure(&settings) {
                asks = (asks + 1).min(QUICK_ASKS);
                thread::sleep(if asks < QUICK_ASKS { ASK_EVERY } else { ASK_LATER_EVERY });
            }
        };
        thread::Builder::new().name("gavel-identity".into()).spawn(run).map(drop).map_err(no_thread)
    }

    pub(crate) fn fingerprint(&self) -> Option<VenueFingerprint> {
        self.own.get().map(Identity::fingerprint)
    }

    /// Why not every member is known to have the same identity; `None` if they are.
    pub(crate) fn disagreement(&self) -> Option<String> {
        Some(match lock(&self.trouble).clone()? {
            Trouble::Missing(why) => why,
            Trouble::Differs(node) => format!("node {node} has another"),
            Trouble::Unconfirmed(node) => format!("node {node} has not shown it"),
        })
    }

    /// What is wrong with the identity. `is_needed` once clients on other hosts need TLS.
    pub(crate) fn issue(&self, is_needed: bool) -> Option<HealthIssue> {
        Some(match lock(&self.trouble).clone()? {
            Trouble::Unconfirmed(_) => return None,
            Trouble::Missing(_) if !is_needed => return None,
            Trouble::Missing(why) => HealthIssue::new(
                Severity::Warning,
                "identity_missing",
                format!(
                    "This node cannot serve TLS, because it lacks the venue's identity: {why}."
                ),
                "Start or remove the silent members, or copy identity.pem into the data directory \
                 and restart the node.",
            ),
            Trouble::Differs(node) => HealthIssue::new(
                Severity::Warning,
                "identity_differs",
                format!(
                    "Node {node} has another identity than this node, so firms trust only one."
                ),
                "Give every member the same identity.pem in its data directory, and restart it.",
            ),
        })
    }

    /// Makes one attempt. True if nothing is left to do.
    fn ensure(&self, settings: &Settings) -> bool {
        let outcome = match &settings.cluster {
            None => self.adopt(&settings.data_dir, Identity::generate()),
            Some(cluster) => self.agree(settings, cluster),
        };
        lock(&self.trouble).clone_from(&outcome.clone().err());
        outcome.is_ok()
    }

    fn agree(&self, settings: &Settings, cluster: &ClusterSettings) -> Result<(), Trouble> {
        let data = &settings.data_dir;
        let others = Others::of(data, cluster, &settings.plan).map_err(Trouble::Missing)?;
        let answers = others.ask(TOPIC, &[], LONG_PATIENCE);
        let read = |(node, answer): &(NodeId, Vec<u8>)| {
            Some((*node, Identity::from_pem(str::from_utf8(answer).ok()?).ok()?))
        };
        let mut theirs = answers.iter().filter_map(read);
        let known: Vec<_> = theirs.clone().map(|(node, it)| (node, it.fingerprint())).collect();
        if self.own.get().is_none() {
            let has_none = |node: &NodeId| answers.iter().any(|it| it.0 == *node && it.1 == NONE);
            let silent = others.nodes().find(|node| !has_none(node));
            let maker = others.nodes().min().filter(|lowest| *lowest < cluster.plan.node);
            let identity = match (theirs.next(), silent, maker) {
                (Some((_, identity)), ..) => Ok(identity),
                (_, Some(silent), _) => Err(format!("node {silent} may have it, and does not say")),
                (.., Some(maker)) => Err(format!("node {maker} has yet to make it")),
                _ => Identity::generate(),
            };
            self.adopt(data, identity)?;
        }
        if let Some((node, _)) = known.iter().find(|it| Some(it.1) != self.fingerprint()) {
            return Err(Trouble::Differs(*node));
        }
        let unconfirmed = others.nodes().find(|node| known.iter().all(|it| it.0 != *node));
        unconfirmed.map_or(Ok(()), |node| Err(Trouble::Unconfirmed(node)))
    }

    /// Stores an identity, and only then serves it.
    fn adopt(&self, data: &Path, identity: Result<Identity, String>) -> Result<(), Trouble> {
        let identity = identity.map_err(Trouble::Missing)?;
        let path = data.join(FILE);
        replace(&path, identity.pem().as_bytes(), Care::DurablePrivate).map_err(|why| {
            Trouble::Missing(format!("{} cannot be written: {why}", path.display()))
        })?;
        event!(
            IdentityStored,
            "the venue's fingerprint is {}. Keep a copy of {}: no backup holds it",
            identity.fingerprint(),
            path.display()
        );
        self.own.get_or_init(|| identity);
        Ok(())
    }
}
