//! Sessions, members, symbols and their risk controls.

use super::risk_limits::Limits;
use super::symbol::Definition;
use super::venue_file::ScopedLimit;
use crate::lock_time_and_hash_functions::{sha256_hex, to_json};
use crate::problem_details::Problem;
use std::fmt;

documents! {
    /// What a stop of order entry, a kill switch or a mass cancel applies to.
    #[serde(tag = "scope", rename_all = "snake_case", deny_unknown_fields)]
    pub enum Scope {
        /// Every order.
        Venue {},
        /// The orders of one account.
        #[serde(alias = "account")]
        Member {
            /// The account (tag 1).
            target: std::num::NonZeroU32,
        },
        /// The orders of all accounts of a firm.
        Firm {
            /// The firm's name.
            target: String,
        },
        /// The orders of one session.
        Session {
            /// The session's slot or its UUID.
            target: Target,
        },
        /// The orders in one symbol.
        Symbol {
            /// The symbol's id or its name.
            target: Target,
        },
    }

    /// A number or a name.
    #[serde(untagged)]
    pub enum Target {
        /// An id or a slot.
        Number(u32),
        /// A name or a UUID.
        Name(String),
    }

    /// The limits of a member or a session.
    pub struct MemberLimits {
        /// The account's number or the session's UUID.
        pub member: String,
        /// Send this as If-Match to overwrite exactly these limits.
        pub version: String,
        /// The limits.
        pub limits: Limits,
        /// An account's limits by instrument or currency. `version` does not cover them.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub scoped_limits: Vec<ScopedLimit>,
        /// An account's market-maker protection. `version` does not cover it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub protection: Option<Protection>,
    }

    /// The state of an account's market-maker protection.
    pub struct Protection {
        /// The limits that the venue has set.
        pub of_venue: super::QuoteLimits,
        /// The tighter of those and the firm's own.
        pub in_force: super::QuoteLimits,
        /// The number of the latest trip; 0 if there was none.
        pub trip: u32,
        /// True until the firm resets that trip.
        pub tripped: bool,
    }

    /// A session.
    #[derive(Default)]
    pub struct Session {
        /// The session's UUID.
        pub id: String,
        /// The session's slot.
        pub slot: u32,
        /// The name of the key that opened it.
        pub name: Option<String>,
        /// trade, read or admin.
        pub role: String,
        /// The id of its connection, if it is connected.
        pub connection: Option<u64>,
        /// Live orders.
        pub orders: u32,
        /// Sequence numbers that the client has used.
        pub messages_in: u64,
        /// Reports made for it.
        pub reports_out: u64,
        /// The client asked for cancel-on-disconnect.
        pub cancel_on_disconnect: bool,
        /// The session's order entry is stopped.
        pub stopped: bool,
        /// The session's kill switch is active.
        pub killed: bool,
        /// The session's risk limits.
        pub limits: Limits,
    }

    /// A symbol.
    #[derive(Default)]
    pub struct Symbol {
        /// The symbol's id (tag 48).
        pub id: u32,
        /// The symbol's name.
        pub name: Option<String>,
        /// The symbol's trading phase.
        pub phase: String,
        /// Live orders.
        pub orders: u32,
        /// Price levels of both sides.
        pub levels: u32,
        /// The symbol's kill switch is active.
        pub killed: bool,
        /// The definition in force.
        #[serde(default)]
        pub definition: Definition,
        /// The name of its tick table. The definition's tick then divides all of the table's.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub ticks: Option<String>,
        /// The lot in the instrument's own units.
        #[serde(default)]
        pub lot_size: String,
        /// listed, suspended or delisted.
        #[serde(default)]
        pub state: String,
        /// The name of its calendar.
        pub calendar: Option<String>,
    }

    /// The symbols.
    pub struct Symbols {
        pub symbols: Vec<Symbol>,
    }

    /// The active kill switches.
    pub struct KillSwitches {
        pub kill_switches: Vec<Scope>,
        /// The firms that have turned their own kill switch on. Only they can turn it off.
        #[serde(default)]
        pub own_kill_switches: Vec<String>,
    }

    /// The accounts and sessions that have limits.
    pub struct AllLimits {
        pub members: Vec<MemberLimits>,
    }
}

/// An account that has, or had, limits or a kill switch.
#[derive(Clone, Debug)]
pub struct Member {
    /// Tag 1.
    pub account: u32,
    /// The account's kill switch is active.
    pub killed: bool,
    /// The account's risk limits.
    pub limits: Limits,
}

/// A firm whose order entry is stopped, or whose kill switch is active.
#[derive(Clone, Debug)]
pub struct BlockedFirm {
    /// The firm's name.
    pub name: String,
    /// The firm's order entry is stopped.
    pub stopped: bool,
    /// The firm's kill switch is active.
    pub killed: bool,
}

/// The tables of a venue.
#[derive(Clone, Debug, Default)]
pub struct Venue {
    /// Order entry is stopped for the whole venue.
    pub stopped: bool,
    /// The venue's kill switch is active.
    pub killed: bool,
    /// The known sessions.
    pub sessions: Vec<Session>,
    /// The accounts with risk controls.
    pub members: Vec<Member>,
    /// The accounts' limits by instrument or currency.
    pub scoped_limits: std::collections::BTreeMap<u32, Vec<ScopedLimit>>,
    /// The accounts' market-maker protections.
    pub protections: std::collections::BTreeMap<u32, Protection>,
    /// The number of live quotes and protected orders.
    pub quotes: u32,
    /// The names of the firms that have turned their own kill switch on.
    pub own_kill_switches: Vec<String>,
    /// The firms that cannot enter orders.
    pub blocked_firms: Vec<BlockedFirm>,
    /// The symbols.
    pub symbols: Vec<Symbol>,
    /// The venue has started closed, and no operator has opened it yet.
    pub closed: bool,
    /// The names of the symbols that a poison record has halted.
    pub quarantined: Vec<String>,
    /// The ids of the sessions that may not repeat the kind of a voided request.
    pub blocked_sessions: Vec<String>,
    /// The names of the symbols whose call was extended again.
    pub calls_overdue: Vec<String>,
    /// The names of the symbols whose day has ended without its auction in the last hour.
    pub auctions_dropped: Vec<String>,
    /// The names of the symbols whose price ranges have no price in common.
    pub disjoint_ranges: Vec<String>,
    /// The use of the tables that the executor keeps.
    pub tables: Vec<super::TableUse>,
    /// The use of the quotas that are set for firms.
    pub quotas: Vec<super::TableUse>,
    /// The venue has several firms, and no operator has chosen whether they have default quotas.
    pub quotas_undecided: bool,
    /// The assets' totals, and what needs an operator.
    pub ledger: super::LedgerSummary,
}

impl Venue {
    /// Finds a session by slot or UUID.
    ///
    /// # Errors
    /// 404 if there is none.
    pub fn session(&self, target: &Target) -> Result<&Session, Problem> {
        let name = target.to_string().to_ascii_lowercase();
        let slot = name.parse().ok();
        let found = self.sessions.iter().find(|each| each.id == name || Some(each.slot) == slot);
        found.ok_or_else(|| {
            Problem::not_found(format!(
                "There is no session {name:?}. `gavel venue sessions` lists them."
            ))
        })
    }

    /// The limits of an account, by number, or of a session, by UUID.
    ///
    /// # Errors
    /// 404 if `member` is neither.
    pub fn limits(&self, member: &str) -> Result<(Scope, MemberLimits), Problem> {
        if let Ok(target) = member.parse::<std::num::NonZeroU32>() {
            let found = self.members.iter().find(|each| each.account == target.get());
            let limits = found.map(|member| member.limits.clone()).unwrap_or_default();
            return Ok((Scope::Member { target }, self.account_limits(target.get(), limits)));
        }
        let found = self.sessions.iter().find(|each| each.id.eq_ignore_ascii_case(member));
        let Session { id, limits, .. } = found.cloned().ok_or_else(|| {
            Problem::not_found(format!(
                "{member:?} is neither an account number nor a session's UUID."
            ))
        })?;
        Ok((Scope::Session { target: Target::Name(id.clone()) }, MemberLimits::new(id, limits)))
    }

    /// These limits of an account, together with its scoped ones and its protection.
    #[must_use]
    pub fn account_limits(&self, account: u32, limits: Limits) -> MemberLimits {
        let scoped_limits = self.scoped_limits.get(&account).cloned().unwrap_or_default();
        let protection = self.protections.get(&account).cloned();
        MemberLimits { scoped_limits, protection, ..MemberLimits::new(account.to_string(), limits) }
    }

    /// The names of the halted symbols. A suspended one is halted on purpose, and left out.
    #[must_use]
    pub fn halted(&self) -> Vec<String> {
        let halted = self.symbols.iter().filter(|it| it.phase == "halt" && it.state == "listed");
        halted.map(|symbol| symbol.name.clone().unwrap_or_else(|| symbol.id.to_string())).collect()
    }

    /// The active kill switches.
    #[must_use]
    pub fn kill_switches(&self) -> Vec<Scope> {
        let mut active = Vec::from_iter(self.killed.then_some(Scope::Venue {}));
        for symbol in self.symbols.iter().filter(|symbol| symbol.killed) {
            let target = symbol.name.clone().map_or(Target::Number(symbol.id), Target::Name);
            active.push(Scope::Symbol { target });
        }
        for firm in self.blocked_firms.iter().filter(|firm| firm.killed) {
            active.push(Scope::Firm { target: firm.name.clone() });
        }
        for member in self.members.iter().filter(|member| member.killed) {
            active.extend(member.account.try_into().map(|target| Scope::Member { target }));
        }
        for session in self.sessions.iter().filter(|session| session.killed) {
            active.push(Scope::Session { target: Target::Name(session.id.clone()) });
        }
        active
    }
}

impl MemberLimits {
    /// The limits with their version.
    #[must_use]
    pub fn new(member: String, limits: Limits) -> Self {
        let mut version = sha256_hex(&to_json(&limits));
        version.truncate(16);
        Self { member, version, limits, scoped_limits: Vec::new(), protection: None }
    }
}

impl Scope {
    /// The value of the field `scope`.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Venue {} => "venue",
            Self::Member { .. } => "member",
            Self::Firm { .. } => "firm",
            Self::Session { .. } => "session",
            Self::Symbol { .. } => "symbol",
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Venue {} => f.write_str("the venue"),
            Self::Member { target } => write!(f, "account {target}"),
            Self::Firm { target } => write!(f, "firm {target}"),
            Self::Session { target } => write!(f, "session {target}"),
            Self::Symbol { target } => write!(f, "instrument {target}"),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Name(name) => name.fmt(f),
        }
    }
}
