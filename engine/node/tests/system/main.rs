//! System tests of the real node: child processes, sockets, files.
//!
//! Inputs -> outputs: frames of well-behaved and of hostile clients, signals, full disks -> what
//! clients receive, exit statuses, messages on standard error.
//! Invariants: an allocation on the hot thread aborts every node here.
//! Limits: those of `support`.
//! Not here: schedules that only a simulator can force.
#![allow(clippy::unwrap_used)]

mod admin;
mod capacity_limits;
mod crash_and_shutdown;
mod disk_faults;
mod full_disk;
mod hostile_clients;
mod mass_cancel;
mod memory_preallocation;
mod receive_times;
mod session_protocol;
mod session_rules;
mod snapshot;
mod startup_refusals;
mod support;
mod thread_placement;
mod transport_selection;
mod unix_process;
