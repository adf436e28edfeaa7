//! The port against the specifications of gRPC, WebSocket and etcd's probes.

use crate::{PATIENCE, client, http, is_installed, start, until};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};

const PUT: &[u8] = b"\0\0\0\0\x03\x0a\x01k";

#[test]
fn faulty_and_compressed_calls_get_the_status_of_the_specification() {
    if !is_installed("curl") {
        return;
    }
    let (_dir, cluster) = start(1);
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&PUT[5..]).unwrap();
    let gzip = gzip.finish().unwrap();
    let compressed = [&[1, 0, 0, 0, gzip.len() as u8], &gzip[..]].concat();
    let grpc = "-Hcontent-type:application/grpc";
    let cases: [(&[&str], &[u8], &str); 12] = [
        (&[grpc, "-Hhost:a:1%2Cb:2"], PUT, "grpc-status: 0"),
        (&[grpc, "-Hgrpc-encoding:gzip"], &compressed, "grpc-status: 0"),
        (&[grpc, "-Hgrpc-encoding:snappy"], &compressed, "grpc-accept-encoding: identity,gzip"),
        (&[grpc], &compressed, "grpc-status: 13"),
        (&[grpc], b"\0\0\x30\0\0", "grpc-status: 8"),
        (&[grpc], b"\0\0\0\0\x02\x0a\x09", "grpc-status: 13"),
        (&[grpc], &PUT[..6], "grpc-status: 13"),
        (&[grpc], b"", "exactly one"),
        (&[grpc], &PUT.repeat(2), "exactly one"),
        (&[grpc, "-Hgrpc-timeout:soon"], PUT, "grpc-status: 13"),
        (&["-Hcontent-type:text/plain"], PUT, "HTTP/2 415"),
        (&[grpc, "-XGET"], PUT, "HTTP/2 405"),
    ];
    for (flags, body, expected) in cases {
        let mut curl = Command::new("curl");
        curl.args(["-s", "--noproxy", "*", "--http2-prior-knowledge", "-D-", "-o/dev/null"]);
        curl.arg(format!("{}/etcdserverpb.KV/Put", cluster.nodes[0].addr()));
        curl.args(["--data-binary", "@-"]).args(flags).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut curl = curl.spawn().unwrap();
        curl.stdin.take().unwrap().write_all(body).unwrap();
        let head = String::from_utf8(curl.wait_with_output().unwrap().stdout).unwrap();
        assert!(head.contains(expected), "{flags:?} {body:?}: {head}");
    }
    assert_eq!(client(&cluster.endpoints()).get("k").unwrap().unwrap().version, 2);
}

#[test]
fn a_node_that_stops_sends_goaway() {
    const GOAWAY: u8 = 7;
    let (_dir, mut cluster) = start(1);
    let mut stream = TcpStream::connect(cluster.nodes[0].addr()).unwrap();
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").unwrap();
    let mut kinds = std::iter::from_fn(|| {
        let mut head = [0; 9];
        stream.read_exact(&mut head).ok()?;
        stream.read_exact(&mut vec![0; head[2].into()]).ok().map(|()| head[3])
    });
    kinds.next().unwrap();
    cluster.nodes[0].signal("TERM").unwrap();
    assert!(kinds.any(|kind| kind == GOAWAY));
}

#[test]
fn a_watch_over_a_websocket_has_one_message_a_frame_and_no_history_from_a_negative_revision() {
    let (_dir, cluster) = start(1);
    let mut writer = client(&cluster.endpoints());
    writer.put("k", "old").unwrap();
    let mut stream = TcpStream::connect(cluster.nodes[0].addr()).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let upgrade = "GET /v3/watch HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
                   Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n";
    stream.write_all(upgrade.as_bytes()).unwrap();
    let mut reader = BufReader::new(stream.try_clone().unwrap());
    let head: String =
        (&mut reader).lines().map(Result::unwrap).take_while(|it| !it.is_empty()).collect();
    assert!(head.contains(" 101 ") && head.contains("s3pPLMBiTxaQ9kYGzzhZRbK+xOo="), "{head}");
    let mut send = |text: &str| {
        let masked_by_zeros = [0x81, 0x80 | text.len() as u8, 0, 0, 0, 0];
        stream.write_all(&[&masked_by_zeros, text.as_bytes()].concat()).unwrap();
    };
    let mut receive = || {
        let mut read =
            |len| (&mut reader).bytes().take(len).map(Result::unwrap).collect::<Vec<_>>();
        let len = match read(2)[1] {
            126 => read(2).iter().fold(0, |len, byte| len << 8 | usize::from(*byte)),
            len => len.into(),
        };
        serde_json::from_slice::<serde_json::Value>(&read(len)).unwrap()["result"].clone()
    };
    send(r#"{"create_request":{"key":"aw==","start_revision":-3}}"#);
    assert_eq!(receive()["created"], true);
    writer.put("k", "new").unwrap();
    assert_eq!(receive()["events"][0]["kv"]["version"], "2");
    send(r#"{"cancel_request":{}}"#);
    assert_eq!(receive()["canceled"], true);
}

#[test]
fn probes_answer_as_etcds_do() {
    let (_dir, cluster) = start(1);
    let get = |path: &str| http(cluster.nodes[0].addr(), &format!("GET {path}"), "");
    until("readiness", || (get("/readyz") == (200, "ok\n".into())).then_some(()));
    for path in ["/livez", "/livez/serializable_read", "/readyz/linearizable_read"] {
        assert_eq!(get(path), (200, "ok\n".into()));
    }
    assert_eq!(get("/readyz/non_learner?verbose").1, "[+]non_learner ok\nok\n");
    assert_eq!(get("/readyz/unknown").0, 404);
    assert!(get("/health").1.contains(r#""reason":"""#));
}
