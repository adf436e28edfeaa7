//! The calls that concern the node and not the store: status, members, leadership.

use crate::shared_state::Hub;
use crate::{health_issues, probes};
use gavel_api::model::{ClusterRole, Severity};
use gavel_contract::ReplicatedLog;
use gavel_directory::Error;
use gavel_directory::etcd::*;
use gavel_directory::limits::REQUEST_TIMEOUT_MS;
use gavel_directory::protocol::{Call, Reply, ServingStatus};
use std::collections::BTreeSet;
use std::time::Duration;

/// The etcd version that this server reports. Kubernetes trusts watch progress notifications from
/// this version on.
pub(crate) const VERSION: &str = "3.5.13";
pub(crate) const CLUSTER_VERSION: &str = "3.5.0";

fn done(hub: &Hub) -> Done {
    Done { header: hub.service.borrow_mut().header() }
}

/// Answers a call about the node; `None` if the call is for the service.
pub(crate) fn answer(hub: &Hub, call: &Call) -> Option<Result<Reply, Error>> {
    Some(match call {
        Call::Status(_) => Ok(Reply::Status(status(hub))),
        Call::Members(_) => members(hub).map(Reply::Members),
        // No alarm ever latches: a full store takes writes again as soon as there is room.
        Call::Alarm(alarm) if alarm.action != AlarmAction::ACTIVATE => {
            Ok(Reply::Alarm(alarms(hub)))
        }
        // There is no database file to defragment.
        Call::Defragment(_) => Ok(Reply::Defragment(Bare::default())),
        Call::Health(request) => match probes::serving_status(hub, &request.service) {
            it if it.status == ServingStatus::SERVICE_UNKNOWN => Err(Error::UnknownService),
            it => Ok(Reply::Health(it)),
        },
        Call::Authenticate(_) => Err(Error::AuthNotEnabled),
        Call::LogIn(_)
        | Call::AuthStatus(_)
        | Call::AuthDisable(_)
        | Call::Users(_)
        | Call::Roles(_) => auth(hub, call),
        _ => return None,
    })
}

fn auth(hub: &Hub, call: &Call) -> Result<Reply, Error> {
    let header = done(hub).header;
    let access = hub.access.borrow();
    let users = access.files.settings.users.iter();
    Ok(match call {
        Call::LogIn(AuthRequest { name, password }) => {
            Reply::LogIn(AuthResponse { header, token: access.log_in(name, password)? })
        }
        Call::AuthStatus(_) => {
            Reply::AuthStatus(AuthStatusResponse { header, enabled: access.requires_user })
        }
        Call::Users(_) => {
            Reply::Users(UsersResponse { header, users: users.map(|it| it.name.clone()).collect() })
        }
        Call::Roles(_) => {
            let roles: BTreeSet<_> = users.map(|it| it.role.clone()).collect();
            Reply::Roles(RolesResponse { header, roles: roles.into_iter().collect() })
        }
        _ if access.requires_user => return Err(Error::UsersAreConfigured),
        _ => Reply::AuthDisable(Done { header }),
    })
}

fn lacks_space(hub: &Hub) -> bool {
    let mut service = hub.service.borrow_mut();
    service.log().is_disk_full() || service.log().machine().is_full()
}

fn alarms(hub: &Hub) -> AlarmResponse {
    let header = done(hub).header;
    let no_space = Alarm { member_id: header.member_id, alarm: AlarmType::NOSPACE };
    AlarmResponse { header, alarms: Vec::from_iter(lacks_space(hub).then_some(no_space)) }
}

fn status(hub: &Hub) -> StatusResponse {
    // etcd's own texts come first: its clients look for them.
    let known = [(!hub.has_leader(), Error::NoLeader), (lacks_space(hub), Error::NoSpace)];
    let mut errors: Vec<_> = known.iter().filter(|it| it.0).map(|it| it.1.to_string()).collect();
    let issues = health_issues::all(hub).into_iter();
    let issues = issues
        .filter(|it| it.severity == Severity::Critical || it.code == health_issues::NOT_JOINED);
    errors.extend(issues.map(|it| format!("{}: {} {}", it.code, it.summary, it.action)));
    let mut service = hub.service.borrow_mut();
    let header = service.header();
    let log = service.log();
    let usage = log.machine().usage();
    let leader = log.leadership().leader;
    let (_, applied) = log.applied();
    let db_size = gavel_contract::Machine::memory_bytes(log.machine()) as i64;
    StatusResponse {
        version: VERSION.into(),
        db_size,
        db_size_in_use: db_size - usage.history_bytes as i64,
        leader: leader.map_or(0, |(node, _)| node.0.into()),
        raft_index: applied.0,
        raft_applied_index: applied.0,
        raft_term: header.raft_term,
        errors,
        is_learner: hub.is_learner.get(),
        db_size_quota: log.machine().quota().live_bytes as i64,
        header,
    }
}

fn members(hub: &Hub) -> Result<MembersResponse, Error> {
    let status = hub.node.view().ok_or(Error::Timeout)?;
    let scheme = if hub.access.borrow().takes_plaintext() { "http" } else { "https" };
    let members = status.members.iter().filter(|it| it.state != "removed").map(|it| Member {
        id: it.node.into(),
        name: format!("node-{}", it.node),
        peer_urls: it.address.iter().map(|address| format!("gavel://{address}")).collect(),
        client_urls: it.orders.iter().map(|orders| format!("{scheme}://{orders}")).collect(),
        is_learner: it.is(ClusterRole::Learner),
    });
    Ok(MembersResponse { header: done(hub).header, members: members.collect() })
}

pub(crate) async fn move_leader(hub: &Hub, target: u64) -> Result<Reply, Error> {
    let now = status(hub);
    if now.leader != now.header.member_id {
        return Err(Error::NotLeader);
    }
    let to = u8::try_from(target).map_err(|_| Error::BadTransferee)?;
    let node = std::sync::Arc::clone(&hub.node);
    let transfer = move || node.transfer(to);
    if target != now.leader && !matches!(tokio::task::spawn_blocking(transfer).await, Ok(Ok(()))) {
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
