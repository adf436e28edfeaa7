//! Refuses new orders whose fields contradict each other, and names the offending field.
//!
//! Inputs -> outputs: a decoded message -> the same message, or its refusal.
//! Invariants: the machine would reject the same orders, but could not name the field, because
//! ExecutionReportRejected has no place for a tag.
//! Limits: none.
//! Not here: values outside a field's type (decode.rs), and whatever depends on the instrument or
//! the book (the machine).
//! Source: `engine/book/RULES.md`, kinds of orders.

use super::decode::{Refusal, incorrect, missing};
use super::{Application, ClientMessage};
use crate::template::{NewOrderSingle, Template};
use gavel_types::{NewOrder, OrdType, Price, RejectedMessage, TimeInForce, exec_inst};

/// Returns the message, or its refusal if it is a new order with contradictory fields.
#[must_use]
pub fn check_form(message: ClientMessage) -> ClientMessage {
    let ClientMessage::Application(Application::NewOrder(order)) = &message else { return message };
    let Err((reason, ref_tag)) = new_order(order) else { return message };
    ClientMessage::Application(Application::Refused(RejectedMessage {
        ref_template: NewOrderSingle::ID,
        reason,
        reserved: 0,
        ref_tag,
        ref_id: order.cl_ord_id.0,
    }))
}

/// As [`check_form`], for a sender whose orders may have [`exec_inst::PROTECTED`].
#[must_use]
pub fn check_form_with_protection(message: ClientMessage) -> ClientMessage {
    let ClientMessage::Application(Application::NewOrder(order)) = message else { return message };
    let plain = NewOrder { exec_inst: order.exec_inst & !exec_inst::PROTECTED, ..order };
    match check_form(ClientMessage::Application(Application::NewOrder(plain))) {
        refusal @ ClientMessage::Application(Application::Refused(_)) => refusal,
        _ => message,
    }
}

/// Refuses the field `tag` if it is present although this kind of order may not have it.
fn only_if(may: bool, is_there: bool, tag: u32) -> Result<(), Refusal> {
    if is_there && !may { Err(incorrect(tag)) } else { Ok(()) }
}

#[inline(always)]
pub(super) fn new_order(order: &NewOrder) -> Result<(), Refusal> {
    use OrdType::{Limit, Market, Stop, StopLimit};
    use TimeInForce::{Day, Fok, Gtc, Gtd, Ioc};
    let kind = order.ord_type;
    let time = order.time_in_force;
    let may_rest = matches!(kind, Limit | StopLimit) && matches!(time, Day | Gtc | Gtd);
    let is_all_or_none = order.exec_inst & exec_inst::ALL_OR_NONE != 0;
    only_if(matches!(kind, Stop | StopLimit), order.stop_px != Price::NULL, 99)?;
    only_if(kind != Market, time == Gtd, 59)?;
    only_if(time == Gtd, order.expire_time.0 != 0, 126)?;
    if time == Gtd && order.expire_time.0 == 0 {
        return Err(missing(126));
    }
    if order.budget != 0 && (kind != Market || time != Fok && order.qty.0 != 0) {
        return Err(incorrect(152));
    }
    let may_ask_for_a_part = (kind == Market && time != Fok) || (kind == Limit && time == Ioc);
    only_if(may_ask_for_a_part, order.min_qty.0 != 0, 110)?;
    match order.exec_inst {
        0 => {}
        exec_inst::POST_ONLY | exec_inst::POST_ONLY_SLIDE | exec_inst::ALL_OR_NONE
            if kind == Limit && may_rest => {}
        exec_inst::AT_OPEN | exec_inst::AT_CLOSE
            if matches!(kind, Market | Limit) && time == Day =>
        {
            only_if(false, order.min_qty.0 != 0, 110)?;
            only_if(false, order.display_qty.0 != 0, 1138)?;
        }
        _ => return Err(incorrect(18)),
    }
    only_if(may_rest && !is_all_or_none, order.display_qty.0 != 0, 1138)
}
