//! The parameters of SQL statements. As in rust-postgres, the statement decides their types, except for bytes.

use std::fmt::Display;

use serde::ser::{self, Impossible, Serialize, Serializer};
use serde_json::Value;

use crate::Result;
use crate::body::tree;
use crate::hex_bytes::{BYTES_NAME, to_hex};

/// The list of parameters and the six dimensions of an array. Anything deeper can only be JSON.
const DEPTH_MAX: u32 = 7;

/// Returns the fields `params` and `types` of a request. Parameters that are not a sequence, such as those
/// of AQL, have no types.
pub(crate) fn parameters<P: Serialize + ?Sized>(params: &P) -> Result<(Value, Value)> {
    Ok(match classify(params, 0)? {
        Parameter::List(items) => {
            let types = items.iter().map(Parameter::sql_type).collect();
            (items.into_iter().map(Parameter::into_json).collect(), types)
        }
        _ => (tree(params)?, Value::Null),
    })
}

enum Parameter {
    Byte(u8),
    /// Hexadecimal digits.
    Bytes(String),
    List(Vec<Parameter>),
    Json(Value),
}

impl Parameter {
    fn sql_type(&self) -> &'static str {
        if matches!(self, Self::Bytes(_)) { "bytea" } else { "unknown" }
    }

    fn into_json(self) -> Value {
        match self {
            Self::Byte(byte) => byte.into(),
            Self::Bytes(digits) => format!("\\x{digits}").into(),
            Self::List(items) => items.into_iter().map(Self::into_json).collect(),
            Self::Json(value) => value,
        }
    }
}

fn classify<T: Serialize + ?Sized>(value: &T, depth: u32) -> Result<Parameter> {
    if depth <= DEPTH_MAX {
        match value.serialize(Classifier { depth }) {
            Ok(parameter) => return Ok(parameter),
            Err(Declined::Failed(error)) => return Err(error),
            Err(Declined::IsJson) => {}
        }
    }
    tree(value).map(Parameter::Json)
}

/// A serializer for the values whose JSON would hide their type. It declines all others.
struct Classifier {
    depth: u32,
}

#[derive(Debug)]
enum Declined {
    IsJson,
    Failed(crate::Error),
}

impl Display for Declined {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{self:?}")
    }
}

impl std::error::Error for Declined {}

impl ser::Error for Declined {
    /// The conversion to JSON meets the same error, and reports it.
    fn custom<T: Display>(_: T) -> Self {
        Self::IsJson
    }
}

type Classified<T = Parameter> = Result<T, Declined>;
type Never = Impossible<Parameter, Declined>;

macro_rules! decline {
    ($result:ty: $($method:ident($($type:ty),*);)*) => {
        $(fn $method(self, $(_: $type),*) -> Classified<$result> { Err(Declined::IsJson) })*
    };
}

impl Serializer for Classifier {
    type Ok = Parameter;
    type Error = Declined;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Never;
    type SerializeMap = Never;
    type SerializeStruct = Never;
    type SerializeStructVariant = Never;

    fn serialize_u8(self, value: u8) -> Classified {
        Ok(Parameter::Byte(value))
    }

    fn serialize_i128(self, value: i128) -> Classified {
        Ok(Parameter::Json(value.to_string().into()))
    }

    fn serialize_u128(self, value: u128) -> Classified {
        Ok(Parameter::Json(value.to_string().into()))
    }

    fn serialize_f32(self, value: f32) -> Classified {
        self.serialize_f64(value.into())
    }

    fn serialize_f64(self, value: f64) -> Classified {
        if value.is_finite() {
            return Err(Declined::IsJson);
        }
        Ok(Parameter::Json(value.to_string().replace("inf", "Infinity").into()))
    }

    fn serialize_bytes(self, value: &[u8]) -> Classified {
        Ok(Parameter::Bytes(to_hex(value)))
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Classified {
        classify(value, self.depth + 1).map_err(Declined::Failed)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: &'static str, value: &T) -> Classified {
        Ok(match self.serialize_some(value)? {
            Parameter::Json(Value::String(digits)) if name == BYTES_NAME => Parameter::Bytes(digits),
            inner => inner,
        })
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        _: &T,
    ) -> Classified {
        Err(Declined::IsJson)
    }

    fn serialize_seq(self, _: Option<usize>) -> Classified<Items> {
        Ok(Items { depth: self.depth, bytes: Vec::new(), others: Vec::new() })
    }

    fn serialize_tuple(self, _: usize) -> Classified<Items> {
        self.serialize_seq(None)
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Classified<Items> {
        self.serialize_seq(None)
    }

    decline! { Parameter:
        serialize_bool(bool);
        serialize_i8(i8);
        serialize_i16(i16);
        serialize_i32(i32);
        serialize_i64(i64);
        serialize_u16(u16);
        serialize_u32(u32);
        serialize_u64(u64);
        serialize_char(char);
        serialize_str(&str);
        serialize_none();
        serialize_unit();
        serialize_unit_struct(&'static str);
        serialize_unit_variant(&'static str, u32, &'static str);
    }

    decline! { Never:
        serialize_tuple_variant(&'static str, u32, &'static str, usize);
        serialize_map(Option<usize>);
        serialize_struct(&'static str, usize);
        serialize_struct_variant(&'static str, u32, &'static str, usize);
    }
}

/// The elements of a sequence. They are in `bytes` for as long as each is a `u8`.
struct Items {
    depth: u32,
    bytes: Vec<u8>,
    others: Vec<Parameter>,
}

impl Items {
    fn add<T: Serialize + ?Sized>(&mut self, value: &T) -> Classified<()> {
        match classify(value, self.depth + 1).map_err(Declined::Failed)? {
            // The outermost sequence is the list of parameters.
            Parameter::Byte(byte) if self.depth > 0 && self.others.is_empty() => self.bytes.push(byte),
            item => {
                self.others.extend(self.bytes.drain(..).map(Parameter::Byte));
                self.others.push(item);
            }
        }
        Ok(())
    }
}

macro_rules! collects {
    ($($kind:ident: $method:ident;)*) => {
        $(impl ser::$kind for Items {
            type Ok = Parameter;
            type Error = Declined;

            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Classified<()> {
                self.add(value)
            }

            fn end(self) -> Classified {
                let is_list = self.bytes.is_empty();
                Ok(if is_list { Parameter::List(self.others) } else { Parameter::Bytes(to_hex(&self.bytes)) })
            }
        })*
    };
}

collects! {
    SerializeSeq: serialize_element;
    SerializeTuple: serialize_element;
    SerializeTupleStruct: serialize_field;
}
