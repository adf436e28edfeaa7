//! Reads the reports that release 0.1.0 has stored, which are of schema versions 0 and 1.
//!
//! Their codes have the numbers of gavel-types, and their ExecutionReportRestated has no reason.
//!
//! Inputs -> outputs: such a frame -> the same report in version 2.
//! Not here: decoding one where it is stored (decode.rs).

use crate::frame::{OLDEST_VERSION, Preamble, block_prefix_mut};
use crate::numbers::{Numbered, PARTIAL_DECLINE, exec_type_of_end, status_reason_number};
use crate::template::{self as wire, Block, Template};
use gavel_types::{CancelReason, CancelRejectReason, MassActionRejectReason};
use zerocopy::FromBytes;

/// Converts the frame at the start of `frame` in place, and returns its new length. The rest of the
/// slice is room for the frame to grow. An unknown code is left as it is.
#[cold]
pub(super) fn upgrade(frame: &mut [u8]) -> usize {
    let (head, _) = Preamble::mut_from_prefix(frame).expect("a frame has a preamble");
    head.version = OLDEST_VERSION.into();
    let whole_bytes = head.frame_bytes.get() as usize;
    match head.template.get() {
        wire::ExecutionReportRestated::ID => {
            head.frame_bytes += 1;
            head.block_bytes += 1;
            frame[whole_bytes] = PARTIAL_DECLINE;
            return whole_bytes + 1;
        }
        wire::ExecutionReportCanceled::ID => {
            let block: &mut wire::CanceledBlock = block(frame);
            if let Some(reason) = CancelReason::from_code(block.exec_restatement_reason) {
                block.exec_restatement_reason = reason.number();
                block.order.exec_type = exec_type_of_end(reason);
            }
        }
        wire::OrderCancelReject::ID => {
            let reason = &mut block::<wire::CancelRejectBlock>(frame).cxl_rej_reason;
            *reason = CancelRejectReason::from_code(*reason).map_or(*reason, Numbered::number);
        }
        wire::OrderMassActionReport::ID => {
            let reason = &mut block::<wire::OrderMassActionReport>(frame).mass_action_reject_reason;
            *reason = MassActionRejectReason::from_code(*reason).map_or(*reason, Numbered::number);
        }
        wire::ExecutionReportStatus::ID => {
            let reason = &mut block::<wire::ExecutionReportStatus>(frame).ord_rej_reason;
            *reason = status_reason_number(*reason);
        }
        _ => {}
    }
    whole_bytes
}

fn block<B: Block>(frame: &mut [u8]) -> &mut B {
    block_prefix_mut(frame).expect("a stored report holds its block")
}
