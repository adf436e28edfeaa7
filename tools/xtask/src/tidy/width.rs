//! Lines are at most 100 columns wide. The length of files and functions has no limit.
//!
//! Inputs -> outputs: Rust, Python and shell files -> findings.
//! Not here: the layout of code (rustfmt).

use super::{File, Finding, Tree};

/// Most characters of a line.
const COLUMNS_MAX: usize = 100;

/// Checks all files.
pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in tree.files() {
        let suffix = file.name().rsplit_once('.').map_or("", |(_, suffix)| suffix);
        if matches!(suffix, "rs" | "py" | "sh") {
            check_width(file, &mut findings);
        }
    }
    findings
}

/// Reports lines that are too wide. String literals are exempt, because they are data.
fn check_width(file: &File, findings: &mut Vec<Finding>) {
    let wide = |line: &str| line.chars().skip(COLUMNS_MAX).any(|c| !c.is_whitespace());
    if !file.text.lines().any(wide) {
        return;
    }
    let numbers: Vec<usize> = match file.path.ends_with(".rs") {
        true => {
            let source = file.source();
            let lines = source.code.lines().zip(source.comments.lines()).enumerate();
            // The closing quote and what follows on the same line belong to the quoted text.
            let code_is_wide = |code: &str| wide(code.trim_end_matches(['"', ')', ',', ';', '#']));
            lines
                .filter(|(_, (code, comment))| code_is_wide(code) || wide(comment))
                .map(|(i, _)| i + 1)
                .collect()
        }
        false => file.lines().filter(|(_, line)| wide(line)).map(|(number, _)| number).collect(),
    };
    findings.extend(numbers.into_iter().map(|number| {
        let what = format!("wider than {COLUMNS_MAX} columns");
        let mend = "break the line; rustfmt does it for code, but not for comments";
        Finding::new("width", &file.path, number, what, mend)
    }));
}

#[cfg(test)]
mod tests {
    use super::super::assert_one;
    use super::*;

    #[test]
    fn a_wide_comment_is_found_and_wide_data_is_not() {
        let comment = format!("x();\n// {}\n", "w".repeat(98));
        assert_one(&check(&Tree::of(&[("a/src/a.rs", &comment)])), "width", "a/src/a.rs", 2);
        let code = format!("let a = {};\n", "w".repeat(100));
        assert_one(&check(&Tree::of(&[("a/src/a.rs", &code)])), "width", "a/src/a.rs", 1);
        let data = format!("let a = f(\"{}\");\n", "w".repeat(100));
        assert!(check(&Tree::of(&[("a/src/a.rs", &data)])).is_empty());
        let fits = format!("// {}\n", "ä".repeat(97));
        assert!(check(&Tree::of(&[("a/src/a.rs", &fits)])).is_empty(), "characters, not bytes");
    }
}
