//! A router's session with one cluster. It matches each answer to its request.
//!
//! After a symbol has moved, the cluster rejects the session's requests for it until the router
//! sends `routing::SYNC` (the *fence*).
//! Invariants: that message is sent only when every earlier request has its answer, so a later
//! request cannot overtake a rejected one that is to be sent again.

use super::{RouterError, Routes, Sink};
use gavel_client::{
    Application, Client, ClientConfig, ClientError, DisconnectReason, Event, Follow, Sequenced,
    SequencedBody, is_answer,
};
use gavel_types::{AckRule, BusinessRejectReason, MarketDataQuery, MdReqId, SymbolId, routing};
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// Pause after a SYNC that was throttled.
const THROTTLED: Duration = Duration::from_millis(10);
const BARRIER: MdReqId = MdReqId(routing::SYNC.0 + 1);

#[derive(Clone, Copy)]
pub(super) enum Sent {
    Request(Application),
    /// A request whose answer follows every report that the cluster made before.
    Barrier,
    Sync,
}

pub(super) struct Link {
    pub(super) cluster: String,
    pub(super) client: Client,
    /// The cluster refused the session, and no request waits for it, so a new link may try again.
    pub(super) is_refused: bool,
    flow: Flow,
}

#[derive(Default)]
struct Flow {
    sent: VecDeque<(SymbolId, Sent)>,
    is_synced: bool,
    sync_at: Option<Instant>,
    /// Reports up to this number were made before the router first connected.
    old_reports: Option<u64>,
    failure: Option<&'static str>,
}

impl Link {
    pub(super) fn connect(cluster: String, config: ClientConfig) -> Result<Self, RouterError> {
        match Client::connect_following(config, Follow::Any) {
            Ok(mut client) => {
                client.require_ack(AckRule::Quorum);
                Ok(Self { cluster, client, is_refused: false, flow: Flow::default() })
            }
            Err(error) => Err(RouterError::Session { cluster, why: error.to_string() }),
        }
    }

    /// Sends a request; false if it must wait.
    pub(super) fn send(&mut self, symbol: SymbolId, what: Sent) -> bool {
        let flow = &self.flow;
        if flow.is_synced {
            return self.submit(symbol, what);
        }
        if flow.sent.is_empty() && flow.sync_at.is_none_or(|at| at <= Instant::now()) {
            self.submit(symbol, Sent::Sync);
        }
        false
    }

    fn submit(&mut self, symbol: SymbolId, what: Sent) -> bool {
        let query = |md_req_id| {
            Application::MarketData(MarketDataQuery {
                md_req_id,
                symbol,
                depth: 1,
                reserved: [0; 3],
            })
        };
        let message = match what {
            Sent::Request(request) => request,
            Sent::Barrier => query(BARRIER),
            Sent::Sync => query(routing::SYNC),
        };
        let is_taken = self.flow.failure.is_none() && self.client.submit(&message).is_ok();
        self.flow.sent.extend(is_taken.then_some((symbol, what)));
        is_taken
    }

    /// Polls the session. `at` is this link's index in the router.
    pub(super) fn poll(
        &mut self,
        at: usize,
        routes: &mut Routes,
        sink: Sink<'_>,
    ) -> Result<(), String> {
        let Self { cluster, client, is_refused, flow } = self;
        let polled = client.poll(&mut |event| {
            match event {
                Event::Established(established) => {
                    flow.old_reports.get_or_insert(established.missing);
                    // Send SYNC again: the cluster may have been upgraded from a build that ignored
                    // it.
                    flow.is_synced = false;
                }
                Event::RolledBack { .. } => flow.failure = Some("its log was set back"),
                Event::HistoryLost { until, .. }
                    if flow.is_new(until.0 - 1) && !flow.sent.is_empty() =>
                {
                    flow.failure = Some("answers are no longer stored");
                }
                Event::Report(report) if flow.consumes(at, &report, routes) => return,
                _ => {}
            }
            sink(cluster, event);
        });
        if let Err(ClientError::Fatal(why)) = polled {
            *is_refused = flow.sent.is_empty()
                && (flow.old_reports.is_none() || why == DisconnectReason::SessionExpired);
        }
        polled.map_err(|error| error.to_string())?;
        flow.failure.map_or(Ok(()), |why| Err(why.into()))
    }
}

impl Flow {
    fn is_new(&self, number: u64) -> bool {
        self.old_reports < Some(number) && self.failure.is_none()
    }

    /// True if the application is not to see the report, or not yet.
    fn consumes(&mut self, at: usize, report: &Sequenced<'_>, routes: &mut Routes) -> bool {
        let reject = match report.body {
            SequencedBody::BusinessReject(it) => Some((it.reason, it.ref_tag)),
            // It stands for the answer to one order that the client has withdrawn.
            SequencedBody::NotApplied(_) => None,
            body if !is_answer(&body) => return hold(at, report, routes),
            _ => None,
        };
        let is_fenced = reject == Some((BusinessRejectReason::UnknownSymbol, routing::TAG_FENCED));
        let is_moved = reject == Some((BusinessRejectReason::UnknownSymbol, routing::TAG_MOVED));
        if !self.is_new(report.number.0) {
            let SequencedBody::MarketData(it) = report.body else { return is_fenced || is_moved };
            return [routing::SYNC, BARRIER].contains(&it.md_req_id);
        }
        let Some((symbol, what)) = self.sent.pop_front() else { return false };
        let route = routes.all.get_mut(&symbol).expect("a route is never removed");
        self.is_synced &= !is_fenced;
        match what {
            Sent::Sync if reject.is_some_and(|it| it.0 != BusinessRejectReason::UnknownSymbol) => {
                self.sync_at = Some(Instant::now() + THROTTLED);
            }
            Sent::Sync => self.is_synced = true,
            Sent::Barrier => route.on_barrier(),
            Sent::Request(request) if is_fenced || is_moved => {
                route.on_rejected(request, is_moved);
                routes.busy.insert(symbol);
            }
            Sent::Request(_) => {
                route.on_answered();
                return false;
            }
        }
        true
    }
}

/// Holds an unsolicited report back if its symbol's previous cluster may have earlier ones.
fn hold(at: usize, report: &Sequenced<'_>, routes: &mut Routes) -> bool {
    let Sequenced { number, stamp, envelope, poss_resend, body } = *report;
    let (order, body) = match body {
        SequencedBody::Trade(it) => (it.order, SequencedBody::Trade(it)),
        SequencedBody::Canceled(it) => (it.order, SequencedBody::Canceled(it)),
        SequencedBody::Triggered(it) => (it.order, SequencedBody::Triggered(it)),
        SequencedBody::Restated(it) => (it.order, SequencedBody::Restated(it)),
        _ => return false,
    };
    let Some(route) = routes.all.get_mut(&order.symbol).filter(|it| it.link != at) else {
        return false;
    };
    route.held.push((at, Sequenced { number, stamp, envelope, poss_resend, body }));
    routes.busy.insert(order.symbol);
    true
}
