//! Tells a sink of events when the node received the request that a report answers.

use crate::Sequenced;
use gavel_types::{Nanos, ReportNo};
use gavel_wire::frame::split_server;
use gavel_wire::server::decode_receive_time;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

/// The receive time of the report that a client is delivering. Use it within the sink.
///
/// ```no_run
/// # use gavel_client::{Client, ClientError, Event};
/// # fn trade(mut client: Client) -> Result<(), ClientError> {
/// let times = client.receive_times();
/// client.poll(&mut |event| {
///     if let Event::Report(report) = event {
///         println!("received at {:?}", times.of(&report));
///     }
/// })?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug, Default)]
pub struct ReceiveTimes(Arc<Delivered>);

/// Only the polling thread writes and reads these. They are atomic so that a client is `Send`.
#[derive(Debug, Default)]
struct Delivered {
    number: AtomicU64,
    /// 0 if the report has no receive time.
    time_ns: AtomicU64,
}

impl ReceiveTimes {
    /// When the node received the order, cancel, replace or reduce that this report answers (UTC).
    /// `None` for an unsolicited report, and from a venue before version 6 of the matching rules.
    #[must_use]
    pub fn of(&self, report: &Sequenced<'_>) -> Option<Nanos> {
        let time_ns = self.0.time_ns.load(Relaxed);
        (time_ns != 0 && self.0.number.load(Relaxed) == report.number.0).then_some(Nanos(time_ns))
    }

    pub(crate) fn keep(&self, number: ReportNo, frame: &[u8]) {
        let time = split_server(frame).ok().flatten().and_then(|it| decode_receive_time(&it));
        self.0.number.store(number.0, Relaxed);
        self.0.time_ns.store(time.map_or(0, |it| it.0), Relaxed);
    }
}
