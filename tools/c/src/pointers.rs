//! Reads and writes the caller's memory: structs that begin with their size, and texts.

use crate::status::{GAVEL_ERROR_ARGUMENT, GAVEL_ERROR_LIBRARY_TOO_OLD, Outcome};
use crate::status::{fail, invalid, null};
use std::ffi::{CStr, c_char};
use std::fmt::{self, Display, Write};
use std::mem::MaybeUninit;

/// A struct's size is a multiple of this, so a shorter version never ends within a field.
const SIZE_STEP: usize = 8;
/// No struct will grow beyond this. A larger size is an uninitialised one.
const SIZE_MAX: usize = 4_096;

/// Where the caller wants a result, or null.
pub(crate) type Out<'a, T> = Option<&'a mut MaybeUninit<T>>;

/// A struct whose first field is its size in the caller's header.
///
/// # Safety
/// The type begins with a `u32`, has no padding, and any bytes are a value of it.
pub(crate) unsafe trait Versioned: Copy {}

/// Lends the caller's struct to `call`. Fields that the caller's header lacks are 0.
///
/// # Safety
/// `from` is null, or points to as many bytes as its first field says.
#[inline(always)]
pub(crate) unsafe fn read<T: Versioned, R>(
    from: *const T,
    call: impl FnOnce(&T) -> Outcome<R>,
) -> Outcome<R> {
    // SAFETY: the caller's guarantee covers the first field.
    let size = unsafe { size_at(from) }?;
    let mut copy = MaybeUninit::uninit();
    let value = if size == size_of::<T>() {
        // SAFETY: the caller guarantees that many bytes.
        unsafe { &*from }
    } else {
        // SAFETY: as above.
        unsafe { resize(from, size, &mut copy) }?
    };
    call(value)
}

#[inline(always)]
unsafe fn size_at<T: Versioned>(at: *const T) -> Outcome<usize> {
    // SAFETY: the callers pass null, or a struct that begins with its size.
    let size = unsafe { at.cast::<u32>().as_ref() };
    size.map(|size| *size as usize).ok_or_else(|| null("the struct"))
}

fn check_size(size: usize) -> Outcome {
    if size.is_multiple_of(SIZE_STEP) && (SIZE_STEP..=SIZE_MAX).contains(&size) {
        return Ok(());
    }
    let why = format_args!("size cannot be {size}: set it to the sizeof of its struct");
    Err(fail(GAVEL_ERROR_ARGUMENT, why))
}

/// Copies a struct of an older or a newer header.
#[cold]
#[inline(never)]
unsafe fn resize<T: Versioned>(
    from: *const T,
    size: usize,
    to: &mut MaybeUninit<T>,
) -> Outcome<&T> {
    check_size(size)?;
    // SAFETY: the caller of `read` guarantees that many bytes.
    let bytes = unsafe { std::slice::from_raw_parts(from.cast::<u8>(), size) };
    let (known, unknown) = bytes.split_at(size.min(size_of::<T>()));
    if unknown.iter().any(|byte| *byte != 0) {
        return Err(fail(GAVEL_ERROR_LIBRARY_TOO_OLD, "a field is set that this library lacks"));
    }
    *to = MaybeUninit::zeroed();
    // SAFETY: `known` is no longer than a T, and lies elsewhere.
    unsafe { to.as_mut_ptr().cast::<u8>().copy_from(known.as_ptr(), known.len()) };
    // SAFETY: by `Versioned`, any bytes are a T.
    Ok(unsafe { to.assume_init_ref() })
}

/// Fills the caller's struct but for its size. Fields that this library lacks become 0.
///
/// # Safety
/// As for [`read`], and the bytes are writable.
pub(crate) unsafe fn write<T: Versioned>(to: *mut T, value: &T) -> Outcome {
    // SAFETY: the caller's guarantee covers the first field.
    let size = unsafe { size_at(to) }?;
    check_size(size)?;
    let to = to.cast::<u8>();
    // SAFETY: the caller guarantees `size` bytes.
    unsafe { to.write_bytes(0, size) };
    // SAFETY: neither struct is shorter than the copy.
    unsafe { to.copy_from(std::ptr::from_ref(value).cast(), size.min(size_of::<T>())) };
    // SAFETY: the struct begins with its size.
    unsafe { to.cast::<u32>().write(size as u32) };
    Ok(())
}

/// The place for a result that the caller must take.
#[inline(always)]
pub(crate) fn required<'a, T>(out: Out<'a, T>, name: &str) -> Outcome<&'a mut MaybeUninit<T>> {
    out.ok_or_else(|| null(name))
}

/// Reads a text that must be there, and be UTF-8.
///
/// # Safety
/// `text` is null, or ends with a zero byte and outlasts the result.
pub(crate) unsafe fn text<'a>(text: *const c_char, name: &str) -> Outcome<&'a str> {
    if text.is_null() {
        return Err(null(name));
    }
    // SAFETY: the caller's guarantee.
    let text = unsafe { CStr::from_ptr(text) };
    text.to_str().map_err(|_| invalid(name, "anything but UTF-8"))
}

/// Writes a text into the caller's buffer, or fails and leaves an empty one.
///
/// # Safety
/// `buffer` is null, or has `capacity` writable bytes.
pub(crate) unsafe fn print(what: impl Display, buffer: *mut c_char, capacity: usize) -> Outcome {
    if buffer.is_null() {
        return Err(null("the buffer"));
    }
    // SAFETY: the caller's guarantee.
    unsafe { buffer.write_bytes(0, capacity) };
    // SAFETY: as above, and the bytes are now initialised.
    let buffer = unsafe { std::slice::from_raw_parts_mut(buffer, capacity) };
    if capacity == 0 || write!(Text(&mut *buffer), "{what}").is_err() {
        buffer.fill(0);
        return Err(fail(GAVEL_ERROR_ARGUMENT, format_args!("{what} does not fit the buffer")));
    }
    Ok(())
}

/// The unused rest of a zeroed buffer. Its last byte is never written.
pub(crate) struct Text<'a>(&'a mut [c_char]);

impl Text<'_> {
    /// As much of a text as fits before a terminating zero.
    pub(crate) fn array<const N: usize>(what: impl Display) -> [c_char; N] {
        let mut array = [0; N];
        // The only error is a full buffer.
        let _ = write!(Text(&mut array), "{what}");
        array
    }
}

impl Write for Text<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let fits = text.floor_char_boundary(self.0.len().saturating_sub(1));
        let (used, rest) = std::mem::take(&mut self.0).split_at_mut(fits);
        for (place, byte) in used.iter_mut().zip(text.bytes()) {
            *place = byte as c_char;
        }
        self.0 = rest;
        if fits == text.len() { Ok(()) } else { Err(fmt::Error) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_text_is_cut_between_characters_and_keeps_its_zero() {
        assert_eq!(Text::array::<4>("abcd").map(|it| it as u8), *b"abc\0");
        assert_eq!(Text::array::<4>("abé").map(|it| it as u8), *b"ab\0\0");
    }
}
