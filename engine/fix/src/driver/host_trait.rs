//! The port through which a connection reaches the firm's socket and the rest of its gateway.

use crate::{Now, Rollback, Session, Status};
use std::io;

/// The process in which a connection runs. Only [`Host::confirm_reference_data`] may wait: reads
/// and writes fail as those of a non-blocking socket do.
pub trait Host {
    /// Reads some of the firm's bytes; 0 once the firm has closed its side.
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize>;
    /// Writes to the firm. The bytes may be buffered until [`Host::flush`] succeeds.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize>;
    fn flush(&mut self) -> io::Result<()>;
    /// True if more input may be waiting after a read that did not fill its buffer, as with TLS.
    fn buffers_input(&self) -> bool;

    fn is_stopping(&self) -> bool;
    /// True if a reload since the last call has made the firm's certificate invalid.
    fn has_withdrawn_certificate(&mut self) -> bool;
    /// Waits until the gateway's copy of the reference data is current; `is_brief` shortens the
    /// timeout. Returns whether a node has confirmed the copy, and the time after the wait. `None`
    /// if the session has no credentials in the reference data.
    fn confirm_reference_data(&mut self, is_brief: bool) -> Option<(bool, Now)>;
    /// Applies changes of the session's entry in the reference data. `Some` if they end the
    /// connection.
    fn follow_reference_data(&mut self, session: &mut Session) -> Option<Dismissal>;
    /// The venue's newest rollback, which the gateway learns with the reference data.
    fn rollback(&self) -> Rollback;
    /// Tells the session of the latest and the next scheduled reset.
    fn follow_schedule(&mut self, session: &mut Session, now: Now);
    /// Tells the session of the instruments that have changed.
    fn follow_instruments(&mut self, _session: &mut Session, _now: Now) {}
    /// Calls [`DropCopy::pump`](crate::drop_copy::DropCopy::pump) if the session is a drop copy.
    /// Returns true if more copies are waiting.
    fn pump_copies(&mut self, session: &mut Session, now: Now) -> bool;
    /// Calls [`Session::on_market`] if the session wants it, and returns its result.
    fn pump_market(&mut self, session: &mut Session, now: Now) -> bool;
    /// Runs the search that the session [wants](Session::wanted_recall) in the background, and
    /// gives it back once it has ended.
    fn recall(&mut self, session: &mut Session);
    /// Asks a node in the background for the prices that the session
    /// [wants](Session::take_price_query). Returns true if it has given the session an answer.
    fn look_up_prices(&mut self, session: &mut Session, now: Now) -> bool;

    /// Writes whole FIX messages to the gateway's message log.
    fn log(&mut self, _direction: Direction, _messages: &[u8]) {}
    /// Updates the gateway's metrics from the session's status.
    fn count(&mut self, _status: Status, _has_primary: bool) {}
    /// Tells the operator that the gateway logs the firm out, and why.
    fn on_dismissal(&mut self, _text: &str) {}
}

/// Whether a message comes from the firm or goes to it.
#[derive(Clone, Copy, Debug)]
pub enum Direction {
    In,
    Out,
}

/// How the gateway ends a firm's connection, with the text of the Logout.
#[derive(Clone, Copy, Debug)]
pub enum Dismissal {
    /// The gateway sends a Logout, and waits for the firm's.
    SendAway(&'static str),
    /// The firm's credentials are withdrawn, so the gateway takes no further message of it.
    Expel(&'static str),
}
