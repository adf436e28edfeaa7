//! Disk faults: which ones end the process, with which status, and what the next start finds.

use crate::full_disk::{Disk, TMPFS};
use crate::support::node::run;
use crate::support::{Client, Config, NodeDir, WITHIN, client_frames, rest};
use std::process::Command;
use std::time::Instant;

const S: u32 = 1;

/// A failed write of the log ends the node at once. The write is made to fail by a file size limit
/// (RLIMIT_FSIZE).
#[test]
fn a_failed_write_ends_the_process_and_what_was_acknowledged_is_there() {
    let place = NodeDir::new(&Config::default());
    // Ignore SIGXFSZ, which would kill the process before it sees the failed write.
    let own = place.command();
    let mut command = Command::new("env");
    command.arg("--ignore-signal=XFSZ").arg(own.get_program()).args(own.get_args());
    let mut node = place.start_by(command);
    let mut client = Client::begin(node.address, S);
    for name in 1..=5 {
        client.send(&client_frames::bid(name));
        client.hear_report(name);
    }
    let began = Instant::now();
    while !place.data().join("wal-0000000000000002.seg").exists() {
        assert!(began.elapsed() < WITHIN, "the node makes no segments");
        rest();
    }
    // The limit is well past the log's current end, so the log reaches it block by block.
    let limited =
        Command::new("prlimit").args(["--fsize=131072", &format!("--pid={}", node.id())]).status();
    assert!(limited.unwrap().success());
    let mut told = 5;
    for name in 6..=200 {
        if !client.try_send(&client_frames::bid(name)) {
            break;
        }
        match client.try_hear() {
            Some(heard) if heard.is_sequence() => {}
            Some(heard) => told = heard.report().number.0,
            None => break,
        }
    }
    let parts = ["File too large", "never retried", "what was acknowledged is durable"];
    node.wait().assert(6, &parts);
    assert!(told > 5 && told < 200, "{told}");
    let node = place.start();
    let (client, acked) = Client::resume(node.address, S, told + 1);
    assert!(acked.next_number > told, "{acked:?} after {told}");
    client.end();
    node.stop();
}

#[test]
fn a_tmpfs_is_reported_as_not_durable() {
    let Some(disk) = Disk::mount(TMPFS) else { return };
    let node = disk.start();
    node.wait_until_said("NOT DURABLE");
    node.wait_until_said("is a tmpfs, which lies in memory");
    node.stop();
}

#[test]
fn a_log_on_tmpfs_serves_other_hosts_only_if_that_is_chosen() {
    let memory = tempfile::tempdir_in("/dev/shm").unwrap();
    let place = NodeDir::new(&Config::default());
    let start = || {
        let mut command = Command::new(place.command().get_program());
        command.arg("--config").arg(place.config()).arg("--data").arg(memory.path());
        // This host lacks the address, so a node that passes the check ends at the next step.
        command.args(["--listen", "192.0.2.1:9010"]);
        run(command)
    };
    start().assert(2, &["tmpfs", "journal.allow_tmpfs = true"]);
    let text = Config::default().text();
    place.configure(&text.replace("[journal]\n", "[journal]\nallow_tmpfs = true\n"));
    start().assert(5, &["192.0.2.1:9010"]);
}

#[test]
fn a_disk_that_is_read_only_is_named() {
    let Some(disk) = Disk::mount(TMPFS) else { return };
    disk.start().stop();
    let at = disk.place.path().join("disk");
    let keeper = format!("--mount=/proc/{}/ns/mnt", disk.keeper());
    let mut remount = Command::new("nsenter");
    remount.arg(keeper).args(["mount", "-o", "remount,ro"]).arg(at);
    // An exited process releases its files only when its io_uring is torn down, a little later.
    let began = Instant::now();
    while !remount.status().unwrap().success() {
        assert!(began.elapsed() < WITHIN, "the disk stays in use");
        rest();
    }
    let directory = disk.data().display().to_string();
    run(disk.command()).assert(3, &[&directory, "Read-only file system", "mounted for writing"]);
}

#[test]
fn a_data_directory_of_another_user_is_refused() {
    let place = NodeDir::new(&Config::default());
    place.start().stop();
    if std::os::unix::fs::chown(place.data(), Some(12_345), None).is_err() {
        println!("SKIPPED: not root");
        return;
    }
    place.run(&[]).assert(3, &[&place.data().display().to_string(), "12345"]);
    std::os::unix::fs::chown(place.data(), Some(0), None).unwrap();
    place.start().stop();
}
