//! Lets other threads read the shadow's state. Each sends a *question*: a closure that the shadow
//! runs between its duty cycles.

use gavel_api::lock;
use gavel_book::Book;
use gavel_contract::{Agent, Codec, FileStore, LogReader, Now};
use gavel_io::thread_wakeup::Unparker;
use gavel_pipeline::trades::{Cursor, StoredTrades};
use gavel_pipeline::{HistoryState, ReportsFrom, Shadow, StoredReports};
use gavel_raft::NodeSet;
use gavel_session::Sessioned;
use gavel_types::{Index, NodeId, SessionSlot};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::Instant;

/// The shadow's machine and stores, all after the same record.
pub(crate) trait Committed {
    fn machine(&self) -> &Sessioned<Book>;
    fn trades(&self) -> Option<&StoredTrades>;
    fn reports(&mut self, slot: SessionSlot, from: ReportsFrom) -> Option<StoredReports>;
    /// True while reports or trades are absent that another member may have.
    fn lacks_history(&self) -> bool;
    fn history_request(&mut self, peers: NodeSet) -> Option<(NodeId, Vec<u8>)>;
    fn give_history(&mut self, request: &[u8]) -> Option<Vec<u8>>;
    fn take_history(&mut self, answer: Option<&[u8]>) -> bool;
    fn denied_history(&self) -> Option<[Index; 2]>;
    fn note_outdated_giver(&mut self);
    fn check_trades(&mut self, place: Cursor);
}

impl<R: LogReader, F: FileStore, C: Codec> Committed for Shadow<Book, R, F, C> {
    fn machine(&self) -> &Sessioned<Book> {
        Shadow::machine(self).expect("only a shadow that runs answers")
    }

    fn trades(&self) -> Option<&StoredTrades> {
        Shadow::trades(self)
    }

    fn reports(&mut self, slot: SessionSlot, from: ReportsFrom) -> Option<StoredReports> {
        Shadow::reports(self, slot, from)
    }

    fn lacks_history(&self) -> bool {
        Shadow::lacks_history(self)
    }

    fn history_request(&mut self, peers: NodeSet) -> Option<(NodeId, Vec<u8>)> {
        Shadow::history_request(self, peers)
    }

    fn give_history(&mut self, request: &[u8]) -> Option<Vec<u8>> {
        Shadow::give_history(self, request)
    }

    fn take_history(&mut self, answer: Option<&[u8]>) -> bool {
        Shadow::take_history(self, answer)
    }

    fn denied_history(&self) -> Option<[Index; 2]> {
        Shadow::denied_history(self)
    }

    fn note_outdated_giver(&mut self) {
        Shadow::note_outdated_giver(self);
    }

    fn check_trades(&mut self, place: Cursor) {
        Shadow::check_trades(self, place);
    }
}

pub(super) type Read = Box<dyn FnOnce(&mut dyn Committed) + Send>;

pub(super) struct Question {
    /// The record that the shadow must have applied.
    pub(super) index: Index,
    /// When the caller stops waiting.
    pub(super) deadline: Instant,
    pub(super) read: Read,
}

/// The handle by which other threads send their reads to the shadow.
pub(crate) struct Asker {
    pub(super) questions: Sender<Question>,
    pub(super) thread: Arc<Unparker>,
    /// The state of the stores after the last duty cycle; `None` until they are open.
    pub(super) history: Arc<Mutex<Option<HistoryState>>>,
}

/// The shadow, which answers questions between its duty cycles.
pub(crate) struct Answering<R, F, C> {
    shadow: Shadow<Book, R, F, C>,
    questions: Receiver<Question>,
    waiting: Vec<Question>,
    history: Arc<Mutex<Option<HistoryState>>>,
}

/// `thread` wakes the thread that is to run the shadow.
pub(crate) fn answering<R, F, C>(
    shadow: Shadow<Book, R, F, C>,
    thread: Arc<Unparker>,
) -> (Answering<R, F, C>, Asker) {
    let (sender, questions) = channel();
    let asker = Asker { questions: sender, thread, history: Arc::default() };
    let history = Arc::clone(&asker.history);
    (Answering { shadow, questions, waiting: Vec::new(), history }, asker)
}

impl<R: LogReader, F: FileStore, C: Codec> Agent for Answering<R, F, C> {
    fn name(&self) -> &'static str {
        self.shadow.name()
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        self.waiting.extend(self.questions.try_iter());
        self.waiting.retain(|it| !self.shadow.is_stopped() && Instant::now() < it.deadline);
        self.shadow.hurry(!self.waiting.is_empty());
        let work = self.shadow.duty_cycle(now);
        *lock(&self.history) = self.shadow.history_state();
        let Some(applied) = self.shadow.machine().map(Sessioned::applied) else { return work };
        let due = self.waiting.extract_if(.., |it| it.index <= applied);
        work + due.map(|question| (question.read)(&mut self.shadow)).count()
    }
}
