//! Voids a poison record: the log ends before it, and a new history begins with a Void record.
//!
//! ```text
//! a node fails at a record -> its next start tries the record again, names it, and waits
//! `gavel data void`        -> DIR/void-pending, with the Void record
//! that node, and each member that asks it before it replays -> DIR/voided, DIR/voided-INDEX/
//! ```
//!
//! Why no other record is lost: only a committed record is voided. Every later log has it, and no
//! executor of this build gets past it. A member with another build may have, so every void is a
//! rollback, of which clients are told. The Void record has a term above all others, so a member
//! that has it wins the election, and the others follow.
//!
//! Invariants: the Void record is a function of the log and the decision, so several members may
//! be told the same decision.
//! Not here: what a Void record does (gavel-session).

mod decision;
mod diagnosis;
mod rewrite_log;
pub(crate) mod startup;

pub use decision::{VoidRequest, decide};
pub use diagnosis::{Diagnosis, diagnose};
