//! `gavel`: the operator's command line, with a folder for each noun (args.rs).
//!
//! Inputs -> outputs: a command line -> a verb's work and its exit status ([`Outcome`]).
//! Invariants: with `--json`, standard output is exactly one line of JSON and everything else goes
//! to standard error. If standard output is closed, the process exits quietly with status 141.
//! Not here: the code of `gavel lab` and of the `up` verbs (gavel-drills), private nodes
//! (gavel-lab), the node itself (gavel-node).
#![forbid(unsafe_code)]

mod admin_api;
mod args;
mod closed_pipe;
mod cluster;
mod data_verbs;
mod directory;
mod execution;
mod feed;
mod fix;
mod instruments;
mod lab;
mod ladder;
mod ledger;
mod lookups;
mod manual;
mod node;
mod opening;
mod private_file;
mod status;
mod trade;
mod venue;

#[cfg(test)]
mod reference;

use args::{Args, Verb};
use clap::{CommandFactory, FromArgMatches};
use gavel_command::{outcome, pause, progress, session};
use gavel_history::backup::Damaged;
use outcome::Outcome;
use std::ffi::OsString;
use std::process::ExitCode;

/// Runs the command line.
pub fn run(args: impl IntoIterator<Item = OsString>) -> ExitCode {
    let args = Vec::from_iter(args);
    let asks_for_help = args.get(2).is_some_and(|flag| flag == "--help" || flag == "-h");
    if !asks_for_help && let Some(status) = gavel_lab::run_as_node(&args) {
        return status;
    }
    gavel_lab::end_with_parent();
    closed_pipe::ends_quietly();
    let parsed = Args::command()
        .try_get_matches_from(args)
        .and_then(|matches| Ok((Args::from_arg_matches(&matches)?, args::has_json(&matches))));
    let (args, json) = match parsed {
        Ok(parsed) => parsed,
        Err(error) => {
            // A closed pipe is not an error.
            let _ = error.print();
            return if error.use_stderr() {
                Outcome::CouldNotRun.into()
            } else {
                ExitCode::SUCCESS
            };
        }
    };
    let done = match &args.verb {
        Verb::Status(connection) => status::status(connection),
        Verb::Top(connection) => status::top(connection),
        Verb::Trade(args) => trade::run(args),
        Verb::Venue(verb) => venue::run(verb),
        Verb::Ledger(verb) => ledger::run(verb),
        Verb::Feed(verb) => feed::run(verb),
        Verb::Fix(verb) => fix::run(verb),
        Verb::Cluster(verb) => cluster::run(verb),
        Verb::Node(verb) => node::run(verb),
        Verb::Data(verb) => data_verbs::run(verb),
        Verb::Directory(directory::DirectoryVerb::Serve(args)) => return directory::serve(args),
        Verb::Directory(directory::DirectoryVerb::Client(verb)) => directory::run(verb),
        Verb::Lab(verb) => lab::run(verb),
        Verb::Completions(args) => manual::completions(args),
        Verb::Man(args) => manual::pages(args),
    };
    done.unwrap_or_else(|error| {
        eprintln!("gavel: {error:#}");
        if json {
            println!("{}", serde_json::json!({ "error": format!("{error:#}") }));
        }
        if error.is::<Damaged>() { Outcome::Failure } else { Outcome::of(&error) }
    })
    .into()
}
