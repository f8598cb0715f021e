//! Enums whose JSON names the variant in one of its fields: `{"kind": "signal", "signal": "Killed"}`.
//!
//! `#[serde(tag = "kind")]` reads and writes the same objects, but generates code with which each variant can also be
//! read from a list, and each field from a number or from bytes. The enums of the consoles' start pages have so many
//! variants that this shows in the time to load them.

use serde::ser::{self, SerializeMap as _};
use serde::{Serializer, de};
use serde_json::{Error, Map, Value};

use crate::lean::Variant;

/// Implements `Serialize` and `Deserialize` for an enum that derives both with `#[serde(remote = "Self")]`. Its variants
/// have named fields, one struct, or nothing.
#[macro_export]
macro_rules! tagged {
    ($type:ident, $tag:literal) => {
        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                $crate::tagged::write(to, $tag, |to| Self::serialize(self, to))
            }
        }

        impl<'de> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                let object = serde::Deserialize::deserialize(from)?;
                let variant = $crate::tagged::read(&object, $tag);
                variant.and_then(Self::deserialize).map_err(serde::de::Error::custom)
            }
        }
    };
}

/// Writes as one object what `derived` writes as `"name"` or as `{"name": {…}}`.
#[doc(hidden)]
pub fn write<S: Serializer>(
    to: S,
    tag: &'static str,
    derived: impl FnOnce(serde_json::value::Serializer) -> Result<Value, Error>,
) -> Result<S::Ok, S::Error> {
    let variant = match derived(serde_json::value::Serializer).map_err(ser::Error::custom)? {
        Value::String(name) => Some((name, Value::Object(Map::new()))),
        Value::Object(outer) => outer.into_iter().next(),
        _ => None,
    };
    let Some((name, Value::Object(fields))) = variant else {
        return Err(ser::Error::custom(format!("a variant with a `{tag}` needs named fields")));
    };
    let mut object = to.serialize_map(Some(1 + fields.len()))?;
    object.serialize_entry(tag, &name)?;
    fields.iter().try_for_each(|(key, value)| object.serialize_entry(key, value))?;
    object.end()
}

/// Finds the variant's name in an object. To the variant, the tag is a member that it does not know.
#[doc(hidden)]
pub fn read<'a>(object: &'a Value, tag: &'static str) -> Result<Variant<'a>, Error> {
    match object.get(tag) {
        Some(Value::String(name)) => Ok(Variant { name, content: object }),
        Some(_) => Err(de::Error::custom(format!("`{tag}` must be the name of a variant"))),
        None if object.is_object() => Err(de::Error::missing_field(tag)),
        None => Err(de::Error::custom(format!("expected an object with `{tag}`"))),
    }
}

#[cfg(test)]
mod tests {
    use serde::{Deserialize, Serialize};

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Inner {
        size: u8,
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(remote = "Self", rename_all = "snake_case")]
    enum Ours {
        NoFields,
        Nested { also: Option<Box<Self>>, size: f64 },
        Wrapped(Inner),
    }
    tagged!(Ours, "kind");

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(tag = "kind", rename_all = "snake_case")]
    enum Serdes {
        NoFields,
        Nested { also: Option<Box<Self>>, size: f64 },
        Wrapped(Inner),
    }

    #[test]
    fn objects_are_read_and_written_as_serde_does_with_a_tag() {
        for text in [
            r#"{"kind": "no_fields"}"#,
            r#"{"kind": "no_fields", "of_a_later_version": 1}"#,
            r#"{"size": 2, "kind": "nested"}"#,
            r#"{"size": 2, "kind": "wrapped"}"#,
            r#"{"kind": "nested", "size": 0.1, "also": {"kind": "no_fields"}, "later": [{}]}"#,
        ] {
            let ours: Ours = serde_json::from_str(text).unwrap();
            let serdes: Serdes = serde_json::from_str(text).unwrap();
            assert_eq!(format!("{ours:?}"), format!("{serdes:?}"));
            let written = [serde_json::to_string(&ours), serde_json::to_string(&serdes)];
            let [ours, serdes] = written.map(Result::unwrap);
            assert_eq!(ours, serdes);
        }
    }

    #[test]
    fn a_wrong_object_is_refused_with_the_reason() {
        for (text, reason) in [
            (r#"{"size": 1}"#, "missing field `kind`"),
            (r#"{"kind": 1}"#, "`kind` must be the name of a variant"),
            (r#"{"kind": "other"}"#, "unknown variant `other`, expected one of `no_fields`, "),
            (r#"{"kind": "nested"}"#, "missing field `size`"),
            (r#"{"kind": "nested", "size": "1"}"#, "invalid type: string \"1\", expected f64"),
            (r#"["no_fields"]"#, "expected an object with `kind`"),
        ] {
            let error = serde_json::from_str::<Ours>(text).unwrap_err().to_string();
            assert!(error.starts_with(reason), "{text}: {error}");
        }
    }
}
