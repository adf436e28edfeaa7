//! A TCP connection between a firm and a gateway, and what the checkers read in messages.

use super::message::Message;
use gavel_types::Random;
use std::cell::RefCell;
use std::rc::Rc;

/// The bytes under way in each direction.
#[derive(Debug, Default)]
pub(super) struct Wire {
    pub(super) to_gateway: Vec<u8>,
    pub(super) to_firm: Vec<u8>,
    /// True once one side has closed. The other one notices when it has read the rest.
    pub(super) is_closed: bool,
    /// True once the connection silently drops all that is written to it.
    pub(super) is_dead: bool,
}

pub(super) type Socket = Rc<RefCell<Wire>>;

impl Wire {
    /// Loses some of the bytes under way, and closes the connection or lets it fall silent.
    pub(super) fn cut(&mut self, is_silent: bool, random: &mut Random) {
        self.to_gateway.truncate(random.index(self.to_gateway.len() + 1));
        self.to_firm.truncate(random.index(self.to_firm.len() + 1));
        self.is_closed |= !is_silent && !self.is_dead;
        self.is_dead = true;
    }
}

/// How many of `waiting` bytes, requests or reports arrive in this round.
pub(super) fn arriving(waiting: usize, random: &mut Random) -> usize {
    if waiting == 0 || random.one_in(2) { waiting } else { random.index(waiting + 1) }
}

impl Message {
    /// A numeric field; 0 if it is absent.
    pub(super) fn number(&self, tag: u32) -> u64 {
        self.get(tag).parse().unwrap_or(0)
    }

    /// A hash of the fields that a resend must not change.
    pub(super) fn content(&self) -> u64 {
        let kept = self.fields().filter(|(tag, _)| ![9, 10, 43, 52, 122].contains(tag));
        let hash = |seed, text: &str| xxhash_rust::xxh3::xxh3_64_with_seed(text.as_bytes(), seed);
        kept.fold(0, |seed, (tag, value)| hash(seed ^ u64::from(tag), value))
    }
}
