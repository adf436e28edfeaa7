//! The property that a dry run's answer is what the change then does, if no record comes between.
//!
//! The judge knows no rule of the book. It reads the answer's words, makes the change, and counts
//! the reports.

use super::products::with_session;
use super::*;
use crate::{PhaseEffects, plan_phase, snake_case};
use gavel_api::model::{Phase, PhaseChange, Split};
use gavel_session::reference_data::Draft;
use gavel_types::{
    Account, AssetId, CancelReason, ClOrdId, NewOrder, OrdType, Price, Qty, Random, Report,
    ReportBody, Side, SymbolId, TimeInForce, Transfer, TransferKind, exec_inst,
};
use std::collections::BTreeSet;

/// The default number of seeds. `GAVEL_SEEDS` overrides it, and `GAVEL_FIRST_SEED` sets the first.
const SEEDS: u64 = 24;
/// Seeds with an auction that a range extends, or whose remainder a range cancels.
const FAILED_SEEDS: [u64; 6] = [880_057, 890_825, 890_837, 892_970, 900_335, 902_871];
const CHANGES_PER_SEED: usize = 40;
const INSTRUMENTS: [(&str, SymbolId); 2] = [("A", SymbolId(9)), ("B", SymbolId(10))];
const PHASES: [Phase; 7] = [
    Phase::PreOpen,
    Phase::OpeningAuction,
    Phase::Continuous,
    Phase::ClosingAuction,
    Phase::Halt,
    Phase::Closed,
    Phase::Scheduled,
];
/// The opening auction, the begin, the closing auction and the end of days that are in each of
/// their phases at noon.
const HOURS: [[u8; 4]; 4] = [[11, 13, 16, 17], [8, 9, 16, 17], [8, 9, 11, 17], [8, 9, 10, 11]];

/// The answer of a dry run that has accepted a change.
struct Answer {
    draft: Draft,
    sentences: Vec<String>,
    /// True if the request allows, or asks for, trades and cancels.
    has_consent: bool,
    /// The phases that instruments are to have afterwards.
    phases: Vec<(&'static str, String)>,
}

/// What an answer's words promise.
#[derive(Debug, Default)]
struct Promise {
    /// The most orders that trade in uncrosses.
    in_uncross: usize,
    /// The orders that may trade afterwards, with any others.
    waiting: usize,
    /// The size of each group of orders that end. Groups may overlap.
    ending: Vec<usize>,
    /// True if further orders may be cancelled as beyond a price range.
    cancels_rest: bool,
}

impl Promise {
    fn read(sentences: &[String]) -> Self {
        let mut promise = Self::default();
        for sentence in sentences {
            let after = |label: &str| {
                let (_, rest) = sentence.rsplit_once(label)?;
                rest.split(|it: char| !it.is_ascii_digit()).next()?.parse::<usize>().ok()
            };
            let last_count = after("(").unwrap_or(0);
            if sentence.starts_with("The change may uncross") {
                promise.in_uncross += last_count;
            } else if sentence.starts_with("The change may trade") {
                promise.waiting += last_count;
            } else if sentence.starts_with("The change ") || sentence.contains(") are cancelled") {
                promise.ending.push(last_count);
            }
            promise.in_uncross += after("In an uncross: ").unwrap_or(0);
            promise.waiting += after("that may trade: ").unwrap_or(0);
            promise.cancels_rest |= sentence.contains("leaves beyond a price range are cancelled");
            promise.ending.extend(after("Day orders that end: "));
            promise.ending.extend(after("Auction orders that end: "));
            promise.ending.extend(after("as beyond a price range: "));
        }
        promise
    }
}

fn price(random: &mut Random) -> Price {
    Price(random.between(8, 12) as i64 * 1_000_000_000)
}

fn order(random: &mut Random, has_stops: bool) -> NewOrder {
    let (_, symbol) = random.pick(&INSTRUMENTS);
    let side = random.pick(&[Side::Buy, Side::Sell]);
    let limit = NewOrder {
        account: Account(random.between(1, 5) as u32),
        time_in_force: random.pick(&[TimeInForce::Day, TimeInForce::Gtc]),
        ..NewOrder::limit(ClOrdId(0), symbol, side, Qty(random.between(1, 4)), price(random))
    };
    let for_auction = |exec_inst| NewOrder { exec_inst, time_in_force: TimeInForce::Day, ..limit };
    match random.below(10) {
        0 => NewOrder { ord_type: OrdType::Market, price: Price::NULL, ..limit },
        1 => for_auction(exec_inst::AT_OPEN),
        2 | 3 => for_auction(exec_inst::AT_CLOSE),
        4 => NewOrder { display_qty: Qty(2), qty: Qty(6), ..limit },
        5 if has_stops => {
            NewOrder { ord_type: OrdType::StopLimit, stop_px: price(random), ..limit }
        }
        6 if has_stops => NewOrder { exec_inst: exec_inst::ALL_OR_NONE, ..limit },
        _ => limit,
    }
}

fn phase_request(random: &mut Random) -> PhaseChange {
    let phase = random.pick(&PHASES);
    PhaseChange { phase, reference: None, auction: phase == Phase::Scheduled && random.one_in(2) }
}

fn calendar(random: &mut Random) -> String {
    let keys = ["opening_auction", "begins", "closing_auction", "ends"];
    let times = keys.iter().zip(random.pick(&HOURS));
    let times: String = times.map(|(key, hour)| format!("{key} = '{hour:02}:00'\n")).collect();
    format!("[[calendar]]\nname = 'c'\n{times}")
}

/// An entry of a venue file: bands, terms, a listing, a calendar or a firm's accounts.
fn entry(random: &mut Random, has_consent: bool) -> String {
    let (name, _) = random.pick(&INSTRUMENTS);
    let instrument = |keys: &str| format!("[[instrument]]\nname = '{name}'\n{keys}\n");
    let bands =
        format!("band_low = {}\nband_high = {}", random.pick(&[2, 10]), random.pick(&[10, 20]));
    let ranges = format!(
        "band_dynamic = {}\nband_static = {}\nband_action = '{}'",
        random.pick(&[0, 1, 3]),
        random.pick(&[0, 0, 2]),
        random.pick(&["reject", "halt", "auction"])
    );
    let (entry, may_trade) = match random.below(9) {
        0 => (instrument(&bands), true),
        1 => (instrument(&format!("{bands}\nstate = 'listed'")), true),
        2 => (instrument(random.pick(&["tick = 1", "tick = 2", "lot = 1", "lot = 2"])), true),
        3 => (instrument(random.pick(&["state = 'suspended'", "state = 'listed'"])), true),
        4 => (instrument(random.pick(&["calendar = 'c'", "calendar = ''"])), true),
        7 => (instrument(&ranges), true),
        5 | 6 => (calendar(random) + "reopen = true\n", true),
        _ => {
            let accounts = random.pick(&["1, 2, 3", "1, 2", "3"]);
            let firm = "[[firm]]\nname = 'f'\ndefault_account = 0\n";
            (format!("{firm}accounts = [{accounts}]\n"), false)
        }
    };
    let uncross = if may_trade { format!("uncross = {has_consent}\n") } else { String::new() };
    format!("{entry}cancel_orders = {has_consent}\n{uncross}")
}

impl Venue {
    /// Makes B a funded instrument, and gives each account enough for a few orders.
    fn fund_b(&mut self) {
        let file = "asset = [{ name = 'COIN', decimals = 0 }, { name = 'USD', decimals = 0 }]\n\
                    instrument = [{ name = 'B', base = 'COIN', quote = 'USD' }]";
        self.apply(file).unwrap();
        for (id, units) in [(1, 20), (2, 200)] {
            let asset = self.in_force().asset(AssetId(id)).unwrap();
            for account in (1..=5).map(Account) {
                let name = format!("{id}-{account}");
                let deposit = Transfer::new(TransferKind::Deposit, &name, account, units, &asset);
                self.log(Command::transfer(SessionSlot::NONE, SeqNo(1), &deposit));
            }
        }
    }

    /// The dry run of a random change of one instrument's phase; `None` if it is refused.
    fn try_phase(&self, random: &mut Random) -> Option<Answer> {
        let (name, symbol) = random.pick(&INSTRUMENTS);
        let reference = random.one_in(4).then(|| random.between(8, 12).to_string());
        let request = PhaseChange { reference, ..phase_request(random) };
        let venue = self.in_force();
        let planned =
            plan_phase(&venue, *venue.symbol_settings(symbol)?, &request, self.now).ok()?;
        let is_listed = venue.listing(symbol) == gavel_api::model::Listing::Listed;
        let to = planned.command.phase;
        let reference = request.reference.is_some().then_some(planned.command.reference);
        let effects = PhaseEffects::of(self.machine.machine(), symbol, to, reference);
        let may_go_on = planned.remark.contains("extends an auction");
        (is_listed && planned.symbol.is_change).then(|| Answer {
            draft: planned.symbol.draft,
            sentences: vec![effects.to_string()],
            has_consent: true,
            phases: Vec::from_iter((!may_go_on).then(|| (name, snake_case(&to)))),
        })
    }

    /// The dry run of a random change of the venue; `None` if it is refused.
    fn try_change(&self, random: &mut Random) -> Option<Answer> {
        let mut has_consent = !random.one_in(3);
        let change = match random.below(8) {
            0 => {
                let (new, old) = random.pick(&[(9, 10), (10, 9)]);
                let split = Split { new, old, cancel_orders: has_consent };
                VenueChange::Split(random.pick(&INSTRUMENTS).0.into(), split, None)
            }
            1 | 2 => {
                has_consent = true;
                VenueChange::CalendarPhase("c".into(), phase_request(random))
            }
            _ => VenueChange::Apply(toml::from_str(&entry(random, has_consent)).unwrap()),
        };
        let planned = plan(&self.in_force(), &change, self.context()).ok()?;
        let Plan { draft, changes, .. } = planned.weigh(self.machine.machine()).ok()?;
        let mut phases = Vec::new();
        for (name, _) in INSTRUMENTS {
            let own = changes.iter().filter(|it| it.starts_with(&format!("Instrument {name} ")));
            let told = own.filter_map(|it| it.split_once("Its phase is ")?.1.split_once('.'));
            phases.extend(told.map(|(phase, _)| (name, phase.to_owned())));
        }
        Some(Answer { draft, sentences: changes, has_consent, phases })
    }

    /// Logs a draft and the timer records that finish its work. Returns how many orders have
    /// traded, how many were cancelled or have expired, and how many of those for their price.
    fn observe(&mut self, draft: &Draft) -> [usize; 3] {
        let mut reports: Vec<Report> = Vec::new();
        let ticks = std::iter::repeat_n(Command::tick(), 8);
        for command in draft.commands(1, None, b"").into_iter().chain(ticks) {
            let stamp =
                Stamp { index: self.machine.applied().next(), term: Term(1), time: self.now };
            self.machine.apply_whole(&LogRecord { stamp, command }, &mut reports);
        }
        let receipt = self.machine.change_receipt().unwrap();
        assert_eq!((receipt.outcome, receipt.is_finished), (Ok(()), true));
        let mut traded = BTreeSet::new();
        let mut ended = 0;
        let mut for_price = 0;
        for report in &reports {
            match report.parse().unwrap() {
                ReportBody::Trade(fill) => _ = traded.insert(fill.order.order_id.0),
                ReportBody::Canceled(it) => {
                    ended += 1;
                    for_price += usize::from(it.order.detail == CancelReason::PriceBand.code());
                }
                _ => {}
            }
        }
        [traded.len(), ended, for_price]
    }
}

/// Returns how many orders the seed's changes have traded, and how many they have ended.
fn run(seed: u64) -> [usize; 2] {
    let random = &mut Random::new(seed);
    let mut venue = with_session();
    let follows = |(name, id): &(&str, SymbolId)| {
        format!("[[instrument]]\nname = '{name}'\nid = {id}\ntick = 1\ncalendar = 'c'\n")
    };
    let instruments: String = INSTRUMENTS.iter().map(follows).collect();
    venue.apply(&(calendar(random) + &instruments)).unwrap();
    if random.one_in(2) {
        venue.fund_b();
    }
    let has_stops = random.one_in(2);
    let mut totals = [0; 2];
    for nth in 0..CHANGES_PER_SEED {
        for _ in 0..random.below(8) {
            venue.enter(&order(random, has_stops));
        }
        let answer =
            if random.one_in(3) { venue.try_phase(random) } else { venue.try_change(random) };
        let Some(Answer { draft, sentences, has_consent, phases }) = answer else { continue };
        if venue.machine.check_change(draft.steps()).is_err() {
            continue;
        }
        let [traded, ended, beyond_ranges] = venue.observe(&draft);
        let story =
            format!("seed {seed}, change {nth}: {traded} trade, {ended} end: {sentences:?}");
        let Promise { in_uncross, waiting, ending, cancels_rest } = Promise::read(&sentences);
        let uncounted = if cancels_rest { beyond_ranges } else { 0 };
        let most = ending.iter().sum::<usize>() + uncounted;
        assert!(has_consent || traded + ended == 0, "{story}");
        if in_uncross + waiting == 0 {
            let least = ending.iter().copied().max().unwrap_or(0);
            assert!(traded == 0 && (least..=most).contains(&ended), "{story}");
        } else if !has_stops {
            assert!(traded <= in_uncross && ended <= most, "{story}");
        }
        // The stop orders that a trade triggers may breach a range, which ends the new phase again.
        for (name, phase) in phases.into_iter().filter(|_| !has_stops || traded == 0) {
            assert_eq!(snake_case(&venue.phase(name)), phase, "{story}");
        }
        totals = [totals[0] + traded, totals[1] + ended];
    }
    totals
}

#[test]
fn a_dry_runs_answer_is_what_the_change_then_does() {
    let setting = |name, default| std::env::var(name).map_or(default, |it| it.parse().unwrap());
    let first: u64 = setting("GAVEL_FIRST_SEED", 1);
    let seeds = setting("GAVEL_SEEDS", SEEDS);
    let totals: Vec<_> = (first..first + seeds).chain(FAILED_SEEDS).map(run).collect();
    let has_met = |nth: usize| totals.iter().any(|it| it[nth] > 0);
    assert!(seeds < SEEDS || has_met(0) && has_met(1), "no change traded or ended an order");
}
