//! The arguments of `gavel venue steer`, and their conversion to a request.
//!
//! Names of values are those of the configuration where it has them.

use super::define::DefineArgs;
use crate::instruments::Listed;
use crate::limits::LimitArgs;
use anyhow::Result;
use clap::builder::ArgGroup;
use clap::{Args, Subcommand, ValueEnum};
use gavel_client::{Application, Bands, KillParty, RiskParty, Steer};
use gavel_config::{parse_decimal, parse_signed_decimal};
use gavel_types::{Account, BandAction, KillAction, Price, SessionSlot, SymbolId, TradingPhase};
use std::path::PathBuf;

/// Arguments of `gavel venue steer`.
#[derive(Clone, Debug, Args)]
#[command(after_help = AFTER_HELP)]
pub(crate) struct SteerArgs {
    /// The order address of any node, or of several with commas between them.
    #[arg(long, global = true, value_name = "HOST:PORT", default_value = "127.0.0.1:9010")]
    pub connect: String,
    /// Key file with the role admin (from gaveld --make-key); needed if the node has sessions.keys.
    #[arg(long, global = true, value_name = "FILE")]
    pub key: Option<PathBuf>,
    #[command(flatten)]
    pub tls: gavel_command::tls::TlsArgs,
    /// Request id; it is repeated in the answer and recorded in the log.
    #[arg(long, global = true, value_name = "NUMBER", default_value_t = 1,
          value_parser = clap::value_parser!(u64).range(1..u64::MAX))]
    pub request_id: u64,
    /// How long to wait for a session, and for the answer.
    #[arg(long, global = true, value_name = "MS", default_value_t = 10_000,
          value_parser = clap::value_parser!(u32).range(1..=600_000))]
    pub timeout_ms: u32,
    /// Print one line of JSON.
    #[arg(long, global = true)]
    pub json: bool,
    #[command(subcommand)]
    pub request: Request,
}

impl SteerArgs {
    pub(super) fn timeout(&self) -> std::time::Duration {
        std::time::Duration::from_millis(self.timeout_ms.into())
    }
}

const AFTER_HELP: &str = "\
Sends one request in a session of its own, and prints the answer. Exit status: 0 it was done, 1 the \
node refused it (and says why), 2 there was no answer.

Prices and amounts are decimal numbers in the quote currency, quantities whole numbers of the \
symbol's smallest units. Whatever is left out of bands and risk is without a limit from then on: \
each request takes the place of the one before.

  gavel venue steer define-symbol --symbol 7 --tick 0.01 --price-max 10000
  gavel venue steer phase --symbol 7 continuous
  gavel venue steer bands --symbol 7 --low 90 --high 110 --dynamic 2 --action halt
  gavel venue steer risk --account 11 --rate-per-s 100 --rate-burst 20
  gavel venue steer kill --account 11 suspend";

/// One request.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum Request {
    /// Add a symbol (it is closed at first), or change the values that are named.
    DefineSymbol(DefineArgs),
    /// Move a symbol to a phase.
    Phase(PhaseArgs),
    /// Replace a symbol's price bands: a band that is left out is removed.
    ///
    /// `gavel venue bands` changes only the bands that it names.
    Bands(BandsArgs),
    /// Replace the risk limits of an account or a session: a limit that is left out is removed.
    ///
    /// `gavel venue limits` changes only the limits that it names.
    ///
    /// An account's limits apply only to orders that name it (tag 1). An order without an account
    /// goes to its firm's default account; without a firm, only its session's limits apply.
    Risk(RiskArgs),
    /// Turn a kill switch on or off.
    Kill(KillArgs),
}

/// SecurityStatusRequest.
#[derive(Clone, Debug, Args)]
pub(crate) struct PhaseArgs {
    /// The symbol's name or number.
    #[arg(long, value_name = "SYMBOL")]
    symbol: String,
    /// The phase.
    phase: Phase,
    /// Reference price; unchanged if left out.
    #[arg(long, value_name = "PRICE", allow_negative_numbers = true)]
    #[arg(value_parser = parse_signed_decimal)]
    reference: Option<Price>,
}

/// PriceBandsRequest.
#[derive(Clone, Debug, Args)]
#[command(group = ArgGroup::new("band").args(["low", "high", "dynamic"]).multiple(true))]
pub(crate) struct BandsArgs {
    /// The symbol's name or number.
    #[arg(long, value_name = "SYMBOL")]
    symbol: String,
    /// Lowest limit price accepted; 0 for none.
    #[arg(long, value_name = "PRICE", allow_negative_numbers = true)]
    #[arg(value_parser = parse_signed_decimal)]
    low: Option<Price>,
    /// Highest limit price accepted.
    #[arg(long, value_name = "PRICE", allow_negative_numbers = true)]
    #[arg(value_parser = parse_signed_decimal)]
    high: Option<Price>,
    /// Maximum distance of a trade from the last trade's price.
    #[arg(long, value_name = "PRICE", value_parser = parse_decimal)]
    dynamic: Option<Price>,
    /// Action when an order breaches a band.
    #[arg(long, default_value = "reject", requires = "band")]
    action: AtBand,
}

/// The party that the limits apply to; exactly one field is set.
#[derive(Clone, Debug, Args)]
#[group(id = "whose", required = true, multiple = false)]
struct RiskWhose {
    /// For an account; applies to orders that name it.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..))]
    account: Option<u32>,
    /// For a session, by its number in the log.
    #[arg(long, value_name = "SLOT")]
    session: Option<u32>,
}

/// PartyRiskLimitsRequest.
#[derive(Clone, Debug, Args)]
#[command(mut_arg("position_max", |it| it.conflicts_with("session")))]
#[command(mut_arg("rate_per_s", |it| it.requires("rate_burst")))]
#[command(mut_arg("rate_burst", |it| it.requires("rate_per_s")))]
pub(crate) struct RiskArgs {
    #[command(flatten)]
    whose: RiskWhose,
    #[command(flatten)]
    limits: LimitArgs,
}

/// The scope of a kill switch; exactly one field is set.
#[derive(Clone, Debug, Args)]
#[group(required = true, multiple = false)]
struct KillWhose {
    /// For the whole venue.
    #[arg(long)]
    venue: bool,
    /// For an account; applies to orders that name it.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..))]
    account: Option<u32>,
    /// For a session, by its number in the log.
    #[arg(long, value_name = "SLOT")]
    session: Option<u32>,
    /// For a symbol.
    #[arg(long, value_name = "SYMBOL")]
    symbol: Option<String>,
}

/// PartyActionRequest.
#[derive(Clone, Debug, Args)]
pub(crate) struct KillArgs {
    #[command(flatten)]
    whose: KillWhose,
    /// The new state of the switch.
    action: Switch,
}

/// A phase's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Phase {
    /// Orders are collected.
    PreOpen,
    /// Orders are collected for the opening's uncross.
    OpeningAuction,
    /// Continuous trading.
    Continuous,
    /// Orders are collected for the closing's uncross.
    ClosingAuction,
    /// No trading; orders can be cancelled.
    Halt,
    /// No trading; orders can be cancelled, and Day orders have expired.
    Closed,
}

/// What happens at a band.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum AtBand {
    /// Reject the order, or cancel its remainder if it is already trading.
    Reject,
    /// As reject, and halt the symbol.
    Halt,
}

/// What a kill switch does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Switch {
    /// New orders are refused, and all live ones are cancelled.
    Suspend,
    /// New orders are refused.
    HaltTrading,
    /// Orders are accepted again.
    Reinstate,
}

impl Request {
    /// True if the request sets an account's limits or kill switch.
    #[must_use]
    pub(crate) fn limits_an_account(&self) -> bool {
        match self {
            Self::Risk(args) => args.whose.account.is_some(),
            Self::Kill(args) => args.whose.account.is_some(),
            Self::DefineSymbol(_) | Self::Phase(_) | Self::Bands(_) => false,
        }
    }

    /// For a request that erases what it leaves out: a note that says so.
    pub(crate) fn erases(&self) -> Option<&'static str> {
        match self {
            Self::Risk(_) => Some(
                "every limit that this request left out is removed. `gavel venue limits` changes \
                 only those that it names",
            ),
            Self::Bands(_) => Some(
                "every band that this request left out is removed. `gavel venue bands` changes \
                 only those that it names",
            ),
            Self::DefineSymbol(_) | Self::Phase(_) | Self::Kill(_) => None,
        }
    }

    /// The symbol that the request names, as it was typed.
    pub(crate) fn symbol(&self) -> Option<&str> {
        match self {
            Self::DefineSymbol(DefineArgs { symbol, .. })
            | Self::Phase(PhaseArgs { symbol, .. })
            | Self::Bands(BandsArgs { symbol, .. }) => Some(symbol),
            Self::Kill(args) => args.whose.symbol.as_deref(),
            Self::Risk(_) => None,
        }
    }

    /// What the request is about, in words.
    pub(crate) fn subject(&self, listed: &Listed) -> Result<String> {
        let (account, session) = match self {
            Self::Risk(args) => (args.whose.account, args.whose.session),
            Self::Kill(args) => (args.whose.account, args.whose.session),
            _ => (None, None),
        };
        Ok(match (self.symbol(), account, session) {
            (Some(word), ..) => listed.label(listed.resolve(word)?),
            (_, Some(account), _) => format!("account {account}"),
            (.., Some(slot)) => format!("session {slot}"),
            (None, None, None) => "the venue".into(),
        })
    }

    /// The request as a wire message.
    pub(crate) fn message(&self, request_id: u64, listed: &Listed) -> Result<Application> {
        let steer = Steer(request_id);
        let symbol = self.symbol().map(|word| listed.resolve(word)).transpose()?;
        let id = symbol.unwrap_or_default();
        Ok(match self {
            Self::DefineSymbol(args) => args.message(steer, id, listed.find(id))?,
            Self::Phase(args) => steer.phase(id, args.phase.into(), args.reference),
            Self::Bands(args) => {
                let bands = Bands {
                    low: args.low.unwrap_or(Bands::NONE.low),
                    high: args.high.unwrap_or(Bands::NONE.high),
                    dynamic: args.dynamic.unwrap_or(Bands::NONE.dynamic),
                    action: match args.action {
                        AtBand::Reject => BandAction::Reject,
                        AtBand::Halt => BandAction::Halt,
                    },
                };
                steer.bands(id, &bands)
            }
            Self::Risk(args) => steer.risk(args.whose.party(), &args.limits.on_wire()?),
            Self::Kill(args) => {
                let action = match args.action {
                    Switch::Suspend => KillAction::Suspend,
                    Switch::HaltTrading => KillAction::HaltTrading,
                    Switch::Reinstate => KillAction::Reinstate,
                };
                steer.kill(args.whose.party(symbol), action)
            }
        })
    }

    /// Its name on the command line.
    #[must_use]
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::DefineSymbol(_) => "define-symbol",
            Self::Phase(_) => "phase",
            Self::Bands(_) => "bands",
            Self::Risk(_) => "risk",
            Self::Kill(_) => "kill",
        }
    }
}

impl RiskWhose {
    fn party(&self) -> RiskParty {
        match (self.account, self.session) {
            (Some(account), _) => RiskParty::Account(Account(account)),
            (None, slot) => RiskParty::Session(SessionSlot(slot.expect("clap wants one of them"))),
        }
    }
}

impl KillWhose {
    fn party(&self, symbol: Option<SymbolId>) -> KillParty {
        match (self.account, self.session, symbol) {
            (Some(account), ..) => KillParty::Account(Account(account)),
            (_, Some(slot), _) => KillParty::Session(SessionSlot(slot)),
            (.., Some(symbol)) => KillParty::Symbol(symbol),
            (None, None, None) => {
                assert!(self.venue, "clap wants one of them");
                KillParty::Venue
            }
        }
    }
}

impl From<Phase> for TradingPhase {
    fn from(phase: Phase) -> Self {
        match phase {
            Phase::PreOpen => Self::PreOpen,
            Phase::OpeningAuction => Self::OpeningAuction,
            Phase::Continuous => Self::Continuous,
            Phase::ClosingAuction => Self::ClosingAuction,
            Phase::Halt => Self::Halt,
            Phase::Closed => Self::Closed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::{CommandFactory, Parser};
    use gavel_client::{RiskLimits, SymbolRules};
    use gavel_types::{Qty, StpInstruction};

    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        steer: SteerArgs,
    }

    fn parsed(line: &str) -> Result<Application, String> {
        let words = std::iter::once("steer").chain(line.split(' '));
        let line = Line::try_parse_from(words).map_err(|error| error.to_string())?;
        let listed = Listed(Some(vec![crate::instruments::tests::coin(3, "BTC")]));
        line.steer.request.message(line.steer.request_id, &listed).map_err(|why| why.to_string())
    }

    #[test]
    fn the_arguments_pass_claps_checks() {
        Line::command().debug_assert();
    }

    #[test]
    fn every_request_carries_its_arguments() {
        let one = 1_000_000_000;
        let rules = SymbolRules {
            tick: Price(one / 100),
            price_min: Price(one / 100),
            price_max: Price(10_000 * one),
            lot: Qty(5),
            qty_max: Qty(1_000_000_000),
            qty_scale: 8,
            protection: Price(0),
            stp: StpInstruction::CancelBoth,
        };
        let limits = RiskLimits {
            qty_max: Qty(1),
            notional_max: 2_500_000_000,
            position_max: Qty(3),
            collar: Price(4 * one),
            orders_max: 5,
            rate_per_s: 6,
            rate_burst: 7,
            duplicate_ms: 8,
        };
        let bands = Bands { low: Price(90 * one), ..Bands::NONE };
        let halting = Bands {
            low: Price(0),
            high: Price(110 * one),
            dynamic: Price(2 * one),
            action: BandAction::Halt,
        };
        let symbol = SymbolId(7);
        for (line, expected) in [
            (
                "define-symbol --symbol 7 --tick 0.01 --price-max 10000 --lot 5 --qty-scale 8 \
                 --stp cancel-both",
                Steer(1).define_symbol(symbol, &rules),
            ),
            (
                "phase --symbol 7 continuous --request-id 9",
                Steer(9).phase(symbol, TradingPhase::Continuous, None),
            ),
            (
                "phase --symbol 7 closing-auction --reference 1.5",
                Steer(1).phase(symbol, TradingPhase::ClosingAuction, Some(Price(one * 3 / 2))),
            ),
            (
                "bands --symbol 7 --low -1",
                Steer(1).bands(symbol, &Bands { low: Price(-one), ..bands }),
            ),
            ("bands --symbol 7 --low 90", Steer(1).bands(symbol, &bands)),
            ("bands --symbol 7 --low 9e1", Steer(1).bands(symbol, &bands)),
            ("bands --symbol 7", Steer(1).bands(symbol, &Bands::NONE)),
            (
                "bands --symbol 7 --high 110 --dynamic 2 --action halt",
                Steer(1).bands(symbol, &halting),
            ),
            (
                "risk --account 11 --qty-max 1 --notional-max 2.5 --position-max 3 --collar 4 \
                 --orders-max 5 --rate-per-s 6 --rate-burst 7 --duplicate-ms 8",
                Steer(1).risk(RiskParty::Account(Account(11)), &limits),
            ),
            (
                "risk --session 0",
                Steer(1).risk(RiskParty::Session(SessionSlot(0)), &RiskLimits::default()),
            ),
        ] {
            assert_eq!(parsed(line).as_ref(), Ok(&expected), "{line}");
        }
    }

    #[test]
    fn a_change_of_the_tick_keeps_the_other_values() {
        let Ok(Application::DefineSymbol(new)) =
            parsed("define-symbol --symbol BTC --tick 0.00000001")
        else {
            panic!()
        };
        assert_eq!((new.symbol, new.tick, new.price_max), (SymbolId(3), Price(10), Price(500)));
        assert_eq!((new.lot, new.qty_max, new.qty_scale), (Qty(100), Qty(9_000), 8));
        assert_eq!((new.stp, new.protection), (StpInstruction::CancelResting, Price(20)));
        assert!(parsed("define-symbol --symbol 7 --tick 1").unwrap_err().contains("--price-max"));
    }

    #[test]
    fn every_kill_switch_has_the_given_scope() {
        let kill = |party, action| Steer(1).kill(party, action);
        let symbol = SymbolId(7);
        for (line, expected) in [
            ("kill --venue suspend", kill(KillParty::Venue, KillAction::Suspend)),
            (
                "kill --account 11 reinstate",
                kill(KillParty::Account(Account(11)), KillAction::Reinstate),
            ),
            (
                "kill --session 2 halt-trading",
                kill(KillParty::Session(SessionSlot(2)), KillAction::HaltTrading),
            ),
            ("kill --symbol 7 suspend", kill(KillParty::Symbol(symbol), KillAction::Suspend)),
        ] {
            assert_eq!(parsed(line).as_ref(), Ok(&expected), "{line}");
        }
    }

    #[test]
    fn invalid_arguments_are_refused() {
        for (line, part) in [
            ("kill suspend", "required"),
            ("kill --venue --account 1 suspend", "cannot be used with"),
            ("kill --account 0 suspend", "0 is not in"),
            ("risk --qty-max 1", "required"),
            ("risk --account 1 --collar 0.1234567891", "nine decimals"),
            ("risk --account 1 --collar 1,000", "may mean 1000 or 1.000"),
            ("risk --account 1 --qty-max 1.5", "not a whole number"),
            ("risk --account 1 --rate-per-s 5", "--rate-burst"),
            ("risk --session 1 --position-max 5", "cannot be used with"),
            ("bands --symbol 7 --action halt", "--low"),
            ("phase --symbol 7 open", "pre-open"),
            ("define-symbol --symbol 7 --tick 0.01 --price-max 1 --stp default", "cancel-both"),
            ("phase --symbol 7 halt --request-id 0", "0 is not in"),
        ] {
            let said = parsed(line).unwrap_err();
            assert!(said.contains(part), "{line}: {said}");
        }
    }
}
