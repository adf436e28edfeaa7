//! MassQuote, its acknowledgement, QuoteCancel and market-maker protection.

use super::Rig;
use super::products::VERSIONS;
use crate::Version;
use gavel_session::reference_data::Draft;
use gavel_types::{Account, ProtectionLimits, Side};

const BOTH: &str = "299=a|55=AMZN|132=10|133=10.02|134=80|135=80";

impl Rig {
    /// Sends a MassQuote of account 7 with one set. `head` has further fields, each after a `|`.
    fn quote(&mut self, head: &str, entries: &[&str]) -> &mut Self {
        let count = entries.len();
        let entries = entries.join("|");
        self.send(&format!("i{head}|1=7|117=q|296=1|302=s|311=U|304={count}|295={count}|{entries}"))
    }

    /// Names an instrument at the node and at the gateway.
    fn rename(&mut self, symbol: u32, name: &str) {
        let symbol = gavel_types::SymbolId(symbol);
        self.node.rename(symbol, name);
        self.node.instruments.insert(self.node.notice(symbol, name));
    }

    /// Loses the primary, with the requests that it has not taken, and reaches the next.
    fn fail_over(&mut self) {
        self.session.on_link_lost(self.now());
        self.link = None;
        self.requests_left = usize::MAX;
    }

    fn quotes(&self) -> u32 {
        self.node.machine.machine().protected_orders()
    }
}

#[test]
fn a_mass_quote_has_one_answer_and_its_fills_have_the_id_of_their_entry() {
    for version in VERSIONS {
        let mut rig = Rig::logged_on(version);
        let fraction = "299=b|55=BTC|132=20|134=0.005";
        rig.quote("", &[BOTH, fraction]).expect("35=b|117=q|297=0|296=|58=");
        rig.expect_nothing();
        assert_eq!(rig.quotes(), 3);
        rig.node.other(Side::Sell, 30, 1_000);
        rig.expect("35=8|11=a|1=7|55=AMZN|54=1|32=30|31=10|151=50|40=2|59=0");

        rig.quote("", &["299=c|55=AMZN|132=10.03|133=10.05|134=80|135=80"]).expect("297=0");
        rig.node.other(Side::Buy, 5, 1_005);
        rig.expect("35=8|11=c|54=2|32=5|31=10.05|151=75|41=");
        rig.node.other(Side::Sell, 5, 1_000);
        rig.expect("35=8|11=c|54=1|32=5|31=10.03|151=75");
        rig.expect_nothing();
    }
}

#[test]
fn the_answer_names_each_refused_side_and_its_old_quote_is_gone() {
    for version in VERSIONS {
        let mut rig = Rig::logged_on(version);
        rig.quote("", &[BOTH, "299=b|55=BTC|132=20|134=1"]).expect("297=0");
        let unknown = "299=x|55=NONE|132=1|134=1";
        let too_fine = "299=y|55=BTC|132=20|134=0.0001";
        let off_tick = "299=z|55=AMZN|133=10.025|135=5";
        let ack = rig.quote("", &[unknown, too_fine, off_tick]).expect("297=0|296=1|302=s|295=3");
        let other = if version == Version::Fix42 { 3 } else { 99 };
        let entries = format!("299=x|55=NONE|368=1|299=y|55=BTC|368={other}|299=z|55=AMZN|368=8");
        assert!(ack.0.contains(&entries), "{ack:?}");
        assert!(ack.get("58").unwrap().contains("z offer (The price"), "{ack:?}");
        rig.expect_nothing();
        assert_eq!(rig.quotes(), 1, "only the bid that was left out stays");
    }
}

#[test]
fn the_response_level_and_the_default_sizes_are_honoured() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.quote("|301=0|293=7", &["299=a|55=AMZN|132=10"]).expect_nothing();
    rig.quote("|301=1", &["299=b|55=BTC|132=10|134=1"]).expect_nothing();
    rig.quote("|301=1", &["299=c|55=BTC|132=11|133=11|134=1|135=1"]).expect("297=0|368=7");
    rig.node.other(Side::Sell, 30, 1_000);
    rig.expect("11=a|32=7|39=2");
}

#[test]
fn a_message_that_is_refused_whole_ends_all_quotes() {
    let many = vec![BOTH; 101];
    let cases = [
        ("|537=0", &[BOTH][..], "35=b|297=5|300=99"),
        ("|97=Y", &[BOTH], "35=b|297=5|300=4"),
        ("", &many, "35=b|297=5|300=3"),
        ("", &["299=a|55=AMZN|132=10|134=1|62=NOW"], "35=b|297=5"),
        ("", &["55=AMZN|299=a|132=10|134=1"], "35=3|373=15"),
    ];
    for (head, entries, answer) in cases {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.quote("", &[BOTH]).expect("297=0");
        rig.quote(head, entries);
        let (cancels, others): (Vec<_>, Vec<_>) =
            rig.received.iter().partition(|it| it.get("150") == Some("4"));
        assert_eq!((cancels.len(), others.len(), rig.quotes()), (2, 1, 0), "{answer}");
        others[0].has(answer);
    }
}

#[test]
fn a_quote_cancel_ends_the_quotes_of_some_instruments_or_all_and_no_order() {
    for version in VERSIONS {
        let mut rig = Rig::logged_on(version);
        rig.order("D|11=o|55=AMZN|54=1|38=1|40=2|44=9").expect("150=0");
        rig.quote("", &[BOTH, "299=b|55=BTC|132=20|134=1"]).expect("297=0");
        rig.send("Z|117=c1|298=1|295=2|55=NONE|55=BTC").expect("35=8|11=b|150=4");
        rig.expect("35=b|117=c1|297=5|300=1");
        rig.send("Z|117=c2|298=1|295=1|55=BTC").expect("35=b|117=c2|297=1");
        rig.send("Z|117=c3|298=4|295=1|55=[N/A]").expect("11=a|150=4");
        rig.expect("11=a|150=4");
        rig.expect("35=b|117=c3|297=4");
        assert_eq!((rig.quotes(), rig.session.status().live_orders), (0, 1));
    }
}

#[test]
fn a_trip_cancels_the_quotes_and_refuses_new_ones_until_its_own_reset() {
    for version in VERSIONS {
        let mut rig = Rig::logged_on(version);
        let limits =
            ProtectionLimits { volume_max: 20_000_000, window_ms: 1_000, ..<_>::default() };
        rig.commit(Draft::default().protect(Account(7), &limits));
        rig.quote("", &[BOTH]).expect("297=0");
        rig.node.other(Side::Sell, 20, 1_000);
        rig.node.apply(gavel_types::Command::tick());
        rig.expect("11=a|32=20");
        rig.expect("150=4|58=Market-maker protection has tripped");
        rig.expect("150=4|58=Market-maker protection has tripped");
        let news = rig.expect("35=B").get("58").unwrap().to_owned();
        assert!(news.starts_with("Account 7: ") && news.ends_with("RESET-1"), "{news}");
        rig.quote("", &[BOTH]).expect("35=b|297=5|300=3");
        rig.quote("|131=RESET-2", &[BOTH]).expect("297=5");
        rig.quote("|131=RESET-1", &[BOTH]).expect("297=0");
        assert_eq!(rig.quotes(), 2);
    }
}

#[test]
fn another_gateway_knows_the_quotes_and_the_numbers() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.quote("|301=0", &[BOTH]);
    rig.quote("", &["299=c|55=AMZN|132=9|134=8"]).expect("34=2|297=0");
    rig.kill_gateway();
    rig.logon("").expect("35=A|34=3");
    rig.node.other(Side::Sell, 1, 900);
    rig.expect("11=c|32=1");
}

#[test]
fn a_mass_quote_that_has_waited_for_a_new_primary_is_not_entered() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.requests_left = 0;
    rig.quote("", &[BOTH]);
    rig.fail_over();
    rig.expect("35=b|297=5|300=4");
    assert_eq!(rig.quotes(), 0);
}

#[test]
fn an_order_may_have_the_digits_of_a_quotes_number() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let name = gavel_types::ClOrdId::of_quote(gavel_types::SymbolId(1), Side::Buy);
    rig.order(&format!("D|11={name}|55=AMZN|54=1|38=1|40=2|44=9")).expect("150=0");
    rig.quote("", &[BOTH]).expect("297=0|296=");
}

#[test]
fn a_mass_quote_that_has_waited_in_the_socket_for_a_new_primary_is_not_entered() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let fields = format!("i|117=q|296=1|302=s|304=1|295=1|{BOTH}");
    let waiting = rig.message(rig.number, &fields);
    rig.number += 1;
    rig.pass(500);
    rig.session.on_link_lost(rig.now());
    rig.link = None;
    rig.run();
    rig.write(&waiting).expect("35=b|297=5|300=4");
    rig.send(&fields).expect("297=0");
}

#[test]
fn a_mass_quote_that_is_unread_after_an_outage_is_stale_whatever_its_sending_time() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let fields = format!("i|117=q|296=1|302=s|304=1|295=1|{BOTH}");
    let waiting = rig.message(rig.number, &fields);
    rig.number += 1;
    rig.session.on_link_lost(rig.now());
    rig.link = None;
    rig.write(&waiting).expect("35=b|297=5|300=4");
    rig.send(&fields).expect("297=0");
}

#[test]
fn a_gap_ends_the_quotes_and_a_mass_quote_behind_it_is_not_entered() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.quote("", &[BOTH]).expect("297=0");
    let missing = rig.number;
    rig.number += 1;
    rig.quote("", &[BOTH]);
    assert_eq!(rig.quotes(), 0);
    rig.received.clear();
    let gap_fill = rig.message(missing, &format!("4|123=Y|36={}", missing + 1));
    rig.write(&gap_fill).expect("35=b|297=5|300=4");
    rig.quote("", &[BOTH]).expect("297=0");
}

#[test]
fn an_entry_that_misnames_its_instrument_still_ends_the_old_quotes() {
    for (is_renamed, fields) in [(true, "55=AMZN"), (false, "55=AMZN|48=2|22=8")] {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.quote("", &[BOTH]).expect("297=0");
        if is_renamed {
            rig.rename(1, "NEW");
        }
        rig.quote("", &[&format!("299=b|{fields}|132=9|133=11|134=1|135=1")]).expect("368=1");
        assert_eq!(rig.quotes(), 0);
    }
}

#[test]
fn a_gap_fill_and_the_venues_logout_end_the_quotes() {
    for (number, fields) in [(3, "4|123=Y|36=4"), (1, "0")] {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.quote("", &[BOTH]).expect("297=0");
        rig.send_as(number, fields).expect("35=8|150=4");
        assert_eq!(rig.quotes(), 0);
    }
}

#[test]
fn a_garbled_message_and_a_reset_by_logon_end_the_quotes() {
    for is_garbled in [true, false] {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.quote("", &[BOTH]).expect("297=0");
        let mut bytes = rig.message(1, "A|98=0|108=30|141=Y");
        let last_digit = bytes.len() - 2;
        bytes[last_digit] ^= u8::from(is_garbled);
        rig.write(&bytes);
        assert_eq!(rig.quotes(), 0);
    }
}

#[test]
fn a_hundred_entries_may_have_uuids_as_ids() {
    let mut rig = Rig::logged_on(Version::Fix44);
    let entry = |nth| format!("299={nth:036}|55=AMZN|132=1000.25|133=1000.75|134=10000|135=10000");
    let entries = Vec::from_iter((1..=100).map(entry));
    rig.quote("", &Vec::from_iter(entries.iter().map(String::as_str))).expect("297=0|296=");
    rig.node.other(Side::Sell, 1, 1_000);
    rig.expect(&format!("11={:036}|32=1", 100));
}

#[test]
fn of_two_entries_for_one_side_only_the_later_is_entered() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.node.other(Side::Sell, 5, 1_001);
    let entries = ["299=a|55=AMZN|132=10.01|133=11|134=5|135=5", "299=b|55=AMZN|132=10|134=5"];
    rig.quote("", &entries).expect("35=b|297=0");
    rig.node.other(Side::Sell, 1, 1_000);
    rig.expect("11=b|54=1|31=10");
    rig.expect_nothing();
    assert_eq!(rig.quotes(), 2);
}

#[test]
fn a_status_request_and_a_cancel_find_a_quote_by_the_id_of_its_entry() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.quote("", &[BOTH]).expect("297=0");
    rig.send("H|11=a|55=AMZN|54=2").expect("35=8|150=I|11=a|39=0|44=10.02");
    rig.requests_left = 0;
    rig.quote("", &["299=b|55=AMZN|132=9|134=80"]).order("F|11=c|41=b|55=AMZN|54=1");
    rig.requests_left = usize::MAX;
    rig.expect("35=b|297=0");
    rig.expect("35=8|150=4|11=c|41=b|54=1|44=9");
    assert_eq!(rig.quotes(), 1);
}

#[test]
fn long_mass_quotes_do_not_hide_the_cancel_of_an_order_in_an_outage() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.is_checked = false;
    rig.requests_left = 0;
    rig.order("D|11=o|55=AMZN|54=1|38=1|40=2|44=9");
    for _ in 0..150 {
        rig.quote("", &[BOTH; 100]);
    }
    rig.order("F|11=c|41=o|55=AMZN|54=1");
    assert!(rig.unread.is_empty(), "the gateway has read the cancel");
    rig.fail_over();
    rig.expect("35=8|11=o|150=8");
}

#[test]
fn the_cancel_of_an_order_does_not_wait_for_the_answer_to_a_mass_quote() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.order("D|11=o|55=AMZN|54=1|38=1|40=2|44=9").expect("150=0");
    rig.requests_left = 0;
    rig.quote("", &[BOTH]).order("F|11=c|41=o|55=AMZN|54=1");
    assert!(rig.unread.is_empty());
    rig.requests_left = usize::MAX;
    rig.expect("35=b|297=0");
    rig.expect("35=8|150=4|11=c|41=o");
}

#[test]
fn a_mass_quote_that_crosses_the_logout_of_a_scheduled_reset_is_not_entered() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.pass(1_000);
    rig.session.set_reset_time(rig.now().utc);
    rig.pass(200);
    rig.expect("35=5");
    rig.quote("", &[BOTH]);
    assert_eq!(rig.quotes(), 0);
}

#[test]
fn a_quote_cancel_ends_the_quotes_whatever_its_account_and_even_if_it_is_rejected() {
    for (fields, answer) in [("1=8", "35=b|297=4"), ("1=x y", "35=b|297=4"), ("336=1", "35=3")] {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.quote("", &[BOTH]).expect("297=0");
        rig.send(&format!("Z|117=c|{fields}|298=4"));
        assert_eq!(rig.quotes(), 0);
        rig.received.iter().find(|it| it.get("150").is_none()).unwrap().has(answer);
    }
}

#[test]
fn a_late_cancel_of_an_order_does_not_end_a_quote_that_has_its_id() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.order("D|11=a|55=AMZN|54=1|38=1|40=2|44=9").expect("150=0");
    rig.node.other(Side::Sell, 1, 900);
    rig.expect("11=a|39=2");
    rig.quote("", &[BOTH]).expect("297=0");
    rig.order("F|11=c|41=a|55=AMZN|54=1").expect("35=9|39=2");
    assert_eq!(rig.quotes(), 2);
}

#[test]
fn a_fill_has_the_route_and_the_parties_of_the_last_mass_quote() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.quote("|115=ONE|453=1|448=bob|447=D|452=12", &[BOTH]).expect("297=0");
    rig.quote("|115=TWO", &[BOTH]).expect("297=0");
    rig.node.other(Side::Sell, 1, 1_000);
    rig.expect("32=1|128=TWO|448=");
}

#[test]
fn quotes_end_by_their_symbol_after_it_has_passed_to_another_instrument() {
    for (is_cancel, id, answer) in [
        (true, "", "297=1"),
        (true, "|48=1|22=8", "297=5|300=1"),
        (false, "", "297=0"),
        (false, "|48=1|22=8", "368=1"),
    ] {
        let mut rig = Rig::logged_on(Version::Fix44);
        rig.quote("", &[BOTH]).expect("297=0");
        rig.rename(1, "OLD");
        rig.rename(2, "AMZN");
        match is_cancel {
            true => rig.send(&format!("Z|117=c|298=1|295=1|55=AMZN{id}")),
            false => rig.quote("", &[&format!("299=b|55=AMZN{id}|134=0|135=0")]),
        };
        rig.expect("35=8|150=4|11=a|55=AMZN");
        rig.expect("35=8|150=4|11=a|55=AMZN");
        rig.expect("35=b").has(answer);
        assert_eq!(rig.quotes(), 0);
    }
}

#[test]
fn quotes_under_a_new_name_stay_when_the_old_name_is_used_again() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.quote("", &[BOTH]).expect("297=0");
    rig.rename(1, "NEW");
    rig.rename(2, "AMZN");
    rig.quote("", &[&BOTH.replace("AMZN", "NEW")]).expect("297=0");
    rig.send("Z|117=c|298=1|295=1|55=AMZN").expect("35=b|297=1");
    assert_eq!(rig.quotes(), 2);
}

#[test]
fn a_cancel_finds_a_quote_by_its_symbol_after_a_rename() {
    let mut rig = Rig::logged_on(Version::Fix44);
    rig.quote("", &[BOTH]).expect("297=0");
    rig.rename(1, "NEW");
    rig.order("F|11=c|41=a|55=AMZN|54=1").expect("35=8|150=4|11=c|41=a");
    assert_eq!(rig.quotes(), 1);
}
