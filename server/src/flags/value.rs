//! Parses and prints the values of flags.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;

use host::address::{MasterAddress, ZkUrl};
use model::{Attributes, Resources};

pub(super) use super::file::json;

/// Type of a flag's value.
pub(crate) trait FlagValue: Sized {
    /// Whether the flag can be given without a value, which then means `true`.
    const IS_SWITCH: bool = false;
    /// Whether the value is a path. If so, `file://PATH` stands for the path itself, not for the content of the file.
    const IS_PATH: bool = false;

    /// Parses a value; the error says what was expected.
    fn parse(text: &str) -> Result<Self, String>;

    /// Value of a flag that is not set and has no default; `None` if the flag is required.
    fn absent() -> Option<Self> {
        None
    }

    /// The value as `/flags` shows it; empty if there is none.
    fn shown(&self) -> String;
}

impl<T: FlagValue> FlagValue for Option<T> {
    const IS_SWITCH: bool = T::IS_SWITCH;
    const IS_PATH: bool = T::IS_PATH;

    fn parse(text: &str) -> Result<Self, String> {
        if text.is_empty() { Ok(None) } else { T::parse(text).map(Some) }
    }

    fn absent() -> Option<Self> {
        Some(None)
    }

    fn shown(&self) -> String {
        self.as_ref().map(T::shown).unwrap_or_default()
    }
}

impl FlagValue for bool {
    const IS_SWITCH: bool = true;

    fn parse(text: &str) -> Result<Self, String> {
        match text {
            "true" | "1" => Ok(true),
            "false" | "0" => Ok(false),
            _ => Err("expected `true` or `false`".to_owned()),
        }
    }

    fn shown(&self) -> String {
        self.to_string()
    }
}

impl FlagValue for String {
    fn parse(text: &str) -> Result<Self, String> {
        Ok(text.to_owned())
    }

    fn shown(&self) -> String {
        self.clone()
    }
}

impl FlagValue for PathBuf {
    const IS_PATH: bool = true;

    fn parse(text: &str) -> Result<Self, String> {
        match text.trim_prefix("file://") {
            "" => Err("the path is missing".to_owned()),
            path => Ok(path.into()),
        }
    }

    fn shown(&self) -> String {
        self.display().to_string()
    }
}

impl FlagValue for IpAddr {
    fn parse(text: &str) -> Result<Self, String> {
        text.parse().map_err(|_| "expected an IP address such as 10.0.0.1".to_owned())
    }

    fn shown(&self) -> String {
        self.to_string()
    }
}

impl FlagValue for f64 {
    fn parse(text: &str) -> Result<Self, String> {
        text.parse().map_err(|_| "expected a number".to_owned())
    }

    fn shown(&self) -> String {
        self.to_string()
    }
}

/// Implements `FlagValue` for integer types.
macro_rules! numbers {
    ($($number:ty),+) => {$(
        impl FlagValue for $number {
            fn parse(text: &str) -> Result<Self, String> {
                text.parse().map_err(|_| {
                    format!("expected a whole number from {} to {}", <$number>::MIN, <$number>::MAX)
                })
            }

            fn shown(&self) -> String {
                self.to_string()
            }
        }
    )+};
}

numbers!(u8, u16, u32, u64, usize);

/// Types that are parsed with `FromStr` and printed with `Display`.
macro_rules! via_from_str_and_display {
    ($($type:ty),+) => {$(
        impl FlagValue for $type {
            fn parse(text: &str) -> Result<Self, String> {
                text.parse()
            }

            fn shown(&self) -> String {
                self.to_string()
            }
        }
    )+};
}

via_from_str_and_display!(
    super::FlagBytes,
    host::duration::FlagDuration,
    super::FlagContainerDns,
    overlay::Range,
    super::FlagImageGc
);

impl FlagValue for ZkUrl {
    fn parse(text: &str) -> Result<Self, String> {
        Self::parse(text)
    }

    fn shown(&self) -> String {
        self.to_string()
    }
}

impl FlagValue for MasterAddress {
    fn parse(text: &str) -> Result<Self, String> {
        Self::parse(text)
    }

    fn shown(&self) -> String {
        self.to_string()
    }
}

/// Values separated by commas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct List<T>(pub(crate) Vec<T>);

impl<T: FromStr<Err = String> + fmt::Display> FlagValue for List<T> {
    fn parse(text: &str) -> Result<Self, String> {
        let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
        items.map(str::parse::<T>).collect::<Result<Vec<T>, _>>().map(Self)
    }

    fn shown(&self) -> String {
        self.0.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
    }
}

/// A parsed value and its original text. The text is used for display.
#[derive(Clone)]
pub(crate) struct WithText<T> {
    text: String,
    pub(crate) value: T,
}

impl<T> fmt::Debug for WithText<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Types that [`WithText`] can hold.
pub(crate) trait FromText: Sized {
    /// Parses a value; the error says what was expected.
    fn from_text(text: &str) -> Result<Self, String>;
}

impl<T: FromText> FlagValue for WithText<T> {
    fn parse(text: &str) -> Result<Self, String> {
        Ok(Self { text: text.to_owned(), value: T::from_text(text)? })
    }

    fn shown(&self) -> String {
        self.text.clone()
    }
}

impl FromText for Resources {
    fn from_text(text: &str) -> Result<Self, String> {
        Self::parse(&join_lines(&json(text)?)).map_err(|error| error.to_string())
    }
}

impl FromText for Attributes {
    fn from_text(text: &str) -> Result<Self, String> {
        Self::parse(&join_lines(text)).map_err(|error| error.to_string())
    }
}

/// Turns a list with one item per line into a semicolon-separated list.
///
/// Source: apache/mesos: src/v1/attributes.cpp (a line ending separates items, just as a semicolon does).
fn join_lines(text: &str) -> String {
    if text.starts_with('[') { text.to_owned() } else { text.replace('\n', ";") }
}

impl FromText for allocator::MinimumAllocatable {
    fn from_text(text: &str) -> Result<Self, String> {
        Self::parse(text).map_err(|error| error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use web::AllowedHost;

    use super::*;

    #[test]
    fn the_error_for_an_invalid_value_says_what_was_expected() {
        let error = |outcome: Result<_, String>| outcome.unwrap_err();
        assert_eq!(error(u16::parse("70000").map(drop)), "expected a whole number from 0 to 65535");
        assert_eq!(error(bool::parse("yes").map(drop)), "expected `true` or `false`");
        assert!(error(IpAddr::parse("master-1").map(drop)).contains("10.0.0.1"));
    }

    #[test]
    fn a_path_may_be_written_as_a_url() {
        assert_eq!(PathBuf::parse("file:///var/lib"), Ok(PathBuf::from("/var/lib")));
        assert_eq!(PathBuf::parse("/var/lib"), Ok(PathBuf::from("/var/lib")));
        assert!(PathBuf::parse("").is_err());
    }

    #[test]
    fn a_list_may_contain_spaces_or_be_empty() {
        let shown = |text| List::<AllowedHost>::parse(text).map(|list| list.shown());
        assert_eq!(shown("a.example, *.B.example,"), Ok("a.example,*.b.example".to_owned()));
        assert_eq!(shown(""), Ok(String::new()));
        assert!(shown("a.example,http://b.example").is_err());
    }

    #[test]
    fn an_empty_string_leaves_an_optional_value_unset() {
        assert_eq!(Option::<u16>::parse(""), Ok(None));
        assert_eq!(Option::<u16>::parse("1"), Ok(Some(1)));
        assert!(u16::parse("").is_err());
    }
}
