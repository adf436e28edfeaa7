//! A connection that speaks etcd's gRPC API. Its runtime runs only inside [`Link::exchange`], so it
//! must not be used from a task of another tokio runtime.

use crate::connection::Link;
use bytes::Bytes;
use gavel_directory::Error;
use gavel_directory::codec::{Message, Raw};
use gavel_directory::etcd::WatchRequest;
use gavel_directory::protocol::{Call, METHODS, Method, Reply, Request, Response};
use h2::client::{ResponseFuture, SendRequest};
use http::{HeaderMap, HeaderValue, Uri};
use std::collections::VecDeque;
use std::io;
use std::net::TcpStream;
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

const WINDOW_BYTES: u32 = 8 << 20;

type Results = UnboundedSender<io::Result<Response>>;

pub(crate) struct GrpcLink {
    runtime: Runtime,
    sender: SendRequest<Bytes>,
    methods: Vec<(&'static Method, Uri)>,
    results: (Results, UnboundedReceiver<io::Result<Response>>),
    /// The one stream of all watches, and the requests that wait for `created` on it.
    watch: Option<h2::SendStream<Bytes>>,
    creating: VecDeque<u64>,
}

impl GrpcLink {
    pub(crate) fn open(stream: TcpStream) -> io::Result<Box<dyn Link>> {
        let (address, runtime) =
            (stream.peer_addr()?, Builder::new_current_thread().enable_all().build()?);
        let (sender, connection) = runtime.block_on(async {
            let mut builder = h2::client::Builder::new();
            builder.initial_window_size(WINDOW_BYTES).initial_connection_window_size(WINDOW_BYTES);
            let stream = tokio::net::TcpStream::from_std(stream)?;
            builder.handshake(stream).await.map_err(io::Error::other)
        })?;
        runtime.spawn(connection);
        let uri = |it: &Method| format!("http://{address}{}", it.grpc_path).parse();
        let methods = METHODS.iter().map(|it| Ok((it, uri(it).map_err(io::Error::other)?)));
        let (methods, results) = (methods.collect::<io::Result<_>>()?, unbounded_channel());
        let creating = VecDeque::new();
        Ok(Box::new(Self { runtime, sender, methods, results, watch: None, creating }))
    }

    fn begin(&mut self, request: &Request) -> Result<(), h2::Error> {
        let encoded = request.call.to_vec();
        let (tag, raw) = Raw::take(&mut &encoded[..]).unwrap_or((0, Raw::Varint(0)));
        let method = self.methods.iter().find(|it| it.0.tag == tag);
        // etcd would ignore the flag, and overwrite the value.
        let method = method.filter(|_| !request.call.appends());
        let (Some((_, uri)), Raw::Bytes(body)) = (method, raw) else {
            let _ = self.results.0.send(Ok(Response::new(request.id, Err(Error::Unimplemented))));
            return Ok(());
        };
        let message = [&[0][..], &(body.len() as u32).to_be_bytes(), body].concat().into();
        let is_watch = matches!(request.call, Call::Watch(_));
        if let Call::Watch(WatchRequest::Create(_)) = request.call {
            self.creating.push_back(request.id);
        }
        if let Some(stream) = self.watch.as_mut().filter(|_| is_watch) {
            return stream.send_data(message, false);
        }
        let mut head = http::Request::new(());
        (*head.method_mut(), *head.uri_mut()) = (http::Method::POST, uri.clone());
        let headers = head.headers_mut();
        headers.insert(http::header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
        headers.insert(http::header::TE, HeaderValue::from_static("trailers"));
        let (response, mut stream) = self.sender.clone().send_request(head, false)?;
        stream.send_data(message, !is_watch)?;
        let (id, results) = (if is_watch { 0 } else { request.id }, self.results.0.clone());
        if is_watch {
            self.watch = Some(stream);
        }
        self.runtime.spawn(async move {
            if let Err(error) = receive(response, (id, tag), &results).await {
                let _ = results.send(Err(io::Error::other(error)));
            }
        });
        Ok(())
    }
}

/// Passes on the messages of one call, and its refusal. Sends fail only when the link is dropped.
async fn receive(
    response: ResponseFuture,
    (id, tag): (u64, u64),
    results: &Results,
) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let ((head, mut body), mut input) = (response.await?.into_parts(), Vec::new());
    while let Some(chunk) = body.data().await.transpose()? {
        body.flow_control().release_capacity(chunk.len())?;
        input.extend_from_slice(&chunk);
        let mut rest = &input[..];
        while let Some(message) = gavel_directory::codec::take_grpc_message(&mut rest) {
            let mut reply = Reply::Unset;
            reply.merge_field(tag, Raw::Bytes(message), 0)?;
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
    let error = Error::ALL.iter().find(|error| id != 0 && error.text() == text).ok_or(text)?;
    let _ = results.send(Ok(Response::new(id, Err(*error))));
    Ok(())
}

impl Link for GrpcLink {
    fn send(&mut self, request: &Request) {
        if let Err(error) = self.begin(request) {
            let _ = self.results.0.send(Err(io::Error::other(error)));
        }
    }

    fn exchange(&mut self, wait: Duration, into: &mut Vec<Response>) -> io::Result<bool> {
        let results = &mut self.results.1;
        let first =
            self.runtime.block_on(async { tokio::time::timeout(wait, results.recv()).await });
        let rest = std::iter::from_fn(|| results.try_recv().ok());
        for response in first.ok().flatten().into_iter().chain(rest) {
            let mut response = response?;
            if matches!(&response.reply, Reply::Watch(watch) if watch.created) {
                response.id = self.creating.pop_front().unwrap_or(0);
            }
            into.push(response);
        }
        Ok(!into.is_empty())
    }
}
