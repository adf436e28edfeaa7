//! The OpenAPI 3.1 document, made from the table of routes and the types that handlers use.

use crate::authenticated_request::PROBLEM_JSON;
use crate::change_pipeline::TEXT_CHARS_MAX;
use crate::route_definition::{BOOK, Handler, JSON_LINES, ORDER, Route, Values};
use gavel_api::model::{DEPTH_MAX, Operation};
use gavel_api::{CSV, JSON, Problem};
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Value, json};

const ERRORS: &[(&str, &str)] = &[
    ("400", "The request does not match this document"),
    ("401", "Credentials are missing or unknown"),
    ("403", "The role, the Host or the Origin is not allowed"),
    ("404", "What the request names does not exist"),
    ("408", "The body did not arrive in time"),
    ("413", "The body is too large"),
    ("503", "The node did not confirm in time; a change may still take effect"),
];
const CHANGE_ERRORS: &[(&str, &str)] = &[
    ("409", "The node's state does not allow the change"),
    ("412", "If-Match does not match"),
    ("422", "A value cannot be used, or the Idempotency-Key belongs to another request"),
];

pub(crate) fn document(routes: &[Route]) -> Value {
    let mut settings = SchemaSettings::draft2020_12();
    settings.definitions_path = "/components/schemas".into();
    let mut schemas = settings.with_transform(RecursiveTransform(bound_u32)).into_generator();
    let mut paths = json!({});
    for route in routes {
        let (method, path) = route.method_and_path();
        paths[path][method.to_lowercase()] = operation(route, &mut schemas);
    }
    json!({
        "openapi": "3.1.0",
        "info": { "title": "Gavel admin API", "version": env!("CARGO_PKG_VERSION") },
        "security": [{ "token": [] }, { "certificate": [] }, {}],
        "paths": paths,
        "components": {
            "schemas": schemas.take_definitions(true),
            "securitySchemes": {
                "token": { "type": "http", "scheme": "bearer" },
                "certificate": { "type": "mutualTLS" },
            },
        },
    })
}

/// States the largest `u32`, which the format `uint32` does not say to a validator.
fn bound_u32(schema: &mut Schema) {
    if schema.get("format").is_some_and(|format| format == "uint32") {
        schema.ensure_object().entry("maximum").or_insert(u32::MAX.into());
    }
}

fn operation(route: &Route, schemas: &mut SchemaGenerator) -> Value {
    let response = |description: &str, media_type: &str, schema: Schema| {
        let content = json!({ media_type: { "schema": schema } });
        json!({ "description": description, "content": content })
    };
    let mut responses = json!({});
    responses["200"] = response("Success", route.media_type, (route.response)(schemas));
    for (status, meaning) in ERRORS.iter().chain(CHANGE_ERRORS.iter().filter(|_| route.is_change()))
    {
        responses[*status] = response(meaning, PROBLEM_JSON, schemas.subschema_for::<Problem>());
    }
    if route.body.is_some() && !route.is_change() {
        let schema = schemas.subschema_for::<Problem>();
        responses["422"] = response("A value cannot be used", PROBLEM_JSON, schema);
    }
    if route.media_type == CSV {
        responses["200"]["content"][JSON_LINES] = json!({});
        let lacks = "The node lacks selected trades, or the record that the request names";
        for (status, meaning) in [("409", lacks), ("422", "A value cannot be used")] {
            responses[status] = response(meaning, PROBLEM_JSON, schemas.subschema_for::<Problem>());
        }
    }
    match route.handler {
        Handler::Probe(_) => responses["503"] = response("No", JSON, (route.response)(schemas)),
        Handler::Operation(_) => {
            responses["200"]["description"] = "The result of a dry run".into();
            responses["202"] = response("Started", JSON, schemas.subschema_for::<Operation>());
        }
        Handler::Read(_) | Handler::Change(_) => {}
    }
    let words = route.request.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    let mut operation = json!({
        "operationId": words.collect::<Vec<_>>().join("_").to_lowercase(),
        "summary": route.summary,
        "description": format!("Needs the role {}.", route.role.name()),
        "parameters": parameters(route),
        "responses": responses,
    });
    if let Some(body) = route.body {
        let content = json!({ JSON: { "schema": body(schemas) } });
        operation["requestBody"] = json!({ "required": route.needs_body, "content": content });
    }
    operation
}

fn parameters(route: &Route) -> Vec<Value> {
    let mut all = Vec::new();
    let mut add = |place: &str, name: &str, schema: &Value, description: &str| {
        all.push(json!({
            "in": place, "name": name, "required": place == "path" || name == "cl_ord_id",
            "schema": schema, "description": description,
        }));
    };
    let string = json!({ "type": "string" });
    if let Some(name) = route.request.split(['{', '}']).nth(1) {
        let schema = json!({ "type": "string", "examples": ["1"] });
        add("path", name, &schema, "A number; for a session, its UUID; for a symbol, its name");
    }
    let number = json!({ "type": "integer", "minimum": 0, "maximum": u64::MAX });
    if route.takes_stale {
        add("query", "stale", &json!({ "type": "boolean" }), "Answer without asking the primary");
    }
    if route.request == BOOK {
        let depth = json!({ "type": "integer", "minimum": 1, "maximum": DEPTH_MAX });
        add("query", "depth", &depth, "Price levels of each side");
    }
    if route.request == ORDER {
        let either = json!({ "anyOf": [number, string] });
        add("query", "cl_ord_id", &either, "The order's ClOrdID; in a FIX session, any text");
    }
    if route.request.ends_with("/audit") {
        add("query", "after", &number, "Records after this number; by default the newest");
    }
    for (name, values, description) in route.parameters {
        let schema = match values {
            Values::Text => string.clone(),
            Values::Flag => json!({ "type": "boolean" }),
            Values::Between(min, max) => {
                json!({ "type": "integer", "minimum": min, "maximum": max })
            }
            Values::OneOf(words) => json!({ "type": "string", "enum": words }),
        };
        add("query", name, &schema, description);
    }
    if route.is_change() {
        let text = json!({ "type": "string", "maxLength": TEXT_CHARS_MAX });
        add("query", "dry_run", &json!({ "type": "boolean" }), "Only check the change");
        add("query", "reason", &text, "Free text for the audit trail");
        add("header", "Idempotency-Key", &string, "A repeated request gets the first answer");
        add("header", "If-Match", &string, "The expected term; for limits, their version");
    }
    if route.is_of_cluster {
        let until = json!({ "type": "string", "enum": ["accepted", "in-force"] });
        add("header", "Gavel-Until", &until, "When to answer with 200, in place of an operation");
    }
    all
}
