//! `diagrams`: renders the PlantUML sources into the pictures that the manual shows.
//!
//! Invariants: a picture is current if it has the words of a fresh rendering. Its layout depends on
//! the machine's fonts.

use crate::workspace::{Workspace, on_path};
use anyhow::{Result, ensure};
use std::fs::{self, File};

const DIAGRAMS: &[&str] = &[
    "replication/architecture",
    "replication/failover-sequence",
    "docs/pictures/connection",
    "docs/pictures/deployment",
    "docs/pictures/symbol-move",
    "docs/pictures/trading-day",
];

/// Writes the pictures, or only checks them.
///
/// # Errors
/// If PlantUML is missing, a source does not render, or a checked picture is out of date.
pub(crate) fn run(workspace: &Workspace, only_checks: bool) -> Result<()> {
    let can_render = on_path("plantuml") && on_path("dot");
    ensure!(can_render, "programs are missing: apt-get install plantuml graphviz");
    for name in DIAGRAMS {
        let [source, picture] =
            ["puml", "svg"].map(|end| workspace.root.join(name).with_extension(end));
        let mut plantuml = workspace.tool("plantuml");
        let output =
            plantuml.args(["-tsvg", "-pipe", "-nometadata"]).stdin(File::open(source)?).output()?;
        ensure!(
            output.status.success(),
            "{name}.puml: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        let fresh = String::from_utf8(output.stdout)?;
        if only_checks {
            let is_current = words(&fs::read_to_string(picture)?) == words(&fresh);
            ensure!(is_current, "{name}.svg is out of date: run `cargo xtask diagrams`");
        } else {
            fs::write(picture, fresh + "\n")?;
        }
    }
    Ok(())
}

fn words(svg: &str) -> Vec<&str> {
    let texts = svg.split("<text").skip(1);
    texts.filter_map(|text| Some(text.split_once('>')?.1.split_once('<')?.0)).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn words_are_compared_without_their_places() {
        let svg = r#"<g><text x="1">vote</text><line/><text x="9">2 ms</text></g>"#;
        assert_eq!(super::words(svg), ["vote", "2 ms"]);
    }
}
