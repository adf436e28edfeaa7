//! What the firms meant by their requests. The log's commands have neither units nor FIX texts.

use gavel_api::lock;
use gavel_types::ClOrdId;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};

#[derive(Clone, Default)]
pub(super) struct Intent {
    /// The quantity of a new order, in its instrument's own units; 0 in an order by amount.
    pub(super) qty: String,
    /// The texts of a FIX request's ClOrdID and Account; empty in other protocols.
    pub(super) cl_ord_id: String,
    pub(super) account: String,
    pub(super) is_short_sale: bool,
    /// The ClOrdID that a binary cancel, reduce or replace names.
    pub(super) earlier: Option<ClOrdId>,
}

/// The intents by party and logged ClOrdID. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Intents(Arc<Mutex<HashMap<(String, ClOrdId), Intent>>>);

impl Intents {
    pub(super) fn note(&self, party: &str, id: ClOrdId, intent: Intent) {
        lock(&self.0).insert((party.into(), id), intent);
    }

    /// A request's intent. Without a text, its ClOrdID is the number.
    pub(super) fn of(&self, party: &str, id: ClOrdId) -> Intent {
        let mut intent = lock(&self.0).get(&(party.into(), id)).cloned().unwrap_or_default();
        if intent.cl_ord_id.is_empty() {
            intent.cl_ord_id = id.to_string();
        }
        intent
    }

    /// What all ClOrdIDs of one order of this firm have in common: the start of a text, or the
    /// order's first number. A bust has the last ClOrdID in FIX, and that of the fill in the log.
    pub(super) fn stem(&self, firm: &str, cl_ord_id: &str) -> String {
        let party = format!("{firm}-binary");
        let number = cl_ord_id.parse().ok().map(ClOrdId);
        match std::iter::successors(number, |it| self.of(&party, *it).earlier).last() {
            Some(first) => first.to_string(),
            None => cl_ord_id.split('-').next().unwrap_or_default().into(),
        }
    }
}
