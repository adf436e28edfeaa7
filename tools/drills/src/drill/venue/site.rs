//! The venue under test: three nodes with a feed and a shared archive, and a FIX gateway for each.

use super::clearing::{self, Row};
use super::custody::Custody;
use super::intents::Intents;
use super::neighbour::{Neighbour, registration};
use super::statement::Statement;
use crate::cluster::{ClusterSetup, PrivateCluster};
use crate::drill::fix_engine::{PASSWORD, Resets};
use crate::pause::pause;
use anyhow::{Context, Result, ensure};
use gavel_api::lock;
use gavel_api::model::Replication;
use gavel_client::{Client, ClientConfig, Key};
use gavel_contract::Plan;
use gavel_lab::gateways::PrivateGateways;
use gavel_lab::node::{own_binary, scratch_dir};
use gavel_text::hex;
use gavel_types::{Random, SessionUuid, SymbolId};
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

pub(super) const NODES: u8 = 3;
/// The name and the quantity scale of each instrument of venue.toml. Their ids count from 1.
pub(super) const INSTRUMENTS: [(&str, u8); 6] =
    [("ACME", 0), ("COIN", 3), ("DAY", 0), ("POWER", 0), ("GOLD", 3), ("WASTE", 0)];
/// The instruments that trade around 0. The others trade around 100.
pub(super) const SIGNED: [SymbolId; 2] = [SymbolId(4), SymbolId(6)];
/// The instruments that products.toml funds.
pub(super) const FUNDED: [SymbolId; 2] = [SymbolId(5), SymbolId(6)];
/// The name and the role of the key that moves money.
pub(super) const CUSTODIAN: &str = "custodian";
/// The firms that have a binary session, a FIX session and a drop copy, and what the copy gets.
pub(super) const FIRMS: [(&str, &str); 2] = [("alpha", "all"), ("beta", "fills")];
pub(super) const PYTHON_FIRM: &str = "gamma";
pub(super) const CPP_FIRM: &str = "delta";
/// The name by which a FIX session may call its firm's account.
pub(super) const ACCOUNT_NAME: &str = "HOUSE";
/// How long the venue may take to recover from a fault, or refuse a command.
pub(super) const PATIENCE: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_millis(100);
/// The number of steps that a failure's story has.
const STORY_LINES: usize = 40;

/// Small nodes that reuse their log within seconds.
const SMALL_NODE: &str = "
book = { sample_instruments = false, orders_max = 65536, symbols_max = 1024, pages_max = 16384 }
journal = { segment_mib = 1, block_kib_max = 64 }
snapshots.every_records = 2000
";
const FEED_AND_ARCHIVE: &str = "feed.enabled = true\narchive.delay_s = 1\n";
/// Little log is kept for a member that is behind, so one with a new disk must fetch its history.
const CLUSTER_KEYS: &str = "retain_mib = 1\n";
/// Holds a node at the matching rules of the previous release.
const OLD_RULES: &str = "matching_rules_max = 6\n";

/// The files that situations name, with their contents.
const FILES: [(&str, &str); 5] = [
    ("assets.toml", include_str!("assets.toml")),
    ("products.toml", include_str!("products.toml")),
    ("table.toml", "[[tick_table]]\nname = 'near-zero'\nrows = [{ from = '0', tick = '0.02' }]\n"),
    ("holidays.csv", "Holidays\nName,Date,Close\nEve,24-Dec-2030,12:00\nDay,25-Dec-2030,\n"),
    ("prices.csv", "Closing prices\nCode|Issuer|Close\nACME|Acme|100.01\nCOIN|Coin|99.99\n"),
];

/// What only some situations need.
#[derive(Clone, Copy)]
pub(super) struct Needs {
    pub(super) old_rules: bool,
    pub(super) neighbour: bool,
}

pub(super) struct Site {
    pub(super) gateways: Mutex<PrivateGateways>,
    pub(super) cluster: Mutex<PrivateCluster>,
    pub(super) neighbour: Option<Neighbour>,
    pub(super) plan: Plan,
    pub(super) dir: PathBuf,
    /// The trades and busts that the clearing job has fetched so far.
    pub(super) cleared: Mutex<Vec<Row>>,
    /// The restarted programs since the last quiet point, and what each was told.
    pub(super) restarted: Mutex<Vec<(String, Vec<Statement>)>>,
    pub(super) intents: Intents,
    pub(super) resets: Resets,
    pub(super) custody: Arc<Mutex<Custody>>,
    story: Mutex<Vec<String>>,
    began: Instant,
    _scratch: tempfile::TempDir,
}

impl Site {
    /// Starts the nodes, lists instruments and firms, and starts the gateways.
    pub(super) fn open(kept_in: Option<&Path>, needs: Needs, random: &mut Random) -> Result<Self> {
        let scratch = scratch_dir()?;
        let dir = std::path::absolute(kept_in.unwrap_or(&scratch.path().join("venue")))?;
        fs::create_dir(&dir).with_context(|| format!("{} cannot be made", dir.display()))?;
        let quoted = |name| toml::Value::from(dir.join(name).display().to_string());
        let [archive, backups, key] = ["archive", "backups", "gateway.key"].map(quoted);
        let config = dir.join("node.toml");
        let fix_config = dir.join("fix.toml");
        let folders = format!("archive.dir = {archive}\nadmin.backup_dir = {backups}\n");
        let neighbour = needs.neighbour.then(|| Neighbour::start(&dir, SMALL_NODE)).transpose()?;
        let home = neighbour.as_ref().map(|it| registration(it.endpoint, "home"));
        let home = home.unwrap_or_default();
        fs::write(&config, [SMALL_NODE, FEED_AND_ARCHIVE, &folders, &home].concat())?;
        fs::write(&fix_config, format!("key = {key}\n"))?;
        fs::create_dir(dir.join("backups"))?;
        let plan = crate::state_digest::settings(Some(&config))?.plan;
        let ack = "quorum".into();
        let config = Some(config);
        let setup = ClusterSetup { nodes: NODES, ack, dir: Some(dir.clone()), config };
        let keys = [CLUSTER_KEYS, if needs.old_rules { OLD_RULES } else { "" }].concat();
        let cluster = PrivateCluster::start_with(&own_binary()?, &setup, None, &keys)?;
        crate::up::feed::await_session(&cluster)?;
        let (gateways, cleared, restarted, intents, resets, story) = Default::default();
        let cluster = Mutex::new(cluster);
        let began = Instant::now();
        let site = Self {
            gateways,
            cluster,
            neighbour,
            plan,
            dir,
            cleared,
            restarted,
            intents,
            resets,
            custody: Arc::default(),
            story,
            began,
            _scratch: scratch,
        };
        site.found(random)?;
        let started =
            PrivateGateways::start(&own_binary()?, &lock(&site.cluster), Some(&fix_config))?;
        *lock(&site.gateways) = started;
        Ok(site)
    }

    /// Writes the keys and the operators' files, and applies the venue file.
    fn found(&self, random: &mut Random) -> Result<()> {
        let mut text = String::from(include_str!("venue.toml"));
        for name in [FIRMS[0].0, FIRMS[1].0, PYTHON_FIRM, CPP_FIRM, "gateway", CUSTODIAN] {
            let secret = secret(random);
            let path = self.dir.join(format!("{name}.key"));
            let mut file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
            file.write_all(hex(&secret).as_bytes())?;
            let public = hex(&Key::from_seed(&secret).public());
            let right = if ["gateway", CUSTODIAN].contains(&name) { "role" } else { "firm" };
            let key = format!("[[key]]\nname = '{name}'\n{right} = '{name}'\n");
            let key = format!("{key}public_key = '{public}'\n");
            match name {
                CUSTODIAN => fs::write(self.dir.join("custodian.toml"), key)?,
                _ => text += &key,
            }
        }
        fs::write(self.dir.join("password"), PASSWORD)?;
        let hash = self.gavel("fix hash-password password")?;
        for (firm, copied) in FIRMS {
            let both = format!("[[fix_session]]\nfirm = '{firm}'\npassword_hash = '{hash}'\n");
            text += &format!("{both}name = '{firm}-fix'\n");
            text += &format!("accounts = {{ {ACCOUNT_NAME} = {} }}\n", account_of(firm));
            text += &format!("{both}name = '{firm}-copy'\ndrop_copy = '{copied}'\n");
        }
        fs::write(self.dir.join("venue.toml"), text)?;
        FILES.iter().try_for_each(|(name, text)| fs::write(self.dir.join(name), text))?;
        if let Some(Neighbour { endpoint, .. }) = &self.neighbour {
            self.insist("venue apply venue.toml --admin ./neighbour/node-1")?;
            self.insist("venue apply assets.toml --admin ./neighbour/node-1")?;
            self.insist("venue apply products.toml --loosen --admin ./neighbour/node-1")?;
            // A counted position moves only to a cluster that counts for its account too.
            for account in FIRMS.map(|(firm, _)| account_of(firm)) {
                let words = format!("venue set-position DAY 0 --account {account}");
                self.insist(&format!("{words} --admin ./neighbour/node-1"))?;
            }
            for id in 1..=INSTRUMENTS.len() {
                self.insist(&format!("directory symbols assign {id} home --endpoints {endpoint}"))?;
            }
        }
        self.insist("venue apply venue.toml").map(drop)
    }

    /// Takes [`OLD_RULES`] out of each node's configuration.
    pub(super) fn offer_rules(&self) -> Result<()> {
        for id in 1..=NODES {
            let path = self.dir.join(format!("node-{id}.toml"));
            fs::write(&path, gavel_text::read(&path)?.replace(OLD_RULES, ""))?;
        }
        Ok(())
    }

    /// Runs `gavel` with these words in the venue's directory. A verb without `--admin` is given
    /// all nodes.
    pub(super) fn output(&self, words: &str) -> Result<Output> {
        let nodes: Vec<_> = (1..=NODES).map(|id| format!("./node-{id}")).collect();
        let mut command = Command::new(own_binary()?);
        command.current_dir(&self.dir).env("GAVEL_ADMIN", nodes.join(","));
        Ok(command.args(words.split_whitespace()).output()?)
    }

    /// Runs a command that must succeed, and returns what it printed.
    pub(super) fn gavel(&self, words: &str) -> Result<String> {
        let output = self.output(words)?;
        let [printed, complaint] =
            [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
        let last = complaint.lines().last().or(printed.lines().last()).unwrap_or_default();
        ensure!(output.status.success(), "`gavel {words}` fails: {last}");
        Ok(printed.trim().into())
    }

    /// Repeats a command until it succeeds, as an operator does during a failover.
    pub(super) fn insist(&self, words: &str) -> Result<String> {
        retry(|| self.gavel(words))
    }

    /// Connects a binary session of a firm.
    pub(super) fn connect(&self, firm: &str, session: SessionUuid) -> Result<Client> {
        let addrs = lock(&self.cluster).addrs();
        let key = Some(Key::read(&self.dir.join(format!("{firm}.key")))?);
        let config = ClientConfig::new(addrs[0], session);
        let mut client = Client::connect(ClientConfig { addrs, key, ..config })?;
        let is_established = client.poll_until(PATIENCE, &mut |_| {}, Client::is_established)?;
        ensure!(is_established, "{firm} gets no session");
        Ok(client)
    }

    /// Runs the clearing job once: it fetches what has happened since its last row's cursor.
    pub(super) fn clear(&self) -> Result<()> {
        let mut cleared = lock(&self.cleared);
        let cursor = cleared.last().map_or("0", |row| row.get("cursor"));
        let text = self.gavel(&format!("venue trades --format jsonl --after {cursor}"))?;
        cleared.extend(clearing::rows(&text)?);
        Ok(())
    }

    /// The status of the node that serves clients, if one does.
    pub(super) fn primary(&self) -> Option<Replication> {
        let cluster = lock(&self.cluster);
        cluster.addrs().into_iter().filter_map(|addr| cluster.status(addr)).find(|it| it.primary)
    }

    /// The data directories of the nodes that run, relative to the site's folder.
    pub(super) fn running(&self) -> Vec<String> {
        let cluster = lock(&self.cluster);
        let running = cluster.nodes().filter(|(.., pid)| *pid != 0);
        running.map(|(id, ..)| format!("node-{id}")).collect()
    }

    /// Adds a step to the story.
    pub(super) fn note(&self, what: &str) {
        lock(&self.story).push(format!("{:>7.1} s  {what}", self.began.elapsed().as_secs_f64()));
    }

    /// The last steps, one a line.
    pub(super) fn story(&self) -> String {
        let story = lock(&self.story);
        story[story.len().saturating_sub(STORY_LINES)..].join("\n")
    }
}

/// Repeats an attempt until it succeeds, or has failed for [`PATIENCE`].
pub(super) fn retry<T>(attempt: impl Fn() -> Result<T>) -> Result<T> {
    let began = Instant::now();
    loop {
        match attempt() {
            Err(_) if began.elapsed() < PATIENCE => pause(RETRY),
            result => return result,
        }
    }
}

/// The secret of a new key.
pub(super) fn secret(random: &mut Random) -> [u8; 32] {
    std::array::from_fn(|_| random.word() as u8)
}

/// The id of a firm's binary session.
pub(super) fn session_of(firm: &str) -> SessionUuid {
    SessionUuid(std::array::from_fn(|at| firm.as_bytes()[at % firm.len()]))
}

/// The name of a firm's party, if the firm trades from a process of its own.
pub(super) fn process_party(firm: &str) -> Option<String> {
    match firm {
        PYTHON_FIRM => Some(format!("{firm}-python")),
        CPP_FIRM => Some(format!("{firm}-cpp")),
        _ => None,
    }
}

/// The account that venue.toml gives to one of [`FIRMS`].
pub(super) fn account_of(firm: &str) -> u32 {
    if firm == FIRMS[0].0 { 101 } else { 201 }
}

/// The date in UTC, as `--day` takes it.
pub(super) fn today() -> String {
    gavel_text::utc_now().to_string()[.."YYYY-MM-DD".len()].to_owned()
}
