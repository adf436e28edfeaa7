//! The calls by which a program asks for notices and takes them.

use super::Client;
#[cfg(doc)]
use crate::Event;

impl Client {
    /// Makes the client use version 3 of the schema. The session then gets busts, instruments on
    /// request, and the exact reason when an operator ends its connection. Notices are not
    /// [`Event`]s: call [`Client::take_notice`] after each poll until it returns `None`.
    ///
    /// # Panics
    /// If the client is already connected: call this before the first [`Client::poll`].
    pub fn read_notices(&mut self) {
        self.session.read_notices();
    }

    /// The oldest notice that has arrived and was not taken. The queue allocates as it grows, and
    /// [`Client::checkpoint`] counts its notices as delivered.
    pub fn take_notice(&mut self) -> Option<crate::Notice> {
        self.session.take_notice()
    }
}
