//! Headings, tests, verbs and flags that a page names must exist.
//!
//! Inputs -> outputs: pages and Rust sources -> findings.
//! Limits: verbs and flags are looked up in a program's source text, so that tidy builds nothing.
//! A flag that belongs to another verb of the same program is not noticed.
//! Not here: paths and cargo commands (documents.rs).

use super::documents::{block_lines, resolved, spans};
use super::manual::is_page;
use super::{File, Finding, Tree};

/// Each program, and the folders that define its command line.
const PROGRAMS: &[(&str, &[&str])] = &[
    ("gavel", &["tools/cli/src/", "tools/drills/src/", "tools/fix-gateway/src/"]),
    ("gaveld", &["engine/node/src/"]),
    ("gavel-tune", &["tuning/src/"]),
    ("gavel-load", &["tools/load/src/"]),
];

/// A generated page. It has the flags that `gavel` derives from the API, which its source lacks.
const COMMANDS: &str = "docs/reference/commands.md";

/// Arguments that clap adds to every program.
const BUILT_IN: &[&str] = &["help", "--help", "--version"];

/// Shell words that end a command's arguments.
const SEPARATORS: &[&str] = &["|", "||", "&", "&&", ";", "#", "--"];

/// Checks every page.
pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for page in tree.files().iter().filter(|file| is_page(&file.path)) {
        let mut missing = missing_headings(tree, page);
        for (number, code) in spans(page).into_iter().chain(block_lines(page)) {
            let name = missing_argument(tree, code).or_else(|| missing_test(tree, code));
            missing.extend(name.map(|name| (number, name)));
        }
        findings.extend(missing.into_iter().map(|(number, name)| {
            let what = format!("names {name}, which does not exist");
            Finding::new("documents", &page.path, number, what, "use the current name")
        }));
    }
    findings
}

fn missing_headings(tree: &Tree, page: &File) -> Vec<(usize, String)> {
    let mut missing = Vec::new();
    for (number, line) in page.lines() {
        let targets = line.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for (path, wanted) in targets.filter_map(|target| target.split_once('#')) {
            let file =
                if path.is_empty() { Some(page) } else { tree.file(&resolved(&page.path, path)) };
            let Some(file) = file.filter(|file| file.path.ends_with(".md")) else { continue };
            if !file.text.lines().any(|line| line.starts_with('#') && anchor(line) == wanted) {
                missing.push((number, format!("the heading #{wanted} of {}", file.path)));
            }
        }
    }
    missing
}

/// The anchor that Markdown renderers give a heading.
fn anchor(heading: &str) -> String {
    let mut title = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    title.retain(|c| c.is_alphanumeric() || matches!(c, '-' | '_'));
    title
}

/// Test names are sentences, so an identifier that begins with an article is taken for one.
fn missing_test(tree: &Tree, code: &str) -> Option<String> {
    let is_test = ["a_", "an_", "the_"].iter().any(|article| code.starts_with(article))
        && code.chars().all(|c| c.is_alphanumeric() || c == '_');
    let definitions = [format!("fn {code}("), format!("fn {code}<")];
    (is_test && !has_any(tree, "", &definitions)).then(|| format!("the test {code}"))
}

/// The verb or flag of a command line that its program does not define.
fn missing_argument(tree: &Tree, code: &str) -> Option<String> {
    let mut words = code.trim_start_matches("$ ").trim_start_matches("sudo ").split_whitespace();
    let first = words.next()?;
    let (program, folders) = PROGRAMS.iter().find(|(program, _)| *program == first)?;
    let generated = tree.file(COMMANDS).map_or("", |page| &page.text);
    let mut arguments = words.take_while(|word| !SEPARATORS.contains(word)).enumerate();
    let (_, word) = arguments.find(|&(at, word)| {
        if BUILT_IN.contains(&word) || !word.chars().all(|c| c.is_ascii_lowercase() || c == '-') {
            return false;
        }
        if *program == "gavel" && generated.contains(&format!("`{word}`")) && word.starts_with("--")
        {
            return false;
        }
        let definitions = match word.strip_prefix("--") {
            Some(flag) => vec![format!(" {}: ", flag.replace('-', "_")), format!("= \"{flag}\"")],
            None if at == 0 && !word.starts_with('-') => {
                let variants = ["(", ",", " {"].map(|end| format!("    {}{end}", variant(word)));
                variants.into_iter().chain([format!("    (\"{word}\", ")]).collect()
            }
            None => return false,
        };
        !folders.iter().any(|folder| has_any(tree, folder, &definitions))
    })?;
    Some(format!("`{program} {word}`"))
}

/// The enum variant from which clap derives this verb.
fn variant(verb: &str) -> String {
    let parts = verb.split('-').filter_map(|part| part.split_at_checked(1));
    parts.map(|(first, rest)| first.to_uppercase() + rest).collect()
}

fn has_any(tree: &Tree, folder: &str, texts: &[String]) -> bool {
    let mut sources = tree.rust_files().filter(|file| file.path.starts_with(folder));
    sources.any(|file| texts.iter().any(|text| file.text.contains(text)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::assert_one;

    #[test]
    fn each_kind_of_stale_name_is_found() {
        let source = "enum V {\n    Replay { kill_at: u8 },\n}\nfn a_day_replays() {}\n";
        let findings = |line: &str| {
            let page = format!("# A `full` disk\n\n{line}\n");
            check(&Tree::of(&[("docs/a.md", &page), ("tools/cli/src/args.rs", source)]))
        };
        for (right, wrong) in [
            ("[x](a.md#a-full-disk)", "[x](a.md#a-disk)"),
            ("[x](#a-full-disk)", "[x](#disk)"),
            ("`a_day_replays`", "`a_day`"),
            ("`gavel replay day`", "`gavel play day`"),
            ("    gavel replay --kill-at 5 | head --lines 1", "    gavel replay --kill 5"),
        ] {
            assert_eq!(findings(right), []);
            assert_one(&findings(wrong), "documents", "docs/a.md", 3);
        }
    }
}
