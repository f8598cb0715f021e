//! What the search finds, and where each thing has its page.

use console_data::{
    AgentMatch, Closeness, FindResults, Pattern, TaskMatch, VolumeMatch, app_of_task, escape,
};

use crate::boot::{Boot, ConsoleKind};
use crate::format;
use crate::i18n::palette::PaletteWords;
use crate::link::Link;

#[derive(Debug, Clone)]
pub(super) enum Thing {
    App(String),
    Group(String),
    Job(String),
    Domain(String),
    Volume(VolumeMatch),
    Secret(String),
    Agent(AgentMatch),
    /// With the id of its app.
    Instance(String, TaskMatch),
    /// A task of another framework.
    Task(TaskMatch),
}

/// The results of one kind.
pub(super) struct Kind {
    pub(super) things: Vec<Thing>,
    pub(super) more: usize,
    /// What to call the rest.
    pub(super) others: &'static str,
}

pub(super) fn kinds(found: &FindResults, words: &PaletteWords) -> [Kind; 8] {
    let FindResults { apps, groups, jobs, secrets, volumes, domains, agents, tasks, more } =
        found.clone();
    let task = |task: TaskMatch| match app_of_task(&task.id) {
        Some(app) => Thing::Instance(app, task),
        None => Thing::Task(task),
    };
    let kind = |things, more, others| Kind { things, more, others };
    [
        kind(apps.into_iter().map(Thing::App).collect(), more.apps, words.more_apps),
        kind(groups.into_iter().map(Thing::Group).collect(), more.groups, words.more_groups),
        kind(jobs.into_iter().map(Thing::Job).collect(), more.jobs, words.more_jobs),
        kind(domains.into_iter().map(Thing::Domain).collect(), more.domains, words.more_domains),
        kind(volumes.into_iter().map(Thing::Volume).collect(), more.volumes, words.more_volumes),
        kind(secrets.into_iter().map(Thing::Secret).collect(), more.secrets, words.more_secrets),
        kind(agents.into_iter().map(Thing::Agent).collect(), more.agents, words.more_agents),
        kind(tasks.into_iter().map(task).collect(), more.tasks, words.more_tasks),
    ]
}

impl Thing {
    /// The app whose page is at `path`.
    pub(super) fn at(path: &str) -> Option<Self> {
        let id = path.strip_prefix("/ui/apps/")?.split("/-/").next()?.trim_matches('/');
        (!id.is_empty()).then(|| Self::App(format!("/{id}")))
    }

    pub(super) fn closeness(&self, pattern: &Pattern) -> Closeness {
        let closeness = match self {
            Self::App(id) | Self::Job(id) | Self::Group(id) => pattern.of_name(id),
            Self::Domain(_) | Self::Volume(_) | Self::Secret(_) => pattern.of_name(&self.name()),
            Self::Agent(agent) => pattern.of_agent(&agent.id, &agent.host),
            Self::Instance(app, task) => pattern.of_task(&task.id, app),
            Self::Task(task) => pattern.of_task(&task.id, &task.name),
        };
        // The server has seen all of a name that it has shortened.
        closeness.unwrap_or(Closeness::Part)
    }

    pub(super) fn name(&self) -> String {
        match self {
            Self::App(id) | Self::Job(id) | Self::Group(id) => id.clone(),
            Self::Domain(name) | Self::Secret(name) | Self::Volume(VolumeMatch { name, .. }) => {
                name.clone()
            }
            Self::Agent(agent) => agent.host.clone(),
            Self::Instance(app, task) => format!("{app} {}", format::task_tag(&task.id)),
            Self::Task(task) if task.name.is_empty() || task.name == task.id => task.id.clone(),
            Self::Task(task) => format!("{} ({})", task.name, task.id),
        }
    }

    pub(super) fn icon(&self) -> &'static str {
        match self {
            Self::App(_) => "app",
            Self::Group(_) => "group",
            Self::Job(_) => "run",
            Self::Domain(_) => "globe",
            Self::Volume(_) => "volume",
            Self::Secret(_) => "role",
            Self::Agent(_) => "agent",
            Self::Instance(..) | Self::Task(_) => "task",
        }
    }

    /// What kind of thing it is.
    pub(super) fn note(&self, words: &PaletteWords) -> String {
        match self {
            Self::App(_) => words.app,
            Self::Group(_) => words.group,
            Self::Job(_) => words.job,
            Self::Domain(_) => words.domain,
            Self::Volume(volume) => return format!("{} · {}", words.volume, volume.host),
            Self::Secret(_) => words.secret,
            Self::Agent(_) => words.agent,
            Self::Instance(_, task) | Self::Task(task) if task.has_ended => words.ended_task,
            Self::Instance(_, task) | Self::Task(task) if task.host.is_empty() => words.task,
            Self::Instance(_, task) | Self::Task(task) => {
                return format!("{} · {}", words.task, task.host);
            }
        }
        .to_owned()
    }

    /// The address of its page, followed by `rest`.
    pub(super) fn page(&self, boot: &Boot, rest: &str) -> Link {
        let (console, path) = match self {
            Self::App(id) => (ConsoleKind::Apps, format!("/apps{id}")),
            Self::Group(id) => (ConsoleKind::Apps, format!("/apps?group={id}")),
            Self::Job(id) => (ConsoleKind::Apps, format!("/jobs{id}")),
            Self::Domain(name) => (ConsoleKind::Apps, format!("/domains?domain={}", escape(name))),
            Self::Volume(it) => (ConsoleKind::Apps, format!("/volumes?volume={}", escape(&it.id))),
            Self::Secret(path) => (ConsoleKind::Apps, format!("/secrets?q={}", escape(path))),
            Self::Instance(app, task) => {
                (ConsoleKind::Apps, format!("/apps{app}/-/tasks/{}", escape(&task.id)))
            }
            Self::Agent(agent) => (ConsoleKind::Cluster, format!("/agents/{}", escape(&agent.id))),
            Self::Task(task) => (ConsoleKind::Cluster, task.executor.clone()),
        };
        Link::to(boot, console, &(path + rest))
    }
}
