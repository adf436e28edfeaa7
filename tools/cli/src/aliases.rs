//! Former spellings of verbs. They are replaced before the command line is parsed, so each has the
//! flags, output and exit status of its verb, and none appears in help or completions.

use std::ffi::OsString;

/// Each former spelling, and the present one.
pub(crate) const ALIASES: &[(&str, &str)] = &[
    ("venue symbols", "venue instrument show"),
    ("venue instruments", "venue instrument show"),
    ("venue symbol", "venue instrument show"),
    ("venue calendars", "venue calendar show"),
    ("venue firms", "venue firm show"),
    ("venue keys", "venue key show"),
    ("venue default-shares", "venue firm default-shares"),
    ("symbols", "venue instrument show"),
    ("book", "venue book"),
    ("order", "venue order"),
    ("sessions", "venue sessions"),
    ("disconnect", "venue disconnect"),
    ("limits", "venue limits"),
    ("stop-orders", "venue stop-orders"),
    ("start-orders", "venue start-orders"),
    ("kill-switch", "venue kill-switch"),
    ("mass-cancel", "venue mass-cancel"),
    ("steer", "venue steer"),
    ("transfer", "cluster transfer"),
    ("drain", "cluster drain"),
    ("join", "cluster join"),
    ("leave", "cluster leave"),
    ("promote", "cluster takeover"),
    ("config", "node config"),
    ("audit", "node audit"),
    ("take-snapshot", "node take-snapshot"),
    ("take-backup", "node take-backup"),
    ("support-bundle", "node support-bundle"),
    ("postmortem", "node postmortem"),
    ("journal", "data journal"),
    ("snapshot", "data snapshot"),
    ("trace", "data trace"),
    ("backup", "data backup"),
    ("restore", "data restore"),
    ("replay-log", "data state"),
    ("demo", "lab demo"),
    ("drill", "lab drill"),
    ("replay", "lab replay"),
    ("cases", "lab cases"),
    ("storm", "lab drill crash"),
    ("directory bench", "lab directory-bench"),
    ("directory scale", "lab directory-scale"),
];

/// Replaces a former spelling at the start of a command line, also after `help`.
pub(crate) fn expand(mut args: Vec<OsString>) -> Vec<OsString> {
    let at = if args.get(1).is_some_and(|word| word == "help") { 2 } else { 1 };
    for (former, present) in ALIASES {
        let former: Vec<&str> = former.split(' ').collect();
        let words = at..at + former.len();
        if args.get(words.clone()).is_some_and(|given| given == former) {
            args.splice(words, present.split(' ').map(OsString::from));
            break;
        }
    }
    args
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Args;
    use clap::CommandFactory;
    use clap::error::ErrorKind;

    /// Every verb from before the verbs were grouped by noun, with all of its flags.
    const FORMER: &str = include_str!("../testdata/former-verbs.txt");

    #[test]
    fn the_help_of_venue_has_at_most_24_verbs() {
        let mut gavel = Args::command();
        gavel.build();
        let verbs = gavel.find_subcommand("venue").unwrap().get_subcommands();
        // clap adds `help` to every noun, so it is no verb that an operator has to learn.
        assert!(verbs.filter(|it| !it.is_hide_set() && it.get_name() != "help").count() <= 24);
    }

    #[test]
    fn every_former_verb_parses_and_has_its_flags() {
        let mut gavel = Args::command();
        gavel.build();
        for line in FORMER.lines() {
            let (flags, verb): (Vec<_>, Vec<_>) =
                line.split(' ').partition(|it| it.starts_with('-'));
            let words = expand(verb.iter().map(OsString::from).collect());
            let asked = gavel.try_get_matches_from_mut(words.iter().chain([&"--help".into()]));
            assert_eq!(asked.unwrap_err().kind(), ErrorKind::DisplayHelp, "{line}");
            let command =
                words[1..].iter().fold(&gavel, |it, word| it.find_subcommand(word).unwrap());
            let names = command.get_arguments().flat_map(|arg| {
                arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default())
            });
            let names: Vec<_> = names.collect();
            for flag in flags {
                assert!(names.contains(&&flag[2..]), "{flag} of {verb:?}");
            }
        }
    }

    #[test]
    fn no_alias_hides_a_present_verb() {
        let gavel = Args::command();
        for (former, _) in ALIASES {
            let found = former.split(' ').try_fold(&gavel, |it, word| it.find_subcommand(word));
            assert!(found.is_none(), "{former}");
        }
    }
}
