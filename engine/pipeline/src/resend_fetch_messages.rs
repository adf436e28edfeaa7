//! The messages with which egress fetches stored reports from the shadow.
//!
//! Pages are allocated once. They travel to the shadow empty and come back filled, so egress
//! allocates and frees nothing, and the number of pages bounds the fetches in flight.

use alloc::boxed::Box;
use alloc::vec::Vec;
use gavel_types::{ConnId, FillsQuery, Index, ReportNo, SessionSlot, SessionUuid};
use gavel_wire::server::Reads;
use gavel_wire::server::Stamps;

/// The size of a page, and also the largest uncompressed chunk, so that any chunk fits in a page.
pub(crate) const PAGE_BYTES: usize = 64 << 10;

/// Frames of one session, ready to be sent.
#[derive(Debug)]
pub(crate) struct Page {
    /// The buffer, with a capacity of [`PAGE_BYTES`] that is never exceeded.
    pub(crate) bytes: Vec<u8>,
    /// Where the first frame begins.
    pub(crate) from_bytes: usize,
    /// Where the last frame ends.
    pub(crate) to_bytes: usize,
    /// Number of the first frame.
    pub(crate) first: ReportNo,
    /// The number after the last frame's.
    pub(crate) end: ReportNo,
}

impl Page {
    /// An empty page with pre-faulted memory.
    pub(crate) fn new() -> Box<Self> {
        let mut bytes = alloc::vec![0xA5; PAGE_BYTES];
        bytes.clear();
        let none = ReportNo(0);
        Box::new(Self { bytes, from_bytes: 0, to_bytes: 0, first: none, end: none })
    }

    /// The page's whole frames.
    pub(crate) fn frames(&self) -> &[u8] {
        &self.bytes[self.from_bytes..self.to_bytes]
    }
}

/// Which of a connection's flows a page is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flow {
    /// Reports that the client asked to have retransmitted.
    Resend,
    /// Reports that the client has not been sent yet.
    Live,
    /// The firm's fills of the day. Report numbers mean nothing for these.
    Fills(FillsQuery),
}

/// Egress to the shadow: fill this page.
#[derive(Debug)]
pub struct Fetch {
    pub(crate) conn: ConnId,
    pub(crate) flow: Flow,
    /// The session.
    pub(crate) slot: SessionSlot,
    /// The session's id, because its slot may have been reused.
    pub(crate) uuid: SessionUuid,
    /// Number of the first report wanted.
    pub(crate) from: ReportNo,
    /// The number after the last report wanted.
    pub(crate) until: ReportNo,
    /// A record at which this session existed. The shadow must reach it first, because an earlier
    /// session with the same id and slot may have had the same report numbers.
    pub(crate) begun: Index,
    /// The `release` index at the time of the request; it covers all wanted reports.
    pub(crate) released: Index,
    /// The schema numbering that the client uses.
    pub(crate) reads: Reads,
    /// The client's schema version has ReceiveTime.
    pub(crate) reads_receive_times: bool,
    /// The envelope stamps to put on the frames.
    pub(crate) stamps: Stamps,
    /// The page to fill.
    pub(crate) page: Box<Page>,
}

/// The shadow's reply to a [`Fetch`].
#[derive(Debug)]
pub struct Fetched {
    pub(crate) conn: ConnId,
    pub(crate) flow: Flow,
    /// The page from the request; filled only if `answer` says so.
    pub(crate) page: Box<Page>,
    pub(crate) answer: Answer,
}

/// The answer to a [`Fetch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// The page begins with the number wanted.
    Filled,
    /// The wanted report is not stored. `oldest` is the session's oldest report that is.
    Gone { oldest: ReportNo },
    /// The wanted report is being fetched from another member: ask again.
    Later,
}
