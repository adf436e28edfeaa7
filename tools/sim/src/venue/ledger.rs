//! The custodian of the profile `venue-ledger`: it funds instruments, sends transfers and repeats
//! them, and keeps accounts of its own from the committed log.
//!
//! Invariants: each balance is the sum of the transfers, settlements and busts that were reported.
//! An id has one result, and takes effect once, however often a failover makes it be sent.

use super::changes::FIRMS;
use super::variety::{FACTOR, ITCH_SYMBOL};
use crate::shared::check::{Sights, Verdict, Violation};
use gavel_book::Book;
use gavel_contract::{Ledger, VenueMachine};
use gavel_session::Sessioned;
use gavel_session::reference_data::Draft;
use gavel_types::TransferKind::{Complete, Deposit, Move, Release, Reserve, Withdraw};
use gavel_types::{
    Account, Asset, AssetId, Body, Command, Fees, FirmId, Funding, LogRecord, Random, Report,
    ReportBody, SeqNo, SessionSlot, Settlement, SymbolId, Table, TradeFunds, Transfer,
    TransferResult, TrdMatchId,
};
use std::collections::BTreeMap;

/// Each asset's name, its decimals, and the units that a few orders take of it.
const ASSETS: [(&str, u8, i128); 3] = [
    ("COIN", 2, 20_000),
    ("CASH", 9, 2_000_000),
    ("FINE", 18, 2_000_000_000_000_000 * FACTOR as i128),
];

/// The funded instruments, each with its quote asset's place in [`ASSETS`].
const FUNDED: [(SymbolId, usize); 3] = [(SymbolId(1), 1), (SymbolId(3), 1), (ITCH_SYMBOL, 2)];

#[derive(Default)]
pub(super) struct Custodian {
    sent: Vec<Transfer>,
    /// The first result that each id has kept, by [`Transfer::key`].
    results: BTreeMap<u64, TransferResult>,
    /// The buyer's and the seller's settlement of each trade that is not busted.
    trades: BTreeMap<TrdMatchId, Vec<Settlement>>,
    totals: BTreeMap<(Account, AssetId), i128>,
}

fn asset(at: usize) -> Asset {
    Asset::new(AssetId(at as u16 + 1), ASSETS[at].0, ASSETS[at].1)
}

fn rates(random: &mut Random) -> Fees {
    let [taker, auction] = [(); 2].map(|()| random.below(5_000_000) as i32);
    Fees { maker: random.pick(&[-taker, 0, taker / 2]), taker, auction }
}

/// Drafts the assets if they are missing, and new rates for the instruments and for a firm.
pub(super) fn steer(book: &Book, draft: &mut Draft, random: &mut Random) {
    (book.status().assets as usize..ASSETS.len()).for_each(|at| _ = draft.asset(&asset(at)));
    for (symbol, quote) in FUNDED {
        let Some((state, mut product)) = book.symbol_state(symbol).zip(book.product(symbol)) else {
            continue;
        };
        product.contract.funding =
            Funding { base: asset(0), quote: asset(quote), fees: rates(random), reserved: 0 };
        draft.specify(&state.definition, &product, true);
    }
    let firm = FirmId(random.between(1, FIRMS.into()) as u32);
    draft.fees(firm, random.one_in(2).then(|| rates(random)).as_ref());
}

impl Custodian {
    /// A new transfer, or one that was sent before.
    pub(super) fn transfer(&mut self, book: &Book, random: &mut Random) -> Command {
        let at = random.index(ASSETS.len());
        let count = self.sent.len() as u64 + 1;
        let account = Account(random.between(1, 3) as u32);
        let of = asset(at);
        let kind = [Deposit, Withdraw, Move, Reserve][random.weighted(&[9, 1, 1, 1])];
        let units = match kind != Deposit && random.one_in(2) {
            true => book.balance(account, of.id).available.get(),
            false => ASSETS[at].2 / 100 * i128::from(random.below(200)),
        };
        let other = if kind == Move { random.between(1, 3) } else { 0 };
        let mut asked = Transfer { other, ..Transfer::new(kind, "", account, units, &of) };
        let mut open = Vec::new();
        book.for_each_reservation(&mut |it| open.push(*it));
        if !open.is_empty() && random.one_in(6) {
            let it = random.pick(&open);
            let kind = random.pick(&[Complete, Release]);
            asked = Transfer { kind, other: Transfer::key(&it.id, it.number), ..it };
        }
        (asked.id, asked.number) = random
            .pick(&[(Transfer::id_of("bank"), count), (Transfer::id_of(&count.to_string()), 0)]);
        self.sent.push(asked);
        let earlier = random.pick(&self.sent);
        Command::transfer(SessionSlot::NONE, SeqNo(count), &random.pick(&[asked, asked, earlier]))
    }

    /// What a trade has moved, if it was funded.
    pub(super) fn funds(&self, trade: TrdMatchId) -> Option<TradeFunds> {
        self.trades.get(&trade).map(|sides| TradeFunds::of(&sides[0], &sides[1]))
    }

    fn post(&mut self, account: Account, asset: AssetId, units: i128) {
        *self.totals.entry((account, asset)).or_default() += units;
    }

    fn settle(&mut self, it: &Settlement, sign: i128) {
        self.post(it.account, it.base.id, sign * it.size.get());
        self.post(it.account, it.quote.id, sign * (it.value.get() - it.fee.get()));
        self.post(Account::FEES, it.quote.id, sign * it.fee.get());
    }

    fn book_transfer(
        &mut self,
        asked: &Transfer,
        result: TransferResult,
        sights: &mut Sights,
    ) -> Verdict {
        let account = asked.account;
        let units = asked.amount.get();
        let of =
            (0..ASSETS.len()).map(asset).find(|it| it.name == asked.asset).expect("it is known").id;
        sights.see(&format!("transfer {:?} {result:?}", asked.kind));
        match (self.results.insert(Transfer::key(&asked.id, asked.number), result), asked.kind) {
            (Some(first), _) if first == result => sights.see("a transfer is repeated"),
            (Some(first), _) => return fail(format!("{asked:?} got {first:?}, then {result:?}")),
            _ if result != TransferResult::Done => {}
            (None, Deposit) => self.post(account, of, units),
            (None, Withdraw | Complete) => self.post(account, of, -units),
            (None, Move) => {
                self.post(account, of, -units);
                self.post(Account(asked.other as u32), of, units);
            }
            (None, Reserve | Release) => {}
        }
        Ok(())
    }

    /// Books a record that `venue` has applied, and compares all balances.
    pub(super) fn follow(
        &mut self,
        venue: &Sessioned<Book>,
        (record, heard): (&LogRecord, &[(Report, Account)]),
        sights: &mut Sights,
    ) -> Verdict {
        let outcome =
            venue.last_transfer().filter(|it| it.0 == record.stamp && it.1.result.is_kept());
        if let (Ok(Body::Transfer(asked)), Some((_, outcome))) = (record.command.parse(), outcome) {
            self.book_transfer(asked, outcome.result, sights)?;
        }
        for pair in heard.windows(2) {
            match (pair[0].0.parse(), pair[1].0.parse()) {
                (Ok(ReportBody::Trade(fill)), Ok(ReportBody::Settlement(it))) => {
                    self.settle(it, 1);
                    let sides = self.trades.entry(fill.trd_match_id).or_default();
                    sides.insert(if it.size.get() > 0 { 0 } else { sides.len() }, *it);
                    sights.see("a fill is settled");
                }
                (_, Ok(ReportBody::Balance(_))) => sights.see("a balance is told"),
                _ => {}
            }
        }
        for trade in venue.reference_data().ids(Table::Bust).map(TrdMatchId) {
            for side in self.trades.remove(&trade).unwrap_or_default() {
                self.settle(&side, -1);
                sights.see("a fill is reversed");
            }
        }
        let book = venue.machine();
        let mut rest = self.totals.clone();
        book.for_each_balance(&mut |it| {
            *rest.entry((it.account, it.asset.id)).or_default() -=
                it.available.get() + it.held.get();
        });
        rest.retain(|_, units| *units != 0);
        match book.check() {
            Ok(()) if rest.is_empty() => Ok(()),
            sums => {
                fail(format!("after record {}: {sums:?}, missing {rest:?}", record.stamp.index))
            }
        }
    }
}

fn fail(what: String) -> Verdict {
    Err(Violation::new("ledger", what))
}
