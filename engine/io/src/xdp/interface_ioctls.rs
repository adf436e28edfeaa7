//! What ioctls say about a network interface of the calling thread's namespace. They need neither a
//! capability nor a netlink socket.
//!
//! Source: netdevice(7), linux/ethtool.h.

use super::checked;
use std::fs;
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixDatagram;
use std::path::Path;

const ETHTOOL_GLINK: u32 = 0x0A;
const ETHTOOL_GRINGPARAM: u32 = 0x10;
const ETHTOOL_GFLAGS: u32 = 0x25;
const ETHTOOL_GGRO: u32 = 0x2B;
const ETHTOOL_GRXFHINDIR: u32 = 0x38;
const ETHTOOL_GCHANNELS: u32 = 0x3C;
const ETH_FLAG_RXVLAN: u32 = 1 << 8;
const ETH_FLAG_LRO: u32 = 1 << 15;
/// Most IPv4 addresses of the host among which an interface is sought.
const ADDRESSES_MAX: usize = 1_024;
/// Most entries of a card's table for receive-side scaling.
const RSS_ENTRIES_MAX: usize = 65_536;

/// The ethtool settings of an interface that matter to AF_XDP.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Driver {
    /// The number of receive queues; `None` if neither the driver nor sysfs reports it.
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
        let ethtool = |command| self.ethtool(name, command);
        let [.., receive, _, _, combined] = ethtool(ETHTOOL_GCHANNELS);
        let flags = ethtool(ETHTOOL_GFLAGS)[1];
        let channels = Some((receive + combined) as usize).filter(|channels| *channels > 0);
        Driver {
            channels: channels.or_else(|| self.queues_in_sysfs(name)),
            strips_tags: flags & ETH_FLAG_RXVLAN != 0,
            has_gro: ethtool(ETHTOOL_GGRO)[1] != 0,
            has_lro: flags & ETH_FLAG_LRO != 0,
        }
    }

    /// The descriptors of each receive queue's ring in the card; 0 if the driver does not say.
    pub(super) fn receive_ring(&self, name: &str) -> usize {
        let [_, _, _, _, _, descriptors, ..] = self.ethtool(name, ETHTOOL_GRINGPARAM);
        descriptors as usize
    }

    /// True if the card's table for receive-side scaling (RSS) names no queue but 0.
    pub(super) fn scales_to_one_queue(&self, name: &str) -> bool {
        // `struct ethtool_rxfh_indir`. With a size of 0, the kernel tells the table's size.
        let entries = self.ethtool(name, ETHTOOL_GRXFHINDIR)[1];
        if !(1..=RSS_ENTRIES_MAX).contains(&(entries as usize)) {
            return false;
        }
        let mut words = vec![ETHTOOL_GRXFHINDIR, entries];
        words.resize(2 + entries as usize, u32::MAX);
        self.ask(name, libc::SIOCETHTOOL, words.as_mut_ptr() as u64).is_ok()
            && words[2..].iter().all(|queue| *queue == 0)
    }

    /// The receive queues of a card whose driver has no `ethtool -l`, such as sfc and ixgbevf.
    fn queues_in_sysfs(&self, name: &str) -> Option<usize> {
        let folder = Path::new("/sys/class/net").join(name);
        // sysfs may be that of another network namespace.
        let index = fs::read_to_string(folder.join("ifindex")).ok()?;
        if index.trim().parse() != Ok(self.index(name).ok()?) {
            return None;
        }
        let queues = fs::read_dir(folder.join("queues")).ok()?.flatten();
        let receives = |queue: &fs::DirEntry| queue.file_name().as_bytes().starts_with(b"rx-");
        Some(queues.filter(receives).count()).filter(|queues| *queues > 0)
    }

    /// The answer to an ethtool command. Its fields stay 0 if the driver has none.
    fn ethtool(&self, name: &str, command: u32) -> [u32; 9] {
        let mut words: [u32; 9] = [command, 0, 0, 0, 0, 0, 0, 0, 0];
        let _ = self.ask(name, libc::SIOCETHTOOL, &raw mut words as u64);
        words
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
