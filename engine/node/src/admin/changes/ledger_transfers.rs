//! Deposits, withdrawals and transfers that come by the admin API.
//!
//! Invariants: every transfer that can be read is logged, so its outcome is the machine's.

use crate::admin::service::Service;
use gavel_admin::Caller;
use gavel_admin::access_control::Role;
use gavel_api::Problem;
use gavel_api::model::{
    self, Applied, MoneyTransfer, TRANSFER_TEXT_BYTES_MAX, TRANSFERS_MAX, TransferAnswer, Transfers,
};
use gavel_contract::TransferOutcome;
use gavel_types::{
    Account, Index, Money, Name, Nanos, Stamp, Term, Transfer, TransferKind, TransferResult,
};
use gavel_venue::snake_case;

impl Service {
    pub(in crate::admin) fn move_money(
        &self,
        asked: &Transfers,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        if asked.reenter {
            caller.require(Role::Admin)?;
        }
        if !(1..=TRANSFERS_MAX).contains(&asked.transfers.len()) {
            return Err(Problem::invalid(format!(
                "Send 1 to {TRANSFERS_MAX} transfers at a time."
            )));
        }
        if asked.rehearsal != self.is_rehearsal {
            let detail = match asked.rehearsal {
                true => "This node is the venue, and no rehearsal.",
                false => "This node is a rehearsal. Ask the venue, or say --rehearsal.",
            };
            return Err(Problem::conflict("other_copy", detail));
        }
        self.reference_handle.require_ledger()?;
        if let Some(position) = &asked.after {
            self.reference_handle.require_record(parse_position(position)?)?;
        }
        let read = Vec::from_iter(asked.transfers.iter().map(|it| read(it, asked.reenter)));
        let valid = Vec::from_iter(read.iter().flatten().filter(|_| !dry_run));
        let logged =
            (!valid.is_empty()).then(|| self.reference_handle.transfer(&valid)).transpose()?;
        let (record, outcomes) = logged.unzip();
        let mut outcomes = outcomes.into_iter().flatten();
        let unlogged =
            || TransferAnswer { result: "well_formed".into(), repeat: false, error: None };
        let answers = Vec::from_iter(read.into_iter().map(|it| match it {
            Ok(_) => outcomes.next().map_or_else(unlogged, answer),
            Err(why) => TransferAnswer::malformed(why),
        }));
        let refused = answers.iter().filter(|it| it.error.is_some()).count();
        let done = answers.iter().filter(|it| it.error.is_none() && !it.repeat).count();
        let summary = match &answers[..] {
            [TransferAnswer { error: Some(why), .. }] => why.clone(),
            _ if dry_run => "Only the form is checked: the funds and the ids are not.".into(),
            [_] if done == 1 => "Done.".into(),
            [_] => "This transfer was done before.".into(),
            all => format!(
                "{done} done, {} done before, {refused} refused.",
                all.len() - done - refused
            ),
        };
        Ok(Applied {
            index: record.map(|it| it.index.0),
            position: record.map(position_of),
            transfers: Some(answers),
            ..Applied::new(done > 0, summary)
        })
    }
}

/// A record as `TERM-INDEX-TIME`. An old image reuses terms and indexes, but not times.
fn position_of(record: Stamp) -> String {
    format!("{}-{}-{}", record.term.0, record.index.0, record.time.0)
}

fn parse_position(text: &str) -> Result<Stamp, Problem> {
    match Vec::from_iter(text.splitn(3, '-').map(str::parse::<u64>))[..] {
        [Ok(term), Ok(index), Ok(time)] => {
            Ok(Stamp { term: Term(term), index: Index(index), time: Nanos(time) })
        }
        _ => Err(Problem::invalid("Give `after` the position of an earlier answer, unchanged.")),
    }
}

fn read(asked: &MoneyTransfer, is_reentry: bool) -> Result<Transfer, String> {
    use model::TransferKind as Asked;
    let (id, number) = match (&asked.id, &asked.sender, asked.number) {
        (Some(id), None, None) => (id_of(id)?, 0),
        (None, Some(sender), Some(number @ 1..)) => (id_of(sender)?, number),
        _ => return Err("Give either an id, or a sender and a number above 0.".into()),
    };
    let reservation = match (&asked.reservation, asked.reservation_number) {
        (None, None) => None,
        (Some(id), number) => Some(Transfer::key(&id_of(id)?, number.unwrap_or(0))),
        (None, Some(other)) if number != 0 => Some(Transfer::key(&id, other)),
        (None, Some(_)) => return Err("Name the reservation's sender under reservation.".into()),
    };
    let (kind, other) = match (asked.kind, asked.to, reservation) {
        (Asked::Deposit, None, None) => (TransferKind::Deposit, 0),
        (Asked::Withdraw, None, None) => (TransferKind::Withdraw, 0),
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
    Ok(Transfer {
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
    })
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

fn answer(TransferOutcome { result, is_repeat }: TransferOutcome) -> TransferAnswer {
    let Some(why) = refusal(result) else {
        return TransferAnswer { result: "done".into(), repeat: is_repeat, error: None };
    };
    let before = if is_repeat { "This id was refused before. " } else { "" };
    let after = if result.is_kept() {
        " Unless the ledger is unreconciled, another attempt needs a new id."
    } else {
        ""
    };
    TransferAnswer {
        result: snake_case(&result),
        repeat: is_repeat,
        error: Some([before, why, after].concat()),
    }
}

fn refusal(result: TransferResult) -> Option<&'static str> {
    use TransferResult as No;
    Some(match result {
        No::Done => return None,
        No::UnknownAsset => "There is no such asset. See `gavel ledger asset list`.",
        No::BadAmount => {
            "The amount must be above 0, have no more decimals than its asset, and keep the supply \
             within 10^33 smallest units."
        }
        No::BadAccount => "Accounts begin at 1, and a transfer needs two different ones.",
        No::InsufficientFunds => {
            "The account has insufficient funds available. Deposit more, or cancel its orders."
        }
        No::Owes => "The account owes. Deposit what `gavel ledger balances --owing` shows.",
        No::UnknownReservation => {
            "The account has no such reservation of that asset. See `gavel ledger reservations`."
        }
        No::NotAsReserved => "Release exactly the reserved amount, or complete with at most that.",
        No::NoId => "The id is empty. Give each transfer an id of its own.",
        No::IdReused => {
            "This id was used for a different transfer, or for one that an operator has voided. \
             Look the id up in `gavel ledger postings`. If this transfer is not there, give it a \
             new id."
        }
        No::TooOld => {
            "The number is before its sender's window, so its outcome is not kept. Look it up with \
             `gavel ledger postings`."
        }
        No::Unreconciled => {
            "The venue was restored or rolled back. Enter the lost transfers again with --reenter, \
             run `gavel ledger reconcile`, and repeat this one."
        }
        No::IdsFull => {
            "The table of text ids is full. Number the transfers (--sender), or raise \
             book.transfer_ids_max and restart."
        }
        No::SendersFull => {
            "The table of senders is full. Use a known sender, or raise book.transfer_ids_max and \
             restart."
        }
        No::BalancesFull => "The table of balances is full. Raise book.balances_max and restart.",
        No::ReservationsFull => {
            "The table of reservations is full. Complete or release some, or raise \
             book.transfer_ids_max and restart."
        }
    })
}
