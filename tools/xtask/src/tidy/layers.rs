//! The allowed dependencies between crates: the layers of ARCHITECTURE.md, as a table.
//!
//! Inputs -> outputs: packages -> findings.
//! Invariants: a crate that is not in the table is refused, so that a new one gets its place first.

use super::{Finding, Tree};
use crate::workspace::{Arrow, Package};

/// One crate's entry in the layer table.
#[derive(Clone, Copy, Debug)]
pub(super) struct Room {
    /// The crate's folder. Its package is named `gavel-` plus the folder's last part.
    pub(super) folder: &'static str,
    pub(super) layer: Layer,
    /// The crates that it may depend on, by the last part of their folders, with spaces between.
    may_know: &'static str,
}

/// The layers, from the core outwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Layer {
    Vocabulary,
    Parts,
    Log,
    Pipeline,
    Rim,
    Node,
    Tool,
}

impl Layer {
    /// L0 to L3: no_std, and only dependencies from the list.
    pub(super) fn is_core(self) -> bool {
        self <= Self::Pipeline
    }
}

const PIPELINE: &str =
    "types contract link wire raft simd delta book directory journal replication session";
const NODE: &str = "types contract link wire raft simd book directory journal replication \
     session pipeline text config io tls api admin venue fix history tuning";
const HISTORY: &str = "types contract link wire raft book directory journal replication session \
     pipeline text config io tls api venue fix";
/// `gavel` is also the node, the gateway and the laboratory. See [`ENTRY_POINTS`].
const CLI: &str = "types contract book journal session pipeline text config io api venue fix \
     history node directory-server tuning client directory-client fix-gateway \
     command lab drills load";
/// The crates that test or measure a venue, by their names in code.
const LABORATORY: &[&str] = &["gavel_lab", "gavel_drills", "gavel_load"];
/// The files of `gavel` that may name the laboratory: `gavel lab`, the two `up` verbs, the start of
/// a private node, and the manual pages.
const ENTRY_POINTS: &[&str] =
    &["lab.rs", "cluster/mod.rs", "directory/mod.rs", "lib.rs", "manual.rs"];
/// What tests or measures a venue may depend on every crate.
const ANYTHING: &str = "*";

const fn room(folder: &'static str, layer: Layer, may_know: &'static str) -> Room {
    Room { folder, layer, may_know }
}

/// Every crate that the workspace may have.
const ROOMS: &[Room] = &[
    room("engine/types", Layer::Vocabulary, ""),
    room("engine/contract", Layer::Parts, "types"),
    room("engine/link", Layer::Parts, "types simd"),
    room("engine/wire", Layer::Parts, "types"),
    room("raft", Layer::Parts, "types"),
    room("engine/simd", Layer::Parts, "types"),
    room("engine/delta", Layer::Parts, "simd"),
    room("engine/book", Layer::Parts, "types contract simd"),
    room("engine/directory", Layer::Parts, "types contract simd"),
    room("engine/journal", Layer::Log, "types contract link simd delta"),
    room("replication", Layer::Log, "types contract link raft delta"),
    room("engine/session", Layer::Log, "types contract wire"),
    room("engine/pipeline", Layer::Pipeline, PIPELINE),
    room("engine/text", Layer::Rim, ""),
    room("engine/config", Layer::Rim, "types contract text"),
    room("engine/io", Layer::Rim, "types contract text"),
    room("engine/tls", Layer::Rim, "types contract link"),
    room("engine/api", Layer::Rim, "text"),
    room("engine/admin", Layer::Rim, "text api"),
    room("engine/venue", Layer::Rim, "types contract book session text config api"),
    room("engine/fix", Layer::Rim, "types wire"),
    room("engine/history", Layer::Node, HISTORY),
    room("engine/node", Layer::Node, NODE),
    room("engine/directory-server", Layer::Node, "contract directory pipeline config io api node"),
    room("tuning", Layer::Node, "types contract text config io"),
    room("tools/xtask", Layer::Tool, ""),
    room("tools/sim", Layer::Tool, ANYTHING),
    room("tools/client", Layer::Tool, "types wire text"),
    room("tools/c", Layer::Tool, "types client"),
    room("tools/directory-client", Layer::Tool, "types directory api client"),
    room("tools/fix-gateway", Layer::Tool, "types wire text config io api venue fix client"),
    room("tools/command", Layer::Tool, "types text api client"),
    room("tools/cli", Layer::Tool, CLI),
    room("tools/lab", Layer::Tool, ANYTHING),
    room("tools/drills", Layer::Tool, ANYTHING),
    room("tools/load", Layer::Tool, ANYTHING),
    room("benches/matching", Layer::Tool, ANYTHING),
    room("benches", Layer::Tool, ANYTHING),
];

/// The external crates that the core may use, with reasons. Each is no_std, small and reviewed.
const OUTSIDE: &[(&str, &str)] = &[
    ("zerocopy", "fixed layouts without unsafe of our own"),
    ("rtrb", "the one ring"),
    ("crc32c", "Castagnoli with SSE4.2, for the log"),
    ("wide", "several numbers compared at one time, without unsafe of our own"),
    ("cpufeatures", "which vector instructions the CPU and the kernel support"),
    ("prost", "Protocol Buffers, in which the directory's requests arrive and are logged"),
    ("xxhash-rust", "state digests; fixed specification, no dependency"),
];

/// The package's entry in the layer table, if it has one.
pub(super) fn room_of(package: &Package) -> Option<Room> {
    ROOMS.iter().copied().find(|room| room.folder == package.folder)
}

fn short(folder: &str) -> &str {
    folder.rsplit('/').next().unwrap_or(folder)
}

/// Checks every package's entry and dependencies.
pub(super) fn check(packages: &[Package]) -> Vec<Finding> {
    packages.iter().flat_map(check_package).collect()
}

/// Checks that the operator's verbs do not use the laboratory.
pub(super) fn check_cli(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in tree.rust_files() {
        if file.path.strip_prefix("tools/cli/src/").is_none_or(|it| ENTRY_POINTS.contains(&it)) {
            continue;
        }
        for (nth, line) in (1..).zip(file.text.lines()) {
            if let Some(name) = LABORATORY.iter().find(|name| line.contains(**name)) {
                let what = format!("an operator's verb must not use {name}");
                let mend = "move what it needs to tools/command, or into the engine";
                findings.push(Finding::new("layers", &file.path, nth, what, mend));
            }
        }
    }
    findings
}

fn check_package(package: &Package) -> Vec<Finding> {
    let manifest = format!("{}/Cargo.toml", package.folder);
    let Some(room) = room_of(package) else {
        let what = format!("{} has no place in the layer table", package.name);
        let mend =
            "give it one in tools/xtask/src/tidy/layers.rs and in ARCHITECTURE.md, with its reason";
        return vec![Finding::new("layers", &manifest, 0, what, mend)];
    };
    let mut findings = Vec::new();
    let expected = format!("gavel-{}", short(room.folder));
    if package.name != expected {
        let what = format!("the package is named {}", package.name);
        let mend = format!("a package is named after its folder: {expected}");
        findings.push(Finding::new("layers", &manifest, 0, what, mend));
    }
    for dependency in &package.dependencies {
        if let Some((what, mend)) = objection(room, &dependency.name, dependency.kind) {
            findings.push(Finding::new("layers", &manifest, 0, what, mend));
        }
    }
    findings
}

/// What is wrong with a dependency, and how to fix it.
fn objection(from: Room, to: &str, arrow: Arrow) -> Option<(String, String)> {
    let own = to.strip_prefix("gavel-");
    let target = own.and_then(|own| ROOMS.iter().find(|room| short(room.folder) == own));
    match target {
        Some(target) => inside(from, *target, arrow),
        None => outside(from, to, arrow),
    }
}

fn inside(from: Room, target: Room, arrow: Arrow) -> Option<(String, String)> {
    let from_name = short(from.folder);
    let to_name = short(target.folder);
    let may = from.may_know;
    let allowed = match arrow {
        Arrow::Normal => may == ANYTHING || may.split(' ').any(|name| name == to_name),
        Arrow::Dev => from.layer == Layer::Tool || target.layer != Layer::Tool,
    };
    let knows = match (may, arrow) {
        (_, Arrow::Dev) => String::from("tests may know every room, but no tool"),
        ("", _) => format!("{from_name} knows no other room"),
        _ => format!("{from_name} may know only {}", may.replace(' ', ", ")),
    };
    (!allowed).then(|| {
        let what = format!("{from_name} must not know {to_name}");
        (what, format!("{knows}: move what is needed down, or meet through a trait of contract"))
    })
}

fn outside(from: Room, to: &str, arrow: Arrow) -> Option<(String, String)> {
    let listed = OUTSIDE.iter().any(|(name, _)| *name == to);
    (from.layer.is_core() && arrow == Arrow::Normal && !listed).then(|| {
        let allowed: Vec<_> =
            OUTSIDE.iter().map(|(name, reason)| format!("{name} ({reason})")).collect();
        let what = format!("a core crate must not depend on {to}");
        (
            what,
            format!("do without, or list it in layers.rs with its reason: {}", allowed.join(", ")),
        )
    })
}

/// The names of the packages in the layers L0 to L3.
pub(crate) fn core_packages() -> Vec<String> {
    let core = ROOMS.iter().filter(|room| room.layer.is_core());
    core.map(|room| format!("gavel-{}", room.folder.trim_start_matches("engine/"))).collect()
}

#[cfg(test)]
mod tests {
    use super::super::assert_one;
    use super::*;
    use crate::workspace::Dependency;

    fn package(folder: &str, arrows: &[(&str, Arrow)]) -> Package {
        let arrow =
            |(name, kind): &(&str, Arrow)| Dependency { name: (*name).to_owned(), kind: *kind };
        Package {
            name: format!("gavel-{}", short(folder)),
            folder: folder.to_owned(),
            roots: Vec::new(),
            dependencies: arrows.iter().map(arrow).collect(),
        }
    }

    #[track_caller]
    fn refused(folder: &str, to: &str, kind: Arrow) {
        let findings = check(&[package(folder, &[(to, kind)])]);
        assert_one(&findings, "layers", &format!("{folder}/Cargo.toml"), 0);
    }

    #[track_caller]
    fn allowed(folder: &str, to: &str, kind: Arrow) {
        let findings = check(&[package(folder, &[(to, kind)])]);
        assert!(findings.is_empty(), "{findings:#?}");
    }

    #[test]
    fn dependencies_against_the_layers_are_refused() {
        refused("engine/types", "gavel-contract", Arrow::Normal);
        refused("engine/book", "gavel-wire", Arrow::Normal);
        refused("engine/book", "gavel-link", Arrow::Normal);
        refused("engine/journal", "gavel-book", Arrow::Normal);
        refused("engine/journal", "gavel-raft", Arrow::Normal);
        refused("engine/pipeline", "gavel-io", Arrow::Normal);
        refused("engine/pipeline", "gavel-config", Arrow::Normal);
        refused("engine/config", "gavel-pipeline", Arrow::Normal);
        refused("engine/io", "gavel-link", Arrow::Normal);
        refused("engine/node", "gavel-client", Arrow::Normal);
        refused("raft", "gavel-journal", Arrow::Normal);
        refused("tuning", "gavel-node", Arrow::Normal);
        refused("tools/client", "gavel-io", Arrow::Normal);
        refused("tools/fix-gateway", "gavel-admin", Arrow::Normal);
    }

    #[test]
    fn only_the_entry_points_of_the_tool_name_the_laboratory() {
        let text = "use gavel_lab::node;\n";
        let tree = Tree::of(&[("tools/cli/src/lab.rs", text), ("tools/cli/src/backup.rs", text)]);
        assert_one(&check_cli(&tree), "layers", "tools/cli/src/backup.rs", 1);
    }

    #[test]
    fn dependencies_along_the_layers_are_allowed() {
        allowed("engine/book", "gavel-contract", Arrow::Normal);
        allowed("engine/pipeline", "gavel-wire", Arrow::Normal);
        allowed("engine/node", "gavel-io", Arrow::Normal);
        allowed("tools/cli", "gavel-node", Arrow::Normal);
        allowed("benches", "gavel-client", Arrow::Normal);
    }

    #[test]
    fn tests_may_depend_on_any_crate_but_a_tool() {
        allowed("engine/io", "gavel-journal", Arrow::Dev);
        allowed("engine/book", "proptest", Arrow::Dev);
        refused("engine/node", "gavel-client", Arrow::Dev);
        refused("engine/book", "gavel-sim", Arrow::Dev);
    }

    #[test]
    fn the_core_takes_only_listed_crates_from_outside() {
        refused("engine/wire", "serde", Arrow::Normal);
        refused("engine/pipeline", "libc", Arrow::Normal);
        allowed("engine/wire", "zerocopy", Arrow::Normal);
        allowed("engine/io", "mio", Arrow::Normal);
    }

    #[test]
    fn an_unknown_crate_and_a_wrong_name_are_refused() {
        let unknown = check(&[package("engine/mystery", &[])]);
        assert_one(&unknown, "layers", "engine/mystery/Cargo.toml", 0);
        let mut misnamed = package("engine/book", &[]);
        misnamed.name = String::from("gavel-orderbook");
        assert_one(&check(&[misnamed]), "layers", "engine/book/Cargo.toml", 0);
    }

    #[test]
    fn the_table_agrees_with_itself() {
        for (i, room) in ROOMS.iter().enumerate() {
            let twin = ROOMS[..i].iter().any(|other| short(other.folder) == short(room.folder));
            assert!(!twin, "{} stands once", room.folder);
            for known in room.may_know.split_whitespace().filter(|known| *known != ANYTHING) {
                let target = ROOMS.iter().find(|other| short(other.folder) == known);
                let target = target.expect("a room may know only rooms of the table");
                assert!(target.layer <= room.layer, "{} looks up to {known}", room.folder);
            }
        }
    }
}
