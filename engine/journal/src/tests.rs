//! Tests of the whole crate, and the fixtures that all its tests share.

mod crash_loop;
mod fixture;
mod forged_headers;
mod fuzz;
mod member;
mod packed;
mod recycled;
mod released_formats;

pub(crate) use fixture::{Image, MS, Placed, Rig, plan, record, records_of, scan_all, scan_from};
