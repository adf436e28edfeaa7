//! A node's status as lines for a terminal of 80 columns, the most urgent first.

use crate::admin_api::print::session_state;
use crossterm::style::{Color, StyledContent, Stylize};
use gavel_api::model::{AssetTotals, OrderPort, Replication, Session, Severity, Status};
use gavel_text::printable;
use gavel_types::Term;
use indicatif::{HumanBytes, HumanCount};

const BAR_COLUMNS: f64 = 24.0;
const ASSETS_SHOWN_MAX: usize = 6;

pub(super) type Line = StyledContent<String>;
type Lines = Vec<Line>;

/// What `gavel status` prints.
pub(super) fn summary(status: &Status) -> Lines {
    let port = status.order_port.as_ref().map(order_port).unwrap_or_default();
    let gap = vec![String::new().stylize()];
    [verdict(status), gap, figures(status), port, peers(&status.replication)].concat()
}

fn order_port(OrderPort { fingerprint, plaintext_keys }: &OrderPort) -> Lines {
    const NAMED_MAX: usize = 8;
    let mut lines = Vec::from_iter(fingerprint.as_ref().map(|it| format!("Fingerprint  {it}")));
    if !plaintext_keys.is_empty() {
        let mut names = plaintext_keys[..plaintext_keys.len().min(NAMED_MAX)].join(", ");
        if let rest @ 1.. = plaintext_keys.len().saturating_sub(NAMED_MAX) {
            names += &format!(" and {rest} more (`gavel venue key show`)");
        }
        lines.push(format!("Plain text   allowed for the keys {names}"));
    }
    lines.iter().map(|line| printable(line).stylize()).collect()
}

/// What `gavel top` shows, with the lines about the market.
pub(super) fn whole(status: &Status, market: Lines) -> Lines {
    [summary(status), market, stages(status), sessions(&status.venue.busiest_sessions)].concat()
}

pub(super) fn banner(word: &'static str, color: Color, text: &str) -> Line {
    format!("{word}  {}", printable(text)).with(color).reverse().bold()
}

fn verdict(status: &Status) -> Lines {
    let view = &status.replication;
    let look = |severity| match severity {
        None => ("HEALTHY", Color::Green),
        Some(Severity::Warning) => ("NEEDS ATTENTION", Color::Yellow),
        Some(Severity::Critical) => ("CRITICAL", Color::Red),
    };
    let own = view.node;
    let leadership = match view.leader {
        _ if view.cluster.is_none() => "This single node is the primary.".into(),
        _ if view.member(own).is_some_and(|it| it.state == "removed") => {
            format!("This is node {own}, a former member.")
        }
        None => format!("No primary. This is node {own}."),
        Some(leader) if leader != own => {
            format!("Node {leader} is the primary. This is node {own}, a standby.")
        }
        Some(_) if view.primary => format!("Node {own} (this node) is the primary."),
        Some(_) => format!("Node {own} (this node) is taking over."),
    };
    let (word, color) = look(status.issues.first().map(|issue| issue.severity));
    let mut lines = vec![banner(word, color, &leadership)];
    for issue in &status.issues {
        let text = printable(&format!("! {issue}"));
        lines.push(text.with(look(Some(issue.severity)).1).bold());
    }
    lines
}

fn figures(
    Status { replication: view, rates, venue, storage, rings, archive, feed, .. }: &Status,
) -> Lines {
    let mut lines = Vec::new();
    let mut add =
        |label: &str, text: String| lines.push(format!("{label:9}{}", printable(&text)).stylize());
    if let Some(name) = &view.cluster {
        add(
            "Cluster",
            format!("{name}: {}, term {}, ack {}", view.role, Term(view.term), view.ack),
        );
    }
    let [orders, trades, rejects] = [rates.orders_per_s, rates.trades_per_s, rates.rejects_per_s]
        .map(|rate| HumanCount(rate.round() as u64));
    add("Rates", format!("{orders} orders/s, {trades} trades/s, {rejects} rejects/s"));
    let live = HumanCount(venue.orders);
    let connected = venue.sessions_connected;
    let known = connected + venue.sessions_disconnected;
    add("Venue", format!("{live} live orders, {connected} of {known} sessions connected"));
    for asset in venue.ledger.assets.iter().take(ASSETS_SHOWN_MAX) {
        let AssetTotals { name, supply, fees, reserved, owed, .. } = asset;
        add(
            "Asset",
            format!("{name}: supply {supply}, fees {fees}, reserved {reserved}, owed {owed}"),
        );
    }
    if let rest @ 1.. = venue.ledger.assets.len().saturating_sub(ASSETS_SHOWN_MAX) {
        add("Asset", format!("and {rest} more: see `gavel ledger asset list`"));
    }
    let [last, commit, applied] =
        [view.last_index, view.commit_index, view.applied_index].map(HumanCount);
    add("Log", format!("last {last}, committed {commit}, applied {applied}"));
    let free = HumanBytes(storage.disk_free_bytes);
    let size = HumanBytes(storage.disk_size_bytes);
    let snapshot =
        storage.snapshot_age_seconds.map(|age| format!("snapshot {} ago", duration(age * 1e6)));
    let write = duration(rates.wal_write_us);
    let snapshot = snapshot.unwrap_or("no snapshot".into());
    add("Disk", format!("{free} free of {size}, write {write}, {snapshot}"));
    if let Some(archive) = archive {
        let index = HumanCount(archive.index);
        let lag = HumanCount(archive.lag_entries);
        add("Archive", format!("up to record {index}, {lag} to go, {} gaps", archive.gaps));
    }
    if let Some(feed) = feed {
        let channels = feed.channels.iter().map(|it| match &it.session {
            Some(session) => format!("{} {session} at {}", it.channel, HumanCount(it.next)),
            None => format!("{} without a session", it.channel),
        });
        add("Feed", channels.collect::<Vec<_>>().join(", "));
    }
    let rings = rings.iter().map(|ring| {
        let reader = ring.name.rsplit('_').next().unwrap_or_default();
        format!("to {reader} {}%", 100 * ring.used_slots / ring.depth_slots.max(1))
    });
    add("Rings", rings.collect::<Vec<_>>().join(", "));
    lines
}

fn peers(view: &Replication) -> Lines {
    let row =
        |[node, state, behind, lag]: [&str; 4]| format!("{node:9}{state:11}{behind:>16}{lag:>12}");
    let peer = |node: u8, state, entries, seconds: f64| {
        let behind = HumanCount(entries).to_string();
        let lag = duration(seconds * 1e6);
        row([&node.to_string(), state, &behind, &lag]).stylize()
    };
    let mut lines: Lines = view
        .peers
        .iter()
        .map(|each| match (each.reachable, each.voter) {
            (false, _) => peer(each.node, "DOWN", each.lag_entries, each.lag_seconds).red(),
            _ if !each.failed_duties.is_empty() => {
                peer(each.node, "UNHEALTHY", each.lag_entries, each.lag_seconds).red()
            }
            (true, true) => peer(each.node, "standby", each.lag_entries, each.lag_seconds),
            (true, false) => peer(each.node, "learner", each.lag_entries, each.lag_seconds),
        })
        .collect();
    if view.role == "follower" {
        lines.push(peer(view.node, "this node", view.queue_entries, view.lag_seconds));
    }
    section(row(["NODE", "STATE", "RECORDS BEHIND", "LAG"]), lines)
}

fn stages(status: &Status) -> Lines {
    let head = format!(
        "{:12}{:>9}{:>9}{:>9}{:>9}  SHARE OF THE MEAN",
        "STAGE", "MEAN", "P50", "P99", "P99.9"
    );
    let Some((total, stages)) =
        status.latency.split_first().filter(|(total, _)| total.requests > 0)
    else {
        return section(
            head,
            vec![
                String::from("This node has answered no orders in the last 10 seconds.").stylize(),
            ],
        );
    };
    let lines = stages.iter().chain([total]).map(|stage| {
        let times = [stage.mean_us, stage.p50_us, stage.p99_us, stage.p999_us];
        let text = format!(
            "{:12}{}",
            printable(&stage.stage),
            times.map(|us| format!("{:>9}", duration(us))).concat()
        );
        if stage.stage == total.stage {
            return text.bold();
        }
        let share = (stage.mean_us / total.mean_us).min(1.0);
        let bar = "━".repeat((share * BAR_COLUMNS).round() as usize);
        format!("{text}  {:3.0}% {bar}", share * 100.0).stylize()
    });
    section(head, lines.collect())
}

fn sessions(sessions: &[Session]) -> Lines {
    let row = |[slot, state, orders, messages, name]: [&str; 5]| {
        format!("{slot:9}{state:11}{orders:>9}{messages:>13}  {name}")
    };
    let lines = sessions.iter().map(|session| {
        let [orders, messages] =
            [session.orders.into(), session.messages_in].map(|n| HumanCount(n).to_string());
        let name = printable(session.name.as_ref().unwrap_or(&session.id));
        row([&session.slot.to_string(), session_state(session), &orders, &messages, &name])
            .stylize()
    });
    section(row(["SESSION", "STATE", "ORDERS", "MESSAGES", "NAME"]), lines.collect())
}

fn section(head: String, mut lines: Lines) -> Lines {
    if !lines.is_empty() {
        lines.insert(0, head.reverse());
    }
    lines
}

fn duration(us: f64) -> String {
    let units = [(864e8, "d"), (36e8, "h"), (6e7, "min"), (1e6, "s"), (1e3, "ms")];
    let (size, unit) = units.into_iter().find(|(size, _)| us >= *size).unwrap_or((1.0, "µs"));
    match us / size {
        0.0 => "-".into(),
        value => format!("{value:.0$} {unit}", usize::from(value < 10.0)),
    }
}
