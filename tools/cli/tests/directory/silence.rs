//! The SDK at a node that falls silent without closing its connections.

use crate::{TIMEOUT, client, config, leader, start};
use gavel_directory_client::etcd::{PutRequest, WatchCreate};
use gavel_directory_client::shards::{Change, Sharded};
use gavel_directory_client::{Api, Call, ClientError, Directory};
use gavel_lab::Signal;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

/// A client whose requests time out before `silence` has passed, so only probes can save them.
fn prober(endpoints: &[SocketAddr], api: Api, timeout: Duration) -> Directory {
    let mut config = config(endpoints, api);
    config.timeout = timeout;
    config.silence = timeout * 5 / 4;
    Directory::new(config)
}

#[test]
fn a_client_leaves_a_paused_leader_or_standby_and_writes_once() {
    let (_dir, cluster) = start(3);
    for offset in [0, 1] {
        let victim = (leader(&cluster) + offset) % 3;
        let key = format!("log{offset}");
        let mut endpoints = cluster.endpoints();
        endpoints.rotate_left(victim);
        let [mut writer, mut watcher, mut reader] =
            [Api::Binary, Api::Binary, Api::Etcd].map(|it| prober(&endpoints, it, TIMEOUT / 3));
        watcher.watch(WatchCreate::key(&key)).unwrap();
        assert_eq!([&mut writer, &mut reader].map(|it| it.get(&key)), [Ok(None), Ok(None)]);
        cluster.nodes[victim].suspend().unwrap();
        for tail in 0..50 {
            writer.submit(Call::Put(PutRequest { append: true, ..PutRequest::new(&key, [tail]) }));
        }
        assert_eq!(std::iter::from_fn(|| writer.receive()).filter(|it| it.1.is_ok()).count(), 50);
        assert_eq!(reader.get(&key).unwrap().unwrap().version, 50);
        let events = std::iter::from_fn(|| watcher.next_events(TIMEOUT / 3));
        assert!(events.flat_map(|it| it.events).take(50).map(|it| it.kv.version).eq(1..=50));
        // The node now reads the same appends from its socket.
        cluster.nodes[victim].signal(Signal::CONT).unwrap();
        let mut late = client(&endpoints[..1]);
        late.append(&key, [50]).unwrap();
        assert_eq!(*late.get(&key).unwrap().unwrap().value, Vec::from_iter(0..=50));
    }
}

#[test]
fn a_write_whose_result_could_be_lost_is_not_given_up_early() {
    let (_dir, cluster) = start(1);
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoints = [silent.local_addr().unwrap(), cluster.nodes[0].addr()];
    for (api, prev_kv) in [(Api::Etcd, false), (Api::Binary, true)] {
        let mut config = config(&endpoints, api);
        config.timeout = Duration::from_secs(1);
        let put = PutRequest { prev_kv, ..PutRequest::new("k", "v") };
        let timed_out = ClientError::Unavailable("timed out".into());
        assert_eq!(Directory::new(config).put_with(put), Err(timed_out));
    }
}

#[test]
fn a_host_that_accepts_no_connection_is_skipped() {
    let (_dir, cluster) = start(1);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let dead = listener.local_addr().unwrap();
    // Once the backlog is full, the kernel drops further attempts.
    while TcpStream::connect_timeout(&dead, Duration::from_millis(100)).is_ok() {}
    prober(&[dead, cluster.nodes[0].addr()], Api::Binary, TIMEOUT / 3).put("k", "v").unwrap();
}

/// A client whose timeout is far shorter than its patience with a silent node.
fn hasty(endpoints: &[SocketAddr]) -> Directory {
    let mut config = config(endpoints, Api::Binary);
    config.timeout = Duration::from_millis(500);
    config.silence = 4 * TIMEOUT;
    Directory::new(config)
}

#[test]
fn a_call_ends_at_its_timeout_while_it_connects_or_its_shard_is_silent() {
    let (_one, root) = start(1);
    let (_two, group) = start(1);
    let mut controller = client(&root.endpoints());
    controller.add_group(1, &group.endpoints()).unwrap();
    controller.change_shards(Change::Join(1)).unwrap();
    group.nodes[0].suspend().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let dead = listener.local_addr().unwrap();
    while TcpStream::connect_timeout(&dead, Duration::from_millis(100)).is_ok() {}
    let began = Instant::now();
    hasty(&[dead]).get("k").unwrap_err();
    Sharded::new(hasty(&root.endpoints())).get("k").unwrap_err();
    group.nodes[0].signal(Signal::CONT).unwrap();
    assert!(began.elapsed() < TIMEOUT / 4, "{:?}", began.elapsed());
}
