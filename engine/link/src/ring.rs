//! A bounded ring of one writer and one reader, over rtrb.

use crate::{change_count, control_watch};
use core::cell::Cell;
use core::task::Waker;
use rtrb::{Consumer, Producer, RingBuffer};

/// A push prefetches the slot of the push this many later. A ring is larger than a core's caches,
/// so a write would otherwise wait for its slot.
const PREFETCH_SLOTS: usize = 8;

/// Makes a ring.
///
/// # Panics
/// If `depth_slots` is not a power of two.
#[must_use]
pub fn ring<T>(depth_slots: usize) -> (Writer<T>, Reader<T>) {
    assert!(depth_slots.is_power_of_two(), "a ring's depth is a power of two");
    let (mut producer, consumer) = RingBuffer::new(depth_slots);
    let mut first = producer.write_chunk_uninit(1).expect("a new ring is empty");
    let first_address = first.as_mut_slices().0.as_ptr().addr();
    let mask = depth_slots - 1;
    let prefetched = PREFETCH_SLOTS - 1;
    let is_announced = false;
    let known_free = Cell::new(depth_slots);
    let writer =
        Writer { producer, known_free, first_address, mask, prefetched, is_announced, waker: None };
    (writer, Reader { consumer, is_announced })
}

/// Makes a ring one of the control plane, which a [`ControlWatch`](crate::ControlWatch) can watch.
#[must_use]
pub fn announced<T>((writer, reader): (Writer<T>, Reader<T>)) -> (Writer<T>, Reader<T>) {
    (Writer { is_announced: true, ..writer }, Reader { is_announced: true, ..reader })
}

/// Makes a ring with pre-faulted memory by writing every slot once. A page fault on the hot path
/// costs far more than a push.
///
/// # Panics
/// As [`ring`].
#[must_use]
pub fn touched_ring<T: Copy>(depth_slots: usize, any: T) -> (Writer<T>, Reader<T>) {
    let (mut writer, mut reader) = ring(depth_slots);
    for _ in 0..depth_slots {
        writer.push(any);
    }
    while reader.pop().is_some() {}
    (writer, reader)
}

/// The writing end.
#[derive(Debug)]
pub struct Writer<T> {
    producer: Producer<T>,
    /// A lower bound on the free slots, so that a look for room takes one comparison.
    known_free: Cell<usize>,
    /// The address of slot 0, and the highest slot number.
    first_address: usize,
    mask: usize,
    /// The slot that was prefetched last.
    prefetched: usize,
    is_announced: bool,
    waker: Option<Waker>,
}

impl<T> Writer<T> {
    /// A lower bound on the free slots; the reader may free more at any time.
    #[inline]
    pub fn free(&self) -> usize {
        self.known_free.set(self.producer.slots());
        self.known_free.get()
    }

    #[cold]
    #[inline(never)]
    fn count_free(&self) -> usize {
        self.free()
    }

    /// True if at least `slots` are free. Cheaper than [`Writer::free`] when the cached count
    /// suffices.
    #[inline]
    pub fn has_room(&self, slots: usize) -> bool {
        self.known_free.get() >= slots || self.count_free() >= slots
    }

    /// How many of `slots` are free.
    #[inline]
    pub fn room_for(&self, slots: usize) -> usize {
        if self.known_free.get() >= slots { slots } else { self.count_free().min(slots) }
    }

    /// Appends a run of values, which become visible to the reader together.
    ///
    /// # Panics
    /// As [`Writer::push`].
    #[inline(always)]
    pub fn extend(&mut self, mut values: impl ExactSizeIterator<Item = T>) {
        match values.len() {
            0 => {}
            1 => self.push(values.next().expect("the iterator knows its length")),
            _ => self.write_run(values),
        }
    }

    /// Setting a run up costs more than one push.
    #[inline(never)]
    fn write_run(&mut self, values: impl ExactSizeIterator<Item = T>) {
        change_count::note(true);
        let first_address = self.first_address;
        let mask = self.mask;
        let mut prefetched = self.prefetched;
        self.prefetched = (prefetched + values.len()) & mask;
        self.known_free.update(|free| free.saturating_sub(values.len()));
        let slots = self.producer.write_chunk_uninit(values.len());
        let slots = slots.expect("a writer looks for room before it takes input");
        slots.fill_from_iter(values.inspect(move |_| {
            prefetched = (prefetched + 1) & mask;
            gavel_simd::prefetch_next::<T>(first_address + prefetched * size_of::<T>());
        }));
        self.announce();
    }

    /// Appends a value, visible to the reader at once.
    ///
    /// # Panics
    /// If the ring is full: writers check for space before they take input (ARCHITECTURE.md,
    /// invariant 3).
    #[inline(always)]
    pub fn push(&mut self, value: T) {
        self.begin_push();
        let pushed = self.producer.push(value).is_ok();
        assert!(pushed, "a writer looks for room before it takes input");
        self.announce();
    }

    /// As [`Writer::push`], for the copy of a large value. It is made after its slot was found, so
    /// it does not pass through the stack.
    ///
    /// # Panics
    /// As [`Writer::push`].
    #[inline(always)]
    pub fn push_with(&mut self, make: impl FnOnce() -> T) {
        self.begin_push();
        let slot = self.producer.write_chunk_uninit(1);
        let slot = slot.expect("a writer looks for room before it takes input");
        slot.fill_from_iter(core::iter::once_with(make));
        self.announce();
    }

    #[inline(always)]
    fn announce(&self) {
        if self.is_announced {
            control_watch::announce();
        }
    }

    /// Sets how [`Writer::push_and_wake`] wakes the reader's thread.
    pub fn set_waker(&mut self, waker: Waker) {
        self.waker = Some(waker);
    }

    /// Appends a value for a reader that may sleep. It can cost a system call, so it is not for the
    /// way of an order.
    ///
    /// # Panics
    /// As [`Writer::push`].
    pub fn push_and_wake(&mut self, value: T) {
        self.push(value);
        if let Some(waker) = &self.waker {
            waker.wake_by_ref();
        }
    }

    /// Appends a value that `write` makes in its slot, out of the default one.
    ///
    /// # Panics
    /// As [`Writer::push`].
    #[inline(always)]
    pub fn push_in_place(&mut self, write: impl FnOnce(&mut T))
    where
        T: Default,
    {
        self.begin_push();
        let slot = self.producer.write_chunk(1);
        let mut slot = slot.expect("a writer looks for room before it takes input");
        write(&mut slot.as_mut_slices().0[0]);
        slot.commit_all();
        self.announce();
    }

    #[inline(always)]
    fn begin_push(&mut self) {
        change_count::note(true);
        self.known_free.update(|free| free.saturating_sub(1));
        self.prefetched = (self.prefetched + 1) & self.mask;
        gavel_simd::prefetch_next::<T>(self.first_address + self.prefetched * size_of::<T>());
    }

    /// Bytes of the ring's slots.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.depth() * size_of::<T>()
    }

    /// The ring's capacity in slots.
    #[must_use]
    pub fn depth(&self) -> usize {
        self.producer.buffer().capacity()
    }
}

/// The reading end.
#[derive(Debug)]
pub struct Reader<T> {
    consumer: Consumer<T>,
    is_announced: bool,
}

impl<T> Reader<T> {
    /// The oldest value, without removing it.
    #[inline]
    pub fn peek(&self) -> Option<&T> {
        self.consumer.peek().ok()
    }

    /// Shows `take` a *run*: up to `most` of the oldest values, in place, as far as the ring does
    /// not wrap around. Removes and returns as many as `take` returns. An empty run is not shown.
    #[inline]
    pub fn take_run(&mut self, most: usize, take: impl FnOnce(&[T]) -> usize) -> usize {
        let count @ 1.. = self.consumer.slots().min(most) else { return 0 };
        let Ok(chunk) = self.consumer.read_chunk(count) else { return 0 };
        let taken = take(chunk.as_slices().0);
        chunk.commit(taken);
        change_count::note(taken > 0);
        taken
    }

    /// Takes the oldest value.
    #[inline]
    pub fn pop(&mut self) -> Option<T> {
        self.consumer.pop().ok().inspect(|_| change_count::note(true))
    }

    /// True if no value waits.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.consumer.is_empty()
    }

    /// True if a value waits. For the look of a [`ControlWatch`](crate::ControlWatch).
    ///
    /// # Panics
    /// If the ring is not [`announced`]: the watch would miss its values.
    #[must_use]
    pub fn has_news(&self) -> bool {
        assert!(self.is_announced, "a ring that is watched is announced");
        !self.is_empty()
    }

    /// A lower bound on the queued values; the writer may add more at any time.
    #[inline]
    pub fn waiting(&self) -> usize {
        self.consumer.slots()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;
    use alloc::vec::Vec;

    #[test]
    fn values_come_out_in_order_and_no_more_than_fit() {
        let (mut writer, mut reader) = ring::<u32>(4);
        for i in 0..4 {
            assert!(writer.has_room(1));
            writer.push(i);
        }
        assert_eq!(writer.free(), 0);
        assert!(!writer.has_room(1));
        assert_eq!(reader.waiting(), 4);
        assert_eq!(reader.peek(), Some(&0));
        assert_eq!(reader.pop(), Some(0));
        assert!(writer.has_room(1) && !writer.has_room(2));
        assert_eq!((reader.pop(), reader.pop(), reader.pop()), (Some(1), Some(2), Some(3)));
        assert_eq!(reader.pop(), None);
    }

    #[test]
    fn a_run_ends_where_the_ring_wraps_and_what_is_not_taken_stays() {
        let (mut writer, mut reader) = ring::<u32>(4);
        let mut seen = Vec::new();
        let mut take = |most, taken| {
            reader.take_run(most, |run| {
                seen.push(run.to_vec());
                taken
            })
        };
        assert_eq!(take(3, 3), 0);
        writer.extend(0..3);
        assert_eq!((writer.room_for(2), take(2, 0), take(9, 2)), (1, 0, 2));
        assert_eq!((writer.room_for(2), writer.room_for(9)), (2, 3));
        writer.extend(3..6);
        assert_eq!((take(9, 2), take(9, 2), take(9, 2)), (2, 2, 0));
        assert_eq!(seen, [vec![0, 1], vec![0, 1, 2], vec![2, 3], vec![4, 5]]);
    }

    #[test]
    fn a_push_prefetches_the_slot_of_a_later_one() {
        let (mut writer, mut reader) = touched_ring(16, 0_u64);
        let mut prefetched = Vec::new();
        let mut written = Vec::new();
        for value in 0..20 {
            if value % 3 == 0 {
                writer.push(value)
            } else {
                writer.extend([value].into_iter())
            }
            prefetched.push(writer.first_address + 8 * writer.prefetched);
            written.push(core::ptr::from_ref(reader.peek().unwrap()).addr());
            reader.pop();
        }
        assert_eq!(prefetched[..20 - PREFETCH_SLOTS], written[PREFETCH_SLOTS..]);
    }

    #[test]
    fn a_touched_ring_starts_empty_with_its_full_capacity() {
        let (mut writer, mut reader) = touched_ring(4, 9_u32);
        assert_eq!((writer.free(), reader.pop(), writer.memory_bytes()), (4, None, 16));
        for i in 0..4 {
            writer.push(i);
        }
        assert_eq!(reader.pop(), Some(0));
    }

    #[test]
    #[should_panic(expected = "looks for room")]
    fn a_push_into_a_full_ring_is_a_bug() {
        let (mut writer, _reader) = ring::<u32>(1);
        writer.push(1);
        writer.push(2);
    }
}
