//! The notices of market makers: MassQuoteAck and ProtectionReport.

use super::decode::{group, known, nothing_left, view, view_with_groups};
use super::encode::put_with_group;
use crate::client::DecodeFault;
use crate::frame::{Frame, QUOTES_VERSION, put_as, set_version};
use crate::template::{self as wire, Common, RejectedEntry};
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{
    Account, MassQuoteAck, Nanos, ProtectionLimits, ProtectionReport, QuoteRejectReason,
    SteeringResult, TripCause,
};
use zerocopy::FromZeros;

pub(super) fn encode_ack(common: Common, ack: &MassQuoteAck, out: &mut [u8]) -> usize {
    let block = wire::MassQuoteAck {
        common,
        quote_id: ack.quote_id.into(),
        receive_time: ack.received.0.into(),
        account: ack.account.0.into(),
        trip_number: ack.trip.into(),
        tot_no_quote_entries: ack.count,
    };
    let mut entries = [RejectedEntry::new_zeroed(); QUOTE_ENTRIES_MAX];
    let mut count = 0;
    for (position, [bid, offer]) in ack.refusals() {
        entries[count] = RejectedEntry {
            entry_position: position as u8,
            bid_reject_reason: bid.code(),
            offer_reject_reason: offer.code(),
        };
        count += 1;
    }
    let bytes = put_with_group(&block, entries[..count].iter().copied(), out);
    set_version(out, QUOTES_VERSION);
    bytes
}

pub(super) fn decode_ack(frame: &Frame<'_>) -> Result<MassQuoteAck, DecodeFault> {
    let block: &wire::MassQuoteAck = view_with_groups(frame)?;
    let mut bytes = frame.groups;
    let entries = group::<RejectedEntry>(frame, &mut bytes, QUOTE_ENTRIES_MAX)?;
    nothing_left(frame, bytes)?;
    let account = Account(block.account.get());
    let mut ack = MassQuoteAck {
        received: Nanos(block.receive_time.get()),
        trip: block.trip_number.get(),
        ..MassQuoteAck::new(block.quote_id.get(), account, block.tot_no_quote_entries)
    };
    for entry in entries.iter::<RejectedEntry>() {
        let reason = |code, field| known(QuoteRejectReason::from_code(code), frame, field);
        let place = ack.reasons.get_mut(usize::from(entry.entry_position));
        *known(place, frame, "EntryPosition")? = [
            reason(entry.bid_reject_reason, "BidRejectReason")?,
            reason(entry.offer_reject_reason, "OfferRejectReason")?,
        ];
    }
    Ok(ack)
}

pub(super) fn encode_protection(common: Common, it: &ProtectionReport, out: &mut [u8]) -> usize {
    let block = wire::ProtectionReport {
        common,
        request_id: it.request_id.into(),
        account: it.account.0.into(),
        trip_number: it.trip.into(),
        total_affected_orders: it.canceled.into(),
        steering_result: it.result.code(),
        trip_cause: it.cause.code(),
        limits: it.limits.into(),
        venue_volume_max: it.of_venue.volume_max.into(),
        venue_net_max: it.of_venue.net_max.into(),
        venue_fills_max: it.of_venue.fills_max.into(),
        venue_window: it.of_venue.window_ms.into(),
    };
    put_as(QUOTES_VERSION, &block, out)
}

pub(super) fn decode_protection(frame: &Frame<'_>) -> Result<ProtectionReport, DecodeFault> {
    let block: &wire::ProtectionReport = view(frame)?;
    Ok(ProtectionReport {
        request_id: block.request_id.get(),
        limits: block.limits.into(),
        of_venue: ProtectionLimits {
            volume_max: block.venue_volume_max.get(),
            net_max: block.venue_net_max.get(),
            fills_max: block.venue_fills_max.get(),
            window_ms: block.venue_window.get(),
        },
        account: Account(block.account.get()),
        trip: block.trip_number.get(),
        canceled: block.total_affected_orders.get(),
        result: known(SteeringResult::from_code(block.steering_result), frame, "SteeringResult")?,
        cause: known(TripCause::from_code(block.trip_cause), frame, "TripCause")?,
        reserved: [0; 2],
    })
}
