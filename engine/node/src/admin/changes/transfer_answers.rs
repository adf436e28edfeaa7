//! Says in words what has become of transfers, or what would in a dry run.

use gavel_api::model::TransferAnswer;
use gavel_contract::TransferOutcome;
use gavel_history::export::transfers::result_name;
use gavel_types::{Account, Transfer, TransferKind, TransferResult};
use gavel_venue::VenueState;

/// `outcome` is `None` for a number before its sender's window of which the node knows nothing.
pub(super) fn answer(
    asked: &Transfer,
    outcome: Option<TransferOutcome>,
    (venue, dry_run): (&VenueState, bool),
) -> TransferAnswer {
    let Some(outcome) = outcome else {
        let why = "The number is before its sender's window, and this node has no record of it, so \
                   it may have been done. Look it up with `gavel ledger transfers --archive`.";
        let result = result_name(TransferResult::TooOld, false);
        return TransferAnswer { result, error: Some(why.into()), unknown: true, ..<_>::default() };
    };
    let TransferOutcome { result, is_repeat, is_frozen, first, .. } = outcome;
    let is_new = result == TransferResult::Done && !is_repeat;
    let name = result_name(result, is_frozen);
    TransferAnswer {
        result: if is_new && dry_run { "well_formed".into() } else { name },
        repeat: is_repeat,
        error: error(outcome, dry_run),
        first_result: first.map(|it| result_name(it, false)),
        unknown: false,
        warning: warning(asked, outcome, venue).filter(|_| is_new),
    }
}

pub(super) fn summary(answers: &[TransferAnswer], dry_run: bool) -> String {
    let count = |holds: fn(&TransferAnswer) -> bool| answers.iter().filter(|it| holds(it)).count();
    let done = count(|it| it.error.is_none() && !it.repeat);
    let before = count(|it| it.error.is_none() && it.repeat);
    let unknown = count(|it| it.unknown);
    let refused = answers.len() - done - before - unknown;
    let verb = if dry_run { "would be done" } else { "done" };
    match answers {
        [TransferAnswer { error: Some(why), .. }] => why.clone(),
        [_] if before == 1 => "This transfer was done before.".into(),
        [_] if dry_run => "Dry run, nothing was changed. The transfer would be done.".into(),
        [_] => "Done.".into(),
        _ if unknown == 0 => format!("{done} {verb}, {before} done before, {refused} refused."),
        _ => {
            format!("{done} {verb}, {before} done before, {refused} refused, {unknown} not known.")
        }
    }
}

fn warning(asked: &Transfer, outcome: TransferOutcome, venue: &VenueState) -> Option<String> {
    if outcome.overdraws {
        let account = asked.account;
        return Some(format!(
            "Account {account} has less than that available. If live orders hold the rest, all of \
             its orders are cancelled. What is still missing is a debt. A reservation that is open can still be paid out: see `gavel \
             ledger reservations`."
        ));
    }
    let receiver = match asked.kind {
        TransferKind::Deposit => asked.account,
        TransferKind::Move => Account(asked.other as u32),
        _ => return None,
    };
    venue.is_unowned(receiver).then(|| {
        format!("Account {receiver} belongs to no firm, so any key without a firm can spend this.")
    })
}

/// The cause of a refusal, and its remedy.
fn error(outcome: TransferOutcome, dry_run: bool) -> Option<String> {
    let TransferOutcome { result, is_repeat, is_frozen, first, .. } = outcome;
    let frozen = "The account is frozen. `gavel venue audit` says by whom, and why.";
    let why = if is_frozen { frozen } else { refusal(result)? };
    let before = if is_repeat { "This id was refused before. " } else { "" };
    let after = match first {
        Some(TransferResult::Done) => {
            " That one was done: see `gavel ledger transfers --id` before you use a new id.".into()
        }
        Some(first) => format!(
            " That one was refused ({}) and has moved nothing, so give this one a new id.",
            result_name(first, false)
        ),
        None if result == TransferResult::IdReused => {
            " An operator may also have voided it. Unless `gavel ledger transfers --id` shows this \
             transfer, give it a new id."
                .into()
        }
        None if result.is_kept() && (is_repeat || !dry_run) => {
            " Unless the ledger is unreconciled, another attempt needs a new id.".into()
        }
        None => String::new(),
    };
    Some([before, why, &after].concat())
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
        No::Owes => {
            "The account owes what `gavel ledger balances --owing` shows. Until that is paid, it \
             can transfer money only to the fee account."
        }
        No::UnknownReservation => {
            "The account has no such reservation of that asset. See `gavel ledger reservations`."
        }
        No::NotAsReserved => "Release exactly the reserved amount, or complete with at most that.",
        No::NoId => "The id is empty. Give each transfer an id of its own.",
        No::IdReused => "This id was used for a different transfer.",
        No::TooOld => {
            "The number is before its sender's window, and no transfer with it has moved money. \
             Give this one a new number."
        }
        No::Unreconciled => {
            "The venue was restored or rolled back. Enter the lost transfers again with --reenter, \
             repeat any lost freeze, run `gavel ledger reconcile`, and repeat this one."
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
