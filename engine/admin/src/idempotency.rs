//! Answers a repeated request that has an Idempotency-Key with its first answer.
//!
//! Invariants: a change that was refused can be retried under the same key, and one that may have
//! happened cannot.
//! Limits: [`KEYS_MAX`] answers are kept, in memory.

use crate::call::{Call, Reply};
use gavel_api::{Problem, lock, sha256_hex};
use std::collections::VecDeque;
use std::sync::Mutex;

const KEYS_MAX: usize = 4_096;

#[derive(Default)]
pub(crate) struct Answers(Mutex<VecDeque<Answer>>);

struct Answer {
    /// Digest of the user's name and the idempotency key.
    key: String,
    request_hash: String,
    reply: Reply,
}

impl Answers {
    /// Runs `change`, or returns the stored reply if the call's Idempotency-Key was seen before.
    pub(crate) fn once(&self, call: &Call, change: impl FnOnce() -> Reply) -> Reply {
        let key = call.header("idempotency-key").filter(|_| call.is_dry_run() == Ok(false));
        let Some(key) = key else { return change() };
        let key = sha256_hex(format!("{}\n{key}", call.user().name).as_bytes());
        let request_hash = call.hash(&call.body);
        if let Some(first) = lock(&self.0).iter().find(|answer| answer.key == key) {
            if first.request_hash != request_hash {
                let detail = "This Idempotency-Key was used for another request.";
                return Problem::new(422, "idempotency_key_reused", detail).into();
            }
            return first.reply.clone().with("idempotent-replayed", "true");
        }
        let reply = change();
        if !(400..500).contains(&reply.status) {
            let mut answers = lock(&self.0);
            if answers.len() == KEYS_MAX {
                answers.pop_front();
            }
            answers.push_back(Answer { key, request_hash, reply: reply.clone() });
        }
        reply
    }
}
