//! Tells a drop copy which name and scale of quantities an instrument had at a stored report.
//!
//! The reference data has the present ones. Earlier ones are in the audit trail: the note of a
//! change lists those that it has ended.

use crate::admin::export_caches::EndedUnits;
use crate::admin::service::Service;
use gavel_api::model::{Note, PastUnits};
use gavel_api::{Problem, lock};
use gavel_contract::VenueMachine;
use gavel_fix::drop_copy::Stored;
use gavel_session::reference_data::AuditCause;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

impl Service {
    /// The units over time of the instruments in these reports, oldest first.
    pub(super) fn units_in(
        &self,
        frames: &[u8],
        wait: Duration,
    ) -> Result<Vec<PastUnits>, Problem> {
        let reports = Stored::all_in(frames).unwrap_or_default();
        let symbols: BTreeSet<_> =
            reports.iter().filter_map(|it| Some(it.report.execution()?.0.symbol)).collect();
        if symbols.is_empty() {
            return Ok(Vec::new());
        }
        let ids: BTreeSet<_> = symbols.iter().map(|it| it.0).collect();
        let (mut ended, names) = (lock(&self.ended_units).clone(), Arc::clone(&self.symbol_names));
        let (mut ended, entries, present) = self.reader.committed_stores(wait, move |state| {
            let machine = state.machine();
            let history = machine.rollbacks().last().map(|it| it.name);
            if history != ended.read_to.0 {
                ended = EndedUnits::default();
            }
            let reference_data = machine.reference_data();
            let after = ended.read_to.1;
            ended.read_to = (history, reference_data.revision().max(after));
            let entries = (after < reference_data.revision())
                .then(|| Vec::from_iter(reference_data.audit(after)));
            let present = symbols.into_iter().filter_map(|symbol| {
                let qty_scale = machine.machine().symbol_state(symbol)?.definition.qty_scale;
                let name = names.of(machine, symbol).as_str().into();
                Some(PastUnits { symbol: symbol.0, until: machine.applied().0, name, qty_scale })
            });
            (ended, entries.unwrap_or_default(), Vec::from_iter(present))
        })?;
        for entry in entries {
            let (AuditCause::Change(bytes), until) = (entry.cause, entry.stamp.index.0) else {
                continue;
            };
            let note: Note = serde_json::from_slice(&bytes).unwrap_or_default();
            for (symbol, name, qty_scale) in note.ended_units {
                Arc::make_mut(&mut ended.list).push(PastUnits { symbol, until, name, qty_scale });
            }
        }
        *lock(&self.ended_units) = ended.clone();
        Ok(ended
            .list
            .iter()
            .filter(|it| ids.contains(&it.symbol))
            .cloned()
            .chain(present)
            .collect())
    }
}
