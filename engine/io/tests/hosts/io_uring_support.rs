//! io_uring on kernels that lack features or forbid it, and the affinity of its workers. Seccomp
//! filters simulate those kernels, in child processes, because a filter cannot be removed.

use gavel_contract::{BufferId, LogDone, LogStore, LogWrite, SegmentNo};
use gavel_io::close_sockets_on_kill::MemoryHolder;
use gavel_io::cpu;
use gavel_io::storage::{DurableMode, FileLogStore, LogDirectory, StoreOptions, UringFlavour};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

const PAGE: usize = 4096;

/// Set in a child process; names the kernel to simulate.
const KERNEL: &str = "GAVEL_TEST_KERNEL";

/// The number of io_uring_register opcodes in Linux 5.10; the next came with 5.13.
const REGISTRATIONS_OF_5_10: u32 = 13;

fn wait(store: &mut FileLogStore) -> LogDone {
    let since = Instant::now();
    loop {
        if let Some(done) = store.poll() {
            return done;
        }
        assert!(since.elapsed() < Duration::from_secs(10), "the store hangs");
        std::thread::yield_now();
    }
}

fn open(place: &Path, options: &StoreOptions) -> FileLogStore {
    let mut directory = LogDirectory::open(place).unwrap();
    directory.next_incarnation().unwrap();
    directory.store(options).unwrap()
}

fn write(store: &mut FileLogStore) {
    store.prepare(SegmentNo(1), SegmentNo(0));
    assert_eq!(wait(store), LogDone::Prepared(SegmentNo(1)));
    let buffer = BufferId(0);
    let segment = SegmentNo(1);
    let write = LogWrite { buffer, len_bytes: PAGE, segment, offset_bytes: 0 };
    store.submit(write);
    assert_eq!(wait(store), LogDone::Written(write));
}

fn statement(code: u32, k: u32, jt: u8, jf: u8) -> libc::sock_filter {
    libc::sock_filter { code: code as u16, jt, jf, k }
}

/// Makes `call` fail with `errno`, in this thread and those that it starts, whenever its second
/// argument is at least `least`.
fn refuse(call: libc::c_long, least: u32, errno: i32) {
    const SECOND_ARGUMENT: u32 = 24;
    let load = libc::BPF_LD | libc::BPF_W | libc::BPF_ABS;
    let jump = libc::BPF_JMP | libc::BPF_K;
    let end = libc::BPF_RET | libc::BPF_K;
    let mut program = [
        statement(load, 0, 0, 0),
        statement(jump | libc::BPF_JEQ, call as u32, 0, 3),
        statement(load, SECOND_ARGUMENT, 0, 0),
        statement(jump | libc::BPF_JGE, least, 0, 1),
        statement(end, libc::SECCOMP_RET_ERRNO | errno as u32, 0, 0),
        statement(end, libc::SECCOMP_RET_ALLOW, 0, 0),
    ];
    let program = libc::sock_fprog { len: program.len() as u16, filter: program.as_mut_ptr() };
    // SAFETY: only forbids this process to gain privileges.
    assert_eq!(unsafe { libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) }, 0);
    // SAFETY: the kernel reads the program, which lives for the call.
    let set =
        unsafe { libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER, &raw const program) };
    assert_eq!(set, 0, "{}", std::io::Error::last_os_error());
}

/// Runs in the child.
#[test]
fn on_another_kernel() {
    let Ok(kernel) = std::env::var(KERNEL) else { return };
    let place = tempfile::tempdir().unwrap();
    let mut options = StoreOptions::new(2, PAGE, 16 * PAGE as u64);
    options.housekeeping_cpus = vec![cpu::allowed_cpus()[0]];
    let (mode, said) = match kernel.as_str() {
        "old" => {
            refuse(libc::SYS_io_uring_register, REGISTRATIONS_OF_5_10, libc::EINVAL);
            (DurableMode::UringFdatasync, "Linux 5.14 does")
        }
        "forbids" => {
            refuse(libc::SYS_io_uring_setup, 0, libc::EPERM);
            (DurableMode::Thread, "a seccomp filter forbids it")
        }
        _ => {
            refuse(libc::SYS_io_uring_setup, 0, libc::ENOSYS);
            (DurableMode::Thread, "a seccomp filter forbids it")
        }
    };
    let mut store = open(place.path(), &options);
    assert_eq!(store.mode(), mode, "{:?}", store.notes());
    assert!(store.notes().iter().any(|note| note.contains(said)), "{:?}", store.notes());
    write(&mut store);
    println!("written as expected");
}

#[test]
fn the_log_is_written_on_old_kernels_and_on_those_that_forbid_io_uring() {
    if std::env::var_os(KERNEL).is_some() {
        return;
    }
    for kernel in ["old", "forbids", "lacks"] {
        let mut child = Command::new(std::env::current_exe().unwrap());
        child
            .args(["--exact", "io_uring_support::on_another_kernel", "--nocapture"])
            .env(KERNEL, kernel);
        let out = child.output().unwrap();
        let said = String::from_utf8_lossy(&out.stdout);
        assert!(out.status.success() && said.contains("written as expected"), "{kernel} {out:?}");
    }
}

#[test]
fn io_uring_workers_run_on_housekeeping_cpus_whichever_thread_submits() {
    let cpus = cpu::allowed_cpus();
    let [hot, housekeeping, ..] = cpus[..] else {
        println!("SKIPPED: one CPU");
        return;
    };
    for uring in [UringFlavour::Plain, UringFlavour::Coop, UringFlavour::Defer] {
        let place = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let options = StoreOptions::new(2, PAGE, 16 * PAGE as u64);
        let options = StoreOptions { uring, housekeeping_cpus: vec![housekeeping], ..options };
        let mut store = open(place.path(), &options);
        if store.mode() == DurableMode::Thread {
            println!("SKIPPED: {:?}", store.notes());
            return;
        }
        let submits = std::thread::spawn(move || {
            cpu::pin_current(hot).unwrap();
            write(&mut store);
            // SAFETY: takes nothing and cannot fail.
            let name = format!("iou-wrk-{}", unsafe { libc::gettid() });
            let mut workers = 0;
            for task in std::fs::read_dir("/proc/self/task").unwrap() {
                let task = task.unwrap().path();
                // Other threads may exit meanwhile.
                let Ok(comm) = std::fs::read_to_string(task.join("comm")) else { continue };
                if comm.trim() != name {
                    continue;
                }
                let status = std::fs::read_to_string(task.join("status")).unwrap();
                let allowed = status.lines().find_map(|l| l.strip_prefix("Cpus_allowed_list:"));
                assert_eq!(allowed.unwrap().trim(), housekeeping.to_string(), "{uring:?}");
                workers += 1;
            }
            assert!(workers > 0, "{uring:?}: a sync runs in a worker");
        });
        submits.join().unwrap();
    }
}

/// A memory holder that kept the node's descriptors would keep a dead node's ports open.
#[test]
fn the_memory_holder_does_not_start_if_it_cannot_close_descriptors() {
    let refused = std::thread::spawn(|| {
        refuse(libc::SYS_close_range, 0, libc::EPERM);
        MemoryHolder::start().unwrap_err().to_string()
    });
    assert!(refused.join().unwrap().contains("close the node's file descriptors"));
    assert!(MemoryHolder::start().is_ok(), "elsewhere it does");
}
