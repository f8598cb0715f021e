//! Placement constraints.

use std::fmt;

use regex::Regex;

/// One placement constraint: an agent's field and what its value must be.
#[derive(Debug, Clone, PartialEq)]
pub struct Constraint {
    /// `hostname` (or `@hostname`), `@region`, `@zone`, or the name of an agent attribute.
    pub field: String,
    /// The rule, with its value.
    pub operator: Operator,
}

/// The rule that a constraint applies to the value of an agent's field.
#[derive(Debug, Clone, PartialEq)]
pub enum Operator {
    /// No two instances may share a value of the field.
    Unique,
    /// The field must equal the given value. If no value is given, the agent of the first placed instance determines
    /// the value.
    Cluster(Option<String>),
    /// Spreads instances evenly across the field's values. The optional number says how many values to expect.
    GroupBy(Option<u32>),
    /// The pattern must match the field's entire value.
    Like(Pattern),
    /// The pattern must not match the field's entire value. Also satisfied if the agent lacks the field.
    Unlike(Pattern),
    /// At most this many instances may share a value of the field.
    MaxPer(u32),
    /// The field must equal this value. Numbers are compared to three decimal places.
    Is(String),
}

impl Operator {
    /// Whether it depends on where the other instances are.
    pub fn counts(&self) -> bool {
        matches!(self, Self::Unique | Self::GroupBy(_) | Self::MaxPer(_) | Self::Cluster(None))
    }

    /// The operator's name as written in app definitions.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Unique => "UNIQUE",
            Self::Cluster(_) => "CLUSTER",
            Self::GroupBy(_) => "GROUP_BY",
            Self::Like(_) => "LIKE",
            Self::Unlike(_) => "UNLIKE",
            Self::MaxPer(_) => "MAX_PER",
            Self::Is(_) => "IS",
        }
    }

    /// The operator's argument as text, if any.
    pub fn value(&self) -> Option<String> {
        match self {
            Self::Unique => None,
            Self::Cluster(value) => value.clone(),
            Self::GroupBy(count) => count.map(|count| count.to_string()),
            Self::Like(pattern) | Self::Unlike(pattern) => Some(pattern.as_str().to_owned()),
            Self::MaxPer(count) => Some(count.to_string()),
            Self::Is(value) => Some(value.clone()),
        }
    }
}

/// A regular expression that must match a whole value. Two patterns are equal if their source strings are equal.
#[derive(Clone)]
pub struct Pattern {
    text: String,
    anchored: Regex,
}

impl Pattern {
    /// Compiles the expression; `None` if it is not valid.
    ///
    /// Compat: Java's look-around and back-references are not supported and count as invalid.
    pub fn new(text: &str) -> Option<Self> {
        // Validate the pattern before anchoring it. Anchoring wraps the pattern in parentheses, which would make an
        // invalid pattern such as `a)|(b` valid.
        Regex::new(text).ok()?;
        let anchored = Regex::new(&format!(r"\A(?:{text})\z")).ok()?;
        Some(Self { text: text.to_owned(), anchored })
    }

    /// The expression as given.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Whether the whole value matches.
    pub fn matches(&self, value: &str) -> bool {
        self.anchored.is_match(value)
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl fmt::Debug for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Pattern({})", self.text)
    }
}
