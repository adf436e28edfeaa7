//! Mass quotes as a session sends them: their records, their one answer, and who may send them.

use crate::differential_harness::{Cluster, OTHER, SYMBOL, limit, plan, zeroed};
use crate::venue_fixture::{order, with_firms};
use gavel_contract::MoveRefusal;
use gavel_types::QuoteRejectReason as Why;
use gavel_types::Side::{Buy, Sell};
use gavel_types::*;

fn entry(symbol: SymbolId, bid: i64, ask: i64) -> QuoteEntry {
    let [bid, ask] = [bid, ask].map(|price| QuoteSide::new(Qty(50), Price(price)));
    QuoteEntry::new(symbol, bid, ask)
}

impl Cluster {
    fn turn_of(&self, client: u8) -> (SessionSlot, SeqNo) {
        let slot = self.fast.slot(&SessionUuid([client; 16])).unwrap();
        (slot, self.fast.sessions()[slot.0 as usize].expected_seq)
    }

    /// The records of a client's next message, a mass quote.
    fn mass_quote_records(&self, client: u8, asked: MassQuote, all: &[QuoteEntry]) -> Vec<Command> {
        let (slot, seq) = self.turn_of(client);
        let asked = MassQuote { quote_id: 1, count: all.len() as u8, ..asked };
        let parts = QuoteEntries::all(all.iter().copied());
        let parts = parts.map(|it| Command::quote_entries(slot, seq, &it));
        parts.chain([Command::mass_quote(slot, seq, &asked)]).collect()
    }

    fn mass_quote_as(&mut self, client: u8, asked: MassQuote, entries: &[QuoteEntry]) {
        self.reports.clear();
        self.mass_quote_records(client, asked, entries).into_iter().for_each(|it| self.apply(it));
    }

    /// Sends a mass quote, and returns its answer. Only the reports before that are kept.
    fn mass_quote(&mut self, client: u8, entries: &[QuoteEntry]) -> MassQuoteAck {
        self.mass_quote_as(client, MassQuote::default(), entries);
        self.take_ack()
    }

    fn take_ack(&mut self) -> MassQuoteAck {
        let parts = self.reports.split_off(self.reports.len() - MassQuoteAck::PARTS);
        MassQuoteAck::from_parts(&Vec::from_iter(parts.into_iter().map(|it| it.1))).unwrap()
    }

    fn protection(&mut self, client: u8, asked: ProtectionRequest) -> Vec<String> {
        self.reports.clear();
        let (slot, seq) = self.turn_of(client);
        self.apply(Command::protection(slot, seq, &asked));
        self.heard()
    }

    fn turn_kill_switch(&mut self, client: u8, is_on: bool) {
        let (slot, seq) = self.turn_of(client);
        self.apply(Command::kill_switch(slot, seq, &KillSwitch::new(1, is_on)));
        self.apply(Command::tick());
    }

    fn quotes(&self) -> u32 {
        self.fast.machine().protected_orders()
    }
}

#[test]
fn a_mass_quote_has_one_answer_that_names_the_refused_sides() {
    let mut venue = with_firms();
    let entries = [entry(SYMBOL, 10, 12), entry(SymbolId(9), 10, 12), entry(OTHER, 10, 1_001)];
    let ack = venue.mass_quote(1, &entries);
    let refused = [(1, [Why::UnknownSymbol; 2]), (2, [Why::None, Why::InvalidPriceIncrement])];
    assert_eq!(Vec::from_iter(ack.refusals()), refused);
    assert_eq!((ack.account, ack.count, venue.quotes()), (Account(10), 3, 3));
    assert_eq!(venue.heard(), [""; 0]);
    assert_eq!(venue.try_order(2, order(1, Buy, 12, 0)), ["2: new", "2: trade 10", "1: trade 10"]);
}

#[test]
fn a_session_that_asks_for_them_gets_the_report_of_each_accepted_side() {
    let mut venue = with_firms();
    let asked = MassQuote { options: quote_option::REPORTS, ..MassQuote::default() };
    venue.mass_quote_as(1, asked, &[entry(SYMBOL, 10, 1_001)]);
    assert_eq!(venue.take_ack().refusals().count(), 1);
    assert_eq!(venue.heard(), ["1: new"]);
}

#[test]
fn the_longest_mass_quote_is_applied_in_its_order() {
    let mut venue = with_firms();
    let entries = Vec::from_iter((1..=100).map(|nth| entry(SYMBOL, 5 * nth, 5 * nth + 1)));
    let asked = MassQuote { options: quote_option::REPORTS, ..MassQuote::default() };
    venue.mass_quote_as(1, asked, &entries);
    assert_eq!(venue.take_ack().refusals().count(), 0);
    assert_eq!(venue.reports.len(), 200, "no new bid has met an old ask");
    let mut prices = Vec::from_iter(venue.book().iter().map(|it| it.price.0));
    prices.sort_unstable();
    assert_eq!(prices, [500, 501]);
}

#[test]
fn a_snapshot_between_the_records_loses_no_entry_and_a_failover_applies_none() {
    let entries = [entry(SYMBOL, 10, 12), entry(SYMBOL, 11, 13), entry(OTHER, 10, 12)];
    for cut in 1..3 {
        let mut venue = with_firms();
        let records = venue.mass_quote_records(1, MassQuote::default(), &entries);
        records[..cut].iter().for_each(|it| venue.apply(*it));
        assert_eq!(venue.quotes(), 0);
        venue.restart();
        records[cut..].iter().for_each(|it| venue.apply(*it));
        assert_eq!(venue.quotes(), 4);

        let records = venue.mass_quote_records(1, MassQuote::default(), &entries);
        records[..cut].iter().for_each(|it| venue.apply(*it));
        venue.start(RulesVersion::CURRENT);
        venue.apply(Command::tick());
        assert_eq!(venue.quotes(), 0, "quotes do not outlive their primary");
        venue.connect(1, 1, 0);
        records[cut..].iter().for_each(|it| venue.apply(*it));
        assert_eq!(venue.quotes(), 0, "the rest of a message is not applied");
    }
}

#[test]
fn quotes_end_with_their_connection_and_orders_stay() {
    let mut venue = with_firms();
    venue.enter(1, order(1, Buy, 5, 0));
    venue.mass_quote(1, &[entry(SYMBOL, 10, 12)]);
    venue.mass_quote(2, &[entry(OTHER, 10, 12)]);
    assert!(venue.reconnect(1, 1, true));
    assert_eq!(venue.heard(), ["1: canceled CancelOnDisconnect"; 2]);
    assert_eq!((venue.quotes(), venue.book().len()), (2, 1));
}

#[test]
fn a_mass_quote_for_another_firms_account_is_refused_and_ends_the_sessions_quotes() {
    let mut venue = with_firms();
    venue.mass_quote(1, &[entry(SYMBOL, 10, 12)]);
    let asked = MassQuote { account: Account(20), ..MassQuote::default() };
    venue.mass_quote_as(1, asked, &[entry(OTHER, 10, 12)]);
    assert_eq!(venue.heard(), ["1: NotAuthorized 1", "1: canceled Killed", "1: canceled Killed"]);
}

#[test]
fn older_rules_refuse_a_mass_quote() {
    let mut venue = with_firms();
    venue.start(RulesVersion(5));
    venue.connect(1, 1, 0);
    venue.mass_quote_as(1, MassQuote::default(), &[entry(SYMBOL, 10, 12)]);
    assert!(venue.heard()[0].starts_with("1: UnsupportedMessageType"));
    assert_eq!(venue.book(), []);
}

#[test]
fn a_trip_refuses_quotes_until_its_own_firm_resets_that_trip() {
    let mut venue = with_firms();
    let limits = ProtectionLimits { volume_max: 10_000_000, window_ms: 1_000, ..zeroed() };
    venue.must(|draft| draft.protect(Account(10), &limits));
    let both = [entry(SYMBOL, 10, 12), entry(OTHER, 10, 12)];
    venue.mass_quote(1, &both);
    venue.enter(2, order(1, Sell, 10, 0));
    let next = NewOrder { symbol: OTHER, ..order(2, Sell, 10, 0) };
    assert!(venue.try_order(2, next).iter().all(|it| !it.contains("trade")));
    venue.apply(Command::tick());
    venue.restart();

    let ack = venue.mass_quote(1, &both[..1]);
    assert_eq!((ack.trip, ack.reasons[0], venue.quotes()), (1, [Why::ProtectionTripped; 2], 0));
    let reset = |trip| ProtectionRequest::reset(1, Account(10), trip);
    assert_eq!(venue.protection(2, reset(1)), ["2: NotAuthorized 1"]);
    assert!(venue.protection(1, reset(2))[0].contains("ValueIncorrect"));
    let looser = ProtectionLimits { volume_max: 11_000_000, ..limits };
    let set = ProtectionRequest::set(1, Account(0), looser);
    assert!(venue.protection(1, set)[0].contains("ValueIncorrect"));
    assert!(venue.protection(1, reset(1))[0].contains("Done"));
    assert_eq!(venue.mass_quote(1, &both[..1]).refusals().count(), 0);
}

#[test]
fn a_firms_own_kill_switch_stops_only_that_firm_and_never_releases_the_venues() {
    let mut venue = with_firms();
    venue.enter(1, order(1, Buy, 5, 0));
    venue.turn_kill_switch(1, true);
    assert_eq!(venue.book(), []);
    venue.restart();
    assert_eq!(venue.try_order(1, order(2, Buy, 5, 0)), ["1: Killed"]);
    assert_eq!(venue.mass_quote(1, &[entry(SYMBOL, 10, 12)]).reasons[0], [Why::Killed; 2]);
    assert_eq!(venue.try_order(2, order(1, Buy, 5, 0)), ["2: new"]);

    let none = RiskLimits::default();
    venue.must(|draft| draft.firm_control(FirmId(1), OperatorAction::Kill, none));
    venue.turn_kill_switch(1, false);
    assert_eq!(venue.try_order(1, order(3, Buy, 5, 0)), ["1: Killed"]);
    venue.must(|draft| draft.firm_control(FirmId(1), OperatorAction::Release, none));
    assert_eq!(venue.try_order(1, order(4, Buy, 5, 0)), ["1: new"]);
}

#[test]
fn a_quote_that_has_a_fill_gets_the_report_of_its_end() {
    let mut venue = with_firms();
    venue.mass_quote(1, &[entry(SYMBOL, 10, 12)]);
    venue.try_order(2, order(1, Buy, 12, 0));
    venue.mass_quote(1, &[entry(SYMBOL, 11, 13)]);
    assert_eq!(venue.heard(), ["1: canceled Requested"]);
    venue.mass_quote(1, &[entry(SYMBOL, 10, 12)]);
    assert_eq!(venue.heard(), [""; 0]);
}

#[test]
fn a_mass_quote_that_was_under_way_does_not_undo_its_firms_kill_switch() {
    let mut venue = with_firms();
    venue.connect(3, 1, 0);
    venue.mass_quote(1, &[entry(SYMBOL, 10, 12)]);
    venue.turn_kill_switch(3, true);
    let ack = venue.mass_quote(1, &[entry(SYMBOL, 11, 13)]);
    assert_eq!((Vec::from_iter(ack.refusals()), venue.quotes()), (vec![(0, [Why::Killed; 2])], 0));
}

#[test]
fn quotes_end_when_their_session_has_finished_sending() {
    let mut venue = with_firms();
    venue.enter(1, order(1, Buy, 5, 0));
    venue.mass_quote(1, &[entry(SYMBOL, 10, 12)]);
    let (slot, next) = venue.turn_of(1);
    let conn = venue.fast.sessions()[slot.0 as usize].conn.unwrap();
    let finish = FinishSending { conn, last_seq: SeqNo(next.0 - 1) };
    venue.apply(Command::finish(slot, SeqNo(0), &finish));
    assert_eq!((venue.quotes(), venue.book().len()), (0, 1));
}

/// A cluster in which account 7 trips at its first fill, if it `has_limits`.
fn protecting(symbols: &[SymbolId], has_limits: bool) -> Cluster {
    let mut cluster = Cluster::new(plan(symbols));
    cluster.connect(1, 0, 0);
    if has_limits {
        let limits = ProtectionLimits { fills_max: 1, window_ms: 1_000, ..zeroed() };
        cluster.protection(1, ProtectionRequest::set(1, Account(7), limits));
    }
    cluster
}

fn protected_bid(name: u64, symbol: SymbolId) -> NewOrder {
    let exec_inst = exec_inst::PROTECTED;
    NewOrder { symbol, account: Account(7), exec_inst, ..limit(name, Buy, 5) }
}

/// A frozen source that had two quotes and two protected orders, and the steps of its copy.
fn frozen_source() -> (Cluster, Vec<MoveCommand>) {
    let mut source = protecting(&[SYMBOL], true);
    source.enter(1, protected_bid(1, SYMBOL));
    source.enter(1, protected_bid(2, SYMBOL));
    source.mass_quote(1, &[entry(SYMBOL, 10, 12)]);
    assert_eq!(source.quotes(), 4);
    source.step(MoveStep::Freeze, 1).unwrap();
    let steps = source.export(|_| {}).unwrap();
    assert!(gavel_book::moves_protected_orders(&steps));
    (source, steps)
}

fn trip(cluster: &mut Cluster, symbol: SymbolId) {
    cluster.enter(2, NewOrder { symbol, ..limit(1, Sell, 5) });
    cluster.apply(Command::tick());
}

#[test]
fn a_refused_move_ends_the_quotes_and_keeps_the_protected_orders() {
    let (mut source, steps) = frozen_source();
    assert_eq!(protecting(&[OTHER], false).steps(&steps), Err(MoveRefusal::AccountLimits(7)));
    let mut tripped = protecting(&[OTHER], true);
    tripped.enter(1, protected_bid(3, OTHER));
    trip(&mut tripped, OTHER);
    assert_eq!(tripped.steps(&steps), Err(MoveRefusal::Killed));
    source.step(MoveStep::Thaw, 1).unwrap();
    assert_eq!(source.quotes(), 2);
}

#[test]
fn a_protected_order_moves_and_ends_with_a_trip_before_or_after_its_symbol_opens() {
    for trips_first in [false, true] {
        let (mut source, steps) = frozen_source();
        let mut target = protecting(&[OTHER], true);
        target.enter(1, protected_bid(3, OTHER));
        target.steps(&steps).unwrap();
        target.restart();
        source.step(MoveStep::Release, 1).unwrap();
        assert_eq!((source.quotes(), target.quotes()), (0, 3));
        if trips_first {
            trip(&mut target, OTHER);
        }
        target.step(MoveStep::Open, 1).unwrap();
        if !trips_first {
            assert_eq!(target.quotes(), 3);
            trip(&mut target, SYMBOL);
        }
        assert_eq!((target.quotes(), target.book()), (0, vec![]));
    }
}
