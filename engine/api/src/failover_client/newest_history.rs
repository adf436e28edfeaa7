//! Asks all given nodes for their history before one of them is chosen.
//!
//! Invariants: afterwards a node refuses this client if another that has answered holds a newer
//! history. It has also been sent that history's proof, which stops it if it has the same key.
//! Limits: [`GRACE`].

use super::Nodes;
use crate::Problem;
use crate::client::Response;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::mpsc;
use std::time::{Duration, Instant};

/// How long the other nodes may take once one has answered. A silent node delays a command by this.
pub const GRACE: Duration = Duration::from_millis(400);

impl Nodes {
    /// Finds the newest history among the nodes, and tells those of older ones. It does nothing if
    /// there is one place, or once it has succeeded. `timeout` is for the first answer.
    ///
    /// # Errors
    /// If no node answers.
    pub fn compare_histories(&self, timeout: Duration) -> Result<(), Problem> {
        if self.count() == 1 || self.has_compared.load(SeqCst) {
            return Ok(());
        }
        let answers = self.ask_all(&Vec::from_iter(0..self.count()), timeout);
        if answers.iter().all(Result::is_err) {
            let causes =
                Vec::from_iter(answers.into_iter().filter_map(|it| Some(it.err()?.detail)));
            return Err(Problem::new(504, "no_answer", causes.join(" ")));
        }
        if self.seen.proof().is_some() {
            let newest = self.seen.term();
            let is_behind =
                |place: &usize| answers[*place].as_ref().is_ok_and(|it| it.term() < newest);
            // Every request carries the proof from now on.
            self.ask_all(&Vec::from_iter((0..answers.len()).filter(is_behind)), GRACE);
        }
        self.has_compared.store(true, SeqCst);
        Ok(())
    }

    /// Probes these places at once, and returns their answers in the same order.
    fn ask_all(&self, places: &[usize], timeout: Duration) -> Vec<Result<Response, Problem>> {
        let (sender, received) = mpsc::channel();
        let mut answers = Vec::new();
        for (nth, &place) in places.iter().enumerate() {
            let sender = sender.clone();
            let asked = self.client(place).and_then(|client| {
                let ask = move || {
                    // An answer that comes too late has no receiver.
                    let _ = sender.send((nth, client.send("GET /primary", &[], "")));
                };
                std::thread::Builder::new().spawn(ask).map_err(|why| self.silent(place, &why))
            });
            answers.push(asked.and(Err(self.silent(place, &"it takes too long"))));
        }
        drop(sender);
        let mut deadline = Instant::now() + timeout;
        let mut has_answer = false;
        while let Ok((nth, answer)) =
            received.recv_timeout(deadline.saturating_duration_since(Instant::now()))
        {
            if answer.is_ok() && !has_answer {
                has_answer = true;
                deadline = Instant::now() + GRACE;
            }
            answers[nth] = answer.map_err(|why| self.silent(places[nth], &why));
        }
        answers
    }
}
