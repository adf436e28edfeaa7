//! Runs a replay so that a poison record is an error, and does not end the process.
//!
//! Release builds cannot catch a panic, and no build can end a loop. So the replay has a thread of
//! its own, which is abandoned at a poison record. Its memory is freed only when the process ends,
//! and its destructors never run.

pub mod hang_detector;

use gavel_book::Book;
use gavel_contract::{ApplyProbe, Applying, BookPlan};
use gavel_io::thread_progress::ThreadProgress;
use hang_detector::{HangDetector, POLL};
use std::cell::RefCell;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Once};
use std::{fmt, panic, thread};

/// Error: the machine has panicked or hung while it applied a record.
#[derive(Clone, Debug)]
pub struct Poisoned {
    pub at: Applying,
    /// The panic's place and message, or that the machine hung.
    pub how: String,
}

impl fmt::Display for Poisoned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "record {} cannot be applied: the engine {}", self.at.record.index, self.how)
    }
}

impl std::error::Error for Poisoned {}

thread_local! {
    static GUARDED: RefCell<Option<(Arc<ApplyProbe>, Sender<String>)>> =
        const { RefCell::new(None) };
}

/// A new book. If it is made within [`run`], the records that it applies are guarded.
#[must_use]
pub fn book(plan: &BookPlan) -> Book {
    let probe = GUARDED.with_borrow(|it| it.as_ref().map(|(probe, _)| Arc::clone(probe)));
    Book::new(plan).with_probe(probe)
}

/// Runs `replay`, which makes its books with [`book`].
///
/// # Errors
/// [`Poisoned`], or the error of `replay`.
pub fn run<T: Send + 'static>(
    replay: impl FnOnce() -> anyhow::Result<T> + Send + 'static,
) -> anyhow::Result<T> {
    install_hook();
    let probe = Arc::<ApplyProbe>::default();
    let (panicked, panics) = mpsc::channel();
    let guarded = (Arc::clone(&probe), panicked);
    let (started, start) = mpsc::channel();
    let worker = thread::Builder::new().name("gavel-replay".into()).spawn(move || {
        GUARDED.set(Some(guarded));
        started.send(ThreadProgress::of_current()).expect("the caller waits");
        replay()
    })?;
    let progress = start.recv()?;
    let mut detector = HangDetector::default();
    let how = loop {
        match panics.recv_timeout(POLL) {
            Ok(message) => break message,
            // A restore stores reports from within the machine's calls, and its disk may stall.
            Err(RecvTimeoutError::Timeout) if progress.waits_for_disk() => {}
            Err(RecvTimeoutError::Timeout) if detector.poll(probe.read()) => break "hung".into(),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => {
                return worker.join().unwrap_or_else(|panic| panic::resume_unwind(panic));
            }
        }
    };
    Err(Poisoned { at: probe.read(), how }.into())
}

/// Has a guarded thread report a panic within a record, and stay in the panic hook for ever.
fn install_hook() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let other_panics = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            let guarded = GUARDED.try_with(|it| it.borrow().clone()).ok().flatten();
            let Some((_, panicked)) = guarded.filter(|(probe, _)| probe.read().is_inside) else {
                return other_panics(panic);
            };
            // Nobody listens if the record was already taken for a hang.
            let _ = panicked.send(panic.to_string().replace('\n', " "));
            loop {
                thread::park();
            }
        }));
    });
}

/// Adds the way out to the error of a poison record.
pub(crate) fn advise_until(error: anyhow::Error) -> anyhow::Error {
    let Some(poisoned) = error.downcast_ref::<Poisoned>() else { return error };
    let before = poisoned.at.record.index.0 - 1;
    anyhow::Error::msg(format!("{poisoned}. To restore the state before it, use --until {before}"))
}
