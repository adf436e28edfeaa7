//! The steps of a symbol's move between clusters.

use std::collections::BTreeMap;

documents! {
    /// A step of a move.
    #[derive(Copy)]
    #[serde(rename_all = "snake_case")]
    pub enum MoveAction {
        /// Source: reject the symbol's requests.
        Freeze,
        /// Source: read a page of the copy.
        Export,
        /// Target: stage a page of the copy. The last page seals it.
        Import,
        /// Source: delete the symbol. Only after the target has sealed its copy.
        Release,
        /// Target: trade the symbol. Only after the source has released it.
        Open,
        /// Source: take the move back, unless the symbol is released.
        Thaw,
        /// Target: delete the copy. Only after the source has thawed.
        Discard,
    }

    /// One step of a move. `gavel directory symbols move` sends them in the safe order.
    #[serde(deny_unknown_fields)]
    pub struct SymbolMove {
        /// The symbol's id.
        pub symbol: u32,
        /// The move's number, which must exceed the symbol's last move number in both clusters.
        pub number: u32,
        /// The step to take. A step that is out of order changes nothing.
        pub step: MoveAction,
        /// For freeze: the source unfreezes the symbol by itself after this time.
        #[serde(default)]
        pub timeout_ms: u32,
        /// For export: which page, from 0.
        #[serde(default)]
        pub page: u32,
        /// For import: a page as export gave it.
        pub copy: Option<SymbolCopy>,
    }

    /// A page of a symbol's copy.
    #[serde(deny_unknown_fields)]
    pub struct SymbolCopy {
        /// Configuration that must be the same at the target.
        pub settings: BTreeMap<String, String>,
        /// Log commands in base64.
        pub commands: String,
    }

    /// Where a symbol's last move stands in this cluster.
    #[derive(Default)]
    pub struct MoveStatus {
        /// open, frozen, released, importing, sealed or discarded.
        pub state: String,
        /// The move's number; 0 if there was none.
        pub number: u32,
        /// The name of the instrument that has this id in this cluster.
        pub name: Option<String>,
        /// After export: the live orders of the whole copy.
        pub orders: Option<u64>,
        /// After export: the page.
        pub copy: Option<SymbolCopy>,
    }
}
