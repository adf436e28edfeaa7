//! A copy of the venue's reference data and settings, which other threads read while the machine
//! goes on.

use gavel_api::Problem;
use gavel_api::model::{Calendar, FixSession, FixTerms, Listing};
use gavel_book::{Book, Controls, SymbolSettings};
use gavel_config::parse_sessions;
use gavel_contract::{OrderMachine, SessionKey, SymbolSpec};
use gavel_session::Sessioned;
use gavel_session::reference_data::ReferenceData;
use gavel_session::symbol_move::MoveState;
use gavel_types::{
    Account, AccountRange, Asset, AssetId, CalendarId, Fees, FirmId, Identity, Nanos,
    ProtectionLimits, Quarantine, QuotaEntry, RiskLimits, RulesVersion, ScopedLimits, SessionUuid,
    SettingsEntry, SplitEntry, StpInstruction, SymbolId, Table, TickTable, Transition,
};
use std::collections::{BTreeMap, BTreeSet};

/// Instruments, calendars, firms, keys and limits after one record of the log.
#[derive(Clone, Debug, Default)]
pub struct VenueState {
    /// The reference data's revision.
    pub revision: u64,
    /// The log time of that revision.
    pub revised_at: Nanos,
    /// True if the matching rules in force support the reference data.
    pub has_reference_data: bool,
    /// The matching rules in force; 0 until the log names them.
    pub rules: RulesVersion,
    /// The rows of the reference data that are in use.
    pub rows: usize,
    /// The settings of the whole venue; `None` until it is founded.
    pub settings: Option<SettingsEntry>,
    /// The keys by id, including revoked ones.
    pub keys: BTreeMap<u64, ClientKey>,
    /// The ids of the keys that have a session.
    pub(crate) keys_in_use: BTreeSet<u64>,
    /// The firm of each session that a firm's key has negotiated.
    pub(crate) session_firms: BTreeMap<SessionUuid, FirmId>,
    /// The FIX sessions by id.
    pub fix: BTreeMap<u64, FixInForce>,
    /// When a rollback has closed each FIX session that has not logged on since.
    pub(crate) closed_fix: BTreeMap<u64, Nanos>,
    pub(crate) orders_max: u32,
    pub(crate) assets: Vec<Asset>,
    /// The accounts from which no money may leave.
    pub(crate) frozen: BTreeSet<Account>,
    /// The calendars that an operator has halted as a whole.
    pub(crate) halted_calendars: BTreeSet<CalendarId>,
    /// The symbols whose halt outlasts that of their calendar.
    pub(crate) own_halts: BTreeSet<SymbolId>,
    /// The reference price that each instrument's entry was last given.
    pub(crate) given_references: BTreeMap<SymbolId, gavel_types::Price>,
    /// The symbols that are known never to have had an order.
    pub(crate) unused_symbols: BTreeSet<SymbolId>,
    pub(crate) is_unreconciled: bool,
    /// True if the venue has started closed, and no operator has opened it yet.
    pub is_closed: bool,
    /// The symbols that are halted because a poison record has failed in them.
    pub quarantined: BTreeMap<SymbolId, Quarantine>,
    /// The sessions that may not repeat the kind of a voided request.
    pub blocked_sessions: BTreeSet<SessionUuid>,
    /// Each defined symbol, with the number of its live orders.
    pub(crate) symbols: BTreeMap<SymbolId, (SymbolSettings, u32)>,
    /// The reference data's entry of each symbol. An entry can exist before its symbol is defined,
    /// and after a delisted symbol has left the book.
    pub(crate) entries: BTreeMap<SymbolId, Entry>,
    pub(crate) calendars: BTreeMap<CalendarId, (Calendar, Vec<Transition>)>,
    pub(crate) firms: BTreeMap<FirmId, FirmInForce>,
    pub(crate) account_limits: BTreeMap<Account, RiskLimits>,
    /// The venue's limits of each account's market-maker protection.
    pub(crate) protections: BTreeMap<Account, ProtectionLimits>,
    /// Ascending by their keys.
    pub(crate) scoped: Vec<ScopedLimits>,
    pub(crate) tick_tables: BTreeMap<u64, TickTable>,
    /// Each instrument's splits, oldest first.
    pub(crate) splits: BTreeMap<SymbolId, Vec<SplitEntry>>,
    /// The symbols' names from the configuration, which apply until the venue is founded.
    configured: BTreeMap<SymbolId, String>,
    by_name: BTreeMap<String, SymbolId>,
    /// The symbols that are moving between clusters, or have left this one.
    pub(crate) moved: BTreeSet<SymbolId>,
}

/// What the reference data adds to a symbol's definition.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Entry {
    pub(crate) name: String,
    pub(crate) calendar: CalendarId,
    pub(crate) listing: Listing,
}

#[derive(Clone, Debug)]
pub(crate) struct FirmInForce {
    pub(crate) name: String,
    pub(crate) default_account: Account,
    pub(crate) stp: StpInstruction,
    pub(crate) has_left: bool,
    /// The firm's accounts, in ascending order.
    pub(crate) accounts: Vec<Account>,
    pub(crate) range: Option<AccountRange>,
    pub(crate) fees: Option<Fees>,
    pub(crate) controls: Controls,
    pub(crate) has_own_kill_switch: bool,
    pub(crate) quotas: QuotaEntry,
    /// The number of the firm's live orders, if they are counted.
    pub(crate) orders: Option<u32>,
}

/// A key of the reference data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientKey {
    pub key: SessionKey,
    pub firm: FirmId,
    pub is_revoked: bool,
    pub is_gateway: bool,
    pub is_custodian: bool,
    /// From another host, the key logs on only inside TLS.
    pub needs_tls: bool,
    /// True if an operator has revoked the key by name, so that no key file brings it back.
    pub is_final: bool,
    pub(crate) origin: KeyOrigin,
    /// The first eight bytes of each public key that this id had before, oldest first.
    pub(crate) replaced: Vec<u64>,
}

/// When and how a key last changed, apart from revocation. Zero if an older build stored the key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeyOrigin {
    /// A stamp that reveals a change of the key: the reference data's revision before that change,
    /// plus 1.
    pub(crate) revision: u64,
    /// True if the change came from a node's key file.
    pub(crate) is_file: bool,
}

/// A FIX session of the reference data.
#[derive(Clone, Debug, PartialEq)]
pub struct FixInForce {
    /// The session's settings. The reference data stores them as JSON, without the firm's name.
    pub terms: FixTerms,
    pub firm: FirmId,
    pub(crate) is_connected: bool,
    pub(crate) orders: u32,
    /// True if the session has risk limits, its order entry is stopped, or its kill switch is on.
    pub(crate) is_controlled: bool,
}

/// The text that the reference data keeps with a key, as JSON.
#[derive(Default, serde::Serialize, serde::Deserialize)]
#[serde(default)]
struct KeyText {
    name: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    sessions: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    at: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    file: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    replaced: Vec<u64>,
}

impl ClientKey {
    /// The text that the reference data keeps with the key.
    pub(crate) fn text(&self) -> String {
        let sessions = self.key.sessions.iter().map(ToString::to_string).collect();
        let at = Some(self.origin.revision).filter(|it| *it != 0);
        let file = self.origin.is_file;
        let name = self.key.name.clone();
        let replaced = self.replaced.clone();
        let text = KeyText { name, sessions, at, file, replaced };
        serde_json::to_string(&text).expect("it is only text")
    }
}

impl FixInForce {
    /// True unless an operator has set the session's numbers after the rollback at this time.
    #[must_use]
    pub fn is_closed(&self, rollback: Nanos) -> bool {
        self.terms.numbers.is_none_or(|(_, set_ns)| set_ns <= rollback.0)
    }

    /// The text that the reference data keeps with the session.
    pub(crate) fn text(&self) -> String {
        serde_json::to_string(&self.terms).expect("it is only text and numbers")
    }
}

impl VenueState {
    /// Copies the state. Until the venue is founded, symbols have the names of `configured`.
    #[must_use]
    pub fn of(machine: &Sessioned<Book>, configured: &[SymbolSpec]) -> Self {
        let reference_data = machine.reference_data();
        let book = machine.machine();
        let summaries = (0..).map_while(|nth| book.symbol_summary(nth));
        let symbols = summaries
            .filter_map(|it| Some((it.symbol, (book.symbol_settings(it.symbol)?, it.orders))));
        let accounts = (0..).map_while(|nth| book.account_controls(nth));
        let configured = configured.iter().filter(|_| reference_data.settings().is_none());
        let sessions = machine.sessions().iter().filter(|it| it.is_negotiated());
        let mut venue = Self {
            revised_at: (reference_data.audit(reference_data.revision().saturating_sub(1)).last())
                .map_or(Nanos(0), |it| it.stamp.time),
            // A new machine assumes the newest rules, until a record sets its rules and limits.
            has_reference_data: machine.has_reference_data() && machine.regime().has_limits(),
            rules: machine.regime().logged_rules(),
            keys_in_use: sessions.clone().map(|it| it.key_id).collect(),
            session_firms: (sessions.filter(|it| it.firm != FirmId::NONE))
                .map(|it| (it.uuid, it.firm))
                .collect(),
            orders_max: machine.regime().limits.orders_max,
            symbols: symbols.collect(),
            is_unreconciled: book.ledger().is_some_and(|it| it.status().is_unreconciled),
            is_closed: book.is_closed(),
            blocked_sessions: machine.blocked_sessions().collect(),
            closed_fix: machine.closed_fix_sessions().collect(),
            scoped: book.scoped_limits().to_vec(),
            protections: ((0..).map_while(|nth| book.nth_protection(nth)))
                .map(|it| (it.account, it.of_venue))
                .collect(),
            account_limits: accounts.map(|(id, controls)| (id, controls.limits)).collect(),
            configured: configured.map(|spec| (spec.symbol, spec.name.clone())).collect(),
            ..Self::default()
        };
        let has_moved = |id: &SymbolId| machine.move_state(*id).0 != MoveState::Open;
        venue.moved = venue.symbols.keys().copied().filter(has_moved).collect();
        let is_unused = |id: &SymbolId| !book.may_have_had_orders(*id);
        venue.unused_symbols = venue.symbols.keys().copied().filter(is_unused).collect();
        let quarantines = venue.symbols.keys().map(|id| (*id, machine.quarantine(*id)));
        venue.quarantined = quarantines.filter(|(_, it)| *it != Quarantine::None).collect();
        venue.take_entries(reference_data);
        for (id, firm) in &mut venue.firms {
            (firm.controls, firm.orders) = book.firm_controls(*id);
            firm.has_own_kill_switch = book.has_own_kill_switch(*id);
        }
        for (id, session) in &mut venue.fix {
            let Some(slot) = machine.slot(&SessionUuid::of_fix(*id)) else { continue };
            // A gateway connects for a closed session only to refuse its Logon.
            session.is_connected =
                machine.sessions()[slot.0 as usize].conn.is_some() && !machine.is_fix_closed(*id);
            session.orders = book.live_orders(slot);
            session.is_controlled = book.session_controls(slot) != Controls::default();
        }
        venue
    }

    /// Refreshes this copy's reference data entries from `register`. What was copied from the book
    /// and the sessions, such as limits and order counts, is not refreshed.
    pub fn take_entries(&mut self, reference_data: &ReferenceData) {
        let ids = |table| reference_data.ids(table);
        self.revision = reference_data.revision();
        self.rows = reference_data.rows();
        self.settings = reference_data.settings();
        self.assets = (1..).map_while(|id| reference_data.asset(AssetId(id))).collect();
        self.frozen = ids(Table::Freeze).map(|id| Account(id as u32)).collect();
        self.halted_calendars = ids(Table::CalendarHalt).map(|id| CalendarId(id as u32)).collect();
        self.own_halts = ids(Table::SymbolHalt).map(|id| SymbolId(id as u32)).collect();
        let given = ids(Table::GivenReference).map(|id| SymbolId(id as u32));
        self.given_references =
            given.filter_map(|id| Some((id, reference_data.given_reference(id)?))).collect();
        self.keys = ids(Table::Key).filter_map(|id| Some((id, key(reference_data, id)?))).collect();
        self.fix = ids(Table::Fix).filter_map(|id| fix_session(reference_data, id, self)).collect();
        self.entries = ids(Table::Instrument).filter_map(|id| entry(reference_data, id)).collect();
        self.tick_tables =
            ids(Table::Ticks).filter_map(|id| Some((id, reference_data.tick_table(id)?))).collect();
        let splits_of = |symbol| (symbol, reference_data.splits(symbol).collect());
        self.splits = reference_data.split_symbols().map(splits_of).collect();
        self.calendars = ids(Table::Calendar).map(|id| calendar(reference_data, id)).collect();
        self.firms = ids(Table::Firm).filter_map(|id| firm(reference_data, id, self)).collect();
        self.index_names();
    }

    /// The ids of the enabled FIX sessions for which no operator has confirmed the last rollback.
    pub(crate) fn unconfirmed_fix_sessions(&self) -> impl Iterator<Item = u64> {
        let is_unconfirmed = |id: &u64, since: &Nanos| {
            let session = self.fix.get(id);
            session.is_some_and(|it| it.terms.definition.disabled.is_none() && it.is_closed(*since))
        };
        self.closed_fix.iter().filter(move |(id, since)| is_unconfirmed(id, since)).map(|it| *it.0)
    }

    pub(crate) fn asset(&self, id: AssetId) -> Option<Asset> {
        self.assets.get(usize::from(id.0).checked_sub(1)?).copied()
    }

    /// Replaces a symbol's settings by newer ones.
    pub fn take_symbol(&mut self, symbol: SymbolId, settings: SymbolSettings) {
        self.symbols.entry(symbol).or_insert((settings, 0)).0 = settings;
    }

    pub(crate) fn index_names(&mut self) {
        let ids: BTreeSet<_> = self.entries.keys().chain(self.configured.keys()).collect();
        let mut found = BTreeMap::new();
        for (name, id) in ids.into_iter().filter_map(|id| Some((self.name(*id)?, *id))) {
            // A name that the configuration gives to several symbols finds none of them.
            found.entry(name.to_owned()).and_modify(|it| *it = None).or_insert(Some(id));
        }
        self.by_name = found.into_iter().filter_map(|(name, id)| Some((name, id?))).collect();
    }

    /// A symbol's name, if it has one.
    #[must_use]
    pub fn name(&self, symbol: SymbolId) -> Option<&str> {
        let name = self.entries.get(&symbol).map(|entry| &entry.name);
        name.or_else(|| self.configured.get(&symbol))
            .map(String::as_str)
            .filter(|it| !it.is_empty())
    }

    /// A symbol's name, or else its id.
    #[must_use]
    pub fn label(&self, symbol: SymbolId) -> String {
        self.name(symbol).map_or_else(|| symbol.to_string(), String::from)
    }

    pub(crate) fn named(&self, name: &str) -> Option<SymbolId> {
        self.by_name.get(name).copied()
    }

    /// The symbol that a word means: a name, an id, `name:NAME` or `id:ID`. An id need not be
    /// defined.
    ///
    /// # Errors
    /// If the word is none of these, or is the name of one symbol and the id of another.
    pub fn symbol(&self, word: &str) -> Result<SymbolId, Problem> {
        Self::resolve(word, |name| self.named(name), |id| self.symbols.contains_key(&id))
    }

    /// As [`Self::symbol`], but looks names and ids up with the given functions.
    ///
    /// # Errors
    /// As for [`Self::symbol`].
    pub fn resolve(
        word: &str,
        by_name: impl Fn(&str) -> Option<SymbolId>,
        is_defined: impl Fn(SymbolId) -> bool,
    ) -> Result<SymbolId, Problem> {
        let id = |text: &str| text.parse().ok().filter(|id| *id != u32::MAX).map(SymbolId);
        // A code such as 00005 is no id: another instrument may be named 0005.
        match (by_name(word), id(word).filter(|id| id.to_string() == word)) {
            (Some(named), Some(other)) if named != other && is_defined(other) => {
                let detail = format!(
                    "{word:?} is ambiguous: it is the name of symbol {named} and the id of another. \
                     Write name:{word} or id:{word}."
                );
                Err(Problem::conflict("ambiguous", detail))
            }
            (named, numbered) => named
                .or(numbered)
                .or_else(|| id(word.strip_prefix("id:")?))
                .or_else(|| by_name(word.strip_prefix("name:")?))
                .ok_or_else(|| Self::unknown_symbol(word)),
        }
    }

    /// The refusal of a word that means no symbol.
    #[must_use]
    pub fn unknown_symbol(word: &str) -> Problem {
        unknown("instrument", word, "venue instrument show")
    }

    /// A symbol's settings, if it is defined.
    #[must_use]
    pub fn symbol_settings(&self, symbol: SymbolId) -> Option<&SymbolSettings> {
        self.symbols.get(&symbol).map(|(settings, _)| settings)
    }

    /// An instrument's splits, oldest first.
    #[must_use]
    pub fn splits(&self, symbol: SymbolId) -> &[SplitEntry] {
        self.splits.get(&symbol).map_or(&[], Vec::as_slice)
    }

    #[must_use]
    pub fn listing(&self, symbol: SymbolId) -> Listing {
        self.entries.get(&symbol).map_or(Listing::Listed, |entry| entry.listing)
    }

    /// True for a delisted instrument that has given its place in the book to a new one. The
    /// reference data keeps only its name.
    #[must_use]
    pub fn is_former(&self, symbol: SymbolId) -> bool {
        self.listing(symbol) == Listing::Delisted && !self.symbols.contains_key(&symbol)
    }

    /// Parses `word` as a session's UUID. `None` unless that is a FIX session of the reference
    /// data, or a session to which a valid key is tied.
    #[must_use]
    pub fn expected_session(&self, word: &str) -> Option<SessionUuid> {
        let uuid = *parse_sessions(&[word.into()]).ok()?.first()?;
        let is_fix = uuid.fix_id().is_some_and(|id| self.fix.contains_key(&id));
        (is_fix || self.valid_keys().any(|it| it.key.sessions.contains(&uuid))).then_some(uuid)
    }

    /// True if a symbol is listed, and trades in this cluster.
    pub(crate) fn follows_transitions(&self, symbol: SymbolId) -> bool {
        self.listing(symbol) == Listing::Listed && !self.moved.contains(&symbol)
    }

    /// The calendar that a symbol follows.
    #[must_use]
    pub fn calendar_of(&self, symbol: SymbolId) -> Option<&Calendar> {
        self.calendars.get(&self.calendar_id(symbol)).map(|(calendar, _)| calendar)
    }

    /// The calendar with this name.
    #[must_use]
    pub fn calendar(&self, name: &str) -> Option<&Calendar> {
        self.calendars.get(&self.calendar_named(name)?).map(|(calendar, _)| calendar)
    }

    pub(crate) fn calendar_id(&self, symbol: SymbolId) -> CalendarId {
        let own = self.entries.get(&symbol).map(|entry| entry.calendar);
        own.unwrap_or(self.settings.unwrap_or_default().calendar)
    }

    /// A symbol's reference data entry; if it has none, one with its current name, calendar and
    /// listing.
    pub(crate) fn entry(&self, symbol: SymbolId) -> Entry {
        let name = self.name(symbol).unwrap_or_default().into();
        Entry { name, calendar: self.calendar_id(symbol), listing: self.listing(symbol) }
    }

    /// A calendar's name; empty for none.
    pub(crate) fn calendar_name(&self, calendar: CalendarId) -> &str {
        self.calendars.get(&calendar).and_then(|(it, _)| it.name.as_deref()).unwrap_or_default()
    }

    pub(crate) fn calendar_named(&self, name: &str) -> Option<CalendarId> {
        let mut calendars = self.calendars.iter();
        calendars.find(|(_, (it, _))| it.name.as_deref() == Some(name)).map(|(id, _)| *id)
    }

    #[must_use]
    pub fn firm_name(&self, firm: FirmId) -> Option<&str> {
        self.firms.get(&firm).map(|firm| firm.name.as_str())
    }

    /// True for a firm that was removed.
    #[must_use]
    pub fn has_left(&self, firm: FirmId) -> bool {
        self.firms.get(&firm).is_some_and(|firm| firm.has_left)
    }

    /// Replaces a firm's limits and switches by newer ones.
    pub fn take_controls(&mut self, firm: FirmId, controls: Controls) {
        self.firms.entry(firm).and_modify(|it| it.controls = controls);
    }

    /// The firm with this name.
    ///
    /// # Errors
    /// If there is none.
    pub fn firm(&self, name: &str) -> Result<FirmId, Problem> {
        let found = self.firms.iter().find(|(_, firm)| firm.name == name);
        found.map(|(id, _)| *id).ok_or_else(|| unknown("firm", name, "venue firm show"))
    }

    /// The FIX session with this name, and its id.
    ///
    /// # Errors
    /// If there is none.
    pub fn fix_session(&self, name: &str) -> Result<(u64, &FixInForce), Problem> {
        let found =
            self.fix.iter().find(|(_, it)| it.terms.definition.name.as_deref() == Some(name));
        found.map(|(id, it)| (*id, it)).ok_or_else(|| unknown("FIX session", name, "fix sessions"))
    }

    /// A FIX session's definition, with the name that its firm has now.
    #[must_use]
    pub fn fix_definition(&self, session: &FixInForce) -> FixSession {
        let firm = self.firm_name(session.firm).map(String::from);
        FixSession { firm, ..session.terms.definition.clone() }
    }

    /// The keys that are not revoked.
    pub fn valid_keys(&self) -> impl Iterator<Item = &ClientKey> {
        self.keys.values().filter(|key| !key.is_revoked)
    }

    #[must_use]
    pub fn requires_keys(&self) -> bool {
        self.settings.is_some_and(|settings| settings.requires_keys)
    }
}

/// The error for an unknown name. It suggests the command `gavel VERB`, which lists the known ones.
pub(crate) fn unknown(kind: &str, name: &str, verb: &str) -> Problem {
    Problem::not_found(format!("There is no {kind} {name:?}. `gavel {verb}` lists them."))
}

fn entry(reference_data: &ReferenceData, id: u64) -> Option<(SymbolId, Entry)> {
    let symbol = SymbolId(id as u32);
    let stored = reference_data.instrument(symbol)?;
    let listing = match stored.listing {
        gavel_types::Listing::Listed => Listing::Listed,
        gavel_types::Listing::Suspended => Listing::Suspended,
        gavel_types::Listing::Delisted => Listing::Delisted,
    };
    Some((symbol, Entry { name: stored.name.as_str().into(), calendar: stored.calendar, listing }))
}

fn calendar(reference_data: &ReferenceData, id: u64) -> (CalendarId, (Calendar, Vec<Transition>)) {
    let id = CalendarId(id as u32);
    // If this build cannot parse the calendar, its renewal fails later, and a health issue reports
    // that.
    let calendar = serde_json::from_str(&reference_data.calendar_text(id)).unwrap_or_default();
    (id, (calendar, reference_data.schedule(id).collect()))
}

/// Reads a firm from the reference data. Its controls and its order count are copied from `older`.
fn firm(
    reference_data: &ReferenceData,
    id: u64,
    older: &VenueState,
) -> Option<(FirmId, FirmInForce)> {
    let id = FirmId(id as u32);
    let stored = reference_data.firm(id)?;
    let older = older.firms.get(&id);
    let (controls, orders) = older.map(|it| (it.controls, it.orders)).unwrap_or_default();
    let mut accounts: Vec<_> = reference_data.accounts(id).collect();
    accounts.sort_unstable();
    let firm = FirmInForce {
        name: stored.name.as_str().into(),
        default_account: stored.default_account,
        stp: stored.stp,
        has_left: stored.has_left,
        accounts,
        controls,
        has_own_kill_switch: older.is_some_and(|it| it.has_own_kill_switch),
        quotas: reference_data.quotas(id),
        range: reference_data.range(id),
        fees: reference_data.fees(id),
        orders,
    };
    Some((id, firm))
}

fn key(reference_data: &ReferenceData, key_id: u64) -> Option<ClientKey> {
    let stored = reference_data.key(key_id)?;
    let text: KeyText = serde_json::from_str(&reference_data.key_text(key_id)).unwrap_or_default();
    let key = SessionKey {
        name: text.name,
        identity: Identity { key_id, role: stored.role },
        public_key: stored.public_key,
        firm: stored.firm,
        sessions: parse_sessions(&text.sessions).ok()?,
    };
    Some(ClientKey {
        key,
        firm: stored.firm,
        is_revoked: stored.is_revoked,
        is_gateway: stored.is_gateway,
        is_custodian: stored.is_custodian,
        needs_tls: stored.needs_tls,
        is_final: stored.is_final,
        origin: KeyOrigin { revision: text.at.unwrap_or(0), is_file: text.file },
        replaced: text.replaced,
    })
}

/// Reads a FIX session from the reference data. Its connection, orders and controls are as in
/// `older`.
fn fix_session(
    reference_data: &ReferenceData,
    id: u64,
    older: &VenueState,
) -> Option<(u64, FixInForce)> {
    let uuid = SessionUuid::of_fix(id);
    let older = older.fix.get(&id);
    let mut terms: FixTerms = serde_json::from_str(&reference_data.fix_text(id)).ok()?;
    let entry = reference_data.fix_session(&uuid)?;
    // The stored JSON is not rewritten when a session is disabled, so take that from the entry.
    terms.definition.disabled = entry.is_disabled.then_some(true);
    let session = FixInForce {
        terms,
        firm: entry.firm,
        is_connected: older.is_some_and(|it| it.is_connected),
        orders: older.map_or(0, |it| it.orders),
        is_controlled: older.is_some_and(|it| it.is_controlled),
    };
    Some((id, session))
}
