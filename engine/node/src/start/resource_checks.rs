//! Checks a node's resource needs against the process's limits before it allocates anything.
//!
//! Inputs -> outputs: planned resources, rlimits and cgroup limits -> a refusal, or warnings.
//! Invariants: a start is refused only if it is certain to fail; risks are warnings.
//! Limits: the memory estimate is accurate to a few per cent. Open files and locked memory are
//! checked where they are used (gavel-io).
//! Not here: reading the limits (gavel-io).

use super::parser_memory_cap;
use super::validated_inputs::Start;
use gavel_book::Book;
use gavel_config::{AdminListen, ClusterSettings, Idle, Settings};
use gavel_contract::{BookPlan, Machine, Plan};
use gavel_io::resource_limits::{Bound, Confines, MemoryBound};
use gavel_io::xdp::{self, Redirect};
use gavel_pipeline::FeedHistory;

/// Memory for rings, connections, the program itself and its kernel structures (bytes).
const OTHER_BYTES: u64 = 28 << 20;
/// Address space that is reserved but hardly used: the program, stacks, huge-page padding (bytes).
/// Under an address-space limit, threads share one heap (cli.rs).
const UNUSED_BYTES: u64 = 256 << 20;
/// Threads that every node starts after this check, beside its tiles: flight recorder, segment
/// preparation, log writer (or io_uring worker), health issues, read-ahead or later the shadow, and
/// two for TLS handshakes.
const NODE_THREADS: u64 = 7;
/// The admin API's threads for connections and for handlers.
const ADMIN_THREADS: u64 = 2;
/// A member's further threads and processes: the writers of the vote file, of archives of truncated
/// records and of the member list; the disk reader for lagging peers; two for the peer network; and
/// the process that holds its memory at exit. One more thread dials each peer.
const MEMBER_THREADS: u64 = 7;
/// The archiver, and the watchers of its disk and of the log that waits for it.
const ARCHIVE_THREADS: u64 = 3;
/// For each channel of a feed: its two servers, and the maker of its snapshots.
const FEED_THREADS: u64 = 2 * 3;
/// A book's memory is extrapolated from a sample book that is smaller by this factor.
const PART: u32 = 64;

/// The resources that a node will use.
#[derive(Clone, Copy, Debug)]
struct Needs {
    memory_bytes: u64,
    /// Additional memory while a configuration file is checked or reloaded.
    parse_bytes: u64,
    threads: u64,
    /// Tiles that never sleep.
    busy: u64,
    segment_bytes: u64,
}

/// The result of the check: a refusal, and warnings.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Verdict {
    /// Why the node cannot run under these limits.
    pub(crate) refusal: Option<String>,
    /// Limits that will slow the node down or may get it killed.
    pub(crate) warnings: Vec<String>,
}

/// Compares the node's needs with this process's resource limits.
pub(crate) fn check(start: &Start) -> Verdict {
    let tiles = &start.topology.tiles;
    let plan = &start.settings.plan;
    let needs = Needs {
        memory_bytes: memory_bytes(plan) + bypass_bytes(start),
        parse_bytes: parser_memory_cap::set(&start.text, start.keys.len()),
        threads: (tiles.len() + usize::from(plan.feed.is_some())) as u64
            + other_threads(&start.settings),
        busy: tiles.iter().filter(|tile| tile.idle != Idle::Park).count() as u64,
        segment_bytes: plan.journal.segment_bytes,
    };
    let mut verdict = judge(needs, &Confines::read());
    let cluster = start.settings.cluster.as_ref();
    verdict.warnings.extend(cluster.and_then(ClusterSettings::warning));
    verdict
}

/// The number of threads that the node starts beside its tiles.
fn other_threads(settings: &Settings) -> u64 {
    let cluster = settings.cluster.as_ref();
    let has_admin = settings.admin.listen != AdminListen::Off || cluster.is_some();
    let admin = if has_admin { ADMIN_THREADS } else { 0 };
    let member = cluster.map_or(0, |cluster| MEMBER_THREADS + cluster.peers.len() as u64 - 1);
    let authenticator = settings.keys.is_some();
    let registration = settings.directory.is_some();
    let xdp = &settings.transport;
    let keeper = u64::from(xdp.orders_interface.is_some() || xdp.peers_interface.is_some());
    let feed = if settings.feed.is_some() { FEED_THREADS } else { 0 };
    let optional = keeper + feed + u64::from(authenticator) + u64::from(registration);
    let archive = if settings.archive.is_some() { ARCHIVE_THREADS } else { 0 };
    NODE_THREADS + admin + member + archive + optional
}

/// Memory of AF_XDP's frames and of the TCP stack's buffers.
fn bypass_bytes(Start { settings, redirects, .. }: &Start) -> u64 {
    let connections = settings.plan.session.connections();
    let stack = gavel_io::transport::stack_bytes(connections, settings.transport.buffer_bytes);
    let bytes = |it: &Redirect| xdp::memory_bytes(&it.interface) + it.tcp.map_or(0, |_| stack);
    redirects.iter().map(bytes).sum()
}

/// Estimates the memory that a node with this plan uses once its shadow is running.
#[must_use]
pub fn memory_bytes(plan: &Plan) -> u64 {
    let reports = plan.retransmit.pool_bytes + plan.reports.memory_bytes();
    let history = plan.feed.map_or(0, |it| it.history_messages * FeedHistory::BYTES_PER_MESSAGE);
    let tls = gavel_tls::memory_bytes(plan.session.connections() as usize);
    2 * machine_bytes(plan) + (reports + history + tls) as u64 + OTHER_BYTES
}

fn machine_bytes(plan: &Plan) -> u64 {
    // Tables have a fixed overhead and grow with their limits: two small books give both terms.
    let one = book_bytes(&plan.book, 1);
    let growth = book_bytes(&plan.book, 2).saturating_sub(one);
    one + u64::from(PART - 1) * growth + windows_bytes(&plan.book)
}

/// Refuses if a running node could be killed for loading one more copy of its state.
pub(crate) fn room_for_a_machine(plan: &Plan) -> Result<(), String> {
    let needed = machine_bytes(plan) + plan.reports.memory_bytes() as u64;
    Confines::read().memory.iter().try_for_each(|bound| has_room(needed, bound))
}

fn has_room(needed: u64, bound: &MemoryBound) -> Result<(), String> {
    let free = bound.bytes.saturating_sub(bound.used_bytes);
    if needed <= free {
        return Ok(());
    }
    let whose = &bound.whose;
    Err(format!("that takes {} MiB of memory, and {whose} has {} MiB left", mib(needed), mib(free)))
}

/// Memory of a book whose limits are `parts` / [`PART`] of those in `book`. `symbols_max` stays
/// whole, because one table grows with its product with `sessions_max`.
fn book_bytes(book: &BookPlan, parts: u32) -> u64 {
    let part = |whole: u32| whole.div_ceil(PART) * parts;
    let small = BookPlan {
        orders_max: part(book.orders_max),
        sessions_max: part(book.sessions_max),
        pages_max: part(book.pages_max),
        accounts_max: part(book.accounts_max),
        positions_max: part(book.positions_max),
        balances_max: part(book.balances_max),
        transfer_ids_max: part(book.transfer_ids_max),
        symbols: Vec::new(),
        ..book.clone()
    };
    Book::new(&small).memory_bytes() as u64 - windows_bytes(&small)
}

/// Memory of the senders' windows, which is not proportional to a limit: for each transfer, its
/// number and its outcome.
fn windows_bytes(book: &BookPlan) -> u64 {
    let limits = book.limits();
    u64::from(limits.senders_max() * limits.transfer_window()) * size_of::<[u64; 2]>() as u64
}

fn mib(bytes: u64) -> u64 {
    bytes >> 20
}

fn judge(needs: Needs, confines: &Confines) -> Verdict {
    let mut verdict = Verdict::default();
    let peak_bytes = needs.memory_bytes + needs.parse_bytes;
    let refusals = [
        confines.memory.iter().find_map(|bound| no_memory(needs.memory_bytes, bound)),
        confines.addresses.as_ref().and_then(|bound| no_addresses(peak_bytes, bound)),
        confines.threads.as_ref().and_then(|bound| no_threads(needs.threads, bound)),
        confines.file.as_ref().and_then(|bound| no_file(needs.segment_bytes, bound)),
    ];
    verdict.refusal = refusals.into_iter().flatten().next();
    if verdict.refusal.is_some() {
        return verdict;
    }
    verdict.warnings.extend(confines.memory.iter().filter_map(|b| tight(peak_bytes, b)));
    if let Some(Bound { whose, left }) = &confines.cpu_thousandths
        && *left < 1_000 * needs.busy.max(1)
    {
        let busy = needs.busy.max(1);
        verdict.warnings.push(format!(
            "{whose} gives this process {}.{:02} CPUs, and {busy} of its threads can be busy all \
             the time: the kernel will throttle it, which delays orders. Give the container at \
             least {busy} CPUs, or no quota; the topology \"shared\" needs the fewest",
            left / 1_000,
            left % 1_000 / 10
        ));
    }
    if let Some(Bound { whose, left }) = &confines.cpu_s {
        verdict.warnings.push(format!(
            "{whose} ends this process after {left} s of CPU time: set it to unlimited"
        ));
    }
    verdict
}

const LESS_MEMORY: &str =
    "or lower book.orders_max (for a new log) and retransmit.pool_mib, or feed.history_messages";

fn no_memory(needed: u64, bound: &MemoryBound) -> Option<String> {
    let most = bound.bytes.saturating_add(bound.swap_bytes);
    (bound.kills && needed > most).then(|| {
        format!(
            "this node takes about {} MiB of memory, and {} has {} MiB: it would be killed when it \
             serves. Give it more, {LESS_MEMORY}",
            mib(needed),
            bound.whose,
            mib(most)
        )
    })
}

/// A warning if memory is tight, although the node may still run.
fn tight(needed: u64, bound: &MemoryBound) -> Option<String> {
    let needs = mib(needed);
    let has = mib(bound.bytes);
    let whose = &bound.whose;
    let what = if needed > bound.bytes && !bound.kills {
        format!("{whose} throttles it beyond {has} MiB")
    } else if needed > bound.bytes {
        format!("{whose} has {has} MiB: the rest goes to the swap, and orders wait for the disk")
    } else if needed > bound.bytes.saturating_sub(bound.used_bytes) {
        let used = mib(bound.used_bytes);
        format!("{whose} has {has} MiB, of which others use {used}: one of them may be killed")
    } else {
        return None;
    };
    Some(format!(
        "this node takes about {needs} MiB of memory, and {what}. Give it more, {LESS_MEMORY}"
    ))
}

fn no_addresses(needed: u64, Bound { whose, left }: &Bound) -> Option<String> {
    let needed = needed + UNUSED_BYTES;
    (needed > *left).then(|| {
        format!(
            "this node takes about {} MiB of address space, and {whose} allows {}. Set it to \
             unlimited, {LESS_MEMORY}",
            mib(needed),
            mib(*left)
        )
    })
}

fn no_threads(needed: u64, Bound { whose, left }: &Bound) -> Option<String> {
    (needed > *left).then(|| {
        format!(
            "this node starts {needed} threads more, and {whose} allows {left}. Raise it (docker \
             --pids-limit, systemd TasksMax)"
        )
    })
}

fn no_file(needed: u64, Bound { whose, left }: &Bound) -> Option<String> {
    (needed > *left).then(|| {
        format!(
            "a segment of the log has {} KiB, and {whose} allows files of {}. Set it to unlimited",
            needed >> 10,
            left >> 10
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;
    const NEEDS: Needs = Needs {
        memory_bytes: 644 * MIB,
        parse_bytes: 0,
        threads: 9,
        busy: 5,
        segment_bytes: 64 * MIB,
    };

    fn memory(mib: u64, used: u64, swap: u64, kills: bool) -> Confines {
        let bytes = mib * MIB;
        let used_bytes = used * MIB;
        let swap_bytes = swap * MIB;
        let bound =
            MemoryBound { whose: "memory.max".into(), bytes, used_bytes, swap_bytes, kills };
        Confines { memory: vec![bound], ..Confines::default() }
    }

    fn bound(left: u64) -> Option<Bound> {
        Some(Bound { whose: "the limit".into(), left })
    }

    #[test]
    fn limits_that_are_too_low_refuse_the_start_with_their_numbers() {
        let none = Confines::default;
        for (confines, parts) in [
            (memory(400, 0, 0, true), ["644 MiB", "400 MiB", "orders_max"]),
            (memory(400, 0, 100, true), ["644 MiB", "500 MiB", "memory.max"]),
            (Confines { addresses: bound(700 * MIB), ..none() }, ["900 MiB", "700", "the limit"]),
            (Confines { threads: bound(8), ..none() }, ["9 threads", "allows 8", "TasksMax"]),
            (Confines { file: bound(MIB), ..none() }, ["65536 KiB", "files of 1024", "unlimited"]),
        ] {
            let refusal = judge(NEEDS, &confines).refusal.unwrap();
            assert!(parts.iter().all(|part| refusal.contains(part)), "{refusal}");
        }
    }

    #[test]
    fn a_member_counts_its_replication_threads_and_one_for_each_peer() {
        let peer = |id| format!("{{ id = {id}, address = 'n{id}:9020', orders = 'n{id}:9010' }}");
        let peers = [1, 2, 3].map(peer).join(", ");
        let member = format!("[cluster]\nname = 'venue'\nnode = 1\npeers = [{peers}]\n");
        let threads = |text| other_threads(&Settings::parse("a.toml", text).unwrap());
        assert_eq!(["[admin]\nlisten = 'off'", "", &member].map(threads), [7, 9, 18]);
    }

    #[test]
    fn a_feed_counts_with_its_history_and_its_servers() {
        let [off, on] =
            ["", "[feed]\nenabled = true"].map(|text| Settings::parse("a.toml", text).unwrap());
        assert_eq!(memory_bytes(&on.plan) - memory_bytes(&off.plan), 144 * MIB);
        assert_eq!(other_threads(&on) - other_threads(&off), 6);
    }

    #[test]
    fn tight_limits_cause_a_warning() {
        let none = Confines::default;
        for (confines, part) in [
            (memory(400, 0, 300, true), "goes to the swap"),
            (memory(400, 0, 0, false), "throttles it beyond 400 MiB"),
            (memory(1_000, 500, 0, true), "others use 500"),
            (Confines { cpu_thousandths: bound(1_500), ..none() }, "1.50 CPUs, and 5"),
            (Confines { cpu_s: bound(60), ..none() }, "after 60 s"),
        ] {
            let verdict = judge(NEEDS, &confines);
            assert_eq!((verdict.refusal, verdict.warnings.len()), (None, 1));
            assert!(verdict.warnings[0].contains(part), "{:?}", verdict.warnings);
        }
        let roomy = Confines { cpu_thousandths: bound(5_000), ..memory(1_000, 300, 0, true) };
        assert_eq!(judge(NEEDS, &roomy), Verdict::default());
    }

    #[test]
    fn the_memory_estimate_is_within_three_per_cent() {
        let ledger = "[book]\nbalances_max = 4000000\ntransfer_ids_max = 4000000\n";
        for text in ["", ledger, "[book]\norders_max = 65536\n", "[book]\norders_max = 3000000\n"] {
            let plan = Settings::parse("a.toml", text).unwrap().plan;
            let foreseen = memory_bytes(&plan);
            let tls = gavel_tls::memory_bytes(plan.session.connections() as usize);
            let known = plan.retransmit.pool_bytes + plan.reports.memory_bytes() + tls;
            let taken =
                2 * Book::new(&plan.book).memory_bytes() as u64 + known as u64 + OTHER_BYTES;
            let off = foreseen.abs_diff(taken) * 100 / taken;
            assert!(off <= 3, "{text:?}: foreseen {foreseen}, taken {taken}");
        }
    }
}
