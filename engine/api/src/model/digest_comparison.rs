//! The result of verification: in each *round*, the members compare digests of their state.

documents! {
    /// What verification has found, as one member sees it.
    #[derive(Default, Eq)]
    pub struct Verification {
        /// The index of the record at which digests were last compared; 0 if they never were.
        pub index: u64,
        /// True if every member with a copy of the log reported the same digest at `index`.
        pub agree: bool,
        /// The digests reported so far.
        pub digests: Vec<MemberDigest>,
        /// Members whose digest differed and has not matched since; if no digest has a majority,
        /// all that reported.
        pub differing: Vec<u8>,
        /// Members that have not reported for this round.
        pub missing: Vec<u8>,
        /// Rounds since this node started.
        pub rounds: u64,
        /// The number of digest mismatches since this node started.
        pub mismatches: u64,
        /// Members that have not yet read their log and snapshots again, as this node asked them
        /// to.
        #[serde(default)]
        pub scrubbing: Vec<u8>,
        /// Members that have found damage on their disk since they started.
        #[serde(default)]
        pub found_damage: Vec<u8>,
        /// The members of `found_damage` that have not repaired their damage yet.
        #[serde(default)]
        pub damaged: Vec<u8>,
    }

    /// One member's digest.
    #[derive(Eq)]
    pub struct MemberDigest {
        /// The member's node id.
        pub node: u8,
        /// 16 hexadecimal digits.
        pub digest: String,
    }
}

impl std::fmt::Display for Verification {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (self.index, self.agree) {
            (0, _) => write!(f, "No digests have been compared yet.")?,
            (index, true) => write!(f, "Digests at record {index}: all members agree")?,
            (index, false) => write!(f, "Digests at record {index}: NOT confirmed")?,
        }
        for MemberDigest { node, digest } in &self.digests {
            write!(f, "\n      node {node}: {digest}")?;
        }
        for node in self.missing.iter().filter(|_| self.index > 0) {
            write!(f, "\n      node {node} has not reported")?;
        }
        for node in &self.scrubbing {
            write!(f, "\n      node {node} has not finished reading its log and snapshots")?;
        }
        for node in &self.found_damage {
            let state = if self.damaged.contains(node) { "NOT repaired yet" } else { "repaired" };
            write!(f, "\n      node {node} found damage on its disk ({state}): see its events")?;
        }
        self.differing.iter().try_for_each(|node| write!(f, "\n      node {node} DIFFERS"))
    }
}
