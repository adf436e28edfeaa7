//! Why a request is refused. etcd's clients map the exact texts to their error types.

macro_rules! errors {
    ($($name:ident = $number:literal, $grpc:literal, $text:literal;)+) => {
        /// A refusal. The numbers are part of the binary protocol.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum Error { $(#[doc = $text] $name = $number),+ }

        impl Error {
            /// Every refusal.
            pub const ALL: &[Self] = &[$(Self::$name),+];

            #[must_use]
            pub const fn grpc_code(self) -> u16 {
                match self { $(Self::$name => $grpc),+ }
            }

            /// The error message.
            #[must_use]
            pub const fn text(self) -> &'static str {
                match self { $(Self::$name => $text),+ }
            }
        }
    };
}

errors! {
    EmptyKey = 1, 3, "etcdserver: key is not provided";
    KeyNotFound = 2, 3, "etcdserver: key not found";
    ValueProvided = 3, 3, "etcdserver: value is provided";
    LeaseProvided = 4, 3, "etcdserver: lease is provided";
    DuplicateKey = 5, 3, "etcdserver: duplicate key given in txn request";
    TooManyOps = 6, 3, "etcdserver: too many operations in txn request";
    RequestTooLarge = 7, 3, "etcdserver: request is too large";
    InvalidSort = 8, 3, "etcdserver: invalid sort option";
    Compacted = 9, 11, "etcdserver: mvcc: required revision has been compacted";
    FutureRevision = 10, 11, "etcdserver: mvcc: required revision is a future revision";
    TtlTooLarge = 11, 11, "etcdserver: too large lease TTL";
    LeaseNotFound = 12, 5, "etcdserver: requested lease not found";
    LeaseExists = 13, 9, "etcdserver: lease already exists";
    AuthNotEnabled = 14, 9, "etcdserver: authentication is not enabled";
    NoLeader = 15, 14, "etcdserver: no leader";
    Timeout = 16, 14, "etcdserver: request timed out";
    NoSpace = 17, 8, "etcdserver: mvcc: database space exceeded";
    TooManyRequests = 18, 8, "etcdserver: too many requests";
    NotLeader = 19, 9, "etcdserver: not leader";
    BadTransferee = 20, 9, "etcdserver: bad leader transferee";
    SessionExpired = 21, 2, "mutex: session is expired";
    ElectionNotLeader = 22, 2, "election: not leader";
    ElectionNoLeader = 23, 2, "election: no leader";
    Malformed = 24, 3, "gavel: malformed request";
    Unimplemented = 25, 12, "gavel: the directory does not implement this method";
    ReplyTooLarge = 26, 8, "gavel: the reply would exceed 256 MiB; set a limit and read in pages";
    ReplyNotKept = 27, 6, "gavel: this write was applied before, and its reply was not kept";
    WrongShard = 28, 9, "gavel: this group does not serve the shard";
    TooManyKeys = 29, 3, "gavel: a batched get takes at most 4096 keys";
    UserEmpty = 30, 3, "etcdserver: user name is empty";
    AuthFailed = 31, 3, "etcdserver: authentication failed, invalid user ID or password";
    InvalidToken = 32, 16, "etcdserver: invalid auth token";
    PermissionDenied = 33, 7, "etcdserver: permission denied";
    RoleChanged = 34, 14, "gavel: the user's role has changed; call again";
    TlsRequired = 35, 9, "gavel: this port takes only TLS; use https:// and --cacert";
    UsersAreConfigured = 36, 12, "gavel: users and roles are set in the nodes' configuration files";
    Removed = 37, 14, "gavel: this node was removed from the directory; use another endpoint";
    Stopping = 38, 14, "etcdserver: server stopped";
    UnknownService = 39, 5, "gavel: unknown service";
}

impl core::fmt::Display for Error {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str(self.text())
    }
}

impl core::error::Error for Error {}
