//! `gavel trade`: trade by hand, on a screen or from a script.
//!
//! Inputs -> outputs: typed commands -> orders in one session; its reports, and the book.
//! Invariants: an order typed while the session is down is refused, not queued.
//! Limits: [`ANSWER_WITHIN`]. Without a feed the book is polled, and each request is a record of
//! the log.
//! Not here: stops, icebergs and other order types of the client library.

mod blotter;
mod command;
mod firm;
mod ledger;
mod market;
mod screen;

use crate::instruments::{self, Listed};
use crate::lookups::{LOOKUP_EVERY, Lookups};
use crate::outcome::{self, Broken, Outcome};
use crate::{ladder, session};
use anyhow::{Context, Result, ensure};
use blotter::{BOOK_REQUEST, Blotter, Tone};
use command::{Command, HELP};
use gavel_client::{Application, Client, ClientConfig, Event, Follow, Instruments};
use gavel_command::feed::{FeedArgs, parse_channel};
use gavel_command::order_port_probe::newest_history;
use gavel_text::Lines;
use gavel_types::limits::MD_DEPTH_MAX;
use gavel_types::{Account, FeedChannel, MarketDataQuery, MdReqId, SessionUuid};
use market::Market;
use std::io::{self, IsTerminal};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

/// Longest wait for a session.
const CONNECT_WITHIN: Duration = Duration::from_secs(10);
/// Longest wait of a script for an answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(60);
/// Longest wait of a person: for the last answers, or for an instrument's definition.
const PATIENCE: Duration = Duration::from_secs(2);
/// How often the session is polled while no input comes.
const POLL_EVERY: Duration = Duration::from_millis(20);

/// Options of `gavel trade`.
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = format!("{HELP}\n\nWithout a terminal it reads these commands from standard \
    input. Exit status: 1 if the node rejected one, 2 at the first line that is wrong."))]
pub(crate) struct TradeArgs {
    /// The node, or a cluster's nodes with commas between them.
    #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:9010")]
    connect: String,
    /// The symbol to begin with, by name or id.
    #[arg(long, value_name = "SYMBOL", default_value = "id:1")]
    symbol: String,
    /// The client's key, as gaveld --make-key wrote it; needed where the node has sessions.keys.
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    #[command(flatten)]
    tls: gavel_command::tls::TlsArgs,
    /// The account of the orders (tag 1).
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    account: u32,
    /// Resume this session with its live orders, or begin it.
    #[arg(long, value_name = "UUID")]
    session: Option<SessionUuid>,
    /// Begin a session that enters no orders. It finds room where others get NoRoom.
    #[arg(long, conflicts_with = "session")]
    cancel_only: bool,
    /// Have the node cancel the session's orders when the connection ends.
    #[arg(long)]
    cancel_on_disconnect: bool,
    /// Price levels of each side.
    #[arg(long, value_name = "N", default_value_t = 10,
          value_parser = clap::value_parser!(u8).range(1..=MD_DEPTH_MAX as i64))]
    levels: u8,
    /// How often a screen without a feed asks for the book; each request is a record of the log.
    #[arg(long, value_name = "MS", default_value_t = 500,
          value_parser = clap::value_parser!(u64).range(50..))]
    refresh_ms: u64,
    /// The admin URLs or data directories of nodes that say where their feed is. By default the
    /// feed of the node that `gavel status` finds is used, if it is this venue's.
    #[arg(long, value_name = "URL|DIR", conflicts_with = "feed")]
    admin: Option<String>,
    #[command(flatten)]
    addresses: FeedArgs,
    /// The channel that these addresses are of: itch or wide.
    #[arg(long, default_value = "itch", value_parser = parse_channel, requires = "feed")]
    channel: FeedChannel,
}

/// The session, and the state of its orders.
struct Desk<'a> {
    args: &'a TradeArgs,
    uuid: SessionUuid,
    client: Client,
    names: Lookups<Vec<SocketAddr>>,
    blotter: Blotter,
    market: Market,
    /// A script asks for the book after each command, to know that it has all of its fills.
    is_script: bool,
    /// This run has subscribed to the changes of balances.
    is_watching: bool,
}

/// Runs the verb.
pub(crate) fn run(args: &TradeArgs) -> Result<Outcome> {
    let mut desk = Desk::connect(args)?;
    let ended = match desk.is_script {
        false => screen::run(&mut desk).map(|()| Outcome::Success),
        true => run_script(&mut desk),
    };
    desk.leave();
    ended
}

impl<'a> Desk<'a> {
    fn connect(args: &'a TradeArgs) -> Result<Self> {
        let addrs = session::resolve(&args.connect)?;
        let mut market = Market::join(args, &addrs)?;
        let mut blotter = Blotter::new(Account(args.account));
        market.await_books(&mut blotter, args.admin.is_some() || args.addresses.is_given())?;
        let uuid = args.session.unwrap_or_else(session::new_uuid);
        let uuid = if args.cancel_only { uuid.cancel_only() } else { uuid };
        let config = ClientConfig {
            key: args.key.as_deref().map(session::read_key).transpose()?,
            // Type 3 cancels both when the connection is lost and when it is closed.
            cod_type: if args.cancel_on_disconnect { 3 } else { 0 },
            ..ClientConfig::new(addrs[0], uuid)
        };
        let nodes = args.connect.clone();
        let names = Lookups::follow(addrs.clone(), move || session::look_up(&nodes));
        let config = ClientConfig { addrs, ..config };
        let history = newest_history(&config, &args.tls);
        let mut client = Client::connect_following(config, Follow::Any)?;
        args.tls.configure(&mut client);
        client.require_history(history);
        blotter.settlements = client.settlements();
        let mut why = String::from("no answer");
        let mut on_event = |event: Event<'_>| match event {
            Event::Disconnected(reason) => why = reason.to_string(),
            event => blotter.on_event(&event),
        };
        let polled = client.poll_until(CONNECT_WITHIN, &mut on_event, Client::is_established);
        ensure!(
            polled.map_err(outcome::judge)?,
            "no session with {}: {why}. --connect names a running node's orders.listen. A node \
             also refuses while it knows no primary, is removed or holds an older history: `gavel \
             status` there says which",
            args.connect
        );
        // From here on the client refuses older histories by itself, and may follow a recovery.
        client.require_history(None);
        let (listed, notices) =
            Listed::ask(&mut client, ANSWER_WITHIN, &mut |it| blotter.on_event(&it))?;
        (blotter.symbol, blotter.chosen_name) = listed.choose(&args.symbol)?;
        blotter.chosen_scale = listed.find(blotter.symbol).map(|it| it.qty_scale);
        blotter.on_listed(listed, notices);
        let is_script = !(io::stdin().is_terminal() && io::stdout().is_terminal());
        let mut desk =
            Self { args, uuid, client, names, blotter, market, is_script, is_watching: false };
        desk.ask_for_book()?;
        desk.settle()?;
        Ok(desk)
    }

    /// Takes the screen's book from the feed, or else asks the node for it.
    fn ask_for_book(&mut self) -> Result<()> {
        if self.take_book_of_feed() {
            return Ok(());
        }
        let md_req_id = MdReqId(BOOK_REQUEST);
        let symbol = self.blotter.symbol;
        let query =
            MarketDataQuery { md_req_id, symbol, depth: self.args.levels, reserved: [0; 3] };
        self.client.submit(&Application::MarketData(query))?;
        self.client.flush();
        Ok(())
    }

    fn take_book_of_feed(&mut self) -> bool {
        let book = self.market.book(&self.blotter, self.args.levels.into());
        book.filter(|_| !self.is_script).map(|book| self.blotter.book = Ok(book)).is_some()
    }

    /// Reads a typed line. The node is asked for the instrument first, because an operator may
    /// have changed its scale or its name. A subscription would outlast this program in a session
    /// that it has only resumed.
    fn parse(&mut self, line: &str) -> Result<Option<Command>> {
        let read = command::parse(line, &self.blotter);
        let symbol = match read {
            _ if self.blotter.listed.0.is_none() || !self.client.is_established() => return read,
            Err(_) | Ok(Some(Command::New(..) | Command::Book | Command::Instrument)) => {
                self.blotter.symbol
            }
            Ok(Some(Command::Symbol(symbol, _))) => symbol,
            Ok(_) => return read,
        };
        self.refresh(Instruments::one(instruments::REQUEST, symbol))?;
        if command::symbol_in(line).is_some_and(|word| self.blotter.listed.resolve(word).is_err()) {
            self.refresh(Instruments::all(instruments::REQUEST))?;
        }
        command::parse(line, &self.blotter)
    }

    fn refresh(&mut self, instruments: Instruments) -> Result<()> {
        self.client.submit(&instruments.message())?;
        ensure!(self.poll(self.patience())?, "the node is not answering: nothing was sent");
        Ok(())
    }

    fn patience(&self) -> Duration {
        if self.is_script { ANSWER_WITHIN } else { PATIENCE }
    }

    /// Sends a command, then a request for the book, whose answer follows all of its fills.
    fn send(&mut self, command: Command) -> Result<()> {
        ensure!(self.client.is_established(), "not connected: nothing was sent");
        ensure!(self.client.room() >= 2, "the node is not answering: nothing was sent");
        match (command, self.blotter.message(command)?) {
            (Command::Instrument, _) => self.blotter.describe_instrument(),
            (Command::FirmOrders(orders), _) => self.list_firm_orders(orders)?,
            (Command::FirmCancel(orders), _) => _ = self.client.cancel_firm_orders(orders)?,
            (Command::Balances(choice), _) => self.list_balances(choice)?,
            (_, Some(message)) => _ = self.client.submit(&message)?,
            (_, None) => {}
        }
        self.ask_for_book()
    }

    /// Reads reports until every message is answered; false if `within` passes first.
    fn poll(&mut self, within: Duration) -> Result<bool> {
        let is_idle = |client: &Client| client.is_established() && client.in_flight() == 0;
        let began = Instant::now();
        let polled = loop {
            if !self.client.is_established()
                && let Some(addrs) = self.names.moved()
            {
                self.client.set_addresses(addrs);
            }
            let slice = within.saturating_sub(began.elapsed()).min(LOOKUP_EVERY);
            let polled =
                self.client.poll_until(slice, &mut |event| self.blotter.on_event(&event), is_idle);
            ensure!(!self.blotter.is_rolled_back, Broken::RolledBack);
            if !matches!(polled, Ok(false)) || began.elapsed() >= within {
                break polled;
            }
        };
        std::iter::from_fn(|| self.client.take_notice()).for_each(|it| self.blotter.on_notice(&it));
        self.market.poll(&mut self.blotter, Duration::ZERO)?;
        polled.map_err(outcome::judge)
    }

    fn settle(&mut self) -> Result<()> {
        ensure!(self.poll(ANSWER_WITHIN)?, "the node has not answered within {ANSWER_WITHIN:?}");
        Ok(())
    }

    /// Prints the new notices; true if one is a refusal.
    fn print_notices(&mut self) -> bool {
        let notices = std::mem::take(&mut self.blotter.notices);
        notices.iter().for_each(|notice| println!("{}", notice.text));
        notices.iter().any(|notice| notice.tone == Tone::Refusal)
    }

    fn leave(mut self) {
        self.stop_watching();
        let is_sure = self.poll(PATIENCE).unwrap_or(false) && !self.blotter.is_history_lost;
        self.print_notices();
        let live = self.blotter.orders.len();
        if self.args.cancel_on_disconnect {
            eprintln!("Live orders: {live}; the node cancels them.");
        } else if live > 0 || !is_sure {
            let live = if is_sure { live.to_string() } else { "unknown".into() };
            eprintln!("Live orders: {live}. To return to them, add --session {}", self.uuid);
        } else if self.args.session.is_none() {
            // Finishing frees the session's slot sooner; a failure does not matter.
            self.client.finish();
            let _ = self.client.poll_until(PATIENCE, &mut |_| {}, Client::is_finished);
        }
        self.client.close();
    }
}

/// Runs the commands of standard input, each after the answer to the one before.
fn run_script(desk: &mut Desk<'_>) -> Result<Outcome> {
    desk.blotter.keep_missed_fills();
    desk.blotter.last_trade = None;
    let lines = read_lines();
    let mut is_refused = false;
    loop {
        desk.settle()?;
        is_refused |= desk.print_notices();
        let (number, line) = match lines.recv_timeout(POLL_EVERY) {
            Ok(line) => line?,
            Err(RecvTimeoutError::Timeout) => continue,
            Err(RecvTimeoutError::Disconnected) => break,
        };
        let ran = run_line(desk, &line);
        if ran.with_context(|| format!("line {number}"))? == Some(Command::Quit) {
            break;
        }
    }
    Ok(Outcome::success_if(!is_refused))
}

fn run_line(desk: &mut Desk<'_>, line: &str) -> Result<Option<Command>> {
    let Some(command) = desk.parse(line)? else { return Ok(None) };
    desk.send(command)?;
    desk.settle()?;
    if let Some(trade) = desk.blotter.last_trade.take() {
        desk.market.await_trade(&mut desk.blotter, trade)?;
    }
    let scale = desk.blotter.listed.scale(desk.blotter.symbol);
    match (command, desk.blotter.book.clone()) {
        (Command::Book, Ok([bids, asks])) => ladder::print(&bids, &asks, scale),
        (Command::Book, Err(why)) => desk.blotter.note(Tone::Refusal, why),
        (Command::Orders, _) => desk.blotter.order_lines().for_each(|line| println!("{line}")),
        (Command::Help, _) => println!("{HELP}"),
        _ => {}
    }
    Ok(Some(command))
}

/// Numbered lines, read on a thread of their own, so that the session stays alive meanwhile.
fn read_lines() -> Receiver<Result<(usize, String)>> {
    let (sender, receiver) = mpsc::sync_channel(1);
    std::thread::spawn(move || {
        let read = Lines::new("standard input".into(), io::stdin()).and_then(|mut lines| {
            while let Some(line) = lines.next_line()?.map(String::from) {
                sender.send(Ok((lines.number(), line)))?;
            }
            Ok(())
        });
        // This send fails if the script has already ended, which is harmless.
        let _ = read.map_err(|error| sender.send(Err(error)));
    });
    receiver
}
