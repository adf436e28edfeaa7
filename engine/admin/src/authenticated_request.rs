//! A request that has been read and authenticated, and its reply.

use crate::access_control::User;
use crate::exact_json_numbers::with_exact_numbers;
use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, Response};
use gavel_api::{JSON, Problem, sha256_hex, to_json};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::time::Instant;

pub(crate) const PROBLEM_JSON: &str = "application/problem+json";

/// Most JSON values in a body. Each takes far more memory than its text.
const VALUES_MAX: usize = 1_024;

/// Most JSON values, and most objects among them, in a body that is read by [`Call::large_json`].
const LARGE_VALUES_MAX: usize = 2 << 20;
const LARGE_OBJECTS_MAX: usize = 1 << 18;

/// Most bytes of one text in such a body. No name or other value comes near it.
const LARGE_TEXT_BYTES_MAX: usize = 64 << 10;

pub(crate) struct Call {
    /// Method and path.
    pub(crate) request: String,
    /// `None` only at an open health probe, and for a guest at a public route.
    pub(crate) user: Option<User>,
    /// The caller's address, the socket's name, or the service that has passed the call on.
    pub(crate) source: String,
    /// The route's path parameter, if it has one.
    pub(crate) parameter: String,
    pub(crate) query: Vec<(String, String)>,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
    pub(crate) received: Instant,
}

impl Call {
    pub(crate) fn user(&self) -> &User {
        self.user.as_ref().expect("only public routes are served without a user")
    }

    /// SHA-256 of method, path and this body.
    pub(crate) fn hash(&self, body: &[u8]) -> String {
        sha256_hex(&[self.request.as_bytes(), b"\n", body].concat())
    }

    pub(crate) fn is_dry_run(&self) -> Result<bool, Problem> {
        Ok(self.query("dry_run")? == Some(true))
    }

    /// Parses the body; an empty one reads as `{}`. Content-Type is ignored, so that `curl -d`
    /// works.
    pub(crate) fn json<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        let decoded = gavel_text::decode(&self.body)
            .map_err(|why| Problem::malformed(format!("The body cannot be read: {why}.")))?;
        let exact = with_exact_numbers(&decoded)?;
        let text = exact.as_bytes().trim_ascii();
        if count_values(text) > VALUES_MAX {
            let detail = format!("The body has more than {VALUES_MAX} JSON values.");
            return Err(Problem::new(413, "too_large", detail));
        }
        let object = if text.is_empty() { Ok(Map::new()) } else { serde_json::from_slice(text) };
        let typed = object.and_then(|object| T::deserialize(with_integers(object)));
        typed.map_err(|error| wrong_json(&error, &decoded))
    }

    /// As [`Call::json`], for a body with long lists: it is read without a tree of JSON values.
    pub(crate) fn large_json<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        let text = gavel_text::decode(&self.body)
            .map_err(|why| Problem::malformed(format!("The body cannot be read: {why}.")))?;
        if has_huge_text(text.as_bytes()) {
            let detail = format!("The body has a text of more than {LARGE_TEXT_BYTES_MAX} bytes.");
            return Err(Problem::new(413, "too_large", detail));
        }
        let values = count_values(text.as_bytes());
        let objects = text.matches('{').count();
        if values <= VALUES_MAX || !text.trim_start().starts_with('{') {
            return self.json();
        }
        if values > LARGE_VALUES_MAX || objects > LARGE_OBJECTS_MAX {
            let detail = format!(
                "The body has more than {LARGE_VALUES_MAX} JSON values or {LARGE_OBJECTS_MAX} \
                 objects. Apply it in parts."
            );
            return Err(Problem::new(413, "too_large", detail));
        }
        serde_json::from_str(&with_exact_numbers(&text)?).map_err(|error| wrong_json(&error, &text))
    }

    pub(crate) fn query<T: std::str::FromStr>(&self, name: &str) -> Result<Option<T>, Problem> {
        let mut values = self.query.iter().filter(|(key, _)| key == name);
        match (values.next(), values.next()) {
            (None, _) => Ok(None),
            (Some((_, value)), None) => value.parse().map(Some).map_err(|_| {
                Problem::malformed(format!("{name} cannot be {value:?}. See /openapi.json."))
            }),
            _ => Err(Problem::malformed(format!("The parameter {name} is given twice."))),
        }
    }

    /// A header's value, if it is there and not empty.
    pub(crate) fn header(&self, name: &str) -> Option<String> {
        let value = self.headers.get(name).filter(|value| !value.is_empty())?;
        Some(value.as_bytes().iter().copied().map(char::from).collect())
    }
}

fn wrong_json(error: &serde_json::Error, body: &str) -> Problem {
    let error = gavel_text::parser_message(&error.to_string(), body);
    if error.starts_with(gavel_api::model::INEXACT) {
        return Problem::invalid(format!("In the JSON body, {error}."));
    }
    Problem::malformed(format!("The JSON body is wrong: {error}. See /openapi.json."))
}

/// True if a JSON text has a string of more than [`LARGE_TEXT_BYTES_MAX`]. Reads no further.
fn has_huge_text(text: &[u8]) -> bool {
    let mut opened_at = None;
    let mut bytes = text.iter().enumerate();
    while let Some((at, byte)) = bytes.next() {
        match byte {
            b'"' => opened_at = opened_at.xor(Some(at)),
            _ if opened_at.is_some_and(|opened| at - opened > LARGE_TEXT_BYTES_MAX) => return true,
            b'\\' => _ = bytes.next(),
            _ => {}
        }
    }
    false
}

/// An upper bound of the values in a JSON text.
fn count_values(text: &[u8]) -> usize {
    let mut count = 1;
    let mut is_string = false;
    let mut bytes = text.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_string = !is_string,
            b'\\' => _ = bytes.next(),
            b',' | b'[' | b'{' if !is_string => count += 1,
            _ => {}
        }
    }
    count
}

/// Converts whole floats below 2^53 to integers, because JSON Schema counts 5.0 as an integer.
fn with_integers(object: Map<String, Value>) -> Value {
    fn convert(value: &mut Value) {
        let is_whole =
            |number: &f64| number.fract() == 0.0 && (0.0..(1_u64 << 53) as f64).contains(number);
        match value {
            Value::Object(object) => object.values_mut().for_each(convert),
            Value::Array(values) => values.iter_mut().for_each(convert),
            _ => {
                if let Some(number) = value.as_f64().filter(|it| value.is_f64() && is_whole(it)) {
                    *value = (number as u64).into();
                }
            }
        }
    }
    let mut value = object.into();
    convert(&mut value);
    value
}

#[derive(Clone, Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    headers: Vec<(&'static str, String)>,
    body: Vec<u8>,
}

impl Reply {
    pub(crate) fn new(status: u16, media_type: &str, body: Vec<u8>) -> Self {
        Self { status, headers: vec![("content-type", media_type.into())], body }
    }

    pub(crate) fn json(status: u16, document: &impl Serialize) -> Self {
        Self::new(status, JSON, to_json(document))
    }

    /// What is wrong, if the reply is a problem.
    pub(crate) fn detail(&self) -> Option<String> {
        serde_json::from_slice(&self.body).ok().map(|problem: Problem| problem.detail)
    }

    pub(crate) fn with(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.headers.push((name, value.into()));
        self
    }

    pub(crate) fn into_response(mut self) -> Response<Body> {
        if self.body.last().is_some_and(|last| *last != b'\n') {
            self.body.push(b'\n');
        }
        let mut response = Response::builder()
            .status(self.status)
            .header("cache-control", "no-store")
            .header("x-content-type-options", "nosniff");
        for (name, value) in self.headers {
            response = response.header(name, value);
        }
        response
            .body(self.body.into())
            .expect("a caller's text is encoded before it is put into a header")
    }
}

impl From<Problem> for Reply {
    fn from(problem: Problem) -> Self {
        let reply = Self::new(problem.status, PROBLEM_JSON, to_json(&problem));
        if problem.status != 401 {
            return reply;
        }
        let reply = reply.with("www-authenticate", "Basic realm=\"gavel\"");
        reply.with("www-authenticate", "Bearer realm=\"gavel\"")
    }
}

pub(crate) fn ok(document: &impl serde::Serialize) -> Result<Reply, Problem> {
    Ok(Reply::json(200, document))
}
