//! The files that an agent serves: its sandboxes and its log.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use agent_core::{Snapshot, TaskKey};
use model::{FrameworkId, TaskId};
use web::files::{Limits, Sandboxes, Source};

use super::Api;

/// The path under which the agent's log is served.
const LOG: &str = "/slave/log";

impl Source for Api {
    fn file(&self, path: &str) -> Option<String> {
        log_file(self).filter(|_| path == LOG)
    }

    fn redirect(&self, path: &str) -> Option<String> {
        in_member(&self.snapshot(), path)
    }

    fn sandboxes(&self) -> Option<(PathBuf, Option<String>)> {
        Some((self.shared.work_dir.clone(), self.snapshot().id.as_ref().map(ToString::to_string)))
    }
}

impl Sandboxes for Api {
    fn limits(&self) -> &Limits {
        &self.shared.file_limits
    }

    fn is_stopping(&self) -> bool {
        // The snapshot channel closes when the driver ends.
        self.snapshot.has_changed().is_err()
    }
}

/// Where a path below `tasks/<task id>` in the sandbox of a default executor leads: into that task's own sandbox.
pub(super) fn in_member(snapshot: &Snapshot, path: &str) -> Option<String> {
    let parts: Vec<&str> = Path::new(path).iter().filter_map(|part| part.to_str()).collect();
    (0..parts.len()).find_map(|at| {
        let ["frameworks", framework, "executors", executor, "runs", run, "tasks", task, rest @ ..] = &parts[at..] else {
            return None;
        };
        let key = TaskKey { framework: FrameworkId::named(framework)?, task: TaskId::named(task)? };
        let member = snapshot.executors.get(&snapshot.tasks.get(&key)?.executor)?;
        let parent = member.shown_parent().filter(|it| it.id.as_str() == *executor)?;
        let is_run = *run == "latest" || *run == parent.container.as_str();
        is_run.then(|| format!("{}/{}", member.sandbox, rest.join("/")))
    })
}

/// `/files/debug`: for the log and for each known sandbox, maps the served path to the path on disk.
pub(super) fn paths(api: &Api, snapshot: &Snapshot) -> BTreeMap<String, String> {
    // Of the runs of one executor, the one that ended last, or not at all, comes last and so gets the name `latest`.
    let mut executors: Vec<_> = snapshot.executors.values().collect();
    executors.sort_by_key(|executor| (executor.is_live(), executor.end().map(|end| end.at)));
    let sandboxes = executors.into_iter().flat_map(|executor| {
        let (framework, id, sandbox) = (&executor.framework, &executor.id, &executor.sandbox);
        let short = format!("/frameworks/{framework}/executors/{id}/runs/latest");
        let latest = Path::new(sandbox).with_file_name("latest").display().to_string();
        [short, latest, sandbox.clone()].map(|name| (name, sandbox.clone()))
    });
    sandboxes.chain(log_file(api).map(|file| (LOG.to_owned(), file))).collect()
}

fn log_file(api: &Api) -> Option<String> {
    Some(format!("{}/mesos-slave.INFO", api.shared.flags.get("log_dir")?))
}
