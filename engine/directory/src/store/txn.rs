//! Transactions. All compares, nested ones too, see the state before the transaction; everything
//! that can fail is checked before the first write.

use super::Store;
use super::range::charge;
use super::versions::Version;
use crate::Error;
use crate::etcd::{Compare, CompareResult, CompareTarget, Header, Op, OpResponse};
use crate::etcd::{TxnRequest, TxnResponse};
use crate::limits::REPLY_BYTES_MAX;
use alloc::collections::VecDeque;
use alloc::vec::Vec;

/// What the check of a transaction found.
struct Plan {
    /// The result of each transaction's compares, in the order of execution.
    outcomes: VecDeque<bool>,
    added_bytes: usize,
    room: usize,
}

fn branch(txn: &TxnRequest, succeeded: bool) -> &[Op] {
    if succeeded { &txn.success } else { &txn.failure }
}

fn satisfies(compare: &Compare, it: &Version) -> bool {
    let order = match compare.target {
        CompareTarget::VERSION => it.version.cmp(&compare.version),
        CompareTarget::CREATE => it.create_revision.cmp(&compare.create_revision),
        CompareTarget::MOD => it.mod_revision.cmp(&compare.mod_revision),
        CompareTarget::VALUE => it.value.cmp(&compare.value),
        CompareTarget::LEASE => it.lease.cmp(&compare.lease),
        _ => return false,
    };
    match compare.result {
        CompareResult::EQUAL => order.is_eq(),
        CompareResult::GREATER => order.is_gt(),
        CompareResult::LESS => order.is_lt(),
        CompareResult::NOT_EQUAL => order.is_ne(),
        _ => false,
    }
}

/// etcd leaves the header of a nested transaction empty.
fn nested(response: TxnResponse) -> OpResponse {
    OpResponse::Txn(TxnResponse { header: Header::default(), ..response })
}

impl Store {
    fn succeeds(&self, txn: &TxnRequest) -> bool {
        txn.compare.iter().all(|compare| {
            let mut found = self.versions.range(compare.span(), self.revision).peekable();
            if found.peek().is_none() {
                let missing = Version::default();
                return compare.target != CompareTarget::VALUE && satisfies(compare, &missing);
            }
            found.all(|(_, version)| satisfies(compare, version))
        })
    }

    pub(super) fn read_txn(
        &self,
        txn: &TxnRequest,
        room: &mut usize,
    ) -> Result<TxnResponse, Error> {
        let succeeded = self.succeeds(txn);
        let responses = branch(txn, succeeded).iter().map(|op| match op {
            Op::Range(range) => self.range(range, room).map(OpResponse::Range),
            Op::Txn(txn) => self.read_txn(txn, room).map(nested),
            _ => Err(Error::Malformed),
        });
        let responses = responses.collect::<Result<_, _>>()?;
        Ok(TxnResponse { header: self.header(), succeeded, responses })
    }

    pub(super) fn txn(&mut self, txn: &TxnRequest) -> Result<TxnResponse, Error> {
        let mut plan = Plan { outcomes: VecDeque::new(), added_bytes: 0, room: REPLY_BYTES_MAX };
        self.plan(txn, &mut plan)?;
        self.check_space(plan.added_bytes)?;
        Ok(self.run(txn, &mut plan, self.revision + 1))
    }

    fn plan(&self, txn: &TxnRequest, plan: &mut Plan) -> Result<(), Error> {
        let succeeded = self.succeeds(txn);
        plan.outcomes.push_back(succeeded);
        for op in branch(txn, succeeded) {
            match op {
                Op::Range(range) => {
                    self.range(range, &mut plan.room)?;
                    // Reserve reply space for the transaction's earlier puts, which the range may
                    // also return.
                    let room = plan.room.checked_sub(plan.added_bytes);
                    plan.room = room.ok_or(Error::ReplyTooLarge)?;
                }
                Op::Put(put) => {
                    plan.added_bytes += self.check_put(put)?;
                    if let Some(before) = put.prev_kv.then(|| self.live(&put.key)).flatten() {
                        charge(before, &mut plan.room)?;
                    }
                }
                Op::Delete(delete) => self.check_delete(delete, &mut plan.room)?,
                Op::Txn(txn) => self.plan(txn, plan)?,
                Op::Unset => {}
            }
        }
        Ok(())
    }

    fn run(&mut self, txn: &TxnRequest, plan: &mut Plan, revision: i64) -> TxnResponse {
        let succeeded = plan.outcomes.pop_front().expect("the plan took the same branches");
        let responses = branch(txn, succeeded).iter().map(|op| match op {
            Op::Range(range) => {
                let found = self.range(range, &mut { usize::MAX });
                OpResponse::Range(found.expect("the plan checked the revision"))
            }
            Op::Put(put) => OpResponse::Put(self.put(put, revision)),
            Op::Delete(delete) => OpResponse::Delete(self.delete(delete, revision)),
            Op::Txn(txn) => nested(self.run(txn, plan, revision)),
            Op::Unset => OpResponse::Unset,
        });
        let responses: Vec<_> = responses.collect();
        TxnResponse { header: self.header(), succeeded, responses }
    }
}
