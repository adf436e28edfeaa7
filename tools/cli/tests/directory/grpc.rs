//! Tests a directory node against the specifications of gRPC, WebSocket and etcd's health probes.

use crate::{TIMEOUT, client, http, is_installed, start, until};
use gavel_lab::Signal;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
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
        curl.args(["--max-time", "60"]);
        curl.arg(format!("{}/etcdserverpb.KV/Put", cluster.nodes[0].addr()));
        curl.args(["--data-binary", "@-"]).args(flags).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut curl = curl.spawn().unwrap();
        curl.stdin.take().unwrap().write_all(body).unwrap();
        let head = String::from_utf8(curl.wait_with_output().unwrap().stdout).unwrap();
        assert!(head.contains(expected), "{flags:?} {body:?}: {head}");
    }
    assert_eq!(client(&cluster.endpoints()).get("k").unwrap().unwrap().version, 2);
}

/// A minimal HTTP/2 client that sends and reads single frames.
struct Frames(TcpStream);

impl Frames {
    const DATA: u8 = 0;
    const HEADERS: u8 = 1;
    const SETTINGS: u8 = 4;
    const GOAWAY: u8 = 7;
    const END_STREAM: u8 = 1;
    const END_HEADERS: u8 = 4;

    fn open(node: SocketAddr) -> Self {
        let mut frames = Self(TcpStream::connect(node).unwrap());
        frames.0.set_read_timeout(Some(TIMEOUT)).unwrap();
        frames.0.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").unwrap();
        frames.send(Self::SETTINGS, 0, 0, &[]);
        frames
    }

    fn send(&mut self, kind: u8, flags: u8, stream: u8, payload: &[u8]) {
        let head = [0, 0, payload.len() as u8, kind, flags, 0, 0, 0, stream];
        self.0.write_all(&[&head, payload].concat()).unwrap();
    }

    /// Begins a POST whose body is still to come.
    fn post(&mut self, stream: u8, headers: &[(&str, &str)]) {
        let literal = |(name, value): &(&str, &str)| {
            [&[0, name.len() as u8], name.as_bytes(), &[value.len() as u8], value.as_bytes()]
                .concat()
        };
        let block = [(":method", "POST"), (":scheme", "http")].iter().chain(headers);
        self.send(
            Self::HEADERS,
            Self::END_HEADERS,
            stream,
            &Vec::from_iter(block.flat_map(literal)),
        );
    }

    /// Waits for the next response, and returns its stream id.
    fn answered(&mut self) -> Option<u8> {
        self.find(|(kind, _)| *kind == Self::HEADERS).map(|(_, stream)| stream)
    }
}

/// Yields the type and stream id of each frame received.
impl Iterator for Frames {
    type Item = (u8, u8);

    fn next(&mut self) -> Option<(u8, u8)> {
        let mut head = [0; 9];
        self.0.read_exact(&mut head).ok()?;
        let len = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
        self.0.read_exact(&mut vec![0; len]).ok().map(|()| (head[3], head[8]))
    }
}

#[test]
fn a_request_that_states_its_length_is_refused_only_after_its_body() {
    let (_dir, cluster) = start(1);
    let mut frames = Frames::open(cluster.nodes[0].addr());
    let put = (":path", "/etcdserverpb.KV/Put");
    let length = ("content-length", "8");
    frames.post(1, &[put, length]);
    frames.post(3, &[(":path", "/v3/no-such-route"), length]);
    frames.post(5, &[put]);
    assert_eq!(frames.answered(), Some(5), "a body of unknown length is not waited for");
    for stream in [3, 1] {
        frames.send(Frames::DATA, Frames::END_STREAM, stream, PUT);
        assert_eq!(frames.answered(), Some(stream));
    }
}

#[test]
fn a_node_that_stops_sends_goaway() {
    let (_dir, cluster) = start(1);
    let mut frames = Frames::open(cluster.nodes[0].addr());
    frames.next().unwrap();
    cluster.nodes[0].signal(Signal::TERM).unwrap();
    assert!(frames.any(|(kind, _)| kind == Frames::GOAWAY));
}

#[test]
fn a_watch_over_a_websocket_has_one_message_a_frame_and_no_history_from_a_negative_revision() {
    let (_dir, cluster) = start(1);
    let mut writer = client(&cluster.endpoints());
    writer.put("k", "old").unwrap();
    let mut stream = TcpStream::connect(cluster.nodes[0].addr()).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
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
fn a_json_call_ends_at_its_deadline_and_its_candidate_leaves_the_queue() {
    let (_dir, cluster) = start(1);
    let node = cluster.nodes[0].addr();
    let mut directory = client(&cluster.endpoints());
    let post = |path: &str, timeout: &str, body: &str| {
        let mut stream = TcpStream::connect(node).unwrap();
        let mut answer = String::new();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let headers = format!("Grpc-Timeout: {timeout}\r\nContent-Length: {}", body.len());
        let request = format!("POST /v3/{path} HTTP/1.0\r\n{headers}\r\n\r\n{body}");
        stream.write_all(request.as_bytes()).unwrap();
        stream.read_to_string(&mut answer).unwrap();
        answer
    };
    let [holder, waiter] = [(); 2].map(|()| directory.grant(10 * TIMEOUT).unwrap());
    // The lock's name is "job" in base64.
    let lock = |lease: i64| format!(r#"{{"name":"am9i","lease":"{lease}"}}"#);
    assert_eq!(&post("lock/lock", "60000000000n", &lock(holder))[9..12], "200");
    assert_eq!(&post("lock/lock", "200m", &lock(waiter))[9..12], "504");
    let key = format!("job/{waiter:x}");
    until("the candidate leaves", || directory.get(&key).unwrap().is_none().then_some(()));
    let watched = post("watch", "100m", r#"{"create_request":{"key":"aw=="}}"#);
    assert!(watched.contains("context deadline exceeded"), "{watched}");
    assert_eq!(&post("kv/range", "soon", r#"{"key":"aw=="}"#)[9..12], "400");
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
