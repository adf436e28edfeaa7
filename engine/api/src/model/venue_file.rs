//! The venue as a document: instruments, calendars, firms, keys and limits. `gavel venue show`
//! prints it as TOML. What a request leaves out stays as it is.
//!
//! Not here: the settings of an instrument (instrument.rs), how to read a row
//! ([`crate::venue_setting_macros`]).

use super::instrument::Instrument;
use super::number_date_or_time::Scalar;
use super::risk_limits::LimitChange;
use crate::venue_setting_macros::{Kind, flag};
use std::collections::BTreeMap;

/// The values of a FIX session's `cancel_on_disconnect`, in the order of CancelOnDisconnectType.
pub const CANCEL_TYPES: [&str; 4] = ["never", "disconnect", "logout", "both"];

const KEY_ROLES: [&str; 5] = ["trade", "read", "admin", "gateway", "custodian"];

documents! {
    /// Instruments, calendars, firms, keys and limits.
    #[derive(Default)]
    #[serde(default, deny_unknown_fields)]
    pub struct VenueFile {
        /// What holds for the whole venue.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub venue: Option<VenueSettings>,
        /// Assets, by name.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub asset: Vec<Asset>,
        /// Calendars, by name.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub calendar: Vec<Calendar>,
        /// Tick tables, by name.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub tick_table: Vec<TickTable>,
        /// Instruments, by id or else by name.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub instrument: Vec<Instrument>,
        /// Firms, by name.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub firm: Vec<Firm>,
        /// Limits of accounts.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub account: Vec<AccountLimits>,
        /// Keys, by id, or else by public key or name.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub key: Vec<Key>,
        /// FIX sessions, by name.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub fix_session: Vec<FixSession>,
    }
}

entries! {
    /// What holds for the whole venue.
    VenueSettings {
        /// The calendar of new instruments that name none; empty for none.
        calendar: String,
        /// Clients must sign with a key. The venue's first key turns this on.
        requires_keys: bool,
        /// With several firms, a quota that is not set is three times the table's free entries.
        #[serde(rename = "default_shares")]
        default_quotas: bool,
        /// What the feed tells of a running auction: displayed (the default), full or off.
        imbalances: String,
        /// For how many hours after its day's close a trade can be busted, up to 168; default: 0.
        bust_hours: u32,
        /// The document may change credentials, widen rights and loosen limits. Without this, it is
        /// refused if it would.
        loosen: bool,
    }

    /// Something that accounts hold.
    Asset {
        /// At most 12 letters, digits, points, hyphens or underscores; unique whatever the case.
        name: String,
        /// The decimals of its smallest unit, up to 18. They can fall only while it is unused.
        decimals: u8,
        /// Its new name, while no instrument and no balance uses it.
        rename: String,
    }

    /// Ticks by price. A change of its rows changes every instrument that uses it.
    TickTable {
        /// At most 32 bytes, and unique.
        name: String,
        /// At most 25 rows, ascending from the price 0.
        rows: Vec<TickRow>,
        /// The change may cancel resting orders. Without this, it is refused if it would.
        cancel_orders: bool,
        /// Removes the table. Refused while an instrument uses it.
        removed: bool,
    }

    /// A row of a tick table.
    TickRow {
        /// The lowest price of the row.
        from: Scalar,
        /// The tick up to the next row.
        tick: Scalar,
    }

    /// Limits in one instrument, in all of one currency, or with neither in all. 0 removes one.
    ScopedLimit {
        /// The instrument's name or id.
        instrument: Scalar,
        /// The currency of the instruments.
        currency: String,
        /// Largest quantity of one order, in the units of `instrument`.
        qty_max: Scalar,
        /// Largest position, in the units of `instrument`.
        position_max: Scalar,
        /// Largest value of one order.
        notional_max: Scalar,
        /// Furthest price from the last trade, as a percentage such as 5%.
        collar: Scalar,
    }

    /// Trading days in a time zone. Times are local, as HH:MM or HH:MM:SS; an empty one is removed.
    Calendar {
        /// At most 32 bytes, and unique.
        name: String,
        /// A zone such as Europe/Berlin, or an offset such as +01:00; default: UTC.
        zone: String = flag("ZONE", Kind::TimeZone),
        /// Whether a trading day has the date on which it ends, not the one on which it begins.
        dated_by_end: bool = flag("BOOL", Kind::Bool),
        /// The weekdays of the trading days' dates, mon to sun; default: mon to fri.
        weekdays: Vec<String> = flag("DAY,...", Kind::List),
        /// When orders are first collected.
        pre_open: Scalar = flag("HH:MM", Kind::Text),
        /// When the opening auction begins.
        opening_auction: Scalar = flag("HH:MM", Kind::Text),
        /// When continuous trading begins; without it, when the day before ends.
        begins: Scalar = flag("HH:MM", Kind::Text),
        /// All pauses of continuous trading, each as HH:MM-HH:MM.
        breaks: Vec<String> = flag("HH:MM-HH:MM,...", Kind::List),
        /// When the closing auction begins.
        closing_auction: Scalar = flag("HH:MM", Kind::Text),
        /// When the day ends; a new calendar needs it.
        ends: Scalar = flag("HH:MM", Kind::Text),
        /// A session after `ends` that counts for the next trading day, as HH:MM-HH:MM.
        night: String = flag("HH:MM-HH:MM", Kind::Text),
        /// When the night session's opening auction begins.
        night_auction: Scalar = flag("HH:MM", Kind::Text),
        /// Whether a night session follows the last trading day before a holiday; default: true.
        night_before_holidays: bool = flag("BOOL", Kind::Bool),
        /// All dates of trading days that no night session follows.
        no_night_after: Vec<Scalar> = flag("YYYY-MM-DD,...", Kind::List),
        /// All dates (YYYY-MM-DD) that have no trading day.
        holidays: Vec<Scalar> = flag("YYYY-MM-DD,...", Kind::List),
        /// Dates that are added to the holidays.
        add_holidays: Vec<Scalar> = flag("YYYY-MM-DD,...", Kind::List),
        /// Days that end early.
        half_days: Vec<HalfDay>,
        /// Days that are added to the half days.
        add_half_days: Vec<HalfDay>,
        /// Days with hours of their own, on any weekday.
        special_days: Vec<SpecialDay>,
        /// Days that are added to the special days.
        add_special_days: Vec<SpecialDay>,
        /// The change may end a day with Day orders. Without this, it is refused if it would.
        cancel_orders: bool,
        /// The change may make an auction's trades. Without this, it is refused if it would.
        uncross: bool,
        /// The new hours also hold for a trading day that has closed.
        reopen: bool,
        /// Removes the calendar. Refused while an instrument uses it.
        removed: bool,
    }

    /// A trading day that ends early.
    HalfDay {
        /// The trading day's date.
        date: Scalar,
        /// When its closing auction begins; by default as long before the end as on other days.
        closing_auction: Scalar,
        /// When it ends.
        ends: Scalar,
    }

    /// A trading day with hours of its own. A phase that is left out is as on the usual day, if it
    /// fits: an auction keeps its length, and a break its times. An empty value removes a phase.
    SpecialDay {
        /// The trading day's date.
        date: Scalar,
        /// When orders are first collected.
        pre_open: Scalar,
        /// When the opening auction begins.
        opening_auction: Scalar,
        /// When continuous trading begins.
        begins: Scalar,
        /// Pauses of continuous trading, each as HH:MM-HH:MM.
        breaks: Vec<String>,
        /// When the closing auction begins.
        closing_auction: Scalar,
        /// When the day ends; by default as the usual day does.
        ends: Scalar,
    }

    /// A firm, which owns accounts and keys.
    Firm {
        /// At most 32 bytes, and unique.
        name: String,
        /// The firm's new name.
        rename: String,
        /// All its accounts (tag 1).
        accounts: Vec<u32>,
        /// Its range of further accounts, as FIRST-LAST, or none. `accounts` without it removes it.
        account_range: String,
        /// Accounts that it gains.
        add_accounts: Vec<u32>,
        /// Accounts that it loses.
        remove_accounts: Vec<u32>,
        /// The account of orders that name none; default: its first account. 0 refuses them.
        default_account: u32 = flag("ID", Kind::U32),
        /// Self-trade prevention between all its accounts; empty to leave it to each instrument.
        stp: String = flag("NAME", Kind::Text),
        /// Its own fee as the resting side in all funded instruments, such as 0.1%; below 0 for a
        /// rebate. none removes its three rates.
        maker_fee: Scalar = flag("PERCENT", Kind::Rate),
        /// Its own fee as an aggressor. A firm has both rates or neither.
        taker_fee: Scalar = flag("PERCENT", Kind::Rate),
        /// Its own fee in an auction; by default the taker's, and at least 0.
        auction_fee: Scalar = flag("PERCENT", Kind::Rate),
        /// The firm has left: it has no accounts and no orders, and its keys are revoked.
        removed: bool,
        /// The change may cancel the orders of lost accounts. Without this, it is refused then.
        cancel_orders: bool,
        /// The firm may gain or lose accounts that have balances. Without this, that is refused.
        with_balances: bool,
        /// Limits of all its accounts together.
        limits: LimitChange,
        /// Its limits by instrument or currency. Those of a scope that is left out stay.
        scoped_limits: Vec<ScopedLimit>,
        /// The firm's quotas of the tables that all firms use.
        #[serde(rename = "shares")]
        quotas: Quotas,
    }

    /// The most that a firm may hold of the tables that all firms use; 0 removes a quota.
    #[serde(rename = "Shares")]
    Quotas {
        /// Sessions, connected or not. FIX sessions count, and are never refused.
        sessions: u32 = flag("N", Kind::U32).named("sessions-share")
            .help("Most sessions, connected or not; 0 removes the quota"),
        /// Sessions with a connection.
        connections: u32 = flag("N", Kind::U32).named("connections-share")
            .help("Most sessions with a connection; 0 removes the quota"),
        /// Live orders.
        orders: u32 = flag("N", Kind::U32).named("orders-share")
            .help("Most live orders; 0 removes the quota"),
        /// Resting orders entered while their side's levels, or `book.pages_max`, were 3/4 used.
        levels: u32 = flag("N", Kind::U32).named("levels-share")
            .help("Most resting orders where levels or pages are crowded; 0 removes the quota"),
        /// Positions that are tracked for risk limits, of the firm and of its accounts.
        positions: u32 = flag("N", Kind::U32).named("positions-share")
            .help("Most counted positions, of the firm and of its accounts; 0 removes the quota"),
        /// Accounts that it owns.
        accounts: u32 = flag("N", Kind::U32).named("accounts-share")
            .help("Most accounts; 0 removes the quota"),
        /// Rows of the reference data that its accounts, keys and FIX sessions take.
        rows: u32 = flag("N", Kind::U32).named("rows-share")
            .help("Most rows of the reference data for its accounts, keys and \
                   FIX sessions; 0 removes the quota"),
    }

    /// The limits of one account.
    AccountLimits {
        /// The account (tag 1).
        id: u32,
        /// No money may leave the account by a withdrawal, a reservation or a transfer.
        frozen: bool,
        /// The account's limits.
        limits: LimitChange,
        /// Its limits by instrument or currency. Those of a scope that is left out stay.
        scoped_limits: Vec<ScopedLimit>,
        /// The venue's limits of its market-maker protection.
        protection: QuoteLimits,
    }

    /// How much of an account's quotes may trade within a window of time. 0 removes a limit.
    QuoteLimits {
        /// Bought plus sold, in whole units, at which the account's quotes are cancelled.
        quote_volume_max: Scalar = flag("QTY", Kind::Decimal),
        /// The difference of bought and sold, in whole units, at which they are cancelled.
        quote_net_max: Scalar = flag("QTY", Kind::Decimal),
        /// The number of fills at which they are cancelled.
        quote_fills_max: u32 = flag("N", Kind::U32),
        /// For how long a fill of a quote counts.
        quote_window_ms: u32 = flag("MS", Kind::U32),
    }

    /// A client's key.
    Key {
        /// The key's number in the log; a new key without one gets the next.
        #[schemars(range(max = u64::MAX))]
        id: u64 = flag("ID", Kind::U64),
        /// At most 32 bytes, and unique among the keys that are not revoked.
        name: String,
        /// The name of its firm; empty for none.
        firm: String = flag("NAME", Kind::Text),
        /// trade (the default), read, admin, gateway for a FIX gateway, or custodian to move money.
        role: String = flag("ROLE", Kind::OneOf(&KEY_ROLES)),
        /// 64 hex digits, as `gaveld --make-key` prints them.
        public_key: String,
        /// The only sessions that it may open; empty for any.
        sessions: Vec<String>,
        /// It may log on from another host without TLS, as on a firm's own cable.
        plaintext: bool = flag("BOOL", Kind::Bool),
        /// The key is permanently revoked, and can open no session.
        revoked: bool,
    }

    /// A FIX session. An empty text removes a value. Firm, version and comp ids never change, and
    /// an order session never becomes a drop copy.
    FixSession {
        /// At most 32 bytes, and unique; by default the SenderCompID.
        name: String,
        /// The name of its firm. Without one it has the accounts that no firm has.
        firm: String,
        /// SenderCompID (tag 49) of the firm's messages; by default the name.
        sender_comp_id: String,
        /// TargetCompID (tag 56) of the firm's messages; by default GAVEL.
        target_comp_id: String,
        /// FIX.4.4 (by default), FIX.4.2 or FIXT.1.1.
        version: String,
        /// What `gavel fix hash-password` prints. Viewers are not shown it.
        password_hash: String,
        /// The common name of its client certificate.
        certificate: String = flag("NAME", Kind::Text),
        /// When its sequence numbers begin at 1 again: a time of day as HH:MM, or logon.
        reset: Scalar = flag("HH:MM|logon", Kind::Text),
        /// The time zone of `reset`; by default UTC.
        reset_zone: String = flag("ZONE", Kind::Text),
        /// The weekdays on which `reset` applies, mon to sun; by default all.
        reset_days: Vec<String> = flag("DAY,...", Kind::List),
        /// Names that the firm may send in Account (tag 1), each with its account's number.
        accounts: BTreeMap<String, u32>,
        /// When its orders are cancelled: never (by default), disconnect, logout or both.
        cancel_on_disconnect: String = flag("WHEN", Kind::OneOf(&CANCEL_TYPES)),
        /// The time to log on again before `cancel_on_disconnect` acts (ms); by default 2,000.
        cancel_after_ms: u32 = flag("MS", Kind::U32),
        /// Makes it a drop copy of its firm: fills (with busts), or all execution reports.
        drop_copy: String = flag("WHAT", Kind::OneOf(&["fills", "all"])),
        /// The session is logged out, and cannot log on. Its resting orders stay.
        disabled: bool,
        /// Removes the session. Refused while it has resting orders.
        removed: bool,
    }
}

documents! {
    /// A calendar with what it does next.
    pub struct CalendarState {
        /// The calendar's definition.
        pub calendar: Calendar,
        /// The instruments that follow it and are not delisted.
        pub instruments: usize,
        /// The calendar's next transitions, at most 10.
        pub next: Vec<Transition>,
        /// The last transition that the log has (RFC 3339, UTC).
        pub scheduled_until: Option<String>,
    }

    /// An instant at which a calendar changes the phase of its instruments.
    #[serde(rename = "Turn")]
    pub struct Transition {
        /// RFC 3339, in UTC.
        pub time: String,
        /// The phase from then on.
        pub phase: String,
        /// The date of the trading day.
        pub day: String,
    }

    /// A firm's definition, and whether it is blocked from trading.
    pub struct FirmState {
        /// The firm's accounts and limits.
        pub firm: Firm,
        /// The firm's keys that are not revoked.
        pub keys: usize,
        /// The firm's order entry is stopped.
        pub stopped: bool,
        /// The firm's kill switch is active.
        pub killed: bool,
    }

    /// The calendars.
    pub struct Calendars {
        /// In the order in which they were added.
        pub calendars: Vec<CalendarState>,
    }

    /// The firms.
    pub struct Firms {
        /// In the order in which they were admitted.
        pub firms: Vec<FirmState>,
    }

    /// The clients' keys.
    pub struct Keys {
        /// Clients must sign with a key.
        pub requires_keys: bool,
        /// Ordered by id, with those that are revoked.
        pub keys: Vec<Key>,
        /// The venue's fingerprint, which a firm needs beside its key; null until there is one.
        pub fingerprint: Option<String>,
    }
}

/// A change of the venue's instruments, calendars, firms, keys or limits.
#[derive(Clone, Debug, PartialEq)]
pub enum VenueChange {
    /// Changes the key that has this name or id.
    Key(String, Key),
    /// Bring the venue to what the document says.
    Apply(VenueFile),
    /// As `Apply`, for one entry that must be new.
    Add(VenueFile),
    /// As `Apply`, for one entry that must exist.
    Amend(VenueFile),
    /// Change the instrument with this name or id.
    Instrument(String, Box<Instrument>),
    /// Add or change the instrument with this name or id, by quantities in smallest units.
    Definition(String, super::Definition),
    /// Split the instrument with this name or id, unless it has a split with this digest of an
    /// Idempotency-Key.
    Split(String, super::Split, Option<String>),
    /// Move the listed instruments of the calendar with this name to a phase.
    CalendarPhase(String, super::PhaseChange),
    /// Set a counted position in the instrument with this name or id.
    Position(String, super::PositionChange),
    /// Revoke the key with this name or id.
    Revoke(String),
    /// Set the sequence numbers of the FIX session with this name.
    FixNumbers(String, super::FixNumbers),
    /// Confirm the rollback for every FIX session that it has closed.
    ConfirmRollback,
    /// Compute the coming transitions and FIX resets again, from the primary's tz database.
    AdoptTzdata,
    /// Let withdrawals pass again after a restore or a rollback.
    Reconcile,
    /// Open a venue that has started closed, or a quarantined instrument.
    Open(super::Open),
}
