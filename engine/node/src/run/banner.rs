//! What a matching node prints when it begins to serve: first what a newcomer needs, then details.

use crate::events::{self, Kind, event};
use crate::start::Start;
use gavel_config::{DurableMode, Idle, TileCpu};
use gavel_io::memory_locking::MemoryFault;
use gavel_io::storage::{self, FileLogStore, Keeps, LogDirectory};
use gavel_pipeline::Handles;
use gavel_types::Nanos;
use std::net::SocketAddr;
use std::time::Duration;

/// The address to which `gavel trade` connects without `--connect`.
const DEFAULT_ADDRESS: &str = "127.0.0.1:9010";

/// The details of a start, collected until the node serves.
pub(super) struct Banner(Vec<String>);

/// How long the start took: in all, for opening files and sockets, and for locking memory.
pub(super) struct Times {
    pub(super) whole: Duration,
    pub(super) opening: Duration,
    pub(super) locking: Duration,
}

fn line(label: &str, text: &str) -> String {
    format!("  {label:<12} {text}")
}

fn print(text: &str) {
    events::announce(Kind::Startup, text);
}

impl Banner {
    /// Prints the first line: recovery may take a while.
    pub(super) fn begin(start: &Start) -> Self {
        print(&format!("Gavel {} is starting.", gavel_text::version()));
        if cfg!(debug_assertions) {
            print("This build is not optimised. It is slow, and not for measuring.");
        }
        let tiles = start.topology.tiles.iter().map(|tile| {
            let idle = match tile.idle {
                Idle::Spin => "spins",
                Idle::Yield => "yields",
                Idle::Park => "parks",
            };
            let place = match tile.cpu {
                TileCpu::Cpu(cpu) => format!(" on CPU {cpu}"),
                TileCpu::Any => String::new(),
            };
            format!("{} ({}; {idle} when idle){place}", tile.name, tile.agents.join(" "))
        });
        let tiles = tiles.collect::<Vec<_>>().join(", ");
        Self(vec![
            line("symbols", &start.settings.plan.book.symbols.len().to_string()),
            line("topology", &format!("{}: {tiles}", start.topology.name)),
        ])
    }

    pub(super) fn add(&mut self, label: &str, text: &str) {
        self.0.push(line(label, text));
    }

    /// Adds how the log is made durable. Storage that can lose orders is reported even with
    /// --quiet.
    pub(super) fn storage(&mut self, start: &Start, log: &LogDirectory, store: &FileLogStore) {
        let medium = log.medium();
        match &medium.keeps {
            Keeps::All => {}
            Keeps::UntilCrash(why) => event!(
                NotDurable,
                "NOT DURABLE when this host loses power: {why}. Orders that were acknowledged \
             last may be lost then"
            ),
            Keeps::UntilRestart(why) => event!(
                NotDurable,
                "NOT DURABLE: {why}. Every order is lost at the next restart of this host; give \
             the node a directory on a disk (--data)"
            ),
        }
        let mode = match store.mode() {
            storage::DurableMode::UringDsync => DurableMode::UringDsync.name(),
            storage::DurableMode::UringFdatasync => DurableMode::UringFdatasync.name(),
            storage::DurableMode::Thread => DurableMode::Thread.name(),
            storage::DurableMode::Inline => "a write to memory",
        };
        let submission = match store.submission() {
            storage::Submission::Direct => "",
            storage::Submission::ByWorker => ", submitted on a housekeeping CPU",
            storage::Submission::Polled => ", polled",
        };
        self.add("durable by", &format!("{mode}{submission}"));
        store.notes().iter().chain(&medium.remark).for_each(|note| self.add("", note));
        let rule = match medium.keeps {
            _ if start.settings.cluster.is_some() => {
                let data = gavel_api::shell_word(&start.settings.data_dir.to_string_lossy());
                &format!("by its cluster's rule: see `gavel cluster status {data}`")
            }
            Keeps::All => "when durable here (rule: local)",
            _ => "when written here (rule: local), which is not durable: see above",
        };
        self.add("acknowledges", rule);
    }

    pub(super) fn memory(&mut self, handles: &Handles, locked: &Result<(), MemoryFault>) {
        let mib = |bytes: usize| bytes as f64 / f64::from(1 << 20);
        let total = mib(handles.memory.iter().map(|part| part.bytes).sum());
        self.add("memory", &format!("{total:.1} MiB; the hot path's share is allocated now"));
        for part in &handles.memory {
            self.add("", &format!("{:>7.1} MiB  {}", mib(part.bytes), part.what));
        }
        if let Err(why) = locked {
            self.add("", &format!("not locked: {why}"));
        }
    }

    pub(super) fn times(&mut self, handles: &Handles, times: &Times) {
        let stages = &handles.restart.times;
        let ms = |nanos: Nanos| nanos.0 as f64 / 1e6;
        let text = format!(
            "{:.0} ms: {:.0} opening files, {:.0} allocating memory, {:.0} reading the snapshot, \
             {:.0} restoring its state, {:.0} replaying the log, {:.0} locking memory",
            times.whole.as_secs_f64() * 1e3,
            times.opening.as_secs_f64() * 1e3,
            ms(stages.memory),
            ms(stages.reading),
            ms(stages.restoring),
            ms(stages.replaying),
            times.locking.as_secs_f64() * 1e3,
        );
        self.add("serving in", &text);
    }

    /// Prints the banner. As JSON, the event `serving` comes last, for programs that wait for it.
    pub(super) fn print(self, start: &Start, address: SocketAddr, status_page: Option<&str>) {
        let serving = format!("Serving orders on {address}.");
        let is_json = events::is_json();
        if !is_json {
            events::announce(Kind::Serving, &format!("{serving} Ctrl-C stops."));
        }
        print(&line("status page", status_page.unwrap_or("off (admin.listen)")));
        let data = &start.settings.data_dir;
        let real = data.canonicalize().ok().filter(|real| real != data);
        let real = real.map(|real| format!(", which is {}", real.display())).unwrap_or_default();
        print(&line("data folder", &format!("{}{real}", data.display())));
        if !is_json {
            let mut command = String::from("gavel trade");
            if address.to_string() != DEFAULT_ADDRESS {
                command += &format!(" --connect {address}");
            }
            command.extend(start.settings.keys.as_ref().map(|_| " --key FILE"));
            print(&line("to trade", &format!("run `{command}` in another terminal")));
            print("");
        }
        self.0.iter().for_each(|detail| print(detail));
        if is_json {
            events::announce(Kind::Serving, &serving);
        }
    }
}
