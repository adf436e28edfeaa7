//! The engine features that a case can require.
//!
//! Inputs -> outputs: a `need` token -> whether Gavel supports it.
//! Not here: skipping a case that needs an unsupported feature (run.rs).

/// The tokens of the case format, followed by Gavel's extensions.
pub(super) const SUPPORTED: &[&str] = &[
    "ioc",
    "fok",
    "fokb",
    "market",
    "post",
    "move",
    "reduce",
    "replace",
    "stop",
    "stp",
    "gtd",
    "halt",
    "band",
    "iceberg",
    "aon",
    "qty64",
    "phase",
    "day",
    "slide",
    "min",
    "decrement",
    "amend",
    "symbol",
    "risk",
    "kill",
    "mass",
];

/// Marks a case that the format's own interpreter cannot check. It requires nothing of an engine.
const NOT_CHECKED: &str = "nocheck";

/// True if Gavel supports this token.
pub(super) fn is_known(need: &str) -> bool {
    need == NOT_CHECKED || SUPPORTED.contains(&need)
}
