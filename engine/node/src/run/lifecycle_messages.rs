//! The messages of a node's recovery, shadow, restart and stop.

use crate::events::{self, Kind, event};
use gavel_pipeline::{Handles, RestartCause, ShadowNews};
use gavel_types::{Index, SymbolId};

/// Logs the problems that recovery found. Returns a summary of the snapshot and records it read.
pub(crate) fn recovered(handles: &Handles) -> String {
    // A damaged snapshot is reported even with --quiet.
    for passed in &handles.restart.passed_over {
        event!(
            SnapshotDamaged,
            "{passed}. An older one is used, or the whole log: nothing is lost. Keep the \
             file if you want to know why; the next snapshot takes its place"
        );
    }
    if let Some(segment) = handles.recovered.unprepared
        && !handles.recovered.point().is_restored()
    {
        event!(
            SegmentRemoved,
            "segment {} of the log had a wrong length. The log ends before it, and nothing \
             was in it: it was removed, and will be made again",
            segment.0
        );
    }
    day_orders(&handles.day_orders);
    let restart = &handles.restart;
    let recovered = &handles.recovered;
    let last = recovered.last.index;
    let cut = recovered.cut.as_ref().map_or_else(String::new, |cut| format!("; {cut}"));
    match restart.snapshot {
        None if last.0 == 0 => "a new log".into(),
        None => format!("{last} records of the log{cut}"),
        Some(index) => format!(
            "the snapshot of record {index}, and {} records behind it{cut}",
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
         Without trading hours no day ends by itself. End them with `gavel venue phase {first} \
         closed`, and open the symbol again with `gavel venue phase {first} \
         continuous`; or write [[hours]] into the configuration"
    );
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
            "stored reports of {sessions} sessions are lost: {why}. Unless another member has \
             them, a client that asks gets the number of the oldest available report. \
             Trading continues"
        ),
        ShadowNews::TradesLost { why } => event!(
            TradesLost,
            "stored trades are lost: {why}. A member fetches them from the others; until then \
             whoever asks for them is told so. Trading continues"
        ),
        ShadowNews::HistoryDamaged { what } => event!(
            DiskDamage,
            "{what}. A member fetches that part from the others; on a single node only a backup \
             or the archive has it. Check this disk"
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

pub(crate) fn pause_ignored() {
    event!(
        SignalIgnored,
        "Ctrl-Z does not halt a node that serves: orders go on. Ctrl-C stops it; to have the \
         terminal for yourself, start it with & at the end"
    );
}

/// Logs why the member restarts.
pub(crate) fn restarting(cause: RestartCause) {
    if cause == RestartCause::Diverged {
        return event!(Rebuilding, "this node restarts to rebuild its state from snapshot and log");
    }
    if cause == RestartCause::Snapshot {
        events::announce(Kind::SnapshotReceived, "This node restarts from the primary's snapshot.");
        return;
    }
    event!(
        RolledBack,
        "another node leads, and its log lacks records that this one had executed: any that it \
         may have acknowledged are kept in `orphans`, and this node restarts as a standby"
    );
}

/// Warns that a member stops although its disk lacks the records after `durable`, up to `last`.
pub(crate) fn unwritten(durable: Index, last: Index) {
    event!(
        StoppedUnwritten,
        "the disk has not taken records {} to {last}, and some may have been acknowledged. For \
         them this stop counts as a crash: keep the other members running, or start them first",
        durable.next()
    );
}

pub(crate) fn stopped(handles: &Handles, hot_allocations: u64) {
    let index = handles.durable.read().index;
    let text = format!(
        "Stopped. Durable up to record {index}; {hot_allocations} allocations on hot threads."
    );
    events::announce(Kind::Stopped, &text);
}
