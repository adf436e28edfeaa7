//! The accounts of a firm: those that it lists, and its range.
//!
//! A set of accounts is given as *spans*: ranges that ascend and do not overlap.

use crate::reference_data_copy::{FirmInForce, VenueState};
use crate::value_formats::means_none;
use gavel_config::InvalidField;
use gavel_types::{Account, AccountRange};

impl VenueState {
    /// A warning for an account that is probably mistyped, or is blocked with its firm.
    #[must_use]
    pub fn remark_on(&self, account: Account) -> Option<String> {
        match self.firms.values().find(|firm| firm.owns(account)) {
            None => (!self.firms.is_empty()).then(|| " No firm has that account.".into()),
            Some(firm) => firm
                .controls
                .is_killed
                .then(|| format!(" The kill switch of its firm, {}, is active.", firm.name)),
        }
    }

    /// True if the venue has firms, and a client's account belongs to none of them.
    #[must_use]
    pub fn is_unowned(&self, account: Account) -> bool {
        let mut firms = self.firms.values();
        !self.firms.is_empty() && account != Account::FEES && !firms.any(|it| it.owns(account))
    }

    /// A firm's accounts, limits and self-trade prevention, as text to compare.
    #[must_use]
    pub fn firm_terms(&self, name: &str) -> Option<String> {
        let firm = self.firms.values().find(|firm| firm.name == name)?;
        serde_json::to_string(&crate::state_to_documents::firm(firm)).ok()
    }
}

impl FirmInForce {
    /// True if the venue's kill switch for the firm, or the firm's own, is on.
    pub(crate) fn is_killed(&self) -> bool {
        self.controls.is_killed || self.has_own_kill_switch
    }

    pub(crate) fn owns(&self, account: Account) -> bool {
        self.range.is_some_and(|it| it.contains(account))
            || self.accounts.binary_search(&account).is_ok()
    }

    pub(crate) fn spans(&self) -> Vec<AccountRange> {
        let listed = self.accounts.iter().map(|&it| AccountRange { first: it, last: it });
        let mut spans = Vec::from_iter(listed.chain(self.range));
        spans.sort_by_key(|it| it.first);
        spans
    }

    /// The spans of the accounts that this firm has and `other` lacks.
    pub(crate) fn without(&self, other: Option<&Self>) -> Vec<AccountRange> {
        let holes = other.map(Self::spans).unwrap_or_default();
        let mut left = Vec::new();
        for span in self.spans() {
            let mut next = Some(span.first);
            for hole in overlapping(&holes, span) {
                let first = next.filter(|it| *it < hole.first);
                left.extend(
                    first.map(|first| AccountRange { first, last: Account(hole.first.0 - 1) }),
                );
                next = (hole.last < span.last).then(|| Account(hole.last.0 + 1));
            }
            left.extend(next.map(|first| AccountRange { first, ..span }));
        }
        left
    }
}

pub(crate) fn overlapping(
    spans: &[AccountRange],
    with: AccountRange,
) -> impl Iterator<Item = &AccountRange> {
    let rest = &spans[spans.partition_point(|it| it.last < with.first)..];
    rest.iter().take_while(move |it| it.overlaps(&with))
}

pub(crate) fn parse_range(text: &str) -> Result<Option<AccountRange>, InvalidField> {
    if text.is_empty() || means_none(text) {
        return Ok(None);
    }
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let [first, last] = [first, last].map(|it| gavel_text::typed(it).ok().map(Account));
    let range = first.zip(last).map(|(first, last)| AccountRange { first, last });
    let fix = "Write FIRST-LAST, ascending and between 1 and 4294967294, or none";
    let invalid =
        || InvalidField::new("account_range", format!("is {}", gavel_text::shown(text)), fix);
    range.filter(AccountRange::is_valid).map(Some).ok_or_else(invalid)
}

pub(crate) fn shown_range(AccountRange { first, last }: &AccountRange) -> String {
    if first == last { first.to_string() } else { format!("{first}-{last}") }
}
