//! `gavel venue`: symbols, sessions, orders, limits and kill switches of a running venue.

mod archived_trades;
mod firm;
mod instrument;
mod limits;
mod open;
mod phase_and_bands;
mod scoped;
mod trades;
mod venue_file;

use crate::admin_api::args::{ChangeArgs, OrderEntryArgs, ReadArgs, ScopedArgs};
use crate::admin_api::client::Node;
use crate::admin_api::flags::Flags;
use crate::admin_api::{Answer, call, post, print, read, send};
use crate::outcome::Outcome;
use anyhow::{Context, Result, ensure};
use firm::{FirmVerb, KeyVerb};
use gavel_api::client::encode;
use gavel_api::model::QuoteLimits;
use instrument::{CalendarVerb, InstrumentVerb};
use limits::LimitArgs;
use open::OpenArgs;
use phase_and_bands::SymbolVerb;
use scoped::{LimitScope, PositionArgs};
use serde_json::json;
use trades::TradeVerb;
use venue_file::FileVerb;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum VenueVerb {
    #[command(flatten)]
    File(FileVerb),
    /// Show, add, change, split, suspend, resume or delist instruments, in their own units.
    #[command(subcommand)]
    Instrument(Box<InstrumentVerb>),
    /// Show, add, change or remove calendars.
    #[command(subcommand)]
    Calendar(Box<CalendarVerb>),
    /// Show, admit, change or remove firms.
    #[command(subcommand)]
    Firm(FirmVerb),
    /// Show, add or revoke clients' keys, for the whole cluster.
    #[command(subcommand)]
    Key(KeyVerb),
    #[command(flatten)]
    Symbol(SymbolVerb),
    /// Show the best price levels of an instrument, from any node.
    Book {
        /// The instrument's name or id.
        symbol: String,
        /// Price levels of each side.
        #[arg(long, default_value_t = 10)]
        depth: u8,
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Show how an order stands or how it ended, from any node.
    Order {
        /// The slot or UUID of its session.
        session: String,
        /// The order's ClOrdID.
        cl_ord_id: String,
        #[command(flatten)]
        read: ReadArgs,
    },
    #[command(flatten)]
    Trade(TradeVerb),
    /// List the sessions.
    Sessions(ReadArgs),
    /// Close a session's connection.
    Disconnect {
        /// The session's slot or UUID.
        session: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Show or change risk limits. Limits that are not named stay; 0 removes one.
    #[command(mut_arg("collar", |it| it.help("Furthest price from the last trade, as 5 or 2%")))]
    Limits {
        /// An account's number or a session's UUID; without it, all limits are listed.
        #[arg(value_name = "ACCOUNT|SESSION", group = "whose")]
        party: Option<String>,
        /// A firm's name, instead.
        #[arg(long, value_name = "NAME", group = "whose")]
        firm: Option<String>,
        /// Accept this node's state without confirming that it is current.
        #[arg(long)]
        stale: bool,
        #[command(flatten)]
        limits: Box<LimitArgs>,
        #[command(flatten)]
        scope: LimitScope,
        #[command(flatten)]
        protection: Flags<QuoteLimits>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Set the position that risk limits count for an account or a firm.
    SetPosition(PositionArgs),
    /// Reject new orders and replaces; cancels still work.
    StopOrders(OrderEntryArgs),
    /// Accept new orders again.
    StartOrders(OrderEntryArgs),
    /// Open a recovered venue and list what is still to do, or open a frozen instrument.
    Open(OpenArgs),
    /// Activate, release or list kill switches.
    #[command(subcommand)]
    KillSwitch(KillVerb),
    /// Cancel live orders without blocking new ones.
    MassCancel(ScopedArgs),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum KillVerb {
    /// Cancel the live orders in scope, and reject new ones until the switch is released.
    On(ScopedArgs),
    /// Release a kill switch.
    Off(ScopedArgs),
    /// List the active kill switches.
    #[command(alias = "show")]
    List(ReadArgs),
}

pub(crate) fn run(verb: &VenueVerb) -> Result<Outcome> {
    use VenueVerb as V;
    match verb {
        V::File(verb) => venue_file::run(verb),
        V::Instrument(verb) => instrument::run(verb),
        V::Calendar(verb) => instrument::run_calendar(verb),
        V::Firm(verb) => firm::run(verb),
        V::Key(verb) => firm::run_key(verb),
        V::Symbol(verb) => phase_and_bands::run(verb),
        V::Book { symbol, depth, read: ReadArgs { stale, connection } } => {
            let path = format!("book/{}?depth={depth}&stale={stale}", encode(symbol));
            read(connection, &path, print::book)
        }
        V::Order { session, cl_ord_id, read: ReadArgs { stale, connection } } => {
            let query = format!("cl_ord_id={}&stale={stale}", encode(cl_ord_id));
            read(connection, &format!("session/{}/order?{query}", encode(session)), print::order)
        }
        V::Trade(verb) => trades::run(verb),
        V::Sessions(args) => args.read("sessions", print::sessions),
        V::Disconnect { session, change } => {
            post(change, &format!("session/{}/disconnect", encode(session)), json!({}))
        }
        V::Limits { party, limits, scope, protection, change, .. }
            if protection.document() != QuoteLimits::default() =>
        {
            let account = party.as_ref().context("market-maker protection needs an account")?;
            ensure!(
                limits.given()?.is_empty() && !scope.is_given(),
                "market-maker protection covers all instruments, and is set in a command of its own"
            );
            let request = format!("PATCH /admin/limits/{}/protection", encode(account));
            send(change, &request, json!(protection.document()))
        }
        V::Limits { party, firm, limits, scope, stale, change, .. } => {
            match (firm, party, scope.change(limits)?) {
                (None, None, _) => firm::all_limits(*stale, change),
                (Some(name), _, None) => firm::limits(name, limits, *stale, change),
                (Some(name), _, Some(body)) => send(
                    change,
                    &format!("PATCH /admin/firms/{}/limits/scoped", encode(name)),
                    body,
                ),
                (_, Some(party), None) => call(&change.connection, |node| {
                    party_limits(node, party, limits, *stale, change)
                }),
                (_, Some(party), Some(body)) => {
                    send(change, &format!("PATCH /admin/limits/{}/scoped", encode(party)), body)
                }
            }
        }
        V::SetPosition(args) => scoped::set_position(args),
        V::StopOrders(args) => post(&args.change, "stop_accepting_orders", json!(args.scope())),
        V::StartOrders(args) => post(&args.change, "start_accepting_orders", json!(args.scope())),
        V::Open(args) => open::run(args),
        V::KillSwitch(KillVerb::On(args)) => post(&args.change, "kill_switch", json!(args.scope())),
        V::KillSwitch(KillVerb::Off(args)) => {
            send(&args.change, "DELETE /admin/kill_switch", json!(args.scope()))
        }
        V::KillSwitch(KillVerb::List(args)) => args.read("kill_switch", print::kill_switches),
        V::MassCancel(args) => post(&args.change, "mass_cancel", json!(args.scope())),
    }
}

/// Shows the limits of an account or a session, or changes the named ones unless another user
/// has changed any since they were read.
fn party_limits(
    node: &Node,
    party: &str,
    named: &LimitArgs,
    stale: bool,
    change: &ChangeArgs,
) -> Result<Answer> {
    let path = format!("limits/{}", encode(party));
    let named = named.unscoped()?;
    // A change may start from a stale read: the primary refuses it if the limits have changed.
    let mut current = node.read(&format!("{path}?stale={}", stale || !named.is_empty()))?;
    if named.is_empty() {
        return Ok((current, print::party_limits));
    }
    // The limits stay JSON, so that one that only a newer node knows is sent back unchanged.
    for (name, value) in named {
        current["limits"][name] = value;
    }
    let request = format!("PUT /admin/{path}");
    let version = current["version"].as_str();
    Ok((node.change(&request, &current["limits"], change, version)?, print::applied))
}
