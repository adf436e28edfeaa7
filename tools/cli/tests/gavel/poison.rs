//! Panics and a hang in the book, the ledger and the session layer, on real nodes.

use crate::fix::PASSWORD;
use crate::fix_firm::Firm;
use crate::recovery_site::{Site, said_by, spawn, with_failpoints};
use crate::venue::{GAVEL, Venue, trade, trade_with, wait};
use gavel_lab::gateways::PrivateGateways;
use gavel_lab::node::{PrivateNode, Setup};
use std::fs;
use std::net::TcpListener;
use std::process::Child;
use std::time::{Duration, Instant, UNIX_EPOCH};

const SECTION: &str = "Every node dies at one record";
/// The other instruments must trade again this soon after the operator's first command.
const BACK_WITHIN: Duration = Duration::from_secs(30);

impl Site {
    /// A venue with one acknowledged trade, and an ask of BTC-USD at 20.
    fn trading() -> Self {
        let site = Self::new();
        site.trade("BTC-USD", 2, "sell 2 @ 20 gtc\n");
        assert!(site.trade("BTC-USD", 1, "buy 1 @ 20\n").contains("bought 1"));
        site
    }

    /// A venue whose nodes have failed at a request, and the command that one of them prints.
    fn poisoned() -> (Self, String) {
        let mut site = Self::trading();
        site.plant("list-orders panics 0");
        let mut sender = site.trader("ACME", 1, "firm orders\n");
        let advice = site.advice();
        sender.kill().and_then(|()| sender.wait()).unwrap();
        (site, advice)
    }

    /// Plants a bug for all later records: a failpoint, how it fails, and its instrument.
    fn plant(&self, bug: &str) {
        let statuses = self.cluster.addrs().into_iter().filter_map(|it| self.cluster.status(it));
        let first = statuses.map(|status| status.commit_index).max().unwrap() + 1;
        fs::write(self.venue.path("failpoint"), format!("{bug} {first}")).unwrap();
    }

    /// Restarts the nodes until one waits. Returns the command that it prints.
    fn advice(&mut self) -> String {
        let mut advice = None;
        wait("a node waits at the record", || {
            self.supervise();
            advice = (1..=3).find_map(|id| {
                let events = self.run(&format!("node postmortem nodes/node-{id}")).ok()?;
                let (_, rest) = events.split_once("without that record, run `gavel ")?;
                rest.split('`').next().map(String::from)
            });
            advice.is_some()
        });
        advice.unwrap()
    }

    /// Checks that all members come back and agree, and that only the record is lost.
    fn comes_back(&mut self, began: Instant) {
        wait("all members follow a primary", || {
            self.supervise();
            let statuses =
                self.cluster.addrs().into_iter().filter_map(|it| self.cluster.status(it));
            let roles: Vec<_> = statuses.map(|it| it.role).collect();
            roles.len() == 3 && roles.iter().any(|role| role == "leader")
        });
        self.trade("ACME", 1, "buy 1 @ 10\n");
        assert!(self.trade("ACME", 2, "sell 1 @ 10\n").contains("sold 1"));
        eprintln!("trading again after {:.1?}", began.elapsed());
        assert!(began.elapsed() < BACK_WITHIN);
        assert_eq!(self.trades(), 2);
        assert!(self.insist("venue audit").contains("An operator has voided record"));
        self.insist("cluster verify nodes/node-1");
    }

    /// Follows the nodes' advice, and returns what the command has printed.
    fn void(&mut self) -> String {
        let advice = self.advice();
        let began = Instant::now();
        let said = self.run(&advice).unwrap();
        self.is_closed();
        let opened = self.insist("venue open");
        self.comes_back(began);
        said + &opened
    }

    fn is_closed(&mut self) {
        wait("a primary serves", || {
            self.supervise();
            self.run("venue sessions").is_ok()
        });
        assert!(self.trade("ACME", 1, "buy 1 @ 10\n").contains("rejected"));
    }
}

/// Returns the output of `gavel data void` after `trigger` has reached the bug.
fn survives(bug: &str, trigger: impl FnOnce(&Site) -> Child) -> String {
    let mut site = Site::trading();
    site.plant(bug);
    let mut sender = trigger(&site);
    site.advice();
    // An operator's command would repeat its request, which has no sequence number to use up.
    sender.kill().and_then(|()| sender.wait()).unwrap();
    site.void()
}

/// The same for a script of `gavel trade`, in a call, where no request takes the fast path.
fn survives_in_call(bug: &str, script: &str) -> String {
    survives(bug, |site| {
        site.insist("venue phase BTC-USD opening-auction");
        site.trader("BTC-USD", 1, script)
    })
}

#[test]
fn the_runbook_voids_a_replace_and_a_fixed_build_replays_alike() {
    let mut site = Site::trading();
    site.insist("venue phase BTC-USD opening-auction");
    site.plant("replace panics 2");
    let sender = site.trader("BTC-USD", 1, "buy 1 @ 10 gtc\nreplace 1 2 @ 11\n");
    let advice = site.advice();
    let [_, _, dir, record] = advice.split(' ').collect::<Vec<_>>()[..] else { panic!("{advice}") };
    let earlier = record.parse::<u64>().unwrap() - 1;
    assert!(
        site.run(&format!("data void {dir} {earlier}")).unwrap_err().contains("without a failure")
    );
    assert!(site.run(&format!("data backup {dir} copy --allow-stale")).unwrap().contains(record));
    let named = site.run(&format!("status --admin {dir}")).unwrap_err();
    assert!(named.contains(&format!("data void {dir} {record}")), "{named}");
    let began = Instant::now();
    site.follow(SECTION, 0, &format!("DIR={dir} RECORD={record}"));
    site.is_closed();
    let opened = site.insist("venue open");
    assert!(opened.contains("ledger reconcile") && opened.contains("--symbol"), "{opened}");
    site.comes_back(began);
    let said = said_by(sender);
    assert!(said.contains("#1 new") && said.contains("refused"), "{said}");
    assert!(site.trade("BTC-USD", 1, "buy 1 @ 10\n").contains("rejected"));
    assert!(site.run("ledger withdraw 1 1 USD --id early").unwrap_err().contains("reconcile"));

    fs::remove_file(site.venue.path("failpoint")).unwrap();
    site.cluster.stop().unwrap();
    site.run("data archive verify archive --replay").unwrap();
    site.supervise();
    site.insist("ledger reconcile");
    site.follow(SECTION, 1, "");
    site.insist("venue phase BTC-USD continuous");
    site.trade("BTC-USD", 1, "buy 1 @ 9 gtc\n");
    site.trade("BTC-USD", 2, "sell 2 @ 9\n");
    wait("the instrument trades again", || site.trades() == 3);
    let prices = crate::archive::columns(&site.insist("venue trades"), "price");
    assert_eq!(prices[2], "9", "the bid from before the record is cancelled");
}

#[test]
fn a_void_at_one_node_needs_the_operators_word_and_does_not_stop_a_majority_that_trades() {
    let (mut site, advice) = Site::poisoned();
    let addrs = site.cluster.addrs();
    let lone = (1..=3).find(|id| advice.contains(&format!("node-{id} "))).unwrap();
    let others = Vec::from_iter((1..=3).filter(|id| *id != lone));
    let config = fs::read_to_string(site.venue.path("nodes/node-1.toml")).unwrap();
    let mut silent_ports = Vec::new();
    for &id in &others {
        site.cluster.kill(addrs[id - 1]).unwrap();
        let peer = config.split("address = \"").nth(id).unwrap().split('"').next().unwrap();
        silent_ports.push(TcpListener::bind(peer).unwrap());
    }
    assert!(site.run(&advice).unwrap_err().contains("may be trading beyond that record"));
    assert!(site.run(&format!("{advice} --others-are-down")).unwrap().contains("Decided"));
    drop(silent_ports);
    wait("the record is voided", || site.venue.path(&format!("nodes/node-{lone}/voided")).exists());
    site.cluster.kill(addrs[lone - 1]).unwrap();

    fs::remove_file(site.venue.path("failpoint")).unwrap();
    for &id in &others {
        site.cluster.node(addrs[id - 1]).unwrap().restart().unwrap();
    }
    assert!(site.trade("ACME", 1, "buy 1 @ 10\n").contains("#1 new"));
    let node = site.cluster.node(addrs[lone - 1]).unwrap();
    node.restart().unwrap();
    wait("the lone node refuses to start", || node.ended().unwrap().is_some());
    assert!(site.trade("ACME", 2, "sell 1 @ 10\n").contains("sold 1"));
}

#[test]
fn a_fixed_build_does_not_restore_a_withdrawal_that_the_venue_may_have_voided() {
    let mut site = Site::trading();
    site.plant("transfer panics 0");
    let sender = site.spawn("ledger withdraw 1 5 USD --id w", "");
    let advice = site.advice();
    let [data, record] = [2, 3].map(|nth| advice.split(' ').nth(nth).unwrap());
    let before = record.parse::<u64>().unwrap() - 1;
    // `venue` runs commands without the planted bug.
    site.venue.json(0, &format!("data backup {data} copy --allow-stale"));
    for (source, target) in [("copy", "of-backup"), (data, "of-directory")] {
        let restored = site.venue.json(0, &format!("data restore {source} {target} --open"));
        assert_eq!(restored["index"], before, "{restored}");
    }
    site.void();
    said_by(sender);
    let restored = site.venue.json(0, &format!("data restore copy of-both --log {data} --open"));
    assert!(restored["index"].as_u64().unwrap() > before, "{restored}");
}

#[test]
fn a_new_order_panics() {
    let said = survives_in_call("enter panics 2", "buy 1 @ 10\n");
    assert!(said.contains("this is a rollback") && said.contains("open --sessions"), "{said}");
}

#[test]
fn a_hold_panics() {
    assert!(survives_in_call("hold panics 2", "buy 1 @ 10\n").contains("BTC-USD is frozen"));
}

#[test]
fn a_sweep_panics_after_its_first_report() {
    let said = survives("sweep panics 2", |site| site.trader("BTC-USD", 1, "buy for 20\n"));
    assert!(said.contains("this is a rollback"), "{said}");
}

#[test]
fn one_command_opens_the_fix_sessions_that_a_void_has_closed() {
    let mut site = Site::trading();
    fs::write(site.venue.path("password"), "open sesame").unwrap();
    site.insist("venue firm admit a --accounts 7");
    site.insist("fix add A --firm a --password-file password");
    let gateways = PrivateGateways::start(GAVEL.as_ref(), &site.cluster, None).unwrap();
    let mut firm = Firm::new("A");
    firm.log_on(gateways.0[0].fix, PASSWORD);
    firm.send("D", "11=ask|55=ACME|54=2|38=5|40=2|44=99|60=20260101-00:00:00|");
    firm.next().has("150=0");
    site.plant("sweep panics 2");
    let mut sender = site.trader("BTC-USD", 1, "buy for 20\n");
    site.advice();
    sender.kill().and_then(|()| sender.wait()).unwrap();
    let said = site.void();
    assert!(said.contains("is closed"), "{said}");
    let is_listed = || site.insist("venue open").contains("gavel fix confirm-rollback");
    wait("the closed session is listed", is_listed);
    assert!(site.insist("fix confirm-rollback").contains("FIX session A opens"));
    assert!(site.insist("fix confirm-rollback").contains("No change"));
    wait("it is no longer listed", || !is_listed());
    wait("the firm logs on", || {
        let answer = Firm::new("A").try_log_on(gateways.0[0].fix, PASSWORD);
        answer.is_some_and(|it| it.get(35) == "A")
    });
}

#[test]
fn a_cancel_panics() {
    let said = survives_in_call("cancel panics 2", "buy 1 @ 10 open\ncancel 1\n");
    assert!(said.contains("cancels all its orders"), "{said}");
}

#[test]
fn a_kill_switch_panics() {
    let said =
        survives("mass-cancel panics 2", |site| site.spawn("venue kill-switch on --account 2", ""));
    assert!(said.contains("cancels all its orders") && said.contains("venue is closed"), "{said}");
}

#[test]
fn a_transfer_panics_and_its_repeat_is_refused() {
    const WITHDRAWAL: &str = "ledger withdraw 1 5 USD --id w";
    let mut site = Site::trading();
    site.plant("transfer panics 0");
    let sender = site.spawn(WITHDRAWAL, "");
    let said = site.void();
    assert!(said.contains("Each repeat of the transfer"), "{said}");
    said_by(sender);
    for flags in ["", " --reenter"] {
        let said = site.run(&format!("{WITHDRAWAL}{flags}")).unwrap_err();
        assert!(said.contains("An operator may also have voided it"), "{said}");
    }
}

#[test]
fn a_list_of_orders_panics_and_its_session_is_blocked() {
    let (mut site, _) = Site::poisoned();
    let said = site.void();
    assert!(said.contains("Its sender gets a rejection"), "{said}");
    assert!(said.contains("requests of that kind are refused"), "{said}");
    let is_named = || site.insist("status").contains("venue open --sessions");
    wait("the status names the block", is_named);
    assert!(site.insist("venue open --sessions").contains("is no longer blocked"));
    wait("the status has no block", || !is_named());
}

#[test]
fn the_timer_that_ends_an_auction_panics() {
    let said = survives("uncross panics 2", |site| {
        site.insist("venue bands BTC-USD --dynamic 2 --action auction");
        site.trade("BTC-USD", 1, "buy 1 @ 10\n");
        site.trader("BTC-USD", 2, "sell 1 @ 10\n")
    });
    assert!(said.contains("(Tick) fails in instrument BTC-USD"), "{said}");
}

#[test]
fn the_expiry_of_a_contract_panics() {
    let said = survives("expire-contract panics 3", |site| {
        let now = UNIX_EPOCH.elapsed().unwrap().as_secs();
        let soon = gavel_text::utc((now + 4) * 1_000_000_000);
        site.spawn(&format!("venue instrument add FUTURE --tick 1 --lot 1 --expires {soon:.0}"), "")
    });
    assert!(said.contains("FUTURE is frozen"), "{said}");
}

/// A single node with failpoints, on the data directory `single`.
struct Single {
    node: PrivateNode,
    venue: Venue,
}

impl Single {
    /// It has a bid at 10.
    fn new() -> Self {
        let venue = Venue::new();
        let data = Some(venue.path("single"));
        let setup = Setup { data, config: Some(venue.path("venue.toml")), ..Setup::default() };
        let node = PrivateNode::start_as(with_failpoints(&venue), &setup).unwrap();
        trade(node.addr(), "buy 1 @ 10 gtc\n");
        Self { node, venue }
    }

    fn plant(&self, how: &str) {
        fs::write(self.venue.path("failpoint"), format!("list-orders {how} 0 1")).unwrap();
    }

    fn run(&self, line: &str) -> String {
        said_by(spawn(&self.venue, line, ""))
    }

    /// Waits until the node has died, and returns the output of the command that it advises.
    fn void(&mut self) -> String {
        wait("the node ends", || self.node.ended().unwrap().is_some());
        self.node.wait().unwrap();
        let events = self.run("node postmortem single");
        let (_, rest) = events.rsplit_once("by itself, run `gavel ").expect(&events);
        self.run(rest.split('`').next().unwrap())
    }

    fn start(&mut self) {
        self.node.restart().and_then(|()| self.node.wait_ready()).unwrap();
    }

    fn has_its_bid(&self) -> bool {
        trade(self.node.addr(), "sell 1 @ 10\n").contains("sold 1")
    }
}

#[test]
fn a_single_node_that_hangs_names_the_record_and_comes_back() {
    let mut single = Single::new();
    single.plant("hangs");
    let line = format!("trade --connect {}", single.node.addr());
    let mut sender = spawn(&single.venue, &line, "firm orders\n");
    let said = single.void();
    sender.kill().and_then(|()| sender.wait()).unwrap();
    assert!(said.contains("Decided"), "{said}");
    single.start();
    single.run("venue open --admin single");
    assert!(single.has_its_bid());
}

#[test]
fn a_record_that_an_earlier_build_has_applied_is_not_voided() {
    let mut single = Single::new();
    trade(single.node.addr(), "firm orders\nbuy 1 @ 9\n");
    single.node.stop().unwrap();
    single.plant("panics");
    single.node.restart().unwrap();
    let said = single.void();
    assert!(said.contains("would lose what was acknowledged"), "{said}");

    // Without that proof the void is decided, but it lapses under a build that works.
    fs::remove_file(single.venue.path("single/furthest-record")).unwrap();
    let (_, rest) = said.split_once("has applied record ").unwrap();
    let said = single.run(&format!("data void single {}", rest.split(' ').next().unwrap()));
    assert!(said.contains("Decided"), "{said}");
    fs::remove_file(single.venue.path("failpoint")).unwrap();
    single.start();
    assert!(single.has_its_bid());
    assert!(trade(single.node.addr(), "sell 1 @ 9\n").contains("sold 1"));
}

#[test]
fn a_restored_venue_stays_closed_and_unreconciled_when_its_first_record_is_voided() {
    let mut single = Single::new();
    let admin = |single: &Single, line: &str| single.run(&format!("{line} --admin single"));
    admin(&single, "ledger asset add USD --decimals 2");
    admin(&single, "ledger deposit 1 100 USD --id in");
    let expiry = UNIX_EPOCH.elapsed().unwrap().as_secs() + 4;
    let time = gavel_text::utc(expiry * 1_000_000_000);
    admin(&single, &format!("venue instrument add FUTURE --tick 1 --lot 1 --expires {time:.0}"));
    let until = gavel_text::utc(expiry * 1_000_000_000 - 1_000);
    single.node.stop().unwrap();
    fs::rename(single.venue.path("single"), single.venue.path("dead")).unwrap();
    let restore = format!("data restore dead single --until {until:.6} --as-venue");
    single.venue.json(0, &restore);
    fs::write(single.venue.path("failpoint"), "expire-contract panics 2 1").unwrap();
    wait("the contract is overdue", || UNIX_EPOCH.elapsed().unwrap().as_secs() > expiry);
    // The record may fail before it is on the disk, but only at the first start.
    assert!((0..2).any(|_| {
        single.node.restart().unwrap();
        single.void().contains("Decided")
    }));
    single.start();
    let said = admin(&single, "ledger withdraw 1 5 USD --id out");
    assert!(said.contains("reconcil"), "{said}");
    let (_, said) = trade_with(single.node.addr(), &[], b"sell 1 @ 10\n");
    assert!(said.contains("rejected"), "{said}");
}
