//! A bug in the books of a simulated world: one order kills the process that applies it.
//! A world runs on one thread, so the bug belongs to that thread.

use gavel_types::{Command, Index, LogRecord, Nanos};
use std::cell::Cell;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Trigger {
    None,
    /// The first new order after this record.
    After(Index),
    /// This request, at whichever index it is logged.
    Request(Command),
}

thread_local! {
    static TRIGGER: Cell<Trigger> = const { Cell::new(Trigger::None) };
    /// True if the build of the running process lacks the bug.
    static IS_SPARED: Cell<bool> = const { Cell::new(false) };
    /// The record at which the running process has died.
    static FATAL: Cell<Option<LogRecord>> = const { Cell::new(None) };
}

/// False if the last bug is not cured yet.
pub(crate) fn plant_after(index: Index) -> bool {
    let is_cured = TRIGGER.get() == Trigger::None;
    if is_cured {
        TRIGGER.set(Trigger::After(index));
    }
    is_cured
}

pub(crate) fn cure() {
    TRIGGER.set(Trigger::None);
    IS_SPARED.set(false);
    FATAL.set(None);
}

/// Says whether the build of the process that runs next lacks the bug.
pub(crate) fn set_spared(is_spared: bool) {
    IS_SPARED.set(is_spared);
}

/// Notes a record that a book is about to apply.
pub(crate) fn meet(record: &LogRecord) {
    let request = Command { received: Nanos(0), ..record.command };
    let is_hit = match TRIGGER.get() {
        Trigger::None => false,
        Trigger::After(index) => record.stamp.index > index && request.enters(),
        Trigger::Request(fatal) => request == fatal,
    };
    if is_hit && !IS_SPARED.get() && !has_killed() {
        TRIGGER.set(Trigger::Request(request));
        FATAL.set(Some(*record));
    }
}

/// True if the running process has met the bug, and so must have no further effect.
pub(crate) fn has_killed() -> bool {
    FATAL.get().is_some()
}

pub(crate) fn take_fatal_record() -> Option<LogRecord> {
    FATAL.take()
}
