//! Converts a posted group into a change to the group tree.
//!
//! Invariant: in the result, all ids are absolute, and every app and group is listed exactly once, under its direct
//! parent. The core relies on this.

use std::collections::{BTreeMap, BTreeSet};

use model::{PathId, Timestamp};
use serde_json::Value;
use wire::marathon::{Pod, PostedApp, PostedGroup};

use crate::command::{GroupChange, GroupUpdate};
use crate::roles::{Defaults, role_of_group};
use crate::run_spec::{
    InvalidDefinition, MAX_ID, Message, RunSpec, Violations, invalid_id, invalid_id_message, read,
};
use crate::tree::{Group, Tree};

/// Maximum nesting depth of groups. Each group adds two JSON levels, and common parsers allow only 100 or 128.
pub(crate) const MAX_DEPTH: usize = 32;
const NOT_ALONE: &str = "not allowed in conjunction with other properties.";

/// Validates a group posted to the path `base`. Returns the target group's id and the requested change: an update, a
/// scaling, or a rollback to an earlier version.
///
/// # Errors
/// If validation fails. The error lists the violations of all nested apps and groups.
pub fn parse_group(
    posted: PostedGroup,
    base: &PathId,
    defaults: Defaults<'_>,
) -> Result<(PathId, GroupChange), InvalidDefinition> {
    let id =
        PathId::resolve(posted.id.as_deref().unwrap_or("."), base).map_err(|_| invalid_id())?;
    if !id.is_within(base) {
        return Err(InvalidDefinition::rule("/id", not_a_child(base)));
    }
    let (schema, rules) = (Violations::default(), Violations::default());
    let tree = defaults.tree;
    let mut parser = Parser {
        tree: tree.clone(),
        network: defaults.network,
        is_confined: defaults.is_confined,
        schema,
        rules,
    };
    parser.check_group(&posted, &id, "");
    let change = match scaling_or_version(&posted, tree.group(&id).map(|group| group.version))? {
        Some(change) => change,
        None => GroupChange::Update(parser.contents(posted, &id, "")),
    };
    parser.schema.or_schema()?;
    parser.rules.or_invalid()?;
    Ok((id, change))
}

/// Returns the change that the posted group requests through its `scaleBy` or `version` field; `None` if neither field
/// is set. `current` is the group's current version, if the group exists.
fn scaling_or_version(
    posted: &PostedGroup,
    current: Option<Timestamp>,
) -> Result<Option<GroupChange>, InvalidDefinition> {
    let has_contents = posted.apps.is_some()
        || posted.groups.is_some()
        || posted.dependencies.is_some()
        || posted.pods.as_ref().is_some_and(|pods| !pods.is_empty())
        || posted.enforce_role == Some(true);
    if let Some(factor) = posted.scale_by {
        let mut errors = Violations::default();
        errors.forbid(has_contents || posted.version.is_some(), "/scaleBy", NOT_ALONE);
        errors.forbid(factor < 0.0, "/scaleBy", Message::too_small(0, factor));
        return errors.or_invalid().map(|()| Some(GroupChange::ScaleBy(factor)));
    }
    let Some(text) = &posted.version else { return Ok(None) };
    let version = Timestamp::parse(text).map_err(|_| {
        InvalidDefinition::rule(
            "/version",
            Message::no_match("a time such as 2015-08-26T20:23:39.463Z", text),
        )
    })?;
    if !has_contents {
        return Ok(Some(GroupChange::Version(version)));
    }
    // If the request has both a `version` and the group's contents, accept the request only if `version` is the group's
    // current version. Compat: the original Marathon refuses any `version` here, so a client cannot read a group and
    // send it back unchanged.
    let Some(current) = current.filter(|current| *current != version) else { return Ok(None) };
    let explanation = format!(
        "must be the group's current version {current}, got {version}; read the group again, leave `version` out, \
         or send it alone to restore that version"
    );
    Err(InvalidDefinition::rule("/version", Message::explained(NOT_ALONE, explanation)))
}

/// Parses nested groups. The methods' `at` parameter is the position in the request body, such as `/groups(0)`.
struct Parser<'a> {
    /// The present tree, with the `enforceRole` of the groups that have been read so far.
    tree: Tree,
    network: Option<&'a str>,
    is_confined: bool,
    schema: Violations,
    rules: Violations,
}

impl Parser<'_> {
    fn check_group(&mut self, posted: &PostedGroup, id: &PathId, at: &str) {
        if posted.enforce_role == Some(true) && role_of_group(id).is_none() {
            let error = format!(
                "enforceRole can only be set for top-level groups, and {id} is not top-level"
            );
            self.rules.add(format!("{at}/enforceRole"), error);
        }
        // Exempt existing groups from the length and depth limits. A group that was created implicitly, as the parent
        // of an app, may exceed them and must stay editable.
        if self.tree.group(id).is_none() {
            let (length, depth) = (id.as_str().len() - 1, id.segments().count());
            let error = format!("must have at most {MAX_ID} characters, got {length}");
            self.rules.forbid(length > MAX_ID, format!("{at}/id"), error);
            let error = format!("must be nested at most {MAX_DEPTH} levels deep, got {depth}");
            self.rules.forbid(depth > MAX_DEPTH, format!("{at}/id"), error);
        }
    }

    fn contents(&mut self, posted: PostedGroup, id: &PathId, at: &str) -> GroupUpdate {
        // If the group's id has already been rejected as too long, skip its members: the id of each member would
        // contain a copy of that long id.
        if id.as_str().len() - 1 > MAX_ID && self.tree.group(id).is_none() {
            return GroupUpdate::default();
        }
        let mut listed = BTreeSet::new();
        if let Some(enforces_role) = posted.enforce_role.filter(|_| role_of_group(id).is_some()) {
            self.tree.set_group(id, Some(Group { enforces_role, ..Group::default() }));
        }
        let pods = posted.pods.filter(|pods| !pods.is_empty());
        GroupUpdate {
            enforces_role: posted.enforce_role,
            apps: posted.apps.map(|apps| self.apps(apps, id, at, &mut listed)),
            pods: pods.map(|pods| self.pods(pods, id, at, &mut listed)),
            groups: posted.groups.map(|groups| self.groups(groups, id, at, &mut listed)),
            dependencies: posted.dependencies.map(|texts| self.dependencies(&texts, id, at)),
        }
    }

    fn apps(
        &mut self,
        apps: Vec<PostedApp>,
        group: &PathId,
        at: &str,
        listed: &mut BTreeSet<PathId>,
    ) -> Vec<RunSpec> {
        let mut specs = Vec::new();
        for (index, mut app) in apps.into_iter().enumerate() {
            let at = format!("{at}/apps({index})");
            let Some(id) = self.child(app.id.as_deref(), group, &at, listed) else { continue };
            app.id = Some(id.to_string());
            self.defaults().fill_in(&mut app);
            specs.extend(self.accept(RunSpec::parse(app), &format!("/apps/{id}"), at));
        }
        specs
    }

    fn pods(
        &mut self,
        pods: Vec<Value>,
        group: &PathId,
        at: &str,
        listed: &mut BTreeSet<PathId>,
    ) -> Vec<RunSpec> {
        let mut specs = Vec::new();
        for (index, json) in pods.into_iter().enumerate() {
            let at = format!("{at}/pods({index})");
            // A group is read with the status of each pod, and may be sent back like that.
            let pod = read::<Pod>(json.get("spec").unwrap_or(&json).to_string().as_bytes());
            let Some(mut pod) = self.accept(pod, &at, at.clone()) else { continue };
            let Some(id) = self.child(pod.id.as_deref(), group, &at, listed) else { continue };
            pod.id = Some(id.to_string());
            self.defaults().fill_in_pod(&mut pod);
            specs.extend(self.accept(RunSpec::parse_pod(pod), &format!("/pods/{id}"), at));
        }
        specs
    }

    fn defaults(&self) -> Defaults<'_> {
        Defaults { tree: &self.tree, network: self.network, is_confined: self.is_confined }
    }

    /// Notes the errors of a member.
    ///
    /// Compat: a broken rule is reported at `named`, which has the member's id and not its index in the request. The
    /// original Marathon does the same, because it validates the resulting group tree rather than the request.
    fn accept<T>(
        &mut self,
        parsed: Result<T, InvalidDefinition>,
        named: &str,
        at: String,
    ) -> Option<T> {
        match parsed {
            Ok(member) => return Some(member),
            Err(InvalidDefinition::Schema(errors)) => self.schema.add_nested(&at, errors),
            Err(InvalidDefinition::Invalid(errors)) => self.rules.add_nested(named, errors),
            Err(other @ (InvalidDefinition::Empty | InvalidDefinition::Syntax(_))) => {
                self.rules.add(at, other.to_string())
            }
        }
        None
    }

    fn groups(
        &mut self,
        groups: Vec<PostedGroup>,
        parent: &PathId,
        at: &str,
        listed: &mut BTreeSet<PathId>,
    ) -> BTreeMap<PathId, GroupUpdate> {
        let mut updates = BTreeMap::new();
        for (index, group) in groups.into_iter().enumerate() {
            let at = format!("{at}/groups({index})");
            let Some(id) = self.child(group.id.as_deref(), parent, &at, listed) else { continue };
            self.check_group(&group, &id, &at);
            // Reject `scaleBy` in a nested group, but tolerate `version`, as we do in apps. Clients that fetch a group
            // and post it back remove only the top-level `version`, so the nested ones are still there.
            let error = "not allowed in a nested group; send it to the path of that group";
            self.rules.forbid(group.scale_by.is_some(), format!("{at}/scaleBy"), error);
            let update = self.contents(group, &id, &at);
            updates.insert(id, update);
        }
        updates
    }

    /// The absolute id of a member of `group`; `None` if the id is refused.
    fn child(
        &mut self,
        text: Option<&str>,
        group: &PathId,
        at: &str,
        listed: &mut BTreeSet<PathId>,
    ) -> Option<PathId> {
        let error = match text.map(|text| PathId::resolve(text, group)) {
            None => Message::missing("id"),
            Some(Err(_)) => invalid_id_message(),
            Some(Ok(id)) if id.parent().as_ref() != Some(group) => not_a_child(group),
            Some(Ok(id)) if listed.contains(&id) => {
                format!("'{id}' is listed twice; every app and group needs a unique id").into()
            }
            Some(Ok(id)) => {
                listed.insert(id.clone());
                return Some(id);
            }
        };
        self.rules.add(format!("{at}/id"), error);
        None
    }

    fn dependencies(&mut self, texts: &[String], group: &PathId, at: &str) -> BTreeSet<PathId> {
        let mut dependencies = BTreeSet::new();
        for (index, text) in texts.iter().enumerate() {
            let path = format!("{at}/dependencies({index})");
            match PathId::resolve_dependency(text, group) {
                Err(_) => self.rules.add(path, invalid_id_message()),
                Ok(id) if id.is_within(group) || group.is_within(&id) => {
                    let explanation = format!(
                        "`{group}` cannot depend on `{id}`, because one contains the other; write `../NAME` for a sibling"
                    );
                    let error = crate::effect::Refusal::CyclicDependencies(Vec::new()).to_string();
                    self.rules.add(path, Message::explained(error, explanation));
                }
                Ok(id) => {
                    dependencies.insert(id);
                }
            }
        }
        dependencies
    }
}

fn not_a_child(group: &PathId) -> Message {
    Message::explained(
        format!("Identifier is not child of '{group}'"),
        format!(
            "must be directly in `{group}`; use a name without `/`, and nest deeper levels in `groups`"
        ),
    )
}

#[cfg(test)]
mod tests;
