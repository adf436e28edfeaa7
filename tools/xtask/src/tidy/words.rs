//! Words that must not stand in the code.
//!
//! Inputs -> outputs: Rust files, file names -> findings.
//! Invariants: comments and quotes are never taken for code.

use super::{File, Finding, Tree};
use crate::source::{Source, Token};

/// Macros that mean unfinished work.
const MACROS: &[(&str, &str)] = &[
    ("todo", "finish it, or leave it out"),
    ("unimplemented", "finish it, or leave it out"),
    ("dbg", "take it out"),
];

/// Markers of unfinished work in comments. Split up, so that a search does not find this list.
const MARKS: &[&str] = &[concat!("TO", "DO"), concat!("FIX", "ME"), concat!("XX", "X")];

/// Parts of names that say nothing.
const HOLLOW_PARTS: &[&str] = &["mgr", "util", "utils", "common", "helper", "helpers"];

/// Names of modules and types that say nothing when they stand alone.
const HOLLOW_NAMES: &[&str] = &["data", "info"];

/// Keywords that are followed by the name of a new item.
const NAMING: &[&str] = &["fn", "struct", "enum", "union", "trait", "mod", "type"];

/// Files and folders that may put a thread to sleep, each with its reason.
const SLEEPERS: &[(&str, &str)] = &[
    (
        "engine/api/src/failover_client.rs",
        "a node does not announce that it has become the primary",
    ),
    ("tools/command/src/pause.rs", "the pause of a driver that polls; its head says where and why"),
    (
        "engine/io/src/file_store.rs",
        "a bound on speed, if the operator set one; nothing to wait on",
    ),
    (
        "engine/io/tests/transports/conformance.rs",
        "real time between a real socket's events is what is tested",
    ),
    ("engine/node/src/venue/table_reads.rs", "the period at which the status's tables are read"),
    ("tuning/src/measure/probe.rs", "a sleep and an idle connection are what it measures"),
    ("tools/xtask/src/hosts/mod.rs", "the interval at which a condition on a host is polled"),
    ("tools/client/src/client/event_loop.rs", "the pause between two attempts to connect"),
    ("tools/directory-client/src/", "the pause between two attempts to connect"),
    ("tools/fix-gateway/src/", "the periods of its housekeeping, and pauses between two requests"),
    ("tools/load/src/drive.rs", "an open loop waits for the time of its next message"),
    ("tools/load/src/recovery.rs", "the time from one storm of subscribers to the next"),
    ("engine/io/src/peers/connector/", "timers for dialling, handshakes and name lookups"),
    ("engine/io/src/storage/", "pacing, and a retry while the disk is full or a file is in use"),
    ("engine/io/src/xdp/client_table.rs", "a retry while the interface's queue is full"),
    ("engine/io/src/xdp/loader.rs", "retries while the kernel frees a queue, or a link returns"),
    (
        "engine/io/src/xdp/socket_setup.rs",
        "the hot thread wakes no other when its resets have left",
    ),
    (
        "engine/node/src/poll_with_deadline.rs",
        "hot threads wake no other thread, so their results are polled",
    ),
    ("engine/node/src/observe/", "the period of the diagnosis, and polls of another process"),
    ("engine/node/src/cluster/", "the replicator wakes no other thread, so its results are polled"),
    ("engine/node/src/feed/line_status.rs", "polls the links: a node may open no netlink socket"),
    (
        "engine/node/src/venue/fetch_history_from_peers.rs",
        "a bound on speed, and polls of the shadow's state",
    ),
    ("engine/node/src/venue/archive_stop.rs", "the period at which the archives are compared"),
    (
        "engine/node/src/cluster/identity_exchange.rs",
        "the pause between two requests to the other members",
    ),
    ("engine/node/src/venue/history_from_archive.rs", "polls how far the archive reaches"),
    ("engine/node/src/poison/", "the periods at which the executor is watched"),
    (
        "engine/node/src/void_poison_record/startup.rs",
        "polls a file and the peers for an operator's decision",
    ),
    ("engine/node/src/admin/await_completion.rs", "polls the status of a member"),
    ("engine/node/src/cluster/staleness.rs", "polls the status of another process"),
    ("engine/node/src/run/", "idle strategies, and the period of a lease's renewal"),
    ("engine/node/tests/system/admin/mod.rs", "the pause between two polls of the admin API"),
    ("engine/node/tests/system/support/mod.rs", "the pause between two polls of a real node"),
];

/// Checks all files.
pub(super) fn check(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in tree.files() {
        check_file_name(file, &mut findings);
    }
    for file in tree.rust_files() {
        let source = file.source();
        let tokens = source.tokens();
        let is_test_file = tree.is_test_file(file);
        for (at, token) in tokens.iter().enumerate() {
            let is_test = is_test_file || source.in_test(token.line);
            if let Some((what, mend)) = banned(file, &tokens[at..], is_test) {
                findings.push(Finding::new("words", &file.path, token.line, what, mend));
            }
            check_name(file, &tokens[at..], &mut findings);
        }
        check_marks(file, source, &mut findings);
    }
    findings
}

/// What is wrong with the code that begins at the first of `tokens`, and how to fix it.
fn banned(file: &File, tokens: &[Token<'_>], is_test: bool) -> Option<(String, &'static str)> {
    let text = |ahead: usize| tokens.get(ahead).map_or("", |token| token.text);
    let may_sleep = || SLEEPERS.iter().any(|(path, _)| file.path.starts_with(path));
    match [0, 1, 2, 3].map(text) {
        [".", "unwrap", "(", ")"] if !is_test => {
            let mend = "use expect with the invariant as its text, or return the fault";
            Some(("unwrap outside tests".into(), mend))
        }
        ["thread", ":", ":", "sleep"] | ["park_timeout", ..] if !may_sleep() => {
            let mend = "wait for the event itself; or list the file in \
                        tools/xtask/src/tidy/words.rs with its reason";
            Some(("a thread sleeps".into(), mend))
        }
        ["#", "[", "ignore", _] => {
            let mend = "let it run, or say SKIPPED at run time with the reason";
            Some(("a test that does not run".into(), mend))
        }
        // `a != b` also has a `!` after a name, but is not a macro call.
        [name, "!", next, _] if next != "=" => {
            let (_, mend) = MACROS.iter().find(|(unfinished, _)| *unfinished == name)?;
            Some((format!("the macro {name}"), *mend))
        }
        _ => None,
    }
}

/// Paths exempt from the naming rule, because they implement other libraries' traits.
const FOREIGN: &[&str] =
    &["benches/peers/", "engine/directory-server/src/http", "engine/directory-server/src/grpc.rs"];

fn check_name(file: &File, tokens: &[Token<'_>], findings: &mut Vec<Finding>) {
    let [keyword, Token { text: name, .. }, ..] = *tokens else { return };
    if !NAMING.contains(&keyword.text) || FOREIGN.iter().any(|it| file.path.starts_with(it)) {
        return;
    }
    let starts = name.chars().next().is_some_and(|c| c.is_alphabetic() || c == '_');
    let is_option = keyword.text == "fn" && HOLLOW_NAMES.contains(&name);
    if let Some((what, mend)) = (starts && !is_option).then(|| objection(name)).flatten() {
        findings.push(Finding::new("names", &file.path, keyword.line, what, mend));
    }
}

fn check_file_name(file: &File, findings: &mut Vec<Finding>) {
    let is_code = [".rs", ".py", ".sh"].iter().any(|suffix| file.path.ends_with(suffix));
    let path = file.path.strip_suffix("/mod.rs").unwrap_or(&file.path);
    let name = path.rsplit('/').next().unwrap_or(path);
    let stem = name.split('.').next().unwrap_or(name);
    if let Some((what, mend)) = is_code.then(|| objection(stem)).flatten() {
        findings.push(Finding::new("names", &file.path, 0, what, mend));
    }
}

/// What is wrong with a name, and how to fix it.
fn objection(name: &str) -> Option<(String, &'static str)> {
    if name.starts_with("get_") {
        return Some((format!("{name} begins with get_"), "name it after what it returns"));
    }
    let parts = parts(name);
    let hollow = parts.iter().any(|part| HOLLOW_PARTS.contains(&part.as_str()))
        || (parts.len() == 1 && HOLLOW_NAMES.contains(&parts[0].as_str()));
    hollow.then(|| (format!("{name} says nothing"), "name it after what it holds or does"))
}

/// Splits a snake_case or CamelCase name into lower-case words.
fn parts(name: &str) -> Vec<String> {
    let mut parts = vec![String::new()];
    let mut before = '_';
    for c in name.chars() {
        if c == '_' || c == '-' || (c.is_uppercase() && before.is_lowercase()) {
            parts.push(String::new());
        }
        if c != '_' && c != '-' {
            let last = parts.last_mut().expect("there is always a last part");
            last.extend(c.to_lowercase());
        }
        before = c;
    }
    parts.retain(|part| !part.is_empty());
    parts
}

fn check_marks(file: &File, source: &Source, findings: &mut Vec<Finding>) {
    for (i, line) in source.comments.lines().enumerate() {
        let words = line.split(|c: char| !c.is_alphanumeric());
        if let Some(mark) = MARKS.iter().find(|mark| words.clone().any(|word| word == **mark)) {
            let what = format!("unfinished work: {mark}");
            let mend = "finish it; what will be done later belongs in an issue";
            findings.push(Finding::new("words", &file.path, i + 1, what, mend));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::assert_one;
    use super::*;

    fn findings(text: &str) -> Vec<Finding> {
        check(&Tree::of(&[("a/src/x.rs", text)]))
    }

    #[track_caller]
    fn found(text: &str, rule: &str, line: usize) {
        assert_one(&findings(text), rule, "a/src/x.rs", line);
    }

    #[track_caller]
    fn clean(text: &str) {
        let findings = findings(text);
        assert!(findings.is_empty(), "{findings:#?}");
    }

    #[test]
    fn unfinished_macros_are_found() {
        for (name, _) in MACROS {
            found(&format!("fn f() {{\n    {name}!()\n}}\n"), "words", 2);
        }
        clean("// todo!() is not used\nlet a = \"dbg!\"; let b = todo != c;\n");
    }

    #[test]
    fn unwrap_is_found_outside_tests_only() {
        found("fn f() {\n    g()\n        .unwrap();\n}\n", "words", 3);
        clean("fn f() {\n    g().unwrap_or(1);\n}\n");
        clean("#[cfg(test)]\nmod tests {\n    fn f() { g().unwrap() }\n}\n");
        let tests = Tree::of(&[("a/tests/x.rs", "fn f() { g().unwrap() }\n")]);
        assert!(check(&tests).is_empty());
    }

    #[test]
    fn sleeping_threads_are_found_in_tests_too() {
        found("fn f() { std::thread::sleep(d); }\n", "words", 1);
        found("#[cfg(test)]\nmod tests {\n    fn f() { thread::sleep(d) }\n}\n", "words", 3);
        found("fn f() { park_timeout(d) }\n", "words", 1);
        clean("fn f() { thread::park() }\n");
    }

    #[test]
    fn tests_that_do_not_run_are_found() {
        found(&format!("#[test]\n#[{}]\nfn f() {{}}\n", "ignore = \"slow\""), "words", 2);
    }

    #[test]
    fn meaningless_names_are_found() {
        for name in ["fn get_price", "mod util", "struct OrderMgr", "trait CommonThing", "mod data"]
        {
            found(&format!("\n{name} {{}}\n"), "names", 2);
        }
        clean(
            "fn get() {}\nstruct SegmentInfo {}\nfn commonly() {}\nfn data() {}\nmod database {}\n",
        );
        let asked_for = [("benches/peers/src/x.rs", "//! A.\nfn get_log_state() {}\n")];
        assert!(check(&Tree::of(&asked_for)).is_empty(), "another library's trait says so");
        for path in ["a/src/helpers.rs", "a/tests/common/mod.rs", "a/tests/info.py"] {
            let text = "//! A.\n";
            assert_one(&check(&Tree::of(&[(path, text)])), "names", path, 0);
        }
    }

    #[test]
    fn marks_of_unfinished_work_are_found_in_comments() {
        for mark in MARKS {
            found(&format!("fn f() {{}}\n// {mark}: later\n"), "words", 2);
        }
        clean("// the FIXMEN sang\n");
    }
}
