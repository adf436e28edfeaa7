//! Plans AF_XDP on mock hosts, because a test machine's kernel may lack VLANs and bonds.

use super::*;
use std::net::SocketAddrV4;

const ORDERS: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 18, 0, 1), 9_010);
const DOT1AD: u16 = 0x88A8;
/// The default settings of a typical network card.
const CARD: Driver = Driver { channels: Some(4), strips_tags: true, has_gro: true, has_lro: false };
const KEEPS_TAGS: Driver = Driver { strips_tags: false, ..CARD };

/// eth0 with VLANs, QinQ and a macvlan; a bond of eth1 and eth2 with a VLAN; a bridge of eth3.
fn interfaces() -> Vec<Interface> {
    let tag = |protocol, id| Some(Tag { protocol, id });
    let rows = [
        (1, "lo", "", None, None, None),
        (2, "eth0", "", None, None, None),
        (3, "eth0.100", "vlan", Some(2), None, tag(DOT1Q, 100)),
        (4, "outer", "vlan", Some(2), None, tag(DOT1AD, 7)),
        (5, "inner", "vlan", Some(4), None, tag(DOT1Q, 8)),
        (6, "third", "vlan", Some(5), None, tag(DOT1Q, 9)),
        (7, "mac0", "macvlan", Some(2), None, None),
        (8, "bond0", "bond", None, None, None),
        (9, "eth1", "", None, Some(8), None),
        (10, "eth2", "", None, Some(8), None),
        (11, "bond0.100", "vlan", Some(8), None, tag(DOT1Q, 100)),
        (12, "br0", "bridge", None, None, None),
        (13, "eth3", "", None, Some(12), None),
        (14, "red", "vrf", None, None, None),
        (15, "eth4", "", None, Some(14), None),
        // A virtual machine's synthetic card, which takes over the frames of a real one.
        (16, "eth5", "", None, None, None),
        (17, "eth6", "", None, Some(16), None),
    ];
    let interface =
        |(index, name, kind, parent, master, tag): (_, &str, &str, _, _, _)| Interface {
            index,
            name: name.into(),
            kind: kind.into(),
            is_ethernet: name != "lo",
            is_loopback: name == "lo",
            is_up: true,
            mtu: if name == "inner" { 1_400 } else { 9_000 },
            queues: if kind == "bond" { 16 } else { 1 },
            parent,
            master,
            tag,
            addresses: Vec::new(),
        };
    rows.map(interface).into()
}

/// The plan for the interface `named`, if the interface `holder` has the node's address and every
/// card has the given driver settings.
fn plan(named: &str, holder: &str, card: Driver, has_multi_buffer: bool) -> Result<Plan, String> {
    let mut interfaces = interfaces();
    for interface in interfaces.iter_mut().filter(|it| it.name == holder) {
        interface.addresses.push(*ORDERS.ip());
    }
    let stacked = Driver { channels: None, ..CARD };
    let driver =
        |name: &str| if name.len() == 4 && name.starts_with("eth") { card } else { stacked };
    let index = interfaces.iter().find(|it| it.name == named).unwrap().index;
    let redirect = Redirect::new(named, Some(ORDERS), None);
    Host { interfaces: &interfaces, driver: &driver, has_multi_buffer }.plan(&redirect, index)
}

#[test]
fn a_stacked_interface_gets_generic_mode_and_a_socket_for_each_of_its_own_queues() {
    let expected = [
        ("eth0", false, 4),
        ("eth4", false, 4),
        ("eth0.100", true, 1),
        ("third", true, 1),
        ("mac0", true, 1),
        ("bond0", true, 16),
        ("bond0.100", true, 1),
        ("br0", true, 1),
        ("eth5", true, 4),
    ];
    for (name, is_stacked, queues) in expected {
        let plan = plan(name, name, CARD, true).unwrap();
        assert_eq!((plan.is_stacked, plan.queues), (is_stacked, queues), "{name}");
        assert_eq!((plan.tags, plan.obstacle), ([Some(vec![]), None], None), "{name}");
    }
}

#[test]
fn a_card_below_vlans_matches_their_tags_and_takes_their_mtu() {
    let single = plan("eth0", "eth0.100", KEEPS_TAGS, false).unwrap();
    assert_eq!(single.tags[0], Some(vec![Tag { protocol: DOT1Q, id: 100 }]));
    // rx-vlan-offload does not remove an outer 802.1ad tag.
    let double = plan("eth0", "inner", CARD, false).unwrap();
    let tags = vec![Tag { protocol: DOT1AD, id: 7 }, Tag { protocol: DOT1Q, id: 8 }];
    assert_eq!((double.tags, double.is_stacked), ([Some(tags), None], false));
    assert_eq!((double.mtu, double.card_mtu), (1_400, 9_000));
}

#[test]
fn an_interface_whose_answers_would_not_reach_the_client_is_refused_with_the_cure() {
    let cases = [
        ("eth0", "eth0.100", CARD, "`ethtool -K eth0 rxvlan off`, or name eth0.100"),
        ("eth0", "lo", CARD, "frames of eth0.100 reach XDP without their VLAN tag"),
        ("eth0", "third", KEEPS_TAGS, "Name third in its place"),
        ("eth0", "mac0", KEEPS_TAGS, "Name mac0 in its place"),
        ("eth0", "eth4", KEEPS_TAGS, "198.18.0.1 is on eth4. Name eth4"),
        ("eth0.100", "eth0", KEEPS_TAGS, "Name eth0 in its place"),
        ("bond0", "bond0.100", KEEPS_TAGS, "Name bond0.100 in its place"),
        ("eth1", "bond0", CARD, "a member of bond0. Name bond0 in"),
        ("eth1", "bond0.100", CARD, "a member of bond0. Name bond0.100 in"),
        ("eth3", "eth3", CARD, "a member of br0. Name br0 in"),
        ("lo", "lo", CARD, "not an Ethernet interface"),
        ("eth0", "eth0", Driver { channels: Some(129), ..CARD }, "`ethtool -L eth0`"),
    ];
    for (named, holder, card, remedy) in cases {
        let refusal = plan(named, holder, card, true).unwrap_err();
        assert!(refusal.contains(remedy), "{named} for {holder}: {refusal}");
    }
}

#[test]
fn an_address_on_loopback_is_served_and_a_missing_one_is_waited_for() {
    assert_eq!(plan("eth4", "lo", CARD, true).unwrap().tags[0], Some(vec![]));
    assert_eq!(plan("eth0", "lo", KEEPS_TAGS, true).unwrap().tags[0], Some(vec![]));
    let waiting = plan("eth0", "none", CARD, true).unwrap();
    assert_eq!(waiting.tags, [None, None]);
    assert!(waiting.obstacle.unwrap().starts_with("no interface has 198.18.0.1"));
}

#[test]
fn before_linux_6_6_cards_that_merge_segments_below_the_interface_are_refused() {
    for (name, cards) in [("inner", "eth0"), ("bond0.100", "eth1, eth2"), ("br0", "eth3")] {
        let refusal = plan(name, name, CARD, false).unwrap_err();
        assert!(refusal.ends_with(&format!("gro off` for {cards}")), "{refusal}");
        plan(name, name, Driver { has_gro: false, ..CARD }, false).unwrap();
    }
    // The kernel does not merge packets (GRO) before the XDP program on the card itself.
    plan("eth0", "eth0", CARD, false).unwrap();
}

#[test]
fn the_cure_of_a_drivers_refusal_follows_its_reason_or_else_the_cards_settings() {
    let jumbo = plan("eth0", "eth0", CARD, true).unwrap();
    let merging = Plan { card_mtu: 1_500, has_lro: true, ..jumbo.clone() };
    let cases = [
        (&jumbo, "Too few queues. Add some.", "Too few queues; Add some. Try `ethtool -L eth0`"),
        (&jumbo, "LRO is on", "`ethtool -K eth0 lro off`"),
        (&jumbo, "Invalid argument", "`ip link set eth0 mtu 1500`"),
        (&merging, "Invalid argument", "`ethtool -K eth0 lro off`"),
    ];
    for (plan, reason, remedy) in cases {
        let drawback = plan.drawback("eth0", reason).unwrap();
        assert!(drawback.contains(remedy), "{drawback}");
    }
    let no_xdp = "Underlying driver does not support XDP in native mode";
    assert_eq!(jumbo.drawback("eth0", no_xdp), None, "a lower MTU would not help");
}
