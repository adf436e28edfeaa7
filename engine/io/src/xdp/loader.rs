//! The loader, a privileged process: attaches the XDP programs, and gives AF_XDP sockets to one
//! node process after another.
//!
//! Invariants: programs stay attached between nodes and between loaders, because attaching resets
//! the link on many cards. Every answer follows a fresh look at the interface, so it says what runs
//! now. The loader never reads a frame.
//! Limits: [`BUSY_TIMEOUT`], [`LINK_TIMEOUT`].

use super::busy_poll::{BusyPoll, DeferredInterrupts, PolledQueue, Polling};
use super::client_table::ClientFile;
use super::feasibility::{Host, Plan};
use super::interface_ioctls::Ioctls;
use super::loader_protocol::{
    LoaderLink, OTHER_RELEASE, READY, Report, Request, SOCKETS, greeting,
};
use super::netlink::{self, Interface, Mode, Tag};
use super::program::Program;
use super::program_record::ProgramRecord;
use super::{MTU_MAX, Redirect, doing, failing};
use rustix::io::Errno;
use rustix::net::xdp::{SocketAddrXdp, SocketAddrXdpFlags as Flags};
use rustix::net::{AddressFamily, SocketAddrUnix, SocketFlags, SocketType};
use std::fs::{self, Permissions};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::{Duration, Instant};

/// How long to retry binding to a busy queue. The kernel frees the previous node's queue in the
/// background, after that node's memory.
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);
const BUSY_RETRY: Duration = Duration::from_millis(5);
/// How long the loader's start waits for a link that it has dropped.
const LINK_TIMEOUT: Duration = Duration::from_secs(45);
const LINK_RETRY: Duration = Duration::from_millis(50);

/// Attaches the XDP programs and hands out sockets. Needs CAP_BPF, CAP_NET_ADMIN and CAP_NET_RAW.
pub struct Loader {
    listener: UnixListener,
    greeting: String,
    kernel: Kernel,
    ports: Vec<Port>,
    /// True once a node with another configuration has been refused, which is reported only once.
    has_refused_greeting: bool,
}

struct Kernel {
    ioctls: Ioctls,
    has_multi_buffer: bool,
    programs: ProgramRecord,
    interrupts: DeferredInterrupts,
}

/// One network interface: the addresses whose traffic goes through AF_XDP, and its XDP program.
struct Port {
    redirect: Redirect,
    attached: Option<Attached>,
    /// The cause of the last refusal, so that a lasting cause is reported once.
    refusal: Option<String>,
    /// The node's table of its TCP connections, if orders come through this interface.
    clients: Option<ClientFile>,
}

/// An XDP program that is attached to an interface.
struct Attached {
    program: Program,
    plan: Plan,
    /// The VLAN tags that the program matches.
    tags: [Vec<Tag>; 2],
    /// Why the driver refused the program, if an operator can cure that.
    drawback: Option<String>,
    /// The number of receive queues, counted from queue 0, for which the node has a socket.
    sockets: usize,
    is_zero_copy: bool,
    /// Queue 0, while the node has a socket for it in native mode.
    polled: Option<PolledQueue>,
}

/// Removes the XDP programs that loaders with this socket have left attached. Returns the names of
/// their interfaces.
///
/// # Errors
/// If such a loader runs, or a capability is missing.
pub fn detach_programs(socket: &Path) -> io::Result<Vec<String>> {
    if !ProgramRecord::path(socket).exists() {
        return Ok(Vec::new());
    }
    detach_earlier(&ProgramRecord::open(socket)?, &interfaces()?, &[])
}

/// Detaches the programs of earlier loaders, but for those in the drivers of the interfaces `kept`.
/// Those in generic mode go in any case: that drops no link, and they can hinder a replacement on
/// the interface below.
fn detach_earlier(
    record: &ProgramRecord,
    all: &[Interface],
    kept: &[u32],
) -> io::Result<Vec<String>> {
    let mut detached = Vec::new();
    for Interface { index, name, .. } in all {
        // An interface that has vanished meanwhile has no program.
        if let Ok(Some((mode, id))) = netlink::program(*index)
            && record.contains(id)
            && !(mode == Mode::Native && kept.contains(index))
        {
            let step = format!("detaching the XDP program from {name}");
            netlink::detach(*index, mode).map_err(doing(step))?;
            detached.push(name.clone());
        }
    }
    Ok(detached)
}

impl Loader {
    /// Attaches the programs and listens at `path`, for the process's own user and group.
    ///
    /// # Errors
    /// If an interface cannot be served, a capability is missing, or the path is taken.
    pub fn start(path: &Path, redirects: &[Redirect]) -> io::Result<Self> {
        let mut kernel = Kernel {
            ioctls: Ioctls::new()?,
            has_multi_buffer: has_multi_buffer()?,
            programs: ProgramRecord::open(path)?,
            interrupts: DeferredInterrupts::default(),
        };
        let interfaces = interfaces()?;
        let named = redirects.iter().flat_map(|it| kernel.ioctls.index(&it.interface));
        detach_earlier(&kernel.programs, &interfaces, &Vec::from_iter(named))?;
        let ports = redirects.iter().map(|redirect| Port::new(redirect, path));
        let mut ports = ports.collect::<io::Result<Vec<_>>>()?;
        for (nth, redirect) in redirects.iter().enumerate() {
            attach_below(&mut ports, nth, &mut kernel, &interfaces);
            ports[nth].update(&mut kernel, &interfaces).map_err(on(redirect))?;
        }
        ports.iter().for_each(|port| port.wait_for_link(&kernel));
        let listener = listen(path).map_err(doing(format!("listening at {}", path.display())))?;
        Ok(Self {
            listener,
            greeting: greeting(redirects),
            kernel,
            ports,
            has_refused_greeting: false,
        })
    }

    /// What has to be undone before this process ends.
    #[must_use]
    pub fn deferred_interrupts(&self) -> DeferredInterrupts {
        self.kernel.interrupts.clone()
    }

    /// Waits for a node, serves it until it ends, and resets the connections that it leaves. Those
    /// that were left while no loader ran are reset first. `warn` gets each new cause of a refusal,
    /// and a failure to send resets.
    ///
    /// # Errors
    /// If no connection can be accepted.
    pub fn serve_one(&mut self, mut warn: impl FnMut(&str)) -> io::Result<()> {
        self.reset_clients(&mut warn);
        let link = LoaderLink::new(self.listener.accept()?.0)?;
        let mut refused = |why: &str| warn(&format!("a node got no AF_XDP sockets: {why}"));
        // An error means that the node is gone.
        let _ = self.serve(&link, &mut refused);
        self.reset_clients(&mut warn);
        Ok(())
    }

    fn reset_clients(&mut self, warn: &mut impl FnMut(&str)) {
        for port in &mut self.ports {
            // The kernel must get the port's frames first: clients answer a reset at once.
            port.clear();
            if let Some((clients, server)) = port.clients.as_ref().zip(port.redirect.tcp)
                && let Some(attached) = &port.attached
                && let Err(error) = clients.reset_clients(server, attached.plan.index)
            {
                warn(&format!("the clients of a node that has ended were not all reset: {error}"));
            }
        }
    }

    fn serve(&mut self, link: &LoaderLink, refused: &mut impl FnMut(&str)) -> io::Result<()> {
        let mut greetings = 0;
        loop {
            let text = link.receive()?.text;
            let mut requests =
                (0..greetings).flat_map(|nth| Request::ALL.map(|request| (nth, request)));
            let (nth, request) = match requests.find(|(nth, it)| it.about(*nth) == text) {
                Some(known) => known,
                None if text == self.greeting && greetings < self.ports.len() => {
                    link.wait_without_limit()?;
                    greetings += 1;
                    (greetings - 1, Request::Attach)
                }
                None => {
                    let own = &self.greeting;
                    let why =
                        format!("it redirects {own}. Restart it with the node's configuration");
                    if !std::mem::replace(&mut self.has_refused_greeting, true) {
                        refused(&why);
                    }
                    return link.refuse(why);
                }
            };
            let interfaces = interfaces();
            if let Ok(interfaces) = &interfaces {
                attach_below(&mut self.ports, nth, &mut self.kernel, interfaces);
            }
            let port = &mut self.ports[nth];
            let answered = port.answer(&mut self.kernel, interfaces, link, request);
            match answered.map_err(on(&port.redirect)) {
                Ok(()) => port.refusal = None,
                Err(error) => {
                    port.clear();
                    link.refuse(&error)?;
                    if port.refusal.replace(error.to_string()) != port.refusal {
                        refused(&error.to_string());
                    }
                }
            }
        }
    }
}

/// Updates the entry of `ports`, if any, for the parent interface of the nth entry. The parent must
/// go first, because the kernel refuses a new XDP program below an interface that has one.
fn attach_below(ports: &mut [Port], nth: usize, kernel: &mut Kernel, interfaces: &[Interface]) {
    let index = |port: &Port| kernel.ioctls.index(&port.redirect.interface).ok();
    let upper = index(&ports[nth]);
    let Some(parent) =
        interfaces.iter().find(|it| Some(it.index) == upper).and_then(|it| it.parent)
    else {
        return;
    };
    if let Some(lower) = ports.iter_mut().find(|port| index(port) == Some(parent)) {
        // A failure recurs, and is reported, when the node asks about the parent interface.
        let _ = lower.update(kernel, interfaces);
    }
}

impl Port {
    fn new(redirect: &Redirect, socket: &Path) -> io::Result<Self> {
        let clients = redirect.tcp.map(|_| ClientFile::open(socket)).transpose()?;
        Ok(Self { redirect: redirect.clone(), attached: None, refusal: None, clients })
    }

    fn answer(
        &mut self,
        kernel: &mut Kernel,
        interfaces: io::Result<Vec<Interface>>,
        link: &LoaderLink,
        request: Request,
    ) -> io::Result<()> {
        if request == Request::Attach {
            self.clear();
        }
        match interfaces {
            Ok(interfaces) => self.update(kernel, &interfaces)?,
            // Failing to list the interfaces must not end connections; the next check retries.
            Err(_) if request != Request::Attach => {}
            Err(error) => return Err(error),
        }
        let is_same = |it: &&mut Attached| request == Request::Attach || it.sockets > 0;
        let attached = self.attached.as_mut().filter(is_same).ok_or_else(|| {
            io::Error::other("it or its VLANs were made anew. The node attaches again by itself")
        })?;
        if attached.sockets < attached.plan.queues {
            attached.offer(kernel, link)?;
        }
        let polling = match (request, &mut attached.polled) {
            (Request::Check(wanted), Some(queue)) => {
                let card = &self.redirect.interface;
                let has_one_queue = attached.plan.queues == 1
                    || wanted == BusyPoll::IfOneQueue && kernel.ioctls.scales_to_one_queue(card);
                queue.update(card, wanted, has_one_queue)
            }
            _ => Polling::default(),
        };
        let report = attached.report(polling);
        let clients = self.clients.as_ref().filter(|_| request == Request::Attach);
        let clients = clients.map(ClientFile::share).transpose()?;
        link.send(&report.to_string(), clients.as_slice())
    }

    /// Replaces the XDP program if the interface has changed. Detaches it if no program can work.
    fn update(&mut self, kernel: &mut Kernel, interfaces: &[Interface]) -> io::Result<()> {
        let plan = self.plan(kernel, interfaces);
        if let Some(old) = self.attached.take() {
            if let Ok(plan) = &plan
                && old.fits(plan)
            {
                self.attached = Some(Attached { plan: plan.clone(), ..old });
                return Ok(());
            }
            old.program.detach();
        }
        self.attached = Some(Attached::new(&self.redirect, plan?, &mut kernel.programs)?);
        Ok(())
    }

    /// Waits until a link that the attachment has dropped is back. A network manager may take the
    /// address away meanwhile, and a node cannot start without it.
    fn wait_for_link(&self, kernel: &Kernel) {
        let was_up = self.attached.as_ref().is_some_and(|it| it.plan.obstacle.is_none());
        let plan = || self.plan(kernel, &interfaces()?);
        let began = Instant::now();
        while was_up
            && began.elapsed() < LINK_TIMEOUT
            && plan().is_ok_and(|it| it.obstacle.is_some())
        {
            std::thread::park_timeout(LINK_RETRY);
        }
    }

    fn plan(&self, kernel: &Kernel, interfaces: &[Interface]) -> io::Result<Plan> {
        let Kernel { ioctls, has_multi_buffer, .. } = kernel;
        let index = ioctls.index(&self.redirect.interface);
        let index = index.map_err(failing("finding it", "Check its name and driver: `ip link`"))?;
        let driver = &|name: &str| ioctls.driver(name);
        let host = Host { interfaces, driver, has_multi_buffer: *has_multi_buffer };
        host.plan(&self.redirect, index).map_err(io::Error::other)
    }

    /// Gives the interface's frames back to the kernel.
    fn clear(&mut self) {
        if let Some(attached) = &mut self.attached {
            attached.program.clear();
            attached.sockets = 0;
            attached.is_zero_copy = true;
            attached.polled = None;
        }
    }
}

impl Attached {
    fn new(redirect: &Redirect, plan: Plan, record: &mut ProgramRecord) -> io::Result<Self> {
        let tags = plan.tags.clone().map(Option::unwrap_or_default);
        let program = Program::attach(redirect, &tags, plan.index, !plan.is_stacked, record)?;
        let refusal = program.refusal.as_ref();
        let drawback = refusal.and_then(|reason| plan.drawback(&redirect.interface, reason));
        Ok(Self { program, plan, tags, drawback, sockets: 0, is_zero_copy: true, polled: None })
    }

    /// True if the attached program also fits `plan`. A missing IP address does not count against
    /// it.
    fn fits(&self, plan: &Plan) -> bool {
        let mut tags = plan.tags.iter().zip(&self.tags);
        self.program.is_on(plan.index)
            && plan.is_stacked == self.plan.is_stacked
            && tags.all(|(new, old)| new.as_ref().is_none_or(|new| new == old))
    }

    /// Hands over a socket for each queue that lacks one.
    fn offer(&mut self, kernel: &Kernel, link: &LoaderLink) -> io::Result<()> {
        let queues = self.sockets as u32..self.plan.queues as u32;
        let sockets = queues.clone().map(|_| xdp_socket()).collect::<io::Result<Vec<_>>>()?;
        link.send(SOCKETS, &sockets)?;
        let answer = link.receive()?;
        if let Some(why) = answer.refusal() {
            return Err(io::Error::other(why.to_owned()));
        }
        if answer.text != READY {
            return Err(io::Error::other(OTHER_RELEASE));
        }
        let is_native = self.program.mode == Mode::Native;
        let mut in_parts = Flags::empty();
        in_parts.set(Flags::XDP_USE_SG, kernel.has_multi_buffer);
        // Some drivers have zero copy only for packets in one frame.
        let jumbo = if self.plan.card_mtu > MTU_MAX { in_parts } else { Flags::empty() };
        for (queue, socket) in queues.zip(sockets) {
            let bind = |flags| bind(&socket, flags, (self.plan.index, queue));
            let zero_copy = is_native.then(|| bind(Flags::XDP_ZEROCOPY | jumbo));
            let bound = match zero_copy {
                Some(result @ (Ok(()) | Err(Errno::BUSY))) => result,
                _ => {
                    self.is_zero_copy = false;
                    bind(Flags::XDP_COPY | in_parts)
                }
            };
            let remedy = "Stop any other program that uses AF_XDP on it, and see `dmesg`";
            bound.map_err(failing(format!("binding to queue {queue}"), remedy))?;
            self.program.insert(queue, &socket).map_err(doing("registering a socket"))?;
            self.sockets += 1;
            if queue == 0 && is_native {
                self.polled = Some(PolledQueue::new(socket, &kernel.interrupts));
            }
        }
        Ok(())
    }

    fn report(&self, polling: Polling) -> Report {
        let (hook, why) = match (self.program.mode, self.plan.is_stacked, &self.drawback) {
            (Mode::Native, ..) if polling.is_on => ("native", "; busy polling"),
            (Mode::Native, ..) => ("native", ""),
            (_, true, _) => ("generic", "; it lies on another interface"),
            (.., None) => ("generic", "; its driver has no XDP"),
            (.., Some(_)) => ("generic", "; its driver refused the program"),
        };
        let copies = if self.is_zero_copy { "zero copy" } else { "copy mode" };
        Report {
            mode: format!("{hook}, {copies}, queues: {}{why}", self.sockets),
            mtu: self.plan.mtu,
            obstacle: self.plan.obstacle.clone(),
            drawback: self.drawback.clone(),
            is_polled: polling.is_on,
            polling_drawback: polling.drawback,
        }
    }
}

/// Puts the interface's name before an error's text.
fn on(redirect: &Redirect) -> impl FnOnce(io::Error) -> io::Error + use<> {
    doing(format!("interface {}", redirect.interface))
}

fn interfaces() -> io::Result<Vec<Interface>> {
    let remedy = "Allow the loader AF_NETLINK, under systemd in RestrictAddressFamilies=";
    netlink::interfaces().map_err(failing("listing the interfaces", remedy))
}

/// True if the kernel knows XDP_USE_SG. bind(2) checks its flags before it looks for the interface.
fn has_multi_buffer() -> io::Result<bool> {
    let nowhere = SocketAddrXdp::new(Flags::XDP_USE_SG, 0, 0);
    Ok(rustix::net::bind(xdp_socket()?, &nowhere) != Err(Errno::INVAL))
}

fn xdp_socket() -> io::Result<OwnedFd> {
    let remedy = "Give the loader CAP_NET_RAW, and use a kernel with CONFIG_XDP_SOCKETS";
    socket(AddressFamily::XDP, SocketType::RAW)
        .map_err(failing("creating an AF_XDP socket", remedy))
}

fn socket(family: AddressFamily, kind: SocketType) -> Result<OwnedFd, Errno> {
    rustix::net::socket_with(family, kind, SocketFlags::CLOEXEC, None)
}

fn bind(socket: &OwnedFd, flags: Flags, (index, queue): (u32, u32)) -> Result<(), Errno> {
    let address = SocketAddrXdp::new(flags | Flags::XDP_USE_NEED_WAKEUP, index, queue);
    let began = Instant::now();
    loop {
        match rustix::net::bind(socket, &address) {
            Err(Errno::BUSY) if began.elapsed() < BUSY_TIMEOUT => {
                std::thread::park_timeout(BUSY_RETRY);
            }
            bound => return bound,
        }
    }
}

/// Replaces the socket of a loader that has ended, and no other file.
fn listen(path: &Path) -> io::Result<UnixListener> {
    let is_socket = fs::symlink_metadata(path).is_ok_and(|file| file.file_type().is_socket());
    if is_socket && UnixStream::connect(path).is_err() {
        fs::remove_file(path)?;
    }
    let listener = socket(AddressFamily::UNIX, SocketType::STREAM)?;
    rustix::net::bind(&listener, &SocketAddrUnix::new(path)?)?;
    // Set the permissions before listening, so that no other user can connect in between.
    fs::set_permissions(path, Permissions::from_mode(0o660))?;
    rustix::net::listen(&listener, libc::SOMAXCONN)?;
    Ok(listener.into())
}
