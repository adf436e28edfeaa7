//! The messages between a node and the loader, a privileged process. The node asks about one
//! interface at a time, and the loader answers:
//!
//! ```text
//! node:   a greeting, or Attach, or Check    loader: a new socket for each queue that lacks one
//! node:   rings are set up                   loader: a Report; at first, the table of clients
//! ```
//!
//! A greeting lists all addresses whose traffic the node wants through AF_XDP; the nth greeting
//! attaches the nth interface. If no socket is lacking, the loader reports at once. Either side may
//! refuse in place of its message; the node then gives up its sockets of that interface.
//!
//! Invariants: the loader only compares requests with those that its own configuration allows.
//! Limits: a message has [`MESSAGE_BYTES`]; [`TIMEOUT`].

use super::{BusyPoll, QUEUES_MAX, Redirect};
use rustix::io::{Errno, retry_on_intr};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, ReturnFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use std::fmt;
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, AsRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixStream;
use std::time::Duration;

const MESSAGE_BYTES: usize = 512;
const CONTROL_BYTES: usize = rustix::cmsg_space!(ScmRights(QUEUES_MAX));
/// How long a new connection waits for a message.
const TIMEOUT: Duration = Duration::from_secs(15);

const REFUSED: &str = "refused: ";
/// The loader's offer of sockets.
pub(super) const SOCKETS: &str = "sockets 2";
/// The node's answer to an offer.
pub(super) const READY: &str = "ready 2";
/// Why a message is not understood.
pub(super) const OTHER_RELEASE: &str =
    "node and loader are of different releases. Upgrade and restart both";

/// What a node asks about an interface.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Request {
    /// The node has no sockets for the interface, and wants them.
    Attach,
    /// The node has sockets, asks whether they still get the interface's frames, and says whether
    /// it wants to poll the card.
    Check(BusyPoll),
}

impl Request {
    pub(super) const ALL: [Self; 4] = [
        Self::Attach,
        Self::Check(BusyPoll::Off),
        Self::Check(BusyPoll::IfOneQueue),
        Self::Check(BusyPoll::Steered),
    ];

    /// The text of this request for the nth interface of the node's configuration.
    pub(super) fn about(self, nth: usize) -> String {
        let verb = match self {
            Self::Attach => "attach",
            Self::Check(BusyPoll::Off) => "check",
            Self::Check(BusyPoll::IfOneQueue) => "poll",
            Self::Check(BusyPoll::Steered) => "poll steered",
        };
        format!("{verb} {nth}")
    }
}

pub(super) fn greeting(redirects: &[Redirect]) -> String {
    redirects.iter().map(Redirect::to_string).collect::<Vec<_>>().join(", ")
}

/// How an interface is served. In a message each field is a line.
pub(super) struct Report {
    pub(super) mode: String,
    pub(super) mtu: usize,
    pub(super) obstacle: Option<String>,
    pub(super) drawback: Option<String>,
    /// Whether the node is to poll the card.
    pub(super) is_polled: bool,
    pub(super) polling_drawback: Option<String>,
}

impl Report {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let line = |nth| text.lines().nth(nth).filter(|line| !line.is_empty()).map(str::to_owned);
        Some(Self {
            mode: line(0)?,
            mtu: line(1)?.parse().ok()?,
            obstacle: line(2),
            drawback: line(3),
            is_polled: line(4)?.parse().ok()?,
            polling_drawback: line(5),
        })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { mode, mtu, is_polled, .. } = self;
        let [obstacle, drawback, polling_drawback] =
            [&self.obstacle, &self.drawback, &self.polling_drawback]
                .map(|it| it.as_deref().unwrap_or(""));
        write!(f, "{mode}\n{mtu}\n{obstacle}\n{drawback}\n{is_polled}\n{polling_drawback}")
    }
}

pub(super) struct Message {
    pub(super) text: String,
    /// The loader's sockets, or with [`READY`] the node's table of clients.
    pub(super) files: Vec<OwnedFd>,
    /// True if the kernel dropped sockets, because this process may open no more files.
    pub(super) lacks_sockets: bool,
}

impl Message {
    /// The cause and the remedy, if this message is a refusal.
    pub(super) fn refusal(&self) -> Option<&str> {
        self.text.strip_prefix(REFUSED)
    }
}

/// The connection between node and loader. The node gets frames through AF_XDP while it lasts.
pub(super) struct LoaderLink(UnixStream);

impl LoaderLink {
    pub(super) fn new(stream: UnixStream) -> io::Result<Self> {
        stream.set_read_timeout(Some(TIMEOUT))?;
        Ok(Self(stream))
    }

    /// Removes the timeout. Frames keep flowing while the other process is stopped or slow, so a
    /// timeout would end clients' connections needlessly.
    pub(super) fn wait_without_limit(&self) -> io::Result<()> {
        self.0.set_read_timeout(None)
    }

    pub(super) fn readiness(&self) -> RawFd {
        self.0.as_raw_fd()
    }

    pub(super) fn refuse(&self, why: impl fmt::Display) -> io::Result<()> {
        self.send(&format!("{REFUSED}{why}"), &[])
    }

    pub(super) fn send(&self, text: &str, files: &[OwnedFd]) -> io::Result<()> {
        let mut message = text.as_bytes().to_vec();
        message.resize(MESSAGE_BYTES, b' ');
        let files: Vec<_> = files.iter().map(AsFd::as_fd).collect();
        let mut room = [MaybeUninit::uninit(); CONTROL_BYTES];
        let mut control = SendAncillaryBuffer::new(&mut room);
        assert!(control.push(SendAncillaryMessage::ScmRights(&files)), "queues are bounded");
        let message = [IoSlice::new(&message)];
        let sent = retry_on_intr(|| sendmsg(&self.0, &message, &mut control, SendFlags::NOSIGNAL));
        sent.map(drop).map_err(|_| broken())
    }

    pub(super) fn receive(&self) -> io::Result<Message> {
        let mut message = [0; MESSAGE_BYTES];
        let mut room = [MaybeUninit::uninit(); CONTROL_BYTES];
        let mut control = RecvAncillaryBuffer::new(&mut room);
        let into = &mut [IoSliceMut::new(&mut message)];
        let received =
            retry_on_intr(|| recvmsg(&self.0, into, &mut control, RecvFlags::CMSG_CLOEXEC));
        let lacks_sockets = match received {
            Ok(it) if it.bytes == MESSAGE_BYTES => it.flags.contains(ReturnFlags::CTRUNC),
            Err(Errno::AGAIN) => {
                let what = format!("no answer in {TIMEOUT:?}. A loader serves one node at a time");
                return Err(io::Error::new(io::ErrorKind::TimedOut, what));
            }
            _ => return Err(broken()),
        };
        let text = String::from_utf8_lossy(message.trim_ascii_end()).into_owned();
        let files = match control.drain().next() {
            Some(RecvAncillaryMessage::ScmRights(files)) => files.collect(),
            _ => Vec::new(),
        };
        Ok(Message { text, files, lacks_sockets })
    }
}

fn broken() -> io::Error {
    io::Error::new(io::ErrorKind::BrokenPipe, "the connection between node and loader broke")
}
