//! The replicator's interface to the sequencer: leadership changes and newly stamped records.
//!
//! ```text
//! core leads   -> Lead, opening      -> records of that term -> core, window
//! core follows -> Follow             -> the last of them, END_OF_TERM
//!              -> Cut, if any were late; only now: the next leader's records, or Lead
//! ```
//!
//! A sequencer on another thread keeps stamping briefly after its node is deposed. Those records
//! were neither replicated nor acknowledged, and the core does not know them, so they are
//! truncated.
//!
//! Invariants: core and sequencer agree on the log whenever another leader's record is accepted. A
//! leader stops accepting records while half a window is uncommitted, so all uncommitted records
//! are in memory.
//! Not here: records of other leaders (inbox.rs).
//! Source: SAFETY 5.

use crate::links::FromReplicator;
use crate::replicator::{Replicator, STAMPED_PER_CYCLE};
use crate::rules::rule_of;
use crate::state::{config_of, is_config};
use gavel_contract::{Peers, TailArchive, VoteStore};
use gavel_raft::{ConfigAt, Input, Role};
use gavel_types::{CommandKind, Index, LogRecord};

/// Most slots that a change of role takes in the ring at one time.
pub(crate) const ROLE_SLOTS: usize = 3;

/// The records that begin and end a session.
const NEGOTIATE: u8 = CommandKind::Negotiate.code();
const FINISH: u8 = CommandKind::Finish.code();

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Tells the sequencer of role changes, if its ring has space.
    pub(crate) fn tell_sequencer(&mut self) {
        // A planned transfer drains first (SAFETY 4): nothing more is stamped.
        let leads = self.raft.role() == Role::Leader && self.successor.is_none();
        let leads = leads.then(|| self.raft.term());
        if (leads == self.leads && !self.has_late) || !self.links.inputs.has_room(ROLE_SLOTS) {
            return;
        }
        if self.leads.is_some() && leads != self.leads {
            self.links.inputs.push(FromReplicator::Follow);
            self.leads = None;
            self.ends_due += 1;
        }
        if self.ends_due > 0 {
            return;
        }
        if core::mem::take(&mut self.has_late) {
            self.cuts_late += 1;
            self.cut(self.window.last(), self.generation());
        }
        if let Some(term) = leads {
            if self.stop_if_behind_archive() {
                return;
            }
            self.leads_from = None;
            self.session_edge = Index(0);
            self.tail.changed();
            self.links.inputs.push(FromReplicator::Lead { term });
            // Raft 8: a leader learns the commit index by committing an entry of its own term.
            let opening = self.opening();
            self.links.inputs.push(FromReplicator::Propose(opening));
            self.leads = leads;
        }
    }

    /// True if the sequencer knows this node's role, and a leader has its first record.
    pub(crate) fn is_sequencer_told(&self) -> bool {
        let leads = (self.raft.role() == Role::Leader).then(|| self.raft.term());
        self.leads == leads
            && (leads.is_none() || self.leads_from.is_some())
            && self.successor.is_none()
            && self.ends_due == 0
            && !self.has_late
    }

    /// Truncates the log after `keep` in the rest of the node.
    pub(crate) fn cut(&mut self, keep: Index, generation: u32) {
        self.links.inputs.push(FromReplicator::Cut { keep, generation });
        self.note_cut(keep, generation);
        self.unsettle();
    }

    /// Takes what the sequencer stamped, in one step. A record costs a copy of two cache lines.
    #[inline(always)]
    pub(crate) fn take_stamped(&mut self) -> usize {
        if self.takes_more() && self.surge.goes_on(self.links.records.waiting(), self.mono) {
            return 1;
        }
        let mut taken = 0;
        while !self.links.records.is_empty() && taken < STAMPED_PER_CYCLE && self.takes_more() {
            if let run @ 1.. = self.take_plain_run(STAMPED_PER_CYCLE - taken) {
                taken += run;
                continue;
            }
            core::hint::cold_path();
            let Some(record) = self.links.records.pop() else { break };
            taken += 1;
            let stamp = record.stamp;
            if stamp.index == Index(0) {
                assert!(self.ends_due > 0, "a term ends once");
                self.ends_due -= 1;
                self.unsettle();
            } else if stamp.term == self.raft.term() && self.raft.role() == Role::Leader {
                self.window.push(&record);
                if let Some(at) = rule_of(&record) {
                    self.rules.hear(at);
                    self.unsettle();
                } else if is_config(&record) {
                    self.unsettle();
                    // A configuration must be the last record of a batch given to the core.
                    self.appended(config_of(&record).as_ref());
                } else if [NEGOTIATE, FINISH].contains(&record.command.kind) {
                    self.session_edge = stamp.index;
                }
            } else {
                self.has_late = true;
                self.unsettle();
            }
        }
        self.appended(None);
        taken
    }

    /// Takes up to `most` records of this leader's term that mean nothing to the replicator.
    fn take_plain_run(&mut self, most: usize) -> usize {
        const NOTED: [u8; 4] =
            [CommandKind::Tick.code(), CommandKind::SetAck.code(), NEGOTIATE, FINISH];
        if self.raft.role() != Role::Leader {
            return 0;
        }
        let term = self.raft.term();
        let uncommitted = self.window.last().0 - self.raft.commit().0;
        let most = most.min(self.uncommitted_max.saturating_sub(uncommitted) as usize);
        let is_plain = |it: &&LogRecord| it.stamp.term == term && !NOTED.contains(&it.command.kind);
        self.links.records.take_run(most, |run| {
            let count = run.iter().take_while(is_plain).count();
            self.window.extend(&run[..count]);
            count
        })
    }

    /// Back-pressure: when this is false the sequencer's ring fills and it stops. A deposed leader
    /// drains the ring. A new leader always takes its term's first record, which every commit
    /// depends on.
    #[inline]
    fn takes_more(&self) -> bool {
        let last = self.window.last();
        let known = self.raft.log().last().index;
        let begins = self.leads_from.is_none() && last == known;
        last.0 - self.raft.commit().0 < self.uncommitted_max
            || begins
            || self.raft.role() != Role::Leader
    }

    /// Tells the core that the log has grown, if it has.
    fn appended(&mut self, config: Option<&ConfigAt>) {
        let before = self.raft.log().last().index;
        let last = self.window.last();
        if last == before {
            return;
        }
        if self.leads_from.is_none() {
            self.leads_from = Some(before.next());
            self.exposure.begin(before);
        }
        self.exposure.appended(last, self.now);
        self.step(Input::Appended { term: self.raft.term(), last, config });
    }
}
