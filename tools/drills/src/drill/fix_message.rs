//! FIX messages as a simulated firm writes and reads them, without I/O or any code of the gateway.
//!
//! The simulator and the tests of `gavel` include this file too.

use std::ops::Range;

/// The character that ends each field. People write `|` for it.
const SOH: &str = "\x01";

/// Adds BeginString, BodyLength and CheckSum to fields that are written with `|`.
pub(crate) fn frame(begin_string: &str, fields: &str) -> Vec<u8> {
    let text = format!("8={begin_string}|9={}|{fields}", fields.len()).replace('|', SOH);
    let sum = text.bytes().fold(0_u8, u8::wrapping_add);
    format!("{text}10={sum:03}{SOH}").into_bytes()
}

/// A message, or a part of one. It is displayed with `|` after each field.
#[derive(Clone)]
pub(crate) struct Message {
    text: String,
    /// Each field's tag, and where its value is in `text`.
    fields: Vec<(u32, Range<usize>)>,
}

impl Message {
    /// Takes the first message from `bytes`, if it is complete.
    pub(crate) fn take(bytes: &mut &[u8]) -> Option<Self> {
        let trailer = bytes.windows(4).position(|window| window == b"\x0110=")?;
        let message = bytes.split_off(..trailer + "|10=000|".len())?;
        Some(Self::parse(String::from_utf8_lossy(message).into_owned()))
    }

    fn parse(text: String) -> Self {
        let mut fields = Vec::with_capacity(32);
        let mut start = 0;
        for field in text.split('\x01') {
            let end = start + field.len();
            if let Some((tag, value)) = field.split_once('=')
                && let Ok(tag) = tag.parse()
            {
                fields.push((tag, end - value.len()..end));
            }
            start = end + 1;
        }
        Self { text, fields }
    }

    /// Each field's tag and value.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (u32, &str)> {
        self.fields.iter().map(|(tag, value)| (*tag, &self.text[value.clone()]))
    }

    /// The value of the first field with this tag; empty if there is none.
    pub(crate) fn get(&self, tag: u32) -> &str {
        self.fields().find(|field| field.0 == tag).map_or("", |field| field.1)
    }
}

/// Reads fields that are written with `|`.
impl From<&str> for Message {
    fn from(fields: &str) -> Self {
        Self::parse(fields.replace('|', SOH))
    }
}

impl std::fmt::Display for Message {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.text.replace(SOH, "|"))
    }
}

impl std::fmt::Debug for Message {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Display::fmt(self, f)
    }
}
