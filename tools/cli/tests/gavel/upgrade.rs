//! A cluster of real processes moves to newer matching rules while a client trades.

use crate::members::{operate, refused, while_trading};
use crate::rule::{cluster, leader, status, wait};
use crate::venue::{GAVEL, Venue, trade};
use crate::{gavel_json, place};
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};

const OLD: &str = "matching_rules_max = 1\n";

// SAFETY 22.
#[test]
fn new_matching_rules_begin_by_command_once_every_member_has_them() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    let data = |at: usize| dir.join(format!("nodes/node-{}", at + 1));
    let install = |at, build: &str| {
        let path = data(at).with_extension("toml");
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, text.replace(OLD, "") + build).unwrap();
    };
    let addrs = nodes.addrs();
    addrs.iter().for_each(|addr| nodes.kill(*addr).unwrap());
    for (at, addr) in addrs.iter().enumerate() {
        std::fs::remove_dir_all(data(at)).unwrap();
        install(at, OLD);
        nodes.restart(*addr).unwrap();
    }
    let follows =
        |at| wait("it follows", &mut || status(&data(at)).filter(|it| it.leader.is_some()));
    let show = || gavel_json(dir, &["venue", "audit", "--admin", "nodes/node-2"]);
    while_trading(addrs.clone(), || {
        crate::rule::trade(addrs.clone(), 1, 1);
        for (at, addr) in addrs.iter().enumerate() {
            nodes.kill(*addr).unwrap();
            if at == 2 {
                leader(&nodes);
                refused(dir, "upgrade nodes", "node 3 does not answer, or lacks");
            }
            install(at, "");
            nodes.restart(*addr).unwrap();
            assert_eq!(follows(at).matching_rules, 1, "a new build changes no rule by itself");
        }
        operate(dir, "verify nodes --wait 30");
        assert_eq!(show().1["code"], "old_rules");
        let status = gavel_json(dir, &["status", "--admin", "nodes/node-2"]).1;
        assert!(status.to_string().contains("old_rules"), "{status}");
        // Until the upgrade, a member can be rolled back.
        for build in [OLD, ""] {
            nodes.kill(addrs[0]).unwrap();
            install(0, build);
            nodes.restart(addrs[0]).unwrap();
            follows(0);
        }
        operate(dir, "verify nodes --wait 30");
        let upgraded = operate(dir, "upgrade nodes");
        assert!(upgraded["summary"].as_str().unwrap().contains("at version 7."), "{upgraded}");
        operate(dir, "verify nodes --wait 30");
    });
    assert_eq!([0, 1, 2].map(|at| follows(at).matching_rules), [7; 3]);
    assert_eq!(operate(dir, "upgrade nodes")["changed"], false);
    wait("the venue is founded", &mut || {
        (show().1["entries"][0]["changes"][0] == "The venue is founded.").then_some(())
    });
    nodes.kill(addrs[0]).unwrap();
    install(0, OLD);
    nodes.restart(addrs[0]).unwrap();
    assert!(wait("the old build refuses", &mut || nodes.ended().unwrap()).starts_with("node 1"));
}

#[test]
fn a_cluster_under_rules_from_before_the_previous_release_can_be_stopped_but_not_changed() {
    let venue = Venue::new();
    let dir = Some(venue.path("nodes"));
    let config = Some(venue.path("venue.toml"));
    let setup = ClusterSetup { nodes: 1, ack: "quorum".into(), dir, config };
    let rules = "matching_rules_max = 4\n";
    let nodes = PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, rules).unwrap();
    trade(nodes.addrs()[0], "buy 1 @ 5\n");
    for change in ["instrument add A --tick 1", "phase 1 halt", "limits 7 --qty-max 5"] {
        let line = format!("venue {change} --admin nodes/node-1");
        assert_eq!(venue.attempt(&line).1["code"], "old_rules", "{line}");
    }
    venue.refuses(1, "venue key revoke absent --admin nodes/node-1", "no key");
    wait("the node logs its own files", &mut || {
        let audit = venue.attempt("venue audit --admin nodes/node-1").1;
        audit.to_string().find("The venue is founded.")
    });
    let killed = venue.json(0, "venue kill-switch on --venue --admin nodes/node-1");
    assert_eq!(killed["cancelled"], 1);
}

#[test]
fn a_member_that_ends_for_newer_rules_leaves_no_ready_file() {
    let place = place();
    let mut nodes = cluster(place.path(), "quorum");
    let addr = nodes.addrs()[0];
    let config = place.path().join("nodes/node-1.toml");
    crate::rule::trade(nodes.addrs(), 1, 1);
    operate(place.path(), "verify nodes --wait 30");
    nodes.kill(addr).unwrap();
    std::fs::write(&config, std::fs::read_to_string(&config).unwrap() + OLD).unwrap();
    nodes.restart(addr).unwrap();
    wait("the member ends", &mut || nodes.ended().unwrap());
    let ready = nodes.node(addr).unwrap().ready_file();
    assert!(!ready.exists() && !ready.with_extension("half").exists());
}
