//! The binary protocol, through the SDK.

use crate::{TIMEOUT, client, config, leader, metric, start, until};
use gavel_directory::protobuf::Message;
use gavel_directory::protocol::{PREFACE, Response};
use gavel_directory_client::etcd::{
    AtRevision, Op, PutRequest, RangeRequest, TxnRequest, WatchCreate,
};
use gavel_directory_client::{Api, Call, Directory, Error};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

#[test]
fn pipelined_appends_and_their_events_come_once_and_in_order_while_leaders_die() {
    let (_dir, mut cluster) = start(3);
    let mut endpoints = cluster.endpoints();
    endpoints.rotate_left(leader(&cluster));
    let mut writer = client(&endpoints);
    let mut watcher = client(&endpoints);
    let mut expected = String::new();
    watcher.watch(WatchCreate::key("log")).unwrap();
    for round in 0..3 {
        let victim = leader(&cluster);
        for number in 0..400 {
            let tail = format!("{round}.{number},");
            expected += &tail;
            writer.submit(Call::Put(PutRequest { append: true, ..PutRequest::new("log", tail) }));
        }
        // This sends the appends, and takes at most the first few replies.
        writer.next_events(Duration::ZERO);
        watcher.get("log").unwrap();
        cluster.nodes[victim].kill().unwrap();
        assert_eq!(std::iter::from_fn(|| writer.receive()).filter(|it| it.1.is_ok()).count(), 400);
        cluster.nodes[victim].restart().unwrap();
        let found = client(&[cluster.nodes[victim].addr()]).get("log").unwrap().unwrap();
        assert_eq!(String::from_utf8_lossy(&found.value), expected);
    }
    let events = std::iter::from_fn(|| watcher.next_events(TIMEOUT)).flat_map(|it| it.events);
    assert!(events.take(1_200).map(|event| event.kv.version).eq(1..=1_200));
}

#[test]
fn a_node_without_its_disk_gets_a_snapshot_and_all_survive_a_crash() {
    let (_dir, mut cluster) = start(3);
    let mut writer = client(&cluster.endpoints());
    for number in 0..24 {
        writer.put(format!("big/{}", number % 5), vec![number; 500_000]).unwrap();
    }
    let expected = writer.range(RangeRequest::prefix("")).unwrap().kvs;
    let has_all = |node| client(&[node]).range(RangeRequest::prefix("")).unwrap().kvs == expected;
    cluster.nodes.iter_mut().for_each(|node| node.kill().unwrap());
    cluster.nodes.iter_mut().for_each(|node| node.restart().unwrap());
    assert!(cluster.endpoints().into_iter().all(has_all));
    let node = &mut cluster.nodes[2];
    node.kill().unwrap();
    std::fs::remove_dir_all(node.data()).unwrap();
    node.restart().unwrap();
    assert!(has_all(node.addr()));
}

#[test]
fn a_node_without_a_majority_answers_only_reads_that_may_be_stale() {
    let (_dir, mut cluster) = start(3);
    let mut config = config(&cluster.endpoints()[..1], Api::Binary);
    let mut patient = Directory::new(config.clone());
    patient.put("k", "v").unwrap();
    cluster.nodes[1..].iter_mut().for_each(|node| node.kill().unwrap());
    until("no leader", || (patient.status().unwrap().leader == 0).then_some(()));
    config.timeout = Duration::from_millis(300);
    assert!(Directory::new(config).get("k").is_err());
    assert_eq!(
        patient.range(RangeRequest { serializable: true, ..RangeRequest::key("k") }).unwrap().count,
        1
    );
}

#[test]
fn a_hot_key_is_shown_and_cached_and_never_stale() {
    let (_dir, cluster) = start(1);
    let node = cluster.nodes[0].addr();
    let key = "hot\"\n";
    let mut config = config(&[node], Api::Binary);
    config.cache_hold = Duration::from_millis(500);
    let mut reader = Directory::new(config);
    for round in 1..=4 {
        until("hits", || {
            let before = metric(node, "reads_total");
            (0..100).for_each(|_| drop(reader.get(key).unwrap()));
            (metric(node, "reads_total") == before).then_some(())
        });
        let writer = std::thread::spawn(move || client(&[node]).put(key, "v").unwrap());
        // In the first round the reader is silent, and its hold runs out.
        while round > 1 && !writer.is_finished() {
            reader.get(key).unwrap();
        }
        writer.join().unwrap();
        assert_eq!(reader.get(key).unwrap().unwrap().version, round);
    }
    let mut plain = client(&[node]);
    until("the metric", || {
        (0..100).for_each(|_| drop(plain.get(key).unwrap()));
        metric(node, r#"hot_key_reads{key="hot\\\"\\n"}"#)
    });
}

#[test]
fn a_watcher_that_does_not_read_costs_no_memory_and_misses_nothing() {
    let (_dir, cluster) = start(1);
    let node = cluster.nodes[0].addr();
    let mut writer = client(&cluster.endpoints());
    let mut watchers = [Api::Binary, Api::Etcd].map(|api| Directory::new(config(&[node], api)));
    for watcher in &mut watchers {
        (0..20).for_each(|_| _ = watcher.watch(WatchCreate::key("k")).unwrap());
    }
    (0..30).for_each(|_| _ = writer.put("k", vec![1; 100_000]).unwrap());
    assert!(metric(node, "buffered_bytes").unwrap() < 1 << 20);
    for mut watcher in watchers {
        let mut versions = [0; 21];
        for _ in 0..600 {
            let response = watcher.next_events(TIMEOUT).unwrap();
            versions[response.watch_id as usize] += 1;
            assert_eq!(response.events[0].kv.version, versions[response.watch_id as usize]);
        }
    }
    until("the watchers' end", || metric(node, "watchers").filter(|count| *count == 0));
}

#[test]
fn a_frame_that_is_too_large_or_malformed_is_refused_before_the_log() {
    let (_dir, cluster) = start(1);
    let node = cluster.nodes[0].addr();
    for (frame, error) in
        [(&b"\0\0\0\x40"[..], Error::RequestTooLarge), (b"\x01\0\0\0\x0f", Error::Malformed)]
    {
        let mut stream = TcpStream::connect(node).unwrap();
        let mut answer = Vec::new();
        stream.write_all(&[PREFACE, frame].concat()).unwrap();
        stream.read_to_end(&mut answer).unwrap();
        assert_eq!(Response::decode(&answer[4..]).unwrap().into_result(), Err(error));
    }
    assert_eq!(client(&[node]).put("k", vec![0; 1_600_000]), Err(Error::RequestTooLarge.into()));
    assert_eq!(metric(node, "writes_total"), Some(0));
}

#[test]
fn a_lease_id_of_one_directory_means_nothing_in_another() {
    let directories = [1; 2].map(start);
    let [mut old, mut new] = directories.each_ref().map(|it| client(&it.1.endpoints()));
    new.grant(TIMEOUT).unwrap();
    assert_eq!(new.keep_alive(old.grant(TIMEOUT).unwrap()), Ok(false));
}

#[test]
fn a_long_range_does_not_hold_up_a_short_one() {
    let (_dir, cluster) = start(1);
    let mut client = client(&cluster.endpoints());
    for first in 0..200 {
        let success = (0..128).map(|it| Op::Put(PutRequest::new([first, it], ""))).collect();
        client.txn(TxnRequest { success, ..TxnRequest::default() }).unwrap();
    }
    let page = RangeRequest { limit: 5_000, ..RangeRequest::prefix("") };
    let long = client.submit(Call::Range(page.clone()));
    let short = client.submit(Call::Range(RangeRequest::key("k")));
    assert_eq!([0; 2].map(|_| client.receive().unwrap().0), [short, long]);
    for skip_count in [false, true] {
        let found = client.range(RangeRequest { skip_count, ..page.clone() }).unwrap();
        assert_eq!((found.kvs.len(), found.more), (5_000, true));
        assert!(if skip_count { found.count < 5_010 } else { found.count == 200 * 128 });
    }
}

#[test]
fn a_watch_of_a_quiet_key_resumes_after_a_compaction() {
    let (_dir, mut cluster) = start(1);
    let mut client = client(&cluster.endpoints());
    client.watch(WatchCreate::key("quiet")).unwrap();
    let revision = [0; 3].map(|_| client.put("busy", "v").unwrap())[2];
    assert_eq!(client.next_events(Duration::ZERO), None);
    client.call(Call::Compact(AtRevision { revision })).unwrap();
    cluster.nodes[0].kill().unwrap();
    cluster.nodes[0].restart().unwrap();
    client.put("quiet", "v").unwrap();
    assert_eq!(client.next_events(TIMEOUT).unwrap().events.len(), 1);
}

#[test]
fn requests_that_arrive_in_part_take_bounded_memory() {
    let (_dir, cluster) = start(1);
    let node = cluster.nodes[0].addr();
    let part = [&PREFACE[..], &2_000_001_u32.to_le_bytes(), &vec![0; 2_000_000]].concat();
    let streams = [0; 140].map(|_| TcpStream::connect(node).unwrap());
    // A write fails if its connection is refused meanwhile.
    streams.iter().for_each(|mut stream| drop(stream.write_all(&part)));
    until("refusals", || metric(node, "connections").filter(|count| *count < 140));
    client(&[node]).put("small", "v").unwrap();
    drop(streams);
    until("the memory's release", || metric(node, "receiving_bytes").filter(|bytes| *bytes == 0));
}
