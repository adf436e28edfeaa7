//! A bounded queue in front of a thread that may block while it writes.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::Duration;

/// Most items that wait to be written; more are dropped.
const QUEUED_MAX: usize = 1_024;
/// How long a flush waits.
const FLUSH_WITHIN: Duration = Duration::from_secs(1);

enum Job<T> {
    Write(T),
    Flush(SyncSender<()>),
}

pub(super) struct Sink<T> {
    jobs: SyncSender<Job<T>>,
    dropped: Arc<AtomicU64>,
}

impl<T: Send + 'static> Sink<T> {
    pub(super) fn start(
        name: &str,
        mut write: impl FnMut(T) -> io::Result<()> + Send + 'static,
    ) -> io::Result<Self> {
        let (jobs, queued) = sync_channel(QUEUED_MAX);
        let dropped = Arc::new(AtomicU64::new(0));
        let failed = Arc::clone(&dropped);
        std::thread::Builder::new().name(name.into()).spawn(move || {
            for job in queued {
                match job {
                    Job::Write(item) => {
                        failed.fetch_add(u64::from(write(item).is_err()), Ordering::Relaxed);
                    }
                    // The caller may have timed out.
                    Job::Flush(done) => drop(done.send(())),
                }
            }
        })?;
        Ok(Self { jobs, dropped })
    }

    pub(super) fn push(&self, item: T) {
        if self.jobs.try_send(Job::Write(item)).is_err() {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The number of items dropped because the queue was full or the write failed.
    pub(super) fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    pub(super) fn flush(&self) {
        let (done, written) = sync_channel(1);
        if self.jobs.try_send(Job::Flush(done)).is_ok() {
            let _ = written.recv_timeout(FLUSH_WITHIN);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::channel;

    #[test]
    fn a_blocked_writer_blocks_no_caller_and_drops_are_counted() {
        let (entered, is_inside) = channel();
        let (_release, released) = channel::<()>();
        let write = move |_: usize| {
            let _ = entered.send(());
            released.recv().map_err(io::Error::other)
        };
        let sink = Sink::start("blocked", write).unwrap();
        sink.push(0);
        is_inside.recv().unwrap();
        (0..QUEUED_MAX + 7).for_each(|item| sink.push(item));
        assert_eq!(sink.dropped(), 7);
    }
}
