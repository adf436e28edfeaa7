//! A firm's FIX engine for tests: it tracks its own sequence numbers, and checks the gateway's.

use crate::fix_message::{Message, frame};
use crate::venue::WITHIN;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use tokio_rustls::rustls::{ClientConfig, ClientConnection, StreamOwned};

trait Socket: Read + Write {}
impl<T: Read + Write> Socket for T {}

impl Message {
    /// Checks that the message has these fields.
    #[track_caller]
    pub(crate) fn has(self, fields: &str) -> Self {
        for field in fields.split('|') {
            assert!(self.to_string().contains(&format!("|{field}|")), "{field} is not in {self}");
        }
        self
    }
}

pub(crate) struct Firm {
    sender: &'static str,
    pub(crate) tls: Option<Arc<ClientConfig>>,
    socket: Option<BufReader<Box<dyn Socket>>>,
    pub(crate) next_out: u64,
    pub(crate) next_in: u64,
}

fn now() -> String {
    let time = format!("{:.0}", gavel_text::utc_now());
    time.replace(['-', 'Z'], "").replace('T', "-")
}

impl Firm {
    pub(crate) fn new(sender: &'static str) -> Self {
        Self { sender, tls: None, socket: None, next_out: 1, next_in: 1 }
    }

    /// Connects and sends a Logon with further fields. Returns the answer, if one comes.
    pub(crate) fn try_log_on(&mut self, gateway: SocketAddr, more: &str) -> Option<Message> {
        let socket = TcpStream::connect(gateway).unwrap();
        socket.set_read_timeout(Some(WITHIN)).unwrap();
        self.socket = Some(BufReader::new(match self.tls.clone() {
            None => Box::new(socket),
            Some(tls) => {
                let connection = ClientConnection::new(tls, gateway.ip().into()).unwrap();
                Box::new(StreamOwned::new(connection, socket))
            }
        }));
        if more.contains("141=Y") {
            self.next_out = 1;
            self.next_in = 1;
        }
        self.send("A", &format!("98=0|108=600|{more}"));
        let answer = self.read();
        self.next_out -= u64::from(answer.is_none());
        answer
    }

    /// Logs on, and sends a ResendRequest if the answer's MsgSeqNum shows a gap.
    #[track_caller]
    pub(crate) fn log_on(&mut self, gateway: SocketAddr, more: &str) {
        let answer = self.try_log_on(gateway, more).expect("the Logon is answered").has("35=A");
        let number: u64 = answer.get(34).parse().unwrap();
        assert!(number >= self.next_in, "the numbers fall: {answer:?}");
        if number == self.next_in {
            self.next_in += 1;
        } else {
            self.send("2", &format!("7={}|16=0|", self.next_in));
        }
    }

    pub(crate) fn send(&mut self, kind: &str, fields: &str) {
        let header = format!("34={}|49={}|52={}|56=GAVEL|", self.next_out, self.sender, now());
        let bytes = frame("FIX.4.4", &format!("35={kind}|{header}{fields}"));
        // A closed connection shows at the next read.
        let _ = self.socket.as_mut().unwrap().get_mut().write_all(&bytes);
        self.next_out += 1;
    }

    /// Sends a limit order for ACME, which is good till cancel.
    pub(crate) fn order(&mut self, fields: &str) {
        self.send("D", &format!("{fields}|55=ACME|40=2|59=1|60={}|", now()));
    }

    /// The next message, whatever its number; `None` once the connection has ended.
    pub(crate) fn read(&mut self) -> Option<Message> {
        let mut bytes = Vec::new();
        loop {
            let begin = bytes.len();
            self.socket.as_mut()?.read_until(1, &mut bytes).ok().filter(|bytes| *bytes > 0)?;
            if bytes[begin..].starts_with(b"10=") {
                assert!(str::from_utf8(&bytes).is_ok(), "{bytes:?}");
                return Message::take(&mut bytes.as_slice());
            }
        }
    }

    /// Reads the message with the next expected MsgSeqNum. It is no gap fill or TestRequest.
    #[track_caller]
    pub(crate) fn next(&mut self) -> Message {
        loop {
            let message = self.read().expect("the connection is open");
            let number: u64 = message.get(34).parse().unwrap();
            assert!(number >= self.next_in || message.get(43) == "Y", "too low: {message:?}");
            if number == self.next_in && message.get(35) == "4" {
                self.next_in = message.get(36).parse().unwrap();
            } else if number == self.next_in {
                self.next_in += 1;
                if message.get(35) != "1" {
                    return message;
                }
                self.send("0", &format!("112={}|", message.get(112)));
            }
        }
    }

    /// Checks that no message is pending: the next one must be the answer to a TestRequest.
    #[track_caller]
    pub(crate) fn is_quiet(&mut self) {
        self.send("1", "112=QUIET|");
        self.next().has("35=0|112=QUIET");
    }

    /// Answers the gateway's Logout, and returns its text.
    #[track_caller]
    pub(crate) fn is_logged_out(&mut self) -> String {
        let text = self.next().has("35=5").get(58).to_owned();
        self.send("5", "");
        assert!(self.read().is_none(), "the connection ends");
        text
    }

    pub(crate) fn disconnect(&mut self) {
        self.socket = None;
    }
}
