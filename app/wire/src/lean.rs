//! Reads JSON with as little generated code as possible, for the consoles.
//!
//! For each type, `serde_json` has a copy of its parser's loops, and serde's derived code can also read a struct from a
//! list. Together that was almost half of what a browser loaded for an app's page. Here the text is parsed once, into a
//! [`Value`], and a struct is read only from an object. The members of an object arrive sorted by name.

use serde::de::value::BorrowedStrDeserializer;
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, EnumAccess, Expected, MapAccess, SeqAccess,
    Unexpected, VariantAccess, Visitor,
};
use serde::{Deserializer, forward_to_deserialize_any};
use serde_json::{Error, Map, Result, Value, map};

/// Like [`serde_json::from_str`].
///
/// # Errors
/// If the text is not JSON, or does not fit the type.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T> {
    from_value(&parse(text)?)
}

/// Like [`serde_json::from_value`].
///
/// # Errors
/// If the value does not fit the type.
pub fn from_value<T: DeserializeOwned>(value: &Value) -> Result<T> {
    T::deserialize(Reader(value))
}

#[inline(never)]
fn parse(text: &str) -> Result<Value> {
    serde_json::from_str(text)
}

#[derive(Clone, Copy)]
struct Reader<'a>(&'a Value);

impl<'a> Reader<'a> {
    #[inline(never)]
    fn members(self, wanted: &dyn Expected) -> Result<Members<'a>> {
        self.0.as_object().map(Members::of).ok_or_else(|| self.is_not(wanted))
    }

    /// `length` is that of a tuple.
    #[inline(never)]
    fn items(self, length: Option<usize>, wanted: &dyn Expected) -> Result<Items<'a>> {
        match self.0.as_array() {
            Some(all) if length.is_none_or(|it| it == all.len()) => Ok(Items(all.iter())),
            Some(all) => Err(de::Error::invalid_length(all.len(), wanted)),
            None => Err(self.is_not(wanted)),
        }
    }

    #[inline(never)]
    fn variant(self, wanted: &dyn Expected) -> Result<Variant<'a>> {
        let only = self.0.as_object().filter(|it| it.len() == 1).and_then(|it| it.iter().next());
        match (self.0, only) {
            (Value::String(name), _) => Ok(Variant { name, content: &Value::Null }),
            (_, Some((name, content))) => Ok(Variant { name, content }),
            (_, None) => Err(self.is_not(wanted)),
        }
    }

    fn is_not(self, wanted: &dyn Expected) -> Error {
        let found = match self.0 {
            Value::Null => Unexpected::Other("null"),
            Value::Bool(it) => Unexpected::Bool(*it),
            Value::Number(_) => Unexpected::Other("number"),
            Value::String(it) => Unexpected::Str(it),
            Value::Array(_) => Unexpected::Seq,
            Value::Object(_) => Unexpected::Map,
        };
        de::Error::invalid_type(found, wanted)
    }
}

/// What has no parts is read by `serde_json`, whose code for that all types share.
macro_rules! as_serde_json_does {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            self.0.$method(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Reader<'de> {
    type Error = Error;

    as_serde_json_does! {
        deserialize_any deserialize_bool deserialize_char deserialize_str deserialize_string
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_f32 deserialize_f64
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_bytes deserialize_byte_buf
        deserialize_unit deserialize_identifier deserialize_ignored_any
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let items = self.items(None, &visitor)?;
        visitor.visit_seq(items)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        let items = self.items(Some(length), &visitor)?;
        visitor.visit_seq(items)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let members = self.members(&visitor)?;
        visitor.visit_map(members)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value> {
        self.deserialize_map(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value> {
        let variant = self.variant(&visitor)?;
        visitor.visit_enum(variant)
    }
}

struct Items<'a>(std::slice::Iter<'a, Value>);

impl<'de> SeqAccess<'de> for Items<'de> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        self.0.next().map(|item| seed.deserialize(Reader(item))).transpose()
    }
}

struct Members<'a> {
    rest: map::Iter<'a>,
    /// That of the name that was read last.
    value: &'a Value,
}

impl<'a> Members<'a> {
    fn of(object: &'a Map<String, Value>) -> Self {
        Self { rest: object.iter(), value: &Value::Null }
    }

    #[inline(never)]
    fn advance(&mut self) -> Option<Name<'a>> {
        let (name, value) = self.rest.next()?;
        self.value = value;
        Some(Name(name))
    }
}

impl<'de> MapAccess<'de> for Members<'de> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        self.advance().map(|name| seed.deserialize(name)).transpose()
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value> {
        seed.deserialize(Reader(self.value))
    }
}

/// The name of a member or of a variant. As the key of a map, it may stand for a number or an enum.
struct Name<'a>(&'a str);

macro_rules! as_number {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            parse(self.0)?.$method(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Name<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_borrowed_str(self.0)
    }

    as_number! {
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value> {
        visitor.visit_enum(BorrowedStrDeserializer::new(self.0))
    }

    forward_to_deserialize_any! {
        bool f32 f64 char str string bytes byte_buf option unit unit_struct seq tuple tuple_struct map struct
        identifier ignored_any
    }
}

/// What derived code reads an enum from. A variant without fields ignores `content`.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct Variant<'a> {
    pub(crate) name: &'a str,
    pub(crate) content: &'a Value,
}

impl<'de> Deserializer<'de> for Variant<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_enum(self)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map struct enum identifier ignored_any
    }
}

impl<'de> EnumAccess<'de> for Variant<'de> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self)> {
        Ok((seed.deserialize(Name(self.name))?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'de> {
    type Error = Error;

    fn unit_variant(self) -> Result<()> {
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value> {
        seed.deserialize(Reader(self.content))
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        Reader(self.content).deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &[&str], visitor: V) -> Result<V::Value> {
        Reader(self.content).deserialize_map(visitor)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Deserialize;
    use serde_json::{Value, json};

    #[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
    enum Shape {
        Plain,
        Wrapped(u8),
        Pair(u8, String),
        Named { inner: Option<Box<Self>> },
    }

    #[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
    struct Id(String);

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default)]
    struct Everything {
        number: u64,
        amount: f64,
        text: Option<Id>,
        pair: Option<(bool, i8)>,
        shapes: Vec<Shape>,
        by_number: BTreeMap<u16, ()>,
        by_shape: BTreeMap<Shape, Self>,
        by_id: BTreeMap<Id, Value>,
        #[serde(flatten)]
        rest: BTreeMap<String, Value>,
    }

    #[test]
    fn every_value_in_every_place_is_read_or_refused_as_by_serde_json() {
        let scalars =
            json!([null, true, 0, -1, 300, u64::MAX, 0.1, "", "Plain", "Wrapped", "日志"]);
        let lists = json!([[], [true, -1], [true, 1, 2], ["Plain", {"Wrapped": 3}, {"Pair": [1, "a"]}], [{"Pair": [1]}],
            [{"Named": {"inner": {"Named": {}}, "later": 1}}], [{"Wrapped": 1, "Plain": null}], ["Other"]]);
        let objects = json!([{}, {"80": null}, {"70000": null}, {"Plain": {"number": 1}}, {"a": {"b": [1.5]}}]);
        let values =
            [scalars, lists, objects].map(|it| serde_json::from_value::<Vec<Value>>(it).unwrap());
        let mut accepted = 0;
        for name in [
            "number",
            "amount",
            "text",
            "pair",
            "shapes",
            "by_number",
            "by_shape",
            "by_id",
            "other",
        ] {
            for value in values.iter().flatten() {
                let text = json!({name: value}).to_string();
                let theirs = serde_json::from_str::<Everything>(&text).ok();
                accepted += usize::from(theirs.is_some());
                assert_eq!(super::from_str(&text).ok(), theirs, "{text}");
            }
        }
        assert!(accepted > 40, "only {accepted} were valid");
    }
}
