//! `gavel ledger`, and the listing of funded instruments, at real nodes.

use crate::consent::{consents, run};
use crate::funds::usd;
use crate::gavel;
use crate::rule::leader;
use crate::transcript::{run_step, steps};
use crate::venue::{CONFIG, GAVEL, Venue, WITHIN, trade_with, wait};
use gavel_client::{TransferError, TransferId, TransferRequest};
use gavel_lab::Signal;
use gavel_lab::node::PrivateNode;
use gavel_types::Account;
use serde_json::{Value, json};
use std::assert_matches;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

const PAGE: &str = include_str!("../../../../docs/operating/ledger.md");

/// A node on `data` with the assets BTC and USD, and the instrument X that exchanges them.
pub(crate) fn funded(venue: &Venue) -> PrivateNode {
    let node = venue.node("data");
    ledger(venue, 0, "asset add BTC --decimals 8");
    ledger(venue, 0, "asset add USD --decimals 2");
    run(venue, "instrument add X --tick 1 --lot 0.1 --qty-scale 3 --base BTC --quote USD");
    node
}

pub(crate) fn ledger(venue: &Venue, status: i32, line: &str) -> Value {
    venue.json(status, &format!("ledger {line} --admin data"))
}

pub(crate) fn ends(venue: &Venue, line: &str, result: &str) {
    assert_eq!(ledger(venue, (result != "done").into(), line)["result"], result, "{line}");
}

/// The rows that a verb prints below its titles.
pub(crate) fn rows(venue: &Venue, line: &str) -> Vec<String> {
    let line = format!("ledger {line} --admin data");
    let output = gavel(&venue.path(""), &Vec::from_iter(line.split(' ')));
    String::from_utf8(output.stdout).unwrap().lines().skip(1).map(String::from).collect()
}

pub(crate) fn order(node: &PrivateNode, account: &str, order: &str) {
    let flags = ["--symbol", "X", "--account", account];
    let (status, said) = trade_with(node.addr(), &flags, order.as_bytes());
    assert_eq!(status, 0, "{said}");
}

fn restart(venue: &Venue, node: &mut PrivateNode) {
    node.restart().unwrap();
    wait("it answers", || venue.attempt("ledger asset list --admin data").0 == 0);
}

fn issues(venue: &Venue) -> String {
    venue.attempt("status --admin data").1["findings"].to_string()
}

#[test]
fn the_manuals_walk_and_its_table_go_through() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    let walk = steps(PAGE.split("\n## ").next().unwrap());
    assert_eq!(walk.len(), 10);
    walk.iter().for_each(|step| run_step(&venue, &[node.addr()], "data", step));
    assert_eq!(ledger(&venue, 0, "asset list")["assets"][1]["fees"], "150");
    let table = PAGE.split("```csv\n").nth(1).unwrap().split("```").next().unwrap();
    std::fs::write(venue.path("a.csv"), table).unwrap();
    ledger(&venue, 0, "batch a.csv");
    ends(&venue, "transfer fees 7 150 USD --id sweep", "done");
    assert_eq!(rows(&venue, "balances --account 7"), ["7,USD,200.5,0,0,200.5,"]);
    node.stop().unwrap();
    let log = String::from_utf8(gavel(&venue.path(""), &["data", "journal", "cat", "data"]).stdout)
        .unwrap();
    assert!(["sweep", "decimals", "balances_max"].iter().all(|it| log.contains(it)), "{log}");
}

#[test]
fn money_that_a_restore_brings_back_cannot_be_withdrawn_again() {
    let venue = Venue::new();
    let mut node = funded(&venue);
    ends(&venue, "deposit 1 100 USD --id in", "done");
    let reconcile = || ledger(&venue, 0, "reconcile --idempotency-key k")["changed"].take();
    assert_eq!(reconcile(), false);
    venue.json(0, "data backup data copy");
    ends(&venue, "withdraw 1 100 USD --id out", "done");
    node.stop().unwrap();
    std::fs::remove_dir_all(venue.path("data")).unwrap();
    venue.json(0, "data restore copy data --as-venue --open");
    restart(&venue, &mut node);
    ends(&venue, "withdraw 1 100 USD --id again", "unreconciled");
    assert!(issues(&venue).contains("ledger_unreconciled"));
    (0..2).for_each(|_| ends(&venue, "withdraw 1 100 USD --id out --reenter", "done"));
    assert_eq!(ledger(&venue, 0, "balances")["balances"], serde_json::json!([]));
    ends(&venue, "withdraw 2 5 USD --id proceeds --reenter", "done");
    assert_eq!([0, 1].map(|_| reconcile()), [true, false]);
    ends(&venue, "withdraw 1 100 USD --id again", "insufficient_funds");
    let found = issues(&venue);
    assert!(found.contains("accounts_owe") && !found.contains("unreconciled"), "{found}");
    assert_eq!(rows(&venue, "balances --owing"), ["2,USD,-5,0,0,-5,"]);
    assert_eq!(ledger(&venue, 0, "asset list")["assets"][1]["owed"], "5");
}

#[test]
fn an_id_keeps_its_first_outcome_over_a_snapshot_and_a_restart() {
    let venue = Venue::new();
    let id = "f".repeat(66);
    let mut node = funded(&venue);
    ends(&venue, "withdraw 1 1 USD --sender bank --number 1", "insufficient_funds");
    ends(&venue, &format!("deposit 1 100 USD --id {id}"), "done");
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    node.stop().unwrap();
    restart(&venue, &mut node);
    assert_eq!(ledger(&venue, 0, &format!("deposit 1 100.0 USD --id {id}"))["repeat"], true);
    ends(&venue, &format!("deposit 1 200 USD --id {id}"), "id_reused");
    ends(&venue, "withdraw 1 1 USD --sender bank --number 1", "insufficient_funds");
    ledger(&venue, 0, "deposit 1 1 USD --id dry --dry-run");
    assert_eq!(rows(&venue, "balances"), ["1,USD,100,0,0,100,"]);
}

#[test]
fn a_transfer_is_answered_only_with_a_quorum_and_is_made_once_over_a_failover() {
    let venue = Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let all = |line| format!("{line} --admin nodes/node-1,nodes/node-2,nodes/node-3");
    let until_done = |line| wait(line, || venue.attempt(&all(line)).0 == 0);
    until_done("ledger asset add USD --decimals 2");
    until_done("ledger deposit 1 100 USD --id in");
    let first = leader(&cluster);
    cluster.kill(first).unwrap();
    until_done("ledger deposit 1 100 USD --id in");
    let primary = leader(&cluster);
    let standby = cluster.addrs().into_iter().find(|it| ![first, primary].contains(it)).unwrap();
    cluster.kill(standby).unwrap();
    venue.json(2, &all("ledger withdraw 1 30 USD --id out"));
    cluster.restart(standby).unwrap();
    until_done("ledger withdraw 1 30 USD --id out");
    for node in [primary, standby] {
        let data = cluster.data(node).unwrap().display();
        let line = format!("ledger balances --admin {data}");
        let mut read = None;
        wait("it answers", || read.insert(venue.attempt(&line)).0 == 0);
        assert_eq!(read.unwrap().1["balances"][0]["total"], "70");
    }
}

#[test]
fn a_withdrawal_takes_nothing_that_an_order_holds() {
    let venue = Venue::new();
    let node = funded(&venue);
    ends(&venue, "deposit 1 100 USD --id in", "done");
    order(&node, "1", "buy 1 units @ 60 gtc\n");
    ends(&venue, "reserve 1 40 USD --sender s --number 1", "done");
    ends(&venue, "release 1 40 USD --sender s --number 2 --reservation-number 1", "done");
    ends(&venue, "reserve 1 40 USD --id r", "done");
    assert_eq!(rows(&venue, "balances"), ["1,USD,0,100,40,100,"]);
    assert_eq!(rows(&venue, "reservations"), ["1,USD,40,r,,,"]);
    ends(&venue, "complete 1 41 USD --reservation r --id a", "not_as_reserved");
    ends(&venue, "complete 1 40 USD --reservation r --id b", "done");
    ends(&venue, "complete 1 40 USD --reservation r --id c", "unknown_reservation");
    run(&venue, "mass-cancel --symbol X");
    assert_eq!(rows(&venue, "balances"), ["1,USD,60,0,0,60,"]);
}

#[test]
fn the_smallest_trade_moves_both_assets_also_with_a_smaller_lot() {
    let venue = Venue::new();
    let node = funded(&venue);
    venue.refuses(1, "venue instrument change X --lot 0.001 --admin data", "a lot of 0.01");
    for definition in [json!({ "lot": 1 }), json!({ "qty_scale": 5 })] {
        assert!(venue.redefine("X", definition).unwrap_err().detail.contains("a lot of 0.01"));
    }
    venue.refuses(1, "venue instrument split X 2:1 --admin data", "new base asset");
    run(&venue, "instrument change X --lot 0.01");
    ends(&venue, "deposit 1 0.01 BTC --id a", "done");
    ends(&venue, "deposit 2 0.01 USD --id b", "done");
    order(&node, "1", "sell 0.01 units @ 1 gtc\n");
    order(&node, "2", "buy 0.01 units @ 1\n");
    assert_eq!(rows(&venue, "balances"), ["1,USD,0.01,0,0,0.01,", "2,BTC,0.01,0,0,0.01,"]);
}

#[test]
fn no_way_in_takes_a_rate_beyond_the_whole_and_the_largest_fee_is_exact() {
    let venue = Venue::new();
    let node = funded(&venue);
    for rate in ["100.01%", "214.7483647%", "-214.7483648%", "429.4967297%", "9223372036854775807%"]
    {
        let entry = format!("[[instrument]]\nname = 'X'\nauction_fee = '{rate}'");
        std::fs::write(venue.path("a.toml"), entry).unwrap();
        std::fs::write(venue.path("a.csv"), format!("name,maker_fee\nX,{rate}")).unwrap();
        let flags = ["instrument change X", "firm admit f --maker-fee 0"]
            .map(|it| format!("{it} --taker-fee {rate}"));
        for line in [&*flags[0], &flags[1], "apply a.toml", "apply a.csv"] {
            venue.refuses(1, &format!("venue {line} --admin data"), "between -100% and 100%");
        }
    }
    run(&venue, "instrument change X --taker-fee 100% --maker-fee -0.0000001%");
    ends(&venue, "deposit 1 1000000000 BTC --id a", "done");
    ends(&venue, "deposit 2 2000000000000000000 USD --id b", "done");
    order(&node, "1", "sell 1000000000 units @ 1000000000 gtc\n");
    order(&node, "2", "buy 1000000000 units @ 1000000000\n");
    let fees = ledger(&venue, 0, "balances --account fees");
    assert_eq!(fees["balances"][0]["total"], "999999999000000000");
}

#[test]
fn each_refused_withdrawal_is_reported_alone_and_in_a_batch() {
    let venue = Venue::new();
    let _node = funded(&venue);
    ledger(&venue, 0, "asset add TWELVELETTER --decimals 0");
    ends(&venue, "deposit 1 100 USD --id in", "done");
    let cases = [
        ("1 100,01 USD", "insufficient_funds"),
        ("9 1 USD", "insufficient_funds"),
        ("0 1 USD", "bad_account"),
        ("1 1 EUR", "unknown_asset"),
        ("1 1 TWELVELETTERS", "unknown_asset"),
        ("1 -1 USD", "bad_amount"),
        ("1 0,0001 USD", "bad_amount"),
        ("1 1 USD", "done"),
    ];
    let mut table = String::from("\u{FEFF}ID;Kind;Account;Amount;Asset\r\nx;pay;1;1;USD\r\n");
    for (nth, (words, result)) in cases.into_iter().enumerate() {
        ends(&venue, &format!("withdraw {words} --id a{nth}"), result);
        table += &format!("b{nth};Withdraw;{}\r\n", words.replace(' ', ";"));
    }
    ends(&venue, "withdraw 1 1 USD --id a\u{1}b", "malformed");
    std::fs::write(venue.path("a.csv"), table).unwrap();
    let batch = ledger(&venue, 1, "batch a.csv");
    let results =
        Vec::from_iter(batch["outcomes"].as_array().unwrap().iter().map(|it| &it["result"]));
    assert!(results[0] == "malformed" && results[1..] == cases.map(|it| it.1), "{batch}");
    assert_eq!(batch["outcomes"][8]["repeat"], false);
    assert_eq!(rows(&venue, "batch a.csv")[8], "10,b7,done,true,,");
    assert_eq!(rows(&venue, "balances"), ["1,USD,98,0,0,98,"]);
}

#[test]
fn a_batch_pays_nothing_twice_or_a_thousandfold_after_a_spreadsheet() {
    let venue = Venue::new();
    let _node = funded(&venue);
    ends(&venue, "deposit 1 3 USD --id=-Ab", "done");
    let lines = ["3,'-Ab", "\"1,125\",a", "1,1.23457E+15", "1,a\u{A0}b", "1,u\u{308}"];
    let lines = lines.map(|it| format!("deposit,1,USD,{it}\n")).concat();
    let table = format!("kind,account,asset,amount,id\n{lines}withdrawal,1,USD,1,1e5\n");
    std::fs::write(venue.path("a.csv"), table).unwrap();
    assert_eq!(ledger(&venue, 1, "batch a.csv")["refused"], 4);
    assert_eq!(rows(&venue, "balances"), ["1,USD,2,0,0,2,"]);
}

#[test]
fn a_brokers_range_is_funded_by_a_long_batch_and_read_in_pages() {
    let venue = Venue::new();
    let config = CONFIG.replace("balances_max = 4096", "balances_max = 65536");
    std::fs::write(venue.path("venue.toml"), config).unwrap();
    let node = funded(&venue);
    let lines = String::from_iter((1..=51_000).map(|it| format!("deposit,{it},5,USD,bank,{it}\n")));
    std::fs::write(
        venue.path("a.csv"),
        format!("kind,account,amount,asset,sender,number\n{lines}"),
    )
    .unwrap();
    assert_eq!(ledger(&venue, 0, "batch a.csv")["lines"], 51_000);
    assert_eq!(ledger(&venue, 0, "deposit 1 5 USD --sender bank --number 1")["repeat"], true);
    assert!(issues(&venue).contains("book.balances_max"));
    consents(&venue, "firm admit broker --accounts 2,3-1000000", "--with-balances", "(50999)");
    let expected = (2..=51_000).map(|it| format!("{it},USD,5,0,0,5,broker"));
    assert!(expected.eq(rows(&venue, "balances --firm broker")));
    order(&node, "70", "buy 1 units @ 5 gtc\n");
    order(&node, "50000", "buy 1 units @ 5 gtc\n");
    let preview = run(&venue, "mass-cancel --firm broker --dry-run");
    assert!(preview["summary"].as_str().unwrap().contains('2'), "{preview}");
    consents(
        &venue,
        "firm change broker --accounts 2-100 --with-balances",
        "--cancel-orders",
        "(1)",
    );
    assert_eq!(rows(&venue, "balances --account 50000"), ["50000,USD,5,0,0,5,"]);
    assert_eq!(run(&venue, "firm remove broker --cancel-orders --with-balances")["cancelled"], 1);
    assert_eq!(rows(&venue, "balances --account 70"), ["70,USD,5,0,0,5,"]);
}

#[test]
fn a_rehearsal_does_not_answer_for_the_venue() {
    let venue = Venue::new();
    let _node = funded(&venue);
    ends(&venue, "deposit 1 100 USD --id in", "done");
    venue.json(0, "data backup data copy");
    let mut other = venue.node("other");
    other.stop().unwrap();
    std::fs::remove_dir_all(venue.path("other")).unwrap();
    venue.json(0, "data restore copy other --open");
    other.restart().unwrap();
    wait("it answers", || venue.attempt("ledger reconcile --admin other").0 == 0);
    venue.refuses(2, "ledger withdraw 1 1 USD --id try --admin other", "is a rehearsal");
    venue.refuses(2, "ledger withdraw 1 1 USD --id try --rehearsal --admin data", "is the venue");
    venue.json(0, "ledger withdraw 1 1 USD --id try --rehearsal --admin other");
    let asked = TransferRequest::withdraw(TransferId::text("binary"), Account(1), usd("1"));
    let answer =
        crate::firm_orders::start(other.addr(), 1, true).transfer(asked, WITHIN, &mut |_| {});
    assert_matches!(answer, Err(TransferError::Rejected(_)));
    (0..10).for_each(|id| {
        _ = venue.json(0, &format!("ledger withdraw 1 2 USD --id {id} --admin other,data"))
    });
    assert_eq!(rows(&venue, "balances"), ["1,USD,80,0,0,80,"]);
}

#[test]
fn a_misplaced_range_or_apostrophe_is_refused_with_its_cure() {
    let venue = Venue::new();
    for (line, remedy) in [
        ("venue firm change f --add-accounts 10-20", "a range with --accounts"),
        ("ledger withdraw 1 1 USD --id '-W", "CSV adds that apostrophe"),
    ] {
        let words = Vec::from_iter(line.split(' ').chain(["--admin", "./data"]));
        let said = String::from_utf8(gavel(&venue.path(""), &words).stderr).unwrap();
        assert!(said.contains(remedy), "{said}");
    }
}

#[test]
fn a_batch_goes_on_at_the_new_primary() {
    let venue = Venue::new();
    // The venue must remember the outcomes of a whole request, which the command sends again.
    let config = CONFIG.replace("transfer_ids_max = 4096\n", "");
    std::fs::write(venue.path("venue.toml"), config).unwrap();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let all = |line| format!("ledger {line} --admin nodes/node-1,nodes/node-2,nodes/node-3");
    wait("it has an asset", || venue.attempt(&all("asset add USD --decimals 2")).0 == 0);
    let lines = String::from_iter((1..=9_000).map(|it| format!("deposit,1,1,USD,bank,{it}\n")));
    let table = format!("kind,account,amount,asset,sender,number\n{lines}");
    std::fs::write(venue.path("a.csv"), table).unwrap();
    let mut command = Command::new(GAVEL);
    command.current_dir(venue.path("")).args(all("batch a.csv").split(' '));
    let mut batch = command.stdout(Stdio::piped()).spawn().unwrap();
    // The first request's outcomes overfill the pipe, so the second waits until they are read.
    let mut outcomes = BufReader::new(batch.stdout.take().unwrap()).lines();
    outcomes.next().unwrap().unwrap();
    cluster.kill(leader(&cluster)).unwrap();
    assert_eq!(outcomes.map(Result::unwrap).filter(|it| it.contains(",done,")).count(), 9_000);
    assert!(batch.wait().unwrap().success());
    assert_eq!(venue.json(0, &all("balances"))["balances"][0]["total"], "9000");
}

#[test]
fn balances_are_asked_for_again_after_a_503() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let line = format!("ledger balances --admin {}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for head in ["503 Service Unavailable", "200 OK\r\ngavel-cursor: 7"] {
            let mut stream = listener.accept().unwrap().0;
            BufReader::new(&stream).lines().map(Result::unwrap).find(String::is_empty).unwrap();
            write!(stream, "HTTP/1.1 {head}\r\ncontent-length: 0\r\n\r\n").unwrap();
        }
    });
    assert_eq!(Venue::new().json(0, &line)["index"], 7);
}
