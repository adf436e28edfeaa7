//! The parts that several simulations use: simulated clients and ports, checkers, the numbering of
//! faults, and the outcome of a run.

pub mod check;
pub mod client;
pub mod countdown;
pub mod crash;
pub mod fault_schedule;
pub mod flow;
pub mod habits;
pub mod machine;
pub mod market_maker;
pub mod mutation;
pub mod net;
pub mod outcome;
pub(crate) mod poison;
pub mod ports;
pub mod reduction;
pub mod timeline;
pub(crate) mod tls;
pub(crate) mod turns;
