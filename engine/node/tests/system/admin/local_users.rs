//! What the users of a node's host may do without credentials.

use super::{Api, start, url};
use crate::support::client_frames::negotiate;
use crate::support::{Client, Config, NodeDir};
use gavel_admin::client::{Credentials, url_of};
use gavel_api::{SOCKET_FILE, unix_socket};
use gavel_wire::server::ServerMessage;
use std::assert_matches;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

const FORWARDED: &[(&str, &str)] = &[("x-forwarded-for", "192.0.2.1")];

#[test]
fn another_user_of_the_host_gets_the_status_and_no_rights() {
    if !rustix::process::geteuid().is_root() {
        return println!("SKIPPED: only root can act as another user");
    }
    let (place, _node, _) = start("");
    let url = url(&place);
    let socket = url.trim_start_matches("http://").replace(':', "/");
    let ask = |user: u32, request: &str| {
        let script = format!(
            "exec 3<>/dev/tcp/{socket}; printf '{request} HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3"
        );
        let mut bash = Command::new("/bin/bash");
        let said = bash.args(["-c", &script]).current_dir("/").uid(user).output().unwrap();
        String::from_utf8(said.stdout).unwrap()
    };
    for request in ["GET /admin/trades", "GET /admin/firms", "POST /admin/stop_accepting_orders"] {
        let refusal = ask(65_534, request);
        assert!(refusal.starts_with("HTTP/1.0 403") && refusal.contains("65534"), "{refusal}");
        assert!(ask(0, request).starts_with("HTTP/1.0 200"), "{request}");
    }
    for request in ["GET /livez", "GET /", "GET /admin/status", "GET /metrics"] {
        assert!(ask(65_534, request).starts_with("HTTP/1.0 200"), "{request}");
    }
}

#[test]
fn the_order_port_asks_another_user_of_the_host_for_a_key_unless_it_is_trusted() {
    if !rustix::process::geteuid().is_root() {
        return println!("SKIPPED: only root can act as another user");
    }
    let place = NodeDir::new(&Config::default());
    let mut command = place.command();
    command.args(["--trusted-user", "4711"]);
    let node = place.start_by(command);
    let connect_as = |user, session| {
        let connect = || {
            let user = rustix::process::Uid::from_raw(user);
            rustix::thread::set_thread_res_uid(user, user, user).unwrap();
            Client::connect(node.address, session)
        };
        std::thread::scope(|scope| scope.spawn(connect).join().unwrap())
    };
    connect_as(0, 1).negotiate();
    connect_as(4711, 2).negotiate();
    let mut stranger = connect_as(65_534, 3);
    assert_matches!(stranger.hear_next().message(), ServerMessage::Challenge { .. });
    stranger.send(&negotiate(3));
    node.wait_until_said("users other than root and the node's");
    assert_matches!(stranger.hear_next().message(), ServerMessage::NegotiationReject { .. });
}

#[test]
fn the_socket_needs_no_token_where_the_port_does_and_goes_with_its_node() {
    let tokens = tempfile::NamedTempFile::new().unwrap();
    fs::write(&tokens, "the-token-of-a-viewer").unwrap();
    let file = tokens.path();
    let (place, mut node, port) = start(&format!(
        "[admin]\nusers = [{{ name = 'ann', role = 'viewer', token_file = {file:?} }}]"
    ));
    let stop = "POST /admin/stop_accepting_orders";
    assert_eq!(port.status(stop, ""), 401);
    let at = url_of(&place.data(), &Credentials::default()).unwrap();
    let socket = Api(gavel_admin::client::Client::new(&at, &Credentials::default()).unwrap());
    assert_eq!(socket.send(stop, FORWARDED, "").0, 403);
    assert_eq!(socket.send(stop, &[("authorization", "Bearer the-token-of-a-viewer")], "").0, 403);
    socket.ok(stop, "");
    let audit = socket.ok("GET /admin/audit", "").to_string();
    assert!(audit.contains(r#""source":"admin.sock""#), "{audit}");
    let file = place.data().join("admin.sock");
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    node.terminate();
    node.wait().assert(0, &[]);
    assert!(!file.exists());
}

#[test]
fn the_socket_works_under_a_path_that_is_too_long_for_its_address() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("d".repeat(120)).join("e".repeat(120));
    fs::create_dir_all(&data).unwrap();
    assert!(unix_socket::connect(&data, SOCKET_FILE).is_err(), "nothing listens");
    let _listener = unix_socket::bind(&data, SOCKET_FILE).unwrap();
    unix_socket::connect(&data, SOCKET_FILE).unwrap();
}

#[test]
fn a_forwarded_request_gets_only_the_public_routes_and_no_data_of_firms() {
    let (_place, _node, api) = start("");
    api.ok("POST /admin/firms", r#"{"name":"secret;firm"}"#);
    api.ok("POST /admin/ledger/assets", r#"{"name":"SECRET","decimals":2}"#);
    for route in ["POST /admin/kill_switch", "POST /admin/stop_accepting_orders"] {
        api.ok(route, r#"{"scope":"firm","target":"secret;firm"}"#);
    }
    api.ok("POST /admin/kill_switch?reason=secret", r#"{"scope":"venue"}"#);
    super::eventually("the status advises a command with the quoted name", || {
        api.ok("GET /admin/status", "").to_string().contains("--firm 'secret;firm'")
    });
    let mut served = Vec::new();
    for (path, methods) in api.ok("GET /openapi.json", "")["paths"].as_object().unwrap() {
        for method in methods.as_object().unwrap().keys() {
            let request = format!("{} {}", method.to_uppercase(), path.replace(['{', '}'], ""));
            let (status, answer) = api.send(&request, FORWARDED, "");
            if status == 403 {
                assert_eq!(answer["code"], "not_the_nodes_user", "{request}");
            } else if method == "get" && path != "/openapi.json" {
                assert!(!answer.to_string().to_lowercase().contains("secret"), "{path}: {answer}");
                served.push(path.clone());
            } else {
                assert!(!path.starts_with("/admin"), "{request}");
            }
        }
    }
    served.sort();
    let public = "/ /admin/feed /admin/market /admin/status /healthz /livez /metrics \
                  /metrics/compat /primary /readyz /version";
    assert_eq!(served.join(" "), public);
    for header in ["forwarded", "via", "x-forwarded-host"] {
        assert_eq!(api.send("GET /admin/firms", &[(header, "a")], "").0, 403, "{header}");
    }
}

#[test]
fn a_token_folder_may_be_missing_and_a_reload_takes_and_withdraws_its_users() {
    let place = NodeDir::new(&Config::default());
    let folder = place.path().join("tokens");
    let mut command = place.command();
    command.arg("--token-dir").arg(&folder);
    let _node = place.start_by(command);
    let token = "the-token-of-the-gateway";
    let gateway = Api::with(
        &place,
        &Credentials { loopback_token: Some(token.into()), ..Credentials::default() },
    );
    let status_after_reload = |request| {
        Api::of(&place).ok("POST /admin/config/reload", "");
        gateway.send(request, FORWARDED, "").0
    };
    assert_eq!(status_after_reload("GET /admin/fix/table"), 403);
    let file = folder.join("gateway.token");
    fs::create_dir(&folder).unwrap();
    fs::write(&file, token).unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
    assert_eq!(status_after_reload("GET /admin/fix/table"), 200);
    assert_eq!(status_after_reload("POST /admin/stop_accepting_orders"), 403);
    fs::write(&file, "another-token-altogether").unwrap();
    assert_eq!(status_after_reload("GET /admin/fix/table"), 401);
}

#[test]
fn a_huge_body_is_refused_before_it_is_sent_and_a_huge_name_before_it_is_parsed() {
    let (place, _node, api) = start("");
    let mut stream = TcpStream::connect(url(&place).trim_start_matches("http://")).unwrap();
    let head = "PATCH /admin/venue HTTP/1.1\r\nContent-Length: 1000000000000000\r\n\r\n";
    stream.write_all(head.as_bytes()).unwrap();
    let line = BufReader::new(&stream).lines().next().unwrap().unwrap();
    assert!(line.starts_with("HTTP/1.1 413"), "{line}");
    let body = format!(r#"{{"firm":[{{"name":"{}"}}]}}"#, "x".repeat(1 << 20));
    assert_eq!(api.status("PATCH /admin/venue", &body), 413);
}
