//! The thread that stores the replicator's roster, and gives the peer network its addresses.
//!
//! Invariants: the replicator is told that a roster is stored only once it is durable.
//! Limits: [`POLL`], [`RETRY`].

use super::peer_network_maintenance::OrderAddresses;
use super::status_document;
use crate::events::event;
use gavel_history::data_directory::members_file::{NAME, write};
use gavel_io::peers::{AddressBook, PeerNet};
use gavel_io::thread_wakeup::{self, Unparker};
use gavel_replication::{Roster, RosterEnds, RosterUpdate};
use std::path::Path;
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;
use std::{io, thread};

/// The interval at which lookups of host names are polled. An update wakes the thread.
const POLL: Duration = Duration::from_millis(100);

/// The pause before a failed update is retried.
const RETRY: Duration = Duration::from_secs(5);

/// Starts the thread, and returns its waker. `stored` is the roster that the node started with.
pub(super) fn start(
    data: &Path,
    mut stored: Roster,
    mut ends: RosterEnds,
    peers: &PeerNet,
) -> io::Result<Waker> {
    let data = data.to_owned();
    let book = peers.address_book();
    let mut orders = OrderAddresses::new(peers);
    let mut pending = None;
    let unparker = Arc::<Unparker>::default();
    let waker = unparker.waker();
    let run = move || {
        unparker.register();
        loop {
            orders.refresh(&stored, &mut ends.resolved);
            thread::park_timeout(POLL);
            pending = std::iter::from_fn(|| ends.updates.pop()).last().or(pending);
            let Some(update) = pending.as_ref().filter(|_| ends.stored.has_room(1)) else {
                continue;
            };
            if let Err(error) = apply(&data, &stored, update, &book) {
                let path = data.join(NAME);
                event!(MembersUnsaved, "updating {}: {error}; trying again", path.display());
                thread::park_timeout(RETRY);
                continue;
            }
            stored = update.roster;
            pending = None;
            ends.stored.push(stored.version);
            thread_wakeup::ring();
        }
    };
    thread::Builder::new().name("gavel-members".into()).spawn(run).map(|_| waker)
}

fn apply(data: &Path, old: &Roster, update: &RosterUpdate, book: &AddressBook) -> io::Result<()> {
    let RosterUpdate { roster, dialled } = update;
    book.update(|node| roster.entry(node).filter(|_| dialled.has(node)).map(|it| it.address))?;
    if roster.version != old.version {
        write(data, roster)?;
    }
    for entry in roster.entries().filter(|entry| old.entry(entry.node) != Some(entry)) {
        event!(MembersChanged, "members changed: {}", status_document::member(entry));
    }
    Ok(())
}
