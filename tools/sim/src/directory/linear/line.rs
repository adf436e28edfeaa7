//! A doubly linked list of indexes, with constant-time removal and undo.
//!
//! Invariants: removals are undone in reverse order. A removed index keeps its links, so restoring
//! it needs no search.
//! Source: Knuth 2000, "Dancing links".

/// A list of indexes in rising order.
#[derive(Debug)]
pub(super) struct Line {
    /// The links of each index. The last element is the sentinel before the first and after the
    /// last.
    next: Vec<usize>,
    previous: Vec<usize>,
}

impl Line {
    /// Creates a list of the indexes at which `is_in` is true. No other can be added later.
    pub(super) fn new(is_in: &[bool]) -> Self {
        let end = is_in.len();
        let mut line = Self { next: vec![end; end + 1], previous: vec![end; end + 1] };
        let mut before = end;
        for place in (0..end).filter(|place| is_in[*place]) {
            line.next[before] = place;
            line.previous[place] = before;
            before = place;
        }
        line.previous[end] = before;
        line
    }

    /// The first index, or the sentinel if the list is empty.
    pub(super) fn first(&self) -> usize {
        self.next[self.next.len() - 1]
    }

    /// The index after this one, or the sentinel.
    pub(super) fn after(&self, place: usize) -> usize {
        self.next[place]
    }

    /// Removes an index.
    pub(super) fn lift(&mut self, place: usize) {
        let (before, after) = (self.previous[place], self.next[place]);
        assert!(self.next[before] == place, "what is lifted is in the line");
        self.next[before] = after;
        self.previous[after] = before;
    }

    /// Restores the index that was removed last.
    pub(super) fn lower(&mut self, place: usize) {
        let (before, after) = (self.previous[place], self.next[place]);
        assert!(self.next[before] == after, "what was lifted last is lowered first");
        self.next[before] = place;
        self.previous[after] = place;
    }
}
