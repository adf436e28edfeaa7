use super::*;
use bolero::{TypeGenerator, check};

fn append() -> (Append, Vec<LogRecord>) {
    let mut runs = Runs::one(TermRun { first_index: Index(8), term: Term(3) });
    assert!(runs.push(TermRun { first_index: Index(10), term: Term(5) }));
    let prev = LogId { term: Term(2), index: Index(7) };
    let record = |(index, term)| {
        let mut record = END_OF_TERM;
        record.stamp.index = Index(index);
        record.stamp.term = Term(term);
        record
    };
    let records = [(8, 3), (9, 3), (10, 5)].map(record).to_vec();
    (Append { prev, last: Index(10), runs, commit: Index(6) }, records)
}

fn bodies() -> Vec<Body> {
    let mark = LogId { term: Term(4), index: Index(9) };
    let progress = Progress { received: Index(9), durable: Index(3) };
    let (append, _) = append();
    alloc::vec![
        Body::PreVote { next_term: Term(5), last: mark },
        Body::PreVoteAnswer { next_term: Term(5), granted: true },
        Body::Vote { last: mark, is_transfer: true },
        Body::VoteAnswer { granted: false, lease_term: Term(u64::MAX) },
        Body::Append(append),
        Body::AppendAck(progress),
        Body::AppendReject { prev: Index(7), last: Index(8), held: Index(9), runs: append.runs },
        Body::Heartbeat {
            round: 3,
            commit: Index(5),
            durable: Index(7),
            is_open: true,
            barred: NodeSet::of(&[3, 31]),
            config: Index(2),
        },
        Body::HeartbeatAck { round: 3, progress, last: Index(11) },
        Body::Snapshot { mark },
        Body::TimeoutNow,
        Body::LeaseReleased,
        Body::Read { context: u64::MAX, kind: ReadKind::Index },
        Body::ReadAnswer { context: 1, index: None },
        Body::ReadAnswer { context: 1, index: Some(Index(0)) },
        Body::TermOver,
    ]
}

fn message(body: Body) -> Message {
    Message {
        from: NodeId(1),
        to: NodeId(2),
        generation: ClusterGeneration(3),
        disk: DiskId(4),
        incarnation: Incarnation(5),
        term: Term(6),
        body,
    }
}

/// The sample append up to its record `count`, packed.
fn packed(with: &mut Packed, count: usize) -> Vec<u8> {
    let (mut append, records) = append();
    if count < records.len() {
        append.runs = Runs::one(append.runs.as_slice()[0]);
        append.last = records[count - 1].stamp.index;
    }
    let mut head = Head::of(&message(Body::Append(append)));
    let body = with.body(&mut head, &records[..count]);
    [head.bytes(), body].concat()
}

fn bytes(body: Body) -> Vec<u8> {
    let mut bytes = Head::of(&message(body)).bytes().to_vec();
    if let Body::Append(_) = body {
        bytes.extend_from_slice(Packed::new().plain_body(&append().1));
    }
    bytes
}

#[test]
fn every_message_round_trips_through_a_frame() {
    let mut room = Unpacked::new();
    for body in bodies() {
        let bytes = bytes(body);
        let frame = Frame::read(&bytes, &mut room).expect("it was written so");
        assert_eq!(frame.msg.body, body);
        assert_eq!((frame.msg.from, frame.msg.term), (NodeId(1), Term(6)));
        for len in 0..bytes.len() {
            assert!(Frame::read(&bytes[..len], &mut room).is_err(), "{body:?} cut to {len}");
        }
    }
    let bytes = bytes(Body::Append(append().0));
    let frame = Frame::read(&bytes, &mut room).expect("it was written so");
    assert_eq!(frame.records, append().1);
}

#[test]
fn a_packed_append_is_shorter_and_has_the_same_records() {
    let mut with = Packed::new();
    let mut room = Unpacked::new();
    for count in [3, 3, 2, 3] {
        let bytes = packed(&mut with, count);
        assert!(bytes.len() < 2 * LogRecord::BASE_BYTES);
        assert_eq!(Frame::read(&bytes, &mut room).unwrap().records, &append().1[..count]);
        assert!((0..bytes.len()).all(|len| Frame::read(&bytes[..len], &mut room).is_err()));
    }
}

#[test]
fn receive_times_reach_a_follower_and_do_not_stay_for_the_next_append() {
    let mut room = Unpacked::new();
    for is_packed in [false, true] {
        for received in [77, 0] {
            let (append, mut records) = append();
            records[1].command.received.0 = received;
            let mut head = Head::of(&message(Body::Append(append)));
            let mut with = Packed::new();
            let body = match is_packed {
                true => with.body(&mut head, &records),
                false => with.plain_body(&records),
            };
            let bytes = [head.bytes(), body].concat();
            assert_eq!(Frame::read(&bytes, &mut room).unwrap().records, records);
        }
    }
}

#[test]
fn records_without_receive_times_are_sent_as_older_builds_read_them() {
    let (append, records) = append();
    let mut head = Head::of(&message(Body::Append(append)));
    let mut with = Packed::new();
    let mut unpacked = [0; 3 * 128];
    Unpacker::default().unpack(with.body(&mut head, &records), &mut unpacked).unwrap();
    assert_eq!(with.plain_body(&records), unpacked);
}

// Records enter the log unchanged, so they must match the header.
#[test]
fn records_of_another_place_or_term_are_refused() {
    let mut room = Unpacked::new();
    let good = bytes(Body::Append(append().0));
    let first = good.len() - 3 * LogRecord::BASE_BYTES;
    for at in [
        first,
        first + 8,
        good.len() - 1,
        first + LogRecord::BASE_BYTES,
        first + 2 * LogRecord::BASE_BYTES + 8,
    ] {
        let mut bad = good.clone();
        bad[at] ^= 1;
        assert_eq!(Frame::read(&bad, &mut room).unwrap_err(), BadFrame::Records);
    }
    let mut bad = good;
    bad[0] = PACKED_VERSION + 1;
    assert_eq!(Frame::read(&bad, &mut room).unwrap_err(), BadFrame::Version(PACKED_VERSION + 1));
}

/// A frame with some bytes changed.
#[derive(Clone, Debug, TypeGenerator)]
struct Spoilt {
    sample: u8,
    changes: Vec<(u16, u8)>,
    cut: Option<u16>,
}

// Decoding never panics, and a decoded frame encodes to the same bytes.
#[test]
fn any_bytes_are_understood_or_refused() {
    let mut samples: Vec<Vec<u8>> = bodies().into_iter().map(bytes).collect();
    samples.push(packed(&mut Packed::new(), 3));
    check!().with_type::<Spoilt>().for_each(|spoilt| {
        let mut bytes = samples[usize::from(spoilt.sample) % samples.len()].clone();
        for &(at, value) in spoilt.changes.iter().take(4) {
            let at = usize::from(at) % bytes.len();
            bytes[at] = value;
        }
        if let Some(cut) = spoilt.cut {
            bytes.truncate(usize::from(cut) % bytes.len() + 1);
        }
        if let Ok(frame) = Frame::read(&bytes, &mut Unpacked::new()) {
            let head = Head::of(frame.msg);
            let (read, body) = bytes.split_at(head.bytes().len());
            assert_eq!(head.bytes()[1..], read[1..]);
            assert!(read[0] == PACKED_VERSION || Packed::new().plain_body(frame.records) == body);
        }
    });
}
