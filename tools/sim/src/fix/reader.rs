//! Runs a drop copy's *reader*, the task that fetches stored fills and reports from the nodes, in
//! virtual time. It hands them in batches to the firm's connection.

use super::cluster::{Cluster, SharedCluster};
use super::stores::{self, NODES, Shadow};
use gavel_fix::Now;
use gavel_fix::drop_copy::{
    Batch, Days, DaysOf, Fills, Over, Port, Reading, Refusal, ReportsFrom, Stored, Task,
};
use gavel_types::{Random, SessionUuid};
use std::cell::RefCell;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// Stands for the reader's thread. The reader runs whenever its connection asks for a batch.
pub(super) struct Reader {
    port: Nodes,
    running: Option<Pin<Box<dyn Future<Output = ()>>>>,
}

impl Reader {
    pub(super) fn new(cluster: SharedCluster, gateway: usize, random: Random) -> Self {
        let port = Nodes { cluster, gateway, first: gateway, sent: Rc::default(), random };
        Self { port, running: None }
    }
}

impl Reading for Reader {
    fn start(&mut self, task: Task) -> bool {
        self.running = Some(Box::pin(task.run(self.port.clone())));
        true
    }

    fn next_batch(&mut self) -> Option<Batch> {
        let polled = self.running.as_mut()?.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        assert!(polled.is_pending(), "a reader runs as long as its connection");
        self.port.sent.take()
    }
}

#[derive(Clone)]
struct Nodes {
    cluster: SharedCluster,
    gateway: usize,
    /// The node that is asked first.
    first: usize,
    /// The batch that the connection has not taken yet.
    sent: Rc<RefCell<Option<Batch>>>,
    random: Random,
}

impl Nodes {
    /// Asks the node `only`, or else all in turn. `answer` computes a node's reply from the state
    /// of its stores. One request in ten is lost, so the reader often changes nodes.
    fn ask<T>(
        &mut self,
        only: Option<usize>,
        answer: impl Fn(&Cluster, Shadow, &mut Random) -> Option<T>,
    ) -> Result<T, Refusal> {
        let cluster = &*self.cluster.borrow();
        for node in (self.first..self.first + NODES).map(|it| it % NODES) {
            let shadow = cluster.stores.shadows[node];
            if only.is_none_or(|only| only == node)
                && cluster.is_reachable_from(self.gateway)
                && shadow.down_until <= cluster.node.time
                && !self.random.one_in(10)
                && let Some(answer) = answer(cluster, shadow, &mut self.random)
            {
                self.first = if only.is_none() { node } else { self.first };
                return Ok(answer);
            }
        }
        Err(Refusal { text: "No node answers.".into(), lacks_trades: false })
    }
}

impl Port for Nodes {
    fn node_count(&self) -> usize {
        NODES
    }

    fn session(&self) -> SessionUuid {
        self.cluster.borrow().node.machine.sessions()[super::DROP_COPY].uuid
    }

    /// The day begins at the log's start, as a run lies within one day.
    fn days(&mut self, node: Option<usize>, _: DaysOf) -> Result<Days, Refusal> {
        self.ask(node, |_, _, _| Some(Days { cursor: "0_end".into(), ..Days::default() }))
    }

    fn fills(&mut self, node: Option<usize>, after: &str, _: bool) -> Result<Fills, Refusal> {
        self.ask(node, |it, shadow, random| {
            it.stores.fills(&it.node, shadow.applied, after, random)
        })
    }

    fn reports(
        &mut self,
        node: Option<usize>,
        of: SessionUuid,
        from: ReportsFrom,
    ) -> Result<Vec<Stored>, Refusal> {
        self.ask(node, |it, shadow, random| {
            Some(stores::reports(&it.node, shadow, (of, from), random))
        })
    }

    fn now(&self) -> Now {
        super::now_at(self.cluster.borrow().node.time)
    }

    async fn pause(&mut self, time: Duration) {
        let end = self.now().mono.0 + time.as_nanos() as u64;
        until(|| self.now().mono.0 >= end).await;
    }

    async fn send(&mut self, batch: Batch) -> Result<(), Over> {
        until(|| self.sent.borrow().is_none()).await;
        self.sent.replace(Some(batch));
        Ok(())
    }

    /// Always false: the simulator drops the reader when its connection ends.
    fn is_over(&self) -> bool {
        false
    }
}

fn until(is_done: impl Fn() -> bool) -> impl Future<Output = ()> {
    poll_fn(move |_| if is_done() { Poll::Ready(()) } else { Poll::Pending })
}
