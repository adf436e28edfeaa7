//! How a node gets its AF_XDP sockets from the loader, a privileged process. For each interface, in
//! turns:
//!
//! ```text
//! node:   what it wants redirected     loader: an unbound socket for each queue
//! node:   the rings are set up         loader: the sockets are bound, and in which mode
//! ```
//!
//! Invariants: the loader compares the request with its own configuration and parses nothing.
//! Limits: a message has [`MESSAGE_BYTES`]; an answer is awaited for [`TIMEOUT`].

use super::interface::Interface;
use super::socket::Socket;
use super::{Device, QUEUES_MAX, Redirect, doing};
use rustix::io::retry_on_intr;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

const MESSAGE_BYTES: usize = 512;
const CONTROL_BYTES: usize = rustix::cmsg_space!(ScmRights(QUEUES_MAX));
const TIMEOUT: Duration = Duration::from_secs(15);
/// The prefix of a message with which the loader refuses a node.
pub(super) const REFUSED: &str = "refused: ";

/// An interface whose redirected frames reach this process.
pub struct Attachment {
    pub device: Device,
    /// Queues, the program's mode and whether frames are copied, in words.
    pub mode: String,
}

/// The connection between node and loader. Frames are redirected while it lasts.
pub struct LoaderLink(UnixStream);

/// Gets the sockets of each redirect from the loader that listens at `path`.
///
/// # Errors
/// If there is no loader, it refuses, or the sockets' memory cannot be locked.
pub fn attach(path: &Path, redirects: &[Redirect]) -> io::Result<(LoaderLink, Vec<Attachment>)> {
    let at = format!("connecting to the loader at {}", path.display());
    let link = LoaderLink::new(UnixStream::connect(path).map_err(doing(at))?)?;
    let attach_one = |redirect: &Redirect| {
        link.send(&request(redirects), &[])?;
        let sockets = link.receive()?.1.into_iter().map(Socket::new);
        let sockets = sockets.collect::<io::Result<Vec<_>>>()?;
        let interface =
            Interface::named(&redirect.interface).map_err(doing(&redirect.interface))?;
        if sockets.len() != interface.queues {
            return Err(io::Error::other("a socket did not arrive (raise LimitNOFILE, ulimit -n)"));
        }
        link.send("ready", &[])?;
        Ok(Attachment { mode: link.receive()?.0, device: Device::new(sockets, interface.mtu) })
    };
    let attachments = redirects.iter().map(attach_one).collect::<io::Result<_>>()?;
    Ok((link, attachments))
}

pub(super) fn request(redirects: &[Redirect]) -> String {
    redirects.iter().map(Redirect::to_string).collect::<Vec<_>>().join(", ")
}

impl LoaderLink {
    pub(super) fn new(stream: UnixStream) -> io::Result<Self> {
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Self(stream))
    }

    /// Blocks until the other process has ended.
    pub fn wait(self) {
        while self.receive().is_err_and(|error| error.kind() == io::ErrorKind::TimedOut) {}
    }

    pub(super) fn send(&self, text: &str, sockets: &[OwnedFd]) -> io::Result<()> {
        let mut message = text.as_bytes().to_vec();
        message.resize(MESSAGE_BYTES, b' ');
        let sockets: Vec<_> = sockets.iter().map(AsFd::as_fd).collect();
        let mut room = [MaybeUninit::uninit(); CONTROL_BYTES];
        let mut control = SendAncillaryBuffer::new(&mut room);
        assert!(control.push(SendAncillaryMessage::ScmRights(&sockets)), "queues are bounded");
        sendmsg(&self.0, &[IoSlice::new(&message)], &mut control, SendFlags::NOSIGNAL)?;
        Ok(())
    }

    pub(super) fn receive(&self) -> io::Result<(String, Vec<OwnedFd>)> {
        let (mut message, mut room) = ([0; MESSAGE_BYTES], [MaybeUninit::uninit(); CONTROL_BYTES]);
        let mut control = RecvAncillaryBuffer::new(&mut room);
        let into = &mut [IoSliceMut::new(&mut message)];
        match retry_on_intr(|| recvmsg(&self.0, into, &mut control, RecvFlags::CMSG_CLOEXEC)) {
            Ok(received) if received.bytes == MESSAGE_BYTES => {}
            Err(rustix::io::Errno::AGAIN) => {
                let what = format!("no answer in {TIMEOUT:?}; a loader serves one node at a time");
                return Err(io::Error::new(io::ErrorKind::TimedOut, what));
            }
            _ => return Err(io::Error::other("the connection between node and loader broke")),
        }
        let text = String::from_utf8_lossy(message.trim_ascii_end()).into_owned();
        if text.starts_with(REFUSED) {
            return Err(io::Error::other(format!("the loader {}", text.escape_debug())));
        }
        match control.drain().next() {
            Some(RecvAncillaryMessage::ScmRights(sockets)) => Ok((text, sockets.collect())),
            _ => Ok((text, Vec::new())),
        }
    }
}
