//! Names the record at which a node's machine panics or hangs, and notes it for the next start.
//!
//! Invariants: a machine that hangs ends the process, as one that panics does.
//! Not here: whether the record fails again, and what follows from that (void).

use crate::events::{self, event};
use gavel_contract::{ApplyProbe, Applying};
use gavel_history::data_directory::executor_progress::Suspect;
use gavel_history::guarded_replay::hang_detector::{HangDetector, POLL};
use gavel_link::Watermark;
use gavel_types::{CommandKind, Index, LogId, SessionSlot};
use std::cell::OnceCell;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, Once, OnceLock};
use std::{io, panic, thread};

/// What to do about a failure that voiding cannot end.
pub(crate) const RESTORE_ADVICE: &str = "If it recurs at every node, go back to a time before it \
    with `gavel data set-aside DIR` and `gavel data restore DIR/old DIR --until TIME --as-venue`";

/// The probe of the machine that recovery fills, and that the executor then takes over.
static EXECUTOR: LazyLock<Arc<ApplyProbe>> = LazyLock::new(Arc::default);
/// The commit position; unset during recovery, which applies only committed records.
static COMMIT: OnceLock<Watermark> = OnceLock::new();

thread_local! {
    static OWN: OnceCell<Arc<ApplyProbe>> = const { OnceCell::new() };
}

/// Begins to watch the machines of a matching node. Call it on the thread that recovers.
pub(crate) fn install(data: &Path) -> io::Result<()> {
    runs_executor();
    let of_hook = PathBuf::from(data);
    let other_panics = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        gavel_io::allocation_guard::mark_cold();
        let own = OWN.try_with(|it| it.get().map(|probe| probe.read())).ok().flatten();
        match own.filter(|at| at.is_inside) {
            Some(at) => report(&of_hook, at, "panicked"),
            None => event!(Failed, "no single record explains the panic. {RESTORE_ADVICE}"),
        }
        other_panics(panic);
    }));
    let data = PathBuf::from(data);
    let watch = move || {
        let mut detector = HangDetector::default();
        while !detector.poll(EXECUTOR.read()) {
            thread::park_timeout(POLL);
        }
        report(&data, EXECUTOR.read(), "hung");
        events::finish();
        std::process::abort()
    };
    thread::Builder::new().name("gavel-hangs".into()).spawn(watch).map(drop)
}

/// Says that the calling thread runs the executor's machine.
pub(crate) fn runs_executor() {
    OWN.with(|own| _ = own.set(Arc::clone(&EXECUTOR)));
}

/// The probe for a machine that the calling thread will run.
pub(crate) fn own_probe() -> Arc<ApplyProbe> {
    OWN.with(|own| Arc::clone(own.get_or_init(Arc::default)))
}

/// Ends recovery: from now on, a record is committed only if `commit` has passed it.
pub(crate) fn follow_commit(commit: Watermark) {
    COMMIT.get_or_init(|| commit);
}

/// The record that the executor has begun last.
pub(crate) fn last_begun() -> LogId {
    EXECUTOR.read().record
}

/// The command that voids a record of this data directory.
pub(crate) fn void_command(data: &Path, index: Index) -> String {
    let word = gavel_api::shell_word(&data.display().to_string());
    format!("gavel data void {word} {index}")
}

/// What to do if the last process on this data directory has failed at a record.
#[must_use]
pub fn advice_for(data: &Path) -> Option<String> {
    let index = Index(Suspect::read(data)?.index);
    Some(format!(
        "the node of {} has failed at record {index}, and waits there if it runs. If no node gets \
         past that record, run `{}`",
        data.display(),
        void_command(data, index)
    ))
}

fn report(data: &Path, at: Applying, how: &str) {
    // The executor and the shadow may fail at the same record. The second waits for the first.
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let LogId { term, index } = at.record;
        let is_committed = COMMIT.get().is_none_or(|commit| commit.read().index >= index);
        Suspect { index: index.0, term: term.0, is_committed }.write(data);
        let kind = CommandKind::from_code(at.kind);
        let mut what = kind.map_or("unknown".into(), |kind| format!("{kind:?}"));
        if at.session != SessionSlot::NONE {
            let _ = write!(what, " of session {}", at.session);
        }
        if let Some(symbol) = at.symbol {
            let _ = write!(what, ", in instrument {symbol}");
        }
        event!(
            PoisonRecord,
            "the engine {how} at record {index} ({what}). If the venue does not come back by \
             itself, run `{}`, and start the nodes",
            void_command(data, index)
        );
    });
}
