//! `gavel trade` from a script.

use crate::venue::{GAVEL, Venue, trade, trade_with, wait};
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};
use std::time::Instant;

#[test]
fn orders_are_entered_replaced_filled_and_cancelled_across_two_runs() {
    let venue = Venue::new();
    let node = venue.node("data");
    let said = trade(node.addr(), "buy 10 @ 99.5\nsell 5 @ 101 gtc\nreplace 1 20 @ 100\nbook\n");
    let book = "         101.00  5\n----- spread 1.00 ------\n     20  100.00\n";
    assert!(said.contains("#1 replaced  buy 20 @ 100\n") && said.contains(book), "{said}");
    let resume = ["--session", said.split_whitespace().last().unwrap()];
    assert!(trade(node.addr(), "sell 4 @ market").contains("#1 trade     sold 4 @ 100, 0 left"));

    let (status, said) =
        trade_with(node.addr(), &resume, b"orders\nbuy 1 @ 2\ncancel 1\nr 2 6 101\n");
    let missed = "#1 trade     bought 4 @ 100, 16 left\n";
    let orders = "#1 buy 20 @ 100, 4 filled (symbol 1) ACME\n#2 sell 5 @ 101";
    assert!(said.starts_with(&format!("{missed}{orders}")), "{said}");
    assert!(said.contains("#3 new") && said.contains("#1 canceled"), "{said}");
    assert!(status == 2 && said.contains("line 4: #2 is from an earlier run"), "{said}");
    let (status, said) = trade_with(node.addr(), &resume, b"cancel all\nbook\n");
    assert!(status == 0 && said.contains("canceled: 2") && said.contains("empty"), "{said}");
    assert!(!said.contains("bought"), "a fill is shown once: {said}");
    let (status, said) = trade_with(node.addr(), &[], b"firm cancel 4294967296\n");
    assert!(status == 1 && said.contains("no such live order"), "{said}");
}

#[test]
fn a_rejection_is_status_1_and_a_wrong_line_ends_the_script() {
    let venue = Venue::new();
    let node = venue.node("data");
    let saved = "\u{feff}# off the tick\r\nbuy 1 @ 99.1\r\n";
    for bytes in
        [saved.into(), saved.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()]
    {
        let (status, said) = trade_with(node.addr(), &[], &bytes);
        assert!(status == 1 && said.contains("#1 rejected  buy 1 @ 99.1: "), "{said}");
    }
    let (status, said) = trade_with(node.addr(), &[], b"symbol 9\nbook\n");
    assert!(status == 1 && said.starts_with("no book"), "{said}");
    let flags = ["--cancel-on-disconnect"];
    let (status, said) = trade_with(node.addr(), &flags, b"buy 1 @ 5\n\x1b[2J\nbuy 2 @ 5\n");
    assert!(status == 2 && said.contains("line 2") && said.contains("#1 new"), "{said}");
    assert!(!said.contains("#2") && !said.contains('\x1b'), "{said}");
    wait("the order is cancelled", || trade(node.addr(), "book").contains("empty"));
}

#[test]
fn a_rollback_ends_a_script_at_once_and_is_named() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    trade(node.addr(), "buy 1 @ 5");
    venue.json(0, "data backup data backup");
    let mut command = Command::new(GAVEL);
    command.args(["trade", "--connect", &node.addr().to_string()]).stdin(Stdio::piped());
    let mut script = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut input = script.stdin.take().unwrap();
    input.write_all(b"buy 2 @ 5\n").unwrap();
    BufReader::new(script.stdout.as_mut().unwrap()).read_line(&mut String::new()).unwrap();
    node.kill().unwrap();
    std::fs::remove_dir_all(node.data()).unwrap();
    venue.json(0, "data restore backup data --open");
    node.restart().and_then(|()| node.wait_ready()).unwrap();
    let began = Instant::now();
    let ended = script.wait_with_output().unwrap();
    let said = String::from_utf8(ended.stderr).unwrap();
    assert!(ended.status.code() == Some(1) && said.contains("was rolled back"), "{said}");
    assert!(began.elapsed().as_secs() < 30);
}

#[test]
fn a_trader_learns_a_contract_and_trades_it_at_and_below_zero() {
    let venue = Venue::new();
    let node = venue.node("data");
    let terms = "--ticks rts11-1 --price-min=-500 --currency EUR --multiplier 0.25 --qty-min 2";
    venue.json(0, &format!("venue instrument add POWER {terms} --admin data"));
    let script = b"instrument\nbuy 2 @ -5\nsell 2 @ 0\nbook\nb 2 -5.01\nb 1 -5\nr 1 2 -0.5\n";
    let (status, said) = trade_with(node.addr(), &["--symbol", "POWER"], script);
    for part in [
        "tick 0.05 from 5\n",
        "currency EUR\nmultiplier 0.25\n",
        "#2 new       sell 2 @ 0 ",
        "spread 5.00",
        "(the tick is 0.05)",
        "; least quantity 2)",
        "#1 replaced  buy 2 @ -0.5\n",
    ] {
        assert!(status == 1 && said.contains(part), "{part}: {said}");
    }
}

#[test]
fn an_auction_takes_market_orders_and_those_for_the_open_or_the_close() {
    let venue = Venue::new();
    let node = venue.node("data");
    venue.json(0, "venue phase ACME opening-auction --admin data");
    let script = "buy 1 @ market\nr 1 3 market\nsell 9 @ 5 at open\nbuy 2 market close\n\
                  sell 1 market\ncancel 4\nfirm orders\n";
    let said = trade(node.addr(), script);
    assert!(said.contains("buy 3 @ market day") && said.contains("9 @ 5 open"), "{said}");
    venue.json(0, "venue phase ACME continuous --admin data");
    let resume = ["--session", said.split_whitespace().last().unwrap()];
    let (_, said) = trade_with(node.addr(), &resume, b"orders\nr 3 2 5 day\n");
    let (fills, rest) = said.split_once("#3 buy 2 @ market").expect(&said);
    assert!(fills.contains("bought 3 @ 5") && rest.contains("#3 has no limit"), "{said}");
}
