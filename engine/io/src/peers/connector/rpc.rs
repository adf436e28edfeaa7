//! *Calls*: requests and answers between members' housekeeping threads, on connections of their own
//! to the peer port. No hot thread sees them, and they never queue before the log.
//!
//! Invariants: a call has the handshake and the encryption of any peer connection (SAFETY 15), and
//! goes only to a node of the same history. A build without calls sees a liveness check.
//! Limits: [`MESSAGE_BYTES_MAX`], [`TIMEOUT`], [`CONNECT`].
//! Not here: what is asked.

use super::super::authentication::Session;
use super::super::encryption::{FRAME_HEAD_BYTES, FrameHead, Opener, PLAIN, Sealer};
use super::Shared;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::atomic::Ordering;
use std::time::Duration;
use zerocopy::{FromZeros, IntoBytes};

const MESSAGE_BYTES_MAX: usize = 8 << 20;
/// A connection that is silent for this long is closed.
const TIMEOUT: Duration = Duration::from_secs(5);
pub(super) const CONNECT: Duration = Duration::from_millis(500);

/// Answers a request. It may block.
pub(super) type Handler = Box<dyn Fn(Vec<u8>) -> Vec<u8> + Send + Sync>;

/// A connection for calls. Both directions share one count of frames. So none can be reflected in
/// version 4, where they also share the secret.
pub struct CallLink {
    stream: TcpStream,
    /// Fingerprint of the cluster key that the connection was made with.
    fingerprint: u64,
    sealer: Sealer,
    opener: Opener,
}

impl CallLink {
    pub(super) fn new(stream: TcpStream, session: Session) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        let fingerprint = session.terms.fingerprint;
        let (sealer, opener) = session.into_both();
        Ok(Self { stream, fingerprint, sealer, opener })
    }

    /// Sends a request, and waits for the answer.
    ///
    /// # Errors
    /// If no authentic answer comes in time. The connection is then useless.
    pub fn call(&mut self, request: &[u8]) -> io::Result<Vec<u8>> {
        self.send(request)?;
        self.receive()
    }

    /// Answers requests until the connection fails, or its key is withdrawn.
    pub(super) fn serve(mut self, shared: &Shared) -> io::Result<()> {
        let handler = shared.handler.get().ok_or(io::ErrorKind::Unsupported)?;
        crate::cpu::shorten_slice();
        loop {
            let request = self.receive()?;
            let key = self.fingerprint;
            if shared.fingerprints.iter().all(|it| it.load(Ordering::Acquire) != key) {
                return Ok(());
            }
            self.send(&handler(request))?;
        }
    }

    fn send(&mut self, message: &[u8]) -> io::Result<()> {
        let mut packet = [&[0; FRAME_HEAD_BYTES], message].concat();
        let (head, frame) = packet.split_at_mut(FRAME_HEAD_BYTES);
        head.copy_from_slice(self.sealer.seal_frame(frame, PLAIN).as_bytes());
        self.opener.skip_frame();
        self.stream.write_all(&packet)
    }

    fn receive(&mut self) -> io::Result<Vec<u8>> {
        let mut head = FrameHead::new_zeroed();
        self.stream.read_exact(head.as_mut_bytes())?;
        let mut message = vec![0; MESSAGE_BYTES_MAX.min(head.bytes.get() as usize)];
        self.stream.read_exact(&mut message)?;
        if !self.opener.open_frame(&head, &mut message) {
            return Err(io::ErrorKind::InvalidData.into());
        }
        self.sealer.skip_frame();
        Ok(message)
    }
}
