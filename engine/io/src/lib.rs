//! All I/O of a node: log storage, TCP, clocks, CPUs, memory.
//!
//! Inputs -> outputs: the ports of gavel-contract, made real over Linux system calls.
//! Invariants: no call in a hot port blocks or allocates; every system failure is returned as an
//! error that names the operation, the place and the cause.
//! Limits: Linux on 64 bits; each module names its own.
//! Not here: what bytes mean, who is a client, when to write.
//! Source: the manual pages of the calls, named where they are used.

pub mod allocation_guard;
pub mod atomic_file;
pub mod clock;
pub mod close_sockets_on_kill;
pub mod cpu;
pub mod disk_space_and_clock_status;
pub mod ed25519_auth;
#[cfg(feature = "faults")]
pub mod faults;
#[cfg(not(feature = "faults"))]
mod faults;
pub mod feed_sockets;
pub mod file_store;
pub mod free_ports;
mod huge_pages;
mod kernel_shared_memory;
pub mod memory_locking;
pub mod open_file_limit;
pub mod peers;
mod provided_buffers;
pub mod resource_limits;
pub mod service_user;
pub mod signals;
pub mod socket_owner;
mod socket_poller;
pub mod storage;
pub mod tcp_listener_probe;
pub mod thread_progress;
pub mod thread_wakeup;
pub mod transport;
pub mod uncached_file_appender;
mod uring_flags;
pub mod xdp;
pub mod zstd_codec;

pub use transport::tcp;

const _: () = assert!(cfg!(all(target_os = "linux", target_pointer_width = "64")));
