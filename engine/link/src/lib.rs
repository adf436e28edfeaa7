//! Links between agents: a **ring** carries data forward (one writer, one reader,
//! bounded), a **watermark** carries progress (one writer, monotone, any readers). A **counter**
//! carries a rising number, a **flag** one bit, a **lease** the time until which a primary may
//! answer clients, a **recent** table the newest entries of a stream for any readers.
//!
//! Inputs -> outputs: values in, the same values out, in order; positions in, the newest out.
//! Invariants: one writer per link, by type (writers are not Clone); a watermark never falls within
//! a generation, and a newer generation compares first.
//! Limits: a ring's depth, a power of two, fixed when it is made.
//! Not here: any other atomic of the core; blocking and waiting.
//! Source: rtrb for the ring; LMAX's Sequence for the watermark.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

mod batch_under_load;
mod change_count;
mod control_watch;
mod counter;
mod lease;
mod overwriting_ring;
mod ring;
mod watermark;

pub use batch_under_load::Surge;
#[cfg(feature = "sim")]
pub use change_count::changes;
pub use control_watch::ControlWatch;
pub use counter::{Counter, CounterWriter, Flag, FlagWriter, counter, flag};
pub use gavel_types::LogPosition;
pub use lease::{Lease, LeaseWriter, lease};
pub use overwriting_ring::{Recent, RecentWriter, recent};
pub use ring::{Reader, Writer, announced, ring, touched_ring};
pub use watermark::{Watermark, WatermarkWriter, watermark};
