//! Takes the venue through a rollback, and judges what follows it.
//!
//! Invariants checked: the log notes the rollback; each party is told; a lost cursor is refused;
//! no order is accepted until a firm sends a new one.
//! The new history continues an earlier copy of the archive, so the judge can replay it from its
//! first record.
//! Not here: ids that are given out twice (ids.rs).

use super::clearing::Row;
use super::custody;
use super::judge::{quiet_point, read_log};
use super::operator::Operator;
use super::parties::Parties;
use super::site::{NODES, Site};
use super::situations::Step;
use super::statement::agreed;
use super::truth::{CLEARING, Truth};
use anyhow::{Context, Result, ensure};
use gavel_api::lock;
use gavel_types::Random;
use std::fs;
use std::path::Path;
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
        let [archive, copy] = ["archive", "archive-copy"].map(|name| site.dir.join(name));
        for step in steps {
            match step {
                Step::CopyArchive => {
                    read_log(site, self.truth)?;
                    copy_archive(&archive, &copy)?;
                }
                Step::Trade => {
                    let found = self.trade()?;
                    if !found.is_empty() {
                        return Ok(found);
                    }
                }
                Step::RevertArchive => {
                    fs::rename(&archive, site.dir.join(format!("archive-{}", operator.begun)))?;
                    fs::rename(&copy, &archive)?;
                    let heads =
                        (1..=NODES).map(|id| site.dir.join(format!("node-{id}/archive.head")));
                    heads.filter(|head| head.exists()).try_for_each(fs::remove_file)?;
                }
                _ => operator.take(*step, choices.clone())?,
            }
        }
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

/// Copies the finished files of an archive into a new folder.
fn copy_archive(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        let source = from.join(&name);
        let target = to.join(&name);
        if source.is_dir() {
            copy_archive(&source, &target)?;
        } else if source.extension().is_some_and(|it| it == "gva") {
            fs::copy(source, target)?;
        }
    }
    Ok(())
}
