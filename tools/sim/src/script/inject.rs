//! Forged or stale messages that a script puts on the wire.
//!
//! Inputs -> outputs: the words of `inject` -> a message, at the back of the wire.
//! Invariants: header fields that the script omits have the sender's current values.
//! Not here: delivery, which is the command `deliver`.

use super::command::{Stop, unplayable};
use super::words::{self, Words, mark, switch};
use super::world::World;
use gavel_raft::memory::{Cargo, Entry, Envelope, Payload};
use gavel_raft::{
    Append, Body, ClusterGeneration, DiskId, Incarnation, Message, NodeSet, Progress, ReadKind,
    Runs, TermRun,
};
use gavel_types::{Index, Term};

pub(super) fn run(world: &mut World, words: &mut Words<'_>) -> Result<(), Stop> {
    let link = words::links(words.need("a link, as 2->1")?)?;
    let [(from, to)] = link[..] else { return unplayable("a message goes one way: 2->1") };
    let kind = words::kind(words.need("a kind of message")?)?;
    let own = world.disk_of(from);
    let term = match (words.option("term"), own) {
        (Some(term), _) => Term(words::number(term)?),
        (None, Some(disk)) => disk.hard.term,
        (None, None) => return unplayable(format!("node {from} has no term: say term=N")),
    };
    let mut field = |key, usual: u32| words.number_or(key, usual.into()).map(|it| it as u32);
    let incarnation = Incarnation(field("life", own.map_or(1, |disk| disk.incarnation.0))?);
    let disk = DiskId(field("disk", own.map_or(1, |disk| disk.id.0))?);
    let own_generation = own.map_or(0, |disk| disk.hard.generation.0);
    let generation = ClusterGeneration(field("cluster-generation", own_generation)?);
    let (body, terms) = body(kind, words)?;
    let msg = Message { from, to, generation, disk, incarnation, term, body };
    let entry = |term: &Term| Entry { term: *term, payload: Payload::Noop };
    let entries = known_entries(world, &msg, terms.iter().map(entry).collect());
    world.cluster.wire.push(Envelope { from, to, cargo: Cargo::Raft(msg, entries) });
    Ok(())
}

/// Replaces each forged entry with the real one of that term and index, if some node has it.
fn known_entries(world: &World, msg: &Message, mut entries: Vec<Entry>) -> Vec<Entry> {
    let Body::Append(append) = msg.body else { return entries };
    for (place, entry) in entries.iter_mut().enumerate() {
        let at = append.prev.index.0 as usize + place;
        let has = |host: &&gavel_raft::memory::Host| {
            host.entries.get(at).is_some_and(|known| known.term == entry.term)
        };
        if let Some(host) = world.cluster.hosts().into_iter().find(has) {
            *entry = host.entries[at].clone();
        }
    }
    entries
}

/// Parses a message's body, and the terms of the entries that it carries.
fn body(kind: &str, words: &mut Words<'_>) -> Result<(Body, Vec<Term>), Stop> {
    let said = match kind {
        "append" => return append(words),
        "vote" => {
            let is_transfer = words.flag("transfer");
            Body::Vote { last: mark(words.value("last")?)?, is_transfer }
        }
        "pre-vote" => Body::PreVote {
            next_term: Term(words.number("for")?),
            last: mark(words.value("last")?)?,
        },
        "vote-answer" => Body::VoteAnswer {
            granted: switch(words.value("granted")?)?,
            lease_term: Term(words.number_or("lease-term", 0)?),
        },
        "pre-vote-answer" => Body::PreVoteAnswer {
            next_term: Term(words.number("for")?),
            granted: switch(words.value("granted")?)?,
        },
        "append-ack" => Body::AppendAck(progress(words)?),
        "append-reject" => {
            let prev = Index(words.number("prev")?);
            let last = words.number("last")?;
            let held = Index(words.number_or("held", last)?);
            // `log=1x3,2x4` gives the terms of the sender's whole log.
            let runs = runs(1, &words::terms(words.option("log").unwrap_or(""))?)?;
            Body::AppendReject { prev, last: Index(last), held, runs }
        }
        "read" => Body::Read {
            context: words.number("name")?,
            kind: if words.flag("lease") { ReadKind::Lease } else { ReadKind::Index },
        },
        "read-answer" => Body::ReadAnswer {
            context: words.number("name")?,
            index: words.option("index").map(words::number).transpose()?.map(Index),
        },
        "heartbeat" => Body::Heartbeat {
            round: words.number("round")?,
            commit: Index(words.number("commit")?),
            durable: Index(words.number_or("durable", 0)?),
            is_open: words.option("open").map_or(Ok(true), switch)?,
            barred: words.option("barred").map_or(Ok(NodeSet::EMPTY), words::nodes)?,
            config: Index(words.number_or("config-at", 0)?),
        },
        "heartbeat-ack" => {
            let round = words.number("round")?;
            let progress = progress(words)?;
            let last = Index(words.number_or("last", progress.received.0)?);
            Body::HeartbeatAck { round, progress, last }
        }
        "snapshot" => Body::Snapshot { mark: mark(words.value("at")?)? },
        "timeout-now" => Body::TimeoutNow,
        "lease-released" => Body::LeaseReleased,
        "term-over" => Body::TermOver,
        _ => return unplayable(format!("a {kind} cannot be made up")),
    };
    Ok((said, Vec::new()))
}

/// The runs of entries with these terms.
fn runs(first: u64, terms: &[Term]) -> Result<Runs, Stop> {
    let mut runs = Runs::default();
    let mut newest = None;
    for (index, term) in (first..).map(Index).zip(terms) {
        if newest != Some(*term) && !runs.push(TermRun { first_index: index, term: *term }) {
            return unplayable("a message carries entries of four terms at most");
        }
        newest = Some(*term);
    }
    Ok(runs)
}

fn progress(words: &mut Words<'_>) -> Result<Progress, Stop> {
    let received = Index(words.number("received")?);
    let durable = Index(words.number_or("durable", received.0)?);
    Ok(Progress { received, durable })
}

/// `append prev=5/2 log=2,3x2 commit=4`.
fn append(words: &mut Words<'_>) -> Result<(Body, Vec<Term>), Stop> {
    let prev = mark(words.value("prev")?)?;
    let terms = words::terms(words.option("log").unwrap_or(""))?;
    let commit = Index(words.number_or("commit", 0)?);
    let runs = runs(prev.index.0 + 1, &terms)?;
    let last = Index(prev.index.0 + terms.len() as u64);
    Ok((Body::Append(Append { prev, last, runs, commit }), terms))
}

#[cfg(test)]
mod tests {
    use super::super::{Failure, play};

    const LED: &str = "cluster 3 pre-vote=off check-quorum=off\ncampaign 1\nstabilize\npropose 1 2\n\
                       stabilize\nrun 20ms\n";

    #[test]
    fn a_forged_message_is_delivered() {
        let text = format!(
            "{LED}inject 3->2 append term=2 prev=3/1 log=2x2 commit=3\ndeliver 3->2\n\
             expect 2 term=2 leader=3 last=5 commit=3\n"
        );
        assert_eq!(play(&text, None), Ok(()));
    }

    #[test]
    fn a_malformed_injection_is_reported() {
        for (message, word) in [
            ("3->2 append log=1", "prev= is missing"),
            ("3->2 shout", "no message is a shout"),
            ("3-2 timeout-now", "one way"),
            ("9->2 timeout-now", "say term=N"),
            ("3->2 vote last=7", "write INDEX/TERM"),
        ] {
            let text = format!("{LED}inject {message}\n");
            let Err(Failure::Unplayable { line, what }) = play(&text, None) else {
                panic!("{message} is played")
            };
            assert!(line == 7 && what.contains(word), "{what}");
        }
    }
}
