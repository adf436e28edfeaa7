//! The node's terminal messages.

use crate::cli::Start;
use crate::events::{self, Kind};
use gavel_config::Idle;
use gavel_contract::MemoryLine;
use gavel_io::memory::MemoryFault;
use gavel_io::storage::Keeps;
use gavel_pipeline::{Handles, RestartCause, ShadowNews, StartTimes};
use gavel_types::{Nanos, SymbolId};
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

/// Logs a step of a start or a stop: on standard output, as text.
macro_rules! tell {
    ($kind:ident, $($words:tt)*) => { events::announce(Kind::$kind, &format!($($words)*)) };
    ($($words:tt)*) => { tell!(Startup, $($words)*) };
}

/// Logs an event of a [`Kind`].
macro_rules! event {
    ($kind:ident, $($words:tt)*) => {
        $crate::events::emit($crate::events::Kind::$kind, &format!($($words)*))
    };
}
pub(crate) use event;

/// How the log is made durable, as the store chose it.
pub(crate) struct Mode {
    pub(crate) name: &'static str,
    pub(crate) notes: Vec<String>,
    /// Whether the disk keeps written data across a power loss or a reboot.
    pub(crate) keeps: Keeps,
}

/// Logs warnings about the order address and about ambiguous paths.
pub(crate) fn notes(start: &Start) {
    crate::member::setup::warn_of_address(start);
    for note in &start.notes {
        event!(PathAmbiguous, "{note}");
    }
}

pub(crate) fn opening(start: &Start) {
    notes(start);
    let settings = &start.settings;
    tell!("Gavel {}: one durable node", env!("CARGO_PKG_VERSION"));
    let directory = &settings.data_dir;
    match directory.canonicalize() {
        Ok(real) if real != *directory => {
            tell!("  log         {}, which is {}", directory.display(), real.display());
        }
        _ => tell!("  log         {}", directory.display()),
    }
    let tiles = start.topology.tiles.iter().map(|tile| {
        let idle = match tile.idle {
            Idle::Spin => "spins",
            Idle::Yield => "yields",
            Idle::Park => "parks",
        };
        format!("{} ({}; {idle} when idle)", tile.name, tile.agents.join(" "))
    });
    let tiles: Vec<String> = tiles.collect();
    tell!("  topology    {}: {}", start.topology.name, tiles.join(", "));
    tell!("  symbols     {}", settings.plan.book.symbols.len());
}

/// Prints a line for each host setting that is not tuned.
pub(crate) fn not_tuned(wrong: &[String]) {
    for what in wrong {
        tell!("  not tuned   {what}");
    }
}

pub(crate) fn recovered(handles: &Handles) {
    // A damaged snapshot is reported even with --quiet.
    for passed in &handles.restart.passed_over {
        event!(
            SnapshotDamaged,
            "{passed}. An older one is used, or the whole log: nothing is lost. Keep the \
             file if you want to know why; the next snapshot takes its place"
        );
    }
    if let Some(segment) = handles.recovered.unprepared {
        event!(
            SegmentRemoved,
            "segment {} of the log had a wrong length. The log ends before it, and nothing \
             was in it: it was removed, and will be made again",
            segment.0
        );
    }
    day_orders(&handles.day_orders);
    let (restart, recovered) = (&handles.restart, &handles.recovered);
    let last = recovered.last.index;
    let cut = recovered.cut.as_ref().map_or_else(String::new, |cut| format!("; {cut}"));
    match restart.snapshot {
        None if last.0 == 0 => tell!("  recovery    a new log"),
        None => tell!("  recovery    {last} records of the log{cut}"),
        Some(index) => tell!(
            "  recovery    the snapshot of record {index}, and {} records behind it{cut}",
            last.0 - index.0
        ),
    }
}

/// Most symbols that the warning about Day orders lists.
const SYMBOLS_NAMED_MAX: usize = 8;

/// Warns of Day orders from earlier days, even with --quiet: an operator must end them.
fn day_orders(left: &[(SymbolId, u64)]) {
    let Some((first, _)) = left.first() else { return };
    let orders: u64 = left.iter().map(|(_, orders)| orders).sum();
    let named = left.iter().take(SYMBOLS_NAMED_MAX).map(|(symbol, _)| symbol.to_string());
    let named = named.collect::<Vec<_>>().join(", ");
    let more = match left.len().saturating_sub(SYMBOLS_NAMED_MAX) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    event!(
        DayOrdersLeft,
        "Day orders of earlier days that are live: {orders}, in symbols {named}{more}. \
         Without trading hours no day ends by itself. End them with `gavel steer phase --symbol \
         {first} closed`, and open the symbol again with `gavel steer phase --symbol {first} \
         continuous`; or write [[hours]] into the configuration"
    );
}

pub(crate) fn memory(lines: &[MemoryLine], locked: &Result<(), MemoryFault>) {
    let mib = |bytes: usize| bytes as f64 / f64::from(1 << 20);
    let total: usize = lines.iter().map(|line| line.bytes).sum();
    tell!("  memory      {:.1} MiB; the hot path's share is allocated now", mib(total));
    for line in lines {
        tell!("    {:>9.1} MiB  {}", mib(line.bytes), line.what);
    }
    if let Err(why) = locked {
        tell!("    not locked: {why}");
    }
}

/// How long a start took, as the process saw it.
pub(crate) struct Times {
    pub(crate) whole: Duration,
    pub(crate) opening: Duration,
    pub(crate) locking: Duration,
}

pub(crate) fn serving(
    start: &Start,
    address: SocketAddr,
    mode: &Mode,
    stages: &StartTimes,
    times: &Times,
) {
    // Storage that can lose orders is reported even with --quiet.
    match &mode.keeps {
        Keeps::All => {}
        Keeps::UntilCrash(why) => event!(
            NotDurable,
            "NOT DURABLE when this host loses power: {why}. Orders that were acknowledged \
             last may be lost then"
        ),
        Keeps::UntilRestart(why) => event!(
            NotDurable,
            "NOT DURABLE: {why}. Every order is lost at the next restart of this host; give \
             the node a directory on a disk (--data)"
        ),
    }
    let ms = |nanos: Nanos| nanos.0 as f64 / 1e6;
    tell!(
        "  serving in  {:.0} ms: {:.0} opening files, {:.0} allocating memory, {:.0} reading the \
         snapshot, {:.0} restoring its state, {:.0} replaying the log, {:.0} locking memory",
        times.whole.as_secs_f64() * 1e3,
        times.opening.as_secs_f64() * 1e3,
        ms(stages.memory),
        ms(stages.reading),
        ms(stages.restoring),
        ms(stages.replaying),
        times.locking.as_secs_f64() * 1e3,
    );
    tell!("  durable by  {}", mode.name);
    for note in &mode.notes {
        tell!("    {note}");
    }
    match mode.keeps {
        _ if start.settings.cluster.is_some() => {
            let data = start.settings.data_dir.display();
            tell!("  acknowledges by its cluster's rule: see `gavel cluster status {data}`");
        }
        Keeps::All => tell!("  acknowledges when durable here (rule: local)"),
        _ => {
            tell!("  acknowledges when written here (rule: local), which is not durable: see above")
        }
    }
    if events::is_json() {
        return tell!(Serving, "Serving orders on {address}.");
    }
    // Printed last and set apart, so that the address stays on the screen below the details.
    tell!("");
    tell!(Serving, "Serving orders on {address}. Ctrl-C stops.");
    tell!("Next, see a trade from another terminal:");
    tell!("  cargo run --release -p gavel-client --example trade -- {address}");
}

/// Logs an event from the shadow. Failures are printed even with --quiet.
pub(crate) fn shadow(news: &ShadowNews) {
    let mib = |bytes: u64| bytes as f64 / f64::from(1 << 20);
    match news {
        ShadowNews::Snapshot { index, raw_bytes, file_bytes } => event!(
            Snapshot,
            "snapshot of record {index}: {:.1} MiB, {:.1} MiB on the disk",
            mib(*raw_bytes),
            mib(*file_bytes)
        ),
        ShadowNews::AlreadyThere { index } => {
            event!(Snapshot, "the newest snapshot, of record {index}, is already up to date");
        }
        ShadowNews::GaveUp { index, why, retry_ms } => event!(
            SnapshotFailed,
            "no snapshot of record {index}: {why}. Orders go on; the log is kept. It is \
             tried again in {retry_ms} ms"
        ),
        ShadowNews::ReportsLost { sessions, why } => event!(
            ReportsLost,
            "stored reports of {sessions} sessions are lost: {why}. A client that asks for them \
             gets the number of the oldest available report. Trading continues"
        ),
        ShadowNews::Damaged { what } => event!(
            DiskDamage,
            "{}. The state in memory is sound, and a new snapshot will take the place of what is \
             damaged. Check this disk",
            what.trim_end_matches('.')
        ),
        ShadowNews::DamageRepaired { index } => event!(
            DiskDamageRepaired,
            "the damage is repaired: starts and joining members now begin with the snapshot of \
             record {index}"
        ),
        ShadowNews::Litter { what } => event!(CleanupFailed, "beside the log: {what}"),
        ShadowNews::Diverged { index, what } => {
            event!(Diverged, "at record {index} {what}. This node repairs itself; test its memory")
        }
        ShadowNews::PeerDiverged { node, index, what } => {
            event!(PeerDiverged, "at record {index} node {node} differs from this node in {what}")
        }
        ShadowNews::Repaired { index } => event!(
            Repaired,
            "the executor goes on from the shadow's state at record {index}; a round verifies it"
        ),
        ShadowNews::Stopped { why } => event!(
            SnapshotsStopped,
            "SNAPSHOTS STOPPED: {why}. Orders go on; the log grows, and no stored reports \
             are sent. Check the disk, then restart at a time of your choice"
        ),
    }
}

pub(crate) fn keys_read_again(path: &Path, count: usize) {
    event!(
        Reloaded,
        "{count} keys are read from {}. Connections whose key is gone or may do less are \
         ended. Other changes, except in [admin] and the cluster key, are read at the next start",
        path.display()
    );
}

pub(crate) fn nothing_read_again() {
    event!(
        Reloaded,
        "SIGHUP: the node goes on. Except for [admin] and the cluster key, its configuration is \
         read at the next start; SIGTERM stops it"
    );
}

pub(crate) fn no_pause() {
    event!(
        SignalIgnored,
        "Ctrl-Z does not halt a node that serves: orders go on. Ctrl-C stops it; to have the \
         terminal for yourself, start it with & at the end"
    );
}

/// Logs why the member restarts.
pub(crate) fn begins_anew(cause: Option<RestartCause>) {
    if cause == Some(RestartCause::Diverged) {
        return event!(Rebuilding, "this node restarts to rebuild its state from snapshot and log");
    }
    if cause == Some(RestartCause::Snapshot) {
        tell!(SnapshotReceived, "This node restarts from the primary's snapshot.");
        return;
    }
    event!(
        RolledBack,
        "another node leads, and its log lacks records that this one had executed: they are kept \
         in `orphans`, and this node restarts as a standby"
    );
}

pub(crate) fn stopping() {
    tell!(Stopping, "Stopping: telling clients.");
}

pub(crate) fn stopped(handles: &Handles, hot_allocations: u64) {
    tell!(
        Stopped,
        "Stopped. Durable up to record {}; {hot_allocations} allocations on hot threads.",
        handles.durable.read().index
    );
}
