//! Names every field of the client's configuration and counters, and every event. It must keep
//! compiling within a major version.

use gavel_client::{Client, ClientConfig, Counters, Event};
use gavel_types::SessionUuid;
use std::io::ErrorKind;

/// Written without `..`, so that a new field breaks the build.
fn config() -> ClientConfig {
    ClientConfig {
        addrs: Vec::new(),
        session: SessionUuid([1; 16]),
        keepalive_ms: 5_000,
        resume: None,
        key: None,
        cod_type: 0,
        cod_window_ms: 0,
        acknowledged_max: 1,
        in_flight_max: 1,
        retransmit_max: 1,
        early_bytes: 1,
        answer_timeout_ms: 1,
        backoff_min_ms: 1,
        backoff_max_ms: 1,
        give_up_after_ms: 1,
    }
}

/// Written without a `_` arm, so that a new variant breaks the build.
fn name(event: &Event<'_>) -> &'static str {
    match event {
        Event::Established(_) => "established",
        Event::Report(_) => "report",
        Event::HistoryLost { from: _, until: _ } => "history lost",
        Event::RolledBack { last: _, surviving: _, lost: _, is_complete: _ } => "rolled back",
        Event::Finished { until: _ } => "finished",
        Event::Renumbered { from: _, to: _, count: _ } => "renumbered",
        Event::IntakeStopped(_) => "intake stopped",
        Event::IntakeResumed => "intake resumed",
        Event::Disconnected(_) => "disconnected",
    }
}

#[test]
fn a_program_that_names_everything_compiles() {
    let Counters {
        established: _,
        submitted: _,
        sent: _,
        delivered: _,
        duplicates: _,
        stale_terms: _,
        early_dropped: _,
        retransmit_requests: _,
        history_lost: _,
    } = Counters::default();
    assert_eq!(name(&Event::IntakeResumed), "intake resumed");
    let refused = Client::connect(config()).err().map(|error| error.kind());
    assert_eq!(refused, Some(ErrorKind::InvalidInput), "it has no address");
}

#[test]
#[expect(deprecated, reason = "the released manual shows these calls")]
fn a_program_that_sets_the_released_switches_compiles() {
    let config = ClientConfig { addrs: vec!["127.0.0.1:1".parse().unwrap()], ..config() };
    let mut client = Client::connect(config).unwrap();
    client.read_notices();
    client.use_schema_6();
    client.accept_memory();
    let _: gavel_client::ReceiveTimes = client.receive_times();
    let _: gavel_client::Settlements = client.settlements();
    assert_eq!(client.take_notice(), None);
}

#[test]
fn renamed_types_keep_their_released_names() {
    use gavel_types::{AckRule, AckRuleCode, KeyRole, Role};
    assert_eq!((AckRuleCode::Local, Role::Admin), (AckRule::Local, KeyRole::Admin));
}
