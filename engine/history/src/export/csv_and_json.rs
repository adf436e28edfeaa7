//! Rows of CSV (RFC 4180, with line feeds) and of JSON lines.
//!
//! Invariants: a row is one line. No name is a formula to a spreadsheet, or a control sequence to a
//! terminal. Every JSON value is a string or null, so JavaScript rounds nothing.

use super::cursors::NamedCursor;
use gavel_api::model::RowFormat;
use gavel_fix::Identity;
use gavel_pipeline::trades::Trade;
use gavel_session::Rollback;
use gavel_text::{parse_utc, printable, utc};
use gavel_types::{Account, Side, TradingDay};
use gavel_venue::Amount;
use std::borrow::Cow;
use std::fmt::{Display, Write};
use std::sync::Arc;

/// The columns of [`Rows::trade`]. New ones are added at the end.
pub const TRADE_COLUMNS: &[&str] = &[
    "trade_id",
    "time",
    "symbol",
    "price",
    "qty",
    "aggressor",
    "buy_firm",
    "buy_account",
    "buy_order_id",
    "sell_firm",
    "sell_account",
    "sell_order_id",
    "state",
    "day",
    "symbol_id",
    "buy_session",
    "buy_cl_ord_id",
    "sell_session",
    "sell_cl_ord_id",
    "cursor",
    "buy_fix_account",
    "buy_parties",
    "buy_capacity",
    "sell_fix_account",
    "sell_parties",
    "sell_capacity",
    "sell_short_sale",
    "multiplier",
    "value",
    "currency",
    "buy_fee",
    "sell_fee",
    "fee_asset",
];

/// The identities of a trade's buying and selling order, if they came by FIX.
pub type Sides = [Option<Arc<Identity>>; 2];

/// One field of a row.
#[derive(Clone, Copy)]
pub enum Cell<'a> {
    /// A number, a time or a keyword: nothing that needs quotes.
    Plain(&'a dyn Display),
    /// Text that a user chose. An empty one is as [`Cell::Empty`].
    Name(&'a str),
    /// True or false; a boolean in JSON.
    Flag(bool),
    /// Nothing in CSV, null in JSON.
    Empty,
}

impl<'a> Cell<'a> {
    /// The cell for an account; empty for account 0, which means no account.
    #[must_use]
    pub fn account(account: &'a Account) -> Self {
        if account.0 == 0 { Self::Empty } else { Self::Plain(account) }
    }
}

/// Rows with the same columns, as text.
#[derive(Debug)]
pub struct Rows {
    format: RowFormat,
    columns: &'static [&'static str],
    /// What has been written. A caller may take it at any time.
    pub text: String,
}

impl Rows {
    /// Begins with the header, if the format has one.
    #[must_use]
    pub fn new(format: RowFormat, columns: &'static [&'static str]) -> Self {
        let header =
            if format == RowFormat::Csv { columns.join(",") + "\n" } else { String::new() };
        Self { format, columns, text: header }
    }

    /// Adds a row.
    ///
    /// # Panics
    /// Unless there is one cell for each column.
    pub fn row(&mut self, cells: &[Cell<'_>]) {
        assert!(cells.len() == self.columns.len(), "a row has a cell for each column");
        let text = &mut self.text;
        let is_json = self.format == RowFormat::Jsonl;
        for (nth, (column, cell)) in self.columns.iter().zip(cells).enumerate() {
            match (is_json, nth) {
                (true, _) => text.extend([if nth == 0 { "{\"" } else { ",\"" }, column, "\":"]),
                (false, 0) => {}
                (false, _) => text.push(','),
            }
            // Writing to a String cannot fail.
            let _ = match (cell, is_json) {
                (Cell::Empty | Cell::Name(""), false) => Ok(()),
                (Cell::Empty | Cell::Name(""), true) => text.write_str("null"),
                (Cell::Flag(value), _) => write!(text, "{value}"),
                (Cell::Plain(value), false) => write!(text, "{value}"),
                (Cell::Plain(value), true) => write!(text, "\"{value}\""),
                (Cell::Name(name), false) => text.write_str(&csv_name(name)),
                (Cell::Name(name), true) => {
                    text.write_str(&printable(&serde_json::Value::from(*name).to_string()))
                }
            };
        }
        text.push_str(if is_json { "}\n" } else { "\n" });
    }

    /// Adds a trade, under [`TRADE_COLUMNS`]. `rollbacks` give its cursor a history.
    pub fn trade(
        &mut self,
        (trade, sides): (&Trade, &Sides),
        is_busted: bool,
        rollbacks: &[Rollback],
    ) {
        use Cell::{Empty, Name, Plain};
        let [buyer, seller] = &trade.sides;
        let none = Identity::default();
        let value = value(trade);
        let [buy, sell] = sides.each_ref().map(|it| it.as_deref().unwrap_or(&none));
        let fees = trade.funds.fees.map(|it| it.decimal(trade.assets[1].decimals));
        let [buy_fee, sell_fee] =
            fees.each_ref().map(|it| if trade.has_money() { Plain(it) } else { Empty });
        self.row(&[
            Plain(&trade.id),
            Plain(&format_args!("{:.9}", utc(trade.time.0))),
            Name(trade.symbol_name.as_str()),
            Plain(&trade.price.decimal()),
            Plain(&Amount::new(trade.qty.0, trade.qty_scale)),
            match trade.aggressor() {
                Some(Side::Buy) => Plain(&"buy"),
                Some(Side::Sell) => Plain(&"sell"),
                None => Empty,
            },
            Name(trade.firm_names[0].as_str()),
            Cell::account(&buyer.account),
            Plain(&buyer.order_id),
            Name(trade.firm_names[1].as_str()),
            Cell::account(&seller.account),
            Plain(&seller.order_id),
            Plain(if is_busted { &"busted" } else { &"traded" }),
            Plain(&date(trade.day)),
            Plain(&trade.symbol),
            Plain(&buyer.session),
            if sides[0].is_some() { Name(&buy.cl_ord_id) } else { Plain(&buyer.cl_ord_id) },
            Plain(&seller.session),
            if sides[1].is_some() { Name(&sell.cl_ord_id) } else { Plain(&seller.cl_ord_id) },
            Plain(&NamedCursor::new(trade.cursor(), rollbacks)),
            Name(&buy.account),
            Name(&buy.parties),
            Name(&buy.capacity),
            Name(&sell.account),
            Name(&sell.parties),
            Name(&sell.capacity),
            Name(sell.short_sale()),
            Plain(&Amount::multiplier(trade.multiplier)),
            value.as_ref().map_or(Empty, |it| Plain(it)),
            Name(trade.currency.as_str()),
            buy_fee,
            sell_fee,
            Name(trade.assets[1].name.as_str()),
        ]);
    }
}

/// Price times quantity times multiplier, with its sign; `None` if that does not fit 128 bits.
pub(super) fn value(trade: &Trade) -> Option<Amount> {
    Amount::value(trade.price, trade.qty, trade.qty_scale)
        .times(Amount::multiplier(trade.multiplier))
}

/// A name as a field of CSV. An apostrophe goes wherever a spreadsheet could see a formula
/// begin: at the start, and after a semicolon, at which some spreadsheets split a line.
#[must_use]
pub fn csv_name(name: &str) -> Cow<'_, str> {
    let is_simple = |byte: &u8| byte.is_ascii_alphanumeric() || b" -._/".contains(byte);
    if name.as_bytes().first().is_none_or(u8::is_ascii_alphanumeric)
        && name.as_bytes().iter().all(is_simple)
    {
        return name.into();
    }
    let as_text = |part: &str| {
        format!("{}{}", if is_formula(part) { "'" } else { "" }, part.replace('"', "\"\""))
    };
    format!("\"{}\"", printable(name).split(';').map(as_text).collect::<Vec<_>>().join(";")).into()
}

/// The name in a field of CSV, without the apostrophes of [`csv_name`].
#[must_use]
pub fn name_of_csv(field: &str) -> String {
    let parts =
        field.split(';').map(|it| it.strip_prefix('\'').filter(|it| is_formula(it)).unwrap_or(it));
    parts.collect::<Vec<_>>().join(";")
}

fn is_formula(text: &str) -> bool {
    let start = text.trim_start_matches(|c: char| c.is_whitespace() || c == '"');
    start.starts_with(['=', '+', '-', '@', '\'', '＝', '＋', '－', '＠'])
}

/// A trading day as YYYY-MM-DD.
#[must_use]
pub fn date(day: TradingDay) -> String {
    let mut text = utc(u64::from(day.0) * 86_400_000_000_000).to_string();
    text.truncate("YYYY-MM-DD".len());
    text
}

/// The trading day that is written as YYYY-MM-DD.
#[must_use]
pub fn parse_date(text: &str) -> Option<TradingDay> {
    let days = parse_utc(&format!("{text}T00:00:00Z"))?.as_secs() / 86_400;
    days.try_into().ok().map(TradingDay)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(format: RowFormat, name: &str) -> String {
        let mut rows = Rows::new(format, &["name", "id"]);
        rows.row(&[Cell::Name(name), Cell::Plain(&u64::MAX)]);
        rows.text
    }

    #[test]
    fn a_name_stays_text_in_a_spreadsheet_and_on_a_terminal() {
        for (name, field) in [
            ("BTC-USD", "BTC-USD"),
            ("", ""),
            ("=1+1", "\"'=1+1\""),
            (" @SUM(A1)", "\"' @SUM(A1)\""),
            ("-2", "\"'-2\""),
            ("'a", "\"''a\""),
            ("a;=1", "\"a;'=1\""),
            ("Müller, \"M\"", "\"Müller, \"\"M\"\"\""),
            ("a\n=1\u{1b}[2J", "\"a\\n=1\\u001b[2J\""),
        ] {
            assert_eq!(written(RowFormat::Csv, name), format!("name,id\n{field},{}\n", u64::MAX));
        }
    }

    #[test]
    fn json_has_a_name_as_it_is_and_numbers_as_strings() {
        let name = "=\"\\\n\u{9b}\u{202e}é";
        let line = written(RowFormat::Jsonl, name);
        assert!(!line.trim_end().contains(char::is_control), "{line}");
        let read: serde_json::Value = serde_json::from_str(&line).unwrap();
        assert_eq!(read, serde_json::json!({ "name": name, "id": u64::MAX.to_string() }));
    }

    #[test]
    fn dates_are_read_as_they_are_written() {
        assert_eq!(parse_date("2024-02-29").map(date).unwrap(), "2024-02-29");
        for wrong in ["2023-02-29", "1969-12-31", "2200-01-01", "24-2-29", "", "２０２４-02-29"]
        {
            assert_eq!(parse_date(wrong), None, "{wrong}");
        }
    }
}
