//! What the admin API reads from the gateway and asks of it.

use super::{Gateway, Waited};
use crate::counters::{GatewayCounts, Occupancy};
use gavel_contract::Ingress;
use gavel_types::{ConnId, DisconnectCause, TerminationCode};
use gavel_wire::acceptor::Close;

impl<P: Ingress> Gateway<P> {
    #[must_use]
    #[inline]
    pub fn counts(&self) -> GatewayCounts {
        self.handler.counts
    }

    /// How long the commands of the last duty cycle had waited since their arrival.
    #[must_use]
    #[inline]
    pub fn waits(&self) -> &[Waited] {
        &self.handler.waits
    }

    /// The transport, for its counters.
    #[must_use]
    pub fn port(&self) -> &P {
        &self.handler.port
    }

    /// Occupancy of the ring to the sequencer.
    #[must_use]
    pub fn occupancy(&self) -> Occupancy {
        Occupancy::of(&self.handler.links.commands)
    }

    /// Closes a connection, if it is still open. Cancel-on-disconnect applies; the client may
    /// connect again.
    pub fn disconnect(&mut self, conn: ConnId) {
        self.end(conn, Close::of(TerminationCode::OperatorRequest, DisconnectCause::ShuttingDown));
    }
}
