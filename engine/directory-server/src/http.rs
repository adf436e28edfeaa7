//! The requests that are not gRPC: etcd's JSON gateway under /v3/, probes, /version and /metrics.
//!
//! Invariants: only probes, /version, Authenticate and the list of members need no user.

use crate::caller_authentication::{Credential, Peer};
use crate::etcd_call::Exchange;
use crate::json_gateway::{self, JsonCall, Refusal};
use crate::listen::{Connection, GREETING};
use crate::node_status_and_members::{CLUSTER_VERSION, VERSION};
use crate::shared_state::{Hub, race};
use crate::{grpc, metrics, probes};
use gavel_directory::Error;
use gavel_directory::protocol::{METHODS, Method};
use hyper::body::{Body, Bytes, Frame, SizeHint};
use hyper::header::{self, HeaderValue};
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::json;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use tokio::task::spawn_local;

/// A request's body, of either version of HTTP.
pub(crate) trait Input: Body<Data = Bytes, Error: ToString> + Unpin + 'static {}

impl<B: Body<Data = Bytes, Error: ToString> + Unpin + 'static> Input for B {}

/// Serves a connection of HTTP/1.1.
pub(crate) async fn serve(hub: &Rc<Hub>, connection: Connection) -> hyper::Result<()> {
    let Connection { reader, writer, peer } = connection;
    let service = hyper::service::service_fn(|request| async {
        Ok::<_, !>(route(hub, &peer, request).await)
    });
    let io = TokioIo::new(tokio::io::join(reader, writer));
    let connection = hyper::server::conn::http1::Builder::new().serve_connection(io, service);
    let mut connection = pin!(connection.with_upgrades());
    let stopping = async {
        hub.stopping().await;
        None
    };
    if let Some(ended) = race(async { Some(connection.as_mut().await) }, stopping).await {
        return ended;
    }
    connection.as_mut().graceful_shutdown();
    connection.await
}

pub(crate) async fn route<B: Input>(
    hub: &Rc<Hub>,
    peer: &Rc<Peer>,
    request: Request<B>,
) -> Response<Output<B>> {
    let path = request.uri().path();
    let query = request.uri().query().unwrap_or_default();
    let name = ["/v3/", "/v3beta/", "/v3alpha/"].iter().find_map(|it| path.strip_prefix(it));
    let name = name.map(|name| if name.starts_with("kv/lease/") { &name[3..] } else { name });
    let method = METHODS.iter().find(|method| Some(method.json_path) == name);
    let transport = hub.access.borrow().check_transport(peer);
    let role = || hub.access.borrow().role_of(peer, &Credential::of(request.headers()));
    let refusal = match (transport, path, method) {
        (Err(error), ..) => error,
        (_, _, Some(_)) if request.method() != hyper::Method::POST && !is_websocket(&request) => {
            return text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n");
        }
        // Refuse requests with an Origin header, or any web page could write through its visitor's
        // browser.
        (_, _, Some(_)) if request.headers().contains_key(header::ORIGIN) => {
            let why = "requests from web pages (with Origin) are refused\n";
            return text(StatusCode::FORBIDDEN, why);
        }
        (_, _, Some(method)) => return call(hub, peer, method, request).await,
        (_, "/version", _) => {
            let versions = json!({"etcdserver": VERSION, "etcdcluster": CLUSTER_VERSION});
            return whole(StatusCode::OK, versions);
        }
        (_, "/health", _) => {
            let (status, body) = probes::health(hub, query, role().is_ok()).await;
            return whole(status, body);
        }
        (_, "/metrics", _) => {
            return match role() {
                Ok(role) => text(StatusCode::OK, &metrics::render(hub, role.reads_all())),
                Err(error) => {
                    hub.mailboxes.borrow_mut().tally.count(error);
                    whole(StatusCode::UNAUTHORIZED, Refusal::from(error).body())
                }
            };
        }
        _ if name.is_some_and(|it| it.starts_with("auth/")) => Error::UsersAreConfigured,
        _ if name.is_some_and(|it| it.starts_with("cluster/")) => Error::Unimplemented,
        _ => {
            let checked = probes::checks(hub, path, query).await;
            let (status, body) = checked.unwrap_or((StatusCode::NOT_FOUND, "Not Found\n".into()));
            return text(status, &body);
        }
    };
    refuse(&refusal.into(), request.into_body())
}

fn is_websocket<B>(request: &Request<B>) -> bool {
    let asked = request.headers().get(header::UPGRADE);
    request.method() == hyper::Method::GET
        && asked.is_some_and(|it| it.as_bytes().eq_ignore_ascii_case(b"websocket"))
}

fn whole<B>(status: StatusCode, body: impl ToString) -> Response<Output<B>> {
    let mut response = Response::new(Output { first: Some(body.to_string()), rest: None });
    *response.status_mut() = status;
    let json = HeaderValue::from_static("application/json");
    response.headers_mut().insert(header::CONTENT_TYPE, json);
    response
}

fn text<B>(status: StatusCode, body: &str) -> Response<Output<B>> {
    let mut response = whole(status, body);
    let plain = HeaderValue::from_static("text/plain; charset=utf-8");
    response.headers_mut().insert(header::CONTENT_TYPE, plain);
    response
}

fn refuse<B: Input>(refusal: &Refusal, mut body: B) -> Response<Output<B>> {
    // Drain the body: a client that is still sending would otherwise see a broken connection
    // instead of its refusal.
    spawn_local(tokio::time::timeout(GREETING, async move {
        while let Some(Ok(_)) = poll_fn(|cx| Pin::new(&mut body).poll_frame(cx)).await {}
    }));
    whole(refusal.status(), refusal.body())
}

async fn call<B: Input>(
    hub: &Rc<Hub>,
    peer: &Rc<Peer>,
    method: &Method,
    request: Request<B>,
) -> Response<Output<B>> {
    let headers = request.headers();
    let needs_leader = headers.get("grpc-metadata-hasleader").is_some_and(|value| value == "true");
    let caller = hub.access.borrow().caller(peer, Credential::of(headers));
    // Over JSON, a timeout may have any number of digits, and zero means no deadline.
    let timeout = match grpc::timeout(headers, usize::MAX) {
        Ok(timeout) => timeout.filter(|it| !it.is_zero()),
        Err(status) => return refuse(&Refusal::invalid(status.message()), request.into_body()),
    };
    let call = match Exchange::new(hub, method, caller, needs_leader, timeout) {
        Ok(exchange) => JsonCall::new(hub, exchange, method.tag),
        Err(error) => return refuse(&error.into(), request.into_body()),
    };
    if is_websocket(&request) {
        return upgrade(hub, call, request);
    }
    let mut post = Post { call, body: request.into_body() };
    match poll_fn(|cx| post.poll_line(cx)).await {
        Ok(first) => whole::<B>(StatusCode::OK, "").map(|_| Output { first, rest: Some(post) }),
        Err(refusal) => refuse(&refusal, post.body),
    }
}

fn upgrade<B>(hub: &Rc<Hub>, call: JsonCall, request: Request<B>) -> Response<Output<B>> {
    let version = HeaderValue::from_static("13");
    let key = request.headers().get(header::SEC_WEBSOCKET_KEY);
    let key =
        key.filter(|_| request.headers().get(header::SEC_WEBSOCKET_VERSION) == Some(&version));
    let Some(accept) = key.map(|key| json_gateway::accept_key(key.as_bytes())) else {
        let why = "a WebSocket needs Sec-WebSocket-Key, and Sec-WebSocket-Version 13\n";
        let mut response = text(StatusCode::BAD_REQUEST, why);
        response.headers_mut().insert(header::SEC_WEBSOCKET_VERSION, version);
        return response;
    };
    spawn_local(json_gateway::serve_websocket(Rc::clone(hub), hyper::upgrade::on(request), call));
    let response = Response::builder()
        .status(StatusCode::SWITCHING_PROTOCOLS)
        .header(header::CONNECTION, "Upgrade")
        .header(header::UPGRADE, "websocket")
        .header(header::SEC_WEBSOCKET_ACCEPT, accept);
    response.body(Output { first: None, rest: None }).expect("base64 is a valid header")
}

/// A call whose requests are the body of a POST.
struct Post<B> {
    call: JsonCall,
    body: B,
}

impl<B: Input> Post<B> {
    fn poll_line(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<String>, Refusal>> {
        while self.call.exchange.wants_input()
            && let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(cx)
        {
            match frame.transpose().map_err(Refusal::invalid)? {
                Some(frame) => self.call.take(&frame.into_data().unwrap_or_default())?,
                None => self.call.finish()?,
            }
        }
        self.call.poll_line(cx)
    }
}

/// A response's body.
pub(crate) struct Output<B> {
    first: Option<String>,
    rest: Option<Post<B>>,
}

impl<B: Input> Body for Output<B> {
    type Data = Bytes;
    type Error = !;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, !>>> {
        let line = match (self.first.take(), &mut self.rest) {
            (None, Some(post)) => ready!(post.poll_line(cx)).unwrap_or_else(|refusal| {
                self.rest = None;
                Some(refusal.line())
            }),
            (first, _) => first,
        };
        Poll::Ready(line.map(|line| Ok(Frame::data(line.into()))))
    }

    fn size_hint(&self) -> SizeHint {
        match &self.rest {
            Some(post) if post.call.exchange.is_stream() => SizeHint::new(),
            _ => SizeHint::with_exact(self.first.as_ref().map_or(0, String::len) as u64),
        }
    }
}
