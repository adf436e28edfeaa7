//! What the ledger reports: the money of a fill, balances, and the outcomes of transfers.

use crate::limits::REPORT_BODY_BYTES;
use crate::{Account, Asset, Money, Name, Report, Transfer, TransferKind, TransferResult};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

body! {
    /// The second part of a fill or a bust in a funded instrument. The account gains `size` of the
    /// base asset, and `value` less `fee` of the quote asset. Each may be below zero.
    Settlement {
        size: Money,
        value: Money,
        fee: Money,
        base: Asset,
        quote: Asset,
        account: Account,
        /// Must be zero.
        reserved: u32,
    }
}

body! {
    /// What an account has of an asset.
    Balance {
        /// The request that this answers; 0 in the news of a change.
        request_id: u64,
        /// Below zero if the account owes.
        available: Money,
        /// What live orders and reserved withdrawals hold.
        held: Money,
        asset: Asset,
        account: Account,
        /// Must be zero.
        reserved: u32,
    }
}

body! {
    /// Follows a page of balances.
    BalancesEnd {
        request_id: u64,
        count: u64,
        /// What asks for the next page; 0 after the last.
        cursor: u64,
    }
}

body! {
    /// Answers a [`Transfer`], and repeats its fields.
    TransferReport {
        number: u64,
        amount: Money,
        other: u64,
        account: Account,
        asset: Name<12>,
        id: Name<36>,
        decimals: u8,
        kind: TransferKind,
        result: TransferResult,
        /// True if the id had this outcome before, and nothing was done now.
        is_repeat: bool,
    }
}

impl Settlement {
    /// The two parts of the report of a fill or a bust.
    #[must_use]
    #[inline]
    pub fn parts(&self, first: Report) -> [Report; 2] {
        let second = Report::settlement(first.stamp, first.session, self);
        [Report { parts: 2, ..first }, Report { part: 1, parts: 2, ..second }]
    }
}

impl Balance {
    #[must_use]
    pub const fn new(account: Account, asset: Asset, available: i128, held: i128) -> Self {
        let available = Money::new(available);
        let held = Money::new(held);
        Self { request_id: 0, available, held, asset, account, reserved: 0 }
    }

    #[must_use]
    pub const fn is_zero(&self) -> bool {
        self.available.get() == 0 && self.held.get() == 0
    }
}

impl TransferReport {
    #[must_use]
    pub const fn of(asked: &Transfer, result: TransferResult, is_repeat: bool) -> Self {
        let Transfer { number, amount, other, account, asset, id, decimals, kind, .. } = *asked;
        Self { number, amount, other, account, asset, id, decimals, kind, result, is_repeat }
    }
}
