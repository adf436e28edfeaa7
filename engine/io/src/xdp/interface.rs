//! What the kernel says about a network interface of the calling thread's namespace.
//!
//! Source: netdevice(7), linux/ethtool.h.

use super::{QUEUES_MAX, checked, doing};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixDatagram;

const ETHTOOL_GCHANNELS: u32 = 0x3C;

#[derive(Clone, Copy, Debug)]
pub(super) struct Interface {
    pub(super) index: u32,
    pub(super) mtu: usize,
    pub(super) queues: usize,
}

/// `struct ifreq`.
#[repr(C)]
struct Request {
    name: [u8; libc::IFNAMSIZ],
    value: [u64; 3],
}

impl Interface {
    pub(super) fn named(name: &str) -> io::Result<Self> {
        assert!(name.len() < libc::IFNAMSIZ, "the configuration checks the name's length");
        let socket = UnixDatagram::unbound()?;
        let ask = |what: libc::c_ulong, argument: u64| {
            let mut request = Request { name: [0; _], value: [argument, 0, 0] };
            request.name[..name.len()].copy_from_slice(name.as_bytes());
            // SAFETY: the kernel writes to the request, or to the channels that it points to.
            let result = unsafe { libc::ioctl(socket.as_raw_fd(), what as _, &raw mut request) };
            checked(result).map(|_| request.value[0] as u32)
        };
        let index = ask(libc::SIOCGIFINDEX, 0).map_err(doing("finding it (see `ip link`)"))?;
        if ask(libc::SIOCGIFHWADDR, 0)? as u16 != libc::ARPHRD_ETHER {
            return Err(io::Error::other("it is not an Ethernet interface"));
        }
        let mut channels = [ETHTOOL_GCHANNELS, 0, 0, 0, 0, 0, 0, 0, 0];
        // A driver that does not answer has one queue.
        let _ = ask(libc::SIOCETHTOOL, &raw mut channels as u64);
        let [.., receive, _, _, combined] = channels;
        let queues = (receive + combined).max(1) as usize;
        if queues > QUEUES_MAX {
            return Err(io::Error::other(format!(
                "it has {queues} receive queues, and at most {QUEUES_MAX} are supported: lower \
                 them with `ethtool -L`"
            )));
        }
        Ok(Self { index, mtu: ask(libc::SIOCGIFMTU, 0)? as usize, queues })
    }
}
