//! The log store on unusual hosts: other file systems, full disks, and old or restricted kernels.

#![allow(clippy::unwrap_used)]

mod file_systems;
mod full_disk;
mod io_uring_support;
