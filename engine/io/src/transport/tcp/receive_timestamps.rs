//! Reads a kernel socket, and finds out when the bytes arrived.
//!
//! Inputs -> outputs: the receive timestamps of a read (UTC) -> an arrival on CLOCK_MONOTONIC.
//! Invariants: bytes never count as earlier than the moment at which they and all earlier bytes of
//! their connection were there. Where a timestamp may say less, the time of the read counts.
//! Limits: a read has one timestamp, that of its last segment; [`CARD_DELAY_NS_MAX`].
//! Source: Linux, Documentation/networking/timestamping.rst and net/ipv4/tcp_input.c.

use crate::clock::{has_utc_offset, monotonic, utc_offset_ns};
use crate::xdp::set_option;
use gavel_types::Nanos;
use std::io;
use std::os::fd::RawFd;
use zerocopy::{FromBytes, FromZeros};

const SECOND_NS: u64 = 1_000_000_000;
/// The longest way from the card to the kernel. Beyond it the card's clock is taken to be wrong.
const CARD_DELAY_NS_MAX: u64 = 1_000_000;
/// PTP keeps a card's clock on TAI, which is ahead of UTC by whole seconds, and by fewer than this.
const TAI_OFFSET_NS_MAX: u64 = 60 * SECOND_NS;
const TCP_ESTABLISHED: u8 = 1;

/// The control message SCM_TIMESTAMPING with its header. Each time is seconds and nanoseconds of
/// UTC, or zero if it was not taken.
#[derive(Clone, Copy, Debug, FromBytes)]
#[repr(C)]
pub(super) struct Timestamps {
    header: [u64; 2],
    kernel: [u64; 2],
    unused: [u64; 2],
    card: [u64; 2],
}

/// The outcome of reading a socket.
#[derive(Clone, Copy, Debug)]
pub(super) enum Read {
    Bytes(usize, Timestamps),
    Empty,
    Closed,
}

/// Has the kernel take timestamps for the connections that `listener` accepts from now on.
pub(super) fn enable(listener: RawFd, uses_card: bool) -> io::Result<()> {
    let mut flags = libc::SOF_TIMESTAMPING_RX_SOFTWARE | libc::SOF_TIMESTAMPING_SOFTWARE;
    if uses_card {
        flags |= libc::SOF_TIMESTAMPING_RX_HARDWARE | libc::SOF_TIMESTAMPING_RAW_HARDWARE;
    }
    set_option(listener, (libc::SOL_SOCKET, libc::SO_TIMESTAMPING), &flags)
}

/// A message header that asks for [`Timestamps`], and names no memory yet.
pub(super) fn message_header() -> libc::msghdr {
    // SAFETY: all zeros is a valid header.
    let mut header: libc::msghdr = unsafe { std::mem::zeroed() };
    header.msg_controllen = size_of::<Timestamps>() as _;
    header
}

pub(super) fn receive(fd: RawFd, into: &mut [u8]) -> Read {
    let mut timestamps = Timestamps::new_zeroed();
    let mut buffer = libc::iovec { iov_base: into.as_mut_ptr().cast(), iov_len: into.len() };
    let mut header = message_header();
    header.msg_iov = &raw mut buffer;
    header.msg_iovlen = 1;
    header.msg_control = (&raw mut timestamps).cast();
    // SAFETY: the kernel writes to the header and to the memory that it names, which is all ours.
    // libc's own wrapper is a cancellation point, which costs two locked instructions.
    let got = unsafe { libc::syscall(libc::SYS_recvmsg, fd, &raw mut header, libc::MSG_DONTWAIT) };
    match usize::try_from(got) {
        Ok(0) => Read::Closed,
        Ok(bytes) => Read::Bytes(bytes, timestamps),
        Err(_) => match io::Error::last_os_error().raw_os_error() {
            Some(libc::EAGAIN | libc::EINTR) => Read::Empty,
            _ => Read::Closed,
        },
    }
}

fn nanoseconds([seconds, ns]: [u64; 2]) -> u64 {
    seconds.wrapping_mul(SECOND_NS).wrapping_add(ns)
}

impl Timestamps {
    /// How much earlier than the kernel the card saw the segment, if its timestamp is plausible.
    pub(super) fn card_delay_ns(&self) -> Option<u64> {
        let card = Some(nanoseconds(self.card)).filter(|card| *card > 0)?;
        let behind = (nanoseconds(self.kernel) + TAI_OFFSET_NS_MAX).checked_sub(card)?;
        let delay = behind % SECOND_NS;
        (behind - delay <= TAI_OFFSET_NS_MAX && delay <= CARD_DELAY_NS_MAX).then_some(delay)
    }
}

/// Converts between UTC and CLOCK_MONOTONIC, so that setting the clock changes no order's place.
#[derive(Debug)]
pub(super) struct ArrivalClock {
    /// UTC minus the monotonic time, modulo 2^64.
    offset_ns: u64,
    /// Since when `offset_ns` is known to hold.
    offset_since: Nanos,
}

impl ArrivalClock {
    pub(super) fn new() -> Self {
        Self { offset_ns: utc_offset_ns(), offset_since: monotonic() }
    }

    /// Reads the monotonic time, and notices whether UTC has been set.
    #[inline]
    pub(super) fn now(&mut self) -> Nanos {
        if !has_utc_offset(self.offset_ns) {
            *self = Self::new();
        }
        monotonic()
    }

    #[inline]
    pub(super) fn utc_of(&self, arrival: Nanos) -> Nanos {
        Nanos(arrival.0.wrapping_add(self.offset_ns))
    }

    /// The arrival of bytes that were read at `now`. Only timestamps after `trusted_after` count.
    fn arrival(&self, timestamps: &Timestamps, trusted_after: Nanos, now: Nanos) -> Nanos {
        let kernel = Nanos(nanoseconds(timestamps.kernel).wrapping_sub(self.offset_ns));
        if kernel <= trusted_after.max(self.offset_since) || kernel > now {
            return now;
        }
        Nanos(kernel.0.saturating_sub(timestamps.card_delay_ns().unwrap_or(0)))
    }
}

/// What is known of the incoming half of one connection.
///
/// A segment that arrives beyond a gap keeps its timestamp while it waits for the gap to be filled.
/// A firm could so send the end of an order early, and the price when it knows it. The kernel
/// counts such segments, and no timestamp from before the last rise of that count is trusted.
///
/// That count costs a system call for each read. Nothing cheaper shows a gap: the timestamp of a
/// read is that of its last bytes, and a socket becomes ready with its first.
#[derive(Debug, Default)]
pub(super) struct Stream {
    read_bytes: u64,
    /// The bytes that had arrived in order when the kernel was last asked.
    received_bytes: u64,
    out_of_order_segments: u32,
    trusted_after: Nanos,
    /// The socket has neither bytes nor an end to report until its next readiness event.
    pub(super) is_drained: bool,
}

impl Stream {
    /// Notes a read from `fd` that has just returned, and gives the arrival of its last byte.
    pub(super) fn on_read(
        &mut self,
        fd: RawFd,
        bytes: usize,
        timestamps: &Timestamps,
        (clock, tcp_info): (&mut ArrivalClock, &mut TcpInfo),
    ) -> Nanos {
        self.read_bytes += bytes as u64;
        // The kernel's last answer covers the bytes that had arrived by then.
        let tcp = (self.read_bytes >= self.received_bytes).then(|| tcp_info.of(fd));
        let now = clock.now();
        if let Some(tcp) = tcp {
            self.received_bytes = tcp.tcpi_bytes_received;
            self.is_drained =
                tcp.tcpi_state == TCP_ESTABLISHED && self.received_bytes == self.read_bytes;
            if tcp.tcpi_rcv_ooopack != self.out_of_order_segments {
                self.out_of_order_segments = tcp.tcpi_rcv_ooopack;
                self.trusted_after = now;
            }
        }
        clock.arrival(timestamps, self.trusted_after, now)
    }
}

/// The buffer for the kernel's counters of a connection. Those that it does not have stay zero.
pub(super) struct TcpInfo(libc::tcp_info);

impl TcpInfo {
    pub(super) fn new() -> Self {
        // SAFETY: the structure holds only integers.
        Self(unsafe { std::mem::zeroed() })
    }

    #[inline]
    fn of(&mut self, fd: RawFd) -> &libc::tcp_info {
        let mut length = size_of_val(&self.0) as libc::socklen_t;
        let into = (&raw mut self.0).cast();
        // SAFETY: the kernel writes at most `length` bytes, which are ours.
        let failed = unsafe {
            libc::getsockopt(fd, libc::IPPROTO_TCP, libc::TCP_INFO, into, &raw mut length)
        };
        if failed != 0 {
            *self = Self::new();
        }
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EPOCH_S: u64 = 1_800_000_000;
    const NOW: u64 = 9_000_000;

    /// The arrival for these timestamps, on a clock that was last set at the monotonic time 1,000.
    fn arrival(kernel: [u64; 2], card: [u64; 2]) -> u64 {
        let clock = ArrivalClock { offset_ns: EPOCH_S * SECOND_NS, offset_since: Nanos(1_000) };
        let timestamps = Timestamps { kernel, card, ..Timestamps::new_zeroed() };
        clock.arrival(&timestamps, Nanos(0), Nanos(NOW)).0
    }

    #[test]
    fn the_cards_timestamp_counts_if_its_clock_follows_utc_or_tai() {
        let kernel = [EPOCH_S, 5_000_000];
        assert_eq!(arrival(kernel, [EPOCH_S, 4_997_000]), 4_997_000);
        assert_eq!(arrival(kernel, [EPOCH_S + 37, 4_997_000]), 4_997_000);
        let wrong = [
            [0, 0],
            [EPOCH_S, 5_000_001],
            [EPOCH_S, 3_000_000],
            [EPOCH_S - 1, 4_997_000],
            [EPOCH_S + 3_600, 4_997_000],
        ];
        for card in wrong {
            assert_eq!(arrival(kernel, card), 5_000_000, "{card:?}");
        }
    }

    #[test]
    fn without_a_timestamp_or_with_one_from_before_a_clock_step_the_read_counts() {
        for kernel in [[0, 0], [EPOCH_S, 999], [EPOCH_S - 5, 2_000], [EPOCH_S + 5, 2_000]] {
            assert_eq!(arrival(kernel, [0, 0]), NOW, "{kernel:?}");
        }
    }
}
