//! Tests of the directory: repeated lock calls, new and removed nodes, health reports and metrics.

use crate::commands::{gavel, succeed};
use crate::{GAVEL, Running, TIMEOUT, client, http, leader, metric, send, start, until};
use gavel_directory_client::etcd::{DeleteRequest, RangeRequest, WatchCreate};
use gavel_directory_client::{Directory, Error};
use gavel_lab::Signal;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;

fn candidates(client: &mut Directory) -> Vec<Vec<u8>> {
    let kvs = client.range(RangeRequest::prefix("job/")).unwrap().kvs;
    kvs.iter().map(|kv| kv.key.to_vec()).collect()
}

#[test]
fn a_repeated_lock_call_that_is_given_up_leaves_the_holder_its_lock() {
    let (_dir, cluster) = start(3);
    let own = (leader(&cluster) + 1) % 3;
    let at = cluster.nodes[own].addr();
    let mut reader = client(&cluster.endpoints()[own..=own]);
    for id in [1, 2] {
        http(at, "POST /v3/lease/grant", &format!(r#"{{"ID":{id},"TTL":600}}"#));
    }
    let job = |lease| format!(r#"{{"name":"am9i","lease":{lease}}}"#);
    assert_eq!(http(at, "POST /v3/lock/lock", &job(1)).0, 200);
    let others = [(own + 1) % 3, (own + 2) % 3];
    others.iter().for_each(|node| cluster.nodes[*node].suspend().unwrap());
    for call in ["POST /v3/lock/lock", "POST /v3/election/campaign"] {
        let writes = metric(at, "writes_total").unwrap();
        let has_written = |more| (metric(at, "writes_total") >= Some(writes + more)).then_some(());
        let repeat = send(at, call, &job(1));
        until("the repeat", || has_written(1));
        drop(repeat);
        until("its withdrawal", || has_written(2));
    }
    others.iter().for_each(|node| cluster.nodes[*node].signal(Signal::CONT).unwrap());
    let waiter = send(at, "POST /v3/lock/lock", &job(2));
    until("a waiter", || candidates(&mut reader).contains(&b"job/2".into()).then_some(()));
    drop(waiter);
    until("its withdrawal", || (!candidates(&mut reader).contains(&b"job/2".into())).then_some(()));
    assert_eq!(candidates(&mut reader), [b"job/1"]);
}

/// The HTTP status line of a serializable read at this node; `None` if none comes within 300 ms.
fn local_read(at: SocketAddr) -> Option<String> {
    let read = send(at, "POST /v3/kv/range", r#"{"key":"aw==","serializable":true}"#);
    read.set_read_timeout(Some(Duration::from_millis(300))).unwrap();
    BufReader::new(read).lines().next()?.ok()
}

#[test]
fn a_node_with_a_new_disk_serves_nothing_until_it_has_caught_up_once() {
    let (_dir, mut cluster) = start(3);
    let at = cluster.nodes[2].addr();
    let mut writer = client(&cluster.endpoints()[..2]);
    writer.put("k", "old").unwrap();
    cluster.nodes[2].kill().unwrap();
    writer.put("k", "current").unwrap();
    std::fs::remove_dir_all(cluster.nodes[2].data()).unwrap();
    (0..2).for_each(|node| cluster.nodes[node].suspend().unwrap());
    cluster.nodes[2].restart().unwrap();
    cluster.nodes[2].wait_ready().unwrap();
    let watch = send(at, "POST /v3/watch", r#"{"create_request":{"key":"aw=="}}"#);
    assert_eq!(local_read(at), None);
    for path in ["/health?serializable=true", "/readyz/serializable_read"] {
        assert_eq!(http(at, &format!("GET {path}"), "").0, 503);
    }
    assert_eq!(http(at, "GET /livez", "").0, 200);
    (0..2).for_each(|node| cluster.nodes[node].signal(Signal::CONT).unwrap());
    let mut results =
        BufReader::new(watch).lines().map(Result::unwrap).filter(|it| it.contains("result"));
    assert!(results.next().unwrap().contains("created"));
    writer.put("k", "new").unwrap();
    assert!(results.next().unwrap().contains(r#""version":"3""#));

    // Having caught up once, the node serves serializable reads even without a majority.
    until("the mark is gone", || (!cluster.nodes[2].data().join("joining").exists()).then_some(()));
    writer.put("k", "so that the disk knows the others to be committed").unwrap();
    client(&[at]).get("k").unwrap();
    cluster.nodes[2].stop().unwrap();
    (0..2).for_each(|node| cluster.nodes[node].kill().unwrap());
    cluster.nodes[2].restart().unwrap();
    cluster.nodes[2].wait_ready().unwrap();
    assert!(until("a local read", || local_read(at)).contains("200"));
}

#[test]
fn a_removed_member_ends_its_watches_and_refuses_reads() {
    let (_dir, cluster) = start(3);
    let lead = leader(&cluster);
    let mut endpoints = cluster.endpoints();
    let gone = (lead + 1) % 3;
    endpoints.rotate_left(gone);
    let mut watcher = client(&endpoints);
    watcher.watch(WatchCreate::key("k")).unwrap();
    let watch = send(endpoints[0], "POST /v3/watch", r#"{"create_request":{"key":"aw=="}}"#);
    let mut lines = BufReader::new(watch).lines().map(Result::unwrap);
    lines.find(|line| line.contains("created")).unwrap();
    let mut remove = gavel("cluster remove");
    succeed(remove.arg(cluster.nodes[lead].data()).arg((gone + 1).to_string()));
    assert!(lines.any(|line| line.contains("was removed")));
    assert!(local_read(endpoints[0]).unwrap().contains("503"));
    client(&endpoints).put("k", "v").unwrap();
    assert_eq!(watcher.next_events(TIMEOUT / 6).unwrap().events.len(), 1);
}

#[test]
fn an_acknowledgement_rule_that_the_directory_would_not_keep_is_refused() {
    let (_dir, cluster) = start(3);
    let data = cluster.nodes[leader(&cluster)].data();
    let done = gavel("cluster rule").arg(data).arg("durable=3,held=3").output().unwrap();
    let said = String::from_utf8_lossy(&done.stderr);
    assert!(!done.status.success() && said.contains("always acknowledges"), "{said}");
}

#[test]
fn a_directory_node_serves_the_routes_of_its_cluster_and_none_of_a_venue() {
    let (_dir, cluster) = start(3);
    let data = cluster.nodes[leader(&cluster)].data();
    succeed(gavel("cluster status").arg(data));
    for verb in ["venue show", "venue stop-orders", "node take-snapshot"] {
        let done = gavel(verb).arg("--admin").arg(data).output().unwrap();
        let said = String::from_utf8_lossy(&done.stderr);
        assert!(!done.status.success() && said.contains("A directory node"), "{verb}: {said}");
    }
}

#[test]
fn a_handover_by_etcds_api_is_audited() {
    let (_dir, cluster) = start(3);
    let lead = leader(&cluster);
    let old = &cluster.nodes[lead];
    let next = (lead + 1) % 3;
    let body = format!(r#"{{"targetID":"{}"}}"#, next + 1);
    until("the handover", || {
        http(old.addr(), "POST /v3/maintenance/transfer-leadership", &body);
        (leader(&cluster) == next).then_some(())
    });
    until("its audit record", || {
        let audit = std::fs::read_to_string(old.data().join("audit.jsonl")).ok()?;
        audit.contains(r#""actor":"etcd API""#).then_some(())
    });
}

#[test]
fn a_full_store_says_so_until_its_quota_is_raised_by_a_reload() {
    let (dir, cluster) = start(1);
    let at = cluster.nodes[0].addr();
    let mut writer = client(&cluster.endpoints());
    let file = dir.path().join("node-1.toml");
    let text = std::fs::read_to_string(&file).unwrap();
    let set_quota = |mib: u64| {
        std::fs::write(&file, format!("{text}\n[directory_server]\nquota_mib = {mib}\n")).unwrap();
        cluster.nodes[0].signal(Signal::HUP).unwrap();
        until("the quota", || (metric(at, "quota_bytes") == Some(mib << 20)).then_some(()));
    };
    set_quota(1);
    let refusal = (0..20).find_map(|key| writer.put([key], [0; 100_000]).err());
    assert_eq!(refusal, Some(Error::NoSpace.into()));
    assert!(writer.status().unwrap().errors.iter().any(|it| it.contains("quota_mib")));
    assert!(http(at, "POST /v3/maintenance/alarm", "").1.contains("NOSPACE"));
    let health = http(at, "GET /health", "");
    assert!(health.0 == 503 && health.1.contains("store_full"), "{health:?}");
    assert_eq!(http(at, "GET /health?exclude=NOSPACE", "").0, 200);
    assert_eq!(metric(at, r#"errors_total{error="NoSpace",code="ResourceExhausted"}"#), Some(1));
    assert!(metric(at, r#"request_duration_seconds_count{kind="write"}"#) >= Some(10));
    set_quota(2);
    assert_eq!((metric(at, "store_full"), http(at, "GET /health", "").0), (Some(0), 200));
    writer.delete(DeleteRequest::prefix("")).unwrap();

    let page = http(at, "GET /metrics", "").1;
    let rules = include_str!("../../../monitoring/alerts.yml");
    let words = rules.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    for name in words.filter(|word| word.starts_with("gavel_directory_")) {
        let forms = [format!("# TYPE {name} "), format!("\n{name}{{")];
        assert!(forms.iter().any(|form| page.contains(form)), "{name} is not in {page}");
    }
}

#[test]
fn progress_is_reported_at_the_configured_interval() {
    let (dir, cluster) = start(1);
    let file = dir.path().join("node-1.toml");
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, text + "\n[directory_server]\nprogress_ms = 100\n").unwrap();
    cluster.nodes[0].signal(Signal::HUP).unwrap();
    let mut watcher = client(&cluster.endpoints());
    let id = watcher.watch(WatchCreate { progress_notify: true, ..WatchCreate::key("k") }).unwrap();
    let report = watcher.next_events(TIMEOUT).unwrap();
    assert_eq!((report.watch_id, report.events.len(), report.canceled), (id, 0, false));
}

#[test]
fn a_port_beyond_loopback_without_users_is_refused_or_shown_as_open() {
    let (dir, mut cluster) = start(1);
    let at = cluster.nodes[0].addr();
    assert!(!http(at, "GET /health", "").1.contains("port_open"));
    cluster.nodes[0].kill().unwrap();
    let line = format!(
        "directory serve --config node-1.toml --data node-1 --listen 0.0.0.0:{}",
        at.port()
    );
    for flag in [" --check", ""] {
        let refused = gavel(&format!("{line}{flag}")).current_dir(&dir).output().unwrap();
        let said = String::from_utf8(refused.stderr).unwrap();
        assert!(refused.status.code() == Some(2) && said.contains("needs credentials"), "{said}");
    }
    let file = dir.path().join("node-1.toml");
    let mut config: toml::Table = std::fs::read_to_string(&file).unwrap().parse().unwrap();
    let orders = config.entry("orders").or_insert_with(|| toml::Table::new().into());
    orders.as_table_mut().unwrap().insert("open".into(), true.into());
    std::fs::write(&file, config.to_string()).unwrap();
    let mut serve = Command::new(GAVEL);
    serve.args(line.split(' ')).current_dir(&dir).stderr(std::process::Stdio::piped());
    let mut node = Running(serve.spawn().unwrap());
    let mut events = BufReader::new(node.0.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(events.any(|line| line.contains("without TLS and users")));
    let health = until("health", || Some(http(at, "GET /health", "")).filter(|it| it.0 == 200));
    assert!(health.1.contains("port_open"));
    assert_eq!(metric(at, r#"problem{code="port_open",severity="warning"}"#), Some(1));
}

#[test]
fn a_node_of_a_replaced_history_refuses_reads_of_its_own_copy() {
    let (_dir, mut cluster) = start(3);
    let old = cluster.endpoints()[0];
    cluster.nodes[1].stop().unwrap();
    let survivor = &mut cluster.nodes[2];
    survivor.stop().unwrap();
    succeed(gavel("cluster switch-site --name private").arg(survivor.data()));
    survivor.restart().unwrap();
    until("node 1 refuses", || local_read(old).filter(|status| status.contains("503")));
}
