//! Short workloads that depend on a knob. Each runs on a tile's CPU and returns one time.

use super::{jitter, joined};
use crate::placement::Placement;
use anyhow::{Context, Result};
use gavel_io::{cpu, memory_locking};
use serde::Deserialize;
use std::fs::File;
use std::hint::black_box;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

const WINDOW: Duration = Duration::from_millis(200);
/// Longer than TCP's shortest retransmission timeout, after which a connection counts as idle.
const TCP_IDLE: Duration = Duration::from_millis(450);
const GAP_NS_MIN: u64 = 1_000;
const BULK_MIB: usize = 128;

/// A workload.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Probe {
    /// A spinning thread, while another CPU writes to the disk.
    Jitter,
    /// A thread that sleeps.
    WakeUp,
    /// Random reads of memory that asked for huge pages.
    Memory,
    /// Durable writes.
    Write,
    /// Durable writes beside a large buffered write.
    WriteBesideBulk,
    /// A burst on an idle loopback connection.
    Burst,
}

/// Where probes run.
pub(super) struct Site<'a> {
    tile_cpu: usize,
    other_cpu: usize,
    dir: &'a Path,
}

impl Probe {
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Jitter => "time that a spinning thread loses beside disk writes",
            Self::WakeUp => "median wake-up from a short sleep",
            Self::Memory => "random reads of 128 MiB",
            Self::Write => "median durable write",
            Self::WriteBesideBulk => "slowest durable write beside a bulk write",
            Self::Burst => "1 MiB over an idle loopback connection",
        }
    }

    pub(super) fn time_ns(self, site: &Site<'_>) -> Result<u64> {
        let median = |times: Vec<u64>| times[times.len() / 2];
        cpu::pin_current(site.tile_cpu)?;
        match self {
            Self::Jitter => site.beside(
                || site.durable_writes().map(drop),
                || Ok(jitter::watch(site.tile_cpu, WINDOW, GAP_NS_MIN)?.lost_ns),
            ),
            Self::WakeUp => sample(|| {
                thread::sleep(Duration::from_micros(50));
                Ok(())
            })
            .map(median),
            Self::Memory => random_reads().map(median),
            Self::Write => site.durable_writes().map(median),
            Self::WriteBesideBulk => site.beside(
                || site.bulk_write(),
                || site.durable_writes().map(|times| times[times.len() - 1]),
            ),
            Self::Burst => site.burst(),
        }
    }
}

impl<'a> Site<'a> {
    pub(super) fn new(cpus: &Placement, dir: &'a Path) -> Result<Self> {
        let other_cpu = cpus.housekeeping.iter().next().context("no housekeeping CPU")?;
        let last = cpus.housekeeping.iter().chain(cpus.isolated.iter()).last();
        Ok(Self { tile_cpu: last.unwrap_or(other_cpu), other_cpu, dir })
    }

    /// Runs `timed` here while `load` runs on a housekeeping CPU.
    fn beside(
        &self,
        load: impl FnOnce() -> Result<()> + Send,
        timed: impl FnOnce() -> Result<u64>,
    ) -> Result<u64> {
        thread::scope(|scope| {
            let load = scope.spawn(|| {
                cpu::pin_current(self.other_cpu)?;
                load()
            });
            let time_ns = timed();
            joined(load.join()).and(time_ns)
        })
    }

    fn file(&self) -> Result<File> {
        tempfile::tempfile_in(self.dir).with_context(|| {
            format!("cannot write in {}: choose another --dir", self.dir.display())
        })
    }

    fn durable_writes(&self) -> Result<Vec<u64>> {
        let file = self.file()?;
        let write = || Ok(file.write_all_at(&[1; 4096], 0).and_then(|()| file.sync_data())?);
        // The first write also allocates the block.
        write()?;
        sample(write)
    }

    fn bulk_write(&self) -> Result<()> {
        let mut file = self.file()?;
        let chunk = vec![1; 1 << 20];
        (0..BULK_MIB).try_for_each(|_| file.write_all(&chunk))?;
        Ok(file.sync_data()?)
    }

    fn burst(&self) -> Result<u64> {
        const WARM_UPS: usize = 16;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let mut sender = TcpStream::connect(listener.local_addr()?)?;
        sender.set_nodelay(true)?;
        let (mut receiver, _) = listener.accept()?;
        let burst = vec![1; 1 << 20];
        let mut received = vec![0; 1 << 20];
        let acknowledge = move || {
            while receiver.read_exact(&mut received).is_ok() {
                receiver.write_all(&[1])?;
            }
            Ok(())
        };
        self.beside(acknowledge, move || {
            let mut send = || sender.write_all(&burst).and_then(|()| sender.read_exact(&mut [0]));
            (0..WARM_UPS).try_for_each(|_| send())?;
            thread::sleep(TCP_IDLE);
            let start = Instant::now();
            send()?;
            Ok(start.elapsed().as_nanos() as u64)
        })
    }
}

fn random_reads() -> Result<Vec<u64>> {
    let mut bytes = vec![0_u8; BULK_MIB << 20];
    memory_locking::advise_huge(&mut bytes)?;
    memory_locking::prefault(&mut bytes)?;
    let bytes = black_box(bytes.as_slice());
    let mut state = 1_usize;
    sample(|| {
        for _ in 0..1_000 {
            // Each address depends on the last read, so that reads cannot overlap.
            let byte = usize::from(bytes[(state >> 32) % bytes.len()]);
            state = black_box(state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1 + byte));
        }
        Ok(())
    })
}

/// Repeats `operation` for [`WINDOW`], at least once. Returns its times in nanoseconds, sorted.
fn sample(mut operation: impl FnMut() -> Result<()>) -> Result<Vec<u64>> {
    let window = Instant::now();
    let mut times = Vec::new();
    while times.is_empty() || window.elapsed() < WINDOW {
        let start = Instant::now();
        operation()?;
        times.push(start.elapsed().as_nanos() as u64);
    }
    times.sort_unstable();
    Ok(times)
}
