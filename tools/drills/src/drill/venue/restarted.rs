//! A firm's program that has lost its session id. It lists the firm's orders, and cancels them.

use super::site::{PATIENCE, Site};
use super::statement::{Statement, received_words};
use anyhow::{Result, ensure};
use gavel_api::lock;
use gavel_client::{Client, Event, FirmOrders};
use gavel_types::{OpenOrder, SessionUuid};
use std::time::SystemTime;

/// Runs the program in a new session, and leaves what it was told for the judge.
pub(super) fn run(site: &Site, firm: &str) -> Result<()> {
    let session = SessionUuid(SystemTime::UNIX_EPOCH.elapsed()?.as_nanos().to_le_bytes());
    let mut client = site.connect(firm, session)?;
    let orders = client.open_orders(FirmOrders::all(1), PATIENCE, &mut |_| {})?;
    let mut told: Vec<_> = orders.iter().map(listed).collect();
    client.cancel_firm_orders(FirmOrders::all(2))?;
    let times = client.receive_times();
    let mut keep = |event: Event<'_>| {
        if let Event::Report(it) = event {
            let content = format!("{:?} {:?}{}", it.stamp, it.body, received_words(times.of(&it)));
            told.push(Statement { subject: format!("report {}", it.number), content });
        }
    };
    let is_answered = client.poll_until(PATIENCE, &mut keep, |it| it.in_flight() == 0)?;
    ensure!(is_answered, "the cancel of the orders of {firm} has no answer");
    lock(&site.restarted).push((name(session), told));
    client.finish();
    ensure!(client.poll_until(PATIENCE, &mut |_| {}, Client::is_finished)?, "{session} goes on");
    Ok(())
}

/// The party's name of the program with this session.
pub(super) fn name(session: SessionUuid) -> String {
    format!("the restarted program {session}")
}

pub(super) fn listed(order: &OpenOrder) -> Statement {
    Statement { subject: format!("order {}", order.order_id), content: format!("{order:?}") }
}
