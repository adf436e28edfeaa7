//! `gavel data state`: the state as it was after a record of the log.
//!
//! Inputs -> outputs: a data directory or an archive, a moment, a symbol -> digests, and its book.
//! Limits: records from the oldest snapshot on; the memory of one machine.

use super::period::When;
use super::source::Source;
use super::words;
use crate::outcome::Outcome;
use crate::{ladder, progress};
use anyhow::{Context, Result, bail, ensure};
use gavel_book::{Book, LiveOrder};
use gavel_contract::{Plan, SymbolState, VenueMachine};
use gavel_history::export::FixOrders;
use gavel_history::state_digest::show;
use gavel_history::{History, Moment, Played, Replayed, Span};
use gavel_pipeline::archive::Gap;
use gavel_pipeline::trades::SymbolNames;
use gavel_session::Sessioned;
use gavel_text::printable;
use gavel_types::{MdLevel, Price, Qty, Side, SymbolId};
use gavel_venue::{Amount, VenueState};
use serde_json::{Value, json};

/// Options of `gavel data state`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ReplayLogArgs {
    #[command(flatten)]
    pub(crate) source: Source,
    /// The last record to execute: its index, a day in UTC, or a time (RFC 3339) [default: the end
    /// of the log].
    #[arg(long, value_name = "WHEN")]
    until: Option<When>,
    /// Show this symbol's book: its name at that moment, or its id.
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
    let history = args.source.history()?;
    let until = args.until.map(|when| when.0.until);
    let mut fix = FixOrders::new(&history);
    let played = progress::during("replaying", || replay(&history, until, &mut fix))?;
    if args.orders {
        fix.complete(&played.end.machine);
    }
    let Replayed { machine, last } = played.end;
    let names = SymbolNames::new(&played.plan.book.symbols);
    let symbol =
        args.book.as_deref().map(|text| symbol(&machine, &played.plan, text)).transpose()?;
    let orders =
        symbol.map(|it| orders(machine.machine(), it.definition.symbol)).unwrap_or_default();
    let scale = symbol.map_or(0, |symbol| symbol.definition.qty_scale);
    let named =
        symbol.map(|it| (it.definition.symbol, names.of(&machine, it.definition.symbol), it.phase));
    let [bids, asks] = [Side::Buy, Side::Sell].map(|side| levels(&orders, side, args.levels));
    let listed = args.orders.then(|| orders.iter().map(|order| order_json(order, scale, &fix)));
    let time = words::time(last.time);
    let books = show(machine.book_digest());
    let node = show(machine.node_digest());
    if args.source.json {
        let level = |MdLevel { price, qty }: &MdLevel| {
            let price = words::price(*price);
            let in_units = decimal(*qty, scale);
            json!({ "price": price, "qty": qty.0, "qty_decimal": in_units })
        };
        let [bids, asks] = [bids, asks].map(|side| side.iter().map(level).collect::<Value>());
        let listed = listed.map(Value::from_iter);
        let book = named.map(|(id, name, phase)| {
            json!({
                "symbol": id.0, "name": name.as_str(), "phase": format!("{phase:?}"), "bids": bids,
                "asks": asks, "orders": listed,
            })
        });
        let state = json!({
            "index": last.index.0, "term": last.term.0, "time": time, "book_digest": books,
            "node_digest": node, "book": book,
        });
        println!("{state}");
        return Ok(Outcome::Success);
    }
    println!("after record {}, term {}, {time}", last.index, last.term);
    println!("book digest  {books}\nnode digest  {node}");
    if let Some((id, name, phase)) = named {
        let name = printable(name.as_str());
        println!("\n{name} (symbol {id}), {phase:?}, live orders: {}", orders.len());
        ladder::print(&bids, &asks, scale);
    }
    listed.into_iter().for_each(print_orders);
    Ok(Outcome::Success)
}

fn replay(history: &History, until: Option<Moment>, fix: &mut FixOrders<'_>) -> Result<Played> {
    let moment = until.unwrap_or(Moment::END);
    let played = history.replay(Span { after: moment, until: moment }, fix)?;
    let oldest = played.start;
    let last = played.end.last;
    ensure!(
        moment.covers(&oldest),
        "the oldest state in this directory is that of record {} ({}): for an earlier one, read an \
         archive or restore an older backup",
        oldest.index,
        words::time(oldest.time)
    );
    if let Some(Gap { first, last, .. }) = played.gaps.first() {
        bail!("the folder lacks records {first} to {last}, so the state at that moment is unknown");
    }
    match until {
        Some(Moment::Index(until)) if last.index != until => {
            bail!("the log ends at record {}, before record {until}", last.index)
        }
        Some(_) if !played.is_over => {
            eprintln!("gavel: the log ends before that time, at {}", gavel_text::utc(last.time.0))
        }
        _ => {}
    }
    Ok(played)
}

fn symbol(machine: &Sessioned<Book>, plan: &Plan, word: &str) -> Result<SymbolState> {
    let id = VenueState::of(machine, &plan.book.symbols).symbol(word)?;
    let state = machine.machine().symbol_state(id);
    state.with_context(|| format!("there is no symbol {id} at that record"))
}

fn decimal(qty: Qty, scale: u8) -> String {
    Amount::new(qty.0, scale).to_string()
}

fn orders(book: &Book, symbol: SymbolId) -> Vec<LiveOrder> {
    let mut orders = Vec::new();
    book.for_each_live(|order| orders.extend((order.symbol == symbol).then_some(*order)));
    orders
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

fn order_json(order: &LiveOrder, scale: u8, fix: &FixOrders<'_>) -> Value {
    json!({
        "side": format!("{:?}", order.side), "price": words::price(order.price),
        "leaves_qty": order.leaves_qty.0, "hidden_qty": order.hidden_qty.0,
        "cum_qty": order.cum_qty.0, "stop_px": words::price(order.stop_px),
        "session": order.session.0, "cl_ord_id": order.cl_ord_id.0,
        "fix_cl_ord_id": fix.of(order.session, order.cl_ord_id).map(|it| &it.cl_ord_id),
        "leaves_qty_decimal": decimal(order.leaves_qty, scale),
        "hidden_qty_decimal": decimal(order.hidden_qty, scale),
    })
}

fn print_orders(orders: impl Iterator<Item = Value>) {
    let names = ["side", "price", "leaves_qty", "hidden_qty", "stop_px", "session", "cl_ord_id"];
    println!("\n{}", names.map(|name| format!("{name:>10}")).join(" "));
    for mut order in orders {
        if let Some(text) = order["fix_cl_ord_id"].as_str() {
            order["cl_ord_id"] = printable(text).into();
        }
        let field = |name| order.get(format!("{name}_decimal")).unwrap_or(&order[name]);
        println!("{}", names.map(|name| format!("{:>10}", words::plain(field(name)))).join(" "));
    }
}
