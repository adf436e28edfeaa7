//! The flags of every verb that reads a table, and its report of what was left out.

use gavel_text::{Condition, DateOrder, Replacement, Separators, TableOptions, printable};
use serde_json::Value;

const HEADING: &str = "Reading a table";

#[derive(Debug, clap::Args)]
pub(crate) struct TableArgs {
    /// Read our column from the one with their title. OURS= alone reads no column.
    #[arg(long = "column", value_name = "OURS=THEIRS", value_parser = pair, help_heading = HEADING)]
    columns: Vec<(String, String)>,
    /// The value of our column in each row that has none.
    #[arg(long = "default", value_name = "OURS=VALUE", value_parser = pair, help_heading = HEADING)]
    defaults: Vec<(String, String)>,
    /// Read one value of our column as another.
    #[arg(long = "replace", value_name = "OURS:OLD=NEW", value_parser = replacement)]
    #[arg(help_heading = HEADING)]
    replacements: Vec<Replacement>,
    /// Read only the rows that have this value; with != those that do not.
    #[arg(long = "where", value_name = "THEIRS=VALUE", value_parser = condition)]
    #[arg(help_heading = HEADING)]
    conditions: Vec<Condition>,
    /// The order of day, month and year in a date such as 01/02/2026.
    #[arg(long, value_name = "ORDER", value_parser = ["dmy", "mdy", "ymd"], help_heading = HEADING)]
    date_order: Option<String>,
    /// The mark before the decimals in a number such as 1,125.
    #[arg(long, value_name = "MARK", value_parser = ["point", "comma"], help_heading = HEADING)]
    decimal_mark: Option<String>,
    /// Take every comma outside quotes for a separator, also in 1,250 or 12,50.
    #[arg(long, help_heading = HEADING)]
    plain_numbers: bool,
    /// Read a row that begins with # like any other.
    #[arg(long, help_heading = HEADING)]
    no_comments: bool,
}

impl TableArgs {
    pub(crate) fn options(&self) -> TableOptions {
        let date_order = self.date_order.as_deref().map(|word| match word {
            "dmy" => DateOrder::DayMonthYear,
            "mdy" => DateOrder::MonthDayYear,
            _ => DateOrder::YearMonthDay,
        });
        let marks = self.decimal_mark.as_deref().map(|word| match word {
            "point" => Separators::English,
            _ => Separators::Continental,
        });
        TableOptions {
            columns: self.columns.clone(),
            defaults: self.defaults.clone(),
            replacements: self.replacements.clone(),
            conditions: self.conditions.clone(),
            date_order,
            marks,
            has_plain_numbers: self.plain_numbers,
            has_no_comments: self.no_comments,
        }
    }
}

/// Prints what was left out of a table on standard error.
pub(crate) fn report(left_out: &[String]) {
    left_out.iter().for_each(|sentence| eprintln!("{}", printable(sentence)));
}

/// Adds the field `left_out` to a node's answer, if anything was.
pub(crate) fn with_left_out(mut answer: Value, left_out: &[String]) -> Value {
    if let Some(fields) = answer.as_object_mut().filter(|_| !left_out.is_empty()) {
        fields.insert("left_out".into(), left_out.into());
    }
    answer
}

fn pair(text: &str) -> Result<(String, String), &'static str> {
    let both = text.split_once('=').filter(|(name, _)| !name.trim().is_empty());
    let (name, value) =
        both.ok_or("write a column's title, an equals sign, and what it is to be")?;
    Ok((name.trim().into(), value.trim().into()))
}

fn replacement(text: &str) -> Result<Replacement, &'static str> {
    let form = "write it as in state:active=listed";
    let (key, rest) = text.split_once(':').ok_or(form)?;
    let (old, new) = pair(rest).map_err(|_| form)?;
    Ok(Replacement { key: key.into(), old, new })
}

fn condition(text: &str) -> Result<Condition, &'static str> {
    let (title, value) = pair(text)?;
    let is_equal = !title.ends_with('!');
    Ok(Condition { title: title.trim_end_matches('!').into(), value, is_equal })
}
