//! Closes and delists each contract when log time reaches its expiry.
//!
//! Invariants: no record from that time on finds it open. A calendar's transition at the same time
//! comes first, so its closing auction trades. A symbol that is moving expires when its move has
//! ended, and a quarantined one when it is opened.
//! Limits: each expiry costs a pass over all symbols. A pass that finds none due changes nothing.

use crate::symbol_move::MoveState;
use crate::{NEVER, Sessioned, feed};
use gavel_contract::{Amendment, OrderMachine, Outbox, StepResult};
use gavel_types::{
    InstrumentEntry, Listing, Nanos, Quarantine, Stamp, SymbolId, Table, VenueCommand, VenueStep,
};
use zerocopy::IntoBytes;

impl<M: OrderMachine> Sessioned<M> {
    /// When an instrument that trades here expires, and its entry.
    pub(super) fn expiry_of(&self, symbol: SymbolId) -> Option<(Nanos, InstrumentEntry)> {
        let state =
            self.machine.symbol_state(symbol).filter(|it| it.quarantine == Quarantine::None)?;
        let expires = Some(state.expires).filter(|it| it.0 != 0)?;
        let entry = self.reference_data.instrument(symbol)?;
        (entry.listing != Listing::Delisted && self.move_state(symbol).0 == MoveState::Open)
            .then_some((expires, entry))
    }

    /// Has a pass made no later than this symbol's expiry.
    pub(crate) fn await_expiry(&mut self, symbol: SymbolId) {
        if let Some((expires, _)) = self.expiry_of(symbol) {
            self.transitions.set_expiry(self.transitions.expiry.min(expires));
        }
    }

    /// Finds the first expiry of a restored state.
    pub(crate) fn await_expiries(&mut self) {
        let symbols = (0..).map_while(|nth| self.machine.nth_symbol(nth));
        let first = symbols.filter_map(|it| Some(self.expiry_of(it)?.0)).min();
        self.transitions.set_expiry(first.unwrap_or(NEVER));
    }

    /// Takes the next step of the pass over all symbols.
    pub(super) fn expire_next(&mut self, stamp: Stamp, out: &mut impl Outbox) -> StepResult {
        let (nth, next) = self.transitions.expiring.take().unwrap_or((0, NEVER));
        let Some(symbol) = self.machine.nth_symbol(nth) else {
            self.transitions.set_expiry(next);
            return StepResult::Done;
        };
        let expiry = self.expiry_of(symbol);
        let later = expiry.map(|it| it.0).filter(|expires| *expires > stamp.time);
        self.transitions.expiring = Some((nth + 1, next.min(later.unwrap_or(NEVER))));
        let Some((_, entry)) = expiry.filter(|_| later.is_none()) else { return StepResult::Done };
        self.machine.probe().inspect(|probe| probe.turn_to(Some(symbol)));
        self.delist(stamp, symbol, &entry);
        self.notices.changed = Some(symbol);
        feed::tell(out, symbol);
        super::slot_release::tell(&mut self.machine, stamp, &Amendment::Delist(symbol));
        self.amend(stamp, &Amendment::Expire(symbol), out)
    }

    /// Marks an entry as delisted, and says so in the audit trail.
    fn delist(&mut self, stamp: Stamp, symbol: SymbolId, entry: &InstrumentEntry) {
        gavel_contract::failpoint(self.machine.probe(), "expire-contract");
        let delisted = InstrumentEntry { listing: Listing::Delisted, ..*entry };
        let row = VenueCommand::new(VenueStep::Put, symbol.0.into(), delisted.as_bytes());
        self.reference_data.rows.revise(Table::Instrument, &row);
        let mut note = super::AuditText::new();
        note.add(format_args!("Instrument {} has expired, and is delisted.", entry.name.as_str()));
        self.reference_data.add_note(stamp, note.as_bytes());
        self.reference_data.revisions.entries = self.reference_data.revision();
    }
}
