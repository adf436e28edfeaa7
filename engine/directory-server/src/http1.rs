//! HTTP/1.1: etcd's JSON gateway under /v3/, and /version, /health and /metrics.
//!
//! Limits: [`BODY_BYTES_MAX`] for one request message.

use crate::exchange::Exchange;
use crate::hub::Hub;
use crate::listen::GREETING;
use crate::maintenance::{CLUSTER_VERSION, VERSION};
use crate::{json, metrics};
use gavel_directory::Error;
use gavel_directory::codec::{Message, take_grpc_message};
use gavel_directory::etcd::{RangeRequest, RangeResponse};
use gavel_directory::limits::FRAME_BYTES_MAX;
use gavel_directory::protocol::{Call, METHODS, Method, Reply};
use hyper::body::{Body, Bytes, Frame, Incoming, SizeHint};
use hyper::header::{CONTENT_TYPE, HeaderValue, ORIGIN};
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::convert::Infallible;
use std::future::poll_fn;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};

/// Room for the largest request in base64.
const BODY_BYTES_MAX: usize = 2 * FRAME_BYTES_MAX;
/// A node is healthy if it can answer a linearizable read in this time.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) async fn serve(
    hub: &Rc<Hub>,
    io: impl AsyncRead + AsyncWrite + Unpin,
) -> hyper::Result<()> {
    let service = hyper::service::service_fn(|request| async {
        Ok::<_, Infallible>(route(hub, request).await)
    });
    hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(io), service).await
}

async fn route(hub: &Rc<Hub>, request: Request<Incoming>) -> Response<Output> {
    let path = request.uri().path();
    let name = ["/v3/", "/v3beta/", "/v3alpha/"].iter().find_map(|it| path.strip_prefix(it));
    let name = name.map(|name| if name.starts_with("kv/lease/") { &name[3..] } else { name });
    match (path, METHODS.iter().find(|method| Some(method.json_path) == name)) {
        (_, Some(_)) if request.method() != hyper::Method::POST => {
            text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n")
        }
        // Without authentication, any web page could otherwise write through its visitor's browser.
        (_, Some(_)) if request.headers().contains_key(ORIGIN) => {
            text(StatusCode::FORBIDDEN, "requests from web pages (with Origin) are refused\n")
        }
        (_, Some(method)) => call(hub, method, request).await,
        ("/version", _) => {
            whole(StatusCode::OK, json!({"etcdserver": VERSION, "etcdcluster": CLUSTER_VERSION}))
        }
        ("/health" | "/readyz" | "/livez", _) => {
            let is_local = request.uri().query().is_some_and(|it| it.contains("serializable=true"));
            health(hub, is_local || path == "/livez").await
        }
        ("/metrics", _) => text(StatusCode::OK, &metrics::render(hub)),
        _ if name.is_some_and(|it| it.starts_with("auth/") || it.starts_with("cluster/")) => {
            Refusal::from(Error::Unimplemented).response()
        }
        _ => text(StatusCode::NOT_FOUND, "Not Found\n"),
    }
}

async fn health(hub: &Rc<Hub>, serializable: bool) -> Response<Output> {
    let read = Call::Range(RangeRequest { serializable, ..RangeRequest::key("health") });
    match tokio::time::timeout(HEALTH_TIMEOUT, hub.call::<RangeResponse>(read)).await {
        Ok(Ok(_)) => whole(StatusCode::OK, json!({"health": "true"})),
        _ => {
            let body = json!({"health": "false", "reason": "RAFT NO LEADER"});
            whole(StatusCode::SERVICE_UNAVAILABLE, body)
        }
    }
}

fn whole(status: StatusCode, body: impl ToString) -> Response<Output> {
    let mut response = Response::new(Output { first: Some(body.to_string()), rest: None });
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn text(status: StatusCode, body: &str) -> Response<Output> {
    let mut response = whole(status, body);
    let plain = HeaderValue::from_static("text/plain; charset=utf-8");
    response.headers_mut().insert(CONTENT_TYPE, plain);
    response
}

async fn call(hub: &Rc<Hub>, method: &Method, request: Request<Incoming>) -> Response<Output> {
    let asked = request.headers().get("grpc-metadata-hasleader");
    let exchange = Exchange::new(hub, method, asked.is_some_and(|value| value == "true"));
    let (tag, body) = (method.tag, request.into_body());
    let mut call = JsonCall { exchange, tag, body, partial: Vec::new(), lines: VecDeque::new() };
    match poll_fn(|cx| call.poll_line(cx)).await {
        Ok(first) => whole(StatusCode::OK, "").map(|_| Output { first, rest: Some(call) }),
        Err(refusal) => {
            tokio::task::spawn_local(tokio::time::timeout(GREETING, discard(call.body)));
            refusal.response()
        }
    }
}

/// A client that is still sending would see a broken connection instead of its refusal.
async fn discard(mut body: Incoming) {
    while let Some(Ok(_)) = poll_fn(|cx| Pin::new(&mut body).poll_frame(cx)).await {}
}

/// A gRPC status code and its message.
struct Refusal(u16, String);

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        Self(error.grpc_code(), error.text().into())
    }
}

impl Refusal {
    fn invalid(what: impl ToString) -> Self {
        Self(Error::Malformed.grpc_code(), what.to_string())
    }

    fn status(&self) -> StatusCode {
        match self.0 {
            3 | 11 => StatusCode::BAD_REQUEST,
            5 => StatusCode::NOT_FOUND,
            8 => StatusCode::TOO_MANY_REQUESTS,
            9 => StatusCode::PRECONDITION_FAILED,
            12 => StatusCode::NOT_IMPLEMENTED,
            14 => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    fn response(&self) -> Response<Output> {
        whole(self.status(), json!({"error": self.1, "message": self.1, "code": self.0}))
    }

    /// The last line of a stream.
    fn line(&self) -> String {
        let (code, status) = (self.status().as_u16(), self.status().canonical_reason());
        let error = json!({
            "grpc_code": self.0, "http_code": code, "message": self.1, "http_status": status,
        });
        format!("{}\n", json!({"error": error}))
    }
}

struct JsonCall {
    exchange: Exchange,
    tag: u64,
    body: Incoming,
    partial: Vec<u8>,
    /// Each is sent as a chunk of its own, because some clients parse chunk by chunk.
    lines: VecDeque<String>,
}

impl JsonCall {
    fn poll_line(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<String>, Refusal>> {
        while self.exchange.wants_input()
            && let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(cx)
        {
            let frame = frame.transpose().map_err(Refusal::invalid)?;
            self.take(frame.map(|it| it.into_data().unwrap_or_default()).as_deref())?;
            self.exchange.port.keep_partial(&mut self.partial)?;
        }
        if self.lines.is_empty() {
            let bytes = ready!(self.exchange.poll_output(cx))?.unwrap_or_default();
            let (mut rest, fields) = (&bytes[..], json::fields_of(Reply::descriptors(), self.tag));
            let around = if self.exchange.is_stream() { ["{\"result\":", "}\n"] } else { [""; 2] };
            while let Some(message) = take_grpc_message(&mut rest) {
                let mut line = around[0].into();
                json::from_protobuf(message, fields, &mut line);
                self.lines.push_back(line + around[1]);
            }
        }
        Poll::Ready(Ok(self.lines.pop_front()))
    }

    /// Takes the next part of the body, or its end.
    fn take(&mut self, chunk: Option<&[u8]>) -> Result<(), Refusal> {
        self.partial.extend_from_slice(chunk.unwrap_or_default());
        if self.partial.len() > BODY_BYTES_MAX {
            return Err(Error::RequestTooLarge.into());
        } else if chunk.is_some_and(|chunk| !self.exchange.is_stream() || !chunk.contains(&b'}')) {
            return Ok(());
        }
        let text = self.partial.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&self.partial);
        let mut values = serde_json::Deserializer::from_slice(text).into_iter::<Value>();
        let fields = json::fields_of(Call::descriptors(), self.tag);
        for value in values.by_ref() {
            if chunk.is_some() && value.as_ref().is_err_and(serde_json::Error::is_eof) {
                break;
            }
            let message = json::to_protobuf(&value.map_err(Refusal::invalid)?, fields);
            self.exchange.submit(&message.map_err(Refusal::invalid)?)?;
        }
        self.partial = text[values.byte_offset()..].to_vec();
        if chunk.is_none() {
            self.exchange.end_input()?;
        }
        Ok(())
    }
}

/// A response's body.
struct Output {
    first: Option<String>,
    rest: Option<JsonCall>,
}

impl Body for Output {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let line = match (self.first.take(), &mut self.rest) {
            (None, Some(call)) => ready!(call.poll_line(cx)).unwrap_or_else(|refusal| {
                self.rest = None;
                Some(refusal.line())
            }),
            (first, _) => first,
        };
        Poll::Ready(line.map(|line| Ok(Frame::data(line.into()))))
    }

    fn size_hint(&self) -> SizeHint {
        match &self.rest {
            Some(call) if call.exchange.is_stream() => SizeHint::new(),
            _ => SizeHint::with_exact(self.first.as_ref().map_or(0, String::len) as u64),
        }
    }
}
