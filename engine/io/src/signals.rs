//! Ignores signals whose default action would end or stop the node needlessly, and sends SIGHUP.
//!
//! Inputs -> outputs: none -> the kernel's own dispositions, set for the whole process.
//! Invariants: none of the ignored signals carries a request.
//! Not here: signals that ask for something (gavel-node).
//! Source: signal(7); setrlimit(2), RLIMIT_FSIZE; termios(3), TOSTOP.

/// Ignores terminal, file-size and pipe signals. A background write to a terminal then succeeds,
/// and exceeding the file size limit only fails that write. (A handler would not do: the kernel
/// stops the process or repeats the call.)
pub fn ignore_limits_and_terminals() {
    ignore(&[libc::SIGTTOU, libc::SIGTTIN, libc::SIGXFSZ, libc::SIGPIPE]);
}

/// Ignores the operator's signals around an exec, which preserves ignored signals. A signal that
/// arrives while the process restarts is then lost instead of killing it.
pub fn ignore_requests() {
    ignore(&[libc::SIGHUP, libc::SIGUSR1, libc::SIGUSR2, libc::SIGTSTP]);
}

/// Sends SIGHUP to one process.
///
/// # Errors
/// If there is no such process, or it is another user's.
pub fn hang_up(process: u32) -> std::io::Result<()> {
    let id = libc::pid_t::try_from(process).ok().filter(|id| *id > 0);
    let id = id.ok_or(std::io::ErrorKind::InvalidInput)?;
    // SAFETY: the call takes no pointer; a positive id names one process, never a group.
    match unsafe { libc::kill(id, libc::SIGHUP) } {
        0 => Ok(()),
        _ => Err(std::io::Error::last_os_error()),
    }
}

fn ignore(signals: &[libc::c_int]) {
    for signal in signals {
        // SAFETY: SIG_IGN runs no code of ours; these signals can be ignored.
        unsafe { libc::signal(*signal, libc::SIG_IGN) };
    }
}
