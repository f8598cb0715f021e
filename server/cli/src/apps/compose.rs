//! `ekiden deploy` for compose files: what comes before and after the deployment of their group.

mod addresses;
mod disk;
mod present;
mod tool;
mod warnings;

use std::path::absolute;

use anyhow::{Result, anyhow, bail, ensure};
use compose::{Input, Kind, Member, Problem, Project, Resolved, Translation, Wanted, translate};
use model::PathId;

use super::content::{self, Release, Trees, Wish};
use super::definition::{Definition, Source};
use super::deploy::{self, Extras, Request};
use super::report::{Action, Change, Report};
use super::{finding, project};
use crate::flags::{ComposeFlags, DeployFlags, MarathonTarget, Tool};
use crate::output::{inert_lines, warn};
use crate::volumes::warnings::tell_new;

pub(super) async fn run(
    target: MarathonTarget,
    sources: &[Source<'_>],
    flags: &DeployFlags,
) -> Result<()> {
    let first = absolute(sources[0].path)?;
    let trees = Trees::new(first.parent().unwrap_or(&first).canonicalize()?);
    let mut input = input(sources, &trees, &flags.compose)?;
    input.allows_unknown_keys = flags.allow_unknown_keys;
    let group = checked_group(&input, flags)?;
    let api = &deploy::connect(target).await?;
    let mut release = Release::new(api, &trees, content::listing(api).await?);
    release.is_verbose = flags.verbose;
    let deployed = Box::pin(present::read(api, &group, &mut release)).await?;
    input = input.with_deployed(&deployed);
    let draft = match translate(&input) {
        Translation { project: Ok(project), .. } => project,
        failed => told(failed, flags)?,
    };
    if let Some(Tool { name, is_alone: true }) = &flags.compose.tool
        && let Some(other) = draft.members.iter().find(|it| it.name != *name)
    {
        bail!("{name} needs {}, which is not deployed; leave out --no-deps", other.name);
    }
    present::check(&draft, &input, &deployed, flags.force)?;
    release.check(&Definition::new(draft.definition())?)?;
    let wishes = wishes(&draft, &input, &flags.image)?;
    let images = Box::pin(release.resolve(&wishes, flags.images, flags.dry_run)).await?;
    input.images = wishes.iter().map(|it| name(&it.id).to_owned()).zip(images).collect();
    if !flags.force {
        check_images(&group, &input)?;
    }
    Box::pin(release.learn_checks(&draft, &mut input)).await?;
    let mut translation = translate(&input);
    let included = std::mem::take(&mut translation.compose_files);
    let project = told(translation, flags)?;
    let definition = Definition::new(project.definition())?;
    release.check(&definition)?;
    release.check_policies(&definition, &flags.folders)?;
    if flags.compose.tool.is_some() {
        return Box::pin(tool::store(api, project, flags, &release)).await;
    }
    release.declared = project.policies.clone();
    let included = included.iter().map(|it| trees.locate(it));
    let source = project::source::of(sources, included.collect(), &input.profiles)?;
    let extras = Extras { source, is_partial: !input.only.is_empty(), ..extras(&project, flags) };
    let request = Request::project(&definition, extras);
    let changes = Box::pin(deploy::carry_out(api, &request, flags, &release)).await?;
    let mut report = Report { changes, ..Report::default() };
    if !flags.dry_run && !flags.waiting.detach {
        let earlier = [deployed.volumes, deployed.host_volumes].concat();
        Box::pin(tell_new(&api.client, &group, &earlier)).await;
        let gets_volumes = |it: &Change| {
            it.action == Action::Create
                || it.paths.iter().any(|it| it.starts_with("container.volumes"))
        };
        let is_news = |id: &PathId| {
            flags.verbose
                || report.changes.iter().any(|it| it.id == id.as_str() && gets_volumes(it))
        };
        Box::pin(release.tell_ties(&definition, &is_news)).await;
        report.addresses = Box::pin(addresses::find(api, &project)).await?;
    }
    report.show(flags)
}

fn extras(project: &Project, flags: &DeployFlags) -> Extras {
    let once = project.members.iter().filter(|it| it.kind == Kind::Once);
    Extras {
        migrations: once.clone().filter(|it| it.is_awaited).map(|it| it.id.to_string()).collect(),
        run: once.map(|it| it.id.to_string()).collect(),
        secrets: project.secrets.clone(),
        snapshots: project.snapshots.clone(),
        is_brief: flags.is_brief(),
        ..Extras::default()
    }
}

/// What commands need to know of a project's files.
pub(crate) struct Outline {
    pub(crate) group: PathId,
    /// The name of each, with whether it has a profile.
    pub(crate) services: Vec<(String, bool)>,
}

/// That of the project which a plain `ekiden deploy` would change.
pub(crate) fn outline_here() -> Result<Outline> {
    let (files, env_file) = finding::here()?;
    let sources: Vec<_> = files.iter().map(|it| Source::read(it)).collect::<Result<_>>()?;
    let trees = Trees::new(files[0].parent().unwrap_or(&files[0]).canonicalize()?);
    let flags = ComposeFlags { env_file, ..ComposeFlags::default() };
    let input = input(&sources, &trees, &flags)?;
    Ok(Outline { group: compose::group(&input)?, services: compose::services(&input)? })
}

/// Mistakes in the file need no cluster.
fn checked_group(input: &Input<'_>, flags: &DeployFlags) -> Result<PathId> {
    let mut translation = translate(input);
    if let Ok(project) = translation.project {
        return Ok(project.group);
    }
    // Most warnings depend on what the cluster has, but a missing variable may explain the mistake.
    translation.warnings.retain(|it| matches!(it.problem, Problem::Unset(_)));
    told(translation, flags).map(|it| it.group)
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
        lacks_store: false,
    };
    // A build is named after the first that wishes it.
    let (steps, others): (Vec<_>, Vec<_>) =
        project.members.iter().partition(|it| it.kind == Kind::Step);
    Ok(others.into_iter().chain(steps).map(wish).collect())
}

fn name(id: &PathId) -> &str {
    id.name().unwrap_or_default()
}

fn check_images(group: &PathId, input: &Input<'_>) -> Result<()> {
    for (name, image) in &input.images {
        ensure!(
            input.member(name).is_none_or(|it| image.may_replace(it)),
            "{group}/{name} would get the image {}, which is not found, so nothing has changed; correct its name, or deploy it with --force",
            inert_lines(&image.written)
        );
    }
    Ok(())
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
        only: flags.only.clone(),
        tool: flags.tool.as_ref().map(|it| compose::id_of(&it.name)),
        group: flags.project_name.clone(),
        name: trees.folder.file_name().map(|it| it.to_string_lossy().into_owned()),
        ..Input::new(sources.iter().map(|it| (it.name.clone(), it.text.clone())).collect(), trees)
    })
}

fn told(
    Translation { project, warnings, .. }: Translation,
    flags: &DeployFlags,
) -> Result<Project> {
    if flags.is_brief() {
        warnings::by_kind(&warnings).iter().for_each(|it| warn(it));
    } else {
        warnings.iter().for_each(|it| warn(&it.to_string()));
    }
    project.map_err(|error| match error.problem {
        Problem::Misspelt(_) => anyhow!("{error} Correct it, or deploy with --allow-unknown-keys"),
        _ => error.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_from_the_command_line_takes_the_place_of_a_build() {
        let (disk, text) =
            (Trees::new(".".into()), "name: shop\nservices: {a: {build: .}, b: {build: .}}");
        let input = Input::new(vec![(String::new(), text.to_owned())], &disk);
        let all =
            wishes(&translate(&input).project.unwrap(), &input, &["b=nginx".to_owned()]).unwrap();
        let all = Vec::from_iter(
            all.iter().map(|it| (it.wanted.name.as_deref(), it.wanted.build.is_some())),
        );
        assert_eq!(all, [(None, true), (Some("nginx"), false)]);
    }
}
