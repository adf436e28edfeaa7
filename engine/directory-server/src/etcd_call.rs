//! One call of etcd's API, over gRPC or JSON: requests in, frames of response messages out.

use crate::caller_authentication::Caller;
use crate::grpc::status_of;
use crate::service_channel::{Framing, Port};
use crate::shared_state::Hub;
use crate::{locks_and_elections, node_status_and_members, probes};
use gavel_directory::Error;
use gavel_directory::protocol::{Call, Method};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::task::{JoinHandle, spawn_local};
use tokio::time::{Sleep, sleep};
use tonic::Status;

/// A stream takes no further requests while so many bytes of its responses are unread.
const BACKLOG_BYTES_MAX: usize = 1 << 20;
/// Methods that need no authentication. etcdctl and Patroni list the members before they log in.
const OPEN_METHODS: [&str; 4] =
    ["auth/authenticate", "cluster/member/list", "health/check", "health/watch"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Unary,
    /// One request, and responses until the client leaves.
    Feed,
    /// A response for each request, until the requests end.
    Echo,
    /// Any number of requests, and responses until the client leaves.
    Endless,
}

pub(crate) struct Exchange {
    port: Rc<Port>,
    shape: Shape,
    requests: u64,
    is_input_over: bool,
    /// Runs a call that takes several steps.
    task: Option<JoinHandle<()>>,
    deadline: Option<Pin<Box<Sleep>>>,
}

impl Exchange {
    /// Refuses a caller without a role before its requests are read.
    pub(crate) fn new(
        hub: &Rc<Hub>,
        method: &Method,
        caller: Caller,
        needs_leader: bool,
        timeout: Option<Duration>,
    ) -> Result<Self, Error> {
        let shape = match method.json_path {
            "watch" => Shape::Endless,
            "election/observe" | "health/watch" => Shape::Feed,
            "lease/keepalive" => Shape::Echo,
            _ => Shape::Unary,
        };
        if let Err(error) = caller.role
            && !OPEN_METHODS.contains(&method.json_path)
        {
            hub.mailboxes.borrow_mut().tally.count(error);
            return Err(error);
        }
        let port = Rc::new(hub.open(Framing::Messages, Some(caller)));
        let may_last =
            shape != Shape::Unary || matches!(method.json_path, "lock/lock" | "election/campaign");
        if needs_leader || may_last {
            port.describe(needs_leader, may_last);
        }
        let deadline = timeout.map(|it| Box::pin(sleep(it)));
        Ok(Self { port, shape, requests: 0, is_input_over: false, task: None, deadline })
    }

    pub(crate) fn is_stream(&self) -> bool {
        self.shape != Shape::Unary
    }

    /// False if the method takes exactly one request.
    pub(crate) fn takes_many(&self) -> bool {
        matches!(self.shape, Shape::Echo | Shape::Endless)
    }

    pub(crate) fn wants_input(&self) -> bool {
        !self.is_input_over && (self.requests == 0 || self.port.backlog().0 < BACKLOG_BYTES_MAX)
    }

    pub(crate) fn submit(&mut self, call: Call) {
        if self.is_input_over {
            return;
        }
        self.requests += 1;
        self.is_input_over = !self.takes_many();
        let request = call.into();
        let port = Rc::clone(&self.port);
        let Some(request) = port.admit(request) else { return };
        if !matches!(request.call, Call::MoveLeader(_) | Call::WatchHealth(_))
            && !locks_and_elections::handles(&request.call)
        {
            return port.submit(request);
        }
        self.task = Some(spawn_local(async move {
            let result = match request.call {
                Call::MoveLeader(it) => {
                    node_status_and_members::move_leader(&port.hub, it.target_id).await
                }
                Call::WatchHealth(it) => probes::watch_health(&port, &it.service).await,
                call => locks_and_elections::run(&port, call).await,
            };
            port.answer(0, result);
        }));
    }

    /// The client will send no more.
    pub(crate) fn end_input(&mut self) {
        self.is_input_over = true;
    }

    /// The next whole frames; None when the call is complete.
    pub(crate) fn poll_output(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Result<Option<Vec<u8>>, Status>> {
        let output = self.poll_frames(cx);
        // A busy stream may always have output, so its deadline comes first. A single response is
        // still passed on, because it may grant a lock.
        if (output.is_pending() || self.is_stream())
            && self.deadline.as_mut().is_some_and(|it| it.as_mut().poll(cx).is_ready())
        {
            return Poll::Ready(Err(Status::deadline_exceeded("context deadline exceeded")));
        }
        output.map_err(status_of)
    }

    fn poll_frames(&self, cx: &Context<'_>) -> Poll<Result<Option<Vec<u8>>, Error>> {
        match self.port.poll_take(cx) {
            Poll::Pending
                if self.is_input_over
                    && matches!(self.shape, Shape::Unary | Shape::Echo)
                    && self.port.backlog().1 >= self.requests =>
            {
                Poll::Ready(Ok(None))
            }
            taken => taken.map_ok(Some),
        }
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        self.task.iter().for_each(JoinHandle::abort);
    }
}
