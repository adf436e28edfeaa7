//! Checks, applies and reverts a host's settings for low latency.
//!
//! Inputs -> outputs: the list of knobs, a node's configuration, a host's /sys, /proc and /etc ->
//! findings, changes, and a record of the previous values.
//! Invariants: nothing is written before its prior value is on disk; a revert never overwrites a
//! value that another program has changed since.
//! Limits: Linux; boot parameters by way of GRUB's drop-in files or grubby.
//! Not here: firmware, flow steering, services. They are the operator's.
//! Source: `knobs.toml` names one for each knob.
#![forbid(unsafe_code)]

pub mod apply;
pub mod boot_line;
mod boot_setting;
pub mod cli;
pub mod cpu_set;
pub mod ethtool;
pub mod files;
pub mod gate;
mod grubby;
pub mod hardware;
pub mod knob;
pub mod locality;
pub mod measure;
pub mod placement;
pub mod record;
pub mod report;
pub mod revert;
pub mod survey;
pub mod table;
pub mod value;
