//! Turns a firm's request into a message for the node, and memos with the FIX fields that the
//! answer must repeat. This file has the steps common to all requests, and reads a NewOrderSingle.
//!
//! Invariants: no field that changes how an order trades is ignored, and no number is rounded.
//! Limits: [`TEXT_BYTES_MAX`], [`ECHO_BYTES_MAX`].

use super::connection::{Buffers, Connected, Step};
use super::duplicate_requests::{digest, particulars};
use super::pending_requests::Link;
use crate::codec::{
    BadDecimal, Message, PRICE_SCALE, Put, Reason, Tag, Version, decimal, msg_type, tag, timestamp,
};
use crate::session_state::log_records::{Appended, Asked, Entry, Particulars, Terms};
use crate::session_state::reason_codes::{OTHER, UNKNOWN_ACCOUNT};
use crate::session_state::{Fold, number_of};
use crate::{Config, FirmSelection, Instruments, Request};
use gavel_types::{
    Account, CancelOrder, ClOrdId, InstrumentNotice, Nanos, NewOrder, OrdType, OrderId,
    OrderRejectReason, Price, Qty, Side, StpInstruction, SymbolId, TimeInForce, exec_inst,
};
use gavel_wire::client::{Application, ClientMessage, check_form};

/// The longest ClOrdID and Account.
pub(super) const TEXT_BYTES_MAX: usize = 64;

/// The most bytes of party and routing fields that an order may have. Its reports repeat them.
const ECHO_BYTES_MAX: usize = 1_024;

/// The next step for a request that has been read.
pub(super) enum Outcome {
    Submit(Application),
    /// Answer with the status of this order, without asking the node.
    Status(OrderId),
    /// Answer with the status of each of these orders.
    MassStatus(Vec<OrderId>),
    /// Answer with the status of each of the firm's orders that the node finds.
    ListForFirm(FirmSelection),
    MassCancelForFirm(FirmSelection),
    /// Cancel an order of any of the firm's sessions. If none is live, submit the ordinary cancel.
    CancelForFirm(FirmSelection, CancelOrder),
    /// The request is too old. It gets no order status, because it may have been carried out.
    Forgotten(&'static str),
    Wait,
}

/// The gateway's refusal of a request: an OrdRejReason and a text.
pub(super) struct Refusal(pub(super) u8, pub(super) String);

impl Refusal {
    pub(super) fn of(reason: OrderRejectReason, text: impl Into<String>) -> Self {
        Self(reason.code(), text.into())
    }

    pub(super) fn unsupported(text: impl Into<String>) -> Self {
        Self::of(OrderRejectReason::UnsupportedOrderCharacteristic, text)
    }

    pub(super) fn missing(field: &str) -> Self {
        Self(OTHER, format!("{field} is missing"))
    }
}

/// A request while its fields are read. Each field that the answer must repeat is added to `echo`.
pub(super) struct Draft<'a> {
    pub(super) message: &'a Message<'a>,
    pub(super) config: &'a Config,
    pub(super) fold: &'a Fold,
    pub(super) instruments: &'a Instruments,
    /// The earlier requests whose outcome `fold` does not have yet.
    pub(super) link: &'a Link,
    pub(super) echo: &'a mut Vec<u8>,
    pub(super) qty: Qty,
    pub(super) scale: u8,
    pub(super) terms: Terms,
    pub(super) particulars: Particulars,
}

impl Connected<'_> {
    /// Processes a valid request about orders: a new order, a cancel, a replace, or a query.
    pub(super) fn on_request(&mut self, message: &Message<'_>, known: &Instruments) -> Step {
        let kind = message.kind();
        let lacks_symbol = message.get(tag::SYMBOL).or(message.get(tag::SECURITY_ID)).is_none();
        let lacks_order = message.get(tag::ORIG_CL_ORD_ID).or(message.get(tag::ORDER_ID)).is_none();
        if kind == msg_type::NEW_ORDER_SINGLE && lacks_symbol
            || matches!(
                kind,
                msg_type::ORDER_CANCEL_REQUEST | msg_type::ORDER_CANCEL_REPLACE_REQUEST
            ) && lacks_order
        {
            self.reject(
                message,
                Reason::Missing.at(if kind == msg_type::NEW_ORDER_SINGLE {
                    tag::SYMBOL
                } else {
                    tag::ORIG_CL_ORD_ID
                }),
            );
            return Step::Done;
        }
        let mut buffers = std::mem::take(self.buffers);
        let Buffers { route, echo, extra, .. } = &mut buffers;
        [&mut *route, &mut *echo, &mut *extra].into_iter().for_each(Vec::clear);
        message.put_return_route(route);
        put_extra(self.config.version, message, extra);
        let mut draft =
            Draft::new(message, self.config, &self.history.fold, known, self.link, echo);
        let outcome = self.decide(&mut draft, route.len() + extra.len());
        let Draft { qty, scale, terms, particulars, .. } = draft;
        let [cl_ord_id, orig_cl_ord_id] =
            [tag::CL_ORD_ID, tag::ORIG_CL_ORD_ID].map(|tag| message.get(tag).unwrap_or_default());
        let side = message.code(tag::SIDE).unwrap_or(b'7');
        let asked = Asked {
            kind,
            cl_ord_id,
            orig_cl_ord_id,
            route,
            echo,
            extra,
            side,
            qty,
            scale,
            terms,
            particulars,
            quotes: b"",
        };
        let step = self.carry_out(message, asked, outcome);
        *self.buffers = buffers;
        step
    }

    /// Reads a request, whose parties and routing fields have `echo_bytes`.
    fn decide(&self, draft: &mut Draft<'_>, echo_bytes: usize) -> Result<Outcome, Refusal> {
        let read = draft.read().and_then(|outcome| draft.check_honoured().map(|()| outcome));
        let outcome = self.repeated(draft).unwrap_or(read)?;
        if let Outcome::Submit(Application::Replace(it)) = &outcome {
            draft.particulars.is_funded = Appended(draft.is_funded(it.symbol).then_some(true));
        }
        // The status of a known order tells the firm more than a reject.
        if !matches!(outcome, Outcome::Status(_) | Outcome::Wait) {
            Self::check_size(draft.message, echo_bytes)?;
        }
        Ok(outcome)
    }

    pub(super) fn check_size(message: &Message<'_>, echo_bytes: usize) -> Result<(), Refusal> {
        if [tag::ACCOUNT, tag::CL_ORD_ID]
            .iter()
            .any(|tag| message.get(*tag).is_some_and(|it| it.len() > TEXT_BYTES_MAX))
        {
            let text = format!("ClOrdID and Account may have {TEXT_BYTES_MAX} bytes");
            return Err(Refusal(OTHER, text));
        }
        if echo_bytes > ECHO_BYTES_MAX {
            let text = format!("Parties and routing fields may have {ECHO_BYTES_MAX} bytes");
            return Err(Refusal(OTHER, text));
        }
        Ok(())
    }

    fn carry_out(
        &mut self,
        message: &Message<'_>,
        asked: Asked<'_>,
        outcome: Result<Outcome, Refusal>,
    ) -> Step {
        match outcome {
            Ok(Outcome::Wait) => return Step::Wait,
            Ok(Outcome::Submit(application)) => {
                self.note(Entry::Request(asked));
                let number = self.peer.next_in - 1;
                if self.peer.withdrawn.remove(&number) && !self.is_futile_replace(&application) {
                    self.link.push_withdrawn(application);
                } else {
                    self.link.push_application(application);
                }
            }
            Ok(Outcome::Status(order)) => {
                let extra =
                    if asked.kind == msg_type::ORDER_STATUS_REQUEST { asked.extra } else { b"" };
                self.note(Entry::Status(Asked { echo: b"", extra, ..asked }, order));
            }
            Ok(Outcome::Forgotten(why)) => {
                self.reject_business(message, &format!("{why}. Any earlier answer to it stands"))
            }
            Ok(Outcome::MassStatus(orders)) => self.mass_status(asked, &orders),
            Ok(Outcome::ListForFirm(orders)) => self.list_for_firm(message, asked, orders),
            Ok(Outcome::MassCancelForFirm(orders)) => {
                self.note(Entry::Request(asked));
                self.link.push_for_firm(Request::FirmCancel(orders));
            }
            Ok(Outcome::CancelForFirm(order, own)) => {
                return self.cancel_for_firm(asked, order, own);
            }
            Err(Refusal(code, text)) => {
                self.note_received(message);
                self.note(Entry::Refused(asked, code, text.as_bytes()));
            }
        }
        Step::Done
    }
}

/// Appends the fields of `message` that its answers repeat and that depend on the FIX version.
pub(super) fn put_extra(version: Version, message: &Message<'_>, out: &mut Vec<u8>) {
    let is_repeated = |tag| match (message.kind(), version) {
        (msg_type::ORDER_STATUS_REQUEST | msg_type::ORDER_MASS_STATUS_REQUEST, _) => {
            matches!(tag, tag::MASS_STATUS_REQ_ID | tag::ORD_STATUS_REQ_ID)
        }
        (_, Version::Fix42) => matches!(tag, tag::RULE80_A | tag::EXEC_BROKER | tag::CLIENT_ID),
        _ => matches!(
            tag,
            tag::PARTY_ID_SOURCE
                | tag::PARTY_ID
                | tag::PARTY_ROLE
                | tag::NO_PARTY_IDS
                | tag::PARTY_SUB_ID
                | tag::SECONDARY_CL_ORD_ID
                | tag::ORDER_CAPACITY
                | tag::NO_PARTY_SUB_IDS
                | tag::PARTY_SUB_ID_TYPE
                | tag::PARTY_ROLE_QUALIFIER
        ),
    };
    let fields = message.fields.iter().filter(|field| is_repeated(field.tag));
    fields.for_each(|field| out.extend_from_slice(message.raw(field)));
}

impl<'a> Draft<'a> {
    pub(super) fn new(
        message: &'a Message<'a>,
        config: &'a Config,
        fold: &'a Fold,
        instruments: &'a Instruments,
        link: &'a Link,
        echo: &'a mut Vec<u8>,
    ) -> Self {
        Self {
            message,
            config,
            fold,
            instruments,
            link,
            echo,
            qty: Qty(0),
            scale: 0,
            terms: Terms::default(),
            particulars: particulars(message),
        }
    }

    pub(super) fn read(&mut self) -> Result<Outcome, Refusal> {
        match self.message.kind() {
            msg_type::NEW_ORDER_SINGLE => self.new_order(),
            msg_type::ORDER_CANCEL_REQUEST => self.cancel(),
            msg_type::ORDER_CANCEL_REPLACE_REQUEST => self.replace(),
            msg_type::ORDER_STATUS_REQUEST => self.status(),
            msg_type::ORDER_MASS_STATUS_REQUEST => self.mass_status(),
            _ => self.mass_cancel(),
        }
    }

    fn new_order(&mut self) -> Result<Outcome, Refusal> {
        let account = self.account();
        let symbol = self.symbol()?;
        self.particulars.stp = self.stp_digests();
        let has_amount = self.message.get(tag::CASH_ORDER_QTY).is_some() && self.is_funded(symbol);
        let qty = self.qty_of(tag::ORDER_QTY)?.or(has_amount.then_some(Qty(0)));
        self.qty = qty.ok_or_else(|| Refusal::missing("OrderQty (38)"))?;
        let (ord_type, time_in_force) = self.read_terms(symbol)?;
        let stop_px = self.terms.stop_px.optional();
        if stop_px.is_none() && matches!(ord_type, OrdType::Stop | OrdType::StopLimit) {
            return Err(Refusal::missing("StopPx (99)"));
        }
        let (exec_inst, min_qty, display_qty, budget) = self.options()?;
        let order = NewOrder {
            cl_ord_id: self.cl_ord_id(),
            price: self.limit(ord_type)?,
            qty: self.qty,
            min_qty,
            display_qty,
            stop_px: stop_px.unwrap_or(Price::NULL),
            expire_time: self.terms.expire_time,
            stp_id: self
                .message
                .get(tag::SELF_MATCH_PREVENTION_ID)
                .map_or(0, |text| number_of(text).0),
            symbol,
            account: account?,
            side: self.side()?,
            ord_type,
            time_in_force,
            stp: match self.message.integer(tag::SELF_MATCH_PREVENTION_INSTRUCTION) {
                None => StpInstruction::Default,
                Some(1) => StpInstruction::CancelAggressor,
                Some(2) => StpInstruction::CancelResting,
                Some(3) => StpInstruction::CancelBoth,
                Some(100) => StpInstruction::Decrement,
                Some(_) => StpInstruction::Allow,
            },
            exec_inst: exec_inst | self.terms.auction(),
            reserved: [0; 3],
            budget,
        };
        match check_form(ClientMessage::Application(Application::NewOrder(order))) {
            ClientMessage::Application(Application::Refused(refused)) => {
                Err(Refusal::unsupported(match refused.ref_tag as Tag {
                    tag::EXPIRE_TIME if time_in_force == TimeInForce::Gtd => {
                        "ExpireTime (126) is missing".into()
                    }
                    tag::EXPIRE_TIME if self.message.get(tag::EXPIRE_TIME).is_none() => {
                        "ExpireDate (432) needs TimeInForce (59) 6".into()
                    }
                    tag::EXEC_INST if exec_inst == 0 => {
                        "A stop order cannot have TimeInForce (59) 2 or 7".into()
                    }
                    tag::DISPLAY_QTY => "This kind of order cannot be an iceberg".into(),
                    tag => format!("Tag {tag} does not go with this kind of order"),
                }))
            }
            _ => Ok(self.marked(symbol, Application::NewOrder(order))),
        }
    }

    fn is_funded(&self, symbol: SymbolId) -> bool {
        self.instruments.by_id(symbol).is_some_and(|it| it.product.contract.funding.is_funded())
    }

    /// Submits a request with the name and the scale by which it was read. The node rejects it if
    /// either has changed meanwhile.
    pub(super) fn marked(&self, symbol: SymbolId, request: Application) -> Outcome {
        let known = self.instruments.by_id(symbol);
        let meant = known.map(|it| InstrumentNotice { qty_scale: self.scale, ..it.notice });
        Outcome::Submit(meant.map_or(request, |it| request.marked(&it)))
    }

    /// See [`Particulars::stp`].
    pub(super) fn stp_digests(&self) -> (u32, u32) {
        let of = |tag| self.message.get(tag).map_or(1, |_| digest(self.message, &[tag]));
        (of(tag::SELF_MATCH_PREVENTION_ID), of(tag::SELF_MATCH_PREVENTION_INSTRUCTION))
    }

    pub(super) fn cl_ord_id(&self) -> ClOrdId {
        number_of(self.message.get(tag::CL_ORD_ID).unwrap_or_default())
    }

    /// Reads Account (1), and adds it to the fields that the answer repeats.
    pub(super) fn account(&mut self) -> Result<Account, Refusal> {
        let Some(text) = self.message.get(tag::ACCOUNT) else { return Ok(Account(0)) };
        self.echo.text(tag::ACCOUNT, text);
        self.account_of(text)
    }

    pub(super) fn account_of(&self, text: &[u8]) -> Result<Account, Refusal> {
        self.config
            .account_of(text)
            .ok_or_else(|| Refusal(UNKNOWN_ACCOUNT, "Unknown account".into()))
    }

    /// Finds the instrument by Symbol (55), or else SecurityID (48), and names it in the answer.
    pub(super) fn symbol(&mut self) -> Result<SymbolId, Refusal> {
        let name = self.message.get(tag::SYMBOL).filter(|name| *name != b"[N/A]");
        let Some(instrument) = self.instruments.named_by(self.message) else {
            self.echo.text(tag::SYMBOL, name.unwrap_or(b"[N/A]"));
            let text = match name.and(self.message.get(tag::SECURITY_ID)) {
                Some(_) => "Symbol (55) is unknown, or SecurityID (48) is another instrument's",
                None => "Unknown symbol",
            };
            return Err(Refusal::of(OrderRejectReason::UnknownSymbol, text));
        };
        self.echo.text(tag::SYMBOL, instrument.name.as_bytes());
        if name.is_none() {
            self.echo
                .number(tag::SECURITY_ID, instrument.notice.symbol.0.into())
                .code(tag::SECURITY_ID_SOURCE, b'8');
        }
        self.scale = instrument.notice.qty_scale;
        Ok(instrument.notice.symbol)
    }

    pub(super) fn side(&self) -> Result<Side, Refusal> {
        match self.message.code(tag::SIDE) {
            Some(b'1') => Ok(Side::Buy),
            Some(b'2' | b'5' | b'6') => Ok(Side::Sell),
            _ => Err(Refusal::unsupported("Side (54) must be 1, 2, 5 or 6")),
        }
    }

    /// Reads OrdType, TimeInForce, StopPx and ExpireTime.
    pub(super) fn read_terms(
        &mut self,
        symbol: SymbolId,
    ) -> Result<(OrdType, TimeInForce), Refusal> {
        self.check_currency(symbol)?;
        let time = self.message.code(tag::TIME_IN_FORCE).unwrap_or(b'0');
        // FIX 4.2 has no TimeInForce for the close, but an OrdType with and one without a limit.
        let (ord_type, time_in_force) =
            match (self.config.version, self.message.code(tag::ORD_TYPE), time) {
                (Version::Fix42, Some(b'5'), b'0') => (Some(OrdType::Market), Terms::AT_CLOSE),
                (Version::Fix42, Some(b'B'), b'0') => (Some(OrdType::Limit), Terms::AT_CLOSE),
                (_, code, _) => (code.and_then(OrdType::from_code), time),
            };
        let ord_type =
            ord_type.ok_or_else(|| Refusal::unsupported("OrdType (40) must be 1 to 4"))?;
        let terms = Terms { ord_type: ord_type.code(), time_in_force, ..Terms::default() };
        let time = terms
            .time_at_node()
            .ok_or_else(|| Refusal::unsupported("TimeInForce (59) must be 0 to 4, 6 or 7"))?;
        let expire_time = Nanos(self.expire_time()?.map_or(0, |it| it.0.clamp(1, i64::MAX as u64)));
        self.terms = Terms { stop_px: self.stop_px(symbol, ord_type)?, expire_time, ..terms };
        Ok((ord_type, time))
    }

    /// Reads StopPx (99). Some engines send 0 for none, so that is a price only where it can be.
    fn stop_px(&self, symbol: SymbolId, ord_type: OrdType) -> Result<Price, Refusal> {
        let may_be_zero = matches!(ord_type, OrdType::Stop | OrdType::StopLimit)
            && self.instruments.by_id(symbol).is_some_and(|it| it.notice.price_min <= Price(0));
        let price = self.price_of(tag::STOP_PX)?.filter(|it| it.0 != 0 || may_be_zero);
        Ok(price.map_or(Price(0), Price::explicit))
    }

    /// ExpireTime (126), or else the last millisecond of ExpireDate (432) in UTC.
    fn expire_time(&self) -> Result<Option<Nanos>, Refusal> {
        let time = self.message.get(tag::EXPIRE_TIME);
        let date = self.message.get(tag::EXPIRE_DATE);
        let (None, Some(date)) = (time, date) else { return Ok(time.and_then(timestamp)) };
        let end = timestamp(&[date, b"-23:59:59.999".as_slice()].concat());
        end.map(Some).ok_or_else(|| Refusal::unsupported("ExpireDate (432) must be YYYYMMDD"))
    }

    /// Reads Price (44). Some engines send 0 in a market or stop order, which counts as no price.
    pub(super) fn limit(&self, ord_type: OrdType) -> Result<Price, Refusal> {
        match (ord_type, self.price_of(tag::PRICE)?) {
            (OrdType::Limit | OrdType::StopLimit, price) => {
                price.ok_or_else(|| Refusal::missing("Price (44)"))
            }
            (_, None | Some(Price(0))) => Ok(Price::NULL),
            _ => Err(Refusal::unsupported("Tag 44 does not go with this kind of order")),
        }
    }

    /// Returns ExecInst, MinQty, MaxFloor or DisplayQty, and CashOrderQty; the answer repeats them.
    pub(super) fn options(&mut self) -> Result<(u8, Qty, Qty, u64), Refusal> {
        let (bits, text): (u8, &[u8]) = match self.message.get(tag::EXEC_INST) {
            None => (0, b""),
            Some(b"6") => (exec_inst::POST_ONLY, b"6"),
            Some(b"6 P" | b"P 6") => (exec_inst::POST_ONLY_SLIDE, b"6 P"),
            Some(b"G") => (exec_inst::ALL_OR_NONE, b"G"),
            Some(_) => return Err(Refusal::unsupported("ExecInst (18) must be 6, G or \"6 P\"")),
        };
        self.echo.text(tag::EXEC_INST, text);
        let min_qty = self.qty_of(tag::MIN_QTY)?.unwrap_or_default();
        let display_qty = match (self.qty_of(tag::MAX_FLOOR)?, self.qty_of(tag::DISPLAY_QTY)?) {
            (Some(one), Some(other)) if one != other => {
                return Err(Refusal::unsupported("MaxFloor (111) and DisplayQty (1138) differ"));
            }
            // In FIX, a displayed quantity of 0 asks for a hidden order, which Gavel does not
            // offer.
            (Some(Qty(0)), _) | (_, Some(Qty(0))) => {
                return Err(Refusal::unsupported("An order must display some of its quantity"));
            }
            (one, other) => one.or(other).unwrap_or_default(),
        };
        let budget =
            self.units(tag::CASH_ORDER_QTY, PRICE_SCALE, 0..u64::MAX.into())?.unwrap_or(0) as u64;
        for (tag, units, scale) in [
            (tag::MIN_QTY, min_qty.0, self.scale),
            (tag::MAX_FLOOR, display_qty.0, self.scale),
            (tag::CASH_ORDER_QTY, budget, PRICE_SCALE),
        ] {
            if units != 0 {
                self.echo.decimal(tag, false, units, scale);
            }
        }
        Ok((bits, min_qty, display_qty, budget))
    }

    pub(super) fn qty_of(&self, tag: Tag) -> Result<Option<Qty>, Refusal> {
        Ok(self.units(tag, self.scale, 0..u64::MAX.into())?.map(|units| Qty(units as u64)))
    }

    fn price_of(&self, tag: Tag) -> Result<Option<Price>, Refusal> {
        let range = (i64::MIN + 1).into()..Price::NULL.0.into();
        Ok(self.units(tag, PRICE_SCALE, range)?.map(|units| Price(units as i64)))
    }

    fn units(
        &self,
        tag: Tag,
        scale: u8,
        range: std::ops::Range<i128>,
    ) -> Result<Option<i128>, Refusal> {
        let Some(text) = self.message.get(tag) else { return Ok(None) };
        let text = match decimal(text, scale) {
            Ok(units) if range.contains(&units) => return Ok(Some(units)),
            Err(BadDecimal::TooFine) => format!("Tag {tag} may have {scale} decimals"),
            _ => format!("Tag {tag} is out of range"),
        };
        Err(match tag {
            tag::PRICE | tag::STOP_PX => {
                Refusal::of(OrderRejectReason::InvalidPriceIncrement, text)
            }
            _ => Refusal::of(OrderRejectReason::IncorrectQuantity, text),
        })
    }
}
