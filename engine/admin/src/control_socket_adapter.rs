//! Changes that reach the node without HTTP. They use the same routes, so they get the same
//! checks and the same audit records.

use crate::access_control::{Role, User};
use crate::authenticated_request::Call;
use crate::change_pipeline::{Begin, Changes, Outcome, Until};
use crate::route_definition::Handler;
use crate::route_table::ROUTES;
use gavel_api::Problem;
use gavel_api::model::Applied;
use std::sync::Arc;

/// A change from a local caller. The channel that it came by has already authorised the caller; the
/// control socket does so by its file mode.
pub struct LocalRequest {
    /// The name of the channel that the request came by, audited as both actor and source.
    pub source: &'static str,
    /// Method and path of a route that makes a change.
    pub route: &'static str,
    /// The JSON body, as it would be sent to `route` over HTTP.
    pub body: serde_json::Value,
    /// Only check the change.
    pub dry_run: bool,
    /// Free text for the audit trail.
    pub reason: Option<String>,
}

impl LocalRequest {
    /// Starts the change with `begin`. Returns its expected result without waiting for its effect.
    ///
    /// # Errors
    /// If the change is refused.
    ///
    /// # Panics
    /// If `route` is not the route of a change.
    pub fn submit(self, changes: &Arc<Changes>, begin: &Begin) -> Result<Applied, Problem> {
        let route = ROUTES.iter().find(|route| route.request == self.route);
        let Some((role, Handler::Change(parse) | Handler::Operation(parse))) =
            route.map(|route| (route.role, route.handler))
        else {
            panic!("{} is not the route of a change", self.route);
        };
        let mut query = vec![("dry_run".into(), self.dry_run.to_string())];
        query.extend(self.reason.map(|reason| ("reason".into(), reason)));
        let call = Call {
            request: self.route.into(),
            user: Some(User::new(self.source, Role::Operator, None)),
            source: self.source.into(),
            parameter: String::new(),
            query,
            headers: axum::http::HeaderMap::new(),
            body: self.body.to_string().into(),
            received: std::time::Instant::now(),
        };
        match changes.submit(&call, (role, parse), &Ok, begin, Until::Accepted)? {
            Outcome::Applied(applied) => Ok(applied),
            Outcome::Started(_) => unreachable!("no operation was asked for"),
        }
    }
}
