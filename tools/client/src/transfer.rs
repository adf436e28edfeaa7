//! Builds transfers, and says why one was not done.

use crate::{ClientError, SubmitError};
use gavel_types::{
    Account, Asset, BusinessReject, Money, Name, Transfer, TransferKind, TransferReport,
    TransferResult,
};

/// An exact amount of an asset.
#[derive(Clone, Copy, Debug)]
pub struct Amount {
    digits: Money,
    decimals: u8,
    asset: Name<12>,
}

impl Amount {
    /// `None` unless `decimal` is a number such as "0.25", and an asset's name can be that long.
    #[must_use]
    pub fn parse(decimal: &str, asset: &str) -> Option<Self> {
        let (digits, decimals) = Money::parse(decimal)?;
        let name = Name::cut(asset);
        (name.as_str() == asset).then_some(Self { digits, decimals, asset: name })
    }

    /// So many of the asset's smallest units.
    #[must_use]
    pub fn units(units: i128, asset: &Asset) -> Self {
        Self { digits: Money::new(units), decimals: asset.decimals, asset: asset.name }
    }
}

/// Names a transfer in the whole venue. A repeat under the same id gets the first outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransferId(Name<36>, u64);

impl TransferId {
    #[must_use]
    pub fn text(id: &str) -> Self {
        Self::numbered(id, 0)
    }

    /// One of a sender's rising numbers, from 1 on. These take no room in the table of text ids.
    #[must_use]
    pub fn numbered(sender: &str, number: u64) -> Self {
        Self(Transfer::id_of(sender), number)
    }
}

/// A transfer for [`Client::transfer`](crate::Client::transfer).
///
/// ```
/// use gavel_client::{Amount, TransferId, TransferRequest};
/// use gavel_types::Account;
///
/// let (id, amount) = (TransferId::text("w-17"), Amount::parse("0.25", "BTC").unwrap());
/// let first = TransferRequest::reserve(id, Account(101), amount);
/// let then = TransferRequest::complete(TransferId::text("w-17-paid"), Account(101), amount, id);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct TransferRequest(pub(crate) Transfer);

impl TransferRequest {
    pub fn deposit(id: TransferId, account: Account, amount: Amount) -> Self {
        Self::new(TransferKind::Deposit, id, account, amount, 0)
    }

    pub fn withdraw(id: TransferId, account: Account, amount: Amount) -> Self {
        Self::new(TransferKind::Withdraw, id, account, amount, 0)
    }

    /// Moves available funds to another account.
    pub fn move_to(id: TransferId, account: Account, amount: Amount, to: Account) -> Self {
        Self::new(TransferKind::Move, id, account, amount, to.0.into())
    }

    /// Holds funds for a withdrawal.
    pub fn reserve(id: TransferId, account: Account, amount: Amount) -> Self {
        Self::new(TransferKind::Reserve, id, account, amount, 0)
    }

    /// Withdraws up to what the reservation `of` holds, and releases the rest.
    pub fn complete(id: TransferId, account: Account, amount: Amount, of: TransferId) -> Self {
        Self::new(TransferKind::Complete, id, account, amount, Transfer::key(&of.0, of.1))
    }

    /// Ends the reservation `of`, and withdraws nothing. `amount` is the reserved one.
    pub fn release(id: TransferId, account: Account, amount: Amount, of: TransferId) -> Self {
        Self::new(TransferKind::Release, id, account, amount, Transfer::key(&of.0, of.1))
    }

    fn new(kind: TransferKind, id: TransferId, account: Account, of: Amount, other: u64) -> Self {
        let TransferId(id, number) = id;
        let Amount { digits: amount, decimals, asset } = of;
        Self(Transfer {
            number,
            amount,
            other,
            account,
            asset,
            id,
            decimals,
            kind,
            is_reentry: false,
            reserved: 0,
        })
    }
}

impl From<Transfer> for TransferRequest {
    fn from(transfer: Transfer) -> Self {
        Self(transfer)
    }
}

/// Why a transfer is not known to be done. It is always safe to send it again under the same id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TransferError {
    #[error("the ledger has refused the transfer: {0:?}")]
    Refused(TransferResult),
    /// The reason NotAuthorized means that the key is not a custodian's.
    #[error("the node has rejected the request: {:?}", .0.reason)]
    Rejected(BusinessReject),
    #[error("the outcome is unknown: send the transfer again under the same id")]
    Unanswered,
    #[error("the outcome is unknown: {0}")]
    Submit(#[from] SubmitError),
    #[error("the outcome is unknown: {0}")]
    Client(#[from] ClientError),
}

/// At least one transfer of a batch is not known to be done. The others stand.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("only {} of {} transfers are done", .outcomes.iter().flatten().count(), .outcomes.len())]
#[non_exhaustive]
pub struct BatchError {
    /// The outcome of each transfer, in the batch's order.
    pub outcomes: Vec<Result<TransferReport, TransferError>>,
}
