//! Restores risk limits, kill switches and positions.

use super::super::{Head2, PartyRow, PositionRow, Section, check, take_rows};
use crate::book::Book;
use crate::orders::flag;
use crate::positions::Position;
use crate::risk::AccountIndex;
use crate::symbol::BookIndex;
use gavel_contract::{BadState, StateSource};
use gavel_types::limits::ACCOUNT_SWITCHES_MAX;
use gavel_types::{Account, Qty};

/// No real trading reaches a larger net position. Adding open quantities to it cannot overflow.
const NET_MAX: u128 = 1 << 120;

pub(super) fn take(
    book: &mut Book,
    head: &Head2,
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    book.risk.is_armed = head.is_armed == 1;
    book.risk.is_venue_killed = head.is_venue_killed == 1;
    book.risk.is_venue_stopped = head.is_venue_stopped == 1;
    let books = book.books.len() as u32;
    let bad = BadState::new("the risk limits of a session or account are invalid");
    let mut next = 0;
    take_rows(from, Section::Sessions, head.sessions, |rows: &[PartyRow]| {
        for row in rows {
            let party = row.party(books).ok_or(bad)?;
            let is_known = row.party >= next && row.party < book.regime.limits.sessions_max;
            check(is_known, "a session with risk limits is unknown or out of sequence")?;
            check(
                party.limits.position_max == 0,
                "a session has a position limit, which only accounts may have",
            )?;
            next = row.party + 1;
            book.risk.sessions[row.party as usize] = party;
        }
        Ok(())
    })?;
    take_rows(from, Section::Accounts, head.accounts, |rows: &[PartyRow]| {
        for row in rows {
            let party = row.party(books).ok_or(bad)?;
            let account = Account(row.party);
            let is_new = account != Account(0) && book.risk.account(account).is_none();
            check(
                is_new && book.risk.name(account, ACCOUNT_SWITCHES_MAX),
                "an account with risk limits is 0, repeated or beyond accounts_max",
            )?;
            let at = book.risk.account(account).ok_or(bad)?;
            book.risk.accounts[at.index()].1 = party;
        }
        Ok(())
    })?;
    know_accounts(book);
    take_rows(from, Section::Positions, head.positions, |rows: &[PositionRow]| {
        rows.iter().try_for_each(|row| begin(book, row))
    })?;
    count_open(book);
    Ok(())
}

/// Flags the live orders of tracked accounts with RISK_TRACKED, and counts them.
fn know_accounts(book: &mut Book) {
    if book.risk.accounts.is_empty() {
        return;
    }
    for slot in book.orders.used_slots() {
        let node = book.orders.node(slot);
        let account = book.risk.account(node.order.account).filter(|_| node.is_live());
        if let Some(account) = account {
            book.orders.order_mut(slot).flags |= flag::RISK_TRACKED;
            book.risk.accounts[account.index()].1.live += 1;
        }
    }
}

fn begin(book: &mut Book, row: &PositionRow) -> Result<(), BadState> {
    let (account, symbol) = (AccountIndex(row.account), BookIndex(row.place));
    let is_known = account.index() < book.risk.accounts.len() && symbol.index() < book.books.len();
    let positions = &mut book.risk.positions;
    let is_new = is_known && positions.find(account, symbol).is_none() && !positions.is_full();
    check(
        is_new,
        "a position is repeated, beyond positions_max, or of an unknown account or symbol",
    )?;
    let net = i128::from(row.net_high) << 64 | i128::from(row.net_low);
    check(net.unsigned_abs() <= NET_MAX, "a position's net quantity is out of range")?;
    positions.begin(Position { account, book: symbol, net, open: [0; 2] });
    Ok(())
}

fn count_open(book: &mut Book) {
    if book.risk.positions.list().is_empty() {
        return;
    }
    for slot in book.orders.used_slots() {
        let node = book.orders.node(slot);
        if node.is_live() && node.order.is(flag::RISK_TRACKED) {
            book.opened(slot, Qty(0), book.orders.open(slot));
        }
    }
}
