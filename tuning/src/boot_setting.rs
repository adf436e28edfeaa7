//! Judges a boot parameter by what the kernel makes of it, not by its spelling.
//!
//! Inputs -> outputs: a knob (a host setting), the kernel's command lines and files -> its state.
//! Invariants: if the kernel shows a parameter's CPUs in a file, that overrides the command line.
//! Source: Documentation/admin-guide/kernel-parameters.rst, kernel/sched/isolation.c.

use crate::boot_line::{self, BootLine, BootLoader, THEN};
use crate::cpu_set::CpuSet;
use crate::files::Files;
use crate::knob::Knob;
use crate::survey::{Reading, State};
use crate::value::{Format, Rule};
use std::collections::BTreeSet;

/// The kernel ignores a repetition of these parameters unless it has the same CPUs as the first.
const FIRST_COUNTS: [&str; 2] = ["isolcpus", "nohz_full"];

/// The remark on a parameter that is in force, and that `apply` has to set all the same.
pub(crate) const ONLY_THIS_BOOT: &str = "the next boot lacks it; `apply` sets it";

/// The value of a parameter that names CPUs, such as `managed_irq,domain,2-6`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Cpus {
    flags: BTreeSet<String>,
    set: CpuSet,
}

/// One parameter on one host.
struct Parameter<'a> {
    knob: &'a Knob,
    name: &'a str,
    want: &'a str,
    line: &'a BootLine,
    /// The text of the file in which the kernel shows the value in force, if there is one.
    shown: Option<String>,
    /// The highest CPU number, for which a list may write `N`.
    last_cpu: usize,
}

pub(crate) fn judge(
    host: &impl Files,
    line: &BootLine,
    (knob, name): (&Knob, &str),
    want: &str,
) -> (State, Vec<Reading>, String) {
    let read = |path: &str| host.read(path).ok().flatten();
    let all = ["possible", "online"].map(|list| format!("/sys/devices/system/cpu/{list}"));
    let last_cpu = all.iter().find_map(|path| CpuSet::from_list(&read(path)?)?.iter().last());
    let shown = knob.shown_in.as_deref().and_then(read);
    let parameter = Parameter { knob, name, want, line, shown, last_cpu: last_cpu.unwrap_or(0) };
    let is_in_order = parameter.is_in_order();
    let word = boot_line::word(name, want);
    let is_grubby = line.loader == BootLoader::Grubby;
    let then = if is_grubby { "restart the host".to_owned() } else { format!("run {THEN}") };
    let in_other_entry = values(&line.of_all_entries, name).pop().map(|other| {
        let remedy = format!("add `{word}` to the entry that the host boots");
        format!("by hand: another boot entry has `{name}={other}`; {remedy}")
    });
    let (state, remark) = if line.lost.iter().any(|lost| lost == name) {
        (State::Drift, in_other_entry.unwrap_or_default())
    } else if is_in_order && parameter.ends_with_this_boot() {
        in_other_entry.map_or((State::InOrder, ONLY_THIS_BOOT.into()), |it| (State::Drift, it))
    } else if is_in_order {
        (State::InOrder, String::new())
    } else if let Some(earlier) = parameter.earlier_word() {
        let remedy = format!("remove it where it is set, and give the kernel `{word}`");
        (State::Drift, format!("by hand: the kernel obeys an earlier `{name}={earlier}`; {remedy}"))
    } else if parameter.booted().last() == Some(&want) {
        (State::Drift, format!("by hand: the kernel did not take `{word}`; see `dmesg`"))
    } else if line.next.get(name).is_some_and(|next| next == want) {
        if line.set_before_boot.iter().any(|set| set == name) {
            let remedy = "see that the entry which the host boots gets it";
            (
                State::Drift,
                format!("by hand: the host has booted without it; {remedy}, then {then}"),
            )
        } else {
            (State::AfterReboot, then)
        }
    } else if let Some(other) = values(&line.others, name).last().filter(|_| is_grubby) {
        // grubby would replace the operator's own value.
        if *other == want {
            (State::AfterReboot, then)
        } else {
            (State::Drift, format!("by hand: the boot entry has `{name}={other}`; add `{word}`"))
        }
    } else if let Some(remark) = in_other_entry {
        (State::Drift, remark)
    } else if line.loader == BootLoader::Other {
        (State::Drift, format!("by hand: give the kernel `{word}` in this host's boot loader"))
    } else {
        (State::Drift, String::new())
    };
    let words: Vec<_> = parameter.booted().iter().map(|it| boot_line::word(name, it)).collect();
    let now = words.join(" ");
    (
        state,
        vec![Reading {
            path: "/proc/cmdline".into(),
            raw: now.clone(),
            now,
            want: want.into(),
            is_in_order,
        }],
        remark,
    )
}

impl Parameter<'_> {
    /// The values that the running kernel was given, in their order.
    fn booted(&self) -> Vec<&str> {
        values(&self.line.now, self.name)
    }

    /// True if the next kernel will not get the wanted value: gavel-tune has set another one since
    /// this boot, or has given this kernel a value that nothing gives to the next.
    fn ends_with_this_boot(&self) -> bool {
        let BootLine { others, next, loader, booted_ours, .. } = self.line;
        if let Some(value) = next.get(self.name) {
            return value != self.want;
        }
        let was_ours = self.booted().last() == Some(&self.want)
            || booted_ours.iter().any(|it| it == self.name);
        *loader != BootLoader::Other
            && was_ours
            && values(others, self.name).last() != Some(&self.want)
    }

    fn is_in_order(&self) -> bool {
        if self.knob.format != Format::List {
            let booted = self.booted();
            let shown = self.shown.as_deref().map(str::trim);
            // Of repeated numeric values the last counts, while flags such as those of `tsc=` add
            // up.
            let numeric = |want| {
                booted.last().copied().into_iter().chain(shown).any(|it| number(it) == Some(want))
            };
            return number(self.want).map_or_else(|| booted.contains(&self.want), numeric);
        }
        let want = self.cpus(self.want).unwrap_or_default();
        let now = self.in_force();
        // An operator may set more CPUs aside, for other programs. A parameter that gavel-tune
        // wrote must match exactly.
        let has_cpus = match self.knob.rule {
            _ if self.line.next.contains_key(self.name) => now.set == want.set,
            Rule::Within => !now.set.is_empty() && now.set.is_within(&want.set),
            _ => want.set.is_within(&now.set),
        };
        has_cpus && want.flags.is_subset(&now.flags)
    }

    /// The CPUs and flags that the running kernel uses.
    fn in_force(&self) -> Cpus {
        let mut now = Cpus::default();
        for word in self.booted().into_iter().filter_map(|value| self.cpus(value)) {
            if now.set.is_empty() || !FIRST_COUNTS.contains(&self.name) {
                now = word;
            } else if word.set == now.set {
                now.flags.extend(word.flags);
            }
        }
        if let Some(shown) = &self.shown {
            // Without any CPU, nohz_full reads "(null)".
            now.set = CpuSet::from_list(shown).unwrap_or_default();
        }
        now
    }

    /// A value of this parameter that someone else has put earlier on the command line, and that
    /// makes the kernel ignore gavel-tune's.
    fn earlier_word(&self) -> Option<&str> {
        let want = self.cpus(self.want).filter(|_| FIRST_COUNTS.contains(&self.name))?;
        let mut foreign = self.booted();
        // gavel-tune's own value is the last one, and has all of the wanted flags.
        foreign.pop_if(|last| self.cpus(last).is_some_and(|last| last.flags == want.flags));
        foreign.extend(values(&self.line.others, self.name));
        foreign.into_iter().find(|value| self.cpus(value).is_some_and(|it| it.set != want.set))
    }

    /// Parses flags and a list of CPUs. Returns `None` for a value that the kernel ignores.
    fn cpus(&self, value: &str) -> Option<Cpus> {
        let is_flag = |part: &&str| {
            self.name == "isolcpus" && *part != "all" && part.starts_with(char::is_lowercase)
        };
        let mut parts = value.split(',').filter(|part| !part.is_empty()).peekable();
        let mut flags: BTreeSet<_> =
            std::iter::from_fn(|| parts.next_if(is_flag)).map(str::to_owned).collect();
        if flags.is_empty() && self.name == "isolcpus" {
            flags.insert("domain".into());
        }
        let regions = parts.map(|part| region(part, self.last_cpu)).collect::<Option<Vec<_>>>()?;
        let set: CpuSet = regions.into_iter().flatten().collect();
        (!set.is_empty()).then_some(Cpus { flags, set })
    }
}

fn values<'a>(words: &'a [(String, String)], name: &str) -> Vec<&'a str> {
    words.iter().filter(|word| word.0 == name).map(|word| word.1.as_str()).collect()
}

/// The CPUs of one part of a list: `3`, `2-N`, `all`, or `0-15:2/4` for the first two of each four.
fn region(part: &str, last_cpu: usize) -> Option<Vec<usize>> {
    let part = part.replace("all", "0-N").replace('N', &last_cpu.to_string());
    let (range, pattern) = part.split_once(':').unwrap_or((&part, "1/1"));
    let (used, group) = pattern.split_once('/')?;
    let used = used.parse::<usize>().ok()?;
    let group = group.parse::<usize>().ok().filter(|it| *it > 0)?;
    let range = CpuSet::from_list(range)?;
    Some(
        range
            .iter()
            .enumerate()
            .filter(|(nth, _)| nth % group < used)
            .map(|(_, cpu)| cpu)
            .collect(),
    )
}

/// A decimal or hexadecimal number.
fn number(text: &str) -> Option<u64> {
    text.strip_prefix("0x").map_or_else(|| text.parse(), |hex| u64::from_str_radix(hex, 16)).ok()
}
