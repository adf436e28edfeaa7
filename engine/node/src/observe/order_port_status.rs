//! What the status says of who can use the order port.

use crate::accepted_client_keys::Admitted;
use crate::start::Start;
use gavel_api::model::{HealthIssue, OrderPort, Severity, Status};
use gavel_config::{Exposure, Guards, Port};
use gavel_pipeline::Plaintext;

pub(super) fn add(status: &mut Status, start: &Start, admitted: &Admitted) {
    let address = start.settings.listen;
    let fingerprint = start.identity.fingerprint();
    let guards = Guards {
        has_credentials: admitted.is_required,
        has_tls: fingerprint.is_some(),
        is_open: start.settings.is_open,
        allows_plaintext: admitted.plaintext == Plaintext::All,
    };
    let exposure = Port::Orders.exposure(address, guards);
    let warn =
        |code, summary, action: &str| HealthIssue::new(Severity::Warning, code, summary, action);
    status.issues.extend(match exposure {
        Exposure::Open => Some(warn(
            "port_open",
            format!("Every host that reaches {address} may trade and administer the venue."),
            "Add a key with `gavel venue key add`, or remove orders.open.",
        )),
        Exposure::Loopback if guards.is_open && !admitted.is_required => Some(warn(
            "port_open",
            "Every user of this host may trade and administer the venue.".into(),
            "Add a key with `gavel venue key add`, or remove orders.open.",
        )),
        Exposure::Refused { fix, .. } if !admitted.is_required => Some(warn(
            "keys_missing",
            format!("The venue requires no keys, so {address} refuses other hosts that have none."),
            &format!("{fix}."),
        )),
        _ => None,
    });
    let needs_tls = exposure != Exposure::Loopback && !guards.allows_plaintext;
    status.issues.extend(start.identity.issue(needs_tls));
    status.issues.extend(start.identity.replacement_issue().filter(|_| status.venue.closed));
    status.order_port = Some(OrderPort {
        fingerprint: fingerprint.map(|it| it.to_string()),
        plaintext_keys: admitted.plaintext_keys(),
    });
}
