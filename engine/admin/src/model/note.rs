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
        /// The parts of the change; of a large one, the first.
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub changes: Vec<String>,
    }
}
