//! Tests of the health rules.

use super::*;
use gavel_api::model::FailedDuty;
use gavel_api::model::{AgentLoad, ClusterMember, Link, Peer};

/// Applies a change to the status of a healthy single node, and returns which of the probes live,
/// ready, healthy and primary pass.
fn passes(change: impl FnOnce(&mut Status)) -> [bool; 4] {
    let mut status = Status::default();
    status.replication.primary = true;
    change(&mut status);
    assess(&mut status, 1.0);
    [ProbeKind::Live, ProbeKind::Ready, ProbeKind::Healthy, ProbeKind::Primary]
        .map(|kind| failures(&status, kind).is_empty())
}

#[test]
fn each_probe_fails_for_its_own_reasons() {
    assert_eq!(passes(|_| ()), [true; 4]);
    assert_eq!(passes(|status| status.venue.stopped = true), [true; 4]);
    assert_eq!(passes(|status| status.maintenance = true), [true, false, true, true]);
    assert_eq!(passes(|status| status.stopping = true), [true, false, true, false]);
    assert_eq!(passes(|status| status.storage.intake_stopped = true), [true, false, false, false]);
    let agent = "journal".into();
    let thread = "main".into();
    let stalled = AgentLoad { agent, thread, busy_ratio: 0.0, stalled: true };
    assert_eq!(passes(|status| status.agents.push(stalled)), [false; 4]);
    let standby = |leader, lag_seconds| {
        let cluster = Some("east".into());
        let role = "follower".into();
        let view = Replication { cluster, role, leader, lag_seconds, ..Default::default() };
        passes(|status| status.replication = view)
    };
    assert_eq!(standby(Some(2), 0.9), [true, true, true, false]);
    assert_eq!(standby(Some(2), 1.1), [true, false, true, false]);
    assert_eq!(standby(None, 0.0), [true, false, false, false]);
}

#[test]
fn a_primary_says_that_it_slows_clients_down_and_what_a_full_disk_risks() {
    let said = |primary, ack: &str| {
        let replication = Replication { primary, ack: ack.into(), ..Replication::default() };
        let mut status = Status { replication, ..Status::default() };
        status.storage.shadow_lag_entries = 1_990_000;
        status.storage.intake_stopped = true;
        assess(&mut status, 1.0);
        let has = |words| status.issues.iter().any(|it| it.summary.contains(words));
        [has("slowed down"), has("nothing acknowledged is at risk")]
    };
    assert_eq!(said(true, "memory"), [true, false]);
    assert_eq!(said(false, "quorum"), [false, true]);
}

#[test]
fn only_a_standby_that_gets_history_is_not_ready_for_it() {
    let is_ready = |code: &str, primary: bool| {
        let issues = vec![HealthIssue::new(Warning, code, "", "")];
        let replication = Replication { primary, ..Replication::default() };
        failures(&Status { issues, replication, ..Status::default() }, ProbeKind::Ready).is_empty()
    };
    assert!(!is_ready("history_fetching", false) && is_ready("history_fetching", true));
    assert!(is_ready("history_missing", false) && is_ready("trades_evicted", false));
}

#[test]
fn a_node_whose_order_port_a_load_balancer_keeps_closed_is_ready_and_not_healthy() {
    let fails = |code: &str| {
        let duty = FailedDuty { duty: "orders".into(), code: code.into(), cause: String::new() };
        let replication = Replication { failed_duties: vec![duty], ..Replication::default() };
        let mut status = Status { replication, ..Status::default() };
        assess(&mut status, 1.0);
        let fails = |kind| failures(&status, kind).iter().any(|it| it.code == "duty_failed");
        [ProbeKind::Ready, ProbeKind::Healthy].map(fails)
    };
    assert_eq!(["orders_unreachable", "order_link_down"].map(fails), [[false, true], [true; 2]]);
}

/// The cluster as node 1 of three sees it, given its member state and its links to nodes 2 and 3.
fn member(state: &str, links: [Link; 2]) -> Replication {
    let member = |node, state: &str, link| ClusterMember {
        node,
        state: state.into(),
        link,
        ..ClusterMember::default()
    };
    Replication {
        node: 1,
        cluster: Some("east".into()),
        role: "follower".into(),
        voters: 3,
        members: vec![
            member(1, state, Link::Unknown),
            member(2, "active", links[0]),
            member(3, "active", links[1]),
        ],
        ..Replication::default()
    }
}

/// The cluster as its primary sees it when node 3 does not answer. `link` is the link to node 3.
fn primary(link: Link) -> Replication {
    let peer = |node| Peer { node, voter: true, reachable: node == 2, ..Peer::default() };
    let view = member("active", [Link::Connected, link]);
    let peers = vec![peer(2), peer(3)];
    Replication { role: "leader".into(), leader: Some(1), primary: true, peers, ..view }
}

fn action(replication: Replication, code: &str) -> String {
    let mut status = Status { replication, ..Status::default() };
    assess(&mut status, 1.0);
    status.issues.into_iter().find(|it| it.code == code).expect(code).action
}

#[test]
fn the_network_is_blamed_only_when_connections_get_no_answer() {
    for link in [Link::PortClosed, Link::NoAnswer, Link::NoHandshake, Link::Connected] {
        let alone = action(member("active", [link; 2]), "no_leader");
        for action in [alone, action(primary(link), "peer_down")] {
            let blames = action.contains("Check") && action.contains("network");
            assert_eq!(blames, link == Link::NoAnswer, "{action}");
            assert_eq!(action.starts_with("Start node"), link == Link::PortClosed, "{action}");
        }
    }
    let mixed = action(member("active", [Link::NoAnswer, Link::PortClosed]), "no_leader");
    assert!(mixed.contains("Start node 3") && mixed.contains("network of node 2"), "{mixed}");
}

#[test]
fn a_node_that_is_removed_joining_or_catching_up_is_not_ready() {
    let ready = |state, catching_up| {
        let view = member(state, [Link::Connected; 2]);
        passes(|status| status.replication = Replication { leader: Some(2), catching_up, ..view })
            [1]
    };
    assert!(ready("active", false) && !ready("active", true));
    assert!(["removed", "leaving", "joining"].iter().all(|state| !ready(state, false)));
}

#[test]
fn a_specific_cause_replaces_the_general_advice() {
    let action = action(member("removed", [Link::NoAnswer; 2]), "no_leader");
    assert!(action.contains("`removed`") && !action.contains("network"), "{action}");
}

#[test]
fn a_primary_that_cannot_meet_its_rule_is_not_offered_to_clients() {
    let probes = |ack_copies| {
        passes(|status| {
            status.replication = Replication { ack_copies, ..primary(Link::PortClosed) }
        })
    };
    assert_eq!([probes(2), probes(3)], [[true; 4], [true, false, false, false]]);
}

#[test]
fn a_peer_that_is_refused_is_named_with_the_cause_in_place_of_the_network() {
    let address = "10.0.0.3".into();
    let cause = "another key".into();
    let remedy = "Copy it".into();
    let refused = gavel_api::model::LinkTrouble::Refused { node: 3, address, cause, remedy };
    let with = |view| Replication { link_troubles: vec![refused.clone()], ..view };
    assert_eq!(action(with(primary(Link::NoHandshake)), "peer_refused"), "Copy it.");
    assert!(action(with(primary(Link::NoHandshake)), "peer_down").contains("`peer_refused`"));
    let alone = with(member("active", [Link::NoHandshake; 2]));
    assert!(action(alone, "no_leader").contains("`peer_refused`"));
}

#[test]
fn bypass_that_is_off_slow_partial_or_losing_frames_is_a_warning_with_its_cure() {
    use gavel_api::model::{Bypass, BypassedOrders};
    let found = |bypass| {
        let mut status = Status { bypass: vec![bypass], ..Status::default() };
        assess(&mut status, 1.0);
        assert!(status.healthy);
        status.issues.into_iter().map(|it| (it.code, it.action)).unzip::<_, _, Vec<_>, Vec<_>>()
    };
    let orders =
        |kernel_connections| Some(BypassedOrders { kernel_connections, ..Default::default() });
    assert!(found(Bypass { orders: orders(0), ..Bypass::default() }).0.is_empty());
    let unstamped = Bypass { orders: orders(0), lacks_timestamps: true, ..Bypass::default() };
    assert_eq!(found(unstamped).0, ["bypass_no_timestamps"]);
    let polling_drawback = Some("eth0 receives on several queues. Tune it".into());
    assert_eq!(found(Bypass { polling_drawback, ..Bypass::default() }).0, ["bypass_interrupts"]);
    let drawback = Some("its MTU. Lower it".into());
    let poor = Bypass { drawback, orders: orders(1), dropped_recently: true, ..Bypass::default() };
    assert_eq!(found(poor.clone()).0, ["bypass_generic", "bypass_partial", "bypass_drops"]);
    let (codes, actions) = found(Bypass { obstacle: Some("no loader. Start it".into()), ..poor });
    assert_eq!([codes, actions], [["bypass_off"], ["Start it."]]);
}

#[test]
fn a_table_or_a_share_is_a_finding_from_three_quarters_on() {
    use gavel_api::model::{SharedTable, TableUse};
    let summaries = |used| {
        let of =
            |table, of: Option<&str>| TableUse { table, used, capacity: 8, of: of.map(Into::into) };
        let mut status = Status::default();
        status.venue.tables = vec![
            of(SharedTable::Orders, None),
            of(SharedTable::Levels, Some("ABC")),
            of(SharedTable::AuditTrail, None),
        ];
        status.venue.quotas = vec![of(SharedTable::Sessions, Some("alpha"))];
        assess(&mut status, 1.0);
        status.issues.iter().map(|it| format!("{}: {}", it.code, it.summary)).collect::<Vec<_>>()
    };
    assert!(summaries(5).is_empty());
    assert_eq!(
        summaries(6),
        [
            "book_nearly_full: Nearly full: orders (6 of 8).",
            "table_nearly_full: Nearly full: levels of ABC (6 of 8), audit trail (6 of 8).",
            "share_nearly_used: Quotas that are nearly used: sessions of alpha (6 of 8).",
        ]
    );
}
