//! State shared by the service thread's tasks: the service, the mailboxes and the access rules.
//!
//! Invariants: no borrow is held across an await.

use crate::caller_authentication::Access;
use crate::service_channel::{Framing, Mailboxes};
use gavel_api::model::Replication;
use gavel_contract::{Clock, ReplicatedLog};
use gavel_directory::protobuf::Message;
use gavel_directory::protocol::Call;
use gavel_directory::service::{Identity, Service};
use gavel_directory::{Directory, Error};
use gavel_io::clock::SystemClock;
use gavel_node::directory_node::{DirectoryMember, Hosted};
use gavel_node::health_issues::Diagnosis;
use gavel_pipeline::Replica;
use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::task::{Poll, Wake};
use std::time::{Duration, Instant};
use tokio::sync::Notify;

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

pub(crate) struct Hub {
    pub(crate) service: RefCell<Service<Replica<Directory>>>,
    pub(crate) mailboxes: RefCell<Mailboxes>,
    pub(crate) access: RefCell<Access>,
    pub(crate) address: SocketAddr,
    pub(crate) node: Arc<DirectoryMember>,
    /// The replicator's latest status of this node.
    pub(crate) member: RefCell<Option<Replication>>,
    pub(crate) diagnosis: Arc<Diagnosis>,
    pub(crate) is_removed: Cell<bool>,
    pub(crate) is_learner: Cell<bool>,
    /// Why writes do not reach the leader, and what to do about it.
    pub(crate) forward_failure: RefCell<Option<(String, &'static str)>>,
    pub(crate) connections: Cell<usize>,
    /// Number of open connections that a graceful shutdown waits for.
    pub(crate) draining: Cell<usize>,
    /// Bytes of requests that have arrived in part.
    pub(crate) receiving: Arc<AtomicUsize>,
    pub(crate) started: Instant,
    is_stopping: Cell<bool>,
    stop: Notify,
    bell: Arc<Bell>,
    clock: SystemClock,
}

/// Keeps a connection in the count of open connections until this guard is dropped.
pub(crate) struct Counted(pub(crate) Rc<Hub>, bool);

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.connections.update(|count| count - 1);
        self.0.draining.update(|count| count - usize::from(self.1));
    }
}

impl Hub {
    pub(crate) fn new(
        hosted: Hosted,
        identity: Identity,
        (address, access): (SocketAddr, Access),
        bell: Arc<Bell>,
    ) -> Self {
        let Hosted { replica, clock, node, diagnosis } = hosted;
        let mut service = Service::new(replica, identity, clock.now());
        crate::configure(&mut service, &access.files.settings);
        Self {
            service: service.into(),
            mailboxes: RefCell::default(),
            access: access.into(),
            address,
            node,
            diagnosis,
            member: RefCell::default(),
            is_removed: false.into(),
            is_learner: false.into(),
            forward_failure: RefCell::default(),
            connections: 0.into(),
            draining: 0.into(),
            receiving: Arc::default(),
            started: Instant::now(),
            is_stopping: false.into(),
            stop: Notify::new(),
            bell,
            clock,
        }
    }

    pub(crate) fn count_connection(self: &Rc<Self>, drains: bool) -> Counted {
        self.connections.update(|count| count + 1);
        self.draining.update(|count| count + usize::from(drains));
        Counted(Rc::clone(self), drains)
    }

    pub(crate) fn has_leader(&self) -> bool {
        self.service.borrow_mut().log().leadership().leader.is_some()
    }

    /// Applies reloaded certificates, users and settings, to open connections too.
    pub(crate) fn reload(&self, access: Access) {
        let access = access.after(&self.access.borrow());
        crate::configure(&mut self.service.borrow_mut(), &access.files.settings);
        self.mailboxes.borrow_mut().apply(&access);
        self.mailboxes.borrow_mut().uplink.reconnect();
        self.access.replace(access);
        self.wake();
    }

    /// Ends watches and waiting calls when this member is removed: it receives no further changes,
    /// so they would never end.
    pub(crate) fn set_removed(&self, is_removed: bool) {
        if !self.is_removed.replace(is_removed) && is_removed {
            self.mailboxes.borrow_mut().end_lasting(Error::Removed, true);
        }
    }

    pub(crate) fn begin_to_stop(&self) {
        self.is_stopping.set(true);
        self.stop.notify_waiters();
        self.mailboxes.borrow_mut().end_lasting(Error::Stopping, false);
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.is_stopping.get()
    }

    /// Waits until the node begins to stop.
    pub(crate) async fn stopping(&self) {
        if !self.is_stopping() {
            self.stop.notified().await;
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
        let mut service = self.service.borrow_mut();
        let mut mailboxes = self.mailboxes.borrow_mut();
        let work = service.poll(self.clock.now(), &mut *mailboxes);
        if work > 0 && service.log().outstanding() > 0 {
            gavel_io::thread_wakeup::ring();
        }
        if service.log().leadership().leader.is_some() {
            *led_at = Instant::now();
        } else if work == 0 && led_at.elapsed() > LEADERLESS {
            mailboxes.end_those_that_need_a_leader();
        }
        (work, service.next_timer_ms().clamp(1, IDLE_MS))
    }

    /// Makes a call on the server's own behalf. `R` is the type of the reply.
    pub(crate) async fn call<R: Message>(self: &Rc<Self>, call: Call) -> Result<R, Error> {
        let port = self.open(Framing::Messages, None);
        port.submit(call.into());
        <R as Message>::decode(&port.take().await?[4..])
    }
}

/// The result of the future that ends first.
pub(crate) async fn race<T>(one: impl Future<Output = T>, other: impl Future<Output = T>) -> T {
    let mut one = pin!(one);
    let mut other = pin!(other);
    poll_fn(|cx| match one.as_mut().poll(cx) {
        Poll::Pending => other.as_mut().poll(cx),
        ready => ready,
    })
    .await
}
