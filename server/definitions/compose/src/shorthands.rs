//! Rewrites in the tree what is another way to say something that the readers know.

use indexmap::IndexMap;

use crate::context::Context;
use crate::node::{Node, Part, Value};
use crate::{Problem, Result, Way, load};

/// A step of `pre_start` has all keys of its service but these.
const NOT_INHERITED: [&str; 18] = [
    "attach",
    "command",
    "container_name",
    "deploy",
    "develop",
    "expose",
    "external_links",
    "healthcheck",
    "labels",
    "links",
    "ports",
    "post_start",
    "pre_stop",
    "restart",
    "scale",
    "stdin_open",
    "tty",
    "x-ekiden",
];

/// Moves the members of `jobs` among the services, with which they share their names.
pub(crate) fn join_jobs(document: &mut Node) -> Result<()> {
    let Some(mut jobs) = document.map_mut().and_then(|it| it.shift_remove("jobs")) else {
        return Ok(());
    };
    let malformed = jobs.expected("jobs: {backup: {image: restic, triggers: {manual: true}}}");
    if jobs.is_null() {
        return Ok(());
    }
    let services =
        document.member_or("services", Value::Map(IndexMap::new())).and_then(Node::map_mut);
    let (services, jobs) = services.zip(jobs.map_mut()).ok_or(malformed)?;
    for (name, mut job) in jobs.drain(..) {
        if services.contains_key(&name) {
            return Err(job.place.has(Problem::Twice(name)));
        }
        job.part = Part::Job;
        services.insert(name, job);
    }
    Ok(())
}

/// Makes each step of `pre_start` a member of its own, for whose end the next step and the service wait.
pub(crate) fn add_steps(root: &mut Node, cx: &mut Context<'_>) -> Result<()> {
    let Some(services) = root.member_mut("services").and_then(Node::map_mut) else { return Ok(()) };
    let mut added = Vec::new();
    for (name, service) in services.iter_mut() {
        let Some(steps) = service.map_mut().and_then(|it| it.shift_remove("pre_start")) else {
            continue;
        };
        for (own, number) in steps.items().iter().filter(|it| !it.is_null()).zip(1..) {
            cx.spend(service.weight(), &own.place)?;
            let (step, name) =
                (step(service, own.clone(), cx)?, format!("{name}-pre-start-{number}"));
            let text = |it: &str| Node::new(Value::Text(it.to_owned()), own.place.clone());
            // With `restart`, a changed step replaces the service, and so runs.
            let wait = [("condition", "service_completed_successfully"), ("restart", "true")];
            let wait =
                Value::Map(wait.into_iter().map(|(key, it)| (key.to_owned(), text(it))).collect());
            let all = service
                .member_or("depends_on", Value::Map(IndexMap::new()))
                .and_then(Node::map_mut);
            all.ok_or_else(|| own.expected("depends_on: [db]"))?
                .insert(name.clone(), Node::new(wait, own.place.clone()));
            added.push((name, step));
        }
    }
    for (name, step) in added {
        if let Some(other) = services.insert(name.clone(), step) {
            return Err(other.place.has(Problem::Twice(name)));
        }
    }
    Ok(())
}

fn step(service: &Node, mut own: Node, cx: &mut Context<'_>) -> Result<Node> {
    let malformed = own.expected("- command: [./manage.py, migrate]");
    let has_image = own.has("image");
    if let Some(per_replica) = own.map_mut().ok_or(malformed)?.shift_remove("per_replica")
        && per_replica.switch()?
    {
        cx.warn(&per_replica, Problem::OtherWay(Way::OncePerDeploy));
    }
    let mut step = service.clone();
    if let Some(members) = step.map_mut() {
        members.retain(|key, _| !(NOT_INHERITED.contains(&&**key) || has_image && key == "build"));
    }
    // The service's names must not lead to the step.
    for network in step.each_mut("networks").filter_map(Node::map_mut) {
        network.shift_remove("aliases");
    }
    if let Some(constraints) =
        service.clone().member_mut("x-ekiden").and_then(|it| it.member_mut("constraints"))
        && let Some(extension) =
            step.member_or("x-ekiden", Value::Map(IndexMap::new())).and_then(Node::map_mut)
    {
        extension.insert("constraints".to_owned(), constraints.clone());
    }
    (step.part, step.place) = (Part::Step, own.place.clone());
    load::merge(&mut step, own, "");
    Ok(step)
}

/// A volume with `driver_opts: {type: none, o: bind, device: ./data}` is a mount of that folder of the project.
pub(crate) fn bind_folders(root: &mut Node) {
    let volumes = root.member_mut("volumes").and_then(Node::map_mut).into_iter().flatten();
    let folders = IndexMap::<_, _>::from_iter(
        volumes.filter_map(|(name, it)| Some((name.clone(), bound_folder(it)?))),
    );
    for item in root.each_mut("services").flat_map(|it| it.list_mut("volumes")) {
        if let Value::Text(text) = &mut item.value {
            if let Some((folder, rest)) =
                text.split_once(':').and_then(|(name, rest)| Some((folders.get(name)?, rest)))
            {
                *text = format!("{folder}:{rest}");
            }
        } else if let Some(source) = item.member_mut("source")
            && let Some(folder) = source.text().ok().and_then(|it| folders.get(it))
        {
            source.value = Value::Text(folder.clone());
            item.map_mut().into_iter().for_each(|it| _ = it.shift_remove("type"));
        }
    }
    if let Some(volumes) = root.member_mut("volumes").and_then(Node::map_mut) {
        volumes.retain(|name, _| !folders.contains_key(name));
    }
}

fn bound_folder(volume: &mut Node) -> Option<String> {
    let is_local = volume.member_mut("driver").is_none_or(|it| it.text() == Ok("local"));
    let options = volume.member_mut("driver_opts").filter(|_| is_local)?;
    let mut text = |key| Some(options.member_mut(key)?.text().ok()?.to_owned());
    let (mode, device) = (text("o")?, text("device")?);
    let is_relative = !device.is_empty() && !device.starts_with('/');
    (is_relative && mode.split(',').any(|it| it.ends_with("bind")))
        .then(|| crate::paths::spelt(crate::context::tidied(&device)))
}

/// `external: {name: a}` is the earlier way to say `external: true` and `name: a`.
pub(crate) fn name_externals(root: &mut Node) {
    for list in ["configs", "networks", "secrets", "volumes"] {
        for item in root.each_mut(list) {
            let Some(external) = item.member_mut("external").filter(|it| it.is_map()) else {
                continue;
            };
            let name = external.map_mut().and_then(|it| it.shift_remove("name"));
            external.value = Value::Text("true".to_owned());
            if let Some((members, name)) = item.map_mut().zip(name) {
                members.entry("name".to_owned()).or_insert(name);
            }
        }
    }
}
