//! Deposits, withdrawals, reversals and transfers that come by the admin API.
//!
//! Invariants: every transfer that can be read is logged, so its outcome is the machine's.
//! Not here: the words of the answers (transfer_answers.rs).

use super::transfer_answers::{answer, summary};
use crate::admin::service::Service;
use crate::venue::SentTransfer;
use gavel_admin::Caller;
use gavel_admin::access_control::Role;
use gavel_api::Problem;
use gavel_api::model::{
    self, Applied, MoneyTransfer, Note, TRANSFER_TEXT_BYTES_MAX, TRANSFERS_MAX, TransferAnswer,
    Transfers,
};
use gavel_contract::TransferOutcome;
use gavel_history::export::under_text_id;
use gavel_types::{
    Account, Index, Money, Name, Nanos, Stamp, Term, Transfer, TransferKind, TransferResult,
};

impl Service {
    pub(in crate::admin) fn move_money(
        &self,
        asked: &Transfers,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        let reverses = asked.transfers.iter().any(|it| it.kind == model::TransferKind::Reverse);
        if asked.reenter || reverses {
            caller.require(Role::Admin)?;
        }
        if !(1..=TRANSFERS_MAX).contains(&asked.transfers.len()) {
            return Err(Problem::invalid(format!(
                "Send 1 to {TRANSFERS_MAX} transfers at a time."
            )));
        }
        if asked.continues.is_some() && !dry_run {
            return Err(Problem::invalid("Give `continues` only in a dry run."));
        }
        if asked.rehearsal != self.is_rehearsal {
            let detail = match asked.rehearsal {
                true => "This node is the venue, and no rehearsal.",
                false => "This node is a rehearsal. Ask the venue, or say --rehearsal.",
            };
            return Err(Problem::conflict("other_copy", detail));
        }
        self.writer.require_supported_rules()?;
        let asked = &with_known_assets(asked, &self.reader.cached_venue());
        if let Some(position) = &asked.after {
            self.writer.require_record(parse_position(position)?)?;
        }
        let note = caller.note("");
        let read = Vec::from_iter(asked.transfers.iter().map(|it| read(it, asked.reenter, &note)));
        let valid = Vec::from_iter(read.iter().flatten());
        let transfers = Vec::from_iter(valid.iter().map(|it| it.transfer));
        let mut applied = Applied { dry_run_id: asked.continues.clone(), ..Applied::default() };
        let outcomes = self.decide_on(&valid, dry_run, &mut applied)?;
        let mut recalled = self.recall_too_old(&transfers, outcomes);
        let is_too_old = |it: &TransferOutcome| it.result == TransferResult::TooOld;
        let lost = recalled.iter_mut().zip(&valid);
        let lost = lost.filter(|(it, _)| asked.reenter && it.as_ref().is_some_and(is_too_old));
        let lost = Vec::from_iter(lost.map(|(it, sent)| (it, sent, under_text_id(&sent.transfer))));
        if !lost.is_empty() {
            let renamed = Vec::from_iter(lost.iter().map(|(_, sent, (transfer, id))| {
                SentTransfer { transfer: *transfer, author: sent.author, reason: sent.reason, id }
            }));
            let outcomes = self.decide_on(&Vec::from_iter(&renamed), dry_run, &mut applied)?;
            for ((recalled, ..), outcome) in lost.into_iter().zip(outcomes) {
                *recalled = Some(outcome);
            }
        }
        let venue = self.reader.cached_venue();
        let mut decided = transfers.iter().zip(recalled);
        let answers = Vec::from_iter(read.into_iter().map(|it| match it {
            Ok(_) => {
                let (transfer, outcome) = decided.next().expect("each transfer has an outcome");
                answer(transfer, outcome, (&venue, dry_run))
            }
            Err(why) => TransferAnswer::malformed(why),
        }));
        applied.changed = answers.iter().any(|it| it.error.is_none() && !it.repeat);
        applied.summary = summary(&answers, dry_run);
        Ok(Applied { transfers: Some(answers), ..applied })
    }

    /// Logs transfers, or tries them in the dry run that `applied` names, and notes that there.
    fn decide_on(
        &self,
        sent: &[&SentTransfer<'_>],
        dry_run: bool,
        applied: &mut Applied,
    ) -> Result<Vec<TransferOutcome>, Problem> {
        if dry_run {
            let transfers = Vec::from_iter(sent.iter().map(|it| it.transfer));
            let (id, outcomes) = self.try_transfers(&transfers, applied.dry_run_id.as_deref())?;
            applied.dry_run_id = Some(id);
            return Ok(outcomes);
        }
        if sent.is_empty() {
            return Ok(Vec::new());
        }
        let (record, outcomes) = self.writer.transfer(sent)?;
        applied.index = Some(record.index.0);
        applied.position = Some(position_of(record));
        Ok(outcomes)
    }
}

/// A record as `TERM-INDEX-TIME`. An old image reuses terms and indexes, but not times.
fn position_of(record: Stamp) -> String {
    format!("{}-{}-{}", record.term.0, record.index.0, record.time.0)
}

/// The request with each asset's name as the venue spells it, so that `eur` means EUR.
fn with_known_assets(asked: &Transfers, venue: &gavel_venue::VenueState) -> Transfers {
    let mut known = asked.clone();
    for transfer in &mut known.transfers {
        if let Some(name) = venue.asset_spelling(&transfer.asset) {
            name.clone_into(&mut transfer.asset);
        }
    }
    known
}

fn parse_position(text: &str) -> Result<Stamp, Problem> {
    match Vec::from_iter(text.splitn(3, '-').map(str::parse::<u64>))[..] {
        [Ok(term), Ok(index), Ok(time)] => {
            Ok(Stamp { term: Term(term), index: Index(index), time: Nanos(time) })
        }
        _ => Err(Problem::invalid("Give `after` the position of an earlier answer, unchanged.")),
    }
}

/// `note` has the request's user and reason.
fn read<'a>(
    asked: &'a MoneyTransfer,
    is_reentry: bool,
    note: &'a Note,
) -> Result<SentTransfer<'a>, String> {
    use model::TransferKind as Asked;
    let (whole_id, number) = match (&asked.id, &asked.sender, asked.number) {
        (Some(id), None, None) => (id, 0),
        (None, Some(sender), Some(number @ 1..)) => (sender, number),
        _ => return Err("Give either an id, or a sender and a number above 0.".into()),
    };
    let id = id_of(whole_id)?;
    if asked.reason.as_ref().is_some_and(|it| it.len() > TRANSFER_TEXT_BYTES_MAX) {
        return Err(format!("Keep a transfer's reason to {TRANSFER_TEXT_BYTES_MAX} bytes."));
    }
    let reason = asked.reason.as_deref().or(note.reason.as_deref()).unwrap_or_default();
    if asked.kind == Asked::Reverse && reason.trim().is_empty() {
        return Err("A reversal needs a reason: give reason=TEXT (--reason).".into());
    }
    let reservation = match (&asked.reservation, asked.reservation_number) {
        (None, None) => None,
        (Some(id), number) => Some(Transfer::key(&id_of(id)?, number.unwrap_or(0))),
        (None, Some(other)) if number != 0 => Some(Transfer::key(&id, other)),
        (None, Some(_)) => return Err("Name the reservation's sender under reservation.".into()),
    };
    let (kind, other) = match (asked.kind, asked.to, reservation) {
        (Asked::Deposit, None, None) => (TransferKind::Deposit, 0),
        (Asked::Withdraw | Asked::Reverse, None, None) => (TransferKind::Withdraw, 0),
        (Asked::Reserve, None, None) => (TransferKind::Reserve, 0),
        (Asked::Transfer, Some(to), None) => (TransferKind::Move, to.into()),
        (Asked::Complete, None, Some(key)) => (TransferKind::Complete, key),
        (Asked::Release, None, Some(key)) => (TransferKind::Release, key),
        _ => {
            let rule = "Give `to` with the kind transfer, a reservation with complete and \
                        release, and neither with any other.";
            return Err(rule.into());
        }
    };
    let (amount, decimals) = Money::parse_signed(&asked.amount.0)
        .ok_or("Write the amount as a decimal of up to 38 digits, such as 12.5.")?;
    // A name that is cut must not become that of another asset.
    let asset = Some(Name::cut(&asked.asset)).filter(|it| it.as_str() == asked.asset);
    let asset = asset.unwrap_or_else(|| Name::cut(&format!("?{}", asked.asset)));
    let transfer = Transfer {
        number,
        amount,
        other,
        account: Account(asked.account),
        asset,
        id,
        decimals,
        kind,
        is_reentry,
        reserved: 0,
    };
    let transfer = transfer.with_reversal(asked.kind == Asked::Reverse);
    Ok(SentTransfer { transfer, author: &note.user, reason, id: whole_id })
}

fn id_of(text: &str) -> Result<Name<36>, String> {
    if text.len() > TRANSFER_TEXT_BYTES_MAX
        || text.contains(char::is_control)
        || text.trim() != text
    {
        return Err(format!(
            "Write an id of up to {TRANSFER_TEXT_BYTES_MAX} bytes, without control characters, and \
             without spaces at its ends."
        ));
    }
    Ok(Transfer::id_of(text))
}
