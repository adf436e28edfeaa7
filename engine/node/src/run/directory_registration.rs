//! The housekeeping thread that lists this node in the directory, on a lease.
//!
//! It speaks etcd's JSON API, so the directory may be Gavel's or etcd.
//!
//! Invariants: the node neither waits for the directory nor stops without it.
//! Not here: what the keys mean (docs/clients/directory.md).

use crate::admin::Listener;
use crate::events::event;
use crate::start::Start;
use crate::start::credentials::{read_file, read_secret};
use crate::start::path_expansion::Origin;
use base64::prelude::{BASE64_STANDARD, Engine};
use gavel_api::client::{Client, Credentials, Error};
use gavel_api::tls::Identity;
use gavel_config::{DirectoryLogin, DirectorySettings};
use gavel_io::peers::Lookup;
use gavel_link::Watermark;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::thread;
use std::time::Duration;

/// The interval at which the result of a DNS lookup, or an empty log, is polled.
const LOOKUP_POLL: Duration = Duration::from_millis(50);

/// Starts the thread on the caller's CPUs. It ends with the process, and the lease runs out.
pub(crate) fn start(
    start: &Start,
    listening: SocketAddr,
    admin: Option<&Listener>,
    durable: &Watermark,
) -> std::io::Result<()> {
    let Some(settings) = start.settings.directory.clone() else { return Ok(()) };
    let orders = settings.orders.unwrap_or(listening.into());
    if !orders.can_be_dialled() {
        event!(Unregistered, "clients cannot connect to {orders}: set directory.orders");
        return Ok(());
    }
    let url = settings.admin_url.clone().or_else(|| Some(admin?.url_at(&orders)));
    let lookup = Lookup::new(orders, listening);
    let registration =
        Registration { settings, url, lookup, listening, puts: Vec::new(), lease: Value::Null };
    let durable = durable.clone();
    let run = move || {
        // A node without a log may yet turn out to belong to a rehearsal.
        while durable.read().index.0 == 0 {
            thread::park_timeout(LOOKUP_POLL);
        }
        registration.run();
    };
    thread::Builder::new().name("gavel-register".into()).spawn(run).map(drop)
}

struct Registration {
    settings: DirectorySettings,
    url: Option<String>,
    /// Resolves the node's order address, because the directory lists only IP addresses.
    lookup: Lookup,
    /// The address of the order port's socket.
    listening: SocketAddr,
    /// The put requests for the node's entries in the directory, with no lease id filled in yet.
    puts: Vec<Value>,
    /// The id of the lease on the node's entries; null until they are stored.
    lease: Value,
}

impl Registration {
    fn run(mut self) {
        let period = Duration::from_secs(self.settings.ttl_s.into()) / 3;
        let endpoints = self.settings.endpoints.clone();
        let mut failures = 0;
        for endpoint in endpoints.iter().cycle() {
            let error = loop {
                self.follow_address(period);
                if let Err(error) = self.renew(endpoint, period) {
                    break error;
                }
                failures = 0;
                thread::park_timeout(period);
            };
            failures += 1;
            if failures == endpoints.len() {
                event!(
                    Unregistered,
                    "cannot register at {endpoint}: {error}. The node serves, and keeps trying"
                );
            }
            if failures % endpoints.len() == 0 {
                thread::park_timeout(period / 4);
            }
        }
    }

    /// Waits until the order address resolves. If it has changed, the next renewal registers anew.
    fn follow_address(&mut self, period: Duration) {
        let orders = loop {
            self.lookup.refresh(period);
            let given = self.lookup.address().ip();
            match given.or_else(|| for_clients(self.lookup.found(), self.listening)) {
                Some(orders) => break orders,
                None => thread::park_timeout(LOOKUP_POLL),
            }
        };
        let cluster = &self.settings.cluster;
        let put = |(prefix, value): (&str, Option<String>)| {
            let key = BASE64_STANDARD.encode(format!("/gavel/{prefix}/{cluster}/{orders}"));
            Some(json!({ "request_put": { "key": key, "value": BASE64_STANDARD.encode(value?) } }))
        };
        let keys = [("clusters", Some(orders.to_string())), ("admin", self.url.clone())];
        let puts: Vec<_> = keys.into_iter().filter_map(put).collect();
        if puts != self.puts {
            self.puts = puts;
            self.lease = Value::Null;
            let name = self.lookup.address();
            if name.ip().is_none()
                && orders.ip().is_loopback()
                && self.listening.ip().is_unspecified()
            {
                event!(
                    ConfigSuspect,
                    "{name} means loopback on this host, so the directory lists {orders}, which \
                     clients on other hosts cannot reach. Set directory.orders"
                );
            }
        }
    }

    /// Renews the lease, or stores the keys under a new one.
    fn renew(&mut self, endpoint: &str, timeout: Duration) -> Result<(), Error> {
        let mut client = Client::new(endpoint, &credentials(&self.settings.login)?)?;
        client.timeout = timeout;
        let token = log_in(&client, &self.settings.login)?;
        let call = |path: &str, body: Value| post(&client, token.as_deref(), path, &body);
        // The answer omits a TTL of 0, which means that the lease has expired.
        if !self.lease.is_null()
            && !call("lease/keepalive", json!({ "ID": self.lease }))?["result"]["TTL"].is_null()
        {
            return Ok(());
        }
        let granted = call("lease/grant", json!({ "TTL": self.settings.ttl_s }))?;
        let lease = granted.get("ID").ok_or("it grants no lease")?;
        let mut puts = self.puts.clone();
        puts.iter_mut().for_each(|put| put["request_put"]["lease"] = lease.clone());
        call("kv/txn", json!({ "success": puts }))?;
        self.lease = lease.clone();
        event!(Registered, "registered at {endpoint} under {}", self.settings.cluster);
        Ok(())
    }
}

/// Chooses the address to list among those of the node's own name. That name may mean loopback on
/// this host alone, as on Debian. The IP address on which the node listens then takes its place.
fn for_clients(found: &[SocketAddr], listening: SocketAddr) -> Option<SocketAddr> {
    let mut orders = *found.iter().min_by_key(|it| it.ip().is_loopback())?;
    if orders.ip().is_loopback() && !listening.ip().is_unspecified() {
        orders.set_ip(listening.ip());
    }
    Some(orders)
}

fn post(client: &Client, token: Option<&str>, path: &str, body: &Value) -> Result<Value, Error> {
    let headers = Vec::from_iter(token.map(|token| ("authorization", token)));
    let response = client.send(&format!("POST /v3/{path}"), &headers, &body.to_string())?;
    response.json().map_err(|_| format!("HTTP {} {:.200}", response.status, response.body).into())
}

fn key(name: &str) -> Origin<'_> {
    Origin { name, file: "configuration", line: None }
}

/// Reads the TLS files for the directory. Each renewal does so, so new files need no reload.
fn credentials(login: &DirectoryLogin) -> Result<Credentials, Error> {
    let ca = login.ca.as_ref().map(|path| read_file(&key("directory.ca"), path)).transpose()?;
    let mut credentials = Credentials { ca_pem: ca.map(|(_, pem)| pem), ..Credentials::default() };
    if let Some((certificate, private_key)) = &login.identity {
        let chain_pem = read_file(&key("directory.tls_cert"), certificate)?.1;
        let key_pem = read_secret(&key("directory.tls_key"), private_key)?;
        credentials.identity = Some(Identity { chain_pem, key_pem });
    }
    Ok(credentials)
}

/// Logs in to the directory for a token. `None` without a user, or if authentication is off there.
fn log_in(client: &Client, login: &DirectoryLogin) -> Result<Option<String>, Error> {
    let Some((name, path)) = &login.user else { return Ok(None) };
    let password = read_secret(&key("directory.token_file"), path)?;
    let request = json!({ "name": name, "password": password.trim() });
    match post(client, None, "auth/authenticate", &request) {
        Ok(answer) => Ok(answer["token"].as_str().map(String::from)),
        Err(error) if error.to_string().contains("authentication is not enabled") => Ok(None),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_means_loopback_here_is_listed_at_an_address_for_other_hosts() {
        let at = |text: &str| text.parse::<SocketAddr>().unwrap();
        let [local, own, public, any] =
            ["127.0.1.1:7", "10.0.0.1:7", "192.0.2.1:7", "0.0.0.0:7"].map(at);
        assert_eq!(for_clients(&[local], own), Some(own));
        assert_eq!(for_clients(&[local, own], any), Some(own));
        assert_eq!(for_clients(&[public], own), Some(public));
        assert_eq!(for_clients(&[local], any), Some(local));
        assert_eq!(for_clients(&[], own), None);
    }
}
