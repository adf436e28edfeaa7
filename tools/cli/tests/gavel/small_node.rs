//! A node for the tests that name its files themselves.

use gavel_lab::node::{PrivateNode, Setup};
use std::path::Path;

/// A private node with its log in `log`, and its order address as text.
pub(crate) struct Node {
    pub(crate) process: PrivateNode,
    pub(crate) addr: String,
}

impl Node {
    pub(crate) fn start(dir: &Path, config: &str) -> Self {
        let data = Some(dir.join("log"));
        let config = Some(dir.join(config));
        // The configuration may name files relative to `dir`.
        let prefix = vec!["env".into(), "-C".into(), dir.into()];
        let setup = Setup { data, config, prefix, reuses_log: true, ..Setup::default() };
        let process = PrivateNode::start_as(env!("CARGO_BIN_EXE_gavel").into(), &setup).unwrap();
        Self { addr: process.addr().to_string(), process }
    }
}
