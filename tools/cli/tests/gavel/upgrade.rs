//! A cluster of real processes moves to newer matching rules while a client trades.

use crate::members::{operate, refused, while_trading};
use crate::place;
use crate::rule::{cluster, leader, status, wait};

const OLD: &str = "matching_rules_max = 1\n";

// SAFETY 22.
#[test]
fn new_matching_rules_begin_by_command_once_every_member_has_them() {
    let place = place();
    let (dir, mut nodes) = (place.path(), cluster(place.path(), "quorum"));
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
        assert_eq!(operate(dir, "upgrade nodes")["matching_rules"], 3);
        operate(dir, "verify nodes --wait 5");
    });
    assert_eq!([0, 1, 2].map(|at| follows(at).matching_rules), [3; 3]);
    assert_eq!(operate(dir, "upgrade nodes")["changed"], false);
    nodes.kill(addrs[0]).unwrap();
    install(0, OLD);
    nodes.restart(addrs[0]).unwrap();
    assert!(wait("the old build refuses", &mut || nodes.ended().unwrap()).starts_with("node 1"));
}
