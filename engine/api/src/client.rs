//! A blocking client of the admin API, for `gavel`, tests and benchmarks.
//!
//! Invariants: a token leaves the host only under TLS; no proxy is used and no redirect followed.
//! Limits: [`RESPONSE_BYTES_MAX`]. Each request has a connection of its own, except in
//! failover_client.rs.

use crate::model::{Replication, Status};
use crate::problem_details::Problem;
use crate::tls::{self, Identity, Stream};
use crate::{SOCKET_FILE, URL_FILE, lock, unix_socket};
use http::request::Builder;
use http::{HeaderMap, HeaderValue, Method, Request, Uri};
use http_body_util::{BodyExt, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio_rustls::TlsConnector;

/// Most bytes of a response.
pub const RESPONSE_BYTES_MAX: usize = 64 << 20;

/// The HTTP header that gives the cursor up to which a page of an export has read the trades.
pub const CURSOR_HEADER: &str = "gavel-cursor";
/// The HTTP header in which a page of an export says which trades the node lacks.
pub const MISSING_HEADER: &str = "gavel-missing";
/// The HTTP header that counts the sides of a page's trades that lack their FIX order's texts.
pub const UNIDENTIFIED_HEADER: &str = "gavel-unidentified";
/// The HTTP header in which a page of one instrument's export names it as `id:ID`.
pub const SYMBOL_HEADER: &str = "gavel-symbol";
/// The HTTP header in which a page of one firm's export names it as `id:ID`.
pub const FIRM_HEADER: &str = "gavel-firm";
/// The HTTP headers that list the other instruments, and the other firms, that traded under an
/// export's requested names.
pub const NAMESAKES_HEADERS: [&str; 2] = ["gavel-namesakes", "gavel-firm-namesakes"];
/// The HTTP header in which an answer gives its node's term, and a request the highest term that
/// its caller has seen.
pub const TERM_HEADER: &str = "gavel-term";
/// The HTTP header in which an answer proves its node's history under the cluster's key, and a
/// request passes such a proof on. A member of an older history stops for good when it gets one.
pub const PROOF_HEADER: &str = "gavel-history-proof";
/// The HTTP header in which an answer says whether its node is a rehearsal, and a request whether
/// it is meant for one: `true` or `false`.
pub const REHEARSAL_HEADER: &str = "gavel-rehearsal";
/// The HTTP header in which a change of the cluster says when it is to be answered: `accepted` or
/// `in-force`.
pub const UNTIL_HEADER: &str = "gavel-until";
/// The code with which a node refuses a caller that has seen a term of a newer history.
pub const OLDER_HISTORY: &str = "older_history";

/// How the URL of a Unix socket begins.
const UNIX: &str = "unix:";

/// Most connections to one node that are kept for later reads.
const KEPT_MAX: usize = 8;

/// Why a request has no response.
pub type Error = Box<dyn std::error::Error + Send + Sync>;

/// What a client trusts and presents.
#[derive(Clone, Default)]
pub struct Credentials {
    /// A user's token.
    pub token: Option<String>,
    /// Stands in for a missing `token`, but only towards a loopback address.
    pub loopback_token: Option<String>,
    /// The authority that issued the node's certificate.
    pub ca_pem: Option<String>,
    /// A client certificate.
    pub identity: Option<Identity>,
}

/// The highest term in the answers of one venue's nodes, and the proof of the newest history among
/// them. Clones share both.
#[derive(Clone, Debug, Default)]
pub struct SeenTerm {
    term: Arc<AtomicU64>,
    /// The proof, after the term of the answer that had it.
    proof: Arc<Mutex<Option<(u64, HeaderValue)>>>,
    /// Whether all answers must be a rehearsal's, or none may be. `None` accepts both.
    wants_rehearsal: Option<bool>,
}

impl SeenTerm {
    /// For a caller that takes answers only from a rehearsal (true), or only from the venue.
    #[must_use]
    pub fn only_of_rehearsal(wants_rehearsal: bool) -> Self {
        Self { wants_rehearsal: Some(wants_rehearsal), ..Self::default() }
    }

    /// The highest term; `None` until a node has named one.
    #[must_use]
    pub fn term(&self) -> Option<u64> {
        Some(self.term.load(SeqCst)).filter(|term| *term > 0)
    }

    pub(crate) fn proof(&self) -> Option<HeaderValue> {
        lock(&self.proof).as_ref().map(|(_, proof)| proof.clone())
    }

    fn add_headers(&self, mut request: Builder) -> Builder {
        if let Some(proof) = self.proof() {
            request = request.header(PROOF_HEADER, proof);
        }
        if self.wants_rehearsal == Some(true) {
            request = request.header(REHEARSAL_HEADER, "true");
        }
        request.header(TERM_HEADER, self.term.load(SeqCst))
    }

    fn learn(&self, response: &Response) -> Result<(), Error> {
        match self.wants_rehearsal.zip(response.is_of_rehearsal()) {
            Some((false, true)) => return Err("it is a rehearsal, and not the venue".into()),
            Some((true, false)) => return Err("it is the venue, and no rehearsal".into()),
            _ => {}
        }
        let Some(term) = response.term() else { return Ok(()) };
        if let Some(proof) = response.headers.get(PROOF_HEADER) {
            let mut newest = lock(&self.proof);
            if newest.as_ref().is_none_or(|(known, _)| *known <= term) {
                *newest = Some((term, proof.clone()));
            }
        }
        self.term.fetch_max(term, SeqCst);
        Ok(())
    }
}

/// A response.
#[derive(Clone, Debug)]
pub struct Response {
    /// The HTTP status.
    pub status: u16,
    /// The body.
    pub body: String,
    headers: HeaderMap,
}

impl Response {
    pub(crate) fn term(&self) -> Option<u64> {
        self.headers.get(TERM_HEADER)?.to_str().ok()?.parse().ok()
    }

    /// True if this is the stored answer to an earlier request with the same Idempotency-Key.
    #[must_use]
    pub fn is_replayed(&self) -> bool {
        self.headers.contains_key("idempotent-replayed")
    }

    /// Whether a rehearsal has answered. `None` for a refusal that does not say.
    #[must_use]
    pub fn is_of_rehearsal(&self) -> Option<bool> {
        let said = self.headers.get(REHEARSAL_HEADER).map(|it| it.as_bytes() == b"true");
        // Older builds do not send the header.
        said.or_else(|| (self.status == 200).then_some(false))
    }

    /// The page of an export in this response.
    ///
    /// # Errors
    /// The node's [`Problem`] if it has refused.
    pub fn into_page(self) -> Result<Page, Error> {
        let header = |name: &str| self.headers.get(name)?.to_str().ok().map(String::from);
        let Some(cursor) = header(CURSOR_HEADER) else {
            self.json()?;
            return Err("the answer is no page of an export".into());
        };
        let link = header("link");
        let next = link.and_then(|it| Some(it.strip_prefix('<')?.split_once('>')?.0.into()));
        let is_csv = header("content-type").is_some_and(|it| it.starts_with(crate::CSV));
        let symbol = header(SYMBOL_HEADER);
        let firm = header(FIRM_HEADER);
        let namesakes = NAMESAKES_HEADERS.map(header);
        let unidentified = header(UNIDENTIFIED_HEADER).and_then(|it| it.parse().ok()).unwrap_or(0);
        let missing = header(MISSING_HEADER);
        let mut header = self.body;
        let rows =
            header.split_off(if is_csv { header.find('\n').map_or(0, |at| at + 1) } else { 0 });
        Ok(Page { header, rows, cursor, next, missing, unidentified, symbol, firm, namesakes })
    }

    /// The JSON of a successful response.
    ///
    /// # Errors
    /// The error that the node sent, or `foreign_server` if the body cannot be parsed.
    pub fn json(&self) -> Result<Value, Problem> {
        let foreign = |_| {
            let detail = format!("HTTP {} from a server that is no Gavel node.", self.status);
            Problem::new(502, "foreign_server", detail)
        };
        match self.status {
            200..300 => serde_json::from_str(&self.body).map_err(foreign),
            _ => Err(serde_json::from_str(&self.body).unwrap_or_else(foreign)),
        }
    }
}

/// A page of trades, positions or summaries.
#[derive(Clone, Debug)]
pub struct Page {
    /// The line of column names; empty for JSON lines.
    pub header: String,
    /// The page's rows, one complete line each.
    pub rows: String,
    /// The position up to which trades were read.
    pub cursor: String,
    /// The path and query of the next page, if there is one.
    pub next: Option<String>,
    /// A message that says which trades the node lacks, if any.
    pub missing: Option<String>,
    /// How many sides of the page's trades lack the texts of their FIX order.
    pub unidentified: u64,
    /// The selected instrument as `id:ID`. Older builds do not name it.
    pub symbol: Option<String>,
    /// The selected firm, in the same way.
    pub firm: Option<String>,
    /// The other instruments, and the other firms, that traded under the requested names, each as
    /// `id:ID, id:ID`.
    pub namesakes: [Option<String>; 2],
}

/// A client of one node.
pub struct Client {
    /// Longest time for one request.
    pub timeout: Duration,
    url: String,
    /// The data directory whose socket is used in place of `host` and `port`.
    directory: Option<PathBuf>,
    host: String,
    port: u16,
    token: Option<String>,
    tls: Option<TlsConnector>,
    /// The open connections that no request uses; `None` if this client keeps none.
    kept: Option<Mutex<Vec<SendRequest<String>>>>,
    /// The term that each request names and each answer may raise, if this client tracks one.
    seen: Option<SeenTerm>,
    runtime: tokio::runtime::Runtime,
}

impl Client {
    /// `url` is `http://HOST:PORT`, `https://HOST:PORT`, `HOST:PORT`, which uses TLS if
    /// `credentials` has a CA certificate, or what [`url_of`] gives for a data directory.
    ///
    /// # Errors
    /// If the URL or the credentials cannot be used.
    pub fn new(url: &str, credentials: &Credentials) -> Result<Self, Error> {
        let directory = url.strip_prefix(UNIX).and_then(|it| Path::new(it).parent());
        let uri: Uri = if directory.is_some() { "http://localhost" } else { url.trim() }.parse()?;
        let host = uri.host().ok_or("it names no host")?.to_owned();
        let (tls, port) = match (uri.scheme_str(), &credentials.ca_pem) {
            (Some("http"), _) | (None, None) => (None, 80),
            (Some("https") | None, Some(ca)) => {
                (Some(Arc::new(tls::client(ca, credentials.identity.as_ref())?).into()), 443)
            }
            (Some("https"), None) => return Err("https needs the CA's certificate (--ca)".into()),
            (Some(_), _) => return Err("only http and https are supported".into()),
        };
        if tls.is_none() && credentials.token.is_some() && !crate::is_loopback(&host) {
            return Err("a token is sent to another host only over https".into());
        }
        let loopback_token = credentials.loopback_token.as_ref();
        let loopback_token = loopback_token.filter(|_| crate::is_loopback(&host));
        Ok(Self {
            timeout: Duration::from_secs(60),
            url: url.trim().into(),
            directory: directory.map(Into::into),
            host,
            port: uri.port_u16().unwrap_or(if uri.scheme().is_some() { port } else { 8080 }),
            token: credentials.token.as_ref().or(loopback_token).cloned(),
            tls,
            kept: None,
            seen: None,
            runtime: tokio::runtime::Builder::new_current_thread().enable_all().build()?,
        })
    }

    /// A client of the Unix socket in a data directory.
    ///
    /// # Errors
    /// If the system refuses a file descriptor.
    pub fn on_socket(directory: &Path, timeout: Duration) -> Result<Self, Error> {
        let url = format!("{UNIX}{}", directory.join(SOCKET_FILE).display());
        Ok(Self { timeout, ..Self::new(&url, &Credentials::default())? })
    }

    /// The URL that this client was made for.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    pub(crate) fn has_tls(&self) -> bool {
        self.tls.is_some()
    }

    pub(crate) fn is_on_loopback(&self) -> bool {
        crate::is_loopback(&self.host)
    }

    /// Makes this client keep its connections between reads.
    pub(crate) fn keeping_connections(self, timeout: Duration) -> Self {
        Self { timeout, kept: Some(Mutex::default()), ..self }
    }

    /// Makes the node refuse this client's requests once `seen` is of a newer history.
    pub(crate) fn tracking(self, seen: &SeenTerm) -> Self {
        Self { seen: Some(seen.clone()), ..self }
    }

    /// Sends a request, given as `METHOD /path?query`.
    ///
    /// # Errors
    /// If the node cannot be reached or does not answer in time.
    pub fn send(
        &self,
        request: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Result<Response, Error> {
        self.send_within(self.timeout, request, headers, body)
    }

    /// As [`Self::send`], with another timeout.
    pub(crate) fn send_within(
        &self,
        timeout: Duration,
        request: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Result<Response, Error> {
        let (method, path) = request.split_once(' ').ok_or("a request is a method and a path")?;
        let mut request = Request::builder().method(method).uri(path);
        if headers.iter().all(|(name, _)| *name != "host") {
            request = request.header("host", format!("{}:{}", self.host, self.port));
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if let Some(token) = &self.token {
            request = request.header("authorization", format!("Bearer {token}"));
        }
        if let Some(seen) = &self.seen {
            request = seen.add_headers(request);
        }
        let request = request.header("content-type", crate::JSON).body(body.to_owned())?;
        let timed = async { tokio::time::timeout(timeout, self.exchange(request)).await };
        let response =
            self.runtime.block_on(timed).map_err(|_| format!("no answer in {timeout:?}"))??;
        if let Some(seen) = &self.seen {
            seen.learn(&response)?;
        }
        Ok(response)
    }

    /// The node's status with its health issues. The node reads no table for it.
    ///
    /// # Errors
    /// The node's [`Problem`] if it refuses; else as [`Client::send`].
    pub fn quick_status(&self) -> Result<Status, Error> {
        self.read("GET /admin/status?quick=true")
    }

    /// A member's view of its cluster, without the figures that come from samples.
    ///
    /// # Errors
    /// As [`Client::quick_status`].
    pub fn quick_replication(&self) -> Result<Replication, Error> {
        self.read("GET /admin/replication_status?quick=true")
    }

    fn read<T: serde::de::DeserializeOwned>(&self, request: &str) -> Result<T, Error> {
        Ok(serde_json::from_value(self.send(request, &[], "")?.json()?)?)
    }

    /// Fetches a page of an export, by its path and query.
    ///
    /// # Errors
    /// The node's [`Problem`] if it refuses; else as [`Client::send`].
    pub fn page(&self, path: &str) -> Result<Page, Error> {
        self.send(&format!("GET {path}"), &[], "")?.into_page()
    }

    /// Sends a request. Only reads use a kept connection: the node may have closed the connection,
    /// and only a read is safe to repeat on a new one.
    async fn exchange(&self, request: Request<String>) -> Result<Response, Error> {
        let kept = self.kept.as_ref().filter(|_| request.method() == Method::GET);
        let Some(kept) = kept else { return ask(&mut self.connect().await?, request).await };
        let mut sender = lock(kept).pop();
        let early = match &mut sender {
            Some(sender) => ask(sender, request.clone()).await.ok(),
            None => None,
        };
        let response = match early {
            Some(response) => response,
            None => ask(sender.insert(self.connect().await?), request).await?,
        };
        let mut kept = lock(kept);
        let has_room = kept.len() < KEPT_MAX;
        kept.extend(sender.filter(|_| has_room));
        Ok(response)
    }

    async fn connect(&self) -> Result<SendRequest<String>, Error> {
        let (sender, connection) = http1::handshake(TokioIo::new(self.open().await?)).await?;
        tokio::spawn(connection);
        Ok(sender)
    }

    async fn open(&self) -> Result<Box<dyn Stream>, Error> {
        if let Some(directory) = &self.directory {
            let stream = unix_socket::connect(directory, SOCKET_FILE)?;
            stream.set_nonblocking(true)?;
            return Ok(Box::new(tokio::net::UnixStream::from_std(stream)?));
        }
        let host = self.host.trim_matches(['[', ']']);
        let stream = tokio::net::TcpStream::connect((host, self.port)).await?;
        stream.set_nodelay(true)?;
        Ok(match &self.tls {
            None => Box::new(stream),
            Some(tls) => Box::new(tls.connect(host.to_owned().try_into()?, stream).await?),
        })
    }
}

/// The URL of the node that runs on a data directory: its socket, unless the caller presents
/// credentials of its own or the node has none.
///
/// # Errors
/// If no node with an admin API has run there.
pub fn url_of(directory: &Path, credentials: &Credentials) -> Result<String, Error> {
    let socket = directory.join(SOCKET_FILE);
    if credentials.token.is_none() && credentials.identity.is_none() && socket.exists() {
        return Ok(format!("{UNIX}{}", socket.display()));
    }
    let url = gavel_text::read(&directory.join(URL_FILE)).map_err(|why| why.to_string())?;
    Ok(url.trim().into())
}

async fn ask(
    sender: &mut SendRequest<String>,
    request: Request<String>,
) -> Result<Response, Error> {
    sender.ready().await?;
    let (head, body) = sender.send_request(request).await?.into_parts();
    let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await?.to_bytes();
    let body = String::from_utf8_lossy(&body).into();
    Ok(Response { status: head.status.as_u16(), body, headers: head.headers })
}

/// Percent-encodes text for a path segment or a query value.
#[must_use]
pub fn encode(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>().replace('+', "%20")
}
