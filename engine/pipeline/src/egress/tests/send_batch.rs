//! Tests of batched sends: clients get what they would get from sends of their own.

use super::*;

/// A bench whose sockets have no room, and half of whose clients read receive times.
fn established() -> Bench {
    let mut bench = Bench::new(&small());
    for session in 0..SESSIONS {
        bench.establish_reading(session, Reads::OrdersAndMoney, session < SESSIONS / 2);
    }
    bench.settle();
    bench.wire.0.lock().unwrap().fill(Socket::default());
    bench
}

fn sockets(bench: &Bench) -> Vec<Socket> {
    bench.wire.0.lock().unwrap().clone()
}

#[test]
fn answers_leave_in_one_batch_in_the_order_of_the_log() {
    let mut bench = established();
    [2, 0, 3, 1].into_iter().for_each(|session| bench.tell(session, 3));
    bench.settle();
    let sends: Vec<_> = sockets(&bench).iter().map(|it| (it.last_send, it.batched_sends)).collect();
    assert_eq!(sends, [(2, 1), (4, 1), (1, 1), (3, 1)]);
}

#[test]
fn sockets_that_take_parts_of_a_batch_get_the_same_bytes_as_without_batches() {
    for seed in 0..50 {
        let mut random = Random::new(seed);
        let mut batched = established();
        let mut single = established();
        let socket = Socket { room: usize::MAX / 2, refuses_batches: true, ..Socket::default() };
        single.wire.0.lock().unwrap().fill(socket);
        for _ in 0..20 {
            for session in 0..SESSIONS {
                let count = random.below(4) as u64;
                batched.tell(session, count);
                batched.give_room(session, random.below(1_000));
                single.tell(session, count);
            }
            batched.cycle();
            single.cycle();
        }
        batched.settle();
        single.settle();
        for (batched, single) in sockets(&batched).into_iter().zip(sockets(&single)) {
            assert!(batched.batched_sends > 0 && single.batched_sends == 0, "seed {seed}");
            assert!(batched.bytes == single.bytes, "seed {seed}");
        }
    }
}
