//! The writing and reading of one section of the book's snapshot.
//!
//! Inputs -> outputs: rows <-> a section head and the rows' bytes.
//! Limits: [`CHUNK_ROWS`] rows are in memory at a time.
//! Not here: the layout of rows and the order of sections (mod.rs).

use super::{CHUNK_ROWS, Section, SectionHead, check};
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSink, StateSource};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes};

/// Writes a section of `count` rows, a chunk at a time.
pub(crate) fn put_rows<T: IntoBytes + Immutable>(
    out: &mut impl StateSink,
    section: Section,
    count: u32,
    mut rows: impl Iterator<Item = T>,
) {
    out.put(SectionHead::of::<T>(section, count).as_bytes());
    let mut chunk: Vec<T> = Vec::with_capacity(CHUNK_ROWS.min(count as usize));
    let mut written = 0;
    loop {
        chunk.extend(rows.by_ref().take(CHUNK_ROWS));
        if chunk.is_empty() {
            break;
        }
        out.put(chunk.as_bytes());
        written += chunk.len();
        chunk.clear();
    }
    assert!(written == count as usize, "a section has as many rows as its head says");
}

/// Reads a section of `count` rows, and passes them to `each` a chunk at a time.
pub(crate) fn take_rows<T: FromBytes + IntoBytes + Copy>(
    from: &mut impl StateSource,
    section: Section,
    count: u32,
    mut each: impl FnMut(&[T]) -> Result<(), BadState>,
) -> Result<(), BadState> {
    let mut head = SectionHead::new_zeroed();
    from.take(head.as_mut_bytes())?;
    check(
        head == SectionHead::of::<T>(section, count),
        "a section header has the wrong kind, row size or row count",
    )?;
    let mut left = count as usize;
    let mut chunk = vec![T::new_zeroed(); CHUNK_ROWS.min(left)];
    while left > 0 {
        let part = &mut chunk[..left.min(CHUNK_ROWS)];
        from.take(part.as_mut_bytes())?;
        each(part)?;
        left -= part.len();
    }
    Ok(())
}
