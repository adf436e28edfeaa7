//! How health issues are made and worded.

use super::{HealthIssue, Severity};

impl HealthIssue {
    /// A health issue that concerns no particular member.
    pub fn new(severity: Severity, code: &str, summary: impl Into<String>, action: &str) -> Self {
        Self {
            code: code.into(),
            severity,
            summary: summary.into(),
            action: action.into(),
            node: None,
        }
    }
}

impl std::fmt::Display for HealthIssue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.summary, self.action)
    }
}

impl Severity {
    /// The severity's name in JSON and in labels.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
        }
    }
}
