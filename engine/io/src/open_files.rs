//! The process's limit on open files. The usual soft limit of 1,024 is too low for a server.

/// Raises the soft limit to the hard one, if the system allows it. Returns the limit in force.
pub fn raise_limit() -> u64 {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: the kernel writes one rlimit, which is ours.
    let failed = unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limit) };
    assert_eq!(failed, 0, "getrlimit fails only for a wrong argument");
    let raised = libc::rlimit { rlim_cur: limit.rlim_max, ..limit };
    // SAFETY: the kernel reads one rlimit, which is ours.
    let failed = unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &raw const raised) };
    if failed == 0 { raised.rlim_cur } else { limit.rlim_cur }
}
