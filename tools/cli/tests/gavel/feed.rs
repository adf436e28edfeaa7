//! The market data feed of real nodes, as its verbs show it.

use crate::gavel;
use crate::venue::{CONFIG, GAVEL, Venue, fill_a_segment, trade, trade_with, wait};
use gavel_client::feed::{FeedConfig, FeedEvent, Subscriber};
use gavel_lab::Signal;
use gavel_lab::cluster::{ClusterSetup, PrivateCluster};
use gavel_lab::node::{PrivateNode, Setup};
use gavel_types::FeedChannel;
use std::net::{SocketAddr, UdpSocket};
use std::process::Command;
use std::time::{Duration, Instant};

const NODES: &str = "--admin nodes/node-1,nodes/node-2,nodes/node-3";
const COIN: &str = "[[symbol]]\nid = 2\nname = 'BTC-PERPETUAL'\ntick = '0.00001'\nlot = 1\n\
    price_min = '1'\nprice_max = '900000'\nqty_max = 1000000\nqty_scale = 3\n";

pub(crate) fn venue_with_a_feed(more: &str) -> Venue {
    let venue = Venue::new();
    let feed = format!("[feed]\nenabled = true\nhistory_messages = 4096\n{more}");
    std::fs::write(venue.path("venue.toml"), format!("{CONFIG}{COIN}{feed}")).unwrap();
    venue
}

pub(crate) fn cluster(venue: &Venue) -> PrivateCluster {
    let cluster = venue.cluster(GAVEL.as_ref());
    wait("the feed has a session", || session(venue).is_some());
    cluster
}

fn session(venue: &Venue) -> Option<String> {
    let (_, shown) = venue.attempt(&format!("feed show {NODES}"));
    shown["channels"][0]["session"].as_str().map(String::from)
}

/// Runs `gavel feed read`. Returns its exit status, and its lines without numbers and times or, if
/// it fails, its standard error.
fn read(venue: &Venue, flags: &str) -> (i32, Vec<String>) {
    let line = format!("feed read {flags}");
    let ended = gavel(&venue.path(""), &line.split(' ').collect::<Vec<_>>());
    let words = |line: &str| line.split_whitespace().skip(2).collect::<Vec<_>>().join(" ");
    let lines = match ended.status.success() {
        true => String::from_utf8(ended.stdout).unwrap().lines().map(words).collect(),
        false => vec![String::from_utf8(ended.stderr).unwrap()],
    };
    (ended.status.code().unwrap(), lines)
}

#[test]
fn a_reader_reaches_the_next_session_by_a_member_that_it_did_not_know_at_its_start() {
    let venue = venue_with_a_feed("");
    let mut cluster = cluster(&venue);
    let addrs = cluster.addrs();
    refuse_this_host(&venue, &mut cluster, 2);
    let urls = |node: &str| {
        let status = venue.attempt(&format!("status --admin nodes/{node}")).1;
        status["replication"]["members"][1]["admin_url"].as_str().map(String::from)
    };
    wait("node 1 knows node 2's admin URL", || {
        urls("node-1").is_some_and(|known| Some(known) == urls("node-2"))
    });
    cluster.kill(addrs[2]).unwrap();
    let out = venue.path("read.txt");
    let mut reader = Command::new(GAVEL)
        .args(["feed", "read", "--admin"])
        .arg(venue.path("nodes/node-1"))
        .stdout(std::fs::File::create(&out).unwrap())
        .spawn()
        .unwrap();
    let sessions = || std::fs::read_to_string(&out).unwrap().matches("start of messages").count();
    wait("the reader has joined", || sessions() > 0);
    cluster.restart(addrs[2]).and_then(|()| cluster.kill(addrs[0])).unwrap();
    wait("the session ends", || venue.attempt(&format!("feed next-session {NODES}")).0 == 0);
    wait("the reader has the next session", || sessions() > 1);
    reader.kill().unwrap();
    reader.wait().unwrap();
}

#[test]
fn a_reader_that_is_stopped_while_it_is_deaf_says_that_messages_are_missing() {
    let venue = venue_with_a_feed("");
    let cluster = cluster(&venue);
    let config = cluster.feed(FeedChannel::Itch).unwrap();
    let said = venue.path("said.txt");
    let port = config.lines[0].port();
    let udp = config.rerequest[0];
    let tcp = config.glimpse[0];
    let words = format!("feed read --feed 239.195.0.9:{port} --rerequest {udp} --glimpse {tcp}");
    let mut command = Command::new(GAVEL);
    command.args(words.split(' ')).stderr(std::fs::File::create(&said).unwrap());
    let mut reader = command.spawn().unwrap();
    wait("the reader is deaf", || std::fs::read_to_string(&said).unwrap().contains("silent"));
    trade(cluster.addrs()[0], "buy 1 @ 99\n");
    Command::new("sh").args(["-c", &format!("kill {}", reader.id())]).status().unwrap();
    assert_eq!(reader.wait().unwrap().code(), Some(1));
}

#[test]
fn the_lines_a_log_and_a_file_tell_the_same_through_a_failover() {
    let venue = venue_with_a_feed("");
    let mut cluster = cluster(&venue);
    let addrs = cluster.addrs();
    let name = session(&venue);
    trade(addrs[0], "buy 10 @ 99.5\nsell 4 @ 99 ioc\nreplace 1 20 @ 100\n");
    let leads = |node: &usize| {
        let status = venue.attempt(&format!("status --admin nodes/node-{}", node + 1)).1;
        status["replication"]["primary"] == true
    };
    let primary = (0..3).rfind(leads).unwrap();
    cluster.kill(addrs[primary]).unwrap();
    trade(addrs[(primary + 1) % 3], "sell 3 @ 101\n");
    assert_eq!(session(&venue), name);
    let expected = [
        "S start of messages",
        "ACME R is instrument 1, lot 1",
        "ACME H is trading",
        "S start of system hours",
        "S start of market hours",
        "ACME A order 6 rests: buy 10 @ 99.5",
        "ACME E order 6 buys 4 @ 99.5 (trade 1)",
        "ACME U order 6 becomes order 8: 16 @ 100",
        "ACME A order 9 rests: sell 3 @ 101",
    ];
    let told = (0, expected.map(String::from).to_vec());
    assert_eq!(read(&venue, &format!("{NODES} --from-start --count 9")), told);
    let survivor = format!("nodes/node-{}", (primary + 1) % 3 + 1);
    venue.json(0, &format!("feed read {survivor} --out day.itch"));
    assert_eq!([read(&venue, &survivor), read(&venue, "day.itch")], [told.clone(), told]);
    let (_, late) = read(&venue, &format!("{NODES} --count 8"));
    assert_eq!(
        late[5..],
        [
            "ACME A order 8 rests: buy 16 @ 100",
            expected[8],
            "G end of the snapshot: message 10 is next"
        ]
    );

    venue.json(0, &format!("feed next-session {NODES}"));
    wait("another session", || session(&venue).is_some_and(|it| Some(it) != name));
    wait("the log has both", || read(&venue, &survivor).1.len() == 12 + 7);
    let files = venue.json(0, &format!("feed read {survivor} --out both.itch"))["files"].clone();
    assert_eq!((&files[0]["messages"], &files[1]["path"]), (&12.into(), &"both.itch.2".into()));
    venue.refuses(2, &format!("feed read {survivor} --out both.itch"), "cannot make both.itch");
    venue.refuses(
        2,
        &format!("feed read {survivor} --day 2001-01-01 --out old.itch"),
        "no session",
    );
    assert!(!venue.path("old.itch").exists());
    let whole = std::fs::read(venue.path("day.itch")).unwrap();
    std::fs::write(venue.path("cut.itch"), &whole[..whole.len() - 1]).unwrap();
    let (status, said) = read(&venue, "cut.itch");
    assert!(status == 1 && said[0].contains("ends within message 9"), "{said:?}");
}

#[test]
fn an_instrument_that_itch_cannot_hold_is_on_the_wide_channel_and_a_trader_sees_its_trades() {
    let venue = venue_with_a_feed("");
    let cluster = cluster(&venue);
    let admin = venue.path("nodes/node-1");
    let flags = ["--symbol", "BTC-PERPETUAL", "--admin", admin.to_str().unwrap()];
    let script = b"sell 1500 @ 250000.00001\nbuy 250 @ market\n";
    let (status, said) = trade_with(cluster.addrs()[0], &flags, script);
    assert!(status == 0 && said.contains("market: trade 1: 0.25 @ 250000.00001\n"), "{said}");
    let added = venue.json(0, &format!("venue instrument add NEW --tick 1 --dry-run {NODES}"));
    assert!(added["summary"].to_string().contains("on the channel itch"), "{added}");
    let (_, lines) = read(&venue, &format!("{NODES} --channel wide --from-start --count 7"));
    assert_eq!(lines[6], "BTC-PERPETUAL E order 6 sells 0.25 @ 250000.00001 (trade 1)");
    let (status, said) = read(&venue, "nodes/node-1 --symbol BTC-PERPETUAL");
    assert!(status == 2 && said[0].contains("the itch channel has no instrument"), "{said:?}");

    let page = cluster.with_admin(cluster.addrs()[0], |client| {
        Ok(client.send("GET /metrics", &[], "").unwrap().body)
    });
    let page = page.unwrap();
    let rules = [crate::monitoring::RULES, crate::monitoring::DASHBOARD].concat();
    let words = rules.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    for name in words.filter(|word| word.starts_with("gavel_feed_")) {
        assert!(page.contains(&format!("\n{name}{{")), "{name} is not in {page}");
    }
}

#[test]
fn a_trader_needs_only_one_channel() {
    let venue = venue_with_a_feed("wide_a = []\nwide_b = []\n");
    let cluster = cluster(&venue);
    let admin = venue.path("nodes/node-1");
    let flags = ["--admin", admin.to_str().unwrap()];
    let (status, said) = trade_with(cluster.addrs()[0], &flags, b"sell 3 @ 99\nbuy 1 @ 99\n");
    assert!(status == 0 && said.contains("market: trade 1: 1 @ 99\n"), "{said}");
}

#[test]
fn a_subscriber_that_has_missed_a_whole_session_takes_a_snapshot() {
    let venue = venue_with_a_feed("");
    let cluster = cluster(&venue);
    let mut subscriber = Subscriber::join(cluster.feed(FeedChannel::Itch).unwrap()).unwrap();
    let mut joins = Vec::new();
    for (sessions, count) in [(0, 1), (1, 2), (2, 3)] {
        (0..sessions).for_each(|_| drop(venue.json(0, &format!("feed next-session {NODES}"))));
        wait("it joins", || {
            let polled = subscriber.poll(Duration::from_millis(50), &mut |event, _| {
                if let FeedEvent::Joined { by_snapshot, .. } = event {
                    joins.push(by_snapshot);
                }
            });
            polled.is_ok() && joins.len() == count
        });
    }
    assert_eq!(joins, [true, false, true]);
}

/// Starts a subscriber that cannot join the feed, and returns the reason that it gives.
fn obstacle(config: FeedConfig) -> String {
    let mut subscriber = Subscriber::join(config).unwrap();
    wait("the subscriber knows its obstacle", || {
        subscriber.poll(Duration::from_millis(50), &mut |event, _| panic!("{event:?}")).unwrap();
        subscriber.obstacle().is_some()
    });
    subscriber.obstacle().unwrap().into()
}

#[test]
fn a_node_that_may_be_out_of_date_gives_no_snapshot() {
    let venue = venue_with_a_feed("");
    let mut cluster = cluster(&venue);
    let mut config = cluster.feed(FeedChannel::Itch).unwrap();
    config.glimpse.truncate(1);
    cluster.addrs()[1..].iter().for_each(|addr| cluster.kill(*addr).unwrap());
    wait("node 1 is cut off", || venue.attempt("venue summary --admin nodes/node-1").0 != 0);
    wait("it refuses without waiting for a primary", || {
        let began = Instant::now();
        assert!(obstacle(config.clone()).contains("out of date"));
        began.elapsed() < Duration::from_secs(1)
    });
}

#[test]
fn a_standby_without_a_feed_warns_and_a_replay_tells_that_it_has_led() {
    let venue = venue_with_a_feed("");
    let mut cluster = cluster(&venue);
    let file = venue.path("nodes/node-3.toml");
    let addr = cluster.addrs()[2];
    let mut keys: toml::Table = std::fs::read_to_string(&file).unwrap().parse().unwrap();
    keys.remove("feed");
    std::fs::write(&file, keys.to_string()).unwrap();
    cluster.kill(addr).unwrap();
    trade(cluster.addrs()[0], "buy 1 @ 99\n");
    cluster.restart(addr).unwrap();
    crate::disks::advice(&venue.path("nodes/node-3"), "feed_off");
    crate::members::operate(&venue.path(""), "transfer nodes --to 3");
    wait("a replay tells", || {
        trade(addr, "buy 1 @ 99\n");
        let (status, said) = read(&venue, "nodes/node-3");
        status == 1 && said[0].contains("INCOMPLETE: the feed was switched off")
    });
}

/// Restarts a node with `feed.networks` that leave 127.0.0.1 out.
fn refuse_this_host(venue: &Venue, cluster: &mut PrivateCluster, node: usize) {
    let file = venue.path(&format!("nodes/node-{node}.toml"));
    let addr = cluster.addrs()[node - 1];
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, text.replace("127.0.0.1/8", "127.0.0.2/32")).unwrap();
    cluster.kill(addr).and_then(|()| cluster.restart(addr)).unwrap();
}

#[test]
fn a_host_outside_the_feeds_networks_gets_no_answer() {
    let venue = venue_with_a_feed("");
    let mut cluster = cluster(&venue);
    let config = cluster.feed(FeedChannel::Itch).unwrap();
    let name = session(&venue).unwrap();
    let mut mixed = config.clone();
    mixed.channel = FeedChannel::Wide;
    assert!(obstacle(mixed).contains("not of the channel wide"));

    refuse_this_host(&venue, &mut cluster, 1);
    let request = [name.as_bytes(), &1_u64.to_be_bytes(), &1_u16.to_be_bytes()].concat();
    let is_answered = |from: &str, server: SocketAddr| {
        let socket = UdpSocket::bind((from, 0)).unwrap();
        socket.set_read_timeout(Some(Duration::from_millis(200))).unwrap();
        socket.send_to(&request, server).unwrap();
        socket.recv(&mut [0; 1_500]).is_ok()
    };
    wait("a listed host is answered", || is_answered("127.0.0.2", config.rerequest[0]));
    assert!(!is_answered("127.0.0.1", config.rerequest[0]));
    let alone =
        FeedConfig::new(config.lines.clone(), config.rerequest, config.glimpse[..1].to_vec());
    assert!(obstacle(alone).contains("feed.networks"));
}

#[test]
fn a_days_file_is_incomplete_if_the_folder_lacks_the_beginning_of_its_session() {
    let venue = venue_with_a_feed("");
    let dir = Some(venue.path("nodes"));
    let config = Some(venue.path("venue.toml"));
    let setup = ClusterSetup { nodes: 1, ack: "quorum".into(), dir, config };
    let mut cluster =
        PrivateCluster::start_with(GAVEL.as_ref(), &setup, None, "retain_mib = 0\n").unwrap();
    let shown =
        || venue.attempt("feed show --admin nodes/node-1").1["channels"][0]["session"].clone();
    wait("the feed has a session", || shown().is_string());
    let addr = cluster.addrs()[0];
    let name = shown().as_str().unwrap().to_owned();
    wait("the first segment is recycled", || {
        fill_a_segment(addr);
        venue.snapshot("nodes/node-1", || cluster.signal(addr, Signal::USR1).unwrap());
        !venue.path("nodes/node-1/wal-0000000000000001.seg").exists()
    });
    let day = format!("20{}-{}-{}", &name[..2], &name[2..4], &name[4..6]);
    let read = venue.json(1, &format!("feed read nodes/node-1 --day {day} --out day.itch"));
    assert!(read["missing"].to_string().contains("lacks the session up to record"), "{read}");
}

// SAFETY 16.
#[test]
fn a_member_of_a_replaced_history_serves_no_reader() {
    let venue = venue_with_a_feed("");
    let mut cluster = cluster(&venue);
    wait("all have the session", || venue.attempt("cluster verify nodes --wait 30").0 == 0);
    let addrs = cluster.addrs();
    let mut config = cluster.feed(FeedChannel::Itch).unwrap();
    config.glimpse.truncate(1);
    let position = gavel_lab::feed::join(config.clone()).unwrap().position();
    assert!(position.is_some(), "node 1 gives snapshots before the switch");
    let name = session(&venue).unwrap();
    cluster.kill(addrs[2]).unwrap();
    addrs[..2].iter().for_each(|addr| cluster.suspend(*addr).unwrap());
    venue.json(0, "cluster switch-site nodes/node-3 --name private --open");
    addrs[..2].iter().for_each(|addr| cluster.signal(*addr, gavel_lab::Signal::CONT).unwrap());
    cluster.restart(addrs[2]).unwrap();
    crate::disks::advice(&venue.path("nodes/node-1"), "two_histories");
    let refusal = venue.json(1, "venue book 1 --admin nodes/node-1");
    assert!(refusal.to_string().contains("two_histories"), "{refusal}");
    let request = [name.as_bytes(), &1_u64.to_be_bytes()[..], &1_u16.to_be_bytes()[..]].concat();
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let unknown = || {
        let shown = venue.attempt("status --admin nodes/node-1").1;
        shown["feed"]["channels"][0]["requests"]["unknown"].as_u64()
    };
    let before = unknown();
    socket.send_to(&request, config.rerequest[0]).unwrap();
    wait("node 1 denies message 1", || unknown() > before);
    let mut subscriber = Subscriber::join(config).unwrap();
    wait("node 1 refuses a snapshot", || {
        subscriber.poll(Duration::ZERO, &mut |_, _| {}).unwrap();
        assert!(subscriber.position().is_none());
        subscriber.obstacle().is_some_and(|why| why.contains("no session"))
    });
}

#[test]
fn a_replay_of_a_day_tells_of_trades_before_the_feed_was_switched_on() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    trade(node.addr(), "sell 1 @ 5\nbuy 1 @ 5\n");
    let day = venue.json(0, "venue trades --admin data")["trades"][0]["day"].clone();
    node.stop().unwrap();
    let feed = "[feed]\nenabled = true\nhistory_messages = 4096\n";
    std::fs::write(venue.path("venue.toml"), format!("{CONFIG}{feed}")).unwrap();
    let data = Some(venue.path("data"));
    let config = Some(venue.path("venue.toml"));
    let setup = Setup { data, config, reuses_log: true, ..Setup::default() };
    let _node = PrivateNode::start_as(GAVEL.into(), &setup).unwrap();
    wait("a replay tells", || {
        let (status, said) = read(&venue, &format!("data --day {}", day.as_str().unwrap()));
        status == 1 && said[0].contains("INCOMPLETE: the feed was switched on")
    });
}

#[test]
fn a_reader_keeps_a_renamed_instrument_on_the_wide_channel_and_warns_on_itch() {
    let venue = venue_with_a_feed("");
    let mut node = venue.node("data");
    wait("the feed has begun", || read(&venue, "data --symbol ACME").0 == 0);
    venue.json(0, "venue instrument change BTC-PERPETUAL --name BTC-OLD --admin data");
    venue.json(0, "venue instrument change ACME --name BTC-PERPETUAL --admin data");
    trade(node.addr(), "sell 1 @ 5\n");
    node.stop().unwrap();
    let said = read(&venue, "data --channel wide --symbol BTC-PERPETUAL").1.join("\n");
    assert!(said.contains("BTC-OLD R is instrument 2") && !said.contains("instrument 1"), "{said}");
    let ended = gavel(&venue.path(""), &["feed", "read", "data", "--symbol", "ACME"]);
    assert!(String::from_utf8_lossy(&ended.stderr).contains("delisted or renamed"), "{ended:?}");
}

#[test]
fn a_contract_that_is_listed_during_the_session_is_read_with_its_terms_and_no_warning() {
    let venue = venue_with_a_feed("");
    let node = venue.node("data");
    wait("the feed has begun", || read(&venue, "data --symbol ACME").0 == 0);
    let terms = "--ticks rts11-1 --price-min=-500 --currency EUR";
    venue.json(0, &format!("venue instrument add POWER {terms} --admin data"));
    trade(node.addr(), "symbol POWER\nbuy 1 @ -5\n");
    let line = "feed read data --channel wide --symbol POWER --out power";
    let ended = gavel(&venue.path(""), &Vec::from_iter(line.split(' ')));
    assert!(!String::from_utf8_lossy(&ended.stderr).contains("does not list"), "{ended:?}");
    let lines = read(&venue, "power --channel wide").1;
    assert_eq!(
        lines[4..6],
        ["POWER - currency EUR, a table of 19 ticks", "POWER - tick 0.0005 from 0"]
    );
    assert!(lines.last().unwrap().ends_with("rests: buy 1 @ -5"), "{lines:?}");
}
