//! The setup thread, the node's side of AF_XDP setup. It gets the sockets from the loader (a
//! privileged process), checks that they still receive frames, and gets new ones after the loader
//! or an interface has gone and returned.
//!
//! Inputs -> outputs: the loader's answers -> the sockets and the [`State`] of each [`Device`].
//! Invariants: a failure on one interface does not affect the others. Lost sockets are closed when
//! the TCP stack has sent its resets through them, or one interval later.
//! Limits: [`INTERVAL`], [`BACKOFF`], [`DROPS_LAST`].

use super::interface_ioctls::Ioctls;
use super::loader_protocol::{
    LoaderLink, Message, OTHER_RELEASE, READY, Report, Request, SOCKETS, greeting,
};
use super::socket::{Frames, Socket};
use super::{BusyPoll, Device, Redirect, failing};
use rustix::net::sockopt::{socket_error, xdp_statistics};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The interval at which the loader is asked for the state of each interface.
const INTERVAL: Duration = Duration::from_millis(250);
/// The pause before asking again after the loader's sockets could not be set up. Each attempt maps
/// and frees their memory, which interrupts the hot threads.
const BACKOFF: Duration = Duration::from_secs(10);
/// How long a dropped frame counts as recent.
const DROPS_LAST: Duration = Duration::from_secs(60);

/// How often the setup thread looks whether the TCP stack has sent its resets.
const RESETS_INTERVAL: Duration = Duration::from_millis(1);

const START_IT: &str = "Start it: `systemctl start gavel-xdp`, or `gaveld --xdp-loader`";

/// Whether and how AF_XDP serves an interface. The obstacle and the drawbacks are messages for the
/// operator: a sentence with the cause, then one with the remedy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    /// The XDP mode, whether frames are copied, and the queues; `None` without sockets.
    pub mode: Option<String>,
    /// Why no traffic goes through AF_XDP. If the sockets exist, the cause is that the link is down
    /// or the IP address is missing.
    pub obstacle: Option<String>,
    /// Why the XDP program runs in the slower generic mode, although the network card's driver may
    /// support native mode.
    pub drawback: Option<String>,
    /// True if a thread of the node polls the card.
    pub is_polled: bool,
    /// Why frames wait for interrupts or timers, if an operator can cure that.
    pub polling_drawback: Option<String>,
    /// True if frames for the node were dropped in the last minute.
    pub has_recent_drops: bool,
}

/// Keeps the devices of a node supplied with sockets.
pub struct SocketSetup {
    path: PathBuf,
    greeting: String,
    link: Option<LoaderLink>,
    ports: Vec<Port>,
}

/// One network interface: the addresses whose traffic goes through AF_XDP, and its sockets.
struct Port {
    redirect: Redirect,
    device: Device,
    state: State,
    /// The descriptors of the device's sockets, for reading statistics without the device's lock.
    sockets: Vec<Arc<OwnedFd>>,
    /// The frames that the kernel had dropped for these sockets at the last check.
    drops: u64,
    /// The device's count of dropped frames, and when it last rose.
    last_drop: Option<(u64, Instant)>,
    retry_at: Instant,
    /// The descriptors of the card's receive ring for which the sockets were sized.
    card_ring: usize,
    /// The device's count of rounds at the last check.
    rounds: u64,
}

/// The memory that the frames for an interface will take; 0 if there is no such interface.
#[must_use]
pub fn memory_bytes(interface: &str) -> u64 {
    let Some(ioctls) = Ioctls::new().ok().filter(|it| it.index(interface).is_ok()) else {
        return 0;
    };
    let card_ring = ioctls.receive_ring(interface);
    let queues = 0..ioctls.driver(interface).channels.unwrap_or(1);
    queues.map(|queue| Frames::of(queue, card_ring).bytes() as u64).sum()
}

impl SocketSetup {
    /// Asks the loader that listens at `path` for the sockets of each interface in `redirects`. A
    /// device that gets none says why in its [`Device::state`].
    ///
    /// # Errors
    /// If the process may open no more files.
    pub fn start(path: &Path, redirects: &[Redirect]) -> io::Result<Self> {
        let port = |redirect: &Redirect| {
            Ok(Port {
                redirect: redirect.clone(),
                device: Device::new()?,
                state: State::default(),
                sockets: Vec::new(),
                drops: 0,
                last_drop: None,
                retry_at: Instant::now(),
                card_ring: 0,
                rounds: 0,
            })
        };
        let ports = redirects.iter().map(port).collect::<io::Result<_>>()?;
        let path = path.to_owned();
        let greeting = greeting(redirects);
        let mut keeper = Self { path, greeting, link: None, ports };
        keeper.connect();
        keeper.ports.iter_mut().for_each(|port| _ = port.publish());
        Ok(keeper)
    }

    /// The device of each interface, in the order given to [`SocketSetup::start`].
    #[must_use]
    pub fn devices(&self) -> Vec<Device> {
        self.ports.iter().map(|port| port.device.clone()).collect()
    }

    /// Waits for the next interval or the loader's exit, and brings every device up to date.
    /// `changed` is called for each interface whose [`State::mode`] or [`State::obstacle`] changed.
    pub fn follow(&mut self, mut changed: impl FnMut(&Redirect, &State)) {
        self.ports.iter().for_each(Port::close_if_lost);
        // poll(2) ignores a negative descriptor. The loader sends only replies, so its connection
        // is readable here only when it has been closed.
        let fd = self.link.as_ref().map_or(-1, LoaderLink::readiness);
        let mut watched = libc::pollfd { fd, events: libc::POLLIN, revents: 0 };
        // SAFETY: the kernel writes to one pollfd, which is ours.
        let has_ended = unsafe { libc::poll(&raw mut watched, 1, INTERVAL.as_millis() as i32) } > 0;
        if self.link.is_some() {
            if has_ended || self.check().is_err() {
                self.disconnect(&format!("the loader has ended. {START_IT}"));
            }
        } else if self.ports.iter().all(|port| port.retry_at <= Instant::now()) {
            self.connect();
        }
        for port in &mut self.ports {
            if port.publish() {
                changed(&port.redirect, &port.state);
            }
        }
    }

    fn connect(&mut self) {
        if let Err(error) = self.greet() {
            self.disconnect(&error.to_string());
        }
    }

    fn greet(&mut self) -> io::Result<()> {
        let at = format!("connecting to the loader at {}", self.path.display());
        let link =
            LoaderLink::new(UnixStream::connect(&self.path).map_err(failing(at, START_IT))?)?;
        let mut refusal = None;
        for port in &mut self.ports {
            // The loader hangs up after some refusals. Report the refusal then, not the I/O error.
            let asked = port.ask(&link, &self.greeting);
            asked.map_err(|error| refusal.take().unwrap_or(error))?;
            if port.state.mode.is_none() {
                refusal = port.state.obstacle.clone().map(io::Error::other);
            }
        }
        link.wait_without_limit()?;
        self.link = Some(link);
        Ok(())
    }

    fn check(&mut self) -> io::Result<()> {
        let Some(link) = &self.link else { return Ok(()) };
        for (nth, port) in self.ports.iter_mut().enumerate() {
            if port.state.mode.is_some() {
                let wanted = port.wanted_polling();
                port.ask(link, &Request::Check(wanted).about(nth))?;
                port.check_sockets();
                port.check_ring();
            } else if port.retry_at <= Instant::now() {
                port.ask(link, &Request::Attach.about(nth))?;
            }
        }
        Ok(())
    }

    /// Gives up every socket, and records `obstacle` as the reason. A device that the loader has
    /// just refused keeps the reason of that refusal.
    fn disconnect(&mut self, obstacle: &str) {
        let had_link = self.link.take().is_some();
        for port in self.ports.iter_mut().filter(|port| !had_link || port.state.mode.is_some()) {
            port.lose(obstacle.to_owned());
        }
    }
}

impl Port {
    /// Sends a request and handles the answer.
    fn ask(&mut self, link: &LoaderLink, request: &str) -> io::Result<()> {
        link.send(request, &[])?;
        let mut answer = link.receive()?;
        let mut sockets = Vec::new();
        if answer.text == SOCKETS {
            match self.set_up(answer) {
                Ok(all) => {
                    sockets = all;
                    link.send(READY, &[])?;
                }
                Err(error) => link.refuse(error)?,
            }
            answer = link.receive()?;
            if answer.refusal().is_some() {
                self.retry_at = Instant::now() + BACKOFF;
            }
        }
        if let Some(why) = answer.refusal() {
            self.lose(format!("the loader refused: {why}"));
            return Ok(());
        }
        let Report { mode, mtu, obstacle, drawback, is_polled, polling_drawback } =
            Report::parse(&answer.text).ok_or_else(|| io::Error::other(OTHER_RELEASE))?;
        self.device.set_mtu(mtu);
        answer.files.iter().try_for_each(|table| self.device.share_clients(table))?;
        self.sockets.extend(sockets.iter().map(Socket::descriptor));
        self.device.add(sockets)?;
        self.device.meter().is_polled.set(is_polled.into());
        let mode = Some(mode);
        self.state = State {
            mode,
            obstacle,
            drawback,
            is_polled,
            polling_drawback,
            has_recent_drops: false,
        };
        Ok(())
    }

    /// No polling while the tile does not run, as during recovery: the card needs its interrupts
    /// then.
    fn wanted_polling(&mut self) -> BusyPoll {
        let rounds = self.device.meter().rounds.get();
        let is_running = std::mem::replace(&mut self.rounds, rounds) != rounds;
        if is_running { self.redirect.busy_poll } else { BusyPoll::Off }
    }

    /// Sets up the memory and the rings of the sockets that the loader has sent.
    fn set_up(&mut self, offer: Message) -> io::Result<Vec<Socket>> {
        if offer.lacks_sockets {
            let what = "a socket did not reach the node. Raise its LimitNOFILE (ulimit -n)";
            return Err(io::Error::other(what));
        }
        if self.sockets.is_empty() {
            self.card_ring = Ioctls::new()?.receive_ring(&self.redirect.interface);
        }
        let queues = (self.sockets.len()..).zip(offer.files);
        queues.map(|(queue, fd)| Socket::new(fd, Frames::of(queue, self.card_ring))).collect()
    }

    /// Gives the sockets up if the card's receive ring has outgrown them in zero-copy mode.
    fn check_ring(&mut self) {
        let name = &self.redirect.interface;
        let bytes = |card_ring| Frames::of(0, card_ring).bytes();
        let has_grown = |ioctls: Ioctls| bytes(ioctls.receive_ring(name)) > bytes(self.card_ring);
        if self.state.mode.as_ref().is_some_and(|mode| mode.contains("zero copy"))
            && Ioctls::new().is_ok_and(has_grown)
        {
            let why =
                format!("the receive ring of {name} has grown. The node attaches again by itself");
            self.lose(why);
        }
    }

    /// Counts the frames that the kernel has dropped, and gives the sockets up if it has unbound
    /// one. It does so when an interface leaves the namespace, even if the interface returns.
    fn check_sockets(&mut self) {
        let statistics = self.sockets.iter().flat_map(xdp_statistics);
        let drops: u64 = statistics.map(|it| it.rx_dropped + it.rx_ring_full.unwrap_or(0)).sum();
        self.device.meter().kernel_drops.add(drops.saturating_sub(self.drops));
        self.drops = drops;
        if self.sockets.iter().flat_map(socket_error).any(|pending| pending.is_err()) {
            let name = &self.redirect.interface;
            self.lose(format!("{name} was removed. Restart the loader if {name} is back"));
        }
    }

    fn lose(&mut self, obstacle: String) {
        if self.state.mode.is_some() {
            self.device.withdraw();
        }
        self.sockets = Vec::new();
        self.drops = 0;
        self.state = State { obstacle: Some(obstacle), ..State::default() };
    }

    fn close_if_lost(&self) {
        let meter = self.device.meter();
        if self.state.mode.is_some() || meter.sockets.get() == 0 {
            return;
        }
        let began = Instant::now();
        while self.redirect.tcp.is_some()
            && meter.withdrawals_answered.get() != meter.withdrawals.get()
            && began.elapsed() < INTERVAL
        {
            std::thread::park_timeout(RESETS_INTERVAL);
        }
        self.device.close();
    }

    /// Copies the state to the device, for readers. Returns true if `mode` or `obstacle` changed.
    fn publish(&mut self) -> bool {
        let dropped = self.device.counts().dropped_frames;
        if dropped > self.last_drop.map_or(0, |(count, _)| count) {
            self.last_drop = Some((dropped, Instant::now()));
        }
        self.state.has_recent_drops =
            self.last_drop.is_some_and(|(_, at)| at.elapsed() < DROPS_LAST);
        let old = self.device.replace_state(self.state.clone());
        (&old.mode, &old.obstacle) != (&self.state.mode, &self.state.obstacle)
    }
}
