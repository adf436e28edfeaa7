//! A client's life: opening, taking events, waiting, rollbacks, checkpoints and closing.

use crate::config::gavel_config;
use crate::event::{GAVEL_EVENT_FINISHED, gavel_event};
use crate::event_conversion::Current;
use crate::pointers::{self, Text, Versioned, required};
use crate::status::{
    GAVEL_ERROR_STATE, GAVEL_ERROR_UNANSWERED, Handle, ended, fail, gavel_status, guard, system,
    with,
};
use ::gavel_client::{Checkpoint, Client};
use gavel_types::SessionUuid;
use std::ffi::{c_char, c_int};
use std::mem::MaybeUninit;
use std::time::Duration;

/// The client of one session.
pub struct gavel_client {
    pub(crate) client: Client,
    session: SessionUuid,
    /// An allocation of its own, because the program reads the event while it uses the client.
    current: Box<Current>,
    /// The venue has confirmed the end of the flow, and the program was not told yet.
    is_finishing: bool,
    /// The process that has opened the client. A child of `fork` shares its socket.
    process: u32,
    is_poisoned: bool,
}

impl Handle for gavel_client {
    #[inline(always)]
    fn is_poisoned(&mut self) -> &mut bool {
        &mut self.is_poisoned
    }
}

/// A session's position. Store its bytes as they are.
#[repr(C)]
pub struct gavel_checkpoint {
    pub bytes: [u8; 32],
}

const _: () = assert!(size_of::<gavel_checkpoint>() == Checkpoint::BYTES);

/// What a client is doing. Begin with GAVEL_INIT(gavel_state).
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_state {
    pub size: u32,
    /// The socket of the session, for socket options; -1 without one. It changes in a failover.
    /// The library owns it.
    pub socket: c_int,
    pub session: [u8; 16],
    /// The requests that wait for their answers.
    pub in_flight: u64,
    /// The requests that the client would take now.
    pub room: u64,
    /// The reports that are known to exist, and have not arrived yet.
    pub missing: u64,
    /// The node that the client is connected to, or has tried last.
    pub address: [c_char; 64],
    pub is_established: u8,
    /// A rollback waits for gavel_client_confirm_rollback.
    pub is_rolled_back: u8,
    /// The venue has confirmed gavel_client_finish.
    pub is_finished: u8,
    pub reserved: [u8; 5],
    /// The venue's fingerprint, as 64 hex digits; empty in plain text, and without a connection.
    pub fingerprint: [c_char; 72],
}

// SAFETY: it begins with its size, and has only integers, without padding.
unsafe impl Versioned for gavel_state {}

/// Makes a client and allocates its memory. It may block to resolve names and to read the key.
/// gavel_client_next then connects. The caller owns *client, which is null after an error, and
/// frees it with gavel_client_close.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_open(
    config: *const gavel_config,
    client: Option<&mut MaybeUninit<*mut gavel_client>>,
) -> gavel_status {
    guard(|| {
        let out = required(client, "client")?.write(std::ptr::null_mut());
        // SAFETY: the caller passes null or a configuration.
        let config = unsafe { pointers::read(config, |config| Ok(*config)) }?;
        // SAFETY: the caller guarantees the configuration's pointers.
        let (client, session) = unsafe { config.connect() }?;
        let current = Box::new(Current::new());
        *out = Box::into_raw(Box::new(gavel_client {
            client,
            session,
            current,
            is_finishing: false,
            process: std::process::id(),
            is_poisoned: false,
        }));
        Ok(())
    })
}

/// Waits up to a second for outstanding answers and up to another for the logout, drops all
/// events, and frees the client whatever the status is. Null is allowed. In a child of fork it only
/// frees the client, so that the parent keeps its session.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_close(client: Option<Box<gavel_client>>) -> gavel_status {
    guard(|| {
        let own = client.filter(|it| !it.is_poisoned && it.process == std::process::id());
        match own.map_or(0, |handle| handle.client.close_and_count()) {
            0 => Ok(()),
            count => Err(fail(
                GAVEL_ERROR_UNANSWERED,
                format_args!("the client is closed, and has no answer to {count} of its requests"),
            )),
        }
    })
}

/// Gives the next event, or null if there is none now. It never blocks. When no event is queued,
/// it also connects, reads, and sends requests and heartbeats, so call it several times in each
/// keep-alive interval. The library owns *event and all that it points to. They last until the
/// client's next gavel_client_next or gavel_client_close, so a program can send meanwhile.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_next(
    client: Option<&mut gavel_client>,
    event: Option<&mut MaybeUninit<*const gavel_event>>,
) -> gavel_status {
    let event = event.map(|event| event.write(std::ptr::null()));
    with(client, |handle| {
        let event = event.ok_or_else(|| crate::status::null("event"))?;
        while let Some(update) = handle.client.next_update().map_err(ended)? {
            let taken = handle.current.set(update);
            if taken.kind != GAVEL_EVENT_FINISHED {
                *event = taken;
                return Ok(());
            }
            // The venue's confirmation may overtake reports, so its event waits for them.
            handle.is_finishing = true;
        }
        if handle.is_finishing && handle.client.is_finished() {
            handle.is_finishing = false;
            *event = handle.current.set_finished();
        }
        Ok(())
    })
}

/// Sends the queued requests, as far as the socket takes them without blocking.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_flush(client: Option<&mut gavel_client>) -> gavel_status {
    with(client, |handle| {
        handle.client.flush();
        Ok(())
    })
}

/// Sends the queued requests, and blocks until gavel_client_next is due, at most for timeout_ns.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_wait(
    client: Option<&mut gavel_client>,
    timeout_ns: u64,
) -> gavel_status {
    with(client, |handle| {
        handle.client.flush();
        handle.client.wait(Duration::from_nanos(timeout_ns)).map_err(system)
    })
}

/// Gives a descriptor for the program's own event loop. It becomes readable when
/// gavel_client_next is due, and stays the same through failovers. The library owns it.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_descriptor(
    client: Option<&mut gavel_client>,
    descriptor: Option<&mut MaybeUninit<c_int>>,
) -> gavel_status {
    with(client, |handle| {
        required(descriptor, "descriptor")?.write(handle.client.descriptor());
        Ok(())
    })
}

/// Call this before each wait on the descriptor. It sends the queued requests, resets the
/// descriptor, and says how long the program may wait before it calls gavel_client_next.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_prepare_wait(
    client: Option<&mut gavel_client>,
    timeout_ns: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    with(client, |handle| {
        let out = required(timeout_ns, "timeout_ns")?;
        out.write(handle.client.prepare_wait().map_err(system)?.as_nanos() as u64);
        Ok(())
    })
}

/// Fills the caller's struct. The state may be ahead of the events that are still queued.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_state(
    client: Option<&mut gavel_client>,
    state: *mut gavel_state,
) -> gavel_status {
    with(client, |gavel_client { client, session, .. }| {
        let now = gavel_state {
            size: 0,
            socket: client.socket().unwrap_or(-1),
            session: session.0,
            in_flight: client.in_flight() as u64,
            room: client.room() as u64,
            missing: client.missing(),
            address: client.address().map_or([0; _], Text::array),
            is_established: client.is_established().into(),
            is_rolled_back: client.is_rolled_back().into(),
            is_finished: client.is_finished().into(),
            reserved: [0; _],
            fingerprint: client.venue().map_or([0; _], Text::array),
        };
        // SAFETY: the caller passes null or a struct with its size.
        unsafe { pointers::write(state, &now) }
    })
}

/// Gives the position after the last event that the program has taken, for gavel_config.resume.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_checkpoint(
    client: Option<&mut gavel_client>,
    checkpoint: Option<&mut MaybeUninit<gavel_checkpoint>>,
) -> gavel_status {
    with(client, |handle| {
        let bytes = handle.client.checkpoint().to_bytes();
        required(checkpoint, "checkpoint")?.write(gavel_checkpoint { bytes });
        Ok(())
    })
}

/// Accepts the loss that GAVEL_EVENT_ROLLED_BACK has described. The client then connects again.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_confirm_rollback(client: Option<&mut gavel_client>) -> gavel_status {
    with(client, |handle| {
        // The client knows of a rollback before the program has taken its event.
        if !std::mem::take(&mut handle.current.has_rollback) || !handle.client.is_rolled_back() {
            return Err(fail(GAVEL_ERROR_STATE, "no rollback waits for its confirmation"));
        }
        handle.client.confirm_rollback();
        Ok(())
    })
}

/// Tells the venue that no request follows, so that it may forget the session once its orders
/// have ended. GAVEL_EVENT_FINISHED follows the reports of all requests. Live orders stay.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_client_finish(client: Option<&mut gavel_client>) -> gavel_status {
    with(client, |handle| {
        handle.client.finish();
        Ok(())
    })
}
