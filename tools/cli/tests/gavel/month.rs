//! Runs the commands of docs/start/first-month.md, and kills the primary after each.

use crate::rule::leader;
use crate::transcript::{run_step, steps};
use crate::venue::{GAVEL, Venue, wait};
use std::path::Path;

const PAGE: &str = include_str!("../../../../docs/start/first-month.md");

#[test]
fn the_first_month_goes_through_with_a_failover_after_every_step() {
    let venue = Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let admins: Vec<String> = cluster.nodes().map(|(id, ..)| format!("nodes/node-{id}")).collect();
    let steps = steps(PAGE);
    assert!(steps.len() > 20, "the page has its commands");
    for step in steps {
        let mut primary = leader(&cluster);
        wait("the primary takes changes", || {
            primary = leader(&cluster);
            let admin = cluster.data(primary).unwrap().display();
            venue.attempt(&format!("venue firm admit probe --dry-run --admin {admin}")).0 == 0
        });
        run_step(&venue, &cluster.addrs(), &admins.join(","), step);
        cluster.kill(primary).unwrap();
        leader(&cluster);
        cluster.restart(primary).unwrap();
    }
}
