//! The venue's TLS identity: one file, which is the same in every member's data directory.
//!
//! Invariants: no node replaces the file.
//! Not here: what the file holds (gavel-tls), and how members get it.

use crate::events::event;
use crate::exit::Failure;
use gavel_api::lock;
use gavel_api::model::{HealthIssue, Severity};
use gavel_config::Settings;
use gavel_history::data_directory::{IDENTITY, IDENTITY_LOST};
use gavel_io::atomic_file::{Care, replace};
use gavel_tls::Identity;
use gavel_types::{NodeId, VenueFingerprint};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock};

#[derive(Debug, Default)]
pub(crate) struct VenueIdentity {
    pub(crate) own: Arc<OnceLock<Identity>>,
    pub(crate) trouble: Mutex<Option<Trouble>>,
    /// True if `own` has replaced an identity that a restore has not found.
    is_replacement: AtomicBool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Trouble {
    Missing(String),
    Differs(NodeId),
    /// This node has it, and that member has not shown the same yet.
    Unconfirmed(NodeId),
}

impl VenueIdentity {
    /// Reads the file, if there is one.
    pub(crate) fn open(&self, settings: &Settings) -> Result<(), Failure> {
        let path = settings.data_dir.join(IDENTITY);
        let identity = match gavel_text::read(&path) {
            Ok(pem) => Identity::from_pem(&pem),
            Err(_) if path.symlink_metadata().is_err_and(|it| it.kind() == ErrorKind::NotFound) => {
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
        let made = gavel_text::read(&settings.data_dir.join(IDENTITY_LOST));
        let is_replacement = made.is_ok_and(|it| it == identity.fingerprint().to_string());
        self.is_replacement.store(is_replacement, Relaxed);
        self.own.get_or_init(|| identity);
        Ok(())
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

    /// Says that a restored venue may have a new identity. It counts until the venue is opened.
    pub(crate) fn replacement_issue(&self) -> Option<HealthIssue> {
        let fingerprint = self.fingerprint().filter(|_| self.is_replacement.load(Relaxed))?;
        Some(HealthIssue::new(
            Severity::Warning,
            "identity_lost",
            "The restore has found no identity.pem. Unless another member had it, firms do not \
             trust this venue.",
            &format!(
                "If firms know another fingerprint than {fingerprint}, put your copy into every \
                 member's data directory and restart them, or give the firms this one."
            ),
        ))
    }

    /// Stores an identity, and only then serves it.
    pub(crate) fn adopt(
        &self,
        data: &Path,
        identity: Result<Identity, String>,
    ) -> Result<(), Trouble> {
        let identity = identity.map_err(Trouble::Missing)?;
        let path = data.join(IDENTITY);
        replace(&path, identity.pem().as_bytes(), Care::DurablePrivate).map_err(|why| {
            Trouble::Missing(format!("{} cannot be written: {why}", path.display()))
        })?;
        if data.join(IDENTITY_LOST).exists() {
            self.is_replacement.store(true, Relaxed);
            // After a failure, only a restart would forget the health issue.
            let fingerprint = identity.fingerprint().to_string();
            let _ = replace(&data.join(IDENTITY_LOST), fingerprint.as_bytes(), Care::Durable);
        }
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
