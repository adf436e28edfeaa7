//! Encodings and line ends, as editors and shells produce them.
//!
//! Inputs -> outputs: bytes -> UTF-8, as a stream or as a whole text.
//! Invariants: an encoding is taken from a byte-order mark, or from zero bytes that only UTF-16
//! has. A file that is read whole must be Unicode, unless it is a table: a guessed code page could
//! garble its paths.
//! Limits: [`FILE_BYTES_MAX`].

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use encoding_rs_io::DecodeReaderBytesBuilder;
use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Cursor, Read};
use std::path::Path;
use zeroize::Zeroizing;

/// Most bytes of a file that is read whole: a configuration of 65,536 instruments takes 12 MiB.
pub const FILE_BYTES_MAX: usize = 64 << 20;

const SAVE_AS_UTF_8: &str = "Save the file as UTF-8: editors offer it as \"encoding\"";

/// What is wrong with a text, where, and what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {what}. {fix}")]
pub struct EncodingError {
    /// The line number, from 1.
    pub line: usize,
    pub what: String,
    pub fix: &'static str,
}

/// Why a file gave no text.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{file} cannot be read: {error}")]
    Io { file: String, error: io::Error },
    #[error("{file}:{}: {}. {}", .why.line, .why.what, .why.fix)]
    Text { file: String, why: EncodingError },
}

impl EncodingError {
    pub(crate) fn new(line: usize, what: impl Into<String>, fix: &'static str) -> Self {
        Self { line, what: what.into(), fix }
    }

    pub(crate) fn zeros(line: usize) -> Self {
        let fix = "Write the file again, in one encoding: a crash leaves zeros in a file that was \
                   being saved, and PowerShell's >> adds UTF-16 to any file";
        Self::new(line, "there are zero bytes", fix)
    }
}

/// The text of a file or a pipe, with LF at the end of its lines.
///
/// # Errors
/// If it cannot be read, has more than [`FILE_BYTES_MAX`], or is no text.
pub fn read(path: &Path) -> Result<String, Error> {
    read_at_most(path, FILE_BYTES_MAX)
}

/// As [`read`], with a lower limit.
///
/// # Errors
/// As for [`read`].
pub fn read_at_most(path: &Path, bytes_max: usize) -> Result<String, Error> {
    read_table_or_text(path, bytes_max, |_| false)
}

/// As [`read_at_most`], but a file that `is_table` may also be in Windows-1252.
///
/// # Errors
/// As for [`read`].
pub fn read_table_or_text(
    path: &Path,
    bytes_max: usize,
    is_table: fn(&str) -> bool,
) -> Result<String, Error> {
    let file = crate::shown_path(path);
    let mut bytes = Zeroizing::new(Vec::new());
    let read =
        File::open(path).and_then(|it| it.take(bytes_max as u64 + 1).read_to_end(&mut bytes));
    match read {
        Ok(_) if bytes.len() <= bytes_max => decode(&bytes).or_else(|why| {
            let text = is_western(&bytes).then(|| plain_lines(&utf_8_or_western(&bytes)));
            let table = text.map(Zeroizing::new).filter(|it| is_table(it));
            table.map(|it| it.to_string()).ok_or(Error::Text { file, why })
        }),
        Ok(_) => {
            let why = format!("it has more than {} MiB", bytes_max >> 20);
            Err(Error::Io { file, error: io::Error::new(io::ErrorKind::FileTooLarge, why) })
        }
        Err(error) => Err(Error::Io { file, error }),
    }
}

/// The one guess of a code page: what is not UTF-8 is Windows-1252. Separators and digits are the
/// same in other code pages, and this one also has the no-break space that groups digits.
pub(crate) fn utf_8_or_western(bytes: &[u8]) -> Cow<'_, str> {
    let western = |_| WINDOWS_1252.decode_without_bom_handling(bytes).0;
    std::str::from_utf8(bytes).map_or_else(western, Cow::Borrowed)
}

/// False if that guess would garble names: the bytes have UTF-8 too, or whole words beyond ASCII.
fn is_western(bytes: &[u8]) -> bool {
    let is_utf_8 = |line: &[u8]| !line.is_ascii() && std::str::from_utf8(line).is_ok();
    encoding(bytes) == Ok(UTF_8)
        && !bytes.contains(&0)
        && !bytes.split(|byte| *byte == b'\n').any(is_utf_8)
        && bytes.windows(3).all(|run| run.iter().any(u8::is_ascii))
}

/// The text in these bytes, with LF at the end of its lines.
///
/// # Errors
/// If they are neither UTF-8 nor UTF-16, or damaged: with the line where that shows.
pub fn decode(bytes: &[u8]) -> Result<String, EncodingError> {
    let encoding = encoding(bytes)?;
    // Drop a one-byte line end that another program may have appended to a UTF-16 text.
    let is_padded =
        encoding != UTF_8 && bytes.len() % 2 == 1 && bytes[bytes.len() - 1].is_ascii_whitespace();
    let bytes = &bytes[..bytes.len() - usize::from(is_padded)];
    let (text, is_damaged) = encoding.decode_without_bom_handling(bytes);
    if let Some(at) = text.find('\0') {
        return Err(EncodingError::zeros(line_after(&text.as_bytes()[..at])));
    }
    if !is_damaged {
        return Ok(plain_lines(&text));
    }
    let (at, what) = if encoding == UTF_8 {
        let at = Encoding::utf8_valid_up_to(bytes);
        let like = "looks like a letter of a code page (\"ANSI\")";
        (at, format!("this is not UTF-8: byte 0x{:02X} {like}", bytes[at]))
    } else {
        let at = text.find(char::REPLACEMENT_CHARACTER).expect("the decoder marks damage");
        (at, "the file is UTF-16 up to here, and invalid from here on".into())
    };
    Err(EncodingError::new(line_after(&text.as_bytes()[..at]), what, SAVE_AS_UTF_8))
}

/// Converts every line end to LF. Removes byte-order marks, which also begin a line where files
/// were concatenated, and DOS's end-of-file mark.
pub(crate) fn plain_lines(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for line in text.trim_end_matches('\u{1A}').split_inclusive('\n') {
        let bare = line.strip_suffix('\n').map(|bare| bare.trim_end_matches('\r'));
        let letters = bare.unwrap_or(line).trim_start_matches('\u{feff}');
        plain.extend(letters.split('\r').flat_map(|part| ["\n", part]).skip(1));
        plain.extend(bare.map(|_| '\n'));
    }
    plain
}

/// The number (from 1) of the line in which `before` ends. Lines may end with LF, CR or both.
fn line_after(before: &[u8]) -> usize {
    let count = |end: u8| before.iter().filter(|byte| **byte == end).count();
    count(b'\n').max(count(b'\r')) + 1
}

/// Detects UTF-16 from a file's first bytes; any other text is UTF-8. Refuses archives.
fn encoding(head: &[u8]) -> Result<&'static Encoding, EncodingError> {
    const UNPACK: &str = "Unpack it first";
    let (what, fix) = match head {
        [0xFF, 0xFE, 0, 0, ..] | [0, 0, 0xFE, 0xFF, ..] => ("this is UTF-32", SAVE_AS_UTF_8),
        [0xFF, 0xFE, ..] | [1..=u8::MAX, 0, 1..=u8::MAX, 0, ..] => return Ok(UTF_16LE),
        [0xFE, 0xFF, ..] | [0, 1..=u8::MAX, 0, 1..=u8::MAX, ..] => return Ok(UTF_16BE),
        [b'P', b'K', 3, 4, ..] => {
            ("it is a workbook or a ZIP archive", "Unpack the archive, or save the sheet as CSV")
        }
        [0xd0, 0xcf, 0x11, 0xe0, ..] => ("it is a workbook", "Save the sheet as CSV"),
        [b'{', b'\\', b'r', b't', ..] => ("it is rich text (RTF)", "Save it as plain text"),
        [0x1f, 0x8b, ..] => ("it is packed with gzip", UNPACK),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => ("it is packed with zstd", UNPACK),
        [0xfd, b'7', b'z', b'X', ..] => ("it is packed with xz", UNPACK),
        [b'7', b'z', 0xbc, 0xaf, ..] => ("it is packed with 7-Zip", UNPACK),
        // The block magic distinguishes bzip2 from a token that begins with "BZh".
        [b'B', b'Z', b'h', b'1'..=b'9', b'1', b'A', ..] => ("it is packed with bzip2", UNPACK),
        _ => return Ok(UTF_8),
    };
    Err(EncodingError::new(1, what, fix))
}

/// Returns the first bytes, and a reader of the whole stream. Stops at a line end, so that a short
/// first line typed by a person does not block.
pub(crate) fn peek(mut from: impl Read) -> io::Result<(Vec<u8>, impl Read)> {
    let mut head = Vec::new();
    let mut chunk = [0; 8];
    while head.len() < chunk.len() && !head.contains(&b'\n') {
        match from.read(&mut chunk) {
            Ok(0) => break,
            Ok(bytes) => head.extend_from_slice(&chunk[..bytes]),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok((head.clone(), Cursor::new(head).chain(from)))
}

/// Converts a UTF-16 stream to UTF-8; passes any other stream through.
pub(crate) fn decoded(bytes: impl Read + 'static) -> anyhow::Result<Box<dyn Read>> {
    let (head, bytes) = peek(bytes)?;
    Ok(match encoding(&head)? {
        encoding if encoding == UTF_8 => Box::new(bytes),
        utf_16 => Box::new(DecodeReaderBytesBuilder::new().encoding(Some(utf_16)).build(bytes)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Lines;

    const TEXT: &str = "# Börse\n[node]\ndata_dir = \"./ü\"\n";

    fn utf_16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_file_is_read_alike_whole_and_by_lines_however_it_was_saved() {
        let marked = format!("\u{FEFF}{TEXT}");
        let saved = [
            TEXT.into(),
            marked.clone().into_bytes(),
            marked.replace('\n', "\r\n").into_bytes(),
            utf_16(&marked, u16::to_le_bytes),
            utf_16(&marked, u16::to_be_bytes),
            utf_16(TEXT, u16::to_le_bytes),
            utf_16(TEXT, u16::to_be_bytes),
            TEXT.replace('\n', "\r").into(),
            TEXT.replacen('\n', "\r", 1).into(),
            TEXT.replace("[node]", "\u{FEFF}[node]").into(),
            format!("{TEXT}\u{1A}").into(),
        ];
        for bytes in saved {
            assert_eq!(decode(&bytes).as_deref(), Ok(TEXT), "{bytes:02x?}");
            let mut lines = Lines::new("my.toml".into(), Cursor::new(bytes)).unwrap();
            let lines = std::iter::from_fn(|| Some(lines.next_line().unwrap()?.into_owned()));
            assert_eq!(lines.collect::<Vec<_>>(), TEXT.lines().collect::<Vec<_>>());
        }
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn what_is_no_text_is_named_with_its_line() {
        let mut cut = utf_16("\u{FEFF}a\nb", u16::to_le_bytes);
        cut.extend([0, 0xD8, b'x', 0]);
        let cases: [(&[u8], usize, &str); 6] = [
            (b"[node]\r\n# B\xF6rse\r\n", 2, "not UTF-8: byte 0xF6"),
            (b"[node]\r# B\xF6rse\r", 2, "code page"),
            (b"\xFF\xFE\0\0[\0\0\0", 1, "UTF-32"),
            (b"[node]\n\n\0\0\0", 3, "zero bytes"),
            (b"\x1f\x8b\x08", 1, "gzip"),
            (&cut, 2, "UTF-16 up to here"),
        ];
        for (bytes, line, part) in cases {
            let invalid = decode(bytes).unwrap_err();
            assert!(invalid.line == line && invalid.what.contains(part), "{invalid}");
        }
    }
}
