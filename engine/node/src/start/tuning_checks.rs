//! Checks whether this host is tuned for low latency. The result is printed at startup, and
//! enforced by `--require-tuning`.
//!
//! Not here: the tuning knobs, and how they are applied (gavel-tuning).

use super::validated_inputs::Start;
use std::path::Path;

/// Checks the host. Returns a line for the start's output, unless the host is tuned.
///
/// # Errors
/// If tuning is required and missing.
pub(crate) fn check(start: &Start) -> Result<Option<String>, String> {
    if start.quiet && !start.require_tuning {
        return Ok(None);
    }
    let found = gavel_tuning::gate::not_tuned(Path::new("/"), &start.topology, &start.skip_tuning);
    let found = found.map_err(|error| format!("{error:#}"));
    if start.require_tuning {
        return refusal(found).map_or(Ok(None), Err);
    }
    Ok(match found.map(|wrong| wrong.len()) {
        Ok(0) => None,
        Ok(count) => Some(format!("{count} of this host's settings: see `gavel-tune check`")),
        Err(error) => Some(format!("unknown ({error}): see `gavel-tune check`")),
    })
}

/// Parses a value of `--skip-tuning`.
pub(crate) fn knob(name: &str) -> Result<String, String> {
    gavel_tuning::knob::known(name).map(|knob| knob.name.clone()).map_err(|error| error.to_string())
}

fn refusal(found: Result<Vec<String>, String>) -> Option<String> {
    let what = match found {
        Ok(wrong) if wrong.is_empty() => return None,
        Ok(wrong) => format!("this host is not tuned: {}. ", wrong.join("; ")),
        Err(error) => format!("whether this host is tuned cannot be said: {error}. "),
    };
    Some(format!(
        "{what}Run `gavel-tune apply` with this node's --config, allow single knobs with \
         --skip-tuning KNOB, or start without --require-tuning"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_that_must_be_tuned_and_is_not_is_refused_with_every_knob() {
        assert_eq!(refusal(Ok(Vec::new())), None);
        let wrong = refusal(Ok(vec!["a is 1".to_owned(), "b is 2".to_owned()])).unwrap();
        assert!(wrong.contains(": a is 1; b is 2. ") && wrong.contains("gavel-tune apply"));
        assert!(refusal(Err("no /sys".to_owned())).unwrap().contains("no /sys"));
    }
}
