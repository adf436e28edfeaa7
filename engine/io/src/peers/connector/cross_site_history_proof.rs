//! A proof, under the cluster's key, that a history exists. Tools carry it between sites whose
//! nodes cannot reach each other. Its text is `GENERATION.TAG.TAG`, with a tag for each key in use.
//!
//! Invariants: a proof counts only where a handshake would: under the same key, cluster name and
//! configuration digest. It is no secret and never expires, because what it says stays true.

use super::address_book::lock;
use super::control_handle::PeerWatch;
use blake3::Hash;

impl PeerWatch {
    /// The proof that this cluster has a history of this generation.
    #[must_use]
    pub fn prove_history(&self, generation: u32) -> String {
        let tags = Vec::from_iter(self.history_tags(generation).iter().map(Hash::to_string));
        format!("{generation}.{}", tags.join("."))
    }

    /// The generation that `proof` names, if a node of this cluster has made it.
    #[must_use]
    pub fn proven_history(&self, proof: &str) -> Option<u32> {
        let mut parts = proof.split('.');
        let generation = parts.next()?.parse().ok()?;
        let expected = self.history_tags(generation);
        // Hashes are compared in constant time.
        let is_valid = parts.flat_map(Hash::from_hex).any(|tag| expected.contains(&tag));
        is_valid.then_some(generation)
    }

    fn history_tags(&self, generation: u32) -> Vec<Hash> {
        let subject = format!("history {generation} {} {}", self.0.configuration, self.0.cluster);
        let tags = lock(&self.0.keys).tags(subject.as_bytes());
        tags.as_chunks().0.iter().copied().map(Hash::from_bytes).collect()
    }
}
