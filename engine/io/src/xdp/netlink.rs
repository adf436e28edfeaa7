//! The interfaces of the calling thread's network namespace: how they are stacked, their XDP
//! programs and their interrupts. sysfs shows the namespace in which it was mounted instead.
//!
//! Limits: [`ATTEMPTS`], [`DATAGRAM_BYTES`], [`REASON_CHARS`].
//! Source: rtnetlink(7), linux/if_link.h, linux/netdev.h.

use super::socket::set_option;
use rustix::io::retry_on_intr;
use rustix::net::{
    AddressFamily, Protocol, RecvFlags, SendFlags, SocketFlags, SocketType, netlink,
};
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};

/// The most tries of a netlink dump (a listing), which fails if interfaces change during it.
const ATTEMPTS: usize = 8;
/// The size of the receive buffer. The kernel puts at most 32 KiB of a dump into one datagram.
const DATAGRAM_BYTES: usize = 64 << 10;
/// A driver's error message is cut to this length, to fit into the loader's answer to the node.
const REASON_CHARS: usize = 120;

/// The sizes of `nlmsghdr`, `ifinfomsg` and `ifaddrmsg`.
const HEADER_BYTES: usize = 16;
const LINK_BYTES: usize = 16;
const ADDRESS_BYTES: usize = 8;

const IFLA_VLAN_ID: u16 = 1;
const IFLA_VLAN_PROTOCOL: u16 = 5;
const IFLA_XDP_FD: u16 = 1;
const IFLA_XDP_FLAGS: u16 = 3;
const IFLA_XDP_DRV_PROG_ID: u16 = 5;
const IFLA_XDP_SKB_PROG_ID: u16 = 6;
const XDP_FLAGS_UPDATE_IF_NOEXIST: u32 = 1;
const NLMSGERR_ATTR_MSG: u16 = 1;
const NETDEV_CMD_NAPI_SET: u8 = 14;
const NETDEV_A_NAPI_ID: u16 = 2;
const NETDEV_A_NAPI_DEFER_HARD_IRQS: u16 = 5;
const NETDEV_A_NAPI_GRO_FLUSH_TIMEOUT: u16 = 6;

/// Where an XDP program runs. The values are the kernel's flags.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// In the kernel, before its IP stack.
    Generic = 1 << 1,
    /// In the driver, before the kernel allocates a socket buffer.
    Native = 1 << 2,
}

/// How long a receive queue's interrupt stays off after a poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Deferral {
    /// The polls without a packet after which the interrupt is switched on again.
    pub(super) empty_polls: u32,
    /// The time after which a timer polls, if no thread has.
    pub(super) timeout_ns: u32,
}

/// A VLAN tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Tag {
    /// The EtherType: 0x8100 for 802.1Q, 0x88A8 for 802.1ad.
    pub(super) protocol: u16,
    pub(super) id: u16,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Interface {
    pub(super) index: u32,
    pub(super) name: String,
    /// The type as `ip link add` names it, such as "bond"; empty for a card and for loopback.
    pub(super) kind: String,
    pub(super) is_ethernet: bool,
    pub(super) is_loopback: bool,
    /// True if the interface is up and has a carrier.
    pub(super) is_up: bool,
    pub(super) mtu: usize,
    /// The receive queues that the kernel has allocated. A card may use fewer.
    pub(super) queues: usize,
    /// The interface that a VLAN or a macvlan lies on, if it is in this namespace.
    pub(super) parent: Option<u32>,
    /// The bond, bridge or VRF of which this interface is a member.
    pub(super) master: Option<u32>,
    /// The tag of a VLAN interface.
    pub(super) tag: Option<Tag>,
    pub(super) addresses: Vec<Ipv4Addr>,
}

pub(super) fn interfaces() -> io::Result<Vec<Interface>> {
    // Statistics are left out, because some drivers ask the card's firmware for them.
    let filter = encode(libc::IFLA_EXT_MASK, &libc::RTEXT_FILTER_SKIP_STATS.to_ne_bytes());
    let links = dump(libc::RTM_GETLINK, &[&[0; LINK_BYTES][..], &filter].concat())?;
    let mut interfaces: Vec<_> = links.iter().filter_map(|link| interface(link)).collect();
    let request = [libc::AF_INET as u8, 0, 0, 0, 0, 0, 0, 0];
    for (index, address) in dump(libc::RTM_GETADDR, &request)?.iter().filter_map(|it| address(it)) {
        if let Some(holder) = interfaces.iter_mut().find(|it| it.index == index) {
            holder.addresses.push(address);
        }
    }
    Ok(interfaces)
}

/// The mode and the id of the XDP program on an interface, if it has one.
pub(super) fn program(index: u32) -> io::Result<Option<(Mode, u32)>> {
    let filter = encode(libc::IFLA_EXT_MASK, &libc::RTEXT_FILTER_SKIP_STATS.to_ne_bytes());
    let answer = ask(None, libc::RTM_GETLINK, &about_link(index, &filter))?;
    let xdp = answer.get(LINK_BYTES..).and_then(|all| attribute(all, libc::IFLA_XDP));
    let modes = [(Mode::Native, IFLA_XDP_DRV_PROG_ID), (Mode::Generic, IFLA_XDP_SKB_PROG_ID)];
    Ok(modes.into_iter().find_map(|(mode, name)| Some((mode, u32_at(attribute(xdp?, name)?, 0)?))))
}

/// Attaches a program, which stays when this process ends. If the interface has one already, that
/// is an error unless `replaces` is set.
pub(super) fn attach(index: u32, program: &OwnedFd, mode: Mode, replaces: bool) -> io::Result<()> {
    let condition = if replaces { 0 } else { XDP_FLAGS_UPDATE_IF_NOEXIST };
    set_program(index, program.as_raw_fd(), mode as u32 | condition)
}

pub(super) fn detach(index: u32, mode: Mode) -> io::Result<()> {
    set_program(index, -1, mode as u32)
}

fn set_program(index: u32, program: RawFd, flags: u32) -> io::Result<()> {
    let program = encode(IFLA_XDP_FD, &program.to_ne_bytes());
    let flags = encode(IFLA_XDP_FLAGS, &flags.to_ne_bytes());
    let xdp = encode(libc::IFLA_XDP, &[program, flags].concat());
    ask(None, libc::RTM_SETLINK, &about_link(index, &xdp)).map(drop)
}

/// Sets the deferral of one NAPI instance, which needs Linux 6.13.
pub(super) fn set_deferral(napi: u32, deferral: Deferral) -> io::Result<()> {
    let header = |command: u8| vec![command, 1, 0, 0];
    let name = encode(libc::CTRL_ATTR_FAMILY_NAME as u16, b"netdev\0\0");
    let request = [header(libc::CTRL_CMD_GETFAMILY as u8), name].concat();
    let answer = ask(Some(netlink::GENERIC), libc::GENL_ID_CTRL as u16, &request)?;
    let family = answer.get(4..).and_then(|all| attribute(all, libc::CTRL_ATTR_FAMILY_ID as u16));
    let family = family.and_then(|id| u16_at(id, 0)).ok_or(io::ErrorKind::InvalidData)?;
    let request = [
        header(NETDEV_CMD_NAPI_SET),
        encode(NETDEV_A_NAPI_ID, &napi.to_ne_bytes()),
        encode(NETDEV_A_NAPI_DEFER_HARD_IRQS, &deferral.empty_polls.to_ne_bytes()),
        encode(NETDEV_A_NAPI_GRO_FLUSH_TIMEOUT, &deferral.timeout_ns.to_ne_bytes()),
    ];
    ask(Some(netlink::GENERIC), family, &request.concat()).map(drop)
}

/// A request about one interface: `ifinfomsg`, and attributes.
fn about_link(index: u32, attributes: &[u8]) -> Vec<u8> {
    [&[0; 4][..], &index.to_ne_bytes(), &[0; 8], attributes].concat()
}

/// Sends a request, and returns the first answer without its header. An error has the kernel's
/// message, if there is one. The protocol `None` is that of routing.
fn ask(protocol: Option<Protocol>, kind: u16, request: &[u8]) -> io::Result<Vec<u8>> {
    let socket = send(protocol, kind, libc::NLM_F_ACK, request)?;
    let mut datagram = vec![0; DATAGRAM_BYTES];
    let answer = receive(&socket, &mut datagram)?;
    let body = answer.get(HEADER_BYTES..).ok_or(io::ErrorKind::InvalidData)?;
    let is_error = u16_at(answer, 4) == Some(libc::NLMSG_ERROR as u16);
    let errno = u32_at(body, 0).filter(|_| is_error).map_or(0, |negated| -negated.cast_signed());
    if errno == 0 {
        return Ok(body.to_vec());
    }
    // An error has its number, the request's header, and attributes.
    let error = io::Error::from_raw_os_error(errno);
    Err(match body.get(4 + HEADER_BYTES..).and_then(|all| attribute(all, NLMSGERR_ATTR_MSG)) {
        Some(why) => io::Error::new(error.kind(), text(&why[..why.len().min(REASON_CHARS)])),
        None => error,
    })
}

fn interface(message: &[u8]) -> Option<Interface> {
    let attributes = message.get(LINK_BYTES..)?;
    let number = |name| u32_at(attribute(attributes, name)?, 0);
    let about = attribute(attributes, libc::IFLA_LINKINFO).unwrap_or_default();
    let kind = attribute(about, libc::IFLA_INFO_KIND).map(text).unwrap_or_default();
    let tag = attribute(about, libc::IFLA_INFO_DATA).filter(|_| kind == "vlan").and_then(|vlan| {
        let protocol = u16::from_be(u16_at(attribute(vlan, IFLA_VLAN_PROTOCOL)?, 0)?);
        Some(Tag { protocol, id: u16_at(attribute(vlan, IFLA_VLAN_ID)?, 0)? })
    });
    let is_parent_here = attribute(attributes, libc::IFLA_LINK_NETNSID).is_none();
    let hardware = u16_at(message, 2)?;
    Some(Interface {
        index: u32_at(message, 4)?,
        name: text(attribute(attributes, libc::IFLA_IFNAME)?),
        kind,
        is_ethernet: hardware == libc::ARPHRD_ETHER,
        is_loopback: hardware == libc::ARPHRD_LOOPBACK,
        is_up: u32_at(message, 8)? & libc::IFF_LOWER_UP as u32 != 0,
        mtu: number(libc::IFLA_MTU)? as usize,
        queues: number(libc::IFLA_NUM_RX_QUEUES).unwrap_or(1) as usize,
        parent: number(libc::IFLA_LINK).filter(|_| is_parent_here),
        master: number(libc::IFLA_MASTER),
        tag,
        addresses: Vec::new(),
    })
}

/// An IPv4 address, with the index of its interface.
fn address(message: &[u8]) -> Option<(u32, Ipv4Addr)> {
    let octets: [u8; 4] =
        attribute(message.get(ADDRESS_BYTES..)?, libc::IFA_LOCAL)?.try_into().ok()?;
    Some((u32_at(message, 4)?, octets.into()))
}

/// The value of the attribute with this type, in a list of attributes.
fn attribute(mut list: &[u8], name: u16) -> Option<&[u8]> {
    loop {
        let bytes = usize::from(u16_at(list, 0)?);
        let value = list.get(4..bytes)?;
        if u16_at(list, 2)? & libc::NLA_TYPE_MASK as u16 == name {
            return Some(value);
        }
        list = list.get(bytes.next_multiple_of(4)..)?;
    }
}

/// Encodes a netlink attribute. The length of `value` must be a multiple of four.
fn encode(name: u16, value: &[u8]) -> Vec<u8> {
    [&(4 + value.len() as u16).to_ne_bytes()[..], &name.to_ne_bytes(), value].concat()
}

/// Sends a request on a new socket, on which the answer arrives.
fn send(protocol: Option<Protocol>, kind: u16, flags: i32, request: &[u8]) -> io::Result<OwnedFd> {
    let family = AddressFamily::NETLINK;
    let socket = rustix::net::socket_with(family, SocketType::RAW, SocketFlags::CLOEXEC, protocol)?;
    // With these options an error comes with its message, and without a copy of the request.
    for option in [libc::NETLINK_EXT_ACK, libc::NETLINK_CAP_ACK] {
        set_option(socket.as_raw_fd(), (libc::SOL_NETLINK, option), &1_i32)?;
    }
    let bytes = ((HEADER_BYTES + request.len()) as u32).to_ne_bytes();
    let flags = ((libc::NLM_F_REQUEST | flags) as u16).to_ne_bytes();
    let message = [&bytes[..], &kind.to_ne_bytes(), &flags, &[0; 8], request].concat();
    rustix::net::send(&socket, &message, SendFlags::empty())?;
    Ok(socket)
}

fn receive<'a>(socket: &OwnedFd, into: &'a mut [u8]) -> io::Result<&'a [u8]> {
    let (bytes, _) = retry_on_intr(|| rustix::net::recv(socket, &mut *into, RecvFlags::empty()))?;
    Ok(&into[..bytes])
}

/// The messages of a consistent dump, without their netlink headers.
fn dump(kind: u16, request: &[u8]) -> io::Result<Vec<Vec<u8>>> {
    let dumped = (0..ATTEMPTS).find_map(|_| try_dump(kind, request).transpose());
    dumped.unwrap_or_else(|| Err(io::Error::other("the interfaces keep changing")))
}

/// One attempt of [`dump`]. Returns `None` if the kernel's list changed meanwhile.
fn try_dump(kind: u16, request: &[u8]) -> io::Result<Option<Vec<Vec<u8>>>> {
    let socket = send(None, kind, libc::NLM_F_DUMP, request)?;
    let mut messages = Vec::new();
    let mut datagram = vec![0; DATAGRAM_BYTES];
    loop {
        let mut rest = receive(&socket, &mut datagram)?;
        while let Some(bytes) = u32_at(rest, 0).map(|bytes| bytes as usize) {
            let body = rest.get(HEADER_BYTES..bytes).ok_or(io::ErrorKind::InvalidData)?;
            let [kind, flags] = [4, 6].map(|at| i32::from(u16_at(rest, at).unwrap_or_default()));
            if flags & libc::NLM_F_DUMP_INTR != 0 {
                return Ok(None);
            }
            if kind == libc::NLMSG_DONE || kind == libc::NLMSG_ERROR {
                return match u32_at(body, 0).unwrap_or_default().cast_signed() {
                    0.. => Ok(Some(messages)),
                    negated => Err(io::Error::from_raw_os_error(-negated)),
                };
            }
            messages.push(body.to_vec());
            rest = rest.get(bytes.next_multiple_of(4)..).unwrap_or_default();
        }
    }
}

fn u16_at(bytes: &[u8], at: usize) -> Option<u16> {
    bytes.get(at..)?.first_chunk().copied().map(u16::from_ne_bytes)
}

fn u32_at(bytes: &[u8], at: usize) -> Option<u32> {
    bytes.get(at..)?.first_chunk().copied().map(u32::from_ne_bytes)
}

/// Converts a C string to text of the same length, with `?` for each byte that is not printable.
fn text(bytes: &[u8]) -> String {
    let name = bytes.iter().take_while(|byte| **byte != 0);
    name.map(|byte| if (b' '..=b'~').contains(byte) { char::from(*byte) } else { '?' }).collect()
}
