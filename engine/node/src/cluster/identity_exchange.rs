//! Gives every member the same TLS identity.
//!
//! A member that lacks it asks the others over their encrypted links. If all answer that they have
//! none, the member with the lowest id makes it.
//!
//! Invariants: while a member is silent, or runs a build without TLS, no identity is made, because
//! that member may have one.
//! Limits: [`ASK_EVERY`], and [`ASK_LATER_EVERY`] after [`QUICK_ASKS`].

use super::peer_rpc::{self, LONG_PATIENCE, Others};
use crate::exit::{Failure, no_thread};
use crate::venue_identity::{Trouble, VenueIdentity};
use gavel_api::lock;
use gavel_config::{ClusterSettings, Settings};
use gavel_tls::Identity;
use gavel_types::NodeId;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

const TOPIC: &[u8] = b"identity";
/// The answer of a member that has none.
const NONE: &[u8] = b"none";
const ASK_EVERY: Duration = Duration::from_millis(50);
const QUICK_ASKS: u32 = 100;
const ASK_LATER_EVERY: Duration = Duration::from_secs(1);

impl VenueIdentity {
    /// Answers the other members, and starts a thread that runs until all have shown the same
    /// identity. A single node makes one only now, so that a refused start leaves none that a
    /// restore would take for the venue's.
    pub(crate) fn start(self: &Arc<Self>, settings: &Settings) -> Result<(), Failure> {
        match &settings.cluster {
            None if self.own.get().is_some() || self.ensure(settings) => return Ok(()),
            None => {}
            Some(cluster) => *lock(&self.trouble) = Some(Trouble::Unconfirmed(cluster.plan.node)),
        }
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
}
