//! The node's event log: text or JSON lines on the console, and the flight recorder.
//!
//! Inputs -> outputs: a [`Kind`] and a message -> one line, and one slot of the recorder.
//! Invariants: the caller never waits for a terminal, a pipe or a disk; console and recorder each
//! have a thread. An event is one line, whatever its message holds.
//! Limits: those of a `Sink`; events lost to a full queue are counted by [`dropped`].
//! Not here: the messages (run/lifecycle_messages.rs).

mod background_writer;
mod console;
mod entry;
pub mod flight_recorder;
mod kinds;

use background_writer::Sink;
pub(crate) use console::LogFormat;
use console::{Console, Line};
pub use entry::Event;
use flight_recorder::Recorder;
pub use kinds::{Kind, Level};
use std::cell::RefCell;
use std::path::Path;
use std::sync::OnceLock;

/// Logs an event of a [`Kind`].
macro_rules! event {
    ($kind:ident, $($words:tt)*) => {
        $crate::events::emit($crate::events::Kind::$kind, &format!($($words)*))
    };
}
pub(crate) use event;

static CONSOLE: OnceLock<Console> = OnceLock::new();
static LINES: OnceLock<Sink<Line>> = OnceLock::new();
static RECORDER: OnceLock<Sink<Event>> = OnceLock::new();

thread_local! {
    /// See [`collect`].
    static COLLECTED: RefCell<Option<(Kind, Vec<String>)>> = const { RefCell::new(None) };
}

/// Starts the console's thread. Until then, or if the thread cannot be spawned, callers write to
/// the console directly.
pub(crate) fn begin(format: LogFormat, quiet: bool) {
    CONSOLE.get_or_init(|| Console::new(format, quiet));
    if let Ok(sink) = Sink::start("gavel-events", Line::write) {
        LINES.get_or_init(|| sink);
    }
    let backtrace = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        gavel_io::allocation_guard::mark_cold();
        let thread = std::thread::current();
        emit(Kind::Panic, &format!("thread {} {panic}", thread.name().unwrap_or("(unnamed)")));
        finish();
        backtrace(panic);
    }));
}

/// Starts the flight recorder in a data directory that this process has locked.
pub(crate) fn record_in(directory: &Path) {
    let mut recorder = Recorder::new(directory);
    match Sink::start("gavel-recorder", move |event| recorder.append(event)) {
        Ok(sink) => drop(RECORDER.set(sink)),
        Err(error) => emit(Kind::HostLimit, &format!("no thread for the flight recorder: {error}")),
    }
    let message = format!("Gavel {} on {}", gavel_text::version(), directory.display());
    let event = Event::now(Kind::Starting, &message);
    if is_json() {
        print(console().line(&event));
    }
    record(event);
}

/// Logs an event; as text it goes to standard error.
pub(crate) fn emit(kind: Kind, message: &str) {
    // The thread-local is gone while a thread exits; nothing is collected then.
    let _ = COLLECTED.try_with(|collected| {
        if let Some((_, messages)) = collected.borrow_mut().as_mut().filter(|it| it.0 == kind) {
            messages.push(message.into());
        }
    });
    let event = Event::now(kind, message);
    print(console().line(&event));
    record(event);
}

/// Runs `work`, and returns the messages of the events of this kind that it has logged.
pub(crate) fn collect(kind: Kind, work: impl FnOnce()) -> Vec<String> {
    COLLECTED.set(Some((kind, Vec::new())));
    work();
    COLLECTED.take().map(|(_, messages)| messages).unwrap_or_default()
}

/// Logs that the health issue with this code begins or ends.
pub(crate) fn emit_issue(kind: Kind, code: &str, message: &str) {
    let event = Event { issue: Some(code.into()), ..Event::now(kind, message) };
    print(console().line(&event));
    record(event);
}

/// Logs a step of a start or a stop; as text it goes to standard output.
pub(crate) fn announce(kind: Kind, message: &str) {
    let event = Event::now(kind, message.trim_start());
    print(console().announcement(&event, message));
    // Startup details are not recorded: a few restarts would push all other events out.
    if kind != Kind::Startup {
        record(event);
    }
}

/// True if events are printed as JSON.
pub(crate) fn is_json() -> bool {
    console().format == LogFormat::Json
}

/// The number of events that the console or the recorder has dropped.
#[must_use]
pub fn dropped() -> u64 {
    LINES.get().map_or(0, Sink::dropped) + RECORDER.get().map_or(0, Sink::dropped)
}

/// Before the process ends: waits a bounded time until all events are written.
pub(crate) fn finish() {
    RECORDER.get().into_iter().for_each(Sink::flush);
    LINES.get().into_iter().for_each(Sink::flush);
}

fn console() -> Console {
    CONSOLE.get().copied().unwrap_or_default()
}

fn print(line: Option<Line>) {
    match (line, LINES.get()) {
        (Some(line), Some(sink)) => sink.push(line),
        // A closed terminal is no reason to stop.
        (Some(line), None) => drop(line.write()),
        (None, _) => {}
    }
}

fn record(event: Event) {
    if let Some(sink) = RECORDER.get() {
        sink.push(event);
    }
}
