//! The client's session against scripted servers, and against the real machine behind connections
//! that break at any byte.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

#[path = "../../../../engine/book/examples/differential/admin_commands.rs"]
mod admin_commands;
mod client_side;
mod cluster;
mod engine;
mod feed;
#[path = "../../../../engine/book/examples/differential/flow.rs"]
mod flow;
mod lossy;
mod notices;
#[path = "../../../../engine/book/examples/differential/random_orders.rs"]
mod random_orders;
mod receive_times;
mod rollbacks;
mod rules;
mod schema;
mod scripted;
mod shared;
mod stale_orders;
mod subscriber;
