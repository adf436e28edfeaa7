//! The stored trades and reports of three nodes, in pages as the admin API gives them.
//!
//! All nodes have the same log. They differ in how much of it they have applied, and a node
//! with a new disk lacks older reports for a while.

use super::SESSIONS;
use super::node::Node;
use super::wire::arriving;
use gavel_fix::Report;
use gavel_fix::drop_copy::{Fill, Fills, ReportsFrom, Stored};
use gavel_session::reference_data::Draft;
use gavel_types::{
    Account, BustEntry, BustSide, FirmId, Nanos, Random, SessionUuid, Side, TradingDay,
};

pub(super) const NODES: usize = 3;
const NEW_DISK_RECORDS: u64 = 5;

/// How far one node has applied the log to its stored trades and reports, and the node's faults.
#[derive(Clone, Copy, Default)]
pub(super) struct Shadow {
    pub(super) applied: u64,
    /// Until this time the node applies no record.
    pub(super) lags_until: Nanos,
    /// Until this time the node answers no request.
    pub(super) down_until: Nanos,
    /// Until this time the node has only the reports of its last [`NEW_DISK_RECORDS`] records.
    pub(super) lacks_until: Nanos,
}

#[derive(Default)]
pub(super) struct Stores {
    /// The sessions whose reports the drop copy gets.
    pub(super) copied: &'static [usize],
    /// Whether the drop copy gets all execution reports, or only fills.
    pub(super) copies_all: bool,
    pub(super) shadows: [Shadow; NODES],
    /// Each trade and bust in the order of the log, with its sides in the order of their ExecIDs.
    pub(super) rows: Vec<[Fill; 2]>,
    /// How many reports of each session were searched for trades.
    searched: [usize; SESSIONS + 1],
}

impl Stores {
    pub(super) fn new(copied: &'static [usize], copies_all: bool) -> Self {
        Self { copied, copies_all, ..Self::default() }
    }

    /// Stores the new trades, and lets some of the nodes catch up.
    pub(super) fn follow(&mut self, node: &Node, random: &mut Random) {
        let mut fills = Vec::new();
        for (id, reports) in node.reports.iter().enumerate() {
            for &(stamp, report) in &reports[self.searched[id]..] {
                let Report::Trade(trade, fee) = report else { continue };
                let index = stamp.index.0;
                let time = stamp.time;
                let nth = trade.trd_match_id.0 as u32;
                let session = node.machine.sessions()[id].uuid;
                let account = Account(0);
                fills.push(Fill {
                    index,
                    nth,
                    is_bust: false,
                    time,
                    day: None,
                    units: None,
                    fee,
                    session,
                    account,
                    trade,
                });
            }
            self.searched[id] = reports.len();
        }
        fills.sort_by_key(|fill| (fill.nth, fill.trade.exec_id.0));
        self.rows.extend(fills.chunks(2).map(|sides| [sides[0], sides[1]]));
        for shadow in self.shadows.iter_mut().filter(|it| it.lags_until <= node.time) {
            shadow.applied += arriving((node.index - shadow.applied) as usize, random) as u64;
        }
    }

    /// Busts a random trade, unless it is busted already. Only FIX sessions get a report of it.
    pub(super) fn bust(&mut self, node: &mut Node, random: &mut Random) {
        let Some(&row) = self.rows.get(random.index(self.rows.len())) else { return };
        let Fill { time, trade, .. } = row[0];
        if node.machine.reference_data().bust(trade.trd_match_id).is_some() {
            return;
        }
        let mut sides = row.map(|Fill { session, account, trade, .. }| BustSide {
            session,
            key_id: 0,
            order_id: trade.order.order_id,
            cl_ord_id: trade.order.cl_ord_id,
            exec_id: trade.exec_id,
            account,
            firm: FirmId::NONE,
        });
        if trade.order.side != Side::Buy {
            sides.reverse();
        }
        let price = trade.last_px;
        let qty = trade.last_qty;
        let symbol = trade.order.symbol;
        let entry = BustEntry {
            time,
            price,
            qty,
            symbol,
            day: TradingDay(0),
            qty_scale: 0,
            reserved: 0,
            multiplier: 0,
            currency: <_>::default(),
        };
        let mut draft = Draft::default();
        draft.bust(trade.trd_match_id, &entry, &sides, None);
        draft.commands(node.index, None, b"").into_iter().for_each(|command| node.apply(command));
        assert!(
            node.machine.reference_data().bust(trade.trd_match_id).is_some(),
            "a bust is applied"
        );
        self.rows.push(row.map(|fill| Fill { index: node.index, is_bust: true, ..fill }));
    }

    pub(super) fn is_copied(&self, node: &Node, fill: &Fill) -> bool {
        self.copied.iter().any(|id| node.machine.sessions()[*id].uuid == fill.session)
    }

    /// The drop copy's fills after a cursor, at a node that has applied the records up to
    /// `applied`. `None` if the cursor is beyond them.
    pub(super) fn fills(
        &self,
        node: &Node,
        applied: u64,
        after: &str,
        random: &mut Random,
    ) -> Option<Fills> {
        let (index, nth) = after.split_once('_')?;
        let after =
            (index.parse().ok().filter(|it| *it <= applied)?, nth.parse().unwrap_or(u32::MAX));
        let rows = &self.rows[self.rows.partition_point(|[it, _]| (it.index, it.nth) <= after)..];
        let rows = &rows[..rows.partition_point(|[it, _]| it.index <= applied)];
        let (rows, cursor, whole_until) = match rows.get(..random.pick(&[1, 3, 100])) {
            Some(full @ [.., [last, _]]) => {
                (full, format!("{}_{}", last.index, last.nth), last.index - 1)
            }
            _ => (rows, format!("{applied}_end"), applied),
        };
        let end = |id: &usize| (node.machine.sessions()[*id].uuid.0, count(node, *id, applied) + 1);
        Some(Fills {
            fills: rows.iter().flatten().filter(|it| self.is_copied(node, it)).copied().collect(),
            cursor,
            whole_until,
            finished: whole_until == applied,
            missing: None,
            sessions: self.copied.iter().map(end).collect(),
        })
    }
}

/// A page of a session's reports, at a node that has applied the records up to `applied`.
pub(super) fn reports(
    node: &Node,
    Shadow { applied, lacks_until, .. }: Shadow,
    (of, from): (SessionUuid, ReportsFrom),
    random: &mut Random,
) -> Vec<Stored> {
    let id = node.machine.slot(&of).expect("the reader asks for a session that exists").0 as usize;
    let first = match from {
        ReportsFrom::Number(number) => number,
        ReportsFrom::After(index) => {
            count(node, id, index).saturating_sub(random.pick(&[0, 5, 200])) + 1
        }
    };
    let lacked = if node.time < lacks_until { applied.saturating_sub(NEW_DISK_RECORDS) } else { 0 };
    let first = first.max(count(node, id, lacked) + 1);
    let stored = |number| {
        let (stamp, report) = node.reports[id][number as usize - 1];
        Stored { number, stamp, report }
    };
    (first..=count(node, id, applied)).take(random.pick(&[2, 50, 1_000])).map(stored).collect()
}

/// The number of a session's reports in the records up to `index`.
fn count(node: &Node, session: usize, index: u64) -> u64 {
    node.reports[session].partition_point(|(stamp, _)| stamp.index.0 <= index) as u64
}
