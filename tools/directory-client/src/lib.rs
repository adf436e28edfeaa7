//! The client of the directory. The same code runs against etcd, with [`Api::Etcd`].
//!
//! Inputs -> outputs: calls -> replies and watch events, across failures of nodes.
//! Invariants: over the binary protocol a write is applied at most once, and writes that are
//! pipelined are applied in order; watches resume without a gap or a repeat.
//! Limits: those of gavel-directory, and [`Config`].
//! Not here: threads. Calls block, and the application renews its leases. Only a
//! [`router::Router`] has a thread, for its watch.
//!
//! ```no_run
//! use gavel_directory_client::{Config, Directory};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let mut directory = Directory::new(Config::new(["127.0.0.1:2379".parse()?]));
//! directory.put("limits/desk-1", "500")?;
//! assert_eq!(&*directory.get("limits/desk-1")?.expect("it was put").value, b"500");
//! # Ok(())
//! # }
//! ```
#![forbid(unsafe_code)]

/// Makes a call and unwraps the reply of the same name.
macro_rules! call {
    ($directory:expr, $name:ident($request:expr)) => {
        match $directory.call($crate::Call::$name($request)) {
            Ok($crate::Reply::$name(reply)) => Ok(reply),
            Ok(_) => Err($crate::ClientError::Invalid("a reply of the wrong kind".into())),
            Err(error) => Err(error),
        }
    };
}

mod binary;
mod cache;
mod calls;
mod connection;
mod grpc;
pub mod moves;
mod probe;
pub mod router;
mod security;
pub mod shards;
pub mod symbols;
mod watches;

pub use connection::Directory;
pub use gavel_directory::protocol::{Call, Reply};
pub use gavel_directory::{Bytes, Error, etcd};
pub use security::{Tls, User};

use std::net::SocketAddr;
use std::time::Duration;

/// The protocol that a client speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Api {
    /// Gavel's own binary protocol.
    Binary,
    /// etcd's gRPC API, to etcd or to Gavel. etcd rounds leases up to seconds; a write whose
    /// connection breaks fails, because it cannot be repeated safely; nothing is cached.
    Etcd,
}

#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// The nodes' addresses, tried in turn.
    pub endpoints: Vec<SocketAddr>,
    pub api: Api,
    /// A request fails after this time, which is capped at five minutes.
    pub timeout: Duration,
    /// The client changes to the next node after this long without an answer. After a 64th of this
    /// time it probes, and changes as soon as another node serves.
    pub silence: Duration,
    /// How long [`Directory::get`] may cache a hot key; zero for never. Hits are linearizable: a
    /// write to the key waits for this client's next call, or for this time.
    pub cache_hold: Duration,
    /// `None` for plain TCP.
    pub tls: Option<Tls>,
    /// `None` for no user, or for the one that the client certificate names.
    pub user: Option<User>,
}

impl Config {
    pub fn new(endpoints: impl Into<Vec<SocketAddr>>) -> Self {
        Self {
            endpoints: endpoints.into(),
            api: Api::Binary,
            timeout: Duration::from_secs(10),
            silence: Duration::from_secs(2),
            cache_hold: Duration::ZERO,
            tls: None,
            user: None,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The directory refused this attempt. With [`Error::ReplyNotKept`] an earlier attempt was
    /// applied; with [`Error::TooManyRequests`] or [`Error::NoSpace`], one at a failed node may
    /// have been.
    #[error(transparent)]
    Refused(#[from] Error),
    /// No node answered in time. A write may have been applied.
    #[error("no answer from the directory: {0}")]
    Unavailable(String),
    /// The request or a stored value is invalid.
    #[error("{0}")]
    Invalid(String),
}

pub type Result<T> = std::result::Result<T, ClientError>;

/// A random number that is not 0.
fn random_name() -> u64 {
    std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), 0) | 1
}

/// The pause before another attempt.
fn back_off() {
    std::thread::park_timeout(Duration::from_millis(5));
}
