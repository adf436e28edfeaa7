//! What a run reads from the admin API of a deployed venue: symbols, their settings, and counters.
//!
//! Invariants: every request is a read, for which the role viewer is enough.

use super::{Terms, Tradable};
use crate::args::Target;
use crate::metrics::Counters;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::Problem;
use gavel_api::failover_client::Nodes;
use gavel_api::model::{Feed, Sessions, Symbol, SymbolSettings};
use gavel_command::session;
use gavel_lab::load::{CENTRE, LOTS_MAX, REACH_STEPS};
use gavel_types::{Price, Qty, SessionUuid, SymbolId};
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// Longest time for one request.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The admin APIs of a venue's nodes.
pub(super) struct Admin(Nodes);

impl Admin {
    pub(super) fn new(target: &Target) -> Result<Self> {
        let Target { token_file, ca, cert, cert_key, .. } = target;
        let credentials = session::read_credentials([token_file, ca, cert, cert_key])?;
        let nodes = Nodes::new(target.admin.clone(), credentials, TIMEOUT);
        nodes.each().try_for_each(|client| client.map(drop)).map_err(refused)?;
        Ok(Self(nodes))
    }

    /// The venue's symbols by id. Fails if the API's venue does not know `own`, the caller's
    /// session.
    pub(super) fn symbols(&self, own: SessionUuid) -> Result<BTreeMap<u32, Symbol>> {
        let Sessions { sessions } = self.0.read("sessions").map_err(refused)?;
        ensure!(
            sessions.iter().any(|session| session.id == own.to_string()),
            "--admin and --connect name different venues"
        );
        let mut listed: Value = self.0.read("symbols").map_err(refused)?;
        let listed: Vec<Symbol> = serde_json::from_value(listed["symbols"].take())?;
        Ok(listed.into_iter().map(|symbol| (symbol.id, symbol)).collect())
    }

    /// A symbol's settings; `None` if the venue lacks it.
    pub(super) fn settings(&self, symbol: SymbolId) -> Result<Option<SymbolSettings>> {
        match self.0.read(&format!("symbols/{symbol}")) {
            Err(Problem { status: 404, .. }) => Ok(None),
            settings => settings.map_err(refused),
        }
    }

    /// The state and addresses of the feed, as reported by each node that answers.
    pub(super) fn feeds(&self) -> Vec<Feed> {
        let clients = self.0.each().flatten();
        clients.filter_map(|client| gavel_command::feed::ask(&client).ok()).collect()
    }

    /// The counters of the node that is the primary now.
    pub(super) fn counters(&self) -> Result<Counters> {
        Counters::scrape(&*self.0.primary().context("--admin does not name the primary")?)
    }
}

fn refused(problem: Problem) -> anyhow::Error {
    anyhow!("--admin: {}", problem.detail)
}

/// The usable prices and quantities of a symbol with these settings, around `price` if given.
pub(super) fn terms(settings: &SymbolSettings, price: Option<Price>) -> Result<Tradable> {
    let SymbolSettings { phase, reference, definition, bands, .. } = settings;
    if phase != "continuous" {
        return Ok(Err(format!("its phase is {phase}")));
    }
    let parse = |text: &Option<String>| {
        let parsed = text.as_deref().map(gavel_config::parse_decimal).transpose();
        parsed.map(|price| price.map(|price| price.0)).map_err(|why| anyhow!("--admin: {why}"))
    };
    let incomplete = "--admin: a symbol's definition is incomplete";
    let tick = parse(&definition.tick)?.filter(|tick| *tick > 0).context(incomplete)?;
    let (lot, qty_max) = definition.lot.zip(definition.qty_max).context(incomplete)?;
    let min = parse(&definition.price_min)?.max(parse(&bands.low)?).context(incomplete)?;
    let max = parse(&definition.price_max)?.context(incomplete)?;
    let max = max.min(parse(&bands.high)?.unwrap_or(max));
    // From here on, prices are counted in ticks.
    let first = (min - 1) / tick + 1;
    let last = max / tick;
    if first > last || lot > qty_max {
        return Ok(Err("its limits and bands leave no legal order".into()));
    }
    if let Some(price) = price.filter(|price| !(min..=max).contains(&price.0)) {
        return Ok(Err(format!("{} is outside its limits or bands", price.decimal())));
    }
    let centre = price.map(|price| price.0).or(parse(reference)?).unwrap_or(CENTRE.0);
    let centre = (centre / tick).clamp(first, last);
    // Keep all generated prices within one price range of each other.
    let mut reach = REACH_STEPS;
    for text in [&bands.dynamic, &bands.r#static] {
        let width = gavel_venue::parse_width("a range", &text.clone().map(Into::into));
        let width =
            width.map_err(|invalid| anyhow!("--admin: {} {}", invalid.key, invalid.what))?;
        let distance = width.and_then(|it| it.around(Price((centre - reach).max(first) * tick)));
        reach = reach.min(distance.map_or(i64::MAX, |it| it / tick / 2));
    }
    let low = first.max(centre - reach);
    let high = last.min(centre.saturating_add(reach));
    Ok(Ok(Terms {
        tick: Price(tick),
        lot: Qty(lot),
        qty_max: Qty(qty_max.min(lot.saturating_mul(LOTS_MAX))),
        low: Price(low * tick),
        high: Price(high * tick),
    }))
}
