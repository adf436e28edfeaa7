//! `gavel lab`: dispatches to the tests and measurements of gavel-drills.

use crate::directory::Connection;
use crate::outcome::Outcome;
use anyhow::Result;
use gavel_drills::directory::{bench, scale};
use gavel_drills::{cases, certify, demo, drill, replay};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum LabVerb {
    /// Trade for a few seconds, kill a private node halfway, and check that nothing was lost.
    Demo(demo::DemoArgs),
    /// Inject failures under load, and measure the effect on clients.
    #[command(subcommand)]
    Drill(drill::DrillVerb),
    /// Replay a recorded day through a real session, and check every fill and every book.
    Replay(Box<replay::ReplayArgs>),
    /// Test a firm's own client against a private venue, and print a checklist.
    Certify(certify::CertifyArgs),
    /// Run files of matching test cases against the order book and its reference implementation.
    Cases(cases::CasesArgs),
    /// Measure reads or writes of a directory or of etcd. It writes keys under /bench/.
    DirectoryBench {
        #[command(flatten)]
        args: bench::BenchArgs,
        #[command(flatten)]
        connection: Connection,
    },
    /// Time many watchers, leases or keys of a directory, and what another client sees meanwhile.
    DirectoryScale {
        #[command(flatten)]
        args: scale::ScaleArgs,
        #[command(flatten)]
        connection: Connection,
    },
}

pub(crate) fn run(verb: &LabVerb) -> Result<Outcome> {
    let (connection, (figures, outcome)) = match verb {
        LabVerb::Demo(args) => return demo::run(args),
        LabVerb::Drill(verb) => return drill::run(verb),
        LabVerb::Replay(args) => return replay::run(args),
        LabVerb::Certify(args) => return certify::run(args),
        LabVerb::Cases(args) => return cases::run(args),
        LabVerb::DirectoryBench { args, connection } => {
            (connection, bench::run(args, &connection.config()?)?)
        }
        LabVerb::DirectoryScale { args, connection } => {
            (connection, scale::run(args, &connection.config()?)?)
        }
    };
    connection.print_fields(&figures);
    Ok(outcome)
}
