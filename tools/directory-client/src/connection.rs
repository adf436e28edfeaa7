//! Tracks pending requests, and moves them to another node when one fails.

use crate::binary::BinaryLink;
use crate::cache::Cache;
use crate::grpc::GrpcLink;
use crate::probe::{self, Round, Verdict};
use crate::watches::Watches;
use crate::{Api, ClientError, Config, Result};
use gavel_directory::Error;
use gavel_directory::limits::{REQUEST_BYTES_MAX, SESSION_IDLE_MS};
use gavel_directory::protocol::{Call, Reply, Request, Response};
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::TcpStream;
use std::time::{Duration, Instant};

/// The longest request timeout. It is half of the time for which the directory remembers an idle
/// session, so that a repeated write is still recognised as a duplicate.
pub(crate) const TIMEOUT_MAX: Duration = Duration::from_millis(SESSION_IDLE_MS / 2);
/// Longest wait between two checks of the deadlines.
pub(crate) const WAIT_MAX: Duration = Duration::from_millis(50);
/// The least time without an answer before the client probes the nodes with a test read.
const PROBE_DELAY_MIN: Duration = Duration::from_millis(10);

/// One connection to one node.
pub(crate) trait Link: Send {
    /// Queues a request.
    fn send(&mut self, request: &Request);

    /// Writes queued requests, and reads for at most `wait`. True if anything arrived.
    fn exchange(&mut self, wait: Duration, into: &mut Vec<Response>) -> io::Result<bool>;
}

pub(crate) fn open_link(config: &Config, stream: TcpStream) -> io::Result<Box<dyn Link>> {
    stream.set_nodelay(true)?;
    stream.set_nonblocking(true)?;
    match config.api {
        Api::Binary => BinaryLink::open(config, stream),
        Api::Etcd => GrpcLink::open(config, stream),
    }
}

struct Pending {
    request: Request,
    deadline: Instant,
    /// False for the client's internal requests, whose results the application does not see.
    is_awaited: bool,
}

/// A client of the directory. It connects with its first call.
pub struct Directory {
    pub(crate) config: Config,
    pub(crate) link: Option<Box<dyn Link>>,
    pub(crate) watches: Watches,
    pub(crate) cache: Cache,
    /// The time of the node's last answer, or of the request that ended an idle period.
    pub(crate) heard_at: Instant,
    endpoint: usize,
    /// Connection failures since the last reply.
    failures: usize,
    probes: Option<Round>,
    /// How long the present silence had lasted when its last probes ended.
    probed_after: Duration,
    last_failure: String,
    /// The deadline of the running call, if that makes several requests.
    call_deadline: Option<Instant>,
    session: u64,
    last_id: u64,
    /// Boxed, because the map moves its values with every removal.
    pending: BTreeMap<u64, Box<Pending>>,
    finished: VecDeque<(u64, Result<Reply>)>,
    responses: Vec<Response>,
}

impl Directory {
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self {
            config,
            link: None,
            watches: Watches::default(),
            cache: Cache::default(),
            heard_at: Instant::now(),
            endpoint: 0,
            failures: 0,
            probes: None,
            probed_after: Duration::ZERO,
            last_failure: "timed out".into(),
            call_deadline: None,
            session: crate::random_name(),
            last_id: 0,
            pending: BTreeMap::new(),
            finished: VecDeque::new(),
            responses: Vec::new(),
        }
    }

    /// Makes a call and waits for its reply.
    ///
    /// # Errors
    /// [`ClientError`], as for every method here.
    pub fn call(&mut self, call: Call) -> Result<Reply> {
        let id = self.submit(call);
        self.wait_for(id)
    }

    /// Queues a call without waiting, and returns its id for [`Directory::receive`]. A read may
    /// overtake a write that is still under way.
    pub fn submit(&mut self, call: Call) -> u64 {
        self.begin(call, true)
    }

    /// The result of any submitted call; None if none is under way.
    pub fn receive(&mut self) -> Option<(u64, Result<Reply>)> {
        while self.finished.is_empty() && !self.is_idle() {
            self.pump(WAIT_MAX);
        }
        self.finished.pop_front()
    }

    /// Runs `step`, whose requests fail at `deadline` at the latest.
    pub(crate) fn until<T>(&mut self, deadline: Instant, step: impl FnOnce(&mut Self) -> T) -> T {
        self.call_deadline = Some(deadline);
        let result = step(self);
        self.call_deadline = None;
        result
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    pub(crate) fn begin(&mut self, call: Call, is_awaited: bool) -> u64 {
        self.last_id += 1;
        let mut request = Request { id: self.last_id, ..call.into() };
        if request.call.needs_session() {
            request.session = self.session;
            request.first_unanswered = *self.pending.keys().next().unwrap_or(&request.id);
        }
        self.enqueue(request, is_awaited);
        self.last_id
    }

    pub(crate) fn enqueue(&mut self, request: Request, is_awaited: bool) {
        if request.call.size_bytes() > REQUEST_BYTES_MAX {
            return self.finished.push_back((request.id, Err(Error::RequestTooLarge.into())));
        }
        let now = Instant::now();
        if self.is_idle() {
            self.end_silence(now);
        }
        self.link.iter_mut().for_each(|link| link.send(&request));
        let deadline = now + self.config.timeout.min(TIMEOUT_MAX);
        let deadline = self.call_deadline.map_or(deadline, |it| it.min(deadline));
        self.pending.insert(request.id, Box::new(Pending { request, deadline, is_awaited }));
    }

    pub(crate) fn wait_for(&mut self, id: u64) -> Result<Reply> {
        while self.pending.contains_key(&id) {
            self.pump(WAIT_MAX);
        }
        let at = self.finished.iter().rposition(|finished| finished.0 == id);
        at.and_then(|at| self.finished.remove(at)).expect("an awaited request has a result").1
    }

    /// One round of I/O.
    pub(crate) fn pump(&mut self, wait: Duration) {
        if let Err(error) = self.exchange(wait) {
            self.fail_over(&error);
        }
        let now = Instant::now();
        while let Some((&id, _)) = self.pending.first_key_value().filter(|it| it.1.deadline <= now)
        {
            self.finish(id, Err(ClientError::Unavailable(self.last_failure.clone())));
        }
    }

    fn exchange(&mut self, wait: Duration) -> io::Result<()> {
        let wait = wait.min(match self.probes {
            Some(_) => probe::POLL,
            None if self.is_idle() => wait,
            None => self.probe_delay(),
        });
        let Some(link) = &mut self.link else { return self.connect() };
        let mut responses = std::mem::take(&mut self.responses);
        let heard = link.exchange(wait, &mut responses);
        responses.drain(..).try_for_each(|response| self.take(response))?;
        self.responses = responses;
        if heard? {
            self.end_silence(Instant::now());
        } else if self.is_idle() {
            self.probes = None;
        } else if self.heard_at.elapsed() > self.config.silence {
            return Err(io::Error::other("the node is silent, or has no leader"));
        } else if let Some(endpoint) = self.probe() {
            self.fail_over(&io::Error::other("the node is silent"));
            self.endpoint = endpoint;
        }
        Ok(())
    }

    fn end_silence(&mut self, now: Instant) {
        self.heard_at = now;
        self.probes = None;
        self.probed_after = Duration::ZERO;
    }

    /// The silence before a probe. It doubles with each failure, so that a request that stalls
    /// every node in turn is answered in the end.
    fn probe_delay(&self) -> Duration {
        (self.config.silence / 64).max(PROBE_DELAY_MIN).saturating_mul(1 << self.failures.min(6))
    }

    /// Advances the probes. Returns an endpoint to switch to, if one answers while the current one
    /// is silent and all pending requests can be repeated safely.
    fn probe(&mut self) -> Option<usize> {
        let silent_for = self.heard_at.elapsed();
        let probe_delay = self.probe_delay();
        if self.config.endpoints.len() < 2 || silent_for < probe_delay.max(self.probed_after * 2) {
            return None;
        }
        let begin = || Round::begin(&self.config, self.endpoint, probe_delay);
        let verdict = self.probes.get_or_insert_with(begin).poll(&self.config)?;
        self.probes = None;
        self.probed_after = silent_for;
        let Verdict::Change(endpoint) = verdict else { return None };
        let mut requests = self.pending.values().map(|pending| &pending.request);
        requests.all(|it| probe::is_repeatable(it, self.config.api)).then_some(endpoint)
    }

    fn connect(&mut self) -> io::Result<()> {
        let address = self.config.endpoints.get(self.endpoint);
        let address = address.ok_or_else(|| io::Error::other("no endpoint is configured"))?;
        // Limit the wait, because a host without power never refuses the connection.
        let limit = self.probe_delay().saturating_mul(4).min(self.config.silence);
        let limit = self.pending.values().next().map_or(limit, |oldest| {
            limit.min(oldest.deadline.saturating_duration_since(Instant::now()).max(WAIT_MAX))
        });
        let stream = TcpStream::connect_timeout(address, limit)?;
        let link = self.link.insert(open_link(&self.config, stream)?);
        self.watches.resume(link.as_mut());
        self.pending.values().for_each(|pending| link.send(&pending.request));
        self.end_silence(Instant::now());
        Ok(())
    }

    fn fail_over(&mut self, error: &io::Error) {
        let address = self.config.endpoints.get(self.endpoint).map(|it| format!("{it}: "));
        self.last_failure = format!("{}{error}", address.unwrap_or_default());
        self.cache = Cache::default();
        if self.link.take().is_some() && self.config.api == Api::Etcd {
            let writes = self.pending.values().filter(|it| it.request.session != 0);
            for id in writes.map(|it| it.request.id).collect::<Vec<_>>() {
                self.finish(id, Err(ClientError::Unavailable(self.last_failure.clone())));
            }
        }
        self.endpoint = (self.endpoint + 1) % self.config.endpoints.len().max(1);
        self.failures += 1;
        if self.failures >= self.config.endpoints.len() {
            crate::back_off();
        }
    }

    fn take(&mut self, response: Response) -> io::Result<()> {
        use Error::*;
        let id = response.id;
        self.cache.saw_hot_key |= response.is_hot;
        match (id, response.into_result()) {
            (0, Err(error @ (AuthFailed | UserEmpty | PermissionDenied | TlsRequired))) => {
                self.end_watches(error.text());
                return Err(io::Error::other(error));
            }
            (0, Err(error))
            | (_, Err(error @ (Timeout | NoLeader | Removed | Stopping | RoleChanged)))
            | (_, Err(error @ InvalidToken)) => {
                return Err(io::Error::other(error));
            }
            (0, Ok(Reply::Watch(response))) => self.take_events(response),
            (0, Ok(Reply::Release(recall))) => self.release(recall.key),
            (_, result) => {
                match (self.pending.get(&id).map(|it| &it.request.call), &result) {
                    (Some(call), Ok(Reply::Watch(created))) => self.watches.add(call, created),
                    (Some(Call::Hold(hold)), Ok(Reply::Hold(held))) => self.cache.add(hold, held),
                    _ => {}
                }
                self.finish(id, result.map_err(ClientError::from));
                self.failures = 0;
            }
        }
        Ok(())
    }

    fn finish(&mut self, id: u64, result: Result<Reply>) {
        if self.pending.remove(&id).is_some_and(|pending| pending.is_awaited) {
            self.finished.push_back((id, result));
        }
    }
}
