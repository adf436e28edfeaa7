//! Queues notices until the application takes them.
//!
//! Invariants: a full queue never holds up other reports. Once the application has asked for a
//! notice, none is dropped.
//! Limits: [`UNTAKEN_NOTICES_MAX`].

use super::Initiator;
use crate::Notice;
use gavel_wire::frame::split_server;
use gavel_wire::server::{NoticeBody, Sequenced, decode_product, decode_settlement};

/// The newest notices that are kept for an application that has never asked for one. That is more
/// than one poll can bring, so an application that looks after each poll loses none.
pub const UNTAKEN_NOTICES_MAX: usize = 1 << 16;

impl Initiator {
    /// As [`Client::take_notice`](crate::Client::take_notice).
    pub fn take_notice(&mut self) -> Option<Notice> {
        self.takes_notices = true;
        self.notices.pop_front()
    }

    /// The oldest notice that has arrived and was not taken.
    pub(crate) fn next_notice(&self) -> Option<&Notice> {
        self.notices.front()
    }

    /// Prepares for an application that takes every notice, and makes room for `count` of them.
    pub(crate) fn reserve_notices(&mut self, count: usize) {
        self.takes_notices = true;
        self.notices.reserve(count);
    }

    /// Says whether the sink also gets the stand-in of each notice that is queued.
    pub(crate) fn mark_notices(&mut self, is_on: bool) {
        self.marks_notices = is_on;
    }

    /// Queues the notice that has come as `frame`, and whose stand-in is `report`.
    pub(super) fn queue_notice(&mut self, report: &Sequenced<'_>, body: NoticeBody, frame: &[u8]) {
        if !self.takes_notices && self.notices.len() == UNTAKEN_NOTICES_MAX {
            self.notices.pop_front();
        }
        let frame = split_server(frame).ok().flatten();
        self.notices.push_back(Notice {
            number: report.number,
            stamp: report.stamp,
            body,
            product: frame.and_then(|it| decode_product(&it)).unwrap_or_default(),
            settlement: frame.and_then(|it| decode_settlement(&it)),
        });
    }
}
