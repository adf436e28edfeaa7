//! Who may do what under the reference data: keys and their roles, firms and their accounts,
//! listings.
//!
//! Inputs -> outputs: a session's key and its request -> the request goes on, or a refusal.
//! Invariants: a key of a firm trades only for that firm's accounts. A revoked key trades no more
//! from the record that revokes it, whenever its connection ends.
//! A FIX session has the rights of its entry, never those of the gateway's key.

use super::change_conflict_detection::Revisions;
use super::change_validation::allows;
use crate::apply::Right;
use crate::{Session, Sessioned, feed};
use gavel_contract::{OrderMachine, Outbox, StepResult};
use gavel_types::limits::FIRMS_MAX;
use gavel_types::{
    Account, Body, BusinessRejectReason, Command, Feature, FirmId, InstrumentQuery, KeyRole,
    Listing, LogRecord, NewOrder, RejectedMessage, ReplaceOrder, Report, SessionSlot, SessionUuid,
    SteeringReport, SteeringResult, Table, VenueCommand, planted,
};
use gavel_wire::client::refusal;

/// FIX tag of Account.
pub(crate) const TAG_ACCOUNT: u32 = 1;

/// The keys, FIX sessions and firms that a change names, as a set of bits in which ids may collide.
struct Concerned([u64; 256]);

impl Concerned {
    /// Collects the keys, FIX sessions and firms that `steps` name. With `is_all` (rules before
    /// version 5), or if the venue's settings change, the set holds everything.
    fn by(steps: &[VenueCommand], is_all: bool) -> Self {
        let mut set = Self([0; _]);
        if is_all || steps.iter().any(|it| it.table == Table::Settings.code()) {
            return Self([u64::MAX; _]);
        }
        for step in steps {
            match Table::from_code(step.table) {
                Some(table @ (Table::Key | Table::Fix | Table::Firm)) => set.add(table, step.id),
                // Sessions without a firm trade for the accounts that no firm has.
                Some(Table::Accounts | Table::Range) => {
                    [0, step.id].into_iter().for_each(|id| set.add(Table::Firm, id))
                }
                _ => {}
            }
        }
        set
    }

    fn may_include(&self, session: &Session) -> bool {
        self.has(Table::Key, session.key_id)
            || self.has(Table::Firm, session.firm.0.into())
            || session.uuid.fix_id().is_some_and(|id| self.has(Table::Fix, id))
    }

    fn add(&mut self, table: Table, id: u64) {
        let (word, bit) = self.place(table, id);
        self.0[word] |= bit;
    }

    fn has(&self, table: Table, id: u64) -> bool {
        let (word, bit) = self.place(table, id);
        self.0[word] & bit != 0
    }

    fn place(&self, table: Table, id: u64) -> (usize, u64) {
        let at = id.wrapping_mul(5).wrapping_add(table.code().into());
        ((at / 64 % self.0.len() as u64) as usize, 1 << (at % 64))
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// The role that a key, which the authenticator has verified with `role`, has in a session.
    /// `None` if the key is revoked, is unknown although keys are required, or may not open that
    /// kind of session.
    pub(crate) fn role_of(
        &self,
        session: &SessionUuid,
        key_id: u64,
        role: KeyRole,
    ) -> Option<KeyRole> {
        let key = self.reference_data.key(key_id);
        let role = match key {
            Some(key) => (!key.is_revoked).then_some(key.role),
            None => {
                (!self.reference_data.settings().is_some_and(|it| it.requires_keys)).then_some(role)
            }
        }?;
        let is_gateway = key.is_some_and(|key| key.is_gateway);
        match self.reference_data.fix_session(session) {
            Some(entry) => {
                ((is_gateway || key_id == 0) && !entry.is_disabled).then_some(entry.role)
            }
            None if key_id != 0 && self.is_fix(session) => None,
            None => Some(if is_gateway { KeyRole::Read } else { role }),
        }
    }

    /// True if the id is that of a FIX session, in the reference data or not.
    pub(crate) fn is_fix(&self, session: &SessionUuid) -> bool {
        session.fix_id().is_some() && self.has_reference_data()
    }

    /// Derives the firm and the default account of the session in this slot from its FIX entry, or
    /// else from its key.
    pub(crate) fn join_firm(&mut self, slot: usize) {
        let Session { uuid, key_id, .. } = self.sessions[slot];
        let entry = self.reference_data.fix_session(&uuid);
        let firm = entry.map_or_else(|| self.firm_of_key(key_id), |entry| entry.firm);
        self.order_quotas.join(SessionSlot(slot as u32), firm);
        let own = self.reference_data.firm(firm);
        let has_left = self.has(Feature::Revocation) && own.is_some_and(|it| it.has_left);
        let session = &mut self.sessions[slot];
        session.firm = firm;
        session.is_kept = entry.is_some() && !has_left;
        session.default_account = own.map_or(Account(0), |it| it.default_account);
        self.tell_participant(slot);
        self.review_listener(slot);
    }

    /// Tells the machine whose the session in this slot is.
    pub(crate) fn tell_participant(&mut self, slot: usize) {
        let session = &self.sessions[slot];
        // A session without a firm may be the venue's desk, which trades for any account.
        let may_be_foreign = session.may_have_foreign_orders || session.firm == FirmId::NONE;
        self.machine.set_participant(
            SessionSlot(slot as u32),
            session.participant(),
            may_be_foreign,
        );
    }

    /// True if the session may trade for every firm's accounts, and see them. Without keys any
    /// session may, but for a FIX session that an operator has added: that has only its own rights.
    pub(crate) fn acts_for_all_firms(&self, session: &Session) -> bool {
        let is_added_fix = session.is_kept && self.has(Feature::AccountOwners);
        session.firm == FirmId::NONE && session.may(Right::Steer) && !is_added_fix
    }

    pub(crate) fn firm_of_key(&self, key_id: u64) -> FirmId {
        self.reference_data.key(key_id).map_or(FirmId::NONE, |key| key.firm)
    }

    /// True if a key may establish a session. It may take its own sessions, and with the right to
    /// trade also those of its firm, so that a firm keeps its orders when it replaces a key. Any
    /// gateway may take a FIX session.
    pub(crate) fn may_take(&self, session: &Session, key_id: u64, role: KeyRole) -> bool {
        let is_of_firm = session.firm != FirmId::NONE && session.firm == self.firm_of_key(key_id);
        session.key_id == key_id || is_of_firm && role.may_trade() || self.is_fix(&session.uuid)
    }

    /// Updates the firm and the role of each session that the change being committed may affect.
    /// Marks the sessions that may now have orders for another firm's accounts.
    pub(super) fn review_sessions(&mut self) {
        let concerned =
            Concerned::by(&self.reference_data.staged.steps, !self.has(Feature::Revocation));
        let mut regrouped = [false; FIRMS_MAX as usize + 1];
        let tables = [Table::Accounts, Table::Range].map(Table::code);
        for step in self.reference_data.staged.steps.iter().filter(|it| tables.contains(&it.table))
        {
            // Sessions without a firm trade for the accounts that no firm has.
            regrouped[0] = true;
            regrouped.get_mut(step.id as usize).into_iter().for_each(|it| *it = true);
        }
        for at in 0..self.sessions.len() {
            let Session { uuid, key_id, role, firm, may_have_foreign_orders, .. } =
                self.sessions[at];
            if self.sessions[at].is_negotiated() && concerned.may_include(&self.sessions[at]) {
                self.join_firm(at);
                if !planted!(self, RevokedKeyTrades) {
                    self.sessions[at].role =
                        self.role_of(&uuid, key_id, role).unwrap_or(KeyRole::Read);
                }
                self.review_listener(at);
                let session = &mut self.sessions[at];
                let is_changed = (firm, role) != (session.firm, session.role)
                    || regrouped.get(firm.0 as usize) == Some(&true);
                session.may_have_foreign_orders = (may_have_foreign_orders || is_changed)
                    && self.machine.live_orders(SessionSlot(at as u32)) > 0;
                self.tell_participant(at);
            }
        }
    }

    /// True if the order's account and its session belong to the same firm, or both to none.
    #[inline(always)]
    pub(crate) fn is_for_own_account(&self, record: &LogRecord, order: &NewOrder) -> bool {
        let firm = self.sessions[record.command.session.0 as usize].firm;
        self.machine.firm_of(order.account) == firm
    }

    /// The account for which a session acts if it names this one; `None` if it may not.
    pub(crate) fn account_for(&self, session: &Session, named: Account) -> Option<Account> {
        let is_own = |account| self.machine.firm_of(account) == session.firm;
        if !self.reference_data.has_firms || is_own(named) || self.acts_for_all_firms(session) {
            return Some(named);
        }
        Some(session.default_account).filter(|it| named == Account(0) && is_own(*it))
    }

    /// Applies an order that names no account of the session's firm. It gets the firm's default
    /// account, or passes as an administrator's order, or is refused.
    #[inline(never)]
    pub(crate) fn enter_for_other(
        &mut self,
        record: &LogRecord,
        order: &NewOrder,
        out: &mut impl Outbox,
    ) -> StepResult {
        let Command { session: slot, client_seq, received, .. } = record.command;
        if planted!(self, ForeignAccountTaken) {
            return self.pass_on(record, out);
        }
        let Some(account) = self.account_for(&self.sessions[slot.0 as usize], order.account) else {
            return self.refuse_account(record, out);
        };
        let command = Command::new_order(slot, client_seq, &NewOrder { account, ..*order });
        self.pass_on(&LogRecord { command: Command { received, ..command }, ..*record }, out)
    }

    /// True if a replace names a foreign order: an order for an account outside its session's firm.
    #[inline(always)]
    pub(crate) fn names_stray(&self, record: &LogRecord, replace: &ReplaceOrder) -> bool {
        let slot = record.command.session;
        let session = &self.sessions[slot.0 as usize];
        session.may_have_foreign_orders
            && !self.acts_for_all_firms(session)
            && self
                .machine
                .account_of(slot, replace)
                .is_some_and(|it| self.machine.firm_of(it) != session.firm)
    }

    #[cold]
    pub(crate) fn refuse_account(
        &mut self,
        record: &LogRecord,
        out: &mut impl Outbox,
    ) -> StepResult {
        let why = refusal(&record.command, BusinessRejectReason::NotAuthorized);
        self.refuse(record, &RejectedMessage { ref_tag: TAG_ACCOUNT, ..why }, out);
        StepResult::Done
    }

    /// Adds an administrative request to the audit trail.
    fn note_request(&mut self, LogRecord { stamp, command }: &LogRecord, body: &Body<'_>) {
        let key_id = self.sessions[command.session.0 as usize].key_id;
        let is_shared = self.has(Feature::Revisions);
        self.reference_data.trail.add_request(*stamp, key_id, command, is_shared);
        if is_shared {
            self.reference_data.revisions.note_request(self.reference_data.trail.last, body);
        }
    }

    /// Refuses a request that the session's role does not allow, and audits an administrative one.
    #[cold]
    pub(crate) fn refuse_role(&mut self, record: &LogRecord, right: Right, out: &mut impl Outbox) {
        let LogRecord { stamp, command } = record;
        if right == Right::Steer && self.has(Feature::Revisions) {
            let key_id = self.sessions[command.session.0 as usize].key_id;
            self.reference_data.trail.add_refused(*stamp, key_id, command);
        }
        self.refuse(record, &refusal(command, BusinessRejectReason::NotAuthorized), out);
    }

    /// The revisions of the last change of anything in the venue, and of the last change of the
    /// reference data's entries. Before version 5 of the rules, both are the current revision.
    #[must_use]
    pub fn changed_at(&self) -> (u64, u64) {
        let Revisions { any, entries, .. } = &*self.reference_data.revisions;
        let last = self.reference_data.revision();
        if self.has(Feature::Revisions) { (*any, *entries) } else { (last, last) }
    }

    /// Handles the part of a query or an administrative request that concerns the reference data.
    /// Returns `None` if the inner machine is to answer it.
    #[cold]
    pub(crate) fn consult(
        &mut self,
        record: &LogRecord,
        body: &Body<'_>,
        out: &mut impl Outbox,
    ) -> Option<StepResult> {
        let stamp = record.stamp;
        let command = &record.command;
        let session = self.sessions[command.session.0 as usize];
        match body {
            Body::MarketData(query) => {
                InstrumentQuery::of(query).filter(|_| session.reads_notices)?;
                if InstrumentQuery::wants_status(query) && !self.has(Feature::FirmQueries) {
                    return None;
                }
                return Some(self.list(record, query, out));
            }
            Body::OrderStatus(_) => return None,
            _ => self.note_request(record, body),
        }
        match body {
            Body::SetPhase(asked)
                if !allows(self.reference_data.listing(asked.symbol), asked.phase) =>
            {
                let is_gone = self.reference_data.listing(asked.symbol) == Listing::Delisted;
                let report = SteeringReport {
                    request_id: asked.request_id,
                    total_affected: 0,
                    command: command.kind,
                    result: if is_gone {
                        SteeringResult::UnknownSymbol
                    } else {
                        SteeringResult::ValueIncorrect
                    },
                    reserved: [0; 6],
                };
                self.push(Report::steering(stamp, command.session, &report), out);
                return Some(StepResult::Done);
            }
            Body::SetPhase(asked) => self.notices.changed = Some(asked.symbol),
            Body::Kill(asked) => self.note_switch((asked.scope, asked.target), out),
            Body::DefineSymbol(asked) => {
                self.notices.changed = Some(asked.symbol);
                feed::tell(out, asked.symbol);
            }
            _ => {}
        }
        None
    }
}
