//! The flags of `gavel venue` for limits and positions in real units.

use super::limits::LimitArgs;
use crate::admin_api::args::ChangeArgs;
use crate::admin_api::print::SCOPED_LIMITS;
use crate::admin_api::send;
use crate::outcome::Outcome;
use anyhow::{Result, ensure};
use gavel_api::client::encode;
use serde_json::{Value, json};

#[derive(Debug, clap::Args)]
#[group(requires = "whose", multiple = false)]
pub(crate) struct LimitScope {
    /// Set the limits in this instrument only: quantities in its own units, a collar in percent.
    #[arg(long, alias = "symbol", value_name = "NAME")]
    instrument: Option<String>,
    /// Set the value, or a collar in percent, in the instruments of this currency only.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
}

impl LimitScope {
    pub(super) fn is_given(&self) -> bool {
        self.instrument.is_some() || self.currency.is_some()
    }

    /// The body of a change of scoped limits; `None` if the flags ask for none.
    pub(super) fn change(&self, limits: &LimitArgs) -> Result<Option<Value>> {
        let given = limits.given()?;
        let has_scope = self.is_given();
        let is_percent =
            given.get("collar").and_then(Value::as_str).is_some_and(|it| it.contains('%'));
        if given.is_empty() || !has_scope && !is_percent {
            return Ok(None);
        }
        for key in given.keys() {
            let fits = key == "collar" || has_scope && SCOPED_LIMITS.split(' ').any(|it| it == key);
            let flag = key.replace('_', "-");
            ensure!(fits, "--{flag} is a limit of another kind. Set it in a command of its own");
        }
        let mut body = Value::from(given);
        (body["instrument"], body["currency"]) = (json!(self.instrument), json!(self.currency));
        Ok(Some(body))
    }
}

#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("holder").required(true)))]
pub(crate) struct PositionArgs {
    /// The instrument's name or id.
    symbol: String,
    /// Bought less sold, in the instrument's own units.
    #[arg(allow_negative_numbers = true)]
    net: String,
    /// The position of this account. Its firm's stays.
    #[arg(long, value_name = "ID", group = "holder")]
    account: Option<u32>,
    /// The position of this firm. Its accounts' stay.
    #[arg(long, value_name = "NAME", group = "holder")]
    firm: Option<String>,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(super) fn set_position(args: &PositionArgs) -> Result<Outcome> {
    let body = json!({ "account": args.account, "firm": args.firm, "net": args.net });
    send(&args.change, &format!("PUT /admin/instruments/{}/position", encode(&args.symbol)), body)
}
