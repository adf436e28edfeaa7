//! Random calls on a few keys, for differential tests and the simulator.

use crate::Bytes;
use crate::etcd::*;
use crate::keys::prefix_end;
use crate::protocol::Call;
use alloc::vec::Vec;
use xxhash_rust::xxh3::xxh3_64;

const KEYS: [&[u8]; 8] = [b"a", b"a/1", b"a/2", b"a\xff", b"b", b"b\0", b"c", b"c/1"];

#[derive(Clone, Debug)]
pub struct RandomCalls {
    pub seed: u64,
    /// Revisions are drawn near this one.
    pub revision: i64,
    /// Calls name leases from 1 to this; 0 for none.
    pub leases: u64,
}

impl RandomCalls {
    pub fn below(&mut self, bound: u64) -> u64 {
        self.seed = xxh3_64(&self.seed.to_le_bytes());
        self.seed % bound.max(1)
    }

    fn one_in(&mut self, chances: u64) -> bool {
        self.below(chances) == 0
    }

    pub fn key(&mut self) -> Bytes {
        Bytes::new(KEYS[self.below(KEYS.len() as u64) as usize])
    }

    /// A key and a range's end. No range goes beyond `d`.
    pub fn span(&mut self) -> (Bytes, Bytes) {
        let key = self.key();
        let end = match self.below(6) {
            0 => prefix_end(&key),
            1 => self.key(),
            2 => Bytes::new("d"),
            _ => Bytes::default(),
        };
        (key, end)
    }

    /// A revision near the current one, with a probability of 1 in `chances`; otherwise 0.
    pub fn near(&mut self, chances: u64) -> i64 {
        if self.one_in(chances) { (self.revision + 3 - self.below(20) as i64).max(1) } else { 0 }
    }

    fn lease(&mut self) -> i64 {
        (self.below(self.leases) + 1).min(self.leases) as i64
    }

    fn value(&mut self) -> Bytes {
        let len = if self.one_in(20) { 300 } else { self.below(3) };
        Bytes::new([b'x' + self.below(3) as u8].repeat(len as usize))
    }

    fn range(&mut self) -> RangeRequest {
        let (key, range_end) = self.span();
        RangeRequest {
            key,
            range_end,
            limit: self.below(4) as i64,
            revision: self.near(5),
            sort_order: SortOrder(self.below(3)),
            sort_target: SortTarget(self.below(5)),
            serializable: false,
            skip_count: false,
            keys_only: self.one_in(6),
            count_only: self.one_in(10),
            min_mod_revision: self.near(10),
            max_mod_revision: self.near(10),
            min_create_revision: self.near(10),
            max_create_revision: self.near(10),
        }
    }

    fn put(&mut self) -> PutRequest {
        PutRequest {
            lease: if self.one_in(4) { self.lease() } else { 0 },
            prev_kv: self.one_in(2),
            ignore_value: self.one_in(15),
            ignore_lease: self.one_in(15),
            append: self.one_in(4),
            ..PutRequest::new(self.key(), self.value())
        }
    }

    fn delete(&mut self) -> DeleteRequest {
        let (key, range_end) = self.span();
        DeleteRequest { key, range_end, prev_kv: self.one_in(2) }
    }

    fn compare(&mut self) -> Compare {
        let (key, range_end) = self.span();
        let result = CompareResult(self.below(4));
        let target = CompareTarget(self.below(5));
        let mut compare = Compare { result, target, key, range_end, ..Compare::default() };
        match target {
            CompareTarget::VERSION => compare.version = self.below(4) as i64,
            CompareTarget::CREATE => compare.create_revision = self.near(2),
            CompareTarget::MOD => compare.mod_revision = self.near(2),
            CompareTarget::VALUE => compare.value = self.value(),
            _ => compare.lease = self.lease(),
        }
        compare
    }

    fn ops(&mut self, depth: u32) -> Vec<Op> {
        let ops = (0..self.below(4)).map(|_| match self.below(7) {
            0 if depth < 2 => Op::Txn(self.txn(depth + 1)),
            1 => Op::Delete(self.delete()),
            2 | 3 => Op::Range(self.range()),
            _ => Op::Put(self.put()),
        });
        ops.collect()
    }

    fn txn(&mut self, depth: u32) -> TxnRequest {
        let compare = (0..self.below(3)).map(|_| self.compare()).collect();
        TxnRequest { compare, success: self.ops(depth), failure: self.ops(depth) }
    }

    pub fn call(&mut self) -> Call {
        match self.below(40) {
            0 => Call::Compact(AtRevision { revision: self.near(1) }),
            1 if self.leases > 0 => Call::Revoke(LeaseId { id: self.lease(), keys: false }),
            2 | 3 if self.leases > 0 => {
                Call::Grant(GrantRequest { id: self.lease(), ttl: 1_000_000, ttl_ms: 0 })
            }
            4..7 => Call::Delete(self.delete()),
            7..17 => Call::Txn(self.txn(0)),
            17..29 => Call::Range(self.range()),
            _ => Call::Put(self.put()),
        }
    }
}
