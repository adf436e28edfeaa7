//! Runs the commands of docs/operating/recovery.md. Those for a poison record are in poison.rs.

use crate::archive::{archive_of, columns, text};
use crate::recovery_site::{ADMINS, Site};
use crate::venue::wait;
use std::collections::BTreeSet;
use std::fs;

const FIRST: &str = "DIR=nodes/node-1";

impl Site {
    /// Checks that the venue is closed, and opens it. The custodian has paid out all dollars.
    fn open(&self) {
        self.insist("venue open --dry-run");
        assert!(self.trade("ACME", 1, "buy 1 @ 10\n").contains("rejected"));
        let table = "kind,account,amount,asset,id\nwithdraw,1,1000,USD,paid\n";
        fs::write(self.venue.path("transfers.csv"), table).unwrap();
        self.follow("Open a closed venue", 0, "");
        self.follow("Open a closed venue", 1, "");
        assert!(self.trade("ACME", 1, "buy 1 @ 10\n").contains("#1 new"));
    }

    fn cross(&self, price: u32) {
        self.insist("venue phase ACME continuous");
        self.trade("ACME", 1, &format!("buy 1 @ {price}\n"));
        assert!(self.trade("ACME", 2, &format!("sell 1 @ {price}\n")).contains("sold 1"));
    }

    /// Waits until the archive exports the trades at these prices.
    fn archives(&self, prices: &[&str]) {
        wait("the archive has what stands", || {
            let trades = text(&self.venue, "venue trades --archive archive");
            !trades.is_empty() && columns(&trades, "price") == prices
        });
    }
}

#[test]
fn one_member_is_broken() {
    let mut site = Site::new();
    site.cross(11);
    site.follow("One member is broken", 0, FIRST);
    let first = site.cluster.addrs()[0];
    site.cluster.node(first).unwrap().stop().unwrap();
    site.follow("One member is broken", 1, FIRST);
    site.supervise();
    wait("it has copied the trades", || {
        site.run("venue trades --admin nodes/node-1").is_ok_and(|it| it.contains("ACME"))
    });
}

#[test]
fn all_data_directories_are_lost() {
    let mut site = Site::new();
    site.cross(11);
    site.cluster.stop().unwrap();
    for data in ADMINS.split(',') {
        fs::remove_dir_all(site.venue.path(data)).unwrap();
    }
    site.follow("All data directories are lost", 0, FIRST);
    let meta = site.venue.path("nodes/node-1/meta");
    let is_guarded = || fs::read_to_string(&meta).unwrap().starts_with("gavel-log 2\n");
    assert!(is_guarded(), "release 0.4.0 would open the venue");
    site.supervise();
    site.open();
    assert!(is_guarded(), "the guard has ended as soon as the start began");
    assert_eq!(site.trades(), 1);
}

#[test]
fn a_bid_that_an_earlier_time_brings_back_spends_no_money_that_was_paid_out() {
    let mut site = Site::new();
    site.cross(11);
    site.trade("BTC-USD", 1, "buy 1 @ 900 gtc\n");
    let time = gavel_text::utc_now();
    site.cross(12);
    site.insist("venue mass-cancel --account 1");
    site.insist("ledger withdraw 1 1000 USD --id paid");
    let identity = |site: &Site| fs::read(site.venue.path("nodes/node-1/identity.pem")).unwrap();
    let before = identity(&site);
    site.cluster.stop().unwrap();
    for data in ADMINS.split(',') {
        site.follow("Go back to an earlier time", 0, &format!("DIR={data}"));
        let left = fs::read_dir(site.venue.path(data)).unwrap().map(|it| it.unwrap().file_name());
        assert_eq!(
            BTreeSet::from_iter(left),
            ["LOCK", "identity.pem", "old"].map(Into::into).into()
        );
    }
    site.follow("Go back to an earlier time", 1, &format!("{FIRST} TIME={time:.6}"));
    site.supervise();
    assert!(site.insist("venue book BTC-USD").contains("900"));
    site.open();
    assert!(!site.insist("venue book BTC-USD").contains("900"));
    assert!(identity(&site) == before);
    site.cross(13);
    site.archives(&["11", "13"]);
    for data in ADMINS.split(',') {
        wait("each member archives", || archive_of(&site.venue, data)["head"].is_string());
    }
}

#[test]
fn a_majority_is_lost_and_comes_back() {
    let mut site = Site::new();
    site.cross(11);
    site.insist("venue show --admin nodes/node-1");
    let first = site.cluster.addrs()[0];
    site.cluster.node(first).unwrap().stop().unwrap();
    site.cross(12);
    site.cluster.stop().unwrap();
    site.follow("A majority or a site is lost", 0, FIRST);
    site.cluster.node(first).unwrap().restart().unwrap();
    site.open();
    site.cross(13);
    site.archives(&["11", "13"]);
    site.supervise();
    site.follow("Old nodes come back", 0, &format!("OLD_AND_NEW_NODES={ADMINS}"));
    wait("an old node has stopped serving", || {
        site.run("status --admin nodes/node-2").is_err_and(|said| said.contains("histor"))
    });
    site.cluster.stop().unwrap();
    site.follow("Old nodes come back", 1, "DIR=nodes/node-2");
    assert!(site.insist("data restore nodes/node-2/old --dry-run").contains("A newer history has"));
}
