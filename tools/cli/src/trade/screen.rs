//! The screen of `gavel trade`: book, live orders, reports, and a line to type in.

use super::blotter::{Blotter, Notice, Tone};
use super::command::{Command, HELP, LINE_BYTES_MAX};
use super::{Desk, POLL_EVERY};
use crate::data_verbs::words;
use crate::ladder;
use anyhow::Result;
use crossterm::cursor::MoveTo;
use crossterm::event::{self, Event, KeyCode, KeyEvent, KeyModifiers};
use crossterm::style::{Print, StyledContent, Stylize};
use crossterm::terminal::{self, EnterAlternateScreen, LeaveAlternateScreen};
use crossterm::{execute, queue};
use gavel_text::printable;
use gavel_types::{OrderState, Side};
use signal_hook::consts::{SIGINT, SIGTERM};
use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// Most notices, and most typed lines, that are kept.
const KEPT_MAX: usize = 1_000;
/// Notices that PageUp and PageDown move by.
const PAGE_LINES: usize = 5;

#[derive(Default)]
struct Screen {
    input: String,
    history: Vec<String>,
    /// How far Up has gone back in the history.
    recalled: usize,
    notices: Vec<Notice>,
    /// How far PageUp has gone back in the notices.
    scrolled: usize,
    is_done: bool,
}

/// Runs until the trader quits.
pub(super) fn run(desk: &mut Desk<'_>) -> Result<()> {
    let stop = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&stop))?;
    }
    if desk.blotter.is_history_lost {
        desk.blotter
            .note(Tone::Refusal, "old reports are gone: orders and fills may be missing here");
    } else if desk.blotter.notices.is_empty() {
        HELP.lines().for_each(|line| desk.blotter.note(Tone::Plain, line));
    }
    execute!(io::stdout(), EnterAlternateScreen)?;
    terminal::enable_raw_mode()?;
    let ended = Screen::default().run(desk, &stop);
    terminal::disable_raw_mode()?;
    execute!(io::stdout(), LeaveAlternateScreen)?;
    ended
}

impl Screen {
    fn run(&mut self, desk: &mut Desk<'_>, stop: &AtomicBool) -> Result<()> {
        let mut refreshed = Instant::now();
        let mut drawn = None;
        while !self.is_done && !stop.load(Ordering::Relaxed) {
            let is_idle = desk.poll(Duration::ZERO)?;
            if is_idle && refreshed.elapsed() >= Duration::from_millis(desk.args.refresh_ms) {
                desk.ask_for_book()?;
                refreshed = Instant::now();
            }
            let heard = (desk.client.counters().delivered, desk.market.changes);
            let state = Some((heard, desk.client.is_established()));
            if state != drawn || !desk.blotter.notices.is_empty() {
                desk.take_book_of_feed();
                self.notices.append(&mut desk.blotter.notices);
                self.notices.drain(..self.notices.len().saturating_sub(KEPT_MAX));
                self.draw(desk)?;
                drawn = state;
            }
            if event::poll(POLL_EVERY)? {
                if let Event::Key(key) = event::read()? {
                    self.on_key(key, desk);
                }
                drawn = None;
            }
        }
        Ok(())
    }

    fn on_key(&mut self, key: KeyEvent, desk: &mut Desk<'_>) {
        match (key.code, key.modifiers.contains(KeyModifiers::CONTROL)) {
            (KeyCode::Char('c' | 'd'), true) => self.is_done = true,
            (KeyCode::Char('u'), true) | (KeyCode::Esc, _) => self.input.clear(),
            (KeyCode::Char('h'), true) | (KeyCode::Backspace, _) => drop(self.input.pop()),
            (KeyCode::Char('j'), true) | (KeyCode::Enter, _) => {
                if let Err(why) = self.enter(desk) {
                    desk.blotter.note(Tone::Refusal, format!("{why:#}"));
                }
            }
            (KeyCode::Char(c), false) if self.input.len() <= LINE_BYTES_MAX => self.input.push(c),
            (KeyCode::Up, _) => self.recall(self.history.len().min(self.recalled + 1)),
            (KeyCode::Down, _) => self.recall(self.recalled.saturating_sub(1)),
            (KeyCode::PageUp, _) => self.scrolled += PAGE_LINES,
            (KeyCode::PageDown, _) => self.scrolled = self.scrolled.saturating_sub(PAGE_LINES),
            _ => {}
        }
    }

    fn recall(&mut self, back: usize) {
        self.recalled = back;
        self.input = self.history.get(self.history.len() - back).cloned().unwrap_or_default();
    }

    fn enter(&mut self, desk: &mut Desk<'_>) -> Result<()> {
        let line = std::mem::take(&mut self.input);
        let command = desk.parse(&line);
        self.history.extend(Some(line).filter(|line| !line.is_empty()));
        self.history.drain(..self.history.len().saturating_sub(KEPT_MAX));
        self.recalled = 0;
        self.scrolled = 0;
        match command? {
            None => {}
            Some(Command::Quit) => self.is_done = true,
            Some(Command::Help) => {
                HELP.lines().for_each(|line| desk.blotter.note(Tone::Plain, line))
            }
            Some(Command::Orders) => {
                let lines: Vec<String> = desk.blotter.order_lines().collect();
                lines.into_iter().for_each(|line| desk.blotter.note(Tone::Plain, line));
            }
            Some(command) => desk.send(command)?,
        }
        Ok(())
    }

    fn draw(&mut self, desk: &Desk<'_>) -> io::Result<()> {
        let (width, height) = terminal::size()?;
        let mut frame = Frame { bytes: Vec::new(), column: 0, width, row: 0 };
        let status = match desk.client.address().filter(|_| desk.client.is_established()) {
            Some(address) => format!(" {address}  session {}", desk.uuid).stylize(),
            None => " NOT CONNECTED: reconnecting; book and orders are stale".to_owned().red(),
        };
        frame.line(&status.reverse())?;
        // Status, two titles and the prompt take a row each.
        let free = usize::from(height.saturating_sub(4));
        let market = (free * 2 / 3).min(2 * usize::from(desk.args.levels) + 2);
        let blotter = &desk.blotter;
        let position = blotter.positions.get(&blotter.symbol).copied().unwrap_or_default();
        frame.width = width / 2;
        let title =
            format!("Instrument {}, position {position}", blotter.listed.label(blotter.symbol));
        frame.panel(&title, market, book_lines(blotter, market.saturating_sub(2) / 2))?;
        frame.column = width / 2;
        frame.width = width - width / 2;
        frame.row = 1;
        let title = format!("Live orders: {}", blotter.orders.len());
        frame.panel(&title, market, blotter.order_lines().rev().map(Stylize::stylize))?;
        frame.column = 0;
        frame.width = width;
        let hidden = self.notices.len().saturating_sub(free - market);
        self.scrolled = self.scrolled.min(hidden);
        let shown = self.notices.iter().skip(hidden - self.scrolled).map(notice_line);
        let title =
            if self.scrolled == 0 { "Reports (UTC)" } else { "Reports (PageDown for newer)" };
        frame.panel(title, free - market, shown)?;
        let typed = format!("> {}", self.input);
        let cursor = MoveTo(typed.chars().count() as u16, frame.row);
        frame.line(&typed.stylize())?;
        io::stdout().write_all(&frame.bytes)?;
        execute!(io::stdout(), cursor)
    }
}

type Line = StyledContent<String>;

/// One screenful, written at once so that it does not flicker, and the position of its next line.
struct Frame {
    bytes: Vec<u8>,
    column: u16,
    width: u16,
    row: u16,
}

impl Frame {
    /// Draws a line. A cut line ends in an ellipsis, so that a cut number does not look complete.
    fn line(&mut self, line: &Line) -> io::Result<()> {
        let text = printable(line.content());
        let width = usize::from(self.width);
        let fitted = match text.trim_end().chars().count() > width {
            true => format!("{text:.0$}…", width.saturating_sub(1)),
            false => format!("{text:width$.width$}"),
        };
        self.row += 1;
        queue!(self.bytes, MoveTo(self.column, self.row - 1), Print(line.style().apply(fitted)))
    }

    fn panel(
        &mut self,
        title: &str,
        rows: usize,
        lines: impl IntoIterator<Item = Line>,
    ) -> io::Result<()> {
        self.line(&format!("{:─<1$}", format!("── {title} "), usize::from(self.width)).bold())?;
        let blank = std::iter::repeat(String::new().stylize());
        lines.into_iter().chain(blank).take(rows).try_for_each(|line| self.line(&line))
    }
}

/// The book panel: the spread stays in the middle, and the trader's own quantity is shown beside
/// its level.
fn book_lines(blotter: &Blotter, depth: usize) -> Vec<Line> {
    let [bids, asks] = match &blotter.book {
        Ok(sides) => sides.each_ref().map(|side| &side[..side.len().min(depth)]),
        Err(why) => return vec![why.clone().red()],
    };
    let scale = blotter.listed.scale(blotter.symbol);
    let line = |rung: ladder::Rung| {
        let Some((side, price)) = rung.level else { return rung.text.dim() };
        let is_here = |order: &&OrderState| {
            (order.symbol, order.side, order.price) == (blotter.symbol, side, price)
        };
        let own = blotter.orders.values().filter(is_here).map(|order| order.leaves_qty.0);
        let line = match own.sum::<u64>() {
            0 => rung.text.stylize(),
            own => format!("{} mine {}", rung.text, gavel_venue::quantity(own, scale)).bold(),
        };
        if side == Side::Buy { line.green() } else { line.red() }
    };
    let mut lines: Vec<Line> = ladder::rungs(bids, asks, scale).into_iter().map(line).collect();
    lines.splice(1..1, vec![String::new().stylize(); depth - asks.len()]);
    lines
}

fn notice_line(notice: &Notice) -> Line {
    // Hours, minutes and seconds of RFC 3339.
    let time = notice.time.map(|time| format!("{} ", &words::time(time)[11..19]));
    let line = time.unwrap_or_default() + &notice.text;
    match notice.tone {
        Tone::Plain => line.stylize(),
        Tone::Fill => line.dark_yellow().bold(),
        Tone::Refusal => line.red(),
    }
}
