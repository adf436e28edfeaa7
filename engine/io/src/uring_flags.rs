//! Reads the state of an io_uring in a few instructions, for a thread that polls it.
//!
//! A queue's handle writes its position back when it is dropped. These handles have not moved, so
//! they are not dropped.

use io_uring::IoUring;
use std::mem::ManuallyDrop;

/// True if the kernel has work that it does when the thread next enters the ring.
#[inline(always)]
pub(crate) fn has_task_work(ring: &mut IoUring) -> bool {
    ManuallyDrop::new(ring.submission()).taskrun()
}

#[inline(always)]
pub(crate) fn has_completions(ring: &mut IoUring) -> bool {
    !ManuallyDrop::new(ring.completion()).is_empty()
}
