//! One entry of the event log.

use super::kinds::{Kind, Level};
use serde::{Deserialize, Serialize};
use std::time::SystemTime;

/// One event, as it is written in JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// RFC 3339, UTC, in microseconds.
    pub time: String,
    pub level: Level,
    /// See [`Kind::id`].
    pub id: String,
    /// The code of the finding that begins or ends with this event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finding: Option<String>,
    /// The node's process id.
    pub pid: u32,
    /// Human-readable text; the wording may change.
    pub message: String,
}

impl Event {
    pub(super) fn now(kind: Kind, message: &str) -> Self {
        let time = SystemTime::now().max(SystemTime::UNIX_EPOCH);
        Self {
            time: humantime::format_rfc3339_micros(time).to_string(),
            level: kind.level(),
            id: kind.id().into(),
            finding: None,
            pid: std::process::id(),
            message: message.into(),
        }
    }
}
