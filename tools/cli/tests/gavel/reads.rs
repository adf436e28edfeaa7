//! Books, orders and sessions, read on every node of a cluster.

use crate::rule::{cluster, leader, trade, wait};
use crate::{gavel, gavel_json, place};
use serde_json::json;
use std::io::Write;
use std::net::TcpStream;

// SAFETY 9.
#[test]
fn any_node_shows_what_was_acknowledged_and_a_lone_one_only_if_stale_will_do() {
    let place = place();
    let mut nodes = cluster(place.path(), "local");
    let read = |node: u8, words: &str| {
        let words = format!("venue {words} --admin nodes/node-{node}");
        gavel_json(place.path(), &words.split(' ').collect::<Vec<_>>())
    };
    // A busy host may refuse a read, but never answers it wrongly.
    let answer = |node, words: &str| {
        wait(words, &mut || Some(read(node, words).1).filter(|it| it["status"] != 503))
    };
    for node in 1..=3 {
        trade(nodes.addrs(), node, 4);
        let book = answer(node, "book GVL1");
        let qty = 10 * node;
        let decimal = (10 * node).to_string();
        assert_eq!(book["bids"], json!([{ "price": "0.001", "qty": qty, "qty_decimal": decimal }]));
        let session = &answer(node, "sessions")["sessions"][usize::from(node) - 1];
        assert_eq!(session["orders"], 4);
        let order = answer(node, &format!("order {} 3", session["id"].as_str().unwrap()));
        assert_eq!((&order["status"], &order["leaves_qty"]), (&json!("new"), &json!(3)));
    }
    for words in ["book NONE", "book 99", "order 0 5", "order 4000000 1", "order x 1"] {
        assert_eq!(answer(2, words)["status"], 404, "{words}");
    }
    assert_eq!(read(2, "book 1 --depth 65").0, 2);
    let primary = wait("a primary cancels", &mut || {
        let serves = leader(&nodes);
        let (primary, ..) = nodes.nodes().find(|node| node.1 == serves)?;
        (read(primary, "mass-cancel --session 0").0 == 0).then_some(primary)
    });
    let standby = primary % 3 + 1;
    assert_eq!(answer(standby, "order 0 3")["status"], "canceled");

    let others: Vec<_> = nodes.nodes().filter(|node| node.0 != standby).collect();
    others.iter().for_each(|node| nodes.kill(node.1).unwrap());
    // The standby may have won an election and a lease between the two kills.
    let (code, refusal) =
        wait("it refuses", &mut || Some(read(standby, "book 1")).filter(|it| it.0 != 0));
    assert_eq!((code, &refusal["code"]), (1, &json!("not_current")));
    let data = format!("nodes/node-{standby}");
    let stale = gavel(place.path(), &["venue", "book", "1", "--stale", "--admin", &data]).stdout;
    assert!(String::from_utf8(stale).unwrap().contains("20   0.001"));

    // Each of these reads holds its lane for two seconds, and more wait than a verb could.
    let url = std::fs::read_to_string(place.path().join(&data).join("admin.url")).unwrap();
    let waiting = [(); 24].map(|()| {
        let mut socket = TcpStream::connect(url.trim().trim_start_matches("http://")).unwrap();
        socket.write_all(b"GET /admin/book/GVL1 HTTP/1.0\r\n\r\n").unwrap();
        socket
    });
    let status = gavel_json(place.path(), &["cluster", "status", &data]).1;
    assert_eq!(status["nodes"][0]["node"], standby, "{status}");
    drop(waiting);

    // A member that runs and gives no status may be stale.
    std::fs::remove_file(place.path().join(&data).join("admin.sock")).unwrap();
    let backup = gavel(place.path(), &["data", "backup", &data, "backup"]);
    assert_eq!(backup.status.code(), Some(1), "{backup:?}");
}
