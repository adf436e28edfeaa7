//! The calls that concern the node and not the store: status, members, leadership.

use crate::hub::Hub;
use gavel_contract::ReplicatedLog;
use gavel_directory::Error;
use gavel_directory::etcd::{AlarmAction, Bare, Done, Member, MembersResponse, StatusResponse};
use gavel_directory::limits::REQUEST_TIMEOUT_MS;
use gavel_directory::protocol::{Call, Reply};
use gavel_node::control::{Answer, Request};
use gavel_node::members::Role;
use std::time::Duration;

/// The etcd release whose API this is. Kubernetes trusts watch progress from this one on.
pub(crate) const VERSION: &str = "3.5.13";
pub(crate) const CLUSTER_VERSION: &str = "3.5.0";

fn done(hub: &Hub) -> Done {
    Done { header: hub.service.borrow_mut().header() }
}

/// None if the call is the service's.
pub(crate) fn answer(hub: &Hub, call: &Call) -> Option<Result<Reply, Error>> {
    Some(match call {
        Call::Status(_) => Ok(Reply::Status(status(hub))),
        Call::Members(_) => members(hub).map(Reply::Members),
        // No alarm ever latches: a full store takes writes again as soon as there is room.
        Call::Alarm(alarm) if alarm.action != AlarmAction::ACTIVATE => Ok(Reply::Alarm(done(hub))),
        // There is no database file to defragment.
        Call::Defragment(_) => Ok(Reply::Defragment(Bare::default())),
        Call::AuthStatus(_) => Ok(Reply::AuthStatus(done(hub))),
        Call::AuthDisable(_) => Ok(Reply::AuthDisable(done(hub))),
        Call::Users(_) => Ok(Reply::Users(done(hub))),
        Call::Roles(_) => Ok(Reply::Roles(done(hub))),
        Call::Authenticate(_) => Err(Error::AuthNotEnabled),
        _ => return None,
    })
}

fn status(hub: &Hub) -> StatusResponse {
    let mut service = hub.service.borrow_mut();
    let (header, log) = (service.header(), service.log());
    let (usage, leader, (_, applied)) =
        (log.machine().usage(), log.leadership().leader, log.applied());
    let db_size = gavel_contract::Machine::memory_bytes(log.machine()) as i64;
    let errors = [(leader.is_none(), Error::NoLeader), (log.is_disk_full(), Error::NoSpace)];
    StatusResponse {
        version: VERSION.into(),
        db_size,
        db_size_in_use: db_size - usage.history_bytes as i64,
        leader: leader.map_or(0, |(node, _)| node.0.into()),
        raft_index: applied.0,
        raft_applied_index: applied.0,
        raft_term: header.raft_term,
        errors: errors.iter().filter(|it| it.0).map(|it| it.1.text().into()).collect(),
        header,
    }
}

fn members(hub: &Hub) -> Result<MembersResponse, Error> {
    let Answer::Status(status) = (hub.control)(Request::Status) else { return Err(Error::Timeout) };
    let members = status.members.iter().filter(|it| it.state != "removed").map(|it| Member {
        id: it.node.into(),
        name: format!("node-{}", it.node),
        peer_urls: vec![format!("gavel://{}", it.address)],
        client_urls: vec![format!("http://{}", it.orders)],
        is_learner: it.role == Role::Learner,
    });
    Ok(MembersResponse { header: done(hub).header, members: members.collect() })
}

pub(crate) async fn move_leader(hub: &Hub, target: u64) -> Result<Reply, Error> {
    let now = status(hub);
    if now.leader != now.header.member_id {
        return Err(Error::NotLeader);
    }
    let to = Some(u8::try_from(target).map_err(|_| Error::BadTransferee)?);
    if target != now.leader
        && !matches!((hub.control)(Request::Transfer(to)), Answer::Transferring(_))
    {
        return Err(Error::BadTransferee);
    }
    let mut ticks = tokio::time::interval(Duration::from_millis(1));
    for _ in 0..REQUEST_TIMEOUT_MS {
        if status(hub).leader == target {
            let header = (target != now.leader).then(|| done(hub).header);
            return Ok(Reply::MoveLeader(Bare { header }));
        }
        ticks.tick().await;
    }
    Err(Error::Timeout)
}
