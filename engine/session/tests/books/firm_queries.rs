//! A firm asks for an instrument's status and for its own limits.

use crate::differential_harness::{Cluster, SYMBOL, zeroed};
use crate::venue_fixture::{order, with_firms};
use gavel_types::Side::{Buy, Sell};
use gavel_types::*;
use gavel_wire::client::Application;

/// The statuses among the reports since the last call.
fn statuses(venue: &mut Cluster) -> Vec<InstrumentStatus> {
    let status = |(_, report): (u8, Report)| match report.parse() {
        Ok(ReportBody::InstrumentStatus(it)) => Some(*it),
        _ => None,
    };
    std::mem::take(&mut venue.reports).into_iter().filter_map(status).collect()
}

#[test]
fn a_subscriber_learns_bands_prices_and_why_an_auction_has_begun() {
    let mut venue = with_firms();
    let bands = SetBands { symbol: SYMBOL, low: Price(50), high: Price(200), ..zeroed() };
    let ranges =
        Ranges { dynamic_millionths: 20_000, call_s: 3, interrupts: true, ..Ranges::default() };
    venue.must(|draft| {
        draft.ranges(&bands, &ranges).phase(SYMBOL, TradingPhase::Continuous, Some(Price(100)))
    });
    venue.enter(1, order(1, Buy, 101, 0));
    venue.enter(2, order(1, Sell, 101, 0));
    assert!(venue.reconnect(1, 1, true));
    let query = InstrumentQuery { request_id: 1, symbol: Some(SYMBOL), subscribes: Some(true) };
    venue.send(1, Application::MarketData(query.logged_with_status()));
    let [it] = statuses(&mut venue)[..] else { panic!() };
    let prices = [it.band_low, it.band_high, it.range_low, it.range_high, it.reference, it.last];
    assert_eq!(prices.map(|it| it.0), [50, 200, 99, 103, 100, 101]);
    assert_eq!(it.cause, AuctionCause::None);

    venue.restart();
    venue.enter(1, order(2, Buy, 110, 0));
    venue.enter(2, order(2, Sell, 110, 0));
    assert_eq!(statuses(&mut venue).pop().unwrap().cause, AuctionCause::Volatility);
    venue.must(|draft| draft.phase(SYMBOL, TradingPhase::ClosingAuction, None));
    assert_eq!(statuses(&mut venue).pop().unwrap().cause, AuctionCause::Scheduled);
}

fn ask_limits(venue: &mut Cluster, client: u8, symbol: SymbolId, account: u32) {
    let slot = venue.fast.slot(&SessionUuid([client; 16])).unwrap();
    let seq = venue.fast.sessions()[slot.0 as usize].expected_seq;
    venue.reports.clear();
    let asked = LimitsQuery { request_id: 7, symbol, account: Account(account) };
    venue.apply(Command::limits(slot, seq, &asked));
}

#[test]
fn a_firm_learns_its_own_limits_and_not_those_of_another() {
    let mut venue = with_firms();
    let limits = RiskLimits { orders_max: 3, position_max: Qty(25), ..zeroed() };
    venue.must(|draft| draft.firm_control(FirmId(1), OperatorAction::SetLimits, limits));
    venue.restart();
    for (client, orders_max) in [(1, 3), (2, 0)] {
        ask_limits(&mut venue, client, SYMBOL, 0);
        let parts = Vec::from_iter(venue.reports.iter().map(|(_, it)| *it));
        let told = LimitsInForce::from_parts(&parts).unwrap();
        assert_eq!((told.request_id, told.account.0), (7, 10 * u32::from(client)));
        assert_eq!((told.of_firm.orders_max, told.of_account.orders_max), (orders_max, 0));
    }
    let stop = OperatorCommand {
        request_id: 1,
        limits: RiskLimits::default(),
        target: 0,
        scope: KillScope::Venue,
        action: OperatorAction::Stop,
        reserved: [0; 2],
    };
    venue.apply(Command::operator(&stop));
    ask_limits(&mut venue, 1, SYMBOL, 0);
    let parts = Vec::from_iter(venue.reports.iter().map(|(_, it)| *it));
    assert!(LimitsInForce::from_parts(&parts).unwrap().of_session.is_blocked);
    ask_limits(&mut venue, 2, SYMBOL, 10);
    assert_eq!(venue.heard(), ["2: NotAuthorized 1"]);
    ask_limits(&mut venue, 1, SymbolId(99), 0);
    assert_eq!(venue.heard(), ["1: UnknownSymbol 0"]);
}
