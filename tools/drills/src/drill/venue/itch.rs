//! Judges the ITCH files that `gavel feed read --day` makes of today's sessions.
//!
//! Invariants checked: the archive gives every message. A node's directory may be refused, because
//! its log is reused; otherwise it agrees with the log from the day's first message on.
//! Limits: a node may lag, so the point at which its files end is not checked.

use super::site::{Site, today};
use super::truth::Truth;
use anyhow::{Context, Result, ensure};
use gavel_command::feed::write_message;
use std::fs;

/// Fails at the first folder whose files disagree with the log.
pub(super) fn check(site: &Site, truth: &Truth) -> Result<()> {
    let day = today();
    let mut logged = Vec::new();
    let prefix = day[2..].replace('-', "");
    for session in truth.itch_sessions.iter().filter(|it| it.starts_with(prefix.as_bytes())) {
        truth.feed[session].iter().try_for_each(|message| write_message(&mut logged, message))?;
    }
    for folder in site.running().into_iter().chain([String::from("archive")]) {
        let words = format!("feed read {folder} --day {day}");
        let told = read(site, &words);
        let is_node = folder != "archive";
        // Around midnight the archive may rightly lack a session, or its end.
        if told.is_err() && (is_node || logged.is_empty() || today() != day) {
            continue;
        }
        let told = told?;
        let is_whole = told.starts_with(&logged) || (is_node && logged.starts_with(&told));
        ensure!(is_whole, "`gavel {words}` succeeds, but its files are not the whole day's");
    }
    Ok(())
}

/// Runs `gavel` with these words, and returns the files that it writes, one after another.
fn read(site: &Site, words: &str) -> Result<Vec<u8>> {
    let out = tempfile::tempdir_in(&site.dir)?;
    let name = out.path().strip_prefix(&site.dir)?.display();
    let text = site.gavel(&format!("{words} --out {name}/day.itch --json"))?;
    let answer: serde_json::Value = serde_json::from_str(&text)?;
    let mut bytes = Vec::new();
    for file in answer["files"].as_array().context("the answer lists no files")? {
        let path = file["path"].as_str().context("a file has no path")?;
        bytes.extend(fs::read(site.dir.join(path))?);
    }
    Ok(bytes)
}
