//! Encodes and decodes checkpoints: the sequence numbers and live orders of a *fold*, which is a
//! FIX session's state as computed from its reports. Another gateway can begin from a checkpoint.
//!
//! A checkpoint describes the fold after one report, and enters the log some reports later. Sent
//! messages and ended orders are not in it: a gateway gets those by beginning at an earlier one.

use super::live_orders::Origin;
use super::log_records::{Closure, Item, item_of};
use super::{Fold, Order, Store};
use crate::Config;
use crate::drop_copy::Scope;
use gavel_types::{Nanos, Qty, SymbolId, planted};

/// The first byte of a checkpoint. A checkpoint of another format is ignored.
const FORMAT: u8 = 1;

struct Head {
    format: u8,
    /// The number of the first report that the checkpoint does not cover.
    next_report: u64,
    next_in: u64,
    next_out: u64,
    reports: u64,
    delivered: u64,
    began: Nanos,
    logon_time: Nanos,
    has_left: bool,
    cursor: [u8; 16],
    orders: u64,
}
item_of!(Head: format next_report next_in next_out reports delivered began logon_time cursor
    has_left orders);

/// What follows the orders. Older builds neither write nor read it.
#[derive(Default)]
struct Tail {
    copied: [u8; 16],
    closure: Closure,
    moved: Vec<SymbolId>,
    away: Vec<Order>,
    left_at: Nanos,
    owes_day: bool,
    scope: Scope,
    is_in_doubt: bool,
    awaits_reset: bool,
    made_early: Nanos,
    last_sent_ms: u64,
    sent_before_reset_ms: u64,
    /// Of the live orders, and then of those in `away`.
    origins: Vec<Origin>,
    blocks: u64,
}
item_of!(Tail: copied closure moved away left_at owes_day scope is_in_doubt awaits_reset
    made_early last_sent_ms sent_before_reset_ms origins blocks);

impl<'a, T: Item<'a>> Item<'a> for Vec<T> {
    fn write(&self, out: &mut Vec<u8>) {
        (self.len() as u64).write(out);
        self.iter().for_each(|item| item.write(out));
    }

    fn read(from: &mut &'a [u8]) -> Option<Self> {
        (0..u64::read(from)?).map(|_| T::read(from)).collect()
    }
}

pub(super) fn write(fold: &Fold, next_report: u64) -> Vec<u8> {
    let live = fold.orders.live();
    let mut out = Vec::new();
    let head = Head {
        format: FORMAT,
        next_report,
        next_in: fold.next_in,
        next_out: fold.store.next(),
        reports: fold.store.reports,
        delivered: fold.store.delivered,
        began: fold.began,
        logon_time: fold.logon_time,
        has_left: fold.has_left,
        cursor: fold.cursor,
        orders: live.len() as u64,
    };
    head.write(&mut out);
    live.iter().for_each(|order| order.write(&mut out));
    let tail = Tail {
        copied: fold.copied,
        blocks: fold.blocks,
        closure: fold.closure,
        moved: fold.moved.clone(),
        away: fold.orders.away.values().cloned().collect(),
        left_at: fold.orders.left_at,
        owes_day: fold.owes_day,
        scope: fold.scope,
        is_in_doubt: fold.is_in_doubt,
        awaits_reset: fold.awaits_reset,
        made_early: fold.made_early,
        last_sent_ms: fold.last_sent_ms,
        sent_before_reset_ms: fold.sent_before_reset_ms,
        origins: live.into_iter().chain(fold.orders.away.values()).map(|it| it.origin).collect(),
    };
    tail.write(&mut out);
    out
}

fn parse(mut bytes: &[u8]) -> Option<(Head, Vec<Order>, Tail)> {
    let head =
        Head::read(&mut bytes).filter(|it| it.format == FORMAT && it.delivered <= it.reports)?;
    let mut orders: Vec<_> =
        (0..head.orders).map(|_| Order::read(&mut bytes)).collect::<Option<_>>()?;
    let mut tail = Tail::read(&mut bytes).unwrap_or_default();
    for (order, origin) in orders.iter_mut().chain(&mut tail.away).zip(&tail.origins) {
        order.origin = *origin;
    }
    Some((head, orders, tail))
}

/// Decodes a checkpoint. Returns the fold, and the number of the first report to apply to it.
pub(super) fn read(config: &Config, bytes: &[u8]) -> Option<(Fold, u64)> {
    let (head, orders, tail) = parse(bytes)?;
    let mut fold = Fold {
        next_in: head.next_in,
        began: head.began,
        logon_time: head.logon_time,
        has_left: head.has_left,
        cursor: head.cursor,
        copied: tail.copied.max(head.cursor),
        owes_day: tail.owes_day,
        scope: tail.scope,
        is_in_doubt: tail.is_in_doubt,
        awaits_reset: tail.awaits_reset,
        made_early: tail.made_early,
        last_sent_ms: tail.last_sent_ms,
        sent_before_reset_ms: tail.sent_before_reset_ms,
        closure: tail.closure,
        blocks: tail.blocks,
        moved: tail.moved,
        store: Store::at(head.next_out, head.reports, head.delivered),
        ..Fold::new()
    };
    fold.orders.away = tail.away.into_iter().map(|it| (it.state.cl_ord_id, it)).collect();
    fold.orders.left_at = tail.left_at;
    fold.past.is_partial = true;
    fold.past.forgotten_ms = tail.last_sent_ms;
    for mut order in orders {
        if planted!(*config, AvgPxForgotten) {
            order.traded_value = 0;
            order.traded_qty = Qty(0);
        }
        fold.orders.adopt(order);
    }
    Some((fold, head.next_report))
}

/// The live orders of a checkpoint.
pub(crate) fn orders_in(bytes: &[u8]) -> Vec<Order> {
    parse(bytes).map(|(_, orders, _)| orders).unwrap_or_default()
}
