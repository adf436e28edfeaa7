//! `gavel data state`: the state as it was after a record of the log.
//!
//! Inputs -> outputs: a data directory, an index, a symbol -> digests, and that symbol's book.
//! Limits: records from the oldest snapshot on; the memory of one machine.

use super::{Source, show, words};
use crate::outcome::Outcome;
use crate::{ladder, progress};
use anyhow::{Result, ensure};
use gavel_book::{Book, LiveOrder};
use gavel_config::Settings;
use gavel_journal::LogPoint;
use gavel_node::stored::{Replayed, StoredLog};
use gavel_types::{Index, MdLevel, Price, Qty, Side, SymbolId};
use gavel_venue::InForce;
use serde_json::{Value, json};

/// Options of `gavel data state`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ReplayLogArgs {
    #[command(flatten)]
    pub(crate) source: Source,
    /// The last record to execute [default: the end of the log].
    #[arg(long, value_name = "INDEX", value_parser = gavel_text::typed::<u64>)]
    until: Option<u64>,
    /// Show this symbol's book: its name or id.
    #[arg(long, value_name = "SYMBOL")]
    book: Option<String>,
    /// Price levels of each side.
    #[arg(long, value_name = "N", default_value_t = 20, requires = "book")]
    levels: usize,
    /// Also list the book's orders in priority, with hidden quantities and waiting stops.
    #[arg(long, requires = "book")]
    orders: bool,
}

/// Runs the verb.
pub(crate) fn run(args: &ReplayLogArgs) -> Result<Outcome> {
    let (log, settings) = args.source.open()?;
    let Replayed { machine, last } =
        progress::during("replaying", || replay(&log, &settings, args.until.map(Index)))?;
    let named = |word| InForce::of(&machine, &settings.plan.book.symbols).symbol(word);
    let symbol = args.book.as_deref().map(named).transpose()?;
    let orders = symbol.map(|symbol| orders(machine.machine(), symbol)).transpose()?;
    let orders = orders.unwrap_or_default();
    let [bids, asks] = [Side::Buy, Side::Sell].map(|side| levels(&orders, side, args.levels));
    let listed = args.orders.then(|| orders.iter().map(order_json));
    let (time, books, node) =
        (words::time(last.time), show(machine.book_digest()), show(machine.node_digest()));
    if args.source.json {
        let level = |at: &MdLevel| json!({ "price": words::price(at.price), "qty": at.qty.0 });
        let [bids, asks] = [bids, asks].map(|side| side.iter().map(level).collect::<Value>());
        let listed = listed.map(Value::from_iter);
        let book = symbol
            .map(|id| json!({ "symbol": id.0, "bids": bids, "asks": asks, "orders": listed }));
        let state = json!({
            "index": last.index.0, "term": last.term.0, "time": time, "book_digest": books,
            "node_digest": node, "book": book,
        });
        println!("{state}");
        return Ok(Outcome::Agrees);
    }
    println!("after record {}, term {}, {time}", last.index, last.term);
    println!("book digest  {books}\nnode digest  {node}");
    if let Some(symbol) = symbol {
        println!("\nsymbol {symbol}, live orders: {}", orders.len());
        ladder::print(&bids, &asks);
    }
    if args.orders {
        print_orders(&orders);
    }
    Ok(Outcome::Agrees)
}

fn replay(log: &StoredLog, settings: &Settings, until: Option<Index>) -> Result<Replayed> {
    let is_early = |start: &LogPoint| until.is_none_or(|until| start.last.index <= until);
    let start = log.starts()?.find(is_early).unwrap_or(LogPoint::ORIGIN);
    let replayed = log.replay(settings, (&start, until), &mut |_, _| ());
    let Some(until) = until else { return replayed };
    if replayed.is_err() {
        let oldest = log.oldest_start()?.last.index;
        ensure!(
            oldest <= until,
            "the oldest state in this directory is that of record {oldest}: for record {until}, \
             restore an older backup"
        );
    }
    let replayed = replayed?;
    let last = replayed.last.index;
    ensure!(last == until, "the log ends at record {last}, before record {until}");
    Ok(replayed)
}

fn orders(book: &Book, symbol: SymbolId) -> Result<Vec<LiveOrder>> {
    ensure!(book.has_symbol(symbol), "there is no symbol {symbol} at that record");
    let mut orders = Vec::new();
    book.for_each_live(|order| orders.extend((order.symbol == symbol).then_some(*order)));
    Ok(orders)
}

/// The displayed quantity at each price, best first.
fn levels(orders: &[LiveOrder], side: Side, most: usize) -> Vec<MdLevel> {
    let rests = |order: &&LiveOrder| {
        order.side == side && order.stop_px == Price::NULL && order.price != Price::NULL
    };
    let resting: Vec<&LiveOrder> = orders.iter().filter(rests).collect();
    let level = |queue: &[&LiveOrder]| MdLevel {
        price: queue[0].price,
        qty: Qty(queue.iter().map(|order| order.leaves_qty.0 - order.hidden_qty.0).sum()),
    };
    resting.chunk_by(|a, b| a.price == b.price).take(most).map(level).collect()
}

fn order_json(order: &LiveOrder) -> Value {
    json!({
        "side": format!("{:?}", order.side), "price": words::price(order.price),
        "leaves_qty": order.leaves_qty.0, "hidden_qty": order.hidden_qty.0,
        "cum_qty": order.cum_qty.0, "stop_px": words::price(order.stop_px),
        "session": order.session.0, "cl_ord_id": order.cl_ord_id.0,
    })
}

fn print_orders(orders: &[LiveOrder]) {
    let names = ["side", "price", "leaves_qty", "hidden_qty", "stop_px", "session", "cl_ord_id"];
    println!("\n{}", names.map(|name| format!("{name:>10}")).join(" "));
    for order in orders.iter().map(order_json) {
        println!("{}", names.map(|name| format!("{:>10}", words::plain(&order[name]))).join(" "));
    }
}
