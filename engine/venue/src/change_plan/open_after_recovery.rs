//! Plans the opening of a venue that has started closed, of a quarantined instrument, or of
//! blocked sessions.

use super::Planner;
use gavel_api::{Problem, model};
use gavel_types::Quarantine;

impl Planner<'_> {
    pub(super) fn open(&mut self, asked: &model::Open) -> Result<(), Problem> {
        if asked.sessions {
            return self.unblock_sessions(asked);
        }
        let how = if asked.auction { " by auction" } else { "" };
        let awaits_ledger = self.after.is_unreconciled && !self.after.assets.is_empty();
        if let Some(word) = &asked.symbol {
            let symbol = self.after.symbol(word)?;
            let name = self.after.label(symbol);
            match self.after.quarantined.remove(&symbol) {
                None if self.after.is_closed => {
                    return Err(Problem::invalid(format!(
                        "The whole venue is closed. To open only {name}, halt the other \
                         instruments, and run `gavel venue open`."
                    )));
                }
                None => return Ok(()),
                Some(Quarantine::Frozen) => {
                    self.say(format!("All orders of {name} are cancelled, and it opens{how}."));
                }
                Some(_) => self.say(format!("{name} opens{how}.")),
            }
            self.plan.draft.open(Some(symbol), asked.auction);
        } else if std::mem::take(&mut self.after.is_closed) {
            self.say(format!("The venue opens{how}."));
            self.plan.draft.open(None, asked.auction);
        } else if asked.auction && awaits_ledger {
            self.say("Halted instruments open by auction at `gavel ledger reconcile`.".into());
            self.plan.draft.open(None, true);
        }
        Ok(())
    }

    fn unblock_sessions(&mut self, asked: &model::Open) -> Result<(), Problem> {
        if asked.symbol.is_some() || asked.auction {
            return Err(Problem::invalid("Give `sessions` without `symbol` and `auction`."));
        }
        let blocked = std::mem::take(&mut self.after.blocked_sessions);
        for session in &blocked {
            self.say(format!("Session {session} is no longer blocked."));
        }
        if !blocked.is_empty() {
            self.plan.draft.unblock_sessions();
        }
        Ok(())
    }
}
