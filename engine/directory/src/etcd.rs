//! The messages of etcd's v3 API.
//!
//! Names and field numbers follow etcd's rpc.proto, kv.proto, v3lock.proto and v3election.proto:
//! Copyright The etcd Authors, Apache License 2.0. Changes: restated in Rust, unused messages left
//! out, messages of the same shape merged, and fields from number 100 on added.

use crate::Bytes;
use crate::keys::{Span, prefix_end};
use alloc::string::String;
use alloc::vec::Vec;

enumerations! {
    SortOrder { NONE = 0, ASCEND = 1, DESCEND = 2 }
    SortTarget { KEY = 0, VERSION = 1, CREATE = 2, MOD = 3, VALUE = 4 }
    CompareResult { EQUAL = 0, GREATER = 1, LESS = 2, NOT_EQUAL = 3 }
    CompareTarget { VERSION = 0, CREATE = 1, MOD = 2, VALUE = 3, LEASE = 4 }
    EventType { PUT = 0, DELETE = 1 }
    Filter { NOPUT = 0, NODELETE = 1 }
    AlarmAction { GET = 0, ACTIVATE = 1, DEACTIVATE = 2 }
    AlarmType { NONE = 0, NOSPACE = 1, CORRUPT = 2 }
}

messages! {
    pub struct Empty {}
    pub struct Header { 1 cluster_id: u64, 2 member_id: u64, 3 revision: i64, 4 raft_term: u64 }
    /// A response that has only a header.
    pub struct Done { 1 header: Header }
    /// A response whose header etcd may leave out: Defragment, and MoveLeader to the leader.
    pub struct Bare { 1 header: Option<Header> }
    pub struct KeyValue {
        1 key: Bytes,
        2 create_revision: i64,
        3 mod_revision: i64,
        4 version: i64,
        5 value: Bytes,
        6 lease: i64,
    }

    pub struct RangeRequest {
        1 key: Bytes,
        2 range_end: Bytes,
        3 limit: i64,
        4 revision: i64,
        5 sort_order: SortOrder,
        6 sort_target: SortTarget,
        /// Answer from the node's own copy, which may be stale.
        7 serializable: bool,
        8 keys_only: bool,
        9 count_only: bool,
        10 min_mod_revision: i64,
        11 max_mod_revision: i64,
        12 min_create_revision: i64,
        13 max_create_revision: i64,
        /// Stop counting past the limit, so that a page does not cost a pass over all later keys.
        100 skip_count: bool,
    }
    pub struct RangeResponse { 1 header: Header, 2 kvs: Vec<KeyValue>, 3 more: bool, 4 count: i64 }
    pub struct PutRequest {
        1 key: Bytes,
        2 value: Bytes,
        3 lease: i64,
        4 prev_kv: bool,
        5 ignore_value: bool,
        6 ignore_lease: bool,
        /// Append to the key's value. Without a `lease` the key keeps its own.
        100 append: bool,
        /// If positive, the version that the key gets: for keys that move between the clusters of a
        /// sharded store.
        101 moved_version: i64,
    }
    pub struct PutResponse { 1 header: Header, 2 prev_kv: Option<KeyValue> }
    pub struct DeleteRequest { 1 key: Bytes, 2 range_end: Bytes, 3 prev_kv: bool }
    pub struct DeleteResponse { 1 header: Header, 2 deleted: i64, 3 prev_kvs: Vec<KeyValue> }
    pub struct Compare {
        1 result: CompareResult,
        2 target: CompareTarget,
        3 key: Bytes,
        4 version: i64,
        5 create_revision: i64,
        6 mod_revision: i64,
        7 value: Bytes,
        8 lease: i64,
        64 range_end: Bytes,
    }
    pub struct TxnRequest { 1 compare: Vec<Compare>, 2 success: Vec<Op>, 3 failure: Vec<Op> }
    pub struct TxnResponse { 1 header: Header, 2 succeeded: bool, 3 responses: Vec<OpResponse> }
    /// A request that names a revision: Compact and HashKV.
    pub struct AtRevision { 1 revision: i64 }

    pub struct WatchCreate {
        1 key: Bytes,
        2 range_end: Bytes,
        /// The first revision to watch, inclusive; 0 for changes from now on.
        3 start_revision: i64,
        4 progress_notify: bool,
        5 filters: Vec<Filter>,
        6 prev_kv: bool,
        7 watch_id: i64,
        8 fragment: bool,
    }
    pub struct WatchCancel { 1 watch_id: i64 }
    pub struct Event { 1 kind "type": EventType, 2 kv: KeyValue, 3 prev_kv: Option<KeyValue> }
    pub struct WatchResponse {
        1 header: Header,
        2 watch_id: i64,
        3 created: bool,
        4 canceled: bool,
        5 compact_revision: i64,
        6 cancel_reason: String,
        7 fragment: bool,
        11 events: Vec<Event>,
    }

    pub struct GrantRequest {
        1 ttl "TTL": i64,
        2 id "ID": i64,
        /// If not 0, it replaces `ttl`.
        100 ttl_ms: u64,
    }
    /// Names a lease. `keys` asks LeaseTimeToLive for the attached keys.
    pub struct LeaseId { 1 id "ID": i64, 2 keys: bool }
    /// The response to LeaseGrant, LeaseKeepAlive and LeaseTimeToLive. Times are in seconds.
    pub struct LeaseResponse {
        1 header: Header,
        2 id "ID": i64,
        3 ttl "TTL": i64,
        4 granted_ttl "grantedTTL": i64,
        5 keys: Vec<Bytes>,
    }
    pub struct LeasesResponse { 1 header: Header, 2 leases: Vec<LeaseId> }

    pub struct StatusResponse {
        1 header: Header,
        2 version: String,
        3 db_size "dbSize": i64,
        4 leader: u64,
        5 raft_index "raftIndex": u64,
        6 raft_term "raftTerm": u64,
        7 raft_applied_index "raftAppliedIndex": u64,
        8 errors: Vec<String>,
        9 db_size_in_use "dbSizeInUse": i64,
        10 is_learner "isLearner": bool,
        /// The limit of `db_size_in_use`; 0 from a node that does not tell it.
        12 db_size_quota "dbSizeQuota": i64,
    }
    pub struct Member {
        1 id "ID": u64,
        2 name: String,
        3 peer_urls "peerURLs": Vec<String>,
        4 client_urls "clientURLs": Vec<String>,
        5 is_learner "isLearner": bool,
    }
    pub struct MembersResponse { 1 header: Header, 2 members: Vec<Member> }
    pub struct AlarmRequest { 1 action: AlarmAction }
    pub struct Alarm { 1 member_id "memberID": u64, 2 alarm: AlarmType }
    pub struct AlarmResponse { 1 header: Header, 2 alarms: Vec<Alarm> }
    pub struct HashResponse { 1 header: Header, 2 hash: u64, 3 compact_revision: i64 }
    pub struct MoveLeaderRequest { 1 target_id "targetID": u64 }

    pub struct AuthRequest { 1 name: String, 2 password: String }
    pub struct AuthResponse { 1 header: Header, 2 token: String }
    pub struct AuthStatusResponse { 1 header: Header, 2 enabled: bool }
    pub struct UsersResponse { 1 header: Header, 2 users: Vec<String> }
    pub struct RolesResponse { 1 header: Header, 2 roles: Vec<String> }

    /// The request of Lock and Campaign; Leader and Observe use only the name.
    pub struct Candidacy { 1 name: Bytes, 2 lease: i64, 3 value: Bytes }
    pub struct LockResponse { 1 header: Header, 2 key: Bytes }
    pub struct UnlockRequest { 1 key: Bytes }
    pub struct LeaderKey { 1 name: Bytes, 2 key: Bytes, 3 rev: i64, 4 lease: i64 }
    pub struct CampaignResponse { 1 header: Header, 2 leader: LeaderKey }
    /// The request of Proclaim, and without a value that of Resign.
    pub struct Proclamation { 1 leader: LeaderKey, 2 value: Bytes }
    pub struct LeaderResponse { 1 header: Header, 2 kv: KeyValue }
}

oneofs! {
    /// One operation of a transaction.
    pub enum Op {
        1 Range(RangeRequest) "request_range",
        2 Put(PutRequest) "request_put",
        3 Delete(DeleteRequest) "request_delete_range",
        4 Txn(TxnRequest) "request_txn",
    }
    pub enum OpResponse {
        1 Range(RangeResponse) "response_range",
        2 Put(PutResponse) "response_put",
        3 Delete(DeleteResponse) "response_delete_range",
        4 Txn(TxnResponse) "response_txn",
    }
    pub enum WatchRequest {
        1 Create(WatchCreate) "create_request",
        2 Cancel(WatchCancel) "cancel_request",
        3 Progress(Empty) "progress_request",
    }
}

macro_rules! ranged {
    ($($name:ident),+) => {$(
        impl $name {
            /// A request for one key.
            pub fn key(key: impl AsRef<[u8]>) -> Self {
                Self { key: Bytes::new(key), ..Self::default() }
            }

            /// A request for all keys with this prefix.
            pub fn prefix(prefix: impl AsRef<[u8]>) -> Self {
                let prefix = prefix.as_ref();
                let key = if prefix.is_empty() { &[0] } else { prefix };
                Self { range_end: prefix_end(prefix), ..Self::key(key) }
            }

            /// The range of keys that the request names.
            #[must_use]
            pub fn span(&self) -> Span<'_> {
                Span { key: &self.key, end: &self.range_end }
            }
        }
    )+};
}

ranged!(RangeRequest, DeleteRequest, Compare, WatchCreate);

impl RangeRequest {
    pub(crate) fn is_in_key_order(&self) -> bool {
        self.sort_target == SortTarget::KEY && self.sort_order != SortOrder::DESCEND
    }
}

impl PutRequest {
    pub fn new(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        Self { key: Bytes::new(key), value: Bytes::new(value), ..Self::default() }
    }
}

impl Compare {
    /// True if the key was last changed at this revision; with 0, if it does not exist.
    pub fn modified_at(key: impl AsRef<[u8]>, mod_revision: i64) -> Self {
        Self { target: CompareTarget::MOD, mod_revision, ..Self::key(key) }
    }

    /// True if the key was created at this revision; with 0, if it does not exist.
    pub fn created_at(key: impl AsRef<[u8]>, create_revision: i64) -> Self {
        Self { target: CompareTarget::CREATE, create_revision, ..Self::key(key) }
    }
}

impl TxnRequest {
    pub(crate) fn appends(&self) -> bool {
        self.success.iter().chain(&self.failure).any(|op| match op {
            Op::Put(put) => put.append,
            Op::Txn(txn) => txn.appends(),
            _ => false,
        })
    }

    /// The nesting depth: 1 if the transaction holds no other.
    pub(crate) fn depth(&self) -> usize {
        let depth = |op: &Op| if let Op::Txn(txn) = op { txn.depth() } else { 0 };
        1 + self.success.iter().chain(&self.failure).map(depth).max().unwrap_or(0)
    }

    /// Runs the operations if the condition holds.
    pub fn when(condition: Compare, success: impl Into<Vec<Op>>) -> Self {
        Self { compare: [condition].into(), success: success.into(), failure: Vec::new() }
    }
}

impl TxnResponse {
    /// The keys that its ranges found.
    #[must_use]
    pub fn into_kvs(self) -> Vec<KeyValue> {
        let found = self.responses.into_iter().flat_map(|response| match response {
            OpResponse::Range(range) => range.kvs,
            OpResponse::Txn(txn) => txn.into_kvs(),
            _ => Vec::new(),
        });
        found.collect()
    }
}

impl Header {
    pub(crate) fn at(revision: i64) -> Self {
        Self { revision, ..Self::default() }
    }
}

impl KeyValue {
    /// The approximate size in a reply.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        self.key.len() + self.value.len() + 32
    }
}
