//! Decides which calls to the directory a user's role permits.
//!
//! Invariants: a call without a rule here needs the role admin; a key range must lie within one of
//! the role's prefixes; a transaction needs the rights for both its success and failure branches;
//! a lease with keys belongs to the roles that may write one of them.

use gavel_config::DirectoryRole;
use gavel_directory::Bytes;
use gavel_directory::etcd::{AlarmAction, Op, TxnRequest, WatchRequest};
use gavel_directory::keys::{Span, prefix_end};
use gavel_directory::protocol::Call;

/// The keys that a user may read and write, as prefixes.
#[derive(Debug)]
pub(crate) struct Role {
    /// The readable prefixes, including those in `writes`.
    reads: Vec<Bytes>,
    writes: Vec<Bytes>,
    pub(crate) is_admin: bool,
}

/// Lists the keys of a lease.
type KeysOf<'a> = &'a dyn Fn(i64) -> Vec<Bytes>;

fn holds(prefixes: &[Bytes], span: Span<'_>) -> bool {
    prefixes.iter().any(|prefix| {
        let ends_inside = || match (span.end, &*prefix_end(prefix)) {
            (_, [0]) => true,
            ([0], _) => false,
            (end, limit) => end <= limit,
        };
        span.key.starts_with(prefix) && (span.end.is_empty() || ends_inside())
    })
}

fn one(key: &[u8]) -> Span<'_> {
    Span { key, end: &[] }
}

impl Role {
    /// Finds a role in `defined` or among the built-in ones. Any other name may access no key.
    pub(crate) fn named(name: &str, defined: &[DirectoryRole]) -> Self {
        let all = || vec![Bytes::default()];
        let prefixes = |texts: &[String]| texts.iter().map(Bytes::new).collect();
        let (reads, writes) = match (name, defined.iter().find(|role| role.name == name)) {
            (_, Some(role)) => (prefixes(&role.read), prefixes(&role.write)),
            ("reader", _) => (all(), Vec::new()),
            ("writer" | "admin", _) => (Vec::new(), all()),
            _ => (Vec::new(), Vec::new()),
        };
        Self { reads: [reads, writes.clone()].concat(), writes, is_admin: name == "admin" }
    }

    /// True if this role allows everything that `other` allows.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        let covers = |own: &[Bytes], its: &[Bytes]| its.iter().all(|it| holds(own, one(it)));
        self.is_admin >= other.is_admin
            && covers(&self.reads, &other.reads)
            && covers(&self.writes, &other.writes)
    }

    pub(crate) fn reads_all(&self) -> bool {
        holds(&self.reads, one(&[]))
    }

    /// True if the role permits the call.
    pub(crate) fn allows(&self, call: &Call, keys_of: KeysOf<'_>) -> bool {
        let reads = |key: &[u8]| holds(&self.reads, one(key));
        let writes = |key: &[u8]| holds(&self.writes, one(key));
        let candidates = |name: &[u8]| [name, b"/"].concat();
        let uses = |lease| self.uses_lease(lease, keys_of);
        match call {
            _ if self.is_admin => true,
            // Any role may count the key `health`, because clients probe a node that way.
            Call::Range(it)
                if it.count_only && it.range_end.is_empty() && *it.key == *b"health" =>
            {
                true
            }
            Call::Range(range) => holds(&self.reads, range.span()),
            Call::Get(batch) => batch.keys.iter().all(|key| reads(key)),
            Call::Hold(hold) | Call::Release(hold) => reads(&hold.key),
            Call::Watch(WatchRequest::Create(watch)) => holds(&self.reads, watch.span()),
            Call::Put(put) => writes(&put.key) && uses(put.lease),
            Call::Delete(delete) => holds(&self.writes, delete.span()),
            Call::Txn(txn) => self.allows_txn(txn, keys_of),
            Call::Compact(_) => writes(&[]),
            Call::Hash(_) | Call::HashKv(_) | Call::Leases(_) => self.reads_all(),
            Call::Grant(_) => !self.writes.is_empty(),
            Call::KeepAlive(lease) => !self.writes.is_empty() && uses(lease.id),
            Call::Revoke(lease) => {
                writes(&[])
                    || !self.writes.is_empty() && keys_of(lease.id).iter().all(|key| writes(key))
            }
            Call::TimeToLive(lease) => {
                !lease.keys || keys_of(lease.id).iter().all(|key| reads(key))
            }
            Call::Lock(it) | Call::Campaign(it) => writes(&candidates(&it.name)) && uses(it.lease),
            Call::Leader(it) | Call::Observe(it) => reads(&candidates(&it.name)),
            Call::Unlock(it) => writes(&it.key),
            Call::Proclaim(it) => writes(&it.leader.key) && uses(it.leader.lease),
            Call::Resign(it) => writes(&it.leader.key),
            Call::Alarm(alarm) => alarm.action == AlarmAction::GET,
            Call::Watch(_) | Call::Status(_) | Call::AuthStatus(_) | Call::Members(_) => true,
            _ => false,
        }
    }

    /// True if the role may renew the lease, and attach a key to it.
    fn uses_lease(&self, lease: i64, keys_of: KeysOf<'_>) -> bool {
        if lease == 0 || holds(&self.writes, one(&[])) {
            return true;
        }
        let keys = keys_of(lease);
        keys.is_empty() || keys.iter().any(|key| holds(&self.writes, one(key)))
    }

    fn allows_txn(&self, txn: &TxnRequest, keys_of: KeysOf<'_>) -> bool {
        txn.compare.iter().all(|compare| holds(&self.reads, compare.span()))
            && txn.success.iter().chain(&txn.failure).all(|op| match op {
                Op::Range(range) => holds(&self.reads, range.span()),
                Op::Put(put) => {
                    holds(&self.writes, one(&put.key)) && self.uses_lease(put.lease, keys_of)
                }
                Op::Delete(delete) => holds(&self.writes, delete.span()),
                Op::Txn(txn) => self.allows_txn(txn, keys_of),
                Op::Unset => true,
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_directory::etcd::{
        Candidacy, Compare, LeaseId, PutRequest, RangeRequest, WatchCreate,
    };

    #[test]
    fn the_manual_gives_each_role_the_rights_that_it_has() {
        let calls = [
            ("read the status and the alarms", Call::Status(Default::default())),
            ("read and watch all keys", Call::Range(RangeRequest::prefix(""))),
            ("write all keys", Call::Put(PutRequest::new("a", "v"))),
            ("use leases", Call::Revoke(LeaseId::default())),
            ("compact", Call::Compact(Default::default())),
        ];
        let page = include_str!("../../../docs/reference/access.md");
        for name in ["viewer", "reader", "writer", "admin"] {
            let role = Role::named(name, &[]);
            let allowed = calls.iter().filter(|(_, call)| role.allows(call, &|_| Vec::new()));
            let allowed: Vec<_> = allowed.map(|(words, _)| *words).collect();
            let may = if role.is_admin { "make every call".into() } else { allowed.join("; ") };
            let row = format!("| `{name}` | {may} |");
            assert!(page.contains(&row), "docs/reference/access.md lacks the row {row}");
        }
    }

    #[test]
    fn a_role_neither_renews_the_lease_of_another_nor_attaches_a_key_to_it() {
        let write = vec!["own/".into()];
        let role = Role::named("app", &[DirectoryRole { name: "app".into(), read: vec![], write }]);
        for (keys, is_allowed) in [(vec![], true), (vec!["own/b"], true), (vec!["other/b"], false)]
        {
            let put = PutRequest { lease: 7, ..PutRequest::new("own/a", "v") };
            let candidacy = Candidacy { name: Bytes::new("own/l"), lease: 7, ..Default::default() };
            for call in [
                Call::KeepAlive(LeaseId { id: 7, keys: false }),
                Call::Put(put.clone()),
                Call::Txn(TxnRequest::when(Compare::created_at("own/a", 0), [Op::Put(put)])),
                Call::Lock(candidacy.clone()),
                Call::Campaign(candidacy),
            ] {
                let keys_of = |_| keys.iter().map(Bytes::new).collect();
                assert_eq!(role.allows(&call, &keys_of), is_allowed, "{call:?}");
            }
        }
    }

    #[test]
    fn a_right_to_a_prefix_reaches_no_key_beyond_it() {
        let read = vec!["map/".into()];
        let write = vec!["own/".into()];
        let role = Role::named("app", &[DirectoryRole { name: "app".into(), read, write }]);
        let allows = |call| role.allows(&call, &|_| vec![Bytes::new("map/a")]);
        let watch = |key, end: &[u8]| {
            let watch = WatchCreate { range_end: Bytes::new(end), ..WatchCreate::key(key) };
            Call::Watch(WatchRequest::Create(watch))
        };
        assert!(allows(watch("map/", b"map0")) && allows(watch("own/a", b"")));
        assert!(!allows(watch("map/", b"\0")) && !allows(watch("map/", b"map1")));
        assert!(!allows(Call::Range(RangeRequest::prefix(""))));
        let put = |key| Op::Put(PutRequest::new(key, "v"));
        let txn = |seen, key| TxnRequest::when(Compare::created_at(seen, 0), [put(key)]);
        assert!(allows(Call::Txn(txn("map/a", "own/a"))) && !allows(Call::Txn(txn("z", "own/a"))));
        let failure = vec![Op::Txn(txn("map/a", "map/a"))];
        assert!(!allows(Call::Txn(TxnRequest { failure, ..txn("map/a", "own/a") })));
        assert!(!allows(Call::Revoke(LeaseId::default())), "that would delete map/a");
        let reader = Role::named("reader", &[]);
        assert!(Role::named("writer", &[]).includes(&role) && !reader.includes(&role));
    }
}
