//! The output of `gavel feed read`: readable text on standard output, or files of raw messages.

use super::{ReadArgs, words};
use crate::outcome::Outcome;
use anyhow::{Context, Result, ensure};
use gavel_client::feed::{Body, Books, Contradiction, SessionName, decode, decode_product};
use gavel_command::feed::write_message;
use gavel_types::FeedChannel;
use gavel_types::SystemEventCode::StartOfSystemHours;
use gavel_types::TradingState::Delisted;
use serde_json::json;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

/// The buffered text is printed once it has this many bytes.
const PRINT_BYTES: usize = 32 << 10;

pub(super) struct Output<'a> {
    args: &'a ReadArgs,
    books: Books,
    text: String,
    /// Each file's name and its number of messages. Only the last one is open.
    files: Vec<(PathBuf, u64)>,
    file: Option<BufWriter<File>>,
    /// Messages printed or written.
    count: u64,
    has_symbol: bool,
    /// On the wide channel: the id of the first instrument that bore each spelling of `--symbol`.
    /// ITCH has no lasting id, since a renamed instrument gets a new locate.
    kept: BTreeMap<String, u32>,
    /// A description of each gap or contradiction found in the feed.
    pub(super) errors: Vec<String>,
}

fn create(path: &Path) -> Result<BufWriter<File>> {
    let file = crate::private_file::create(path)?;
    Ok(BufWriter::new(file))
}

impl<'a> Output<'a> {
    pub(super) fn new(args: &'a ReadArgs) -> Result<Self> {
        Ok(Self {
            args,
            books: Books::default(),
            text: String::new(),
            files: args.out.iter().map(|path| (path.clone(), 0)).collect(),
            file: args.out.as_deref().map(create).transpose()?,
            count: 0,
            has_symbol: args.symbol.is_none(),
            kept: BTreeMap::new(),
            errors: Vec::new(),
        })
    }

    pub(super) fn is_full(&self) -> bool {
        self.args.count == Some(self.count)
    }

    /// Begins a feed session: empties the books, and opens a new file if the last one has messages.
    pub(super) fn begin(&mut self, session: SessionName, by_snapshot: bool) -> Result<()> {
        if self.is_full() {
            return Ok(());
        }
        self.flush()?;
        self.books = Books::default();
        let how = if by_snapshot { "a snapshot" } else { "its first message" };
        eprintln!("Session {}, from {how}.", session.escape_ascii());
        if self.files.last().is_some_and(|(_, count)| *count > 0) {
            let mut name = self.files[0].0.clone().into_os_string();
            name.push(format!(".{}", self.files.len() + 1));
            self.file = Some(create(name.as_ref())?);
            self.files.push((name.into(), 0));
        }
        Ok(())
    }

    /// Prints or writes one message. A message from a snapshot has no sequence number.
    pub(super) fn message(&mut self, number: Option<u64>, bytes: &[u8]) -> Result<()> {
        if self.is_full() {
            return Ok(());
        }
        let channel = self.args.channel;
        if let Some(message) = decode_product(channel, bytes) {
            let id = message.instrument;
            if self.args.symbol.is_some() && self.kept.values().all(|kept| *kept != id) {
                return Ok(());
            }
            return self.put(number, bytes, |it| words::product_line(&message, it.instrument(id)));
        }
        let message = decode(channel, bytes).with_context(|| {
            let other = FeedChannel::BOTH.into_iter().find(|it| decode(*it, bytes).is_some());
            let remedy = other.map(|it| format!(": add --channel {}", it.name()));
            format!(
                "Gavel's {} channel has no such message{}",
                channel.name(),
                remedy.unwrap_or_default()
            )
        })?;
        let trade = self.books.apply(&message)?;
        let instrument = self.books.instrument(message.instrument);
        if let Some((wanted, instrument)) = self.args.symbol.as_ref().zip(instrument) {
            let id = message.instrument;
            let name = instrument.name();
            let is_named = name.eq_ignore_ascii_case(wanted);
            if is_named && channel == FeedChannel::Wide && !self.kept.contains_key(name) {
                self.kept.insert(name.into(), id);
            }
            let is_kept = self.kept.values().any(|kept| *kept == id);
            let is_wanted = is_kept || is_named && channel == FeedChannel::Itch;
            if !is_wanted {
                if is_named && matches!(message.body, Body::Instrument { .. }) {
                    eprintln!("gavel: WARNING: instrument {id} took the name, and is left out.");
                }
                return Ok(());
            }
            if !is_kept && message.body == Body::State(Delisted) {
                eprintln!(
                    "gavel: WARNING: the instrument is delisted or renamed. On the itch channel, \
                     --symbol follows the name, which another instrument may take."
                );
            }
            self.has_symbol = true;
        }
        // Only a live snapshot shows the present. Any other source may list the instrument later.
        let is_present = number.is_none() && self.args.path.is_none();
        if message.body == Body::System(StartOfSystemHours) && !self.has_symbol && is_present {
            eprintln!("gavel: the {} channel does not list this instrument so far", channel.name());
        }
        // ITCH files have no message for the end of a snapshot.
        if self.file.is_some() && matches!(message.body, Body::SnapshotEnd { .. }) {
            return Ok(());
        }
        self.put(number, bytes, |books| {
            words::line(channel, &message, books.instrument(message.instrument), trade)
        })
    }

    /// Writes a message's bytes to the file, or else prints its `line`.
    fn put(
        &mut self,
        number: Option<u64>,
        bytes: &[u8],
        line: impl FnOnce(&Books) -> String,
    ) -> Result<()> {
        match self.file.as_mut().zip(self.files.last_mut()) {
            Some((file, (path, count))) => {
                write_message(file, bytes)
                    .with_context(|| format!("cannot write {}", path.display()))?;
                *count += 1;
            }
            None => {
                let number = number.map_or("-".into(), |number| number.to_string());
                let line = line(&self.books);
                writeln!(self.text, "{number:>10} {line}")?;
            }
        }
        self.count += 1;
        if self.text.len() >= PRINT_BYTES { self.flush() } else { Ok(()) }
    }

    pub(super) fn flush(&mut self) -> Result<()> {
        print!("{}", std::mem::take(&mut self.text));
        let Some((file, (path, _))) = self.file.as_mut().zip(self.files.last()) else {
            return Ok(());
        };
        file.flush().with_context(|| format!("cannot write {}", path.display()))
    }

    /// Flushes the output, and reports what was written. `read` is the result of reading the feed.
    pub(super) fn finish(mut self, read: Result<()>, is_json: bool) -> Result<Outcome> {
        let flushed = self.flush();
        if let Some((path, 0)) = self.files.last() {
            std::fs::remove_file(path)?;
            self.files.pop();
        }
        match read.and(flushed) {
            Err(error) if error.is::<Contradiction>() => self.errors.push(format!("{error:#}")),
            other => other?,
        }
        let symbol = self.args.symbol.as_deref().unwrap_or_default();
        ensure!(
            self.has_symbol || self.is_full(),
            "the {} channel has no instrument {symbol:?}: try --channel {}",
            self.args.channel.name(),
            if self.args.channel == FeedChannel::Itch { "wide" } else { "itch" }
        );
        self.errors.iter().for_each(|invalid| eprintln!("gavel: INCOMPLETE: {invalid}"));
        if is_json {
            let files = self
                .files
                .iter()
                .map(|(path, count)| json!({ "path": path.to_string_lossy(), "messages": count }));
            println!("{}", json!({ "files": files.collect::<Vec<_>>(), "missing": self.errors }));
        } else {
            self.files
                .iter()
                .for_each(|(path, count)| println!("wrote {count} messages to {}", path.display()));
        }
        Ok(Outcome::success_if(self.errors.is_empty()))
    }
}
