//! Puts a member's faults into the words of the status documents.

use gavel_api::model::FailedDuty;
use gavel_replication::{DutyFault, DutyFaults};
use gavel_venue::snake_case;

pub(crate) fn failed_duties(faults: DutyFaults) -> Vec<FailedDuty> {
    faults.iter().map(describe).collect()
}

fn describe(fault: DutyFault) -> FailedDuty {
    let (duty, cause) = match fault {
        DutyFault::DiskFull => (FailedDuty::STORE, "its disk is full"),
        DutyFault::StorageStalled => {
            (FailedDuty::STORE, "it has stopped storing its log or its votes")
        }
        DutyFault::TileStalled => ("apply", "one of its hot threads does not run"),
        DutyFault::ClockOff => ("clock", "its clock is too far from the other members'"),
        DutyFault::OrderLinkDown => {
            ("orders", "its order address is gone, or its interface is down or has no carrier")
        }
        DutyFault::OrdersUnreachable => {
            ("orders", "the other members cannot connect to its order address")
        }
        DutyFault::NoLease => (
            "lease",
            "it can answer no client, because the voters answer it after its lease has ended",
        ),
        DutyFault::ShadowStalled => ("shadow", "its shadow hangs or has stopped"),
        DutyFault::FeedDown => ("feed", "a channel of its feed has no line that can send"),
    };
    FailedDuty { duty: duty.into(), code: snake_case(&fault), cause: cause.into() }
}
