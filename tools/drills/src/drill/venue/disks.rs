//! Steps that work on a node's files: a flipped bit, and the rehearsal of a restore.

use super::site::Site;
use anyhow::{Result, ensure};
use gavel_lab::node::{PrivateNode, Setup};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Flips a bit in the last byte of a node's newest file of trades.
pub(super) fn rot(site: &Site, node: usize) -> Result<()> {
    let mut all = files(&site.dir.join(format!("node-{node}")), "gvt")?;
    let Some(path) = all.pop_last() else {
        site.note(&format!("node {node} has no trade file of its own that could rot"));
        return Ok(());
    };
    let bytes = fs::read(&path)?;
    let Some((last, before)) = bytes.split_last() else { return Ok(()) };
    site.note(&format!("a bit flips in byte {} of {}", before.len(), path.display()));
    Ok(File::options().write(true).open(path)?.write_all_at(&[last ^ 1], before.len() as u64)?)
}

/// Restores a backup of a node without `--as-venue`, and lists an instrument at that copy. The copy
/// runs as a single node whose configuration names the venue's archive, feed and directory.
pub(super) fn rehearse(site: &Site, node: usize) -> Result<()> {
    site.note(&format!("a backup of node {node} is rehearsed"));
    let [archive, backup, data, config] =
        ["archive", "rehearsed", "rehearsal", "rehearsal.toml"].map(|name| site.dir.join(name));
    let archived = files(&archive, "gva")?;
    site.gavel(&format!("data backup node-{node} rehearsed"))?;
    site.gavel("data restore rehearsed rehearsal")?;
    let mut keys: toml::Table = gavel_text::read(&data.join("configuration.toml"))?.parse()?;
    keys.remove("cluster");
    fs::write(&config, keys.to_string())?;
    let data = Some(data);
    let config = Some(config);
    let mut copy =
        PrivateNode::start(&Setup { data, config, reuses_log: true, ..Setup::default() })?;
    site.insist("venue instrument add TRIAL --tick 0.01 --admin ./rehearsal")?;
    copy.stop()?;
    ensure!(files(&archive, "gva")? == archived, "the rehearsal has written into the archive");
    fs::remove_dir_all(backup)?;
    Ok(fs::remove_dir_all(copy.data())?)
}

/// The files with this extension at or below `path`.
fn files(path: &Path, extension: &str) -> Result<BTreeSet<PathBuf>> {
    let mut found = BTreeSet::new();
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            found.extend(files(&entry?.path(), extension)?);
        }
    } else if path.extension().is_some_and(|it| it == extension) {
        found.insert(path.to_owned());
    }
    Ok(found)
}
