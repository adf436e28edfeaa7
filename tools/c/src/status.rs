//! Statuses, the text of the last error, and the barrier that turns a panic into a status.

use crate::pointers::Text;
use gavel_client::{ClientError, SubmitError};
use std::any::Any;
use std::cell::Cell;
use std::ffi::c_char;
use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The version of this interface. It rises when a function, a field or a code is added.
pub const GAVEL_API_VERSION: u32 = 2;

/// GAVEL_OK, or one of the negative GAVEL_ERROR_ codes.
pub type gavel_status = i32;

pub const GAVEL_OK: gavel_status = 0;
/// A pointer is null, or a value is not one of its type. Nothing was done.
pub const GAVEL_ERROR_ARGUMENT: gavel_status = -1;
/// Too many requests wait for their answers. Take events, and try again.
pub const GAVEL_ERROR_FULL: gavel_status = -2;
/// The session has never been established. Wait for GAVEL_EVENT_ESTABLISHED.
pub const GAVEL_ERROR_NOT_ESTABLISHED: gavel_status = -3;
/// The client takes no request: from a rollback until it is established again, or for good.
pub const GAVEL_ERROR_HALTED: gavel_status = -4;
/// The call does not fit the client's state, such as a request after gavel_client_finish.
pub const GAVEL_ERROR_STATE: gavel_status = -5;
/// The venue has refused or forgotten the session, or the feed cannot be followed. Close it.
pub const GAVEL_ERROR_FATAL: gavel_status = -6;
/// No session could be established for give_up_after_ms. The client sends nothing more.
pub const GAVEL_ERROR_GAVE_UP: gavel_status = -7;
/// A name cannot be resolved, a key file cannot be read, or the system has refused a resource.
pub const GAVEL_ERROR_SYSTEM: gavel_status = -8;
/// The program was built with a newer header, and needs a newer library.
pub const GAVEL_ERROR_LIBRARY_TOO_OLD: gavel_status = -9;
/// A bug in the library. The handle returns this status from now on, and can only be closed.
pub const GAVEL_ERROR_INTERNAL: gavel_status = -10;
/// The client was closed before all requests were answered. The venue may lack those.
pub const GAVEL_ERROR_UNANSWERED: gavel_status = -11;

/// The size of an error's text, with its terminating zero. A longer text is cut.
pub(crate) const ERROR_BYTES: usize = 1_024;

thread_local! {
    static LAST_ERROR: Cell<[c_char; ERROR_BYTES]> = const { Cell::new([0; ERROR_BYTES]) };
}

pub(crate) type Outcome<T = ()> = Result<T, gavel_status>;

/// Explains the last error of the calling thread. The library owns the text, which is never null
/// and lasts until the thread's next error.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_last_error() -> *const c_char {
    LAST_ERROR.with(|text| text.as_ptr().cast_const().cast())
}

/// The release of Gavel that the library belongs to. The library owns the text, which lasts.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_version() -> *const c_char {
    concat!(env!("CARGO_PKG_VERSION"), "\0").as_ptr().cast()
}

/// Records an error's text without allocating, and returns its status.
#[cold]
#[inline(never)]
pub(crate) fn fail(status: gavel_status, why: impl Display) -> gavel_status {
    LAST_ERROR.set(Text::array(why));
    status
}

#[cold]
#[inline(never)]
pub(crate) fn null(name: &str) -> gavel_status {
    fail(GAVEL_ERROR_ARGUMENT, format_args!("{name} is null"))
}

#[cold]
#[inline(never)]
pub(crate) fn invalid(field: &str, value: impl Display) -> gavel_status {
    fail(GAVEL_ERROR_ARGUMENT, format_args!("{field} cannot be {value}"))
}

#[cold]
pub(crate) fn system(error: impl Display) -> gavel_status {
    fail(GAVEL_ERROR_SYSTEM, error)
}

#[cold]
pub(crate) fn refused(error: SubmitError) -> gavel_status {
    let status = match error {
        SubmitError::Full => GAVEL_ERROR_FULL,
        SubmitError::NotEstablished => GAVEL_ERROR_NOT_ESTABLISHED,
        SubmitError::Halted => GAVEL_ERROR_HALTED,
        SubmitError::Finished => GAVEL_ERROR_STATE,
        SubmitError::NotAMessage => GAVEL_ERROR_ARGUMENT,
    };
    fail(status, error)
}

#[cold]
pub(crate) fn ended(error: ClientError) -> gavel_status {
    match error {
        ClientError::Fatal(_) => fail(GAVEL_ERROR_FATAL, error),
        ClientError::GaveUp { .. } => fail(GAVEL_ERROR_GAVE_UP, error),
    }
}

/// Runs a call, and turns a panic into a status.
#[inline(always)]
pub(crate) fn guard(call: impl FnOnce() -> Outcome) -> gavel_status {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(Ok(())) => GAVEL_OK,
        Ok(Err(status)) => status,
        Err(payload) => panicked(payload),
    }
}

#[cold]
fn panicked(payload: Box<dyn Any + Send>) -> gavel_status {
    let formatted = payload.downcast_ref::<String>().map(String::as_str);
    let what = formatted.or(payload.downcast_ref::<&str>().copied()).unwrap_or("no message");
    fail(GAVEL_ERROR_INTERNAL, format_args!("a bug in the library: {what}"))
}

/// What a C program holds by a pointer.
pub(crate) trait Handle {
    /// Set once a panic may have left the handle half changed.
    fn is_poisoned(&mut self) -> &mut bool;
}

/// As [`guard`], for a call that uses a handle. After a panic, no call runs on that handle.
#[inline(always)]
pub(crate) fn with<H: Handle>(
    handle: Option<&mut H>,
    call: impl FnOnce(&mut H) -> Outcome,
) -> gavel_status {
    let Some(handle) = handle else { return null("the handle") };
    if *handle.is_poisoned() {
        return fail(GAVEL_ERROR_INTERNAL, "an earlier call met a bug: close this handle");
    }
    match catch_unwind(AssertUnwindSafe(|| call(handle))) {
        Ok(Ok(())) => GAVEL_OK,
        Ok(Err(status)) => status,
        Err(payload) => {
            *handle.is_poisoned() = true;
            panicked(payload)
        }
    }
}
