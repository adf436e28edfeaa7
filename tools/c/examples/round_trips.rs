//! Does what tests/programs/round_trips.cpp does, through the Rust SDK, so that the tests can
//! compare their counts of instructions. Arguments: ADDRESS ROUNDS BURST.

use gavel_client::{Client, ClientConfig, Order, SequencedBody, Update};
use gavel_types::{ClOrdId, Price, Qty, SessionUuid, Side, SymbolId};
use std::error::Error;
use std::time::{Duration, SystemTime};

const PATIENCE_MS: i32 = 30_000;

fn main() -> Result<(), Box<dyn Error>> {
    let [_, address, rounds, burst] = &Vec::from_iter(std::env::args())[..] else {
        return Err("usage: round_trips ADDRESS ROUNDS BURST".into());
    };
    let session = SessionUuid(SystemTime::UNIX_EPOCH.elapsed()?.as_nanos().to_le_bytes());
    let mut client = Client::connect(ClientConfig::new(address.parse()?, session))?;
    while client.next_update()?.is_some() || !client.is_established() {
        client.wait(Duration::from_secs(1))?;
    }
    let socket = client.socket().ok_or("no socket")?;
    counted_rounds(&mut client, socket, rounds.parse()?, burst.parse()?)?;
    client.close();
    Ok(())
}

#[inline(never)]
fn counted_rounds(
    client: &mut Client,
    socket: i32,
    rounds: u64,
    burst: u64,
) -> Result<(), Box<dyn Error>> {
    let mut sent = 0;
    let mut accepted = 0;
    for _ in 0..rounds {
        for _ in 0..burst {
            sent += 1;
            let price = Price(1_000_000_000);
            let order = Order::limit(ClOrdId(sent), SymbolId(1), Side::Buy, Qty(1), price);
            client.submit(&order.into())?;
        }
        client.flush();
        await_bytes(socket)?;
        while accepted < sent {
            match client.next_update()? {
                Some(Update::Report(report)) => match &report.sequenced.body {
                    SequencedBody::New(new) => accepted = new.order.cl_ord_id.0,
                    _ => return Err("an order was not accepted".into()),
                },
                Some(_) => return Err("an order was not accepted".into()),
                None => await_bytes(socket)?,
            }
        }
    }
    Ok(())
}

/// Waits outside the SDK, so that the count does not depend on the node's speed.
fn await_bytes(socket: i32) -> Result<(), &'static str> {
    let mut wanted = libc::pollfd { fd: socket, events: libc::POLLIN, revents: 0 };
    // SAFETY: the pointer is that of one pollfd.
    let ready = unsafe { libc::poll(&mut wanted, 1, PATIENCE_MS) };
    if ready == 1 { Ok(()) } else { Err("no answer") }
}
