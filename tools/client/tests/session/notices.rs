//! A client with default settings and its notices, against a scripted node on loopback.

use crate::client_side::{UUID, numbers};
use crate::scripted::{CONN, SLOT, bytes, established, new, sequenced, stamp};
use gavel_client::initiator::UNTAKEN_NOTICES_MAX;
use gavel_client::{Checkpoint, Client, ClientConfig, Event, LastReport, NoticeBody, Update};
use gavel_types::{
    Account, ClOrdId, EstablishmentAccepted, ExecBust, ExecId, OrderId, Price, Qty, Report,
    ReportNo, SeqNo, Side, SymbolId, TrdMatchId,
};
use gavel_wire::client::{ClientMessage, decode};
use gavel_wire::frame::split;
use gavel_wire::server;
use gavel_wire::server::Reads;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(20);

fn bust(number: u64) -> Vec<u8> {
    let body = ExecBust {
        order_id: OrderId(1),
        cl_ord_id: ClOrdId(1),
        exec_id: ExecId(number),
        exec_ref_id: ExecId(1),
        trd_match_id: TrdMatchId(number),
        last_px: Price(5),
        last_qty: Qty(1),
        symbol: SymbolId(1),
        account: Account(0),
        side: Side::Buy,
        reserved: [0; 7],
    };
    sequenced(number, 1, Report::exec_bust(stamp(number), SLOT, &body))
}

/// A report that answers nothing that this client has sent.
fn report(number: u64) -> Vec<u8> {
    crate::scripted::not_applied(number, 0, 0)
}

/// The node's end of a connection. Like a node, it converts reports to the client's schema.
struct Node {
    stream: TcpStream,
    version: u16,
}

impl Node {
    fn accept(listener: &TcpListener) -> Self {
        let (mut stream, _) = listener.accept().unwrap();
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let mut input = Vec::new();
        while split(&input).unwrap().is_none() {
            let mut byte = [0];
            stream.read_exact(&mut byte).unwrap();
            input.extend(byte);
        }
        let frame = split(&input).unwrap().unwrap();
        let Ok(ClientMessage::Establish(asked)) = decode(&frame) else { panic!("no Establish") };
        let body = EstablishmentAccepted {
            uuid: UUID,
            conn: CONN,
            timestamp: asked.timestamp,
            next_number: ReportNo(1),
            expected_seq: SeqNo(1),
            client_next_seq: SeqNo(1),
            keepalive_ms: 60_000,
            finished: 0,
            takes_memos: 1,
            reserved: [0; 2],
        };
        stream.write_all(&bytes(|out| server::establishment_ack(&body, &[], out))).unwrap();
        Self { stream, version: frame.version }
    }

    fn send(&mut self, frames: &[Vec<u8>]) {
        let convert = |frame: &Vec<u8>| {
            bytes(|out| {
                out[..frame.len()].copy_from_slice(frame);
                server::retell(out, Reads::of(self.version))
            })
        };
        let all = Vec::from_iter(frames.iter().flat_map(convert));
        self.stream.write_all(&all).unwrap();
    }
}

/// A client that has only polled so far, and its node.
fn connect() -> (Client, Node) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    // A client that resumes begins with Establish.
    let resume = Some(Checkpoint { next_seq: SeqNo(1), last: LastReport::default() });
    let config = ClientConfig::new(listener.local_addr().unwrap(), UUID);
    let mut client = Client::connect(ClientConfig { resume, ..config }).unwrap();
    let node = std::thread::spawn(move || Node::accept(&listener));
    assert!(client.poll_until(TIMEOUT, &mut |_| {}, Client::is_established).unwrap());
    (client, node.join().unwrap())
}

/// The next `count` updates, in words.
fn updates(client: &mut Client, count: usize) -> Vec<String> {
    let began = Instant::now();
    let mut words = Vec::new();
    while words.len() < count {
        assert!(began.elapsed() < TIMEOUT, "only these have come: {words:?}");
        match client.next_update().unwrap() {
            Some(Update::Notice(it)) if matches!(it.body, NoticeBody::Bust(_)) => {
                words.push(format!("bust {}", it.number));
            }
            Some(Update::Report(it)) => words.push(format!("report {}", it.sequenced.number)),
            Some(other) => panic!("{other:?}"),
            None => client.wait(TIMEOUT).unwrap(),
        }
    }
    words
}

/// Polls until report `last` is delivered, and returns the numbers that the sink has got.
fn poll_through(client: &mut Client, last: u64) -> Vec<u64> {
    let mut seen = Vec::new();
    let mut sink = |event: Event<'_>| {
        if let Event::Report(report) = event {
            seen.push(report.number.0);
        }
    };
    assert!(client.poll_until(TIMEOUT, &mut sink, |it| it.next_report().0 > last).unwrap());
    seen
}

#[test]
fn a_client_with_default_settings_is_told_of_a_bust() {
    let (mut client, mut node) = connect();
    node.send(&[report(1), bust(2), report(3)]);
    assert_eq!(updates(&mut client, 3), ["report 1", "bust 2", "report 3"]);
}

#[test]
fn a_notice_that_a_poll_has_left_is_the_first_update() {
    let (mut client, mut node) = connect();
    node.send(&[bust(1)]);
    poll_through(&mut client, 1);
    node.send(&[bust(2), report(3)]);
    assert_eq!(updates(&mut client, 3), ["bust 1", "bust 2", "report 3"]);
}

#[test]
fn a_program_that_only_polls_gets_every_other_report_and_does_not_spin() {
    let (mut client, mut node) = connect();
    node.send(&[report(1), bust(2), report(3)]);
    assert_eq!(poll_through(&mut client, 3), [1, 3]);
    let is_idle = |client: &mut Client| {
        client.poll(&mut |_| {}).unwrap() == 0 && !client.prepare_wait().unwrap().is_zero()
    };
    assert!((0..3).any(|_| is_idle(&mut client)));
    assert_eq!(client.take_notice().map(|it| it.number), Some(ReportNo(2)));
}

#[test]
fn old_notices_are_dropped_only_for_a_program_that_has_never_asked_for_one() {
    let count = UNTAKEN_NOTICES_MAX as u64 + 10;
    for (has_asked, oldest) in [(false, 11), (true, 1)] {
        let mut client = established();
        if has_asked {
            assert_eq!(client.initiator.take_notice(), None);
        }
        client.submit(&crate::client_side::order(7));
        client.sent();
        (1..=count).for_each(|number| client.receive(&bust(number)).unwrap());
        client.receive(&new(count + 1, 7)).unwrap();
        assert_eq!(numbers(&client.events()), [count + 1]);
        let kept = std::iter::from_fn(|| client.initiator.take_notice());
        assert!(kept.map(|it| it.number.0).eq(oldest..=count));
    }
}
