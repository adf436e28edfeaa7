//! A limit is raised node by node in a cluster of real processes, with a failover in the middle.

use crate::disks::{advice, issues};
use crate::members::{operate, while_trading};
use crate::place;
use crate::rule::{cluster, leader, wait};

#[test]
fn a_larger_limit_waits_for_every_member_and_a_member_that_lacks_it_ends_with_its_name() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    let addrs = nodes.addrs();
    let data = |at: usize| dir.join(format!("nodes/node-{}", at + 1));
    let set = |at, from: &str, to: &str| {
        let path = data(at).with_extension("toml");
        std::fs::write(&path, std::fs::read_to_string(&path).unwrap().replace(from, to)).unwrap();
    };
    let is_pending = |at| Some(issues(&data(at))?.iter().any(|it| it.code == "limits_pending"));
    while_trading(addrs.clone(), || {
        for (at, addr) in addrs.iter().enumerate() {
            nodes.kill(*addr).unwrap();
            set(at, "65536", "131072");
            nodes.restart(*addr).unwrap();
            if at == 0 {
                wait("node 1 leads", &mut || {
                    crate::gavel(dir, &["cluster", "transfer", "nodes", "--to", "1"]);
                    (leader(&nodes) == *addr).then_some(())
                });
                assert_eq!(
                    advice(&data(0), "limits_pending"),
                    "Restart nodes 2, 3 with the same value."
                );
            }
            operate(dir, "verify nodes --wait 30");
        }
        wait("it is in force", &mut || {
            (0..3).all(|at| is_pending(at) == Some(false)).then_some(())
        });
        operate(dir, "verify nodes --wait 30");
    });
    assert_eq!(nodes.ended().unwrap(), None);

    nodes.kill(addrs[2]).unwrap();
    std::fs::remove_dir_all(data(2)).unwrap();
    set(2, "131072", "65536");
    // The node may exit before it is seen to listen.
    let _ = nodes.restart(addrs[2]);
    wait("the key is named", &mut || {
        let said = crate::gavel(dir, &["node", "postmortem", "nodes/node-3"]).stdout;
        let named = "book.orders_max is 65536 in the configuration and 131072 in the log";
        String::from_utf8_lossy(&said).contains(named).then_some(())
    });
}
