//! An operator, who goes through situations in random order, and through all before any repeats.

use super::site::{self, FIRMS, FUNDED, INSTRUMENTS, NODES, PATIENCE, SIGNED, Site, today};
use super::situations::{PRODUCTS, Situation, Step, UPGRADE};
use super::{custody, disks, restarted};
use crate::drill::fault::is_whole;
use crate::pause::{Wait, pause};
use anyhow::{Context, Result, bail, ensure};
use gavel_api::lock;
use gavel_client::Key;
use gavel_lab::Signal;
use gavel_lab::node::{PrivateNode, own_binary};
use gavel_types::{Account, Random, SymbolId};
use gavel_venue::Amount;
use std::net::SocketAddr;
use std::time::{Duration, Instant, SystemTime};

/// The longest pause before a step (ms). Orders flow meanwhile.
const PAUSE_MS_MAX: u64 = 300;
/// The longest time for which a node is frozen (ms).
const FROZEN_MS_MAX: u64 = 1_000;
const LINGER: Duration = Duration::from_secs(2);
const RECOVERY: Wait = Wait { within: PATIENCE, every: Duration::from_millis(50) };

pub(super) struct Operator<'a> {
    site: &'a Site,
    random: Random,
    situations: Vec<Situation>,
    /// The situations that are left before any repeats.
    deck: Vec<Situation>,
    /// The order address and the peer address of each node.
    addresses: Vec<(SocketAddr, SocketAddr)>,
    /// The index of the chosen node.
    node: usize,
    /// Node 4 and its peer address, while it runs.
    spare: Option<(PrivateNode, SocketAddr)>,
    /// The trades that this operator has busted.
    busted: Vec<String>,
    /// The record that a rollback returns to.
    pub(super) mark: u64,
    /// The number of situations begun, and of commands accepted.
    pub(super) begun: u64,
    pub(super) accepted: u64,
}

impl<'a> Operator<'a> {
    pub(super) fn new(site: &'a Site, situations: Vec<Situation>, random: Random) -> Self {
        let cluster = lock(&site.cluster);
        let both = |orders| Some((orders, cluster.peer_addr(orders)?));
        let addresses = cluster.addrs().into_iter().filter_map(both).collect();
        let (deck, situations) = situations.into_iter().partition(|it| it.0 == UPGRADE);
        let (node, spare, busted, mark, begun, accepted) = Default::default();
        Self {
            site,
            random,
            situations,
            deck,
            addresses,
            node,
            spare,
            busted,
            mark,
            begun,
            accepted,
        }
    }

    /// Begins one situation after another until this time, and finishes the last.
    pub(super) fn work(&mut self, until: Instant) -> Result<()> {
        while !(self.situations.is_empty() && self.deck.is_empty()) && Instant::now() < until {
            if self.deck.is_empty() {
                self.deck.clone_from(&self.situations);
            }
            let (name, steps) = self.deck.swap_remove(self.random.index(self.deck.len()));
            let choices = self.begin(steps);
            for step in steps {
                pause(Duration::from_millis(self.random.below(PAUSE_MS_MAX)));
                self.take(*step, choices.clone()).with_context(|| format!("situation {name}"))?;
            }
        }
        Ok(())
    }

    /// Adds the assets, the funded instruments and the custodian's key.
    pub(super) fn list_products(&mut self) -> Result<()> {
        self.run("venue apply assets.toml")?;
        self.take(PRODUCTS, self.random.clone())?;
        self.run("venue apply custodian.toml")
    }

    /// Chooses a situation's node, and returns the source of its other placeholders' values.
    pub(super) fn begin(&mut self, steps: &[Step]) -> Random {
        self.begun += 1;
        self.node = self.random.index(NODES.into());
        if self.random.one_in(2) && !matches!(steps[0], Step::Change(_)) {
            self.node = self.site.primary().map_or(self.node, |it| usize::from(it.node - 1));
        }
        self.random.split()
    }

    pub(super) fn take(&mut self, step: Step, choices: Random) -> Result<()> {
        match step {
            Step::Change(words) => self.change(words, &choices),
            Step::Linger => {
                pause(LINGER);
                Ok(())
            }
            Step::Run(words) => self.run(&self.fill(words, choices)?),
            Step::Shows(words, text) => {
                let words = self.fill(words, choices)?;
                self.site.note(&format!("gavel {words}"));
                site::retry(|| {
                    ensure!(
                        self.site.gavel(&words)?.contains(text),
                        "`gavel {words}` lacks {text}"
                    );
                    Ok(())
                })
            }
            Step::Try(words) => {
                let words = self.fill(words, choices)?;
                self.site.note(&format!("gavel {words}"));
                self.accepted += u64::from(self.site.gavel(&words).is_ok());
                Ok(())
            }
            Step::Bust => self.bust(&choices, false),
            Step::BustFunded => self.bust(&choices, true),
            Step::Pay(kind) => custody::pay(self.site, kind, &mut self.random),
            Step::Reverse => custody::reverse(self.site, &mut self.random),
            Step::WithdrawFrozen => {
                let account = Account(self.fill("{account}", choices)?.parse()?);
                custody::withdraw_frozen(self.site, account, &mut self.random)
            }
            Step::ScheduleReset(name) => self.schedule_reset(name, &choices),
            Step::RestartProgram => {
                let firm = self.fill("{firm}", choices)?;
                self.site.note(&format!("a program of {firm} lists and cancels its orders"));
                site::retry(|| restarted::run(self.site, &firm))
            }
            Step::Recover => self.recover(),
            Step::Rot => disks::rot(self.site, self.node + 1),
            Step::Rehearse => disks::rehearse(self.site, self.node + 1),
            Step::OfferRules => self.site.offer_rules(),
            Step::StartSpare => {
                self.spare = Some(lock(&self.site.cluster).spawn_spare(&own_binary()?)?);
                Ok(())
            }
            Step::EndSpare => {
                let (mut node, _) = self.spare.take().context("node 4 was not started")?;
                node.stop()?;
                Ok(std::fs::remove_dir_all(node.data())?)
            }
            Step::Next => {
                self.node = (self.node + 1) % self.addresses.len();
                Ok(())
            }
            Step::Kill
            | Step::KillAll
            | Step::Stop
            | Step::Start
            | Step::Freeze
            | Step::Erase
            | Step::KillGateway => self.inflict(step),
            Step::Mark | Step::Trade => {
                unreachable!("only a rollback has the step {step:?}, and takes it by itself")
            }
        }
    }

    /// Replaces a command's placeholders. The same `choices` give the same values.
    fn fill(&self, words: &str, mut choices: Random) -> Result<String> {
        let all = [SymbolId(1), SymbolId(2), SIGNED[0], FUNDED[0], FUNDED[1]];
        let unfunded = choices.pick(&all[..3]);
        let funded = choices.pick(&FUNDED);
        let symbol = choices.pick(&all);
        let (firm, _) = choices.pick(&FIRMS);
        let (name, scale) = INSTRUMENTS[symbol.0 as usize - 1];
        let [low, middle, high] = if SIGNED.contains(&symbol) {
            ["-0.05", "0", "0.05"]
        } else {
            ["99.95", "100", "100.05"]
        };
        let (orders, peers) = self.addresses[self.node];
        let now = SystemTime::UNIX_EPOCH.elapsed()?.as_secs();
        let mut filled = String::new();
        for (nth, piece) in words.split(['{', '}']).enumerate() {
            filled += &match piece {
                _ if nth % 2 == 0 => piece.into(),
                "symbol" => format!("id:{symbol}"),
                "unfunded" => unfunded.to_string(),
                "funded" => funded.to_string(),
                "directory" => {
                    self.site.neighbour.as_ref().context("no directory runs")?.endpoint.to_string()
                }
                "name" => name.into(),
                "low" => low.into(),
                "middle" => middle.into(),
                "high" => high.into(),
                "qty" => Amount::new(30_u64, scale).to_string(),
                "today" => today(),
                "soon" => gavel_text::utc((now + LINGER.as_secs()) * 1_000_000_000).to_string(),
                "account" => site::account_of(firm).to_string(),
                "firm" => firm.into(),
                "session" => site::session_of(firm).to_string(),
                "mark" => self.mark.to_string(),
                "n" => self.begun.to_string(),
                "key" => gavel_text::hex(&Key::from_seed(&site::secret(&mut choices)).public()),
                "node" => (self.node + 1).to_string(),
                "peers" => peers.to_string(),
                "orders" => orders.to_string(),
                "spare" => {
                    let (node, peers) = self.spare.as_ref().context("node 4 was not started")?;
                    format!("--address {peers} --orders {}", node.addr())
                }
                seconds => time_of_day(now + seconds.parse::<u64>()?),
            };
        }
        Ok(filled)
    }

    /// Makes a change. After a failure the audit trail says whether it has happened. An
    /// Idempotency-Key would not: a primary that has answered 503 repeats that during its term.
    fn change(&mut self, words: &str, choices: &Random) -> Result<()> {
        // Each attempt has its own times, because an expiry that has passed is refused.
        let filled = || self.fill(words, choices.clone());
        self.site.note(&format!("gavel {}", filled()?));
        let reason = format!("(change-{})", self.accepted);
        site::retry(|| match self.site.gavel(&format!("{} --reason {reason}", filled()?)) {
            Err(error) if !self.site.insist("venue audit --json")?.contains(&reason) => Err(error),
            _ => Ok(()),
        })?;
        self.accepted += 1;
        Ok(())
    }

    fn run(&mut self, words: &str) -> Result<()> {
        self.site.note(&format!("gavel {words}"));
        self.site.insist(words)?;
        self.accepted += 1;
        Ok(())
    }

    fn schedule_reset(&mut self, name: &str, choices: &Random) -> Result<()> {
        let at = SystemTime::UNIX_EPOCH.elapsed()?.as_secs() + 2;
        let time = SystemTime::UNIX_EPOCH + Duration::from_secs(at);
        lock(&self.site.resets).insert(self.fill(name, choices.clone())?, time);
        self.change(&format!("fix change {name} --reset {}", time_of_day(at)), choices)
    }

    fn bust(&mut self, choices: &Random, is_funded: bool) -> Result<()> {
        // The clearing job may fail during a fault. It must succeed at the next quiet point.
        let _ = self.site.clear();
        let (day, cleared) = (today(), lock(&self.site.cleared));
        // The trading day of instrument 3 follows a calendar, and may have another date.
        let rows = cleared.iter().filter(|it| it.get("day") == day && it.get("symbol_id") != "3");
        let rows = rows.filter(|it| !is_funded || !it.get("fee_asset").is_empty());
        let mut trades: Vec<_> = rows.map(|it| it.get("trade_id").to_owned()).collect();
        drop(cleared);
        trades.retain(|id| !self.busted.contains(id));
        let Some(trade) = trades.get(self.random.index(trades.len())) else { return Ok(()) };
        self.busted.push(trade.clone());
        let result = self.change(&format!("venue bust {trade}"), choices);
        if today() == day { result } else { Ok(()) }
    }

    fn inflict(&mut self, step: Step) -> Result<()> {
        self.site.note(&format!("{step:?} at node {}", self.node + 1));
        let (mut cluster, (addr, _)) = (lock(&self.site.cluster), self.addresses[self.node]);
        if let Some(what) = cluster.ended()? {
            bail!(what);
        }
        match step {
            Step::KillGateway => lock(&self.site.gateways).0[self.node].kill(),
            Step::Stop => cluster.node(addr)?.stop()?,
            Step::Start => cluster.restart(addr)?,
            Step::KillAll => {
                self.addresses.iter().try_for_each(|(addr, _)| cluster.send_kill(*addr))?;
                self.addresses.iter().try_for_each(|(addr, _)| cluster.kill(*addr))?;
            }
            Step::Freeze => {
                cluster.suspend(addr)?;
                pause(Duration::from_millis(self.random.below(FROZEN_MS_MAX)));
                cluster.signal(addr, Signal::CONT)?;
            }
            Step::Erase => {
                cluster.kill(addr)?;
                std::fs::remove_dir_all(cluster.node(addr)?.data())?;
                cluster.restart(addr)?;
            }
            _ => cluster.kill(addr)?,
        }
        Ok(())
    }

    fn recover(&self) -> Result<()> {
        let stopped = |addr: &SocketAddr| lock(&self.site.cluster).process(*addr).is_none();
        for addr in self.addresses.iter().map(|it| it.0).filter(stopped) {
            lock(&self.site.cluster).restart(addr)?;
        }
        for gateway in lock(&self.site.gateways).0.iter_mut().filter(|it| it.process() == 0) {
            gateway.start()?;
        }
        RECOVERY.until("every node to be ready", || {
            let mut cluster = lock(&self.site.cluster);
            if let Some(what) = cluster.ended()?.or(lock(&self.site.gateways).bring_back()?) {
                bail!(what);
            }
            let is_ready = |addr| {
                let probe = cluster.with_admin(addr, |client| {
                    Ok(client.send("GET /readyz", &[], "").is_ok_and(|it| it.status == 200))
                });
                probe.unwrap_or(false)
            };
            Ok(is_whole(&cluster) && cluster.addrs().into_iter().all(is_ready))
        })?;
        (1..=NODES).try_for_each(|id| site::retry(|| self.check_whole(id)))?;
        self.site.note("every node is ready");
        Ok(())
    }

    /// Fails unless a node knows that all vote, and has its history. A ready node may lack both.
    fn check_whole(&self, id: u8) -> Result<()> {
        // This read waits for the node's shadow, which is what notices a lack of history.
        self.site.gavel(&format!("venue show --admin ./node-{id}"))?;
        let text = self.site.gavel(&format!("cluster status node-{id} --json"))?;
        let status: serde_json::Value = serde_json::from_str(&text)?;
        let voters = &status["nodes"][0]["voters"];
        ensure!(voters.as_u64() == Some(NODES.into()), "node {id} counts {voters} voters");
        for code in ["history_fetching", "history_missing"] {
            ensure!(!text.contains(code), "node {id} has the health issue {code}");
        }
        Ok(())
    }
}

fn time_of_day(unix_s: u64) -> String {
    format!("{:02}:{:02}:{:02}", unix_s / 3_600 % 24, unix_s / 60 % 60, unix_s % 60)
}
