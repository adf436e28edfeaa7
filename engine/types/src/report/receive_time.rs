//! The receive time that an answer carries, in the last bytes of its body.
//!
//! Invariants: only a report that answers the command of its own record has one. A mass action's
//! report has none, because a later record may make it.

use super::{
    BusinessReject, CancelReject, ExecCanceled, ExecNew, ExecRejected, ExecReplaced, Report,
    ReportKind,
};
use crate::limits::REPORT_BODY_BYTES;
use crate::{CancelReason, Nanos};
use core::mem::offset_of;

const RECEIVED_AT: usize = REPORT_BODY_BYTES - size_of::<Nanos>();

const _: () = assert!(size_of::<ExecNew>() <= RECEIVED_AT);
const _: () = assert!(size_of::<ExecCanceled>() <= RECEIVED_AT);
const _: () = assert!(size_of::<ExecReplaced>() <= RECEIVED_AT);
const _: () = assert!(size_of::<ExecRejected>() <= RECEIVED_AT);
const _: () = assert!(size_of::<CancelReject>() <= RECEIVED_AT);
const _: () = assert!(size_of::<BusinessReject>() <= RECEIVED_AT);

#[expect(clippy::inline_always, reason = "most callers know the kind, so the checks cost nothing")]
impl Report {
    /// True for the kinds of reports that can answer an order, a cancel, a replace or a reduce.
    #[must_use]
    #[inline(always)]
    pub fn may_have_received(&self) -> bool {
        self.kind == ReportKind::New.code()
            || self.kind == ReportKind::Canceled.code()
            || self.kind == ReportKind::Replaced.code()
            || self.kind == ReportKind::Rejected.code()
            || self.kind == ReportKind::CancelReject.code()
            || self.kind == ReportKind::BusinessReject.code()
    }

    /// When the node received the request that this report answers (UTC); 0 if it has no such time.
    #[must_use]
    #[inline(always)]
    pub fn received(&self) -> Nanos {
        let bytes = self.body.last_chunk().filter(|_| self.may_have_received());
        Nanos(bytes.map_or(0, |bytes| u64::from_le_bytes(*bytes)))
    }

    /// Gives an answer the receive time of its request. Any other report stays as it is.
    #[inline(always)]
    pub fn set_received(&mut self, received: Nanos) {
        let reason = self.body[offset_of!(ExecCanceled, order.detail)];
        let is_unsolicited = self.kind == ReportKind::Canceled.code()
            && reason != CancelReason::Requested.code()
            && reason != CancelReason::ReplacedToFilled.code();
        if self.may_have_received() && !is_unsolicited {
            self.body[RECEIVED_AT..].copy_from_slice(&received.0.to_le_bytes());
        }
    }
}
