//! The market of `gavel cluster up --demo`: one session trades the sample instruments around prices
//! that wander, so that the status page and `gavel trade` have something to show.
//!
//! Not here: checks of the reports (`gavel lab demo` has them).

use crate::session::new_uuid;
use anyhow::Result;
use gavel_client::{Client, ClientConfig, Order};
use gavel_lab::cluster::PrivateCluster;
use gavel_types::{Account, ClOrdId, Nanos, Price, Qty, Random, Side, SymbolId};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The nodes' configuration, unless the user gives one. It needs less memory and disk than the
/// default.
pub(super) const CONFIG: &str = "\
[book]
orders_max = 65536
symbols_max = 256

[journal]
segment_mib = 16

[snapshots]
every_records = 10000
";

/// The first price of each sample instrument, in cents. Their ids count from 1.
const FIRST_CENTS: [i64; 4] = [10_000, 4_250, 18_700, 2_315];
const CENT: i64 = 10_000_000;
/// A multiple of every sample instrument's lot.
const LOT: u64 = 100;
/// How far from the middle price an order may be, in cents.
const DEPTH_CENTS: u64 = 12;
/// Orders expire after this long, so that the books stay small.
const ORDER_LIFE: Duration = Duration::from_secs(20);
/// While this many orders are unanswered, as during a failover, no more are made.
const IN_FLIGHT_MAX: usize = 16;

pub(super) struct DemoMarket {
    client: Client,
    random: Random,
    middle_cents: [i64; 4],
    orders: u64,
    /// The process that was last named as the primary.
    primary: Option<u32>,
}

impl DemoMarket {
    pub(super) fn start(cluster: &PrivateCluster) -> Result<Self> {
        let addrs = cluster.addrs();
        let mut config = ClientConfig::new(addrs[0], new_uuid());
        config.addrs = addrs;
        config.give_up_after_ms = u32::MAX;
        Ok(Self {
            client: Client::connect(config)?,
            random: Random::new(1),
            middle_cents: FIRST_CENTS,
            orders: 0,
            primary: None,
        })
    }

    /// Reads the reports, sends one order, and names the primary if that has changed.
    pub(super) fn step(&mut self, cluster: &PrivateCluster) -> Result<()> {
        self.client.poll(&mut |_| {})?;
        if !self.client.is_established() {
            return Ok(());
        }
        let primary = cluster.nodes().find(|(_, orders, _)| Some(*orders) == self.client.address());
        if let Some((id, _, process)) = primary
            && self.primary.replace(process) != Some(process)
        {
            println!("Node {id} is the primary. To see it fail: kill -9 {process}");
        }
        if self.client.in_flight() < IN_FLIGHT_MAX {
            let order = self.next_order()?;
            self.client.submit(&order.into())?;
            self.client.flush();
        }
        Ok(())
    }

    fn next_order(&mut self) -> Result<Order> {
        let random = &mut self.random;
        let instrument = random.index(FIRST_CENTS.len());
        let middle = &mut self.middle_cents[instrument];
        if random.one_in(8) {
            *middle = (*middle + random.pick(&[-1, 1])).max(FIRST_CENTS[instrument] / 2);
        }
        let side = random.pick(&[Side::Buy, Side::Sell]);
        let is_aggressor = random.one_in(6);
        let distance = random.between(1, DEPTH_CENTS).cast_signed();
        let is_above = (side == Side::Buy) == is_aggressor;
        let cents = if is_above { *middle + distance } else { *middle - distance };
        let qty = Qty(LOT * random.between(1, 10));
        let account = Account(random.between(101, 108) as u32);
        let expires = SystemTime::now().duration_since(UNIX_EPOCH)? + ORDER_LIFE;
        self.orders += 1;
        let symbol = SymbolId(instrument as u32 + 1);
        let order = Order::limit(ClOrdId(self.orders), symbol, side, qty, Price(cents * CENT));
        Ok(order.account(account).expire_time(Nanos(expires.as_nanos() as u64)))
    }
}
