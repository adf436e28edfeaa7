//! A firm's FIX session, or its drop copy. Now and then it is away for some seconds, or resets
//! its numbers. A trading session also subscribes to market data.
//!
//! Invariants checked: each request has one answer, and an order is accepted as it was sent.

use super::fix_prices::Prices;
use super::requests::{Requests, instrument, intent, units};
use super::{ROLLBACK_NEWS, Session};
use crate::drill::fix_engine::{Engine, ROLLED_BACK, timestamp};
use crate::drill::fix_message::Message;
use crate::drill::venue::intents::{Intent, Intents};
use crate::drill::venue::site::{ACCOUNT_NAME, FIRMS, Site, account_of};
use crate::drill::venue::statement::Statement;
use anyhow::Result;
use gavel_api::lock;
use gavel_client::Application;
use gavel_types::{ClOrdId, NewOrder, OrdType, Qty, Random, Side, exec_inst};
use gavel_venue::Amount;
use std::collections::HashMap;
use std::time::Duration;

/// A session leaves once in this many actions, for up to [`AWAY_MS_MAX`].
const LEAVES_ONE_IN: u64 = 700;
const AWAY_MS_MAX: u64 = 3_000;
/// A session resets its numbers unasked once in this many actions.
const RESETS_ONE_IN: u64 = 1_000;
/// The MarketDepth of the firm that does not take the full book.
const DEPTH: usize = 3;

/// A request that waits for its answer.
struct Waiting {
    number: u64,
    kind: &'static str,
    fields: Message,
}

pub(super) struct Firm {
    engine: Engine,
    is_copy: bool,
    requests: Requests,
    /// The requests that wait for their answers, by ClOrdID.
    waiting: HashMap<String, Waiting>,
    /// How many more answers a request may get because it was sent again, by ClOrdID.
    repeats: HashMap<String, usize>,
    /// For the number of each request, that of the request which entered its order.
    origins: HashMap<u64, u64>,
    account: u32,
    intents: Intents,
    prices: Option<Prices>,
    told: Vec<Statement>,
    /// The index in `told` at which each subject was put.
    places: HashMap<String, usize>,
    complaint: Option<String>,
    expects_rollback: bool,
}

impl Firm {
    pub(super) fn new(site: &Site, firm: &str, is_copy: bool, mut random: Random) -> Self {
        let mut gateways: Vec<_> = lock(&site.gateways).0.iter().map(|it| it.fix).collect();
        let first = random.index(gateways.len());
        gateways.rotate_left(first);
        let name = format!("{firm}-{}", if is_copy { "copy" } else { "fix" });
        let prices = if firm == FIRMS[0].0 {
            Prices::new(0, true)
        } else {
            Prices::new(DEPTH, random.one_in(2))
        };
        let (waiting, repeats, origins, told, places, complaint) = Default::default();
        Self {
            engine: Engine::new(name, gateways, site.resets.clone(), random.split()),
            is_copy,
            requests: Requests::new(random),
            waiting,
            repeats,
            origins,
            account: account_of(firm),
            intents: site.intents.clone(),
            prices: (!is_copy).then_some(prices),
            told,
            places,
            complaint,
            expects_rollback: false,
        }
    }

    /// Sends the next request, if FIX has such a one. An order keeps its Account and its Side.
    fn request(&mut self) {
        let request = self.requests.next();
        let number = self.requests.last;
        let (old, side, meant) = match &request {
            Application::NewOrder(it) => (number, it.side, intent(it)),
            Application::Cancel(it) => (it.orig_cl_ord_id.0, it.side, Intent::default()),
            Application::Replace(it) => (it.orig_cl_ord_id.0, it.side, Intent::default()),
            Application::OrderStatus(it) => (it.cl_ord_id.0, it.side, Intent::default()),
            _ => (number, Side::Buy, Intent::default()),
        };
        let origin = self.origins.get(&old).copied().unwrap_or(old);
        self.origins.insert(number, origin);
        let [id, old] = [number, old].map(|it| format!("o{origin}-{it}"));
        let account =
            if origin.is_multiple_of(2) { ACCOUNT_NAME.into() } else { self.account.to_string() };
        let is_short_sale = side == Side::Sell && origin.is_multiple_of(3);
        let meant = Intent { cl_ord_id: id.clone(), account, is_short_sale, ..meant };
        let Some((kind, fields)) = encode(&request, &meant, &old) else { return };
        // The log has a ClOrdID that is no number as a hash with the top bit set.
        let logged = ClOrdId(xxhash_rust::xxh3::xxh3_64(id.as_bytes()) | 1 << 63);
        self.intents.note(self.name(), logged, meant);
        self.waiting.insert(id, Waiting { number, kind, fields: Message::from(fields.as_str()) });
        self.engine.send(kind, fields);
    }

    /// Sends the unanswered requests again with PossResend, since a reset may have discarded them.
    fn repeat_requests(&mut self) {
        let mut waiting: Vec<_> = self.waiting.iter().collect();
        waiting.sort_by_key(|(_, it)| it.number);
        for (id, request) in waiting {
            *self.repeats.entry(id.clone()).or_default() += 1;
            self.engine.send(request.kind, format!("97=Y|{}", request.fields));
        }
    }

    /// Takes in a message. Returns what is wrong with it, if anything.
    fn take(&mut self, message: &Message) -> Option<&'static str> {
        let kind = message.get(35);
        let exec_type = message.get(150);
        let is_repeat = message.get(97) == "Y";
        if kind == "B"
            && message.to_string().contains(ROLLED_BACK)
            && (self.expects_rollback || is_repeat)
        {
            self.expects_rollback = false;
            return None;
        }
        if let ("W" | "X" | "Y", Some(prices)) = (kind, &mut self.prices) {
            prices.take(message);
        }
        let is_execution = kind == "8" && !["8", "I"].contains(&exec_type);
        if is_execution {
            let firm = self.name().split('-').next().unwrap_or_default();
            let statement = execution(message, |id| self.intents.stem(firm, id));
            let known = self.places.get(&statement.subject).and_then(|at| self.told.get(*at));
            if is_repeat && known == Some(&statement) {
                return None;
            }
            self.places.insert(statement.subject.clone(), self.told.len());
            self.told.push(statement);
        }
        let cl_ord_id = match (kind, exec_type) {
            ("B", _) if message.get(148).starts_with("Orders have moved:") => return None,
            ("B", _)
                if !self.is_copy && message.get(148).to_lowercase().contains("market data") =>
            {
                return None;
            }
            ("3" | "B", _) => return Some("a Reject or News"),
            _ if self.is_copy => return None,
            ("9" | "r", _) | ("8", "0" | "5" | "8") => message.get(11),
            ("8", "4") if !message.get(41).is_empty() => message.get(11),
            ("8", "I") if !message.get(790).is_empty() => message.get(790),
            ("j", _) => message.get(379),
            _ => return None,
        };
        let Some(Waiting { fields: request, .. }) = self.waiting.remove(cl_ord_id) else {
            match self.repeats.get_mut(cl_ord_id) {
                _ if is_execution => return Some("an execution of no waiting request"),
                _ if is_repeat => {}
                Some(left @ 1..) => *left -= 1,
                _ => return Some("an answer to no waiting request"),
            }
            return None;
        };
        let size = if request.get(38).is_empty() { None } else { Some(38) };
        let is_same =
            [55, 54, 40].into_iter().chain(size).all(|tag| request.get(tag) == message.get(tag));
        (exec_type == "0" && !is_same).then_some("another order than it sent")
    }
}

impl Session for Firm {
    fn name(&self) -> &str {
        &self.engine.comp_id
    }

    fn act(&mut self) -> Result<()> {
        let random = &mut self.requests.random;
        if random.one_in(LEAVES_ONE_IN) {
            self.engine.leave(Duration::from_millis(random.below(AWAY_MS_MAX)));
        } else if random.one_in(RESETS_ONE_IN) {
            self.engine.reset();
        } else if !self.is_copy && self.engine.is_logged_on() {
            self.request();
        }
        Ok(())
    }

    fn poll(&mut self) -> Result<()> {
        // The subscriptions must notice the end of a connection before the engine dials again.
        if let Some(prices) = &mut self.prices {
            prices.subscribe(&mut self.engine);
        }
        let resets = self.engine.resets;
        let messages = self.engine.poll()?;
        if self.engine.resets > resets {
            self.repeat_requests();
        }
        for message in messages {
            if let Some(what) = self.take(&message) {
                self.complaint.get_or_insert_with(|| format!("got {what}: {message}"));
            }
        }
        Ok(())
    }

    fn awaits(&self) -> Option<&'static str> {
        if self.expects_rollback {
            return Some(ROLLBACK_NEWS);
        }
        (!self.engine.is_logged_on()).then_some("a Logon")
    }

    fn expect_rollback(&mut self, standing: usize) {
        // The old connection may still hold reports of the lost history.
        self.engine.leave(Duration::ZERO);
        self.told.truncate(standing);
        self.prices.iter_mut().for_each(|it| it.runs.clear());
        self.expects_rollback = true;
    }

    fn told(&self) -> &[Statement] {
        &self.told
    }

    fn unanswered(&self) -> usize {
        self.waiting.len()
    }

    fn complaint(&self) -> Option<&str> {
        self.complaint.as_deref()
    }

    fn prices(&self) -> Option<&Prices> {
        self.prices.as_ref()
    }

    fn resets(&self) -> usize {
        self.engine.resets
    }
}

/// The fields of an ExecutionReport that the judge compares with the log.
fn execution(message: &Message, stem: impl Fn(&str) -> String) -> Statement {
    let fields = |tags: &[u32]| -> String {
        let present = tags.iter().filter(|tag| !message.get(**tag).is_empty());
        present.map(|tag| format!("{tag}={}|", message.get(*tag))).collect()
    };
    if message.get(150) == "H" {
        let subject = format!("bust {}", message.get(19));
        let content =
            format!("11={}|{}", stem(message.get(11)), fields(&[1, 37, 32, 31, 12, 13, 479]));
        return Statement { subject, content };
    }
    // A binary order's copy has the Symbol of its moment, and a FIX order's report its Account.
    let name = if message.get(11).parse::<u64>().is_ok() { 55 } else { 1 };
    let content = fields(&[11, 37, 150, 39, 54, 151, 14, 32, 31, 527, name, 12, 13, 479]);
    Statement { subject: format!("execution {}", message.get(17)), content }
}

/// The MsgType and the fields of a request; `None` if FIX has no such request. `old` is the
/// ClOrdID of the order that it is about.
fn encode(request: &Application, meant: &Intent, old: &str) -> Option<(&'static str, String)> {
    let Intent { cl_ord_id: id, account, .. } = meant;
    let head = format!("11={id}|60={}|", timestamp(gavel_text::utc_now()));
    let about = |symbol, side: Side| {
        let side = if meant.is_short_sale { '5' } else { char::from(side.code()) };
        format!("1={account}|55={}|54={side}|", instrument(symbol).0)
    };
    Some(match request {
        Application::NewOrder(it) => ("D", head + &about(it.symbol, it.side) + &terms(it)),
        Application::Cancel(it) => ("F", format!("{head}41={old}|{}", about(it.symbol, it.side))),
        Application::Replace(it) => {
            let qty = units(it.symbol, it.qty);
            let price = it.price.decimal();
            let about = about(it.symbol, it.side);
            ("G", format!("{head}41={old}|{about}38={qty}|40=2|44={price}|"))
        }
        Application::MassAction(it) => {
            ("q", format!("{head}530=1|55={}|", instrument(it.symbol).0))
        }
        Application::OrderStatus(it) => {
            ("H", format!("11={old}|790={id}|{}", about(it.symbol, it.side)))
        }
        _ => return None,
    })
}

/// The fields of a NewOrderSingle for an order's quantity, type and options.
fn terms(order: &NewOrder) -> String {
    let qty = |qty: Qty| (qty.0 > 0).then(|| units(order.symbol, qty).to_string());
    let code = |code| Some(char::from(code).to_string());
    let is = |kind| order.ord_type == kind || order.ord_type == OrdType::StopLimit;
    let instruction = match order.exec_inst {
        exec_inst::POST_ONLY => Some("6"),
        exec_inst::POST_ONLY_SLIDE => Some("6 P"),
        exec_inst::ALL_OR_NONE => Some("G"),
        _ => None,
    };
    let time_in_force = match order.exec_inst {
        exec_inst::AT_OPEN => b'2',
        exec_inst::AT_CLOSE => b'7',
        _ => order.time_in_force.code(),
    };
    let expires = order.expire_time.0;
    let stp = order.stp.code();
    let fields = [
        (38, qty(order.qty)),
        (40, code(order.ord_type.code())),
        (59, code(time_in_force)),
        (44, is(OrdType::Limit).then(|| order.price.decimal().to_string())),
        (99, is(OrdType::Stop).then(|| order.stop_px.decimal().to_string())),
        (110, qty(order.min_qty)),
        (111, qty(order.display_qty)),
        (126, (expires > 0).then(|| timestamp(gavel_text::utc(expires)))),
        (152, (order.budget > 0).then(|| Amount::new(order.budget, 9).to_string())),
        (18, instruction.map(String::from)),
        (2964, (stp > 0).then(|| [1, 2, 3, 100, 101][usize::from(stp) - 1].to_string())),
    ];
    fields.into_iter().filter_map(|(tag, value)| Some(format!("{tag}={}|", value?))).collect()
}
