//! The run as an HdrHistogram interval log: one histogram a second, in nanoseconds.

use crate::drive::Sample;
use crate::results::histogram;
use anyhow::Result;
use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::{IntervalLogWriterBuilder, Tag};
use std::time::{Duration, SystemTime};

/// Response times have no tag, which is what tools read by default; service times have "service".
pub(crate) fn encode(samples: &[Sample], began: SystemTime) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut serializer = V2DeflateSerializer::new();
    let mut log = IntervalLogWriterBuilder::new()
        .with_start_time(began)
        .with_base_time(began)
        .with_max_value_divisor(1e6)
        .begin_log_with(&mut bytes, &mut serializer)?;
    let second = |sample: &Sample| Duration::from_secs(sample.answered / 1_000_000_000);
    for interval in samples.chunk_by(|a, b| second(a) == second(b)) {
        let response = histogram(interval.iter().map(Sample::response_ns));
        let service = histogram(interval.iter().map(Sample::service_ns));
        for (times, tag) in [(response, None), (service, Tag::new("service"))] {
            log.write_histogram(&times, second(&interval[0]), Duration::from_secs(1), tag)?;
        }
    }
    Ok(bytes)
}
