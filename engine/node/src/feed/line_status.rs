//! The figures of the feed's outlets, and the thread that watches the links on which they send.
//!
//! Linux accepts a packet for an interface without a carrier, and drops it. Such packets are moved
//! from the sent ones to the errors here, so that the thread that sends has nothing to check.
//! Limits: a link's change is seen within [`WATCH_EVERY`].

use super::Figures;
use gavel_api::model::FeedOutlet;
use gavel_io::feed_sockets::{OutletCounts, link_fault};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

const WATCH_EVERY: Duration = Duration::from_millis(250);

/// One destination of a line.
pub(super) struct Outlet {
    line: &'static str,
    pub(super) interface: Ipv4Addr,
    pub(super) to: SocketAddrV4,
    counts: Arc<OutletCounts>,
    link: Mutex<Link>,
}

/// The state of an outlet's link, and what became of the packets that the kernel has accepted.
#[derive(Default)]
struct Link {
    fault: Option<&'static str>,
    sent: u64,
    dropped: u64,
}

/// What the probe of the feed needs to know of an outlet.
pub(crate) struct OutletHealth {
    pub(crate) sent: u64,
    pub(crate) has_link: bool,
    /// True without a link, or if the kernel has refused the last packet.
    pub(crate) is_failing: bool,
}

impl Outlet {
    pub(super) fn new(
        line: &'static str,
        (interface, to): (Ipv4Addr, SocketAddrV4),
        counts: Arc<OutletCounts>,
    ) -> Self {
        Self { line, interface, to, counts, link: Mutex::default() }
    }

    /// A standby shows only its link's fault, since its last send may be long ago.
    pub(super) fn figures(&self, is_primary: bool) -> FeedOutlet {
        let link = self.link();
        let number = self.counts.last_error.load(Relaxed);
        let refusal = (is_primary && number != 0)
            .then(|| std::io::Error::from_raw_os_error(number).to_string());
        FeedOutlet {
            line: self.line.into(),
            to: self.to.to_string(),
            interface: self.interface.to_string(),
            packets: link.sent,
            errors: self.counts.errors.load(Relaxed) + link.dropped,
            error: link.fault.map(String::from).or(refusal),
        }
    }

    pub(super) fn health(&self, is_primary: bool) -> OutletHealth {
        let FeedOutlet { packets, error, .. } = self.figures(is_primary);
        let has_link = self.link().fault.is_none();
        OutletHealth { sent: packets, has_link, is_failing: error.is_some() }
    }

    /// The link's state, with the packets since the last call counted as sent or as dropped.
    fn link(&self) -> MutexGuard<'_, Link> {
        let mut link = self.link.lock().unwrap_or_else(PoisonError::into_inner);
        let accepted = self.counts.packets.load(Relaxed);
        if link.fault.is_some() {
            link.dropped = accepted - link.sent;
        } else {
            link.sent = accepted - link.dropped;
        }
        link
    }
}

/// Keeps the state of every outlet's link up to date, until the process ends.
pub(super) fn watch(figures: &Figures) {
    loop {
        let mut faults = BTreeMap::new();
        for outlet in figures.channels.iter().flat_map(|channel| &channel.outlets) {
            let fault = *faults.entry(outlet.interface).or_insert_with_key(|it| link_fault(*it));
            outlet.link().fault = fault;
        }
        std::thread::park_timeout(WATCH_EVERY);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standby_shows_a_dead_link_but_no_error_of_its_time_as_the_primary() {
        let own = Ipv4Addr::LOCALHOST;
        let outlet = Outlet::new("a", (own, SocketAddrV4::new(own, 9)), Arc::default());
        outlet.counts.last_error.store(libc::ENOBUFS, Relaxed);
        assert!(outlet.figures(true).error.is_some());
        assert_eq!(outlet.figures(false).error, None);
        outlet.counts.packets.store(3, Relaxed);
        outlet.link().fault = Some("no carrier");
        outlet.counts.packets.store(5, Relaxed);
        let FeedOutlet { packets, errors, error, .. } = outlet.figures(false);
        assert_eq!((packets, errors, error.as_deref()), (3, 2, Some("no carrier")));
    }
}
