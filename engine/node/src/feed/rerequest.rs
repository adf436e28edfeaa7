//! The MoldUDP64 re-request server of one channel.
//!
//! Invariants: a request gets one packet at most, and none from outside `feed.networks`:
//! a forged source could otherwise turn the server against a third party.
//! Limits: each client address may send `feed.requests_per_s` requests a second, on average.

use super::Channel;
use gavel_config::FeedSettings;
use gavel_pipeline::Rerequest;
use gavel_replication::ReadIndex;
use gavel_wire::feed::mold::{HEADER_BYTES, PacketWriter};
use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

pub(super) const OUTCOMES: [&str; 6] =
    ["answered", "too_old", "unknown", "malformed", "limited", "refused"];

/// A client may send in one burst as many requests as its rate allows in this time.
const BURST: Duration = Duration::from_millis(100);
/// Most clients whose request rate is tracked at once. Requests of further clients are dropped.
const CLIENTS_MAX: usize = 65_536;

/// The server yields the CPU after this many requests.
const REQUESTS_PER_TURN: u64 = 32;

/// Limits the rate of each client's requests.
struct Allowances {
    interval: Duration,
    /// By client: when its requests so far would have ended, if sent at exactly the allowed rate.
    spent: HashMap<Ipv4Addr, Instant>,
    swept: Instant,
}

impl Allowances {
    fn new(per_s: u32, now: Instant) -> Self {
        Self { interval: Duration::from_secs(1) / per_s, spent: HashMap::new(), swept: now }
    }

    /// Counts a request of `client`. False if the request must be dropped.
    fn take(&mut self, client: Ipv4Addr, now: Instant) -> bool {
        if now > self.swept + 10 * BURST {
            self.spent.retain(|_, until| *until > now);
            self.swept = now;
        }
        if self.spent.len() >= CLIENTS_MAX && !self.spent.contains_key(&client) {
            return false;
        }
        let until = self.spent.entry(client).or_insert(now);
        let is_allowed = *until < now + BURST;
        if is_allowed {
            *until = now.max(*until) + self.interval;
        }
        is_allowed
    }
}

/// Answers requests until the process ends.
pub(super) fn serve(
    socket: &UdpSocket,
    channel: &Channel,
    settings: &FeedSettings,
    reads: &ReadIndex,
) {
    let mut allowances = Allowances::new(settings.requests_per_s, Instant::now());
    // One byte more than a request, so that a longer datagram is not taken for one.
    let mut request = [0; HEADER_BYTES + 1];
    let mut packet = PacketWriter::default();
    for served in 1..=u64::MAX {
        let Ok((len, SocketAddr::V4(from))) = socket.recv_from(&mut request) else { continue };
        let outcome = if !settings.serves(*from.ip()) {
            "refused"
        } else if !allowances.take(*from.ip(), Instant::now()) {
            "limited"
        } else if reads.is_superseded() {
            "unknown"
        } else {
            match channel.history.answer(&request[..len], &mut packet) {
                Rerequest::Answered => "answered",
                Rerequest::TooOld => "too_old",
                Rerequest::Unknown => "unknown",
                Rerequest::Malformed => "malformed",
            }
        };
        channel.requests.count(outcome);
        if matches!(outcome, "answered" | "too_old") {
            // Drop the answer if the socket's buffer is full: waiting would delay all clients.
            let _ = rustix::net::sendto(
                socket,
                packet.finish(),
                rustix::net::SendFlags::DONTWAIT,
                &from,
            );
        }
        // Yield, or a tile on this CPU would have to wait for the next scheduler tick.
        if served.is_multiple_of(REQUESTS_PER_TURN) {
            std::thread::yield_now();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_client_that_floods_uses_up_only_its_own_allowance() {
        let now = Instant::now();
        let [greedy, other] = [1, 2].map(|host| Ipv4Addr::new(10, 0, 0, host));
        let mut allowances = Allowances::new(1_000, now);
        let mut taken = |client, ms| {
            (0..500).filter(|_| allowances.take(client, now + Duration::from_millis(ms))).count()
        };
        assert_eq!([taken(greedy, 0), taken(other, 0), taken(greedy, 7)], [100, 100, 7]);
        assert_eq!(taken(greedy, 5_000), 100);
        assert_eq!(allowances.spent.len(), 1, "an idle client is forgotten");
    }
}
