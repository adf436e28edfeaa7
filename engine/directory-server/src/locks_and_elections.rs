//! etcd's Lock and Election services, on the keys that its Go clients use for the same purpose.
//!
//! A candidate owns the key `name/lease`. The one with the oldest key holds the lock.
//! Invariants: a lock is granted only while its key, and so its lease, still exists. A call that is
//! given up never deletes a key that holds the lock: an earlier call may have been granted it.

use crate::service_channel::{Framing, Port};
use crate::shared_state::Hub;
use gavel_directory::etcd::*;
use gavel_directory::limits::FRAME_BYTES_MAX;
use gavel_directory::protobuf::{Message, take_frame};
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

/// Takes a candidate out of the queue when its call ends without the lock.
struct Withdrawal<'a> {
    hub: &'a Rc<Hub>,
    /// The candidate to withdraw; `None` once the lock is granted.
    candidate: Option<LeaderKey>,
    /// The call has granted the lease itself, so no client knows of it.
    owns_lease: bool,
}

impl Drop for Withdrawal<'_> {
    fn drop(&mut self) {
        if let Some(candidate) = self.candidate.take() {
            // If the withdrawal fails, the key stays until its lease ends.
            tokio::task::spawn_local(withdraw(Rc::clone(self.hub), candidate, self.owns_lease));
        }
    }
}

async fn withdraw(hub: Rc<Hub>, candidate: LeaderKey, owns_lease: bool) -> Result<(), Error> {
    let LeaderKey { name, key, mut rev, lease } = candidate;
    if owns_lease {
        return hub.call::<Done>(Call::Revoke(LeaseId { id: lease, keys: false })).await.map(drop);
    }
    let delete = Op::Delete(DeleteRequest::key(&key));
    if rev == 0 {
        // This delete is never executed. It only makes the transaction a write, so that it is
        // ordered after the cancelled call's put in the log.
        let success = vec![Op::Range(RangeRequest::key(&key))];
        let failure = vec![delete.clone()];
        let read = Call::Txn(TxnRequest { compare: Vec::new(), success, failure });
        let Some(own) = hub.call::<TxnResponse>(read).await?.into_kvs().pop() else {
            return Ok(());
        };
        rev = own.create_revision;
    }
    // Check and delete in one transaction, because the key may come to hold the lock at any moment.
    let none_is_older = Compare {
        result: CompareResult::GREATER,
        target: CompareTarget::CREATE,
        create_revision: rev - 1,
        ..Compare::prefix(prefix(&name))
    };
    let failure = vec![Op::Txn(TxnRequest::when(Compare::created_at(&key, rev), [delete]))];
    let leave = TxnRequest { failure, ..TxnRequest::when(none_is_older, []) };
    hub.call::<TxnResponse>(Call::Txn(leave)).await.map(drop)
}

async fn acquire(hub: &Rc<Hub>, request: Candidacy) -> Result<CampaignResponse, Error> {
    /// TTL of the lease granted to a candidate that has none, as in etcd (s).
    const DEFAULT_TTL: i64 = 60;
    let Candidacy { name, mut lease, value } = request;
    let owns_lease = lease == 0;
    if owns_lease {
        let grant = GrantRequest { ttl: DEFAULT_TTL, ..GrantRequest::default() };
        lease = hub.call::<LeaseResponse>(Call::Grant(grant)).await?.id;
    }
    let key = Bytes::new([prefix(&name), format!("{lease:x}").into()].concat());
    let mut leader = LeaderKey { name, key, rev: 0, lease };
    let mut withdrawal = Withdrawal { hub, candidate: Some(leader.clone()), owns_lease };
    let mut is_repeat = enter(hub, &mut leader, &value).await?;
    loop {
        withdrawal.candidate = Some(leader.clone());
        let descending = by_age(&leader.name, SortOrder::DESCEND, 2);
        let last_two = RangeRequest { max_create_revision: leader.rev, ..descending };
        let RangeResponse { header, kvs, .. } = hub.call(Call::Range(last_two)).await?;
        match &kvs[..] {
            [own] if own.key == leader.key => {
                withdrawal.candidate = None;
                return Ok(CampaignResponse { header, leader });
            }
            [own, ahead] if own.key == leader.key => {
                let watches = [&own.key, &ahead.key].map(WatchCreate::key);
                next_change(hub, &watches, header.revision).await?;
            }
            // This call is a retry, and the first attempt has withdrawn their shared key.
            _ if is_repeat => {
                let entered = enter(hub, &mut leader, &value).await;
                is_repeat = entered.map_err(|error| match error {
                    Error::LeaseNotFound => Error::SessionExpired,
                    error => error,
                })?;
            }
            _ => return Err(Error::SessionExpired),
        }
    }
}

/// Puts the candidate's key and notes its revision. True if the key was there already.
async fn enter(hub: &Rc<Hub>, candidate: &mut LeaderKey, value: &Bytes) -> Result<bool, Error> {
    let key = &candidate.key;
    // A repeated request changes nothing, so observers see no new proclamation.
    let put = Op::Put(PutRequest { lease: candidate.lease, ..PutRequest::new(key, value) });
    let is_same =
        Compare { target: CompareTarget::VALUE, value: value.clone(), ..Compare::key(key) };
    let read = Op::Range(RangeRequest::key(key));
    let enter =
        TxnRequest { failure: vec![put, read.clone()], ..TxnRequest::when(is_same, [read]) };
    let entered = hub.call::<TxnResponse>(Call::Txn(enter)).await?;
    let was_same = entered.succeeded;
    let own = entered.into_kvs().pop().ok_or(Error::SessionExpired)?;
    candidate.rev = own.create_revision;
    Ok(was_same || own.version > 1)
}

/// Waits for a change after revision `after`, and returns the change's revision; 0 if that history
/// is compacted.
async fn next_change(hub: &Rc<Hub>, watches: &[WatchCreate], after: i64) -> Result<i64, Error> {
    let port = hub.open(Framing::Messages, None);
    for watch in watches {
        let watch = WatchCreate { start_revision: after + 1, ..watch.clone() };
        port.submit(Call::Watch(WatchRequest::Create(watch)).into());
    }
    loop {
        let mut rest = &port.take().await?[..];
        while let Some(message) = take_frame(&mut rest) {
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
    let mut revision = 0;
    let mut told = None;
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
