//! Which changes are *stops*: those that take a right away or undo a trade. They do not queue
//! behind other changes.

use super::{Change, Instrument, Listing, Phase, VenueChange, VenueFile};

impl Change {
    /// True if the change stops, revokes, suspends, disables or busts something.
    #[must_use]
    pub fn is_stop(&self) -> bool {
        match self {
            Self::StopOrders(_) | Self::Kill(_) | Self::MassCancel(_) => true,
            Self::Disconnect(_) | Self::Bust(_) => true,
            Self::SetPhase(_, change) => matches!(change.phase, Phase::Halt | Phase::Closed),
            Self::Venue(change) => match &**change {
                VenueChange::Revoke(_) => true,
                VenueChange::Instrument(_, instrument) => stops_trading(instrument),
                VenueChange::Apply(file) | VenueChange::Amend(file) => has_stop(file),
                VenueChange::Add(_) | VenueChange::FixNumbers(..) => false,
            },
            _ => false,
        }
    }
}

fn stops_trading(instrument: &Instrument) -> bool {
    instrument.state.is_some_and(|state| state != Listing::Listed)
}

fn has_stop(file: &VenueFile) -> bool {
    let mut flags = (file.firm.iter().map(|it| it.removed))
        .chain(file.key.iter().map(|it| it.revoked))
        .chain(file.fix_session.iter().flat_map(|it| [it.disabled, it.removed]));
    flags.any(|flag| flag == Some(true)) || file.instrument.iter().any(stops_trading)
}
