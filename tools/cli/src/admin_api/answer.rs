//! Reads a node's answer as a document of the API.
//!
//! Many documents are requests too, and so refuse unknown keys. An answer of a newer node may have
//! such keys, and must still be printed. They are skipped here.

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{
    DeserializeOwned, Deserializer, Error as _, IntoDeserializer, Unexpected, Visitor,
};
use serde_json::{Error, Value};

/// The answer as a `T`, without the keys that this build does not know.
pub(crate) fn parse<T: DeserializeOwned>(answer: &Value) -> Result<T, Error> {
    T::deserialize(KnownKeys(answer))
}

/// Deserializes as its value does, but gives each struct only the keys that it declares.
struct KnownKeys<'a>(&'a Value);

impl<'a> Deserializer<'a> for KnownKeys<'a> {
    type Error = Error;

    fn deserialize_struct<V: Visitor<'a>>(
        self,
        _name: &'static str,
        keys: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let Value::Object(object) = self.0 else {
            return Err(Error::invalid_type(Unexpected::Other("another value"), &visitor));
        };
        let entries = object.iter().map(|(key, value)| (key.as_str(), Self(value)));
        visitor.visit_map(MapDeserializer::new(entries.filter(|(key, _)| keys.contains(key))))
    }

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.0 {
            Value::Array(items) => visitor.visit_seq(SeqDeserializer::new(items.iter().map(Self))),
            Value::Object(object) => {
                let entries = object.iter().map(|(key, value)| (key.as_str(), Self(value)));
                visitor.visit_map(MapDeserializer::new(entries))
            }
            Value::Number(number) => number.deserialize_any(visitor),
            Value::String(text) => visitor.visit_borrowed_str(text),
            Value::Bool(flag) => visitor.visit_bool(*flag),
            Value::Null => visitor.visit_unit(),
        }
    }

    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'a>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'a>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.0.deserialize_enum(name, variants, visitor)
    }

    fn deserialize_map<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        self.0.deserialize_map(visitor)
    }

    serde::forward_to_deserialize_any! {
        <V: Visitor<'a>>
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        unit_struct seq tuple tuple_struct identifier ignored_any
    }
}

impl<'a> IntoDeserializer<'a, Error> for KnownKeys<'a> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
