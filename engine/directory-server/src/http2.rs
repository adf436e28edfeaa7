//! An HTTP/2 connection. Its streams are gRPC calls, or the same requests as over HTTP/1.1.
//!
//! Invariants: a stream that its client resets is dropped at once; a node that stops sends GOAWAY
//! and completes the streams that it has.
//! Limits: [`STREAMS_MAX`], [`HEADER_BYTES_MAX`].

use crate::access::Peer;
use crate::authority::WithoutAuthority;
use crate::hub::{Hub, race};
use crate::listen::{Connection, GREETING};
use crate::{grpc, http};
use h2::server::SendResponse;
use h2::{Reason, RecvStream, SendStream};
use hyper::body::{Body, Bytes, Frame};
use hyper::{Method, Request, Response};
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use tokio::task::spawn_local;

/// Most calls under way on one connection.
const STREAMS_MAX: u32 = 65_536;
const STREAM_WINDOW_BYTES: u32 = 1 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 8 << 20;
const HEADER_BYTES_MAX: u32 = 64 << 10;
/// Bytes of one call that wait inside the HTTP/2 library.
const SEND_BUFFER_BYTES: usize = 64 << 10;

pub(crate) async fn serve(hub: &Rc<Hub>, connection: Connection) -> Result<(), h2::Error> {
    let Connection { reader, writer, peer } = connection;
    let handshake = h2::server::Builder::new()
        .max_concurrent_streams(STREAMS_MAX)
        .max_pending_accept_reset_streams(STREAMS_MAX as usize)
        .initial_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .max_header_list_size(HEADER_BYTES_MAX)
        .max_send_buffer_size(SEND_BUFFER_BYTES)
        .handshake(tokio::io::join(WithoutAuthority::new(reader), writer));
    let handshake = tokio::time::timeout(GREETING, handshake).await;
    let mut connection = handshake.map_err(|_| Reason::SETTINGS_TIMEOUT)??;
    let (mut stopping, mut has_sent_goaway) = (pin!(hub.stopping()), false);
    poll_fn(|cx| {
        if !has_sent_goaway && stopping.as_mut().poll(cx).is_ready() {
            connection.graceful_shutdown();
            has_sent_goaway = true;
        }
        while let Some((request, respond)) = ready!(connection.poll_accept(cx)).transpose()? {
            begin(hub, &peer, request.map(|stream| Received(Some(stream))), respond);
        }
        Poll::Ready(Ok(()))
    })
    .await
}

fn begin(hub: &Rc<Hub>, peer: &Rc<Peer>, request: Request<Received>, respond: SendResponse<Bytes>) {
    if grpc::concerns(&request) {
        let call = grpc::begin(hub, peer, request);
        spawn_local(reply(async { grpc::respond(call?).await }, respond));
        return;
    }
    let (hub, peer, is_head) = (Rc::clone(hub), Rc::clone(peer), request.method() == Method::HEAD);
    let response = async move {
        let response = http::route(&hub, &peer, request).await;
        if is_head { Err(Box::new(response.map(drop))) } else { Ok(response) }
    };
    spawn_local(reply(response, respond));
}

/// A response that has only headers.
pub(crate) type Headers = Box<Response<()>>;

async fn reply<B: Body<Data = Bytes>>(
    response: impl Future<Output = Result<Response<B>, Headers>>,
    mut respond: SendResponse<Bytes>,
) -> Result<(), h2::Error> {
    let reset = poll_fn(|cx| respond.poll_reset(cx).map(|_| None));
    let (head, body) = match race(async { Some(response.await) }, reset).await {
        Some(Ok(response)) => response.into_parts(),
        Some(Err(headers)) => return respond.send_response(*headers, true).map(drop),
        None => return Ok(()),
    };
    let mut sender = respond.send_response(Response::from_parts(head, ()), false)?;
    let mut body = pin!(body);
    loop {
        let frame = poll_fn(|cx| match body.as_mut().poll_frame(cx) {
            Poll::Ready(frame) => Poll::Ready(frame.transpose().or(Err(Reason::INTERNAL_ERROR))),
            Poll::Pending => sender.poll_reset(cx).map(|_| Err(Reason::CANCEL)),
        });
        match frame.await?.map(Frame::into_data) {
            Some(Ok(bytes)) => send(&mut sender, bytes).await?,
            Some(Err(last)) => {
                let mut trailers = last.into_trailers().unwrap_or_default();
                grpc::keep_spaces(&mut trailers);
                return sender.send_trailers(trailers);
            }
            None => return sender.send_data(Bytes::new(), true),
        }
    }
}

async fn send(sender: &mut SendStream<Bytes>, mut bytes: Bytes) -> Result<(), h2::Error> {
    while !bytes.is_empty() {
        sender.reserve_capacity(bytes.len().min(SEND_BUFFER_BYTES));
        while sender.capacity() == 0 {
            poll_fn(|cx| sender.poll_capacity(cx)).await.ok_or(Reason::CANCEL)??;
        }
        sender.send_data(bytes.split_to(sender.capacity().min(bytes.len())), false)?;
    }
    Ok(())
}

/// A request's body; `None` after its end.
pub(crate) struct Received(Option<RecvStream>);

impl Body for Received {
    type Data = Bytes;
    type Error = h2::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        let Some(stream) = &mut self.0 else { return Poll::Ready(None) };
        let chunk = ready!(stream.poll_data(cx));
        match &chunk {
            Some(Ok(chunk)) => stream.flow_control().release_capacity(chunk.len())?,
            _ => self.0 = None,
        }
        Poll::Ready(chunk.map(|chunk| chunk.map(Frame::data)))
    }
}

impl Drop for Received {
    /// A client that is still sending would see a reset stream instead of its refusal.
    fn drop(&mut self) {
        let Some(mut stream) = self.0.take().filter(|it| !it.is_end_stream()) else { return };
        tokio::spawn(tokio::time::timeout(GREETING, async move {
            while let Some(Ok(chunk)) = stream.data().await
                && stream.flow_control().release_capacity(chunk.len()).is_ok()
            {}
        }));
    }
}
