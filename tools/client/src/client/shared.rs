//! The calls of a program that keeps its own state in a session's memos, such as a FIX gateway.

use super::Client;
#[cfg(doc)]
use crate::Event;
use crate::SubmitError;
use gavel_types::{Memo, ReportNo, SeqNo};
use mio::unix::SourceFd;
use mio::{Interest, Token};
use std::os::fd::{AsRawFd, BorrowedFd};

impl Client {
    /// Queues a memo for sending. Once it is logged, it comes back as a notice.
    ///
    /// # Errors
    /// [`SubmitError`]: the memo was not queued.
    pub fn submit_memo(&mut self, memo: &Memo) -> Result<SeqNo, SubmitError> {
        self.session.submit_memo(memo)
    }

    /// Declares that other processes may use the session while this one is disconnected. The first
    /// connection then skips all earlier reports, and a reconnection drops unanswered messages
    /// instead of resending them. [`Event::Established`] gives the next expected sequence number.
    ///
    /// # Panics
    /// If the client is already connected: call this before the first [`Client::poll`].
    pub fn share_session(&mut self) {
        self.session.share_session();
    }

    /// The number of reports that are known to exist and were not delivered yet.
    #[must_use]
    pub fn missing(&self) -> u64 {
        self.session.missing()
    }

    /// The number of the report that is delivered next.
    #[must_use]
    pub fn next_report(&self) -> ReportNo {
        self.session.next_report()
    }

    /// Delivers the reports from this number on again. Returns false, and does nothing, while
    /// reports are [missing](Client::missing).
    #[must_use]
    pub fn replay_from(&mut self, from: ReportNo) -> bool {
        self.session.replay_from(from)
    }

    /// Makes [`Client::wait`] also return when a socket of the program becomes readable or
    /// writable. Read or write it until it would block: only then is it reported again.
    ///
    /// # Errors
    /// If the system's readiness queue refuses the socket.
    pub fn watch(&self, socket: BorrowedFd<'_>) -> std::io::Result<()> {
        let interest = Interest::READABLE | Interest::WRITABLE;
        self.poll.registry().register(&mut SourceFd(&socket.as_raw_fd()), Token(2), interest)
    }
}
