//! Decodes the log records that make up a change of the reference data, its *steps*, for display.

use super::words::{operator, steered};
use gavel_types::{
    AccountRange, Asset, Body, Decimal, FirmEntry, InstrumentEntry, KeyEntry, Price, Reprice,
    ScopedLimits, SessionSlot, SetPosition, Split, Table, VenueCommand, VenueStep,
};
use serde_json::{Value, json};

/// The fields of one step: its kind, its id, and what can be read of its payload.
pub(super) fn step(step: &VenueCommand) -> Value {
    let mut fields = payload(step).unwrap_or_else(|| json!({ "hex": gavel_text::hex(used(step)) }));
    (fields["step"], fields["id"]) = (format!("{:?}", step.step).into(), step.id.into());
    if let Some(table) = Table::from_code(step.table) {
        (fields["table"], fields["part"]) = (format!("{table:?}").into(), step.part.into());
    }
    fields
}

/// The payload without its padding.
fn used(step: &VenueCommand) -> &[u8] {
    &step.payload[..step.payload.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)]
}

fn payload(step: &VenueCommand) -> Option<Value> {
    use VenueStep::{
        Bands, Control, Define, FirmControl, Note, Phase, Put, Redefine, Sift, Specify,
    };
    let name = |value: &dyn core::fmt::Debug| format!("{value:?}");
    Some(match (step.step, Table::from_code(step.table), step.part) {
        (Define | Redefine | Specify | Sift, ..) => steered(&Body::DefineSymbol(&step.read()?)).1,
        (Bands, ..) => steered(&Body::SetBands(&step.read()?)).1,
        (Phase, ..) => steered(&Body::SetPhase(&step.read()?)).1,
        (Control | FirmControl, ..) => operator(&step.read()?),
        (Note, ..)
        | (Put, Some(Table::Calendar), _)
        | (Put, Some(Table::Key | Table::Fix), 1..) => {
            json!({ "text": String::from_utf8_lossy(used(step)) })
        }
        (Put, Some(Table::Instrument), _) => {
            let entry: InstrumentEntry = step.read()?;
            let listing = name(&entry.listing);
            let calendar = entry.calendar.0;
            json!({ "name": entry.name.as_str(), "listing": listing, "calendar": calendar })
        }
        (Put, Some(Table::Firm), _) => {
            let entry: FirmEntry = step.read()?;
            let account = entry.default_account.0;
            let stp = name(&entry.stp);
            json!({ "name": entry.name.as_str(), "default_account": account, "stp": stp })
        }
        (Put, Some(Table::Key), 0) => {
            let entry: KeyEntry = step.read()?;
            let role = if entry.is_custodian { "Custodian".into() } else { name(&entry.role) };
            json!({ "firm": entry.firm.0, "role": role, "revoked": entry.is_revoked })
        }
        (Put | VenueStep::Revise, Some(Table::Fix), 0) => {
            let entry: gavel_types::FixEntry = step.read()?;
            let firm = entry.firm.0;
            let role = name(&entry.role);
            json!({ "firm": firm, "role": role, "disabled": entry.is_disabled })
        }
        (Put, Some(Table::Shares), _) => json!(gavel_venue::quotas(&step.read()?)),
        (Put, Some(Table::Asset), _) => {
            let Asset { name, decimals, .. } = step.read()?;
            json!({ "name": name.as_str(), "decimals": decimals })
        }
        (Put, Some(Table::Range), _) => {
            let AccountRange { first, last } = step.read()?;
            json!({ "first": first.0, "last": last.0 })
        }
        (Put, Some(Table::Fees), _) => {
            let [maker, taker, auction] = gavel_venue::shown_fees(step.read());
            json!({ "maker_fee": maker, "taker_fee": taker, "auction_fee": auction })
        }
        (VenueStep::SessionControl, ..) => {
            let control: gavel_types::SessionControl = step.read()?;
            let mut fields = operator(&control.command(SessionSlot::NONE));
            fields["target"] = control.session.to_string().into();
            fields
        }
        _ if used(step).is_empty() => json!({}),
        _ => return adjustment(step),
    })
}

/// The payload of a step that sets scoped limits, or corrects prices or positions.
fn adjustment(step: &VenueCommand) -> Option<Value> {
    let price = |it: Price| (it != Price::NULL).then(|| it.decimal().to_string());
    Some(match step.step {
        VenueStep::Limit => {
            let it: ScopedLimits = step.read()?;
            json!({
                "firm": it.holder.firm.0, "account": it.holder.account.0,
                "currency": it.currency.as_str(), "collar_millionths": it.collar_millionths,
                "qty_max": it.qty_max.0, "position_max": it.position_max.0,
                "value_max": Decimal(it.value_max.into()).to_string(),
            })
        }
        VenueStep::Protect => super::words::protection_limits(&step.read()?),
        VenueStep::Position => {
            let SetPosition { holder, net, .. } = step.read()?;
            json!({ "firm": holder.firm.0, "account": holder.account.0, "net": net })
        }
        VenueStep::Split => step.read().map(|it: Split| json!({ "new": it.new, "old": it.old }))?,
        VenueStep::AuctionRules => {
            let gavel_types::AuctionRules { price_rule, random_end_s, .. } = step.read()?;
            json!({ "price_rule": format!("{price_rule:?}"), "random_end_s": random_end_s })
        }
        VenueStep::Reprice => {
            let Reprice { busted, instead, of, .. } = step.read()?;
            json!({ "busted": price(busted), "instead": price(instead), "of": format!("{of:?}") })
        }
        _ => return None,
    })
}
