//! A client of several nodes of one venue. It reads from the first node that answers, and finds
//! the primary for a change. Each node is given as a *place*: an admin URL or a data directory.
//!
//! Invariants: nodes are asked in the order of the list, but one that answers after another has
//! failed is asked first for the time `DETOUR`. A node that a [`Nodes::survey`] has found to be
//! removed is asked last. Connections are kept between reads. All nodes are asked before the first
//! is chosen, and those of an older history then refuse every request (SAFETY 16).
//! Limits: the timeouts `SOON` for quick reads, `ELECTION` and `SILENCE` to find the primary.

mod member_discovery;
mod newest_history;

pub use newest_history::GRACE;

use crate::client::{Client, Credentials, OLDER_HISTORY, SeenTerm, url_of};
use crate::model::Probe;
use crate::{Problem, lock};
use member_discovery::{Members, Membership};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

/// How long [`Nodes::read_soon`] waits for one node before it asks the next.
const SOON: Duration = Duration::from_millis(400);
/// How long the search for the primary waits for an election, if every node that runs is a standby.
const ELECTION: Duration = Duration::from_secs(1);
/// How long the search waits for a silent node, which may be a slow primary, if a standby answers.
const SILENCE: Duration = Duration::from_secs(15);
/// The interval at which the search for the primary asks a standby whether it leads now.
const PROBE_EVERY: Duration = Duration::from_millis(50);
/// After the first node of the list has failed: how long the node that answered instead is asked
/// first.
const DETOUR: Duration = Duration::from_secs(30);

/// The pause between two calls of [`Nodes::survey`] in a program that keeps running.
pub const SURVEY_EVERY: Duration = Duration::from_secs(1);

/// The admin APIs of a venue's nodes.
pub struct Nodes {
    /// Longest time for one request to one node.
    timeout: Duration,
    known: Mutex<Known>,
    seen: SeenTerm,
    has_compared: AtomicBool,
    /// The index of the place to ask first, and when it became the first.
    first: Mutex<(usize, Instant)>,
}

struct Known {
    credentials: Credentials,
    members: Members,
}

/// True if a place is a data directory and no URL.
#[must_use]
pub fn is_directory(place: &str) -> bool {
    place.starts_with('.') || place.contains('/') && !place.contains("://")
}

/// True if a request failed because its node is silent, stopping or not the primary. Another node
/// may take the request, or the same node later.
#[must_use]
pub fn is_unavailable(problem: &Problem) -> bool {
    matches!(problem.status, 503 | 504) || matches!(&*problem.code, "not_primary" | "stopping")
}

/// Asks a node whether it is the primary. One that is removed or of an older history fails, so that
/// a member is used instead. The second flag is true for a rehearsal.
fn is_primary(client: &Client) -> Result<(bool, bool), crate::client::Error> {
    let answer = client.send("GET /primary", &[], "")?;
    if answer.json().is_err_and(|problem| problem.code == OLDER_HISTORY) {
        return Err("it holds an older history than another node".into());
    }
    let is_removed = serde_json::from_str::<Probe>(&answer.body)
        .is_ok_and(|probe| probe.reasons.iter().any(|it| it.code == "removed"));
    if is_removed {
        Err("it is removed from its cluster".into())
    } else {
        Ok((answer.status == 200, answer.is_of_rehearsal() == Some(true)))
    }
}

impl Nodes {
    /// `places` are admin URLs or data directories. `timeout` is for one request to one node.
    ///
    /// # Panics
    /// If there is no place.
    #[must_use]
    pub fn new(places: Vec<String>, credentials: Credentials, timeout: Duration) -> Self {
        assert!(!places.is_empty(), "a venue has a node");
        let known = Mutex::new(Known { credentials, members: Members::new(places) });
        Self {
            timeout,
            known,
            seen: SeenTerm::default(),
            has_compared: AtomicBool::new(false),
            first: Mutex::new((0, Instant::now())),
        }
    }

    /// Shares the newest history seen with other readers of the same venue. Call it before the
    /// first request.
    #[must_use]
    pub fn sharing(self, seen: &SeenTerm) -> Self {
        Self { seen: seen.clone(), ..self }
    }

    /// Uses other credentials from now on, and closes the connections that were made with the old
    /// ones.
    pub fn set_credentials(&self, credentials: Credentials) {
        let mut known = lock(&self.known);
        known.credentials = credentials;
        let old: Vec<_> = known.members.places.iter_mut().map(|it| it.client.take()).collect();
        // Dropping a client waits for its name look-ups, so the lock is released first.
        drop(known);
        drop(old);
    }

    /// The number of places: the given ones, and then those that surveys have added. A place keeps
    /// its index, so the number never falls.
    #[must_use]
    pub fn count(&self) -> usize {
        lock(&self.known).members.places.len()
    }

    /// The client of each place, or the reason why there is none.
    pub fn each(&self) -> impl Iterator<Item = Result<Arc<Client>, Problem>> {
        (0..self.count()).map(|place| self.client(place))
    }

    /// The client of the node that says that it is the primary.
    #[must_use]
    pub fn primary(&self) -> Option<Arc<Client>> {
        self.probe().ok().and_then(|(client, is_primary)| is_primary.then_some(client))
    }

    /// The client of the primary, or else of the first node that answers. If there is only one
    /// place, its client is returned without a request.
    ///
    /// # Errors
    /// If no node answers.
    pub fn primary_or_any(&self) -> Result<Arc<Client>, Problem> {
        if self.count() == 1 { self.client(0) } else { self.probe().map(|(client, _)| client) }
    }

    /// The answer to `GET /admin/PATH`.
    ///
    /// # Errors
    /// If every node fails. A node's refusal is returned in preference to a timeout.
    pub fn read<T: DeserializeOwned>(&self, path: &str) -> Result<T, Problem> {
        self.read_within(self.timeout, path)
    }

    /// As [`Self::read`], but first tries each node with a short timeout. A node that is cut off
    /// takes two seconds to refuse, and a dead host never answers.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn read_soon<T: DeserializeOwned>(&self, path: &str) -> Result<T, Problem> {
        let soon = (self.count() > 1).then(|| self.read_within(SOON, path));
        soon.and_then(Result::ok).map_or_else(|| self.read(path), Ok)
    }

    /// Sends `GET /admin/PATH` to the node with the index `place`, and returns its answer.
    ///
    /// # Errors
    /// If the node refuses or does not answer.
    pub fn read_at<T: DeserializeOwned>(&self, place: usize, path: &str) -> Result<T, Problem> {
        self.send(place, self.timeout, (&format!("GET /admin/{path}"), ""))
    }

    /// Sends `POST /admin/PATH` to the node with the index `place`, and returns its answer.
    ///
    /// # Errors
    /// If the node refuses or does not answer.
    pub fn post<T: DeserializeOwned>(
        &self,
        place: usize,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, Problem> {
        let body = serde_json::to_string(body).expect("a document has only strings as keys");
        self.send(place, self.timeout, (&format!("POST /admin/{path}"), &body))
    }

    /// The primary's answer to `POST /admin/PATH`. The nodes are asked in turn, and a silent one
    /// may have made the change, so the change must be safe to repeat.
    ///
    /// # Errors
    /// The primary's refusal. If no node takes the request, [`is_unavailable`] holds for the error.
    pub fn post_to_primary<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, Problem> {
        self.compare_histories(self.timeout)?;
        self.in_turn(|place| match self.post(place, path, body) {
            Err(problem) if is_unavailable(&problem) => Err(problem),
            answer => Ok(answer),
        })?
    }

    /// Finds the primary (true), or else the first node that answers (false). All nodes are asked
    /// at once, so that a frozen one delays an urgent change by no more than [`GRACE`]. A rehearsal
    /// counts only if no node of the venue answers.
    fn probe(&self) -> Result<(Arc<Client>, bool), Problem> {
        self.compare_histories(self.timeout)?;
        let (sender, answers) = mpsc::channel();
        let mut awaited = Vec::new();
        let mut found: Vec<_> = self.each().map(|it| it.map(|client| (client, false))).collect();
        for (place, known) in found.iter_mut().enumerate() {
            let Ok((client, _)) = known.clone() else { continue };
            *known = Err(self.silent(place, &"it takes too long"));
            awaited.push(place);
            let sender = sender.clone();
            std::thread::spawn(move || {
                loop {
                    let answer = is_primary(&client).map(|leads| (Arc::clone(&client), leads));
                    let is_standby = matches!(answer, Ok((_, (false, _))));
                    if sender.send((place, answer)).is_err() || !is_standby {
                        return;
                    }
                    std::thread::sleep(PROBE_EVERY);
                }
            });
        }
        drop(sender);
        let mut rehearsal = None;
        let began = Instant::now();
        let mut patience = self.timeout;
        while let Some(left) = patience.checked_sub(began.elapsed())
            && let Ok((place, answer)) = answers.recv_timeout(left)
        {
            awaited.retain(|it| *it != place);
            match answer {
                Ok((client, (true, false))) => return Ok((client, true)),
                Ok((_, (true, true))) => patience = ELECTION,
                Ok(_) if awaited.is_empty() => patience = ELECTION,
                Ok(_) => patience = patience.min(SILENCE),
                Err(_) => {}
            }
            match answer {
                Ok((client, (leads, true))) if leads || rehearsal.is_none() => {
                    rehearsal = Some((client, leads))
                }
                Ok((_, (_, true))) => {}
                Ok((client, _)) => found[place] = Ok((client, false)),
                Err(why) => found[place] = Err(self.silent(place, &why)),
            }
            if awaited.is_empty()
                && matches!(rehearsal, Some((_, true)))
                && found.iter().all(Result::is_err)
            {
                break;
            }
        }
        found.iter().flatten().next().cloned().or(rehearsal).ok_or_else(|| {
            let causes =
                Vec::from_iter(found.iter().filter_map(|it| Some(&*it.as_ref().err()?.detail)));
            Problem::new(504, "no_answer", causes.join(" "))
        })
    }

    fn read_within<T: DeserializeOwned>(
        &self,
        timeout: Duration,
        path: &str,
    ) -> Result<T, Problem> {
        self.compare_histories(timeout)?;
        self.in_turn(|place| self.send(place, timeout, (&format!("GET /admin/{path}"), "")))
    }

    /// Calls `ask` with each place until one call succeeds.
    fn in_turn<T>(&self, mut ask: impl FnMut(usize) -> Result<T, Problem>) -> Result<T, Problem> {
        let (first, since) = *lock(&self.first);
        let first = if since.elapsed() < DETOUR { first } else { 0 };
        let mut problems = Vec::new();
        let turns = lock(&self.known).members.turns(first);
        for at in turns {
            match ask(at) {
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
        Err(best.expect("a venue has a node").1)
    }

    fn send<T: DeserializeOwned>(
        &self,
        place: usize,
        timeout: Duration,
        (request, body): (&str, &str),
    ) -> Result<T, Problem> {
        let response = self.client(place)?.send_within(timeout, request, &[], body);
        let response = response.map_err(|why| self.silent(place, &why))?;
        if response.status != 200 {
            response.json()?;
        }
        serde_json::from_str(&response.body).map_err(|why| self.silent(place, &why))
    }

    /// The client of a place. A data directory's URL is read each time, because a restart of its
    /// node may change it.
    fn client(&self, place: usize) -> Result<Arc<Client>, Problem> {
        self.open(place).map_err(|why| self.silent(place, &why))
    }

    fn open(&self, place: usize) -> Result<Arc<Client>, crate::client::Error> {
        let Membership { name, is_withdrawn, .. } = lock(&self.known).members.places[place].clone();
        if is_withdrawn {
            return Err("that address is no longer in use".into());
        }
        let Known { credentials, members } = &mut *lock(&self.known);
        let url = if is_directory(&name) { url_of(Path::new(&name), credentials)? } else { name };
        let kept = &mut members.places[place].client;
        if let Some(client) = kept.as_ref().filter(|it| it.url() == url.trim()) {
            return Ok(Arc::clone(client));
        }
        let client = Client::new(&url, credentials)?.keeping_connections(self.timeout);
        let client = Arc::new(client.tracking(&self.seen));
        *kept = Some(Arc::clone(&client));
        Ok(client)
    }

    fn silent(&self, place: usize, why: &dyn std::fmt::Display) -> Problem {
        let name = lock(&self.known).members.places[place].name.clone();
        Problem::new(504, "no_answer", format!("No answer from {name}: {why}."))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    /// Starts a server that answers twice on each connection, with that connection's number.
    fn server() -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        std::thread::spawn(move || {
            for (nth, stream) in (1..=9).zip(listener.incoming().flatten()) {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                for _ in lines.filter(String::is_empty).take(2) {
                    let answer = format!("HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n{nth}");
                    (&stream).write_all(answer.as_bytes()).unwrap();
                }
            }
        });
        url
    }

    #[test]
    fn a_frozen_node_does_not_delay_the_search_for_the_primary() {
        let frozen = TcpListener::bind("127.0.0.1:0").unwrap();
        let places = vec![frozen.local_addr().unwrap().to_string(), server()];
        let timeout = Duration::from_secs(60);
        let nodes = Nodes::new(places.clone(), Credentials::default(), timeout);
        let began = Instant::now();
        assert_eq!(nodes.primary().unwrap().url(), places[1]);
        assert!(began.elapsed() < timeout);
    }

    #[test]
    fn a_search_without_any_answer_names_each_place() {
        let nodes = Nodes::new(vec!["./one".into(), "./two".into()], Credentials::default(), SOON);
        let detail = nodes.primary_or_any().err().unwrap().detail;
        assert!(detail.contains("from ./one") && detail.contains("from ./two"), "{detail}");
    }

    #[test]
    fn reads_pass_a_stopped_node_and_keep_a_connection_until_it_ends_or_the_credentials_change() {
        let places = vec!["./no-such-directory".into(), server()];
        let nodes = Nodes::new(places, Credentials::default(), Duration::from_secs(60));
        let connection = || nodes.read::<u8>("status").unwrap();
        // The comparison of histories takes the first answer.
        assert_eq!([connection(), connection()], [1, 2]);
        nodes.set_credentials(Credentials::default());
        assert_eq!(connection(), 3);
    }
}
