//! The ports of a drop copy's *reader*, the task that fetches the reports to copy from the nodes,
//! in pages, and passes them to the firm's connection.
//!
//! The reader's waits are futures. A gateway gives the reader a thread, on which they block. The
//! simulator suspends the reader there, and resumes it in virtual time.

use super::{Batch, Days, DaysOf, Task};
use crate::{Fee, Now, Report};
use gavel_types::{Account, ExecTrade, Name, Nanos, SessionUuid, Stamp, SymbolId, TradingDay};
use gavel_wire::frame::{Frame, split_server};
use gavel_wire::server::{self, Sequenced, ServerMessage};
use std::time::Duration;

/// The port through which a connection reaches its reader. Dropping it ends the reader.
pub trait Reading {
    /// Starts the reader, [`Task::run`], in the background. Returns false if that is not possible.
    fn start(&mut self, task: Task) -> bool;
    /// The oldest batch that the reader has sent and the connection has not taken.
    fn next_batch(&mut self) -> Option<Batch>;
    /// Tells the operator which reports no node has any more.
    fn on_gap(&mut self, _what: &str) {}
}

/// The port through which a reader reaches the nodes, the clock and its connection.
///
/// A request goes to the `node` with that number, from 0. Without one it goes to any node that
/// answers, which may be further behind than the node that answered last.
pub trait Port {
    fn node_count(&self) -> usize;
    /// The drop copy's own session.
    fn session(&self) -> SessionUuid;
    /// The instruments' trading days, and where to begin reading them.
    fn days(&mut self, node: Option<usize>, of: DaysOf) -> Result<Days, Refusal>;
    /// The fills after the cursor `after`. A node refuses if it has not applied the cursor's
    /// record. Unless `is_partial` is set, it also refuses if it has lost some of the trades.
    fn fills(
        &mut self,
        node: Option<usize>,
        after: &str,
        is_partial: bool,
    ) -> Result<Fills, Refusal>;
    /// A session's reports in order, without those that the node lacks; none if it has no more.
    fn reports(
        &mut self,
        node: Option<usize>,
        of: SessionUuid,
        from: ReportsFrom,
    ) -> Result<Vec<Stored>, Refusal>;
    /// An instrument's units at the log record `index`, if a page of reports has told them.
    fn units(&self, _symbol: SymbolId, _index: u64) -> Option<Units> {
        None
    }
    /// Tells the operator why the reader is stalled or, with `None`, that the stall has ended.
    fn on_stall(&mut self, _why: Option<&str>) {}

    fn now(&self) -> Now;
    fn pause(&mut self, time: Duration) -> impl Future<Output = ()>;
    /// Hands a batch to the connection, and waits while the connection is behind.
    fn send(&mut self, batch: Batch) -> impl Future<Output = Result<(), Over>>;
    /// True once the connection has ended.
    fn is_over(&self) -> bool;
}

/// The drop copy's connection has ended.
#[derive(Debug)]
pub struct Over;

/// Why a request got no page.
#[derive(Debug)]
pub struct Refusal {
    pub text: String,
    /// The node lacks some of the trades that were asked for.
    pub lacks_trades: bool,
}

/// A page of the fills and busts of a drop copy's firm, in the order of the log.
#[derive(Debug)]
pub struct Fills {
    pub fills: Vec<Fill>,
    /// The cursor of the next page: `INDEX_NTH` within log record INDEX, or `INDEX_end` after it.
    pub cursor: String,
    /// The index of the last log record whose fills are all in this page or in earlier ones.
    pub whole_until: u64,
    /// True if the node has no further fills for now.
    pub finished: bool,
    /// A description of the trades that the node lacks.
    pub missing: Option<String>,
    /// The UUID and the next report number of each session of the firm.
    pub sessions: Vec<([u8; 16], u64)>,
}

/// One side of a trade, or of its bust.
#[derive(Clone, Copy, Debug)]
pub struct Fill {
    /// The index of the log record that made the trade or the bust.
    pub index: u64,
    /// The place of the trade or the bust among those of that record.
    pub nth: u32,
    pub is_bust: bool,
    /// When the trade happened (UTC).
    pub time: Nanos,
    /// The trade's day. A node of an older build does not tell it.
    pub day: Option<TradingDay>,
    pub session: SessionUuid,
    pub account: Account,
    /// The report of the fill, as far as the trade store knows it.
    pub trade: ExecTrade,
    pub fee: Option<Fee>,
    /// Those of the trade. A node of an older build does not tell them.
    pub units: Option<Units>,
}

/// An instrument's name and the decimals of its quantities, at some moment.
#[derive(Clone, Copy, Debug)]
pub struct Units {
    pub name: Name<64>,
    pub scale: u8,
}

/// Where a page of a session's reports begins, unless the node has lost that report.
#[derive(Clone, Copy, Debug)]
pub enum ReportsFrom {
    /// At the report with this number.
    Number(u64),
    /// At or before the session's first report after the log record with this index.
    After(u64),
}

/// A report from a node's store.
#[derive(Clone, Copy, Debug)]
pub struct Stored {
    pub number: u64,
    pub stamp: Stamp,
    pub report: Report,
}

impl Stored {
    /// The report in `frame`, which decodes as `message`.
    #[must_use]
    pub fn new(message: &Sequenced<'_>, frame: &Frame<'_>) -> Self {
        let notice = server::decode_notice(frame).ok();
        let report = notice.map_or_else(|| Report::from(&message.body), |it| Report::from(&it));
        let report = report.settled(server::decode_settlement(frame));
        Self { number: message.number.0, stamp: message.stamp, report }
    }

    /// The reports in these frames; `None` if one is malformed.
    #[must_use]
    pub fn all_in(mut frames: &[u8]) -> Option<Vec<Self>> {
        let mut all = Vec::new();
        while let Some(frame) = split_server(frames).ok()? {
            frames = &frames[frame.whole_bytes..];
            let ServerMessage::Sequenced(it) = server::decode(&frame).ok()? else { return None };
            all.push(Self::new(&it, &frame));
        }
        Some(all)
    }
}
