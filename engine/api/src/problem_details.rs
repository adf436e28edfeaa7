//! Errors as problem details (RFC 9457).

use http::StatusCode;

/// Longest `detail` (characters): it may quote a request.
const DETAIL_CHARS_MAX: usize = 2_048;

documents! {
    /// An error.
    pub struct Problem {
        /// Always about:blank; `code` tells errors apart.
        #[serde(rename = "type")]
        pub kind: String,
        /// The name of the HTTP status.
        pub title: String,
        /// The HTTP status.
        pub status: u16,
        /// A stable name of the cause.
        pub code: String,
        /// What is wrong and what to do.
        pub detail: String,
        /// With `not_primary`: the node to ask instead.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub leader: Option<u8>,
        /// The part of a venue's document that is wrong, as a JSON pointer.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub pointer: Option<Box<str>>,
    }
}

impl Problem {
    /// An error with any status.
    #[must_use]
    pub fn new(status: u16, code: &str, detail: impl AsRef<str>) -> Self {
        let title = StatusCode::from_u16(status).ok().and_then(|status| status.canonical_reason());
        Self {
            kind: "about:blank".into(),
            title: title.unwrap_or_default().into(),
            status,
            code: code.into(),
            detail: detail.as_ref().chars().take(DETAIL_CHARS_MAX).collect(),
            leader: None,
            pointer: None,
        }
    }

    /// 400: the request does not match the OpenAPI document.
    #[must_use]
    pub fn malformed(detail: impl AsRef<str>) -> Self {
        Self::new(400, "malformed_request", detail)
    }

    /// 404: what the request names does not exist.
    #[must_use]
    pub fn not_found(detail: impl AsRef<str>) -> Self {
        // The name that is not found may be a secret in the wrong place.
        Self::new(404, "not_found", gavel_text::without_secrets(detail.as_ref()))
    }

    /// 409: the node's state does not allow the request. Nothing was changed.
    #[must_use]
    pub fn conflict(code: &str, detail: impl AsRef<str>) -> Self {
        Self::new(409, code, detail)
    }

    /// 422: the request's Idempotency-Key is that of another request.
    #[must_use]
    pub fn key_reused() -> Self {
        let detail = "This Idempotency-Key was used for another request.";
        Self::new(422, "idempotency_key_reused", detail)
    }

    /// 422: a well-formed value cannot be used.
    #[must_use]
    pub fn invalid(detail: impl AsRef<str>) -> Self {
        Self::new(422, "invalid_value", detail)
    }

    /// 503: the change was started and not confirmed. It may still take effect.
    #[must_use]
    pub fn unconfirmed(detail: impl AsRef<str>) -> Self {
        Self::new(503, "unconfirmed", detail)
    }
}

impl std::fmt::Display for Problem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.detail)
    }
}

impl std::error::Error for Problem {}
