//! The owners of orders that move between two venues.

use super::Venue;
use crate::{Owners, VenueState};
use gavel_types::Account;

/// A venue with these firms, each with one account, and with a FIX session of the firm `user`.
fn venue(firms: &[(&str, u32)], user: &str, more: &str) -> VenueState {
    let mut venue = Venue::founded("", "");
    for (name, account) in firms {
        venue.apply(&format!("[[firm]]\nname = '{name}'\naccounts = [{account}]")).unwrap();
    }
    let session = format!("[[fix_session]]\nname = 'A'\nfirm = '{user}'\ncertificate = 'c'");
    venue.apply(&format!("{session}\n{more}")).unwrap();
    venue.in_force()
}

#[test]
fn a_fix_order_moves_only_to_its_own_firm_and_to_a_session_that_can_log_on() {
    let source = venue(&[("a", 101)], "a", "");
    let owners = Owners([(Account(101), source.fix.keys().next().copied())].into());
    let sent = owners.settings(&source);
    assert!(sent.contains("firm a"), "{sent:?}");
    owners.check(&source, |name| sent.contains(name)).unwrap();
    for (target, words) in [
        (venue(&[("a", 102), ("b", 101)], "a", ""), "belongs to firm b"),
        (venue(&[("b", 201), ("a", 101)], "a", ""), "does not exist"),
        (venue(&[("b", 201), ("a", 101)], "b", ""), "is another firm's"),
        (venue(&[("a", 101)], "a", "disabled = true"), "is disabled"),
    ] {
        let refusal = owners.check(&target, |name| sent.contains(name)).unwrap_err();
        assert!(refusal.detail.contains(words), "{refusal}");
    }
}
