//! The blocks that the ledger's templates share.

use super::Parts;
use crate::layout::Field;
use gavel_types::{
    Account, Asset, AssetId, Fees, Funding, Money, Name, Settlement, Transfer, TransferKind,
};
use zerocopy::little_endian::{I32, I128, U16, U32, U64};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, Unaligned};

/// The number `units` / 10^`decimals`. The schema has it as one field.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout, Unaligned,
)]
#[repr(C)]
pub(crate) struct WireMoney {
    units: I128,
    pub(crate) decimals: u8,
}

impl Parts for WireMoney {}

block! {
    /// An instrument's assets and fee rates; all zero unless it is funded.
    WireFunding(42) {
        base_asset: [u8; 12],
        base_asset_id: U16,
        base_decimals: u8,
        quote_asset: [u8; 12],
        quote_asset_id: U16,
        quote_decimals: u8,
        maker_fee: I32,
        taker_fee: I32,
        auction_fee: I32,
    }
}
block! {
    /// What a fill or a bust has moved for one side.
    WireSettlement(79) {
        base_asset: [u8; 12],
        base_asset_id: U16,
        base_amount: WireMoney,
        quote_asset: [u8; 12],
        quote_asset_id: U16,
        quote_amount: WireMoney,
        fee: WireMoney,
    }
}
block! {
    /// A transfer, as its request and its report have it.
    WireTransfer(90) {
        number: U64,
        transfer_id: [u8; 36],
        kind: u8,
        account: U32,
        amount: WireMoney,
        asset: [u8; 12],
        to_account: U32,
        reservation: U64,
    }
}

impl WireMoney {
    #[inline(always)]
    pub(crate) fn new(units: Money, decimals: u8) -> Self {
        Self { units: units.get().into(), decimals }
    }

    pub(crate) fn units(self) -> Money {
        Money::new(self.units.get())
    }

    /// The asset whose smallest units this amount counts.
    pub(crate) fn asset(self, name: [u8; 12], id: U16) -> Asset {
        asset(name, id, self.decimals)
    }
}

fn asset(name: [u8; 12], id: U16, decimals: u8) -> Asset {
    Asset { name: Name(name), id: AssetId(id.get()), decimals, reserved: 0 }
}

impl From<Funding> for WireFunding {
    fn from(Funding { base, quote, fees, .. }: Funding) -> Self {
        Self {
            base_asset: base.name.0,
            base_asset_id: base.id.0.into(),
            base_decimals: base.decimals,
            quote_asset: quote.name.0,
            quote_asset_id: quote.id.0.into(),
            quote_decimals: quote.decimals,
            maker_fee: fees.maker.into(),
            taker_fee: fees.taker.into(),
            auction_fee: fees.auction.into(),
        }
    }
}

impl From<WireFunding> for Funding {
    fn from(it: WireFunding) -> Self {
        let [maker, taker, auction] = [it.maker_fee, it.taker_fee, it.auction_fee].map(I32::get);
        Self {
            base: asset(it.base_asset, it.base_asset_id, it.base_decimals),
            quote: asset(it.quote_asset, it.quote_asset_id, it.quote_decimals),
            fees: Fees { maker, taker, auction },
            reserved: 0,
        }
    }
}

impl WireSettlement {
    #[inline(always)]
    pub(crate) fn new(it: &Settlement) -> Self {
        Self {
            base_asset: it.base.name.0,
            base_asset_id: it.base.id.0.into(),
            base_amount: WireMoney::new(it.size, it.base.decimals),
            quote_asset: it.quote.name.0,
            quote_asset_id: it.quote.id.0.into(),
            quote_amount: WireMoney::new(it.value, it.quote.decimals),
            fee: WireMoney::new(it.fee, it.quote.decimals),
        }
    }

    pub(crate) fn read(&self, account: U32) -> Settlement {
        Settlement {
            size: self.base_amount.units(),
            value: self.quote_amount.units(),
            fee: self.fee.units(),
            base: self.base_amount.asset(self.base_asset, self.base_asset_id),
            quote: self.quote_amount.asset(self.quote_asset, self.quote_asset_id),
            account: Account(account.get()),
            reserved: 0,
        }
    }
}

impl WireTransfer {
    pub(crate) fn new(it: &Transfer) -> Self {
        let to_account = u32::try_from(it.other).ok().filter(|_| it.kind == TransferKind::Move);
        Self {
            number: it.number.into(),
            transfer_id: it.id.0,
            kind: it.kind.code(),
            account: it.account.0.into(),
            amount: WireMoney::new(it.amount, it.decimals),
            asset: it.asset.0,
            to_account: to_account.unwrap_or(0).into(),
            reservation: to_account.map_or(it.other, |_| 0).into(),
        }
    }

    /// `None` if the kind is unknown.
    pub(crate) fn read(&self) -> Option<Transfer> {
        Some(Transfer {
            number: self.number.get(),
            amount: self.amount.units(),
            other: self.reservation.get() | u64::from(self.to_account.get()),
            account: Account(self.account.get()),
            asset: Name(self.asset),
            id: Name(self.transfer_id),
            decimals: self.amount.decimals,
            kind: TransferKind::from_code(self.kind)?,
            is_reentry: false,
            reserved: 0,
        })
    }
}
