//! A simulated gateway process: it admits Logons, and runs production's code for each connection.

use super::binary::Binary;
use super::cluster::SharedCluster;
use super::reader::Reader;
use super::wire::{Socket, arriving};
use super::world::Turn;
use super::{DROP_COPY, SESSIONS, now_at};
use gavel_fix::driver::{Connection, Dismissal, Host, Kept, Link, Next};
use gavel_fix::drop_copy::DropCopy;
use gavel_fix::{Config, LastTrade, Logon, Now, Rollback, Session};
use gavel_types::{Nanos, Random, ReportNo};
use std::io::{self, ErrorKind};

pub(super) struct Gateway {
    number: usize,
    cluster: SharedCluster,
    configs: [Config; SESSIONS],
    seats: [Seat; SESSIONS],
    /// Connections whose Logon has not been read: the session that each is for, and its bytes.
    accepted: Vec<(usize, Socket, Vec<u8>)>,
    dead_until: Nanos,
    pub(super) paused_until: Nanos,
}

/// A gateway's state for one FIX session. At most one of the fields is set.
#[derive(Default)]
struct Seat {
    connection: Option<Connection<Binary, Firm>>,
    /// The link to the cluster while no firm is connected, and whether the firm left by a Logout.
    draining: Option<(Link<Binary>, bool)>,
    kept: Option<Box<Kept>>,
}

impl Gateway {
    pub(super) fn new(number: usize, cluster: SharedCluster, configs: [Config; SESSIONS]) -> Self {
        let (seats, accepted, dead_until, paused_until) = Default::default();
        Self { number, cluster, configs, seats, accepted, dead_until, paused_until }
    }

    pub(super) fn accept(&mut self, session: usize, socket: &Socket, time: Nanos) {
        if time < self.dead_until {
            socket.borrow_mut().is_closed = true;
        } else {
            self.accepted.push((session, socket.clone(), Vec::new()));
        }
    }

    /// Kills the gateway: its connections break and its state is lost. With `is_silent` the host
    /// dies too, so the other ends see no close.
    pub(super) fn die(&mut self, is_silent: bool, until: Nanos, random: &mut Random) {
        let sockets = self.seats.iter().flat_map(|it| &it.connection).map(|it| &it.host.socket);
        for socket in sockets.chain(self.accepted.iter().map(|it| &it.1)) {
            socket.borrow_mut().cut(is_silent, random);
        }
        self.cluster.borrow_mut().cut_lines(self.number, is_silent, random);
        (self.seats, self.accepted, self.paused_until) = Default::default();
        self.dead_until = until;
    }

    /// Simulates an operator's logout of session `id`, if its firm is connected to this gateway.
    pub(super) fn dismiss(&mut self, id: usize, how: Dismissal) {
        self.seats[id].connection.iter_mut().for_each(|it| it.host.dismissal = Some(how));
    }

    /// Opens an idle session only to renew its checkpoint. Does nothing if it is open here already.
    pub(super) fn visit(&mut self, id: usize, now: Now, random: &mut Random) {
        if let Some(mut link) = self.link(id, false, random) {
            link.session.set_rollback(Rollback::at(self.cluster.borrow().restored_at));
            link.session.visit(now);
            self.seats[id].draining = Some((link, false));
        }
    }

    /// Opens a session's link to the cluster; `None` if this gateway has one for it already.
    fn link(&mut self, id: usize, cancels: bool, random: &mut Random) -> Option<Link<Binary>> {
        let Seat { connection: None, draining: None, kept } = &mut self.seats[id] else {
            return None;
        };
        let cluster = self.cluster.clone();
        let place = (self.number, id);
        let connect = |last| Ok(Binary::new(cluster, place, cancels, last, random.split()));
        Link::new(self.configs[id].clone(), kept.take(), connect).ok()
    }

    pub(super) fn turn(&mut self, turn: &mut Turn<'_>) {
        if turn.now.utc < self.dead_until.max(self.paused_until) {
            return;
        }
        for (id, socket, mut bytes) in std::mem::take(&mut self.accepted) {
            let mut wire = socket.borrow_mut();
            bytes.append(&mut wire.to_gateway);
            match Logon::read(&bytes, turn.now) {
                _ if wire.is_closed => {}
                Ok(None) if !wire.is_dead => self.accepted.push((id, socket.clone(), bytes)),
                Ok(Some(logon)) => {
                    let is_served = self.serve(id, socket.clone(), (logon, &bytes), turn);
                    wire.is_closed = !is_served && !wire.is_dead;
                }
                _ => wire.is_closed = !wire.is_dead,
            }
        }
        self.seats.iter_mut().enumerate().for_each(|(id, seat)| seat.turn(id, turn));
        // The other gateways follow nothing, so that they take sessions over from the log alone.
        if self.number == 0 && turn.random.one_in(10) {
            self.follow(turn.random.index(SESSIONS), turn);
        }
    }

    /// Reads a page of the stored reports of a session that is not open here.
    fn follow(&mut self, id: usize, turn: &mut Turn<'_>) {
        let Seat { connection: None, draining: None, kept } = &mut self.seats[id] else { return };
        let kept = kept.get_or_insert_with(|| Box::new(Kept::new(self.configs[id].clone())));
        let node = &self.cluster.borrow().node;
        let end = node.reports[id].len() as u64 + 1;
        let from = kept.wanted(ReportNo(end));
        if kept.follow(from, &node.page(id, from, turn.random.pick(&[5, 1_000])), &node.instruments)
        {
            turn.sights().see("a gateway follows a session");
        }
    }

    /// Serves a Logon; false if the session is in use here. Only session 1 cancels on disconnect.
    fn serve(
        &mut self,
        id: usize,
        socket: Socket,
        (logon, bytes): (Logon, &[u8]),
        turn: &mut Turn<'_>,
    ) -> bool {
        let Some(link) = self.link(id, id == 1, turn.random) else { return false };
        let cluster = self.cluster.clone();
        let mut random = turn.random.split();
        let copy = (id == DROP_COPY).then(|| {
            let reader = Reader::new(cluster.clone(), self.number, random.split());
            DropCopy::new(reader, &link.session, cluster.borrow().stores.copies_all, turn.now)
        });
        let reset_time = turn.reset_times[id];
        let firm = Firm { id, socket, cluster, copy, reset_time, dismissal: None, random };
        let mut connection = Connection::new(link, firm, turn.random.pick(&[0, 0, 50]));
        let rest = &bytes[logon.bytes..];
        connection.begin(turn.now, logon, rest, turn.random.word());
        self.seats[id].connection = Some(connection);
        true
    }
}

impl Seat {
    fn turn(&mut self, id: usize, turn: &mut Turn<'_>) {
        let next = self.connection.as_mut().map(|connection| {
            connection.host.reset_time = turn.reset_times[id];
            connection.turn(turn.now)
        });
        if let Some(Next::End(end)) = next
            && let Some(connection) = self.connection.take()
        {
            turn.see(id, &format!("closed: {}", end.reason));
            let (link, firm) = connection.finish(turn.now);
            let mut wire = firm.socket.borrow_mut();
            wire.is_closed |= !wire.is_dead;
            self.draining = Some((link, end.is_logout));
        }
        if let Some((link, is_logout)) = self.draining.take_if(|(link, _)| !link.drain(turn.now)) {
            self.kept = link.close(turn.now, is_logout);
        }
    }
}

/// The simulated socket, register and schedule of one firm's connection. The socket accepts every
/// write, but a flush may block.
struct Firm {
    id: usize,
    socket: Socket,
    cluster: SharedCluster,
    copy: Option<DropCopy<Reader>>,
    reset_time: (Nanos, Nanos),
    dismissal: Option<Dismissal>,
    random: Random,
}

impl Host for Firm {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let mut wire = self.socket.borrow_mut();
        let waiting = wire.to_gateway.len().min(into.len());
        let count = if wire.is_closed { waiting } else { arriving(waiting, &mut self.random) };
        into[..count].copy_from_slice(wire.to_gateway.drain(..count).as_slice());
        if count > 0 || wire.is_closed { Ok(count) } else { Err(ErrorKind::WouldBlock.into()) }
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut wire = self.socket.borrow_mut();
        if !wire.is_dead {
            wire.to_firm.extend_from_slice(bytes);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.random.one_in(2) { Err(ErrorKind::WouldBlock.into()) } else { Ok(()) }
    }

    fn buffers_input(&self) -> bool {
        false
    }

    fn is_stopping(&self) -> bool {
        false
    }

    fn has_withdrawn_certificate(&mut self) -> bool {
        false
    }

    fn confirm_reference_data(&mut self, _: bool) -> Option<(bool, Now)> {
        Some((true, now_at(self.cluster.borrow().node.time)))
    }

    fn follow_reference_data(&mut self, _: &mut Session) -> Option<Dismissal> {
        self.dismissal.take()
    }

    fn rollback(&self) -> Rollback {
        Rollback::at(self.cluster.borrow().restored_at)
    }

    fn follow_schedule(&mut self, session: &mut Session, _: Now) {
        session.set_reset_time(self.reset_time.0);
        session.set_next_reset_time(self.reset_time.1);
    }

    fn recall(&mut self, session: &mut Session) {
        if let Some(recall) = session.wanted_recall().filter(|_| self.random.one_in(10)) {
            session.on_recalled(&self.cluster.borrow().node.recall(self.id, recall));
        }
    }

    fn look_up_prices(&mut self, session: &mut Session, now: Now) -> bool {
        let query = self.random.one_in(2).then(|| session.take_price_query(now)).flatten();
        let Some(query) = query else { return false };
        // The simulated feed's trades are not the node's.
        let node = &self.cluster.borrow().node;
        session.on_prices(now, &node.prices(&query, LastTrade::Absent), &node.instruments);
        true
    }

    fn pump_market(&mut self, session: &mut Session, now: Now) -> bool {
        let cluster = self.cluster.borrow();
        session.on_market(now, &cluster.ticker.market, &cluster.node.instruments)
    }

    fn pump_copies(&mut self, session: &mut Session, now: Now) -> bool {
        let instruments = &self.cluster.borrow().node.instruments;
        self.copy.as_mut().is_some_and(|copy| copy.pump(session, now, instruments))
    }
}
