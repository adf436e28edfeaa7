//! The checks of a request that need no state, and the keys that a request may write.

use crate::Error;
use crate::etcd::{Op, PutRequest, RangeRequest, SortOrder, SortTarget, TxnRequest};
use crate::keys::Span;
use crate::limits::{BATCH_KEYS_MAX, TXN_OPS_MAX};
use crate::protocol::Call;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

pub(crate) fn require(holds: bool, otherwise: Error) -> Result<(), Error> {
    if holds { Ok(()) } else { Err(otherwise) }
}

pub(crate) fn validate(call: &Call) -> Result<(), Error> {
    match call {
        Call::Range(request) => range(request),
        Call::Put(request) => put(request),
        Call::Delete(request) => key(&request.key),
        Call::Hold(request) => key(&request.key),
        Call::Txn(request) => txn(request, TXN_OPS_MAX).map(drop),
        Call::Get(request) => require(request.keys.len() <= BATCH_KEYS_MAX, Error::TooManyKeys),
        _ => Ok(()),
    }
}

fn key(key: &[u8]) -> Result<(), Error> {
    require(!key.is_empty(), Error::EmptyKey)
}

fn range(request: &RangeRequest) -> Result<(), Error> {
    key(&request.key)?;
    require(request.sort_order.0 <= SortOrder::DESCEND.0, Error::InvalidSort)?;
    require(request.sort_target.0 <= SortTarget::VALUE.0, Error::InvalidSort)
}

fn put(request: &PutRequest) -> Result<(), Error> {
    key(&request.key)?;
    require(!request.ignore_value || request.value.is_empty(), Error::ValueProvided)?;
    require(!request.ignore_lease || request.lease == 0, Error::LeaseProvided)
}

#[derive(Default)]
struct Writes<'a> {
    puts: BTreeSet<&'a [u8]>,
    deletes: Vec<Span<'a>>,
}

impl Writes<'_> {
    fn deletes_a_put_of(&self, other: &Self) -> bool {
        self.deletes.iter().any(|span| other.puts.range::<[u8], _>(span.bounds()).next().is_some())
    }

    fn add(&mut self, other: Self) {
        self.puts.extend(other.puts);
        self.deletes.extend(other.deletes);
    }
}

/// Returns what either branch writes. A nested transaction gets what is left of `ops_max`. Deletes
/// without an end do not count: etcd accepts a put into one, and refuses every other overlap.
fn txn(request: &TxnRequest, ops_max: usize) -> Result<Writes<'_>, Error> {
    let ops = request.compare.len().max(request.success.len()).max(request.failure.len());
    require(ops <= ops_max, Error::TooManyOps)?;
    request.compare.iter().try_for_each(|compare| key(&compare.key))?;
    let mut writes = branch(&request.success, ops_max - ops)?;
    writes.add(branch(&request.failure, ops_max - ops)?);
    Ok(writes)
}

fn branch(ops: &[Op], ops_max: usize) -> Result<Writes<'_>, Error> {
    let mut all = Writes::default();
    for op in ops {
        let mut own = Writes::default();
        match op {
            Op::Unset => return Err(Error::KeyNotFound),
            Op::Range(request) => range(request)?,
            Op::Put(request) => {
                put(request)?;
                own.puts.insert(&request.key);
            }
            Op::Delete(request) => {
                key(&request.key)?;
                own.deletes.extend(Some(request.span()).filter(|it| it.end != [0]));
            }
            Op::Txn(request) => own = txn(request, ops_max)?,
        }
        let overlaps = all.deletes_a_put_of(&own) || own.deletes_a_put_of(&all);
        require(!overlaps && all.puts.is_disjoint(&own.puts), Error::DuplicateKey)?;
        all.add(own);
    }
    Ok(all)
}

/// True if `test` holds for a range that the call writes, in whichever branch.
pub(crate) fn may_write(call: &Call, test: &mut dyn FnMut(Span<'_>) -> bool) -> bool {
    match call {
        Call::Put(put) => test(Span { key: &put.key, end: &[] }),
        Call::Delete(delete) => test(delete.span()),
        Call::Txn(txn) => txn_may_write(txn, test),
        _ => false,
    }
}

fn txn_may_write(txn: &TxnRequest, test: &mut dyn FnMut(Span<'_>) -> bool) -> bool {
    txn.success.iter().chain(&txn.failure).any(|op| match op {
        Op::Put(put) => test(Span { key: &put.key, end: &[] }),
        Op::Delete(delete) => test(delete.span()),
        Op::Txn(txn) => txn_may_write(txn, test),
        Op::Range(_) | Op::Unset => false,
    })
}
