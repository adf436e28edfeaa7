//! The ways back from a disaster. Each leaves a data directory whose log ends at some record, and
//! whose next start begins a new history there.
//!
//! ```text
//! backups, archives, dead nodes' logs -> restore.rs  -+
//! one surviving member                -> survivor.rs -+-> new_history.rs -> the node's start
//! ```
//!
//! Invariants: no source loses a record. The venue starts closed, unless the operator says
//! otherwise. An interrupted recovery can be run again.
//! Not here: the new history's first record, and its archive (gavel-node); voiding a record.
//! Source: SAFETY 16.

mod continue_archives;
mod identity;
mod look_back;
mod lost_controls;
mod new_history;
mod point_in_time_replay;
mod records_to_keep;
mod restore;
mod restore_sources;
pub mod survivor;
mod undecided_poison_record;

pub use lost_controls::LostControls;
pub use new_history::Founders;
pub use point_in_time_replay::{Counts, Rebuilt, Undone, dry_run};
pub use restore::{Made, Restored, is_unfinished, restore};
pub use restore_sources::Request;
