//! The connections that have no session yet, and which of them gives way to a new one.
//!
//! Invariants: nothing is allocated after construction.
//! Limits: each call reads one compact list, and none of the connections.

use alloc::vec::Vec;
use core::cmp::Reverse;
use core::net::IpAddr;
use gavel_types::ConnId;

/// A connection without a session. The order of the fields is that of the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PendingLogon {
    pub(super) is_spare: bool,
    pub(super) address: IpAddr,
    /// The connection's position in opening order.
    pub(super) number: u64,
    pub(super) conn: ConnId,
}

#[derive(Debug)]
pub(super) struct PendingLogons(Vec<PendingLogon>);

impl PendingLogons {
    pub(super) fn new(connections: usize) -> Self {
        Self(Vec::with_capacity(connections))
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.0.capacity() * size_of::<PendingLogon>()
    }

    pub(super) fn add(&mut self, logon: PendingLogon) {
        self.0.insert(self.0.partition_point(|it| *it < logon), logon);
    }

    pub(super) fn remove(&mut self, conn: ConnId) {
        if let Some(at) = self.0.iter().position(|it| it.conn == conn) {
            self.0.remove(at);
        }
    }

    /// Takes the oldest spare or ordinary connection of the host that has the most of that kind.
    pub(super) fn take_from_busiest_host(&mut self, is_spare: bool) -> Option<PendingLogon> {
        let (ordinary, spare) = self.0.split_at(self.0.partition_point(|it| !it.is_spare));
        let hosts = if is_spare { spare } else { ordinary }.chunk_by(|a, b| a.address == b.address);
        let oldest = hosts.max_by_key(|host| (host.len(), Reverse(host[0].number)))?[0];
        Some(self.0.remove(self.0.partition_point(|it| *it < oldest)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_connection_of_the_host_with_the_most_gives_way() {
        let mut logons = PendingLogons::new(8);
        for (number, (host, is_spare)) in
            (1..).zip([(9, false), (5, true), (2, false), (2, false), (2, false), (7, false)])
        {
            let address = [192, 0, 2, host].into();
            logons.add(PendingLogon { is_spare, address, number, conn: ConnId(number) });
        }
        logons.remove(ConnId(3));
        let taken = core::iter::from_fn(|| logons.take_from_busiest_host(false));
        assert_eq!(taken.map(|it| it.number).collect::<Vec<_>>(), [4, 1, 5, 6]);
        assert_eq!(logons.take_from_busiest_host(true).map(|it| it.number), Some(2));
    }
}
