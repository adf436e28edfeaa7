//! Ignores signals whose default action would end or stop the node needlessly.
//!
//! Inputs -> outputs: none -> the kernel's own dispositions, set for the whole process.
//! Invariants: none of these signals carries a request.
//! Not here: signals that ask for something (gavel-node).
//! Source: signal(7); setrlimit(2), RLIMIT_FSIZE; termios(3), TOSTOP.

/// A write to a terminal from the background goes through; a file that outgrows its limit is an
/// error of that write. (A handler would not do: the kernel halts or repeats the call.)
pub fn ignore_limits_and_terminals() {
    ignore(&[libc::SIGTTOU, libc::SIGTTIN, libc::SIGXFSZ, libc::SIGPIPE]);
}

/// What an operator asks for in the moment in which a process begins anew is lost, and does not end
/// it: a program that is started by exec ignores what the one before it did.
pub fn ignore_requests() {
    ignore(&[libc::SIGHUP, libc::SIGUSR1, libc::SIGUSR2, libc::SIGTSTP]);
}

fn ignore(signals: &[libc::c_int]) {
    for signal in signals {
        // SAFETY: SIG_IGN runs no code of ours; these signals can be ignored.
        unsafe { libc::signal(*signal, libc::SIG_IGN) };
    }
}
