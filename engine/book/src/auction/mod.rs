//! Trading phases and call auctions: when they begin and end, their price, and the uncross.

pub(crate) mod auction_orders;
pub(crate) mod phase_change;
pub(crate) mod uncross;
pub(crate) mod volatility_auction;
