//! A standby whose disk hangs. These tests need root, or else print SKIPPED.

use crate::members::operate;
use crate::rule::{SEGMENT_BYTES, status, trade, wait};
use crate::venue::GAVEL;
use crate::{gavel, place};
use gavel_io::storage::SegmentReader;
use gavel_journal::recovery::{LogPoint, scan};
use gavel_lab::Signal;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};

/// Mounts a disk at `$1`, freezes it after a line of input, thaws it after the next, and unmounts
/// it at the end of the input.
const DISK: &str = r#"trap '' HUP INT TERM PIPE; mkdir -p "$1" && truncate -s 1G "$2" &&
    mkfs.ext4 -q -E lazy_journal_init "$2" && mount -o loop,noinit_itable "$2" "$1" || exit
    echo; read _; fsfreeze -f "$1"; echo; read _; fsfreeze -u "$1"; read _; umount --lazy "$1""#;

/// Freezes the disk of node 3, and lets that node receive more records. `test` gets the cluster,
/// the node's data directory, the last record that it has received, and a function that thaws.
fn with_frozen_standby(test: impl FnOnce(&mut PrivateCluster, &Path, u64, &mut dyn FnMut())) {
    let dir = place();
    let data = dir.path().join("nodes/node-3");
    let mut shell = Command::new("sh");
    shell.args(["-c", DISK, "sh"]).arg(&data).arg(dir.path().join("image"));
    let mut disk = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut said = BufReader::new(disk.stdout.take().unwrap()).lines();
    if said.next().is_none() {
        disk.wait().unwrap();
        return eprintln!("SKIPPED: this user, or this kernel, may not mount a disk");
    }
    // A member whose disk is frozen cannot store a new term, so an election would silence it.
    let setup = ClusterSetup {
        nodes: 3,
        ack: "memory".into(),
        dir: Some(dir.path().join("nodes")),
        config: Some(dir.path().join("small.toml")),
    };
    let patient = "election_ms = 2000\nelection_ms_max = 2000\n";
    let mut nodes = PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, patient).unwrap();
    // Dropped before the nodes, because a process on a frozen disk cannot end.
    let mut steps = disk.stdin.take().unwrap();
    wait("it votes", &mut || {
        status(&data).filter(|it| it.voters == 3 && it.commit_index == it.last_index)
    });
    operate(dir.path(), "transfer nodes --to 1");
    // A new voter still writes its vote file, and takes no records while that hangs.
    trade(nodes.addrs(), 2, 50);
    wait("it writes", &mut || {
        status(&data).filter(|it| it.last_index > 50 && it.durable_index == it.last_index)
    });
    writeln!(steps).unwrap();
    said.next().unwrap().unwrap();
    trade(nodes.addrs(), 1, 50);
    let received = wait("it receives", &mut || {
        status(&data).filter(|it| it.last_index >= it.durable_index + 50)
    })
    .last_index;
    test(&mut nodes, &data, received, &mut || writeln!(steps).unwrap());
    drop(steps);
    disk.wait().unwrap();
}

#[test]
fn a_member_writes_all_that_it_has_received_before_it_stops() {
    with_frozen_standby(|nodes, data, received, thaw| {
        let third = nodes.addrs()[2];
        nodes.signal(third, Signal::TERM).unwrap();
        wait("its replicator ends", &mut || status(data).is_none().then_some(()));
        thaw();
        assert!(wait("it exits", &mut || nodes.node(third).unwrap().ended().unwrap()).success());
        let log =
            scan(&mut SegmentReader::new(data), SEGMENT_BYTES, &LogPoint::ORIGIN, &mut |_| ());
        let written = log.unwrap().last.index.0;
        assert!(written >= received, "{written} of {received} records");
    });
}

#[test]
fn a_frozen_standby_does_not_count_as_a_voter_and_its_stop_is_a_failure() {
    with_frozen_standby(|nodes, data, _, thaw| {
        let said = |args: &[&str]| {
            let output = gavel(nodes.dir(), args);
            String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
        };
        let words = ["node 3: UNHEALTHY", "This node fails a duty", "can lose no other"];
        wait("the status tells", &mut || {
            let shown = said(&["cluster", "status", "."]);
            words.iter().all(|it| shown.contains(it)).then_some(())
        });
        for (command, words) in [
            ("cluster remove . 2 --wait 1", "the majority would be lost"),
            ("cluster rule . durable=3,held=3", "only 2 answer and can store"),
            ("cluster drain --dry-run --admin node-2", "DO NOT STOP IT"),
        ] {
            let answer = said(&command.split(' ').collect::<Vec<_>>());
            assert!(answer.contains(words), "{command}: {answer}");
        }
        // A further signal ends the wait for the disk.
        let third = nodes.addrs()[2];
        nodes.signal(third, Signal::TERM).unwrap();
        wait("its replicator ends", &mut || status(data).is_none().then_some(()));
        nodes.signal(third, Signal::TERM).unwrap();
        wait("it gives up", &mut || TcpStream::connect(third).err());
        thaw();
        let exit = wait("it exits", &mut || nodes.node(third).unwrap().ended().unwrap());
        assert_eq!(exit.code(), Some(gavel_node::exit::STORAGE.into()));
    });
}
