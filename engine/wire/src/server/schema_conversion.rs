//! Converts a server frame to another schema version's code numbers.
//!
//! Reports are stored for retransmission as they were encoded. They are converted when sent,
//! because a session's schema version can change between connections.
//!
//! Inputs -> outputs: a whole frame of any version -> the same message in the wanted numbering,
//! converted in place.
//! Invariants: a round trip gives the same bytes, except for the acknowledgement rule, which has
//! one value in versions 0 and 1. A frame that already has the wanted numbering is otherwise
//! unchanged. A notice becomes its stand-in (notice.rs) for a client that cannot read it.
//! A SecurityDefinition loses its contract and tick table for a client of version 3.
//! A funded fill or bust becomes a plain one for a client of a version before 4.
//! An answer has ReceiveTime, perhaps null, exactly if the client has version 6 or later.
//! Limits: [`RETOLD_GROWTH_MAX`].
//! Not here: the numberings themselves (`numbers.rs`), each client's version (egress).

use super::{notice, receive_time};
use crate::frame::{NOTICES_VERSION, PREAMBLE_BYTES, Preamble, WRITTEN_VERSION, block_prefix_mut};
use crate::numbers::{Numbered, Numbers, exec_type_of_end, status_reason, status_reason_number};
use crate::template::{self as wire, Block, Common, ExecutionReportRestated, Grown, Template};
use gavel_types::{
    AckRule, CancelReason, CancelRejectReason, MassActionRejectReason, NegotiationRejectCode,
};
use zerocopy::FromBytes;

/// First template id of an application message of the server.
const REPORT_FIRST: u16 = wire::ExecutionReportNew::ID;

/// The maximum number of bytes by which [`retell`] lengthens a frame.
pub const RETOLD_GROWTH_MAX: usize =
    size_of::<wire::BusinessMessageReject>() - size_of::<wire::SecurityListEnd>();

const _: () = assert!(
    size_of::<ExecutionReportRestated>() - ExecutionReportRestated::FIRST_BYTES
        <= RETOLD_GROWTH_MAX
);

const _: () = assert!(receive_time::FIELD_BYTES <= RETOLD_GROWTH_MAX);

/// As [`retell`], for a client of version 6 or later.
///
/// # Panics
/// As [`retell`].
pub fn retell_with_receive_time(frame: &mut [u8]) -> usize {
    let (head, _) = Preamble::ref_from_prefix(frame).expect("a frame has a preamble");
    if receive_time::is_in(head) {
        return head.frame_bytes.get() as usize;
    }
    convert(frame, Numbers::WithOrders);
    receive_time::append_null(frame)
}

/// Converts the frame at the start of `frame` for a client before version 6 that reads `numbers`,
/// and returns its new length. The rest of the slice is room for the frame to grow.
///
/// # Panics
/// If there is no whole frame, or it would grow and there is no room.
pub fn retell(frame: &mut [u8], numbers: Numbers) -> usize {
    let (head, _) = Preamble::ref_from_prefix(frame).expect("a frame has a preamble");
    let template = head.template.get();
    if notice::is_of_version_6(template) {
        notice::replace(frame, template);
    }
    receive_time::remove(frame);
    convert(frame, numbers)
}

/// As [`retell`], for a frame without ReceiveTime. It keeps the codes of version 6.
fn convert(frame: &mut [u8], numbers: Numbers) -> usize {
    let (head, _) = Preamble::mut_from_prefix(frame).expect("a frame has a preamble");
    match head.template.get() {
        wire::ExecutionReportFundedTrade::ID if numbers < Numbers::WithOrders => {
            cut_to::<wire::ExecutionReportTrade>(head, WRITTEN_VERSION)
        }
        wire::ExecutionReportFundedTradeCancel::ID if numbers < Numbers::WithOrders => {
            cut_to::<wire::ExecutionReportTradeCancel>(head, NOTICES_VERSION)
        }
        _ => {}
    }
    let whole_bytes = head.frame_bytes.get() as usize;
    let from = Numbers::of(head.version.get());
    let template = head.template.get();
    if notice::is_notice(template) {
        if numbers >= Numbers::read_by(head.version.get()) {
            return whole_bytes;
        }
        if (template, numbers) == (wire::SecurityDefinition::ID, Numbers::WithNotices) {
            head.version = NOTICES_VERSION.into();
            return resize::<wire::SecurityDefinition>(frame, numbers);
        }
        notice::replace(frame, template);
        return retell(frame, numbers);
    }
    let numbers = Numbers::of(numbers.version());
    let is_report = template == wire::NotApplied::ID || template >= REPORT_FIRST;
    if from != numbers {
        head.version = numbers.version().into();
    }
    if numbers == Numbers::Early && is_report {
        // Versions 0 and 1 know only Local, the weakest rule, which the other rules imply. This
        // also applies to frames stored in the early numbering, because they are restamped.
        let common: &mut Common = block(frame);
        common.ack_rule = AckRule::Local.code();
    }
    if from == numbers {
        return whole_bytes;
    }
    if template == ExecutionReportRestated::ID {
        return resize::<ExecutionReportRestated>(frame, numbers);
    }
    renumber_block(frame, template, from, numbers);
    whole_bytes
}

fn renumber_block(frame: &mut [u8], template: u16, from: Numbers, numbers: Numbers) {
    match template {
        wire::NegotiationReject::ID => {
            let block: &mut wire::NegotiationReject = block(frame);
            renumber::<NegotiationRejectCode>(&mut block.code, from, numbers);
        }
        wire::ExecutionReportCanceled::ID => {
            let block: &mut wire::CanceledBlock = block(frame);
            renumber::<CancelReason>(&mut block.exec_restatement_reason, from, numbers);
            let reason = CancelReason::from_number(block.exec_restatement_reason, numbers);
            if let Some(reason) = reason {
                block.order.exec_type = exec_type_of_end(reason, numbers);
            }
        }
        wire::OrderCancelReject::ID => {
            let block: &mut wire::CancelRejectBlock = block(frame);
            renumber::<CancelRejectReason>(&mut block.cxl_rej_reason, from, numbers);
        }
        wire::OrderMassActionReport::ID => {
            let block: &mut wire::OrderMassActionReport = block(frame);
            let reason = &mut block.mass_action_reject_reason;
            renumber::<MassActionRejectReason>(reason, from, numbers);
        }
        wire::ExecutionReportStatus::ID => {
            let block: &mut wire::ExecutionReportStatus = block(frame);
            if let Some(reason) = status_reason(block.ord_rej_reason, from) {
                block.ord_rej_reason = status_reason_number(reason, numbers);
            }
        }
        _ => {}
    }
}

/// Makes a frame whose block begins with a `T` into the frame of that `T`.
fn cut_to<T: Template>(head: &mut Preamble, version: u16) {
    head.frame_bytes = ((PREAMBLE_BYTES + size_of::<T>()) as u32).into();
    head.block_bytes = (size_of::<T>() as u16).into();
    head.template = T::ID.into();
    head.version = version.into();
}

fn block<B: Block>(frame: &mut [u8]) -> &mut B {
    block_prefix_mut(frame).expect("a frame that was encoded here holds its block")
}

/// Converts one code. An unknown value is left as it is, so that the client sees the original.
fn renumber<T: Numbered>(number: &mut u8, from: Numbers, to: Numbers) {
    *number = T::from_number(*number, from).map_or(*number, |code| code.number(to));
}

/// Truncates or extends a block to its length in the version of `numbers`, and drops any groups.
fn resize<T: Grown>(frame: &mut [u8], numbers: Numbers) -> usize {
    let is_whole = numbers.version() >= T::GROWN_IN;
    let block_bytes = if is_whole { size_of::<T>() } else { T::FIRST_BYTES };
    let whole_bytes = PREAMBLE_BYTES + block_bytes;
    assert!(whole_bytes <= frame.len(), "there is room for what a frame grows by");
    if is_whole {
        let grown = PREAMBLE_BYTES + T::FIRST_BYTES..whole_bytes;
        frame[grown].copy_from_slice(&T::absent().as_bytes()[T::FIRST_BYTES..]);
    }
    let (head, _) = Preamble::mut_from_prefix(frame).expect("a frame has a preamble");
    head.frame_bytes = (whole_bytes as u32).into();
    head.block_bytes = (block_bytes as u16).into();
    whole_bytes
}
