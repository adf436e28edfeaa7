//! The feed's subscriber when a session or a line ends, against scripted lines and servers.

use gavel_client::feed::{
    Body, FeedConfig, FeedError, FeedEvent, Message, SessionName, Subscriber,
};
use gavel_types::SystemEventCode::{EndOfMessages, StartOfMarketHours, StartOfMessages};
use gavel_types::{FEED_MESSAGE_BYTES_MAX, SystemEventCode};
use gavel_wire::feed::itch;
use gavel_wire::feed::mold::{HEADER_BYTES, Header, PacketWriter};
use gavel_wire::feed::soup::Packet;
use std::assert_matches;
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddrV4, TcpListener, TcpStream, UdpSocket};
use std::process::Command;
use std::time::{Duration, Instant};

const FIRST: SessionName = *b"2701040010";
const SECOND: SessionName = *b"2701050010";
const WITHIN: Duration = Duration::from_secs(20);

fn packet(session: SessionName, number: u64, code: SystemEventCode) -> Vec<u8> {
    let mut buffer = [0; FEED_MESSAGE_BYTES_MAX];
    let mut packet = PacketWriter::default();
    let message = Message { time_ns: 0, instrument: 0, body: Body::System(code) };
    let len = itch::encode(&message, itch::stock(""), &mut buffer);
    packet.begin(session, number);
    assert!(packet.push(&buffer[..len]));
    packet.finish().to_vec()
}

struct Venue {
    /// The re-request server, which also sends on the line.
    socket: UdpSocket,
    line: SocketAddrV4,
    glimpse: TcpListener,
    logins: Vec<TcpStream>,
    session: SessionName,
    subscriber: Subscriber,
    /// The numbers of the messages that the subscriber has delivered, and whether it has reported
    /// the session's end.
    numbers: Vec<u64>,
    is_ended: bool,
    /// The lines that the subscriber reports as silent.
    silent: Vec<SocketAddrV4>,
    /// Sockets that keep sending heartbeats, each to a line.
    beating: Vec<(UdpSocket, SocketAddrV4)>,
}

impl Venue {
    /// A venue whose subscriber wants every message, and has joined the first session.
    fn joined() -> Self {
        Self::joined_with(|_| {})
    }

    fn joined_with(change: impl FnOnce(&mut FeedConfig)) -> Self {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        let glimpse = TcpListener::bind("127.0.0.1:0").unwrap();
        socket.set_nonblocking(true).and(glimpse.set_nonblocking(true)).unwrap();
        let udp = socket.local_addr().unwrap();
        let tcp = glimpse.local_addr().unwrap();
        let line = SocketAddrV4::new(Ipv4Addr::new(127, 0, 0, 2), udp.port());
        let mut config = FeedConfig::new(vec![line], vec![udp], vec![tcp]);
        config.is_whole = true;
        change(&mut config);
        let subscriber = Subscriber::join(config).unwrap();
        let session = FIRST;
        let (logins, numbers, is_ended, silent, beating) = Default::default();
        let mut venue = Self {
            socket,
            line,
            glimpse,
            logins,
            session,
            subscriber,
            numbers,
            is_ended,
            silent,
            beating,
        };
        venue.serve(|_| None, |it| it.subscriber.position().is_some());
        venue
    }

    fn publish(&self, number: u64, code: SystemEventCode) {
        self.socket.send_to(&packet(self.session, number, code), self.line).unwrap();
    }

    /// Runs servers and subscriber until `is_done`. `kept` answers re-requests, by message number.
    fn serve(&mut self, kept: impl Fn(u64) -> Option<SystemEventCode>, is_done: fn(&Self) -> bool) {
        let began = Instant::now();
        let mut request = [0; HEADER_BYTES];
        while !is_done(self) {
            assert!(began.elapsed() < WITHIN, "only {:?} have come", self.numbers);
            if let Ok((mut stream, _)) = self.glimpse.accept() {
                let mut bytes = Vec::new();
                let accepted = Packet::Accepted { session: self.session, next: 1 };
                accepted.write(|part| bytes.extend_from_slice(part));
                stream.write_all(&bytes).unwrap();
                self.logins.push(stream);
            }
            while let Ok((_, from)) = self.socket.recv_from(&mut request) {
                let Header { session, first, .. } = Header::read(&request).unwrap();
                if let Some(code) = kept(first) {
                    self.socket.send_to(&packet(session, first, code), from).unwrap();
                }
            }
            for (socket, line) in &self.beating {
                let heartbeat = Header { session: self.session, first: 1, count: 0 };
                socket.send_to(&heartbeat.bytes(), line).unwrap();
            }
            // The first poll takes the heartbeats, and the second one waits.
            for timeout in [Duration::ZERO, Duration::from_millis(10)] {
                let polled = self.subscriber.poll(timeout, &mut |event, _| match event {
                    FeedEvent::Message { number, .. } => self.numbers.extend(number),
                    FeedEvent::Ended => self.is_ended = true,
                    FeedEvent::LineSilent { line } => self.silent.push(line),
                    FeedEvent::LineHeard { line } => self.silent.retain(|it| *it != line),
                    _ => {}
                });
                polled.unwrap();
            }
        }
    }
}

#[test]
fn the_lost_rest_of_a_session_is_asked_for_as_long_as_answers_come() {
    let mut venue = Venue::joined();
    venue.publish(1, StartOfMessages);
    venue.session = SECOND;
    venue.publish(1, StartOfMessages);
    // The answers take 3 s in all, longer than the subscriber's timeout for a silent session.
    let began = Instant::now();
    let kept = |number: u64| {
        let code = if number == 30 { EndOfMessages } else { StartOfMarketHours };
        (began.elapsed() >= Duration::from_millis(100 * number)).then_some(code)
    };
    venue.serve(kept, |it| it.is_ended);
    assert!(venue.numbers.into_iter().eq(1..=30));
}

#[test]
fn a_session_ends_with_its_last_message_if_the_packets_that_end_it_are_lost() {
    let mut venue = Venue::joined();
    venue.publish(1, StartOfMessages);
    venue.publish(2, EndOfMessages);
    venue.serve(|_| None, |it| it.is_ended);
    assert_eq!(venue.numbers, [1, 2]);
}

#[test]
fn a_source_specific_group_is_heard_from_each_of_its_sources_and_from_no_other() {
    let host = |last: u8| Ipv4Addr::new(127, 0, 0, last);
    let mut venue = Venue::joined_with(|config| {
        let port = config.lines[0].port();
        config.lines.push(SocketAddrV4::new(Ipv4Addr::new(232, 195, 0, 1), port));
        config.interfaces = vec![Ipv4Addr::LOCALHOST];
        config.sources = vec![host(3), host(4), host(3)];
    });
    let group = venue.subscriber.config().lines[1];
    // Linux sends multicast on the interface that has the source address, which is loopback.
    let send = |last: u8, number: u64, code: SystemEventCode| {
        let socket = UdpSocket::bind((host(last), 0)).unwrap();
        socket.send_to(&packet(FIRST, number, code), group).unwrap();
    };
    send(3, 1, StartOfMessages);
    send(5, 2, EndOfMessages);
    send(4, 2, StartOfMarketHours);
    venue.serve(|_| None, |it| it.numbers.len() == 2);
    assert!(!venue.is_ended);
    venue.subscriber.set_sources(&[host(5)]).unwrap();
    send(4, 3, EndOfMessages);
    send(5, 3, StartOfMarketHours);
    send(5, 4, EndOfMessages);
    venue.serve(|_| None, |it| it.is_ended);
    assert_eq!(venue.numbers, [1, 2, 3, 4]);

    let mut config = venue.subscriber.config().clone();
    config.sources = vec![*group.ip()];
    assert_matches!(Subscriber::join(config.clone()), Err(FeedError::InvalidSource(_)));
    config.sources.clear();
    assert_matches!(Subscriber::join(config), Err(FeedError::NoSource(line)) if line == group);
    assert_matches!(venue.subscriber.set_sources(&[]), Err(FeedError::NoSource(_)));
}

/// True in a process with a network of its own. Otherwise runs the calling test in such a process.
fn has_own_network(test: &str) -> bool {
    const MARK: &str = "TEST_HAS_OWN_NETWORK";
    if std::env::var_os(MARK).is_some() {
        return true;
    }
    if !Command::new("unshare").args(["--net", "true"]).status().is_ok_and(|it| it.success()) {
        eprintln!("SKIPPED: a network namespace needs root");
        return false;
    }
    let mut command = Command::new("unshare");
    command.arg("--net").arg(std::env::current_exe().unwrap()).arg(test).env(MARK, "1");
    let output = command.output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
    false
}

#[test]
fn a_silent_line_is_reported_and_is_heard_on_an_interface_that_was_made_anew() {
    if !has_own_network("a_silent_line_is_reported") {
        return;
    }
    let plug_in = |before: &str| {
        let script = format!(
            "{before}; ip link add eth0 up type veth peer wire; ip link set wire up; \
             ip address add 198.18.0.1/24 dev eth0"
        );
        assert!(Command::new("sh").arg("-ec").arg(script).status().unwrap().success());
    };
    let own = Ipv4Addr::new(198, 18, 0, 1);
    let group = SocketAddrV4::new(Ipv4Addr::new(239, 195, 0, 2), 9_031);
    plug_in("ip link set lo up");
    let mut venue = Venue::joined_with(|config| {
        config.lines.push(group);
        config.interfaces.push(own);
    });
    plug_in("ip link delete eth0");
    venue.beating.push((venue.socket.try_clone().unwrap(), venue.line));
    venue.serve(|_| None, |it| !it.silent.is_empty());
    assert_eq!(venue.silent, [group]);
    venue.beating.push((UdpSocket::bind((own, 0)).unwrap(), group));
    venue.serve(|_| None, |it| it.silent.is_empty());
}
