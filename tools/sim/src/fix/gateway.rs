//! A gateway's process: it passes bytes, reports and the time to production's sessions.

use super::node::Node;
use super::wire::{Socket, arriving};
use super::world::Turn;
use super::{DROP_COPY, SESSIONS};
use gavel_fix::{Config, Copier, Logon, Now, Session};
use gavel_types::{ConnId, Nanos, Random, ReportNo};

pub(super) struct Gateway {
    seats: [Seat; SESSIONS],
    /// Connections whose Logon has not been read: the session that each is for, and its bytes.
    accepted: Vec<(usize, Socket, Vec<u8>)>,
    /// Until these times the process is dead, does not run, and cannot reach the node.
    pub(super) dead_until: Nanos,
    pub(super) paused_until: Nanos,
    pub(super) cut_off_until: Nanos,
}

/// One session at one gateway.
struct Seat {
    id: usize,
    session: Session,
    socket: Option<Socket>,
    unread: Vec<u8>,
    /// The connection to the node, and the number of the next report on it.
    link: Option<(ConnId, u64)>,
    /// A drop copy's reader, and how many reports of its source it has read.
    copier: (Copier, usize),
}

impl Gateway {
    pub(super) fn new(configs: &[Config; SESSIONS]) -> Self {
        let seat = |id: usize| Seat {
            id,
            session: Session::new(configs[id].clone()),
            socket: None,
            unread: Vec::new(),
            link: None,
            copier: Default::default(),
        };
        let never = Nanos(0);
        let (seats, accepted) = (std::array::from_fn(seat), Vec::new());
        Self { seats, accepted, dead_until: never, paused_until: never, cut_off_until: never }
    }

    pub(super) fn accept(&mut self, session: usize, socket: &Socket, time: Nanos) {
        if time < self.dead_until {
            socket.borrow_mut().is_closed = true;
        } else {
            self.accepted.push((session, socket.clone(), Vec::new()));
        }
    }

    /// Breaks every connection. If the host dies too, nobody is told.
    pub(super) fn die(&mut self, is_silent: bool, node: &mut Node, random: &mut Random) {
        let sockets = self.seats.iter().filter_map(|seat| seat.socket.as_ref());
        for socket in sockets.chain(self.accepted.iter().map(|it| &it.1)) {
            socket.borrow_mut().cut(is_silent, random);
        }
        self.cut_links(is_silent, node, random);
    }

    /// Breaks the connections to the node, with some of the requests under way.
    pub(super) fn cut_links(&mut self, is_silent: bool, node: &mut Node, random: &mut Random) {
        for seat in &mut self.seats {
            let Some((conn, _)) = &mut seat.link else { continue };
            if let Some(link) = node.link(seat.id, std::mem::replace(conn, ConnId::NONE)) {
                link.requests.truncate(random.index(link.requests.len() + 1));
                link.is_closed |= !is_silent;
            }
        }
    }

    pub(super) fn session(&mut self, id: usize) -> &mut Session {
        &mut self.seats[id].session
    }

    pub(super) fn turn(&mut self, turn: &mut Turn<'_>) {
        let now = turn.now;
        if now.utc < self.dead_until.max(self.paused_until) {
            return;
        }
        for (id, socket, mut bytes) in std::mem::take(&mut self.accepted) {
            let mut wire = socket.borrow_mut();
            bytes.append(&mut wire.to_gateway);
            let seat = &mut self.seats[id];
            match Logon::read(&bytes, now) {
                _ if wire.is_closed => {}
                Ok(None) if !wire.is_dead => self.accepted.push((id, socket.clone(), bytes)),
                Ok(Some(logon)) if !seat.session.is_connected() => {
                    (seat.unread, seat.socket) =
                        (bytes.split_off(logon.bytes), Some(socket.clone()));
                    seat.copier = Default::default();
                    seat.session.set_reset_time(turn.reset_times[id]);
                    seat.session.connect(now, logon, turn.random.word());
                }
                _ => wire.is_closed = !wire.is_dead,
            }
        }
        for seat in &mut self.seats {
            if seat.socket.is_some() || seat.link.is_some() || seat.session.wants_link() {
                seat.turn(now.utc >= self.cut_off_until, turn);
            }
        }
    }
}

impl Seat {
    fn turn(&mut self, reaches_node: bool, turn: &mut Turn<'_>) {
        let now = turn.now;
        self.session.set_reset_time(turn.reset_times[self.id]);
        self.read(turn);
        self.keep_link(reaches_node, turn);
        self.take_reports(turn);
        self.session.on_timer(now);
        if self.id == DROP_COPY {
            self.copy(now, turn.node);
        }
        if let Some(link) = self.link.and_then(|(conn, _)| turn.node.link(self.id, conn)) {
            link.requests.extend(std::iter::from_fn(|| self.session.next_request()));
            link.heard = now.utc;
        }
        let Some(socket) = self.socket.clone() else { return };
        let (mut wire, mut out) = (socket.borrow_mut(), Vec::new());
        self.session.transmit(now, &mut out, turn.random.pick(&[0, 1, 2_000, 64_000]));
        if !wire.is_dead {
            wire.to_firm.append(&mut out);
        }
        if let Some(close) = self.session.closed() {
            turn.see(self.id, &format!("closed: {}", close.name()));
            wire.is_closed |= !wire.is_dead;
            self.hang_up(now);
        }
    }

    fn read(&mut self, turn: &mut Turn<'_>) {
        let Some(socket) = self.socket.clone() else { return };
        let mut wire = socket.borrow_mut();
        let waiting = wire.to_gateway.len();
        let count = if wire.is_closed { waiting } else { arriving(waiting, turn.random) };
        self.unread.extend(wire.to_gateway.drain(..count));
        self.unread.drain(..self.session.on_bytes(turn.now, &self.unread, &turn.node.instruments));
        if wire.is_closed {
            self.hang_up(turn.now);
        }
    }

    fn hang_up(&mut self, now: Now) {
        self.socket = None;
        self.session.disconnect(now);
    }

    fn keep_link(&mut self, reaches_node: bool, turn: &mut Turn<'_>) {
        if let Some((conn, _)) = self.link {
            match turn.node.link(self.id, conn).filter(|_| reaches_node) {
                Some(link) if !link.is_closed && self.session.wants_link() => return,
                Some(link) => link.is_closed = true,
                None => {}
            }
            self.link = None;
            self.session.on_link_lost(turn.now);
        } else if reaches_node
            && self.session.wants_link()
            && let Some(conn) = turn.node.establish(self.id)
        {
            let next = turn.node.reports[self.id].len() as u64 + 1;
            self.link = Some((conn, next));
            self.session.on_established(turn.now, ReportNo(next));
        }
    }

    fn take_reports(&mut self, turn: &mut Turn<'_>) {
        let Some((_, next)) = &mut self.link else { return };
        *next = self.session.take_replay().map_or(*next, |from| from.0);
        let (reports, oldest) = (&turn.node.reports[self.id], turn.node.oldest[self.id]);
        if *next < oldest {
            self.session.on_history_lost(turn.now, ReportNo(oldest));
            *next = oldest;
        }
        let waiting = &reports[*next as usize - 1..];
        for (stamp, report) in &waiting[..arriving(waiting.len(), turn.random)] {
            self.session.on_report(
                turn.now,
                ReportNo(*next),
                *stamp,
                report,
                &turn.node.instruments,
            );
            *next += 1;
        }
    }

    /// Copies the first session's reports. The cursor is how many of them were read.
    fn copy(&mut self, now: Now, node: &Node) {
        let (copier, read) = &mut self.copier;
        while let Some((stamp, report)) = node.reports[0].get(*read)
            && let Some(cursor) = self.session.copy_cursor()
        {
            *read += 1;
            let execution = copier.read(*stamp, report, &node.instruments);
            if execution.is_some() && *read as u128 > u128::from_le_bytes(cursor) {
                self.session.copy(now, (*read as u128).to_le_bytes(), execution.as_ref());
            }
        }
    }
}
