//! Funded fills for clients of every schema, and transfers that wait for their commit.

use super::*;
use gavel_link::announced;
use gavel_types::*;
use std::assert_matches;

const SLOT: SessionSlot = SessionSlot(0);
const ACK: (u16, u16) = (6, 2);
const TRANSFER: (u16, u16) = (152, 4);

impl Bench {
    fn tell_parts(&mut self, parts: &[Report]) {
        let stamp = self.stamp();
        let number = ReportNo(self.next[0]);
        self.next[0] += 1;
        for part in parts.iter().map(|it| Report { stamp, number, ..*it }) {
            self.store.gather(&part, &mut self.files, &mut Plain);
            self.reports.push(part);
        }
        self.settle();
    }

    fn tell_transfer(&mut self) {
        let asked = Transfer::new(TransferKind::Withdraw, "w", Account(1), 1, &Asset::default());
        let body = TransferReport::of(&asked, TransferResult::Done, false);
        let report = Report::transfer(self.stamp(), SLOT, &body);
        self.tell_parts(&[report]);
    }

    /// Takes the template and the version of each frame that session 0 is sent.
    fn heads(&mut self) -> Vec<(u16, u16)> {
        self.settle();
        let bytes = std::mem::take(&mut self.wire.0.lock().unwrap()[0].bytes);
        let mut rest = &bytes[..];
        let mut heads = Vec::new();
        while let Some(frame) = split_server(rest).unwrap() {
            decode(&frame).unwrap();
            heads.push((frame.template, frame.version));
            rest = &rest[frame.whole_bytes..];
        }
        heads
    }

    /// Makes egress that of a leader whose log is all held. Returns what commits up to an index.
    fn join_cluster(&mut self) -> impl FnMut(u64) + use<> {
        let (mut writer, commit) = watermark(LogPosition::default());
        let (mut grant, lease) = gavel_link::lease();
        grant.hold_until(Nanos(1 << 60));
        self.egress.links.speaker = Some(SpeakerLinks {
            standing: announced(ring(1)).1,
            runs: announced(ring(1)).1,
            lease,
            commit,
            held: watermark(LogPosition { generation: 0, index: Index(1 << 20) }).1,
            by_memory: gavel_link::counter().1,
            needs_disk: gavel_link::flag().0,
        });
        move |index| writer.raise(LogPosition { generation: 0, index: Index(index) })
    }
}

#[test]
fn a_transfer_waits_for_its_commit_under_any_rule_and_holds_up_nothing_else() {
    for rule in [AckRule::Local, AckRule::Held] {
        let mut bench = Bench::new(&small());
        let mut commit = bench.join_cluster();
        bench.requests.push(ToEgress::Requires { conn: conn_of(0), rule });
        bench.establish_with(0, Reads::OrdersAndMoney);
        bench.establish(1);
        bench.tell(0, 1);
        assert_eq!(bench.heads().len(), 2);
        bench.tell_transfer();
        let first = bench.index;
        bench.tell_transfer();
        bench.tell(1, 1);
        commit(first - 1);
        assert_eq!((bench.heads(), bench.got(1).len()), (vec![], 2), "{rule:?}");
        bench.ask(0, 2, 1);
        bench.settle();
        assert_matches!(bench.got(0)[..], [Got::Reject { .. }]);
        for index in [first, bench.index] {
            commit(index);
            assert_eq!(bench.heads(), [TRANSFER], "{rule:?}");
        }
        bench.tell(0, 1);
        assert_eq!(bench.heads().len(), 1, "the connection's own rule holds again");
    }
}

#[test]
fn an_uncommitted_transfer_is_not_retransmitted_after_a_reconnect_or_a_failover() {
    for live_from in [Index(0), leadership::NOTHING] {
        let mut bench = Bench::new(&small());
        let mut commit = bench.join_cluster();
        bench.egress.live_from = live_from;
        bench.tell_transfer();
        bench.egress.live_from = Index(0);
        bench.establish_with(0, Reads::OrdersAndMoney);
        bench.ask(0, 1, 1);
        assert_eq!(bench.heads(), []);
        commit(bench.index - 1);
        let heads = bench.heads();
        assert!(heads[0] == ACK && heads.contains(&TRANSFER), "{heads:?}");
    }
}

#[test]
fn every_schema_gets_funded_fills_and_busts_live_and_from_the_window_and_the_store() {
    const COUNT: usize = 1_000;
    let told = [[(111, 2), (119, 2)], [(111, 2), (127, 3)], [(155, 4), (156, 4)]];
    for version in 2..=4 {
        let mut bench = Bench::new(&small());
        let stamp = bench.stamp();
        let exec_id = ExecId(1);
        let trd_match_id = TrdMatchId(1);
        let new = report(stamp, SLOT, 1);
        let Ok(ReportBody::New(ExecNew { order, .. })) = new.parse() else { panic!("{new:?}") };
        let OrderState { order_id, cl_ord_id, symbol, side, price: last_px, qty: last_qty, .. } =
            *order;
        let order = OrderState { detail: b'Y', ..*order };
        let account = Account(1);
        let fill = ExecTrade { order, exec_id, last_px, last_qty, trd_match_id };
        let bust = ExecBust {
            order_id,
            cl_ord_id,
            exec_id,
            exec_ref_id: exec_id,
            trd_match_id,
            last_px,
            last_qty,
            symbol,
            account,
            side,
            reserved: [0; 7],
        };
        let moved = TradeFunds::default().settlement(side, account, [Asset::default(); 2]);
        bench.establish_with(0, Reads::of(version));
        bench.heads();
        for _ in 0..COUNT {
            bench.tell_parts(&moved.parts(Report::exec_trade(stamp, SLOT, &fill)));
            bench.tell_parts(&moved.parts(Report::exec_bust(stamp, SLOT, &bust)));
        }
        let expected = told[usize::from(version - 2)].repeat(COUNT);
        assert!(bench.heads() == expected, "version {version}");
        assert_eq!(bench.egress.counts.fills, COUNT as u64);
        assert!(bench.egress.windows.oldest(SLOT) > ReportNo(2));
        for count in [2, 2 * COUNT] {
            bench.ask(0, bench.next[0] - count as u64, count as u64);
            assert!(bench.heads()[1..=count] == expected[..count], "version {version}");
        }
    }
}

#[test]
fn a_stand_in_that_is_longer_than_its_notice_is_retransmitted() {
    let mut bench = Bench::new(&small());
    let end = InstrumentsEnd { request_id: 1, count: 0 };
    let report = Report::instruments_end(bench.stamp(), SLOT, &end);
    bench.tell_parts(&[report]);
    bench.establish(0);
    bench.ask(0, 1, 1);
    assert!(bench.heads().contains(&(119, 2)));
}
