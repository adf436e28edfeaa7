//! A *channel* links one call or binary connection to the directory's service. It has a caller, and
//! a *mailbox* that buffers responses until the connection writes them.
//!
//! Invariants: every request of a client passes [`Port::admit`]; all unsent bytes are counted; a
//! channel that the server has ended is sent only the error that ended it.
//! Limits: [`MAILBOX_BYTES`], [`BUFFERED_BYTES_MAX`], [`RECEIVING_BYTES_MAX`].

use crate::caller_authentication::{Access, Caller, Credential};
use crate::metrics::Tally;
use crate::shared_state::Hub;
use crate::write_forwarding::Uplink;
use gavel_directory::Error;
use gavel_directory::etcd::{WatchRequest, WatchResponse};
use gavel_directory::limits::FRAME_BYTES_MAX;
use gavel_directory::protobuf::Message;
use gavel_directory::protocol::{Call, Forward, Reply, Request, Response};
use gavel_directory::service::{Channel, Outlet};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

/// A channel with this many unsent bytes gets no further reads or events.
const MAILBOX_BYTES: usize = 64 << 10;
/// Limit on the unsent bytes of all channels. Above the limit, large reads are refused. Above twice
/// the limit, a channel that is sent a large response is closed.
const BUFFERED_BYTES_MAX: usize = 512 << 20;
/// Limit on the bytes of all incomplete requests. Above it, only small requests are accepted.
const RECEIVING_BYTES_MAX: usize = 256 << 20;
const SMALL_REQUEST_BYTES: usize = 16 << 10;
/// etcd's error text for a watch that the user is not permitted. Go clients parse it.
const WATCH_DENIED: &str =
    "rpc error: code = PermissionDenied desc = etcdserver: permission denied";

/// What the frames of a channel's mailbox hold.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Framing {
    /// Each frame holds a [`Response`].
    #[default]
    Binary,
    /// Each frame holds only a reply's protobuf message. An error ends the channel.
    Messages,
}

#[derive(Default)]
struct Mailbox {
    framing: Framing,
    /// The client that uses the channel; `None` for the server's own calls.
    caller: Option<Caller>,
    bytes: Vec<u8>,
    /// Bytes that the connection has taken and is still writing.
    writing: usize,
    /// The number of responses that were put into the mailbox.
    count: u64,
    error: Option<Error>,
    needs_leader: bool,
    /// True for a stream or a wait for a lock. A stopping node does not wait for these to end.
    may_last: bool,
    /// The id and arrival of the request whose latency is being measured.
    timed: Option<(u64, Instant)>,
    waker: Option<Waker>,
}

impl Mailbox {
    fn wake(&mut self) {
        self.waker.take().into_iter().for_each(Waker::wake);
    }
}

#[derive(Default)]
pub(crate) struct Mailboxes {
    /// Each channel's mailbox. Boxed, because the map moves its values as calls begin and end.
    by_channel: BTreeMap<Channel, Box<Mailbox>>,
    opened: u64,
    pub(crate) buffered: usize,
    pub(crate) uplink: Uplink,
    pub(crate) tally: Tally,
}

impl Mailboxes {
    /// Ends each channel for which `reason` returns an error, and drops its unsent responses.
    fn end(&mut self, mut reason: impl FnMut(&mut Mailbox) -> Option<Error>) {
        for mailbox in self.by_channel.values_mut().filter(|it| it.error.is_none()) {
            let Some(error) = reason(mailbox) else { continue };
            self.buffered -= std::mem::take(&mut mailbox.bytes).len();
            if mailbox.framing == Framing::Binary {
                Response::new(0, Err(error)).frame(&mut mailbox.bytes);
            }
            self.buffered += mailbox.bytes.len();
            self.tally.count(error);
            mailbox.error = Some(error);
            mailbox.wake();
        }
    }

    pub(crate) fn end_those_that_need_a_leader(&mut self) {
        self.end(|mailbox| mailbox.needs_leader.then_some(Error::NoLeader));
    }

    /// Ends with `error` every stream, and every call that is waiting for a lock. With `binary`,
    /// also ends the connections of the binary protocol.
    pub(crate) fn end_lasting(&mut self, error: Error, binary: bool) {
        self.end(|it| (it.may_last || binary && it.framing == Framing::Binary).then_some(error));
    }

    /// Authenticates every caller again, and ends the channels of those that have lost a right.
    pub(crate) fn apply(&mut self, access: &Access) {
        self.end(|mailbox| {
            let caller = mailbox.caller.as_mut()?;
            let role = access.role_of(&caller.peer, &caller.credential);
            let old = std::mem::replace(&mut caller.role, role).ok()?;
            match &caller.role {
                Ok(new) => (!new.includes(&old)).then_some(Error::RoleChanged),
                Err(error) => Some(*error),
            }
        });
    }

    fn of(&mut self, channel: Channel) -> &mut Mailbox {
        self.by_channel.get_mut(&channel).expect("a port has its mailbox")
    }
}

impl Outlet for Mailboxes {
    fn send(&mut self, to: Channel, response: Response) {
        let Some(mailbox) = self.by_channel.get_mut(&to).filter(|it| it.error.is_none()) else {
            return;
        };
        if let Some((_, arrival)) = mailbox.timed.take_if(|(id, _)| *id == response.id) {
            self.tally.time(&response.reply, arrival.elapsed());
        }
        let error = response.refusal();
        error.filter(|_| mailbox.caller.is_some()).into_iter().for_each(|it| self.tally.count(it));
        let out = &mut mailbox.bytes;
        let start = out.len();
        out.reserve(256);
        match mailbox.framing {
            Framing::Binary => response.frame(out),
            Framing::Messages if error.is_some() => mailbox.error = error,
            Framing::Messages => {
                out.extend([0; 4]);
                response.reply.encode_inner(out);
                let len = (out.len() - start - 4) as u32;
                out[start..start + 4].copy_from_slice(&len.to_le_bytes());
            }
        }
        if self.buffered > 2 * BUFFERED_BYTES_MAX && out.len() > 2 * MAILBOX_BYTES {
            out.truncate(start);
            out.shrink_to_fit();
            mailbox.error = Some(Error::Timeout);
        }
        self.buffered += out.len() - start;
        mailbox.count += 1;
        mailbox.wake();
    }

    fn has_room(&self, to: Channel) -> bool {
        self.by_channel.get(&to).is_none_or(|it| it.bytes.len() + it.writing < MAILBOX_BYTES)
    }

    fn spare_bytes(&self) -> usize {
        BUFFERED_BYTES_MAX.saturating_sub(self.buffered).max(FRAME_BYTES_MAX)
    }

    fn forward(&mut self, leader: SocketAddr, forward: Forward) {
        self.uplink.push(leader, forward);
    }
}

/// The connection's end of a channel. Dropping it closes the channel.
pub(crate) struct Port {
    pub(crate) hub: Rc<Hub>,
    channel: Channel,
}

impl Hub {
    pub(crate) fn open(self: &Rc<Self>, framing: Framing, caller: Option<Caller>) -> Port {
        let mut mailboxes = self.mailboxes.borrow_mut();
        mailboxes.opened += 1;
        let channel = Channel(mailboxes.opened);
        let mailbox = Mailbox { framing, caller, ..Mailbox::default() };
        mailboxes.by_channel.insert(channel, mailbox.into());
        Port { hub: Rc::clone(self), channel }
    }

    pub(crate) fn partial(&self) -> Partial {
        Partial { own: 0.into(), all: Arc::clone(&self.receiving) }
    }
}

impl Port {
    pub(crate) fn describe(&self, needs_leader: bool, may_last: bool) {
        let all = &mut *self.hub.mailboxes.borrow_mut();
        let mailbox = all.of(self.channel);
        mailbox.needs_leader = needs_leader;
        mailbox.may_last = may_last;
        mailbox.error = (may_last && self.hub.is_stopping()).then_some(Error::Stopping);
    }

    /// Authenticates a binary connection's caller with `credential`, taken from its first frame.
    pub(crate) fn present(&self, credential: Credential) {
        if let Some(caller) = &mut self.hub.mailboxes.borrow_mut().of(self.channel).caller {
            *caller = self.hub.access.borrow().caller(&caller.peer, credential);
        }
    }

    /// Checks that the caller may make the call.
    pub(crate) fn authorize(&self, call: &Call) -> Result<(), Error> {
        let all = &mut *self.hub.mailboxes.borrow_mut();
        let mailbox = all.of(self.channel);
        mailbox.error.map_or(Ok(()), Err)?;
        let Some(caller) = &mailbox.caller else { return Ok(()) };
        let keys_of = |lease| self.hub.service.borrow_mut().keys_of_lease(lease);
        match (call, &caller.role) {
            (_, Err(Error::TlsRequired)) => Err(Error::TlsRequired),
            (Call::LogIn(_), _) => Ok(()),
            (Call::Health(_) | Call::WatchHealth(_), _) => Ok(()),
            (_, Err(error)) => Err(*error),
            (_, Ok(role)) if !role.allows(call, &keys_of) => Err(Error::PermissionDenied),
            (Call::Status(_) | Call::Alarm(_) | Call::Members(_), _) => Ok(()),
            _ if self.hub.is_removed.get() => Err(Error::Removed),
            _ => Ok(()),
        }
    }

    /// Returns `request` if the caller may make it. Otherwise sends the refusal and returns `None`.
    pub(crate) fn admit(&self, request: Request) -> Option<Request> {
        match (self.authorize(&request.call), &request.call) {
            (Ok(()), Call::Watch(_)) => return Some(request),
            (Ok(()), _) => {
                let all = &mut *self.hub.mailboxes.borrow_mut();
                all.of(self.channel).timed.get_or_insert_with(|| (request.id, Instant::now()));
                return Some(request);
            }
            // Refuse only this watch; the stream's other watches go on.
            (Err(Error::PermissionDenied), Call::Watch(WatchRequest::Create(_))) => {
                let denied = WatchResponse {
                    header: self.hub.service.borrow_mut().header(),
                    watch_id: -1,
                    created: true,
                    canceled: true,
                    cancel_reason: WATCH_DENIED.into(),
                    ..WatchResponse::default()
                };
                self.hub.mailboxes.borrow_mut().tally.count(Error::PermissionDenied);
                self.answer(request.id, Ok(Reply::Watch(denied)));
            }
            // An error with request id 0 makes every SDK version switch to another node.
            (Err(Error::Removed), _) => self.answer(0, Err(Error::Removed)),
            (Err(error), _) => self.answer(request.id, Err(error)),
        }
        None
    }

    /// Runs a request that was admitted, or is the server's own.
    pub(crate) fn submit(&self, request: Request) {
        let hub = &self.hub;
        match crate::node_status_and_members::answer(hub, &request.call) {
            Some(result) => self.answer(request.id, result),
            None => {
                let mailboxes = &mut *hub.mailboxes.borrow_mut();
                hub.service.borrow_mut().submit(self.channel, request, mailboxes);
                hub.wake();
            }
        }
    }

    pub(crate) fn answer(&self, id: u64, result: Result<Reply, Error>) {
        self.hub.mailboxes.borrow_mut().send(self.channel, Response::new(id, result));
    }

    /// Unsent bytes, and the number of responses so far.
    pub(crate) fn backlog(&self) -> (usize, u64) {
        let mailbox = &self.hub.mailboxes.borrow().by_channel[&self.channel];
        (mailbox.bytes.len(), mailbox.count)
    }

    /// The next bytes to write. A call implies that the previous bytes have been written.
    pub(crate) fn poll_take(&self, cx: &Context<'_>) -> Poll<Result<Vec<u8>, Error>> {
        let all = &mut *self.hub.mailboxes.borrow_mut();
        let mailbox = all.by_channel.get_mut(&self.channel).expect("a port has its mailbox");
        if mailbox.bytes.len() + mailbox.writing >= MAILBOX_BYTES {
            self.hub.wake();
        }
        all.buffered -= std::mem::replace(&mut mailbox.writing, mailbox.bytes.len());
        if !mailbox.bytes.is_empty() {
            return Poll::Ready(Ok(std::mem::take(&mut mailbox.bytes)));
        }
        mailbox.waker = Some(cx.waker().clone());
        mailbox.error.map_or(Poll::Pending, |error| Poll::Ready(Err(error)))
    }

    pub(crate) async fn take(&self) -> Result<Vec<u8>, Error> {
        poll_fn(|cx| self.poll_take(cx)).await
    }
}

impl Drop for Port {
    fn drop(&mut self) {
        let mut all = self.hub.mailboxes.borrow_mut();
        if let Some(mailbox) = all.by_channel.remove(&self.channel) {
            all.buffered -= mailbox.bytes.len() + mailbox.writing;
        }
        self.hub.service.borrow_mut().close(self.channel);
    }
}

/// Counts the buffered bytes of an incomplete request. Only one thread uses it: the counts are
/// atomic because tonic requires `Send` bodies.
pub(crate) struct Partial {
    own: AtomicUsize,
    all: Arc<AtomicUsize>,
}

impl Partial {
    pub(crate) fn bytes(&self) -> usize {
        self.own.load(Relaxed)
    }

    pub(crate) fn set(&self, bytes: usize) -> Result<(), Error> {
        let all = self.all.load(Relaxed) - self.bytes() + bytes;
        self.all.store(all, Relaxed);
        self.own.store(bytes, Relaxed);
        let fits = all <= RECEIVING_BYTES_MAX || bytes <= SMALL_REQUEST_BYTES;
        fits.ok_or(Error::TooManyRequests)
    }

    /// Counts a buffer's bytes against the limit, and shrinks the buffer after a large request.
    pub(crate) fn keep(&self, buffer: &mut Vec<u8>) -> Result<(), Error> {
        if buffer.len() < self.bytes() {
            buffer.shrink_to(2 * SMALL_REQUEST_BYTES);
        }
        self.set(buffer.len())
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        self.all.store(self.all.load(Relaxed) - self.bytes(), Relaxed);
    }
}
