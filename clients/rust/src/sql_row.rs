//! Converts the rows of an SQL result to the types that the application has declared.

use serde::Deserialize;
use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, Error as _, IntoDeserializer, Visitor};
use serde_json::{Error, Result, Value};

use crate::{Bytes, SqlColumn};

/// Fills structs and maps by column name, and all other types by position.
pub(crate) struct Row<'a> {
    pub columns: &'a [SqlColumn],
    pub values: Vec<Value>,
}

impl<'a> Row<'a> {
    fn fields(self) -> impl Iterator<Item = (&'a str, Field<'a>)> {
        self.columns.iter().zip(self.values).map(|(column, value)| {
            let sql_type = column.sql_type.split(['(', '[']).next().unwrap_or_default();
            (column.name.as_str(), Field { sql_type, value })
        })
    }
}

impl<'de> Deserializer<'de> for Row<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        SeqDeserializer::new(self.fields().map(|(_, field)| field)).deserialize_any(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_map(MapDeserializer::new(self.fields()))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        self.deserialize_map(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct enum identifier ignored_any
    }
}

/// The value of a column, or an element of it. JSON carries decimals, NaN and bytes as strings, so the type
/// of the column decides whether a string may become a number or a `Vec<u8>`.
struct Field<'a> {
    /// Without its modifier. For an array, the type of the elements.
    sql_type: &'a str,
    value: Value,
}

impl Field<'_> {
    fn number_text(&self) -> Option<&str> {
        let is_number = matches!(self.sql_type, "numeric" | "real" | "double precision" | "oid");
        self.value.as_str().filter(|_| is_number)
    }

    fn bytes(&self) -> Result<Option<Vec<u8>>> {
        let is_bytes = self.sql_type == "bytea" && self.value.is_string();
        is_bytes.then(|| Bytes::deserialize(&self.value).map(|bytes| bytes.0)).transpose()
    }
}

/// Removes a fraction of zeros, so that `2.00` fills an integer.
fn without_zero_fraction(text: &str) -> &str {
    match text.split_once('.') {
        Some((whole, fraction)) if fraction.bytes().all(|digit| digit == b'0') => whole,
        _ => text,
    }
}

macro_rules! numbers {
    ($($method:ident: $type:ty => $visit:ident;)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            let Some(text) = self.number_text() else { return self.value.$method(visitor) };
            match without_zero_fraction(text).parse::<$type>() {
                Ok(number) => visitor.$visit(number),
                Err(_) => Err(Error::custom(format!("{text} does not fit {}", stringify!($type)))),
            }
        })*
    };
}

impl<'de> Deserializer<'de> for Field<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.value.deserialize_any(visitor)
    }

    numbers! {
        deserialize_i8: i8 => visit_i8;
        deserialize_i16: i16 => visit_i16;
        deserialize_i32: i32 => visit_i32;
        deserialize_i64: i64 => visit_i64;
        deserialize_i128: i128 => visit_i128;
        deserialize_u8: u8 => visit_u8;
        deserialize_u16: u16 => visit_u16;
        deserialize_u32: u32 => visit_u32;
        deserialize_u64: u64 => visit_u64;
        deserialize_u128: u128 => visit_u128;
        deserialize_f32: f32 => visit_f32;
        deserialize_f64: f64 => visit_f64;
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.value.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if let Some(bytes) = self.bytes()? {
            return SeqDeserializer::new(bytes.into_iter()).deserialize_any(visitor);
        }
        let Self { sql_type, value: Value::Array(items) } = self else {
            return self.deserialize_any(visitor);
        };
        SeqDeserializer::new(items.into_iter().map(|value| Field { sql_type, value }))
            .deserialize_any(visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self.bytes()? {
            Some(bytes) => visitor.visit_byte_buf(bytes),
            None => self.deserialize_any(visitor),
        }
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.value.deserialize_map(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        self.value.deserialize_enum(name, variants, visitor)
    }

    serde::forward_to_deserialize_any! {
        bool char str string unit unit_struct tuple_struct struct identifier ignored_any
    }
}

impl IntoDeserializer<'_, Error> for Field<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
