//! A firm's trading desk: it makes requests, and checks their answers against the node's reports.
//!
//! | checker | rule |
//! |---|---|
//! | once | every request is carried out once, and answered |
//! | delivery | every execution arrives in order; one that arrives again has PossResend |
//! | content | an execution has its order's ClOrdID, Account, CumQty and AvgPx |
//! | rollback | after a restore the firm gets a News message, and has the executions that stand |
//!
//! After a News message about lost history, executions may be missing, but no order is doubled.

use super::message::Message;
use super::world::Turn;
use crate::shared::check::{Verdict, Violation};
use gavel_fix::Report;
use gavel_types::{OrderId, Price, Random, Stamp};
use std::collections::{BTreeMap, HashMap, HashSet};

/// Account (1) of every order.
pub(super) const ACCOUNT: &str = "HOUSE";

/// The beginning of the texts that tell a firm of a restore.
pub(super) const ROLLED_BACK: &str = "The venue was rolled back";

/// The beginning of the text that refuses a request of the day before.
pub(super) const STALE: &str = "First sent before";

/// The beginning of the text that refuses an order which has waited through an outage.
const WITHDRAWN: &str = "Stale order";

/// The ClOrdID prefix of large orders that are never cancelled or replaced, so that their fills
/// span several checkpoints.
const STAYS: &str = "S";

/// The fields of an execution report that are compared between the firm and the node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Execution {
    pub(super) exec_id: u64,
    order_id: u64,
    /// LastQty of a fill, and 0 for any other execution.
    pub(super) last_qty: u64,
    cum_qty: u64,
    avg_px: String,
}

impl Execution {
    pub(super) fn of(message: &Message) -> Self {
        let [exec_id, order_id, last_qty, cum_qty] = [17, 37, 32, 14].map(|it| message.number(it));
        Self { exec_id, order_id, last_qty, cum_qty, avg_px: message.get(6).into() }
    }
}

#[derive(Debug, Default)]
pub(super) struct Desk {
    /// Whether the node may lose old reports. If so, no order is resent: it could be entered twice.
    pub(super) loses_history: bool,
    pub(super) requests: u64,
    /// The unanswered orders, cancels and replaces, by ClOrdID.
    open: BTreeMap<String, String>,
    answered: HashSet<String>,
    /// The requests that were unanswered when a connection ended. Only these may be withdrawn.
    interrupted: HashSet<String>,
    /// The orders that were unanswered at a reset. They are sent again with PossResend.
    doubtful: Vec<String>,
    /// ClOrdID and Side of the live orders, by OrderID.
    live: BTreeMap<u64, (String, String)>,
    executions: Vec<Execution>,
    /// The ClOrdID of each execution, by ExecID.
    pub(super) names: HashMap<u64, String>,
    is_told_of_loss: bool,
    /// After a restore: whether a News message has told of it.
    is_told_of_restore: Option<bool>,
    /// The first execution with a wrong ClOrdID, Account or Text. It is a violation unless the firm
    /// was told of lost history.
    wrong_text: Option<String>,
}

impl Desk {
    pub(super) fn new(loses_history: bool) -> Self {
        Self { loses_history, ..Self::default() }
    }

    pub(super) fn on_logon(&mut self) {
        self.interrupted.extend(self.open.keys().cloned());
    }

    pub(super) fn answers(&self) -> u64 {
        self.answered.len() as u64
    }

    /// Draws the next request, as fields that begin with the value of MsgType. Some ClOrdIDs are
    /// too long for one memo record.
    pub(super) fn request(&mut self, random: &mut Random, time: &str) -> String {
        self.requests += 1;
        let width = random.pick(&[1, 8, 60]);
        let stays = random.one_in(50);
        let name = format!("{}{:x>width$}", if stays { STAYS } else { "" }, self.requests);
        let qty = if stays { 1_000 } else { random.between(1, 20) };
        let cents = random.between(0, 9);
        let terms = format!("38={qty}|40=2|44=100.0{cents}|21=1|60={time}|");
        let target = self.live.values().nth(random.index(self.live.len()));
        let target = target.filter(|(name, _)| !name.starts_with(STAYS));
        let request = match (random.weighted(&[12, 4, 3, 1]), target) {
            (1, Some((orig, side))) => {
                format!("F|11={name}|41={orig}|55=AMZN|54={side}|60={time}|")
            }
            (2, Some((orig, side))) => {
                format!("G|11={name}|41={orig}|55=AMZN|54={side}|59=1|{terms}")
            }
            (3, Some((orig, side))) => return format!("H|11={orig}|55=AMZN|54={side}|"),
            _ => {
                let side = random.between(1, 2);
                let time_in_force = random.pick(&[1, 1, 1, 3]);
                format!("D|11={name}|1={ACCOUNT}|55=AMZN|54={side}|59={time_in_force}|{terms}")
            }
        };
        self.open.insert(name, request.clone());
        request
    }

    /// At a sequence reset, forgets unanswered cancels and replaces, and queues unanswered orders
    /// to be sent again, unless the node may lose history.
    pub(super) fn on_reset(&mut self) {
        self.open.retain(|_, request| request.starts_with('D') && !self.loses_history);
        self.doubtful = self.open.values().cloned().collect();
    }

    /// Forgets the executions that are not among the restored `reports`, and the open requests.
    pub(super) fn on_restore(&mut self, reports: &[(Stamp, Report)]) {
        let standing = executions(reports).len().min(self.executions.len());
        for void in self.executions.drain(standing..) {
            self.names.remove(&void.exec_id);
        }
        self.open.clear();
        self.is_told_of_restore = Some(false);
    }

    pub(super) fn take_doubtful(&mut self) -> Vec<String> {
        std::mem::take(&mut self.doubtful)
    }

    pub(super) fn on_message(
        &mut self,
        message: &Message,
        is_repeat: bool,
        turn: &mut Turn<'_>,
    ) -> Verdict {
        let wrong = |checker, what| Err(Violation::new(checker, format!("{what}: {message}")));
        let name = message.get(11);
        let exec_id = message.number(17);
        let text = message.get(58);
        if is_repeat {
            turn.sights().see("a report is carried over a reset");
        }
        match message.get(35) {
            "B" if message.get(148).starts_with("Messages") => {
                turn.sights().see("a resend is too old")
            }
            "B" if self.is_told_of_restore.is_some()
                && message.get(148).starts_with(ROLLED_BACK) =>
            {
                turn.sights().see("a firm is told what stands after a restore");
                self.is_told_of_restore = Some(true);
            }
            "B" if self.loses_history => {
                turn.sights().see("a firm is told of lost history");
                self.is_told_of_loss = true;
            }
            "B" => return wrong("delivery", "the node has lost nothing"),
            "8" if message.get(17) == "0" => {
                self.open.retain(|open, request| open != name || !request.starts_with('D'));
            }
            "j" => _ = self.open.remove(message.get(379)),
            _ if text.starts_with(STALE) && self.names.values().any(|it| it == name) => {
                return wrong("once", "a request that was carried out is rejected");
            }
            _ if text.starts_with(STALE) || text.ends_with("rejected before") => {
                _ = self.open.remove(name)
            }
            "8" if text.starts_with(WITHDRAWN) && self.interrupted.contains(name) => {
                turn.sights().see("an order is withdrawn after its connection has ended");
                self.open.remove(name);
            }
            "8" if message.get(17).starts_with('R') => {
                return wrong("once", "a gateway refuses a valid order");
            }
            "8" if self.names.contains_key(&exec_id) && !is_repeat => {
                return wrong("delivery", "an execution arrives twice");
            }
            "8" if self.names.contains_key(&exec_id) => {}
            "8" if message.number(19) > 0 => {
                turn.sights().see("a firm is told of a bust");
                self.check_bust(message)?;
            }
            "9" if is_repeat && self.answered.contains(name) => {}
            kind => {
                let is_answer = kind == "9" || matches!(message.get(150), "0" | "8");
                let is_answer = is_answer || !message.get(41).is_empty();
                if is_answer && !self.answered.insert(name.to_owned()) && !self.is_told_of_loss {
                    return wrong("once", "a request is carried out twice");
                }
                if is_answer {
                    self.open.remove(name);
                }
                if kind == "8" {
                    self.on_execution(message);
                }
            }
        }
        Ok(())
    }

    /// Fails if the bust of one of this desk's fills does not name the order as the desk knows it.
    pub(super) fn check_bust(&self, bust: &Message) -> Verdict {
        let is_own = self.names.contains_key(&bust.number(19));
        let told = Execution::of(bust);
        let is_known = |it: &Execution| {
            (it.order_id, it.cum_qty, &it.avg_px) == (told.order_id, told.cum_qty, &told.avg_px)
                && self.names[&it.exec_id] == bust.get(11)
        };
        if is_own && !(bust.get(1) == ACCOUNT && self.executions.iter().any(is_known)) {
            return Err(Violation::new("content", format!("a bust names another order: {bust}")));
        }
        Ok(())
    }

    fn on_execution(&mut self, message: &Message) {
        let order_id = message.number(37);
        let name = message.get(11);
        let former = Some(message.get(41)).filter(|it| !it.is_empty()).unwrap_or(name);
        let is_named = match self.live.remove(&order_id) {
            Some((known, _)) => known == former,
            None => message.get(150) == "0",
        };
        // After a restore, `live` may have an order under a ClOrdID of the lost history.
        let is_named = is_named || self.is_told_of_restore.is_some();
        if !is_named || message.get(1) != ACCOUNT || message.get(58).starts_with("AvgPx") {
            self.wrong_text.get_or_insert_with(|| message.to_string());
        }
        if message.number(151) > 0 {
            self.live.insert(order_id, (name.to_owned(), message.get(54).to_owned()));
        }
        self.names.insert(message.number(17), name.to_owned());
        self.executions.push(Execution::of(message));
    }

    /// Compares what has arrived with the reports that the node has made for the session.
    pub(super) fn judge(&self, reports: &[(Stamp, Report)]) -> Verdict {
        if self.is_told_of_loss {
            return Ok(());
        }
        if self.is_told_of_restore == Some(false) {
            return Err(Violation::new("rollback", String::from("no News tells of the restore")));
        }
        let made: Vec<_> = executions(reports).into_iter().map(|(_, it)| it).collect();
        let place = (0..made.len().max(self.executions.len()))
            .find(|n| made.get(*n) != self.executions.get(*n));
        if let Some((made, got)) = place.map(|n| (made.get(n), self.executions.get(n))) {
            let is_same = made.map(|it| it.exec_id) == got.map(|it| it.exec_id);
            let what = format!("the node made {made:?}, and the firm got {got:?}");
            return Err(Violation::new(if is_same { "content" } else { "delivery" }, what));
        }
        if let Some(message) = &self.wrong_text {
            return Err(Violation::new("content", format!("a text is wrong: {message}")));
        }
        let unanswered = self.open.values().next();
        unanswered.map_or(Ok(()), |it| Err(Violation::new("once", format!("no answer to 35={it}"))))
    }
}

/// Fails if the node has taken two orders with one ClOrdID, which the desk never uses twice.
pub(super) fn check_not_doubled(reports: &[(Stamp, Report)]) -> Verdict {
    let mut names = HashSet::new();
    let doubled = reports.iter().find_map(|(_, report)| match report {
        Report::New(gavel_types::ExecNew { order, .. })
        | Report::Rejected(gavel_types::ExecRejected { order, .. }) => {
            (!names.insert(order.cl_ord_id)).then_some(order)
        }
        _ => None,
    });
    doubled.map_or(Ok(()), |it| Err(Violation::new("once", format!("entered twice: {it:?}"))))
}

/// The executions among a session's reports, each paired with the index of its log record.
pub(super) fn executions(reports: &[(Stamp, Report)]) -> Vec<(u64, Execution)> {
    let mut values: HashMap<OrderId, u64> = HashMap::new();
    let execution = |(stamp, report): &(Stamp, Report)| {
        let (order, exec_id) = match *report {
            Report::New(exec) => (exec.order, exec.exec_id),
            Report::Rejected(exec) => (exec.order, exec.exec_id),
            Report::Canceled(exec) => (exec.order, exec.exec_id),
            Report::Replaced(exec) => (exec.order, exec.exec_id),
            Report::Trade(exec, _) => {
                let value = exec.last_px.0.unsigned_abs() * exec.last_qty.0;
                *values.entry(exec.order.order_id).or_default() += value;
                (exec.order, exec.exec_id)
            }
            _ => return None,
        };
        let value = values.get(&order.order_id).unwrap_or(&0);
        let cum_qty = order.cum_qty.0;
        let avg_px = Price((value + cum_qty / 2).checked_div(cum_qty).unwrap_or(0).cast_signed());
        let avg_px = avg_px.decimal().to_string();
        let last_qty = if let Report::Trade(exec, _) = report { exec.last_qty.0 } else { 0 };
        let exec_id = exec_id.0;
        let order_id = order.order_id.0;
        Some((stamp.index.0, Execution { exec_id, order_id, last_qty, cum_qty, avg_px }))
    };
    reports.iter().filter_map(execution).collect()
}
