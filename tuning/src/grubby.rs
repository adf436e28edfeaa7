//! Boot parameters on the RHEL family, whose boot entries are changed with grubby(8).
//!
//! Each parameter has a path, `/grubby/NAME`, so that it is recorded and reverted like a kernel
//! file. It reads as the parameter's word in the default entry, and as empty without one. Below
//! `--root`, the entries are edited in place of running grubby.
//! Source: the Boot Loader Specification.

use crate::boot_line::{word, words};
use crate::files::Files;
use std::io;
use std::process::Command;

/// The folder of all parameters.
pub(crate) const FOLDER: &str = "/grubby/";
const PROGRAM: &str = "/usr/sbin/grubby";
const ENTRIES: &str = "/boot/loader/entries";
const ENVIRONMENT: &str = "/boot/grub2/grubenv";

pub(crate) fn path(parameter: &str) -> String {
    format!("{FOLDER}{parameter}")
}

/// True if the host has grubby, and boot entries that this user can see.
pub(crate) fn is_in_use(host: &impl Files) -> bool {
    !entries(host).is_empty() && host.read(PROGRAM).is_ok_and(|program| program.is_some())
}

fn entries(host: &impl Files) -> Vec<String> {
    let names = host.names(ENTRIES).into_iter().filter(|name| name.ends_with(".conf"));
    names.map(|name| format!("{ENTRIES}/{name}")).collect()
}

/// The parameters of the default entry; `None` if this user sees no entry.
pub(crate) fn parameters(host: &impl Files) -> io::Result<Option<Vec<(String, String)>>> {
    default_entry(host)?.map(|path| parameters_of(host, &path, "")).transpose()
}

fn default_entry(host: &impl Files) -> io::Result<Option<String>> {
    let mut entries = entries(host);
    let environment = host.read(ENVIRONMENT)?.unwrap_or_default();
    let saved = variable(&environment, "saved_entry").map(|id| format!("{ENTRIES}/{id}.conf"));
    Ok(saved.filter(|it| entries.contains(it)).or_else(|| entries.pop()))
}

/// The parameters of all entries. A change by grubby would replace them in each.
pub(crate) fn parameters_of_all(host: &impl Files) -> io::Result<Vec<(String, String)>> {
    let all = entries(host).into_iter().map(|path| parameters_of(host, &path, ""));
    Ok(all.collect::<io::Result<Vec<_>>>()?.concat())
}

fn variable<'a>(environment: &'a str, name: &str) -> Option<&'a str> {
    environment.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}

/// The parameters of an entry, but for those that its word `skipped` stands for.
fn parameters_of(
    host: &impl Files,
    path: &str,
    skipped: &str,
) -> io::Result<Vec<(String, String)>> {
    let environment = host.read(ENVIRONMENT)?.unwrap_or_default();
    let entry = host.read(path)?.unwrap_or_default();
    let options = entry.lines().find_map(|line| line.strip_prefix("options ")).unwrap_or_default();
    // RHEL 8 and tuned keep parameters in variables of GRUB's environment.
    let expand = |word| {
        str::strip_prefix(word, '$')
            .map_or(word, |name| variable(&environment, name).unwrap_or_default())
    };
    Ok(words(&Vec::from_iter(options.split(' ').filter(|it| *it != skipped).map(expand)).join(" ")))
}

pub(crate) fn read(host: &impl Files, parameter: &str) -> io::Result<Option<String>> {
    let last = |path: String| Ok(words_in(host, &path, parameter)?.pop().unwrap_or_default());
    default_entry(host)?.map(last).transpose()
}

/// The parameter's words in all entries.
pub(crate) fn read_all(host: &impl Files, parameter: &str) -> io::Result<Vec<String>> {
    let all = entries(host).into_iter().map(|path| words_in(host, &path, parameter));
    Ok(all.collect::<io::Result<Vec<_>>>()?.concat())
}

/// The words that grubby would change in this entry. It does not change the parameters of tuned.
fn words_in(host: &impl Files, path: &str, parameter: &str) -> io::Result<Vec<String>> {
    let all = parameters_of(host, path, "$tuned_params")?.into_iter();
    Ok(all.filter(|it| it.0 == parameter).map(|(name, value)| word(&name, &value)).collect())
}

/// Gives all entries this word for the parameter, also those of kernels that are installed later.
/// An empty word removes the parameter.
pub(crate) fn write(parameter: &str, word: &str) -> io::Result<()> {
    let change = match word {
        "" => format!("--remove-args={parameter}"),
        word => format!("--args={word}"),
    };
    let output = Command::new(PROGRAM).args(["--update-kernel=ALL", &change]).output()?;
    match output.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim())),
    }
}

/// Does to the entries of a made-up host what [`write`] has grubby do.
pub(crate) fn imitate(host: &impl Files, parameter: &str, word: &str) -> io::Result<()> {
    let edit = |line: &str| {
        if !line.starts_with("options ") {
            return format!("{line}\n");
        }
        let others = line.split_whitespace().filter(|it| it.split('=').next() != Some(parameter));
        format!("{}\n", Vec::from_iter(others.chain([word])).join(" ").trim_end())
    };
    for path in entries(host) {
        let entry = host.read(&path)?.unwrap_or_default();
        host.replace(&path, &entry.lines().map(edit).collect::<String>())?;
    }
    Ok(())
}
