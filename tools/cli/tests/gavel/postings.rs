//! `gavel ledger postings`, and fees in the export of trades, from a node and from its archive.

use crate::archive::{columns, text, venue};
use crate::examples::{forget_clock, set_clock, shifted};
use crate::venue::{Venue, trade_with, wait};
use gavel_lab::Signal;
use gavel_lab::node::{PrivateNode, Setup};
use std::fs;
use std::process::Command;

fn run(venue: &Venue, lines: &[&str]) {
    lines.iter().for_each(|line| _ = venue.json(0, &format!("{line} --admin data")));
}

pub(crate) fn fund(venue: &Venue) {
    run(
        venue,
        &[
            "ledger asset add 1INCH --decimals 18",
            "ledger asset add USD --decimals 3",
            "venue instrument add X --tick 1 --lot 1 --base 1INCH --quote USD --maker-fee -0.1% --taker-fee 0.3%",
            "ledger deposit 1 50 1INCH --id =a;[1-2]",
            "ledger deposit 2 1000 USD --sender bank --number 7",
        ],
    );
}

pub(crate) fn cross(node: &PrivateNode) {
    for (account, order) in [("1", "sell 20 @ 10 gtc"), ("2", "buy 20 @ 11")] {
        let flags = ["--symbol", "X", "--account", account];
        assert_eq!(trade_with(node.addr(), &flags, order.as_bytes()).0, 0);
    }
}

fn hledger_accepts(venue: &Venue, journal: &str) -> Option<bool> {
    fs::write(venue.path("journal"), journal).unwrap();
    let mut hledger = Command::new("hledger");
    hledger.arg("-f").arg(venue.path("journal")).args(["check", "balancednoautoconversion"]);
    let status = hledger.status().inspect_err(|_| println!("SKIPPED: hledger is not installed"));
    status.ok().map(|it| it.success())
}

#[test]
fn each_days_postings_are_the_same_from_node_and_archive_and_hledger_accepts_them() {
    let venue = venue("");
    let Some(program) = shifted(&venue) else { return };
    let data = Some(venue.path("data"));
    let config = Some(venue.path("venue.toml"));
    let stop = |node: &mut PrivateNode| {
        let id = node.process().unwrap();
        node.stop().unwrap();
        forget_clock(id);
    };
    set_clock(&venue, "UTC", 14, "12:00");
    let mut node =
        PrivateNode::start_as(program, &Setup { data, config, ..Setup::default() }).unwrap();
    fund(&venue);
    cross(&node);
    stop(&mut node);
    set_clock(&venue, "UTC", 15, "12:00");
    node.restart().unwrap();
    node.wait_ready().unwrap();
    cross(&node);
    run(
        &venue,
        &[
            "ledger reserve 1 400 USD --id r",
            "ledger complete 1 399 USD --id c --reservation r",
            "ledger complete 1 399 USD --id c --reservation r",
            "ledger transfer 2 3 1.5 USD --id t",
            "venue bust 2 --reason test",
        ],
    );
    let today =
        columns(&text(&venue, "ledger postings --admin data"), "kind,account,amount").join(" ");
    let wanted = "trade,2,20 trade,2,-200 trade,2,-0.6 trade,1,-20 trade,1,200 trade,1,0.2 \
        trade,4294967295,0.4 withdrawal,0,399 withdrawal,1,-399 transfer,3,1.5 transfer,2,-1.5 \
        bust,2,-20 bust,2,200 bust,2,0.6 bust,1,20 bust,1,-200 bust,1,-0.2 bust,4294967295,-0.4";
    assert_eq!(today, wanted);
    let trades = text(&venue, "venue trades --admin data");
    let fees = columns(&trades, "state,buy_fee,sell_fee,fee_asset");
    assert_eq!(fees, ["traded,0.6,-0.2,USD", "busted,0.6,-0.2,USD"]);
    let mut asked = vec!["ledger balances".to_owned(), "venue trades".into()];
    for day in ["2030-10-13", "2030-10-14", "2030-10-15", "all"] {
        asked.extend(
            ["csv", "journal"].map(|it| format!("ledger postings --day {day} --format {it}")),
        );
    }
    let answers =
        Vec::from_iter(asked.iter().map(|it| text(&venue, &format!("{it} --admin data"))));
    stop(&mut node);
    for (line, answer) in asked.iter().zip(&answers) {
        assert_eq!(&text(&venue, &format!("{line} --archive archive")), answer, "{line}");
        if line.ends_with("journal") {
            assert_ne!(hledger_accepts(&venue, answer), Some(false), "{answer}");
            assert_eq!(answer.contains("opening"), line.contains("-15"), "{answer}");
        }
    }
    let wrong = answers.last().unwrap().replace("= -198.8 USD", "= -198.801 USD");
    assert_ne!(hledger_accepts(&venue, &wrong), Some(true));
    let then = text(&venue, "ledger balances --archive archive --day 2030-10-14 --account 1");
    assert_eq!(columns(&then, "asset,available"), ["1INCH,30", "USD,200.2"]);
}

#[test]
fn a_node_that_has_lost_only_transfers_says_that_it_lacks_postings() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    fund(&venue);
    venue.snapshot("data", || node.signal(Signal::USR1).unwrap());
    let restart = |node: &mut PrivateNode| {
        node.restart().unwrap();
        wait("it answers", || venue.attempt("ledger balances --admin data").0 == 0);
    };
    node.stop().unwrap();
    restart(&mut node);
    let kept = venue.json(0, "ledger postings --day all --admin data");
    assert_eq!([&kept["postings"][0]["id"], &kept["postings"][2]["number"]], ["=a;[1-2]", "7"]);
    node.stop().unwrap();
    let files = fs::read_dir(venue.path("data")).unwrap().flatten();
    let stored = files.filter(|it| it.file_name().to_string_lossy().starts_with("trd-"));
    stored.for_each(|it| fs::remove_file(it.path()).unwrap());
    restart(&mut node);
    let (status, said) = venue.attempt("ledger postings --day all --admin data");
    assert!(status == 1 && said.to_string().contains("lacks busts or transfers"), "{said}");
}
