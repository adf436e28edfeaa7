//! `gavel venue steer`: sends one administrative request and prints the answer.
//!
//! Inputs -> outputs: a command line and a node -> the node's answer and an exit status.
//! Invariants: the request is sent once, in a new session. The session is finished after the
//! answer, so that the node frees its slot soon.
//! Limits: `timeout_ms` for a session, and again for the answer.
//! Not here: interpreting a request (the node), sequences of requests.

mod args;
mod define;

pub(crate) use args::SteerArgs;

use crate::instruments::Listed;
use crate::outcome::{self, Broken, Outcome};
use crate::session;
use anyhow::{Context, Result, bail, ensure};
use gavel_client::{Application, Client, ClientConfig, Event, Follow, Sequenced, SequencedBody};
use gavel_command::order_port_probe::newest_history;
use gavel_types::{MarketDataQuery, MdReqId, SteeringResult};
use serde::Serialize;
use std::time::Duration;

/// How long to wait for the node to confirm the end of the session. The result does not depend on
/// it.
const FINISH_TIMEOUT: Duration = Duration::from_millis(500);

/// The note that an account's limits do not cover orders without an account.
const ACCOUNT_NOTE: &str = "note: this applies to orders that name the account. Orders without one go to their \
     firm's default account; without a firm, only their session's limits apply: --session";

/// The node's answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Answer {
    /// The kind of request.
    pub request: &'static str,
    /// What it was about: a symbol, an account, a session or the venue.
    pub subject: String,
    /// The request's id.
    pub request_id: u64,
    /// Whether the request was applied.
    pub done: bool,
    /// The node's result code.
    pub result: String,
    /// The tag of the field that the node rejected, or 0.
    pub tag: u32,
    /// The number of orders that the request ended.
    pub total_affected: u64,
    /// The log index of the request's record.
    pub index: u64,
    /// Term of that record.
    pub term: u64,
    /// Time of that record (UTC, ns).
    pub time_ns: u64,
    /// A note that the request removed the values it left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<&'static str>,
}

impl std::fmt::Display for Answer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { request, subject, index, .. } = self;
        if self.done {
            write!(f, "{request} {subject}: done, in record {index}")?;
            return match self.total_affected {
                0 => Ok(()),
                1 => write!(f, "; 1 order ended by it"),
                orders => write!(f, "; {orders} orders ended by it"),
            };
        }
        write!(f, "{request} {subject}: refused ({}), in record {index}", self.result)?;
        if self.tag != 0 {
            write!(f, ", tag {}", self.tag)?;
        }
        f.write_str(explained(&self.result))
    }
}

/// A hint for a refusal.
fn explained(result: &str) -> &'static str {
    match result {
        "UnknownSymbol" => ": it is delisted, or not there yet: see `gavel venue instrument`",
        "UnknownSession" => ": gavel data journal cat shows sessions by their numbers",
        "ValueIncorrect" => {
            ": a value is outside its range or contradicts another, or the symbol is suspended"
        }
        "OrdersLive" => {
            ": its live orders would not fit. Cancel them first, or only widen lot and bounds"
        }
        "NoRoom" => ": raise book.symbols_max or book.accounts_max",
        "NotAuthorized" => ": the node wants a key with the role admin (--key)",
        "UnsupportedMessageType" => ": the node is of an older version",
        "ThrottleLimitExceeded" => {
            ": the node takes fewer messages a second (sessions.throttle_per_s)"
        }
        _ => "",
    }
}

/// Runs the verb.
///
/// # Errors
/// If the node cannot be reached, refuses the session, or does not answer in time.
pub(crate) fn run(args: &SteerArgs) -> Result<Outcome> {
    let answer = ask(args)?;
    if args.json {
        println!("{}", serde_json::to_string(&answer)?);
    } else {
        println!("{answer}");
        answer.note.inspect(|note| println!("note: {note}"));
        if answer.done && args.request.limits_an_account() {
            println!("{ACCOUNT_NOTE}");
        }
    }
    Ok(Outcome::success_if(answer.done))
}

fn ask(args: &SteerArgs) -> Result<Answer> {
    let mut client = connect(args)?;
    let answer = exchange(&mut client, args);
    client.finish();
    // The answer is valid even if the node never sees the end of the session.
    let _ = client.poll_until(FINISH_TIMEOUT, &mut |_| {}, Client::is_finished);
    client.close();
    answer
}

fn connect(args: &SteerArgs) -> Result<Client> {
    let addrs = session::resolve(&args.connect)?;
    let config = ClientConfig {
        key: args.key.as_deref().map(session::read_key).transpose()?,
        in_flight_max: 1,
        give_up_after_ms: args.timeout_ms,
        answer_timeout_ms: args.timeout_ms,
        ..ClientConfig::new(addrs[0], session::new_operator_uuid())
    };
    let config = ClientConfig { addrs, ..config };
    let history = newest_history(&config, &args.tls);
    let client = Client::connect_following(config, Follow::Any);
    let mut client = client.context("cannot create a client")?;
    args.tls.configure(&mut client);
    client.require_history(history);
    client.read_notices();
    let polled = client.poll_until(args.timeout(), &mut |_| {}, Client::is_established);
    let ready = polled.map_err(outcome::judge).with_context(|| no_session(args))?;
    ensure!(ready, "{}", no_session(args));
    Ok(client)
}

/// The venue's instruments, if the request names one. A node that cannot list them is not sent a
/// definition that would reset values of a symbol that it has.
fn instruments(client: &mut Client, args: &SteerArgs) -> Result<Listed> {
    let Some(word) = args.request.symbol() else { return Ok(Listed::default()) };
    let (listed, _) = Listed::ask(client, args.timeout(), &mut |_| {})?;
    if listed.0.is_none()
        && matches!(&args.request, args::Request::DefineSymbol(it) if !it.names_all())
    {
        let symbol = listed.resolve(word)?;
        let mut is_known = false;
        let query = MarketDataQuery { md_req_id: MdReqId(1), symbol, depth: 1, reserved: [0; 3] };
        client.submit(&Application::MarketData(query))?;
        let mut on_event = |event: Event<'_>| {
            if let Event::Report(report) = event {
                is_known |= matches!(report.body, SequencedBody::MarketData(_));
            }
        };
        let polled = client.poll_until(args.timeout(), &mut on_event, |it| it.in_flight() == 0);
        ensure!(
            polled.map_err(outcome::judge)?,
            "no answer within {} ms; nothing was changed",
            args.timeout_ms
        );
        ensure!(
            !is_known,
            "symbol {symbol} exists, and this node cannot tell its values: name every value"
        );
    }
    Ok(listed)
}

fn exchange(client: &mut Client, args: &SteerArgs) -> Result<Answer> {
    let timeout = args.timeout();
    let listed = instruments(client, args)?;
    let subject = args.request.subject(&listed)?;
    let mut answer = None;
    let mut rolled_back = false;
    let mut on_event = |event: Event<'_>| match event {
        Event::Report(report) => answer = answer_of(args, &subject, &report).or(answer.take()),
        Event::RolledBack { .. } => rolled_back = true,
        _ => {}
    };
    client.submit(&args.request.message(args.request_id, &listed)?)?;
    let polled = client.poll_until(timeout, &mut on_event, |client| client.in_flight() == 0);
    let answered = polled.map_err(outcome::judge)?;
    if rolled_back {
        return Err(Broken::RolledBack.into());
    }
    match answer {
        Some(answer) => Ok(answer),
        None if answered => bail!("the node says that the request never reached it; ask again"),
        None => bail!(
            "no answer within {} ms. The request may have been applied: gavel data journal cat \
             shows whether it is in the log",
            args.timeout_ms
        ),
    }
}

fn no_session(args: &SteerArgs) -> String {
    format!(
        "no session with a node at {} within {} ms: is gaveld running there (--connect), and does \
         it know the key (--key)?",
        args.connect, args.timeout_ms
    )
}

fn answer_of(args: &SteerArgs, subject: &str, report: &Sequenced<'_>) -> Option<Answer> {
    let (done, result, tag, total_affected) = match &report.body {
        SequencedBody::Steering(body) => {
            let done = body.result == SteeringResult::Done;
            (done, format!("{:?}", body.result), 0, body.total_affected)
        }
        SequencedBody::BusinessReject(body) => {
            (false, format!("{:?}", body.reason), body.ref_tag, 0)
        }
        _ => return None,
    };
    Some(Answer {
        request: args.request.name(),
        subject: subject.into(),
        request_id: args.request_id,
        done,
        result,
        tag,
        total_affected,
        index: report.stamp.index.0,
        term: report.stamp.term.0,
        time_ns: report.stamp.time.0,
        note: args.request.erases().filter(|_| done),
    })
}
