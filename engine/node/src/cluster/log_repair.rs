//! Lets members with damaged logs repair them from each other while there is no primary. Such a
//! member cannot lead, so with damage in each log there would never be one.
//!
//! ```text
//! request = history | term | index
//! answer  = term before | commit | records up to the requested one
//! ```
//!
//! Invariants: a term and an index name the same record in every history of a cluster. Two clusters
//! that began empty may share them, so a peer answers only members of its own history.
//! Limits: [`LEADERLESS`], [`PATIENCE`], [`SURVEY_LIFE`].
//! Not here: the search for the records, and the repair itself (disk/log_repair.rs).

use super::peer_rpc::{self, Others};
use super::replicator_handle::ReplicatorHandle;
use crate::disk::log_repair::{Part, Search};
use crate::events::event;
use anyhow::{Context, Error, Result};
use gavel_api::lock;
use gavel_config::Settings;
use gavel_history::data_directory::vote_file;
use gavel_history::sources::Source;
use gavel_types::{Index, LogId, LogRecord, Term};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{io, thread};
use zerocopy::{FromBytes, IntoBytes};

const TOPIC: &[u8] = b"log-records";
/// How long a member waits for a primary, which repairs a log without a restart. It is also the
/// pause between two attempts.
const LEADERLESS: Duration = Duration::from_secs(2);
/// The wait for peers' answers. For its first answer, a peer reads its whole log.
const PATIENCE: Duration = Duration::from_secs(4);
/// How long a member answers from what it has once found in its log.
const SURVEY_LIFE: Duration = Duration::from_secs(15);
/// Stands for an unknown term in an answer.
const UNKNOWN: u64 = u64::MAX;

/// Begins to answer other members, and to repair this member's log if it `is_damaged`. The
/// returned flag is set once the member must restart to finish that.
pub(crate) fn start(
    settings: &Settings,
    replicator: &Arc<ReplicatorHandle>,
    is_damaged: bool,
) -> io::Result<Arc<AtomicBool>> {
    let data = settings.data_dir.clone();
    let survey = Mutex::default();
    peer_rpc::answer(TOPIC, move |request| {
        answer(&data, &mut lock(&survey), &request).unwrap_or_default()
    });
    let must_restart = Arc::<AtomicBool>::default();
    if is_damaged {
        let settings = settings.clone();
        let replicator = Arc::clone(replicator);
        let must_restart = Arc::clone(&must_restart);
        let repair = move || must_restart.store(prepare(&settings, &replicator), Ordering::Release);
        thread::Builder::new().name("gavel-repair".into()).spawn(repair)?;
    }
    Ok(must_restart)
}

/// Searches until the records are found. False if a primary has repaired the log first.
fn prepare(settings: &Settings, replicator: &ReplicatorHandle) -> bool {
    let mut search = None;
    let mut told = String::new();
    loop {
        thread::park_timeout(LEADERLESS);
        let Some(status) = replicator.status() else { continue };
        if !status.repairing {
            return false;
        }
        if status.leader.is_some() {
            search = None;
            continue;
        }
        let outcome = match search.get_or_insert_with(|| Search::begin(settings)) {
            Ok(Some(search)) => finish(search, settings).map_err(|why| format!("{why:#}")),
            Ok(None) => return false,
            Err(why) => Err(format!("{why:#}")),
        };
        let Err(why) = outcome else {
            event!(
                DiskDamage,
                "this node has found its damaged records, and restarts to repair its log"
            );
            return true;
        };
        if why != told {
            event!(DiskDamage, "the log cannot be repaired without a primary yet: {why}");
            told = why;
        }
    }
}

fn finish(search: &mut Search, settings: &Settings) -> Result<()> {
    let data = &settings.data_dir;
    let cluster = settings.cluster.as_ref().context("this node has no cluster")?;
    let others = Others::of(data, cluster, &settings.plan).map_err(Error::msg)?;
    let history = history(data).context("the vote cannot be read")?;
    search.finish(&|last| {
        let answers = others.ask(TOPIC, [history, last.term.0, last.index.0].as_bytes(), PATIENCE);
        answers.iter().filter_map(|(_, answer)| parse(answer, last)).collect()
    })
}

fn history(data: &Path) -> Option<u64> {
    Some(vote_file::vouched(data).ok()??.generation.0.into())
}

fn answer(data: &Path, survey: &mut Option<(Source, Instant)>, request: &[u8]) -> Option<Vec<u8>> {
    let [asker, term, index] = <[u64; 3]>::read_from_bytes(request).ok()?;
    history(data).filter(|own| *own == asker)?;
    if survey.as_ref().is_none_or(|(_, made)| made.elapsed() > SURVEY_LIFE) {
        *survey = Some((Source::of_log(data).ok()?, Instant::now()));
    }
    let part = Part::of(&survey.as_ref()?.0, LogId { term: Term(term), index: Index(index) })?;
    let head = [part.before.map_or(UNKNOWN, |term| term.0), part.commit.0];
    Some([head.as_bytes(), part.records.as_bytes()].concat())
}

fn parse(answer: &[u8], last: LogId) -> Option<Part> {
    let ([before, commit], rest) = <[u64; 2]>::read_from_prefix(answer).ok()?;
    let records = rest.chunks(size_of::<LogRecord>()).map(|it| LogRecord::read_from_bytes(it).ok());
    let records: Vec<LogRecord> = records.collect::<Option<_>>()?;
    let before = (before != UNKNOWN).then_some(Term(before));
    (last == records.last()?.stamp.into()).then_some(Part {
        before,
        commit: Index(commit),
        records,
    })
}
