//! Uses directory keys as registers, and checks the clients' history for linearizability.
//!
//! Unlike check.rs, this check ignores revisions: it sees only calls, replies and their times.

use super::linear::{CONFIGURATIONS_MAX, Client, Decision, History, OpId, check};
use super::linear::{Register, RegisterAnswer, RegisterAsk, RegisterCall};
use crate::shared::check::{Verdict, Violation};
use gavel_directory::Bytes;
use gavel_directory::etcd::{Compare, CompareTarget, Op, PutRequest, RangeRequest, TxnRequest};
use gavel_directory::protocol::{Call, Reply};
use gavel_types::{Nanos, Random};
use std::collections::BTreeMap;

const KEYS: u64 = 3;

/// Few values, so that a compare-and-swap often succeeds.
const VALUES: u64 = 6;

#[derive(Default)]
pub(super) struct Registers {
    history: History<Register>,
    /// The operation that each client has in flight.
    open: BTreeMap<Client, OpId>,
}

impl Registers {
    /// Draws a client's next get, put or compare-and-swap, and records its start.
    pub(super) fn begin(&mut self, client: Client, time: u64, random: &mut Random) -> Call {
        let (number, new) = (random.below(KEYS), random.between(1, VALUES));
        let key = format!("r{number}");
        let put = PutRequest::new(&key, new.to_string());
        let (ask, call) = match random.below(4) {
            0 => (RegisterAsk::Put(new), Call::Put(put)),
            1 => {
                let expected = Some(random.below(VALUES + 1)).filter(|value| *value > 0);
                let holds = |value: u64| Compare {
                    target: CompareTarget::VALUE,
                    value: Bytes::new(value.to_string()),
                    ..Compare::key(&key)
                };
                let compare = expected.map_or(Compare::created_at(&key, 0), holds);
                let txn = TxnRequest::when(compare, [Op::Put(put)]);
                (RegisterAsk::CompareAndSwap { expected, new }, Call::Txn(txn))
            }
            _ => (RegisterAsk::Get, Call::Range(RangeRequest::key(&key))),
        };
        let id = self.history.call(client, RegisterCall { key: number, ask }, Nanos(time));
        self.open.insert(client, id);
        call
    }

    /// Records the reply to a client's operation, if it began one here.
    pub(super) fn end(&mut self, client: Client, time: u64, reply: &Reply) {
        let Some(id) = self.open.remove(&client) else { return };
        // No client writes 0, so the search rejects a value that is not a number.
        let number = |value: &[u8]| String::from_utf8_lossy(value).parse().unwrap_or(0);
        let answer = match reply {
            Reply::Range(it) => RegisterAnswer::Holds(it.kvs.first().map(|kv| number(&kv.value))),
            Reply::Txn(it) => RegisterAnswer::Swapped(it.succeeded),
            _ => RegisterAnswer::Done,
        };
        self.history.answer(id, answer, Nanos(time));
    }

    pub(super) fn judge(&self) -> Verdict {
        let what = match check(&self.history, CONFIGURATIONS_MAX) {
            Decision::Linearizable { .. } => return Ok(()),
            Decision::Violated(refutation) => refutation.to_string(),
            Decision::Undecided { keys } => format!("the search gave up on the keys {keys:?}"),
        };
        Err(Violation::new("registers", what))
    }
}
