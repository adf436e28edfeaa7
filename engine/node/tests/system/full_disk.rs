//! Nodes whose disk is full. Each test mounts a small disk in its own mount namespace, which needs
//! root; otherwise the test prints SKIPPED.

use crate::support::{Client, Config, Heard, Node, NodeDir, WITHIN, client_frames, rest};
use gavel_types::{IntakeReason, IntakeState, ReportNo, TerminationCode};
use gavel_wire::client::LastReport;
use gavel_wire::server::ServerMessage;
use std::assert_matches;
use std::fs::File;
use std::io::{BufRead, BufReader, ErrorKind, Write};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

const S: u32 = 1;
/// Long enough for all orders to be sent and read, since the client sends no heartbeats after them.
const KEEPALIVE_MS: u32 = 800;
/// Enough orders to overflow the two segments that exist before the disk is full.
const ORDERS: u64 = 30_000;
/// Orders in flight until then. A larger group would be packed, and take hardly more of the log.
const IN_FLIGHT: u64 = 32;

/// A disk in a mount namespace that lasts until this value is dropped.
pub(crate) struct Disk {
    pub(crate) place: NodeDir,
    keeper: Child,
}

impl Disk {
    /// `mount` is a shell command that mounts the disk at `$1`; `$1.img` may hold an image.
    pub(crate) fn mount(mount: &str) -> Option<Self> {
        // Clients that connect while intake is stopped wait longer than this, and must not time
        // out.
        let establish_timeout_ms = 600;
        let config =
            Config { segment_mib: 1, pool_mib: 16, establish_timeout_ms, ..Config::default() };
        let place = NodeDir::new(&config);
        let at = place.path().join("disk");
        std::fs::create_dir(&at).unwrap();
        let script = format!("({mount}) >&2 && echo mounted && read -r _");
        let mut keeper = Command::new("unshare")
            .args(["--mount", "--propagation", "private", "sh", "-c", &script, "sh"])
            .arg(&at)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = String::new();
        BufReader::new(keeper.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let disk = Self { place, keeper };
        if line != "mounted\n" {
            eprintln!("SKIPPED: this user, or this kernel, may not mount a disk ({mount})");
            return None;
        }
        Some(disk)
    }

    /// The process that keeps the namespace.
    pub(crate) fn keeper(&self) -> u32 {
        self.keeper.id()
    }

    pub(crate) fn data(&self) -> PathBuf {
        self.place.path().join("disk/data")
    }

    /// A command line of a node on the disk.
    pub(crate) fn command(&self) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--mount=/proc/{}/ns/mnt", self.keeper.id()));
        command.arg(env!("CARGO_BIN_EXE_gaveld"));
        self.place.arguments(&mut command, &self.data());
        command
    }

    pub(crate) fn start(&self) -> Node {
        self.place.start_by(self.command())
    }

    /// The path of a file on the disk, as seen from outside the namespace.
    pub(crate) fn inside(&self, name: &str) -> PathBuf {
        let path = self.place.path().join("disk").join(name);
        let path = path.strip_prefix("/").unwrap();
        PathBuf::from(format!("/proc/{}/root", self.keeper.id())).join(path)
    }

    fn filler(&self) -> PathBuf {
        self.inside("filler")
    }

    /// Fills the disk, once the node has created its first two segments.
    pub(crate) fn fill(&self) {
        let began = Instant::now();
        while !self.inside("data/wal-0000000000000002.seg").exists() {
            assert!(began.elapsed() < WITHIN, "the node makes no segments");
            rest();
        }
        let mut file = File::create(self.filler()).unwrap();
        for size in [64 << 10, 4 << 10, 1] {
            let zeros = vec![0; size];
            loop {
                match file.write(&zeros) {
                    Ok(_) => {}
                    Err(error) if error.kind() == ErrorKind::StorageFull => break,
                    Err(error) => panic!("{error}"),
                }
            }
        }
        match file.sync_all() {
            Ok(()) => {}
            Err(error) => assert_eq!(error.kind(), ErrorKind::StorageFull),
        }
    }

    pub(crate) fn make_room(&self) {
        std::fs::remove_file(self.filler()).unwrap();
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // The namespace and its mount disappear with their last process.
        let _ = self.keeper.kill();
        let _ = self.keeper.wait();
    }
}

/// tmpfs has no block device; ext4 on a loop device has one, and supports O_DIRECT.
pub(crate) const TMPFS: &str = "mount -t tmpfs -o size=16m tmpfs \"$1\"";
const EXT4: &str = "truncate -s 24M \"$1.img\" && mkfs.ext4 -q -m 0 \"$1.img\" && \
                    mount -o loop \"$1.img\" \"$1\"";

/// A client that was told that intake has stopped, and the reports that it has received.
struct Stopped {
    client: Client,
    heard: Vec<Heard>,
}

/// Fills the disk, and sends orders until the node says that it takes no more.
fn stopped(disk: &Disk, node: &Node) -> Stopped {
    disk.fill();
    let mut client = Client::connect(node.address, S);
    client.negotiate();
    client.establish_with(KEEPALIVE_MS, 1, LastReport::default());
    let mut heard = Vec::new();
    let mut sent = 0;
    loop {
        if sent <= heard.len() as u64 + IN_FLIGHT / 2 {
            let names = sent + 1..=sent + IN_FLIGHT / 2;
            sent = *names.end();
            client.send(&names.flat_map(client_frames::hopeless).collect::<Vec<u8>>());
        }
        let frame = client.hear_next();
        match frame.message() {
            ServerMessage::Sequenced(report) => {
                assert_eq!(report.number, ReportNo(heard.len() as u64 + 1));
                heard.push(frame);
            }
            ServerMessage::IntakeStatus { state, reason } => {
                assert_eq!((state, reason), (IntakeState::Stopped, IntakeReason::DiskFull));
                let mut stream = client.stream.try_clone().unwrap();
                std::thread::spawn(move || {
                    let orders: Vec<u8> =
                        (sent + 1..=ORDERS).flat_map(client_frames::hopeless).collect();
                    // Some tests kill the node meanwhile.
                    let _ = stream.write_all(&orders);
                });
                return Stopped { client, heard };
            }
            other => panic!("{other:?}"),
        }
    }
}

/// Reads reports until none arrives between two heartbeats.
fn quiet(stopped: &mut Stopped) {
    let mut beats = 0;
    let mut seen = 0;
    while beats < 2 {
        let frame = stopped.client.hear();
        if frame.is_sequence() {
            beats += 1;
        } else {
            let number = frame.report().number;
            assert_eq!(number, ReportNo(stopped.heard.len() as u64 + 1));
            stopped.heard.push(frame);
            seen += 1;
            beats = 0;
        }
    }
    assert!((stopped.heard.len() as u64) < ORDERS, "the disk had room for all, {seen} late");
}

fn intake_stops_and_resumes(mount: &str) {
    let Some(disk) = Disk::mount(mount) else { return };
    let mut node = disk.start();
    // One client leaves and one connects while intake is stopped.
    let leaves = Client::begin(node.address, 2);
    let mut stopped = stopped(&disk, &node);
    let mut comes = Client::connect(node.address, 3);
    comes.send(&client_frames::negotiate(3));
    quiet(&mut stopped);
    node.wait_until_said("INTAKE STOPPED");
    node.wait_until_said("wal-0000000000000003.seg");
    drop(leaves);
    let Stopped { mut client, heard } = stopped;
    disk.make_room();
    let frame = client.hear_next();
    let ServerMessage::IntakeStatus { state, reason } = frame.message() else {
        panic!("{frame:?}")
    };
    assert_eq!((state, reason), (IntakeState::Open, IntakeReason::None));
    // The new client does not wait for the others' whole backlog.
    let frame = comes.hear();
    assert_matches!(frame.message(), ServerMessage::NegotiationResponse { .. }, "{frame:?}");
    comes.establish(1);
    comes.end();
    for number in heard.len() as u64 + 1..=ORDERS {
        client.hear_report(number);
    }
    client.end();
    let (leaves, _) = Client::resume(node.address, 2, 1);
    leaves.end();
    node.terminate();
    node.wait().assert(0, &["INTAKE STOPPED"]);
}

#[test]
fn a_full_disk_stops_intake_and_room_resumes_it() {
    intake_stops_and_resumes(TMPFS);
}

#[test]
fn a_full_disk_stops_intake_and_room_resumes_it_on_ext4() {
    intake_stops_and_resumes(EXT4);
}

fn killed_while_stopped(mount: &str) {
    let Some(disk) = Disk::mount(mount) else { return };
    let node = disk.start();
    let mut stopped = stopped(&disk, &node);
    quiet(&mut stopped);
    let Stopped { client, heard } = stopped;
    node.kill();
    drop(client);
    // The node starts even on a full disk, and reports at once that intake is stopped.
    let mut command = disk.command();
    command.arg("--check");
    crate::support::node::run(command).assert(0, &[]);
    let ended = crate::support::node::run_until_said(disk.command(), &disk.place, "INTAKE STOPPED");
    if let Some(ended) = ended {
        panic!("a start needs no room: {ended:?}");
    }
    disk.make_room();
    let node = disk.start();
    let (mut client, acked) = Client::resume(node.address, S, 1);
    assert_eq!(acked.next_number, acked.expected_seq);
    assert!(acked.next_number > heard.len() as u64);
    let again = client.hear_again(1, acked.next_number - 1);
    for (before, after) in heard.iter().zip(&again) {
        assert_eq!(before.identity(), after.identity());
    }
    client.end();
    node.stop();
}

#[test]
fn kill_9_with_a_full_disk_loses_nothing_that_was_acknowledged() {
    killed_while_stopped(TMPFS);
}

#[test]
fn kill_9_with_a_full_disk_loses_nothing_that_was_acknowledged_on_ext4() {
    killed_while_stopped(EXT4);
}

#[test]
fn a_node_that_is_asked_to_stop_while_its_disk_is_full_tells_its_clients() {
    let Some(disk) = Disk::mount(TMPFS) else { return };
    let mut node = disk.start();
    let mut idle = Client::begin(node.address, 2);
    let mut stopped = stopped(&disk, &node);
    quiet(&mut stopped);
    node.terminate();
    stopped.client.hear_the_end(TerminationCode::ShuttingDown);
    let frame = idle.hear_next();
    assert_matches!(frame.message(), ServerMessage::IntakeStatus { .. }, "{frame:?}");
    idle.hear_the_end(TerminationCode::ShuttingDown);
    node.wait().assert(0, &["INTAKE STOPPED"]);
    disk.make_room();
    let node = disk.start();
    let (client, acked) = Client::resume(node.address, S, 1);
    assert!(acked.next_number > stopped.heard.len() as u64);
    client.end();
    Client::resume(node.address, 2, 1).0.end();
    node.stop();
}
