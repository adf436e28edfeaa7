//! A sample of each message of market makers.

use super::{ENVELOPE, framed, numbered, stamp};
use gavel_types::*;
use gavel_wire::client::encode_mass_quote;
use gavel_wire::frame::MAX_CLIENT_FRAME_BYTES;
use gavel_wire::server::{self, MAX_SERVER_FRAME_BYTES, NoticeBody};

const ACCOUNT: Account = Account(4_711);
const LIMITS: ProtectionLimits =
    ProtectionLimits { volume_max: 50_000_000, net_max: 20_000_000, fills_max: 9, window_ms: 250 };

pub(crate) const KILL_SWITCH: KillSwitch = KillSwitch::new(7, true);

pub(crate) fn protection() -> ProtectionRequest {
    ProtectionRequest { trip: 3, ..ProtectionRequest::set(7, ACCOUNT, LIMITS) }
}

pub(crate) fn entries() -> [QuoteEntry; 2] {
    let side = |size, price| QuoteSide::new(Qty(size), Price(price));
    [
        QuoteEntry::new(SymbolId(48), side(134, 132), side(135, 133)),
        QuoteEntry::new(SymbolId(49), QuoteSide::CANCEL, QuoteSide::LEFT_OUT),
    ]
}

/// The root block of a mass quote of `count` entries.
pub(crate) fn mass_quote(count: usize) -> MassQuote {
    let options = quote_option::POST_ONLY;
    MassQuote { quote_id: 117, account: ACCOUNT, count: count as u8, options, reserved: [0; 2] }
}

pub(crate) fn mass_quote_frame(entries: &[QuoteEntry]) -> Vec<u8> {
    let asked = mass_quote(entries.len());
    framed(2 * MAX_CLIENT_FRAME_BYTES, |out| encode_mass_quote(&asked, entries, out))
}

pub(crate) fn notices() -> [(&'static str, NoticeBody, Vec<u8>); 2] {
    let mut ack =
        MassQuoteAck { received: Nanos(60), trip: 3, ..MassQuoteAck::new(117, ACCOUNT, 100) };
    ack.reasons[1] = [QuoteRejectReason::None, QuoteRejectReason::PostOnly];
    ack.reasons[99] = [QuoteRejectReason::ProtectionTripped; 2];
    let trip = ProtectionReport {
        limits: LIMITS,
        of_venue: ProtectionLimits { net_max: 0, window_ms: 100, ..LIMITS },
        trip: 3,
        canceled: 400,
        cause: TripCause::Net,
        ..ProtectionReport::unprotected(ACCOUNT)
    };
    let frame = |parts: Vec<Report>| {
        let parts = Vec::from_iter(parts.into_iter().flat_map(numbered));
        framed(MAX_SERVER_FRAME_BYTES, |out| server::encode_report(&parts, &ENVELOPE, out))
    };
    let to = SessionSlot(3);
    let of_ack = frame(ack.parts(stamp(), to).collect());
    let of_trip = frame(vec![Report::protection(stamp(), to, &trip)]);
    [
        ("164_MassQuoteAck", NoticeBody::MassQuoteAck(ack), of_ack),
        ("167_ProtectionReport", NoticeBody::Protection(trip), of_trip),
    ]
}
