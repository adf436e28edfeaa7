//! The list to which the health rules add their health issues.

use gavel_api::model::{HealthIssue, Severity};

/// Formats node ids as "node 2" or "nodes 2, 3".
pub(super) fn name_nodes(nodes: &[u8]) -> String {
    let ids: Vec<_> = nodes.iter().map(u8::to_string).collect();
    format!("node{} {}", if ids.len() == 1 { "" } else { "s" }, ids.join(", "))
}

pub(super) struct HealthIssues {
    all: Vec<HealthIssue>,
    /// For each health issue that explains a more general one: its index in `all`, and the general
    /// health issue's code.
    causes: Vec<(usize, &'static str)>,
}

impl HealthIssues {
    pub(super) fn new(all: Vec<HealthIssue>) -> Self {
        Self { all, causes: Vec::new() }
    }

    pub(super) fn add(
        &mut self,
        severity: Severity,
        code: &str,
        summary: impl Into<String>,
        action: &str,
    ) -> &mut Self {
        self.all.push(HealthIssue::new(severity, code, summary, action));
        self
    }

    /// Marks the last added health issue as concerning this member.
    pub(super) fn about(&mut self, node: u8) -> &mut Self {
        self.all.last_mut().expect("a health issue was added").node = Some(node);
        self
    }

    /// Marks the last added health issue as the cause of a general one, such as `no_leader`, or
    /// `peer_down` of the same member. The general one keeps its code, for alerts, and points to
    /// the cause in place of its own advice.
    pub(super) fn explains(&mut self, general: &'static str) -> &mut Self {
        self.causes.push((self.all.len() - 1, general));
        self
    }

    /// The health issues, most severe first, and a cause before its equally severe effect.
    pub(super) fn finish(self) -> Vec<HealthIssue> {
        let Self { mut all, causes } = self;
        let mut effects = Vec::new();
        for (at, general) in causes.into_iter().rev() {
            let advice = format!("See its cause, `{}`.", all[at].code);
            let node = all[at].node;
            let is_effect = |it: &&mut HealthIssue| {
                it.code == general && it.node.is_none_or(|own| Some(own) == node)
            };
            for effect in all.iter_mut().filter(is_effect) {
                effect.action.clone_from(&advice);
                effects.push(general);
            }
        }
        all.sort_by_key(|issue| (issue.severity, effects.contains(&issue.code.as_str())));
        all
    }
}
