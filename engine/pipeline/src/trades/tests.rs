//! The trade store against a model: the list of all rows.

use super::store::WAITING_ROWS_MAX;
use super::*;
use crate::snapshot::Plain;
use crate::testing::{Tally, plan};
use gavel_contract::{Discard, FileName, Machine, StoreFaultKind};
use gavel_journal::simulated_disk::{MemoryDisk, MemoryFiles, Random};
use gavel_session::Sessioned;
use gavel_types::{Command, FirmId, LogRecord, Stamp, Term};
use std::assert_matches;
use zerocopy::TryFromBytes;

const LARGE: u64 = 1 << 30;

/// The n-th trade, which record n made.
fn trade(n: u64) -> Trade {
    let zero = Trade::try_read_from_bytes(&[0; size_of::<Trade>()]).unwrap();
    let symbol = SymbolId(n as u32 / 1_000);
    let day = TradingDay(n as u16 / 2_000);
    Trade { id: TrdMatchId(n), index: Index(n), qty: Qty(n), symbol, day, ..zero }
}

/// A machine after record n, which has made n trades.
fn machine(n: u64) -> Sessioned<Tally> {
    let mut machine = Sessioned::new(&plan().session, Tally::default());
    for index in (1..=n).map(Index) {
        let stamp = Stamp { index, term: Term(1), time: Nanos(index.0) };
        machine.apply_whole(&LogRecord { stamp, command: Command::tick() }, &mut Discard);
    }
    machine.machine_mut().trades = n;
    machine
}

struct Bench {
    disk: MemoryDisk,
    files: MemoryFiles,
    store: TradeStore,
    last: u64,
}

impl Bench {
    fn open(disk: MemoryDisk, bytes_max: u64, last: u64) -> Self {
        let mut files = disk.files();
        let store = TradeStore::open(bytes_max, (&machine(last), Nanos(0)), &mut files, &mut Plain);
        Self { disk, files, store: store.unwrap(), last }
    }

    fn new(bytes_max: u64) -> Self {
        Self::open(MemoryDisk::new(4_096), bytes_max, 0)
    }

    fn trade_until(&mut self, last: u64) {
        for n in self.last + 1..=last {
            self.store.gather(&trade(n), &mut self.files, &mut Plain);
        }
        self.last = last;
    }

    fn settle(&mut self) -> bool {
        self.store.settle(&machine(self.last), &mut self.files, &mut Plain).is_ok()
    }

    /// The first and last trade id of each gap or damaged chunk. Asserts that the rest is intact.
    fn missing(&mut self) -> Vec<(u64, u64)> {
        let stored = self.store.stored();
        let mut gaps = stored.gaps(Cursor::START);
        let mut rows = Vec::new();
        for piece in stored.pieces(Cursor::START) {
            match piece.read(&mut self.files, &mut Plain) {
                Ok(read) => rows.extend(read),
                Err(_) => gaps.push(piece.extent()),
            }
        }
        let kept = (1..=self.last).filter(|n| !gaps.iter().any(|gap| gap.ids.contains(n)));
        assert!(
            rows.into_iter().eq(kept.map(trade)),
            "a trade is there once, or said to be missing"
        );
        gaps.iter().map(|gap| (*gap.ids.start(), *gap.ids.end())).collect()
    }
}

#[test]
fn after_any_crash_a_start_from_either_snapshot_has_every_trade_once() {
    for seed in 0..20 {
        let mut random = Random::new(seed);
        let mut bench = Bench::new(LARGE);
        let mut snapshots = vec![0];
        for round in 0..8 {
            bench.store.packs_deltas = round % 2 == 0;
            bench.trade_until(bench.last + random.below(700) as u64);
            if random.below(2) == 0 {
                assert!(bench.settle());
                snapshots.push(bench.last);
                bench.trade_until(bench.last + random.below(1_200) as u64);
            }
            if snapshots.len() > 1 && random.below(4) == 0 {
                snapshots.pop();
            }
            bench = Bench::open(bench.disk.crash(seed + round), LARGE, *snapshots.last().unwrap());
            assert_eq!(bench.missing(), [], "seed {seed}");
        }
    }
}

#[test]
fn rows_keep_the_released_layout_until_one_has_a_contract() {
    let sealed = |rows: &[Trade]| {
        let (_, whole) = chunk_format::Head::of(chunk_format::StorePosition::START, rows)
            .sealed(rows, false, &mut Plain);
        let (head, body) = whole.split_at(chunk_format::HEAD_BYTES);
        assert_eq!(chunk_format::Head::read(head).unwrap().unpack(body, &mut Plain).unwrap(), rows);
        (head[7], body.len())
    };
    assert_eq!(sealed(&[trade(1), trade(2)]), (1, 2 * 392));
    let future = Trade { multiplier: 25, currency: Name::cut("EUR"), ..trade(2) };
    assert_eq!(sealed(&[trade(1), future, trade(3)]).0, 3);
}

#[test]
fn trades_cost_one_write_a_chunk_and_no_sync() {
    let mut bench = Bench::new(LARGE);
    let before = bench.disk.file_calls();
    bench.trade_until(10 * CHUNK_ROWS as u64 + 7);
    assert_eq!(bench.disk.file_calls() - before, 1 + 10, "one file is created");
}

#[test]
fn a_start_from_a_later_snapshot_leaves_a_gap_that_stays() {
    let mut bench = Bench::new(LARGE);
    bench.trade_until(100);
    assert!(bench.settle());
    bench = Bench::open(bench.disk.crash(1), LARGE, 300);
    assert_eq!(bench.missing(), [(101, 300)]);
    bench.trade_until(400);
    assert!(bench.settle());
    bench = Bench::open(bench.disk.crash(2), LARGE, 400);
    assert_eq!(bench.missing(), [(101, 300)]);
    assert_eq!(bench.store.stored().gaps(Cursor::end_of(Index(300))), []);
    assert_eq!(Bench::open(MemoryDisk::new(4_096), LARGE, 50).missing(), [(1, 50)]);
}

#[test]
fn the_oldest_files_go_at_the_bound_and_are_a_gap() {
    let mut bench = Bench::new(1 << 20);
    bench.trade_until(10_000);
    let sizes = bench.disk.file_names().into_iter().flat_map(|name| bench.disk.file_bytes(name));
    assert!(sizes.map(|bytes| bytes.len()).sum::<usize>() <= 1 << 20);
    assert_eq!(bench.missing(), [(1, 7_168)]);
}

#[test]
fn a_flipped_bit_anywhere_is_told_as_missing_trades() {
    for offset_bytes in (0..1_100 * 392_u64).step_by(9_973).chain(0..280) {
        let mut bench = Bench::new(LARGE);
        bench.trade_until(1_100);
        assert!(bench.settle() && bench.disk.flip_file_bit(FileName::Trades(1), offset_bytes, 3));
        assert_eq!(Bench::open(bench.disk, LARGE, 1_100).missing().len(), 1, "{offset_bytes}");
    }
}

#[test]
fn a_full_disk_loses_nothing_until_the_memory_is_full_too() {
    let mut bench = Bench::new(LARGE);
    bench.trade_until(600);
    bench.disk.set_files_full(true);
    bench.trade_until(3_000);
    assert!(!bench.settle(), "no snapshot may give up the log of these trades");
    bench.disk.set_files_full(false);
    assert!(bench.settle());
    assert_eq!((bench.missing(), bench.store.take_loss()), (vec![], None));
    bench.disk.set_files_full(true);
    let last_lost = 3_000 + WAITING_ROWS_MAX as u64;
    bench.trade_until(last_lost + 5);
    bench.disk.set_files_full(false);
    assert_eq!(bench.missing(), [(3_001, last_lost)]);
    assert!(bench.store.take_loss().is_some());
}

#[test]
fn any_one_failed_call_loses_nothing() {
    // One file is created, four chunks are written, and the file and its name are synced.
    for calls in 0..7 {
        let mut bench = Bench::new(LARGE);
        bench.disk.fail_file_call_after(calls, StoreFaultKind::Full);
        bench.trade_until(1_700);
        assert!(bench.settle() || bench.settle());
        assert_eq!(bench.missing(), [], "{calls}");
    }
}

#[test]
fn busts_outlast_a_start_and_a_reader_skips_what_it_does_not_want() {
    let mut bench = Bench::new(LARGE);
    bench.trade_until(5_000);
    let bust = Trade { index: Index(5_000), nth: 1, is_bust: true, ..trade(7) };
    bench.store.gather(&bust, &mut bench.files, &mut Plain);
    assert!(bench.settle());
    let Bench { store, mut files, .. } = Bench::open(bench.disk.crash(1), LARGE, 5_000);
    let stored = store.stored();
    assert_eq!([7, 8].map(|id| stored.busted_by(TrdMatchId(id))), [Some(Index(5_000)), None]);
    for id in [1, 7, 512, 513, 5_000, 5_001] {
        let found = stored.find(TrdMatchId(id), &mut files, &mut Plain).unwrap();
        assert_eq!(found, (id <= 5_000).then(|| trade(id)));
    }
    let count = |days: [u16; 2], wanted: &Filter| {
        let days = TradingDay(days[0])..=TradingDay(days[1]);
        stored.pieces(Cursor::START).filter(|piece| piece.may_have(&days, wanted)).count()
    };
    let mut wanted = Filter::default();
    assert_eq!([count([0, 9], &wanted), count([2, 2], &wanted)], [10, 3]);
    wanted.add_symbol(SymbolId(1));
    assert_eq!(count([0, 9], &wanted), 3);
    wanted.add_firm(FirmId(4));
    assert_eq!(count([0, 9], &wanted), 0);
}

#[test]
fn trades_are_durable_once_a_snapshot_succeeds_after_a_failed_sync() {
    // The last rows are written, and then the file and its name are synced.
    for (calls, seed) in (0..3).flat_map(|calls| (0..4).map(move |seed| (calls, seed))) {
        let mut bench = Bench::new(LARGE);
        bench.trade_until(700);
        bench.disk.fail_file_call_after(calls, StoreFaultKind::Io);
        assert!(bench.settle() || bench.settle());
        assert_eq!(Bench::open(bench.disk.crash(seed), LARGE, 700).missing(), [], "{calls}");
    }
}

/// Copies to `bench` what it lacks and `giver` has, a chunk or two at a time.
fn fetch(bench: &mut Bench, giver: &mut Bench) {
    loop {
        let given = giver.store.give(&bench.store.wants(), 1, &mut giver.files, &mut Plain);
        if bench.store.take_given(&given.unwrap(), &mut bench.files, &mut Plain).unwrap() == 0 {
            break;
        }
    }
    bench.store.close_inbox(&mut bench.files);
}

#[test]
fn a_gap_is_filled_from_a_store_with_other_chunks_and_stays_filled() {
    let mut giver = Bench::new(LARGE);
    giver.store.packs_deltas = true;
    giver.trade_until(2_000);
    for (had, snapshot) in [(0, 1_900), (100, 300), (700, 1_536), (1_600, 2_000)] {
        let mut bench = Bench::new(LARGE);
        bench.trade_until(had);
        assert!(bench.settle());
        bench = Bench::open(bench.disk.crash(1), LARGE, snapshot);
        bench.trade_until(2_600);
        fetch(&mut bench, &mut giver);
        assert_eq!(bench.missing(), []);
        assert_eq!(Bench::open(bench.disk.crash(2), LARGE, snapshot).missing(), []);
    }
}

#[test]
fn scrubbing_finds_a_damaged_head_or_body_and_a_fetch_repairs_it_for_good() {
    for offset_bytes in [50, 5_000, 250_000] {
        let [mut bench, mut giver] = [LARGE; 2].map(Bench::new);
        bench.trade_until(1_100);
        giver.trade_until(1_100);
        assert!(bench.settle() && bench.disk.flip_file_bit(FileName::Trades(1), offset_bytes, 3));
        let mut place = Cursor::START;
        while bench.store.scrub(&mut place, Index(1_100), &mut bench.files).is_some() {}
        assert!(bench.store.damage.is_some() && bench.store.wants().len() == 1);
        fetch(&mut bench, &mut giver);
        assert_eq!(Bench::open(bench.disk.crash(1), LARGE, 1_100).missing(), []);
    }
}

#[test]
fn a_fetch_ends_at_the_bound_and_the_rest_counts_as_evicted() {
    let mut giver = Bench::new(LARGE);
    giver.trade_until(5_000);
    let mut bench = Bench::open(MemoryDisk::new(4_096), 1 << 20, 5_000);
    assert_eq!(bench.store.stored().evicted(), None);
    fetch(&mut bench, &mut giver);
    bench = Bench::open(bench.disk.crash(1), 1 << 20, 5_000);
    assert!(bench.store.wants().is_empty() && bench.store.stored().evicted().is_some());
    assert_matches!(bench.missing()[..], [(1, 2_000..4_000)]);
}

#[test]
fn unconfirmed_trades_that_were_discarded_are_a_gap_at_the_next_start() {
    let mut bench = Bench::new(1 << 20);
    bench.trade_until(1_100);
    assert!(bench.settle());
    bench.store.discard_after(Index(600), &mut bench.files);
    assert_eq!(Bench::open(bench.disk.crash(1), 1 << 20, 1_100).missing(), [(513, 1_100)]);
}

#[test]
fn a_reader_of_all_kept_trades_passes_over_none_of_today_and_none_that_may_be_fetched() {
    let from = |bench: &Bench, today| {
        [false, true]
            .map(|fetches| bench.store.stored().kept_from(TradingDay(today), fetches).index.0)
    };
    let mut full = Bench::new(1 << 20);
    full.trade_until(10_000);
    assert_eq!([from(&full, 3), from(&full, 4)], [[0, 0], [7_168, 7_168]]);
    let emptied = Bench::open(MemoryDisk::new(4_096), LARGE, 50);
    assert_eq!([from(&emptied, 0), from(&emptied, 1)], [[0, 0], [50, 0]]);
}

#[test]
fn a_deleted_file_is_given_up_whole_and_later_trades_go_to_another() {
    let mut bench = Bench::new(LARGE);
    bench.trade_until(1_100);
    assert!(bench.settle());
    gavel_contract::FileStore::remove(&mut bench.files, FileName::Trades(1)).unwrap();
    bench.store.check(Cursor::START, &mut bench.files);
    assert!(bench.store.damage.is_some() && bench.store.files.is_empty());
    bench.trade_until(1_200);
    assert!(bench.settle());
    assert_eq!(bench.missing(), [(1, 1_100)]);
}

#[test]
fn the_repair_of_a_full_store_costs_no_trade_and_eviction_brings_no_damage_back() {
    const BOUND: u64 = 1 << 20;
    let grow = |bench: &mut Bench, chunks: usize| {
        for _ in 0..chunks {
            bench.trade_until(bench.last + 50);
            assert!(bench.settle());
        }
    };
    for (damaged_files, offset_bytes) in [(1, 50), (1, 5_000), (99, 5_000), (99, 30_000)] {
        let [mut bench, mut giver] = [BOUND; 2].map(Bench::new);
        grow(&mut bench, 80);
        grow(&mut giver, 80);
        for number in bench.store.files.keys().take(damaged_files) {
            bench.disk.flip_file_bit(FileName::Trades(*number), offset_bytes, 3);
        }
        let mut place = Cursor::START;
        while bench.store.scrub(&mut place, Index(bench.last), &mut bench.files).is_some() {}
        assert!(bench.store.damage.is_some() && bench.store.stored().evicted().is_some());
        fetch(&mut bench, &mut giver);
        assert_eq!(bench.missing(), giver.missing());
        for seed in 0..6 {
            let missing = bench.missing();
            bench = Bench::open(bench.disk.crash(seed), BOUND, bench.last);
            assert_eq!((missing.len(), bench.store.take_loss()), (1, None));
            assert_eq!(bench.missing(), missing);
            grow(&mut bench, 1);
        }
    }
}
