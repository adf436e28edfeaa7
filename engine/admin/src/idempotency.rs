//! Answers a repeated request that has an Idempotency-Key with its first answer.
//!
//! Invariants: a change that was refused can be retried under the same key, and one that may have
//! happened only after the node's term as leader has ended. The log then shows whether it has.
//! Limits: [`KEYS_MAX`] answers are kept, in memory.
//! Not here: keys from before a failover or a restart, which the node finds in its log.

use crate::authenticated_request::{Call, Reply};
use gavel_api::model::TRANSFERS_ROUTE;
use gavel_api::{Problem, lock, sha256_hex};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock};

const KEYS_MAX: usize = 4_096;
pub(crate) const RECONCILE_ROUTE: &str = "POST /admin/ledger/reconcile";
pub(crate) const OPEN_ROUTE: &str = "POST /admin/venue/open";
pub(crate) const CONFIRM_ROLLBACK_ROUTE: &str = "POST /admin/fix/confirm_rollback";

#[derive(Default)]
pub(crate) struct Answers(Mutex<VecDeque<Arc<Answer>>>);

struct Answer {
    /// Digest of the user's name and the idempotency key.
    key: String,
    request_hash: String,
    /// Empty while the change is under way. A repeat of the request then waits for it.
    /// The reply comes with the term in which the node led when it was made.
    reply: OnceLock<(Reply, Option<u64>)>,
}

/// Digests of the user's Idempotency-Key and of the request; `None` without a key, or in a dry run.
/// Transfers have none either: their ids make a repeat safe, and their answers are large.
/// Nor have the steps after a recovery: a restore undoes them, but would keep their keys.
pub(crate) fn digests(call: &Call) -> Option<[String; 2]> {
    let exempt = [TRANSFERS_ROUTE, RECONCILE_ROUTE, OPEN_ROUTE, CONFIRM_ROLLBACK_ROUTE];
    let is_exempt = exempt.contains(&&*call.request);
    let counts = call.is_dry_run() == Ok(false) && !is_exempt;
    let key = call.header("idempotency-key").filter(|_| counts)?;
    Some([sha256_hex(format!("{}\n{key}", call.user().name).as_bytes()), call.hash(&call.body)])
}

impl Answers {
    /// Runs `change`, or returns the stored reply if the call's Idempotency-Key was seen before.
    /// `led_term` gives the term in which the node leads, if it does.
    pub(crate) fn once(
        &self,
        call: &Call,
        led_term: impl Fn() -> Option<u64>,
        change: impl FnOnce() -> Reply,
    ) -> Reply {
        let Some([key, request_hash]) = digests(call) else { return change() };
        self.answer(Answer { key, request_hash, reply: OnceLock::new() }, led_term, change)
    }

    fn answer(
        &self,
        own: Answer,
        led_term: impl Fn() -> Option<u64>,
        change: impl FnOnce() -> Reply,
    ) -> Reply {
        let (own, mut answers) = (Arc::new(own), lock(&self.0));
        while let Some(first) = answers.iter().find(|answer| answer.key == own.key).cloned() {
            drop(answers);
            if first.request_hash != own.request_hash {
                return Problem::key_reused().into();
            }
            let (reply, term) = first.reply.wait();
            if reply.status < 500 || term.is_some_and(|term| led_term() == Some(term)) {
                return reply.clone().with("idempotent-replayed", "true");
            }
            answers = lock(&self.0);
            answers.retain(|answer| !Arc::ptr_eq(answer, &first));
        }
        answers.push_back(Arc::clone(&own));
        drop(answers);
        let reply = own.reply.get_or_init(|| (change(), led_term())).0.clone();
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
    fn a_key_is_taken_while_its_change_is_under_way_or_in_doubt_in_its_term() {
        let answers = Answers::default();
        let asked = |hash: &str| Answer {
            key: "k".into(),
            request_hash: hash.into(),
            reply: OnceLock::new(),
        };
        let repeat =
            |hash| answers.answer(asked(hash), || Some(1), || panic!("a second change")).status;
        std::thread::scope(|threads| {
            answers.answer(
                asked("a"),
                || Some(1),
                || {
                    assert_eq!(repeat("b"), 422);
                    threads.spawn(|| assert_eq!(repeat("a"), 503));
                    Problem::new(503, "unconfirmed", "It may have happened.").into()
                },
            );
        });
        let later = answers.answer(asked("a"), || Some(2), || Reply::json(200, &true));
        assert_eq!([later.status, repeat("a")], [200; 2]);
    }
}
