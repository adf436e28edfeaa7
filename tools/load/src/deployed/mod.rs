//! A venue that runs already: its addresses, the symbols that a run may trade, and its counters.
//!
//! Inputs -> outputs: `--connect` and its flags -> the sessions' settings, and the chosen symbols,
//! each with the prices and quantities that generated orders may use.
//! Invariants: the survey (the inspection of the symbols before a run) enters no order that can
//! trade or rest; it refuses symbols with live orders before it sends a priced order to any symbol.
//! Limits: by default [`SYMBOLS_MAX`] symbols; without `--admin`, ids up to [`IDS_PROBED`].
//! Not here: the run itself (observe.rs).

mod admin;
mod scout;

use crate::args::{Scenario, Target};
use crate::metrics::Counters;
use crate::venue::configuration;
use admin::Admin;
use anyhow::{Context, Result, bail, ensure};
use gavel_client::feed::FeedConfig;
use gavel_command::session;
use gavel_config::Settings;
use gavel_contract::{Plan, SymbolSpec};
use gavel_lab::load::Access;
use gavel_types::{FeedChannel, Price, Qty, StpInstruction, SymbolId};
use scout::Scout;
use std::collections::BTreeSet;
use std::net::SocketAddr;

/// Most symbols that are traded, unless `--symbols` or `--symbol` says otherwise.
const SYMBOLS_MAX: u64 = 64;
/// Without the admin API, symbols are looked for under the ids up to this one.
const IDS_PROBED: u32 = 256;

pub(crate) struct Deployed {
    pub(crate) access: Access,
    /// The settings of the reference book.
    pub(crate) plan: Plan,
    /// The node that led during the survey.
    pub(crate) primary: SocketAddr,
    admin: Option<Admin>,
}

/// The prices and quantities that generated orders may use in a symbol.
#[derive(Clone, Copy, Debug)]
struct Terms {
    /// A multiple of the symbol's tick.
    tick: Price,
    /// A multiple of the symbol's lot.
    lot: Qty,
    qty_max: Qty,
    low: Price,
    high: Price,
}

/// A symbol's usable prices and quantities, or the reason why it cannot be traded.
type Tradable = Result<Terms, String>;

impl Deployed {
    pub(crate) fn survey(scenario: &Scenario, connect: &str) -> Result<Self> {
        ensure!(
            scenario.funded.is_none(),
            "--funded deposits only at private nodes. At a running venue, name accounts that have \
             funds with --accounts"
        );
        let target = &scenario.target;
        let accounts = target.accounts.clone().unwrap_or_default();
        let key = target.key.as_deref().map(session::read_key).transpose()?;
        let addrs = session::resolve(connect)?;
        let tls = scenario.tls.clone();
        let mut access =
            Access { addrs, key, tls, accounts, is_deployed: true, ..Access::default() };
        let admin = (!target.admin.is_empty()).then(|| Admin::new(target)).transpose()?;
        let scout = Scout::connect(&mut access);
        let mut scout = scout.with_context(|| format!("no session with the venue at {connect}"))?;
        let most = if target.symbol.is_empty() { SYMBOLS_MAX } else { u64::MAX };
        let most = scenario.symbols.unwrap_or(most) as usize;
        let symbols = Survey { target, admin: admin.as_ref(), scout: &mut scout }.symbols(most);
        let primary = scout.leave().context("no node was tried")?;
        let mut plan = Settings::parse("defaults", &configuration(scenario)?.to_string())?.plan;
        plan.book.symbols = symbols?;
        Ok(Self { access, plan, primary, admin })
    }

    /// True if the primary's log is on tmpfs or ramfs. Without `--admin` that cannot be seen.
    pub(crate) fn is_log_in_memory(&self) -> bool {
        let counters = self.admin.as_ref().and_then(|admin| admin.counters().ok());
        counters.and_then(|counters| counters.value("disk_in_memory")) == Some(1.0)
    }

    /// The feed's channels that reach this host.
    pub(crate) fn feed(&self) -> Result<Vec<FeedConfig>> {
        let nodes = self.admin.as_ref().context("--feed with --connect needs --admin")?.feeds();
        let [itch, wide] =
            FeedChannel::BOTH.map(|channel| gavel_command::feed::reported(&nodes, channel));
        Ok([itch.context("--feed")?].into_iter().chain(wide).collect())
    }

    /// The primary's counters; None without `--admin`.
    pub(crate) fn counters(&self) -> Option<Counters> {
        let counters = self.admin.as_ref()?.counters();
        counters.inspect_err(|error| eprintln!("gavel-load: no stages: {error:#}")).ok()
    }
}

struct Survey<'a> {
    target: &'a Target,
    admin: Option<&'a Admin>,
    scout: &'a mut Scout,
}

impl Survey<'_> {
    /// Chooses at most `most` symbols, ascending.
    fn symbols(mut self, most: usize) -> Result<Vec<SymbolSpec>> {
        let listed = self.admin.map(|admin| admin.symbols(self.scout.uuid())).transpose()?;
        let ids: BTreeSet<u32> = match &listed {
            _ if !self.target.symbol.is_empty() => self.target.symbol.iter().copied().collect(),
            Some(listed) => listed.keys().copied().collect(),
            None => (0..=IDS_PROBED).collect(),
        };
        let mut open = Vec::new();
        let mut occupied = Vec::new();
        for symbol in ids.into_iter().map(SymbolId) {
            if open.len() == most {
                break;
            }
            let Some(best) = self.scout.best_price(symbol)? else {
                ensure!(self.target.symbol.is_empty(), "the venue has no symbol {symbol}");
                continue;
            };
            let listed = listed.as_ref().and_then(|listed| listed.get(&symbol.0));
            let terms = match listed.is_some_and(|it| it.killed) {
                true => Err("its kill switch is on".into()),
                false => self.terms(symbol, self.target.price.or(best))?,
            };
            let Some(terms) = self.keep(symbol, terms)? else { continue };
            // The admin API also counts stop orders, which the book does not show.
            if best.is_some() || listed.is_some_and(|it| it.orders > 0) {
                occupied.push(symbol.to_string());
            }
            open.push((symbol, terms));
        }
        ensure!(
            occupied.is_empty() || self.target.allow_other_orders,
            "other sessions have live orders in symbol {}, and the run would trade with them. Name \
             test symbols with --symbol, or go on with --allow-other-orders. The orders of a run \
             that was killed end within seconds",
            occupied.join(", ")
        );
        let mut specs = Vec::new();
        for (symbol, terms) in open {
            let confirmed = self.scout.confirm(symbol, terms)?;
            specs.extend(self.keep(symbol, confirmed)?.map(|terms| terms.spec(symbol)));
        }
        ensure!(
            !specs.is_empty(),
            "no symbol is open for the run. Without --admin only the ids up to {IDS_PROBED} are \
             tried: name others with --symbol"
        );
        Ok(specs)
    }

    /// A symbol's usable prices and quantities, from the admin API, or else from test orders.
    fn terms(&mut self, symbol: SymbolId, price: Option<Price>) -> Result<Tradable> {
        match self.admin.map(|admin| admin.settings(symbol)).transpose()?.flatten() {
            Some(settings) => admin::terms(&settings, price),
            None => self.scout.terms(symbol, price),
        }
    }

    /// Leaves out a symbol that cannot be traded, and says why. Fails if `--symbol` names it.
    fn keep(&self, symbol: SymbolId, tradable: Tradable) -> Result<Option<Terms>> {
        match &tradable {
            Err(why) if !self.target.symbol.is_empty() => {
                bail!("symbol {symbol} cannot be traded: {why}")
            }
            Err(why) => eprintln!("gavel-load: symbol {symbol} is left out: {why}"),
            Ok(_) => {}
        }
        Ok(tradable.ok())
    }
}

impl Terms {
    fn spec(self, symbol: SymbolId) -> SymbolSpec {
        SymbolSpec {
            symbol,
            name: symbol.to_string(),
            tick: self.tick,
            lot: self.lot,
            price_min: self.low,
            price_max: self.high,
            qty_max: self.qty_max,
            qty_scale: 0,
            stp: StpInstruction::Allow,
            protection: Price(0),
        }
    }
}
