//! Numbers, times, framing, the message log and Logons; and the fuzz targets.

use super::{Rig, START_NS, frame, time_text};
use crate::codec::{BadDecimal, Message, Put, Split, decimal, split, timestamp, validate};
use crate::drop_copy::Copier;
use crate::{BadLogon, Close, Logon, MESSAGE_BYTES_MAX, Report, SECOND_NS, Version, for_log};
use gavel_types::{Nanos, Price, Side, Stamp};

#[test]
fn a_decimal_is_read_in_every_spelling_and_never_rounded() {
    for (text, scale, units) in
        [(".23", 2, 23), ("23.", 0, 23), ("00023.230", 2, 2_323), ("-1.5", 9, -1_500_000_000)]
    {
        assert_eq!(decimal(text.as_bytes(), scale), Ok(units), "{text}");
    }
    assert_eq!(decimal(b"1.02", 0), Err(BadDecimal::TooFine));
    assert_eq!(decimal(b"18446744073709551616", 0), Err(BadDecimal::TooLarge));
    assert_eq!(decimal(b"19", 18), Err(BadDecimal::TooLarge));
    for text in ["", ".", "-", "+1", "1e3", "1.2.3", "1,5", " 1", "--1"] {
        assert_eq!(decimal(text.as_bytes(), 9), Err(BadDecimal::Format), "{text}");
    }
    let mut out = Vec::new();
    for price in [0, 100_000_000_000, 10_050_000_000, -1] {
        out.price(44, Price(price));
    }
    assert_eq!(out, b"44=0\x0144=100\x0144=10.05\x0144=-0.000000001\x01");
}

#[test]
fn fields_are_written_as_format_does_and_found_as_a_scan_does() {
    let mut bytes = b"8=FIX.4.4\x019=0\x0135=D\x01".to_vec();
    for tag in (0..1_200).chain([i32::MAX]) {
        let value = 10_u64.saturating_pow(tag as u32 % 21) - tag as u64 % 2;
        assert_eq!(Vec::new().number(tag, value), format!("{tag}={value}\x01").as_bytes());
        if tag % 4 == 0 {
            bytes.number(tag % 1_100, value);
        }
    }
    let mut fields = Vec::new();
    let message = Message::read(bytes.number(10, 0), &mut fields).unwrap();
    for tag in -300..1_500 {
        let first = message.fields.iter().find(|it| it.tag == tag);
        assert_eq!(message.get(tag), first.map(|it| message.value(it)), "{tag}");
    }
}

#[test]
fn times_are_read_and_written_on_every_day_until_2400() {
    assert_eq!(time_text(Nanos(START_NS + 7_900_000)), "20260621-12:00:00.007");
    assert_eq!(time_text(Nanos(951_868_799 * SECOND_NS)), "20000229-23:59:59.000");
    assert_eq!(timestamp(b"20260621-12:00:00.123456789012"), Some(Nanos(START_NS + 123_456_789)));
    for day in 0..157_000 {
        let time = Nanos(day * 86_400 * SECOND_NS);
        assert_eq!(timestamp(time_text(time).as_bytes()), Some(time));
    }
    for text in ["20260621", "21000229-12:00:00", "20260631-12:00:00", "20260621-24:00:00"] {
        assert_eq!(timestamp(text.as_bytes()), None, "{text}");
    }
    assert_eq!(timestamp(b"20260621-12:00:00."), None);
}

#[test]
fn a_message_is_read_byte_by_byte_and_after_garbage() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let garbage = b"\r\n8=FI8=FIX.4.4\x019=x\x018=FIX.4.4\x019=0\x0110=\x01";
    for byte in garbage.iter().chain(&rig.message(2, "1|112=A")) {
        rig.write(&[*byte]);
    }
    rig.expect("35=0|112=A");
    rig.write(&b"8=FIX.4.4\x019=5\x0135=0\x0110=000\x01".repeat(101));
    rig.expect("35=5|58=Too many garbled messages");
}

#[test]
fn a_message_longer_than_the_buffer_is_reported() {
    let bytes = b"8=FIX.4.4\x019=99999999\x0135=D\x01";
    let mut rig = Rig::logged_on(Version::Fix44);
    assert_eq!(Logon::read(bytes, rig.now()), Err(BadLogon::TooLong));
    rig.write(bytes).expect(&format!("35=5|58=A message is longer than {MESSAGE_BYTES_MAX} bytes"));
    rig.pass(2_200);
    assert_eq!(rig.closed, Some(Close::Protocol));
}

#[test]
fn a_long_message_uses_up_its_number_and_nothing_inside_it_is_read() {
    for (version, length) in
        Version::ALL.into_iter().zip([MESSAGE_BYTES_MAX - 152, 17_000, 200_000])
    {
        let mut rig = Rig::logged_on(version);
        let inner = String::from_utf8(rig.message(4, "1|112=INNER")).unwrap();
        let long = rig.message(3, &format!("D|58={}{inner}", "x".repeat(length)));
        for part in long.chunks(length / 100) {
            rig.write(part);
        }
        rig.expect("35=2|7=2");
        rig.send("0").expect("35=3|45=3|371=9");
        rig.write(&[&b"8=FIX.4.4\x019=5\x01"[..], &[b'x'; MESSAGE_BYTES_MAX]].concat());
        rig.send_as(4, "1|112=OUTER").expect("35=0|112=OUTER");
    }
}

#[test]
fn the_log_has_no_password_and_no_control_character() {
    let logon = frame(Version::Fix44, "35=A|553=me|554=secret|95=9|96=se|10=ret|58=a\n\x1b|");
    let garbled = b"8=FIX.4.4\x019=5\x0135=A\x01554=secret\x0110=000\x01";
    let mut lines = Vec::new();
    for_log(&[&logon[..], garbled].concat(), |line| lines.push(line.to_owned()));
    assert!(
        lines[0].ends_with("|9=***|35=A|553=me|554=***|95=***|96=***|58=a\\x0a\\x1b|10=***|"),
        "{lines:?}"
    );
    assert_eq!(lines[1..], ["(37 garbled bytes)"]);
}

#[test]
fn a_password_without_its_soh_is_neither_logged_nor_repeated() {
    let rig = Rig::logged_on(Version::Fix44);
    let fields = ["35=A", "49=FIRM", "56=GAVEL", "34=1", "57=DESK", "98=0", "108=30", "553=me"];
    for (kind, secret) in [("35=A", "554=x"), ("35=A", "925=x=="), ("35=BE", "96=x")] {
        for nth in 0..fields.len() {
            let mut fields = fields.map(String::from);
            fields[0] = kind.into();
            fields[nth].push_str(secret);
            let bytes = frame(Version::Fix44, &format!("{}|", fields.join("|")));
            assert_eq!(Logon::read(&bytes, rig.now()), Err(BadLogon::Fields), "{fields:?}");
            let mut lines = Vec::new();
            for_log(&bytes, |line| lines.push(line.to_owned()));
            assert_eq!(lines, [format!("({} garbled bytes)", bytes.len())]);
        }
    }
    for valid in ["A|98=0|108=30|553=bWU96=", "A|98=0|108=30|554=a554=b"] {
        assert!(Logon::read(&rig.message(1, valid), rig.now()).is_ok(), "{valid}");
    }
}

#[test]
fn a_logon_has_its_password_and_is_refused_aloud_only_where_that_is_harmless() {
    let rig = Rig::logged_on(Version::Fix42);
    let read = |fields| Logon::read(&rig.message(1, fields), rig.now()).map(Option::unwrap);
    let logon = read("A|98=0|108=30|95=3|96=a|b").unwrap();
    assert_eq!((logon.sender.as_str(), logon.password.as_deref()), ("FIRM", Some(&b"a\x01b"[..])));
    assert_eq!(logon.refusal("Wrong password", rig.now()), b"");
    let logon = read("A|98=0|108=30|141=Y|553=me|554=secret").unwrap();
    assert!(!format!("{logon:?}").contains("secret"));
    let refusal = super::Received::all(Version::Fix42, &logon.refusal("No\x01", rig.now()));
    refusal[0].has("35=5|34=1|49=GAVEL|56=FIRM|58=No ");
    assert_eq!(
        read("A|98=0").unwrap_err().to_string(),
        "tag 108 of the Logon: Required tag missing"
    );
}

/// On any input, `split` makes progress, and later bytes do not change a message that it has found.
#[test]
fn fuzz_fix_parser() {
    bolero::check!().for_each(|noise: &[u8]| {
        const ALPHABET: &[u8] = b"0123456789=|=|.-:ADY";
        let text =
            noise.iter().map(|byte| char::from(ALPHABET[usize::from(*byte) % ALPHABET.len()]));
        let framed = frame(Version::Fix44, &format!("35=D|{}|", text.collect::<String>()));
        let cut = noise.first().map_or(0, |at| usize::from(*at) % framed.len());
        let stream = [&framed[..cut], noise, &framed, &framed].concat();
        for_log(&stream, |line| assert!(!line.contains(char::is_control)));
        let mut rest = &stream[..];
        while let Split::Whole(length) | Split::Garbled(length) = split(rest) {
            assert!(length > 0);
            if split(rest) == Split::Whole(length) {
                assert_eq!(split(&rest[..length]), Split::Whole(length));
                assert_eq!(split(&rest[..length - 1]), Split::More);
                if let Some(message) = Message::read(&rest[..length], &mut Vec::new()) {
                    Version::ALL.iter().for_each(|version| _ = validate(*version, &message));
                }
            }
            rest = &rest[length..];
        }
    });
}

const SAMPLES: [&str; 16] = [
    "D|11=A|1=7|55=AMZN|54=1|38=10|40=2|44=10|59=1|111=2|21=1|60=NOW",
    "D|11=B|55=AMZN|54=2|38=4|40=1|59=3|110=1|2964=1|21=1|60=NOW",
    "D|97=Y|11=C|48=2|22=8|54=2|38=.5|40=4|44=9|99=9|59=6|126=20300101-00:00:00|21=1|60=NOW",
    "G|11=D|41=A|55=AMZN|54=1|38=20|40=2|44=11|21=1|60=NOW",
    "F|11=E|41=A|37=1|55=AMZN|54=1|60=NOW",
    "H|11=A|55=AMZN|54=1",
    "q|11=F|530=1|55=AMZN|54=1|60=NOW",
    "CA|11=G|1373=3|1374=7|60=NOW",
    "AF|584=H|585=7",
    "c|320=I|321=3",
    "e|324=J|55=BTC|263=1",
    "x|320=K|559=4|263=1",
    "2|7=1|16=0",
    "4|43=Y|122=NOW|123=Y|36=9",
    "A|98=0|108=30|141=Y|789=1",
    "1|112=L",
];

const VALUES: [&str; 14] = [
    "",
    "0",
    "1",
    "2",
    "-1",
    ".",
    "Y",
    "A",
    "AMZN",
    "0.0000000001",
    "2147483647",
    "9223372036.854775807",
    "18446744073709551615",
    "99991231-23:59:60",
];

/// Valid messages with fields changed, dropped, repeated and out of turn: nothing panics, every
/// answer is well framed, and another gateway comes to the same numbers.
#[test]
fn fuzz_fix_session() {
    bolero::check!().with_type::<(u8, Vec<[u8; 4]>)>().for_each(|(version, steps)| {
        let mut rig = Rig::unchecked(Version::ALL[usize::from(*version) % 3]);
        for [sample, how, place, value] in steps.iter().map(|step| step.map(usize::from)) {
            let mut fields: Vec<_> = SAMPLES[sample % 16].split('|').map(str::to_owned).collect();
            let place = 1 + place % (fields.len() - 1);
            match how % 8 {
                0..=2 => {
                    let tag = fields[place].split('=').next().unwrap();
                    fields[place] = format!("{tag}={}", VALUES[value % VALUES.len()]);
                }
                3 => _ = fields.remove(place),
                4 => fields.push(format!("{}={}", value * 2, VALUES[place % VALUES.len()])),
                _ => {}
            }
            if rig.closed.is_some() {
                rig.number = 1;
                rig.logon("|141=Y");
            }
            let expected = rig.session.status().next_in;
            let number = if how > 240 { expected + value as u64 % 3 - 1 } else { expected };
            rig.send_as(number, &fields.join("|")).pass(if how > 250 { 2_200 } else { 0 });
        }
        rig.cut();
        let numbers = |rig: &Rig| (rig.session.status().next_in, rig.session.status().next_out);
        let before = numbers(&rig);
        rig.kill_gateway();
        rig.session.visit(rig.now());
        rig.run();
        assert_eq!(numbers(&rig), before);
    });
}

#[test]
fn fuzz_fix_memos_of_a_copied_session() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.send(SAMPLES[0]).send(SAMPLES[3]).node.other(Side::Sell, 20, 1_000);
    let reports = &rig.node.reports[0];
    let instruments = &rig.node.instruments;
    bolero::check!().with_type::<Vec<[u8; 3]>>().for_each(|changes| {
        let mut copier = Copier::default();
        for (nth, (_, mut report)) in reports.iter().copied().enumerate() {
            for [which, at, byte] in changes {
                if let Report::Memo(memo) = &mut report
                    && usize::from(*which) == nth
                {
                    memo[usize::from(*at) % 48] = *byte;
                }
            }
            let execution = copier.read(None, Stamp::default(), &report, instruments);
            assert_eq!(execution.is_some(), !matches!(report, Report::Memo(_)));
            execution.iter().for_each(|it| it.write_copy(Version::Fix44, &mut Vec::new()));
        }
    });
}
