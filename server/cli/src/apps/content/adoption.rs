//! Has the data in the `VOLUME`s of running containers come along when a project takes on the present behaviour.

use std::time::Duration;

use anyhow::{Context as _, Result};
use compose::{Form, Mount};
use http::Method;
use model::{PathId, VolumePath};
use wire::content::{ADOPT_PATH, Adopted, Adoption};

use super::Release;
use crate::apps::definition::Definition;
use crate::client::request;
use crate::flags::NewDisk;
use crate::output::{inert_lines, note};
use crate::volumes::creation;

const LONGEST: Duration = Duration::from_secs(300);

impl Release<'_> {
    pub(in crate::apps) async fn adopt(&self, definition: &Definition) -> Result<()> {
        for (id, paths) in &self.adoptions {
            let adopting = Box::pin(self.adopt_one(definition, id, paths));
            adopting
                .await
                .with_context(|| format!("cannot keep the data of {id}, so it is not deployed"))?;
        }
        Ok(())
    }

    async fn adopt_one(
        &self,
        definition: &Definition,
        id: &PathId,
        paths: &[String],
    ) -> Result<()> {
        let body = serde_json::to_vec(&Adoption { app: id.to_string(), paths: paths.to_vec() })?;
        let response =
            self.api.client.repeat(request(Method::POST, ADOPT_PATH, body)?, LONGEST).await?;
        let Adopted { hosts } = serde_json::from_slice(response.body())?;
        let Some(host) = hosts.first() else { return Ok(()) };
        // Volumes that it has already keep it on its machine, and its new ones follow them.
        let mut before = self.deployed.get(id).into_iter().flat_map(Mount::all);
        if !before.any(|it| it.0.form == Form::Volume) {
            let own =
                definition.runnables().filter(|it| it.0 == id).flat_map(|it| Mount::all(it.1));
            for (mount, json) in own.filter(|it| it.0.form == Form::Volume) {
                let path = VolumePath::new(id.parent().unwrap_or_else(PathId::root), mount.name)?;
                let size = json["persistent"]["size"].as_u64().and_then(|it| it.try_into().ok());
                creation::ensure(
                    &self.api.client,
                    &path,
                    NewDisk { size, host: Some(host.clone()) },
                )
                .await?;
            }
        }
        note(&inert_lines(&format!(
            "The data of {id} in {} comes along, on {}.",
            paths.join(", "),
            hosts.join(", ")
        )));
        Ok(())
    }
}
