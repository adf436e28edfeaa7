//! Golden bytes: the encoding of every frame must stay the same. The Python codec in tests/foreign
//! reads the same files.
//!
//! After an intended change, `GAVEL_GOLDEN=write cargo test -p gavel-wire golden::` rewrites
//! them; the difference is then reviewed like code.

use crate::samples;
use gavel_types::{
    AckRule, CancelReason, ExecCanceled, InstrumentNotice, Nanos, Price, Product, Report,
    SessionSlot, TICK_ROWS_MAX, TickRow, TickTable,
};
use gavel_wire::client::encode_ack_rule_request;
use gavel_wire::frame::split_server;
use gavel_wire::server::{
    MAX_SERVER_FRAME_BYTES, NoticeBody, RETOLD_GROWTH_MAX, Reads, SequencedBody, ServerMessage,
    copy_without_receive_times, decode_notice, decode_product, decode_receive_time,
    decode_settlement, encode_report, retell, retell_with_receive_time,
};
use std::collections::BTreeSet;
use std::path::PathBuf;

fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/golden")
}

/// Lower-case hex, 32 bytes a line.
fn hex(bytes: &[u8]) -> String {
    let line = |chunk: &[u8]| chunk.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    bytes.chunks(32).map(|chunk| line(chunk) + "\n").collect()
}

#[test]
fn frames_are_the_golden_bytes() {
    let mut frames: Vec<_> =
        samples::client_frames().into_iter().chain(samples::server_frames()).collect();
    let request = |out: &mut [u8]| encode_ack_rule_request(AckRule::Quorum, out);
    frames.push(("025_AckRuleRequest", samples::framed(64, request)));
    frames.push(("163_MassQuote", samples::quotes::mass_quote_frame(&samples::quotes::entries())));
    frames.extend(samples::notices::all().into_iter().map(|(name, _, frame)| (name, frame)));
    frames.extend(samples::ledger::funded().map(|(name, frame, _)| (name, frame)));
    let write = std::env::var("GAVEL_GOLDEN").is_ok_and(|value| value == "write");
    for (name, bytes) in &frames {
        let path = folder().join(format!("{name}.hex"));
        if write {
            std::fs::write(&path, hex(bytes)).unwrap();
        }
        let golden = std::fs::read_to_string(&path)
            .unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        assert_eq!(hex(bytes), golden, "{name}");
    }
    let names: BTreeSet<_> = frames.iter().map(|(name, _)| format!("{name}.hex")).collect();
    let found: BTreeSet<_> = std::fs::read_dir(folder())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    assert_eq!(found, names, "every golden file has its message");
}

/// The expected bytes are written by hand from the specifications, independently of our encoder.
#[test]
fn a_sequence_message_byte_by_byte() {
    let (_, frame) =
        samples::client_frames().into_iter().find(|(n, _)| *n == "008_Sequence").unwrap();
    let expected = [
        0, 0, 0, 22, 0xEB, 0x50, // SOFH, big endian: 6 + 8 + 8 bytes, SBE 1.0 little endian
        8, 0, 8, 0, 0x56, 0x47, 2,
        0, // blockLength 8, templateId 8, schemaId 18262, version 2
        10, 0, 0, 0, 0, 0, 0, 0, // NextSeqNo
    ];
    assert_eq!(frame, expected);
}

/// An order's expected bytes, also written by hand from the specifications.
#[test]
fn an_order_byte_by_byte() {
    let (_, frame) = samples::client_frames()
        .into_iter()
        .find(|(name, _)| *name == "100_NewOrderSingle_market")
        .unwrap();
    let mut expected = vec![0, 0, 0, 107, 0xEB, 0x50, 93, 0, 100, 0, 0x56, 0x47, 2, 0];
    expected.extend(1_100_001_u64.to_le_bytes()); // ClOrdID
    expected.extend([48, 0, 0, 0]); // SecurityID
    expected.extend(*b"213"); // Side Sell, OrdType Market, TimeInForce IOC
    expected.push(0); // ExecInst
    expected.extend(i64::MAX.to_le_bytes()); // Price: null
    expected.extend([38, 0, 0, 0, 0, 0, 0, 0]); // OrderQty
    expected.extend(i64::MAX.to_le_bytes()); // StopPx: null
    expected.extend([0; 8 * 4]); // MinQty, DisplayQty, ExpireTime, SMPID: null
    expected.extend([0; 4]); // Account
    expected.push(0); // SMPInstruction
    expected.extend(1_700_000_000_000_000_060_u64.to_le_bytes()); // TransactTime
    expected.extend([0; 8]); // CashOrderQty: null
    assert_eq!(frame, expected);
}

/// The bytes of a frame of an older version; None if that version has no such sample.
fn bytes_of(version: u8, name: &str) -> Option<Vec<u8>> {
    let folder = folder().with_file_name(format!("golden_version_{version}"));
    let text = std::fs::read_to_string(folder.join(format!("{name}.hex"))).ok()?;
    let text: String = text.split_whitespace().collect();
    let byte = |at: usize| u8::from_str_radix(&text[at..at + 2], 16).unwrap();
    let bytes: Vec<u8> = (0..text.len()).step_by(2).map(byte).collect();
    assert_eq!(bytes[12..14], [version, 0], "{name} is of version {version}");
    Some(bytes)
}

fn retold(frame: &[u8], reads: Reads) -> Vec<u8> {
    let mut bytes = frame.to_vec();
    bytes.resize(frame.len() + RETOLD_GROWTH_MAX, 0xC3);
    let length = retell(&mut bytes, reads);
    bytes.truncate(length);
    bytes
}

/// The files of these versions are never rewritten.
#[test]
fn reports_that_were_stored_in_versions_0_and_1_decode_and_convert_to_todays_bytes() {
    for version in [0, 1] {
        let mut files = 0;
        for (name, frame) in samples::server_frames() {
            let Some(stored) = bytes_of(version, name) else { continue };
            files += 1;
            assert_eq!(samples::decode_server(&stored), samples::decode_server(&frame), "{name}");
            assert_eq!(retold(&stored, Reads::Reports), frame, "{name}");
            assert_eq!(retold_for_version_6(&stored), retold_for_version_6(&frame), "{name}");
        }
        let folder = folder().with_file_name(format!("golden_version_{version}"));
        assert_eq!(files, std::fs::read_dir(folder).unwrap().count(), "every file is read");
    }
}

#[test]
fn a_frame_of_version_2_stays_as_it_is_for_a_client_of_that_version() {
    // The fills of the day are not stored, and only clients of version 6 ask for them.
    let is_stored = |(name, _): &(&str, _)| !name.contains("TradeCaptureReport");
    for (name, frame) in samples::server_frames().into_iter().filter(is_stored) {
        assert_eq!(retold(&frame, Reads::Reports), frame, "{name}");
    }
}

#[test]
fn a_notice_decodes_and_older_clients_get_a_stand_in_with_its_number() {
    for (name, body, frame) in samples::notices::all() {
        assert_eq!(decode_notice(&split_server(&frame).unwrap().unwrap()), Ok(body), "{name}");
        assert_eq!(retold(&frame, Reads::OrdersAndMoney) == frame, name < "160", "{name}");
        let is_read_by_3 =
            retold(&frame, Reads::Notices) == bytes_of(3, name).unwrap_or(frame.clone());
        assert_eq!(is_read_by_3, name < "140", "{name}");
        let stand_in = retold(&frame, Reads::Reports);
        let head = split_server(&stand_in).unwrap().unwrap();
        assert_eq!((head.template, head.version), (119, 2), "{name}");
        assert_eq!(samples::decode_server(&stand_in), samples::decode_server(&frame), "{name}");
    }
}

#[test]
fn a_funded_fill_or_bust_tells_its_money_and_is_a_plain_one_to_older_clients() {
    for (name, funded, plain) in samples::ledger::funded() {
        let [new, old] = [&funded, &plain].map(|it| split_server(it).unwrap().unwrap());
        assert_eq!(decode_settlement(&new), Some(samples::ledger::settlement()), "{name}");
        assert_eq!(decode_settlement(&old), None, "{name}");
        match decode_notice(&old) {
            Ok(bust) => assert_eq!(decode_notice(&new), Ok(bust)),
            Err(_) => assert_eq!(samples::decode_server(&funded), samples::decode_server(&plain)),
        }
        assert_eq!(retold(&funded, Reads::OrdersAndMoney), funded, "{name}");
        for reads in (2..=3).map(Reads::of) {
            assert_eq!(retold(&funded, reads), retold(&plain, reads), "{name} {reads:?}");
        }
    }
}

#[test]
fn a_definition_carries_a_tick_table_of_any_length_but_not_to_version_3() {
    let (name, body @ NoticeBody::Instrument(it), _) = samples::notices::all()[0] else {
        panic!("the first sample is an instrument")
    };
    let rows: [_; TICK_ROWS_MAX] = std::array::from_fn(|at| TickRow {
        from: Price((1 << 32) * at as i64),
        tick: Price(1 << at),
    });
    let old = bytes_of(3, name).unwrap();
    for count in 0..=TICK_ROWS_MAX {
        let ticks = TickTable::new("", &rows[..count]).unwrap_or_default();
        let product = Product { ticks, ..samples::notices::product() };
        let frame = samples::notices::definition(&it, &product);
        assert_eq!(decode_product(&split_server(&frame).unwrap().unwrap()), Some(product));
        assert_eq!((ticks.rows().len(), &retold(&frame, Reads::Notices)), (count, &old));
    }
    let old = split_server(&old).unwrap().unwrap();
    assert_eq!((decode_notice(&old), decode_product(&old)), (Ok(body), Some(Product::default())));
}

#[test]
fn a_definition_gives_the_next_legal_price_on_both_sides_of_zero() {
    let NoticeBody::Instrument(it) = samples::notices::all()[0].1 else {
        panic!("the first sample is an instrument")
    };
    let it = InstrumentNotice { price_min: Price(-22), price_max: Price(17), ..it };
    let rows =
        [(0, 2), (10, 5)].map(|(from, tick)| TickRow { from: Price(from), tick: Price(tick) });
    let product = Product { ticks: TickTable::new("", &rows).unwrap(), ..Product::default() };
    let legal = [-20, -15, -10, -8, -6, -4, -2, 0, 2, 4, 6, 8, 10, 15].map(Price);
    for price in (-30..30).chain([i64::MIN, i64::MAX]).map(Price) {
        assert_eq!(it.price_above(&product, price), legal.into_iter().find(|it| *it > price));
        assert_eq!(it.price_below(&product, price), legal.into_iter().rfind(|it| *it < price));
    }
    let mut funded = product;
    funded.contract.funding.base.id = gavel_types::AssetId(1);
    assert_eq!(it.price_above(&funded, Price(-2)), Some(Price(2)));
    assert_eq!(it.price_below(&funded, Price(2)), Some(Price(-2)));
}

fn retold_for_version_6(frame: &[u8]) -> Vec<u8> {
    let mut bytes = [frame, &[0xC3; RETOLD_GROWTH_MAX]].concat();
    let length = retell_with_receive_time(&mut bytes);
    bytes[..length].to_vec()
}

#[test]
fn an_answer_ends_with_its_receive_time_only_for_version_6() {
    const RECEIVED: Nanos = Nanos(1_700_000_000_000_000_007);
    let mut templates = BTreeSet::new();
    let mut all_golden = Vec::new();
    let mut all_timed = Vec::new();
    for (name, golden) in samples::server_frames() {
        let ServerMessage::Sequenced(message) = samples::decode_server(&golden) else { continue };
        let mut parts = samples::parts_of(&message);
        parts[0].set_received(RECEIVED);
        let encode = |out: &mut [u8]| encode_report(&parts, &message.envelope, out);
        let timed = samples::framed(MAX_SERVER_FRAME_BYTES, encode);
        assert_eq!(samples::decode_server(&timed), ServerMessage::Sequenced(message), "{name}");
        for reads in (2..=5).map(Reads::of) {
            assert_eq!(retold(&timed, reads), retold(&golden, reads), "{name}");
        }
        let frame = split_server(&timed).unwrap().unwrap();
        if decode_receive_time(&frame) == Some(RECEIVED) {
            templates.insert(frame.template);
            assert_eq!(frame.block, [&golden[14..], &RECEIVED.0.to_le_bytes()].concat(), "{name}");
            assert_eq!(retold_for_version_6(&timed), timed, "{name}");
            let with_null = [&timed[..golden.len()], &[0; 8]].concat();
            assert_eq!(retold_for_version_6(&golden), with_null, "{name}");
        }
        all_golden.extend_from_slice(&golden);
        all_timed.extend_from_slice(&timed);
    }
    assert_eq!(Vec::from_iter(templates), [110, 112, 113, 114, 117, 119]);
    let mut out = vec![0; all_timed.len()];
    let copied = copy_without_receive_times(&all_timed, &mut out);
    assert_eq!(copied.read_bytes, all_timed.len());
    assert_eq!(out[..copied.written_bytes], all_golden);
}

#[test]
fn a_lack_of_funds_is_a_price_band_for_clients_before_version_6() {
    assert_older_clients_get(CancelReason::PriceBand, |it| it.with_lack_of_funds(true));
}

#[test]
fn a_split_is_a_kill_switch_for_clients_before_version_6() {
    assert_older_clients_get(CancelReason::Killed, ExecCanceled::for_split);
}

fn assert_older_clients_get(reason: CancelReason, mark: fn(ExecCanceled) -> ExecCanceled) {
    let mut cancels = 0;
    for (name, golden) in samples::server_frames() {
        let ServerMessage::Sequenced(message) = samples::decode_server(&golden) else { continue };
        let SequencedBody::Canceled(mut body) = message.body else { continue };
        body.order.detail = reason.code();
        let frame_of = |body| {
            let report = samples::parts_of(&message)[0];
            let parts = [Report::exec_canceled(report.stamp, SessionSlot(3), &body)];
            let encode = |out: &mut [u8]| encode_report(&parts, &message.envelope, out);
            samples::framed(MAX_SERVER_FRAME_BYTES, encode)
        };
        let new = frame_of(mark(body));
        let old = frame_of(body);
        let ServerMessage::Sequenced(read) = samples::decode_server(&new) else { panic!("{name}") };
        let SequencedBody::Canceled(read) = read.body else { panic!("{name}") };
        assert_eq!(read.order.reserved, mark(body).order.reserved, "{name}");
        for reads in (2..=5).map(Reads::of) {
            assert_eq!(retold(&new, reads), retold(&old, reads), "{name}");
        }
        let mut out = vec![0; new.len()];
        let copied = copy_without_receive_times(&new, &mut out);
        assert_eq!(out[..copied.written_bytes], retold(&old, Reads::Reports), "{name}");
        cancels += 1;
    }
    assert!(cancels > 0);
}

#[test]
fn only_a_client_of_version_6_gets_the_mark_of_an_auction() {
    let mut fills = 0;
    for (name, golden) in samples::server_frames() {
        let ServerMessage::Sequenced(message) = samples::decode_server(&golden) else { continue };
        let SequencedBody::Trade(mut body) = message.body else { continue };
        body.order.detail = b'N';
        let stamp = samples::parts_of(&message)[0].stamp;
        let parts = [Report::exec_trade(stamp, SessionSlot(3), &body.with_auction(true))];
        let encode = |out: &mut [u8]| encode_report(&parts, &message.envelope, out);
        let frame = samples::framed(MAX_SERVER_FRAME_BYTES, encode);
        let is_auction = |frame: Vec<u8>| match samples::decode_server(&frame) {
            ServerMessage::Sequenced(it) => {
                matches!(it.body, SequencedBody::Trade(it) if it.is_auction())
            }
            _ => false,
        };
        assert!(is_auction(retold_for_version_6(&frame)), "{name}");
        assert!(!is_auction(retold(&frame, Reads::OrdersAndMoney)), "{name}");
        fills += 1;
    }
    assert!(fills > 0);
}
