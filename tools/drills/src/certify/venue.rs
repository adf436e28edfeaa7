//! The venue of a certification: three nodes with keys and a throttle, and what its operator and a
//! second firm do.

use crate::cluster::{ClusterSetup, PrivateCluster};
use crate::pause::{Wait, pause};
use crate::session::new_uuid;
use anyhow::{Context, Result, ensure};
use gavel_client::{Client, ClientConfig, Event, Key, Order, Sequenced, SequencedBody};
use gavel_lab::node::scratch_dir;
use gavel_text::hex;
use gavel_types::{Account, ClOrdId, Price, Qty, Side, SymbolId, TimeInForce, TrdMatchId};
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// The venue's only instrument.
pub const SYMBOL: SymbolId = SymbolId(1);
/// The account of the firm under test.
pub const ACCOUNT: Account = Account(1);
const COUNTERPARTY_ACCOUNT: Account = Account(2);
/// The orders that a session may send at once.
pub(super) const THROTTLE_BURST: u64 = 20;
const THROTTLE_PER_S: u64 = 10;
const NODES: u8 = 3;
/// How long the venue may take to elect a leader, or to do what its operator asks.
const RECOVERY: Wait = Wait { within: Duration::from_secs(60), every: Duration::from_millis(20) };

/// The first node's identity, which the other nodes fetch if they lack it.
const FIRST_IDENTITY: &str = "node-1/identity.pem";

/// Limits that make a node start quickly.
const SMALL_NODE: &str = "
orders.connections_max = 256
retransmit.pool_mib = 32
reports.gather_mib = 2
journal = { segment_mib = 1, block_kib_max = 64 }

[book]
sample_instruments = false
orders_max = 65536
levels_max = 1024
pages_max = 4096
symbols_max = 64
balances_max = 4096
transfer_ids_max = 4096
";

/// A running venue. Its nodes end, and its files are removed, when it is dropped.
#[derive(Debug)]
pub struct Venue {
    cluster: PrivateCluster,
    /// The program `gavel`, which runs the nodes and the operator's commands.
    binary: PathBuf,
    counterparty: Key,
    _scratch: tempfile::TempDir,
}

impl Venue {
    /// Starts the nodes, and lists the instrument and both firms. `seed` is the firm's secret key.
    ///
    /// # Errors
    /// If a node does not start, or refuses the listing.
    pub fn open(binary: &Path, seed: &[u8; 32]) -> Result<Self> {
        let scratch = scratch_dir()?;
        let dir = std::path::absolute(scratch.path())?;
        let counterparty = Key::from_seed(&new_seed());
        let config = dir.join("node.toml");
        let throttle =
            format!("throttle_per_s = {THROTTLE_PER_S}\nthrottle_burst = {THROTTLE_BURST}");
        fs::write(&config, format!("{SMALL_NODE}[sessions]\n{throttle}\n"))?;
        let listing = [
            format!("[[instrument]]\nid = {SYMBOL}\nname = 'CERT'\ntick = '0.01'\n"),
            firm_entry("firm", ACCOUNT, &Key::from_seed(seed)),
            firm_entry("counterparty", COUNTERPARTY_ACCOUNT, &counterparty),
        ];
        fs::write(dir.join("venue.toml"), listing.concat())?;
        let ack = "quorum".into();
        let setup = ClusterSetup { nodes: NODES, ack, dir: Some(dir), config: Some(config) };
        let cluster = PrivateCluster::start_as(binary, &setup)?;
        let venue = Self { cluster, binary: binary.into(), counterparty, _scratch: scratch };
        let key_text = format!("# Secret key of a Gavel client (Ed25519).\n{}\n", hex(seed));
        fs::write(venue.key_file(), key_text)?;
        venue.leader()?;
        venue.operate("venue apply venue.toml")?;
        // No backup holds the identity, so an operator keeps a copy.
        let identity = venue.cluster.dir().join(FIRST_IDENTITY);
        RECOVERY.find("an identity", || Ok(fs::copy(&identity, venue.identity_file()).ok()))?;
        Ok(venue)
    }

    pub(super) fn key_file(&self) -> PathBuf {
        self.cluster.dir().join("firm.key")
    }

    pub(super) fn identity_file(&self) -> PathBuf {
        self.cluster.dir().join("identity.pem")
    }

    /// The nodes' order addresses.
    #[must_use]
    pub fn addrs(&self) -> Vec<SocketAddr> {
        self.cluster.addrs()
    }

    /// Waits until a node serves clients, and returns its order address.
    ///
    /// # Errors
    /// If none does in time.
    pub fn leader(&self) -> Result<SocketAddr> {
        let serves = |addr: &SocketAddr| self.cluster.status(*addr).is_some_and(|it| it.primary);
        RECOVERY.find("a leader", || Ok(self.addrs().into_iter().find(serves)))
    }

    /// Kills the leader, and returns its order address. It stays dead until a restore.
    ///
    /// # Errors
    /// If there is no leader.
    pub fn kill_leader(&mut self) -> Result<SocketAddr> {
        let leader = self.leader()?;
        self.cluster.kill(leader)?;
        Ok(leader)
    }

    /// Backs the leader up under this name.
    ///
    /// # Errors
    /// If the backup fails.
    pub fn back_up(&self, name: &str) -> Result<()> {
        let leader = self.leader()?;
        let (id, ..) = self.cluster.nodes().find(|it| it.1 == leader).context("no such node")?;
        self.operate(&format!("data backup node-{id} {name} --allow-stale"))
    }

    /// Kills every node, and removes its data.
    ///
    /// # Errors
    /// If the data cannot be removed.
    pub fn destroy(&mut self) -> Result<()> {
        for addr in self.addrs() {
            let node = self.cluster.node(addr)?;
            if node.process().is_some() {
                node.kill()?;
            }
            fs::remove_dir_all(node.data())?;
        }
        Ok(())
    }

    /// Brings a destroyed venue back from the backup of this name, and waits for its leader.
    ///
    /// # Errors
    /// If the restore fails.
    pub fn restore(&mut self, name: &str) -> Result<()> {
        self.operate(&format!("data restore {name} node-1 --as-venue --open"))?;
        fs::copy(self.identity_file(), self.cluster.dir().join(FIRST_IDENTITY))?;
        self.addrs().into_iter().try_for_each(|addr| self.cluster.restart(addr))?;
        self.leader().map(drop)
    }

    pub(super) fn bust(&self, trade: TrdMatchId) -> Result<()> {
        self.operate(&format!("venue bust {trade} --reason certification --idempotency-key bust"))
    }

    /// Has the other firm sell to the best bid, from a new session.
    pub(super) fn sell(&self, qty: Qty, price: Price) -> Result<TrdMatchId> {
        let addrs = self.addrs();
        let key = Some(self.counterparty.clone());
        let config = ClientConfig::new(addrs[0], new_uuid());
        let mut client = Client::connect(ClientConfig { addrs, key, ..config })?;
        client.poll_until(RECOVERY.within, &mut |_| {}, Client::is_established)?;
        let order = Order::limit(ClOrdId(1), SYMBOL, Side::Sell, qty, price);
        client
            .submit(&order.account(COUNTERPARTY_ACCOUNT).time_in_force(TimeInForce::Ioc).into())?;
        let trade = std::cell::Cell::new(None);
        let mut on_event = |event: Event<'_>| {
            if let Event::Report(Sequenced { body: SequencedBody::Trade(fill), .. }) = event {
                trade.set(Some(fill.trd_match_id));
            }
        };
        client.poll_until(RECOVERY.within, &mut on_event, |_| trade.get().is_some())?;
        client.close();
        trade.get().context("the other firm's order does not trade")
    }

    /// Runs an operator's command, and repeats it while it fails, as it may during an election.
    fn operate(&self, words: &str) -> Result<()> {
        let nodes: Vec<_> = (1..=NODES).map(|id| format!("./node-{id}")).collect();
        let mut command = Command::new(&self.binary);
        command.current_dir(self.cluster.dir()).env("GAVEL_ADMIN", nodes.join(","));
        command.args(words.split(' '));
        let began = Instant::now();
        loop {
            let output = command.output()?;
            if output.status.success() {
                return Ok(());
            }
            let complaint = String::from_utf8_lossy(&output.stderr);
            ensure!(began.elapsed() < RECOVERY.within, "`gavel {words}` fails: {complaint}");
            pause(RECOVERY.every);
        }
    }
}

/// A firm and its key, as a venue file lists them.
fn firm_entry(name: &str, account: Account, key: &Key) -> String {
    let firm = format!("[[firm]]\nname = '{name}'\naccounts = [{account}]\n");
    let public_key = hex(&key.public());
    format!("{firm}[[key]]\nname = '{name}'\nfirm = '{name}'\npublic_key = '{public_key}'\n")
}

/// The secret of a key that lives as long as one private venue.
pub(super) fn new_seed() -> [u8; 32] {
    let halves = [new_uuid().0, new_uuid().0];
    std::array::from_fn(|at| halves.as_flattened()[at])
}
