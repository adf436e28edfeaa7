//! Sends a buy and a sell that fill each other, and prints the reports in plain words.
//!
//! `cargo run -p gavel-client --example trade -- 127.0.0.1:9010 [KEY_FILE]`
//!
//! It needs a node on that address: `cargo run --release` starts one.

use gavel_client::{
    Application, Client, ClientConfig, ClientError, Depth, DisconnectReason, Follow, Key, Limit,
    MassCancel, NoticeBody, SequencedBody, Update,
};
use gavel_types::{
    ClOrdId, MarketDataQuery, MdLevel, MdReqId, OrderRejectReason, Price, Qty, SessionUuid, Side,
    SymbolId, TimeInForce,
};
use std::io::ErrorKind;
use std::net::{SocketAddr, ToSocketAddrs};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

const SYMBOL: SymbolId = SymbolId(1);
const BUY: ClOrdId = ClOrdId(1);
const SELL: ClOrdId = ClOrdId(2);
const QTY: Qty = Qty(10);
/// 0.01, a valid price step for the instrument.
const TICK: i64 = 10_000_000;
/// 100.00, the price used if the book allows it.
const USUAL: i64 = 100_000_000_000;
const TIMEOUT: Duration = Duration::from_secs(10);
/// How long to keep trying to connect (ms).
const LOOK_FOR_MS: u32 = 2_000;

type Outcome<T> = Result<T, String>;

/// The state gathered from the reports so far.
#[derive(Default)]
struct Seen {
    /// The best bid and the best ask.
    best: (Option<Price>, Option<Price>),
    /// The filled quantities of the buy and the sell.
    filled: [u64; 2],
    refused: bool,
}

fn main() {
    let address = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:9010".into());
    if let Err(why) = run(&address) {
        eprintln!("trade: {why}");
        std::process::exit(1);
    }
}

fn run(address: &str) -> Outcome<()> {
    let mut client = connect(resolve(address)?)?;
    let mut seen = Seen::default();
    receive_until(&mut client, &mut seen, Client::is_established, address)?;
    send(&mut client, &mut seen, &[], address)?;
    let price = free_price(seen.best)?;
    let order = |cl_ord_id, side, time_in_force| {
        Limit { cl_ord_id, symbol: SYMBOL, side, price, qty: QTY, time_in_force }.into()
    };
    println!("sending: buy {QTY} and sell {QTY} of instrument {SYMBOL}, both at {}", money(price));
    // Both are sent together, so that no other order comes between them.
    let both = [order(BUY, Side::Buy, TimeInForce::Day), order(SELL, Side::Sell, TimeInForce::Ioc)];
    send(&mut client, &mut seen, &both, address)?;
    if seen.filled[0] < QTY.0 && !seen.refused {
        send(&mut client, &mut seen, &[MassCancel::all(ClOrdId(4)).into()], address)?;
    }
    // Finish the session, so that the engine may forget it.
    client.finish();
    receive_until(&mut client, &mut seen, Client::is_finished, address)?;
    client.close();
    if seen.filled == [QTY.0; 2] {
        println!("done: both orders are filled, and the book is as it was");
        return Ok(());
    }
    Err("the orders did not fill each other; the reports above say why".into())
}

fn resolve(address: &str) -> Outcome<SocketAddr> {
    let found = address.to_socket_addrs().ok().and_then(|mut found| found.next());
    found.ok_or_else(|| {
        format!("{address} is not an address: give host and port, such as 127.0.0.1:9010")
    })
}

fn connect(addr: SocketAddr) -> Outcome<Client> {
    let nanos = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_nanos());
    // A unique session id, from the time and the process id.
    let name = nanos << 32 | u128::from(std::process::id());
    let key = std::env::args_os().nth(2).map(|path| Key::read(path.as_ref()));
    let config = ClientConfig {
        key: key.transpose().map_err(|error| error.to_string())?,
        give_up_after_ms: LOOK_FOR_MS,
        ..ClientConfig::new(addr, SessionUuid(name.to_le_bytes()))
    };
    // Any node of a cluster redirects the client to the leader.
    Client::connect_following(config, Follow::Any)
        .map_err(|error| format!("cannot create a client: {error}"))
}

/// Sends messages and prints their reports. A book query is sent last: reports come in order, so
/// its answer shows that all reports of the other messages have arrived.
fn send(
    client: &mut Client,
    seen: &mut Seen,
    messages: &[Application],
    address: &str,
) -> Outcome<()> {
    let query =
        MarketDataQuery { md_req_id: MdReqId(3), symbol: SYMBOL, depth: 1, reserved: [0; 3] };
    for message in messages.iter().chain([&Application::MarketData(query)]) {
        client.submit(message).map_err(|error| error.to_string())?;
    }
    receive_until(client, seen, |client| client.in_flight() == 0, address)
}

/// Takes updates until none is left and `is_done`. That also connects, and sends what is queued.
fn receive_until(
    client: &mut Client,
    seen: &mut Seen,
    is_done: fn(&Client) -> bool,
    address: &str,
) -> Outcome<()> {
    let began = Instant::now();
    loop {
        while let Some(update) = client.next_update().map_err(|error| explain(&error, address))? {
            seen.on_update(update);
        }
        if is_done(client) {
            return Ok(());
        }
        let Some(left) = TIMEOUT.checked_sub(began.elapsed()) else {
            return Err(format!("{address} did not answer within {TIMEOUT:?}"));
        };
        client.wait(left).map_err(|error| format!("cannot wait for {address}: {error}"))?;
    }
}

impl Seen {
    fn on_update(&mut self, update: Update<'_>) {
        match update {
            Update::Report(report) => self.on_report(&report.sequenced.body),
            Update::Depth(book) => self.best = best(book),
            Update::Notice(notice) => {
                if let NoticeBody::Bust(bust) = notice.body {
                    println!("  the venue has busted trade {}", bust.trd_match_id);
                }
            }
            _ => {}
        }
    }

    fn on_report(&mut self, body: &SequencedBody<'_>) {
        match body {
            SequencedBody::New(new) => println!("  the {} is accepted", side(new.order.side)),
            SequencedBody::Trade(trade) => {
                let order = &trade.order;
                self.filled[usize::from(order.side == Side::Sell)] += trade.last_qty.0;
                let rest = match order.leaves_qty {
                    Qty(0) => "it is filled".to_owned(),
                    left => format!("{left} left"),
                };
                let price = money(trade.last_px);
                println!("  the {} trades {} at {price}: {rest}", side(order.side), trade.last_qty);
            }
            SequencedBody::Canceled(end) => {
                println!("  what is left of the {} is cancelled", side(end.order.side));
            }
            SequencedBody::Rejected(reject) => {
                self.refused = true;
                let why = OrderRejectReason::from_code(reject.order.detail);
                println!("  the {} is rejected: {why:?}", side(reject.order.side));
            }
            SequencedBody::BusinessReject(reject) => {
                self.refused = true;
                println!("  the engine rejects the request: {:?}", reject.reason);
            }
            _ => {}
        }
    }
}

fn best(book: &Depth) -> (Option<Price>, Option<Price>) {
    let price = |level: &MdLevel| level.price;
    (book.bids.first().map(price), book.asks.first().map(price))
}

/// A price inside the spread, so that the two orders trade only with each other.
fn free_price(best: (Option<Price>, Option<Price>)) -> Outcome<Price> {
    let above = best.0.map(|bid| bid.0 + TICK);
    let below = best.1.map(|ask| ask.0 - TICK);
    let price = USUAL.max(above.unwrap_or(USUAL)).min(below.unwrap_or(i64::MAX));
    if price < above.unwrap_or(TICK) {
        return Err("there is no price between the best bid and the best ask: others trade on \
                    this node. Start one of your own"
            .into());
    }
    Ok(Price(price))
}

fn side(side: Side) -> &'static str {
    match side {
        Side::Buy => "buy",
        Side::Sell => "sell",
    }
}

fn money(price: Price) -> String {
    format!("{}.{:02}", price.0 / 1_000_000_000, price.0 % 1_000_000_000 / TICK)
}

/// What went wrong, and what to do about it.
fn explain(error: &ClientError, address: &str) -> String {
    let advice = match error {
        ClientError::GaveUp {
            last: DisconnectReason::Io(ErrorKind::ConnectionRefused), ..
        } => {
            return format!(
                "no node listens on {address}. Start a node with `cargo run --release` in \
                 another terminal, or give the address that yours prints when it starts"
            );
        }
        ClientError::Fatal(DisconnectReason::NegotiationRejected(_)) => {
            "The node may require a key (sessions.keys). Give its file after the address"
        }
        _ => "Is a Gavel node running there?",
    };
    format!("{address}: {error}. {advice}")
}
