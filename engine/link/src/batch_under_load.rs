//! Lets a ring's reader gather a *surge*: values that arrive by the hundred in each duty cycle.
//!
//! A write to the disk or to a peer costs as much as matching a hundred orders, whatever its size.
//! No timer is involved: the first duty cycle that brings few values ends the wait.

/// A duty cycle that brings this many values is part of a surge. The gateway takes fewer from a
/// flood while a quiet client is active, so that client does not wait for one.
const GROWTH_MIN: usize = 192;
/// This many values wait no longer.
const GATHERED_MAX: usize = 2_048;

/// Watches how the number of waiting values grows.
#[derive(Debug, Default)]
pub struct Surge {
    gathered: usize,
}

impl Surge {
    /// True if the `waiting` values should wait for one more duty cycle.
    #[inline]
    pub fn goes_on(&mut self, waiting: usize) -> bool {
        let goes_on = (self.gathered + GROWTH_MIN..GATHERED_MAX).contains(&waiting);
        self.gathered = if goes_on { waiting } else { 0 };
        goes_on
    }

    /// Notes the values that the reader has left waiting, so that they do not count as new.
    #[inline]
    pub fn leave(&mut self, waiting: usize) {
        self.gathered = waiting;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_surge_ends_when_it_slows_down_or_is_large_enough() {
        let mut surge = Surge::default();
        assert_eq!([0, 1, 191].map(|it| surge.goes_on(it)), [false; 3]);
        assert_eq!([256, 512, 600].map(|it| surge.goes_on(it)), [true, true, false]);
        assert_eq!([256, 256].map(|it| surge.goes_on(it)), [true, false]);
        assert_eq!([512, 768, 2_048].map(|it| surge.goes_on(it)), [true, true, false]);
    }
}
