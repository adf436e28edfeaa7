//! Finds a table's header among its first lines, and the column of each key.
//!
//! Invariants: a key has one column or none. No message quotes a line that names no key, because
//! the file may be a password that was given by mistake.

use super::options::{is_same_title, letters};
use super::{HEAD_LINES_MAX, Layout, TableOptions};
use crate::delimited_rows::{SEPARATORS, Splitter, is_comment};
use crate::{is_like_date, shown};
use anyhow::{Result, anyhow, bail, ensure};
use std::cmp::Reverse;
use std::ops::Range;

/// Keys with fewer letters are one letter away from too many words to be taken for misspelt.
const MISSPELT_LETTERS_MIN: usize = 4;

/// The length of the longest spelling of a date, with its weekday.
const DATE_LETTERS_MAX: usize = 40;

/// The first lines of a table, each with its number.
type Head = [(usize, String)];

pub(super) struct Header {
    /// The header's place among the first lines. If there is none, the range is empty and begins at
    /// the first row.
    pub(super) lines: Range<usize>,
    pub(super) separator: u8,
    /// How often the separator stands outside quotes, also after the last title.
    pub(super) separators: usize,
    pub(super) titles: Vec<String>,
    /// The number of titles, or else of the first row's fields.
    pub(super) width: usize,
    /// The column of each of the layout's keys.
    pub(super) positions: Vec<Option<usize>>,
    /// The column of each of the user's conditions.
    pub(super) conditions: Vec<usize>,
}

/// One of the first rows, as one separator divides it.
#[derive(Clone)]
struct Candidate {
    lines: Range<usize>,
    separator: u8,
    separators: usize,
    fields: Vec<String>,
}

/// How much a row looks like the header. The fields count in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    names_a_key: bool,
    lacks_nothing: bool,
    names_two_keys: bool,
    has_no_date: bool,
    is_divided: bool,
}

/// What the caller and the user look for.
#[derive(Clone, Copy)]
struct Wanted<'a> {
    layout: &'a Layout,
    options: &'a TableOptions,
}

impl Header {
    pub(super) fn is_read(&self, at: usize) -> bool {
        self.positions.contains(&Some(at))
    }

    /// A column's title in quotes, or else its number.
    pub(super) fn label(&self, at: usize) -> String {
        let title = self.titles.get(at).filter(|it| !it.is_empty());
        title.map_or_else(|| (at + 1).to_string(), |it| shown(it))
    }
}

/// True for a comment. A `#` that is a whole field is the title of a column of row numbers.
pub(super) fn cannot_be_header(line: &str, options: &TableOptions) -> bool {
    let line = line.trim_start();
    let is_title = line.as_bytes().get(1).is_some_and(|it| SEPARATORS.contains(it));
    is_comment(line) && !is_title && !options.has_no_comments
}

/// The line without white space at its start, unless tabs separate its fields.
pub(super) fn without_indent(line: &str, separator: u8) -> &str {
    if separator == b'\t' { line } else { line.trim_start() }
}

/// Finds the header in the `head` of a `file`.
pub(super) fn find(
    (file, head): (&str, &Head),
    layout: &Layout,
    options: &TableOptions,
    splitter: &mut Splitter,
) -> Result<Header> {
    let wanted = Wanted { layout, options };
    let starts = (0..head.len()).filter(|at| !cannot_be_header(&head[*at].1, options));
    let splits = starts.flat_map(|start| SEPARATORS.map(|separator| (start, separator)));
    let rows: Vec<Candidate> = splits.filter_map(|it| candidate(head, it, splitter)).collect();
    let ranked = rows.iter().map(|row| (wanted.rank(row), row));
    let best = ranked.min_by_key(|(rank, _)| Reverse(*rank)).filter(|(rank, _)| rank.names_a_key);
    let locate = |row: &Candidate, header: Result<Header>| {
        let header =
            header.map_err(|why| anyhow!("{file}:{}: {why:#}.", head[row.lines.start].0))?;
        match rows.iter().find(|it| wanted.is_data_before_first_row(it, &header)) {
            Some(data) => bail!(
                "{file}:{}: the line looks like a row, but is above the table or has no valid \
                 date. Correct it, move the header to the top, or put # before the line.",
                head[data.lines.start].0
            ),
            None => Ok(header),
        }
    };
    if let Some(key) = layout.first_dates {
        let named = options.title_of(key);
        let number = named.and_then(|it| wanted.number(it));
        let has_titles = best.is_some_and(|(rank, _)| rank.lacks_nothing && rank.has_no_date);
        if number.is_some() || named.is_none() && !has_titles {
            let Some((row, at)) = first_with_date(&rows, number) else {
                bail!("{file} has no date in its first {HEAD_LINES_MAX} lines. Write YYYY-MM-DD.");
            };
            let above = row_above(&rows, row);
            return locate(&above, wanted.bind(&above, row.fields.len(), Some((key, at))));
        }
    }
    let Some((_, row)) = best else {
        let lacking = wanted.lacking(&[], None).unwrap_or_else(|| "the header is missing".into());
        bail!("{file}: {lacking}.");
    };
    locate(row, wanted.bind(row, row.fields.len(), None))
}

/// The row that begins at a line; `None` if it is empty or cannot be divided.
fn candidate(
    head: &Head,
    (start, separator): (usize, u8),
    splitter: &mut Splitter,
) -> Option<Candidate> {
    splitter.begin(separator);
    let mut end = start + 1;
    while !splitter.push(without_indent(&head.get(end - 1)?.1, separator)).ok()? {
        end += 1;
    }
    let row = splitter.row();
    let fields: Vec<String> = row.fields().map(String::from).collect();
    let separators = row.separators();
    (!fields.is_empty()).then_some(Candidate { lines: start..end, separator, separators, fields })
}

/// The first row with a date, and that date's position, which must be `only` if that is given. The
/// separator is the one under which most rows have a date.
fn first_with_date(rows: &[Candidate], only: Option<usize>) -> Option<(&Candidate, usize)> {
    let position = |row: &Candidate| {
        // A row such as `Updated:;2026-01-15` tells of the table, and is not part of it.
        let is_label = row.fields[0].ends_with(':');
        let mut positions = (0..row.fields.len()).filter(|at| only.is_none_or(|it| it == *at));
        positions.find(|at| !is_label && is_like_date(&row.fields[*at]))
    };
    let dated: Vec<_> = rows.iter().filter_map(|row| Some((row, position(row)?))).collect();
    let under = |separator: u8| dated.iter().filter(move |(row, _)| row.separator == separator);
    let separator = SEPARATORS.into_iter().min_by_key(|it| Reverse(under(*it).count()))?;
    under(separator).next().copied()
}

/// The header of a list of dates whose first row is `first`. Without one, a row with no lines.
fn row_above(rows: &[Candidate], first: &Candidate) -> Candidate {
    let start = first.lines.start;
    let is_header = |it: &&Candidate| {
        it.separator == first.separator
            && it.lines.end == start
            && (it.separators > 0) == (first.separators > 0)
            && !it.fields[0].ends_with(':')
    };
    let none = || Candidate { lines: start..start, fields: Vec::new(), ..first.clone() };
    rows.iter().find(is_header).cloned().unwrap_or_else(none)
}

impl Wanted<'_> {
    fn rank(self, row: &Candidate) -> Rank {
        let named = self.layout.keys.iter().filter(|it| !self.columns(it, &row.fields).is_empty());
        let count = named.count();
        Rank {
            names_a_key: count > 0,
            lacks_nothing: count > 0 && self.lacking(&row.fields, None).is_none(),
            names_two_keys: count > 1,
            has_no_date: !row.fields.iter().any(|it| is_like_date(it)),
            is_divided: row.separators > 0,
        }
    }

    /// True if a line that would be taken for a title, or for the header, seems to be a row.
    fn is_data_before_first_row(self, row: &Candidate, header: &Header) -> bool {
        let is_before = row.separator == header.separator && row.lines.start < header.lines.end;
        if !is_before || row.fields[0].ends_with(':') {
            return false;
        }
        let read = header.positions.iter().flatten();
        let filled = read.clone().filter_map(|at| row.fields.get(*at)).filter(|it| !it.is_empty());
        if self.layout.first_dates.is_some() {
            return filled.take(1).any(|it| begins_with_date(it));
        }
        let is_number = |text: &String| {
            text.starts_with(|it: char| it.is_ascii_digit())
                && text.chars().all(|it| it.is_ascii_digit() || ".,".contains(it))
        };
        row.lines != header.lines
            && filled.clone().count() >= read.count().clamp(2, 3)
            && filled.clone().any(is_number)
    }

    /// The position that a column's number means. Only a list of dates, which may lack titles, has
    /// such numbers.
    fn number(self, title: &str) -> Option<usize> {
        self.layout.first_dates?;
        title.parse::<usize>().ok()?.checked_sub(1)
    }

    /// The positions of the columns that the user means by `title`.
    fn titled(self, title: &str, titles: &[String]) -> Vec<usize> {
        let is_meant = |at: &usize| !title.is_empty() && is_same_title(&titles[*at], title);
        self.number(title)
            .map_or_else(|| (0..titles.len()).filter(is_meant).collect(), |at| vec![at])
    }

    /// The positions of the columns that may be a key's. A column that the user has named is not
    /// read by its title too.
    fn columns(self, key: &str, titles: &[String]) -> Vec<usize> {
        if let Some(title) = self.options.title_of(key) {
            return self.titled(title, titles);
        }
        let aliases = self.layout.aliases.iter().filter(|it| it.1 == key).map(|it| it.0);
        let names: Vec<&str> = aliases.chain([key]).collect();
        let is_own = |at: &usize| names.iter().any(|name| is_same_title(&titles[*at], name));
        let is_free = |at: &usize| {
            self.options.columns.iter().all(|(_, it)| !self.titled(it, titles).contains(at))
        };
        (0..titles.len()).filter(is_own).filter(is_free).collect()
    }

    /// Says which column is missing, apart from that of the key `found`.
    fn lacking(self, titles: &[String], found: Option<&str>) -> Option<String> {
        let mapped = self.options.columns.iter().map(|(_, title)| title);
        let mapped = mapped.filter(|it| !it.is_empty());
        let mut named = mapped.chain(self.options.conditions.iter().map(|it| &it.title));
        if let Some(title) = named.find(|it| self.titled(it, titles).is_empty()) {
            return Some(format!("there is no column {}", shown(title)));
        }
        let is_given = |key: &&str| {
            found == Some(*key)
                || self.options.default_of(key).is_some()
                || !self.columns(key, titles).is_empty()
        };
        let key = self.layout.required.iter().find(|group| !group.iter().any(is_given))?[0];
        Some(format!(
            "the column {key} is missing: the table has no column of that title. If another title \
             means it, give --column {key}=TITLE"
        ))
    }

    /// Takes a row as the header. `found` is a key whose position the values have shown.
    fn bind(self, row: &Candidate, width: usize, found: Option<(&str, usize)>) -> Result<Header> {
        let titles = &row.fields;
        if let Some(lacking) = self.lacking(titles, found.map(|(key, _)| key)) {
            bail!("{lacking}");
        }
        let mut positions = Vec::new();
        for key in &self.layout.keys {
            let mut columns = self.columns(key, titles);
            match found {
                Some((dated, at)) if dated == *key => columns = vec![at],
                Some((_, at)) => columns.retain(|it| *it != at),
                None => {}
            }
            if let [first, second, ..] = columns[..] {
                bail!(
                    "the column {key} is there twice, as {} and {}. Choose one with --column \
                     {key}=TITLE",
                    shown(&titles[first]),
                    shown(&titles[second])
                );
            }
            positions.push(columns.pop());
        }
        let mut conditions = Vec::new();
        for condition in &self.options.conditions {
            let columns = self.titled(&condition.title, titles);
            ensure!(columns.len() == 1, "the column {} is there twice", shown(&condition.title));
            conditions.extend(columns);
        }
        let Candidate { lines, separator, separators, fields: titles } = row.clone();
        let header = Header { lines, separator, separators, titles, width, positions, conditions };
        self.check_spelling(&header)?;
        Ok(header)
    }

    /// Refuses to leave out a column that was probably meant to be read.
    fn check_spelling(self, header: &Header) -> Result<()> {
        let unread = header.titles.iter().enumerate().filter(|(at, _)| !header.is_read(*at));
        for (_, title) in unread.filter(|_| self.layout.refuses_misspelt) {
            let keys = self.layout.keys.iter().zip(&header.positions);
            let mut open =
                keys.filter(|(key, at)| at.is_none() && self.options.title_of(key).is_none());
            let is_key = self.layout.keys.iter().any(|key| is_same_title(title, key));
            if let Some((key, _)) = open.find(|(key, _)| !is_key && self.resembles(title, key)) {
                bail!(
                    "there is no column {}. If it means {key}, correct its title. To leave it out, \
                     give --column {key}=",
                    shown(title)
                );
            }
        }
        Ok(())
    }

    /// True if a title may have been meant as a key's. A user who maps columns has a foreign
    /// layout, in which only a typing error counts.
    fn resembles(self, title: &str, key: &str) -> bool {
        if !self.options.columns.is_empty() {
            return is_misspelt(title, key);
        }
        let without_unit = title.split(['(', '[', '%']).next().unwrap_or(title);
        let reversed = Vec::from_iter(without_unit.rsplit([' ', '_', '-'])).concat();
        let aliases = self.layout.aliases.iter().filter(|it| it.1 == key).map(|it| it.0);
        aliases.chain([key]).any(|name| {
            is_misspelt(without_unit, name)
                || is_same_title(without_unit, name)
                || is_same_title(without_unit, &format!("{name}s"))
                || is_same_title(&reversed, name)
        })
    }
}

/// True for a date, also with a mark or a name after it.
fn begins_with_date(text: &str) -> bool {
    let ends = text.char_indices().map(|(at, letter)| at + letter.len_utf8());
    ends.take(DATE_LETTERS_MAX).any(|end| is_like_date(&text[..end]))
}

/// True if a title is the key with one letter added, dropped or changed, or with two swapped.
fn is_misspelt(title: &str, key: &str) -> bool {
    let [title, key] = [title, key].map(|it| letters(it).collect::<String>());
    key.len() >= MISSPELT_LETTERS_MIN && strsim::osa_distance(&title, &key) <= 1
}
