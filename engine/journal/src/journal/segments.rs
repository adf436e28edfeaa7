//! Tracks which segments are ready for writing, and where the next block goes.
//!
//! Inputs -> outputs: what the store says of segments -> the place of the next block, and which
//! segment to ask for.
//! Invariants: segments are asked for in order, one at a time, and one is kept ready after the one
//! being written. A block lies whole in one segment, and a segment is filled to its last byte.
//! Limits: none beyond the store's.
//! Not here: the blocks.

use super::millis;
use crate::format::UNIT_BYTES;
use gavel_contract::{AT_ONCE, JournalPlan, NEVER, SegmentNo, StoreFault, StoreFaultKind};
use gavel_types::Nanos;

/// Whether records can be taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Intake {
    /// Records can be taken.
    Go,
    /// Records must wait briefly, while a segment is being prepared.
    Wait,
    /// Records cannot be taken, because the disk is full.
    Stop,
}

/// The state of the last request to prepare a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Asking {
    Nothing,
    /// The request is pending; `refused` if the previous one found the disk full.
    Asked {
        refused: bool,
    },
    /// The request found the disk full at `when`.
    Refused {
        when: Nanos,
    },
}

#[derive(Debug)]
pub(super) struct Segments {
    segment_bytes: u64,
    retry_after: Nanos,
    /// Place of the next block.
    segment: SegmentNo,
    offset_bytes: u64,
    /// The newest segment that is ready. At the start none is: existing segments are requested too,
    /// so that the store opens them.
    ready: SegmentNo,
    asking: Asking,
}

impl Segments {
    pub(super) fn new(plan: &JournalPlan, segment: SegmentNo, offset_bytes: u64) -> Self {
        let unit = UNIT_BYTES as u64;
        let bytes = plan.segment_bytes;
        assert!(bytes > 0 && bytes.is_multiple_of(unit), "segments are whole units");
        assert!(offset_bytes.is_multiple_of(unit), "blocks begin at whole units");
        assert!(offset_bytes <= bytes, "a place lies in its segment");
        let mut segments = Self {
            segment_bytes: bytes,
            retry_after: millis(plan.full_retry_ms),
            segment,
            offset_bytes,
            ready: SegmentNo(segment.0 - 1),
            asking: Asking::Nothing,
        };
        if offset_bytes == bytes {
            segments.ready = segment;
            segments.turn_page();
        }
        segments
    }

    /// The bytes left in the current segment; 0 if it is not ready yet.
    pub(super) fn room_bytes(&self) -> usize {
        if self.ready < self.segment {
            return 0;
        }
        usize::try_from(self.segment_bytes - self.offset_bytes).unwrap_or(usize::MAX)
    }

    /// Reserves space for a block, and returns its segment and offset.
    #[inline]
    pub(super) fn place(&mut self, len_bytes: usize) -> (SegmentNo, u64) {
        assert!(len_bytes <= self.room_bytes(), "a block is made to fit");
        let place = (self.segment, self.offset_bytes);
        self.offset_bytes += len_bytes as u64;
        if self.offset_bytes == self.segment_bytes {
            self.turn_page();
        }
        place
    }

    /// Where the last block ended.
    pub(super) fn end(&self) -> (SegmentNo, u64) {
        match (self.segment, self.offset_bytes) {
            (SegmentNo(1), 0) => (self.segment, 0),
            (segment, 0) => (SegmentNo(segment.0 - 1), self.segment_bytes),
            place => place,
        }
    }

    fn turn_page(&mut self) {
        self.segment = SegmentNo(self.segment.0 + 1);
        self.offset_bytes = 0;
    }

    /// True while the current segment, or one of the `spare` after it, is awaited from the store
    /// for the first time.
    pub(super) fn is_preparing_within(&self, spare: u64) -> bool {
        self.asking == Asking::Asked { refused: false } && self.ready.0 < self.segment.0 + spare
    }

    /// True if the segment after the current one is ready, so that none is asked for.
    #[inline]
    pub(super) fn has_spare(&self) -> bool {
        self.ready > self.segment
    }

    /// When a segment is to be asked for (monotone).
    #[inline]
    pub(super) fn wanted_at(&self) -> Nanos {
        match self.asking {
            _ if self.has_spare() => NEVER,
            Asking::Nothing => AT_ONCE,
            Asking::Asked { .. } => NEVER,
            Asking::Refused { when } => Nanos(when.0 + self.retry_after.0),
        }
    }

    /// The segment to ask for now, if any.
    pub(super) fn wanted(&mut self, now: Nanos) -> Option<SegmentNo> {
        if now < self.wanted_at() {
            return None;
        }
        self.asking = Asking::Asked { refused: self.asking != Asking::Nothing };
        Some(SegmentNo(self.ready.0 + 1))
    }

    pub(super) fn prepared(&mut self, segment: SegmentNo) {
        self.answered(segment);
        self.asking = Asking::Nothing;
        self.ready = segment;
    }

    /// Records a failed preparation. Returns the fault if it is fatal: anything but a full disk.
    pub(super) fn failed(
        &mut self,
        segment: SegmentNo,
        why: StoreFault,
        now: Nanos,
    ) -> Option<StoreFault> {
        self.answered(segment);
        self.asking = Asking::Refused { when: now };
        (why.kind != StoreFaultKind::Full).then_some(why)
    }

    fn answered(&self, segment: SegmentNo) {
        assert!(matches!(self.asking, Asking::Asked { .. }), "an answer is to a question");
        assert_eq!(segment.0, self.ready.0 + 1, "the answer is to what was asked");
    }

    /// Whether records can be taken now, and if not, why.
    pub(super) fn intake(&self) -> Intake {
        if self.room_bytes() > 0 {
            return Intake::Go;
        }
        match self.asking {
            Asking::Refused { .. } | Asking::Asked { refused: true } => Intake::Stop,
            Asking::Nothing | Asking::Asked { refused: false } => Intake::Wait,
        }
    }
}
