//! Finding a node's admin API and calling it.

use super::args::{ChangeArgs, Connection, UserArgs};
use crate::pause::pause;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::client::{Client, Credentials, Response, SeenTerm, encode};
use gavel_api::failover_client::{Nodes, SURVEY_EVERY, is_directory};
use gavel_api::{Problem, SOCKET_FILE, URL_FILE, unix_socket};
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

const DEFAULT_DIRECTORIES: [&str; 2] = ["gavel-data", "/var/lib/gavel"];
const DEFAULT_ADDRESS: &str = "127.0.0.1:8080";
/// Interval for polling a long operation.
const POLL: Duration = Duration::from_millis(100);
/// Longest time for one request, unless the verb has its own.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout of a short request when another node can be asked instead.
pub(crate) const QUICK: Duration = Duration::from_secs(5);
/// Most times that a change is sent again because another node has become the primary.
const HANDOVERS_MAX: usize = 5;
/// How long a request that is safe to repeat is sent again after its first failure.
const REPEAT_FOR: Duration = Duration::from_secs(10);
const REMEDY: &str = "Check that the node runs, --admin, and --ca if it uses TLS";

#[derive(Clone)]
pub(crate) struct Node {
    pub(crate) client: Arc<Client>,
    /// All nodes of `--admin`, if it lists several.
    all: Option<Arc<Nodes>>,
}

impl UserArgs {
    pub(crate) fn credentials(&self) -> Result<Credentials> {
        gavel_command::session::read_credentials([
            &self.token_file,
            &self.ca,
            &self.cert,
            &self.key,
        ])
    }
}

impl Node {
    /// Finds the node that `--admin` names. Of several, it prefers the primary.
    pub(crate) fn find(args: &Connection, timeout: Duration) -> Result<Self> {
        Self::among(Self::places(args.admin.clone()), &args.user, timeout)
    }

    /// The node that listens on the socket in this data directory.
    pub(crate) fn on_socket(data_dir: &Path, timeout: Duration) -> Result<Self> {
        let client = Client::on_socket(data_dir, timeout).map_err(|why| anyhow!(why))?;
        Ok(Self { client: client.into(), all: None })
    }

    /// The URLs or data directories in `--admin` or `$GAVEL_ADMIN`. `None` means the default node.
    pub(crate) fn places(admin: Option<String>) -> Vec<Option<String>> {
        match admin.or_else(|| std::env::var("GAVEL_ADMIN").ok()) {
            Some(list) if list.contains(',') && !Path::new(&list).is_dir() => {
                let places = list.split(',').map(str::trim).filter(|place| !place.is_empty());
                places.map(|place| Some(place.into())).collect()
            }
            place => vec![place],
        }
    }

    /// The primary among the nodes at these URLs or data directories, else the first that answers.
    pub(crate) fn among(
        places: Vec<Option<String>>,
        user: &UserArgs,
        timeout: Duration,
    ) -> Result<Self> {
        Self::among_since(places, user, timeout, &SeenTerm::default())
    }

    /// As [`Self::among`], for a reader that has had answers of this venue before.
    pub(crate) fn among_since(
        places: Vec<Option<String>>,
        user: &UserArgs,
        timeout: Duration,
        seen: &SeenTerm,
    ) -> Result<Self> {
        let mut failure = anyhow!("--admin names no node");
        let url = |place| locate(place).map_err(|error| failure = error).ok();
        let urls: Vec<_> = places.into_iter().filter_map(url).collect();
        ensure!(!urls.is_empty(), failure);
        let are_several = urls.len() > 1;
        let nodes = Nodes::new(urls, user.credentials()?, timeout).sharing(seen);
        let client = nodes.primary_or_any().map_err(|why| anyhow!("{why} {REMEDY}"))?;
        Ok(Self { client, all: are_several.then(|| nodes.into()) })
    }

    /// The new primary, if this node has refused a change because it no longer leads.
    fn successor(&self, answer: &Result<Value>) -> Option<Self> {
        answer.as_ref().err()?.downcast_ref::<Problem>().filter(|it| it.code == "not_primary")?;
        Some(Self { client: self.all.as_ref()?.primary()?, ..self.clone() })
    }

    /// The primary or any other node that answers, if `--admin` lists several.
    pub(crate) fn substitute(&self) -> Option<Self> {
        Some(Self { client: self.all.as_ref()?.primary_or_any().ok()?, ..self.clone() })
    }

    /// Sends one request. A refusal is an error of type [`Problem`].
    pub(crate) fn call(
        &self,
        request: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Result<Value> {
        let response =
            self.client.send(request, headers, body).map_err(|error| self.silent(&error))?;
        if response.is_replayed() {
            eprintln!("This key was used before, so nothing is changed now. The answer then was:");
        }
        Ok(response.json()?)
    }

    /// Sends a request that is safe to repeat, and repeats it while the node is unavailable. With
    /// `may_move`, it follows the primary among the nodes of `--admin`.
    pub(crate) fn insist(&mut self, request: &str, body: &str, may_move: bool) -> Result<Response> {
        let all = self.all.clone().filter(|_| may_move);
        let mut failed_at = None;
        loop {
            let response = self.client.send(request, &[], body).map_err(|it| self.silent(&it));
            let has_left = |it: Problem| matches!(&*it.code, "not_primary" | "stopping");
            let may_pass = match &response {
                Ok(it) if it.status == 409 => all.is_some() && it.json().is_err_and(has_left),
                Ok(it) => it.status == 503,
                Err(_) => all.is_some(),
            };
            if !may_pass || failed_at.get_or_insert_with(Instant::now).elapsed() > REPEAT_FOR {
                return response;
            }
            pause(POLL);
            if let Some(primary) = all.as_ref().and_then(|it| it.primary()) {
                self.client = primary;
            }
        }
    }

    /// The error for a request that got no answer.
    pub(crate) fn silent(&self, error: &gavel_api::client::Error) -> anyhow::Error {
        anyhow!("no answer from {}: {error}. {REMEDY}", self.client.url())
    }

    pub(crate) fn read(&self, path: &str) -> Result<Value> {
        self.call(&format!("GET /admin/{path}"), &[], "")
    }

    /// Makes a change, and waits for its end if it is a long operation.
    pub(crate) fn change(
        &self,
        request: &str,
        body: &Value,
        args: &ChangeArgs,
        version: Option<&str>,
    ) -> Result<Value> {
        self.change_with(request, body, args, version.map(|tag| ("if-match", tag)).as_slice())
    }

    /// As [`Self::change`], with these headers.
    pub(crate) fn change_with(
        &self,
        request: &str,
        body: &Value,
        args: &ChangeArgs,
        headers: &[(&str, &str)],
    ) -> Result<Value> {
        let mut request = format!("{request}?dry_run={}", args.dry_run);
        request.extend(args.reason.as_ref().map(|reason| format!("&reason={}", encode(reason))));
        let key = args.idempotency_key.as_deref().map(|key| ("idempotency-key", key));
        let headers: Vec<_> = key.into_iter().chain(headers.iter().copied()).collect();
        let send = |node: &Self| node.call(&request, &headers, &body.to_string());
        let mut answer = send(self);
        let mut node = self.clone();
        // A second handover could give the lead back to the node that was to lose it.
        let retries = if request.contains("/transfer_leadership?") { 0 } else { HANDOVERS_MAX };
        for _ in 0..retries {
            let Some(next) = node.successor(&answer) else { break };
            answer = send(&next);
            node = next;
        }
        let mut answer = answer?;
        // The operation stays JSON, because `--json` prints its result as the node has sent it.
        let Some(id) = answer["id"].as_u64() else { return Ok(answer) };
        eprintln!("Operation {id} has started. It continues if this command is interrupted.");
        while answer["state"] == "running" {
            pause(POLL);
            answer = node.read(&format!("ops/{id}"))?;
        }
        match serde_json::from_value::<Option<Problem>>(answer["error"].take())? {
            Some(problem) => Err(problem.into()),
            None => Ok(answer["result"].take()),
        }
    }
}

/// The newest history at these places, for a reader that then asks them one at a time.
pub(crate) fn newest_history(places: Vec<Option<String>>, user: &UserArgs) -> Result<SeenTerm> {
    let seen = SeenTerm::default();
    let urls: Vec<_> = places.into_iter().flat_map(locate).collect();
    if !urls.is_empty() {
        // If no node answers, the reader's own requests say why.
        let _ =
            Nodes::new(urls, user.credentials()?, QUICK).sharing(&seen).compare_histories(QUICK);
    }
    Ok(seen)
}

/// Starts a thread that follows the members of the cluster at these places until the process ends.
pub(crate) fn follow_members(
    places: Vec<Option<String>>,
    user: &UserArgs,
    seen: &SeenTerm,
) -> Result<Arc<Nodes>> {
    let name = |place: Option<String>| match place {
        Some(dir) if Path::new(&dir).is_dir() => Ok(format!("{dir}/")),
        Some(url) => Ok(url),
        None => locate(None),
    };
    let names = places.into_iter().map(name).collect::<Result<_>>()?;
    let nodes = Arc::new(Nodes::new(names, user.credentials()?, QUICK).sharing(seen));
    let surveyed = Arc::clone(&nodes);
    let user = user.clone();
    std::thread::spawn(move || {
        loop {
            surveyed.survey();
            pause(SURVEY_EVERY);
            // A token or a certificate may have been renewed.
            if let Ok(credentials) = user.credentials() {
                surveyed.set_credentials(credentials);
            }
        }
    });
    Ok(nodes)
}

/// A place as [`Nodes`] takes it: a URL, or the data directory of a node that runs. `None` means
/// the default node.
pub(crate) fn locate(place: Option<String>) -> Result<String> {
    let Some(place) = place else {
        let found = DEFAULT_DIRECTORIES.iter().find_map(|dir| in_use(dir).ok());
        if found.is_none() {
            DEFAULT_DIRECTORIES.iter().try_for_each(|dir| refuse_poisoned(Path::new(dir)))?;
        }
        return Ok(found.unwrap_or_else(|| DEFAULT_ADDRESS.into()));
    };
    if Path::new(&place).is_dir() {
        return in_use(&place);
    }
    ensure!(!is_directory(&place), "{place:?} is no directory that exists, and no admin URL");
    Ok(place)
}

/// Fails for a node that has stopped at a poison record, and so serves no admin API.
fn refuse_poisoned(data: &Path) -> Result<()> {
    let advice = gavel_node::poison::advice_for(data);
    let advice = advice.filter(|_| unix_socket::connect(data, SOCKET_FILE).is_err());
    advice.map_or(Ok(()), |advice| Err(anyhow!(advice)))
}

/// Fails for the data directory of a stopped node, whose port may belong to another node by now.
fn in_use(data_dir: &str) -> Result<String> {
    let path = Path::new(data_dir);
    let place = format!("{}/", data_dir.trim_end_matches('/'));
    // A member may have the socket and no port.
    if unix_socket::connect(path, SOCKET_FILE).is_ok() {
        return Ok(place);
    }
    refuse_poisoned(path)?;
    let url = gavel_text::read(&path.join(URL_FILE))
        .context("no node with an admin API was found there")?;
    let advice = || format!("name the node by its URL: --admin {}", url.trim());
    let lock = gavel_text::read(&path.join("LOCK")).with_context(advice)?;
    let process: Option<u32> = lock.trim().parse().ok();
    let runs = process.is_some_and(|id| Path::new(&format!("/proc/{id}")).exists());
    ensure!(runs, "no node runs on {data_dir}");
    Ok(place)
}
