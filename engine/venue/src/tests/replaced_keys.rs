//! Tests that an outdated key file cannot make a replaced public key valid again.

use super::*;
use crate::ClientKey;
use gavel_types::KeyRole;

/// A key file's entry with this id. Its public key is the byte `public`, repeated 32 times.
fn entry(id: u8, public: u8) -> String {
    key(public, "a").replace(&format!("id = {public}"), &format!("id = {id}"))
}

fn is_valid(venue: &Venue, public: u8) -> bool {
    venue.in_force().valid_keys().any(|it| it.key.public_key == [public; 32])
}

#[test]
fn no_three_edits_of_another_nodes_file_bring_a_replaced_key_back() {
    let admin = |it: String| it + "role = 'admin'\n";
    let own = entry(1, 1);
    let other = entry(5, 1);
    let files = [own.clone(), admin(own), other.clone(), admin(other), entry(1, 7), String::new()];
    for (nth, has_new_disk) in (0..files.len().pow(3)).zip([false, true, false].iter().cycle()) {
        let mut venue = Venue::founded(WITH_KEYS, &files[0]);
        let standbys = if *has_new_disk { Seed::default() } else { venue.last.clone() };
        venue.reload(&entry(1, 9), true);
        venue.last = standbys;
        let edits = [0, 1, 2].map(|place| &files[nth / files.len().pow(place) % files.len()]);
        for (step, file) in edits.iter().enumerate() {
            venue.reload(file, step > 0 || nth % 2 == 0);
            assert!(!is_valid(&venue, 1), "{edits:?}");
            let is_admin = |it: &ClientKey| it.key.identity.role == KeyRole::Admin;
            assert!(!venue.in_force().valid_keys().any(is_admin), "{edits:?}");
        }
    }
}

#[test]
fn only_a_reload_of_the_file_that_replaced_a_key_brings_it_back() {
    for is_fresh in [false, true] {
        let mut venue = Venue::founded(WITH_KEYS, &entry(1, 1));
        venue.reload(&entry(1, 9), true);
        let added = format!("[[key]]\nname = 'b'\npublic_key = '{}'\n", "01".repeat(32));
        assert!(venue.apply(&added).unwrap_err().contains("was replaced as key 1"));
        let ignored = venue.reload(&entry(1, 1), is_fresh).ignored;
        assert_eq!((is_valid(&venue, 1), is_valid(&venue, 9)), (is_fresh, !is_fresh));
        let why = "Key a of the file is ignored: its public key was replaced as key 1.";
        assert_eq!(ignored, Vec::from_iter((!is_fresh).then_some(why)));
    }
}

fn needs_tls(venue: &Venue) -> Vec<bool> {
    venue.in_force().valid_keys().map(|it| it.needs_tls).collect()
}

#[test]
fn only_the_keys_of_a_log_from_before_the_reference_data_keep_plain_text() {
    for (since, is_new) in [(Nanos(0), true), (NOON, false)] {
        let mut venue = Venue::started(WITH_KEYS);
        let keys = parse_keys("keys.toml", &entry(1, 1), |_| true).unwrap();
        let seed = Seed::new(&venue.settings, &keys);
        let state = (&venue.in_force(), &venue.last);
        let planned = seed.plan(state, (&keys, false), since, venue.context());
        venue.commit(&planned.unwrap().plan);
        assert_eq!(needs_tls(&venue), [is_new]);
    }
}

#[test]
fn a_public_key_that_replaces_another_does_not_inherit_its_plain_text() {
    let mut venue = Venue::founded(WITH_KEYS, &entry(1, 1));
    assert_eq!(needs_tls(&venue), [false]);
    venue.reload(&entry(1, 9), true);
    assert_eq!(needs_tls(&venue), [true]);
}
