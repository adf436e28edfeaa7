//! Benchmark rows whose requests affect every order of an instrument, or of the venue.

use super::requests::begin_auction;
use crate::desk::Desk;
use crate::venue::{LARGE, Used, Venue};
use anyhow::{Context, Result, ensure};
use gavel_client::{KillParty, Order, Steer};
use gavel_command::pause::pause;
use gavel_types::{KillAction, Nanos, TimeInForce, TradingPhase};
use serde_json::{Value, json};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// How far in the future [`close`] schedules the end of the trading day (s).
const CLOSE_LEAD_S: u64 = 3;

/// The method and path of the admin request that changes the instrument [`LARGE`].
pub(super) fn change_large() -> String {
    format!("PATCH /admin/instruments/{LARGE}")
}

pub(super) fn feed_session(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::None)?;
    let begin = || market.admin("POST /admin/feed/session", &Value::Null).map(drop);
    let messages = market.size.orders + 2 * u64::from(market.size.instruments);
    quiet.during(|| market.published(messages, begin))
}

pub(super) fn rename(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::None)?;
    let name = format!("R{}", market.id() % 1_000_000);
    let renamed = json!({ "instrument": [{ "id": LARGE.0, "name": name }] });
    let rename = || market.admin("PATCH /admin/venue", &renamed).map(drop);
    quiet.during(|| market.published(2 * market.size.large, rename))
}

pub(super) fn uncross(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    begin_auction(market)?;
    let fills = market.holder.heard().fills;
    let figure = quiet.during(|| market.steer([market.phase(LARGE, TradingPhase::Continuous)]))?;
    ensure!(market.holder.heard().fills >= fills + market.size.large / 4, "the auction is small");
    Ok(figure)
}

pub(super) fn symbol_cancel(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    quiet.during(|| market.steer([market.mass_cancel(Some(LARGE))]))
}

pub(super) fn delisting(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::Large)?;
    let cancelled = market.holder.heard().cancelled + market.size.large;
    let figure = quiet.during(|| {
        market.admin(&change_large(), &json!({ "state": "delisted", "cancel_orders": true }))?;
        market.holder.wait(|heard| heard.cancelled, cancelled)
    })?;
    market.admin(&change_large(), &json!({ "state": "listed" }))?;
    Ok(figure)
}

pub(super) fn mass_cancel(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::All)?;
    quiet.during(|| market.steer([market.mass_cancel(None)]))
}

pub(super) fn kill_switch(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::All)?;
    let switch = |action| market.steer([Steer(market.id()).kill(KillParty::Venue, action)]);
    let cancelled = market.holder.heard().cancelled + market.size.orders;
    let figure = quiet.during(|| {
        switch(KillAction::Suspend)?;
        market.holder.wait(|heard| heard.cancelled, cancelled)
    })?;
    switch(KillAction::Reinstate).map(|()| figure)
}

pub(super) fn disconnect(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.without_book()?;
    let desk = Desk::open(market.node, true)?;
    market.published(market.size.orders, || market.fill(&desk, Used::All, |order| order))?;
    quiet.during(|| {
        market.published(market.size.orders, || {
            drop(desk);
            Ok(())
        })
    })
}

pub(super) fn expiry(venue: &mut Venue) -> Result<f64> {
    // Fill the book once, to learn how far ahead the expiry must lie. The margin is wide, because
    // orders with an expiry take longer to enter.
    let began = Instant::now();
    let (market, _) = venue.without_book()?;
    market.fill(&market.holder, Used::All, |order| order)?;
    let lead = 4 * began.elapsed() + Duration::from_secs(1);
    let (market, quiet) = venue.without_book()?;
    let end = SystemTime::now() + lead;
    let expire_time = Nanos(end.duration_since(UNIX_EPOCH)?.as_nanos() as u64);
    let expiring = |order: Order| order.time_in_force(TimeInForce::Gtd).expire_time(expire_time);
    let cancelled = market.holder.heard().cancelled + market.size.orders;
    market.fill(&market.holder, Used::All, expiring)?;
    let left = end.duration_since(SystemTime::now()).context("the orders expired too early")?;
    pause(left.saturating_sub(Duration::from_millis(100)));
    quiet.during(|| market.holder.wait(|heard| heard.cancelled, cancelled))
}

/// Closes all instruments by a calendar, which does so in one record.
pub(super) fn close(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = venue.with_book(Used::All)?;
    let follow = |calendar: &str| -> Vec<Value> {
        market.symbols().map(|it| json!({ "id": it.0, "calendar": calendar })).collect()
    };
    // This read waits until the shadow has caught up, so that setting the calendar is quick.
    market.admin("GET /admin/calendars", &Value::Null)?;
    let end_s = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() + CLOSE_LEAD_S;
    let clock = |s: u64| format!("{:02}:{:02}:{:02}", s / 3_600 % 24, s / 60 % 60, s % 60);
    let weekdays = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
    let calendar = json!({
        "name": "day", "zone": "UTC", "weekdays": weekdays,
        "begins": clock(end_s - 3_600), "ends": clock(end_s),
    });
    let cancelled = market.holder.heard().cancelled + market.size.orders;
    market.admin(
        "PATCH /admin/venue",
        &json!({ "calendar": [calendar], "instrument": follow("day") }),
    )?;
    let left = (UNIX_EPOCH + Duration::from_secs(end_s)).duration_since(SystemTime::now());
    pause(left.context("the close came too early")?.saturating_sub(Duration::from_millis(100)));
    let figure = quiet.during(|| market.holder.wait(|heard| heard.cancelled, cancelled))?;
    market.admin("PATCH /admin/venue", &json!({ "instrument": follow("") }))?;
    Ok(figure)
}
