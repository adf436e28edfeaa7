//! Tests of the whole crate, and the fixtures that all its tests share.

mod fixture;
mod fixtures;
mod fuzz;
mod member;
mod packed;
mod planted;
mod recycled;
mod storm;

pub(crate) use fixture::{Image, MS, Placed, Rig, plan, record, records_of, scan_all, scan_from};
