//! One AF_XDP socket: its frame memory (UMEM) and four rings.
//!
//! Invariants: a frame belongs to the kernel from the fill or transmit ring until the receive or
//! completion ring returns it. Each ring holds all frames of its direction, so no push fails.
//! Limits: [`Frames`] of [`FRAME_BYTES`]. A longer packet arrives in several frames, or before
//! Linux 6.6 not at all.

use super::{checked, doing, failing};
use crate::clock::{monotonic, namespace_offset_ns};
use crate::kernel_shared_memory::Mapping;
use gavel_types::Nanos;
use libc::{xdp_desc, xdp_ring_offset};
use rustix::io::Errno;
use rustix::net::{SendFlags, send};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use zerocopy::FromBytes;

/// The memory of a frame. With half as much, igb and ixgbe round the space behind the kernel's
/// headroom down to 1 KiB, and lose every longer packet in zero-copy mode.
const FRAME_BYTES: usize = 4_096;
/// The least number of frames for a direction that is used.
const FRAMES_MIN: usize = 2_048;
/// Receive frames beyond those in the card's own ring: the packets that can wait for the node.
const WAITING_FRAMES: usize = 1_024;
/// The XDP program puts this many bytes in front of a packet: its timestamp, and eight zeros. The
/// zeros lie where every redirected packet has its EtherType, so no client can forge a prefix.
pub(super) const PREFIX_BYTES: usize = 16;
/// A node sets this option on its sockets to tell the loader that it reads the prefix.
const WANTS_TIMESTAMPS: (i32, i32) = (libc::SOL_SOCKET, libc::SO_TIMESTAMP);
/// Frames that one system call sends in copy mode.
const SEND_BATCH: usize = 32;

/// The numbers of a socket's frames.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Frames {
    receive: usize,
    transmit: usize,
}

impl Frames {
    /// For a queue of a card whose receive ring has `card_ring` descriptors. In zero-copy mode the
    /// driver needs a frame for each, and asks to be woken without end while it lacks one. Only
    /// queue 0 transmits.
    pub(super) fn of(queue: usize, card_ring: usize) -> Self {
        let receive = FRAMES_MIN.max(card_ring + WAITING_FRAMES);
        Self { receive, transmit: if queue == 0 { FRAMES_MIN } else { 0 } }
    }

    pub(super) fn bytes(self) -> usize {
        (self.receive + self.transmit) * FRAME_BYTES
    }
}

pub(super) struct Socket {
    fill: Ring<u64>,
    receive: Ring<xdp_desc>,
    transmit: Ring<xdp_desc>,
    completion: Ring<u64>,
    fd: Arc<OwnedFd>,
    frames: Mapping,
    /// Offsets of the transmit frames that are ours.
    free: Vec<u64>,
    counts: Frames,
    /// The arrival of the last packet that was taken.
    arrived: Nanos,
    /// What to add to a packet's timestamp, to get the time on this process's clock.
    clock_offset_ns: i64,
}

impl Socket {
    /// Sets up a socket that is not bound yet. This needs no capability.
    pub(super) fn new(fd: OwnedFd, counts: Frames) -> io::Result<Self> {
        let raw = fd.as_raw_fd();
        let bytes = counts.bytes();
        set_option(raw, WANTS_TIMESTAMPS, &1_i32).map_err(doing("asking for timestamps"))?;
        let frames = Mapping::anonymous(bytes)?;
        let region = [frames.at::<u8>(0) as u64, bytes as u64, FRAME_BYTES as u64];
        set_option(raw, (libc::SOL_XDP, libc::XDP_UMEM_REG), &region).map_err(failing(
            format!("locking {} MiB for a queue", bytes >> 20),
            "Raise the node's LimitMEMLOCK (ulimit -l)",
        ))?;
        let mut offsets = [xdp_ring_offset { producer: 0, consumer: 0, desc: 0, flags: 0 }; 4];
        let into = offsets.as_mut_ptr().cast();
        let mut length = size_of_val(&offsets) as u32;
        // SAFETY: the kernel writes at most `length` bytes, which are ours.
        checked(unsafe {
            libc::getsockopt(raw, libc::SOL_XDP, libc::XDP_MMAP_OFFSETS, into, &raw mut length)
        })?;
        const RECEIVE_RING: (i32, i64) = (libc::XDP_RX_RING, libc::XDP_PGOFF_RX_RING);
        const TRANSMIT_RING: (i32, i64) = (libc::XDP_TX_RING, libc::XDP_PGOFF_TX_RING);
        let [receive, transmit, fill, completion] = offsets;
        let fill_page = libc::XDP_UMEM_PGOFF_FILL_RING as i64;
        let completion_page = libc::XDP_UMEM_PGOFF_COMPLETION_RING as i64;
        let offset = |frame| (frame * FRAME_BYTES) as u64;
        let mut socket = Self {
            fill: Ring::new(raw, (libc::XDP_UMEM_FILL_RING, fill_page), fill, counts.receive)?,
            receive: Ring::new(raw, RECEIVE_RING, receive, counts.receive)?,
            transmit: Ring::new(raw, TRANSMIT_RING, transmit, counts.transmit)?,
            completion: Ring::new(
                raw,
                (libc::XDP_UMEM_COMPLETION_RING, completion_page),
                completion,
                counts.transmit,
            )?,
            fd: Arc::new(fd),
            frames,
            free: (counts.receive..counts.receive + counts.transmit).map(offset).collect(),
            counts,
            arrived: Nanos(0),
            clock_offset_ns: namespace_offset_ns(),
        };
        (0..counts.receive).for_each(|frame| socket.fill.push(offset(frame)));
        Ok(socket)
    }

    pub(super) fn readiness(&self) -> RawFd {
        self.fd.as_raw_fd()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.counts.bytes()
    }

    pub(super) fn descriptor(&self) -> Arc<OwnedFd> {
        Arc::clone(&self.fd)
    }

    /// If the loader has switched busy polling on, this runs the driver's receive loop on the
    /// calling thread. Otherwise it wakes the driver, if that has asked for it.
    pub(super) fn run_driver(&self) {
        // SAFETY: no memory is named. After a failure, the next call tries again.
        unsafe { libc::recv(self.readiness(), std::ptr::null_mut(), 0, libc::MSG_DONTWAIT) };
    }

    /// The first frame of the oldest received packet, and its timestamp if it has one.
    #[inline(always)]
    pub(super) fn peek(&mut self) -> Option<(&[u8], Option<Nanos>)> {
        let Some(frame) = self.receive.peek(0) else {
            if self.fill.needs_wakeup() {
                self.run_driver();
            }
            return None;
        };
        // SAFETY: the frame is ours until `take` puts it into the fill ring.
        Some(split_prefix(unsafe { self.frames.slice(frame.addr as usize, frame.len as usize) }))
    }

    /// The number of received frames.
    #[inline(always)]
    pub(super) fn received(&self) -> usize {
        self.receive.len()
    }

    /// The received frame behind `nth` others, without its timestamp.
    #[inline(always)]
    pub(super) fn waiting(&mut self, nth: usize) -> Option<&[u8]> {
        let frame = self.receive.peek(nth)?;
        // SAFETY: the frame is ours until `take` puts it into the fill ring.
        Some(split_prefix(unsafe { self.frames.slice(frame.addr as usize, frame.len as usize) }).0)
    }

    /// True if a frame is queued that needs another [`Socket::flush`].
    #[inline(always)]
    pub(super) fn has_unsent(&self) -> bool {
        self.transmit.len() > 0 && self.transmit.needs_wakeup()
    }

    /// Moves the oldest packet into `into`, which is left empty if its capacity is too small.
    /// Returns its arrival, which is later than that of the packet before; `None` if the packet's
    /// last frame is not there yet.
    pub(super) fn take(&mut self, into: &mut Vec<u8>) -> Option<Nanos> {
        let mut frames = (0..).map_while(|nth| self.receive.peek(nth));
        let last = frames.position(|frame| frame.options & libc::XDP_PKT_CONTD == 0)?;
        into.clear();
        let mut fits = true;
        for nth in 0..=last {
            let frame = self.receive.pop().expect("the packet's frames were counted");
            // SAFETY: the frame is ours until it is in the fill ring.
            let mut bytes = &*unsafe { self.frames.slice(frame.addr as usize, frame.len as usize) };
            if nth == 0 {
                let (packet, timestamp) = split_prefix(bytes);
                let now = monotonic();
                let timestamp =
                    timestamp.map(|it| it.0.saturating_add_signed(self.clock_offset_ns));
                let arrived = timestamp.map_or(now, |timestamp| Nanos(timestamp).min(now));
                self.arrived = arrived.max(Nanos(self.arrived.0 + 1));
                bytes = packet;
            }
            fits &= bytes.len() <= into.capacity() - into.len();
            if fits {
                into.extend_from_slice(bytes);
            } else {
                into.clear();
            }
            self.fill.push(frame.addr & !(FRAME_BYTES as u64 - 1));
        }
        Some(self.arrived)
    }

    #[inline]
    pub(super) fn can_transmit(&mut self) -> bool {
        while let Some(offset) = self.completion.pop() {
            self.free.push(offset);
        }
        !self.free.is_empty()
    }

    /// True if the card has sent every frame that was queued.
    pub(super) fn has_sent_all(&mut self) -> bool {
        self.can_transmit() && self.free.len() == self.counts.transmit
    }

    /// Queues a frame, after [`Socket::can_transmit`].
    pub(super) fn transmit<R>(&mut self, bytes: usize, write: impl FnOnce(&mut [u8]) -> R) -> R {
        assert!(bytes <= FRAME_BYTES, "a packet fits in a frame");
        let addr = self.free.pop().expect("the caller has checked for a free frame");
        // SAFETY: a free frame is in no ring.
        let written = write(unsafe { self.frames.slice(addr as usize, bytes) });
        self.transmit.push(xdp_desc { addr, len: bytes as u32, options: 0 });
        written
    }

    /// Has the kernel send what is queued. What it does not take waits for the next call.
    pub(super) fn flush(&mut self) {
        for _ in 0..self.transmit.len().div_ceil(SEND_BATCH) {
            if !self.transmit.needs_wakeup() {
                continue;
            }
            // The interface is down or gone, so further calls would fail too.
            if let Err(Errno::NETDOWN | Errno::NXIO) = send(&self.fd, &[], SendFlags::DONTWAIT) {
                break;
            }
        }
    }
}

/// Separates a packet's first frame from the timestamp in front of it.
#[inline(always)]
fn split_prefix(frame: &[u8]) -> (&[u8], Option<Nanos>) {
    match <[u64; PREFIX_BYTES / 8]>::read_from_prefix(frame) {
        Ok(([timestamp, 0], packet)) => (packet, Some(Nanos(timestamp))),
        _ => (frame, None),
    }
}

/// True if the node that has set this socket up reads timestamps in front of its packets.
pub(super) fn wants_timestamps(socket: &OwnedFd) -> bool {
    option(socket, WANTS_TIMESTAMPS) != 0
}

/// The value of a socket option that is an integer; 0 if the kernel lacks it.
pub(super) fn option(socket: &OwnedFd, (level, option): (i32, i32)) -> i32 {
    let mut value = 0_i32;
    let mut length = size_of_val(&value) as u32;
    let into = (&raw mut value).cast();
    // SAFETY: the kernel writes at most `length` bytes, which are ours.
    unsafe { libc::getsockopt(socket.as_raw_fd(), level, option, into, &raw mut length) };
    value
}

/// A ring shared with the kernel. This process is either its only producer or its only consumer.
struct Ring<T> {
    /// The pointers lie in this memory.
    _memory: Mapping,
    producer: *mut u32,
    consumer: *mut u32,
    flags: *mut u32,
    entries: *mut T,
    /// The number of entries, a power of two, less one.
    mask: usize,
}

// SAFETY: the pointers belong to the mapping, which any thread may use.
unsafe impl<T: Send> Send for Ring<T> {}

impl<T: Copy> Ring<T> {
    /// A ring that holds `frames`. `option` makes it, and `page` is where it is mapped from.
    fn new(
        fd: RawFd,
        (option, page): (i32, i64),
        offsets: xdp_ring_offset,
        frames: usize,
    ) -> io::Result<Self> {
        let size = frames.next_power_of_two();
        set_option(fd, (libc::SOL_XDP, option), &(size as u32))
            .map_err(doing("creating a ring"))?;
        let memory = Mapping::of(fd, page, offsets.desc as usize + size * size_of::<T>());
        let memory = memory.map_err(doing("mapping a ring"))?;
        Ok(Self {
            producer: memory.at(offsets.producer as usize),
            consumer: memory.at(offsets.consumer as usize),
            flags: memory.at(offsets.flags as usize),
            entries: memory.at(offsets.desc as usize),
            mask: size - 1,
            _memory: memory,
        })
    }

    /// One of the ring's own three words.
    #[inline(always)]
    fn word(&self, word: *mut u32) -> &AtomicU32 {
        // SAFETY: it is mapped while `self` lives, and the kernel accesses it atomically too.
        unsafe { AtomicU32::from_ptr(word) }
    }

    #[inline(always)]
    fn load(&self, word: *mut u32) -> u32 {
        self.word(word).load(Ordering::Acquire)
    }

    #[inline(always)]
    fn advance(&mut self, cursor: *mut u32) {
        self.word(cursor).store(self.load(cursor).wrapping_add(1), Ordering::Release);
    }

    #[inline(always)]
    fn entry(&self, cursor: *mut u32, ahead: usize) -> *mut T {
        self.entries.wrapping_add((self.load(cursor) as usize + ahead) & self.mask)
    }

    #[inline(always)]
    fn len(&self) -> usize {
        self.load(self.producer).wrapping_sub(self.load(self.consumer)) as usize
    }

    #[inline(always)]
    fn needs_wakeup(&self) -> bool {
        self.load(self.flags) & libc::XDP_RING_NEED_WAKEUP != 0
    }

    #[inline(always)]
    fn push(&mut self, entry: T) {
        // SAFETY: we hold one of the ring's frames, so the kernel has read this entry's last value.
        unsafe { self.entry(self.producer, 0).write(entry) };
        self.advance(self.producer);
    }

    #[inline(always)]
    fn peek(&self, nth: usize) -> Option<T> {
        // SAFETY: the kernel has published the entry and leaves it until the consumer advances.
        (self.len() > nth).then(|| unsafe { self.entry(self.consumer, nth).read() })
    }

    #[inline(always)]
    fn pop(&mut self) -> Option<T> {
        self.peek(0).inspect(|_| self.advance(self.consumer))
    }
}

pub(crate) fn set_option<T>(fd: RawFd, (level, option): (i32, i32), value: &T) -> io::Result<()> {
    let at = std::ptr::from_ref(value).cast();
    let bytes = size_of::<T>() as u32;
    // SAFETY: the kernel reads the value, which is borrowed for the call.
    checked(unsafe { libc::setsockopt(fd, level, option, at, bytes) }).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_queue_has_more_frames_than_the_cards_ring_and_only_the_first_transmits() {
        for card_ring in [0, 256, 2_048, 4_096, 8_160] {
            let [first, second] = [0, 1].map(|queue| Frames::of(queue, card_ring));
            assert!(first.receive >= card_ring + WAITING_FRAMES, "{card_ring}");
            assert_eq!([second.receive, second.transmit], [first.receive, 0]);
        }
    }
}
