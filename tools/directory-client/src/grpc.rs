//! A connection that speaks etcd's gRPC API. Its runtime runs only inside [`Link::exchange`], so it
//! must not be used from a task of another tokio runtime.

use crate::Config;
use crate::connection::Link;
use bytes::Bytes;
use gavel_directory::Error;
use gavel_directory::etcd::WatchRequest;
use gavel_directory::protocol::{Call, METHODS, Reply, Request, Response};
use h2::client::{ResponseFuture, SendRequest};
use http::{HeaderMap, HeaderValue, Uri};
use std::collections::VecDeque;
use std::io;
use std::net::TcpStream;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

const WINDOW_BYTES: u32 = 8 << 20;
/// The length of gRPC's message prefix: a flag, and the length (32 bits, big endian).
const PREFIX_BYTES: usize = 5;

type Results = UnboundedSender<io::Result<Response>>;
type Failure = Box<dyn std::error::Error + Send + Sync>;

pub(crate) struct GrpcLink {
    runtime: Runtime,
    requests: UnboundedSender<Request>,
    results: UnboundedReceiver<io::Result<Response>>,
    /// The ids of the watch requests whose `created` response has not arrived yet.
    creating: VecDeque<u64>,
}

impl GrpcLink {
    pub(crate) fn open(config: &Config, stream: TcpStream) -> io::Result<Box<dyn Link>> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (requests, queued) = unbounded_channel();
        let (sender, results) = unbounded_channel();
        let config = config.clone();
        runtime.spawn(async move {
            if let Err(error) = run(&config, stream, queued, sender.clone()).await {
                let _ = sender.send(Err(io::Error::other(error)));
            }
        });
        Ok(Box::new(Self { runtime, requests, results, creating: VecDeque::new() }))
    }
}

/// Connects and logs in, and then begins each request.
async fn run(
    config: &Config,
    stream: TcpStream,
    mut requests: UnboundedReceiver<Request>,
    results: Results,
) -> Result<(), Failure> {
    let address = stream.peer_addr()?;
    let stream = tokio::net::TcpStream::from_std(stream)?;
    let (scheme, sender) = match &config.tls {
        None => ("http", handshake(stream).await?),
        Some(tls) => {
            let mut client = (*tls.config).clone();
            client.alpn_protocols = vec![b"h2".into()];
            let connector = tokio_rustls::TlsConnector::from(std::sync::Arc::new(client));
            ("https", handshake(connector.connect(tls.name_of(address), stream).await?).await?)
        }
    };
    let methods = METHODS
        .iter()
        .map(|it| format!("{scheme}://{address}{}", it.grpc_path).parse().map(|uri| (it.tag, uri)));
    let methods = methods.collect::<Result<_, _>>()?;
    let mut calls = Calls { sender, methods, token: None, watch: None };
    let mut refusal = None;
    if let Some(user) = &config.user {
        let (sender, mut answer) = unbounded_channel();
        calls.begin(&Request { id: 1, ..user.call().into() }, &sender)?;
        match answer.recv().await.ok_or("the call ended")??.into_result() {
            Ok(Reply::LogIn(it)) => calls.token = Some(it.token.try_into()?),
            Ok(_) | Err(Error::AuthNotEnabled) => {}
            Err(error) => refusal = Some(error),
        }
    }
    while let Some(request) = requests.recv().await {
        match refusal {
            Some(error) => drop(results.send(Ok(Response::new(request.id, Err(error))))),
            None => calls.begin(&request, &results)?,
        }
    }
    Ok(())
}

async fn handshake(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
) -> Result<SendRequest<Bytes>, h2::Error> {
    let mut builder = h2::client::Builder::new();
    builder.initial_window_size(WINDOW_BYTES).initial_connection_window_size(WINDOW_BYTES);
    let (sender, connection) = builder.handshake(stream).await?;
    tokio::spawn(connection);
    Ok(sender)
}

struct Calls {
    sender: SendRequest<Bytes>,
    /// The URI of each call's method, by the call's tag.
    methods: Vec<(u32, Uri)>,
    token: Option<HeaderValue>,
    /// The one stream of all watches.
    watch: Option<h2::SendStream<Bytes>>,
}

impl Calls {
    fn begin(&mut self, request: &Request, results: &Results) -> Result<(), h2::Error> {
        let mut message = Vec::with_capacity(128);
        message.extend([0; PREFIX_BYTES]);
        let tag = request.call.encode_inner(&mut message);
        let len = (message.len() - PREFIX_BYTES) as u32;
        message[1..PREFIX_BYTES].copy_from_slice(&len.to_be_bytes());
        // Refuse an append as unimplemented: etcd would ignore its flag and overwrite the value.
        let method = self.methods.iter().find(|it| it.0 == tag).filter(|_| !request.call.appends());
        let Some((_, uri)) = method else {
            let _ = results.send(Ok(Response::new(request.id, Err(Error::Unimplemented))));
            return Ok(());
        };
        let is_watch = matches!(request.call, Call::Watch(_));
        if let Some(stream) = self.watch.as_mut().filter(|_| is_watch) {
            return stream.send_data(message.into(), false);
        }
        let mut head = http::Request::new(());
        (*head.method_mut(), *head.uri_mut()) = (http::Method::POST, uri.clone());
        let headers = head.headers_mut();
        headers.insert(http::header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
        headers.insert(http::header::TE, HeaderValue::from_static("trailers"));
        if let Some(token) = &self.token {
            headers.insert("token", token.clone());
        }
        let (response, mut stream) = self.sender.clone().send_request(head, false)?;
        stream.send_data(message.into(), !is_watch)?;
        let id = if is_watch { 0 } else { request.id };
        let results = results.clone();
        if is_watch {
            self.watch = Some(stream);
        }
        tokio::spawn(async move {
            if let Err(error) = receive(response, (id, tag), &results).await {
                let _ = results.send(Err(io::Error::other(error)));
            }
        });
        Ok(())
    }
}

/// Takes the first message off the bytes, if it is complete.
fn take_message<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let ([_, len @ ..], rest) = bytes.split_first_chunk::<PREFIX_BYTES>()?;
    let (message, rest) = rest.split_at_checked(u32::from_be_bytes(*len) as usize)?;
    *bytes = rest;
    Some(message)
}

/// Passes on the messages of one call, and its refusal. Sends fail only when the link is dropped.
async fn receive(
    response: ResponseFuture,
    (id, tag): (u64, u32),
    results: &Results,
) -> Result<(), Failure> {
    let (head, mut body) = response.await?.into_parts();
    let mut input = Vec::new();
    while let Some(chunk) = body.data().await.transpose()? {
        body.flow_control().release_capacity(chunk.len())?;
        input.extend_from_slice(&chunk);
        let mut rest = &input[..];
        while let Some(message) = take_message(&mut rest) {
            let reply = Reply::decode_inner(tag, message).map_err(|error| error.to_string())?;
            let _ = results.send(Ok(Response::new(id, Ok(reply))));
        }
        let used = input.len() - rest.len();
        input.drain(..used);
    }
    let trailers: HeaderMap = body.trailers().await?.unwrap_or(head.headers);
    if id != 0 && trailers.get("grpc-status").is_some_and(|status| status == "0") {
        return Ok(());
    }
    let text = trailers.get("grpc-message").map_or(Ok("the call ended"), HeaderValue::to_str)?;
    let error = Error::ALL.iter().find(|error| error.text() == text).ok_or(text)?;
    let _ = results.send(Ok(Response::new(id, Err(*error))));
    Ok(())
}

impl Link for GrpcLink {
    fn send(&mut self, request: &Request) {
        if let Call::Watch(WatchRequest::Create(_)) = request.call {
            self.creating.push_back(request.id);
        }
        // A send fails only if the connection has failed, which `exchange` reports.
        let _ = self.requests.send(request.clone());
    }

    fn exchange(&mut self, wait: Duration, into: &mut Vec<Response>) -> io::Result<bool> {
        let results = &mut self.results;
        let first =
            self.runtime.block_on(async { tokio::time::timeout(wait, results.recv()).await });
        let rest = std::iter::from_fn(|| results.try_recv().ok());
        for response in first.ok().flatten().into_iter().chain(rest) {
            let mut response = response?;
            if matches!(&response.reply, Reply::Watch(watch) if watch.created) {
                response.id = self.creating.pop_front().unwrap_or(0);
            }
            // A refusal of the stream of watches is the answer to the watch that opened it.
            if response.id == 0
                && response.error != 0
                && let Some(id) = self.creating.pop_front()
            {
                into.push(Response { id, ..response.clone() });
            }
            into.push(response);
        }
        Ok(!into.is_empty())
    }
}
