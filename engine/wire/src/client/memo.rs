//! Memo: bytes that a client keeps in the log, and gets back among its session's reports.

use super::decode::application_block;
use super::{Application, ClientMessage};
use crate::frame::{Frame, NOTICES_VERSION, put_as};
use crate::template::{self as wire, Template};
use gavel_types::{BusinessRejectReason, Memo, RejectedMessage};

pub(super) fn decode(frame: &Frame<'_>) -> ClientMessage {
    match application_block::<wire::Memo>(frame) {
        Ok(block) => ClientMessage::Memo(Memo { bytes: block.memo_data }),
        Err((reason, _)) => refuse_memo(reason),
    }
}

/// The message that is logged instead of a refused memo, so that the client gets a reject.
fn refuse_memo(reason: BusinessRejectReason) -> ClientMessage {
    let ref_template = wire::Memo::ID;
    let why = RejectedMessage { ref_template, reason, reserved: 0, ref_tag: 0, ref_id: 0 };
    ClientMessage::Application(Application::Refused(why))
}

/// Writes Memo and returns its length.
pub fn encode_memo(memo: &Memo, out: &mut [u8]) -> usize {
    put_as(NOTICES_VERSION, &wire::Memo { memo_data: memo.bytes }, out)
}
