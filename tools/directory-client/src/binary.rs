//! A connection that speaks the binary protocol.

use crate::Config;
use crate::connection::Link;
use gavel_directory::protobuf::{Message, take_frame};
use gavel_directory::protocol::{PREFACE, Request, Response};
use mio::{Events, Interest, Poll, Token};
use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;
use tokio_rustls::rustls::{ClientConnection, Stream};

const READ_BYTES: usize = 64 << 10;
/// The id of the link's own LogIn. If that fails, every request is refused with the reason.
const LOGIN_ID: u64 = u64::MAX;

trait Duplex: Read + Write {}

impl<T: Read + Write> Duplex for T {}

pub(crate) struct BinaryLink {
    stream: mio::net::TcpStream,
    tls: Option<ClientConnection>,
    poll: Poll,
    events: Events,
    output: Vec<u8>,
    /// The input buffer. Its first `filled` bytes are received and not yet decoded.
    input: Vec<u8>,
    filled: usize,
    /// The last read may have left bytes in the socket.
    may_have_more: bool,
}

impl BinaryLink {
    pub(crate) fn open(config: &Config, stream: TcpStream) -> io::Result<Box<dyn Link>> {
        let address = stream.peer_addr()?;
        let tls = config
            .tls
            .as_ref()
            .map(|it| ClientConnection::new(it.config.clone(), it.name_of(address)));
        let tls = tls.transpose().map_err(io::Error::other)?;
        let mut stream = mio::net::TcpStream::from_std(stream);
        let poll = Poll::new()?;
        poll.registry().register(&mut stream, Token(0), Interest::READABLE | Interest::WRITABLE)?;
        let events = Events::with_capacity(1);
        let mut output = PREFACE.to_vec();
        let input = Vec::new();
        if let Some(user) = &config.user {
            Request { id: LOGIN_ID, ..user.call().into() }.frame(&mut output);
        }
        let link =
            Self { stream, tls, poll, events, output, input, filled: 0, may_have_more: false };
        Ok(Box::new(link))
    }
}

/// Reads or writes the socket, through TLS if the link has that.
fn transfer<T>(
    stream: &mut mio::net::TcpStream,
    tls: &mut Option<ClientConnection>,
    call: impl FnOnce(&mut dyn Duplex) -> io::Result<T>,
) -> io::Result<Option<T>> {
    attempt(match tls {
        Some(tls) => call(&mut Stream::new(tls, stream)),
        None => call(stream),
    })
}

/// Maps an error that only means "try again later" to None.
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
        let stream = &mut self.stream;
        let tls = &mut self.tls;
        while !self.output.is_empty()
            && let Some(written @ 1..) = transfer(stream, tls, |it| it.write(&self.output))?
        {
            self.output.drain(..written);
        }
        transfer(stream, tls, |it| it.flush())?;
        if !self.may_have_more {
            attempt(self.poll.poll(&mut self.events, Some(wait)))?;
        }
        self.input.resize(self.filled + READ_BYTES, 0);
        let read = transfer(stream, tls, |it| it.read(&mut self.input[self.filled..]))?;
        // TLS returns only a few records per read, so even a short read may leave bytes behind.
        self.may_have_more = read.is_some_and(|read| read == READ_BYTES || tls.is_some())
            || self.events.iter().any(|event| event.is_read_closed());
        match read {
            None => return Ok(false),
            Some(0) => return Err(io::Error::other("the node closed the connection")),
            Some(read) => self.filled += read,
        }
        let mut rest = &self.input[..self.filled];
        while let Some(frame) = take_frame(&mut rest) {
            let response = Response::decode(frame).map_err(io::Error::other)?;
            into.extend((response.id != LOGIN_ID).then_some(response));
        }
        let used = self.filled - rest.len();
        if used > 0 {
            self.input.copy_within(used..self.filled, 0);
            self.filled -= used;
        }
        Ok(true)
    }
}
