//! The one way into the code that makes reports. That code is generic over the outbox, and each
//! copy of it takes long to compile. So only hot outboxes get their own, and all others share one.

use super::{Book, Step};
use crate::reports::Emit;
use core::hint::cold_path;
use gavel_contract::{Amendment, DynOutbox, Outbox, Quote, StepResult};
use gavel_types::{LogRecord, SessionSlot, Stamp};

/// What a caller asks of the book.
#[derive(Clone, Copy)]
pub(super) enum Request<'a> {
    Apply(&'a LogRecord),
    Amend(Stamp, &'a Amendment),
    /// Applies one entry of a mass quote.
    Quote(Stamp, SessionSlot, &'a Quote),
    /// Runs the scheduled tasks of a new record, for which the outbox has room for a burst.
    Begin(Stamp, Step),
    /// Runs the scheduled tasks, however little room the outbox has.
    Resume(Stamp, Step),
}

impl Book {
    #[inline(always)]
    pub(super) fn dispatch<O: Outbox>(&mut self, request: Request<'_>, out: &mut O) -> StepResult {
        if O::HAS_OWN_CODE {
            self.dispatch_inlined(request, out)
        } else {
            self.dispatch_shared(request, DynOutbox::new(out))
        }
    }

    /// This function is not generic, so its copy of the book is compiled once, in this crate.
    #[inline(never)]
    fn dispatch_shared(&mut self, request: Request<'_>, mut out: DynOutbox<'_>) -> StepResult {
        self.dispatch_inlined(request, &mut out)
    }

    #[inline(always)]
    fn dispatch_inlined(&mut self, request: Request<'_>, out: &mut impl Outbox) -> StepResult {
        match request {
            Request::Apply(record) => self.apply_record(record, out),
            Request::Amend(stamp, amendment) => {
                let mut emit = Emit::begin(out, &stamp);
                emit.rules = self.regime.rules;
                let step = self.apply_amendment(amendment, &mut emit);
                self.run(step, &mut emit)
            }
            Request::Quote(stamp, session, quote) => {
                let mut emit = Emit::resume(out, &stamp);
                emit.rules = self.regime.rules;
                let step = self.begin_quote(session, quote, &mut emit);
                self.run(step, &mut emit)
            }
            Request::Begin(stamp, step) => self.run(step, &mut Emit::begin(out, &stamp)),
            Request::Resume(stamp, step) => self.run(step, &mut Emit::resume(out, &stamp)),
        }
    }

    /// Applies a record on the fast path if the book's state allows it, or else on the general one.
    #[inline(always)]
    fn apply_record(&mut self, record: &LogRecord, out: &mut impl Outbox) -> StepResult {
        self.now = record.stamp.time;
        if self.timers.due() > self.now && self.activity.takes_fast_path() {
            self.begin_metering();
            if self.risk.is_armed {
                cold_path();
                return self.apply_by_kind::<true, false>(record, out);
            }
            return self.apply_by_kind::<false, false>(record, out);
        }
        assert!(self.paused.is_none(), "a paused record is finished before another one enters");
        if self.funds.is_on
            && self.activity.is_idle()
            && self.activity.has_fast_path()
            && self.timers.due() > self.now
        {
            self.begin_metering();
            return self.apply_by_kind::<true, true>(record, out);
        }
        self.apply_general(record, out)
    }
}
