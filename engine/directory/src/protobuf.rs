//! Defines the directory's messages as prost messages, without protoc.
//!
//! The macros stand in for prost's derive, which cannot hold the store's shared [`Bytes`] and gives
//! no field tables for the JSON gateway. All encoding and parsing is prost's.
//!
//! Invariants: the same bytes are requests, log entries and snapshots, so equal messages must have
//! equal bytes in every release: fields in the order of their definition, default scalars left out,
//! a message that is not an `Option` always present, lists not packed. tests.rs pins them.
//! Limits: prost decodes 100 levels of nested messages.

use crate::{Bytes, Error};
use alloc::string::String;
use alloc::vec::Vec;
use prost::DecodeError;
use prost::bytes::{Buf, BufMut};
use prost::encoding::{self, DecodeContext, WireType};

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
    pub tag: u32,
    /// The field's name in the .proto file.
    pub name: &'static str,
    pub kind: Kind,
    pub is_repeated: bool,
}

/// A prost message with its field table.
pub trait Message: prost::Message + Default {
    fn descriptors() -> &'static [Descriptor];

    fn to_vec(&self) -> Vec<u8> {
        self.encode_to_vec()
    }

    /// # Errors
    /// [`Error::Malformed`].
    fn decode(bytes: &[u8]) -> Result<Self, Error> {
        <Self as prost::Message>::decode(bytes).map_err(|_| Error::Malformed)
    }

    /// Appends a frame: the encoding after its length (32 bits, little endian).
    fn frame(&self, out: &mut Vec<u8>) {
        let at = out.len();
        out.extend([0; 4]);
        self.encode_raw(out);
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

pub(crate) type Merged = Result<(), DecodeError>;

/// A type that a field can have. It selects prost's functions for that type.
pub(crate) trait Field: Default {
    const KIND: Kind;
    const IS_REPEATED: bool = false;

    /// True of a default value, which is not encoded.
    fn is_omitted(&self) -> bool {
        false
    }

    fn put(&self, tag: u32, out: &mut impl BufMut);

    fn put_len(&self, tag: u32) -> usize;

    fn take(&mut self, wire: WireType, from: &mut impl Buf, context: DecodeContext) -> Merged;
}

/// Implements [`Field`] by a module of `prost::encoding`. `.0` selects a wrapper's value.
macro_rules! scalar {
    ($ty:ty, $kind:expr, $module:ident $(, .$inner:tt)?) => {
        impl $crate::protobuf::Field for $ty {
            const KIND: $crate::protobuf::Kind = $kind;

            #[inline]
            fn is_omitted(&self) -> bool {
                *self == Self::default()
            }

            #[inline]
            fn put(&self, tag: u32, out: &mut impl prost::bytes::BufMut) {
                prost::encoding::$module::encode(tag, &(*self)$(.$inner)?, out);
            }

            #[inline]
            fn put_len(&self, tag: u32) -> usize {
                prost::encoding::$module::encoded_len(tag, &(*self)$(.$inner)?)
            }

            #[inline]
            fn take(
                &mut self,
                wire: prost::encoding::WireType,
                from: &mut impl prost::bytes::Buf,
                context: prost::encoding::DecodeContext,
            ) -> $crate::protobuf::Merged {
                prost::encoding::$module::merge(wire, &mut (*self)$(.$inner)?, from, context)
            }
        }
    };
}

scalar!(bool, Kind::Bool, bool);
scalar!(u64, Kind::Unsigned, uint64);
scalar!(i64, Kind::Signed, int64);
scalar!(String, Kind::Text, string);

impl Field for Bytes {
    const KIND: Kind = Kind::Bytes;

    #[inline]
    fn is_omitted(&self) -> bool {
        self.is_empty()
    }

    #[inline]
    fn put(&self, tag: u32, out: &mut impl BufMut) {
        encoding::encode_key(tag, WireType::LengthDelimited, out);
        encoding::encode_varint(self.len() as u64, out);
        out.put_slice(self);
    }

    #[inline]
    fn put_len(&self, tag: u32) -> usize {
        encoding::key_len(tag) + prost::length_delimiter_len(self.len()) + self.len()
    }

    #[inline]
    fn take(&mut self, wire: WireType, from: &mut impl Buf, context: DecodeContext) -> Merged {
        // A value that lies whole in the buffer is copied once. prost handles every other case.
        let mut rest = from.chunk();
        if wire == WireType::LengthDelimited
            && let Ok(len) = prost::decode_length_delimiter(&mut rest)
            && let Some(value) = rest.get(..len)
        {
            *self = Self::new(value);
            let used = from.chunk().len() - rest.len() + len;
            from.advance(used);
            return Ok(());
        }
        let mut value = Vec::new();
        encoding::bytes::merge(wire, &mut value, from, context).map(|()| *self = Self::new(value))
    }
}

impl<M: Message> Field for M {
    const KIND: Kind = Kind::Message(M::descriptors);

    fn put(&self, tag: u32, out: &mut impl BufMut) {
        encoding::message::encode(tag, self, out);
    }

    fn put_len(&self, tag: u32) -> usize {
        encoding::message::encoded_len(tag, self)
    }

    fn take(&mut self, wire: WireType, from: &mut impl Buf, context: DecodeContext) -> Merged {
        encoding::message::merge(wire, self, from, context)
    }
}

impl<T: Field> Field for Option<T> {
    const KIND: Kind = T::KIND;

    fn put(&self, tag: u32, out: &mut impl BufMut) {
        self.iter().for_each(|value| value.put(tag, out));
    }

    fn put_len(&self, tag: u32) -> usize {
        self.as_ref().map_or(0, |value| value.put_len(tag))
    }

    fn take(&mut self, wire: WireType, from: &mut impl Buf, context: DecodeContext) -> Merged {
        self.get_or_insert_default().take(wire, from, context)
    }
}

impl<T: Field> Field for Vec<T> {
    const KIND: Kind = T::KIND;
    const IS_REPEATED: bool = true;

    fn put(&self, tag: u32, out: &mut impl BufMut) {
        self.iter().for_each(|value| value.put(tag, out));
    }

    fn put_len(&self, tag: u32) -> usize {
        self.iter().map(|value| value.put_len(tag)).sum()
    }

    fn take(&mut self, wire: WireType, from: &mut impl Buf, context: DecodeContext) -> Merged {
        if let (Kind::Enum(_), WireType::LengthDelimited) = (T::KIND, wire) {
            return encoding::merge_loop(self, from, context, |list, packed, context| {
                list.take(WireType::Varint, packed, context)
            });
        }
        let mut value = T::default();
        value.take(wire, from, context).map(|()| self.push(value))
    }
}

macro_rules! descriptors {
    ($message:ident: $($tag:literal $name:expr, $ty:ty;)*) => {
        impl $crate::protobuf::Message for $message {
            fn descriptors() -> &'static [$crate::protobuf::Descriptor] {
                const {
                    &[$($crate::protobuf::Descriptor {
                        tag: $tag,
                        name: $name,
                        kind: <$ty as $crate::protobuf::Field>::KIND,
                        is_repeated: <$ty as $crate::protobuf::Field>::IS_REPEATED,
                    }),*]
                }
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

        descriptors!($name: $($tag [$($proto,)? stringify!($field)][0], $ty;)*);

        #[allow(unused_variables, reason = "a message may have no fields")]
        impl prost::Message for $name {
            fn encode_raw(&self, out: &mut impl prost::bytes::BufMut) {
                $(if !$crate::protobuf::Field::is_omitted(&self.$field) {
                    $crate::protobuf::Field::put(&self.$field, $tag, out);
                })*
            }

            fn encoded_len(&self) -> usize {
                0 $(+ match $crate::protobuf::Field::is_omitted(&self.$field) {
                    true => 0,
                    false => $crate::protobuf::Field::put_len(&self.$field, $tag),
                })*
            }

            fn merge_field(
                &mut self,
                tag: u32,
                wire: prost::encoding::WireType,
                from: &mut impl prost::bytes::Buf,
                context: prost::encoding::DecodeContext,
            ) -> $crate::protobuf::Merged {
                match tag {
                    $($tag => {
                        $crate::protobuf::Field::take(&mut self.$field, wire, from, context)
                    })*
                    _ => prost::encoding::skip_field(wire, tag, from, context),
                }
            }

            fn clear(&mut self) {
                *self = Self::default();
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

        descriptors!($name: $($tag [$($proto,)? stringify!($variant)][0], $ty;)+);

        impl prost::Message for $name {
            fn encode_raw(&self, out: &mut impl prost::bytes::BufMut) {
                match self {
                    Self::Unset => {}
                    $(Self::$variant(value) => $crate::protobuf::Field::put(value, $tag, out),)+
                }
            }

            fn encoded_len(&self) -> usize {
                match self {
                    Self::Unset => 0,
                    $(Self::$variant(value) => $crate::protobuf::Field::put_len(value, $tag),)+
                }
            }

            fn merge_field(
                &mut self,
                tag: u32,
                wire: prost::encoding::WireType,
                from: &mut impl prost::bytes::Buf,
                context: prost::encoding::DecodeContext,
            ) -> $crate::protobuf::Merged {
                loop {
                    match (tag, &mut *self) {
                        $(($tag, Self::$variant(value)) => {
                            return $crate::protobuf::Field::take(value, wire, from, context);
                        }
                        ($tag, _) => *self = Self::$variant(Default::default()),)+
                        _ => return prost::encoding::skip_field(wire, tag, from, context),
                    }
                }
            }

            fn clear(&mut self) {
                *self = Self::Unset;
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

        scalar!($name, $crate::protobuf::Kind::Enum(&[$(stringify!($value)),+]), uint64, .0);
    )+};
}
