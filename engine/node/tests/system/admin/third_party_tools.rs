//! Other people's programs against a real node: Prometheus, schemathesis and Chromium.
//!
//! Each test says SKIPPED if its program is missing. `.ci/run` installs them all.

use super::trades::order_for;
use super::{HOSTILE, HOSTILE_TOML, eventually, start, url};
use crate::support::{Client, client_frames};
use gavel_admin::client::{self, Credentials};
use gavel_types::Side;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

const HERE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/system/admin");

fn program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&path).map(|dir| dir.join(name)).find(|file| file.exists());
    if found.is_none() {
        println!("SKIPPED: {name} is not installed");
    }
    found
}

fn python() -> Option<Command> {
    let found = std::env::var_os("GAVEL_PYTHON");
    if found.is_none() {
        println!("SKIPPED: GAVEL_PYTHON is not set; `cargo xtask test` sets it");
    }
    found.map(Command::new)
}

fn succeeds(command: &mut Command) {
    let output = command.env("no_proxy", "*").output().unwrap();
    println!("{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
    assert!(output.status.success(), "{command:?}");
}

struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

#[test]
fn prometheus_scrapes_both_pages_and_promtool_finds_no_fault() {
    let (Some(server), Some(promtool)) = (program("prometheus"), program("promtool")) else {
        return;
    };
    let (place, node, api) = start("");
    let mut client = Client::begin(node.address, 1);
    client.send(&(1..=7).flat_map(client_frames::bid).collect::<Vec<u8>>());
    let file = |name: &str| place.path().join(name);
    fs::write(file("page"), api.ok("GET /metrics", "").as_str().unwrap()).unwrap();
    succeeds(
        Command::new(promtool).args(["check", "metrics"]).stdin(File::open(file("page")).unwrap()),
    );

    let targets = serde_json::json!([{ "targets": [url(&place).trim_start_matches("http://")] }]);
    let jobs = ["/metrics", "/metrics/compat"].map(|path| {
        serde_json::json!({ "job_name": path, "metrics_path": path, "static_configs": targets })
    });
    let config =
        serde_json::json!({ "global": { "scrape_interval": "1s" }, "scrape_configs": jobs });
    fs::write(file("prometheus.yml"), config.to_string()).unwrap();
    let mut command = Command::new(server);
    command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb"]);
    command.arg("--web.listen-address=127.0.0.2:0").current_dir(place.path());
    let _server = Running(command.stderr(File::create(file("log")).unwrap()).spawn().unwrap());
    let address = || {
        let log = fs::read_to_string(file("log")).unwrap();
        let rest = log.split_once("Listening on")?.1.split_once("address=")?.1;
        Some(rest.split_once(char::is_whitespace)?.0.to_owned())
    };
    eventually("Prometheus listens", || address().is_some());
    let prometheus = client::Client::new(&address().unwrap(), &Credentials::default()).unwrap();
    for query in [
        "sum(gavel_orders_total) == 7",
        "histogram_quantile(0.99, gavel_order_latency_seconds_bucket{stage='total'}) > 0",
        "gavel_failovers_total == 0",
        "node_health_status == 1",
    ] {
        let request = format!("GET /api/v1/query?query={}", client::encode(query));
        eventually(query, || {
            let answer = prometheus.send(&request, &[], "").unwrap().json();
            answer.is_ok_and(|answer| answer["data"]["result"][0].is_object())
        });
    }
}

#[test]
fn schemathesis_holds_the_node_to_its_openapi_document() {
    let Some(mut python) = python() else { return };
    let (place, mut node, _) = start("");
    let _client = Client::begin(node.address, 1);
    python.current_dir(place.path()).args(["-m", "schemathesis.cli", "--config-file"]);
    python.arg(Path::new(HERE).join("schemathesis.toml"));
    succeeds(python.arg("run").arg(url(&place) + "/openapi.json"));
    node.assert_runs();
}

#[test]
fn the_status_page_is_live_fits_a_phone_and_shows_names_as_text() {
    let (Some(mut python), Some(chromium)) = (python(), program("chromium")) else { return };
    let symbol = |id: u32| {
        let name = if id == 1 { HOSTILE_TOML.into() } else { format!("'S{id}'") };
        format!(
            "[[symbol]]\nid = {id}\nname = {name}\ntick = '1'\nlot = 1\nprice_min = '1'\n\
             price_max = '9'\nqty_max = 9\n"
        )
    };
    let (place, node, api) = start(&(1..=13).map(symbol).collect::<String>());
    let limits = serde_json::json!({ "orders_max": 4, "position_max": 100 });
    let firm = serde_json::json!({ "name": "Müller & Söhne", "accounts": [7], "limits": limits });
    api.ok("POST /admin/firms", &firm.to_string());
    let mut client = Client::begin(node.address, 1);
    order_for(&mut client, (1, 7), Side::Sell, 4, 5);
    order_for(&mut client, (2, 0), Side::Buy, 4, 2);
    order_for(&mut client, (3, 7), Side::Buy, 2, 1);
    python.env("PYTHONPATH", concat!(env!("CARGO_MANIFEST_DIR"), "/../../tools/python/src"));
    python.arg(Path::new(HERE).join("status_page.py")).arg(chromium);
    succeeds(python.args([&url(&place), &node.address.to_string(), HOSTILE]));
}
