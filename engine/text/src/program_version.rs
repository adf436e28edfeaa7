//! The version that a program reports, such as `0.5.0-dev+6bcd85a5`.
//!
//! Only a program's `main` knows the commit, so that a new commit rebuilds no library.

use std::sync::OnceLock;

const PACKAGE_VERSION: &str = env!("CARGO_PKG_VERSION");

static WITH_COMMIT: OnceLock<String> = OnceLock::new();

/// Adds the commit to the version. It is empty in a build outside a git checkout.
pub fn set_commit(commit: &str) {
    if !commit.is_empty() {
        WITH_COMMIT.get_or_init(|| format!("{PACKAGE_VERSION}+{commit}"));
    }
}

/// The version of this program, with its commit if that is known.
pub fn version() -> &'static str {
    WITH_COMMIT.get().map_or(PACKAGE_VERSION, String::as_str)
}
