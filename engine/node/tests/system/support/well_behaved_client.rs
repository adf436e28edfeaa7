//! A well-behaved client that trades alongside hostile ones.

use super::{Client, Node, WITHIN, client_frames};
use gavel_wire::server::SequencedBody;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// The slowest acceptable answer from an unoptimised node. Time spent waiting for a CPU does not
/// count: see [`waited_for_cpu`].
pub(crate) const ANSWER_WITHIN: Duration = Duration::from_secs(1);

/// The healthy client's session.
const SESSION: u32 = 1_000_000;

/// Trades without a pause until it is told to stop.
pub(crate) struct Healthy {
    answers: Receiver<Duration>,
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Healthy {
    pub(crate) fn start(node: &Node) -> Self {
        let (answered, answers) = channel();
        let stop = Arc::new(AtomicBool::new(false));
        let id = node.id();
        let address = node.address;
        let told = Arc::clone(&stop);
        let thread = std::thread::spawn(move || trade(id, address, &answered, &told));
        let healthy = Self { answers, stop, thread: Some(thread) };
        healthy.is_served();
        healthy
    }

    /// Waits until the client gets answers to orders sent after this call.
    pub(crate) fn is_served(&self) {
        for _ in self.answers.try_iter() {}
        for _ in 0..20 {
            self.answers.recv_timeout(WITHIN).expect("the healthy client is answered");
        }
    }

    /// # Panics
    /// If any answer was too slow, or the reports had a gap.
    pub(crate) fn stop(mut self) {
        self.stop.store(true, Ordering::Relaxed);
        let thread = self.thread.take().unwrap();
        thread.join().expect("the healthy client is content");
    }
}

fn trade(node: u32, address: SocketAddr, answered: &Sender<Duration>, stop: &AtomicBool) {
    let mut client = Client::begin(address, SESSION);
    let mut number = 1;
    while !stop.load(Ordering::Relaxed) {
        let waited = waited_for_cpu(node);
        let name = number;
        let began = Instant::now();
        client.send(&client_frames::bid(name));
        let heard = client.hear_report(number);
        assert_eq!(heard.answers(), Some(name));
        client.send(&client_frames::cancel(name + 1, name));
        let heard = client.hear_report(number + 1);
        let SequencedBody::Canceled(body) = heard.report().body else { panic!("{heard:?}") };
        assert_eq!(body.request_cl_ord_id.0, name + 1);
        let took = began.elapsed();
        if took >= ANSWER_WITHIN {
            let waited = waited_for_cpu(node).saturating_sub(waited);
            let own = took.saturating_sub(waited);
            assert!(
                own < ANSWER_WITHIN,
                "an order and its cancel took {took:?}, {own:?} of it work"
            );
        }
        number += 2;
        // The receiver may be gone.
        let _ = answered.send(took);
    }
    client.end();
}

/// Total time that this thread and the node's threads on the order path were runnable but not
/// running.
fn waited_for_cpu(node: u32) -> Duration {
    let others = ["gaveld", "gavel-shadow"];
    let threads = std::fs::read_dir(format!("/proc/{node}/task")).into_iter().flatten();
    let threads = threads.filter_map(|thread| Some(thread.ok()?.path())).filter(|thread| {
        let name = std::fs::read_to_string(thread.join("comm"));
        name.is_ok_and(|name| !others.contains(&name.trim()))
    });
    let waited_ns = threads.chain([PathBuf::from("/proc/thread-self")]).filter_map(|thread| {
        // `schedstat` is missing if the thread has exited or the kernel does not keep it.
        let counted = std::fs::read_to_string(thread.join("schedstat")).ok()?;
        counted.split_whitespace().nth(1)?.parse::<u64>().ok()
    });
    Duration::from_nanos(waited_ns.sum())
}
