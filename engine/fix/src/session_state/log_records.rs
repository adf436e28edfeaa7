//! The *records* in which a FIX session logs its decisions, and how they are cut into memos.
//!
//! A memo's first byte has its flags, and the other 87 are the next bytes of a record. Integers are
//! LEB128; texts have a length prefix. Logs keep this format: add kinds of record, but change none.

use crate::codec::msg_type;
use crate::drop_copy::Scope;
use crate::node_messages::Memo;
use gavel_types::{ExecId, Nanos, OrderId, Price, Qty, TimeInForce, exec_inst};

const FIRST: u8 = 1;
const LAST: u8 = 2;
const CHECKPOINT: u8 = 4;

/// The bytes of a record that one memo holds.
const PART_BYTES: usize = size_of::<Memo>() - 1;

/// Cuts a record or a checkpoint into memos.
pub(crate) fn memos(bytes: &[u8], is_checkpoint: bool) -> impl Iterator<Item = Memo> {
    let count = bytes.len().div_ceil(PART_BYTES);
    bytes.chunks(PART_BYTES).enumerate().map(move |(nth, part)| {
        let mut memo: Memo = [0; _];
        let flag = |flag, is_set: bool| if is_set { flag } else { 0 };
        memo[0] = flag(FIRST, nth == 0) | flag(LAST, nth + 1 == count);
        memo[0] |= flag(CHECKPOINT, is_checkpoint);
        memo[1..=part.len()].copy_from_slice(part);
        memo
    })
}

pub(crate) fn is_checkpoint(memo: &Memo) -> bool {
    memo[0] & CHECKPOINT != 0
}

pub(crate) fn is_last(memo: &Memo) -> bool {
    memo[0] & LAST != 0
}

/// Joins memos. A record whose first or last memo is missing is dropped.
#[derive(Debug, Default)]
pub(crate) struct Parts {
    bytes: Vec<u8>,
    pub(crate) is_open: bool,
}

impl Parts {
    /// Adds a memo. If it is a record's last, returns the whole record, padded with zeros.
    pub(crate) fn push(&mut self, memo: &Memo) -> Option<&[u8]> {
        if memo[0] & FIRST != 0 {
            self.bytes.clear();
        } else if !self.is_open {
            return None;
        }
        self.bytes.extend_from_slice(&memo[1..]);
        self.is_open = !is_last(memo);
        is_last(memo).then_some(&self.bytes)
    }
}

/// A value that records and checkpoints can hold.
pub(crate) trait Item<'a>: Sized {
    fn write(&self, out: &mut Vec<u8>);
    fn read(from: &mut &'a [u8]) -> Option<Self>;
}

impl Item<'_> for u64 {
    fn write(&self, out: &mut Vec<u8>) {
        let mut rest = *self;
        while rest >= 0x80 {
            out.push(rest as u8 | 0x80);
            rest >>= 7;
        }
        out.push(rest as u8);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = u8::read(from)?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(value);
            }
        }
        None
    }
}

impl Item<'_> for u8 {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(*self);
    }

    fn read(from: &mut &[u8]) -> Option<Self> {
        from.split_off_first().copied()
    }
}

impl<'a> Item<'a> for &'a [u8] {
    fn write(&self, out: &mut Vec<u8>) {
        (self.len() as u64).write(out);
        out.extend_from_slice(self);
    }

    fn read(from: &mut &'a [u8]) -> Option<Self> {
        let length = usize::try_from(u64::read(from)?).ok()?;
        from.split_off(..length)
    }
}

impl<'a, T: Item<'a>> Item<'a> for Option<T> {
    fn write(&self, out: &mut Vec<u8>) {
        self.is_some().write(out);
        self.iter().for_each(|value| value.write(out));
    }

    fn read(from: &mut &'a [u8]) -> Option<Self> {
        if bool::read(from)? { T::read(from).map(Some) } else { Some(None) }
    }
}

impl<'a, A: Item<'a>, B: Item<'a>> Item<'a> for (A, B) {
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
        self.1.write(out);
    }

    fn read(from: &mut &'a [u8]) -> Option<Self> {
        Some((A::read(from)?, B::read(from)?))
    }
}

/// An optional last field, which older builds take for padding. If absent, it takes no room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Appended<T>(pub(crate) Option<T>);

impl<'a, T: Item<'a>> Item<'a> for Appended<T> {
    fn write(&self, out: &mut Vec<u8>) {
        if self.0.is_some() {
            self.0.write(out);
        }
    }

    fn read(from: &mut &'a [u8]) -> Option<Self> {
        Some(Self(Option::<T>::read(from).flatten()))
    }
}

/// Implements [`Item`] for a type by converting it to and from another type that has it.
macro_rules! item_as {
    ($($type:ty as $stored:ty: |$this:ident| $to:expr, $back:expr;)+) => {$(
        impl<'a> Item<'a> for $type {
            fn write(&self, out: &mut Vec<u8>) {
                let $this = self;
                <$stored as Item<'_>>::write(&$to, out);
            }

            fn read(from: &mut &'a [u8]) -> Option<Self> {
                let $this = <$stored as Item<'a>>::read(from)?;
                $back
            }
        }
    )+};
}
pub(super) use item_as;

/// Implements [`Item`] for a struct by storing the listed fields in order. The fields after a
/// semicolon are newer than the format: they read as their defaults, and are stored elsewhere.
macro_rules! item_of {
    ($type:ty: $($field:ident)+ $(; $($apart:ident)+)?) => {
        impl<'a> Item<'a> for $type {
            fn write(&self, out: &mut Vec<u8>) {
                $(self.$field.write(out);)+
            }

            fn read(from: &mut &'a [u8]) -> Option<Self> {
                Some(Self { $($field: Item::read(from)?,)+ $($($apart: Default::default(),)+)? })
            }
        }
    };
}
pub(super) use item_of;

item_of!(Scope: first_at repeat_at repeat_until);

item_as! {
    bool as u8: |it| u8::from(*it), Some(it != 0);
    u32 as u64: |it| u64::from(*it), it.try_into().ok();
    Nanos as u64: |it| it.0, Some(Nanos(it));
    ExecId as u64: |it| it.0, Some(ExecId(it));
    Qty as u64: |it| it.0, Some(Qty(it));
    OrderId as u64: |it| it.0, Some(OrderId(it));
    Price as u64: |it| it.0.cast_unsigned(), Some(Price(it.cast_signed()));
    [u8; 16] as &[u8]: |it| &it[..], it.try_into().ok();
}

/// One decision of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Record<'a> {
    /// The next inbound MsgSeqNum once this record is in the log, or 0 if it is not known. For a
    /// request it counts only once the answer is in the log too.
    pub(crate) next_in: u64,
    pub(crate) entry: Entry<'a>,
}

impl<'a> Item<'a> for Record<'a> {
    fn write(&self, out: &mut Vec<u8>) {
        (self.next_in, self.entry).write(out);
        if let Entry::Request(asked) | Entry::Refused(asked, ..) = &self.entry {
            if asked.is_for_quotes() {
                asked.quotes.write(out);
            }
            asked.particulars.write(out);
        }
    }

    fn read(from: &mut &'a [u8]) -> Option<Self> {
        let (next_in, mut entry) = Item::read(from)?;
        if let Entry::Request(asked) | Entry::Refused(asked, ..) = &mut entry {
            if asked.is_for_quotes() {
                asked.quotes = Item::read(from)?;
            }
            asked.particulars = Item::read(from).unwrap_or_default();
        }
        Some(Self { next_in, entry })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Entry<'a> {
    /// A gateway takes the session. The random number tells this record from another gateway's.
    Claim(u64),
    /// The firm has sent a message that needs no answer.
    Heard,
    /// The firm has logged out by itself, or is logged out for a scheduled reset.
    Left,
    /// The last reset stands for the one that is scheduled for this time.
    MadeEarly(Nanos),
    /// The firm has received this many reports.
    Delivered(u64),
    Send(Outgoing<'a>),
    Greeting(Greeting<'a>),
    /// The position that a drop copy has reached, and the ExecutionReport to send for it, if any.
    Copy([u8; 16], Option<Outgoing<'a>>, Appended<Scope>),
    /// The FIX fields of an order or other request, which the gateway submits to the node next.
    Request(Asked<'a>),
    /// Encoded fields of the request that the next record refuses. Only exports read them.
    Received(&'a [u8]),
    /// A request that the gateway refuses: the reject code and the text.
    Refused(Asked<'a>, u8, &'a [u8]),
    /// A request that the gateway answers by itself, with the status of this order.
    Status(Asked<'a>, OrderId),
    /// The session is closed after a rollback, or takes a step towards being open again.
    Closure(Closure),
    /// Whether the firm may expect another MsgSeqNum than that of the first message that it lacks.
    Doubt(bool),
    /// This many outbound MsgSeqNums are set aside for market data, which is not logged.
    Reserve(u64),
}

impl Entry<'_> {
    /// The flag by which this entry's last memo tells the node that the session is closed or open.
    pub(crate) fn flag(&self) -> u8 {
        match self {
            Self::Closure(closure) if closure.is_closed() => gavel_types::Memo::FIX_CLOSED,
            Self::Closure(_) => gavel_types::Memo::FIX_OPEN,
            Self::Greeting(it) if it.message.kind == msg_type::LOGON => gavel_types::Memo::FIX_OPEN,
            _ => 0,
        }
    }
}

macro_rules! entries {
    ($($code:literal $variant:ident $(($($part:ident),+))?;)+) => {
        impl<'a> Item<'a> for Entry<'a> {
            fn write(&self, out: &mut Vec<u8>) {
                match self {$(
                    Self::$variant $(($($part),+))? => {
                        out.push($code);
                        $($($part.write(out);)+)?
                    }
                )+}
            }

            fn read(from: &mut &'a [u8]) -> Option<Self> {
                match u8::read(from)? {
                    $($code => {
                        $($(let $part = Item::read(from)?;)+)?
                        Some(Self::$variant $(($($part),+))?)
                    })+
                    _ => None,
                }
            }
        }
    };
}

entries! {
    1 Claim(nonce);
    2 Heard;
    3 Delivered(count);
    4 Send(message);
    5 Greeting(greeting);
    6 Copy(cursor, message, scope);
    7 Request(asked);
    8 Refused(asked, code, text);
    9 Status(asked, order);
    10 Left;
    11 Closure(closure);
    12 Doubt(is_in_doubt);
    13 Reserve(count);
    14 Received(fields);
    15 MadeEarly(time);
}

/// The header field PossResend, for a message that the firm may have had under another number.
pub(crate) const POSS_RESEND: &[u8] = b"97=Y\x01";

/// A message for the firm, without its standard header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Outgoing<'a> {
    /// MsgType (35).
    pub(crate) kind: &'a [u8],
    /// Encoded header fields beyond the standard ones, such as TargetSubID or PossResend.
    pub(crate) route: &'a [u8],
    pub(crate) body: &'a [u8],
}
item_of!(Outgoing<'a>: kind route body);

/// The answer to a Logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Greeting<'a> {
    /// A reset of the sequence numbers. It is part of this record, so that no fill is numbered
    /// between the reset and the answer.
    pub(crate) restart: Option<Restart>,
    pub(crate) message: Outgoing<'a>,
    /// When the firm sent the Logon (UTC).
    pub(crate) logon_time: Nanos,
    /// Whether a News message follows, to say that the venue has lost reports of the session.
    pub(crate) tells_of_loss: bool,
}
item_of!(Greeting<'a>: restart message logon_time tells_of_loss);

/// A reset of the sequence numbers, or a jump to other ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Restart {
    /// The time of this reset (UTC). It supersedes earlier ones, scheduled or by an operator.
    pub(crate) at: Nanos,
    /// The MsgSeqNum of the answer to the Logon; `None` if only the inbound number changes.
    pub(crate) next_out: Option<u64>,
    /// True if the gateway had lost the session's history. Sent reports are then counted from 0.
    pub(crate) is_after_loss: bool,
}
item_of!(Restart: at next_out is_after_loss);

/// Where a session stands since the last rollback of the venue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Closure {
    /// When the rollback happened or was noticed (UTC); 0 if there was none.
    pub(crate) at: Nanos,
    pub(crate) stage: Stage,
    /// The time of the last closure that the session had left behind when this one began, or 0.
    pub(crate) settled: Nanos,
}
item_of!(Closure: at stage settled);

impl Closure {
    /// The closure that follows this one, for a rollback at this time.
    pub(crate) fn next(self, at: Nanos) -> Self {
        let settled = if self.is_closed() { self.settled } else { self.at };
        Self { at, stage: Stage::Closed, settled }
    }

    pub(crate) fn is_closed(self) -> bool {
        matches!(self.stage, Stage::Closed | Stage::Agreed)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Stage {
    #[default]
    Open = 0,
    Closed = 1,
    /// The firm has sent the closure's code, so a Logon with ResetSeqNumFlag opens the session.
    Agreed = 2,
    /// The rollback is confirmed, but the firm may lack the News and the status of its orders.
    Confirmed = 3,
}

item_as! {
    Stage as u8: |it| *it as u8,
        [Stage::Open, Stage::Closed, Stage::Agreed, Stage::Confirmed].get(usize::from(it)).copied();
}

/// The fields of a request that its answer must repeat, and that the node's report lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Asked<'a> {
    /// MsgType (35) of the request.
    pub(crate) kind: &'a [u8],
    pub(crate) cl_ord_id: &'a [u8],
    pub(crate) orig_cl_ord_id: &'a [u8],
    /// Encoded header fields that route the answer back, such as TargetSubID.
    pub(crate) route: &'a [u8],
    /// Encoded body fields that are valid in every FIX version, such as Account and Symbol.
    pub(crate) echo: &'a [u8],
    /// Encoded body fields that depend on the FIX version, such as the parties.
    pub(crate) extra: &'a [u8],
    /// Side (54) as the firm sent it.
    pub(crate) side: u8,
    pub(crate) qty: Qty,
    /// The instrument's decimals of a quantity.
    pub(crate) scale: u8,
    pub(crate) terms: Terms,
    pub(crate) particulars: Particulars,
    /// Of a MassQuote or a QuoteCancel: an encoded [`QuoteFields`](super::QuoteFields), and then
    /// each [`QuoteEntryFields`](super::QuoteEntryFields). `cl_ord_id` is their QuoteID.
    pub(crate) quotes: &'a [u8],
}
item_of!(Asked<'a>: kind cl_ord_id orig_cl_ord_id route echo extra side qty scale terms;
    particulars quotes);

impl Asked<'_> {
    pub(crate) fn is_for_quotes(&self) -> bool {
        matches!(self.kind, msg_type::MASS_QUOTE | msg_type::QUOTE_CANCEL)
    }
}

/// The end of a request's record. Older builds take it for padding, and their padding reads as 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Particulars {
    /// A hash of the terms by which a repeat is recognised.
    pub(crate) digest: u32,
    /// When the request was first sent, by the firm's clock (since the Unix epoch).
    pub(crate) sent_ms: u64,
    /// Hashes of SelfMatchPreventionID and of its instruction; 1 for a field that is absent.
    pub(crate) stp: (u32, u32),
    /// The order of a cancel or a replace, unless OrigClOrdID is that of a live order.
    pub(crate) order_id: OrderId,
    /// Present in the replace of an order that holds funds.
    pub(crate) is_funded: Appended<bool>,
}
item_of!(Particulars: digest sent_ms stp order_id is_funded);

/// The terms of an order that the node's reports leave out. Each is 0 if absent or unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Terms {
    pub(crate) ord_type: u8,
    pub(crate) time_in_force: u8,
    /// See [`Price::optional`].
    pub(crate) stop_px: Price,
    pub(crate) expire_time: Nanos,
}
item_of!(Terms: ord_type time_in_force stop_px expire_time);

impl Terms {
    /// The values of TimeInForce (59) that are Day with an ExecInst to the node.
    pub(crate) const AT_OPEN: u8 = b'2';
    pub(crate) const AT_CLOSE: u8 = b'7';

    /// The bit of ExecInst for the order's auction, or 0.
    pub(crate) fn auction(&self) -> u8 {
        match self.time_in_force {
            Self::AT_OPEN => exec_inst::AT_OPEN,
            Self::AT_CLOSE => exec_inst::AT_CLOSE,
            _ => 0,
        }
    }

    /// The time in force that the order has at the node.
    pub(crate) fn time_at_node(&self) -> Option<TimeInForce> {
        TimeInForce::from_code(self.time_in_force)
            .or((self.auction() != 0).then_some(TimeInForce::Day))
    }
}
