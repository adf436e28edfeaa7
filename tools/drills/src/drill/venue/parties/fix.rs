//! A firm's FIX session, or its drop copy. Now and then it is away for some seconds.
//!
//! Invariants checked: each request has one answer, and an order is accepted as it was sent.

use super::fix_engine::{Engine, Message, ROLLED_BACK, timestamp};
use super::requests::Requests;
use super::{ROLLBACK_NEWS, Session};
use crate::drill::venue::site::{INSTRUMENTS, Site};
use crate::drill::venue::statement::Statement;
use anyhow::Result;
use gavel_api::lock;
use gavel_client::Application;
use gavel_node::history::Amount;
use gavel_types::{NewOrder, OrdType, Qty, Random, Side, SymbolId, exec_inst};
use std::collections::HashMap;
use std::time::Duration;

/// A session leaves once in this many actions, for up to [`AWAY_MS_MAX`].
const LEAVES_ONE_IN: u64 = 700;
const AWAY_MS_MAX: u64 = 3_000;

pub(super) struct Firm {
    engine: Engine,
    is_copy: bool,
    requests: Requests,
    /// The requests that wait for their answers, by ClOrdID.
    waiting: HashMap<String, Message>,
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
        let (engine, requests) = (Engine::new(name, gateways), Requests::new(random));
        let (waiting, told, places, complaint, expects_rollback) = Default::default();
        Self { engine, is_copy, requests, waiting, told, places, complaint, expects_rollback }
    }

    /// Takes in a message. Returns what is wrong with it, if anything.
    fn take(&mut self, message: &Message) -> Option<&'static str> {
        let (kind, exec_type) = (message.get(35), message.get(150));
        let is_repeat = message.get(97) == "Y";
        if kind == "B" && message.0.contains(ROLLED_BACK) && (self.expects_rollback || is_repeat) {
            self.expects_rollback = false;
            return None;
        }
        if kind == "8" && !["8", "I"].contains(&exec_type) {
            let statement = execution(message);
            let known = self.places.get(&statement.subject).and_then(|at| self.told.get(*at));
            if is_repeat && known == Some(&statement) {
                return None;
            }
            self.places.insert(statement.subject.clone(), self.told.len());
            self.told.push(statement);
        }
        let cl_ord_id = match (kind, exec_type) {
            ("B", _) if message.get(148).starts_with("Orders have moved:") => return None,
            ("3" | "B", _) => return Some("a Reject or News"),
            _ if self.is_copy => return None,
            ("9" | "r", _) | ("8", "0" | "5" | "8") => message.get(11),
            ("8", "4") if !message.get(41).is_empty() => message.get(11),
            ("8", "I") if !message.get(790).is_empty() => message.get(790),
            ("j", _) => message.get(379),
            _ => return None,
        };
        let Some(request) = self.waiting.remove(cl_ord_id) else {
            return (!is_repeat).then_some("an answer to no waiting request");
        };
        let is_same = [55, 54, 38, 40].into_iter().all(|tag| request.get(tag) == message.get(tag));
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
        } else if !self.is_copy && self.engine.is_logged_on() {
            let request = self.requests.next();
            let id = format!("r{}", self.requests.last);
            if let Some((kind, fields)) = encode(&request, &id) {
                self.waiting.insert(id, Message(fields.clone()));
                self.engine.send(kind, fields);
            }
        }
        Ok(())
    }

    fn poll(&mut self) -> Result<()> {
        for message in self.engine.poll()? {
            if let Some(what) = self.take(&message) {
                self.complaint.get_or_insert_with(|| format!("got {what}: {}", message.0));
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
}

/// The fields of an ExecutionReport that the judge compares with the log.
fn execution(message: &Message) -> Statement {
    let fields = |tags: &[u32]| -> String {
        let present = tags.iter().filter(|tag| !message.get(**tag).is_empty());
        present.map(|tag| format!("{tag}={}|", message.get(*tag))).collect()
    };
    if message.get(150) == "H" {
        let subject = format!("bust {}", message.get(19));
        return Statement { subject, content: fields(&[37, 32, 31]) };
    }
    // The log has a ClOrdID below 2^63 as it is, and any other text as a hash with the top bit set.
    let text = message.get(11);
    let hash = xxhash_rust::xxh3::xxh3_64(text.as_bytes()) | 1 << 63;
    let logged = text.parse::<i64>().map_or(hash, i64::unsigned_abs);
    let content = format!("11={logged}|{}", fields(&[37, 150, 39, 54, 151, 14, 32, 31, 527]));
    Statement { subject: format!("execution {}", message.get(17)), content }
}

/// The MsgType and the fields of the request with this id; `None` if FIX has no such request.
fn encode(request: &Application, id: &str) -> Option<(&'static str, String)> {
    let head = format!("11={id}|60={}|", timestamp(gavel_text::utc_now()));
    let about =
        |symbol, side: Side| format!("55={}|54={}|", instrument(symbol).0, char::from(side.code()));
    Some(match request {
        Application::NewOrder(it) => ("D", head + &about(it.symbol, it.side) + &terms(it)),
        Application::Cancel(it) => {
            ("F", format!("{head}41=r{}|{}", it.orig_cl_ord_id, about(it.symbol, it.side)))
        }
        Application::Replace(it) => {
            let (qty, price) = (units(it.symbol, it.qty), it.price.decimal());
            let (old, about) = (it.orig_cl_ord_id, about(it.symbol, it.side));
            ("G", format!("{head}41=r{old}|{about}38={qty}|40=2|44={price}|"))
        }
        Application::MassAction(it) => {
            ("q", format!("{head}530=1|55={}|", instrument(it.symbol).0))
        }
        Application::OrderStatus(it) => {
            ("H", format!("11=r{}|790={id}|{}", it.cl_ord_id, about(it.symbol, it.side)))
        }
        _ => return None,
    })
}

/// An instrument's name and quantity scale.
fn instrument(symbol: SymbolId) -> (&'static str, u8) {
    INSTRUMENTS[symbol.0 as usize - 1]
}

fn units(symbol: SymbolId, qty: Qty) -> Amount {
    Amount::new(qty.0, instrument(symbol).1)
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
    let (expires, stp) = (order.expire_time.0, order.stp.code());
    let fields = [
        (38, qty(order.qty)),
        (40, code(order.ord_type.code())),
        (59, code(order.time_in_force.code())),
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
