//! What the operators do. A *situation* is a series of steps after which the venue trades again.
//!
//! A command may have these placeholders. All but the times keep their value through a situation.
//!
//! | placeholder | stands for |
//! |---|---|
//! | `{symbol}`, `{name}` | the id and the name of an instrument without a calendar |
//! | `{funded}`, `{unfunded}` | the plain ids of two such instruments, with and without assets |
//! | `{directory}` | the directory's address |
//! | `{low}`, `{middle}`, `{high}`, `{qty}` | prices and a quantity among those of its orders |
//! | `{firm}`, `{account}`, `{session}` | a firm, its account and its binary session |
//! | `{n}`, `{key}` | a number and a public key that were not used before |
//! | `{+N}` | the time of day in N seconds |
//! | `{today}`, `{soon}` | the date, and an instant that has passed after [`Linger`] |
//! | `{node}`, `{peers}`, `{orders}` | the id and the addresses of the chosen node |
//! | `{mark}` | the record that [`Mark`] has noted |
//! | `{spare}` | the flags with the addresses of node 4 |

use Step::{
    Bust, BustFunded, Change, EndSpare, Erase, Freeze, Kill, KillAll, KillGateway, Linger, Mark,
    Next, OfferRules, Pay, Recover, Rehearse, RestartProgram, Reverse, Rot, Run, ScheduleReset,
    Shows, Start, StartSpare, Stop, Trade, Try, WithdrawFrozen,
};
use gavel_types::TransferKind::{self, Complete, Deposit, Move, Release, Reserve, Withdraw};

/// A situation's name and its steps.
pub(super) type Situation = (&'static str, &'static [Step]);

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    /// A change of the venue. It is repeated until it is accepted, or is in the audit trail.
    Change(&'static str),
    /// A command that is repeated until it succeeds.
    Run(&'static str),
    /// A command whose output must have the second text. It is repeated until it does.
    Shows(&'static str, &'static str),
    /// A command that may be refused, such as the disconnection of a session that is away.
    Try(&'static str),
    /// Busts any trade of the day that the clearing job knows.
    Bust,
    BustFunded,
    /// The custodian makes a transfer by `gavel ledger`, and repeats a recent one.
    Pay(TransferKind),
    /// The custodian books a returned deposit, and looks it up.
    Reverse,
    /// The custodian tries a withdrawal from `{account}`, which must be refused as frozen.
    WithdrawFrozen,
    /// Schedules a reset of this FIX session within two seconds, and tells its firm.
    ScheduleReset(&'static str),
    /// Runs a program of the firm that lists and cancels all its orders from a new session.
    RestartProgram,
    /// Lets the firms trade for two seconds.
    Linger,
    /// SIGKILL for the chosen node, which is the primary more often than not.
    Kill,
    KillAll,
    /// SIGTERM for the chosen node.
    Stop,
    /// Starts the chosen node, which is down.
    Start,
    /// SIGSTOP for the chosen node, and SIGCONT within a second.
    Freeze,
    /// Kills the chosen node, and starts it with an empty data directory.
    Erase,
    /// SIGKILL for the chosen node's FIX gateway.
    KillGateway,
    /// Flips a bit in the last chunk of trades that the chosen node has written, if there is one.
    Rot,
    /// Tries a backup of the chosen node as a rehearsal. All nodes are down.
    Rehearse,
    /// Starts all that is down, and waits until every node is ready, votes and has its history.
    Recover,
    /// Chooses the next node.
    Next,
    /// Lets each node offer the newest matching rules from its next start, as a new build does.
    OfferRules,
    /// Starts node 4, which is no member yet.
    StartSpare,
    /// Stops node 4, and removes its data directory.
    EndSpare,
    /// In a rollback: notes the last committed record, once the archive has it.
    Mark,
    /// In a rollback: the firms make the trades that will be lost, and the judge compares.
    Trade,
}

/// The situation for which the venue begins under older matching rules. It runs first and once,
/// because some changes and the rollbacks need the newest.
pub(super) const UPGRADE: &str = "upgrade";

/// The situation for which a second cluster and a directory run.
pub(super) const MOVE: &str = "move";

/// Gives every instrument its usual product.
pub(super) const PRODUCTS: Step =
    Change("venue apply products.toml --cancel-orders --with-balances --loosen");

#[rustfmt::skip]
pub(super) const CHANGES: &[Situation] = &[
    ("auction", &[
        Change("venue phase {symbol} opening-auction"),
        Change("venue phase {symbol} continuous"),
        Bust,
    ]),
    ("halt", &[Change("venue phase {symbol} halt"), Change("venue phase {symbol} continuous")]),
    ("calendar-halt", &[
        Change("venue phase --calendar quick halt"),
        Shows("venue instrument show DAY --json", r#""phase":"halt""#),
        Shows("data phases archive", ",phase,DAY,3,Halt,"),
        Shows("venue phase --calendar quick scheduled --dry-run", ": 1 (DAY)."),
        Change("venue phase --calendar quick scheduled --auction"),
        Change("venue phase --calendar quick scheduled"),
        Shows("venue phase DAY scheduled --dry-run --json", r#""changed":false"#),
        Change("venue phase {symbol} halt"),
        Change("venue phase {symbol} scheduled"),
    ]),
    ("close", &[
        Change("venue phase {symbol} closing-auction"),
        Change("venue phase {symbol} closed"),
        Change("venue phase {symbol} pre-open --reference {middle}"),
        Change("venue phase {symbol} continuous"),
    ]),
    ("day", &[Change(
        "venue calendar set quick --opening-auction {+1} --begins {+2} --closing-auction {+7} \
         --ends {+8} --reopen --cancel-orders --uncross",
    )]),
    ("reference-prices", &[
        Change("venue apply prices.csv --column name=Code --column reference=Close"),
        Change("venue instrument change {symbol} --reference {middle}"),
        Bust,
    ]),
    ("special-day", &[
        Change(
            "venue calendar set quick --special-days {today}={+1}-{+3} --reopen --cancel-orders \
             --uncross",
        ),
        Linger,
        Change("venue calendar set quick --special-days= --reopen --cancel-orders --uncross"),
    ]),
    ("night", &[
        Change(
            "venue calendar set nights --weekdays mon,tue,wed,thu,fri,sat,sun --begins {+60} \
             --ends {+1} --night-auction {+2} --night {+3}-{+4} --reopen",
        ),
        Change("venue instrument change DAY --calendar nights --cancel-orders --uncross"),
        Linger,
        Linger,
        Change(
            "venue calendar set nights --night-before-holidays false --no-night-after {today} \
             --reopen --cancel-orders --uncross",
        ),
        Change("venue instrument change DAY --calendar quick --cancel-orders --uncross"),
        Change("venue calendar remove nights"),
    ]),
    ("suspension", &[
        Change("venue instrument suspend {symbol}"),
        Change("venue instrument resume {symbol} --uncross --cancel-orders"),
    ]),
    ("frozen-auction", &[
        Change("venue phase {symbol} opening-auction"),
        Change("venue instrument suspend {symbol}"),
        Change("venue instrument resume {symbol} --auction --cancel-orders"),
        Change("venue instrument suspend {symbol}"),
        Change("venue instrument resume {symbol} --uncross --cancel-orders"),
    ]),
    ("delisting", &[
        Change("venue instrument delist {symbol} --cancel-orders"),
        Change("venue instrument resume {symbol}"),
    ]),
    ("rename", &[
        Change("venue instrument change {symbol} --name NEW{n}"),
        Change("venue instrument change {symbol} --name {name}"),
    ]),
    ("tick", &[
        Change("venue instrument change {symbol} --tick 0.05 --cancel-orders"),
        Change("venue apply products.toml --cancel-orders --loosen"),
    ]),
    ("tick-table", &[
        PRODUCTS,
        Change("venue instrument change {symbol} --ticks rts11-6 --cancel-orders"),
        Change("venue instrument change {symbol} --ticks near-zero --cancel-orders"),
        Change("venue apply table.toml --cancel-orders"),
        PRODUCTS,
    ]),
    ("sign", &[
        Change("venue instrument change POWER --price-min 0 --cancel-orders"),
        Change("venue instrument change POWER --price-min 0.01 --cancel-orders"),
        Bust,
        PRODUCTS,
    ]),
    ("contract", &[
        Change("venue instrument change {symbol} --qty-min {qty} --value-min 0.2"),
        Change(
            "venue instrument change id:{unfunded} --multiplier 25 --currency USD --cancel-orders",
        ),
        Bust,
        PRODUCTS,
    ]),
    ("expiry", &[
        Change("venue instrument change {symbol} --expires {soon}"),
        Linger,
        Change("venue instrument change {symbol} --expires none"),
        Change("venue instrument resume {symbol}"),
    ]),
    ("split", &[
        Change("venue instrument split id:{unfunded} 3:2 --cancel-orders --idempotency-key {key}"),
        Shows(
            "venue instrument split id:{unfunded} 3:2 --idempotency-key {key} --dry-run",
            "was split 3:2 under this key",
        ),
        Bust,
        Change("venue instrument split id:{unfunded} 2:3 --cancel-orders"),
    ]),
    ("scale", &[
        Change("venue instrument change COIN --qty-scale 4 --lot 0.0001 --cancel-orders"),
        Change("venue instrument change COIN --qty-scale 3 --lot 0.001 --cancel-orders"),
    ]),
    ("listing", &[
        Change("venue instrument add X{n} --tick 0.01"),
        Change("venue instrument delist X{n}"),
    ]),
    ("calendar", &[
        Change("venue calendar set spare --ends 17:30 --add-holidays 2030-01-01"),
        Change("venue calendar set spare --dated-by-end --holidays-file holidays.csv"),
        Change("venue calendar adopt-tzdata"),
        Change("venue calendar remove spare"),
    ]),
    ("bands", &[
        Change("venue bands {symbol} --low {low} --high {high} --dynamic 0.03 --cancel-orders"),
        Change("venue bands {symbol} --low none --high none --dynamic 0"),
    ]),
    ("volatility", &[
        Change(
            "venue bands {symbol} --dynamic 0.02% --static 0.05 --extension 0.04 --action auction \
             --call-seconds 1 --auction-price-rule surplus --random-end-seconds 1",
        ),
        Linger,
        Bust,
        Change("venue bands {symbol} --auction-price-rule reference --random-end-seconds 0"),
        Change("venue bands {symbol} --dynamic 0 --static 0 --extension 0 --action reject"),
    ]),
    ("limits", &[
        Change("venue limits --firm {firm} --orders-max 10 --position-max 200"),
        Change("venue limits --firm {firm} --orders-max 0 --position-max 0"),
    ]),
    ("scoped-limits", &[
        Change("venue limits {account} --instrument {symbol} --qty-max {qty} --position-max 900"),
        Change("venue limits --firm {firm} --currency EUR --notional-max 0.3"),
        Change("venue limits --firm {firm} --collar 0.05%"),
        Change("venue set-position {symbol} -900 --account {account}"),
        Change("venue set-position {symbol} {qty} --firm {firm}"),
        Change("venue limits {account} --instrument {symbol} --qty-max 0 --position-max 0"),
        Change("venue limits --firm {firm} --currency EUR --notional-max 0"),
        Change("venue limits --firm {firm} --collar 0%"),
    ]),
    ("shares", &[Change("venue firm default-shares off"), Change("venue firm default-shares on")]),
    ("self-trade", &[
        Change("venue firm change {firm} --stp decrement"),
        Change("venue firm change {firm} --stp="),
    ]),
    ("stop-orders", &[Change("venue stop-orders"), Change("venue start-orders")]),
    ("kill-switch", &[
        Change("venue kill-switch on --firm {firm}"),
        Change("venue kill-switch off --firm {firm}"),
        Change("venue kill-switch on --symbol {symbol}"),
        Change("venue kill-switch off --symbol {symbol}"),
    ]),
    ("mass-cancel", &[Change("venue mass-cancel --symbol {symbol}")]),
    ("bust", &[Bust, Bust]),
    ("rates", &[
        PRODUCTS,
        Change("venue instrument change id:{funded} --maker-fee 1.5% --taker-fee -0.3333333%"),
        BustFunded,
        PRODUCTS,
    ]),
    ("firm-rates", &[
        Change("venue firm change {firm} --maker-fee -0.5% --taker-fee 0.7777777%"),
        Change("venue phase id:{funded} opening-auction"),
        Change("venue phase id:{funded} continuous"),
        Change("venue firm change {firm} --maker-fee none"),
        BustFunded,
    ]),
    ("assets", &[
        PRODUCTS,
        Change("ledger asset add A{n} --decimals 3"),
        Change("ledger asset change A{n} --rename B{n} --decimals 2"),
        Change("ledger asset change USD --decimals 9"),
        Change("ledger asset change WASTE --decimals 2"),
        BustFunded,
        PRODUCTS,
    ]),
    ("corrections", &[
        Change("ledger freeze {account}"),
        WithdrawFrozen,
        Reverse,
        Change("ledger unfreeze {account}"),
        Pay(Deposit),
    ]),
    ("payments", &[Pay(Deposit), Pay(Move), Pay(Reserve), Pay(Release), BustFunded]),
    ("disconnect", &[
        Try("venue disconnect {session}"),
        Try("fix disconnect {firm}-fix"),
        Try("fix disconnect {firm}-copy"),
    ]),
    ("disable", &[
        Change("fix change {firm}-fix --disable"),
        Change("fix change {firm}-fix --enable"),
    ]),
    ("fix-reset", &[ScheduleReset("{firm}-fix"), ScheduleReset("{firm}-copy"), Bust]),
    ("lost-session", &[RestartProgram]),
    ("new-firm", &[
        Change("venue firm admit guest{n} --accounts 900{n}"),
        Change("venue key add guest{n} --firm guest{n} --public-key {key}"),
        Change("fix add guest{n} --firm guest{n} --certificate guest{n}"),
        Change("fix set-numbers guest{n} --next-in 5 --next-out 7"),
        Change("fix remove guest{n}"),
        Change("venue key revoke guest{n}"),
        Change("venue firm remove guest{n} --cancel-orders"),
    ]),
    ("imbalances", &[
        Change("feed imbalances displayed"),
        Change("venue phase {symbol} opening-auction"),
        Change("feed imbalances off"),
        Change("feed imbalances full"),
        Change("venue phase {symbol} continuous"),
    ]),
    ("feed-session", &[Change("feed next-session")]),
    (MOVE, &[
        // The clusters must agree in their firms, and the neighbour has the ranges from the start.
        PRODUCTS,
        Run("directory symbols move {unfunded} neighbour --endpoints {directory}"),
        Run("directory symbols move {unfunded} home --endpoints {directory}"),
    ]),
];

#[rustfmt::skip]
pub(super) const FAULTS: &[Situation] = &[
    ("crash", &[Kill, Recover]),
    ("payout", &[Pay(Reserve), Pay(Withdraw), Kill, Pay(Complete), Recover]),
    ("dead-host", &[KillGateway, Kill, Recover]),
    ("dead-gateways", &[KillGateway, Next, KillGateway, Recover]),
    ("power-cut", &[KillAll, Recover]),
    ("freeze", &[Freeze, Recover]),
    ("rolling-restart", &[Stop, Recover, Next, Stop, Recover, Next, Stop, Recover]),
    (UPGRADE, &[
        OfferRules,
        Stop, Recover, Next, Stop, Recover, Next, Stop, Recover,
        Run("cluster upgrade ."),
        Recover,
    ]),
    ("transfer", &[Run("cluster transfer"), Recover]),
    ("takeover", &[Next, Try("cluster takeover --admin ./node-{node}"), Recover]),
    ("drain", &[
        Run("cluster drain --admin ./node-{node}"),
        Run("cluster drain --undo --admin ./node-{node}"),
        Recover,
    ]),
    ("rule", &[Run("cluster rule held"), Run("cluster transfer"), Run("cluster rule quorum")]),
    ("learner", &[Run("cluster demote . {node}"), Run("cluster promote . {node}"), Recover]),
    ("backup", &[
        Run("node config reload --admin ./node-{node}"),
        Run("node take-snapshot --admin ./node-{node}"),
        Run("node take-backup --admin ./node-{node}"),
        Run("cluster verify"),
    ]),
    ("rot", &[
        Run("node take-snapshot --admin ./node-{node}"),
        Rot,
        Run("cluster verify"),
        Recover,
    ]),
    // A running venue would continue the archive before the copy could.
    ("rehearsal", &[KillAll, Rehearse, Recover]),
    ("new-disks", &[Erase, Recover, Next, Erase, Recover, Next, Erase, Recover]),
    ("replace", &[
        StartSpare,
        Run("cluster replace . {node} 4 {spare}"),
        // Node 4 must not go on leading: the firms and the erased node do not know its addresses.
        Run("cluster drain --admin ./node-4"),
        Erase,
        Run("cluster replace . 4 {node} --address {peers} --orders {orders}"),
        EndSpare,
        Recover,
    ]),
    ("rejoin", &[
        Run("cluster remove . {node}"),
        Erase,
        Run("cluster add . {node} --address {peers} --orders {orders}"),
        Recover,
    ]),
];

/// Situations that lose committed records. Each runs once, by itself, after a quiet point.
#[rustfmt::skip]
pub(super) const ROLLBACKS: &[Situation] = &[
    ("restore", &[
        Run("node take-snapshot --admin ./node-{node}"),
        Run("data backup node-{node} backup-{n}"),
        Trade,
        KillAll, SET_ASIDE, Next, SET_ASIDE, Next, SET_ASIDE, Next,
        Run("data restore backup-{n} node-{node} --as-venue --open"),
        Recover,
    ]),
    ("restore-archive", &[
        Mark,
        Trade,
        KillAll, SET_ASIDE, Next, SET_ASIDE, Next, SET_ASIDE, Next,
        Run("data restore archive node-{node} --until {mark} --as-venue"),
        Recover,
    ]),
    ("alone", &[
        Stop,
        Trade,
        Next, Kill, SET_ASIDE, Next, Kill, SET_ASIDE, Next,
        Run("cluster alone node-{node} --name private --open"),
        Recover,
    ]),
    ("switch-site", &[
        Run("cluster demote . {node}"),
        // This read waits until the node has the record that makes it a learner.
        Run("venue show --admin ./node-{node}"),
        Stop,
        Trade,
        Next, Kill, SET_ASIDE, Next, Kill, SET_ASIDE, Next,
        Run("cluster switch-site node-{node} --name private"),
        Start,
        Next, Start, Run("cluster add . {node} --address {peers} --orders {orders}"),
        Next, Start, Run("cluster add . {node} --address {peers} --orders {orders}"),
        Recover,
    ]),
];

const SET_ASIDE: Step = Run("data set-aside node-{node}");

pub(super) fn all() -> impl Iterator<Item = &'static Situation> {
    CHANGES.iter().chain(FAULTS).chain(ROLLBACKS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drill::venue::custody;

    /// The verbs that change a venue and that no situation uses, each with the reason.
    const UNUSED: &[(&str, &str)] = &[
        ("venue key change", "its right to plain text counts only beyond loopback"),
        ("data archive prune", "the judge compares the whole archive's trades"),
        ("data void", "it needs a bug in the build; the tests of poison records plant some"),
        ("fix confirm-rollback", "the FIX firms confirm each rollback themselves"),
        ("venue open", "it follows every rollback"),
        ("ledger batch", "it follows every rollback"),
        ("ledger reconcile", "it follows every rollback"),
    ];

    /// The page is generated from the command line's definition. A verb that has `--dry-run`
    /// changes something.
    #[test]
    fn every_verb_that_changes_the_venue_is_used_or_listed_with_a_reason() {
        let page = include_str!("../../../../../docs/reference/commands.md");
        let is_used = |verb: &str| {
            all().flat_map(|it| it.1).any(|step| match step {
                Change(words) | Run(words) | Try(words) => {
                    format!("{words} ").starts_with(&format!("{verb} "))
                }
                Bust => verb == "venue bust",
                Reverse => verb == "ledger reverse",
                Pay(kind) => verb == format!("ledger {}", custody::verb(*kind)),
                _ => false,
            })
        };
        let mut verbs = Vec::new();
        for row in page.lines().filter_map(|line| line.strip_prefix("| `gavel ")) {
            let verb = row.split(['`', '<', '[']).next().unwrap().trim();
            let is_listed = UNUSED.iter().any(|(unused, _)| *unused == verb);
            if is_listed || row.contains("`--dry-run`") {
                assert_ne!(is_used(verb), is_listed, "use `{verb}` in a situation, or list it");
                verbs.push(verb);
            }
        }
        assert!(verbs.contains(&"venue apply"), "the page has another form");
        for (verb, _) in UNUSED {
            assert!(verbs.contains(verb), "there is no verb `{verb}`");
        }
    }
}
