//! The shell around the SDK that `gavel lab certify` drives. docs/clients/certify.md has its lines.
//!
//! ```text
//! cargo build -p gavel-client --example certify
//! gavel lab certify -- target/debug/examples/certify
//! ```

use gavel_client::{
    Application, Client, ClientConfig, Event, Key, NoticeBody, Order, Sequenced, SequencedBody,
    Update,
};
use gavel_types::{
    Account, CancelOrder, ClOrdId, OrderId, Price, Qty, SessionUuid, Side, SymbolId, TimeInForce,
};
use std::net::SocketAddr;
use std::sync::mpsc::{TryRecvError, channel};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const SYMBOL: SymbolId = SymbolId(1);
const ACCOUNT: Account = Account(1);
const KEEPALIVE_MS: u32 = 500;
/// The longest time between two looks for a command.
const COMMAND_POLL: Duration = Duration::from_millis(2);

type Outcome<T> = Result<T, Box<dyn std::error::Error>>;

pub(crate) fn main() -> Outcome<()> {
    let mut client = connect()?;
    let (sender, commands) = channel();
    std::thread::spawn(move || {
        std::io::stdin().lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
    });
    let mut is_ready = false;
    loop {
        while let Some(update) = client.next_update()? {
            match update {
                Update::Report(report) => print_report(&report.sequenced),
                Update::Notice(notice) => {
                    if let NoticeBody::Bust(bust) = notice.body {
                        println!("bust {} {}", notice.number, bust.trd_match_id);
                    }
                }
                Update::Event(Event::Established(_)) if !is_ready => {
                    is_ready = true;
                    println!("ready");
                }
                Update::Event(Event::RolledBack { surviving, .. }) => {
                    println!("rollback {}", surviving.number);
                    client.confirm_rollback();
                }
                _ => {}
            }
        }
        match commands.try_recv() {
            Ok(line) => {
                client.submit(&request(&line)?)?;
                client.flush();
            }
            Err(TryRecvError::Empty) => client.wait(COMMAND_POLL)?,
            Err(TryRecvError::Disconnected) => break,
        }
    }
    client.close();
    Ok(())
}

fn connect() -> Outcome<Client> {
    let variable = |name| std::env::var(name).map_err(|_| format!("{name} is not set"));
    let addrs: Vec<SocketAddr> =
        variable("GAVEL_CONNECT")?.split(',').map(str::parse).collect::<Result<_, _>>()?;
    let key = Some(Key::read(variable("GAVEL_KEY")?.as_ref())?);
    // A unique session id, from the time and the process id.
    let nanos = SystemTime::now().duration_since(UNIX_EPOCH)?.as_nanos();
    let session = SessionUuid((nanos << 32 | u128::from(std::process::id())).to_le_bytes());
    let defaults = ClientConfig::new(addrs[0], session);
    let config = ClientConfig { addrs, key, keepalive_ms: KEEPALIVE_MS, ..defaults };
    let mut client = Client::connect(config)?;
    if let Ok(venue) = variable("GAVEL_FINGERPRINT") {
        client.set_encryption(gavel_client::Encryption::Always);
        client.trust(&[venue.parse()?]);
    }
    Ok(client)
}

/// The request that a command stands for.
pub(crate) fn request(line: &str) -> Outcome<Application> {
    let side = |word| if word == "buy" { Side::Buy } else { Side::Sell };
    match line.split(' ').collect::<Vec<_>>()[..] {
        [word @ ("buy" | "sell"), id, qty, price] => {
            let id = ClOrdId(id.parse()?);
            let qty = Qty(qty.parse()?);
            let order = Order::limit(id, SYMBOL, side(word), qty, Price(price.parse()?));
            Ok(order.time_in_force(TimeInForce::Gtc).account(ACCOUNT).into())
        }
        ["cancel", id, order, word] => Ok(Application::Cancel(CancelOrder {
            cl_ord_id: ClOrdId(id.parse()?),
            orig_cl_ord_id: ClOrdId(order.parse()?),
            order_id: OrderId(0),
            symbol: SYMBOL,
            side: side(word),
            reserved: [0; 3],
        })),
        _ => Err(format!("{line:?} is no command").into()),
    }
}

pub(crate) fn print_report(report: &Sequenced<'_>) {
    let number = report.number;
    match report.body {
        SequencedBody::New(it) => println!("accepted {number} {}", it.order.cl_ord_id),
        SequencedBody::Rejected(it) => println!("rejected {number} {}", it.order.cl_ord_id),
        SequencedBody::CancelReject(it) => println!("rejected {number} {}", it.cl_ord_id),
        SequencedBody::BusinessReject(it) => println!("rejected {number} {}", it.ref_id),
        SequencedBody::Canceled(it) => println!("canceled {number} {}", it.order.cl_ord_id),
        SequencedBody::Trade(it) => {
            let order = it.order.cl_ord_id;
            println!("fill {number} {order} {} {} {}", it.last_qty, it.last_px.0, it.trd_match_id);
        }
        _ => {}
    }
}
