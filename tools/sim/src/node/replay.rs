//! Computes the expected book from a single client's requests, without the log.
//!
//! Inputs -> outputs: the applied requests, by sequence number -> a book digest.
//! Not here: several clients, whose order only the log knows.

use crate::shared::check::{Once, uuid};
use gavel_book::reference_book::ReferenceBook;
use gavel_contract::{Discard, Machine, Plan};
use gavel_types::{Index, LogRecord, Nanos, SeqNo, SessionSlot, Stamp, Term};
use xxhash_rust::xxh3::xxh3_64;

/// The digest of the reference book after the first client's requests.
#[must_use]
pub(crate) fn book_digest(plan: &Plan, once: &Once) -> u64 {
    let mut book = ReferenceBook::new(&plan.book);
    for (index, (seq, message)) in (1..).zip(once.applied()) {
        let stamp = Stamp { index: Index(index), term: Term(1), time: Nanos(0) };
        let command = message.command(SessionSlot(0), SeqNo(seq));
        book.apply_whole(&LogRecord { stamp, command }, &mut Discard);
    }
    let key = xxh3_64(&uuid(0).0);
    book.digest(&|_| key)
}
