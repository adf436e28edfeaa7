//! The data structures that hold orders and price levels. They know no matching rule, and no
//! `Book`.

pub(crate) mod account_by_order_slot;
pub(crate) mod auction_order_placement;
pub(crate) mod book_and_ladder_ids;
pub(crate) mod cl_ord_ids;
pub(crate) mod ended_orders;
pub(crate) mod expiry_timers;
pub(crate) mod hash_table;
pub(crate) mod id_gap;
pub(crate) mod ladder;
pub(crate) mod levels;
pub(crate) mod linear_probing;
pub(crate) mod orders;
pub(crate) mod price_grid;
pub(crate) mod price_radix_tree;
pub(crate) mod read_count_for_tests;
pub(crate) mod session_orders;
pub(crate) mod simd_tags;
