//! Values and states of the engine as the admin API writes them.

use gavel_admin::health_rules;
use gavel_api::Problem;
use gavel_api::model::{Definition, Replication};
use gavel_book::Book;
use gavel_config::stp_name;
use gavel_types::{Account, DefineSymbol, FirmId, HolderId, Price, ScopedLimits, SymbolId};

pub(crate) fn price(price: Price) -> String {
    price.decimal().to_string()
}

pub(crate) fn definition(rules: &DefineSymbol) -> Definition {
    Definition {
        tick: Some(price(rules.tick)),
        price_min: Some(price(rules.price_min)),
        price_max: Some(price(rules.price_max)),
        lot: Some(rules.lot.0),
        qty_max: Some(rules.qty_max.0),
        qty_scale: Some(rules.qty_scale),
        stp: Some(stp_name(rules.stp).into()),
        protection: Some(price(rules.protection)),
    }
}

/// The tighter of a firm's two limits on its position in a symbol; 0 if it has neither.
pub(crate) fn position_max(book: &Book, firm: FirmId, symbol: SymbolId) -> u64 {
    let all = book.scoped_limits();
    let key = (HolderId { firm, account: Account(0) }, symbol, [0; 8]);
    let own =
        all.binary_search_by_key(&key, ScopedLimits::key).map_or(0, |at| all[at].position_max.0);
    let both = [own, book.firm_controls(firm).0.limits.position_max.0];
    both.into_iter().filter(|it| *it > 0).min().unwrap_or(0)
}

/// The refusal of a request under matching rules from before the previous release.
pub(crate) fn old_rules() -> Problem {
    let detail = "The cluster's matching rules are too old for this request. Once every member runs \
                  this build, run `gavel cluster upgrade`.";
    Problem::conflict("old_rules", detail)
}

/// The refusal of a change at a node that is not the primary.
pub(crate) fn not_primary(node: u8, leader: Option<u8>) -> Problem {
    let whose = health_rules::not_primary(&Replication { node, leader, ..Replication::default() });
    let detail = format!("{whose} Send this request to the primary.");
    Problem { leader, ..Problem::conflict("not_primary", detail) }
}
