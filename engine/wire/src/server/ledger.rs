//! The ledger's reports: funded fills and busts, balances, and the outcomes of transfers.
//!
//! Invariants: a funded fill or bust begins with the block of a plain one, which is all that a
//! client of an older schema gets (schema_conversion.rs).

use super::NoticeBody;
use super::decode::{known, view};
use crate::client::DecodeFault;
use crate::frame::{Frame, LEDGER_VERSION, put_as};
use crate::template::{
    self as wire, Common, ExecutionReportFundedTrade as FundedTrade,
    ExecutionReportFundedTradeCancel as FundedBust, Template, WireMoney, WireSettlement,
    WireTransfer,
};
use gavel_types::{
    Account, Balance, BalancesEnd, Report, ReportBody, Settlement, Transfer, TransferReport,
    TransferResult,
};

/// What a funded fill or bust has moved, and its fee; `None` for any other frame.
#[must_use]
pub fn decode_settlement(frame: &Frame<'_>) -> Option<Settlement> {
    match frame.template {
        FundedTrade::ID => view(frame).ok().map(|it: &FundedTrade| it.settlement.read(it.account)),
        FundedBust::ID => {
            view(frame).ok().map(|it: &FundedBust| it.settlement.read(it.bust.account))
        }
        _ => None,
    }
}

pub(super) fn decode(frame: &Frame<'_>) -> Result<NoticeBody, DecodeFault> {
    Ok(match frame.template {
        wire::TransferReport::ID => {
            let block: &wire::TransferReport = view(frame)?;
            NoticeBody::Transfer(TransferReport::of(
                &known(block.transfer.read(), frame, "Kind")?,
                known(TransferResult::from_code(block.result), frame, "Result")?,
                block.is_repeat != 0,
            ))
        }
        wire::BalanceReport::ID => {
            let block: &wire::BalanceReport = view(frame)?;
            NoticeBody::Balance(Balance {
                request_id: block.request_id.get(),
                available: block.available.units(),
                held: block.held.units(),
                asset: block.available.asset(block.asset, block.asset_id),
                account: Account(block.account.get()),
                reserved: 0,
            })
        }
        wire::BalancesEnd::ID => {
            let block: &wire::BalancesEnd = view(frame)?;
            NoticeBody::BalancesEnd(BalancesEnd {
                request_id: block.request_id.get(),
                count: block.tot_num_reports.get(),
                cursor: block.cursor.get(),
            })
        }
        template => return Err(DecodeFault::Template { template }),
    })
}

#[inline(always)]
fn settlement(part: &Report) -> &Settlement {
    match part.parse() {
        Ok(ReportBody::Settlement(it)) => it,
        _ => unreachable!("the second part of a fill or a bust is its settlement"),
    }
}

#[inline(always)]
pub(super) fn fill(trade: wire::ExecutionReportTrade, second: &Report, out: &mut [u8]) -> usize {
    let moved = settlement(second);
    let account = moved.account.0.into();
    let settlement = WireSettlement::new(moved);
    put_as(LEDGER_VERSION, &FundedTrade { trade, account, settlement }, out)
}

pub(super) fn bust(
    bust: wire::ExecutionReportTradeCancel,
    second: &Report,
    out: &mut [u8],
) -> usize {
    let settlement = WireSettlement::new(settlement(second));
    put_as(LEDGER_VERSION, &FundedBust { bust, settlement }, out)
}

pub(super) fn encode(common: Common, body: ReportBody<'_>, out: &mut [u8]) -> usize {
    match body {
        ReportBody::Transfer(it) => {
            let TransferReport {
                number, amount, other, account, asset, id, decimals, kind, ..
            } = *it;
            let transfer = WireTransfer::new(&Transfer {
                number,
                amount,
                other,
                account,
                asset,
                id,
                decimals,
                kind,
                is_reentry: false,
                reserved: 0,
            });
            let result = it.result.code();
            let is_repeat = it.is_repeat.into();
            let block = wire::TransferReport { common, transfer, result, is_repeat };
            put_as(LEDGER_VERSION, &block, out)
        }
        ReportBody::Balance(it) => {
            let block = wire::BalanceReport {
                common,
                request_id: it.request_id.into(),
                account: it.account.0.into(),
                asset: it.asset.name.0,
                asset_id: it.asset.id.0.into(),
                available: WireMoney::new(it.available, it.asset.decimals),
                held: WireMoney::new(it.held, it.asset.decimals),
            };
            put_as(LEDGER_VERSION, &block, out)
        }
        ReportBody::BalancesEnd(it) => {
            let block = wire::BalancesEnd {
                common,
                request_id: it.request_id.into(),
                tot_num_reports: it.count.into(),
                cursor: it.cursor.into(),
            };
            put_as(LEDGER_VERSION, &block, out)
        }
        _ => unreachable!("the caller passes only notices"),
    }
}
