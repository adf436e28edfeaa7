//! Connects a FIX session to the primary: the SDK's client as gavel-fix's [`BinarySession`].
//!
//! Inputs -> outputs: a session's entry in the reference data -> its settings and its [`Link`].
//! Invariants: reports leave the node only when a quorum has their record.

use crate::gateway::Gateway;
use crate::reference_data::Entry;
use gavel_api::model::FixSession;
use gavel_client::{
    Balances, Checkpoint, Client, ClientConfig, ClientError, DisconnectReason, Event, FirmOrders,
    Follow, LastReport, MassCancel, Notice, Settlements, Update,
};
use gavel_fix::driver::{self, BinarySession, Kept, Link};
use gavel_fix::{
    Config, FillsItem, FirmSelection, Instruments, Numbers, QuoteRequest, Report, Request, Service,
    Session, Version,
};
use gavel_types::{
    Account, AckRule, ClOrdId, EstablishmentRejectCode, Memo, NegotiationRejectCode, ReportNo,
    SeqNo, SessionUuid, TerminationCode,
};
use gavel_venue::fix_sessions::{CANCEL_TYPES, DEFAULT_CANCEL_AFTER_MS, RESET_AT_LOGON, comp_ids};
use std::collections::VecDeque;
use std::io;
use std::ops::Deref;
use std::time::Duration;

/// The longest wait between two polls of the node, while no firm is connected to the session.
const TICK: Duration = Duration::from_millis(50);

/// While this many fills wait for the session, no more are taken from the client.
const FILLS_MAX: usize = 1_024;

pub(crate) struct Binary<'a> {
    gateway: &'a Gateway,
    config: ClientConfig,
    pub(crate) client: Client,
    /// The version of the gateway's order ports that `client` has.
    seen: crate::gateway::SeenChanges,
    /// The client is fetching the firm's fills of the day.
    is_fetching_fills: bool,
    /// Those of them that the session has not taken.
    fills: VecDeque<FillsItem>,
}

/// Begins to connect to the primary. `kept` is the session's state from its last connection here.
/// With `is_visit` the link only renews an absent firm's checkpoint, and its loss cancels no order.
pub(crate) fn open<'a>(
    gateway: &'a Gateway,
    entry: &Entry,
    kept: Option<Box<Kept>>,
    is_visit: bool,
) -> io::Result<Link<Binary<'a>>> {
    let FixSession { cancel_on_disconnect, cancel_after_ms, .. } = &entry.terms.definition;
    let cancels = CANCEL_TYPES.iter().position(|it| Some(*it) == cancel_on_disconnect.as_deref());
    let cancels = cancels.filter(|_| !is_visit);
    let window_ms = cancels.map(|_| cancel_after_ms.unwrap_or(DEFAULT_CANCEL_AFTER_MS));
    let config = ClientConfig {
        cod_type: cancels.unwrap_or(0) as u8,
        cod_window_ms: window_ms.unwrap_or(0).into(),
        ..gateway.client_config(SessionUuid::of_fix(entry.id))
    };
    let binary = |last| {
        Ok(Binary {
            gateway,
            client: connect(&config, last)?,
            config,
            seen: Default::default(),
            is_fetching_fills: false,
            fills: VecDeque::new(),
        })
    };
    let mut link = Link::new(config_of(gateway, entry), kept, binary)?;
    configure(&mut link.session, gateway, entry);
    link.session.set_rollback(gateway.reference_data.rollback(entry.id));
    Ok(link)
}

/// Completes pending work at the node, closes the link, and returns the state for the next Logon.
pub(crate) fn finish(mut link: Link<Binary<'_>>, is_logout: bool) -> Option<Box<Kept>> {
    let gateway = link.binary.gateway;
    while link.drain(gateway.now()) && link.binary.client.wait(TICK).is_ok() {}
    link.close(gateway.now(), is_logout)
}

/// Applies the reference data's entry to the session: its settings, and any sequence numbers set
/// there.
pub(crate) fn configure(session: &mut Session, gateway: &Gateway, entry: &Entry) {
    session.configure(config_of(gateway, entry));
    if let Some((numbers, at_ns)) = entry.terms.numbers {
        let at = gavel_types::Nanos(at_ns);
        let next_in = numbers.next_in;
        let next_out = numbers.next_out;
        session.set_numbers(Numbers { at, next_in, next_out });
    }
}

/// Converts the reference data's definition of a FIX session to gavel-fix's settings.
pub(crate) fn config(definition: &FixSession) -> Config {
    let [version, sender, target] = comp_ids(definition);
    let version = Version::of(version.as_bytes()).unwrap_or(Version::Fix44);
    let accounts = definition.accounts.iter().flatten();
    let cancels = definition.cancel_on_disconnect.as_deref();
    Config {
        service: if definition.drop_copy.is_some() { Service::DropCopy } else { Service::Orders },
        firm: definition.firm.clone().filter(|it| !it.is_empty()),
        accounts: accounts.map(|(name, id)| (name.clone(), Account(*id))).collect(),
        resets_on_logon: definition.reset.as_ref().is_some_and(|it| it.0 == RESET_AT_LOGON),
        cancels_after_loss: matches!(cancels, Some("disconnect" | "both")),
        cancels_after_logout: matches!(cancels, Some("logout" | "both")),
        ..Config::new(version, sender, target)
    }
}

fn config_of(gateway: &Gateway, entry: &Entry) -> Config {
    let usual = Config {
        takes_any_account: entry.is_open,
        defined_at: gavel_types::Nanos(entry.terms.reset_since_ns),
        ..gateway.session_config(config(&entry.terms.definition))
    };
    match entry.is_open && gateway.settings.keys.open_echo {
        true => Config { service: Service::Echo, resets_on_logon: true, ..usual },
        false => usual,
    }
}

/// Why a binary session has ended, and what the operator can do about it.
pub(crate) fn explain(error: ClientError) -> String {
    use DisconnectReason::{EstablishmentRejected, NegotiationRejected};
    let ClientError::Fatal(reason) = error else { return error.to_string() };
    match reason {
        NegotiationRejected(NegotiationRejectCode::NoRoom) => {
            "the venue has no room for another session. Raise sessions.sessions_max at the nodes"
        }
        NegotiationRejected(NegotiationRejectCode::Credentials)
        | EstablishmentRejected(EstablishmentRejectCode::Credentials) => {
            "the primary refuses the gateway's credentials. A venue with keys needs `key` with \
             the role gateway, and takes only the sessions of its reference data"
        }
        EstablishmentRejected(EstablishmentRejectCode::CodTimeoutWindow) => {
            "cancel_after_ms exceeds the nodes' sessions.cod_window_max_ms"
        }
        EstablishmentRejected(EstablishmentRejectCode::KeepaliveInterval) => {
            "the nodes' bounds of the keep-alive interval must include 1,000 ms"
        }
        _ => return error.to_string(),
    }
    .into()
}

fn connect(config: &ClientConfig, last: LastReport) -> io::Result<Client> {
    let resume = (last.number.0 > 0).then_some(Checkpoint { next_seq: SeqNo(1), last });
    let mut client =
        Client::connect_following(ClientConfig { resume, ..config.clone() }, Follow::Any)?;
    client.require_ack(AckRule::Quorum);
    client.share_session();
    Ok(client)
}

fn translate(event: Event<'_>, settlements: &Settlements) -> Option<driver::Event> {
    use DisconnectReason::{AlreadyEstablished, Terminated};
    Some(match event {
        Event::Established(_) => driver::Event::Established,
        Event::Report(it) => driver::Event::Report(
            it.number,
            it.stamp,
            Report::from(&it.body).settled(settlements.of(&it)),
        ),
        Event::HistoryLost { from, until } => driver::Event::HistoryLost { from, until },
        Event::Disconnected(Terminated(TerminationCode::OperatorRequest)) => {
            driver::Event::Dismissed
        }
        Event::Disconnected(AlreadyEstablished) => driver::Event::Occupied,
        Event::Disconnected(_) => driver::Event::Disconnected,
        Event::RolledBack { .. } => driver::Event::RolledBack,
        _ => return None,
    })
}

fn translate_notice(notice: &Notice) -> driver::Event {
    let report = Report::from(&notice.body).settled(notice.settlement);
    driver::Event::Report(notice.number, notice.stamp, report)
}

impl Binary<'_> {
    /// Polls by the one call that also gives fills. The client gives a fill only when it has no
    /// other update, so none is left behind for the next ordinary poll.
    fn poll_with_fills(&mut self, sink: &mut impl FnMut(driver::Event)) -> Result<(), ClientError> {
        let settlements = self.client.settlements();
        while self.is_fetching_fills
            && self.fills.len() < FILLS_MAX
            && let Some(update) = self.client.next_update()?
        {
            match update {
                Update::Report(gavel_client::Report { sequenced: it, settlement, .. }) => {
                    let report = Report::from(&it.body).settled(*settlement);
                    sink(driver::Event::Report(it.number, it.stamp, report));
                }
                Update::Notice(notice) => sink(translate_notice(notice)),
                Update::Event(it) => translate(it, &settlements).into_iter().for_each(&mut *sink),
                Update::PastFill(fill) => self.fills.push_back(FillsItem::Fill(*fill)),
                Update::FillsEnd(end) => {
                    self.fills.push_back(FillsItem::End(end));
                    self.is_fetching_fills = false;
                }
                _ => {}
            }
        }
        Ok(())
    }
}

fn firm_orders(which: &FirmSelection) -> FirmOrders {
    let orders = FirmOrders::all(which.request_id).account(which.account.unwrap_or_default());
    let orders = which.order_id.map_or(orders, |id| orders.order(id));
    let orders = which.instrument.map_or(orders, |it| orders.instrument(&it));
    which.side.map_or(orders, |side| orders.side(side))
}

impl BinarySession for Binary<'_> {
    fn poll(&mut self, sink: &mut impl FnMut(driver::Event)) {
        self.gateway.update_client(&mut self.client, &mut self.seen);
        let settlements = self.client.settlements();
        let polled = if self.is_fetching_fills && self.fills.len() < FILLS_MAX {
            self.poll_with_fills(sink)
        } else {
            let mut sink =
                |it: Event<'_>| translate(it, &settlements).into_iter().for_each(&mut *sink);
            self.client.poll(&mut sink).map(drop)
        };
        if let Err(why) = polled {
            sink(driver::Event::Failed(explain(why)));
        }
        while let Some(it) = self.client.take_notice() {
            sink(translate_notice(&it));
        }
    }

    fn is_established(&self) -> bool {
        self.client.is_established()
    }

    fn next_report(&self) -> ReportNo {
        self.client.next_report()
    }

    fn missing(&self) -> u64 {
        self.client.missing()
    }

    fn last_report(&self) -> LastReport {
        self.client.checkpoint().last
    }

    fn replay_from(&mut self, from: ReportNo) -> bool {
        let is_taken = self.client.replay_from(from);
        if is_taken {
            self.client.flush();
        }
        is_taken
    }

    fn submit(&mut self, mut requests: impl Iterator<Item = Request>) {
        let mut has_sent = false;
        // A client that has room for a mass quote has room for any request.
        while self.client.has_room_for_mass_quote()
            && let Some(request) = requests.next()
        {
            let submitted = match request {
                Request::Memo(bytes) => self.client.submit_memo(&Memo { bytes }),
                Request::Application(message) => self.client.submit(&message),
                Request::Balances(query) => {
                    let which = Balances::of(query.request_id, query.account);
                    let which = match query.subscribes {
                        0 => which,
                        1 => which.subscribe(),
                        _ => which.unsubscribe(),
                    };
                    self.client.ask_balances(which, query.cursor)
                }
                Request::OpenOrders(which, cursor) => {
                    self.client.ask_open_orders(firm_orders(&which), cursor)
                }
                Request::FirmCancel(which) => self.client.cancel_firm_orders(firm_orders(&which)),
                Request::Limits(query) => self.client.ask_limits(query),
                Request::Quotes(QuoteRequest::MassQuote(asked, entries)) => {
                    self.client.mass_quote(asked, &entries)
                }
                Request::Quotes(QuoteRequest::Cancel(symbol)) => {
                    let all = MassCancel::all(ClOrdId(1));
                    self.client.cancel_quotes(MassCancel { symbol, ..all })
                }
                Request::Quotes(QuoteRequest::Protection(it)) => self.client.ask_protection(it),
            };
            submitted.expect("an established client with room takes every request");
            has_sent = true;
        }
        if has_sent {
            self.client.flush();
        }
    }

    fn ask_fills(&mut self) {
        // Only a client that has ended refuses, and its next poll ends the firm's connection.
        self.is_fetching_fills = self.client.ask_fills(1).is_ok();
        self.client.flush();
    }

    fn read_fills(
        &mut self,
        take: impl FnOnce(&Instruments, &mut dyn FnMut() -> Option<FillsItem>),
    ) {
        take(&self.gateway.listing.instruments(), &mut || self.fills.pop_front());
    }

    fn reconnect(&mut self, last: LastReport) -> io::Result<()> {
        self.config.addrs = self.gateway.order_ports.addresses();
        self.client = connect(&self.config, last)?;
        Ok(())
    }

    fn close(self) {
        self.client.close();
    }

    fn instruments(&self) -> impl Deref<Target = Instruments> {
        self.gateway.listing.instruments()
    }
}
