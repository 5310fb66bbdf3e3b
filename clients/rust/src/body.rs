//! JSON encoding of request bodies.

use std::cell::Cell;
use std::fmt::Display;

use serde::ser::{self, Serialize, Serializer};
use serde_json::Value;

use crate::{Error, ErrorCode, Result};

/// The maximum nesting depth of a value. It is well above the server's default limit, but low enough to avoid
/// a stack overflow.
const DEPTH_MAX: u32 = 500;

/// Converts `value` to a JSON tree. Fails with `NUMBER_OUT_OF_RANGE` for NaN and infinities, which
/// `serde_json` would write as null, and with `INVALID_FIELD` for byte strings and cycles.
pub(crate) fn tree<T: Serialize + ?Sized>(value: &T) -> Result<Value> {
    let has_f32 = &Cell::new(false);
    value
        .serialize(Check { depth: 0, has_f32 })
        .map_err(|Refused(code, message)| Error::new(code, message))?;
    // `to_value` would widen 0.1f32 to 0.10000000149011612, whereas the text has 0.1.
    let tree = if has_f32.get() {
        serde_json::to_vec(value).and_then(|text| serde_json::from_slice(&text))
    } else {
        serde_json::to_value(value)
    };
    tree.map_err(|error| {
        Error::new(ErrorCode::InvalidField, format!("the value cannot be represented in JSON: {error}"))
    })
}

/// A serializer that only checks for values that JSON cannot represent.
#[derive(Clone, Copy)]
struct Check<'a> {
    depth: u32,
    has_f32: &'a Cell<bool>,
}

impl Check<'_> {
    fn deeper(self) -> Result<Self, Refused> {
        if self.depth < DEPTH_MAX {
            return Ok(Self { depth: self.depth + 1, ..self });
        }
        Err(ser::Error::custom(
            "a value contains itself or is nested too deeply; send a key instead of the reference",
        ))
    }
}

#[derive(Debug)]
struct Refused(ErrorCode, String);

impl Display for Refused {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.1)
    }
}

impl std::error::Error for Refused {}

impl ser::Error for Refused {
    fn custom<T: Display>(message: T) -> Self {
        Self(ErrorCode::InvalidField, message.to_string())
    }
}

macro_rules! fine {
    ($($method:ident($($type:ty),*);)*) => {
        $(fn $method(self, $(_: $type),*) -> Result<(), Refused> { Ok(()) })*
    };
}

macro_rules! open {
    ($($method:ident($($type:ty),*);)*) => {
        $(fn $method(self, $(_: $type),*) -> Result<Self, Refused> { self.deeper() })*
    };
}

impl Serializer for Check<'_> {
    type Ok = ();
    type Error = Refused;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    fn serialize_f64(self, value: f64) -> Result<(), Refused> {
        if value.is_finite() {
            return Ok(());
        }
        Err(Refused(
            ErrorCode::NumberOutOfRange,
            format!("the number {value} cannot be represented in JSON; use None"),
        ))
    }

    fn serialize_f32(self, value: f32) -> Result<(), Refused> {
        self.has_f32.set(true);
        self.serialize_f64(value.into())
    }

    fn serialize_bytes(self, _: &[u8]) -> Result<(), Refused> {
        Err(ser::Error::custom("bytes cannot be represented in JSON; use themisdb::Bytes"))
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Refused> {
        value.serialize(self.deeper()?)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<(), Refused> {
        value.serialize(self.deeper()?)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        value: &T,
    ) -> Result<(), Refused> {
        value.serialize(self.deeper()?)
    }

    fine! {
        serialize_bool(bool);
        serialize_i8(i8);
        serialize_i16(i16);
        serialize_i32(i32);
        serialize_i64(i64);
        serialize_i128(i128);
        serialize_u8(u8);
        serialize_u16(u16);
        serialize_u32(u32);
        serialize_u64(u64);
        serialize_u128(u128);
        serialize_char(char);
        serialize_str(&str);
        serialize_none();
        serialize_unit();
        serialize_unit_struct(&'static str);
        serialize_unit_variant(&'static str, u32, &'static str);
    }

    open! {
        serialize_seq(Option<usize>);
        serialize_tuple(usize);
        serialize_tuple_struct(&'static str, usize);
        serialize_tuple_variant(&'static str, u32, &'static str, usize);
        serialize_map(Option<usize>);
        serialize_struct(&'static str, usize);
        serialize_struct_variant(&'static str, u32, &'static str, usize);
    }
}

macro_rules! visits {
    ($($kind:ident: $method:ident($($name:ty)?);)*) => {
        $(impl ser::$kind for Check<'_> {
            type Ok = ();
            type Error = Refused;

            fn $method<T: Serialize + ?Sized>(
                &mut self,
                $(_: $name,)?
                value: &T,
            ) -> Result<(), Refused> {
                value.serialize(*self)
            }

            fn end(self) -> Result<(), Refused> {
                Ok(())
            }
        })*
    };
}

visits! {
    SerializeSeq: serialize_element();
    SerializeTuple: serialize_element();
    SerializeTupleStruct: serialize_field();
    SerializeTupleVariant: serialize_field();
    SerializeStruct: serialize_field(&'static str);
    SerializeStructVariant: serialize_field(&'static str);
}

impl ser::SerializeMap for Check<'_> {
    type Ok = ();
    type Error = Refused;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, _: &T) -> Result<(), Refused> {
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Refused> {
        value.serialize(*self)
    }

    fn end(self) -> Result<(), Refused> {
        Ok(())
    }
}
