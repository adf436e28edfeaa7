//! Money through the order port: the Rust SDK, `gavel trade`, and clients of older schemas.

use crate::firm_orders::start;
use crate::venue::{CONFIG, Venue, WITHIN, trade_with};
use gavel_client::{
    Amount, Balances, Client, ClientConfig, Key, TransferError, TransferId, TransferRequest,
};
use gavel_types::{Account, BusinessRejectReason, SessionUuid, TransferResult};
use std::assert_matches;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

/// Lists ETH-USD with the id 2. Account 1 gets 5 ETH, and account 2 gets 300 USD.
pub(crate) fn fund(venue: &Venue) {
    for line in [
        "ledger asset add ETH --decimals 18",
        "ledger asset add USD --decimals 2",
        "venue instrument add ETH-USD --tick 0.01 --base ETH --quote USD --taker-fee 0.2%",
        "ledger deposit 1 5 ETH --id a",
        "ledger deposit 2 300 USD --id b",
    ] {
        venue.json(0, &format!("{line} --admin data"));
    }
}

pub(crate) fn usd(amount: &str) -> Amount {
    Amount::parse(amount, "USD").unwrap()
}

/// Adds a key, and returns a client that has it and is not connected yet.
pub(crate) fn with_key(venue: &Venue, node: SocketAddr, seed: u8, flags: &str) -> Client {
    let key = Key::from_seed(&[seed; 32]);
    let public = String::from_iter(key.public().map(|byte| format!("{byte:02x}")));
    venue.json(0, &format!("venue key add k{seed} --public-key {public} {flags} --admin data"));
    let config = ClientConfig::new(node, SessionUuid([seed; 16]));
    Client::connect(ClientConfig { key: Some(key), ..config }).unwrap()
}

fn sign_on(venue: &Venue, node: SocketAddr, seed: u8, flags: &str) -> Client {
    let mut client = with_key(venue, node, seed, flags);
    assert!(client.poll_until(WITHIN, &mut |_| {}, Client::is_established).unwrap());
    client
}

#[test]
fn a_trader_sees_fees_balances_and_a_lack_of_funds() {
    let venue = Venue::new();
    let node = venue.node("data");
    fund(&venue);
    let check = |account, script: &str, status, parts: &[&str]| {
        let flags = ["--symbol", "ETH-USD", "--account", account];
        let (ended, said) = trade_with(node.addr(), &flags, script.as_bytes());
        assert!(ended == status && parts.iter().all(|it| said.contains(it)), "{parts:?}: {said}");
    };
    check("0", "buy 1 @ 1\nbalances", 1, &["the account with --account", "`balances 7`"]);
    check("1", "instrument\nsell 5 @ 100", 0, &["funded: ETH for USD", "taker 0.2%"]);
    check("2", "buy 3 @ 100", 1, &["OrderExceedsLimit (insufficient funds"]);
    let bought = ["bought 2 @ 100, 0 left, fee 0.4 USD", "account 2: 99.6 USD available, 0 held"];
    check("2", "balances on\nbuy for 300", 0, &bought);
    check("2", "buy 1 @ 9\nreplace 1 20 @ 9", 1, &["RiskNotional (insufficient funds"]);
    check("1", "balances", 0, &["0 ETH available, 3 held", "200 USD available", "balances: 2"]);
}

#[test]
fn a_batch_names_each_transfer_that_is_not_done() {
    let venue = Venue::new();
    let node = venue.node("data");
    fund(&venue);
    let mut client = start(node.addr(), 1, true);
    let id = TransferId::text;
    let own = Account(2);
    client.balances(Balances::all(1).subscribe(), WITHIN, &mut |_| {}).unwrap();
    let batch = [
        TransferRequest::reserve(id("c"), own, usd("200")),
        TransferRequest::deposit(id("\n"), own, usd("1")),
        TransferRequest::withdraw(id("d"), own, usd("101")),
        TransferRequest::complete(id("e"), own, usd("150.5"), id("c")),
        TransferRequest::reserve(id("f"), own, usd("9")),
        TransferRequest::release(id("g"), own, usd("9"), id("f")),
        TransferRequest::move_to(id("h"), own, usd("49"), Account(3)),
    ];
    let outcomes = client.transfer_all(&batch, WITHIN, &mut |_| {}).unwrap_err().outcomes;
    assert_matches!(outcomes[1], Err(TransferError::Rejected(_)));
    assert_eq!(outcomes[2], Err(TransferError::Refused(TransferResult::InsufficientFunds)));
    assert_eq!(outcomes.iter().flatten().count(), 5);
    assert_eq!(client.transfer(batch[2], WITHIN, &mut |_| {}), outcomes[2]);
    assert!(client.transfer(batch[3], WITHIN, &mut |_| {}).unwrap().is_repeat);
    let left = client.balances(Balances::of(1, own), WITHIN, &mut |_| {}).unwrap()[0];
    assert_eq!((left.available.get(), left.held.get()), (10_050, 0));
    assert_eq!(std::iter::from_fn(|| client.take_notice()).count(), 6, "the news stays queued");

    let older = start(node.addr(), 2, false).transfer(batch[0], WITHIN, &mut |_| {});
    let unsupported = BusinessRejectReason::UnsupportedMessageType;
    assert_matches!(older, Err(TransferError::Rejected(it)) if it.reason == unsupported);
}

#[test]
fn a_reading_custodian_passes_the_throttle_and_a_firm_gets_every_page() {
    let venue = Venue::new();
    let throttle = "[sessions]\nthrottle_per_s = 50\nthrottle_burst = 1\n";
    std::fs::write(venue.path("venue.toml"), CONFIG.replace("[sessions]\n", throttle)).unwrap();
    let node = venue.node("data");
    fund(&venue);
    venue.json(0, "venue firm add broker --accounts 1000-1499 --admin data");
    let batch = Vec::from_iter((1..=20_000_u32).map(|n| {
        let id = TransferId::numbered("bank", n.into());
        TransferRequest::deposit(id, Account(1_000 + n % 500), usd("0.01"))
    }));
    let mut bank = sign_on(&venue, node.addr(), 1, "--role custodian");
    assert_eq!(bank.transfer_all(&batch, WITHIN, &mut |_| {}).unwrap().len(), batch.len());
    let mut firm = sign_on(&venue, node.addr(), 2, "--firm broker");
    let all = firm.balances(Balances::all(1), WITHIN, &mut |_| {}).unwrap();
    assert!(all.len() == 500 && all.iter().all(|it| it.available.get() == 40));
    assert_matches!(firm.transfer(batch[0], WITHIN, &mut |_| {}), Err(TransferError::Rejected(_)));
}

#[test]
fn foreign_clients_of_every_older_schema_trade_a_funded_instrument() {
    let Some(python) = std::env::var_os("GAVEL_PYTHON") else {
        println!("SKIPPED: GAVEL_PYTHON is not set; `cargo xtask test` sets it");
        return;
    };
    let venue = Venue::new();
    let node = venue.node("data");
    fund(&venue);
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../engine/wire/tests");
    for version in 2..=3 {
        let output = Command::new(&python)
            .env("GAVEL_SCHEMA", tests.join(format!("schemas/version_{version}.xml")))
            .arg(tests.join("foreign/funded.py"))
            .args([&node.addr().ip().to_string(), &node.addr().port().to_string(), "2"])
            .output()
            .unwrap();
        assert!(output.status.success(), "version {version}: {output:?}");
    }
}
