//! Runs QuickFIX's acceptance test scripts ("definitions") for an acceptor, in virtual time.
//!
//! They are read from GAVEL_DATA, in `data/quickfix/acceptance/{fix42,fix44,fix50sp2}`. Fields are
//! compared as a set, without BodyLength, CheckSum and Text. Times only have to be there.

use super::{Received, Rig, quickfix_folder, time_text};
use crate::{Config, Logon, SECOND_NS, Service, Version};
use gavel_types::Nanos;
use std::collections::BTreeMap;

/// How long the definitions wait for a message or for the end of a connection.
const PATIENCE_MS: u64 = 10_000;

/// The state of one of a definition's connections.
#[derive(Debug, PartialEq, Eq)]
enum Connection {
    /// The bytes that are not yet a whole Logon.
    Opening(Vec<u8>),
    InSession,
    Refused,
}

struct Runner {
    rig: Rig,
    connections: BTreeMap<u8, Connection>,
}

impl Runner {
    fn line(&mut self, line: &str) -> Result<(), String> {
        let (action, rest) = line.split_at(1);
        let (id, rest) = match rest.as_bytes() {
            [id @ b'0'..=b'9', b',', ..] => (*id, &rest[2..]),
            _ => (b'1', rest),
        };
        match (action, rest) {
            ("i", "CONNECT") => _ = self.connections.insert(id, Connection::Opening(Vec::new())),
            ("i", "DISCONNECT") => {
                if self.connections.remove(&id) == Some(Connection::InSession) {
                    self.rig.cut();
                }
            }
            ("e", "DISCONNECT") => return self.expect_end(id),
            ("I", message) => self.send(id, &complete(message, self.rig.node.time)),
            ("E", message) => return self.expect(message),
            _ => return Err("the runner does not know this line".into()),
        }
        Ok(())
    }

    fn send(&mut self, id: u8, bytes: &[u8]) {
        let connection = self.connections.get_mut(&id).unwrap();
        match connection {
            Connection::InSession if self.rig.closed.is_none() => _ = self.rig.write(bytes),
            Connection::InSession | Connection::Refused => {}
            Connection::Opening(first) => {
                first.extend_from_slice(bytes);
                let Config { version, sender, target, .. } = &self.rig.config;
                match Logon::read(first, self.rig.now()) {
                    Ok(None) => {}
                    Ok(Some(logon))
                        if (&logon.version, &logon.sender, &logon.target)
                            == (version, sender, target)
                            && !self.rig.session.is_connected() =>
                    {
                        *connection = Connection::InSession;
                        self.rig.connect(logon);
                    }
                    _ => *connection = Connection::Refused,
                }
            }
        }
    }

    /// Lets time pass until the acceptor sends something or closes the connection.
    fn wait(&mut self) {
        for _ in 0..PATIENCE_MS / 100 {
            if self.rig.received.is_empty() && self.rig.closed.is_none() {
                self.rig.pass(100);
            }
        }
    }

    fn expect_end(&mut self, id: u8) -> Result<(), String> {
        match self.connections.remove(&id) {
            Some(Connection::Refused) => Ok(()),
            Some(Connection::InSession) => {
                self.wait();
                match self.rig.received.pop_front() {
                    Some(message) => Err(format!("got {}", message.0)),
                    None => self.rig.closed.map(drop).ok_or("the connection stays".into()),
                }
            }
            _ => Err("the connection stays".into()),
        }
    }

    fn expect(&mut self, wanted: &str) -> Result<(), String> {
        self.wait();
        let got = self.rig.received.pop_front().ok_or("got nothing")?;
        let is_same = compared(&got) == compared(&Received(wanted.replace('\x01', "|")));
        if is_same { Ok(()) } else { Err(format!("got {}", got.0)) }
    }
}

fn compared(message: &Received) -> Vec<(&str, &str)> {
    let fields = message.fields().filter(|(tag, _)| !["9", "10", "58"].contains(tag));
    let is_time = |tag| ["42", "52", "60", "122"].contains(&tag);
    let mut fields: Vec<_> = fields.map(|it| if is_time(it.0) { (it.0, "") } else { it }).collect();
    fields.sort_unstable();
    fields
}

/// Fills in the times, and adds BodyLength and CheckSum unless they are there.
fn complete(message: &str, now: Nanos) -> Vec<u8> {
    let mut text = message.to_owned();
    while let Some(start) = text.find("<TIME") {
        let end = start + text[start..].find('>').unwrap();
        let offset_s: i64 = text[start + 5..end].parse().unwrap_or(0);
        let time = time_text(Nanos(now.0.saturating_add_signed(offset_s * SECOND_NS as i64)));
        text.replace_range(start..=end, &time[..17]);
    }
    let trailer = text.find("\x0110=").map(|at| text.split_off(at + 1));
    if !text.contains("\x019=") {
        let body = text.find('\x01').unwrap() + 1;
        text.insert_str(body, &format!("9={}\x01", text.len() - body));
    }
    let sum = text.bytes().map(u32::from).sum::<u32>() % 256;
    (text + &trailer.unwrap_or(format!("10={sum:03}\x01"))).into_bytes()
}

fn run(version: Version, sender: &str, definition: &str) -> Result<(), String> {
    let config = Config::new(version, sender, "ISLD");
    let rig = Rig::new(Config { service: Service::Echo, resets_on_logon: true, ..config });
    let mut runner = Runner { rig: Rig { is_checked: false, ..rig }, connections: BTreeMap::new() };
    let lines = (1..).zip(definition.lines().map(str::trim));
    lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#')).try_for_each(
        |(n, line)| {
            runner
                .line(line)
                .map_err(|what| format!("line {n}: {}: {what}", line.replace('\x01', "|")))
        },
    )
}

fn run_all(version: Version, set: &str, sender: &str, count: usize) {
    let folder = quickfix_folder().map(|folder| folder.join("acceptance").join(set));
    let Some(Ok(entries)) = folder.map(std::fs::read_dir) else {
        return println!("SKIPPED: GAVEL_DATA has no data/quickfix/acceptance/{set}");
    };
    let paths = entries.map(|entry| entry.unwrap().path());
    let paths: Vec<_> =
        paths.filter(|path| path.extension().is_some_and(|it| it == "def")).collect();
    let failure = |path: &std::path::PathBuf| {
        let what = run(version, sender, &std::fs::read_to_string(path).unwrap()).err()?;
        Some(format!("{}: {what}", path.display()))
    };
    let failures: Vec<_> = paths.iter().filter_map(failure).collect();
    println!("{set}: {} of {} definitions pass", paths.len() - failures.len(), paths.len());
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(paths.len() >= count, "{set} has {count} definitions");
}

#[test]
fn the_definitions_of_fix_4_2_pass() {
    run_all(Version::Fix42, "fix42", "TW42", 58);
}

#[test]
fn the_definitions_of_fix_4_4_pass() {
    run_all(Version::Fix44, "fix44", "TW44", 59);
}

#[test]
fn the_definitions_of_fix_5_0_sp2_pass() {
    run_all(Version::Fixt11, "fix50sp2", "TW50SP2", 60);
}

#[test]
fn the_runner_fails_on_a_wrong_field_a_missing_message_and_a_connection_that_stays() {
    let logon = "iCONNECT\nI8=FIX.4.4|35=A|34=1|49=TW44|52=<TIME>|56=ISLD|98=0|108=30|\n";
    let reply = "E8=FIX.4.4|35=A|34=1|49=ISLD|52=0|56=TW44|98=0|108=30|\n";
    let play =
        |rest: &str| run(Version::Fix44, "TW44", &(logon.to_owned() + rest).replace('|', "\x01"));
    assert_eq!(play(reply), Ok(()));
    assert!(play(&reply.replace("34=1", "34=2")).unwrap_err().contains("got 8=FIX"));
    assert!(play(&reply.repeat(2)).unwrap_err().ends_with("got nothing"));
    assert!(play(&format!("{reply}eDISCONNECT")).unwrap_err().ends_with("stays"));
}
