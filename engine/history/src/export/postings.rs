//! The ledger's postings: what each trade, bust and transfer has added to each balance.
//!
//! Inputs -> outputs: the rows of the trade store -> rows of text.
//! Invariants: the postings of one *entry* sum to zero in each asset. A day is a date in UTC, so
//! its entries are adjacent in the log, and it ends with balances that the venue really had.

use super::cursors::NamedCursor;
use super::trade_store_scan::{Missing, Scanned, Store};
use super::{Cell, Rows};
use gavel_pipeline::trades::{Cursor, Filter, Trade, TransferReader, TransferRecord};
use gavel_session::Rollback;
use gavel_text::utc;
use gavel_types::{Account, Money, Nanos, Side, SymbolId, TradingDay, TransferKind};
use std::ops::{ControlFlow, Range};

/// The columns of [`Rows::postings`]. New ones are added at the end.
pub(crate) const POSTING_COLUMNS: &[&str] = &[
    "time", "kind", "account", "asset", "amount", "part", "firm", "trade_id", "symbol", "id",
    "number", "cursor", "author", "reason",
];

const DAY_NS: u64 = 86_400_000_000_000;

/// The instants of a date in UTC; without one, all.
pub fn period(day: Option<TradingDay>) -> Range<Nanos> {
    let start = day.map(|it| u64::from(it.0) * DAY_NS);
    Nanos(start.unwrap_or(0))..Nanos(start.map_or(u64::MAX, |it| it + DAY_NS))
}

impl Rows {
    /// Adds the postings of a row that has moved money. Account 0 is the world outside the venue.
    pub fn postings(
        &mut self,
        row: &Trade,
        transfer: Option<&TransferRecord>,
        rollbacks: &[Rollback],
    ) {
        use Cell::{Empty, Name, Plain};
        let time = format!("{:.9}", utc(row.posted.0));
        let cursor = NamedCursor::new(row.cursor(), rollbacks).to_string();
        let kind = match transfer.map(|it| it.asked.kind) {
            None if row.is_bust => "bust",
            None => "trade",
            Some(TransferKind::Deposit) => "deposit",
            Some(TransferKind::Move) => "transfer",
            Some(_) if transfer.is_some_and(|it| it.asked.is_reversal()) => "reversal",
            Some(_) => "withdrawal",
        };
        let [trade, symbol, id, number, author, reason] = match transfer {
            None => [Plain(&row.id), Name(row.symbol_name.as_str()), Empty, Empty, Empty, Empty],
            Some(TransferRecord { asked, id, author, reason, .. }) => {
                let number = if asked.number == 0 { Empty } else { Plain(&asked.number) };
                [Empty, Empty, Name(id), number, Name(author), Name(reason)]
            }
        };
        let funds = if row.is_bust { row.funds.opposite() } else { row.funds };
        let [buyer, seller] = [(0, Side::Buy), (1, Side::Sell)].map(|(nth, side)| {
            let it = funds.settlement(side, row.sides[nth].account, row.assets);
            let first = if transfer.is_some() { "amount" } else { "base" };
            [
                (first, it.base, it.size.get()),
                ("quote", it.quote, it.value.get()),
                ("fee", it.quote, -it.fee.get()),
            ]
            .map(|leg| (it.account, row.firm_names[nth].as_str(), leg))
        });
        let fees = ("fee", row.assets[1], funds.fees[0].get() + funds.fees[1].get());
        let legs = buyer.into_iter().chain(seller).chain([(Account::FEES, "", fees)]);
        for (account, firm, (part, asset, units)) in legs.filter(|(.., leg)| leg.2 != 0) {
            self.row(&[
                Plain(&time),
                Plain(&kind),
                Plain(&account),
                Name(asset.name.as_str()),
                Plain(&Money::new(units).decimal(asset.decimals)),
                Plain(&part),
                Name(firm),
                trade,
                symbol,
                id,
                number,
                Plain(&cursor),
                author,
                reason,
            ]);
        }
    }
}

impl Store {
    /// A cursor before every row from `time` on, and after the earlier ones that are stored.
    pub fn before(&mut self, time: Nanos) -> Cursor {
        let pieces: Vec<_> = self.stored.pieces(Cursor::START).collect();
        let mut found = Cursor::START;
        let mut rest = pieces.as_slice();
        while !rest.is_empty() {
            let (earlier, later) = rest.split_at(rest.len() / 2);
            // The bust of a trade that is not funded does not say when it was logged.
            let dated = later.iter().enumerate().find_map(|(nth, piece)| {
                let mut rows = piece.read(&mut self.files, &mut self.codec).ok()?;
                rows.retain(|row| !row.is_bust || row.has_money());
                (!rows.is_empty()).then_some((rows, &later[nth + 1..]))
            });
            let (rows, later) = dated.unwrap_or_default();
            let last = rows.iter().rfind(|row| row.time.max(row.posted) < time);
            (found, rest) = last.map_or((found, earlier), |row| (row.cursor(), later));
        }
        found
    }

    /// Visits the rows with money and the last rows of transfers, between two cursors and before
    /// the time `ends`, until `visit` breaks or about `chunks_max` chunks have been read. With
    /// `skips_trades`, it leaves out the chunks that have no transfer.
    pub fn scan_money(
        &mut self,
        (after, until, ends): (Cursor, Cursor, Nanos),
        (chunks_max, skips_trades): (usize, bool),
        mut visit: impl FnMut(&Trade, Option<&TransferRecord>) -> ControlFlow<()>,
    ) -> Scanned {
        let mut cursor = after;
        let mut missing = Vec::new();
        let mut transfers = TransferReader::default();
        let mut wanted = Filter::default();
        if skips_trades {
            // The rows of transfers have this symbol.
            wanted.add_symbol(SymbolId(0));
        }
        let days = TradingDay(0)..=TradingDay(u16::MAX);
        let pieces = self.stored.pieces(after).take_while(|piece| piece.extent().from < until);
        let pieces = pieces.filter(|piece| piece.may_have(&days, &wanted));
        let (reached, is_finished) = 'scan: {
            for (nth, piece) in pieces.enumerate() {
                if nth >= chunks_max && !transfers.is_within_transfer() {
                    cursor = piece.extent().from;
                    break 'scan (cursor, false);
                }
                let rows = piece.read(&mut self.files, &mut self.codec).unwrap_or_else(|why| {
                    missing.push(Missing { gap: piece.extent(), damage: Some(why) });
                    Vec::new()
                });
                for row in rows.iter().filter(|it| it.cursor() > after && it.cursor() <= until) {
                    if row.time.max(row.posted) >= ends {
                        break 'scan (row.cursor(), true);
                    }
                    cursor = row.cursor();
                    let transfer = transfers.read(row);
                    let is_wanted = row.has_money() || transfer.is_some();
                    if is_wanted && visit(row, transfer.as_ref()).is_break() {
                        break 'scan (cursor, false);
                    }
                }
            }
            cursor = until.max(after);
            (cursor, true)
        };
        let gaps = self.stored.gaps(after).into_iter().filter(|gap| gap.from < reached);
        missing.extend(gaps.map(|gap| Missing { gap, damage: None }));
        Scanned { cursor, is_finished, missing }
    }
}
