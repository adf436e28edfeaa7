//! The rows that the trade store keeps of the ledger's transfers.

use super::Trade;
use gavel_contract::OrderMachine;
use gavel_session::Sessioned;
use gavel_types::{
    Account, AssetId, ClOrdId, Money, Name, Stamp, TradingDay, Transfer, TransferKind,
};

impl Trade {
    /// The row of a transfer that has moved money: as a sale without a price, by the account that
    /// gives to the one that gets. Account 0 is the world outside. The transfer's id stands for the
    /// instrument's name, and its number for the buyer's ClOrdID.
    pub(super) fn of_transfer<M: OrderMachine>(
        machine: &Sessioned<M>,
        (stamp, day): (Stamp, TradingDay),
        asked: &Transfer,
    ) -> Option<Self> {
        let ledger = machine.machine().ledger()?;
        let mut assets = (1..).map_while(|id| Some(ledger.totals(AssetId(id))?.asset));
        let asset = assets.find(|it| it.name == asked.asset)?;
        let accounts = match asked.kind {
            TransferKind::Deposit => [asked.account, Account(0)],
            TransferKind::Withdraw | TransferKind::Complete => [Account(0), asked.account],
            TransferKind::Move => [Account(asked.other as u32), asked.account],
            TransferKind::Reserve | TransferKind::Release => return None,
        };
        let mut row: Self = zerocopy::try_transmute!([0_u8; size_of::<Trade>()]).ok()?;
        for (nth, account) in accounts.into_iter().enumerate() {
            let firm = machine.machine().firm_of(account);
            (row.sides[nth].account, row.sides[nth].firm) = (account, firm);
            row.firm_names[nth] =
                machine.reference_data().firm(firm).map(|it| it.name).unwrap_or_default();
        }
        row.index = stamp.index;
        row.time = stamp.time;
        row.posted = stamp.time;
        row.day = day;
        row.transfer = asked.kind.code();
        row.symbol_name = Name::cut(asked.id.as_str());
        row.funds.size = Money::new(asked.units(&asset)?);
        row.funds.base = asset.id;
        (row.sides[0].cl_ord_id, row.assets[0]) = (ClOrdId(asked.number), asset);
        Some(row)
    }

    /// `None` for a trade or a bust.
    #[must_use]
    pub const fn transfer_kind(&self) -> Option<TransferKind> {
        TransferKind::from_code(self.transfer)
    }

    /// True for a transfer, and for a trade or a bust of a funded instrument.
    #[must_use]
    pub fn has_money(&self) -> bool {
        self.funds.base != AssetId(0)
    }
}
