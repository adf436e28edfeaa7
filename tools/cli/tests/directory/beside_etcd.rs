//! The same calls against Debian's etcd and against the directory.

use crate::{Running, TIMEOUT, config, folder, is_installed, start, until};
use gavel_directory::random_calls::RandomCalls;
use gavel_directory_client::etcd::*;
use gavel_directory_client::{Api, Call, Directory, Reply, symbols};
use gavel_types::{SessionUuid, SymbolId};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

pub(crate) fn etcd(dir: &Path) -> (Running, Directory, std::net::SocketAddr) {
    let [clients, peers] = [(); 2].map(|()| gavel_io::free_ports::free_address().unwrap());
    let mut command = Command::new("etcd");
    command.arg("--data-dir").arg(dir.join("etcd")).stderr(Stdio::null());
    command.args(["listen", "advertise"].map(|it| format!("--{it}-client-urls=http://{clients}")));
    command
        .args(["listen", "initial-advertise"].map(|it| format!("--{it}-peer-urls=http://{peers}")));
    command.arg(format!("--initial-cluster=default=http://{peers}"));
    let process = Running(command.spawn().unwrap());
    let mut client = Directory::new(config(&[clients], Api::Etcd));
    client.get("health").unwrap();
    (process, client, clients)
}

/// For a range with a sort target and no order, etcd applies the limit before it sorts.
fn has_order(range: &RangeRequest) -> bool {
    range.sort_order != SortOrder::NONE || range.sort_target == SortTarget::KEY || range.limit == 0
}

fn is_comparable(txn: &TxnRequest) -> bool {
    txn.success.iter().chain(&txn.failure).all(|op| match op {
        Op::Range(range) => has_order(range),
        Op::Txn(txn) => is_comparable(txn),
        _ => true,
    })
}

fn events(client: &mut Directory, last: i64) -> Vec<Event> {
    let mut events: Vec<Event> = Vec::new();
    while events.last().is_none_or(|event| event.kv.mod_revision < last) {
        events.extend(client.next_events(TIMEOUT).unwrap().events);
    }
    events
}

#[test]
fn random_calls_get_the_replies_and_events_that_etcd_gives() {
    if !is_installed("etcd") {
        return;
    }
    let (dir, cluster) = start(1);
    let (_process, mut theirs, _) = etcd(dir.path());
    let mut ours = Directory::new(config(&cluster.endpoints(), Api::Etcd));
    let mut random = RandomCalls { seed: 1, revision: 1, leases: 3 };
    for client in [&mut ours, &mut theirs] {
        client.watch(WatchCreate::prefix("")).unwrap();
    }
    let plain = |mut reply: Reply| {
        let header = reply.header_mut().unwrap();
        *header = Header { revision: header.revision, ..Header::default() };
        reply
    };
    for _ in 0..1_500 {
        let call = random.call();
        match &call {
            Call::Range(range) if !has_order(range) => continue,
            Call::Txn(txn) if !is_comparable(txn) => continue,
            _ => {}
        }
        let got = ours.call(call.clone()).map(plain);
        let mut wanted = theirs.call(call.clone()).map(plain);
        // A transaction with several faults may be refused for any of them.
        if !(matches!(call, Call::Txn(_)) && got.is_err() && wanted.is_err()) {
            assert_eq!(got, wanted, "{call:?}");
        }
        if let Ok(reply) = &mut wanted {
            random.revision = reply.header_mut().unwrap().revision;
        }
    }
    assert!(random.revision > 250);
    assert_eq!(events(&mut ours, random.revision), events(&mut theirs, random.revision));
}

fn use_leases_and_the_map(directory: &mut Directory) {
    let symbol = SymbolId(7);
    let node = "127.0.0.1:1".parse().unwrap();
    directory.watch(WatchCreate::prefix(symbols::SYMBOLS_PREFIX)).unwrap();
    directory.assign(symbol, None, "east").unwrap();
    assert_eq!(
        directory.assign(symbol, None, "west").unwrap_err().to_string(),
        "symbol 7 belongs to east"
    );
    assert_eq!(&*directory.next_events(TIMEOUT).unwrap().events[0].kv.value, b"east");
    let lease = directory.register("east", node, 10 * TIMEOUT).unwrap();
    assert_eq!(directory.locate(symbol, SessionUuid([1; 16])).unwrap().addrs, [node]);
    assert!(directory.keep_alive(lease).unwrap());
    directory.revoke(lease).unwrap();
    assert!(!directory.keep_alive(lease).unwrap());
    until("a registration", || directory.register("east", node, Duration::from_millis(200)).ok());
    until("its end", || directory.nodes_of("east").unwrap().is_empty().then_some(()));
    directory.append("log", "a").unwrap();
    directory.append("log", "b").unwrap();
    assert_eq!(&*directory.batch(&["none", "log"]).unwrap()[0].value, b"ab");
}

#[test]
fn leases_and_the_map_of_symbols_work_alike_in_the_directory_and_in_etcd() {
    let (_dir, cluster) = start(1);
    let dir = folder();
    use_leases_and_the_map(&mut crate::client(&cluster.endpoints()));
    if is_installed("etcd") {
        use_leases_and_the_map(&mut etcd(dir.path()).1);
    }
}
