//! Links that carry one number or one bit. Each has one writer and any number of readers.
//!
//! What the writer did before a change is visible to a reader that sees the change.

use crate::{change_count, control_watch};
use alloc::sync::Arc;
use core::marker::PhantomData;
use core::sync::atomic::{AtomicU64, Ordering};

/// Aligned to a pair of cache lines, so that polling it does not disturb neighbouring data.
#[derive(Debug, Default)]
#[repr(align(128))]
struct Line(AtomicU64);

/// Makes a counter that starts at zero. `T` names what is counted, for example segments.
#[must_use]
pub fn counter<T>() -> (CounterWriter<T>, Counter<T>) {
    let line = Arc::new(Line::default());
    let reader = Counter { line: Arc::clone(&line), unit: PhantomData };
    (CounterWriter { line, at: 0, unit: PhantomData }, reader)
}

/// The only writer of a [`Counter`].
#[derive(Debug)]
pub struct CounterWriter<T = u64> {
    line: Arc<Line>,
    at: u64,
    unit: PhantomData<T>,
}

impl<T: From<u64> + Into<u64>> CounterWriter<T> {
    /// Sets the value.
    ///
    /// # Panics
    /// If `to` is below the current value.
    #[inline]
    pub fn raise(&mut self, to: T) {
        let to = to.into();
        assert!(to >= self.at, "a counter never falls");
        self.add(to - self.at);
    }

    /// Adds to the value.
    #[inline]
    pub fn add(&mut self, count: u64) {
        change_count::note(count > 0);
        self.at += count;
        self.line.0.store(self.at, Ordering::Release);
    }

    /// The value last written.
    #[must_use]
    #[inline]
    pub fn at(&self) -> T {
        self.at.into()
    }
}

/// Reads a number that never falls.
#[derive(Clone, Debug)]
pub struct Counter<T = u64> {
    line: Arc<Line>,
    unit: PhantomData<T>,
}

impl<T: From<u64>> Counter<T> {
    /// The current value.
    #[must_use]
    #[inline]
    pub fn read(&self) -> T {
        self.line.0.load(Ordering::Acquire).into()
    }
}

/// Makes a flag that starts cleared.
#[must_use]
pub fn flag() -> (FlagWriter, Flag) {
    let (writer, reader) = counter();
    (FlagWriter { changes: writer }, Flag { changes: reader })
}

/// The only writer of a [`Flag`].
#[derive(Debug)]
pub struct FlagWriter {
    changes: CounterWriter,
}

impl FlagWriter {
    /// Sets or clears the flag. Shared memory is written only if the value changes.
    #[inline]
    pub fn set(&mut self, is_set: bool) {
        if is_set != self.is_set() {
            self.changes.add(1);
            control_watch::announce();
        }
    }

    /// The value last written.
    #[must_use]
    #[inline]
    pub fn is_set(&self) -> bool {
        self.changes.at() % 2 == 1
    }
}

/// Reads a bit.
#[derive(Clone, Debug)]
pub struct Flag {
    changes: Counter,
}

impl Flag {
    /// The current value.
    #[must_use]
    #[inline]
    pub fn is_set(&self) -> bool {
        self.changes() % 2 == 1
    }

    /// How often the flag was set or cleared, including changes between two reads.
    #[must_use]
    #[inline]
    pub fn changes(&self) -> u64 {
        self.changes.read()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_counts_changes_not_writes() {
        let (mut writer, reader) = flag();
        for (value, changes) in [(false, 0), (true, 1), (true, 1), (false, 2)] {
            writer.set(value);
            assert_eq!((reader.is_set(), reader.changes()), (value, changes));
        }
    }

    #[test]
    #[should_panic(expected = "never falls")]
    fn a_counter_never_falls() {
        let (mut writer, reader) = counter::<u64>();
        writer.raise(5);
        writer.add(2);
        assert_eq!(reader.read(), 7);
        writer.raise(6);
    }
}
