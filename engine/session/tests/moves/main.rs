//! Moves of a symbol between the machines of two clusters, without a network.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod cluster;
mod property;
mod rules;
