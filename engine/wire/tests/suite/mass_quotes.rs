//! The one message of a client that has a repeating group.

use crate::samples;
use crate::samples::quotes::{entries, mass_quote, mass_quote_frame};
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{Price, Qty, QuoteEntry, QuoteSide};
use gavel_wire::client::{Application, ClientMessage, quote_entries};
use gavel_wire::frame::{MAX_CLIENT_FRAME_BYTES, PREAMBLE_BYTES, split};

fn refused_tag(frame: &[u8]) -> u32 {
    match samples::decode_client(frame) {
        ClientMessage::Application(Application::Refused(why)) => why.ref_tag,
        other => panic!("{other:?} was accepted"),
    }
}

#[test]
fn every_number_of_entries_fits_a_frame_and_is_read_back() {
    for count in 0..=QUOTE_ENTRIES_MAX {
        let sent: Vec<_> = entries().into_iter().cycle().take(count).collect();
        let bytes = mass_quote_frame(&sent);
        assert!(bytes.len() <= MAX_CLIENT_FRAME_BYTES);
        assert_eq!(samples::decode_client(&bytes), ClientMessage::MassQuote(mass_quote(count)));
        let read: Vec<_> = quote_entries(&split(&bytes).unwrap().unwrap()).collect();
        assert_eq!(read, sent);
    }
}

#[test]
fn one_entry_too_many_refuses_the_whole_message() {
    assert_eq!(refused_tag(&mass_quote_frame(&[entries()[0]; QUOTE_ENTRIES_MAX + 1])), 295);
}

#[test]
fn a_size_without_a_price_refuses_the_whole_message() {
    let unpriced = QuoteEntry { ask: QuoteSide::new(Qty(1), Price::NULL), ..entries()[0] };
    assert_eq!(refused_tag(&mass_quote_frame(&[entries()[0], unpriced])), 133);
}

#[test]
fn a_message_that_is_cut_short_anywhere_is_refused() {
    let whole = mass_quote_frame(&entries());
    for length in PREAMBLE_BYTES + usize::from(whole[6])..whole.len() {
        let mut cut = whole[..length].to_vec();
        cut[..4].copy_from_slice(&(length as u32).to_be_bytes());
        assert_eq!(refused_tag(&cut), 295, "{length} bytes");
    }
}
