//! `gavel-load --connect` against venues that the tests start.

use super::{Run, folder};
use gavel_api::client::{Client, Credentials};
use gavel_command::pause::Wait;
use gavel_command::session::joined;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_text::hex;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

const PROGRAM: &str = env!("CARGO_BIN_EXE_gavel-load");
const SMALL: &str = "[journal]\nsegment_mib = 4\n[book]\norders_max = 65536\npages_max = 4096\n";

/// Symbols that cannot trade at 100.00 in steps of 0.01, and conventions that are not the default.
const UNUSUAL: &str = r#"
symbol = [
  { id = 3, name = "A", tick = "0.25", lot = 75, price_min = "4000", price_max = "6000", qty_max = 300 },
  { id = 8, name = "B", tick = "0.00005", lot = 1000, price_min = "0.5", price_max = "2", qty_max = 9000000, stp = "cancel-both" },
  { id = 9, name = "C", tick = "1", lot = 1, price_min = "1", price_max = "1000", qty_max = 100 },
]
[conventions]
requeue_on_decrease = true
refuse_replace_that_trades = true
refuse_replace_to_filled = true
"#;

struct Venue {
    nodes: PrivateCluster,
    _dir: tempfile::TempDir,
}

impl Venue {
    fn start(nodes: u8, config: &str) -> Self {
        Self::start_in(folder(), nodes, config)
    }

    fn start_in(dir: tempfile::TempDir, nodes: u8, config: &str) -> Self {
        let path = dir.path().join("venue.toml");
        fs::write(&path, format!("{config}\n{SMALL}")).unwrap();
        let data = Some(dir.path().join("data"));
        let setup = ClusterSetup { nodes, ack: "quorum".into(), dir: data, config: Some(path) };
        let nodes = PrivateCluster::start_venue(Path::new(PROGRAM), &setup, None, "").unwrap();
        Self { nodes, _dir: dir }
    }

    fn url(&self, node: SocketAddr) -> String {
        let file = self.nodes.data(node).unwrap().join(gavel_api::URL_FILE);
        eventually(|| fs::read_to_string(&file).ok().filter(|url| !url.is_empty())).trim().into()
    }

    fn admin_flag(&self) -> String {
        let urls: Vec<_> = self.nodes.addrs().into_iter().map(|node| self.url(node)).collect();
        format!("--admin {}", urls.join(","))
    }

    /// Sends a request to the primary's admin API. Returns the primary's address and its answer.
    fn ask(&self, request: &str, body: &str) -> (SocketAddr, Value) {
        let at = |(_, node, _): (u8, SocketAddr, u32)| {
            let client = Client::new(&self.url(node), &Credentials::default()).unwrap();
            client.send("GET /primary", &[], "").ok().filter(|answer| answer.status == 200)?;
            Some((node, client.send(request, &[], body).ok()?.json().ok()?))
        };
        eventually(|| self.nodes.nodes().find_map(at))
    }

    fn live_orders(&self) -> u64 {
        let symbols = self.ask("GET /admin/symbols", "").1["symbols"].take();
        symbols.as_array().unwrap().iter().map(|symbol| symbol["orders"].as_u64().unwrap()).sum()
    }

    fn command(&self, dir: &Path, args: &str) -> Command {
        let mut command = Command::new(PROGRAM);
        command.current_dir(dir).args(["run", "--connect", &joined(&self.nodes.addrs())]);
        command.args("--rate 1000 --warmup 0.2 --floor-seconds 0.1 --out out --json".split(' '));
        command.args(args.split_whitespace()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    fn run(&self, args: &str) -> Run {
        let dir = folder();
        let child = self.command(dir.path(), &format!("--seconds 1 {args}")).spawn().unwrap();
        Run::ended(dir, child)
    }

    /// Begins a run, and returns once its measured part is under way and it has live orders.
    fn begin(&self, args: &str) -> (tempfile::TempDir, Child) {
        let dir = folder();
        let mut child = self.command(dir.path(), args).spawn().unwrap();
        let mut lines = BufReader::new(child.stderr.as_mut().unwrap()).lines().map(Result::unwrap);
        assert!(lines.any(|line| line.ends_with("answered (fixed)")));
        assert!(self.live_orders() > 0);
        (dir, child)
    }
}

/// Polls until there is a value, for at most a minute.
fn eventually<T>(mut value: impl FnMut() -> Option<T>) -> T {
    let wait = Wait { within: Duration::from_secs(60), every: Duration::from_millis(20) };
    wait.find("the condition", || Ok(value())).unwrap()
}

impl Run {
    fn assert_correct(&self, symbols: &[u32]) {
        assert_eq!(
            (&self.line["correct"], &self.line["lost"]),
            (&true.into(), &0.into()),
            "{}",
            self.line
        );
        assert_eq!(self.list("symbols"), symbols);
    }

    fn assert_refused(&self, cause: &str) {
        assert_eq!(self.status, 2, "{}", self.line);
        assert!(self.line["error"].as_str().unwrap().contains(cause), "{}", self.line);
    }
}

#[test]
fn a_default_node_is_measured_twice_and_keeps_no_order() {
    let venue = Venue::start(1, "");
    for (args, stages) in [(String::new(), 0), (venue.admin_flag(), 10)] {
        let run = venue.run(&args);
        run.assert_correct(&[1, 2, 3, 4]);
        assert!(run.matches_the_reference() && run.line["sent"] == 1_000);
        assert_eq!((run.list("stages").len(), venue.live_orders()), (stages, 0));
        assert!(run.file("report.html").contains("The floor is one bare durable server"));
    }
    venue.run(&Venue::start(1, "").admin_flag()).assert_refused("different venues");
    venue.run("--symbol 77").assert_refused("has no symbol 77");
}

#[test]
fn a_venue_with_its_log_in_memory_is_labelled() {
    let venue = Venue::start_in(tempfile::tempdir_in("/dev/shm").unwrap(), 1, "");
    let run = venue.run(&venue.admin_flag());
    assert_eq!(run.line["log_in_memory"], true, "{}", run.line);
    assert!(run.file("report.html").contains("not durable"));
}

#[test]
fn ticks_lots_phases_and_conventions_are_found_from_the_order_port() {
    let venue = Venue::start(1, UNUSUAL);
    venue.ask("POST /admin/symbols/9/phase", r#"{"phase": "opening_auction"}"#);
    venue.run("--mix quoting").assert_correct(&[3, 8]);
    venue.run("--mix mass-quoting").assert_correct(&[3, 8]);
    venue.run("--symbol 9").assert_refused("not in continuous trading");
}

#[test]
fn the_flow_stays_within_bands_that_would_halt_a_symbol() {
    let venue = Venue::start(1, "");
    venue.ask("POST /admin/symbols/1/phase", r#"{"phase": "halt"}"#);
    venue.ask("PATCH /admin/symbols/2/bands", r#"{"low": "7", "high": "7.001", "action": "halt"}"#);
    venue.ask("POST /admin/symbols/3/phase", r#"{"phase": "continuous", "reference": "55"}"#);
    venue.ask("PATCH /admin/symbols/3/bands", r#"{"dynamic": "0.05", "action": "halt"}"#);
    venue.run(&venue.admin_flag()).assert_correct(&[2, 3, 4]);
    // The test order by which gavel-load finds the band is always rejected, so it does not halt the
    // symbol.
    venue.run("--symbol 2").assert_refused("outside its price band");
    venue.run(&venue.admin_flag()).assert_correct(&[2, 3, 4]);
}

#[test]
fn other_orders_are_refused_unless_allowed_and_a_signal_leaves_none() {
    let venue = Venue::start(1, "");
    for signal in [Signal::INT, Signal::KILL] {
        let (_dir, mut other) = venue.begin("--seconds 600 --symbol 2");
        if signal == Signal::INT {
            venue.run("").assert_refused("live orders in symbol 2,");
            venue.run("--allow-other-orders").assert_correct(&[1, 2, 3, 4]);
        }
        kill_process(Pid::from_child(&other), signal).unwrap();
        assert_eq!(other.wait().unwrap().code(), None, "the signal ends the program");
        assert!(signal == Signal::KILL || venue.live_orders() == 0);
        eventually(|| (venue.live_orders() == 0).then_some(()));
    }
}

#[test]
fn a_funded_venue_is_traded_with_the_given_accounts_and_gets_no_deposit() {
    let venue = Venue::start(1, "");
    let assets = ["A", "B"].map(|name| json!({ "name": name, "decimals": 9 }));
    let terms = json!({ "id": 1, "base": "A", "quote": "B", "taker_fee": "0.1%" });
    venue.ask("PATCH /admin/venue", &json!({ "asset": assets, "instrument": [terms] }).to_string());
    let deposits = [(7, "A"), (7, "B"), (8, "A"), (8, "B")].map(|(account, asset)| {
        json!({
            "kind": "deposit", "account": account, "amount": "10000000", "asset": asset,
            "id": format!("{asset}{account}"),
        })
    });
    venue.ask("POST /admin/ledger/transfers", &json!({ "transfers": deposits }).to_string());
    venue.run("--accounts 7-8").assert_correct(&[1, 2, 3, 4]);
    for run in ["", "--accounts 7,8-9"].map(|flags| venue.run(flags)) {
        let has_remedy = run.line["why"].to_string().contains("gavel ledger deposit");
        assert!(run.status == 1 && has_remedy, "{}", run.line);
    }
    venue.run("--funded").assert_refused("--accounts");
    for list in ["0", "8-7", "7,", "4294967295", "1-10000001"] {
        venue.run(&format!("--accounts {list}")).assert_refused("are expected");
    }
    let quote = &venue.ask("GET /admin/ledger", "").1["assets"][1];
    assert!(quote["supply"] == "20000000" && quote["fees"] != "0", "{quote}");
}

#[test]
fn a_run_follows_a_failover() {
    let mut venue = Venue::start(3, "");
    let (primary, _) = venue.ask("GET /admin/symbols", "");
    let (dir, child) = venue.begin(&format!("--seconds 4 {}", venue.admin_flag()));
    venue.nodes.kill(primary).unwrap();
    let run = Run::ended(dir, child);
    run.assert_correct(&[1, 2, 3, 4]);
    assert_eq!(venue.live_orders(), 0);
}

#[test]
fn orders_that_the_venue_cancels_make_the_run_invalid() {
    let venue = Venue::start(1, "");
    let (dir, child) = venue.begin("--seconds 4");
    venue.ask("POST /admin/kill_switch", r#"{"scope": "symbol", "target": 1}"#);
    let run = Run::ended(dir, child);
    assert!(run.status == 1 && run.line["why"].to_string().contains("refused"), "{}", run.line);
    assert_eq!(venue.live_orders(), 0);
}

#[test]
fn a_missing_key_a_read_only_key_and_a_throttle_are_named() {
    let dir = folder();
    let mut keys = String::new();
    for (id, role) in [(1, "read"), (2, "trade")] {
        let public = hex(&gavel_client::Key::from_seed(&[id; 32]).public());
        keys += &format!(
            "[[key]]\nid = {id}\nname = '{role}'\nrole = '{role}'\npublic_key = '{public}'\n"
        );
        fs::write(dir.path().join(role), hex(&[id; 32])).unwrap();
    }
    fs::write(dir.path().join("keys.toml"), keys).unwrap();
    let dir = dir.path().display();
    let sessions = format!("[sessions]\nkeys = '{dir}/keys.toml'\ncod_window_max_ms = 0\n");
    let venue = Venue::start(1, &sessions);
    venue.run("").assert_refused("authorised key");
    venue.run(&format!("--key {dir}/read")).assert_refused("may not trade");
    venue.run(&format!("--key {dir}/trade --symbols 1")).assert_correct(&[1]);

    let venue = Venue::start(1, "[sessions]\nthrottle_per_s = 20\nthrottle_burst = 1\n");
    venue
        .run(&format!("--symbol 1 {}", venue.admin_flag()))
        .assert_refused("ThrottleLimitExceeded");
    assert_eq!(venue.live_orders(), 0);
}
