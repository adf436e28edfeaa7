//! A connection of the binary protocol.
//!
//! Limits: a frame above [`FRAME_BYTES_MAX`] is refused by its length, and ends the connection.
//! A client with [`BACKLOG_BYTES_MAX`] of unread responses is disconnected.

use crate::hub::{Framing, Hub, Port, race};
use gavel_directory::Error;
use gavel_directory::codec::{Message, take_frame};
use gavel_directory::limits::{FRAME_BYTES_MAX, REPLY_BYTES_MAX};
use gavel_directory::protocol::{Call, Request};
use std::io;
use std::rc::Rc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};

const READ_BYTES: usize = 16 << 10;
const BACKLOG_BYTES_MAX: usize = 2 * REPLY_BYTES_MAX;

pub(crate) async fn serve(hub: &Rc<Hub>, stream: &mut TcpStream) -> io::Result<()> {
    let (port, (reader, writer)) = (hub.open(Framing::Binary, false), stream.split());
    race(write(&port, writer), read(&port, reader)).await
}

async fn write(port: &Port, mut writer: WriteHalf<'_>) -> io::Result<()> {
    while let Ok(bytes) = port.take().await {
        writer.write_all(&bytes).await?;
    }
    Ok(())
}

async fn read(port: &Port, mut reader: ReadHalf<'_>) -> io::Result<()> {
    let mut buffer = Vec::with_capacity(READ_BYTES);
    while port.backlog().0 < BACKLOG_BYTES_MAX && reader.read_buf(&mut buffer).await? > 0 {
        let was_full = buffer.len() >= READ_BYTES;
        let taken = submit(port, &buffer).map(|used| drop(buffer.drain(..used)));
        if let Err(error) = taken.and_then(|()| port.keep_partial(&mut buffer)) {
            port.answer(0, Err(error));
            // The writer gets one turn to send the reason.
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
fn submit(port: &Port, buffer: &[u8]) -> Result<usize, Error> {
    let mut rest = buffer;
    loop {
        if rest.first_chunk().is_some_and(|len| u32::from_le_bytes(*len) as usize > FRAME_BYTES_MAX)
        {
            return Err(Error::RequestTooLarge);
        }
        let Some(frame) = take_frame(&mut rest) else { return Ok(buffer.len() - rest.len()) };
        let request = Request::decode(frame)?;
        if let Call::Forward(forward) = &request.call {
            port.hub.wake();
            if !port.hub.service.borrow_mut().take_forward(forward) {
                return Err(Error::NotLeader);
            }
        } else {
            port.submit(request);
        }
    }
}
