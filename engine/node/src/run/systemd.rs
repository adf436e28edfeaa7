//! What the node tells systemd: ready, alive, stopping.
//!
//! Inputs -> outputs: the stages of a node and its tiles' progress -> datagrams to `NOTIFY_SOCKET`.
//! Invariants: while the node serves, the watchdog is fed only if every tile has run since the last
//! time. Without the variable nothing is sent.
//! Limits: [`RECOVERY_MAX`].
//! Source: `sd_notify(3)`.

use super::agent_thread::Running;
use super::stall_detector::Stalls;
use crate::cluster::replicator_handle::ReplicatorHandle;
use crate::events::event;
use sd_notify::NotifyState;
use std::net::SocketAddr;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

/// Longest recovery during which the watchdog is fed: the unit's `TimeoutStartSec`.
const RECOVERY_MAX: Duration = Duration::from_secs(15 * 60);
/// How many times the watchdog is fed within its timeout.
const FEEDS_PER_TIMEOUT: u32 = 4;

/// The node's side of the service manager.
pub(crate) struct Supervisor {
    /// Time between two feeds, if there is a watchdog.
    interval: Option<Duration>,
    /// Dropping it ends the thread that feeds during recovery.
    recovering: Option<mpsc::Sender<()>>,
    fed: Instant,
    /// Each tile's count of rounds at the last feed.
    rounds: Vec<u32>,
    is_stall_logged: bool,
    stalls: Stalls,
}

impl Supervisor {
    /// Call before recovery. A member that re-executes itself recovers with the watchdog already
    /// running, so a thread feeds it meanwhile.
    pub(crate) fn start() -> std::io::Result<Self> {
        notify(&[NotifyState::Status("recovering")]);
        let interval = sd_notify::watchdog_enabled().map(|timeout| timeout / FEEDS_PER_TIMEOUT);
        let began = Instant::now();
        let (recovering, recovered) = mpsc::channel();
        if let Some(interval) = interval {
            notify(&[NotifyState::Watchdog]);
            std::thread::Builder::new().name("gavel-watchdog".into()).spawn(move || {
                while recovered.recv_timeout(interval) == Err(RecvTimeoutError::Timeout)
                    && began.elapsed() < RECOVERY_MAX
                {
                    notify(&[NotifyState::Watchdog]);
                }
            })?;
        }
        let recovering = Some(recovering);
        Ok(Self {
            interval,
            recovering,
            fed: began,
            rounds: Vec::new(),
            is_stall_logged: false,
            stalls: Stalls::default(),
        })
    }

    /// Tells systemd that the node is ready for clients.
    pub(crate) fn ready(&mut self, address: SocketAddr) {
        self.recovering = None;
        notify(&[NotifyState::Ready, NotifyState::Status(&format!("orders on {address}"))]);
    }

    /// Feeds the watchdog, and tells a member's replicator of a stalled tile.
    pub(super) fn poll(&mut self, tiles: &[Running], replicator: Option<&ReplicatorHandle>) {
        self.feed(tiles);
        if self.stalls.poll(tiles.iter().map(Running::rounds)) {
            replicator.inspect(|replicator| replicator.report_stall());
        }
    }

    /// Feeds the watchdog if that is due and no tile is stalled.
    fn feed(&mut self, tiles: &[Running]) {
        let waited = self.fed.elapsed();
        let Some(interval) = self.interval.filter(|interval| waited >= *interval) else { return };
        match tiles.iter().zip(&self.rounds).find(|(tile, before)| tile.rounds() == **before) {
            None => {
                notify(&[NotifyState::Watchdog]);
                self.rounds = tiles.iter().map(Running::rounds).collect();
                self.fed = Instant::now();
                self.is_stall_logged = false;
            }
            Some((tile, _)) if !self.is_stall_logged && waited >= 2 * interval => {
                self.is_stall_logged = true;
                event!(
                    Stalled,
                    "tile {:?} has not run for {waited:.1?}; the watchdog restarts the node unless \
                     it resumes",
                    tile.name
                );
            }
            Some(_) => {}
        }
    }

    /// Tells systemd that an orderly shutdown has begun.
    pub(crate) fn stopping(&self) {
        notify(&[NotifyState::Stopping, NotifyState::Status("stopping")]);
    }
}

/// Shows in `systemctl status` why the node exits.
pub(crate) fn failed(why: &str) {
    notify(&[NotifyState::Status(&gavel_text::printable(why))]);
}

fn notify(state: &[NotifyState<'_>]) {
    // If the notification is lost, systemd acts on its own timeouts.
    let _ = sd_notify::notify(state);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::agent_schedule::AnySchedule;
    use gavel_config::{Idle, Tile, TileCpu};
    use gavel_contract::{Agent, Now};
    use gavel_io::clock::SystemClock;
    use std::sync::Arc;
    use std::sync::atomic::AtomicBool;

    /// Blocks its tile until the sender is dropped.
    struct Stuck(mpsc::Receiver<()>);

    impl Agent for Stuck {
        fn name(&self) -> &'static str {
            "stuck"
        }

        fn duty_cycle(&mut self, _: Now) -> usize {
            usize::from(self.0.recv().is_err())
        }
    }

    #[test]
    fn a_stalled_tile_starves_the_watchdog_until_it_runs_again() {
        let (release, stuck) = mpsc::channel();
        let tile = Tile { name: "hot".into(), agents: vec![], cpu: TileCpu::Any, idle: Idle::Park };
        let (clock, stop) = (SystemClock::new(), Arc::new(AtomicBool::new(false)));
        let tile = crate::run::agent_thread::start(
            (&tile, None),
            Box::new(AnySchedule { feed: Some(Box::new(Stuck(stuck))), ..Default::default() }),
            clock,
            Arc::clone(&stop),
            crate::run::idle_strategy::Idler::new(tile.idle, None),
            drop,
        );
        let tiles = [tile.unwrap()];
        let mut supervisor =
            Supervisor { interval: Some(Duration::ZERO), ..Supervisor::start().unwrap() };
        supervisor.feed(&tiles);
        let fed = supervisor.fed;
        supervisor.feed(&tiles);
        assert!(supervisor.fed == fed && supervisor.is_stall_logged);
        drop(release);
        while supervisor.fed == fed {
            assert!(fed.elapsed() < Duration::from_secs(60), "the watchdog is fed again");
            supervisor.feed(&tiles);
        }
        stop.store(true, std::sync::atomic::Ordering::Release);
    }
}
