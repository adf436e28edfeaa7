//! The steps of CI, in their order.
//!
//! In a command, `{RELEASE}` stands for the folder of release builds, and `{GAVEL_DATA}` for that
//! of outside data.

use super::needs::{Need, QUICKFIX_DATA, RECORDED_DAY, ROOT, TEST_HOSTS, X86_64};

/// One step.
pub(super) struct Run {
    pub(super) name: &'static str,
    pub(super) work: Work,
    /// The step is skipped on a host that lacks one of these.
    pub(super) needs: &'static [Need],
    /// True if the step first waits for those in the background, whose load would disturb it.
    pub(super) is_alone: bool,
}

#[derive(Clone, Copy)]
pub(super) enum Work {
    /// `cargo xtask test --quick --build-all`, with a check of every skip.
    QuickTests,
    /// `cargo xtask test --rest --build-all`, with the same check.
    OtherTests,
    /// Counts the copies of the matching engine in the release build of `gavel`.
    EngineCopies,
    /// A command line, which must exit with status 0.
    Command(&'static str),
    /// The same, but the next steps begin at once.
    Background(&'static str),
}

/// A command line for the `gavel` program that the step `build-gavel` has built.
macro_rules! gavel {
    ($($words:expr),+) => {
        concat!("{RELEASE}/gavel ", $($words),+)
    };
}

/// The path of a trading day's orders (`script`) or expected books (`book`).
macro_rules! day_file {
    (recorded script) => {
        "{GAVEL_DATA}/data/lobster/AMZN_5.script.csv.zst"
    };
    (recorded book) => {
        "{GAVEL_DATA}/data/lobster/AMZN_2012-06-21_34200000_57600000_orderbook_5.csv.zst"
    };
    (generated script) => {
        "{RELEASE}/day/script.csv"
    };
    (generated book) => {
        "{RELEASE}/day/book.csv"
    };
}

/// A command line that replays a day, and checks every fill and every book.
macro_rules! replay {
    ($day:tt, $flags:literal) => {
        gavel!(
            "lab replay ",
            day_file!($day script),
            " --levels 5 --json --book ",
            day_file!($day book),
            " ",
            $flags
        )
    };
}

/// A command line in which third-party ITCH readers rebuild the books of the last replay's feed.
macro_rules! readers {
    ($day:tt) => {
        concat!(
            "cargo xtask itch {RELEASE}/day.itch --day ",
            day_file!($day script),
            " ",
            day_file!($day book)
        )
    };
}

/// What runs for every commit. On a slow machine, the builds and the tests alone take an hour.
pub(super) const ROUTINE: &[Run] = &[
    run("doctor", "cargo xtask doctor"),
    step("test-quick", Work::QuickTests),
    step("test", Work::OtherTests),
    run("build-gavel", "cargo build-for-ci"),
    step("engine-copies", Work::EngineCopies),
    step("docs", Work::Background("cargo xtask docs")),
    step("ansible-lint", Work::Background("cargo xtask ansible-lint")),
    step("diagrams", Work::Background("cargo xtask diagrams --check")),
    run("python", "cargo xtask python --binaries {RELEASE}"),
    // This step uses the Python environment that the one before has made.
    step("check", Work::Background("cargo xtask check")),
    // This step installs the library with which the C++ firm of the step `venue` is built.
    run("c", "cargo xtask c-test --binaries {RELEASE}"),
    run("instructions", "{RELEASE}/instructions").needs(&[X86_64]),
    run("generate-day", "python3 tools/drills/generate_day.py {RELEASE}/day --commands 50000"),
    run(
        "generated-day",
        replay!(
            generated,
            "--nodes 3 --kill-at 50 --trades-out {RELEASE}/trades.csv --itch-out {RELEASE}/day.itch"
        ),
    ),
    run("generated-itch", readers!(generated)),
    run("auction-day", "benches/auction_day.py --bin {RELEASE} {RELEASE}/auctions.itch"),
    run("auction-itch", "cargo xtask itch {RELEASE}/auctions.itch"),
    run("day-4096", replay!(recorded, "--pipeline 4096")).needs(&[RECORDED_DAY]),
    run("fix-days", "benches/fix/days.py --bin {RELEASE} --days 3").needs(&[QUICKFIX_DATA]),
    run("fix-quotes", "benches/fix/quotes.py --bin {RELEASE}").needs(&[QUICKFIX_DATA]),
    run("failover", gavel!("lab drill failover --trials 5 --json")).alone(),
    run("packet-budget", "{RELEASE}/packet_budget").needs(&[X86_64, ROOT]),
    run("venue", gavel!("lab drill venue --seconds 15 --json")),
    run("race-epoll", gavel!("lab drill race --transport epoll --races 4000")),
    run("race-io-uring", gavel!("lab drill race --transport io_uring --races 4000")),
    run("race-xdp", gavel!("lab drill race --transport xdp --races 4000")).needs(&[ROOT]),
    run("race-tls", gavel!("lab drill race --transport epoll --tls --races 4000")),
    run(
        "race-xdp-queues",
        gavel!("lab drill race --transport xdp --queues 4 --plaintext --races 4000"),
    )
    .needs(&[ROOT]),
];

/// What `--long` runs: everything that [`ROUTINE`] leaves out or runs only briefly.
pub(super) const LONG: &[Run] = &[
    run("deny", "cargo deny check bans licenses sources"),
    // Routine runs build the same tests with the whole workspace's features.
    run("test-quick-alone", "cargo xtask test --quick"),
    run("build-release", "cargo build --release --locked"),
    run("day", replay!(recorded, "")).needs(&[RECORDED_DAY]),
    run("day-killed", replay!(recorded, "--kill-at 30 --kill-at 60")).needs(&[RECORDED_DAY]),
    run(
        "day-cluster",
        replay!(
            recorded,
            "--nodes 3 --kill-at 50 --trades-out {RELEASE}/trades.csv --itch-out {RELEASE}/day.itch"
        ),
    )
    .needs(&[RECORDED_DAY]),
    run("day-itch", readers!(recorded)).needs(&[RECORDED_DAY]),
    run("feed-drill", gavel!("lab drill feed --ack local --trials 3 --json")).needs(&[ROOT]),
    run("cluster-storm", gavel!("lab drill storm --seconds 0")).needs(&[ROOT]),
    // This step installs the library with which the C++ firm of the next one is built.
    run("c-long", "cargo xtask c-test --binaries {RELEASE} --failovers 100"),
    run("venue-long", gavel!("lab drill venue --seconds 180 --seed 2 --json")),
    // Half of the races are at an idle node, and half beside busy sessions.
    run("race-epoll-long", gavel!("lab drill race --transport epoll --races 200000")),
    run("race-io-uring-long", gavel!("lab drill race --transport io_uring --races 200000")),
    run("race-xdp-long", gavel!("lab drill race --transport xdp --races 200000")).needs(&[ROOT]),
    run(
        "race-xdp-queues-long",
        gavel!("lab drill race --transport xdp --queues 4 --plaintext --races 200000"),
    )
    .needs(&[ROOT]),
    run("race-tls-long", gavel!("lab drill race --transport io_uring --tls --races 200000")),
    run("race-fix", gavel!("lab drill race --fix --races 20000")),
    run("demo-cluster", "cargo xtask demo cluster"),
    run("storm", gavel!("lab drill crash --kills 20 --over-snapshots")),
    run("demo", "cargo xtask demo --orders 20000"),
    // Each commit has seeds of its own, and the same ones on every machine.
    run("sim-nodes", "cargo xtask sim --profile node-all --from commit --seeds 10"),
    run("sim-countdown", "cargo xtask sim --countdown --from 4 --seeds 1"),
    run("sim-directory", "cargo xtask sim --profile directory-all --from commit --seeds 150"),
    run("sim-venues", "cargo xtask sim --profile venue-all --from commit --seeds 6"),
    run("sim-fix", "cargo xtask sim --profile fix-all --from commit --seeds 200"),
    run("planted-bugs", "cargo xtask sim --mutate all --seeds 300"),
    run("no-alloc", "env GAVEL_LONG=1 cargo test --release -p gavel-book --test no_alloc"),
    run("twin-books", "cargo run --release -p gavel-book --example differential"),
    // The verdicts depend on the host's speed, so this step only checks that every row runs.
    run(
        "stalls-rows",
        "cargo run --release --locked -p gavel-benches --bin stalls -- \
         --orders 100000 --books skewed --tries 1 --ignore-verdicts",
    ),
    run("fuzz-long", "cargo xtask fuzz"),
    // This step builds the programs that the next one runs.
    run("python-long", "cargo xtask python --failovers 100 --interrupts 2000"),
    run("quickfix", "unshare --net benches/fix/run.py day").needs(&[
        ROOT,
        RECORDED_DAY,
        QUICKFIX_DATA,
    ]),
    run("quickfix-days", "benches/fix/days.py --bin {RELEASE}").needs(&[QUICKFIX_DATA]),
    run(
        "asyncfix-days",
        "{RELEASE}/../python-venv/bin/python benches/fix/days.py --bin {RELEASE} --engine asyncfix",
    ),
    run("fix-crowd", "unshare --net benches/fix/run.py crowd --dir target")
        .needs(&[ROOT, QUICKFIX_DATA]),
    run("quickfix-prices", "benches/fix/prices.py --bin {RELEASE}")
        .needs(&[RECORDED_DAY, QUICKFIX_DATA]),
    run("quickfix-signed", "benches/fix/prices.py --bin {RELEASE} --signed")
        .needs(&[QUICKFIX_DATA]),
    run("peer-rafts", "cargo run --release --locked --manifest-path benches/peers/Cargo.toml"),
    run(
        "peer-books",
        "cargo run --release --locked --manifest-path benches/peers/books/Cargo.toml",
    ),
    // These steps build the profile `dist`, which packages ship.
    run("package", "cargo xtask package"),
    run("ops-test-all", "cargo xtask ops-test").needs(&[TEST_HOSTS]),
    run("server-test", "cargo xtask server-test").needs(&[X86_64, TEST_HOSTS]),
];

const fn step(name: &'static str, work: Work) -> Run {
    Run { name, work, needs: &[], is_alone: false }
}

const fn run(name: &'static str, command: &'static str) -> Run {
    step(name, Work::Command(command))
}

impl Run {
    const fn needs(self, needs: &'static [Need]) -> Self {
        Self { needs, ..self }
    }

    const fn alone(self) -> Self {
        Self { is_alone: true, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn each_step_has_its_own_name_and_one_that_reads_outside_data_may_be_skipped() {
        let mut names = BTreeSet::new();
        for run in ROUTINE.iter().chain(LONG) {
            assert!(names.insert(run.name), "{} is named twice", run.name);
            let reads = matches!(run.work, Work::Command(line) if line.contains("{GAVEL_DATA}"));
            assert!(!reads || !run.needs.is_empty(), "{} does not say what it needs", run.name);
        }
    }
}
