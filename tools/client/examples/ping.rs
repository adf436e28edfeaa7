//! Sends orders priced far from the market, one at a time, cancels each, and prints the latencies.
//!
//! `cargo run --release -p gavel-client --example ping -- 127.0.0.1:9010`

use gavel_client::{Application, Client, ClientConfig, Follow, Limit, SequencedBody, Update};
use gavel_types::{
    CancelOrder, ClOrdId, OrderId, Price, Qty, SessionUuid, Side, SymbolId, TimeInForce,
};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

const ROUNDS: u64 = 10;
const TIMEOUT: Duration = Duration::from_secs(10);

type Outcome = Result<(), Box<dyn std::error::Error>>;

fn main() -> Outcome {
    let addr = std::env::args().nth(1).unwrap_or_else(|| "127.0.0.1:9010".into()).parse()?;
    let nanos = SystemTime::now().duration_since(UNIX_EPOCH)?.as_nanos();
    let config = ClientConfig::new(addr, SessionUuid(nanos.to_le_bytes()));
    // Any node of a cluster redirects the client to the leader.
    let mut client = Client::connect_following(config, Follow::Any)?;
    show_until(&mut client, Client::is_established)?;
    for round in 1..=ROUNDS {
        for message in [order(2 * round), cancel(2 * round)] {
            let since = Instant::now();
            client.submit(&message)?;
            client.flush();
            show_until(&mut client, |client| client.in_flight() == 0)?;
            println!("  after {:?}", since.elapsed());
        }
    }
    // Finish the session, so that the engine can free its slot.
    client.finish();
    show_until(&mut client, Client::is_finished)?;
    client.close();
    Ok(())
}

/// Prints updates until none is left and `is_done`.
fn show_until(client: &mut Client, is_done: fn(&Client) -> bool) -> Outcome {
    let began = Instant::now();
    loop {
        while let Some(update) = client.next_update()? {
            show(update);
        }
        if is_done(client) {
            return Ok(());
        }
        client.wait(TIMEOUT.checked_sub(began.elapsed()).ok_or("no answer within ten seconds")?)?;
    }
}

fn order(id: u64) -> Application {
    let order = Limit {
        cl_ord_id: ClOrdId(id),
        symbol: SymbolId(1),
        side: Side::Buy,
        price: Price(1_000_000),
        qty: Qty(1),
        time_in_force: TimeInForce::Gtc,
    };
    order.into()
}

fn cancel(id: u64) -> Application {
    Application::Cancel(CancelOrder {
        cl_ord_id: ClOrdId(id + 1),
        orig_cl_ord_id: ClOrdId(id),
        order_id: OrderId(0),
        symbol: SymbolId(1),
        side: Side::Buy,
        reserved: [0; 3],
    })
}

fn show(update: Update<'_>) {
    match update {
        Update::Report(report) => {
            let report = &report.sequenced;
            let what = match report.body {
                SequencedBody::New(_) => "accepted",
                SequencedBody::Canceled(_) => "canceled",
                SequencedBody::Rejected(_) | SequencedBody::CancelReject(_) => "rejected",
                _ => "something else",
            };
            print!(
                "report {} at {}.{}: {what}",
                report.number, report.stamp.term, report.stamp.index
            );
        }
        other => println!("{other:?}"),
    }
}
