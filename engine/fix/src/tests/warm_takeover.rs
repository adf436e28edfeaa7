//! Takeovers by a gateway that has followed the session's stored reports.

use super::Rig;
use crate::driver::Kept;
use crate::drop_copy::Stored;
use crate::{Close, Version};
use gavel_contract::BookPlan;
use gavel_types::ReportNo;

fn with_orders(count: usize) -> (Rig, Kept) {
    let mut rig = Rig::unchecked(Version::Fix44);
    for nth in 0..count {
        rig.order(&format!("D|11=A{nth}|1=7|55=AMZN|54=1|38=5|40=2|44=9|59=1"));
    }
    let kept = Kept::new(rig.config.clone());
    (rig, kept)
}

/// Follows the session to its end, at a node that has the reports from number `oldest` on.
fn follow(kept: &mut Kept, rig: &Rig, oldest: u64) {
    let reports = &rig.node.reports[0];
    let stored = |number: u64| {
        let (stamp, report) = reports[number as usize - 1];
        Stored { number, stamp, report }
    };
    let end = reports.len() as u64 + 1;
    loop {
        let from = kept.wanted(ReportNo(end));
        let page: Vec<_> = (from.max(oldest)..end).take(100).map(stored).collect();
        if !kept.follow(from, &page, &rig.node.instruments) {
            return;
        }
    }
}

fn take_over(rig: &mut Rig, kept: Kept) {
    rig.kill_gateway();
    rig.session = kept.resume(rig.config.clone()).0;
    rig.delivered = 0;
    rig.logon("");
}

#[test]
fn a_followed_session_cancels_after_a_few_reports_even_if_a_checkpoint_is_due() {
    let (mut rig, mut kept) = with_orders(2_500);
    follow(&mut kept, &rig, 1);
    rig.node.time.0 += 601 * crate::SECOND_NS;
    take_over(&mut rig, kept);
    rig.expect("35=A|34=2502");
    rig.order("F|11=B|41=A0|55=AMZN|54=1").expect("150=4|41=A0|1=7");
    assert!(rig.delivered < 10, "{}", rig.delivered);
}

#[test]
fn following_at_a_node_that_lacks_reports_costs_the_firm_nothing() {
    let (mut rig, mut kept) = with_orders(3);
    follow(&mut kept, &rig, 5);
    take_over(&mut rig, kept);
    rig.expect("35=A|34=5");
    rig.expect_nothing();
}

#[test]
fn a_follower_notices_that_the_reports_are_of_another_history() {
    let (mut rig, mut kept) = with_orders(1);
    let image = rig.node.index;
    rig.send("0").kill_gateway();
    follow(&mut kept, &rig, 1);
    rig.pass(1_000);
    rig.node.roll_back(image, BookPlan::for_orders(8_192));
    rig.node.start();
    rig.node.other(gavel_types::Side::Sell, 1, 900);
    follow(&mut kept, &rig, 1);
    take_over(&mut rig, kept);
    assert_eq!(rig.closed, Some(Close::RolledBack));
}
