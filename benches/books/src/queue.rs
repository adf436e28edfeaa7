//! The queue of reports to the benchmark's draining thread. Like gaveld's rings, it is written in
//! place and published a batch at a time. compare.py gives the peer the same queue.
//!
//! Invariants: one thread pushes and flushes, one drains.
//! Limits: x86-64.
//! Not here: what reports mean.

use std::arch::x86_64::{_mm_sfence, _mm_stream_si64};
use std::cell::Cell;
use std::mem::MaybeUninit;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::{Acquire, Release};

/// The capacity that the benchmark asks for. More would hide the draining thread's time.
const SLOTS: usize = 1 << 20;
/// Reports between two publications.
const BATCH: usize = 256;

/// A report as the benchmark reads it.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub struct Entry {
    pub kind: u8,
    pub side: u8,
    pub sequence: u64,
    pub id: u64,
    pub price: i64,
    pub qty: u32,
    pub maker: u64,
    pub taker: u64,
    pub reserved: u64,
}

const _: () = assert!(size_of::<Entry>() == 64);

#[derive(Default)]
#[repr(align(128))]
struct Padded<T>(T);

#[derive(Clone)]
#[repr(align(64))]
struct Slot(Cell<Entry>);

impl Slot {
    /// Non-temporal stores: 64 MiB of ordinary ones would evict the book from the cache.
    #[inline(always)]
    fn set(&self, entry: Entry) {
        let Entry { kind, side, sequence, id, price, qty, maker, taker, .. } = entry;
        let head = u64::from(kind) | u64::from(side) << 8;
        let words = [head, sequence, id, price as u64, qty.into(), maker, taker, 0];
        let first = self.0.as_ptr().cast::<i64>();
        for (at, word) in words.into_iter().enumerate() {
            // SAFETY: a slot is eight words, and `flush` fences before it is read.
            unsafe { _mm_stream_si64(first.wrapping_add(at), word as i64) };
        }
    }
}

pub struct Queue {
    /// The draining thread owns the slots from `drained` to `published`, the pushing one the rest.
    slots: Box<[Slot; SLOTS]>,
    written: Padded<Cell<usize>>,
    published: Padded<AtomicUsize>,
    drained: Padded<AtomicUsize>,
}

impl Queue {
    #[inline(always)]
    pub fn push(&self, entry: Entry) {
        let written = self.written.0.get();
        self.slots[written % SLOTS].set(entry);
        self.written.0.set(written + 1);
        if (written + 1).is_multiple_of(BATCH) {
            flush(self);
        }
    }
}

#[repr(C)]
pub struct Transport {
    create: extern "C" fn(u32) -> Option<Box<Queue>>,
    push: extern "C" fn(&Queue, &Entry) -> i32,
    drain: unsafe extern "C" fn(&Queue, *mut MaybeUninit<Entry>, u32) -> u32,
    flush: extern "C" fn(&Queue),
    destroy: extern "C" fn(Box<Queue>),
}

pub static TRANSPORT: Transport = Transport { create, push, drain, flush, destroy };

extern "C" fn create(capacity: u32) -> Option<Box<Queue>> {
    // Not all zeroes, so that every page is written before the clock starts.
    let slots = vec![Slot(Cell::new(Entry { kind: u8::MAX, ..Entry::default() })); SLOTS];
    let (written, published, drained) = Default::default();
    let queue = Queue { slots: slots.try_into().ok()?, written, published, drained };
    (capacity as usize <= SLOTS).then(|| Box::new(queue))
}

extern "C" fn push(queue: &Queue, entry: &Entry) -> i32 {
    queue.push(*entry);
    1
}

/// Publishes what was pushed, and waits until another batch has room.
#[cold]
extern "C" fn flush(queue: &Queue) {
    let written = queue.written.0.get();
    // SAFETY: every x86-64 has SSE.
    unsafe { _mm_sfence() };
    queue.published.0.store(written, Release);
    while written + BATCH - queue.drained.0.load(Acquire) > SLOTS {
        std::hint::spin_loop();
    }
}

unsafe extern "C" fn drain(queue: &Queue, into: *mut MaybeUninit<Entry>, room: u32) -> u32 {
    let drained = queue.drained.0.load(Acquire);
    let count = (queue.published.0.load(Acquire) - drained).min(room as usize);
    if count == 0 {
        return 0;
    }
    // SAFETY: the benchmark passes room for `room` reports.
    let into = unsafe { std::slice::from_raw_parts_mut(into, count) };
    for (entry, at) in into.iter_mut().zip(drained..) {
        entry.write(queue.slots[at % SLOTS].0.get());
    }
    queue.drained.0.store(drained + count, Release);
    count as u32
}

extern "C" fn destroy(queue: Box<Queue>) {
    drop(queue);
}
