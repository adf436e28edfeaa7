//! etcd's Lock and Election services, on the keys that its Go clients use for the same purpose.
//!
//! A candidate owns the key `name/lease`. The one with the oldest key holds the lock.
//! Invariants: a lock is granted only while its key, and so its lease, still exists.

use crate::hub::{Framing, Hub, Port};
use gavel_directory::codec::{Message, take_grpc_message};
use gavel_directory::etcd::*;
use gavel_directory::limits::FRAME_BYTES_MAX;
use gavel_directory::protocol::{Call, Reply};
use gavel_directory::{Bytes, Error};
use std::rc::Rc;

pub(crate) fn handles(call: &Call) -> bool {
    use Call::{Campaign, Leader, Lock, Observe, Proclaim, Resign, Unlock};
    matches!(
        call,
        Lock(_) | Unlock(_) | Campaign(_) | Proclaim(_) | Leader(_) | Observe(_) | Resign(_)
    )
}

pub(crate) async fn run(port: &Port, call: Call) -> Result<Reply, Error> {
    let hub = &port.hub;
    let as_leader = |leader: &LeaderKey, op| {
        let is_leader = Compare::created_at(&leader.key, leader.rev);
        hub.call::<TxnResponse>(Call::Txn(TxnRequest::when(is_leader, [op])))
    };
    Ok(match call {
        Call::Lock(request) => {
            let CampaignResponse { header, leader } = acquire(hub, request).await?;
            Reply::Lock(LockResponse { header, key: leader.key })
        }
        Call::Unlock(it) => {
            Reply::Unlock(hub.call(Call::Delete(DeleteRequest::key(it.key))).await?)
        }
        Call::Campaign(request) => Reply::Campaign(acquire(hub, request).await?),
        Call::Proclaim(Proclamation { leader, value }) => {
            let put = PutRequest { ignore_lease: true, ..PutRequest::new(&leader.key, value) };
            match as_leader(&leader, Op::Put(put)).await? {
                TxnResponse { succeeded: true, header, .. } => Reply::Proclaim(Done { header }),
                _ => return Err(Error::ElectionNotLeader),
            }
        }
        Call::Resign(Proclamation { leader, .. }) => {
            let delete = Op::Delete(DeleteRequest::key(&leader.key));
            Reply::Resign(Done { header: as_leader(&leader, delete).await?.header })
        }
        Call::Leader(request) => {
            let mut found = first(hub, &request.name, 0).await?;
            let kv = found.kvs.pop().ok_or(Error::ElectionNoLeader)?;
            Reply::Leader(LeaderResponse { header: found.header, kv })
        }
        Call::Observe(request) => return observe(port, &request.name).await,
        _ => return Err(Error::Unimplemented),
    })
}

fn prefix(name: &[u8]) -> Vec<u8> {
    [name, b"/"].concat()
}

fn by_age(name: &[u8], sort_order: SortOrder, limit: i64) -> RangeRequest {
    let all = RangeRequest::prefix(prefix(name));
    RangeRequest { sort_target: SortTarget::CREATE, sort_order, limit, ..all }
}

async fn first(hub: &Rc<Hub>, name: &[u8], revision: i64) -> Result<RangeResponse, Error> {
    hub.call(Call::Range(RangeRequest { revision, ..by_age(name, SortOrder::ASCEND, 1) })).await
}

/// Deletes the key of a candidate that leaves before it has won.
struct Withdrawal<'a>(&'a Rc<Hub>, Option<Bytes>);

impl Drop for Withdrawal<'_> {
    fn drop(&mut self) {
        if let Some(key) = self.1.take() {
            self.0.open(Framing::Grpc, false).submit(Call::Delete(DeleteRequest::key(key)).into());
        }
    }
}

async fn acquire(hub: &Rc<Hub>, request: Candidacy) -> Result<CampaignResponse, Error> {
    /// For a candidate without a lease, as in etcd (s).
    const DEFAULT_TTL: i64 = 60;
    let Candidacy { name, mut lease, value } = request;
    if lease == 0 {
        let grant = GrantRequest { ttl: DEFAULT_TTL, ..GrantRequest::default() };
        lease = hub.call::<LeaseResponse>(Call::Grant(grant)).await?.id;
    }
    let key = Bytes::new([prefix(&name), format!("{lease:x}").into()].concat());
    let mut withdrawal = Withdrawal(hub, Some(key.clone()));
    // A repeated request changes nothing, so observers see no new proclamation.
    let put = Op::Put(PutRequest { lease, ..PutRequest::new(&key, &value) });
    let is_same = Compare { target: CompareTarget::VALUE, value, ..Compare::key(&key) };
    let read = Op::Range(RangeRequest::key(&key));
    let enter =
        TxnRequest { failure: vec![put, read.clone()], ..TxnRequest::when(is_same, [read]) };
    let entered = hub.call::<TxnResponse>(Call::Txn(enter)).await?.into_kvs();
    let rev = entered.first().ok_or(Error::SessionExpired)?.create_revision;
    loop {
        let last_two =
            RangeRequest { max_create_revision: rev, ..by_age(&name, SortOrder::DESCEND, 2) };
        let RangeResponse { header, kvs, .. } = hub.call(Call::Range(last_two)).await?;
        match &kvs[..] {
            [own] if own.key == key => {
                withdrawal.1 = None;
                return Ok(CampaignResponse {
                    header,
                    leader: LeaderKey { name, key, rev, lease },
                });
            }
            [own, ahead] if own.key == key => {
                let watches = [&own.key, &ahead.key].map(WatchCreate::key);
                next_change(hub, &watches, header.revision).await?;
            }
            _ => return Err(Error::SessionExpired),
        }
    }
}

/// Waits for a change after this revision, and returns its revision; 0 if it is compacted.
async fn next_change(hub: &Rc<Hub>, watches: &[WatchCreate], after: i64) -> Result<i64, Error> {
    let port = hub.open(Framing::Grpc, false);
    for watch in watches {
        let watch = WatchCreate { start_revision: after + 1, ..watch.clone() };
        port.submit(Call::Watch(WatchRequest::Create(watch)).into());
    }
    loop {
        let mut rest = &port.take().await?[..];
        while let Some(message) = take_grpc_message(&mut rest) {
            let response = WatchResponse::decode(message)?;
            match response.events.first() {
                Some(event) => return Ok(event.kv.mod_revision),
                None if response.canceled && response.created => {
                    return Err(Error::TooManyRequests);
                }
                None if response.canceled => return Ok(0),
                None => {}
            }
        }
    }
}

/// Reports each leader and each of its proclamations. Ends only with an error.
async fn observe(port: &Port, name: &[u8]) -> Result<Reply, Error> {
    let (mut revision, mut told) = (0, None);
    while port.backlog().0 < 4 * FRAME_BYTES_MAX {
        let RangeResponse { header, mut kvs, .. } = first(&port.hub, name, revision).await?;
        let seen = if revision == 0 { header.revision } else { revision };
        if let Some(kv) = kvs.pop().filter(|kv| told.as_ref() != Some(kv)) {
            told = Some(kv.clone());
            port.answer(0, Ok(Reply::Observe(LeaderResponse { header, kv })));
        }
        revision = next_change(&port.hub, &[WatchCreate::prefix(prefix(name))], seen).await?;
    }
    Err(Error::TooManyRequests)
}
