//! The XDP program and its map of sockets, assembled here so that a build needs no BPF compiler.
//!
//! Invariants: a frame that does not match, or whose queue has no socket, passes to the kernel. The
//! program is detached when its link's descriptor closes.
//! Source: RFC 9669 (instructions), bpf(2).

use super::{Redirect, checked, doing};
use std::io;
use std::net::SocketAddrV4;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};

const MAP_CREATE: i32 = 0;
const MAP_UPDATE_ELEM: i32 = 2;
const MAP_DELETE_ELEM: i32 = 3;
const PROG_LOAD: i32 = 5;
const LINK_CREATE: i32 = 28;
const MAP_TYPE_XSKMAP: u32 = 17;
const PROG_TYPE_XDP: u32 = 6;
const ATTACH_XDP: u32 = 37;
const GENERIC_MODE: u32 = 1 << 1;
const DRIVER_MODE: u32 = 1 << 2;

const LOAD_8: u8 = 0x71;
const LOAD_16: u8 = 0x69;
const LOAD_32: u8 = 0x61;
const LOAD_WIDE: u8 = 0x18;
const COPY: u8 = 0xBF;
const SET: u8 = 0xB7;
const ADD: u8 = 0x07;
const AND_32: u8 = 0x54;
const JUMP_IF_ABOVE: u8 = 0x2D;
const JUMP_UNLESS_32: u8 = 0x56;
const CALL: u8 = 0x85;
const EXIT: u8 = 0x95;
const PSEUDO_MAP_FD: u8 = 1;
const REDIRECT_MAP: i32 = 51;
const XDP_PASS: i32 = 2;

const _: () = assert!(cfg!(target_endian = "little"));

/// A program that is attached to an interface.
pub(super) struct Program {
    map: OwnedFd,
    _link: OwnedFd,
    /// True if the program runs in the driver, before the kernel allocates a socket buffer.
    pub(super) is_native: bool,
}

impl Program {
    pub(super) fn attach(redirect: &Redirect, index: u32) -> io::Result<Self> {
        let map = [pair(MAP_TYPE_XSKMAP, 4), pair(4, super::QUEUES_MAX as u32)];
        let map = create(MAP_CREATE, &map)
            .map_err(doing("creating a BPF map (it needs CAP_BPF and CAP_NET_ADMIN)"))?;
        let code = assemble(redirect, &map);
        let licence = c"Apache-2.0".as_ptr() as u64;
        let load = [pair(PROG_TYPE_XDP, code.len() as u32), code.as_ptr() as u64, licence];
        let program = create(PROG_LOAD, &load).map_err(doing("loading the XDP program"))?;
        let target = pair(program.as_raw_fd() as u32, index);
        let link = |mode| create(LINK_CREATE, &[target, pair(ATTACH_XDP, mode)]);
        let native = link(DRIVER_MODE);
        let is_native = native.is_ok();
        let link = native.or_else(|_| link(GENERIC_MODE)).map_err(doing(
            "attaching the XDP program (an interface takes only one: see `ip link`)",
        ))?;
        Ok(Self { map, _link: link, is_native })
    }

    pub(super) fn insert(&self, queue: u32, socket: &OwnedFd) -> io::Result<()> {
        let fd = socket.as_raw_fd();
        let entry = [self.map.as_raw_fd() as u64, &raw const queue as u64, &raw const fd as u64];
        bpf(MAP_UPDATE_ELEM, &entry).map(drop)
    }

    /// Gives all queues back to the kernel.
    pub(super) fn clear(&self) {
        for queue in 0..super::QUEUES_MAX as u32 {
            // It fails only for a key outside the map.
            let _ = bpf(MAP_DELETE_ELEM, &[self.map.as_raw_fd() as u64, &raw const queue as u64]);
        }
    }
}

/// Registers: 1 the context, 2 the frame, 3 its end, 4 scratch.
fn assemble(redirect: &Redirect, map: &OwnedFd) -> Vec<u64> {
    let mut code = vec![instruction(LOAD_32, (2, 1), 0, 0), instruction(LOAD_32, (3, 1), 4, 0)];
    for (protocol, to) in [(libc::IPPROTO_TCP, redirect.tcp), (libc::IPPROTO_UDP, redirect.udp)] {
        code.extend(to.into_iter().flat_map(|to| rule(protocol, to, map)));
    }
    code.extend([instruction(SET, (0, 0), 0, XDP_PASS), instruction(EXIT, (0, 0), 0, 0)]);
    code
}

/// Redirects a matching frame; every jump goes to the end of the rule.
fn rule(protocol: i32, to: SocketAddrV4, map: &OwnedFd) -> Vec<u64> {
    const HEADERS_BYTES: i32 = 14 + 20 + 8;
    let big = |value: u16| i32::from(value.to_be());
    // Width, offset, mask and value of: EtherType, version and header length, fragment, protocol,
    // destination address and port.
    let fields = [
        (LOAD_16, 12, -1, big(0x0800)),
        (LOAD_8, 14, -1, 0x45),
        (LOAD_16, 20, big(0x3FFF), 0),
        (LOAD_8, 23, -1, protocol),
        (LOAD_32, 30, -1, i32::from_le_bytes(to.ip().octets())),
        (LOAD_16, 36, -1, big(to.port())),
    ];
    let mut steps =
        vec![(COPY, (4, 2), 0, 0), (ADD, (4, 0), 0, HEADERS_BYTES), (JUMP_IF_ABOVE, (4, 3), 0, 0)];
    for (load, offset, mask, value) in fields {
        steps.extend([(load, (4, 2), offset, 0), (AND_32, (4, 0), 0, mask)]);
        steps.push((JUMP_UNLESS_32, (4, 0), 0, value));
    }
    // return bpf_redirect_map(map, context->rx_queue_index, XDP_PASS)
    steps.extend([
        (LOAD_32, (2, 1), 16, 0),
        (LOAD_WIDE, (1, PSEUDO_MAP_FD), 0, map.as_raw_fd()),
        (0, (0, 0), 0, 0),
        (SET, (3, 0), 0, XDP_PASS),
        (CALL, (0, 0), 0, REDIRECT_MAP),
        (EXIT, (0, 0), 0, 0),
    ]);
    let encode = |(left, (code, registers, offset, value))| {
        let is_jump = matches!(code, JUMP_IF_ABOVE | JUMP_UNLESS_32);
        instruction(code, registers, if is_jump { left } else { offset }, value)
    };
    (0..steps.len() as u16).rev().zip(steps).map(encode).collect()
}

fn instruction(code: u8, (to, from): (u8, u8), offset: u16, value: i32) -> u64 {
    let [low, high] = offset.to_le_bytes();
    pair(u32::from_le_bytes([code, from << 4 | to, low, high]), value.cast_unsigned())
}

/// Two neighbouring 32-bit fields.
fn pair(first: u32, second: u32) -> u64 {
    u64::from(second) << 32 | u64::from(first)
}

fn create(command: i32, attributes: &[u64]) -> io::Result<OwnedFd> {
    // SAFETY: these commands return a new descriptor, which has no other owner.
    bpf(command, attributes).map(|fd| unsafe { OwnedFd::from_raw_fd(fd) })
}

/// `attributes` are the first words of `union bpf_attr`; the kernel takes the rest as zero.
fn bpf(command: i32, attributes: &[u64]) -> io::Result<i32> {
    let bytes = size_of_val(attributes);
    // SAFETY: the commands of this file only read the attributes and what they point to.
    checked(unsafe { libc::syscall(libc::SYS_bpf, command, attributes.as_ptr(), bytes) } as i32)
}
