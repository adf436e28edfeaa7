//! A cluster's state: the fast book and the naive one, compared after every record.

use gavel_book::reference_book::ReferenceBook;
use gavel_book::{Book, Export};
use gavel_contract::*;
use gavel_session::symbol_move::{MoveState, commands_of};
use gavel_session::{FeedCheck, Sessioned};
use gavel_types::*;
use gavel_wire::client::Application;
use zerocopy::{FromZeros, TryFromBytes};

pub(crate) const SYMBOL: SymbolId = SymbolId(1);
pub(crate) const OTHER: SymbolId = SymbolId(2);
/// The client that administers each cluster.
pub(crate) const ADMIN: u8 = 9;
const SESSIONS: SessionPlan = SessionPlan {
    sessions_max: 4,
    connections_max: 4,
    keepalive_min_ms: 1,
    keepalive_max_ms: 1,
    establish_timeout_ms: 1,
    cod_window_max_ms: 1,
    idle_expiry_ms: 0,
    throttle_per_s: 0,
    throttle_burst: 0,
    needs_credentials: false,
};

pub(crate) fn plan(symbols: &[SymbolId]) -> BookPlan {
    let spec = |&symbol| SymbolSpec {
        symbol,
        name: String::new(),
        tick: Price(1),
        lot: Qty(1),
        price_min: Price(1),
        price_max: Price(1_000),
        qty_max: Qty(1_000),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
    };
    BookPlan { symbols: symbols.iter().map(spec).collect(), ..BookPlan::for_orders(1_024) }
}

pub(crate) fn limit(name: u64, side: Side, price: i64) -> NewOrder {
    NewOrder::limit(ClOrdId(name), SYMBOL, side, Qty(10), Price(price))
}

pub(crate) fn limits(scope: RiskScope, target: u32) -> Application {
    let position_max = Qty(if scope == RiskScope::Account { 60 } else { 0 });
    Application::SetRisk(SetRisk {
        request_id: 1,
        qty_max: Qty(500),
        notional_max: 0,
        position_max,
        collar: Price(0),
        orders_max: 0,
        rate_per_s: 0,
        rate_burst: 0,
        duplicate_ms: 0,
        target,
        scope,
        reserved: [0; 3],
    })
}

pub(crate) fn cancel_all(scope: MassActionScope) -> Application {
    Application::MassAction(MassAction {
        cl_ord_id: ClOrdId(1),
        symbol: SYMBOL,
        account: Account(0),
        action: MassActionType::CancelOrders,
        scope,
        side: 0,
        reserved: [0; 5],
    })
}

pub(crate) fn phase(phase: TradingPhase) -> SetPhase {
    SetPhase { request_id: 1, reference: Price::NULL, symbol: SYMBOL, phase, reserved: [0; 3] }
}

/// A command body with every field zero.
pub(crate) fn zeroed<T: TryFromBytes>() -> T {
    T::try_read_from_prefix(&Command::new_zeroed().body).ok().unwrap().0
}

/// Collects reports until its slots are used up, and the feed's messages.
struct Heard<'a>(Slots, &'a mut Vec<FeedMessage>);

impl Outbox for Heard<'_> {
    const KEEPS_MESSAGES: bool = true;

    fn free(&self) -> usize {
        self.0.free
    }

    fn push(&mut self, report: Report) {
        self.0.push(report);
    }

    fn message(&mut self, message: &FeedMessage) {
        self.1.push(*message);
    }
}

fn run(machine: &mut impl Machine, record: &LogRecord, feed: &mut Vec<FeedMessage>) -> Vec<Report> {
    let mut out = Heard(Slots { reports: Vec::new(), free: limits::BURST + 1 }, feed);
    let mut progress = machine.apply(record, &mut out);
    while progress == StepResult::Paused {
        out.0.free = limits::BURST + 1;
        progress = machine.resume(&mut out);
    }
    out.0.reports
}

/// A request for one order has one answer with its receive time. No unsolicited report has any.
fn check_receive_times(command: &Command, reports: &[Report]) {
    // Each side of a mass quote that asks for reports answers it too.
    if matches!(command.parse(), Ok(Body::MassQuote(_))) {
        return;
    }
    let timed = reports.iter().filter(|it| it.received() != Nanos(0));
    let timed = Vec::from_iter(timed.map(|it| (it.session, it.received())));
    let is_for_order = matches!(
        command.parse(),
        Ok(Body::NewOrder(_) | Body::Cancel(_) | Body::Replace(_) | Body::Reduce(_))
    );
    let is_rejected = reports.iter().any(|it| it.kind == ReportKind::BusinessReject.code());
    // A finished session's request is ignored.
    let is_answered = is_for_order && !reports.is_empty() || is_rejected;
    let expected = is_answered.then_some((command.session, command.received));
    assert_eq!(timed, expected.as_slice(), "{command:?}: {reports:?}");
}

pub(crate) struct Cluster {
    plan: BookPlan,
    sessions: SessionPlan,
    pub(crate) fast: Sessioned<Book>,
    pub(crate) naive: Option<Sessioned<ReferenceBook>>,
    pub(crate) now: Nanos,
    /// The sequenced reports, each with its client.
    pub(crate) reports: Vec<(u8, Report)>,
    pub(crate) term: Term,
    pub(crate) feed: Vec<FeedMessage>,
    /// If set before the first record, it judges the feed.
    pub(crate) feed_check: Option<FeedCheck>,
}

impl Cluster {
    pub(crate) fn new(plan: BookPlan) -> Self {
        Self::with_slots(plan, SESSIONS.sessions_max)
    }

    pub(crate) fn with_slots(plan: BookPlan, sessions_max: u32) -> Self {
        let sessions = SessionPlan { sessions_max, ..SESSIONS };
        let fast = Sessioned::new(&sessions, Book::new(&plan));
        let naive = Some(Sessioned::new(&sessions, ReferenceBook::new(&plan)));
        Self {
            plan,
            sessions,
            fast,
            naive,
            now: Nanos(1),
            reports: Vec::new(),
            term: Term(1),
            feed: Vec::new(),
            feed_check: None,
        }
    }

    /// Applies a command. A request gets a receive time, which the reports lose once it is checked.
    pub(crate) fn apply(&mut self, command: Command) {
        let is_timer = command.kind == CommandKind::Tick.code();
        let command = if is_timer { command } else { Command { received: self.now, ..command } };
        let stamp = Stamp { index: self.fast.applied().next(), term: self.term, time: self.now };
        let told = self.feed.len();
        let mut reports = run(&mut self.fast, &LogRecord { stamp, command }, &mut self.feed);
        if let Some(check) = &mut self.feed_check {
            check.follow(&self.fast, &reports, &self.feed[told..]).unwrap();
        }
        if let Some(naive) = &mut self.naive {
            assert_eq!(
                reports,
                run(naive, &LogRecord { stamp, command }, &mut Vec::new()),
                "{command:?}"
            );
        }
        check_receive_times(&command, &reports);
        reports.iter_mut().for_each(|it| it.set_received(Nanos(0)));
        let client = |it: Report| (self.fast.sessions()[it.session.0 as usize].uuid.0[0], it);
        self.reports.extend(reports.into_iter().filter(Report::is_sequenced).map(client));
    }

    /// Restarts the fast machine from a snapshot of its state. The naive one runs on.
    pub(crate) fn restart(&mut self) {
        self.fast.machine().verify();
        let digest = self.fast.node_digest();
        let mut snapshot = Vec::new();
        self.fast.save(&mut snapshot);
        self.fast = Sessioned::new(&self.sessions, Book::new(&self.plan));
        self.fast.restore(&mut snapshot.as_slice()).unwrap();
        assert_eq!(self.fast.node_digest(), digest);
        if let Some(naive) = &self.naive {
            naive.machine().verify();
            assert_eq!(naive.node_digest(), self.fast.node_digest());
        }
    }

    pub(crate) fn connect(&mut self, client: u8, key_id: u64, cod_type: u8) {
        let uuid = SessionUuid([client; 16]);
        let conn = ConnId(client.into());
        let negotiate = NegotiateSession { uuid, conn, key_id, ..zeroed() };
        self.apply(Command::negotiate(SessionSlot::NONE, SeqNo(0), &negotiate));
        let establish = EstablishSession { uuid, conn, key_id, cod_type, ..zeroed() };
        self.apply(Command::establish(SessionSlot::NONE, SeqNo(0), &establish));
    }

    /// Returns the RefTagID if a move rejects the request.
    pub(crate) fn send(&mut self, client: u8, request: Application) -> Option<u32> {
        if self.fast.sessions().iter().all(|it| it.conn != Some(ConnId(client.into()))) {
            self.connect(client, 0, 0);
        }
        let slot = self.fast.slot(&SessionUuid([client; 16])).unwrap();
        self.apply(request.command(slot, self.fast.sessions()[slot.0 as usize].expected_seq));
        match self.reports.last()?.1.parse() {
            Ok(ReportBody::BusinessReject(it))
                if it.reason == BusinessRejectReason::UnknownSymbol =>
            {
                Some(it.ref_tag)
            }
            _ => None,
        }
    }

    pub(crate) fn enter(&mut self, client: u8, order: NewOrder) -> Option<u32> {
        self.send(client, Application::NewOrder(order))
    }

    /// Applies all the commands, and returns the first refusal.
    pub(crate) fn steps(&mut self, commands: &[MoveCommand]) -> Result<(), MoveRefusal> {
        let request_id = self.fast.applied().next().0 as u32;
        for command in commands {
            self.apply(Command::move_symbol(&MoveCommand { request_id, ..*command }));
        }
        let receipt = self.fast.move_receipt();
        self.naive.iter().for_each(|naive| assert_eq!(naive.move_receipt(), receipt));
        receipt.refused.map_or(Ok(()), |(_, why)| Err(why))
    }

    pub(crate) fn step(&mut self, step: MoveStep, number: u32) -> Result<(), MoveRefusal> {
        self.steps(&[MoveCommand::new(SYMBOL, number, step, 0)])
    }

    pub(crate) fn state(&self) -> (MoveState, u32) {
        self.fast.move_state(SYMBOL)
    }

    /// Exports the symbol as commands. `between` runs wherever the executor would apply other
    /// records.
    pub(crate) fn export(
        &mut self,
        mut between: impl FnMut(&mut Self),
    ) -> Result<Vec<MoveCommand>, MoveRefusal> {
        let mut export = Export::new(SYMBOL);
        let mut rows = Vec::new();
        while !export
            .advance(self.fast.machine(), &mut |row| rows.extend(self.fast.export_row(row)))?
        {
            between(self);
        }
        Ok(commands_of(rows, self.state().1))
    }

    /// The symbol's orders by priority, with their clients in place of slots.
    pub(crate) fn book(&self) -> Vec<gavel_book::LiveOrder> {
        let mut orders = Vec::new();
        self.fast.machine().for_each_live(|order| {
            let session =
                SessionSlot(self.fast.sessions()[order.session.0 as usize].uuid.0[0].into());
            orders.extend(
                (order.symbol == SYMBOL).then_some(gavel_book::LiveOrder { session, ..*order }),
            );
        });
        orders
    }
}
