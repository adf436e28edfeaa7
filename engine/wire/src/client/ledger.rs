//! TransferRequest and BalanceRequest.

use super::ClientMessage;
use super::decode::{Refusal, absent, application_block, incorrect, name, refused};
use super::security_list_request::{SNAPSHOT, UNSUBSCRIBE};
use crate::frame::{Frame, LEDGER_VERSION, put_as};
use crate::template::{self as wire, Template, WireTransfer};
use gavel_types::{Account, BalanceQuery, Name, Transfer, TransferKind};

const TAG_ID: u32 = 20_121;
const TAG_KIND: u32 = 20_122;
const TAG_ASSET: u32 = 20_124;
const TAG_TO_ACCOUNT: u32 = 20_125;
const TAG_RESERVATION: u32 = 20_126;

pub(super) fn decode(frame: &Frame<'_>) -> ClientMessage {
    let request = match frame.template {
        wire::TransferRequest::ID => transfer(frame).map(ClientMessage::Transfer),
        _ => balances(frame).map(ClientMessage::Balances),
    };
    request.unwrap_or_else(|why| ClientMessage::Application(refused(frame, why)))
}

fn transfer(frame: &Frame<'_>) -> Result<Transfer, Refusal> {
    let wire::TransferRequest { transfer: block } = application_block(frame)?;
    let asked = block.read().ok_or(incorrect(TAG_KIND))?;
    text(&asked.id, TAG_ID)?;
    text(&asked.asset, TAG_ASSET)?;
    let ends_reservation = matches!(asked.kind, TransferKind::Complete | TransferKind::Release);
    absent(block.to_account.get() != 0 && asked.kind != TransferKind::Move, TAG_TO_ACCOUNT)?;
    absent(block.reservation.get() != 0 && !ends_reservation, TAG_RESERVATION)?;
    Ok(asked)
}

/// Validates text that operators will read, and may type again: UTF-8 without control characters
/// or spaces at its ends, and then only zeros.
fn text<const N: usize>(field: &Name<N>, tag: u32) -> Result<(), Refusal> {
    let text = field.as_str();
    absent(Name::cut(text.trim()) != *field || text.contains(char::is_control), tag)
}

fn balances(frame: &Frame<'_>) -> Result<BalanceQuery, Refusal> {
    let block: &wire::BalanceRequest = application_block(frame)?;
    Ok(BalanceQuery {
        request_id: name(block.request_id.get(), 20059)?,
        cursor: block.cursor.get(),
        account: Account(block.account.get()),
        subscribes: match block.subscription_request_type {
            code @ SNAPSHOT..=UNSUBSCRIBE => code - SNAPSHOT,
            _ => return Err(incorrect(263)),
        },
        reserved: [0; 3],
    })
}

/// Writes TransferRequest and returns its length.
pub fn encode_transfer(asked: &Transfer, out: &mut [u8]) -> usize {
    put_as(LEDGER_VERSION, &wire::TransferRequest { transfer: WireTransfer::new(asked) }, out)
}

/// Writes BalanceRequest and returns its length.
pub fn encode_balances(asked: &BalanceQuery, out: &mut [u8]) -> usize {
    let block = wire::BalanceRequest {
        request_id: asked.request_id.into(),
        cursor: asked.cursor.into(),
        account: asked.account.0.into(),
        subscription_request_type: SNAPSHOT.saturating_add(asked.subscribes),
    };
    put_as(LEDGER_VERSION, &block, out)
}
