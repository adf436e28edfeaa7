//! The map of symbols, as ordinary keys that every etcd client can read and watch.
//!
//! | key | value |
//! |---|---|
//! | `/gavel/symbols/ID` | the name of the cluster that trades the symbol |
//! | `/gavel/clusters/NAME/ADDRESS` | ADDRESS, where a node takes orders; on a lease |
//! | `/gavel/admin/NAME/ADDRESS` | the URL of that node's admin API; on the same lease |
//!
//! Not here: finding a cluster's leader among its nodes (gavel-client follows redirects).

use crate::{ClientError, Directory, Result};
use gavel_client::ClientConfig;
use gavel_directory::etcd::{Compare, KeyValue, Op, PutRequest, RangeRequest, TxnRequest};
use gavel_types::{SessionUuid, SymbolId};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

pub const SYMBOLS_PREFIX: &str = "/gavel/symbols/";
pub const CLUSTERS_PREFIX: &str = "/gavel/clusters/";

pub(crate) fn symbol_key(symbol: SymbolId) -> String {
    format!("{SYMBOLS_PREFIX}{}", symbol.0)
}

fn cluster_prefix(cluster: &str) -> Result<String> {
    if cluster.is_empty()
        || cluster.contains(|it: char| it == '/' || it.is_whitespace() || it.is_control())
    {
        let what = format!("{cluster:?} is no cluster name: it must be one word without '/'");
        return Err(ClientError::Invalid(what));
    }
    Ok(format!("{CLUSTERS_PREFIX}{cluster}/"))
}

/// Values that people put with etcdctl may end in a newline.
pub(crate) fn parse<T: std::str::FromStr>(kv: &KeyValue, part: &[u8], expected: &str) -> Result<T> {
    let parsed = str::from_utf8(part).ok().and_then(|text| text.trim().parse().ok());
    parsed.ok_or_else(|| ClientError::Invalid(format!("the key {:?} lacks {expected}", kv.key)))
}

/// Reads a key under [`SYMBOLS_PREFIX`].
pub(crate) fn entry(kv: &KeyValue) -> Result<(SymbolId, String)> {
    let id = parse(kv, &kv.key[SYMBOLS_PREFIX.len()..], "a symbol's number")?;
    Ok((SymbolId(id), parse(kv, &kv.value, "a cluster's name")?))
}

impl Directory {
    /// Every symbol with its cluster.
    pub fn symbols(&mut self) -> Result<BTreeMap<SymbolId, String>> {
        self.range(RangeRequest::prefix(SYMBOLS_PREFIX))?.kvs.iter().map(entry).collect()
    }

    pub fn cluster_of(&mut self, symbol: SymbolId) -> Result<Option<String>> {
        self.get(symbol_key(symbol))?
            .map(|kv| parse(&kv, &kv.value, "a cluster's name"))
            .transpose()
    }

    /// Gives a symbol to a cluster if it now belongs to `from`, or to none. This changes only the
    /// map: orders stay where they are.
    pub fn assign(&mut self, symbol: SymbolId, from: Option<&str>, to: &str) -> Result<()> {
        cluster_prefix(to)?;
        let key = symbol_key(symbol);
        let old = self.get(&key)?.unwrap_or_default();
        let owner: String = parse(&old, &old.value, "a cluster's name")?;
        let conflict = |what| Err(ClientError::Invalid(format!("symbol {} {what}", symbol.0)));
        if owner == to {
            return Ok(());
        } else if owner != from.unwrap_or_default() {
            return conflict(format!(
                "belongs to {}",
                if owner.is_empty() { "no cluster" } else { &owner }
            ));
        }
        let put = Op::Put(PutRequest::new(&key, to));
        let mut txn = TxnRequest::when(Compare::modified_at(&key, old.mod_revision), [put]);
        txn.compare.push(Compare::modified_at(crate::moves::move_key(symbol), 0));
        let done = self.txn(txn)?;
        if done.succeeded {
            Ok(())
        } else {
            conflict("is being moved, or was assigned by another client".into())
        }
    }

    /// Lists a node under its cluster. Returns the lease, which the caller keeps alive.
    pub fn register(&mut self, cluster: &str, orders: SocketAddr, ttl: Duration) -> Result<i64> {
        let key = format!("{}{orders}", cluster_prefix(cluster)?);
        let lease = self.grant(ttl)?;
        self.put_with(PutRequest { lease, ..PutRequest::new(key, orders.to_string()) })?;
        Ok(lease)
    }

    /// The order addresses of a cluster's registered nodes.
    pub fn nodes_of(&mut self, cluster: &str) -> Result<Vec<SocketAddr>> {
        let found = self.range(RangeRequest::prefix(cluster_prefix(cluster)?))?;
        found.kvs.iter().map(|kv| parse(kv, &kv.value, "an address as IP:PORT")).collect()
    }

    /// The admin URLs of the nodes that registered themselves under a cluster.
    pub fn admin_urls_of(&mut self, cluster: &str) -> Result<Vec<String>> {
        cluster_prefix(cluster)?;
        let found = self.range(RangeRequest::prefix(format!("/gavel/admin/{cluster}/")))?;
        found.kvs.iter().map(|kv| parse(kv, &kv.value, "a URL")).collect()
    }

    /// The configuration of an order session with the cluster that trades this symbol.
    pub fn locate(&mut self, symbol: SymbolId, session: SessionUuid) -> Result<ClientConfig> {
        let (cluster, _) = self.assignment(symbol)?;
        let addrs = self.nodes_of(&cluster)?;
        let empty = || ClientError::Invalid(format!("no node of cluster {cluster} is registered"));
        let config = ClientConfig::new(*addrs.first().ok_or_else(empty)?, session);
        Ok(ClientConfig { addrs, ..config })
    }
}
