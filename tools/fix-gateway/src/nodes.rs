//! Reads from the admin API of the first node that answers.
//!
//! Invariants: the node that answered last is asked first, for [`DETOUR`]; then this host's.
//! Limits: [`TIMEOUT`] for each node, or at first [`SOON`].

use gavel_api::client::{Client, Credentials};
use gavel_api::{Problem, URL_FILE, lock};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(3);
const SOON: Duration = Duration::from_millis(400);
const DETOUR: Duration = Duration::from_secs(30);

pub(crate) struct Nodes {
    /// Admin URLs and data directories.
    places: Vec<String>,
    pub(crate) credentials: Mutex<Credentials>,
    /// The place to ask first, and since when.
    first: Mutex<(usize, Instant)>,
}

/// True if an entry of `admin` is a data directory and no URL.
pub(crate) fn is_directory(place: &str) -> bool {
    place.starts_with('.') || place.contains('/') && !place.contains("://")
}

impl Nodes {
    pub(crate) fn new(places: Vec<String>, credentials: Credentials) -> Self {
        Self { places, credentials: credentials.into(), first: Mutex::new((0, Instant::now())) }
    }

    /// The answer to `GET /admin/PATH`. If no node gives one, the error is a node's refusal rather
    /// than another's silence.
    pub(crate) fn read<T: DeserializeOwned>(&self, path: &str) -> Result<T, Problem> {
        self.read_within(TIMEOUT, path)
    }

    /// As [`Self::read`], for an answer that Logons wait for. A node that is cut off takes two
    /// seconds to say so, and a dead host says nothing, so the other nodes are asked meanwhile.
    pub(crate) fn read_soon<T: DeserializeOwned>(&self, path: &str) -> Result<T, Problem> {
        let soon = (self.places.len() > 1).then(|| self.read_within(SOON, path));
        soon.and_then(Result::ok).map_or_else(|| self.read(path), Ok)
    }

    /// The answer of the node at this place to `POST /admin/PATH`.
    pub(crate) fn post<T: DeserializeOwned>(
        &self,
        place: usize,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, Problem> {
        let body = serde_json::to_string(body).expect("a document has only strings as keys");
        self.send(&self.places[place], TIMEOUT, (&format!("POST /admin/{path}"), &body))
    }

    fn read_within<T: DeserializeOwned>(
        &self,
        timeout: Duration,
        path: &str,
    ) -> Result<T, Problem> {
        let (first, since) = *lock(&self.first);
        let first = if since.elapsed() < DETOUR { first } else { 0 };
        let mut problems = Vec::new();
        for at in (first..self.places.len()).chain(0..first) {
            match self.send(&self.places[at], timeout, (&format!("GET /admin/{path}"), "")) {
                Ok(answer) => {
                    if at != first {
                        *lock(&self.first) = (at, Instant::now());
                    }
                    return Ok(answer);
                }
                Err(problem) => problems.push((at, problem)),
            }
        }
        let best = problems.into_iter().min_by_key(|(at, problem)| (problem.status, *at));
        Err(best.expect("a gateway has a node").1)
    }

    fn send<T: DeserializeOwned>(
        &self,
        place: &str,
        timeout: Duration,
        (request, body): (&str, &str),
    ) -> Result<T, Problem> {
        let silent = |why: &dyn std::fmt::Display| {
            Problem::new(504, "no_answer", format!("No answer from {place}: {why}."))
        };
        let url = match is_directory(place) {
            true => {
                gavel_text::read(&Path::new(place).join(URL_FILE)).map_err(|why| silent(&why))?
            }
            false => place.into(),
        };
        let mut client = Client::new(&url, &lock(&self.credentials)).map_err(|why| silent(&why))?;
        client.timeout = timeout;
        let response = client.send(request, &[], body);
        let response = response.map_err(|why| silent(&why))?;
        if response.status != 200 {
            response.json()?;
        }
        serde_json::from_str(&response.body).map_err(|why| silent(&why))
    }
}
