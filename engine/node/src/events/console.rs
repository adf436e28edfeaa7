//! Events as lines on standard output and standard error.

use super::entry::Event;
use super::kinds::Level;
use gavel_text::printable;
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;

/// How events are printed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum LogFormat {
    /// Sentences.
    #[default]
    Text,
    /// One JSON object a line, on standard error.
    Json,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Console {
    pub(super) format: LogFormat,
    quiet: bool,
    /// Standard error is journald, which strips a priority from the start of each line.
    is_journald: bool,
}

pub(super) enum Line {
    Out(String),
    Err(String),
}

impl Console {
    pub(super) fn new(format: LogFormat, quiet: bool) -> Self {
        // systemd.exec(5), $JOURNAL_STREAM.
        let is_journald = std::fs::metadata("/proc/self/fd/2").is_ok_and(|stderr| {
            std::env::var("JOURNAL_STREAM") == Ok(format!("{}:{}", stderr.dev(), stderr.ino()))
        });
        Self { format, quiet, is_journald }
    }

    pub(super) fn line(self, event: &Event) -> Option<Line> {
        let priority = match event.level {
            Level::Info if self.quiet => return None,
            Level::Warning if self.is_journald => "<4>",
            Level::Error if self.is_journald => "<3>",
            _ => "",
        };
        let text = match self.format {
            LogFormat::Text => format!("gaveld: {}", event.message),
            LogFormat::Json => serde_json::to_string(event).ok()?,
        };
        Some(Line::Err(format!("{priority}{}\n", printable(&text))))
    }

    pub(super) fn announcement(self, event: &Event, text: &str) -> Option<Line> {
        match self.format {
            LogFormat::Text => (!self.quiet).then(|| Line::Out(printable(text) + "\n")),
            LogFormat::Json => self.line(event),
        }
    }
}

impl Line {
    pub(super) fn write(self) -> io::Result<()> {
        match self {
            Self::Out(text) => io::stdout().write_all(text.as_bytes()),
            Self::Err(text) => io::stderr().write_all(text.as_bytes()),
        }
    }
}
