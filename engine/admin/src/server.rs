//! The HTTP server: one thread for connections and a small pool for handlers that block.
//!
//! Invariants: a body is read only after its caller is authenticated; idle or unauthenticated
//! connections cannot lock out an operator, because a new one evicts the least recently used.
//! Limits: the constants below.

use crate::access_control::{self, Access, GUEST, Remote, User};
use crate::authenticated_request::{Call, Reply};
use crate::change_pipeline::{Changes, Until};
use crate::fix_routes::TABLE_ROUTE;
use crate::handler_state::{Api, CLUSTER_CHANGES_MAX, READERS_MAX, STOPS_MAX};
use crate::node_trait::Node;
use crate::read_handlers;
use crate::route_definition::{Handler, Route};
use crate::route_table::ROUTES;
use axum::Router;
use axum::extract::{FromRequestParts, RawPathParams, Request};
use axum::http::{HeaderMap, Method};
use axum::routing::{MethodFilter, on};
use gavel_api::client::{PROOF_HEADER, REHEARSAL_HEADER, TERM_HEADER};
use gavel_api::model::{Change, TRANSFERS_ROUTE};
use gavel_api::tls::Stream;
use gavel_api::{Problem, lock};
use hyper::body::Body;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use std::io;
use std::os::fd::AsFd;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::net::{TcpListener, UnixListener};
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// Most open connections of the port, and of the socket.
const CONNECTIONS_MAX: usize = 128;
/// Most bytes of a request's line and headers.
const HEAD_BYTES_MAX: usize = 64 << 10;
/// Most bytes of a body.
const BODY_BYTES_MAX: usize = 64 << 10;
/// Longest wait for a handshake, a request or a body.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// Pause after a failed accept, for example at the limit of open files.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

struct Connection {
    remote: Remote,
    last_used: LastUsed,
}

/// When a connection last carried an authenticated request.
type LastUsed = Arc<Mutex<Option<Instant>>>;

/// Serves a port and a Unix socket until the process ends. The threads inherit the caller's CPU
/// affinity.
///
/// # Errors
/// If the system refuses a thread or a file descriptor.
pub fn serve(
    listener: Option<std::net::TcpListener>,
    socket: Option<std::os::unix::net::UnixListener>,
    node: Arc<dyn Node>,
    changes: Arc<Changes>,
) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .thread_name("gavel-admin")
        .max_blocking_threads(4 * READERS_MAX + 3 + 3 * STOPS_MAX + 2 * CLUSTER_CHANGES_MAX)
        .thread_keep_alive(Duration::from_secs(u32::MAX.into()))
        .build()?;
    let api = Arc::new(Api::new(node, changes));
    let router = router(&api);
    let context = runtime.enter();
    if let Some(socket) = socket {
        socket.set_nonblocking(true)?;
        tokio::spawn(accept_on_socket(UnixListener::from_std(socket)?, router.clone()));
    }
    if let Some(listener) = listener {
        listener.set_nonblocking(true)?;
        tokio::spawn(accept_on_port(TcpListener::from_std(listener)?, api, router));
    }
    drop(context);
    // Tokio panics if it cannot start its first pool thread. Start it now, not during trading.
    drop(runtime.spawn_blocking(|| ()));
    let thread = std::thread::Builder::new().name("gavel-admin".into());
    thread.spawn(move || runtime.block_on(std::future::pending::<()>()))?;
    Ok(())
}

async fn accept_on_port(listener: TcpListener, api: Arc<Api>, router: Router) {
    let mut open = OpenConnections::default();
    loop {
        let Ok((stream, address)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_RETRY).await;
            continue;
        };
        let api = Arc::clone(&api);
        let router = router.clone();
        let serve = async move |last_used| {
            stream.set_nodelay(true)?;
            let local_user = api.node.local_user(stream.as_fd());
            let mut remote = Remote { address: Some(address), local_user, ..Remote::default() };
            let Some(handshake) = api.node.access().tls.as_ref().map(|it| it.handshake(&[])) else {
                return serve_http(Box::new(stream), Connection { remote, last_used }, router)
                    .await;
            };
            let stream = timeout(READ_TIMEOUT, handshake.acceptor().accept(stream)).await?;
            let stream = stream.inspect_err(|error| api.note_failed_handshake(address, error))?;
            remote.chain = handshake.chain(stream.get_ref().1);
            serve_http(Box::new(stream), Connection { remote, last_used }, router).await
        };
        open.spawn(serve).await;
    }
}

async fn accept_on_socket(listener: UnixListener, router: Router) {
    let mut open = OpenConnections::default();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_RETRY).await;
            continue;
        };
        let local_user = stream.peer_cred().ok().map(|it| it.uid());
        let remote = Remote { local_user, ..Remote::default() };
        let router = router.clone();
        open.spawn(|last_used| {
            serve_http(Box::new(stream), Connection { remote, last_used }, router)
        })
        .await;
    }
}

/// The tasks of one listener's connections.
#[derive(Default)]
struct OpenConnections(Vec<(JoinHandle<io::Result<()>>, LastUsed)>);

impl OpenConnections {
    /// Starts a connection's task. At [`CONNECTIONS_MAX`], it evicts another.
    async fn spawn<F>(&mut self, serve: impl FnOnce(LastUsed) -> F)
    where
        F: Future<Output = io::Result<()>> + Send + 'static,
    {
        let Self(open) = self;
        open.retain(|(task, _)| !task.is_finished());
        if open.len() == CONNECTIONS_MAX {
            // Half of the slots stay available to connections that have not sent a request yet.
            let unused = open.iter().filter(|(_, used)| lock(used).is_none()).count();
            let spare_unused = unused < CONNECTIONS_MAX / 2;
            let ranked = open.iter().map(|(_, used)| *lock(used)).zip(0..);
            if let Some((_, at)) = ranked.filter(|(used, _)| used.is_some() == spare_unused).min() {
                open.remove(at).0.abort();
            }
        }
        let used = LastUsed::default();
        open.push((tokio::spawn(serve(Arc::clone(&used))), used));
        // Lets an evicted connection close before the next one is accepted.
        tokio::task::yield_now().await;
    }
}

async fn serve_http(
    stream: Box<dyn Stream>,
    connection: Connection,
    router: Router,
) -> io::Result<()> {
    let connection = Arc::new(connection);
    let router = TowerToHyperService::new(router);
    let service = service_fn(move |mut request: Request<hyper::body::Incoming>| {
        request.extensions_mut().insert(Arc::clone(&connection));
        router.call(request)
    });
    hyper::server::conn::http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(READ_TIMEOUT)
        .max_buf_size(HEAD_BYTES_MAX)
        .half_close(true)
        .serve_connection(TokioIo::new(stream), service)
        .await
        .map_err(io::Error::other)
}

fn router(api: &Arc<Api>) -> Router {
    let mut router = Router::new();
    for route in ROUTES {
        let (method, path) = route.method_and_path();
        let method =
            method.parse::<Method>().ok().and_then(|method| MethodFilter::try_from(method).ok());
        let mut method = method.expect("routes use standard methods");
        if matches!(route.handler, Handler::Probe(_)) {
            // HAProxy's `option httpchk` asks with OPTIONS by default.
            method = method.or(MethodFilter::OPTIONS);
        }
        let api = Arc::clone(api);
        let handler = move |mut request: Request| async move {
            let connection: Arc<Connection> =
                request.extensions_mut().remove().expect("`serve_http` has put it there");
            let reply = handle(Arc::clone(&api), (route, Arc::clone(&connection)), request).await;
            let reply = reply.unwrap_or_else(Reply::from);
            api.note_denial(route.request, &connection.remote, &reply);
            reply.into_response()
        };
        router = router.route(path, on(method, handler));
    }
    let refuse = |problem: Problem| move || async move { Reply::from(problem).into_response() };
    let detail = "This path takes another method; the Allow header names it.";
    router
        .method_not_allowed_fallback(refuse(Problem::new(405, "method_not_allowed", detail)))
        .fallback(refuse(Problem::not_found("There is no such path. See /openapi.json.")))
        .with_state(())
}

async fn handle(
    api: Arc<Api>,
    (route, connection): (&'static Route, Arc<Connection>),
    request: Request,
) -> Result<Reply, Problem> {
    let access = api.node.access();
    let (mut call, large) = read(&api, &access, (route, &connection), request).await?;
    let gate = match (route.is_change(), route.is_urgent) {
        (true, true) => &api.urgent,
        (true, false) if route.is_of_cluster => match (route.handler, route.until(&call)?) {
            (Handler::Operation(_), Until::InForce) => &api.cluster_operations,
            _ => &api.cluster,
        },
        (true, false) if route.request == TRANSFERS_ROUTE => &api.transfers,
        (true, false) => match route.small_change(&call) {
            Some(change) if change.is_quick_emergency() => &api.stops,
            Some(change) if change.is_slow_emergency() => &api.slow_emergencies,
            Some(Change::SetLimits(..) | Change::SetBands(..)) => &api.limits,
            _ => &api.writer,
        },
        (false, _) if route.request == TABLE_ROUTE => &api.logons,
        (false, _) if route.is_slow => &api.slow_readers,
        (false, _) if route.is_quick(&call) => &api.quick_readers,
        (false, _) => &api.readers,
    };
    let permit = Arc::clone(gate).acquire_owned().await;
    // A change runs to its end, and is audited, even if its caller goes away.
    let task = tokio::task::spawn_blocking(move || {
        let _permits = (permit, large);
        // A reload may have withdrawn the credentials while the request arrived or waited.
        let now = api.node.access();
        if !Arc::ptr_eq(&now, &access) {
            call.user = identify(&now, route, &call.headers, &connection)?;
        }
        answer(&api, route, &call)
    });
    task.await.map_err(|error| Problem::new(500, "internal", error.to_string()))?
}

/// Runs a route's handler, unless the caller has seen a newer history than this node's.
fn answer(api: &Api, route: &Route, call: &Call) -> Result<Reply, Problem> {
    let seen = call.header(TERM_HEADER).map(|it| it.parse::<u64>()).transpose();
    let seen = seen.map_err(|_| Problem::malformed(format!("{TERM_HEADER} is not a number.")))?;
    if let Some(proof) = call.header(PROOF_HEADER).filter(|_| call.user.is_some()) {
        api.node.take_history_proof(&proof);
    }
    // A rehearsal's high terms must not turn its callers away from the venue.
    let wants_rehearsal = call.header(REHEARSAL_HEADER).is_some_and(|it| it == "true");
    let seen = seen.filter(|_| wants_rehearsal == api.node.is_rehearsal());
    let term = seen.map(|seen| api.node.term_since(seen)).transpose()?.flatten();
    let reply = match route.handler {
        Handler::Probe(kind) => read_handlers::probe(api, call, kind),
        Handler::Read(read) => {
            if !route.is_public {
                call.user().require(route.role)?;
            }
            read(api, call).unwrap_or_else(Reply::from)
        }
        Handler::Change(parse) | Handler::Operation(parse) => {
            api.change(call, route.role, parse, route.until(call)?)
        }
    };
    let reply = reply.with(REHEARSAL_HEADER, api.node.is_rehearsal().to_string());
    let Some(term) = term else { return Ok(reply) };
    let reply = reply.with(TERM_HEADER, term.to_string());
    Ok(match api.node.history_proof().filter(|_| call.user.is_some()) {
        Some(proof) => reply.with(PROOF_HEADER, proof),
        None => reply,
    })
}

/// Authenticates the caller; `None` at an open health probe, and for a guest at a public route.
fn identify(
    access: &Access,
    route: &Route,
    headers: &HeaderMap,
    connection: &Connection,
) -> Result<Option<User>, Problem> {
    match access.authenticate(headers, &connection.remote) {
        Err(_) if access.open_probes && matches!(route.handler, Handler::Probe(_)) => Ok(None),
        Err(problem) if route.is_public && problem.code == GUEST => Ok(None),
        other => other.map(Some),
    }
}

/// Authenticates and reads a request. Also returns the permit that a large body holds.
async fn read(
    api: &Api,
    access: &Access,
    (route, connection): (&Route, &Connection),
    request: Request,
) -> Result<(Call, Option<OwnedSemaphorePermit>), Problem> {
    let (mut head, body) = request.into_parts();
    let received = Instant::now();
    access_control::check_origin(&head.headers, head.method == Method::GET)?;
    let user = identify(access, route, &head.headers, connection)?;
    if user.is_some() {
        *lock(&connection.last_used) = Some(Instant::now());
    }
    let parameters = RawPathParams::from_request_parts(&mut head, &()).await;
    let parameters = parameters.map_err(|_| Problem::not_found("The path is not UTF-8."))?;
    let is_small = body.size_hint().upper().is_some_and(|bytes| bytes <= BODY_BYTES_MAX as u64);
    let limit = match (&user, route.large_body_bytes.filter(|_| !is_small)) {
        (None, _) => 0,
        (Some(_), None) => BODY_BYTES_MAX,
        (Some(user), Some(bytes)) => user.require(route.role).map(|()| bytes)?,
    };
    let too_large =
        || Problem::new(413, "too_large", format!("The body is cut off or exceeds {limit} bytes."));
    // A body that is just too large is still read: closing on unread bytes resets the connection,
    // and the caller could lose the answer.
    if body.size_hint().lower() > 2 * limit as u64 {
        return Err(too_large());
    }
    let large = match limit > BODY_BYTES_MAX {
        true => Arc::clone(&api.large_body).acquire_owned().await.ok(),
        false => None,
    };
    let body = timeout(READ_TIMEOUT, axum::body::to_bytes(body, limit))
        .await
        .map_err(|_| Problem::new(408, "timeout", "The body did not arrive in time."))?
        .map_err(|_| too_large())?;
    let query = form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes());
    let call = Call {
        request: format!("{} {}", head.method, head.uri.path()),
        user,
        source: connection.remote.to_string(),
        parameter: parameters.iter().map(|(_, value)| value).collect(),
        query: query.into_owned().collect(),
        headers: head.headers,
        body,
        received,
    };
    Ok((call, large))
}
