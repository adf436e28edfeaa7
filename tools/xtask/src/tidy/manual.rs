//! The manual says what is true today: no diary, and each measured figure once.
//!
//! Inputs -> outputs: the pages at the root and under docs/, and RULES -> findings.
//! Limits: words and figures as they are written; what stands between backticks is not prose.
//! Not here: paths, links and commands (documents.rs); whether the prose is good.

use super::{File, Finding, Tree};
use crate::docs::{SUMMARY, linked_files};

const RULE: &str = "manual";
/// The only page that may state measured figures, apart from README's headlines.
const FIGURES: &str = "docs/concepts/performance.md";
const README: &str = "README.md";
/// The heading of README's headline figures.
const SPEED: &str = "## Speed";

/// Phrases that describe the project's history instead of its present state.
const DIARY: &[&str] = &[
    "(it was",
    "which was that",
    "previously",
    "used to be",
    "was mended",
    "now fixed",
    "no longer needed",
];

/// Pronouns that hide which client, node or operator is meant.
const VAGUE: &[&str] = &["nobody", "whoever", "somebody", "everybody", "anybody"];

/// Units that make a number a measured figure.
const UNITS: &[&str] = &["ns", "us", "p50", "p99", "a second"];

/// The pages on internals that lie beside their crates.
const BESIDE_CODE: &[&str] = &[
    "benches/README.md",
    "engine/book/README.md",
    "engine/fix/README.md",
    "engine/pipeline/TIME-PRIORITY.md",
    "replication/FAILURE-DETECTION.md",
    "tools/drills/VENUE-DRILL.md",
    "tools/xtask/EMULATED-SERVER.md",
    "tools/xtask/TEST-DATA.md",
];

/// The folders of the guide, which describes only this build.
const GUIDE: &[&str] = &["docs/start/", "docs/examples/", "docs/concepts/", "docs/operating/"];
/// The one page of the guide that must name the previous release.
const UPGRADING: &str = "docs/operating/upgrading.md";
/// Words that make the next number that of a version.
const VERSIONED: &[&str] = &["release", "version", "schema", "rule", "protocol"];

/// True for the pages of the manual.
pub(super) fn is_page(path: &str) -> bool {
    matches!(path, README | "ARCHITECTURE.md" | "CHANGELOG.md" | "engine/book/RULES.md")
        || matches!(path, "CONTRIBUTING.md" | "SECURITY.md")
        || BESIDE_CODE.contains(&path)
        || path.starts_with("docs/") && path.ends_with(".md")
}

/// Checks every page.
pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in tree.files().iter().filter(|file| is_page(&file.path)) {
        check_diary(file, &mut findings);
        check_pronouns(file, &mut findings);
        check_versions(file, &mut findings);
    }
    check_summary(tree, &mut findings);
    let Some(figures) = tree.file(FIGURES) else { return findings };
    check_headlines(tree, figures, &mut findings);
    check_twice(tree, figures, &mut findings);
    findings
}

/// A page that the summary omits would be missing from the built manual and from its search.
fn check_summary(tree: &Tree, findings: &mut Vec<Finding>) {
    let Some(summary) = tree.file(SUMMARY) else { return };
    let listed: Vec<String> = linked_files(SUMMARY, &summary.text).collect();
    for file in tree.files().iter().filter(|file| is_page(&file.path)) {
        if file.path != SUMMARY && !listed.contains(&file.path) {
            let what = format!("is not listed in {SUMMARY}");
            findings.push(Finding::new(RULE, &file.path, 0, what, "add it there"));
        }
    }
}

/// The line without what stands between backticks.
fn prose(line: &str) -> String {
    line.split('`').step_by(2).collect()
}

fn check_diary(file: &File, findings: &mut Vec<Finding>) {
    let mut is_fenced = false;
    for (number, line) in file.lines() {
        if line.trim_start().starts_with("```") {
            is_fenced = !is_fenced;
            continue;
        }
        let prose = prose(line);
        let is_release_heading = file.path == "CHANGELOG.md" && line.starts_with("## ");
        let found = match DIARY.iter().find(|words| prose.contains(**words)) {
            _ if is_fenced || is_release_heading => None,
            Some(words) => Some((*words).to_owned()),
            None => date(&prose).or_else(|| issue(&prose)),
        };
        findings.extend(found.map(|words| {
            let what = format!("tells of the past: {words}");
            let mend = "say what is true today; git keeps the rest";
            Finding::new(RULE, &file.path, number, what, mend)
        }));
    }
}

fn check_pronouns(file: &File, findings: &mut Vec<Finding>) {
    for (number, line) in file.lines() {
        let prose = prose(line).to_lowercase();
        let found = prose.split(|c: char| !c.is_alphabetic()).find(|word| VAGUE.contains(word));
        findings.extend(found.map(|word| {
            let mend = "name the actor: a client, the leader, an operator";
            Finding::new(RULE, &file.path, number, format!("says {word:?}"), mend)
        }));
    }
}

fn check_versions(file: &File, findings: &mut Vec<Finding>) {
    if file.path == UPGRADING || !GUIDE.iter().any(|folder| file.path.starts_with(folder)) {
        return;
    }
    let mut is_fenced = false;
    for (number, line) in file.lines() {
        is_fenced ^= line.trim_start().starts_with("```");
        // The tables of figures name the versions of other projects.
        if is_fenced || file.path == FIGURES && line.starts_with('|') {
            continue;
        }
        findings.extend(version(&prose(line).to_lowercase()).map(|words| {
            let mend = "the guide describes this build; docs/reference/versions.md has the others";
            Finding::new(RULE, &file.path, number, format!("names {words}"), mend)
        }));
    }
}

/// Finds a release such as 0.2.0, or words such as "version 4".
fn version(prose: &str) -> Option<String> {
    let words = prose.split(' ').map(|word| word.trim_matches(|c: char| !c.is_alphanumeric()));
    let words: Vec<&str> = words.collect();
    let is_number = |word: &str| word.parse::<u8>().is_ok();
    let is_release = |word: &&&str| {
        let rest = word.strip_prefix("0.").and_then(|rest| rest.split_once('.'));
        rest.is_some_and(|(minor, patch)| is_number(minor) && is_number(patch))
    };
    let numbered = words.array_windows().find(|[noun, number]| {
        VERSIONED.contains(&noun.trim_end_matches('s')) && is_number(number)
    });
    let release = words.iter().find(is_release).map(|word| (*word).to_owned());
    release.or_else(|| numbered.map(|pair| pair.join(" ")))
}

/// Finds a date such as 2001-02-03.
fn date(prose: &str) -> Option<String> {
    let is_day = |word: &&str| {
        let parts: Vec<&str> = word.split('-').collect();
        let lengths: Vec<usize> = parts.iter().map(|part| part.len()).collect();
        let digits = parts.iter().all(|part| part.bytes().all(|byte| byte.is_ascii_digit()));
        lengths == [4, 2, 2] && digits
    };
    let words = prose.split(|c: char| !c.is_ascii_digit() && c != '-');
    words.into_iter().find(is_day).map(str::to_owned)
}

/// The number of an issue, as #12.
fn issue(prose: &str) -> Option<String> {
    let rest = prose.split(" #").nth(1)?;
    let digits: String = rest.chars().take_while(char::is_ascii_digit).collect();
    (!digits.is_empty()).then(|| format!("#{digits}"))
}

/// The cells of tables that hold a measured figure.
fn cells(text: &str) -> impl Iterator<Item = &str> {
    let rows = text.lines().filter(|line| line.starts_with('|'));
    let cells = rows.flat_map(|row| row.split('|')).map(str::trim);
    cells.filter(|cell| {
        let is_figure = cell.starts_with(|c: char| c.is_ascii_digit());
        is_figure && UNITS.iter().any(|unit| cell.contains(unit))
    })
}

/// README's figures are those of the page, word for word.
fn check_headlines(tree: &Tree, figures: &File, findings: &mut Vec<Finding>) {
    let Some(readme) = tree.file(README) else { return };
    let mut is_speed = false;
    for (number, line) in readme.lines() {
        if line.starts_with("## ") {
            is_speed = line.starts_with(SPEED);
        }
        let Some(cell) = line.trim_end_matches([' ', '|']).rsplit('|').next().map(str::trim) else {
            continue;
        };
        let is_row =
            is_speed && line.starts_with('|') && cell.contains(|c: char| c.is_ascii_digit());
        if is_row && !figures.text.contains(&format!("| {cell} |")) {
            let what = format!("the figure {cell:?} is not in {FIGURES}");
            let mend = "measure it, and write it there";
            findings.push(Finding::new(RULE, README, number, what, mend));
        }
    }
}

/// Other pages refer to a figure, and do not repeat it.
fn check_twice(tree: &Tree, figures: &File, findings: &mut Vec<Finding>) {
    let others = tree.files().iter().filter(|file| is_page(&file.path));
    for file in others.filter(|file| file.path != FIGURES && file.path != README) {
        for (number, line) in file.lines() {
            if let Some(figure) = cells(&figures.text).find(|figure| line.contains(figure)) {
                let what = format!("repeats the figure {figure:?} of {FIGURES}");
                let mend = "link to that page: a figure that stands twice is wrong once";
                findings.push(Finding::new(RULE, &file.path, number, what, mend));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::assert_one;

    const PAGE: &str =
        "# P\n\n| what | figure | command |\n|---|---|---|\n| one order | 135 us p50 | `x` |\n";
    const README_TEXT: &str =
        "# G\n\n## Speed\n\n| what | figure |\n|---|---|\n| order | 135 us p50 |\n";

    fn findings(files: &[(&str, &str)]) -> Vec<Finding> {
        check(&Tree::of(files))
    }

    #[test]
    fn a_page_that_tells_of_the_past_is_found() {
        for line in
            ["Measured on 2001-02-03.", "as a list (it was a tree)", "see #12", "previously"]
        {
            let text = format!("# P\n\n{line}\n");
            assert_one(&findings(&[("docs/a.md", &text)]), RULE, "docs/a.md", 3);
        }
        let fine = "# P\n\nA file `day_2001-02-03.csv`, C# and 1-2-3.\n\n```\n2001-02-03\n```\n";
        assert_eq!(findings(&[("docs/a.md", fine), ("a/b.rs", "// 2001-02-03")]), []);
    }

    #[test]
    fn the_changelog_has_dates_only_in_the_headings_of_releases() {
        let text = "## 0.1.0 (2001-02-03)\n\nWritten on 2001-02-03.\n";
        assert_one(&findings(&[("CHANGELOG.md", text)]), RULE, "CHANGELOG.md", 3);
    }

    #[test]
    fn the_number_of_a_release_or_a_version_is_found_in_the_guide_alone() {
        for line in ["Since 0.2.0, it does.", "It needs version 4 of the rules.", "(Rules 5)"] {
            let page = "docs/operating/a.md";
            assert_one(&findings(&[(page, line)]), RULE, page, 1);
            assert_eq!(findings(&[("docs/reference/a.md", line), (UPGRADING, line)]), []);
        }
        let fine = "It binds 0.0.0.0 for 0.5 s.\n```\ngavel 0.5.0\n```\nSee `version 2`.";
        assert_eq!(findings(&[("docs/start/a.md", fine)]), []);
    }

    #[test]
    fn a_page_that_the_summary_omits_is_found() {
        let files = [(SUMMARY, "- [A](a.md)"), ("docs/a.md", ""), ("docs/b.md", "")];
        assert_one(&findings(&files), RULE, "docs/b.md", 0);
    }

    #[test]
    fn a_vague_pronoun_is_found() {
        for page in ["docs/a.md", "engine/book/RULES.md"] {
            for text in ["Whoever leads answers.", "The slot is nobody's."] {
                assert_one(&findings(&[(page, text)]), RULE, page, 1);
            }
        }
        assert_eq!(findings(&[("docs/a.md", "It runs as the user `nobody`.")]), []);
    }

    #[test]
    fn a_headline_without_its_measurement_is_found() {
        let page = (FIGURES, PAGE);
        assert_eq!(findings(&[page, (README, README_TEXT)]), []);
        let other = README_TEXT.replace("135", "134");
        assert_one(&findings(&[page, (README, &other)]), RULE, README, 7);
    }

    #[test]
    fn a_figure_that_stands_twice_is_found() {
        let text = "# A\n\nAn order takes 135 us p50.\n";
        let found = findings(&[(FIGURES, PAGE), ("docs/a.md", text)]);
        assert_one(&found, RULE, "docs/a.md", 3);
    }
}
