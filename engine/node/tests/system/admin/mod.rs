//! The admin API of a real single node. tools/cli/tests has the cluster and the verbs.

mod access_control;
mod bad_requests_audit_and_backups;
mod busy_venue_stops_and_limits;
mod certificates;
mod emergency_controls;
mod feed;
mod host_users_and_time_zones;
mod kernel_bypass;
mod local_users;
mod market_status;
mod orders_during_pause;
mod roles;
mod symbols;
mod table_reads;
mod third_party_tools;
mod trades;
mod venue_changes;

use crate::support::{Config, Node, NodeDir, WITHIN};
use gavel_admin::client::{Client, Credentials};
use serde_json::Value;
use std::time::{Duration, Instant};

/// Markup, a quote, a backslash and a terminal escape, as a TOML string and as its value.
const HOSTILE_TOML: &str = r#""<img src=x onerror=alert(1)>\"\\\u001b[2J""#;
const HOSTILE: &str = "<img src=x onerror=alert(1)>\"\\\u{1b}[2J";

struct Api(Client);

impl Api {
    fn of(place: &NodeDir) -> Self {
        Self::with(place, &Credentials::default())
    }

    fn with(place: &NodeDir, credentials: &Credentials) -> Self {
        Self(Client::new(&url(place), credentials).unwrap())
    }

    fn send(&self, request: &str, headers: &[(&str, &str)], body: &str) -> (u16, Value) {
        let response = self.0.send(request, headers, body).unwrap();
        (response.status, serde_json::from_str(&response.body).unwrap_or(response.body.into()))
    }

    fn status(&self, request: &str, body: &str) -> u16 {
        self.send(request, &[], body).0
    }

    #[track_caller]
    fn ok(&self, request: &str, body: &str) -> Value {
        let (status, answer) = self.send(request, &[], body);
        assert_eq!(status, 200, "{request}: {answer}");
        answer
    }

    /// Runs a long operation and returns its result.
    fn operation(&self, request: &str) -> Value {
        let (status, mut operation) = self.send(request, &[], "");
        assert_eq!(status, 202, "{operation}");
        eventually("the operation ends", || {
            operation = self.ok(&format!("GET /admin/ops/{}", operation["id"]), "");
            operation["state"] != "running"
        });
        assert_eq!(operation["state"], "succeeded", "{operation}");
        operation["result"].take()
    }

    fn metric(&self, path: &str, series: &str) -> f64 {
        let page = self.ok(&format!("GET {path}"), "");
        let mut lines = page.as_str().unwrap().lines();
        let value = lines.find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
        value.unwrap_or_else(|| panic!("no {series} in {page}")).parse().unwrap()
    }
}

fn url(place: &NodeDir) -> String {
    std::fs::read_to_string(place.data().join(gavel_admin::URL_FILE)).unwrap().trim().into()
}

/// Appends `more` to the default configuration; `DIR` in it stands for the test directory.
fn configure(place: &NodeDir, more: &str) {
    let more = more.replace("DIR", place.path().to_str().unwrap());
    place.configure(&format!("{}{more}\n", Config::default().text()));
}

fn start(more: &str) -> (NodeDir, Node, Api) {
    let place = NodeDir::new(&Config::default());
    configure(&place, more);
    let node = place.start();
    let api = Api::of(&place);
    (place, node, api)
}

#[track_caller]
fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < 5 * WITHIN, "timed out: {what}");
        std::thread::park_timeout(Duration::from_millis(20));
    }
}
