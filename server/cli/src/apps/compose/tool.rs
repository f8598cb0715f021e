//! Stores the service of a profile as a job, for `ekiden run`.
//!
//! **Invariant:** it adds what is missing, and changes no service or secret that the project has.

use anyhow::Result;
use compose::Project;

use crate::apps::content::Release;
use crate::apps::definition::Definition;
use crate::apps::deploy::{self, Extras, Request};
use crate::apps::{Api, project};
use crate::flags::DeployFlags;

pub(super) async fn store(
    api: &Api,
    mut part: Project,
    flags: &DeployFlags,
    release: &Release<'_>,
) -> Result<()> {
    let present = project::show(api, &part.group).await?.secrets;
    part.secrets.retain(|path, _| !present.contains(path));
    part.snapshots.clear();
    let definition = Definition::new(part.definition())?;
    if part.members.len() > 1 || !part.secrets.is_empty() {
        let extras = Extras { is_partial: true, ..super::extras(&part, flags) };
        let request = Request::project(&definition, extras);
        return Box::pin(deploy::carry_out(api, &request, flags, release)).await.map(drop);
    }
    // A job alone is no change of the project, which the next rollback would take back in place of the last deploy.
    release.upload(&definition).await?;
    Box::pin(release.settle(&definition, &flags.folders)).await?;
    for (_, job) in definition.jobs() {
        deploy::store_job(api, &Definition::new(job.clone())?).await?;
    }
    Ok(())
}
