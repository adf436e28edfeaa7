//! What ioctls say about a network interface of the calling thread's namespace. They need neither a
//! capability nor a netlink socket.
//!
//! Source: netdevice(7), linux/ethtool.h.

use super::checked;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixDatagram;

const ETHTOOL_GFLAGS: u32 = 0x25;
const ETHTOOL_GGRO: u32 = 0x2B;
const ETHTOOL_GCHANNELS: u32 = 0x3C;
const ETH_FLAG_RXVLAN: u32 = 1 << 8;
const ETH_FLAG_LRO: u32 = 1 << 15;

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
#[repr(C)]
struct Request {
    name: [u8; libc::IFNAMSIZ],
    value: [u64; 3],
}

/// A socket on which ioctls about interfaces are made.
pub(super) struct Ioctls(UnixDatagram);

impl Ioctls {
    pub(super) fn new() -> io::Result<Self> {
        UnixDatagram::unbound().map(Self)
    }

    /// The index of an interface, by its name or an alternative name.
    pub(super) fn index(&self, name: &str) -> io::Result<u32> {
        self.ask(name, libc::SIOCGIFINDEX, 0)
    }

    pub(super) fn mtu(&self, name: &str) -> io::Result<usize> {
        self.ask(name, libc::SIOCGIFMTU, 0).map(|mtu| mtu as usize)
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
