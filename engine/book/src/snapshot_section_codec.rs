//! The writing and reading of one section of the book's snapshot.
//!
//! Inputs -> outputs: rows <-> a section head and the rows' bytes.
//! Limits: [`CHUNK_ROWS`] rows are in memory at a time.
//! Not here: the layout of rows and the order of sections (snapshot/mod.rs).

use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSink, StateSource};
use zerocopy::{FromBytes, FromZeros, Immutable, IntoBytes, KnownLayout};

/// Rows that are read or written at a time.
pub(crate) const CHUNK_ROWS: usize = 1_024;

/// The kinds of sections, with their stored codes.
#[derive(Clone, Copy)]
#[repr(u32)]
pub(crate) enum Section {
    Symbols = 1,
    Generations = 2,
    Freed = 3,
    Orders = 4,
    Entered = 5,
    Extras = 6,
    Sessions = 7,
    Accounts = 8,
    Positions = 9,
    Ended = 10,
    Forgetful = 11,
    Since = 12,
    Firms = 13,
    Owners = 14,
    Recent = 20,
    MassCancels = 21,
    Backlogs = 22,
    Deferrals = 23,
    Listed = 24,
    Disowned = 25,
    PositionsSince = 26,
    Owed = 27,
    Guards = 28,
    Products = 29,
    Scoped = 30,
    Ranges = 31,
    Fees = 32,
    Assets = 33,
    Balances = 34,
    Stakes = 35,
    Reservations = 36,
    Ids = 37,
    Numbers = 38,
    Claims = 39,
    RecoveryHalts = 40,
    MarketState = 50,
    Protections = 51,
    Fills = 52,
}

/// The header of a section.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub(crate) struct SectionHead {
    pub(crate) kind: u32,
    pub(crate) row_bytes: u32,
    pub(crate) rows: u64,
}

const _: () = assert!(size_of::<SectionHead>() == 16);

impl SectionHead {
    pub(crate) fn of<T>(section: Section, rows: u32) -> Self {
        Self { kind: section as u32, row_bytes: size_of::<T>() as u32, rows: rows.into() }
    }
}

pub(crate) fn check(holds: bool, what: &'static str) -> Result<(), BadState> {
    if holds { Ok(()) } else { Err(BadState::new(what)) }
}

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
