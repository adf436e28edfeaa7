//! `quotes`: what a market maker's refresh costs by mass quotes, and by pipelined replaces.
//!
//! A refresh moves the bid and the ask of every instrument by one tick. Both ways take turns on one
//! cluster, and a round ends only when every node's shadow has applied it.
#![forbid(unsafe_code)]

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::Parser;
use gavel_benches::figures::median;
use gavel_benches::{cluster, node};
use gavel_client::{Application, Client, ClientConfig, NoticeBody, Order, SequencedBody, Update};
use gavel_command::session::new_uuid;
use gavel_lab::cluster::PrivateCluster;
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{
    ClOrdId, MassQuote, OrderId, Price, Qty, QuoteEntry, QuoteSide, ReplaceOrder, Side, SymbolId,
    TimeInForce,
};
use serde_json::json;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

/// The most that mass quotes may take, as a share of what replaces take.
const BYTES_SHARE_MAX: f64 = 0.5;
const CPU_SHARE_MAX: f64 = 0.7;
const PATIENCE: Duration = Duration::from_secs(60);
const SIDES: [Side; 2] = [Side::Buy, Side::Sell];
const SIZE: Qty = Qty(100);
const CENT: i64 = 10_000_000;

/// Compares mass quotes with replaces, and prints a line of JSON. Exit status 1 if they take more
/// than half of the bytes, or more than 0.7 of the CPU time.
#[derive(Debug, Parser)]
#[command(name = "quotes")]
struct Args {
    /// Where files go. Default: ./target.
    #[arg(long)]
    data: Option<PathBuf>,
    #[arg(long, default_value_t = 3)]
    nodes: u8,
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    instruments: u32,
    /// Refreshes that are sent before their answers are awaited.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=100))]
    together: u32,
    /// Refreshes of a round.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    refreshes: u32,
    /// The figures are medians of this many rounds, after one of warm-up.
    #[arg(long, default_value_t = 5, value_parser = 1..=1_000)]
    rounds: i64,
}

/// A session that keeps a bid and an ask in every instrument.
struct Maker {
    client: Client,
    symbols: Vec<SymbolId>,
    uses_quotes: bool,
    /// The number of refreshes so far.
    refreshes: u64,
}

impl Maker {
    fn connect(cluster: &PrivateCluster, args: &Args, uses_quotes: bool) -> Result<Self> {
        let addrs = cluster.addrs();
        let in_flight_max = 2 * (args.instruments * args.together) as usize;
        let config = ClientConfig::new(addrs[0], new_uuid());
        let client = Client::connect(ClientConfig { addrs, in_flight_max, ..config })?;
        let symbols = (1..=args.instruments).map(SymbolId).collect();
        let mut maker = Self { client, symbols, uses_quotes, refreshes: 0 };
        maker.read_until(Client::is_established)?;
        maker.refresh()?;
        maker.read_until(|client| client.in_flight() == 0)?;
        Ok(maker)
    }

    fn price(&self, side: Side) -> Price {
        let away = if side == Side::Buy { -5 } else { 5 };
        Price((10_000 + away + self.refreshes as i64 % 2) * CENT)
    }

    fn refresh(&mut self) -> Result<()> {
        self.refreshes += 1;
        if self.uses_quotes {
            let [bid, ask] = SIDES.map(|side| QuoteSide::new(SIZE, self.price(side)));
            let entries =
                Vec::from_iter(self.symbols.iter().map(|it| QuoteEntry::new(*it, bid, ask)));
            for part in entries.chunks(QUOTE_ENTRIES_MAX) {
                self.read_until(Client::has_room_for_mass_quote)?;
                self.client.mass_quote(
                    MassQuote { quote_id: self.refreshes, ..Default::default() },
                    part,
                )?;
            }
            return Ok(());
        }
        for &symbol in &self.symbols {
            for side in SIDES {
                self.client.submit(&self.order_request(symbol, side))?;
            }
        }
        Ok(())
    }

    /// A side's new order in the first refresh, and its replace in each later one.
    fn order_request(&self, symbol: SymbolId, side: Side) -> Application {
        let id = |refresh: u64| {
            ClOrdId(refresh << 16 | u64::from(symbol.0) << 1 | u64::from(side == Side::Sell))
        };
        let price = self.price(side);
        if self.refreshes == 1 {
            return Order::limit(id(1), symbol, side, SIZE, price).into();
        }
        Application::Replace(ReplaceOrder {
            cl_ord_id: id(self.refreshes),
            orig_cl_ord_id: id(self.refreshes - 1),
            order_id: OrderId(0),
            price,
            qty: SIZE,
            symbol,
            side,
            time_in_force: TimeInForce::Day,
            exec_inst: 0,
            reserved: 0,
            stop_px: Price(0),
        })
    }

    /// Takes updates until `is_done`. Fails at an answer that refuses anything.
    fn read_until(&mut self, is_done: fn(&Client) -> bool) -> Result<()> {
        let began = Instant::now();
        while !is_done(&self.client) {
            ensure!(began.elapsed() < PATIENCE, "the venue does not answer");
            self.client.flush();
            self.client.wait(Duration::from_millis(100))?;
            while let Some(update) = self.client.next_update()? {
                let is_expected = match update {
                    Update::Report(it) => {
                        matches!(
                            it.sequenced.body,
                            SequencedBody::New(_) | SequencedBody::Replaced(_)
                        )
                    }
                    Update::Notice(it) => match it.body {
                        NoticeBody::MassQuoteAck(ack) => ack.refusals().count() == 0,
                        _ => false,
                    },
                    _ => true,
                };
                if !is_expected {
                    bail!("the venue has sent {update:?}");
                }
            }
        }
        Ok(())
    }
}

fn main() -> ExitCode {
    node::main("quotes", || measure(&Args::parse()))
}

fn measure(args: &Args) -> Result<bool> {
    let folder = node::folder(args.data.as_deref(), "quotes-")?;
    let config = String::from_iter((1..=args.instruments).map(|id| {
        format!(
            "[[symbol]]\nid = {id}\nname = \"S{id}\"\ntick = \"0.01\"\nlot = 1\n\
             price_min = \"0.01\"\nprice_max = \"1000\"\nqty_max = 1_000_000\n"
        )
    }));
    let mut cluster = cluster::start(folder.path(), args.nodes, "quorum", &config)?;
    let mut rounds = [Vec::new(), Vec::new()];
    for _ in 0..=args.rounds {
        for (uses_quotes, rounds) in [true, false].into_iter().zip(&mut rounds) {
            rounds.push(round(&cluster, args, uses_quotes)?);
        }
    }
    let [quotes, replaces] = rounds.map(|all| {
        [0, 1, 2].map(|at| median(&mut Vec::from_iter(all[1..].iter().map(|it| it[at]))))
    });
    let [bytes_share, cpu_share] = [0, 1].map(|at| quotes[at] / replaces[at]);
    let fields =
        |[bytes, cpu_us, us]: [f64; 3]| json!({ "bytes": bytes, "cpu_us": cpu_us, "us": us });
    let line = json!({
        "mass_quotes": fields(quotes),
        "replaces": fields(replaces),
        "bytes_share": bytes_share,
        "cpu_share": cpu_share,
    });
    println!("{line}");
    cluster.stop()?;
    Ok(bytes_share <= BYTES_SHARE_MAX && cpu_share <= CPU_SHARE_MAX)
}

/// What one refresh takes: bytes in both directions, the CPU time of all nodes (us), and time (us).
fn round(cluster: &PrivateCluster, args: &Args, uses_quotes: bool) -> Result<[f64; 3]> {
    let mut maker = Maker::connect(cluster, args, uses_quotes)?;
    let bytes_before = client_bytes(cluster, &maker)?;
    let cpu_before_ns = cluster::cpu_ns(cluster)?;
    let began = Instant::now();
    for nth in 1..=args.refreshes {
        maker.refresh()?;
        if nth % args.together == 0 || nth == args.refreshes {
            maker.read_until(|client| client.in_flight() == 0)?;
        }
    }
    let us = began.elapsed().as_secs_f64() * 1e6;
    cluster::await_shadows(cluster)?;
    let cpu_us = (cluster::cpu_ns(cluster)? - cpu_before_ns) as f64 / 1e3;
    let bytes = client_bytes(cluster, &maker)? - bytes_before;
    maker.client.submit(&gavel_client::MassCancel::all(ClOrdId(1)).into())?;
    maker.client.close();
    Ok([bytes, cpu_us, us].map(|all| all / f64::from(args.refreshes)))
}

/// The bytes that the maker's node has received from its clients and sent to them.
fn client_bytes(cluster: &PrivateCluster, maker: &Maker) -> Result<f64> {
    let primary = maker.client.address().context("the session is connected")?;
    let metrics = cluster.with_admin(primary, |admin| {
        Ok(admin.send("GET /metrics", &[], "").map_err(|it| anyhow!(it))?.body)
    })?;
    let counters = ["gavel_net_receive_bytes_total ", "gavel_net_transmit_bytes_total "];
    let value = |name: &str| -> Result<f64> {
        let text = metrics.lines().find_map(|line| line.strip_prefix(name));
        Ok(text.with_context(|| format!("the metrics lack {name}"))?.parse()?)
    };
    counters.into_iter().map(value).sum()
}
