//! Transcodes between JSON and Protocol Buffers as etcd's gateway does: bytes in base64, 64-bit
//! numbers as strings, default values left out, unknown fields ignored.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use gavel_directory::protobuf::{Descriptor, Kind};
use prost::encoding::{self, WireType};
use serde_json::Value;
use std::fmt::Write;

/// A field's value on the wire.
#[derive(Clone, Copy)]
enum Raw<'a> {
    Varint(u64),
    Bytes(&'a [u8]),
}

/// The fields of the message that `tag` holds.
pub(crate) fn fields_of(parent: &[Descriptor], tag: u32) -> &'static [Descriptor] {
    match parent.iter().find(|field| field.tag == tag).map(|field| field.kind) {
        Some(Kind::Message(fields)) => fields(),
        _ => &[],
    }
}

/// Normalises a field name, so that `range_end` and `rangeEnd` compare equal.
fn letters(name: &str) -> impl Iterator<Item = u8> {
    name.bytes().filter(|byte| *byte != b'_').map(|byte| byte.to_ascii_lowercase())
}

pub(crate) fn to_protobuf(value: &Value, fields: &[Descriptor]) -> Result<Vec<u8>, String> {
    let mut out = Vec::new();
    for (name, value) in value.as_object().ok_or("expected an object")? {
        let Some(field) = fields.iter().find(|it| letters(it.name).eq(letters(name))) else {
            continue;
        };
        let values = match value {
            Value::Null => &[],
            Value::Array(values) if field.is_repeated => &values[..],
            value => std::slice::from_ref(value),
        };
        for value in values {
            put(value, field, &mut out).map_err(|what| format!("{}: {what}", field.name))?;
        }
    }
    Ok(out)
}

fn put(value: &Value, field: &Descriptor, out: &mut Vec<u8>) -> Result<(), String> {
    let text = value.as_str().ok_or("expected a string");
    let bytes;
    let raw = match field.kind {
        Kind::Bool => Raw::Varint(value.as_bool().ok_or("expected true or false")?.into()),
        Kind::Signed => {
            let number = integer(value).and_then(|it| i64::try_from(it).ok());
            Raw::Varint(number.ok_or("expected a 64-bit integer")? as u64)
        }
        Kind::Unsigned => {
            let number = integer(value).and_then(|it| u64::try_from(it).ok());
            Raw::Varint(number.ok_or("expected an unsigned 64-bit integer")?)
        }
        Kind::Enum(names) => {
            let named = names.iter().position(|name| text == Ok(name)).map(|at| at as u64);
            let number = named.or_else(|| integer(value)?.try_into().ok());
            Raw::Varint(number.ok_or_else(|| format!("expected one of {}", names.join(", ")))?)
        }
        Kind::Text => Raw::Bytes(text?.as_bytes()),
        Kind::Bytes => {
            let text = text?.replace(['\r', '\n'], "");
            let text = text.trim_end_matches('=');
            let decoded = STANDARD_NO_PAD.decode(text).or_else(|_| URL_SAFE_NO_PAD.decode(text));
            bytes = decoded.map_err(|error| format!("illegal base64 data: {error}"))?;
            Raw::Bytes(&bytes)
        }
        Kind::Message(fields) => {
            bytes = to_protobuf(value, fields())?;
            Raw::Bytes(&bytes)
        }
    };
    match raw {
        Raw::Varint(number) => encoding::uint64::encode(field.tag, &number, out),
        Raw::Bytes(bytes) => encoding::bytes::encode(field.tag, &bytes.to_vec(), out),
    }
    Ok(())
}

/// Parses a JSON number or string as an integer. `1.0` and `1e3` count, as far as a double is
/// exact.
fn integer(value: &Value) -> Option<i128> {
    const EXACT: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;
    let (whole, real) = match value {
        Value::Number(number) => (number.as_i128(), number.as_f64()),
        Value::String(text) => (text.parse().ok(), text.parse().ok()),
        _ => return None,
    };
    whole.or(real.filter(|it| it.fract() == 0.0 && it.abs() < EXACT).map(|it| it as i128))
}

/// The next field of a message that we have encoded, which has no other wire types than these.
fn take_field<'a>(bytes: &mut &'a [u8]) -> Option<(u32, Raw<'a>)> {
    let (tag, wire) = encoding::decode_key(bytes).ok()?;
    let number = encoding::decode_varint(bytes).ok()?;
    match wire {
        WireType::Varint => Some((tag, Raw::Varint(number))),
        _ => Some((tag, Raw::Bytes(bytes.split_off(..number as usize)?))),
    }
}

/// `bytes` come from our own encoder, which keeps a repeated field's values together.
pub(crate) fn from_protobuf(mut bytes: &[u8], fields: &[Descriptor], out: &mut String) {
    let mut values = std::iter::from_fn(|| take_field(&mut bytes)).peekable();
    out.push('{');
    while let Some((tag, raw)) = values.next() {
        let field = fields.iter().find(|it| it.tag == tag).expect("the encoder has these fields");
        out.extend(["\"", field.name, if field.is_repeated { "\":[" } else { "\":" }]);
        write_value(raw, field, out);
        while let Some((_, raw)) = values.next_if(|next| next.0 == tag) {
            out.push(',');
            write_value(raw, field, out);
        }
        out.extend(field.is_repeated.then_some(']'));
        out.extend(values.peek().map(|_| ','));
    }
    out.push('}');
}

fn write_value(raw: Raw<'_>, field: &Descriptor, out: &mut String) {
    let written = match (raw, field.kind) {
        (Raw::Bytes(bytes), Kind::Message(fields)) => return from_protobuf(bytes, fields(), out),
        (Raw::Bytes(bytes), Kind::Text) => {
            write!(out, "{}", Value::from(String::from_utf8_lossy(bytes)))
        }
        (Raw::Bytes(bytes), _) => write!(out, "\"{}\"", STANDARD.encode(bytes)),
        (Raw::Varint(number), Kind::Bool) => write!(out, "{}", number != 0),
        (Raw::Varint(number), Kind::Enum(names)) => write!(out, "\"{}\"", names[number as usize]),
        (Raw::Varint(number), Kind::Signed) => write!(out, "\"{}\"", number as i64),
        // The API's only 32-bit field.
        (Raw::Varint(number), _) if field.name == "hash" => write!(out, "{number}"),
        (Raw::Varint(number), _) => write!(out, "\"{number}\""),
    };
    written.expect("a string takes any text");
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_integer_may_have_a_zero_fraction_or_an_exponent() {
        let taken = [json!(1.0), json!("1e3"), json!("-9223372036854775807"), json!(u64::MAX)];
        let expected = [1, 1_000, (i64::MIN + 1).into(), u64::MAX.into()];
        assert_eq!(taken.map(|it| integer(&it)), expected.map(Some));
        assert_eq!([json!(1.5), json!(1e18), json!("NaN")].map(|it| integer(&it)), [None; 3]);
    }
}
