//! The control socket, on which local operators query a cluster member and send it commands.
//!
//! ```text
//! gavel cluster status DIR --one line of JSON--> DIR/control --> the node
//!                          <-one line of JSON--
//! ```
//!
//! Inputs -> outputs: a data directory and a [`Request`] -> an [`Answer`].
//! Invariants: tools and nodes of different releases understand each other's messages.
//! Not here: the node's side (admin/control_socket.rs).

mod await_completion;
pub mod digest_comparison;
pub(crate) mod health_fault_messages;
pub mod membership_requests;
mod protocol;
pub(crate) mod refusal_messages;
pub(crate) mod socket;
mod staleness;

pub use await_completion::{Effect, Unfinished, await_effect, usual_timeout};
pub(crate) use protocol::describe_impairment;
pub use protocol::{Answer, Envelope, Peer, Request, Status};
pub use refusal_messages::TRY_AGAIN;
pub use socket::{SOCKET, ask, send};
pub use staleness::why_stale;
