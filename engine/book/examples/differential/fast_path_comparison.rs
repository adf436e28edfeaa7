//! Compares the fast path with the general path, and both with the reference, on boundary values.
//!
//! Two more fast books run beside the driver's pair, one on each path. They publish no market data
//! and are never restored. They must give the pair's reports, and save equal bytes.

use super::boundary_flow::{BoundaryFlow, SESSIONS, plan};
use super::coverage::Coverage;
use super::driver::{Input, Pair, saved, set_participants};
use super::report_invariants::ReportInvariants;
use gavel_book::Book;
use gavel_contract::{Machine, OrderMachine, Slots, StepResult};
use gavel_types::{
    CancelReason, Command, CommandKind, Index, LogRecord, MarketDataQuery, MdReqId, Nanos,
    OrderRejectReason, Random, Report, ReportBody, ReportKind, RulesVersion, SeqNo, SessionSlot,
    Stamp, SymbolId, Term,
};

/// Runs one seed.
///
/// # Panics
/// If the books disagree, or their reports break an invariant.
pub(crate) fn run(seed: u64, commands: u64, coverage: &mut Coverage) {
    let mut random = Random::new(seed);
    let plan = plan(&mut random);
    let [fast_path, general_path] = [(); 2].map(|()| {
        let mut book = Book::new(&plan);
        set_participants(&mut book, &plan);
        book
    });
    let mut books = Books {
        fast_path,
        general_path,
        pair: Pair::new(seed, plan, RulesVersion::CURRENT, None),
        flow: BoundaryFlow::new(seed),
        invariants: ReportInvariants::default(),
        room: random.index(6),
        records: 0,
    };
    books.fast_path.look_ahead_always();
    books.general_path.look_ahead_always();
    books.general_path.take_general_path_always();
    while books.records < commands {
        match random.below(50) {
            0 => books.end_session(coverage),
            1 => {
                let is_same = saved(&books.fast_path) == saved(&books.general_path);
                assert!(is_same, "the general path leads to the state of the fast path");
                books.pair.restore();
                coverage.restores += 1;
            }
            _ => books.flow.next().into_iter().for_each(|it| books.apply(it, coverage)),
        }
    }
    for symbol in (1..=3).map(SymbolId) {
        for depth in [0, 1, 3, 64] {
            let query = MarketDataQuery { md_req_id: MdReqId(77), symbol, depth, reserved: [0; 3] };
            books.apply(Command::market_data(SessionSlot(0), SeqNo(1), &query), coverage);
        }
    }
    coverage.commands += books.records;
}

struct Books {
    pair: Pair,
    fast_path: Book,
    general_path: Book,
    flow: BoundaryFlow,
    invariants: ReportInvariants,
    /// The outbox space that a paused book gets when it resumes.
    room: usize,
    records: u64,
}

impl Books {
    fn next_stamp(&mut self) -> Stamp {
        self.records += 1;
        Stamp { index: Index(self.records), term: Term(1), time: Nanos(1_000 * self.records) }
    }

    fn apply(&mut self, command: Command, coverage: &mut Coverage) {
        let record = LogRecord { stamp: self.next_stamp(), command };
        self.compare(Input::Record(&record), &record, coverage);
    }

    fn end_session(&mut self, coverage: &mut Coverage) {
        let session = self.flow.session();
        let record = LogRecord { stamp: self.next_stamp(), command: Command::tick() };
        self.compare(Input::SessionEnd(record.stamp, session), &record, coverage);
        assert_eq!(self.fast_path.live_orders(session), 0, "a session's orders end with it");
    }

    fn compare(&mut self, input: Input<'_>, record: &LogRecord, coverage: &mut Coverage) {
        let reports = self.pair.give(input, self.room.max(2), coverage);
        self.pair.check(record);
        self.invariants.check(record.stamp, &reports);
        let key = |session: SessionSlot| u64::from(session.0);
        let digest = self.pair.fast.digest(&key);
        for book in [&mut self.fast_path, &mut self.general_path] {
            book.prefetch(&[*record; 3]);
            assert_eq!(apply_checking_pauses(book, input, self.room), reports, "{input:?}");
            book.verify();
            assert_eq!(book.digest(&key), digest, "{input:?}");
            for session in (0..SESSIONS).map(SessionSlot) {
                assert_eq!(
                    book.live_orders(session),
                    self.pair.fast.live_orders(session),
                    "{input:?}"
                );
            }
        }
        for report in &reports {
            self.flow.saw(report);
            coverage.note(&format!("Boundary {}", outcome(report)));
        }
    }
}

/// Applies an input. The first resume gets `room` slots, even if no step fits into them.
fn apply_checking_pauses(book: &mut Book, input: Input<'_>, mut room: usize) -> Vec<Report> {
    // A mass cancel may also pause because it has examined enough orders for one step.
    let is_mass_cancel = match input {
        Input::Record(record) => record.command.kind == CommandKind::MassAction.code(),
        _ => true,
    };
    let mut out = Slots { reports: Vec::new(), free: input.first_room(room) };
    let mut progress = input.begin(book, &mut out).expect("only a move is refused");
    let mut reported = 0;
    let mut idle_turns = 0;
    while progress == StepResult::Paused {
        assert!(out.free < 2 || is_mass_cancel, "a book pauses when the next step has no room");
        idle_turns = if out.reports.len() > reported { 0 } else { idle_turns + 1 };
        assert!(idle_turns < if is_mass_cancel { 100 } else { 3 }, "a resumed book makes progress");
        reported = out.reports.len();
        out.free = room;
        progress = book.resume(&mut out);
        room = room.max(2);
    }
    out.reports
}

/// A report's kind, and its reason if it has one.
fn outcome(report: &Report) -> String {
    match report.parse().expect("a report is well formed") {
        ReportBody::Rejected(r) => {
            format!(
                "{:?}",
                OrderRejectReason::from_code(r.order.detail).expect("the code is known")
            )
        }
        ReportBody::MassAction(r) => {
            let affected = if r.total_affected > 0 { "some" } else { "none" };
            format!("{:?} {:?} {affected}", r.response, r.reject_reason)
        }
        ReportBody::Status(r) => format!("Status {:?}", r.order.ord_status),
        ReportBody::CancelReject(r) => format!("{} {:?}", char::from(r.response_to), r.reason),
        ReportBody::Canceled(r) => {
            format!("{:?}", CancelReason::from_code(r.order.detail).expect("the code is known"))
        }
        _ => format!("{:?}", ReportKind::from_code(report.kind).expect("the code is known")),
    }
}
