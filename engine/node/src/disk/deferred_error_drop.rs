//! Wraps the log store so that a hot thread never frees an error message.
//!
//! On a full disk every retry fails with an allocated message. The messages go to a housekeeping
//! thread, which frees them and prints the newest.
//!
//! Inputs -> outputs: a store -> the same store with empty disk-full messages, and a ring of those
//! messages.
//! Invariants: no message is freed here; a completion waits until the ring has room for its
//! message.
//! Limits: [`TEXTS_MAX`] queued messages.
//! Not here: fatal faults, which may allocate on any thread.

use gavel_contract::{
    BufferId, LogDone, LogStore, LogWrite, SegmentNo, StoreFault, StoreFaultKind,
};
use gavel_link::{Reader, Writer, ring};

/// Most queued error messages.
const TEXTS_MAX: usize = 64;

/// The operation that failed on a full disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NoRoom {
    /// Creating a segment failed, with this error message.
    Segment(String),
    /// A write into an existing segment failed.
    Write(LogWrite),
}

/// A log store that moves its disk-full messages into a ring.
pub(crate) struct DiskFullRelay<S> {
    store: S,
    texts: Writer<NoRoom>,
    /// A failed segment whose message waits for room in the ring. Only one segment is prepared at a
    /// time.
    withheld: Option<(SegmentNo, String)>,
}

/// Wraps a store, and also returns the ring of its disk-full messages.
pub(crate) fn relay_disk_full<S>(store: S) -> (DiskFullRelay<S>, Reader<NoRoom>) {
    let (texts, taken) = ring(TEXTS_MAX);
    (DiskFullRelay { store, texts, withheld: None }, taken)
}

impl<S: LogStore> LogStore for DiskFullRelay<S> {
    fn buffer_bytes(&self) -> usize {
        self.store.buffer_bytes()
    }

    fn buffers(&self) -> usize {
        self.store.buffers()
    }

    fn segment_bytes(&self) -> u64 {
        self.store.segment_bytes()
    }

    fn is_serial(&self) -> bool {
        self.store.is_serial()
    }

    #[inline(always)]
    fn buffer(&mut self, id: BufferId) -> &mut [u8] {
        self.store.buffer(id)
    }

    fn submit(&mut self, write: LogWrite) {
        self.store.submit(write);
    }

    fn prepare(&mut self, segment: SegmentNo, free_below: SegmentNo) {
        self.store.prepare(segment, free_below);
    }

    #[inline(always)]
    fn poll(&mut self) -> Option<LogDone> {
        if self.withheld.is_none() {
            match self.store.poll()? {
                LogDone::Written(write) => return Some(LogDone::Written(write)),
                LogDone::PrepareFailed(segment, why) if why.kind == StoreFaultKind::Full => {
                    self.withheld = Some((segment, why.facts));
                }
                LogDone::NoRoom(write) => {
                    // This notice owns no heap memory, so it can be dropped if the ring is full.
                    if self.texts.has_room(1) {
                        self.texts.push(NoRoom::Write(write));
                    }
                    return Some(LogDone::NoRoom(write));
                }
                other => return Some(other),
            }
        }
        if !self.texts.has_room(1) {
            return self.store.poll();
        }
        let (segment, text) = self.withheld.take()?;
        self.texts.push(NoRoom::Segment(text));
        let why = StoreFault { kind: StoreFaultKind::Full, facts: String::new() };
        Some(LogDone::PrepareFailed(segment, why))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A store that fails every new segment with a disk-full error, and does nothing else.
    struct Full(Option<SegmentNo>);

    impl LogStore for Full {
        fn buffer_bytes(&self) -> usize {
            4_096
        }
        fn buffers(&self) -> usize {
            1
        }
        fn segment_bytes(&self) -> u64 {
            4_096
        }
        fn is_serial(&self) -> bool {
            false
        }
        fn buffer(&mut self, _: BufferId) -> &mut [u8] {
            &mut []
        }
        fn submit(&mut self, _: LogWrite) {}
        fn prepare(&mut self, segment: SegmentNo, _: SegmentNo) {
            self.0 = Some(segment);
        }
        fn poll(&mut self) -> Option<LogDone> {
            let segment = self.0.take()?;
            let facts = format!("no room for {}", segment.0);
            Some(LogDone::PrepareFailed(segment, StoreFault { kind: StoreFaultKind::Full, facts }))
        }
    }

    #[test]
    fn a_failure_is_withheld_until_the_ring_has_room_for_its_message() {
        let (mut store, mut texts) = relay_disk_full(Full(None));
        let silent = |segment| {
            let why = StoreFault { kind: StoreFaultKind::Full, facts: String::new() };
            Some(LogDone::PrepareFailed(SegmentNo(segment), why))
        };
        let most = TEXTS_MAX as u64;
        for segment in 1..=most {
            store.prepare(SegmentNo(segment), SegmentNo(0));
            assert_eq!(store.poll(), silent(segment));
        }
        store.prepare(SegmentNo(most + 1), SegmentNo(0));
        assert_eq!((store.poll(), store.poll()), (None, None));
        assert_eq!(texts.pop(), Some(NoRoom::Segment("no room for 1".into())));
        assert_eq!((store.poll(), store.poll()), (silent(most + 1), None));
        assert_eq!(std::iter::from_fn(|| texts.pop()).count(), TEXTS_MAX);
    }
}
