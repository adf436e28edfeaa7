//! The checked configuration.

use crate::cluster::ClusterSettings;
use crate::error::{MANUAL, from_toml, line_of};
use crate::raw_config::{Conventions as RawConventions, File, Symbol};
use crate::symbol::{InvalidField, check_symbol, parse_stp};
use crate::{ConfigError, DEFAULT_TOML, parse_decimal, trading_hours};
use gavel_contract::{
    AckRule, BookPlan, Conventions, JournalPlan, Plan, ReportStorePlan, RetransmitPlan, RingPlan,
    SessionPlan, SnapshotPlan, SymbolSpec, TradingHours,
};
use gavel_types::limits::{BURST, GATEWAY_ROOM_MIN, OPERATORS_MAX};
use gavel_types::{DefineSymbol, Qty, SymbolId};
use std::net::SocketAddr;
use std::path::PathBuf;

/// How blocks are made durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DurableMode {
    /// io_uring write with RWF_DSYNC.
    UringDsync,
    /// io_uring write linked to fdatasync.
    UringFdatasync,
    /// pwritev2 with RWF_DSYNC on a thread of its own.
    Thread,
    /// The node chooses the mode.
    Auto,
}

impl DurableMode {
    /// Name in the configuration.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::UringDsync => "uring-dsync",
            Self::UringFdatasync => "uring-fdatasync",
            Self::Thread => "thread",
            Self::Auto => "auto",
        }
    }
}

/// What an allocation on a hot thread does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HotAlloc {
    /// The allocation is counted.
    Count,
    /// The allocation aborts the process.
    Abort,
}

/// A node's validated configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Where the log lives.
    pub data_dir: PathBuf,
    /// Name of a built-in topology, or a path.
    pub topology: String,
    /// What an allocation on a hot thread does.
    pub hot_alloc: HotAlloc,
    /// Where clients connect.
    pub listen: SocketAddr,
    /// While the venue has no keys, clients on other hosts need none.
    pub is_open: bool,
    pub transport: crate::TransportSettings,
    pub admin: crate::AdminSettings,
    /// Where the log is archived, if it is.
    pub archive: Option<crate::ArchiveSettings>,
    /// The archive's other settings while `archive.dir` is empty.
    pub unplaced_archive: Option<crate::ArchiveSettings>,
    /// The log may be on tmpfs although the node serves other hosts.
    pub allows_tmpfs: bool,
    /// Where the public feed goes, if there is one.
    pub feed: Option<crate::FeedSettings>,
    /// Where the node registers, if it does.
    pub directory: Option<crate::DirectorySettings>,
    /// Used only by a directory node.
    pub directory_server: crate::DirectoryServerSettings,
    /// How blocks are made durable.
    pub durable_mode: DurableMode,
    /// Write rate limit for snapshots and stored reports (bytes a second); 0 for none.
    pub files_bytes_per_s_max: u64,
    /// The file of keys that may open sessions; None turns authentication off.
    pub keys: Option<PathBuf>,
    /// The cluster that this node belongs to, if it does.
    pub cluster: Option<ClusterSettings>,
    /// The `[[hours]]` that name no symbols; their `symbol` means nothing.
    pub default_hours: Option<TradingHours>,
    /// The limits and sizes of the pipeline and the book.
    pub plan: Plan,
}

const MIB: usize = 1 << 20;
/// Sessions allocate retransmission memory in chunks of this size.
const CHUNK_BYTES: usize = 64 << 10;
/// The longest allowed `idle_expiry_s`: ten years.
const IDLE_EXPIRY_S_MAX: u64 = 10 * 365 * 86_400;
/// Least depth of a ring that the gateway writes to.
const GATEWAY_RING_MIN: usize = GATEWAY_ROOM_MIN.next_power_of_two();

impl Settings {
    /// The embedded defaults.
    ///
    /// # Panics
    /// Never: a test parses them.
    #[must_use]
    pub fn embedded() -> Self {
        Self::parse("default.toml", DEFAULT_TOML).expect("the embedded defaults are valid")
    }

    /// Reads a configuration; keys that are left out keep their defaults.
    ///
    /// # Errors
    /// The first thing that is wrong, with its line.
    pub fn parse(file: &str, text: &str) -> Result<Self, ConfigError> {
        let mut raw: File =
            toml::from_str(text).map_err(|error| from_toml(file, text, &error, MANUAL))?;
        let samples = || toml::from_str::<File>(DEFAULT_TOML).expect("the default is valid").symbol;
        let check = Check { file, text };
        if raw.book.sample_instruments && raw.symbol.is_empty() {
            raw.symbol = samples();
        } else if !raw.book.sample_instruments && raw.symbol.starts_with(&samples()) {
            let what = "is false, but the file lists the samples".into();
            let fix = "Delete the sections [[symbol]] of GVL1 to GVL4";
            return Err(check.refuse("book", 0, "sample_instruments", what, fix));
        }
        check.settings(&raw)
    }
}

/// Validates a configuration's values, and makes errors that name the offending line.
pub(crate) struct Check<'a> {
    file: &'a str,
    text: &'a str,
}

impl Check<'_> {
    pub(crate) fn refuse(
        &self,
        section: &str,
        nth: usize,
        key: &str,
        what: String,
        fix: &str,
    ) -> ConfigError {
        ConfigError {
            file: self.file.into(),
            line: line_of(self.text, section, nth, key),
            what: format!("{section}.{key} {what}"),
            fix: fix.into(),
        }
    }

    pub(crate) fn range<T: PartialOrd + std::fmt::Display + Copy>(
        &self,
        (section, key): (&str, &str),
        value: T,
        (least, most): (T, T),
    ) -> Result<T, ConfigError> {
        if value < least || value > most {
            let what = format!("is {value}");
            let fix = format!("It must lie between {least} and {most}");
            return Err(self.refuse(section, 0, key, what, &fix));
        }
        Ok(value)
    }

    /// As [`Self::range`], for a value that must also be a power of two.
    pub(crate) fn power_of_two(
        &self,
        (section, key): (&str, &str),
        value: usize,
        bounds: (usize, usize),
    ) -> Result<usize, ConfigError> {
        if !self.range((section, key), value, bounds)?.is_power_of_two() {
            let fix = format!("Make it a power of two, such as {}", value.next_power_of_two());
            return Err(self.refuse(section, 0, key, format!("is {value}"), &fix));
        }
        Ok(value)
    }

    fn settings(&self, raw: &File) -> Result<Settings, ConfigError> {
        let listen = raw.orders.listen.parse::<SocketAddr>().map_err(|_| {
            let what = format!("is {:?}, which is not an address", raw.orders.listen);
            self.refuse("orders", 0, "listen", what, "Write it as IP:PORT, e.g. 127.0.0.1:9010")
        })?;
        let hot_alloc = match raw.node.hot_alloc.as_str() {
            "count" => HotAlloc::Count,
            "abort" => HotAlloc::Abort,
            other => {
                let fix = "Choose count or abort";
                return Err(self.refuse("node", 0, "hot_alloc", format!("is {other:?}"), fix));
            }
        };
        let modes = [
            DurableMode::Auto,
            DurableMode::UringDsync,
            DurableMode::UringFdatasync,
            DurableMode::Thread,
        ];
        let mode = &raw.journal.mode;
        let durable_mode =
            modes.into_iter().find(|known| known.name() == mode).ok_or_else(|| {
                let fix = "Choose auto, uring-dsync, uring-fdatasync or thread";
                self.refuse("journal", 0, "mode", format!("is {mode:?}"), fix)
            })?;
        let cluster = self.cluster(raw)?;
        let members = cluster.as_ref().map_or_else(Vec::new, ClusterSettings::member_addresses);
        let archive = self.archive(raw)?;
        Ok(Settings {
            data_dir: raw.node.data_dir.clone().into(),
            topology: raw.node.topology.clone(),
            hot_alloc,
            listen,
            is_open: raw.orders.open,
            transport: self.transport(raw)?,
            admin: self.admin(raw)?,
            archive: archive.clone().filter(|_| !raw.archive.dir.is_empty()),
            unplaced_archive: archive.filter(|_| raw.archive.dir.is_empty()),
            allows_tmpfs: raw.journal.allow_tmpfs,
            feed: self.feed(raw)?,
            directory: self.directory(raw)?,
            directory_server: self.directory_server(raw)?,
            durable_mode,
            files_bytes_per_s_max: u64::from(raw.snapshots.write_mib_per_s_max) * MIB as u64,
            keys: Some(&raw.sessions.keys).filter(|path| !path.is_empty()).map(PathBuf::from),
            cluster,
            default_hours: self.hours(raw)?.default,
            plan: Plan { members, ..self.plan(raw)? },
        })
    }

    fn plan(&self, raw: &File) -> Result<Plan, ConfigError> {
        let session = self.session(raw)?;
        let trades_mib = self.range(("trades", "store_mib"), raw.trades.store_mib, (0, 1 << 20));
        Ok(Plan {
            starts_closed: false,
            is_recovered: false,
            book: self.book(raw, session.sessions_max)?,
            hours: self.hours(raw)?.by_symbol,
            retransmit: self.retransmit(raw, session.sessions_max)?,
            journal: self.journal(raw)?,
            snapshot: self.snapshot(raw)?,
            reports: self.reports(raw)?,
            trades_bytes_max: u64::from(trades_mib?) * MIB as u64,
            feed: self.feed_plan(raw)?,
            ring: self.rings(raw, &session)?,
            session,
            ack: AckRule::Local,
            lease_ms: 0,
            members: Vec::new(),
        })
    }

    fn session(
        &self,
        File { sessions: raw, orders, .. }: &File,
    ) -> Result<SessionPlan, ConfigError> {
        let range = |key, value, bounds| self.range(("sessions", key), value, bounds);
        let of_orders = |key, value, bounds| self.range(("orders", key), value, bounds);
        let least = range("keepalive_min_ms", raw.keepalive_min_ms, (10, 60_000))?;
        let establish_ms = orders.establish_timeout_ms;
        let expiry = ("sessions", "idle_expiry_s");
        Ok(SessionPlan {
            sessions_max: range("sessions_max", raw.sessions_max, (1, 65_536))?,
            connections_max: of_orders("connections_max", orders.connections_max, (1, 65_536))?,
            keepalive_min_ms: least,
            keepalive_max_ms: range("keepalive_max_ms", raw.keepalive_max_ms, (least, 3_600_000))?,
            establish_timeout_ms: of_orders("establish_timeout_ms", establish_ms, (100, 600_000))?,
            cod_window_max_ms: range("cod_window_max_ms", raw.cod_window_max_ms, (0, 3_600_000))?,
            idle_expiry_ms: 1_000
                * self.range(expiry, raw.idle_expiry_s, (0, IDLE_EXPIRY_S_MAX))?,
            throttle_per_s: range("throttle_per_s", raw.throttle_per_s, (0, 10_000_000))?,
            throttle_burst: range("throttle_burst", raw.throttle_burst, (1, 1_000_000))?,
            needs_credentials: !raw.keys.is_empty(),
        })
    }

    fn retransmit(&self, raw: &File, sessions_max: u32) -> Result<RetransmitPlan, ConfigError> {
        let least = (2 * sessions_max as usize * CHUNK_BYTES).div_ceil(MIB) as u32;
        let pool_mib = raw.retransmit.pool_mib;
        let pool = self.range(("retransmit", "pool_mib"), pool_mib, (least.max(1), 65_536))?;
        let lag_max_mib = raw.retransmit.lag_max_mib;
        let lag = self.range(("retransmit", "lag_max_mib"), lag_max_mib, (1, pool))?;
        Ok(RetransmitPlan {
            pool_bytes: pool as usize * MIB,
            chunk_bytes: CHUNK_BYTES,
            lag_max_bytes: lag as usize * MIB,
        })
    }

    fn journal(&self, raw: &File) -> Result<JournalPlan, ConfigError> {
        let journal = &raw.journal;
        let range = |key, value: u32, bounds| self.range(("journal", key), value, bounds);
        let segment = range("segment_mib", journal.segment_mib, (1, 4_096))?;
        let block = range("block_kib_max", journal.block_kib_max, (4, 1_024))?;
        if block % 4 != 0 {
            let fix = "Make it a multiple of 4";
            return Err(self.refuse("journal", 0, "block_kib_max", format!("is {block}"), fix));
        }
        let in_flight = journal.blocks_in_flight_max;
        if u64::from(block) * u64::from(in_flight) > 2 * 1_024 * u64::from(segment) {
            let what = format!("is {in_flight}, of {block} KiB each, in segments of {segment} MiB");
            let fix = "Let all blocks in flight fit in two segments";
            return Err(self.refuse("journal", 0, "blocks_in_flight_max", what, fix));
        }
        Ok(JournalPlan {
            segment_bytes: u64::from(segment) * MIB as u64,
            block_bytes_max: block as usize * 1_024,
            blocks_in_flight_max: range("blocks_in_flight_max", in_flight, (1, 16))? as usize,
            seal_after_ms: range("seal_after_ms", journal.seal_after_ms, (1, 60_000))?,
            full_retry_ms: range("full_retry_ms", journal.full_retry_ms, (1, 60_000))?,
        })
    }

    fn snapshot(&self, raw: &File) -> Result<SnapshotPlan, ConfigError> {
        let snapshots = &raw.snapshots;
        let retry = ("snapshots", "retry_ms");
        Ok(SnapshotPlan {
            every_records: snapshots.every_records,
            keep: self.range(("snapshots", "keep"), snapshots.keep, (1, 1_000))?,
            retry_ms: self.range(retry, snapshots.retry_ms, (1, 3_600_000))?,
            scrub_bytes_per_s: u64::from(snapshots.scrub_mib_per_s) << 20,
        })
    }

    fn reports(&self, raw: &File) -> Result<ReportStorePlan, ConfigError> {
        let reports = &raw.reports;
        let store = self.range(("reports", "store_mib"), reports.store_mib, (0, 1 << 24))?;
        let gather = self.range(("reports", "gather_mib"), reports.gather_mib, (1, 16_384))?;
        Ok(ReportStorePlan {
            bytes_max: u64::from(store) * MIB as u64,
            gather_bytes_max: gather as usize * MIB,
            pages: self.range(("reports", "pages"), reports.pages, (1, 4_096))?,
        })
    }

    fn rings(&self, raw: &File, session: &SessionPlan) -> Result<RingPlan, ConfigError> {
        let rings = &raw.rings;
        for (key, depth, least) in [
            ("gateway_to_sequencer", rings.gateway_to_sequencer, GATEWAY_RING_MIN),
            ("control_to_sequencer", rings.control_to_sequencer, 2),
            ("sequencer_to_journal", rings.sequencer_to_journal, BURST),
            ("sequencer_to_executor", rings.sequencer_to_executor, BURST),
            ("executor_to_egress", rings.executor_to_egress, 4 * BURST),
            ("gateway_to_egress", rings.gateway_to_egress, GATEWAY_RING_MIN),
        ] {
            self.power_of_two(("rings", key), depth, (least, 1 << 24))?;
        }
        Ok(RingPlan {
            gateway_to_sequencer: rings.gateway_to_sequencer,
            control_to_sequencer: rings.control_to_sequencer,
            sequencer_to_journal: rings.sequencer_to_journal,
            sequencer_to_executor: rings.sequencer_to_executor,
            executor_to_egress: rings.executor_to_egress,
            gateway_to_egress: rings.gateway_to_egress,
            // Sized so that egress never waits for the gateway: each connection has at most one
            // answer, one error notice and one slot release in this ring.
            egress_to_gateway: (4 * session.connections() as usize).next_power_of_two(),
        })
    }

    fn book(&self, raw: &File, sessions_max: u32) -> Result<BookPlan, ConfigError> {
        let mut symbols = Vec::with_capacity(raw.symbol.len());
        for (nth, one) in raw.symbol.iter().enumerate() {
            let refuse =
                |InvalidField { key, what, fix }| self.refuse("symbol", nth, key, what, &fix);
            symbols.push(symbol(one, raw.book.orders_max).map_err(refuse)?);
        }
        symbols.sort_by_key(|spec| spec.symbol);
        if let Some(pair) = symbols.windows(2).find(|pair| pair[0].symbol == pair[1].symbol) {
            let id = pair[0].symbol;
            let nth = raw.symbol.iter().rposition(|symbol| symbol.id == id.0).unwrap_or(0);
            let what = format!("{id} is given twice");
            return Err(self.refuse("symbol", nth, "id", what, "Give every symbol its own id"));
        }
        let book = &raw.book;
        let range = |key, value, bounds| self.range(("book", key), value, bounds);
        let symbols_min = symbols.len().max(1) as u32;
        Ok(BookPlan {
            orders_max: range("orders_max", book.orders_max, (1, 1 << 28))?,
            levels_max: range("levels_max", book.levels_max, (1, 1 << 20))?,
            sessions_max: sessions_max + OPERATORS_MAX,
            symbols_max: range("symbols_max", book.symbols_max, (symbols_min, 1 << 16))?,
            pages_max: range("pages_max", book.pages_max, (64, 1 << 26))?,
            accounts_max: range("accounts_max", book.accounts_max, (0, 1 << 24))?,
            positions_max: range("positions_max", book.positions_max, (0, 1 << 24))?,
            balances_max: range("balances_max", book.balances_max, (16, 1 << 28))?
                .next_power_of_two(),
            transfer_ids_max: range("transfer_ids_max", book.transfer_ids_max, (16, 1 << 28))?
                .next_power_of_two(),
            conventions: conventions(&raw.conventions),
            step_reports: BookPlan::STEP_REPORTS,
            symbols,
        })
    }

    fn hours(&self, raw: &File) -> Result<trading_hours::Checked, ConfigError> {
        trading_hours::check(&raw.hours, &raw.symbol).map_err(
            |(nth, InvalidField { key, what, fix })| self.refuse("hours", nth, key, what, &fix),
        )
    }
}

fn symbol(raw: &Symbol, orders_max: u32) -> Result<SymbolSpec, InvalidField> {
    let decimal = |key, text: &str, fix: &str| {
        parse_decimal(text)
            .map_err(|why| InvalidField::new(key, format!("cannot be used: {why}"), fix))
    };
    let price = |key, text: &str| decimal(key, text, "Write a positive decimal number, in quotes");
    let any = "Write a decimal number, in quotes; 0 for none";
    let definition = DefineSymbol {
        request_id: 0,
        symbol: SymbolId(raw.id),
        tick: price("tick", &raw.tick)?,
        stp: parse_stp(&raw.stp)?,
        protection: decimal("protection", &raw.protection, any)?,
        price_min: price("price_min", &raw.price_min)?,
        price_max: price("price_max", &raw.price_max)?,
        lot: Qty(raw.lot),
        qty_max: Qty(raw.qty_max),
        qty_scale: raw.qty_scale,
        reserved: [0; 2],
    };
    check_symbol(&definition, orders_max, |qty| qty.to_string())?;
    let DefineSymbol { symbol, tick, lot, price_min, price_max, qty_max, .. } = definition;
    let DefineSymbol { qty_scale, stp, protection, .. } = definition;
    let name = raw.name.clone();
    Ok(SymbolSpec {
        symbol,
        name,
        tick,
        lot,
        price_min,
        price_max,
        qty_max,
        qty_scale,
        stp,
        protection,
    })
}

fn conventions(raw: &RawConventions) -> Conventions {
    Conventions {
        refuse_replace_to_filled: raw.refuse_replace_to_filled,
        refuse_replace_that_trades: raw.refuse_replace_that_trades,
        requeue_on_decrease: raw.requeue_on_decrease,
        iceberg_keeps_place: raw.iceberg_keeps_place,
        refuse_stop_beyond_last: raw.refuse_stop_beyond_last,
        market_rest_rests: raw.market_rest_rests,
        post_only_on_entry_only: raw.post_only_on_entry_only,
        surplus_before_reference: raw.surplus_before_reference,
        band_on_entry_only: raw.band_on_entry_only,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::{Price, StpInstruction};

    #[test]
    fn the_embedded_defaults_are_valid() {
        let settings = Settings::embedded();
        assert_eq!(settings.listen.port(), 9010);
        assert_eq!(settings.plan.book.symbols.len(), 4);
        assert_eq!(settings.plan.book.symbols[0].tick, Price(100_000));
        assert_eq!(Settings::parse("empty.toml", ""), Ok(settings));
    }

    /// (text, line, part of the message)
    const WRONG: [(&str, Option<usize>, &str); 1 + 14 + 8 + 6] = [
        ("```toml\n[node]\n```", Some(1), "Markdown"),
        ("[node]\ndata_dir = ./x", Some(2), "Put the path in quotes"),
        ("[node]\ndata_dir = \"C:\\Users\"", Some(2), "use 'these'"),
        ("[node]\ndata_dir = “x”", Some(2), "U+201C"),
        ("[orders]\nconnections_max = '5'", Some(2), "Write a number, without quotes"),
        ("[orders]\nconnections_max = 2,048", Some(2), "without commas"),
        ("[node]\ndata_dirr = 'x'", Some(2), "unknown field `data_dirr`"),
        ("[rings]\n\nexecutor_to_egress = 1000", Some(3), "such as 1024"),
        ("[orders]\nlisten = 'localhost'", Some(2), "not an address"),
        ("[journal]\nmode = 'fast'", Some(2), "Choose auto"),
        ("[journal]\nblock_kib_max = 6", Some(2), "multiple of 4"),
        (
            "[journal]\nblocks_in_flight_max = 16\nblock_kib_max = 1024\nsegment_mib = 4",
            Some(2),
            "fit in two segments",
        ),
        ("[journal]\nsegment_mib = 0", Some(2), "between 1 and 4096"),
        ("[node]\nhot_alloc = 'ignore'", Some(2), "count or abort"),
        ("[retransmit]\npool_mib = 1", Some(2), "between 32 and"),
        ("[sessions]\nkeepalive_max_ms = 50", Some(2), "between 100 and"),
        ("[snapshots]\nkeep = 0", Some(2), "between 1 and"),
        ("[reports]\n\npages = 0", Some(3), "between 1 and"),
        ("[reports]\nstore_mib = 1\ngather_mib = 0", Some(3), "between 1 and"),
        ("[sessions]\ncod_window_max_ms = 4_000_000", Some(2), "between 0 and 3600000"),
        ("[sessions]\nthrottle_burst = 0", Some(2), "between 1 and"),
        ("[journal]\nsegment_mib = 'big'", Some(2), "invalid type"),
        (
            "[[symbol]]\nid=1\nname='A'\ntick='0.01'\nlot=1\nprice_min='0.01'\n\
             price_max='10.005'\nqty_max=5",
            Some(7),
            "multiples of the tick",
        ),
        (
            "[[symbol]]\nid=1\nname='A'\ntick='x'\nlot=1\nprice_min='0.01'\n\
             price_max='10'\nqty_max=5",
            Some(4),
            "positive decimal",
        ),
        ("[book]\nsymbols_max = 3", Some(2), "between 4 and"),
        ("[book]\npages_max = 63", Some(2), "between 64 and"),
        (
            "[[symbol]]\nid=1\nname='A'\ntick='1'\nlot=1\nprice_min='1'\n\
             price_max='10'\nqty_max=5\nqty_scale=19",
            Some(9),
            "between 0 and 18",
        ),
        (
            "[[symbol]]\nid=1\nname='A'\ntick='1'\nlot=1\nprice_min='1'\n\
             price_max='10'\nqty_max=5\nstp='default'",
            Some(9),
            "Choose allow, cancel-aggressor,",
        ),
        (
            "[[symbol]]\nid=1\nname='A'\ntick='1'\nlot=1\nprice_min='1'\n\
             price_max='10'\nqty_max=5\nprotection='-1'",
            Some(9),
            "0 for none",
        ),
    ];

    #[test]
    fn book_limits_conventions_and_symbols_come_from_the_file() {
        let settings = Settings::parse(
            "my.toml",
            "[book]\nsymbols_max=5\npages_max=70\naccounts_max=0\npositions_max=9\n\
             [conventions]\niceberg_keeps_place=true\n\
             [[symbol]]\nid=1\nname='A'\ntick='0.5'\nlot=1\nprice_min='1'\n\
             price_max='10'\nqty_max=5\nqty_scale=8\nstp='decrement'\nprotection='0.25'",
        );
        let book = settings.unwrap().plan.book;
        assert_eq!((book.symbols_max, book.pages_max), (5, 70));
        assert_eq!((book.accounts_max, book.positions_max), (0, 9));
        let expected = Conventions { iceberg_keeps_place: true, ..Conventions::default() };
        assert_eq!(book.conventions, expected);
        let symbol = &book.symbols[0];
        assert_eq!((symbol.qty_scale, symbol.stp), (8, StpInstruction::Decrement));
        assert_eq!(symbol.protection, Price(250_000_000));
    }

    #[test]
    fn defaults_match_logs_written_before_the_keys_existed() {
        let book = Settings::embedded().plan.book;
        assert!(book.symbols_max >= BookPlan::SYMBOLS_MAX, "a limit may be raised");
        assert_eq!(book.pages_max, BookPlan::PAGES_MAX);
        assert_eq!(book.accounts_max, BookPlan::ACCOUNTS_MAX);
        assert_eq!(book.positions_max, BookPlan::POSITIONS_MAX);
        assert_eq!(book.conventions, Conventions::default());
        for symbol in &book.symbols {
            assert_eq!((symbol.qty_scale, symbol.stp), (0, StpInstruction::Allow));
            assert_eq!(symbol.protection, Price(0));
        }
    }

    #[test]
    fn an_invalid_setting_is_refused_with_its_line_and_advice() {
        for (text, line, part) in WRONG {
            let error = Settings::parse("my.toml", text).unwrap_err();
            assert_eq!(error.line, line, "{error}");
            assert!(error.to_string().contains(part), "{error}");
            assert!(error.to_string().starts_with("my.toml:"), "{error}");
        }
    }
}
