//! A drop copy's *reader*: a thread that fetches fills and reports from the nodes' admin API, and
//! passes them in batches to the drop copy's connection.
//!
//! Limits: [`BATCHES_MAX`].
//! Not here: what is read and copied, and when a request is repeated ([`gavel_fix::drop_copy`]).

use crate::gateway::{Gateway, Trouble, event, spawn};
use crate::reference_data::Entry;
use crate::reports::decode;
use gavel_api::Problem;
use gavel_api::client::encode;
use gavel_api::model::{FixFill, FixFills, PastUnits, ReportPage};
use gavel_fix::drop_copy::{
    Batch, Days, DaysOf, Fill, Fills, Over, Port, Reading, Refusal, ReportsFrom, Stored, Task,
    Units,
};
use gavel_fix::{Fee, Now};
use gavel_types::{
    Account, ClOrdId, ExecId, ExecTrade, Name, Nanos, OrdStatus, OrderId, OrderState, Price, Qty,
    SessionUuid, Side, SymbolId, TradingDay, TrdMatchId,
};
use serde::de::DeserializeOwned;
use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::task::{Context, Waker};
use std::time::Duration;

/// The most batches by which the reader may be ahead of the connection.
const BATCHES_MAX: usize = 4;

/// The handle by which a connection starts, reads and ends its reader's thread.
pub(crate) struct ReaderThread {
    gateway: Arc<Gateway>,
    name: String,
    session: SessionUuid,
    /// `None` until the thread is started.
    batches: Option<Receiver<Batch>>,
    is_over: Arc<AtomicBool>,
}

impl ReaderThread {
    pub(crate) fn new(gateway: &Arc<Gateway>, entry: &Entry) -> Self {
        let gateway = Arc::clone(gateway);
        let name = entry.name().to_owned();
        let session = SessionUuid::of_fix(entry.id);
        Self { gateway, name, session, batches: None, is_over: Arc::default() }
    }
}

impl Reading for ReaderThread {
    fn start(&mut self, task: Task) -> bool {
        let (batches, receiver) = sync_channel(BATCHES_MAX);
        self.batches = Some(receiver);
        let name = self.name.clone();
        let session = self.session;
        let is_over = Arc::clone(&self.is_over);
        let read = move |gateway: &Arc<Gateway>| {
            let stall = None;
            let units = HashMap::new();
            let port = AdminApi { gateway, name, session, batches, is_over, stall, units };
            let reader = pin!(task.run(port));
            let polled = reader.poll(&mut Context::from_waker(Waker::noop()));
            assert!(polled.is_ready(), "the port blocks, so the reader is never suspended");
        };
        spawn(&self.gateway, "fix-drop-copy", read).is_ok()
    }

    fn next_batch(&mut self) -> Option<Batch> {
        self.batches.as_ref()?.try_recv().ok()
    }

    fn on_gap(&mut self, what: &str) {
        self.gateway.counts.copy_gaps.fetch_add(1, SeqCst);
        event(format_args!("The drop copy {} lacks {what}.", self.name));
    }
}

impl Drop for ReaderThread {
    fn drop(&mut self) {
        self.is_over.store(true, SeqCst);
    }
}

struct AdminApi<'a> {
    gateway: &'a Gateway,
    name: String,
    session: SessionUuid,
    batches: SyncSender<Batch>,
    is_over: Arc<AtomicBool>,
    stall: Option<Trouble>,
    /// Each instrument's units over time, oldest first, from the node that was furthest.
    units: HashMap<u32, Vec<PastUnits>>,
}

impl AdminApi<'_> {
    /// Sends `GET /admin/PATH` to the node with this index in `gateway.nodes`, or else to any.
    fn read<T: DeserializeOwned>(&self, node: Option<usize>, path: &str) -> Result<T, Problem> {
        let nodes = &self.gateway.nodes;
        node.map_or_else(|| nodes.read(path), |node| nodes.read_at(node, path))
    }

    fn read_fills(&self, node: Option<usize>, query: &str) -> Result<FixFills, Problem> {
        self.read(node, &format!("fix/sessions/{}/fills?{query}", encode(&self.name)))
    }
}

impl Port for AdminApi<'_> {
    fn node_count(&self) -> usize {
        self.gateway.nodes.count()
    }

    fn session(&self) -> SessionUuid {
        self.session
    }

    fn days(&mut self, node: Option<usize>, of: DaysOf) -> Result<Days, Refusal> {
        let query = match of {
            DaysOf::Now => "day=current".to_owned(),
            DaysOf::Kept => "day=kept".to_owned(),
            DaysOf::Instant(at) => format!("day={}", at.0),
        };
        let page = self.read_fills(node, &query).map_err(refusal)?;
        let of_symbols = page.days.iter().flat_map(|it| {
            let day = (TradingDay(it.day), Nanos(it.begins_ns));
            it.symbols.iter().map(move |id| (SymbolId(*id), day))
        });
        Ok(Days {
            of_symbols: of_symbols.collect(),
            cursor: page.cursor,
            reports_from: page.reports_from,
            at: page.at_ns.map(Nanos),
            begins: Nanos(page.day_begins_ns),
        })
    }

    fn fills(
        &mut self,
        node: Option<usize>,
        after: &str,
        is_partial: bool,
    ) -> Result<Fills, Refusal> {
        let partial = if is_partial { "&partial=true" } else { "" };
        let FixFills { fills, cursor, whole_until, finished, missing, sessions, .. } =
            self.read_fills(node, &format!("after={after}{partial}")).map_err(refusal)?;
        let fills = fills.iter().map(fill_of).collect();
        Ok(Fills { fills, cursor, whole_until, finished, missing, sessions })
    }

    fn reports(
        &mut self,
        node: Option<usize>,
        of: SessionUuid,
        from: ReportsFrom,
    ) -> Result<Vec<Stored>, Refusal> {
        let (query, first) = match from {
            ReportsFrom::Number(number) => (format!("from={number}"), number),
            ReportsFrom::After(index) => (format!("after={index}"), 0),
        };
        let mut page: ReportPage =
            self.read(node, &format!("session/{of}/reports?{query}")).map_err(refusal)?;
        page.units.sort_by_key(|it| it.symbol);
        for told in page.units.chunk_by(|a, b| a.symbol == b.symbol) {
            let known = self.units.entry(told[0].symbol).or_default();
            if known.last().map(|it| it.until) <= told.last().map(|it| it.until) {
                *known = told.into();
            }
        }
        decode(&page, first)
            .ok_or_else(|| refusal(Problem::malformed("A page of reports is malformed.")))
    }

    fn units(&self, symbol: SymbolId, index: u64) -> Option<Units> {
        let then = self.units.get(&symbol.0)?.iter().find(|it| index <= it.until)?;
        Some(Units { name: Name::cut(&then.name), scale: then.qty_scale })
    }

    fn on_stall(&mut self, why: Option<&str>) {
        let name = &self.name;
        let stalled = &self.gateway.counts.stalled_copies;
        if let Some(why) = why {
            stalled.fetch_add(self.stall.is_none().into(), SeqCst);
            let what = format!("The drop copy {name} is stalled. {why}");
            self.stall.get_or_insert_default().begin(what);
        } else if let Some(mut stall) = self.stall.take() {
            stalled.fetch_sub(1, SeqCst);
            stall.end(&format!("The drop copy {name} waits no more."));
        }
    }

    fn now(&self) -> Now {
        self.gateway.now()
    }

    async fn pause(&mut self, time: Duration) {
        std::thread::sleep(time);
    }

    async fn send(&mut self, batch: Batch) -> Result<(), Over> {
        self.batches.send(batch).map_err(|_| Over)
    }

    fn is_over(&self) -> bool {
        self.is_over.load(SeqCst)
    }
}

fn refusal(problem: Problem) -> Refusal {
    Refusal { text: problem.to_string(), lacks_trades: problem.code == "trades_missing" }
}

fn fill_of(fill: &FixFill) -> Fill {
    let order = OrderState {
        order_id: OrderId(fill.order_id),
        cl_ord_id: ClOrdId(fill.cl_ord_id),
        price: Price::NULL,
        qty: Qty(fill.cum_qty + fill.leaves_qty),
        leaves_qty: Qty(fill.leaves_qty),
        cum_qty: Qty(fill.cum_qty),
        symbol: SymbolId(fill.symbol),
        side: if fill.buy { Side::Buy } else { Side::Sell },
        ord_status: if fill.leaves_qty == 0 {
            OrdStatus::Filled
        } else {
            OrdStatus::PartiallyFilled
        },
        detail: if fill.aggressor { b'Y' } else { b'N' },
        reserved: 0,
    };
    let trade = ExecTrade {
        order,
        exec_id: ExecId(fill.exec_id),
        last_px: Price(fill.price),
        last_qty: Qty(fill.qty),
        trd_match_id: TrdMatchId(fill.trade_id),
    };
    let units = fill.symbol_name.as_ref().zip(fill.qty_scale);
    Fill {
        index: fill.index,
        nth: fill.nth,
        is_bust: fill.bust,
        time: Nanos(fill.time_ns),
        day: fill.day.map(TradingDay),
        session: SessionUuid(fill.session),
        account: Account(fill.account),
        trade: trade.with_auction(fill.auction),
        fee: fill.fee.as_ref().zip(fill.fee_asset.as_ref()).and_then(|it| Fee::parse(it.0, it.1)),
        units: units.map(|(name, scale)| Units { name: Name::cut(name), scale }),
    }
}
