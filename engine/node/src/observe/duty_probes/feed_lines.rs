//! Probes one channel of the feed: it is down if none of its lines can send.

use super::checks_in;
use crate::feed::OutletHealth;
use gavel_replication::StallCounter;
use std::time::Duration;

/// How long the kernel may refuse every packet: longer than the pause between two heartbeats.
const REFUSED_CHECKS_MAX: u64 = checks_in(Duration::from_millis(1_500));

#[derive(Default)]
pub(super) struct FeedProbe {
    /// The packets that had been sent when this node was last a standby.
    sent_before: u64,
    stall: StallCounter,
}

impl FeedProbe {
    /// Refused packets count only at a primary that has sent some since it took over. A standby
    /// cannot try its packet filter, so a filter on all hosts would otherwise move the lead without
    /// end.
    pub(super) fn is_down(&mut self, outlets: &[OutletHealth], is_primary: bool) -> bool {
        let sent = outlets.iter().map(|outlet| outlet.sent).sum();
        if !is_primary {
            self.sent_before = sent;
        }
        let all_fail = outlets.iter().all(|outlet| outlet.is_failing);
        let refused_checks = self.stall.check(sent, all_fail && sent > self.sent_before);
        let has_no_link = !outlets.is_empty() && outlets.iter().all(|outlet| !outlet.has_link);
        has_no_link || refused_checks >= REFUSED_CHECKS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: OutletHealth = OutletHealth { sent: 5, has_link: true, is_failing: false };
    const REFUSED: OutletHealth = OutletHealth { is_failing: true, ..GOOD };
    const UNPLUGGED: OutletHealth = OutletHealth { has_link: false, ..REFUSED };

    #[test]
    fn a_channel_is_down_only_without_any_line() {
        let mut probe = FeedProbe::default();
        let mut goes_down = |outlets: &[OutletHealth], is_primary| {
            (0..=REFUSED_CHECKS_MAX).any(|_| probe.is_down(outlets, is_primary))
        };
        assert!(!goes_down(&[], true));
        assert!(!goes_down(&[GOOD, UNPLUGGED], true));
        assert!(goes_down(&[REFUSED, UNPLUGGED], true));
        assert!(goes_down(&[UNPLUGGED, UNPLUGGED], false));
        assert!(!goes_down(&[REFUSED, REFUSED], true), "it has never sent as the primary");
    }
}
