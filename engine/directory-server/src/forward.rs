//! A standby's connection to the leader, which carries its clients' writes.
//!
//! Invariants: a connection serves one term; after a failure all unanswered writes are sent again,
//! and the leader skips those that it has.

use crate::hub::{Hub, race};
use gavel_directory::codec::Message;
use gavel_directory::limits::{PENDING_BYTES_MAX, REQUEST_TIMEOUT_MS};
use gavel_directory::protocol::{Call, Forward, PREFACE, Request};
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep_until, timeout};

const RETRY: Duration = Duration::from_millis(5);
const CONNECT: Duration = Duration::from_millis(REQUEST_TIMEOUT_MS / 4);

/// Writes that wait for the connection.
#[derive(Default)]
pub(crate) struct Uplink {
    /// The leader and its term.
    target: Option<(SocketAddr, u64)>,
    bytes: Vec<u8>,
    waker: Option<Waker>,
}

impl Uplink {
    pub(crate) fn push(&mut self, leader: SocketAddr, forward: Forward) {
        let target = Some((leader, forward.term));
        if std::mem::replace(&mut self.target, target) != target {
            self.bytes.clear();
        }
        Request::from(Call::Forward(forward)).frame(&mut self.bytes);
        self.waker.take().into_iter().for_each(Waker::wake);
    }
}

/// Waits until `look` finds something.
async fn until<T>(hub: &Hub, look: impl Fn(&mut Uplink) -> Option<T>) -> T {
    poll_fn(|cx| {
        let uplink = &mut hub.mailboxes.borrow_mut().uplink;
        uplink.waker = Some(cx.waker().clone());
        look(uplink).map_or(Poll::Pending, Poll::Ready)
    })
    .await
}

pub(crate) async fn run(hub: Rc<Hub>) {
    loop {
        let target = until(&hub, |uplink| uplink.target).await;
        let is_over = |it: &mut Uplink| {
            (it.target != Some(target) || it.bytes.len() > 2 * PENDING_BYTES_MAX).then_some(())
        };
        let connection = async {
            // Whatever the failure, the remedy is a new connection.
            let _ = send(&hub, target.0).await;
            sleep_until(Instant::now() + RETRY).await;
        };
        race(until(&hub, is_over), connection).await;
        hub.mailboxes.borrow_mut().uplink = Uplink::default();
        hub.service.borrow_mut().resend();
        hub.wake();
    }
}

async fn send(hub: &Hub, leader: SocketAddr) -> io::Result<()> {
    let mut stream = timeout(CONNECT, TcpStream::connect(leader)).await??;
    stream.set_nodelay(true)?;
    let (mut reader, mut writer) = stream.split();
    let write = async {
        writer.write_all(PREFACE).await?;
        loop {
            let take =
                |it: &mut Uplink| Some(std::mem::take(&mut it.bytes)).filter(|it| !it.is_empty());
            writer.write_all(&until(hub, take).await).await?;
        }
    };
    // The leader sends nothing but a refusal.
    race(write, async { reader.read_u8().await.map(drop) }).await
}
