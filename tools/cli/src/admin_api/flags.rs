//! The flags of a document of the admin API, derived from its rows in gavel-api.
//!
//! Inputs -> outputs: a document's fields -> clap's arguments; a command line -> the document.
//! Invariants: a flag that is not given leaves its field unset.
//! Not here: a flag that reads a file or has a syntax of its own. Its verb declares it.

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use gavel_api::venue_setting_macros::{Field, Fields, Kind};
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

/// The flags of the document `T`. A verb takes them with `#[command(flatten)]`.
#[derive(Debug)]
pub(crate) struct Flags<T>(Box<T>);

impl<T: Clone> Flags<T> {
    /// The document, with the fields whose flags were given.
    pub(crate) fn document(&self) -> T {
        T::clone(&self.0)
    }
}

impl<T: Fields + DeserializeOwned> clap::Args for Flags<T> {
    fn augment_args(command: Command) -> Command {
        command.args(T::fields().iter().filter_map(argument))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl<T: Fields + DeserializeOwned> clap::FromArgMatches for Flags<T> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut given = Map::new();
        for field in T::fields().iter().filter(|field| field.syntax.value_name.is_some()) {
            if let Some(value) = given_value(field, matches) {
                given.insert(field.key.into(), value);
            }
        }
        let document = serde_json::from_value(given.into());
        document.map(Self).map_err(|why| clap::Error::raw(ErrorKind::InvalidValue, why))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// The flag's name without the leading `--`. It is also the argument's id.
fn flag_name(field: &Field) -> String {
    field.syntax.flag_name.map_or_else(|| field.key.replace('_', "-"), String::from)
}

/// The field's argument; `None` if it has no flag.
fn argument(field: &Field) -> Option<Arg> {
    let syntax = field.syntax;
    let value_name = syntax.value_name?;
    // clap takes only static names, and needs them until the process ends.
    let name: &'static str = flag_name(field).leak();
    let arg = Arg::new(name)
        .long(name)
        .action(ArgAction::Set)
        .value_name(value_name)
        .help(syntax.help.unwrap_or(field.description).trim_end_matches('.'))
        .conflicts_with_all(syntax.conflicts_with);
    Some(match syntax.kind {
        Kind::Text | Kind::Decimal | Kind::Width => arg,
        Kind::Price | Kind::PriceOrNone => arg.allow_negative_numbers(true),
        Kind::Rate | Kind::TimeZone => arg.allow_hyphen_values(true),
        Kind::List => arg.action(ArgAction::Append).value_delimiter(','),
        Kind::OneOf(words) => arg.value_parser(PossibleValuesParser::new(words)),
        Kind::Bool => {
            arg.value_parser(value_parser!(bool)).num_args(0..=1).default_missing_value("true")
        }
        Kind::U8 => arg.value_parser(value_parser!(u8).map(u64::from)),
        Kind::U16 => arg.value_parser(value_parser!(u16).map(u64::from)),
        Kind::U32 => arg.value_parser(value_parser!(u32).map(u64::from)),
        Kind::U64 => arg.value_parser(value_parser!(u64)),
    })
}

/// The value of the field's flag as JSON; `None` if the flag was not given.
fn given_value(field: &Field, matches: &ArgMatches) -> Option<Value> {
    let id = flag_name(field);
    Some(match field.syntax.kind {
        Kind::Bool => Value::from(*matches.get_one::<bool>(&id)?),
        Kind::U8 | Kind::U16 | Kind::U32 | Kind::U64 => Value::from(*matches.get_one::<u64>(&id)?),
        Kind::List => {
            let items = matches.get_many::<String>(&id)?;
            items.filter(|item| !item.is_empty()).cloned().collect()
        }
        _ => Value::from(matches.get_one::<String>(&id)?.as_str()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::{Args, FromArgMatches};
    use gavel_api::model::{Bands, Calendar, Firm, FixSession, Instrument, Key, Quotas, STP_MODES};
    use serde_json::json;

    fn parse<T: Fields + DeserializeOwned>(line: &str) -> Result<T, clap::Error> {
        let command = Flags::<T>::augment_args(Command::new("verb").no_binary_name(true));
        let matches = command.try_get_matches_from(line.split(' '))?;
        Ok(*Flags::<T>::from_arg_matches(&matches)?.0)
    }

    fn check_flags<T: Fields + DeserializeOwned + serde::Serialize>() {
        for field in T::fields().iter().filter(|field| field.syntax.value_name.is_some()) {
            let value = match field.syntax.kind {
                Kind::OneOf(words) => words[0],
                Kind::Bool => "true",
                _ => "1",
            };
            let line = format!("--{} {value}", flag_name(field));
            let document = parse::<T>(&line).expect(&line);
            assert!(!json!(document)[field.key].is_null(), "{line}");
            assert!(!field.description.is_empty(), "{line}");
        }
    }

    #[test]
    fn every_flag_sets_its_field_and_has_a_description() {
        check_flags::<Instrument>();
        check_flags::<Bands>();
        check_flags::<Calendar>();
        check_flags::<Firm>();
        check_flags::<Quotas>();
        check_flags::<Key>();
        check_flags::<FixSession>();
    }

    #[test]
    fn a_request_has_no_key_that_an_older_node_lacks_unless_its_flag_is_given() {
        let instrument: Instrument = parse("--price-min -5 --maker-fee -0.1%").unwrap();
        assert_eq!(json!(instrument), json!({ "price_min": "-5", "maker_fee": "-0.1%" }));
        let bands: Bands = parse("--low -1").unwrap();
        let expected = json!({ "low": "-1", "high": null, "dynamic": null, "action": null });
        assert_eq!(json!(bands), expected);
    }

    #[test]
    fn a_list_may_be_empty_or_repeated() {
        let calendar: Calendar = parse("--breaks= --weekdays mon,tue --weekdays fri").unwrap();
        assert_eq!(json!(calendar), json!({ "breaks": [], "weekdays": ["mon", "tue", "fri"] }));
    }

    #[test]
    fn invalid_flags_are_refused() {
        for line in ["--tick 1 --ticks rts11-1", "--qty-scale 256", "--stp no", "--band-low 1"] {
            assert!(parse::<Instrument>(line).is_err(), "{line}");
        }
    }

    #[test]
    fn the_flag_and_the_configuration_know_the_same_stp_modes() {
        assert_eq!(STP_MODES, gavel_config::STP_NAMES.map(|(name, _)| name));
    }
}
