//! Runs the commands of docs/operating/recovery.md. Those for a poison record are in poison.rs.

use crate::recovery_site::{ADMINS, Site};
use crate::venue::wait;
use std::fs;

const FIRST: &str = "DIR=nodes/node-1";

impl Site {
    /// Stops the nodes, and moves these folders aside.
    fn move_aside(&mut self, folders: &str) {
        self.cluster.stop().unwrap();
        for folder in folders.split(',').map(|name| self.venue.path(name)) {
            fs::rename(&folder, folder.with_extension("old")).unwrap();
        }
    }

    /// Checks that the venue is closed, and opens it. The custodian has paid out all dollars.
    fn open(&self) {
        self.insist("venue open --dry-run");
        assert!(self.trade("ACME", 1, "buy 1 @ 10\n").contains("rejected"));
        let table = "kind,account,amount,asset,id\nwithdraw,1,1000,USD,paid\n";
        fs::write(self.venue.path("transfers.csv"), table).unwrap();
        self.follow("Open a closed venue", 0, "");
        assert!(self.trade("ACME", 1, "buy 1 @ 10\n").contains("#1 new"));
    }
}

#[test]
fn all_data_directories_are_lost() {
    let mut site = Site::new();
    site.trade("ACME", 1, "buy 1 @ 10\n");
    site.trade("ACME", 2, "sell 1 @ 10\n");
    site.follow("One member is half dead", 0, FIRST);
    site.move_aside(ADMINS);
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
    site.trade("BTC-USD", 1, "buy 1 @ 900 gtc\n");
    let time = gavel_text::utc_now();
    site.insist("venue mass-cancel --account 1");
    site.insist("ledger withdraw 1 1000 USD --id paid");
    site.move_aside(&format!("{ADMINS},archive"));
    site.follow("Go back to an earlier time", 0, &format!("{FIRST} TIME={time:.6}"));
    site.supervise();
    assert!(site.insist("venue book BTC-USD").contains("900"));
    site.open();
    assert!(!site.insist("venue book BTC-USD").contains("900"));
}

#[test]
fn a_majority_is_lost_and_comes_back() {
    let mut site = Site::new();
    site.move_aside("archive");
    site.follow("A majority or a site is lost", 0, FIRST);
    let first = site.cluster.addrs()[0];
    site.cluster.node(first).unwrap().restart().unwrap();
    site.open();
    site.supervise();
    site.follow("Old nodes come back", 0, &format!("OLD_AND_NEW_NODES={ADMINS}"));
    wait("an old node has stopped serving", || {
        site.run("status --admin nodes/node-2").is_err_and(|said| said.contains("histor"))
    });
    site.cluster.stop().unwrap();
    assert!(site.insist("data restore nodes/node-2 --dry-run").contains("A newer history has"));
}
