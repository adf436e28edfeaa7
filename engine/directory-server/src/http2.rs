//! An HTTP/2 connection. Its streams are gRPC calls, or the same requests as over HTTP/1.1.
//!
//! Invariants: a stream that its client resets is dropped at once; a node that stops sends GOAWAY
//! and completes the streams that it has; a request that states its length is read to its end
//! before it is refused.
//! Limits: [`STREAMS_MAX`], [`HEADER_BYTES_MAX`].

use crate::caller_authentication::Peer;
use crate::http2_authority_header::WithoutAuthority;
use crate::listen::{Connection, GREETING};
use crate::shared_state::Hub;
use crate::{grpc, http};
use h2::server::SendResponse;
use h2::{Reason, RecvStream, SendStream};
use hyper::body::{Body, Bytes, Frame};
use hyper::header::CONTENT_LENGTH;
use hyper::{Method, Request, Response};
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, spawn_local};

/// Most calls under way on one connection.
const STREAMS_MAX: u32 = 65_536;
const STREAM_WINDOW_BYTES: u32 = 1 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 8 << 20;
const HEADER_BYTES_MAX: u32 = 64 << 10;
/// Most unsent bytes of one response that the HTTP/2 library buffers.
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
    let mut stopping = pin!(hub.stopping());
    let mut has_sent_goaway = false;
    poll_fn(|cx| {
        if !has_sent_goaway && stopping.as_mut().poll(cx).is_ready() {
            connection.graceful_shutdown();
            has_sent_goaway = true;
        }
        while let Some((request, respond)) = ready!(connection.poll_accept(cx)).transpose()? {
            begin(hub, &peer, request, respond);
        }
        Poll::Ready(Ok(()))
    })
    .await
}

fn begin(
    hub: &Rc<Hub>,
    peer: &Rc<Peer>,
    request: Request<RecvStream>,
    respond: SendResponse<Bytes>,
) {
    let (on_discard, discard) =
        request.headers().contains_key(CONTENT_LENGTH).then(oneshot::channel).unzip();
    let request = request.map(|stream| Received { stream: Some(stream), on_discard });
    if grpc::concerns(&request) {
        let call = grpc::begin(hub, peer, request);
        spawn_local(reply(async { grpc::respond(call?).await }, discard, respond));
        return;
    }
    let hub = Rc::clone(hub);
    let peer = Rc::clone(peer);
    let is_head = request.method() == Method::HEAD;
    let response = async move {
        let response = http::route(&hub, &peer, request).await;
        if is_head { Err(Box::new(response.map(drop))) } else { Ok(response) }
    };
    spawn_local(reply(response, discard, respond));
}

/// A response that has only headers.
pub(crate) type Headers = Box<Response<()>>;

async fn reply<B: Body<Data = Bytes> + Unpin>(
    response: impl Future<Output = Result<Response<B>, Headers>>,
    discard: Option<oneshot::Receiver<Discard>>,
    mut respond: SendResponse<Bytes>,
) -> Result<(), h2::Error> {
    let mut response = pin!(response);
    let response = poll_fn(|cx| match response.as_mut().poll(cx) {
        Poll::Ready(response) => Poll::Ready(Ok(response)),
        Poll::Pending => respond.poll_reset(cx).map(|_| Err(Reason::CANCEL)),
    });
    let response = response.await?;
    // Finish reading the request first: curl 7.88 hangs if the response ends before it has sent the
    // request's body.
    if let Some(Ok(discard)) = discard.map(|mut it| it.try_recv()) {
        let _ = discard.await;
    }
    let (mut sender, mut body) = match response.map(Response::into_parts) {
        Ok((head, body)) => (respond.send_response(Response::from_parts(head, ()), false)?, body),
        Err(headers) => return respond.send_response(*headers, true).map(drop),
    };
    loop {
        let frame = poll_fn(|cx| match Pin::new(&mut body).poll_frame(cx) {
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

/// The task that reads and drops the rest of a request that was answered early.
type Discard = JoinHandle<()>;

/// A request's body.
pub(crate) struct Received {
    /// The body's stream; `None` once it has ended.
    stream: Option<RecvStream>,
    /// Passes on the [`Discard`] task, so that the response can wait for it. `None` without a
    /// Content-Length: a gRPC client sends none, and may never end its body.
    on_discard: Option<oneshot::Sender<Discard>>,
}

impl Body for Received {
    type Data = Bytes;
    type Error = h2::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        let Some(stream) = &mut self.stream else { return Poll::Ready(None) };
        let chunk = ready!(stream.poll_data(cx));
        match &chunk {
            Some(Ok(chunk)) => stream.flow_control().release_capacity(chunk.len())?,
            _ => self.stream = None,
        }
        Poll::Ready(chunk.map(|chunk| chunk.map(Frame::data)))
    }
}

impl Drop for Received {
    /// Drains the body: a client that is still sending would otherwise see a reset stream instead
    /// of its refusal.
    fn drop(&mut self) {
        let Some(mut stream) = self.stream.take().filter(|it| !it.is_end_stream()) else { return };
        let discard = tokio::time::timeout(GREETING, async move {
            while let Some(Ok(chunk)) = stream.data().await
                && stream.flow_control().release_capacity(chunk.len()).is_ok()
            {}
        });
        let discard = tokio::spawn(async move { discard.await.unwrap_or(()) });
        if let Some(on_discard) = self.on_discard.take() {
            let _ = on_discard.send(discard);
        }
    }
}
