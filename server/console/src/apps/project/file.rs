//! Deploys a compose file over a group that exists, with the request that `ekiden deploy` would send.
//!
//! **Invariants:** the text sees only the variables and files that came with it, and what its group has deployed. Only what
//! the stored file has brought is removed.

use std::collections::{BTreeMap, BTreeSet};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use compose::{Disk, Mount, carried_volumes, has_unkept_volumes, task_of};
use compose::{Input, Kind, Member, Place, Problem, Project, Resolved, Translation};
use console_data::compose::{Folder, Remark, Upload};
use console_data::project::Proposal;
use jobs_core::dialect::typed;
use jobs_core::{Defaults, Definition};
use marathon_core::difference::between;
use marathon_core::document::Collection;
use marathon_core::run_spec::{InvalidDefinition, RunSpec, render};
use model::PathId;
use serde_json::{Value, json};
use wire::content::Lookup;
use wire::projects::{Deployed, Posted, Source};
use wording::say;

use super::disk::{self, Files, Kept};
use super::members::Defined;
use super::proposal::{Ground, job_change};
use super::recall::Marks;
use crate::apps::images::{self, Attempt, Images};
use crate::apps::{UserFiles, review};

type Texts = BTreeMap<String, String>;

/// A file, and what the user has added to it.
#[derive(Clone, Copy)]
pub(super) struct Redeploy<'a> {
    pub(super) ground: &'a Ground<'a>,
    pub(super) view: &'a Deployed,
    pub(super) variables: &'a Texts,
    pub(super) others: &'a Texts,
    /// With this, no file is taken from what is deployed.
    pub(super) folder: Option<&'a Folder>,
    pub(super) images: &'a Images,
}

/// What stands in for the variables and the files that the user has not given.
#[derive(Default)]
struct Recalled {
    /// Read from the deployed definitions, like `files`.
    values: Texts,
    files: BTreeMap<String, Kept>,
    /// The marks of variables whose values are in secrets, which then stay as they are.
    passwords: Texts,
    /// The same for files.
    secret_files: Texts,
    /// Whether every other path is a file with a mark.
    marks_files: bool,
}

impl Redeploy<'_> {
    /// Returns the definitions of the apps that change, and what is to be looked up.
    pub(super) fn propose(
        &self,
        source: &Source,
        stored: Option<&Source>,
        proposal: &mut Proposal,
    ) -> Result<(Vec<RunSpec>, Vec<Lookup>), Remark> {
        if let Some(Err(text)) = self.folder.map(|it| UserFiles::new(Texts::new(), it.clone())) {
            return Err(Remark { text, ..Remark::default() });
        }
        let deployed = Self { folder: None, ..*self };
        let mut recalled = stored.map(|it| deployed.recall(it)).unwrap_or_default();
        let translated = |by: &Self| by.translate(stored?, &recalled).project.ok();
        let former = translated(&deployed).or_else(|| translated(self));
        if self.folder.is_some() {
            // Only a variable that the folder leaves open keeps its deployed value.
            let open = self.translate(source, &Recalled::default()).variables;
            recalled.values.retain(|name, _| open.contains(name));
            recalled.passwords.retain(|name, _| open.contains(name));
            (recalled.files, recalled.secret_files) = Default::default();
        }
        let is_known =
            |it: &str| recalled.values.contains_key(it) || recalled.passwords.contains_key(it);
        let unanswered = Recalled { marks_files: true, ..Recalled::default() };
        let mut asked = self.translate(source, &unanswered).variables;
        let (Attempt { translation, open }, uploads) = self.attempt(source, &recalled, self.images);
        let Translation { project, warnings, variables, files, .. } = translation;
        asked.extend(Vec::from_iter(variables.into_iter().filter(|it| !asked.contains(it))));
        proposal.variables = asked.into_iter().map(|it| (it.clone(), is_known(&it))).collect();
        let is_kept = |path: &String| {
            recalled.files.contains_key(path)
                || self.folder.is_some_and(|it| it.files.contains_key(path))
                || source.files.keys().any(|it| from_project(source, it) == *path)
        };
        proposal.files = files.into_iter().filter(|it| !is_kept(it)).collect();
        proposal.warnings = warnings.iter().map(|it| self.remark(&it.place, &it.problem)).collect();
        let mut project = project.map_err(|it| self.remark(&it.place, &it.problem))?;
        let marks = Marks(recalled.passwords.into_iter().chain(recalled.secret_files).collect());
        self.keep_passwords(&mut project, former.as_ref(), &marks)?;

        let mut apps = Vec::new();
        for member in &project.members {
            let refused = |it: InvalidDefinition| {
                self.remark(&member.place, &Problem::Refused(it.explained()))
            };
            if member.image.name.is_none() && self.deployed_image(member).is_none() {
                return Err(self.remark(&member.place, &Problem::NeedsBuild));
            } else if member.kind.is_job() {
                proposal
                    .jobs
                    .extend(job_change(self.ground.state, &self.job(member).map_err(refused)?));
            } else {
                let spec = self.app(member).map_err(refused)?;
                proposal.unmounted.extend(self.left_by(&spec));
                let carried =
                    self.deployed(&member.id).map(|old| carried_volumes(&old, &member.definition));
                for (path, _) in carried.into_iter().flatten() {
                    proposal.warnings.push(
                        self.remark(&member.place, &Problem::VolumeComesAlong(path.to_owned())),
                    );
                }
                apps.extend(self.drift(member).is_none_or(|it| !it.is_empty()).then_some(spec));
            }
        }
        let formerly = former.iter().flat_map(|it| &it.members);
        let is_gone = |it: &&Member| project.members.iter().all(|new| new.id != it.id);
        let mounted = BTreeSet::from_iter(
            project.members.iter().flat_map(|it| Mount::all(&it.definition)).map(|it| it.0.name),
        );
        for gone in
            formerly.clone().filter(is_gone).filter_map(|it| self.ground.state.apps.get(&it.id))
        {
            let spec = &gone.definition.spec;
            let left = spec.mounts().filter(|it| !mounted.contains(&*it.name));
            proposal.unmounted.extend(left.filter_map(|it| Some(it.path(spec.id())?.to_string())));
        }
        // What an earlier release has made of the file differs from today's translation without any edit.
        let comparable =
            formerly.filter(|it| self.deployed(&it.id).is_some_and(|it| !has_unkept_volumes(&it)));
        proposal.drift =
            comparable.filter_map(|it| Some((it.id.to_string(), self.drift(it)?))).collect();
        let posted = self.posted(&project, former.as_ref(), source, proposal);
        proposal.uploads = uploads;
        proposal.folders = super::folders::questions(self.ground.state, &project);
        proposal.request = Some(("PUT".to_owned(), json!(posted).to_string()));
        Ok((apps, open))
    }

    fn posted(
        &self,
        project: &Project,
        former: Option<&Project>,
        source: &Source,
        proposal: &mut Proposal,
    ) -> Posted {
        let Ground { state, group, .. } = *self.ground;
        let brought = BTreeSet::from_iter(
            former.into_iter().chain([project]).flat_map(|it| &it.members).map(|it| &it.id),
        );
        let is_other = |it: &&RunSpec| {
            it.id().parent().as_ref() == Some(group) && !it.is_pod() && !brought.contains(it.id())
        };
        let others =
            Vec::from_iter(state.tree.apps_within(group).map(|(_, it)| &it.spec).filter(is_other));
        proposal.staying = others.iter().map(|it| it.id().to_string()).collect();
        let listed = |are_jobs| {
            let all = project.members.iter().filter(move |it| it.kind.is_job() == are_jobs);
            all.map(|it| it.definition.clone())
        };
        let apps = Vec::from_iter(listed(false).chain(others.into_iter().map(render::json)));
        let once = project.members.iter().filter(|it| it.kind == Kind::Once);
        let secrets = project.secrets.iter();
        Posted {
            group: json!({"apps": apps}),
            jobs: Some(listed(true).collect()),
            run: once.map(|it| it.id.to_string()).collect(),
            secrets: secrets.map(|(path, it)| (path.clone(), BASE64_STANDARD.encode(it))).collect(),
            snapshots: project.snapshots.clone(),
            source: Some(source.clone()),
            ..Posted::default()
        }
    }

    /// With the images that are deployed.
    fn translate(&self, source: &Source, recalled: &Recalled) -> Translation {
        self.attempt(source, recalled, &Images::default()).0.translation
    }

    fn attempt(
        &self,
        source: &Source,
        recalled: &Recalled,
        images: &Images,
    ) -> (Attempt, Vec<Upload>) {
        let kept =
            source.files.iter().map(|(path, text)| (from_project(source, path), text.clone()));
        let texts = Texts::from_iter(self.others.clone().into_iter().chain(kept));
        let uploads = |files: &UserFiles, of: &Attempt| {
            of.translation.project.as_ref().map(|it| files.uploads(it)).unwrap_or_default()
        };
        if let Some(files) =
            self.folder.and_then(|it| UserFiles::new(texts.clone(), it.clone()).ok())
        {
            let mut last =
                images.translate(&mut self.input(&files, files.has(".env"), source, recalled));
            if let Some(path) = files.unread().pop() {
                last.translation.project = Err(compose::Remark {
                    place: Place::default(),
                    problem: Problem::MissingFile(path),
                });
            }
            let uploads = uploads(&files, &last);
            return (last, uploads);
        }
        let has_dotenv = texts.contains_key(".env");
        let texts = texts.into_iter().map(|(path, it)| (path, Kept::text(it)));
        let disk = Files::new(
            recalled.files.clone().into_iter().chain(texts).collect(),
            recalled.marks_files,
        );
        let mut last = images.translate(&mut self.input(&disk, has_dotenv, source, recalled));
        let files = &mut last.translation.files;
        files
            .extend(Vec::from_iter(disk.others().iter().filter(|it| !files.contains(it)).cloned()));
        let uploads = uploads(&disk.texts, &last);
        (last, uploads)
    }

    fn input<'a>(
        &self,
        disk: &'a dyn Disk,
        has_dotenv: bool,
        source: &Source,
        recalled: &Recalled,
    ) -> Input<'a> {
        let group = self.ground.group;
        let env_files = Vec::from_iter(has_dotenv.then(|| ".env".to_owned()));
        let given = source
            .given
            .iter()
            .map(|it| (it.clone(), source.files.get(it).cloned().unwrap_or_default()));
        let mut input = Input {
            environment: recalled.values.clone(),
            env_files,
            answers: recalled.passwords.clone().into_iter().chain(self.variables.clone()).collect(),
            profiles: source.profiles.clone(),
            group: Some(group.clone()),
            name: group.name().map(str::to_owned),
            ..Input::new(given.collect(), disk)
        };
        input.environment.insert("PWD".to_owned(), ".".to_owned());
        input.with_deployed(self.view)
    }

    /// The volumes that the deployed version of `new` mounts, and `new` does not.
    fn left_by(&self, new: &RunSpec) -> Vec<String> {
        let mounted = |spec: &RunSpec| {
            BTreeSet::from_iter(
                spec.mounts().filter_map(|it| Some(it.path(spec.id())?.to_string())),
            )
        };
        let old = self.ground.state.apps.get(new.id()).map(|it| mounted(&it.definition.spec));
        old.unwrap_or_default().difference(&mounted(new)).cloned().collect()
    }

    fn deployed(&self, id: &PathId) -> Option<Value> {
        Defined::named(self.ground.state, id).map(json_of)
    }

    fn deployed_image(&self, member: &Member) -> Option<Resolved> {
        images::kept(member, &self.deployed(&member.id)?)
    }

    fn recall(&self, stored: &Source) -> Recalled {
        let marking = |values| Recalled { values, marks_files: true, ..Recalled::default() };
        let Translation { variables: mut open, files, .. } =
            self.translate(stored, &marking(Texts::new()));
        open.retain(|it| !self.variables.contains_key(it));
        let mut recalled = Recalled::default();
        let probe = |marks: Marks| {
            Some((self.translate(stored, &marking(marks.0.clone())).project.ok()?, marks))
        };
        let probed =
            probe(Marks::words(open.iter())).or_else(|| probe(Marks::numbers(open.iter())));
        let Some((project, marks)) = probed else { return recalled };
        let pairs = Vec::from_iter(
            project
                .members
                .iter()
                .filter_map(|it| Some((&it.definition, self.as_written(&it.id)?))),
        );
        for (marked, deployed) in &pairs {
            marks.read(task_of(marked), deployed, &mut recalled.values);
        }
        for path in files {
            let mark = disk::mark(&path);
            if let Some(kept) = disk::recall(&path, &pairs) {
                recalled.files.insert(path, kept);
            } else if self.are_stored(&project.secrets, &mark) {
                recalled.files.insert(path.clone(), Kept::text(mark.clone()));
                recalled.secret_files.insert(path, mark);
            }
        }
        open.retain(|it| wire::secrets::is_proposed_for(it) && !recalled.values.contains_key(it));
        recalled.passwords = Marks::words(open.iter()).0;
        let secrets =
            self.translate(stored, &recalled).project.map(|it| it.secrets).unwrap_or_default();
        recalled.passwords.retain(|_, mark| self.are_stored(&secrets, mark));
        recalled
    }

    /// The task of a deployed member, with its image under the name that the file had.
    fn as_written(&self, id: &PathId) -> Option<Value> {
        let deployed = self.deployed(id)?;
        let mut task = task_of(&deployed).clone();
        if let Some(Resolved { written, .. }) = Resolved::recorded(&deployed) {
            task["container"]["docker"]["image"] = written.into();
        }
        Some(task)
    }

    /// Leaves out the secrets that have marks, so that they keep their values. No mark may be deployed.
    fn keep_passwords(
        &self,
        project: &mut Project,
        former: Option<&Project>,
        marks: &Marks,
    ) -> Result<(), Remark> {
        let text = |value: &[u8]| String::from_utf8_lossy(value).into_owned();
        project.secrets.retain(|path, value| {
            let is_same = former.is_some_and(|it| it.secrets.get(path) == Some(value));
            !is_same || marks.within(&text(value)).next().is_none()
        });
        let mut rest = project.definition().to_string();
        rest.extend(project.secrets.values().map(|it| text(it)));
        let Some(name) = marks.within(&rest).next() else { return Ok(()) };
        let text = say!(
            self.ground.lang,
            "Enter `{name}` again. The file needs it in a new place, and a secret cannot be read back.",
            "请重新输入 `{name}`。文件在新的位置用到了它，而密钥的值无法读回。"
        );
        Err(Remark { text, ..Remark::default() })
    }

    /// Whether some of `secrets` have `mark`, and the cluster has all of those.
    fn are_stored(&self, secrets: &BTreeMap<String, Vec<u8>>, mark: &str) -> bool {
        let is_stored =
            |path: &str| self.ground.state.documents_in(Collection::Secrets).any(|it| it.0 == path);
        let holders = secrets.iter().filter(|(_, it)| String::from_utf8_lossy(it).contains(mark));
        holders.map(|(path, _)| is_stored(path)).reduce(|all, it| all && it) == Some(true)
    }

    /// The paths of the fields in which what is deployed differs from `member`; `None` if it is not deployed.
    fn drift(&self, member: &Member) -> Option<Vec<String>> {
        let state = self.ground.state;
        if member.kind.is_job() {
            let change = job_change(state, &self.job(member).ok()?)?;
            return Some(change.fields.into_iter().map(|it| it.path).collect());
        }
        let present = &state.apps.get(&member.id)?.definition.spec;
        let body = member.definition.to_string();
        let (_, written) = review::updated(
            state,
            review::Rules::of_project(self.ground.settings),
            member.id.as_str(),
            body.as_bytes(),
            true,
        )
        .ok()?;
        Some(
            between(&render::json(&written), &render::json(present))
                .into_iter()
                .map(|it| it.path)
                .collect(),
        )
    }

    fn app(&self, member: &Member) -> Result<RunSpec, InvalidDefinition> {
        let Ground { state, settings, .. } = *self.ground;
        review::whole(
            state,
            review::Rules::of_project(settings),
            member.definition.to_string().as_bytes(),
            false,
            |id| id,
        )
    }

    fn job(&self, member: &Member) -> Result<Definition, InvalidDefinition> {
        let Ground { state, settings, now, .. } = *self.ground;
        let role = state.tree.default_role(&member.id);
        let defaults = Defaults { role, network: settings.default_network_name.clone() };
        Definition::parse(typed(&member.definition)?, defaults, state.wall(now))
    }

    fn remark(&self, Place { file, line, key }: &Place, problem: &Problem) -> Remark {
        let place = [
            (!file.is_empty() && *line > 0).then(|| format!("{file}:{line}")),
            Some(key.to_string()),
        ];
        let key = Vec::from_iter(place.into_iter().flatten()).join(" ").trim().to_owned();
        Remark { line: *line, key, text: problem.text(self.ground.lang) }
    }
}

/// The path of a kept file from the project's folder, which is that of the first file.
fn from_project(source: &Source, path: &str) -> String {
    let mut folder = source.given.first().map_or("", |it| it.trim_end_matches(|c| c != '/'));
    let mut up = String::new();
    loop {
        match path.strip_prefix(folder) {
            Some(rest) => return up + rest,
            None => folder = folder.trim_end_matches('/').trim_end_matches(|c| c != '/'),
        }
        up += "../";
    }
}

fn json_of(member: Defined<'_>) -> Value {
    match member {
        Defined::App(app) => render::json(&app.definition.spec),
        Defined::Job(job) => json!(job.definition.json),
    }
}
