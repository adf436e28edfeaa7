//! The XDP program and its map of sockets, assembled here so that a build needs no BPF compiler.
//!
//! Invariants: a frame passes to the kernel if it does not match, if no queue has a socket, or if
//! it belongs to a connection that the kernel has accepted. The program stays attached when this
//! process ends; the kernel takes a socket out of its map when the socket closes.
//! Source: RFC 9669 (instructions), bpf(2), bpf-helpers(7).

use super::netlink::{self, Mode, Tag};
use super::program_record::ProgramRecord;
use super::socket::{PREFIX_BYTES, wants_timestamps};
use super::{Redirect, checked, doing, failing};
use std::io;
use std::net::SocketAddrV4;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};

const MAP_CREATE: i32 = 0;
const MAP_UPDATE_ELEM: i32 = 2;
const MAP_DELETE_ELEM: i32 = 3;
const PROG_LOAD: i32 = 5;
const OBJ_GET_INFO_BY_FD: i32 = 15;
const MAP_TYPE_XSKMAP: u32 = 17;
const PROG_TYPE_XDP: u32 = 6;
/// The program accepts packets in several buffers (Linux 5.18). Drivers demand it for jumbo frames.
const XDP_HAS_FRAGS: u32 = 1 << 5;

const LOAD_8: u8 = 0x71;
const LOAD_16: u8 = 0x69;
const LOAD_32: u8 = 0x61;
const LOAD_64: u8 = 0x79;
const LOAD_WIDE: u8 = 0x18;
/// The stack is written only in whole slots of eight bytes. Without CAP_PERFMON, the verifier of
/// Linux 6.1 refuses a second store to a part of a slot.
const STORE_64: u8 = 0x7B;
const COPY: u8 = 0xBF;
const SET: u8 = 0xB7;
const ADD: u8 = 0x07;
const AND_32: u8 = 0x54;
const JUMP_IF: u8 = 0x15;
const JUMP_IF_ABOVE: u8 = 0x2D;
const JUMP_UNLESS_32: u8 = 0x56;
const CALL: u8 = 0x85;
const EXIT: u8 = 0x95;
const PSEUDO_MAP_FD: u8 = 1;
const MAP_LOOKUP_ELEM: i32 = 1;
const KTIME_GET_NS: i32 = 5;
const XDP_ADJUST_HEAD: i32 = 44;
const REDIRECT_MAP: i32 = 51;
const SK_RELEASE: i32 = 86;
const SKC_LOOKUP_TCP: i32 = 99;
const XDP_DROP: i32 = 1;
const XDP_PASS: i32 = 2;
const XDP_REDIRECT: i32 = 4;

/// The map's key after those of the queues. It holds a socket while the node wants timestamps,
/// which a node of an older release cannot read.
const TIMESTAMPS_KEY: u32 = super::QUEUES_MAX as u32;

const _: () = assert!(cfg!(target_endian = "little"));

/// An instruction: opcode, destination and source register, offset, immediate value.
type Step = (u8, (u8, u8), i16, i32);

/// A program that is attached to an interface.
pub(super) struct Program {
    map: OwnedFd,
    id: u32,
    /// The interface's index.
    index: u32,
    pub(super) mode: Mode,
    /// The kernel's reason why the driver refused the program, if the driver was asked.
    pub(super) refusal: Option<String>,
}

impl Program {
    /// `tags` are the VLAN tags of TCP and of UDP frames. The driver is asked only if `try_native`.
    /// A program in the driver that `record` knows is replaced.
    pub(super) fn attach(
        redirect: &Redirect,
        tags: &[Vec<Tag>; 2],
        index: u32,
        try_native: bool,
        record: &mut ProgramRecord,
    ) -> io::Result<Self> {
        let map = create(MAP_CREATE, [pair(MAP_TYPE_XSKMAP, 4), pair(4, TIMESTAMPS_KEY + 1)]);
        let remedy = "Give the loader CAP_BPF and CAP_NET_ADMIN";
        let map = map.map_err(failing("creating a BPF map", remedy))?;
        let program = load(&assemble(redirect, tags, &map))?;
        let id = id_of(&program)?;
        record.add(id)?;
        let earlier = netlink::program(index)?.filter(|(_, id)| record.contains(*id));
        let replaces = earlier.is_some_and(|(mode, _)| mode == Mode::Native);
        let native = try_native.then(|| netlink::attach(index, &program, Mode::Native, replaces));
        let refusal = match native.transpose() {
            Ok(Some(())) => return Ok(Self { map, id, index, mode: Mode::Native, refusal: None }),
            Ok(None) => None,
            Err(error) => Some(error.to_string()),
        };
        earlier.map_or(Ok(()), |(mode, _)| netlink::detach(index, mode))?;
        netlink::attach(index, &program, Mode::Generic, false).map_err(failing(
            "attaching the XDP program",
            "Look for another on it, above or below it (`ip link`): an interface takes only one. \
             `ip link set CARD xdp off` removes one that was left behind",
        ))?;
        Ok(Self { map, id, index, mode: Mode::Generic, refusal })
    }

    /// True if the program is still on the interface with this index, which a new interface may
    /// have got meanwhile. If the kernel cannot be asked just now, it is taken to be.
    pub(super) fn is_on(&self, index: u32) -> bool {
        let is_own = |found| found == Some((self.mode, self.id));
        index == self.index && netlink::program(index).ok().is_none_or(is_own)
    }

    pub(super) fn detach(self) {
        if netlink::program(self.index).is_ok_and(|found| found == Some((self.mode, self.id))) {
            // If this fails, the next attachment replaces the program.
            let _ = netlink::detach(self.index, self.mode);
        }
    }

    pub(super) fn insert(&self, queue: u32, socket: &OwnedFd) -> io::Result<()> {
        if queue == 0 && wants_timestamps(socket) {
            self.insert(TIMESTAMPS_KEY, socket)?;
        }
        let fd = socket.as_raw_fd();
        let entry = [self.map.as_raw_fd() as u64, &raw const queue as u64, &raw const fd as u64];
        bpf(MAP_UPDATE_ELEM, entry).map(drop)
    }

    /// Gives all queues back to the kernel.
    pub(super) fn clear(&self) {
        for queue in 0..=TIMESTAMPS_KEY {
            // It fails only for a key outside the map.
            let _ = bpf(MAP_DELETE_ELEM, [self.map.as_raw_fd() as u64, &raw const queue as u64]);
        }
    }
}

fn id_of(program: &OwnedFd) -> io::Result<u32> {
    // `struct bpf_prog_info` begins with the type and the id.
    let mut about = [0_u32; 2];
    let asked = pair(program.as_raw_fd() as u32, size_of_val(&about) as u32);
    bpf(OBJ_GET_INFO_BY_FD, [asked, &raw mut about as u64])?;
    Ok(about[1])
}

fn load(code: &[u64]) -> io::Result<OwnedFd> {
    let kind = pair(PROG_TYPE_XDP, code.len() as u32);
    let licence = c"Apache-2.0".as_ptr() as u64;
    let with =
        |flags| create(PROG_LOAD, [kind, code.as_ptr() as u64, licence, 0, 0, pair(0, flags)]);
    with(XDP_HAS_FRAGS).or_else(|_| with(0)).map_err(|error| {
        let step = "loading the XDP program";
        if error.raw_os_error() != Some(libc::EACCES) {
            return doing(step)(error);
        }
        // Before Linux commit d75e30dddf73 the verifier refused the check of a frame's length.
        failing(
            step,
            "Give the loader CAP_PERFMON, or use Linux 6.1 from October 2023 or a later one",
        )(error)
    })
}

/// Registers: 6 the context, 2 the frame, 3 its end, 4 and 7 scratch, 8 the TCP flags, 9 the action
/// for a queue without a socket, 10 the stack.
fn assemble(redirect: &Redirect, tags: &[Vec<Tag>; 2], map: &OwnedFd) -> Vec<u64> {
    let mut steps = vec![(COPY, (6, 1), 0, 0)];
    let rules = [(libc::IPPROTO_TCP, redirect.tcp), (libc::IPPROTO_UDP, redirect.udp)];
    for ((protocol, to), tags) in rules.into_iter().zip(tags) {
        steps.extend(to.into_iter().flat_map(|to| rule(protocol, to, tags, map)));
    }
    steps.extend([(SET, (0, 0), 0, XDP_PASS), (EXIT, (0, 0), 0, 0)]);
    steps.into_iter().map(instruction).collect()
}

/// The instructions that pass a matching frame to the AF_XDP socket. A failed comparison jumps to
/// the end of these instructions.
fn rule(protocol: i32, to: SocketAddrV4, tags: &[Tag], map: &OwnedFd) -> Vec<Step> {
    let big = |value: u16| i32::from(value.to_be());
    // Width, offset, mask and value of each tag's EtherType and VLAN id.
    let tag = |(at, tag): (i16, &Tag)| {
        [(LOAD_16, at, -1, big(tag.protocol)), (LOAD_16, at + 2, big(0x0FFF), big(tag.id))]
    };
    let mut fields: Vec<_> = (12..).step_by(4).zip(tags).flat_map(tag).collect();
    let ip = 14 + 4 * tags.len() as i16;
    // Likewise for EtherType, IP version and header length, fragment, protocol, address and port.
    fields.extend([
        (LOAD_16, ip - 2, -1, big(0x0800)),
        (LOAD_8, ip, -1, 0x45),
        (LOAD_16, ip + 6, big(0x3FFF), 0),
        (LOAD_8, ip + 9, -1, protocol),
        (LOAD_32, ip + 16, -1, i32::from_le_bytes(to.ip().octets())),
        (LOAD_16, ip + 22, -1, big(to.port())),
    ]);
    let is_tcp = protocol == libc::IPPROTO_TCP;
    let mut steps = vec![
        (SET, (9, 0), 0, XDP_PASS),
        (LOAD_32, (2, 6), 0, 0),
        (LOAD_32, (3, 6), 4, 0),
        (COPY, (4, 2), 0, 0),
        (ADD, (4, 0), 0, i32::from(ip) + 20 + if is_tcp { 20 } else { 8 }),
        (JUMP_IF_ABOVE, (4, 3), 0, 0),
    ];
    for (load, offset, mask, value) in fields {
        steps.extend([(load, (4, 2), offset, 0), (AND_32, (4, 0), 0, mask)]);
        steps.push((JUMP_UNLESS_32, (4, 0), 0, value));
    }
    if is_tcp {
        steps.push((LOAD_8, (8, 2), ip + 20 + 13, 0));
        steps.extend(skip_kernel_connections(ip));
        steps.extend(drop_on_new_queues(map));
    }
    // register 9 = bpf_redirect_map(map, context->rx_queue_index, register 9)
    steps.extend([
        (LOAD_32, (2, 6), 16, 0),
        (LOAD_WIDE, (1, PSEUDO_MAP_FD), 0, map.as_raw_fd()),
        (0, (0, 0), 0, 0),
        (COPY, (3, 9), 0, 0),
        (CALL, (0, 0), 0, REDIRECT_MAP),
        (COPY, (9, 0), 0, 0),
    ]);
    steps.extend(prefix_timestamp(map));
    steps.extend([(COPY, (0, 9), 0, 0), (EXIT, (0, 0), 0, 0)]);
    jump_to_end(&mut steps);
    steps
}

/// Points each jump that has no offset yet to the end of these instructions.
fn jump_to_end(steps: &mut [Step]) {
    for (left, (code, _, offset, _)) in (0..).zip(steps.iter_mut().rev()) {
        if matches!(*code, JUMP_IF | JUMP_IF_ABOVE | JUMP_UNLESS_32) && *offset == 0 {
            *offset = left;
        }
    }
}

/// The instructions that put CLOCK_MONOTONIC in front of a redirected frame, if the node asks.
/// XDP metadata would be the usual place, but some drivers and kernels lack it.
fn prefix_timestamp(map: &OwnedFd) -> Vec<Step> {
    const BYTES: i32 = PREFIX_BYTES as i32;
    let mut steps = vec![(JUMP_UNLESS_32, (9, 0), 0, XDP_REDIRECT)];
    steps.extend(look_up(map, TIMESTAMPS_KEY));
    steps.extend([
        (JUMP_IF, (0, 0), 0, 0),
        (COPY, (1, 6), 0, 0),
        (SET, (2, 0), 0, -BYTES),
        (CALL, (0, 0), 0, XDP_ADJUST_HEAD),
        (JUMP_UNLESS_32, (0, 0), 0, 0),
        (CALL, (0, 0), 0, KTIME_GET_NS),
        (LOAD_32, (2, 6), 0, 0),
        (LOAD_32, (3, 6), 4, 0),
        (COPY, (4, 2), 0, 0),
        (ADD, (4, 0), 0, BYTES),
        (JUMP_IF_ABOVE, (4, 3), 0, 0),
        (STORE_64, (2, 0), 0, 0),
        (SET, (0, 0), 0, 0),
        (STORE_64, (2, 0), 8, 0),
    ]);
    jump_to_end(&mut steps);
    steps
}

/// The instructions that set register 0 to the map's socket for `key`, or to 0 if it has none.
fn look_up(map: &OwnedFd, key: u32) -> [Step; 7] {
    [
        (SET, (4, 0), 0, key as i32),
        (STORE_64, (10, 4), -16, 0),
        (LOAD_WIDE, (1, PSEUDO_MAP_FD), 0, map.as_raw_fd()),
        (0, (0, 0), 0, 0),
        (COPY, (2, 10), 0, 0),
        (ADD, (2, 0), 0, -16),
        (CALL, (0, 0), 0, MAP_LOOKUP_ELEM),
    ]
}

/// Leaves the rule if the kernel has a connection for the segment whose IP header is at `ip`. So a
/// client that connected while AF_XDP was off keeps its connection when AF_XDP returns.
fn skip_kernel_connections(ip: i16) -> Vec<Step> {
    const TUPLE_BYTES: i32 = 12;
    const CURRENT_NAMESPACE: i32 = -1;
    /// The offset of `state` in `struct bpf_sock`, and its value for a listener.
    const STATE: i16 = 72;
    const LISTEN: i32 = 10;
    // Both addresses and both ports follow each other in the frame as in `struct bpf_sock_tuple`.
    let copy =
        |(load, at): (u8, i16)| [(load, (4, 2), ip + 12 + at, 0), (STORE_64, (10, 4), at - 16, 0)];
    let mut steps = [(LOAD_64, 0), (LOAD_32, 8)].map(copy).concat();
    steps.extend([
        (COPY, (1, 6), 0, 0),
        (COPY, (2, 10), 0, 0),
        (ADD, (2, 0), 0, -16),
        (SET, (3, 0), 0, TUPLE_BYTES),
        (SET, (4, 0), 0, CURRENT_NAMESPACE),
        (SET, (5, 0), 0, 0),
        (CALL, (0, 0), 0, SKC_LOOKUP_TCP),
        // Without a socket, skip the next four instructions.
        (JUMP_IF, (0, 0), 4, 0),
        (LOAD_32, (7, 0), STATE, 0),
        (COPY, (1, 0), 0, 0),
        (CALL, (0, 0), 0, SK_RELEASE),
        (JUMP_UNLESS_32, (7, 0), 0, LISTEN),
    ]);
    steps
}

/// The instructions that drop every segment but a SYN on a queue without a socket, while queue 0
/// has one. Such a queue was just added, and the kernel would reset the node's connections on it.
fn drop_on_new_queues(map: &OwnedFd) -> Vec<Step> {
    const SYN: i32 = 2;
    let mut steps = vec![(AND_32, (8, 0), 0, SYN), (JUMP_IF, (8, 0), 0, SYN)];
    steps.extend(look_up(map, 0));
    steps.extend([(JUMP_IF, (0, 0), 0, 0), (SET, (9, 0), 0, XDP_DROP)]);
    jump_to_end(&mut steps);
    steps
}

fn instruction((code, (to, from), offset, value): Step) -> u64 {
    let [low, high] = offset.to_le_bytes();
    pair(u32::from_le_bytes([code, from << 4 | to, low, high]), value.cast_unsigned())
}

/// Two neighbouring 32-bit fields.
fn pair(first: u32, second: u32) -> u64 {
    u64::from(second) << 32 | u64::from(first)
}

fn create<const WORDS: usize>(command: i32, attributes: [u64; WORDS]) -> io::Result<OwnedFd> {
    // SAFETY: these commands return a new descriptor, which has no other owner.
    bpf(command, attributes).map(|fd| unsafe { OwnedFd::from_raw_fd(fd) })
}

/// `attributes` are the first words of `union bpf_attr`; the kernel takes the rest as zero.
fn bpf<const WORDS: usize>(command: i32, mut attributes: [u64; WORDS]) -> io::Result<i32> {
    let at = &raw mut attributes;
    let bytes = size_of::<[u64; WORDS]>();
    // SAFETY: the commands of this file use only the attributes and the memory that they point to.
    checked(unsafe { libc::syscall(libc::SYS_bpf, command, at, bytes) } as i32)
}

#[cfg(test)]
mod tests {
    use super::super::packet_headers::{DOT1Q, Packet};
    use super::*;
    use smoltcp::wire::Ipv4Packet;

    const ORDERS: SocketAddrV4 = SocketAddrV4::new(std::net::Ipv4Addr::new(198, 18, 0, 1), 9_010);

    /// The headers of a segment to the order port, after these bytes of VLAN tags.
    fn frame(tags: &[u8]) -> Vec<u8> {
        let mut ip = Ipv4Packet::new_unchecked([0; 40]);
        ip.set_version(4);
        ip.set_header_len(20);
        ip.set_total_len(40);
        ip.set_next_header(smoltcp::wire::IpProtocol::Tcp);
        ip.set_src_addr([198, 18, 0, 2].into());
        ip.set_dst_addr(*ORDERS.ip());
        ip.fill_checksum();
        ip.payload_mut()[2..4].copy_from_slice(&ORDERS.port().to_be_bytes());
        [&[2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2][..], tags, &[8, 0], &ip.into_inner()].concat()
    }

    /// Has the kernel run the program for these tags on a frame; true if the frame is redirected.
    fn redirects(tags: &[Tag], frame: &[u8]) -> io::Result<bool> {
        const PROG_TEST_RUN: i32 = 10;
        let map = create(MAP_CREATE, [pair(MAP_TYPE_XSKMAP, 4), pair(4, 1)])?;
        let redirect = Redirect::new("", Some(ORDERS), None);
        let mut code = assemble(&redirect, &[tags.into(), Vec::new()], &map);
        // The socket map is empty, so a matching frame gets the action for a queue without a
        // socket. That action therefore shows that the frame matched.
        let no_socket = code.iter_mut().find(|it| **it == instruction((SET, (9, 0), 0, XDP_PASS)));
        *no_socket.unwrap() = instruction((SET, (9, 0), 0, XDP_DROP));
        let program = load(&code).unwrap();
        let fd = program.as_raw_fd() as u64;
        let bytes = frame.len() as u64;
        let mut run = [fd, bytes, frame.as_ptr() as u64, 0, 0];
        // SAFETY: the kernel reads the frame, and writes its results into the attributes.
        checked(unsafe { libc::syscall(libc::SYS_bpf, PROG_TEST_RUN, &raw mut run, 40) } as i32)?;
        Ok(run[0] >> 32 == XDP_DROP as u64)
    }

    #[test]
    fn no_store_writes_a_part_of_a_stack_slot() {
        let redirect = Redirect::new("", Some(ORDERS), Some(ORDERS));
        let any_file = std::fs::File::open("/dev/null").unwrap().into();
        let code = assemble(&redirect, &[Vec::new(), Vec::new()], &any_file);
        // The low three bits of an opcode are its class; classes 2 and 3 store.
        let stores: Vec<_> = code.iter().map(|it| *it as u8).filter(|it| it & 6 == 2).collect();
        assert!(!stores.is_empty() && stores.iter().all(|it| *it == STORE_64), "{stores:x?}");
    }

    #[test]
    fn only_frames_of_the_address_s_vlans_are_redirected_and_answers_repeat_their_tags() {
        if redirects(&[], &frame(&[])).is_err() {
            return eprintln!("SKIPPED: running a BPF program needs root");
        }
        let inner = Tag { protocol: DOT1Q, id: 100 };
        let outer = Tag { protocol: 0x88A8, id: 7 };
        let cases: [(&[Tag], &[u8]); 4] = [
            (&[], &[]),
            // This frame has priority 5.
            (&[inner], &[0x81, 0, 0xA0, 100]),
            (&[Tag { id: 101, ..inner }], &[0x81, 0, 0, 101]),
            (&[outer, inner], &[0x88, 0xA8, 0, 7, 0x81, 0, 0, 100]),
        ];
        for (tags, own) in cases {
            for (_, other) in cases {
                assert_eq!(redirects(tags, &frame(other)).unwrap(), own == other, "{tags:?}");
            }
            let back = [&[2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1][..], own, &[8, 0]].concat();
            assert_eq!(Packet::parse(&frame(own)).unwrap().route.header(), back);
        }
    }
}
