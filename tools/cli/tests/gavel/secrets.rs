//! No command prints a secret that it is given by mistake, as the wrong file or in place of a
//! file's name.

use crate::fix::certify;
use crate::gavel;
use crate::venue::Venue;
use std::fs;

const HEX: &str = "9c1f7be04a52d83e6b17c90fa4e25d38b6071ce9f2a48d53e7b01c6a9f34d582";
const BASE64: &str = "q3Zr+8kLm/Tx0aPe9Wc+u1HyN/s4BdGi7Fo2VjXn5E0=";

/// Command lines that read the file X.
const READERS: [&str; 19] = [
    "venue apply X --admin data",
    "venue key add k --public-key X --admin data",
    "node config validate X --admin data",
    "status --admin data --token-file X",
    "status --admin https://127.0.0.1:1 --ca X",
    "status --admin https://127.0.0.1:1 --ca ca.pem --cert X --key X",
    "fix add A --password-file X --admin data",
    "fix hash-password X",
    "fix serve --check --config X",
    "node --check --config X",
    "node --check --topology X",
    "directory serve --check --config X",
    "directory symbols map --endpoints 127.0.0.1:1 --cacert X",
    "lab cases X",
    "lab replay X",
    "node --check --config keys.toml",
    "node --check --config tokens.toml",
    "fix serve --check --config gateway-key.toml",
    "fix serve --check --config gateway-tls.toml",
];

/// Runs each of `READERS` with `name` for X, and checks that none prints a part of `secret`.
fn check(venue: &Venue, name: &str, secret: &str) {
    for (file, text) in [
        ("keys.toml", "[sessions]\nkeys = '''X'''"),
        ("tokens.toml", "[[admin.users]]\nname = 'a'\nrole = 'admin'\ntoken_file = '''X'''"),
        ("gateway-key.toml", "key = '''X'''"),
        ("gateway-tls.toml", "tls_cert = 'ca.pem'\ntls_key = '''X'''"),
    ] {
        fs::write(venue.path(file), text.replace('X', name)).unwrap();
    }
    let lines = secret.lines().filter(|it| !it.starts_with("-----"));
    let parts: Vec<_> = lines.flat_map(|it| it.as_bytes().as_chunks::<12>().0).collect();
    // A secret's hex digits look like a public key, so `--public-key` may repeat them.
    let readers = READERS.into_iter().filter(|it| name != HEX || !it.contains("--public-key"));
    let leaks = readers.filter_map(|line| {
        let words: Vec<_> = line.split(' ').map(|it| if it == "X" { name } else { it }).collect();
        let ended = gavel(&venue.path(""), &words);
        let said = [ended.stdout, ended.stderr].concat();
        let is_leak = said.array_windows().any(|it| parts.contains(&it));
        is_leak.then(|| format!("{line}: {}", String::from_utf8_lossy(&said)))
    });
    assert_eq!(leaks.collect::<String>(), "");
}

#[test]
fn no_reader_repeats_a_secret_that_it_is_given_by_mistake() {
    let venue = Venue::new();
    let _node = venue.node("data");
    let key = certify(&venue, "ca").key_pem;
    for secret in [HEX, &HEX[..16], BASE64, &key] {
        fs::write(venue.path("secret"), secret).unwrap();
        check(&venue, "secret", secret);
    }
    fs::write(venue.path("secret"), "correct horse battery").unwrap();
    venue.refuses(2, "venue apply secret --admin data", "no column of that title");
}

#[test]
fn no_reader_repeats_a_secret_that_stands_in_place_of_its_file() {
    let venue = Venue::new();
    let _node = venue.node("data");
    certify(&venue, "ca");
    [HEX, BASE64].into_iter().for_each(|secret| check(&venue, secret, secret));
}
