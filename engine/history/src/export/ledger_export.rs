//! Chooses the rows of an export of postings or of transfers, for a node and an archive alike.

use super::Rows;
use super::postings::POSTING_COLUMNS;
use super::transfers::TRANSFER_COLUMNS;
use gavel_api::model::RowFormat;
use gavel_pipeline::trades::{Trade, TransferRecord};
use gavel_session::Rollback;
use gavel_types::Transfer;

/// A numbered transfer under the text id that stands for its sender and number, and that text. A
/// lost transfer whose number has left its sender's window is entered again like this.
pub fn under_text_id(numbered: &Transfer) -> (Transfer, String) {
    let text = format!("{}#{}", numbered.id.as_str(), numbered.number);
    (Transfer { id: Transfer::id_of(&text), number: 0, ..*numbered }, text)
}

/// What an export of the ledger has in its rows.
#[derive(Clone, Debug, Default)]
pub struct LedgerExport {
    /// One row for each transfer, in place of postings.
    pub lists_transfers: bool,
    /// Only the transfer with this id, or those of this sender.
    pub id: Option<String>,
    /// Only the transfer with this number.
    pub number: Option<u64>,
}

impl LedgerExport {
    /// True if the export looks for particular transfers. It then covers all days by default.
    #[must_use]
    pub fn is_look_up(&self) -> bool {
        self.id.is_some() || self.number.is_some()
    }

    /// True if no trade and no bust has a part in the export.
    pub fn has_only_transfers(&self) -> bool {
        self.lists_transfers || self.is_look_up()
    }

    pub fn rows(&self, format: RowFormat) -> Rows {
        Rows::new(format, if self.lists_transfers { TRANSFER_COLUMNS } else { POSTING_COLUMNS })
    }

    /// True if the export asks for the sender and number that a transfer's text id stands for.
    fn names_reentered(&self, asked: &Transfer) -> bool {
        let Some(sender) = self.id.as_ref().filter(|_| asked.is_reentry) else { return false };
        let number = self.number.or_else(|| asked.id.as_str().rsplit_once('#')?.1.parse().ok());
        let numbered = |number| Transfer { id: Transfer::id_of(sender), number, ..*asked };
        number.is_some_and(|it| under_text_id(&numbered(it)).0.id == asked.id)
    }

    /// Adds what the export has of a stored row, and of the transfer that ends with it. Returns
    /// false if that is nothing.
    pub fn add(
        &self,
        rows: &mut Rows,
        (row, transfer): (&Trade, Option<&TransferRecord>),
        rollbacks: &[Rollback],
    ) -> bool {
        let is_named = |it: &TransferRecord| {
            self.id.as_ref().is_none_or(|id| Transfer::id_of(id) == it.asked.id)
                && self.number.is_none_or(|number| number == it.asked.number)
                || self.names_reentered(&it.asked)
        };
        if !transfer.map_or(!self.has_only_transfers(), is_named) {
            return false;
        }
        match transfer {
            Some(transfer) if self.lists_transfers => rows.transfer(row, transfer, rollbacks),
            _ if row.has_money() => rows.postings(row, transfer, rollbacks),
            _ => return false,
        }
        true
    }
}
