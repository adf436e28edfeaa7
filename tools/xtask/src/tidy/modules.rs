//! Rules about the module tree: every file must be declared by a `mod`, and in some crates the
//! modules of one folder must not import each other in a circle. The folders of the book have an
//! order, which their imports follow.
//!
//! Limits: only paths that begin with `crate::` or `super::` count as imports. A circle is missed
//! if it runs through a method call, or a name that the parent module defines or re-exports.

use super::documents::resolved;
use super::tree::module_folder;
use super::{File, Finding, Tree};
use crate::source::Token;
use std::collections::{BTreeMap, BTreeSet};

/// The crates in which modules must not import each other in a circle.
const WITHOUT_CIRCLES: &[&str] =
    &["engine/node/src/", "engine/history/src/", "engine/admin/src/", "engine/api/src/"];

const BOOK: &str = "engine/book/src/";

/// The folders of the fast book. Each may import only those before it.
const BOOK_FOLDERS: &[&str] = &[
    "tables",
    "instrument",
    "risk",
    "ledger",
    "auction",
    "matching",
    "scheduler",
    "admin",
    "queries",
    "snapshot",
];

/// The folders of plain data structures, which must not know `Book` either.
const BOOK_DATA_FOLDERS: &[&str] = &["tables", "instrument"];

pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let layered = tree.rust_files().map(|file| file.path.as_str());
    let layered = layered.filter(|path| WITHOUT_CIRCLES.iter().any(|it| path.starts_with(it)));
    let folders: BTreeSet<_> = layered.filter_map(|it| Some(&it[..=it.rfind('/')?])).collect();
    let circles = folders.into_iter().filter_map(|folder| circle(tree, folder));
    undeclared(tree).into_iter().chain(circles).chain(book_imports(tree)).collect()
}

/// Finds the imports that go against the order of [`BOOK_FOLDERS`].
fn book_imports(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in tree.rust_files().filter(|file| !tree.is_test_file(file)) {
        let Some(path) = file.path.strip_prefix(BOOK) else { continue };
        let Some((folder, _)) = path.split_once('/') else { continue };
        let Some(rank) = BOOK_FOLDERS.iter().position(|it| *it == folder) else { continue };
        let mut forbidden = vec!["reference_book"];
        forbidden.extend(&BOOK_FOLDERS[rank + 1..]);
        if BOOK_DATA_FOLDERS.contains(&folder) {
            forbidden.extend(["book", "Book"]);
        }
        let depth = path.trim_end_matches("/mod.rs").split('/').count();
        for name in imported(file, "", depth) {
            if forbidden.contains(&name.as_str()) {
                let what = format!("{folder}/ must not import {name}");
                let mend = "move the item into a lower folder (ARCHITECTURE.md, The book)";
                findings.push(Finding::new("modules", &file.path, 0, what, mend));
            }
        }
    }
    findings
}

/// True if cargo takes the file for the root of a library, program, test or example.
fn is_root(file: &File) -> bool {
    let folder = file.path.rsplit('/').nth(1).unwrap_or_default();
    let is_unit_test = folder == "tests" && file.path.contains("/src/");
    matches!(file.name(), "lib.rs" | "main.rs" | "build.rs")
        || matches!(folder, "bin" | "examples" | "tests") && !is_unit_test
}

fn undeclared(tree: &Tree) -> Vec<Finding> {
    let mut declared = BTreeSet::new();
    for file in tree.rust_files() {
        let beside = file.path.rsplit_once('/').map_or("", |(folder, _)| folder);
        let home = if is_root(file) { beside } else { module_folder(&file.path) };
        let source = file.source();
        for it in source.tokens().windows(3).filter(|it| it[0].text == "mod" && it[2].text == ";") {
            declared.insert(format!("{home}/{}.rs", it[1].text));
            declared.insert(format!("{home}/{}/mod.rs", it[1].text));
        }
        for line in file.text.lines() {
            let Some(path) = line.trim().strip_prefix("#[path = \"") else { continue };
            declared.insert(resolved(&file.path, path.trim_end_matches("\"]")));
        }
    }
    let strays = tree.rust_files().filter(|file| !is_root(file) && !declared.contains(&file.path));
    let what = "no `mod` declares this file";
    let mend = "declare it, or delete it";
    strays.map(|file| Finding::new("modules", &file.path, 0, what, mend)).collect()
}

fn circle(tree: &Tree, folder: &str) -> Option<Finding> {
    let module = folder.split_once("src/").map_or("", |(_, module)| module);
    let mut imports = BTreeMap::<&str, BTreeSet<String>>::new();
    for file in tree.rust_files().filter(|file| !tree.is_test_file(file)) {
        let Some(path) = file.path.strip_prefix(folder) else { continue };
        let path = path.trim_end_matches(".rs").trim_end_matches("/mod");
        let top = path.split('/').next()?;
        let depth = path.split('/').count();
        let others = imported(file, module, depth).into_iter().filter(|other| other != top);
        imports.entry(top).or_default().extend(others);
    }
    // Removing each module that imports none of the rest leaves only circles and their users.
    while let Some(leaf) = imports
        .iter()
        .find_map(|(top, used)| used.iter().all(|it| !imports.contains_key(&**it)).then_some(*top))
    {
        imports.remove(leaf);
    }
    let mut path = vec![*imports.keys().next()?];
    loop {
        let next = imports[path.last()?].iter().find(|it| imports.contains_key(it.as_str()))?;
        if let Some(start) = path.iter().position(|top| top == next) {
            let what = format!("a circle of imports: {} -> {next}", path[start..].join(" -> "));
            let mend = "move what both need into a module that imports neither";
            return Some(Finding::new("modules", folder, 0, what, mend));
        }
        path.push(next);
    }
}

/// The names that `file` imports from `module`, a folder such as `admin/reads/`. `depth` is how
/// deep the file lies in that folder: 1 for directly in it.
fn imported(file: &File, module: &str, depth: usize) -> BTreeSet<String> {
    let source = file.source();
    let mut tokens = source.tokens();
    tokens.retain(|token| !source.in_test(token.line));
    let begins = |at: usize, words: &[&str]| {
        tokens[at..].iter().map(|token| token.text).take(words.len()).eq(words.iter().copied())
    };
    let segments = ["crate"].into_iter().chain(module.split_terminator('/'));
    let by_crate: Vec<_> = segments.flat_map(|it| [it, ":", ":"]).collect();
    let by_super = ["super", ":", ":"].repeat(depth);
    let mut names = BTreeSet::new();
    for at in (0..tokens.len()).filter(|at| *at < 3 || !begins(at - 3, &by_super[..3])) {
        if let Some(prefix) = [&by_crate[..], &by_super].into_iter().find(|it| begins(at, it)) {
            names.extend(first_segments(&tokens[at + prefix.len()..]));
        }
    }
    names
}

/// The first segment of each imported path: `a` for `a::b`; `a` and `c` for `{a::{x, y}, c}`.
fn first_segments(path: &[Token<'_>]) -> Vec<String> {
    let mut names = Vec::new();
    let mut depth = 0;
    let mut begins_path = true;
    for token in path {
        match token.text {
            "{" => depth += 1,
            "}" => depth -= 1,
            "," => begins_path = depth == 1,
            name if std::mem::take(&mut begins_path) => names.push(name.to_owned()),
            _ => {}
        }
        if depth <= 0 {
            break;
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::super::assert_one;
    use super::*;

    #[test]
    fn a_file_that_no_module_declares_is_found() {
        let tree = Tree::of(&[
            ("a/src/lib.rs", "mod b;\n// mod dead;\n"),
            ("a/src/b.rs", "pub mod c;\n"),
            ("a/src/b/c/mod.rs", ""),
            ("a/src/dead.rs", ""),
            ("a/tests/t.rs", "mod support;\n#[path = \"../shared/x.rs\"]\nmod y;\n"),
            ("a/tests/support/mod.rs", ""),
            ("a/shared/x.rs", ""),
        ]);
        assert_one(&check(&tree), "modules", "a/src/dead.rs", 0);
    }

    #[test]
    fn a_circle_of_imports_is_named_and_tests_do_not_make_one() {
        let circle_with = |last: &str| {
            let tree = Tree::of(&[
                ("s/a.rs", "use crate::{b::{X, Y}, leaf};\n"),
                ("s/b/deep.rs", "fn f() { super::super::c::g(); super::a(); }\n"),
                ("s/c.rs", last),
                ("s/leaf.rs", ""),
            ]);
            circle(&tree, "s/").map(|finding| finding.what)
        };
        let found = circle_with("use crate::a::Z;\n");
        assert_eq!(found.as_deref(), Some("a circle of imports: a -> b -> c -> a"));
        assert_eq!(circle_with("#[cfg(test)]\nmod tests { use crate::a::Z; }\n"), None);
    }

    #[test]
    fn a_folder_of_the_book_imports_only_lower_ones() {
        let found = |path: &str, text: &str| {
            let path = format!("{BOOK}{path}");
            book_imports(&Tree::of(&[(&path, text)])).len()
        };
        assert_eq!(found("risk/a.rs", "use crate::{book::Book, tables::X};\n"), 0);
        assert_eq!(found("risk/a.rs", "use crate::matching::X;\n"), 1);
        assert_eq!(found("risk/mod.rs", "use super::reference_book::X;\n"), 1);
        assert_eq!(found("tables/a.rs", "use crate::book::Book;\n"), 1);
    }

    #[test]
    fn a_circle_inside_a_folder_is_found() {
        let tree = Tree::of(&[
            ("engine/node/src/lib.rs", "mod a;\n"),
            ("engine/node/src/a/mod.rs", "mod x;\nmod y;\n"),
            ("engine/node/src/a/x.rs", "use super::y::Y;\n"),
            ("engine/node/src/a/y.rs", "use crate::a::x::X;\n"),
        ]);
        assert_one(&check(&tree), "modules", "engine/node/src/a/", 0);
    }
}
