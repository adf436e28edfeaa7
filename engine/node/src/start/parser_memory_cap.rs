//! Bounds the memory used to parse a file, so that no file can make a node run out of memory.
//!
//! A TOML parser takes up to some hundred times the size of its text. The cost is estimated from
//! the text's punctuation, before it is parsed.
//!
//! Invariants: the resource check at startup includes this budget (resource_checks.rs).
//! Limits: a reloaded file may cost [`BASE_BYTES`] plus twice the cost of the startup files.

use gavel_config::ConfigError;
use gavel_io::resource_limits::Confines;
use std::sync::OnceLock;

const BASE_BYTES: u64 = 64 << 20;

/// Estimated parser memory per byte of text, per token, per value, and per table or list. The
/// estimates err on the high side.
const PER_BYTE: u64 = 32;
const PER_TOKEN: u64 = 100;
const PER_VALUE: u64 = 300;
const PER_TABLE: u64 = 2_000;
/// Estimated bytes of parser memory for one entry in the clients' key file.
const PER_KEY: u64 = 14 << 10;

/// The most memory that parsing one file may take. Unset until the startup files have been read.
static BUDGET_BYTES: OnceLock<u64> = OnceLock::new();

fn cost_bytes(text: &str) -> u64 {
    let cost = |byte: u8| match byte {
        b',' | b'=' | b'\n' => PER_BYTE + PER_VALUE,
        b'[' | b'{' | b'.' => PER_BYTE + PER_TABLE,
        _ if byte.is_ascii_alphanumeric() => PER_BYTE,
        _ => PER_BYTE + PER_TOKEN,
    };
    text.bytes().map(cost).sum()
}

/// Sets the budget once, at startup, and returns it.
pub(crate) fn set(configuration: &str, keys: usize) -> u64 {
    let own = cost_bytes(configuration) + keys as u64 * PER_KEY;
    *BUDGET_BYTES.get_or_init(|| BASE_BYTES + 2 * own)
}

/// The size of the longest file that could fit the budget.
pub(crate) fn file_bytes_max() -> usize {
    let most = BUDGET_BYTES.get().map_or(usize::MAX, |budget| (budget / PER_BYTE) as usize);
    most.min(gavel_text::FILE_BYTES_MAX)
}

/// Refuses a text that would take too much memory to parse.
pub(crate) fn check(file: &str, text: &str) -> Result<(), ConfigError> {
    let cost = cost_bytes(text);
    let (most, whose, fix) = match (BUDGET_BYTES.get(), Confines::read().addresses) {
        (Some(budget), _) => (
            *budget,
            "a running node".into(),
            "Check it with gaveld --check, and restart the node to use it",
        ),
        (None, Some(bound)) => (bound.left, bound.whose, "Set that limit to unlimited"),
        (None, None) => return Ok(()),
    };
    if cost <= most {
        return Ok(());
    }
    let what = format!(
        "it is too large: parsing it may take {} MiB of memory, and {whose} allows {}",
        cost >> 20,
        most >> 20
    );
    Err(ConfigError { file: file.into(), line: None, what, fix: fix.into() })
}
