//! Expands `~` and environment variables in paths.
//!
//! Inputs -> outputs: a path as written and the environment -> the expanded path, or an error.
//! Invariants: `~` and `$NAME` are expanded or refused, never kept as literal names.
//! Limits: `~name`, command substitution and wildcards are refused or taken as names.
//! Not here: checking that a path exists.

use std::path::PathBuf;

/// Why a path cannot be expanded: the problem, and advice.
pub type NoPath = (String, &'static str);

const WRITE_IT_OUT: &str = "Write the whole path out";

/// Expands `~` and variables in a path. `variable` looks up an environment variable.
///
/// # Errors
/// If the path is empty, has a control character, or cannot be expanded.
pub fn expand(written: &str, variable: impl Fn(&str) -> Option<String>) -> Result<PathBuf, NoPath> {
    if written.trim().is_empty() {
        return Err(("names no path".into(), "Write one, such as ./gavel-data"));
    }
    if written.contains(char::is_control) {
        let fix = "In \"quotes\" a \\ begins an escape: write the path in 'quotes' like these";
        return Err((format!("is {written:?}, which has an unprintable character"), fix));
    }
    let value = |name: &str| {
        let found = variable(name).filter(|value| !value.is_empty());
        found.ok_or_else(|| {
            let what = format!("is {written:?}, and ${name} is not set where gaveld is started");
            (what, "Set it, or write the whole path out")
        })
    };
    let mut path = String::with_capacity(written.len());
    let mut rest = written;
    if let Some(behind) = written.strip_prefix('~') {
        if !behind.is_empty() && !behind.starts_with('/') {
            let what = format!("is {written:?}, and only a shell knows the home of another user");
            return Err((what, "Write the whole path out; a name that begins with ~ is ./~name"));
        }
        path.push_str(&value("HOME")?);
        rest = behind;
    }
    while let Some((before, behind)) = rest.split_once('$') {
        path.push_str(before);
        if behind.starts_with('(') {
            let what = format!("is {written:?}, and only a shell runs what is in $( )");
            return Err((what, WRITE_IT_OUT));
        }
        let (name, after) = match behind.strip_prefix('{') {
            Some(inner) => inner.split_once('}').unwrap_or(("", behind)),
            None => behind.split_at(name_bytes(behind)),
        };
        if name.is_empty() || name_bytes(name) != name.len() {
            // No variable name follows, so the dollar sign is a literal part of the file name.
            path.push('$');
            rest = behind;
            continue;
        }
        path.push_str(&value(name)?);
        rest = after;
    }
    path.push_str(rest);
    Ok(path.into())
}

/// The length in bytes of the variable name at the start of `text`; 0 if there is none.
fn name_bytes(text: &str) -> usize {
    let is_first_a_digit = text.starts_with(|first: char| first.is_ascii_digit());
    let end = text.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    if is_first_a_digit { 0 } else { end.unwrap_or(text.len()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn variable(name: &str) -> Option<String> {
        let known = [("HOME", "/users/ada"), ("VENUE", "x1"), ("EMPTY", "")];
        known.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).into())
    }

    #[test]
    fn tilde_and_variables_are_expanded_as_in_a_shell() {
        for (written, meant) in [
            ("./gavel-data", "./gavel-data"),
            ("~", "/users/ada"),
            ("~/gavel-data", "/users/ada/gavel-data"),
            ("$HOME/gavel-data", "/users/ada/gavel-data"),
            ("${HOME}/$VENUE/log", "/users/ada/x1/log"),
            ("/srv/${VENUE}-log", "/srv/x1-log"),
            ("/srv/a~b/~", "/srv/a~b/~"),
            ("./~/x", "./~/x"),
            ("/srv/5$/$1/a$", "/srv/5$/$1/a$"),
            ("/srv/${}/${open", "/srv/${}/${open"),
            ("/srv/Börse 1", "/srv/Börse 1"),
        ] {
            assert_eq!(expand(written, variable), Ok(meant.into()), "{written}");
        }
    }

    #[test]
    fn a_path_that_cannot_be_expanded_is_refused_with_advice() {
        for (written, part) in [
            ("", "names no path"),
            (" ", "names no path"),
            ("~bob/log", "home of another user"),
            ("$NOWHERE/log", "$NOWHERE is not set"),
            ("${EMPTY}/log", "$EMPTY is not set"),
            ("$(pwd)/log", "only a shell"),
            ("C:\new", "unprintable"),
        ] {
            let (what, fix) = expand(written, variable).unwrap_err();
            assert!(what.contains(part) && !fix.is_empty(), "{written}: {what}");
        }
        assert!(expand("~/log", |_| None).unwrap_err().0.contains("$HOME is not set"));
    }
}
