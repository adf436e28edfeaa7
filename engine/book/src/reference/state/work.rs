//! Saves and restores the naive book's unfinished work, such as mass cancels, as 64-bit words.

use super::super::ReferenceBook;
use super::super::fillable_quantity::PriceLimits;
use super::super::mass_cancel::MassCancel;
use super::super::phases::{Change, RunningChange, Stage};
use super::super::scheduler::{Backlog, Deferral};
use super::restore::{check, code, flag, price, small, word};
use alloc::vec::Vec;
use gavel_contract::{BadState, StateSource};
use gavel_types::{
    Account, CancelReason, ClOrdId, FirmId, OrderId, Participant, SessionSlot, Side, SymbolId,
    TradingPhase,
};

/// Saved in place of a mass cancel's session, symbol, account or firm if it does not filter by it.
const ALL: u64 = u64::MAX;

impl ReferenceBook {
    pub(super) fn work_words(&self) -> Vec<u64> {
        let work = &self.work;
        let mut words = Vec::from([work.serial, work.served, work.cancels.len() as u64]);
        for mass in &work.cancels {
            let scope = [
                mass.session.map(|it| it.0),
                mass.symbol.map(|it| it.0),
                mass.account.map(|it| it.0),
                mass.firm.map(|it| it.0),
            ];
            words.extend(scope.map(|it| it.map_or(ALL, u64::from)));
            let Participant { firm, key_id } = mass.participant.unwrap_or_default();
            words.extend([mass.participant.is_some().into(), firm, key_id]);
            words.extend([mass.ids.0.0, mass.ids.1.0]);
            words.extend([mass.side.into(), mass.why.code().into(), mass.serial, mass.request_id]);
            words.extend([
                mass.answer_to.0.into(),
                mass.affected.into(),
                mass.cursor.0.into(),
                mass.cursor.1,
            ]);
        }
        words.push(work.backlogs.len() as u64);
        for (symbol, backlog) in &work.backlogs {
            let (serial, (session, entered)) = backlog.cleaning;
            words.extend([symbol.0.into(), backlog.cleaned, serial, session.into(), entered]);
            words.push(backlog.waiting.len() as u64);
            words.extend(backlog.waiting.iter().flat_map(change_words));
            words.push(backlog.leaving.is_some().into());
            if let Some(leaving) = &backlog.leaving {
                words.extend(change_words(&leaving.change));
                words.extend([
                    leaving.from.code().into(),
                    leaving.stage as u64,
                    leaving.price.0 as u64,
                ]);
                words.extend(leaving.search.map(|it| it as u64));
                words.extend([leaving.tries_left, leaving.ended, leaving.orders.len() as u64]);
                words.extend(leaving.orders.iter().map(|id| id.0));
            }
        }
        words.push(work.listed.len() as u64);
        words.extend(work.listed.iter().map(|symbol| u64::from(symbol.0)));
        words
    }

    pub(super) fn take_work(&mut self, from: &mut impl StateSource) -> Result<(), BadState> {
        (self.work.serial, self.work.served) = (word(from)?, word(from)?);
        check(self.work.serial < u64::MAX / 4, "a counter is out of range")?;
        for _ in 0..word(from)? {
            let mut part = || word(from).map(|word| u32::try_from(word).ok());
            let mass = MassCancel {
                session: part()?.map(SessionSlot),
                symbol: part()?.map(SymbolId),
                account: part()?.map(Account),
                firm: part()?.map(FirmId),
                participant: flag(from)?
                    .then_some(Participant { firm: word(from)?, key_id: word(from)? }),
                ids: (OrderId(word(from)?), ClOrdId(word(from)?)),
                side: code(word(from)?, Some)?,
                why: code(word(from)?, CancelReason::from_code)?,
                serial: word(from)?,
                request_id: word(from)?,
                answer_to: SessionSlot(small(from)?),
                affected: small(from)?,
                cursor: (small(from)?, word(from)?),
            };
            self.work.cancels.push(mass);
        }
        for _ in 0..word(from)? {
            let symbol = self.take_known(from)?;
            let backlog = take_backlog(from)?;
            check(backlog.cleaned <= self.work.serial, "a counter is out of range")?;
            self.work.backlogs.insert(symbol, backlog);
        }
        for _ in 0..word(from)? {
            let symbol = self.take_known(from)?;
            self.work.listed.push_back(symbol);
        }
        Ok(())
    }

    fn take_known(&self, from: &mut impl StateSource) -> Result<SymbolId, BadState> {
        let symbol = SymbolId(small(from)?);
        check(self.symbols.contains_key(&symbol), "a backlog's symbol is unknown").map(|()| symbol)
    }
}

fn change_words(change: &Change) -> [u64; 9] {
    let Change { serial, request_id, answer_to, phase, reference, by_hours, spares_halt, .. } =
        *change;
    [
        serial,
        request_id,
        answer_to.0.into(),
        phase.code().into(),
        reference.0 as u64,
        by_hours.into(),
        spares_halt.into(),
        change.is_timed.into(),
        change.is_expiry.into(),
    ]
}

fn take_change(from: &mut impl StateSource) -> Result<Change, BadState> {
    Ok(Change {
        serial: word(from)?,
        request_id: word(from)?,
        answer_to: SessionSlot(small(from)?),
        phase: code(word(from)?, TradingPhase::from_code)?,
        reference: price(from)?,
        by_hours: flag(from)?,
        spares_halt: flag(from)?,
        is_timed: flag(from)?,
        is_expiry: flag(from)?,
    })
}

fn take_backlog(from: &mut impl StateSource) -> Result<Backlog, BadState> {
    let (cleaned, cleaning) = (word(from)?, (word(from)?, (small(from)?, word(from)?)));
    let waiting = (0..word(from)?).map(|_| take_change(from)).collect::<Result<_, _>>()?;
    let mut backlog = Backlog { cleaned, cleaning, leaving: None, waiting };
    if flag(from)? {
        backlog.leaving = Some(RunningChange {
            change: take_change(from)?,
            from: code(word(from)?, TradingPhase::from_code)?,
            stage: code(word(from)?, |code| Stage::ALL.get(usize::from(code)).copied())?,
            price: price(from)?,
            search: [price(from)?.0, price(from)?.0, price(from)?.0],
            tries_left: word(from)?,
            ended: word(from)?,
            orders: (0..word(from)?).map(|_| word(from).map(OrderId)).collect::<Result<_, _>>()?,
        });
    }
    Ok(backlog)
}

pub(super) fn deferral_words(deferral: Option<Deferral>) -> Vec<u64> {
    let Some(Deferral { after, is_passive, parked }) = deferral else { return Vec::from([0]) };
    let mut words = Vec::from([1, after, is_passive.into(), parked.is_some().into()]);
    if let Some((bounds, meetings)) = parked {
        let prices = [bounds.limit, bounds.band.0, bounds.band.1, bounds.risk.0, bounds.risk.1];
        words.extend(prices.into_iter().flat_map(|price| [price as u64, (price >> 64) as u64]));
        words.push(meetings as u64);
    }
    words
}

pub(super) fn take_deferral(
    from: &mut impl StateSource,
    side: Side,
) -> Result<Option<Deferral>, BadState> {
    if !flag(from)? {
        return Ok(None);
    }
    let mut deferral = Deferral { after: word(from)?, is_passive: flag(from)?, parked: None };
    if flag(from)? {
        let mut wide = || Ok(i128::from(word(from)?) | i128::from(word(from)? as i64) << 64);
        let bounds = PriceLimits {
            side,
            limit: wide()?,
            band: (wide()?, wide()?),
            risk: (wide()?, wide()?),
        };
        deferral.parked = Some((bounds, small(from)? as usize));
    }
    Ok(Some(deferral))
}
