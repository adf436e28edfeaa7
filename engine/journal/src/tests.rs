//! Tests of the whole crate, and the fixtures that all its tests share.

mod crash_loop;
mod fixture;
mod forged_headers;
mod fuzz;
mod packed_blocks;
mod recycled_segments;
mod released_formats;
mod replica_recovery;

pub(crate) use fixture::{Image, MS, Placed, Rig, plan, record, records_of, scan_all, scan_from};
