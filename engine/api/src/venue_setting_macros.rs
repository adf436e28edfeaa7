//! How a field of the venue file is written as a flag, and as a column of a table.
//!
//! A row of `entries!` declares a field once:
//!
//! ```text
//! /// Least value of one order; 0 for any.
//! value_min: Scalar = flag("AMOUNT", Kind::Decimal).shown_in(Section::Contract),
//! ```
//!
//! This gives the key `value_min` in JSON and TOML, its OpenAPI description, the flag
//! `--value-min <AMOUNT>` with its help, the column of an imported table, and the column
//! `VALUE_MIN` of `gavel venue instrument show`. A row without `=` gives only the key and its
//! description.
//!
//! Not here: what a value means, and whether it is valid (gavel-venue).

/// A document whose fields can be written as flags or columns.
pub trait Fields {
    /// The fields that have a [`Syntax`], in the order of their declaration.
    fn fields() -> Vec<Field>;
}

/// A field of a document.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// Its key in JSON and TOML.
    pub key: &'static str,
    /// Its doc comment, on one line.
    pub description: &'static str,
    pub syntax: Syntax,
}

/// How a field is written outside JSON and TOML. Begin with [`flag`] or [`column()`].
#[derive(Clone, Copy, Debug)]
pub struct Syntax {
    pub kind: Kind,
    /// The placeholder for the flag's value, such as `PRICE`; `None` if the field has no flag.
    pub value_name: Option<&'static str>,
    /// The flag's name; by default the key, with hyphens.
    pub flag_name: Option<&'static str>,
    /// The flag's help; by default the field's description.
    pub help: Option<&'static str>,
    /// A flag that cannot be given together with this one.
    pub conflicts_with: Option<&'static str>,
    pub section: Option<Section>,
}

/// The values that a field takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Any text, such as a name or a time.
    Text,
    /// Texts with commas between them. `""` is the empty list.
    List,
    /// One of these words. A table may write it in capitals.
    OneOf(&'static [&'static str]),
    /// The name of a time zone, or an offset such as `-05:00`.
    TimeZone,
    /// `true` or `false`. The flag alone means `true`.
    Bool,
    U8,
    U16,
    U32,
    U64,
    /// A decimal number that is not negative.
    Decimal,
    /// A decimal number that may be negative.
    Price,
    /// A price, or `none`.
    PriceOrNone,
    /// A distance between prices, a percentage, or `none`.
    Width,
    /// A percentage that may be negative.
    Rate,
}

/// A table that `gavel venue instrument show` prints for an instrument's product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Section {
    /// The tick table and the terms of the contract.
    Contract,
    /// The assets and fees of a funded instrument.
    Funding,
}

/// A field with a flag. In an instrument, it is also a column of an imported table.
#[must_use]
pub fn flag(value_name: &'static str, kind: Kind) -> Syntax {
    Syntax { value_name: Some(value_name), ..column(kind) }
}

/// A field of an instrument that is a column of an imported table, and has no derived flag.
#[must_use]
pub fn column(kind: Kind) -> Syntax {
    Syntax {
        kind,
        value_name: None,
        flag_name: None,
        help: None,
        conflicts_with: None,
        section: None,
    }
}

impl Syntax {
    pub(crate) fn named(self, flag_name: &'static str) -> Self {
        Self { flag_name: Some(flag_name), ..self }
    }

    pub(crate) fn help(self, help: &'static str) -> Self {
        Self { help: Some(help), ..self }
    }

    pub(crate) fn conflicts_with(self, flag_name: &'static str) -> Self {
        Self { conflicts_with: Some(flag_name), ..self }
    }

    pub(crate) fn shown_in(self, section: Section) -> Self {
        Self { section: Some(section), ..self }
    }
}

impl Field {
    /// The field that a row declares; `None` if the row gives no syntax.
    pub(crate) fn of_row(
        identifier: &'static str,
        doc_comment: &'static str,
        syntax: Option<Syntax>,
    ) -> Option<Self> {
        let key = identifier.trim_start_matches("r#");
        Some(Self { key, description: doc_comment.trim(), syntax: syntax? })
    }
}
