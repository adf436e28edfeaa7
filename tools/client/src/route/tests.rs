use super::*;
use gavel_types::SessionUuid;

const MS: Duration = Duration::from_millis(1);
const REFUSED: DisconnectReason = DisconnectReason::Io(ErrorKind::ConnectionRefused);
const SILENT: DisconnectReason = DisconnectReason::Io(ErrorKind::TimedOut);

fn node(n: u16) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, 1], n))
}

struct Trip {
    route: Route,
    now: Instant,
}

impl Trip {
    /// A route to nodes 1 to `count`.
    fn new(count: u16, follow: Follow) -> Self {
        let config = ClientConfig::new(node(1), SessionUuid([5; 16]));
        let config = ClientConfig { addrs: (1..=count).map(node).collect(), ..config };
        Self { route: Route::new(&config, follow), now: Instant::now() }
    }

    fn next(&mut self) -> u16 {
        self.route.next(self.now).port()
    }

    fn fail(&mut self, reason: DisconnectReason) -> Duration {
        self.route.after(&Ended { reason, served: None, away: 160 * MS }, self.now)
    }

    fn lose(&mut self, reason: DisconnectReason) -> Duration {
        let served = Some(1_000 * MS);
        self.route.after(&Ended { reason, served, away: Duration::ZERO }, self.now)
    }
}

#[test]
fn every_node_is_asked_once_before_a_pause() {
    let mut trip = Trip::new(3, Follow::Configured);
    assert_eq!(trip.next(), 1);
    assert_eq!(trip.lose(DisconnectReason::PeerClosed), Duration::ZERO);
    assert_eq!((trip.next(), trip.fail(REFUSED)), (2, Duration::ZERO));
    assert_eq!(trip.next(), 3);
    let pause = trip.fail(REFUSED);
    assert!(pause > Duration::ZERO && pause <= 2 * MS, "{pause:?}");
    for _ in 0..20 {
        let first = trip.next();
        assert_eq!(trip.fail(REFUSED), Duration::ZERO);
        let second = trip.next();
        assert_eq!(trip.fail(REFUSED), Duration::ZERO);
        let third = trip.next();
        assert_eq!(first + second + third, 6, "each once");
        let pause = trip.fail(REFUSED);
        assert!(pause <= 13 * MS, "a part of the 160 ms without a session: {pause:?}");
    }
}

#[test]
fn a_single_engine_is_retried_at_once_and_then_with_growing_backoff() {
    let mut trip = Trip::new(1, Follow::Configured);
    trip.next();
    assert_eq!(trip.lose(DisconnectReason::PeerClosed), Duration::ZERO);
    let pauses: Vec<_> = (0..10).map(|_| (trip.next(), trip.fail(REFUSED)).1).collect();
    assert!(pauses[0] <= 2 * MS && pauses[9] >= 75 * MS, "{pauses:?}");
    let fleeting = Ended { reason: REFUSED, served: Some(MS), away: Duration::ZERO };
    assert!(trip.route.after(&fleeting, trip.now) > Duration::ZERO);
}

#[test]
fn a_redirect_target_is_tried_at_once_but_not_twice() {
    let mut trip = Trip::new(3, Follow::Configured);
    assert_eq!(trip.next(), 1);
    let to = |n| DisconnectReason::Redirected(node(n));
    assert_eq!((trip.fail(to(3)), trip.next()), (Duration::ZERO, 3));
    assert_eq!((trip.fail(to(1)), trip.next()), (Duration::ZERO, 2), "1 was asked: in turn");
    assert_eq!((trip.fail(to(2)), trip.next()), (Duration::ZERO, 2), "it was just elected");
    assert!(trip.fail(to(2)) > Duration::ZERO, "everybody was asked");
    // Other nodes keep redirecting to a lost primary for a while.
    let mut trip = Trip::new(3, Follow::Configured);
    trip.next();
    trip.lose(DisconnectReason::PeerClosed);
    assert_eq!((trip.next(), trip.fail(to(1)), trip.next()), (2, Duration::ZERO, 3));
    assert!(trip.fail(to(1)) > Duration::ZERO);
    // A re-elected leader names itself.
    let mut trip = Trip::new(3, Follow::Configured);
    trip.next();
    let itself = DisconnectReason::NewLeader(node(1));
    assert_eq!((trip.lose(itself), trip.next()), (Duration::ZERO, 1));
}

#[test]
fn an_unknown_address_is_tried_only_under_follow_any() {
    let stranger = DisconnectReason::Redirected(node(9));
    let mut trip = Trip::new(2, Follow::Configured);
    assert_eq!((trip.next(), trip.fail(stranger), trip.next()), (1, Duration::ZERO, 2));
    let mut trip = Trip::new(1, Follow::Any);
    assert_eq!((trip.next(), trip.fail(stranger), trip.next()), (1, Duration::ZERO, 9));
    trip.lose(DisconnectReason::PeerClosed);
    assert_eq!(trip.next(), 1);
    let more = (10..100).map(|n| trip.fail(DisconnectReason::Redirected(node(n))));
    assert!(more.last().is_some());
    assert_eq!(trip.route.nodes.len(), NODES_MAX);
}

#[test]
fn a_host_that_timed_out_is_skipped_for_a_while() {
    let mut trip = Trip::new(3, Follow::Configured);
    assert_eq!((trip.next(), trip.route.patience()), (1, TIMEOUT));
    assert_eq!(trip.fail(SILENT), Duration::ZERO);
    for _ in 0..5 {
        assert_eq!((trip.next(), trip.fail(REFUSED)), (2, Duration::ZERO));
        assert_eq!(trip.next(), 3);
        assert!(trip.fail(DisconnectReason::Redirected(node(1))) > Duration::ZERO);
    }
    trip.now += SILENCE_FACTOR * TIMEOUT;
    let asked = [
        trip.next(),
        {
            trip.fail(REFUSED);
            trip.next()
        },
        {
            trip.fail(REFUSED);
            trip.next()
        },
    ];
    assert_eq!(asked, [1, 2, 3], "it may be back");
}

#[test]
fn a_leader_that_is_not_ready_is_asked_again_later() {
    let mut trip = Trip::new(3, Follow::Configured);
    trip.next();
    assert!(trip.fail(DisconnectReason::AlreadyEstablished) > Duration::ZERO);
    assert_eq!(trip.next(), 1);
    trip.fail(DisconnectReason::RolledBack);
    trip.route.stay();
    assert_eq!(trip.next(), 1);
}

#[test]
fn the_other_nodes_are_probed_in_turn_while_one_is_silent() {
    let mut trip = Trip::new(3, Follow::Configured);
    assert_eq!((trip.next(), trip.lose(DisconnectReason::PeerClosed), trip.next()).2, 2);
    let beside = |trip: &mut Trip| trip.route.beside().map(|addr| addr.port());
    let asked: Vec<_> = (0..4).map(|_| beside(&mut trip)).collect();
    assert_eq!(asked, [Some(1), Some(3), Some(1), Some(3)]);
    trip.route.arrive(node(3));
    assert_eq!((trip.route.address(), beside(&mut trip)), (Some(node(3)), Some(1)));
    let mut alone = Trip::new(1, Follow::Any);
    alone.next();
    assert_eq!((alone.route.has_others(), beside(&mut alone)), (false, None));
}

#[test]
fn addresses_can_be_replaced_any_number_of_times() {
    let mut trip = Trip::new(3, Follow::Configured);
    assert_eq!(trip.next(), 1);
    for port in 4..100 {
        let here = trip.route.address();
        trip.route.replace(&[node(port)]);
        assert_eq!(trip.route.address(), here);
        trip.lose(DisconnectReason::PeerClosed);
        assert_eq!(trip.next(), port);
    }
}

#[test]
fn a_sessions_id_does_not_fix_its_pauses() {
    let pauses = || {
        let mut backoff = Trip::new(1, Follow::Configured).route.backoff;
        [(); 8].map(|()| backoff.pause(None))
    };
    assert_ne!(pauses(), pauses());
}
