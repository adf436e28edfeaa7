//! A cluster for the tests of disasters. It has an archive, a funded instrument, and failpoints.

use crate::transcript::{run_step, steps};
use crate::venue::{CONFIG, GAVEL, Venue, wait};
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use std::fs;
use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};

const RUNBOOK: &str = include_str!("../../../../docs/operating/recovery.md");
pub(crate) const ADMINS: &str = "nodes/node-1,nodes/node-2,nodes/node-3";

pub(crate) struct Site {
    pub(crate) cluster: PrivateCluster,
    pub(crate) venue: Venue,
}

impl Site {
    /// BTC-USD has the id 2. Account 1 has dollars, and account 2 has coins.
    pub(crate) fn new() -> Self {
        let venue = Venue::new();
        let archive = venue.path("archive");
        let config = format!("[archive]\ndir = {archive:?}\ndelay_s = 1\n{CONFIG}");
        fs::write(venue.path("venue.toml"), config).unwrap();
        let program = with_failpoints(&venue);
        let dir = Some(venue.path("nodes"));
        let config = Some(venue.path("venue.toml"));
        let setup = ClusterSetup { nodes: 3, ack: "quorum".into(), dir, config };
        let site = Self { cluster: PrivateCluster::start_as(&program, &setup).unwrap(), venue };
        site.insist("ledger asset add BTC --decimals 8");
        site.insist("ledger asset add USD --decimals 2");
        site.insist("venue instrument add BTC-USD --tick 1 --lot 1 --base BTC --quote USD");
        site.insist("venue bands BTC-USD --call-seconds 1");
        site.insist("ledger deposit 1 1000 USD --id dollars");
        site.insist("ledger deposit 2 10 BTC --id coins");
        site
    }

    pub(crate) fn spawn(&self, line: &str, input: &str) -> Child {
        spawn(&self.venue, line, input)
    }

    /// The output of a command, as an error if the command fails.
    pub(crate) fn run(&self, line: &str) -> Result<String, String> {
        text(&self.spawn(line, "").wait_with_output().unwrap())
    }

    /// Repeats a command until it succeeds.
    pub(crate) fn insist(&self, line: &str) -> String {
        let mut said = Err(String::new());
        wait(line, || {
            said = self.run(line).inspect_err(|why| eprintln!("{line}: {why}"));
            said.is_ok()
        });
        said.unwrap()
    }

    /// Begins a script of `gavel trade` for an instrument and an account.
    pub(crate) fn trader(&self, symbol: &str, account: u32, script: &str) -> Child {
        let nodes = self.cluster.addrs().iter().map(SocketAddr::to_string).collect::<Vec<_>>();
        let line =
            format!("trade --connect {} --symbol {symbol} --account {account}", nodes.join(","));
        self.spawn(&line, script)
    }

    pub(crate) fn trade(&self, symbol: &str, account: u32, script: &str) -> String {
        said_by(self.trader(symbol, account, script))
    }

    pub(crate) fn trades(&self) -> usize {
        self.insist("venue trades")
            .lines()
            .filter(|it| it.contains("ACME") || it.contains("BTC-USD"))
            .count()
    }

    /// Starts each node that has ended, as systemd does.
    pub(crate) fn supervise(&mut self) {
        for addr in self.cluster.addrs() {
            let node = self.cluster.node(addr).unwrap();
            if node.process().is_none() || node.ended().unwrap().is_some() {
                node.wait().and_then(|()| node.restart()).unwrap();
            }
        }
    }

    /// Runs the n-th block of commands in a section of the runbook, with these shell variables.
    pub(crate) fn follow(&self, section: &str, nth: usize, variables: &str) {
        let text = RUNBOOK.split("\n## ").find(|it| it.starts_with(section)).unwrap();
        let block = format!("```console{}", text.split("```console").nth(1 + nth).unwrap());
        for step in steps(&block) {
            let step = format!("GAVEL=./gavel ARCHIVE=archive CLUSTER=private {variables}; {step}");
            run_step(&self.venue, &self.cluster.addrs(), ADMINS, &step);
        }
    }
}

/// Writes a program that runs `gavel` with the failpoints of the file `failpoint`.
pub(crate) fn with_failpoints(venue: &Venue) -> PathBuf {
    let program = venue.path("gavel");
    let file = venue.path("failpoint");
    let script =
        format!("#!/bin/sh\nulimit -c 0\nGAVEL_FAILPOINT_FILE={file:?} exec {GAVEL:?} \"$@\"\n");
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    program
}

/// Starts that program with a command line and its standard input.
pub(crate) fn spawn(venue: &Venue, line: &str, input: &str) -> Child {
    let mut command = Command::new(venue.path("gavel"));
    command.args(line.split(' ')).current_dir(venue.path("")).env("GAVEL_ADMIN", ADMINS);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child
}

pub(crate) fn said_by(child: Child) -> String {
    text(&child.wait_with_output().unwrap()).unwrap_or_else(|said| said)
}

fn text(output: &Output) -> Result<String, String> {
    let text = String::from_utf8_lossy_owned([&output.stdout[..], &output.stderr].concat());
    if output.status.success() { Ok(text) } else { Err(text) }
}
