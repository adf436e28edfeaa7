//! Benchmark rows of a ledger whose accounts grow in number with the book.

use crate::desk::{PATIENCE, frames};
use crate::quiet::Quiet;
use crate::venue::{EMPTY, LEVELS, Market, QTY, Used, Venue, enter, price};
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::model::{TRANSFERS_MAX, TRANSFERS_ROUTE};
use gavel_client::{
    Amount, Balances, Client, Key, NoticeBody, Order, Steer, TransferId, TransferRequest,
};
use gavel_command::session::new_uuid;
use gavel_lab::load::Access;
use gavel_types::{Account, ClOrdId, Qty, Side, TradingPhase};
use serde_json::{Value, json};

const ASSETS: [&str; 2] = ["BASE", "QUOTE"];
/// Above the accounts of all other rows.
const FIRST_ACCOUNT: u32 = 1_000_000_000;
const DEPOSIT: &str = "1000000";
const SENDER: &str = "stalls";

fn accounts(market: &Market) -> impl Iterator<Item = Account> + Clone + use<> {
    (FIRST_ACCOUNT..).map(Account).take(market.size.accounts() as usize)
}

fn connect(market: &Market, key: Option<Key>) -> Result<Client> {
    let access = Access { addrs: vec![market.node], key, ..Access::default() };
    let mut client = access.connect(new_uuid(), |config| config.in_flight_max = TRANSFERS_MAX)?;
    ensure!(client.poll_until(PATIENCE, &mut |_| {}, Client::is_established)?, "no session");
    Ok(client)
}

fn deposits(
    market: &Market,
    asset: &str,
    accounts: impl Iterator<Item = Account>,
) -> Result<Vec<TransferRequest>> {
    let amount = Amount::parse(DEPOSIT, asset).context("a deposit is an amount")?;
    let id = || TransferId::numbered(SENDER, market.id());
    Ok(accounts.map(|account| TransferRequest::deposit(id(), account, amount)).collect())
}

/// The venue with its book. The first call funds [`EMPTY`], and gives each account both assets.
fn funded(venue: &mut Venue) -> Result<(&Market, &mut Quiet)> {
    let (market, quiet) = venue.with_book(Used::None)?;
    if market.admin("GET /admin/ledger", &Value::Null)?["assets"][0].is_null() {
        let assets = ASSETS.map(|name| json!({ "name": name, "decimals": 6 }));
        let terms = json!({
            "id": EMPTY.0, "base": ASSETS[0], "quote": ASSETS[1], "taker_fee": "0.2%",
            "cancel_orders": true,
        });
        market.admin("PATCH /admin/venue", &json!({ "asset": assets, "instrument": [terms] }))?;
        for asset in ASSETS {
            let batch = deposits(market, asset, accounts(market))?;
            connect(market, None)?.transfer_all(&batch, PATIENCE, &mut |_| {})?;
        }
    }
    Ok((market, quiet))
}

/// Polls until `count` notices have come that are `wanted`.
fn hear(client: &mut Client, count: u64, wanted: fn(&NoticeBody) -> bool) -> Result<()> {
    let mut heard = 0;
    while heard < count {
        let next = client.next_report();
        let has_more = client.poll_until(PATIENCE, &mut |_| {}, |it| it.next_report() > next)?;
        ensure!(has_more, "only {heard} of {count} notices have come");
        let notices = std::iter::from_fn(|| client.take_notice());
        heard += notices.filter(|it| wanted(&it.body)).count() as u64;
    }
    Ok(())
}

pub(super) fn admin_deposits(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = funded(venue)?;
    let batch = accounts(market).cycle().take(TRANSFERS_MAX).map(|account| {
        json!({
            "kind": "deposit", "account": account.0, "amount": DEPOSIT, "asset": ASSETS[0],
            "sender": SENDER, "number": market.id(),
        })
    });
    let body = json!({ "transfers": Vec::from_iter(batch) });
    quiet.during(|| {
        let last = &market.admin(TRANSFERS_ROUTE, &body)?["transfers"][TRANSFERS_MAX - 1];
        ensure!(last["result"] == "done", "a deposit is refused: {last}");
        Ok(())
    })
}

pub(super) fn port_deposits(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = funded(venue)?;
    let batch = deposits(market, ASSETS[0], accounts(market).cycle().take(TRANSFERS_MAX))?;
    let mut client = connect(market, None)?;
    quiet.during(|| Ok(client.transfer_all(&batch, PATIENCE, &mut |_| {}).map(drop)?))
}

pub(super) fn all_balances(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = funded(venue)?;
    // This read waits until the shadow has all deposits.
    market.admin("GET /admin/ledger", &Value::Null)?;
    quiet.during(|| {
        let mut next = Some("/admin/ledger/balances".to_owned());
        let mut rows = 0;
        while let Some(path) = next {
            let page = market.admin.page(&path).map_err(|error| anyhow!(error))?;
            next = page.next;
            rows += page.rows.lines().count();
        }
        ensure!(rows == ASSETS.len() * accounts(market).count(), "{rows} balances are listed");
        Ok(())
    })
}

pub(super) fn funded_cancel(venue: &mut Venue) -> Result<f64> {
    let (market, quiet) = funded(venue)?;
    let bid = |it: Account| market.order(EMPTY, Side::Buy, QTY, i64::from(it.0) % LEVELS);
    enter(&market.holder, accounts(market).map(|it| bid(it).account(it)))?;
    let mut listener = connect(market, None)?;
    let all = Balances::all(1);
    listener.balances(all.subscribe(), PATIENCE, &mut |_| {})?;
    let receipts = market.holder.heard().receipts + 1;
    let figure = quiet.during(|| {
        market.holder.send(&frames([market.mass_cancel(Some(EMPTY))]))?;
        hear(&mut listener, market.size.accounts(), |it| matches!(it, NoticeBody::Balance(_)))?;
        market.holder.wait(|heard| heard.receipts, receipts)
    })?;
    listener.balances(all.unsubscribe(), PATIENCE, &mut |_| {})?;
    Ok(figure)
}

/// Every other market order is beyond its account's funds, so the uncross must search for a price.
pub(super) fn funded_uncross(venue: &mut Venue) -> Result<f64> {
    /// At a price of 1, a deposit pays for this quantity; at 100 it does not.
    const LARGE_QTY: u64 = 20_000;
    let (market, quiet) = funded(venue)?;
    let low = Some(price(-9_900));
    market.steer([Steer(market.id()).phase(EMPTY, TradingPhase::OpeningAuction, low)])?;
    // The buys come before any offer, so that they are held at the low reference price.
    let first_seller = FIRST_ACCOUNT + market.size.accounts() as u32 / 3 * 2;
    let orders = accounts(market).map(|it| {
        let buy = |qty| Order::market(ClOrdId(market.id()), EMPTY, Side::Buy, Qty(qty));
        match it.0 % 2 {
            _ if it.0 >= first_seller => {
                market.order(EMPTY, Side::Sell, QTY, i64::from(it.0) % LEVELS)
            }
            1 => buy(QTY),
            _ => buy(LARGE_QTY),
        }
        .account(it)
    });
    enter(&market.holder, orders)?;
    let fills = market.holder.heard().fills + market.size.accounts() / 3;
    let figure = quiet.during(|| market.steer([market.phase(EMPTY, TradingPhase::Continuous)]))?;
    ensure!(market.holder.heard().fills >= fills, "the auction is small");
    market.steer([market.mass_cancel(Some(EMPTY))])?;
    Ok(figure)
}

/// A new session of a firm whose range begins with unused accounts, which a page must skip.
///
/// The venue requires keys from now on. That ends all other connections, so no other row
/// can follow.
fn broker(venue: &mut Venue) -> Result<(Client, &mut Quiet)> {
    const USED_ACCOUNTS: u32 = 100;
    let (market, quiet) = funded(venue)?;
    let key = Key::from_seed(&[1; 32]);
    let first = u64::from(FIRST_ACCOUNT) - market.size.orders;
    let range = format!("{first}-{}", FIRST_ACCOUNT + USED_ACCOUNTS - 1);
    let public = gavel_text::hex(&key.public());
    let file = json!({
        "venue": { "requires_keys": true },
        "firm": [{
            "name": "broker", "account_range": range, "default_account": first,
            "with_balances": true,
        }],
        "key": [{ "name": "broker", "firm": "broker", "role": "trade", "public_key": public }],
    });
    market.admin("PATCH /admin/venue", &file)?;
    quiet.keyed = Some(connect(market, Some(key.clone()))?);
    Ok((connect(market, Some(key))?, quiet))
}

pub(super) fn firm_balances(venue: &mut Venue) -> Result<f64> {
    let (mut client, quiet) = broker(venue)?;
    quiet.during(|| {
        let balances = client.balances(Balances::all(1), PATIENCE, &mut |_| {})?;
        ensure!(!balances.is_empty(), "the firm sees no balance");
        Ok(())
    })
}

pub(super) fn balance_pages(venue: &mut Venue) -> Result<f64> {
    const PAGES: u64 = 2_000;
    let (mut client, quiet) = broker(venue)?;
    quiet.during(|| {
        (1..=PAGES).try_for_each(|id| client.ask_balances(Balances::all(id), 0).map(drop))?;
        hear(&mut client, PAGES, |it| matches!(it, NoticeBody::BalancesEnd(_)))
    })
}
