//! The leading fields that order commands share, readable without branching on the kind.
//!
//! Inputs -> outputs: a command -> its kind's class and the first 24 bytes of its body, unchecked.
//! Not here: parsing the whole command (`Command::parse`).

use crate::command::{CancelOrder, Command, CommandKind, NewOrder, ReduceOrder, ReplaceOrder};
use crate::{ClOrdId, OrderId};
use core::mem::offset_of;
use zerocopy::{FromBytes, Immutable, KnownLayout};

/// The first three fields of a cancel, a reduce or a replace. For a new order, only `cl_ord_id` is
/// meaningful.
#[derive(Clone, Copy, Debug, PartialEq, Eq, FromBytes, Immutable, KnownLayout)]
#[repr(C)]
pub struct Opening {
    /// ClOrdID (FIX tag 11).
    pub cl_ord_id: ClOrdId,
    /// OrigClOrdID (FIX tag 41).
    pub orig_cl_ord_id: ClOrdId,
    /// OrderID (FIX tag 37); 0 if the order is named by its ClOrdID.
    pub order_id: OrderId,
}

macro_rules! begins_so {
    ($($body:ident)+) => {$(
        const _: () = assert!(offset_of!($body, cl_ord_id) == offset_of!(Opening, cl_ord_id));
        const _: () =
            assert!(offset_of!($body, orig_cl_ord_id) == offset_of!(Opening, orig_cl_ord_id));
        const _: () = assert!(offset_of!($body, order_id) == offset_of!(Opening, order_id));
    )+};
}
begins_so!(CancelOrder ReduceOrder ReplaceOrder);
const _: () = assert!(offset_of!(NewOrder, cl_ord_id) == offset_of!(Opening, cl_ord_id));

impl Command {
    /// True for NewOrder.
    #[inline]
    #[must_use]
    pub fn enters(&self) -> bool {
        self.kind == CommandKind::NewOrder.code()
    }

    /// True for Cancel, Reduce and Replace, the kinds that refer to a live order.
    #[inline]
    #[must_use]
    pub fn alters(&self) -> bool {
        // A table takes a third of the instructions of a set of bits.
        const ALTERS: &[bool; 256] = &{
            let mut table = [false; 256];
            table[CommandKind::Cancel.code() as usize] = true;
            table[CommandKind::Reduce.code() as usize] = true;
            table[CommandKind::Replace.code() as usize] = true;
            table
        };
        ALTERS[usize::from(self.kind)]
    }

    /// The leading fields of the body, whatever the kind.
    ///
    /// # Panics
    /// Never: every body is longer than an [`Opening`].
    #[inline]
    #[must_use]
    pub fn opening(&self) -> Opening {
        let (opening, _) = Opening::read_from_prefix(&self.body).expect("a body is longer");
        opening
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SeqNo, SessionSlot, Side, SymbolId};

    #[test]
    fn the_opening_of_a_cancel_holds_its_three_ids() {
        let cancel = CancelOrder {
            cl_ord_id: ClOrdId(3),
            orig_cl_ord_id: ClOrdId(5),
            order_id: OrderId(7),
            symbol: SymbolId(1),
            side: Side::Buy,
            reserved: [0; 3],
        };
        let command = Command::cancel(SessionSlot(0), SeqNo(1), &cancel);
        let opening = command.opening();
        assert_eq!((opening.cl_ord_id, opening.orig_cl_ord_id), (ClOrdId(3), ClOrdId(5)));
        assert_eq!(opening.order_id, OrderId(7));
        assert!(command.alters() && !command.enters());
    }

    #[test]
    fn enters_and_alters_classify_every_command_kind() {
        for kind in CommandKind::ALL {
            let mut command = Command::tick();
            command.kind = kind.code();
            let named = [CommandKind::Cancel, CommandKind::Reduce, CommandKind::Replace];
            assert_eq!(command.alters(), named.contains(kind), "{kind:?}");
            assert_eq!(command.enters(), *kind == CommandKind::NewOrder, "{kind:?}");
        }
    }
}
