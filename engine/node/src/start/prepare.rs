//! Resolves the command line: expands paths, reads and validates the files that it names.
//!
//! Inputs -> outputs: the command line, the environment, files -> a checked [`Start`].
//! Invariants: every error names the flag, or the file and line, that caused it.
//! Limits: [`gavel_text::FILE_BYTES_MAX`] for each file, and the budget of parse_budget.rs.
//! Not here: what configurations mean (gavel-config), the data directory (boot.rs).

use crate::cli::{Args, Start};
use crate::{boot, parse_budget};
use gavel_config::{ConfigError, Settings, Topology, expand, line_of, parse_keys};
use gavel_contract::SessionKey;
use gavel_io::credentials;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// Shown in errors in place of a file name when a flag is at fault.
const COMMAND_LINE: &str = "command line";

/// Where a path was written: the flag, or the key of the configuration.
pub(crate) struct Asked<'a> {
    pub(crate) name: &'a str,
    pub(crate) file: &'a str,
    pub(crate) line: Option<usize>,
}

impl Asked<'_> {
    pub(crate) fn flag(name: &str) -> Asked<'_> {
        Asked { name, file: COMMAND_LINE, line: None }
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
            whole(written).display()
        ));
        Ok(written.into())
    }

    /// The text of a file.
    pub(crate) fn text(&self, path: &Path) -> Result<String, ConfigError> {
        let unreadable = |why: &str, fix: &str| {
            let what = format!("names {}, which cannot be read: {why}", whole(path).display());
            self.refuse(&what, fix)
        };
        match gavel_text::read_at_most(path, parse_budget::file_bytes_max()) {
            Ok(text) => parse_budget::check(&path.display().to_string(), &text).map(|()| text),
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
pub(crate) fn whole(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.into())
}

/// Why `path` cannot be a data directory, if it is an unfinished restore, a backup, a file or a
/// dangling link.
pub(crate) fn in_the_way(path: &Path) -> Option<String> {
    if crate::backup::is_unfinished(path) {
        let name = path.display();
        return Some(format!(
            "the restore into {name} has not finished. Wait for it, or empty the directory and restore again"
        ));
    }
    if crate::backup::is_backup(path) {
        return Some(format!(
            "{} is a backup. Make a data directory of it with `gavel restore`",
            path.display()
        ));
    }
    for place in path.ancestors() {
        let Ok(itself) = std::fs::symlink_metadata(place) else { continue };
        let name = place.display();
        return match std::fs::metadata(place) {
            Ok(found) if found.is_dir() => None,
            Ok(_) => Some(format!("{name} is a file, not a directory. Name another directory")),
            Err(_) if itself.is_symlink() => {
                let to = std::fs::read_link(place).unwrap_or_default();
                Some(format!(
                    "{name} is a link to {}, which does not exist. Mount its volume, or correct \
                     the link",
                    to.display()
                ))
            }
            Err(_) => None,
        };
    }
    None
}

/// Expands a path given with a command-line flag.
pub(crate) fn flag_path(
    name: &str,
    written: &Path,
    notes: &mut Vec<String>,
) -> Result<PathBuf, ConfigError> {
    Asked::flag(name).path(written, notes)
}

/// The text of the file that a flag names.
pub(crate) fn flag_text(name: &str, path: &Path) -> Result<String, ConfigError> {
    Asked::flag(name).text(path)
}

/// Reads the clients' key file for a reload. It may be empty: the last key can be withdrawn too.
pub(crate) fn read_keys(path: &Path) -> Result<Vec<SessionKey>, ConfigError> {
    let text = Asked::flag("sessions.keys").text(path)?;
    parse_keys(&path.display().to_string(), &text, credentials::is_public_key)
}

/// Reads what the command line names, and checks it.
pub(crate) fn prepare(args: Args, mut notes: Vec<String>) -> Result<Start, ConfigError> {
    let (file, text) = match &args.config {
        None => (COMMAND_LINE.to_owned(), String::new()),
        Some(written) => {
            let asked = Asked::flag("--config");
            let path = asked.path(written, &mut notes)?;
            (path.display().to_string(), asked.text(&path)?)
        }
    };
    let mut settings = Settings::parse(&file, &text)?;
    let key = |name: &'static str| {
        let (section, key) = name.split_once('.').unwrap_or(("", name));
        Asked { name, file: &file, line: line_of(&text, section, 0, key) }
    };
    settings.data_dir = whole(&match &args.data {
        Some(data) => Asked::flag("--data").path(data, &mut notes)?,
        None => key("node.data_dir").path(&settings.data_dir, &mut notes)?,
    });
    let flags = apply_flags(&args, &mut settings)?;
    let keys = match &settings.keys {
        None => Vec::new(),
        Some(written) => {
            let asked = key("sessions.keys");
            let path = asked.path(written, &mut notes)?;
            let text = asked.text(&path)?;
            let keys = parse_keys(&path.display().to_string(), &text, credentials::is_public_key)?;
            if keys.is_empty() {
                let what = format!(
                    "names {}, where there is no key, so no client could open a session",
                    path.display()
                );
                let fix = "Add a [[key]], or leave sessions.keys empty to turn authentication off";
                return Err(asked.refuse(&what, fix));
            }
            settings.keys = Some(path);
            keys
        }
    };
    if let Some(cluster) = &mut settings.cluster {
        cluster.key = whole(&key("cluster.key").path(&cluster.key, &mut notes)?);
    }
    let asked = match &args.topology {
        Some(_) => Asked::flag("--topology"),
        None => key("node.topology"),
    };
    let topology = topology(&asked, &settings.topology, &mut notes)?;
    let trace = args.trace.as_ref().map(|written| trace_path(written, &mut notes)).transpose()?;
    settings.transport.loader = key("xdp.loader").path(&settings.transport.loader, &mut notes)?;
    let cpus = gavel_io::cpu::allowed_cpus();
    let Args { ready_file, quiet, require_tuning, skip_tuning, .. } = args;
    Ok(Start {
        admin: crate::admin::load(&settings.admin, &keys, (&file, &text))?,
        redirects: crate::transport::redirects(&settings, &topology, (&file, &text))?,
        config_file: args.config.map(|_| whole(Path::new(&file))),
        flags,
        settings,
        text,
        keys,
        topology,
        cpus,
        ready_file,
        trace,
        quiet,
        require_tuning,
        skip_tuning,
        notes,
    })
}

fn trace_path(written: &Path, notes: &mut Vec<String>) -> Result<PathBuf, ConfigError> {
    let path = flag_path("--trace", written, notes)?;
    if !whole(&path).parent().is_some_and(Path::is_dir) {
        let what = format!("names {}, and there is no such folder", path.display());
        return Err(Asked::flag("--trace").refuse(&what, "Make the folder first"));
    }
    Ok(path)
}

/// Lets flags override the configuration, and returns the keys that they stand for.
fn apply_flags(
    args: &Args,
    settings: &mut Settings,
) -> Result<Vec<(&'static str, String)>, ConfigError> {
    let mut flags = Vec::new();
    if args.data.is_some() {
        flags.push(("node.data_dir", settings.data_dir.display().to_string()));
    }
    if let Some(listen) = args.listen {
        settings.listen = listen;
        flags.push(("orders.listen", listen.to_string()));
    }
    if let Some(text) = &args.admin {
        let refuse = |fix| Asked::flag("--admin").refuse(&format!("is {text:?}"), fix);
        settings.admin.listen = text.parse().map_err(refuse)?;
        flags.push(("admin.listen", text.clone()));
    }
    if let Some(name) = &args.topology {
        settings.topology.clone_from(name);
        flags.push(("node.topology", name.clone()));
    }
    Ok(flags)
}

fn topology(
    asked: &Asked<'_>,
    name: &str,
    notes: &mut Vec<String>,
) -> Result<Topology, ConfigError> {
    let host = boot::host();
    if let Some(text) = Topology::built_in(name) {
        return Topology::parse(&format!("topologies/{name}.toml"), text, &host);
    }
    let path = asked.path(Path::new(name), notes)?;
    if !path.exists() {
        let what = format!("is {name:?}, and there is no file {}", whole(&path).display());
        let fix = "Write \"shared\" or \"pinned\", or the path of a topology of your own";
        return Err(asked.refuse(&what, fix));
    }
    Topology::parse(&path.display().to_string(), &asked.text(&path)?, &host)
}
