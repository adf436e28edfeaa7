//! Changed copies of a user's configuration, for private nodes.

use anyhow::{Context, Result};
use std::path::Path;
use tempfile::NamedTempFile;
use toml::Table;

/// The text of a configuration; empty without a path. It is validated before anything changes it,
/// so that errors have the user's own line numbers.
pub fn read(path: Option<&Path>) -> Result<String> {
    let Some(path) = path else { return Ok(String::new()) };
    let text = gavel_text::read(path)?;
    gavel_config::Settings::parse(&path.display().to_string(), &text)?;
    Ok(text)
}

/// A section of a configuration, which is added if it is missing.
pub fn section<'a>(configuration: &'a mut Table, name: &str) -> Result<&'a mut Table> {
    let section = configuration.entry(name).or_insert(Table::new().into());
    section.as_table_mut().with_context(|| format!("[{name}] is a table"))
}

/// Switches off what a private node would get only because it listens beyond loopback.
pub fn waive_guards(configuration: &mut Table) -> Result<()> {
    section(configuration, "orders")?.insert("open".into(), true.into());
    section(configuration, "journal")?.insert("allow_tmpfs".into(), true.into());
    let archive = section(configuration, "archive")?;
    if archive.get("dir").is_none_or(|dir| dir.as_str() == Some("")) {
        archive.insert("dir".into(), "off".into());
    }
    Ok(())
}

/// Writes a configuration to a temporary file.
pub fn temporary(text: &str) -> Result<NamedTempFile> {
    let file = NamedTempFile::new().context("no temporary file can be made (TMPDIR)")?;
    std::fs::write(&file, text).context("the configuration cannot be written")?;
    Ok(file)
}
