//! What a program that polls with a sink needs besides its events: notices and receive times.
//! [`Client::next_update`] gives all of that by itself.

use super::Client;
use crate::{Notice, ReceiveTimes};

impl Client {
    /// Removes the oldest notice that a call with a sink has queued. [`Client::checkpoint`] counts
    /// queued notices as delivered.
    ///
    /// Until the first call of this or of [`Client::next_update`], only the newest
    /// [65,536](crate::initiator::UNTAKEN_NOTICES_MAX) are kept. From then on the queue keeps all,
    /// so empty it after each poll.
    pub fn take_notice(&mut self) -> Option<Notice> {
        self.session.take_notice()
    }

    /// A handle by which a sink of events learns when the node received each request.
    pub fn receive_times(&mut self) -> ReceiveTimes {
        self.session.receive_times()
    }

    /// Does nothing.
    #[deprecated(note = "every client gets notices: remove this call")]
    pub fn read_notices(&mut self) {}

    /// Does nothing.
    #[deprecated(note = "every client speaks the newest schema: remove this call")]
    pub fn use_schema_6(&mut self) {}
}
