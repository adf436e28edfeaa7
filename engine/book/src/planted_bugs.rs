//! Bugs that tests plant in the fast book, to show that the naive one exposes them.

use crate::Book;

macro_rules! mutations {
    ($($bug:ident,)+) => {
        /// A bug that can be planted.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Mutation { $($bug,)+ }

        impl Mutation {
            pub const ALL: &[Self] = &[$(Self::$bug,)+];
        }
    };
}

mutations! {
    AuctionHasATaker,
    RebateIsNotCapped,
    BuyerPaysBelowZero,
    FirmRatesAreIgnored,
    ReplaceForgetsRounding,
    DebtorMayTrade,
    FastTradeSwapsRates,
    FastReplaceKeepsRates,
    AuctionBasisIsTheBestPrice,
    MarketOrderNeedsOnlyItsHold,
    AggressorIsNotChecked,
    TriggeredFokIsNotChecked,
    UncrossIsNotChecked,
    UncrossLimitsNoOrder,
    AmountIgnoresItsFee,
    RefusalIsNotKept,
    RollbackStopsNoCompletion,
    ReentryIsAlwaysForced,
    ReleaseMayBePartial,
    BustKeepsFees,
    RefusedUpdateKeepsQuote,
    HaltKeepsQuotes,
    ParkedOrderEscapesTrip,
}

impl Book {
    pub fn plant(&mut self, mutation: Option<Mutation>) {
        self.funds.mutation = mutation;
    }
}
