//! Plays the transcripts of docs/clients/protocol.md against a real cluster, and checks the page's
//! signatures. `GAVEL_GOLDEN=write` records the transcripts anew.
//!
//! The client's frames are built from the schema alone, as the page's reader builds them.

use ed25519_dalek::{Signature, Signer, SigningKey};
use gavel_drills::certify::venue::{ACCOUNT, SYMBOL, Venue};
use gavel_text::hex;
use gavel_wire::frame::{self, PREAMBLE_BYTES};
use gavel_wire::{client, server};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::ops::Range;
use std::time::Duration;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/clients/protocol.md");
const SCHEMA: &str = include_str!("../../../../engine/wire/schema/gavel.xml");
const HEADINGS: [&str; 3] = ["### A logon", "### A failover", "### A rollback"];
const PATIENCE: Duration = Duration::from_secs(30);
const BYTES_PER_LINE: usize = 64;

/// The fields that a transcript spells out.
const SHOWN: &str = "MsgSeqNum LogIndex LogTerm PossResend ClOrdID Price OrderQty NextSeqNo \
    NextExpectedSeqNo LastTerm LastIndex LastSeqNum KeepaliveInterval FromSeqNo Count Code \
    PrimaryPort";
/// The fields that differ from run to run, as TermRuns do.
const VARYING: &str = "Nonce Signature LogIndex LogTerm TransactTime SenderTerm CommitIndex \
    ReceiveTime LastTerm LastIndex PrimaryPort PrimaryTerm Generation";

fn attribute<'a>(element: &'a str, name: &str) -> &'a str {
    element.split_once(&format!(" {name}=\"")).unwrap().1.split_once('"').unwrap().0
}

struct Field {
    name: &'static str,
    kind: &'static str,
    /// Its place in a frame.
    bytes: Range<usize>,
}

/// A frame, and its message's element in the schema.
#[derive(Clone)]
struct Message {
    element: &'static str,
    bytes: Vec<u8>,
}

impl Message {
    fn element(key: &str, value: &str) -> &'static str {
        let mut elements = SCHEMA.split("<sbe:message").skip(2);
        elements.find(|element| attribute(element, key) == value).unwrap()
    }

    /// A message whose fields are all 0.
    fn new(name: &str) -> Self {
        let element = Self::element("name", name);
        let [block, id] = ["blockLength", "id"].map(|it| attribute(element, it).parse().unwrap());
        let length = PREAMBLE_BYTES + usize::from(block);
        let mut bytes = [&(length as u32).to_be_bytes()[..], &[0xEB, 0x50]].concat();
        bytes.extend([block, id, 18262, 6].map(u16::to_le_bytes).as_flattened());
        bytes.resize(length, 0);
        Self { element, bytes }
    }

    fn parse(bytes: Vec<u8>) -> Self {
        let template = frame::split_server(&bytes).unwrap().unwrap().template;
        Self { element: Self::element("id", &template.to_string()), bytes }
    }

    fn name(&self) -> &'static str {
        attribute(self.element, "name")
    }

    fn block_end(&self) -> usize {
        PREAMBLE_BYTES + attribute(self.element, "blockLength").parse::<usize>().unwrap()
    }

    fn fields(&self) -> Vec<Field> {
        let block = self.element.split("<group").next().unwrap();
        let elements: Vec<_> = block.split("<field").skip(1).collect();
        let start = |it: &str| PREAMBLE_BYTES + attribute(it, "offset").parse::<usize>().unwrap();
        let ends = elements.iter().skip(1).map(|it| start(it)).chain([self.block_end()]);
        let field = |(it, end): (&&'static str, usize)| Field {
            name: attribute(it, "name"),
            kind: attribute(it, "type"),
            bytes: start(it)..end,
        };
        elements.iter().zip(ends).map(field).collect()
    }

    fn place(&self, name: &str) -> Range<usize> {
        self.fields().into_iter().find(|field| field.name == name).unwrap().bytes
    }

    fn field(&self, name: &str) -> &[u8] {
        &self.bytes[self.place(name)]
    }

    fn with_bytes(mut self, name: &str, value: &[u8]) -> Self {
        let place = self.place(name);
        self.bytes[place.clone()].copy_from_slice(&value[..place.len()]);
        self
    }

    fn with(self, name: &str, value: u64) -> Self {
        self.with_bytes(name, &value.to_le_bytes())
    }

    /// The bytes that the signature of this Negotiate or Establish covers.
    fn signed_bytes(&self, nonce: &[u8]) -> Vec<u8> {
        let template = &self.bytes[8..10];
        [b"GAVEL-SESSION-01", nonce, self.field("SessionID"), self.field("Timestamp"), template]
            .concat()
    }

    /// The frame without what differs from run to run.
    fn constant_part(&self) -> String {
        let mut bytes = self.bytes[..self.block_end()].to_vec();
        let varies = |field: &Field| VARYING.split(' ').any(|name| name == field.name);
        self.fields().into_iter().filter(varies).for_each(|field| bytes[field.bytes].fill(0));
        // The frame's length depends on the number of TermRuns.
        format!("{} {}", self.name(), hex(&bytes[size_of::<u32>()..]))
    }

    fn text(&self, sender: char) -> String {
        let mut text = format!("{sender} {}", self.name());
        for field in self.fields().iter().filter(|it| SHOWN.split(' ').any(|name| name == it.name))
        {
            let value = number(&self.bytes[field.bytes.clone()]).to_string();
            text += &format!(" {}={}", field.name, code_name(field.kind, &value).unwrap_or(&value));
        }
        // The only group of these messages is TermRuns.
        for run in self.bytes.get(self.block_end() + 4..).unwrap_or_default().chunks(16) {
            text +=
                &format!("\n    RunTerm={} FirstIndex={}", number(&run[..8]), number(&run[8..]));
        }
        let (headers, body) = self.bytes.split_at(PREAMBLE_BYTES);
        text += &format!("\n    {}\n", hex(headers));
        for line in body.chunks(BYTES_PER_LINE) {
            text += &format!("    {}\n", line.chunks(8).map(hex).collect::<Vec<_>>().join(" "));
        }
        text
    }
}

fn number(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte))
}

fn code_name(enumeration: &str, value: &str) -> Option<&'static str> {
    let (_, rest) = SCHEMA.split_once(&format!("<enum name=\"{enumeration}\""))?;
    let line = rest.lines().find(|line| line.contains(&format!(">{value}<")))?;
    Some(attribute(line, "name"))
}

fn unhex(text: &str) -> Vec<u8> {
    let digits: String = text.split_whitespace().collect();
    let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
    (0..digits.len()).step_by(2).map(byte).collect()
}

/// The place of the first block of text after a heading.
fn block_after(page: &str, heading: &str) -> Range<usize> {
    let fence = "```text\n";
    let section = page.find(heading).unwrap();
    let start = section + page[section..].find(fence).unwrap() + fence.len();
    start..start + page[start..].find("```").unwrap()
}

/// The value of a line of the page's test signature.
fn example<'a>(page: &'a str, name: &str) -> &'a str {
    let block = &page[block_after(page, "## Keys and signatures")];
    block.lines().find_map(|line| line.strip_prefix(name)).unwrap().trim()
}

fn example_key(page: &str) -> SigningKey {
    SigningKey::from_bytes(&unhex(example(page, "seed")).try_into().unwrap())
}

/// A message with the example's SessionID and Timestamp.
fn example_message(page: &str, name: &str) -> Message {
    let message = Message::new(name).with_bytes("SessionID", &unhex(example(page, "SessionID")));
    message.with("Timestamp", example(page, "Timestamp").parse().unwrap())
}

enum Entry {
    Remark(String),
    Frame(char, Message),
}

impl Entry {
    fn text(&self) -> String {
        match self {
            Self::Remark(text) => format!("{text}\n"),
            Self::Frame(sender, message) => message.text(*sender),
        }
    }

    fn constant_part(&self) -> String {
        match self {
            Self::Remark(text) => text.clone(),
            Self::Frame(sender, message) => format!("{sender} {}", message.constant_part()),
        }
    }
}

/// Reads a transcript by its bytes alone.
fn parse(transcript: &str) -> Vec<Entry> {
    let mut entries = Vec::new();
    let mut lines = transcript.lines().peekable();
    while let Some(first) = lines.next() {
        let indented = std::iter::from_fn(|| lines.next_if(|line| line.starts_with(' ')));
        let bytes = indented.filter(|line| !line.contains('=')).flat_map(unhex).collect();
        entries.push(match first.chars().next() {
            Some(sender @ ('<' | '>')) => Entry::Frame(sender, Message::parse(bytes)),
            _ => Entry::Remark(first.into()),
        });
    }
    entries
}

/// A client that notes each frame.
struct Recorder<'a> {
    page: &'a str,
    socket: Option<TcpStream>,
    nonce: Vec<u8>,
    entries: Vec<Entry>,
}

impl Recorder<'_> {
    fn remark(&mut self, text: &str) {
        self.entries.push(Entry::Remark(format!("# {text}")));
    }

    fn connect(&mut self, addr: SocketAddr, remark: &str) {
        self.remark(remark);
        let socket = TcpStream::connect(addr).unwrap();
        socket.set_read_timeout(Some(PATIENCE)).unwrap();
        self.socket = Some(socket);
        self.nonce = self.receive("Challenge").field("Nonce").to_vec();
    }

    fn send(&mut self, message: Message) {
        self.socket.as_ref().unwrap().write_all(&message.bytes).unwrap();
        self.entries.push(Entry::Frame('>', message));
    }

    fn receive(&mut self, name: &str) -> Message {
        let mut socket = self.socket.as_ref().unwrap();
        let mut length = [0; 4];
        socket.read_exact(&mut length).unwrap();
        let mut bytes = length.to_vec();
        bytes.resize(u32::from_be_bytes(length) as usize, 0);
        socket.read_exact(&mut bytes[length.len()..]).unwrap();
        let message = Message::parse(bytes);
        if message.name() == "Sequence" {
            return self.receive(name);
        }
        assert_eq!(message.name(), name, "{}", message.text('<'));
        self.entries.push(Entry::Frame('<', message.clone()));
        message
    }

    fn send_signed(&mut self, message: Message) {
        let key = example_key(self.page);
        let signature = key.sign(&message.signed_bytes(&self.nonce)).to_bytes();
        let message = message.with_bytes("PublicKey", key.verifying_key().as_bytes());
        self.send(message.with_bytes("Signature", &signature));
    }

    fn establish(&mut self, next: u64, last: Option<&Message>) {
        let mut message = example_message(self.page, "Establish");
        message = message.with("KeepaliveInterval", 10_000).with("NextSeqNo", next);
        if let Some(report) = last {
            message = message.with_bytes("LastSeqNum", report.field("MsgSeqNum"));
            message = message.with_bytes("LastIndex", report.field("LogIndex"));
            message = message.with_bytes("LastTerm", report.field("LogTerm"));
        }
        self.send_signed(message);
    }

    fn sequence(&mut self, next: u64) {
        self.send(Message::new("Sequence").with("NextSeqNo", next));
    }

    /// Buys 10 at 100, good till cancelled.
    fn order(&mut self, id: u64) {
        let order = Message::new("NewOrderSingle")
            .with("ClOrdID", id)
            .with("SecurityID", SYMBOL.0.into())
            .with("Account", ACCOUNT.0.into())
            .with_bytes("Side", b"1")
            .with_bytes("OrdType", b"2")
            .with_bytes("TimeInForce", b"1")
            .with("Price", 100_000_000_000)
            .with("OrderQty", 10)
            .with("StopPx", i64::MAX as u64);
        self.send(order);
    }

    /// Returns the session's first report.
    fn log_on(&mut self, venue: &Venue) -> Message {
        self.connect(venue.leader().unwrap(), "The client connects to the leader.");
        self.send_signed(example_message(self.page, "Negotiate").with("ClientFlow", 1));
        self.receive("NegotiationResponse");
        self.establish(1, None);
        self.receive("EstablishmentAck");
        self.sequence(1);
        self.remark("Request 1 buys 10 of instrument 1 at 100 for account 1, good till cancelled.");
        self.order(101);
        self.receive("ExecutionReportNew")
    }

    /// Returns the session's last report.
    fn fail_over(&mut self, venue: &mut Venue, first: &Message) -> Message {
        self.order(102);
        self.receive("ExecutionReportNew");
        self.entries.pop();
        self.remark(
            "The leader handles that request 2, and dies. Its answer and request 3 are lost.",
        );
        let dead = venue.kill_leader().unwrap();
        let leader = venue.leader().unwrap();
        let standby = venue.addrs().into_iter().find(|it| ![dead, leader].contains(it)).unwrap();
        self.connect(standby, "The client connects to the next node, which is a standby.");
        self.establish(2, Some(first));
        assert_eq!(self.receive("Redirect").field("PrimaryPort"), leader.port().to_le_bytes());
        self.connect(leader, "The client connects to the new leader.");
        self.establish(2, Some(first));
        self.receive("EstablishmentAck");
        self.remark("The client lacks report 2, and the node lacks request 3.");
        let request = example_message(self.page, "RetransmitRequest");
        self.send(request.with("FromSeqNo", 2).with("Count", 1));
        self.receive("Retransmission");
        self.receive("ExecutionReportNew");
        self.sequence(3);
        self.order(103);
        self.receive("ExecutionReportNew")
    }

    fn roll_back(&mut self, venue: &mut Venue, [first, last]: [&Message; 2]) {
        self.remark("The venue is restored from a backup that was taken after report 1.");
        venue.destroy().unwrap();
        venue.restore("backup").unwrap();
        let leader = venue.leader().unwrap();
        self.connect(leader, "The client connects to the leader.");
        self.establish(4, Some(last));
        self.receive("EstablishmentReject");
        self.connect(
            leader,
            "Reports 2 and 3 are void. The client keeps report 1, and reconnects.",
        );
        self.establish(4, Some(first));
        self.receive("EstablishmentAck");
        self.remark("The client skips requests 2 and 3. The confirmation is the new report 2.");
        self.sequence(4);
        self.receive("NotApplied");
    }
}

fn record(page: &str) -> [Vec<Entry>; 3] {
    let binary = env!("CARGO_BIN_EXE_gavel").as_ref();
    let mut venue = Venue::open(binary, example_key(page).as_bytes()).unwrap();
    let mut client = Recorder { page, socket: None, nonce: Vec::new(), entries: Vec::new() };
    let first = client.log_on(&venue);
    let logon = std::mem::take(&mut client.entries);
    venue.back_up("backup").unwrap();
    let last = client.fail_over(&mut venue, &first);
    let failover = std::mem::take(&mut client.entries);
    client.roll_back(&mut venue, [&first, &last]);
    [logon, failover, client.entries]
}

#[test]
fn a_real_cluster_answers_as_the_page_says() {
    let mut page = std::fs::read_to_string(PAGE).unwrap();
    for (heading, entries) in HEADINGS.into_iter().zip(record(&page)) {
        if std::env::var("GAVEL_GOLDEN").is_ok_and(|it| it == "write") {
            let text: String = entries.iter().map(Entry::text).collect();
            page.replace_range(block_after(&page, heading), &text);
            std::fs::write(PAGE, &page).unwrap();
        }
        let written = parse(&page[block_after(&page, heading)]);
        let parts = |it: &[Entry]| it.iter().map(Entry::constant_part).collect::<Vec<_>>();
        assert_eq!(parts(&written), parts(&entries), "{heading}");
    }
}

#[test]
fn the_pages_bytes_are_valid_signed_and_what_their_lines_say() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let key = example_key(&page).verifying_key();
    for heading in HEADINGS {
        let transcript = &page[block_after(&page, heading)];
        let entries = parse(transcript);
        assert_eq!(entries.iter().map(Entry::text).collect::<String>(), transcript);
        let mut nonce = Vec::new();
        for entry in &entries {
            let Entry::Frame(sender, message) = entry else { continue };
            let frame = frame::split_server(&message.bytes).unwrap().unwrap();
            assert_eq!(frame.whole_bytes, message.bytes.len());
            match sender {
                '>' => drop(client::decode(&frame).unwrap()),
                _ => drop(server::decode(&frame).unwrap()),
            }
            match message.name() {
                "Challenge" => nonce = message.field("Nonce").to_vec(),
                "Negotiate" | "Establish" => {
                    let signature = Signature::from_slice(message.field("Signature")).unwrap();
                    key.verify_strict(&message.signed_bytes(&nonce), &signature).unwrap();
                }
                _ => {}
            }
        }
        assert!(!nonce.is_empty(), "{heading} has a connection");
    }
}

#[test]
fn the_test_signature_is_right() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let key = gavel_client::Key::from_text(example(&page, "seed")).unwrap();
    assert_eq!(hex(&key.public()), example(&page, "PublicKey"));
    let signed = example_message(&page, "Negotiate").signed_bytes(&unhex(example(&page, "Nonce")));
    assert_eq!(hex(&example_key(&page).sign(&signed).to_bytes()), example(&page, "Signature"));
    let block = &page[block_after(&page, "Inside TLS, the same Negotiate")];
    let [fingerprint, signature] = [1, 3].map(|at| block.split_whitespace().nth(at).unwrap());
    let bound = [signed, unhex(fingerprint)].concat();
    assert_eq!(hex(&example_key(&page).sign(&bound).to_bytes()), signature);
}
