//! One entry of the event log.

use super::kinds::{Kind, Level};
use serde::{Deserialize, Serialize};

/// One event, as it is written in JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// RFC 3339, UTC, in microseconds.
    pub time: String,
    pub level: Level,
    /// The name of the event's kind: see [`Kind::id`].
    pub id: String,
    /// The code of the health issue that begins or ends with this event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "finding")]
    pub issue: Option<String>,
    /// The node's process id.
    pub pid: u32,
    /// Human-readable text; the wording may change.
    pub message: String,
}

impl Event {
    pub(super) fn now(kind: Kind, message: &str) -> Self {
        Self {
            time: format!("{:.6}", gavel_text::utc_now()),
            level: kind.level(),
            id: kind.id().into(),
            issue: None,
            pid: std::process::id(),
            message: message.into(),
        }
    }
}
