//! Edits of a few fields of several apps and jobs, which are deployed as one change and leave all else as it is.

use std::sync::Arc;

use jobs_core::{Defaults, Definition};
use model::{PathId, Timestamp};
use serde_json::{Value, json};
use wire::projects::{Edits, IMAGE_LABEL, MemberEdit};

use super::ProjectEdit;
use crate::run_spec::{InvalidDefinition, MAX_INSTANCES, RunSpec, read, render};
use crate::snapshot::Snapshot;

/// The new definitions of some members of a group.
#[derive(Debug, Clone, Default)]
pub struct Amendment {
    pub apps: Vec<RunSpec>,
    pub jobs: Vec<Arc<Definition>>,
    /// Schedules must be due after this.
    pub now: Timestamp,
}

impl Amendment {
    /// Applies `edits` to the present definitions. `network` is Marathon's default one.
    ///
    /// # Errors
    /// If an edit names no member of `group`, does not suit it, or makes it invalid.
    pub fn of(
        state: &Snapshot,
        group: &PathId,
        edits: &Edits,
        (network, now): (Option<&str>, Timestamp),
    ) -> Result<Self, InvalidDefinition> {
        let mut all = Self { now, ..Self::default() };
        let mut seen = Vec::new();
        for (name, edit) in &edits.members {
            let at = format!("/members/{}", name.trim_start_matches('/'));
            let within = |it: InvalidDefinition| it.renamed(|path| format!("{at}{path}"));
            let id = PathId::resolve(name, group).ok().filter(|it| it.is_within(group));
            let id = id.filter(|it| !seen.contains(it));
            let app = id.as_ref().and_then(|it| state.tree.get(it));
            let job = id.as_ref().and_then(|it| state.jobs.jobs.get(it));
            if let Some(app) = app {
                all.apps.push(edited_app(&app.spec, edit).map_err(within)?);
            } else if let Some(job) = job.filter(|it| !it.definition.is_one_off()) {
                let role = job.definition.spec().role().clone();
                let defaults = Defaults { role, network: network.map(str::to_owned) };
                let new = edited_job(&job.definition, edit, defaults, now).map_err(within)?;
                all.jobs.push(Arc::new(new.pinned(|it| state.content.pushed(it)).unwrap_or(new)));
            } else {
                let error = format!("must be an app or a job in {group}, named once, got '{name}'");
                return Err(InvalidDefinition::rule(at, error));
            }
            seen.extend(id);
        }
        Ok(all)
    }
}

impl ProjectEdit {
    /// Like a whole project, it may correct a deployment that is failing.
    pub(crate) fn amending(jobs: Vec<Arc<Definition>>, now: Timestamp) -> Self {
        let mut edit = Self { now, corrects: true, ..Self::default() };
        edit.jobs.extend(jobs.into_iter().map(|it| (it.id().clone(), Some(it))));
        edit
    }
}

fn edited_app(old: &RunSpec, edit: &MemberEdit) -> Result<RunSpec, InvalidDefinition> {
    let only_scales = *edit == MemberEdit { instances: edit.instances, ..MemberEdit::default() };
    let spec = if only_scales {
        old.clone()
    } else if old.is_pod() {
        return Err(InvalidDefinition::rule("", "is a pod, so only `instances` can be edited"));
    } else {
        let mut json = render::json(old);
        edit_task(&mut json, edit)?;
        if let Some(Value::Object(labels)) = json.get_mut("labels").filter(|_| edit.image.is_some())
        {
            labels.remove(IMAGE_LABEL);
        }
        let members = ["container", "cpus", "mem", "resourceLimits", "env", "labels"];
        let update = Value::from_iter(members.map(|it| (it, json[it].take())));
        old.merged(read(update.to_string().as_bytes())?)?
    };
    let Some(instances) = edit.instances else { return Ok(spec) };
    let error = if spec.autoscale().is_some() || spec.is_on_every_agent() {
        "cannot be set for an app that scales itself or runs on every agent".to_owned()
    } else if instances > 1 && spec.is_single_instance() {
        format!("must be 0 or 1 for this app, got {instances}")
    } else if instances > MAX_INSTANCES {
        format!("must be at most {MAX_INSTANCES}, got {instances}")
    } else {
        return Ok(spec.with_instances(instances));
    };
    Err(InvalidDefinition::rule("/instances", error))
}

fn edited_job(
    old: &Definition,
    edit: &MemberEdit,
    defaults: Defaults,
    now: Timestamp,
) -> Result<Definition, InvalidDefinition> {
    if edit.instances.is_some() {
        return Err(InvalidDefinition::rule("/instances", "cannot be set for a job"));
    }
    let mut json = old.json.clone();
    let mut task = Value::Object(json.task);
    edit_task(&mut task, edit)?;
    json.task = task.as_object().cloned().unwrap_or_default();
    if edit.image.is_some() {
        json.labels.remove(IMAGE_LABEL);
    }
    Definition::parse(json, defaults, now)
}

fn edit_task(task: &mut Value, edit: &MemberEdit) -> Result<(), InvalidDefinition> {
    if let Some(image) = &edit.image {
        let lack = || InvalidDefinition::rule("/image", "cannot be set, since it runs no image");
        *task.pointer_mut("/container/docker/image").ok_or_else(lack)? = json!(image);
    }
    for (name, amount) in [("cpus", edit.cpus), ("mem", edit.mem)] {
        let Some(amount) = amount else { continue };
        task[name] = json!(amount);
        // Whoever gives a service more means its limit too.
        let limit = task.pointer_mut(&format!("/resourceLimits/{name}"));
        if let Some(limit) = limit.filter(|it| it.as_f64().is_some_and(|it| it < amount)) {
            *limit = json!(amount);
        }
    }
    for (name, value) in &edit.env {
        match (value, task.get_mut("env")) {
            (Some(value), _) => task["env"][name] = json!(value),
            (None, Some(Value::Object(all))) => drop(all.remove(name)),
            (None, _) => {}
        }
    }
    Ok(())
}
