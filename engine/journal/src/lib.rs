//! The write-ahead log: format, group commit, recovery.
//!
//! Inputs -> outputs: [`Journal`] takes records from a ring and raises the `durable` watermark over
//! what a [`gavel_contract::LogStore`] has made durable; [`recovery::scan`] reads a log back
//! through a [`gavel_contract::LogReader`] and says where it ends, or refuses to serve;
//! [`tail::Tail`] reads it while it is written.
//! Invariants: records are written in order, each once; `durable` covers only the contiguous prefix
//! of completed writes; what `durable` covered is there after any crash, or the scan refuses.
//! Limits: [`gavel_contract::JournalPlan`], [`format::BLOCK_BYTES_MAX`].
//! Not here: files, system calls, clocks, threads; the meaning of commands; consensus; the decision
//! to truncate, which arrives as a [`LogTruncation`].
//! Source: SAFETY 1 to 4, cited where they apply.
#![cfg_attr(not(test), no_std)]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(all(feature = "sim", not(test)))]
extern crate std;

mod block;
pub mod format;
pub mod inspect;
mod journal;
pub mod offline_append;
pub mod recovery;
pub mod replace_tail;
#[cfg(any(test, feature = "sim"))]
pub mod simulated_disk;
pub mod tail;
#[cfg(test)]
mod tests;
pub mod vote_file_format;

#[cfg(feature = "mutate")]
pub use journal::Mutation;
pub use journal::{Journal, JournalCounts, JournalLinks, JournalStart, LogTruncation};
pub use recovery::{LogPoint, LogPointBytes, Recovered, Refusal};
pub use tail::Tail;
