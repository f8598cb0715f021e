//! `ekiden deploy` for compose files: what comes before and after the deployment of their group.

mod addresses;
mod disk;
mod present;

use std::path::absolute;

use anyhow::{Context as _, Result};
use compose::{Input, Kind, Project, Translation, translate};
use http::Method;
use model::Timestamp;
use wire::jobs::State;
use wire::secrets;

use self::disk::Folder;
use super::definition::{Definition, Source};
use super::{Api, deploy, jobs};
use crate::flags::{ComposeFlags, DeployFlags, MarathonTarget};
use crate::output::{note, print, warn};

pub(super) async fn run(
    target: MarathonTarget,
    sources: &[Source<'_>],
    flags: &DeployFlags,
) -> Result<()> {
    let first = absolute(sources[0].path)?;
    let folder = Folder(first.parent().unwrap_or(&first).canonicalize()?);
    let input = input(sources, &folder, &flags.compose)?;
    // Mistakes in the file need no cluster.
    let group = match translate(&input) {
        Translation { project: Ok(project), .. } => project.group,
        failed => return told(failed).map(drop),
    };
    let definition = |project: &Project| {
        let mut definition = Definition::new(project.definition())?;
        flags.image.iter().try_for_each(|it| definition.set_image(it)).map(|()| definition)
    };
    let api = &Api::connect(target).await?;
    let input = Input { deployed: present::apps(api, &group).await?, ..input };
    let project = told(translate(&input))?;
    Box::pin(present::check(api, &project, &input.deployed, flags.force)).await?;
    let (mut trial, stored) =
        (project.clone(), api.get::<secrets::List>(secrets::PATH).await?.secrets);
    for path in project.secrets.keys().filter(|path| stored.iter().all(|it| it.path != **path)) {
        trial.forgo_secret(path);
    }
    if flags.dry_run {
        Box::pin(deploy::deploy(api, &definition(&trial)?, flags)).await?;
        return project.secrets.keys().try_for_each(|it| print(&format!("secret {it} is set\n")));
    }
    if !project.secrets.is_empty() {
        deploy::check(api, &definition(&trial)?).await?;
    }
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
    Box::pin(deploy::deploy(api, &definition(&project)?, flags)).await?;
    Box::pin(run_jobs(api, &project, flags)).await?;
    if flags.waiting.detach { Ok(()) } else { Box::pin(addresses::show(api, &project)).await }
}

fn input<'a>(
    sources: &[Source<'_>],
    folder: &'a Folder,
    flags: &ComposeFlags,
) -> Result<Input<'a>> {
    let mut env_files = flags
        .env_file
        .iter()
        .map(|it| Ok(absolute(it)?.display().to_string()))
        .collect::<Result<Vec<_>>>()?;
    if env_files.is_empty() && folder.0.join(".env").is_file() {
        env_files.push(".env".to_owned());
    }
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    Ok(Input {
        environment: variables.collect(),
        env_files,
        profiles: flags.profile.clone(),
        group: flags.project_name.clone(),
        name: folder.0.file_name().map(|it| it.to_string_lossy().into_owned()),
        ..Input::new(sources.iter().map(|it| (it.name.clone(), it.text.clone())).collect(), folder)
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
