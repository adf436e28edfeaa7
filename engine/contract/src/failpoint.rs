//! Places at which a test can have a real node's machine panic or hang, as a bug would. They exist
//! only with the feature `failpoints`.
//!
//! The environment variable `GAVEL_FAILPOINT_FILE` names a file with one line, such as
//! `replace panics 2 40`: the failpoint, `panics` or `hangs`, the instrument's id or 0 for none,
//! and the first record that is affected.

use crate::ApplyProbe;

/// Does nothing in a build that serves.
#[cfg(not(feature = "failpoints"))]
#[inline]
pub fn failpoint(_: Option<&ApplyProbe>, _: &str) {}

/// Panics or hangs if the file names this failpoint, and what the machine works on.
///
/// # Panics
/// If the file says so.
#[cfg(feature = "failpoints")]
pub fn failpoint(probe: Option<&ApplyProbe>, name: &str) {
    extern crate std;
    static FILE: std::sync::LazyLock<Option<std::ffi::OsString>> =
        std::sync::LazyLock::new(|| std::env::var_os("GAVEL_FAILPOINT_FILE"));
    let Some((probe, file)) = probe.zip(FILE.as_ref()) else { return };
    let line = std::fs::read_to_string(file).unwrap_or_default();
    let words: alloc::vec::Vec<&str> = line.split(' ').collect();
    let [named, how, symbol, first] = words[..] else { return };
    let at = probe.read();
    let is_hit = named == name
        && symbol.parse() == Ok(at.symbol.unwrap_or_default().0)
        && first.parse().is_ok_and(|first: u64| first <= at.record.index.0);
    if is_hit {
        assert!(how == "hangs", "the failpoint {name} is hit");
        loop {
            std::thread::park();
        }
    }
}
