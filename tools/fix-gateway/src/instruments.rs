//! Keeps the gateway's list of instruments current, through a subscription at the primary.
//!
//! Invariants: the list is asked for again on every connection, so no change is missed. The
//! subscription uses the first free one of [`SESSION_IDS`] fixed session ids, so restarts leave no
//! unused sessions at the node. A cluster that is being upgraded refuses to tell the cause of an
//! auction, so it is asked again every [`STATUS_RETRY_NS`].
//! Limits: [`CHANGES_KEPT`].

use crate::gateway::{Gateway, Trouble};
use gavel_api::lock;
use gavel_client::{Client, ClientError, DisconnectReason, Event, Follow, NoticeBody};
use gavel_fix::Instruments;
use gavel_types::{
    AckRule, AuctionCause, EstablishmentRejectCode, InstrumentNotice, InstrumentStatus, Nanos,
    Product, SessionUuid, SymbolId,
};
use gavel_wire::server::SequencedBody;
use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;

/// Most instrument changes kept for FIX sessions to read: four per instrument of a full venue.
const CHANGES_KEPT: usize = 65_536;
const SESSION_IDS: u8 = 64;
const RETRY: Duration = Duration::from_millis(20);
const RETRY_AFTER_REFUSAL: Duration = Duration::from_secs(1);
const STATUS_RETRY_NS: u64 = 10_000_000_000;

/// An instrument's definition, and the status that came with it.
pub(crate) type Change = (InstrumentNotice, Option<InstrumentStatus>);

/// What the gateway last heard of each instrument, and whether it was in a volatility auction.
type Known = HashMap<SymbolId, (InstrumentNotice, Product, bool)>;

#[derive(Default)]
pub(crate) struct Listing {
    instruments: RwLock<Instruments>,
    /// The count of all instrument changes so far, and the last [`CHANGES_KEPT`] changes.
    changes: Mutex<(usize, VecDeque<Change>)>,
    is_complete: AtomicBool,
    pub(crate) has_primary: AtomicBool,
}

impl Listing {
    pub(crate) fn instruments(&self) -> RwLockReadGuard<'_, Instruments> {
        self.instruments.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_complete(&self) -> bool {
        self.is_complete.load(SeqCst)
    }

    /// The changes after the first `seen` ones. Sets `seen` to the number of all changes.
    pub(crate) fn changes(&self, seen: &mut usize) -> Vec<Change> {
        let (count, newest) = &*lock(&self.changes);
        let new = count.saturating_sub(std::mem::replace(seen, *count));
        newest.range(newest.len().saturating_sub(new)..).copied().collect()
    }

    fn insert(&self, (notice, status): Change, product: &Product) {
        let mut instruments = self.instruments.write().unwrap_or_else(PoisonError::into_inner);
        instruments.insert_with(notice, product);
        instruments.set_cause(notice.symbol, status.map_or(AuctionCause::None, |it| it.cause));
        drop(instruments);
        let (count, newest) = &mut *lock(&self.changes);
        if newest.len() == CHANGES_KEPT {
            newest.pop_front();
        }
        newest.push_back((notice, status));
        *count += 1;
    }
}

/// Follows the instruments for as long as the process runs.
pub(crate) fn follow(gateway: &Arc<Gateway>) {
    // Wait for the first copy of the reference data, because instruments have no names before the
    // venue is founded. A client also needs an address to begin with.
    while gateway.reference_data.version() == 0 || gateway.order_ports.addresses().is_empty() {
        std::thread::sleep(RETRY);
    }
    let mut known = HashMap::new();
    let mut trouble = Trouble::default();
    let mut nth = 0;
    await_keys(gateway, &mut trouble);
    loop {
        let mut session = SessionUuid::default();
        session.0[..8].copy_from_slice(&SessionUuid::GATEWAY);
        session.0[15] = nth;
        let ended = subscribe(gateway, session, &mut known, &mut trouble);
        gateway.listing.has_primary.store(false, SeqCst);
        match ended {
            Ok(()) => nth = (nth + 1) % SESSION_IDS,
            Err(why) => {
                trouble.begin(format!("The instruments cannot be read: {why}."));
                std::thread::sleep(RETRY_AFTER_REFUSAL);
            }
        }
        std::thread::sleep(RETRY);
    }
}

/// Warns the operator and waits, while the gateway has a key but the venue's authentication is off.
fn await_keys(gateway: &Gateway, trouble: &mut Trouble) {
    if gateway.has_unwanted_key() {
        // The first copy of the reference data may be a stale one.
        gateway.reference_data.confirm(crate::reference_data::CONFIRM_WAIT);
    }
    while gateway.has_unwanted_key() {
        let what = "The venue has no keys, so it takes no credentials. Remove `key`, or add it \
                    with `gavel venue key add`.";
        trouble.begin(what.into());
        std::thread::sleep(RETRY);
    }
}

/// Keeps the instruments current through `session` until that fails. `Ok` means that the caller
/// should try another session id, usually because another gateway uses this one.
fn subscribe(
    gateway: &Gateway,
    session: SessionUuid,
    known: &mut Known,
    trouble: &mut Trouble,
) -> Result<(), String> {
    let listing = &gateway.listing;
    let mut client = Client::connect_following(gateway.client_config(session), Follow::Any)
        .map_err(|it| it.to_string())?;
    client.require_ack(AckRule::Quorum);
    client.share_session();
    let mut lost_at = gateway.now().mono;
    let mut seen = crate::gateway::SeenChanges::default();
    let mut status = None;
    let mut retry_at = None;
    loop {
        gateway.update_client(&mut client, &mut seen);
        let mut is_new = false;
        let mut is_taken = false;
        let mut is_refused = false;
        let polled = client.poll(&mut |event| match event {
            Event::Established(_) => is_new = true,
            Event::Disconnected(DisconnectReason::AlreadyEstablished) => is_taken = true,
            Event::RolledBack { .. } => is_taken = true,
            Event::Report(it) => is_refused |= matches!(it.body, SequencedBody::BusinessReject(_)),
            _ => {}
        });
        let foreign = DisconnectReason::EstablishmentRejected(EstablishmentRejectCode::Credentials);
        match polled {
            Err(why) if why != ClientError::Fatal(foreign) => {
                return Err(crate::link::explain(why));
            }
            Ok(_) if !is_taken => {}
            _ => return Ok(()),
        }
        let now = gateway.now().mono;
        let all = gavel_client::Instruments::all(1).subscribe();
        let is_due = retry_at.take_if(|at| is_new || *at <= now).is_some();
        if (is_new || is_due) && client.submit(&all.with_status().message()).is_ok() {
            gateway.order_ports.note_primary(client.address());
            client.flush();
        } else if is_refused && retry_at.is_none() && client.submit(&all.message()).is_ok() {
            retry_at = Some(Nanos(now.0 + STATUS_RETRY_NS));
            client.flush();
        }
        while let Some(notice) = client.take_notice() {
            let product = notice.product;
            match notice.body {
                NoticeBody::Status(new) => status = Some(new),
                NoticeBody::Instrument(new) => {
                    let status = status.take().filter(|it| it.symbol == new.symbol);
                    let is_volatile = status.is_some_and(|it| it.cause == AuctionCause::Volatility);
                    let heard = (new, product, is_volatile);
                    if known.insert(new.symbol, heard) != Some(heard) {
                        gateway.market.change(|it| it.on_redefined(&listing.instruments(), &new));
                        listing.insert((new, status), &product);
                    }
                }
                NoticeBody::InstrumentsEnd(_) => listing.is_complete.store(true, SeqCst),
                _ => {}
            }
        }
        listing.has_primary.store(client.is_established(), SeqCst);
        if client.is_established() {
            lost_at = gateway.now().mono;
            trouble.end("The primary is reached.");
        } else if gateway.now().mono.since(lost_at) > 2_000_000_000 {
            trouble.begin("No primary is reached. Check `nodes`, `key` and `gavel status`.".into());
        }
        client.wait(Duration::MAX).map_err(|why| why.to_string())?;
    }
}
