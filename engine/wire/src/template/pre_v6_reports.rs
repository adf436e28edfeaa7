//! The messages that end with ReceiveTime, without that field: their blocks before version 6.

use super::{Common, OrderBlock, Parts};
use crate::layout::Field;
use zerocopy::little_endian::{U16, U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

block! {
    NewBlock(113) {
        common: Common,
        order: OrderBlock,
    }
}
block! {
    CanceledBlock(122) {
        common: Common,
        order: OrderBlock,
        orig_cl_ord_id: U64,
        exec_restatement_reason: u8,
    }
}
block! {
    ReplacedBlock(121) {
        common: Common,
        order: OrderBlock,
        orig_cl_ord_id: U64,
    }
}
block! {
    RejectedBlock(114) {
        common: Common,
        order: OrderBlock,
        ord_rej_reason: u8,
    }
}
block! {
    CancelRejectBlock(77) {
        common: Common,
        cl_ord_id: U64,
        orig_cl_ord_id: U64,
        order_id: U64,
        cxl_rej_reason: u8,
        ord_status: u8,
        cxl_rej_response_to: u8,
    }
}
block! {
    BusinessRejectBlock(73) {
        common: Common,
        ref_seq_num: U64,
        business_reject_ref_id: U64,
        ref_tag_id: U32,
        ref_msg_type: U16,
        business_reject_reason: u8,
    }
}
