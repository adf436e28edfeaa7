//! Paths from flags and configuration keys: their expansion, and reading the files that they name.
//!
//! Invariants: every error names the flag, or the file and line, that caused it.
//! Limits: a file must fit [`gavel_text::FILE_BYTES_MAX`] and the parser's memory budget.

use super::parser_memory_cap;
use gavel_config::{ConfigError, expand, line_of};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// Shown in errors in place of a file name when a flag is at fault.
pub(super) const COMMAND_LINE: &str = "command line";

/// Where a path was written: the flag, or the key of the configuration.
pub(crate) struct Origin<'a> {
    pub(crate) name: &'a str,
    pub(crate) file: &'a str,
    pub(crate) line: Option<usize>,
}

impl Origin<'_> {
    pub(crate) fn flag(name: &str) -> Origin<'_> {
        Origin { name, file: COMMAND_LINE, line: None }
    }

    /// The origin of the key `name` (`section.key`), whose line is looked up in the file's `text`.
    pub(crate) fn key<'a>(name: &'a str, (file, text): (&'a str, &str)) -> Origin<'a> {
        let (section, key) = name.split_once('.').expect("a key has a section");
        Origin { name, file, line: line_of(text, section, 0, key) }
    }

    pub(crate) fn refuse(&self, what: &str, fix: &str) -> ConfigError {
        ConfigError {
            file: self.file.into(),
            line: self.line,
            what: format!("{} {what}", self.name),
            fix: fix.into(),
        }
    }

    /// Expands `~` and variables in a path. If a file exists under the literal name, that one is
    /// used and a note is added to `notes`, so that expansion never abandons an existing log.
    pub(crate) fn path(
        &self,
        written: &Path,
        notes: &mut Vec<String>,
    ) -> Result<PathBuf, ConfigError> {
        // A path that is not UTF-8 is not expanded.
        let Some(text) = written.to_str() else { return Ok(written.into()) };
        let meant = expand(text, |name| std::env::var(name).ok());
        let is_as_written = meant.as_ref().is_ok_and(|path| path == written);
        if is_as_written || text.is_empty() || !written.exists() {
            return meant.map_err(|(what, fix)| self.refuse(&what, fix));
        }
        let other =
            meant.map_or_else(|_| String::new(), |path| format!(", not {}", path.display()));
        notes.push(format!(
            "{} is {text:?}: {} has that very name and is used{other}. Write the whole path of the \
             one that you mean",
            self.name,
            absolute(written).display()
        ));
        Ok(written.into())
    }

    /// The text of a file.
    pub(crate) fn text(&self, path: &Path) -> Result<String, ConfigError> {
        let unreadable = |why: &str, fix: &str| {
            let shown = gavel_text::shown_path(path);
            let is_masked = Path::new(&shown) != path;
            let shown = if is_masked { shown } else { absolute(path).display().to_string() };
            let what = format!("names {shown}, which cannot be read: {why}");
            self.refuse(&what, fix)
        };
        match gavel_text::read_at_most(path, parser_memory_cap::file_bytes_max()) {
            Ok(text) => parser_memory_cap::check(&path.display().to_string(), &text).map(|()| text),
            Err(gavel_text::Error::Text { file, why }) => {
                Err(ConfigError { file, line: Some(why.line), what: why.what, fix: why.fix.into() })
            }
            Err(gavel_text::Error::Io { error, .. }) => Err(match error.kind() {
                ErrorKind::FileTooLarge => {
                    unreadable(&error.to_string(), "Check that this is the right file")
                }
                ErrorKind::NotFound if path.is_relative() => unreadable(
                    "there is no such file",
                    "A relative path begins where gaveld is started: write the whole path",
                ),
                ErrorKind::NotFound => {
                    unreadable("there is no such file", "Name a file that exists")
                }
                ErrorKind::IsADirectory => unreadable("it is a directory", "Name a file inside it"),
                ErrorKind::PermissionDenied => unreadable(
                    "permission denied",
                    "Let the user that gaveld runs as read it, and enter the folders above it",
                ),
                _ => unreadable(&error.to_string(), "Check the disk, or name another file"),
            }),
        }
    }
}

/// The absolute path, without resolving symlinks; unchanged if the working directory is gone.
pub(crate) fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.into())
}
