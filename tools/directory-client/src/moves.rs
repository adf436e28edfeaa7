//! The directory's record of a symbol's move between clusters: `/gavel/moves/ID`, as JSON.
//!
//! Invariants: a symbol has one record at most. The map changes in the transaction that deletes it.
//! Not here: whether the move took place, which the source's log decides.

use crate::symbols::{parse, symbol_key};
use crate::{ClientError, Directory, Result};
use gavel_directory::etcd::{
    Compare, DeleteRequest, KeyValue, Op, PutRequest, RangeRequest, TxnRequest,
};
use gavel_types::SymbolId;
use serde::{Deserialize, Serialize};

pub const MOVES_PREFIX: &str = "/gavel/moves/";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    pub symbol: u32,
    pub from: String,
    pub to: String,
    /// Names the move in the logs of both clusters.
    pub number: u32,
    /// The revision of the move's record.
    #[serde(skip)]
    pub revision: i64,
}

pub(crate) fn move_key(symbol: SymbolId) -> String {
    format!("{MOVES_PREFIX}{symbol}")
}

fn read(kv: &KeyValue) -> Result<Move> {
    let invalid = |why| ClientError::Invalid(format!("the key {:?} is no move: {why}", kv.key));
    let record = serde_json::from_slice(&kv.value).map_err(invalid)?;
    Ok(Move { revision: kv.mod_revision, ..record })
}

impl Directory {
    /// The moves that are under way or were interrupted.
    pub fn moves(&mut self) -> Result<Vec<Move>> {
        self.range(RangeRequest::prefix(MOVES_PREFIX))?.kvs.iter().map(read).collect()
    }

    /// The symbols that have a record, valid or not. Other keys under the prefix are skipped.
    pub fn moving_symbols(&mut self) -> Result<Vec<SymbolId>> {
        let id = |kv: &KeyValue| parse(kv, &kv.key[MOVES_PREFIX.len()..], "a number").ok();
        let found = self.range(RangeRequest::prefix(MOVES_PREFIX))?;
        Ok(found.kvs.iter().filter_map(id).map(SymbolId).collect())
    }

    /// A symbol's move, if one is under way or was interrupted.
    pub fn move_of(&mut self, symbol: SymbolId) -> Result<Option<Move>> {
        self.get(move_key(symbol))?.as_ref().map(read).transpose()
    }

    /// A symbol's cluster, and the revision since which the map says so.
    pub fn assignment(&mut self, symbol: SymbolId) -> Result<(String, i64)> {
        let unknown =
            || ClientError::Invalid(format!("symbol {symbol} is not in the map: assign it first"));
        let kv = self.get(symbol_key(symbol))?.ok_or_else(unknown)?;
        Ok((parse(&kv, &kv.value, "a cluster's name")?, kv.mod_revision))
    }

    /// Records a move. `None` if the symbol has one, or its assignment is not of that revision.
    pub fn begin_move(&mut self, record: Move, assigned_at: i64) -> Result<Option<Move>> {
        let symbol = SymbolId(record.symbol);
        let put = Op::Put(PutRequest::new(move_key(symbol), serde_json::json!(record).to_string()));
        let mut txn = TxnRequest::when(Compare::modified_at(move_key(symbol), 0), [put]);
        txn.compare.push(Compare::modified_at(symbol_key(symbol), assigned_at));
        let done = self.txn(txn)?;
        Ok(done.succeeded.then_some(Move { revision: done.header.revision, ..record }))
    }

    /// Deletes the record if it is still there, and updates the map if the symbol has moved.
    pub fn end_move(&mut self, record: &Move, has_moved: bool) -> Result<()> {
        let symbol = SymbolId(record.symbol);
        let mut ops = vec![Op::Delete(DeleteRequest::key(move_key(symbol)))];
        ops.extend(has_moved.then(|| Op::Put(PutRequest::new(symbol_key(symbol), &record.to))));
        self.txn(TxnRequest::when(Compare::modified_at(move_key(symbol), record.revision), ops))
            .map(drop)
    }
}
