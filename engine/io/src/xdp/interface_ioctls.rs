//! What ioctls say about a network interface of the calling thread's namespace. They need neither a
//! capability nor a netlink socket.
//!
//! Source: netdevice(7), linux/ethtool.h.

use super::checked;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixDatagram;

const ETHTOOL_GLINK: u32 = 0x0A;
const ETHTOOL_GFLAGS: u32 = 0x25;
const ETHTOOL_GGRO: u32 = 0x2B;
const ETHTOOL_GCHANNELS: u32 = 0x3C;
const ETH_FLAG_RXVLAN: u32 = 1 << 8;
const ETH_FLAG_LRO: u32 = 1 << 15;
/// Most IPv4 addresses of the host among which an interface is sought.
const ADDRESSES_MAX: usize = 1_024;

/// The ethtool settings of an interface that matter to AF_XDP.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Driver {
    /// The number of receive queues; `None` if the driver does not report it.
    pub(super) channels: Option<usize>,
    /// rx-vlan-offload: the card removes a frame's 802.1Q tag before XDP sees the frame.
    pub(super) strips_tags: bool,
    pub(super) has_gro: bool,
    pub(super) has_lro: bool,
}

/// `struct ifreq`.
#[derive(Clone, Default)]
#[repr(C)]
struct Request {
    name: [u8; libc::IFNAMSIZ],
    value: [u64; 3],
}

/// `struct ifconf`.
#[repr(C)]
struct Listing {
    bytes: libc::c_int,
    requests: *mut Request,
}

/// A socket on which ioctls about interfaces are made.
pub(crate) struct Ioctls(UnixDatagram);

impl Ioctls {
    pub(crate) fn new() -> io::Result<Self> {
        UnixDatagram::unbound().map(Self)
    }

    /// The index of an interface, by its name or an alternative name.
    pub(super) fn index(&self, name: &str) -> io::Result<u32> {
        self.ask(name, libc::SIOCGIFINDEX, 0)
    }

    pub(super) fn mtu(&self, name: &str) -> io::Result<usize> {
        self.ask(name, libc::SIOCGIFMTU, 0).map(|mtu| mtu as usize)
    }

    /// The flags (`IFF_UP` and so on) of the interface that has `address`; `None` if none has it.
    pub(crate) fn flags_at(&self, address: Ipv4Addr) -> io::Result<Option<i32>> {
        let mut all = vec![Request::default(); ADDRESSES_MAX];
        let bytes = size_of_val(&all[..]) as libc::c_int;
        let mut listing = Listing { bytes, requests: all.as_mut_ptr() };
        let fd = self.0.as_raw_fd();
        let what = libc::SIOCGIFCONF;
        // SAFETY: the kernel writes to the listing, and at most `bytes` to the requests in `all`.
        checked(unsafe { libc::ioctl(fd, what as _, &raw mut listing) })?;
        all.truncate(listing.bytes as usize / size_of::<Request>());
        // Each value is a `sockaddr_in`, whose address follows the family and the port.
        let found = all.iter().find(|it| it.value[0].to_ne_bytes()[4..] == address.octets());
        let Some(found) = found else { return Ok(None) };
        let name = std::ffi::CStr::from_bytes_until_nul(&found.name).map_err(io::Error::other)?;
        let name = name.to_str().map_err(io::Error::other)?;
        // Linux may clear IFF_RUNNING a second after the carrier is lost. The driver knows at once.
        let mut link: [u32; 2] = [ETHTOOL_GLINK, 1];
        let _ = self.ask(name, libc::SIOCETHTOOL, &raw mut link as u64);
        let flags = self.ask(name, libc::SIOCGIFFLAGS, 0)? as i32;
        Ok(Some(if link[1] == 0 { flags & !libc::IFF_RUNNING } else { flags }))
    }

    /// Reads an interface's ethtool settings. One that the driver does not report counts as off.
    pub(super) fn driver(&self, name: &str) -> Driver {
        let ethtool = |command| {
            let mut words: [u32; 9] = [command, 0, 0, 0, 0, 0, 0, 0, 0];
            let _ = self.ask(name, libc::SIOCETHTOOL, &raw mut words as u64);
            words
        };
        let [.., receive, _, _, combined] = ethtool(ETHTOOL_GCHANNELS);
        let flags = ethtool(ETHTOOL_GFLAGS)[1];
        Driver {
            channels: Some((receive + combined) as usize).filter(|channels| *channels > 0),
            strips_tags: flags & ETH_FLAG_RXVLAN != 0,
            has_gro: ethtool(ETHTOOL_GGRO)[1] != 0,
            has_lro: flags & ETH_FLAG_LRO != 0,
        }
    }

    fn ask(&self, name: &str, what: libc::c_ulong, argument: u64) -> io::Result<u32> {
        assert!(name.len() < libc::IFNAMSIZ, "the configuration checks the name's length");
        let mut request = Request { name: [0; _], value: [argument, 0, 0] };
        request.name[..name.len()].copy_from_slice(name.as_bytes());
        // SAFETY: the kernel writes to the request, or to the ethtool words that it points to.
        let result = unsafe { libc::ioctl(self.0.as_raw_fd(), what as _, &raw mut request) };
        checked(result).map(|_| request.value[0] as u32)
    }
}
