//! What each version of the matching rules adds. Code asks `rules.has(Feature::Ledger)`, so that an
//! older record replays with its old outcome.

use crate::RulesVersion;

/// Declares [`Feature`] from rows of a description, a name, and the first version that has it.
macro_rules! features {
    ($(#[doc = $about:literal] $name:ident since $version:literal,)+) => {
        /// A behaviour that begins with some version of the matching rules.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Feature {
            $(#[doc = $about] $name,)+
        }

        impl Feature {
            /// The first version of the rules that has this feature.
            #[inline]
            #[must_use]
            pub const fn since(self) -> RulesVersion {
                match self {
                    $(Self::$name => RulesVersion($version),)+
                }
            }
        }

        #[cfg(test)]
        const MANUAL_ROWS: &str = concat!($("| ", $version, " |", $about, " |\n",)+);
    };
}

features! {
    /// Idle sessions are evicted for new ones.
    SessionEviction since 2,
    /// Session slots are reserved for operators.
    OperatorSlots since 2,
    /// A kill switch works when the table of accounts is full.
    KillSwitchReserve since 2,
    /// A day closes at its last price, and ended orders are remembered.
    TradingDays since 2,
    /// Instruments move between clusters.
    SymbolMoves since 3,
    /// The log holds instruments, calendars, firms, keys and busts.
    ReferenceData since 4,
    /// Kill switches are checked before price bands.
    EarlyKillSwitch since 4,
    /// Long work is spread over several records.
    BoundedWork since 5,
    /// Each firm has a quota of the tables that all firms use.
    Quotas since 5,
    /// Table slots of delisted instruments and former firms are reused.
    SlotReuse since 5,
    /// Risk limits bound what an order can really trade.
    ExposureLimits since 5,
    /// Risk limits can apply to one instrument or currency.
    ScopedLimits since 5,
    /// Emergency controls get through a full or busy venue.
    EmergencyControls since 5,
    /// Rights that a firm, key or FIX session loses end at once and for good.
    Revocation since 5,
    /// Instruments have tick tables, negative prices and expiries.
    Products since 5,
    /// Splits, busts and operators adjust prices and positions.
    Adjustments since 5,
    /// The static band bounds every trade, and only a valid order halts.
    StrictBands since 5,
    /// Price ranges begin volatility auctions.
    VolatilityAuctions since 5,
    /// Auctions take market, at-open and at-close orders.
    AuctionOrders since 5,
    /// A halt does not uncross, and a closed day stays closed.
    SafePhaseChanges since 5,
    /// Calendars have special days and night sessions.
    SpecialHours since 5,
    /// A trade can be busted after its day has closed.
    BustWindow since 5,
    /// Accounts have balances, holds and fees.
    Ledger since 5,
    /// A firm can list and cancel the orders of all its sessions.
    FirmOrders since 5,
    /// An order can name the instrument and units that it means.
    Fingerprints since 5,
    /// Changes of the venue are tracked by part and by author.
    Revisions since 5,
    /// The state remembers rollbacks, so that every client is told.
    Rollbacks since 5,
    /// Market data follows days, auctions, blocks and moves.
    CompleteMarketData since 5,
    /// A cluster can use the acknowledgement rule `memory`.
    MemoryAck since 5,
    /// Log blocks and stored reports are packed.
    PackedStorage since 5,
    /// Records and answers carry the receive time of their request.
    ReceiveTimes since 6,
    /// An instrument's entry can give its reference price.
    GivenReferences since 6,
    /// Calendars can leave out nights, and have more than 1,000 dates of a kind.
    CalendarExceptions since 6,
    /// A recovered venue can start closed, and a poison record can be voided.
    RecoveryHalts since 6,
    /// The audit trail names each client that is told of a rollback.
    RollbackAudit since 6,
    /// The reference data keeps each split, with its idempotency key.
    SplitHistory since 6,
    /// The feed says when a price guard has interrupted trading.
    PauseReasons since 6,
    /// A FIX session is told that a fill is of an auction.
    AuctionFills since 6,
    /// A close that passes over the orders of an auction is noted.
    MissedAuctions since 6,
    /// An order that rests beyond a price range is cancelled, so that it blocks no other order.
    RangeEviction since 6,
    /// A percentage reaches at least the next price, and a price of 0 has no least value.
    SmallPrices since 6,
    /// Price guards and indicative prices consider only trades that can happen.
    ExecutablePrices since 6,
    /// A market order trades as much as its funds or its amount pay for.
    PartialFunds since 6,
    /// Each instrument has its own rule for auction prices, and its auctions can end at random.
    AuctionRules since 6,
    /// After an outage, auctions wait for firms and for cancel on disconnect.
    OutageAuctions since 6,
    /// The previous close is kept apart from the reference price.
    PreviousClose since 6,
    /// Deposits can be reversed, accounts frozen, debts paid in kind, and assets changed.
    LedgerCorrections since 6,
    /// Each transfer is stored with its author, its reason and its whole id.
    TransferTexts since 6,
    /// A page of balances reads only the balances that exist.
    IndexedBalances since 6,
    /// Orders have spare slots in a full table of balances.
    SpareBalanceSlots since 6,
    /// A calendar's halt is stored, and a crossed book resumes with a call.
    CalendarHalts since 6,
    /// A cancel finds its order by a ClOrdID that a replace has superseded.
    CancelByFormerId since 6,
    /// A firm reaches every order in its accounts, and no FIX session of another does.
    AccountOwners since 6,
    /// A firm's cancel of one order is rejected if it cancels nothing.
    NamedFirmCancels since 6,
    /// An auction refuses a replace into an order that it would refuse as a new one.
    ReplaceLikeEntry since 6,
    /// Other firms do not evict a session that has an unread fill or bust.
    UnreadFills since 6,
    /// Establish skips no number of a new client, and names every rollback as one.
    SimpleEstablish since 6,
    /// After a handover, sessions have a second to return before cancel on disconnect.
    HandoverGrace since 6,
    /// A firm can ask for an instrument's status, and for its own limits and fees.
    FirmQueries since 6,
    /// The report of an order that a split cancels names that cause.
    SplitCancels since 6,
    /// Sessions send mass quotes, accounts have protection, and firms their own kill switch.
    Quotes since 6,
    /// The ids of reports that a failover has lost are not given out again.
    FailoverIds since 6,
    /// A new key needs TLS from another host, unless an operator allows it plain text.
    Tls since 7,
    /// By default, an auction's imbalance messages count displayed quantities only.
    DisplayedImbalances since 7,
    /// A closed venue refuses orders and quotes first, and a void blocks those of its sender.
    ClosedRefusals since 7,
}

impl RulesVersion {
    /// True if records under these rules behave as `feature` says.
    #[inline]
    #[must_use]
    pub const fn has(self, feature: Feature) -> bool {
        self.0 >= feature.since().0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_feature() {
        let page = include_str!("../../../docs/reference/rules-versions.md");
        assert!(page.ends_with(MANUAL_ROWS), "its table should be:\n{MANUAL_ROWS}");
    }
}
