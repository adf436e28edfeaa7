//! Tests that plan the change for a venue file, commit it to the real machine, and read it back.

use crate::{Context, Plan, Seed, SeedPlan, VenueState, plan, renewal, show, venue_file};
use gavel_api::Problem;
use gavel_api::model::VenueChange;
use gavel_book::Book;
use gavel_config::{Settings, parse_keys};
use gavel_contract::{Discard, Machine, StepResult};
use gavel_session::Sessioned;
use gavel_types::{
    AdminStart, Command, Index, LogRecord, Nanos, Regime, RulesVersion, SeqNo, SessionSlot, Stamp,
    Term, TradingPhase, VenueLimits,
};

const HOUR_NS: u64 = 3_600_000_000_000;
/// Monday, 5 January 2026, 12:00 UTC.
const NOON: Nanos = Nanos(1_767_614_400_000_000_000);
const SMALL: &str = "[book]\norders_max = 64\npages_max = 64\nlevels_max = 16\n";

struct Venue {
    machine: Sessioned<Book>,
    settings: Settings,
    last: Seed,
    now: Nanos,
}

impl Venue {
    fn founded(configuration: &str, keys: &str) -> Self {
        let mut venue = Self::started(configuration);
        venue.reload(keys, false);
        venue
    }

    /// A venue whose log has no reference data yet.
    fn started(configuration: &str) -> Self {
        let book = if configuration.starts_with("[book]") { "" } else { SMALL };
        let settings = Settings::parse("node.toml", &format!("{book}{configuration}")).unwrap();
        let machine = Sessioned::new(&settings.plan.session, Book::new(&settings.plan.book));
        let sessions_max = settings.plan.session.sessions_max;
        let limits = VenueLimits { sessions_max, ..settings.plan.book.limits() };
        let regime = Regime { limits, rules: RulesVersion::CURRENT };
        let start = AdminStart {
            incarnation: 1,
            configuration: 0,
            idle_expiry_ms: 0,
            regime: regime.stored(),
        };
        let mut venue = Self { machine, settings, last: Seed::default(), now: NOON };
        venue.log(Command::admin_start(SessionSlot::NONE, SeqNo(0), &start));
        venue
    }

    fn log(&mut self, command: Command) {
        let stamp =
            Stamp { index: Index(self.machine.applied().0 + 1), term: Term(1), time: self.now };
        let mut progress = self.machine.apply(&LogRecord { stamp, command }, &mut Discard);
        while progress == StepResult::Paused {
            progress = self.machine.resume(&mut Discard);
        }
    }

    fn commit(&mut self, plan: &Plan) {
        plan.draft.commands(1, None, b"").into_iter().for_each(|command| self.log(command));
        self.machine.reference_data().receipt().unwrap().outcome.unwrap();
    }

    fn context(&self) -> Context {
        Context { now: self.now, is_key: |_| true, has_feed: false }
    }

    fn in_force(&self) -> VenueState {
        VenueState::of(&self.machine, &self.settings.plan.book.symbols)
    }

    fn reload(&mut self, keys: &str, is_fresh: bool) -> SeedPlan {
        let keys = parse_keys("keys.toml", keys, |_| true).unwrap();
        let seed = Seed::new(&self.settings, &keys);
        let planned =
            seed.plan((&self.in_force(), &self.last), (&keys, is_fresh), NOON, self.context());
        let planned = planned.unwrap();
        self.commit(&planned.plan);
        self.last = planned.taken.clone();
        planned
    }

    /// Applies a venue file. Then checks that applying it again, or applying the output of `show`,
    /// changes nothing.
    fn apply(&mut self, text: &str) -> Result<Vec<String>, String> {
        let planned = |venue: &Self, text: &str| {
            let read = venue_file::parse("v.toml", text.into()).map_err(|why| why.to_string())?;
            let located =
                |it: Problem| format!("{}: {it}", read.place(it.pointer.as_deref().unwrap()));
            plan(&venue.in_force(), &VenueChange::Apply(read.document.clone()), venue.context())
                .map_err(located)
        };
        let change = planned(self, text)?;
        self.commit(&change);
        for again in [text, &self.shown()] {
            let again = planned(self, again).unwrap();
            assert!(
                again.changes.is_empty() && again.draft.steps().is_empty(),
                "{:?}",
                again.changes
            );
        }
        Ok(change.changes)
    }

    fn shown(&self) -> String {
        venue_file::print(&show(&self.in_force())).unwrap()
    }

    fn pass(&mut self, hours: u64) {
        self.now.0 += hours * HOUR_NS;
        self.log(Command::tick());
    }

    fn phase(&self, word: &str) -> TradingPhase {
        let venue = self.in_force();
        venue.symbol_settings(venue.symbol(word).unwrap()).unwrap().phase.phase
    }

    fn valid_keys(&self) -> Vec<String> {
        self.in_force().valid_keys().map(|it| it.key.name.clone()).collect()
    }
}

const WITH_KEYS: &str = "[sessions]\nkeys = 'keys.toml'\n";

fn key(id: u8, name: &str) -> String {
    format!(
        "[[key]]\nid = {id}\nname = '{name}'\npublic_key = '{}'\n",
        format!("{id:02x}").repeat(32)
    )
}

#[test]
fn the_example_of_the_manual_applies_and_what_is_shown_founds_an_equal_venue() {
    let page = include_str!("../../../docs/reference/venue-file.md");
    let example = page.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
    let mut venue = Venue::founded("", "");
    let changes = venue.apply(example).unwrap();
    assert!(changes.last().unwrap().starts_with("Authentication is on"), "{changes:?}");
    assert!(changes.iter().any(|it| it.contains("earlier trades are not counted")));
    let now = venue.in_force();
    let bitcoin = now.symbol_settings(now.symbol("BTC-USD").unwrap()).unwrap().definition;
    assert_eq!((bitcoin.symbol.0, bitcoin.qty_scale, bitcoin.lot.0), (11, 8, 100_000));
    assert_eq!([venue.phase("BTC-USD"), venue.phase("SAP")], [TradingPhase::Continuous; 2]);
    venue.pass(6);
    assert_eq!(venue.phase("SAP"), TradingPhase::Closed);
    let mut other = Venue::founded("", "");
    other.apply(&venue.shown()).unwrap();
    assert_eq!(other.shown(), venue.shown());
    assert_eq!(venue.apply("[venue]"), Ok(vec![]), "what a file leaves out stays");
    assert!(venue.apply("\n").unwrap_err().contains("is empty"));
}

#[test]
fn a_change_keeps_the_meaning_of_what_it_does_not_name() {
    let mut venue = Venue::founded("", "");
    venue
        .apply(
            "[[instrument]]\nname = 'A'\ntick = 0.01\nlot = 0.5\nqty_max = 100\nprice_max = '10.1'",
        )
        .unwrap();
    let change = venue.apply("[[instrument]]\nname = 'A'\ntick = '0.25'\nqty_scale = 3").unwrap();
    let expected = "Instrument A changes: price_max 10.1 -> 10, price_min 0.01 -> 0.25, qty_scale 1 \
                    -> 3, tick 0.01 -> 0.25. Its counted positions and its own limits are rounded \
                    to the new scale. Its resting orders (0) stay.";
    assert_eq!(change, [expected]);
    let saved = venue.shown();
    for (state, phase) in [
        ("suspended", TradingPhase::Halt),
        ("delisted", TradingPhase::Closed),
        ("listed", TradingPhase::Continuous),
    ] {
        venue.apply(&format!("[[instrument]]\nname = 'A'\nstate = '{state}'")).unwrap();
        assert_eq!((venue.apply(&saved), venue.phase("A")), (Ok(vec![]), phase));
    }
    venue
        .apply("[[instrument]]\nid = 1\nname = 'GVL2'\n[[instrument]]\nid = 2\nname = '1'")
        .unwrap();
    let now = venue.in_force();
    assert_eq!(now.symbol("1").unwrap_err().code, "ambiguous");
    assert_eq!(["id:1", "name:1", "GVL2"].map(|word| now.symbol(word).unwrap().0), [1, 2, 1]);
}

#[test]
fn a_wrong_entry_is_refused_with_its_line() {
    let mut venue = Venue::founded("", "");
    let revoked = format!("{}revoked = true\n", key(2, "old"));
    venue
        .apply(&format!("[[firm]]\nname = 'a'\naccounts = [1, 2]\n{}{revoked}", key(1, "k")))
        .unwrap();
    let long = format!("[[instrument]]\nname = '{}'\ntick = 1", "x".repeat(33));
    for (text, line, part) in [
        ("[[instrument]]\nname = 'N'", 1, "tick is missing"),
        ("[[instrument]]\nname = 'N'\ntik = 1", 3, "unknown field `tik`"),
        ("[[instrument]]\nname = 'N'\ntick = 3\nprice_max = 10", 4, "multiples of the tick"),
        ("[[instrument]]\nname = 'N'\ntick = 0", 3, "tick is 0"),
        ("[[instrument]]\nname = 'N'\ntick = 1\nlot = 0", 1, "lot of 0"),
        ("[[instrument]]\nname = 'GVL1'\nlot = '0.5'", 3, "Set qty_scale to 1"),
        ("[[instrument]]\nid = 2\nname = 'GVL1'", 3, "that of instrument 1"),
        (
            "[[instrument]]\nname = 'N'\ntick = 1\n[[instrument]]\nname = 'N'\ntick = 1",
            5,
            "its own name",
        ),
        ("[[instrument]]\nname = \"a\\u001b[2J\"\ntick = 1", 2, "invisible"),
        ("[[instrument]]\nid = 1\ncalendar = 'none'", 3, "does not exist"),
        ("[[instrument]]\nid = 1\ncancel_orders = true", 3, "Use --cancel-orders"),
        (&long, 2, "33 bytes"),
        ("[[firm]]\nname = 'b'\naccounts = [2]", 3, "belongs to firm a"),
        ("[[firm]]\nname = 'a'\naccounts = [2]", 1, "default_account is 1"),
        ("[[firm]]\nname = 'a'\nremoved = true", 1, "--cancel-orders"),
        ("[[account]]\nid = 7\nlimits = { rate_per_s = 5 }", 1, "rate_burst"),
        ("[[key]]\nid = 2\nrevoked = false", 1, "revoked for good"),
        (&key(3, "k"), 3, "that of another key"),
        (&key(3, "n").replace("id = 3", "id = 1"), 4, "needs a new id"),
    ] {
        let error = venue.apply(text).unwrap_err();
        assert!(error.starts_with(&format!("v.toml:{line}: ")) && error.contains(part), "{error}");
    }
    let swapped = "[[firm]]\nname = 'b'\naccounts = [2]\n[[firm]]\nname = 'a'\naccounts = [1]";
    assert_eq!(venue.apply(swapped).unwrap()[1], "Firm a changes: loses accounts 2.");
}

#[test]
fn a_spreadsheets_table_lists_the_same_instruments_as_toml() {
    let shown = |text: &str| {
        let mut venue = Venue::founded("", "");
        venue.apply(text).map(|_| venue.shown())
    };
    let expected = shown(
        "[[instrument]]\nname = 'BTC, spot'\ntick = '0.5'\nlot = '0.00000001'\nprice_max = 1000000\n\
         [[instrument]]\nname = '0700'\ntick = '0.01'",
    );
    for table in [
        "name,tick,lot,price_max,Notes\n\"BTC, spot\",0.5,1E-08,\"1,000,000\",new\n0700,0.01,,\n,,,\n",
        "sep=;\nSymbol;Tick Size;Lot;Price max\n\"BTC, spot\";0,50;0,00000001;1.000.000\n0700;0,01\n",
        "\tname\ttick\tlot\tprice_max\n0\tBTC, spot\t0.5\t1e-08\t1000000.0\n1\t0700\t0.01\n",
    ] {
        assert_eq!(shown(table), Ok(expected.clone().unwrap()), "{table}");
    }
    for (table, part) in [
        ("name,tik\nA,1", "v.toml:1: there is no column \"tik\""),
        ("name,tick\nA,1\nB,#N/A", "v.toml:3: tick"),
        ("name,tick\nA,1\nB,", "v.toml:3: instrument B: tick is missing"),
    ] {
        let error = shown(table).unwrap_err();
        assert!(error.contains(part), "{error}");
    }
}

#[test]
fn hours_become_calendars_that_are_renewed_and_changed_by_the_file() {
    let hours =
        "[[hours]]\nbegins = '09:00'\nends = '17:30'\n[[hours]]\nsymbols = [3]\nends = '00:00'\n";
    let mut venue = Venue::founded(hours, "");
    venue.apply("[[instrument]]\nname = 'NEW'\ntick = 1").unwrap();
    assert!(renewal(&venue.in_force(), venue.context()).0.changes.is_empty());
    venue.pass(8);
    let phases = |venue: &Venue| ["GVL1", "NEW", "GVL3"].map(|name| venue.phase(name));
    assert_eq!(
        phases(&venue),
        [TradingPhase::Closed, TradingPhase::Closed, TradingPhase::Continuous]
    );
    // Advance to noon of a Tuesday 30 weeks later, past the last calendar transition that is in the
    // log.
    venue.pass(16 + 24 * 7 * 30);
    assert_eq!(phases(&venue), [TradingPhase::Closed; 3]);
    let (renewed, failure) = renewal(&venue.in_force(), venue.context());
    assert_eq!((renewed.changes.len(), failure), (2, None));
    venue.commit(&renewed);
    assert_eq!(phases(&venue), [TradingPhase::Continuous; 3]);
    venue.settings = Settings::parse("node.toml", SMALL).unwrap();
    venue.reload("", true);
    venue.pass(8);
    assert_eq!(phases(&venue), [TradingPhase::Continuous; 3], "the file has no hours any more");
}

#[test]
fn a_key_file_that_is_out_of_date_undoes_nothing() {
    let a = key(1, "a");
    let b = key(2, "b");
    let c = key(3, "c");
    let mut venue = Venue::founded("[sessions]\nkeys = 'keys.toml'\n", &format!("{a}{b}"));
    assert!(venue.in_force().requires_keys());
    venue
        .apply(&format!(
            "[[key]]\nname = 'a'\nid = 1\nrevoked = true\n{c}{}revoked = true",
            key(4, "d")
        ))
        .unwrap();
    assert!(venue.reload(&format!("{a}{b}"), true).plan.changes.is_empty());
    let late = venue.reload(&format!("{a}{b}{}", key(4, "d")), true);
    assert_eq!(late.ignored, ["Key d of the file is ignored: key 4 is revoked."]);
    assert_eq!(venue.valid_keys(), ["b", "c"]);
    venue.reload(&a, true);
    assert_eq!(venue.valid_keys(), ["c"]);
    venue.reload(&format!("{a}{b}"), true);
    assert_eq!(venue.valid_keys(), ["b", "c"], "what this file has withdrawn, it may put back");
    venue.reload(&key(9, "b").replace("id = 9", "id = 2"), true);
    assert_eq!(venue.in_force().keys[&2].key.public_key, [9; 32], "a key is replaced under its id");
    venue.settings.keys = None;
    venue.reload("", true);
    assert!(venue.in_force().requires_keys(), "the venue has a key of its own");
}

#[test]
fn a_change_that_could_evade_a_control_needs_the_role_that_set_it() {
    let mut venue = Venue::founded("", "");
    let firms = "[[firm]]\nname = 'a'\naccounts = [1, 2]\nlimits = { orders_max = 1 }\n[[firm]]\nname = 'b'\naccounts = [3, 4]\n";
    venue.apply(&format!("{firms}{}firm = 'a'", key(1, "k"))).unwrap();
    for (text, needs) in [
        ("[[firm]]\nname = 'a'\nremove_accounts = [2]", (true, false)),
        ("[[firm]]\nname = 'b'\nremove_accounts = [4]", (false, false)),
        ("[[key]]\nid = 1\nfirm = 'b'", (true, false)),
        ("[[key]]\nid = 1\nrole = 'admin'", (false, true)),
        ("[venue]\nrequires_keys = false", (false, true)),
    ] {
        let change = VenueChange::Apply(venue_file::parse("v.toml", text.into()).unwrap().document);
        let planned = plan(&venue.in_force(), &change, venue.context()).unwrap();
        assert_eq!((planned.touches_risk, planned.grants_admin), needs, "{text}");
    }
}

#[test]
fn a_new_end_of_day_holds_if_it_passes_before_the_commit_and_an_earlier_day_is_named() {
    let mut venue = Venue::founded("", "");
    let calendar = "[[calendar]]\nname = 'c'\n";
    let instrument = "[[instrument]]\nname = 'A'\ntick = 1\ncalendar = 'c'";
    venue.apply(&format!("{calendar}begins = '09:00'\nends = '17:00'\n{instrument}")).unwrap();
    let soon =
        venue_file::parse("v.toml", format!("{calendar}ends = '12:00:01'")).unwrap().document;
    let planned = plan(&venue.in_force(), &VenueChange::Apply(soon), venue.context()).unwrap();
    venue.now.0 += 2_000_000_000;
    venue.commit(&planned);
    assert_eq!(venue.phase("A"), TradingPhase::Closed);
    let later = format!("{calendar}begins = '13:00'\nends = '17:00'");
    let mut later = venue_file::parse("v.toml", later).unwrap().document;
    later.calendar[0].reopen = Some(true);
    let later = VenueChange::Apply(later);
    let changes = plan(&venue.in_force(), &later, venue.context()).unwrap().changes;
    assert!(changes[0].contains("goes back to 2026-01-02"), "{changes:?}");
}

#[test]
fn a_configuration_that_repeats_a_name_founds_a_venue() {
    let rest = "name='A'\ntick='1'\nlot=1\nprice_min='1'\nprice_max='9'\nqty_max=5";
    let venue = Venue::founded(&format!("[[symbol]]\nid=1\n{rest}\n[[symbol]]\nid=2\n{rest}"), "");
    assert_eq!(["A#1", "A#2"].map(|name| venue.in_force().symbol(name).unwrap().0), [1, 2]);
    assert!(venue.in_force().symbol("A").is_err());
}

#[test]
fn no_name_is_that_of_an_instrument_without_one() {
    let rest = "tick='1'\nlot=1\nprice_min='1'\nprice_max='9'\nqty_max=5";
    let mut venue = Venue::founded(&format!("[[symbol]]\nid=1\nname='#20'\n{rest}"), "");
    assert_eq!(venue.in_force().symbol("#20#1").unwrap().0, 1);
    let refusal = venue.apply("[[instrument]]\nname = '#20'\ntick = 1").unwrap_err();
    assert!(refusal.contains("an instrument without one"), "{refusal}");
}

const ACME: &str = "[[firm]]\nname = 'acme'\naccounts = [7]\n[[fix_session]]\nfirm = 'acme'\n";

#[test]
fn a_fix_session_is_added_changed_and_disabled_with_its_firm_and_no_change_shows_a_hash() {
    let mut venue = Venue::founded("", "");
    let hash = || crate::fix_sessions::PasswordHash::new(b"secret").unwrap();
    let more = "reset = 17:00:00\nreset_days = ['SUN']\naccounts = { HOUSE = 7 }";
    let file = format!("{ACME}sender_comp_id = 'A1'\npassword_hash = '{}'\n{more}", hash());
    assert_eq!(
        venue.apply(&file).unwrap()[1],
        "FIX session A1 is added: accounts {HOUSE:7}, firm acme, password_hash set, reset 17:00, \
         reset_days [sun], sender_comp_id A1, target_comp_id GAVEL, version FIX.4.4."
    );
    let file = format!("[[fix_session]]\nname = 'A1'\npassword_hash = '{}'\nreset = ''", hash());
    assert_eq!(
        venue.apply(&file).unwrap(),
        ["FIX session A1 changes: password_hash set -> replaced, reset 17:00 -> none, reset_days \
          [sun] -> none."]
    );
    let leave = "[[firm]]\nname = 'acme'\nremoved = true\ncancel_orders = true";
    let change = VenueChange::Apply(toml::from_str(leave).unwrap());
    let left = plan(&venue.in_force(), &change, venue.context()).unwrap();
    assert_eq!(left.changes[1], "FIX session A1 changes: disabled none -> true.");
    venue.commit(&left);
    let enable = venue.apply("[[fix_session]]\nname = 'A1'\ndisabled = false").unwrap_err();
    assert!(enable.contains("firm has left"), "{enable}");
    let removed = venue.apply("[[fix_session]]\nname = 'A1'\nremoved = true").unwrap();
    assert_eq!(removed, ["FIX session A1 is removed."]);
}

#[test]
fn a_wrong_fix_session_is_refused_with_its_line() {
    let mut venue = Venue::founded("", "");
    venue.apply(&format!("{ACME}name = 'A1'\ncertificate = 'acme'")).unwrap();
    for (name, line, said) in [
        ("A1", "version = 'FIX.4.2'", "version cannot change"),
        ("A1", "drop_copy = 'fills'", "drop_copy cannot change"),
        ("A1", "firm = ''", "firm cannot change"),
        ("A1", "password_hash = 'secret'", "password_hash is no hash"),
        ("A1", "accounts = { X = 8 }", "no account of acme"),
        ("A1", "reset = '5pm'", "as HH:MM"),
        ("A1", "reset_zone = 'Mars'\nreset = '17:00'", "tz database"),
        ("A2", "sender_comp_id = 'A1'\ncertificate = 'c'", "that of another session"),
        ("A2", "sender_comp_id = 'Ä'", "printable ASCII"),
        ("A2", "cancel_on_disconnect = 'both'\ndrop_copy = 'all'\ncertificate = 'c'", "no orders"),
        ("A2", "version = '4.4'", "FIX.4.4, FIX.4.2, FIXT.1.1"),
    ] {
        let error = venue.apply(&format!("[[fix_session]]\nname = '{name}'\n{line}")).unwrap_err();
        assert!(error.starts_with("v.toml:3") && error.contains(said), "{error}");
        assert!(!error.contains("secret"), "{error}");
    }
    let open = venue.apply("[[fix_session]]\nname = 'A2'").unwrap_err();
    assert!(open.contains("a password or a certificate"), "{open}");
}

#[test]
fn a_gateways_key_comes_from_the_key_file_or_from_an_admin_and_has_no_firm() {
    let entry = |id: u8| {
        let digits = format!("{id:02x}").repeat(32);
        format!("[[key]]\nid = {id}\nname = 'g{id}'\nrole = 'gateway'\npublic_key = '{digits}'\n")
    };
    let mut venue = Venue::founded("[sessions]\nkeys = 'keys.toml'", &entry(1));
    let key = &venue.in_force().keys[&1];
    assert!(key.is_gateway && key.key.sessions.is_empty(), "{key:?}");
    assert_eq!(venue.reload(&entry(1), true).plan.changes, [""; 0]);
    let change = VenueChange::Apply(toml::from_str(&entry(2)).unwrap());
    assert!(plan(&venue.in_force(), &change, venue.context()).unwrap().grants_admin);
    let error = venue.apply(&format!("[[firm]]\nname = 'a'\n{}firm = 'a'", entry(2))).unwrap_err();
    assert!(error.contains("firm is given for a gateway's key"), "{error}");
}

#[test]
fn neither_a_key_with_sessions_nor_the_entry_of_a_firm_that_has_left_goes_to_another_firm() {
    let mut venue = Venue::founded("", "");
    let firms = "[[firm]]\nname = 'a'\n[[firm]]\nname = 'b'\n";
    venue.apply(&format!("{firms}{}{}firm = 'a'", key(1, "used"), key(2, "unused"))).unwrap();
    let ask = gavel_types::NegotiateSession {
        uuid: gavel_types::SessionUuid([7; 16]),
        conn: gavel_types::ConnId(1),
        timestamp: NOON,
        key_id: 1,
        role: gavel_types::KeyRole::Trade,
        reserved: Default::default(),
    };
    venue.log(Command::negotiate(SessionSlot::NONE, SeqNo(0), &ask));
    venue.apply("[[key]]\nid = 1\nfirm = 'a'\n[[key]]\nid = 2\nfirm = 'b'").unwrap();
    for firm in ["b", ""] {
        let error = venue.apply(&format!("[[key]]\nid = 1\nfirm = '{firm}'")).unwrap_err();
        assert!(error.contains("hold the reports of a"), "{error}");
    }
    let leave = "[[firm]]\nname = 'a'\nremoved = true\ncancel_orders = true";
    let change = VenueChange::Apply(toml::from_str(leave).unwrap());
    venue.commit(&plan(&venue.in_force(), &change, venue.context()).unwrap());
    for more in ["", "removed = false"] {
        let error = venue.apply(&format!("[[firm]]\nname = 'a'\nrename = 'c'\n{more}"));
        assert!(error.unwrap_err().contains("stay under its name"));
    }
}

#[test]
fn only_an_admin_opens_a_drop_copy_of_the_whole_venue_and_a_new_credential_withdraws_the_old() {
    let mut venue = Venue::founded("", "");
    let copy = "certificate = 'c'\ndrop_copy = 'fills'\n";
    venue
        .apply(&format!("{ACME}name = 'OWN'\n{copy}[[fix_session]]\nname = 'ALL'\n{copy}"))
        .unwrap();
    for (name, line, expected) in [
        ("NEW", copy, (true, 0)),
        ("ALL", "certificate = 'd'", (true, 1)),
        ("ALL", "drop_copy = 'all'", (true, 0)),
        ("ALL", "disabled = true", (false, 0)),
        ("ALL", "reset = 'logon'", (false, 0)),
        ("OWN", "certificate = 'd'", (false, 1)),
    ] {
        let text = format!("[[fix_session]]\nname = '{name}'\n{line}");
        let change = VenueChange::Apply(toml::from_str(&text).unwrap());
        let planned = plan(&venue.in_force(), &change, venue.context()).unwrap();
        assert_eq!((planned.grants_admin, planned.withdrawn_fix.len()), expected, "{text}");
    }
}

mod calendars;
mod dry_run_property;
mod ledger;
mod loosening;
mod phases;
mod products;
mod quotas;
mod replaced_keys;
mod revocations_and_stops_persist;
mod spreadsheet_import;
mod symbol_move_owners;
mod tzdata_mismatch;
