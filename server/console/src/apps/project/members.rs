//! The apps and jobs of a group, as its page shows them.

use std::collections::BTreeSet;

use console_data::project::{Counts, Member, MemberKind, ProjectPage, Variable, VariableValue};
use console_data::{AppRow, shortened};
use jobs_core::{Job, render};
use marathon_core::Snapshot;
use marathon_core::run_spec::RunSpec;
use marathon_core::snapshot::App;
use marathon_core::tree::within;
use model::{Instant, PathId, Timestamp};
use wire::hidden::HIDDEN;
use wire::projects::IMAGE_LABEL;

use crate::apps::rows::app_row;
use crate::apps::usage::RowUse;

/// An app or a job.
#[derive(Clone, Copy)]
pub(super) enum Defined<'a> {
    App(&'a App),
    Job(&'a Job),
}

impl<'a> Defined<'a> {
    pub(super) fn named(snapshot: &'a Snapshot, id: &PathId) -> Option<Self> {
        let app = snapshot.apps.get(id).map(|it| Self::App(it));
        app.or_else(|| snapshot.jobs.jobs.get(id).map(|it| Self::Job(it)))
    }

    pub(super) fn spec(self) -> &'a RunSpec {
        match self {
            Self::App(app) => &app.definition.spec,
            Self::Job(job) => job.definition.spec(),
        }
    }

    pub(super) fn id(self) -> &'a PathId {
        match self {
            Self::App(app) => app.definition.spec.id(),
            Self::Job(job) => job.id(),
        }
    }

    pub(super) fn member(self, snapshot: &Snapshot, now: Instant, uses: RowUse<'_>) -> Member {
        let (spec, id) = (self.spec(), self.id().to_string());
        let kind = match self {
            Self::App(app) => {
                let row = AppRow { labels: Vec::new(), ..app_row(snapshot, now, app) };
                MemberKind::App(Box::new(AppRow { used: uses.of_app(&id), ..row }))
            }
            Self::Job(job) => {
                let mut shown = render::summary(job);
                shown.runs = Vec::from_iter(shown.last_run().cloned());
                let siblings = job.id().parent().map(|it| snapshot.subtree(&it).apps);
                let waiting = siblings.into_iter().flatten();
                let waiting = waiting.filter(|(_, it)| it.spec.dependencies().contains(job.id()));
                let before = waiting.map(|(id, _)| id.to_string()).collect();
                MemberKind::Job { job: Box::new(shown), before }
            }
        };
        let is_counted = spec.autoscale().is_none() && !spec.is_on_every_agent();
        let image = spec.workload().image().filter(|_| !spec.is_pod()).map(|it| &it.image);
        Member {
            image: image.map(|it| spec.labels().get(IMAGE_LABEL).unwrap_or(it).clone()),
            instances: (matches!(self, Self::App(_)) && is_counted).then(|| spec.instances()),
            cpus: spec.cpus().to_f64(),
            mem: spec.mem().to_f64(),
            variables: if spec.is_pod() { Vec::new() } else { variables(spec) },
            id,
            kind,
        }
    }
}

/// Those of a group at any depth, in the order of their ids.
pub(super) struct Definitions<'a>(pub(super) Vec<Defined<'a>>);

impl<'a> Definitions<'a> {
    pub(super) fn within(snapshot: &'a Snapshot, group: &'a PathId) -> Self {
        let apps = within(&snapshot.apps, group).map(|(_, it)| Defined::App(it));
        let jobs = within(&snapshot.jobs.jobs, group).filter(|(_, it)| !it.definition.is_one_off());
        let mut all = Vec::from_iter(apps.chain(jobs.map(|(_, it)| Defined::Job(it))));
        all.sort_by_key(|it| it.id());
        Self(all)
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = &'a PathId> {
        self.0.iter().map(|it| it.id())
    }

    /// Those that a page has room for.
    pub(super) fn shown(&self) -> &[Defined<'a>] {
        &self.0[..self.0.len().min(ProjectPage::MAX_MEMBERS)]
    }

    pub(super) fn members(
        &self,
        snapshot: &Snapshot,
        now: Instant,
        uses: RowUse<'_>,
    ) -> Vec<Member> {
        self.shown().iter().map(|it| it.member(snapshot, now, uses)).collect()
    }

    /// All but those of volumes and domains.
    pub(super) fn counts(&self, snapshot: &Snapshot) -> Counts {
        let runs = self.ids().flat_map(|it| snapshot.instances_of(it)).flat_map(|it| &it.run);
        let single = self.0.iter().filter(|it| !it.spec().is_pod()).map(|it| it.spec().workload());
        Counts {
            jobs: self.0.iter().filter(|it| matches!(it, Defined::Job(_))).count() as u64,
            variables: single.map(|it| (it.env.len() + it.secrets.variables.len()) as u64).sum(),
            agents: BTreeSet::from_iter(runs.map(|it| &it.host)).len() as u64,
            ..Counts::default()
        }
    }

    pub(super) fn changed_at(&self) -> Timestamp {
        let at = |it: &Defined<'_>| match it {
            Defined::App(app) => app.definition.info.last_config_change_at,
            Defined::Job(job) => job.version(),
        };
        self.0.iter().map(at).max().unwrap_or_default()
    }
}

pub(super) fn hide_values(members: &mut [Member]) {
    for Variable { value, .. } in members.iter_mut().flat_map(|it| &mut it.variables) {
        if !matches!(value, VariableValue::Secret(_)) {
            *value = VariableValue::Partial(HIDDEN.to_owned());
        }
    }
}

fn variables(spec: &RunSpec) -> Vec<Variable> {
    let workload = spec.workload();
    let plain = workload.env.iter().map(|(name, text)| {
        let shown = shortened(text);
        let is_whole = shown == *text && !text.contains(['\n', '\r']);
        (name, if is_whole { VariableValue::Plain(shown) } else { VariableValue::Partial(shown) })
    });
    let secrets = workload.secrets.variables.iter();
    let secrets = secrets.map(|it| (&it.target, VariableValue::Secret(it.path.to_string())));
    let mut all = Vec::from_iter(plain.chain(secrets));
    all.sort_by_key(|(name, _)| *name);
    all.into_iter().map(|(name, value)| Variable { name: name.clone(), value }).collect()
}
