//! The venue that the benchmark starts, and its *book*: the resting orders, in all instruments,
//! that are entered before each *row* (measured scenario) runs.

use crate::desk::{Desk, PATIENCE, frames};
use crate::quiet::Quiet;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::URL_FILE;
use gavel_api::client::{Client, Credentials};
use gavel_client::{Application, MassCancel, Order, Steer};
use gavel_command::pause::Wait;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::own_binary;
use gavel_types::{Account, ClOrdId, Price, Qty, Random, Side, SymbolId, TradingPhase};
use serde_json::Value;
use std::cell::Cell;
use std::fmt::Write;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

/// Three instruments: the quiet client trades in `QUIET`, `EMPTY` has no resting orders, and
/// `LARGE` has the most.
pub(crate) const QUIET: SymbolId = SymbolId(1);
pub(crate) const EMPTY: SymbolId = SymbolId(2);
pub(crate) const LARGE: SymbolId = SymbolId(3);
/// The account and the quantity of every order of the book.
pub(crate) const ACCOUNT: Account = Account(1);
pub(crate) const QTY: u64 = 10;
/// The book's orders rest at least `SPREAD_CENTS` from the mid price, on `LEVELS` levels a side.
pub(crate) const SPREAD_CENTS: i64 = 10;
pub(crate) const LEVELS: i64 = 1_000;
/// Longer than a run, so that no session needs heartbeats.
pub(crate) const KEEPALIVE_MS: u32 = 3_600_000;
const CENT: i64 = 10_000_000;
const MIDDLE_CENTS: i64 = 10_000;
/// Most orders that [`enter`] sends before it waits for their answers.
const PIECE_ORDERS: usize = 50_000;
const WAIT: Wait = Wait { within: PATIENCE, every: Duration::from_millis(20) };

#[derive(Clone, Copy, Debug)]
pub(crate) struct Size {
    pub(crate) orders: u64,
    pub(crate) instruments: u32,
    /// How many of the `orders` rest in [`LARGE`].
    pub(crate) large: u64,
}

impl Size {
    /// The accounts that the rows of the ledger fund, each with two assets.
    pub(crate) fn accounts(self) -> u64 {
        self.orders / 5
    }
}

/// Which of the book's orders a row has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Used {
    None,
    Large,
    All,
}

/// The clients of the primary: one of its admin API, and the session `holder`, which owns the book.
pub(crate) struct Market {
    pub(crate) size: Size,
    pub(crate) node: SocketAddr,
    pub(crate) holder: Desk,
    pub(crate) admin: Client,
    last_id: Cell<u64>,
}

pub(crate) struct Venue {
    pub(crate) market: Market,
    pub(crate) quiet: Quiet,
    used: Used,
    /// The term at the start; `None` for a single node.
    term: Option<u64>,
    cluster: PrivateCluster,
    _folder: tempfile::TempDir,
}

/// The price that is `cents` above the mid price.
pub(crate) const fn price(cents: i64) -> Price {
    Price((MIDDLE_CENTS + cents) * CENT)
}

pub(crate) fn order(id: u64, symbol: SymbolId, side: Side, qty: u64, cents: i64) -> Order {
    Order::limit(ClOrdId(id), symbol, side, Qty(qty), price(cents))
}

fn configuration(size @ Size { orders, instruments, .. }: Size) -> String {
    let mut text = format!(
        "[book]\norders_max = {}\nbalances_max = {}\n\
         [sessions]\nkeepalive_max_ms = {KEEPALIVE_MS}\n\
         [retransmit]\npool_mib = 256\nlag_max_mib = 256\n[reports]\nstore_mib = 128\n\
         [admin]\nlisten = \"127.0.0.1:0\"\n[feed]\nenabled = true\n",
        orders + orders / 2 + 16_384,
        2 * size.accounts() + 16_384
    );
    for id in 1..LARGE.0 + instruments {
        let _ = write!(
            text,
            "[[symbol]]\nid = {id}\nname = \"S{id}\"\ntick = \"0.01\"\nlot = 1\n\
             price_min = \"0.01\"\nprice_max = \"100000\"\nqty_max = 1_000_000_000\n"
        );
    }
    text
}

impl Venue {
    pub(crate) fn start(dir: &Path, nodes: u8, size: Size) -> Result<Self> {
        let folder = gavel_benches::node::folder(Some(dir), "gavel-stalls-")?;
        let config = folder.path().join("gavel.toml");
        std::fs::write(&config, configuration(size))?;
        let dir = Some(folder.path().join("nodes"));
        let config = Some(config);
        let setup = ClusterSetup { nodes, ack: "quorum".into(), dir, config };
        let cluster = PrivateCluster::start_venue(&own_binary()?, &setup, None, "")?;
        let (node, term) = WAIT.find("a primary of all nodes", || {
            let is_whole = |addr: &SocketAddr| {
                cluster
                    .status(*addr)
                    .is_some_and(|it| it.primary && it.voters == usize::from(nodes))
            };
            let node = cluster.addrs().into_iter().find(|addr| nodes == 1 || is_whole(addr));
            Ok(node
                .map(|node| (node, cluster.status(node).filter(|_| nodes > 1).map(|it| it.term))))
        })?;
        let url =
            std::fs::read_to_string(cluster.data(node).context("its folder")?.join(URL_FILE))?;
        let admin = Client::new(&url, &Credentials::default()).map_err(|error| anyhow!(error))?;
        let market =
            Market { size, node, holder: Desk::open(node, false)?, admin, last_id: 0.into() };
        WAIT.find("the feed's session", || Ok(market.feed()?.0))?;
        let quiet = Quiet::new(node, cluster.process(node).context("the node runs")?)?;
        Ok(Self { market, quiet, used: Used::All, term, cluster, _folder: folder })
    }

    /// The number of Raft terms that have begun since the start; 0 for a single node.
    pub(crate) fn elections(&self) -> u64 {
        let Some(first) = self.term else { return 0 };
        let terms = self.cluster.addrs().into_iter().filter_map(|it| self.cluster.status(it));
        terms.map(|status| status.term).max().unwrap_or(first) - first
    }

    /// Restores the part of the book that the previous row changed. `uses` is the part that the
    /// calling row will change.
    pub(crate) fn with_book(&mut self, uses: Used) -> Result<(&Market, &mut Quiet)> {
        let used = std::mem::replace(&mut self.used, uses);
        self.market.clear(used)?;
        self.market.fill(&self.market.holder, used, |order| order)?;
        Ok((&self.market, &mut self.quiet))
    }

    /// Empties the book, for a row that enters its own.
    pub(crate) fn without_book(&mut self) -> Result<(&Market, &mut Quiet)> {
        self.used = Used::All;
        self.market.clear(Used::All)?;
        Ok((&self.market, &mut self.quiet))
    }
}

impl Market {
    /// A number that no request has had as its id.
    pub(crate) fn id(&self) -> u64 {
        self.last_id.set(self.last_id.get() + 1);
        self.last_id.get()
    }

    pub(crate) fn order(&self, symbol: SymbolId, side: Side, qty: u64, cents: i64) -> Order {
        order(self.id(), symbol, side, qty, cents)
    }

    /// The instruments that the book rests in.
    pub(crate) fn symbols(&self) -> impl Iterator<Item = SymbolId> + use<> {
        (LARGE.0..LARGE.0 + self.size.instruments).map(SymbolId)
    }

    /// A mass cancel of one instrument, or of all instruments.
    pub(crate) fn mass_cancel(&self, symbol: Option<SymbolId>) -> Application {
        MassCancel { symbol, ..MassCancel::all(ClOrdId(self.id())) }.into()
    }

    /// Sends mass cancels and operators' requests in the session that owns the book, and waits for
    /// their answers.
    pub(crate) fn steer(&self, requests: impl IntoIterator<Item = Application>) -> Result<()> {
        let requests = Vec::from_iter(requests);
        let count = requests.len() as u64;
        self.holder.ask(&frames(requests), |heard| heard.receipts, count)
    }

    pub(crate) fn phase(&self, symbol: SymbolId, phase: TradingPhase) -> Application {
        Steer(self.id()).phase(symbol, phase, None)
    }

    /// Cancels the part `used` of the book, and sets its instruments to continuous trading.
    fn clear(&self, used: Used) -> Result<()> {
        let (symbol, instruments) = match used {
            Used::None => return Ok(()),
            Used::Large => (Some(LARGE), 1),
            Used::All => (None, usize::MAX),
        };
        let opens =
            self.symbols().take(instruments).map(|it| self.phase(it, TradingPhase::Continuous));
        self.steer([self.mass_cancel(symbol)].into_iter().chain(opens))
    }

    /// Enters a part of the book: as many bids as offers, at random prices that do not cross.
    pub(crate) fn fill(
        &self,
        desk: &Desk,
        part: Used,
        vary: impl Fn(Order) -> Order,
    ) -> Result<()> {
        let Size { orders, instruments, large } = self.size;
        let mut random = Random::new(1);
        let count = [0, large, orders][part as usize];
        let mut left = [large, count.saturating_sub(large)];
        let mut sides = [0_u64; 2];
        let next = |_| {
            // Interleave the orders of `LARGE` with the others at random, as in a real venue.
            let is_other = random.below(left[0] + left[1]) >= left[0];
            let of = usize::from(is_other);
            let other = random.between(1, (instruments - 1).into());
            (left[of], sides[of]) = (left[of] - 1, sides[of] + 1);
            let symbol = SymbolId(LARGE.0 + if is_other { other as u32 } else { 0 });
            let away = SPREAD_CENTS + random.below(LEVELS as u64) as i64;
            let (side, cents) =
                if sides[of] % 2 == 1 { (Side::Buy, -away) } else { (Side::Sell, away) };
            vary(self.order(symbol, side, QTY, cents).account(ACCOUNT))
        };
        enter(desk, (0..count).map(next))
    }

    /// Sends a request to the admin API, which must succeed.
    pub(crate) fn admin(&self, request: &str, body: &Value) -> Result<Value> {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        // Retry while the shadow is behind, as it is after filling the book on a small host.
        WAIT.find("the shadow", || {
            let response = self.admin.send(request, &[], &body).map_err(|error| anyhow!(error))?;
            let is_answered = response.status != 503 || !response.body.contains("shadow_behind");
            is_answered.then(|| response.json().with_context(|| request.to_owned())).transpose()
        })
    }

    /// The session of the ITCH channel, and the number of its next message.
    pub(crate) fn feed(&self) -> Result<(Option<String>, u64)> {
        let channel = &self.admin("GET /admin/feed", &Value::Null)?["channels"][0];
        Ok((channel["session"].as_str().map(String::from), channel["next"].as_u64().unwrap_or(0)))
    }

    /// Runs `work`, and waits until the feed has published `more` further messages.
    pub(crate) fn published(&self, more: u64, work: impl FnOnce() -> Result<()>) -> Result<()> {
        let before = self.feed()?;
        work()?;
        WAIT.until("the feed's messages", || {
            let (session, next) = self.feed()?;
            Ok(next >= more + if session == before.0 { before.1 } else { 0 })
        })
    }
}

/// Sends orders, of which the venue may refuse some.
pub(crate) fn offer(desk: &Desk, orders: impl IntoIterator<Item = Order>) -> Result<()> {
    let orders: Vec<Application> = orders.into_iter().map(Into::into).collect();
    let count = orders.len() as u64;
    desk.ask(&frames(orders), |heard| heard.accepted + heard.refused, count)
}

/// Enters orders, all of which must be accepted.
pub(crate) fn enter(desk: &Desk, orders: impl IntoIterator<Item = Order>) -> Result<()> {
    let mut orders = orders.into_iter().peekable();
    let before = desk.heard();
    while orders.peek().is_some() {
        offer(desk, orders.by_ref().take(PIECE_ORDERS))?;
    }
    let refused = desk.heard().refused - before.refused;
    ensure!(refused == 0, "{refused} orders were refused");
    Ok(())
}
