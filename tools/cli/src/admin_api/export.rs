//! Reads an export of the admin API page by page, from any node that has it.
//!
//! Invariants: rows are fetched in pages, each printed whole or not at all. The next page is asked
//! for by cursor, so any node can continue where another one stopped, without a gap or a repeat.
//! All pages are the venue's, or all are a rehearsal's.
//! Limits: one page in memory.

use super::args::UserArgs;
use super::client::{Node, follow_members, newest_history};
use super::refused;
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Error, Result, anyhow};
use gavel_api::Problem;
use gavel_api::client::{OLDER_HISTORY, Page, SeenTerm, encode};
use gavel_api::failover_client::Nodes;
use gavel_api::model::{Consistency, RowFormat, TradeQuery};
use gavel_text::printable;
use serde_json::json;
use std::io::Write;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The pause between two requests of `--follow`.
const POLL: Duration = Duration::from_millis(200);
/// How long `--follow` waits for a node before it asks the next.
const FOLLOW_TIMEOUT: Duration = Duration::from_secs(5);
/// How long an export waits for nodes that are behind or without a primary: for its first page, and
/// for a later one.
const PATIENCE: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(120)];
/// The timeout for one page. It is long because positions and summaries may read days of trades.
const EXPORT_TIMEOUT: Duration = Duration::from_secs(600);
/// The code with which a reader of the venue refuses a rehearsal's answer, and the reverse.
const OTHER_COPY: &str = "other_copy";

#[derive(Debug, clap::Args)]
pub(crate) struct ExportArgs {
    /// The trading day: YYYY-MM-DD, current or all. In a venue without calendars, current is all.
    #[arg(long, value_name = "DAY")]
    pub(crate) day: Option<String>,
    /// Only this instrument (name or id).
    #[arg(long, value_name = "NAME")]
    pub(crate) symbol: Option<String>,
    /// CSV with a header, or one JSON object a line.
    #[arg(long, default_value = "csv", value_parser = ["csv", "jsonl"], conflicts_with = "json")]
    pub(crate) format: String,
    #[command(flatten)]
    pub(crate) source: SourceArgs,
}

/// Where an export is read from.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct SourceArgs {
    /// Print what the node has, even if it lacks some of the trades.
    #[arg(long)]
    pub(crate) partial: bool,
    /// Accept a node's state without confirming that it is current.
    #[arg(long)]
    pub(crate) stale: bool,
    /// A node's admin URL or data directory. Repeat it, or use commas: if one node fails, the next
    /// goes on. Default: $GAVEL_ADMIN, the node in ./gavel-data or /var/lib/gavel, 127.0.0.1:8080.
    #[arg(long, value_name = "URL|DIR", value_delimiter = ',')]
    admin: Vec<String>,
    /// Read an order archive's folder, and no node. Repeat it to read several together. Without
    /// --day: all days.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["admin", "stale"])]
    pub(crate) archive: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) user: UserArgs,
    /// Print all rows as one line of JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

/// Names the other instruments and firms that traded under the names in `--symbol` and `--firm`.
pub(crate) fn warn_of_namesakes(namesakes: &[Option<String>; 2]) {
    for (ids, (flag, what)) in namesakes.iter().zip([("symbol", "instrument"), ("firm", "firm")]) {
        let Some(ids) = ids else { continue };
        eprintln!(
            "gavel: WARNING: --{flag} means the {what} that had the name last. The trades of {} \
             under that name are left out. Select them with --{flag} id:ID.",
            gavel_text::printable(ids)
        );
    }
}

fn has_code(error: &Error, code: &str) -> bool {
    error.downcast_ref::<Problem>().is_some_and(|problem| problem.code == code)
}

pub(crate) fn parameter(name: &str, value: &Option<String>) -> String {
    value.as_ref().map(|value| format!("&{name}={}", encode(value))).unwrap_or_default()
}

impl ExportArgs {
    /// The query for the day, instrument and format in these arguments, with no other filter.
    pub(crate) fn query(&self) -> TradeQuery {
        let is_csv = !self.source.json && self.format == "csv";
        TradeQuery {
            day: self.day.clone(),
            symbol: self.symbol.clone(),
            firm: None,
            id: None,
            number: None,
            after: None,
            has_bust_rows: None,
            is_by_firm: false,
            is_partial: self.source.partial,
            consistency: Consistency::Stale,
            format: if is_csv { RowFormat::Csv } else { RowFormat::Jsonl },
            limit: usize::MAX,
            until: None,
            at_ns: None,
            from: None,
        }
    }

    /// The nodes of `--admin`, or else of $GAVEL_ADMIN. `None` means the default node.
    pub(crate) fn places(&self) -> Vec<Option<String>> {
        match std::env::var("GAVEL_ADMIN") {
            Ok(list) if self.source.admin.is_empty() => {
                list.split(',').map(|it| Some(it.trim().into())).collect()
            }
            _ if self.source.admin.is_empty() => vec![None],
            _ => self.source.admin.iter().cloned().map(Some).collect(),
        }
    }

    pub(crate) fn path(&self, route: &str) -> String {
        let SourceArgs { partial, stale, .. } = &self.source;
        let format = if self.source.json { "jsonl" } else { &self.format };
        format!("/admin/{route}?format={format}&partial={partial}&stale={stale}")
    }
}

/// Reads the pages of one export from whichever node answers, and prints them.
pub(crate) struct Reader<'a> {
    args: &'a ExportArgs,
    /// The name of the JSON field that holds the rows, with `--json`.
    field: &'static str,
    /// With `--follow`: the path that polls for new trades, without `symbol`, `firm` and `after`.
    follows: Option<String>,
    /// With `--follow`: the nodes of `--admin`, and then the cluster's other members.
    members: Option<Arc<Nodes>>,
    seen: SeenTerm,
    /// `None` until the venue has answered, or only a rehearsal has.
    reads_rehearsal: Option<bool>,
    /// The index, in [`Self::places`], of the node that answered last.
    nth: usize,
    pages: u64,
    /// The header that was printed. A node of another release may have other columns at the end.
    header: String,
    pub(crate) has_rows: bool,
    /// The nodes' messages about trades that they lack.
    pub(crate) missing: Vec<String>,
    /// How many of the printed sides lack the texts of their FIX order.
    unidentified: u64,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(
        args: &'a ExportArgs,
        field: &'static str,
        follows: Option<String>,
    ) -> Result<Self> {
        let seen = newest_history(args.places(), &args.source.user)?;
        let members =
            follows.is_some().then(|| follow_members(args.places(), &args.source.user, &seen));
        let members = members.transpose()?;
        let missing = Vec::new();
        Ok(Self {
            args,
            field,
            follows,
            members,
            seen,
            reads_rehearsal: None,
            nth: 0,
            pages: 0,
            header: String::new(),
            has_rows: false,
            missing,
            unidentified: 0,
        })
    }

    /// The nodes to ask now; at least one.
    fn places(&self) -> Vec<Option<String>> {
        let given = self.args.places();
        let Some(members) = &self.members else { return given };
        let places = members.places().into_iter();
        places.map(|(at, url)| given.get(at).cloned().unwrap_or(Some(url))).collect()
    }

    pub(crate) fn print(&mut self, mut path: String, mut firm: Option<String>) -> Result<Outcome> {
        let mut symbol = self.args.symbol.clone();
        loop {
            let page = match self.fetch(&path) {
                Ok(page) => page,
                Err(error) if self.args.source.json && self.pages > 0 => {
                    eprintln!("gavel: {}", printable(&format!("{error:#}")));
                    println!("],\"error\":{}}}", json!(format!("{error:#}")));
                    return Ok(Outcome::Failure);
                }
                Err(error) => return Ok(refused(&error.downcast()?, self.args.source.json)),
            };
            self.show(&page)?;
            symbol = page.symbol.or(symbol);
            firm = page.firm.or(firm);
            path = match (page.next, &self.follows) {
                (Some(next), _) => next,
                (None, Some(more)) => {
                    pause(POLL);
                    let selected = parameter("symbol", &symbol) + &parameter("firm", &firm);
                    format!("{more}{selected}&after={}", page.cursor)
                }
                (None, None) if self.args.source.json => {
                    let cursor = json!(page.cursor);
                    let missing = json!(self.missing);
                    print!("],\"cursor\":{cursor},\"missing\":{missing}");
                    if self.unidentified > 0 {
                        print!(",\"unidentified\":{}", self.unidentified);
                    }
                    println!("}}");
                    return Ok(Outcome::Success);
                }
                (None, None) => return Ok(Outcome::Success),
            };
        }
    }

    /// Passes the rows of every page to `take`, and returns the last page's cursor.
    pub(crate) fn each(
        &mut self,
        mut path: String,
        mut take: impl FnMut(&str) -> Result<()>,
    ) -> Result<String> {
        loop {
            let page = self.fetch(&path)?;
            take(&page.rows)?;
            self.pages += 1;
            let Some(next) = page.next else { return Ok(page.cursor) };
            path = next;
        }
    }

    fn show(&mut self, page: &Page) -> Result<()> {
        warn_of_namesakes(&page.namesakes);
        if let Some(missing) = page.missing.as_ref().filter(|it| !self.missing.contains(it)) {
            eprintln!(
                "gavel: the node lacks {}. They are left out. Busts may be missing too, so a \
                 trade that counts here may have been busted.",
                printable(missing)
            );
            self.missing.push(missing.clone());
        }
        if self.unidentified == 0 && page.unidentified > 0 {
            eprintln!(
                "gavel: WARNING: the node lacks the texts of some FIX orders, so their ClOrdID may \
                 be a hash, and their FIX columns empty. Export them with --archive, and raise \
                 reports.store_mib."
            );
        }
        self.unidentified += page.unidentified;
        if self.pages == 0 && self.args.source.json {
            print!("{{\"{}\":[", self.field);
        } else if self.pages == 0 {
            print!("{}", page.header);
            self.header.clone_from(&page.header);
        }
        if !self.args.source.json && page.header != self.header {
            let columns = self.header.split(',').count();
            page.rows.lines().for_each(|row| println!("{}", fitted(row, columns)));
        } else if !self.args.source.json {
            print!("{}", page.rows);
        } else if !page.rows.is_empty() {
            let rows = page.rows.trim_end().replace('\n', ",");
            print!("{}{rows}", if self.has_rows { "," } else { "" });
        }
        self.has_rows |= !page.rows.is_empty();
        self.pages += 1;
        Ok(std::io::stdout().flush()?)
    }

    /// Gets a page from any node. Retries temporary failures: with `--follow`, without a deadline.
    pub(crate) fn fetch(&mut self, path: &str) -> Result<Page> {
        let given = self.args.places();
        let mut has_told = false;
        let deadline = Instant::now() + PATIENCE[usize::from(self.pages > 0)];
        loop {
            let places = self.places();
            let mut errors = Vec::new();
            let mut unreached = Vec::new();
            let mut partial = None;
            for _ in 0..places.len() {
                self.nth %= places.len();
                let place = &places[self.nth];
                match self.ask(place.clone(), path) {
                    // Another node may still have the trades that this one leaves out.
                    Ok(page) if page.missing.is_some() => {
                        partial = partial.or(Some((self.nth, page)))
                    }
                    Ok(page) => return Ok(page),
                    Err(error) if has_code(&error, OLDER_HISTORY) => unreached.push(error),
                    Err(error) if given.contains(place) || error.is::<Problem>() => {
                        errors.push(error)
                    }
                    Err(error) => unreached.push(error),
                }
                self.nth += 1;
            }
            if let Some((nth, page)) = partial {
                self.nth = nth;
                return Ok(page);
            }
            if self.reads_rehearsal.is_none() && errors.iter().any(|it| has_code(it, OTHER_COPY)) {
                eprintln!("gavel: WARNING: this export reads a rehearsal, and not the venue.");
                self.reads_rehearsal = Some(true);
                continue;
            }
            if let Some(at) = errors.iter().position(|error| self.has_lost_cursor(error)) {
                return Err(errors.remove(at));
            }
            // A member that was not given may be out of reach for good. Its silence is no reason
            // to wait once another node has refused, and neither is a node of an older history.
            if errors.is_empty() {
                errors = unreached;
            }
            let status = |error: &Error| error.downcast_ref::<Problem>().map(|it| it.status);
            // Retry silent nodes only after the first page: before it, a wrong address is likelier.
            let may_pass = |error: &Error| status(error).map_or(self.pages > 0, |it| it == 503);
            let is_late = self.follows.is_none() && Instant::now() >= deadline;
            let is_final = is_late || !errors.iter().any(may_pass);
            // Report a node's refusal in preference to a failure to reach another node.
            errors.sort_by_key(|it| (status(it).is_none(), has_code(it, OTHER_COPY), status(it)));
            if is_final {
                return Err(errors.remove(0));
            }
            if !std::mem::replace(&mut has_told, true) {
                eprintln!("gavel: waiting for a node: {}", printable(&format!("{:#}", errors[0])));
            }
            pause(POLL);
        }
    }

    /// True if this refusal proves that a rollback has undone an earlier page, so that waiting for
    /// other nodes is of no use. With `--stale`, a node may merely be behind the cursor.
    fn has_lost_cursor(&self, error: &Error) -> bool {
        let is_ahead = !self.args.source.stale && has_code(error, "cursor_ahead");
        self.pages > 0 && (is_ahead || has_code(error, "cursor_rolled_back"))
    }

    /// Refuses the answer of the node at `url` if it would mix the venue and a rehearsal.
    fn admit(&mut self, url: &str, is_rehearsal: bool) -> Result<()> {
        if is_rehearsal == self.reads_rehearsal.unwrap_or(false) {
            self.reads_rehearsal = Some(is_rehearsal);
            return Ok(());
        }
        let (is, read) =
            if is_rehearsal { ("a rehearsal", "the venue") } else { ("the venue", "a rehearsal") };
        let detail = format!(
            "The node at {url} belongs to {is}, but this export began with {read}. To read that \
             node, run the command again."
        );
        Err(Problem::conflict(OTHER_COPY, detail).into())
    }

    /// Gets a page from one node. Looks its URL up anew, since a restart may change it.
    fn ask(&mut self, place: Option<String>, path: &str) -> Result<Page> {
        let timeout = if self.follows.is_some() { FOLLOW_TIMEOUT } else { EXPORT_TIMEOUT };
        if self.follows.is_none() && self.nth + 1 < self.args.places().len() {
            // A page may take minutes, so first check with a quick request that the node is not
            // frozen.
            let node =
                Node::among(vec![place.clone()], &self.args.source.user, super::client::QUICK)?;
            node.client.send("GET /livez", &[], "").map_err(|error| node.silent(&error))?;
        }
        let node = Node::among_since(vec![place], &self.args.source.user, timeout, &self.seen)?;
        let response = node.client.send(&format!("GET {path}"), &[], "");
        let response = response.map_err(|error| node.silent(&error))?;
        if let Some(is_rehearsal) = response.is_of_rehearsal() {
            self.admit(node.client.url(), is_rehearsal)?;
        }
        response.into_page().map_err(|error| match error.downcast::<Problem>() {
            Ok(problem) => anyhow!(*problem),
            Err(error) => node.silent(&error),
        })
    }
}

/// A row of CSV, cut or padded to this many columns.
fn fitted(row: &str, columns: usize) -> String {
    let mut is_quoted = false;
    let fields = row.split(|it| {
        is_quoted ^= it == '"';
        it == ',' && !is_quoted
    });
    Vec::from_iter(fields.chain(std::iter::repeat("")).take(columns)).join(",")
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_row_of_another_release_gets_the_columns_of_the_printed_header() {
        let rows = [2, 4].map(|columns| super::fitted(r#"1,"a,""b",c"#, columns));
        assert_eq!(rows, [r#"1,"a,""b""#, r#"1,"a,""b",c,"#]);
    }
}
