//! gRPC on HTTP/2.
//!
//! Why not tonic: the mailboxes hold encoded messages already, which leaves a five-byte prefix and
//! two trailers to do.
//! Limits: [`STREAMS_MAX`]; a message above [`FRAME_BYTES_MAX`] is refused by its prefix.
//! Source: the gRPC project's "gRPC over HTTP2".

use crate::exchange::Exchange;
use crate::hub::Hub;
use crate::listen::GREETING;
use gavel_directory::Error;
use gavel_directory::codec::take_grpc_message;
use gavel_directory::limits::FRAME_BYTES_MAX;
use gavel_directory::protocol::METHODS;
use h2::server::SendResponse;
use h2::{Reason, RecvStream, SendStream};
use hyper::body::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::{HeaderMap, Request, Response};
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite};

/// Most calls under way on one connection.
const STREAMS_MAX: u32 = 65_536;
const STREAM_WINDOW_BYTES: u32 = 1 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 8 << 20;
const HEADER_BYTES_MAX: u32 = 64 << 10;
/// Bytes of one call that wait inside the HTTP/2 library.
const SEND_BUFFER_BYTES: usize = 64 << 10;

pub(crate) async fn serve(
    hub: &Rc<Hub>,
    io: impl AsyncRead + AsyncWrite + Unpin,
) -> Result<(), h2::Error> {
    let handshake = h2::server::Builder::new()
        .max_concurrent_streams(STREAMS_MAX)
        .max_pending_accept_reset_streams(STREAMS_MAX as usize)
        .initial_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .max_header_list_size(HEADER_BYTES_MAX)
        .max_send_buffer_size(SEND_BUFFER_BYTES)
        .handshake(io);
    let handshake = tokio::time::timeout(GREETING, handshake).await;
    let mut connection = handshake.map_err(|_| Reason::SETTINGS_TIMEOUT)??;
    while let Some((request, respond)) = connection.accept().await.transpose()? {
        begin(hub, request, respond);
    }
    Ok(())
}

fn begin(hub: &Rc<Hub>, request: Request<RecvStream>, mut respond: SendResponse<Bytes>) {
    let Some(method) = METHODS.iter().find(|it| it.grpc_path == request.uri().path()) else {
        if request.uri().path() == "/grpc.health.v1.Health/Check" {
            tokio::task::spawn_local(report_serving(request.into_body(), respond));
            return;
        }
        // It fails only if the client has left.
        let _ = respond.send_response(head(trailers(Some(Error::Unimplemented))), true);
        return;
    };
    let needs_leader = request.headers().get("hasleader").is_some_and(|value| value == "true");
    let exchange = Exchange::new(hub, method, needs_leader);
    let (body, partial) = (request.into_body(), Vec::new());
    tokio::task::spawn_local(Stream { exchange, body, partial, respond, sender: None }.run());
}

/// gRPC's own health check, which probes and load balancers use. As in etcd, it needs no leader.
async fn report_serving(
    mut body: RecvStream,
    mut respond: SendResponse<Bytes>,
) -> Result<(), h2::Error> {
    /// A message with `status: SERVING`.
    const SERVING: &[u8] = b"\0\0\0\0\x02\x08\x01";
    while body.data().await.transpose()?.is_some() {}
    let mut sender = respond.send_response(head(HeaderMap::new()), false)?;
    sender.send_data(Bytes::from_static(SERVING), false)?;
    sender.send_trailers(trailers(None))
}

fn head(mut headers: HeaderMap) -> Response<()> {
    headers.insert(CONTENT_TYPE, const { HeaderValue::from_static("application/grpc") });
    let mut response = Response::new(());
    *response.headers_mut() = headers;
    response
}

fn trailers(error: Option<Error>) -> HeaderMap {
    let mut trailers = HeaderMap::new();
    let code = error.map_or(const { HeaderValue::from_static("0") }, |it| it.grpc_code().into());
    trailers.insert(const { HeaderName::from_static("grpc-status") }, code);
    if let Some(error) = error {
        trailers.insert("grpc-message", HeaderValue::from_static(error.text()));
    }
    trailers
}

struct Stream {
    exchange: Exchange,
    body: RecvStream,
    partial: Vec<u8>,
    respond: SendResponse<Bytes>,
    /// Once the response's headers are sent.
    sender: Option<SendStream<Bytes>>,
}

impl Stream {
    async fn run(mut self) -> Result<(), h2::Error> {
        let error = loop {
            match poll_fn(|cx| self.poll_next(cx)).await {
                Ok(Some(bytes)) => self.send(bytes.into()).await?,
                ended => break ended.err(),
            }
        };
        match &mut self.sender {
            Some(sender) => sender.send_trailers(trailers(error)),
            None => self.respond.send_response(head(trailers(error)), true).map(drop),
        }
    }

    fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<Vec<u8>>, Error>> {
        while self.exchange.wants_input()
            && let Poll::Ready(chunk) = self.body.poll_data(cx)
        {
            match chunk {
                Some(Ok(chunk)) => self.take(&chunk)?,
                None if self.partial.is_empty() => self.exchange.end_input()?,
                _ => return Poll::Ready(Err(Error::Malformed)),
            }
        }
        let output = self.exchange.poll_output(cx);
        let mut reset = || match &mut self.sender {
            Some(sender) => sender.poll_reset(cx),
            None => self.respond.poll_reset(cx),
        };
        if output.is_pending() && reset().is_ready() { Poll::Ready(Ok(None)) } else { output }
    }

    fn take(&mut self, chunk: &[u8]) -> Result<(), Error> {
        self.body.flow_control().release_capacity(chunk.len()).map_err(|_| Error::Malformed)?;
        self.partial.extend_from_slice(chunk);
        let mut rest = &self.partial[..];
        while let Some([is_compressed, len @ ..]) = rest.first_chunk::<5>() {
            if u32::from_be_bytes(*len) as usize > FRAME_BYTES_MAX {
                return Err(Error::RequestTooLarge);
            } else if *is_compressed != 0 {
                return Err(Error::Unimplemented);
            }
            let Some(message) = take_grpc_message(&mut rest) else { break };
            self.exchange.submit(message)?;
        }
        let used = self.partial.len() - rest.len();
        self.partial.drain(..used);
        self.exchange.port.keep_partial(&mut self.partial)
    }

    async fn send(&mut self, mut bytes: Bytes) -> Result<(), h2::Error> {
        let sender = match &mut self.sender {
            Some(sender) => sender,
            none => none.insert(self.respond.send_response(head(HeaderMap::new()), false)?),
        };
        while !bytes.is_empty() {
            sender.reserve_capacity(bytes.len().min(SEND_BUFFER_BYTES));
            while sender.capacity() == 0 {
                poll_fn(|cx| sender.poll_capacity(cx)).await.ok_or(Reason::CANCEL)??;
            }
            sender.send_data(bytes.split_to(sender.capacity().min(bytes.len())), false)?;
        }
        Ok(())
    }
}
