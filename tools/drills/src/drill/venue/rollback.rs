//! Takes the venue through a rollback, and judges what follows it.
//!
//! Invariants checked: the log notes the rollback; each party is told; a lost cursor is refused;
//! no order is accepted until a firm sends a new one.
//! The new history continues the archive, so the judge can replay it from its first record.
//! Not here: ids that are given out twice (ids.rs).

use super::clearing::Row;
use super::custody;
use super::judge::{quiet_point, read_log};
use super::operator::Operator;
use super::parties::Parties;
use super::site::{NODES, Site, retry};
use super::situations::Step;
use super::statement::agreed;
use super::truth::{CLEARING, Truth};
use anyhow::{Context, Result, ensure};
use gavel_api::lock;
use gavel_history::archive::StoredArchive;
use gavel_types::Random;
use serde_json::Value;
use std::time::{Duration, Instant};

/// The firms trade in spells of this length, until each session has been told something new.
const SPELL: Duration = Duration::from_secs(1);
const SPELLS_MAX: usize = 120;

pub(super) struct Rollback<'a> {
    pub(super) site: &'a Site,
    pub(super) parties: &'a mut Parties,
    pub(super) truth: &'a mut Truth,
    /// Requests per second of each trading session.
    pub(super) rate: u32,
}

impl Rollback<'_> {
    /// Takes a situation's steps, and returns the disagreements.
    pub(super) fn play(
        &mut self,
        operator: &mut Operator<'_>,
        steps: &[Step],
    ) -> Result<Vec<String>> {
        let choices = operator.begin(steps);
        let site = self.site;
        let archive = site.dir.join("archive");
        let undone = StoredArchive::undone_folders(&archive).len();
        for step in steps {
            match step {
                Step::Mark => {
                    read_log(site, self.truth)?;
                    operator.mark = self.truth.read(&archive)?.0;
                }
                Step::Trade => {
                    let found = self.trade()?;
                    if !found.is_empty() {
                        return Ok(found);
                    }
                }
                _ => operator.take(*step, choices.clone())?,
            }
        }
        // A node names the archive's head only once that continues its own log.
        retry(|| {
            let status: Value = serde_json::from_slice(&site.output("status --json")?.stdout)?;
            ensure!(status["archive"]["head"].is_string(), "the archive is not continued");
            Ok(())
        })?;
        let found = StoredArchive::undone_folders(&archive);
        ensure!(found.len() == undone + 1, "the archive has not kept the undone records");
        self.follow(choices)
    }

    /// Trades until each session has a report of a record that the log lacks now. Then judges.
    fn trade(&mut self) -> Result<Vec<String>> {
        self.site.note("the firms trade");
        read_log(self.site, self.truth)?;
        let sessions = self.parties.sessions.iter();
        let had: Vec<_> = sessions.map(|it| self.truth.of(it.name()).len()).collect();
        for _ in 0..SPELLS_MAX {
            let until = Instant::now() + SPELL;
            self.parties.trade_while(self.rate, || Instant::now() < until)?;
            if self.parties.sessions.iter().zip(&had).all(|(it, had)| it.told().len() > *had) {
                break;
            }
        }
        quiet_point(self.site, self.parties, self.truth)
    }

    /// Reads the new history, and judges the parties' return and their first new trades.
    fn follow(&mut self, mut random: Random) -> Result<Vec<String>> {
        let before = self.truth.history_began();
        self.truth.start_over(&self.site.plan);
        read_log(self.site, self.truth)?;
        let began = self.truth.history_began();
        ensure!(began > before, "the log notes no rollback");
        for session in &mut self.parties.sessions {
            let standing = agreed(session.told(), self.truth.of(session.name()));
            session.expect_rollback(standing);
        }
        self.parties.subscribers.iter_mut().for_each(|it| it.expect_rollback());
        let mut cleared = lock(&self.site.cleared);
        let last = cleared.last().context("nothing was traded")?;
        let cursor = last.get("cursor").to_owned();
        let index = last.record()?;
        let told: Vec<_> = cleared.iter().map(Row::trade).collect();
        cleared.truncate(agreed(&told, self.truth.of(CLEARING)));
        ensure!(cleared.len() < told.len(), "the rollback has lost no trade");
        drop(cleared);
        custody::reconcile(self.site, &self.truth.money, &mut random)?;

        let mut found = quiet_point(self.site, self.parties, self.truth)?;
        if self.truth.last_order >= began {
            found.push(format!("record {} enters an old order again", self.truth.last_order));
        }
        self.site.insist("venue open")?;
        // While the new log is shorter than the lost one, the cursor's index alone is refused.
        while found.is_empty() {
            found = self.trade()?;
            if self.truth.read(&self.site.dir.join("archive"))?.0 >= index {
                break;
            }
        }
        for id in 1..=NODES {
            let words = format!("venue trades --after {cursor} --admin ./node-{id}");
            let answer = self.site.gavel(&words);
            if !answer.is_err_and(|why| why.to_string().contains("cursor")) {
                found.push(format!("`gavel {words}` does not refuse that lost cursor"));
            }
        }
        Ok(found)
    }
}
