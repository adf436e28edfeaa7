//! ReceiveTime, the last field of an answer from version 6 on: reads, removes and appends it.
//!
//! Inputs -> outputs: whole frames -> the time, or the frames with or without the field.
//! Invariants: of the frames that this build writes, exactly those with the field name version 6.
//! Without the field, a frame has the bytes that version 5 gave it.
//! Not here: which reports have a time (gavel-types); other differences of versions
//! (schema_conversion.rs).

use crate::client::DecodeFault;
use crate::frame::{Frame, PREAMBLE_BYTES, Preamble, RECEIVE_TIME_VERSION, WRITTEN_VERSION};
use crate::numbers::{CORPORATE_ACTION, INSUFFICIENT_FUNDS, Numbered, PROTECTION};
use crate::template::{self as wire, Block, Template};
use core::mem::offset_of;
use gavel_types::{CancelReason, Nanos};
use zerocopy::FromBytes;

pub(super) const FIELD_BYTES: usize = size_of::<Nanos>();

/// Frames up to this length are copied with this fixed length, which needs no call and no loop.
const SHORT_FRAME_BYTES: usize = 160;

const _: () =
    assert!(PREAMBLE_BYTES + size_of::<wire::ExecutionReportTrade>() <= SHORT_FRAME_BYTES);

/// The offset of ReceiveTime in a template's block; `None` if it has no such field.
#[inline]
fn offset_bytes(template: u16) -> Option<usize> {
    Some(match template {
        wire::ExecutionReportNew::ID => size_of::<wire::NewBlock>(),
        wire::ExecutionReportCanceled::ID => size_of::<wire::CanceledBlock>(),
        wire::ExecutionReportReplaced::ID => size_of::<wire::ReplacedBlock>(),
        wire::ExecutionReportRejected::ID => size_of::<wire::RejectedBlock>(),
        wire::OrderCancelReject::ID => size_of::<wire::CancelRejectBlock>(),
        wire::BusinessMessageReject::ID => size_of::<wire::BusinessRejectBlock>(),
        _ => return None,
    })
}

/// When the node received the request that a frame answers (UTC). `None` if the field is missing
/// or null.
#[must_use]
#[inline]
pub fn decode_receive_time(frame: &Frame<'_>) -> Option<Nanos> {
    let (time, _) =
        Nanos::read_from_prefix(frame.block.get(offset_bytes(frame.template)?..)?).ok()?;
    (time != Nanos(0)).then_some(time)
}

/// The fields of an answer before ReceiveTime, if the frame has the length of its version.
#[inline(always)]
pub(super) fn view_answer<'a, B: Block>(frame: &Frame<'a>) -> Result<&'a B, DecodeFault> {
    let fault = DecodeFault::Size { template: frame.template };
    let (block, rest) = B::ref_from_prefix(frame.block).map_err(|_| fault)?;
    let rest_bytes = if frame.version >= RECEIVE_TIME_VERSION { FIELD_BYTES } else { 0 };
    let is_exact = rest.len() == rest_bytes && frame.groups.is_empty();
    if is_exact || frame.is_newer() && rest.len() >= rest_bytes { Ok(block) } else { Err(fault) }
}

/// True if the frame with these headers, which this build has written, has the field.
#[inline(always)]
pub(super) fn is_in(head: &Preamble) -> bool {
    head.version.get() == RECEIVE_TIME_VERSION
}

/// Removes the field from the frame at the start of `frame`, if it has it. Returns the length.
#[inline]
pub(super) fn remove(frame: &mut [u8]) -> usize {
    let (head, _) = Preamble::ref_from_prefix(frame).expect("a frame has a preamble");
    let whole_bytes = head.frame_bytes.get() as usize;
    let has_field = is_in(head);
    replace_new_codes(head.template.get(), frame);
    if has_field { resize(frame, whole_bytes - FIELD_BYTES, WRITTEN_VERSION) } else { whole_bytes }
}

/// Replaces the codes that clients before version 6 do not know by those that they used to get.
#[inline(always)]
fn replace_new_codes(template: u16, frame: &mut [u8]) {
    const REASON_AT: usize = offset_of!(wire::CanceledBlock, exec_restatement_reason);
    const AGGRESSOR_AT: usize = offset_of!(wire::ExecutionReportTrade, aggressor_indicator);
    match template {
        wire::ExecutionReportCanceled::ID => {
            let number = &mut frame[PREAMBLE_BYTES + REASON_AT];
            match *number {
                INSUFFICIENT_FUNDS => *number = CancelReason::PriceBand.number(),
                CORPORATE_ACTION | PROTECTION => *number = CancelReason::Killed.number(),
                _ => {}
            }
        }
        wire::ExecutionReportTrade::ID | wire::ExecutionReportFundedTrade::ID
            if frame[PREAMBLE_BYTES + AGGRESSOR_AT] == super::AUCTION_FILL =>
        {
            frame[PREAMBLE_BYTES + AGGRESSOR_AT] = b'N';
        }
        _ => {}
    }
}

/// Appends a null field to a frame without one, if its template has it. Returns the length.
pub(super) fn append_null(frame: &mut [u8]) -> usize {
    let (head, _) = Preamble::ref_from_prefix(frame).expect("a frame has a preamble");
    let whole_bytes = head.frame_bytes.get() as usize;
    if offset_bytes(head.template.get()).is_none() {
        return whole_bytes;
    }
    frame[whole_bytes..][..FIELD_BYTES].fill(0);
    resize(frame, whole_bytes + FIELD_BYTES, RECEIVE_TIME_VERSION)
}

/// Sets the length and the version of a frame without groups, and returns the length.
#[inline(always)]
fn resize(frame: &mut [u8], whole_bytes: usize, version: u16) -> usize {
    let (head, _) = Preamble::mut_from_prefix(frame).expect("a frame has a preamble");
    head.frame_bytes = (whole_bytes as u32).into();
    head.block_bytes = ((whole_bytes - PREAMBLE_BYTES) as u16).into();
    head.version = version.into();
    whole_bytes
}

/// How far [`copy_without_receive_times`] got in its input and its output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Copied {
    pub read_bytes: usize,
    pub written_bytes: usize,
}

/// Copies as many whole frames as fit, each without ReceiveTime. Every live report for a client
/// before version 6 passes here, so it makes one pass, and looks only at headers and codes.
///
/// # Panics
/// If `frames` ends within a frame.
#[must_use]
pub fn copy_without_receive_times(frames: &[u8], out: &mut [u8]) -> Copied {
    let mut rest = frames;
    let mut written_bytes = 0;
    while let Ok((head, _)) = Preamble::ref_from_prefix(rest) {
        let whole_bytes = head.frame_bytes.get() as usize;
        let room = &mut out[written_bytes..];
        if whole_bytes <= SHORT_FRAME_BYTES
            && let Some(from) = rest.first_chunk::<SHORT_FRAME_BYTES>()
            && let Some(to) = room.first_chunk_mut()
        {
            *to = *from;
        } else if !copy_exactly(&rest[..whole_bytes], room) {
            break;
        }
        replace_new_codes(head.template.get(), room);
        written_bytes += match is_in(head) {
            true => resize(room, whole_bytes - FIELD_BYTES, WRITTEN_VERSION),
            false => whole_bytes,
        };
        rest = &rest[whole_bytes..];
    }
    Copied { read_bytes: frames.len() - rest.len(), written_bytes }
}

/// False if the frame does not fit. It is not inlined, so that the compiler cannot merge it with
/// the copy of fixed length.
#[inline(never)]
fn copy_exactly(frame: &[u8], room: &mut [u8]) -> bool {
    room.get_mut(..frame.len()).map(|to| to.copy_from_slice(frame)).is_some()
}
