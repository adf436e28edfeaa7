//! Reversals, freezes, changes of assets and dry runs of `gavel ledger`, at a real node.

use crate::consent::run;
use crate::ledger::{ends, funded, ledger, order, rows};
use crate::venue::Venue;
use serde_json::Value;

fn results(batch: &Value) -> Vec<&str> {
    Vec::from_iter(
        batch["outcomes"].as_array().unwrap().iter().map(|it| it["result"].as_str().unwrap()),
    )
}

#[test]
fn a_returned_deposit_makes_a_debt_that_a_sale_pays() {
    let venue = Venue::new();
    let node = funded(&venue);
    ends(&venue, "deposit 1 1000 USD --id in", "done");
    ends(&venue, "deposit 2 1 BTC --id coin", "done");
    order(&node, "2", "sell 1 units @ 900 gtc\n");
    order(&node, "1", "buy 1 units @ 900\n");
    ends(&venue, "reverse 1 1000 USD --id back", "malformed");
    let answer = ledger(&venue, 0, "reverse 1 1000 USD --id back --reason returned");
    assert!(answer["warning"].as_str().unwrap().contains("is a debt"), "{answer}");
    assert_eq!(rows(&venue, "balances --owing"), ["1,USD,-900,0,0,-900,"]);
    assert!(rows(&venue, "postings --id back")[1].contains(",reversal,1,USD,-1000,"));
    ends(&venue, "withdraw 1 1 BTC --id out", "owes");
    order(&node, "2", "buy 1 units @ 900 gtc\n");
    order(&node, "1", "sell 1 units @ 900\n");
    assert_eq!(rows(&venue, "balances"), ["2,BTC,1,0,0,1,"]);
}

#[test]
fn a_frozen_account_pays_nothing_out() {
    let venue = Venue::new();
    let _node = funded(&venue);
    ends(&venue, "deposit 1 100 USD --id a", "done");
    ends(&venue, "deposit 2 100 USD --id b", "done");
    ledger(&venue, 0, "freeze 1 --reason court");
    assert_eq!(rows(&venue, "balances --frozen"), ["1,USD,100,0,0,100,"]);
    ends(&venue, "withdraw 1 1 USD --id c", "frozen");
    ends(&venue, "transfer 1 2 1 USD --id d", "frozen");
    ledger(&venue, 0, "unfreeze 1");
    ends(&venue, "withdraw 1 1 USD --id c", "frozen");
    ends(&venue, "withdraw 1 1 USD --id e", "done");
}

#[test]
fn a_trade_is_busted_in_the_decimals_that_its_assets_have_by_then() {
    let venue = Venue::new();
    let node = funded(&venue);
    ends(&venue, "deposit 1 100 USD --id a", "done");
    ends(&venue, "deposit 2 2 BTC --id b", "done");
    order(&node, "2", "sell 2 units @ 60 gtc\n");
    order(&node, "1", "buy 1 units @ 60\n");
    venue.refuses(1, "ledger asset add USD --decimals 6 --admin data", "asset change");
    ledger(&venue, 0, "asset change USD --decimals 6");
    ledger(&venue, 0, "asset change BTC --decimals 10");
    run(&venue, "bust 1 --reason wrong");
    assert_eq!(rows(&venue, "balances"), ["1,USD,100,0,0,100,", "2,BTC,1,1,0,2,"]);
    assert!(rows(&venue, "postings").last().unwrap().contains(",bust,2,USD,-60,"));
    venue.refuses(1, "ledger asset change USD --decimals 2 --admin data", "more decimals");
}

#[test]
fn an_instrument_that_has_had_orders_keeps_its_assets() {
    let venue = Venue::new();
    let node = funded(&venue);
    ledger(&venue, 0, "asset add NEW --decimals 8");
    ends(&venue, "deposit 1 100 USD --id a", "done");
    run(&venue, "instrument change X --base NEW");
    order(&node, "1", "buy 1 units @ 5 ioc\n");
    for flags in ["--base BTC", "--base none --quote none"] {
        let line = format!("venue instrument change X {flags} --cancel-orders --admin data");
        venue.refuses(1, &line, "add a new instrument");
    }
}

#[test]
fn a_dry_run_gives_the_answers_of_the_real_run_and_uses_up_no_id() {
    let venue = Venue::new();
    let _node = funded(&venue);
    let write = |money: &str| {
        let filler =
            String::from_iter((1..9_000).map(|it| format!("deposit,2,1,USD,,bank,{it}\n")));
        let table = format!(
            "kind,account,amount,asset,id,sender,number\ndeposit,1,{money},in\n{filler}\
             withdraw,1,30,USD,out\n"
        );
        std::fs::write(venue.path("a.csv"), table).unwrap();
    };
    for (money, refusal) in [("100,CHF", "unknown_asset"), ("100.0001,USD", "bad_amount")] {
        write(money);
        let batch = ledger(&venue, 1, "batch a.csv --dry-run");
        assert_eq!([0, 9_000].map(|at| results(&batch)[at]), [refusal, "insufficient_funds"]);
    }
    write("100,USD");
    ledger(&venue, 0, "batch a.csv --dry-run");
    ledger(&venue, 0, "batch a.csv");
    assert_eq!(rows(&venue, "balances --account 1"), ["1,USD,70,0,0,70,"]);
    assert_eq!(ledger(&venue, 1, "deposit 1 5 USD --id in --dry-run")["first_result"], "done");
}

#[test]
fn a_numbered_batch_that_is_longer_than_the_window_can_be_sent_again() {
    let venue = Venue::new();
    let _node = funded(&venue);
    ends(&venue, "deposit 1 5000 USD --id in", "done");
    let lines = String::from_iter((2..=5_002).map(|it| format!("withdraw,1,1,USD,bank,{it}\n")));
    let table = format!("kind,account,amount,asset,sender,number\n{lines}");
    std::fs::write(venue.path("a.csv"), table).unwrap();
    let [first, again] = [(); 2].map(|()| ledger(&venue, 1, "batch a.csv"));
    assert!(results(&first) == results(&again) && again["refused"] == 1, "{}", again["refused"]);
    assert_eq!(again["outcomes"][0]["repeat"], true);
    ends(&venue, "withdraw 1 2 USD --sender bank --number 2", "id_reused");
    let lost = "withdraw 1 1 USD --sender bank --number 1";
    ends(&venue, lost, "too_old");
    ends(&venue, "deposit 1 3 USD --id more", "done");
    assert_eq!(ledger(&venue, 0, &format!("{lost} --reenter --dry-run"))["result"], "well_formed");
    for flags in [" --reenter", " --reenter", ""] {
        ends(&venue, &format!("{lost}{flags}"), "done");
    }
    assert_eq!(rows(&venue, "balances --account 1"), ["1,USD,2,0,0,2,"]);
    let found = rows(&venue, "transfers --sender bank --number 1");
    assert!(found.iter().any(|it| it.contains("bank#1") && it.contains("done")), "{found:?}");
}

#[test]
fn a_deposit_to_an_account_of_no_firm_has_a_warning() {
    let venue = Venue::new();
    let _node = funded(&venue);
    let warning = |line| ledger(&venue, 0, line)["warning"].take();
    assert_eq!(warning("deposit 9 1 USD --id a"), Value::Null);
    run(&venue, "firm admit alpha --accounts 101");
    assert_eq!(warning("deposit 101 1 USD --id b"), Value::Null);
    assert!(warning("deposit 110 1 USD --id c").as_str().unwrap().contains("no firm"));
}

#[test]
fn a_batch_refuses_the_rows_that_a_list_of_transfers_or_a_spreadsheet_has_spoilt() {
    let venue = Venue::new();
    let _node = funded(&venue);
    let table = "kind,account,asset,id,result,amount,note\ndeposit,1,USD,a,done,5\n\
        deposit,1,USD,b,Failed,5\ndeposit,1,USD,#N/A,,5\n";
    std::fs::write(venue.path("a.csv"), format!("{table}deposit,1,USD,c,,1,250.00\n")).unwrap();
    venue.refuses(2, "ledger batch a.csv --admin data", "a.csv:5: the amount may be 1,250.00");
    std::fs::write(venue.path("a.csv"), table).unwrap();
    let batch = ledger(&venue, 1, "batch a.csv");
    assert_eq!(results(&batch), ["done", "malformed", "malformed"]);
    assert_eq!(batch["outcomes"][0]["repeat"], false);
}
