//! Two new network namespaces and a veth pair between them. The calling thread moves into the
//! client's; both vanish with the test.

use gavel_io::xdp::{self, Device, Loader, LoaderLink, Redirect};
use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsRawFd;
use std::process::Command;
use std::thread::{self, JoinHandle};

pub(crate) const CLIENT: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 2);
pub(crate) const ORDERS: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(198, 18, 0, 1), 9_010);
/// The Ethernet header of frames from the client to the server.
pub(crate) const ETHERNET: [u8; 14] = [2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0];

pub(crate) fn can_bypass() -> bool {
    let can = thread::spawn(unshare).join().unwrap();
    if !can {
        eprintln!("SKIPPED: AF_XDP is tested in network namespaces, which needs root");
    }
    can
}

fn unshare() -> bool {
    // SAFETY: takes no memory; it moves the calling thread only.
    unsafe { libc::unshare(libc::CLONE_NEWNET) == 0 }
}

/// Runs a command in the calling thread's namespace.
pub(crate) fn run(line: &str) {
    let mut words = line.split(' ');
    let output = Command::new(words.next().unwrap()).args(words).output().unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
}

/// A counter of the kernel's IP stack in the calling thread's namespace.
pub(crate) fn kernel_count(protocol: &str, name: &str) -> u64 {
    let text = fs::read_to_string("/proc/thread-self/net/snmp").unwrap();
    let mut rows = text.lines().filter(|row| row.starts_with(protocol)).map(|row| row.split(' '));
    let mut columns = rows.next().unwrap().zip(rows.next().unwrap());
    columns.find(|column| column.0 == name).unwrap().1.parse().unwrap()
}

pub(crate) struct Network {
    server: File,
    pub(crate) loader: Option<Running>,
}

impl Network {
    pub(crate) fn new() -> Self {
        assert!(unshare());
        let network =
            Self { server: File::open("/proc/thread-self/ns/net").unwrap(), loader: None };
        assert!(unshare());
        let end =
            |host| format!("name wire address 02:00:00:00:00:0{host} numrxqueues 2 numtxqueues 2");
        let server = format!("/proc/{}/fd/{}", std::process::id(), network.server.as_raw_fd());
        run(&format!("ip link add {} type veth peer {} netns {server}", end(2), end(1)));
        let configure = |address| {
            run(&format!("ip address add {address}/24 dev wire"));
            run("ip link set wire up");
            run("ip link set lo up");
        };
        network.on_server(|| configure(*ORDERS.ip()));
        configure(CLIENT);
        network
    }

    pub(crate) fn on_server<T: Send>(&self, act: impl FnOnce() -> T + Send) -> T {
        let there = || {
            // SAFETY: takes no memory; it moves the calling thread only.
            assert_eq!(unsafe { libc::setns(self.server.as_raw_fd(), libc::CLONE_NEWNET) }, 0);
            act()
        };
        thread::scope(|scope| scope.spawn(there).join().unwrap())
    }
}

/// A loader that serves one node.
pub(crate) struct Running(LoaderLink, JoinHandle<Loader>);

impl Running {
    /// Ends the node's connection, and returns the loader with its program still attached.
    pub(crate) fn hang_up(self) -> Loader {
        drop(self.0);
        self.1.join().unwrap()
    }
}

/// Redirects traffic in the calling thread's namespace.
pub(crate) fn bypass(tcp: Option<SocketAddrV4>, udp: Option<SocketAddrV4>) -> (Running, Device) {
    let (folder, redirects) =
        (tempfile::tempdir().unwrap(), [Redirect { interface: "wire".into(), tcp, udp }]);
    let path = folder.path().join("socket");
    let loader = Loader::start(&path, &redirects).unwrap();
    let serving = thread::spawn(move || {
        loader.serve_one().unwrap().unwrap();
        loader
    });
    let (link, mut attachments) = xdp::attach(&path, &redirects).unwrap();
    (Running(link, serving), attachments.remove(0).device)
}
