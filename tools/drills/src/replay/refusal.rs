//! Advice for rejects during a replay: the venue setting that caused each.

/// Advice for a reject, by the name of its reason.
pub(super) fn explained(reason: &str) -> &'static str {
    match reason {
        "UnknownSymbol" => ": the venue does not have the symbol that --symbol names",
        "ExchangeClosed" => {
            ": the symbol does not trade now; gavel venue phase moves it to continuous"
        }
        "OrderExceedsLimit" => ": the account lacks funds; see gavel ledger balances",
        "IncorrectQuantity" => {
            ": a quantity is a multiple of symbol.lot, and at most symbol.qty_max"
        }
        "InvalidPriceIncrement" => {
            ": a price is a multiple of symbol.tick, from symbol.price_min to symbol.price_max"
        }
        "PriceExceedsBand" => ": the symbol has price bands; gavel venue bands takes them away",
        "BookFull" => ": raise book.orders_max, book.levels_max or book.pages_max",
        "Killed" => ": a kill switch is on; gavel venue kill-switch off releases it",
        "ThrottleLimitExceeded" => {
            ": the node takes fewer messages a second (sessions.throttle_per_s)"
        }
        "NotAuthorized" => ": the node wants a key with the role trade (--key)",
        _ if reason.starts_with("Risk") => ": risk limits are set; see gavel venue limits",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{BusinessRejectReason, OrderRejectReason};

    #[test]
    fn every_reject_that_a_replay_can_get_has_advice() {
        // Reasons that cannot occur, since a recorded day has only plain limit orders.
        let never = [
            "TooLateToEnter",
            "UnknownOrder",
            "DuplicateOrder",
            "UnsupportedOrderCharacteristic",
            "NoLiquidity",
            "FillOrKill",
            "PostOnly",
            "MinQty",
        ];
        for reason in OrderRejectReason::ALL {
            let name = format!("{reason:?}");
            assert_ne!(explained(&name).is_empty(), !never.contains(&name.as_str()), "{name}");
        }
        for reason in [
            BusinessRejectReason::UnknownSymbol,
            BusinessRejectReason::NotAuthorized,
            BusinessRejectReason::ThrottleLimitExceeded,
        ] {
            assert!(!explained(&format!("{reason:?}")).is_empty(), "{reason:?}");
        }
    }
}
