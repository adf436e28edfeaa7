//! The last step of every recovery: has a data directory's next start begin a new history.

use crate::data_directory::{SWITCH_SITE, closed_venue_marker, remove_marker, sync, vote_file};
use gavel_io::atomic_file::{Care, replace};
use std::path::Path;
use std::{fs, io};

/// The members of the cluster that a recovered node founds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Founders {
    /// All the nodes in its `cluster.peers`.
    ConfiguredPeers,
    /// The node alone, whatever its configuration lists.
    ThisNode,
}

/// The caller keeps nodes from starting meanwhile. The order of the steps matters after a crash:
/// no venue may open against the operator's will, and no node that is still a member may take
/// itself for the only one.
pub(super) fn begin(data: &Path, is_closed: bool, founders: Founders) -> io::Result<()> {
    closed_venue_marker::set(data, is_closed)?;
    if vote_file::is_member(data) {
        fs::rename(data.join(vote_file::NAME), data.join(vote_file::FORMER))?;
        sync(data)?;
    }
    match founders {
        Founders::ConfiguredPeers => remove_marker(data, SWITCH_SITE).and_then(|()| sync(data)),
        Founders::ThisNode => replace(&data.join(SWITCH_SITE), b"", Care::Durable),
    }
}
