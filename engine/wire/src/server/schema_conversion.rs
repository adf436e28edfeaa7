//! Converts a server frame to the schema version of its client.
//!
//! Reports are stored for retransmission as they were encoded. They are converted when sent,
//! because a session's schema version can change between connections.
//!
//! Inputs -> outputs: a whole frame of any version -> the same message as the client reads it,
//! converted in place.
//! Invariants: a notice becomes its stand-in (notice.rs) for a client that cannot read it.
//! A SecurityDefinition loses its contract and tick table for a client of version 3.
//! A funded fill or bust becomes a plain one for a client of a version before 4.
//! An answer has ReceiveTime, perhaps null, exactly if the client has version 6 or later.
//! Limits: [`RETOLD_GROWTH_MAX`].
//! Not here: each client's version (egress).

use super::{early_reports, notice, receive_time};
use crate::frame::{
    FIRM_ORDERS_VERSION, NOTICES_VERSION, OLDEST_VERSION, PREAMBLE_BYTES, Preamble, WRITTEN_VERSION,
};
use crate::template::{self as wire, ExecutionReportRestated, Template};
use zerocopy::FromBytes;

/// The messages that a client reads, by its schema version. Each includes the ones before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd)]
pub enum Reads {
    /// The reports of its own orders.
    #[default]
    Reports,
    /// Instruments and busts: from version 3 on.
    Notices,
    /// Its firm's orders, and money: from version 4 on.
    OrdersAndMoney,
}

impl Reads {
    /// What a client reads whose Establish has this version.
    #[must_use]
    pub const fn of(version: u16) -> Self {
        match version {
            FIRM_ORDERS_VERSION.. => Self::OrdersAndMoney,
            NOTICES_VERSION => Self::Notices,
            _ => Self::Reports,
        }
    }
}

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
    convert(frame, Reads::OrdersAndMoney);
    receive_time::append_null(frame)
}

/// Converts the frame at the start of `frame` for a client before version 6,
/// and returns its new length. The rest of the slice is room for the frame to grow.
///
/// # Panics
/// If there is no whole frame, or it would grow and there is no room.
pub fn retell(frame: &mut [u8], reads: Reads) -> usize {
    let (head, _) = Preamble::ref_from_prefix(frame).expect("a frame has a preamble");
    let template = head.template.get();
    if notice::is_of_version_6(template) {
        notice::replace(frame, template);
    }
    receive_time::remove(frame);
    convert(frame, reads)
}

/// As [`retell`], for a frame without ReceiveTime. It keeps the codes of version 6.
fn convert(frame: &mut [u8], reads: Reads) -> usize {
    let (head, _) = Preamble::mut_from_prefix(frame).expect("a frame has a preamble");
    if head.version.get() < OLDEST_VERSION {
        return early_reports::upgrade(frame);
    }
    match head.template.get() {
        wire::ExecutionReportFundedTrade::ID if reads < Reads::OrdersAndMoney => {
            cut_to::<wire::ExecutionReportTrade>(head, WRITTEN_VERSION)
        }
        wire::ExecutionReportFundedTradeCancel::ID if reads < Reads::OrdersAndMoney => {
            cut_to::<wire::ExecutionReportTradeCancel>(head, NOTICES_VERSION)
        }
        wire::SecurityDefinition::ID if reads == Reads::Notices => {
            let block_bytes = wire::SecurityDefinition::FIRST_BYTES;
            head.frame_bytes = ((PREAMBLE_BYTES + block_bytes) as u32).into();
            head.block_bytes = (block_bytes as u16).into();
            head.version = NOTICES_VERSION.into();
        }
        _ => {}
    }
    let template = head.template.get();
    if notice::is_notice(template) && reads < Reads::of(head.version.get()) {
        notice::replace(frame, template);
        return retell(frame, reads);
    }
    head.frame_bytes.get() as usize
}

/// Makes a frame whose block begins with a `T` into the frame of that `T`.
fn cut_to<T: Template>(head: &mut Preamble, version: u16) {
    head.frame_bytes = ((PREAMBLE_BYTES + size_of::<T>()) as u32).into();
    head.block_bytes = (size_of::<T>() as u16).into();
    head.template = T::ID.into();
    head.version = version.into();
}
