//! The checks of a certification, in their order. Each returns what it has seen.

use super::Mistake;
use super::judge::Judge;
use super::program::Program;
use super::proxy::{Alteration, Proxy};
use super::socket::Identity;
use super::traffic::{Execution, Logon, Sent, Traffic};
use super::venue::{THROTTLE_BURST, Venue, new_seed};
use crate::pause::pause;
use anyhow::{Context, Result, bail};
use gavel_lab::node::own_binary;
use gavel_types::{ClOrdId, Price, Qty, ReportNo, Side, TrdMatchId};
use gavel_wire::frame::RECEIVE_TIME_VERSION;
use std::ffi::OsString;
use std::time::{Duration, Instant};

/// The longest keep-alive interval with which the checks take seconds.
const KEEPALIVE_MS_MAX: u32 = 1_000;
/// An idle program must send this many heartbeats.
const HEARTBEATS: u64 = 2;
const POLL: Duration = Duration::from_millis(2);

/// The firm's first order is the best bid, and the only order that trades.
const BEST_ORDER: ClOrdId = ClOrdId(1);
const BEST_BID: Price = Price(100_000_000_000);
const BEST_QTY: Qty = Qty(100);
const FILL_QTY: Qty = Qty(4);
const LOW_BID: Price = Price(90_000_000_000);
const HIGH_ASK: Price = Price(110_000_000_000);
const OFF_TICK: Price = Price(LOW_BID.0 + 1);

/// The backup from before the program's start, and the one from the middle of its session.
const EARLY_BACKUP: &str = "early-backup";
const LATE_BACKUP: &str = "late-backup";

pub(super) struct Check {
    pub(super) name: &'static str,
    pub(super) expected: &'static str,
    pub(super) run: fn(&mut Run) -> Result<String>,
}

const fn check(
    name: &'static str,
    run: fn(&mut Run) -> Result<String>,
    expected: &'static str,
) -> Check {
    Check { name, expected, run }
}

pub(super) const CHECKS: [Check; 16] = [
    check("logon", Run::logon, "finds the leader, signs its logon, and prints `ready`"),
    check("orders", Run::orders, "sends orders and cancels, and prints their answers"),
    check("fill", Run::fill, "prints the fill of a resting order"),
    check("heartbeat", Run::heartbeat, "sends heartbeats while it is idle"),
    check("framing", Run::framing, "reads a report that comes in pieces, with a longer block"),
    check("duplicate", Run::duplicate, "prints a report once, although it comes twice"),
    check("reconnect", Run::reconnect, "resumes its session, and names its last report"),
    check("resend", Run::resend, "sends the requests that were lost, and no others"),
    check("retransmit", Run::retransmit, "asks for the reports that it missed"),
    check("silence", Run::silence, "gives up a connection that has fallen silent"),
    check("failover", Run::failover, "finds the new leader, and loses no request or report"),
    check("throttle", Run::throttle, "prints the throttle's rejects, and does not resend"),
    check("bust", Run::bust, "prints the bust of a fill"),
    check("rollback", Run::rollback, "takes back the reports that a restore lost, and goes on"),
    check("lost-session", Run::lost_session, "does so too if the backup is older than its session"),
    check("logout", Run::logout, "sends Terminate, and exits with status 0"),
];

/// What the venue had done when it was backed up.
#[derive(Clone, Default)]
struct Backup {
    expected: Vec<Execution>,
    last_report: ReportNo,
}

/// One certification.
pub(super) struct Run {
    program: Program,
    proxy: Proxy,
    venue: Venue,
    judge: Judge,
    /// How long the program may take to react.
    timeout: Duration,
    last_id: u64,
    last_trade: Option<TrdMatchId>,
    late_backup: Backup,
}

impl Run {
    pub(super) fn start(command: &[OsString], timeout: Duration, uses_tls: bool) -> Result<Self> {
        let venue = Venue::open(&own_binary()?, &new_seed())?;
        venue.back_up(EARLY_BACKUP)?;
        // The leader comes last, so that the program has to look for it.
        let leader = venue.leader()?;
        let mut nodes = venue.addrs();
        nodes.sort_by_key(|addr| *addr == leader);
        let identity = uses_tls.then(|| Identity::read(&venue.identity_file())).transpose()?;
        let proxy = Proxy::start(&nodes, identity.as_ref())?;
        let fingerprint = identity.map(|it| it.fingerprint);
        let program = Program::start(command, proxy.addrs(), &venue.key_file(), fingerprint)?;
        Ok(Self {
            program,
            proxy,
            venue,
            judge: Judge::default(),
            timeout,
            last_id: 0,
            last_trade: None,
            late_backup: Backup::default(),
        })
    }

    fn logon(&mut self) -> Result<String> {
        let Logon { establish, version } = self.await_logon(0)?;
        let keepalive_ms = establish.keepalive_ms;
        let seen = format!("Establish has version {version} and KeepaliveInterval {keepalive_ms}");
        if version < RECEIVE_TIME_VERSION || keepalive_ms > KEEPALIVE_MS_MAX {
            let needed = format!("version {RECEIVE_TIME_VERSION} and at most {KEEPALIVE_MS_MAX}");
            bail!(Mistake(format!("{seen}; the certification needs {needed}")));
        }
        if establish.cod_type != 0 {
            bail!(Mistake("Establish asks for cancel on disconnect".into()));
        }
        self.wait(|run| match run.program.next_line() {
            Some(line) if line == "ready" => Ok(None),
            Some(line) => bail!(Mistake(format!("the program printed `{line}` before `ready`"))),
            None => Ok(Some("the program has not printed `ready`".into())),
        })?;
        Ok(seen)
    }

    fn orders(&mut self) -> Result<String> {
        self.order(Side::Buy, BEST_QTY, BEST_BID);
        let ask = self.order(Side::Sell, Qty(5), HIGH_ASK);
        self.settle()?;
        self.request("cancel", &format!("{ask} sell"), |_| Execution::Canceled { order: ask });
        self.settle()?;
        self.request("cancel", &format!("{ask} sell"), |id| Execution::Rejected { id });
        self.request("buy", &format!("1 {}", OFF_TICK.0), |id| Execution::Rejected { id });
        self.settle()
    }

    fn fill(&mut self) -> Result<String> {
        self.trade()?;
        self.settle()
    }

    fn heartbeat(&mut self) -> Result<String> {
        let before = self.sent().heartbeats;
        let logons = self.logons();
        self.wait(|run| {
            if run.proxy.traffic(|it| it.timeouts) > 0 {
                bail!(Mistake("the node ended the connection with KeepaliveTimeout".into()));
            }
            // Each logon may bring a Sequence that is no heartbeat.
            let needed = before + HEARTBEATS + (run.logons() - logons) as u64;
            Ok((run.sent().heartbeats < needed).then(|| "too few heartbeats have come".into()))
        })?;
        Ok(format!("{HEARTBEATS} heartbeats, and no KeepaliveTimeout"))
    }

    fn framing(&mut self) -> Result<String> {
        self.altered_report(Alteration::Extend)
    }

    fn duplicate(&mut self) -> Result<String> {
        self.altered_report(Alteration::Repeat)
    }

    fn reconnect(&mut self) -> Result<String> {
        let first = self.await_logon(0)?.establish;
        self.lose_traffic()?;
        let logons = self.logons();
        self.proxy.disconnect();
        self.trade()?;
        self.low_bid();
        self.proxy.hold_retransmit_requests(true);
        self.proxy.refuse_connections(false);
        let again = self.await_logon(logons)?.establish;
        // This fill overtakes the reports that the program has missed.
        self.trade()?;
        self.proxy.hold_retransmit_requests(false);
        if again.uuid != first.uuid {
            bail!(Mistake("the program has begun another session".into()));
        }
        let last = again.last;
        let seen = format!(
            "Establish has LastSeqNum {}, LastIndex {} and LastTerm {}",
            last.number, last.index, last.term.0
        );
        let named = self.proxy.traffic(|it| it.reports.get(&last.number).map(|it| it.position));
        let printed = self.judge.printed();
        if named != Some(last) || last.number < printed {
            bail!(Mistake(format!("{seen}, which are not those of its last report, {printed}")));
        }
        Ok(seen)
    }

    /// Judges by the nodes' answers alone. What the program prints is the next check's matter.
    fn resend(&mut self) -> Result<String> {
        self.wait(|run| {
            let unreported = run.proxy.traffic(|it| run.judge.unreported(it))?;
            let answer = unreported.iter().find(|it| !matches!(it, Execution::Fill { .. }));
            Ok(answer.map(|it| format!("no node has sent {it}")))
        })?;
        Ok("the venue has answered each request once".into())
    }

    fn retransmit(&mut self) -> Result<String> {
        let seen = self.settle()?;
        Ok(format!("{seen}; RetransmitRequests: {}", self.sent().retransmit_requests))
    }

    fn silence(&mut self) -> Result<String> {
        self.proxy.lose_reports();
        self.proxy.lose_requests();
        self.low_bid();
        self.settle()
    }

    fn failover(&mut self) -> Result<String> {
        self.lose_traffic()?;
        self.venue.kill_leader()?;
        self.proxy.disconnect();
        self.proxy.refuse_connections(false);
        self.low_bid();
        self.trade()?;
        self.settle()
    }

    fn throttle(&mut self) -> Result<String> {
        let count = 2 * THROTTLE_BURST;
        self.judge.throttled = self.last_id + 1..self.last_id + 1 + count;
        for _ in 0..count {
            self.low_bid();
        }
        let seen = self.settle()?;
        let refused = self.proxy.traffic(|traffic| {
            let executions = traffic.reports.values().filter_map(|it| it.execution);
            executions.filter(|it| matches!(it, Execution::Throttled { .. })).count()
        });
        Ok(format!("{seen}; {refused} of {count} orders were throttled"))
    }

    fn bust(&mut self) -> Result<String> {
        // The later rollback loses the bust.
        self.venue.back_up(LATE_BACKUP)?;
        let last_report = self.proxy.traffic(|it| it.last_report());
        self.late_backup = Backup { expected: self.judge.expected.clone(), last_report };
        let trade = self.last_trade.context("nothing has traded")?;
        self.judge.expected.push(Execution::Bust { trade });
        self.venue.bust(trade)?;
        self.settle()
    }

    fn rollback(&mut self) -> Result<String> {
        self.trade()?;
        self.low_bid();
        self.settle()?;
        self.restore(LATE_BACKUP, self.late_backup.clone())
    }

    fn lost_session(&mut self) -> Result<String> {
        self.restore(EARLY_BACKUP, Backup::default())
    }

    fn logout(&mut self) -> Result<String> {
        let before = self.sent().terminates;
        self.program.close_input();
        let began = Instant::now();
        loop {
            let status = self.program.exit_status()?;
            let missing = match status {
                Some(status) if !status.success() => {
                    bail!(Mistake(format!("the program ended with {status}")));
                }
                _ if self.sent().terminates == before => "the program has sent no Terminate",
                None => "the program has not exited",
                Some(_) => break,
            };
            self.pause_or_fail(began, missing)?;
        }
        self.read_lines()?;
        Ok("Terminate, and exit status 0".into())
    }

    /// Has the proxy alter the answer to one order. A second order shows that the stream goes on.
    fn altered_report(&mut self, alteration: Alteration) -> Result<String> {
        self.proxy.alter_next_report(alteration);
        self.low_bid();
        self.low_bid();
        self.settle()
    }

    /// Loses the answer to one order, and then an order and a cancel on their way to the node. New
    /// connections are refused from here on.
    fn lose_traffic(&mut self) -> Result<()> {
        let resting = self.low_bid();
        self.settle()?;
        self.proxy.refuse_connections(true);
        self.proxy.lose_reports();
        let answered = self.proxy.traffic(|it| it.last_report());
        self.low_bid();
        self.await_unless_gone(|it| it.last_report() > answered)?;
        self.proxy.lose_requests();
        let requests = self.sent().requests;
        self.low_bid();
        let canceled = Execution::Canceled { order: resting };
        self.request("cancel", &format!("{resting} buy"), |_| canceled);
        self.await_unless_gone(|it| it.sent.requests >= requests + 2)
    }

    /// Destroys the venue and restores it. One order is commanded meanwhile, and one afterwards.
    fn restore(&mut self, name: &str, backup: Backup) -> Result<String> {
        let Backup { expected, last_report } = backup;
        self.proxy.refuse_connections(true);
        self.venue.destroy()?;
        let lost = self.proxy.traffic(|it| it.reports.split_off(&ReportNo(last_report.0 + 1)));
        self.judge.restore(expected, last_report);
        self.low_bid();
        self.venue.restore(name)?;
        // New fills take the lost reports' numbers, so the numbers alone do not show the loss.
        if last_report > ReportNo(0) {
            (0..=lost.len()).try_for_each(|_| self.trade())?;
        }
        self.proxy.refuse_connections(false);
        self.settle()?;
        self.low_bid();
        let seen = self.settle()?;
        Ok(format!("{} reports were taken back; {seen}", lost.len()))
    }

    /// Commands a request under a new ClOrdID, and notes the answer that it must get.
    fn request(
        &mut self,
        word: &str,
        rest: &str,
        answer: impl FnOnce(ClOrdId) -> Execution,
    ) -> ClOrdId {
        self.last_id += 1;
        let id = ClOrdId(self.last_id);
        self.judge.expected.push(answer(id));
        self.program.command(&format!("{word} {id} {rest}"));
        id
    }

    fn order(&mut self, side: Side, qty: Qty, price: Price) -> ClOrdId {
        let word = if side == Side::Buy { "buy" } else { "sell" };
        let answer = |id| Execution::Accepted { id, side, qty, price };
        self.request(word, &format!("{qty} {}", price.0), answer)
    }

    fn low_bid(&mut self) -> ClOrdId {
        self.order(Side::Buy, Qty(1), LOW_BID)
    }

    /// Has the other firm fill a part of the best bid.
    fn trade(&mut self) -> Result<()> {
        let trade = self.venue.sell(FILL_QTY, BEST_BID)?;
        let fill = Execution::Fill { order: BEST_ORDER, qty: FILL_QTY, price: BEST_BID, trade };
        self.judge.expected.push(fill);
        self.last_trade = Some(trade);
        Ok(())
    }

    /// Waits until the venue has reported all that is expected, and the program has printed it.
    fn settle(&mut self) -> Result<String> {
        self.wait(|run| {
            run.read_lines()?;
            Ok(run.proxy.traffic(|it| run.judge.missing(it))?)
        })?;
        Ok(format!("each report up to {} was printed once, in order", self.judge.printed()))
    }

    fn read_lines(&mut self) -> Result<()> {
        while let Some(line) = self.program.next_line() {
            self.proxy.traffic(|it| self.judge.read(&line, it))?;
        }
        Ok(())
    }

    /// Waits for the accepted logon at this place, counted from 0.
    fn await_logon(&mut self, place: usize) -> Result<Logon> {
        self.wait(|run| Ok((run.logons() <= place).then(|| "no session is established".into())))?;
        Ok(self.proxy.traffic(|it| it.logons[place]))
    }

    /// Waits for the effect of a command, unless the program gives up its silent connection first.
    fn await_unless_gone(&mut self, holds: impl Fn(&Traffic) -> bool) -> Result<()> {
        self.wait(|run| {
            let is_over = run.proxy.traffic(|it| holds(it)) || !run.proxy.is_connected();
            Ok((!is_over).then(|| "the program does not send a request at once".into()))
        })
    }

    /// Polls until `missing` names nothing. A program that ends or breaks the protocol fails.
    fn wait(&mut self, missing: impl Fn(&mut Self) -> Result<Option<String>>) -> Result<()> {
        let began = Instant::now();
        while let Some(what) = missing(self)? {
            if let Some(breach) = self.proxy.traffic(|it| it.breach.clone()) {
                bail!(Mistake(breach));
            }
            if let Some(status) = self.program.exit_status()? {
                bail!(self.mistake(format!("the program ended with {status}, and {what}")));
            }
            self.pause_or_fail(began, &what)?;
        }
        Ok(())
    }

    fn pause_or_fail(&self, began: Instant, missing: &str) -> Result<()> {
        if began.elapsed() > self.timeout {
            bail!(self.mistake(format!("after {} s, {missing}", self.timeout.as_secs())));
        }
        pause(POLL);
        Ok(())
    }

    /// Adds the last refusal of a node, which is often the cause.
    fn mistake(&self, what: String) -> Mistake {
        match self.proxy.traffic(|it| it.refusal.clone()) {
            Some(refusal) => Mistake(format!("{what}; a node's last refusal was {refusal}")),
            None => Mistake(what),
        }
    }

    fn sent(&self) -> Sent {
        self.proxy.traffic(|it| it.sent)
    }

    fn logons(&self) -> usize {
        self.proxy.traffic(|it| it.logons.len())
    }
}
