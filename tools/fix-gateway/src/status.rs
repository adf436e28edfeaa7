//! The gateway's counters, and the port that serves metrics, health probes and its sessions.
//!
//! Invariants: the port is read-only and has no login. So other hosts get only the probes, unless
//! `open_metrics` is set, and only root and the gateway's user are shown the sessions.
//! Limits: [`REQUESTS_MAX`], [`REQUEST_TIMEOUT`].

use crate::admission::Refusal;
use crate::gateway::Gateway;
use gavel_api::{Text, is_forwarded, is_loopback, lock};
use gavel_config::{Exposure, Guards, Port};
use gavel_fix::Status;
use gavel_io::socket_owner::SocketOwners;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

/// Most HTTP connections at a time, and how long each may stay open.
const REQUESTS_MAX: usize = 64;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// A metric that is summed over all sessions: its name, its help text, and one session's value.
type Sum = (&'static str, &'static str, fn(&Status) -> u64);
const SUMS: [Sum; 7] = [
    ("logons_total", "Accepted Logons.", |it| it.is_logged_on.into()),
    ("messages_received_total", "Messages from firms.", |it| it.received),
    ("messages_sent_total", "Messages to firms.", |it| it.sent),
    ("messages_rejected_total", "Messages that the gateway rejected.", |it| it.rejected),
    ("messages_garbled_total", "Garbled messages, which are ignored.", |it| it.garbled),
    ("messages_resent_total", "Messages that were sent again.", |it| it.resent),
    ("history_lost_total", "Times that a node lacked what a session needed.", |it| it.history_lost),
];

#[derive(Default)]
pub(crate) struct Counts {
    sums: [AtomicU64; SUMS.len()],
    pub(crate) refused: [AtomicU64; Refusal::NAMES.len()],
    ends: Mutex<BTreeMap<&'static str, u64>>,
    pub(crate) stalled_copies: AtomicU64,
    pub(crate) copy_gaps: AtomicU64,
}

impl Counts {
    /// Adds the growth of one session's counters, from `before` to `after`, to the totals.
    pub(crate) fn add(&self, before: &Status, after: &Status) {
        for (sum, (_, _, of)) in self.sums.iter().zip(SUMS) {
            sum.fetch_add(of(after).saturating_sub(of(before)), Relaxed);
        }
    }

    pub(crate) fn count_end(&self, reason: &'static str) {
        *lock(&self.ends).entry(reason).or_default() += 1;
    }
}

fn metrics(gateway: &Gateway) -> String {
    let mut page = Text::with_prefix("gavel_fix_");
    let counts = &gateway.counts;
    let mut sessions = gateway.sessions.shown();
    sessions.retain(|it| it.logged_on);
    page.gauge("connections", "Open connections of firms.").value(gateway.connections.count());
    page.gauge("connections_max", "The limit on connections.")
        .value(gateway.settings.keys.connections_max);
    page.gauge("sessions", "Sessions that are logged on.").value(sessions.len());
    page.gauge("sessions_without_primary", "Sessions that wait for a primary.")
        .value(sessions.iter().filter(|it| !it.has_primary).count());
    page.gauge("node_reachable", "1 if the primary and an admin API answer.")
        .flag(reaches_nodes(gateway));
    for (sum, (name, help, _)) in counts.sums.iter().zip(SUMS) {
        page.counter(name, help).value(sum.load(Relaxed));
    }
    page.counter("logons_refused_total", "Connections that got no session.");
    for (count, reason) in counts.refused.iter().zip(Refusal::NAMES) {
        page.labelled(&[("reason", reason)], count.load(Relaxed));
    }
    page.counter("disconnects_total", "Ends of sessions' connections.");
    for (reason, count) in lock(&counts.ends).iter() {
        page.labelled(&[("reason", reason)], count);
    }
    page.gauge("market_data_sessions", "Sessions with an open request for market data.")
        .value(gateway.market.watchers());
    page.gauge("drop_copy_stalled", "Drop copies whose fills no node gives.")
        .value(counts.stalled_copies.load(Relaxed));
    page.counter("drop_copy_gaps_total", "Times that a drop copy was told of lost reports.")
        .value(counts.copy_gaps.load(Relaxed));
    page.counter("log_errors_total", "Writes in which the message log lost messages.")
        .value(gateway.log.errors.load(Relaxed));
    page.gauge("password_tickets", "Passwords whose next Logon needs no slow hash.")
        .value(gateway.passwords.count());
    page.gauge("reload_failed", "1 if the last reload was refused.")
        .flag(gateway.has_reload_failed.load(Relaxed));
    page.gauge("certificate_expiry_timestamp_seconds", "When the gateway's certificate expires.")
        .optional(lock(&gateway.tls).as_ref().and_then(|tls| tls.expiry_time));
    page.into_string()
}

fn reaches_nodes(gateway: &Gateway) -> bool {
    gateway.reference_data.is_reachable.load(Relaxed) && gateway.listing.has_primary.load(Relaxed)
}

/// Who has made a connection to the port.
#[derive(Clone, Copy)]
struct Caller {
    address: SocketAddr,
    /// The id of the user of this host, if that is known.
    user: Option<u32>,
}

impl Caller {
    fn reads_metrics(self, is_open: bool) -> bool {
        let guards = Guards { is_open, ..Guards::default() };
        !matches!(Port::Fix.exposure(self.address, guards), Exposure::Refused { .. })
    }

    fn reads_sessions(self, headers: &hyper::HeaderMap) -> bool {
        let host = headers.get("host").map(|it| it.to_str().unwrap_or_default());
        let is_owner = [Some(0), Some(rustix::process::geteuid().as_raw())].contains(&self.user);
        is_owner && host.is_none_or(is_loopback) && !is_forwarded(headers)
    }
}

fn answer<B>(gateway: &Gateway, request: &Request<B>, caller: Caller) -> Response<String> {
    const TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";
    let reads_metrics = caller.reads_metrics(gateway.settings.keys.open_metrics);
    let is_ready = gateway.is_ready() && gateway.listing.has_primary.load(Relaxed);
    let (status, media_type, body) = match request.uri().path() {
        "/metrics" if reads_metrics => (200, TEXT, metrics(gateway)),
        "/metrics" => {
            (403, TEXT, "Ask at a loopback address, or set open_metrics = true.\n".into())
        }
        "/livez" => (200, TEXT, "ok\n".into()),
        "/readyz" if is_ready => (200, TEXT, "ok\n".into()),
        "/readyz" => (503, TEXT, "The gateway takes no Logon now.\n".into()),
        "/sessions" if caller.reads_sessions(request.headers()) => {
            let sessions = serde_json::json!({ "sessions": gateway.sessions.shown() });
            (200, "application/json", format!("{sessions}\n"))
        }
        "/sessions" => {
            (403, TEXT, "Ask as root on the gateway's host, at a loopback address.\n".into())
        }
        _ => (404, TEXT, "The paths are /metrics, /livez, /readyz and /sessions.\n".into()),
    };
    let response = Response::builder().status(status).header("content-type", media_type);
    response.body(body).expect("its status and its header are valid")
}

/// Serves the port for as long as the process runs.
pub(crate) async fn serve(gateway: &Arc<Gateway>, listener: TcpListener) {
    let room = Arc::new(Semaphore::new(REQUESTS_MAX));
    let mut owners = SocketOwners::default();
    while let Ok(permit) = Arc::clone(&room).acquire_owned().await {
        let Ok((stream, peer)) = listener.accept().await else {
            tokio::time::sleep(Duration::from_millis(100)).await;
            continue;
        };
        let caller = Caller { address: peer, user: owners.caller_of(&stream) };
        let gateway = Arc::clone(gateway);
        let connection = async move {
            let service = hyper::service::service_fn(move |request| {
                std::future::ready(Ok::<_, !>(answer(&gateway, &request, caller)))
            });
            let connection = hyper::server::conn::http1::Builder::new()
                .keep_alive(false)
                .half_close(true)
                .serve_connection(TokioIo::new(stream), service);
            connection.await
        };
        tokio::spawn(async move {
            // Errors are ignored: a caller that is slow or has gone needs no answer.
            let _ = tokio::time::timeout(REQUEST_TIMEOUT, connection).await;
            drop(permit);
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_hosts_get_metrics_only_if_they_are_open_and_other_users_get_no_sessions() {
        let root = Caller { address: "127.0.0.1:1".parse().unwrap(), user: Some(0) };
        let remote = Caller { address: "192.0.2.1:1".parse().unwrap(), user: None };
        assert!(root.reads_metrics(false) && remote.reads_metrics(true));
        assert!(!remote.reads_metrics(false));
        let other = Caller { user: Some(rustix::process::geteuid().as_raw() + 1), ..root };
        let mut headers = hyper::HeaderMap::new();
        assert_eq!(
            [root, other, remote].map(|it| it.reads_sessions(&headers)),
            [true, false, false]
        );
        headers.insert("via", "1.1 proxy".parse().unwrap());
        assert!(!root.reads_sessions(&headers));
    }
}
