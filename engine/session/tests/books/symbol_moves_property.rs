//! Property tests of moves. Movers race, pause, repeat steps and die, while three clusters restart
//! and lose rows. The results must match those of a cluster whose symbol never moves.

use crate::differential_harness::*;
use gavel_contract::MoveRefusal as No;
use gavel_session::symbol_move::MoveState;
use gavel_types::*;
use gavel_wire::client::Application;
use proptest::prelude::*;
use xxhash_rust::xxh3::xxh3_64;

#[derive(Clone)]
struct Mover {
    number: u32,
    from: usize,
    to: usize,
    /// The symbol map's revision when the move's number was chosen.
    assigned_at: u32,
    /// The revision of the move's record in the directory; 0 until that is written.
    revision: u32,
    /// The next step. `Definition` stands for the export, `Seal` for the import, and `None` for
    /// updating the symbol map.
    next: Option<MoveStep>,
    copy: Vec<MoveCommand>,
    has_moved: bool,
}

struct World {
    seed: u64,
    clusters: [Cluster; 3],
    still: Cluster,
    /// A model of the directory, with the next three fields: the symbol's owner and the recorded
    /// move.
    owner: usize,
    assigned_at: u32,
    revision: u32,
    record: Option<Mover>,
    movers: Vec<Mover>,
    /// The reports that the three clusters sent to clients.
    told: Vec<String>,
    names: u64,
    page_rows: usize,
    /// Time has passed since the source last applied a record with the symbol open.
    is_late: bool,
    has_lost_rows: bool,
}

/// Formats a report about the moving symbol, without the ids that differ between clusters.
fn tell((client, report): (u8, Report)) -> Option<String> {
    let (order, fill) = match report.parse().unwrap() {
        ReportBody::New(ExecNew { order, .. })
        | ReportBody::Canceled(ExecCanceled { order, .. })
        | ReportBody::Replaced(ExecReplaced { order, .. })
        | ReportBody::Rejected(ExecRejected { order, .. })
        | ReportBody::Triggered(ExecTriggered { order, .. })
        | ReportBody::Status(ExecStatus { order }) => (*order, None),
        ReportBody::Trade(it) => (it.order, Some((it.last_px, it.last_qty))),
        ReportBody::CancelReject(it) => {
            return Some(format!("{client} {:?}", CancelReject { order_id: OrderId(0), ..*it }));
        }
        _ => return None,
    };
    let order = OrderState { order_id: OrderId(0), ..order };
    (order.symbol == SYMBOL).then(|| format!("{client} {} {order:?} {fill:?}", report.kind))
}

impl World {
    fn new(seed: u64) -> Self {
        let symbols = [&[SYMBOL, OTHER][..], &[OTHER], &[OTHER], &[SYMBOL]];
        let [east, west, north, still] = symbols.map(|symbols| {
            let mut cluster = Cluster::new(plan(symbols));
            cluster.send(ADMIN, limits(RiskScope::Account, 1));
            cluster
        });
        let clusters = [east, west, north];
        let movers = Vec::new();
        let told = Vec::new();
        Self {
            seed,
            clusters,
            still,
            owner: 0,
            assigned_at: 0,
            revision: 0,
            record: None,
            movers,
            told,
            names: 40,
            page_rows: 100,
            is_late: false,
            has_lost_rows: false,
        }
    }

    fn below(&mut self, end: u64) -> u64 {
        self.seed = xxh3_64(&self.seed.to_le_bytes());
        self.seed % end
    }

    /// A random order. Its ClOrdID determines client and side, so that later requests often match
    /// it.
    fn order(&mut self) -> (u8, NewOrder) {
        self.names += 1;
        let name = self.names;
        let better = 2 - self.below(6) as i64;
        let (side, sign) = [(Side::Buy, 1), (Side::Sell, -1)][name as usize % 2];
        let mut order = limit(name, side, 100 + sign * better);
        order.qty = Qty(1 + self.below(30));
        order.account = Account(self.below(3) as u32);
        let stop_px = Price(100 + sign * self.below(4) as i64);
        match self.below(12) {
            0 | 1 => order.display_qty = Qty(3),
            2 => {
                (order.ord_type, order.stop_px, order.display_qty) =
                    (OrdType::StopLimit, stop_px, Qty(self.below(3)))
            }
            3 => {
                (order.ord_type, order.stop_px, order.price) = (OrdType::Stop, stop_px, Price::NULL)
            }
            4 | 5 => order.exec_inst = 1 << self.below(3),
            6 | 7 => {
                (order.stp, order.stp_id) =
                    (StpInstruction::ALL[self.below(6) as usize], self.below(2))
            }
            _ => {}
        }
        if self.below(3) == 0 {
            order.time_in_force = TimeInForce::Gtd;
            order.expire_time = Nanos((self.still.now.0 / 8 + 1 + self.below(2)) * 8);
        }
        (1 + (name % 3) as u8, order)
    }

    fn request(&mut self) -> (u8, Application) {
        let (client, order @ NewOrder { cl_ord_id, price, qty, symbol, side, .. }) = self.order();
        let orig_cl_ord_id = ClOrdId(cl_ord_id.0 - 6 * (1 + self.below(6)));
        let order_id = OrderId(0);
        let reserved = [0; 3];
        let request = match self.below(100) {
            0..8 => Application::Reduce(ReduceOrder {
                cl_ord_id,
                orig_cl_ord_id,
                order_id,
                by: qty,
                symbol,
                side,
                reserved,
            }),
            8..25 => Application::Replace(ReplaceOrder {
                cl_ord_id,
                orig_cl_ord_id,
                order_id,
                price,
                qty,
                symbol,
                side,
                time_in_force: TimeInForce::Gtc,
                exec_inst: 0,
                reserved: 0,
                stop_px: Price(0),
            }),
            25..35 => Application::OrderStatus(OrderStatusQuery {
                cl_ord_id: orig_cl_ord_id,
                order_id,
                symbol,
                side,
                reserved,
            }),
            35 => cancel_all(MassActionScope::Security),
            36 => Application::SetPhase(phase(TradingPhase::ALL[self.below(6) as usize])),
            37..42 => Application::SetPhase(phase(TradingPhase::Continuous)),
            42 => Application::SetBands(SetBands {
                request_id: 1,
                low: Price(98),
                high: Price(102),
                dynamic: Price(3),
                symbol,
                ..zeroed()
            }),
            _ => Application::NewOrder(order),
        };
        (client, request)
    }

    fn trade(&mut self) {
        let (client, request) = self.request();
        // Once a cluster knows the symbol, a client with a stale map may try it too.
        let knows =
            |it: &&mut Cluster| it.fast.machine().depth(SYMBOL, Side::Buy, &mut []).is_some();
        let clusters = self.clusters.iter_mut().filter(knows);
        let taken = clusters.map(|it| it.send(client, request)).filter(Option::is_none).count();
        assert!(taken <= 1, "one cluster trades the symbol");
        if taken == 1 {
            self.still.send(client, request);
            self.is_late = false;
        }
    }

    /// Begins a new move, or recovers the recorded one.
    fn start_mover(&mut self) {
        let from = self.owner;
        let to = (self.owner + 1 + self.below(2) as usize) % 3;
        self.movers.push(self.record.clone().unwrap_or(Mover {
            number: self.clusters[from].state().1.max(self.clusters[to].state().1) + 1,
            from,
            to,
            assigned_at: self.assigned_at,
            revision: 0,
            next: Some(MoveStep::Freeze),
            copy: Vec::new(),
            has_moved: false,
        }));
    }

    fn advance(&mut self, at: usize, may_fail: bool) {
        let mut mover = self.movers.remove(at);
        let is_lossy = may_fail && self.below(30) == 0;
        if mover.revision == 0 {
            if self.record.is_none() && mover.assigned_at == self.assigned_at {
                self.revision += 1;
                mover.revision = self.revision;
                self.record = Some(Mover { next: Some(MoveStep::Thaw), ..mover.clone() });
                self.movers.insert(at, mover);
            }
            return;
        }
        let [source, target] = self.clusters.get_disjoint_mut([mover.from, mover.to]).unwrap();
        let (number, or_thaw) =
            (mover.number, |holds, next| Some(if holds { next } else { MoveStep::Thaw }));
        mover.next = match mover.next {
            Some(step @ MoveStep::Freeze) => {
                let _ = source.step(step, number);
                Some(MoveStep::Definition)
            }
            Some(MoveStep::Definition) if source.state() != (MoveState::Frozen, number) => {
                Some(MoveStep::Thaw)
            }
            Some(MoveStep::Definition) => {
                mover.copy = source.export(|_| {}).unwrap_or_default();
                or_thaw(!mover.copy.is_empty(), MoveStep::Seal)
            }
            Some(MoveStep::Seal) if mover.copy.is_empty() => {
                or_thaw(target.state() == (MoveState::Sealed, number), MoveStep::Release)
            }
            Some(MoveStep::Seal) => {
                let page: Vec<_> =
                    mover.copy.drain(..mover.copy.len().min(self.page_rows)).collect();
                let staged = target.steps(&page[..(page.len() - usize::from(is_lossy)).max(1)]);
                // Any other refusal would make the real mover abort instead of retry.
                let may_retry = matches!(staged, Ok(()) | Err(No::Damaged | No::OutOfTurn));
                self.has_lost_rows |= is_lossy;
                assert!(may_retry || self.has_lost_rows, "{staged:?}");
                mover.next
            }
            Some(step @ (MoveStep::Release | MoveStep::Thaw)) => {
                let _ = source.step(step, number);
                mover.has_moved = source.state() == (MoveState::Released, number);
                let last = if mover.has_moved { MoveStep::Open } else { MoveStep::Discard };
                or_thaw(mover.has_moved || step == MoveStep::Thaw, last)
            }
            Some(step) => target.step(step, number).ok().and(None),
            None => {
                if self.record.take_if(|it| it.revision == mover.revision).is_some()
                    && mover.has_moved
                {
                    self.owner = mover.to;
                    self.assigned_at = mover.revision;
                }
                return;
            }
        };
        self.movers.insert(at, mover);
        self.listen();
    }

    fn listen(&mut self) {
        self.told
            .extend(self.clusters.iter_mut().flat_map(|it| it.reports.drain(..)).filter_map(tell));
    }

    fn turn(&mut self) {
        let cluster = self.below(3) as usize;
        let movers = self.movers.len();
        let any = self.below(movers.max(1) as u64) as usize;
        match self.below(100) {
            0..30 if movers > 0 => self.advance(any, true),
            30 if movers > 0 => drop(self.movers.remove(any)),
            // Duplicate a mover, so that its steps arrive twice, and late.
            31 if movers > 0 => self.movers.push(self.movers[any].clone()),
            32 => self.start_mover(),
            33..36 if movers == 0 => self.start_mover(),
            36..39 => self.clusters[cluster].restart(),
            39..44 => {
                self.clusters.iter_mut().chain([&mut self.still]).for_each(|it| it.now.0 += 1);
                self.is_late = true;
            }
            44..48 => {
                let (client, order) = self.order();
                let cl_ord_id = ClOrdId(order.cl_ord_id.0 + 1_000_000);
                self.clusters[cluster]
                    .enter(client, NewOrder { symbol: OTHER, cl_ord_id, ..order });
            }
            48 if !self.is_late && self.clusters[cluster].state().0 != MoveState::Open => {
                self.clusters[cluster].send(1, cancel_all(MassActionScope::AllOrders));
                if self.clusters[cluster].state().0 == MoveState::Frozen {
                    self.still.send(1, cancel_all(MassActionScope::AllOrders));
                }
            }
            _ => self.trade(),
        }
        self.listen();
    }

    fn run_movers(&mut self) {
        while let Some(newest) = self.movers.len().checked_sub(1) {
            self.advance(newest, false);
        }
    }

    /// One random action with little trading, so that faults hit every step of a move.
    fn disturb(&mut self) {
        let cluster = self.below(3) as usize;
        let movers = self.movers.len();
        let any = self.below(movers.max(1) as u64) as usize;
        match self.below(40) {
            _ if movers == 0 => self.start_mover(),
            0 | 1 => self.start_mover(),
            2 => drop(self.movers.remove(any)),
            // The answer is lost, and the step is sent again.
            3..6 => {
                self.movers.push(self.movers[any].clone());
                self.advance(movers, false);
                self.movers.truncate(movers);
            }
            6 => self.clusters[cluster].restart(),
            7 => {
                let source = &mut self.clusters[self.owner];
                if let Some((_, thaw)) = source.fast.next_thaw() {
                    source.steps(&[thaw]).unwrap();
                }
            }
            8..12 => self.trade(),
            12..18 => self.advance(any, false),
            _ => self.advance(movers - 1, false),
        }
        self.listen();
        // Recovery relies on the recorded move, so without one no cluster may be in the middle of a
        // move.
        for (at, cluster) in self.clusters.iter().enumerate().filter(|_| self.record.is_none()) {
            match (cluster.state().0, at == self.owner) {
                (MoveState::Open, _) | (MoveState::Released | MoveState::Discarded, false) => {}
                left => panic!("cluster {at} is {left:?} without a recorded move"),
            }
        }
    }

    fn settle_and_compare(mut self) {
        self.run_movers();
        self.start_mover();
        self.run_movers();
        let before = self.owner;
        self.start_mover();
        self.run_movers();
        assert_ne!(self.owner, before, "an undisturbed move succeeds");
        self.still.apply(Command::tick());
        let expected: Vec<_> = self.still.reports.drain(..).filter_map(tell).collect();
        assert_eq!(self.told.iter().zip(&expected).find(|(got, wanted)| got != wanted), None);
        assert_eq!(self.told.len(), expected.len());
        for (at, cluster) in self.clusters.iter().enumerate() {
            assert_eq!(cluster.book(), if at == self.owner { self.still.book() } else { vec![] });
        }
    }
}

#[test]
fn crashes_lost_answers_and_second_movers_leave_the_symbol_whole_in_one_cluster() {
    for seed in 0..40 {
        println!("seed {seed}");
        let mut world = World { page_rows: 12, ..World::new(seed) };
        (0..10).for_each(|_| world.trade());
        (0..300).for_each(|_| world.disturb());
        world.settle_and_compare();
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_symbol_that_moves_answers_like_one_that_never_does(seed: u64) {
        let mut world = World::new(seed);
        (0..600).for_each(|_| world.turn());
        world.settle_and_compare();
    }

    #[test]
    fn damaged_rows_are_never_sealed_and_leave_a_state_that_restores(seed: u64) {
        let mut world = World::new(seed);
        (0..60).for_each(|_| world.trade());
        world.clusters[0].step(MoveStep::Freeze, 1).unwrap();
        let mut copy = world.clusters[0].export(|_| {}).unwrap();
        for _ in 0..41 {
            let at = world.below(copy.len() as u64) as usize;
            copy[at].payload[world.below(56) as usize] ^= 1 << world.below(8);
        }
        let target = &mut world.clusters[1];
        target.naive = None;
        prop_assert!(target.steps(&copy).is_err());
        target.restart();
        prop_assert!(target.step(MoveStep::Open, 1).is_err());
    }
}
