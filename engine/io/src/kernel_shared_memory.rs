//! Memory that the process shares with the kernel: rings and their buffers.
//!
//! Invariants: every access is checked against the mapping's length.
//! Not here: which side owns which bytes at a time (each ring's protocol).

use std::io;
use std::os::fd::RawFd;
use std::ptr::NonNull;

/// A page-aligned, prefaulted mapping.
pub(crate) struct Mapping {
    base: NonNull<u8>,
    bytes: usize,
}

// SAFETY: this value is the mapping's only owner in the process.
unsafe impl Send for Mapping {}

impl Mapping {
    pub(crate) fn anonymous(bytes: usize) -> io::Result<Self> {
        Self::new(bytes, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS, -1, 0)
    }

    pub(crate) fn of(fd: RawFd, offset: i64, bytes: usize) -> io::Result<Self> {
        Self::new(bytes, libc::MAP_SHARED, fd, offset)
    }

    fn new(bytes: usize, flags: i32, fd: RawFd, offset: i64) -> io::Result<Self> {
        let access = libc::PROT_READ | libc::PROT_WRITE;
        let flags = flags | libc::MAP_POPULATE;
        // SAFETY: a fresh mapping; no existing memory is named.
        let base = unsafe { libc::mmap(std::ptr::null_mut(), bytes, access, flags, fd, offset) };
        if base == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        Ok(Self { base: NonNull::new(base.cast()).expect("no mapping is at address 0"), bytes })
    }

    /// An aligned pointer to a `T` that lies within the mapping.
    #[inline(always)]
    pub(crate) fn at<T>(&self, offset: usize) -> *mut T {
        assert!(offset < self.bytes && size_of::<T>() <= self.bytes - offset, "it is mapped");
        assert!(offset.is_multiple_of(align_of::<T>()), "it is aligned");
        self.base.as_ptr().wrapping_add(offset).cast()
    }

    /// # Safety
    /// The kernel must not use these bytes while they are borrowed.
    #[inline(always)]
    pub(crate) unsafe fn slice(&mut self, offset: usize, bytes: usize) -> &mut [u8] {
        let start = self.at(offset);
        assert!(bytes <= self.bytes - offset, "the slice is mapped");
        // SAFETY: in bounds as asserted; exclusive by `&mut self` and the caller's promise.
        unsafe { std::slice::from_raw_parts_mut(start, bytes) }
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        // SAFETY: the mapping is ours and no borrow of it is left.
        unsafe { libc::munmap(self.base.as_ptr().cast(), self.bytes) };
    }
}
