//! The calls by which a program receives *notices*: reports of instruments, busts and memos.

use super::Client;
#[cfg(doc)]
use crate::Event;

impl Client {
    /// Makes the client use schema version 4. The session then gets busts, instruments and orders
    /// on request, and the exact reason when an operator ends its connection. Notices are not
    /// [`Event`]s: call [`Client::take_notice`] after each poll until it returns `None`.
    ///
    /// # Panics
    /// If the client is already connected: call this before the first [`Client::poll`].
    pub fn read_notices(&mut self) {
        self.session.read_notices();
    }

    /// As [`Client::read_notices`]. Where the cluster's rule is `memory`, the session also gets its
    /// reports before their orders are on any disk. Their envelopes say `AckRule::Local`: like
    /// those, they can be rolled back.
    pub fn accept_memory(&mut self) {
        self.session.accept_memory();
    }

    /// A handle by which a sink of events learns when the node received each request. It makes the
    /// client use schema version 6, and so includes [`Client::read_notices`].
    ///
    /// # Panics
    /// If the client is already connected: make the first call before the first [`Client::poll`].
    pub fn receive_times(&mut self) -> crate::ReceiveTimes {
        self.session.receive_times()
    }

    /// Removes the oldest notice from the queue of received ones. That queue allocates as it grows,
    /// and [`Client::checkpoint`] counts the notices still in it as delivered.
    pub fn take_notice(&mut self) -> Option<crate::Notice> {
        self.session.take_notice()
    }
}
