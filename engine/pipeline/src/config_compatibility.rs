//! Compares the configuration that a log was written under with the current one.
//!
//! Inputs -> outputs: the Plan -> a digest; an AdminStart or a snapshot header -> compatible, or
//! the keys that differ.
//! Invariants: plans that could replay one log differently have different digests. A plan that uses
//! no newer option keeps its old digest. Limits may grow between starts, and each AdminStart
//! records those in force; no other part of the digest may change.
//! Limits: [`CANDIDATES_MAX`] attempts to find the limits of a log that records only their digest.
//! Not here: what a start does about a difference (`restart`).

use alloc::string::String;
use alloc::vec::Vec;
use gavel_contract::{BookPlan, Conventions, OrderMachine, Plan};
use gavel_session::Sessioned;
use gavel_types::{
    AdminStart, Body, CommandKind, LogRecord, NamedLimit, Regime, RulesVersion, StpInstruction,
    SymbolId, VenueLimits,
};
use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};

/// The default limits. They must never change: they are part of the digest of every log that does
/// not record its limits.
const USUAL: VenueLimits = VenueLimits {
    orders_max: 1_048_576,
    levels_max: 16_384,
    sessions_max: 256,
    symbols_max: BookPlan::SYMBOLS_MAX,
    pages_max: BookPlan::PAGES_MAX,
    accounts_max: BookPlan::ACCOUNTS_MAX,
    positions_max: BookPlan::POSITIONS_MAX,
    balances_max: VenueLimits::BALANCES_MAX,
    transfer_ids_max: VenueLimits::TRANSFER_IDS_MAX,
};

/// Most candidate limits tried for a log that records only their digest; takes under a second.
const CANDIDATES_MAX: u32 = 1 << 22;

/// The digest of all configuration that affects the machine's reports. Options added after the
/// first release are included only when they differ from their defaults, so that old logs keep
/// their digest and can still be replayed.
#[must_use]
pub fn configuration(plan: &Plan) -> u64 {
    let given = Given::of(plan);
    given.digest(&first(given.limits))
}

/// The regime of a first-release log with these limits.
fn first(limits: VenueLimits) -> Regime {
    Regime { limits, rules: RulesVersion::FIRST }
}

/// The part of the configuration that affects the machine's reports.
#[derive(Clone, Debug)]
pub struct Given {
    limits: VenueLimits,
    /// The digest input for instruments and conventions: `early` for the first release's fields,
    /// `late` for those added since.
    early: Vec<u8>,
    late: Vec<u8>,
}

/// Why a log or snapshot is incompatible with this configuration or build.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Difference {
    /// The instruments or conventions differ.
    Configuration {
        /// The digest in the log.
        logged: u64,
        /// The digest of the current configuration.
        given: u64,
    },
    /// The log records only a digest of its configuration, and that digest does not match.
    Unnamed {
        /// The digest in the log.
        logged: u64,
        /// The digest of the current configuration.
        given: u64,
    },
    /// The configured limits are smaller than the log's.
    Smaller {
        /// The limits in the log.
        logged: VenueLimits,
        /// The configured limits.
        given: VenueLimits,
    },
    /// The log uses matching rules that this build does not have.
    Rules {
        /// The version of those rules.
        logged: RulesVersion,
    },
}

/// Adds an option from after the first release to the digest input, unless it has its default value
/// `usual`.
fn later(into: &mut impl FnMut(&[u8]), place: u8, symbol: SymbolId, number: u64, usual: u64) {
    if number != usual {
        into(&[place]);
        into(&symbol.0.to_le_bytes());
        into(&number.to_le_bytes());
    }
}

impl Given {
    #[must_use]
    pub fn of(plan: &Plan) -> Self {
        let mut early = Vec::new();
        let mut late = Vec::new();
        for spec in &plan.book.symbols {
            early.extend(spec.symbol.0.to_le_bytes());
            for number in [spec.tick.0, spec.price_min.0, spec.price_max.0] {
                early.extend(number.to_le_bytes());
            }
            for number in [spec.lot.0, spec.qty_max.0] {
                early.extend(number.to_le_bytes());
            }
        }
        let into = &mut |bytes: &[u8]| late.extend_from_slice(bytes);
        later(into, 5, SymbolId(0), bits(&plan.book.conventions), 0);
        for spec in &plan.book.symbols {
            later(into, 6, spec.symbol, u64::from(spec.qty_scale), 0);
            let stp = (spec.stp.code(), StpInstruction::Allow.code());
            later(into, 7, spec.symbol, u64::from(stp.0), u64::from(stp.1));
            later(into, 8, spec.symbol, spec.protection.0 as u64, 0);
        }
        let sessions_max = plan.session.sessions_max;
        let limits = VenueLimits { sessions_max, ..plan.book.limits() };
        Self { limits, early, late }
    }

    #[must_use]
    pub fn limits(&self) -> VenueLimits {
        self.limits
    }

    /// The regime for new records.
    #[must_use]
    pub fn regime(&self) -> Regime {
        Regime { limits: self.limits, rules: RulesVersion::CURRENT }
    }

    /// The digest of these instruments and conventions under the limits and rules of `regime`. The
    /// rules version is included so that a first-release build refuses a log with newer rules.
    #[must_use]
    pub fn digest(&self, regime: &Regime) -> u64 {
        let mut hash = Xxh3Default::new();
        self.digested(regime, &mut |bytes| hash.update(bytes));
        // 0 is reserved for "no digest recorded".
        hash.digest().max(1)
    }

    /// Like [`Given::digest`], but reuses a buffer, which is faster for many digests.
    fn digest_in(&self, regime: &Regime, bytes: &mut Vec<u8>) -> u64 {
        bytes.clear();
        self.digested(regime, &mut |more| bytes.extend_from_slice(more));
        xxh3_64(bytes).max(1)
    }

    /// Feeds the digest input to `bytes`.
    fn digested(&self, regime: &Regime, bytes: &mut impl FnMut(&[u8])) {
        let Regime { limits, rules } = regime;
        for number in [limits.orders_max, limits.levels_max, limits.sessions_max] {
            bytes(&number.to_le_bytes());
        }
        bytes(&self.early);
        for (place, number, usual) in [
            (1, limits.symbols_max, USUAL.symbols_max),
            (2, limits.pages_max, USUAL.pages_max),
            (3, limits.accounts_max, USUAL.accounts_max),
            (4, limits.positions_max, USUAL.positions_max),
        ] {
            later(bytes, place, SymbolId(0), u64::from(number), u64::from(usual));
        }
        bytes(&self.late);
        let usual = u64::from(RulesVersion::FIRST.0);
        later(bytes, 9, SymbolId(0), u64::from(rules.0), usual);
    }

    /// The digest of instruments and conventions alone: it is the same for all limits.
    #[must_use]
    pub fn instruments(&self) -> u64 {
        self.digest(&first(USUAL))
    }

    /// Checks an AdminStart record against the configuration; all other records pass. If the record
    /// has only a digest of its limits, the limits are recovered from the digest and set on the
    /// machine. They apply up to the first AdminStart that records limits explicitly.
    ///
    /// # Errors
    /// [`Difference`] if the record is incompatible with the configuration.
    pub fn admit<M: OrderMachine>(
        &self,
        record: &LogRecord,
        machine: &mut Sessioned<M>,
    ) -> Result<(), Difference> {
        if record.command.kind != CommandKind::AdminStart.code() {
            return Ok(());
        }
        let Ok(Body::AdminStart(start)) = record.command.parse() else { return Ok(()) };
        self.judge(start, &machine.regime().limits)?;
        if !start.regime.get().has_limits() && start.configuration != 0 {
            let limits = self.limits_of(start.configuration, &machine.regime().limits)?;
            let rules = machine.regime().rules;
            if limits != machine.regime().limits {
                let held = machine.govern(&Regime { limits, rules });
                held.expect("limits that are not above those given have room");
            }
        }
        Ok(())
    }

    fn judge(&self, start: &AdminStart, known: &VenueLimits) -> Result<(), Difference> {
        let Regime { limits, rules } = start.regime.get();
        if rules > RulesVersion::CURRENT {
            return Err(Difference::Rules { logged: rules });
        }
        if !start.regime.get().has_limits() {
            return match start.configuration {
                0 => Ok(()),
                logged => self.limits_of(logged, known).map(|_| ()),
            };
        }
        let logged = start.configuration;
        let given = self.digest(&start.regime.get());
        if logged != 0 && logged != given {
            return Err(Difference::Configuration { logged, given });
        }
        self.compare(&limits)
    }

    /// Refuses logged limits that exceed the configured ones.
    pub(crate) fn compare(&self, logged: &VenueLimits) -> Result<(), Difference> {
        if logged.fit_in(&self.limits) {
            return Ok(());
        }
        Err(Difference::Smaller { logged: *logged, given: self.limits })
    }

    /// Searches for the limits that produce the digest `logged` with the configured instruments and
    /// conventions. The candidates are `known`, every mix of configured and default limits, and the
    /// configured limits with any one of them lowered.
    pub(crate) fn limits_of(
        &self,
        logged: u64,
        known: &VenueLimits,
    ) -> Result<VenueLimits, Difference> {
        let mut bytes = Vec::new();
        let mut is_it =
            |limits: &VenueLimits| self.digest_in(&first(*limits), &mut bytes) == logged;
        let given = self.limits.named().map(|(_, value)| value);
        let usual = USUAL.named().map(|(_, value)| value);
        let mixed = (0..1_u32 << given.len()).map(|choice| {
            let pick = |at: usize| if choice >> at & 1 == 0 { given[at] } else { usual[at] };
            VenueLimits::of(core::array::from_fn(pick))
        });
        // The digest does not cover the ledger's limits, which are the last.
        let digested = self.limits.stored().len();
        let one_less = (0..digested).flat_map(|at| {
            (1..given[at].min(CANDIDATES_MAX / digested as u32)).map(move |value| {
                let mut values = given;
                values[at] = value;
                VenueLimits::of(values)
            })
        });
        let found = core::iter::once(*known).chain(mixed).chain(one_less).find(|one| is_it(one));
        let given = self.digest(&first(self.limits));
        let limits = found.ok_or(Difference::Unnamed { logged, given })?;
        self.compare(&limits).map(|()| limits)
    }
}

impl core::fmt::Display for Difference {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Configuration { logged, given } => write!(
                f,
                "was written with other instruments or conventions ({logged:016x}) than this \
                 start was given ({given:016x}): a replay could contradict reports that clients \
                 already have. Start with the previous [[symbol]] list and [conventions] \
                 section, or with an empty data directory; gavel venue instrument adds and \
                 changes instruments while the node runs"
            ),
            Self::Unnamed { logged, given } => write!(
                f,
                "was written with other instruments, conventions or limits ({logged:016x}) than \
                 this start was given ({given:016x}), by the first release, which did not record \
                 them. Start with the previous configuration. To raise limits ([book], \
                 sessions.sessions_max): start once with the previous ones, ask for a snapshot \
                 (SIGUSR1), stop, then raise them"
            ),
            Self::Smaller { logged, given } => {
                let keys = smaller(logged, given);
                write!(
                    f,
                    "was written with larger limits than this start was given: {keys}. Limits can \
                     be raised from one start to the next, not lowered: set them to at least what \
                     the log has"
                )
            }
            Self::Rules { logged } => write!(
                f,
                "was written under version {logged} of the matching rules, and this build has them \
                 up to {}. Start the build that wrote it, or a newer one",
                RulesVersion::CURRENT
            ),
        }
    }
}

/// Lists each lowered limit with its logged and its configured value.
fn smaller(logged: &VenueLimits, given: &VenueLimits) -> String {
    let pairs = logged.named().into_iter().zip(given.named());
    let lowered = pairs.filter(|((_, there), (_, here))| there > here);
    let say = |((key, there), (_, here)): (NamedLimit, NamedLimit)| {
        alloc::format!("{key} is {here} in the configuration and {there} in the log")
    };
    lowered.map(say).collect::<Vec<_>>().join(", ")
}

/// One bit for each convention that is switched on. The bit positions must never change.
pub(crate) fn bits(conventions: &Conventions) -> u64 {
    let Conventions {
        refuse_replace_to_filled,
        refuse_replace_that_trades,
        requeue_on_decrease,
        iceberg_keeps_place,
        refuse_stop_beyond_last,
        market_rest_rests,
        post_only_on_entry_only,
        surplus_before_reference,
        band_on_entry_only,
    } = *conventions;
    let places = [
        refuse_replace_to_filled,
        refuse_replace_that_trades,
        requeue_on_decrease,
        iceberg_keeps_place,
        refuse_stop_beyond_last,
        market_rest_rests,
        post_only_on_entry_only,
        surplus_before_reference,
        band_on_entry_only,
    ];
    places.iter().enumerate().fold(0, |bits, (place, is_set)| bits | u64::from(*is_set) << place)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::plan;
    use gavel_contract::SymbolSpec;
    use gavel_types::{Price, Qty};
    use std::assert_matches;

    /// A plan that uses only options of the first release.
    fn first_plan() -> Plan {
        let symbol = SymbolSpec {
            symbol: SymbolId(1),
            name: "ONE".into(),
            tick: Price(100),
            lot: Qty(1),
            price_min: Price(100),
            price_max: Price(900),
            qty_max: Qty(50),
            qty_scale: 0,
            stp: StpInstruction::Allow,
            protection: Price(0),
        };
        let mut plan = plan();
        plan.book.symbols = vec![symbol.clone(), SymbolSpec { symbol: SymbolId(2), ..symbol }];
        plan.book.symbols_max = BookPlan::SYMBOLS_MAX;
        plan.book.pages_max = BookPlan::PAGES_MAX;
        plan.book.accounts_max = BookPlan::ACCOUNTS_MAX;
        plan.book.positions_max = BookPlan::POSITIONS_MAX;
        plan
    }

    #[test]
    fn a_first_release_configuration_keeps_its_digest() {
        // The digest as the first release computes it.
        let mut hash = Xxh3Default::new();
        [16_u32, 16, 4].iter().for_each(|number| hash.update(&number.to_le_bytes()));
        for symbol in [1_u32, 2] {
            hash.update(&symbol.to_le_bytes());
            [100_i64, 100, 900].iter().for_each(|number| hash.update(&number.to_le_bytes()));
            [1_u64, 50].iter().for_each(|number| hash.update(&number.to_le_bytes()));
        }
        assert_eq!(configuration(&first_plan()), hash.digest());
    }

    #[test]
    fn every_setting_that_affects_reports_changes_the_digest() {
        type Change = fn(&mut BookPlan);
        let changes: [Change; 25] = [
            |_| {},
            |book| book.orders_max += 1,
            |book| book.levels_max += 1,
            |book| book.symbols_max += 1,
            |book| book.pages_max += 1,
            |book| book.accounts_max += 1,
            |book| book.positions_max += 1,
            |book| book.conventions.refuse_replace_to_filled = true,
            |book| book.conventions.refuse_replace_that_trades = true,
            |book| book.conventions.requeue_on_decrease = true,
            |book| book.conventions.iceberg_keeps_place = true,
            |book| book.conventions.refuse_stop_beyond_last = true,
            |book| book.conventions.market_rest_rests = true,
            |book| book.conventions.post_only_on_entry_only = true,
            |book| book.conventions.surplus_before_reference = true,
            |book| book.conventions.band_on_entry_only = true,
            |book| book.symbols[0].qty_scale = 8,
            |book| book.symbols[1].qty_scale = 8,
            |book| book.symbols[0].stp = StpInstruction::Decrement,
            |book| book.symbols[1].stp = StpInstruction::Decrement,
            |book| book.symbols[0].protection = Price(8),
            |book| book.symbols[1].protection = Price(8),
            |book| book.symbols[0].tick = Price(50),
            |book| book.symbols[0].qty_max = Qty(51),
            |book| drop(book.symbols.pop()),
        ];
        let mut digests: Vec<u64> = changes
            .iter()
            .map(|change| {
                let mut plan = first_plan();
                change(&mut plan.book);
                configuration(&plan)
            })
            .collect();
        digests.sort_unstable();
        digests.dedup();
        assert_eq!(digests.len(), changes.len(), "no two of them are the same");
    }

    fn started(plan: &Plan, rules: RulesVersion) -> AdminStart {
        let given = Given::of(plan);
        let regime = Regime { limits: given.limits(), rules };
        let configuration = given.digest(&regime);
        AdminStart { incarnation: 1, configuration, idle_expiry_ms: 0, regime: regime.stored() }
    }

    #[test]
    fn a_log_accepts_larger_limits_and_no_other_configuration_change() {
        let log = started(&first_plan(), RulesVersion::CURRENT);
        let judged = |change: fn(&mut Plan)| {
            let mut plan = first_plan();
            change(&mut plan);
            Given::of(&plan).judge(&log, &VenueLimits::default())
        };
        assert_eq!(judged(|_| {}), Ok(()));
        assert_eq!(judged(|plan| plan.book.orders_max += 1), Ok(()));
        assert_eq!(judged(|plan| plan.session.sessions_max += 1), Ok(()));
        let smaller = judged(|plan| plan.book.levels_max -= 1).unwrap_err();
        let said = "book.levels_max is 15 in the configuration and 16 in the log";
        assert!(smaller.to_string().contains(said), "{smaller}");
        let other = judged(|plan| plan.book.symbols[0].tick = Price(50)).unwrap_err();
        assert_matches!(other, Difference::Configuration { .. });
    }

    #[test]
    fn a_log_with_a_newer_rules_version_is_refused() {
        let next = RulesVersion(RulesVersion::CURRENT.0 + 1);
        let log = started(&first_plan(), next);
        let judged = Given::of(&first_plan()).judge(&log, &VenueLimits::default());
        assert_eq!(judged, Err(Difference::Rules { logged: next }));
        // The first release has no rules version, and refuses the log because the digest differs.
        let known = configuration(&first_plan());
        assert_ne!(started(&first_plan(), RulesVersion::CURRENT).configuration, known);
    }

    #[test]
    fn limits_are_recovered_from_their_digest() {
        let log = first_plan();
        let logged = configuration(&log);
        let limits = Given::of(&log).limits();
        let found = |change: fn(&mut Plan)| {
            let mut plan = first_plan();
            change(&mut plan);
            Given::of(&plan).limits_of(logged, &VenueLimits::default())
        };
        assert_eq!(found(|_| {}), Ok(limits));
        assert_eq!(found(|plan| plan.book.orders_max += 100), Ok(limits));
        // Raise several limits that had their defaults when the log was written.
        let all = |plan: &mut Plan| {
            plan.book.symbols_max += 1;
            plan.book.accounts_max += 1;
            plan.book.positions_max += 1;
        };
        assert_eq!(found(all), Ok(limits));
        let smaller = found(|plan| plan.book.accounts_max -= 1);
        assert_matches!(smaller, Err(Difference::Smaller { .. }));
    }
}
