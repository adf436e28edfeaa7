//! The main thread of every kind of node: signals, the loop that serves, and the stop.
//!
//! Invariants: the ready file exists only while the node serves.

use super::archiving::Archiving;
use super::background_agent_thread::AfterWork::{WakeTile, Yield};
use super::clock_and_disk_monitor::Watch;
use super::signals::{Signal, Signals};
use super::systemd::Supervisor;
use super::{agent_thread, background_agent_thread, lifecycle_messages};
use crate::admin::Service;
use crate::cluster::log_repair;
use crate::cluster::start_member::{Member, join_rehearsal};
use crate::events;
use crate::exit::{self, Failure, no_thread};
use crate::observe::duty_probes::shadow::WatchedShadow;
use crate::observe::reload_result;
use crate::start::ready_file::ReadyFile;
use crate::start::{Start, config_warnings};
use gavel_contract::{Agent, Clock};
use gavel_history::data_directory::closed_venue_marker;
use gavel_io::clock::SystemClock;
use gavel_io::close_sockets_on_kill::MemoryHolder;
use gavel_io::cpu;
use gavel_io::thread_wakeup::{self, Unparker};
use gavel_pipeline::Handles;
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The state that the main thread keeps from the node's start to its exit.
pub(super) struct Life<'a> {
    pub(super) start: &'a Start,
    pub(super) clock: SystemClock,
    /// Set to end the threads of all agents.
    pub(super) stop: Arc<AtomicBool>,
    /// Wakes the shadow's thread.
    pub(super) shadow: Arc<Unparker>,
    pub(super) signals: Signals,
    supervisor: Supervisor,
}

/// The parts of a running node that the main thread uses while the node serves.
pub(super) struct Serving<'a> {
    pub(super) address: SocketAddr,
    pub(super) ready: &'a ReadyFile,
    pub(super) tiles: &'a [agent_thread::Running],
    pub(super) handles: &'a mut Handles,
    pub(super) member: Option<&'a mut Member>,
    pub(super) admin: Option<&'a Service>,
    pub(super) watch: Watch,
    pub(super) archive: Option<&'a mut Archiving>,
    /// Reads the node's reloadable files again.
    pub(super) reload: &'a dyn Fn(),
}

impl<'a> Life<'a> {
    /// Installs the signal handlers first, so that no signal is lost during recovery.
    pub(super) fn begin(start: &'a Start) -> Result<Self, Failure> {
        let signals = Signals::install().map_err(no_thread)?;
        let supervisor = Supervisor::start().map_err(no_thread)?;
        config_warnings::log(start);
        let (stop, shadow) = Default::default();
        Ok(Self { start, clock: SystemClock::new(), stop, shadow, signals, supervisor })
    }

    /// Reports the node as ready, starts its background agents, and serves until a signal asks for
    /// a stop. A member that must rebuild its state restarts the process instead.
    pub(super) fn serve(
        &mut self,
        shadow: impl Agent + Send + 'static,
        mut node: Serving<'_>,
    ) -> Result<(), Failure> {
        node.ready.publish(node.address).map_err(Failure::usage)?;
        self.supervisor.ready(node.address);
        let clock = &self.clock;
        let stop = &self.stop;
        let shadow = WatchedShadow(shadow, Arc::clone(&node.watch.diagnosis));
        let unparker = Arc::clone(&self.shadow);
        background_agent_thread::start(shadow, Yield, unparker, clock.clone(), Arc::clone(stop))
            .map_err(no_thread)?;
        if let Some((supplier, unparker)) = node.member.as_mut().and_then(|it| it.supplier.take()) {
            let stop = Arc::clone(stop);
            background_agent_thread::start(supplier, WakeTile, unparker, clock.clone(), stop)
                .map_err(no_thread)?;
        }
        node.archive.as_mut().map_or(Ok(()), |archive| archive.start(clock))?;
        let log = &node.handles.recovered;
        let is_damaged = log.damaged.is_some() || log.point().is_unsure();
        let repair = |it: &Member| log_repair::start(&self.start.settings, &it.control, is_damaged);
        let can_repair = node.member.as_deref().map(repair).transpose().map_err(no_thread)?;
        let recovered = log.last.index;
        let mut has_marker = self.start.settings.plan.is_recovered;
        loop {
            let signal = self.signals.wait(Watch::EVERY);
            match signal {
                Some(Signal::Snapshot) => {
                    node.handles.snapshot_asked.add(1);
                    self.shadow.unpark();
                }
                Some(Signal::Reload) => reload_result::run(node.reload),
                Some(Signal::Pause) => lifecycle_messages::pause_ignored(),
                Some(Signal::Stop) | None => {}
            }
            // Poll before a stop too, so that a very recent clock step is saved for the next start.
            self.supervisor.poll(node.tiles, node.member.as_ref().map(|member| &*member.control));
            node.watch.poll(node.handles, clock.now(), node.admin);
            node.archive.iter_mut().for_each(|archive| archive.poll(&node.watch.diagnosis));
            if has_marker && node.handles.commit.read().index > recovered {
                closed_venue_marker::remove(&self.start.settings.data_dir);
                has_marker = false;
            }
            if signal == Some(Signal::Stop) {
                break;
            }
            let Some(member) = &mut node.member else { continue };
            let cause = member.must_restart.cause();
            let joins = node.handles.durable.read().index.0 == 0
                && join_rehearsal(&self.start.settings.data_dir).map_err(Failure::directory)?;
            let repairs = can_repair.as_ref().is_some_and(|it| it.load(Ordering::Acquire));
            if joins || repairs || cause.is_some() {
                node.ready.remove();
                cause.into_iter().for_each(lifecycle_messages::restarting);
                events::finish();
                return Err(reexec(member.memory.take(), &self.start.cpus));
            }
        }
        node.ready.remove();
        self.supervisor.stopping();
        node.watch.diagnosis.note(|facts| facts.is_stopping = true);
        Ok(())
    }

    /// Ends the threads of all agents, and waits for the tiles.
    pub(super) fn end(&self, tiles: Vec<agent_thread::Running>) {
        self.stop.store(true, Ordering::Release);
        thread_wakeup::ring();
        tiles.into_iter().for_each(agent_thread::Running::join);
        crate::poison::applied_high_water_mark::note(&self.start.settings.data_dir);
    }
}

/// Restarts this process with exec, which keeps its pid: state can be rebuilt only by recovery.
/// Returns only if exec fails.
pub(super) fn reexec(memory: Option<MemoryHolder>, cpus: &[usize]) -> Failure {
    // End the helper process that would keep the old memory allocated: the new start needs it.
    drop(memory);
    gavel_io::signals::ignore_requests();
    let mut args = std::env::args_os();
    let name = args.next().unwrap_or_default();
    // exec keeps this thread's affinity, and the next start needs the tiles' CPUs too. If this call
    // fails, the next start reports the missing CPUs.
    let _ = cpu::confine_current(cpus);
    let binary = match std::env::current_exe() {
        Ok(path) if path.exists() => path,
        // An upgrade has replaced the binary. Run the old one: only an operator's restart may
        // change the version.
        Ok(_) => "/proc/self/exe".into(),
        Err(_) => name.clone().into(),
    };
    let error = Command::new(binary).arg0(name).args(args).exec();
    Failure::new(exit::RECOVERY, format!("the node cannot restart itself: {error}"))
}
