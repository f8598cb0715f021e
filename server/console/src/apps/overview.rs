//! What only an app's first tab has: its latest events, and the last lines of its newest instances.

use std::cmp::Reverse;
use std::time::Duration;

use console_data::{LastOutput, Timeline};
use marathon_core::Snapshot;
use marathon_core::instance::Instance;
use model::AppId;
use observe_core::places;
use web::auth::policy::Action;

use super::{AppsConsole, incidents, timeline};

/// How many events the overview has, and how many the logs show between their lines.
pub(super) const EVENTS: usize = 5;
pub(super) const EVENTS_AMONG_LINES: usize = 30;
/// For so many containers of a pod, it has the last lines.
const CONTAINERS: usize = 4;

/// The page that people open first does not wait longer for the disk.
const HISTORY_TIMEOUT: Duration = Duration::from_millis(150);

impl AppsConsole {
    pub(super) async fn latest_events(
        &self,
        snapshot: &Snapshot,
        app: &AppId,
        count: usize,
    ) -> Timeline {
        let whole = timeline::of_app(snapshot, self.observer.history.as_ref(), app);
        let mut latest = match tokio::time::timeout(HISTORY_TIMEOUT, whole).await {
            Ok(whole) => whole,
            Err(_) => timeline::of_app(snapshot, None, app).await,
        };
        timeline::add_versions(snapshot, app, &mut latest.entries);
        latest.entries.sort_by_key(|entry| Reverse(entry.at_ms()));
        latest.entries.truncate(count);
        incidents::add_replacements(snapshot, &mut latest.entries);
        latest
    }

    /// The output of the newest instance of the new definition, and of the newest of an older one. `None` if the caller
    /// may not read it.
    pub(super) async fn last_output(
        &self,
        snapshot: &Snapshot,
        app: &AppId,
    ) -> Option<Vec<LastOutput>> {
        let since = snapshot.apps.get(app)?.definition.info.last_config_change_at;
        let newest = |is_new: bool| {
            let side = snapshot.instances_of(app).filter(|it| (it.version >= since) == is_new);
            let readable = side.filter(|it| !it.condition.is_unreachable()).map(|it| &**it);
            let launched =
                |it: &&Instance| it.run.as_ref().map(|task| (it.is_wanted(), task.staged_at));
            let tasks = readable
                .max_by_key(launched)
                .and_then(|it| it.run.as_ref())
                .into_iter()
                .flat_map(|it| &it.tasks);
            tasks.take(CONTAINERS).filter_map(move |task| {
                let output = LastOutput { task: task.id.to_string(), is_new, lines: None };
                Some((output, places::place(snapshot, &task.id)?))
            })
        };
        let (mut outputs, places): (Vec<_>, Vec<_>) =
            [true, false].into_iter().flat_map(newest).unzip();
        for output in &outputs {
            self.observer.caller.check_task(Action::AccessSandbox, &output.task, None).ok()?;
        }
        for (output, lines) in
            outputs.iter_mut().zip(self.live_output.tails(&self.observer.files, &places).await)
        {
            output.lines = lines;
        }
        Some(outputs)
    }
}
