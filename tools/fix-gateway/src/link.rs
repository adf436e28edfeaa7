//! Joins a FIX session to its binary session at the primary.
//!
//! Inputs -> outputs: the client's events -> calls of the session; its requests -> the client.
//! Invariants: reports leave the node only when a quorum has their record. The session learns of
//! every new connection before it submits anything on it.

use crate::gateway::Gateway;
use crate::register::Entry;
use crate::sessions::Kept;
use gavel_api::model::FixSession;
use gavel_client::{
    Checkpoint, Client, ClientConfig, ClientError, DisconnectReason, Event, LastReport,
};
use gavel_fix::{Config, Now, Numbers, Report, Request, Service, Session, Version};
use gavel_types::{
    Account, AckRule, EstablishmentRejectCode, Memo, NegotiationRejectCode, ReportNo, SeqNo,
    SessionUuid, Stamp, TerminationCode,
};
use gavel_venue::fix::{CANCEL_TYPES, DEFAULT_CANCEL_AFTER_MS, RESET_AT_LOGON, comp_ids};
use std::time::Duration;

/// The longest wait of a session that has no firm's connection to serve.
const TICK: Duration = Duration::from_millis(50);

pub(crate) struct Link<'a> {
    gateway: &'a Gateway,
    client_config: ClientConfig,
    pub(crate) client: Client,
    pub(crate) session: Session,
    /// The report from which the session wants to read, until the client can go there.
    replay: Option<ReportNo>,
    heard: Vec<(ReportNo, Heard)>,
    /// An operator has ended the binary connection.
    pub(crate) is_dismissed: bool,
    /// A binary connection has begun. The firm's credentials may have been withdrawn before it.
    pub(crate) is_new: bool,
    /// The primary has last answered that another gateway has the session.
    pub(crate) is_elsewhere: bool,
    /// Why the binary session cannot go on.
    pub(crate) fault: Option<String>,
}

enum Heard {
    Report(Stamp, Report),
    /// The node has lost the reports up to this number.
    Lost(ReportNo),
}

/// The settings of gavel-fix for a definition.
pub(crate) fn config(definition: &FixSession) -> Config {
    let [version, sender, target] = comp_ids(definition);
    let version = Version::of(version.as_bytes()).unwrap_or(Version::Fix44);
    let accounts = definition.accounts.iter().flatten();
    let cancels = definition.cancel_on_disconnect.as_deref();
    Config {
        service: if definition.drop_copy.is_some() { Service::DropCopy } else { Service::Orders },
        accounts: accounts.map(|(name, id)| (name.clone(), Account(*id))).collect(),
        resets_on_logon: definition.reset.as_ref().is_some_and(|it| it.0 == RESET_AT_LOGON),
        cancels_after_loss: matches!(cancels, Some("disconnect" | "both")),
        cancels_after_logout: matches!(cancels, Some("logout" | "both")),
        ..Config::new(version, sender, target)
    }
}

fn config_of(gateway: &Gateway, entry: &Entry) -> Config {
    let usual = Config { takes_any_account: entry.is_open, ..config(&entry.terms.definition) };
    match entry.is_open && gateway.settings.keys.open_echo {
        true => Config { service: Service::Echo, resets_on_logon: true, ..usual },
        false => usual,
    }
}

/// Why a binary session has ended, with the cure.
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
             the role gateway, and takes only the sessions of its register"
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

fn connect(config: &ClientConfig, last: Option<LastReport>) -> std::io::Result<Client> {
    let last = last.filter(|last| last.number.0 > 0);
    let resume = last.map(|last| Checkpoint { next_seq: SeqNo(1), last });
    let mut client = Client::connect(ClientConfig { resume, ..config.clone() })?;
    client.require_ack(AckRule::Quorum);
    client.read_notices();
    client.share_session();
    Ok(client)
}

impl<'a> Link<'a> {
    /// Begins to connect. `kept` is the session's state from its last connection here. Only the end
    /// of a firm's own connection cancels orders, never that of a visit.
    pub(crate) fn new(
        gateway: &'a Gateway,
        entry: &Entry,
        kept: Option<Box<Kept>>,
        is_visit: bool,
    ) -> std::io::Result<Self> {
        let FixSession { cancel_on_disconnect, cancel_after_ms, .. } = &entry.terms.definition;
        let cancels =
            CANCEL_TYPES.iter().position(|it| Some(*it) == cancel_on_disconnect.as_deref());
        let cancels = cancels.filter(|_| !is_visit);
        let window_ms = cancels.map(|_| cancel_after_ms.unwrap_or(DEFAULT_CANCEL_AFTER_MS));
        let client_config = ClientConfig {
            cod_type: cancels.unwrap_or(0) as u8,
            cod_window_ms: window_ms.unwrap_or(0).into(),
            ..gateway.client_config(SessionUuid::of_fix(entry.id))
        };
        let kept = kept.filter(|it| it.last.number.0 > 0);
        let client = connect(&client_config, kept.as_ref().map(|it| it.last))?;
        let session = kept.map_or_else(|| Session::new(config_of(gateway, entry)), |it| it.session);
        let (replay, heard, fault, is_dismissed, is_elsewhere) =
            (None, Vec::new(), None, false, false);
        let mut link = Self {
            gateway,
            client_config,
            client,
            session,
            replay,
            heard,
            is_dismissed,
            is_new: false,
            is_elsewhere,
            fault,
        };
        link.configure(entry);
        Ok(link)
    }

    /// Replaces the binary connection, and with it the requests that the session has given up.
    pub(crate) fn renew(&mut self, now: Now) -> std::io::Result<()> {
        self.client = connect(&self.client_config, Some(self.client.checkpoint().last))?;
        self.replay = None;
        self.session.on_link_lost(now);
        Ok(())
    }

    /// Gives the session its terms in the register.
    pub(crate) fn configure(&mut self, entry: &Entry) {
        self.session.configure(config_of(self.gateway, entry));
        if let Some((numbers, at_ns)) = entry.terms.numbers {
            let (at, next_in, next_out) =
                (gavel_types::Nanos(at_ns), numbers.next_in, numbers.next_out);
            self.session.set_numbers(Numbers { at, next_in, next_out });
        }
    }

    /// Passes on what the node has sent. Returns true if there was anything.
    pub(crate) fn poll(&mut self, now: Now) -> bool {
        let Self { client, session, heard, .. } = self;
        let (mut is_lost, mut is_new) = (false, false);
        let polled = client.poll(&mut |event| match event {
            Event::Report(it) => {
                heard.push((it.number, Heard::Report(it.stamp, Report::from(&it.body))));
            }
            Event::HistoryLost { from, until } => heard.push((from, Heard::Lost(until))),
            Event::Established(_) => (is_new, self.is_elsewhere) = (true, false),
            Event::Disconnected(reason) => {
                is_lost = true;
                let dismissal = DisconnectReason::Terminated(TerminationCode::OperatorRequest);
                self.is_dismissed |= reason == dismissal;
                self.is_elsewhere |= reason == DisconnectReason::AlreadyEstablished;
            }
            Event::RolledBack { .. } => self.fault = Some("the node's log is an older one".into()),
            _ => {}
        });
        self.fault = self.fault.take().or(polled.err().map(explain));
        while let Some(it) = client.take_notice() {
            heard.push((it.number, Heard::Report(it.stamp, Report::from(&it.body))));
        }
        heard.sort_by_key(|(number, _)| *number);
        if is_lost {
            self.replay = None;
            session.on_link_lost(now);
        }
        self.is_new |= is_new;
        if is_new && client.is_established() {
            session.on_established(now, ReportNo(client.next_report().0 + client.missing()));
        }
        let (has_news, instruments) = (!heard.is_empty(), self.gateway.listing.instruments());
        for (number, heard) in heard.drain(..) {
            match heard {
                Heard::Report(stamp, it) => {
                    session.on_report(now, number, stamp, &it, &instruments)
                }
                Heard::Lost(until) => session.on_history_lost(now, until),
            }
        }
        drop(instruments);
        self.replay = session.take_replay().or(self.replay);
        if self.replay.take_if(|from| client.replay_from(*from)).is_some() {
            client.flush();
        }
        has_news || is_new || is_lost
    }

    /// Sends the session's requests, as far as the client has room.
    pub(crate) fn submit(&mut self) {
        let mut has_sent = false;
        while self.client.is_established()
            && self.client.room() > 0
            && let Some(request) = self.session.next_request()
        {
            let submitted = match request {
                Request::Memo(bytes) => self.client.submit_memo(&Memo { bytes }),
                Request::Application(message) => self.client.submit(&message),
            };
            submitted.expect("an established client with room takes every request");
            has_sent = true;
        }
        if has_sent {
            self.client.flush();
        }
    }

    /// Serves the session until it needs the node no more, and ends the binary connection. Without
    /// `is_logout` the node takes that for a lost connection. Returns the state that can be kept.
    pub(crate) fn finish(mut self, is_logout: bool) -> Option<Box<Kept>> {
        loop {
            let now = self.gateway.now();
            self.poll(now);
            self.session.on_timer(now);
            self.submit();
            if self.fault.is_some() || !self.session.wants_link() || self.client.wait(TICK).is_err()
            {
                break;
            }
        }
        let Self { gateway, client, mut session, fault, .. } = self;
        let last = client.checkpoint().last;
        if is_logout {
            client.close();
        }
        session.on_link_lost(gateway.now());
        fault.is_none().then(|| Box::new(Kept { session, last }))
    }
}
