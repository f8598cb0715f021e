//! Offer constraints: which agents a framework wants offers from, for each role.
//!
//! An agent is offered if it satisfies every constraint in at least one group. A non-text attribute satisfies any text
//! predicate. A role without constraints accepts every agent.
//!
//! Source: apache/mesos: src/master/allocator/mesos/offer_constraints_filter.cpp.

use std::collections::BTreeMap;

use model::Role;
use proto::mesos::v1::scheduler::attribute_constraint::predicate::Predicate;
use proto::mesos::v1::scheduler::attribute_constraint::selector::{PseudoattributeType, Selector};
use proto::mesos::v1::scheduler::offer_constraints::RoleConstraints;
use proto::mesos::v1::{AgentInfo, Attribute, scheduler as pb};
use regex::{Regex, RegexBuilder};

/// Maximum size of a compiled regular expression in bytes.
const MAX_REGEX_BYTES: usize = 1 << 18;

/// Parsed offer constraints of one framework.
#[derive(Debug, Clone, Default)]
pub struct OfferConstraints {
    by_role: BTreeMap<Role, Vec<Vec<Constraint>>>,
    message: pb::OfferConstraints,
}

/// Why offer constraints were refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidConstraints {
    /// The constraints refer to a role that the framework does not have.
    #[error("Offer constraints name the role '{0}', which is not contained in the list of roles")]
    Role(String),
    /// A role has no groups, or a group has no constraints.
    #[error("Offer constraints for role '{0}' have no groups, or a group without constraints")]
    Empty(String),
    /// A constraint is invalid.
    #[error("Offer constraints for role '{role}' have an invalid constraint: {problem}")]
    Constraint {
        /// The role.
        role: String,
        /// What is wrong with the constraint.
        problem: String,
    },
}

#[derive(Debug, Clone)]
struct Constraint {
    property: Property,
    test: Test,
}

#[derive(Debug, Clone)]
enum Property {
    Attribute(String),
    Hostname,
    Region,
    Zone,
}

#[derive(Debug, Clone)]
enum Test {
    Exists,
    Equals(String),
    Matches(Regex),
    Not(Box<Test>),
}

/// An agent's value for the attribute or pseudo-attribute that a constraint selects.
enum Value<'a> {
    Missing,
    Text(&'a str),
    Other,
}

impl OfferConstraints {
    /// Parses the constraints of a framework that has the given roles.
    ///
    /// # Errors
    /// If the constraints name a role that the framework does not have, or if any constraint is invalid.
    pub(crate) fn read(
        message: pb::OfferConstraints,
        roles: &[Role],
    ) -> Result<Self, InvalidConstraints> {
        let mut by_role = BTreeMap::new();
        for (name, constraints) in &message.role_constraints {
            let role = roles.iter().find(|role| role.as_str() == name);
            let role = role.ok_or_else(|| InvalidConstraints::Role(name.clone()))?;
            by_role.insert(role.clone(), groups(name, constraints)?);
        }
        Ok(Self { by_role, message })
    }

    /// Returns the constraints as the framework sent them.
    pub const fn message(&self) -> &pb::OfferConstraints {
        &self.message
    }

    /// Whether the framework wants offers from this agent in `role`.
    pub(crate) fn allow(&self, role: &Role, agent: &AgentInfo) -> bool {
        let groups = self.by_role.get(role);
        groups.is_none_or(|groups| {
            groups.iter().any(|group| group.iter().all(|constraint| constraint.holds(agent)))
        })
    }
}

fn groups(
    role: &str,
    constraints: &RoleConstraints,
) -> Result<Vec<Vec<Constraint>>, InvalidConstraints> {
    let is_empty = constraints.groups.iter().any(|group| group.attribute_constraints.is_empty());
    if is_empty || constraints.groups.is_empty() {
        return Err(InvalidConstraints::Empty(role.to_owned()));
    }
    let invalid =
        |problem: String| InvalidConstraints::Constraint { role: role.to_owned(), problem };
    let groups = constraints.groups.iter().map(|group| {
        let constraints = group.attribute_constraints.iter();
        constraints.map(|constraint| Constraint::read(constraint).map_err(invalid)).collect()
    });
    groups.collect()
}

impl Constraint {
    fn read(message: &pb::AttributeConstraint) -> Result<Self, String> {
        let property = match &message.selector.selector {
            Some(Selector::AttributeName(name)) => Property::Attribute(name.clone()),
            Some(Selector::PseudoattributeType(number)) => {
                match PseudoattributeType::try_from(*number) {
                    Ok(PseudoattributeType::Hostname) => Property::Hostname,
                    Ok(PseudoattributeType::Region) => Property::Region,
                    Ok(PseudoattributeType::Zone) => Property::Zone,
                    Ok(PseudoattributeType::Unknown) | Err(_) => {
                        return Err("'pseudoattribute_type' is unknown".to_owned());
                    }
                }
            }
            None => {
                return Err(
                    "'selector' has neither 'attribute_name' nor 'pseudoattribute_type'".to_owned()
                );
            }
        };
        let not = |test| Test::Not(Box::new(test));
        let test = match &message.predicate.predicate {
            Some(Predicate::Exists(_)) => Test::Exists,
            Some(Predicate::NotExists(_)) => not(Test::Exists),
            Some(Predicate::TextEquals(text)) => Test::Equals(text.value.clone()),
            Some(Predicate::TextNotEquals(text)) => not(Test::Equals(text.value.clone())),
            Some(Predicate::TextMatches(text)) => Test::Matches(compile_anchored(&text.regex)?),
            Some(Predicate::TextNotMatches(text)) => {
                not(Test::Matches(compile_anchored(&text.regex)?))
            }
            None => return Err("'predicate' is missing or unknown".to_owned()),
        };
        Ok(Self { property, test })
    }

    fn holds(&self, agent: &AgentInfo) -> bool {
        let domain = agent.domain.as_ref().and_then(|domain| domain.fault_domain.as_ref());
        let value = match &self.property {
            Property::Attribute(name) => {
                let found = agent.attributes.iter().find(|attribute| attribute.name == *name);
                found.map_or(Value::Missing, Value::of)
            }
            Property::Hostname => Value::Text(&agent.hostname),
            Property::Region => domain.map_or(Value::Missing, |it| Value::Text(&it.region.name)),
            Property::Zone => domain.map_or(Value::Missing, |it| Value::Text(&it.zone.name)),
        };
        self.test.holds(&value)
    }
}

impl<'a> Value<'a> {
    fn of(attribute: &'a Attribute) -> Self {
        attribute.text.as_ref().map_or(Self::Other, |text| Self::Text(&text.value))
    }
}

impl Test {
    fn holds(&self, value: &Value<'_>) -> bool {
        match (self, value) {
            (Self::Exists, value) => !matches!(value, Value::Missing),
            (Self::Not(test), value) if matches!(**test, Self::Exists) => !test.holds(value),
            // Compat: a non-text attribute satisfies every text predicate, including negated ones.
            (Self::Not(_) | Self::Equals(_) | Self::Matches(_), Value::Other) => true,
            (Self::Not(test), value) => !test.holds(value),
            (Self::Equals(_) | Self::Matches(_), Value::Missing) => false,
            (Self::Equals(wanted), Value::Text(text)) => wanted == text,
            (Self::Matches(pattern), Value::Text(text)) => pattern.is_match(text),
        }
    }
}

/// Compiles an expression that must match the whole text.
fn compile_anchored(pattern: &str) -> Result<Regex, String> {
    let compile = |pattern: &str| RegexBuilder::new(pattern).size_limit(MAX_REGEX_BYTES).build();
    // Validate the pattern before anchoring it, because `a)(b` becomes valid once wrapped in parentheses.
    compile(pattern)
        .and_then(|_| compile(&format!(r"\A(?:{pattern})\z")))
        .map_err(|error| format!("the expression '{pattern}' cannot be used: {error}"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use super::*;

    fn read(constraints: Json) -> Result<OfferConstraints, String> {
        let message = serde_json::from_value(json!({"role_constraints": constraints})).unwrap();
        OfferConstraints::read(message, &["web".into()]).map_err(|error| error.to_string())
    }

    fn agent() -> AgentInfo {
        serde_json::from_value(json!({
            "hostname": "node7",
            "attributes": [
                {"name": "rack", "type": "TEXT", "text": {"value": "r1"}},
                {"name": "level", "type": "SCALAR", "scalar": {"value": 3}}],
            "domain": {"fault_domain": {"region": {"name": "eu"}, "zone": {"name": "a"}}}
        }))
        .unwrap()
    }

    fn allows(groups: Json) -> bool {
        read(json!({"web": {"groups": groups}})).unwrap().allow(&"web".into(), &agent())
    }

    /// Returns a constraint on the attribute `name`, or on a pseudo-attribute if the name is in upper case.
    fn constraint_on(name: &str, test: Json) -> Json {
        let is_built_in = name.chars().all(|c| c.is_ascii_uppercase());
        let selector = if is_built_in { "pseudoattribute_type" } else { "attribute_name" };
        json!({"selector": {selector: name}, "predicate": test})
    }

    #[test]
    fn predicates_behave_as_in_mesos() {
        for (name, test, expected) in [
            ("rack", json!({"exists": {}}), true),
            ("rack", json!({"not_exists": {}}), false),
            ("none", json!({"not_exists": {}}), true),
            ("rack", json!({"text_equals": {"value": "r1"}}), true),
            ("none", json!({"text_equals": {"value": "r1"}}), false),
            ("none", json!({"text_not_equals": {"value": "r1"}}), true),
            ("rack", json!({"text_matches": {"regex": "r"}}), false),
            ("rack", json!({"text_matches": {"regex": "x|r[0-9]"}}), true),
            ("rack", json!({"text_not_matches": {"regex": "r."}}), false),
            ("level", json!({"text_equals": {"value": "x"}}), true),
            ("level", json!({"text_not_equals": {"value": "x"}}), true),
            ("level", json!({"not_exists": {}}), false),
            ("HOSTNAME", json!({"text_equals": {"value": "node7"}}), true),
            ("REGION", json!({"text_equals": {"value": "us"}}), false),
            ("ZONE", json!({"text_equals": {"value": "a"}}), true),
        ] {
            let group = json!([{"attribute_constraints": [constraint_on(name, test.clone())]}]);
            assert_eq!(allows(group), expected, "{name}: {test}");
        }
    }

    #[test]
    fn all_constraints_of_at_least_one_group_must_hold() {
        let (yes, no) = (
            constraint_on("rack", json!({"exists": {}})),
            constraint_on("none", json!({"exists": {}})),
        );
        let group = |constraints: Json| json!({"attribute_constraints": constraints});
        assert!(!allows(json!([group(json!([yes, no]))])));
        assert!(allows(json!([group(json!([yes, no])), group(json!([yes]))])));
        let constraints = read(json!({"web": {"groups": [group(json!([no]))]}})).unwrap();
        assert!(constraints.allow(&"db".into(), &agent()), "other roles accept every agent");
    }

    #[test]
    fn invalid_constraints_are_refused() {
        let refused = |constraints: Json| read(constraints).unwrap_err();
        assert!(refused(json!({"db": {"groups": []}})).contains("role 'db', which is not"));
        assert!(refused(json!({"web": {"groups": []}})).contains("have no groups"));
        assert!(refused(json!({"web": {"groups": [{}]}})).contains("a group without constraints"));
        for (constraint, problem) in [
            (
                constraint_on("rack", json!({"text_matches": {"regex": "a)(b"}})),
                "'a)(b' cannot be used",
            ),
            (
                constraint_on("rack", json!({"text_matches": {"regex": "x{9999}{9}"}})),
                "cannot be used",
            ),
            (constraint_on("rack", json!({})), "'predicate' is missing"),
            (json!({"selector": {}, "predicate": {"exists": {}}}), "'selector' has neither"),
        ] {
            let group = json!([{"attribute_constraints": [constraint]}]);
            let refused = refused(json!({"web": {"groups": group}}));
            assert!(refused.contains(problem), "{refused}");
        }
    }
}
