//! One route: its method and path, role, handler and schemas.

use crate::access_control::Role::{self, Operator, Viewer};
use crate::authenticated_request::{Call, Reply};
use crate::change_pipeline::{Parse, Until};
use crate::handler_state::Api;
use crate::health_rules::ProbeKind;
use gavel_api::client::UNTIL_HEADER;
use gavel_api::model::{Applied, Change, Probe};
use gavel_api::{JSON, Problem};
use schemars::{JsonSchema, Schema, SchemaGenerator};

pub(crate) const SESSIONS: &str = "GET /admin/sessions";
pub(crate) const BOOK: &str = "GET /admin/book/{symbol}";
pub(crate) const SYMBOL: &str = "GET /admin/symbols/{symbol}";
pub(crate) const ORDER: &str = "GET /admin/session/{id}/order";

/// Most bytes of a body with a configuration, a firm's accounts or a page of a symbol's orders.
const LARGE_BODY_BYTES_MAX: usize = 4 << 20;

/// The largest body that is parsed before it is queued, to see whether the request is an emergency
/// stop, which may skip the queue.
const STOP_BYTES_MAX: usize = 16 << 10;

pub(crate) const JSON_LINES: &str = "application/x-ndjson";

/// A parameter of a query: its name, its values and its meaning.
pub(crate) type Parameter = (&'static str, Values, &'static str);

#[derive(Clone, Copy)]
pub(crate) enum Values {
    Text,
    Flag,
    Between(u64, u64),
    OneOf(&'static [&'static str]),
}

type Read = fn(&Api, &Call) -> Result<Reply, Problem>;
type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

#[derive(Clone, Copy)]
pub(crate) enum Handler {
    /// Answers 200 or 503.
    Probe(ProbeKind),
    Read(Read),
    /// Answers when the change has taken effect.
    Change(Parse),
    /// Answers 202 with an operation's id.
    Operation(Parse),
}

#[derive(Clone, Copy)]
pub(crate) struct Route {
    /// Method and path.
    pub(crate) request: &'static str,
    pub(crate) summary: &'static str,
    pub(crate) role: Role,
    /// A guest gets the read too: a caller on this host who has no rights and no token.
    pub(crate) is_public: bool,
    pub(crate) handler: Handler,
    pub(crate) body: Option<SchemaOf>,
    pub(crate) needs_body: bool,
    /// The limit on the body's size, for a route that allows more than the usual limit. The server
    /// holds only one such large body at a time.
    pub(crate) large_body_bytes: Option<usize>,
    /// The change does not queue behind other changes.
    pub(crate) is_urgent: bool,
    /// The change concerns the cluster. It has its own lane, and takes [`UNTIL_HEADER`].
    pub(crate) is_of_cluster: bool,
    /// The read takes the parameter `stale`.
    pub(crate) takes_stale: bool,
    pub(crate) parameters: &'static [Parameter],
    /// The read may wait for the shadow or the disk, so it queues apart from the health probes.
    pub(crate) is_slow: bool,
    pub(crate) media_type: &'static str,
    pub(crate) response: SchemaOf,
}

pub(crate) const fn probe(request: &'static str, summary: &'static str, kind: ProbeKind) -> Route {
    Route::new::<Probe>(request, summary, Handler::Probe(kind)).public()
}

pub(crate) const fn read<T: JsonSchema>(
    request: &'static str,
    summary: &'static str,
    read: Read,
) -> Route {
    Route::new::<T>(request, summary, Handler::Read(read))
}

pub(crate) const fn change(request: &'static str, summary: &'static str, parse: Parse) -> Route {
    Route::new::<Applied>(request, summary, Handler::Change(parse)).role(Operator)
}

pub(crate) const fn operation(request: &'static str, summary: &'static str, parse: Parse) -> Route {
    Route::new::<Applied>(request, summary, Handler::Operation(parse)).role(Operator)
}

impl Route {
    const fn new<T: JsonSchema>(
        request: &'static str,
        summary: &'static str,
        handler: Handler,
    ) -> Self {
        let response = SchemaGenerator::subschema_for::<T>;
        Self {
            request,
            summary,
            role: Viewer,
            is_public: false,
            handler,
            body: None,
            needs_body: false,
            large_body_bytes: None,
            is_urgent: false,
            is_of_cluster: false,
            takes_stale: false,
            parameters: &[],
            is_slow: false,
            media_type: JSON,
            response,
        }
    }

    pub(crate) const fn role(self, role: Role) -> Self {
        Self { role, ..self }
    }

    pub(crate) const fn public(self) -> Self {
        Self { is_public: true, ..self }
    }

    pub(crate) const fn media(self, media_type: &'static str) -> Self {
        Self { media_type, ..self }
    }

    pub(crate) const fn takes<T: JsonSchema>(self) -> Self {
        Self { body: Some(SchemaGenerator::subschema_for::<T>), ..self }
    }

    pub(crate) const fn query(self, parameters: &'static [Parameter]) -> Self {
        Self { parameters, ..self }
    }

    pub(crate) const fn slow(self) -> Self {
        Self { is_slow: true, ..self }
    }

    pub(crate) const fn large(self) -> Self {
        self.body_up_to(LARGE_BODY_BYTES_MAX)
    }

    pub(crate) const fn body_up_to(self, bytes: usize) -> Self {
        Self { large_body_bytes: Some(bytes), ..self }
    }

    pub(crate) const fn urgent(self) -> Self {
        Self { is_urgent: true, ..self }
    }

    pub(crate) const fn of_cluster(self) -> Self {
        Self { is_of_cluster: true, ..self }
    }

    pub(crate) const fn stale(self) -> Self {
        Self { takes_stale: true, ..self }
    }

    pub(crate) const fn needs<T: JsonSchema>(self) -> Self {
        Self { needs_body: true, ..self.takes::<T>() }
    }

    pub(crate) fn method_and_path(&self) -> (&'static str, &'static str) {
        self.request.split_once(' ').expect("a route is a method and a path")
    }

    /// Parses the change that a call asks for, so that the server can choose a queue for it.
    /// Returns `None` for a large body, because parsing that would block the thread of all
    /// connections.
    pub(crate) fn small_change(&self, call: &Call) -> Option<Change> {
        let Handler::Change(parse) = self.handler else { return None };
        (call.body.len() <= STOP_BYTES_MAX).then(|| parse(call).ok())?
    }

    /// When the caller of a change is answered.
    pub(crate) fn until(&self, call: &Call) -> Result<Until, Problem> {
        let value = call.headers.get(UNTIL_HEADER).filter(|_| self.is_of_cluster);
        match value.map(|it| it.as_bytes()) {
            None if matches!(self.handler, Handler::Operation(_)) => Ok(Until::Started),
            None | Some(b"in-force") => Ok(Until::InForce),
            Some(b"accepted") => Ok(Until::Accepted),
            Some(_) => Err(Problem::malformed(format!("{UNTIL_HEADER} is accepted or in-force."))),
        }
    }

    /// True if a known user asks for the status that the node has at hand.
    pub(crate) fn is_quick(&self, call: &Call) -> bool {
        matches!(self.request, "GET /admin/status" | "GET /admin/replication_status")
            && call.user.is_some()
            && matches!(call.query("quick"), Ok(Some(true)))
    }

    pub(crate) fn is_change(&self) -> bool {
        matches!(self.handler, Handler::Change(_) | Handler::Operation(_))
    }
}
