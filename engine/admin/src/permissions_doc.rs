//! Writes the admin API's rows of "Roles" in the manual, from the table of routes.

use crate::access_control::{Role, User};
use crate::route_definition::{Handler, Route};
use crate::route_table::ROUTES;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/access.md");
const WHO: &str = "| a [user of the admin API](../reference/admin-api.md#access) |";

/// The manual's text for the changes that need the role `admin`, although their routes need less.
/// The node checks these itself, so they cannot be derived from the table of routes.
const ADMIN_ONLY: &str = "through the operator's routes, set limits or bands, freeze an \
    account, take a key or an account from a firm that has limits or a switch, remove a FIX \
    session that has some, give a key the role `admin`, `gateway` or `custodian`, turn keys off, \
    and open a drop copy of the whole venue; reverse a deposit; and enter transfers again after a \
    restore";

fn includes(role: Role, other: Role) -> bool {
    User::new("", role, None).require(other).is_ok()
}

fn row(role: Role) -> String {
    let own = |is_change: bool| {
        let is_own = |it: &&Route| it.role == role && it.is_change() == is_change;
        let routes =
            ROUTES.iter().filter(is_own).filter(|it| !matches!(it.handler, Handler::Probe(_)));
        routes
            .map(|it| it.summary.split(';').next().unwrap_or_default())
            .collect::<Vec<_>>()
            .join(". ")
    };
    let included = Role::ALL.into_iter().filter(|it| *it != role && includes(role, *it));
    let included: Vec<_> = included.map(|it| format!("`{}`", it.name())).collect();
    let parts = [
        ("As", included.join(", ")),
        ("**Reads:**", own(false)),
        ("**Changes:**", own(true)),
        (
            "Only this role may,",
            if role == Role::Admin { ADMIN_ONLY.into() } else { String::new() },
        ),
    ];
    let parts = parts.iter().filter(|(_, it)| !it.is_empty());
    let may: Vec<_> = parts.map(|(title, it)| format!("{title} {it}.")).collect();
    let who = if role == Role::Viewer { WHO } else { "| |" };
    format!("{who} `{}` | {} |\n", role.name(), may.join(" "))
}

#[test]
fn the_manual_gives_each_role_the_rights_that_its_routes_do() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let rows = Role::ALL.map(row).concat();
    let (before, rest) = page.split_at(page.find(WHO).unwrap());
    let after: String = rest.split_inclusive('\n').skip(Role::ALL.len()).collect();
    let current = [before, &rows, &after].concat();
    if std::env::var("GAVEL_GOLDEN").is_ok_and(|value| value == "write") {
        return std::fs::write(PAGE, current).unwrap();
    }
    let rewrite = "GAVEL_GOLDEN=write cargo test -p gavel-admin permissions_doc";
    assert!(page == current, "docs/reference/access.md is stale. Write it again: {rewrite}");
}
