//! Two new network namespaces and a veth pair between them. The calling thread moves into the
//! client's; both vanish with the test.

use crate::server_fixture::TIMEOUT;
use gavel_io::xdp::{Device, Loader, Redirect, SocketSetup, State};
use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsRawFd;
use std::process::Command;
use std::sync::mpsc;
use std::thread::{self, JoinHandle};
use std::time::Instant;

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

pub(crate) fn unshare() -> bool {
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

fn path_of(namespace: &File) -> String {
    format!("/proc/{}/fd/{}", std::process::id(), namespace.as_raw_fd())
}

pub(crate) struct Network {
    server: File,
    client: File,
    pub(crate) loader: Option<Running>,
}

impl Network {
    pub(crate) fn new() -> Self {
        let [server, client] = [(); 2].map(|()| {
            assert!(unshare());
            File::open("/proc/thread-self/ns/net").unwrap()
        });
        let network = Self { server, client, loader: None };
        network.plug_in();
        network
    }

    /// The path of the client's namespace.
    pub(crate) fn client(&self) -> String {
        path_of(&self.client)
    }

    /// Makes the veth pair, both of whose ends are named "wire".
    pub(crate) fn plug_in(&self) {
        let end =
            |host| format!("name wire address 02:00:00:00:00:0{host} numrxqueues 2 numtxqueues 2");
        let server = path_of(&self.server);
        run(&format!("ip link add {} type veth peer {} netns {server}", end(2), end(1)));
        let configure = |address| {
            run(&format!("ip address add {address}/24 dev wire"));
            run("ip link set wire up");
            run("ip link set lo up");
        };
        self.on_server(|| configure(*ORDERS.ip()));
        configure(CLIENT);
    }

    /// Runs commands, separated by semicolons, in the server's namespace.
    pub(crate) fn run_on_server(&self, lines: &str) {
        self.on_server(|| lines.split("; ").for_each(run));
    }

    pub(crate) fn on_server<T: Send>(&self, act: impl FnOnce() -> T + Send) -> T {
        let server = self.server.as_raw_fd();
        let there = move || {
            // SAFETY: takes no memory; it moves the calling thread only.
            assert_eq!(unsafe { libc::setns(server, libc::CLONE_NEWNET) }, 0);
            act()
        };
        thread::scope(|scope| scope.spawn(there).join().unwrap())
    }
}

/// An XDP loader that serves one node, and that node's socket checks (`Keeper`), each on a thread.
pub(crate) struct Running {
    pub(crate) device: Device,
    /// Gets a message after each of the setup thread's checks. Dropping it ends the setup thread.
    checks: mpsc::Receiver<()>,
    loader: JoinHandle<Loader>,
}

impl Running {
    /// Ends the node's connection, and returns the loader with its program still attached.
    pub(crate) fn hang_up(self) -> Loader {
        drop(self.checks);
        self.loader.join().unwrap()
    }

    /// Waits for a check that begins after this call and leaves a state that `holds`.
    #[track_caller]
    pub(crate) fn until(&self, holds: impl Fn(&State) -> bool) -> State {
        let began = Instant::now();
        self.checks.try_iter().for_each(drop);
        self.checks.recv_timeout(TIMEOUT).unwrap();
        loop {
            self.checks.recv_timeout(TIMEOUT).unwrap();
            let state = self.device.state();
            if holds(&state) {
                return state;
            }
            assert!(began.elapsed() < TIMEOUT, "{state:?}");
        }
    }
}

/// Redirects traffic in the calling thread's namespace.
pub(crate) fn bypass(
    interface: &str,
    tcp: Option<SocketAddrV4>,
    udp: Option<SocketAddrV4>,
) -> Running {
    let folder = tempfile::tempdir().unwrap();
    let redirects = [Redirect::new(interface, tcp, udp)];
    let path = folder.path().join("socket");
    let mut loader = Loader::start(&path, &redirects).unwrap();
    let loader = thread::spawn(move || {
        loader.serve_one(|_| ()).unwrap();
        loader
    });
    let mut keeper = SocketSetup::start(&path, &redirects).unwrap();
    let (checked, checks) = mpsc::channel();
    let device = keeper.devices().remove(0);
    assert!(device.state().mode.is_some(), "{:?}", device.state());
    thread::spawn(move || {
        while checked.send(()).is_ok() {
            keeper.follow(|_, _| ());
        }
    });
    Running { device, checks, loader }
}
