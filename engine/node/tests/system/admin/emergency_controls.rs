//! Emergency stops and logons while the shadow's thread is frozen, which these tests do by ptrace.

use super::{Api, eventually, start, url};
use crate::session_rules::{challenged, sign};
use crate::support::{Config, Node, NodeDir, client_frames};
use ed25519_dalek::SigningKey;
use gavel_types::NegotiationRejectCode::{Credentials, DuplicateId};
use gavel_types::TerminationCode::ShuttingDown;
use gavel_wire::credentials::Signed;
use gavel_wire::server::ServerMessage::{NegotiationReject, NegotiationResponse, Terminate};
use serde_json::json;
use std::assert_matches;
use std::fs::Permissions;
use std::io::Write;
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::ptr::null_mut;

/// Timings under which a busy host causes no election.
const PATIENT: &str = "election_ms = 1500\nelection_ms_max = 3000\nlease_ms = 1000";

/// A public key of Ed25519: its base point.
const PUBLIC_KEY: &str = "5866666666666666666666666666666666666666666666666666666666666666";

fn shadow_of(process: u32) -> libc::pid_t {
    let is_shadow = |task: &std::fs::DirEntry| {
        std::fs::read_to_string(task.path().join("comm")).is_ok_and(|it| it == "gavel-shadow\n")
    };
    let tasks = || std::fs::read_dir(format!("/proc/{process}/task")).unwrap().flatten();
    eventually("the shadow runs", || tasks().any(|it| is_shadow(&it)));
    tasks().find(is_shadow).unwrap().file_name().to_str().unwrap().parse().unwrap()
}

/// Resumes a shadow thread that the calling thread has stopped with [`hold_shadow`].
fn release_shadow(process: u32) {
    let thread = shadow_of(process);
    let none = null_mut::<u8>();
    // SAFETY: the request neither reads nor writes memory.
    assert_eq!(unsafe { libc::ptrace(libc::PTRACE_DETACH, thread, none, none) }, 0);
}

/// Whether a stopped thread was in a futex wait. After a signal, the kernel restarts a timed one.
fn was_parked(process: u32, thread: libc::pid_t) -> bool {
    let state = std::fs::read_to_string(format!("/proc/{process}/task/{thread}/syscall")).unwrap();
    let call = state.split(' ').next().and_then(|number| number.parse().ok());
    matches!(call, Some(libc::SYS_futex | libc::SYS_restart_syscall))
}

/// Freezes a node's shadow thread until the calling thread ends. False if ptrace is not allowed.
///
/// It freezes the thread between two duty cycles: inside `malloc`, it would keep the lock of an
/// arena that other threads share.
fn hold_shadow(process: u32) -> bool {
    let thread = shadow_of(process);
    let none = null_mut::<u8>();
    // SAFETY: neither request reads or writes memory.
    let trace = |request| unsafe { libc::ptrace(request, thread, none, none) } == 0;
    // SAFETY: the status may be null.
    let is_stopped = || unsafe { libc::waitpid(thread, null_mut(), libc::__WALL) } == thread;
    if !trace(libc::PTRACE_SEIZE) {
        return false;
    }
    eventually("the shadow is frozen while it is parked", || {
        assert!(trace(libc::PTRACE_INTERRUPT) && is_stopped());
        let is_parked = was_parked(process, thread);
        assert!(is_parked || trace(libc::PTRACE_CONT));
        is_parked
    });
    true
}

#[test]
fn the_shadow_that_requests_wait_for_has_the_priority_of_its_node() {
    let (_place, node, api) = start("");
    api.ok("POST /admin/firms", r#"{"name":"a"}"#);
    let nice = |thread: String| {
        let stat = std::fs::read_to_string(format!("/proc/{}/task/{thread}/stat", node.id()));
        stat.unwrap().split(' ').nth(18).unwrap().to_owned()
    };
    assert_eq!(nice(shadow_of(node.id()).to_string()), nice(node.id().to_string()));
}

#[test]
fn changes_of_a_firms_limits_add_up_while_the_shadow_stands_still() {
    let (_place, node, api) = start("");
    api.ok("POST /admin/firms", r#"{"name":"a","limits":{"qty_max":9}}"#);
    let set_both = || {
        hold_shadow(node.id()).then(|| {
            api.ok("PATCH /admin/firms/a/limits", r#"{"qty_max":5}"#);
            api.ok("PATCH /admin/instruments/GVL1", r#"{"state":"suspended"}"#);
            api.ok("PATCH /admin/firms/a/limits", r#"{"orders_max":7}"#);
        })
    };
    if std::thread::scope(|scope| scope.spawn(set_both).join().unwrap()).is_none() {
        return eprintln!("SKIPPED: a child cannot be traced");
    }
    let limits = api.ok("GET /admin/venue", "")["firm"][0]["limits"].take();
    assert_eq!((&limits["qty_max"], &limits["orders_max"]), (&json!(5), &json!(7)));
}

#[test]
fn the_status_shows_each_control_while_the_shadow_stands_still() {
    let (_place, node, api) = start("");
    let control = || {
        hold_shadow(node.id()).then(|| {
            let switches = [1, 2].map(|target| json!({ "scope": "member", "target": target }));
            for (nth, switch) in switches.iter().enumerate() {
                api.ok("POST /admin/kill_switch", &switch.to_string());
                let active = json!(switches[..=nth]);
                assert_eq!(api.ok("GET /admin/status", "")["venue"]["kill_switches"], active);
                assert_eq!(api.ok("GET /admin/kill_switch", "")["kill_switches"], active);
            }
        })
    };
    if std::thread::scope(|scope| scope.spawn(control).join().unwrap()).is_none() {
        eprintln!("SKIPPED: a child cannot be traced");
    }
}

/// Starts three members, the first as the primary. `started` is called with each node before the
/// next one starts.
fn cluster(config: &Config, mut started: impl FnMut(&Node)) -> [(NodeDir, Node, Api); 3] {
    let places = [(); 3].map(|()| NodeDir::new(&Config::default()));
    let key = places[0].path().join("cluster.key");
    std::fs::write(&key, "5a".repeat(32)).unwrap();
    std::fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
    let free = || gavel_io::free_ports::free_address().unwrap();
    let peer = |id| format!("{{ id = {id}, address = '{}', orders = '{}' }}", free(), free());
    let peers = [1, 2, 3].map(peer).join(",");
    let mut ids = 1..;
    let members = places.map(|place| {
        let own = format!("node = {}\nkey = {key:?}\npeers = [{peers}]", ids.next().unwrap());
        place.configure(&format!("{}[cluster]\nname = 'c'\n{PATIENT}\n{own}\n", config.text()));
        let node = place.start();
        let api = Api::of(&place);
        started(&node);
        (place, node, api)
    });
    hand_over(&members, 1);
    members
}

/// Makes the member with this id the primary, and waits until it takes changes.
fn hand_over(members: &[(NodeDir, Node, Api); 3], to: usize) {
    eventually("the member leads", || {
        for (.., api) in members {
            api.status("POST /admin/transfer_leadership", &json!({ "to": to }).to_string());
        }
        members[to - 1].2.status("PUT /admin/limits/9", r#"{"qty_max":5}"#) == 200
    });
}

#[test]
fn stops_get_through_at_a_new_primary_whose_shadow_has_missed_changes() {
    let members = cluster(&Config::default(), |_| ());
    let [(.., old), (_, node, new), _] = &members;
    old.ok("POST /admin/firms", r#"{"name":"first"}"#);
    let stop_all = || {
        hold_shadow(node.id()).then(|| {
            old.ok("POST /admin/firms", r#"{"name":"a","limits":{"qty_max":9}}"#);
            old.ok(
                "POST /admin/keys",
                &json!({ "name": "k", "public_key": PUBLIC_KEY }).to_string(),
            );
            old.ok("POST /admin/instruments", r#"{"name":"NEW","tick":"0.5"}"#);
            old.ok("PATCH /admin/instruments/GVL1", r#"{"name":"RENAMED"}"#);
            hand_over(&members, 2);
            new.ok("DELETE /admin/keys/k", "");
            new.ok("PATCH /admin/firms/a/limits", r#"{"orders_max":7}"#);
            new.ok("PATCH /admin/instruments/1", r#"{"state":"suspended"}"#);
            new.ok("PATCH /admin/instruments/NEW", r#"{"state":"delisted","cancel_orders":true}"#);
        })
    };
    if std::thread::scope(|scope| scope.spawn(stop_all).join().unwrap()).is_none() {
        return eprintln!("SKIPPED: a child cannot be traced");
    }
    assert_eq!(new.ok("GET /admin/keys", "")["keys"][0]["revoked"], true);
    let venue = new.ok("GET /admin/venue", "");
    let named = |table: &str, name| {
        venue[table].as_array().unwrap().iter().find(|it| it["name"] == name).unwrap()
    };
    let limits = &named("firm", "a")["limits"];
    assert_eq!((&limits["qty_max"], &limits["orders_max"]), (&json!(9), &json!(7)));
    assert_eq!(named("instrument", "RENAMED")["state"], "suspended");
    assert_eq!(named("instrument", "NEW")["state"], "delisted");
}

#[test]
fn a_new_primary_takes_no_keyed_release_until_its_shadow_is_back_and_then_follows_the_key_file() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let sessions = format!("keys = {:?}", file.path());
    let members = cluster(&Config { sessions, ..Config::default() }, |_| ());
    let [(.., old), (place, node, new), _] = &members;
    old.ok("POST /admin/firms", r#"{"name":"first"}"#);
    new.ok("GET /admin/firms", "");
    if !hold_shadow(node.id()) {
        return eprintln!("SKIPPED: a child cannot be traced");
    }
    let entry = format!("[[key]]\nid = 1\nname = 'added'\npublic_key = '{PUBLIC_KEY}'");
    std::fs::write(&file, entry).unwrap();
    let reloaded = old.status("POST /admin/config/reload", "");
    hand_over(&members, 2);
    let switch = |method: &str| {
        let key = [("idempotency-key", method)];
        new.send(&format!("{method} /admin/kill_switch"), &key, r#"{"scope":"venue"}"#).0
    };
    // The refusals take a second, in which the keeper's wait for the shadow times out too.
    let killed = switch("POST");
    let released = ["DELETE"; 5].map(switch);
    release_shadow(node.id());
    assert_eq!((reloaded, killed, released), (200, 200, [409; 5]));
    eventually("the release is taken", || switch("DELETE") == 200);
    eventually("the node knows that its file's key is logged", || {
        std::fs::read_to_string(place.data().join("taken.json"))
            .is_ok_and(|it| it.contains("added"))
    });
}

#[test]
fn a_primary_whose_shadow_hangs_is_unhealthy_and_hands_over() {
    let members = cluster(&Config::default(), |_| ());
    let [(_, node, old), (.., second), (.., third)] = &members;
    old.ok("POST /admin/firms", r#"{"name":"first"}"#);
    if !hold_shadow(node.id()) {
        return eprintln!("SKIPPED: a child cannot be traced");
    }
    eventually("another node serves", || {
        [second, third].iter().any(|api| api.status("GET /primary", "") == 200)
    });
    let (status, probe) = old.send("GET /healthz", &[], "");
    release_shadow(node.id());
    assert!(status == 503 && probe.to_string().contains("its shadow hangs"), "{probe}");
    eventually("it is healthy again", || old.status("GET /healthz", "") == 200);
}

#[test]
fn a_kill_switch_is_answered_while_its_audit_record_cannot_be_written() {
    let (place, _node, api) = start("");
    // Opening a pipe that has no other end blocks, as a frozen disk does.
    let pipe = place.data().join("audit.head");
    assert!(std::process::Command::new("mkfifo").arg(pipe).status().unwrap().success());
    assert_eq!(api.ok("POST /admin/kill_switch", r#"{"scope":"venue"}"#)["changed"], true);
}

#[test]
fn a_new_primary_refuses_no_key_while_its_shadow_has_missed_changes() {
    let members = cluster(&Config::default(), |_| ());
    let [(.., old), (_, node, new), _] = &members;
    let [first, added, unknown] = [1, 2, 3].map(|seed| SigningKey::from_bytes(&[seed; 32]));
    let add = |api: &Api, name: &str, key: &SigningKey| {
        let public = gavel_text::hex(key.verifying_key().as_bytes());
        api.ok("POST /admin/keys", &json!({ "name": name, "public_key": public }).to_string());
    };
    let logon = |key| {
        let (mut client, nonce) = challenged(node);
        client.send(&client_frames::negotiate_with(1, sign(key, &nonce, Signed::Negotiate)));
        client.hear()
    };
    hand_over(&members, 2);
    add(new, "first", &first);
    hand_over(&members, 1);
    if !hold_shadow(node.id()) {
        return eprintln!("SKIPPED: a child cannot be traced");
    }
    add(old, "added", &added);
    hand_over(&members, 2);
    let [early, known] = [&added, &first].map(logon);
    release_shadow(node.id());
    assert_matches!(early.message(), Terminate { code: ShuttingDown, .. }, "{early:?}");
    assert_matches!(known.message(), NegotiationResponse { .. }, "{known:?}");
    eventually("an unknown key is refused", || {
        matches!(logon(&unknown).message(), NegotiationReject { code: Credentials, .. })
    });
    // The session exists, which only a valid key is told.
    assert_matches!(logon(&added).message(), NegotiationReject { code: DuplicateId, .. });
}

#[test]
fn stops_get_through_at_a_new_primary_whose_shadow_has_missed_the_founding() {
    let mut nth = 1..;
    let mut is_held = false;
    let members = cluster(&Config::default(), |node| {
        is_held |= nth.next() == Some(2) && hold_shadow(node.id())
    });
    if !is_held {
        return eprintln!("SKIPPED: a child cannot be traced");
    }
    let [(.., old), (_, node, new), _] = &members;
    old.ok("POST /admin/keys", &json!({ "name": "k", "public_key": PUBLIC_KEY }).to_string());
    hand_over(&members, 2);
    let statuses = [
        new.status("DELETE /admin/keys/k", ""),
        new.status("PATCH /admin/instruments/GVL1", r#"{"state":"suspended"}"#),
    ];
    release_shadow(node.id());
    assert_eq!(statuses, [200, 200]);
    assert_eq!(new.ok("GET /admin/keys", "")["keys"][0]["revoked"], true);
    let venue = new.ok("GET /admin/venue", "");
    assert_eq!(venue["instrument"].as_array().unwrap().len(), 4);
    assert_eq!(venue["instrument"][0]["state"], "suspended");
}

#[test]
fn stops_get_through_side_by_side_while_the_shadow_stands_still() {
    let (place, node, api) = start("");
    api.ok("POST /admin/firms", r#"{"name":"a"}"#);
    api.ok("POST /admin/keys", &json!({ "name": "k", "public_key": PUBLIC_KEY }).to_string());
    let sessions = ["A", "B", "C", "D", "E"].map(|name| {
        api.ok(
            "POST /admin/fix/sessions",
            &json!({ "name": name, "certificate": name }).to_string(),
        );
        format!("PATCH /admin/fix/sessions/{name}")
    });
    let mut stops = vec![
        ("POST /admin/kill_switch", r#"{"scope":"firm","target":"a"}"#),
        ("DELETE /admin/keys/k", ""),
        ("PUT /admin/limits/7", r#"{"qty_max":5}"#),
        ("PATCH /admin/firms/a/limits", r#"{"qty_max":5}"#),
        ("PATCH /admin/instruments/GVL1", r#"{"state":"suspended"}"#),
    ];
    stops.extend(sessions.iter().map(|request| (request.as_str(), r#"{"disabled":true}"#)));
    let api = &api;
    let process = node.id();
    // Send requests that wait for the shadow: eight busts, which fill the server's queue for busts,
    // and one ordinary change.
    let send_slow = |nth| {
        let mut socket = TcpStream::connect(url(&place).trim_start_matches("http://")).unwrap();
        let line = if nth < 8 {
            "POST /admin/trades/1/bust?reason=x"
        } else {
            "DELETE /admin/calendars/x"
        };
        let request = format!("{line} HTTP/1.0\r\nContent-Length: 0\r\n\r\n");
        socket.write_all(request.as_bytes()).map(|()| socket).unwrap()
    };
    let stop_all = || {
        hold_shadow(process).then(|| {
            let slow: Vec<_> = (0..9).map(send_slow).collect();
            let changed = std::thread::scope(|scope| {
                let ask = |&(request, body)| scope.spawn(move || api.ok(request, body));
                let asked: Vec<_> = stops.iter().map(ask).collect();
                asked
                    .into_iter()
                    .map(|it| it.join().unwrap()["changed"] == true)
                    .collect::<Vec<_>>()
            });
            for socket in slow {
                socket.set_nonblocking(true).unwrap();
                assert!(socket.peek(&mut [0]).is_err(), "the stops have overtaken it");
            }
            changed
        })
    };
    let Some(changed) = std::thread::scope(|scope| scope.spawn(stop_all).join().unwrap()) else {
        return eprintln!("SKIPPED: a child cannot be traced");
    };
    assert_eq!(changed, [true; 10]);
    assert_eq!(api.ok("GET /admin/keys", "")["keys"][0]["revoked"], true);
}

#[test]
fn a_stop_that_is_repeated_mistaken_or_only_tried_is_answered_while_the_shadow_stands_still() {
    let (_place, node, api) = start("");
    api.ok("POST /admin/keys", &json!({ "name": "k", "public_key": PUBLIC_KEY }).to_string());
    let suspend = |path: &str| {
        let request = format!("PATCH /admin/instruments/{path}");
        let (status, answer) = api.send(&request, &[], r#"{"state":"suspended"}"#);
        (status, answer["changed"].as_bool())
    };
    let ask_all = || {
        hold_shadow(node.id()).then(|| {
            let revocations =
                ["k", "k", "x"].map(|it| api.status(&format!("DELETE /admin/keys/{it}"), ""));
            (["GVL1?dry_run=true", "GVL1", "GVL1", "NONE"].map(suspend), revocations)
        })
    };
    let Some(answers) = std::thread::scope(|scope| scope.spawn(ask_all).join().unwrap()) else {
        return eprintln!("SKIPPED: a child cannot be traced");
    };
    let suspensions = [(200, Some(true)), (200, Some(true)), (200, Some(false)), (404, None)];
    assert_eq!(answers, (suspensions, [200, 200, 404]));
}

#[test]
fn a_change_of_the_cluster_does_not_queue_behind_one_that_waits_for_the_shadow() {
    let (place, node, api) = start("");
    api.ok("POST /admin/firms", r#"{"name":"a"}"#);
    let drain = || {
        hold_shadow(node.id()).then(|| {
            let mut socket = TcpStream::connect(url(&place).trim_start_matches("http://")).unwrap();
            let body = r#"{"name":"b"}"#;
            let head = format!("POST /admin/firms HTTP/1.0\r\nContent-Length: {}", body.len());
            write!(socket, "{head}\r\n\r\n{body}").unwrap();
            // This stop first waits a while for the shadow, which gives the server time to read the
            // request above.
            api.ok("PATCH /admin/instruments/GVL3", r#"{"state":"suspended"}"#);
            api.ok("POST /admin/maintenance", r#"{"enabled":true}"#);
            socket
        })
    };
    let Some(socket) = std::thread::scope(|scope| scope.spawn(drain).join().unwrap()) else {
        return eprintln!("SKIPPED: a child cannot be traced");
    };
    // The first change was still waiting when the shadow came back.
    let answer = std::io::read_to_string(socket).unwrap();
    assert!(answer.contains(r#""changed":true"#), "{answer}");
}

#[test]
fn a_change_that_has_waited_for_the_shadow_does_not_undo_a_later_stop() {
    let (place, node, api) = start("");
    api.ok("POST /admin/firms", r#"{"name":"a"}"#);
    api.ok("POST /admin/fix/sessions", r#"{"name":"A","certificate":"c"}"#);
    let gvl1 = "PATCH /admin/instruments/GVL1";
    let gvl2 = "PATCH /admin/instruments/GVL2";
    let listed = r#"{"state":"listed"}"#;
    let suspended = r#"{"state":"suspended"}"#;
    let fix = "PATCH /admin/fix/sessions/A";
    let firm = "PATCH /admin/firms/a";
    let stops = [
        (gvl1, suspended),
        (fix, r#"{"disabled":true}"#),
        ("PATCH /admin/firms/a/limits", r#"{"qty_max":5}"#),
    ];
    stops.iter().chain([&(gvl2, suspended)]).for_each(|(request, body)| _ = api.ok(request, body));
    let waiting = [
        (gvl1, listed),
        (fix, r#"{"disabled":false}"#),
        (firm, r#"{"accounts":[1],"limits":{"qty_max":9}}"#),
        (gvl2, listed),
    ];
    let send = |(request, body): (&str, &str)| {
        let mut socket = TcpStream::connect(url(&place).trim_start_matches("http://")).unwrap();
        write!(socket, "{request} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len())
            .unwrap();
        socket
    };
    let overtake = || {
        hold_shadow(node.id()).then(|| {
            let sockets = waiting.map(send);
            // This stop first waits a while for the shadow, which gives the server time to read the
            // requests above.
            api.ok("PATCH /admin/instruments/GVL3", suspended);
            stops.iter().for_each(|(request, body)| _ = api.ok(request, body));
            sockets
        })
    };
    let Some(sockets) = std::thread::scope(|scope| scope.spawn(overtake).join().unwrap()) else {
        return eprintln!("SKIPPED: a child cannot be traced");
    };
    let answers = sockets.map(|socket| std::io::read_to_string(socket).unwrap());
    let are_refused = answers.each_ref().map(|it| it.contains(r#""overtaken""#));
    assert_eq!(are_refused, [true, true, true, false], "{answers:?}");
    assert_eq!(api.ok("GET /admin/symbols/GVL1", "")["phase"], "halt");
    assert_eq!(api.ok("GET /admin/symbols/GVL2", "")["phase"], "continuous");
    assert_eq!(api.ok(gvl1, listed)["changed"], true);
}
