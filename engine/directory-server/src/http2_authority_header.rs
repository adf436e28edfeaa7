//! Replaces the value of every `:authority` header before the HTTP/2 library reads it.
//!
//! Clients send whole URLs there, or lists of endpoints. etcd ignores the header; h2 resets the
//! stream. So each header block is copied with a value of one byte in that place.
//!
//! Invariants: no value is decoded. A shorter value only makes the server's HPACK table keep old
//! entries for longer than the client's does; indexes count from the newest, so they still agree.
//! Limits: [`BLOCK_BYTES_MAX`].
//! Source: RFC 9113, 4.1, 6.2 and 6.10; RFC 7541, 2.3, 5, 6 and appendix A.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, ReadBuf};

const PREFACE_BYTES: usize = 24;
const FRAME_HEAD_BYTES: usize = 9;
/// Largest frame payload: HTTP/2's default, which the server does not raise.
const PAYLOAD_BYTES_MAX: usize = 16 << 10;
const BLOCK_BYTES_MAX: usize = 128 << 10;
const HEADERS: u8 = 1;
const CONTINUATION: u8 = 9;
const END_STREAM: u8 = 1;
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;
const PRIORITY: u8 = 0x20;
const PRIORITY_BYTES: usize = 5;
/// The index of `:authority` in HPACK's static table, and that of the newest dynamic entry.
const AUTHORITY: usize = 1;
const NEWEST: usize = 62;
/// `:authority` in HPACK's Huffman code.
const CODED_NAME: &[u8] = b"\xb8\x3b\x53\x39\xec\x32\x7d\x7f";
const VALUE: &[u8] = b"\x01a";

pub(crate) struct WithoutAuthority<R> {
    reader: R,
    filter: Filter,
    /// Bytes of the filter's output that the reader has been given.
    given: usize,
}

#[derive(Default)]
struct Filter {
    /// Bytes up to the next frame that are passed on as they are.
    unchanged: usize,
    /// The start of the next frame's head, or of a whole frame of headers.
    frame: Vec<u8>,
    /// The flags and stream of an unfinished header block, and its fields so far.
    open: Option<(u8, [u8; 4])>,
    block: Vec<u8>,
    rewritten: Vec<u8>,
    /// Bit N is set if the Nth newest dynamic entry is an `:authority`. There are 128 at most.
    table: u128,
    output: Vec<u8>,
}

impl<R> WithoutAuthority<R> {
    pub(crate) fn new(reader: R) -> Self {
        Self { reader, filter: Filter { unchanged: PREFACE_BYTES, ..Filter::default() }, given: 0 }
    }
}

/// Every function here returns `None` if the input breaks the protocol.
impl Filter {
    fn feed(&mut self, mut input: &[u8]) -> Option<()> {
        loop {
            let passed = input.split_off(..self.unchanged.min(input.len()))?;
            self.unchanged -= passed.len();
            self.output.extend_from_slice(passed);
            if !self.fill(FRAME_HEAD_BYTES, &mut input) {
                return Some(());
            }
            let head: [u8; FRAME_HEAD_BYTES] = *self.frame.first_chunk()?;
            let [a, b, c, kind, flags, stream @ ..] = head;
            let len = u32::from_be_bytes([0, a, b, c]) as usize;
            if kind != HEADERS && self.open.is_none() {
                self.output.append(&mut self.frame);
                self.unchanged = len;
                continue;
            }
            (len <= PAYLOAD_BYTES_MAX && self.block.len() <= BLOCK_BYTES_MAX).then_some(())?;
            if !self.fill(FRAME_HEAD_BYTES + len, &mut input) {
                return Some(());
            }
            self.take_headers(kind, flags, stream)?;
            self.frame.clear();
        }
    }

    /// Moves input into `frame`. Returns true once `frame` has at least `len` bytes.
    fn fill(&mut self, len: usize, input: &mut &[u8]) -> bool {
        let (taken, rest) = input.split_at(len.saturating_sub(self.frame.len()).min(input.len()));
        self.frame.extend_from_slice(taken);
        *input = rest;
        self.frame.len() >= len
    }

    fn take_headers(&mut self, kind: u8, flags: u8, stream: [u8; 4]) -> Option<()> {
        let mut fields = &self.frame[FRAME_HEAD_BYTES..];
        if let Some((_, begun)) = self.open {
            (kind == CONTINUATION && stream == begun).then_some(())?;
        } else {
            let padding = if flags & PADDED == 0 { 0 } else { *fields.split_off_first()? };
            let first = if flags & PRIORITY == 0 { 0 } else { PRIORITY_BYTES };
            fields = fields.get(first..fields.len().checked_sub(padding.into())?)?;
            self.open = Some((flags & END_STREAM, stream));
        }
        self.block.extend_from_slice(fields);
        if flags & END_HEADERS == 0 {
            return Some(());
        }
        self.rewrite()?;
        let mut kind = HEADERS;
        let mut flags = self.open.take()?.0;
        let mut rest = &self.rewritten[..];
        while flags & END_HEADERS == 0 {
            let payload = rest.split_off(..rest.len().min(PAYLOAD_BYTES_MAX))?;
            flags |= if rest.is_empty() { END_HEADERS } else { 0 };
            let [_, a, b, c] = (payload.len() as u32).to_be_bytes();
            self.output.extend([a, b, c, kind, flags]);
            self.output.extend(stream);
            self.output.extend_from_slice(payload);
            kind = CONTINUATION;
            flags &= END_HEADERS;
        }
        self.block.clear();
        Some(())
    }

    fn rewrite(&mut self) -> Option<()> {
        self.rewritten.clear();
        let mut rest = &self.block[..];
        while let field @ [first, ..] = rest {
            let (mask, is_literal) = match first {
                0x80.. => (0x7f, false),
                0x40.. => (0x3f, true),
                0x20.. => (0x1f, false),
                _ => (0x0f, true),
            };
            let index = take_integer(&mut rest, mask)?;
            let is_authority = match index {
                0 if is_literal => matches!(take_string(&mut rest)?, b":authority" | CODED_NAME),
                NEWEST.. => index - NEWEST < 128 && self.table >> (index - NEWEST) & 1 == 1,
                _ => index == AUTHORITY,
            };
            let name = &field[..field.len() - rest.len()];
            if is_literal {
                take_string(&mut rest)?;
            }
            if mask == 0x3f {
                self.table = self.table << 1 | u128::from(is_authority);
            }
            let parts: [&[u8]; 2] = match is_authority {
                true if is_literal => [name, VALUE],
                // The static entry has an empty value, which h2 refuses too.
                true if *first == 0x81 => [&[AUTHORITY as u8], VALUE],
                _ => [&field[..field.len() - rest.len()], &[]],
            };
            parts.iter().for_each(|part| self.rewritten.extend_from_slice(part));
        }
        Some(())
    }
}

fn take_integer(bytes: &mut &[u8], mask: u8) -> Option<usize> {
    let mut number = usize::from(bytes.split_off_first()? & mask);
    if number < mask.into() {
        return Some(number);
    }
    for shift in [0, 7, 14, 21] {
        let byte = *bytes.split_off_first()?;
        number += usize::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

/// Takes an HPACK string from `bytes` without decoding it.
fn take_string<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len = take_integer(bytes, 0x7f)?;
    bytes.split_off(..len)
}

impl<R: AsyncRead + Unpin> AsyncRead for WithoutAuthority<R> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { reader, filter, given } = self.get_mut();
        let before = buffer.filled().len();
        while *given == filter.output.len() {
            ready!(Pin::new(&mut *reader).poll_read(cx, buffer))?;
            if buffer.filled().len() == before {
                return Poll::Ready(Ok(()));
            }
            filter.output.clear();
            *given = 0;
            let fed = filter.feed(&buffer.filled()[before..]);
            buffer.set_filled(before);
            fed.ok_or(io::ErrorKind::InvalidData)?;
        }
        let len = buffer.remaining().min(filter.output.len() - *given);
        buffer.put_slice(&filter.output[*given..][..len]);
        *given += len;
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        [&[0, 0, payload.len() as u8, kind, flags, 0, 0, 0, 1], payload].concat()
    }

    #[test]
    fn a_list_of_endpoints_is_replaced_wherever_it_stands_and_however_it_is_encoded() {
        let blocks: [(&[u8], &[u8]); 6] = [
            (b"\x40\x0a:authority\x05a%2Cb\x83", b"\x40\x0a:authority\x01a\x83"),
            (b"\x40\x01x\x01y\x7f\x00\x02//\xbe", b"\x40\x01x\x01y\x7f\x00\x01a\xbe"),
            (b"\x0f\x30\x02//\x0f\x2f\x02//", b"\x0f\x30\x02//\x0f\x2f\x01a"),
            (b"\x21\x11\x82\xff\xff\x81", b"\x21\x11\x01a\x01\x01a"),
            (
                b"\x00\x88\xb8\x3b\x53\x39\xec\x32\x7d\x7f\x02//",
                b"\x00\x88\xb8\x3b\x53\x39\xec\x32\x7d\x7f\x01a",
            ),
            (b"", b""),
        ];
        let mut filter = Filter::default();
        for (sent, expected) in blocks {
            let (first, second) = sent.split_at(sent.len() / 2);
            let padded = [&[2, 0, 0, 0, 0, 9], first, &[0, 0]].concat();
            let input = [
                frame(HEADERS, PADDED | PRIORITY, &padded),
                frame(CONTINUATION, END_HEADERS, second),
                frame(0, END_STREAM, sent),
            ];
            input.concat().chunks(3).for_each(|piece| filter.feed(piece).unwrap());
            let output = [frame(HEADERS, END_HEADERS, expected), frame(0, END_STREAM, sent)];
            assert_eq!(std::mem::take(&mut filter.output), output.concat());
        }
        assert_eq!(filter.feed(&frame(HEADERS, END_HEADERS, b"\x41\x7f")), None);
    }
}
