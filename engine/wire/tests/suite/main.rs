//! The tests of the codec and of the session rules.

#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod acceptor;
mod frames;
mod fuzz;
mod golden;
mod mass_quotes;
mod round_trip;
mod samples;
mod schema;
