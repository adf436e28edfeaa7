//! What exports learn of an order from its session's stored reports.

use super::recovery::{churn, small};
use crate::drop_copy::{ReportsFrom, Stored};
use crate::{Lookup, Report};
use gavel_types::Side;

#[test]
fn each_fill_has_the_identity_of_its_time_even_if_the_orders_entry_is_lost() {
    let mut rig = small(4_000);
    rig.order("D|11=first|1=7|55=AMZN|54=5|38=5|40=2|44=10|528=A");
    (0..60).for_each(|_| churn(&mut rig, 5));
    rig.node.other(Side::Buy, 1, 1_000);
    churn(&mut rig, 5);
    rig.order("G|11=second|41=first|55=AMZN|54=6|38=6|40=2|44=10");
    (0..3).for_each(|_| churn(&mut rig, 5));
    rig.node.other(Side::Buy, 1, 1_000);
    let numbered = (1..).zip(rig.node.reports[0].clone());
    let all =
        Vec::from_iter(numbered.map(|(number, (stamp, report))| Stored { number, stamp, report }));
    let fills = Vec::from_iter(all.iter().filter(|it| matches!(it.report, Report::Trade(..))));
    let first = Some("first 7 A SESH");
    let second = Some("second 7 A SSEX");
    let after = fills[1].number as usize;
    for (lost, expected) in [(0, [first, second]), (50, [first, second]), (after, [None; 2])] {
        let read = |from| {
            let is_wanted = |it: &Stored| match from {
                ReportsFrom::Number(number) => it.number >= number,
                ReportsFrom::After(index) => it.stamp.index.0 > index,
            };
            let page = all[lost..].chunks(7).find(|page| page.iter().any(is_wanted));
            Ok::<_, ()>(page.unwrap_or_default().to_vec())
        };
        let mut lookup = Lookup::default();
        for nth in [0, 1, 1, 0, 1] {
            let fill = (fills[nth].stamp.index, fills[nth].report.execution().unwrap().1);
            let found = lookup.find(fill, read).unwrap();
            let texts = found
                .map(|it| [&it.cl_ord_id, &it.account, &it.capacity, it.short_sale()].join(" "));
            assert_eq!(texts.as_deref(), expected[nth], "{lost} reports are lost");
        }
    }
}
