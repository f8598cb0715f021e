//! Validates placement constraints.
//!
//! Compat: for UNIQUE, CLUSTER and GROUP_BY, an empty third value counts as absent, because tutorials written for
//! Marathon 1.4 use `["hostname", "UNIQUE", ""]`.

use crate::{Constraint, Operator, Pattern, Violations};

const OPERATORS: &str =
    "operator must be one of the following UNIQUE, CLUSTER, GROUP_BY, LIKE, MAX_PER, UNLIKE or IS";
const NO_PATTERN: &str = "LIKE and UNLIKE require a non-empty, regular expression value";
const IS_TEXT: &str = "IS only supports Mesos text and float values (see http://mesos.apache.org/documentation/latest/attributes-resources/)";

/// Parses the constraints; adds any violations to `errors`.
pub(super) fn parse(given: &[Vec<String>], errors: &mut Violations) -> Vec<Constraint> {
    let mut constraints = Vec::with_capacity(given.len());
    for (index, parts) in given.iter().enumerate() {
        match parse_one(parts) {
            Ok(constraint) => constraints.push(constraint),
            Err(error) => errors.add(format!("/constraints({index})"), error),
        }
    }
    constraints
}

fn parse_one(parts: &[String]) -> Result<Constraint, &'static str> {
    let (field, operator, value) = match parts {
        [field, operator] => (field, operator, None),
        [field, operator, value] => (field, operator, Some(value.as_str())),
        _ => return Err("Each constraint must have either 2 or 3 fields"),
    };
    if field.is_empty() {
        return Err("missing field for constraint declaration");
    }
    let value = value.filter(|value| !value.is_empty());
    let operator = match operator.to_ascii_uppercase().as_str() {
        "UNIQUE" if value.is_some() => return Err("UNIQUE does not accept a value"),
        "UNIQUE" => Operator::Unique,
        "CLUSTER" => Operator::Cluster(value.map(ToOwned::to_owned)),
        "GROUP_BY" => Operator::GroupBy(value.map(group_count).transpose()?),
        "LIKE" => Operator::Like(pattern(value)?),
        "UNLIKE" => Operator::Unlike(pattern(value)?),
        "MAX_PER" => Operator::MaxPer(
            value
                .and_then(|value| value.parse().ok())
                .ok_or("MAX_PER requires an integer value")?,
        ),
        "IS" => Operator::Is(text(value)?),
        _ => return Err(OPERATORS),
    };
    Ok(Constraint { field: field.clone(), operator })
}

fn group_count(value: &str) -> Result<u32, &'static str> {
    let count: u32 = value.parse().unwrap_or(0);
    if count == 0 {
        return Err("GROUP BY must define an integer value or else no value at all");
    }
    Ok(count)
}

fn pattern(value: Option<&str>) -> Result<Pattern, &'static str> {
    Pattern::new(value.ok_or(NO_PATTERN)?).ok_or("is not a valid regular expression")
}

fn text(value: Option<&str>) -> Result<String, &'static str> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_/.-".contains(c);
    value.filter(|value| value.chars().all(is_plain)).map(ToOwned::to_owned).ok_or(IS_TEXT)
}
