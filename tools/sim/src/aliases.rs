//! The names that earlier releases gave profiles, faults and planted bugs, with their present ones.

type Aliases = &'static [(&'static str, &'static str)];

pub(crate) const PROFILES: Aliases = &[
    ("cluster-everything", "venue-quorum"),
    ("cluster-calm", "venue-calm"),
    ("cluster-bare", "venue-calm"),
    ("cluster-disks", "venue-disks"),
    ("cluster-lossy", "venue-quorum"),
    ("cluster-partitions", "venue-quorum"),
    ("cluster-crashes", "venue-cascades"),
    ("cluster-wipes", "venue-quorum"),
    ("cluster-members", "venue-members"),
    ("cluster-pauses", "venue-hardware"),
    ("cluster-leases", "venue-cascades"),
    ("cluster-held", "venue-held"),
    ("cluster-local", "venue-local"),
    ("cluster-anew", "venue-anew"),
    ("cluster-torn", "venue-restore"),
    ("cluster-stopped", "venue-stopped"),
    ("cluster-stopped-local", "venue-stopped-local"),
    ("cluster-clocks", "venue-clocks"),
];

pub(crate) const BUGS: Aliases = &[
    ("answer-before-commit", "one-copy-less"),
    ("skip-deduplication", "sequences-forgotten"),
    ("wiped-keeps-name", "core-wiped-disk-counts"),
    ("state-drifts", "unrepeatable"),
    ("follower-reads-at-once", "reads-locally"),
    ("orphans-not-archived", "cut-without-archive"),
    ("archive-after-truncation", "cut-without-archive"),
    ("held-counts-witness", "core-witness-counts"),
    ("held-survives-restart", "core-received-survives"),
    ("reads-by-expired-lease", "reads-locally"),
    ("read-ignores-release", "reads-miss-released"),
    ("release-before-own-term", "core-release-before-own-commit"),
    ("old-completions", "core-old-completion-counts"),
    ("write-retried", "sync-retried"),
    ("log-cut-before-snapshot", "floor-before-durable"),
    // The remaining old bugs can no longer be planted, so each maps to the most similar current
    // one.
    ("local-read-leaks", "reads-locally"),
    ("client-ignores-term", "older-history-serves"),
    ("runs-too-early", "terms-reused"),
    ("newest-run-only", "terms-reused"),
    ("turn-forgotten", "recovery-drops-last-block"),
];

/// The faults of the former `cluster-` profiles, each with the present fault of the same effect.
pub(crate) const FAULTS: Aliases = &[
    ("drop", "lossy_link"),
    ("duplicate", "lossy_link"),
    ("delay", "lossy_link"),
    ("demote", "member_change"),
    ("forgets", "wipe"),
];

/// Returns the name that an alias stands for, or `name` itself if it is no alias.
pub(crate) fn resolve(aliases: Aliases, name: &str) -> &str {
    aliases.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new)
}
