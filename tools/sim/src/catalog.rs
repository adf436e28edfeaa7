//! The profiles and planted bugs of all worlds, by their names on the command line.
//! A *world* is a simulated system, such as one node; a *profile* is its settings and faults.
//!
//! Invariants: no two profiles have the same name, nor do two bugs.

use crate::script::traces;
use crate::shared::mutation::Mutation;
use crate::{directory, fix, node, venue};
use clap::ValueEnum;

/// A profile, and the world that it belongs to.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    Node(&'static node::Profile),
    Venue(&'static venue::Profile),
    Directory(&'static directory::Profile),
    Fix(&'static fix::Profile),
    /// Random traces of the consensus core.
    Traces,
}

impl Kind {
    /// All profiles; the first is the default.
    #[must_use]
    pub fn all() -> Vec<Self> {
        let nodes = node::PROFILES.iter().map(Self::Node);
        let venues = venue::PROFILES.iter().map(Self::Venue);
        let directories = directory::PROFILES.iter().map(Self::Directory);
        let gateways = fix::PROFILES.iter().map(Self::Fix);
        nodes.chain(venues).chain(directories).chain([Self::Traces]).chain(gateways).collect()
    }

    /// The profile with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::all().into_iter().find(|kind| kind.name() == name)
    }

    /// The profile with this name, or all profiles of a group such as `venue-all`.
    #[must_use]
    pub fn chosen(name: &str) -> Option<Vec<Self>> {
        let is_chosen = |kind: &Self| match name {
            "all" => true,
            "cluster-all" => kind.is_cluster(),
            _ => kind.group() == name,
        };
        let group: Vec<Self> = Self::all().into_iter().filter(is_chosen).collect();
        if group.is_empty() { Self::named(name).map(|kind| vec![kind]) } else { Some(group) }
    }

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Node(profile) => profile.name,
            Self::Venue(profile) => profile.name,
            Self::Directory(profile) => profile.name,
            Self::Fix(profile) => profile.name,
            Self::Traces => traces::NAME,
        }
    }

    /// The description that `--list` prints.
    #[must_use]
    pub fn about(self) -> &'static str {
        match self {
            Self::Node(profile) => profile.about,
            Self::Venue(profile) => profile.about,
            Self::Directory(profile) => profile.about,
            Self::Fix(profile) => profile.about,
            Self::Traces => traces::ABOUT,
        }
    }

    /// True if the profile runs several nodes.
    #[must_use]
    pub fn is_cluster(self) -> bool {
        !matches!(self, Self::Node(_))
    }

    /// The name of the group that holds all profiles of this world.
    #[must_use]
    pub fn group(self) -> &'static str {
        match self {
            Self::Node(_) => "node-all",
            Self::Venue(_) => "venue-all",
            Self::Directory(_) => "directory-all",
            Self::Fix(_) => "fix-all",
            Self::Traces => traces::NAME,
        }
    }

    /// The names of the faults that this profile's world can inject.
    #[must_use]
    pub fn fault_names(self) -> Vec<&'static str> {
        match self {
            Self::Node(_) => node::Fault::NAMED.map(|(_, name)| name).into(),
            Self::Venue(_) => venue::fault_names().collect(),
            Self::Directory(_) => directory::FAULTS.into(),
            Self::Fix(_) => fix::FAULTS.into(),
            Self::Traces => Vec::new(),
        }
    }
}

/// A bug that can be planted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// A bug of a single node or its clients.
    Node(Mutation),
    /// A bug of the consensus core.
    Core(gavel_raft::Mutation),
    /// A bug of the replicator, or of a member's storage.
    Venue(&'static venue::Bug),
    Directory(&'static directory::Bug),
    Fix(&'static fix::Bug),
}

impl Bug {
    #[must_use]
    pub fn all() -> Vec<Self> {
        let nodes = Mutation::value_variants().iter().copied().map(Self::Node);
        nodes
            .chain(gavel_raft::Mutation::ALL.map(Self::Core))
            .chain(venue::BUGS.iter().map(Self::Venue))
            .chain(directory::BUGS.iter().map(Self::Directory))
            .chain(fix::BUGS.iter().map(Self::Fix))
            .collect()
    }

    /// The bug with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::all().into_iter().find(|bug| bug.name() == name)
    }

    #[must_use]
    pub fn name(self) -> String {
        match self {
            Self::Node(mutation) => mutation.name(),
            Self::Core(mutation) => traces::bug_name(mutation),
            Self::Venue(bug) => bug.name.to_owned(),
            Self::Directory((name, _)) | Self::Fix((name, _)) => (*name).to_owned(),
        }
    }

    /// The profile in which the checkers find this bug.
    ///
    /// # Panics
    /// If a table of bugs names a profile that does not exist.
    #[must_use]
    pub fn kind(self) -> Kind {
        let name = match self {
            Self::Node(mutation) => mutation.profile(),
            Self::Core(_) => traces::NAME,
            Self::Venue(bug) => bug.profile,
            Self::Directory((_, mutation)) => directory::profile_of(*mutation).name,
            Self::Fix(bug) => fix::profile_of(bug),
        };
        Kind::named(name).expect("a bug's profile exists")
    }

    /// True if the bug can be planted in this profile. A bug of the consensus core also fits a
    /// venue's profile.
    #[must_use]
    pub fn fits(self, kind: Kind) -> bool {
        kind.group() == self.kind().group()
            || matches!((self, kind), (Self::Core(_), Kind::Venue(_)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique() {
        for kind in Kind::all() {
            let same = Kind::all().into_iter().filter(|other| other.name() == kind.name());
            assert_eq!(same.count(), 1, "{}", kind.name());
            assert_eq!(Kind::chosen(kind.name()).unwrap().len(), 1, "{}", kind.name());
        }
        for bug in Bug::all() {
            assert_eq!(Bug::named(&bug.name()), Some(bug));
            assert!(bug.fits(bug.kind()));
        }
    }
}
