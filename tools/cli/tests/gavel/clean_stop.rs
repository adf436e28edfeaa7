//! A member that is asked to stop while its disk hangs. It needs root, or else prints SKIPPED.

use crate::place;
use crate::rule::{SEGMENT_BYTES, cluster, status, trade, wait};
use gavel_io::storage::SegmentReader;
use gavel_journal::recovery::{LogPoint, scan};
use gavel_lab::Signal;
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

/// Mounts a disk at `$1`, freezes it after a line of input, thaws it after the next, and unmounts
/// it at the end of the input.
const DISK: &str = r#"trap '' HUP INT TERM PIPE; mkdir -p "$1" && truncate -s 1G "$2" &&
    mkfs.ext4 -q -E lazy_journal_init "$2" && mount -o loop,noinit_itable "$2" "$1" || exit
    echo; read _; fsfreeze -f "$1"; echo; read _; fsfreeze -u "$1"; read _; umount --lazy "$1""#;

#[test]
fn a_member_writes_all_that_it_has_received_before_it_stops() {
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
    let mut nodes = cluster(dir.path(), "memory");
    // Dropped before the nodes, because a process on a frozen disk cannot end.
    let mut steps = disk.stdin.take().unwrap();
    let third = nodes.addrs()[2];
    wait("it votes", &mut || status(&data).filter(|it| it.voters == 3 && it.commit == it.last));
    // A new voter still writes its vote file, and takes no records while that hangs.
    trade(nodes.addrs(), 2, 50);
    wait("it writes", &mut || status(&data).filter(|it| it.last > 50 && it.durable == it.last));
    writeln!(steps).unwrap();
    said.next().unwrap().unwrap();
    trade(nodes.addrs(), 1, 50);
    let received =
        wait("it receives", &mut || status(&data).filter(|it| it.last >= it.durable + 50)).last;
    nodes.signal(third, Signal::TERM).unwrap();
    wait("its replicator ends", &mut || status(&data).is_none().then_some(()));
    writeln!(steps).unwrap();
    assert!(wait("it exits", &mut || nodes.node(third).unwrap().ended().unwrap()).success());
    let log = scan(&mut SegmentReader::new(&data), SEGMENT_BYTES, &LogPoint::ORIGIN, &mut |_| ());
    let written = log.unwrap().last.index.0;
    assert!(written >= received, "{written} of {received} records");
    drop(steps);
    disk.wait().unwrap();
}
