//! Restores risk limits, kill switches, firms and positions.

use super::super::{FirmRow, FirmsHead, Head2, PartyRow, PositionRow};
use crate::book::Book;
use crate::risk::duplicate_orders::{Entry, Sender};
use crate::risk::firms::{Firm, is_firm};
use crate::risk::positions::Position;
use crate::risk::{AccountIndex, Party};
use crate::snapshot_section_codec::{Section, check, take_rows};
use crate::tables::book_and_ladder_ids::BookIndex;
use gavel_contract::{BadState, StateSource};
use gavel_types::limits::{ACCOUNT_SWITCHES_MAX, firm_accounts_max};
use gavel_types::{Account, FirmId, Nanos, StpInstruction};
use zerocopy::{FromZeros, IntoBytes};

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
    let bad = BadState::new("the risk limits of a session or account are invalid");
    let mut next = 0;
    take_rows(from, Section::Sessions, head.sessions, |rows: &[PartyRow]| {
        for row in rows {
            let party = row.party(book).ok_or(bad)?;
            let is_known = row.party >= next && row.party < book.made_for.sessions_max;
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
            let party = row.party(book).ok_or(bad)?;
            let account = Account(row.party);
            let is_new = account != Account(0) && book.risk.account(account).is_none();
            check(
                is_new && book.risk.name(account, ACCOUNT_SWITCHES_MAX),
                "an account with risk limits is 0, repeated or beyond accounts_max",
            )?;
            let at = book.risk.account(account).ok_or(bad)?;
            book.risk.accounts[at.index()].1 = party;
            book.note_controls(at);
        }
        Ok(())
    })?;
    if head.has_firms == 1 {
        take_firms(book, from)?;
    }
    take_rows(from, Section::Positions, head.positions, |rows: &[PositionRow]| {
        rows.iter().try_for_each(|row| begin(book, row))
    })?;
    if !book.risk.accounts.is_empty() || book.risk.firms.tracks_any {
        book.risk.parties_mut().for_each(|party| party.is_stale = true);
        book.risk.sought = crate::tables::account_by_order_slot::Sought::ALL;
        book.risk.begin_recount();
        book.recount_slots(crate::work_limits::ANY);
    }
    Ok(())
}

/// Restores the orders that the duplicate check remembers.
pub(super) fn take_recent(
    book: &mut Book,
    head: &Head2,
    from: &mut impl StateSource,
) -> Result<(), BadState> {
    let risk = &mut book.risk;
    let now = Nanos(head.now);
    let mut last = Nanos(0);
    take_rows(from, Section::Recent, head.recent, |rows: &[Entry]| {
        let fit = rows.iter().all(|row| {
            let is_next = (core::mem::replace(&mut last, row.at)..=now).contains(&row.at);
            let counts = |sender: &Sender| {
                risk.party_of(*sender).is_some_and(|party| now.since(row.at) < party.duplicate_ns())
            };
            let sender = Sender::of_word(row.sender).filter(counts);
            is_next && sender.is_some_and(|sender| risk.recent.restore(Some((sender, row))))
        });
        check(fit, "an order that the duplicate check remembers is invalid")
    })?;
    risk.recent.restore(None);
    Ok(())
}

fn take_firms(book: &mut Book, from: &mut impl StateSource) -> Result<(), BadState> {
    let bad = BadState::new("a firm or one of its accounts is invalid");
    let mut head = FirmsHead::new_zeroed();
    let risk = &mut book.risk;
    from.take(head.as_mut_bytes())?;
    let count = risk.accounts.len() as u32;
    let mut accounts = risk.accounts.iter_mut();
    take_rows(from, Section::Since, count, |rows: &[u64]| {
        rows.iter().zip(accounts.by_ref()).for_each(|(since, (_, party))| party.since = *since);
        Ok(())
    })?;
    let mut last = 0;
    take_rows(from, Section::Firms, head.firms, |rows: &[FirmRow]| {
        for row in rows {
            let id = FirmId(row.party.party);
            let is_tracked = row.is_tracked == 1;
            let party = Party { since: row.since, ..row.party.party(book).ok_or(bad)? };
            let has_own_kill_switch = is_tracked && row.has_own_kill_switch == 1;
            let stp = StpInstruction::from_code(row.stp).ok_or(bad)?;
            let firm = Firm { party, is_tracked, has_own_kill_switch, stp };
            let is_sound = is_firm(id) && id.0 > last && FirmRow::of(id.0, &firm, book) == *row;
            let is_needed = if is_tracked { book.risk.is_armed } else { !party.is_somebody() };
            (is_sound && is_needed).ok_or(bad)?;
            let firms = &mut book.risk.firms;
            *firms.firm_mut(id) = firm;
            firms.set_stp(id, firm.stp);
            firms.tracks_any = firms.tracks_any || is_tracked;
            last = id.0;
        }
        Ok(())
    })?;
    check(
        head.owners <= firm_accounts_max(book.regime.limits.accounts_max),
        "firms own too many accounts",
    )?;
    let mut last = 0;
    take_rows(from, Section::Owners, head.owners, |rows: &[[u32; 2]]| {
        rows.iter().try_for_each(|&[account, firm]| {
            let is_next = core::mem::replace(&mut last, account) < account;
            (is_next && is_firm(FirmId(firm)))
                .then(|| book.risk.firms.own(Account(account), FirmId(firm)))
                .ok_or(bad)
        })
    })
}

fn begin(book: &mut Book, row: &PositionRow) -> Result<(), BadState> {
    let account = AccountIndex(row.account);
    let symbol = BookIndex(row.place);
    let is_tracked = match account.firm() {
        Some(firm) => book.risk.firms.firm(firm).is_tracked,
        None => account.index() < book.risk.accounts.len(),
    };
    let is_known = is_tracked && symbol.index() < book.books.len();
    let key = is_known.then(|| book.risk.key(account, symbol));
    let positions = &mut book.risk.positions;
    let key = key.filter(|key| positions.find(*key).is_none() && !positions.is_full()).ok_or(
        BadState::new(
            "a position is repeated, beyond positions_max, or of an unknown account or symbol",
        ),
    )?;
    let net = i128::from(row.net_high) << 64 | i128::from(row.net_low);
    check(net.unsigned_abs() <= NET_MAX, "a position's net quantity is out of range")?;
    positions.begin(Position { key, account, book: symbol, net, open: [0; 2], since: 0 });
    book.count_holding(account, 1);
    Ok(())
}
