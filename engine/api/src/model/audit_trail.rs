//! The audit trail that the log keeps: who changed the venue, when, and why.

documents! {
    /// What is logged with a change of the venue.
    #[derive(Default)]
    #[serde(default)]
    pub struct Note {
        /// The admin API's user, a client's key, or the node that made the change by itself.
        pub user: String,
        /// Method and path, or the kind of request.
        pub request: String,
        /// The caller's `reason`.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub reason: Option<String>,
        /// The change in a sentence.
        pub summary: String,
        /// A description of each part of the change. A long list is cut short.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub changes: Vec<String>,
        /// Digests of the request's Idempotency-Key and of the request. No answer shows them.
        #[schemars(skip)]
        #[serde(skip_serializing_if = "Option::is_none")]
        pub idempotency: Option<[String; 2]>,
        /// The id, former name and former scale of quantities of each instrument that the change
        /// renames or rescales, for drop copies. The audit trail's answers leave them out.
        #[schemars(skip)]
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub ended_units: Vec<(u32, String, u8)>,
    }

    /// One entry of the log's audit trail.
    pub struct VenueAuditEntry {
        /// The entry's number, which is the same on every node.
        pub number: u64,
        /// The record that made the change.
        pub index: u64,
        /// The record's time (RFC 3339, UTC).
        pub time: String,
        /// For a rollback: the last entry that the lost history shares with this one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub stands_to: Option<u64>,
        /// Who changed what, and why.
        #[serde(flatten)]
        pub note: Note,
    }

    /// A part of the log's audit trail.
    pub struct VenueAudit {
        /// At most 1,000 entries, oldest first.
        pub entries: Vec<VenueAuditEntry>,
        /// The oldest entry that the state keeps; older ones are only in the log.
        pub first: u64,
        /// The newest entry.
        pub last: u64,
    }
}
