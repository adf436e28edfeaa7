//! A connection of the binary protocol.
//!
//! Invariants: only its first frame can carry credentials, so a connection has one user.
//! Limits: a frame above [`FRAME_BYTES_MAX`] is refused by its length, and ends the connection.
//! A client with [`BACKLOG_BYTES_MAX`] of unread responses is disconnected.

use crate::caller_authentication::Credential;
use crate::listen::{Connection, Reader, Writer};
use crate::service_channel::{Framing, Port};
use crate::shared_state::{Hub, race};
use gavel_directory::Error;
use gavel_directory::limits::{FRAME_BYTES_MAX, REPLY_BYTES_MAX};
use gavel_directory::protobuf::{Message, take_frame};
use gavel_directory::protocol::{Call, PREFACE, Request};
use std::io;
use std::rc::Rc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const READ_BYTES: usize = 16 << 10;
const BACKLOG_BYTES_MAX: usize = 2 * REPLY_BYTES_MAX;

pub(crate) async fn serve(hub: &Rc<Hub>, connection: Connection) -> io::Result<()> {
    let Connection { mut reader, writer, peer } = connection;
    reader.read_exact(&mut [0; PREFACE.len()]).await?;
    let caller = hub.access.borrow().caller(&peer, Credential::None);
    let port = hub.open(Framing::Binary, Some(caller));
    race(write(&port, writer), read(&port, reader)).await
}

async fn write(port: &Port, mut writer: Writer) -> io::Result<()> {
    while let Ok(bytes) = port.take().await {
        writer.write_all(&bytes).await?;
        writer.flush().await?;
    }
    writer.shutdown().await
}

async fn read(port: &Port, mut reader: Reader) -> io::Result<()> {
    let mut buffer = Vec::with_capacity(READ_BYTES);
    let partial = port.hub.partial();
    let mut is_first = true;
    while port.backlog().0 < BACKLOG_BYTES_MAX && reader.read_buf(&mut buffer).await? > 0 {
        let was_full = buffer.len() >= READ_BYTES;
        let taken = submit(port, &buffer, &mut is_first).map(|used| drop(buffer.drain(..used)));
        if let Err(error) = taken.and_then(|()| partial.keep(&mut buffer)) {
            port.answer(0, Err(error));
            // Yield once, so that the writing task can send the error before the connection closes.
            tokio::task::yield_now().await;
            break;
        }
        if was_full {
            tokio::task::yield_now().await;
        }
    }
    Ok(())
}

/// Submits the complete frames, and returns their length.
fn submit(port: &Port, buffer: &[u8], is_first: &mut bool) -> Result<usize, Error> {
    let mut rest = buffer;
    loop {
        if rest.first_chunk().is_some_and(|len| u32::from_le_bytes(*len) as usize > FRAME_BYTES_MAX)
        {
            return Err(Error::RequestTooLarge);
        }
        let Some(frame) = take_frame(&mut rest) else { return Ok(buffer.len() - rest.len()) };
        let request = Request::decode(frame)?;
        match (&request.call, std::mem::take(is_first)) {
            (Call::LogIn(it), true) => {
                port.present(Credential::password(&it.name, &it.password));
            }
            (Call::Forward(it), true) => port.present(Credential::Node(it.proof.clone())),
            _ => {}
        }
        if let Call::Forward(forward) = &request.call {
            port.authorize(&request.call)?;
            port.hub.wake();
            if !port.hub.service.borrow_mut().take_forward(forward) {
                return Err(Error::NotLeader);
            }
        } else if let Some(request) = port.admit(request) {
            port.submit(request);
        }
    }
}
