//! Clusters of real processes whose data directories are old copies, of another history, or
//! damaged.

use crate::members::operate;
use crate::rule::{WITHIN, cluster, leader, status, trade, wait};
use crate::{gavel, place};
use gavel_api::client::Credentials;
use gavel_api::failover_client::Nodes;
use gavel_api::model::Replication;
use gavel_lab::Signal;
use gavel_lab::cluster::PrivateCluster;
use gavel_lab::cluster::node_status;
use gavel_lab::node::{PrivateNode, Setup};
use gavel_node::health_issues::HealthIssue;
use std::net::SocketAddr;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

fn data(nodes: &PrivateCluster, addr: SocketAddr) -> PathBuf {
    nodes.data(addr).unwrap().to_owned()
}

/// The primary, and the two standbys.
fn roles(nodes: &PrivateCluster) -> (SocketAddr, [SocketAddr; 2]) {
    let primary = leader(nodes);
    let standbys: Vec<_> = nodes.addrs().into_iter().filter(|addr| *addr != primary).collect();
    (primary, standbys.try_into().unwrap())
}

/// Waits until the node on `data` reports the health issue `code`, and returns the action it
/// advises.
pub(crate) fn advice(data: &Path, code: &str) -> String {
    wait(code, &mut || issues(data)?.into_iter().find(|issue| issue.code == code)).action
}

pub(crate) fn issues(data: &Path) -> Option<Vec<HealthIssue>> {
    Some(node_status(data)?.issues)
}

/// Waits until all three nodes are voters, and checks that they have the same state.
fn heal(dir: &Path, nodes: &PrivateCluster) {
    wait("all vote", &mut || {
        let peers = status(&data(nodes, leader(nodes)))?.peers;
        (peers.iter().filter(|peer| peer.voter && peer.match_index > 0).count() == 2).then_some(())
    });
    operate(dir, "verify nodes --wait 30");
}

pub(crate) fn copy(from: &Path, to: &Path) {
    let mut cp = std::process::Command::new("cp");
    assert!(cp.arg("-a").args([from, to]).status().unwrap().success());
}

// SAFETY 15: a node on an old copy of its data directory must not help to elect a primary.
#[test]
fn an_old_image_elects_nobody_with_a_restarted_standby_and_joins_again_by_itself() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    let (primary, [reverted, serviced]) = roles(&nodes);
    let image = dir.join("image");
    let own = data(&nodes, reverted);
    nodes.kill(reverted).unwrap();
    copy(&own, &image);
    // Start the node only once, so that its count of starts does not reveal the old copy later.
    nodes.restart(reverted).unwrap();
    heal(dir, &nodes);
    nodes.signal(serviced, Signal::TERM).unwrap();
    wait("it stops", &mut || nodes.ended().unwrap());
    trade(nodes.addrs(), 1, 10);
    [reverted, primary].into_iter().for_each(|addr| nodes.kill(addr).unwrap());
    std::fs::remove_dir_all(&own).unwrap();
    copy(&image, &own);
    [reverted, serviced].into_iter().for_each(|addr| nodes.restart(addr).unwrap());
    assert!(advice(&data(&nodes, serviced), "old_copy").starts_with("Start node"));
    advice(&own, "old_copy");
    nodes.restart(primary).unwrap();
    heal(dir, &nodes);
    let book = crate::gavel_json(dir, &["data", "state", own.to_str().unwrap(), "--book", "1"]).1;
    assert_eq!(book["book"]["bids"][0]["qty"], 55, "all ten orders are there");
}

/// Runs `gavel cluster alone` on a data directory. If it fails, returns its standard error.
fn leave(data: &Path) -> Result<(), String> {
    let text = std::fs::read_to_string(data.with_extension("toml")).unwrap();
    let name = text.lines().find_map(|line| line.strip_prefix("name = ")).unwrap();
    let words =
        ["cluster", "alone", data.to_str().unwrap(), "--name", name.trim_matches('"'), "--open"];
    let output = gavel(data, &words);
    output.status.success().ok_or(String::from_utf8(output.stderr).unwrap())
}

fn start_alone(data: &Path, config: PathBuf) -> PrivateNode {
    let data = Some(data.to_owned());
    let config = Some(config);
    let setup = Setup { data, config, reuses_log: true, ..Setup::default() };
    let mut node = PrivateNode::spawn_as(crate::rule::binary(), &setup, None).unwrap();
    node.wait_ready().unwrap();
    node
}

pub(crate) fn list_only_node_1(own: &Path) {
    let text = std::fs::read_to_string(own.with_extension("toml")).unwrap();
    let mut config: toml::Table = text.parse().unwrap();
    config["cluster"]["peers"].as_array_mut().unwrap().truncate(1);
    std::fs::write(own.with_extension("toml"), config.to_string()).unwrap();
}

// SAFETY 16.
#[test]
fn a_cluster_that_is_founded_on_an_empty_disk_does_not_stop_the_venue() {
    let place = place();
    let mut nodes = cluster(place.path(), "quorum");
    let addrs = nodes.addrs();
    let emptied = data(&nodes, nodes.addrs()[0]);
    trade(nodes.addrs(), 1, 3);
    let now_s = || std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let founded_s = now_s();
    heal(place.path(), &nodes);
    nodes.kill(addrs[0]).unwrap();
    std::fs::remove_dir_all(&emptied).unwrap();
    list_only_node_1(&emptied);
    wait("a new cluster gets a later generation", &mut || (now_s() > founded_s).then_some(()));
    // The venue is down meanwhile, so that the empty node cannot join it.
    addrs[1..].iter().for_each(|addr| nodes.kill(*addr).unwrap());
    nodes.restart(addrs[0]).unwrap();
    trade(vec![addrs[0]], 2, 1);
    addrs[1..].iter().for_each(|addr| nodes.restart(*addr).unwrap());
    for addr in &addrs {
        assert!(advice(&data(&nodes, *addr), "foreign_log").contains("aside"));
    }
    trade(addrs[1..].to_vec(), 3, 1);
}

// SAFETY 16: once a node goes on alone, its former cluster must not serve again.
#[test]
fn old_members_do_not_serve_beside_a_survivor_that_lists_only_itself() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    trade(nodes.addrs(), 1, 3);
    operate(dir, "verify nodes --wait 30");
    nodes.stop().unwrap();
    let own = data(&nodes, nodes.addrs()[0]);
    leave(&own).unwrap();
    list_only_node_1(&own);
    nodes.restart(nodes.addrs()[0]).unwrap();
    trade(vec![nodes.addrs()[0]], 2, 4);

    nodes.addrs()[1..].iter().for_each(|addr| nodes.restart(*addr).unwrap());
    for addr in nodes.addrs() {
        let dir = data(&nodes, addr);
        wait("both are named", &mut || {
            let advice = advice(&dir, "two_histories");
            (advice.starts_with("Stop nodes 2, 3") && advice.contains("of node 1")).then_some(())
        });
        assert_eq!(status(&dir).unwrap().primary, dir == own);
    }
}

// SAFETY 16.
#[test]
fn a_learner_takes_over_with_its_configuration_and_the_old_site_stops() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    let addrs = nodes.addrs();
    let own = data(&nodes, nodes.addrs()[2]);
    trade(nodes.addrs(), 1, 3);
    operate(dir, "verify nodes --wait 30");
    operate(dir, "demote nodes 3");
    let switch_site =
        |flag| crate::gavel_json(dir, &["cluster", "switch-site", "nodes/node-3", flag]);
    assert_eq!(switch_site("--name=private").0, 2, "the node runs");
    nodes.stop().unwrap();
    let last = switch_site("--dry-run").1["index"].as_u64().unwrap();
    let text = gavel(dir, &["cluster", "switch-site", "nodes/node-3", "--dry-run"]);
    let term = switch_site("--dry-run").1["term"].as_u64().unwrap();
    let term = format!("of term {}.", gavel_types::Term(term));
    assert!(format!("{text:?}").contains(&term), "{text:?}");
    assert_eq!(switch_site("--name=other").0, 2);
    assert_eq!(switch_site("--name=private").1["index"], last);
    let again = gavel(dir, &["cluster", "switch-site", "nodes/node-2", "--name=private"]);
    assert!(again.status.success(), "{again:?}");
    nodes.restart(addrs[2]).unwrap();
    trade(vec![addrs[2]], 2, 4);
    // No second member takes over beside it, however often it is started.
    for _ in 0..2 {
        nodes.restart(addrs[1]).unwrap();
        assert!(wait("it refuses", &mut || nodes.ended().unwrap()).starts_with("node 2"));
    }
    nodes.restart(addrs[0]).unwrap();
    advice(&data(&nodes, addrs[0]), "two_histories");
    assert!(status(&own).unwrap().primary);

    // A reader that has seen the new history takes nothing more from the old one.
    let places = [&data(&nodes, addrs[0]), &own].map(|dir| dir.display().to_string());
    let reader = Nodes::new(places.to_vec(), Credentials::default(), WITHIN);
    let view_at = |place| reader.read_at::<Replication>(place, "replication_status");
    wait("the old site answers", &mut || view_at(0).ok());
    wait("the new site answers", &mut || view_at(1).ok());
    assert_eq!(reader.read::<Replication>("replication_status").unwrap().node, 3);
    nodes.kill(addrs[2]).unwrap();
    assert_eq!(view_at(0).unwrap_err().code, "older_history");
    assert!(reader.primary_or_any().is_err());

    let old = data(&nodes, addrs[0]);
    wait("the vote has it", &mut || {
        gavel_history::data_directory::vote_file::is_superseded(&old).then_some(())
    });
    nodes.kill(addrs[0]).unwrap();
    let (code, made) = crate::gavel_json(dir, &["data", "backup", "nodes/node-1", "backup"]);
    assert!(code == 1 && made["stale"].to_string().contains("newer history"), "{made}");
}

#[test]
fn empty_nodes_forget_the_members_that_a_stray_learner_has_told_them() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    let addrs = nodes.addrs();
    operate(dir, "demote nodes 3");
    let has_members = |id: u8| dir.join(format!("nodes/node-{id}/members")).exists();
    wait("the learner has the members", &mut || has_members(3).then_some(()));
    nodes.stop().unwrap();
    std::fs::remove_dir_all(data(&nodes, addrs[0])).unwrap();
    [addrs[0], addrs[2]].into_iter().for_each(|addr| nodes.restart(addr).unwrap());
    wait("it tells them", &mut || has_members(1).then_some(()));
    [addrs[0], addrs[2]].into_iter().for_each(|addr| nodes.kill(addr).unwrap());
    nodes.restart(addrs[0]).unwrap();
    advice(&data(&nodes, addrs[0]), "joining");
    assert!(!has_members(1));
}

#[test]
fn a_reload_that_failed_is_a_finding_until_one_succeeds() {
    let place = place();
    let mut nodes = cluster(place.path(), "quorum");
    let addr = nodes.addrs()[0];
    let own = data(&nodes, nodes.addrs()[0]);
    let config = std::fs::read_to_string(own.with_extension("toml")).unwrap();
    let config: toml::Table = config.parse().unwrap();
    let key = own.with_file_name(config["cluster"]["key"].as_str().unwrap());
    let good = std::fs::read(&key).unwrap();
    std::fs::write(&key, "no key").unwrap();
    nodes.signal(addr, Signal::HUP).unwrap();
    advice(&own, "reload_failed");
    std::fs::write(&key, good).unwrap();
    nodes.signal(addr, Signal::HUP).unwrap();
    wait("it ends", &mut || {
        issues(&own)?.iter().all(|it| it.code != "reload_failed").then_some(())
    });
}

#[test]
fn a_damaged_log_does_not_go_on_alone() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    trade(nodes.addrs(), 1, 10);
    operate(dir, "verify nodes --wait 30");
    nodes.addrs().into_iter().for_each(|addr| nodes.kill(addr).unwrap());
    let addr = nodes.addrs()[1];
    let own = data(&nodes, nodes.addrs()[1]);
    let segment = own.join("wal-0000000000000001.seg");
    let log = std::fs::OpenOptions::new().write(true).open(segment).unwrap();
    log.write_all_at(b"rot", 4_096 + 40).unwrap();
    assert!(leave(&own).unwrap_err().contains("choose another member"));
    // The node truncates its damaged log at the start, and has no primary to fetch the rest from.
    nodes.restart(addr).unwrap();
    advice(&own, "log_repair");
    nodes.kill(addr).unwrap();
    assert!(leave(&own).unwrap_err().contains("choose another member"));
}

#[test]
fn old_members_do_not_serve_beside_a_node_that_went_on_alone_and_it_grows_back_to_three() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    trade(nodes.addrs(), 1, 3);
    operate(dir, "verify nodes --wait 30");
    nodes.stop().unwrap();
    let [survivor, old @ ..]: [SocketAddr; 3] = nodes.addrs().try_into().unwrap();
    let own = data(&nodes, survivor);
    leave(&own).unwrap();
    // The operator forgets to remove `[cluster]`. That start must not make the node a member again.
    nodes.restart(survivor).unwrap();
    assert!(advice(&own, "founding").contains("never with their old ones"));
    nodes.kill(survivor).unwrap();
    assert!(leave(&own).unwrap_err().contains("already left"));
    let mut alone = start_alone(&own, dir.join("small.toml"));
    trade(vec![alone.addr()], 2, 4);
    alone.stop().unwrap();

    nodes.addrs().into_iter().for_each(|addr| nodes.restart(addr).unwrap());
    for addr in nodes.addrs() {
        wait("both are named", &mut || {
            advice(&data(&nodes, addr), "two_histories")
                .starts_with("Stop nodes 2, 3")
                .then_some(())
        });
        assert!(!status(&data(&nodes, addr)).unwrap().primary);
    }
    for addr in old {
        nodes.kill(addr).unwrap();
        std::fs::remove_dir_all(data(&nodes, addr)).unwrap();
        nodes.restart(addr).unwrap();
    }
    heal(dir, &nodes);
    let book = crate::gavel_json(dir, &["data", "state", "nodes/node-3", "--book", "1"]).1;
    assert_eq!(book["book"]["bids"][0]["qty"], 6 + 10, "the survivor's orders are there");
}

#[test]
fn verify_finds_a_rotten_block_on_a_running_standby_and_the_node_repairs_it() {
    let place = place();
    let dir = place.path();
    let nodes = cluster(place.path(), "quorum");
    let (_, [standby, _]) = roles(&nodes);
    trade(nodes.addrs(), 1, 10);
    assert_eq!(operate(dir, "verify nodes --wait 30")["found_damage"], serde_json::json!([]));
    let id = status(&data(&nodes, standby)).unwrap().node;
    let own = data(&nodes, standby);
    let segment = own.join("wal-0000000000000001.seg");
    let log = std::fs::OpenOptions::new().write(true).open(segment).unwrap();
    log.write_all_at(b"rot", 4_096 + 40).unwrap();
    let journal =
        || gavel(dir, &["data", "journal", "verify", own.to_str().unwrap()]).status.success();
    assert_eq!(operate(dir, "verify nodes --wait 30")["found_damage"], serde_json::json!([id]));
    wait("the files that a start needs are sound", &mut || journal().then_some(()));
}

#[test]
fn verify_finds_that_the_segment_in_use_is_deleted() {
    let place = place();
    let dir = place.path();
    let nodes = cluster(place.path(), "quorum");
    let own = data(&nodes, roles(&nodes).1[0]);
    operate(dir, "verify nodes --wait 30");
    std::fs::remove_file(own.join("wal-0000000000000001.seg")).unwrap();
    wait("the damage is found", &mut || {
        let _ = gavel(dir, &["cluster", "verify", "nodes", "--wait", "1"]);
        status(&own).filter(|it| it.verification.damaged.contains(&it.node))
    });
}

#[test]
fn a_rehearsal_that_has_traded_does_not_stop_the_venue() {
    let place = place();
    let dir = place.path();
    let mut nodes = cluster(place.path(), "quorum");
    trade(nodes.addrs(), 1, 3);
    operate(dir, "verify nodes --wait 30");
    let [spare, real @ ..]: [SocketAddr; 3] = nodes.addrs().try_into().unwrap();
    let own = data(&nodes, spare);
    nodes.kill(spare).unwrap();
    let succeeds = |args: &[&str]| gavel(dir, args).status.success();
    assert!(succeeds(&["data", "backup", "nodes/node-1", "backup", "--allow-stale"]));
    std::fs::remove_dir_all(&own).unwrap();
    assert!(succeeds(&["data", "restore", "backup", "nodes/node-1", "--open"]));
    let mut alone = start_alone(&own, dir.join("small.toml"));
    trade(vec![alone.addr()], 2, 4);
    alone.stop().unwrap();
    nodes.restart(spare).unwrap();
    for addr in real {
        wait("the rehearsal is refused", &mut || {
            issues(&data(&nodes, addr))?.into_iter().find(|it| it.action.contains("rehearsal"))
        });
    }
    trade(real.to_vec(), 3, 4);
}

#[test]
fn a_member_without_records_does_not_go_on_by_either_verb() {
    let place = place();
    let dir = place.path();
    let peer = "{ id = 1, address = '127.0.0.1:9020', orders = '127.0.0.1:9010' }";
    let config = format!("[cluster]\nname = 'venue'\nnode = 1\npeers = [{peer}]\n");
    std::fs::write(dir.join("configuration.toml"), config).unwrap();
    std::fs::write(dir.join("vote"), "a vote").unwrap();
    for verb in ["alone", "switch-site"] {
        let (code, said) = crate::gavel_json(dir, &["cluster", verb, ".", "--name=venue"]);
        assert!(code == 2 && said.to_string().contains("has no record"), "{said}");
    }
}
