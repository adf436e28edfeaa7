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

/// A change that another service of the node passes on. That service has authorised the caller.
pub struct InternalRequest {
    /// The name of the service, audited as both actor and source.
    pub source: &'static str,
    /// Method and path of a route that makes a change.
    pub route: &'static str,
    /// The JSON body, as it would be sent to `route` over HTTP.
    pub body: serde_json::Value,
}

impl InternalRequest {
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
        let call = Call {
            request: self.route.into(),
            user: Some(User::new(self.source, Role::Operator, None)),
            source: self.source.into(),
            parameter: String::new(),
            query: Vec::new(),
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
