//! Probes which durable-write modes work on this host.
//!
//! Inputs -> outputs: a directory and what is wanted of it -> an engine that works there, and notes
//! for the operator on what does not.
//! Invariants: a full disk does not make the probe refuse a start.
//! Limits: one file of one page, removed again; [`TIMEOUT`] for it to be written.
//! Not here: the engines (uring_writer.rs, thread_writer.rs).

use super::error_diagnosis::fault;
use super::log_store::{Engine, Job, TIMEOUT};
use super::thread_writer::{Habits, Writer};
use super::tmpfs_writer::Inline;
use super::uring_writer::Uring;
use super::write_buffers::{ALIGNMENT_BYTES, Buffers};
use super::{
    DiskQueue, DurableMode, StoreOptions, Submission, direct_io_check, disable_copy_on_write,
    segment_file,
};
use crate::faults::{self, Step};
use gavel_contract::{BufferId, StoreFault};
use std::fs::{File, OpenOptions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use std::time::{Duration, Instant};

const NAME: &str = "probe.tmp";

/// True if the log can use direct I/O. Probes an existing segment if there is one.
pub(super) fn direct(directory: &Path, notes: &mut Vec<String>) -> Result<bool, StoreFault> {
    let there = segment_file::list(directory)?.pop();
    let path =
        directory.join(there.map_or(NAME.to_owned(), |i| segment_file::file_name(i.segment)));
    let open = |flags| {
        faults::call(Step::Open, &path, || {
            let mut how = OpenOptions::new();
            how.read(true).write(true).create(there.is_none()).mode(0o600);
            how.custom_flags(flags).open(&path)
        })
    };
    let obstacle = match open(libc::O_DIRECT) {
        Ok(file) => obstacle(&file, &path, there.is_none()),
        Err(e) if direct_io_check::is_misaligned(&e) => {
            open(0).map_err(|e| fault("opening", &path, &e))?;
            Some("the file system refuses O_DIRECT".to_owned())
        }
        Err(e) => return Err(fault("opening", &path, &e)),
    };
    if there.is_none() {
        remove(&path).map_err(|e| fault("removing", &path, &e))?;
    }
    notes.extend(obstacle.iter().map(|why| {
        format!(
            "{}: {why}; the log goes through the page cache, durable all the same but slower",
            directory.display()
        )
    }));
    Ok(obstacle.is_none())
}

/// The reason why direct writes do not work on a file opened with O_DIRECT, if any.
fn obstacle(file: &File, path: &Path, is_new: bool) -> Option<String> {
    if is_new {
        disable_copy_on_write::write_in_place(file);
    }
    if let Some(why) = direct_io_check::obstacle(file) {
        return Some(why);
    }
    if disable_copy_on_write::is_copied_on_write(file) {
        return Some("btrfs uses copy-on-write for it (chattr +C is refused)".to_owned());
    }
    // The system may not report its alignment, so try a 4 KiB transfer at offset 4 KiB.
    let mut unit = Buffers::new(1, ALIGNMENT_BYTES).ok()?;
    let bytes = unit.bytes(BufferId(0));
    let at = ALIGNMENT_BYTES as u64;
    let tried = match is_new {
        true => faults::call(Step::Write, path, || file.write_at(bytes, at)),
        false => faults::call(Step::Read, path, || file.read_at(bytes, at)),
    };
    let is_refused = tried.is_err_and(|e| direct_io_check::is_misaligned(&e));
    is_refused.then(|| format!("the disk's sectors are larger than {ALIGNMENT_BYTES} bytes"))
}

fn remove(path: &Path) -> io::Result<()> {
    faults::call(Step::Remove, path, || std::fs::remove_file(path))
}

/// Returns the configured engine if a trial write succeeds, otherwise the writer thread.
pub(super) fn choose_engine(
    directory: &Path,
    options: &StoreOptions,
    buffers: &Buffers,
    direct: bool,
    notes: &mut Vec<String>,
) -> Result<(Engine, DurableMode), StoreFault> {
    if options.mode == DurableMode::Inline {
        return Ok((Engine::Inline(Inline::new(buffers.count())), options.mode));
    }
    let options = &mut options.clone();
    if !direct_io_check::keeps_dsync(directory) {
        options.writer_syncs = true;
        if options.mode == DurableMode::UringDsync {
            options.mode = DurableMode::UringFdatasync;
            notes.push("FUSE does not sync by RWF_DSYNC; an fdatasync follows each write".into());
        }
    }
    if options.submission == Submission::Polled {
        let polled = match options.mode {
            // Without poll queues, Linux 7.3 may take the trial write and refuse a later one.
            _ if !DiskQueue::below(directory).is_some_and(DiskQueue::can_be_polled) => {
                Err(io::Error::other("it has no poll queues, or Linux is older than 6.19"))
            }
            DurableMode::UringDsync if direct => {
                try_out(directory, options.mode, options, direct, notes)
            }
            _ => Err(io::Error::other("it needs direct writes with RWF_DSYNC")),
        };
        if let Err(why) = polled {
            notes.push(format!("the disk cannot be polled ({why}); its interrupts are used"));
            options.submission = Submission::ByWorker;
        }
    }
    if options.mode != DurableMode::Thread && !direct {
        // A failed write-back is reported once per open file. With two syncs in flight, one could
        // consume the other's error, and the failed write would be taken for durable.
        notes.push(format!(
            "{:?} needs O_DIRECT; the log is written by a thread, one block at a time",
            options.mode
        ));
    } else if options.mode != DurableMode::Thread {
        // The trial uses a separate io_uring: a single-issuer ring would stay bound to this thread.
        let tried = try_out(directory, options.mode, options, direct, notes)
            .and_then(|()| build(options.mode, options, buffers, notes));
        match tried {
            Ok(engine) => return Ok((engine, options.mode)),
            Err(why) => notes.push(format!(
                "{:?} does not work here ({}); the log is written by a thread instead",
                options.mode,
                refusal(&why)
            )),
        }
    }
    try_out(directory, DurableMode::Thread, options, direct, notes)
        .map_err(|e| fault("writing durably to", &directory.join(NAME), &e))?;
    let engine = build(DurableMode::Thread, options, buffers, notes)
        .map_err(|e| fault("starting the writer thread of", directory, &e))?;
    Ok((engine, DurableMode::Thread))
}

/// Why io_uring is refused, as far as this host says.
fn refusal(error: &io::Error) -> String {
    let text = |path| std::fs::read_to_string(path).unwrap_or_default();
    let advice = advice(
        error,
        &text("/proc/sys/kernel/io_uring_disabled"),
        &text("/proc/thread-self/status"),
    );
    format!("{error}{advice}")
}

/// `disabled` is the setting's text, empty where there is none; `status` is proc_pid_status(5).
fn advice(error: &io::Error, disabled: &str, status: &str) -> String {
    let is_filtered = status.lines().any(|line| line.split_whitespace().eq(["Seccomp:", "2"]));
    match error.raw_os_error() {
        Some(libc::EPERM) if matches!(disabled.trim(), "1" | "2") => {
            format!("; kernel.io_uring_disabled is {}, and 0 allows it", disabled.trim())
        }
        Some(libc::EPERM | libc::EACCES | libc::ENOSYS) if is_filtered => {
            "; a seccomp filter forbids it: a container's, or a unit's SystemCallFilter".into()
        }
        Some(libc::ENOSYS) => "; this kernel was built without it, or is older than 5.1".into(),
        Some(libc::ENOMEM) => "; raise LimitMEMLOCK".into(),
        _ => String::new(),
    }
}

fn build(
    mode: DurableMode,
    options: &StoreOptions,
    buffers: &Buffers,
    notes: &mut Vec<String>,
) -> io::Result<Engine> {
    let cpus = &options.housekeeping_cpus;
    if mode == DurableMode::Thread {
        let spin = Duration::from_micros(u64::from(options.writer_spin_us));
        let fifo = options.writer_fifo;
        let syncs = options.writer_syncs;
        let habits = Habits { cpus: cpus.clone(), fifo, spin, syncs };
        let (writer, refused) = Writer::start(buffers.count(), habits)?;
        notes.extend(refused);
        return Ok(Engine::Writer(writer));
    }
    let piece = |id| libc::iovec {
        iov_base: buffers.address(BufferId(id)).as_ptr().cast(),
        iov_len: buffers.buffer_bytes(),
    };
    let pieces: Vec<libc::iovec> = (0..buffers.count()).map(piece).collect();
    let uring = Uring::new(mode, options, &pieces, notes)?;
    Ok(Engine::Uring(Box::new(uring)))
}

/// Writes one page durably in the given mode, then removes the file. On a full disk the mode is
/// assumed to work.
fn try_out(
    directory: &Path,
    mode: DurableMode,
    options: &StoreOptions,
    direct: bool,
    notes: &mut Vec<String>,
) -> io::Result<()> {
    let path = directory.join(NAME);
    let flags = if direct { libc::O_DIRECT } else { 0 };
    let mut how = OpenOptions::new();
    how.write(true).create(true).truncate(true).mode(0o600).custom_flags(flags);
    let tried = match faults::call(Step::Create, &path, || how.open(&path)) {
        Ok(file) => {
            let written = write_page(&path, &file, mode, options);
            written.and(remove(&path)).inspect_err(|_| {
                // A leftover that cannot be removed goes at the next start.
                let _ = std::fs::remove_file(&path);
            })
        }
        Err(e) => Err(e),
    };
    match tried {
        Err(e) if e.kind() == io::ErrorKind::StorageFull => {
            notes.push(format!("{mode:?} could not be tried out: the disk is full"));
            Ok(())
        }
        other => other,
    }
}

fn write_page(
    path: &Path,
    file: &File,
    mode: DurableMode,
    options: &StoreOptions,
) -> io::Result<()> {
    let mut buffers = Buffers::new(1, ALIGNMENT_BYTES)?;
    // Discard the trial's notes: the real engine reports the same limitations.
    let mut engine = build(mode, options, &buffers, &mut Vec::new())?;
    faults::call(Step::Write, path, || engine.install(0, file.as_raw_fd()))?;
    engine.submit(Job {
        buffer: BufferId(0),
        slot: 0,
        file: file.as_raw_fd(),
        address: buffers.address(BufferId(0)).as_ptr(),
        len_bytes: ALIGNMENT_BYTES as u32,
        offset_bytes: 0,
    });
    let since = Instant::now();
    let landed = loop {
        if let Some(landed) = engine.poll() {
            break landed;
        }
        if since.elapsed() > TIMEOUT {
            buffers.leak();
            // Leak the engine: the hung write may still use its file.
            std::mem::forget(engine);
            return Err(io::Error::other("a durable write of one page took more than 5 s"));
        }
        std::thread::yield_now();
    };
    faults::call(Step::Land, path, || match landed.result {
        bytes if bytes == ALIGNMENT_BYTES as i32 => Ok(()),
        errno if errno < 0 => Err(io::Error::from_raw_os_error(-errno)),
        short => Err(io::Error::other(format!("a write of one page wrote {short} bytes"))),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_names_what_forbids_io_uring() {
        let advice = |errno, disabled, status| {
            advice(&io::Error::from_raw_os_error(errno), disabled, status)
        };
        let filtered = "Name:\tgaveld\nSeccomp:\t2\nSeccomp_filters:\t1\n";
        let free = "Name:\tgaveld\nSeccomp:\t0\n";
        assert!(advice(libc::EPERM, "2\n", free).contains("kernel.io_uring_disabled is 2"));
        assert!(advice(libc::EPERM, "0\n", filtered).contains("a seccomp filter"));
        assert!(advice(libc::ENOSYS, "", filtered).contains("a seccomp filter"));
        assert!(advice(libc::ENOSYS, "", free).contains("built without it"));
        assert!(advice(libc::ENOMEM, "0\n", free).contains("LimitMEMLOCK"));
        assert_eq!(advice(libc::EINVAL, "0\n", filtered), "");
    }
}
