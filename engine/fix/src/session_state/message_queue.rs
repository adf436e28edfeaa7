//! A queue of numbered messages whose older part is in the scratch space.
//!
//! Invariants: numbers rise, perhaps with holes. Reading in order opens each block once.
//! Limits: [`UNSENT_BLOCKS_MAX`].

use super::log_records::{Item, Outgoing, POSS_RESEND, item_as, item_of};
use crate::codec::SOH;
use crate::{Block, Config};
use gavel_types::{ExecId, Nanos};
use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::VecDeque;

/// Messages that are still to be sent stay in memory, up to the size of this many blocks.
const UNSENT_BLOCKS_MAX: usize = 8;

/// The bytes that a message counts for, besides its fields.
const OVERHEAD_BYTES: usize = 40;

/// How a message is treated by a resend and by a reset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    /// A session message. A gap fill takes its place in a resend.
    Session,
    /// An answer to a query. It is sent again on request, and discarded by a reset.
    Answer,
    /// A report, such as a fill. If the firm may lack it, a reset resends it under a new number.
    Report,
    /// A report whose content this gateway does not have.
    Lost,
}

#[derive(Clone, Debug)]
pub(crate) struct Stored {
    /// MsgSeqNum (34).
    pub(crate) number: u64,
    /// The time of the log record that caused the message.
    pub(crate) time: Nanos,
    /// The number of reports before this message, since the session's first day.
    pub(super) reports_before: u64,
    pub(crate) class: Class,
    /// The firm may have had this report under another number: PossResend (97).
    pub(crate) is_repeat: bool,
    /// The ExecID of a bust whose order was not known, so that `bytes` lack its fields.
    pub(crate) bust: Option<ExecId>,
    route_at: u8,
    body_at: u32,
    /// MsgType, the extra header fields from offset `route_at`, and the body from `body_at`.
    bytes: Box<[u8]>,
}

item_of!(Stored: number time reports_before class is_repeat bust route_at body_at bytes);
item_as! {
    Class as u8: |it| *it as u8,
        [Class::Session, Class::Answer, Class::Report, Class::Lost].get(usize::from(it)).copied();
}

impl Stored {
    /// The value of the body's first field that begins with this tag and equals sign.
    pub(super) fn field(&self, prefix: &[u8]) -> Option<&[u8]> {
        self.message().body.split(|it| *it == SOH).find_map(|it| it.strip_prefix(prefix))
    }

    /// A message that has no number yet.
    pub(super) fn new(time: Nanos, class: Class, message: Outgoing<'_>) -> Self {
        let rest = message.route.strip_prefix(POSS_RESEND);
        let route = rest.unwrap_or(message.route);
        Self {
            number: 0,
            time,
            reports_before: 0,
            class,
            is_repeat: rest.is_some(),
            bust: None,
            route_at: message.kind.len() as u8,
            body_at: (message.kind.len() + route.len()) as u32,
            bytes: [message.kind, route, message.body].concat().into(),
        }
    }

    pub(crate) fn message(&self) -> Outgoing<'_> {
        let (head, body) = self.bytes.split_at(self.body_at as usize);
        let (kind, route) = head.split_at(self.route_at.into());
        Outgoing { kind, route, body }
    }

    pub(super) fn is_report(&self) -> bool {
        matches!(self.class, Class::Report | Class::Lost)
    }

    pub(super) fn end(&self) -> End {
        End { number: self.number + 1, reports: self.reports_before + u64::from(self.is_report()) }
    }

    fn cost(&self) -> usize {
        OVERHEAD_BYTES + self.bytes.len()
    }
}

/// The place after a message: the next MsgSeqNum, and the number of reports so far.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct End {
    pub(super) number: u64,
    pub(super) reports: u64,
}

/// Consecutive messages in the scratch space.
#[derive(Debug)]
struct Sealed {
    end: End,
    bytes: usize,
    block: Box<dyn Block>,
}

#[derive(Debug, Default)]
pub(super) struct Messages {
    sealed: VecDeque<Sealed>,
    recent: VecDeque<Stored>,
    recent_bytes: usize,
    sealed_bytes: usize,
    /// The messages of the block that was read last.
    opened: RefCell<Vec<Stored>>,
}

impl Messages {
    pub(super) fn bytes(&self) -> usize {
        self.recent_bytes + self.sealed_bytes
    }

    pub(super) fn push(&mut self, stored: Stored) {
        self.recent_bytes += stored.cost();
        self.recent.push_back(stored);
    }

    /// The oldest message for whose end `is_before` is false.
    pub(super) fn find(&self, is_before: impl Fn(End) -> bool) -> Option<Cow<'_, Stored>> {
        if self.sealed.back().is_none_or(|it| is_before(it.end)) {
            let nth = self.recent.partition_point(|it| is_before(it.end()));
            return self.recent.get(nth).map(Cow::Borrowed);
        }
        let sealed = &self.sealed[self.sealed.partition_point(|it| is_before(it.end))];
        let mut opened = self.opened.borrow_mut();
        if opened.last().is_none_or(|it| it.end().number != sealed.end.number) {
            let mut rest = &sealed.block.read()[..];
            *opened = std::iter::from_fn(|| Stored::read(&mut rest)).collect();
        }
        Some(Cow::Owned(opened[opened.partition_point(|it| is_before(it.end()))].clone()))
    }

    /// The end of the block or the message that [`Self::drop_oldest`] would drop.
    pub(super) fn oldest_end(&self) -> Option<End> {
        self.sealed.front().map(|it| it.end).or_else(|| self.recent.front().map(Stored::end))
    }

    pub(super) fn drop_oldest(&mut self) {
        match self.sealed.pop_front() {
            Some(sealed) => self.sealed_bytes -= sealed.bytes,
            None => self.recent_bytes -= self.recent.pop_front().map_or(0, |it| it.cost()),
        }
    }

    /// Moves a block of messages to the scratch space, if enough are in memory. Those from
    /// MsgSeqNum `unsent` on will be read soon.
    pub(super) fn seal(&mut self, config: &Config, unsent: u64) {
        let size = config.block_bytes();
        if self.recent_bytes <= 2 * size {
            return;
        }
        let is_wanted = self.recent[self.recent.len() / 2].number >= unsent;
        if is_wanted && self.recent_bytes <= UNSENT_BLOCKS_MAX * size {
            return;
        }
        let mut out = Vec::with_capacity(size + size / 8);
        let mut bytes = 0;
        let mut end = End::default();
        while bytes <= size
            && let Some(stored) = self.recent.pop_front()
        {
            stored.write(&mut out);
            bytes += stored.cost();
            end = stored.end();
        }
        self.recent_bytes -= bytes;
        self.sealed_bytes += bytes;
        self.sealed.push_back(Sealed { end, bytes, block: config.scratch.put(out) });
    }
}
