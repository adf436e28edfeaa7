//! When the gateway is due, and when silence ends a connection.

use super::*;
use gavel_contract::NEVER;

/// The silence that the keep-alive interval of [`Bench::client`] allows (ns).
const SILENCE_NS: u64 = 120_000_000_000;

impl Bench {
    fn due_at(&mut self) -> Nanos {
        self.gateway.due_at(self.now)
    }

    /// Runs the gateway whenever it is due before `end`, and returns the kinds of its commands.
    fn run_until(&mut self, end: Nanos) -> Vec<u8> {
        let mut kinds = Vec::new();
        while self.due_at() < end {
            self.now = self.now.max(self.due_at());
            kinds.extend(self.round(1).iter().map(|command| command.kind));
        }
        self.now = end;
        kinds
    }
}

#[test]
fn after_a_request_only_a_timeout_makes_the_gateway_due() {
    let mut bench = Bench::paced();
    assert_eq!(bench.due_at(), NEVER);
    let conn = bench.client(0);
    assert_eq!(bench.run_until(Nanos(SILENCE_NS / 2)), []);
    bench.ask(conn);
    assert_eq!(bench.due_at(), AT_ONCE);
    assert_eq!(bench.round(1).len(), 1);
    assert!(bench.due_at() > bench.now);
    let last = bench.now.0 + SILENCE_NS;
    assert_eq!(bench.run_until(Nanos(last + 1)), []);
    assert_eq!(bench.run_until(Nanos(last + 2)), [CommandKind::Disconnect.code()]);
}

#[test]
fn an_operators_disconnect_and_a_change_of_keys_make_the_gateway_due() {
    for end in [Gateway::disconnect, |gateway: &mut Gateway<Net>, _| gateway.require_keys(true)] {
        let mut bench = Bench::paced();
        let conn = bench.client(0);
        end(&mut bench.gateway, conn);
        assert_eq!(bench.run_until(bench.now), [CommandKind::Disconnect.code()]);
    }
}

#[test]
fn a_logon_does_not_time_out_for_its_wait_in_the_queue() {
    let mut bench = Bench::paced();
    let timeout_ns = u64::from(bench.gateway.limits.establish_timeout_ms) * 1_000_000;
    let conn = bench.net.connect(0);
    bench.net.set_cutoff(Some(Nanos(0)));
    bench.net.negotiate(conn, 0);
    assert_eq!(bench.round(1), []);
    bench.now.0 += timeout_ns - 1;
    bench.net.set_cutoff(None);
    assert_eq!(bench.round(1).len(), 1);
    bench.events.push(FromEgress::Negotiated { conn, accepted: true });
    let mut is_closed_after = |wait_ns| {
        bench.run_until(Nanos(bench.now.0 + wait_ns));
        core::iter::from_fn(|| bench.requests.pop()).any(|it| matches!(it, ToEgress::Close { .. }))
    };
    assert!(!is_closed_after(timeout_ns / 2));
    assert!(is_closed_after(timeout_ns));
}
