//! The public feed's vocabulary: channels, sessions, and a numbered message on its way out.
//!
//! Not here: the messages' formats (gavel-wire), what is published when (gavel-session).

use crate::order_codes::code;
use crate::{DefineSymbol, Index, Price};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, TryFromBytes};

/// Bytes of a [`FeedMessage`]'s buffer, which holds the longest message of either channel.
pub const FEED_MESSAGE_BYTES_MAX: usize = 70;

/// One unit of an ITCH price: 0.0001.
pub const ITCH_PRICE_UNIT: Price = Price(100_000);
/// The highest price of ITCH: 200,000.
pub const ITCH_PRICE_MAX: Price = Price(2_000_000_000 * ITCH_PRICE_UNIT.0);
/// Characters of a name in ITCH.
pub const ITCH_NAME_BYTES: usize = 8;

code! {
    /// A channel of the feed. Each has its own session name and message numbers.
    FeedChannel {
        /// Nasdaq TotalView-ITCH 5.0.
        Itch = 0,
        /// SBE messages with 64-bit prices and quantities, for instruments that ITCH cannot hold.
        Wide = 1,
    }
}

impl FeedChannel {
    /// Both channels, in the order of their codes.
    pub const BOTH: [Self; 2] = [Self::Itch, Self::Wide];

    /// The channel's name in the configuration, the admin API and on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Itch => "itch",
            Self::Wide => "wide",
        }
    }

    /// The channel of an instrument with this definition and name.
    #[must_use]
    pub fn of(definition: &DefineSymbol, name: &str) -> Self {
        if Self::obstacle(definition, name).is_some() { Self::Wide } else { Self::Itch }
    }

    /// Why ITCH cannot hold an instrument; `None` if it can. One without a name is called `#ID`.
    #[must_use]
    pub fn obstacle(definition: &DefineSymbol, name: &str) -> Option<&'static str> {
        let DefineSymbol { tick, price_min, price_max, qty_max, qty_scale, .. } = *definition;
        let is_long = match name {
            "" => definition.symbol.0 >= 10_u32.pow(ITCH_NAME_BYTES as u32 - 1),
            _ => name.len() > ITCH_NAME_BYTES,
        };
        let is_fine = [tick, price_min].iter().any(|price| price.0 % ITCH_PRICE_UNIT.0 != 0);
        let obstacles = [
            (is_long, "its name has more than 8 characters"),
            (
                !name.bytes().all(|byte| byte.is_ascii_graphic()),
                "its name has a space or is not ASCII",
            ),
            (price_min < Price(1), "its prices may be 0 or less"),
            (is_fine, "its tick has more than 4 decimals"),
            (qty_scale > 0, "its quantities have decimals"),
            (price_max > ITCH_PRICE_MAX, "its price_max is above 200000"),
            (qty_max.0 > u32::MAX.into(), "its qty_max is above 4294967295"),
        ];
        obstacles.into_iter().find_map(|(holds, why)| holds.then_some(why))
    }
}

code! {
    /// The event code of ITCH's System Event message, which marks a stage of the feed's session.
    SystemEventCode {
        StartOfMessages = b'O',
        /// Sent after the messages that announce the instruments and their states.
        StartOfSystemHours = b'S',
        StartOfMarketHours = b'Q',
        EndOfMarketHours = b'M',
        EndOfSystemHours = b'E',
        EndOfMessages = b'C',
    }
}

code! {
    /// An instrument's state, as the feed tells it.
    TradingState {
        Halted = 2,
        Trading = 17,
        Closed = 18,
        /// Orders are collected for an auction, and the book may be crossed.
        Call = 21,
        /// The instrument is delisted, has moved to the other channel, or was renamed.
        Delisted = 100,
    }
}

code! {
    /// The kind of an auction. The codes are ITCH's.
    CrossType {
        Opening = b'O',
        Closing = b'C',
        /// The auction follows a halt.
        Halt = b'H',
    }
}

code! {
    /// The side that an auction would leave unfilled. The codes are ITCH's.
    ImbalanceSide {
        Buy = b'B',
        Sell = b'S',
        Balanced = b'N',
        /// Nothing would trade.
        NoCross = b'O',
    }
}

/// A session of the feed. Both channels number their messages from 1 in each session.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(transparent)]
pub struct FeedSession(pub u64);

impl FeedSession {
    /// Stands for "no session".
    pub const NONE: Self = Self(0);
    /// The number of session names for one day: four digits of base 36, shared by the two channels.
    const TAGS: u64 = 36_u64.pow(4) / 2;

    /// The next session, on `day` (YYMMDD). `entropy` selects its name, which differs from that of
    /// `self`.
    #[must_use]
    pub const fn successor(self, day: u32, entropy: u64) -> Self {
        let day = (day as u64) << 32;
        let tag = entropy % Self::TAGS;
        Self(day | if day | tag == self.0 { (tag + 1) % Self::TAGS } else { tag })
    }

    /// The session's day, as the decimal number YYMMDD.
    #[must_use]
    pub const fn day(self) -> u32 {
        (self.0 >> 32) as u32
    }

    /// The name that MoldUDP64 and SoupBinTCP carry: YYMMDD and four digits or capitals.
    #[must_use]
    pub fn name(self, channel: FeedChannel) -> [u8; 10] {
        let write = |into: &mut [u8], mut number: u64, base: u64| {
            for digit in into.iter_mut().rev() {
                *digit = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"[(number % base) as usize];
                number /= base;
            }
        };
        let mut name = [0; 10];
        write(&mut name[..6], self.day().into(), 10);
        write(&mut name[6..], 2 * u64::from(self.0 as u32) + channel as u64, 36);
        name
    }
}

/// An encoded message of the feed, or the end of a channel's session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct FeedMessage {
    /// The record that caused the message. It must be committed before the message leaves.
    pub index: Index,
    /// The message's number; at the end of a session, the number after its last message.
    pub number: u64,
    pub session: FeedSession,
    pub channel: FeedChannel,
    /// The used bytes of `buffer`; 0 at the end of a session.
    pub len: u8,
    pub buffer: [u8; FEED_MESSAGE_BYTES_MAX],
}

const _: () = assert!(size_of::<FeedMessage>() == 96);

impl Default for FeedMessage {
    #[inline]
    fn default() -> Self {
        Self::EMPTY
    }
}

impl FeedMessage {
    /// A message without content.
    pub const EMPTY: Self = Self {
        index: Index(0),
        number: 0,
        session: FeedSession::NONE,
        channel: FeedChannel::Itch,
        len: 0,
        buffer: [0; FEED_MESSAGE_BYTES_MAX],
    };

    /// The encoded message; empty at the end of a session.
    #[must_use]
    #[inline]
    pub fn bytes(&self) -> &[u8] {
        &self.buffer[..self.len.into()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Qty, StpInstruction, SymbolId};

    #[test]
    fn an_instrument_is_on_itch_up_to_the_last_value_that_itch_holds() {
        let widest = DefineSymbol {
            request_id: 0,
            tick: ITCH_PRICE_UNIT,
            price_min: ITCH_PRICE_UNIT,
            price_max: Price(200_000_000_000_000),
            lot: Qty(1),
            qty_max: Qty(4_294_967_295),
            protection: Price(0),
            symbol: SymbolId(9_999_999),
            qty_scale: 0,
            stp: StpInstruction::Allow,
            reserved: [0; 2],
        };
        for name in ["", "BRK.B-WS"] {
            assert_eq!(FeedChannel::obstacle(&widest, name), None);
        }
        let beyond = [
            (widest, "BRK.B-WSX"),
            (widest, "\u{c4}G"),
            (widest, "A B"),
            (DefineSymbol { symbol: SymbolId(10_000_000), ..widest }, ""),
            (DefineSymbol { tick: Price(50_000), ..widest }, "A"),
            (DefineSymbol { price_max: Price(200_000_000_100_000), ..widest }, "A"),
            (DefineSymbol { qty_scale: 1, ..widest }, "A"),
            (DefineSymbol { qty_max: Qty(4_294_967_296), ..widest }, "A"),
        ];
        for (definition, name) in beyond {
            assert_eq!(FeedChannel::of(&definition, name), FeedChannel::Wide, "{definition:?}");
        }
    }

    #[test]
    fn channels_and_successive_sessions_have_different_names() {
        let first = FeedSession::NONE.successor(270_104, 18);
        assert_eq!(FeedChannel::BOTH.map(|it| first.name(it)), [*b"2701040010", *b"2701040011"]);
        assert_eq!(first.successor(270_104, 18).name(FeedChannel::Itch), *b"2701040012");
    }
}
