//! Stores the service of a profile as a job, for `ekiden run`.
//!
//! **Invariant:** it adds what is missing, and changes no service or secret that the project has.

use anyhow::Result;
use compose::Project;

use crate::apps::content::Release;
use crate::apps::definition::Definition;
use crate::apps::project::{self, Extras};
use crate::apps::{Api, jobs};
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
        return Box::pin(project::deploy(api, &definition, extras, flags, release)).await.map(drop);
    }
    // A job alone is no change of the project, which the next rollback would take back in place of the last deploy.
    release.upload(&definition).await?;
    Box::pin(release.settle(&definition, &flags.folders)).await?;
    Box::pin(jobs::deploy::Plan::of(api, definition.jobs())).await?.store(api).await.map(drop)
}
