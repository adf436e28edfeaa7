//! The client's side of Gavel: a session that survives crashes of the engine, of the network and,
//! with a [`Checkpoint`], of the client itself.
//!
//! ```text
//! application --submit--> pending (bytes, numbered) --> out --> socket --> engine
//! application <--Update-- inflow (ordered, once)    <-- in  <-- socket <-- engine
//! ```
//!
//! Inputs -> outputs: [`Application`] messages and bytes in, bytes
//! and [`Update`]s out.
//! Invariants: a message that `submit` numbered is applied by the engine exactly once, or the
//! client is told that it never will be; every report is delivered once, in order, without a gap,
//! or the client is told which are lost; an answered message is never resent, even if the engine
//! has lost it: the client is told exactly which messages were lost.
//! Limits: all in [`ClientConfig`]; a connected client allocates nothing for an order, but in TLS.
//! Not here: threads (the application polls), what orders mean. Market data is in [`feed`].
//! Source: FIXP 1.1 (idempotent client flow, recoverable server flow); SAFETY 8, 17-20.
//!
//! # Example
//!
//! ```no_run
//! use gavel_client::{Client, ClientConfig, Event, NoticeBody, Order, Update};
//! use gavel_types::{ClOrdId, Price, Qty, SessionUuid, Side, SymbolId};
//! use std::time::Duration;
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let config = ClientConfig::new("127.0.0.1:9010".parse()?, SessionUuid([1; 16]));
//!     let mut client = Client::connect(config)?;
//!     let price = Price(100_000_000_000); // 100.00
//!     let mut order = Some(Order::limit(ClOrdId(1), SymbolId(1), Side::Buy, Qty(10), price));
//!     loop {
//!         match client.next_update()? {
//!             // This comes again after each failover, and the client resends by itself.
//!             Some(Update::Event(Event::Established(_))) => {
//!                 if let Some(order) = order.take() {
//!                     client.submit(&order.into())?;
//!                 }
//!             }
//!             Some(Update::Report(report)) => println!("{:?}", report.sequenced.body),
//!             Some(Update::Notice(notice)) => {
//!                 if let NoticeBody::Bust(bust) = notice.body {
//!                     println!("trade {} is busted", bust.trd_match_id);
//!                 }
//!             }
//!             Some(other) => println!("{other:?}"),
//!             None => client.wait(Duration::from_secs(1))?,
//!         }
//!     }
//! }
//! ```
#![forbid(unsafe_code)]

mod acknowledged;
mod answer;
mod client;
mod config;
mod event;
pub mod feed;
mod firm_orders;
mod inflow;
pub mod initiator;
mod key;
mod ledger;
mod notice;
mod order;
mod order_ids;
mod pending;
mod receive_times;
mod request;
mod route;
mod silence;
mod stale_orders;
mod steer;
mod stream;
mod transfer;
mod trust;
mod unsent_mass_quotes;

pub use acknowledged::Acknowledged;
pub use answer::is_answer;
pub use client::{Client, Depth, Probes, Report, Update};
pub use config::{Checkpoint, ClientConfig};
pub use event::{ClientError, Counters, DisconnectReason, Established, Event, SubmitError};
pub use firm_orders::{FirmOrders, ListError};
pub use gavel_types::VenueFingerprint;
pub use initiator::Cluster;
pub use key::Key;
pub use ledger::{Balances, NO_FUNDS, Settlements};
pub use notice::{Instruments, Notice};
pub use order::Order;
pub use receive_times::ReceiveTimes;
pub use request::{Limit, MassCancel, Reduce, StatusOf};
pub use route::Follow;
pub use steer::{Bands, KillParty, RiskLimits, RiskParty, Steer, SymbolRules};
pub use stream::Stream;
pub use transfer::{Amount, BatchError, TransferError, TransferId, TransferRequest};
pub use trust::{Encryption, Trust};

pub use gavel_wire::client::{Application, HISTORY_PROBE_PREFIX, LastReport};
pub use gavel_wire::server::{Levels, MarketDataSnapshot, NoticeBody, Sequenced, SequencedBody};
