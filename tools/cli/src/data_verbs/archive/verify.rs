//! `gavel data archive verify`.

use super::{Which, cause};
use crate::data_verbs::words::time;
use crate::outcome::Outcome;
use crate::progress;
use anyhow::Result;
use gavel_history::History;
use gavel_history::archive::{Expected, StoredArchive, Verified, head_text};
use gavel_pipeline::archive::Header;
use gavel_text::printable;
use indicatif::HumanBytes;
use serde_json::{Value, json};
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    which: Which,
    /// A head that the archive must have, from a node's status or from an earlier check.
    #[arg(long, value_name = "NUMBER:HASH")]
    head: Vec<Expected>,
    /// The data directory of a node that writes the archive; the head is taken from there.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Also replay all records, and compare the state with each snapshot.
    #[arg(long)]
    replay: bool,
    /// Exit with 0 although the archive has gaps. They are still listed.
    #[arg(long)]
    accept_gaps: bool,
}

pub(super) fn run(args: &VerifyArgs) -> Result<Outcome> {
    // Read the head that the node expects before the archive, which may grow in between.
    let mut expected = args.head.clone();
    expected.extend(args.data.as_deref().map(Expected::of_node).transpose()?);
    let dir = &args.which.dir;
    if !expected.is_empty() && dir.read_dir().is_ok() && !StoredArchive::is_in(dir) {
        let problems = vec!["the end is cut: the folder has no file of an archive".into()];
        return Ok(show(
            args,
            &Verified { problems, problem_count: 1, ..Verified::default() },
            None,
        ));
    }
    let archive = StoredArchive::open(dir)?;
    let mut found = progress::during("verifying", || archive.verify(&expected))?;
    let mut compared = None;
    if args.replay && found.problem_count == 0 {
        match progress::during("replaying", || History::open(&[dir.into()], None)?.prove()) {
            Ok(snapshots) => compared = Some(snapshots),
            Err(error) => (found.problems, found.problem_count) = (vec![format!("{error:#}")], 1),
        }
    }
    Ok(show(args, &found, compared))
}

fn show(args: &VerifyArgs, found: &Verified, compared: Option<u64>) -> Outcome {
    let Verified { files, bytes, records, first_file, gap_count, problem_count, .. } = *found;
    let is_good = problem_count == 0 && (gap_count == 0 || args.accept_gaps);
    let head = found.head.as_ref().map(head_text);
    let last = found.head.map(|it| it.header.last);
    let is_end_checked = !args.head.is_empty() || args.data.is_some();
    let undone = StoredArchive::undone_folders(&args.which.dir);
    let undone = Vec::from_iter(undone.iter().map(|it| it.display().to_string()));
    if args.which.json {
        let gap = |Header { gap, kind, .. }: &Header| {
            let first = gap.first.0;
            let last = gap.last.0;
            json!({ "first": first, "last": last, "cause": cause(*kind) })
        };
        let all = json!({
            "intact": problem_count == 0, "files": files, "bytes": bytes, "records": records,
            "first_file": first_file, "after": found.after.0, "last": last.map(|it| it.index.0),
            "head": head, "end_checked": is_end_checked, "snapshots_compared": compared,
            "gaps": found.gaps.iter().map(gap).collect::<Value>(), "gap_count": gap_count,
            "undone": undone, "problems": found.problems, "problem_count": problem_count,
        });
        println!("{all}");
        return Outcome::success_if(is_good);
    }
    println!("intact   {files} files, {}, {records} records", HumanBytes(bytes));
    if first_file > 1 {
        println!("pruned   the files before {first_file}, with the records up to {}", found.after);
    }
    if let Some((head, last)) = head.zip(last) {
        println!("last     record {}, {}\nhead     {head}", last.index, time(last.time));
    }
    compared.inspect(|count| println!("replay   agrees with {count} snapshots"));
    for Header { gap, kind, .. } in &found.gaps {
        println!("GAP      records {} to {}: {}", gap.first, gap.last, cause(*kind));
    }
    for folder in &undone {
        println!("undone   {} has records that a rollback has undone", printable(folder));
    }
    found.problems.iter().for_each(|problem| println!("DAMAGE   {}", printable(problem)));
    if !is_end_checked {
        println!("Without --head or --data, files that were cut off the end are not noticed.");
    }
    println!("{problem_count} problems, {gap_count} gaps");
    Outcome::success_if(is_good)
}
