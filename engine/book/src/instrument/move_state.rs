//! How far an instrument's move to or from another cluster has come.

/// Which cluster owns a symbol's orders. The values are stored in snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum MoveState {
    /// This cluster owns the orders, and no move is in progress.
    Own = 0,
    /// This cluster owns the orders, and they are being copied to another.
    Frozen = 1,
    /// This cluster owns the orders, and a cancel has outdated the copy.
    Changed = 2,
    /// Another cluster owns the orders; this one holds the copy.
    Staged = 3,
}

impl MoveState {
    pub(crate) fn from_code(code: u64) -> Option<Self> {
        [Self::Own, Self::Frozen, Self::Changed, Self::Staged].get(code as usize).copied()
    }

    /// True if a mass cancel may end an order of the symbol, which outdates any copy.
    #[inline]
    pub(crate) fn admit_cancel(&mut self) -> bool {
        if *self == Self::Frozen {
            *self = Self::Changed;
        }
        *self != Self::Staged
    }
}
