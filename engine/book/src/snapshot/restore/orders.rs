//! Restores live orders: their rows, their rare fields, and their entry order.

use super::super::{ExtraRow, Head, Head2, OrderRow};
use crate::book::Book;
use crate::quotes::protected_orders::Protected;
use crate::scheduler::backlog::Deferral;
use crate::snapshot_section_codec::{CHUNK_ROWS, Section, check, take_rows};
use crate::tables::auction_order_placement::Call;
use crate::tables::orders::{Extra, Order, Slot, flag};
use crate::tables::session_orders::about;
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSource};
use gavel_types::{ClOrdId, Nanos, Price, Qty, SessionSlot, Side, StpInstruction, TimeInForce};
use zerocopy::TryFromBytes;

/// The flags that are saved. RISK_TRACKED is derived from the accounts instead.
const FLAGS: u8 = !flag::RISK_TRACKED;

/// Restores the orders. Each chunk takes several passes, all short except the last, so that cache
/// misses overlap and the last pass finds its data cached. A single pass took twice as long.
pub(super) fn take(
    book: &mut Book,
    (head, head2): (&Head, &Head2),
    deferred: u32,
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    // The last rows are those of deferred orders.
    let mut left = head.live;
    // If there are extras, queue the orders only after reading them: a stop's level depends on
    // them.
    let mut waiting: Vec<Slot> =
        Vec::with_capacity(if head2.extras > 0 { head.live as usize } else { 0 });
    take_rows(from, Section::Orders, head.live, |rows: &[OrderRow]| {
        let mut fit =
            |row: &OrderRow| row.slot < head.used && book.orders.restore_live(Slot(row.slot));
        if let Some(row) = rows.iter().find(|row| !fit(row)) {
            let bad = BadState::new("an order's slot is out of range, not free or used twice");
            return Err(bad.of(SLOT, row.slot.into()));
        }
        for row in rows {
            let is_deferred = left <= deferred;
            left -= 1;
            let order =
                order_of(book, row, is_deferred).map_err(|bad| bad.of(SLOT, row.slot.into()))?;
            *book.orders.order_mut(Slot(row.slot)) = order;
            book.orders.account_tags.add(Slot(row.slot), order.account);
            if is_deferred {
                book.link_deferred(Slot(row.slot), Deferral(0), false);
            }
            // Older formats have no entry time; the state's own time is an upper bound.
            let now = about(Nanos(head2.now));
            let is_said = head.version >= super::VERSION;
            check(
                row.entered <= if is_said { now } else { 0 },
                "an order's time of entry is later than the state",
            )?;
            book.session_orders
                .note_entered(Slot(row.slot), if is_said { row.entered } else { now });
        }
        for row in rows {
            let vacancy = book.cl_ord_ids.vacancy(&book.orders, row.session, row.cl_ord_id);
            let vacancy = vacancy
                .ok_or(BadState::new("two live orders of a session have the same ClOrdID"))?;
            book.cl_ord_ids.insert(vacancy, Slot(row.slot));
        }
        for row in rows {
            if head2.extras > 0 {
                waiting.push(Slot(row.slot));
            } else {
                place(book, Slot(row.slot))?;
            }
        }
        Ok(())
    })?;
    if head.version != super::VERSION_1 {
        take_extras(book, head, head2, from)?;
    }
    for slot in waiting {
        place(book, slot)?;
    }
    Ok(())
}

/// The label of the slot number in an error message.
const SLOT: &str = "order slot";

/// Decodes and validates an order's row.
fn order_of(book: &Book, row: &OrderRow, is_deferred: bool) -> Result<Order, BadState> {
    let bad = |what| BadState::new(what);
    let place = book.book_of(row.symbol).ok_or(bad("an order's symbol is unknown"))?;
    let side = Side::from_code(row.side).ok_or(bad("an order's side is unknown"))?;
    let time_in_force = TimeInForce::from_code(row.time_in_force);
    let time_in_force = time_in_force.ok_or(bad("an order's time in force is unknown"))?;
    let stp = StpInstruction::from_code(row.stp);
    let stp = stp.ok_or(bad("an order's self-trade prevention is unknown"))?;
    let order = Order {
        cl_ord_id: row.cl_ord_id,
        price: row.price,
        qty: row.qty,
        leaves: row.leaves,
        session: row.session,
        account: row.account,
        book: place,
        side,
        time_in_force,
        flags: row.flags,
        stp,
    };
    let waits = order.is(flag::WAITS);
    let rules = &book.books[place.index()].rules;
    let is_early = waits || is_deferred;
    let is_legal_price =
        rules.is_legal_price(order.price) || is_early && order.price == Price::NULL;
    check(
        is_legal_price && (is_early || order.may_rest()),
        "an order's price or time in force does not let it rest",
    )?;
    let has_something = order.leaves > Qty(0) && order.leaves <= order.qty;
    let is_legal = rules.is_legal_qty(order.qty) && rules.is_legal_qty(order.leaves);
    check(has_something && is_legal, "an order's OrderQty or LeavesQty is invalid")?;
    check(order.session.0 < book.session_orders.sessions_max(), "an order's session is unknown")?;
    check(row.flags & !FLAGS == 0, "a reserved byte is not zero")?;
    let extras = flag::WAITS | flag::ICEBERG | flag::SMP_ID;
    let is_extra = order.is(flag::EXTRA);
    let needs_extra = order.is(extras) || time_in_force == TimeInForce::Gtd;
    check(
        is_extra || !needs_extra,
        "an order's extra fields (StopPx, DisplayQty, ExpireTime, SMPID) are missing",
    )?;
    // Untriggered stops and all-or-none orders have no fills, and the latter are never icebergs.
    let is_whole = order.is(flag::ALL_OR_NONE);
    let has_filled = order.leaves != order.qty;
    let is_iceberg = order.is(flag::ICEBERG);
    let is_odd = has_filled && (is_whole || waits && !is_iceberg && order.price != Price::NULL)
        || is_whole && is_iceberg;
    check(!is_odd, "an order's kind cannot have its filled or hidden quantity")?;
    let shy = row.flags & (flag::POST_ONLY | flag::SLIDES | flag::ALL_OR_NONE);
    check(
        shy.count_ones() <= 1 && !(shy != 0 && waits),
        "an order's ExecInst flags contradict each other",
    )?;
    Ok(order)
}

fn take_extras(
    book: &mut Book,
    head: &Head,
    head2: &Head2,
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    let mut left = 0;
    let mut protected = Vec::new();
    take_rows(from, Section::Extras, head2.extras, |rows: &[ExtraRow]| {
        for row in rows {
            let slot = Slot(row.slot);
            let is_live = row.slot < head.used && book.orders.node(slot).is_live();
            check(
                is_live && book.orders.order(slot).is(flag::EXTRA),
                "extra fields name a slot without an order that has any",
            )?;
            check(
                *book.orders.extra(slot) == Extra::NONE,
                "an order's extra fields are there twice",
            )?;
            let extra = extra_of(book, (head, head2), row);
            let extra = extra.map_err(|bad| bad.of(SLOT, row.slot.into()))?;
            *book.orders.extra_mut(slot) = extra;
            book.quotas.charge(extra.charged);
            if extra.expire_time != Nanos(0) {
                book.timers.insert(book.orders.order(slot).book, slot, &extra);
            }
            protected.extend((extra.protected != Protected::No).then_some((extra.entry, slot)));
            left += 1;
        }
        Ok(())
    })?;
    protected.sort_unstable();
    let are_distinct = protected.windows(2).all(|pair| pair[0].0 < pair[1].0);
    check(are_distinct, "an order's protection is invalid")?;
    protected.into_iter().for_each(|(_, slot)| book.link_protected(slot));
    let slots = (0..head.used).map(Slot);
    let needs = slots.filter(|&slot| {
        let node = book.orders.node(slot);
        node.is_live() && node.order.is(flag::EXTRA)
    });
    check(
        needs.count() == left,
        "an order's extra fields (StopPx, DisplayQty, ExpireTime, SMPID) are missing",
    )
}

fn extra_of(
    book: &Book,
    (head, head2): (&Head, &Head2),
    row: &ExtraRow,
) -> Result<Extra, BadState> {
    let order = book.orders.order(Slot(row.slot));
    let rules = &book.books[order.book.index()].rules;
    let iceberg = order.is(flag::ICEBERG);
    let displays = (row.display > Qty(0)) == iceberg && rules.is_lots(row.display);
    let may_hide = iceberg && !book.orders.node(Slot(row.slot)).is_deferred();
    let hides = (row.hidden == Qty(0) || may_hide) && rules.is_legal_qty(row.hidden);
    let sum = row.hidden.0.checked_add(order.leaves.0);
    let is_within = sum.is_some_and(|open| open <= order.qty.0);
    let call = Call::try_read_from_bytes(&[row.call]).ok();
    let is_late = book.is_continuous(order.book) && !book.orders.node(Slot(row.slot)).is_deferred();
    let call = call
        .filter(|it| book.is_sound_call(order, *it, row.stop_px) && !(is_late && it.is_active()));
    let call = call.ok_or(BadState::new("an order's ExecInst flags contradict each other"))?;
    let is_stop = order.is(flag::WAITS) && call == Call::None;
    // An untriggered stop has no hidden quantity yet.
    let waits_whole = !is_stop || order.leaves == order.qty && row.hidden == Qty(0);
    check(
        displays && hides && is_within && waits_whole,
        "an order's DisplayQty or hidden quantity is invalid",
    )?;
    // A triggered order may have outlasted the tick of its StopPx.
    check(!is_stop || rules.is_legal_price(row.stop_px), "an order's StopPx is invalid")?;
    let expires = row.expire_time != Nanos(0);
    let is_gtd = order.time_in_force == TimeInForce::Gtd;
    let is_pending = row.expire_time.0 > head2.now
        || book.is_moving(Slot(row.slot))
        || head.version == super::VERSION_WITH_WORK;
    let is_later = !expires || is_pending && row.entry <= head2.entries;
    check(expires == is_gtd && is_later, "an order's ExpireTime is invalid")?;
    check(
        (row.smp_id != 0) == order.is(flag::SMP_ID),
        "an order's SMPID does not match its flags",
    )?;
    check(
        u32::from(row.charged) <= gavel_types::limits::FIRMS_MAX,
        "an order is charged to an unknown firm",
    )?;
    let protected = protection_of(book, head2, row);
    Ok(Extra {
        protected: protected.ok_or(BadState::new("an order's protection is invalid"))?,
        charged: gavel_types::FirmId(row.charged.into()),
        call,
        display: row.display,
        hidden: row.hidden,
        stop_px: row.stop_px,
        expire_time: row.expire_time,
        smp_id: row.smp_id,
        entry: row.entry,
        ..Extra::NONE
    })
}

/// Decodes whether an order is protected. A quote must be a plain Day order under its own name.
fn protection_of(book: &Book, head2: &Head2, row: &ExtraRow) -> Option<Protected> {
    let order = book.orders.order(Slot(row.slot));
    let name = ClOrdId::of_quote(book.books[order.book.index()].rules.symbol, order.side);
    let is_plain = order.flags & !(flag::EXTRA | flag::POST_ONLY) == 0;
    let may_be_quote = order.cl_ord_id == name && is_plain && row.call == 0;
    Protected::try_read_from_bytes(&[row.protected]).ok().filter(|kind| match kind {
        Protected::No => true,
        Protected::Order => row.entry <= head2.entries,
        Protected::Quote | Protected::QuoteUntilAuction => {
            row.entry <= head2.entries && may_be_quote && order.time_in_force == TimeInForce::Day
        }
    })
}

/// Appends an order to its level's queue, if the level and page limits allow it.
fn place(book: &mut Book, slot: Slot) -> Result<(), BadState> {
    let (place, which, price) = book.home_of(slot);
    book.books[place.index()].live += 1;
    if book.orders.node(slot).is_deferred() {
        return Ok(());
    }
    let symbol = &book.books[place.index()];
    let ladder = &symbol.ladders[which.index()];
    let ticks = symbol.rules.ticks(price);
    let is_new = ladder.find(&book.pages, ticks).is_none();
    let fits = ladder.len() < book.regime.limits.levels_max && ladder.fits(&book.pages, ticks);
    check(!is_new || fits, "a side has more price levels than levels_max or pages_max allows")?;
    book.add_to_level(slot);
    Ok(())
}

/// Restores each session's entry order, in two passes per chunk for the same reason as [`take`].
pub(super) fn take_entered(
    book: &mut Book,
    head: &Head,
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    let mut last = SessionSlot(0);
    let mut sessions = Vec::with_capacity(CHUNK_ROWS);
    take_rows(from, Section::Entered, head.live, |rows: &[u32]| {
        let fit = rows.iter().all(|&row| row < head.used && book.orders.node(Slot(row)).is_live());
        check(fit, "the sequence of entry names a slot without a live order")?;
        sessions.clear();
        sessions.extend(rows.iter().map(|&row| book.orders.order(Slot(row)).session));
        for (slot, &session) in rows.iter().copied().map(Slot).zip(&sessions) {
            check(session >= last, "the sequence of entry is not sorted by session")?;
            last = session;
            check(!book.session_orders.has(slot), "the sequence of entry names an order twice")?;
            let entered = book.session_orders.entered(slot);
            book.session_orders.append((session, book.orders.order(slot).book), slot, entered);
        }
        Ok(())
    })
}
