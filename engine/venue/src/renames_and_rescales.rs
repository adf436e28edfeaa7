//! Finds the names and scales of quantities that a change of the venue ends.

use crate::VenueState;
use gavel_session::reference_data::Draft;
use gavel_types::{DefineSymbol, InstrumentEntry, SymbolId, Table, VenueStep};
use std::collections::BTreeMap;

impl VenueState {
    /// The id, present name and present scale of each instrument that `draft` renames or rescales.
    #[must_use]
    pub fn units_ended_by(&self, draft: &Draft) -> Vec<(u32, String, u8)> {
        let scale = |symbol| Some(self.symbols.get(&symbol)?.0.definition.qty_scale);
        let changed = draft.steps().iter().filter_map(|step| match step.step {
            VenueStep::Define | VenueStep::Redefine | VenueStep::Specify => {
                let new: DefineSymbol = step.read()?;
                (scale(new.symbol)? != new.qty_scale).then_some(new.symbol)
            }
            VenueStep::Put if step.table == Table::Instrument.code() && step.part == 0 => {
                let (new, symbol): (InstrumentEntry, _) = (step.read()?, SymbolId(step.id as u32));
                (self.name(symbol).unwrap_or_default() != new.name.as_str()).then_some(symbol)
            }
            _ => None,
        });
        let scales: BTreeMap<_, _> = changed.filter_map(|it| Some((it, scale(it)?))).collect();
        scales.into_iter().map(|(symbol, scale)| (symbol.0, self.label(symbol), scale)).collect()
    }
}
