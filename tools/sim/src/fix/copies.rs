//! The firm that receives the drop copy. It checks the copies against the node's reports.
//!
//! | checker | rule |
//! |---|---|
//! | drop-copy | every execution and bust arrives, in the log's order; a repeat has PossResend |
//! | content | a copy has the ClOrdID, Account, CumQty and AvgPx of its original |

use super::cluster::Cluster;
use super::desk::{ACCOUNT, Desk, Execution, executions};
use super::message::Message;
use super::world::Turn;
use crate::shared::check::{Verdict, Violation};
use gavel_types::Side;
use std::collections::HashMap;

/// The report that a copy repeats: an execution or the bust of a fill, identified by ExecID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Original {
    Execution(u64),
    Bust(u64),
}

#[derive(Debug, Default)]
pub(super) struct Copies {
    /// The first copy of each original, in the order of arrival.
    received: Vec<(Original, Message)>,
    /// Each original's place in `received`.
    places: HashMap<Original, usize>,
    /// The index in `received` of the latest arrival, plus 1. A repeated copy moves it back.
    next: usize,
    /// The value of `next` at each Logon. The copy before it may come again alone, in case the
    /// engine has counted a Logout for it.
    resumed_at: Vec<usize>,
    /// True after a reset, or a Logout that may overtake a gap. Only then may a copy arrive twice.
    pub(super) may_repeat: bool,
}

impl Copies {
    pub(super) fn on_logon(&mut self) {
        self.resumed_at.push(self.next);
    }

    pub(super) fn on_message(
        &mut self,
        message: &Message,
        is_flagged: bool,
        turn: &mut Turn<'_>,
    ) -> Verdict {
        let wrong = |what| Err(Violation::new("drop-copy", format!("{what}: {message}")));
        let original = match (message.get(35), message.number(19)) {
            ("8", 0) => Original::Execution(message.number(17)),
            ("8", fill) => Original::Bust(fill),
            _ => return wrong("a message is no copy, although no node has lost anything"),
        };
        let place = *self.places.entry(original).or_insert(self.received.len());
        let sight = match original {
            Original::Execution(_) if place == self.received.len() => "an execution is copied",
            Original::Bust(_) if place == self.received.len() => "a bust is copied",
            _ if !self.may_repeat => return wrong("a copy arrives twice without a reset"),
            _ if is_flagged => "a copy is repeated with PossResend",
            _ => return wrong("a copy arrives twice without PossResend"),
        };
        turn.sights().see(sight);
        self.received.extend((place == self.received.len()).then(|| (original, message.clone())));
        if place >= self.next || !self.resumed_at.contains(&(place + 1)) {
            self.next = place + 1;
        }
        Ok(())
    }

    /// Compares the copies with the node's reports, and with what the trading desks have received.
    pub(super) fn judge(&self, cluster: &Cluster, desks: [&Desk; 2]) -> Verdict {
        let made = originals(cluster);
        for place in 0..made.len().max(self.received.len()) {
            let made = made.get(place).map(|it| it.1);
            let got = self.received.get(place).map(|it| it.0);
            if made != got {
                let what = format!("copy {place} should be of {made:?}, and is of {got:?}");
                return Err(Violation::new("drop-copy", what));
            }
        }
        for ((.., execution), (_, copy)) in made.iter().zip(&self.received) {
            let Some(execution) = execution else {
                desks.iter().try_for_each(|desk| desk.check_bust(copy))?;
                continue;
            };
            let name = desks.iter().find_map(|desk| desk.names.get(&execution.exec_id));
            let has_texts = name.is_none_or(|name| copy.get(11) == name && copy.get(1) == ACCOUNT);
            if !has_texts || Execution::of(copy) != *execution {
                let what = format!("{execution:?} with ClOrdID {name:?} is copied as {copy}");
                return Err(Violation::new("content", what));
            }
        }
        match self.received.len() - self.next {
            0 => Ok(()),
            left => {
                Err(Violation::new("drop-copy", format!("a repeat of the day lacks {left} copies")))
            }
        }
    }
}

/// All that the drop copy must get, sorted by record and by the place within the record.
fn originals(
    Cluster { node, stores, .. }: &Cluster,
) -> Vec<((u64, u64), Original, Option<Execution>)> {
    let made = stores.copied.iter().flat_map(|id| executions(&node.reports[*id]));
    let made = made.filter(|(_, it)| stores.copies_all || it.last_qty > 0);
    let made =
        made.map(|(index, it)| ((index, it.exec_id), Original::Execution(it.exec_id), Some(it)));
    let busts = stores.rows.iter().flatten().filter(|it| it.is_bust && stores.is_copied(node, it));
    let busts = busts.map(|bust| {
        // The machine reports a bust to the buyer first.
        let place = (bust.index, u64::from(bust.trade.order.side != Side::Buy));
        (place, Original::Bust(bust.trade.exec_id.0), None)
    });
    let mut all: Vec<_> = made.chain(busts).collect();
    all.sort_by_key(|it| it.0);
    all
}
