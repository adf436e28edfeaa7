//! The client's session against scripted servers, and against the real machine behind connections
//! that break at any byte.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod client_side;
mod cluster;
mod engine;
mod feed;
#[path = "../../../../engine/book/examples/argue/flow.rs"]
mod flow;
mod lossy;
#[path = "../../../../engine/book/examples/argue/orders.rs"]
mod orders;
mod receive_times;
mod rollbacks;
mod rules;
mod scripted;
mod shared;
#[path = "../../../../engine/book/examples/argue/steering.rs"]
mod steering;
mod subscriber;
