//! Checks passwords, and shares with the other gateways which ones are right.
//!
//! A stored hash is slow on purpose, and all sessions of a dead gateway log on at once. So a
//! gateway that finds a password right makes a *ticket*: a digest of the password under the
//! gateways' key. With it any gateway checks the next Logon with that hash in microseconds.
//!
//! ```text
//! gateway <--POST /admin/fix/tickets--> every node <--> the other gateways
//! ```
//!
//! Invariants: tickets exist in memory only, and each is valid for one stored hash. Without the
//! gateways' key nobody can make a ticket or test a guess against one. In a venue without keys,
//! only the admin API's role `gateway` protects them. Slow hashes use at most half of the cores.
//! Limits: [`WRONG_PAUSE`] after a wrong password, [`EVERY`] between exchanges of tickets.

use crate::gateway::Gateway;
use crate::reference_data::CONFIRM_WAIT;
use crate::turns::{Claimant, Turns};
use gavel_api::lock;
use gavel_api::model::FixTickets;
use gavel_venue::fix_sessions::PasswordHash;
use ring::{digest, hmac};
use std::collections::HashMap;
use std::sync::{Condvar, Mutex};
use std::time::Duration;

/// The pause after a wrong password, so that at most 500 guesses a second are answered.
const WRONG_PAUSE: Duration = Duration::from_millis(2);
/// The longest and the shortest time between two exchanges with one node.
const EVERY: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, PartialEq, Eq)]
struct Ticket {
    /// The [`hash_id`] of the stored password hash.
    id: u64,
    /// The digest of the hash and the password.
    proof: u128,
    /// The digest of the hash and the proof. It shows that a gateway made the ticket.
    seal: u128,
}

impl Ticket {
    fn text(self) -> String {
        format!("{:x}.{:x}.{:x}", self.id, self.proof, self.seal)
    }

    fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.split('.').map(|it| u128::from_str_radix(it, 16).ok());
        let id = numbers.next()??.try_into().ok()?;
        Some(Self { id, proof: numbers.next()??, seal: numbers.next()?? })
    }
}

/// The number by which a ticket names its password hash.
pub(crate) fn hash_id(hash: &str) -> u64 {
    let digest = digest::digest(&digest::SHA256, hash.as_bytes());
    u64::from_be_bytes(*digest.as_ref().first_chunk().expect("a digest has 32 bytes"))
}

#[derive(Default)]
struct Known {
    /// The tickets by [`hash_id`], each with the value of `news` at which it was stored.
    tickets: HashMap<u64, (u64, Ticket)>,
    /// Rises with each reason to contact the nodes: a new ticket, or a Logon that found no ticket.
    news: u64,
}

pub(crate) struct Passwords {
    key: hmac::Key,
    known: Mutex<Known>,
    has_news: Condvar,
    by_hash: Turns,
    by_ticket: Turns,
}

impl Passwords {
    /// `secret` is the secret of the gateways' key; empty in a venue without keys.
    pub(crate) fn new(secret: &[u8]) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            key: hmac::Key::new(hmac::HMAC_SHA256, secret),
            known: Mutex::default(),
            has_news: Condvar::new(),
            by_hash: Turns::new((cores / 2).max(1)),
            by_ticket: Turns::new(1),
        }
    }

    /// Whether the password is the one that was hashed; `None` if the connection has ended first.
    pub(crate) fn check(
        &self,
        who: Claimant,
        (hash, password): (&str, &[u8]),
        has_ended: impl Fn() -> bool,
    ) -> Option<bool> {
        let proof = self.digest(&[b"gavel ticket proof", hash.as_bytes(), b"\0", password]);
        let id = hash_id(hash);
        let ticket = || {
            let known = lock(&self.known).tickets.get(&id).map(|(_, it)| *it);
            known.filter(|it| self.is_for(*it, hash))
        };
        if ticket().is_none() {
            self.announce(None);
            let turn = self.by_hash.take(who, || has_ended() || ticket().is_some());
            if let Some(_turn) = turn.filter(|_| ticket().is_none()) {
                let is_right = PasswordHash::parse(hash).is_some_and(|it| it.admits(password));
                match is_right {
                    true => self.announce(Some(self.seal(hash, proof))),
                    false => self.by_hash.count_wrong(who),
                }
                return Some(is_right);
            }
        }
        let ticket = ticket()?;
        // Queue only if the session has had wrong passwords: queuing all Logons slows a takeover.
        let is_paced = self.by_ticket.is_guessed_at(who.1);
        let _turn = if is_paced { Some(self.by_ticket.take(who, has_ended)?) } else { None };
        if ticket.proof != proof {
            self.by_ticket.count_wrong(who);
            std::thread::sleep(WRONG_PAUSE);
        }
        Some(ticket.proof == proof)
    }

    /// The number of hashes for which this gateway has a ticket.
    pub(crate) fn count(&self) -> usize {
        lock(&self.known).tickets.len()
    }

    fn digest(&self, parts: &[&[u8]]) -> u128 {
        let tag = hmac::sign(&self.key, &parts.concat());
        u128::from_be_bytes(*tag.as_ref().first_chunk().expect("a digest has 32 bytes"))
    }

    fn seal(&self, hash: &str, proof: u128) -> Ticket {
        let seal = self.digest(&[b"gavel ticket seal", &proof.to_be_bytes(), hash.as_bytes()]);
        Ticket { id: hash_id(hash), proof, seal }
    }

    fn is_for(&self, ticket: Ticket, hash: &str) -> bool {
        self.seal(hash, ticket.proof) == ticket
    }

    /// Stores a new ticket and begins an exchange with the nodes. `None` only begins the exchange.
    fn announce(&self, ticket: Option<Ticket>) {
        let Known { tickets, news } = &mut *lock(&self.known);
        if ticket.is_some_and(|new| tickets.get(&new.id).is_some_and(|(_, it)| *it == new)) {
            return;
        }
        *news += 1;
        tickets.extend(ticket.map(|it| (it.id, (*news, it))));
        self.has_news.notify_all();
    }

    /// Stores those tickets in `texts` that are valid for one of `hashes`. True if all were valid.
    fn learn(&self, texts: &[String], hashes: &HashMap<u64, String>) -> bool {
        let is_valid = |it: &Ticket| hashes.get(&it.id).is_some_and(|to| self.is_for(*it, to));
        let valid = texts.iter().filter_map(|it| Ticket::parse(it)).filter(is_valid);
        valid.map(|it| self.announce(Some(it))).count() == texts.len()
    }
}

/// Exchanges tickets for ever with one node, whose index in `gateway.nodes` is `place`.
/// A node that does not answer is reported by the thread that reads the reference data.
pub(crate) fn share(gateway: &Gateway, place: usize) {
    let own = &gateway.passwords;
    let reference_data = &gateway.reference_data;
    let mut last = FixTickets::default();
    let mut given = 0;
    loop {
        let mut known = lock(&own.known);
        let hashes = reference_data.hashes();
        known.tickets.retain(|id, _| hashes.contains_key(id));
        let news = known.news;
        let new = known.tickets.values().filter(|(at, _)| *at > given);
        let request = FixTickets { tickets: new.map(|(_, it)| it.text()).collect(), ..last };
        drop(known);
        let answer =
            (!hashes.is_empty()).then(|| gateway.nodes.post(place, "fix/tickets", &request));
        if let Some(Ok(FixTickets { run, count, tickets })) = answer {
            // A ticket may be newer than this gateway's copy of the reference data.
            let learn = || tickets.is_empty() || own.learn(&tickets, &reference_data.hashes());
            if learn() || reference_data.confirm(CONFIRM_WAIT).then(learn).is_some() {
                // A new `run` means that the node restarted and lost its tickets: send all again.
                given = if run == last.run || given == 0 { news } else { 0 };
                last = FixTickets { run, count, tickets: Vec::new() };
            }
        }
        std::thread::sleep(PAUSE);
        drop(own.has_news.wait_timeout_while(lock(&own.known), EVERY, |it| it.news == news));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticket_holds_for_its_password_and_its_hash_under_the_gateways_key_only() {
        let hash = PasswordHash::new(b"right").unwrap().to_string();
        let who = ([127, 0, 0, 1].into(), 7);
        let check = |at: &Passwords, hash: &str, password: &str| {
            // All turns for the slow hash are taken, so only a ticket can decide the check.
            let _taken: Vec<_> = std::iter::from_fn(|| at.by_hash.take(who, || true)).collect();
            at.check(who, (hash, password.as_bytes()), || true)
        };
        let [first, second, stranger] = [&b"key"[..], b"key", b"other"].map(Passwords::new);
        assert_eq!(first.check(who, (&hash, b"wrong"), || false), Some(false));
        assert_eq!((first.count(), check(&second, &hash, "right")), (0, None));
        assert_eq!(first.check(who, (&hash, b"right"), || false), Some(true));
        let ticket = lock(&first.known).tickets[&hash_id(&hash)].1;
        let other = hash.replace("600000", "600001");
        let hashes = HashMap::from([&hash, &other].map(|it| (hash_id(it), it.clone())));
        for forged in [Ticket { id: hash_id(&other), ..ticket }, Ticket { proof: 1, ..ticket }] {
            assert!(!second.learn(&[forged.text()], &hashes));
        }
        assert!(!stranger.learn(&[ticket.text()], &hashes));
        assert!(second.learn(&[ticket.text()], &hashes));
        assert_eq!(
            ["right", "wrong"].map(|it| check(&second, &hash, it)),
            [Some(true), Some(false)]
        );
        assert_eq!(check(&second, &other, "right"), None);
    }
}
