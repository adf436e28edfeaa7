//! Runs both books on one flow: reports, digests, market data events and saved state must agree.

use super::coverage::Coverage;
use super::displayed_book::{DisplayedBook, displayed};
use super::flow::{Flow, SESSIONS, plan};
use super::ledger_comparison::is_funded;
use super::ledger_flow::Funds;
use super::price_guard_invariants::Guards;
use super::products_and_auction_orders_flow::Market;
use super::quote_flow::{LAST_ACCOUNT, Makers, QuoteCall, has_makers};
use super::quote_invariants::QuoteInvariants;
use gavel_book::reference_book::ReferenceBook;
use gavel_book::{Book, Export, LiveOrder, Mutation};
use gavel_contract::{
    Additions, Amendment, BookPlan, EVENTS_PER_REPORT, FeedSource, Indicative, Ledger, Machine,
    MoveRefusal, MoveRow, OrderMachine, Outbox, Quote, QuoteMachine, SessionOrders, StepResult,
    VenueMachine,
};
use gavel_types::Random;
use gavel_types::limits::BURST;
use gavel_types::{
    Account, Body, CancelReason, Command, Event, EventKind, ExecTrade, FirmId, Index, LogRecord,
    MoveStep, Nanos, OrderSelection, Participant, Price, Qty, Regime, Report, ReportBody,
    RulesVersion, SessionSlot, Stamp, SymbolId, Term, VenueLimits, exec_inst,
};

/// An outbox with limited space, which collects reports and events.
#[derive(Default)]
struct Room {
    free: usize,
    /// The number of events that may still be pushed.
    events_left: usize,
    reports: Vec<Report>,
    events: Vec<Event>,
    refusal: Option<MoveRefusal>,
}

impl Room {
    fn with(free: usize) -> Self {
        let mut room = Self::default();
        room.promise(free);
        room
    }

    /// Begins to apply an input, and notes if it is refused.
    fn begin(&mut self, input: Input<'_>, book: &mut impl OrderMachine) -> StepResult {
        let result = input.begin(book, self);
        self.refusal = result.err();
        result.unwrap_or(StepResult::Done)
    }

    /// Makes room for `free` reports and their events.
    fn promise(&mut self, free: usize) {
        self.free = free;
        self.events_left = free.saturating_mul(EVENTS_PER_REPORT);
    }
}

impl Outbox for Room {
    const KEEPS_EVENTS: bool = true;

    fn free(&self) -> usize {
        self.free.min(self.events_left / EVENTS_PER_REPORT)
    }

    fn push(&mut self, report: Report) {
        assert!(self.free > 0, "nothing is pushed where there is no room");
        self.free -= 1;
        self.reports.push(report);
    }

    fn event(&mut self, event: &Event) {
        assert!(self.events_left > 0, "there are no more events than were promised");
        self.events_left -= 1;
        self.events.push(*event);
    }
}

/// Runs one seed, perhaps with a bug in the fast book.
///
/// # Panics
/// If the books disagree, with each other or with themselves.
pub(crate) fn run(seed: u64, commands: u64, bug: Option<Mutation>, coverage: &mut Coverage) {
    let mut random = Random::new(seed);
    // Small steps make small books leave work to later records.
    let step_reports = random.pick(&[2, 4, 8, 32, BookPlan::STEP_REPORTS]);
    let mut plan = BookPlan { step_reports, ..plan(&mut random) };
    let ticks_one_in = random.pick(&[1, 2, 8]);
    // One seed in four begins under the rules of the last release.
    let upgrade_at = if random.one_in(4) { random.below(2 * commands) } else { 0 };
    let mut funds = is_funded(seed).then(|| Funds::new(seed, &mut plan));
    let mut flow = Flow::new(seed, &plan);
    let mut market = Market::new(seed, &mut plan);
    let mut makers = has_makers(seed).then(|| Makers::new(seed, &mut plan));
    let mut pair = Pair::new(seed, plan, RulesVersion(4), bug);
    pair.quotes = makers.is_some().then(QuoteInvariants::default);
    let tight = random.one_in(2);
    // Verify after every command, or less often to get through more commands.
    let every = if random.one_in(3) { 64 } else { 1 };
    for n in 1..=commands {
        if n == upgrade_at + 1 {
            pair.rules = RulesVersion::CURRENT;
            pair.govern();
        }
        let (command, time) = next(&mut flow, pair.fast.due(), ticks_one_in, &mut random);
        let stamp = Stamp { index: Index(n), term: Term(1), time };
        let command = market.adapt(command, &mut flow, &pair.fast);
        let command = funds.as_mut().map_or(command, |it| it.adapt(command, &flow, &pair.fast));
        let is_current = n > upgrade_at;
        let command = makers
            .as_mut()
            .map_or(command, |it| it.adapt(command, &mut flow, &pair.fast, is_current));
        let record = LogRecord { stamp, command };
        let room = if tight { 2 + random.below(5) as usize } else { 1 << 20 };
        if random.one_in(8) {
            pair.fast.prefetch(&[record, record]);
        }
        let mut change = market.change(&record.command, &mut flow, &pair.fast, is_current);
        change.extend(funds.iter_mut().flat_map(|it| it.change(&mut flow, &pair.fast)));
        change.extend(makers.iter_mut().flat_map(Makers::change));
        let input = input_of(&record, &mut random);
        let quoting = makers.as_mut().filter(|_| is_current);
        let reports = match quoting.and_then(|it| it.call(&mut flow, &pair.fast)) {
            _ if !change.is_empty() => pair.amend(stamp, &change, room, coverage),
            Some(call) => pair.call(stamp, &call, room, coverage),
            None => pair.give(input, room, coverage),
        };
        coverage.unfinished += u64::from(pair.naive.due() == Nanos(0));
        coverage.answered(&record, &reports);
        reports.iter().for_each(|report| flow.saw(report));
        if let Some(funds) = &mut funds {
            funds.saw(&reports);
            coverage.settled(&record, &reports);
            pair.compare_ledgers(&(input, &change), coverage);
            funds.transfer(&mut flow, &pair.fast).iter().for_each(|it| pair.transfer(it, coverage));
            pair.disturb(stamp, &mut random, coverage);
        }
        if n % every == 0 {
            pair.check(&record);
        }
        pair.interrupt(stamp, flow.ticks[0].0, &mut random, coverage);
    }
    coverage.commands += commands;
}

/// Mostly the record itself. At times only its time passes, or a session ends.
fn input_of<'a>(record: &'a LogRecord, random: &mut Random) -> Input<'a> {
    if random.one_in(200) {
        Input::Time(record.stamp)
    } else if random.one_in(2_000) {
        Input::SessionEnd(record.stamp, SessionSlot(random.below(4) as u32))
    } else {
        Input::Record(record)
    }
}

/// The next command and its time. At times the clock jumps to when the book is `due`, or beyond.
fn next(flow: &mut Flow, due: Nanos, ticks_one_in: u64, random: &mut Random) -> (Command, Nanos) {
    const SECOND: u64 = 1_000_000_000;
    if (SECOND / 10..300 * SECOND).contains(&due.since(Nanos(flow.now))) && random.one_in(4) {
        flow.now = due.0 + random.pick(&[0, 0, 0, 61 * SECOND]);
    }
    match due.0 <= flow.now && random.one_in(ticks_one_in) {
        true => (Command::tick(), Nanos(flow.now)),
        false => flow.next(),
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Input<'a> {
    Amend(Stamp, &'a Amendment),
    Move(Stamp, &'a MoveRow),
    Record(&'a LogRecord),
    Time(Stamp),
    SessionEnd(Stamp, SessionSlot),
    Quote(Stamp, SessionSlot, &'a Quote),
    CancelQuotes(Stamp, SessionSlot, CancelReason),
}

impl Input<'_> {
    pub(crate) fn begin(
        self,
        book: &mut impl OrderMachine,
        out: &mut impl Outbox,
    ) -> Result<StepResult, MoveRefusal> {
        let why = CancelReason::CancelOnDisconnect;
        Ok(match self {
            Self::Record(record) => book.apply(record, out),
            Self::Amend(stamp, amendment) => book.amend(stamp, amendment, out),
            Self::Move(stamp, row) => book.move_symbol(stamp, row, out)?,
            Self::Time(stamp) => book.advance(stamp, out),
            Self::SessionEnd(stamp, session) => book.cancel_session(stamp, session, why, out),
            Self::Quote(stamp, session, quote) => book.quote(stamp, session, quote, out),
            Self::CancelQuotes(stamp, session, why) => book.cancel_quotes(stamp, session, why, out),
        })
    }

    /// The outbox space at the start. A call within a record may find its burst used up.
    pub(crate) fn first_room(self, room: usize) -> usize {
        match self {
            Self::SessionEnd(..) => room,
            Self::Quote(..) | Self::CancelQuotes(..) => room.saturating_sub(2),
            _ => BURST.max(room),
        }
    }
}

pub(crate) struct Pair {
    seed: u64,
    bug: Option<Mutation>,
    pub(crate) fast: Book,
    pub(crate) naive: ReferenceBook,
    pub(crate) plan: BookPlan,
    /// The limits in force.
    pub(crate) limits: VenueLimits,
    pub(crate) is_watched: bool,
    displayed: DisplayedBook,
    /// `None` unless the seed has market makers.
    quotes: Option<QuoteInvariants>,
    rules: RulesVersion,
    /// True if the last record has left no work.
    was_idle: bool,
}

impl Pair {
    pub(crate) fn new(
        seed: u64,
        plan: BookPlan,
        rules: RulesVersion,
        bug: Option<Mutation>,
    ) -> Self {
        let mut pair = Self {
            seed,
            bug,
            fast: fast_book(&plan, seed),
            naive: ReferenceBook::new(&plan),
            limits: VenueLimits { balances_max: 16, transfer_ids_max: 16, ..plan.limits() },
            plan,
            is_watched: false,
            displayed: DisplayedBook::default(),
            quotes: None,
            rules,
            was_idle: true,
        };
        pair.govern();
        pair
    }

    /// At times moves a symbol, gives a session's slot away, or goes on from a snapshot.
    fn interrupt(
        &mut self,
        stamp: Stamp,
        symbol: SymbolId,
        random: &mut Random,
        coverage: &mut Coverage,
    ) {
        if self.was_idle && random.one_in(300) {
            self.copy(stamp, symbol, coverage);
            self.compare_ledgers(&"a move", coverage);
        }
        if random.one_in(500) {
            self.give_slot_away(SessionSlot(random.below(4) as u32));
        }
        if random.one_in(if self.fast.due() == Nanos(0) { 100 } else { 500 }) {
            self.restore();
            coverage.restores += 1;
        }
    }

    /// Applies a record that enters or cancels quotes.
    fn call(
        &mut self,
        stamp: Stamp,
        call: &QuoteCall,
        room: usize,
        coverage: &mut Coverage,
    ) -> Vec<Report> {
        let mut inputs = vec![Input::Time(stamp)];
        match call {
            QuoteCall::MassQuote(session, quotes) => {
                inputs.extend(quotes.iter().map(|it| Input::Quote(stamp, *session, it)));
            }
            QuoteCall::Cancel(session, why) => {
                inputs.push(Input::CancelQuotes(stamp, *session, *why))
            }
        }
        inputs.into_iter().flat_map(|input| self.give(input, room, coverage)).collect()
    }

    /// Checks a change of the venue whole, and applies it if it passes.
    fn amend(
        &mut self,
        stamp: Stamp,
        change: &[Amendment],
        room: usize,
        coverage: &mut Coverage,
    ) -> Vec<Report> {
        let mut reports = self.give(Input::Time(stamp), room, coverage);
        let [mut fast, mut naive] = [Additions::default(); 2];
        for amendment in change {
            let result = self.fast.check_amendment(amendment, &mut fast);
            assert_eq!(result, self.naive.check_amendment(amendment, &mut naive), "{amendment:?}");
            let name: String =
                format!("{amendment:?}").chars().take_while(char::is_ascii_alphabetic).collect();
            coverage.note(&result.map_or_else(|why| format!("{name} {why:?}"), |()| name.clone()));
            if result.is_err() {
                return reports;
            }
        }
        for amendment in change.iter().chain([&Amendment::End]) {
            reports.extend(self.give(Input::Amend(stamp, amendment), room, coverage));
            if matches!(amendment, Amendment::RecoveryHalt(_)) {
                // It begins a history, whose new session of the feed announces the halts.
                let is_blocked = |it| self.naive.symbol_state(it).is_some_and(|it| it.is_blocked);
                self.displayed.keep_symbols(|symbol| !is_blocked(symbol));
            }
        }
        reports
    }

    /// Copies a symbol into two new books, as a move does, and thaws it again.
    fn copy(&mut self, stamp: Stamp, symbol: SymbolId, coverage: &mut Coverage) {
        let step =
            |step| MoveRow { symbol, step, owner: SessionSlot::NONE, rank: 0, bytes: [0; _] };
        self.give(Input::Time(stamp), BURST, coverage);
        self.give(Input::Move(stamp, &step(MoveStep::Freeze)), BURST, coverage);
        if self.fast.product(symbol).is_some_and(|it| it.contract.funding.is_funded()) {
            return coverage.note("Move of a funded symbol");
        }
        let mut export = Export::new(symbol);
        let mut rows = Vec::new();
        while export.advance(&self.fast, &mut |row| rows.push(*row)) == Ok(false) {}
        rows.sort_by_key(|row| (row.step.code(), row.rank));
        self.give(Input::Move(stamp, &step(MoveStep::Thaw)), BURST, coverage);
        let mut target = Self::new(self.seed, self.plan.clone(), self.rules, None);
        let it = self.fast.symbol_settings(symbol).expect("a symbol of the plan stays");
        let specify =
            Amendment::Specify { definition: it.definition, product: it.product, cancels: false };
        let change = (self.rules == RulesVersion::CURRENT).then_some(specify);
        target.amend(stamp, change.as_slice(), BURST, &mut Coverage::default());
        rows.retain(|row| row.step != MoveStep::History);
        for row in rows.iter().chain([&step(MoveStep::Open)]) {
            target.give(Input::Move(stamp, row), BURST, coverage);
        }
        target.restore();
        target.check(&LogRecord { stamp, command: Command::tick() });
        coverage.note("Move");
    }

    pub(crate) fn govern(&mut self) {
        self.govern_fast();
        self.naive.watch(self.is_watched);
        set_participants(&mut self.naive, &self.plan);
        self.naive.govern(&self.regime()).expect("the limits fit");
    }

    fn govern_fast(&mut self) {
        self.fast.plant(self.bug);
        self.fast.watch(self.is_watched);
        set_participants(&mut self.fast, &self.plan);
        self.fast.govern(&self.regime()).expect("the limits fit");
    }

    fn regime(&self) -> Regime {
        Regime { rules: self.rules, limits: self.limits }
    }

    /// Gives an input to both books, and returns their reports. After each pause, the fast book
    /// gets room for `room` more reports.
    pub(crate) fn give(
        &mut self,
        input: Input<'_>,
        room: usize,
        coverage: &mut Coverage,
    ) -> Vec<Report> {
        let guards = Guards::of(&self.fast, &self.naive, self.was_idle);
        let mut fast = Room::with(input.first_room(room));
        let mut progress = fast.begin(input, &mut self.fast);
        let mut turns = 0;
        while progress == StepResult::Paused {
            coverage.pauses += 1;
            turns += 1;
            // After expiries, the record's own command needs room for a full burst.
            let needs_burst =
                matches!(input, Input::Record(_) | Input::Quote(..)) && turns % 4 == 0;
            // A funded trade needs four slots.
            let room = if is_funded(self.seed) && turns % 2 == 1 { room.max(4) } else { room };
            fast.promise(if needs_burst { BURST } else { room });
            progress = self.fast.resume(&mut fast);
        }
        // The naive book gets a different outbox size: reports must not depend on it.
        let mut naive = Room::with(input.first_room(room + 3));
        let mut progress = naive.begin(input, &mut self.naive);
        while progress == StepResult::Paused {
            naive.promise(room + 3);
            progress = self.naive.resume(&mut naive);
            assert!(naive.free < room + 3, "a resumed book makes progress");
        }
        if let Some(quotes) = &mut self.quotes {
            quotes.check(input, &fast.reports, &self.fast, coverage);
        }
        let reports = self.agree(input, fast, naive);
        if self.rules == RulesVersion::CURRENT {
            guards.check(&self.fast, &self.plan, &reports, coverage);
        }
        reports
    }

    /// Reuses a session slot for a new session, if it has no live orders.
    fn give_slot_away(&mut self, session: SessionSlot) {
        if self.naive.live_orders(session) == 0 {
            self.fast.begin_session(session);
            self.naive.begin_session(session);
        }
    }

    fn agree(&mut self, input: Input<'_>, fast: Room, naive: Room) -> Vec<Report> {
        assert_eq!(fast.refusal, naive.refusal, "{input:?}");
        if fast.reports != naive.reports {
            let pairs = fast.reports.iter().zip(&naive.reports);
            let same = pairs.take_while(|(fast, naive)| fast == naive).count();
            panic!(
                "{input:?}\nagree on {same} reports, then\nfast  {:#?}\nnaive {:#?}",
                fast.reports.get(same),
                naive.reports.get(same)
            );
        }
        // A request is judged by the phase that was asked for, which the events may not have yet.
        // The first side of a quote may change the phase for the second.
        if self.was_idle && !matches!(input, Input::Quote(..)) {
            let is_at_open = |body| match body {
                Body::NewOrder(it) => it.exec_inst & !exec_inst::PROTECTED == exec_inst::AT_OPEN,
                _ => false,
            };
            let is_at_open =
                matches!(input, Input::Record(it) if it.command.parse().is_ok_and(is_at_open));
            fast.reports.iter().for_each(|report| self.displayed.check_phase(report, is_at_open));
        }
        self.was_idle = self.naive.due() != Nanos(0);
        fast.events.iter().for_each(|event| self.displayed.take(event));
        self.displayed.keep_symbols(|it| self.naive.product(it).is_some());
        assert_eq!(matches_told(&fast.events), matches_reported(&fast.reports), "{input:?}");
        fast.reports
    }

    pub(crate) fn check(&mut self, record: &LogRecord) {
        self.fast.verify();
        self.naive.verify();
        let key = |session: SessionSlot| u64::from(session.0) + 100;
        assert_eq!(self.fast.digest(&key), self.naive.digest(&key), "{record:?}");
        let due = if self.fast.is_recounting() { Nanos(0) } else { self.naive.due() };
        assert_eq!(self.fast.due(), due, "{record:?}");
        for session in (0..self.plan.sessions_max).map(SessionSlot) {
            let live = self.naive.live_orders(session);
            assert_eq!(self.fast.live_orders(session), live, "{record:?}");
            assert_eq!(
                self.fast.owes_answer(session),
                self.naive.owes_answer(session),
                "{record:?}"
            );
        }
        let before = Nanos(record.stamp.time.0.saturating_sub(record.stamp.time.0 / 4));
        assert_eq!(self.fast.day_orders(before), self.naive.day_orders(before), "{record:?}");
        // Comparing the histories is slow, and a difference persists, so do it rarely.
        if record.stamp.index.0.is_multiple_of(128) {
            let mut fast = Vec::new();
            let mut naive = Vec::new();
            self.fast.show_past(&mut fast);
            self.naive.show_past(&mut naive);
            assert!(fast == naive, "both remember the same: {record:?}");
        }
        let used = self.naive.used_order_slots();
        let all = OrderSelection::default();
        assert_eq!(self.fast.used_order_slots(), used, "{record:?}");
        let of = participant(record.command.session);
        let first = record.stamp.index.0 as u32 % used.max(1);
        let listed = self.naive.first_open_order(of, &all, first..used);
        assert_eq!(self.fast.first_open_order(of, &all, first..used), listed, "{record:?}");
        self.check_symbols(record);
        self.check_events(record);
        if self.quotes.is_some() {
            self.check_protections(record);
        }
    }

    fn check_protections(&self, record: &LogRecord) {
        for account in (0..=LAST_ACCOUNT).map(Account) {
            assert_eq!(self.fast.protection(account), self.naive.protection(account), "{record:?}");
            let fast = self.fast.limits_in_force(SessionSlot(0), account, SymbolId(1));
            let naive = self.naive.limits_in_force(SessionSlot(0), account, SymbolId(1));
            assert_eq!(fast, naive, "{record:?}");
        }
    }

    fn check_symbols(&self, record: &LogRecord) {
        let fast = &self.fast;
        let naive = &self.naive;
        let mut positions: Vec<_> =
            fast.counted_positions().map(|it| (it.holder, it.symbol, it.net)).collect();
        positions.sort_unstable();
        assert_eq!(positions, naive.net_positions().collect::<Vec<_>>(), "{record:?}");
        for symbol in (0..).map_while(|nth| naive.nth_symbol(nth)) {
            let state = naive.symbol_state(symbol);
            assert_eq!(fast.symbol_state(symbol), state, "{record:?}");
            assert_eq!(fast.product(symbol), naive.product(symbol), "{record:?}");
            if self.was_idle && state.is_some_and(|it| it.phase.is_collecting()) {
                let hidden = record.stamp.index.0.is_multiple_of(2);
                let told = |it: Indicative| {
                    (it.price, it.paired, (it.surplus > Qty(0)).then_some((it.side, it.surplus)))
                };
                assert_eq!(
                    fast.indicative(symbol, hidden).map(told),
                    naive.indicative(symbol, hidden).map(told),
                    "{record:?}"
                );
            }
        }
    }

    /// Checks that the book rebuilt from events equals the displayed orders.
    fn check_events(&self, record: &LogRecord) {
        let mut live = Vec::new();
        self.fast.for_each_live(|order: &LiveOrder| {
            if order.stop_px != Price::NULL || order.is_deferred || order.is_unseen {
                return;
            }
            live.push((order.symbol, order.side.code(), order.price, displayed(order)));
        });
        live.sort_by_key(|(symbol, side, price, _)| (*symbol, *side, *price));
        assert_eq!(self.displayed.orders(), live, "{record:?}");
    }

    /// Continues with a fast book that is restored from a snapshot. The naive book runs on, so
    /// that anything which the snapshot loses shows as a difference.
    pub(crate) fn restore(&mut self) {
        let bytes = saved(&self.fast);
        self.fast = fast_book(&self.plan, self.seed);
        self.govern_fast();
        let mut unread = bytes.as_slice();
        self.fast.restore(&mut unread).expect("a state that was saved is restored");
        assert!(unread.is_empty(), "all of it is read");
        assert!(saved(&self.fast) == bytes, "a state that was restored is saved as it was");
        self.fast.verify();
        Ledger::check(&self.naive).expect("the naive ledger is consistent");
    }
}

pub(crate) fn saved(book: &Book) -> Vec<u8> {
    let mut bytes = Vec::new();
    book.save(&mut bytes);
    bytes
}

pub(crate) fn set_participants(book: &mut impl OrderMachine, plan: &BookPlan) {
    for session in (0..plan.sessions_max).map(SessionSlot) {
        book.set_participant(session, participant(session), session.0 % 3 == 0);
    }
}

/// The session after those that trade has a key, but no firm.
fn participant(session: SessionSlot) -> Participant {
    if u64::from(session.0) == SESSIONS {
        return Participant::of(FirmId::NONE, 1);
    }
    Participant::of(FirmId(1 + session.0 % 2), 0)
}

/// A fast book that always prefetches. Every fourth seed uses only the general path.
fn fast_book(plan: &BookPlan, seed: u64) -> Book {
    let mut book = Book::new(plan).with_hash_key(seed);
    book.look_ahead_always();
    if seed.is_multiple_of(4) {
        book.take_general_path_always();
    }
    book
}

/// The trades in the events: TrdMatchID, price, quantity, side of the aggressor.
fn matches_told(events: &[Event]) -> Vec<(u64, Price, Qty, u8)> {
    let trades = events.iter().filter(|event| event.kind == EventKind::Trade.code());
    trades.map(|event| (event.other, event.price, event.qty, event.flags)).collect()
}

/// The trades in the reports, in the same form as `matches_told`.
fn matches_reported(reports: &[Report]) -> Vec<(u64, Price, Qty, u8)> {
    let trades = reports.iter().filter_map(|report| match report.parse() {
        Ok(ReportBody::Trade(trade)) => Some(trade),
        _ => None,
    });
    // The first report of each pair is the aggressor's, if there is an aggressor.
    let each = |trade: &ExecTrade| {
        let side = if trade.order.detail == b'Y' { trade.order.side.code() } else { 0 };
        (trade.trd_match_id.0, trade.last_px, trade.last_qty, side)
    };
    trades.step_by(2).map(each).collect()
}
