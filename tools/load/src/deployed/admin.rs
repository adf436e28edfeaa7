//! What a run reads from the admin API of a deployed venue: symbols, their settings, and counters.
//!
//! Invariants: every request is a read, for which the role viewer is enough.

use super::{Terms, Tradable};
use crate::args::Target;
use crate::metrics::Counters;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::client::{Client, Response};
use gavel_api::model::{Feed, Sessions, Symbol, SymbolSettings};
use gavel_command::session;
use gavel_lab::load::{CENTRE, LOTS_MAX, REACH_STEPS};
use gavel_types::{Price, Qty, SessionUuid, SymbolId};
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// Longest time for one request.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The admin APIs of a venue's nodes, each with its URL.
pub(super) struct Admin(Vec<(String, Client)>);

impl Admin {
    pub(super) fn new(target: &Target) -> Result<Self> {
        let Target { token_file, ca, cert, cert_key, .. } = target;
        let credentials = session::read_credentials([token_file, ca, cert, cert_key])?;
        let client = |url: &String| {
            let client = Client::new(url, &credentials);
            let mut client = client.map_err(|error| anyhow!("--admin {url}: {error}"))?;
            client.timeout = TIMEOUT;
            Ok((url.clone(), client))
        };
        Ok(Self(target.admin.iter().map(client).collect::<Result<_>>()?))
    }

    /// The response of the first node that has one. A standby without a primary has none.
    fn send(&self, path: &str) -> Result<Response> {
        let mut failures = Vec::new();
        for (url, client) in &self.0 {
            match client.send(&format!("GET /admin/{path}"), &[], "") {
                Ok(response) if response.status < 500 => return Ok(response),
                Ok(response) => failures.push(format!("{url}: status {}", response.status)),
                Err(error) => failures.push(format!("{url}: {error}")),
            }
        }
        Err(anyhow!("no answer from --admin {}", failures.join("; ")))
    }

    /// The venue's symbols by id. Fails if the API's venue does not know `own`, the caller's
    /// session.
    pub(super) fn symbols(&self, own: SessionUuid) -> Result<BTreeMap<u32, Symbol>> {
        let Sessions { sessions } = serde_json::from_value(json(&self.send("sessions")?)?)?;
        ensure!(
            sessions.iter().any(|session| session.id == own.to_string()),
            "--admin and --connect name different venues"
        );
        let listed = json(&self.send("symbols")?)?["symbols"].take();
        let listed: Vec<Symbol> = serde_json::from_value(listed)?;
        Ok(listed.into_iter().map(|symbol| (symbol.id, symbol)).collect())
    }

    /// None from a node of version 0.2, which lacks the route.
    pub(super) fn settings(&self, symbol: SymbolId) -> Result<Option<SymbolSettings>> {
        let response = self.send(&format!("symbols/{symbol}"))?;
        if response.status == 404 {
            return Ok(None);
        }
        Ok(Some(serde_json::from_value(json(&response)?)?))
    }

    /// The feed of each node that answers.
    pub(super) fn feeds(&self) -> Vec<Feed> {
        self.0.iter().filter_map(|(_, client)| gavel_command::feed::ask(client).ok()).collect()
    }

    /// The counters of the node that is the primary now.
    pub(super) fn counters(&self) -> Result<Counters> {
        let leads = |client: &&Client| {
            client.send("GET /primary", &[], "").is_ok_and(|response| response.status == 200)
        };
        let primary = self.0.iter().map(|(_, client)| client).find(leads);
        Counters::scrape(primary.context("--admin does not name the primary")?)
    }
}

fn json(response: &Response) -> Result<Value> {
    response.json().map_err(|problem| anyhow!("--admin: {}", problem.detail))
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
    let (first, last) = ((min - 1) / tick + 1, max / tick);
    if first > last || lot > qty_max {
        return Ok(Err("its limits and bands leave no legal order".into()));
    }
    if let Some(price) = price.filter(|price| !(min..=max).contains(&price.0)) {
        return Ok(Err(format!("{} is outside its limits or bands", price.decimal())));
    }
    let centre = price.map(|price| price.0).or(parse(reference)?).unwrap_or(CENTRE.0);
    let centre = (centre / tick).clamp(first, last);
    // No two prices of the flow are further apart than the dynamic band allows.
    let reach = REACH_STEPS.min(parse(&bands.dynamic)?.map_or(i64::MAX, |band| band / tick / 2));
    let (low, high) = (first.max(centre - reach), last.min(centre.saturating_add(reach)));
    Ok(Ok(Terms {
        tick: Price(tick),
        lot: Qty(lot),
        qty_max: Qty(qty_max.min(lot.saturating_mul(LOTS_MAX))),
        low: Price(low * tick),
        high: Price(high * tick),
    }))
}
