//! The Protocol Buffers encoding of requests, log entries and snapshots.
//!
//! Why not prost: docs/directory-protocol.md, "Own codec".
//!
//! Invariants: equal messages have equal bytes; unknown fields are skipped.
//! Limits: [`DEPTH_MAX`].
//! Source: protobuf.dev, "Encoding".

use crate::limits::DEPTH_MAX;
use crate::{Bytes, Error};
use alloc::string::String;
use alloc::vec::Vec;

/// A field's value on the wire.
#[derive(Clone, Copy, Debug)]
pub enum Raw<'a> {
    Varint(u64),
    Bytes(&'a [u8]),
}

/// A field's type, for transcoding to and from JSON.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    Bool,
    Signed,
    Unsigned,
    Bytes,
    Text,
    /// The names of the values, from 0.
    Enum(&'static [&'static str]),
    Message(fn() -> &'static [Descriptor]),
}

/// One field of a message.
#[derive(Clone, Copy, Debug)]
pub struct Descriptor {
    pub tag: u64,
    /// As in the .proto file.
    pub name: &'static str,
    pub kind: Kind,
    pub is_repeated: bool,
}

/// A message.
pub trait Message: Default {
    fn descriptors() -> &'static [Descriptor];

    /// Appends the encoding.
    fn encode(&self, out: &mut Vec<u8>);

    /// Takes one field.
    ///
    /// # Errors
    /// [`Error::Malformed`], as for every decoder here.
    fn merge_field(&mut self, tag: u64, raw: Raw<'_>, depth: usize) -> Result<(), Error>;

    fn to_vec(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(128);
        self.encode(&mut out);
        out
    }

    fn decode(bytes: &[u8]) -> Result<Self, Error> {
        let mut message = Self::default();
        Field::merge(&mut message, Raw::Bytes(bytes), 0)?;
        Ok(message)
    }

    /// Appends a frame: the encoding after its length (32 bits, little endian).
    fn frame(&self, out: &mut Vec<u8>) {
        let at = out.len();
        out.extend([0; 4]);
        self.encode(out);
        let len = (out.len() - at - 4) as u32;
        out[at..at + 4].copy_from_slice(&len.to_le_bytes());
    }
}

/// Takes the first frame's body off the bytes, if it is complete.
pub fn take_frame<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (len, rest) = bytes.split_first_chunk()?;
    let (frame, rest) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)?;
    *bytes = rest;
    Some(frame)
}

/// The same for a gRPC message: a flag, its length (32 bits, big endian), its bytes.
pub fn take_grpc_message<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let ([_, len @ ..], rest) = bytes.split_first_chunk::<5>()?;
    let (message, rest) = rest.split_at_checked(u32::from_be_bytes(*len) as usize)?;
    *bytes = rest;
    Some(message)
}

/// A type that a field can have.
pub trait Field: Default {
    const KIND: Kind;
    const IS_REPEATED: bool = false;

    /// True of a default value, which is not encoded.
    fn is_omitted(&self) -> bool {
        false
    }

    fn put(&self, tag: u64, out: &mut Vec<u8>);

    fn merge(&mut self, raw: Raw<'_>, depth: usize) -> Result<(), Error>;
}

#[inline]
fn put_varint(mut number: u64, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

#[inline]
fn take_varint(bytes: &mut &[u8]) -> Result<u64, Error> {
    if let [byte @ ..0x80, ref rest @ ..] = **bytes {
        *bytes = rest;
        return Ok(byte.into());
    }
    let mut number = 0;
    for (at, byte) in bytes.iter().take(10).enumerate() {
        number |= u64::from(byte & 0x7f) << (7 * at);
        if *byte < 0x80 {
            *bytes = &bytes[at + 1..];
            return Ok(number);
        }
    }
    Err(Error::Malformed)
}

impl<'a> Raw<'a> {
    /// Takes the next field and its tag off the bytes.
    #[inline]
    pub fn take(bytes: &mut &'a [u8]) -> Result<(u64, Self), Error> {
        let key = take_varint(bytes)?;
        let len = match key & 7 {
            0 => return Ok((key >> 3, Self::Varint(take_varint(bytes)?))),
            1 => 8,
            2 => take_varint(bytes)? as usize,
            5 => 4,
            _ => return Err(Error::Malformed),
        };
        Ok((key >> 3, Self::Bytes(bytes.split_off(..len).ok_or(Error::Malformed)?)))
    }

    /// Appends it as a field. Inlined, so that the tag is a constant (benches/directory.py).
    #[inline(always)]
    pub fn put(self, tag: u64, out: &mut Vec<u8>) {
        match self {
            Self::Varint(number) => {
                put_varint(tag << 3, out);
                put_varint(number, out);
            }
            Self::Bytes(bytes) => {
                put_varint(tag << 3 | 2, out);
                put_varint(bytes.len() as u64, out);
                out.extend_from_slice(bytes);
            }
        }
    }

    pub fn varint(self) -> Result<u64, Error> {
        if let Self::Varint(number) = self { Ok(number) } else { Err(Error::Malformed) }
    }

    pub fn bytes(self) -> Result<&'a [u8], Error> {
        if let Self::Bytes(bytes) = self { Ok(bytes) } else { Err(Error::Malformed) }
    }
}

macro_rules! scalar {
    ($ty:ty, $kind:expr, |$own:ident| $to:expr, |$raw:ident| $from:expr) => {
        impl $crate::codec::Field for $ty {
            const KIND: $crate::codec::Kind = $kind;

            #[inline]
            fn is_omitted(&self) -> bool {
                *self == Self::default()
            }

            #[inline]
            fn put(&self, tag: u64, out: &mut alloc::vec::Vec<u8>) {
                let $own = self;
                $to.put(tag, out);
            }

            #[inline]
            fn merge(
                &mut self,
                $raw: $crate::codec::Raw<'_>,
                _: usize,
            ) -> Result<(), $crate::Error> {
                *self = $from;
                Ok(())
            }
        }
    };
}

scalar!(bool, Kind::Bool, |it| Raw::Varint(u64::from(*it)), |raw| raw.varint()? != 0);
scalar!(u64, Kind::Unsigned, |it| Raw::Varint(*it), |raw| raw.varint()?);
scalar!(i64, Kind::Signed, |it| Raw::Varint(*it as u64), |raw| raw.varint()? as i64);
scalar!(Bytes, Kind::Bytes, |it| Raw::Bytes(it), |raw| Bytes::new(raw.bytes()?));
scalar!(String, Kind::Text, |it| Raw::Bytes(it.as_bytes()), |raw| {
    str::from_utf8(raw.bytes()?).map_err(|_| Error::Malformed)?.into()
});

/// Writes the length of what follows `at` in place of the one byte that was reserved there.
fn patch_length(out: &mut Vec<u8>, at: usize) {
    let (end, len) = (out.len(), out.len() - at - 1);
    out[at] = len as u8;
    if len >= 0x80 {
        out[at] |= 0x80;
        put_varint(len as u64 >> 7, out);
        let more = out.len() - end;
        out[at + 1..].rotate_right(more);
    }
}

impl<M: Message> Field for M {
    const KIND: Kind = Kind::Message(M::descriptors);

    fn put(&self, tag: u64, out: &mut Vec<u8>) {
        Raw::Bytes(&[]).put(tag, out);
        let at = out.len() - 1;
        self.encode(out);
        patch_length(out, at);
    }

    fn merge(&mut self, raw: Raw<'_>, depth: usize) -> Result<(), Error> {
        let mut bytes = raw.bytes()?;
        if depth > DEPTH_MAX {
            return Err(Error::Malformed);
        }
        while !bytes.is_empty() {
            let (tag, raw) = Raw::take(&mut bytes)?;
            self.merge_field(tag, raw, depth + 1)?;
        }
        Ok(())
    }
}

impl<T: Field> Field for Option<T> {
    const KIND: Kind = T::KIND;

    fn put(&self, tag: u64, out: &mut Vec<u8>) {
        self.iter().for_each(|value| value.put(tag, out));
    }

    fn merge(&mut self, raw: Raw<'_>, depth: usize) -> Result<(), Error> {
        self.get_or_insert_default().merge(raw, depth)
    }
}

impl<T: Field> Field for Vec<T> {
    const KIND: Kind = T::KIND;
    const IS_REPEATED: bool = true;

    fn put(&self, tag: u64, out: &mut Vec<u8>) {
        self.iter().for_each(|value| value.put(tag, out));
    }

    fn merge(&mut self, raw: Raw<'_>, depth: usize) -> Result<(), Error> {
        if let (Kind::Enum(_), Raw::Bytes(mut packed)) = (T::KIND, raw) {
            while !packed.is_empty() {
                self.merge(Raw::Varint(take_varint(&mut packed)?), depth)?;
            }
            return Ok(());
        }
        let mut value = T::default();
        value.merge(raw, depth)?;
        self.push(value);
        Ok(())
    }
}

macro_rules! descriptors {
    ($($tag:literal $name:expr, $ty:ty;)*) => {
        fn descriptors() -> &'static [$crate::codec::Descriptor] {
            const {
                &[$($crate::codec::Descriptor {
                    tag: $tag,
                    name: $name,
                    kind: <$ty as $crate::codec::Field>::KIND,
                    is_repeated: <$ty as $crate::codec::Field>::IS_REPEATED,
                }),*]
            }
        }
    };
}

/// Defines messages. A field is `TAG name: Type`, with its .proto name before the colon if that
/// differs.
macro_rules! messages {
    ($($(#[$doc:meta])* $vis:vis struct $name:ident {
        $($(#[$field_doc:meta])* $tag:literal $field:ident $($proto:literal)?: $ty:ty),* $(,)?
    })+) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, Default, PartialEq, Eq)]
        $vis struct $name { $($(#[$field_doc])* $vis $field: $ty),* }

        #[allow(unused_variables, reason = "a message may have no fields")]
        impl $crate::codec::Message for $name {
            descriptors!($($tag [$($proto,)? stringify!($field)][0], $ty;)*);

            fn encode(&self, out: &mut alloc::vec::Vec<u8>) {
                $(if !$crate::codec::Field::is_omitted(&self.$field) {
                    $crate::codec::Field::put(&self.$field, $tag, out);
                })*
            }

            fn merge_field(&mut self, tag: u64, raw: $crate::codec::Raw<'_>, depth: usize)
                -> Result<(), $crate::Error>
            {
                match tag {
                    $($tag => $crate::codec::Field::merge(&mut self.$field, raw, depth),)*
                    _ => Ok(()),
                }
            }
        }
    )+};
}

/// Defines messages that consist of one `oneof`.
macro_rules! oneofs {
    ($($(#[$doc:meta])* $vis:vis enum $name:ident {
        $($(#[$variant_doc:meta])* $tag:literal $variant:ident($ty:ty) $($proto:literal)?),+ $(,)?
    })+) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, Default, PartialEq, Eq)]
        $vis enum $name {
            /// No known field is set.
            #[default]
            Unset,
            $($(#[$variant_doc])* $variant($ty)),+
        }

        impl $crate::codec::Message for $name {
            descriptors!($($tag [$($proto,)? stringify!($variant)][0], $ty;)+);

            fn encode(&self, out: &mut alloc::vec::Vec<u8>) {
                match self {
                    Self::Unset => {}
                    $(Self::$variant(value) => $crate::codec::Field::put(value, $tag, out),)+
                }
            }

            fn merge_field(&mut self, tag: u64, raw: $crate::codec::Raw<'_>, depth: usize)
                -> Result<(), $crate::Error>
            {
                match tag {
                    $($tag => {
                        let mut value = <$ty>::default();
                        $crate::codec::Field::merge(&mut value, raw, depth)?;
                        *self = Self::$variant(value);
                    })+
                    _ => {}
                }
                Ok(())
            }
        }
    )+};
}

/// Defines open enumerations, whose values count from 0.
macro_rules! enumerations {
    ($($name:ident { $($value:ident = $number:literal),+ })+) => {$(
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct $name(pub u64);

        impl $name { $(pub const $value: Self = Self($number);)+ }

        scalar!(
            $name,
            $crate::codec::Kind::Enum(&[$(stringify!($value)),+]),
            |it| $crate::codec::Raw::Varint(it.0),
            |raw| Self(raw.varint()?)
        );
    )+};
}
