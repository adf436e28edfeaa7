//! The loader's part of busy polling: a spinning thread of the node runs the driver's receive loop
//! (NAPI) of queue 0, and that queue raises no interrupts.
//!
//! Invariants: a card is polled only if all of the node's frames arrive in queue 0. A frame gets
//! its timestamp when its queue is polled, so polling would reorder the frames of different queues.
//! A queue is polled only while its interrupts are deferred, and deferred only while it is polled.
//! Limits: [`DEFERRAL`], [`BUDGET`]. Before Linux 6.13 only root can defer interrupts, and only for
//! a whole card.
//! Source: Linux, Documentation/networking/napi.rst.

use super::netlink::{Deferral, set_deferral};
use super::socket::{option, set_option};
use std::collections::BTreeMap;
use std::os::fd::{AsRawFd, OwnedFd};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// If the node stops polling, a timer polls in its place every 10 ms. After ten such polls
/// without a packet, the card interrupts again.
const DEFERRAL: Deferral = Deferral { empty_polls: 10, timeout_ns: 10_000_000 };
/// The most packets that one poll takes from the card.
const BUDGET: i32 = 64;

/// Whether a node polls a card.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BusyPoll {
    Off,
    /// If the card receives on one queue only.
    IfOneQueue,
    /// The operator has steered the node's ports to queue 0.
    Steered,
}

/// The NAPI instances whose interrupts the loader has deferred, each with its card's own setting.
#[derive(Clone, Default)]
pub struct DeferredInterrupts(Arc<Mutex<BTreeMap<u32, Deferral>>>);

impl DeferredInterrupts {
    /// Gives every card its interrupts back, and calls `end` before any can be deferred again.
    pub fn restore_all(&self, end: impl FnOnce()) {
        let deferred = self.lock();
        for (napi, own) in deferred.iter() {
            // It fails only if the card is gone.
            let _ = set_deferral(*napi, *own);
        }
        end();
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<u32, Deferral>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Queue 0 of a card, while a node has a socket for it.
pub(super) struct PolledQueue {
    socket: OwnedFd,
    interrupts: DeferredInterrupts,
    /// The id of the queue's NAPI instance; 0 until the socket has one.
    napi: u32,
    /// The link's count of changes when polling began.
    link_changes: Option<u32>,
}

/// How frames are noticed on a card.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Polling {
    pub(super) is_on: bool,
    /// Why orders wait for interrupts or timers, and the remedy, if an operator can cure that.
    pub(super) drawback: Option<String>,
}

impl PolledQueue {
    pub(super) fn new(socket: OwnedFd, interrupts: &DeferredInterrupts) -> Self {
        Self { socket, interrupts: interrupts.clone(), napi: 0, link_changes: None }
    }

    /// Switches polling on or off. `has_one_queue` says whether the card receives on queue 0 only.
    pub(super) fn update(&mut self, card: &str, wanted: BusyPoll, has_one_queue: bool) -> Polling {
        let own = own_deferral(card);
        if self.napi == 0 {
            // It stays 0 if the driver does not tell it. Before Linux 6.13, the first frame brings
            // it.
            self.napi = option(&self.socket, (libc::SOL_SOCKET, libc::SO_INCOMING_NAPI_ID)) as u32;
            // A loader that was killed may have left the interrupts deferred.
            if self.napi != 0 {
                let _ = set_deferral(self.napi, own);
            }
        }
        let is_wanted = wanted != BusyPoll::Off && self.napi != 0;
        let is_spread = is_wanted && wanted == BusyPoll::IfOneQueue && !has_one_queue;
        let may_poll = is_wanted && !is_spread;
        let card_defers = own.empty_polls > 0 && own.timeout_ns > 0;
        // A driver may replace its NAPI instances when the link changes. The socket would go on
        // polling the old one, and send nothing. Only Linux 6.13 tells, by refusing the deferral.
        let changes = number(card, "carrier_changes");
        let was_reset = self.link_changes.is_some_and(|before| before != changes);
        let is_on = self.defer(may_poll.then_some(own)) || may_poll && card_defers && !was_reset;
        if is_on {
            self.link_changes = Some(changes);
        }
        self.set_options(is_on);
        const KNOBS: &str = "card.defer_interrupts,card.flush_timeout";
        let drawback = if is_on {
            None
        } else if is_spread {
            Some(format!(
                "{card} receives on several queues, and polling would change the order of arrival. \
                 Run `gavel-tune apply --card {card}`, or `ethtool -X {card} equal 1`"
            ))
        } else if may_poll && was_reset {
            Some(format!("{card} is not polled since its link has changed. Restart the loader"))
        } else if may_poll {
            Some(format!(
                "{card} is not polled, because it does not defer its interrupts. Run `gavel-tune \
                 apply --card {card} --with {KNOBS}`"
            ))
        } else if card_defers {
            let us = own.timeout_ns / 1_000;
            Some(format!(
                "{card} defers its interrupts by {us} us, and is not polled. Leave out the knobs \
                 {KNOBS}, and run `gavel-tune revert` and `gavel-tune apply`"
            ))
        } else {
            None
        };
        Polling { is_on, drawback }
    }

    /// Defers the queue's interrupts, and notes the card's `own` setting. Without one, it restores
    /// the noted setting. True if they are deferred.
    fn defer(&self, own: Option<Deferral>) -> bool {
        let mut deferred = self.interrupts.lock();
        if let Some(own) = own
            && set_deferral(self.napi, DEFERRAL).is_ok()
        {
            deferred.insert(self.napi, own);
            return true;
        }
        if let Some(own) = deferred.remove(&self.napi) {
            // It fails only if the queue is gone.
            let _ = set_deferral(self.napi, own);
        }
        false
    }

    fn set_options(&self, is_on: bool) {
        // Before Linux 5.11 the kernel knows only the second. Polling then saves fewer interrupts.
        let set = |name, value: i32| {
            _ = set_option(self.socket.as_raw_fd(), (libc::SOL_SOCKET, name), &value)
        };
        set(libc::SO_PREFER_BUSY_POLL, is_on.into());
        if is_on {
            set(libc::SO_BUSY_POLL, 1);
            set(libc::SO_BUSY_POLL_BUDGET, BUDGET);
        }
    }
}

impl Drop for PolledQueue {
    fn drop(&mut self) {
        self.defer(None);
    }
}

/// What sysfs sets for all queues of the card.
fn own_deferral(card: &str) -> Deferral {
    let empty_polls = number(card, "napi_defer_hard_irqs");
    Deferral { empty_polls, timeout_ns: number(card, "gro_flush_timeout") }
}

/// The number in one of the card's files in sysfs; 0 if there is none.
fn number(card: &str, file: &str) -> u32 {
    let text = std::fs::read_to_string(format!("/sys/class/net/{card}/{file}"));
    text.ok().and_then(|text| text.trim().parse().ok()).unwrap_or(0)
}
