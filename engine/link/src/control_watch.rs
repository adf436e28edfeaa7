//! Lets an agent skip all its control links at the cost of one load.
//!
//! Each push to an [`announced`](crate::announced) ring and each change of a flag raises one number
//! for the whole process. An agent that found its control links empty looks at them again only when
//! that number has changed. Orders do not raise it, so its cache line stays shared between cores.

use core::cell::Cell;
use core::sync::atomic::{AtomicU64, Ordering};

#[repr(align(128))]
struct Epoch(AtomicU64);

static EPOCH: Epoch = Epoch(AtomicU64::new(1));

/// Call it after the change, which a watch that sees the new epoch then sees too.
#[cold]
pub(crate) fn announce() {
    EPOCH.0.fetch_add(1, Ordering::Release);
}

/// Remembers when an agent last found no control input.
#[derive(Debug, Default)]
pub struct ControlWatch {
    empty_at: Cell<u64>,
}

impl ControlWatch {
    /// What `look` returns, which reads only announced rings and flags. It is not called while
    /// nothing was announced since it last returned false.
    #[inline(always)]
    pub fn has_input(&self, look: impl FnOnce() -> bool) -> bool {
        EPOCH.0.load(Ordering::Relaxed) != self.empty_at.get() && self.look_again(look)
    }

    #[cold]
    #[inline(never)]
    fn look_again(&self, look: impl FnOnce() -> bool) -> bool {
        let epoch = EPOCH.0.load(Ordering::Acquire);
        let has_input = look();
        if !has_input {
            self.empty_at.set(epoch);
        }
        has_input
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{announced, flag, ring};

    #[test]
    fn a_push_or_a_flag_makes_a_watch_look_again() {
        let (mut writer, mut reader) = announced(ring(2));
        let (mut raise, flag) = flag();
        let watch = ControlWatch::default();
        assert!(!watch.has_input(|| reader.has_news()));
        writer.push(7);
        assert!(watch.has_input(|| reader.has_news()));
        assert!(watch.has_input(|| reader.has_news()), "until the input is taken");
        reader.pop();
        assert!(!watch.has_input(|| reader.has_news() || flag.is_set()));
        raise.set(true);
        assert!(watch.has_input(|| flag.is_set()));
    }

    #[test]
    fn input_that_arrives_during_a_look_is_not_missed() {
        let (mut writer, reader) = announced(ring(2));
        let watch = ControlWatch::default();
        assert!(!watch.has_input(|| {
            let has_news = reader.has_news();
            writer.push(7);
            has_news
        }));
        assert!(watch.has_input(|| reader.has_news()));
    }

    #[test]
    #[should_panic(expected = "announced")]
    fn watching_a_ring_that_is_not_announced_is_a_bug() {
        let _ = ring::<u8>(2).1.has_news();
    }
}
