//! A few seeds of the directory's profiles.

use crate::run_until_seen;

#[test]
fn histories_are_linearizable_and_watches_complete() {
    let wanted = ["a snapshot is installed", "a call is repeated", "a watch is compacted"];
    run_until_seen("directory", 8, &wanted, |outcome| assert!(outcome.answers > 0));
}

#[test]
fn register_histories_have_a_valid_order() {
    run_until_seen("directory-registers", 4, &["a call is repeated"], |it| {
        assert!(it.answers > 100)
    });
}
