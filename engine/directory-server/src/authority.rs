//! Hides the `:authority` header of Go clients from the HTTP/2 library.
//!
//! etcdctl 3.4 sends a whole URL there, and the client of 3.5.0 a list of endpoints. etcd ignores
//! the header; h2 resets the stream. So one byte of the input is changed: the header's name becomes
//! `set-cookie`. That name has the same length, which keeps both HPACK tables in step.
//!
//! Limits: only if it is the last of the four pseudo-headers, as Go sends it.
//! Source: RFC 9113, 4.1 and 6.2; RFC 7541, 5, 6 and appendix A.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, ReadBuf};

const PREFACE_BYTES: usize = 24;
const FRAME_HEAD_BYTES: usize = 9;
const HEADERS: u8 = 1;
const PADDED_OR_PRIORITY: u8 = 0x28;
/// The first bytes of a literal field with that name from the static table.
const AUTHORITY: u8 = 0x40 | 1;
const SET_COOKIE: u8 = 0x40 | 55;
/// Three pseudo-headers take less than this.
const LOOK_BYTES: usize = 96;

pub(crate) struct WithoutAuthority<R> {
    reader: R,
    /// The start of the current frame.
    seen: Vec<u8>,
    /// Bytes up to the next frame that are not looked at.
    skip: usize,
}

impl<R> WithoutAuthority<R> {
    pub(crate) fn new(reader: R) -> Self {
        Self { reader, seen: Vec::new(), skip: PREFACE_BYTES }
    }

    fn scan(&mut self, mut bytes: &mut [u8]) {
        loop {
            let skipped = self.skip.min(bytes.len());
            self.skip -= skipped;
            let Some((byte, rest)) = bytes[skipped..].split_first_mut() else { return };
            bytes = rest;
            if *byte == AUTHORITY && self.seen.get(FRAME_HEAD_BYTES..).and_then(fields) == Some(3) {
                *byte = SET_COOKIE;
            }
            self.seen.push(*byte);
            if let [a, b, c, kind, flags, _, _, _, _, ref block @ ..] = self.seen[..] {
                let left = u32::from_be_bytes([0, a, b, c]) as usize - block.len();
                let is_plain_headers = kind == HEADERS && flags & PADDED_OR_PRIORITY == 0;
                if !is_plain_headers || left == 0 || block.len() == LOOK_BYTES {
                    self.seen.clear();
                    self.skip = left;
                }
            }
        }
    }
}

/// The number of fields in a header block; None if it ends inside one.
fn fields(mut block: &[u8]) -> Option<usize> {
    let mut count = 0;
    while let Some(&first) = block.split_off_first() {
        let (mask, strings) = match first {
            0x80.. => (0x7f, 0),
            0x40.. => (0x3f, 1),
            0x20.. => (0x1f, 0),
            _ => (0x0f, 1),
        };
        while first & mask == mask && *block.split_off_first()? >= 0x80 {}
        // Index 0 means that the name is a string too.
        for _ in 0..strings << u8::from(first & mask == 0) {
            let len = block.split_off_first()? & 0x7f;
            block = block.get(len.into()..)?;
        }
        // A change of the table's size is no field.
        count += usize::from(mask != 0x1f);
    }
    Some(count)
}

impl<R: AsyncRead + Unpin> AsyncRead for WithoutAuthority<R> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.reader).poll_read(cx, buffer))?;
        self.scan(&mut buffer.filled_mut()[before..]);
        Poll::Ready(Ok(()))
    }
}
