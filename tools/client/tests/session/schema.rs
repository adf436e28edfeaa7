//! The schema and the acknowledgement rule that a client asks for.

use crate::client_side::{ClientSide, config, last, order};
use crate::scripted::{ack, negotiated};
use gavel_client::initiator::Initiator;
use gavel_client::{Checkpoint, ClientConfig};
use gavel_types::{AckRule, SeqNo};
use gavel_wire::client::{ClientMessage, decode_ack_rule_request, is_memory_request};
use gavel_wire::frame::{SCHEMA_VERSION, split};

#[derive(Debug, PartialEq)]
enum Asked {
    Nothing,
    Memory,
    Rule(AckRule),
}

/// The rule that a client asks for after these choices, and its Establish's version.
fn opening(choose: impl FnOnce(&mut Initiator)) -> (Asked, u16) {
    let mut client = ClientSide::new(&config());
    choose(&mut client.initiator);
    client.connect();
    client.sent();
    client.receive(&negotiated()).unwrap();
    let bytes = client.initiator.transmit();
    let first = split(bytes).unwrap().unwrap();
    let establish = split(&bytes[first.whole_bytes..]).unwrap().unwrap_or(first);
    let asked = match decode_ack_rule_request(&first) {
        Some(rule) => Asked::Rule(rule),
        None if is_memory_request(&first) => Asked::Memory,
        None => Asked::Nothing,
    };
    (asked, establish.version)
}

#[test]
fn a_client_speaks_todays_schema_and_accepts_memory_only_if_told_to() {
    assert_eq!(opening(|_| {}), (Asked::Nothing, SCHEMA_VERSION));
    assert_eq!(opening(Initiator::accept_memory), (Asked::Memory, SCHEMA_VERSION));
    let held = opening(|client| {
        client.accept_memory();
        client.require_ack(AckRule::Held);
    });
    assert_eq!(held, (Asked::Rule(AckRule::Held), SCHEMA_VERSION));
}

#[test]
fn a_client_of_an_older_schema_names_it_and_sends_no_request_for_memory() {
    for version in 2..=5 {
        let opened = opening(|client| {
            client.speak_schema(version);
            client.accept_memory();
        });
        assert_eq!(opened, (Asked::Nothing, version));
    }
}

/// An older Establish skips the numbers that never reached the node. Today's needs a Sequence.
#[test]
fn a_resumed_client_keeps_its_checkpoints_number_under_every_schema() {
    for version in 2..=SCHEMA_VERSION {
        let resume = Some(Checkpoint { next_seq: SeqNo(11), last: last(1, 107, 7) });
        let mut client = ClientSide::new(&ClientConfig { resume, ..config() });
        client.initiator.speak_schema(version);
        client.connect();
        client.sent();
        client.receive(&ack(8, 9)).unwrap();
        let skip = (version >= 6).then_some(ClientMessage::Sequence { next_seq: SeqNo(11) });
        assert_eq!(client.sent(), skip.as_slice(), "version {version}");
        assert_eq!(client.submit(&order(1)), SeqNo(11));
    }
}
