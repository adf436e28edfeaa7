//! Cancels, replaces and mass cancels.

use super::order_entry::{Draft, Outcome, Refusal};
use crate::FirmSelection;
use crate::codec::{Put, SOH, Tag, tag};
use crate::session_state::reason_codes::order_rejected;
use crate::session_state::{Fold, ORDER_ID_MIN, Order, number_of};
use gavel_types::{
    Account, CancelOrder, ClOrdId, MassAction, MassActionScope, MassActionType, OrdType, OrderId,
    OrderRejectReason, Price, ReplaceOrder, Side, SymbolId,
};
use gavel_wire::client::Application;
use std::borrow::Cow;
use std::fmt::Display;

/// For this long after its order's last replace, a cancel by a former ClOrdID is sent with the
/// OrderID. A later one may be for a lost order that has used the ClOrdID again.
const RECENT_REPLACE_MS: u64 = 60_000;

/// How many of the latest uses of a ClOrdID are searched for an order that is still live.
const USES_SEARCHED_MAX: usize = 16;

impl<'a> Draft<'a> {
    /// The order that a request names: by the ClOrdID in field `tag`, or else by OrderID (37).
    pub(super) fn target(&self, tag: Tag) -> Result<(ClOrdId, OrderId), Refusal> {
        match (self.message.get(tag), self.order_id()) {
            (None | Some(b"NONE"), Some(id)) => Ok((ClOrdId(0), id)),
            (Some(name), _) => Ok(match self.quote_named(name) {
                Some(id) => (ClOrdId(0), id),
                None => (number_of(name), OrderId(0)),
            }),
            (None, None) => Err(Refusal::of(OrderRejectReason::UnknownOrder, "Unknown order")),
        }
    }

    /// The live quote in the request's instrument and side, if `name` is its QuoteEntryID. An order
    /// with that ClOrdID comes first, unless the request has the quote's OrderID.
    fn quote_named(&self, name: &[u8]) -> Option<OrderId> {
        let side = self.side().ok()?;
        let present = self.instruments.named_by(self.message).map(|it| it.notice.symbol);
        // A quote keeps its Symbol, even if its instrument is renamed.
        let quoted = self.message.get(tag::SYMBOL).and_then(|it| self.link.quoted_as.get(it));
        let quote = (present.iter().chain(quoted))
            .filter_map(|symbol| self.fold.orders.live_under(ClOrdId::of_quote(*symbol, side)))
            .find(|it| *it.name == *name)?;
        let id = quote.state.order_id;
        let is_meant = self.order_id() == Some(id) || !self.is_name_of_order(number_of(name));
        is_meant.then_some(id)
    }

    /// True if an order has this ClOrdID, has had it, or is about to get it.
    fn is_name_of_order(&self, name: ClOrdId) -> bool {
        self.fold.orders.live_under(name).is_some()
            || self.link.may_use(name)
            || self.fold.past.fates(name).any(|it| it.order.0 != 0)
    }

    /// False if a cancel or replace is known to mean an order that is no quote.
    fn may_mean_quote(&self) -> bool {
        match self.order_id().and_then(|id| self.fold.orders.by_id(id)) {
            Some(order) => order.state.cl_ord_id.quote().is_some(),
            None => {
                let name = self.message.get(tag::ORIG_CL_ORD_ID);
                name.is_none_or(|it| !self.is_name_of_order(number_of(it)))
            }
        }
    }

    /// OrderID (37), if it is a number that an order can have.
    pub(super) fn order_id(&self) -> Option<OrderId> {
        self.message.integer(tag::ORDER_ID).filter(|id| (1..u64::MAX).contains(id)).map(OrderId)
    }

    /// OrderID (37), if it can only mean an order of another of the firm's sessions. It then
    /// decides, because each session may number its orders from 1. An order that has moved between
    /// clusters is still found by the ClOrdID `name`, since its firm may send an earlier OrderID.
    pub(super) fn foreign_order_id(&self, name: ClOrdId) -> Option<OrderId> {
        let id = self.order_id().filter(|id| id.0 >= ORDER_ID_MIN && self.config.firm.is_some())?;
        let orders = &self.fold.orders;
        let may_have_moved = orders.live_under(name).is_some_and(|it| orders.may_have_moved(it));
        // Before the acknowledgement, some engines fill the field with their own id.
        let is_own_id = name.0 == id.0;
        (self.fold.order(id).is_none() && !may_have_moved && !is_own_id).then_some(id)
    }

    /// True if this ClOrdID belongs to another order, and not to this one.
    pub(super) fn names_another(&self, name: ClOrdId, order: &Order) -> bool {
        let own = order.state.order_id;
        if let Some(live) = self.fold.orders.live_under(name) {
            return live.state.order_id != own;
        }
        let is_anothers = self.fold.past.fates(name).next().is_some_and(|it| it.order.0 != 0);
        is_anothers && self.fold.past.fates(name).all(|it| it.order != own)
    }

    /// As [`Self::target`], for a cancel or replace. The OrderID of a live order replaces an
    /// OrigClOrdID that the order lacks or may be losing. `None` if the request must wait, because
    /// an unconfirmed one may be giving its OrigClOrdID to another order.
    fn target_of_change(&mut self) -> Result<Option<(ClOrdId, OrderId)>, Refusal> {
        if self.link.has_quoted && self.may_mean_quote() && self.link.has_mass_quote() {
            // The request may name a quote that is being entered or replaced.
            return Ok(None);
        }
        if self.link.has_withdrawn() {
            // The request may name the withdrawn order, by a ClOrdID that another order has had.
            return Ok(None);
        }
        let target @ (name, _) = self.target(tag::ORIG_CL_ORD_ID)?;
        let live = self.order_id().and_then(|id| self.fold.orders.by_id(id));
        let Some(order) = live.filter(|_| name.0 != 0) else {
            if self.is_only_former_name(name) {
                return Ok(self.link.is_idle().then(|| self.by_id_if_ended(target)));
            }
            let is_known = || self.order_id().is_some_and(|id| self.fold.order(id).is_some());
            return Ok((!(self.link.may_use(name) && is_known())).then_some(target));
        };
        let by_id = Some((ClOrdId(0), order.state.order_id));
        let new_names = self.link.new_names(&order.state);
        if name == order.state.cl_ord_id {
            return Ok(if new_names.is_empty() { Some(target) } else { by_id });
        }
        if self.link.may_use(name) {
            let is_own = new_names.contains(&name) && self.fold.orders.live_under(name).is_none();
            return Ok(by_id.filter(|_| is_own));
        }
        Ok(if self.names_another(name, order) { Some(target) } else { by_id })
    }

    /// True if a live order has had this ClOrdID, and none has it or is about to get it.
    fn is_only_former_name(&self, name: ClOrdId) -> bool {
        let Fold { orders, past, .. } = self.fold;
        name.0 != 0
            && orders.live_under(name).is_none()
            && !self.link.may_use(name)
            && past.fates(name).take(USES_SEARCHED_MAX).any(|it| orders.by_id(it.order).is_some())
    }

    /// Names an order that has ended by its OrderID. If a cancel or a withdrawn replace has given
    /// it its last ClOrdID, the node would find by that an older order that once had the same.
    fn by_id_if_ended(&self, target: (ClOrdId, OrderId)) -> (ClOrdId, OrderId) {
        let ended = self.fold.order_named(target).filter(|it| !it.is_live());
        ended.map_or(target, |it| (ClOrdId(0), it.state.order_id))
    }

    /// Lets a cancel name a live order by its OrderID, if a replace is just giving up the
    /// ClOrdID, which the node soon forgets. `None` if the request must wait, because an
    /// unconfirmed refusal may have used that ClOrdID again.
    fn target_of_cancel(&mut self) -> Result<Option<(ClOrdId, OrderId)>, Refusal> {
        let target = self.target_of_change()?;
        let Some((name, OrderId(0))) = target else { return Ok(target) };
        if self.link.may_use(name) || self.order_id().is_some_and(|id| id.0 >= ORDER_ID_MIN) {
            return Ok(target);
        }
        let order = self.fold.order_named((name, OrderId(0))).filter(|it| it.is_live());
        let Some((state, origin)) = order.map(|it| (it.state, it.origin)) else {
            return Ok(target);
        };
        let by_id = Some((ClOrdId(0), state.order_id));
        if state.cl_ord_id == name {
            return Ok(if self.link.new_names(&state).is_empty() { target } else { by_id });
        }
        if !self.link.is_idle() {
            return Ok(None);
        }
        let mut fates = self.fold.past.fates(name);
        let newest = fates.find(|it| it.order.0 != 0 || it.meant != state.order_id);
        if newest.is_some_and(|it| it.reject.is_some()) {
            self.particulars.order_id = OrderId(0);
            let text = "Unknown order: the last request with that ClOrdID was rejected. The order that \
                        had it before is live";
            return Err(Refusal::of(OrderRejectReason::UnknownOrder, text));
        }
        let is_recent = self.particulars.sent_ms.abs_diff(origin.sent_ms) < RECENT_REPLACE_MS;
        Ok(if is_recent { by_id } else { target })
    }

    /// The live or ended order of a cancel or replace, if the fold has it.
    fn order(
        &mut self,
        target @ (name, id): (ClOrdId, OrderId),
    ) -> Result<Option<Cow<'a, Order>>, Refusal> {
        let other = self.message.integer(tag::ORDER_ID).map(OrderId);
        self.particulars.order_id = other.unwrap_or(id);
        if id.0 == 0 && self.link.may_use(name) {
            return Ok(None);
        }
        let Some(order) = self.fold.order_named(target) else { return Ok(None) };
        let is_named = order.is_live() && order.state.cl_ord_id == name;
        self.particulars.order_id = if is_named { OrderId(0) } else { order.state.order_id };
        // An order that has moved may be named by the OrderID of an order that has ended here.
        let is_another = |id: OrderId| match self.fold.orders.may_have_moved(&order) {
            true => self.fold.orders.by_id(id).is_some(),
            false => self.fold.order(id).is_some(),
        };
        if other.is_some_and(|it| it != order.state.order_id && is_another(it)) {
            return Err(Refusal::unsupported("OrderID (37) and OrigClOrdID (41) name two orders"));
        }
        Ok(Some(order))
    }

    pub(super) fn names_symbol(&self) -> bool {
        self.message.get(tag::SYMBOL).or(self.message.get(tag::SECURITY_ID)).is_some()
    }

    /// The instrument of a cancel or replace. If the request names none, it is the order's.
    fn symbol_of(&mut self, order: Option<&Order>) -> Result<SymbolId, Refusal> {
        // The order's reports keep its Symbol, even if that name has passed to another instrument.
        if let Some(order) = order.filter(|it| !self.names_symbol() || self.has_symbol_of(it)) {
            self.scale = order.scale;
            return Ok(order.state.symbol);
        }
        if !self.names_symbol() {
            return Err(Refusal::of(OrderRejectReason::UnknownOrder, "Unknown order"));
        }
        let echoed = self.echo.len();
        let named = self.symbol();
        self.echo.truncate(echoed);
        named
    }

    fn has_symbol_of(&self, order: &Order) -> bool {
        fields(&order.echo).any(|field| {
            field
                .strip_prefix(b"55=")
                .is_some_and(|name| Some(name) == self.message.get(tag::SYMBOL))
        })
    }

    pub(super) fn cancel(&mut self) -> Result<Outcome, Refusal> {
        let Some(target) = self.target_of_cancel()? else { return Ok(Outcome::Wait) };
        let foreign = self.foreign_order_id(target.0);
        let target = foreign.map_or(target, |id| (ClOrdId(0), id));
        let (orig_cl_ord_id, order_id) = target;
        let order = self.order(target)?;
        let name = self.cl_ord_id();
        let namesake = self.fold.orders.live_under(name);
        let is_plain = (name == orig_cl_ord_id || namesake.is_none() && !self.link.may_use(name))
            && (order.is_some() || self.instruments.named_by(self.message).is_some());
        if !is_plain && !self.link.is_idle() {
            return Ok(Outcome::Wait);
        }
        let own = order.as_ref().map(|it| it.state.order_id);
        if name != orig_cl_ord_id && namesake.is_some_and(|it| Some(it.state.order_id) != own) {
            let reason = OrderRejectReason::DuplicateOrder;
            return Err(Refusal::of(reason, order_rejected(reason.code())));
        }
        let cancel = CancelOrder {
            cl_ord_id: self.cl_ord_id(),
            orig_cl_ord_id,
            order_id,
            symbol: self.symbol_of(order.as_deref())?,
            side: self.side()?,
            reserved: [0; 3],
        };
        if foreign.is_none() {
            return Ok(Outcome::Submit(Application::Cancel(cancel)));
        }
        let selection = FirmSelection {
            request_id: name.0,
            order_id: foreign,
            instrument: self.symbol().map(|it| self.instruments.by_id(it))?.map(|it| it.notice),
            account: None,
            side: Some(cancel.side),
        };
        Ok(Outcome::CancelForFirm(selection, cancel))
    }

    pub(super) fn replace(&mut self) -> Result<Outcome, Refusal> {
        let Some(target) = self.target_of_change()? else { return Ok(Outcome::Wait) };
        let target = self.foreign_order_id(target.0).map_or(target, |id| (ClOrdId(0), id));
        let (orig_cl_ord_id, order_id) = target;
        let order = self.order(target)?;
        let order = order.as_deref();
        let live = order.filter(|order| order.is_live());
        // An earlier replace that is not confirmed may be changing the terms that are read here.
        let is_plain = |order: &Order| order_id.0 == 0 && order.terms.stop_px.0 == 0;
        if !live.is_some_and(is_plain) && !self.link.is_idle() {
            return Ok(Outcome::Wait);
        }
        let symbol = self.symbol_of(order)?;
        let qty = self.qty_of(tag::ORDER_QTY)?.ok_or_else(|| Refusal::missing("OrderQty (38)"))?;
        let (ord_type, mut time_in_force) = self.read_terms(symbol)?;
        let is_named = self.message.get(tag::TIME_IN_FORCE).is_some() || self.terms.auction() != 0;
        if let Some(Order { terms, .. }) = live.filter(|_| !is_named)
            && let Some(kept) = terms.time_at_node()
        {
            time_in_force = kept;
            self.terms.time_in_force = terms.time_in_force;
        }
        self.echo.text(tag::ACCOUNT, self.message.get(tag::ACCOUNT).unwrap_or_default());
        self.options()?;
        // To the node, a StopPx of 0 means unchanged. It refuses any other value once the order has
        // been triggered.
        let mut stop_px = self.terms.stop_px;
        if let Some(order) = live.filter(|order| order.has_request()) {
            self.check_unchanged(order, ord_type)?;
            stop_px = if stop_px == order.terms.stop_px { Price(0) } else { stop_px };
        }
        self.echo.clear();
        Ok(self.marked(
            symbol,
            Application::Replace(ReplaceOrder {
                cl_ord_id: self.cl_ord_id(),
                orig_cl_ord_id,
                order_id,
                price: self.limit(ord_type)?,
                qty,
                symbol,
                side: self.side()?,
                time_in_force,
                exec_inst: 0,
                reserved: 0,
                stop_px,
            }),
        ))
    }

    /// Refuses a replace that asks for a change that the book cannot make.
    fn check_unchanged(&self, order: &Order, kind: OrdType) -> Result<(), Refusal> {
        let refuse =
            |tag: &dyn Display| Err(Refusal::unsupported(format!("Tag {tag} cannot be replaced")));
        if self.terms.auction() != order.terms.auction() {
            return refuse(&tag::TIME_IN_FORCE);
        }
        let was_stop = order.is_triggered && order.terms.auction() == 0;
        if kind.code() != order.ord_type() && !(was_stop && kind == OrdType::Limit) {
            return refuse(&tag::ORD_TYPE);
        }
        let asked = self.stp_digests();
        let own = order.origin.stp;
        for (tag, asked, own) in [
            (tag::SELF_MATCH_PREVENTION_ID, asked.0, own.0),
            (tag::SELF_MATCH_PREVENTION_INSTRUCTION, asked.1, own.1),
        ] {
            if self.message.get(tag).is_some() && ![0, asked].contains(&own) {
                return refuse(&tag);
            }
        }
        let expire_time = self.terms.expire_time;
        if expire_time.0 != 0 && expire_time != order.terms.expire_time {
            return refuse(if self.message.get(tag::EXPIRE_TIME).is_some() {
                &tag::EXPIRE_TIME
            } else {
                &tag::EXPIRE_DATE
            });
        }
        let is_same = |field: &[u8]| match field.strip_prefix(b"1=") {
            Some(account) => self.is_for(order, account),
            None => fields(&order.echo).any(|own| own == field),
        };
        match fields(self.echo).find(|field| !is_same(field)) {
            Some(field) => refuse(&String::from_utf8_lossy(field).split('=').next().unwrap_or("")),
            None => Ok(()),
        }
    }

    /// True if the order was entered for this account, whether by its name or by its number.
    pub(super) fn is_for(&self, order: &Order, account: &[u8]) -> bool {
        order.account().is_some_and(|own| {
            own == account
                || self.account_of(own).is_ok_and(|it| self.account_of(account).ok() == Some(it))
        })
    }

    /// Reads the Account and the Side by which the node is to choose among many orders.
    pub(super) fn filters(&self) -> Result<(Option<Account>, Option<Side>), Refusal> {
        let message = self.message;
        let account = message.get(tag::ACCOUNT).map(|text| self.account_of(text)).transpose()?;
        if account == Some(Account(0)) {
            // To the node, 0 means every account.
            return Err(Refusal::unsupported("Account (1) cannot be 0 here"));
        }
        if matches!(message.code(tag::SIDE), Some(b'5' | b'6')) {
            return Err(Refusal::unsupported(
                "Side (54) must be 1 or 2 here; 2 covers short sales",
            ));
        }
        Ok((account, message.get(tag::SIDE).map(|_| self.side()).transpose()?))
    }

    /// Reads an OrderMassCancelRequest or an OrderMassActionRequest.
    pub(super) fn mass_cancel(&mut self) -> Result<Outcome, Refusal> {
        let message = self.message;
        for tag in [tag::MASS_CANCEL_REQUEST_TYPE, tag::MASS_ACTION_TYPE, tag::MASS_ACTION_SCOPE] {
            self.echo.text(tag, message.get(tag).unwrap_or_default());
        }
        let (scope, symbol) = match message
            .get(tag::MASS_CANCEL_REQUEST_TYPE)
            .or(message.get(tag::MASS_ACTION_SCOPE))
        {
            _ if message.get(tag::MASS_ACTION_TYPE).is_some_and(|action| action != b"3") => {
                return Err(Refusal::unsupported("MassActionType (1373) must be 3"));
            }
            Some(b"1") => (MassActionScope::Security, self.symbol()?),
            Some(b"7") => (MassActionScope::AllOrders, SymbolId(0)),
            _ => return Err(Refusal::unsupported("The scope must be 1 or 7")),
        };
        let (account, side) = self.filters()?;
        self.echo.text(tag::SIDE, message.get(tag::SIDE).unwrap_or_default());
        if self.is_for_firm()? {
            let symbol = (scope == MassActionScope::Security).then_some(symbol);
            return self.firm_selection(symbol).map(Outcome::MassCancelForFirm);
        }
        Ok(self.marked(
            symbol,
            Application::MassAction(MassAction {
                cl_ord_id: self.cl_ord_id(),
                symbol,
                account: account.unwrap_or_default(),
                action: MassActionType::CancelOrders,
                scope,
                side: side.map_or(0, Side::code),
                reserved: [0; 5],
            }),
        ))
    }
}

/// Splits the fields that an order's reports repeat, and drops the SOH of each.
fn fields(echo: &[u8]) -> impl Iterator<Item = &[u8]> {
    echo.split(|byte| *byte == SOH).filter(|field| !field.is_empty())
}
