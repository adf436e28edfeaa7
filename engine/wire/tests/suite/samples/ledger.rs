//! A sample of each of the ledger's messages.

use super::{ENVELOPE, framed, numbered, stamp};
use gavel_types::*;
use gavel_wire::server::{self, MAX_SERVER_FRAME_BYTES, NoticeBody};

pub(crate) const QUERY: BalanceQuery = BalanceQuery {
    request_id: 7,
    cursor: 91,
    account: Account(4_711),
    subscribes: 1,
    reserved: [0; 3],
};

pub(crate) fn funding() -> Funding {
    let base = Asset::new(AssetId(1), "ETH", 18);
    let quote = Asset::new(AssetId(2), "USD", 2);
    Funding { base, quote, fees: Fees { maker: -100, taker: 200, auction: 50 }, reserved: 0 }
}

pub(crate) fn settlement() -> Settlement {
    let Funding { base, quote, .. } = funding();
    let [size, value, fee] = [-(1 << 100), 131_463, 263].map(Money::new);
    Settlement { size, value, fee, base, quote, account: Account(4_711), reserved: 0 }
}

pub(crate) fn transfer() -> Transfer {
    let plain = Transfer::new(TransferKind::Move, "bank", Account(4_711), 125, &funding().quote);
    Transfer { number: 9, other: 12, ..plain }
}

fn frame(parts: &[Report]) -> Vec<u8> {
    let parts = Vec::from_iter(parts.iter().copied().flat_map(numbered));
    framed(MAX_SERVER_FRAME_BYTES, |out| server::encode_report(&parts, &ENVELOPE, out))
}

pub(crate) fn notices() -> [(&'static str, NoticeBody, Vec<u8>); 3] {
    let report = TransferReport::of(&transfer(), TransferResult::InsufficientFunds, true);
    let balance = Balance::new(Account(4_711), funding().quote, -5, 77);
    let end = BalancesEnd { request_id: 7, count: 2, cursor: 91 };
    let at = stamp();
    let to = SessionSlot(3);
    [
        ("152_TransferReport", NoticeBody::Transfer(report), Report::transfer(at, to, &report)),
        ("153_BalanceReport", NoticeBody::Balance(balance), Report::balance(at, to, &balance)),
        ("154_BalancesEnd", NoticeBody::BalancesEnd(end), Report::balances_end(at, to, &end)),
    ]
    .map(|(name, body, report)| (name, body, frame(&[report])))
}

/// A fill and a bust, each as a funded frame and as a plain one.
pub(crate) fn funded() -> [(&'static str, Vec<u8>, Vec<u8>); 2] {
    let NoticeBody::Bust(bust) = super::notices::all()[2].1 else { panic!("the third is a bust") };
    let at = stamp();
    let to = SessionSlot(3);
    [
        ("155_ExecutionReportFundedTrade", Report::exec_trade(at, to, &super::trade())),
        ("156_ExecutionReportFundedTradeCancel", Report::exec_bust(at, to, &bust)),
    ]
    .map(|(name, plain)| (name, frame(&settlement().parts(plain)), frame(&[plain])))
}
