//! The log store and the data files on a real disk.
//!
//! Not here: tests that start a process (../hosts). A new process briefly holds the file locks of
//! all threads, so a test that reopens its directory could find it locked.

#![allow(clippy::unwrap_used)]

mod faults;
mod file_store;
mod log_store;
