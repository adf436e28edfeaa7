//! The author, the reason and the whole id of transfers, and a ledger from before those were kept.

use crate::archive::{columns, text, venue};
use crate::funds::usd;
use crate::ledger::{ends, funded, ledger};
use crate::venue::{GAVEL, WITHIN, wait};
use crate::versions::testdata;
use crate::{gavel, place};
use gavel_client::{TransferId, TransferRequest};
use gavel_lab::node::{PrivateNode, Setup};
use gavel_types::Account;
use std::fs;
use std::path::Path;

#[test]
fn node_and_archive_tell_who_sent_each_transfer_and_why() {
    let venue = venue("");
    let mut node = funded(&venue);
    let hash = format!("0x{}", "ab".repeat(32));
    let table = format!(
        "kind,account,amount,asset,id,reason\ndeposit,1,5,USD,{hash},\nreserve,1,2,USD,r,payout\n\
         withdraw,1,9,USD,w,\n"
    );
    fs::write(venue.path("a.csv"), table).unwrap();
    ledger(&venue, 1, "batch a.csv --reason monday");
    ends(&venue, "deposit 2 1 USD --id plain", "done");
    let asked = TransferRequest::deposit(TransferId::text("binary"), Account(3), usd("1"));
    crate::firm_orders::start(node.addr(), 1, true).transfer(asked, WITHIN, &mut |_| {}).unwrap();
    let lines = [
        "ledger transfers --day all".to_owned(),
        format!("ledger transfers --id {hash}"),
        format!("ledger postings --id {hash}"),
    ];
    let answers = lines.each_ref().map(|it| text(&venue, &format!("{it} --admin data")));
    let listed = columns(&answers[0], "kind,id,result,author,reason");
    let first = format!("deposit,{hash},done,local,monday");
    let rest = [
        "reserve,r,done,local,payout",
        "withdraw,w,insufficient_funds,local,monday",
        "deposit,plain,done,local,",
    ];
    assert!(listed[0] == first && listed[1..4] == rest, "{listed:?}");
    assert!(listed[4].starts_with("deposit,binary,done,session "), "{listed:?}");
    assert_eq!(columns(&answers[1], "kind,id,result,author,reason"), [first]);
    let posted = [1, 0].map(|account| format!("{account},{hash},local,monday"));
    assert_eq!(columns(&answers[2], "account,id,author,reason"), posted);
    assert_eq!(ledger(&venue, 1, "transfers --id unknown")["transfers"], serde_json::json!([]));
    node.stop().unwrap();
    for (line, answer) in lines.iter().zip(&answers) {
        assert_eq!(&text(&venue, &format!("{line} --archive archive")), answer, "{line}");
    }
}

/// Copies a folder, and unpacks the files in it that are packed.
pub(crate) fn unpack(from: &Path, into: &Path) {
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        if path.is_dir() {
            fs::create_dir(into.join(name)).unwrap();
            unpack(&path, &into.join(name));
        } else if let Some(name) = name.strip_suffix(".zst") {
            fs::write(into.join(name), zstd::decode_all(fs::File::open(&path).unwrap()).unwrap())
                .unwrap();
        } else {
            fs::copy(&path, into.join(name)).unwrap();
        }
    }
}

#[test]
fn a_ledger_and_an_archive_of_older_rules_give_the_same_balances_and_postings() {
    let dir = place();
    let dir = dir.path();
    unpack(&testdata().join("ledger-rules-5"), dir);
    let check = |source: &str| {
        for (verb, more) in [("balances", ""), ("reservations", ""), ("postings", " --day all")] {
            let line = format!("ledger {verb}{more} {source}");
            let printed = gavel(dir, &Vec::from_iter(line.split(' '))).stdout;
            let recorded = fs::read_to_string(dir.join(format!("{verb}.csv"))).unwrap();
            let titles = recorded.lines().next().unwrap();
            let printed = columns(&String::from_utf8(printed).unwrap(), titles);
            assert_eq!(printed, columns(&recorded, titles), "{line}");
        }
    };
    check("--archive archive");
    let setup = Setup {
        data: Some(dir.join("data")),
        config: Some(dir.join("node.toml")),
        reuses_log: true,
        ..Setup::default()
    };
    let _node = PrivateNode::start_as(GAVEL.into(), &setup).unwrap();
    wait("it answers", || {
        gavel(dir, &["ledger", "balances", "--admin", "./data"]).status.success()
    });
    check("--admin ./data");
}
