//! One session across clusters: sends each request to its symbol's cluster, and follows moves.
//!
//! Inputs -> outputs: requests -> the events of one [`Client`] for each cluster.
//! Invariants: a symbol's requests are applied once, in the order of [`Router::submit`]. One is
//! sent again only after its cluster has rejected it, under `quorum`, because of a move.
//! Limits: `in_flight_max` unanswered requests of each symbol.
//! Not here: finding a cluster's leader, and resending after a failover (gavel-client).
//!
//! ```no_run
//! use gavel_client::{ClientConfig, Order};
//! use gavel_directory_client::{Config, router::Router};
//! use gavel_types::{ClOrdId, Qty, SessionUuid, Side, SymbolId};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let (directory, symbol) = ("127.0.0.1:2379".parse()?, SymbolId(1));
//! let session = ClientConfig::new(directory, SessionUuid([1; 16]));
//! let mut router = Router::connect(Config::new([directory]), session, &[symbol])?;
//! router.submit(&Order::market(ClOrdId(1), symbol, Side::Buy, Qty(10)).into())?;
//! let is_answered = router.poll_until(
//!     std::time::Duration::from_secs(10),
//!     &mut |cluster, event| println!("{cluster}: {event:?}"),
//!     |router| router.unanswered() == 0,
//! )?;
//! # Ok(())
//! # }
//! ```

mod link;
mod map;
mod route;
mod wait;

use crate::{ClientError, Config};
use gavel_client::{Application, Client, ClientConfig, Event, Notice};
use gavel_types::{ClOrdId, InstrumentQuery, MassActionScope, OrderId, SymbolId};
use link::Link;
use map::Map;
use route::Route;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc::Receiver;

/// Why a request was not taken, or a router cannot go on.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RouterError {
    #[error(transparent)]
    Directory(#[from] ClientError),
    #[error("symbol {0} is not in the map, or not among the router's symbols")]
    UnknownSymbol(SymbolId),
    #[error("the request names no symbol: send one for each symbol")]
    NoSymbol,
    #[error("an OrderID changes when its symbol moves: name the order by its ClOrdID")]
    NoClOrdId,
    #[error("a router lists no instruments: ask a cluster with a client of its own")]
    InstrumentList,
    #[error("in_flight_max requests of the symbol wait for their answer")]
    Full,
    /// Unanswered requests may have been applied. Connect again, and ask for the orders' state.
    #[error("the session with cluster {cluster} has failed: {why}")]
    Session { cluster: String, why: String },
}

/// Takes an event, with the name of its cluster.
type Sink<'a> = &'a mut dyn FnMut(&str, Event<'_>);

/// The routes, and which of them have something to send or to wait for.
#[derive(Default)]
struct Routes {
    all: BTreeMap<SymbolId, Route>,
    busy: BTreeSet<SymbolId>,
    /// The busy routes in sending order. A field only so that its allocation is reused.
    turns: Vec<(u64, SymbolId)>,
    sends: u64,
}

impl Routes {
    /// Symbols share their link's `in_flight_max`, so the one that sent longest ago goes first.
    fn advance(&mut self, links: &mut [Link], sink: Sink<'_>) {
        self.turns.extend(self.busy.iter().map(|symbol| (self.all[symbol].last_send, *symbol)));
        self.turns.sort_unstable();
        for (_, symbol) in self.turns.drain(..) {
            let route = self.all.get_mut(&symbol).expect("a route is never removed");
            let before = route.in_flight;
            if !route.advance(links, sink) {
                self.busy.remove(&symbol);
            }
            if route.in_flight > before {
                self.sends += 1;
                route.last_send = self.sends;
            }
        }
    }
}

pub struct Router {
    session: ClientConfig,
    maps: Receiver<Map>,
    links: Vec<Link>,
    routes: Routes,
    sends_cancelled_orders: bool,
    /// Made by the first [`Router::wait`].
    readiness: Option<(mio::Poll, mio::Events)>,
}

impl Router {
    /// Reads the map, and begins to connect to every registered cluster: any may have reports of
    /// the `symbols` that the session trades.
    /// `session` holds for each cluster; its `addrs` and `resume` are not used.
    pub fn connect(
        directory: Config,
        session: ClientConfig,
        symbols: &[SymbolId],
    ) -> Result<Self, RouterError> {
        let (map, maps) = map::follow(directory, symbols.to_vec())?;
        if let Some(symbol) = symbols.iter().find(|it| !map.symbols.contains_key(it)) {
            return Err(RouterError::UnknownSymbol(*symbol));
        }
        if let Some(name) = map.symbols.values().find(|name| !map.clusters.contains_key(*name)) {
            return Err(
                ClientError::Invalid(format!("no node of cluster {name} is registered")).into()
            );
        }
        let mut router = Self {
            session,
            maps,
            links: Vec::new(),
            routes: Routes::default(),
            sends_cancelled_orders: false,
            readiness: None,
        };
        router.take_map(map)?;
        Ok(router)
    }

    /// As [`Client::send_cancelled_orders`], for every cluster.
    pub fn send_cancelled_orders(&mut self) {
        self.sends_cancelled_orders = true;
        self.links.iter_mut().for_each(|link| link.client.send_cancelled_orders());
    }

    /// Takes a request. It leaves with the next [`Router::poll`], or waits while its symbol moves.
    pub fn submit(&mut self, request: &Application) -> Result<(), RouterError> {
        let mut request = *request;
        let symbol = prepare(&mut request)?;
        let route = self.routes.all.get_mut(&symbol).ok_or(RouterError::UnknownSymbol(symbol))?;
        if route.unanswered() >= self.session.in_flight_max {
            return Err(RouterError::Full);
        }
        route.queue.push_back(request);
        self.routes.busy.insert(symbol);
        Ok(())
    }

    /// Requests that wait for their answer.
    pub fn unanswered(&self) -> usize {
        self.routes.all.values().map(Route::unanswered).sum()
    }

    /// The cluster that a symbol's requests go to now, and the client of it.
    pub fn route(&self, symbol: SymbolId) -> Option<(&str, &Client)> {
        let link = &self.links[self.routes.all.get(&symbol)?.link];
        Some((&link.cluster, &link.client))
    }

    /// Reads, delivers and sends, without blocking. Report numbers are each cluster's own, and have
    /// gaps where the router has consumed an answer.
    pub fn poll(&mut self, sink: &mut impl FnMut(&str, Event<'_>)) -> Result<(), RouterError> {
        while let Ok(map) = self.maps.try_recv() {
            self.take_map(map)?;
        }
        let mut outcome = Ok(());
        for (at, link) in self.links.iter_mut().enumerate() {
            // A failure counts only if a symbol is routed to that cluster.
            if let Err(why) = link.poll(at, &mut self.routes, sink)
                && self.routes.all.values().any(|route| route.link == at)
            {
                outcome = Err(RouterError::Session { cluster: link.cluster.clone(), why });
            }
        }
        self.routes.advance(&mut self.links, sink);
        self.links.iter_mut().for_each(|link| link.client.flush());
        outcome
    }

    /// Takes a bust or another notice that a poll has queued, with the name of its cluster. The
    /// queues are those of [`Client::take_notice`].
    pub fn take_notice(&mut self) -> Option<(&str, Notice)> {
        self.links.iter_mut().find_map(|it| Some((it.cluster.as_str(), it.client.take_notice()?)))
    }

    /// Ends every connection in good order, as [`Client::close`] does.
    pub fn close(self) {
        self.links.into_iter().for_each(|link| link.client.close());
    }

    fn take_map(&mut self, map: Map) -> Result<(), RouterError> {
        for (cluster, addrs) in map.clusters {
            let config = ClientConfig { addrs, resume: None, ..self.session.clone() };
            match self.links.iter_mut().find(|link| link.cluster == cluster) {
                Some(link) if link.is_refused => *link = Link::connect(cluster, config)?,
                Some(link) => config.addrs.iter().for_each(|addr| link.client.add_address(*addr)),
                None => self.links.push(Link::connect(cluster, config)?),
            }
        }
        if self.sends_cancelled_orders {
            self.send_cancelled_orders();
        }
        for (symbol, cluster) in map.symbols {
            if let Some(link) = self.links.iter().position(|link| link.cluster == cluster) {
                self.routes.all.entry(symbol).or_insert_with(|| Route::new(symbol, link)).aim(link);
                self.routes.busy.insert(symbol);
            }
        }
        Ok(())
    }
}

/// Returns the request's symbol, and clears its OrderID, which may be another order's after a move.
fn prepare(request: &mut Application) -> Result<SymbolId, RouterError> {
    let (symbol, order_id, name) = match request {
        Application::Cancel(it) => (it.symbol, &mut it.order_id, it.orig_cl_ord_id),
        Application::Replace(it) => (it.symbol, &mut it.order_id, it.orig_cl_ord_id),
        Application::Reduce(it) => (it.symbol, &mut it.order_id, it.orig_cl_ord_id),
        Application::OrderStatus(it) => (it.symbol, &mut it.order_id, it.cl_ord_id),
        Application::NewOrder(it) => return Ok(it.symbol),
        // Its answer is a notice, which a link does not match to a request.
        Application::MarketData(it) if InstrumentQuery::of(it).is_some() => {
            return Err(RouterError::InstrumentList);
        }
        Application::MarketData(it) => return Ok(it.symbol),
        Application::MassAction(it) if it.scope == MassActionScope::Security => {
            return Ok(it.symbol);
        }
        Application::DefineSymbol(it) => return Ok(it.symbol),
        Application::SetPhase(it) => return Ok(it.symbol),
        Application::SetBands(it) => return Ok(it.symbol),
        _ => return Err(RouterError::NoSymbol),
    };
    *order_id = OrderId(0);
    if name == ClOrdId(0) { Err(RouterError::NoClOrdId) } else { Ok(symbol) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_client::Instruments;
    use std::assert_matches;

    #[test]
    fn a_request_for_instruments_is_refused_and_does_not_wait_for_ever() {
        let mut request = Instruments::one(1, SymbolId(1)).message();
        assert_matches!(prepare(&mut request), Err(RouterError::InstrumentList));
    }
}
