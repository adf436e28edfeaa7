//! `gavel venue trades`, `positions` and `summary` with `--archive`.

use crate::admin_api::export::warn_of_namesakes;
use crate::outcome::Outcome;
use crate::progress;
use anyhow::{Context, Result, ensure};
use gavel_api::model::{Export, TradeQuery};
use gavel_history::History;
use gavel_history::export::ArchivedTrades;
use serde_json::json;
use std::path::PathBuf;

/// Prints trades, positions or a summary from the archives in `folders`, in the same format as from
/// a node. With `--json`, `field` is the name of the JSON field that holds the rows.
pub(crate) fn run(
    folders: &[PathBuf],
    (export, query): (Export, TradeQuery),
    field: Option<&str>,
) -> Result<Outcome> {
    let history = History::committed(folders)?;
    let is_partial = query.is_partial;
    let spool = tempfile::tempfile().context("cannot make a temporary file: set TMPDIR")?;
    let trades = progress::during("replaying", || {
        ArchivedTrades::collect(&history, (export, query), spool)
    })?;
    let missing = trades.missing.clone();
    let cursor = trades.cursor();
    ensure!(
        is_partial || trades.ends_at.is_none_or(|last| last.index.0 > 0),
        "the archive has no records yet. Read another member's, or ask a node"
    );
    if !missing.is_empty() {
        let lacks = format!("the archive lacks {}", missing.join(", "));
        ensure!(
            is_partial,
            "{lacks}. Add the venue's other archives with --archive, or accept that with --partial"
        );
        eprintln!(
            "gavel: {lacks}. Their trades are left out. Busts may be missing too, so a trade that \
             counts here may have been busted."
        );
    }
    if let Some(last) = trades.pruned_to {
        let index = last.index;
        let time = gavel_venue::instant(last.time);
        eprintln!(
            "gavel: the archive is pruned up to record {index} ({time}). Earlier trades are left \
             out."
        );
    }
    if let Some(last) = trades.ends_at {
        let index = last.index;
        let time = gavel_venue::instant(last.time);
        eprintln!(
            "gavel: the archive ends with record {index} ({time}). Later trades are left out."
        );
    }
    let Some(field) = field else {
        let namesakes = trades.write(export, |text| print!("{text}"))?;
        warn_of_namesakes(&namesakes);
        return Ok(Outcome::Success);
    };
    let mut separator = "";
    print!("{{\"{field}\":[");
    let written = trades.write(export, |text| {
        text.lines().for_each(|row| print!("{}{row}", std::mem::replace(&mut separator, ",")));
    });
    let written = written.map(|namesakes| warn_of_namesakes(&namesakes));
    match &written {
        Ok(()) => println!("],\"cursor\":{},\"missing\":{}}}", json!(cursor), json!(missing)),
        Err(error) => println!("],\"error\":{}}}", json!(format!("{error:#}"))),
    }
    Ok(Outcome::success_if(written.is_ok()))
}
