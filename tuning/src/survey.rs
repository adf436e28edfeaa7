//! Compares a host with the checklist.
//!
//! Inputs -> outputs: knobs, the host's files, the sets of CPUs -> one finding a knob.
//! Limits: one `*` in each part of a path.

use crate::boot_line::BootLine;
use crate::boot_setting;
use crate::cpu_set::CpuSet;
use crate::ethtool;
use crate::files::Files;
use crate::hardware;
use crate::knob::{self, Knob, Place, Rival};
use crate::placement::{Placement, on_node};
use crate::record::Record;
use anyhow::{Context, Result};
use serde::Serialize;
use std::io::ErrorKind;

/// The state of a knob on a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// The host lacks the setting, or the topology does not need it.
    NotHere,
    /// The setting has an acceptable value.
    InOrder,
    /// Set, and in force from the next boot on.
    AfterReboot,
    /// The setting differs from the wanted value.
    Drift,
}

/// One file of a knob.
#[derive(Clone, Debug, Serialize)]
pub struct Reading {
    pub path: String,
    /// The file's text.
    #[serde(skip)]
    pub raw: String,
    /// The value in force.
    pub now: String,
    /// The value that this file should have.
    pub want: String,
    /// True if the value is acceptable.
    pub is_in_order: bool,
}

/// What was found of one knob.
#[derive(Clone, Debug)]
pub struct Finding<'a> {
    pub knob: &'a Knob,
    /// The wanted value on this host, with the CPUs filled in.
    pub want: String,
    pub state: State,
    /// One reading for each of the knob's files.
    pub readings: Vec<Reading>,
    /// A note for the operator; often empty.
    pub remark: String,
}

/// Compares the host with `knobs`.
///
/// # Errors
/// If a file is there and this user may not read it.
pub fn survey<'a>(
    host: &impl Files,
    knobs: &[&'a Knob],
    cpus: &Placement,
    record: &Record,
) -> Result<Vec<Finding<'a>>> {
    let line = BootLine::read(host, record).context("the kernel's command line cannot be read")?;
    knobs.iter().map(|knob| look(host, knob, cpus, record, &line)).collect()
}

fn look<'a>(
    host: &impl Files,
    knob: &'a Knob,
    cpus: &Placement,
    record: &Record,
    line: &BootLine,
) -> Result<Finding<'a>> {
    const ISOLATED: &str = "{isolated}";
    const HOUSEKEEPING: &str = "{housekeeping}";
    let want = knob.want.replace(ISOLATED, &cpus.isolated.to_string());
    let want = want.replace(HOUSEKEEPING, &cpus.housekeeping.to_string());
    let want = want.replace(NEARBY, &cpus.nearby.to_string());
    let want = want.replace("{partition}", &cpus.partition.to_string());
    let want = want.replace("{housekeeping_count}", &cpus.housekeeping.iter().count().to_string());
    let (Place::File(place) | Place::Boot(place)) = &knob.place;
    let is_boot = matches!(knob.place, Place::Boot(_));
    let needs_tiles = knob.want.contains(ISOLATED)
        || place.contains(ISOLATED)
        || place.contains(NEARBY)
        || is_boot && knob.want.contains(HOUSEKEEPING);
    let lacks = |path: &String| !exists(host, path);
    let (state, readings, remark) = if needs_tiles && cpus.isolated.is_empty() {
        let is_left = is_boot && line.next.contains_key(place);
        let left = if is_left { "; `gavel-tune revert` removes an earlier topology's" } else { "" };
        (State::NotHere, Vec::new(), format!("no tile has a CPU for itself{left}"))
    } else if let Some(remark) = precondition(host, place, cpus) {
        (State::NotHere, Vec::new(), remark.to_owned())
    } else if knob.needs.as_ref().is_some_and(lacks) {
        (State::NotHere, Vec::new(), NONE.to_owned())
    } else if let Some(option) = knob.kernel_option.as_ref().filter(|it| is_built_without(host, it))
    {
        (State::NotHere, Vec::new(), format!("the kernel was built without {option}"))
    } else if let Place::Boot(name) = &knob.place {
        boot_setting::judge(host, line, (knob, name), &want)
    } else {
        let readings = readings(host, knob, place, cpus, &want)?;
        match judge(readings, |path| record.is_refused(host, path)) {
            (State::Drift, readings, _) if is_not_offered(host, knob, &want) => {
                (State::NotHere, readings, format!("the kernel does not offer {want}: see `dmesg`"))
            }
            judged => judged,
        }
    };
    Ok(Finding { knob, want, state, readings, remark })
}

/// What the operator has to provide before the knob at `place` applies.
fn precondition(host: &impl Files, place: &str, cpus: &Placement) -> Option<&'static str> {
    let is_cgroup = place.starts_with("/sys/fs/cgroup/");
    let is_of_card = place.starts_with(ethtool::FOLDER) || place.contains(POLLED_CARD);
    if place.contains(POLLED_CARD) && cpus.polled_cards.is_empty() {
        Some("no tile polls a card")
    } else if is_of_card && host.names(ethtool::FOLDER).is_empty() {
        Some("name the card with --card")
    } else if is_cgroup && place.ends_with(".partition") && !hardware::isolated(host).is_empty() {
        // The kernel takes such CPUs only into a partition in which it balances no thread.
        Some("isolcpus has set CPUs aside already")
    } else if is_cgroup && cpus.partition.is_empty() {
        Some("the topology must pin all tiles and housekeeping, and leave a CPU to the system")
    } else if is_cgroup && !exists(host, place) {
        Some("needs cgroup v2, and gavel.slice started with AllowedCPUs=")
    } else {
        None
    }
}

const NONE: &str = "this host has none";
const NEARBY: &str = "{nearby}";
const POLLED_CARD: &str = "{polled_card}";

/// True if the running kernel's configuration is at hand, and lacks this option.
fn is_built_without(host: &impl Files, option: &str) -> bool {
    let read = |path: &str| host.read(path).ok().flatten();
    let release = read("/proc/sys/kernel/osrelease").unwrap_or_default();
    let config = read(&format!("/boot/config-{}", release.trim()));
    config.is_some_and(|config| !config.contains(&format!("\n{option}=y")))
}

/// Combines the readings of a knob's files. Files that the kernel refuses to write do not count.
fn judge(
    readings: Vec<Reading>,
    is_refused: impl Fn(&str) -> bool,
) -> (State, Vec<Reading>, String) {
    let is_kept = |reading: &Reading| !reading.is_in_order && is_refused(&reading.path);
    let (kept, readings): (Vec<_>, Vec<_>) = readings.into_iter().partition(is_kept);
    let state = match readings.iter().all(|reading| reading.is_in_order) {
        _ if readings.is_empty() => State::NotHere,
        true => State::InOrder,
        false => State::Drift,
    };
    let remark = match kept.len() {
        0 if state == State::NotHere => NONE.to_owned(),
        0 => String::new(),
        _ if state == State::NotHere => "this host does not let it be changed".to_owned(),
        count => format!("the kernel keeps {count} more to itself"),
    };
    (state, readings, remark)
}

/// True if the host has this file, or something in this folder.
fn exists(host: &impl Files, path: &str) -> bool {
    host.read(path).is_ok_and(|text| text.is_some()) || !host.names(path).is_empty()
}

/// Programs on this host that set the same things.
#[must_use]
pub fn rivals(host: &impl Files) -> Vec<&'static Rival> {
    let is_process = |name: &String| name.bytes().all(|byte| byte.is_ascii_digit());
    let processes = host.names("/proc").into_iter().filter(is_process);
    let name = |id: String| host.read(&format!("/proc/{id}/comm")).ok().flatten();
    let running: Vec<_> = processes.filter_map(name).collect();
    let runs = |rival: &&Rival| running.iter().any(|name| name.trim() == rival.process);
    knob::rivals().iter().filter(runs).collect()
}

/// True if the kernel lists the values that it can take, and `want` is not among them.
fn is_not_offered(host: &impl Files, knob: &Knob, want: &str) -> bool {
    let offered = knob.offered_in.as_ref().and_then(|path| host.read(path).ok().flatten());
    offered.is_some_and(|offered| offered.split_whitespace().all(|value| value != want))
}

fn readings(
    host: &impl Files,
    knob: &Knob,
    pattern: &str,
    cpus: &Placement,
    want: &str,
) -> Result<Vec<Reading>> {
    let mut readings = Vec::new();
    for path in paths(host, pattern, cpus) {
        let raw = match host.read(&path) {
            Ok(Some(raw)) => raw,
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                return Err(error).with_context(|| format!("{path} (try it as root)"));
            }
            // Some files are there and hold nothing, such as those of a feature that is off.
            Ok(None) | Err(_) => continue,
        };
        let now = knob.format.value(&raw);
        if knob.absent.as_ref() == Some(&now) {
            continue;
        }
        let narrowed = knob.on_own_node.then(|| on_own_node(host, &path, want)).flatten();
        let want = narrowed.unwrap_or_else(|| want.to_owned());
        let is_in_order = knob.rule.holds(&now, &want) || knob.also.contains(&now);
        readings.push(Reading { path, raw, now, want, is_in_order });
    }
    Ok(readings)
}

/// Those of the listed CPUs that are on the NUMA node which the file `node` beside `path` names.
fn on_own_node(host: &impl Files, path: &str, cpus: &str) -> Option<String> {
    let (folder, _) = path.rsplit_once('/')?;
    let node = host.read(&format!("{folder}/node")).ok()??.trim().parse().ok()?;
    Some(on_node(host, &CpuSet::from_list(cpus)?, node).to_string())
}

/// The paths that a pattern stands for.
fn paths(host: &impl Files, pattern: &str, cpus: &Placement) -> Vec<String> {
    let mut found = vec![String::new()];
    for part in pattern.split('/').skip(1) {
        let below = |folder: &String| -> Vec<String> {
            let names = match part {
                "{disk}" | "{card}" => {
                    let is_device =
                        |n: &String| !host.names(&format!("{folder}/{n}/device")).is_empty();
                    host.names(folder).into_iter().filter(is_device).collect()
                }
                _ if part.contains("{isolated}") => {
                    let each = cpus.isolated.iter();
                    each.map(|cpu| part.replace("{isolated}", &cpu.to_string())).collect()
                }
                _ if part.contains(NEARBY) => {
                    cpus.nearby.iter().map(|cpu| part.replace(NEARBY, &cpu.to_string())).collect()
                }
                POLLED_CARD => {
                    let named = host.names(ethtool::FOLDER).into_iter();
                    named.filter(|card| cpus.polled_cards.contains(card)).collect()
                }
                _ => match part.split_once('*') {
                    None => vec![part.to_owned()],
                    Some((begin, end)) => {
                        let fits = |name: &String| {
                            name.strip_prefix(begin).is_some_and(|rest| rest.ends_with(end))
                        };
                        host.names(folder).into_iter().filter(fits).collect()
                    }
                },
            };
            names.into_iter().map(|name| format!("{folder}/{name}")).collect()
        };
        found = found.iter().flat_map(below).collect();
    }
    found
}
