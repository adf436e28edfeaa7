//! Answers a repeated request that has an Idempotency-Key with its first answer.
//!
//! Invariants: a change that was refused can be retried under the same key, and one that may have
//! happened cannot.
//! Limits: [`KEYS_MAX`] answers are kept, in memory.
//! Not here: keys from before a failover or a restart, which the node finds in its log.

use crate::call::{Call, Reply};
use gavel_api::{Problem, lock, sha256_hex};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock};

const KEYS_MAX: usize = 4_096;

#[derive(Default)]
pub(crate) struct Answers(Mutex<VecDeque<Arc<Answer>>>);

struct Answer {
    /// Digest of the user's name and the idempotency key.
    key: String,
    request_hash: String,
    /// Empty while the change is under way. A repeat of the request then waits for it.
    reply: OnceLock<Reply>,
}

/// Digests of the user's Idempotency-Key and of the request; `None` without a key, or in a dry run.
pub(crate) fn digests(call: &Call) -> Option<[String; 2]> {
    let key = call.header("idempotency-key").filter(|_| call.is_dry_run() == Ok(false))?;
    Some([sha256_hex(format!("{}\n{key}", call.user().name).as_bytes()), call.hash(&call.body)])
}

impl Answers {
    /// Runs `change`, or returns the stored reply if the call's Idempotency-Key was seen before.
    pub(crate) fn once(&self, call: &Call, change: impl FnOnce() -> Reply) -> Reply {
        let Some([key, request_hash]) = digests(call) else { return change() };
        self.answer(Answer { key, request_hash, reply: OnceLock::new() }, change)
    }

    fn answer(&self, own: Answer, change: impl FnOnce() -> Reply) -> Reply {
        let (own, mut answers) = (Arc::new(own), lock(&self.0));
        if let Some(first) = answers.iter().find(|answer| answer.key == own.key).cloned() {
            drop(answers);
            if first.request_hash != own.request_hash {
                return Problem::key_reused().into();
            }
            return first.reply.wait().clone().with("idempotent-replayed", "true");
        }
        answers.push_back(Arc::clone(&own));
        drop(answers);
        let reply = own.reply.get_or_init(change).clone();
        let mut answers = lock(&self.0);
        if (400..500).contains(&reply.status) {
            answers.retain(|answer| answer.key != own.key);
        } else if answers.len() > KEYS_MAX {
            answers.pop_front();
        }
        reply
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_taken_while_its_change_is_under_way() {
        let answers = Answers::default();
        let asked = |hash: &str| Answer {
            key: "k".into(),
            request_hash: hash.into(),
            reply: OnceLock::new(),
        };
        let repeat = |hash| answers.answer(asked(hash), || panic!("a second change")).status;
        std::thread::scope(|threads| {
            answers.answer(asked("a"), || {
                assert_eq!(repeat("b"), 422);
                threads.spawn(|| assert_eq!(repeat("a"), 503));
                Problem::new(503, "unconfirmed", "It may have happened.").into()
            });
        });
    }
}
