//! Tells a silent node from a slow request, by linearizable reads on further connections.
//!
//! ```text
//! no answer --delay--> read at this node --delay--> read at the others
//!     this node answers: stay          another answers, and this one not soon after: change
//! ```
//!
//! Invariants: the client's own connection is not touched. A slow disk, an election and a busy
//! client delay all reads alike, so they are no reason to change.
//! Limits: one connection to each endpoint.

use crate::connection::{Link, open_link};
use crate::{Api, Call, Config};
use gavel_directory::etcd::{Op, RangeRequest};
use gavel_directory::protocol::Request;
use mio::net::TcpStream;
use std::io;
use std::time::{Duration, Instant};

/// Probes are polled at this interval.
pub(crate) const POLL: Duration = Duration::from_millis(2);

/// A read that only a node in touch with the leader answers. Every user may make it.
pub(crate) fn health_check() -> Call {
    Call::Range(RangeRequest { count_only: true, ..RangeRequest::key("health") })
}

/// True if sending the request to a second node cannot change its result.
pub(crate) fn is_repeatable(request: &Request, api: Api) -> bool {
    let returns_values = match &request.call {
        Call::Put(put) => put.prev_kv,
        Call::Delete(delete) => delete.prev_kv,
        Call::Txn(txn) => txn.success.iter().chain(&txn.failure).any(|op| match op {
            Op::Put(put) => put.prev_kv,
            Op::Delete(delete) => delete.prev_kv,
            _ => true,
        }),
        // These are applied without a session, and may wait for long.
        Call::Lock(_) | Call::Campaign(_) | Call::Proclaim(_) | Call::Unlock(_) => return false,
        _ => false,
    };
    // A repeated write is answered from its stored reply. Gavel does not store large replies, and
    // etcd stores none.
    !request.call.needs_session() || api == Api::Binary && !returns_values
}

#[derive(Debug)]
pub(crate) enum Verdict {
    Stay,
    /// Change to the endpoint with this index.
    Change(usize),
}

/// The probes for one period without an answer.
pub(crate) struct Round {
    endpoint: usize,
    probe_delay: Duration,
    own: Probe,
    stage: Stage,
    since: Instant,
}

enum Stage {
    Own,
    Others(Vec<(usize, Probe)>),
    Found(usize),
}

impl Round {
    pub(crate) fn begin(config: &Config, endpoint: usize, probe_delay: Duration) -> Self {
        let own = Probe::begin(config, endpoint);
        Self { endpoint, probe_delay, own, stage: Stage::Own, since: Instant::now() }
    }

    /// Does not block. `None` until there is a verdict.
    pub(crate) fn poll(&mut self, config: &Config) -> Option<Verdict> {
        // The clock is read before the sockets, so that a pause of this process does not count
        // against the node.
        let waited = self.since.elapsed();
        // Any answer of the current node, even a refusal, shows that it is alive.
        if self.own.poll(config).is_some() {
            return Some(Verdict::Stay);
        }
        self.stage = match &mut self.stage {
            Stage::Own if waited >= self.probe_delay => {
                let others = (0..config.endpoints.len()).filter(|at| *at != self.endpoint);
                Stage::Others(others.map(|at| (at, Probe::begin(config, at))).collect())
            }
            Stage::Others(others) => {
                let mut found = None;
                others.retain_mut(|(at, probe)| {
                    let serves = probe.poll(config);
                    found = found.or((serves == Some(true)).then_some(*at));
                    serves.is_none()
                });
                let Some(at) = found else { return others.is_empty().then_some(Verdict::Stay) };
                Stage::Found(at)
            }
            // Wait a little before switching: after an election all nodes, the current one too,
            // answer at about the same time.
            Stage::Found(at) if waited >= self.probe_delay / 4 => {
                return Some(Verdict::Change(*at));
            }
            Stage::Own | Stage::Found(_) => return None,
        };
        self.since = Instant::now();
        None
    }
}

enum Probe {
    Connecting(TcpStream),
    Reading(Box<dyn Link>),
    Failed,
}

impl Probe {
    fn begin(config: &Config, endpoint: usize) -> Self {
        TcpStream::connect(config.endpoints[endpoint]).map_or(Self::Failed, Self::Connecting)
    }

    /// Whether the node has served the read; `None` while the read is pending.
    fn poll(&mut self, config: &Config) -> Option<bool> {
        self.advance(config).unwrap_or(Some(false))
    }

    fn advance(&mut self, config: &Config) -> io::Result<Option<bool>> {
        *self = match std::mem::replace(self, Self::Failed) {
            Self::Connecting(stream) if stream.take_error()?.is_some() => Self::Failed,
            Self::Connecting(stream) if stream.peer_addr().is_ok() => {
                let mut link = open_link(config, stream.into())?;
                link.send(&Request { id: 1, ..health_check().into() });
                Self::Reading(link)
            }
            unchanged => unchanged,
        };
        let mut responses = Vec::new();
        match self {
            Self::Connecting(_) => {}
            Self::Reading(link) => _ = link.exchange(Duration::ZERO, &mut responses)?,
            Self::Failed => return Ok(Some(false)),
        }
        Ok(responses.pop().map(|response| response.into_result().is_ok()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_directory::protobuf::Message;
    use gavel_directory::protocol::{Reply, Response};
    use std::assert_matches;
    use std::io::Write;
    use std::net::TcpListener;

    fn answer(node: &TcpListener) -> std::net::TcpStream {
        let mut stream = node.accept().unwrap().0;
        let mut frame = Vec::new();
        Response::new(1, Ok(Reply::Range(Default::default()))).frame(&mut frame);
        stream.write_all(&frame).unwrap();
        stream
    }

    #[test]
    fn a_node_that_answers_soon_after_another_keeps_its_client() {
        let nodes = [0; 2].map(|_| TcpListener::bind("127.0.0.1:0").unwrap());
        let config = Config::new(nodes.each_ref().map(|it| it.local_addr().unwrap()));
        let mut round = Round::begin(&config, 0, Duration::ZERO);
        assert!(round.poll(&config).is_none());
        round.probe_delay = Duration::from_secs(240);
        let _other = answer(&nodes[1]);
        while !matches!(round.stage, Stage::Found(1)) {
            assert!(round.poll(&config).is_none() && round.since.elapsed() < round.probe_delay);
        }
        assert!(round.poll(&config).is_none());
        let _own = answer(&nodes[0]);
        let verdict = std::iter::repeat_with(|| round.poll(&config)).flatten().next();
        assert_matches!(verdict, Some(Verdict::Stay));
    }
}
