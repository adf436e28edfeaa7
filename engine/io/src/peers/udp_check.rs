//! Finds out whether datagrams reach a peer. A send succeeds also when a firewall drops them.
//!
//! At each tick a node sends its peer a probe: a datagram of the greatest length. On their TCP
//! stream it sends a report, which says whether the peer's probes arrive. While they do not, the
//! peer sends every datagram on the stream too.
//!
//! Invariants: a probe counts as lost only if a report arrived on the stream in the same tick, so a
//! peer that is down or paused is not mistaken for a firewall.
//! Limits: [`LOST_TICKS`], [`MENDED_TICKS`].

use std::time::Duration;

/// The interval of probes and reports.
pub(super) const TICK: Duration = Duration::from_millis(100);
/// The bit of a datagram's sender field that marks the datagram as a probe.
pub(super) const PROBE: u8 = 0x40;
/// Ticks in a row without a probe, after which datagrams count as dropped.
const LOST_TICKS: u8 = 5;
/// Ticks in a row with a probe, after which datagrams count as arriving again.
const MENDED_TICKS: u8 = 20;

/// The first byte of a report. Release 0.5.0 never reports `ARRIVING`, and reads it as `UNKNOWN`.
const UNKNOWN: u8 = 0;
const LOST: u8 = 1;
const ARRIVING: u8 = 2;

const _: () = assert!(super::NODES_MAX <= PROBE as usize);

/// What is known of the datagrams between this node and one peer.
#[derive(Debug, Default)]
pub(super) struct UdpCheck {
    /// The peer's datagrams do not arrive here.
    pub(super) is_lost_inbound: bool,
    /// The peer reports that this node's datagrams do not arrive.
    pub(super) is_lost_outbound: bool,
    /// The peer reports that this node's datagrams arrive.
    pub(super) is_arriving_outbound: bool,
    /// A probe has come since the peer connected.
    had_probe: bool,
    has_probe: bool,
    has_report: bool,
    /// Ticks in a row that contradict `is_lost_inbound`.
    against: u8,
}

impl UdpCheck {
    pub(super) fn on_probe(&mut self) {
        self.had_probe = true;
        self.has_probe = true;
    }

    pub(super) fn on_report(&mut self, report: &[u8]) {
        self.has_report = true;
        self.is_lost_outbound = report.first() == Some(&LOST);
        self.is_arriving_outbound = report.first() == Some(&ARRIVING);
    }

    /// Updates `is_lost_inbound` from what came since the last tick. Returns the report to send.
    pub(super) fn tick(&mut self) -> [u8; 1] {
        let is_lost = !std::mem::take(&mut self.has_probe);
        if std::mem::take(&mut self.has_report) || !is_lost {
            self.against = if is_lost == self.is_lost_inbound { 0 } else { self.against + 1 };
        }
        if self.against == if self.is_lost_inbound { MENDED_TICKS } else { LOST_TICKS } {
            self.is_lost_inbound = !self.is_lost_inbound;
            self.against = 0;
        }
        match (self.is_lost_inbound, self.had_probe) {
            (true, _) => [LOST],
            (false, true) => [ARRIVING],
            (false, false) => [UNKNOWN],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lasting_loss_beside_a_working_stream_counts() {
        let mut check = UdpCheck::default();
        let mut run = |ticks, has_probe, has_report| {
            for _ in 0..ticks {
                check.has_probe = has_probe;
                check.has_report = has_report;
                check.tick();
            }
            check.is_lost_inbound
        };
        assert!(!run(100, false, false), "the peer is paused");
        assert!(!run(LOST_TICKS - 1, false, true) && !run(1, true, true), "a short loss");
        assert!(run(LOST_TICKS, false, true));
        assert!(run(MENDED_TICKS - 1, true, true) && run(1, false, true), "a short relief");
        assert!(!run(MENDED_TICKS, true, true));
    }
}
