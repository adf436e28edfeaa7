//! Finding a node's admin API and calling it.

use super::args::{ChangeArgs, Connection, UserArgs};
use crate::pause::pause;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::client::{Client, Credentials, encode};
use gavel_api::{Problem, URL_FILE};
use serde_json::Value;
use std::path::Path;
use std::time::Duration;

const DEFAULT_DIRECTORIES: [&str; 2] = ["gavel-data", "/var/lib/gavel"];
const DEFAULT_ADDRESS: &str = "127.0.0.1:8080";
/// Interval for polling a long operation.
const POLL: Duration = Duration::from_millis(100);

pub(super) struct Node {
    pub(super) url: String,
    pub(super) client: Client,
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
    /// Of several nodes, with commas between them: the primary, or else the first that answers.
    pub(super) fn find(args: &Connection) -> Result<Self> {
        let places = Self::places(args.admin.clone());
        if let [place] = &places[..] {
            return Self::at(place.clone(), &args.user);
        }
        let (mut standby, mut failure) = (None, anyhow!("--admin names no node"));
        for place in places {
            let probed = Self::at(place, &args.user).and_then(|node| {
                let answer = node.client.send("GET /primary", &[], "");
                Ok((answer.map_err(|error| node.silent(&error))?.status, node))
            });
            match probed {
                Ok((200, node)) => return Ok(node),
                Ok((_, node)) => standby = standby.or(Some(node)),
                Err(error) => failure = error,
            }
        }
        standby.ok_or(failure)
    }

    /// The places that `--admin` or `$GAVEL_ADMIN` lists. `None` stands for the default one.
    pub(super) fn places(admin: Option<String>) -> Vec<Option<String>> {
        match admin.or_else(|| std::env::var("GAVEL_ADMIN").ok()) {
            Some(list) if list.contains(',') && !Path::new(&list).is_dir() => {
                let places = list.split(',').map(str::trim).filter(|place| !place.is_empty());
                places.map(|place| Some(place.into())).collect()
            }
            place => vec![place],
        }
    }

    /// The node at an admin URL or a data directory; without either, the default one.
    pub(super) fn at(place: Option<String>, user: &UserArgs) -> Result<Self> {
        let url = match place.or_else(|| std::env::var("GAVEL_ADMIN").ok()) {
            Some(place) if Path::new(&place).is_dir() => url_of(Path::new(&place))?,
            Some(url) => url,
            None => {
                let found = DEFAULT_DIRECTORIES.iter().find_map(|dir| url_of(Path::new(dir)).ok());
                found.unwrap_or_else(|| DEFAULT_ADDRESS.into())
            }
        };
        let client = Client::new(&url, &user.credentials()?).map_err(|error| {
            anyhow!("{url:?} is no directory that exists, and no admin URL: {error}")
        })?;
        Ok(Self { url, client })
    }

    /// Sends one request. A refusal is an error of type [`Problem`].
    pub(super) fn call(
        &self,
        request: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> Result<Value> {
        let response =
            self.client.send(request, headers, body).map_err(|error| self.silent(&error))?;
        Ok(response.json()?)
    }

    /// The error for a request that got no answer.
    pub(super) fn silent(&self, error: &gavel_api::client::Error) -> anyhow::Error {
        let cure = "Check that the node runs, --admin, and --ca if it uses TLS";
        anyhow!("no answer from {}: {error}. {cure}", self.url)
    }

    pub(super) fn read(&self, path: &str) -> Result<Value> {
        self.call(&format!("GET /admin/{path}"), &[], "")
    }

    /// Makes a change, and waits for its end if it is a long operation.
    pub(super) fn change(
        &self,
        request: &str,
        body: &Value,
        args: &ChangeArgs,
        version: Option<&str>,
    ) -> Result<Value> {
        let mut request = format!("{request}?dry_run={}", args.dry_run);
        request.extend(args.reason.as_ref().map(|reason| format!("&reason={}", encode(reason))));
        let key = args.idempotency_key.as_deref().map(|key| ("idempotency-key", key));
        let headers: Vec<_> = key.into_iter().chain(version.map(|tag| ("if-match", tag))).collect();
        let mut answer = self.call(&request, &headers, &body.to_string())?;
        let Some(id) = answer["id"].as_u64() else { return Ok(answer) };
        eprintln!("Operation {id} has started. It continues if this command is interrupted.");
        while answer["state"] == "running" {
            pause(POLL);
            answer = self.read(&format!("ops/{id}"))?;
        }
        match serde_json::from_value::<Option<Problem>>(answer["error"].take())? {
            Some(problem) => Err(problem.into()),
            None => Ok(answer["result"].take()),
        }
    }
}

/// The admin URL of the node that runs on a data directory. Fails for a stopped node, whose port
/// may belong to another node by now.
fn url_of(data_dir: &Path) -> Result<String> {
    let url = gavel_text::read(&data_dir.join(URL_FILE))
        .context("no node with an admin API was found there")?;
    let process: Option<u32> = gavel_text::read(&data_dir.join("LOCK"))?.trim().parse().ok();
    let runs = process.is_some_and(|id| Path::new(&format!("/proc/{id}")).exists());
    ensure!(runs, "no node runs on {}", data_dir.display());
    Ok(url.trim().into())
}
