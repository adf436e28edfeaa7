//! Queues the requests for a firm's orders, and finds their pages among the notices.

use super::Initiator;
use crate::answer::{Request, RequestKind};
use crate::{FirmOrders, NoticeBody, SubmitError};
use gavel_types::{OrderSelection, ReportNo, SeqNo};
use gavel_wire::client::{encode_firm_cancel, encode_open_orders};

impl Initiator {
    /// As [`Client::cancel_firm_orders`](crate::Client::cancel_firm_orders).
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn cancel_firm_orders(&mut self, orders: FirmOrders) -> Result<SeqNo, SubmitError> {
        let request = Request { kind: RequestKind::MassAction, name: orders.0.request_id };
        self.submit_encoded(request, |out| encode_firm_cancel(&orders.0, out))
    }

    /// As [`Client::ask_open_orders`](crate::Client::ask_open_orders).
    ///
    /// # Errors
    /// [`SubmitError`]: the request was not queued.
    pub fn ask_open_orders(
        &mut self,
        orders: FirmOrders,
        cursor: u64,
    ) -> Result<SeqNo, SubmitError> {
        let request = Request { kind: RequestKind::OpenOrders, name: orders.0.request_id };
        let asked = OrderSelection { cursor, ..orders.0 };
        self.submit_encoded(request, |out| encode_open_orders(&asked, out))
    }

    /// Moves the newest page from the notices to `list`, and returns its cursor. `None` if no whole
    /// page has come from the report `from` on.
    pub(crate) fn take_page(
        &mut self,
        from: ReportNo,
        mut list: impl FnMut(NoticeBody),
    ) -> Option<u64> {
        let notices = &mut self.notices;
        let newest_first = notices.iter().enumerate().rev();
        let (last, count, cursor) =
            newest_first.take_while(|(_, it)| it.number >= from).find_map(|(at, it)| {
                match it.body {
                    NoticeBody::OpenOrdersEnd(end) => Some((at, end.count, end.cursor)),
                    NoticeBody::BalancesEnd(end) => Some((at, end.count, end.cursor)),
                    _ => None,
                }
            })?;
        let first = last.checked_sub(count as usize)?;
        if notices[first].number.0 + count != notices[last].number.0 {
            return None;
        }
        notices.drain(first..=last).for_each(|it| list(it.body));
        Some(cursor)
    }
}
