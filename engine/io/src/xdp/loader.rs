//! The privileged side: attaches the programs, and gives sockets to one node after another.
//!
//! Invariants: programs stay attached between nodes, because attaching resets the link on many
//! cards. The loader never reads a frame.
//! Limits: [`BUSY_TIMEOUT`].

use super::handover::{LoaderLink, REFUSED, request};
use super::interface::Interface;
use super::program::Program;
use super::{Redirect, doing};
use rustix::io::Errno;
use rustix::net::xdp::{SocketAddrXdp, SocketAddrXdpFlags};
use rustix::net::{AddressFamily, SocketAddrUnix, SocketFlags, SocketType};
use std::fs::{self, Permissions};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::{Duration, Instant};

/// How long to retry binding to a busy queue. The kernel frees the previous node's queue in the
/// background, after that node's memory.
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);
const BUSY_RETRY: Duration = Duration::from_millis(5);

/// Attaches the XDP programs and hands out sockets. Needs CAP_BPF, CAP_NET_ADMIN and CAP_NET_RAW.
pub struct Loader {
    listener: UnixListener,
    redirects: Vec<Redirect>,
    programs: Vec<Program>,
}

impl Loader {
    /// Attaches the programs and listens at `path`, for the process's own user and group.
    ///
    /// # Errors
    /// If an interface or a capability is missing, or the path is taken.
    pub fn start(path: &Path, redirects: &[Redirect]) -> io::Result<Self> {
        let attach = |redirect: &Redirect| {
            Interface::named(&redirect.interface)
                .and_then(|interface| Program::attach(redirect, interface.index))
                .map_err(doing(format!("interface {}", redirect.interface)))
        };
        let programs = redirects.iter().map(attach).collect::<io::Result<_>>()?;
        let listener = listen(path).map_err(doing(format!("listening at {}", path.display())))?;
        Ok(Self { listener, redirects: redirects.to_vec(), programs })
    }

    /// Waits for a node and serves it until it ends. The inner error says why it was refused.
    ///
    /// # Errors
    /// If no connection can be accepted.
    pub fn serve_one(&self) -> io::Result<io::Result<()>> {
        let link = LoaderLink::new(self.listener.accept()?.0)?;
        let mut each = self.redirects.iter().zip(&self.programs);
        let served =
            each.try_for_each(|(redirect, program)| self.hand_over(&link, redirect, program));
        match &served {
            Ok(()) => link.wait(),
            // Ignore a failed send: the node may be gone already.
            Err(error) => _ = link.send(&format!("{REFUSED}{error}"), &[]),
        }
        self.programs.iter().for_each(Program::clear);
        Ok(served)
    }

    fn hand_over(
        &self,
        link: &LoaderLink,
        redirect: &Redirect,
        program: &Program,
    ) -> io::Result<()> {
        let own = request(&self.redirects);
        if link.receive()?.0 != own {
            return Err(io::Error::other(format!(
                "it redirects {own}; restart it with the configuration of the node"
            )));
        }
        let Interface { index, queues, .. } = Interface::named(&redirect.interface)?;
        let sockets = (0..queues).map(|_| socket(AddressFamily::XDP, SocketType::RAW));
        let sockets = sockets.collect::<Result<Vec<_>, _>>();
        let sockets = sockets.map_err(doing("creating an AF_XDP socket (it needs CAP_NET_RAW)"))?;
        link.send("sockets", &sockets)?;
        link.receive()?;
        let mut is_zero_copy = true;
        for (queue, socket) in (0..).zip(&sockets) {
            // Without a flag the kernel takes zero copy where the driver has it.
            let mut flags = SocketAddrXdpFlags::XDP_USE_NEED_WAKEUP;
            flags.set(SocketAddrXdpFlags::XDP_COPY, !program.is_native);
            bind(socket, &SocketAddrXdp::new(flags, index, queue))
                .map_err(doing(format!("binding to queue {queue} of {}", redirect.interface)))?;
            let options = rustix::net::sockopt::xdp_options(socket)?;
            is_zero_copy &= options.bits() & libc::XDP_OPTIONS_ZEROCOPY != 0;
            program.insert(queue, socket).map_err(doing("registering a socket"))?;
        }
        let hook = if program.is_native { "native" } else { "generic" };
        let copies = if is_zero_copy { "zero copy" } else { "copy mode" };
        link.send(&format!("{hook}, {copies}, queues: {queues}"), &[])
    }
}

fn socket(family: AddressFamily, kind: SocketType) -> Result<OwnedFd, Errno> {
    rustix::net::socket_with(family, kind, SocketFlags::CLOEXEC, None)
}

fn bind(socket: &OwnedFd, address: &SocketAddrXdp) -> Result<(), Errno> {
    let began = Instant::now();
    loop {
        match rustix::net::bind(socket, address) {
            Err(Errno::BUSY) if began.elapsed() < BUSY_TIMEOUT => {
                std::thread::park_timeout(BUSY_RETRY);
            }
            bound => return bound,
        }
    }
}

/// Replaces the socket of a loader that has ended, and no other file.
fn listen(path: &Path) -> io::Result<UnixListener> {
    let is_socket = fs::symlink_metadata(path).is_ok_and(|file| file.file_type().is_socket());
    let is_refused = |error: io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
    if is_socket && UnixStream::connect(path).is_err_and(is_refused) {
        fs::remove_file(path)?;
    }
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    let listener = socket(AddressFamily::UNIX, SocketType::STREAM)?;
    rustix::net::bind(&listener, &SocketAddrUnix::new(path)?)?;
    // Set the permissions before listening, so that no other user can connect in between.
    fs::set_permissions(path, Permissions::from_mode(0o660))?;
    rustix::net::listen(&listener, libc::SOMAXCONN)?;
    Ok(listener.into())
}
