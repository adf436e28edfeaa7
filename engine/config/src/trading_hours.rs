//! Parses and validates trading hours.
//!
//! Inputs -> outputs: the [[hours]] of a file and its symbols -> hours of each symbol.
//! Invariants: a symbol has one set of hours at most.
//! Not here: when they are due (the sequencer's calendar).

use crate::raw_config::{Hours, Symbol};
use crate::symbol::InvalidField;
use gavel_contract::TradingHours;
use gavel_types::SymbolId;
use std::collections::BTreeMap;

/// Names of the days of the week, in the bit order of [`TradingHours::weekdays`].
pub const WEEKDAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

/// The largest offset from UTC (s).
const UTC_OFFSET_MAX_S: i32 = 14 * 3_600;

/// Valid [[hours]].
pub(crate) struct Checked {
    /// The hours of each symbol that has any, ordered by symbol id.
    pub(crate) by_symbol: Vec<TradingHours>,
    /// The section that names no symbols.
    pub(crate) default: Option<TradingHours>,
}

/// Validates the sections. An error has the position of the section that is wrong.
pub(crate) fn check(raw: &[Hours], symbols: &[Symbol]) -> Result<Checked, (usize, InvalidField)> {
    let mut hours: BTreeMap<SymbolId, TradingHours> = BTreeMap::new();
    let mut others = None;
    for (nth, one) in raw.iter().enumerate() {
        let refuse = |key, what: String, fix: &str| (nth, InvalidField::new(key, what, fix));
        let of_all = parse(one).map_err(|invalid| (nth, invalid))?;
        if one.symbols.is_empty() && others.replace(of_all).is_some() {
            let what = "names no symbol, and neither does another [[hours]] section".into();
            return Err(refuse("ends", what, "Only one section may leave out symbols = [...]"));
        }
        for &id in &one.symbols {
            let symbol = SymbolId(id);
            if hours.insert(symbol, TradingHours { symbol, ..of_all }).is_some() {
                let what = format!("names {id}, which has hours already");
                return Err(refuse("symbols", what, "Name every symbol once"));
            }
        }
    }
    if let Some(others) = others {
        for symbol in symbols.iter().map(|symbol| SymbolId(symbol.id)) {
            hours.entry(symbol).or_insert(TradingHours { symbol, ..others });
        }
    }
    Ok(Checked { by_symbol: hours.into_values().collect(), default: others })
}

/// Parses one [[hours]] section. The result's symbol is a placeholder.
fn parse(raw: &Hours) -> Result<TradingHours, InvalidField> {
    let bad = |key, text: &str, fix: &str| InvalidField::new(key, format!("is {text:?}"), fix);
    let time = |key, text: &str| {
        let fix = "Write a time of day as HH:MM, from 00:00 to 23:59";
        time_of_day(text).ok_or_else(|| bad(key, text, fix))
    };
    let ends_s = time("ends", &raw.ends)?;
    let begins_s = raw.begins.as_ref().map_or(Ok(ends_s), |text| time("begins", text))?;
    let utc_offset_s = offset(&raw.utc_offset).ok_or_else(|| {
        let fix = "Write the offset from UTC as +HH:MM or -HH:MM, up to 14:00";
        bad("utc_offset", &raw.utc_offset, fix)
    })?;
    let mut weekdays = 0;
    for name in &raw.weekdays {
        let day = WEEKDAYS.iter().position(|known| known == name);
        let fix = "Choose from mon, tue, wed, thu, fri, sat and sun";
        weekdays |= 1 << day.ok_or_else(|| bad("weekdays", name, fix))?;
    }
    if weekdays == 0 {
        let fix = "Name the days on which trading days begin, or leave the [[hours]] out";
        return Err(bad("weekdays", "", fix));
    }
    Ok(TradingHours { symbol: SymbolId(0), begins_s, ends_s, utc_offset_s, weekdays })
}

/// Parses HH:MM into seconds after midnight.
fn time_of_day(text: &str) -> Option<u32> {
    let (hours, minutes) = text.split_once(':')?;
    let is_written = |part: &str| part.len() == 2 && part.bytes().all(|byte| byte.is_ascii_digit());
    if !is_written(hours) || !is_written(minutes) {
        return None;
    }
    let (hours, minutes): (u32, u32) = (hours.parse().ok()?, minutes.parse().ok()?);
    (hours < 24 && minutes < 60).then_some(hours * 3_600 + minutes * 60)
}

/// Parses +HH:MM or -HH:MM into the offset of local time from UTC (s).
fn offset(text: &str) -> Option<i32> {
    let (sign, rest) = match text.split_at_checked(1)? {
        ("+", rest) => (1, rest),
        ("-", rest) => (-1, rest),
        _ => return None,
    };
    let offset = sign * i32::try_from(time_of_day(rest)?).ok()?;
    (offset.abs() <= UTC_OFFSET_MAX_S).then_some(offset)
}

#[cfg(test)]
mod tests {
    use crate::Settings;
    use gavel_contract::TradingHours;
    use gavel_types::SymbolId;

    fn parse(text: &str) -> Result<Vec<TradingHours>, String> {
        let settings = Settings::parse("my.toml", text).map_err(|error| error.to_string())?;
        Ok(settings.plan.hours)
    }

    #[test]
    fn hours_are_for_the_symbols_that_they_name_or_for_the_rest() {
        assert_eq!(parse(""), Ok(vec![]), "a venue that says nothing never closes");
        let text = "[[hours]]\nends = '17:30'\nbegins = '09:00'\nutc_offset = '+01:00'\n\
                    [[hours]]\nsymbols = [3, 90]\nends = '00:00'\nweekdays = ['sat', 'sun']";
        let day = |symbol| TradingHours {
            symbol: SymbolId(symbol),
            begins_s: 32_400,
            ends_s: 63_000,
            utc_offset_s: 3_600,
            weekdays: 0b001_1111,
        };
        let weekend = |symbol| TradingHours {
            symbol: SymbolId(symbol),
            begins_s: 0,
            ends_s: 0,
            utc_offset_s: 0,
            weekdays: 0b110_0000,
        };
        assert_eq!(parse(text), Ok(vec![day(1), day(2), weekend(3), day(4), weekend(90)]));
    }

    #[test]
    fn what_is_wrong_with_hours_is_named_with_its_line() {
        for (text, line, part) in [
            ("[[hours]]\nends = '24:00'", 2, "HH:MM"),
            ("[[hours]]\nends = '9:00'", 2, "HH:MM"),
            ("[[hours]]\nends = '09:00'\nbegins = '09:60'", 3, "HH:MM"),
            ("[[hours]]\nends = '09:00'\nutc_offset = '01:00'", 3, "+HH:MM"),
            ("[[hours]]\nends = '09:00'\nutc_offset = '-14:01'", 3, "up to 14:00"),
            ("[[hours]]\nends = '09:00'\nweekdays = ['monday']", 3, "Choose from mon"),
            ("[[hours]]\nends = '09:00'\nweekdays = []", 3, "leave the [[hours]] out"),
            ("[[hours]]\nends = '09:00'\n[[hours]]\nends = '10:00'", 4, "Only one section"),
            ("[[hours]]\nends = '09:00'\nsymbols = [1, 1]", 3, "Name every symbol once"),
        ] {
            let error = parse(text).expect_err(text);
            assert!(error.starts_with(&format!("my.toml:{line}")), "{error}");
            assert!(error.contains(part), "{error}");
        }
    }
}
