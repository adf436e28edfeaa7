//! Days with hours of their own, such as a late open or a Saturday.
//!
//! Invariants: such a day overlaps no other trading day.

use super::{
    DATES_MAX, EPOCH, PAST_DAYS, Rules, bounded, breaks_of, day, parse_date, spelt, unless_empty,
};
use gavel_api::model::{Calendar, SpecialDay};
use gavel_config::InvalidField;
use gavel_types::TradingDay;
use jiff::civil::Date;

const KEY: &str = "special_days";

impl Rules {
    pub(super) fn with_special_days(mut self, given: &Calendar) -> Result<Self, InvalidField> {
        let mut documents = Vec::new();
        for special in bounded(KEY, &given.special_days, DATES_MAX)? {
            let SpecialDay {
                date,
                pre_open,
                opening_auction,
                begins,
                breaks,
                closing_auction,
                ends,
            } = special.clone();
            let on = parse_date(KEY, &date.unwrap_or_default())?;
            let own = Calendar {
                pre_open,
                opening_auction,
                begins,
                breaks,
                closing_auction,
                ends,
                ..Calendar::default()
            };
            let invalid =
                |what: &str, fix: &str| InvalidField::new(KEY, format!("has {on}, {what}"), fix);
            let hours = day(&own)
                .map_err(|it| invalid(&format!("whose {} {}", it.key, it.what), &it.fix))?;
            if spelt(&own.begins).is_none() {
                return Err(invalid("whose begins is missing", "Say when its trading begins"));
            }
            documents.push(SpecialDay {
                date: Some(on.to_string().into()),
                pre_open: spelt(&own.pre_open),
                opening_auction: spelt(&own.opening_auction),
                begins: spelt(&own.begins),
                breaks: breaks_of(&hours),
                closing_auction: spelt(&own.closing_auction),
                ends: spelt(&own.ends),
            });
            let is_named = self.holidays.contains(&on) || self.half_days.contains_key(&on);
            if is_named || self.special_days.insert(on, hours).is_some() {
                return Err(invalid(
                    "which is named twice",
                    "A date is one holiday, half day or special day",
                ));
            }
        }
        if let Some(on) = self.special_days.keys().find(|on| self.overlaps(**on)) {
            let what = format!("has {on}, which overlaps the trading day before or after it");
            return Err(InvalidField::new(KEY, what, "Shorten one of the two"));
        }
        documents.sort_by(|a, b| a.date.cmp(&b.date));
        self.document.special_days = unless_empty(documents);
        Ok(self)
    }

    fn overlaps(&self, on: Date) -> bool {
        // The next trading day's night may begin many days before its date.
        let later = std::iter::successors(on.tomorrow().ok(), |date| date.tomorrow().ok());
        let next = later.take(PAST_DAYS as usize).find(|date| self.trades_on(*date));
        let dates = [on.yesterday().ok(), Some(on), next].into_iter().flatten();
        let numbers = dates.filter(|date| self.trades_on(*date)).map(|it| (it - EPOCH).get_days());
        let days = numbers.filter_map(|number| number.try_into().ok().map(TradingDay));
        !days.flat_map(|day| self.phases(day)).is_sorted_by_key(|(local, _)| local)
    }
}
