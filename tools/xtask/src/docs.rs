//! `docs`: builds the manual with mdBook, checks its links, and builds the API documentation.
//!
//! Inputs -> outputs: docs/book.toml, docs/SUMMARY.md and its pages -> `book` and `doc` in the
//! target directory.
//! Invariants: a link works both in the checkout and in the book. Some pages lie outside docs/, so
//! mdBook reads a copy of the pages that has the layout of the repository.
//! Limits: links to other sites are not followed.
//! Not here: whether the summary lists every page (tidy/manual.rs).

use crate::tidy::resolved;
use crate::workspace::Workspace;
use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// The table of contents. Its links are relative to its own folder, like those of any page.
pub(crate) const SUMMARY: &str = "docs/SUMMARY.md";

/// Builds the documentation. False if there is a warning or a dead link.
///
/// # Errors
/// If mdBook is not installed, or a file cannot be read or written.
pub(crate) fn run(workspace: &Workspace, book_only: bool) -> Result<bool> {
    let book_passed = build_book(workspace)?;
    if book_only {
        return Ok(book_passed);
    }
    let flags = std::env::var("RUSTDOCFLAGS").unwrap_or_default();
    let mut rustdoc = workspace.cargo(["doc", "--workspace", "--no-deps", "--keep-going"]);
    rustdoc.env("RUSTDOCFLAGS", format!("{flags} -D warnings"));
    Ok(workspace.succeeds(&mut rustdoc)? && book_passed)
}

fn build_book(workspace: &Workspace) -> Result<bool> {
    let target = workspace.target()?;
    let source = target.join("book-source");
    let book = target.join("book");
    let pages = copy_sources(&workspace.root, &source)?;

    let mut mdbook = workspace.tool("mdbook");
    mdbook.arg("build").arg(&source).arg("--dest-dir").arg(&book);
    // mdBook exits with 0 after a warning. At this level, whatever it prints is one.
    mdbook.env("MDBOOK_LOG", "warn");
    let output = mdbook.output().context("cannot run mdbook: `cargo install --locked mdbook`")?;
    eprint!("{}", String::from_utf8_lossy(&output.stderr));
    if !output.status.success() {
        return Ok(false);
    }

    let mut html = BTreeMap::new();
    for stem in pages.iter().map(|page| page.trim_end_matches(".md")).chain(["index"]) {
        let path = format!("{stem}.html");
        let text = read(&book.join(&path))?;
        html.insert(path, text);
    }
    let dead = dead_links(&html, |path| book.join(path).is_file());
    for (page, link) in &dead {
        eprintln!("docs: {page} has a dead link: {link}");
    }
    eprintln!("docs: the manual is at {}", book.join("index.html").display());
    Ok(output.stderr.is_empty() && dead.is_empty())
}

/// Copies the pages, and the files that they link to, for mdBook. Returns the paths of the pages.
fn copy_sources(root: &Path, destination: &Path) -> Result<Vec<String>> {
    if destination.exists() {
        fs::remove_dir_all(destination)?;
    }
    copy(&root.join("docs/book.toml"), &destination.join("book.toml"))?;
    let source = destination.join("src");
    let summary = read(&root.join(SUMMARY))?;
    let pages: Vec<String> = linked_files(SUMMARY, &summary).collect();
    for page in &pages {
        copy(&root.join(page), &source.join(page))?;
        let text = read(&root.join(page))?;
        for file in linked_files(page, &text) {
            // A file that is left out here shows up as a dead link.
            if !file.starts_with("..") && root.join(&file).is_file() {
                copy(&root.join(&file), &source.join(&file))?;
            }
        }
    }
    let from_root = summary.replace("](", "](docs/").replace("](docs/../", "](");
    fs::write(source.join("SUMMARY.md"), from_root)?;
    Ok(pages)
}

/// The files that a Markdown page links to, as paths from the root of the repository.
pub(crate) fn linked_files(page: &str, text: &str) -> impl Iterator<Item = String> {
    let paths = text.split("](").skip(1).filter_map(|rest| rest.split([')', '#']).next());
    let local = paths.filter(|path| !path.is_empty() && !path.contains(':'));
    local.map(move |path| resolved(page, path))
}

/// Each link whose file or anchor is missing, with its page. `html` has the pages by their paths.
fn dead_links(html: &BTreeMap<String, String>, exists: impl Fn(&str) -> bool) -> Vec<(&str, &str)> {
    let mut dead = Vec::new();
    for (page, text) in html {
        let links = attributes(text, " href=\"").chain(attributes(text, " src=\""));
        for link in links.filter(|link| !link.contains(':')) {
            let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
            let file = if path.is_empty() { page.clone() } else { resolved(page, path) };
            let works = match html.get(&file) {
                Some(text) => anchor.is_empty() || text.contains(&format!(" id=\"{anchor}\"")),
                None => !file.starts_with("..") && exists(&file),
            };
            if !works {
                dead.push((page.as_str(), link));
            }
        }
    }
    dead
}

/// The values of the HTML attributes that begin with `opening`.
fn attributes<'a>(html: &'a str, opening: &'a str) -> impl Iterator<Item = &'a str> {
    html.split(opening).skip(1).filter_map(|rest| rest.split('"').next())
}

fn read(path: &Path) -> Result<String> {
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    if let Some(folder) = to.parent() {
        fs::create_dir_all(folder)?;
    }
    fs::copy(from, to).with_context(|| format!("cannot copy {}", from.display()))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_dead(link: &str) -> bool {
        let html = BTreeMap::from([
            ("docs/a.html".to_owned(), format!(r#"<a id="own" href="{link}">"#)),
            ("b.html".to_owned(), r#"<h2 id="other">"#.to_owned()),
        ]);
        !dead_links(&html, |path| path.ends_with(".svg")).is_empty()
    }

    #[test]
    fn a_link_needs_its_file_and_its_anchor_inside_the_book() {
        for link in ["#own", "../b.html", "../b.html#other", "c.svg", "https://example.org/"] {
            assert!(!is_dead(link), "{link}");
        }
        for link in ["#other", "b.html", "../b.html#own", "../../c.svg"] {
            assert!(is_dead(link), "{link}");
        }
    }
}
