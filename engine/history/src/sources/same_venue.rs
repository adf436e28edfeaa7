//! Refuses sources that say that they are of different venues.

use super::Source;
use crate::archive::folder::digest;
use crate::data_directory::REHEARSAL;
use anyhow::{Result, bail};
use gavel_config::Settings;
use gavel_pipeline::Given;

/// What a source says about its venue.
pub(crate) struct Venue {
    /// The digest of the configured instruments and conventions.
    instruments: Option<u64>,
    /// The digest of the cluster's name.
    cluster: Option<u64>,
    pub(crate) is_rehearsal: bool,
}

impl Venue {
    /// `settings` are those that a data directory keeps.
    pub(crate) fn of(source: &Source, settings: Option<&Settings>) -> Self {
        let configured = settings.map(|it| Given::of(&it.plan).instruments());
        let named =
            settings.and_then(|it| it.cluster.as_ref()).map(|it| digest(it.name.as_bytes()));
        Self {
            instruments: source.head.map(|head| head.venue).or(configured),
            cluster: source.head.map(|head| head.cluster).filter(|it| *it != 0).or(named),
            is_rehearsal: source.folder.join(REHEARSAL).exists(),
        }
    }
}

pub(crate) fn compare_venues(sources: &[Source], venues: &[Venue]) -> Result<()> {
    let differ = |a: Option<u64>, b: Option<u64>| a.zip(b).is_some_and(|(a, b)| a != b);
    for (nth, (source, one)) in sources.iter().zip(venues).enumerate() {
        for (earlier, other) in sources.iter().zip(&venues[..nth]) {
            let why = if differ(one.instruments, other.instruments) {
                "their configured instruments or conventions differ"
            } else if differ(one.cluster, other.cluster) {
                "their clusters have different names"
            } else if one.is_rehearsal != other.is_rehearsal {
                "only one of them is a rehearsal"
            } else {
                continue;
            };
            bail!(
                "{} and {} are not of one venue: {why}. Leave one of them out",
                earlier.name,
                source.name
            );
        }
    }
    Ok(())
}
