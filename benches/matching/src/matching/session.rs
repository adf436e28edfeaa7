//! Runs a workload through the session layer, in a venue with or without firms.
//!
//! The difference between the two is the cost of checking each order's account against its key.

use super::records::Maker;
use super::{BLOCK, How, Prepared, Run, Running, SESSION, Sink};
use anyhow::{Result, ensure};
use gavel_book::Book;
use gavel_contract::{BookPlan, Machine, OrderMachine, SessionPlan};
use gavel_session::Sessioned;
use gavel_session::reference_data::Draft;
use gavel_types::{
    Account, Command, EstablishSession, FirmEntry, FirmId, KeyEntry, KeyRole, NegotiateSession,
    SeqNo, SessionSlot, SessionUuid, SettingsEntry,
};
use zerocopy::TryFromBytes;

/// The id of the session's key, and also of that key's firm.
const KEY: u32 = 1;
const SESSIONS: SessionPlan = SessionPlan {
    sessions_max: 1,
    connections_max: 1,
    keepalive_min_ms: 1,
    keepalive_max_ms: 1,
    establish_timeout_ms: 1,
    cod_window_max_ms: 1,
    idle_expiry_ms: 0,
    throttle_per_s: 0,
    throttle_burst: 0,
    needs_credentials: false,
};
const FIRMS: u32 = 1_000;
/// How many accounts each of the other firms has. The session's firm owns the workload's accounts.
const ACCOUNTS_EACH: u32 = 100;

/// Runs a workload once, untimed.
///
/// # Errors
/// If the firms are refused, or the book's reports are inconsistent.
pub fn run_in_session(
    prepared: &Prepared,
    plan: &BookPlan,
    (how, has_firms): (How, bool),
    sink: impl Sink,
) -> Result<Run> {
    let plan = BookPlan { accounts_max: 2 * FIRMS * ACCOUNTS_EACH, ..plan.clone() };
    let machine = Sessioned::new(&SESSIONS, Book::new(&plan));
    let maker = Maker::new(how.by_handle, how.checks);
    let records = Vec::with_capacity(BLOCK);
    let mut running = Running { machine, maker, how, sink, clock: || 0, records };
    let none = SessionSlot::NONE;
    let seq = SeqNo(0);
    let key_id = KEY.into();
    let uuid = SessionUuid([1; 16]);
    let negotiate = NegotiateSession { uuid, key_id, role: KeyRole::Admin, ..zeroed() };
    let establish = EstablishSession { uuid, key_id, role: KeyRole::Admin, ..zeroed() };
    for command in
        [Command::negotiate(none, seq, &negotiate), Command::establish(none, seq, &establish)]
    {
        running.machine.apply_whole(&running.maker.stamped(command), &mut running.sink);
    }
    running.machine.apply_whole(&running.maker.opening(), &mut running.sink);
    if has_firms {
        for command in firms(prepared.uid_max().into()).commands(1, None, b"") {
            running.machine.apply_whole(&running.maker.stamped(command), &mut running.sink);
        }
        let receipt = running.machine.reference_data().receipt();
        ensure!(receipt.is_some_and(|it| it.outcome.is_ok()), "the firms are refused: {receipt:?}");
    }
    running.whole(&prepared.steps);
    let live = running.machine.machine().live_orders(SESSION);
    running.ended_with(live, 0)
}

fn firms(uid_max: u32) -> Draft {
    let mut draft = Draft::default();
    for id in 1..=FIRMS {
        let last = uid_max + (id - 1) * ACCOUNTS_EACH;
        let first = if id == KEY { 1 } else { last - ACCOUNTS_EACH + 1 };
        let accounts: Vec<Account> = (first..=last).map(Account).collect();
        draft.firm(FirmId(id), &FirmEntry { default_account: accounts[0], ..zeroed() });
        draft.accounts(FirmId(id), &accounts);
    }
    draft.key(KEY.into(), &KeyEntry { firm: FirmId(KEY), role: KeyRole::Trade, ..zeroed() }, "");
    draft.settings(&SettingsEntry::default());
    draft
}

fn zeroed<T: TryFromBytes>() -> T {
    T::try_read_from_bytes(&vec![0; size_of::<T>()]).expect("every field may be 0")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::matching::{Count, Expecting, plan};
    use crate::workload::{Shape, generate};

    #[test]
    fn firms_change_no_trade() {
        let prepared = Prepared::new(&generate(Shape::W2, 1, 5_000)).unwrap();
        let plan = plan(&prepared, prepared.orders_max(), false);
        let how = How {
            by_handle: false,
            expecting: Expecting::Always,
            ahead: 32,
            checks: false,
            funded: 0,
        };
        for has_firms in [false, true] {
            let run = run_in_session(&prepared, &plan, (how, has_firms), Count::default());
            assert_eq!(run.unwrap().ending, prepared.ending);
        }
    }
}
