//! A connection that speaks the binary protocol.

use crate::connection::Link;
use gavel_directory::codec::{Message, take_frame};
use gavel_directory::protocol::{PREFACE, Request, Response};
use mio::{Events, Interest, Poll, Token};
use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

const READ_BYTES: usize = 64 << 10;

pub(crate) struct BinaryLink {
    stream: mio::net::TcpStream,
    poll: Poll,
    events: Events,
    output: Vec<u8>,
    /// Its first `filled` bytes are received and not decoded.
    input: Vec<u8>,
    filled: usize,
    /// The last read may have left bytes in the socket.
    may_have_more: bool,
}

impl BinaryLink {
    pub(crate) fn open(stream: TcpStream) -> io::Result<Box<dyn Link>> {
        let (mut stream, poll) = (mio::net::TcpStream::from_std(stream), Poll::new()?);
        poll.registry().register(&mut stream, Token(0), Interest::READABLE | Interest::WRITABLE)?;
        let (events, output, input) = (Events::with_capacity(1), PREFACE.to_vec(), Vec::new());
        Ok(Box::new(Self { stream, poll, events, output, input, filled: 0, may_have_more: false }))
    }
}

/// None if the call is to be repeated later.
fn attempt<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {
            Ok(None)
        }
        result => result.map(Some),
    }
}

impl Link for BinaryLink {
    fn send(&mut self, request: &Request) {
        request.frame(&mut self.output);
    }

    fn exchange(&mut self, wait: Duration, into: &mut Vec<Response>) -> io::Result<bool> {
        while !self.output.is_empty()
            && let Some(written) = attempt(self.stream.write(&self.output))?
        {
            self.output.drain(..written);
        }
        if !self.may_have_more {
            attempt(self.poll.poll(&mut self.events, Some(wait)))?;
        }
        self.input.resize(self.filled + READ_BYTES, 0);
        let read = attempt(self.stream.read(&mut self.input[self.filled..]))?;
        self.may_have_more =
            read == Some(READ_BYTES) || self.events.iter().any(|event| event.is_read_closed());
        match read {
            None => return Ok(false),
            Some(0) => return Err(io::Error::other("the node closed the connection")),
            Some(read) => self.filled += read,
        }
        let mut rest = &self.input[..self.filled];
        while let Some(frame) = take_frame(&mut rest) {
            into.push(Response::decode(frame).map_err(io::Error::other)?);
        }
        let used = self.filled - rest.len();
        if used > 0 {
            self.input.copy_within(used..self.filled, 0);
            self.filled -= used;
        }
        Ok(true)
    }
}
