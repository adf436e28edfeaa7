//! Reads recorded days: scripts of orders with the exchange's fills, and files of its books.
//!
//! ```text
//! N,id,side,px,qty,tag         limit, good till cancel; must not trade
//! X,id,side,px,qty,tag,FILLS   limit, immediate or cancel; trades exactly FILLS, nothing left
//! M,id,side,px,qty,tag,FILLS   limit; trades exactly FILLS, the remainder rests
//! R,id,qty,tag                 the order's open quantity falls by qty
//! C,id,tag                     cancel
//! B,row                        the top of the book equals that row of the book file
//! ```
//!
//! Inputs -> outputs: a script or a book file -> its lines, one at a time.
//! Invariants: a malformed line is an error with its line number; prices are integers of
//! [`PRICE_UNIT`]. Leading rows without a number are column titles.
//! Limits: memory for one line. If a book file's rows are asked for out of order, they are cached
//! in a temporary file.
//! Not here: encodings and separators (gavel-text), what lines mean to an engine (judge.rs).

use anyhow::{Context, Result, bail, ensure};
use gavel_text::{Row, Source, Table, shown, whole};
use gavel_types::Side;
use std::fs::File;
use std::os::unix::fs::FileExt;

/// How many wire price units (10^-9) make one script price unit (10^-4).
pub(crate) const PRICE_UNIT: i64 = 100_000;

/// The price that stands for an empty level in a book file, with either sign.
const EMPTY_LEVEL: u64 = 9_999_999_999;

/// A new order's line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NewLine {
    pub(crate) id: u64,
    pub(crate) side: Side,
    pub(crate) px: i64,
    pub(crate) qty: u64,
}

/// One line of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Line {
    /// An order that must not trade.
    New(NewLine),
    /// An order that must get exactly these fills, with nothing left.
    Immediate(NewLine, Box<str>),
    /// An order that must get exactly these fills; the remainder rests.
    Marketable(NewLine, Box<str>),
    Reduce {
        id: u64,
        by: u64,
    },
    Cancel {
        id: u64,
    },
    Book {
        row: u64,
    },
}

/// One side of a book: (price, quantity), best first.
pub(crate) type Side2 = Vec<(i64, u64)>;

/// Most title rows before the first line.
const TITLES_MAX: u64 = 8;

/// The line counts of a script.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Contents {
    pub(crate) lines: u64,
    /// N, X, M, R and C lines.
    pub(crate) orders: u64,
    /// B lines.
    pub(crate) books: u64,
}

/// A reader of a script.
pub(crate) struct Script {
    table: Table,
    lines: u64,
    titles: u64,
}

impl Script {
    pub(crate) fn open(source: &Source) -> Result<Self> {
        Ok(Self { table: Table::new(source.lines()?), lines: 0, titles: 0 })
    }

    /// Validates a whole script, and counts its lines.
    ///
    /// # Errors
    /// For the first malformed line.
    pub(crate) fn survey(source: &Source) -> Result<Contents> {
        let mut script = Self::open(source)?;
        let mut contents = Contents::default();
        while let Some(line) = script.next()? {
            contents.lines += 1;
            match line {
                Line::Book { .. } => contents.books += 1,
                _ => contents.orders += 1,
            }
        }
        Ok(contents)
    }

    /// The next line; None at the end.
    pub(crate) fn next(&mut self) -> Result<Option<Line>> {
        while let Some(row) = self.table.next_row()? {
            match parse(&row) {
                Ok(line) => {
                    self.lines += 1;
                    return Ok(Some(line));
                }
                Err(_) if self.lines == 0 && self.titles < TITLES_MAX && row.has_no_number() => {
                    self.titles += 1;
                }
                Err(error) => return Err(error.context(self.table.place())),
            }
        }
        Ok(None)
    }
}

fn parse(row: &Row<'_>) -> Result<Line> {
    let field = |at: usize, what: &str| {
        let found = row.field(at).filter(|field| !field.is_empty());
        found.with_context(|| format!("the field {what} is missing in {row}"))
    };
    let number = |at: usize, what: &str| {
        whole::<u64>(field(at, what)?, row.marks()).with_context(|| format!("{what} in {row}"))
    };
    let kind = field(0, "kind")?;
    let (line, fields_max) = match kind {
        "N" => (Line::New(new_line(row)?), 6),
        "X" => (Line::Immediate(new_line(row)?, fills(field(6, "FILLS")?, row)?), 7),
        "M" => (Line::Marketable(new_line(row)?, fills(field(6, "FILLS")?, row)?), 7),
        "R" => (Line::Reduce { id: number(1, "id")?, by: number(2, "qty")? }, 4),
        "C" => (Line::Cancel { id: number(1, "id")? }, 3),
        "B" => (Line::Book { row: number(1, "row")? }, 2),
        other => {
            bail!("{} is not a line type (N, X, M, R, C or B): {row}{}", shown(other), hint(row))
        }
    };
    ensure!(
        row.len() <= fields_max,
        "{kind} has {fields_max} fields, and this line {}: {row}. A number that is written with \
         commas wants quotes",
        row.len()
    );
    Ok(line)
}

/// Guesses why a line does not begin with a line type.
fn hint(row: &Row<'_>) -> &'static str {
    let has_kind_next =
        row.field(1).is_some_and(|next| matches!(next, "N" | "X" | "M" | "R" | "C" | "B"));
    match row.has_no_number() {
        true => ". It looks like titles, which stand before the first line only",
        false if has_kind_next => ". A column of row numbers stands before it: save without that",
        false => "",
    }
}

fn new_line(row: &Row<'_>) -> Result<NewLine> {
    let field = |at: usize, what: &str| {
        row.field(at).with_context(|| format!("the field {what} is missing in {row}"))
    };
    let wrong = |what: &'static str| move || format!("{what} in {row}");
    let side = match field(2, "side")? {
        "B" => Side::Buy,
        "S" => Side::Sell,
        other => bail!("the side {} is neither B nor S in {row}", shown(other)),
    };
    Ok(NewLine {
        id: whole(field(1, "id")?, row.marks()).with_context(wrong("id"))?,
        side,
        px: whole(field(3, "px")?, row.marks()).and_then(price).with_context(wrong("px"))?,
        qty: whole(field(4, "qty")?, row.marks()).with_context(wrong("qty"))?,
    })
}

/// Refuses a price that no order can carry.
fn price(px: i64) -> Result<i64> {
    let most = i64::MAX / PRICE_UNIT;
    ensure!((-most..=most).contains(&px), "{px} is too large: the largest price is {most}");
    Ok(px)
}

/// Normalises FILLS to `id:qty:px|...`, without the formatting that a spreadsheet adds.
fn fills(text: &str, row: &Row<'_>) -> Result<Box<str>> {
    let fill = |fill: &str| {
        let numbers: Result<Vec<u64>> = fill.split(':').map(|n| whole(n, row.marks())).collect();
        match numbers.with_context(|| format!("FILLS in {row}"))?[..] {
            [id, qty, px] => Ok(format!("{id}:{qty}:{px}")),
            _ => bail!("a fill is id:qty:px, not {} in {row}", shown(fill)),
        }
    };
    let fills: Result<Vec<String>> = text.split('|').map(fill).collect();
    Ok(fills?.join("|").into())
}

/// A reader of a book file. Rows in ascending order are streamed. After the first request for an
/// earlier row, the file is read once more into a cache of fixed-length rows.
pub(crate) struct BookFile {
    source: Source,
    table: Table,
    /// The number of levels per side that are compared.
    pub(crate) levels: u8,
    /// Rows read so far.
    read: u64,
    kept: Option<File>,
}

/// Fields of a level: ask price, ask size, bid price, bid size.
const LEVEL_FIELDS: usize = 4;

impl BookFile {
    pub(crate) fn open(source: Source, levels: u8) -> Result<Self> {
        let table = Table::new(source.lines()?);
        Ok(Self { source, table, levels, read: 0, kept: None })
    }

    /// The best asks and bids of a row.
    pub(crate) fn row(&mut self, row: u64) -> Result<(Side2, Side2)> {
        if row < self.read && self.kept.is_none() {
            self.kept = Some(tempfile::tempfile().context("no temporary file can be made")?);
            self.table = Table::new(self.source.lines()?);
            self.read = 0;
        }
        let bytes = usize::from(self.levels) * LEVEL_FIELDS * size_of::<i64>();
        if let Some(kept) = self.kept.as_ref().filter(|_| row < self.read) {
            let mut found = vec![0; bytes];
            kept.read_exact_at(&mut found, row * bytes as u64).context("a row that was kept")?;
            let numbers = found.as_chunks().0.iter().map(|bytes| i64::from_le_bytes(*bytes));
            return Ok(sides(&numbers.collect::<Vec<i64>>()));
        }
        loop {
            let Some(numbers) = self.next()? else {
                bail!("{} has only {} rows, not row {row}", self.source.name(), self.read);
            };
            if let Some(kept) = &self.kept {
                let packed: Vec<u8> = numbers.iter().flat_map(|n| n.to_le_bytes()).collect();
                let kept = kept.write_all_at(&packed, self.read * bytes as u64);
                kept.context("the temporary file of the book's rows (TMPDIR)")?;
            }
            self.read += 1;
            if self.read > row {
                return Ok(sides(&numbers));
            }
        }
    }

    fn next(&mut self) -> Result<Option<Vec<i64>>> {
        let mut titles = 0;
        while let Some(row) = self.table.next_row()? {
            match parse_row(&row, usize::from(self.levels)) {
                Ok(numbers) => return Ok(Some(numbers)),
                Err(_) if self.read == 0 && titles < TITLES_MAX && row.has_no_number() => {
                    titles += 1;
                }
                Err(error) => return Err(error.context(self.table.place())),
            }
        }
        Ok(None)
    }
}

fn parse_row(row: &Row<'_>, levels: usize) -> Result<Vec<i64>> {
    let fields = row.len();
    let wanted = levels * LEVEL_FIELDS;
    ensure!(fields >= wanted, "{levels} levels have {wanted} fields, and this row {fields}: {row}");
    ensure!(
        fields.is_multiple_of(LEVEL_FIELDS),
        "a level has {LEVEL_FIELDS} fields, and {fields} are no number of levels: {row}. Does it \
         have a column of row numbers, or numbers with commas and no quotes?"
    );
    let number = |at| whole::<i64>(row.field(at).unwrap_or_default(), row.marks());
    let numbers: Result<Vec<i64>> = (0..wanted).map(number).collect();
    let numbers = numbers.with_context(|| format!("a level in {row}"))?;
    let has_quantities = numbers.chunks(2).all(|level| is_empty(level[0]) || level[1] >= 0);
    ensure!(has_quantities, "a quantity is below 0 in {row}");
    Ok(numbers)
}

fn is_empty(px: i64) -> bool {
    px.unsigned_abs() == EMPTY_LEVEL
}

/// Asks and bids without empty levels.
fn sides(numbers: &[i64]) -> (Side2, Side2) {
    let side = |at: usize| {
        let levels = numbers.chunks(LEVEL_FIELDS).map(|level| (level[at], level[at + 1]));
        let full = levels.filter(|(px, _)| !is_empty(*px));
        full.map(|(px, qty)| (px, qty.unsigned_abs())).collect()
    };
    (side(0), side(2))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn saved(text: &str) -> Source {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        std::io::Write::write_all(&mut file, text.as_bytes()).unwrap();
        Source::open(file.path()).unwrap()
    }

    fn lines(text: &str) -> Result<Vec<Line>> {
        let mut script = Script::open(&saved(text))?;
        std::iter::from_fn(|| script.next().transpose()).collect()
    }

    fn new(id: u64, side: Side, px: i64, qty: u64) -> NewLine {
        NewLine { id, side, px, qty }
    }

    #[test]
    fn every_kind_of_line_is_read() {
        for (text, line) in [
            ("N,7,B,2239500,100,m1", Line::New(new(7, Side::Buy, 2_239_500, 100))),
            (
                "X,8,S,5,2,x1,7:1:6|9:1:5",
                Line::Immediate(new(8, Side::Sell, 5, 2), "7:1:6|9:1:5".into()),
            ),
            ("M,9,B,5,2,x,1:1:5", Line::Marketable(new(9, Side::Buy, 5, 2), "1:1:5".into())),
            ("R,7,30,r1", Line::Reduce { id: 7, by: 30 }),
            ("C,7,c1", Line::Cancel { id: 7 }),
            ("B,12", Line::Book { row: 12 }),
        ] {
            assert_eq!(lines(text).unwrap(), [line], "{text}");
        }
    }

    #[test]
    fn a_day_is_the_same_however_a_spreadsheet_spells_it() {
        let clean = lines("N,7,B,2239500,1000,m\nX,8,S,5,2,x,7:1:6|9:1:5\nB,0\n").unwrap();
        for text in [
            "kind,id,side,px,qty,tag,fills\nN,7,B,2239500.0,1000.0,m,\nX,8,S,5,2,x,7:1:6|9:1:5\nB,0,,,,,\n",
            "A day\n\nkind;id\nN;7;B;2.239.500;1E+03;m;\nX;8;S;5;2;x;07:01:06|09:01:05\nB;0;;;;;\n",
            "\"N\",7,B,\"2,239,500\",\"1,000\",m\n,,,\nX, 8, S, 5, 2, x, 7:1:6 | 9:1:5\nB,0",
        ] {
            assert_eq!(lines(text).unwrap(), clean, "{text}");
        }
    }

    #[test]
    fn broken_lines_are_refused_not_guessed() {
        let good = "N,1,B,5,1,t\n";
        for (text, said) in [
            ("Q,1", "not a line type"),
            ("N,1,B,5", "qty is missing"),
            ("N,1,Z,5,1,t", "neither B nor S"),
            ("X,1,B,5,1,t", "FILLS is missing"),
            ("X,1,B,5,1,t,1:1", "a fill is id:qty:px"),
            ("R,1", "qty is missing"),
            ("C,-1,t", "out of range"),
            ("N,1,B,92233720368548,1,t", "the largest price is 92233720368547"),
            ("B,x", "\"x\" is no number"),
            ("N,1,B,5,1.5,t", "not a whole number"),
            ("N,1,B,1,000,100,50,t", "wants quotes"),
            ("0,N,1,B,5,1,t", "column of row numbers"),
            ("kind,id,side", "looks like titles"),
        ] {
            let error = format!("{:#}", lines(&format!("{good}{text}")).unwrap_err());
            assert!(error.contains(said) && error.contains(":2: "), "{text:?}: {error}");
        }
        assert!(lines(&"no day\n".repeat(9)).is_err(), "titles have an end");
    }

    #[test]
    fn empty_levels_are_left_out_whatever_their_sign() {
        let text = "10,1,9,2,9999999999,0,-9999999999.0,0\n";
        let mut book = BookFile::open(saved(text), 2).unwrap();
        assert_eq!(book.row(0).unwrap(), (vec![(10, 1)], vec![(9, 2)]));
        let mut book = BookFile::open(saved(text), 3).unwrap();
        let error = format!("{:#}", book.row(0).unwrap_err());
        assert!(error.contains("3 levels have 12 fields, and this row 8"), "{error}");
    }

    #[test]
    fn rows_are_found_in_any_order() {
        let rows: String = (0..20).map(|i| format!("{i},1,1,{i}\n")).collect();
        let mut book = BookFile::open(saved(&format!("ask,size,bid,size\n{rows}")), 1).unwrap();
        for row in [0, 1, 5, 5, 2, 19, 3, 0, 18] {
            assert_eq!(book.row(row).unwrap(), (vec![(row as i64, 1)], vec![(1, row)]));
        }
        assert!(book.row(20).unwrap_err().to_string().contains("has only 20 rows"));
    }

    #[test]
    fn a_malformed_book_row_is_refused() {
        for (text, said) in [
            ("1,5,1,4,1", "column of row numbers"),
            ("5,x,4,1", "\"x\" is no number"),
            ("5,-1,4,1", "below 0"),
        ] {
            let mut book = BookFile::open(saved(text), 1).unwrap();
            let error = format!("{:#}", book.row(0).unwrap_err());
            assert!(error.contains(said) && error.contains(":1: "), "{error}");
        }
    }
}
