//! A simulated client's connection in TLS: the SDK's own stream on a simulated socket.
//!
//! Inputs -> outputs: the session's bytes -> records, and back.
//! Invariants: the tap sees a record's plain bytes when its last byte reaches the node's host. Keys
//! are random, but no length depends on them, so a seed still decides the run.
//! Not here: the node's side (ports.rs); client keys, which no simulated node asks for.

use crate::shared::check::Shared;
use crate::shared::net::{Net, Socket};
use gavel_client::{DisconnectReason, Encryption, Stream, Trust};
use std::cell::RefCell;
use std::io::{self, ErrorKind, Read, Write};
use std::net::SocketAddr;
use std::rc::Rc;

const HEAD_BYTES: usize = 5;
/// What a record adds to its plain bytes: the header, the content type and the tag.
const OVERHEAD_BYTES: usize = HEAD_BYTES + 1 + 16;
/// A client's ClientHello, ChangeCipherSpec and Finished.
const HANDSHAKE_RECORDS: usize = 3;

pub(crate) struct TlsClient {
    stream: Stream<TappedSocket>,
    trust: Trust,
    /// The plain bytes whose records have not been sent whole.
    unsent: Rc<RefCell<Vec<u8>>>,
    /// The stream may hold plain bytes, although the socket is empty.
    pub(crate) may_hold_bytes: bool,
}

struct TappedSocket {
    net: Net,
    socket: Socket,
    checkers: Shared,
    unsent: Rc<RefCell<Vec<u8>>>,
    /// What has been sent of the present record.
    partial: Vec<u8>,
    records_sent: usize,
}

impl TlsClient {
    pub(crate) fn new(net: &Net, socket: Socket, checkers: &Shared) -> Self {
        let unsent = Rc::default();
        let socket = TappedSocket {
            net: net.clone(),
            socket,
            checkers: checkers.clone(),
            unsent: Rc::clone(&unsent),
            partial: Vec::new(),
            records_sent: 0,
        };
        let mut trust = Trust::default();
        trust.encryption = Encryption::Always;
        let stream = Stream::new(socket, SocketAddr::from(([127, 0, 0, 1], 1)), &trust, false);
        Self { stream, trust, unsent, may_hold_bytes: false }
    }

    pub(crate) fn read(&mut self, into: &mut [u8]) -> Result<usize, DisconnectReason> {
        self.stream.open(&self.trust)?;
        let count = self.stream.read(into)?;
        self.may_hold_bytes = count > 0;
        Ok(count)
    }

    /// Returns how many of the bytes are taken. It also sends the records that wait.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<usize, DisconnectReason> {
        self.stream.open(&self.trust)?;
        self.unsent.borrow_mut().extend_from_slice(bytes);
        let taken = self.stream.write(bytes)?;
        let mut unsent = self.unsent.borrow_mut();
        let end = unsent.len() - (bytes.len() - taken);
        unsent.truncate(end);
        Ok(taken)
    }
}

impl Read for TappedSocket {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        match self.net.client_recv(self.socket, into) {
            Some(0) => Err(ErrorKind::WouldBlock.into()),
            count => Ok(count.unwrap_or(0)),
        }
    }
}

impl Write for TappedSocket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let now = self.checkers.borrow().timeline.now();
        let sent = self.net.client_send_untapped(self.socket, bytes, now);
        let sent = sent.ok_or(ErrorKind::BrokenPipe)?;
        self.partial.extend_from_slice(&bytes[..sent]);
        while let Some([.., high, low]) = self.partial.first_chunk::<HEAD_BYTES>()
            && let length = HEAD_BYTES + usize::from(u16::from_be_bytes([*high, *low]))
            && length <= self.partial.len()
        {
            self.partial.drain(..length);
            self.records_sent += 1;
            if self.records_sent > HANDSHAKE_RECORDS {
                let mut unsent = self.unsent.borrow_mut();
                self.net.tap(self.socket, unsent.drain(..length - OVERHEAD_BYTES).as_slice());
                self.checkers.borrow_mut().sights.see("a record of TLS");
            }
        }
        if sent == 0 { Err(ErrorKind::WouldBlock.into()) } else { Ok(sent) }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
