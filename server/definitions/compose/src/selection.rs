//! Which services of a file are read: by their profiles, and by the names that the user has given.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::context::{Context, MAX_SERVICES};
use crate::node::Node;
use crate::service::id_of;
use crate::{Form, Member, Mount, Problem, Result};

const PROFILES: &str = "COMPOSE_PROFILES";

/// The ids of the services in [`crate::Input::only`], and of all that they cannot do without. `None` for the whole project.
pub(crate) fn needed(root: &Node, cx: &Context<'_>) -> Result<Option<BTreeSet<String>>> {
    if cx.input.only.is_empty() {
        return Ok(None);
    }
    let services = root.members_at("services")?;
    let (mut open, mut found) =
        (Vec::from_iter(cx.input.only.iter().map(String::as_str)), BTreeSet::new());
    while let Some(name) = open.pop() {
        let id = id_of(name);
        let unknown =
            || root.place.has(Problem::Unknown { name: name.to_owned(), list: "services" });
        let (_, node) = services.iter().find(|it| id_of(it.0) == id).ok_or_else(unknown)?;
        // To run a tool is no reason to change what runs already.
        let stays =
            cx.input.tool.as_ref().is_some_and(|it| *it != id) && cx.input.member(&id).is_some();
        if stays || !found.insert(id) {
            continue;
        }
        for (other, link) in node.members_at("depends_on")? {
            let is_usual = services.iter().any(|it| it.0 == other && !it.1.has("profiles"));
            open.extend(
                (is_usual || link.read("required", Node::switch)? != Some(false)).then_some(other),
            );
        }
        for link in node.list("links")? {
            open.extend(link.text()?.split(':').next());
        }
        for key in ["ipc", "network_mode", "pid"] {
            open.extend(node.read(key, Node::text)?.and_then(|it| it.strip_prefix("service:")));
        }
    }
    Ok(Some(found))
}

/// The services that are deployed already, and the `needed` ones, or else those without profiles and those of the chosen ones.
pub(crate) fn chosen<'a>(
    root: &'a Node,
    needed: Option<&BTreeSet<String>>,
    cx: &mut Context<'_>,
) -> Result<Vec<(&'a str, &'a Node)>> {
    let listed = cx.variable(PROFILES).filter(|_| cx.input.profiles.is_empty());
    let mut active = BTreeSet::from_iter(cx.input.profiles.iter().cloned());
    active.extend(listed.iter().flat_map(|it| it.split(',')).map(|it| it.trim().to_owned()));
    let mut all = Vec::new();
    for (name, node) in root.members_at("services")? {
        let (id, profiles) = (id_of(name), node.read("profiles", Node::words)?.unwrap_or_default());
        cx.asked.extend((!profiles.is_empty()).then(|| PROFILES.to_owned()));
        let is_active = profiles.is_empty()
            || active.contains("*")
            || profiles.iter().any(|it| active.contains(it));
        let is_wanted = needed.map_or(is_active, |it| it.contains(&id));
        if is_wanted || cx.input.member(&id).is_some() {
            // A tool stays a job, or the next deploy would start it by itself.
            let is_tool =
                cx.input.tool.as_ref() == Some(&id) || cx.input.deployed_jobs.contains_key(&id);
            cx.tools.extend((is_tool && !is_active).then_some(id));
            all.push((name, node));
        } else if needed.is_some() {
            node.pass_over();
        } else {
            cx.skip(node, Problem::OtherProfile);
        }
    }
    match all.len() {
        0 => Err(root.place.has(Problem::NoServices)),
        1..=MAX_SERVICES => Ok(all),
        count => Err(root.place.has(Problem::TooManyServices(count))),
    }
}

/// Refuses to deploy only `part` of a file in which something has been renamed, since the guards for data look at the whole. The
/// deployed services that `stay` have been read from the file too.
pub(crate) fn check_part(
    root: &Node,
    part: &[Member],
    stay: &[Member],
    cx: &Context<'_>,
) -> Result<()> {
    let written =
        BTreeSet::from_iter(root.members_at("services")?.into_iter().map(|it| id_of(it.0)));
    if let Some(name) = cx.input.deployed.keys().find(|it| !written.contains(*it)) {
        return Err(root.place.has(Problem::PartBesideGone(name.clone())));
    }
    for other in stay {
        let present = cx.input.member(&id_of(&other.name)).map(volumes).unwrap_or_default();
        for volume in volumes(&other.definition).difference(&present) {
            if let Some(user) = part.iter().find(|it| volumes(&it.definition).contains(volume)) {
                return Err(user.place.has(Problem::PartWithNewVolume {
                    service: other.name.clone(),
                    volume: (*volume).to_owned(),
                }));
            }
        }
    }
    Ok(())
}

fn volumes(definition: &Value) -> BTreeSet<&str> {
    Mount::all(definition).filter(|it| it.0.form == Form::Volume).map(|it| it.0.name).collect()
}
