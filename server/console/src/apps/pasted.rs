//! Plans what a pasted compose file would create. The browser then sends ordinary requests, with the user's own rights.
//!
//! **Invariant:** the text sees only the variables and the files that came with it, never those of this machine.

pub(super) mod files;

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use compose::{Input, Kind, Member, Place, Problem, Project, Published, translate};
use console_data::Fit;
use console_data::compose::{Item, Pasted, Plan, Remark, Role};
use jobs_core::dialect::typed;
use jobs_core::{Defaults, Definition};
use kit::backend::ConsoleError;
use marathon_core::document::Collection;
use marathon_core::left_behind::LeftBehind;
use marathon_core::run_spec::{InvalidDefinition, RunSpec};
use marathon_core::{Settings, Snapshot};
use model::{PathId, Timestamp};
use serde_json::json;
use wire::content::Lookup;
use wire::projects::{MAX_SOURCE_BYTES, Posted, Source};
use wording::Lang;

use self::files::UserFiles;
use super::images::{Attempt, Images};
use super::{AppsConsole, deployed, review};

impl AppsConsole {
    pub(super) async fn plan_for(&self, pasted: Pasted) -> Result<Plan, ConsoleError> {
        let (plan, open) = self.plan_with(pasted.clone(), Images::default()).await?;
        if pasted.is_draft || open.is_empty() {
            return Ok(plan);
        }
        match self.look_up(open).await {
            Ok(images) => Ok(self.plan_with(pasted, images).await?.0),
            Err(text) => Ok(refused(plan, Remark { text, ..Remark::default() })),
        }
    }

    /// Also returns what is to be looked up, if the plan can be carried out.
    async fn plan_with(
        &self,
        pasted: Pasted,
        images: Images,
    ) -> Result<(Plan, Vec<Lookup>), ConsoleError> {
        let ((snapshot, _), settings) = (self.state()?, self.observer.marathon.settings());
        let (state, teams) = (Arc::clone(&snapshot), self.teams());
        let planning = self.forecasts.run(move || {
            let lang = Lang::from_tag(&pasted.lang).unwrap_or_default();
            let (plan, open) = Default::default();
            let mut planner = Planner {
                state: &state,
                settings: &settings,
                teams: &teams,
                images,
                lang,
                plan,
                open,
            };
            let specs = planner.translate(pasted).and_then(|(project, source)| {
                let specs = planner.check(&project)?;
                planner.send_as_one(&project, source);
                let created = Vec::from_iter(specs.iter().map(|(_, spec)| (None, Some(spec))));
                planner.plan.left_behind = state
                    .data_finder()
                    .left_behind(&created)
                    .iter()
                    .map(LeftBehind::json)
                    .collect();
                Ok(specs)
            });
            (planner.plan, planner.open, specs)
        });
        let (plan, open, specs) = match planning.await? {
            (plan, open, Ok(specs)) => (plan, open, specs),
            (plan, _, Err(refusal)) => return Ok((refused(plan, refusal), Vec::new())),
        };
        if let beyond @ Some(_) =
            specs.iter().find_map(|(_, it)| self.beyond_role(&snapshot, it, None))
        {
            let fit = Some(Fit { beyond, ..Fit::default() });
            return Ok((Plan { fit, requests: Vec::new(), ..plan }, Vec::new()));
        }
        let apps = specs.into_iter().filter(|(kind, _)| !kind.is_job()).map(|(_, it)| it).collect();
        Ok((Plan { fit: Some(self.fit_of(&snapshot, apps, true, None).await?), ..plan }, open))
    }
}

fn refused(plan: Plan, refusal: Remark) -> Plan {
    Plan { refusal: Some(refusal), requests: Vec::new(), items: Vec::new(), fit: None, ..plan }
}

struct Planner<'a> {
    state: &'a Snapshot,
    settings: &'a Settings,
    teams: &'a [Vec<String>],
    images: Images,
    lang: Lang,
    plan: Plan,
    open: Vec<Lookup>,
}

impl Planner<'_> {
    /// Returns the files too, unless the text is a line of `docker run`.
    fn translate(
        &mut self,
        Pasted { text, group, parent, variables, files, folder, .. }: Pasted,
    ) -> Result<(Project, Option<Source>), Remark> {
        let id = |text: &str| {
            PathId::parse(&format!("/{}", text.trim().trim_matches('/')))
                .map_err(|_| self.remark(&Place::default(), &Problem::BadGroup))
        };
        let (parent, group) =
            (id(&parent)?, (!group.trim().is_empty()).then(|| id(&group)).transpose());
        let main = wire::compose::run_arguments(&text).is_none().then(|| text.clone());
        let name = folder.as_ref().map(|it| it.name.clone()).filter(|it| !it.is_empty());
        let has_folder = folder.is_some();
        let files = UserFiles::new(files, folder.unwrap_or_default())
            .map_err(|text| Remark { text, ..Remark::default() })?;
        let overrides = files.overrides();
        let mut input = Input {
            environment: [("PWD".to_owned(), ".".to_owned())].into(),
            env_files: Vec::from_iter(files.has(".env").then(|| ".env".to_owned())),
            answers: variables,
            // A single container needs no group of its own.
            group: group
                .clone()
                .unwrap_or_default()
                .or(wire::compose::run_arguments(&text).map(|_| parent.clone())),
            name: name.or_else(|| Some(parent.name().unwrap_or("project").to_owned())),
            parent,
            ..Input::new(
                [(String::new(), text)].into_iter().chain(overrides.clone()).collect(),
                &files,
            )
        };
        let mut translation = translate(&input);
        // Inside a group that has the project's name already, a second one of that name is never meant.
        if let Ok(Project { group, .. }) = &translation.project
            && input.group.is_none()
            && group.name() == input.parent.name()
        {
            input.group = Some(input.parent.clone());
            translation = translate(&input);
        }
        // A project has one name, so what joins it has to know that. It may have volumes too.
        if let Ok(Project { group, .. }) = &translation.project {
            let mut deployed = deployed::view(self.state, group, self.teams.to_vec());
            // Pasting removes no service, so no domain is left without its app.
            deployed.added_domains.clear();
            input = input.with_deployed(&deployed);
            Attempt { translation, open: self.open } = self.images.translate(&mut input);
        }
        self.plan.lacks_image = translation
            .warnings
            .iter()
            .any(|it| matches!(it.problem, Problem::ImageNotFound { .. }));
        self.plan.warnings =
            translation.warnings.iter().map(|it| self.remark(&it.place, &it.problem)).collect();
        (self.plan.variables, self.plan.files) = (translation.variables, translation.files);
        self.plan.unread = files.unread();
        if let Some(path) = self.plan.unread.first() {
            return Err(self.remark(&Place::default(), &Problem::MissingFile(path.clone())));
        }
        // Only now, so that the dialog keeps its fields.
        group?;
        let project = translation.project.map_err(|it| self.remark(&it.place, &it.problem))?;
        self.plan.group = project.group.to_string();
        self.plan.uploads = files.uploads(&project);
        let source = main.map(|text| {
            let mut source = source(text, &translation.compose_files, &files.texts());
            source.given.extend(overrides.iter().map(|(name, _)| name.clone()));
            source.files.extend(overrides);
            source
        });
        self.plan.source = source.clone().filter(|_| has_folder);
        self.refuse_builds(&project)?;
        Ok((project, source))
    }

    /// The translation counts on its caller to build images. A browser cannot.
    fn refuse_builds(&mut self, project: &Project) -> Result<(), Remark> {
        for Member { image, place, .. } in
            project.members.iter().filter(|it| it.image.build.is_some())
        {
            if image.name.is_none() {
                return Err(self.remark(place, &Problem::NeedsBuild));
            }
            self.plan.warnings.push(self.remark(place, &Problem::NotBuilt));
        }
        Ok(())
    }

    /// A project that has its group to itself becomes one change, and the cluster keeps its files. That request would
    /// remove whatever else is in the group.
    fn send_as_one(&mut self, project: &Project, source: Option<Source>) {
        let Project { group, members, secrets, .. } = project;
        let mut ids = self.state.apps.keys().chain(self.state.jobs.jobs.keys());
        let is_alone = !group.is_root() && !ids.any(|it| it.is_within(group));
        let Some(source) = source.filter(|_| is_alone) else {
            let place = Place { key: "x-ekiden.snapshots".into(), ..Place::default() };
            let ignored =
                (!project.snapshots.is_empty()).then(|| self.remark(&place, &Problem::NoEffect));
            return self.plan.warnings.extend(ignored);
        };
        let (jobs, apps): (Vec<_>, Vec<_>) = members.iter().partition(|it| it.kind.is_job());
        let [jobs, apps] =
            [jobs, apps].map(|all| Vec::from_iter(all.iter().map(|it| it.definition.clone())));
        let can_be_kept = |it: &Source| {
            it.files.keys().all(|it| Source::is_plain(it))
                && json!(it).to_string().len() <= MAX_SOURCE_BYTES
        };
        let posted = Posted {
            group: json!({"apps": apps}),
            jobs: Some(jobs),
            secrets: secrets
                .iter()
                .map(|(path, it)| (path.clone(), BASE64_STANDARD.encode(it)))
                .collect(),
            snapshots: project.snapshots.clone(),
            source: Some(source).filter(can_be_kept),
            ..Posted::default()
        };
        self.plan.requests =
            vec![(format!("{}{group}", wire::projects::PATH), json!(posted).to_string())];
    }

    /// Finds what Marathon would refuse, so that no request is sent unless all can succeed.
    fn check(&mut self, project: &Project) -> Result<Vec<(Kind, RunSpec)>, Remark> {
        let stored = Vec::from_iter(
            self.state.documents_in(Collection::Secrets).map(|(name, _)| name.to_string()),
        );
        for (path, value) in &project.secrets {
            if stored.contains(path) {
                self.plan
                    .warnings
                    .push(self.remark(&Place::default(), &Problem::Replaces(path.clone())));
            }
            self.plan.secrets.push(path.clone());
            self.plan.requests.push((
                format!("{}{path}", wire::secrets::PATH),
                String::from_utf8_lossy(value).into_owned(),
            ));
        }
        let mut specs = Vec::new();
        for member @ Member { id, kind, place, definition, .. } in &project.members {
            let is_job = self.state.jobs.jobs.contains_key(id);
            if self.state.apps.contains_key(id)
                || (!kind.is_job() && (is_job || self.state.tree.group(id).is_some()))
            {
                return Err(self.remark(place, &Problem::Exists(id.to_string())));
            } else if is_job {
                self.plan.warnings.push(self.remark(place, &Problem::Replaces(id.to_string())));
            }
            let spec = self
                .parse(member)
                .map_err(|it| self.remark(place, &Problem::Refused(it.explained())))?;
            let mut paths = spec.workload().secrets.files.iter().map(|it| it.path.to_string());
            if let Some(path) =
                paths.find(|it| !stored.contains(it) && !project.secrets.contains_key(it))
            {
                return Err(self.remark(place, &Problem::NoSecret(path)));
            }
            self.plan.items.push(item(member, &spec));
            self.plan.requests.extend(
                kind.is_job()
                    .then(|| (format!("{}{id}", wire::jobs::PATH), definition.to_string())),
            );
            specs.push((*kind, spec));
        }
        // Unlike a request to the group, this leaves its other apps alone.
        if specs.iter().any(|(kind, _)| !kind.is_job()) {
            self.plan
                .requests
                .push(("/v2/apps".to_owned(), project.definition()["apps"].to_string()));
        }
        Ok(specs)
    }

    fn parse(
        &self,
        Member { id, kind, definition, .. }: &Member,
    ) -> Result<RunSpec, InvalidDefinition> {
        if !kind.is_job() {
            return review::whole(
                self.state,
                review::Rules::of_project(self.settings),
                definition.to_string().as_bytes(),
                false,
                |id| id,
            );
        }
        let defaults = Defaults { role: self.state.tree.default_role(id), network: None };
        Ok(Definition::parse(typed(definition)?, defaults, Timestamp::default())?.spec().clone())
    }

    fn remark(&self, Place { file, line, key }: &Place, problem: &Problem) -> Remark {
        let (line, key) =
            if file.is_empty() { (*line, key.to_string()) } else { (0, format!("{file}:{line}")) };
        Remark { line, key, text: problem.text(self.lang) }
    }
}

/// The pasted text, with those of `files` that it includes or extends.
fn source(text: String, used: &[String], files: &BTreeMap<String, String>) -> Source {
    let mut files = BTreeMap::from_iter(
        used.iter().filter_map(|it| Some((it.clone(), files.get(it)?.clone()))),
    );
    let name = if files.contains_key("compose.yaml") { "pasted.yaml" } else { "compose.yaml" };
    files.insert(name.to_owned(), text);
    Source { files, given: vec![name.to_owned()], profiles: Vec::new() }
}

fn item(member: &Member, spec: &RunSpec) -> Item {
    let port = |it: &Published| match it {
        Published::Claimed { inner, outer: None, .. } => inner.clone(),
        Published::Claimed { inner, outer: Some(outer), .. } => format!("{outer} → {inner}"),
        Published::Direct { inner, outer, .. } => format!("{outer} → {inner}"),
    };
    Item {
        id: member.id.to_string(),
        role: match member.kind {
            Kind::App => Role::App,
            Kind::Once | Kind::Step if member.is_awaited => Role::Step,
            Kind::Once | Kind::Step | Kind::Manual => Role::OnDemand,
            Kind::Scheduled => Role::Scheduled(
                member.definition["schedules"][0]["cron"].as_str().unwrap_or_default().to_owned(),
            ),
        },
        image: spec.workload().image().map(|it| it.image.clone()).unwrap_or_default(),
        instances: spec.instances(),
        cpus: spec.cpus().to_f64(),
        mem: spec.mem().to_f64(),
        volumes: spec
            .mounts()
            .filter_map(|it| Some((it.name.clone(), it.demand.as_ref()?.size)))
            .collect(),
        ports: member.published.iter().map(port).collect(),
    }
}
