//! `ekiden deploy` for compose files: what comes before and after the deployment of their group.

mod addresses;
mod disk;
mod generation;
mod present;

use std::path::absolute;

use anyhow::{Context as _, Result, bail};
use compose::{
    GENERATION_LABEL, Input, Kind, Member, Problem, Project, Resolved, Store, Translation, Wanted,
    translate,
};
use http::Method;
use model::{PathId, Timestamp};
use wire::jobs::State;
use wire::secrets;

use super::content::{self, Release, Trees, Wish};
use super::definition::{Definition, Source};
use super::project::{self, Extras};
use super::{Api, deploy, finding, jobs};
use crate::flags::{ComposeFlags, DeployFlags, MarathonTarget};
use crate::output::{note, print, warn};

pub(super) async fn run(
    target: MarathonTarget,
    sources: &[Source<'_>],
    flags: &DeployFlags,
) -> Result<()> {
    let first = absolute(sources[0].path)?;
    let trees = Trees::new(first.parent().unwrap_or(&first).canonicalize()?);
    let mut input = input(sources, &trees, &flags.compose)?;
    let group = group(&mut input)?;
    let api = &Api::connect(target).await?;
    let mut release = Release::new(api, &trees, content::listing(api).await?);
    Box::pin(learn(api, &group, &mut input, &mut release)).await?;
    let draft = match translate(&input) {
        Translation { project: Ok(project), .. } => project,
        failed => told(failed)?,
    };
    Box::pin(present::check(api, &draft, &input, flags.force)).await?;
    release.check(&Definition::new(draft.definition())?)?;
    let wishes = wishes(&draft, &input, &flags.image)?;
    let images = Box::pin(release.resolve(&wishes, flags.images, flags.dry_run)).await?;
    if input.is_like_docker() && !flags.force {
        wishes.iter().zip(&images).try_for_each(|(wish, image)| wish.check_found(image))?;
    }
    input.images = wishes.iter().map(|it| name(&it.id).to_owned()).zip(images).collect();
    Box::pin(release.learn_checks(&draft, &mut input)).await?;
    let mut translation = translate(&input);
    let included = std::mem::take(&mut translation.compose_files);
    let project = told(translation)?;
    Box::pin(super::network::mention_if_open(api, &group)).await;
    release.check(&Definition::new(project.definition())?)?;
    match &release.listing.unavailable {
        _ if !generation::is_behind(&input) => {}
        Some(reason) if !input.is_current() => warn(&format!(
            "{group} is deployed without the cluster's store, so writable folders are read-only and tags are not pinned: {reason}"
        )),
        _ => generation::notice(&project).iter().for_each(|it| note(it)),
    }
    // An adoption that has failed half-way may have marked only the jobs.
    let is_adopted = |it: &&Member| {
        let before = input.deployed.get(name(&it.id));
        !it.image_volumes.is_empty()
            && before.is_some_and(|it| it["labels"][GENERATION_LABEL].is_null())
    };
    let adopted = project.members.iter().filter(is_adopted);
    release.adoptions = adopted.map(|it| (it.id.clone(), it.image_volumes.clone())).collect();
    let definition = Definition::new(project.definition())?;
    release.check_policies(&definition, &flags.folders)?;
    if input.knows_services {
        let included = included.iter().map(|it| trees.locate(it));
        let source = project::source::of(sources, included.collect(), &input.profiles)?;
        let extras = Extras { source, ..extras(&project, &input) };
        Box::pin(project::deploy(api, &definition, extras, flags, &release)).await?;
    } else {
        Box::pin(carry_out(api, &project, flags, &release)).await?;
        warn(&format!(
            "{group} does not get Docker's restarts, names, ports and networks from masters before 0.28.0; upgrade them, and deploy with --adopt"
        ));
    }
    if flags.dry_run || flags.waiting.detach {
        return Ok(());
    }
    Box::pin(release.tell_ties(&definition)).await;
    Box::pin(addresses::show(api, &project)).await
}

fn extras(project: &Project, input: &Input<'_>) -> Extras {
    let once = project.members.iter().filter(|it| it.kind == Kind::Once);
    Extras {
        former_jobs: input.deployed_jobs.keys().cloned().collect(),
        migrations: once.clone().filter(|it| it.is_awaited).map(|it| it.id.to_string()).collect(),
        run: once.map(|it| it.id.to_string()).collect(),
        secrets: project.secrets.clone(),
        source: None,
    }
}

/// The group that a plain `ekiden deploy` would change.
pub(super) fn group_here() -> Result<PathId> {
    let (files, env_file) = finding::here()?;
    let sources: Vec<_> = files.iter().map(|it| Source::read(it)).collect::<Result<_>>()?;
    let trees = Trees::new(files[0].parent().unwrap_or(&files[0]).canonicalize()?);
    group(&mut input(&sources, &trees, &ComposeFlags { env_file, ..ComposeFlags::default() })?)
}

/// Mistakes in the file need no cluster. The former behaviour finds them without reading whole folders.
fn group(input: &mut Input<'_>) -> Result<PathId> {
    input.store = Store::Unavailable;
    if let Ok(project) = translate(input).project {
        return Ok(project.group);
    }
    input.store = Store::Available;
    let mut translation = translate(input);
    // Most warnings depend on what the cluster has, but a missing variable may explain the mistake.
    translation.warnings.retain(|it| matches!(it.problem, Problem::Unset(_)));
    told(translation).map(|it| it.group)
}

/// Reads what the cluster has of the project.
async fn learn(
    api: &Api,
    group: &PathId,
    input: &mut Input<'_>,
    release: &mut Release<'_>,
) -> Result<()> {
    input.deployed = present::apps(api, group).await?;
    input.deployed_jobs = present::jobs(api, group).await?;
    input.knows_services = project::find(api, group).await?.is_some();
    if input.knows_services {
        input.volumes = Some(present::volumes(api, group).await?);
    }
    for (name, json) in input.deployed.iter().chain(&input.deployed_jobs) {
        release.deployed.insert(PathId::resolve(name, group)?, json.clone());
    }
    Box::pin(release.refresh_ties()).await;
    let is_own = |app: &str| PathId::parse(app).is_ok_and(|it| it.parent().as_ref() == Some(group));
    input.ties = release.listing.ties.iter().filter(|it| is_own(&it.app)).cloned().collect();
    let reason = release.listing.unavailable.as_ref();
    input.store = if reason.is_some() { Store::Unavailable } else { Store::Available };
    match reason {
        Some(reason) if input.adopt && !input.is_current() => {
            bail!("--adopt needs the cluster's store: {reason}")
        }
        _ => Ok(()),
    }
}

/// The images of the services, with those of `--image` in their places.
fn wishes(project: &Project, input: &Input<'_>, choices: &[String]) -> Result<Vec<Wish>> {
    let mut chosen = Definition::new(project.definition())?;
    for member in &project.members {
        chosen.image_mut(&member.id).into_iter().for_each(|it| *it = false.into());
    }
    choices.iter().try_for_each(|it| chosen.set_image(it))?;
    let wish = |Member { id, image, .. }: &Member| Wish {
        id: id.clone(),
        wanted: match chosen.image_mut(id).and_then(|it| it.as_str()) {
            Some(name) => Wanted { name: Some(name.to_owned()), build: None, ..image.clone() },
            None => image.clone(),
        },
        before: input.member(name(id)).and_then(Resolved::recorded),
        is_former: !input.is_current(),
    };
    Ok(project.members.iter().map(wish).collect())
}

fn name(id: &PathId) -> &str {
    id.name().unwrap_or_default()
}

/// With a cluster that takes no whole projects, the secrets go first, then the jobs, and then the apps.
async fn carry_out(
    api: &Api,
    project: &Project,
    flags: &DeployFlags,
    release: &Release<'_>,
) -> Result<()> {
    let definition = Definition::new(project.definition())?;
    let (mut trial, stored) =
        (project.clone(), api.get::<secrets::List>(secrets::PATH).await?.secrets);
    for path in project.secrets.keys().filter(|path| stored.iter().all(|it| it.path != **path)) {
        trial.forgo_secret(path);
    }
    let trial = Definition::new(trial.definition())?;
    if flags.dry_run {
        Box::pin(deploy::deploy(api, &trial, flags, release)).await?;
        return project.secrets.keys().try_for_each(|it| print(&format!("secret {it} is set\n")));
    }
    if !project.secrets.is_empty() || release.has_news(&definition) {
        deploy::check(api, &trial).await?;
    }
    release.upload(&definition).await?;
    for (path, value) in &project.secrets {
        let stored = api
            .client
            .read::<secrets::Summary>(
                Method::PUT,
                &format!("{}{path}", secrets::PATH),
                value.clone(),
            )
            .await;
        stored.with_context(|| format!("cannot store the secret {path}"))?;
        note(&format!("Stored the secret {path}, for the instances that start from now on."));
    }
    Box::pin(deploy::deploy(api, &definition, flags, release)).await?;
    Box::pin(run_jobs(api, project, flags)).await
}

fn input<'a>(sources: &[Source<'_>], trees: &'a Trees, flags: &ComposeFlags) -> Result<Input<'a>> {
    let environment = finding::shell();
    let env_files = finding::other_env_files(&flags.env_file, &environment)?.unwrap_or_else(|| {
        Vec::from_iter(trees.folder.join(".env").is_file().then(|| ".env".to_owned()))
    });
    Ok(Input {
        environment,
        env_files,
        profiles: flags.profile.clone(),
        adopt: flags.adopt,
        knows_services: true,
        group: flags.project_name.clone(),
        name: trees.folder.file_name().map(|it| it.to_string_lossy().into_owned()),
        ..Input::new(sources.iter().map(|it| (it.name.clone(), it.text.clone())).collect(), trees)
    })
}

fn told(translation: Translation) -> Result<Project> {
    translation.warnings.iter().for_each(|it| warn(&it.to_string()));
    Ok(translation.project?)
}

/// Runs the jobs without a schedule that have not succeeded with their present definitions.
async fn run_jobs(api: &Api, project: &Project, flags: &DeployFlags) -> Result<()> {
    for member in project.members.iter().filter(|it| it.kind == Kind::Once) {
        let Some(job) = api.find_job(&member.id).await? else { continue };
        let since = Timestamp::parse(&job.version)?.as_millis().try_into()?;
        if job
            .runs
            .iter()
            .any(|it| it.due_ms >= since && (it.state == State::Succeeded || it.ended_ms.is_none()))
        {
            continue;
        }
        if !flags.waiting.detach {
            let run =
                tokio::time::timeout(flags.waiting.timeout, jobs::run_now(api, &member.id, false));
            run.await
                .with_context(|| format!("{0} goes on; see `ekiden job list {0}`", job.id))??;
        } else if !member.is_awaited {
            warn(&format!(
                "with --detach, nothing runs {0}; use `ekiden job run {0}` later",
                job.id
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn an_image_from_the_command_line_takes_the_place_of_a_build() {
        let (disk, text) =
            (BTreeMap::new(), "name: shop\nservices: {a: {build: .}, b: {build: .}}");
        let input = Input {
            store: Store::Available,
            ..Input::new(vec![(String::new(), text.to_owned())], &disk)
        };
        let all =
            wishes(&translate(&input).project.unwrap(), &input, &["b=nginx".to_owned()]).unwrap();
        let all = Vec::from_iter(
            all.iter().map(|it| (it.wanted.name.as_deref(), it.wanted.build.is_some())),
        );
        assert_eq!(all, [(None, true), (Some("nginx"), false)]);
    }
}
