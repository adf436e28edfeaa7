//! The binary protocol, and the table of all methods.
//!
//! A client sends [`PREFACE`] and then frames of [`Request`]; the node sends frames of
//! [`Response`]. A gRPC or JSON call is the same [`Call`] in another envelope.

use crate::etcd::*;
use crate::{Bytes, Error};
use alloc::string::String;
use alloc::vec::Vec;
use prost::Message as _;

/// The first bytes of a connection. The last one is the protocol's version.
pub const PREFACE: &[u8; 4] = b"\0GD1";

enumerations! {
    ServingStatus { UNKNOWN = 0, SERVING = 1, NOT_SERVING = 2, SERVICE_UNKNOWN = 3 }
}

messages! {
    pub struct Request {
        /// Repeated in the response. In a session, every write has an id of its own.
        1 id: u64,
        2 call: Call,
        /// A random number that names the client, or 0. A repeated write is applied once.
        3 session: u64,
        /// The session will not repeat writes with a lower id.
        4 first_unanswered: u64,
        /// If not 0, the request is refused unless this cluster serves the given shard.
        5 shard: u64,
    }
    pub struct Response {
        /// 0 for watch events and invalidations.
        1 id: u64,
        2 reply: Reply,
        /// The number of an [`Error`], or 0.
        3 error: u64,
        /// The key is read often: a client with a cache should cache it with a [`HoldRequest`].
        4 is_hot: bool,
    }

    /// Reads several keys at one revision. The reply has those that exist, in the order asked.
    pub struct GetRequest { 1 keys: Vec<Bytes>, 2 serializable: bool }
    /// Reads a key and delays writes to it until it is released or `ttl_ms` have passed.
    pub struct HoldRequest { 1 key: Bytes, 2 holder: u64, 3 ttl_ms: u64 }
    pub struct HoldResponse {
        1 header: Header,
        2 kv: Option<KeyValue>,
        /// How long the value stays current, counted from when the request was sent; may be 0.
        3 ttl_ms: u64,
    }
    /// One reply that is kept for a repeated write; empty if it was too large.
    pub struct KeptReply {
        1 id: u64,
        2 reply: Bytes,
        /// If not 0, replaces `reply`: the reply is that of a plain put at this revision.
        3 put_revision: i64,
    }
    pub struct SessionState { 1 session: u64, 2 first_unanswered: u64, 3 replies: Vec<KeptReply> }
    /// Asks for a shard's sessions, from this session and request id on.
    pub struct SessionCursor { 1 shard: u64, 2 session: u64, 3 id: u64 }
    pub struct SessionPage {
        1 header: Header,
        2 shard: u64,
        3 sessions: Vec<SessionState>,
        4 next: Option<SessionCursor>,
    }
    /// A standby's write on its way to the leader of `term`. It gets no response.
    pub struct Forward {
        1 term: u64,
        2 origin: u64,
        3 number: u64,
        4 entry: Bytes,
        /// In a connection's first frame: shows that the sender has the cluster's key.
        5 proof: Bytes,
    }
    /// gRPC's own health service. Its response has no header.
    pub struct HealthRequest { 1 service: String }
    pub struct HealthResponse { 1 status: ServingStatus, 100 header: Option<Header> }
}

/// A method's place in etcd's API.
#[derive(Clone, Copy, Debug)]
pub struct Method {
    /// The method's field number in [`Call`] and [`Reply`].
    pub tag: u32,
    pub grpc_path: &'static str,
    /// The JSON gateway's path, after `/v3/`.
    pub json_path: &'static str,
}

/// gRPC carries the message inside a [`Call`] or a [`Reply`], and names the method apart.
macro_rules! inner_messages {
    ($outer:ident: $($tag:literal $name:ident($inner:ty))+) => {
        impl $outer {
            /// Appends the encoding of the message inside, and returns its [`Method::tag`].
            pub fn encode_inner(&self, out: &mut Vec<u8>) -> u32 {
                match self {
                    Self::Unset => 0,
                    $(Self::$name(inner) => {
                        inner.encode_raw(out);
                        $tag
                    })+
                }
            }

            /// Decodes the message of the method with this tag.
            ///
            /// # Errors
            /// If the bytes are no such message.
            pub fn decode_inner(tag: u32, bytes: &[u8]) -> Result<Self, prost::DecodeError> {
                match tag {
                    $($tag => <$inner>::decode(bytes).map(Self::$name),)+
                    _ => Ok(Self::Unset),
                }
            }
        }
    };
}

macro_rules! methods {
    ($($tag:literal $name:ident($call:ty) -> $reply:ty $(, $grpc:literal, $json:literal)?;)+) => {
        oneofs! {
            /// What a request asks for.
            pub enum Call { $($tag $name($call)),+ }
            /// The result of the [`Call`] of the same name.
            pub enum Reply { $($tag $name($reply)),+ }
        }

        inner_messages!(Call: $($tag $name($call))+);
        inner_messages!(Reply: $($tag $name($reply))+);

        /// The methods that etcd has too.
        pub const METHODS: &[Method] =
            &[$($(Method { tag: $tag, grpc_path: $grpc, json_path: $json },)?)+];

        impl Reply {
            pub fn header_mut(&mut self) -> Option<&mut Header> {
                match self {
                    Self::Unset => None,
                    $(Self::$name(reply) => (&mut reply.header).into(),)+
                }
            }
        }
    };
}

methods! {
    1 Range(RangeRequest) -> RangeResponse, "/etcdserverpb.KV/Range", "kv/range";
    2 Put(PutRequest) -> PutResponse, "/etcdserverpb.KV/Put", "kv/put";
    3 Delete(DeleteRequest) -> DeleteResponse, "/etcdserverpb.KV/DeleteRange", "kv/deleterange";
    4 Txn(TxnRequest) -> TxnResponse, "/etcdserverpb.KV/Txn", "kv/txn";
    5 Compact(AtRevision) -> Done, "/etcdserverpb.KV/Compact", "kv/compaction";
    6 Watch(WatchRequest) -> WatchResponse, "/etcdserverpb.Watch/Watch", "watch";
    7 Grant(GrantRequest) -> LeaseResponse, "/etcdserverpb.Lease/LeaseGrant", "lease/grant";
    8 Revoke(LeaseId) -> Done, "/etcdserverpb.Lease/LeaseRevoke", "lease/revoke";
    9 KeepAlive(LeaseId) -> LeaseResponse, "/etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive";
    10 TimeToLive(LeaseId) -> LeaseResponse,
        "/etcdserverpb.Lease/LeaseTimeToLive", "lease/timetolive";
    11 Leases(Empty) -> LeasesResponse, "/etcdserverpb.Lease/LeaseLeases", "lease/leases";
    12 Get(GetRequest) -> RangeResponse;
    13 Forward(Forward) -> Done;
    14 Hold(HoldRequest) -> HoldResponse;
    // With id 0, a Release reply is an invalidation: the node asks for the key to be released.
    15 Release(HoldRequest) -> LockResponse;
    16 ExportSessions(SessionCursor) -> SessionPage;
    17 ImportSessions(SessionPage) -> Done;
    20 Status(Empty) -> StatusResponse, "/etcdserverpb.Maintenance/Status", "maintenance/status";
    21 Alarm(AlarmRequest) -> AlarmResponse,
        "/etcdserverpb.Maintenance/Alarm", "maintenance/alarm";
    22 Defragment(Empty) -> Bare, "/etcdserverpb.Maintenance/Defragment", "maintenance/defragment";
    23 Hash(Empty) -> HashResponse, "/etcdserverpb.Maintenance/Hash", "maintenance/hash";
    24 HashKv(AtRevision) -> HashResponse, "/etcdserverpb.Maintenance/HashKV", "maintenance/hashkv";
    25 MoveLeader(MoveLeaderRequest) -> Bare,
        "/etcdserverpb.Maintenance/MoveLeader", "maintenance/transfer-leadership";
    26 Members(Empty) -> MembersResponse, "/etcdserverpb.Cluster/MemberList", "cluster/member/list";
    // Always refused; kept for released programs that use it. etcd's Authenticate is `LogIn`.
    27 Authenticate(Empty) -> Done;
    28 AuthStatus(Empty) -> AuthStatusResponse, "/etcdserverpb.Auth/AuthStatus", "auth/status";
    30 Lock(Candidacy) -> LockResponse, "/v3lockpb.Lock/Lock", "lock/lock";
    31 Unlock(UnlockRequest) -> Done, "/v3lockpb.Lock/Unlock", "lock/unlock";
    32 Campaign(Candidacy) -> CampaignResponse,
        "/v3electionpb.Election/Campaign", "election/campaign";
    33 Proclaim(Proclamation) -> Done, "/v3electionpb.Election/Proclaim", "election/proclaim";
    34 Leader(Candidacy) -> LeaderResponse, "/v3electionpb.Election/Leader", "election/leader";
    35 Observe(Candidacy) -> LeaderResponse, "/v3electionpb.Election/Observe", "election/observe";
    36 Resign(Proclamation) -> Done, "/v3electionpb.Election/Resign", "election/resign";
    37 AuthDisable(Empty) -> Done, "/etcdserverpb.Auth/AuthDisable", "auth/disable";
    38 Users(Empty) -> UsersResponse, "/etcdserverpb.Auth/UserList", "auth/user/list";
    39 Roles(Empty) -> RolesResponse, "/etcdserverpb.Auth/RoleList", "auth/role/list";
    40 Health(HealthRequest) -> HealthResponse, "/grpc.health.v1.Health/Check", "health/check";
    41 WatchHealth(HealthRequest) -> HealthResponse, "/grpc.health.v1.Health/Watch", "health/watch";
    42 LogIn(AuthRequest) -> AuthResponse, "/etcdserverpb.Auth/Authenticate", "auth/authenticate";
}

impl Call {
    /// What counts against [`crate::limits::REQUEST_BYTES_MAX`]: about its encoded length.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        const OTHER_FIELDS_BYTES: usize = 16;
        match self {
            Self::Range(it) => it.key.len() + it.range_end.len() + OTHER_FIELDS_BYTES,
            Self::Put(it) => it.key.len() + it.value.len() + OTHER_FIELDS_BYTES,
            _ => self.encoded_len(),
        }
    }

    /// True if the call contains an append, which etcd lacks.
    #[must_use]
    pub fn appends(&self) -> bool {
        matches!(self, Self::Put(put) if put.append)
            || matches!(self, Self::Txn(txn) if txn.appends())
    }

    /// True if applying the call twice could differ from applying it once.
    #[must_use]
    pub fn needs_session(&self) -> bool {
        matches!(self, Self::Compact(_) | Self::Grant(_) | Self::Revoke(_))
            || crate::validate::may_write(self, &mut |_| true)
    }
}

impl From<Call> for Request {
    fn from(call: Call) -> Self {
        Self { call, ..Self::default() }
    }
}

impl Response {
    #[must_use]
    pub fn new(id: u64, result: Result<Reply, Error>) -> Self {
        match result {
            Ok(reply) => Self { id, reply, error: 0, is_hot: false },
            Err(error) => Self { id, error: error as u64, ..Self::default() },
        }
    }

    /// The error in this response, if any.
    #[must_use]
    pub fn refusal(&self) -> Option<Error> {
        let known = || Error::ALL.iter().find(|error| **error as u64 == self.error);
        (self.error != 0).then(|| *known().unwrap_or(&Error::Malformed))
    }

    /// # Errors
    /// The error that the response carries.
    pub fn into_result(self) -> Result<Reply, Error> {
        self.refusal().map_or(Ok(self.reply), Err)
    }
}
