//! The pieces in which the fast book does a record's work, so that it can pause between them.

#[cfg(doc)]
use super::Book;
use crate::admin::redefine_instrument::Redefinition;
use crate::admin::symbol_move::Handover;
use crate::auction::phase_change::Change;
use crate::matching::all_or_none::AonMatch;
use crate::matching::all_or_none_retry::AonRetry;
use crate::matching::sweep::Sweep;
use crate::quotes::entry::Quoting;
use crate::scheduler::work_budget::TimerStage;
use crate::tables::book_and_ladder_ids::BookIndex;
use gavel_types::DefineSymbol;

/// The unfinished work of the current record.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Task {
    /// The orders that are due expire, and the symbol of the held record does some of its work.
    Begin,
    /// The held record's command runs.
    Command,
    /// A timer record goes on with the work that earlier records have left.
    Timer(TimerStage),
    /// An entry of a mass quote goes on with its next side.
    Quote(Quoting),
    /// An aggressor trades.
    Sweep(Sweep),
    /// An all-or-none aggressor trades with its counterparties.
    AonMatch(AonMatch),
    /// Resting all-or-none orders are retried.
    AonRetry(AonRetry),
    /// The mass cancel at this place of their list goes on.
    MassCancel(usize),
    /// A phase change joins its symbol's backlog, which has room now.
    Change(BookIndex, Change),
    /// A symbol's orders are cancelled, and it gets a definition that they do not fit.
    Redefine(DefineSymbol),
    /// The orders that do not fit a symbol's coming rules are cancelled.
    Redefinition(Redefinition),
    /// A symbol that has finished its work is frozen.
    Freeze(BookIndex),
    /// A symbol arrives from another cluster, or leaves for one.
    Handover(Handover),
    /// A symbol does its work: stop orders that are elected, and its backlog.
    Work(BookIndex),
}

/// The result of one step of a task. The task itself is stored in the book, because it is large and
/// most records finish in one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum Step {
    /// The outbox is full or the step reached its work limit; resume with [`Book::task`].
    Paused,
    /// [`Book::task`] comes next.
    Continue,
    /// The task is complete, and the record too unless [`Book::then`] follows.
    Done,
}
