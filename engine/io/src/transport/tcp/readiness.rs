//! Chooses the connections to read. The few busy ones are read every round; all others are left to
//! epoll.
//!
//! Inputs -> outputs: reads and their outcomes in; the connections to read next out.
//! Invariants: a connection is *dry* once a read has returned no data since its last epoll event.
//! Only dry connections are left to edge-triggered epoll, so no data is ever overlooked.
//! Limits: [`BUSY_MAX`] busy connections.
//! Not here: system calls.
//!
//! Reading a busy connection every round saves the extra read that must otherwise confirm that a
//! socket is empty. Epoll is still asked each round: otherwise a quiet client's order would wait
//! behind later ones of busy clients.

use gavel_types::{ConnId, Nanos};

/// Most connections read each round.
pub(super) const BUSY_MAX: usize = 4;

/// How long a connection counts as busy after it received bytes: longer than the pauses within a
/// burst, shorter than a human's pauses.
pub(super) const BUSY_NS: u64 = 1_000_000;

/// With io_uring or AF_XDP, epoll is polled only once in this many rounds.
pub(super) const EPOLL_EVERY: u32 = 16;

#[derive(Clone, Copy, Debug)]
struct Busy {
    conn: ConnId,
    last_bytes: Nanos,
    dry: bool,
}

/// The busy connections and the present round over them.
#[derive(Debug, Default)]
pub(super) struct Readiness {
    busy: [Option<Busy>; BUSY_MAX],
    cursor: usize,
    rounds: u32,
}

impl Readiness {
    /// The next busy connection of this round; `None` when the round is over.
    pub(super) fn next(&mut self, now: Nanos) -> Option<ConnId> {
        while self.cursor < BUSY_MAX {
            let place = &mut self.busy[self.cursor];
            self.cursor += 1;
            let Some(busy) = place else { continue };
            if busy.dry && now.since(busy.last_bytes) >= BUSY_NS {
                *place = None;
                continue;
            }
            return Some(busy.conn);
        }
        None
    }

    /// Begins a round, and returns true if epoll is to be polled in it. `has_rings` means that
    /// io_uring or AF_XDP delivers most data.
    pub(super) fn begin_round(&mut self, has_rings: bool) -> bool {
        self.cursor = 0;
        self.rounds = self.rounds.wrapping_add(1);
        !has_rings || self.rounds.is_multiple_of(EPOLL_EVERY)
    }

    /// Records a read that returned bytes; `short` if it did not fill the buffer. Returns true if
    /// the socket need not be read again this round: it is empty, and the next round reads it
    /// anyway.
    pub(super) fn bytes(&mut self, conn: ConnId, short: bool, now: Nanos) -> bool {
        let busy = Busy { conn, last_bytes: now, dry: false };
        let Some(place) = self.place_of(conn).or_else(|| self.place_for_another(now)) else {
            return false;
        };
        self.busy[place] = Some(busy);
        short
    }

    /// Records a read that returned no data.
    pub(super) fn dry(&mut self, conn: ConnId) {
        if let Some(place) = self.place_of(conn)
            && let Some(busy) = &mut self.busy[place]
        {
            busy.dry = true;
        }
    }

    /// Forgets a connection that is closed or will deliver no more bytes.
    pub(super) fn forget(&mut self, conn: ConnId) {
        if let Some(place) = self.place_of(conn) {
            self.busy[place] = None;
        }
    }

    fn place_of(&self, conn: ConnId) -> Option<usize> {
        self.busy.iter().position(|b| b.is_some_and(|b| b.conn == conn))
    }

    /// A free place, or one whose connection is dry and has been quiet for long.
    fn place_for_another(&self, now: Nanos) -> Option<usize> {
        let usable =
            |b: &Option<Busy>| b.is_none_or(|b| b.dry && now.since(b.last_bytes) >= BUSY_NS);
        self.busy.iter().position(usable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: ConnId = ConnId(1 << 32);

    fn round(readiness: &mut Readiness, now: u64) -> (bool, Vec<ConnId>) {
        let epoll = readiness.begin_round(false);
        (epoll, std::iter::from_fn(|| readiness.next(Nanos(now))).collect())
    }

    #[test]
    fn with_nobody_busy_every_round_asks_epoll() {
        let mut readiness = Readiness::default();
        for now in 0..40 {
            assert_eq!(round(&mut readiness, now), (true, vec![]));
        }
    }

    #[test]
    fn a_busy_connection_is_read_each_round_and_does_not_delay_the_others() {
        let mut readiness = Readiness::default();
        assert!(readiness.bytes(A, true, Nanos(0)), "a short read emptied the socket");
        assert!(!readiness.bytes(A, false, Nanos(0)), "a full one did not");
        let rounds = (0..64).map(|_| round(&mut readiness, 0));
        let asked = rounds.filter(|(epoll, read)| {
            assert_eq!(read, &[A]);
            *epoll
        });
        assert_eq!(asked.count(), 64);
    }

    #[test]
    fn a_quiet_connection_goes_back_to_epoll_only_when_it_is_dry() {
        let mut readiness = Readiness::default();
        readiness.bytes(A, true, Nanos(0));
        assert_eq!(round(&mut readiness, 10 * BUSY_NS).1, [A], "a FIN may hide behind the bytes");
        readiness.dry(A);
        assert_eq!(round(&mut readiness, BUSY_NS - 1).1, [A], "still warm");
        assert_eq!(round(&mut readiness, BUSY_NS).1, []);
    }

    #[test]
    fn when_all_places_are_taken_the_next_must_be_read_until_it_is_dry() {
        let mut readiness = Readiness::default();
        for i in 0..BUSY_MAX as u64 {
            assert!(readiness.bytes(ConnId(100 + i), true, Nanos(0)));
        }
        assert!(!readiness.bytes(A, true, Nanos(1)));
        assert!(!readiness.bytes(A, true, Nanos(9 * BUSY_NS)), "quiet, but none of them is dry");
        readiness.dry(ConnId(103));
        assert!(!readiness.bytes(A, true, Nanos(1)), "a dry one is still busy");
        assert!(readiness.bytes(A, true, Nanos(BUSY_NS)), "now it gives way");
        assert!(round(&mut readiness, BUSY_NS).1.contains(&A));
        readiness.forget(A);
        assert!(!round(&mut readiness, BUSY_NS).1.contains(&A));
    }
}
