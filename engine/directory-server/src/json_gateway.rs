//! One call of etcd's JSON gateway: JSON values in, lines of JSON out, by POST or over a WebSocket.
//!
//! Limits: [`BODY_BYTES_MAX`] for one request message.
//! Source: RFC 6455 for the WebSocket.

use crate::etcd_call::Exchange;
use crate::json_transcoding;
use crate::listen::GREETING;
use crate::service_channel::Partial;
use crate::shared_state::{Hub, race};
use base64::prelude::{BASE64_STANDARD, Engine};
use futures_util::{SinkExt, StreamExt};
use gavel_directory::Error;
use gavel_directory::limits::FRAME_BYTES_MAX;
use gavel_directory::protobuf::{Message, take_frame};
use gavel_directory::protocol::{Call, Reply};
use hyper::StatusCode;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use tokio_websockets::{CloseCode, Limits, ServerBuilder};

/// The largest body: enough for the largest request in base64.
const BODY_BYTES_MAX: usize = 2 * FRAME_BYTES_MAX;

/// A gRPC status code and its message.
pub(crate) struct Refusal(u16, String);

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        Self(error.grpc_code(), error.text().into())
    }
}

impl From<tonic::Status> for Refusal {
    fn from(status: tonic::Status) -> Self {
        Self(status.code() as u16, status.message().into())
    }
}

impl Refusal {
    pub(crate) fn invalid(what: impl ToString) -> Self {
        Self(Error::Malformed.grpc_code(), what.to_string())
    }

    pub(crate) fn status(&self) -> StatusCode {
        match self.0 {
            3 | 9 | 11 => StatusCode::BAD_REQUEST,
            4 => StatusCode::GATEWAY_TIMEOUT,
            5 => StatusCode::NOT_FOUND,
            7 => StatusCode::FORBIDDEN,
            8 => StatusCode::TOO_MANY_REQUESTS,
            12 => StatusCode::NOT_IMPLEMENTED,
            14 => StatusCode::SERVICE_UNAVAILABLE,
            16 => StatusCode::UNAUTHORIZED,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    /// This error as the JSON body of an HTTP response.
    pub(crate) fn body(&self) -> Value {
        json!({"error": self.1, "message": self.1, "code": self.0})
    }

    /// This error as the JSON line that ends a streamed response.
    pub(crate) fn line(&self) -> String {
        let code = self.status().as_u16();
        let status = self.status().canonical_reason();
        let error = json!({
            "grpc_code": self.0, "http_code": code, "message": self.1, "http_status": status,
        });
        format!("{}\n", json!({"error": error}))
    }
}

pub(crate) struct JsonCall {
    pub(crate) exchange: Exchange,
    tag: u32,
    input: Vec<u8>,
    partial: Partial,
    /// Output lines. Each is sent as its own chunk or frame, as some clients parse one at a time.
    lines: VecDeque<String>,
}

impl JsonCall {
    pub(crate) fn new(hub: &Hub, exchange: Exchange, tag: u32) -> Self {
        Self { exchange, tag, input: Vec::new(), partial: hub.partial(), lines: VecDeque::new() }
    }

    /// Polls for the next line of the response; `None` when the call is complete.
    pub(crate) fn poll_line(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Result<Option<String>, Refusal>> {
        if self.lines.is_empty() {
            let bytes = ready!(self.exchange.poll_output(cx))?.unwrap_or_default();
            let mut rest = &bytes[..];
            let fields = json_transcoding::fields_of(Reply::descriptors(), self.tag);
            let around = if self.exchange.is_stream() { ["{\"result\":", "}\n"] } else { [""; 2] };
            while let Some(message) = take_frame(&mut rest) {
                let mut line = around[0].into();
                json_transcoding::from_protobuf(message, fields, &mut line);
                self.lines.push_back(line + around[1]);
            }
        }
        Poll::Ready(Ok(self.lines.pop_front()))
    }

    /// Buffers a chunk of the request's body. A streaming call submits each complete JSON value.
    pub(crate) fn take(&mut self, chunk: &[u8]) -> Result<(), Refusal> {
        self.input.extend_from_slice(chunk);
        if self.input.len() > BODY_BYTES_MAX {
            return Err(Error::RequestTooLarge.into());
        } else if self.exchange.is_stream() && chunk.contains(&b'}') {
            self.parse(false)?;
        }
        Ok(self.partial.keep(&mut self.input)?)
    }

    /// Ends the input, and submits what is buffered. As at etcd, an empty body is an empty request.
    pub(crate) fn finish(&mut self) -> Result<(), Refusal> {
        self.parse(true)?;
        if !self.exchange.takes_many() {
            self.submit(&[])?;
        }
        self.exchange.end_input();
        Ok(self.partial.keep(&mut self.input)?)
    }

    fn parse(&mut self, is_complete: bool) -> Result<(), Refusal> {
        let input = std::mem::take(&mut self.input);
        let text = input.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&input);
        let mut values = serde_json::Deserializer::from_slice(text).into_iter::<Value>();
        let fields = json_transcoding::fields_of(Call::descriptors(), self.tag);
        for value in values.by_ref() {
            if !is_complete && value.as_ref().is_err_and(serde_json::Error::is_eof) {
                break;
            }
            let message = json_transcoding::to_protobuf(&value.map_err(Refusal::invalid)?, fields);
            self.submit(&message.map_err(Refusal::invalid)?)?;
        }
        self.input = text[values.byte_offset()..].to_vec();
        Ok(())
    }

    fn submit(&mut self, message: &[u8]) -> Result<(), Refusal> {
        self.exchange.submit(Call::decode_inner(self.tag, message).map_err(Refusal::invalid)?);
        Ok(())
    }
}

/// The value of `Sec-WebSocket-Accept` for a client's key.
pub(crate) fn accept_key(key: &[u8]) -> String {
    let keyed = [key, b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"].concat();
    BASE64_STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, &keyed))
}

/// Runs the call on an upgraded connection, with one JSON value a message.
pub(crate) async fn serve_websocket(
    hub: Rc<Hub>,
    upgrade: OnUpgrade,
    mut call: JsonCall,
) -> Result<(), Box<dyn std::error::Error>> {
    let _counted = hub.count_connection(true);
    let limits = Limits::default().max_payload_len(Some(BODY_BYTES_MAX));
    let mut socket = ServerBuilder::new().limits(limits).serve(TokioIo::new(upgrade.await?));
    let refusal = loop {
        let line = poll_fn(|cx| {
            // A call with a single request keeps reading after it, to answer pings and see a close.
            while (call.exchange.wants_input() || !call.exchange.takes_many())
                && let Poll::Ready(message) = socket.poll_next_unpin(cx)
            {
                match message.transpose().map_err(Refusal::invalid)? {
                    None => return Poll::Ready(Ok(None)),
                    Some(it) if it.is_text() || it.is_binary() => {
                        call.take(it.as_payload())?;
                        if !call.exchange.takes_many() {
                            call.finish()?;
                        }
                    }
                    Some(_) => {}
                }
            }
            call.poll_line(cx)
        });
        match line.await {
            Ok(Some(line)) => socket.send(text(&line)).await?,
            ended => break ended.err(),
        }
    };
    drop(call);
    let goodbye = async {
        if let Some(refusal) = refusal {
            socket.send(text(&refusal.line())).await?;
        }
        socket.send(tokio_websockets::Message::close(Some(CloseCode::NORMAL_CLOSURE), "")).await?;
        socket.close().await
    };
    let patience = async {
        tokio::time::sleep_until(tokio::time::Instant::now() + GREETING).await;
        Ok(())
    };
    Ok(race(goodbye, patience).await?)
}

fn text(line: &str) -> tokio_websockets::Message {
    tokio_websockets::Message::text(line.trim_end().to_owned())
}
