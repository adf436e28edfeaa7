//! A blocking client of the admin API, for `gavel`, tests and benchmarks.
//!
//! Invariants: a token leaves the host only under TLS; no proxy is used and no redirect followed.
//! Limits: one connection for each request, [`RESPONSE_BYTES_MAX`].

use crate::problem::Problem;
use crate::tls::{self, Identity, Stream};
use http::{HeaderMap, Request, Uri};
use http_body_util::{BodyExt, Limited};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::TlsConnector;

/// Most bytes of a response.
pub const RESPONSE_BYTES_MAX: usize = 64 << 20;

/// The header of an export's page with the position up to which trades were read.
pub const CURSOR_HEADER: &str = "gavel-cursor";
/// The header of an export's page with the trades that the node lacks.
pub const MISSING_HEADER: &str = "gavel-missing";

/// Why a request has no response.
pub type Error = Box<dyn std::error::Error + Send + Sync>;

/// What a client trusts and presents.
#[derive(Default)]
pub struct Credentials {
    /// A user's token.
    pub token: Option<String>,
    /// The authority that issued the node's certificate.
    pub ca_pem: Option<String>,
    /// A client certificate.
    pub identity: Option<Identity>,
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
    /// The JSON of a successful response.
    ///
    /// # Errors
    /// The node's problem, or one that says that the server is no Gavel node.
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
    /// Whole lines.
    pub rows: String,
    /// The position up to which trades were read.
    pub cursor: String,
    /// The path and query of the next page, if there is one.
    pub next: Option<String>,
    /// The trades that the node lacks, in words.
    pub missing: Option<String>,
}

/// A client of one node.
pub struct Client {
    /// Longest time for one request.
    pub timeout: Duration,
    host: String,
    port: u16,
    token: Option<String>,
    tls: Option<TlsConnector>,
    runtime: tokio::runtime::Runtime,
}

impl Client {
    /// `url` is `http://HOST:PORT`, `https://HOST:PORT` or `HOST:PORT`; the last uses TLS if an
    /// authority is given.
    ///
    /// # Errors
    /// If the URL or the credentials cannot be used.
    pub fn new(url: &str, credentials: &Credentials) -> Result<Self, Error> {
        let uri: Uri = url.trim().parse()?;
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
        Ok(Self {
            timeout: Duration::from_secs(60),
            host,
            port: uri.port_u16().unwrap_or(if uri.scheme().is_some() { port } else { 8080 }),
            token: credentials.token.clone(),
            tls,
            runtime: tokio::runtime::Builder::new_current_thread().enable_all().build()?,
        })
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
        let request = request.header("content-type", crate::JSON).body(body.to_owned())?;
        let timed = async { tokio::time::timeout(self.timeout, self.exchange(request)).await };
        self.runtime.block_on(timed).map_err(|_| format!("no answer in {:?}", self.timeout))?
    }

    /// Fetches a page of an export, by its path and query.
    ///
    /// # Errors
    /// The node's [`Problem`] if it refuses; else as [`Client::send`].
    pub fn page(&self, path: &str) -> Result<Page, Error> {
        let response = self.send(&format!("GET {path}"), &[], "")?;
        let header = |name: &str| response.headers.get(name)?.to_str().ok().map(String::from);
        let Some(cursor) = header(CURSOR_HEADER) else {
            response.json()?;
            return Err("the answer is no page of an export".into());
        };
        let link = header("link");
        let next = link.and_then(|it| Some(it.strip_prefix('<')?.split_once('>')?.0.into()));
        let is_csv = header("content-type").is_some_and(|it| it.starts_with(crate::CSV));
        let (missing, mut header) = (header(MISSING_HEADER), response.body);
        let rows =
            header.split_off(if is_csv { header.find('\n').map_or(0, |at| at + 1) } else { 0 });
        Ok(Page { header, rows, cursor, next, missing })
    }

    async fn exchange(&self, request: Request<String>) -> Result<Response, Error> {
        let host = self.host.trim_matches(['[', ']']);
        let stream = tokio::net::TcpStream::connect((host, self.port)).await?;
        stream.set_nodelay(true)?;
        let stream: Box<dyn Stream> = match &self.tls {
            None => Box::new(stream),
            Some(tls) => Box::new(tls.connect(host.to_owned().try_into()?, stream).await?),
        };
        let (mut sender, connection) =
            hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        let (head, body) = sender.send_request(request).await?.into_parts();
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await?.to_bytes();
        let body = String::from_utf8_lossy(&body).into();
        Ok(Response { status: head.status.as_u16(), body, headers: head.headers })
    }
}

/// Percent-encodes text for a path segment or a query value.
#[must_use]
pub fn encode(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>().replace('+', "%20")
}
