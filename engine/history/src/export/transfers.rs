//! The list of transfers: what each has asked, who has sent it and why, and what came of it.

use super::cursors::NamedCursor;
use super::{Cell, Rows};
use gavel_pipeline::trades::{Trade, TransferRecord};
use gavel_session::Rollback;
use gavel_text::utc;
use gavel_types::{TransferKind, TransferResult};
use gavel_venue::snake_case;

/// The columns of [`Rows::transfer`]. New ones are added at the end.
pub(crate) const TRANSFER_COLUMNS: &[&str] = &[
    "time", "kind", "account", "to", "asset", "amount", "id", "number", "result", "reentry",
    "author", "reason", "cursor",
];

/// A result as the admin API names it. Unlike the order port, it has a word for a frozen account.
pub fn result_name(result: TransferResult, is_frozen: bool) -> String {
    if is_frozen { "frozen".into() } else { snake_case(&result) }
}

impl Rows {
    /// Adds a transfer. `last` is the last of its rows in the store.
    pub fn transfer(&mut self, last: &Trade, record: &TransferRecord, rollbacks: &[Rollback]) {
        use Cell::{Empty, Flag, Name, Plain};
        let asked = &record.asked;
        let kind = match asked.kind {
            _ if asked.is_reversal() => "reverse".into(),
            TransferKind::Move => "transfer".into(),
            other => snake_case(&other),
        };
        self.row(&[
            Plain(&format_args!("{:.9}", utc(last.time.0))),
            Plain(&kind),
            Plain(&asked.account),
            if asked.kind == TransferKind::Move { Plain(&asked.other) } else { Empty },
            Name(asked.asset.as_str()),
            Plain(&asked.amount.decimal(asked.decimals)),
            Name(&record.id),
            if asked.number == 0 { Empty } else { Plain(&asked.number) },
            Plain(&result_name(record.result, record.is_frozen)),
            Flag(asked.is_reentry),
            Name(&record.author),
            Name(&record.reason),
            Plain(&NamedCursor::new(last.cursor(), rollbacks)),
        ]);
    }
}
