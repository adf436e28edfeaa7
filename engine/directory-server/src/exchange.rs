//! One call of etcd's API, whichever way it came: request messages in, gRPC messages out.

use crate::hub::{Framing, Hub, Port};
use crate::{concurrency, maintenance};
use gavel_directory::Error;
use gavel_directory::codec::{Message, Raw};
use gavel_directory::protocol::{Call, Method};
use std::rc::Rc;
use std::task::{Context, Poll};
use tokio::task::{JoinHandle, spawn_local};

/// A stream takes no further requests while so many bytes of its responses are unread.
const BACKLOG_BYTES_MAX: usize = 1 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Unary,
    /// A response for each request, until the requests end.
    Echo,
    /// Responses until the client leaves.
    Endless,
}

pub(crate) struct Exchange {
    pub(crate) port: Rc<Port>,
    tag: u64,
    shape: Shape,
    requests: u64,
    is_input_over: bool,
    /// Runs a call that takes several steps.
    task: Option<JoinHandle<()>>,
}

impl Exchange {
    pub(crate) fn new(hub: &Rc<Hub>, method: &Method, needs_leader: bool) -> Self {
        let shape = match method.json_path {
            "watch" | "election/observe" => Shape::Endless,
            "lease/keepalive" => Shape::Echo,
            _ => Shape::Unary,
        };
        let port = Rc::new(hub.open(Framing::Grpc, needs_leader));
        Self { port, tag: method.tag, shape, requests: 0, is_input_over: false, task: None }
    }

    pub(crate) fn is_stream(&self) -> bool {
        self.shape != Shape::Unary
    }

    pub(crate) fn wants_input(&self) -> bool {
        !self.is_input_over && self.port.backlog().0 < BACKLOG_BYTES_MAX
    }

    pub(crate) fn submit(&mut self, message: &[u8]) -> Result<(), Error> {
        if self.is_input_over {
            return Ok(());
        }
        let mut call = Call::Unset;
        call.merge_field(self.tag, Raw::Bytes(message), 2)?;
        let port = Rc::clone(&self.port);
        match call {
            Call::MoveLeader(request) => {
                self.task = Some(spawn_local(async move {
                    port.answer(0, maintenance::move_leader(&port.hub, request.target_id).await);
                }));
            }
            call if concurrency::handles(&call) => {
                self.task = Some(spawn_local(async move {
                    port.answer(0, concurrency::run(&port, call).await);
                }));
            }
            call => port.submit(call.into()),
        }
        self.requests += 1;
        self.is_input_over = !self.is_stream() || self.task.is_some();
        Ok(())
    }

    /// The client will send no more. A unary call without a message gets an empty one.
    pub(crate) fn end_input(&mut self) -> Result<(), Error> {
        if !self.is_stream() {
            self.submit(&[])?;
        }
        self.is_input_over = true;
        Ok(())
    }

    /// The next whole messages; None when the call is complete.
    pub(crate) fn poll_output(&self, cx: &Context<'_>) -> Poll<Result<Option<Vec<u8>>, Error>> {
        let is_complete = self.is_input_over
            && self.shape != Shape::Endless
            && self.port.backlog().1 >= self.requests;
        match self.port.poll_take(cx) {
            Poll::Pending if is_complete => Poll::Ready(Ok(None)),
            taken => taken.map_ok(Some),
        }
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        self.task.iter().for_each(JoinHandle::abort);
    }
}
