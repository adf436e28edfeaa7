//! The machine, driven by log records.

use crate::etcd::*;
use crate::limits::*;
use crate::machine::{Entry, Notice};
use crate::protobuf::Message;
use crate::protocol::{Call, HoldRequest, Reply, Request, SessionCursor};
use crate::random_calls::RandomCalls;
use crate::reference_model::Reference;
use crate::{Bytes, Directory, Error, Quota};
use gavel_contract::{Machine, Slots};
use gavel_types::limits::COMMAND_BODY_BYTES;
use gavel_types::{Command, LogRecord, Stamp, Term};
use std::assert_matches;

#[derive(Default)]
struct Rig {
    machine: Directory,
    term: u64,
}

impl Rig {
    fn feed(&mut self, bytes: &[u8]) {
        self.machine.origin = Some(0);
        let stamp = Stamp { term: Term(self.term), ..Stamp::default() };
        for command in bytes.chunks(COMMAND_BODY_BYTES).map(Command::fragment) {
            self.machine.apply_whole(&LogRecord { stamp, command }, &mut Slots::default());
        }
    }

    /// The results that the entry brings about.
    fn log(&mut self, entry: &Entry) -> Vec<Result<Reply, Error>> {
        self.feed(&framed(entry));
        let results = self.machine.notices.drain(..).filter_map(|notice| match notice {
            Notice::Applied(_, result) => Some(result),
            _ => None,
        });
        results.collect()
    }

    fn call(&mut self, request: impl Into<Request>) -> Result<Reply, Error> {
        self.log(&entry(request)).remove(0)
    }

    fn clock(&mut self, clock_ms: u64) -> usize {
        self.log(&Entry { clock_ms, ..Entry::default() }).len()
    }

    fn value(&self, key: &str) -> Option<Bytes> {
        self.machine.store.live(&Bytes::new(key)).map(|kv| kv.value)
    }

    /// Goes on from a snapshot, and returns its size.
    fn restart(&mut self) -> usize {
        let old = core::mem::take(&mut self.machine);
        let mut bytes = Vec::new();
        old.save(&mut bytes);
        self.machine.restore(&mut bytes.as_slice()).unwrap();
        assert_eq!((self.machine.usage(), self.machine.due_ms()), (old.usage(), old.due_ms()));
        assert_eq!(self.machine.digest(&|_| 0), old.digest(&|_| 0));
        bytes.len()
    }
}

fn entry(request: impl Into<Request>) -> Entry {
    Entry { request: Some(request.into()), ..Entry::default() }
}

fn framed(entry: &Entry) -> Vec<u8> {
    let mut bytes = Vec::new();
    entry.frame(&mut bytes);
    bytes
}

fn put(key: &str, value: impl AsRef<[u8]>) -> Call {
    Call::Put(PutRequest::new(key, value))
}

fn append(id: u64) -> Request {
    let call = Call::Put(PutRequest { append: true, ..PutRequest::new("log", "x") });
    Request { id, session: 9, ..call.into() }
}

#[test]
fn random_calls_give_the_replies_and_events_of_the_naive_twin() {
    for seed in 0..200 {
        let mut rig = Rig::default();
        let mut twin = Reference::default();
        let mut random = RandomCalls { seed, revision: 1, leases: 3 };
        for step in 0..500 {
            let call = random.call();
            assert_eq!(rig.call(call.clone()), twin.execute(&call), "seed {seed}: {call:?}");
            random.revision = twin.revision();
            if random.below(25) == 0 {
                rig.clock(step * 100);
                rig.restart();
                let store = &rig.machine.store;
                let from = rig.machine.store.compacted.max(1);
                let events = store.versions.changes(from).map(|it| store.versions.event(it, true));
                let expected = (from..=twin.revision()).flat_map(|at| twin.events(at).to_vec());
                assert!(events.eq(expected), "seed {seed}, step {step}");
            }
        }
    }
}

#[test]
fn damaged_requests_are_applied_or_skipped_without_a_panic() {
    let mut rig = Rig::default();
    let mut random = RandomCalls { seed: 1, revision: 1, leases: 3 };
    for _ in 0..50_000 {
        let mut bytes = framed(&entry(random.call()));
        let at = 5 + random.below(bytes.len() as u64 - 5) as usize;
        bytes[at] = random.below(256) as u8;
        rig.feed(&bytes);
    }
    assert!(rig.machine.usage().revision > 1_000);
    rig.restart();
    let nest = |txn, _| TxnRequest { success: vec![Op::Txn(txn)], ..TxnRequest::default() };
    let deep = (0..2 * TXN_DEPTH_MAX).fold(TxnRequest::default(), nest);
    assert_eq!(TxnRequest::decode(&deep.to_vec()), Err(Error::Malformed));
}

#[test]
fn the_log_format_is_fixed() {
    let entry = Entry { origin: 1, number: 300, ..entry(append(2)) };
    let golden = b"\x1a\0\0\0\x08\x01\x10\xac\x02\x1a\x13\x08\x02\
        \x12\x0d\x12\x0b\x0a\x03log\x12\x01x\xa0\x06\x01\x18\x09";
    assert_eq!(framed(&entry), golden);
}

#[test]
fn the_snapshot_format_is_fixed() {
    let mut rig = Rig::default();
    let mut random = RandomCalls { seed: 7, revision: 1, leases: 3 };
    for id in 1..300 {
        rig.log(&entry(Request { id, session: 9, ..random.call().into() }));
    }
    assert_eq!(rig.machine.digest(&|_| 0), 12_018_280_007_203_699_970);
}

#[test]
fn wire_types_and_field_numbers_are_checked_and_unknown_groups_are_skipped() {
    let fixed32_as_key = b"\x0dabcd";
    assert_eq!(PutRequest::decode(fixed32_as_key), Err(Error::Malformed));
    let field_zero = b"\x00\x01\x0a\x01k";
    assert_eq!(PutRequest::decode(field_zero), Err(Error::Malformed));
    let unknown_group = b"\x7b\x08\x01\x7c\x0a\x01k";
    assert_eq!(PutRequest::decode(unknown_group), Ok(PutRequest::new("k", "")));
}

#[test]
fn a_put_behind_a_delete_from_a_key_on_is_no_duplicate() {
    let mut rig = Rig::default();
    ["a", "m", "z"].into_iter().for_each(|key| drop(rig.call(put(key, "old")).unwrap()));
    let from_m = DeleteRequest { range_end: Bytes::new([0]), ..DeleteRequest::key("m") };
    let success = vec![Op::Delete(from_m), Op::Put(PutRequest::new("z", "new"))];
    let txn = TxnRequest { success, ..TxnRequest::default() };
    rig.call(Call::Txn(txn)).unwrap();
    rig.restart();
    let z = rig.machine.store.live(&Bytes::new("z")).unwrap();
    assert_eq!((&*z.value, z.version, z.create_revision), (&b"new"[..], 1, 5));
    assert_eq!((rig.value("m"), rig.machine.usage().keys), (None, 2));
}

#[test]
fn half_an_entry_survives_a_snapshot_but_not_a_new_term() {
    let mut rig = Rig::default();
    let bytes = framed(&entry(put("big", [7; 20_000])));
    rig.feed(&bytes[..500]);
    rig.term += 1;
    rig.feed(&bytes[..700]);
    rig.restart();
    rig.feed(&bytes[700..]);
    assert_eq!(rig.value("big"), Some(Bytes::new([7; 20_000])));
}

#[test]
fn a_lease_ends_on_time_and_a_new_leader_restarts_it() {
    let mut rig = Rig::default();
    rig.call(Call::Grant(GrantRequest { id: 5, ttl: 0, ttl_ms: 100 })).unwrap();
    rig.call(Call::Put(PutRequest { lease: 5, ..PutRequest::new("k", "v") })).unwrap();
    rig.clock(100);
    rig.call(Call::KeepAlive(LeaseId { id: 5, keys: false })).unwrap();
    rig.clock(190);
    rig.term += 1;
    rig.clock(290);
    assert!(rig.value("k").is_some());
    rig.clock(291);
    assert_eq!((rig.value("k"), rig.machine.due_ms()), (None, u64::MAX));
}

#[test]
fn a_full_store_refuses_puts_until_a_delete_and_its_history_stays_bounded() {
    let mut rig = Rig::default();
    let quota = Quota { live_bytes: 3_000, history_bytes: 10_000 };
    rig.log(&Entry { quota: Some(quota), ..Entry::default() });
    (0..1_000).for_each(|_| drop(rig.call(put("a", [1; 1_000])).unwrap()));
    assert!(rig.restart() < 13_000 && rig.machine.usage().compacted > 990);
    assert_eq!(rig.call(put("b", [1; 2_000])), Err(Error::NoSpace));
    assert!(!rig.machine.is_full(), "more than half of the quota is free");
    rig.call(put("c", [1; 500])).unwrap();
    assert_eq!(rig.call(put("b", [1; 2_000])), Err(Error::NoSpace));
    assert!(rig.machine.is_full());
    rig.call(Call::Delete(DeleteRequest::key("a"))).unwrap();
    assert!(!rig.machine.is_full());
    rig.call(put("b", [1; 2_000])).unwrap();
}

#[test]
fn a_repeated_append_counts_once_also_in_the_group_that_imports_its_session() {
    let mut rig = Rig::default();
    let mut other = Rig::default();
    let replies: Vec<_> = (1..=5_000).map(|id| rig.call(append(id))).collect();
    rig.restart();
    let mut cursor = Some(SessionCursor::default());
    while let Some(from) = cursor {
        let page = rig.machine.sessions.export(&from);
        cursor = page.next.clone();
        other.call(Call::ImportSessions(page)).unwrap();
    }
    for rig in [&mut rig, &mut other] {
        assert!((1..=5_000).map(|id| rig.call(append(id))).eq(replies.iter().cloned()));
    }
    rig.call(Request { first_unanswered: 5_001, ..append(5_001) }).unwrap();
    assert_eq!(rig.call(append(7)), Err(Error::ReplyNotKept));
    assert_eq!((rig.value("log").unwrap().len(), other.value("log")), (5_001, None));
    other.clock(SESSION_IDLE_MS);
    assert!(other.restart() < 100, "an idle session is dropped");
}

#[test]
fn a_write_waits_until_every_hold_is_released_or_over() {
    let mut rig = Rig::default();
    let hold = |holder| HoldRequest { key: Bytes::new("k"), holder, ttl_ms: 50 };
    rig.call(Call::Hold(hold(1))).unwrap();
    rig.call(Call::Hold(hold(2))).unwrap();
    assert_eq!(rig.log(&entry(put("k", "v"))), []);
    rig.restart();
    assert_matches!(rig.call(Call::Hold(hold(3))), Ok(Reply::Hold(it)) if it.ttl_ms == 0);
    rig.call(Call::Release(hold(1))).unwrap();
    assert_eq!((rig.clock(50), rig.value("k")), (0, None));
    assert_eq!((rig.clock(51), rig.value("k")), (1, Some(Bytes::new("v"))));
}

#[test]
fn a_write_does_not_overtake_an_earlier_one_of_its_session_that_waits_for_a_hold() {
    let mut rig = Rig::default();
    for (key, ttl_ms) in [("limits", 50), ("other", 10)] {
        rig.call(Call::Hold(HoldRequest { key: Bytes::new(key), holder: 1, ttl_ms })).unwrap();
    }
    let write = |id, key| entry(Request { id, session: 9, ..put(key, "v").into() });
    assert_eq!(rig.log(&write(1, "limits")), []);
    rig.restart();
    assert_eq!(rig.log(&write(2, "ready")), []);
    rig.call(put("of another client", "v")).unwrap();
    assert_eq!((rig.clock(20), rig.clock(51)), (0, 2));
}

#[test]
fn a_range_read_in_slices_is_of_one_revision_while_writes_go_on() {
    let mut rig = Rig::default();
    let mut random = RandomCalls { seed: 1, revision: 1, leases: 0 };
    let mut compared = 0;
    while compared < 300 {
        let call = random.call();
        let whole = rig.call(call.clone());
        random.revision = rig.machine.usage().revision;
        if let Call::Range(range) = call
            && rig.machine.store.needs_scan(&range, 2)
        {
            let mut scan = rig.machine.store.scan(&range, usize::MAX);
            let mut steps = core::iter::repeat_with(|| {
                let step = scan.step(&rig.machine.store, 2);
                rig.call(Call::Put(PutRequest::new(random.key(), "later"))).unwrap();
                step
            });
            assert_eq!(steps.find_map(Result::transpose).unwrap().map(Reply::Range), whole);
            compared += 1;
        }
    }
}

#[test]
fn a_revision_of_a_lost_history_is_refused_and_not_used_again() {
    let mut rig = Rig::default();
    rig.call(put("kept", "1")).unwrap();
    let lost = rig.machine.usage().revision + 1;
    rig.machine.begin_history(1_800_000_000_000_000);
    assert!(rig.machine.store.unwatchable() > lost);
    rig.restart();
    rig.call(put("new", "2")).unwrap();
    let read = Call::Range(RangeRequest { revision: lost, ..RangeRequest::key("kept") });
    assert_matches!(rig.call(read), Err(Error::Compacted));
    rig.restart();
    assert_eq!(rig.value("kept"), Some(Bytes::new("1")));
}
