//! Access control lists in the JSON format of Mesos. The first rule that matches a request decides it.

use std::collections::BTreeMap;
use std::str::FromStr;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::action::{Action, UNAVAILABLE};

/// The paths for which `get_endpoints` is checked.
///
/// Source: apache/mesos: src/common/authorization.cpp.
const ENDPOINTS: [&str; 6] = [
    "/containers",
    "/containerizer/debug",
    "/files/debug",
    "/logging/toggle",
    "/metrics/snapshot",
    "/monitor/statistics",
];

/// The value of `--acls`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acls {
    /// Whether a request is allowed if no rule matches it.
    pub(super) is_permissive: bool,
    rules: BTreeMap<Action, Vec<Rule>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Rule {
    principals: Entity,
    objects: Entity,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Entity {
    Any,
    /// The ACL type `NONE`. It matches every value, and a matching rule then denies the request.
    None,
    Named(Vec<String>),
}

impl Acls {
    /// Whether the first matching rule allows the request; `None` if no rule matches.
    pub(super) fn decide(
        &self,
        action: Action,
        principal: Option<&str>,
        object: Option<&str>,
    ) -> Option<bool> {
        let covers = if action.objects_key() == "roles" { covers_role } else { is_same };
        let rule = self.rules.get(&action)?.iter().find(|rule| {
            rule.principals.matches(principal, is_same) && rule.objects.matches(object, covers)
        })?;
        Some(rule.allows())
    }

    /// Whether the principal may perform the action on every object.
    pub(super) fn allows_all(&self, action: Action, principal: Option<&str>) -> bool {
        let rules = self.rules.get(&action).into_iter().flatten();
        rules
            .filter(|rule| rule.principals.matches(principal, is_same))
            .find(|rule| !rule.allows() || rule.objects == Entity::Any)
            .map_or(self.is_permissive, Rule::allows)
    }
}

fn is_same(listed: &str, name: &str) -> bool {
    listed == name
}

/// `a/%` covers every role below `a`, but not `a` itself.
fn covers_role(listed: &str, role: &str) -> bool {
    match listed.strip_suffix('%').filter(|parent| parent.ends_with('/')) {
        Some(parent) => role.starts_with(parent),
        None => listed == role,
    }
}

impl FromStr for Acls {
    type Err = String;

    fn from_str(json: &str) -> Result<Self, String> {
        let mut fields: Map<String, Value> =
            serde_json::from_str(json.trim_start_matches('\u{feff}'))
                // The parser's own message quotes the text, which may be a file of passwords given by mistake.
                .map_err(|error| {
                    format!(
                        "the ACLs must be a JSON object; see line {}, column {}",
                        error.line(),
                        error.column()
                    )
                })?;
        let is_permissive = match fields.remove("permissive") {
            None => true,
            Some(Value::Bool(is_permissive)) => is_permissive,
            Some(_) => return Err("`permissive` must be true or false".to_owned()),
        };
        let mut rules = BTreeMap::<_, Vec<_>>::new();
        for (key, list) in fields.iter().filter(|(key, _)| !UNAVAILABLE.contains(&key.as_str())) {
            let action = action_named(key)?;
            let list = list.as_array().ok_or_else(|| format!("`{key}` must be a list of rules"))?;
            for (index, rule) in list.iter().enumerate() {
                let rule = Rule::parse(action, rule)
                    .map_err(|problem| format!("`{key}[{index}]`: {problem}"))?;
                rules.entry(action).or_default().push(rule);
            }
        }
        Ok(Self { is_permissive, rules })
    }
}

/// Looks up the action for a JSON key. An unknown key is an error: if it were ignored, a misspelt rule would silently
/// allow what it was meant to deny.
fn action_named(key: &str) -> Result<Action, String> {
    // Compat: the names before Mesos 1.0.
    match key {
        "shutdown_frameworks" => return Ok(Action::TeardownFramework),
        "set_quotas" => return Ok(Action::UpdateQuota),
        _ => {}
    }
    match Action::ALL.iter().min_by_key(|action| strsim::levenshtein(action.key(), key)) {
        Some(action) if action.key() == key => Ok(*action),
        Some(action) if strsim::levenshtein(action.key(), key) <= 3 => {
            Err(format!("there is no ACL named `{key}`; did you mean `{}`?", action.key()))
        }
        _ => Err(format!("there is no ACL named `{key}`")),
    }
}

impl Rule {
    fn parse(action: Action, rule: &Value) -> Result<Self, String> {
        let objects_key = action.objects_key();
        let fields = rule.as_object().filter(|fields| fields.len() == 2);
        let entity = |key: &str| {
            let entity = fields.and_then(|fields| fields.get(key)).ok_or_else(|| {
                format!("a rule must have exactly the fields `principals` and `{objects_key}`")
            })?;
            Entity::parse(entity).ok_or_else(|| {
                format!(
                    r#"`{key}` must be {{"values":[…]}}, {{"type":"ANY"}} or {{"type":"NONE"}}"#
                )
            })
        };
        let rule = Self { principals: entity("principals")?, objects: entity(objects_key)? };
        if matches!(rule.objects, Entity::Named(_)) && !action.has_named_objects() {
            return Err(format!(
                "`{objects_key}` cannot be listed by name; use the type ANY or NONE"
            ));
        }
        if let (Action::GetEndpoint, Entity::Named(paths)) = (action, &rule.objects)
            && let Some(at) = paths.iter().position(|path| !ENDPOINTS.contains(&path.as_str()))
        {
            return Err(format!(
                "path {} is not one that this ACL can protect ({}); for others, use the `view_…` ACLs or `--authenticate_http_readonly`",
                at + 1,
                ENDPOINTS.join(", ")
            ));
        }
        Ok(rule)
    }

    fn allows(&self) -> bool {
        self.principals != Entity::None && self.objects != Entity::None
    }
}

impl Entity {
    fn parse(entity: &Value) -> Option<Self> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Fields {
            r#type: Option<String>,
            #[serde(default)]
            values: Vec<String>,
        }
        let Fields { r#type, values } = Fields::deserialize(entity).ok()?;
        match r#type.as_deref() {
            Some("ANY") if values.is_empty() => Some(Self::Any),
            Some("NONE") if values.is_empty() => Some(Self::None),
            Some("SOME") | None => Some(Self::Named(values)),
            Some(_) => None,
        }
    }

    fn matches(&self, name: Option<&str>, covers: fn(&str, &str) -> bool) -> bool {
        match self {
            Self::Any | Self::None => true,
            Self::Named(names) => {
                name.is_some_and(|name| names.iter().any(|listed| covers(listed, name)))
            }
        }
    }
}
