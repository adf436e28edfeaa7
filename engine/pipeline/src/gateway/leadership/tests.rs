//! How a node that does not lead answers clients.

use super::REDIRECT_WAIT_NS;
use crate::testing::{Heard, MemberRig, orders};
use crate::{FromAuthenticator, ToAuthenticator};
use gavel_raft::limits::TERMS_PER_GENERATION;
use gavel_types::{ConnId, Index, Term, TerminationCode};
use gavel_wire::client::LastReport;
use gavel_wire::server::{Primary, TermRun};
use std::assert_matches;

const TERMINATED: Heard = Heard::Terminated(TerminationCode::ShuttingDown);

fn primary(node: u8, term: u64) -> Primary {
    Primary { address: orders(node), term: Term(term), generation: 0 }
}

fn commit(rig: &mut MemberRig) {
    rig.settle();
    let last = rig.durable().index;
    rig.commit(last.0);
    rig.settle();
}

fn establish(rig: &MemberRig, conn: ConnId) {
    rig.net.establish(conn, 0, 1, LastReport::default());
}

/// A node that leads in term 2, with one client.
fn trading() -> (MemberRig, ConnId) {
    let mut rig = MemberRig::new();
    rig.lead(2, 0);
    rig.settle();
    rig.hold_lease(3_600_000_000_000);
    let conn = rig.net.connect(0);
    rig.net.negotiate(conn, 0);
    commit(&mut rig);
    establish(&rig, conn);
    commit(&mut rig);
    assert_eq!(rig.net.heard(conn), [Heard::Negotiated, Heard::Established { next: 1 }]);
    (rig, conn)
}

fn wait(rig: &mut MemberRig) {
    rig.now.0 += REDIRECT_WAIT_NS;
    rig.settle();
}

#[test]
fn established_clients_get_the_new_leader() {
    let (mut rig, conn) = trading();
    rig.follow(3);
    rig.settle();
    assert_eq!(rig.net.heard(conn), [], "the election is not over");
    rig.hear_of(3, 2);
    rig.settle();
    let run = TermRun { term: Term(2), first_index: Index(1) };
    assert_eq!(rig.net.heard(conn), [Heard::NewLeader(primary(2, 3), vec![run])]);
    assert!(rig.net.is_finished(conn));
    assert_eq!(rig.node.gateway.connections(), 0);
}

#[test]
fn clients_are_terminated_if_an_election_takes_too_long() {
    let (mut rig, conn) = trading();
    rig.follow(3);
    rig.settle();
    wait(&mut rig);
    assert_eq!(rig.net.heard(conn), [TERMINATED]);
    let late = rig.net.connect(0);
    establish(&rig, late);
    rig.settle();
    assert_eq!(rig.net.heard(late), [TERMINATED], "it has taken too long already");
}

#[test]
fn a_connection_without_a_logon_is_terminated_and_not_redirected() {
    let (mut rig, _) = trading();
    let silent = rig.net.connect(1);
    rig.settle();
    rig.hear_of(3, 2);
    rig.settle();
    assert_eq!(rig.net.heard(silent), [TERMINATED]);
}

#[test]
fn a_reelected_leader_redirects_its_clients_to_itself() {
    let (mut rig, conn) = trading();
    rig.follow(3);
    rig.settle();
    rig.lead(4, 3);
    rig.settle();
    let heard = rig.net.heard(conn);
    assert_matches!(heard[..], [Heard::NewLeader(to, _)] if to == primary(0, 4), "{heard:?}");
}

#[test]
fn a_standby_redirects_clients() {
    let mut rig = MemberRig::new();
    let term = 2 * TERMS_PER_GENERATION + 7;
    rig.hear_of(term, 1);
    let conn = rig.net.connect(0);
    rig.settle();
    assert_eq!(rig.net.heard(conn), [], "who is it?");
    establish(&rig, conn);
    rig.settle();
    let to = Primary { generation: 2, ..primary(1, term) };
    assert_eq!(rig.net.heard(conn), [Heard::Redirected(to)]);
    assert!(rig.net.is_finished(conn));
    // A member added later has no configured address to redirect to.
    rig.hear_of(term + 1, 9);
    let conn = rig.net.connect(0);
    rig.net.negotiate(conn, 0);
    rig.settle();
    assert_eq!(rig.net.heard(conn), [TERMINATED]);
}

/// The client must sign a challenge before it can be redirected.
#[test]
fn a_standby_challenges_and_then_redirects_a_client_with_a_key() {
    let mut rig = MemberRig::guarded();
    rig.hear_of(2, 1);
    let conn = rig.net.connect(0);
    rig.settle();
    let authenticator = rig.node.handles.authenticator.as_mut().expect("keys are asked for");
    assert_eq!(authenticator.questions.pop(), Some(ToAuthenticator::Challenge { conn }));
    authenticator.answers.push(FromAuthenticator::Challenge { conn, nonce: [7; 32] });
    rig.settle();
    assert_eq!(rig.net.heard(conn), [Heard::Challenged], "no lease is needed for that");
    rig.net.negotiate(conn, 0);
    rig.settle();
    assert_eq!(rig.net.heard(conn), [Heard::Redirected(primary(1, 2))]);
}
