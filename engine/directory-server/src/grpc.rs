//! One gRPC call. tonic reads and writes its messages, compression and status; prost decodes them.
//!
//! tonic's router is not used: it needs handlers that can move between threads, and the service
//! runs on one thread without locks.
//! Limits: [`FRAME_BYTES_MAX`] for a message, also after decompression.
//! Source: the gRPC project's "gRPC over HTTP2", "Compression" and "Status codes".

use crate::caller_authentication::{Credential, Peer};
use crate::etcd_call::Exchange;
use crate::http2::{Headers, Received};
use crate::service_channel::Partial;
use crate::shared_state::Hub;
use bytes::{Buf, BufMut};
use futures_util::{Stream, StreamExt};
use gavel_directory::Error;
use gavel_directory::limits::FRAME_BYTES_MAX;
use gavel_directory::protocol::{Call, METHODS};
use hyper::body::{Body, Bytes, Frame};
use hyper::header::{ALLOW, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::{HeaderMap, Method, Request, Response, StatusCode};
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tonic::codec::{BufferSettings, CompressionEncoding, DecodeBuf, Decoder};
use tonic::codec::{EncodeBody, EncodeBuf, Encoder};
use tonic::{Code, Status, Streaming};

const GRPC: &str = "application/grpc";
static GRPC_ENCODING: HeaderName = HeaderName::from_static("grpc-encoding");
static GRPC_MESSAGE: HeaderName = HeaderName::from_static("grpc-message");
static GRPC_TIMEOUT: HeaderName = HeaderName::from_static("grpc-timeout");
static HAS_LEADER: HeaderName = HeaderName::from_static("hasleader");
/// Most digits that gRPC allows in a timeout.
const TIMEOUT_DIGITS_MAX: usize = 8;
/// tonic's buffers begin small, because every call allocates two.
const BUFFER_BYTES: usize = 256;
/// Messages that are ready together are sent in one batch, up to this size.
const BATCH_BYTES: usize = 32 << 10;

fn content_type(headers: &HeaderMap) -> &[u8] {
    headers.get(CONTENT_TYPE).map_or(&[], HeaderValue::as_bytes)
}

/// True if the request is meant as a gRPC call, even a faulty one.
pub(crate) fn concerns(request: &Request<Received>) -> bool {
    content_type(request.headers()).starts_with(GRPC.as_bytes())
        || METHODS.iter().any(|it| it.grpc_path == request.uri().path())
}

pub(crate) fn status_of(error: Error) -> Status {
    Status::new(Code::from_i32(error.grpc_code().into()), error.text())
}

/// Undoes tonic's encoding of the spaces in a status message. The specification leaves them as they
/// are, and so does etcd; clients that compare the text, such as our SDK, rely on that.
pub(crate) fn keep_spaces(headers: &mut HeaderMap) {
    if let Some(message) = headers.get_mut(&GRPC_MESSAGE)
        && let Ok(Ok(plain)) =
            message.to_str().map(|it| HeaderValue::try_from(it.replace("%20", " ")))
    {
        *message = plain;
    }
}

/// A refusal before any message is sent ("Trailers-Only").
fn refusal(status: Status) -> Headers {
    let mut response = status.into_http::<()>();
    keep_spaces(response.headers_mut());
    let encodings = HeaderValue::from_static("identity,gzip");
    response.headers_mut().insert("grpc-accept-encoding", encodings);
    response.into()
}

/// Refuses a request that is not valid gRPC with an HTTP error status, so that a plain HTTP client
/// does not take the response for a success.
fn http_refusal(status: StatusCode, why: &str) -> Headers {
    let mut response = refusal(Status::internal(why));
    *response.status_mut() = status;
    response.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
    response
}

/// Checks a call's headers. The call is boxed, because each future that holds it is moved.
pub(crate) fn begin(
    hub: &Rc<Hub>,
    peer: &Rc<Peer>,
    request: Request<Received>,
) -> Result<Box<Responses>, Headers> {
    let (head, body) = request.into_parts();
    let format = content_type(&head.headers).strip_prefix(GRPC.as_bytes());
    let format = format.map(|rest| rest.strip_prefix(b"+proto").unwrap_or(rest));
    if head.method != Method::POST {
        return Err(http_refusal(StatusCode::METHOD_NOT_ALLOWED, "a gRPC call is a POST"));
    } else if !matches!(format, Some([] | [b';', ..])) {
        let why = "the content-type must be application/grpc";
        return Err(http_refusal(StatusCode::UNSUPPORTED_MEDIA_TYPE, why));
    }
    let path = head.uri.path();
    let headers = &head.headers;
    let method = METHODS.iter().find(|it| it.grpc_path == path).ok_or_else(|| {
        let is_auth = path.starts_with("/etcdserverpb.Auth/");
        refusal(status_of(if is_auth { Error::UsersAreConfigured } else { Error::Unimplemented }))
    })?;
    let encoding = encoding(headers).map_err(refusal)?;
    let timeout = timeout(headers, TIMEOUT_DIGITS_MAX).map_err(refusal)?;
    let needs_leader = headers.get(&HAS_LEADER).is_some_and(|value| value == "true");
    let caller = hub.access.borrow().caller(peer, Credential::of(headers));
    let exchange = Exchange::new(hub, method, caller, needs_leader, timeout);
    let exchange = exchange.map_err(|error| refusal(status_of(error)))?;
    let partial = Arc::new(hub.partial());
    let decoder = Calls { tag: method.tag, partial: Arc::clone(&partial) };
    let body = Counted { body, partial };
    let requests = Streaming::new_request(decoder, body, encoding, Some(FRAME_BYTES_MAX));
    let requests = Some(requests);
    let ready = Bytes::new();
    Ok(Box::new(Responses { exchange, requests, only: None, first: None, ready }))
}

/// Waits for the first message, so that an early refusal needs no body.
pub(crate) async fn respond(
    mut responses: Box<Responses>,
) -> Result<Response<impl Body<Data = Bytes> + Unpin>, Headers> {
    let first = responses.next().await.unwrap_or_else(|| Err(Status::ok(""))).map_err(refusal)?;
    responses.first = Some(first);
    let body = EncodeBody::new_server(Encoded, responses, None, Default::default(), None);
    let mut response = Response::new(Box::pin(body));
    response.headers_mut().insert(CONTENT_TYPE, const { HeaderValue::from_static(GRPC) });
    Ok(response)
}

fn encoding(headers: &HeaderMap) -> Result<Option<CompressionEncoding>, Status> {
    match headers.get(&GRPC_ENCODING).map(HeaderValue::as_bytes) {
        None | Some(b"identity") => Ok(None),
        Some(b"gzip") => Ok(Some(CompressionEncoding::Gzip)),
        Some(other) => Err(Status::unimplemented(format!(
            "the grpc-encoding {} is not supported: compress with gzip, or not at all",
            other.escape_ascii()
        ))),
    }
}

/// The time that the header `grpc-timeout` gives a call, if the request has that header.
pub(crate) fn timeout(headers: &HeaderMap, digits_max: usize) -> Result<Option<Duration>, Status> {
    let Some(value) = headers.get(&GRPC_TIMEOUT) else { return Ok(None) };
    let timeout = value.as_bytes().split_last().and_then(|(unit, digits)| {
        let digits = str::from_utf8(digits).ok().filter(|it| it.len() <= digits_max)?;
        let unit_ns: u64 = match unit {
            b'H' => 3_600_000_000_000,
            b'M' => 60_000_000_000,
            b'S' => 1_000_000_000,
            b'm' => 1_000_000,
            b'u' => 1_000,
            b'n' => 1,
            _ => return None,
        };
        Some(Duration::from_nanos(unit_ns.saturating_mul(digits.parse().ok()?)))
    });
    timeout.map(Some).ok_or_else(|| Status::internal("malformed grpc-timeout"))
}

/// The response messages of a call. Polling it also takes the call's requests.
pub(crate) struct Responses {
    exchange: Exchange,
    /// The request stream; `None` once it has ended.
    requests: Option<Streaming<Call>>,
    /// The request of a single-request method. It runs once the request stream has ended.
    only: Option<Call>,
    /// The first response, which [`respond`] has waited for.
    first: Option<Bytes>,
    /// Frames from the exchange that are not passed on yet.
    ready: Bytes,
}

impl Responses {
    fn receive(&mut self, request: Option<Result<Call, Status>>) -> Result<(), Status> {
        let miscounted = || Status::unimplemented("this method takes exactly one request message");
        let request = request.transpose().map_err(|status| match status.code() {
            // For an oversized message tonic gives OUT_OF_RANGE; gRPC specifies RESOURCE_EXHAUSTED.
            Code::OutOfRange => Status::resource_exhausted(status.message()),
            _ => status,
        });
        match (request?, self.exchange.takes_many()) {
            (Some(call), true) => self.exchange.submit(call),
            (Some(call), false) => self.only.replace(call).map_or(Ok(()), |_| Err(miscounted()))?,
            (None, takes_many) => {
                if !takes_many {
                    self.exchange.submit(self.only.take().ok_or_else(miscounted)?);
                }
                self.exchange.end_input();
                self.requests = None;
            }
        }
        Ok(())
    }
}

impl Stream for Responses {
    type Item = Result<Bytes, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if let Some(first) = self.first.take() {
            return Poll::Ready(Some(Ok(first)));
        }
        while self.exchange.wants_input()
            && let Some(Poll::Ready(next)) = self.requests.as_mut().map(|it| it.poll_next_unpin(cx))
        {
            self.receive(next)?;
        }
        if self.ready.is_empty() {
            let Some(frames) = ready!(self.exchange.poll_output(cx))? else {
                return Poll::Ready(None);
            };
            self.ready = frames.into();
        }
        let len = self.ready.get_u32_le() as usize;
        Poll::Ready(Some(Ok(self.ready.split_to(len))))
    }
}

/// A request body that counts the bytes of incomplete messages buffered in tonic.
struct Counted {
    body: Received,
    partial: Arc<Partial>,
}

impl Body for Counted {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        Poll::Ready(frame.map(|frame| {
            // Report INTERNAL: tonic would take CANCELLED for the orderly end of the requests.
            let frame = frame.map_err(|error| Status::internal(error.to_string()))?;
            let bytes = self.partial.bytes() + frame.data_ref().map_or(0, Bytes::len);
            self.partial.set(bytes).map(|()| frame).map_err(status_of)
        }))
    }
}

/// Decodes the requests of one method.
struct Calls {
    tag: u32,
    partial: Arc<Partial>,
}

impl Decoder for Calls {
    type Item = Call;
    type Error = Status;

    fn decode(&mut self, message: &mut DecodeBuf<'_>) -> Result<Option<Call>, Status> {
        self.partial.set(0).map_err(status_of)?;
        let call = Call::decode_inner(self.tag, message.chunk());
        message.advance(message.remaining());
        call.map(Some).map_err(|error| Status::internal(error.to_string()))
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(BUFFER_BYTES, BATCH_BYTES)
    }
}

/// A pass-through encoder: responses were already encoded on entering their mailbox, where their
/// bytes are counted.
struct Encoded;

impl Encoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, out: &mut EncodeBuf<'_>) -> Result<(), Status> {
        out.put_slice(&message);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(BUFFER_BYTES, BATCH_BYTES)
    }
}
