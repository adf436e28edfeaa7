//! The client that docs/clients/protocol.md describes, without the SDK's session, and with a choice
//! of planted mistakes.

use crate::sdk_example::{print_report, request};
use ed25519_dalek::{Signer, SigningKey};
use gavel_client::is_answer;
use gavel_command::pause::pause;
use gavel_command::session::{new_uuid, resolve};
use gavel_types::{
    EstablishmentRejectCode, FlowType, Nanos, NegotiationRejectCode, ReportNo, SeqNo, SessionUuid,
    Term, TerminationCode,
};
use gavel_wire::client::{
    self, Application, Credentials, Establish, LastReport, Negotiate, RetransmitRequest,
};
use gavel_wire::credentials::{Signed, signed_bytes};
use gavel_wire::frame::{self, Frame, MAX_CLIENT_FRAME_BYTES, SCHEMA_VERSION};
use gavel_wire::server::{
    self, EstablishmentAck, EstablishmentReject, NoticeBody, Sequenced, ServerMessage, TermRuns,
};
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::ops::ControlFlow;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::{Duration, Instant};

const KEEPALIVE_MS: u32 = 500;
const KEEPALIVE: Duration = Duration::from_millis(KEEPALIVE_MS as u64);
const POLL: Duration = Duration::from_millis(5);
/// The node only echoes a Timestamp.
const TIMESTAMP: Nanos = Nanos(1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mistake {
    NoHeartbeat,
    DeliversTwice,
    NoResend,
    NoRetransmitRequest,
    DeliversBeyondGap,
    JudgesRollbackByNumber,
    IgnoresBust,
    IgnoresRollback,
    NegotiatesOnce,
}

/// The variables of the manual, and what the certification adds.
struct Session {
    id: SessionUuid,
    is_known: bool,
    next_request: SeqNo,
    pending: VecDeque<(SeqNo, Application)>,
    received: Vec<LastReport>,
    next_report: ReportNo,
    newest_term: Term,
    key: SigningKey,
    mistake: Option<Mistake>,
}

struct Connection {
    socket: TcpStream,
    nonce: [u8; 32],
    sent_at: Instant,
    /// The NextSeqNo of EstablishmentAck, once that has come.
    first_live: Option<ReportNo>,
    end: ReportNo,
    /// A retransmission is under way while `next_report` is below this.
    asked_until: ReportNo,
}

impl Connection {
    fn send(&mut self, encode: impl FnOnce(&mut [u8]) -> usize) -> io::Result<()> {
        let mut bytes = [0; MAX_CLIENT_FRAME_BYTES];
        let length = encode(&mut bytes);
        self.sent_at = Instant::now();
        self.socket.write_all(&bytes[..length])
    }

    fn send_request(&mut self, request: &Application) -> io::Result<()> {
        self.send(|out| client::encode_application(request, Nanos(0), out).unwrap())
    }
}

/// The error that makes the client reconnect.
fn reconnect<T>() -> io::Result<T> {
    Err(ErrorKind::ConnectionAborted.into())
}

pub(crate) fn run(mistake: Option<Mistake>) {
    let variable = |name| std::env::var(name).unwrap();
    let key_text = gavel_text::read(variable("GAVEL_KEY").as_ref()).unwrap();
    let mut session = Session {
        id: new_uuid(),
        is_known: false,
        next_request: SeqNo(1),
        pending: VecDeque::new(),
        received: Vec::new(),
        next_report: ReportNo(1),
        newest_term: Term(0),
        key: SigningKey::from_bytes(&gavel_text::secrets(&key_text).unwrap()[0]),
        mistake,
    };
    let (sender, commands) = channel();
    std::thread::spawn(move || io::stdin().lines().try_for_each(|it| sender.send(it.unwrap())));
    for addr in resolve(&variable("GAVEL_CONNECT")).unwrap().into_iter().cycle() {
        if session.serve(addr, &commands).is_ok() {
            return;
        }
        pause(POLL);
    }
}

impl Session {
    fn errs(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    /// Runs one connection. It ends without an error only at the end of the commands.
    fn serve(&mut self, addr: SocketAddr, commands: &Receiver<String>) -> io::Result<()> {
        let socket = TcpStream::connect(addr)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(POLL))?;
        let mut heard_at = Instant::now();
        let mut link = Connection {
            socket,
            nonce: [0; 32],
            sent_at: heard_at,
            first_live: None,
            end: ReportNo(0),
            asked_until: ReportNo(0),
        };
        let mut unread = Vec::new();
        let mut chunk = [0; 4_096];
        while self.take_commands(&mut link, commands)?.is_continue() {
            match link.socket.read(&mut chunk) {
                Ok(count @ 1..) => {
                    unread.extend(&chunk[..count]);
                    heard_at = Instant::now();
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                _ => return reconnect(),
            }
            while let Some(frame) = frame::split_server(&unread).unwrap() {
                self.on_frame(&mut link, &frame)?;
                unread.drain(..frame.whole_bytes);
            }
            if heard_at.elapsed() > 2 * KEEPALIVE {
                return reconnect();
            }
            let is_idle = link.first_live.is_some() && link.sent_at.elapsed() > KEEPALIVE / 2;
            if is_idle && !self.errs(Mistake::NoHeartbeat) {
                link.send(client::encode_unsequenced_heartbeat)?;
            }
        }
        link.send(|out| client::encode_terminate(self.id, TerminationCode::Finished, out))
    }

    fn take_commands(
        &mut self,
        link: &mut Connection,
        commands: &Receiver<String>,
    ) -> io::Result<ControlFlow<()>> {
        loop {
            let request = match commands.try_recv() {
                Ok(line) => request(&line).unwrap(),
                Err(TryRecvError::Empty) => return Ok(ControlFlow::Continue(())),
                Err(TryRecvError::Disconnected) => return Ok(ControlFlow::Break(())),
            };
            self.pending.push_back((self.next_request, request));
            self.next_request.0 += 1;
            if link.first_live.is_some() {
                link.send_request(&request)?;
            }
        }
    }

    fn on_frame(&mut self, link: &mut Connection, frame: &Frame<'_>) -> io::Result<()> {
        match server::decode(frame).unwrap() {
            ServerMessage::Challenge { nonce } => {
                link.nonce = nonce;
                if self.is_known { self.establish(link)? } else { self.negotiate(link)? }
            }
            ServerMessage::NegotiationResponse { .. }
            | ServerMessage::NegotiationReject {
                code: NegotiationRejectCode::DuplicateId, ..
            } => self.establish(link)?,
            ServerMessage::EstablishmentAck(ack) => self.on_ack(link, &ack)?,
            ServerMessage::EstablishmentReject(reject) => self.on_reject(&reject)?,
            ServerMessage::Sequence { next } => link.end = link.end.max(next),
            ServerMessage::Sequenced(report) => self.on_report(link, frame, &report),
            ServerMessage::Retransmission { .. } => {}
            _ => return reconnect(),
        }
        self.ask_for_missing(link)
    }

    fn credentials(&self, link: &Connection, message: Signed) -> Credentials {
        let signature = self.key.sign(&signed_bytes(&link.nonce, self.id, TIMESTAMP, message));
        let public_key = self.key.verifying_key().to_bytes();
        Credentials { public_key, signature: signature.to_bytes() }
    }

    fn negotiate(&self, link: &mut Connection) -> io::Result<()> {
        let message = Negotiate {
            uuid: self.id,
            timestamp: TIMESTAMP,
            client_flow: FlowType::Idempotent,
            credentials: self.credentials(link, Signed::Negotiate),
        };
        link.send(|out| client::encode_negotiate(&message, out))
    }

    fn oldest_pending(&self) -> SeqNo {
        self.pending.front().map_or(self.next_request, |(number, _)| *number)
    }

    fn last_report(&self) -> LastReport {
        self.received.last().copied().unwrap_or_default()
    }

    fn establish(&self, link: &mut Connection) -> io::Result<()> {
        let message = Establish {
            uuid: self.id,
            timestamp: TIMESTAMP,
            keepalive_ms: KEEPALIVE_MS,
            next_seq: self.oldest_pending(),
            cod_type: 0,
            cod_window_ms: 0,
            last: self.last_report(),
            credentials: self.credentials(link, Signed::Establish),
        };
        link.send(|out| {
            let length = client::encode_establish(&message, out);
            frame::set_version(out, SCHEMA_VERSION);
            length
        })
    }

    fn check_term(&mut self, runs: TermRuns<'_>) -> io::Result<()> {
        match runs.iter().last() {
            Some(run) if run.term < self.newest_term => return reconnect(),
            Some(run) => self.newest_term = run.term,
            None => {}
        }
        Ok(())
    }

    fn on_ack(&mut self, link: &mut Connection, ack: &EstablishmentAck<'_>) -> io::Result<()> {
        if self.newest_term == Term(0) {
            println!("ready");
        }
        self.check_term(ack.runs)?;
        self.is_known = true;
        link.first_live = Some(ack.next_number);
        link.end = ack.next_number;
        self.pending.retain(|(number, _)| *number >= ack.expected_seq);
        if self.errs(Mistake::NoResend) {
            self.pending.clear();
        }
        self.next_report = ReportNo(self.last_report().number.0 + 1);
        self.ask_for_missing(link)?;
        link.send(|out| client::encode_sequence(self.oldest_pending(), out))?;
        self.pending.iter().try_for_each(|(_, request)| link.send_request(request))
    }

    fn on_reject(&mut self, reject: &EstablishmentReject<'_>) -> io::Result<()> {
        self.check_term(reject.runs)?;
        match reject.code {
            EstablishmentRejectCode::AlreadyEstablished => {}
            EstablishmentRejectCode::Unnegotiated if !self.is_known => {}
            EstablishmentRejectCode::RolledBack => self.roll_back(reject),
            code => panic!("the session is refused: {code:?}"),
        }
        reconnect()
    }

    fn roll_back(&mut self, reject: &EstablishmentReject<'_>) {
        let checks_terms = !self.errs(Mistake::JudgesRollbackByNumber);
        let is_lost = |it: &mut LastReport| {
            it.number >= reject.next_number
                || checks_terms && !reject.runs.hold(it.term, it.index, reject.log_index)
        };
        self.received.pop();
        while self.received.pop_if(is_lost).is_some() {}
        if !self.errs(Mistake::IgnoresRollback) {
            println!("rollback {}", self.last_report().number);
        }
        if reject.next_number == ReportNo(0) && !self.errs(Mistake::NegotiatesOnce) {
            self.is_known = false;
        }
    }

    fn on_report(&mut self, link: &mut Connection, frame: &Frame<'_>, report: &Sequenced<'_>) {
        let Sequenced { number, stamp, .. } = *report;
        link.end = link.end.max(ReportNo(number.0 + 1));
        let is_taken = number == self.next_report
            || number < self.next_report && self.errs(Mistake::DeliversTwice)
            || number > self.next_report && self.errs(Mistake::DeliversBeyondGap)
            || number > self.next_report && self.errs(Mistake::NoRetransmitRequest);
        if !is_taken {
            return;
        }
        self.received.push(LastReport { term: stamp.term, index: stamp.index, number });
        self.next_report = ReportNo(number.0 + 1);
        if server::is_notice(frame.template) {
            if let Ok(NoticeBody::Bust(bust)) = server::decode_notice(frame)
                && !self.errs(Mistake::IgnoresBust)
            {
                println!("bust {number} {}", bust.trd_match_id);
            }
            return;
        }
        print_report(report);
        if is_answer(&report.body) && Some(number) >= link.first_live {
            self.pending.pop_front();
        }
    }

    fn ask_for_missing(&self, link: &mut Connection) -> io::Result<()> {
        let from = self.next_report;
        if from >= link.end || from < link.asked_until || self.errs(Mistake::NoRetransmitRequest) {
            return Ok(());
        }
        link.asked_until = link.end;
        let count = link.end.0 - from.0;
        let message = RetransmitRequest { uuid: self.id, timestamp: TIMESTAMP, from, count };
        link.send(|out| client::encode_retransmit_request(&message, out))
    }
}
