//! Generates docs/reference/configuration.md from the comments of default.toml. It is compiled only
//! for the test that keeps the page current.

use crate::DEFAULT_TOML;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/configuration.md");
const REWRITE: &str = "GAVEL_GOLDEN=write cargo test -p gavel-config --lib reference";

fn page() -> String {
    let mut page = format!(
        "# Configuration\n\nThis page is generated from `gaveld --print-config` by\n`{REWRITE}`.\n"
    );
    for paragraph in DEFAULT_TOML.split("\n\n") {
        let table = paragraph.lines().find(|line| line.trim_start_matches("#   ").starts_with('['));
        let heading = table.map(|it| format!("\n## {}\n", it.trim_matches(['#', ' ', '[', ']'])));
        match heading {
            // A repeated table such as `[[symbol]]` has the same keys, so list it once.
            Some(heading) if page.contains(&heading) => continue,
            heading => page.extend(heading),
        }
        let lines: Vec<&str> = paragraph.lines().collect();
        let mut rest = &lines[..];
        while !rest.is_empty() {
            let comment = take(&mut rest, |line| line.starts_with('#'));
            let is_of_table = !take(&mut rest, |line| line.starts_with('[')).is_empty();
            let keys = take(&mut rest, |line| !is_of_table && !line.starts_with(['#', '[']));
            page += &entry(keys, comment);
        }
    }
    page
}

/// Splits off the leading lines for which `fits` is true.
fn take<'a>(lines: &mut &'a [&'a str], fits: impl Fn(&str) -> bool) -> &'a [&'a str] {
    let taken;
    (taken, *lines) = lines.split_at(lines.iter().take_while(|line| fits(line)).count());
    taken
}

/// A list item for keys with their comment, or a paragraph for a comment without keys. The indented
/// lines of a comment become a code block.
fn entry(keys: &[&str], comment: &[&str]) -> String {
    let (mut text, indent) = match keys {
        [] => (String::new(), ""),
        _ => (format!("\n- `{}`\n", keys.join("`, `")), "  "),
    };
    let comment = comment.iter().map(|line| line[1..].strip_prefix(' ').unwrap_or_default());
    let comment: Vec<&str> = comment.collect();
    for block in comment.chunk_by(|a, b| a.starts_with("  ") == b.starts_with("  ")) {
        let is_code = block[0].starts_with("  ");
        let fence = if is_code { format!("{indent}```\n") } else { String::new() };
        let lines = block.iter().filter(|line| !line.is_empty());
        let lines: String = lines.map(|line| format!("{indent}{line}\n")).collect();
        if !lines.is_empty() {
            text += &format!("\n{fence}{lines}{fence}");
        }
    }
    text
}

#[test]
fn the_reference_of_the_configuration_is_current_and_has_every_key() {
    let page = page();
    if std::env::var("GAVEL_GOLDEN").is_ok_and(|value| value == "write") {
        std::fs::write(PAGE, &page).unwrap();
    }
    let is_current = std::fs::read_to_string(PAGE).is_ok_and(|text| text == page);
    assert!(is_current, "docs/reference/configuration.md is stale. Write it again: {REWRITE}");
    let keys = DEFAULT_TOML.lines().filter(|line| !line.starts_with('#'));
    for (key, _) in keys.filter_map(|line| line.split_once(" = ")) {
        assert!(page.contains(&format!("`{key} = ")), "{key} is not on the page");
    }
}
