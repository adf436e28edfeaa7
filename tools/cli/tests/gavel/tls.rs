//! TLS at the order port: who needs it, the venue's identity, and what a host on the path can do.

use crate::members::operate;
use crate::rule::{WITHIN, binary, cluster, leader, submit, wait};
use crate::{gavel, gavel_json, place};
use gavel_client::{
    Client, ClientConfig, ClientError, DisconnectReason, Encryption, Event, Key, VenueFingerprint,
};
use gavel_lab::node::{PrivateNode, Setup};
use gavel_types::SessionUuid;
use serde_json::Value;
use std::fs;
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

fn make_key(dir: &Path, name: &str) -> Key {
    let file = format!("{name}.key");
    fs::write(dir.join(format!("{name}.pub")), gavel(dir, &["node", "--make-key", &file]).stdout)
        .unwrap();
    Key::read(&dir.join(file)).unwrap()
}

fn add_key(dir: &Path, admin: &str, name: &str) -> Key {
    let key = make_key(dir, name);
    let public = format!("{name}.pub");
    let args = ["venue", "key", "add", name, "--public-key", &public, "--admin", admin];
    wait("the key is added", &mut || gavel(dir, &args).status.success().then_some(()));
    key
}

fn order_port(dir: &Path, data: &str) -> Value {
    gavel_json(dir, &["status", "--admin", data]).1["order_port"].take()
}

fn fingerprint(dir: &Path, data: &str) -> VenueFingerprint {
    wait("an identity", &mut || order_port(dir, data)["fingerprint"].as_str()?.parse().ok())
}

fn secured(addrs: Vec<SocketAddr>, key: Option<Key>, session: u8) -> Client {
    let config = ClientConfig::new(addrs[0], SessionUuid([session; 16]));
    let mut client = Client::connect(ClientConfig { addrs, key, ..config }).unwrap();
    client.set_encryption(Encryption::Always);
    client
}

/// Has an order answered, and returns why connections ended meanwhile.
fn trade(client: &mut Client, id: u64) -> Vec<DisconnectReason> {
    let mut ends = Vec::new();
    let mut sink = |event: Event<'_>| {
        if let Event::Disconnected(reason) = event {
            ends.push(reason);
        }
    };
    assert!(client.poll_until(WITHIN, &mut sink, Client::is_established).unwrap());
    submit(client, id);
    assert!(client.poll_until(WITHIN, &mut sink, |it| it.in_flight() == 0).unwrap());
    ends
}

fn single_node(dir: &Path, prefix: &[String], addr: Option<SocketAddr>) -> PrivateNode {
    let setup = Setup {
        data: Some(dir.join("data")),
        config: Some(dir.join("small.toml")),
        prefix: prefix.iter().map(Into::into).collect(),
        ..Setup::default()
    };
    let mut node = PrivateNode::spawn_as(binary(), &setup, addr).unwrap();
    node.wait_ready().unwrap();
    node
}

#[test]
fn members_share_one_identity_which_outlasts_a_failover_and_a_lost_disk() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(dir, "quorum");
    let all = || [1, 2, 3].map(|id| fingerprint(dir, &format!("nodes/node-{id}")));
    let venue = all()[0];
    assert_eq!(all(), [venue; 3]);
    let maker = nodes.addrs()[0];
    let mut client = secured(nodes.addrs(), None, 1);
    client.trust(&[venue]);
    trade(&mut client, 1);
    let primary = client.address().unwrap();
    nodes.kill(primary).unwrap();
    trade(&mut client, 2);
    assert_eq!(client.venue(), Some(venue));
    nodes.restart(primary).unwrap();
    nodes.kill(maker).unwrap();
    fs::remove_file(dir.join("nodes/node-1/identity.pem")).unwrap();
    nodes.restart(maker).unwrap();
    assert_eq!(all(), [venue; 3]);
}

#[test]
fn a_client_remembers_its_venue_and_refuses_another() {
    let [place, other] = [place(), place()];
    let dir = place.path();
    let nodes = [dir, other.path()].map(|dir| single_node(dir, &[], None));
    let key = add_key(dir, "data", "desk");
    assert_eq!(trade(&mut secured(vec![nodes[0].addr()], Some(key.clone()), 1), 1), []);
    let remembered = fs::read_to_string(dir.join("desk.key.venue")).unwrap();
    assert!(remembered.contains(&fingerprint(dir, "data").to_string()), "{remembered}");
    let config = ClientConfig::new(nodes[1].addr(), SessionUuid([2; 16]));
    let config = ClientConfig { key: Some(key), give_up_after_ms: 500, ..config };
    let mut client = Client::connect(config).unwrap();
    client.set_encryption(Encryption::Always);
    let refused = client.poll_until(WITHIN, &mut |_| {}, Client::is_established);
    let Err(ClientError::GaveUp { last, .. }) = refused else { panic!("{refused:?}") };
    let [own, stranger] = [dir, other.path()].map(|dir| fingerprint(dir, "data"));
    let file = dir.join("desk.key.venue");
    let facts = format!("{stranger}, which is not the venue's: {} has {own}.", file.display());
    assert!(last.to_string().contains(&facts), "{last}");
}

#[test]
fn a_hot_thread_allocates_nothing_for_a_handshake_or_an_order_in_tls() {
    let place = place();
    let dir = place.path();
    let small = fs::read_to_string(dir.join("small.toml")).unwrap();
    fs::write(dir.join("small.toml"), format!("[node]\nhot_alloc = 'abort'\n{small}")).unwrap();
    let mut node = single_node(dir, &[], None);
    let mut client = secured(vec![node.addr()], Some(add_key(dir, "data", "desk")), 1);
    for id in 1..=20 {
        assert_eq!(trade(&mut client, id), []);
    }
    assert_eq!(client.venue(), Some(fingerprint(dir, "data")));
    client.close();
    node.stop().unwrap();
}

/// A relay that passes bytes one by one. It holds a client's handshake back until the node has sent
/// its Challenge in plain text, and changes a byte of the client's once `tampers` is set.
fn relay(node: SocketAddr, tampers: Arc<AtomicBool>) -> SocketAddr {
    fn carry(mut from: TcpStream, mut to: TcpStream, mut edit: impl FnMut(u8) -> u8) {
        let mut byte = [0];
        to.set_nodelay(true).unwrap();
        while from.read_exact(&mut byte).is_ok() && to.write_all(&[edit(byte[0])]).is_ok() {}
        let _ = to.shutdown(Shutdown::Both);
    }
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let far = TcpStream::connect(node).unwrap();
            far.peek(&mut [0]).unwrap();
            let back = (far.try_clone().unwrap(), near.try_clone().unwrap());
            std::thread::spawn(move || carry(back.0, back.1, |byte| byte));
            let tampers = Arc::clone(&tampers);
            let mut passed = 0;
            let edit = move |byte: u8| {
                passed += u8::from(tampers.load(SeqCst));
                byte ^ u8::from(passed == 20 && tampers.swap(false, SeqCst))
            };
            std::thread::spawn(move || carry(near, far, edit));
        }
    });
    address
}

#[test]
fn a_late_handshake_in_single_bytes_works_and_a_changed_byte_only_ends_the_connection() {
    let place = place();
    let dir = place.path();
    let mut node = single_node(dir, &[], None);
    let key = add_key(dir, "data", "desk");
    let tampers = Arc::new(AtomicBool::new(false));
    let mut client = secured(vec![relay(node.addr(), Arc::clone(&tampers))], Some(key), 1);
    assert_eq!(trade(&mut client, 1), []);
    tampers.store(true, SeqCst);
    assert_ne!(trade(&mut client, 2), []);
    client.close();
    let events = || String::from_utf8(gavel(dir, &["node", "postmortem", "data"]).stdout).unwrap();
    wait("the event", &mut || events().contains("changed on the way").then_some(()));
    node.stop().unwrap();
    let orders = String::from_utf8(gavel(dir, &["data", "orders", "data"]).stdout).unwrap();
    assert_eq!(orders.lines().count(), 1 + 2, "{orders}");
}

#[test]
fn an_upgrade_leaves_plain_text_to_the_keys_that_exist_and_the_status_names_them() {
    const OLD: &str = "matching_rules_max = 6\n";
    const ALL: &str = "nodes/node-1,nodes/node-2,nodes/node-3";
    let place = place();
    let dir = place.path();
    let setup = gavel_lab::cluster::ClusterSetup {
        nodes: 3,
        ack: "quorum".into(),
        dir: Some(dir.join("nodes")),
        config: Some(dir.join("small.toml")),
    };
    let mut nodes =
        gavel_lab::cluster::PrivateCluster::start_with(&binary(), &setup, None, OLD).unwrap();
    add_key(dir, ALL, "old");
    for (id, addr) in (1..).zip(nodes.addrs()) {
        let config = dir.join(format!("nodes/node-{id}.toml"));
        fs::write(&config, fs::read_to_string(&config).unwrap().replace(OLD, "")).unwrap();
        nodes.kill(addr).unwrap();
        nodes.restart(addr).unwrap();
        leader(&nodes);
    }
    operate(dir, "verify nodes --wait 30");
    operate(dir, "upgrade nodes");
    add_key(dir, ALL, "new");
    let keys = gavel_json(dir, &["venue", "key", "show", "--admin", ALL]).1["keys"].take();
    assert_eq!([&keys[0]["plaintext"], &keys[1]["plaintext"]], [&true.into(), &Value::Null]);
    let named = || order_port(dir, "nodes/node-1")["plaintext_keys"].take();
    wait("the status", &mut || (named() == serde_json::json!(["old"])).then_some(()));
}

/// A network namespace, which a process keeps.
struct Host(Child);

impl Host {
    fn new() -> Option<Self> {
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", "ip link set lo up && echo && exec cat"]);
        let mut host = Self(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().ok()?);
        host.0.stdout.as_mut()?.read_exact(&mut [0]).ok().map(|()| host)
    }

    fn entrance(&self) -> [String; 2] {
        ["nsenter".into(), format!("--net=/proc/{}/ns/net", self.0.id())]
    }

    fn run(&self, dir: &Path, script: &str) -> Output {
        let [program, namespace] = self.entrance();
        let mut command = Command::new(program);
        command.args([&namespace, "sh", "-ec", script]).env("GAVEL", binary());
        command.current_dir(dir).output().unwrap()
    }

    #[track_caller]
    fn must(&self, dir: &Path, script: &str) -> String {
        let output = self.run(dir, script);
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

#[test]
fn another_host_needs_a_key_and_tls_unless_the_operator_allows_that_key_plain_text() {
    let Some((venue, firm)) = Host::new().zip(Host::new()) else {
        return eprintln!("SKIPPED: a network namespace needs root");
    };
    let place = place();
    let dir = place.path();
    let cable = format!("ip link add cable type veth peer cable netns {}", firm.0.id());
    venue.must(dir, &format!("{cable}; ip address add 198.18.0.1/24 dev cable"));
    firm.must(dir, "ip address add 198.18.0.2/24 dev cable; ip link set cable up");
    venue.must(dir, "ip link set cable up");
    let _node = single_node(dir, &venue.entrance(), "198.18.0.1:9010".parse().ok());
    let admin = |verb: &str| venue.run(dir, &format!("$GAVEL {verb} --admin data"));
    let status = || String::from_utf8(admin("status").stdout).unwrap();
    let trades = |host: &Host, flags: &str| {
        let script = format!("echo buy 1 @ 1 | $GAVEL trade --connect 198.18.0.1:9010 {flags}");
        host.run(dir, &script).status.success()
    };
    assert!(trades(&venue, ""), "the node's own host needs no key");
    assert!(!trades(&firm, "") && !trades(&firm, "--plaintext"));
    assert!(status().contains("gavel venue key add"), "{}", status());

    make_key(dir, "desk");
    assert!(admin("venue key add desk --public-key desk.pub").status.success());
    assert!(trades(&firm, "--key desk.key") && !trades(&firm, "--key desk.key --plaintext"));
    assert!(!status().contains("desk"));
    assert!(admin("venue key change desk --plaintext").status.success());
    assert!(trades(&firm, "--key desk.key --plaintext"));
    assert!(status().contains("allowed for the keys desk"), "{}", status());
    let events = venue.must(dir, "$GAVEL node postmortem data");
    for cause in ["198.18.0.2 is refused: other hosts need a key", "needs TLS"] {
        assert!(events.contains(cause), "{events}");
    }
}
