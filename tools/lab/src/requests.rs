//! Shorthands for the two requests that the SDK has no builder for.

use gavel_client::Application;
use gavel_types::{CancelOrder, ClOrdId, MarketDataQuery, MdReqId, OrderId, Side, SymbolId};

/// A request with the ClOrdID `name` to cancel the order `orig_cl_ord_id`.
#[must_use]
pub fn cancel(name: u64, orig_cl_ord_id: ClOrdId, symbol: SymbolId, side: Side) -> Application {
    let cl_ord_id = ClOrdId(name);
    let order_id = OrderId(0);
    let reserved = [0; 3];
    Application::Cancel(CancelOrder { cl_ord_id, orig_cl_ord_id, order_id, symbol, side, reserved })
}

/// A request with the MDReqID `name` for the best `depth` levels of a book.
#[must_use]
pub fn query(name: u64, symbol: SymbolId, depth: u8) -> Application {
    let md_req_id = MdReqId(name);
    Application::MarketData(MarketDataQuery { md_req_id, symbol, depth, reserved: [0; 3] })
}
