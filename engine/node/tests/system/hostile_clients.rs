//! Hostile clients, each beside a healthy one: no connection may affect another.

use crate::support::client::Acked;
use crate::support::{
    Client, Config, Healthy, NO_HURRY_MS, Node, NodeDir, WITHIN, client_frames, rest,
};
use gavel_types::{ReportNo, Side, TerminationCode};
use gavel_wire::client::LastReport;
use gavel_wire::server::{SequencedBody, ServerMessage};
use std::assert_matches;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

/// The hostile client's session.
const S: u32 = 1;

/// Runs `attack` on a node that must serve a healthy client before, during and after it, and must
/// then stop cleanly.
fn beside_a_healthy_client(config: &Config, attack: impl FnOnce(&Node)) {
    let place = NodeDir::new(config);
    let mut node = place.start();
    let healthy = Healthy::start(&node);
    attack(&node);
    node.assert_runs();
    healthy.is_served();
    healthy.stop();
    node.stop();
}

/// Runs on one thread and on two, to cover both orders of events between gateway and egress.
fn beside_a_healthy_client_on_one_thread_and_two(config: &Config, attack: impl Fn(&Node)) {
    for split in [false, true] {
        beside_a_healthy_client(&Config { split, ..config.clone() }, &attack);
    }
}

/// Pseudo-random bytes, the same in each run.
fn noise(seed: u64, count: usize) -> Vec<u8> {
    let mut random = gavel_types::Random::new(seed);
    (0..count).map(|_| random.word() as u8).collect()
}

/// A frame with bytes of it replaced.
fn spoilt(mut frame: Vec<u8>, at: usize, with: &[u8]) -> Vec<u8> {
    frame[at..at + with.len()].copy_from_slice(with);
    frame
}

#[test]
fn bytes_that_are_no_frame_end_the_connection() {
    let whole = client_frames::bid(1);
    let cases = [
        ("zero length", spoilt(whole.clone(), 0, &[0; 4])),
        ("shorter than its headers", spoilt(whole.clone(), 0, &13_u32.to_be_bytes())),
        ("oversized", spoilt(whole.clone(), 0, &4_097_u32.to_be_bytes())),
        ("as long as can be said", spoilt(whole.clone(), 0, &[0xFF; 4])),
        ("another encoding", spoilt(whole.clone(), 4, &[0x5B, 0xE0])),
        ("another schema", spoilt(whole.clone(), 10, &[1, 0])),
        ("a block beyond the frame", spoilt(whole.clone(), 6, &[0xFF; 2])),
        ("an unknown session template", client_frames::of_template(99)),
        ("a template that only servers send", client_frames::of_template(6)),
        ("a session message without its block", client_frames::of_template(1)),
    ];
    beside_a_healthy_client(&Config::default(), |node| {
        for ((what, bytes), session) in cases.iter().zip(1..) {
            let mut early = Client::connect(node.address, session);
            early.send(bytes);
            early.hear_the_end(TerminationCode::Unrecognized);
            let mut late = Client::begin(node.address, session);
            late.send(&[client_frames::bid(1), bytes.clone(), client_frames::bid(2)].concat());
            assert_eq!(late.hear_report(1).answers(), Some(1), "{what}");
            late.hear_the_end(TerminationCode::Unrecognized);
            let (late, acked) = Client::resume(node.address, session, 2);
            assert_eq!(acked.expected_seq, 2, "{what}: what follows it is not read");
            late.end();
        }
    });
}

#[test]
fn noise_does_nothing_but_end_its_connection() {
    beside_a_healthy_client(&Config::default(), |node| {
        for seed in 0..100 {
            let mut client = Client::connect(node.address, S);
            // The node may close while this is being sent.
            client.try_send(&noise(seed, 1 + seed as usize * 37));
            let _ = client.stream.shutdown(Shutdown::Write);
            while client.try_hear().is_some() {}
        }
        // Random payloads with valid frame headers, on an established session.
        let mut client = Client::begin(node.address, S);
        for seed in 0..200 {
            let mut bytes = noise(seed, 40 + seed as usize % 90);
            let length = bytes.len() as u32;
            bytes[..4].copy_from_slice(&length.to_be_bytes());
            bytes[4..14].copy_from_slice(&[0xEB, 0x50, 20, 0, 100, 0, 0x56, 0x47, 0, 0]);
            bytes[8] = 100 + (seed % 7) as u8;
            client.send(&bytes);
        }
        for number in 1..=200 {
            client.hear_report(number);
        }
        client.end();
    });
}

#[test]
fn messages_out_of_their_state_end_the_connection() {
    beside_a_healthy_client(&Config::default(), |node| {
        let early = [
            client_frames::bid(1),
            client_frames::sequence(1),
            client_frames::heartbeat(),
            client_frames::retransmit(S, 1, 1),
            client_frames::of_template(199),
        ];
        for bytes in early {
            let mut client = Client::connect(node.address, S);
            client.send(&bytes);
            client.hear_the_end(TerminationCode::InvalidState);
        }
        let late = [
            client_frames::retransmit(3, 1, 1),
            client_frames::sequence(0),
            client_frames::sequence(u64::MAX),
            client_frames::sequence(u64::MAX / 2 + 1),
        ];
        let mut client = Client::begin(node.address, 2);
        for bytes in late {
            client.send(&bytes);
            client.hear_the_end(TerminationCode::InvalidState);
            (client, _) = Client::resume(node.address, 2, 1);
        }
        client.send(&client_frames::bid(1));
        assert_eq!(client.hear_report(1).answers(), Some(1), "no number was lost");
        client.end();
    });
}

#[test]
fn a_partial_frame_blocks_nobody_and_times_out_as_usual() {
    let config = Config { establish_timeout_ms: 300, ..Config::default() };
    beside_a_healthy_client(&config, |node| {
        let mut client = Client::begin(node.address, S);
        let frame = client_frames::bid(1);
        for cut in 1..frame.len() {
            client.send(&frame[..cut]);
            client.send(&frame[cut..]);
            client.hear_report(cut as u64);
        }
        client.end();
        let next = frame.len() as u64;
        let mut early = Client::connect(node.address, 2);
        early.send(&client_frames::negotiate(2)[..40]);
        let mut late = Client::connect(node.address, S);
        late.establish_with(100, next, LastReport::default());
        late.send(&frame[..40]);
        early.hear_the_end(TerminationCode::KeepaliveTimeout);
        late.hear_the_end(TerminationCode::KeepaliveTimeout);
    });
}

#[test]
fn a_whole_session_in_one_write_is_answered_in_order() {
    beside_a_healthy_client_on_one_thread_and_two(&Config::default(), |node| {
        let mut client = Client::connect(node.address, S);
        let mut bytes = client_frames::negotiate(S);
        bytes.extend(client_frames::establish(S, NO_HURRY_MS, 1, LastReport::default()));
        for name in 1..=1_000 {
            bytes.extend(client_frames::bid(name));
        }
        bytes.extend(client_frames::terminate(S));
        client.send(&bytes);
        let heard = client.hear();
        assert_matches!(heard.message(), ServerMessage::NegotiationResponse { .. }, "{heard:?}");
        assert_eq!(client.acked(NO_HURRY_MS).next_number, 1);
        for name in 1..=1_000 {
            assert_eq!(client.hear_report(name).answers(), Some(name));
        }
        client.hear_the_end(TerminationCode::Finished);
    });
}

#[test]
fn sequence_numbers_skipped_by_a_large_jump_cannot_be_used_later() {
    beside_a_healthy_client(&Config::default(), |node| {
        let mut client = Client::begin(node.address, S);
        client.send(
            &[client_frames::sequence(1 << 31), client_frames::sequence(3), client_frames::bid(1)]
                .concat(),
        );
        client.send(&[client_frames::sequence(1 << 31), client_frames::bid(2)].concat());
        client.hear_report(1);
        assert_eq!(client.hear_report(2).answers(), Some(2), "number 3 was burnt");
        client.end();
    });
}

#[test]
fn a_client_that_half_closes_receives_its_pending_reports() {
    beside_a_healthy_client_on_one_thread_and_two(&Config::default(), |node| {
        let mut client = Client::begin(node.address, S);
        let orders: Vec<u8> = (1..=500).flat_map(client_frames::bid).collect();
        client.send(&orders);
        client.stream.shutdown(Shutdown::Write).unwrap();
        for number in 1..=500 {
            client.hear_report(number);
        }
        client.hear_the_end(TerminationCode::Finished);
        // Half-close at other stages of a connection.
        for bytes in
            [vec![], client_frames::negotiate(2), client_frames::negotiate(2)[..20].to_vec()]
        {
            let mut client = Client::connect(node.address, 2);
            client.send(&bytes);
            client.stream.shutdown(Shutdown::Write).unwrap();
            while client.try_hear().is_some() {}
        }
        let both = [
            client_frames::negotiate(3),
            client_frames::establish(3, NO_HURRY_MS, 1, LastReport::default()),
        ];
        let mut client = Client::connect(node.address, 3);
        client.send(&both.concat());
        client.stream.shutdown(Shutdown::Write).unwrap();
        client.hear();
        client.acked(NO_HURRY_MS);
        client.hear_the_end(TerminationCode::Finished);
        Client::resume(node.address, 3, 1).0.end();
    });
}

/// Closes the connection with a TCP reset, by leaving received bytes unread.
fn reset(client: Client) {
    let mut one = [0];
    // Wait until an answer has arrived, so that there are bytes to leave unread.
    client.stream.peek(&mut one).unwrap();
}

#[test]
fn a_reset_in_the_middle_of_a_frame_frees_the_session() {
    const ORDERS: u64 = 50;
    beside_a_healthy_client_on_one_thread_and_two(&Config::default(), |node| {
        Client::begin(node.address, S).end();
        for round in 0..50 {
            let (mut client, acked) = established_at_last(node, 1 + round * ORDERS);
            // The order that was cut in two is not applied: a NotApplied report covers its number.
            assert_eq!(acked.expected_seq, if round == 0 { 1 } else { round * ORDERS });
            // A reset discards what the node has not read: all but the last two are answered first.
            client.send(&(0..ORDERS - 2).flat_map(client_frames::hopeless).collect::<Vec<u8>>());
            for report in 0..ORDERS - 2 + round.min(1) {
                client.hear_report(acked.next_number + report);
            }
            let orders: Vec<u8> = (ORDERS - 2..ORDERS).flat_map(client_frames::hopeless).collect();
            client.send(&orders[..orders.len() - 30]);
            reset(client);
        }
        let (mut client, acked) = established_at_last(node, 1 + 50 * ORDERS);
        client.hear_report(acked.next_number);
        client.end();
    });
}

/// Establishes the session on a new connection, retrying until the node has noticed that the old
/// one is closed.
fn established_at_last(node: &Node, next_seq: u64) -> (Client, Acked) {
    let began = Instant::now();
    loop {
        let mut client = Client::connect(node.address, S);
        client.send(&client_frames::establish(S, NO_HURRY_MS, next_seq, LastReport::default()));
        let heard = client.hear();
        match heard.message() {
            ServerMessage::EstablishmentAck(ack) => {
                let next_number = ack.next_number.0;
                let expected_seq = ack.expected_seq.0;
                return (client, Acked { next_number, expected_seq });
            }
            ServerMessage::EstablishmentReject { .. } => client.end(),
            other => panic!("{other:?}"),
        }
        assert!(began.elapsed() < WITHIN, "the node does not notice that a connection is over");
    }
}

#[test]
fn a_flood_of_retransmit_requests_harms_only_its_sender() {
    beside_a_healthy_client_on_one_thread_and_two(&Config::default(), |node| {
        let mut client = Client::begin(node.address, S);
        let orders: Vec<u8> = (1..=20_000).flat_map(client_frames::hopeless).collect();
        for chunk in orders.chunks(99 * 500) {
            client.send(chunk);
        }
        for number in 1..=20_000 {
            client.hear_report(number);
        }
        // Sequential requests are each answered in full.
        for _ in 0..10 {
            client.hear_again(1, 20_000);
        }
        // All at once: most are refused. A client that reads the refusals too slowly is closed;
        // otherwise its Terminate is answered.
        let requests: Vec<u8> =
            (0..20_000).flat_map(|_| client_frames::retransmit(S, 1, 20_000)).collect();
        client.try_send(&[requests, client_frames::terminate(S)].concat());
        while client.try_hear().is_some() {}
        established_at_last(node, 20_001).0.end();
    });
}

/// The node's queued internal requests can outlive their connection, and must not revive it.
#[test]
fn requests_that_are_still_queued_when_the_connection_is_over_are_dropped() {
    beside_a_healthy_client_on_one_thread_and_two(&Config::default(), |node| {
        // Pause the node, so that all requests are in the sockets before it reads any. Six clients
        // fill its request queue; the others add one request each and leave. Their disconnects are
        // logged before the node reaches their requests.
        let mut clients: Vec<Client> =
            (1..=28).map(|session| Client::begin(node.address, session)).collect();
        node.signal("STOP");
        for (at, client) in clients.iter_mut().enumerate() {
            let request = client_frames::retransmit(client.session, 9, 1);
            let count = if at % 5 == 0 { 1_200 } else { 1 };
            client
                .send(&[request.repeat(count), client_frames::terminate(client.session)].concat());
        }
        node.signal("CONT");
        for mut client in clients {
            // The client is cut off or its Terminate is answered; either way the stream ends.
            while client.try_hear().is_some() {}
        }
        // New connections that reuse the slots must be unaffected.
        for session in 1..=60 {
            let mut next = Client::connect(node.address, session);
            next.send(&client_frames::terminate(session));
            next.hear_the_end(TerminationCode::Finished);
        }
    });
}

/// Enough price levels that each of the [`queries`] gets a 2 KiB answer.
const LEVELS: u64 = 128;

fn fill_the_book(client: &mut Client) {
    for name in 1..=LEVELS {
        let (side, tick) =
            if name % 2 == 0 { (Side::Buy, 500 - name) } else { (Side::Sell, 500 + name) };
        client.send(&client_frames::order(name, side, client_frames::ticks(tick as i64), 1));
        client.hear_report(name);
    }
}

fn queries(count: u64) -> Vec<u8> {
    (1..=count).flat_map(|name| client_frames::market_data(name, 64)).collect()
}

#[test]
fn a_reader_that_never_reads_is_cut_off_and_catches_up() {
    const QUERIES: u64 = 12_000;
    let config = Config { lag_max_mib: 1, pool_mib: 64, ..Config::default() };
    beside_a_healthy_client_on_one_thread_and_two(&config, |node| {
        let mut client = Client::begin(node.address, S);
        fill_the_book(&mut client);
        // The answers total 24 MiB, more than the socket buffers and the lag limit allow.
        client.send(&queries(QUERIES));
        // The session is free as soon as the connection is cut off.
        let next = LEVELS + QUERIES + 1;
        let (mut again, acked) = established_at_last(node, next);
        // Read the reports that were sent before the cut.
        let mut seen = LEVELS;
        while let Some(heard) = before_slow_reader(&mut client) {
            if !heard.is_sequence() {
                seen += 1;
                assert_eq!(heard.report().number, ReportNo(seen), "no gap before the end");
            }
        }
        assert!(seen < acked.next_number - 1, "it was cut off, after {seen} reports");
        node.wait_until_said("read too slowly");
        if acked.expected_seq < next {
            again.hear_report(acked.next_number); // NotApplied for what was never read
        }
        let missed = again.hear_again(seen + 1, acked.next_number - seen - 1);
        for heard in missed {
            assert_matches!(heard.report().body, SequencedBody::MarketData(_), "{heard:?}");
        }
        again.end();
    });
}

#[test]
fn a_request_for_evicted_reports_is_rejected_with_the_oldest_available() {
    const ORDERS: u64 = 60_000;
    let config = Config { lag_max_mib: 1, pool_mib: 4, store_mib: 0, ..Config::default() };
    beside_a_healthy_client(&config, |node| {
        let mut client = Client::begin(node.address, S);
        for first in (1..=ORDERS).step_by(1_000) {
            let orders: Vec<u8> =
                (first..first + 1_000).flat_map(client_frames::hopeless).collect();
            client.send(&orders);
            for number in first..first + 1_000 {
                client.hear_report(number);
            }
        }
        client.send(&client_frames::retransmit(S, 1, ORDERS));
        let heard = client.hear_next();
        let ServerMessage::RetransmitReject { oldest, .. } = heard.message() else {
            panic!("{heard:?}")
        };
        assert!(oldest.0 > 1 && oldest.0 < ORDERS, "{oldest}");
        client.hear_again(oldest.0, ORDERS - oldest.0 + 1);
        client.end();
    });
}

/// A closing connection receives only the reports that its session made before it ended.
#[test]
fn a_closing_connection_gets_no_report_of_its_successor() {
    const QUERIES: u64 = 8_000;
    let config = Config { lag_max_mib: 32, pool_mib: 64, ..Config::default() };
    beside_a_healthy_client_on_one_thread_and_two(&config, |node| {
        let mut old = Client::begin(node.address, S);
        fill_the_book(&mut old);
        old.send(&queries(QUERIES));
        old.send(&client_frames::terminate(S));
        let (mut new, acked) = established_at_last(node, LEVELS + QUERIES + 1);
        assert_eq!(acked.next_number, LEVELS + QUERIES + 1, "all of it was read before");
        for (name, number) in (1_000..1_010).zip(acked.next_number..) {
            new.send(&client_frames::hopeless(name));
            new.hear_report(number);
        }
        let mut seen = LEVELS;
        while let Some(heard) = old.try_hear() {
            if let ServerMessage::Sequenced(report) = heard.message() {
                seen += 1;
                assert_eq!(report.number, ReportNo(seen));
            }
        }
        assert!(seen < acked.next_number, "{seen} is the successor's to say");
        new.end();
    });
}

/// However a connection ends during a retransmission, no partial state is left.
#[test]
fn a_client_may_disconnect_at_any_point_of_a_retransmission() {
    const ORDERS: u64 = 20_000;
    beside_a_healthy_client_on_one_thread_and_two(&Config::default(), |node| {
        let mut client = Client::begin(node.address, S);
        for first in (1..=ORDERS).step_by(1_000) {
            let orders: Vec<u8> =
                (first..first + 1_000).flat_map(client_frames::hopeless).collect();
            client.send(&orders);
            for number in first..first + 1_000 {
                client.hear_report(number);
            }
        }
        client.end();
        for round in 0..24 {
            let (mut client, _) = established_at_last(node, ORDERS + 1);
            client.send(&client_frames::retransmit(S, 1, ORDERS));
            for _ in 0..round * 10 {
                client.hear();
            }
            match round % 4 {
                0 => drop(client),
                1 => reset(client),
                2 => client.stream.shutdown(Shutdown::Write).unwrap(),
                _ => {
                    client.send(&client_frames::terminate(S));
                    let mut last = None;
                    while let Some(heard) = client.try_hear() {
                        last = Some(heard);
                    }
                    let last = last.unwrap();
                    assert_matches!(last.message(), ServerMessage::Terminate { .. }, "{last:?}");
                }
            }
        }
        let (mut client, _) = established_at_last(node, ORDERS + 1);
        client.hear_again(1, ORDERS);
        client.end();
    });
}

/// The next message; None at Terminate, which must say SlowReader and be the last.
fn before_slow_reader(client: &mut Client) -> Option<crate::support::Heard> {
    let heard = client.hear();
    let ServerMessage::Terminate { code, .. } = heard.message() else { return Some(heard) };
    assert_eq!(code, TerminationCode::SlowReader);
    assert!(client.try_hear().is_none());
    None
}

/// New reports of other sessions evict those being retransmitted to a client that does not read.
#[test]
fn without_a_store_a_retransmission_that_falls_out_of_the_window_ends_the_connection() {
    const QUERIES: u64 = 14_000;
    let config = Config { lag_max_mib: 8, pool_mib: 32, store_mib: 0, ..Config::default() };
    beside_a_healthy_client_on_one_thread_and_two(&config, |node| {
        let mut slow = Client::begin(node.address, S);
        fill_the_book(&mut slow);
        let query = |client: &mut Client, before: u64| {
            for first in (1..=QUERIES).step_by(500) {
                let queries: Vec<u8> = (first..first + 500)
                    .flat_map(|name| client_frames::market_data(name, 64))
                    .collect();
                client.send(&queries);
                for number in first..first + 500 {
                    client.hear_report(before + number);
                }
            }
        };
        // The answers fill 28 of the pool's 32 MiB; socket buffers take only a part of their
        // retransmission.
        query(&mut slow, LEVELS);
        slow.send(&client_frames::retransmit(S, 1, LEVELS + QUERIES));
        let mut other = Client::begin(node.address, 2);
        query(&mut other, 0);
        other.end();
        let heard = slow.hear_next();
        assert_matches!(heard.message(), ServerMessage::Retransmission { .. }, "{heard:?}");
        let mut seen = 0;
        while let Some(heard) = before_slow_reader(&mut slow) {
            seen += 1;
            assert_eq!(heard.report().number, ReportNo(seen), "no gap before the end");
        }
        assert!(seen < LEVELS + QUERIES, "the window had room for all");
        let (mut slow, acked) = established_at_last(node, LEVELS + QUERIES + 1);
        slow.send(&client_frames::retransmit(S, seen + 1, 1));
        let heard = slow.hear_next();
        let ServerMessage::RetransmitReject { oldest, .. } = heard.message() else {
            panic!("{heard:?}")
        };
        assert!(oldest.0 > seen + 1);
        slow.hear_again(oldest.0, acked.next_number - oldest.0);
        slow.end();
    });
}

#[test]
fn a_thousand_idle_connections_cost_nobody_and_are_closed_in_time() {
    const IDLE: usize = 1_000;
    let config =
        Config { connections_max: 1_100, establish_timeout_ms: 1_500, ..Config::default() };
    beside_a_healthy_client(&config, |node| {
        let began = Instant::now();
        let mut idle: Vec<Client> = (0..IDLE).map(|_| Client::connect(node.address, S)).collect();
        let all_open = began.elapsed();
        for client in &mut idle {
            client.hear_the_end(TerminationCode::KeepaliveTimeout);
        }
        let took = began.elapsed();
        assert!(took > Duration::from_millis(1_400), "closed too early, after {took:?}");
        assert!(took < all_open + Duration::from_secs(6), "closed too late, after {took:?}");
    });
}

#[test]
fn connections_beyond_the_limit_are_told_so_and_those_within_live_on() {
    const MAX: u32 = 4;
    let config = Config { connections_max: MAX, ..Config::default() };
    beside_a_healthy_client(&config, |node| {
        // The healthy client uses one connection slot.
        let within: Vec<_> = (1..MAX).map(|nth| Client::begin(node.address, S + nth)).collect();
        for _ in 0..3 {
            let mut beyond: Vec<Client> =
                (0..50).map(|_| Client::connect(node.address, S)).collect();
            for (n, client) in beyond.iter_mut().enumerate() {
                // A client that identifies as a non-operator is refused at once.
                if n % 2 == 0 {
                    client.try_send(&client_frames::negotiate(S));
                }
                client.hear_the_end(TerminationCode::NoRoom);
            }
        }
        within.into_iter().for_each(Client::end);
    });
}

#[test]
fn silent_connections_give_way_to_a_client_that_logs_on() {
    const MAX: u32 = 16;
    let config = Config { connections_max: MAX, ..Config::default() };
    beside_a_healthy_client(&config, |node| {
        let mut silent: Vec<_> = (1..MAX).map(|_| Client::connect(node.address, S)).collect();
        let firm = Client::begin(node.address, S);
        silent[0].hear_the_end(TerminationCode::NoRoom);
        for client in &mut silent[1..] {
            client.send(&client_frames::terminate(S));
            client.hear_the_end(TerminationCode::Finished);
        }
        firm.end();
    });
}

#[test]
fn short_lived_connections_leak_no_sockets() {
    const ROUNDS: u32 = 2_000;
    // A connection's slot is freed only once its negotiation is durable, so on a slow disk all may
    // be in use at once.
    let config = Config { connections_max: ROUNDS + 64, ..Config::default() };
    beside_a_healthy_client_on_one_thread_and_two(&config, |node| {
        let before = sockets(node);
        for round in 0..ROUNDS {
            let mut stream = TcpStream::connect(node.address).unwrap();
            match round % 4 {
                0 => {}
                1 => stream.write_all(&client_frames::negotiate(S)[..20]).unwrap(),
                2 => stream.write_all(&client_frames::negotiate(S)).unwrap(),
                _ => {
                    stream.write_all(&client_frames::terminate(S)).unwrap();
                    let mut rest = Vec::new();
                    stream.read_to_end(&mut rest).unwrap();
                    assert_eq!(rest.len(), client_frames::terminate(S).len());
                }
            }
        }
        let began = Instant::now();
        while sockets(node) > before {
            assert!(began.elapsed() < WITHIN, "{} sockets, {before} before", sockets(node));
            rest();
        }
    });
}

/// Sockets that the node has open.
fn sockets(node: &Node) -> usize {
    let files = std::fs::read_dir(format!("/proc/{}/fd", node.id())).unwrap();
    // Skip descriptors that are closed meanwhile.
    let targets = files.filter_map(|file| std::fs::read_link(file.ok()?.path()).ok());
    targets.filter(|target| target.to_string_lossy().starts_with("socket:")).count()
}
