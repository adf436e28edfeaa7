//! Opens files and pipes, and decompresses them.
//!
//! Inputs -> outputs: a path -> its text from the beginning, as often as it is asked for.
//! Invariants: the format is detected from the first bytes, never from the name. A pipe cannot be
//! rewound, so it is copied to an unnamed temporary file.
//! Limits: [`PIPE_BYTES_MAX`]; one reader at a time.

use super::encoding::peek;
use super::{Lines, PIPE_BYTES_MAX};
use anyhow::{Context, Result, ensure};
use std::fs::File;
use std::io::{BufReader, Read, Seek};
use std::path::Path;

/// Bytes that are read from a file at one time.
const READ_BYTES: usize = 256 << 10;

/// A text that can be read again.
#[derive(Debug)]
pub struct Source {
    name: String,
    file: File,
}

impl Source {
    /// Opens a file, or takes all that comes through a pipe.
    ///
    /// # Errors
    /// If it cannot be read, or a pipe brings more than [`PIPE_BYTES_MAX`].
    pub fn open(path: &Path) -> Result<Self> {
        Self::bounded(path, PIPE_BYTES_MAX)
    }

    fn bounded(path: &Path, pipe_bytes_max: u64) -> Result<Self> {
        let (path, name) = match path.to_str() {
            Some("-") => (Path::new("/dev/stdin"), "standard input".to_owned()),
            _ => (path, crate::shown_path(path)),
        };
        let file = File::open(path).with_context(|| format!("{name} cannot be read"))?;
        let kind = file.metadata().with_context(|| format!("{name} cannot be read"))?.file_type();
        ensure!(!kind.is_dir(), "{name} is a directory: name a file in it");
        let file = if kind.is_file() { file } else { keep(file, &name, pipe_bytes_max)? };
        Ok(Self { name, file })
    }

    /// The source's name in messages.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Reads the text from its beginning. Earlier readers must not be used again.
    ///
    /// # Errors
    /// If it cannot be read, or is no text.
    pub fn lines(&self) -> Result<Lines> {
        let opened = self.file.try_clone().and_then(|mut file| {
            file.rewind()?;
            Ok(file)
        });
        let text = opened.map_err(Into::into).and_then(unpacked);
        let text = text.with_context(|| format!("{} cannot be read", self.name))?;
        Lines::new(self.name.clone(), text)
    }
}

/// Copies a pipe into an unnamed temporary file.
fn keep(pipe: File, name: &str, bytes_max: u64) -> Result<File> {
    let mut kept = tempfile::tempfile().context("no temporary file can be made (TMPDIR)")?;
    let copied = std::io::copy(&mut pipe.take(bytes_max + 1), &mut kept);
    let bytes = copied.with_context(|| {
        format!("{name} cannot be kept in a temporary file: save it as a file, and name that")
    })?;
    ensure!(
        bytes <= bytes_max,
        "{name} brings more than {bytes_max} bytes: save it as a file, and name that"
    );
    Ok(kept)
}

fn unpacked(file: File) -> Result<Box<dyn Read>> {
    let (head, file) = peek(file)?;
    let file = BufReader::with_capacity(READ_BYTES, file);
    Ok(match head[..] {
        [0x1f, 0x8b, ..] => Box::new(flate2::bufread::MultiGzDecoder::new(file)),
        // A zstd frame, or a skippable frame.
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => {
            Box::new(zstd::Decoder::with_buffer(file)?)
        }
        _ => Box::new(file),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    const TEXT: &str = "N,1\nB,0\n";

    fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    fn gzip(text: &[u8]) -> Vec<u8> {
        let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packer.write_all(text).unwrap();
        packer.finish().unwrap()
    }

    fn read(source: &Source) -> Result<Vec<String>> {
        let mut lines = source.lines()?;
        let mut found = Vec::new();
        while let Some(line) = lines.next_line()? {
            found.push(line.into_owned());
        }
        Ok(found)
    }

    fn saved(bytes: &[u8]) -> (tempfile::TempDir, Source) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("day.csv");
        std::fs::write(&path, bytes).unwrap();
        let source = Source::open(&path).unwrap();
        (dir, source)
    }

    #[test]
    fn packing_and_encoding_change_nothing() {
        let marked = format!("\u{feff}{TEXT}");
        let members = [gzip(b"N,1\n"), gzip(b"B,0\n")].concat();
        for (how, bytes) in [
            ("plain", TEXT.as_bytes().to_vec()),
            ("UTF-8 with a mark", marked.clone().into_bytes()),
            ("UTF-16, little endian", utf16(&marked, u16::to_le_bytes)),
            ("UTF-16, big endian", utf16(&marked, u16::to_be_bytes)),
            ("UTF-16 without a mark", utf16(TEXT, u16::to_le_bytes)),
            ("UTF-16 without a mark, big endian", utf16(TEXT, u16::to_be_bytes)),
            ("gzip", gzip(TEXT.as_bytes())),
            ("gzip in two members", members),
            ("gzip of UTF-16", gzip(&utf16(&marked, u16::to_le_bytes))),
            ("zstd", zstd::encode_all(TEXT.as_bytes(), 1).unwrap()),
        ] {
            let (_dir, source) = saved(&bytes);
            for _ in 0..2 {
                assert_eq!(read(&source).unwrap(), ["N,1", "B,0"], "{how}");
            }
        }
    }

    #[test]
    fn what_is_no_text_is_named() {
        let torn = gzip(TEXT.repeat(50).as_bytes());
        for (bytes, said) in [
            (&b"PK\x03\x04rest"[..], "save the sheet as CSV"),
            (b"\xd0\xcf\x11\xe0\xa1", "workbook"),
            (b"\xfd7zXZ\0", "packed with xz"),
            (b"BZh91AY", "packed with bzip2"),
            (b"7z\xbc\xaf\x27\x1c", "packed with 7-Zip"),
            (&torn[..torn.len() / 2], "day.csv"),
        ] {
            let (_dir, source) = saved(bytes);
            let error = format!("{:#}", read(&source).unwrap_err());
            assert!(error.contains(said) && error.contains("day.csv"), "{error}");
        }
    }

    #[test]
    fn a_pipe_can_be_read_twice_and_its_size_is_limited() {
        for (bytes_max, fits) in [(TEXT.len() as u64, true), (TEXT.len() as u64 - 1, false)] {
            let (reader, mut writer) = std::io::pipe().unwrap();
            writer.write_all(TEXT.as_bytes()).unwrap();
            drop(writer);
            let name = format!("/dev/fd/{}", std::os::fd::AsRawFd::as_raw_fd(&reader));
            let source = Source::bounded(Path::new(&name), bytes_max);
            if fits {
                let source = source.unwrap();
                assert_eq!(read(&source).unwrap(), read(&source).unwrap());
                assert_eq!(read(&source).unwrap().len(), 2);
            } else {
                let error = source.unwrap_err().to_string();
                assert!(error.contains("save it as a file"), "{error}");
            }
        }
    }
}
