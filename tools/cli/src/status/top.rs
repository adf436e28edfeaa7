//! `gavel top`: the status and the market, redrawn every second.
//!
//! Invariants: the terminal is restored on every exit; figures of a node that has stopped answering
//! are not shown.

use super::market;
use super::screen::{self, Line};
use crate::admin_api::answer::parse;
use crate::admin_api::client::Node;
use crate::outcome::Outcome;
use anyhow::Result;
use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::event::{self, Event, KeyCode, KeyModifiers};
use crossterm::style::{Color, PrintStyledContent, Stylize};
use crossterm::terminal::{
    self, DisableLineWrap, EnableLineWrap, EnterAlternateScreen, LeaveAlternateScreen,
};
use crossterm::{execute, queue};
use signal_hook::consts::{SIGINT, SIGTERM};
use std::io::{Write, stdout};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

const REFRESH: Duration = Duration::from_secs(1);
/// The request timeout. It is longer than a node takes to report that one of its pipeline stages
/// has stalled.
pub(super) const TIMEOUT: Duration = Duration::from_secs(4);

pub(super) fn run(node: &Node) -> Result<Outcome> {
    let is_over = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&is_over))?;
    }
    terminal::enable_raw_mode()?;
    let ended = watch(node, &is_over);
    terminal::disable_raw_mode()?;
    execute!(stdout(), Show, EnableLineWrap, LeaveAlternateScreen)?;
    ended.map(|()| Outcome::Success)
}

fn watch(node: &Node, is_over: &AtomicBool) -> Result<()> {
    execute!(stdout(), EnterAlternateScreen, DisableLineWrap, Hide)?;
    let mut lines = Vec::new();
    let mut due = Instant::now();
    let mut scroll = 0_usize;
    let mut node = node.clone();
    let mut chosen = 0;
    while !is_over.load(Ordering::Relaxed) {
        if Instant::now() >= due {
            lines = fetch(&node, &mut chosen).unwrap_or_else(|error| {
                if let Some(other) = node.substitute() {
                    node = other;
                }
                vec![screen::banner("NO STATUS", Color::Red, &format!("{error:#}"))]
            });
            due = Instant::now() + REFRESH;
        }
        scroll = scroll.min(lines.len() - 1);
        draw(&lines[scroll..], node.client.url())?;
        if event::poll(due.saturating_duration_since(Instant::now()))?
            && let Event::Key(key) = event::read()?
        {
            match key.code {
                KeyCode::Char('q') | KeyCode::Esc => break,
                KeyCode::Char('c') if key.modifiers == KeyModifiers::CONTROL => break,
                KeyCode::Down => scroll += 1,
                KeyCode::Up => scroll = scroll.saturating_sub(1),
                KeyCode::Right => (chosen, due) = (chosen + 1, Instant::now()),
                KeyCode::Left => (chosen, due) = (chosen.saturating_sub(1), Instant::now()),
                _ => {}
            }
        }
    }
    Ok(())
}

fn fetch(node: &Node, chosen: &mut usize) -> Result<Vec<Line>> {
    let status = parse(&node.read("status")?)?;
    Ok(screen::whole(&status, market::lines(node, chosen)))
}

fn draw(lines: &[Line], url: &str) -> Result<()> {
    let size = terminal::size().ok().filter(|(columns, rows)| *columns > 0 && *rows > 0);
    let (columns, rows) = size.unwrap_or((80, 24));
    let width = usize::from(columns);
    let mut shown: Vec<_> = lines.iter().flat_map(|line| wrap(line, width)).collect();
    shown.resize(usize::from(rows) - 1, String::new().stylize());
    shown.push(format!("{url}   q quits, ↑↓ scroll, ←→ choose the book").dim());
    let mut frame = Vec::new();
    for (row, line) in (0..rows).zip(shown) {
        let padded = line.style().apply(format!("{:width$}", line.content()));
        queue!(frame, MoveTo(0, row), PrintStyledContent(padded))?;
    }
    stdout().write_all(&frame)?;
    Ok(stdout().flush()?)
}

/// Breaks a line between words.
fn wrap(line: &Line, width: usize) -> Vec<Line> {
    let mut rows = Vec::new();
    let mut row = String::new();
    for word in line.content().split_inclusive(' ') {
        if row.chars().count() + word.trim_end().chars().count() > width {
            rows.push(std::mem::replace(&mut row, "  ".into()));
        }
        row.push_str(word);
    }
    rows.into_iter().chain([row]).map(|row| line.style().apply(row.trim_end().to_owned())).collect()
}
