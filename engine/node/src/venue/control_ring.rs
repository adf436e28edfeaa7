//! The ring by which the node's own threads give commands to the sequencer.

use gavel_io::thread_wakeup;
use gavel_link::Writer;
use gavel_types::Command;

pub(crate) struct ControlRing(pub(super) Writer<Command>);

impl ControlRing {
    pub(crate) fn has_room(&self) -> bool {
        self.0.has_room(1)
    }

    /// Appends a command, and wakes the sequencer's tile. The ring must have room.
    pub(crate) fn push(&mut self, command: Command) {
        self.0.push(command);
        thread_wakeup::ring();
    }
}
