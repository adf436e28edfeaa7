//! Makes a killed node's sockets close at once, by keeping its memory mapped in a second process.
//!
//! Linux frees a killed process's memory before it closes its sockets. For a node that takes tens
//! of milliseconds, during which peers cannot detect the death. With a second process sharing the
//! address space, the node's exit only closes its files; the second process then exits and frees
//! the memory.
//!
//! ```text
//! killed:  node    closes its files ──> peers are refused
//!          holder  reads the end of a pipe that only the node could write ──> ends, memory is free
//! ```
//!
//! Inputs -> outputs: none -> a process named `gavel-memory` that ends after this one.
//! Invariants: the holder has none of the node's files open, blocks all signals but KILL, runs at
//! the lowest priority, and writes only to its own stack.
//! Limits: `STACK_BYTES`.
//! Source: clone(2), `CLONE_VM`; `close_range(2)`, Linux 5.9.

use std::io;
use std::os::fd::AsRawFd;
use std::sync::atomic::{AtomicBool, Ordering};

/// Stack size of the holder process.
const STACK_BYTES: usize = 64 << 10;

/// Keeps this process's memory until after its end, or until it is dropped.
#[derive(Debug)]
pub struct MemoryHolder {
    process: libc::pid_t,
    /// The pipe's write end. Closing it makes the holder exit, so it is closed before the wait.
    alive: Option<io::PipeWriter>,
    /// The holder's stack, kept until the holder has exited.
    _stack: Vec<u128>,
}

/// The arguments of the holder process.
struct Task {
    /// The pipe's read end. It reaches end of file when the node exits.
    alive: libc::c_int,
    /// Set by the holder once it has closed all other files and will make no call that can fail.
    waits: AtomicBool,
}

impl MemoryHolder {
    /// Starts the holder process, and waits until it has closed its copies of this process's files.
    ///
    /// # Errors
    /// If the system refuses a process, a pipe or `close_range` (an old seccomp filter does). The
    /// node can go on, but peers then detect its death later.
    pub fn start() -> io::Result<Self> {
        let (theirs, ours) = io::pipe()?;
        let mut stack = vec![0_u128; STACK_BYTES / size_of::<u128>()];
        let task = Task { alive: theirs.as_raw_fd(), waits: AtomicBool::new(false) };
        let process = without_signals(|| {
            let top = stack.as_mut_ptr_range().end;
            let told = (&raw const task).cast_mut();
            // SAFETY: the stack is 16-byte aligned and stays until the process has ended (`drop`);
            // the task stays until the process says that it has read it, below.
            unsafe { libc::clone(hold, top.cast(), libc::CLONE_VM, told.cast()) }
        });
        if process < 0 {
            return Err(io::Error::last_os_error());
        }
        while !task.waits.load(Ordering::Acquire) {
            // SAFETY: names no memory of ours.
            let ended = unsafe {
                libc::waitpid(process, std::ptr::null_mut(), libc::__WALL | libc::WNOHANG)
            };
            if ended != 0 {
                return Err(io::Error::other("it cannot close the node's file descriptors"));
            }
            std::thread::yield_now();
        }
        Ok(Self { process, alive: Some(ours), _stack: stack })
    }
}

impl Drop for MemoryHolder {
    fn drop(&mut self) {
        self.alive = None;
        // SAFETY: names no memory of ours. The process has read the pipe's end, or soon does.
        while unsafe { libc::waitpid(self.process, std::ptr::null_mut(), libc::__WALL) } < 0
            && io::Error::last_os_error().kind() == io::ErrorKind::Interrupted
        {}
    }
}

/// Calls `start` with all signals blocked: the process that it starts keeps them so.
fn without_signals<T>(start: impl FnOnce() -> T) -> T {
    let mut all = std::mem::MaybeUninit::<libc::sigset_t>::zeroed();
    let mut before = all;
    // SAFETY: writes one set, which is ours.
    unsafe { libc::sigfillset(all.as_mut_ptr()) };
    // SAFETY: reads the set just filled, and writes the other.
    unsafe { libc::pthread_sigmask(libc::SIG_SETMASK, all.as_ptr(), before.as_mut_ptr()) };
    let started = start();
    // SAFETY: reads what the call above has written.
    unsafe { libc::pthread_sigmask(libc::SIG_SETMASK, before.as_ptr(), std::ptr::null_mut()) };
    started
}

/// A system call of the second process.
fn call(number: libc::c_long, [a, b, c]: [usize; 3]) -> libc::c_long {
    // SAFETY: the calls of `hold` change descriptors, priority and name of the second process
    // alone. They read a name that lives for ever, and write a byte on its own stack.
    unsafe { libc::syscall(number, a, b, c, 0, 0) }
}

/// The holder's entry point. It shares memory, including `errno` and thread-locals, with a thread
/// that waits until `waits` is set. So it makes only system calls, and after setting `waits` none
/// that can fail.
extern "C" fn hold(told: *mut libc::c_void) -> libc::c_int {
    const NAME: &core::ffi::CStr = c"gavel-memory";
    // SAFETY: `start` keeps the task until `waits` is set.
    let task = unsafe { &*told.cast::<Task>() };
    // The pipe becomes the first descriptor, and the only one.
    if task.alive != 0 {
        call(libc::SYS_dup3, [task.alive as usize, 0, 0]);
    }
    if call(libc::SYS_close_range, [1, u32::MAX as usize, 0]) != 0 {
        // Exit if the files cannot be closed: copies of the node's sockets would keep a dead node's
        // ports open.
        call(libc::SYS_exit_group, [1, 0, 0]);
    }
    call(libc::SYS_setpriority, [libc::PRIO_PROCESS as usize, 0, 19]);
    call(libc::SYS_prctl, [libc::PR_SET_NAME as usize, NAME.as_ptr() as usize, 0]);
    task.waits.store(true, Ordering::Release);
    let mut byte = 0_u8;
    // Blocks until end of file: nothing is ever written to the pipe.
    while call(libc::SYS_read, [0, &raw mut byte as usize, 1]) > 0 {}
    // Exit directly, so that none of the node's exit handlers run.
    call(libc::SYS_exit_group, [0; 3]);
    0
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::{read_dir, read_to_string};
    use std::io::{BufRead, BufReader, Read};
    use std::process::{Command, Stdio};
    use std::time::{Duration, Instant};

    /// Set in a child that is to be killed.
    const IS_NODE: &str = "GAVEL_TEST_MEMORY_HOLDER";
    const NODE_BYTES: usize = 128 << 20;

    fn status(process: libc::pid_t, name: &str) -> Option<String> {
        let text = read_to_string(format!("/proc/{process}/status")).ok()?;
        let line = text.lines().find_map(|line| line.strip_prefix(name))?;
        Some(line.trim_start_matches(':').trim().to_owned())
    }

    #[test]
    fn the_holder_shares_the_memory_and_no_file() {
        let file = std::fs::File::open("/proc/self/status").unwrap();
        let holder = MemoryHolder::start().unwrap();
        let process = holder.process;
        let files: Vec<_> = read_dir(format!("/proc/{process}/fd")).unwrap().flatten().collect();
        assert_eq!(files.len(), 1, "{files:?}");
        assert_eq!(status(process, "Name").unwrap(), "gavel-memory");
        // Every signal of the first 31 but KILL and STOP.
        assert!(status(process, "SigBlk").unwrap().ends_with("7ffbfeff"));
        drop(file);
        drop(holder);
        assert_eq!(status(process, "Name"), None, "it has ended, and has been waited for");
    }

    /// Runs in the child: allocates memory, prints the holder's process id, and waits.
    #[test]
    fn a_process_to_kill() {
        if std::env::var_os(IS_NODE).is_none() {
            return;
        }
        let memory = vec![1_u8; NODE_BYTES];
        let holder = MemoryHolder::start().unwrap();
        println!("\nholder {}", holder.process);
        std::io::stdin().read_to_end(&mut Vec::new()).unwrap();
        std::hint::black_box(&memory);
    }

    #[test]
    fn a_killed_process_closes_its_files_and_the_holder_ends_after_it() {
        let mut node = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "close_sockets_on_kill::tests::a_process_to_kill", "--nocapture"])
            .env(IS_NODE, "1")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut said = BufReader::new(node.stdout.take().unwrap());
        let holder: libc::pid_t = loop {
            let mut line = String::new();
            assert!(said.read_line(&mut line).unwrap() > 0, "the child ended too early");
            if let Some(number) = line.strip_prefix("holder ") {
                break number.trim().parse().unwrap();
            }
        };
        let kilobytes = status(holder, "VmRSS").unwrap();
        let kilobytes: usize = kilobytes.trim_end_matches(" kB").parse().unwrap();
        assert!(kilobytes << 10 >= NODE_BYTES, "it shares {kilobytes} kB");

        node.kill().unwrap();
        // End of file: its descriptors are closed although the holder may still have its memory.
        assert_eq!(said.read_to_end(&mut Vec::new()).unwrap(), 0);
        node.wait().unwrap();
        let since = Instant::now();
        while status(holder, "State").is_some_and(|state| !state.starts_with('Z')) {
            assert!(since.elapsed() < Duration::from_secs(10), "the holder has outlived its node");
            std::thread::yield_now();
        }
    }
}
