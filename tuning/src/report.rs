//! What each command says, for people and as JSON.
//!
//! Limits: the JSON has a version; fields may be added to it, and none changes its meaning.

use crate::apply::{Change, changes_drop_in};
use crate::boot_line::{DROP_IN, THEN, added};
use crate::ethtool::Setting;
use crate::knob::{Knob, Place, Rival};
use crate::placement::Placement;
use crate::record::Record;
use crate::revert::Reverted;
use crate::survey::{Finding, State};
use crate::table;
use anyhow::Result;
use serde_json::{Value, json};
use std::fmt::Write;

const VERSION: u32 = 1;

/// For `check`: what is not in order.
#[must_use]
pub fn wrong(found: &[Finding<'_>], rivals: &[&Rival]) -> String {
    let wrong: Vec<_> = found.iter().filter(|finding| finding.state > State::InOrder).collect();
    let table = if wrong.is_empty() { String::new() } else { table::findings(&wrong) + "\n" };
    let lacking = found.iter().filter(|finding| finding.state == State::NotHere);
    let lacking: Vec<_> = lacking.map(|finding| finding.knob.name.as_str()).collect();
    let skipped = match lacking.is_empty() {
        true => String::new(),
        false => format!("Skipped: {}. `gavel-tune report` says why.\n", lacking.join(", ")),
    };
    format!("{table}{}\n{skipped}{}", table::summary(found), warned(rivals))
}

fn warned(rivals: &[&Rival]) -> String {
    rivals.iter().map(|rival| format!("{} runs: it {}.\n", rival.process, rival.does)).collect()
}

/// For `plan`: each file that `apply` would write, and what it cannot do.
#[must_use]
pub fn planned(changes: &[Change], found: &[Finding<'_>]) -> String {
    let mut text = match changes {
        [] => "Nothing to change.\n".to_owned(),
        changes => written(changes) + "\n",
    };
    let remarks = found.iter().filter(|f| f.state > State::InOrder && !f.remark.is_empty());
    for finding in remarks {
        let _ = writeln!(text, "{}: {}", finding.knob.name, finding.remark);
    }
    text + &table::summary(found) + "\n"
}

/// For `apply`: what was written, and how the host stands.
#[must_use]
pub fn applied(changes: &[Change], found: &[Finding<'_>], rivals: &[&Rival]) -> String {
    let done = match changes {
        [] => "Nothing was changed.\n\n".to_owned(),
        changes => written(changes) + "\n",
    };
    let back = if changes.is_empty() { "" } else { "`gavel-tune revert` takes it back.\n" };
    let is_told = found.iter().any(|it| it.state == State::AfterReboot);
    let then = match changes_drop_in(changes) && !is_told {
        true => format!("For the kernel's command line, run {THEN}.\n"),
        false => String::new(),
    };
    format!("{done}{}{then}{back}", wrong(found, rivals))
}

/// Changes as a table; files of one knob that change alike share a row.
fn written(changes: &[Change]) -> String {
    let mut rows: Vec<(Vec<String>, &str, usize)> = Vec::new();
    let mut next_boot = String::new();
    for change in changes {
        let entry = &change.entry;
        if entry.path == DROP_IN {
            let words = added(change.value());
            next_boot = format!("The kernel's command line gets, by {DROP_IN}:\n  {words}\n");
            continue;
        }
        let before = entry.before.as_deref().map_or("-".to_owned(), |raw| entry.format.value(raw));
        let cells = vec![entry.knob.clone(), before, change.value().to_owned()];
        match rows.last_mut() {
            Some((last, _, more)) if *last == cells => *more += 1,
            _ => rows.push((cells, &entry.path, 0)),
        }
    }
    let whole = |(mut cells, path, more): (Vec<String>, &str, usize)| {
        cells.push(if more == 0 { path.to_owned() } else { format!("{path} and {more} more") });
        cells
    };
    let rows: Vec<_> = rows.into_iter().map(whole).collect();
    let table = match rows.is_empty() {
        true => String::new(),
        false => table::columns(&["knob", "from", "to", "file"], &rows),
    };
    table + &next_boot
}

/// For `report`: the CPUs, every finding, and the recorded changes.
#[must_use]
pub fn whole(
    cpus: &Placement,
    found: &[Finding<'_>],
    (rivals, remarks): (&[&Rival], &[String]),
    record: &Record,
) -> String {
    let mut text = format!("Topology {:?}\n", cpus.topology);
    for (cpu, tile) in &cpus.tiles {
        let _ = writeln!(text, "  CPU {cpu}: {tile}");
    }
    let _ = writeln!(text, "  CPUs for everything else: {}", cpus.housekeeping);
    for remark in remarks {
        let _ = writeln!(text, "  {remark}");
    }
    text.push('\n');
    text += &table::findings(&found.iter().collect::<Vec<_>>());
    let _ = writeln!(text, "\n{}", table::summary(found));
    text += &warned(rivals);
    match record.entries.len() {
        0 => text += "Nothing here was changed by gavel-tune.\n",
        count => {
            let _ = writeln!(text, "{count} files were changed by gavel-tune; before that:");
            for entry in &record.entries {
                let before = entry.before.as_deref().map(|raw| entry.format.value(raw));
                let _ = writeln!(text, "  {} = {}", entry.path, before.unwrap_or("(none)".into()));
            }
        }
    }
    text
}

/// For `revert`: what was restored.
///
/// # Errors
/// If it cannot be written as JSON.
pub fn reverted(reverted: &Reverted, as_json: bool) -> Result<String> {
    if as_json {
        let restored: Vec<Value> = reverted
            .restored
            .iter()
            .map(|(path, value)| json!({"path": path, "value": value}))
            .collect();
        return pretty(
            &json!({"version": VERSION, "restored": restored, "remarks": reverted.remarks}),
        );
    }
    let mut text = String::new();
    for remark in &reverted.remarks {
        let _ = writeln!(text, "{remark}");
    }
    match reverted.restored.len() {
        0 => text += "Nothing to take back.\n",
        count => {
            let _ = writeln!(text, "{count} files are as they were before.");
        }
    }
    if reverted.needs_update_grub() {
        let _ = writeln!(text, "For the kernel's command line, run {THEN}.");
    } else if reverted.needs_restart() {
        text += "For the kernel's command line, restart the host.\n";
    }
    Ok(text)
}

/// For `explain`: the description of one knob.
///
/// # Errors
/// If it cannot be written as JSON.
pub fn explained(knob: &Knob, as_json: bool) -> Result<String> {
    let place = place(knob);
    let when = knob.takes_effect();
    if as_json {
        return pretty(&json!({
            "version": VERSION, "name": knob.name, "place": place, "want": knob.want,
            "takes_effect": when, "why": knob.why, "source": knob.source, "risk": knob.risk,
            "cost": knob.cost,
        }));
    }
    let want = knob.wanted();
    let risk = format!("{:?}", knob.risk).to_lowercase();
    Ok(format!(
        "{}\n  why           {}\n  where         {place}\n  wanted        {want}\n  \
         takes effect  {when}\n  risk          {risk}: {}\n  source        {}\n",
        knob.name, knob.why, knob.cost, knob.source
    ))
}

fn place(knob: &Knob) -> String {
    match &knob.place {
        Place::File(path) => Setting::at(path).map_or(path.clone(), |setting| setting.command()),
        Place::Boot(name) => format!("{name} on the kernel's command line"),
    }
}

/// Everything that was found, as JSON.
///
/// # Errors
/// If it cannot be written as JSON.
pub fn json(
    cpus: &Placement,
    found: &[Finding<'_>],
    (rivals, remarks): (&[&Rival], &[String]),
    changes: &[Change],
) -> Result<String> {
    let knob = |finding: &Finding<'_>| {
        json!({
            "name": finding.knob.name, "state": finding.state, "want": finding.want,
            "remark": finding.remark, "files": finding.readings,
        })
    };
    let change = |change: &Change| {
        let entry = &change.entry;
        json!({
            "knob": entry.knob, "path": entry.path, "to": change.value(),
            "from": entry.before.as_deref().map(|raw| entry.format.value(raw)),
        })
    };
    pretty(&json!({
        "version": VERSION,
        "topology": cpus.topology,
        "isolated": cpus.isolated.to_string(),
        "housekeeping": cpus.housekeeping.to_string(),
        "partition": cpus.partition.to_string(),
        "knobs": found.iter().map(knob).collect::<Vec<_>>(),
        "locality": remarks,
        "rivals": rivals.iter().map(|rival| &rival.process).collect::<Vec<_>>(),
        "changes": changes.iter().map(change).collect::<Vec<_>>(),
    }))
}

fn pretty(value: &Value) -> Result<String> {
    Ok(serde_json::to_string_pretty(value)? + "\n")
}
