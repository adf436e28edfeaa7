//! Joins the service to the connections: each channel has a mailbox of encoded responses.
//!
//! Invariants: no borrow is held across an await; all unsent bytes are counted.
//! Limits: [`MAILBOX_BYTES`], [`BUFFERED_BYTES_MAX`], [`RECEIVING_BYTES_MAX`].

use crate::forward::Uplink;
use gavel_contract::{Clock, ReplicatedLog};
use gavel_directory::codec::Message;
use gavel_directory::limits::FRAME_BYTES_MAX;
use gavel_directory::protocol::{Call, Forward, Reply, Request, Response};
use gavel_directory::service::{Channel, Identity, Outlet, Service};
use gavel_directory::{Directory, Error};
use gavel_io::clock::SystemClock;
use gavel_node::control;
use gavel_node::hosted::Hosted;
use gavel_pipeline::Replica;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};
use tokio::sync::Notify;

/// A channel with so many unsent bytes gets no further reads or events.
const MAILBOX_BYTES: usize = 64 << 10;
/// Unsent bytes of all channels. Past it large reads are refused; past twice as much, a channel
/// that is sent a large response is closed.
const BUFFERED_BYTES_MAX: usize = 512 << 20;
/// Bytes of all requests that have arrived in part. Past it only small ones are waited for.
const RECEIVING_BYTES_MAX: usize = 256 << 20;
const SMALL_REQUEST_BYTES: usize = 16 << 10;
/// Longest pause of the service (ms).
const IDLE_MS: u64 = 10;
/// Calls that require a leader fail once there has been none for so long.
const LEADERLESS: Duration = Duration::from_secs(1);

/// Wakes the service, from any thread.
#[derive(Default)]
pub(crate) struct Bell(Notify);

impl Wake for Bell {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

/// How a channel's responses are encoded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Framing {
    /// Frames of [`Response`].
    Binary,
    /// gRPC messages. An error ends the channel.
    Grpc,
}

struct Mailbox {
    framing: Framing,
    bytes: Vec<u8>,
    /// Bytes that the connection has taken and is still writing.
    writing: usize,
    /// Responses so far.
    count: u64,
    error: Option<Error>,
    needs_leader: bool,
    waker: Option<Waker>,
}

impl Mailbox {
    fn wake(&mut self) {
        self.waker.take().into_iter().for_each(Waker::wake);
    }
}

#[derive(Default)]
pub(crate) struct Mailboxes {
    by_channel: BTreeMap<Channel, Mailbox>,
    opened: u64,
    pub(crate) buffered: usize,
    pub(crate) uplink: Uplink,
}

impl Outlet for Mailboxes {
    fn send(&mut self, to: Channel, response: Response) {
        let Some(mailbox) = self.by_channel.get_mut(&to).filter(|it| it.error.is_none()) else {
            return;
        };
        let out = &mut mailbox.bytes;
        let start = out.len();
        out.reserve(256);
        match mailbox.framing {
            Framing::Binary => response.frame(out),
            Framing::Grpc => match response.into_result() {
                Ok(reply) => {
                    out.extend([0; 5]);
                    reply.encode_inner(out);
                    let len = (out.len() - start - 5) as u32;
                    out[start + 1..start + 5].copy_from_slice(&len.to_be_bytes());
                }
                Err(error) => mailbox.error = Some(error),
            },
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

pub(crate) struct Hub {
    pub(crate) service: RefCell<Service<Replica<Directory>>>,
    pub(crate) mailboxes: RefCell<Mailboxes>,
    pub(crate) control: Box<dyn Fn(control::Request) -> control::Answer + Send>,
    pub(crate) connections: Cell<usize>,
    pub(crate) receiving: Cell<usize>,
    bell: Arc<Bell>,
    clock: SystemClock,
}

impl Hub {
    pub(crate) fn new(hosted: Hosted<Directory>, identity: Identity, bell: Arc<Bell>) -> Self {
        let Hosted { replica, clock, control, .. } = hosted;
        let service = RefCell::new(Service::new(replica, identity, clock.now()));
        Self {
            service,
            mailboxes: RefCell::default(),
            control,
            connections: 0.into(),
            receiving: 0.into(),
            bell,
            clock,
        }
    }

    pub(crate) fn wake(&self) {
        self.bell.0.notify_one();
    }

    /// Polls the service for ever.
    pub(crate) async fn run(self: Rc<Self>) {
        let mut led_at = Instant::now();
        let mut timer = pin!(tokio::time::sleep_until(led_at.into()));
        loop {
            let (work, pause_ms) = self.poll(&mut led_at);
            if work > 0 {
                tokio::task::yield_now().await;
                continue;
            }
            let until = (Instant::now() + Duration::from_millis(pause_ms)).into();
            if timer.is_elapsed() || until < timer.deadline() {
                timer.as_mut().reset(until);
            }
            race(self.bell.0.notified(), timer.as_mut()).await;
        }
    }

    fn poll(&self, led_at: &mut Instant) -> (usize, u64) {
        let (mut service, mut mailboxes) = (self.service.borrow_mut(), self.mailboxes.borrow_mut());
        let work = service.poll(self.clock.now(), &mut *mailboxes);
        if work > 0 && service.log().outstanding() > 0 {
            gavel_io::doorbell::ring();
        }
        if service.log().leadership().leader.is_some() {
            *led_at = Instant::now();
        } else if work == 0 && led_at.elapsed() > LEADERLESS {
            for mailbox in mailboxes.by_channel.values_mut().filter(|it| it.needs_leader) {
                mailbox.error = Some(Error::NoLeader);
                mailbox.wake();
            }
        }
        (work, service.next_timer_ms().clamp(1, IDLE_MS))
    }

    pub(crate) fn open(self: &Rc<Self>, framing: Framing, needs_leader: bool) -> Port {
        let mut mailboxes = self.mailboxes.borrow_mut();
        mailboxes.opened += 1;
        let (channel, bytes) = (Channel(mailboxes.opened), Vec::new());
        let mailbox = Mailbox {
            framing,
            bytes,
            writing: 0,
            count: 0,
            error: None,
            needs_leader,
            waker: None,
        };
        mailboxes.by_channel.insert(channel, mailbox);
        Port { hub: Rc::clone(self), channel, receiving: 0.into() }
    }

    /// A call of the server itself. `R` is the type of its reply.
    pub(crate) async fn call<R: Message>(self: &Rc<Self>, call: Call) -> Result<R, Error> {
        let port = self.open(Framing::Grpc, false);
        port.submit(call.into());
        R::decode(&port.take().await?[5..])
    }
}

/// The connection's end of a channel. Dropping it closes the channel.
pub(crate) struct Port {
    pub(crate) hub: Rc<Hub>,
    channel: Channel,
    receiving: Cell<usize>,
}

impl Port {
    /// Counts the start of a request whose rest is still to come.
    pub(crate) fn keep_partial(&self, partial: &mut Vec<u8>) -> Result<(), Error> {
        let (all, bytes) = (&self.hub.receiving, partial.len());
        let before = self.receiving.replace(bytes);
        all.set(all.get() - before + bytes);
        if bytes < before {
            partial.shrink_to(2 * SMALL_REQUEST_BYTES);
        }
        let fits = all.get() <= RECEIVING_BYTES_MAX || bytes <= SMALL_REQUEST_BYTES;
        fits.then_some(()).ok_or(Error::TooManyRequests)
    }

    pub(crate) fn submit(&self, request: Request) {
        let hub = &self.hub;
        match crate::maintenance::answer(hub, &request.call) {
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

    /// The next bytes to write. Calling it says that the last ones are written.
    pub(crate) fn poll_take(&self, cx: &Context<'_>) -> Poll<Result<Vec<u8>, Error>> {
        let all = &mut *self.hub.mailboxes.borrow_mut();
        let had_room = all.has_room(self.channel);
        let mailbox = all.by_channel.get_mut(&self.channel).expect("a port has its mailbox");
        if !had_room {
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
        self.hub.receiving.update(|all| all - self.receiving.get());
        self.hub.service.borrow_mut().close(self.channel);
    }
}

/// The result of the future that ends first.
pub(crate) async fn race<T>(one: impl Future<Output = T>, other: impl Future<Output = T>) -> T {
    let (mut one, mut other) = (pin!(one), pin!(other));
    poll_fn(|cx| match one.as_mut().poll(cx) {
        Poll::Pending => other.as_mut().poll(cx),
        ready => ready,
    })
    .await
}
